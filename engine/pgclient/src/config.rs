//! From a connection string to a session: which servers are tried, as which role, and which of them will do.

use crate::certificate::CertificateOptions;
use crate::channel::{MAX_MESSAGE_BYTES, MessageChannel};
use crate::client::Client;
use crate::conninfo::{Conninfo, EnvReader, file_or_home_default, lookup_passfile_password};
use crate::dial::{ByteStream, SocketDialer};
use crate::error::{Error, ErrorKind};
use crate::login::{AuthRequirements, Authentication};
use crate::tls::{SecuredSocket, TlsOptions};
use quorate_net::Runtime;
use std::io;
use std::os::unix::fs::PermissionsExt;
use std::path::PathBuf;
use std::time::Duration;

/// Exceeds two of a node's waits for a quorum (for its certificate and for the login), so that the node's own error
/// arrives.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(30);
/// Stands for `connect_timeout=0`; a simulated clock can still scale it.
const NO_TIMEOUT: Duration = Duration::from_secs(365 * 24 * 3600);

/// The values for keywords that neither a connection string nor the environment gives.
#[derive(Clone, Copy, Debug)]
pub struct ConnectionDefaults {
    /// The port of each server.
    pub port: u16,
    /// The role that logs in.
    pub user: &'static str,
    /// None: the database is named like the role.
    pub database: Option<&'static str>,
    /// The name under which the server lists the session.
    pub application_name: &'static str,
}

impl ConnectionDefaults {
    /// For a server that is expected to be PostgreSQL.
    pub const POSTGRES: ConnectionDefaults =
        ConnectionDefaults { port: 5432, user: "postgres", database: None, application_name: "quorate" };
}

/// The servers of a connection string, and the login there.
#[derive(Clone)]
pub struct Config {
    servers: Vec<Server>,
    /// Whether each connection tries the servers in an order of its own.
    is_balanced: bool,
    user: String,
    database: String,
    /// Further parameters of the startup message.
    parameters: Vec<(String, String)>,
    password: Option<Vec<u8>>,
    password_file: Option<PathBuf>,
    warn: fn(&str),
    tls: TlsOptions,
    certificate: CertificateOptions,
    demands: AuthRequirements,
    wanted: TargetSessionAttrs,
    timeout: Duration,
    max_message: usize,
}

#[derive(Clone, Debug)]
struct Server {
    /// The name that its certificate must bear.
    host: String,
    /// Where it is dialled: `hostaddr`, or the name.
    address: String,
    port: u16,
}

/// `target_session_attrs`. `prefer-standby` takes any.
#[derive(Clone, Copy, Debug)]
enum TargetSessionAttrs {
    Any,
    ReadOnly(bool),
    Standby(bool),
}

impl Server {
    fn list_from_conninfo(info: &Conninfo, default_port: u16) -> Result<Vec<Server>, String> {
        let list = |keyword| -> Vec<&str> { info.get(keyword).into_iter().flat_map(|list| list.split(',')).collect() };
        let (hosts, addresses, ports) = (list("host"), list("hostaddr"), list("port"));
        let count = hosts.len().max(addresses.len()).max(1);
        if [hosts.len(), addresses.len()].iter().any(|length| ![0, count].contains(length))
            || ![0, 1, count].contains(&ports.len())
        {
            return Err("host, hostaddr and port list different numbers of servers".to_owned());
        }
        let server = |at: usize| {
            let [host, address] = [&hosts, &addresses].map(|all| all.get(at).copied().filter(|text| !text.is_empty()));
            let port = match ports.get(at).or(ports.first()).filter(|port| !port.is_empty()) {
                Some(port) => port.trim().parse().map_err(|_| "the port is no number up to 65535".to_owned())?,
                None => default_port,
            };
            let address = address.or(host).unwrap_or("127.0.0.1");
            Ok(Server { host: host.unwrap_or(address).to_owned(), address: address.to_owned(), port })
        };
        (0..count).map(server).collect()
    }

