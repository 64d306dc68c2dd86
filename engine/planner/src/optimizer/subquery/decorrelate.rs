//! Correlated subqueries that are computed for all rows in one pass, where that is cheaper than a run for each row.
//!
//! ```text
//!   (SELECT count(*) FROM b WHERE b.x = a.x)     a LEFT JOIN (SELECT x, count(*) FROM b GROUP BY x), coalesce(count, 0)
//!   p OR EXISTS (SELECT FROM b WHERE b.x = a.x)  a LEFT JOIN (SELECT x FROM b GROUP BY x), p OR x IS NOT NULL
//! ```
//! The pass also reads rows that no outer row asks for, so nothing in it may fail. The expression above the aggregates
//! stays where the subquery was, behind its guards. Unlike the general method (`memoize`), it reads no outer rows
//! ahead.

use crate::optimizer::build::{BuiltNode, Planner, Requirements, single_empty_row};
use crate::optimizer::join::equi_join_sides;
use crate::optimizer::rewrite::conjuncts_of;
use crate::plan::analysis::safety::has_subquery;
use crate::plan::choices::OptimizerRule;
use crate::plan::cost;
use crate::plan::logical::{Col, ColId, Query, Rel, columns_of};
use crate::plan::{AggregateCall, AggregateFunction, ApplyKind, CompareOp, Expr, JoinKind, Node};
use quorate_types::error::Result;
use quorate_types::{Type, Value};
use std::collections::BTreeSet;

/// A subquery rewritten as groups by the keys that it compares with the outer row.
pub(super) struct GroupedSubquery {
    rule: OptimizerRule,
    groups: Rel,
    on: Vec<Expr>,
    /// The value of the subquery over the joined row.
    value: Expr,
}

impl Planner {
    /// The subquery as one pass, if it has that form and statistics can estimate its cost.
    pub(super) fn as_grouped_subquery(
        &mut self,
        kind: &ApplyKind,
        query: &Query,
        built: &BuiltNode,
    ) -> Option<GroupedSubquery> {
        let (rule, input, aggregates, value) = match kind {
            ApplyKind::Exists => (OptimizerRule::MarkJoin, &query.rel, &[][..], None),
            ApplyKind::Scalar => {
                let (input, aggregates, value) = split_scalar_aggregate(query)?;
                (OptimizerRule::GroupJoin, input, aggregates, Some(value))
            }
            _ => return None,
        };
        let Rel::Filter { input, predicate } = input else { return None };
        // Inside another subquery, the pass would be repeated for each row outside.
        if !self.allows(rule) || !self.options.hash_joins || !self.outer.is_empty() {
            return None;
        }
        let (inside, outside) = (input.visible_columns(), built.layout.iter().copied().collect::<BTreeSet<ColId>>());
        let is_own = |expr: &Expr| columns_of(expr).is_subset(&inside);
        let is_plain = |call: &AggregateCall| call.args.iter().chain(&call.filter).all(is_own);
        if !predicate.cannot_fail()
            || !is_safe_to_evaluate_fully(input)
            || !aggregates.iter().all(|(_, call)| is_plain(call))
        {
            return None;
        }
        let (own, correlated): (Vec<Expr>, Vec<Expr>) = conjuncts_of(predicate.clone()).into_iter().partition(is_own);
        let sides = correlated.iter().map(|conjunct| equi_join_sides(conjunct, &inside, &outside));
        let sides: Vec<(Expr, Expr)> = sides.collect::<Option<_>>()?;
        let is_scalar = |(key, _): &(Expr, Expr)| !matches!(key.ty(), Type::Record | Type::Row(_));
        let mut is_measured = true;
        input.walk(&mut |rel| {
            is_measured &=
                !matches!(rel, Rel::Table { table, .. } if self.estimator.profile(table).statistics.is_none());
        });
        if !is_measured || !input.free_columns().is_empty() || !sides.iter().all(is_scalar) {
            return None;
        }
        let (mut groups, mut on) = (Vec::new(), Vec::new());
        for (key, outer) in sides {
            let col = Col { id: self.new_col(), ty: key.ty().clone() };
            on.push(Expr::compare(CompareOp::Eq, outer, col.expr()));
            groups.push((col, key));
        }
        let is_found = Expr::IsNull { input: Box::new(groups.first()?.0.expr()), negated: true };
        let input = Box::new(Rel::Filter { input: input.clone(), predicate: Expr::and(own) });
        let groups = Rel::Aggregate { input, groups, aggregates: aggregates.to_vec(), sets: Vec::new() };
        Some(GroupedSubquery { rule, groups, on, value: value.unwrap_or(is_found) })
    }

