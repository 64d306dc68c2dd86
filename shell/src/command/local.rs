//! Nodes in this process: one alone, or a cluster over loopback.
//!
//! ```text
//!   SingleNode    one node, no network                                       quorate sql, quorate sql DIR
//!   LocalCluster  n nodes, each with QUIC on a loopback port of its own      quorate demo, quorate bench
//! ```
//! The first node of a cluster makes tokens, with which the others join, as nodes on other machines would.

use super::relay::{DelayRelay, NodeGeography};
use crate::client::{
    Connection, Connector, EmbeddedConnection, GatewaySource, LocalNode, RevocableSessions, SqlError, TargetAddress,
};
use async_trait::async_trait;
use quorate::error::Result;
use quorate::node::{MemoryBudget, MemoryStorage, Network, Node, NodeOptions, Storage};
use quorate::server::{Listener, ServerOptions};
use quorate::session::Gateway;
use std::collections::BTreeSet;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use std::{fs, io};

/// How long a cluster in memory keeps old versions: every node of it holds them all in this process.
const RETENTION_IN_MEMORY: Duration = Duration::from_secs(120);
/// How long sessions may finish when a node is stopped.
const SHUTDOWN_GRACE_PERIOD: Duration = Duration::from_secs(2);
/// Time limit for a starting node to announce its address. Without a majority, it announces later.
const ANNOUNCE_TIMEOUT: Duration = Duration::from_secs(2);
/// Interval at which the replicas are polled.
const REPLICATION_POLL_INTERVAL: Duration = Duration::from_millis(50);

/// One node without a network.
pub struct SingleNode {
    pub(super) node: Node,
    description: String,
}

impl SingleNode {
    /// Opens a directory, or memory.
    pub async fn open(directory: Option<&Path>) -> Result<SingleNode> {
        SingleNode::open_within(directory, None).await
    }

    /// Like [`SingleNode::open`], with a budget in place of the defaults for the machine.
    pub async fn open_within(directory: Option<&Path>, budget: Option<MemoryBudget>) -> Result<SingleNode> {
        let (options, description) = match directory {
            // The shell's `\cd` changes the meaning of a relative path while the node runs.
            Some(path) => (NodeOptions::directory(std::path::absolute(path)?), format!("directory {}", path.display())),
            None => (NodeOptions::memory(), "in memory".to_owned()),
        };
        let node = match budget {
            Some(budget) => Node::start_within(options, budget).await?,
            None => Node::start(options).await?,
        };
        Ok(SingleNode { node, description })
    }

    /// Makes everything durable and stops.
    pub async fn close(&self) -> Result<()> {
        self.node.shutdown().await
    }
}

impl GatewaySource for SingleNode {
    fn gateway(&self) -> Option<Arc<Gateway>> {
        Some(self.node.gateway())
    }

    fn describe(&self) -> String {
        self.description.clone()
    }
}

/// Runs work that fills a target. If it fails, a directory that was missing or empty before is removed or emptied
/// again.
pub fn with_cleanup_on_failure<T, E>(target: &TargetAddress, work: impl FnOnce() -> Result<T, E>) -> Result<T, E> {
    let TargetAddress::Directory(path) = target else { return work() };
    let created: Vec<&Path> = path.ancestors().take_while(|path| !path.exists() && *path != Path::new("")).collect();
    let is_new = !created.is_empty() || fs::read_dir(path).is_ok_and(|mut entries| entries.next().is_none());
    work().inspect_err(|_| {
        // Another process may have opened the directory first.
        if !is_new || LocalNode::is_directory_locked(path) {
            return;
        }
        let remove = |entry: io::Result<fs::DirEntry>| {
            let path = entry?.path();
            if path.is_dir() { fs::remove_dir_all(path) } else { fs::remove_file(path) }
        };
        let emptied = fs::read_dir(path).and_then(|mut entries| entries.try_for_each(remove));
        if let Err(error) = emptied.and_then(|()| created.iter().try_for_each(fs::remove_dir)) {
            tracing::debug!(%error, "the empty database of a failed command is left");
        }
    })
}

