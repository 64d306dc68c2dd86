//! Starts a node: opens its storage, builds its layers, and connects it to the others. [`super`] lists the steps.
//!
//! | file | job |
//! |---|---|
//! | `storage.rs`, `file_sizes.rs` | open the data directory or memory, with files that fit the disk |
//! | `path.rs` | checks the path of the data directory |
//! | `identity.rs` | gets the node's certificate, by founding or joining a cluster |
//! | `initial_ranges.rs` | the ranges with which a cluster begins |
//! | `deferred_transport.rs` | a transport that is bound after the layers above it |
//! | `threads.rs` | creates the threads of the store, the engine and the network |
//! | `store_loops.rs` | runs the loops of the store, on threads or as tasks |
//! | `tasks.rs` | starts the background tasks |
//! | `running.rs` | owns the tasks and threads, and stops them |
//! | `machine.rs` | the machine's memory, and the resources that the process uses |
//! | `simulated.rs` | starts the same node in a simulated world |

pub(super) mod deferred_transport;
mod file_sizes;
pub(super) mod identity;
pub(super) mod initial_ranges;
pub(super) mod machine;
mod path;
pub(super) mod running;
pub(super) mod simulated;
pub(super) mod storage;
mod store_loops;
mod tasks;
pub(super) mod threads;

use super::dispatch::Dispatcher;
use super::faults::NodeFaults;
use super::health::machines::MachineStates;
use super::health::prober::HealthProber;
use super::leases::{self, NodeEffectSink};
use super::membership::forming::{self, MemberList};
use super::membership::gate::RaftTrafficGate;
use super::membership::members::MemberCache;
use super::membership::records::NodeRecord;
use super::membership::recover::RecoveryEpoch;
use super::membership::version::{self, StoredVersion};
use super::membership::{Membership, rejoin};
use super::options::{DEFAULT_RETENTION, Network, NodeOptions};
use super::placement::{self, RangeSizes};
use super::upkeep::{self, aging};
use super::{ClusterSettings, Locality, MemoryBudget, Node, NodeInner, snapshots};
use crate::error::{Error, Result, SqlState};
use crate::session::Gateway;
use deferred_transport::DeferredTransport;
use initial_ranges::initial_ranges;
use parking_lot::Mutex;
use quorate_exec::monitor::Monitor;
use quorate_net::runtime::Runtime;
use quorate_net::{Handler, Identity, NetError, QuicTransport, RelayTransport, Transport};
use quorate_storage::store::driver::DiskDelays;
use quorate_storage::store::{Store, StoreSettings};
use quorate_storage::{Engine, NodeId, StoreHandle};
use quorate_txn::participant::Participants;
use quorate_txn::transaction::{Client, ClientSetup, TransactionObserver};
use running::{NodeGuard, NodeTasks, RunningNode};
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::atomic::AtomicU64;
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use storage::{CachedClusterInfo, NodeMetadataStore, OpenPurpose, storage_error};
use store_loops::{run_tasks, run_threads};
use tasks::{maintain_detached_txns, run_client, run_participants, start_maintenance_tasks, watch_locks};
use tokio_util::sync::CancellationToken;

/// The node that creates a cluster.
pub(super) const FIRST_NODE: NodeId = NodeId(1);

/// Bytes of log between two checkpoints of a node in memory, where a checkpoint costs nothing.
const IN_MEMORY_CHECKPOINT_LOG_BYTES: u64 = 2 << 20;

/// The length of the store's queue on a node in memory that has no peers. Its slots are prepared at each start.
const STANDALONE_QUEUE_CAPACITY: usize = 1024;

/// The parts that a node is built from, once its id is known.
pub(super) struct NodeParts {
    pub(super) opened: storage::OpenedStorage,
    pub(super) id: NodeId,
    /// Whether the node creates the cluster, or resumes an earlier start that was doing so.
    pub(super) founds: bool,
    /// The newest cluster version that its release knows.
    pub(super) known: u16,
    /// The node's stored knowledge of the cluster.
    pub(super) cluster: CachedClusterInfo,
    pub(super) settings: StoreSettings,
    pub(super) runtime: Runtime,
    pub(super) observer: Option<Arc<dyn TransactionObserver>>,
    /// See [`Client::set_retention`].
    pub(super) retention: Option<Duration>,
    pub(super) runs: StoreLoopMode,
    pub(super) profile: NodeProfile,
}

