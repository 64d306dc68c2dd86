//! GROUP BY, aggregates and DISTINCT over batches. Groups come out in order of first appearance.

use super::{Chunk, ColumnOperator, batch_rows, try_charge_rows};
use crate::column::compiled_expr::{CompiledExpr, compile_all, evaluate_all, mark_slots};
use crate::column::vector::WordKind;
use crate::column::{ColumnBatch, ColumnVector, GroupTable, PartialAggregates, WordColumn, all_rows};
use crate::eval::Context;
use crate::memory::MemoryCharge;
use crate::operator::aggregate::accumulator::start;
use crate::program::{ProgramNode, ProgramOp};
use crate::pushdown::ColumnDemand;
use quorate_function::aggregate::AggregateState;
use quorate_planner::plan::fragment::PartialAggregateKind;
use quorate_planner::plan::{AggregateCall, AggregateFunction, Expr};
use quorate_types::error::{Error, Result};
use quorate_types::numeric::View;
use quorate_types::{Type, TypeContext, Value, interrupt};
use std::borrow::Cow;
use std::ops::Range;

/// State of an aggregation.
pub(super) struct ColumnarAggregate {
    pub(super) input: ColumnOperator,
    table: GroupTable,
    calls: Vec<ColumnarAggregateCall>,
    /// The groups that have not been given yet.
    rest: Range<usize>,
    _memory: Option<MemoryCharge>,
}

/// One aggregate call over all groups.
struct ColumnarAggregateCall {
    args: Vec<CompiledExpr>,
    filter: Option<CompiledExpr>,
    /// DISTINCT: the groups with the arguments that they have had.
    seen: Option<GroupTable>,
    states: AggregateCallStates,
}

enum AggregateCallStates {
    Partial(PartialAggregates),
    /// A state for each group, and their bytes.
    General(Vec<AggregateState>, usize),
}

/// The keys and the calls of a node. DISTINCT groups by all columns.
fn keys_and_calls(tree: &ProgramNode) -> (Cow<'_, [Expr]>, &[AggregateCall]) {
    match &tree.step {
        ProgramOp::Aggregate { groups, aggregates, .. } => (Cow::Borrowed(&groups[..]), &aggregates[..]),
        _ => (tree.types.iter().enumerate().map(|(slot, ty)| Expr::column(slot, ty.clone())).collect(), &[]),
    }
}

impl ColumnarAggregate {
    pub(super) fn new(tree: &ProgramNode) -> ColumnarAggregate {
        let (keys, calls) = keys_and_calls(tree);
        let mut needed = vec![false; tree.inputs[0].types.len()];
        let read = calls.iter().flat_map(|call| call.args.iter().chain(&call.filter));
        keys.iter().chain(read).for_each(|expr| mark_slots(expr, &mut needed));
        let input = ColumnOperator::for_columns(&tree.inputs[0], needed);
        ColumnarAggregate { input, table: GroupTable::new(keys.len()), calls: Vec::new(), rest: 0..0, _memory: None }
    }

    /// Makes all groups; `false` if they do not fit into memory.
    pub(super) async fn build(&mut self, tree: &ProgramNode, context: &mut Context<'_>) -> Result<bool> {
        let (keys, calls) = keys_and_calls(tree);
        let (formulas, mut memory) = (compile_all(&keys, context), context.new_memory_charge("an aggregation"));
        self.calls = calls.iter().map(|call| ColumnarAggregateCall::new(call, context)).collect();
        if keys.is_empty() && matches!(tree.step, ProgramOp::Aggregate { .. }) {
            // Without keys there is one group, even if there are no rows.
            self.groups_of(&[], 1, calls);
        }
        while let Some(chunk) = self.input.next(ColumnDemand::Groups((&keys[..], calls)), context).await? {
            if let Chunk::Groups(partial) = &chunk {
                self.merge(partial, keys.len(), calls)?;
            } else {
                let batch = self.input.batch_of(chunk);
                let rows = all_rows(batch.count);
                let values = evaluate_all(&formulas, &keys, &batch, &rows, context).await?;
                let groups = self.groups_of(
                    &values.iter().map(AsRef::as_ref).collect::<Vec<&ColumnVector>>(),
                    batch.count,
                    calls,
                );
                for (state, call) in self.calls.iter_mut().zip(calls) {
                    if !state.add(call, &batch, &groups, context).await? {
                        return Ok(false);
                    }
                }
            }
            let bytes = self.table.size() + self.calls.iter().map(ColumnarAggregateCall::size).sum::<usize>();
            let seen = self.calls.iter().filter_map(|call| call.seen.as_ref().map(GroupTable::count));
            if !try_charge_rows(&mut memory, bytes, seen.fold(self.table.count(), usize::max)) {
                return Ok(false);
            }
        }
        (self.rest, self._memory) = (0..self.table.count(), Some(memory));
        Ok(true)
    }

