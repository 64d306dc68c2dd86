//! A node: storage, Raft, transactions and network put together and kept running.
//!
//! ```text
//!   Node::start
//!      1  open the data directory (or memory)             start/storage.rs
//!      2  join a cluster by token or by list, if asked to  start/identity.rs, membership/forming/
//!      3  open the store; a new cluster gets r1..r4       start/mod.rs
//!     4  threads: Raft loop, apply loop, flushes, compactions; tasks: ticks, leases, placement, address book
//!     5  network, on threads of its own, then the gateway for sessions
//!
//!   raft thread ──Notice──► leases task ──► participants      (a led range and term has one participant)
//!        ▲                                                     snapshots task per wanted snapshot
//!        └── Event ── dispatch ◄── peers
//! ```
//! Nodes find each other through the catalog; until they can read it, they use the addresses noted in their own
//! directories. A restarted node does not wait for others: it serves once a majority runs.
//!
//! | part | job |
//! |---|---|
//! | `options.rs` | the options of a node |
//! | `memory.rs` | the budget of memory, and its use |
//! | `start/` | opens storage, builds the node, and owns its tasks and threads |
//! | `dispatch.rs`, `leases.rs`, `snapshots.rs` | incoming messages; the store's notices; transfers of snapshots |
//! | `membership/` | joining, the cluster version, rejoining after lost data, recovery from a lost quorum |
//! | `placement/` | moves, splits and merges ranges |
//! | `health/` | finds sick nodes and cut links; status, metrics and warnings for operators; the scrub and CHECK |
//! | `services.rs` | tasks and files of the layers above, which end with the node |
//! | `faults.rs` | cut links and a slow disk on purpose |
//! | `upkeep/` | periodic work: ticks, the address book, old versions, certificates, disk space |
//! | `settings.rs`, `passwords.rs`, `isolation.rs`, `audit.rs`, `oracle_lease.rs` | the settings of the cluster |
//!
//! Invariant: only this module knows all layers; it holds no protocol logic of its own.
//! Invariant: every task and thread of a node ends before [`Node::shutdown`] returns.

mod audit;
mod dispatch;
mod faults;
mod health;
mod isolation;
mod leases;
mod membership;
mod memory;
mod options;
mod oracle_lease;
mod passwords;
mod placement;
mod services;
mod settings;
mod snapshots;
mod start;
mod upkeep;

pub use health::metrics::Metrics;
#[doc(hidden)]
pub use health::metrics::count_lost_log_line;
pub use health::outage::Outage;
#[doc(hidden)]
pub use health::outage::OutageReport;
#[doc(hidden)]
pub use health::{Health, StatusWarnings, Voters};
#[doc(hidden)]
pub use membership::TokenStatus;
#[doc(hidden)]
pub use membership::forming::Forming;
pub use membership::forming::{Formed, MemberList};
#[doc(hidden)]
pub use membership::gate::raft_messages;
pub use membership::recover::{Recovery, RecoveryPlan};
pub use memory::MemoryBudget;
#[doc(hidden)]
pub use options::MemoryStorage;
pub use options::{Network, NodeOptions, Storage};
pub use placement::Locality;
#[doc(hidden)]
pub use quorate_exec::audit::AUDIT_TARGET;
pub use quorate_net::token::JoinToken;
pub(crate) use services::HeldDirectory;
pub use settings::ClusterSettings;
#[doc(hidden)]
pub use snapshots::RAFT as RAFT_MESSAGE;
#[doc(hidden)]
pub use start::machine::Process;
#[doc(hidden)]
pub use start::simulated::Simulated;
pub(crate) use start::threads::OwnRuntime;

use crate::error::{Error, Result};
use crate::session::Gateway;
use membership::Membership;
use membership::members::MemberCache;
use parking_lot::Mutex;
use quorate_net::runtime::Runtime;
use quorate_storage::{NodeId, StoreHandle};
use quorate_txn::router::Router;
use start::running::NodeGuard;
use std::any::Any;
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64};
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

