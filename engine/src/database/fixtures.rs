//! Handles on other SQL databases of an instance, and temporary copies of one, as tests need them.
//!
//! A copy is listed in its node's [`TemporaryCopies`] with the token of its handle. Closing the handle cancels the
//! token, and so does dropping the last [`CopyLease`]. Whichever comes first removes the database.

use super::handle::Database;
use crate::error::Result;
use crate::node::Node;
use crate::session::{ExecuteMode, Gateway, Session, StartupParams};
use parking_lot::Mutex;
use std::sync::Arc;
use tokio_util::sync::CancellationToken;

/// How long the removal of a copy waits for the locks of sessions that its handle has not opened.
const REMOVAL_LOCK_TIMEOUT: &str = "5s";

impl Database {
    /// A handle on another SQL database of this instance, with the same role and settings. Its calls fail with 3D000
    /// unless that database exists. The handle ends with this one; closing it closes only itself.
    ///
    /// ```
    /// # #[tokio::main]
    /// # async fn main() -> quorate::Result<()> {
    /// let db = quorate::Database::in_memory().await?;
    /// db.execute("CREATE DATABASE shop", ()).await?;
    /// let shop = db.in_database("shop");
    /// assert_eq!(shop.query_one::<String>("SELECT current_database()", ()).await?, "shop");
    /// db.close().await
    /// # }
    /// ```
    #[must_use]
    pub fn in_database(&self, name: impl Into<String>) -> Database {
        Database { pool: self.pool.derive(StartupParams { database: name.into(), ..self.pool.params.clone() }) }
    }

    /// Copies this SQL database under a new name, by `CREATE DATABASE ... TEMPLATE`, and returns a handle on the copy.
    /// The copy is removed when that handle or this one is closed, or in the background once nothing uses it. Roles
    /// belong to the instance, so all copies share them. As in PostgreSQL, the settings of `ALTER DATABASE` are not
    /// copied; those of [`Builder::setting`](crate::Builder::setting) apply.
    ///
    /// Each `#[tokio::test]` has a runtime that ends with it, so a template that tests share needs
    /// [threads of its own](crate::Builder::own_threads):
    ///
    /// ```
    /// use quorate::{Database, Result};
    /// use tokio::sync::OnceCell;
    ///
    /// async fn fresh_database() -> Result<Database> {
    ///     static TEMPLATE: OnceCell<Database> = OnceCell::const_new();
    ///     let template = TEMPLATE.get_or_try_init(async || {
    ///         let db = Database::builder().own_threads().open().await?;
    ///         db.batch("CREATE TABLE note (text TEXT); INSERT INTO note VALUES ('first')").await?;
    ///         Result::<_>::Ok(db)
    ///     });
    ///     template.await?.temporary_copy().await
    /// }
    ///
    /// # #[tokio::main]
    /// # async fn main() -> Result<()> {
    /// assert_eq!(fresh_database().await?.execute("DELETE FROM note", ()).await?, 1);
    /// assert_eq!(fresh_database().await?.execute("DELETE FROM note", ()).await?, 1);
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// 42501 unless the role may create databases and copy this one.
    #[crate::boxed]
    pub async fn temporary_copy(&self) -> Result<Database> {
        let node = self.pool.host_node()?;
        node.check_runtime()?;
        let name = format!("temporary_copy_{:016x}", self.pool.runtime.random_u64());
        let template = quorate_types::identifier::quote_ident(&self.pool.params.database);
        let create = format!("CREATE DATABASE {name} TEMPLATE {template}");

        // The lease comes first, so that a call which is dropped leaves no copy behind.
        let copy = self.in_database(name.clone());
        let closed = copy.pool.closed.clone();
        let listed = TemporaryCopy { name, creator: self.pool.params.clone(), closed: closed.clone() };
        self.pool.registry.copies.listed.lock().push(listed);
        copy.pool.keep_copy(|source| CopyLease { closed, node, _source: source });

        // The creating session shares the lease: a dropped call may still commit, and the removal must follow that.
        let creator = Database { pool: copy.pool.derive(self.pool.params.clone()) };
        creator.batch(&create).await?;
        Ok(copy)
    }
}

/// Keeps a temporary copy. Its pools and sessions share the lease.
pub(super) struct CopyLease {
    closed: CancellationToken,
    node: Node,
    /// The lease of the copied database, from which this copy is removed.
    _source: Option<Arc<CopyLease>>,
}

impl Drop for CopyLease {
    fn drop(&mut self) {
        if self.closed.is_cancelled() {
            return;
        }
        self.closed.cancel();
        let registry = self.node.embedded_state().registry.clone();
        let gateway = self.node.gateway();
        gateway.runtime.clone().try_spawn(async move { registry.copies.remove_closed(&gateway).await });
    }
}

/// The temporary copies of a node's handles.
#[derive(Default)]
pub(super) struct TemporaryCopies {
    /// In the order of their creation. Held for moments only.
    listed: Mutex<Vec<TemporaryCopy>>,
    /// Held while copies are removed, so that a close also waits for the removals that others have begun.
    removing: tokio::sync::Mutex<()>,
}

#[derive(Clone)]
struct TemporaryCopy {
    name: String,
    /// The role that made it, and the database that was copied.
    creator: StartupParams,
    closed: CancellationToken,
}

impl TemporaryCopies {
    /// Removes the copies whose handles are closed, the newest first: it may be the copy of an older one.
    pub(super) async fn remove_closed(&self, gateway: &Arc<Gateway>) {
        let _removing = self.removing.lock().await;
        let closed: Vec<_> = self.listed.lock().iter().filter(|copy| copy.closed.is_cancelled()).cloned().collect();
        for copy in closed.iter().rev() {
            if let Err(error) = copy.remove(gateway).await {
                tracing::warn!(%error, database = copy.name, "a temporary copy was not removed");
            }
            self.listed.lock().retain(|other| other.name != copy.name);
        }
    }
}

impl TemporaryCopy {
    /// Drops the database in a session of its own, since the handles may be closed.
    async fn remove(&self, gateway: &Arc<Gateway>) -> Result<()> {
        let settings = vec![("lock_timeout".to_owned(), REMOVAL_LOCK_TIMEOUT.to_owned())];
        let mut session = Session::new(gateway.clone(), StartupParams { settings, ..self.creator.clone() });
        session.start().await?;
        let prepared = session.prepare(&format!("DROP DATABASE IF EXISTS {} WITH (FORCE)", self.name), &[]).await?;
        session.execute(&prepared, Vec::new(), ExecuteMode::Autocommit).await.map(drop)
    }
}
