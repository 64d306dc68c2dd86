//! The oracle at the leader of r2: takes over a term, renews the window, confirms leadership.
//!
//! The limit and the catalog ID lie in the range's data under fixed keys, as eight bytes, big endian; they are written
//! by raw commands (r2 has no participant). All writes of these two in a term are made under one lock, so they apply in the
//! order in which their values were computed; a sample has a key of its own.
//!
//! ```text
//!   Data  02 'l'                 limit       no ID >= limit was ever handed out
//!         02 'c'                 catalog ID
//!         02 't' time (8, BE)    sample      the largest ID handed out before that time
//!         02 'b'                 burst       IDs that have no closing yet were handed out before this time; absent if all have one
//!         02 's' time (8, BE)    step        the wall time minus the running time from then on, in two's complement;
//!                                            then the byte 01 if the clock jumped, and nothing at a takeover
//! ```
//! The times are running times (`running_clock.rs`), in microseconds; `time_log.rs` writes these three.
//!
//! Lock order: `writing` (held over a proposal), then `state` (held for a few instructions).

use super::agreed_clock::AgreedClock;
use super::allocator::{IdAllocation, IdAllocator, IdRequest};
use super::client::ReadTimestampInfo;
use super::leadership::{TermConfirmer, TermWitness};
use super::past::PastMoment;
use super::running_clock::RunningClock;
use super::time_samples::TimeSamples;
use crate::service::{PeerAccess, RangeService, ServiceAnswer, kind};
use crate::{DominantRequester, TxnId};
use parking_lot::Mutex;
use quorate_storage::keys::ORACLE_PREFIX;
use quorate_storage::mutation::planted;
use quorate_storage::store::ReplicaView;
use quorate_storage::{Command, Engine, Keyspace, NodeId, ORACLE_RANGE, Op, ProposalOutcome, RangeId, Role};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;
use tokio::sync::MutexGuard;

const ID_LIMIT_KEY: [u8; 2] = [ORACLE_PREFIX, b'l'];
const CATALOG_ID_KEY: [u8; 2] = [ORACLE_PREFIX, b'c'];

/// No oracle comes near this ID, so a request for a higher one is invalid.
const MAX_ID: u64 = u64::MAX / 2;

/// Hands out IDs while this node leads r2. Cheap to clone.
#[derive(Clone, Debug)]
pub struct OracleService {
    pub(super) shared: Arc<Shared>,
}

#[derive(Debug)]
pub(super) struct Shared {
    pub peers: PeerAccess,
    pub engine: Arc<dyn Engine>,
    pub clock: AgreedClock,
    /// Whether the time for which the database was closed counts as running time.
    pub counts_downtime: AtomicBool,
    pub confirming: TermConfirmer,
    /// The term served, its IDs, and when they were handed out.
    pub state: Mutex<Option<ServedTerm>>,
    /// Counts confirmed and leased requests by the node that asks. Locked for a count or a copy.
    pub usage: Mutex<DominantRequester>,
    /// How long samples are kept; with `None`, none are taken. Locked for one lookup.
    pub retention: Mutex<Option<Duration>>,
    /// The ID from which samples are kept beyond the retention. Held for one lookup.
    pub held: Mutex<Option<TxnId>>,
    /// Held while the limit or the catalog ID is written.
    writing: tokio::sync::Mutex<()>,
    /// Whether a task is renewing the window.
    renewing: AtomicBool,
    /// The requests that were answered with IDs.
    pub requests: AtomicU64,
}

/// A term that is being served.
#[derive(Debug)]
pub(super) struct ServedTerm {
    pub term: u64,
    pub machine: IdAllocator,
    pub past: TimeSamples,
    pub clock: RunningClock,
}

impl RangeService for OracleService {
    const RANGE: RangeId = ORACLE_RANGE;
    const KIND: u16 = kind::MSG_ORACLE;
    type Request = IdRequest;
    type Reply = IdAllocation;

