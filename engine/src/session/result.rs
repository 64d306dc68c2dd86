//! The results of a session: columns, rows, tags, notices.

use super::CopyRows;
use crate::error::Error;
use crate::sql::types::{Type, TypeContext};
use async_trait::async_trait;
pub use quorate_exec::{Notice, Row, Severity};
use std::borrow::Cow;
use std::fmt;
use std::sync::Arc;

/// One column of a result.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ColumnDesc {
    /// The column's name.
    pub name: Arc<str>,
    /// The column's type.
    pub ty: Type,
    /// OID of the table and number of the column (from 1) that it comes from; zeros for computed columns.
    pub origin: (u32, i16),
}

/// The summary of a finished statement, as drivers parse it: `INSERT 0 3`, `SELECT 5`, `CREATE TABLE`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CommandTag {
    /// The verb.
    pub verb: Cow<'static, str>,
    /// Rows returned or changed, for verbs that count.
    pub rows: Option<u64>,
}

impl CommandTag {
    /// A tag without a count.
    pub fn new(verb: impl Into<Cow<'static, str>>) -> CommandTag {
        CommandTag { verb: verb.into(), rows: None }
    }

    /// A tag with a count.
    pub fn counted(verb: impl Into<Cow<'static, str>>, rows: u64) -> CommandTag {
        CommandTag { verb: verb.into(), rows: Some(rows) }
    }

    /// The text between verb and count. That of INSERT has the OID of the new row, which is always 0.
    pub(crate) fn count_prefix(&self) -> &'static str {
        if self.verb == "INSERT" { " 0 " } else { " " }
    }

    /// Rows changed by INSERT, UPDATE, DELETE and COPY; 0 for all others.
    pub fn affected(&self) -> u64 {
        match self.verb.as_ref() {
            "INSERT" | "UPDATE" | "DELETE" | "MERGE" | "COPY" => self.rows.unwrap_or(0),
            _ => 0,
        }
    }
}

impl fmt::Display for CommandTag {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.rows {
            Some(rows) => write!(f, "{}{}{rows}", self.verb, self.count_prefix()),
            None => f.write_str(&self.verb),
        }
    }
}

/// Some rows of an execution.
#[derive(Debug, Default)]
pub struct Fetch {
    /// The rows, at most as many as were asked for.
    pub rows: Vec<Row>,
    /// Whether the statement has ended: no rows follow, and [`super::Execution::tag`] is final.
    pub done: bool,
}

/// Layout of COPY data.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CopyFormat {
    /// PostgreSQL's text format.
    Text,
    /// Comma-separated values.
    Csv,
}

/// Receives the results of [`super::Session::simple`], statement by statement:
/// `columns rows* complete | complete | empty | copy_out data* complete`.
#[async_trait]
pub trait ResultSink: Send {
    /// The next result has columns of these types, which [`ColumnDesc`] cannot express. For the listener only.
    #[doc(hidden)]
    fn declare(&mut self, _types: Option<&Arc<[quorate_types::Type]>>) {}
    /// The next COPY TO STDOUT is in binary format, which [`CopyFormat`] cannot express.
    fn copy_is_binary(&mut self) {}
    /// A result with these columns begins; `context` says how its values are written as text.
    async fn columns(&mut self, columns: &Arc<[ColumnDesc]>, context: &TypeContext) -> Result<(), Error>;
    /// Rows of the current result. May wait for a slow client; nothing is latched meanwhile.
    async fn rows(&mut self, rows: Vec<Row>) -> Result<(), Error>;
    /// Rows of the current result that are no values yet. For the listener only.
    #[doc(hidden)]
    async fn undecoded_rows(&mut self, rows: quorate_exec::UndecodedRows) -> Result<(), Error> {
        self.rows(rows.decode()?).await
    }
    /// The statement is done.
    async fn complete(&mut self, tag: &CommandTag) -> Result<(), Error>;
    /// The text held no statement.
    async fn empty(&mut self) -> Result<(), Error>;
    /// The data of a COPY TO STDOUT with this many columns begin.
    async fn copy_out(&mut self, format: CopyFormat, columns: usize) -> Result<(), Error>;
    /// Data of COPY TO STDOUT.
    async fn copy_data(&mut self, rows: CopyRows) -> Result<(), Error>;
    /// A notice, at the moment when it is due.
    async fn notice(&mut self, notice: &Notice) -> Result<(), Error>;
    /// The token of the next COMMIT, if the session reports tokens. It must have been sent before this returns. An
    /// embedded caller gets it from the error of the commit, and needs nothing here.
    async fn token(&mut self, token: &str) -> Result<(), Error> {
        tracing::trace!(token, "about to commit");
        Ok(())
    }
}
