//! The builder that opens a database.

use super::handle::Database;
use crate::error::Result;
use crate::node::MemoryBudget;
use crate::node::{Node, NodeOptions};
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
    user: String,
    database: String,
}

impl Default for Builder {
    fn default() -> Builder {
        let (user, database) = ("root".to_owned(), "postgres".to_owned());
        Builder {
            directory: None,
            max_memory: None,
            cache_bytes: None,
            retention: None,
            txn_memory: None,
            query_memory: None,
            query_disk: None,
            holds_version: false,
            user,
            database,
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
    pub fn user(self, user: impl Into<String>) -> Builder {
        Builder { user: user.into(), ..self }
    }

    /// The SQL database that statements run in; `postgres` by default.
    #[must_use]
    pub fn database(self, database: impl Into<String>) -> Builder {
        Builder { database: database.into(), ..self }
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
    /// As [`Database::open`].
    #[crate::boxed]
    pub async fn open(self) -> Result<Database> {
        let mut options = match self.directory {
            Some(path) => NodeOptions::directory(path),
            None => NodeOptions::memory(),
        };
        options.cluster.retention = self.retention;
        let budget = self.max_memory.map_or_else(|| MemoryBudget::from_options(&options), MemoryBudget::of);
        let budget = budget.with(self.cache_bytes, self.query_memory, self.txn_memory);
        let node = Node::start_real(options, budget, self.holds_version).await?;
        if let Some(bytes) = self.query_disk {
            node.limit_query_disk(bytes);
        }
        Ok(Database::on_node(&node, true, self.user, self.database))
    }
}
