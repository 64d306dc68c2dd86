//! `f((SELECT a) ORDER BY b)`, where `f` is no aggregate: the order is the subquery's.
//!
//! PostgreSQL refuses this form, but statements and stored SQL of 0.3.0 may have it. The parser sees no catalog, and gives the
//! order to the call.

use crate::binder::Binder;
use crate::binder::expr::functions;
use quorate_types::error::Result;
use sqlparser::ast::{self, FunctionArg::Unnamed, FunctionArgExpr};

impl Binder<'_> {
    /// The call with its ORDER BY inside its argument, if it has this form and calls no aggregate that could take the order.
    pub(in crate::binder) fn with_order_by_in_argument(
        &mut self,
        function: &ast::Function,
    ) -> Result<Option<ast::Function>> {
        if query_and_order(function).is_none()
            || function.within_group.is_empty() && self.resolves_to_aggregate(function)?
        {
            return Ok(None);
        }
        Ok(move_order_by_into_argument(function))
    }

    fn resolves_to_aggregate(&mut self, function: &ast::Function) -> Result<bool> {
        let (call, candidates) = (self.call_parts(function)?, self.routines_called(&function.name)?);
        let is_built_in = functions::aggregate(&call.name).is_some();
        let defined = candidates.iter().filter(|routine| routine.aggregate.is_some()).count();
        if defined == 0 && (!is_built_in || candidates.is_empty()) {
            return Ok(is_built_in);
        }
        // Aggregates and plain functions may share a name.
        let trees: Vec<&ast::Expr> = call.args.iter().map(|arg| &**arg).collect();
        let arguments = self.routine_arguments(&trees, &call.names, call.span)?;
        let fit = self.best_function(&candidates, &function.name, &arguments)?;
        Ok(fit.map_or(is_built_in, |fit| fit.routine.aggregate.is_some()))
    }
}

/// The call with its ORDER BY inside its argument, if it has this form.
pub(in crate::binder) fn move_order_by_into_argument(function: &ast::Function) -> Option<ast::Function> {
    let (query, keys) = query_and_order(function)?;
    let sorted = ast::Query {
        with: None,
        body: Box::new(ast::SetExpr::Query(Box::new(query.clone()))),
        order_by: Some(ast::OrderBy { kind: ast::OrderByKind::Expressions(keys.to_vec()), interpolate: None }),
        limit_clause: None,
        fetch: None,
        locks: Vec::new(),
        for_clause: None,
        settings: None,
        format_clause: None,
        pipe_operators: Vec::new(),
    };
    let args = vec![Unnamed(FunctionArgExpr::Expr(ast::Expr::Subquery(Box::new(sorted))))];
    let list = ast::FunctionArgumentList { duplicate_treatment: None, args, clauses: Vec::new() };
    Some(ast::Function { args: ast::FunctionArguments::List(list), ..function.clone() })
}

fn query_and_order(function: &ast::Function) -> Option<(&ast::Query, &[ast::OrderByExpr])> {
    let ast::FunctionArguments::List(list) = &function.args else { return None };
    let [ast::FunctionArgumentClause::OrderBy(keys)] = list.clauses.as_slice() else { return None };
    let [Unnamed(FunctionArgExpr::Expr(written))] = list.args.as_slice() else { return None };
    let mut argument = written;
    while let ast::Expr::Nested(inner) = argument {
        argument = inner;
    }
    let ast::Expr::Subquery(query) = argument else { return None };
    list.duplicate_treatment.is_none().then_some((&**query, keys.as_slice()))
}
