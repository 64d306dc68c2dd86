//! GROUP BY and aggregates. Groups come out in the order in which they were met first.

use super::super::aggregate::Accumulator;
use super::super::memory::{HASHED, LISTED, MemoryCharge};
use super::super::program::{Step, Tree};
use super::super::{Context, Row};
use super::hash_join::{Table, table};
use super::reduced::Batch;
use super::scan::ScanOperator;
use super::{Operator, some_rows};
use quorate_net::runtime::boxed;
use quorate_planner::plan::fragment::Grouping;
use quorate_planner::plan::{AggregateCall, AggregateFunction, Expr};
use quorate_types::Value;
use quorate_types::error::Result;
use quorate_types::interrupt;
use std::sync::Arc;

/// State of an aggregation.
pub struct Aggregate {
    tree: Arc<Tree>,
    done: bool,
    /// Kept until the next call, when the operator above is done with the groups.
    memory: Option<MemoryCharge>,
}

impl Aggregate {
    /// An operator at its beginning.
    pub fn new(tree: Arc<Tree>) -> Aggregate {
        Aggregate { tree, done: false, memory: None }
    }

    /// All groups.
    pub async fn next(&mut self, context: &mut Context<'_>) -> Result<Option<Vec<Row>>> {
        let Step::Aggregate { groups, aggregates, sets } = &self.tree.step else { return Ok(None) };
        if std::mem::replace(&mut self.done, true) {
            self.memory = None;
            return Ok(None);
        }
        let mut input = Input::new(&self.tree.inputs[0], sets);
        let places = (0..sets.len().max(1)).map(|_| table()).collect();
        let memory = self.memory.insert(context.reserve("an aggregation"));
        let mut found = Groups { aggregates, memory, states: Vec::new(), places };
        let all: Vec<usize> = (0..groups.len()).collect();
        let sets = if sets.is_empty() { std::slice::from_ref(&all) } else { sets.as_slice() };
        // A set without keys has one group, also of no rows.
        let mut add = |(at, set): (usize, &Vec<usize>)| {
            set.is_empty().then(|| found.add(&masked(&[], groups.len(), set), at)).transpose()
        };
        let only: Vec<Option<usize>> = sets.iter().enumerate().map(&mut add).collect::<Result<_>>()?;
        while let Some(batch) = input.next((groups, aggregates), context).await? {
            let rows = match batch {
                Batch::Rows(rows) => rows,
                Batch::Groups(partial) => {
                    found.merge(&partial, groups.len()).await?;
                    continue;
                }
            };
            for row in &rows {
                interrupt::turn(1).await?;
                let key = context.env.eval_all(groups, row)?;
                for (at, set) in sets.iter().enumerate() {
                    let place = match only[at] {
                        Some(place) => place,
                        None if set.len() == key.len() => found.place(&key, at)?,
                        None => found.place(&masked(&key, groups.len(), set), at)?,
                    };
                    for (state, call) in found.states[place].2.iter_mut().zip(aggregates) {
                        feed(state, call, row, found.memory, context)?;
                    }
                }
            }
        }
        let mut out = Vec::with_capacity(found.states.len());
        for (mut row, at, states) in found.states {
            for (state, call) in states.into_iter().zip(aggregates) {
                row.push(match call.function {
                    AggregateFunction::Grouping => missing_keys(call, &sets[at]),
                    _ => state.finish(call, &context.env.types).await?,
                });
            }
            out.push(row);
        }
        Ok(some_rows(out))
    }
}

/// Where the rows come from.
enum Input {
    /// A table, whose leaseholders may aggregate.
    Scan(Box<ScanOperator>),
    Other(Operator),
}

impl Input {
    fn new(tree: &Arc<Tree>, sets: &[Vec<usize>]) -> Input {
        match tree.step {
            Step::Scan(..) if sets.is_empty() => Input::Scan(Box::new(ScanOperator::new(tree.clone()))),
            _ => Input::Other(Operator::new(tree)),
        }
    }

    async fn next(&mut self, grouping: Grouping<'_>, context: &mut Context<'_>) -> Result<Option<Batch>> {
        match self {
            Input::Scan(scan) => boxed(|| scan.next_batch(Some(grouping), context)).await,
            Input::Other(operator) => Ok(operator.next(context).await?.map(Batch::Rows)),
        }
    }
}

/// The keys of a row in one grouping set: those that it does not group by are NULL.
fn masked(key: &[Value], width: usize, set: &[usize]) -> Row {
    let value = |place: usize| if set.contains(&place) { key[place].clone() } else { Value::Null };
    (0..width).map(value).collect()
}

/// `grouping(a, b)`: a bit for each argument, the last one lowest; set if the row is not grouped by it.
fn missing_keys(call: &AggregateCall, set: &[usize]) -> Value {
    let places = call.args.iter().filter_map(Expr::as_literal).filter_map(Value::as_i64);
    let is_missing = |place: i64| !usize::try_from(place).is_ok_and(|place| set.contains(&place));
    Value::Int4(places.fold(0, |bits, place| bits << 1 | i32::from(is_missing(place))))
}

/// The groups met so far.
struct Groups<'a> {
    aggregates: &'a [AggregateCall],
    /// Keys, grouping set, and the aggregates under way.
    states: Vec<(Row, usize, Vec<Accumulator>)>,
    /// For each grouping set, the groups by their keys.
    places: Vec<Table<usize>>,
    memory: &'a mut MemoryCharge,
}

impl Groups<'_> {
    /// Takes groups that a leaseholder has made, with keys of `width` values.
    async fn merge(&mut self, groups: &[Row], width: usize) -> Result<()> {
        for group in groups {
            interrupt::turn(1).await?;
            let (key, partials) = group.split_at(width);
            let place = self.place(key, 0)?;
            for (state, [rows, value]) in self.states[place].2.iter_mut().zip(partials.as_chunks().0) {
                state.merge(rows.as_i64().unwrap_or(0), value, self.memory)?;
            }
        }
        Ok(())
    }

    fn place(&mut self, key: &[Value], set: usize) -> Result<usize> {
        match self.places[set].get(key) {
            Some(place) => Ok(*place),
            None => self.add(key, set),
        }
    }

    fn add(&mut self, key: &[Value], set: usize) -> Result<usize> {
        let states = self.aggregates.len() * (size_of::<Accumulator>() + LISTED);
        self.memory.charge(key, HASHED + 2 * LISTED + size_of_val(key) + states)?;
        let place = self.states.len();
        self.places[set].insert(key.to_vec(), place);
        self.states.push((key.to_vec(), set, start(self.aggregates)));
        Ok(place)
    }
}

fn start(aggregates: &[AggregateCall]) -> Vec<Accumulator> {
    aggregates.iter().map(Accumulator::new).collect()
}

fn feed(
    state: &mut Accumulator,
    call: &AggregateCall,
    row: &[Value],
    memory: &mut MemoryCharge,
    context: &Context<'_>,
) -> Result<()> {
    if let Some(filter) = &call.filter
        && !context.env.holds(filter, row)?
    {
        return Ok(());
    }
    if let ([arg], true) = (call.args.as_slice(), call.order_by.is_empty()) {
        let value = context.env.look(arg, row)?;
        return state.add_one(&value, call, &context.env.types, memory);
    }
    let args = context.env.eval_all(&call.args, row)?;
    let order = call.order_by.iter().map(|key| context.env.eval(&key.expr, row)).collect::<Result<_>>()?;
    state.add(args, order, call, &context.env.types, memory)
}
