//! Sums, averages, variances and standard deviations.

use super::statistics::Moments;
use super::{AggregateState, CallTypes, Fold, state_mismatch_error};
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::numeric::View;
use quorate_types::{Interval, Numeric, Type, TypeContext, Value};

/// The state of `sum`, or of `avg`.
pub(super) fn new_sum_state(shape: &CallTypes<'_>, average: bool) -> AggregateState {
    let total = match shape.args[0] {
        Type::Int2 | Type::Int4 | Type::Int8 => RunningTotal::Integers(0),
        Type::Float4 | Type::Float8 => RunningTotal::Floats(0.0),
        Type::Interval(_) => RunningTotal::Intervals(Interval::default()),
        _ => RunningTotal::Numerics(Numeric::ZERO),
    };
    AggregateState::of(SumState { total, count: 0, average, narrow: matches!(shape.result, Type::Int8 | Type::Float4) })
}

#[derive(Clone)]
struct SumState {
    total: RunningTotal,
    count: i64,
    average: bool,
    /// The result is a bigint rather than a numeric, or a real rather than a double.
    narrow: bool,
}

#[derive(Clone)]
enum RunningTotal {
    /// An exact sum, which cannot overflow in any realistic run.
    Integers(i128),
    Numerics(Numeric),
    Floats(f64),
    Intervals(Interval),
}

impl RunningTotal {
    fn value(&self) -> Value {
        match self {
            RunningTotal::Integers(sum) => Value::Numeric(Numeric::new(*sum, 0)),
            RunningTotal::Numerics(sum) => Value::Numeric(sum.clone()),
            RunningTotal::Floats(sum) => Value::Float8(*sum),
            RunningTotal::Intervals(sum) => Value::Interval(*sum),
        }
    }
}

pub(super) fn out_of_range_error(message: &'static str) -> Error {
    Error::new(SqlState::NUMERIC_VALUE_OUT_OF_RANGE, message)
}

impl Fold for SumState {
    fn step(&mut self, args: &[Value], _: &TypeContext) -> Result<()> {
        self.add_partial(1, &args[0])
    }

    fn merge(&mut self, later: &SumState) -> Result<()> {
        self.add_partial(later.count, &later.total.value())
    }

    fn finish(&self, _: &TypeContext) -> Result<Value> {
        Ok(match (&self.total, self.total.value()) {
            _ if self.count == 0 => Value::Null,
            (_, Value::Numeric(sum)) if self.average => Value::Numeric(sum.div(&Numeric::from(self.count))?),
            (RunningTotal::Floats(sum), _) if self.average => Value::Float8(sum / self.count as f64),
            (RunningTotal::Intervals(sum), _) if self.average => Value::Interval(sum.checked_div(self.count as f64)?),
            (RunningTotal::Floats(sum), _) if self.narrow => Value::Float4(*sum as f32),
            (RunningTotal::Integers(sum), _) if self.narrow => {
                Value::Int8(i64::try_from(*sum).map_err(|_| out_of_range_error("bigint out of range"))?)
            }
            (_, sum) => sum,
        })
    }

    #[inline]
    fn add_partial(&mut self, rows: i64, value: &Value) -> Result<()> {
        match (&mut self.total, value) {
            (RunningTotal::Integers(sum), Value::Numeric(part)) => match part.view() {
                View::Small(part, 0) => *sum += part,
                _ => return Err(state_mismatch_error()),
            },
            (RunningTotal::Integers(sum), _) => *sum += i128::from(value.as_i64().ok_or_else(state_mismatch_error)?),
            (RunningTotal::Numerics(sum), Value::Numeric(part)) => *sum = sum.add(part)?,
            (RunningTotal::Intervals(sum), Value::Interval(part)) => *sum = sum.checked_add(*part)?,
            (RunningTotal::Floats(sum), _) => {
                let (before, part) = (*sum, value.as_f64().ok_or_else(state_mismatch_error)?);
                *sum += part;
                if sum.is_infinite() && before.is_finite() && part.is_finite() {
                    return Err(out_of_range_error("value out of range: overflow"));
                }
            }
            _ => return Err(state_mismatch_error()),
        }
        self.count += rows;
        Ok(())
    }
}

/// A measure of how far values lie from their mean.
#[derive(Clone, Copy)]
pub(super) struct VarianceKind {
    /// The values are a sample: the divisor is one less than their number.
    sample: bool,
    root: bool,
}

pub(super) const STDDEV_SAMP: VarianceKind = VarianceKind { sample: true, root: true };
pub(super) const STDDEV_POP: VarianceKind = VarianceKind { sample: false, root: true };
pub(super) const VAR_SAMP: VarianceKind = VarianceKind { sample: true, root: false };
pub(super) const VAR_POP: VarianceKind = VarianceKind { sample: false, root: false };

pub(super) fn new_variance_state(shape: &CallTypes<'_>, measure: VarianceKind) -> AggregateState {
    match shape.result {
        Type::Float8 => AggregateState::of(FloatVarianceState { moments: Moments::default(), measure }),
        _ => AggregateState::of(ExactVarianceState { count: 0, sum: Numeric::ZERO, squares: Numeric::ZERO, measure }),
    }
}

#[derive(Clone)]
struct ExactVarianceState {
    count: i64,
    sum: Numeric,
    squares: Numeric,
    measure: VarianceKind,
}

impl Fold for ExactVarianceState {
    fn step(&mut self, args: &[Value], _: &TypeContext) -> Result<()> {
        let Value::Numeric(number) = &args[0] else { return Err(state_mismatch_error()) };
        self.merge(&ExactVarianceState {
            count: 1,
            sum: number.clone(),
            squares: number.mul(number)?,
            measure: self.measure,
        })
    }

    fn merge(&mut self, later: &ExactVarianceState) -> Result<()> {
        self.count += later.count;
        self.sum = self.sum.add(&later.sum)?;
        self.squares = self.squares.add(&later.squares)?;
        Ok(())
    }

    fn finish(&self, _: &TypeContext) -> Result<Value> {
        let divisor = self.count - i64::from(self.measure.sample);
        if divisor <= 0 {
            return Ok(Value::Null);
        }
        let count = Numeric::from(self.count);
        let above = count.mul(&self.squares)?.sub(&self.sum.mul(&self.sum)?)?;
        if above.signum() <= 0 {
            return Ok(Value::Numeric(Numeric::ZERO));
        }
        let variance = above.div(&count.mul(&Numeric::from(divisor))?)?;
        // PostgreSQL gives the root as many digits as the variance has.
        Ok(Value::Numeric(if self.measure.root { variance.sqrt()?.round(variance.scale().into())? } else { variance }))
    }
}

#[derive(Clone)]
struct FloatVarianceState {
    moments: Moments,
    measure: VarianceKind,
}

impl Fold for FloatVarianceState {
    fn step(&mut self, args: &[Value], _: &TypeContext) -> Result<()> {
        self.moments.add(args[0].as_f64().unwrap_or_default()).map(drop)
    }

    fn merge(&mut self, later: &FloatVarianceState) -> Result<()> {
        self.moments.merge(&later.moments);
        Ok(())
    }

    fn finish(&self, _: &TypeContext) -> Result<Value> {
        let divisor = self.moments.count - f64::from(u8::from(self.measure.sample));
        let variance = (divisor > 0.0).then(|| self.moments.squares / divisor);
        Ok(variance.map(|variance| if self.measure.root { variance.sqrt() } else { variance }).into())
    }
}
