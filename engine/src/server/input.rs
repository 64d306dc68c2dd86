//! From the socket to frames.
//!
//! ```text
//!  u8 type   i32 length (itself included)   body
//! ```
//! The buffer grows as bytes arrive, never by a length that a client claims.

use super::disconnect::{ConnectionResult, Disconnect};
use super::frontend;
use super::registry::RegistryEntry;
use super::socket::SocketReader;
use crate::error::{Error, SqlState};
use bytes::{Buf, Bytes, BytesMut};
use std::future::{Future, poll_fn};
use std::pin::pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;
use tokio::io::AsyncReadExt;

/// The bytes of a message before its body.
pub(super) const MESSAGE_HEADER_BYTES: usize = 5;
/// Minimum bytes that a read requests from the socket.
const MIN_READ_BYTES: usize = 8 << 10;
/// Longest startup packet and longest message of the small kinds, as in PostgreSQL.
pub(super) const MAX_SMALL_MESSAGE_BYTES: usize = 10_000;
/// A buffer larger than this is freed while the connection is idle.
const MAX_RETAINED_BUFFER_BYTES: usize = 64 << 10;

/// The incoming half of a connection.
pub(super) struct MessageReader {
    half: SocketReader,
    buffer: BytesMut,
    max_message_bytes: usize,
}

/// One message as it came.
pub(super) struct Frame {
    /// The type byte.
    pub(super) kind: u8,
    /// The bytes after the length.
    pub(super) body: Bytes,
}

impl MessageReader {
    pub(super) fn new(half: SocketReader, max_message_bytes: usize) -> MessageReader {
        MessageReader { half, buffer: BytesMut::with_capacity(MIN_READ_BYTES), max_message_bytes }
    }

    /// Takes the next message, if all of it has arrived.
    pub(super) fn take_frame(&mut self) -> ConnectionResult<Option<Frame>> {
        let Some((kind, length)) = self.peek_first_frame(&self.buffer)?.map(|(kind, body)| (kind, body.len())) else {
            return Ok(None);
        };
        self.buffer.advance(MESSAGE_HEADER_BYTES);
        Ok(Some(Frame { kind, body: self.buffer.split_to(length).freeze() }))
    }

    /// The type and the body of the first message in `bytes`, if all of it is there.
    pub(super) fn peek_first_frame<'b>(&self, bytes: &'b [u8]) -> ConnectionResult<Option<(u8, &'b [u8])>> {
        let Some((&kind, rest)) = bytes.split_first() else { return Ok(None) };
        let Some(length) = message_length(rest) else { return Ok(None) };
        let limit = if allows_large_body(kind) { self.max_message_bytes } else { MAX_SMALL_MESSAGE_BYTES };
        Ok(rest.get(4..check_length(length, 4, limit)?).map(|body| (kind, body)))
    }

    /// Lends the buffer, so that messages can be read in place. The caller [gives the rest back](MessageReader::restore_buffer) before it waits.
    pub(super) fn take_buffer(&mut self) -> BytesMut {
        std::mem::take(&mut self.buffer)
    }

    pub(super) fn restore_buffer(&mut self, unread: BytesMut) {
        self.buffer = unread;
    }

    /// The type of the next message, if it has begun to arrive.
    pub(super) fn peek(&self) -> Option<u8> {
        self.buffer.first().copied()
    }

    /// Waits for more bytes. Cancelling loses none.
    pub(super) async fn fill(&mut self) -> ConnectionResult<()> {
        poll_fn(|task| self.poll_fill(task)).await
    }

    pub(super) fn poll_fill(&mut self, task: &mut Context<'_>) -> Poll<ConnectionResult<()>> {
        if self.buffer.is_empty() && self.buffer.capacity() > MAX_RETAINED_BUFFER_BYTES {
            self.buffer = BytesMut::with_capacity(MIN_READ_BYTES);
        }
        self.buffer.reserve(MIN_READ_BYTES.max(self.buffer.len() / 2));
        let count = ready!(pin!(self.half.read_buf(&mut self.buffer)).poll(task))?;
        Poll::Ready(if count == 0 { Err(Disconnect::Gone) } else { Ok(()) })
    }
}

/// The time that a statement still gets after its client has left: it may be a short one that the client wanted done.
const DISCONNECT_GRACE: Duration = Duration::from_millis(50);

impl MessageReader {
    /// Runs `work` for the client; cancels it if the client leaves meanwhile.
    pub(super) async fn run_cancelling_on_disconnect<T>(
        &mut self,
        seat: &RegistryEntry,
        work: impl Future<Output = T>,
    ) -> T {
        let mut work = pin!(work);
        tokio::select! {
            biased;
            done = &mut work => return done,
            () = self.wait_for_disconnect() => {}
        }
        tokio::select! {
            biased;
            done = &mut work => return done,
            () = seat.cancel_after(DISCONNECT_GRACE) => {}
        }
        work.await
    }

    /// Waits until the client has closed the connection. Input that arrives meanwhile is buffered up to a limit; the
    /// rest stays in the socket.
    pub(super) async fn wait_for_disconnect(&mut self) {
        while self.buffer.len() < MAX_RETAINED_BUFFER_BYTES {
            if self.fill().await.is_err() {
                return;
            }
        }
        std::future::pending().await
    }
}

fn message_length(bytes: &[u8]) -> Option<i32> {
    bytes.first_chunk().map(|length| i32::from_be_bytes(*length))
}

/// Checks that a length that a client claims lies in these bounds.
pub(super) fn check_length(length: i32, least: usize, most: usize) -> ConnectionResult<usize> {
    match usize::try_from(length) {
        Ok(length) if (least..=most).contains(&length) => Ok(length),
        _ => Err(Disconnect::Fatal(Error::new(SqlState::PROTOCOL_VIOLATION, "invalid message length"))),
    }
}

fn allows_large_body(kind: u8) -> bool {
    matches!(kind, frontend::QUERY_TAG | frontend::PARSE_TAG | frontend::BIND_TAG | frontend::COPY_DATA_TAG)
}
