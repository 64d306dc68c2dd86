//! Runs plans, and gives their rows and effects.
//!
//! ```text
//!   Plan ──compile──► Program (shared by executions) ──► PlanRun ──► tree of operators ──► Context { txn, env } ──► Transaction
//! ```
//! Operators are pulled: `next` returns a batch of rows or the end. A batch is one page of a scan, so that the cost of an
//! asynchronous call is paid once for many rows. A plan for one key first tries to do without them, as a [`PointRun`].
//!
//! The modules form layers. Each uses only modules that stand before it in this table:
//!
//! | Layer | Module | Job |
//! |---|---|---|
//! | base | `broadcast`, `change`, `retry` | messages to all nodes; the change of one row; small transactions |
//! | | `records` | rows that the cluster keeps beside the catalog |
//! | | `memory` | the accounts that rows are charged to |
//! | evaluation | `eval` | `Env` and `Context`, the state of a running statement, and the values of expressions |
//! | | `spill`, `settings`, `catalog` | rows that do not fit in memory; settings of a session; the stored catalog and its cache |
//! | | `cells`, `keys`, `sequence` | the vector index; rows as keys and values; sequences |
//! | | `key_changes` | the way from the old primary key of a row to its new one |
//! | | `notify`, `monitor`, `cluster`, `statistics`, `session_call` | services of a node that expressions and system tables use |
//! | | `subscription` | the stored rows of subscriptions |
//! | | `function`, `system` | functions that need the session or the catalog; rows of system tables |
//! | operators | `column`, `pushdown` | column batches and their kernels; filters and aggregates at the leaseholder |
//! | | `program`, `operator` | the compiled plan; scans, joins, sorts and the other operators |
//! | DML | `dml`, `copy`, `history` | writes with their constraints; the formats of COPY; changes and UNDO |
//! | | `publish` | the changes of publications, for logical replication |
//! | DDL | `ddl`, `check`, `backup` | schema changes; CHECK TABLE; RESTORE and the records of backups |
//! | routines | `point`, `run`, `locked_rows`, `routine` | plans for one key; one execution; cursors that lock; functions and procedures |
//!
//! SQL is recursive, so some arrows must point up: an expression or a trigger calls a routine, and `Env` carries state for all
//! layers. `tests/src/tidy/layers.rs` lists each such arrow with its reason, and refuses any other.
//!
//! Invariant: nothing in here knows a client or its protocol.
//! Invariant: `Env::eval` never waits and never reads the map; `Context::evaluate` calls the routines of an expression first.
//! Invariant: operators read tables through `Context::reader`, at the snapshot of their statement; constraints read the newest state.
//! Invariant: an execution owns everything that it needs besides the transaction, so that a portal can be suspended.

pub mod backup;
mod broadcast;
pub mod catalog;
mod cells;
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
mod key_changes;
mod keys;
mod locked_rows;
mod memory;
pub mod monitor;
pub mod notify;
mod operator;
mod point;
mod program;
pub mod publish;
mod pushdown;
pub mod records;
mod retry;
mod routine;
mod run;
mod sequence;
mod session_call;
pub mod settings;
pub mod spill;
pub mod statistics;
pub mod subscription;
mod system;

/// For large async functions that other crates await: an unboxed future is compiled again in each of them, with all that it awaits.
use quorate_derive::boxed;

pub use backup::restore::{CatalogRestore, IndexKey, RowSource, copy_database};
pub use broadcast::Broadcast;
pub use catalog::need_named_locks;
pub use cells::{SessionNotes, VectorIndexes};
pub use ddl::access::password;
pub use ddl::{CatalogChange, DdlContext, open_abandoned, run_ddl};
pub use dml::{DeferredMark, DeferredWork, Inserter, ReplicatedTable, StreamedChange, begin_copy, finish_copy};
pub use eval::{
    Authority, Context, Env, EvalEffects, Notice, SessionFacts, SessionSequences, Severity, pg_to_wall, wall_to_pg,
};
pub use keys::ScanLayout;
pub use locked_rows::LockedRows;
pub use memory::{MemoryCharge, QueryMemory, SessionMemory};
pub use operator::{RowReader, UndecodedCell, UndecodedRows};
pub use point::{PointOutcome, PointRun};
pub use program::{Program, ProgramOp};
pub use pushdown::RowReduce;
pub use retry::retry;
pub use run::{PlanRun, RunOutcome};
pub use sequence::SequenceCache;
pub use session_call::{SessionState, snapshot_id, snapshot_name};
pub use system::session::{ListedCursor, ListedStatement, SessionLists};

/// One row: as many values as there are columns.
pub type Row = Vec<quorate_types::Value>;
