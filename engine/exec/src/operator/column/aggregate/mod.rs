//! GROUP BY, aggregates and DISTINCT over batches. Groups come out in order of first appearance.
//!
//! ```text
//!   this file   the operator
//!   call.rs     the states of one aggregate call
//!   sets.rs     ROLLUP, CUBE and GROUPING SETS
//! ```

mod call;
mod sets;

use super::{Chunk, ColumnOperator, batch_rows, try_charge_rows};
use crate::column::compiled_expr::{compile_all, evaluate_all, mark_slots};
use crate::column::{ColumnBatch, ColumnVector, GroupTable, RowGroups, all_rows};
use crate::eval::Context;
use crate::memory::MemoryCharge;
use crate::operator::aggregate::grouping_bitmask;
use crate::program::{ProgramNode, ProgramOp};
use crate::pushdown::ColumnDemand;
use call::ColumnarAggregateCall;
use quorate_planner::plan::{AggregateCall, AggregateFunction, Expr};
use quorate_types::error::Result;
use quorate_types::{Type, interrupt};
use sets::GroupingSets;
use std::borrow::Cow;
use std::ops::Range;

/// State of an aggregation.
pub(super) struct ColumnarAggregate {
    pub(super) input: ColumnOperator,
    /// The groups by all keys. Without `sets`, these come out.
    table: GroupTable,
    sets: Option<GroupingSets>,
    calls: Vec<ColumnarAggregateCall>,
    /// The groups that have not been given yet.
    rest: Range<usize>,
    _memory: Option<MemoryCharge>,
}

/// The keys and the calls of a node. DISTINCT groups by all columns.
fn keys_and_calls(tree: &ProgramNode) -> (Cow<'_, [Expr]>, &[AggregateCall]) {
    match &tree.step {
        ProgramOp::Aggregate { groups, aggregates, .. } => (Cow::Borrowed(&groups[..]), &aggregates[..]),
        _ => (tree.types.iter().enumerate().map(|(slot, ty)| Expr::column(slot, ty.clone())).collect(), &[]),
    }
}

/// Whether merging the groups of leaseholders gives a coarser group the value that its rows would. Of equal values that
/// differ, such as 1.0 and 1.00, `min` and `max` keep the first, and the groups do not tell which that was.
fn merges_in_any_order(call: &AggregateCall) -> bool {
    let has_one_spelling = |ty: &Type| match ty {
        Type::Text | Type::Varchar(_) | Type::Date | Type::Timestamp(_) | Type::Timestamptz(_) => true,
        other => other.is_integer(),
    };
    !matches!(call.function, AggregateFunction::Min | AggregateFunction::Max) || has_one_spelling(&call.ty)
}

impl ColumnarAggregate {
    pub(super) fn new(tree: &ProgramNode) -> ColumnarAggregate {
        let (keys, calls) = keys_and_calls(tree);
        let mut needed = vec![false; tree.inputs[0].types.len()];
        let read = calls.iter().flat_map(|call| call.args.iter().chain(&call.filter));
        keys.iter().chain(read).for_each(|expr| mark_slots(expr, &mut needed));
        let sets = match &tree.step {
            ProgramOp::Aggregate { sets, .. } if !sets.is_empty() => Some(GroupingSets::new(sets)),
            _ => None,
        };
        let input = ColumnOperator::for_columns(&tree.inputs[0], needed);
        let table = GroupTable::new(keys.len());
        ColumnarAggregate { input, table, sets, calls: Vec::new(), rest: 0..0, _memory: None }
    }

    /// Makes all groups; `false` if they do not fit into memory.
    pub(super) async fn build(&mut self, tree: &ProgramNode, context: &mut Context<'_>) -> Result<bool> {
        let (keys, calls) = keys_and_calls(tree);
        let formulas = compile_all(&keys, context);
        let mut memory = context.new_memory_charge("an aggregation");
        self.calls = calls.iter().map(|call| ColumnarAggregateCall::new(call, context)).collect();
        // Without keys there is one group, even if there are no rows.
        let rows_of_no_input = usize::from(keys.is_empty() && matches!(tree.step, ProgramOp::Aggregate { .. }));
        self.groups_of(&[], rows_of_no_input, calls);
        let demand = match self.sets.is_none() || calls.iter().all(merges_in_any_order) {
            true => ColumnDemand::Groups((&keys[..], calls)),
            false => ColumnDemand::Rows,
        };
        while let Some(chunk) = self.input.next(demand, context).await? {
            let fits = if let Chunk::Groups(partial) = &chunk {
                self.merge(partial, calls, &mut memory, context).await?
            } else {
                let batch = self.input.batch_of(chunk);
                let values = evaluate_all(&formulas, &keys, &batch, &all_rows(batch.count), context).await?;
                let groups = self.groups_of(&Vec::from_iter(values.iter().map(AsRef::as_ref)), batch.count, calls);
                for (state, call) in self.calls.iter_mut().zip(calls) {
                    if !state.add(call, &batch, &groups, context).await? {
                        return Ok(false);
                    }
                }
                self.try_charge(&mut memory)
            };
            if !fits {
                return Ok(false);
            }
        }
        self.rest = 0..self.group_count();
        self._memory = Some(memory);
        Ok(true)
    }

