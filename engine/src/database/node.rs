//! A member of a cluster in the caller's process, and its database handle.

use super::function::{FunctionList, ScalarFunction};
use super::handle::Database;
use super::pool::{HandleRegistry, default_params};
use super::serve::ServedUrls;
use crate::error::{Error, ErrorKind, Result};
use crate::node::MemoryBudget;
use crate::node::{JoinToken, Locality, Network, Node, NodeOptions};
use quorate_storage::Span;
use quorate_storage::keys::{DIRECTORY_PREFIX, END_PREFIX};
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

/// The pause between two polls of the ranges.
const REPLICA_POLL_INTERVAL: Duration = Duration::from_millis(20);

/// Options for starting a [`Node`]; created by [`Node::builder`] or [`Node::in_memory`].
#[derive(Clone, Debug)]
pub struct NodeBuilder {
    options: NodeOptions,
    network: Network,
    token: Option<String>,
    max_memory: Option<u64>,
    cache_bytes: Option<u64>,
    query_memory: Option<u64>,
    txn_memory: Option<u64>,
    holds_version: bool,
    functions: FunctionList,
}

/// The state that all handles on one node share.
#[derive(Default)]
pub(super) struct EmbeddedState {
    pub(super) registry: Arc<HandleRegistry>,
    pub(super) served: ServedUrls,
}

impl Node {
    /// A cluster member with its data in a directory. On an empty directory, without a token, it begins a new cluster.
    ///
    /// ```no_run
    /// # async fn example() -> quorate::Result<()> {
    /// use quorate::Node;
    /// let first = Node::builder("node1").start().await?;
    /// let token = first.create_join_token().await?;
    /// let second = Node::builder("node2").join(token.to_string()).start().await?;
    /// second.db().execute("CREATE TABLE t (a INT PRIMARY KEY)", ()).await?;
    /// # Ok(())
    /// # }
    /// ```
    #[must_use]
    pub fn builder(directory: impl Into<PathBuf>) -> NodeBuilder {
        NodeBuilder::new(NodeOptions::directory(directory))
    }

    /// A cluster member with its data in memory.
    #[must_use]
    pub fn in_memory() -> NodeBuilder {
        NodeBuilder::new(NodeOptions::memory())
    }

    /// The database through this node. Closing the handle does not stop the node; [`Node::shutdown`] closes the handle.
    #[must_use]
    pub fn db(&self) -> Database {
        Database::on_node(self, false, default_params())
    }

    /// Closes the handles of [`Node::db`], hands leaderships over, makes the engine durable, and ends every task and
    /// thread of the node. Its directory can then be opened again.
    ///
    /// # Errors
    /// The failure that had stopped the store earlier, if any.
    #[crate::boxed]
    pub async fn shutdown(&self) -> Result<()> {
        self.embedded_state().registry.close_all(&self.gateway()).await;
        self.hand_over_and_stop().await
    }

    pub(super) fn embedded_state(&self) -> Arc<EmbeddedState> {
        let state = self.embedded.get_or_init(|| Arc::new(EmbeddedState::default()));
        state.clone().downcast().unwrap_or_else(|_| unreachable!("only this function fills the slot"))
    }

    /// Waits until every range has `count` voting replicas, so that the cluster survives the loss of a minority of them. Of an even
    /// number, one replica does not vote.
    ///
    /// # Errors
    /// The ranges cannot be read now.
    #[crate::boxed]
    pub async fn wait_for_replicas(&self, count: usize) -> Result<()> {
        let gateway = self.gateway();
        let everything = Span::new([DIRECTORY_PREFIX], [END_PREFIX]);
        loop {
            let ranges = gateway.cluster.ranges(&everything).await?;
            if !ranges.is_empty()
                && ranges.iter().all(|range| range.voters.len() + range.learners.len().min(1 - count % 2) >= count)
            {
                return Ok(());
            }
            gateway.runtime.sleep(REPLICA_POLL_INTERVAL).await;
        }
    }
}

