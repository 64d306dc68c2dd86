//! Walks over the operators of a plan and their expressions.

use super::{Expr, Node, NodeKind, Plan, PlanBody, Scan, SpanBound};
use crate::statistics::{ConstantEvaluator, known_value};
use quorate_types::{Value, meter};
use std::collections::BTreeSet;
use std::sync::Arc;

macro_rules! inputs_of {
    ($kind:expr, $iter:ident $(, $mut:tt)?) => {
        match $kind {
            NodeKind::Filter { input, .. }
            | NodeKind::Project { input, .. }
            | NodeKind::ProjectSet { input, .. }
            | NodeKind::Aggregate { input, .. }
            | NodeKind::Window { input, .. }
            | NodeKind::Sort { input, .. }
            | NodeKind::LockRows { input, .. }
            | NodeKind::Limit { input, .. }
            | NodeKind::Distinct { input, .. }
            | NodeKind::Probe { input, .. }
            | NodeKind::LookupJoin { left: input, .. } => vec![&$($mut)? **input],
            NodeKind::HashJoin { left, right, .. }
            | NodeKind::NestedLoop { left, right, .. }
            | NodeKind::SetOp { left, right, .. }
            | NodeKind::Recursive { start: left, step: right, .. }
            | NodeKind::Apply { input: left, subquery: right, .. } => vec![&$($mut)? **left, &$($mut)? **right],
            NodeKind::Memoize { input, pass, .. } => {
                std::iter::once(input).chain(pass).map(|node| &$($mut)? **node).collect()
            }
            NodeKind::Append { inputs, .. } | NodeKind::MergeAppend { inputs, .. } => inputs.$iter().collect(),
            _ => Vec::new(),
        }
    };
}

impl Node {
    /// The operators right below it.
    pub fn inputs(&self) -> Vec<&Node> {
        meter::spend_or_unwind(1);
        inputs_of!(&self.kind, iter)
    }

    pub fn inputs_mut(&mut self) -> Vec<&mut Node> {
        meter::spend_or_unwind(1);
        inputs_of!(&mut self.kind, iter_mut, mut)
    }

    /// The conditions, keys and values that it computes for each row.
    pub(crate) fn row_exprs_mut(&mut self) -> Vec<&mut Expr> {
        match &mut self.kind {
            NodeKind::Scan(scan) => scan.filter.iter_mut().collect(),
            NodeKind::LookupJoin { scan, filter, .. } => scan.filter.iter_mut().chain(filter).collect(),
            NodeKind::Filter { predicate, .. } => vec![predicate],
            NodeKind::Project { exprs, .. } => exprs.iter_mut().collect(),
            NodeKind::HashJoin { left_keys, right_keys, filter, .. } => {
                left_keys.iter_mut().chain(right_keys).chain(filter).collect()
            }
            NodeKind::NestedLoop { filter, .. } | NodeKind::Apply { guard: filter, .. } => filter.iter_mut().collect(),
            NodeKind::Probe { keys, values, .. } => keys.iter_mut().chain(values).collect(),
            NodeKind::Aggregate { groups, aggregates, presorted, .. } => {
                let read = aggregates.iter_mut().flat_map(|call| call.args.iter_mut().chain(&mut call.filter));
                groups.iter_mut().chain(presorted).chain(read).collect()
            }
            NodeKind::Sort { keys, .. } | NodeKind::MergeAppend { keys, .. } => {
                keys.iter_mut().map(|key| &mut key.expr).collect()
            }
            _ => Vec::new(),
        }
    }

    fn substitute_parameters(&mut self, values: &[Value], evaluator: &dyn ConstantEvaluator) {
        let put = |expr: &mut Expr| {
            expr.transform(&mut |part| {
                if let Expr::Parameter { index, ty } = part
                    && let Some(value) = values.get(*index)
                {
                    *part = Expr::literal(value.clone(), ty.clone());
                }
            });
        };
        self.row_exprs_mut().into_iter().for_each(put);
        match &mut self.kind {
            NodeKind::Scan(scan) | NodeKind::LookupJoin { scan, .. } => scan.startup_exprs_mut().for_each(put),
            NodeKind::Values { rows } => std::sync::Arc::make_mut(rows).iter_mut().flatten().for_each(put),
            _ => {}
        }
        if let NodeKind::Scan(scan) = &mut self.kind {
            for count in scan.limit.iter_mut().chain(scan.skip.iter_mut().map(|skip| &mut skip.rows)) {
                let is_known = !count.any(&mut |part| matches!(part, Expr::Parameter { .. }));
                if let Some(value) = known_value(count, Some(evaluator)).filter(|_| is_known) {
                    *count = Expr::literal(value, count.ty().clone());
                }
            }
        }
        self.inputs_mut().into_iter().for_each(|input| input.substitute_parameters(values, evaluator));
    }
}

impl Scan {
    /// The scan of these of its values, in this order, if none is wanted twice and its filter reads no other.
    pub(crate) fn with_reordered_columns(&self, slots: &[usize]) -> Option<Box<Scan>> {
        let is_lost = &mut |part: &Expr| matches!(part, Expr::Column { slot, .. } if !slots.contains(slot));
        let has_repeats = BTreeSet::from_iter(slots).len() < slots.len();
        if self.nearest.is_some() || has_repeats || self.filter.as_ref().is_some_and(|filter| filter.any(is_lost)) {
            return None;
        }
        let mut scan = Box::new(self.clone());
        if let Some(filter) = &mut scan.filter {
            filter.transform(&mut |part| {
                if let Expr::Column { slot, .. } = part
                    && let Some(place) = slots.iter().position(|known| known == slot)
                {
                    *slot = place;
                }
            });
        }
        scan.columns = slots.iter().map(|slot| self.columns[*slot]).collect();
        Some(scan)
    }

    /// The expressions that it computes before its first row.
    fn startup_exprs_mut(&mut self) -> impl Iterator<Item = &mut Expr> {
        let spans = self.spans.iter_mut().flat_map(|span| {
            let bounds = [&mut span.lower, &mut span.upper].into_iter().filter_map(|bound| match bound {
                SpanBound::Unbounded => None,
                SpanBound::Inclusive(value) | SpanBound::Exclusive(value) => Some(value),
            });
            span.equal.iter_mut().chain(bounds)
        });
        let spans = spans.chain(self.search.iter_mut().flat_map(|search| search.operands_mut()));
        let spans = spans.chain(self.nearest.iter_mut().flat_map(|it| [&mut it.distance.query, &mut it.wanted]));
        spans.chain(&mut self.limit).chain(self.skip.iter_mut().map(|skip| &mut skip.rows))
    }
}

impl Plan {
    /// A copy with values where EXPLAIN would show parameters. It still needs the values to run.
    pub fn with_values(&self, values: &[Value], evaluator: &dyn ConstantEvaluator) -> Plan {
        self.room.provide(|| {
            let mut plan = self.clone();
            match &mut plan.body {
                PlanBody::Query(node) => node.substitute_parameters(values, evaluator),
                PlanBody::Insert(insert) => insert.source.substitute_parameters(values, evaluator),
                PlanBody::Update(update) => update.source.substitute_parameters(values, evaluator),
                PlanBody::Delete(delete) => delete.source.substitute_parameters(values, evaluator),
                PlanBody::With(parts) => {
                    parts.iter_mut().for_each(|part| part.plan = Arc::new(part.plan.with_values(values, evaluator)));
                }
                _ => {}
            }
            let beside = plan.init.iter_mut().map(|init| &mut init.node).chain(&mut plan.ctes);
            beside.for_each(|node| node.substitute_parameters(values, evaluator));
            plan
        })
    }
}
