//! Follower reads: the leader promises its whole range at S, and names what another replica needs in order to read there.
//!
//! ```text
//!   leader     promise allowed? ─► mutex: no commit at or below S from now on; list the writes in flight ─► applied index
//!   follower   index applied? ─► keys not listed? ─► read the engine ─► same replica as before, and S not collected?
//! ```
//! A commit at or below S was admitted before the promise. Either it is applied by that index, or its keys are listed: as
//! latches, proposed versions, intents or reservations. So the leader waits for nothing, and a follower never looks at intents.
//!
//! Nothing is logged, and no clock ends a promise: later leaders keep it by their floor, as they do that of any read.
//!
//! Invariant: a follower answers only what the leader would have answered at the same ID.

use super::read::{SCAN_BYTES, limits_of, room_after, unread};
use super::registry::Participants;
use super::service::Participant;
use super::start::{HISTORY_FLOOR, stored_floor};
use super::state::State;
use crate::TxnId;
use crate::api::{Blob, Read, ReadResult, Reply};
use crate::lock::Holder;
use crate::mvcc::Versions;
use bincode::{Decode, Encode};
use quorate_net::runtime::Instant;
use quorate_storage::mutation::planted;
use quorate_storage::range::local::{self, LocalState};
use quorate_storage::{CATALOG_RANGE, Error, RangeId, Span};
use std::sync::Arc;
use std::time::Duration;

/// Maximum spans that a promise lists. A range with more writes in flight declines.
const MOST_BUSY: usize = 256;
/// A holder of more keys than this is listed by their extent.
const FEW_KEYS: usize = 16;
/// How long fresh promises are declined after one has sent a commit back to its gateway.
const DECLINING: Duration = Duration::from_secs(10);

/// A leader's promise that nothing more commits in its range at or below an ID.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct RangePromise {
    pub at: TxnId,
    pub generation: u64,
    /// The index and the term of the entry that a replica must have applied.
    pub applied: (u64, u64),
    /// The keys that only the leader can answer for, each from an ID on.
    pub busy: Vec<(Span, TxnId)>,
}

impl RangePromise {
    /// Whether a follower may answer these reads at `at`.
    pub(crate) fn covers(&self, reads: &[Read], at: TxnId) -> bool {
        let meets = |span: &Span, read: &Read| match read {
            Read::Get { key } => span.contains(key),
            Read::Scan { span: scanned, .. } => span.overlaps(scanned),
        };
        let mut busy = self.busy.iter().filter(|(_, from)| *from <= at && !planted("busy-keys-unlisted"));
        at <= self.at && !busy.any(|(span, _)| reads.iter().any(|read| meets(span, read)))
    }
}

/// A leader's promises of its whole range.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Whole {
    /// The greatest of them.
    pub promised: TxnId,
    declines_until: Option<Instant>,
}

impl State {
    /// Promises `span` at `at`, and returns the writes that may still commit at or below it.
    fn promise_whole(&mut self, span: &Span, at: TxnId) -> Option<Vec<(Span, TxnId)>> {
        if self.frozen || self.has_history(at).is_err() {
            return None;
        }
        let holders = self.intents.holders().filter(|holder| holder.visible_from() <= at);
        let intents = holders.flat_map(|holder| spans_of(holder).into_iter().map(|span| (span, holder.visible_from())));
        let latches = self.latches.in_flight(span).filter(|(_, from)| *from <= at);
        let busy: Vec<(Span, TxnId)> = intents.chain(latches).take(MOST_BUSY + 1).collect();
        if busy.len() > MOST_BUSY {
            return None;
        }
        self.saw(at);
        if !planted("range-unpromised") {
            self.whole.promised = self.whole.promised.max(at);
        }
        Some(busy)
    }
}

fn spans_of(Holder { keys, .. }: &Holder) -> Vec<Span> {
    if keys.len() <= FEW_KEYS && !keys.has_spans() {
        return keys.iter().map(Span::point).collect();
    }
    keys.first().zip(keys.last()).map(|(first, last)| Span::new(first, Span::point(last).end)).into_iter().collect()
}

