//! Reads from the gateway's own replicas, where their leaders are far away (`participant/reads/follower.rs` has the ranges' side).
//!
//! ```text
//!   fresh   the first read of a range brings a closed timestamp at S; later ones are local, and as strict as any
//!   stale   a task fetches an S twice a second, and has it closed for the ranges in use; transactions begin at that S
//! ```
//! The age of a stale S counts from the moment at which it was asked for, on this node's monotonic clock.
//!
//! Invariant: a session never reads below its last S, its last commit, or the commits before its last lock.

use crate::api::{RangeRequest, Read, Request, TxnMeta};
use crate::error::{Error, Result, RetryReason};
use crate::oracle::{DatedReading, OracleReading, TermWitness};
use crate::router::{FollowerReadMode, PiggybackedRead, PiggybackedReply, Route, StartConditions};
use crate::transaction::client::Client;
use crate::transaction::handle::Transaction;
use crate::transaction::named::SessionLocks;
use crate::transaction::options::TxnOptions;
use crate::transaction::request::ReadReply;
use crate::{StartId, TxnId};
use futures::future::join_all;
use quorate_net::runtime::Instant;
use quorate_storage::mutation::planted;
use quorate_storage::{Feature, NodeId, RangeId};
use std::collections::BTreeMap;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

/// How often the S of stale reads is renewed, and how long its closed timestamps are waited for.
const RENEWAL_TIMES: Duration = Duration::from_millis(500);
/// How long a node relies on its last news of the catalog, and so of rights.
pub const CATALOG_TRUSTED: Duration = Duration::from_secs(1);
/// How long after their last use closed timestamps are renewed.
const IN_USE: Duration = Duration::from_secs(30);
/// Maximum number of ranges whose closed timestamps are renewed.
const MAX_RANGES: usize = 1_024;

/// A node's state for stale reads.
#[derive(Debug, Default)]
pub(in crate::transaction) struct StaleReads {
    /// The newest S that leaders were asked to close.
    closed: Option<DatedReading>,
    /// The ranges that stale reads use, each with its first key and its last use.
    ranges: BTreeMap<RangeId, (Vec<u8>, Instant)>,
    /// When the last stale transaction began; `None` while no task renews S.
    used: Option<Instant>,
}

impl Client {
    /// Whether this node can have peers.
    pub fn is_networked(&self) -> bool {
        self.router().transport().is_some()
    }

    /// Whether any node is farther away than a local network.
    pub fn is_spread(&self) -> bool {
        !self.router().longest_round_trip().is_zero()
    }

    pub(in crate::transaction) fn reads_nearby(&self) -> bool {
        self.is_spread() && self.version().has(Feature::Visits)
    }

    /// Begins a transaction that [expects many reads](Transaction::expect_many_reads), the first of them in the range of `key`. Its S
    /// comes with that range's closed timestamp, if the two have one leader.
    ///
    /// # Errors
    /// As [`Client::begin`].
    #[crate::boxed]
    pub async fn begin_near(&self, options: TxnOptions, key: Option<&[u8]>) -> Result<Transaction> {
        let watch = self.watch(options, false);
        let (reading, drawn) = match self.closed_start(key).await {
            Some(reading) => (reading, None),
            None => self.first_ids(options.first).await?,
        };
        let mut txn = self.begin_drawn(options, reading, drawn, watch);
        txn.expect_many_reads();
        Ok(txn)
    }

    async fn closed_start(&self, key: Option<&[u8]>) -> Option<OracleReading> {
        let (router, oracle) = (self.router(), self.oracle());
        let route = router.locate(key.filter(|_| self.reads_nearby())?).await.ok()?;
        let leader = router.distant_leader(&route).filter(|leader| oracle.led_elsewhere() == Some(*leader))?;
        let (request, asked) = (self.empty_read(&route, oracle.latest()?.reading.read_id), router.runtime().now());
        let start = Some(StartConditions { witness: TermWitness::of(router.node(), router.store()), catalog_id: None });
        let reading = router
            .visit(leader, &PiggybackedRead { request, start, closed: Some(FollowerReadMode::Modest) })
            .await
            .reading?;
        oracle.learn(DatedReading { reading, asked });
        Some(reading)
    }

    /// A request that only carries a visit.
    fn empty_read(&self, route: &Route, read_id: TxnId) -> RangeRequest {
        let attempt = self.next_attempt(read_id);
        let meta = TxnMeta { attempt, start: StartId { read_id, first: attempt }, read_id };
        addressed(route, Request::Read { meta, reads: Vec::new(), lock: None, speculative: false })
    }

    /// Begins a transaction that may miss the commits of the last `staleness`, except those that its session has seen. If it writes
    /// after all, its commit is validated like any other.
    ///
    /// # Errors
    /// As [`Client::begin`].
    #[crate::boxed]
    pub async fn begin_stale(
        &self,
        session: &SessionLocks,
        options: TxnOptions,
        staleness: Duration,
    ) -> Result<Transaction> {
        if !self.reads_nearby() {
            return self.begin(options).await;
        }
        let now = self.router().runtime().now();
        let (closed, is_first) = {
            let mut stale = self.shared.stale.lock();
            (stale.closed, stale.used.replace(now).is_none())
        };
        if is_first {
            self.spawn(self.clone().renew_closed_timestamps());
        }
        // Rights are never stale: the catalog must be the newest that the node has heard of, and that lately.
        let catalog_id = self.recent(CATALOG_TRUSTED).map(|latest| latest.reading.catalog_id);
        let (floor, previous) = session.seen();
        let serves = |dated: &DatedReading| {
            now.saturating_duration_since(dated.asked) <= staleness
                && (dated.reading.read_id >= floor || planted("stale-below-session"))
                && Some(dated.reading.catalog_id) == catalog_id
        };
        // A session that is ahead stays at its own S. A fresh one each time would keep it ahead for ever.
        let dated = match closed.filter(serves).or(previous.filter(serves)) {
            Some(dated) => dated,
            None => DatedReading { reading: self.oracle().read_id().await?, asked: now },
        };
        session.reads_stale(dated);
        let mut txn = self.begin_reading(options, dated.reading, self.watch(options, true));
        txn.wish = Some(FollowerReadMode::Insistent);
        Ok(txn)
    }

