//! Decides whether and how a client logs in, and starts its session.
//!
//! ```text
//!                       on this machine                           elsewhere
//!   loopback listener   admitted, unless passwords are required   cannot connect
//!   other listener      password                                  TLS and password
//!   through a balancer  TLS and password                          TLS and password
//!   private listener    one of its own secrets                    cannot connect
//! ```
//! A pooler or a tunnel makes every client look local, so a listener that others can reach admits none without a
//! password. If the cluster has access rules, the matching rule decides between a password, a certificate and a
//! refusal, also on a loopback listener. Only the local clients of [`TrustPolicy::Always`] are exempt from them.

use super::certificate::ServerCertificates;
use super::client_certificate::ClientAuthorities;
use super::password::{PasswordAuthenticator, UnverifiedLogin};
use super::pending::{PendingLogin, PendingLogins};
use super::secret::SecretLogin;
use super::startup::{ClientOrigin, ConnectionPurpose, NewClient, StartupParameters};
use crate::error::{Error, ErrorKind, SqlState};
use crate::server::connection::{ClientConnection, send_fatal_error};
use crate::server::descriptors::FdClientAllowance;
use crate::server::disconnect::{ConnectionResult, Disconnect};
use crate::server::input::MessageReader;
use crate::server::options::{ProxyOptions, ServerOptions};
use crate::server::output::MessageWriter;
use crate::server::registry::{ConnectionRegistry, RegistrationGuard};
use crate::server::socket::split;
use crate::session::{Gateway, Session, StartupParams};
use quorate_exec::audit::{AuditEvent, AuditLine};
use quorate_exec::cluster::TrustPolicy;
use quorate_exec::hba::{AuthMethod, HbaConnection, IpNetwork};
use quorate_exec::monitor::ClientPeer;
use quorate_exec::settings::SettingUnit;
use socket2::{SockRef, TcpKeepalive};
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::time::Duration;
use tokio::net::TcpStream;
use tokio::sync::OwnedSemaphorePermit;
use tokio::time::Instant;

/// How long a client may be silent before TCP keep-alive probes begin: up to nine, at a sixth of this interval.
const TCP_KEEPALIVE_IDLE: Duration = Duration::from_secs(60);

/// The state needed to admit clients.
pub(in crate::server) struct ClientAdmission {
    pub(in crate::server) gateway: Arc<Gateway>,
    pub(in crate::server) options: ServerOptions,
    pub(in crate::server) registry: Arc<ConnectionRegistry>,
    pending: PendingLogins,
    /// None if there is no TLS.
    certificates: Option<ServerCertificates>,
    /// None if clients are not asked for certificates.
    authorities: Option<ClientAuthorities>,
    /// The networks from which the PROXY protocol is accepted.
    balancers: Vec<IpNetwork>,
    passwords: PasswordAuthenticator,
    /// The only logins of a private listener; `None` for any other.
    secrets: Option<Vec<SecretLogin>>,
    /// The trust in clients that come through no load balancer.
    pub(in crate::server) trust: TrustPolicy,
    /// The address that the listener is bound to.
    address: IpAddr,
}

/// A client that has sent its startup request.
struct ConnectingClient {
    origin: ClientOrigin,
    pending: PendingLogin,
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
    let entry = ClientAdmission::plain(gateway, Ipv4Addr::UNSPECIFIED, TrustPolicy::Always);
    let place = entry.reserve_place().await;
    let served = entry.receive(NewClient::local(stream), place, FdClientAllowance::UNLIMITED);
    quorate_types::interrupt::allow_thread_handover(served).await;
}

impl ClientAdmission {
    /// An admission with the default options, and without TLS.
    fn plain(gateway: Arc<Gateway>, address: Ipv4Addr, trust: TrustPolicy) -> ClientAdmission {
        let options = ServerOptions::default();
        ClientAdmission {
            registry: Arc::new(ConnectionRegistry::new(&options)),
            pending: PendingLogins::new(gateway.runtime.clone()),
            certificates: None,
            authorities: None,
            balancers: Vec::new(),
            passwords: PasswordAuthenticator::new(gateway.clone()),
            secrets: None,
            trust,
            address: address.into(),
            gateway,
            options,
        }
    }