    async fn serve(&self, ask: &IdRequest) -> ServiceAnswer<IdAllocation> {
        if let Some(allocation) = self.serve_now(ask) {
            return ServiceAnswer::Done(allocation);
        }
        let Some(view) = self.shared.peers.store.view(ORACLE_RANGE) else {
            return ServiceAnswer::NotLeader(None);
        };
        match view.role {
            Role::Leader => {}
            Role::Candidate => return ServiceAnswer::NotReady,
            Role::Follower(leader) => return ServiceAnswer::NotLeader(leader),
        }
        if let Some(asker) = ask.asker {
            self.shared.usage.lock().record_request(asker);
        }
        let mut witness = None;
        if ask.confirm && !planted("oracle-unconfirmed") && view.descriptor.only_voter().is_none() {
            witness = self.shared.confirming.witness(&view, ask.asker);
            if witness.is_none() && !self.shared.confirming.confirm_term(&view).await {
                return ServiceAnswer::NotReady;
            }
        }
        let allocation = self.allocate(ask, &view).await;
        allocation.map_or(ServiceAnswer::NotReady, |given| ServiceAnswer::Done(IdAllocation { witness, ..given }))
    }
}

impl OracleService {
    /// The writes that make the oracle of a cluster in recovery continue `gap` above both its own limit and `seen`.
    ///
    /// # Errors
    /// The engine cannot be read.
    pub fn recovery_skip_ops(engine: &dyn Engine, seen: u64, gap: u64) -> Result<Vec<Op>, quorate_storage::Error> {
        let stored = engine.get(Keyspace::Data, &ID_LIMIT_KEY)?;
        let stored = stored.as_deref().and_then(<[u8]>::first_chunk).map_or(0, |bytes| u64::from_be_bytes(*bytes));
        let limit = stored.max(seen) + gap;
        Ok(vec![put(&ID_LIMIT_KEY, limit), put(&CATALOG_ID_KEY, limit - 1)])
    }

    /// The oracle of this node's replica of r2, if it has one.
    pub(crate) fn new(node: NodeId, peers: PeerAccess, engine: Arc<dyn Engine>) -> OracleService {
        let confirming = TermConfirmer::new(node, peers.clone());
        let shared = Shared {
            clock: AgreedClock::new(peers.runtime.clone()),
            counts_downtime: AtomicBool::new(peers.transport.is_none()),
            peers,
            engine,
            confirming,
            state: Mutex::new(None),
            usage: Mutex::default(),
            retention: Mutex::new(None),
            held: Mutex::new(None),
            writing: tokio::sync::Mutex::new(()),
            renewing: AtomicBool::new(false),
            requests: AtomicU64::new(0),
        };
        OracleService { shared: Arc::new(shared) }
    }

    /// The wall clock on which the nodes agree. It dates commits while this node leads.
    pub fn agreed_clock(&self) -> &AgreedClock {
        &self.shared.clock
    }

    /// The node that sent most requests while this one led.
    pub fn main_requester(&self) -> DominantRequester {
        *self.shared.usage.lock()
    }

    /// The number of requests that this node has answered as the oracle. One may stand for many statements.
    pub fn requests(&self) -> u64 {
        self.shared.requests.load(Ordering::Relaxed)
    }

    /// An S for a statement that had begun on `asker` before that read the term of its `witness`; `None` if this node does not lead.
    pub async fn read_id_for_node(&self, asker: NodeId, witness: Option<TermWitness>) -> Option<ReadTimestampInfo> {
        let view = self.shared.peers.store.view(ORACLE_RANGE).filter(|view| view.role == Role::Leader)?;
        self.shared.usage.lock().record_request(asker);
        let confirming = &self.shared.confirming;
        let is_witnessed = witness.is_some() && confirming.witness(&view, Some(asker)) == witness;
        if !is_witnessed && !planted("witness-of-any-term") && !confirming.confirm_term(&view).await {
            return None;
        }
        let IdAllocation { read_id, catalog_id, .. } = self.allocate(&IdRequest::default(), &view).await?;
        Some(ReadTimestampInfo { read_id, catalog_id })
    }

    /// The fast path of a single node: answers without waiting if this node is the only voter of r2, serves its term
    /// and has IDs left.
    pub fn serve_now(&self, ask: &IdRequest) -> Option<IdAllocation> {
        if ask.catalog || ask.above.is_some() || ask.as_of.is_some() {
            return None;
        }
        let view = self.shared.peers.store.view(ORACLE_RANGE)?;
        if view.role != Role::Leader
            || (ask.confirm && !planted("oracle-unconfirmed") && view.descriptor.only_voter().is_none())
        {
            return None;
        }
        self.allocate_in_memory(ask, view.term)
    }

