//! Any server that speaks the PostgreSQL protocol: from its URL to a session.

use super::wire::{WireConnection, to_target_error};
use super::{Connection, Target, TargetError};
use parking_lot::Mutex;
use quorate_net::Runtime;
use quorate_pgclient::{Config, ConnectionDefaults, Conninfo, SocketDialer, TcpDialer};
use std::io;
use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::UnixStream;

/// How statements are sent.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum QueryProtocol {
    /// Text with literals inlined, one simple Query each.
    Simple,
    /// Parsed again for every execution.
    Extended,
    /// Prepared once per connection, binary formats.
    #[default]
    Prepared,
}

impl std::str::FromStr for QueryProtocol {
    type Err = String;

    fn from_str(text: &str) -> Result<QueryProtocol, String> {
        match text {
            "simple" => Ok(QueryProtocol::Simple),
            "extended" => Ok(QueryProtocol::Extended),
            "prepared" => Ok(QueryProtocol::Prepared),
            _ => Err(format!("\"{text}\" is no protocol: simple, extended or prepared")),
        }
    }
}

/// One or more servers of one database.
#[derive(Debug, Clone)]
pub struct PostgresTarget {
    /// `postgres://user@host:port/database`; connections take turns.
    pub urls: Vec<String>,
    /// How statements are sent.
    pub protocol: QueryProtocol,
}

impl PostgresTarget {
    /// Connects to `database`, or else to that of the URL.
    async fn open(&self, index: usize, database: Option<&str>) -> Result<Box<dyn Connection>, TargetError> {
        let (config, dialer) = parse_url(&self.urls[index % self.urls.len()]).map_err(invalid_url_error)?;
        let config = match database {
            Some(database) => config.with_database(database),
            None => config,
        };
        self.log_in(&config, &dialer).await
    }

    async fn log_in(&self, config: &Config, dialer: &dyn SocketDialer) -> Result<Box<dyn Connection>, TargetError> {
        let client = config.connect(dialer, &Runtime::real()).await.map_err(to_target_error)?;
        Ok(Box::new(WireConnection::new(client, self.protocol)))
    }
}

#[async_trait::async_trait]
impl Target for PostgresTarget {
    async fn connect(&self, index: usize) -> Result<Box<dyn Connection>, TargetError> {
        self.open(index, None).await
    }

    async fn connect_to(&self, index: usize, database: &str) -> Result<Box<dyn Connection>, TargetError> {
        self.open(index, Some(database)).await
    }

    fn nodes(&self) -> Option<usize> {
        Some(self.urls.len())
    }

    fn describe(&self) -> String {
        let places: Vec<String> = self.urls.iter().map(|url| describe_url(url)).collect();
        format!("{} ({} protocol)", places.join(", "), format!("{:?}", self.protocol).to_lowercase())
    }
}

/// A connection that is ready for the startup message, and the login to send over it.
pub struct DialedConnection {
    /// The connection, possibly inside TLS.
    pub stream: Box<dyn ByteStream>,
    pub user: String,
    pub database: String,
    pub password: Option<Vec<u8>>,
}

/// Bytes in both directions.
pub trait ByteStream: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> ByteStream for T {}

/// Opens the connections of a [`TlsTarget`] target.
#[async_trait::async_trait]
pub trait TargetDialer: Send + Sync {
    /// Connection number `index`.
    async fn dial(&self, index: usize) -> Result<DialedConnection, TargetError>;
}

/// A target like [`PostgresTarget`], over connections that the caller encrypts by its own rules for certificates.
pub struct TlsTarget {
    pub servers: PostgresTarget,
    pub dial: Box<dyn TargetDialer>,
}

impl TlsTarget {
    /// Connects to the `other` database, or else to that of the login.
    async fn open(&self, index: usize, other: Option<&str>) -> Result<Box<dyn Connection>, TargetError> {
        let DialedConnection { stream, user, database, password } = self.dial.dial(index).await?;
        let url = self.servers.urls.get(index % self.servers.urls.len().max(1));
        let given = url.and_then(|url| Conninfo::parse_standalone(url).ok()).unwrap_or_default();
        // The options may hold the search path, which says whose tables the workload uses.
        let login = Conninfo::default().or("user", &user).or("options", given.get("options").unwrap_or_default());
        let config = to_config(login).map_err(invalid_url_error)?.with_database(other.unwrap_or(&database));
        let config = match password {
            Some(password) => config.with_password(password),
            None => config,
        };
        self.servers.log_in(&config, &OpenStreamDialer(Mutex::new(Some(stream)))).await
    }
}

#[async_trait::async_trait]
impl Target for TlsTarget {
    async fn connect(&self, index: usize) -> Result<Box<dyn Connection>, TargetError> {
        self.open(index, None).await
    }

    async fn connect_to(&self, index: usize, database: &str) -> Result<Box<dyn Connection>, TargetError> {
        self.open(index, Some(database)).await
    }