/// A running member of a cluster (or a cluster of its own). Clones are handles on the same node, and so are the databases
/// and sessions that came from it. When the last handle is dropped, the node ends in the background, as after a crash:
/// nothing that was committed is lost. [`Node::shutdown`] hands over in an orderly way, and returns when the directory
/// is free.
///
/// ```
/// # async fn example() -> quorate::Result<()> {
/// use quorate::node::{Node, NodeOptions};
/// let node = Node::start(NodeOptions::memory()).await?;
/// assert_eq!(node.id(), 1);
/// node.shutdown().await
/// # }
/// ```
#[derive(Clone)]
pub struct Node {
    inner: Arc<NodeInner>,
    gateway: Arc<Gateway>,
    /// The embedded API's state, whose type the node does not know. It is outside of `inner`, which its listeners keep.
    pub(crate) embedded: Arc<std::sync::OnceLock<Arc<dyn Any + Send + Sync>>>,
}

/// The state that the tasks of a node share.
#[derive(quorate_derive::SendSync)]
pub(crate) struct NodeInner {
    pub(crate) id: NodeId,
    pub(crate) runtime: Runtime,
    pub(crate) router: Arc<Router>,
    pub(crate) membership: Membership,
    /// `HOST:PORT` of this node, as announced to other nodes.
    pub(crate) advertised: Vec<String>,
    /// See [`Node::known_as`]. Held for a copy.
    own_name: Mutex<Option<String>>,
    /// Where clients reach this node, as far as it was announced. Held for moments only.
    sql_address: Mutex<Option<String>>,
    cluster_name: Option<String>,
    founded: bool,
    pub(crate) members: Arc<MemberCache>,
    gate: Arc<membership::gate::RaftTrafficGate>,
    prober: Arc<health::prober::HealthProber>,
    machines: Arc<health::machines::MachineStates>,
    faults: Arc<faults::NodeFaults>,
    /// The values that this node was started with.
    own_settings: ClusterSettings,
    /// The settings in effect. Held for a copy.
    settings: Mutex<ClusterSettings>,
    /// Held for moments only.
    passwords: Mutex<passwords::ListenerAuthState>,
    /// Held for a copy.
    default_level: Mutex<isolation::DefaultIsolationSetting>,
    /// The cluster's settings of the audit log, as last read. Held for one look or change.
    audit_settings: Mutex<audit::AuditSettingValues>,
    /// Rises after each change of `default_level` or `audit_settings`.
    session_defaults_version: AtomicU64,
    stranger: watch::Receiver<Option<health::warnings::ForeignClusterDial>>,
    locality: Locality,
    /// See [`NodeOptions::peers`].
    peers: BTreeMap<u64, SocketAddr>,
    sizes: Arc<placement::RangeSizes>,
    loads: placement::LoadBalancer,
    scrubber: health::damage::Scrubber,
    #[cfg(feature = "http")]
    catch_up: health::catch_up::CatchUpStatus,
    engine: Arc<dyn quorate_storage::Engine>,
    monitor: Arc<quorate_exec::monitor::Monitor>,
    /// Held for a copy.
    stored: Mutex<health::metrics::StoredMetrics>,
    /// Held while the planner's orders are carried out.
    ordered: Arc<tokio::sync::Mutex<()>>,
    budget: MemoryBudget,
    /// Set at the end of the start; the gateway holds this node.
    gateway: std::sync::OnceLock<std::sync::Weak<Gateway>>,
    /// Cancelled once the node is about to stop.
    draining: CancellationToken,
    /// Whether another node has asked this one to drain, and waits for the answer.
    is_asked_to_drain: AtomicBool,
    running: NodeGuard,
}

impl std::fmt::Debug for Node {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Node").field("id", &self.inner.id).finish_non_exhaustive()
    }
}

