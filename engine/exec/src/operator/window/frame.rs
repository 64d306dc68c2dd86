//! The rows of a partition that a call sees from each row.

use super::{Env, Partition};
use quorate_planner::plan::Window;
use quorate_planner::plan::window::{Frame, FrameBound, FrameUnits};
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{Value, arith};
use std::cmp::Ordering;
use std::ops::Range;

/// A frame with the values of its offsets.
pub struct Frames {
    units: FrameUnits,
    start: Edge,
    end: Edge,
    /// Of RANGE with an offset: the key of each row.
    keys: Vec<Value>,
    /// The rows whose key is not NULL.
    known: Range<usize>,
    descending: bool,
}

enum Edge {
    Unbounded,
    Current,
    Offset { distance: Value, is_preceding: bool },
}

impl Frames {
    pub fn new(frame: &Frame, window: &Window, partition: &Partition, env: &Env) -> Result<Frames> {
        let keys = frame.key.iter().flat_map(|key| partition.rows.iter().map(move |row| env.eval(key, row)));
        let keys: Vec<Value> = keys.collect::<Result<_>>()?;
        let first = keys.iter().take_while(|key| key.is_null()).count();
        Ok(Frames {
            units: frame.units,
            start: Edge::new(&frame.start, "starting", &partition.rows[0], env)?,
            end: Edge::new(&frame.end, "ending", &partition.rows[0], env)?,
            known: first..first + keys[first..].partition_point(|key| !key.is_null()),
            keys,
            descending: window.order.first().is_some_and(|key| key.descending),
        })
    }

    /// The frame of a row; it may be empty.
    pub fn of(&self, place: usize, partition: &Partition, env: &Env) -> Result<Range<usize>> {
        let start = self.edge(&self.start, false, place, partition, env)?;
        Ok(start..self.edge(&self.end, true, place, partition, env)?.max(start))
    }

    /// The first row of the frame, or with `is_end` the first one behind it.
    fn edge(&self, edge: &Edge, is_end: bool, place: usize, partition: &Partition, env: &Env) -> Result<usize> {
        let steps = match edge {
            Edge::Unbounded => return Ok(if is_end { partition.rows.len() } else { 0 }),
            Edge::Offset { distance, is_preceding } if self.units != FrameUnits::Range => {
                i128::from(distance.as_i64().unwrap_or(0)) * if *is_preceding { -1 } else { 1 }
            }
            Edge::Offset { distance, is_preceding } if self.known.contains(&place) => {
                return self.by_value(&self.keys[place], distance, *is_preceding, is_end, env);
            }
            // No other key is within any distance of NULL.
            Edge::Current | Edge::Offset { .. } => 0,
        };
        let moved =
            |from: usize, most: usize| (from as i128 + steps + i128::from(is_end)).clamp(0, most as i128) as usize;
        Ok(match self.units {
            FrameUnits::Rows => moved(place, partition.rows.len()),
            _ => partition.starts[moved(partition.groups[place], partition.starts.len() - 1)],
        })
    }

    fn by_value(&self, own: &Value, distance: &Value, is_preceding: bool, is_end: bool, env: &Env) -> Result<usize> {
        let is_less = is_preceding != self.descending;
        let limit =
            match if is_less { arith::sub(own, distance, &env.types) } else { arith::add(own, distance, &env.types) } {
                Ok(limit) => Some(limit),
                Err(error)
                    if error.is(SqlState::NUMERIC_VALUE_OUT_OF_RANGE)
                        || error.is(SqlState::DATETIME_FIELD_OVERFLOW) =>
                {
                    None
                }
                Err(error) => return Err(error),
            };
        let comes_before = |key: &Value| {
            let by_size = match &limit {
                // Infinity minus infinity: PostgreSQL then takes every number to be in range.
                Some(limit) if is_nan(limit) && !is_nan(own) && !is_nan(key) => Ordering::Equal,
                Some(limit) if is_nan(limit) && !is_nan(own) => Ordering::Greater,
                Some(limit) => key.compare(limit),
                // The limit lies beyond all values of the type, but for NaN.
                None if is_less || is_nan(key) => Ordering::Greater,
                None => Ordering::Less,
            };
            let order = if self.descending { by_size.reverse() } else { by_size };
            if is_end { order.is_le() } else { order.is_lt() }
        };
        Ok(self.known.start + self.keys[self.known.clone()].partition_point(comes_before))
    }
}

impl Edge {
    fn new(bound: &FrameBound, which: &str, row: &[Value], env: &Env) -> Result<Edge> {
        let (offset, is_preceding) = match bound {
            FrameBound::Unbounded => return Ok(Edge::Unbounded),
            FrameBound::Current => return Ok(Edge::Current),
            FrameBound::Preceding(offset) => (offset, true),
            FrameBound::Following(offset) => (offset, false),
        };
        let distance = env.eval(offset, row)?;
        let is_negative = match &distance {
            Value::Null => {
                return Err(Error::new(
                    SqlState::NULL_VALUE_NOT_ALLOWED,
                    format!("frame {which} offset must not be null"),
                ));
            }
            Value::Interval(interval) => interval.comparable() < 0,
            Value::Numeric(number) => number.signum() < 0,
            number => number.as_f64().is_some_and(|number| number < 0.0),
        };
        if is_negative || is_nan(&distance) {
            let message = format!("frame {which} offset must not be negative or NaN");
            return Err(Error::new(SqlState::INVALID_PRECEDING_OR_FOLLOWING_SIZE, message));
        }
        Ok(Edge::Offset { distance, is_preceding })
    }
}

fn is_nan(value: &Value) -> bool {
    match value {
        Value::Float8(number) => number.is_nan(),
        Value::Numeric(number) => number.is_nan(),
        _ => false,
    }
}