    fn nodes(&self) -> Option<usize> {
        self.servers.nodes()
    }

    fn describe(&self) -> String {
        format!("{}, TLS", self.servers.describe())
    }
}

/// Reads a URL or `keyword=value` pairs. No variable of the environment completes them.
fn parse_url(url: &str) -> Result<(Config, TcpOrUnixDialer), String> {
    let mut info = Conninfo::parse_standalone(url)?;
    if info.get("host").or(info.get("hostaddr")).is_none() {
        return Err("it names no host".to_owned());
    }
    if info.get("user").is_none() {
        info = info.or("user", &whoami::username().map_err(|error| format!("it names no role: {error}"))?);
    }
    let seconds = info.get("connect_timeout").map_or(Ok(0), |seconds| seconds.trim().parse::<i64>());
    let seconds = seconds.map_err(|_| "connect_timeout is no number of seconds")?;
    let timeout = (seconds > 0).then(|| Duration::from_secs(seconds.unsigned_abs()));
    Ok((to_config(info.without(&["connect_timeout"]))?, TcpOrUnixDialer { timeout }))
}

/// Logins have no time limit, and no TLS unless it is demanded: its cost would distort the figures.
fn to_config(mut info: Conninfo) -> Result<Config, String> {
    if matches!(info.get("sslmode"), None | Some("prefer" | "allow")) && info.get("requiressl").is_none() {
        info = info.without(&["sslmode", "sslnegotiation"]).or("sslmode", "disable");
    }
    Config::from_conninfo(&info.or("connect_timeout", "0"), ConnectionDefaults::POSTGRES, &|_| None)
}

/// The servers and the database of a URL, and nothing of its password.
fn describe_url(url: &str) -> String {
    let describe = |(config, _): (Config, _)| format!("{}/{}", config.describe(), config.database());
    parse_url(url).map_or_else(|_| "an invalid URL".to_owned(), describe)
}

fn invalid_url_error(why: String) -> TargetError {
    TargetError::new("08006", format!("invalid connection string: {why}"))
}

/// Takes a host that begins with a slash for the folder of a Unix socket.
struct TcpOrUnixDialer {
    /// The URL's `connect_timeout`. Unlike libpq's, it does not cover the login, which may have to wait for an election.
    timeout: Option<Duration>,
}

#[async_trait::async_trait]
impl SocketDialer for TcpOrUnixDialer {
    async fn dial(&self, host: &str, port: u16) -> io::Result<Box<dyn quorate_pgclient::ByteStream>> {
        if host.starts_with('/') {
            return Ok(Box::new(UnixStream::connect(format!("{host}/.s.PGSQL.{port}")).await?));
        }
        let Some(timeout) = self.timeout else { return TcpDialer.dial(host, port).await };
        let dialed = Runtime::real().timeout(timeout, TcpDialer.dial(host, port)).await;
        dialed.ok_or(io::ErrorKind::TimedOut)?
    }
}

/// Hands out the stream of a [`DialedConnection`].
struct OpenStreamDialer(Mutex<Option<Box<dyn ByteStream>>>);

#[async_trait::async_trait]
impl SocketDialer for OpenStreamDialer {
    async fn dial(&self, _: &str, _: u16) -> io::Result<Box<dyn quorate_pgclient::ByteStream>> {
        let stream = self.0.lock().take().ok_or(io::ErrorKind::NotConnected)?;
        Ok(Box::new(SyncStream(Mutex::new(stream))))
    }
}

/// Makes a stream `Sync`, as the client needs it. The mutex is never locked.
struct SyncStream(Mutex<Box<dyn ByteStream>>);

impl SyncStream {
    fn inner(self: Pin<&mut Self>) -> Pin<&mut Box<dyn ByteStream>> {
        Pin::new(self.get_mut().0.get_mut())
    }
}

impl AsyncRead for SyncStream {
    fn poll_read(self: Pin<&mut Self>, context: &mut Context<'_>, into: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        self.inner().poll_read(context, into)
    }
}

impl AsyncWrite for SyncStream {
    fn poll_write(self: Pin<&mut Self>, context: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        self.inner().poll_write(context, bytes)
    }

    fn poll_flush(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.inner().poll_flush(context)
    }

    fn poll_shutdown(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.inner().poll_shutdown(context)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_url_is_described_by_its_servers_and_its_database() {
        for (url, place) in [
            ("postgres://ann:secret@db:7432/Shop", "db:7432/Shop"),
            ("postgres://db/shop?user=ann&password=a@secret", "db:5432/shop"),
            ("postgresql://ann@a:1,[::1]", "a:1,[::1]:5432/ann"),
            ("postgres://ann@%2Ftmp:1/shop", "/tmp:1/shop"),
            ("host=/tmp user=ann password=secret keepalives_retries=3", "/tmp:5432/ann"),
            ("postgres://ann:secret@/shop", "an invalid URL"),
        ] {
            assert_eq!(describe_url(url), place);
        }
    }
}
