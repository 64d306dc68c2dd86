//! The outgoing half of a connection: one buffer, written to the socket in one call.

use super::disconnect::ConnectionResult;
use super::encoding::Encoding;
use super::socket::SocketWriter;
use crate::error::Error;
use crate::session::CancelHandle;
use tokio::io::AsyncWriteExt;

/// A buffer that has grown to this is written although more follows.
const FLUSH_THRESHOLD_BYTES: usize = 64 << 10;
/// A buffer larger than this is freed once it is written.
const MAX_RETAINED_BUFFER_BYTES: usize = 128 << 10;

/// The outgoing half of a connection.
pub(super) struct MessageWriter {
    half: SocketWriter,
    /// Messages not yet written; [`super::backend`] appends to it.
    pub(super) buffer: Vec<u8>,
    /// Reused by values whose text is made piece by piece.
    pub(super) scratch: String,
    /// The client's encoding.
    pub(super) encoding: Encoding,
    /// The error of a value that cannot be written in that encoding.
    pub(super) untranslatable: Option<Error>,
    /// Tells whether the statement whose rows are written must end.
    pub(super) statement: CancelHandle,
    wanted: bool,
}

impl MessageWriter {
    pub(super) fn new(half: SocketWriter) -> MessageWriter {
        MessageWriter {
            half,
            buffer: Vec::with_capacity(4 << 10),
            scratch: String::new(),
            encoding: Encoding::default(),
            untranslatable: None,
            statement: CancelHandle::default(),
            wanted: false,
        }
    }

    /// The error of the last row, if it could not be written in the client's encoding.
    pub(super) fn check_row_encoding(&mut self) -> Result<(), Error> {
        self.untranslatable.take().map_or(Ok(()), Err)
    }

    /// Notes that the client waits for the buffered output, so that it is written before the next wait for input.
    pub(super) fn request_flush(&mut self) {
        self.wanted = true;
    }

    /// Writes the buffer if the client waits for it.
    pub(super) async fn flush_if_requested(&mut self) -> ConnectionResult<()> {
        if self.wanted { self.flush().await } else { Ok(()) }
    }

    /// Writes everything.
    pub(super) async fn flush(&mut self) -> ConnectionResult<()> {
        self.wanted = false;
        if self.buffer.is_empty() {
            return Ok(());
        }
        self.half.write_all(&self.buffer).await?;
        self.half.flush().await?;
        self.buffer.clear();
        if self.buffer.capacity() > MAX_RETAINED_BUFFER_BYTES {
            self.buffer = Vec::with_capacity(4 << 10);
        }
        Ok(())
    }

    /// Whether the buffer should be written although more follows.
    pub(super) fn is_full(&self) -> bool {
        self.buffer.len() >= FLUSH_THRESHOLD_BYTES
    }

    /// Writes rows that fill the buffer. A slow reader uses up the statement's time, so the statement may have to end.
    pub(super) async fn flush_buffered_rows(&mut self) -> ConnectionResult<Result<(), Error>> {
        self.flush().await?;
        Ok(self.statement.check_may_send_rows())
    }

    /// Shuts the socket down.
    pub(super) async fn close(&mut self) -> ConnectionResult<()> {
        self.flush().await?;
        Ok(self.half.shutdown().await?)
    }
}