    /// The admission of a private listener.
    pub(in crate::server) fn private(gateway: Arc<Gateway>, secrets: Vec<SecretLogin>) -> ClientAdmission {
        let plain = ClientAdmission::plain(gateway, Ipv4Addr::LOCALHOST, TrustPolicy::Never);
        ClientAdmission { secrets: Some(secrets), ..plain }
    }

    /// The admission of a listener on `address`, with its certificates loaded.
    pub(in crate::server) async fn new(
        address: SocketAddr,
        gateway: Arc<Gateway>,
        options: ServerOptions,
    ) -> Result<ClientAdmission, Error> {
        let is_far = !address.ip().to_canonical().is_loopback();
        let balancers = options.proxy.as_ref().map(parse_balancers).transpose()?.unwrap_or_default();

        // Load the certificates.
        let certificates = ServerCertificates::new(&gateway, &options).await?;
        if certificates.is_none() && (is_far || options.proxy.is_some() || options.client_authority.is_some()) {
            let message = format!("cannot listen on {address}: other machines need TLS, and there is no certificate");
            let hint = "Give the node a network, or the listener a certificate; or listen on 127.0.0.1.";
            return Err(Error::of_kind(ErrorKind::Config, message).with_hint(hint));
        }
        let authorities = match options.client_authority.clone() {
            Some(files) => Some(ClientAuthorities::load(gateway.runtime.clone(), files).await?),
            None => None,
        };

        // A port for load balancers makes the node one that others can reach. Only `trust_loopback` outweighs that.
        let trust = if is_far || options.require_passwords {
            TrustPolicy::Never
        } else if options.trust_loopback {
            TrustPolicy::Always
        } else if options.proxy.is_some() {
            TrustPolicy::Never
        } else {
            TrustPolicy::AsTheCluster
        };
        Ok(ClientAdmission {
            registry: Arc::new(ConnectionRegistry::new(&options)),
            pending: PendingLogins::new(gateway.runtime.clone()),
            certificates,
            authorities,
            balancers,
            passwords: PasswordAuthenticator::new(gateway.clone()),
            secrets: None,
            trust,
            address: address.ip(),
            gateway,
            options,
        })
    }

    /// Waits until there is room for another client that has not logged in.
    pub(in crate::server) async fn reserve_place(&self) -> OwnedSemaphorePermit {
        self.pending.reserve_place().await
    }

    /// Serves a client until either side ends the connection.
    pub(in crate::server) async fn serve(
        &self,
        socket: TcpStream,
        is_proxied: bool,
        place: OwnedSemaphorePermit,
        room: FdClientAllowance,
    ) {
        if let Err(error) = socket.set_nodelay(true) {
            tracing::debug!(%error, "TCP_NODELAY was refused");
        }
        // A client that has lost power says nothing; its locks are free again after two and a half minutes.
        let alive = TcpKeepalive::new().with_time(TCP_KEEPALIVE_IDLE).with_interval(TCP_KEEPALIVE_IDLE / 6);
        if let Err(error) = SockRef::from(&socket).set_tcp_keepalive(&alive) {
            tracing::debug!(%error, "SO_KEEPALIVE was refused");
        }
        match NewClient::new(socket, is_proxied) {
            Ok(arrival) => self.receive(arrival, place, room).await,
            Err(_) => tracing::debug!("a client was gone at once"),
        }
    }

