//! Visits: reads that bring back more than rows, and so save later round trips.
//!
//! ```text
//!   start     the leader also leads the oracle: it chooses S on arrival, and reads there if the catalog is the expected one
//!   close     the leader closes S for its whole range, so that the gateway's own replica answers the next reads
//! ```
//! A visit is tried once. Whatever it does not bring back is asked for in the usual way.

use super::{Route, Router, RpcServer};
use crate::api::{ClosedTimestamp, RangeRequest, Read, ReadResult, Reply, Request};
use crate::oracle::{ReadTimestampInfo, TermWitness};
use crate::participant::HeldClosedTimestamp;
use crate::service::{MAX_PAYLOAD_BYTES, kind};
use crate::{ReadSpan, TxnId};
use bincode::{Decode, Encode};
use quorate_net::codec;
use quorate_storage::mutation::planted;
use quorate_storage::range::local::RaftPosition;
use quorate_storage::store::StoreEvent;
use quorate_storage::{NodeId, RangeId, Span};
use std::sync::Arc;
use std::time::Duration;

/// How often, and for how long each time, a read waits for the own replica to apply what a closed timestamp names.
const CATCH_UP_TRIES_AND_PAUSE: (usize, Duration) = (4, Duration::from_millis(1));

/// A [`Request::Read`] or [`Request::Lock`], and what else its sender wants.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct PiggybackedRead {
    pub request: RangeRequest,
    /// Set if the S in the request is to be replaced by a fresh one.
    pub start: Option<ReadIdConditions>,
    pub closed: Option<FollowerReadMode>,
}

/// The conditions under which a leader chooses the S of a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct ReadIdConditions {
    /// The gateway's replica of the oracle, with the term that it had after the statement began.
    pub witness: Option<TermWitness>,
    /// The catalog that the statement was planned with, if it has been.
    pub catalog_id: Option<TxnId>,
}

/// How much a gateway wants a closed timestamp.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum FollowerReadMode {
    /// Unless such closed timestamps have hindered commits lately.
    Modest,
    /// A session has asked for stale reads.
    Insistent,
}

/// The answer to a [`PiggybackedRead`]. Any part may be missing.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct PiggybackedReply {
    pub reading: Option<ReadTimestampInfo>,
    pub reply: Option<Reply>,
    pub closed: Option<ClosedTimestamp>,
}

/// The newest closed timestamp of a range that a gateway has got.
#[derive(Debug)]
pub(super) struct CachedClosedTimestamp {
    held: Arc<HeldClosedTimestamp>,
    /// A read has waited in vain for the replica to catch up.
    is_late: bool,
}

impl RpcServer {
    pub(super) async fn handle_piggybacked_read(
        &self,
        PiggybackedRead { mut request, start, closed }: PiggybackedRead,
    ) -> Option<PiggybackedReply> {
        let (Request::Read { meta, .. }
        | Request::ReadWithGaps { meta, .. }
        | Request::Lock { meta, .. }
        | Request::LockWith { meta, .. }) = &mut request.request
        else {
            return None;
        };
        let mut visited = PiggybackedReply::default();
        if let Some(ReadIdConditions { witness, catalog_id }) = start {
            visited.reading = self.oracle.read_id_for_node(NodeId(meta.attempt.gateway), witness).await;
            match visited.reading {
                Some(reading)
                    if catalog_id.is_none_or(|id| id == reading.catalog_id) || planted("plan-unconfirmed") =>
                {
                    meta.read_id = reading.read_id;
                }
                _ => return Some(visited),
            }
        }
        let (range, generation, at) = (request.range, request.generation, meta.read_id);
        let reply = self.handle(request).await;
        if let (Some(wish), Reply::Rows { .. } | Reply::RowsWithGaps { .. }, Some(leader)) =
            (closed, &reply, self.participants.get(range))
        {
            visited.closed = leader.close_timestamp(generation, at, wish == FollowerReadMode::Insistent).await;
        }
        Some(PiggybackedReply { reply: Some(reply), ..visited })
    }
}

impl Router {
    /// Sends a visit to the `node` that seems to lead a range. The reply is left out unless it is the leaseholder's.
    pub(crate) async fn send_piggybacked_read(&self, node: NodeId, visit: &PiggybackedRead) -> PiggybackedReply {
        let answer = self.call_leader(node, kind::MSG_PIGGYBACKED_READ, codec::encode(visit), &visit.request).await;
        let mut visited: PiggybackedReply =
            answer.ok().and_then(|bytes| codec::decode(&bytes, MAX_PAYLOAD_BYTES).ok()).unwrap_or_default();
        visited.reply.take_if(|reply| !reply.is_leaseholder_answer());
        if let Some(closed) = visited.closed.take() {
            self.cache_closed_timestamp(visit.request.range, closed);
        }
        visited
    }

