//! The participants of a node: one per range that it leads.

use super::batcher::ProposalBatcher;
use super::gateways::{GatewayHeartbeat, GatewayTracker};
use super::reads::reduce::LONG_WORK_THRESHOLD;
use super::service::{
    AttemptResolver, EarlyReply, IdSource, Participant, ParticipantComponents, ParticipantDependencies,
};
use super::state::GcFloors;
use super::upkeep::horizon::{DEFAULT_HOLD_AGE_LIMIT, DueGcTasks, GcHorizon};
use super::upkeep::memory::{RangeCacheBudget, SWEEP_INTERVAL};
use crate::deadlock::{DeadlockVictim, WaitEdge};
use crate::inspect::{MAX_REPORTED_ENTRIES, NodeTxnReport};
use crate::reduce::Reducer;
use crate::timing::HOUSEKEEPING_TICK;
use crate::{Attempt, DominantRequester, TxnId, ValueComparator};
use parking_lot::{Mutex, RwLock};
use quorate_net::runtime::Runtime;
use quorate_sort::IndirectSort;
use quorate_storage::large_value::LargeValueRef;
use quorate_storage::{DIRECTORY_RANGE, Engine, Keyspace, NodeId, ORACLE_RANGE, RangeId, Role, Span, StoreHandle};
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;

/// The participants of a node.
#[derive(Debug, quorate_derive::SendSync)]
pub struct Participants {
    pub(super) parts: ParticipantComponents,
    /// Held for one lookup or one assignment.
    map: RwLock<BTreeMap<RangeId, Arc<Participant>>>,
    /// Held for one change or lookup.
    horizon: Mutex<GcHorizon>,
    /// Whether a task is collecting garbage.
    collecting: AtomicBool,
    pub(super) memory: RangeCacheBudget,
    pub(super) flushes: super::boundaries::flushes::FlushCoalescer,
}

impl Participants {
    /// An empty registry.
    pub fn new(node: NodeId, engine: Arc<dyn Engine>, store: StoreHandle, runtime: Runtime) -> Participants {
        let gateways = Arc::new(GatewayTracker::new(node, runtime.clone(), store.version().clone()));
        let seams = Arc::new(ParticipantDependencies::default());
        let batcher = Arc::new(ProposalBatcher::new(store.clone()));
        let parts = ParticipantComponents { node, engine, store, runtime, gateways, batcher, seams };
        let horizon = Mutex::new(GcHorizon::default());
        Participants {
            parts,
            map: RwLock::default(),
            horizon,
            collecting: AtomicBool::new(false),
            memory: RangeCacheBudget::default(),
            flushes: Default::default(),
        }
    }

    /// Gives the participants recovery and the oracle; none becomes ready before this. Only the first call has an
    /// effect.
    pub fn connect(&self, resolver: Weak<dyn AttemptResolver>, ids: Weak<dyn IdSource>) {
        let first = self.parts.seams.resolver.set(resolver).is_ok() && self.parts.seams.ids.set(ids).is_ok();
        if !first {
            tracing::warn!("participants are connected already");
        }
    }

    /// Records the incarnation of this node's gateway.
    pub fn set_gateway_incarnation(&self, incarnation: u64) {
        self.parts.gateways.set_own_incarnation(incarnation);
    }

    /// Lets a read be validated against only the columns that it used. Without this, a change of any column invalidates
    /// it.
    pub fn set_comparator(&self, compare: Arc<dyn ValueComparator>) {
        if self.parts.seams.compare.set(compare).is_err() {
            tracing::warn!("participants know how to compare values already");
        }
    }

    /// Lets ranges run the programs of reduced scans. Without it, they decline all.
    pub fn set_reducer(&self, reduce: Arc<dyn Reducer>) {
        if self.parts.seams.reduce.set(reduce).is_err() {
            tracing::warn!("participants know how to reduce scans already");
        }
    }

    /// The round trip to the farthest node; zero on a local network.
    pub(crate) fn round_trip(&self) -> Duration {
        self.parts.seams.round_trip()
    }

    pub(crate) fn set_round_trip(&self, longest: Duration) {
        self.parts.seams.round_trip.store(u64::try_from(longest.as_micros()).unwrap_or(u64::MAX), Ordering::Relaxed);
    }