impl Node {
    /// Starts a node inside the caller's tokio runtime.
    ///
    /// # Errors
    /// The data directory is in use, newer or damaged; the address is taken; the join was refused.
    pub async fn start(options: NodeOptions) -> Result<Node> {
        let budget = MemoryBudget::from_options(&options);
        Node::start_within(options, budget).await
    }

    /// Like [`Node::start`], with a budget of memory in place of the three limits in `options`. A node without a directory
    /// holds its data beyond the budget.
    ///
    /// # Errors
    /// As [`Node::start`], or the budget is below [`MemoryBudget::LEAST`].
    pub async fn start_within(options: NodeOptions, budget: MemoryBudget) -> Result<Node> {
        Node::start_real(options, budget, false).await
    }

    /// Like [`Node::start_within`], but the node keeps the cluster's version from rising, so that the previous release
    /// can come back. Its directory remembers that until [`Node::finalize_upgrade`]. A new cluster has the newest version.
    ///
    /// # Errors
    /// As [`Node::start_within`].
    pub async fn start_held(options: NodeOptions, budget: MemoryBudget) -> Result<Node> {
        Node::start_real(options, budget, true).await
    }

    /// Like [`Node::start_within`], or with `holds` like [`Node::start_held`], for a node of the cluster of a list. An empty
    /// node never creates a cluster by itself then: the call waits until a listed member admits it, or until
    /// [`MemberList::init`]. Afterwards the node admits others that know the secret.
    ///
    /// # Errors
    /// As [`Node::start_within`], or the directory holds a database that is in no cluster.
    pub async fn start_listed(
        options: NodeOptions,
        budget: MemoryBudget,
        list: &MemberList,
        holds: bool,
    ) -> Result<Node> {
        start::start_as_release(
            options,
            budget,
            quorate_storage::version::NEWEST_VERSION,
            holds,
            Some(list),
            Runtime::real(),
        )
        .await
    }

    pub(crate) async fn start_real(options: NodeOptions, budget: MemoryBudget, holds: bool) -> Result<Node> {
        start::start_as_release(options, budget, quorate_storage::version::NEWEST_VERSION, holds, None, Runtime::real())
            .await
    }

    /// Ends the hold of an upgrade on all nodes, and waits for the new cluster version. The previous release cannot come back
    /// afterwards. Does nothing if the cluster has that version already.
    ///
    /// # Errors
    /// 55000 if a member is down or runs an older release.
    #[crate::boxed]
    pub async fn finalize_upgrade(&self) -> Result<()> {
        self.inner.finalize_cluster_version("newest").await
    }

    /// The node's id; 1 is the node that created the cluster.
    #[must_use]
    pub fn id(&self) -> u64 {
        self.inner.id.0
    }

    /// The cluster's display name; none if the node is alone without a network.
    #[must_use]
    pub fn cluster_name(&self) -> Option<&str> {
        self.inner.cluster_name.as_deref()
    }

    /// The cluster's version, which all of its nodes understand. It rises by itself when all of them run a newer
    /// release, unless one [holds it](Node::start_held).
    #[must_use]
    pub fn cluster_version(&self) -> u16 {
        self.inner.running.store.version().reached()
    }

    /// Whether this start created the data.
    #[must_use]
    pub fn is_new_cluster(&self) -> bool {
        self.inner.founded
    }

    /// The gateway that this node's sessions share.
    #[doc(hidden)]
    #[must_use]
    pub fn gateway(&self) -> Arc<Gateway> {
        self.gateway.clone()
    }

    /// Keeps the runtime in which the node was started, until the node has ended and its last handle is dropped.
    pub(crate) fn keep_runtime(&self, runtime: OwnRuntime) {
        self.inner.running.own_runtime.get_or_init(|| runtime);
    }

    /// Fails if the tokio runtime of the node's tasks has ended.
    pub(crate) fn check_runtime(&self) -> Result<()> {
        self.inner.running.tasks.check_runtime()
    }

