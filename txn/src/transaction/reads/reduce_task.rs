//! The task that fetches the pieces of one part of a reduced scan (`reduce.rs`).

use crate::api::{Blob, Reply, Request, TxnMeta};
use crate::error::{Error, Result};
use crate::router::{Router, SendOutcome};
use bytes::Bytes;
use quorate_storage::Span;
use std::sync::Arc;
use tokio::sync::mpsc::UnboundedSender;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// An output of more bytes keeps the slot of its range until it is taken.
const SMALL_OUTPUT_BYTES: usize = 4 << 10;
/// Maximum bytes of one range's outputs that wait to be taken; this bounds its channel.
pub(super) const MAX_BUFFERED_OUTPUT_BYTES: usize = 1 << 20;
/// The minimum bytes that a piece is charged.
const MIN_CHARGED_OUTPUT_BYTES: usize = 1 << 10;

#[derive(Debug)]
pub(super) struct PushdownOutput {
    pub span: Span,
    pub output: Bytes,
    pub pairs: u64,
    _room: OwnedSemaphorePermit,
    _slot: Option<Arc<OwnedSemaphorePermit>>,
}

/// Asks for the pieces of one range, and of those that are split off it meanwhile. It declines by ending early.
pub(super) struct RangePushdownTask {
    pub router: Arc<Router>,
    pub meta: TxnMeta,
    pub program: Blob,
    pub pieces: UnboundedSender<Result<PushdownOutput>>,
    /// The leader's slot, if the range has started early.
    pub slot: Option<Arc<OwnedSemaphorePermit>>,
}

impl RangePushdownTask {
    pub async fn run(self, mut rest: Span, ahead: Arc<Semaphore>, mut permit: Option<OwnedSemaphorePermit>) {
        while rest.start < rest.end {
            let piece = tokio::select! {
                biased;
                () = self.pieces.closed() => return,
                piece = self.fetch_next_output(&mut rest, &ahead) => piece,
            };
            // From here on the task may wait for a cursor that is not being read.
            drop(permit.take());
            let Some(piece) = piece.transpose() else { return };
            let failed = piece.is_err();
            if self.pieces.send(piece).is_err() || failed {
                return;
            }
        }
    }

    /// Takes the first piece off `rest`.
    async fn fetch_next_output(&self, rest: &mut Span, ahead: &Arc<Semaphore>) -> Result<Option<PushdownOutput>> {
        loop {
            let route = self.router.locate(&rest.start).await?;
            let Some(part) = rest.intersect(&route.descriptor.span) else { return Ok(None) };
            let request = || Request::Reduce { meta: self.meta, span: part.clone(), program: self.program.clone() };
            let (output, pairs, resume) = match self.router.send(&route, request).await.answer {
                SendOutcome::Reply(Reply::Reduced { output, pairs, resume }) => (output.0, pairs, resume),
                SendOutcome::Reply(_) => return Ok(None),
                SendOutcome::Moved => continue,
                SendOutcome::Unavailable => return Err(Error::Unavailable(Some(route.descriptor.id))),
            };
            let span = Span { start: part.start, end: resume.unwrap_or(part.end) };
            rest.start.clone_from(&span.end);
            let bytes = output.len().clamp(MIN_CHARGED_OUTPUT_BYTES, MAX_BUFFERED_OUTPUT_BYTES) as u32;
            let Ok(room) = Arc::clone(ahead).acquire_many_owned(bytes).await else { return Ok(None) };
            let slot = self.slot.clone().filter(|_| output.len() > SMALL_OUTPUT_BYTES);
            return Ok(Some(PushdownOutput { span, output, pairs, _room: room, _slot: slot }));
        }
    }
}
