//! Accepts HTTP connections and gives each a task.

use super::certificate::HttpCertificates;
use super::console::Demo;
use super::logins::ConsoleLogins;
use super::probes::HealthProbes;
use super::routes::{self, HttpPeer};
use super::slots::{ConnectionSlot, ConnectionSlots};
use super::ticket::ConsoleKey;
use crate::error::{Error, ErrorKind, Result};
use crate::node::Node;
use crate::server::{ServerCertificates, ServerOptions};
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::{TokioIo, TokioTimer};
use quorate_net::runtime::Runtime;
use quorate_types::interrupt::{LONG_WORK_THRESHOLD, allow_thread_handover};
use std::convert::Infallible;
use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;
use tokio::net::{TcpListener, TcpStream};
use tokio_rustls::TlsAcceptor;
use tokio_util::either::Either;
use tokio_util::sync::{CancellationToken, DropGuard};

/// How long a client may take for its handshake, and for the head of each request.
const HEADER_TIMEOUT: Duration = Duration::from_secs(10);
/// Pause after the system refused a connection.
const ACCEPT_RETRY_PAUSE: Duration = Duration::from_millis(50);
/// The first byte of TLS.
const TLS_HANDSHAKE_BYTE: u8 = 0x16;

/// Serves `/metrics`, `/livez`, `/readyz` and the console of a node, until it is dropped.
///
/// ```no_run
/// # async fn example(node: quorate::Node) -> quorate::Result<()> {
/// use quorate::{http::HttpListener, server::ServerOptions};
/// let listener = HttpListener::bind(([127, 0, 0, 1], 7480).into(), &node, &ServerOptions::default()).await?;
/// println!("console: {}", listener.key().login_url());
/// # Ok(())
/// # }
/// ```
#[derive(Debug)]
pub struct HttpListener {
    address: SocketAddr,
    key: ConsoleKey,
    _stop: DropGuard,
}

/// The node that pages come from.
pub(super) enum HostNode {
    Node(Node),
    /// Any node of the demo that runs, so that the console outlives each of them.
    Demo(Arc<dyn Demo>),
    /// A node that has not started yet.
    Starting,
}

/// The state that the connections of a listener share.
pub(super) struct HttpListenerState {
    pub(super) runtime: Runtime,
    pub(super) host: HostNode,
    /// Host names by which visitors may come.
    pub(super) names: Vec<String>,
    pub(super) is_loopback: bool,
    pub(super) logins: ConsoleLogins,
    pub(super) probes: HealthProbes,
    certificates: Option<HttpCertificates>,
}

impl HttpListenerState {
    pub(super) fn node(&self) -> Option<Node> {
        match &self.host {
            HostNode::Node(node) => Some(node.clone()),
            HostNode::Demo(demo) => demo.node(),
            HostNode::Starting => None,
        }
    }
}

impl HttpListener {
    /// Listens on `address`; port 0 takes a free one. Only the names and the certificate of `options` are used.
    ///
    /// # Errors
    /// [`ErrorKind::Config`] for an address that others can reach if there is no certificate; [`ErrorKind::Io`] if the port
    /// is taken.
    #[crate::boxed]
    pub async fn bind(address: SocketAddr, node: &Node, options: &ServerOptions) -> Result<HttpListener> {
        let certificates = ServerCertificates::new(&node.gateway(), options).await?;
        if !address.ip().to_canonical().is_loopback() && certificates.is_none() {
            let message = format!("cannot listen on {address}: other machines need TLS, and there is no certificate");
            return Err(Error::of_kind(ErrorKind::Config, message));
        }
        let certificates = certificates.map(|source| HttpCertificates::new(node, source));
        HttpListener::start(address, HostNode::Node(node.clone()), options.names.clone(), certificates).await
    }

    /// The console of `quorate demo`, on loopback.
    ///
    /// # Errors
    /// The port is taken.
    #[doc(hidden)]
    #[crate::boxed]
    pub async fn bind_demo(port: u16, demo: Arc<dyn Demo>) -> Result<HttpListener> {
        HttpListener::start((Ipv4Addr::LOCALHOST, port).into(), HostNode::Demo(demo), Vec::new(), None).await
    }

    /// Answers health checks for a node that is still starting: it lives, and is not ready. The port is free again as soon as
    /// the future is dropped.
    ///
    /// # Errors
    /// [`ErrorKind::Io`] if the port is taken.
    #[crate::boxed]
    pub async fn while_starting(address: SocketAddr) -> Result<Infallible> {
        let (socket, site, _) = HttpListener::open(address, HostNode::Starting, Vec::new(), None).await?;
        Ok(accept_all(socket, site).await)
    }

    async fn start(
        address: SocketAddr,
        host: HostNode,
        names: Vec<String>,
        certificates: Option<HttpCertificates>,
    ) -> Result<HttpListener> {
        let (socket, site, key) = HttpListener::open(address, host, names, certificates).await?;
        let (address, runtime, stop) = (socket.local_addr()?, site.runtime.clone(), CancellationToken::new());
        if !site.is_loopback {
            drop(runtime.spawn(stop.clone().run_until_cancelled_owned(keep_certificate_saved(site.clone(), address))));
        }
        drop(runtime.spawn(stop.clone().run_until_cancelled_owned(accept_all(socket, site))));
        Ok(HttpListener { address, key, _stop: stop.drop_guard() })
    }