    /// Sets the bytes of disk for the rows that statements cannot keep in memory; 32 GiB by default. A statement that needs more
    /// fails with 53400.
    pub fn limit_query_disk(&self, bytes: u64) {
        self.gateway.memory.spill_area().set_quota(bytes);
    }

    /// Sets the number of running statements beyond which new transactions wait; 16 for each processor by default. With 0, none
    /// waits. Statements that wait for a lock, a client, a commit or a distant node do not count.
    pub fn limit_running(&self, statements: usize) {
        self.gateway.client.admission().set_limit(std::num::NonZero::new(statements));
    }

    /// Where the node listens for other nodes, if it does.
    #[must_use]
    pub fn node_address(&self) -> Option<SocketAddr> {
        self.inner.running.transport.as_ref().map(|transport| transport.local_addr())
    }

    /// Tells the cluster where clients reach this node (`HOST:PORT`), and where nodes do.
    ///
    /// # Errors
    /// The catalog cannot be written now, for example without a majority of the nodes. It is written as soon as it can
    /// be.
    #[crate::boxed]
    pub async fn announce(&self, sql_address: Option<String>) -> Result<()> {
        *self.inner.sql_address.lock() = sql_address;
        self.inner.publish_own_addresses().await
    }

    /// Sets the `HOST:PORT` that other nodes look up while they cannot reach this one, so that its address may change. It is kept
    /// over restarts.
    pub fn known_as(&self, name: Option<String>) {
        *self.inner.own_name.lock() = name;
    }

    /// Makes a token with which one more node can join (valid one hour, one use).
    ///
    /// # Errors
    /// The node has no network, or the catalog cannot be written now.
    #[crate::boxed]
    pub async fn create_join_token(&self) -> Result<JoinToken> {
        let token = self.inner.membership.create_token(self.inner.announced_addresses()).await?;
        quorate_exec::audit::log_node_change("create_join_token", &quorate_exec::audit::describe_token(&token));
        Ok(token)
    }

    /// Whether any token made before may still be used.
    ///
    /// # Errors
    /// The catalog cannot be read now.
    #[doc(hidden)]
    #[crate::boxed]
    pub async fn has_valid_token(&self) -> Result<bool> {
        Ok(self.inner.membership.tokens().await?.iter().any(|token| token.state == "valid"))
    }

    /// The node's store, for tools that look below SQL.
    #[doc(hidden)]
    #[must_use]
    pub fn store(&self) -> &StoreHandle {
        &self.inner.running.store
    }

    /// Holds the next commit over several ranges that this node coordinates, between its votes and its outcome, until
    /// [`Node::release_commits`]: to watch what the others do then.
    #[doc(hidden)]
    pub fn hold_next_commit(&self) {
        self.gateway.client.coordinator().commit_pause().arm();
    }

    /// Waits for a commit to be held, and returns its transaction; `None` once nothing is to be held.
    #[doc(hidden)]
    pub async fn held_commit(&self) -> Option<String> {
        let held = self.gateway.client.coordinator().commit_pause().wait_until_paused().await;
        held.map(|attempt| attempt.to_string())
    }

    /// Lets a held commit continue.
    #[doc(hidden)]
    pub fn release_commits(&self) {
        self.gateway.client.coordinator().commit_pause().release();
    }

    /// How long the ranges that this node leads keep rows after they were changed or deleted, from now on
    /// ([`NodeOptions::retention`]); `None`: for ever.
    #[doc(hidden)]
    pub fn retain(&self, retention: Option<std::time::Duration>) {
        self.gateway.client.set_retention(retention);
    }

    /// After how long a silent node counts as dead for this one, from now on and until the cluster's
    /// setting `dead_node_timeout` changes. It matters while this node is the planner.
    #[doc(hidden)]
    pub fn replace_after(&self, silence: std::time::Duration) {
        self.inner.members.set_dead_node_timeout(silence);
        self.inner.running.participants.set_dead_node_timeout(silence);
    }

