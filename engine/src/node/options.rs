//! The options of a node.

use super::membership::forming::CandidacyRecord;
use super::membership::rejoin::{RejoinRecord, RejoinStage};
use super::membership::version::StoredVersion;
use super::settings::ClusterSettingValues;
use super::start::storage::CachedClusterInfo;
use super::{ClusterSettings, Locality};
use parking_lot::Mutex;
use quorate_net::identity::Identity;
use quorate_net::token::JoinToken;
use quorate_storage::engine::MemoryEngine;
use quorate_storage::log::MemoryLog;
use quorate_storage::{DiskSpace, NodeId};
use std::collections::BTreeMap;
use std::net::{SocketAddr, UdpSocket};
use std::path::PathBuf;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

/// How long old versions are kept by default.
pub const DEFAULT_RETENTION: Duration = Duration::from_secs(3600);

/// Where a node keeps its data.
#[derive(Clone, Debug)]
pub enum Storage {
    /// In this process; gone when it ends.
    Memory,
    /// In memory that outlives the node, so that it can be started again (demonstrations, crash tests).
    #[doc(hidden)]
    Held(Arc<MemoryStorage>),
    /// In a directory, durable.
    Directory(PathBuf),
}

/// The "disk" of a node in memory.
#[derive(Debug)]
pub struct MemoryStorage {
    /// Replaced by a crash only.
    parts: Mutex<(Arc<MemoryEngine>, Arc<MemoryLog>)>,
    /// Held for moments only.
    pub(super) facts: Mutex<DataDirMetadata>,
    space: OnceLock<DiskSpaceSource>,
}

/// Measures a simulated disk.
struct DiskSpaceSource(Box<dyn Fn() -> Option<DiskSpace> + Send + Sync>);

impl std::fmt::Debug for DiskSpaceSource {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("DiskSpaceSource").finish_non_exhaustive()
    }
}

/// The facts that a data directory keeps in small files.
#[derive(Clone, Debug, Default)]
pub(super) struct DataDirMetadata {
    pub(super) node: Option<NodeId>,
    pub(super) identity: Option<Identity>,
    pub(super) cluster: CachedClusterInfo,
    pub(super) noted: Option<StoredVersion>,
    pub(super) withheld: u16,
    pub(super) settings: ClusterSettingValues,
    pub(super) names: super::start::storage::MemberAddresses,
    pub(super) rejoin: RejoinRecord,
    pub(super) candidacy: Option<CandidacyRecord>,
}

impl Default for MemoryStorage {
    fn default() -> MemoryStorage {
        let parts = (Arc::new(MemoryEngine::new()), Arc::new(MemoryLog::new()));
        MemoryStorage { parts: Mutex::new(parts), facts: Mutex::default(), space: OnceLock::new() }
    }
}

impl MemoryStorage {
    /// An empty disk that can lose unsynced writes.
    #[must_use]
    pub fn with_crashes() -> MemoryStorage {
        const COLUMN_CACHE_BYTES: u64 = 4 << 20;
        let engine = MemoryEngine::with_crash_tracking().with_coarse_crash_states();
        engine.enable_cache(COLUMN_CACHE_BYTES);
        let parts = (Arc::new(engine), Arc::new(MemoryLog::new()));
        MemoryStorage { parts: Mutex::new(parts), facts: Mutex::default(), space: OnceLock::new() }
    }

    /// Simulates a power failure: loses the log's unsynced writes, and the engine's writes since its last checkpoint.
    /// The node that used it must have stopped.
    pub fn crash(&self) {
        let mut parts = self.parts.lock();
        *parts = (Arc::new(parts.0.crash(0).with_coarse_crash_states()), Arc::new(parts.1.crash()));
    }

    /// A copy of the small files, without engine and log: for simulated nodes, which are given those.
    #[doc(hidden)]
    #[must_use]
    pub fn copy_of_files(&self) -> MemoryStorage {
        MemoryStorage { facts: Mutex::new(self.facts.lock().clone()), ..MemoryStorage::default() }
    }

    /// A copy of the small files, beside the engine and the log of the simulated node `node`.
    #[doc(hidden)]
    #[must_use]
    pub fn with_data(&self, node: u64, engine: MemoryEngine, log: MemoryLog) -> MemoryStorage {
        let facts = DataDirMetadata { node: Some(NodeId(node)), ..self.facts.lock().clone() };
        MemoryStorage {
            parts: Mutex::new((Arc::new(engine), Arc::new(log))),
            facts: Mutex::new(facts),
            space: OnceLock::new(),
        }
    }

    /// The other members that the node knows when it starts.
    #[doc(hidden)]
    #[must_use]
    pub fn members(&self) -> Vec<u64> {
        self.facts.lock().cluster.members.iter().map(|(node, _)| *node).collect()
    }

    /// The id under which the node starts next, if it has enrolled a new one.
    #[doc(hidden)]
    #[must_use]
    pub fn successor(&self) -> Option<u64> {
        if let RejoinStage::Enrolled { successor, .. } = self.facts.lock().rejoin.stage {
            Some(successor.0)
        } else {
            None
        }
    }

