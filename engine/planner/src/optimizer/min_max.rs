//! Several MIN and MAX of one table become one aggregate each, if each can then read a single row of an index.

use super::build::Planner;
use super::derive::as_column_equals_constant;
use super::rewrite::conjuncts_of;
use crate::plan::analysis::safety::has_subquery;
use crate::plan::choices::OptimizerRule;
use crate::plan::logical::{Col, ColId, Rel, columns_of, renumber};
use crate::plan::{AggregateCall, AggregateFunction, Expr, JoinKind};
use std::collections::{BTreeMap, BTreeSet};

/// More aggregates than this share one scan.
const MAX_MIN_MAX_PROBES: usize = 8;

impl Planner {
    /// The aggregates as a join of one row each; `None` if one of them would have to scan.
    pub(super) fn split_min_max_aggregates(&mut self, input: &Rel, aggregates: &[(Col, AggregateCall)]) -> Option<Rel> {
        if !self.allows(OptimizerRule::MinMax) || !(2..=MAX_MIN_MAX_PROBES).contains(&aggregates.len()) {
            return None;
        }
        let ordered = ordered_columns(input)?;
        let reads_one_row = |(_, call): &(Col, AggregateCall)| {
            matches!(call.function, AggregateFunction::Min | AggregateFunction::Max)
                && matches!(call.args.as_slice(), [Expr::Column { slot, .. }] if ordered.contains(slot))
                && call.filter.is_none()
                && call.order_by.is_empty()
        };
        if !aggregates.iter().all(reads_one_row) {
            return None;
        }
        let alone = aggregates.iter().cloned().map(|(col, mut call)| {
            let ids: BTreeMap<ColId, ColId> =
                input.produced_columns().into_iter().map(|id| (id, self.new_col())).collect();
            let new = |id| ids.get(&id).copied().unwrap_or(id);
            let mut input = Box::new(input.clone());
            input.renumber(&new);
            call.args.iter_mut().for_each(|arg| renumber(arg, &new));
            Rel::Aggregate { input, groups: Vec::new(), aggregates: vec![(col, call)], sets: Vec::new() }
        });
        alone.reduce(|left, right| {
            let (left, right) = (Box::new(left), Box::new(right));
            Rel::Join { left, right, kind: JoinKind::Inner, on: Expr::bool(true), lateral: false }
        })
    }
}

/// The columns in whose order an index gives exactly the rows of a table that equal some constants.
fn ordered_columns(input: &Rel) -> Option<BTreeSet<ColId>> {
    let (rel, conditions) = match input {
        Rel::Filter { input, predicate } if !has_subquery(predicate) => (&**input, conjuncts_of(predicate.clone())),
        other => (other, Vec::new()),
    };
    let Rel::Table { table, columns, lock: None, .. } = rel else { return None };
    let equal = conditions.iter().map(|condition| columns_of(as_column_equals_constant(condition)?.0).pop_first());
    let equal: BTreeSet<ColId> = equal.collect::<Option<_>>()?;
    let next_key = table
        .all_indexes()
        .filter(|index| index.ready && index.key_version == 0 && index.predicate.is_none())
        .filter_map(|index| {
            let id = |at: usize| Some(columns[table.column_position(index.columns.get(at)?.column)?].id);
            (0..equal.len()).all(|at| id(at).is_some_and(|id| equal.contains(&id))).then(|| id(equal.len()))?
        });
    Some(next_key.collect())
}