/// A position in the cluster, with its node while that runs.
struct NodeSlot {
    storage: Storage,
    /// Kept over restarts, so that other nodes find it.
    address: SocketAddr,
    id: Option<u64>,
    running: Option<RunningLocalNode>,
    faults: InjectedFaults,
}

struct RunningLocalNode {
    node: Node,
    listener: Option<Listener>,
    /// The shell's sessions on this node.
    sessions: Arc<RevocableSessions>,
}

/// The faults that a node of a cluster is given. They outlast its restarts.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct InjectedFaults {
    /// The numbers of the nodes to which its link is cut.
    pub cut: BTreeSet<usize>,
    /// The time that is added to each of its fsyncs.
    pub fsync_delay: Duration,
}

/// The state of one node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeState {
    /// The node's number, from 1.
    pub number: usize,
    /// The node's id in the cluster, once it has run. It may differ from `number`, as after a join that failed.
    pub id: Option<u64>,
    /// Whether it runs.
    pub running: bool,
    /// Where nodes reach it.
    pub address: SocketAddr,
    /// The node's failure domains, if the nodes are far apart.
    pub locality: Option<String>,
    /// Where clients reach it, if it runs and listens.
    pub sql: Option<SocketAddr>,
    /// The faults that it was given.
    pub faults: InjectedFaults,
}

/// Where the nodes of a cluster keep their data.
#[derive(Clone, Debug)]
pub enum DataLocation {
    /// In memory that survives the restart of a node, but not the process.
    Memory,
    /// In `DIR/n1`, `DIR/n2`, ...
    Directory(PathBuf),
}

/// A cluster in this process.
pub struct LocalCluster {
    /// Held only briefly, never while a node starts or stops.
    slots: Mutex<Vec<NodeSlot>>,
    keep: DataLocation,
    /// The port that the first node prefers for SQL clients; `None` if no node accepts any.
    sql_port: Option<u16>,
    relay: Option<DelayRelay>,
    /// The node, from 0, that sessions were sent to last.
    current: AtomicUsize,
}

impl LocalCluster {
    /// Starts `count` nodes; with `sql_port`, each accepts SQL clients on a free loopback port (the first on that port
    /// if it can).
    pub async fn start(count: usize, keep: &DataLocation, sql_port: Option<u16>) -> Result<LocalCluster> {
        LocalCluster::start_with(count, keep, sql_port, None).await
    }

    /// Like [`LocalCluster::start`], in memory, with nodes that are far apart.
    pub async fn start_geo_distributed(
        count: usize,
        sql_port: Option<u16>,
        geography: Arc<dyn NodeGeography>,
    ) -> Result<LocalCluster> {
        let relay = DelayRelay::new(geography);
        (0..count).try_for_each(|at| relay.allocate_addresses(at).map(drop))?;
        LocalCluster::start_with(count, &DataLocation::Memory, sql_port, Some(relay)).await
    }

    async fn start_with(
        count: usize,
        keep: &DataLocation,
        sql_port: Option<u16>,
        relay: Option<DelayRelay>,
    ) -> Result<LocalCluster> {
        let cluster = LocalCluster {
            slots: Mutex::new((0..count).map(|at| new_node_slot(at, keep)).collect()),
            keep: keep.clone(),
            sql_port,
            relay,
            current: AtomicUsize::new(0),
        };
        // Start the former members first: they need each other to serve, and new nodes need them to join.
        let (members, others): (Vec<usize>, Vec<usize>) = (0..count).partition(|at| *at == 0 || cluster.is_member(*at));
        let started = members.into_iter().map(|at| cluster.start_node(at, None));
        let members = futures::future::try_join_all(started).await?;
        // New nodes join one at a time, so that their IDs are their numbers.
        for at in others {
            cluster.start_node(at, Some(members[0].create_join_token().await?)).await?;
        }
        Ok(cluster)
    }

