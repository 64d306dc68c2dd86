//! Accepts connections and gives each a task.
//!
//! Shutting down goes in steps: no new connections; sessions outside of a transaction are told 57P01 and end; the others may
//! finish within a grace period; then what runs is cancelled; then tasks that still live are dropped.

use super::descriptors::{self, FdClientAllowance};
use super::hosting::connection_task;
use super::login::{ClientAdmission, SecretLogin};
use super::options::ServerOptions;
use crate::error::{Error, ErrorKind, Result};
use crate::session::Gateway;
use futures::StreamExt;
use futures::stream::FuturesUnordered;
use quorate_exec::cluster::TrustPolicy;
use quorate_net::runtime::JoinHandle;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use tokio::net::{TcpListener, TcpSocket, TcpStream};
use tokio::sync::Semaphore;
use tokio_util::sync::CancellationToken;

/// Connections that the system keeps until they are accepted; it may allow fewer. A client that finds no room there
/// tries again only after a second or more.
const MAX_BACKLOG_CONNECTIONS: u32 = 65_535;
/// How long cancelled sessions have to tell their clients.
const SHUTDOWN_GRACE: Duration = Duration::from_secs(1);
/// Pause after the system refused a connection (out of file handles, say).
const ACCEPT_RETRY_PAUSE: Duration = Duration::from_millis(50);

/// A listener for PostgreSQL clients. Dropping it ends the connections; [`Listener::shutdown`] does so gracefully.
pub struct Listener {
    address: SocketAddr,
    proxy_address: Option<SocketAddr>,
    shared: Arc<ListenerState>,
    task: Option<JoinHandle<()>>,
}

#[derive(quorate_derive::SendSync)]
struct ListenerState {
    entry: ClientAdmission,
    first_password: OnceLock<String>,
    /// For sockets that came when the process had no file descriptors to spare.
    surplus: Arc<Semaphore>,
    stop_accepting: CancellationToken,
    drop_connections: CancellationToken,
}

/// The ports of a listener.
struct Ports {
    direct: TcpListener,
    /// The port for load balancers.
    proxy: Option<TcpListener>,
}

impl Ports {
    /// The next connection, and whether it has come to the port for load balancers.
    async fn accept(&self) -> std::io::Result<(TcpStream, bool)> {
        let Some(proxy) = &self.proxy else { return Ok((self.direct.accept().await?.0, false)) };
        // The direct port goes first, so that an operator gets in beside a flood from the balancers.
        tokio::select! {
            biased;
            accepted = self.direct.accept() => Ok((accepted?.0, false)),
            accepted = proxy.accept() => Ok((accepted?.0, true)),
        }
    }
}

impl Listener {
    /// Listens on `address` (port 0 takes a free port) for sessions of a node. On a loopback address every client is
    /// trusted, unless [`ServerOptions::require_passwords`] or the cluster's `require_password` says otherwise. On others each
    /// client needs a password, and TLS if it comes from elsewhere; see [`Listener::first_password`].
    ///
    /// `gateway` is `node.gateway()`. For clients inside the program, [`crate::Database::serve`] is shorter.
    ///
    /// # Errors
    /// [`ErrorKind::Config`] for an address that others can reach if there is no certificate for TLS, and for names and files
    /// that do not yield one; [`ErrorKind::Io`] if the port is taken.
    #[crate::boxed]
    pub async fn bind(address: SocketAddr, gateway: Arc<Gateway>, options: ServerOptions) -> Result<Listener> {
        let entry = ClientAdmission::new(address, gateway, options).await?;
        let direct = bind_port(address)?;
        let proxy = entry.options.proxy.as_ref().map(|proxy| bind_port(proxy.address)).transpose()?;
        entry.gateway.cluster.note_listener(entry.trust);
        Listener::serve(Ports { direct, proxy }, entry)
    }

    /// Listens on a free loopback port, for clients that know one of these secrets.
    pub(crate) fn bind_private(gateway: Arc<Gateway>, secrets: Vec<SecretLogin>) -> Result<Listener> {
        let direct = bind_port((Ipv4Addr::LOCALHOST, 0).into())?;
        Listener::serve(Ports { direct, proxy: None }, ClientAdmission::private(gateway, secrets))
    }

    fn serve(ports: Ports, entry: ClientAdmission) -> Result<Listener> {
        let address = ports.direct.local_addr()?;
        let proxy_address = ports.proxy.as_ref().map(TcpListener::local_addr).transpose()?;
        let shared = Arc::new(ListenerState {
            surplus: Arc::new(Semaphore::new(descriptors::MAX_EXCESS_CONNECTIONS)),
            entry,
            first_password: OnceLock::new(),
            stop_accepting: CancellationToken::new(),
            drop_connections: CancellationToken::new(),
        });
        let runtime = shared.entry.gateway.runtime.clone();
        let task = runtime.spawn(accept_all(ports, shared.clone()));
        Ok(Listener { address, proxy_address, shared, task: Some(task) })
    }

    /// The address on which it listens.
    #[must_use]
    pub fn local_addr(&self) -> SocketAddr {
        self.address
    }

