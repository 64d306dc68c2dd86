//! One aggregate call over all groups, with its FILTER and DISTINCT.

use crate::column::compiled_expr::{CompiledExpr, compile_all, evaluate_all};
use crate::column::vector::WordKind;
use crate::column::{ColumnBatch, ColumnVector, GroupTable, PartialAggregates, RowGroups, WordColumn, all_rows};
use crate::eval::Context;
use crate::operator::aggregate::accumulator::start;
use quorate_function::aggregate::AggregateState;
use quorate_planner::plan::fragment::PartialAggregateKind;
use quorate_planner::plan::{AggregateCall, AggregateFunction};
use quorate_types::error::{Error, Result};
use quorate_types::{Type, TypeContext, Value, interrupt};
use std::borrow::Cow;
use std::ops::Range;

pub(super) struct ColumnarAggregateCall {
    args: Vec<CompiledExpr>,
    filter: Option<CompiledExpr>,
    /// DISTINCT: the groups with the arguments that they have had.
    seen: Option<GroupTable>,
    states: AggregateCallStates,
}

enum AggregateCallStates {
    Partial(PartialAggregates),
    /// The count and the sum of each group's doubles. Leaseholders cannot help, since the order of addition matters.
    Doubles(Vec<(i64, f64)>),
    /// A state for each group, and their bytes.
    General(Vec<AggregateState>, usize),
    /// The value of `grouping()` does not depend on rows.
    None,
}

impl ColumnarAggregateCall {
    pub fn new(call: &AggregateCall, context: &Context<'_>) -> ColumnarAggregateCall {
        let states = match (call.function, &call.args[..]) {
            _ if let Some(fold) = PartialAggregateKind::of(call) => {
                AggregateCallStates::Partial(PartialAggregates::new(fold))
            }
            (AggregateFunction::Sum | AggregateFunction::Avg, [arg]) if *arg.ty() == Type::Float8 => {
                AggregateCallStates::Doubles(Vec::new())
            }
            (AggregateFunction::Grouping, _) => AggregateCallStates::None,
            _ => AggregateCallStates::General(Vec::new(), 0),
        };
        ColumnarAggregateCall {
            args: compile_all(&call.args, context),
            filter: call.filter.as_ref().map(|filter| CompiledExpr::new(filter, context)),
            seen: call.distinct.then(|| GroupTable::new(1 + call.args.len())),
            states,
        }
    }

    /// Makes room for so many groups.
    pub fn resize(&mut self, groups: usize, call: &AggregateCall) {
        match &mut self.states {
            AggregateCallStates::Partial(states) => states.resize(groups),
            AggregateCallStates::Doubles(sums) => sums.resize(groups, (0, 0.0)),
            AggregateCallStates::General(states, bytes) => {
                for _ in states.len()..groups {
                    let state = start(call);
                    *bytes += state.size() + 2 * size_of::<AggregateState>();
                    states.push(state);
                }
            }
            AggregateCallStates::None => {}
        }
    }

