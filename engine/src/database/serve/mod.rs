//! [`Database::serve`]: a URL by which clients of the PostgreSQL protocol reach a handle.
//!
//! Each URL has a private listener (`listener.rs`). All handles on a node keep these together, so that the URL of
//! `db.as_role("app").serve()` or `node.db().serve()` outlives that expression. While there is any, one more listener
//! admits visitors of the directory (`visitors.rs`).
//!
//! Invariant: a listener holds no handle, so that dropping the last one still ends the database.

mod listener;
mod visitors;

pub use listener::PrivateListener;

use super::handle::Database;
use super::pool::ConnectionPool;
use crate::error::Result;
use crate::server::SecretLogin;
use crate::session::StartupParams;
use std::sync::{Arc, Weak};
use tokio::sync::Mutex;
use visitors::VisitorSlot;

/// The URLs of a node's handles.
#[derive(Default)]
pub(super) struct ServedUrls {
    /// Held while a listener starts or ends.
    urls: Mutex<Vec<ServedUrl>>,
    /// Held while that listener starts; taken after `urls`.
    visitors: Mutex<VisitorSlot>,
}

/// It has no `Debug`, since the URL holds the secret.
struct ServedUrl {
    url: String,
    /// The handle whose `close` ends it.
    owner: Weak<ConnectionPool>,
    params: StartupParams,
    listener: PrivateListener,
    _visitors: Option<Arc<PrivateListener>>,
}

impl ServedUrl {
    fn belongs_to(&self, pool: &ConnectionPool) -> bool {
        std::ptr::eq(self.owner.as_ptr(), pool)
    }

    /// Whether a handle may take the URL over from a like one that was dropped, so that repeated calls do not pile up
    /// ports.
    fn is_free_for(&self, pool: &ConnectionPool) -> bool {
        self.owner.strong_count() == 0
            && self.params.user == pool.params.user
            && self.params.database == pool.params.database
            && self.params.settings == pool.params.settings
    }
}

impl ServedUrls {
    /// Ends the URL of a handle that closes, and waits for its connections. Those of its descendants have been stopped.
    pub(super) async fn close(&self, pool: &ConnectionPool) {
        let mut urls = self.urls.lock().await;
        while let Some(at) = urls.iter().position(|served| served.belongs_to(pool) || served.listener.is_stopped()) {
            urls.swap_remove(at).listener.close().await;
        }
    }
}

impl Database {
    /// A URL by which sqlx, Diesel, SeaORM or another PostgreSQL client on this machine reaches this database:
    /// `postgres://root:SECRET@127.0.0.1:PORT/postgres`, with a free port and a random secret. A second call returns
    /// the same URL.
    ///
    /// The secret admits only this handle's role, with the builder's settings, to any database that the role may
    /// connect to. The URL ends with [`Database::close`], or when the last handle on the database is dropped, so **keep
    /// the handle** while clients use it. Until then, `quorate sql DIR` can also look into the database's directory.
    ///
    /// ```
    /// # #[tokio::main]
    /// # async fn main() -> Result<(), Box<dyn std::error::Error>> {
    /// let db = quorate::Database::in_memory().await?;
    /// let (client, connection) = tokio_postgres::connect(&db.serve().await?, tokio_postgres::NoTls).await?;
    /// tokio::spawn(connection);
    /// client.batch_execute("CREATE TABLE note (text text)").await?;
    /// # Ok(db.close().await?)
    /// # }
    /// ```
    ///
    /// # Errors
    /// The database is closed, the handle's role cannot log in, or the system has no port or file descriptor left.
    #[crate::boxed]
    pub async fn serve(&self) -> Result<String> {
        let pool = &self.pool;
        let node = pool.host_node()?;
        let shared = node.embedded_state();
        let mut urls = shared.served.urls.lock().await;
        urls.retain(|served| !served.listener.is_stopped());
        let own = urls.iter().position(|served| served.belongs_to(pool));
        if let Some(at) = own.or_else(|| urls.iter().position(|served| served.is_free_for(pool))) {
            urls[at].owner = Arc::downgrade(pool);
            return Ok(urls[at].url.clone());
        }

        // Pools of clients hide a refused login behind a timeout, so a missing role or database is reported here.
        drop(self.session().await?);

        let params = pool.params.clone();
        let mut login = SecretLogin::new(&params.user, &pool.runtime);
        login.settings.clone_from(&params.settings);
        let credentials = format!("{}:{}", percent_encode(&params.user), login.secret);
        let listener = PrivateListener::start(&node, vec![login], pool.closed.child_token(), None).await?;
        let url = format!("postgres://{credentials}@{}/{}", listener.address, percent_encode(&params.database));
        let _visitors = node.admit_visitors().await;
        urls.push(ServedUrl { url: url.clone(), owner: Arc::downgrade(pool), params, listener, _visitors });
        Ok(url)
    }
}

fn percent_encode(name: &str) -> String {
    let encode = |byte: u8| match byte {
        b'0'..=b'9' | b'A'..=b'Z' | b'a'..=b'z' | b'_' | b'-' => char::from(byte).to_string(),
        _ => format!("%{byte:02X}"),
    };
    name.bytes().map(encode).collect()
}
