//! From a connection string to a session: which servers are tried, as which role, and which of them will do.

use super::conninfo::{Conninfo, Environment, file_at_home, password_in};
use super::login::{Demands, Login, WANTS_PASSWORD};
use super::tls::Tls;
use super::{Connection, Connector, SqlError, Wire, fetch};
use async_trait::async_trait;
use std::hash::{BuildHasher, RandomState};
use std::io;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;
use tokio::net::TcpStream;

/// Exceeds two of the server's waits for a quorum (for its certificate and for the login), so that the server's own
/// error arrives.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(30);
const DEFAULT_PORT: u16 = 7432;

/// Connects to one of the servers of a connection string.
#[derive(Clone)]
pub struct RemoteConnector {
    servers: Vec<Server>,
    user: String,
    database: String,
    /// Further parameters of the startup message.
    parameters: Vec<(&'static str, String)>,
    /// The password from the connection string or the prompt. The lock is held only briefly.
    password: Arc<Mutex<Option<Vec<u8>>>>,
    password_file: Option<PathBuf>,
    /// Whether a terminal is available to prompt for the password.
    asks: bool,
    tls: Tls,
    demands: Demands,
    wanted: Wanted,
    timeout: Duration,
}

#[derive(Clone, Debug, Hash)]
struct Server {
    /// The name that its certificate must bear.
    host: String,
    /// Where it is dialled: `hostaddr`, or the name.
    address: String,
    port: u16,
}

/// `target_session_attrs`. No node is a standby, so `prefer-standby` takes any.
#[derive(Clone, Copy, Debug)]
enum Wanted {
    Any,
    ReadOnly(bool),
    Standby(bool),
}

impl Server {
    fn all(info: &Conninfo) -> Result<Vec<Server>, String> {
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
                None => DEFAULT_PORT,
            };
            let address = address.or(host).unwrap_or("127.0.0.1");
            if address.starts_with('/') {
                return Err("the host is a Unix socket, and nodes have none; use a host name".to_owned());
            }
            Ok(Server { host: host.unwrap_or(address).to_owned(), address: address.to_owned(), port })
        };
        (0..count).map(server).collect()
    }

    fn place(&self) -> String {
        let Server { address, port, .. } = self;
        if address.contains(':') { format!("[{address}]:{port}") } else { format!("{address}:{port}") }
    }
}

impl RemoteConnector {
    /// Reads a URL or `keyword=value` pairs, as libpq does.
    pub fn parse(text: &str, environment: Environment<'_>) -> Result<RemoteConnector, String> {
        let info = Conninfo::read(text, environment)?;
        let mut servers = Server::all(&info)?;
        if info.choice("load_balance_hosts", &[("disable", false), ("random", true)])? == Some(true) {
            let order = RandomState::new();
            servers.sort_by_key(|server| order.hash_one(server));
        }
        let wanted = [
            ("any", Wanted::Any),
            ("read-write", Wanted::ReadOnly(false)),
            ("read-only", Wanted::ReadOnly(true)),
            ("primary", Wanted::Standby(false)),
            ("standby", Wanted::Standby(true)),
            ("prefer-standby", Wanted::Any),
        ];
        let name = info.get("application_name").or(info.get("fallback_application_name")).unwrap_or("quorate sql");
        let passed = ["options", "replication"].into_iter().filter_map(|word| Some((word, info.get(word)?.to_owned())));
        let timeout = match info.get("connect_timeout").map(|seconds| seconds.trim().parse::<i64>()) {
            None => CONNECT_TIMEOUT,
            Some(Ok(..=0)) => Duration::MAX,
            Some(Ok(seconds)) => Duration::from_secs(seconds.unsigned_abs()),
            Some(Err(_)) => return Err("connect_timeout is no number of seconds".to_owned()),
        };
        Ok(RemoteConnector {
            servers,
            user: info.get("user").unwrap_or("root").to_owned(),
            database: info.get("dbname").unwrap_or("postgres").to_owned(),
            parameters: passed.chain([("application_name", name.to_owned())]).collect(),
            password: Arc::new(Mutex::new(info.get("password").map(Vec::from))),
            password_file: file_at_home(info.get("passfile").map(str::to_owned), ".pgpass", environment),
            asks: false,
            tls: Tls::of(&info, environment)?,
            demands: Demands::of(&info)?,
            wanted: info.choice("target_session_attrs", &wanted)?.unwrap_or(Wanted::Any),
            timeout,
        })
    }

    /// Asks for the password on the terminal, if the server wants one and none was given.
    #[must_use]
    pub fn asking(self, asks: bool) -> RemoteConnector {
        RemoteConnector { asks, ..self }
    }

    /// Whether the connection string demands TLS.
    pub fn requires_tls(&self) -> bool {
        self.tls.is_required()
    }

    /// A connection to the first server for another client of the protocol, encrypted as the connection string wants
    /// it.
    pub async fn dial(&self) -> Result<quorate_bench::target::Dialled, SqlError> {
        let server = self.servers.first().ok_or_else(|| SqlError::connection("no host was given"))?;
        let failed = |error: io::Error| SqlError::connection(format!("cannot connect to {}: {error}", server.place()));
        let socket = tokio::net::TcpStream::connect(server.place()).await.map_err(failed)?;
        socket.set_nodelay(true).map_err(failed)?;
        let stream = Box::new(self.tls.secure(socket, &server.host).await?.stream);
        let password = self.password(server, &self.database);
        Ok(quorate_bench::target::Dialled {
            stream,
            user: self.user.clone(),
            database: self.database.clone(),
            password,
        })
    }