    /// Joins the pass to `built` and gives the subquery's value, unless running `per_row` for each row is cheaper.
    pub(super) fn join_grouped_subquery(
        &mut self,
        pass: GroupedSubquery,
        per_row: &Node,
        built: &mut BuiltNode,
    ) -> Result<Option<Expr>> {
        let GroupedSubquery { rule, groups, on, value } = pass;
        let want = Requirements::default().with_columns_of(on.iter().chain([&value]));
        let (groups, rules) = self.plan_tentatively(|planner| planner.build(groups, Vec::new(), &want))?;
        let runs = self.rows_filtered.map_or(built.node.rows, |rows| rows.min(built.node.rows)).max(1.0);
        let once = cost::node_cost(&groups.node, 1.0).all
            + groups.node.rows * cost::HASH_BUILD_COST
            + runs * cost::HASH_PROBE_COST;
        if once >= runs * (cost::RERUN_COST + cost::node_cost(per_row, runs).all) {
            return Ok(None);
        }
        self.fired = self.fired.union(rules).with(rule);
        let left = std::mem::replace(built, single_empty_row());
        let rows = left.node.rows;
        *built = self.build_hash_join(left, groups, JoinKind::Left, on, rows)?;
        Ok(Some(value))
    }
}

/// The input and the aggregates of a query that has one group, and its value over their results for a key without rows, too.
fn split_scalar_aggregate(query: &Query) -> Option<(&Rel, &[(Col, AggregateCall)], Expr)> {
    let (mut rel, mut value) = (&query.rel, query.columns.first()?.expr());
    let put = |value: &mut Expr, definition: &dyn Fn(ColId) -> Option<Expr>| {
        value.transform(&mut |part| {
            if let Expr::Column { slot, .. } = part
                && let Some(found) = definition(*slot)
            {
                *part = found;
            }
        });
    };
    while let Rel::Extend { input, columns } = rel {
        if columns.iter().any(|(_, expr)| expr.is_volatile() || has_subquery(expr)) {
            return None;
        }
        put(&mut value, &|id| columns.iter().find(|(col, _)| col.id == id).map(|(_, expr)| expr.clone()));
        rel = input;
    }
    let Rel::Aggregate { input, groups, aggregates, sets } = rel else { return None };
    if !groups.is_empty() || !sets.is_empty() || !aggregates.iter().all(|(_, call)| is_safe_aggregate(call)) {
        return None;
    }
    put(&mut value, &|id| {
        let counts =
            |call: &AggregateCall| matches!(call.function, AggregateFunction::Count | AggregateFunction::CountRows);
        let (col, _) = aggregates.iter().find(|(col, call)| col.id == id && counts(call))?;
        Some(Expr::Coalesce { args: vec![col.expr(), Expr::literal(Value::Int8(0), Type::Int8)], ty: Type::Int8 })
    });
    Some((&**input, aggregates.as_slice(), value))
}

/// Whether an aggregate cannot fail, and gives NULL or 0 for no rows.
fn is_safe_aggregate(call: &AggregateCall) -> bool {
    use AggregateFunction::{Avg, Count, CountRows, Max, Min, Sum};
    let is_exact = |arg: &Expr| arg.ty().is_integer() || matches!(arg.ty(), Type::Numeric(_));
    let is_known = match call.function {
        Count | CountRows | Min | Max => true,
        Sum | Avg => call.args.iter().all(is_exact),
        _ => false,
    };
    is_known && call.order_by.is_empty() && call.args.iter().chain(&call.filter).all(Expr::cannot_fail)
}

/// Whether all rows of a relation can be made without an error, a lock or a subquery.
fn is_safe_to_evaluate_fully(rel: &Rel) -> bool {
    let mut safe = matches!(
        rel,
        Rel::Table { lock: None, .. } | Rel::Filter { .. } | Rel::Extend { .. } | Rel::Join { lateral: false, .. }
    );
    rel.visit_own_exprs(&mut |expr| safe = safe && expr.cannot_fail());
    rel.visit_inputs(&mut |input| safe = safe && is_safe_to_evaluate_fully(input));
    safe
}