    /// The participant of a range that this node leads.
    pub fn get(&self, range: RangeId) -> Option<Arc<Participant>> {
        self.map.read().get(&range).cloned()
    }

    /// Runs `future`, and writes the entries that it proposes on this node in one poll with one fsync.
    pub(crate) async fn with_batched_proposals<T>(&self, future: impl Future<Output = T>) -> T {
        self.parts.batcher.with_batched_proposals(future).await
    }

    /// Starts or stops a range's participant after its replica's role may have changed. Must be called inside a tokio
    /// runtime.
    pub fn on_role_change(&self, range: RangeId) {
        // Directory and oracle keep their state by raw commands.
        if range == DIRECTORY_RANGE || range == ORACLE_RANGE {
            return;
        }
        let view = self.parts.store.view(range).filter(|view| view.role == Role::Leader);
        // If the term has ended meanwhile, there will be another notice.
        let lease = view.and_then(|view| self.parts.store.lease(range, view.term));
        let mut map = self.map.write();
        let term = map.get(&range).map(|participant| participant.term());
        if term == lease.as_ref().map(|lease| lease.term()) {
            return;
        }
        if let Some(old) = map.remove(&range) {
            old.step_down();
        }
        if let Some(lease) = lease {
            let participant = Arc::new(Participant::new(self.parts.clone(), range, lease));
            self.parts.runtime.spawn(participant.clone().start());
            map.insert(range, participant);
        }
    }

    /// Prepares to pass the range's volatile locks to another leader; call it right before transferring the leadership.
    /// Returns `false` if that is not possible now.
    #[crate::boxed]
    pub async fn prepare_lock_transfer(&self, range: RangeId) -> bool {
        // Directory and oracle have no participant, and nothing is locked there.
        let Some(participant) = self.get(range) else { return true };
        participant.prepare_lock_transfer().await.unwrap_or(false)
    }

    /// How long versions are kept after they were replaced or deleted, for reads in the past; `None`: for ever, and nothing
    /// else is collected either.
    pub fn set_retention(&self, retention: Option<Duration>) {
        self.horizon.lock().set_retention(retention, self.parts.runtime.now());
    }

    /// Recovers silent attempts, releases the locks of dead gateways, bounds memory and collects garbage. The node runs this loop as a
    /// task.
    pub async fn run(self: &Arc<Self>) {
        let mut swept = self.parts.runtime.now();
        loop {
            self.parts.runtime.sleep(HOUSEKEEPING_TICK).await;
            if self.parts.runtime.now() - swept >= SWEEP_INTERVAL {
                swept = self.parts.runtime.now();
                let participants: Vec<_> = self.map.read().values().cloned().collect();
                self.sweep(&participants);
            }
            for participant in self.participants_with_locks() {
                participant.tick();
            }
            self.parts.gateways.forget_old();
            if self.collecting.swap(true, Ordering::AcqRel) {
                continue;
            }
            let due = self.horizon.lock().take_due_tasks(self.parts.runtime.now());
            if due == DueGcTasks::default() {
                self.collecting.store(false, Ordering::Release);
            } else {
                self.parts
                    .runtime
                    .spawn(self.parts.runtime.offload_after(LONG_WORK_THRESHOLD, self.clone().run_gc_tasks(due)));
            }
        }
    }

    /// The participants that may hold locks or intents. Leaderships that have ended are forgotten.
    pub(super) fn participants_with_locks(&self) -> Vec<Arc<Participant>> {
        let watched = self.parts.seams.watched.lock().clone();
        let find = |(range, term)| {
            let participant = self.get(range).filter(|participant| participant.term() == term);
            if participant.is_none() {
                self.parts.seams.watched.lock().remove(&(range, term));
            }
            participant
        };
        watched.into_iter().filter_map(find).collect()
    }

    /// Takes a sample, and makes every range collect the garbage below the horizon.
    #[crate::boxed]
    async fn run_gc_tasks(self: Arc<Self>, due: DueGcTasks) {
        let _collecting = GcRunningGuard(&self.collecting);
        if due.sample
            && let Some(ids) = self.parts.seams.ids.get().and_then(Weak::upgrade)
            && let Some(newest) = ids.newest_id().await
        {
            self.horizon.lock().sample(self.parts.runtime.now(), newest);
        }
        let floors = self.horizon.lock().floors(self.parts.runtime.now(), self.parts.gateways.oldest_read_id());
        self.collect_below(floors, due).await;
    }

