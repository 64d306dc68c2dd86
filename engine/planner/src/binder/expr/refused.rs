//! Calls of the functions that PostgreSQL has and Quorate lacks.
//!
//! Tools name such functions in branches that are never taken here, as in `CASE WHEN pg_is_in_recovery() THEN ...`. So a query
//! fails only when it makes the call.
//!
//! Invariant: no definition is stored with such a call, or a migration would pass and its first INSERT fail.

use super::functions;
use crate::binder::Binder;
use crate::binder::query::from_function::FunctionRows;
use crate::plan::{Expr, TableFunction};
use quorate_types::Type;
use quorate_types::error::Result;
use sqlparser::tokenizer::Span;

impl Binder<'_> {
    /// Whether the text runs at once, and is no part of a definition.
    fn defers_refusals(&self) -> bool {
        let is_kept =
            self.of_catalog || self.views.only_defines || self.notes.borrow().is_some() || !self.is_new_text();
        !is_kept && self.variables.is_none_or(|variables| !variables.are_of_sql_body())
    }

    /// The failing call, as a source of rows. `None` if the name is to be refused at once, or is not PostgreSQL's.
    pub(in crate::binder) fn deferred_refusal_rows(
        &mut self,
        name: &str,
        args: &[Expr],
        span: Span,
    ) -> Result<Option<FunctionRows>> {
        let signatures = quorate_function::unsupported_signatures(name);
        let types: Vec<Type> = args.iter().map(|arg| arg.ty().clone()).collect();
        let Some(choice) = functions::choose(&signatures, &types).filter(|_| self.defers_refusals()) else {
            return Ok(None);
        };
        let mut args = self.cast_args(&choice, args.to_vec(), span)?;
        args.insert(0, Expr::literal(choice.name.into(), Type::Text));
        let (function, ty) = match signatures.iter().any(|signature| signature.returns_rows) {
            true => {
                (TableFunction::Elements { name: choice.name, fields: None }, Type::array_of(choice.result.clone()))
            }
            false => (TableFunction::Scalar { fields: None }, choice.result.clone()),
        };
        let call = Expr::Call { function: choice.function, args, ty };
        Ok(Some(FunctionRows { function, args: vec![call], ty: choice.result, column: choice.column }))
    }

    /// Like [`Binder::deferred_refusal_rows`], in an expression.
    pub(super) fn deferred_refusal_call(&mut self, name: &str, args: &[Expr], span: Span) -> Result<Option<Expr>> {
        match self.deferred_refusal_rows(name, args, span)? {
            Some(FunctionRows { function: TableFunction::Scalar { fields: _ }, mut args, ty: _, column: _ }) => {
                Ok(args.pop())
            }
            Some(rows) => self.add_srf_column(rows, span).map(Some),
            None => Ok(None),
        }
    }
}
