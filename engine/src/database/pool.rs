//! The pool of a database's connections, and the parts from which new ones are made.

use super::connection::Connection;
use crate::error::{Error, ErrorKind, Result};
use crate::node::Node;
use crate::session::{Gateway, Session, StartupParams};
use parking_lot::Mutex;
use quorate_net::runtime::Runtime;
use std::sync::{Arc, Weak};
use tokio_util::sync::CancellationToken;

/// Maximum number of idle connections that are kept.
const MAX_IDLE_CONNECTIONS: usize = 64;

/// The state that all clones of a [`super::Database`] share.
pub(super) struct ConnectionPool {
    pub(super) runtime: Runtime,
    /// The role, database and settings of every session.
    pub(super) params: StartupParams,
    /// Cancelled when this handle closes, or the one that it came from.
    pub(super) closed: CancellationToken,
    /// Held for moments only.
    state: Mutex<PoolState>,
}

#[derive(Default)]
struct PoolState {
    /// Gone once the database is closed.
    gateway: Option<Arc<Gateway>>,
    /// The node, if it belongs to this database.
    node: Option<Node>,
    /// The node, also if it does not belong to this database.
    host: Option<Node>,
    idle: Vec<Arc<Connection>>,
    /// The pools of this database for other roles; they close with this one.
    of_roles: Vec<Weak<ConnectionPool>>,
}

impl ConnectionPool {
    /// `owned`: the node stops with the database.
    pub(super) fn new(node: &Node, owned: bool, user: String, database: String) -> ConnectionPool {
        let gateway = node.gateway();
        let runtime = gateway.runtime.clone();
        let (host, node) = (Some(node.clone()), owned.then(|| node.clone()));
        let state = Mutex::new(PoolState { gateway: Some(gateway), node, host, ..PoolState::default() });
        let settings = vec![("application_name".to_owned(), "quorate".to_owned())];
        let params = StartupParams { user, database, settings, process_id: 0 };
        ConnectionPool { runtime, params, closed: CancellationToken::new(), state }
    }

    /// A pool for another role on the same node, which it does not own.
    pub(super) fn for_role(&self, user: String) -> Arc<ConnectionPool> {
        let mut state = self.state.lock();
        let pool = Arc::new(ConnectionPool {
            runtime: self.runtime.clone(),
            params: StartupParams { user, ..self.params.clone() },
            closed: self.closed.child_token(),
            state: Mutex::new(PoolState {
                gateway: state.gateway.clone(),
                host: state.host.clone(),
                ..PoolState::default()
            }),
        });
        state.of_roles.retain(|pool| pool.strong_count() > 0);
        state.of_roles.push(Arc::downgrade(&pool));
        pool
    }

    /// A clean connection, used before or new.
    pub(super) async fn take(&self) -> Result<Arc<Connection>> {
        let idle = self.state.lock().idle.pop();
        match idle {
            Some(connection) => Ok(connection),
            None => self.connect().await,
        }
    }

    #[crate::boxed]
    async fn connect(&self) -> Result<Arc<Connection>> {
        let gateway = self.gateway()?;
        let mut session = Session::new(gateway.clone(), self.params.clone());
        session.start().await?;
        Ok(Arc::new(Connection::new(session, gateway)))
    }

    /// The gateway from which this database's sessions are made.
    pub(super) fn gateway(&self) -> Result<Arc<Gateway>> {
        self.state.lock().gateway.clone().ok_or_else(database_closed_error)
    }

    /// Takes a connection back if it is clean; otherwise drops it, which rolls back its transaction.
    pub(super) fn return_connection(&self, mut connection: Arc<Connection>) {
        if !Arc::get_mut(&mut connection).is_some_and(Connection::recycle) {
            return;
        }
        let mut state = self.state.lock();
        if state.gateway.is_some() && state.idle.len() < MAX_IDLE_CONNECTIONS {
            state.idle.push(connection);
        }
    }

    /// Drops all connections, and stops the node if the database owns it. A second call does nothing.
    #[crate::boxed]
    pub(super) async fn close(&self) -> Result<()> {
        self.closed.cancel();
        let (node, gateway, idle, of_roles) = {
            let mut state = self.state.lock();
            let of_roles = std::mem::take(&mut state.of_roles);
            state.host = None;
            (state.node.take(), state.gateway.take(), std::mem::take(&mut state.idle), of_roles)
        };
        for pool in of_roles.iter().filter_map(Weak::upgrade) {
            pool.close().await?;
        }
        drop(idle);
        drop(gateway);
        match node {
            Some(node) => node.shutdown().await,
            None => Ok(()),
        }
    }

    /// The node that the database runs on.
    pub(super) fn host_node(&self) -> Result<Node> {
        self.state.lock().host.clone().ok_or_else(database_closed_error)
    }

    /// The node that the database owns.
    pub(super) fn owned_node(&self) -> Option<Node> {
        self.state.lock().node.clone()
    }
}

fn database_closed_error() -> Error {
    Error::of_kind(ErrorKind::Closed, "the database is closed")
}
