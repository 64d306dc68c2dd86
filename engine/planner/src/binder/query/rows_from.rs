//! `ROWS FROM (f(), g())`: the rows of several functions side by side, as a full join by their ordinality.

use super::from::FromSource;
use super::refuse::FromAlias;
use crate::binder::Binder;
use crate::binder::routine::sorted_argument::move_order_by_into_argument;
use crate::binder::scope::ScopeColumn;
use crate::parser::MAX_ROWS_FROM_FUNCTIONS;
use crate::plan::logical::Rel;
use crate::plan::{CompareOp, Expr, JoinKind};
use quorate_types::Type;
use quorate_types::error::{Error, Result, SqlState};
use sqlparser::ast;

impl Binder<'_> {
    pub(in crate::binder) fn rows_from(
        &mut self,
        calls: &[ast::FunctionArg],
        alias: Option<&FromAlias>,
        ordinality: bool,
    ) -> Result<FromSource> {
        let sorted: Vec<_> = calls.iter().map(move_order_into_argument).collect();
        let calls = calls.iter().zip(&sorted).map(|(call, sorted)| call_name_and_args(sorted.as_ref().unwrap_or(call)));
        let calls = calls.collect::<Result<Vec<_>>>()?;
        let (name, rest) = match calls.as_slice() {
            [(name, args)] => return self.function_source(name, args, alias, ordinality),
            [(name, _), rest @ ..] if rest.len() < MAX_ROWS_FROM_FUNCTIONS => (*name, rest),
            _ => {
                return Err(Error::new(
                    SqlState::STATEMENT_TOO_COMPLEX,
                    format!("ROWS FROM takes at most {MAX_ROWS_FROM_FUNCTIONS} functions"),
                ));
            }
        };
        let (mut rel, mut columns, mut number) = self.function_with_ordinality(name, calls[0].1)?;
        for (name, args) in rest {
            let (right, more, own) = self.function_with_ordinality(name, args)?;
            let on = Expr::compare(CompareOp::Eq, number.col.expr(), own.col.expr());
            let input = Box::new(Rel::Join {
                left: Box::new(rel),
                right: Box::new(right),
                kind: JoinKind::Full,
                on,
                lateral: false,
            });
            let either = Expr::Coalesce { args: vec![number.col.expr(), own.col.expr()], ty: Type::Int8 };
            number.col = self.new_col(Type::Int8);
            rel = Rel::Extend { input, columns: vec![(number.col.clone(), either)] };
            columns.extend(more);
        }
        columns.extend(ordinality.then_some(number));
        Ok((rel, self.aliased_scope(None, &self.split_qualified_name(name)?.1, columns, alias)?))
    }

    /// The rows of one function, its columns, and its ordinality.
    fn function_with_ordinality(
        &mut self,
        name: &ast::ObjectName,
        args: &[ast::FunctionArg],
    ) -> Result<(Rel, Vec<ScopeColumn>, ScopeColumn)> {
        let (rel, mut scope) = self.function_source(name, args, None, true)?;
        let number = scope.columns.pop().ok_or_else(|| Error::internal("a function has lost its ordinality"))?;
        Ok((rel, scope.columns, number))
    }
}

/// An item of the form `f((SELECT a) ORDER BY b)`, with the order inside the argument.
fn move_order_into_argument(call: &ast::FunctionArg) -> Option<ast::FunctionArg> {
    let ast::FunctionArg::Unnamed(ast::FunctionArgExpr::Expr(ast::Expr::Function(call))) = call else { return None };
    Some(ast::FunctionArg::Unnamed(ast::FunctionArgExpr::Expr(ast::Expr::Function(move_order_by_into_argument(call)?))))
}

/// The name and the arguments of a call without further clauses.
fn call_name_and_args(call: &ast::FunctionArg) -> Result<(&ast::ObjectName, &[ast::FunctionArg])> {
    match call {
        ast::FunctionArg::Unnamed(ast::FunctionArgExpr::Expr(ast::Expr::Function(call)))
            if let ast::FunctionArguments::List(list) = &call.args
                && (call.over.is_none() && call.filter.is_none() && call.within_group.is_empty())
                && (list.clauses.is_empty() && list.duplicate_treatment.is_none()) =>
        {
            Ok((&call.name, &list.args))
        }
        _ => Err(Error::unsupported("this item of ROWS FROM is not supported", "List plain calls of functions.")),
    }
}
