//! An aggregate over a frame that moves, in time linear in the rows, for any aggregate.
//!
//! ```text
//!   rows      . . a b c | d e . .      the frame is a..e
//!   front         abc bc c             one state for each row before the cut, from that row to the cut
//!   back                  de           one state for the rows after the cut
//! ```
//! A row enters at the back and leaves from the front; the value merges two states. When the front is used up, the cut moves to
//! the end of the frame. Nothing is ever subtracted, so sums of floats do not drift.
//!
//! The states of a user's aggregate cannot merge, so it starts anew whenever the start of its frame moves.
//!
//! Merging adds floats in another order than PostgreSQL does, so a sum over a long frame may differ in its last digits.

use super::{Env, MemoryCharge, RowBuffer};
use crate::operator::aggregate::accumulator::{advance, result, start};
use quorate_function::aggregate::AggregateState;
use quorate_planner::plan::AggregateCall;
use quorate_types::error::Result;
use quorate_types::{Value, interrupt};
use std::ops::Range;

/// Frames up to this length are aggregated row by row, which rounds floats as a plain aggregate does.
const SHORT_FRAME_ROWS: usize = 16;

pub struct SlidingAggregate<'p> {
    call: &'p AggregateCall,
    frame: Range<usize>,
    /// The last is the state from the first row of the frame on.
    front: Vec<AggregateState>,
    back: AggregateState,
    /// The value for `frame`, which peers often share.
    value: Option<Value>,
    memory: MemoryCharge,
}

impl<'p> SlidingAggregate<'p> {
    pub fn new(call: &'p AggregateCall, env: &Env) -> SlidingAggregate<'p> {
        let memory = env.new_memory_charge(super::MEMORY_CHARGE_LABEL);
        SlidingAggregate { call, frame: 0..0, front: Vec::new(), back: start(call), value: None, memory }
    }

    /// The aggregate of these rows.
    pub fn value(&mut self, frame: Range<usize>, rows: &RowBuffer, env: &Env) -> Result<Value> {
        if let Some(value) = self.value.as_ref().filter(|_| frame == self.frame) {
            return Ok(value.clone());
        }
        self.move_to(frame, rows, env)?;
        let value = match self.front.last() {
            None => result(&self.back, self.call, env)?,
            Some(front) => {
                let mut whole = front.clone();
                whole.merge(&self.back)?;
                whole.finish(&env.types)?
            }
        };
        Ok(self.value.insert(value).clone())
    }

    /// Merges the state of these rows into that of earlier ones.
    pub fn merge_frame_into(
        &mut self,
        whole: &mut AggregateState,
        frame: Range<usize>,
        rows: &RowBuffer,
        env: &Env,
    ) -> Result<()> {
        if self.call.transition.is_some() {
            return frame
                .into_iter()
                .try_for_each(|at| rows.with_row_at(at, |row| step(whole, self.call, row, env)).map(drop));
        }
        self.move_to(frame, rows, env)?;
        self.front.last().into_iter().chain([&self.back]).try_for_each(|state| whole.merge(state).map(drop))
    }

    fn move_to(&mut self, frame: Range<usize>, rows: &RowBuffer, env: &Env) -> Result<()> {
        // A month before a later day can be an earlier moment, so a frame may move back.
        match frame.start.checked_sub(self.frame.start).and_then(|gone| self.front.len().checked_sub(gone)) {
            Some(kept) if frame.end >= self.frame.end => self.front.truncate(kept),
            _ => self.restart(&frame, rows, env)?,
        }
        for place in self.frame.end..frame.end {
            let grown = rows.with_row_at(place, |row| step(&mut self.back, self.call, row, env))?;
            self.memory.grow(grown)?;
        }
        self.frame = frame;
        Ok(())
    }

    /// Forgets all states. A long frame goes to the front; a short one is left for the back.
    fn restart(&mut self, frame: &Range<usize>, rows: &RowBuffer, env: &Env) -> Result<()> {
        self.front.clear();
        self.memory.clear();
        self.back = start(self.call);
        self.frame = frame.start..if frame.len() > SHORT_FRAME_ROWS && self.call.transition.is_none() {
            frame.end
        } else {
            frame.start
        };
        for place in self.frame.clone().rev() {
            let mut state = start(self.call);
            rows.with_row_at(place, |row| step(&mut state, self.call, row, env))?;
            if let Some(later) = self.front.last() {
                state.merge(later)?;
            }
            self.memory.grow(size_of::<AggregateState>() + state.size())?;
            self.front.push(state);
        }
        Ok(())
    }
}

/// Adds a row to a state unless the call leaves it out; returns the bytes by which the state has grown.
fn step(state: &mut AggregateState, call: &AggregateCall, row: &[Value], env: &Env) -> Result<usize> {
    interrupt::spend(1)?;
    if let Some(filter) = &call.filter
        && !env.holds(filter, row)?
    {
        return Ok(0);
    }
    let args = env.eval_all(&call.args, row)?;
    if args.first().is_some_and(Value::is_null) && !call.function.keeps_nulls() {
        return Ok(0);
    }
    advance(state, call, &args, env)
}