    /// The group of each of `count` rows; new groups are started.
    fn groups_of(&mut self, keys: &[&ColumnVector], count: usize, calls: &[AggregateCall]) -> Vec<u32> {
        let groups = self.table.insert(keys, count);
        self.calls.iter_mut().zip(calls).for_each(|(state, call)| state.states.resize(self.table.count(), call));
        groups
    }

    fn merge(&mut self, partial: &ColumnBatch, width: usize, calls: &[AggregateCall]) -> Result<()> {
        let (keys, partials) = partial.columns.split_at(width);
        let groups = self.groups_of(&keys.iter().collect::<Vec<_>>(), partial.count, calls);
        for (call, [counts, values]) in self.calls.iter_mut().zip(partials.as_chunks::<2>().0) {
            let AggregateCallStates::Partial(states) = &mut call.states else {
                return Err(Error::internal("a leaseholder has computed an aggregate that has no parts"));
            };
            states.merge(&groups, counts, values)?;
        }
        Ok(())
    }

    pub(super) fn next(
        &mut self,
        tree: &ProgramNode,
        needed: &[bool],
        context: &Context<'_>,
    ) -> Result<Option<ColumnBatch>> {
        let groups: Vec<u32> = self.rest.by_ref().take(batch_rows(context)).map(|group| group as u32).collect();
        if groups.is_empty() {
            return Ok(None);
        }
        let key = |(key, is_needed): (&ColumnVector, &bool)| match is_needed {
            true => key.gather(&groups),
            false => ColumnVector::nulls(groups.len()),
        };
        let mut columns: Vec<ColumnVector> = self.table.keys().iter().zip(needed).map(key).collect();
        for (state, call) in self.calls.iter().zip(keys_and_calls(tree).1) {
            let values = groups.iter().map(|group| state.states.finish(*group as usize, call, &context.env.types));
            columns.push(values.collect::<Result<ColumnVector>>()?);
        }
        Ok(Some(ColumnBatch { count: groups.len(), columns }))
    }
}

impl ColumnarAggregateCall {
    fn new(call: &AggregateCall, context: &Context<'_>) -> ColumnarAggregateCall {
        ColumnarAggregateCall {
            args: compile_all(&call.args, context),
            filter: call.filter.as_ref().map(|filter| CompiledExpr::new(filter, context)),
            seen: call.distinct.then(|| GroupTable::new(1 + call.args.len())),
            states: PartialAggregateKind::of(call).map_or(AggregateCallStates::General(Vec::new(), 0), |fold| {
                AggregateCallStates::Partial(PartialAggregates::new(fold))
            }),
        }
    }

