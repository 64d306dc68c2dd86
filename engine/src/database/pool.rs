//! The pool of a handle's connections, and the parts from which new ones are made. `registry.rs` finds the pools and
//! connections of a node when they close.
//!
//! Invariant: an idle connection is reused only if a new one would start with the same role, database and settings.

mod registry;

pub(super) use registry::HandleRegistry;

use super::connection::Connection;
use super::fixtures::CopyLease;
use crate::error::{Error, ErrorKind, Result};
use crate::node::Node;
use crate::session::{Gateway, StartupParams};
use parking_lot::Mutex;
use quorate_net::runtime::Runtime;
use std::sync::Arc;
use tokio_util::sync::CancellationToken;

/// Maximum number of idle connections that are kept.
const MAX_IDLE_CONNECTIONS: usize = 64;

/// The state that all clones of a [`super::Database`] share.
#[derive(quorate_derive::SendSync)]
pub(super) struct ConnectionPool {
    pub(super) runtime: Runtime,
    /// The role, database and settings of every session.
    pub(super) params: StartupParams,
    /// Cancelled when this handle closes, or the one that it came from.
    pub(super) closed: CancellationToken,
    pub(super) registry: Arc<HandleRegistry>,
    /// Held while the handle closes, so that a second caller waits for the same end.
    closing: tokio::sync::Mutex<()>,
    /// The node, if it stops with this handle. Held for moments only.
    owned: Mutex<Option<Node>>,
    /// `None` once the handle is closed. Held for moments only.
    state: Mutex<Option<OpenPool>>,
}

struct OpenPool {
    node: Node,
    gateway: Arc<Gateway>,
    idle: Vec<Arc<Connection>>,
    /// Keeps the database, if that is a temporary copy.
    copy: Option<Arc<CopyLease>>,
}

impl OpenPool {
    fn new(node: Node, copy: Option<Arc<CopyLease>>) -> OpenPool {
        OpenPool { gateway: node.gateway(), node, idle: Vec::new(), copy }
    }
}

impl ConnectionPool {
    /// `owned`: the node stops with the database.
    pub(super) fn new(node: &Node, owned: bool, params: StartupParams) -> Arc<ConnectionPool> {
        let registry = node.embedded_state().registry.clone();
        ConnectionPool {
            runtime: node.gateway().runtime.clone(),
            params,
            closed: registry.closed.child_token(),
            registry,
            closing: tokio::sync::Mutex::default(),
            owned: Mutex::new(owned.then(|| node.clone())),
            state: Mutex::new(Some(OpenPool::new(node.clone(), None))),
        }
        .register()
    }

    /// A pool for other sessions on the same node, which closes with this one.
    pub(super) fn derive(&self, params: StartupParams) -> Arc<ConnectionPool> {
        let open = self.state.lock().as_ref().map(|open| OpenPool::new(open.node.clone(), open.copy.clone()));
        ConnectionPool {
            runtime: self.runtime.clone(),
            params,
            closed: self.closed.child_token(),
            registry: self.registry.clone(),
            closing: tokio::sync::Mutex::default(),
            owned: Mutex::default(),
            state: Mutex::new(open),
        }
        .register()
    }

    fn register(self) -> Arc<ConnectionPool> {
        let pool = Arc::new(self);
        pool.registry.pools.add(&pool);
        // A close that has begun may have missed it.
        if pool.closed.is_cancelled() {
            pool.release();
        }
        pool
    }

    /// Makes the pool, its sessions and the pools derived from it keep a temporary copy. `lease` is given the one that
    /// the pool has kept so far.
    pub(super) fn keep_copy(&self, lease: impl FnOnce(Option<Arc<CopyLease>>) -> CopyLease) {
        if let Some(open) = &mut *self.state.lock() {
            open.copy = Some(Arc::new(lease(open.copy.take())));
        }
    }

    /// A clean connection, used before or new.
    pub(super) async fn take(&self) -> Result<Arc<Connection>> {
        match self.take_up_to_date() {
            Some(connection) => Ok(connection),
            None => self.take_waiting().await,
        }
    }

    fn take_up_to_date(&self) -> Option<Arc<Connection>> {
        let mut state = self.state.lock();
        let OpenPool { idle, gateway, .. } = state.as_mut()?;
        idle.pop_if(|connection| connection.is_up_to_date(gateway))
    }

    #[crate::boxed]
    async fn take_waiting(&self) -> Result<Arc<Connection>> {
        match self.closed.run_until_cancelled(self.check_idle_or_connect()).await {
            Some(taken) if !self.closed.is_cancelled() => taken,
            _ => Err(database_closed_error()),
        }
    }

    async fn check_idle_or_connect(&self) -> Result<Arc<Connection>> {
        let gateway = self.gateway()?;
        while let Some(connection) = self.with_open(|open| open.idle.pop())? {
            if connection.check_login(&gateway, &self.params).await {
                return Ok(connection);
            }
        }
        let copy = self.with_open(|open| open.copy.clone())?;
        let connection = Arc::new(Connection::open(gateway, self.params.clone(), self.closed.clone(), copy).await?);
        self.registry.connections.add(&connection);
        Ok(connection)
    }

    /// Takes a clean connection back.
    pub(super) fn keep_idle(&self, connection: Arc<Connection>) {
        if let Some(open) = &mut *self.state.lock()
            && open.idle.len() < MAX_IDLE_CONNECTIONS
        {
            open.idle.push(connection);
        }
    }

    /// Ends all sessions, and stops the node if the database owns it. A second call does nothing.
    #[crate::boxed]
    pub(super) async fn close(&self) -> Result<()> {
        let _closing = self.closing.lock().await;
        let gateway = self.gateway();
        let shared = self.with_open(|open| open.node.embedded_state());
        self.closed.cancel();
        if let Ok(shared) = shared {
            shared.served.close(self).await;
        }
        let owned = self.owned.lock().take();
        match (owned, gateway) {
            (Some(node), _) => return node.shutdown().await,
            (None, Ok(gateway)) => self.registry.end_closed(&gateway).await,
            (None, Err(_)) => {}
        }
        Ok(())
    }

    /// Drops the idle connections, and lets go of the node.
    fn release(&self) {
        let open = self.state.lock().take();
        drop(open);
    }

    fn with_open<T>(&self, read: impl FnOnce(&mut OpenPool) -> T) -> Result<T> {
        self.state.lock().as_mut().map(read).ok_or_else(database_closed_error)
    }

    /// The gateway from which this database's sessions are made.
    pub(super) fn gateway(&self) -> Result<Arc<Gateway>> {
        self.with_open(|open| open.gateway.clone())
    }

    /// The node that the database runs on.
    pub(super) fn host_node(&self) -> Result<Node> {
        self.with_open(|open| open.node.clone())
    }

    /// The node that the database owns.
    pub(super) fn owned_node(&self) -> Option<Node> {
        self.owned.lock().clone()
    }
}

/// The role, database and settings of a handle, unless its builder says otherwise.
pub(super) fn default_params() -> StartupParams {
    StartupParams { settings: vec![("application_name".to_owned(), "quorate".to_owned())], ..StartupParams::default() }
}

pub(super) fn database_closed_error() -> Error {
    Error::of_kind(ErrorKind::Closed, "the database is closed")
}
