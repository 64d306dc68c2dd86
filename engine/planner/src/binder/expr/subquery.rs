//! Subqueries in expressions.

use crate::binder::Binder;
use crate::plan::Expr;
use crate::plan::logical::{Query, Rel, Subquery, SubqueryKind};
use quorate_types::Type;
use quorate_types::error::{Result, SqlState};
use sqlparser::ast;

impl Binder<'_> {
    /// Binds a subquery one level further in; its columns have types.
    pub(in crate::binder) fn subquery(&mut self, query: &ast::Query) -> Result<(Query, Vec<String>)> {
        let (query, names) = self.query(query)?;
        Ok((self.resolve_unknown_columns(query), names))
    }

    pub(super) fn scalar_subquery(&mut self, query: &ast::Query) -> Result<Expr> {
        let (query, _) = self.subquery(query)?;
        let ty = self.single_column_type(&query, "subquery must return only one column")?;
        Ok(Expr::Subquery(Box::new(Subquery { kind: SubqueryKind::Scalar, query, ty })))
    }

    /// `ARRAY(SELECT ...)`.
    pub(super) fn array_subquery(&mut self, query: &ast::Query) -> Result<Expr> {
        let (query, _) = self.subquery(query)?;
        let ty = Type::array_of(self.single_column_type(&query, "subquery must return only one column")?);
        Ok(Expr::Subquery(Box::new(Subquery { kind: SubqueryKind::Array, query, ty })))
    }

    pub(in crate::binder) fn exists(&mut self, query: &ast::Query, negated: bool) -> Result<Expr> {
        let (query, _) = self.subquery(query)?;
        // Whether a row exists depends neither on the select list nor on the order.
        let query = Query { rel: strip_output_steps(query.rel), columns: Vec::new() };
        let exists = Expr::Subquery(Box::new(Subquery { kind: SubqueryKind::Exists, query, ty: Type::Bool }));
        Ok(if negated { Expr::Not(Box::new(exists)) } else { exists })
    }

    fn single_column_type(&self, query: &Query, message: &str) -> Result<Type> {
        match query.columns.as_slice() {
            [only] => Ok(only.ty.clone()),
            _ => self.fail(SqlState::SYNTAX_ERROR, message.to_string(), sqlparser::tokenizer::Span::empty()),
        }
    }

    /// The query with other result columns, computed from its own.
    pub(in crate::binder) fn extend_query(&mut self, query: Query, exprs: Vec<Expr>) -> Query {
        let mut columns = Vec::with_capacity(exprs.len());
        let mut computed = Vec::new();
        for expr in exprs {
            match expr {
                Expr::Column { slot, ty } => columns.push(crate::plan::logical::Col { id: slot, ty }),
                expr => {
                    let col = self.new_col(expr.collated_ty());
                    columns.push(col.clone());
                    computed.push((col, expr));
                }
            }
        }
        let rel = match computed.is_empty() {
            true => query.rel,
            false => Rel::Extend { input: Box::new(query.rel), columns: computed },
        };
        Query { rel, columns }
    }

    /// Columns of literals whose type is still unknown become text.
    pub(in crate::binder) fn resolve_unknown_columns(&mut self, query: Query) -> Query {
        if query.columns.iter().all(|col| col.ty != Type::Unknown) {
            return query;
        }
        let text = |col: &crate::plan::logical::Col| match col.ty {
            Type::Unknown => {
                Expr::Cast { input: Box::new(col.expr()), to: Type::Text, kind: quorate_types::CastKind::Implicit }
            }
            _ => col.expr(),
        };
        let exprs = query.columns.iter().map(text).collect();
        self.extend_query(query, exprs)
    }
}

/// The relation without the steps that only its output needs.
fn strip_output_steps(rel: Rel) -> Rel {
    match rel {
        Rel::Extend { input, .. } | Rel::Sort { input, .. } => strip_output_steps(*input),
        other => other,
    }
}