impl NodeParts {
    /// The parts for a restart of a node of this release, with all defaults.
    pub(super) fn new(opened: storage::OpenedStorage, id: NodeId, runtime: Runtime) -> NodeParts {
        NodeParts {
            opened,
            id,
            founds: false,
            known: quorate_storage::version::NEWEST_VERSION,
            cluster: CachedClusterInfo::default(),
            settings: StoreSettings::default(),
            runtime,
            observer: None,
            retention: None,
            runs: StoreLoopMode::Threads,
            profile: NodeProfile::default(),
        }
    }
}

/// The options that describe a node's place in the cluster; see [`NodeOptions`].
pub(super) struct NodeProfile {
    pub(super) settings: ClusterSettings,
    pub(super) locality: Locality,
    pub(super) peers: BTreeMap<u64, SocketAddr>,
    pub(super) budget: MemoryBudget,
}

impl Default for NodeProfile {
    /// With the smallest budget, which does not depend on the machine.
    fn default() -> NodeProfile {
        let (settings, locality, peers) = Default::default();
        NodeProfile { settings, locality, peers, budget: MemoryBudget::of(MemoryBudget::LEAST) }
    }
}

/// The way in which the loops of the store are run.
pub(super) enum StoreLoopMode {
    Threads,
    /// Tasks, on a disk that takes this time for the log, for entries and for background jobs.
    Tasks([Box<dyn DiskDelays>; 3]),
}

/// How a node reaches others.
pub(super) enum NetworkSetup {
    Quic(Network),
    Given(TransportFactory),
}

type TransportFactory = Box<dyn FnOnce(Arc<dyn Handler>) -> Arc<dyn Transport> + Send>;

