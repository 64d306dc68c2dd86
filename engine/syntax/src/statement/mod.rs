//! [`Statement`], a parsed statement whose names are not yet looked up, and our own parsers, one file for each family
//! of statements.
//!
//! Queries, DML and the DDL that sqlparser knows keep its tree, and go to the binder. Other DDL
//! (`ddl/`) and the statements of the session (transactions, settings, cursors, COPY) are parsed here into plain
//! data.

pub(crate) mod access;
pub(crate) mod as_of;
pub(crate) mod constraint;
pub(crate) mod copy;
pub(crate) mod cursor;
pub mod ddl;
pub(crate) mod explain;
pub(crate) mod history;
mod listings;
pub mod maintenance;
pub(crate) mod merge;
pub(crate) mod notify;
pub(crate) mod settings;
pub(crate) mod transaction;
pub(crate) mod vacuum;

use crate::adapter::rows::BulkRows;
use crate::adapter::table::{KeyStorageOptions, OnDeleteSetColumns};
use ddl::definition::DdlStatement;
use quorate_types::Encoding;
use quorate_types::stack::StackAllowance;
use sqlparser::ast;
use std::sync::Arc;

/// One statement and its position in the source text.
#[derive(quorate_derive::SendSync)]
pub struct Statement {
    /// The statement's kind and content.
    pub kind: StatementKind,
    /// Byte offset of its first token.
    pub start: usize,
    /// Byte offset after its last token (before the semicolon).
    pub end: usize,
    /// AS OF SYSTEM TIME, if it is a query that has it.
    pub as_of: Option<AsOf>,
    /// Columns of ON DELETE SET NULL and SET DEFAULT, of foreign keys that have such a list.
    pub delete_sets: Vec<OnDeleteSetColumns>,
    /// Storage options, of the keys that have some.
    pub key_options: Vec<KeyStorageOptions>,
    /// All rows of a bulk INSERT, whose tree has only the first.
    pub rows: Option<Arc<BulkRows>>,
    /// The stack that walks of its trees may need.
    pub room: StackAllowance,
    /// The memory charged for all statements of the same text.
    pub footprint: quorate_types::meter::MemoryFootprint,
}

impl Statement {
    /// The statement of an empty text.
    pub fn empty() -> Statement {
        let kind = StatementKind::Nothing("");
        Statement {
            kind,
            start: 0,
            end: 0,
            as_of: None,
            delete_sets: Vec::new(),
            key_options: Vec::new(),
            rows: None,
            room: StackAllowance::default(),
            footprint: Default::default(),
        }
    }
}

impl Clone for Statement {
    fn clone(&self) -> Statement {
        let Statement { kind, start, end, as_of, delete_sets, key_options, rows, room, footprint } = self;
        let kind = room.provide(|| kind.clone());
        Statement {
            kind,
            start: *start,
            end: *end,
            as_of: *as_of,
            delete_sets: delete_sets.clone(),
            key_options: key_options.clone(),
            rows: rows.clone(),
            room: *room,
            footprint: footprint.clone(),
        }
    }
}

impl std::fmt::Debug for Statement {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Statement { kind, start, end, as_of, delete_sets, key_options, rows, room, footprint: _ } = self;
        let mut shown = f.debug_struct("Statement");
        shown.field("place", &(start..end)).field("as_of", as_of).field("delete_sets", delete_sets);
        shown.field("key_options", key_options).field("rows", rows);
        room.provide(|| shown.field("kind", kind).finish())
    }
}

impl Drop for Statement {
    fn drop(&mut self) {
        let kind = std::mem::replace(&mut self.kind, StatementKind::Nothing(""));
        self.room.provide(|| drop(kind));
    }
}

/// A state of the past.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AsOf {
    /// As of a transaction ID.
    Id(u64),
    /// As of so many microseconds ago.
    Ago(i64),
    /// As of a time, in microseconds since 2000-01-01 UTC.
    Time(i64),
}