    async fn open(
        address: SocketAddr,
        host: HostNode,
        names: Vec<String>,
        certificates: Option<HttpCertificates>,
    ) -> Result<(TcpListener, Arc<HttpListenerState>, ConsoleKey)> {
        let socket = TcpListener::bind(address).await.map_err(|error| {
            Error::of_kind(ErrorKind::Io, format!("cannot listen for HTTP on {address}: {error}")).with_source(error)
        })?;
        let (address, runtime) = (socket.local_addr()?, Runtime::real());
        let key = ConsoleKey::new(local_url(address), runtime.random_bytes());
        let site = Arc::new(HttpListenerState {
            logins: ConsoleLogins::new(runtime.clone(), key.clone(), address.port()),
            probes: HealthProbes::default(),
            is_loopback: address.ip().to_canonical().is_loopback(),
            runtime,
            host,
            names,
            certificates,
        });
        Ok((socket, site, key))
    }

    /// The address on which it listens.
    #[must_use]
    pub fn local_addr(&self) -> SocketAddr {
        self.address
    }

    /// The secret from which one-time addresses are made.
    #[must_use]
    pub fn key(&self) -> &ConsoleKey {
        &self.key
    }
}

async fn keep_certificate_saved(site: Arc<HttpListenerState>, address: SocketAddr) {
    if let Some(certificates) = &site.certificates {
        certificates.keep_saved(address.ip()).await;
    }
}

/// The address of the listener for a browser on this machine.
fn local_url(address: SocketAddr) -> String {
    let ip = match address.ip() {
        IpAddr::V4(ip) if ip.is_unspecified() => Ipv4Addr::LOCALHOST.into(),
        IpAddr::V6(ip) if ip.is_unspecified() => Ipv6Addr::LOCALHOST.into(),
        ip => ip,
    };
    let scheme = if ip.to_canonical().is_loopback() { "http" } else { "https" };
    format!("{scheme}://{}", SocketAddr::new(ip, address.port()))
}

/// Connections are tasks, so that a page which is being made delays no health check. They end with this one.
async fn accept_all(socket: TcpListener, site: Arc<HttpListenerState>) -> Infallible {
    let (slots, stop) = (ConnectionSlots::default(), CancellationToken::new());
    let _stop = stop.clone().drop_guard();
    loop {
        match socket.accept().await {
            Ok((stream, from)) => {
                let close = stop.child_token();
                let served = serve(stream, from, site.clone(), slots.take(from.ip(), close.clone()));
                let served = allow_thread_handover(close.run_until_cancelled_owned(served));
                drop(site.runtime.spawn(site.runtime.offload_after(LONG_WORK_THRESHOLD, served)));
                // Yield before the next accept, so that the new connection reads its request and a closed one frees its
                // descriptor.
                tokio::task::yield_now().await;
            }
            Err(error) => {
                tracing::warn!(%error, "an HTTP connection could not be accepted");
                site.runtime.sleep(ACCEPT_RETRY_PAUSE).await;
            }
        }
    }
}

async fn serve(socket: TcpStream, from: SocketAddr, site: Arc<HttpListenerState>, slot: ConnectionSlot) {
    let stream = match site.runtime.timeout(HEADER_TIMEOUT, accept_optional_tls(socket, &site)).await {
        Some(Ok(stream)) => stream,
        Some(Err(error)) => return tracing::debug!(%from, %error, "an HTTP client got no TLS"),
        None => return,
    };
    let visitor = HttpPeer { from: from.ip().to_canonical(), uses_tls: matches!(stream, Either::Right(_)) };
    let service = service_fn(|request| async {
        slot.set_busy(true);
        let answer = routes::handle_request(&site, visitor, request).await;
        slot.set_busy(false);
        Ok::<_, Infallible>(answer)
    });
    let mut builder = http1::Builder::new();
    builder.timer(TokioTimer::new()).header_read_timeout(HEADER_TIMEOUT).max_buf_size(64 << 10);
    if let Err(error) = builder.serve_connection(TokioIo::new(stream), service).await {
        tracing::debug!(%from, %error, "an HTTP connection ended");
    }
}

/// Runs a TLS handshake if the client begins one. One port serves both, since the probes of orchestrators speak plain
/// HTTP.
async fn accept_optional_tls(
    socket: TcpStream,
    site: &HttpListenerState,
) -> io::Result<Either<TcpStream, tokio_rustls::server::TlsStream<TcpStream>>> {
    socket.set_nodelay(true)?;
    let mut first = [0];
    socket.peek(&mut first).await?;
    let Some(certificates) = site.certificates.as_ref().filter(|_| first == [TLS_HANDSHAKE_BYTE]) else {
        return Ok(Either::Left(socket));
    };
    let shown =
        certificates.certificate_for(socket.local_addr()?.ip().to_canonical()).await.map_err(io::Error::other)?;
    let mut config = rustls::ServerConfig::clone(shown.acceptor.config());
    config.alpn_protocols = vec![b"http/1.1".to_vec()];
    TlsAcceptor::from(Arc::new(config)).accept(socket).await.map(Either::Right)
}