/// Starts a real node as a release that knows cluster versions up to `release`; see the steps in [`super`]. With
/// `holds`, the cluster comes to that version only when the upgrade is finalized.
#[crate::boxed]
pub(super) async fn start_as_release(
    mut options: NodeOptions,
    budget: MemoryBudget,
    release: u16,
    holds: bool,
    list: Option<&MemberList>,
    runtime: Runtime,
) -> Result<Node> {
    budget.check()?;
    let storage = path::resolve(options.storage.clone())?;
    let retention =
        options.cluster.retention.or(Some(options.retention).filter(|retention| *retention != DEFAULT_RETENTION));
    let settings = ClusterSettings { retention, ..options.cluster };
    settings.check().map_err(|error| {
        Error::new(SqlState::CONFIG_FILE_ERROR, error.message().to_owned())
            .with_hint(error.hint().unwrap_or_default().to_owned())
    })?;
    let profile = NodeProfile { settings, locality: options.locality, peers: options.peers, budget };
    let opened = storage::open(storage, OpenPurpose::Node, release, budget, &runtime).await?;
    if holds {
        opened.place.withhold_version(release)?;
    }
    let listened = opened.place.cluster_info()?.listened;
    options.network = options.network.map(|network| network.with_fixed_port(listened));
    if options.join.is_none() {
        forming::prepare_formation(list, options.network.as_ref(), &opened.place, release, &runtime).await?;
    }
    let (mut known, cluster) = (opened.place.node()?, opened.place.cluster_info()?);
    if known.is_none() {
        // An interrupted join may have left an identity. So may the first node, but that one starts over.
        known = opened.place.identity()?.map(|identity| NodeId(identity.node())).filter(|id| *id != FIRST_NODE);
    }
    if let Some(token) = &options.join {
        let identity = opened.place.identity()?;
        let joined = identity.as_ref().is_some_and(|own| own.ca_pin().is_ok_and(|pin| pin == token.pin));
        let used = known.is_some() || identity.is_some();
        if used && !joined {
            let message = "the data directory belongs to another cluster than the join token";
            let hint = "Join with a new directory, or leave --join out to start the cluster of this one.";
            return Err(Error::new(SqlState::CONFIG_FILE_ERROR, message).with_hint(hint));
        }
    }
    let (id, cluster) = match (&options.join, known) {
        (_, Some(id)) => (id, cluster),
        // Any members noted here belong to a cluster that the node failed to join.
        (None, None) => (FIRST_NODE, CachedClusterInfo { members: Vec::new(), ..cluster }),
        (Some(token), None) => {
            let network = options.network.as_ref().ok_or_else(no_network_error)?;
            identity::join(token, network, &opened.place, release, &runtime).await?
        }
    };
    RecoveryEpoch::of(&opened.place, id)?.check()?;
    let (seed, leases) = (runtime.random_u64(), options.leases);
    let is_in_memory = matches!(opened.place, NodeMetadataStore::Memory(_));
    let checkpoint_bytes = opened.memtable_bytes.unwrap_or(IN_MEMORY_CHECKPOINT_LOG_BYTES);
    let mut settings = StoreSettings { seed, leases, checkpoint_bytes, ..StoreSettings::default() };
    if is_in_memory && options.network.is_none() {
        settings.queue = STANDALONE_QUEUE_CAPACITY;
    }
    let founds = known.is_none() && options.join.is_none();
    let ground = NodeParts::new(opened, id, runtime);
    let ground =
        NodeParts { founds, known: release, cluster, settings, retention: Some(DEFAULT_RETENTION), profile, ..ground };
    let node = build(ground, options.network.map(NetworkSetup::Quic)).await?;
    node.inner.running.tasks.spawn(aging::run_startup_gc(Arc::downgrade(&node.inner)));
    node.inner.running.tasks.spawn(super::health::monitor::run_metrics_sampler(Arc::downgrade(&node.inner)));
    if node.inner.running.transport.is_some() {
        node.inner.loads.use_process_cpu_time();
        node.inner.running.tasks.spawn(upkeep::names::run_name_resolver(Arc::downgrade(&node.inner)));
        #[cfg(feature = "http")]
        if !is_in_memory {
            let saver = upkeep::scrape_credentials::run_monitor_saver(Arc::downgrade(&node.inner));
            node.inner.running.tasks.spawn_long_running(saver);
        }
    }
    node.inner
        .monitor
        .history
        .record_event("node", format!("node {} started, release {}", id.0, env!("CARGO_PKG_VERSION")));
    if known.is_none() && !founds {
        node.inner.learn_version().await;
    }
    if !founds {
        node.gateway.jobs.wake.notify_one();
    }
    let processors = std::thread::available_parallelism().map_or(1, std::num::NonZero::get);
    node.limit_running(processors * quorate_txn::admission::SLOTS_PER_PROCESSOR);
    budget.apply_to(&node.gateway);
    if !is_in_memory {
        node.gateway.statistics.assume_column_cache();
    }
    let scratch = node.gateway.client.scratch().cloned();
    let quota = if scratch.is_some() { super::options::DEFAULT_SPILL_LIMIT_BYTES } else { budget.queries };
    node.gateway.memory.set_spill_area(quorate_storage::spill::SpillArea::new(scratch, quota));
    forming::complete_formation(list, &node).await?;
    Ok(node)
}