    /// Allocates if the term is served and the limit allows; starts a renewal in time.
    fn allocate_in_memory(&self, ask: &IdRequest, term: u64) -> Option<IdAllocation> {
        let retention = *self.shared.retention.lock();
        let mut state = self.shared.state.lock();
        let serving = state.as_mut().filter(|serving| serving.term == term)?;
        let allocation = serving.machine.allocate_ids(ask);
        let renew = serving.machine.wants_renewal();
        let given = allocation.filter(|_| retention.is_some() && (ask.commits > 0 || ask.catalog));
        let sample = given.map(|given| (serving.clock.now(&self.shared.clock), given.read_id));
        let opening = sample.filter(|sample| serving.past.record_allocation(sample.0, sample.1));
        let burst = sample.zip(retention).and_then(|((now, _), kept)| serving.past.begin_burst(now, kept));
        drop(state);
        self.shared.requests.fetch_add(u64::from(allocation.is_some()), Ordering::Relaxed);
        if let Some(retention) = retention.filter(|_| opening.is_some() || burst.is_some()) {
            self.spawn_mark_write(term, opening, burst, retention);
        }
        if renew && !self.shared.renewing.swap(true, Ordering::AcqRel) {
            let service = self.clone();
            self.shared.peers.tasks.spawn(async move { service.renew().await });
        }
        allocation
    }

    /// Whether this node leads the oracle, as far as it knows.
    pub(crate) fn is_leader(&self) -> bool {
        self.shared.peers.store.view(ORACLE_RANGE).is_some_and(|view| view.role == Role::Leader)
    }

    /// Drops the in-memory state of the term, as if this node had just been elected.
    #[cfg(test)]
    pub(crate) fn forget_term(&self) {
        *self.shared.state.lock() = None;
    }

    /// The number of entries that this node's replica of r2 has applied.
    #[cfg(test)]
    pub(crate) fn applied(&self) -> u64 {
        self.shared.peers.store.view(ORACLE_RANGE).map_or(0, |view| view.applied)
    }

    /// Sets how long the times of IDs are remembered; `None` for not at all.
    pub fn set_retention(&self, retention: Option<Duration>) {
        *self.shared.retention.lock() = retention;
    }

    /// Remembers the times of the IDs from `held` on, however old they are.
    pub fn keep_times_from(&self, held: Option<TxnId>) {
        *self.shared.held.lock() = held;
    }

    async fn allocate(&self, ask: &IdRequest, view: &ReplicaView) -> Option<IdAllocation> {
        if let Some(time) = ask.as_of {
            self.ensure_term_is_served(view).await?;
            let allocation = self.allocate_in_memory(&IdRequest { as_of: None, ..*ask }, view.term)?;
            let timeline = self.timeline(view.term, false)?;
            let moment = PastMoment::At(time.min(timeline.wall_now()));
            let state = self.state_at(moment, &timeline, view.term, allocation.read_id)?;
            return Some(IdAllocation { read_id: state.map_or(TxnId(0), |state| state.id), ..allocation });
        }
        if !ask.catalog
            && ask.above.is_none()
            && let Some(allocation) = self.allocate_in_memory(ask, view.term)
        {
            return Some(allocation);
        }
        let turn = self.shared.writing.lock().await;
        let machine = self.begin_serving_term(&turn, view).await?;
        if let Some(above) = ask.above {
            self.advance(view, &machine, above.0).await?;
        } else if machine.wants_renewal() {
            self.raise_limit(view, machine.next_limit(0)).await?;
        }
        let allocation = self.allocate_in_memory(ask, view.term)?;
        if ask.catalog {
            self.write(view, &CATALOG_ID_KEY, allocation.first_commit.0).await?;
        }
        Some(allocation)
    }

    pub(super) async fn ensure_term_is_served(&self, view: &ReplicaView) -> Option<()> {
        if self.with_allocator(view.term, |_| ()).is_none() {
            let turn = self.shared.writing.lock().await;
            self.begin_serving_term(&turn, view).await?;
        }
        Some(())
    }

