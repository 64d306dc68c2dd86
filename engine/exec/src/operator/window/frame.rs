//! The rows of a partition that a call sees from each row.

use super::partition::gallop_partition_point;
use super::{Env, WindowPartition};
use quorate_function::is_finite;
use quorate_planner::plan::window::{FrameBound, FrameExclusion, FrameSpec, FrameUnits};
use quorate_planner::plan::{Expr, Window};
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{Value, arith};
use std::cell::Cell;
use std::cmp::Ordering;
use std::ops::Range;

/// A frame with the values of its offsets.
pub struct FrameBounds<'p> {
    units: FrameUnits,
    start: FrameEdge,
    end: FrameEdge,
    /// For RANGE with an offset: the ordering key of a row.
    key: Option<&'p Expr>,
    /// The last start and the last end that were found by that key.
    found: [Cell<usize>; 2],
    /// The rows whose key is not NULL.
    known: Range<usize>,
    descending: bool,
    exclusion: Option<FrameExclusion>,
}

enum FrameEdge {
    Unbounded,
    Current,
    Offset { distance: Value, is_preceding: bool },
}

impl<'p> FrameBounds<'p> {
    pub fn new(
        frame: &'p FrameSpec,
        window: &Window,
        partition: &WindowPartition<'_>,
        env: &Env,
    ) -> Result<FrameBounds<'p>> {
        let mut known = 0..0;
        if let Some(key) = &frame.key {
            // NULLs sort at one end.
            let is_null = |place: usize| partition.eval(key, place, env).map(|value| value.is_null());
            let (begins_null, count) = (is_null(0)?, partition.count());
            let border = gallop_partition_point(0..count, count, |place| Ok(is_null(place)? == begins_null))?;
            known = if begins_null { border..count } else { 0..border };
        }
        Ok(FrameBounds {
            units: frame.units,
            start: partition.rows.with_row_at(0, |row| FrameEdge::new(&frame.start, "starting", row, env))?,
            end: partition.rows.with_row_at(0, |row| FrameEdge::new(&frame.end, "ending", row, env))?,
            key: frame.key.as_ref(),
            found: Default::default(),
            known,
            exclusion: frame.exclusion,
            descending: window.order.first().is_some_and(|key| key.descending),
        })
    }

    /// The frame of a row in order: the rows before those that EXCLUDE takes out, the row itself if it stays among them, and the
    /// rows after them. Each part moves forward with the row, and may be empty.
    pub fn frame_ranges(&self, place: usize, partition: &WindowPartition<'_>, env: &Env) -> Result<[Range<usize>; 3]> {
        let frame = self.frame_before_exclusion(place, partition, env)?;
        let left_out = match self.exclusion {
            None => frame.end..frame.end,
            Some(FrameExclusion::CurrentRow) => place..place + 1,
            Some(FrameExclusion::Group | FrameExclusion::Ties) => partition.peers(place),
        };
        let stays = self.exclusion == Some(FrameExclusion::Ties) && frame.contains(&place);
        let [before, after] = [left_out.start, left_out.end].map(|edge| edge.clamp(frame.start, frame.end));
        Ok([frame.start..before, place..place + usize::from(stays), after..frame.end])
    }

    /// The frame of a row before EXCLUDE; it may be empty.
    pub fn frame_before_exclusion(
        &self,
        place: usize,
        partition: &WindowPartition<'_>,
        env: &Env,
    ) -> Result<Range<usize>> {
        let start = self.edge_position(&self.start, false, place, partition, env)?;
        Ok(start..self.edge_position(&self.end, true, place, partition, env)?.max(start))
    }

    /// The first row of the frame, or with `is_end` the first row after it.
    fn edge_position(
        &self,
        edge: &FrameEdge,
        is_end: bool,
        place: usize,
        partition: &WindowPartition<'_>,
        env: &Env,
    ) -> Result<usize> {
        let steps = match edge {
            FrameEdge::Unbounded => return Ok(if is_end { partition.count() } else { 0 }),
            FrameEdge::Offset { distance, is_preceding } if self.units != FrameUnits::Range => {
                i128::from(distance.as_i64().unwrap_or(0)) * if *is_preceding { -1 } else { 1 }
            }
            FrameEdge::Offset { distance, is_preceding } if self.known.contains(&place) => {
                return self.range_offset_position(place, (distance, *is_preceding), is_end, partition, env);
            }
            // No other key is within any distance of NULL.
            FrameEdge::Current | FrameEdge::Offset { .. } => 0,
        };
        let moved =
            |from: usize, most: usize| (from as i128 + steps + i128::from(is_end)).clamp(0, most as i128) as usize;
        Ok(match self.units {
            FrameUnits::Rows => moved(place, partition.count()),
            _ if steps == 0 && is_end => partition.peers(place).end,
            _ if steps == 0 => partition.peers(place).start,
            _ => partition.start(moved(partition.peer_group_number(place), partition.groups)),
        })
    }

    fn range_offset_position(
        &self,
        place: usize,
        (distance, is_preceding): (&Value, bool),
        is_end: bool,
        partition: &WindowPartition<'_>,
        env: &Env,
    ) -> Result<usize> {
        let key_at = |place: usize| self.key.map_or(Ok(Value::Null), |key| partition.eval(key, place, env));
        let own = &key_at(place)?;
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
                None if !is_finite(own) && !is_finite(distance) => Ordering::Equal,
                // The limit is beyond all values of the type except NaN.
                None if is_less || is_nan(key) => Ordering::Greater,
                None => Ordering::Less,
            };
            let order = if self.descending { by_size.reverse() } else { by_size };
            if is_end { order.is_le() } else { order.is_lt() }
        };
        let found = &self.found[usize::from(is_end)];
        found.set(gallop_partition_point(self.known.clone(), found.get(), |place| Ok(comes_before(&key_at(place)?)))?);
        Ok(found.get())
    }
}

impl FrameEdge {
    fn new(bound: &FrameBound, which: &str, row: &[Value], env: &Env) -> Result<FrameEdge> {
        let (offset, is_preceding) = match bound {
            FrameBound::Unbounded => return Ok(FrameEdge::Unbounded),
            FrameBound::Current => return Ok(FrameEdge::Current),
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
        Ok(FrameEdge::Offset { distance, is_preceding })
    }
}

fn is_nan(value: &Value) -> bool {
    match value {
        Value::Float8(number) => number.is_nan(),
        Value::Numeric(number) => number.is_nan(),
        _ => false,
    }
}
