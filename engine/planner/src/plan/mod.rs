//! Plans: the optimizer's output and the executor's input, as plain data.
//!
//! ```text
//!  Plan ── body ──┬─ Query(Node)           a tree of operators; rows flow from the leaves to the root
//!                 ├─ Insert/Update/Delete  a Node that yields the rows concerned, and what to do with each
//!                 ├─ Ddl(Ddl)              a change of the catalog, names resolved
//!                 └─ Copy, Explain, ShowRanges, ...
//!       ── init   subqueries that depend on nothing outside: run once, in order, before the body
//!       ── ctes   materialised WITH queries, run as far as a `CteScan` reads them
//! ```
//! A row is a slice of values; an [`Expr`] names a value of its input row by slot. The row of a join is the left row
//! followed by the right row. Correlated subqueries and lateral sides see the rows outside by `Expr::Outer`: depth 1
//! is the row of the nearest enclosing `Apply` or lateral join.
//!
//! ```text
//!   before the optimizer   bound.rs, logical.rs, walk.rs
//!   operators              node.rs, visit.rs, lock.rs, window.rs, set_function.rs, search.rs, nearest.rs, partition.rs,
//!                          fragment.rs (for leaseholders)
//!   expressions            expr.rs, operator.rs, function.rs, analysis/ (their properties)
//!   DML and DDL            changes/
//!   access                 needs.rs (privileges), security.rs (policies)
//!   about a plan           choices.rs (rules and statistics), cost.rs, narrow.rs (its copies for single partitions), explain/,
//!                          point.rs (whether it is a plan for one key)
//! ```
//!
//! Invariant: expressions in a plan contain no subqueries and no names; every cast is explicit.
//! Invariant: a plan depends on the catalog version it was made for, the types of its parameters, and nothing else,
//! so that it may be cached and shared by sessions. Statistics and the values of parameters decide only how fast it is.

pub mod analysis;
pub mod bound;
pub mod changes;
pub mod choices;
pub(crate) mod cost;
pub mod explain;
pub mod expr;
pub mod fragment;
pub mod function;
mod lock;
pub mod logical;
mod narrow;
pub mod nearest;
pub mod needs;
pub mod node;
mod operator;
pub mod partition;
pub mod point;
pub mod search;
pub mod security;
mod set_function;
mod visit;
pub mod walk;
pub mod window;

pub use analysis::equality::is_identical;
pub use changes::ddl::Ddl;
pub use changes::dml::{
    Delete, DmlPart, Insert, Merge, MergeAction, OnConflict, ParameterizedConflictTarget, TableCheck, Update,
};
pub use changes::domain::{DomainValidation, DomainValueRule, TypeChange};
pub use changes::routine::{AggregateTransition, BoundTrigger, RoutineCall, RoutineChange, TableTriggers};
pub use changes::rules::{BoundIndex, ForeignKeyAction, ForeignKeyLink, WriteRules};
pub use changes::value_list::{CellInput, ListCell, ValueList};
pub use explain::actual;
pub use expr::{AggregateCall, Expr, SortKey};
pub use function::{
    AggregateFunction, CatalogFn, Function, PatternArrayMatch, PrivilegeFn, SessionFn, TableFunction, Volatility,
};
pub use lock::{LockRows, LockSpec, RecheckAction, RecheckPlan, RecheckStep, RecheckValue, RowMark, RowMarkPartition};
pub use narrow::PartitionPlans;
pub use needs::{RequiredPrivilege, RequiredPrivileges};
pub use node::{ApplyKind, CteId, IndexSpan, JoinKind, Node, NodeKind, Scan, SetOperation, SpanBound};
pub use operator::{CompareOp, Operator};
pub use window::Window;

use crate::catalog::ColumnId;
use crate::catalog::TableId;
use crate::parser::{CopyFormat, ExplainOptions};
use quorate_types::Type;
use quorate_types::error::SqlState;
use quorate_types::stack::StackAllowance;
use std::sync::Arc;

/// A statement, bound and planned.
#[derive(Clone, Debug, quorate_derive::SendSync)]
pub struct Plan {
    /// The body of the statement.
    pub body: PlanBody,
    /// Subqueries without outer references: run once, in order, before the body; read by `Expr::Init`.
    pub init: Vec<InitPlan>,
    /// Materialised WITH queries, by [`CteId`].
    pub ctes: Vec<Node>,
    /// Columns of the result; `None` if the statement returns no rows (not even an empty set).
    pub columns: Option<Vec<OutputColumn>>,
    /// Types of `$1`, `$2`, ...
    pub parameters: Vec<Type>,
    /// The first word(s) of the command tag, such as `SELECT` or `CREATE TABLE`.
    pub tag: &'static str,
    /// Codes and messages for the client that binding gave rise to, such as `relation "t" already exists, skipping`.
    pub notices: Vec<(SqlState, String)>,
    /// The stack that its trees may take.
    pub room: StackAllowance,
    /// The rights that a role needs to run it.
    pub needs: RequiredPrivileges,
    /// The partitions in which it locks rows, and the tables above them, if they are known before it runs.
    pub locked_partitions: Vec<TableId>,
    /// An index might serve it if the values of its parameters were known: each execution is worth a plan of its own.
    pub wants_values: bool,
    /// The rules and statistics that it was made with.
    pub choices: Arc<choices::PlanChoices>,
}