    /// The address of its port for load balancers, if [`ServerOptions::proxy`] asks for one.
    #[must_use]
    pub fn proxy_addr(&self) -> Option<SocketAddr> {
        self.proxy_address
    }

    /// The number of open sessions.
    #[must_use]
    pub fn sessions(&self) -> usize {
        self.shared.entry.registry.len()
    }

    /// Whether clients need a password here even if the cluster requires none.
    #[must_use]
    pub fn needs_passwords(&self) -> bool {
        self.shared.entry.trust == TrustPolicy::Never
    }

    /// The gateway that sets the first password, and the cell that keeps it.
    pub(super) fn first(&self) -> (&Arc<Gateway>, &OnceLock<String>) {
        (&self.shared.entry.gateway, &self.shared.first_password)
    }

    /// Ends all connections; open transactions have `grace` to finish. No task is left when this returns.
    #[crate::boxed]
    pub async fn shutdown(mut self, grace: Duration) {
        let Some(mut task) = self.task.take() else { return };
        let (shared, runtime) = (self.shared.clone(), self.shared.entry.gateway.runtime.clone());
        shared.stop_accepting.cancel();
        shared.entry.registry.drain();
        if runtime.timeout(grace, &mut task).await.is_some() {
            return;
        }
        shared.entry.registry.terminate_all();
        if runtime.timeout(SHUTDOWN_GRACE, &mut task).await.is_some() {
            return;
        }
        self.task = Some(task);
        self.abort().await;
    }

    /// Cuts all connections off at once. No task is left when this returns.
    pub(crate) async fn abort(mut self) {
        self.shared.stop_accepting.cancel();
        self.shared.entry.registry.terminate_all();
        self.shared.drop_connections.cancel();
        if let Some(task) = self.task.take()
            && let Err(error) = task.await
        {
            tracing::error!(%error, "the SQL listener ended badly");
        }
    }
}

impl Drop for Listener {
    fn drop(&mut self) {
        self.shared.stop_accepting.cancel();
        if self.task.is_some() {
            self.shared.drop_connections.cancel();
        }
    }
}

impl std::fmt::Debug for Listener {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Listener").field("address", &self.address).finish_non_exhaustive()
    }
}

fn bind_port(address: SocketAddr) -> Result<TcpListener> {
    let bind = || {
        let socket = if address.is_ipv4() { TcpSocket::new_v4() } else { TcpSocket::new_v6() }?;
        socket.set_reuseaddr(true)?;
        socket.bind(address)?;
        socket.listen(MAX_BACKLOG_CONNECTIONS)
    };
    bind().map_err(|error| bind_error(address, error))
}

fn bind_error(address: SocketAddr, error: std::io::Error) -> Error {
    let message = match error.kind() {
        std::io::ErrorKind::AddrInUse => format!("cannot listen on {address}: the port is taken"),
        _ => format!("cannot listen on {address}: {error}"),
    };
    let hint = "Choose another port, or stop the program that uses this one.";
    Error::of_kind(ErrorKind::Io, message).with_hint(hint).with_source(error)
}

/// Accepts until told to stop, then waits for the connections. Owns their tasks.
async fn accept_all(ports: Ports, shared: Arc<ListenerState>) {
    let mut connections = FuturesUnordered::new();
    loop {
        tokio::select! {
            biased;
            () = shared.stop_accepting.cancelled() => break,
            Some(ended) = connections.next() => log_panic(ended),
            accepted = accept(&ports, &shared) => connections.extend(accepted),
        }
    }
    drop(ports);
    loop {
        tokio::select! {
            biased;
            ended = connections.next() => match ended {
                Some(ended) => log_panic(ended),
                None => return,
            },
            () = shared.drop_connections.cancelled() => break,
        }
    }
    connections.iter().for_each(JoinHandle::abort);
    while let Some(ended) = connections.next().await {
        log_panic(ended);
    }
}

fn log_panic(ended: std::result::Result<(), tokio::task::JoinError>) {
    if let Err(error) = ended
        && error.is_panic()
    {
        tracing::error!(%error, "a SQL connection panicked; its client was cut off");
    }
}

/// Accepts one connection and starts its task.
async fn accept(ports: &Ports, shared: &Arc<ListenerState>) -> Option<JoinHandle<()>> {
    let runtime = &shared.entry.gateway.runtime;
    let place = shared.entry.reserve_place().await;
    let surplus = shared.surplus.clone().acquire_owned().await.ok()?;
    let (stream, is_proxied) = match ports.accept().await {
        Ok(accepted) => accepted,
        Err(error) => {
            tracing::warn!(%error, "a connection could not be accepted");
            runtime.sleep(ACCEPT_RETRY_PAUSE).await;
            return None;
        }
    };
    let (shared, room) = (shared.clone(), FdClientAllowance::for_socket(&stream));
    let surplus = room.is_used_up().then_some(surplus);
    let served = async move {
        quorate_types::interrupt::allow_thread_handover(shared.entry.serve(stream, is_proxied, place, room)).await;
        drop(surplus);
    };
    Some(runtime.spawn(connection_task(runtime, served)))
}
