//! A workload's interface to a database: connections that run statements one after the other.

use parking_lot::Mutex;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::timeout;

mod embedded;
mod postgres;
mod value;
mod wire;
pub use embedded::EmbeddedTarget;
pub use postgres::{ByteStream, DialedConnection, PostgresTarget, QueryProtocol, TargetDialer, TlsTarget};
pub use value::{Cell, Decimal, Param, Row};

/// The time after which the driver tries the next node. The first connections of a run have no limit.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);

/// A statement of a workload, with `$1`-style parameters. Prepared once per connection where the protocol can.
#[derive(Debug, PartialEq, Eq)]
pub struct Statement {
    /// Unique in its workload; indexes the caches of connections.
    pub id: usize,
    /// The text.
    pub sql: &'static str,
}

/// The failure of a statement, classified by what the driver does next.
#[derive(Debug, Clone)]
pub struct TargetError {
    /// The SQLSTATE, or `08006` if the connection is gone.
    pub sqlstate: String,
    /// The error message.
    pub message: String,
}

impl TargetError {
    /// An error with this SQLSTATE.
    pub fn new(sqlstate: impl Into<String>, message: impl Into<String>) -> TargetError {
        TargetError { sqlstate: sqlstate.into(), message: message.into() }
    }

    /// Whether the whole transaction may run again: serialization failure or deadlock.
    pub fn is_retryable(&self) -> bool {
        matches!(self.sqlstate.as_str(), "40001" | "40P01")
    }

    /// Whether a COMMIT that failed with this error may have taken effect.
    pub fn is_ambiguous(&self) -> bool {
        matches!(self.sqlstate.as_str(), "40003" | "08007" | "08006" | "08000")
    }

    /// Whether no session could be had or kept: the server is down, starting or stopping, or the handshake has failed.
    pub(crate) fn is_connection_failure(&self) -> bool {
        self.sqlstate.starts_with("08") || self.sqlstate.starts_with("57P")
    }
}

impl fmt::Display for TargetError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.sqlstate, self.message)
    }
}

impl std::error::Error for TargetError {}

/// Isolation level of a run.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Isolation {
    /// The default.
    #[default]
    Serializable,
    /// Snapshot isolation.
    RepeatableRead,
    /// A new snapshot per statement.
    ReadCommitted,
}

impl Isolation {
    /// SQL words after `ISOLATION LEVEL`.
    pub fn sql(self) -> &'static str {
        match self {
            Isolation::Serializable => "SERIALIZABLE",
            Isolation::RepeatableRead => "REPEATABLE READ",
            Isolation::ReadCommitted => "READ COMMITTED",
        }
    }

    /// The SQL word that opens a transaction of this level.
    pub fn begin_sql(self) -> &'static str {
        match self {
            Isolation::Serializable => "BEGIN ISOLATION LEVEL SERIALIZABLE",
            Isolation::RepeatableRead => "BEGIN ISOLATION LEVEL REPEATABLE READ",
            Isolation::ReadCommitted => "BEGIN ISOLATION LEVEL READ COMMITTED",
        }
    }
}

impl std::str::FromStr for Isolation {
    type Err = String;

    fn from_str(text: &str) -> Result<Isolation, String> {
        match text.to_ascii_lowercase().replace(['-', '_'], " ").as_str() {
            "serializable" | "ser" => Ok(Isolation::Serializable),
            "repeatable read" | "rr" | "snapshot" => Ok(Isolation::RepeatableRead),
            "read committed" | "rc" => Ok(Isolation::ReadCommitted),
            _ => Err(format!("\"{text}\" is no isolation level: serializable, repeatable-read or read-committed")),
        }
    }
}

/// A database under test.
#[async_trait::async_trait]
pub trait Target: Send + Sync {
    /// A new connection; `index` spreads connections over several nodes.
    async fn connect(&self, index: usize) -> Result<Box<dyn Connection>, TargetError>;

    /// Like [`Target::connect`], to another database.
    async fn connect_to(&self, _index: usize, _database: &str) -> Result<Box<dyn Connection>, TargetError> {
        Err(TargetError::new("0A000", "this target has only one database"))
    }

    /// The number of nodes over which connections are spread, if it is known.
    fn nodes(&self) -> Option<usize> {
        None
    }

    /// One line for reports.
    fn describe(&self) -> String;
}

/// Gives up on a node that neither accepts nor refuses a connection.
pub(crate) async fn connect_in_time(
    connecting: impl Future<Output = Result<Box<dyn Connection>, TargetError>>,
) -> Result<Box<dyn Connection>, TargetError> {
    let silence = |_| TargetError::new("08001", format!("no connection within {CONNECT_TIMEOUT:?}"));
    timeout(CONNECT_TIMEOUT, connecting).await.map_err(silence)?
}

/// One session.
#[async_trait::async_trait]
pub trait Connection: Send {
    /// Runs a statement with parameters, and returns its rows if it is a query.
    async fn run(&mut self, statement: &'static Statement, params: &[Param]) -> Result<Vec<Row>, TargetError>;

    /// Runs text without parameters (transaction control, DDL, bulk INSERT).
    async fn batch(&mut self, sql: &str) -> Result<(), TargetError>;

    /// Runs a query given as text.
    async fn query(&mut self, sql: &str) -> Result<Vec<Row>, TargetError>;

    /// The channels and payloads of the notifications that have come since the last call, as rows.
    async fn notifications(&mut self) -> Result<Vec<Row>, TargetError> {
        Err(TargetError::new("0A000", "this target does not pass notifications on"))
    }

    /// From now on stores the token of every COMMIT before that is carried out, if the target reports tokens.
    async fn tell_tokens(&mut self, _to: LastCommitToken) -> Result<(), TargetError> {
        Ok(())
    }
}

/// The token of the most recent COMMIT. Locked only to copy it.
pub type LastCommitToken = Arc<Mutex<Option<String>>>;