    /// Takes the rows of a batch into their groups in each grouping set; `false` if there is no memory for them.
    pub async fn add(
        &mut self,
        call: &AggregateCall,
        batch: &ColumnBatch,
        groups_by_set: &[RowGroups<'_>],
        context: &mut Context<'_>,
    ) -> Result<bool> {
        let mut rows = all_rows(batch.count);
        if let (Some(formula), Some(filter)) = (&self.filter, &call.filter) {
            rows = formula.select(filter, batch, &rows, context).await?;
        }
        let args = evaluate_all(&self.args, &call.args, batch, &rows, context).await?;
        for groups in groups_by_set {
            let filtered = (rows.len() < batch.count).then(|| groups.select(&rows));
            let groups = filtered.as_ref().unwrap_or(groups);
            let fits = match &mut self.seen {
                None => self.states.add(call, groups, &args, context)?,
                Some(seen) => {
                    let new = new_distinct_rows(seen, groups.numbers(), &args);
                    let args = Vec::from_iter(args.iter().map(|arg| Cow::Owned(arg.gather(&new))));
                    self.states.add(call, &groups.select(&new), &args, context)?
                }
            };
            if !fits {
                return Ok(false);
            }
            interrupt::spend_and_yield(rows.len()).await?;
        }
        Ok(true)
    }

    /// Takes the counts and values that a leaseholder has computed for `groups`.
    pub fn merge(&mut self, groups: &[u32], counts: &ColumnVector, values: &ColumnVector) -> Result<()> {
        match &mut self.states {
            AggregateCallStates::Partial(states) => states.merge(groups, counts, values),
            _ => Err(Error::internal("a leaseholder has computed an aggregate that has no parts")),
        }
    }

    /// The values of the call for `groups`.
    pub fn finish(&self, groups: Range<usize>, call: &AggregateCall, types: &TypeContext) -> Result<ColumnVector> {
        let finish_sum = |count: i64, sum: Value| {
            let mut state = start(call);
            state.add_partial(count, &sum)?;
            state.finish(types)
        };
        let states = match &self.states {
            AggregateCallStates::Partial(states) => states,
            AggregateCallStates::Doubles(sums) => {
                return sums[groups].iter().map(|(count, sum)| finish_sum(*count, Value::Float8(*sum))).collect();
            }
            AggregateCallStates::General(states, _) => {
                return states[groups].iter().map(|it| it.finish(types)).collect();
            }
            AggregateCallStates::None => return Ok(ColumnVector::nulls(groups.len())),
        };
        let keeps_value = match call.function {
            AggregateFunction::Count | AggregateFunction::CountRows => return Ok(states.counts(groups)),
            AggregateFunction::Sum if matches!(call.ty, Type::Numeric(_)) => true,
            AggregateFunction::Sum if let Some(sums) = states.sums_as_words(groups.clone()) => {
                return Ok(ColumnVector::Words(WordColumn::new(WordKind::Int8, sums.words)));
            }
            other => matches!(other, AggregateFunction::Min | AggregateFunction::Max),
        };
        if keeps_value {
            return states.values(groups);
        }
        let finish = |group| match states.value(group)? {
            Value::Null => Ok(Value::Null),
            sum => finish_sum(states.count(group), sum),
        };
        groups.map(finish).collect()
    }

    /// The pairs of a group and arguments that DISTINCT has seen.
    pub fn distinct_count(&self) -> usize {
        self.seen.as_ref().map_or(0, GroupTable::count)
    }

    /// Bytes in memory.
    pub fn size(&self) -> usize {
        let states = match &self.states {
            AggregateCallStates::Partial(states) => states.size(),
            AggregateCallStates::Doubles(sums) => size_of_val(&sums[..]),
            AggregateCallStates::General(_, bytes) => *bytes,
            AggregateCallStates::None => 0,
        };
        states + self.seen.as_ref().map_or(0, GroupTable::size)
    }
}

/// The rows whose arguments their group has not had before.
fn new_distinct_rows(seen: &mut GroupTable, groups: &[u32], args: &[Cow<'_, ColumnVector>]) -> Vec<u32> {
    let group =
        ColumnVector::Words(WordColumn::new(WordKind::Int8, groups.iter().map(|group| i64::from(*group)).collect()));
    let keys: Vec<&ColumnVector> = std::iter::once(&group).chain(args.iter().map(|arg| &**arg)).collect();
    seen.insert_noting_new(&keys, groups.len()).1
}

impl AggregateCallStates {
    /// Takes the arguments of some rows; `false` if there is no memory for them.
    fn add(
        &mut self,
        call: &AggregateCall,
        groups: &RowGroups<'_>,
        args: &[Cow<'_, ColumnVector>],
        context: &Context<'_>,
    ) -> Result<bool> {
        match self {
            AggregateCallStates::Partial(states) => states.add(groups, args.first().map(AsRef::as_ref))?,
            AggregateCallStates::Doubles(sums) => add_doubles(sums, groups, &args[0], call)?,
            AggregateCallStates::General(states, bytes) => {
                let mut values = Vec::with_capacity(args.len());
                let keeps_nulls = call.function.keeps_nulls();
                // One batch may repeat a large value in all its rows.
                let mut growth = context.new_memory_charge("an aggregation");
                for (row, group) in groups.numbers().iter().enumerate() {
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
            AggregateCallStates::None => {}
        }
        Ok(true)
    }
}

/// Adds each value to the sum of its group, in the order of the rows.
fn add_doubles(
    sums: &mut [(i64, f64)],
    groups: &RowGroups<'_>,
    values: &ColumnVector,
    call: &AggregateCall,
) -> Result<()> {
    let add = |(count, sum): (i64, f64), number: f64| -> Result<(i64, f64)> {
        if (sum + number).is_infinite() {
            // The state of the function tells an overflow from the sum of an infinite value.
            let mut state = start(call);
            [sum, number].into_iter().try_for_each(|part| state.add_partial(1, &Value::Float8(part)))?;
        }
        Ok((count + 1, sum + number))
    };
    match values {
        ColumnVector::Words(column) if column.kind == WordKind::Float8 && column.nulls.is_empty() => {
            let mut numbers = column.words.iter().map(|word| f64::from_bits(word.cast_unsigned()));
            if let [only] = sums {
                *only = numbers.try_fold(*only, add)?;
                return Ok(());
            }
            for (group, number) in groups.numbers().iter().zip(numbers) {
                sums[*group as usize] = add(sums[*group as usize], number)?;
            }
        }
        _ => {
            for (row, group) in groups.numbers().iter().enumerate() {
                if let Some(number) = values.value(row).as_f64() {
                    sums[*group as usize] = add(sums[*group as usize], number)?;
                }
            }
        }
    }
    Ok(())
}
