//! From a socket to a session: the startup request, authentication, and connection limits.
//!
//! ```text
//!                        on this machine              elsewhere
//!    loopback listener    admitted, unless passwords   cannot connect
//!                         are required
//!   other listener       password                     TLS and password
//! ```
//! A pooler or a tunnel makes every client look local, so a listener that others can reach admits none without a
//! password.

use super::certificate::{LoadedCertificate, ServerCertificates};
use super::connection::{ClientConnection, send_fatal_error};
use super::descriptors::FdClientAllowance;
use super::disconnect::{ConnectionResult, Disconnect};
use super::input::MessageReader;
use super::options::ServerOptions;
use super::output::MessageWriter;
use super::password::{PasswordAuthenticator, UnverifiedLogin};
use super::registry::{ConnectionRegistry, RegistrationGuard};
use super::socket::split;
use super::startup::{ConnectionPurpose, NewClient, StartupParameters};
use crate::error::{Error, SqlState};
use crate::session::{Gateway, Session, StartupParams};
use quorate_exec::cluster::TrustPolicy;
use quorate_exec::monitor::ClientPeer;
use quorate_exec::settings::SettingUnit;
use socket2::{SockRef, TcpKeepalive};
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;
use tokio::net::TcpStream;
use tokio::time::Instant;

/// How long a client may be silent before TCP keep-alive probes begin: up to nine, at a sixth of this interval.
const TCP_KEEPALIVE_IDLE: Duration = Duration::from_secs(60);

/// The end of a connection that has no address.
const UNSPECIFIED_ADDRESS: SocketAddr = SocketAddr::new(IpAddr::V4(std::net::Ipv4Addr::UNSPECIFIED), 0);

/// The state needed to admit clients.
pub(super) struct ClientAdmission {
    pub(super) gateway: Arc<Gateway>,
    pub(super) options: ServerOptions,
    pub(super) registry: Arc<ConnectionRegistry>,
    /// None if there is no TLS.
    pub(super) certificates: Option<ServerCertificates>,
    pub(super) passwords: PasswordAuthenticator,
    pub(super) trust: TrustPolicy,
    /// The address that the listener is bound to.
    pub(super) address: IpAddr,
}

/// A client that has sent its startup request.
struct ConnectingClient {
    from: IpAddr,
    /// The client's end of the connection, and the server's.
    ends: [SocketAddr; 2],
    shown: Option<Arc<LoadedCertificate>>,
    /// The deadline for authentication.
    deadline: Instant,
    room: FdClientAllowance,
}

/// A connection whose session has started.
struct OpenedConnection {
    input: MessageReader,
    session: Session,
    place: RegistrationGuard,
    replicates: bool,
}

/// Serves a trusted client of a simulated node, which has no sockets, until either side ends the connection.
#[doc(hidden)]
#[crate::boxed]
pub async fn serve_simulated(gateway: Arc<Gateway>, stream: Box<dyn quorate_pgclient::ByteStream>) {
    let (options, passwords) = (ServerOptions::default(), PasswordAuthenticator::new(gateway.clone()));
    let registry = Arc::new(ConnectionRegistry::new(&options));
    let entry = ClientAdmission {
        gateway,
        options,
        registry,
        certificates: None,
        passwords,
        trust: TrustPolicy::Always,
        address: UNSPECIFIED_ADDRESS.ip(),
    };
    quorate_types::interrupt::allow_thread_handover(entry.receive(
        NewClient::local(stream),
        [UNSPECIFIED_ADDRESS; 2],
        FdClientAllowance::UNLIMITED,
    ))
    .await;
}

impl ClientAdmission {
    /// Serves a client until either side ends the connection.
    pub(super) async fn serve(&self, socket: TcpStream, room: FdClientAllowance) {
        if let Err(error) = socket.set_nodelay(true) {
            tracing::debug!(%error, "TCP_NODELAY was refused");
        }
        // A client that has lost power says nothing; its locks are free again after two and a half minutes.
        let alive = TcpKeepalive::new().with_time(TCP_KEEPALIVE_IDLE).with_interval(TCP_KEEPALIVE_IDLE / 6);
        if let Err(error) = SockRef::from(&socket).set_tcp_keepalive(&alive) {
            tracing::debug!(%error, "SO_KEEPALIVE was refused");
        }
        let ends = [socket.peer_addr(), socket.local_addr()].map(|address| address.unwrap_or(UNSPECIFIED_ADDRESS));
        match NewClient::new(socket) {
            Ok(arrival) => self.receive(arrival, ends, room).await,
            Err(_) => tracing::debug!("a client was gone at once"),
        }
    }