    /// How long replaced versions are kept; `None`: for ever.
    pub fn retention(&self) -> Option<Duration> {
        self.horizon.lock().retention()
    }

    pub(crate) fn set_hold_age_limit(&self, limit: Duration) {
        self.horizon.lock().hold_limit = Some(limit);
    }

    /// The age of history beyond which a hold no longer keeps it.
    pub fn hold_age_limit(&self) -> Duration {
        self.horizon.lock().hold_limit.unwrap_or(DEFAULT_HOLD_AGE_LIMIT)
    }

    /// The ID that was the newest a retention ago, by this process's samples; 0 if they do not reach so far.
    pub(crate) fn sampled_history_floor(&self) -> TxnId {
        self.horizon.lock().floors(self.parts.runtime.now(), None).history
    }

    /// The ID at which the oldest transaction of all gateways reads, according to their heartbeats.
    pub fn oldest_transaction(&self) -> Option<TxnId> {
        self.parts.gateways.oldest_read_id()
    }

    /// The gateways that are silent and still keep history, each with the ID at which its oldest transaction reads.
    pub fn silent_readers(&self) -> Vec<(NodeId, TxnId)> {
        self.parts.gateways.silent_readers()
    }

    /// Sets how long the oldest transaction of a silent gateway keeps history.
    pub fn set_dead_node_timeout(&self, timeout: Duration) {
        self.parts.gateways.set_dead_node_timeout(timeout);
    }

    pub(crate) fn give_up_silent_reads_below(&self, floor: TxnId) {
        self.parts.gateways.give_up_silent_reads_below(floor);
    }

    /// The first key of `span` of which this node's engine holds a version, whether or not the node leads its range.
    ///
    /// # Errors
    /// The engine cannot be read.
    pub fn first_key(&self, span: &Span) -> Result<Option<Vec<u8>>, quorate_storage::Error> {
        Ok(self.parts.engine.scan(Keyspace::Data, span).next().transpose()?.map(|(key, _)| key.to_vec()))
    }

    /// The retention, if this process has not yet run that long.
    pub(crate) fn retention_if_not_sampled(&self) -> Option<Duration> {
        self.horizon.lock().retention_if_not_sampled(self.parts.runtime.now())
    }

    /// Makes every range collect the garbage below `floor`, which was the newest ID one retention period ago.
    pub(crate) async fn collect_before(&self, floor: TxnId) {
        if self.collecting.swap(true, Ordering::AcqRel) {
            return;
        }
        let _collecting = GcRunningGuard(&self.collecting);
        let floor = self.parts.gateways.oldest_read_id().map_or(floor, |oldest| oldest.min(floor));
        let due = DueGcTasks { sample: false, records: true, history: true };
        self.collect_below(GcFloors { history: floor, attempts: floor }, due).await;
    }

    async fn collect_below(&self, floors: GcFloors, due: DueGcTasks) {
        let participants: Vec<_> = self.map.read().values().cloned().collect();
        for participant in participants {
            if due.records && floors.attempts > TxnId(0) {
                log_early_reply(&participant, participant.collect_records(floors.attempts).await);
            }
            if due.history && floors.history > TxnId(0) {
                log_early_reply(&participant, participant.collect_history(floors.history).await);
            }
        }
    }

    /// Ascending samples of the versions in `span`, if this node has a replica and its engine knows them without reading.
    pub(crate) fn key_samples_without_io(&self, span: &Span) -> Vec<quorate_storage::engine::KeySample> {
        let engine = &self.parts.engine;
        // A failure of the engine is left to the read that follows.
        let samples = engine.samples_cheaply().then(|| engine.sample(Keyspace::Data, span).ok());
        let mut samples = samples.flatten().unwrap_or_default();
        samples.indirect_sort_by(|one, other| one.key.cmp(&other.key));
        samples
    }

    /// A large value, if this node's engine has it. After a failure of the engine, the range's leader is asked.
    pub(crate) fn local_value(&self, row_key: &[u8], reference: LargeValueRef) -> Option<bytes::Bytes> {
        super::reads::large_values::find(self.parts.engine.as_ref(), row_key, reference).unwrap_or_default()
    }