    async fn ask(&self) -> Result<(), SqlError> {
        let prompt = format!("Password for user {}: ", self.user);
        let typed = tokio::task::spawn_blocking(move || rpassword::prompt_password(prompt)).await;
        let typed = typed.map_err(io::Error::other).and_then(|typed| typed);
        let typed = typed.map_err(|error| SqlError::connection(format!("no password was read: {error}")))?;
        *self.password.lock().unwrap_or_else(PoisonError::into_inner) = Some(typed.into_bytes());
        Ok(())
    }

    fn password(&self, server: &Server, database: &str) -> Option<Vec<u8>> {
        let given = self.password.lock().unwrap_or_else(PoisonError::into_inner).clone();
        given.or_else(|| {
            let file = private_text(self.password_file.as_deref()?)?;
            password_in(&file, [&server.host, &server.port.to_string(), database, &self.user]).map(Vec::from)
        })
    }

    /// A session with the first server that answers and is of the wanted kind. A refused login ends the search.
    async fn start(&self, database: &str) -> Result<Wire, SqlError> {
        let mut last = SqlError::connection("no host was given");
        for server in &self.servers {
            let late = || format!("cannot connect to {}: no answer in {:?}", server.place(), self.timeout);
            let started = tokio::time::timeout(self.timeout, self.start_at(server, database)).await;
            match started.unwrap_or_else(|_| Err(SqlError::connection(late()))) {
                Err(error) if matches!(error.sqlstate.as_deref(), Some("08006" | "57P03")) => last = error,
                started => return started,
            }
        }
        Err(last)
    }

    async fn start_at(&self, server: &Server, database: &str) -> Result<Wire, SqlError> {
        let place = server.place();
        let socket = TcpStream::connect((server.address.as_str(), server.port)).await;
        let socket = socket.map_err(|error| unreachable_server(&place, &error))?;
        // Interactive statements are small and wait for each other.
        if let Err(error) = socket.set_nodelay(true) {
            tracing::debug!(%error, "no TCP_NODELAY");
        }
        let secured = self.tls.secure(socket, &server.host).await?;
        let login = Login::new(&self.demands, &self.user, self.password(server, database), secured.binding);
        let mut wire = Wire::new(secured.stream, place.clone(), &self.user, database);
        wire.start(&self.parameters, login).await?;
        let (question, wanted, kinds) = match self.wanted {
            Wanted::Any => return Ok(wire),
            Wanted::ReadOnly(wanted) => ("SHOW transaction_read_only", wanted, ["read-write", "read-only"]),
            Wanted::Standby(wanted) => ("SELECT pg_catalog.pg_is_in_recovery()", wanted, ["a primary", "a standby"]),
        };
        let answer = fetch(&mut wire, question).await?.into_iter().flatten().flatten().next();
        if matches!(answer.as_deref(), Some("on" | "t")) == wanted {
            return Ok(wire);
        }
        wire.close().await;
        let kind = kinds[usize::from(wanted)];
        Err(SqlError::connection(format!("the session at {place} is not {kind}, which target_session_attrs asks for")))
    }
}

/// The text of a file, unless other users have access to it.
fn private_text(file: &Path) -> Option<String> {
    if std::fs::metadata(file).ok()?.permissions().mode() & 0o077 != 0 {
        crate::terminal::tell(format_args!("warning: {} is not used, since others have access to it", file.display()));
        return None;
    }
    std::fs::read_to_string(file).ok()
}

fn unreachable_server(place: &str, error: &io::Error) -> SqlError {
    let failed = SqlError::connection(format!("cannot connect to {place}: {error}"));
    match error.kind() {
        io::ErrorKind::ConnectionRefused => {
            failed.with_hint("Is a node running there? Start one with: quorate start DIR")
        }
        _ => failed,
    }
}

#[async_trait]
impl Connector for RemoteConnector {
    async fn connect(&self, database: Option<&str>) -> Result<Box<dyn Connection>, SqlError> {
        let database = database.unwrap_or(&self.database);
        let wire = match self.start(database).await {
            Err(error) if self.asks && error.message == WANTS_PASSWORD => {
                self.ask().await?;
                self.start(database).await?
            }
            started => started?,
        };
        Ok(Box::new(wire))
    }

    fn describe(&self) -> String {
        self.servers.iter().map(Server::place).collect::<Vec<_>>().join(",")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn connection_strings_have_the_defaults_of_this_database() {
        let parse = |text| RemoteConnector::parse(text, &|_| None);
        let plain = parse("postgres://127.0.0.1").unwrap();
        assert_eq!(plain.describe(), "127.0.0.1:7432");
        assert_eq!((plain.user.as_str(), plain.database.as_str()), ("root", "postgres"));
        let full = parse("postgresql://ann:5432@a:1,[::1]/bank").unwrap();
        assert_eq!(full.describe(), "a:1,[::1]:7432");
        assert_eq!(full.password(&full.servers[0], "bank").as_deref(), Some(&b"5432"[..]));
        assert_eq!(parse("host=a,b hostaddr=10.0.0.1, port=5").unwrap().describe(), "10.0.0.1:5,b:5");
        for wrong in ["postgres://a:port", "host=a,b,c port=1,2", "host=/tmp", "target_session_attrs=best"] {
            assert!(parse(wrong).is_err(), "{wrong}");
        }
    }
}
