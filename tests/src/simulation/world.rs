//! Complete nodes in one thread under virtual time: how they start, die and come back.
//!
//! ```text
//!   World ── place 1: disk ── life 3: process, runtime, Node        what stays and what dies with a node
//!     │      place 2: disk ── (down)
//!     ├── Network               every link
//!     ├── Trace                 what happened
//!     ├── TransactionCollector  every transaction of every node
//!     └── ClusterObserver       every batch of every disk; MessageObserver: every message
//! ```
//! Everything random in a node follows from the seed, its id and the number of its life.

use super::RunPlan;
use super::clocks::{self, WallClocks};
use super::disk::Disk;
use super::fault::FaultKind;
use super::forgetting::MachineSnapshot;
use super::ledger::WorkUnit;
use super::network::Network;
use super::observer::{ClusterObserver, MessageObserver};
use super::state::ClusterState;
use super::streams::SqlPorts;
use super::trace::Trace;
use super::witnessed::TransactionCollector;
use parking_lot::Mutex;
use quorate::node::{ClusterSettings, MemoryStorage, Node, Simulated};
use quorate_net::process::SimulatedProcess;
use quorate_net::runtime::Runtime;
use quorate_storage::engine::MemoryEngine;
use quorate_storage::store::{StoreEvent, StoreSettings};
use quorate_storage::version::NEWEST_VERSION;
use quorate_storage::{Error, Span, invariant};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

/// How many replicas a range has.
const REPLICATION_FACTOR: usize = 3;
/// Virtual time until a whole cluster must have its replicas.
const FORMATION_TIMEOUT: Duration = Duration::from_secs(120);

/// The size of ranges in runs with split storms.
const SMALL_RANGES: u64 = 16 << 10;

/// A simulated cluster.
#[derive(quorate_derive::SendSync)]
pub struct World {
    seed: u64,
    settings: StoreSettings,
    network: Network,
    streams: Arc<SqlPorts>,
    /// Without jobs, the look for them at a start would find none, and only move the pinned seeds.
    has_jobs: bool,
    has_oracle_lease: bool,
    trace: Trace,
    wall_clocks: WallClocks,
    witnessed: Arc<TransactionCollector>,
    observer: Arc<ClusterObserver>,
    message_observer: Arc<MessageObserver>,
    places: Mutex<Vec<NodeSlot>>,
    /// The dead-node timeout, if a fault has set one.
    dead_after: Mutex<Option<Duration>>,
    /// The rate from which on ranges are placed by load, if it is not the usual one.
    load_rate: Mutex<Option<u64>>,
    cluster: ClusterSettings,
    localities: &'static [&'static str],
    /// The place that is lost for good.
    given_up: OnceLock<usize>,
    /// The place that loses its data.
    doomed: OnceLock<usize>,
    /// The spans of the replicas in which a block has rotted.
    rotted: Mutex<Vec<Span>>,
    /// Violations that neither observer sees.
    findings: Mutex<Vec<String>>,
}

/// The parts of a node that survive its crash.
struct NodeSlot {
    disk: Disk,
    /// Small files of the disk.
    files: Arc<MemoryStorage>,
    /// The newest cluster version that this slot's release supports.
    release: u16,
    lives: u64,
    life: Option<Life>,
    /// Held while a node starts or dies, so that two simultaneous faults cannot run two nodes on one disk.
    turn: Arc<futures::lock::Mutex<()>>,
}

struct Life {
    process: SimulatedProcess,
    runtime: Runtime,
    node: Node,
}

/// Small enough that checkpoints, truncations and snapshots happen within a short run.
fn settings(plan: &RunPlan) -> StoreSettings {
    // Clients leave few ranges idle for seconds, so this fault needs ranges that fall asleep sooner.
    let naps = plan.faults.iter().any(|fault| fault.kind == FaultKind::SleeperRestart);
    StoreSettings {
        leases: plan.leases,
        sleep_ticks: if naps { plan.seed % 8 } else { StoreSettings::default().sleep_ticks },
        longest_sleep_ticks: 300,
        checkpoint_bytes: 48 << 10,
        keep_entries: 16,
        follower_budget: 200,
        ..StoreSettings::default()
    }
}

