//! Local copies: the reads of a hardly written range are answered by the gateway's own replica, also on a local network.
//!
//! A closed timestamp costs a request, as a read does, so the gateway asks for one only where it would serve more than two reads. It finds that
//! out by counting the reads that a closed timestamp at the time of an earlier one would have covered. That catches the transaction with several
//! reads as well as many concurrent ones with a single read. The leader declines while the range is written (`participant/reads/copies.rs`).
//!
//! ```text
//!   callers, by their IDs   10   9   12   13 14 11 15
//!   requests                [10, 9]─────────────────────►
//!                                    [12, 11]────────────────►      a caller joins a request whose ID is high enough,
//!                                                        [15, 14, 13]──►    or else the next one; two are in flight at most
//! ```
//! Invariant: the end of a wait proves nothing. A caller reads its replica only under a closed timestamp that it then finds kept.

use super::{Route, Router, SendOutcome};
use crate::TxnId;
use crate::api::{Reply, Request, TxnMeta};
use crate::timing::LEADER_CHECK_INTERVAL;
use futures::FutureExt as _;
use quorate_net::runtime::Instant;
use quorate_storage::{CATALOG_RANGE, Feature};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::oneshot;

/// The lead of covered reads over other ones from which closed timestamps are asked for, and the greatest lead that is remembered.
const MIN_COVERED_READ_SCORE: u8 = 4;
const MAX_COVERED_READ_SCORE: u8 = 16;
/// Maximum number of requests in flight for one range. With two, a caller waits for another's request only under load.
const MAX_IN_FLIGHT_CLOSE_REQUESTS: usize = 2;
/// The number of local reads after which the leader is told of them, even if no closed timestamp is needed.
const LOCAL_READS_PER_REPORT: u32 = 32;
/// How long no closed timestamp is asked for after the leader has not answered, or the replica has lagged behind.
const CLOSE_RETRY_PAUSE: Duration = Duration::from_millis(100);
/// The longest pause that a leader can demand.
const MAX_LEADER_DEMANDED_PAUSE: Duration = Duration::from_secs(10);

/// A gateway's use of its replica of one range.
#[derive(Debug, Default)]
pub(super) struct LocalCopyState {
    /// The ID that a closed timestamp would have, had one been asked for at the last read that found none.
    reach: TxnId,
    lead: u8,
    /// The local reads that the leader has not been told of.
    unreported: u32,
    paused_until: Option<Instant>,
    in_flight: Vec<CloseTimestampRequest>,
    next: Option<CloseTimestampRequest>,
}

/// One request for a closed timestamp. Dropping it wakes its callers.
#[derive(Debug)]
struct CloseTimestampRequest {
    /// One of the callers, with the ID to close.
    meta: TxnMeta,
    callers: Vec<oneshot::Sender<()>>,
}

impl LocalCopyState {
    /// Counts a read at `at`, and returns whether closed timestamps pay.
    fn record_read(&mut self, at: TxnId, newest: impl FnOnce() -> TxnId) -> bool {
        if at <= self.reach {
            self.lead = MAX_COVERED_READ_SCORE.min(self.lead + 1);
        } else {
            (self.lead, self.reach) = (self.lead.saturating_sub(1), newest());
        }
        self.lead >= MIN_COVERED_READ_SCORE
    }

    fn is_paused(&self, now: Instant) -> bool {
        self.paused_until.is_some_and(|until| now < until)
    }

    fn pause(&mut self, until: Instant) {
        self.paused_until = Some(until);
        self.next = None;
    }

    /// Notes that the replica has not caught up with a closed timestamp in time.
    pub fn on_replica_lagged(&mut self, now: Instant) {
        self.pause(now + CLOSE_RETRY_PAUSE);
    }

    /// The request for a caller that needs a closed timestamp at `at`, and would like one at `meta.read_id`.
    fn close_request_for(&mut self, at: TxnId, meta: TxnMeta) -> &mut CloseTimestampRequest {
        if let Some(round) = self.in_flight.iter_mut().find(|round| at <= round.meta.read_id) {
            return round;
        }
        let next = self.next.get_or_insert_with(|| CloseTimestampRequest { meta, callers: Vec::new() });
        next.meta.read_id = next.meta.read_id.max(meta.read_id);
        next
    }