/// Puts a node together.
#[crate::boxed]
pub(super) async fn build(ground: NodeParts, net: Option<NetworkSetup>) -> Result<Node> {
    let NodeParts { mut opened, id, founds, known, cluster, mut settings, runtime, observer, retention, runs, profile } =
        ground;
    let forgotten = rejoin::detect_data_loss(&mut opened, founds, net.is_some())?;
    let noted = match opened.place.stored_version()? {
        None if founds => {
            let noted = StoredVersion::for_founder(known);
            opened.place.set_stored_version(&noted)?;
            noted
        }
        noted => noted.unwrap_or_else(StoredVersion::unversioned),
    };
    settings.version = noted.version(known);
    settings.version.hold_back_upgrade(opened.place.withheld_version()?);
    let identity = opened.place.identity()?;
    let name = match (&identity, &net) {
        (Some(identity), Some(NetworkSetup::Quic(_))) => identity::hold_name(identity)?,
        _ => None,
    };
    let scratch = opened.place.scratch_directory()?;
    let (engine, log, boot) = (opened.engine, Arc::downgrade(&opened.log), settings.seed);
    let mut store = Store::open(id, engine.clone(), opened.log, settings).map_err(storage_error)?;
    if let Some(kept) = opened.kept {
        kept.discard_copies();
    }
    if founds && store.handle.all_views().is_empty() {
        store.store.bootstrap(&initial_ranges(id)).map_err(storage_error)?;
    }
    match &forgotten {
        Some(lost) => {
            tracing::warn!(reason = %lost.reason, "this node has lost data, and is only a gateway until it has rejoined")
        }
        None if net.is_some() => store.store.begin_boot(boot).map_err(storage_error)?,
        None => {}
    }

    let handle = store.handle.clone();
    let faults = Arc::new(NodeFaults::default());
    let late = Arc::new(DeferredTransport::new(faults.clone()));
    let relay = RelayTransport::new(late.clone());
    let participants = Arc::new(Participants::new(id, engine.clone(), handle.clone(), runtime.clone()));
    participants.set_comparator(Arc::new(quorate_exec::catalog::StoredValueComparator));
    participants.limit_memory(profile.budget.range_memory_bytes());
    participants.set_reducer(Arc::new(quorate_exec::SqlPushdownEvaluator));
    let (sink, notices) = NodeEffectSink::new(relay.clone(), &handle, faults.clone());
    let tasks = NodeTasks::new(runtime.clone(), handle.clone());
    let awaited = cluster.members.iter().map(|(node, _)| NodeId(*node)).filter(|node| *node != id && net.is_some());
    let gate = RaftTrafficGate::new(handle.clone(), relay.clone(), tasks.clone(), forgotten, awaited);
    let threads = match runs {
        StoreLoopMode::Threads => run_threads(id, store, engine.clone(), sink, runtime.clone(), net.is_none())?,
        StoreLoopMode::Tasks(pace) => run_tasks(id, store, sink, pace, &tasks),
    };
    let transport = net.is_some().then(|| relay.clone() as Arc<dyn Transport>);
    let client = Client::new(ClientSetup {
        node: id,
        store: handle.clone(),
        engine: engine.clone(),
        participants: participants.clone(),
        transport: transport.clone(),
        runtime: runtime.clone(),
        scratch,
        observer,
    });
    client.connect_participants();
    client.set_retention(retention);
    // A look into the directory of a stopped server must not cost it the history that the server would have kept.
    if matches!(opened.place.identity(), Ok(Some(_))) {
        client.oracle().service().ignore_downtime();
    }
    // Until the holds are read, no time is forgotten.
    client.oracle().service().keep_times_from(Some(quorate_txn::TxnId(0)));

    tasks.spawn(upkeep::run_store_ticker(handle.clone(), runtime.clone()));
    let sizes = Arc::new(RangeSizes::new(engine.clone()));
    let monitor = Arc::new(Monitor::new(runtime.clone()));
    let leases = leases::StoreNoticeHandler {
        engine: engine.clone(),
        monitor: monitor.clone(),
        store: handle.clone(),
        transport: relay.clone(),
        tasks: tasks.clone(),
        runtime,
    };
    tasks.spawn(leases.run(notices, participants.clone()));
    tasks.spawn(run_participants(participants.clone()));
    tasks.spawn(run_client(client.clone()));
    tasks.spawn(watch_locks(client.clone()));
    tasks.spawn(maintain_detached_txns(client.clone()));

    let (network_guard, threads) = (Mutex::default(), Mutex::new(threads));
    let place = Arc::new(opened.place);
    let kept = Mutex::new(Some(place.clone()));
    let running = RunningNode {
        tasks,
        store: handle,
        engine: engine.clone(),
        log,
        participants,
        client,
        transport,
        counters: late.counters.clone(),
        network_guard,
        threads,
        place: kept,
        own_runtime: OnceLock::new(),
    };
    let running = Arc::new(running);
    let known = InitialNodeState {
        id,
        founds,
        cluster,
        identity,
        name,
        place,
        profile,
        sizes,
        engine,
        monitor,
        gate,
        relay,
        faults,
    };
    let node = connect(known, net, &late, NodeGuard(running.clone())).await;
    if node.is_err() {
        running.stop().await;
    }
    node
}