impl World {
    /// The cluster of a plan, with all ranges fully replicated.
    ///
    /// # Errors
    /// The cluster did not form in time: a failure of its own.
    pub async fn form(plan: &RunPlan) -> Result<Arc<World>, String> {
        World::form_of(plan, NEWEST_VERSION).await
    }

    /// Like [`World::form`], with nodes of a release that supports up to this cluster version.
    ///
    /// # Errors
    /// As [`World::form`].
    pub async fn form_of(plan: &RunPlan, release: u16) -> Result<Arc<World>, String> {
        let (world, nodes) = (World::unformed(plan), plan.nodes);
        world.clone().add(release).await?;
        for _ in 1..nodes {
            let first = world.running(0).ok_or("node 1 is down")?.0;
            let id = first.enrol().await.map_err(|error| error.to_string())?;
            if id != world.clone().add(release).await? {
                return Err("node ids are not given out in order".to_owned());
            }
        }
        world.wait_replicated(if nodes < REPLICATION_FACTOR { 1 } else { REPLICATION_FACTOR }).await?;
        Ok(world)
    }

    /// The world of a plan, without nodes.
    pub(super) fn unformed(plan: &RunPlan) -> Arc<World> {
        let RunPlan { seed, tells, .. } = *plan;
        invariant::enable_checks();
        let storms = plan.faults.iter().any(|fault| fault.kind == FaultKind::SplitStorm);
        let trace = Trace::new(tells);
        let observer = Arc::new(ClusterObserver::new(trace.clone()));
        let message_observer = Arc::new(MessageObserver::new(observer.clone()));
        let network = Network::new(seed ^ 0x006e_6574, trace.clone(), message_observer.clone());
        Arc::new(World {
            seed,
            settings: settings(plan),
            streams: SqlPorts::new(seed ^ 0x0074_6370, network.clone(), trace.clone(), !plan.faults.is_empty()),
            has_jobs: crate::workload::named(plan.workload).has_jobs(),
            has_oracle_lease: plan.oracle_lease,
            network,
            trace,
            wall_clocks: WallClocks::new(),
            witnessed: Arc::new(TransactionCollector::default()),
            observer,
            message_observer,
            places: Mutex::default(),
            dead_after: Mutex::default(),
            load_rate: Mutex::default(),
            cluster: ClusterSettings {
                range_size: storms.then_some(SMALL_RANGES),
                retention: plan.has_clock_jumps().then_some(clocks::RETENTION),
                ..ClusterSettings::default()
            },
            localities: plan.localities,
            given_up: OnceLock::new(),
            doomed: OnceLock::new(),
            rotted: Mutex::default(),
            findings: Mutex::default(),
        })
    }

    /// Starts the nodes up to `id`, which were enrolled.
    pub async fn grow_to(self: &Arc<World>, id: u64) {
        while (self.len() as u64) < id {
            if let Err(why) = self.clone().add(NEWEST_VERSION).await {
                self.trace.note(|| why);
            }
        }
    }

    /// Keeps the node at `at` from ever starting again. Refused for a second node, and where none could take its
    /// replicas.
    pub fn give_up(&self, at: usize) -> bool {
        self.len() > REPLICATION_FACTOR && self.doom(at) && self.given_up.set(at).is_ok()
    }

    /// Lets the node at `at` be the one that loses its data. Refused for a second node, since two may be a majority.
    pub(super) fn doom(&self, at: usize) -> bool {
        self.doomed.set(at).is_ok()
    }

    pub(super) fn note_rot(&self, range: Span) {
        self.rotted.lock().push(range);
    }

    /// Whether a replica with some of these keys has rotted.
    pub(super) fn has_rotted(&self, keys: &Span) -> bool {
        self.rotted.lock().iter().any(|range| range.overlaps(keys))
    }

    /// The small files at `at`.
    pub(super) fn files(&self, at: usize) -> Arc<MemoryStorage> {
        self.places.lock()[at].files.clone()
    }

    pub(super) fn snapshot(&self, at: usize) -> MachineSnapshot {
        MachineSnapshot { disk: self.disk(at).snapshot(), files: self.files(at).copy_of_files() }
    }

    /// Kills the node at `at`, and puts its machine back.
    pub(super) async fn put_back(&self, at: usize, machine: MachineSnapshot) {
        let _turn = self.turn(at).await;
        self.kill(at).await;
        self.trace.event("put-back", [at as u64 + 1, 0], &[], || format!("n{}        is put back", at + 1));
        self.disk(at).put_back(machine.disk);
        self.places.lock()[at].files = Arc::new(machine.files);
    }

