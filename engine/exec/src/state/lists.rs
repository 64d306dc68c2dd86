//! The cursors and prepared statements of a session, as a statement sees them.

use crate::Row;
use quorate_planner::catalog::{TableId, system};
use quorate_planner::plan::{Plan, RequiredPrivilege};
use quorate_types::Type;
use std::sync::Arc;

/// The lists of a session, as a statement that looks at them found them.
#[derive(Debug, Default)]
pub struct CursorAndStatementLists {
    pub cursors: Vec<ListedCursor>,
    pub statements: Vec<ListedStatement>,
}

/// A cursor of DECLARE, or a named portal of the protocol.
#[derive(Clone, Debug)]
pub struct ListedCursor {
    pub name: String,
    pub statement: Arc<str>,
    pub is_holdable: bool,
    pub is_scrollable: bool,
    /// In microseconds since 2000.
    pub created: i64,
    /// The tables that its rows come from, each with the primary key of the current row if it is on one.
    pub keys: Vec<(TableId, Option<Row>)>,
}

/// A statement of PREPARE, or a named one of the protocol.
#[derive(Clone, Debug)]
pub struct ListedStatement {
    pub name: String,
    pub statement: Arc<str>,
    /// In microseconds since 2000.
    pub created: i64,
    pub parameters: Vec<Type>,
    pub from_sql: bool,
}

impl CursorAndStatementLists {
    /// Whether a plan reads one of the two views.
    pub fn are_read_by(plan: &Plan) -> bool {
        let is_list = |id: u32| {
            system::by_oid(id).is_some_and(|table| matches!(table.name, "pg_cursors" | "pg_prepared_statements"))
        };
        plan.needs.iter().any(|need| matches!(need, RequiredPrivilege::Rows { relation, .. } if is_list(*relation)))
    }
}