/// A running node's own state, before it is connected to others.
struct InitialNodeState {
    id: NodeId,
    founds: bool,
    cluster: CachedClusterInfo,
    identity: Option<Identity>,
    /// See [`identity::hold_name`].
    name: Option<Box<dyn Send>>,
    place: Arc<NodeMetadataStore>,
    profile: NodeProfile,
    sizes: Arc<RangeSizes>,
    engine: Arc<dyn Engine>,
    monitor: Arc<Monitor>,
    gate: Arc<RaftTrafficGate>,
    relay: Arc<RelayTransport>,
    faults: Arc<NodeFaults>,
}

/// Connects a running node to the others, and to its sessions.
async fn connect(
    known: InitialNodeState,
    net: Option<NetworkSetup>,
    late: &DeferredTransport,
    running: NodeGuard,
) -> Result<Node> {
    let InitialNodeState {
        id,
        founds,
        mut cluster,
        identity,
        mut name,
        place,
        profile,
        sizes,
        engine,
        monitor,
        gate,
        relay,
        faults,
    } = known;
    let RunningNode { tasks, store, client, .. } = &*running.0.clone();
    let runtime = tasks.runtime();
    let is_announced = place.stored_version()? == Some(StoredVersion::for_founder(store.version().newest_supported()));
    let membership = Membership::new(client.clone(), runtime.clone());
    let members = Arc::new(MemberCache::default());
    let mut names = place.member_names()?;
    let own_name = names.remove(&id.0);
    members.set_names(names);
    let machines = Arc::new(MachineStates::new(id, runtime.clone()));
    let clocks = machines.clone();
    client.oracle().service().agreed_clock().compare_with(move || clocks.peer_clock_offsets(id));
    let prober = HealthProber::new(id, runtime.clone(), relay.clone(), store.clone(), machines.clone());
    let dispatch = Arc::new(Dispatcher {
        prober: prober.clone(),
        epoch: RecoveryEpoch::of(&place, id)?.number,
        members: members.clone(),
        gate: gate.clone(),
        draining: CancellationToken::new(),
        stranger: tokio::sync::watch::Sender::new(None),
        runtime: runtime.clone(),
        store: store.clone(),
        server: client.server().clone(),
        snapshots: snapshots::SnapshotReceiver::new(
            store.clone(),
            client.scratch().cloned(),
            machines.clone(),
            runtime.clone(),
        ),
        counters: late.counters.clone(),
        whole: OnceLock::new(),
    });
    let mut advertised = Vec::new();
    match net {
        None => {}
        Some(NetworkSetup::Given(attach)) => {
            if founds {
                let joined_at = runtime.wall_clock_micros();
                let first = NodeRecord { id, node_addresses: Vec::new(), sql_address: None, joined_at };
                membership.found_cluster(None, &first).await?;
            }
            late.bind(attach(relay.wrap_handler(dispatch.clone())));
            tasks.spawn(prober.clone().run());
        }
        Some(NetworkSetup::Quic(network)) => {
            let identity = match identity {
                Some(identity) => identity,
                None => {
                    let new =
                        identity::create_founder_identity(id, &network, &place, &membership, runtime, &mut cluster)
                            .await?;
                    name = identity::hold_name(&new)?;
                    new
                }
            };
            let join = Arc::new(membership.clone());
            let end = CancellationToken::new();
            *running.network_guard.lock() = Some(end.clone().drop_guard());
            let (home, thread) =
                threads::spawn_prober_runtime(id.0, end.clone().cancelled_owned()).map_err(thread_error)?;
            running.threads.lock().push(thread);
            tasks.with_tokio_handle(home).spawn(prober.clone().run());
            let ended = async move {
                end.cancelled().await;
                drop(name);
            };
            let (home, thread) = threads::spawn_network_runtime(id.0, ended).map_err(thread_error)?;
            running.threads.lock().push(thread);
            let handler = relay.wrap_handler(dispatch.clone());
            let transport =
                QuicTransport::bind(network.listen, identity, handler, Some(join), runtime.with_tokio_handle(home));
            let transport = transport.map_err(|error| network_error(network.listen, &error))?;
            late.counters.datagrams.get_or_init(|| transport.datagrams());
            late.bind(transport);
            let bound = late.local_addr();
            advertised = identity::announced_addresses(&network, bound).iter().map(SocketAddr::to_string).collect();
            cluster.listened = Some(bound);
            place.set_cluster_info(&cluster)?;
        }
    }
    let inner = Arc::new(NodeInner {
        id,
        runtime: runtime.clone(),
        router: client.router().clone(),
        membership,
        advertised,
        own_name: Mutex::new(own_name),
        sql_address: Mutex::default(),
        cluster_name: cluster.name.clone(),
        founded: founds,
        members,
        gate,
        prober,
        machines,
        faults,
        own_settings: profile.settings,
        settings: Mutex::default(),
        passwords: Mutex::default(),
        default_level: Mutex::default(),
        audit_settings: Mutex::default(),
        session_defaults_version: AtomicU64::default(),
        stranger: dispatch.stranger.subscribe(),
        locality: profile.locality,
        peers: profile.peers,
        loads: placement::LoadBalancer::default(),
        sizes,
        engine,
        monitor,
        stored: Mutex::default(),
        scrubber: Default::default(),
        #[cfg(feature = "http")]
        catch_up: Default::default(),
        ordered: Arc::default(),
        budget: profile.budget,
        gateway: OnceLock::new(),
        draining: dispatch.draining.clone(),
        is_asked_to_drain: false.into(),
        running,
    });
    let mut stored = place.settings()?;
    if inner.running.transport.is_none()
        && let Some(retention) = inner.own_settings.values().remove_entry("retention")
    {
        // Another program that opens the directory, the shell for one, must not collect what this one wants to keep.
        stored.extend([retention]);
        place.set_settings(&stored)?;
    }
    inner.adopt_settings(&stored);
    if !inner.advertised.is_empty() {
        tasks.spawn(aging::renew_certificates(Arc::downgrade(&inner)));
    }
    inner.dial_members(&cluster);
    if founds {
        quorate_exec::catalog::store::bootstrap(client).await?;
        // Written last, so that an interrupted start is repeated.
        place.set_node(id)?;
    }
    if !is_announced {
        tasks.spawn(version::run_version_upgrade(Arc::downgrade(&inner)));
    }
    start_maintenance_tasks(&inner, cluster);
    let gateway = Arc::new(Gateway::new(client.clone(), runtime.clone(), inner.clone()));
    inner.gateway.get_or_init(|| Arc::downgrade(&gateway));
    tasks.spawn_long_running(super::upkeep::statistics::refresh(Arc::downgrade(&gateway)));
    tasks.spawn(super::upkeep::temporary::drop_abandoned(Arc::downgrade(&inner), Arc::downgrade(&gateway)));
    tasks.spawn_long_running(crate::job::run_jobs(Arc::downgrade(&gateway)));
    dispatch.attach_node(Arc::downgrade(&inner), gateway.backends.clone());
    Ok(Node { inner, gateway, embedded: Arc::default() })
}

pub(super) fn no_network_error() -> Error {
    Error::new(SqlState::CONFIG_FILE_ERROR, "a node that joins a cluster needs a network")
}

fn thread_error(error: std::io::Error) -> Error {
    Error::new(SqlState::SYSTEM_ERROR, format!("cannot start a thread: {error}"))
}

pub(super) fn network_error(address: SocketAddr, error: &NetError) -> Error {
    let cause = std::error::Error::source(error).map(|cause| format!(": {cause}")).unwrap_or_default();
    Error::new(SqlState::CONNECTION_FAILURE, format!("{error}{cause}"))
        .with_hint(format!("Another process may use {address}; choose another one with --node-addr 127.0.0.1:0"))
}

/// Sends the store an event, ignoring that it may have stopped.
pub(super) fn notify_store(store: &StoreHandle, event: quorate_storage::store::StoreEvent) {
    if !store.send(event) {
        tracing::debug!("the store has stopped");
    }
}