/// The kinds of statements.
#[derive(Clone, Debug)]
pub enum StatementKind {
    /// Queries, DML and DDL: bound against the catalog.
    Sql(Box<ast::Statement>),
    /// DDL that sqlparser does not know.
    Definition(Box<DdlStatement>),
    Copy(Box<CopyStatement>),
    Explain {
        options: ExplainOptions,
        statement: Box<Statement>,
    },
    /// EXPLAIN EXECUTE: of a prepared statement.
    ExplainExecute {
        options: ExplainOptions,
        name: String,
        /// Its arguments.
        args: Vec<ast::Expr>,
    },
    LockTables {
        mode: TableLockMode,
        /// The tables.
        tables: Vec<ast::ObjectName>,
        /// Fail instead of waiting.
        no_wait: bool,
    },
    /// DECLARE: a query whose rows are fetched later.
    Declare {
        /// The cursor; empty for the query of a portal, which the listener names.
        name: String,
        /// WITH HOLD: it outlives its transaction.
        hold: bool,
        /// SCROLL or NO SCROLL, if either is given.
        scroll: Option<bool>,
        /// The query.
        statement: Box<Statement>,
    },
    /// FETCH and MOVE.
    Fetch {
        /// The cursor.
        name: String,
        direction: FetchDirection,
        /// MOVE: the rows are passed over.
        skip: bool,
    },
    /// CLOSE; `None` is ALL.
    CloseCursor(Option<String>),
    /// ALTER TABLE or INDEX ... SPLIT AT VALUES.
    SplitAt {
        /// The table or index.
        relation: ast::ObjectName,
        is_index: bool,
        /// One row of key values per split; none for UNSPLIT ALL.
        rows: Vec<Vec<ast::Expr>>,
        /// Whether the statement is UNSPLIT, which lets merges remove the boundaries.
        unpins: bool,
    },
    /// SHOW RANGES [FROM TABLE t].
    ShowRanges {
        /// The table.
        table: Option<ast::ObjectName>,
    },
    /// BACKUP, RESTORE, CHECK and their kin.
    Maintenance(Box<maintenance::MaintenanceStatement>),
    /// CREATE, ALTER and DROP SUBSCRIPTION.
    Subscription(Box<ddl::subscription::SubscriptionStatement>),
    /// SHOW NODES.
    ShowNodes,
    /// SHOW COMMIT TRACE [FOR LAST TRANSACTION].
    ShowCommitTrace,
    /// VACUUM and ANALYZE; the tables must exist.
    Vacuum {
        /// The tables named.
        tables: Vec<ast::ObjectName>,
        /// ANALYZE rather than VACUUM.
        analyze: bool,
        /// ANALYZE, or VACUUM with that option: statistics are collected.
        collects: bool,
    },
    /// BEGIN, START TRANSACTION.
    Begin {
        modes: TransactionModes,
        /// The command tag, which follows the spelling.
        tag: &'static str,
    },
    /// COMMIT, END.
    Commit {
        /// AND CHAIN.
        chain: bool,
    },
    /// ROLLBACK, ABORT.
    Rollback {
        /// AND CHAIN.
        chain: bool,
    },
    /// PREPARE TRANSACTION.
    PrepareTransaction(String),
    /// COMMIT PREPARED.
    CommitPrepared(String),
    /// ROLLBACK PREPARED.
    RollbackPrepared(String),
    Savepoint(String),
    /// RELEASE SAVEPOINT.
    Release(String),
    /// ROLLBACK TO SAVEPOINT.
    RollbackTo(String),
    /// SET CONSTRAINTS.
    SetConstraints {
        /// Each with its schema, if that is given; none for ALL.
        names: Vec<(Option<String>, String)>,
        deferred: bool,
    },
    /// SET TRANSACTION, SET SESSION CHARACTERISTICS AS TRANSACTION.
    SetTransaction {
        modes: TransactionModes,
        /// Sets the default for later transactions instead of the current one.
        session: bool,
    },
    /// SET TRANSACTION SNAPSHOT, with its identifier.
    SetSnapshot(String),
    Set {
        /// The setting, lower case.
        name: String,
        /// Its value; several are joined with commas; `None` is DEFAULT.
        value: Option<Vec<String>>,
        /// SET LOCAL: until the transaction ends.
        local: bool,
    },
    /// RESET; `None` is ALL.
    Reset(Option<String>),
    /// SHOW; `None` is ALL.
    Show(Option<String>),
    Prepare {
        /// The name.
        name: String,
        /// Types of the first parameters, as far as given.
        types: Vec<ast::DataType>,
        statement: Box<Statement>,
    },
    Execute {
        name: String,
        /// Arguments, bound by `binder::bind_arguments`.
        args: Vec<ast::Expr>,
        /// In CREATE TABLE ... AS EXECUTE: the text before EXECUTE, and that after the arguments.
        into: Option<(String, String)>,
    },
    /// DEALLOCATE; `None` is ALL.
    Deallocate(Option<String>),
    Discard(DiscardTarget),
    /// The statement of an empty text, with its command tag.
    Nothing(&'static str),
    Listen(String),
    /// `None`: all channels.
    Unlisten(Option<String>),
    Notify {
        channel: String,
        payload: String,
    },
}

impl StatementKind {
    /// Whether it is INSERT, UPDATE, DELETE or CALL.
    pub fn is_dml(&self) -> bool {
        use ast::Statement::{Delete, Insert, Update};
        matches!(self, StatementKind::Sql(statement) if matches!(**statement, Insert(..) | Update { .. } | Delete(..)))
            || matches!(self, StatementKind::Definition(it) if matches!(**it, DdlStatement::Routine(super::RoutineStatement::Call(_))))
    }

