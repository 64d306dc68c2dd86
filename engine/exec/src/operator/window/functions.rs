//! The value of one call for each row of a partition.

use super::frame::FrameBounds;
use super::sliding::SlidingAggregate;
use super::{Env, WindowPartition};
use crate::operator::aggregate::accumulator::{result, start};
use quorate_planner::plan::Window;
use quorate_planner::plan::window::{WindowCall, WindowFunction};
use quorate_types::Value;
use quorate_types::error::{Error, Result, SqlState};

/// The state of one call in one partition.
pub struct WindowCallState<'p> {
    call: &'p WindowCall,
    frames: FrameBounds<'p>,
    sliding: Option<SlidingAggregate<'p>>,
    /// With EXCLUDE: one for each part of the frame.
    parts: Vec<SlidingAggregate<'p>>,
}

impl<'p> WindowCallState<'p> {
    pub fn new(
        call: &'p WindowCall,
        window: &Window,
        partition: &WindowPartition<'_>,
        env: &Env,
    ) -> Result<WindowCallState<'p>> {
        Ok(WindowCallState {
            call,
            frames: FrameBounds::new(&call.frame, window, partition, env)?,
            sliding: None,
            parts: Vec::new(),
        })
    }

    /// Whether the value for a row stays the same if the partition has further rows.
    pub fn is_final(&self, place: usize, partition: &WindowPartition<'_>, env: &Env) -> Result<bool> {
        use WindowFunction as W;
        Ok(match self.call.function {
            W::RowNumber | W::Rank | W::DenseRank => true,
            W::PercentRank | W::CumeDist | W::Ntile => false,
            W::Lag | W::Lead => {
                self.shifted_position(place, partition, env)?.is_none_or(|other| other < partition.count() as i64)
            }
            // A row after the frame shows that the frame has all its peers.
            W::FirstValue | W::LastValue | W::NthValue | W::Aggregate(_) => {
                self.frames.frame_before_exclusion(place, partition, env)?.end < partition.count()
            }
        })
    }

    /// The position that `lag` or `lead` reads, which may be outside of the partition; `None` if the offset is NULL.
    fn shifted_position(&self, place: usize, partition: &WindowPartition<'_>, env: &Env) -> Result<Option<i64>> {
        let steps = match self.call.args.get(1) {
            Some(offset) => partition.eval(offset, place, env)?.as_i64(),
            None => Some(1),
        };
        Ok(steps.map(|steps| place as i64 + if self.call.function == WindowFunction::Lag { -steps } else { steps }))
    }

    /// The value for a row. Rows are asked for in their order.
    pub fn value(&mut self, place: usize, partition: &WindowPartition<'_>, env: &Env) -> Result<Value> {
        use WindowFunction as W;
        let (call, rows) = (self.call, partition.count());
        let arg = |number: usize, place: usize| {
            call.args.get(number).map_or(Ok(Value::Null), |arg| partition.eval(arg, place, env))
        };
        let first_arg = |place: Option<usize>| place.map_or(Ok(Value::Null), |place| arg(0, place));
        let in_frame = || self.frames.frame_ranges(place, partition, env).map(|[a, b, c]| a.chain(b).chain(c));
        let from_one = |count: usize| Value::Int8(count as i64 + 1);
        Ok(match &call.function {
            W::RowNumber => from_one(place),
            W::Rank => from_one(partition.peers(place).start),
            W::DenseRank => from_one(partition.peer_group_number(place)),
            W::PercentRank => Value::Float8(partition.peers(place).start as f64 / (rows - 1).max(1) as f64),
            W::CumeDist => Value::Float8(partition.peers(place).end as f64 / rows as f64),
            W::Ntile => match positive_argument(&arg(0, 0)?, "ntile", SqlState::INVALID_ARGUMENT_FOR_NTILE_FUNCTION)? {
                Some(buckets) => Value::Int4(ntile_bucket(place, rows, buckets) as i32 + 1),
                None => Value::Null,
            },
            W::Lag | W::Lead => {
                let Some(other) = self.shifted_position(place, partition, env)? else { return Ok(Value::Null) };
                match usize::try_from(other) {
                    Ok(other) if other < rows => arg(0, other)?,
                    _ => arg(2, place)?,
                }
            }
            W::FirstValue => first_arg(in_frame()?.next())?,
            W::LastValue => first_arg(in_frame()?.next_back())?,
            W::NthValue => {
                match positive_argument(
                    &arg(1, place)?,
                    "nth_value",
                    SqlState::INVALID_ARGUMENT_FOR_NTH_VALUE_FUNCTION,
                )? {
                    Some(number) => first_arg(in_frame()?.nth(number - 1))?,
                    None => Value::Null,
                }
            }
            W::Aggregate(aggregate) if call.frame.exclusion.is_some() => {
                let frame = self.frames.frame_ranges(place, partition, env)?;
                self.parts.resize_with(frame.len(), || SlidingAggregate::new(aggregate, env));
                let mut whole = start(aggregate);
                for (sliding, part) in self.parts.iter_mut().zip(frame) {
                    sliding.merge_frame_into(&mut whole, part, partition.rows, env)?;
                }
                result(&whole, aggregate, env)?
            }
            W::Aggregate(aggregate) => {
                let frame = self.frames.frame_before_exclusion(place, partition, env)?;
                self.sliding.get_or_insert_with(|| SlidingAggregate::new(aggregate, env)).value(
                    frame,
                    partition.rows,
                    env,
                )?
            }
        })
    }
}

/// An argument that counts from one; `None` if it is NULL.
fn positive_argument(value: &Value, function: &str, state: SqlState) -> Result<Option<usize>> {
    match value.as_i64() {
        Some(..=0) => Err(Error::new(state, format!("argument of {function} must be greater than zero"))),
        number => Ok(number.map(|number| number as usize)),
    }
}

/// The bucket of a row, from 0. The first buckets take the rows that are left over.
fn ntile_bucket(place: usize, rows: usize, buckets: usize) -> usize {
    let (size, larger) = (rows / buckets, rows % buckets);
    match place.checked_sub(larger * (size + 1)) {
        Some(behind) => larger + behind / size,
        None => place / (size + 1),
    }
}