    fn host_and_port(&self) -> String {
        let Server { address, port, .. } = self;
        if address.contains(':') { format!("[{address}]:{port}") } else { format!("{address}:{port}") }
    }
}

impl Config {
    /// Reads a URL or `keyword=value` pairs, as libpq does. Without an environment, the string stands alone: no file
    /// of services, passwords or keys completes it.
    pub fn parse(
        text: &str,
        defaults: ConnectionDefaults,
        environment: Option<EnvReader<'_>>,
    ) -> Result<Config, String> {
        let info = match environment {
            Some(environment) => Conninfo::read(text, environment)?,
            None => Conninfo::parse_standalone(text)?,
        };
        let config = match environment {
            Some(environment) => Config::from_conninfo(&info, defaults, environment)?,
            None => Config::new(&info, defaults, &|_| None, CertificateOptions::from_text(&info)?)?,
        };
        if config.servers.iter().any(|server| server.address.starts_with('/')) {
            return Err("the host is a Unix socket, which is not supported; use a host name".to_owned());
        }
        Ok(config)
    }

    /// Like [`Config::parse`], but a host may be the folder of a Unix socket, which the caller's [`SocketDialer`] must then open.
    pub fn from_conninfo(
        info: &Conninfo,
        defaults: ConnectionDefaults,
        environment: EnvReader<'_>,
    ) -> Result<Config, String> {
        Config::new(info, defaults, environment, CertificateOptions::from_files(info, environment)?)
    }

    fn new(
        info: &Conninfo,
        defaults: ConnectionDefaults,
        environment: EnvReader<'_>,
        certificate: CertificateOptions,
    ) -> Result<Config, String> {
        let wanted = [
            ("any", TargetSessionAttrs::Any),
            ("read-write", TargetSessionAttrs::ReadOnly(false)),
            ("read-only", TargetSessionAttrs::ReadOnly(true)),
            ("primary", TargetSessionAttrs::Standby(false)),
            ("standby", TargetSessionAttrs::Standby(true)),
            ("prefer-standby", TargetSessionAttrs::Any),
        ];
        let name = info.get("application_name").or(info.get("fallback_application_name"));
        let passed = ["options", "replication"].into_iter().filter_map(|word| Some((word, info.get(word)?)));
        let own = [("application_name", name.unwrap_or(defaults.application_name)), ("client_encoding", "UTF8")];
        let timeout = match info.get("connect_timeout").map(|seconds| seconds.trim().parse::<i64>()) {
            None => CONNECT_TIMEOUT,
            Some(Ok(..=0)) => NO_TIMEOUT,
            Some(Ok(seconds)) => Duration::from_secs(seconds.unsigned_abs()).min(NO_TIMEOUT),
            Some(Err(_)) => return Err("connect_timeout is no number of seconds".to_owned()),
        };
        let user = info.get("user").unwrap_or(defaults.user);
        Ok(Config {
            servers: Server::list_from_conninfo(info, defaults.port)?,
            is_balanced: info.parse_choice("load_balance_hosts", &[("disable", false), ("random", true)])?
                == Some(true),
            user: user.to_owned(),
            database: info.get("dbname").or(defaults.database).unwrap_or(user).to_owned(),
            parameters: passed.chain(own).map(|(name, value)| (name.to_owned(), value.to_owned())).collect(),
            password: info.get("password").map(Vec::from),
            password_file: file_or_home_default(info.get("passfile").map(str::to_owned), ".pgpass", environment),
            warn: |warning| tracing::warn!("{warning}"),
            tls: TlsOptions::of(info, environment)?,
            certificate,
            demands: AuthRequirements::of(info)?,
            wanted: info.parse_choice("target_session_attrs", &wanted)?.unwrap_or(TargetSessionAttrs::Any),
            timeout,
            max_message: MAX_MESSAGE_BYTES,
        })
    }

