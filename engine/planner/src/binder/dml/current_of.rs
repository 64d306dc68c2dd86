//! WHERE CURRENT OF: the rows of a cursor carry the primary keys of their tables, and the condition compares with those.

use crate::binder::Binder;
use crate::binder::scope::ident;
use crate::catalog::{Table, TableId};
use crate::plan::logical::{Col, Query, Rel};
use crate::plan::{CompareOp, Expr};
use quorate_function::syntax;
use quorate_types::{Type, Value};
use sqlparser::ast;

/// Appends to the columns of a cursor's query the keys of the tables whose rows it shows one by one. Returns these tables, each with
/// the number of its key columns, and whether the query locks their rows.
pub fn append_cursor_keys(query: &mut Query) -> (Vec<(TableId, usize)>, bool) {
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
    (tables, locks)
}

fn key_columns<'c>(table: &'c Table, columns: &'c [Col]) -> impl Iterator<Item = &'c Col> {
    let places = table.primary.columns.iter().filter_map(|key| table.columns.iter().position(|it| it.id == key.column));
    places.map(|place| &columns[place])
}

impl Binder<'_> {
    /// The condition that `filter` stands for, if it is CURRENT OF. `columns` are all those of the table.
    pub(in crate::binder) fn current_of(filter: &ast::Expr, table: &Table, columns: &[Col]) -> Option<Expr> {
        let ast::Expr::Prefixed { prefix, value } = filter else { return None };
        let (true, ast::Expr::Identifier(cursor)) = (prefix.value.eq_ignore_ascii_case("current"), &**value) else {
            return None;
        };
        let equals = |(column, place): (&Col, i32)| {
            let args = vec![
                Expr::literal(Value::text(ident(cursor)), Type::Text),
                Expr::literal(Value::Oid(table.id.0), Type::Oid),
                Expr::literal(Value::Int4(place), Type::Int4),
            ];
            let key = Expr::Call { function: &syntax::CURRENT_OF, args, ty: column.ty.clone() };
            Expr::compare(CompareOp::Eq, column.expr(), key)
        };
        Some(Expr::and(key_columns(table, columns).zip(0..).map(equals).collect()))
    }
}