impl NodeBuilder {
    fn new(options: NodeOptions) -> NodeBuilder {
        let (token, max_memory, cache_bytes, query_memory, txn_memory, holds_version) = Default::default();
        let network = Network::loopback();
        let functions = FunctionList::default();
        NodeBuilder {
            options,
            network,
            token,
            max_memory,
            cache_bytes,
            query_memory,
            txn_memory,
            holds_version,
            functions,
        }
    }

    /// Joins the cluster that made this token. A node that has joined before needs none.
    #[must_use]
    pub fn join(self, token: impl Into<String>) -> NodeBuilder {
        NodeBuilder { token: Some(token.into()), ..self }
    }

    /// UDP address for other nodes; a free loopback port by default.
    #[must_use]
    pub fn listen(mut self, address: SocketAddr) -> NodeBuilder {
        self.network.listen = address;
        self
    }

    /// An address by which other nodes reach this one, if not the one that it listens on.
    #[must_use]
    pub fn advertise(mut self, address: SocketAddr) -> NodeBuilder {
        self.network.advertise.push(address);
        self
    }

    /// Bytes of memory for the whole node; see [`Builder::max_memory`](crate::Builder::max_memory).
    #[must_use]
    pub fn max_memory(mut self, bytes: u64) -> NodeBuilder {
        self.max_memory = Some(bytes);
        self
    }

    /// Bytes of memory for caching data read from the disk.
    #[must_use]
    pub fn cache_bytes(mut self, bytes: u64) -> NodeBuilder {
        self.cache_bytes = Some(bytes);
        self
    }

    /// How long rows are kept after they were changed or deleted, for `AS OF SYSTEM TIME` and long transactions; an hour by
    /// default. It becomes the setting of the cluster, unless that is set already.
    #[must_use]
    pub fn retention(mut self, retention: Duration) -> NodeBuilder {
        self.options.retention = retention;
        self
    }

    /// Bytes of memory for the writes of open transactions; 2 GiB without `max_memory`. A million small rows take about 200 MB,
    /// and without a directory 600 MB.
    #[must_use]
    pub fn txn_memory(mut self, bytes: u64) -> NodeBuilder {
        self.txn_memory = Some(bytes);
        self
    }

    /// Bytes of memory for the rows that statements sort, join, group and buffer; by default a quarter of `max_memory`,
    /// or of the machine's. Beyond it they spill to the directory; what cannot spill fails with 53200.
    #[must_use]
    pub fn query_memory(mut self, bytes: u64) -> NodeBuilder {
        self.query_memory = Some(bytes);
        self
    }

    /// The node's failure domains, over which the replicas of each range are spread.
    #[must_use]
    pub fn locality(mut self, locality: Locality) -> NodeBuilder {
        self.options.locality = locality;
        self
    }

    /// Holds the cluster's version until [`Node::finalize_upgrade`], so that an upgrade to this release can be taken back.
    #[must_use]
    pub fn hold_version(self) -> NodeBuilder {
        NodeBuilder { holds_version: true, ..self }
    }

    /// Registers a scalar function for the statements that are sent to this node; see
    /// [`Builder::function`](crate::Builder::function).
    #[must_use]
    pub fn function<Args>(mut self, signature: &str, function: impl ScalarFunction<Args>) -> NodeBuilder {
        self.functions.add(signature, function);
        self
    }

    /// Starts the node.
    ///
    /// # Errors
    /// [`ErrorKind::Config`] for a damaged token; else as [`Node::start`].
    #[crate::boxed]
    pub async fn start(self) -> Result<Node> {
        let mut options = self.options.with_network(self.network);
        if let Some(token) = self.token {
            let token: JoinToken = token
                .parse()
                .map_err(|error| Error::of_kind(ErrorKind::Config, format!("{error}")).with_source(error))?;
            options = options.joining(token);
        }
        let budget = self.max_memory.map_or_else(|| MemoryBudget::from_options(&options), MemoryBudget::of);
        let budget = budget.with(self.cache_bytes, self.query_memory, self.txn_memory);
        let functions = self.functions.resolve()?;
        let node = Node::start_real(options, budget, self.holds_version).await?;
        node.gateway().catalog.native_registry().set(functions);
        Ok(node)
    }
}