    /// Sets a parameter of the startup message. Servers apply it after the string's `options`.
    #[must_use]
    pub fn with_parameter(mut self, name: &str, value: &str) -> Config {
        self.parameters.retain(|(other, _)| other != name);
        self.parameters.push((name.to_owned(), value.to_owned()));
        self
    }

    /// Refuses messages of more bytes than this, before they are read.
    #[must_use]
    pub fn with_max_message(self, bytes: usize) -> Config {
        Config { max_message: bytes, ..self }
    }

    /// Replaces the string's database.
    #[must_use]
    pub fn with_database(self, database: &str) -> Config {
        Config { database: database.to_owned(), ..self }
    }

    /// Replaces the string's password.
    #[must_use]
    pub fn with_password(self, password: Vec<u8>) -> Config {
        Config { password: Some(password), ..self }
    }

    /// Sends warnings to `warn`, and not to the log.
    #[must_use]
    pub fn with_warnings(self, warn: fn(&str)) -> Config {
        Config { warn, ..self }
    }

    /// Draws the order of `load_balance_hosts=random` once, for all later connections.
    #[must_use]
    pub fn with_fixed_order(self, runtime: &Runtime) -> Config {
        Config { servers: self.servers_in_order(runtime), is_balanced: false, ..self }
    }

    /// The role that logs in.
    pub fn user(&self) -> &str {
        &self.user
    }

    /// The database of the sessions.
    pub fn database(&self) -> &str {
        &self.database
    }

    /// The servers, as `host:port,host:port`.
    pub fn describe(&self) -> String {
        self.servers.iter().map(Server::host_and_port).collect::<Vec<_>>().join(",")
    }

    /// Whether plain text is ruled out.
    pub fn requires_tls(&self) -> bool {
        self.tls.is_required()
    }

    /// The values of `sslcert` and `sslkey` for a string that stands alone; `None` if there is no certificate.
    pub fn certificate_as_pem(&self) -> Result<Option<[String; 2]>, String> {
        self.certificate.to_pem()
    }

    /// Whether a password is given, apart from a file.
    pub fn has_password(&self) -> bool {
        self.password.is_some()
    }

    /// The password for the server at [`Client::server_address`]: the given one, or that of the password file.
    pub fn password_for_address(&self, place: &str) -> Option<Vec<u8>> {
        self.password(self.servers.iter().find(|server| server.host_and_port() == place)?)
    }

    fn password(&self, server: &Server) -> Option<Vec<u8>> {
        self.password.clone().or_else(|| {
            let file = self.password_file.as_deref()?;
            if std::fs::metadata(file).ok()?.permissions().mode() & 0o077 != 0 {
                (self.warn)(&format!("{} is not used, since others have access to it", file.display()));
                return None;
            }
            let text = std::fs::read_to_string(file).ok()?;
            lookup_passfile_password(&text, [&server.host, &server.port.to_string(), &self.database, &self.user])
                .map(Vec::from)
        })
    }

    fn servers_in_order(&self, runtime: &Runtime) -> Vec<Server> {
        let mut servers = self.servers.clone();
        if self.is_balanced {
            servers.sort_by_cached_key(|_| runtime.random_u64());
        }
        servers
    }

    /// A session with the first server that answers and is of the wanted kind. A refused login ends the search.
    pub async fn connect(&self, dial: &dyn SocketDialer, runtime: &Runtime) -> Result<Client, Error> {
        let mut last = no_host_error();
        for server in self.servers_in_order(runtime) {
            let late = || format!("cannot connect to {}: no answer in {:?}", server.host_and_port(), self.timeout);
            let started = runtime.timeout(self.timeout, Box::pin(self.start_session_at(&server, dial))).await;
            match started.unwrap_or_else(|| Err(Error::new(ErrorKind::Lost, late()))) {
                Err(error)
                    if error.is_connection_lost() || error.kind == ErrorKind::Protocol || error.sqlstate == "08006" =>
                {
                    last = error;
                }
                started => return started,
            }
        }
        Err(last)
    }

