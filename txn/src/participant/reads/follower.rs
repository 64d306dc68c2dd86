//! Follower reads: the leader closes a timestamp for its whole range, and names what another replica needs in order to read or refresh there.
//!
//! ```text
//!   leader     read allowed? ─► mutex: no commit at or below S from now on; list the writes in flight ─► applied index
//!   follower   keys not listed? ─► index applied, and S not collected? ─► read the engine ─► no replica or floor changed meanwhile?
//! ```
//! A commit at or below S was admitted before S was closed. Either it is applied by that index, or its keys are listed: as
//! latches, proposed versions, intents or reservations. So the leader waits for nothing, and a follower never looks at intents.
//!
//! Nothing is logged, and no clock ends a closed timestamp: later leaders keep it by their floor, as they do that of any read.
//!
//! Invariant: a follower answers only what the leader would have answered at the same ID.

use super::read::{MAX_READ_REPLY_BYTES, MAX_REFRESH_STEP_BYTES, limits_of, remaining_reply_bytes, unread_scan_result};
use crate::api::{Blob, ClosedTimestamp, Read, ReadResult, Reply};
use crate::columns::is_read_still_valid;
use crate::lock::IntentHolder;
use crate::mvcc::{ChangeSearchResult, MvccReader};
use crate::participant::registry::Participants;
use crate::participant::service::Participant;
use crate::participant::start::{HISTORY_FLOOR_SUFFIX, stored_floor};
use crate::participant::state::ParticipantState;
use crate::{ReadSpan, TxnId};
use parking_lot::Mutex;
use quorate_net::runtime::Instant;
use quorate_storage::mutation::planted;
use quorate_storage::range::local;
use quorate_storage::{CATALOG_RANGE, Error, RangeId, Span};
use std::sync::Arc;
use std::time::Duration;

/// Maximum spans that a closed timestamp lists. A range with more writes in flight declines.
const MAX_IN_FLIGHT_SPANS: usize = 256;
/// A holder of more keys than this is listed by their extent.
const MAX_LISTED_HOLDER_KEYS: usize = 16;
/// How long distant readers get no fresh closed timestamp after one has sent a commit back to its gateway.
const CLOSING_PAUSE_AFTER_PUSH: Duration = Duration::from_secs(10);

/// The timestamps that a leader has closed.
#[derive(Clone, Copy, Debug, Default)]
pub(in crate::participant) struct ClosedTimestampState {
    /// The greatest of them.
    pub closed: TxnId,
    declines_until: Option<Instant>,
}

/// A closed timestamp at the node that reads under it.
#[derive(Debug)]
pub(crate) struct HeldClosedTimestamp {
    pub closed: ClosedTimestamp,
    /// The [revision](quorate_storage::StoreHandle::local_revision) at which the replica was found to have all that the closed timestamp names, and its
    /// history floor then. Held for one copy.
    checked: Mutex<Option<(u64, TxnId)>>,
}

impl From<ClosedTimestamp> for HeldClosedTimestamp {
    fn from(closed: ClosedTimestamp) -> HeldClosedTimestamp {
        HeldClosedTimestamp { closed, checked: Mutex::default() }
    }
}

impl ParticipantState {
    /// Closes `at` for `span`, and returns the writes that may still commit at or below it.
    fn close_timestamp(&mut self, span: &Span, at: TxnId) -> Option<Vec<(Span, TxnId)>> {
        if self.frozen || self.check_history_available(at).is_err() {
            return None;
        }
        let holders = self.intents.holders().filter(|holder| holder.visible_from() <= at);
        let intents = holders.flat_map(|holder| spans_of(holder).into_iter().map(|span| (span, holder.visible_from())));
        let latches = self.latches.in_flight(span).filter(|(_, from)| *from <= at);
        let busy: Vec<(Span, TxnId)> = intents.chain(latches).take(MAX_IN_FLIGHT_SPANS + 1).collect();
        if busy.len() > MAX_IN_FLIGHT_SPANS {
            return None;
        }
        self.record_seen_id(at);
        if !planted("range-unclosed") {
            self.whole.closed = self.whole.closed.max(at);
        }
        Some(busy)
    }
}

fn spans_of(IntentHolder { keys, .. }: &IntentHolder) -> Vec<Span> {
    if keys.len() <= MAX_LISTED_HOLDER_KEYS && !keys.has_spans() {
        return keys.iter().map(Span::point).collect();
    }
    keys.first().zip(keys.last()).map(|(first, last)| Span::new(first, Span::point(last).end)).into_iter().collect()
}

impl Participant {
    /// Closes a timestamp for the whole range: an ID that was handed out. It may decline, and does so sooner if the reader has not
    /// `insisted`: each closed timestamp pushes the commits that have drawn their ID before it.
    pub(crate) async fn close_timestamp(
        self: &Arc<Self>,
        generation: u64,
        at: TxnId,
        insisted: bool,
    ) -> Option<ClosedTimestamp> {
        let view = self.current_view(generation).ok().filter(|_| self.is_ready())?;
        // Readers of the catalog push its changes with or without a closed timestamp, and would otherwise need many round trips.
        let may_decline = !insisted && self.range != CATALOG_RANGE;
        if may_decline && self.state.lock().whole.declines_until.is_some_and(|until| self.runtime.now() < until) {
            return None;
        }
        self.await_read_permission(&view, at).await.ok()?;
        let busy = self.state.lock().close_timestamp(&view.descriptor.span, at)?;
        // Read after the list: whatever had left it by then is applied.
        let applied = (self.current_view(generation).ok()?.applied, self.term);
        Some(ClosedTimestamp { at, generation, applied, busy })
    }

