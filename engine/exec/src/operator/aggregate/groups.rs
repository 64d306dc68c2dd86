//! The groups of an aggregation, in memory and spilled.
//!
//! ```text
//!   the table exceeds its share  its groups stay; rows of further ones are sorted by key, and folded group by group
//!   DISTINCT in a call           values that its set has not seen by then are sorted, and folded once each at the end
//! ```

use super::accumulator::Accumulator;
use crate::Row;
use crate::eval::{Context, Env};
use crate::hashed::{JoinTable, new_join_table};
use crate::memory::{HASH_ROW_OVERHEAD, LIST_ROW_OVERHEAD, MemoryCharge};
use crate::spill::{RowSorter, SortedRows};
use quorate_planner::plan::{AggregateCall, AggregateFunction, Expr};
use quorate_types::Value;
use quorate_types::error::{Error, Result};

const MEMORY_CHARGE_LABEL: &str = "an aggregation";
/// The lowest bit of the number of a spilled record: set for a group that a leaseholder has made, clear for a row.
const PARTIAL_GROUP_FLAG: u64 = 1;

/// The calls of an aggregation, and its grouping sets.
#[derive(Clone, Copy)]
pub struct AggregationSpec<'p> {
    pub calls: &'p [AggregateCall],
    /// Empty without GROUPING SETS.
    pub sets: &'p [Vec<usize>],
    /// The number of values in a key.
    pub width: usize,
}

