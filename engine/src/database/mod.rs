//! The embedded API: SQL in the caller's process and tokio runtime, without a socket.
//!
//! ```text
//!  Database ──► ConnectionPool ──► Connection ──► session::Session    one call = one statement in its own transaction
//!     │ begin, transaction            ▲
//!     ├──► Transaction ───────────────┤      a connection of its own until commit
//!     ├──► Session ───────────────────┘      a connection of its own, for SET and temporary state
//!     └──► Rows ──────────────────────┘      keeps its connection until the last row, or cancels the query when dropped
//!
//!  parameters   Params (tuples, arrays, slices, ()) ─► Value ─► fitted to the types that the statement wants
//!  rows         Row, tuples, scalars, #[derive(FromRow)]    columns are looked up once per result
//! ```
//!
//! A connection is a session with the statements that it has prepared, by text. Connections are pooled; a call takes one, and
//! returns it when it is outside of a transaction. Point statements run on the caller's task from end to end. The connection keeps
//! the lists for parameters and rows, and a future is boxed only for a step that must wait.
//!
//! | files | job |
//! |---|---|
//! | `builder`, `node`, `handle`, `session`, `transaction`, `statement` | the handles, and how they are opened |
//! | `pool`, `connection`, `call` | the sessions behind them, and one call on a session |
//! | `retry`, `nested` | transaction closures: running them again; calls that would wait for their own closure |
//! | `executor` | one trait over the handles |
//! | `bulk` | the rows of an iterator as a COPY |
//! | `into_value`, `params`, `named` | Rust values as parameters |
//! | `outcome`, `rows`, `row`, `from_row`, `from_value` | results as Rust values |
//! | `fixtures` | handles on other SQL databases, and temporary copies of one |
//! | `function` | scalar functions written in Rust |
//! | `changes` | the feed of changes |
//! | `notifications` | LISTEN as a stream |
//! | `migrations` | a list of steps, each applied once |
//! | `serve` | a URL for clients of the PostgreSQL protocol |
//! | `convert` | types of other crates, both ways |
//! | `blocking` | all of it without `async` |
//!
//! **Cancelling.** Dropping the future of a call cancels the statement, as a cancel request does in PostgreSQL. A
//! [`Transaction`] or a session's block is failed after it.
//!
//! **Retries.** [`Database::transaction`] runs its closure again after SQLSTATE 40001, 40P01 and the like; single
//! statements are run again by the session. If the answer to a commit is lost, it looks up the outcome. If that cannot
//! be found out ([`crate::Error::is_ambiguous`], with [`crate::Error::txn_token`]), the closure is not run again,
//! unless [`TxOptions::idempotent`] allows it.
//!
//! Invariant: nothing global; two databases in one process know nothing of each other.
//! Invariant: a connection in the pool is outside of a transaction, with its settings as they were at its start.
//! Invariant: nothing of an earlier attempt of a transaction closure is left when the next begins.

// The documentation lists methods in the order of these modules, so those for opening and querying come first.
mod handle;
mod retry;

mod backup;
#[cfg(feature = "blocking")]
pub mod blocking;
mod builder;
mod bulk;
mod call;
mod changes;
mod connection;
pub mod convert;
pub mod executor;
mod fixtures;
mod from_row;
mod from_value;
mod function;
mod into_value;
mod migrations;
mod named;
mod nested;
mod node;
mod notifications;
mod outcome;
mod params;
mod pool;
mod row;
mod rows;
mod serve;
mod session;
mod statement;
mod transaction;

#[doc(inline)]
pub use crate::session::{CancelHandle, ColumnDesc, Notice, Notification, Severity, TransactionStatus};
pub use builder::Builder;
pub use changes::{Change, ChangeOp, Changes, Commit, Cursor};
pub use executor::Executor;
pub use from_row::{ColumnMap, FromRow};
pub use from_value::FromValue;
#[doc(hidden)]
pub use function::FunctionArguments;
pub use function::ScalarFunction;
pub use handle::Database;
pub use into_value::IntoValue;
pub use named::NamedParams;
#[doc(hidden)]
pub use named::StructParams;
pub use node::NodeBuilder;
pub use notifications::Notifications;
pub use params::{Params, PositionalParams};
pub use retry::{AsyncFunc, AsyncFuncOnce, Isolation, RetryHook, TxOptions};
#[doc(hidden)]
pub use row::Fields;
pub use row::{ColumnIndex, Row};
pub use rows::Rows;
#[doc(hidden)]
pub use serve::PrivateListener;
pub use session::Session;
pub use statement::{Statement, ToStatement};
pub use transaction::Transaction;
