//! Groups and aggregates.
//!
//! A condition on keys that are plain columns holds for whole groups, and is pushed below the aggregation. A lone MIN
//! or MAX of a column reads one row, if an index gives the rows in its order. The first groups under a LIMIT come from
//! the first rows of an index of their keys.

use super::build::{BuiltNode, Planner, Requirements};
use super::order::{copied_column, definition_of, locks_or_has_effects};
use super::scan::access::{self, ScanOrder};
use crate::plan::analysis::safety::has_subquery;
use crate::plan::choices::OptimizerRule;
use crate::plan::logical::{Col, ColId, Rel, columns_of};
use crate::plan::{AggregateCall, AggregateFunction, Expr, Node, NodeKind, cost};
use quorate_types::error::Result;
use quorate_types::{Type, Value};
use std::collections::BTreeSet;

/// The rows that make the first groups of an aggregation.
pub(super) struct FirstGroups {
    /// The order to ask of the input.
    order: ScanOrder,
    /// The number of its leading keys that are the same within each group.
    group_keys: usize,
    /// The estimated input rows of the groups that are read.
    rows: f64,
}

impl Planner {
    pub(super) fn aggregate(
        &mut self,
        input: Rel,
        groups: Vec<(Col, Expr)>,
        sets: Vec<Vec<usize>>,
        aggregates: Vec<(Col, AggregateCall)>,
        conjuncts: Vec<Expr>,
        want: &Requirements,
    ) -> Result<BuiltNode> {
        if groups.is_empty()
            && sets.is_empty()
            && let Some(apart) = self.split_min_max_aggregates(&input, &aggregates)
        {
            return self.build(apart, conjuncts, &Requirements::columns(want.columns.clone()));
        }
        // A condition on keys that are plain columns holds for whole groups, so it is pushed down. Not so with several
        // grouping sets, where a key may be NULL for all rows.
        let plain: BTreeSet<ColId> = groups
            .iter()
            .filter(|(col, expr)| matches!(expr, Expr::Column { slot, .. } if *slot == col.id))
            .map(|(col, _)| col.id)
            .collect();
        let made: BTreeSet<ColId> =
            groups.iter().map(|(col, _)| col.id).chain(aggregates.iter().map(|(col, _)| col.id)).collect();
        let goes_down = |conjunct: &Expr| {
            let used = columns_of(conjunct);
            !groups.is_empty()
                && sets.is_empty()
                && used.iter().all(|id| plain.contains(id) || !made.contains(id))
                && !has_subquery(conjunct)
                && !conjunct.is_volatile()
        };
        let (down, here): (Vec<Expr>, Vec<Expr>) = conjuncts.into_iter().partition(goes_down);
        let kept = Requirements::columns(want.columns.clone()).with_columns_of(&here).columns;
        let (mut groups, mut aggregates) = (groups, aggregates);
        let input = self.precompute_volatile_exprs(input, &mut groups, &mut aggregates);
        aggregates.retain(|(col, _)| kept.contains(&col.id));
        let parts = |call: &AggregateCall| -> Vec<Expr> {
            call.args.iter().chain(&call.filter).chain(call.order_by.iter().map(|key| &key.expr)).cloned().collect()
        };
        let read: Vec<Expr> = aggregates.iter().flat_map(|(_, call)| parts(call)).collect();
        let mut below =
            Requirements::default().with_columns_of(groups.iter().map(|(_, expr)| expr)).with_columns_of(&read);
        let extreme = if groups.is_empty() && self.allows(OptimizerRule::MinMax) {
            min_max_scan_order(&aggregates)
        } else {
            None
        };
        let mut down = down;
        if let Some((order, not_null)) = extreme {
            below.order = order;
            below.limit = Some(Expr::literal(Value::Int8(1), Type::Int8));
            down.push(not_null);
        }
        // Groups without aggregates, and those that count distinct values, need one row for each value.
        let is_set =
            |(_, call): &(Col, AggregateCall)| call.distinct && call.filter.is_none() && call.order_by.is_empty();
        let keys: Vec<Expr> = groups.iter().map(|(_, expr)| expr.clone()).chain(read).collect();
        let needs_no_repeats = aggregates.iter().all(is_set) && below.order.is_empty();
        let skipping = needs_no_repeats.then(|| self.skip_scan_requirements(&input, &down, &keys, 1.0)).flatten();
        let first = if sets.is_empty() { self.first_groups(&input, &groups, here.len(), want) } else { None };
        let skips = skipping.is_some();
        let mut built = match (&first, skipping) {
            (Some(first), _) => {
                let mut below = Requirements { order: first.order.clone(), expected: Some(first.rows), ..below };
                // A further key that nothing provides makes the scan count the ties, which are all its rows if a
                // condition fixes the keys.
                if !skips {
                    below.order.push((self.new_col(), false));
                }
                self.build(input, down, &below)?
            }
            (None, Some(skipping)) => self.build(input, down, &Requirements { columns: below.columns, ..skipping })?,
            (None, None) => self.build(input, down, &below).map(|built| self.limit_to_first_row(built, &below))?,
        };
        if skips {
            self.apply_skip_scan(&mut built, &keys, None);
        }
        let built = self.aggregate_node(built, groups, sets, aggregates, first.as_ref(), want)?;
        self.filter(built, here)
    }