    /// Puts the next request in flight, if there is one and it may leave. Returns its fields.
    fn start_next_request(&mut self) -> Option<(TxnMeta, u32)> {
        let round = self.next.take_if(|_| self.in_flight.len() < MAX_IN_FLIGHT_CLOSE_REQUESTS)?;
        let meta = round.meta;
        self.in_flight.push(round);
        Some((meta, std::mem::take(&mut self.unreported)))
    }
}

impl Router {
    /// Counts a read without locks at `at`, and returns whether the own replica should answer it. `newest` gives the ID at which a
    /// closed timestamp would be asked for.
    pub(crate) fn prefers_copy(&self, route: &Route, at: TxnId, newest: impl FnOnce() -> TxnId) -> bool {
        let range = route.descriptor.id;
        self.transport().is_some()
            && range != CATALOG_RANGE
            && !self.is_local(range)
            && route.copy.lock().record_read(at, newest)
            && self.version().has(Feature::LocalCopies)
            && self.store().view(range).is_some()
            && (self.longest_round_trip().is_zero() || self.distant_leader(route).is_none())
    }

    /// Asks for a closed timestamp at `at` or above, at best at `meta.read_id`. Returns a short wait for the answer; `None` while the leader
    /// declines.
    pub(crate) fn request_closed_timestamp(
        self: &Arc<Self>,
        route: &Arc<Route>,
        at: TxnId,
        meta: TxnMeta,
    ) -> Option<impl Future<Output = ()> + use<>> {
        let mut copy = route.copy.lock();
        if copy.is_paused(self.runtime().now()) {
            return None;
        }
        let (caller, answered) = oneshot::channel();
        copy.close_request_for(at, meta).callers.push(caller);
        let departed = copy.start_next_request();
        drop(copy);
        self.send_close_requests(route, departed);
        let answered = self.runtime().timeout(LEADER_CHECK_INTERVAL, answered);
        Some(answered.map(drop))
    }

    /// Counts a read that the own replica has answered. While no ID is handed out, one closed timestamp serves all reads, and the leader would
    /// take the copy for unused.
    pub(crate) fn note_copy_read(self: &Arc<Self>, route: &Arc<Route>, meta: TxnMeta) {
        let mut copy = route.copy.lock();
        copy.unreported = copy.unreported.saturating_add(1);
        if copy.unreported >= LOCAL_READS_PER_REPORT
            && copy.in_flight.is_empty()
            && !copy.is_paused(self.runtime().now())
        {
            copy.close_request_for(meta.read_id, meta);
            let departed = copy.start_next_request();
            drop(copy);
            self.send_close_requests(route, departed);
        }
    }

    /// Sends a request that has departed, and after it those that have gathered meanwhile. A task does so, since any caller may be
    /// cancelled.
    fn send_close_requests(self: &Arc<Self>, route: &Arc<Route>, mut departed: Option<(TxnMeta, u32)>) {
        if departed.is_none() {
            return;
        }
        let (router, route) = (Arc::clone(self), Arc::clone(route));
        self.tasks().spawn(async move {
            while let Some((meta, reads)) = departed {
                let declined = router.fetch_closed_timestamp(&route, meta, reads).await.err();
                let mut copy = route.copy.lock();
                copy.in_flight.retain(|round| round.meta != meta);
                if let Some(pause) = declined {
                    copy.pause(router.runtime().now() + pause);
                }
                departed = copy.start_next_request();
            }
        });
    }

    /// Keeps the leader's closed timestamp, or returns for how long it should not be asked again.
    async fn fetch_closed_timestamp(&self, route: &Arc<Route>, meta: TxnMeta, reads: u32) -> Result<(), Duration> {
        let sending = self.send(route, || Request::CloseTimestamp { meta, reads });
        match self.runtime().timeout(LEADER_CHECK_INTERVAL, sending).await.map(|delivery| delivery.answer) {
            Some(SendOutcome::Reply(Reply::Closed(closed))) => {
                self.cache_closed_timestamp(route.descriptor.id, closed);
                Ok(())
            }
            Some(SendOutcome::Reply(Reply::NotClosed(pause))) => Err(pause.min(MAX_LEADER_DEMANDED_PAUSE)),
            _ => Err(CLOSE_RETRY_PAUSE),
        }
    }
}