    /// Whether this node's engine holds a version of any key of `span`. Only the local engine is consulted.
    ///
    /// # Errors
    /// The engine cannot be read.
    pub fn has_versions_in(&self, span: &Span) -> Result<bool, quorate_storage::Error> {
        let first = self.parts.engine.scan(Keyspace::Data, &span.in_keyspace(Keyspace::Data)).next();
        Ok(first.transpose()?.is_some())
    }

    /// For each range that this node leads: how long it has led it, and which node has sent most of its requests.
    pub fn leadership_usage(&self) -> BTreeMap<RangeId, (Duration, DominantRequester)> {
        self.map.read().iter().map(|(range, participant)| (*range, participant.leadership_usage())).collect()
    }

    /// The number of requests that this node has evaluated as a leader, for its own sessions and for other nodes.
    pub fn requests(&self) -> u64 {
        self.parts.seams.requests.load(Ordering::Relaxed)
    }

    /// The number of requests for ranges that other nodes have sent here.
    pub fn remote_requests(&self) -> u64 {
        self.parts.seams.remote_requests.load(Ordering::Relaxed)
    }

    pub(crate) fn count_remote_request(&self) {
        self.parts.seams.remote_requests.fetch_add(1, Ordering::Relaxed);
    }

    /// Takes the sample of the keys that were asked for since the last call.
    pub fn take_access_sample(&self) -> crate::heat::KeyAccessSample {
        std::mem::take(&mut self.parts.seams.heat.lock())
    }

    /// Takes the traffic since the last call, of the ranges that have had any.
    pub fn take_traffic(&self) -> BTreeMap<RangeId, crate::RangeTraffic> {
        let map = self.map.read();
        let taken = map.iter().map(|(range, participant)| (*range, participant.take_traffic()));
        taken.filter(|(_, traffic)| !traffic.requests.is_empty()).collect()
    }

    /// Records a gateway's heartbeat.
    pub fn record_heartbeat(&self, alive: GatewayHeartbeat) {
        self.parts.gateways.record_heartbeat(alive);
    }

    /// Whether the attempt's gateway has recently reported that it is still running the attempt.
    pub(crate) fn is_attempt_running(&self, attempt: Attempt) -> bool {
        self.parts.gateways.is_attempt_running(attempt)
    }

    /// Waits until a request has begun to wait for a volatile lock since the last call.
    pub(crate) async fn await_new_lock_wait(&self) {
        self.parts.seams.waiting.notified().await;
    }

    /// The waits for volatile locks in the ranges that this node leads.
    pub(crate) fn wait_edges(&self) -> Vec<WaitEdge> {
        let mut all = Vec::new();
        for participant in self.participants_with_locks() {
            participant.collect_wait_edges(&mut all);
        }
        all.truncate(MAX_REPORTED_ENTRIES);
        all
    }

    /// Refuses requests that wait for locks.
    pub(crate) fn refuse_deadlock_victims(&self, refusals: Vec<DeadlockVictim>) {
        for DeadlockVictim { range, ticket, circle } in refusals {
            if let Some(participant) = self.get(range) {
                participant.state.lock().refuse(ticket, circle);
            }
        }
    }

    /// The report of the ranges that this node leads.
    pub fn inspect(&self) -> NodeTxnReport {
        let views = self.parts.store.all_views().into_iter().filter(|view| view.role == Role::Leader);
        let mut all =
            NodeTxnReport { leads: views.map(|view| view.descriptor.id).collect(), ..NodeTxnReport::default() };
        for participant in self.participants_with_locks() {
            participant.inspect(&mut all);
        }
        all
    }

    /// Stops all participants when the node closes.
    pub fn close(&self) {
        // Unresolved intents would make their readers wait for recovery after the next start.
        self.parts.batcher.flush();
        for participant in std::mem::take(&mut *self.map.write()).into_values() {
            participant.step_down();
        }
    }
}

/// Clears the flag `collecting` when the task ends, however it ends.
struct GcRunningGuard<'a>(&'a AtomicBool);

impl Drop for GcRunningGuard<'_> {
    fn drop(&mut self) {
        self.0.store(false, Ordering::Release);
    }
}

fn log_early_reply(participant: &Participant, result: Result<(), EarlyReply>) {
    if let Err(halt) = result {
        tracing::debug!(range = %participant.range, ?halt, "collecting will be tried again");
    }
}
