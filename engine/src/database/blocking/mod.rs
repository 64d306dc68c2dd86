//! The embedded API for programs without `async` (feature `blocking`): the same names, results and errors.
//!
//! ```
//! # fn main() -> quorate::Result<()> {
//! let db = quorate::blocking::Database::in_memory()?;
//! db.execute("CREATE TABLE visit (id INT PRIMARY KEY)", ())?;
//! db.transaction(|tx| tx.execute("INSERT INTO visit VALUES ($1)", (1,)))?;
//! assert_eq!(db.query_one::<i64>("SELECT count(*) FROM visit", ())?, 1);
//! db.close()
//! # }
//! ```
//! Each database has a tokio runtime of its own (`driver.rs`), which ends with its last handle. Asynchronous code should use
//! [`crate::Database`], or make these calls in `spawn_blocking`: on the thread of a single-threaded runtime they fail
//! with [`crate::ErrorKind::Config`], and in a `LocalSet` of another runtime tokio panics.

mod backup;
mod bulk;
mod changes;
mod driver;
pub mod executor;
mod migrations;
mod retry;
mod serve;

pub use changes::Changes;
pub use executor::Executor;

use super::{Builder, FromRow, Params, Row, Statement, ToStatement, TxOptions};
use crate::error::Result;
use crate::session::{CancelHandle, ColumnDesc, Notice, TransactionStatus};
use driver::{BlockingDriver, BlockingIo};
use std::cell::RefCell;
use std::io::{Read, Write};
use std::path::Path;
use std::sync::Arc;

/// A database in memory or in a directory. Clones share it, also between threads. It is closed when the last handle is dropped.
#[derive(Clone, Debug)]
pub struct Database {
    inner: crate::Database,
    driver: Arc<BlockingDriver>,
}

/// A session: its calls share settings and the transaction block.
#[derive(Debug)]
pub struct Session {
    inner: crate::Session,
    driver: Arc<BlockingDriver>,
}

/// A transaction. Dropping it rolls back.
#[derive(Debug)]
pub struct Transaction {
    inner: crate::Transaction,
    driver: Arc<BlockingDriver>,
}

/// The rows of a query, as an iterator that fetches them in batches. Dropping it cancels the query.
#[derive(Debug)]
pub struct Rows<T = Row> {
    inner: crate::Rows<T>,
    driver: Arc<BlockingDriver>,
}

impl Database {
    pub(super) fn from_builder(builder: Builder) -> Result<Database> {
        let (driver, inner) = BlockingDriver::open(builder)?;
        Ok(Database { inner, driver: Arc::new(driver) })
    }

    /// A builder with more options than [`Database::open`]; finish it with [`Builder::open_blocking`].
    pub fn builder() -> Builder {
        Builder::default()
    }

    /// Opens or creates the database in a directory; see [`crate::Database::open`].
    pub fn open(path: impl AsRef<Path>) -> Result<Database> {
        Database::builder().directory(path.as_ref()).open_blocking()
    }

    /// Opens an empty database in memory; see [`crate::Database::in_memory`].
    pub fn in_memory() -> Result<Database> {
        Database::builder().open_blocking()
    }

    /// A handle on this database with the rights of a role; see [`crate::Database::as_role`].
    pub fn as_role(&self, role: impl Into<String>) -> Database {
        Database { inner: self.inner.as_role(role), driver: self.driver.clone() }
    }

    /// A handle on another SQL database of the instance; see [`crate::Database::in_database`].
    #[must_use]
    pub fn in_database(&self, name: impl Into<String>) -> Database {
        Database { inner: self.inner.in_database(name), driver: self.driver.clone() }
    }

    /// A copy of this SQL database that lasts as long as its handle; see [`crate::Database::temporary_copy`].
    pub fn temporary_copy(&self) -> Result<Database> {
        Ok(Database { inner: self.driver.wait(self.inner.temporary_copy())?, driver: self.driver.clone() })
    }

    /// Opens a dedicated session; see [`crate::Database::session`].
    pub fn session(&self) -> Result<Session> {
        Ok(Session { inner: self.driver.wait(self.inner.session())?, driver: self.driver.clone() })
    }

    /// Begins a transaction; see [`crate::Database::begin`].
    pub fn begin(&self) -> Result<Transaction> {
        self.begin_with(&TxOptions::default())
    }

    /// Begins a transaction with options; see [`crate::Database::begin_with`].
    pub fn begin_with(&self, options: &TxOptions) -> Result<Transaction> {
        Ok(Transaction { inner: self.driver.wait(self.inner.begin_with(options))?, driver: self.driver.clone() })
    }

    /// Runs a closure in a transaction, **again after a conflict**, and commits; see [`crate::Database::transaction`].
    pub fn transaction<T: Send>(&self, f: impl FnMut(&Transaction) -> Result<T>) -> Result<T> {
        self.transaction_with(TxOptions::default(), f)
    }