    async fn start_node(&self, at: usize, token: Option<quorate::node::JoinToken>) -> Result<Node> {
        let (storage, address) = {
            let slots = self.slots();
            (slots[at].storage.clone(), slots[at].address)
        };
        let mut options = NodeOptions { storage, ..NodeOptions::memory() };
        options.network = Some(Network { listen: address, advertise: Vec::new() });
        options.join = token;
        if let Storage::Held(_) = options.storage {
            options.retention = RETENTION_IN_MEMORY;
        }
        if let Some(relay) = &self.relay {
            let (listen, front) = relay.allocate_addresses(at)?;
            options.network = Some(Network { listen, advertise: vec![front] });
            options.locality = relay.geography.locality(at).parse()?;
            if let Some(token) = &mut options.join {
                // A node joins from a socket that the relay does not know.
                token.addresses = self.nodes().iter().filter_map(Node::node_address).map(|it| it.to_string()).collect();
            }
        }
        let node = Node::start(options).await?;
        let listener = match self.sql_port {
            Some(port) => Some(listen(&node, at, port).await?),
            None => None,
        };
        let sql = listener.as_ref().map(|listener| listener.local_addr().to_string());
        if let Ok(announced) = tokio::time::timeout(ANNOUNCE_TIMEOUT, node.announce(sql)).await {
            announced?;
        }
        let mut slots = self.slots();
        slots[at].address = node.node_address().unwrap_or(address);
        slots[at].id = Some(node.id());
        slots[at].running = Some(RunningLocalNode { node: node.clone(), listener, sessions: Arc::default() });
        apply_faults(&slots, at);
        Ok(node)
    }

    /// Whether the node of this slot has joined before.
    fn is_member(&self, at: usize) -> bool {
        match &self.slots()[at].storage {
            // Written last: a join that was cut short is done again.
            Storage::Directory(path) => path.join("node").is_file(),
            _ => false,
        }
    }

    fn slots(&self) -> MutexGuard<'_, Vec<NodeSlot>> {
        self.slots.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// All nodes, by number.
    pub fn node_states(&self) -> Vec<NodeState> {
        let slots = self.slots();
        let states = slots.iter().enumerate().map(|(at, slot)| NodeState {
            number: at + 1,
            id: slot.id,
            running: slot.running.is_some(),
            address: slot.address,
            locality: self.relay.as_ref().map(|relay| relay.geography.locality(at)),
            sql: slot.running.as_ref().and_then(|running| Some(running.listener.as_ref()?.local_addr())),
            faults: slot.faults.clone(),
        });
        states.collect()
    }

    /// Changes the faults of node `number`.
    pub fn change_faults(&self, number: usize, change: impl FnOnce(&mut InjectedFaults)) {
        let mut slots = self.slots();
        change(&mut slots[number - 1].faults);
        apply_faults(&slots, number - 1);
    }

    /// Whether sessions were sent to node `number` last.
    pub fn is_current_gateway(&self, number: usize) -> bool {
        self.current.load(Ordering::Relaxed) + 1 == number
    }

    /// Node `number`, if it runs.
    pub fn node(&self, number: usize) -> Option<Node> {
        self.slots().get(number - 1)?.running.as_ref().map(|running| running.node.clone())
    }

    /// The nodes that run.
    pub fn nodes(&self) -> Vec<Node> {
        self.slots().iter().filter_map(|slot| Some(slot.running.as_ref()?.node.clone())).collect()
    }

    /// Waits until every range has three replicas, or as many as there are nodes; false if that takes longer than
    /// `timeout`.
    pub async fn wait_for_replication(&self, timeout: Duration) -> bool {
        let wanted = self.slots().len().min(3);
        let Some(node) = self.nodes().into_iter().next() else { return false };
        let settled = async {
            // Retry after an error: a node that stops takes its leaderships with it for a moment.
            while node.wait_for_replicas(wanted).await.is_err() {
                tokio::time::sleep(REPLICATION_POLL_INTERVAL).await;
            }
        };
        tokio::time::timeout(timeout, settled).await.is_ok()
    }

    /// How many replicas of a range vote once the cluster has settled.
    pub fn expected_voter_count(&self) -> usize {
        if self.slots().len() < 3 { 1 } else { 3 }
    }