    async fn receive(&self, mut arrival: NewClient, place: OwnedSemaphorePermit, room: FdClientAllowance) {
        // Learn who the client is, and what it wants.
        let deadline = self.gateway.runtime.now() + self.options.startup_timeout;
        let pending = self.pending.add(arrival.origin.from.ip(), place);
        let negotiated = self.while_pending(deadline, &pending, pin!(self.negotiate(&mut arrival, &pending))).await;
        let Ok(purpose) = negotiated else {
            return tracing::debug!("a client did not say who it is in time");
        };
        if let Err(Disconnect::Fatal(error)) = &purpose {
            log_refused_login(&arrival.origin, None, error);
        }

        // Start a session, or pass a cancel request on.
        let Some(socket) = arrival.socket else { return };
        let (read, write) = split(socket);
        let input = MessageReader::new(read, self.options.max_message_bytes);
        let mut output = MessageWriter::new(write);
        let client = ConnectingClient { origin: arrival.origin, pending, deadline, room };
        let opened = match purpose {
            Ok(ConnectionPurpose::Session(wish)) => self.open(wish, client, input, &mut output).await.map(Some),
            Ok(ConnectionPurpose::Cancel { process_id, secret }) => {
                self.gateway.cancel(process_id, secret).await;
                // The client waits for the connection to close, and with TLS for an orderly shutdown.
                output.close().await.map(|()| None)
            }
            Err(ending) => Err(ending),
        };

        // Serve the session, or tell the client why there is none.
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

    /// Runs a step that waits for the client, until the time for its login is over or its place is needed.
    async fn while_pending<T>(
        &self,
        deadline: Instant,
        pending: &PendingLogin,
        step: Pin<&mut impl Future<Output = T>>,
    ) -> ConnectionResult<T> {
        let error = tokio::select! {
            biased;
            done = step => return Ok(done),
            () = pending.evicted() => {
                Error::new(SqlState::TOO_MANY_CONNECTIONS, "too many clients are logging in at the same time")
            }
            () = self.gateway.runtime.sleep_until(deadline) => {
                Error::new(SqlState::QUERY_CANCELED, "canceling authentication due to timeout")
            }
        };
        Err(Disconnect::Fatal(error))
    }

    /// Reads all up to the client's startup or cancel request.
    async fn negotiate(&self, arrival: &mut NewClient, pending: &PendingLogin) -> ConnectionResult<ConnectionPurpose> {
        if arrival.origin.is_proxied {
            let sender = arrival.origin.from.ip();
            if !self.balancers.iter().any(|network| network.contains(sender)) {
                let message = format!("this port is for load balancers, and host \"{sender}\" is not listed as one");
                return Err(Disconnect::Fatal(Error::new(SqlState::INVALID_AUTHORIZATION_SPECIFICATION, message)));
            }
            arrival.read_proxy_header().await?;
            pending.set_address(arrival.origin.from.ip());
        }
        arrival.negotiate(self.certificates.as_ref(), self.authorities.as_ref()).await
    }

    /// Logs a client in. Every login passes through here, whether it is accepted or refused.
    async fn open(
        &self,
        wish: StartupParameters,
        client: ConnectingClient,
        mut input: MessageReader,
        output: &mut MessageWriter,
    ) -> ConnectionResult<OpenedConnection> {
        if wish.newer_minor || !wish.unsupported.is_empty() {
            output.negotiate_protocol_version(&wish.unsupported);
        }
        let secret = self.secret_of(&wish.user);
        let mut settings = secret.map(|secret| secret.settings.clone()).unwrap_or_default();
        settings.extend(wish.settings);
        let params =
            StartupParams { user: wish.user.clone(), database: wish.database.clone(), settings, process_id: 0 };
        let mut session = Session::new(self.gateway.clone(), params);
        session.waives_login_attribute = secret.is_some_and(|secret| secret.waives_login_attribute);
        let origin = &client.origin;
        let peer = ClientPeer { client: origin.from, server_port: origin.at.port(), uses_tls: origin.shown.is_some() };
        session.set_peer(peer, origin.at.ip());

        let admitted = async {
            client.room.check(0).map_err(Disconnect::Fatal)?;
            let method = self.authenticate(&wish.user, &client, &mut session, &mut input, output).await?;
            output.authentication_ok();
            let place = self.start_session(&mut session, &client, wish.replicates).await.map_err(Disconnect::Fatal)?;
            Ok((method, place))
        };
        let (method, place) = admitted.await.inspect_err(|ending| {
            if let Disconnect::Fatal(error) = ending {
                log_refused_login(origin, Some((&wish.user, &wish.database)), error);
            }
        })?;
        session.audit_login(method);
        let (process_id, secret) = session.key();
        output.backend_key_data(process_id, secret);
        Ok(OpenedConnection { input, session, place, replicates: wish.replicates })
    }

    /// Starts the session of an authenticated client, and takes a seat for it.
    async fn start_session(
        &self,
        session: &mut Session,
        client: &ConnectingClient,
        replicates: bool,
    ) -> Result<RegistrationGuard, Error> {
        let reserved = self.options.superuser_reserved_sessions();
        session.set_reported_parameter("listen_addresses", self.address.to_string());
        session.set_reported_parameter("port", client.origin.at.port().to_string());
        session.set_reported_parameter(
            "authentication_timeout",
            SettingUnit::Seconds.show(self.options.startup_timeout.as_secs_f64().ceil()),
        );
        session.set_reported_parameter("ssl", if self.certificates.is_some() { "on" } else { "off" });
        session.set_reported_parameter("max_connections", self.options.max_connections.to_string());
        session.set_reported_parameter("superuser_reserved_connections", reserved.to_string());
        session.start().await?;
        if replicates {
            session.check_replication_privilege()?;
        }
        let standing = session.connection_limit_info();
        client.room.check(if standing.superuser { 0 } else { reserved })?;
        self.registry.register(standing, session.cancel_handle(), &self.gateway.runtime)
    }

    fn secret_of(&self, role: &str) -> Option<&SecretLogin> {
        self.secrets.iter().flatten().find(|secret| secret.role == role)
    }

    /// Returns once the client has authenticated, with PostgreSQL's name of the method.
    async fn authenticate(
        &self,
        role: &str,
        client: &ConnectingClient,
        session: &mut Session,
        input: &mut MessageReader,
        output: &mut MessageWriter,
    ) -> ConnectionResult<&'static str> {
        if self.secrets.is_none()
            && let Some(method) = self.method_without_password(role, &client.origin, session).await?
        {
            return Ok(method);
        }
        let checked = pin!(async {
            let verifier = match self.secret_of(role) {
                Some(secret) => secret.verifier(),
                // The client cannot know a new secret, so any other role fails as a wrong password does.
                None if self.secrets.is_some() => SecretLogin::new(role, &self.gateway.runtime).verifier(),
                None => self.passwords.stored_verifier(role, session).await.map_err(Disconnect::Fatal)?,
            };
            let claim = UnverifiedLogin { role, origin: &client.origin, pending: &client.pending };
            self.passwords.check(&claim, verifier, input, output).await
        });
        self.while_pending(client.deadline, &client.pending, checked).await??;
        Ok("scram-sha-256")
    }