    /// Whether it is anything but a query, INSERT, UPDATE, DELETE or MERGE.
    pub fn is_utility(&self) -> bool {
        use ast::Statement::{Delete, Insert, Merge, Query, Update};
        let StatementKind::Sql(statement) = self else { return true };
        !matches!(**statement, Query(..) | Insert(..) | Update { .. } | Delete(..) | Merge { .. })
    }

    /// Whether it is CALL or DO.
    pub fn is_call(&self) -> bool {
        use super::RoutineStatement::{Call, Do};
        matches!(self, StatementKind::Definition(it) if matches!(**it, DdlStatement::Routine(Call(_) | Do { .. })))
    }
}

/// Where FETCH and MOVE take a cursor.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FetchDirection {
    /// Over so many rows, backward if it is negative. ALL is the largest number.
    Rows(i64),
    /// To the row of this number, counted from the end if it is negative.
    Absolute(i64),
    /// To the row at this distance.
    Relative(i64),
}

/// The modes of LOCK TABLE, in PostgreSQL's order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum TableLockMode {
    AccessShare,
    RowShare,
    RowExclusive,
    ShareUpdateExclusive,
    Share,
    ShareRowExclusive,
    Exclusive,
    AccessExclusive,
}

/// The state that DISCARD resets.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DiscardTarget {
    All,
    /// Cached plans.
    Plans,
    /// The values that `currval` and `lastval` remember.
    Sequences,
    /// Temporary tables.
    Temp,
}

/// Isolation levels by their SQL names.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum IsolationLevel {
    /// As READ COMMITTED.
    ReadUncommitted,
    /// Each statement sees what was committed before it began.
    ReadCommitted,
    /// One snapshot.
    RepeatableRead,
    /// As if one after the other, in the order of real time.
    Serializable,
}

impl IsolationLevel {
    /// As SHOW shows it.
    pub fn name(self) -> &'static str {
        match self {
            IsolationLevel::ReadUncommitted => "read uncommitted",
            IsolationLevel::ReadCommitted => "read committed",
            IsolationLevel::RepeatableRead => "repeatable read",
            IsolationLevel::Serializable => "serializable",
        }
    }
}

