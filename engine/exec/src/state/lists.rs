//! The cursors and prepared statements of a session, as a statement sees them.

use crate::Row;
use quorate_planner::catalog::{CatalogView, TableId, system};
use quorate_planner::plan::{Plan, RequiredPrivilege};
use quorate_txn::StatementSnapshot;
use quorate_types::{Type, Value};
use std::sync::Arc;

/// The lists of a session, as a statement that looks at them found them.
#[derive(Debug, Default)]
pub struct CursorAndStatementLists {
    pub cursors: Vec<ListedCursor>,
    pub statements: Vec<ListedStatement>,
    /// The tables of each open cursor and portal.
    pub tables_in_use: Vec<Arc<[TableId]>>,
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
    pub position: CursorPosition,
}

/// The facts about the query of an open cursor that later statements need.
#[derive(Clone, Debug, Default)]
pub struct CursorQuery {
    /// The tables that it scans if it locks rows, which its session must not alter, truncate or drop.
    pub tables: Option<Arc<[TableId]>>,
    /// The tables whose primary keys follow the columns in each row, with the width of each key.
    pub keys: Option<Arc<[(TableId, usize)]>>,
    /// Whether it locks the rows of those keys.
    pub locks: bool,
    /// The state that it reads.
    pub snapshot: Option<StatementSnapshot>,
    /// The definitions with which it has begun.
    pub catalog: Option<Arc<CatalogView>>,
}

/// A cursor as WHERE CURRENT OF sees it.
#[derive(Clone, Debug, Default)]
pub struct CursorPosition {
    pub query: CursorQuery,
    /// The keys of the current row, one after the other; `None` if the cursor is on no row.
    pub row_keys: Option<Row>,
}

impl CursorQuery {
    /// The position on a row of the query, whose first `width` values are its columns.
    pub fn position_on(&self, row: Option<&Row>, width: usize) -> CursorPosition {
        CursorPosition { query: self.clone(), row_keys: row.and_then(|row| row.get(width..)).map(<[Value]>::to_vec) }
    }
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