    /// The method that admits a client without a password; `None` if the client must be asked for one.
    async fn method_without_password(
        &self,
        role: &str,
        origin: &ClientOrigin,
        session: &mut Session,
    ) -> ConnectionResult<Option<&'static str>> {
        let trust = if origin.is_proxied { TrustPolicy::Never } else { self.trust };
        let needs_password = match trust {
            TrustPolicy::Always => return Ok(Some("trust")),
            TrustPolicy::Never => true,
            TrustPolicy::AsTheCluster => {
                let required = self.gateway.cluster.requires_password().await;
                required.map_err(|error| Disconnect::Fatal(self.gateway.client_facing_error(error)))?
            }
        };

        // The rules may refuse the client, or ask more of it.
        let connection = HbaConnection {
            address: origin.from.ip(),
            uses_tls: origin.shown.is_some(),
            certificate_name: origin.certificate_name.clone(),
        };
        match session.check_hba_rules(connection).await.map_err(Disconnect::Fatal)? {
            Some(AuthMethod::Certificate) => return Ok(Some("cert")),
            None if !needs_password => return Ok(Some("trust")),
            Some(AuthMethod::Password) | None => {}
        }

        // A password from another machine needs TLS.
        if origin.shown.is_none() && !origin.is_local() {
            let message =
                format!("connections from other machines need TLS: host \"{}\", user \"{role}\"", origin.from.ip());
            let hint = "Connect with sslmode=verify-full, and the certificate that `quorate cluster ca` prints.";
            let error = Error::new(SqlState::INVALID_AUTHORIZATION_SPECIFICATION, message);
            return Err(Disconnect::Fatal(error.with_hint(hint)));
        }
        Ok(None)
    }
}

fn parse_balancers(proxy: &ProxyOptions) -> Result<Vec<IpNetwork>, Error> {
    let config_error =
        |message| Error::of_kind(ErrorKind::Config, message).with_hint("Name it as 10.0.0.9 or 10.0.0.0/28.");
    if proxy.balancers.is_empty() {
        return Err(config_error(format!("no load balancer may connect to {}", proxy.address)));
    }
    let parse = |text: &String| {
        text.parse().map_err(|_| config_error(format!("\"{text}\" is not the address of a load balancer")))
    };
    proxy.balancers.iter().map(parse).collect()
}

/// Logs a refusal, with the role and the database if the client has named them.
fn log_refused_login(origin: &ClientOrigin, names: Option<(&str, &str)>, error: &Error) {
    let (user, database) = names.unzip();
    let address = Some(origin.from.ip());
    AuditLine { event: AuditEvent::LoginRefused, user, database, address, error: Some(error), ..Default::default() }
        .write();
}