    /// The rows to ask of `input`, if only the first groups that pass so many `conjuncts` are read, and an index may
    /// give them.
    pub(super) fn first_groups(
        &mut self,
        input: &Rel,
        groups: &[(Col, Expr)],
        conjuncts: usize,
        want: &Requirements,
    ) -> Option<FirstGroups> {
        if groups.is_empty() || !self.allows(OptimizerRule::StreamingAggregate) {
            return None;
        }
        let first = self.first_rows_before_filter(want, conjuncts)?;
        let columns: BTreeSet<ColId> = groups.iter().filter_map(|(_, expr)| copied_column(expr)).collect();
        let mut order = self.order_of_originals(&want.order, &|id| definition_of(id, groups).cloned());
        let indexed = |id: ColId| self.stored_column(input, id).filter(|column| column.is_indexed);
        // Without ORDER BY any key will do, and the one with the most values has the fewest ties.
        if order.is_empty() {
            let candidates = columns.iter().filter_map(|id| Some((*id, indexed(*id)?.distinct)));
            order.push((candidates.max_by(|one, other| one.1.total_cmp(&other.1))?.0, false));
        }
        let group_keys =
            self.leading_keys_over(&order, |id| columns.contains(&id)).min(self.leading_column_keys(&order));
        let leading = order[..group_keys].iter().flat_map(|(id, _)| self.order_key_columns(*id));
        let values = leading.map_while(indexed).map(|column| column.distinct).reduce(|all, one| all * one)?;
        // The last wanted group is complete only when all rows that tie with it in the indexed keys have been read.
        let size = self.group_size(input, groups.iter().map(|(_, expr)| expr))?;
        let rows = first * size.rows + size.total / values;
        let pays = rows < size.total * cost::MAX_EARLY_STOP_SHARE && !locks_or_has_effects(input);
        pays.then_some(FirstGroups { order, group_keys, rows })
    }

    /// Moves volatile expressions into a projection below the groups. They run once for each aggregated row there, and
    /// may wait for values of sequences.
    fn precompute_volatile_exprs(
        &mut self,
        input: Rel,
        groups: &mut [(Col, Expr)],
        aggregates: &mut [(Col, AggregateCall)],
    ) -> Rel {
        let (mut filters, mut values) = (Vec::new(), Vec::new());
        let mut take = |expr: &mut Expr, filter: Option<&Expr>, columns: &mut Vec<(Col, Expr)>| {
            if !expr.is_volatile() && !expr.calls_routine() {
                return;
            }
            let ty = expr.ty().clone();
            let col = Col { id: self.new_col(), ty: ty.clone() };
            let taken = std::mem::replace(expr, col.expr());
            let guarded = |filter: &Expr| Expr::Case {
                branches: vec![(filter.clone(), taken.clone())],
                otherwise: None,
                ty: ty.clone(),
            };
            columns.push((col, filter.map_or_else(|| taken.clone(), guarded)));
        };
        groups.iter_mut().for_each(|(_, expr)| take(expr, None, &mut values));
        for (_, call) in aggregates {
            call.filter.iter_mut().for_each(|filter| take(filter, None, &mut filters));
            let read = call.args.iter_mut().chain(call.order_by.iter_mut().map(|key| &mut key.expr));
            read.for_each(|expr| take(expr, call.filter.as_ref(), &mut values));
        }
        let layers = [filters, values].into_iter().filter(|columns| !columns.is_empty());
        layers.fold(input, |input, columns| Rel::Extend { input: Box::new(input), columns })
    }