impl Plan {
    /// The statement's name for errors, if it changes rows or definitions.
    pub fn write_command_name(&self) -> Option<&'static str> {
        match &self.body {
            PlanBody::Insert(_) => Some("INSERT"),
            PlanBody::Update(_) => Some("UPDATE"),
            PlanBody::Delete(_) => Some("DELETE"),
            PlanBody::Merge(_) => Some("MERGE"),
            PlanBody::With(parts) => parts.iter().find_map(|part| part.plan.write_command_name()),
            PlanBody::Ddl(_) => Some(self.tag),
            PlanBody::CopyFrom(_) => Some("COPY FROM"),
            PlanBody::Explain { options, plan } if options.analyze => plan.write_command_name(),
            _ => None,
        }
    }
}

impl Drop for Plan {
    fn drop(&mut self) {
        let body = std::mem::replace(&mut self.body, PlanBody::Nothing);
        let rest = (std::mem::take(&mut self.init), std::mem::take(&mut self.ctes));
        self.room.provide(|| drop((body, rest)));
    }
}

/// A column of a statement's result.
#[derive(Clone, Debug, PartialEq)]
pub struct OutputColumn {
    /// The name shown.
    pub name: String,
    /// The column's type.
    pub ty: Type,
    /// The table column it shows unchanged, if it does.
    pub origin: Option<(TableId, ColumnId)>,
}

/// The body of a plan, by kind of statement.
#[derive(Clone, Debug)]
pub enum PlanBody {
    /// Rows of a query.
    Query(Node),
    Insert(Box<Insert>),
    Update(Box<Update>),
    Delete(Box<Delete>),
    Merge(Box<Merge>),
    /// A statement with WITH queries that change rows.
    With(Vec<DmlPart>),
    /// A change of the catalog.
    Ddl(Box<Ddl>),
    /// COPY ... FROM STDIN: each line makes the row that `insert.source` (a one-row `Values` over parameters) yields.
    CopyFrom(Box<CopyFrom>),
    /// COPY ... TO STDOUT.
    CopyTo(Box<CopyTo>),
    /// EXPLAIN of another plan; its rows are the lines of the text.
    Explain {
        /// The options of EXPLAIN.
        options: ExplainOptions,
        /// The statement explained.
        plan: Arc<Plan>,
    },
    /// DECLARE: the query is begun, its rows are fetched by the cursor's name.
    Declare(Box<DeclaredCursor>),
    /// SHOW RANGES, of one table or of all.
    ShowRanges {
        /// The table asked for.
        table: Option<Arc<crate::catalog::Table>>,
    },
    /// SHOW NODES.
    ShowNodes,
    Notify {
        channel: String,
        payload: String,
    },
    LockTables {
        mode: crate::parser::TableLockMode,
        /// The tables.
        tables: Vec<TableId>,
        /// Fail instead of waiting.
        no_wait: bool,
    },
    /// ANALYZE of these tables, or of all if there is none.
    Analyze(Vec<Arc<crate::catalog::Table>>),
    /// Accepted and answered, without effect here (VACUUM): storage takes care of itself.
    Nothing,
}

/// The cursor of a DECLARE.
#[derive(Clone, Debug)]
pub struct DeclaredCursor {
    pub name: String,
    /// It outlives its transaction.
    pub hold: bool,
    /// SCROLL or NO SCROLL, if either is given.
    pub scroll: Option<bool>,
    /// The tables whose primary keys follow the columns in each row, with the width of each key.
    pub keys: Vec<(TableId, usize)>,
    /// It locks the rows of these tables.
    pub locks: bool,
    /// The query.
    pub plan: Arc<Plan>,
}

/// A subquery that is run once before the body; its one value is read by `Expr::Init { index }`.
#[derive(Clone, Debug)]
pub struct InitPlan {
    /// `Scalar`, `Exists` or `Array`.
    pub kind: ApplyKind,
    /// The rows.
    pub node: Node,
    /// The type of the value.
    pub ty: Type,
}

impl InitPlan {
    /// Its expression, if it only computes a constant.
    pub fn constant(&self) -> Option<&Expr> {
        let NodeKind::Values { rows } = &self.node.kind else { return None };
        rows.first()?.first().filter(|_| rows.len() == 1 && matches!(self.kind, ApplyKind::Scalar))
    }
}

/// COPY ... FROM STDIN.
#[derive(Clone, Debug)]
pub struct CopyFrom {
    /// How the rows are written; its source is a `Values` of one row whose `Expr::Parameter`s are the fields of a line.
    pub insert: Insert,
    /// The types of the fields of a line.
    pub fields: Vec<Type>,
    /// The names of the fields of a line, for CONTEXT lines and HEADER.
    pub names: Vec<String>,
    /// How a line is written.
    pub format: CopyFormat,
}

/// COPY ... TO STDOUT.
#[derive(Clone, Debug)]
pub struct CopyTo {
    /// The rows.
    pub source: Node,
    /// Names of the columns, for HEADER.
    pub names: Vec<String>,
    /// How a line is written.
    pub format: CopyFormat,
}
