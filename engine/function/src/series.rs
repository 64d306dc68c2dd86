//! `generate_series`, value by value, so that a long series takes no memory.

use crate::Volatility::{Immutable, Stable};
use crate::{Builtin, BuiltinBody};
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{Interval, Numeric, TypeContext, Value, arith};

pub(crate) static BUILTINS: &[Builtin] = &[
    Builtin::new(
        "generate_series(int4, int4, int4?) -> setof int4; generate_series(int8, int8, int8?) -> setof int8; \
         generate_series(numeric, numeric, numeric?) -> setof numeric; \
         generate_series(timestamp, timestamp, interval) -> setof timestamp",
        Immutable,
        BuiltinBody::Series,
    ),
    Builtin::new(
        "generate_series(timestamptz, timestamptz, interval) -> setof timestamptz",
        Stable,
        BuiltinBody::Series,
    ),
];

/// The state of a running series.
#[derive(Debug)]
pub struct SeriesState {
    next: Option<Value>,
    stop: Value,
    step: Value,
    descending: bool,
}

impl SeriesState {
    /// The series of `generate_series(start, stop [, step])`; empty if one is NULL.
    pub fn new(args: &[Value]) -> Result<SeriesState> {
        let (Some(start), Some(stop)) = (args.first(), args.get(1)) else {
            return Err(Error::internal("generate_series takes two or three arguments"));
        };
        for (what, value) in [("start value", Some(start)), ("stop value", Some(stop)), ("step size", args.get(2))] {
            check_finite(what, value)?;
        }
        let step = args.get(2).cloned().unwrap_or_else(|| default_step(start));
        if !crate::is_finite(&step) {
            return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, "step size cannot be infinite"));
        }
        let sign = sign(&step);
        if sign == 0 && !step.is_null() {
            return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, "step size cannot equal zero"));
        }
        let any_null = start.is_null() || stop.is_null() || step.is_null();
        let mut series =
            SeriesState { next: (!any_null).then(|| start.clone()), stop: stop.clone(), step, descending: sign < 0 };
        series.check();
        Ok(series)
    }

    /// The next value; `None` at the end.
    pub fn next(&mut self, types: &TypeContext) -> Result<Option<Value>> {
        let Some(value) = self.next.take() else { return Ok(None) };
        // A step over the edge of the type ends the series.
        self.next = match arith::add(&value, &self.step, types) {
            Ok(next) => Some(next),
            Err(error) if error.is(SqlState::NUMERIC_VALUE_OUT_OF_RANGE) => None,
            Err(error) => return Err(error),
        };
        self.check();
        Ok(Some(value))
    }

    fn check(&mut self) {
        let ordering = self.next.as_ref().map(|next| next.compare(&self.stop));
        if ordering.is_some_and(|ordering| if self.descending { ordering.is_lt() } else { ordering.is_gt() }) {
            self.next = None;
        }
    }
}

/// No number comes after NaN or infinity, or reaches them.
fn check_finite(what: &str, value: Option<&Value>) -> Result<()> {
    match value {
        Some(Value::Numeric(number)) if !number.is_finite() => {
            let kind = if number.is_nan() { "NaN" } else { "infinity" };
            Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, format!("{what} cannot be {kind}")))
        }
        _ => Ok(()),
    }
}

fn default_step(start: &Value) -> Value {
    match start {
        Value::Int4(_) => Value::Int4(1),
        Value::Numeric(_) => Value::Numeric(Numeric::ONE),
        Value::Timestamp(_) | Value::Timestamptz(_) => Value::Interval(Interval::new(0, 1, 0)),
        _ => Value::Int8(1),
    }
}

fn sign(step: &Value) -> i32 {
    match step {
        Value::Numeric(number) => number.signum(),
        Value::Interval(interval) => interval.comparable().signum() as i32,
        other => other.as_i64().unwrap_or_default().signum() as i32,
    }
}
