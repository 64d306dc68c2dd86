//! From the socket to frames.
//!
//! ```text
//!  u8 type   i32 length (itself included)   body
//! ```
//! The buffer grows as bytes arrive, never by a length that a client claims. A message beyond
//! `MAX_UNCHARGED_MESSAGE_BYTES` is *long*, and leaves the buffer in pieces. After each piece, the reader writes the
//! header of a CopyData before the rest:
//!
//! ```text
//!   Q 100004 [40000 bytes] ...   ─►   piece: Q [40000 bytes]    buffer: d 60004 ...
//! ```
//! So the reader keeps no state for a long message. COPY takes the pieces as its data, and `long.rs` collects
//! those of other messages. If it gives up, the connection ignores the rest, as it does all CopyData outside of a COPY.
//!
//! Invariant: the rest of a message is never read as a statement.

mod long;

use super::disconnect::{ConnectionResult, Disconnect};
use super::frontend;
use super::registry::RegistryEntry;
use super::socket::SocketReader;
use crate::error::{Error, SqlState};
use bytes::{Buf, BufMut, Bytes, BytesMut};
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
/// Longest message that is buffered whole and without a charge, and the least length of a piece of a longer one.
pub(super) const MAX_UNCHARGED_MESSAGE_BYTES: usize = 32 << 10;
/// A buffer larger than this is freed while the connection is idle.
const MAX_RETAINED_BUFFER_BYTES: usize = 64 << 10;

/// The incoming half of a connection.
pub(super) struct MessageReader {
    half: SocketReader,
    buffer: BytesMut,
    max_message_bytes: usize,
    /// The length up to which a message is not long.
    max_whole_bytes: usize,
}

/// One message as it came, or a piece of a long one.
pub(super) struct Frame {
    /// The type byte.
    pub(super) kind: u8,
    /// The bytes after the length.
    pub(super) body: Bytes,
    /// For a piece: the bytes of its message that follow.
    pub(super) rest: Option<usize>,
}

impl MessageReader {
    pub(super) fn new(half: SocketReader, max_message_bytes: usize) -> MessageReader {
        MessageReader {
            half,
            buffer: BytesMut::with_capacity(MIN_READ_BYTES),
            max_message_bytes,
            max_whole_bytes: max_message_bytes.min(MAX_UNCHARGED_MESSAGE_BYTES),
        }
    }

    /// Takes the next message, if all of it has arrived. A long one ends the connection, at its header.
    pub(super) fn take_frame(&mut self) -> ConnectionResult<Option<Frame>> {
        self.take_frame_up_to(self.max_whole_bytes)
    }

    /// Like `take_frame`, but of a long message it takes the piece that has arrived.
    pub(super) fn take_frame_or_piece(&mut self) -> ConnectionResult<Option<Frame>> {
        self.take_frame_up_to(self.max_message_bytes)
    }

    fn take_frame_up_to(&mut self, max_bytes: usize) -> ConnectionResult<Option<Frame>> {
        if let Some((kind, body)) = self.peek_first_frame(&self.buffer) {
            let length = body.len();
            self.buffer.advance(MESSAGE_HEADER_BYTES);
            return Ok(Some(Frame { kind, body: self.buffer.split_to(length).freeze(), rest: None }));
        }
        let Some((kind, length)) = parse_header(&self.buffer) else { return Ok(None) };
        let limit = if allows_large_body(kind) { max_bytes } else { MAX_SMALL_MESSAGE_BYTES };
        let body_bytes = check_length(length, 4, limit)? - 4;
        let arrived = body_bytes.min(self.buffer.len() - MESSAGE_HEADER_BYTES);
        if arrived < body_bytes.min(MAX_UNCHARGED_MESSAGE_BYTES) {
            return Ok(None);
        }
        Ok(Some(self.take_piece(kind, arrived, body_bytes - arrived)))
    }

    /// Takes the next `length` bytes of a long message, and gives its `rest` the header of a CopyData.
    #[cold]
    fn take_piece(&mut self, kind: u8, length: usize, rest: usize) -> Frame {
        self.buffer.advance(MESSAGE_HEADER_BYTES);
        let body = Bytes::copy_from_slice(&self.buffer[..length]);
        self.buffer.advance(length);
        if rest > 0 {
            // None of the rest has arrived, so the buffer is empty.
            self.buffer.put_u8(frontend::COPY_DATA_TAG);
            self.buffer.put_u32(rest as u32 + 4);
        }
        Frame { kind, body, rest: Some(rest) }
    }

    /// The type and the body of the first message in `bytes`, if its length is valid and not long, and all of it is
    /// there.
    pub(super) fn peek_first_frame<'b>(&self, bytes: &'b [u8]) -> Option<(u8, &'b [u8])> {
        let (kind, length) = parse_header(bytes)?;
        let limit = if allows_large_body(kind) { self.max_whole_bytes } else { MAX_SMALL_MESSAGE_BYTES };
        let length = usize::try_from(length).ok().filter(|length| *length <= limit)?;
        Some((kind, bytes.get(MESSAGE_HEADER_BYTES..1 + length)?))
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
    async fn wait_for_disconnect(&mut self) {
        while self.buffer.len() < MAX_RETAINED_BUFFER_BYTES {
            if self.fill().await.is_err() {
                return;
            }
        }
        std::future::pending().await
    }
}

/// The type and the length of the first message in `bytes`.
fn parse_header(bytes: &[u8]) -> Option<(u8, i32)> {
    let [kind, length @ ..] = *bytes.first_chunk::<MESSAGE_HEADER_BYTES>()?;
    Some((kind, i32::from_be_bytes(length)))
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