    /// Takes the rows of a batch, whose groups are given; `false` if there is no memory for them.
    async fn add(
        &mut self,
        call: &AggregateCall,
        batch: &ColumnBatch,
        groups: &[u32],
        context: &mut Context<'_>,
    ) -> Result<bool> {
        let (mut rows, mut groups) = (all_rows(batch.count), Cow::Borrowed(groups));
        if let (Some(formula), Some(filter)) = (&self.filter, &call.filter) {
            rows = formula.select(filter, batch, &rows, context).await?;
            groups = groups_of_selected_rows(&groups, &rows);
        }
        let mut args = evaluate_all(&self.args, &call.args, batch, &rows, context).await?;
        if let Some(seen) = &mut self.seen {
            let new = new_distinct_rows(seen, &groups, &args);
            groups = groups_of_selected_rows(&groups, &new);
            args = args.iter().map(|arg| Cow::Owned(arg.gather(&new))).collect();
        }
        match &mut self.states {
            AggregateCallStates::Partial(states) => states.add(&groups, args.first().map(AsRef::as_ref))?,
            AggregateCallStates::General(states, bytes) => {
                let (mut values, keeps_nulls) = (Vec::with_capacity(args.len()), call.function.keeps_nulls());
                // One batch may repeat a large value in all its rows.
                let mut growth = context.new_memory_charge("an aggregation");
                for (row, group) in groups.iter().enumerate() {
                    values.clear();
                    values.extend(args.iter().map(|arg| arg.value(row).into_owned()));
                    if keeps_nulls || !values.first().is_some_and(Value::is_null) {
                        let grown = states[*group as usize].step(&values, &context.env.types)?;
                        *bytes += grown;
                        if grown > 0 && growth.grow(grown).is_err() {
                            return Ok(false);
                        }
                    }
                }
            }
        }
        interrupt::spend_and_yield(rows.len()).await.map(|()| true)
    }

    fn size(&self) -> usize {
        let states = match &self.states {
            AggregateCallStates::Partial(states) => states.size(),
            AggregateCallStates::General(_, bytes) => *bytes,
        };
        states + self.seen.as_ref().map_or(0, GroupTable::size)
    }
}

fn groups_of_selected_rows(groups: &[u32], rows: &[u32]) -> Cow<'static, [u32]> {
    rows.iter().map(|row| groups[*row as usize]).collect()
}

/// The rows whose arguments their group has not had before.
fn new_distinct_rows(seen: &mut GroupTable, groups: &[u32], args: &[Cow<'_, ColumnVector>]) -> Vec<u32> {
    let group =
        ColumnVector::Words(WordColumn::new(WordKind::Int8, groups.iter().map(|group| i64::from(*group)).collect()));
    let keys: Vec<&ColumnVector> = std::iter::once(&group).chain(args.iter().map(|arg| &**arg)).collect();
    let (mut next, mut rows) = (seen.count() as u32, Vec::new());
    for (row, number) in (0..).zip(seen.insert(&keys, groups.len())) {
        if number == next {
            rows.push(row);
            next += 1;
        }
    }
    rows
}

impl AggregateCallStates {
    fn resize(&mut self, groups: usize, call: &AggregateCall) {
        match self {
            AggregateCallStates::Partial(states) => states.resize(groups),
            AggregateCallStates::General(states, bytes) => {
                for _ in states.len()..groups {
                    let state = start(call);
                    *bytes += state.size() + 2 * size_of::<AggregateState>();
                    states.push(state);
                }
            }
        }
    }

    fn finish(&self, group: usize, call: &AggregateCall, types: &TypeContext) -> Result<Value> {
        let states = match self {
            AggregateCallStates::General(states, _) => return states[group].finish(types),
            AggregateCallStates::Partial(states) => states,
        };
        let (count, value) = (states.count(group), states.value(group)?);
        match (call.function, &value) {
            (AggregateFunction::Count | AggregateFunction::CountRows, _) => Ok(Value::Int8(count)),
            (AggregateFunction::Min | AggregateFunction::Max, _) | (_, Value::Null) => Ok(value),
            (AggregateFunction::Sum, _) if matches!(call.ty, Type::Numeric(_)) => Ok(value),
            (AggregateFunction::Sum, Value::Numeric(sum))
                if let View::Small(sum, 0) = sum.view()
                    && let Ok(sum) = i64::try_from(sum) =>
            {
                Ok(Value::Int8(sum))
            }
            _ => {
                let mut state = start(call);
                state.add_partial(count, &value)?;
                state.finish(types)
            }
        }
    }
}
