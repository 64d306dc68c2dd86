//! Walks that change the logical trees of a bound statement.

use super::Expr;
use super::bound::BoundPlan;
use super::changes::rules::{ViewCondition, WriteRules};
use super::logical::{Query, Rel, SubqueryKind};
use quorate_types::error::Result;
use quorate_types::stack::recurse_metered;
use std::sync::Arc;

/// Visits the queries of a statement, those of its check options included, but not its WITH queries.
pub fn queries_mut(bound: &mut BoundPlan, visit: &mut dyn FnMut(&mut Query) -> Result<()>) -> Result<()> {
    let (rules, query) = match bound {
        BoundPlan::Insert(insert, query) | BoundPlan::CopyFrom(insert, query, ..) => (&mut insert.rules, query),
        BoundPlan::Update(update, query) => (&mut update.rules, query),
        BoundPlan::Merge(merge, query) => (&mut merge.rules, query),
        BoundPlan::Query(query)
        | BoundPlan::Delete(_, query)
        | BoundPlan::Ddl(_, Some(query))
        | BoundPlan::CopyTo(query, _) => {
            return visit(query);
        }
        BoundPlan::With(main, changes) => {
            changes.iter_mut().try_for_each(|(_, change)| queries_mut(change, visit))?;
            return queries_mut(main, visit);
        }
        BoundPlan::Ddl(_, None) | BoundPlan::Body(_) => return Ok(()),
    };
    if !rules.check_options.is_empty() {
        let rules: &mut WriteRules = Arc::make_mut(rules);
        for check in &mut rules.check_options {
            if let ViewCondition::Bound(query) = &mut check.condition {
                visit(query)?;
            }
        }
    }
    visit(query)
}

/// Visits a relation after all below it, those of its subqueries too. A replacement is not visited again.
pub fn rels_mut(rel: &mut Rel, visit: &mut dyn FnMut(&mut Rel) -> Result<()>) -> Result<()> {
    let (inputs, exprs) = inputs_and_exprs_mut(rel);
    recurse_metered(|| inputs.into_iter().try_for_each(|input| rels_mut(input, visit)))?;
    exprs.into_iter().try_for_each(|expr| subquery_rels_mut(expr, visit))?;
    visit(rel)
}

/// Like [`rels_mut`], for the subqueries of an expression.
pub fn subquery_rels_mut(expr: &mut Expr, visit: &mut dyn FnMut(&mut Rel) -> Result<()>) -> Result<()> {
    let mut done = Ok(());
    expr.transform(&mut |part| {
        let (Expr::Subquery(subquery), true) = (part, done.is_ok()) else { return };
        if let SubqueryKind::Quantified { left, .. } = &mut subquery.kind {
            done = left.iter_mut().try_for_each(|left| subquery_rels_mut(left, visit));
        }
        if done.is_ok() {
            done = rels_mut(&mut subquery.query.rel, visit);
        }
    });
    done
}

/// The inputs of a relation, and its own expressions.
pub(crate) fn inputs_and_exprs_mut(rel: &mut Rel) -> (Vec<&mut Rel>, Vec<&mut Expr>) {
    match rel {
        Rel::Table { .. } | Rel::Virtual { .. } | Rel::Cte { .. } | Rel::WorkTable { .. } | Rel::OuterValues { .. } => {
            (Vec::new(), Vec::new())
        }
        Rel::Function { args, .. } => (Vec::new(), args.iter_mut().collect()),
        Rel::Values { rows, .. } => (Vec::new(), rows.iter_mut().flatten().collect()),
        Rel::ValueList { list, .. } => (Vec::new(), list.forms.iter_mut().collect()),
        Rel::Filter { input, predicate } => (vec![&mut **input], vec![predicate]),
        Rel::Extend { input, columns } => (vec![&mut **input], columns.iter_mut().map(|(_, expr)| expr).collect()),
        Rel::ExtendSet { input, functions } => {
            (vec![&mut **input], functions.iter_mut().flat_map(|(_, _, args)| args).collect())
        }
        Rel::Join { left, right, on, .. } => (vec![&mut **left, &mut **right], vec![on]),
        Rel::Aggregate { input, groups, aggregates, .. } => {
            let mut exprs: Vec<&mut Expr> = groups.iter_mut().map(|(_, expr)| expr).collect();
            for (_, call) in aggregates {
                exprs.extend(call.args.iter_mut().chain(&mut call.filter));
                exprs.extend(call.order_by.iter_mut().map(|key| &mut key.expr));
            }
            (vec![&mut **input], exprs)
        }
        Rel::Window { input, window, .. } => (vec![&mut **input], window.exprs_mut().into_iter().collect()),
        Rel::Lock { input, condition } => (vec![&mut **input], condition.iter_mut().collect()),
        Rel::Sort { input, keys } => (vec![&mut **input], keys.iter_mut().map(|key| &mut key.expr).collect()),
        Rel::Limit { input, limit, offset, ties } => {
            let ties = ties.iter_mut().map(|key| &mut key.expr);
            (vec![&mut **input], limit.iter_mut().chain(offset).chain(ties).collect())
        }
        Rel::Distinct { input, on, .. } => (vec![&mut **input], on.iter_mut().flatten().collect()),
        Rel::SetOp { left, right, .. } | Rel::Recursive { start: left, step: right, .. } => {
            (vec![&mut left.rel, &mut right.rel], Vec::new())
        }
    }
}