    /// Notes a hold, as [`Node::start_held`](super::Node::start_held) does in a release that knows `version`: for simulated nodes.
    #[doc(hidden)]
    pub fn withhold(&self, version: u16) {
        self.facts.lock().withheld = version;
    }

    /// Sets how the node measures the capacity and the free space of its simulated disk. Only the first call counts.
    #[doc(hidden)]
    pub fn measure_disk_with(&self, measure: impl Fn() -> Option<DiskSpace> + Send + Sync + 'static) {
        self.space.get_or_init(|| DiskSpaceSource(Box::new(measure)));
    }

    pub(super) fn disk_space(&self) -> Option<DiskSpace> {
        self.space.get()?.0()
    }

    /// Drops engine and log.
    pub(super) fn clear(&self) {
        *self.parts.lock() = MemoryStorage::default().parts();
    }

    pub(super) fn parts(&self) -> (Arc<MemoryEngine>, Arc<MemoryLog>) {
        self.parts.lock().clone()
    }
}

/// How a node takes part in a cluster.
#[derive(Clone, Debug)]
pub struct Network {
    /// UDP address on which it listens for nodes; port 0 takes the one it had when it ran last, or a free one.
    pub listen: SocketAddr,
    /// The addresses announced to other nodes, if not the one bound.
    pub advertise: Vec<SocketAddr>,
}

impl Network {
    /// On a free loopback port.
    pub fn loopback() -> Network {
        Network { listen: SocketAddr::from(([127, 0, 0, 1], 0)), advertise: Vec::new() }
    }

    /// Replaces port 0 by a fixed port. A joining node announces its port before it listens, and a restarted one is
    /// expected where it `listened`.
    pub(super) fn with_fixed_port(mut self, listened: Option<SocketAddr>) -> Network {
        if self.listen.port() == 0 {
            let former = listened.map(|address| SocketAddr::new(self.listen.ip(), address.port()));
            let free = |address| UdpSocket::bind(address).and_then(|socket| socket.local_addr()).ok();
            self.listen = former.and_then(free).or_else(|| free(self.listen)).unwrap_or(self.listen);
        }
        self
    }
}

/// Bytes that the statements of a node may spill to its disk, until [`Node::limit_query_disk`](super::Node::limit_query_disk).
pub(super) const DEFAULT_SPILL_LIMIT_BYTES: u64 = 32 << 30;

/// Everything that decides how a node starts.
#[derive(Clone, Debug)]
pub struct NodeOptions {
    /// Where the data is.
    pub storage: Storage,
    /// The cluster's network; without it the node is alone and opens no socket.
    pub network: Option<Network>,
    /// Admission to an existing cluster, for a node without data.
    pub join: Option<JoinToken>,
    /// Bytes of memory for caching data read from the disk.
    pub cache_bytes: u64,
    /// How long rows are kept after they were changed or deleted, for reads in the past and long transactions.
    /// A value other than the default is shorthand for the one in [`NodeOptions::cluster`].
    pub retention: Duration,
    /// Bytes of memory for the writes of open transactions; a million small rows take about 200 MB, and without a
    /// directory 600 MB.
    pub txn_memory: u64,
    /// Bytes of memory for the rows that statements sort, join, group and buffer; by default a quarter of the machine's or
    /// the container's. Beyond it they spill to the node's directory; what cannot spill fails with 53200.
    pub query_memory: Option<u64>,
    /// Whether leaders are granted bounds of IDs up to which they read without asking a quorum.
    pub leases: bool,
    /// Values for the settings of the cluster. Each applies unless the cluster has one already.
    pub cluster: ClusterSettings,
    /// The node's failure domains.
    pub locality: Locality,
    /// The new addresses, by id, of members that moved while this node was down.
    pub peers: BTreeMap<u64, SocketAddr>,
}

impl NodeOptions {
    /// A node alone, in memory.
    pub fn memory() -> NodeOptions {
        NodeOptions {
            storage: Storage::Memory,
            network: None,
            join: None,
            cache_bytes: 128 << 20,
            retention: DEFAULT_RETENTION,
            txn_memory: quorate_txn::transaction::DEFAULT_WRITE_MEMORY_BYTES,
            query_memory: None,
            leases: true,
            cluster: ClusterSettings::default(),
            locality: Locality::default(),
            peers: BTreeMap::new(),
        }
    }

    /// A node alone, in a directory.
    pub fn directory(path: impl Into<PathBuf>) -> NodeOptions {
        NodeOptions { storage: Storage::Directory(path.into()), ..NodeOptions::memory() }
    }

    /// Gives the node a network.
    #[must_use]
    pub fn with_network(self, network: Network) -> NodeOptions {
        NodeOptions { network: Some(network), ..self }
    }

    /// Makes the node join a cluster with a token.
    #[must_use]
    pub fn joining(self, token: JoinToken) -> NodeOptions {
        NodeOptions { join: Some(token), ..self }
    }
}
