//! The feed of changes: `quorate.wait_for_changes` and `quorate.changes` in turn, with the rights of the handle.

use super::{Database, Row, Rows};
use crate::error::{Error, Result, SqlState};
use quorate_exec::pg_to_wall;
use quorate_net::runtime::Instant;
use quorate_types::{Json, Value};
use std::sync::Arc;
use std::time::{Duration, SystemTime};

const CHANGES_SQL: &str =
    "SELECT commit_id, time, schema_name, table_name, op, key, old, new FROM quorate.changes($1, $2)";
const WAIT_FOR_CHANGES_SQL: &str = "SELECT quorate.wait_for_changes($1)";
const POLL_CHANGES_SQL: &str = "SELECT quorate.wait_for_changes($1, '0')";
const ADVANCE_CURSOR_SQL: &str = "SELECT quorate.advance_cursor($1, $2)";
/// How often a cursor advances over commits that hold nothing for its reader, so that quiet tables keep no history.
const ADVANCE_INTERVAL: Duration = Duration::from_secs(10);

/// The position at which a feed begins. A `&str` converts to a name, a `u64` to an ID.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Cursor {
    /// A cursor made by [`Database::create_cursor`]. The database keeps its position, and the history from there on.
    Named(String),
    /// After this commit ID, which must lie within the retention.
    After(u64),
    /// With the next commit.
    Now,
}

impl From<&str> for Cursor {
    fn from(name: &str) -> Cursor {
        Cursor::Named(name.to_owned())
    }
}

impl From<String> for Cursor {
    fn from(name: String) -> Cursor {
        Cursor::Named(name)
    }
}

impl From<u64> for Cursor {
    fn from(id: u64) -> Cursor {
        Cursor::After(id)
    }
}

/// All changes of one transaction.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Commit {
    /// The commit ID: `AS OF SYSTEM TIME` this ID shows the state right after the commit.
    pub id: u64,
    /// The time at which the ID was allocated, by the oracle's clock, if that is still known.
    pub time: Option<SystemTime>,
    /// Changes of definitions first, then those of rows; one for each row, however often the transaction wrote it.
    pub changes: Vec<Change>,
}

/// A change of one row or one table.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Change {
    /// The name that the table's schema had at the commit.
    pub schema: String,
    /// The name that the table had at the commit.
    pub table: String,
    /// The kind of change.
    pub op: ChangeOp,
    /// The primary key of the row, by column name; `{"rowid": n}` if the table has none.
    pub key: Option<Json>,
    /// The row before, as `to_jsonb` gives it; or the table's definition before.
    pub old: Option<Json>,
    /// The row or definition after.
    pub new: Option<Json>,
}

/// The kinds of changes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum ChangeOp {
    /// A row is new.
    Insert,
    /// A row has new values under the same key.
    Update,
    /// A row is gone.
    Delete,
    /// A table is new; inserts follow for the rows that it has.
    Create,
    /// A table has another name, other columns or another key.
    Alter,
    /// All rows of a table are gone. After a rewrite, inserts of all its rows follow.
    Truncate,
    /// A table is gone.
    Drop,
}

/// A feed of whole transactions in the order of their commits; see [`Database::changes`].
#[derive(Debug)]
pub struct Changes {
    db: Database,
    name: Option<String>,
    /// Every commit up to this ID has been returned.
    position: u64,
    /// Whether a commit was returned since the last acknowledgement.
    is_pending: bool,
    /// When the cursor was last written.
    advanced: Instant,
    reading: Option<IntervalReader>,
}

/// An interval that is being read.
#[derive(Debug)]
struct IntervalReader {
    rows: Rows<Row>,
    upto: u64,
    /// The commit whose end has not been seen yet.
    open: Option<Commit>,
}

impl Database {
    /// Follows the changes of all tables that the role may read, from a cursor, an ID or now.
    ///
    /// ```
    /// # #[tokio::main]
    /// # async fn main() -> quorate::Result<()> {
    /// let db = quorate::Database::in_memory().await?;
    /// db.execute("CREATE TABLE note (id INT PRIMARY KEY, text TEXT)", ()).await?;
    /// db.create_cursor("indexer").await?;
    /// db.execute("INSERT INTO note VALUES (1, 'hello')", ()).await?;
    ///
    /// let mut feed = db.changes("indexer").await?;
    /// let commit = feed.next().await?;
    /// assert_eq!(commit.changes[0].op, quorate::database::ChangeOp::Insert);
    /// feed.acknowledge().await?; // a new feed of this cursor begins behind the commit
    /// db.close().await
    /// # }
    /// ```
    ///
    /// # Errors
    /// 42704 if there is no cursor of this name.
    pub async fn changes(&self, cursor: impl Into<Cursor>) -> Result<Changes> {
        let (name, position) = match cursor.into() {
            Cursor::After(id) => (None, id),
            Cursor::Now => (None, self.pool.gateway()?.client.oracle().read_id().await?.read_id.0),
            Cursor::Named(name) => {
                let sql = "SELECT commit_id FROM quorate.holds WHERE kind = 'cursor' AND name = $1";
                let Some(position) = self.query_opt(sql, (name.as_str(),)).await? else {
                    return Err(Error::new(SqlState::UNDEFINED_OBJECT, format!("cursor \"{name}\" does not exist"))
                        .with_hint("Make it with Database::create_cursor."));
                };
                (Some(name), position)
            }
        };
        let advanced = self.pool.runtime.now();
        Ok(Changes { db: self.clone(), name, position, is_pending: false, advanced, reading: None })
    }

