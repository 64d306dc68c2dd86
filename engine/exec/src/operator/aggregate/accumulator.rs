//! Accumulators: the states of aggregate functions, with DISTINCT, ORDER BY and the memory that they take.
//!
//! ```text
//!   plain      rows go straight into the state
//!   DISTINCT   rows that a set has not seen go into the state
//!   ORDER BY   rows are kept with their sort keys, and go into the state at the end
//! ```

use crate::eval::{Context, Env};
use crate::memory::{HASH_ROW_OVERHEAD, MemoryCharge};
use crate::operator::{SORT_ROW_OVERHEAD, sort_by_keys};
use ahash::RandomState;
use quorate_function::aggregate::{AggregateState, CallTypes};
use quorate_planner::plan::{AggregateCall, AggregateTransition, Expr};
use quorate_types::error::Result;
use quorate_types::{Type, Value, interrupt};
use std::collections::HashSet;

/// The state of a call over no rows.
pub fn start(call: &AggregateCall) -> AggregateState {
    let args = [0, 1].map(|at| call.args.get(at).map_or(&Type::Unknown, Expr::ty));
    call.function.start(&CallTypes { args, result: &call.ty })
}

/// Takes the arguments of a row into the state of a call, and returns the bytes by which that has grown.
#[inline]
pub fn advance(state: &mut AggregateState, call: &AggregateCall, args: &[Value], env: &Env) -> Result<usize> {
    match &call.transition {
        None => state.step(args, &env.types),
        Some(transition) => advance_user_defined(state, transition, args, env),
    }
}

fn advance_user_defined(
    state: &mut AggregateState,
    transition: &AggregateTransition,
    args: &[Value],
    env: &Env,
) -> Result<usize> {
    if transition.is_strict && args.iter().any(Value::is_null) {
        return Ok(0);
    }
    let known = match state.user_state_value() {
        Some(known) => known.clone(),
        None if transition.takes_first => return state.step(args, &env.types),
        None => env.eval(&transition.initial, &[])?,
    };
    if transition.is_strict && known.is_null() {
        return Ok(0);
    }
    let row: Vec<Value> = std::iter::once(known).chain(args.iter().cloned()).collect();
    state.step(&[env.eval(&transition.next, &row)?], &env.types)
}

/// The value of a call for the rows that its state has taken.
pub fn result(state: &AggregateState, call: &AggregateCall, env: &Env) -> Result<Value> {
    match &call.transition {
        Some(transition) if state.user_state_value().is_none() => env.eval(&transition.initial, &[]),
        _ => state.finish(&env.types),
    }
}

/// The running state of one aggregate call for one group.
#[derive(Clone)]
pub struct Accumulator {
    state: AggregateState,
    /// The peak size of the state in bytes, which is what is charged.
    charged: usize,
    distinct: Option<HashSet<Vec<Value>, RandomState>>,
    /// Sort keys and arguments.
    ordered: Vec<(Vec<Value>, Vec<Value>)>,
}

impl Accumulator {
    /// An empty accumulator.
    pub fn new(call: &AggregateCall) -> Accumulator {
        let distinct = call.distinct.then(|| HashSet::with_hasher(RandomState::with_seeds(1, 2, 3, 4)));
        Accumulator { state: start(call), charged: 0, distinct, ordered: Vec::new() }
    }

    /// Takes the argument of a row, when there is one argument and no order.
    pub fn add_one(&mut self, value: &Value, call: &AggregateCall, env: &Env, memory: &mut MemoryCharge) -> Result<()> {
        let args = std::slice::from_ref(value);
        if self.record_if_distinct(args, call, memory)? { self.step(args, call, env, memory) } else { Ok(()) }
    }

    /// Takes the arguments of a row with its sort keys.
    pub fn add(
        &mut self,
        args: Vec<Value>,
        order: Vec<Value>,
        call: &AggregateCall,
        env: &Env,
        memory: &mut MemoryCharge,
    ) -> Result<()> {
        if !self.record_if_distinct(&args, call, memory)? {
            return Ok(());
        }
        if call.order_by.is_empty() {
            return self.step(&args, call, env, memory);
        }
        // The state will hold the arguments once more.
        memory.charge(order.iter().chain(&args), SORT_ROW_OVERHEAD + args.iter().map(Value::size).sum::<usize>())?;
        self.ordered.push((order, args));
        Ok(())
    }

    /// Merges the sum, minimum or maximum of `rows` values from a leaseholder.
    pub fn merge(&mut self, rows: i64, value: &Value, memory: &mut MemoryCharge) -> Result<()> {
        if rows > 0 {
            self.state.add_partial(rows, value)?;
        }
        self.charge(memory)
    }

    /// The value for the rows taken.
    pub async fn finish(mut self, call: &AggregateCall, context: &mut Context<'_>) -> Result<Value> {
        for (_, args) in sort_by_keys(self.ordered, &call.order_by).await? {
            interrupt::spend_and_yield(1).await?;
            advance(&mut self.state, call, &args, context.env)?;
        }
        result(&self.state, call, context.env)
    }

    /// Whether a call with DISTINCT would take these arguments.
    pub fn is_new_distinct_value(&self, args: &[Value], call: &AggregateCall) -> bool {
        let is_left_out = args.first().is_some_and(Value::is_null) && !call.function.keeps_nulls();
        !is_left_out && !self.distinct.as_ref().is_some_and(|seen| seen.contains(args))
    }

    #[inline]
    fn record_if_distinct(&mut self, args: &[Value], call: &AggregateCall, memory: &mut MemoryCharge) -> Result<bool> {
        if args.first().is_some_and(Value::is_null) && !call.function.keeps_nulls() {
            return Ok(false);
        }
        if let Some(seen) = &mut self.distinct {
            if seen.contains(args) {
                return Ok(false);
            }
            memory.charge(args, HASH_ROW_OVERHEAD)?;
            seen.insert(args.to_vec());
        }
        Ok(true)
    }

    /// Takes arguments without asking whether they are distinct.
    #[inline]
    pub fn step(&mut self, args: &[Value], call: &AggregateCall, env: &Env, memory: &mut MemoryCharge) -> Result<()> {
        if advance(&mut self.state, call, args, env)? > 0 { self.charge(memory) } else { Ok(()) }
    }

    fn charge(&mut self, memory: &mut MemoryCharge) -> Result<()> {
        let more = self.state.size().saturating_sub(self.charged);
        memory.grow(more)?;
        self.charged += more;
        Ok(())
    }
}