    /// Passes a reply on, and notes if it refuses an ID because of a closed timestamp.
    pub(in crate::participant) fn note_push(&self, reply: Reply) -> Reply {
        if let Reply::NeedHigherId { above } = reply {
            let (mut state, now) = (self.state.lock(), self.runtime.now());
            if above == state.whole.closed {
                state.whole.declines_until = Some(now + CLOSING_PAUSE_AFTER_PUSH);
            }
            // The closed timestamps for copies have usually risen since the refusal.
            if above <= state.whole.closed {
                state.write_rate.record_push(now, self.seams.round_trip());
            }
        }
        reply
    }
}

impl Participants {
    /// Reads this node's replica at `at`, under a closed timestamp that [covers](ClosedTimestamp::covers) the reads. `None` if the replica
    /// cannot answer.
    pub(crate) fn read_replica(
        &self,
        range: RangeId,
        closed: &HeldClosedTimestamp,
        reads: &[Read],
        at: TxnId,
    ) -> Option<Vec<ReadResult>> {
        self.with_replica(range, closed, at, |versions| read_all(versions, reads, at))
    }

    /// Whether reads are unchanged in `(from, to]`, under a closed timestamp that covers them at `to`. `None` if this node's replica cannot
    /// answer, or not in one step.
    pub(crate) fn refresh_replica(
        &self,
        range: RangeId,
        closed: &HeldClosedTimestamp,
        reads: &[ReadSpan],
        (from, to): (TxnId, TxnId),
    ) -> Option<bool> {
        let (compare, mut room) = (self.parts.seams.comparator(), MAX_REFRESH_STEP_BYTES);
        self.with_replica(range, closed, ReadSpan::oldest_read_id(reads, from), |versions| {
            for ReadSpan { span, columns, since } in reads {
                let same = |before: Option<&[u8]>, after: Option<&[u8]>| {
                    columns.as_ref().is_some_and(|columns| is_read_still_valid(compare, columns, before, after))
                };
                match versions.find_change_in_span(span, (since.unwrap_or(from), to), &same, &mut room)? {
                    ChangeSearchResult::Unchanged => {}
                    ChangeSearchResult::Changed(_) => return Ok(Some(false)),
                    ChangeSearchResult::UpTo(_) => return Ok(None),
                }
            }
            Ok(Some(true))
        })?
    }

    /// Runs `look` over the replica's versions. `None` unless the replica had all that `closed` names, and its history from `oldest`
    /// on, from before the look until after it.
    fn with_replica<T>(
        &self,
        range: RangeId,
        HeldClosedTimestamp { closed, checked }: &HeldClosedTimestamp,
        oldest: TxnId,
        look: impl FnOnce(MvccReader<'_>) -> Result<T, Error>,
    ) -> Option<T> {
        let (engine, store) = (self.parts.engine.as_ref(), &self.parts.store);
        let revision = store.local_revision()?;
        let floor_if_caught_up = || -> Result<Option<TxnId>, Error> {
            if let Some((_, floor)) = checked.lock().filter(|(known, _)| *known == revision) {
                return Ok(Some(floor));
            }
            let state = local::load(engine, range)?;
            let lags = state.applied.index < closed.applied.0 && !planted("follower-reads-early");
            if lags || state.descriptor.is_none_or(|descriptor| descriptor.generation != closed.generation) {
                return Ok(None);
            }
            let floor = stored_floor(engine, range, HISTORY_FLOOR_SUFFIX)?;
            // A change that has begun meanwhile has left this revision behind for good.
            *checked.lock() = Some((revision, floor));
            Ok(Some(floor))
        };
        let found = floor_if_caught_up().and_then(|floor| {
            let is_kept = floor.is_some_and(|floor| floor <= oldest || planted("follower-reads-collected"));
            is_kept.then(|| look(MvccReader::new(engine, None))).transpose()
        });
        let found = found.map_err(|error| store.read_failed(range, error)).ok()?;
        found.filter(|_| store.local_revision() == Some(revision))
    }
}

fn read_all(versions: MvccReader<'_>, reads: &[Read], at: TxnId) -> Result<Vec<ReadResult>, Error> {
    let (mut results, mut room) = (Vec::with_capacity(reads.len()), MAX_READ_REPLY_BYTES);
    for read in reads {
        results.push(match read {
            Read::Get { .. } if room == 0 => break,
            Read::Get { key } => {
                let value = versions.read_at(key, at)?;
                room = room.saturating_sub(value.as_ref().map_or(0, |value| value.len()));
                ReadResult::Value(value.map(Blob))
            }
            Read::Scan { span, .. } if room == 0 => unread_scan_result(span),
            Read::Scan { span, limit, reverse } => {
                let limits = limits_of(*limit, room);
                let scanned = versions.scan_at(span, at, *reverse, limits)?;
                let pairs = scanned.pairs.into_iter().map(|(key, value)| (Blob(key), Blob(value))).collect();
                let result = ReadResult::Pairs { pairs, resume: scanned.resume };
                room = remaining_reply_bytes(&result, limits);
                result
            }
        });
    }
    Ok(results)
}