    /// The leader of a range, if that is far away while this node has a replica.
    pub(crate) fn distant_leader(&self, route: &Route) -> Option<NodeId> {
        let leader =
            self.remote_leader(route).filter(|leader| !self.distance(*leader).unwrap_or_default().is_zero())?;
        self.store().view(route.descriptor.id).map(|_| leader)
    }

    /// Keeps a closed timestamp unless the node has a later one, and tells the own replica that the entry which it names is committed.
    pub(super) fn cache_closed_timestamp(&self, range: RangeId, closed: ClosedTimestamp) {
        let (index, term) = closed.applied;
        if self.store().view(range).is_some_and(|view| view.applied < index) {
            self.store().try_send(StoreEvent::Committed { range, position: RaftPosition { index, term } });
        }
        let mut closed_timestamps = self.closed_timestamps.lock();
        if closed_timestamps.get(&range).is_none_or(|kept| kept.held.closed.at <= closed.at) {
            closed_timestamps.insert(range, CachedClosedTimestamp { held: Arc::new(closed.into()), is_late: false });
        }
    }

    /// Drops the closed timestamps of ranges that have left this node.
    pub(crate) fn forget_closed_timestamps(&self) {
        self.closed_timestamps.lock().retain(|range, _| self.store().view(*range).is_some());
    }

    /// Whether this node has a closed timestamp of the range that reaches `at`.
    pub(crate) fn has_closed_timestamp(&self, route: &Route, at: TxnId) -> bool {
        let reaches = |CachedClosedTimestamp { held, is_late }: &CachedClosedTimestamp| {
            !is_late && held.closed.generation == route.descriptor.generation && held.closed.reaches(at)
        };
        self.closed_timestamps.lock().get(&route.descriptor.id).is_some_and(reaches)
    }

    /// Answers reads at `at` from this node's replica, if a closed timestamp allows that.
    pub(crate) async fn read_local_replica(&self, route: &Route, reads: &[Read], at: TxnId) -> Option<Vec<ReadResult>> {
        let closed =
            self.await_closed_timestamp(route, at, &|span| reads.iter().any(|read| read.overlaps(span))).await?;
        self.participants.read_replica(route.descriptor.id, &closed, reads, at)
    }

    /// Whether reads are unchanged in `(from, to]`, if a closed timestamp allows this node's replica to tell.
    pub(crate) async fn refresh_on_local_replica(
        &self,
        route: &Route,
        reads: &[ReadSpan],
        (from, to): (TxnId, TxnId),
    ) -> Option<bool> {
        let closed =
            self.await_closed_timestamp(route, to, &|span| reads.iter().any(|read| read.span.overlaps(span))).await?;
        self.participants.refresh_replica(route.descriptor.id, &closed, reads, (from, to))
    }

    /// The kept closed timestamp, if it [covers](ClosedTimestamp::covers) a request. Gives the replica a moment to apply what it names.
    async fn await_closed_timestamp(
        &self,
        route: &Route,
        at: TxnId,
        is_asked: &(dyn Fn(&Span) -> bool + Sync),
    ) -> Option<Arc<HeldClosedTimestamp>> {
        let range = route.descriptor.id;
        let (held, is_late) =
            self.closed_timestamps.lock().get(&range).map(|kept| (kept.held.clone(), kept.is_late))?;
        let closed = &held.closed;
        if closed.generation != route.descriptor.generation || !closed.covers(at, is_asked) {
            return None;
        }
        let lags = || self.store().view(range).is_some_and(|view| view.applied < closed.applied.0);
        for _ in (0..CATCH_UP_TRIES_AND_PAUSE.0).take_while(|_| !is_late && lags()) {
            self.runtime().sleep(CATCH_UP_TRIES_AND_PAUSE.1).await;
        }
        if !is_late && lags() {
            self.closed_timestamps
                .lock()
                .entry(range)
                .and_modify(|kept| kept.is_late |= Arc::ptr_eq(&kept.held, &held));
            route.copy.lock().on_replica_lagged(self.runtime().now());
        }
        Some(held)
    }
}
