//! A node in a simulated world: the same node on time, disk and network that it is given.
//!
//! ```text
//!   real        QUIC, certificates, a data directory, threads for the store
//!   simulated   the world's transport, no certificates, the world's disk, tasks for the store
//! ```
//! Everything above these seams is the code that ships.

use super::storage::{NodeMetadataStore, OpenedStorage};
use super::{NetworkSetup, NodeParts, NodeProfile, StoreLoopMode};
use crate::error::Result;
use crate::node::Locality;
use crate::node::membership::version::StoredVersion;
use crate::node::options::MemoryStorage;
use crate::node::upkeep::aging::run_startup_gc;
use crate::node::{ClusterSettings, Node, start};
use quorate_net::runtime::Runtime;
use quorate_net::{Handler, Transport};
use quorate_pgclient::{ByteStream, SocketDialer};
use quorate_storage::spill::SpillArea;
use quorate_storage::store::StoreSettings;
use quorate_storage::store::driver::DiskDelays;
use quorate_storage::{Engine, LogStore, NodeId};
use quorate_txn::transaction::TransactionObserver;
use rand::Rng;
use std::sync::Arc;
use std::time::Duration;

/// The stream of random numbers that seeds the faults of spilling.
const SPILL_FAULT_RANDOM_STREAM: u64 = 0x0073_7069_6c6c;
/// Bytes that the statements of a simulated node may spill.
const SPILL_QUOTA_BYTES: u64 = 64 << 20;

/// The environment of a simulated node.
pub struct Simulated {
    /// Its id: node 1, or one that was enrolled ([`Node::enrol`]).
    pub node: u64,
    /// Whether it founds the cluster: node 1, until its first start was successful.
    pub founds: bool,
    /// The newest cluster version that its release knows. A cluster begins with that of its nodes.
    pub release: u16,
    /// The small files on the node's disk.
    pub files: Arc<MemoryStorage>,
    /// The node's clock, tasks and randomness; must be of the simulated kind.
    pub runtime: Runtime,
    /// The state on the node's disk.
    pub engine: Arc<dyn Engine>,
    /// The log on the node's disk.
    pub log: Arc<dyn LogStore>,
    /// The time that the disk takes, for the log, for entries and for background jobs.
    pub pace: [Box<dyn DiskDelays>; 3],
    /// Connects the node to the others.
    pub attach: Box<dyn FnOnce(Arc<dyn Handler>) -> Arc<dyn Transport> + Send>,
    /// Settings of its store.
    pub settings: StoreSettings,
    /// The node's values for the settings of the cluster, which may be below their usual bounds.
    pub cluster: ClusterSettings,
    /// Observes all transactions of the node.
    pub observer: Option<Arc<dyn TransactionObserver>>,
}

/// Keeps a simulated node off the real network.
struct UnreachableDialer;

#[async_trait::async_trait]
impl SocketDialer for UnreachableDialer {
    async fn dial(&self, _host: &str, _port: u16) -> std::io::Result<Box<dyn ByteStream>> {
        Err(std::io::ErrorKind::NetworkUnreachable.into())
    }
}

impl Node {
    /// Starts a node of a simulation, on the caller's single-threaded tokio runtime with a paused clock.
    ///
    /// # Errors
    /// As [`Node::start`].
    #[doc(hidden)]
    #[crate::boxed]
    pub async fn start_simulated(simulated: Simulated) -> Result<Node> {
        Node::start_simulated_in(simulated, Locality::default()).await
    }

    /// Like [`Node::start_simulated`], for a node with failure domains.
    ///
    /// # Errors
    /// As [`Node::start`].
    #[doc(hidden)]
    #[crate::boxed]
    pub async fn start_simulated_in(simulated: Simulated, locality: Locality) -> Result<Node> {
        let Simulated { node, founds, release, files, runtime, engine, log, pace, attach, settings, cluster, observer } =
            simulated;
        files.facts.lock().noted.get_or_insert_with(|| StoredVersion::for_founder(release));
        let place = NodeMetadataStore::Memory(files);
        crate::node::membership::rejoin::switch_to_successor_id(&place)?;
        let known = place.cluster_info()?;
        let ground = NodeParts {
            opened: OpenedStorage::new(engine, log, place),
            id: NodeId(node),
            founds,
            known: release,
            cluster: known,
            settings,
            runtime,
            observer,
            retention: None,
            runs: StoreLoopMode::Tasks(pace),
            profile: NodeProfile { settings: cluster, locality, ..NodeProfile::default() },
        };
        let faults = ground.runtime.rng(SPILL_FAULT_RANDOM_STREAM).next_u64();
        let node = start::build(ground, Some(NetworkSetup::Given(attach))).await?;
        // Without a retention this task would collect nothing, and only change the schedule of the run.
        if cluster.retention.is_some() {
            node.inner.running.tasks.spawn(run_startup_gc(Arc::downgrade(&node.inner)));
        }
        node.gateway().memory.set_spill_area(SpillArea::new(None, SPILL_QUOTA_BYTES).with_faults(faults));
        // Simulated transactions have few keys, so half of the nodes reserve spans for any number.
        if faults.is_multiple_of(2) {
            node.gateway.client.set_exact_key_limit(0);
        }
        node.dial_through(Arc::new(UnreachableDialer));
        Ok(node)
    }

    /// Sets the way by which subscriptions reach their sources. A simulated node reaches none until this is called.
    #[doc(hidden)]
    pub fn dial_through(&self, dial: Arc<dyn SocketDialer>) {
        self.gateway.jobs.set_dialer(dial);
    }

    /// Makes the node look for durable jobs that need an owner, as one with a data directory does when it starts.
    #[doc(hidden)]
    pub fn look_for_jobs(&self) {
        self.gateway.jobs.wake.notify_one();
    }

    /// Tells the node for how long its processor has worked. Without this, it always has room for more load.
    #[doc(hidden)]
    pub fn watch_load(&self, busy_time: impl Fn() -> Option<Duration> + Send + 'static) {
        self.inner.loads.set_cpu_time_source(busy_time);
    }

    /// Sets the requests per second from which on ranges are placed, cut and copied for their load, so that a small workload does it.
    #[doc(hidden)]
    pub fn place_by_load_from(&self, rate: u64) {
        self.inner.loads.set_warm_rate_threshold(rate);
    }

    /// The number of requests that the node has evaluated as a leader.
    #[doc(hidden)]
    #[must_use]
    pub fn evaluated_requests(&self) -> u64 {
        self.inner.running.participants.requests()
    }

    /// Makes one more node a member of the cluster, without a certificate: for simulated nodes.
    ///
    /// # Errors
    /// The catalog cannot be written now.
    #[doc(hidden)]
    #[crate::boxed]
    pub async fn enrol(&self) -> Result<u64> {
        Ok(self.inner.membership.enrol().await?.0)
    }
}