    /// Moves the machine at `at` to the slot of the new id that it has enrolled. A join may have started that slot
    /// already.
    pub(super) async fn succeed(self: &Arc<World>, at: usize, successor: u64) {
        self.crash(at).await;
        self.given_up.get_or_init(|| at);
        self.grow_to(successor).await;
        let new = successor as usize - 1;
        let turn = self.turn(new).await;
        self.kill(new).await;
        let files = Arc::new(self.files(at).copy_of_files());
        self.places.lock()[new].files = files;
        drop(turn);
        super::fault::restart(self, new).await;
    }

    /// Whether the node at `at` (modulo the number of slots) is lost for good.
    #[must_use]
    pub fn is_given_up(&self, at: usize) -> bool {
        self.given_up.get() == Some(&(at % self.len()))
    }

    /// Adds a place and starts its node; its id.
    async fn add(self: Arc<World>, release: u16) -> Result<u64, String> {
        let at = self.add_place(release);
        self.start(at).await?;
        Ok(at as u64 + 1)
    }

    fn add_place(&self, release: u16) -> usize {
        let mut places = self.places.lock();
        let node = places.len() as u64 + 1;
        let disk = Disk::new(node, self.seed ^ node << 32, self.observer.clone());
        self.message_observer.joins(disk.clone());
        places.push(NodeSlot { disk, files: Arc::default(), release, lives: 0, life: None, turn: Arc::default() });
        places.len() - 1
    }

    /// Gives the place of the node `id` these small files, and starts no node.
    pub(super) fn install(&self, id: u64, files: Arc<MemoryStorage>) {
        while (self.len() as u64) < id {
            self.add_place(NEWEST_VERSION);
        }
        self.places.lock()[id as usize - 1].files = files;
    }

    /// Starts the node at `at`, if it is down.
    ///
    /// # Errors
    /// It does not start; an injected failure may be the reason.
    pub async fn start(&self, at: usize) -> Result<(), String> {
        let id = at as u64 + 1;
        let _turn = self.turn(at).await;
        let (disk, files, release, lives) = {
            let mut places = self.places.lock();
            let place = &mut places[at];
            let has_moved = place.files.successor().is_some_and(|successor| successor != id);
            if place.life.is_some() || self.given_up.get() == Some(&at) || has_moved {
                return Ok(());
            }
            place.lives += 1;
            (place.disk.clone(), place.files.clone(), place.release, place.lives)
        };
        let measured = disk.clone();
        files.measure_disk_with(move || measured.space());
        let process = SimulatedProcess::start();
        let runtime = Runtime::simulated(self.seed.wrapping_mul(1_000_003) ^ id << 40 ^ lives, process.clone());
        self.wall_clocks.attach(at, &runtime);
        let (network, own) = (self.network.clone(), runtime.clone());
        let simulated = Simulated {
            node: id,
            founds: id == 1 && lives == 1,
            release,
            files,
            runtime: runtime.clone(),
            engine: disk.engine(),
            log: disk.log(),
            pace: disk.pace(),
            attach: Box::new(move |handler| network.attach(id, lives, own, handler)),
            settings: StoreSettings { seed: runtime.random_u64(), ..self.settings.clone() },
            cluster: self.cluster,
            observer: Some(self.witnessed.clone()),
        };
        self.trace.event("start", [id, lives], &[], || format!("n{id}        starts"));
        self.message_observer.lives(id, None);
        let locality = self.localities.get(at).and_then(|text| text.parse().ok()).unwrap_or_default();
        let started = runtime.spawn(Node::start_simulated_in(simulated, locality)).await;
        let node = match started {
            Ok(Ok(node)) => node,
            Ok(Err(error)) => {
                // The process exits, which also clears the disk's failed state: the next process opens it anew.
                process.kill();
                self.network.detach(id);
                disk.crash();
                return Err(format!("node {id} does not start: {error}"));
            }
            Err(_) => return Err(format!("node {id} was killed while it started")),
        };
        self.message_observer.lives(id, Some(node.store().clone()));
        // With so few slots the clients of a workload queue for admission, also amid faults.
        if self.seed % 8 == 5 {
            node.limit_running(1);
        }
        if let Some(silence) = *self.dead_after.lock() {
            node.replace_after(silence);
        }
        if let Some(rate) = *self.load_rate.lock() {
            node.place_by_load_from(rate);
        }
        node.dial_through(self.streams.attach(id, node.clone(), runtime.clone()));
        if self.has_jobs && lives > 1 {
            node.look_for_jobs();
        }
        self.places.lock()[at].life = Some(Life { process, runtime, node });
        Ok(())
    }