    /// Makes a named cursor at the newest commit and returns that ID, at which a first copy of the tables can be read.
    ///
    /// # Errors
    /// 42710 if the name is taken; 42501 unless the role is a superuser or has the attribute REPLICATION.
    pub async fn create_cursor(&self, name: &str) -> Result<u64> {
        self.query_one("SELECT quorate.create_cursor($1)", (name,)).await
    }

    /// Drops a named cursor, and with it the hold on its history.
    ///
    /// # Errors
    /// 42704 if there is none; 42501 as for [`Database::create_cursor`].
    pub async fn drop_cursor(&self, name: &str) -> Result<()> {
        self.execute("SELECT quorate.drop_cursor($1)", (name,)).await.map(drop)
    }
}

impl Changes {
    /// Waits for the next transaction. After an error, or when the future is dropped, the next call goes on without a gap.
    ///
    /// # Errors
    /// 72000 if the history at the position is no longer kept; any error of a query.
    pub async fn next(&mut self) -> Result<Commit> {
        loop {
            if let Some(commit) = self.poll(WAIT_FOR_CHANGES_SQL).await? {
                return Ok(commit);
            }
        }
    }

    /// The next transaction; `None` if the feed has caught up.
    ///
    /// # Errors
    /// As [`Changes::next`].
    pub async fn try_next(&mut self) -> Result<Option<Commit>> {
        self.poll(POLL_CHANGES_SQL).await
    }

    /// The ID up to which all transactions have been returned; [`Cursor::After`] with it continues from here.
    #[must_use]
    pub fn position(&self) -> u64 {
        self.position
    }

    /// Moves the named cursor to [`Changes::position`]: the transactions returned so far are handled. It costs one commit.
    ///
    /// # Errors
    /// 55000 if the feed has no named cursor; any error of `quorate.advance_cursor`.
    pub async fn acknowledge(&mut self) -> Result<()> {
        let Some(name) = &self.name else {
            return Err(Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, "this feed has no named cursor"));
        };
        self.advanced = self.db.pool.runtime.now();
        self.db.execute(ADVANCE_CURSOR_SQL, (name.as_str(), self.position)).await?;
        self.is_pending = false;
        Ok(())
    }

    /// The next commit of the current interval, or else of a new one, whose end the query `wait` returns.
    async fn poll(&mut self, wait: &'static str) -> Result<Option<Commit>> {
        if let Some(commit) = self.read().await? {
            return Ok(Some(commit));
        }
        let is_due = self.db.pool.runtime.now() - self.advanced >= ADVANCE_INTERVAL;
        if is_due
            && self.name.is_some()
            && !self.is_pending
            && let Err(error) = self.acknowledge().await
        {
            tracing::debug!(%error, "a cursor stays behind its feed");
        }
        let upto: u64 = self.db.query_one(wait, (self.position,)).await?;
        if upto > self.position {
            let rows = self.db.query(CHANGES_SQL, (self.position, upto)).await?;
            self.reading = Some(IntervalReader { rows, upto, open: None });
        }
        self.read().await
    }

    async fn read(&mut self) -> Result<Option<Commit>> {
        // If the future is dropped, the reader goes with it, and the next one begins at `position`.
        let Some(mut reading) = self.reading.take() else { return Ok(None) };
        let read = reading.next().await;
        match &read {
            Ok(Some(commit)) => {
                self.position = commit.id;
                self.is_pending = true;
                self.reading = Some(reading);
            }
            Ok(None) => self.position = reading.upto,
            Err(_) => {}
        }
        read
    }
}

impl IntervalReader {
    async fn next(&mut self) -> Result<Option<Commit>> {
        while let Some(row) = self.rows.next().await? {
            let (id, change) = (row.get(0)?, change_of(&row)?);
            if let Some(open) = self.open.as_mut().filter(|open| open.id == id) {
                open.changes.push(change);
                continue;
            }
            let time = match row.get(1)? {
                Value::Timestamptz(time) => Some(SystemTime::UNIX_EPOCH + Duration::from_micros(pg_to_wall(time))),
                _ => None,
            };
            if let Some(whole) = self.open.replace(Commit { id, time, changes: vec![change] }) {
                return Ok(Some(whole));
            }
        }
        Ok(self.open.take())
    }
}

fn change_of(row: &Row) -> Result<Change> {
    let op = match row.get::<String>(4)?.as_str() {
        "insert" => ChangeOp::Insert,
        "update" => ChangeOp::Update,
        "delete" => ChangeOp::Delete,
        "create" => ChangeOp::Create,
        "alter" => ChangeOp::Alter,
        "truncate" => ChangeOp::Truncate,
        "drop" => ChangeOp::Drop,
        other => return Err(Error::internal(format!("the feed does not know the change \"{other}\""))),
    };
    let document = |place: usize| match row.get(place)? {
        Value::Jsonb(document) => Ok::<_, Error>(Some(Arc::unwrap_or_clone(document))),
        _ => Ok(None),
    };
    Ok(Change { schema: row.get(2)?, table: row.get(3)?, op, key: document(5)?, old: document(6)?, new: document(7)? })
}
