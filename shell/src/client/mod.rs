//! One session with a database, wherever it is: in this process (`embedded`) or behind a socket (`wire`).
//!
//! ```text
//!                     ┌─ EmbeddedConnection  quorate::session::Session          ResultReceiver
//!   Connection::run ──┤                                                      columns row* complete | notice | copy_out
//!                     └─ WireConnection      messages of the PostgreSQL protocol
//! ```
//! Both hand over values as text, the way the server writes them, together with the type of each column. Statements
//! come one at a time; results go to a [`ResultReceiver`] while they arrive, so that nothing has to be held. `revocable` ends
//! a session in this process when its node goes, and `visit` finds the program that holds a directory.
//!
//! Invariant: after an error of a statement the connection can be used, unless [`Connection::is_closed`].
//! Invariant: `rows` of one result never follow `complete` of it.

mod address;
mod column;
mod embedded;
mod error;
mod local_node;
mod remote;
mod revocable;
mod visit;
mod wire;

pub(crate) use address::TargetControl;
pub use address::{TargetAddress, is_url};
pub use column::{Column, ColumnKind, ColumnType};
pub(crate) use embedded::run_trial_copy;
pub use embedded::{EmbeddedConnection, GatewaySource, LocalConnector};
pub use error::{ErrorKind, SqlError};
pub use local_node::{LocalNode, NodeAddressFile};
pub use remote::RemoteConnector;
pub(crate) use remote::prompt_for_password;
pub(crate) use revocable::RevocableSessions;
pub use visit::VisitConnector;
pub use wire::WireConnection;

use async_trait::async_trait;
use quorate::session::CancelHandle;
use std::io;

/// Reads a variable of the environment.
pub type EnvReader<'a> = &'a dyn Fn(&str) -> Option<String>;

/// One row: text as the server writes it; none for NULL.
pub type Row = Vec<Option<String>>;

/// A notice or notification from the server.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Notice {
    /// `NOTICE`, `WARNING`, ...
    pub severity: String,
    /// The primary message, in one line.
    pub message: String,
    /// PostgreSQL's DETAIL.
    pub detail: Option<String>,
    /// A suggestion.
    pub hint: Option<String>,
}

impl Notice {
    /// A notification of a channel that the session listens on.
    fn from_notification(process_id: i32, channel: &str, payload: &str) -> Notice {
        let payload = if payload.is_empty() { String::new() } else { format!(" with payload \"{payload}\"") };
        let message = format!("channel \"{channel}\"{payload}, from process {process_id}");
        Notice { severity: "NOTIFY".to_owned(), message, detail: None, hint: None }
    }
}

/// Takes the results of a statement. An error (the pipe is closed, the disk is full) ends the statement.
pub trait ResultReceiver: Send {
    /// A result with these columns begins.
    fn columns(&mut self, columns: Vec<Column>) -> io::Result<()>;
    /// One row of it.
    fn row(&mut self, row: Row) -> io::Result<()>;
    /// The statement is done; `tag` says what it did (`INSERT 0 1`).
    fn complete(&mut self, tag: &str) -> io::Result<()>;
    /// Data of COPY TO STDOUT.
    fn copy_out(&mut self, data: &[u8]) -> io::Result<()>;
    /// A notice.
    fn notice(&mut self, notice: Notice) -> io::Result<()>;
}

/// The input that the connection expects after a statement.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[must_use]
pub enum ExpectedInput {
    /// The next statement.
    Done,
    /// Data of COPY FROM STDIN.
    CopyIn,
}

/// The transaction status of the session, as the prompt shows it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum PromptStatus {
    /// Outside of a transaction block.
    #[default]
    Idle,
    /// Inside a transaction block.
    Open,
    /// Inside a transaction block that has failed.
    Failed,
    /// A commit has an unknown outcome.
    Unknown,
}

/// Cancels the running statement of a connection.
#[derive(Clone, Debug)]
pub enum Canceller {
    /// In this process.
    Local(CancelHandle),
    /// By a second connection.
    Remote(wire::CancelKey),
}

impl Canceller {
    /// Requests the cancellation; the statement then fails with 57014.
    pub async fn cancel(&self) {
        match self {
            Canceller::Local(handle) => handle.cancel(),
            Canceller::Remote(key) => key.cancel().await,
        }
    }
}

/// One session.
#[async_trait]
pub trait Connection: Send {
    /// Runs one statement.
    async fn run(&mut self, sql: &str, out: &mut dyn ResultReceiver) -> Result<ExpectedInput, SqlError>;
    /// The columns that a statement would return, without running it; empty if it returns no rows.
    async fn describe(&mut self, _sql: &str) -> Result<Vec<ColumnType>, SqlError> {
        Err(SqlError::usage_error("this connection cannot describe a statement"))
    }
    /// Hands over data of COPY FROM STDIN; lines may be cut anywhere.
    async fn copy_data(&mut self, data: &[u8]) -> Result<(), SqlError>;
    /// The data are complete.
    async fn copy_done(&mut self, out: &mut dyn ResultReceiver) -> Result<ExpectedInput, SqlError>;
    /// Gives the COPY up.
    async fn copy_fail(&mut self, reason: &str) -> Result<(), SqlError>;
    /// The transaction status.
    fn status(&self) -> PromptStatus;
    /// A handle with which another task can cancel the running statement.
    fn canceller(&self) -> Canceller;
    /// The number by which the server knows the session.
    fn process_id(&self) -> i32;
    /// Whether nothing can be run any more.
    fn is_closed(&self) -> bool;
    /// The database of the session.
    fn database(&self) -> &str;
    /// The role of the session.
    fn user(&self) -> &str;
    /// Closes the session gracefully.
    async fn close(&mut self);
}

/// Makes sessions: the first, and others after `\c` or a lost connection.
#[async_trait]
pub trait Connector: Send + Sync {
    /// A new session with `database`, or with the one of the target.
    async fn connect(&self, database: Option<&str>) -> Result<Box<dyn Connection>, SqlError>;
    /// A description of the target, for messages: `in memory`, `./bank`, `127.0.0.1:7432`.
    fn describe(&self) -> String;
}

/// Runs a query and collects its rows in memory.
pub async fn fetch(connection: &mut dyn Connection, sql: &str) -> Result<Vec<Row>, SqlError> {
    let mut rows = RowCollector::default();
    match connection.run(sql, &mut rows).await? {
        ExpectedInput::Done => Ok(rows.rows),
        ExpectedInput::CopyIn => {
            connection.copy_fail("no data").await?;
            Ok(rows.rows)
        }
    }
}

/// Keeps columns and rows.
#[derive(Debug, Default)]
pub struct RowCollector {
    /// Columns of the last result.
    pub columns: Vec<Column>,
    /// Rows of all results.
    pub rows: Vec<Row>,
}

impl ResultReceiver for RowCollector {
    fn columns(&mut self, columns: Vec<Column>) -> io::Result<()> {
        self.columns = columns;
        Ok(())
    }

    fn row(&mut self, row: Row) -> io::Result<()> {
        self.rows.push(row);
        Ok(())
    }

    fn complete(&mut self, _: &str) -> io::Result<()> {
        Ok(())
    }

    fn copy_out(&mut self, _: &[u8]) -> io::Result<()> {
        Ok(())
    }

    fn notice(&mut self, notice: Notice) -> io::Result<()> {
        tracing::debug!(message = notice.message, "notice");
        Ok(())
    }
}