    /// Kills the node at `at` as a power failure does.
    pub async fn crash(&self, at: usize) {
        let _turn = self.turn(at).await;
        self.kill(at).await;
    }

    /// Kills the node. The caller holds the slot's `turn`.
    async fn kill(&self, at: usize) {
        let Some(life) = self.places.lock()[at].life.take() else { return };
        if let Some(alarm @ (Error::Forgotten(_) | Error::Diverged(_))) = life.node.store().failure()
            && self.doomed.get() != Some(&at)
        {
            self.found(format!("n{} has lost nothing, and stops: {alarm}", at + 1));
        }
        self.trace.event("crash", [at as u64 + 1, 0], &[], || format!("n{}        crashes", at + 1));
        life.process.kill();
        self.network.detach(at as u64 + 1);
        self.streams.detach(at as u64 + 1);
        // None of the node's tasks runs any more; this only breaks the reference cycles between its parts.
        life.node.kill().await;
        self.places.lock()[at].disk.crash();
    }

    fn turn(&self, at: usize) -> futures::lock::OwnedMutexLockFuture<()> {
        self.places.lock()[at].turn.clone().lock_owned()
    }

    /// Stops the node at `at` and restarts it with a release that supports up to this cluster version.
    ///
    /// # Errors
    /// It does not start.
    pub async fn replace(&self, at: usize, release: u16) -> Result<(), String> {
        self.crash(at).await;
        self.places.lock()[at].release = release;
        self.start(at).await
    }

    /// Like [`World::replace`], and the node holds the cluster's version.
    ///
    /// # Errors
    /// It does not start.
    pub async fn replace_held(&self, at: usize, release: u16) -> Result<(), String> {
        self.files(at).withhold(release);
        self.replace(at, release).await
    }

