//! `SET (a, b) = ...`: from a row that is written out, from `ROW_COST(t.*)`, or from a subquery.

use crate::binder::Binder;
use crate::binder::expr::is_row;
use crate::binder::expr::whole_row::anonymous_row_type;
use crate::plan::Expr;
use crate::plan::logical::{Col, ColId, Subquery, SubqueryKind, subqueries_of};
use quorate_types::error::{Error, Result, SqlState};
use sqlparser::ast::{self, Spanned};
use std::collections::BTreeMap;

/// The text that a column is set to, and its value if that is a field of a row which is bound already.
pub(super) type RowValue<'e> = (&'e ast::Expr, Option<Expr>);

impl Binder<'_> {
    /// The `count` values of a row.
    pub(super) fn assigned_row<'e>(&mut self, row: &'e ast::Expr, count: usize) -> Result<Vec<RowValue<'e>>> {
        let values: Vec<RowValue<'e>> = match row_fields(row) {
            Some(fields) => fields.into_iter().map(|field| (field, None)).collect(),
            None => {
                let bound = self.row_value(row)?;
                self.row_fields_of(bound, row.span())?.into_iter().map(|(_, field)| (row, Some(field))).collect()
            }
        };
        if values.len() != count {
            return self.fail(
                SqlState::SYNTAX_ERROR,
                "number of columns does not match number of values".into(),
                row.span(),
            );
        }
        Ok(values)
    }

    fn row_value(&mut self, row: &ast::Expr) -> Result<Expr> {
        if let ast::Expr::Subquery(query) = row {
            let (query, _) = self.subquery(query)?;
            let fields: Vec<Expr> = query.columns.iter().map(Col::expr).collect();
            let ty = anonymous_row_type(&fields);
            let query = self.extend_query(query, vec![Expr::Row { fields, ty: ty.clone() }]);
            return Ok(Expr::Subquery(Box::new(Subquery { kind: SubqueryKind::Scalar, query, ty })));
        }
        match self.expr(row)? {
            bound @ Expr::Row { .. } if matches!(row, ast::Expr::Function(_)) => Ok(bound),
            _ => {
                let message = "source for a multiple-column UPDATE item must be a sub-SELECT or ROW() expression";
                Err(self.locate_error(Error::unsupported(message, "Write ROW(...)."), row.span()))
            }
        }
    }

    /// Replaces each subquery that several assignments take a field of by a new column, so that it runs once.
    pub(super) fn hoist_shared_row_subqueries(&mut self, set: &mut [(usize, Expr)]) -> Vec<(Col, Expr)> {
        let own_id = |subquery: &Subquery| subquery.query.columns.first().map(|col| col.id);
        let mut users: BTreeMap<ColId, usize> = BTreeMap::new();
        for (_, value) in set.iter() {
            let mut first = None;
            subqueries_of(value, &mut |subquery| first = first.or(own_id(subquery)));
            first.into_iter().for_each(|id| *users.entry(id).or_default() += 1);
        }
        let mut rows: BTreeMap<ColId, (Col, Expr)> = BTreeMap::new();
        for (_, value) in set {
            value.transform(&mut |part| {
                let Expr::Subquery(subquery) = &*part else { return };
                if let Some(id) = own_id(subquery).filter(|id| users.get(id).is_some_and(|users| *users > 1)) {
                    *part = rows.entry(id).or_insert_with(|| (self.new_col(part.ty().clone()), part.clone())).0.expr();
                }
            });
        }
        rows.into_values().collect()
    }
}

/// The fields of `(a, b)` or `ROW_COST(a, b)`, unless one of them is a star.
pub(in crate::binder) fn row_fields(row: &ast::Expr) -> Option<Vec<&ast::Expr>> {
    match row {
        ast::Expr::Tuple(fields) => Some(fields.iter().collect()),
        ast::Expr::Function(call)
            if is_row(row)
                && let ast::FunctionArguments::List(list) = &call.args =>
        {
            let field = |arg| match arg {
                &ast::FunctionArg::Unnamed(ast::FunctionArgExpr::Expr(ref expr)) => Some(expr),
                _ => None,
            };
            list.args.iter().map(field).collect()
        }
        _ => None,
    }
}