    /// MIN and MAX read one row if the rows come in the right order.
    fn limit_to_first_row(&mut self, built: BuiltNode, want: &Requirements) -> BuiltNode {
        if want.order.is_empty() || !access::satisfies_order(&built.order, &want.order) {
            return built;
        }
        self.record_rule_fired(OptimizerRule::MinMax);
        let types = built.node.types.clone();
        let kind =
            NodeKind::Limit { input: Box::new(built.node), limit: want.limit.clone(), offset: None, ties: Vec::new() };
        BuiltNode { node: Node { kind, types, rows: 1.0 }, layout: built.layout, order: built.order }
    }

    fn aggregate_node(
        &mut self,
        mut built: BuiltNode,
        groups: Vec<(Col, Expr)>,
        sets: Vec<Vec<usize>>,
        aggregates: Vec<(Col, AggregateCall)>,
        first: Option<&FirstGroups>,
        want: &Requirements,
    ) -> Result<BuiltNode> {
        let mut layout = Vec::with_capacity(groups.len() + aggregates.len());
        let mut types = Vec::with_capacity(groups.len() + aggregates.len());
        let mut keys = Vec::with_capacity(groups.len());
        let rows = self.estimator.estimate_groups(groups.iter().map(|(_, expr)| expr), built.node.rows);
        for (col, expr) in groups {
            self.estimator.note_copy(col.id, &expr);
            keys.push(self.lift_subqueries(expr, &mut built)?);
            layout.push(col.id);
            types.push(col.ty);
        }
        let mut calls = Vec::with_capacity(aggregates.len());
        for (col, mut call) in aggregates {
            call.filter = call.filter.map(|filter| self.lift_subqueries(filter, &mut built)).transpose()?;
            for expr in call.args.iter_mut().chain(call.order_by.iter_mut().map(|key| &mut key.expr)) {
                self.lift_under_guard(expr, call.filter.as_slice(), Some(&mut built))?;
            }
            layout.push(col.id);
            types.push(col.ty);
            calls.push(call);
        }
        for call in &mut calls {
            for expr in
                call.args.iter_mut().chain(&mut call.filter).chain(call.order_by.iter_mut().map(|key| &mut key.expr))
            {
                let taken = std::mem::replace(expr, Expr::bool(true));
                *expr = self.resolve_slots(taken, &built.layout)?;
            }
        }
        let keys = self.resolve_all_slots(keys, &built.layout)?;
        let presorted = first.map(|first| self.presorted_group_keys(&built, first)).transpose()?.unwrap_or_default();
        // Groups come out in the order of their first rows.
        let order = want.order.iter().take(presorted.len()).copied().collect();
        let kind =
            NodeKind::Aggregate { input: Box::new(built.node), groups: keys, aggregates: calls, sets, presorted };
        Ok(BuiltNode { node: Node { kind, types, rows }, layout, order })
    }

    /// The keys of the groups by which the rows of `built` are sorted, over its slots.
    fn presorted_group_keys(&mut self, built: &BuiltNode, first: &FirstGroups) -> Result<Vec<Expr>> {
        let order = first.order[..first.group_keys].to_vec();
        let mut keys = self.sort_keys_over(&order, &built.layout, &built.node.types)?;
        keys.truncate(self.presorted_keys(built, &order, first.rows));
        if !keys.is_empty() {
            self.record_rule_fired(OptimizerRule::StreamingAggregate);
        }
        Ok(keys.into_iter().map(|key| key.expr).collect())
    }
}

/// The order in which the first row is the result of the only aggregate, MIN or MAX of a column.
fn min_max_scan_order(aggregates: &[(Col, AggregateCall)]) -> Option<(ScanOrder, Expr)> {
    let [(_, call)] = aggregates else { return None };
    let descending = match call.function {
        AggregateFunction::Min => false,
        AggregateFunction::Max => true,
        _ => return None,
    };
    let [arg @ Expr::Column { slot, .. }] = call.args.as_slice() else { return None };
    if call.filter.is_some() || arg.ty().is_row() {
        return None;
    }
    Some((vec![(*slot, descending)], Expr::IsNull { input: Box::new(arg.clone()), negated: true }))
}
