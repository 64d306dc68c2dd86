//! The builder that opens a database.

use super::call::ConnectionCall;
use super::function::{FunctionList, ScalarFunction};
use super::handle::Database;
use super::pool::default_params;
use crate::error::{Error, Result, SqlState};
use crate::node::{MemoryBudget, Node, NodeOptions, OwnRuntime};
use crate::session::StartupParams;
use quorate_types::identifier::quote_ident;
use quorate_types::io::reject_nul_chars;
use std::path::PathBuf;
use std::time::Duration;

/// Options for opening a [`Database`]; created by [`Database::builder`].
#[derive(Clone, Debug)]
pub struct Builder {
    directory: Option<PathBuf>,
    max_memory: Option<u64>,
    cache_bytes: Option<u64>,
    retention: Option<Duration>,
    txn_memory: Option<u64>,
    query_memory: Option<u64>,
    query_disk: Option<u64>,
    holds_version: bool,
    functions: FunctionList,
    has_own_threads: bool,
    params: StartupParams,
}

impl Default for Builder {
    fn default() -> Builder {
        Builder {
            directory: None,
            max_memory: None,
            cache_bytes: None,
            retention: None,
            txn_memory: None,
            query_memory: None,
            query_disk: None,
            holds_version: false,
            functions: FunctionList::default(),
            has_own_threads: false,
            params: default_params(),
        }
    }
}

impl Builder {
    /// Keeps the data in a directory; without it they are in memory only.
    #[must_use]
    pub fn directory(self, path: impl Into<PathBuf>) -> Builder {
        Builder { directory: Some(path.into()), ..self }
    }

    /// Bytes of memory for the whole database, at least 128 MiB; the cache, statements and transactions get shares of it,
    /// unless they are given their own limits. A database without a directory holds its data beyond that.
    #[must_use]
    pub fn max_memory(self, bytes: u64) -> Builder {
        Builder { max_memory: Some(bytes), ..self }
    }

    /// Bytes of memory for caching data read from the disk.
    #[must_use]
    pub fn cache_bytes(self, bytes: u64) -> Builder {
        Builder { cache_bytes: Some(bytes), ..self }
    }

    /// How long rows are kept after they were changed or deleted, for `AS OF SYSTEM TIME` and long transactions; an hour
    /// by default. A directory remembers it.
    #[must_use]
    pub fn retention(self, retention: Duration) -> Builder {
        Builder { retention: Some(retention), ..self }
    }

    /// Bytes of memory for the writes of open transactions; 2 GiB without `max_memory`. A million small rows take about 200 MB,
    /// and without a directory 600 MB.
    #[must_use]
    pub fn txn_memory(self, bytes: u64) -> Builder {
        Builder { txn_memory: Some(bytes), ..self }
    }

    /// Bytes of memory for the rows that statements sort, join, group and buffer; by default a quarter of `max_memory`,
    /// or of the machine's. Beyond it they spill to the directory; what cannot spill fails with 53200.
    #[must_use]
    pub fn query_memory(self, bytes: u64) -> Builder {
        Builder { query_memory: Some(bytes), ..self }
    }

    /// Bytes of disk for the rows that do not fit in that memory; 32 GiB by default. A statement that needs more fails with 53400.
    #[must_use]
    pub fn query_disk(self, bytes: u64) -> Builder {
        Builder { query_disk: Some(bytes), ..self }
    }

    /// Keeps a directory of the previous release readable for that release, until the upgrade is finalized by
    /// `SELECT quorate.set_cluster_setting('cluster_version', 'newest')`. The directory remembers it.
    #[must_use]
    pub fn hold_version(self) -> Builder {
        Builder { holds_version: true, ..self }
    }

    /// The role that statements run as; `root` by default.
    #[must_use]
    pub fn user(mut self, user: impl Into<String>) -> Builder {
        self.params.user = user.into();
        self
    }

    /// The SQL database that statements run in, which must exist; `postgres` by default. See also
    /// [`Database::in_database`].
    #[must_use]
    pub fn database(mut self, database: impl Into<String>) -> Builder {
        self.params.database = database.into();
        self
    }

    /// A setting for every session of the handle, and of the handles that come from it, such as
    /// `setting("statement_timeout", "5s")`. It overrides `ALTER ROLE ... SET`, and `RESET` returns to it.
    #[must_use]
    pub fn setting(mut self, name: impl Into<String>, value: impl Into<String>) -> Builder {
        self.params.settings.push((name.into(), value.into()));
        self
    }

