//! Large calls and replies: each is one frame on a one-way stream of its own, so that small ones need not wait behind it.
//!
//! QUIC takes megabytes long before it sends them. Only a stream of its own lets a sender take a frame back, and tells it when
//! the frame has arrived. Older frames go first: sharing a slow link evenly would make all of them late.

use std::sync::atomic::{AtomicU32, Ordering};

use bytes::Bytes;
use quinn::{Connection, SendStream};
use tokio::sync::Semaphore;

use super::lane::rank;
use crate::frame::{FrameBatch, FrameHeader};

/// Maximum mebibytes of large frames in flight to one peer. Each frame counts as at least one.
const MAX_MEBIBYTES_IN_FLIGHT: usize = 32;

/// The large frames of one connection.
pub(super) struct LargeFrameChannel {
    room: Semaphore,
    sent: AtomicU32,
}

/// A stream that is reset when it is dropped, which discards what has not been sent.
struct ResetOnDropStream(SendStream);

impl Drop for ResetOnDropStream {
    fn drop(&mut self) {
        if self.0.reset(0u32.into()).is_err() {
            tracing::trace!("the stream of a large frame had already ended");
        }
    }
}

impl LargeFrameChannel {
    pub(super) fn new() -> Self {
        Self { room: Semaphore::new(MAX_MEBIBYTES_IN_FLIGHT), sent: AtomicU32::new(0) }
    }

    /// Sends a frame and waits until the peer has all of it; `None` if the connection has ended. Dropping the future takes back
    /// what is not sent yet.
    pub(super) async fn send(&self, connection: &Connection, header: FrameHeader, payload: Bytes) -> Option<()> {
        let _room = self.room.acquire_many(u32::try_from(payload.len().div_ceil(1 << 20)).ok()?).await.ok()?;
        let mut stream = ResetOnDropStream(connection.open_uni().await.ok()?);
        stream.0.set_priority(rank::large_frame_priority(self.sent.fetch_add(1, Ordering::Relaxed))).ok()?;
        let mut batch = FrameBatch::default();
        batch.push(&header, payload);
        stream.0.write_all_chunks(&mut batch.take()).await.ok()?;
        stream.0.finish().ok()?;
        stream.0.stopped().await.ok().map(drop)
    }
}