    /// Like `transaction`, with options; see [`crate::Database::transaction_with`].
    pub fn transaction_with<T: Send>(&self, options: TxOptions, f: impl FnMut(&Transaction) -> Result<T>) -> Result<T> {
        let f = RefCell::new(f);
        let attempt = |tx: &crate::Transaction| {
            let tx = Transaction { inner: tx.second_handle(), driver: self.driver.clone() };
            std::future::ready(f.borrow_mut()(&tx))
        };
        self.driver.wait(self.inner.transaction_with(options, attempt))
    }

    /// Closes the database for all clones; see [`crate::Database::close`].
    pub fn close(&self) -> Result<()> {
        self.driver.wait(self.inner.close())
    }
}

impl Session {
    /// Cancels statements from another thread; see [`crate::Session::cancel_handle`].
    pub fn cancel_handle(&self) -> CancelHandle {
        self.inner.cancel_handle()
    }

    /// Notices since the last call; see [`crate::Session::notices`].
    pub fn notices(&self) -> Result<Vec<Notice>> {
        self.driver.wait(self.inner.notices())
    }

    /// The state of the session's transaction; see [`crate::Session::transaction_status`].
    pub fn transaction_status(&self) -> Result<TransactionStatus> {
        self.driver.wait(self.inner.transaction_status())
    }
}

impl Transaction {
    /// The number of this attempt of the closure; see [`crate::Transaction::attempt`].
    pub fn attempt(&self) -> u32 {
        self.inner.attempt()
    }

    /// Makes everything durable and visible; see [`crate::Transaction::commit`].
    pub fn commit(self) -> Result<()> {
        self.driver.wait(self.inner.commit())
    }

    /// Undoes everything; see [`crate::Transaction::rollback`].
    pub fn rollback(self) -> Result<()> {
        self.driver.wait(self.inner.rollback())
    }
}

impl<T> Rows<T> {
    /// The columns of the result.
    pub fn columns(&self) -> &[ColumnDesc] {
        self.inner.columns()
    }
}

impl<T: FromRow> Iterator for Rows<T> {
    type Item = Result<T>;

    fn next(&mut self) -> Option<Result<T>> {
        self.driver.wait(self.inner.next()).transpose()
    }
}

macro_rules! statement_methods {
    ($($type:ident)*) => { $(
        impl $type {
            /// Runs a statement and returns how many rows it changed; see [`crate::Database::execute`].
            pub fn execute(&self, sql: impl ToStatement, params: impl Params) -> Result<u64> {
                self.driver.wait(self.inner.execute(sql, params))
            }

            /// Starts a query whose rows are streamed; see [`crate::Database::query`].
            pub fn query<T: FromRow>(&self, sql: impl ToStatement, params: impl Params) -> Result<Rows<T>> {
                Ok(Rows { inner: self.driver.wait(self.inner.query(sql, params))?, driver: self.driver.clone() })
            }

            /// Returns all rows of a query; see [`crate::Database::query_all`].
            pub fn query_all<T: FromRow>(&self, sql: impl ToStatement, params: impl Params) -> Result<Vec<T>> {
                self.driver.wait(self.inner.query_all(sql, params))
            }

            /// Returns the only row of a query; see [`crate::Database::query_one`].
            pub fn query_one<T: FromRow>(&self, sql: impl ToStatement, params: impl Params) -> Result<T> {
                self.driver.wait(self.inner.query_one(sql, params))
            }

            /// Returns the only row of a query, if it has one; see [`crate::Database::query_opt`].
            pub fn query_opt<T: FromRow>(&self, sql: impl ToStatement, params: impl Params) -> Result<Option<T>> {
                self.driver.wait(self.inner.query_opt(sql, params))
            }

            /// Runs several statements; see [`crate::Database::batch`].
            pub fn batch(&self, sql: &str) -> Result<()> {
                self.driver.wait(self.inner.batch(sql))
            }

            /// Parses and analyses a statement; see [`crate::Database::prepare`].
            pub fn prepare(&self, sql: &str) -> Result<Statement> {
                self.driver.wait(self.inner.prepare(sql))
            }

            /// Runs `COPY ... FROM STDIN`; see [`crate::Database::copy_in`].
            pub fn copy_in(&self, sql: &str, mut data: impl Read) -> Result<u64> {
                self.driver.wait(self.inner.copy_in(sql, BlockingIo(&mut data)))
            }

            /// Runs `COPY ... TO STDOUT`; see [`crate::Database::copy_out`].
            pub fn copy_out(&self, sql: &str, mut out: impl Write) -> Result<u64> {
                self.driver.wait(self.inner.copy_out(sql, BlockingIo(&mut out)))
            }
        }
    )* };
}

statement_methods!(Database Session Transaction);