    /// Runs the database's background work on threads of its own, so that it outlives the tokio runtime that opens it.
    /// A database in a `static` that several `#[tokio::test]`s share needs that; see [`Database::temporary_copy`].
    #[must_use]
    pub fn own_threads(self) -> Builder {
        Builder { has_own_threads: true, ..self }
    }

    /// Registers a scalar function that the statements of every role can call. The signature has built-in types, as in
    /// `"repeat_word(text, int) -> text"`; a wrong one fails the opening.
    ///
    /// A NULL argument makes the result NULL without a call, unless its Rust type is an `Option`. An error or a panic
    /// fails the statement. The function runs on the statement's task, so it must not block, and it is called again if
    /// the statement is retried. Views, defaults, routines and other stored objects cannot call it.
    ///
    /// ```
    /// # #[tokio::main]
    /// # async fn main() -> quorate::Result<()> {
    /// let db = quorate::Database::builder()
    ///     .function("slug(text) -> text", |title: String| Ok(title.to_lowercase().replace(' ', "-")))
    ///     .open()
    ///     .await?;
    /// assert_eq!(db.query_one::<String>("SELECT slug($1)", ("Hello World",)).await?, "hello-world");
    /// # db.close().await
    /// # }
    /// ```
    #[must_use]
    pub fn function<Args>(mut self, signature: &str, function: impl ScalarFunction<Args>) -> Builder {
        self.functions.add(signature, function);
        self
    }

    /// Opens the database for a program without `async`.
    ///
    /// # Errors
    /// As [`Database::open`].
    #[cfg(feature = "blocking")]
    pub fn open_blocking(self) -> Result<super::blocking::Database> {
        super::blocking::Database::from_builder(self)
    }

    /// Opens the database.
    ///
    /// # Errors
    /// As [`Database::open`]; the SQL database does not exist (3D000), or a setting is refused.
    #[crate::boxed]
    pub async fn open(self) -> Result<Database> {
        if !self.has_own_threads {
            return self.open_in_this_runtime().await;
        }
        let threads = OwnRuntime::start()?;
        let opening = threads.handle.clone().spawn(async move {
            let db = self.open_in_this_runtime().await?;
            db.pool.host_node()?.keep_runtime(threads);
            Ok(db)
        });
        opening.await.map_err(|error| Error::internal(format!("opening the database failed: {error}")))?
    }

    #[crate::boxed]
    pub(super) async fn open_in_this_runtime(self) -> Result<Database> {
        let mut options = match self.directory {
            Some(path) => NodeOptions::directory(path),
            None => NodeOptions::memory(),
        };
        options.cluster.retention = self.retention;
        let budget = self.max_memory.map_or_else(|| MemoryBudget::from_options(&options), MemoryBudget::of);
        let budget = budget.with(self.cache_bytes, self.query_memory, self.txn_memory);
        let functions = self.functions.resolve()?;
        for (name, value) in &self.params.settings {
            reject_nul_chars(name)?;
            reject_nul_chars(value)?;
        }
        let node = Node::start_real(options, budget, self.holds_version).await?;
        node.gateway().catalog.native_registry().set(functions);
        if let Some(bytes) = self.query_disk {
            node.limit_query_disk(bytes);
        }
        let db = Database::on_node(&node, true, self.params);
        drop(node);
        if let Err(error) = check_params(&db).await {
            db.close().await?;
            return Err(error);
        }
        Ok(db)
    }
}

/// Tries the database and the settings of a new handle, unless they are the defaults.
async fn check_params(db: &Database) -> Result<()> {
    let params = &db.pool.params;
    let defaults = default_params();
    let has_settings = params.settings != defaults.settings;
    if params.database == defaults.database && !has_settings {
        return Ok(());
    }
    match db.begin_call().await.map(ConnectionCall::end) {
        Err(error) if error.is(SqlState::INVALID_CATALOG_NAME) => Err(error.with_hint(format!(
            "Open without Builder::database, run CREATE DATABASE {}, and call Database::in_database.",
            quote_ident(&params.database)
        ))),
        Err(error) if has_settings => Err(error),
        // The program may still create the role, or grant it rights, through the node.
        _ => Ok(()),
    }
}