    /// Gives the leadership of a range to another node, if both are able to. The locks held in the range are kept.
    #[doc(hidden)]
    #[crate::boxed]
    pub async fn hand_over(&self, range: u64, to: u64) {
        let (range, to) = (quorate_storage::RangeId(range), quorate_storage::NodeId(to));
        if self.inner.running.participants.prepare_lock_transfer(range).await {
            self.inner.running.store.send(quorate_storage::store::StoreEvent::TransferLeader { range, to });
        }
    }

    /// Begins to give all leaderships to other nodes, ahead of [`Node::shutdown`]. The node keeps its replicas and
    /// keeps serving.
    pub fn drain(&self) {
        self.inner.draining.cancel();
    }

    /// Whether the node is about to stop.
    #[must_use]
    pub fn is_draining(&self) -> bool {
        self.inner.draining.is_cancelled()
    }

    /// Resolves once the node drains, by [`Node::drain`], by `quorate.drain_node(id)` or because it was removed from the cluster:
    /// its program should then shut it down.
    pub async fn draining(&self) {
        self.inner.draining.cancelled().await;
    }

    /// Resolves with the caller's address once a node of another cluster has dialled this one. If this cluster was just
    /// created, that suggests that this node is a member of the other cluster whose directory is missing. The caller is
    /// not authenticated.
    #[doc(hidden)]
    pub async fn dialled_by_another_cluster(&self) -> SocketAddr {
        let mut stranger = self.inner.stranger.clone();
        let from = stranger.wait_for(Option::is_some).await.ok().and_then(|last| last.map(|last| last.from));
        match from {
            Some(from) => from,
            None => std::future::pending().await,
        }
    }

    /// The members that this node cannot reach, if there are any. Answers without a quorum.
    #[must_use]
    pub fn outage(&self) -> Option<Outage> {
        self.inner.find_outage().map(|report| report.outage).filter(Outage::misses_peer)
    }

    /// Like [`Node::outage`], with the members that have lost data. There is also a report if only this node has.
    #[doc(hidden)]
    #[must_use]
    pub fn outage_report(&self) -> Option<OutageReport> {
        self.inner.find_outage()
    }

    /// Whether the node has stopped because its data and that of its cluster have diverged. No restart mends that.
    #[doc(hidden)]
    #[must_use]
    pub fn has_diverged(&self) -> bool {
        matches!(self.inner.running.store.failure(), Some(quorate_storage::Error::Diverged(_)))
    }

    /// Why the node stopped itself, if it did: a failed or full disk (58030, 53100), damage (XX001).
    #[must_use]
    pub fn failure(&self) -> Option<Error> {
        self.inner.running.store.failure().map(start::storage::storage_error)
    }

    /// Resolves when the node has stopped itself after a failure.
    pub async fn failed(&self) -> Error {
        let failure = self.inner.running.store.wait_for_failure().await;
        self.inner.gate.wait_for_peer_greetings().await;
        start::storage::storage_error(failure)
    }

    /// Whether the node has stopped itself in order to rejoin its cluster, because it has lost data that it had acknowledged.
    /// The program should then [kill](Node::kill) it and start it again with the same options. That happens up to twice, and the
    /// node has a new id afterwards.
    #[must_use]
    pub fn wants_restart(&self) -> bool {
        self.inner.record_store_failure().unwrap_or(false)
    }

    /// The part of [`Node::shutdown`] that follows the closing of the handles.
    pub(crate) async fn hand_over_and_stop(&self) -> Result<()> {
        self.inner.prepare_for_shutdown().await;
        self.inner.transfer_all_leaderships().await;
        self.inner.wait_for_drain_reply().await;
        self.inner.running.stop().await;
        match self.failure() {
            Some(failure) => Err(failure),
            None => Ok(()),
        }
    }

    /// Stops at once, as a crash of the process would: nothing is handed over.
    #[crate::boxed]
    pub async fn kill(&self) {
        self.inner.running.stop().await
    }
}