/// The modes of BEGIN and SET TRANSACTION.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct TransactionModes {
    /// ISOLATION LEVEL, if given.
    pub isolation: Option<IsolationLevel>,
    /// READ ONLY or READ WRITE, if given.
    pub read_only: Option<bool>,
    /// DEFERRABLE or NOT DEFERRABLE, if given.
    pub deferrable: Option<bool>,
    /// AS OF SYSTEM TIME, if given.
    pub as_of: Option<AsOf>,
}

/// How EXPLAIN shows a plan.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ExplainOptions {
    /// Run it and show what happened.
    pub analyze: bool,
    /// Show output columns.
    pub verbose: bool,
    /// Leave out estimates (`COSTS OFF`).
    pub no_costs: bool,
    /// Leave out the times of operators (`TIMING OFF`).
    pub no_timing: bool,
    /// Leave out the totals below the plan (`SUMMARY OFF`).
    pub no_summary: bool,
    /// Show how the transaction would commit.
    pub txn: bool,
    /// Show the settings of the planner that differ from their defaults.
    pub settings: bool,
    pub format: ExplainFormat,
}

impl ExplainOptions {
    /// Whether the plan is one value of the type `json`, and not of `text`.
    pub fn is_json(self) -> bool {
        self.format == ExplainFormat::Json
    }
}

/// The notation of a plan.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum ExplainFormat {
    #[default]
    Text,
    Json,
    Xml,
    Yaml,
}

#[derive(Clone, Debug)]
pub struct CopyStatement {
    /// The table or query.
    pub source: CopySource,
    /// TO STDOUT rather than FROM STDIN.
    pub to: bool,
    /// WHERE: the condition that rows must meet to be loaded.
    pub filter: Option<Box<ast::Expr>>,
    /// How lines are written.
    pub format: CopyFormat,
    /// The rows are the changes of a subscription, which also update and delete. SQL has no spelling for this.
    pub is_replica: bool,
}

/// The table or query of a COPY.
#[derive(Clone, Debug)]
pub enum CopySource {
    /// A table; no columns means all.
    Table {
        /// The name.
        name: ast::ObjectName,
        /// The columns in the order of the fields.
        columns: Vec<ast::Ident>,
    },
    /// A query.
    Query(Box<ast::Query>),
}

/// How lines of COPY are written.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CopyFormat {
    /// CSV rather than text.
    pub csv: bool,
    /// Binary rather than text or CSV.
    pub binary: bool,
    /// The byte between fields.
    pub delimiter: u8,
    /// The text that stands for NULL.
    pub null: String,
    /// The first line holds the names of the columns.
    pub header: bool,
    /// That line must have the names that the table has (HEADER MATCH).
    pub header_must_match: bool,
    /// The byte around quoted CSV fields.
    pub quote: u8,
    /// The byte that escapes a quote inside a quoted CSV field.
    pub escape: u8,
    /// The encoding of the data.
    pub encoding: Encoding,
    /// The statement names the encoding; otherwise that of the client counts.
    pub has_encoding: bool,
    /// Columns whose values are always quoted.
    pub force_quote: Vec<String>,
    /// FORCE_QUOTE *: all values are quoted.
    pub force_quote_all: bool,
    /// Columns in which the NULL string is read as text, not as NULL.
    pub force_not_null: Vec<String>,
    /// Columns in which the NULL string is NULL even if it is quoted.
    pub force_null: Vec<String>,
}

impl CopyFormat {
    /// The text format's defaults.
    pub fn text() -> CopyFormat {
        CopyFormat { delimiter: b'\t', null: "\\N".into(), quote: b'"', escape: b'"', ..CopyFormat::default() }
    }

    /// The CSV format's defaults.
    pub fn csv() -> CopyFormat {
        CopyFormat { csv: true, delimiter: b',', quote: b'"', escape: b'"', ..CopyFormat::default() }
    }
}
