//! Runs plans, and gives their rows and effects.
//!
//! ```text
//!   Plan ──compile──► Program (shared by executions) ──► PlanRun ──► tree of operators ──► Context { txn, env } ──► Transaction
//! ```
//! Operators are pulled: `next` returns a batch of rows or the end. A batch is one page of a scan, so that the cost of an
//! asynchronous call is paid once for many rows. A plan for one key first tries to do without them, as a [`PointQueryRunner`].
//!
//! The modules form layers. Each uses only modules that stand before it in this table:
//!
//! | Layer | Module | Job |
//! |---|---|---|
//! | base | `broadcast`, `change`, `retry` | messages to all nodes; the change of one row; small transactions |
//! | | `upgrade` | the error for a statement that needs a newer cluster version |
//! | | `records` | rows that the cluster keeps beside the catalog |
//! | | `memory`, `hashed` | the accounts that rows are charged to; rows in hash tables |
//! | | `clock`, `notice`, `authority`, `settings` | timestamps; notices; the source of the current role; settings of a session |
//! | | `audit` | the audit log |
//! | | `hba` | access rules in the format of `pg_hba.conf` |
//! | layout | `catalog`, `subscription` | the stored catalog and its cache; the stored rows of subscriptions |
//! | | `cells`, `keys`, `layout` | the vector index; the keys of an index; the rows of a table as keys and values |
//! | | `key_changes` | the way from the old primary key of a row to its new one |
//! | | `program` | the compiled plan |
//! | state | `notify`, `monitor`, `cluster`, `statistics` | the services of a node |
//! | | `state` | the data that a statement, a transaction or a session keeps for the layers above |
//! | evaluation | `eval` | `Env` and `Context`, the values of expressions, and the interface `Upcalls` |
//! | | `spill`, `key_spans`, `sequence` | rows that do not fit in memory; the spans that a scan reads; sequences |
//! | | `analyze`, `estimate` | ANALYZE; the evaluator of the optimizer's estimates |
//! | cursors | `current_of`, `cursor_tables` | the present key of a cursor's row; the tables that a cursor holds |
//! | functions | `monitor_call`, `session_call` | functions that wait for other nodes, or for the session's locks |
//! | | `history`, `backup` | the changes of tables; the catalog of a backup, and the records of jobs |
//! | | `function`, `system` | functions that need the session or the catalog; rows of system tables |
//! | operators | `column`, `pushdown` | column batches and their kernels; filters and aggregates at the leaseholder |
//! | | `operator` | scans, joins, sorts and the other operators |
//! | DML | `dml`, `copy`, `undo` | writes with their constraints; the formats of COPY; UNDO TRANSACTION |
//! | | `space`, `publish` | freeing dropped indexes; the changes of publications, for logical replication |
//! | DDL | `ddl`, `check`, `restore` | schema changes; CHECK TABLE; RESTORE |
//! | routines | `point`, `run`, `locked_rows`, `routine` | plans for one key; one execution; cursors that lock; functions and procedures |
//! | top | `upcalls` | [`Executor`], which implements `Upcalls` |
//!
//! SQL is recursive: an expression or a trigger calls a routine, whose statements use all layers. Such calls go through the trait
//! `Upcalls` of `eval`. Two pieces of state hold running operators, and so have their types erased below: `CteSpools` and
//! `RoutineState`. `tests/src/tidy/layers.rs` refuses any path that names a higher module.
//!
//! Invariant: nothing in here knows a client or its protocol.
//! Invariant: `Env::eval` never waits and never reads the map; `Context::evaluate` calls the routines of an expression first.
//! Invariant: operators read tables through `Context::reader`, at the snapshot of their statement; constraints read the newest state.
//! Invariant: an execution owns everything that it needs besides the transaction, so that a portal can be suspended.

mod analyze;
pub mod audit;
mod authority;
pub mod backup;
mod broadcast;
pub mod catalog;
mod cells;
mod change;
pub mod check;
mod clock;
pub mod cluster;
mod column;
pub mod copy;
mod current_of;
mod cursor_tables;
mod ddl;
mod dml;
mod estimate;
mod eval;
mod function;
mod hashed;
pub mod hba;
pub mod history;
mod key_changes;
mod key_spans;
mod keys;
mod layout;
mod locked_rows;
mod memory;
pub mod monitor;
mod monitor_call;
mod notice;
pub mod notify;
mod operator;
mod point;
mod program;
pub mod publish;
mod pushdown;
pub mod records;
mod restore;
mod retry;
mod routine;
mod run;
mod sequence;
mod session_call;
pub mod settings;
pub mod space;
pub mod spill;
mod state;
pub mod statistics;
pub mod subscription;
mod system;
mod undo;
mod upcalls;
mod upgrade;

/// For large async functions that other crates await: an unboxed future is compiled again in each of them, with all that it awaits.
use quorate_derive::boxed;

pub use authority::RoleSource;
pub use broadcast::Broadcast;
pub use catalog::require_named_locks;
pub use cells::{SessionVectorNotes, VectorIndexes};
pub use clock::{pg_to_wall, wall_to_pg};
pub use cursor_tables::{enter_cursor_tables, held_tables};
pub use ddl::access::password;
pub use ddl::limits::REPLICA_OVERHEAD_BYTES;
pub use ddl::{CatalogChange, DdlContext, reopen_abandoned_table, run_ddl};
pub use dml::{Inserter, ReplicatedTable, StreamedChange, begin_copy, finish_copy};
pub use estimate::EstimateEvaluator;
pub use eval::{Context, Env, EvalEffects, SessionInfo, SessionSequences};
pub use keys::ScanLayout;
pub use locked_rows::LockedRows;
pub use memory::{MemoryCharge, QueryMemory, SessionMemory, TransitCharge, TransitSize};
pub use notice::{Notice, Severity};
pub use operator::{RowReader, UndecodedCell, UndecodedRows};
pub use point::{PointQueryOutcome, PointQueryRunner};
pub use program::{Program, ProgramOp};
pub use pushdown::SqlPushdownEvaluator;
pub use restore::{CatalogRestore, RowSource, StorageAndIndexId, copy_database};
pub use retry::run_txn_with_retries;
pub use routine::SessionRoutines;
pub use run::{PlanRun, RunOutcome};
pub use session_call::{snapshot_id, snapshot_name};
pub use state::deferred::{DeferredMark, DeferredWork};
pub use state::lists::{CursorAndStatementLists, CursorQuery, ListedCursor, ListedStatement};
pub use state::sequences::SequenceCache;
pub use state::session::SessionState;
pub use upcalls::Executor;
pub use upgrade::cluster_version_error;

/// One row: as many values as there are columns.
pub type Row = Vec<quorate_types::Value>;