    /// A connection to the first server and the password there, for another client of the protocol. It is encrypted as
    /// the connection string wants it.
    pub async fn dial(&self, dial: &dyn SocketDialer) -> Result<(Box<dyn ByteStream>, Option<Vec<u8>>), Error> {
        let server = self.servers.first().ok_or_else(no_host_error)?;
        Ok((self.open_secured_socket(server, dial, &self.tls).await?.stream, self.password(server)))
    }

    async fn open_secured_socket(
        &self,
        server: &Server,
        dial: &dyn SocketDialer,
        tls: &TlsOptions,
    ) -> Result<SecuredSocket, Error> {
        let socket = dial.dial(&server.address, server.port).await.map_err(|error| {
            let is_absent = error.kind() == io::ErrorKind::ConnectionRefused;
            let kind = if is_absent { ErrorKind::Absent } else { ErrorKind::Lost };
            Error::new(kind, format!("cannot connect to {}: {error}", server.host_and_port()))
        })?;
        let secured = tls.secure(socket, &server.host, &self.certificate).await?;
        self.certificate.check(&secured.certificate)?;
        Ok(secured)
    }

    /// Logs in over TLS if possible, and else in plain text if that is allowed and a rule `hostnossl` may admit it.
    async fn log_in_at(&self, server: &Server, dial: &dyn SocketDialer) -> Result<Client, Error> {
        let secured = self.open_secured_socket(server, dial, &self.tls).await?;
        let may_fall_back = secured.uses_tls && !self.tls.is_required();
        let refusal = match self.log_in(server, secured).await {
            Err(error) if may_fall_back && error.sqlstate == "28000" && error.message.contains("pg_hba.conf") => error,
            outcome => return outcome,
        };
        let Ok(plain) = self.open_secured_socket(server, dial, &TlsOptions::disabled()).await else {
            return Err(refusal);
        };
        // If plain text is refused too, the first refusal is the one that the user can act on.
        let outcome = self.log_in(server, plain).await;
        outcome.map_err(|error| if matches!(error.sqlstate.as_str(), "28000" | "08006") { refusal } else { error })
    }

    async fn log_in(&self, server: &Server, secured: SecuredSocket) -> Result<Client, Error> {
        let login = Authentication::new(&self.demands, &self.user, self.password(server), secured.binding);
        let further = self.parameters.iter().map(|(name, value)| (name.as_str(), value.as_str()));
        let parameters = [("user", &*self.user), ("database", &*self.database)].into_iter().chain(further).collect();
        let channel = MessageChannel::new(secured.stream, self.max_message);
        let mut client = Client::start(channel, server.host_and_port(), parameters, login)
            .await
            .map_err(|error| secured.certificate.explain(error))?;
        client.has_shown_certificate = secured.certificate.is_shown;
        Ok(client)
    }

    async fn start_session_at(&self, server: &Server, dial: &dyn SocketDialer) -> Result<Client, Error> {
        let mut client = self.log_in_at(server, dial).await?;
        let (question, wanted, kinds) = match self.wanted {
            TargetSessionAttrs::Any => return Ok(client),
            TargetSessionAttrs::ReadOnly(wanted) => ("SHOW transaction_read_only", wanted, ["read-write", "read-only"]),
            TargetSessionAttrs::Standby(wanted) => {
                ("SELECT pg_catalog.pg_is_in_recovery()", wanted, ["a primary", "a standby"])
            }
        };
        let answer = client.query(question).await?.into_iter().flatten().flatten().next();
        if matches!(answer.as_deref(), Some("on" | "t")) == wanted {
            return Ok(client);
        }
        client.close().await;
        let (place, kind) = (server.host_and_port(), kinds[usize::from(wanted)]);
        // A failover may give the server the wanted role at any time.
        let message = format!("the session at {place} is not {kind}, which target_session_attrs asks for");
        Err(Error::new(ErrorKind::Lost, message))
    }
}

fn no_host_error() -> Error {
    Error::refused("no host was given")
}
