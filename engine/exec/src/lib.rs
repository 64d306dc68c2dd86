//! Execution: plans to rows and effects.
//!
//! ```text
//!   Plan ──compile──► Program (steps, shared by executions)          Env: parameters, outer rows, session facts
//!                        │                                             ▲ sync: eval, function, aggregate
//!                        ▼                                             │
//!                     Operator tree ──next() once per batch──► Context { txn, env } ──► txn::Transaction
//!                        │
//!                        ├─► dml    rows to keys and values, constraints, foreign keys
//!                        ├─► ddl    descriptors, index builds, verifiers of passwords (password.rs)
//!                        ├─► routine  functions and procedures, whose statements are runs of their own
//!                        └─► copy   bytes to rows and back
//! ```
//! Operators are pulled: `next` gives a batch of rows or the end. A batch is what one page of a scan gives, so that the
//! cost of an asynchronous call is paid once for many rows. Long scans leave filters and aggregates to the leaseholders
//! (`pushdown`), and run in column batches with the operators above them (`column`). Rows that an operator keeps are charged to the node (`memory`), and go to disk when they are too many
//! (`spill`). `profile` measures operators for EXPLAIN ANALYZE.
//!
//! Invariant: nothing in here knows a client or its protocol.
//! Invariant: `Env::eval` never waits and never reads the map; `Context::evaluate` calls the routines of an expression first.
//! Invariant: operators read tables through `Context::reader`, at the snapshot of their statement; constraints read the newest state.
//! Invariant: an execution owns everything that it needs besides the transaction, so that a portal can be suspended.

pub mod backup;
mod broadcast;
pub mod catalog;
mod change;
pub mod check;
pub mod cluster;
mod column;
pub mod copy;
mod ddl;
mod dml;
mod eval;
mod function;
pub mod history;
mod keys;
mod locked_rows;
mod memory;
pub mod monitor;
pub mod notify;
mod operator;
mod program;
mod pushdown;
mod retry;
mod routine;
mod run;
mod sequence;
mod session_call;
pub mod settings;
pub mod spill;
pub mod statistics;
mod system;

pub use backup::restore::{IndexKey, Restoration, RowSource};
pub use broadcast::Broadcast;
pub use catalog::need_named_locks;
pub use ddl::{CatalogChange, DdlContext, open_abandoned, password, run_ddl};
pub use dml::{Deferred, DeferredMark, Inserter, begin_copy, finish_copy};
pub use eval::{Authority, Context, Effects, Env, Facts, Notice, SessionSequences, Severity, pg_to_wall, wall_to_pg};
pub use keys::ScanLayout;
pub use locked_rows::LockedRows;
pub use memory::{MemoryCharge, QueryMemory, SessionMemory};
pub use program::{Program, Step};
pub use pushdown::RowReduce;
pub use retry::retry;
pub use run::{Outcome, Run};
pub use sequence::Sequences;
pub use session_call::{SessionState, snapshot_id};
pub use system::session::{ListedCursor, ListedStatement, SessionLists};

/// One row: as many values as there are columns.
pub type Row = Vec<quorate_types::Value>;
