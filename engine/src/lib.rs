//! Quorate: a distributed transactional SQL database that lives inside your program.
//!
//! ```no_run
//! # #[tokio::main]
//! # async fn main() -> quorate::Result<()> {
//! let db = quorate::Database::open("./bank").await?; // or Database::in_memory()
//! db.batch("CREATE TABLE IF NOT EXISTS note (text TEXT)").await?;
//! db.execute("INSERT INTO note VALUES ($1)", ("hello",)).await?;
//! let notes: Vec<String> = db.query_all("SELECT text FROM note", ()).await?;
//! # drop(notes);
//! db.close().await
//! # }
//! ```
//!
//! One [`Database`] is an in-memory database for a test, a durable directory on one machine, or a member of a sharded,
//! replicated cluster ([`Node`]).
//!
//! | To | see |
//! |---|---|
//! | run a transaction that is retried after conflicts | [`Database::transaction`], [`Database::try_transaction`] |
//! | use structs as rows and parameters | [`derive@FromRow`], [`derive@Params`] |
//! | write one function for a database and a transaction | [`Executor`] |
//! | load many rows | [`Database::insert_all`] |
//! | apply migrations | [`Database::migrate`] |
//! | give each test a database | [`Database::temporary_copy`] |
//! | use sqlx, Diesel or SeaORM | [`Database::serve`] |
//! | call Rust from SQL | [`Builder::function`] |
//!
//! # Design
//!
//! ```text
//!    server (PostgreSQL wire)   database (embedded API)   http (console, metrics)
//!             └──────────────┬─────────────┴─────────────────────┘
//!         backup ◄──────► session ──► sql ──► quorate_txn ◄── node: assembles and runs txn, storage and net
//! ```
//!
//! Isolation: strict serializability by default; `REPEATABLE READ` is snapshot isolation, `READ COMMITTED` takes a
//! snapshot per statement. Durability: a commit is acknowledged after a quorum of the written ranges' replicas has
//! fsynced it.
//!
//! It is not a client for other servers, nor an ORM. It does not depend on clocks: nothing in here orders by time.
//!
//! Invariant: no global state; any number of nodes and databases live in one process.
//! Invariant: the library installs no logger, signal handler, panic hook or allocator, and never ends the process.
//! Invariant: SQL sees the cluster only through one interface, which the node implements; the node
//! knows no SQL but the catalog's first rows.
//! Invariant: every error carries a SQLSTATE that PostgreSQL (or, for distributed conditions, CockroachDB) gave it.

#![warn(missing_docs)]

pub mod backup;
pub mod database;
#[cfg(feature = "http")]
pub mod http;
mod job;
pub mod node;
mod past;
pub mod server;
#[doc(hidden)]
pub mod session;
pub mod sql;
mod subscription;

/// For large async functions that other crates await: an unboxed future is compiled again in each of them, with all that it awaits.
use quorate_derive::boxed;

#[cfg(feature = "blocking")]
#[doc(inline)]
pub use database::blocking;
#[doc(inline)]
pub use database::convert;
#[doc(inline)]
pub use database::{
    AsyncFunc, Builder, ColumnMap, Database, Executor, FromRow, FromValue, IntoValue, Isolation, NamedParams, Params,
    PositionalParams, Row, Rows, Session, Statement, Transaction, TxOptions,
};
pub use error::{Error, ErrorKind, Result, SqlState};
#[doc(inline)]
pub use node::Node;
pub use quorate_derive::{FromRow, FromValue, IntoValue, Params};
#[doc(inline)]
pub use quorate_types::error;
pub use sql::types::Value;
#[doc(hidden)]
pub use subscription::Rehearsal;