    /// Keeps a closed S at hand for as long as stale reads go on.
    async fn renew_closed_timestamps(self) {
        let runtime = self.router().runtime();
        loop {
            let asked = runtime.now();
            let keys: Vec<Vec<u8>> = {
                let mut stale = self.shared.stale.lock();
                if stale.used.is_none_or(|used| used + IN_USE < asked) {
                    *stale = StaleReads::default();
                    return;
                }
                stale.ranges.retain(|_, (_, used)| *used + IN_USE >= asked);
                stale.ranges.values().map(|(key, _)| key.clone()).collect()
            };
            if let Ok(reading) = self.oracle().read_id().await {
                runtime
                    .timeout(RENEWAL_TIMES, join_all(keys.iter().map(|key| self.ask_to_close(key, reading.read_id))))
                    .await;
                self.shared.stale.lock().closed = Some(DatedReading { reading, asked });
            }
            runtime.sleep((asked + RENEWAL_TIMES).saturating_duration_since(runtime.now())).await;
        }
    }

    async fn ask_to_close(&self, key: &[u8], read_id: TxnId) -> Option<PiggybackedReply> {
        let route = self.router().locate(key).await.ok()?;
        let (leader, request) = (self.router().distant_leader(&route)?, self.empty_read(&route, read_id));
        Some(
            self.router()
                .visit(leader, &PiggybackedRead { request, start: None, closed: Some(FollowerReadMode::Insistent) })
                .await,
        )
    }

    fn note_stale_use(&self, route: &Route) {
        let (now, ranges) = (self.router().runtime().now(), &mut self.shared.stale.lock().ranges);
        if ranges.len() < MAX_RANGES || ranges.contains_key(&route.descriptor.id) {
            ranges.entry(route.descriptor.id).or_insert_with(|| (route.descriptor.span.start.clone(), now)).1 = now;
        }
    }
}

impl Transaction {
    /// Whether it may miss commits that were acknowledged before it began.
    fn is_stale(&self) -> bool {
        self.wish == Some(FollowerReadMode::Insistent)
    }

    /// Prepares for showing rows before the end, after which the transaction cannot be run again.
    ///
    /// # Errors
    /// As [`Transaction::take_postponed`].
    pub async fn before_streaming(&mut self) -> Result<()> {
        self.is_streaming = true;
        self.take_postponed().await
    }

    /// Fails a stale transaction that is about to do more than read, if another attempt can take its place.
    ///
    /// # Errors
    /// [`Error::Retry`].
    pub fn refuse_if_stale(&self) -> Result<()> {
        let can_be_replaced = self.is_stale() && !self.options.read_only && !self.is_streaming;
        if can_be_replaced { Err(Error::Retry(RetryReason::ReadConflict)) } else { Ok(()) }
    }

    /// Says that several reads at one S are likely. The first one of each distant range then prepares the own replica for the others.
    pub fn expect_many_reads(&mut self) {
        if self.client.reads_nearby() {
            self.wish.get_or_insert(FollowerReadMode::Modest);
        }
    }

    /// Reads without locks from the own replica, or else from a distant leader, with a request for its closed timestamp. `None` if neither answers.
    #[crate::boxed]
    pub(in crate::transaction) async fn read_nearby(
        &self,
        route: &Arc<Route>,
        reads: Vec<Read>,
        waited: &mut Duration,
    ) -> Result<Option<ReadReply>> {
        let (router, range) = (self.client.router(), route.descriptor.id);
        if router.is_local(range) {
            return Ok(None);
        }
        if self.is_stale() {
            self.client.note_stale_use(route);
        }
        self.note_habit(route);
        if let Some(results) = router.read_nearby(route, &reads, self.read_id).await {
            // A transaction that reads much is better off beside the leader, also if it sends no request.
            if !self.is_stale() {
                self.note_use(route, false);
            }
            return Ok(Some(ReadReply::unlocked(results)));
        }
        let Some(leader) = router.distant_leader(route) else { return Ok(None) };
        let visited = self.visit(leader, route, self.request_of(route, reads, None, false), None, waited).await?;
        visited.reply.map(|reply| self.rows_of(route, reply)).transpose()
    }

    /// Sends a read or a lock to `leader`, and asks for a closed timestamp if that is of use. Adds the time to `waited` if nothing comes back.
    pub(in crate::transaction) async fn visit(
        &self,
        leader: NodeId,
        route: &Route,
        request: Request,
        start: Option<StartConditions>,
        waited: &mut Duration,
    ) -> Result<PiggybackedReply> {
        let (router, locks) =
            (self.client.router(), !matches!(request, Request::Read { lock: None, .. } | Request::ReadWithGaps { .. }));
        let closed = self.wish.filter(|_| !locks && router.distant_leader(route).is_some());
        let visit = PiggybackedRead { request: addressed(route, request), start, closed };
        let began = router.runtime().now();
        let visited = self.awaiting(route, locks, *waited, pin!(router.visit(leader, &visit))).await?;
        if visited == PiggybackedReply::default() {
            *waited += router.runtime().now() - began;
        }
        Ok(visited)
    }
}

fn addressed(route: &Route, request: Request) -> RangeRequest {
    RangeRequest { range: route.descriptor.id, generation: route.descriptor.generation, request }
}
