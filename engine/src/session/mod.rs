//! Sessions: a client's interface to the database, without the wire protocol. The PostgreSQL listener, the embedded API
//! and the shell all drive a [`Session`]; it owns the transaction state and decides what is run again.
//!
//! ```text
//!             begin                     error inside                         statement outside a block:
//!   Idle ─────────────► Open ─────────────────────► Failed                   implicit transaction, committed at its end
//!    ▲                   │ commit / rollback          │ commit = rollback    (or at `sync`, inside a pipeline); run again
//!    └───────────────────┴────────────────────────────┘                      after 40001 while no row has left
//!
//!   simple(text)  ─► statements one by one ─┐
//!   prepare(text) ─► Prepared               ├─► plan (cached) ─► run ─► Execution: rows in batches, tag
//!   execute(Prepared, values) ──────────────┘
//! ```
//!
//! ```text
//!    the session    state.rs (the struct)   gateway.rs (shared by a node's sessions)   identity.rs, login.rs (roles)
//!                   backends.rs (process ids)   cancel.rs   result.rs (columns, tags, notices)
//!                   outage.rs (the waits that a cancel request ends only without a majority)
//!                   activity.rs (its row of pg_stat_activity, and the counting of statements)   audit.rs (its log)
//!    its state      settings.rs (SET, SHOW)   listen.rs (LISTEN)   temporary.rs (its temporary schema)
//!    its client     transit.rs (the memory of long messages)
//!    replication    sender.rs (slots and streams, for a replication connection)
//!    statement/     prepares, plans and runs one statement
//!    transaction/   begin and end, savepoints, prepared transactions, rights, commit tokens
//!    cursor/        cursors and named portals
//!    copy/          COPY in both directions
//!    admin/         SHOW RANGES, SHOW NODES, EXPLAIN, CHECK
//! ```
//! BACKUP and RESTORE are in `backup/statement/` beside this folder, and the statements on subscriptions in `subscription/`.
//!
//! For example, `UPDATE account SET balance = 0 WHERE id = 7` arrives outside a block. `statement/prepared/` turns
//! its literals into parameters and finds the plan in the cache. `statement/steps.rs` has `transaction/begin.rs`
//! open an implicit transaction, runs the plan and commits. If that fails with 40001, the client has seen nothing yet,
//! so the statement is run again. The client gets only `UPDATE 1`.
//!
//! How the callers use it:
//!
//! * *Embedded*: [`Session::prepare`], [`Session::execute`], then [`Session::fetch`] until it says that it is done.
//! * *Simple protocol*: [`Session::simple`] with a [`ResultSink`]; if it returns a [`CopyIn`], feed it with
//!   [`Session::copy_data`] and end it with [`Session::copy_done`] or [`Session::copy_fail`].
//! * *Extended protocol*: as embedded, with [`ExecuteMode::Pipelined`] when messages other than Sync follow, and
//!   [`Session::sync`] at Sync. A portal is an [`Execution`] that the server keeps; fetching with a limit suspends it.
//!
//! Calls that reach most of the engine return boxed futures, here and in [`crate::node`]: the code of an async function
//! is compiled into every crate that awaits it, while that of a boxed one stays here. In place of `execute`, the
//! listener calls `start_statement` and the embedded API `start_without_future`, which need that future only if the
//! statement must wait.
//!
//! Invariant: a statement outside a block that fails leaves nothing behind.
//! Invariant: nothing is run again after a row of it has left the session.
//! Invariant: in the Failed state only the end of the block (or of a savepoint) is accepted.

mod activity;
mod admin;
mod audit;
mod backends;
pub(crate) mod cancel;
mod copy;
mod cursor;
mod gateway;
mod identity;
mod listen;
mod login;
mod outage;
mod result;
mod sender;
mod settings;
mod state;
pub(super) mod statement;
mod temporary;
mod transaction;
mod transit;

pub(crate) use backends::Backends;
#[doc(hidden)]
pub use backends::gives_out;
pub use cancel::CancelHandle;
pub(crate) use cancel::session_terminated_error;
pub use copy::CopyIn;
pub(crate) use copy::apply::ChangeApplier;
pub use copy::out::CopyRows;
pub(crate) use cursor::CursorProgress;
pub use gateway::{ClusterInfo, Gateway, NodeStatus, RangeStatus};
pub(crate) use identity::LoginFacts;
pub(crate) use login::ConnectionLimitInfo;
pub(crate) use outage::is_handed_over_commit;
pub(crate) use quorate_exec::StreamedChange;
pub use quorate_exec::notify::Notification;
pub use result::{ColumnDesc, CommandTag, CopyFormat, Fetch, Notice, ResultSink, Row, Severity};
pub(crate) use sender::{CreateSlotRequest, SlotSnapshotAction};
pub use state::{Session, StartupParams, TransactionStatus};
pub(crate) use statement::declared::{DeclaredTypes, column_type};
pub(crate) use statement::execution::failed_transaction_error;
pub use statement::execution::{ExecuteMode, Execution};
pub(crate) use statement::named::StatementCharge;
pub use statement::prepared::Prepared;
pub(crate) use statement::prepared::QueryKind;