    /// Begins to serve the term of `view`, if it does not yet. The caller holds the `writing` lock: otherwise two tasks
    /// could both begin the term, and the later would hand out the same IDs again.
    async fn begin_serving_term(&self, _turn: &MutexGuard<'_, ()>, view: &ReplicaView) -> Option<IdAllocator> {
        if let Some(machine) = self.with_allocator(view.term, |machine| machine.clone()) {
            return Some(machine);
        }
        let takeover_time = self.shared.confirming.lease.takeover_time(view.term, self.shared.peers.runtime.now());
        let mut machine = IdAllocator::start(self.read(&ID_LIMIT_KEY)?, self.read(&CATALOG_ID_KEY)?);
        let limit = machine.next_limit(0);
        let (clock, mut ops) = self.take_over_times(machine.newest())?;
        if !planted("limit-unwritten") {
            ops.push(put(&ID_LIMIT_KEY, limit));
            self.propose(view, ops).await?;
        }
        self.await_former_leases(takeover_time).await;
        machine.on_limit_applied(limit);
        let serving = ServedTerm { term: view.term, machine: machine.clone(), past: TimeSamples::default(), clock };
        *self.shared.state.lock() = Some(serving);
        tracing::info!(term = view.term, limit, "the oracle serves");
        Some(machine)
    }

    async fn advance(&self, view: &ReplicaView, machine: &IdAllocator, above: u64) -> Option<()> {
        if above > MAX_ID {
            return None;
        }
        // After a restart every range asks for the same ID: only the first costs an entry.
        if machine.has_passed(above) {
            return Some(());
        }
        self.raise_limit(view, machine.next_limit(above)).await?;
        self.with_allocator(view.term, |machine| machine.advance(above))
    }

    async fn raise_limit(&self, view: &ReplicaView, limit: u64) -> Option<()> {
        self.write(view, &ID_LIMIT_KEY, limit).await?;
        self.with_allocator(view.term, |machine| machine.on_limit_applied(limit))
    }

    async fn renew(&self) {
        if let Some(view) = self.shared.peers.store.view(ORACLE_RANGE).filter(|view| view.role == Role::Leader) {
            let _turn = self.shared.writing.lock().await;
            let limit = self.with_allocator(view.term, |machine| machine.next_limit(0));
            if let Some(limit) = limit
                && self.raise_limit(&view, limit).await.is_none()
            {
                tracing::debug!(term = view.term, "the oracle's window was not renewed");
            }
        }
        self.shared.renewing.store(false, Ordering::Release);
    }

    fn with_allocator<T>(&self, term: u64, act: impl FnOnce(&mut IdAllocator) -> T) -> Option<T> {
        self.with_served_term(term, |serving| act(&mut serving.machine))
    }

    pub(super) fn with_served_term<T>(&self, term: u64, act: impl FnOnce(&mut ServedTerm) -> T) -> Option<T> {
        self.shared.state.lock().as_mut().filter(|serving| serving.term == term).map(act)
    }

    pub(super) fn read(&self, key: &[u8]) -> Option<u64> {
        match self.shared.engine.get(Keyspace::Data, key) {
            Ok(None) => Some(0),
            Ok(Some(bytes)) => bytes.as_ref().try_into().ok().map(u64::from_be_bytes),
            Err(error) => {
                self.report_read_failure(error);
                None
            }
        }
    }

    pub(super) fn report_read_failure(&self, error: quorate_storage::Error) {
        tracing::error!(%error, "the oracle cannot read its state");
        if matches!(error, quorate_storage::Error::DamagedTable(_)) {
            self.shared.peers.store.read_failed(ORACLE_RANGE, error);
        }
    }

    async fn write(&self, view: &ReplicaView, key: &[u8], value: u64) -> Option<()> {
        self.propose(view, vec![put(key, value)]).await
    }

    pub(super) async fn propose(&self, view: &ReplicaView, ops: Vec<Op>) -> Option<()> {
        let (generation, term) = (view.descriptor.generation, view.term);
        let command = Command { generation, term, guards: Vec::new(), ops, admin: None };
        match self.shared.peers.store.propose(ORACLE_RANGE, command).await {
            ProposalOutcome::Applied { .. } => Some(()),
            _ => None,
        }
    }
}

pub(super) fn put(key: &[u8], value: u64) -> Op {
    Op::Put { keyspace: Keyspace::Data, key: key.to_vec(), value: value.to_be_bytes().to_vec() }
}

pub(super) fn delete(key: &[u8]) -> Op {
    Op::Delete { keyspace: Keyspace::Data, key: key.to_vec() }
}