    /// Lets one more node join through `member`. One call at a time.
    pub async fn add(&self, member: &Node) -> Result<Node> {
        let token = member.create_join_token().await?;
        let at = self.slots().len();
        self.slots().push(new_node_slot(at, &self.keep));
        self.start_node(at, Some(token)).await.inspect_err(|_| self.slots().truncate(at))
    }

    /// Starts node `number` again; false if it runs.
    pub async fn restart(&self, number: usize) -> Result<bool> {
        if self.slots()[number - 1].running.is_some() {
            return Ok(false);
        }
        self.start_node(number - 1, None).await?;
        Ok(true)
    }

    /// Stops node `number` gracefully; false if it does not run.
    pub async fn stop(&self, number: usize) -> Result<bool> {
        let Some(running) = self.take(number) else { return Ok(false) };
        if let Some(listener) = running.listener {
            listener.shutdown(SHUTDOWN_GRACE_PERIOD).await;
        }
        running.sessions.revoke().await;
        running.node.shutdown().await?;
        Ok(true)
    }

    /// Ends node `number` as a crash would: what was not synced is lost. False if it does not run.
    pub async fn kill(&self, number: usize) -> bool {
        let Some(running) = self.take(number) else { return false };
        drop(running.listener);
        running.node.kill().await;
        running.sessions.revoke().await;
        if let Storage::Held(memory) = &self.slots()[number - 1].storage {
            memory.crash();
        }
        true
    }

    /// Stops all nodes, the last first.
    pub async fn shutdown(&self) -> Result<()> {
        let count = self.slots().len();
        let mut outcome = Ok(());
        for number in (1..=count).rev() {
            outcome = self.stop(number).await.map(|_| ()).and(outcome);
        }
        outcome
    }

    fn take(&self, number: usize) -> Option<RunningLocalNode> {
        self.slots()[number - 1].running.take()
    }
}

#[async_trait]
impl Connector for LocalCluster {
    async fn connect(&self, database: Option<&str>) -> Result<Box<dyn Connection>, SqlError> {
        let first = self.slots().iter().enumerate().find_map(|(at, slot)| {
            slot.running.as_ref().map(|running| (at, running.node.gateway(), running.sessions.clone()))
        });
        let (at, gateway, sessions) = first.ok_or_else(SqlError::no_node_error)?;
        self.current.store(at, Ordering::Relaxed);
        let connection = EmbeddedConnection::connect(gateway, database).await?;
        Ok(sessions.wrap_revocable(connection).await)
    }

    fn describe(&self) -> String {
        let running = self.node_states().iter().filter(|state| state.running).count();
        format!("{running} of {} nodes in this process", self.slots().len())
    }
}

fn new_node_slot(at: usize, keep: &DataLocation) -> NodeSlot {
    let storage = match keep {
        DataLocation::Memory => Storage::Held(Arc::new(MemoryStorage::with_crashes())),
        DataLocation::Directory(directory) => Storage::Directory(directory.join(format!("n{}", at + 1))),
    };
    NodeSlot {
        storage,
        address: SocketAddr::from((Ipv4Addr::LOCALHOST, 0)),
        id: None,
        running: None,
        faults: InjectedFaults::default(),
    }
}

fn apply_faults(slots: &[NodeSlot], at: usize) {
    let NodeSlot { running: Some(RunningLocalNode { node, .. }), faults, .. } = &slots[at] else { return };
    node.cut_links(faults.cut.iter().filter_map(|number| slots[number - 1].id));
    node.delay_fsyncs(faults.fsync_delay);
}

/// The first node takes `first_port` if it is free.
async fn listen(node: &Node, at: usize, first_port: u16) -> Result<Listener> {
    let local = |port| SocketAddr::from((Ipv4Addr::LOCALHOST, port));
    if at == 0
        && let Ok(listener) = Listener::bind(local(first_port), node.gateway(), ServerOptions::default()).await
    {
        return Ok(listener);
    }
    Listener::bind(local(0), node.gateway(), ServerOptions::default()).await
}