    fn group_count(&self) -> usize {
        self.sets.as_ref().map_or(self.table.count(), GroupingSets::group_count)
    }

    fn try_charge(&self, memory: &mut MemoryCharge) -> bool {
        let states: usize = self.calls.iter().map(ColumnarAggregateCall::size).sum();
        let bytes = self.table.size() + self.sets.as_ref().map_or(0, GroupingSets::size) + states;
        let distinct_values = self.calls.iter().map(ColumnarAggregateCall::distinct_count);
        try_charge_rows(memory, bytes, distinct_values.fold(self.group_count(), usize::max))
    }

    /// For each grouping set, or once without sets, the groups of `count` rows. New groups are started.
    fn groups_of(&mut self, keys: &[&ColumnVector], count: usize, calls: &[AggregateCall]) -> Vec<RowGroups<'static>> {
        let finest = self.table.insert(keys, count);
        let groups = match &mut self.sets {
            Some(sets) => sets.groups_of(&finest, &self.table),
            None => vec![RowGroups::new(finest, self.table.count())],
        };
        let group_count = self.group_count();
        self.calls.iter_mut().zip(calls).for_each(|(state, call)| state.resize(group_count, call));
        groups
    }

    /// Takes the groups of a leaseholder; `false` if they do not fit into memory.
    async fn merge(
        &mut self,
        partial: &ColumnBatch,
        calls: &[AggregateCall],
        memory: &mut MemoryCharge,
        context: &mut Context<'_>,
    ) -> Result<bool> {
        // One of them can start a group in every set, so then memory is checked after each batch of them.
        let step = if self.sets.is_some() { batch_rows(context) } else { partial.count };
        for rows in all_rows(partial.count).chunks(step.max(1)) {
            let part = match rows.len() == partial.count {
                true => Cow::Borrowed(partial),
                false => Cow::Owned(partial.gather(&vec![true; partial.columns.len()], rows)),
            };
            let (keys, partials) = part.columns.split_at(self.table.keys().len());
            for groups in self.groups_of(&Vec::from_iter(keys), part.count, calls) {
                for (state, [counts, values]) in self.calls.iter_mut().zip(partials.as_chunks::<2>().0) {
                    state.merge(groups.numbers(), counts, values)?;
                }
                interrupt::spend_and_yield(part.count).await?;
            }
            if !self.try_charge(memory) {
                return Ok(false);
            }
        }
        Ok(true)
    }

    pub(super) fn next(
        &mut self,
        tree: &ProgramNode,
        needed: &[bool],
        context: &Context<'_>,
    ) -> Result<Option<ColumnBatch>> {
        let groups = self.rest.start..self.rest.end.min(self.rest.start + batch_rows(context));
        if groups.is_empty() {
            return Ok(None);
        }
        self.rest.start = groups.end;
        let key = |(place, (key, is_needed)): (usize, (&ColumnVector, &bool))| match &self.sets {
            _ if !is_needed => ColumnVector::nulls(groups.len()),
            Some(sets) => key.gather(&sets.key_rows(place, groups.clone())),
            None => key.gather(&Vec::from_iter(groups.start as u32..groups.end as u32)),
        };
        let mut columns: Vec<ColumnVector> = self.table.keys().iter().zip(needed).enumerate().map(key).collect();
        for (state, call) in self.calls.iter().zip(keys_and_calls(tree).1) {
            let bitmask = |group| grouping_bitmask(call, self.sets.as_ref().map(|sets| sets.set_of(group)));
            columns.push(match call.function {
                AggregateFunction::Grouping => groups.clone().map(bitmask).collect(),
                _ => state.finish(groups.clone(), call, &context.env.types)?,
            });
        }
        Ok(Some(ColumnBatch { count: groups.len(), columns }))
    }
}