impl Participant {
    /// Promises the whole range at an ID that was handed out. It may decline, and does so sooner if the reader has not
    /// `insisted`: each promise pushes the commits that have drawn their ID before it.
    pub(crate) async fn promise_whole(
        self: &Arc<Self>,
        generation: u64,
        at: TxnId,
        insisted: bool,
    ) -> Option<RangePromise> {
        let view = self.current(generation).ok().filter(|_| self.is_ready())?;
        // Readers of the catalog push its changes with or without a promise, and would otherwise need many round trips.
        let may_decline = !insisted && self.range != CATALOG_RANGE;
        if may_decline && self.state.lock().whole.declines_until.is_some_and(|until| self.runtime.now() < until) {
            return None;
        }
        self.may_promise(&view, at).await.ok()?;
        let busy = self.state.lock().promise_whole(&view.descriptor.span, at)?;
        // Read after the list: whatever had left it by then is applied.
        let applied = (self.current(generation).ok()?.applied, self.term);
        Some(RangePromise { at, generation, applied, busy })
    }

    /// Passes a reply on, and notes if it refuses an ID because of a promise of the whole range.
    pub(super) fn note_push(&self, reply: Reply) -> Reply {
        if let Reply::NeedHigherId { above } = reply {
            let whole = &mut self.state.lock().whole;
            if above == whole.promised {
                whole.declines_until = Some(self.runtime.now() + DECLINING);
            }
        }
        reply
    }
}

impl Participants {
    /// Reads this node's replica at `at`, under a promise that [covers](RangePromise::covers) the reads. `None` if the replica
    /// cannot answer.
    pub(crate) fn read_replica(
        &self,
        range: RangeId,
        promise: &RangePromise,
        reads: &[Read],
        at: TxnId,
    ) -> Option<Vec<ReadResult>> {
        let read = self.try_read_replica(range, promise, reads, at);
        read.map_err(|error| self.parts.store.read_failed(range, error)).ok()?
    }

    fn try_read_replica(
        &self,
        range: RangeId,
        promise: &RangePromise,
        reads: &[Read],
        at: TxnId,
    ) -> Result<Option<Vec<ReadResult>>, Error> {
        let engine = self.parts.engine.as_ref();
        // An image or a removal first deletes the descriptor, and an image ends with another initial position.
        let identity =
            |state: &LocalState| (state.replica, state.initial, state.descriptor.as_ref().map(|it| it.generation));
        let before = local::load(engine, range)?;
        let lags = before.applied.index < promise.applied.0 && !planted("follower-reads-early");
        if lags || identity(&before).2 != Some(promise.generation) {
            return Ok(None);
        }
        let (versions, mut room) = (Versions::new(engine, None), SCAN_BYTES);
        let mut results = Vec::with_capacity(reads.len());
        for read in reads {
            results.push(match read {
                Read::Get { .. } if room == 0 => break,
                Read::Get { key } => {
                    let value = versions.read_at(key, at)?;
                    room = room.saturating_sub(value.as_ref().map_or(0, |value| value.len()));
                    ReadResult::Value(value.map(Blob))
                }
                Read::Scan { span, .. } if room == 0 => unread(span),
                Read::Scan { span, limit, reverse } => {
                    let limits = limits_of(*limit, room);
                    let scanned = versions.scan_at(span, at, *reverse, limits)?;
                    let pairs = scanned.pairs.into_iter().map(|(key, value)| (Blob(key), Blob(value))).collect();
                    let result = ReadResult::Pairs { pairs, resume: scanned.resume };
                    room = room_after(&result, limits);
                    result
                }
            });
        }
        let is_kept = stored_floor(engine, range, HISTORY_FLOOR)? <= at || planted("follower-reads-collected");
        Ok((is_kept && identity(&local::load(engine, range)?) == identity(&before)).then_some(results))
    }
}