    /// Waits until every range has this many voters.
    ///
    /// # Errors
    /// They did not get there in time.
    pub async fn wait_replicated(&self, voters: usize) -> Result<(), String> {
        let everything = Span::new([0x00], [0xff]);
        let began = tokio::time::Instant::now();
        let mut state = String::new();
        while began.elapsed() < FORMATION_TIMEOUT {
            if let Some((node, _)) = (0..self.len()).find_map(|at| self.running(at)) {
                match node.gateway().cluster.ranges(&everything).await {
                    Ok(ranges) if ranges.len() >= 4 && ranges.iter().all(|range| range.voters.len() >= voters) => {
                        return Ok(());
                    }
                    Ok(ranges) => state = format!("{ranges:?}"),
                    Err(error) => state = error.to_string(),
                }
            }
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
        Err(format!("not replicated in time: {state}"))
    }

    /// How many places there are.
    #[must_use]
    pub fn len(&self) -> usize {
        self.places.lock().len()
    }

    /// Whether there are none.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// The node at `at` (modulo the number of slots), if it has not died.
    #[must_use]
    pub fn running(&self, at: usize) -> Option<(Node, Runtime)> {
        let places = self.places.lock();
        let life = places[at % places.len()].life.as_ref()?;
        Some((life.node.clone(), life.runtime.clone()))
    }

    /// The process of the node at `at`, if it has not died.
    #[must_use]
    pub fn process(&self, at: usize) -> Option<SimulatedProcess> {
        self.places.lock()[at].life.as_ref().map(|life| life.process.clone())
    }

    /// The disk at `at`.
    #[must_use]
    pub fn disk(&self, at: usize) -> Disk {
        self.places.lock()[at].disk.clone()
    }

    /// From now on, silent nodes are replaced after this time.
    pub fn replace_after(&self, silence: Duration) {
        *self.dead_after.lock() = Some(silence);
        (0..self.len()).filter_map(|at| self.running(at)).for_each(|(node, _)| node.replace_after(silence));
    }

    /// Charges the node at `at` for its work from now on, and lets it split ranges by that load.
    pub(super) fn open_account(&self, at: usize, slowdown: u32) {
        let Some((node, _)) = self.running(at) else { return };
        let (id, disk, ledger, counted) = (node.id(), self.disk(at), self.network.ledger().clone(), node.clone());
        let counters = move || {
            let (entries, fsyncs) = disk.counts();
            [(WorkUnit::Request, counted.evaluated_requests()), (WorkUnit::Entry, entries), (WorkUnit::Fsync, fsyncs)]
        };
        ledger.open(id, slowdown, Box::new(counters));
        node.watch_load(move || ledger.busy_time(id));
    }

    /// From now on, ranges with so many requests per second are placed by their load.
    pub fn place_by_load_from(&self, rate: u64) {
        *self.load_rate.lock() = Some(rate);
        (0..self.len()).filter_map(|at| self.running(at)).for_each(|(node, _)| node.place_by_load_from(rate));
    }

    /// Gives the store of the node at `at` an event, if it has not died.
    pub fn tell(&self, at: usize, event: StoreEvent) {
        if let Some(life) = &self.places.lock()[at].life {
            life.node.store().send(event);
        }
    }

    /// The states on all disks; an empty one for a node that is lost for good.
    #[must_use]
    pub fn states(&self) -> Vec<Arc<MemoryEngine>> {
        let state = |at| if self.is_given_up(at) { Arc::new(MemoryEngine::new()) } else { self.disk(at).state() };
        (0..self.len()).map(state).collect()
    }

    /// The network.
    #[must_use]
    pub fn network(&self) -> &Network {
        &self.network
    }

    /// Whether the run switches `oracle_lease` on.
    pub(super) fn has_oracle_lease(&self) -> bool {
        self.has_oracle_lease
    }

    /// The wall clocks of the nodes.
    #[must_use]
    pub fn wall_clocks(&self) -> &WallClocks {
        &self.wall_clocks
    }

    /// The trace of the run.
    #[must_use]
    pub fn trace(&self) -> &Trace {
        &self.trace
    }

    /// Every transaction.
    #[must_use]
    pub fn witnessed(&self) -> &TransactionCollector {
        &self.witnessed
    }

    /// The collector behind [`World::witnessed`], for a task that must not keep the world alive.
    pub(super) fn collector(&self) -> Arc<TransactionCollector> {
        self.witnessed.clone()
    }

    /// Notes a violation, once.
    pub(super) fn found(&self, finding: String) {
        let mut findings = self.findings.lock();
        if !findings.contains(&finding) {
            findings.push(finding);
        }
    }

    /// Describes each violation seen on the disks, in messages, in answers or by an assertion.
    #[must_use]
    pub fn observed(&self) -> Vec<String> {
        let mut findings = self.observer.take();
        findings.extend(self.message_observer.take());
        findings.extend(self.witnessed.take_findings());
        findings.append(&mut self.findings.lock());
        findings.extend(invariant::take_violations());
        findings
    }

    /// How many ranges were absorbed.
    #[must_use]
    pub fn merges(&self) -> usize {
        self.observer.merges()
    }

    /// Adds the collected versions and decisions to the final state.
    pub fn complete(&self, state: &mut ClusterState) {
        self.observer.complete(state);
    }

    /// Shuts the whole world down.
    ///
    /// # Panics
    /// An invariant was broken, and [`World::observed`] has not reported it.
    pub async fn end(&self) {
        let breaches = invariant::take_violations();
        assert!(breaches.is_empty(), "{breaches:#?}");
        for at in 0..self.len() {
            let life = self.places.lock()[at].life.take();
            if let Some(life) = life {
                life.process.kill();
                self.streams.detach(at as u64 + 1);
                life.node.kill().await;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn faults_that_meet_take_turns_at_a_node() {
        let world = World::form(&RunPlan::of(1, "counter", 3, 0, &[])).await.unwrap();
        let ((), one, other) = tokio::join!(biased; world.crash(1), world.start(1), world.start(1));
        assert_eq!((one, other), (Ok(()), Ok(())));
        assert_eq!(world.places.lock()[1].lives, 2);
        assert!(world.running(1).is_some());
        world.end().await;
    }
}