    async fn receive(&self, mut arrival: NewClient, ends: [SocketAddr; 2], room: FdClientAllowance) {
        let (runtime, timeout) = (&self.gateway.runtime, self.options.startup_timeout);
        let deadline = runtime.now() + timeout;
        let Some(purpose) = runtime.timeout(timeout, arrival.negotiate(self.certificates.as_ref())).await else {
            return tracing::debug!("a client did not say who it is in time");
        };
        let Some(socket) = arrival.socket else { return };
        let (read, write) = split(socket);
        let (input, mut output) = (MessageReader::new(read, self.options.max_message_bytes), MessageWriter::new(write));
        let client = ConnectingClient { from: arrival.from, ends, shown: arrival.shown, deadline, room };
        let opened = match purpose {
            Ok(ConnectionPurpose::Session(wish)) => self.open(wish, &client, input, &mut output).await.map(Some),
            Ok(ConnectionPurpose::Cancel { process_id, secret }) => {
                self.gateway.cancel(process_id, secret).await;
                // The client waits for the connection to close, and with TLS for an orderly shutdown.
                output.close().await.map(|()| None)
            }
            Err(ending) => Err(ending),
        };
        match opened {
            Ok(None) => {}
            Ok(Some(OpenedConnection { input, session, place, replicates })) => {
                ClientConnection::new(input, output, session, place.seat.clone(), replicates).serve().await;
            }
            Err(Disconnect::Gone) => {}
            Err(Disconnect::Fatal(error)) => {
                if send_fatal_error(&mut output, &error).await.is_err() {
                    tracing::debug!("a refused client was gone");
                }
            }
        }
    }

    async fn open(
        &self,
        wish: StartupParameters,
        client: &ConnectingClient,
        mut input: MessageReader,
        output: &mut MessageWriter,
    ) -> ConnectionResult<OpenedConnection> {
        if wish.newer_minor || !wish.unsupported.is_empty() {
            output.negotiate_protocol_version(&wish.unsupported);
        }
        client.room.check(0).map_err(Disconnect::Fatal)?;
        let (user, database, settings) = (wish.user, wish.database, wish.settings);
        let params = StartupParams { user: user.clone(), database, settings, process_id: 0 };
        let mut session = Session::new(self.gateway.clone(), params);
        if self.needs_password().await.map_err(Disconnect::Fatal)? {
            self.check(&user, client, &session, &mut input, output).await?;
        }
        output.authentication_ok();
        let [own, server] = client.ends;
        let from = SocketAddr::new(client.from, own.port());
        session.set_peer(
            ClientPeer { client: from, server_port: server.port(), uses_tls: client.shown.is_some() },
            server.ip(),
        );
        session.set_reported_parameter("listen_addresses", self.address.to_string());
        session.set_reported_parameter("port", server.port().to_string());
        session.set_reported_parameter(
            "authentication_timeout",
            SettingUnit::Seconds.show(self.options.startup_timeout.as_secs_f64().ceil()),
        );
        session.set_reported_parameter("ssl", if self.certificates.is_some() { "on" } else { "off" });
        session.set_reported_parameter("max_connections", self.options.max_connections.to_string());
        session.set_reported_parameter(
            "superuser_reserved_connections",
            self.options.superuser_reserved_sessions().to_string(),
        );
        session.start().await.map_err(Disconnect::Fatal)?;
        if wish.replicates {
            session.check_replication_privilege().map_err(Disconnect::Fatal)?;
        }
        let standing = session.connection_limit_info();
        client
            .room
            .check(if standing.superuser { 0 } else { self.options.superuser_reserved_sessions() })
            .map_err(Disconnect::Fatal)?;
        let entered = self.registry.register(standing, session.cancel_handle(), &self.gateway.runtime);
        let place = entered.map_err(Disconnect::Fatal)?;
        let (process_id, secret) = session.key();
        output.backend_key_data(process_id, secret);
        Ok(OpenedConnection { input, session, place, replicates: wish.replicates })
    }

    async fn needs_password(&self) -> Result<bool, Error> {
        match self.trust {
            TrustPolicy::Never => Ok(true),
            TrustPolicy::AsTheCluster => {
                self.gateway.cluster.requires_password().await.map_err(|error| self.gateway.client_facing_error(error))
            }
            TrustPolicy::Always => Ok(false),
        }
    }

    /// Returns once the client has authenticated.
    async fn check(
        &self,
        role: &str,
        client: &ConnectingClient,
        session: &Session,
        input: &mut MessageReader,
        output: &mut MessageWriter,
    ) -> ConnectionResult<()> {
        if client.shown.is_none() && !client.from.is_loopback() {
            let message =
                format!("connections from other machines need TLS: host \"{}\", user \"{role}\"", client.from);
            let hint = "Connect with sslmode=verify-full, and the certificate that `quorate cluster ca` prints.";
            let error = Error::new(SqlState::INVALID_AUTHORIZATION_SPECIFICATION, message);
            return Err(Disconnect::Fatal(error.with_hint(hint)));
        }
        let runtime = &self.gateway.runtime;
        let claim = UnverifiedLogin { role, from: client.from, shown: client.shown.as_deref() };
        let left = client.deadline.saturating_duration_since(runtime.now());
        match runtime.timeout(left, self.passwords.check(&claim, session, input, output)).await {
            Some(checked) => checked,
            None => {
                let message = "canceling authentication due to timeout";
                Err(Disconnect::Fatal(Error::new(SqlState::QUERY_CANCELED, message)))
            }
        }
    }
}