/// An input of one group.
#[derive(Clone, Copy)]
pub enum GroupInput<'r> {
    Row(&'r [Value]),
    /// Count and value of each call, from a leaseholder.
    Partial(&'r [Value]),
}

/// A group that is being aggregated.
pub struct GroupState {
    key: Row,
    set: usize,
    states: Vec<Accumulator>,
}

impl GroupState {
    /// The key, and the value of each call.
    pub async fn finish(self, shape: AggregationSpec<'_>, context: &mut Context<'_>) -> Result<Row> {
        let mut row = self.key;
        row.reserve_exact(shape.calls.len());
        for (state, call) in self.states.into_iter().zip(shape.calls) {
            row.push(match call.function {
                AggregateFunction::Grouping => grouping_bitmask(call, shape.sets.get(self.set)),
                _ => state.finish(call, context).await?,
            });
        }
        Ok(row)
    }
}

/// `grouping(a, b)`: a bit for each argument, the last one lowest; set if the row is not grouped by it.
pub fn grouping_bitmask(call: &AggregateCall, set: Option<&Vec<usize>>) -> Value {
    let places = call.args.iter().filter_map(Expr::as_literal).filter_map(Value::as_i64);
    let is_missing =
        |place: i64| set.is_some_and(|set| !usize::try_from(place).is_ok_and(|place| set.contains(&place)));
    Value::Int4(places.fold(0, |bits, place| bits << 1 | i32::from(is_missing(place))))
}

/// The groups met so far.
pub struct GroupMap {
    /// The groups in order of first appearance.
    pub list: Vec<GroupState>,
    pub memory: MemoryCharge,
    /// For each grouping set, the indexes of its groups by key.
    places: Vec<JoinTable<usize>>,
    /// The spilled inputs of the groups that did not fit, and their number.
    pub overflow: Option<(Box<RowSorter>, u64)>,
    /// The spilled arguments of DISTINCT calls, keyed first by the indexes of their group and call.
    unseen: Option<Box<RowSorter>>,
}

impl GroupMap {
    pub fn new(shape: AggregationSpec<'_>, env: &Env) -> GroupMap {
        let places = (0..shape.sets.len().max(1)).map(|_| new_join_table()).collect();
        GroupMap {
            list: Vec::new(),
            memory: env.new_memory_charge(MEMORY_CHARGE_LABEL),
            places,
            overflow: None,
            unseen: None,
        }
    }

    /// Creates a group, and returns its index.
    pub fn create_group(&mut self, shape: AggregationSpec<'_>, key: Row, set: usize) -> Result<usize> {
        let states = shape.calls.len() * (size_of::<Accumulator>() + LIST_ROW_OVERHEAD);
        self.memory.charge(&key, HASH_ROW_OVERHEAD + 2 * LIST_ROW_OVERHEAD + size_of_val(&key[..]) + states)?;
        self.list.push(GroupState { key, set, states: shape.calls.iter().map(Accumulator::new).collect() });
        Ok(self.list.len() - 1)
    }

    /// Adds an input to the group of `key` in a grouping set.
    pub fn add(
        &mut self,
        shape: AggregationSpec<'_>,
        key: &[Value],
        set: usize,
        input: GroupInput<'_>,
        env: &Env,
    ) -> Result<()> {
        if let Some(&place) = self.places[set].get(key) {
            return self.feed(shape, place, input, env);
        }
        if self.overflow.is_none() && !self.memory.must_spill() {
            let place = self.create_group(shape, key.to_vec(), set)?;
            self.places[set].insert(key.to_vec(), place);
            return self.feed(shape, place, input, env);
        }
        let (sorter, count) =
            self.overflow.get_or_insert_with(|| (Box::new(RowSorter::new(env, MEMORY_CHARGE_LABEL)), 0));
        let (kind, values) = match input {
            GroupInput::Row(values) => (0, values),
            GroupInput::Partial(values) => (PARTIAL_GROUP_FLAG, values),
        };
        let set = [Value::Int8(set as i64)];
        *count += 1;
        sorter.push(&[&set[..], key], *count << 1 | kind, &[&set[..], key, values])
    }

    /// Adds an input to the group at index `place`.
    pub fn feed(&mut self, shape: AggregationSpec<'_>, place: usize, input: GroupInput<'_>, env: &Env) -> Result<()> {
        let states = &mut self.list[place].states;
        let row = match input {
            GroupInput::Row(row) => row,
            GroupInput::Partial(partials) => {
                for (state, [rows, value]) in states.iter_mut().zip(partials.as_chunks().0) {
                    state.merge(rows.as_i64().unwrap_or(0), value, &mut self.memory)?;
                }
                return Ok(());
            }
        };
        for (at, (state, call)) in states.iter_mut().zip(shape.calls).enumerate() {
            if let Some(filter) = &call.filter
                && !env.holds(filter, row)?
            {
                continue;
            }
            if call.distinct && call.order_by.is_empty() && (self.unseen.is_some() || self.memory.must_spill()) {
                let args = env.eval_all(&call.args, row)?;
                if state.is_new_distinct_value(&args, call) {
                    let places = [Value::Int8(place as i64), Value::Int8(at as i64)];
                    let sorter = self.unseen.get_or_insert_with(|| Box::new(RowSorter::new(env, MEMORY_CHARGE_LABEL)));
                    let parts = [&places[..], &args[..]];
                    sorter.push(&parts, 0, &parts)?;
                }
            } else if let ([arg], true) = (call.args.as_slice(), call.order_by.is_empty()) {
                state.add_one(&*env.eval_borrowed(arg, row)?, call, env, &mut self.memory)?;
            } else {
                let args = env.eval_all(&call.args, row)?;
                let order = call.order_by.iter().map(|key| env.eval(&key.expr, row)).collect::<Result<_>>()?;
                state.add(args, order, call, env, &mut self.memory)?;
            }
        }
        Ok(())
    }

    /// Whether [`GroupMap::spill_if_needed`] has to be called after each input.
    pub fn may_spill(&self) -> bool {
        self.overflow.is_some() || self.unseen.is_some()
    }

    pub async fn spill_if_needed(&mut self) -> Result<()> {
        if let Some((sorter, _)) = &mut self.overflow {
            sorter.spill_if_needed().await?;
        }
        if let Some(sorter) = &mut self.unseen {
            sorter.spill_if_needed().await?;
        }
        Ok(())
    }

    /// Ends the input: folds the arguments that DISTINCT calls have spilled.
    pub async fn fold_spilled_distinct(&mut self, calls: &[AggregateCall], context: &mut Context<'_>) -> Result<()> {
        let Some(sorter) = self.unseen.take() else { return Ok(()) };
        let mut sorted = sorter.finish().await?;
        while let Some(key) = sorted.key().map(<[u8]>::to_vec) {
            let row = sorted.take(&key).await?.map(|(_, row)| row).unwrap_or_default();
            let [Value::Int8(place), Value::Int8(call), args @ ..] = &row[..] else {
                return Err(malformed_record_error());
            };
            let state = &mut self.list[*place as usize].states[*call as usize];
            state.step(args, &calls[*call as usize], context.env, &mut self.memory)?;
            sorted.skip(&key).await?;
        }
        Ok(())
    }
}

/// Aggregates the inputs in `overflow`, and returns the groups in order of first appearance.
pub async fn aggregate_spilled_input(
    shape: AggregationSpec<'_>,
    overflow: RowSorter,
    context: &mut Context<'_>,
) -> Result<SortedRows> {
    let (mut sorted, mut finished) = (overflow.finish().await?, RowSorter::new(context.env, MEMORY_CHARGE_LABEL));
    let mut one = GroupMap::new(shape, context.env);
    while let Some(encoded) = sorted.key().map(<[u8]>::to_vec) {
        let mut first = 0;
        while let Some((number, row)) = sorted.take(&encoded).await? {
            let [Value::Int8(set), rest @ ..] = &row[..] else { return Err(malformed_record_error()) };
            let (key, values) = rest.split_at_checked(shape.width).ok_or_else(malformed_record_error)?;
            if one.list.is_empty() {
                one.create_group(shape, key.to_vec(), *set as usize)?;
                first = number;
            }
            let input =
                if number & PARTIAL_GROUP_FLAG == 0 { GroupInput::Row(values) } else { GroupInput::Partial(values) };
            one.feed(shape, 0, input, context.env)?;
            one.spill_if_needed().await?;
        }
        one.fold_spilled_distinct(shape.calls, context).await?;
        let row = one.list.pop().ok_or_else(malformed_record_error)?.finish(shape, context).await?;
        one.memory.clear();
        finished.push_at(first, &row).await?;
    }
    finished.finish().await
}

fn malformed_record_error() -> Error {
    Error::internal("a spilled input of an aggregation has another shape")
}
