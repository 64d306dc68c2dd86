//! WHERE CURRENT OF: the rows of a cursor carry the primary keys of their tables, and the condition compares with the
//! key that the current row has by now.

use crate::binder::Binder;
use crate::binder::scope::ident;
use crate::catalog::{Table, TableId};
use crate::plan::logical::{Col, Query, Rel, Subquery, SubqueryKind};
use crate::plan::{CompareOp, Expr};
use quorate_function::syntax;
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{Type, Value};
use sqlparser::ast;

/// Appends to the columns of a cursor's query the keys of the tables whose rows it shows one by one. Returns these tables, each with
/// the number of its key columns, and whether the query locks their rows. A cursor without a name needs them only if it
/// locks.
pub fn append_cursor_keys(query: &mut Query, is_named: bool) -> (Vec<(TableId, usize)>, bool) {
    let width = query.columns.len();
    let (mut tables, mut locks) = (Vec::new(), false);
    // For a join, only the locked tables count, as in PostgreSQL.
    let mut open = vec![(&query.rel, false)];
    while let Some((rel, is_joined)) = open.pop() {
        match rel {
            Rel::Table { table, columns, lock, .. } if !is_joined || lock.is_some() => {
                query.columns.extend(key_columns(table, columns).cloned());
                tables.push((table.id, table.primary.columns.len()));
                locks |= lock.is_some();
            }
            Rel::Filter { input, .. }
            | Rel::Extend { input, .. }
            | Rel::Lock { input, .. }
            | Rel::Sort { input, .. }
            | Rel::Limit { input, .. } => {
                open.push((input, is_joined));
            }
            Rel::Join { left, right, .. } => open.extend([(&**left, true), (&**right, true)]),
            _ => {}
        }
    }
    if !is_named && !locks {
        query.columns.truncate(width);
        tables.clear();
    }
    (tables, locks)
}

fn key_columns<'c>(table: &'c Table, columns: &'c [Col]) -> impl Iterator<Item = &'c Col> {
    let places = table.primary.columns.iter().filter_map(|key| table.columns.iter().position(|it| it.id == key.column));
    places.map(|place| &columns[place])
}

/// The cursor that a condition names, if it is CURRENT OF.
pub(super) fn cursor_of(filter: &ast::Expr) -> Option<&ast::Ident> {
    let ast::Expr::Prefixed { prefix, value } = filter else { return None };
    match &**value {
        ast::Expr::Identifier(cursor) if prefix.value.eq_ignore_ascii_case("current") => Some(cursor),
        _ => None,
    }
}

impl Binder<'_> {
    /// The condition that CURRENT OF stands for. `columns` are all those of the table.
    pub(super) fn current_of(&mut self, cursor: &ast::Ident, table: &Table, columns: &[Col]) -> Result<Expr> {
        if table.partitioning.is_some() && !table.has_primary_key() {
            return Err(Error::unsupported(
                "WHERE CURRENT OF is not supported for a partitioned table without a primary key",
                "Declare the cursor for a partition.",
            ));
        }
        // In a routine, a variable may hold the name.
        let no_variable = Err(Error::new(SqlState::UNDEFINED_COLUMN, "no variable names the cursor"));
        let name = match self.resolve_variable_or_column(std::slice::from_ref(cursor), no_variable) {
            Ok(variable) if *variable.ty() == Type::Text => variable,
            _ => Expr::literal(Value::text(ident(cursor)), Type::Text),
        };
        let mut conditions = Vec::new();
        for (column, place) in key_columns(table, columns).zip(0..) {
            let table = Expr::literal(Value::Oid(table.id.0), Type::Oid);
            let args = vec![name.clone(), table, Expr::literal(Value::Int4(place), Type::Int4)];
            let call = Expr::Call { function: &syntax::CURRENT_OF, args, ty: column.ty.clone() };
            // The call may wait, which the bound of a scan cannot. As a subquery it runs once, before the scan.
            let found = vec![self.new_col(column.ty.clone())];
            let query = Query { rel: Rel::Values { rows: vec![vec![call]], columns: found.clone() }, columns: found };
            let key = Expr::Subquery(Box::new(Subquery { kind: SubqueryKind::Scalar, query, ty: column.ty.clone() }));
            conditions.push(Expr::compare(CompareOp::Eq, column.expr(), key));
        }
        Ok(Expr::and(conditions))
    }
}
