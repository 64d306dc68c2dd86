//! [`Database`]: the entry point of the embedded API.

use super::builder::Builder;
use super::call::{ConnectionCall, statement_methods};
use super::from_row::FromRow;
use super::outcome::StatementOutcome;
use super::params::Params;
use super::pool::ConnectionPool;
use super::retry::TxOptions;
use super::rows::Rows;
use super::session::Session;
use super::statement::{Statement, StatementSource, ToStatement};
use super::transaction::Transaction;
use crate::error::Result;
use crate::node::Node;
use crate::session::StartupParams;
use std::path::Path;
use std::sync::Arc;

/// A database: in memory, in a directory, or a member of a cluster. Clones share it.
///
/// If it is dropped without [`close`](Database::close), it lives on for as long as a handle that came from it does,
/// such as a [`Session`]. Then it stops in the background, and no commit is lost.
///
/// ```
/// # #[tokio::main]
/// # async fn main() -> quorate::Result<()> {
/// use quorate::Database;
///
/// let db = Database::in_memory().await?;
/// db.execute("CREATE TABLE account (id INT PRIMARY KEY, owner TEXT NOT NULL)", ()).await?;
/// db.execute("INSERT INTO account VALUES ($1, $2)", (1, "Ann")).await?;
/// let owner: String = db.query_one("SELECT owner FROM account WHERE id = $1", (1,)).await?;
/// assert_eq!(owner, "Ann");
/// db.close().await
/// # }
/// ```
#[derive(Clone)]
pub struct Database {
    pub(super) pool: Arc<ConnectionPool>,
}

impl Database {
    /// Opens the database in a directory, which is created if it does not exist. Every commit is on disk when it returns.
    ///
    /// # Errors
    /// The directory is in use, newer than this release, or damaged; or it does not exist, and its name is empty,
    /// `:memory:` or a URL.
    pub async fn open(path: impl AsRef<Path>) -> Result<Database> {
        Database::builder().directory(path.as_ref()).open().await
    }

    /// Opens an empty database that lives in this process and ends with it.
    ///
    /// # Errors
    /// None that a caller can do something about.
    pub async fn in_memory() -> Result<Database> {
        Database::builder().open().await
    }

    /// A builder with more options than [`Database::open`].
    pub fn builder() -> Builder {
        Builder::default()
    }

    /// A handle that owns its node (`owned`) or borrows it.
    pub(super) fn on_node(node: &Node, owned: bool, params: StartupParams) -> Database {
        Database { pool: ConnectionPool::new(node, owned, params) }
    }

    /// A handle on this database with the rights of another role, which must exist and have LOGIN. Nothing that runs on
    /// the handle can switch to a third role, unless this one is allowed to. The handle ends with the database; closing
    /// it closes only itself.
    ///
    /// ```
    /// # #[tokio::main]
    /// # async fn main() -> quorate::Result<()> {
    /// use quorate::{Database, SqlState};
    ///
    /// let db = Database::in_memory().await?; // the owner, who may do everything
    /// db.batch("CREATE TABLE note (id INT PRIMARY KEY, text TEXT); CREATE ROLE app LOGIN; GRANT SELECT ON note TO app").await?;
    ///
    /// let app = db.as_role("app");
    /// let notes: Vec<String> = app.query_all("SELECT text FROM note", ()).await?;
    /// assert!(notes.is_empty());
    /// let refused = app.execute("DELETE FROM note", ()).await.unwrap_err();
    /// assert_eq!(refused.sqlstate(), Some(SqlState::INSUFFICIENT_PRIVILEGE));
    /// db.close().await
    /// # }
    /// ```
    #[must_use]
    pub fn as_role(&self, role: impl Into<String>) -> Database {
        Database { pool: self.pool.derive(StartupParams { user: role.into(), ..self.pool.params.clone() }) }
    }

    /// Begins a transaction with the default options; see [`Database::transaction`] for one that retries automatically.
    ///
    /// # Errors
    /// The database is closed or cannot be reached.
    pub async fn begin(&self) -> Result<Transaction> {
        self.begin_with(&TxOptions::default()).await
    }

    /// Begins a transaction.
    ///
    /// # Errors
    /// As [`Database::begin`].
    pub async fn begin_with(&self, options: &TxOptions) -> Result<Transaction> {
        Transaction::begin(self.begin_call().await?, options, 1).await
    }

    /// Opens a dedicated session, whose calls share settings and prepared statements.
    ///
    /// # Errors
    /// The database is closed or cannot be reached.
    pub async fn session(&self) -> Result<Session> {
        Ok(Session::new(self.pool.take().await?))
    }

    /// The node underneath, if this handle opened one.
    #[must_use]
    pub fn node(&self) -> Option<Node> {
        self.pool.owned_node()
    }

    /// The metrics of the node underneath, for the program's own monitoring.
    ///
    /// # Errors
    /// The database is closed.
    pub async fn metrics(&self) -> Result<crate::node::Metrics> {
        Ok(self.pool.host_node()?.metrics().await)
    }

    /// Closes this handle, its clones and all that came from it. Running statements are cancelled, open transactions
    /// are rolled back, and every further call fails with [`Closed`](crate::ErrorKind::Closed). If this handle opened
    /// the database, its node stops too: everything is on disk, and the directory is free. Closing twice does nothing.
    ///
    /// # Errors
    /// The failure that had stopped the database earlier, if any.
    pub async fn close(&self) -> Result<()> {
        self.pool.close().await
    }

    pub(super) async fn begin_call(&self) -> Result<ConnectionCall> {
        Ok(ConnectionCall { connection: self.pool.take().await?, home: Some(self.pool.clone()), in_transaction: false })
    }
}

statement_methods!(Database);

impl std::fmt::Debug for Database {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Database").finish_non_exhaustive()
    }
}
