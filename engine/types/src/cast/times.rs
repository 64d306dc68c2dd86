//! Casts between dates, times, timestamps and intervals.

use super::cannot_cast_error;
use crate::datetime::{
    date_to_timestamp, local_to_utc, round_micros, timestamp_to_date, timestamp_to_time, utc_to_local,
};
use crate::error::Result;
use crate::{Interval, Type, TypeContext, Value};

pub(super) fn cast(value: &Value, from: &Type, to: &Type, ctx: &TypeContext) -> Result<Value> {
    let zone = &ctx.zone;
    Ok(match (value, to) {
        (Value::Date(days), Type::Date) => Value::Date(*days),
        (Value::Date(days), Type::Timestamp(_)) => Value::Timestamp(date_to_timestamp(*days)?),
        (Value::Date(days), Type::Timestamptz(_)) => Value::Timestamptz(local_to_utc(date_to_timestamp(*days)?, zone)?),
        (Value::Time(micros), Type::Time(digits)) => Value::Time(round_to_precision(*micros, *digits)),
        (Value::Time(micros), Type::Interval(digits)) => Value::Interval(
            digits.map_or(Interval::new(0, 0, *micros), |kept| kept.restrict(Interval::new(0, 0, *micros))),
        ),
        (Value::Timestamp(micros), Type::Timestamp(digits)) => Value::Timestamp(round_to_precision(*micros, *digits)),
        (Value::Timestamp(micros), Type::Timestamptz(digits)) => {
            Value::Timestamptz(round_to_precision(local_to_utc(*micros, zone)?, *digits))
        }
        (Value::Timestamp(micros), Type::Date) => Value::Date(timestamp_to_date(*micros)?),
        (Value::Timestamp(micros), Type::Time(digits)) => time_of_day(*micros, *digits),
        (Value::Timestamptz(micros), Type::Timestamptz(digits)) => {
            Value::Timestamptz(round_to_precision(*micros, *digits))
        }
        (Value::Timestamptz(micros), Type::Timestamp(digits)) => {
            Value::Timestamp(round_to_precision(utc_to_local(*micros, zone), *digits))
        }
        (Value::Timestamptz(micros), Type::Date) => Value::Date(timestamp_to_date(utc_to_local(*micros, zone))?),
        (Value::Timestamptz(micros), Type::Time(digits)) => time_of_day(utc_to_local(*micros, zone), *digits),
        (Value::Interval(interval), Type::Interval(kept)) => {
            Value::Interval(kept.map_or(*interval, |kept| kept.restrict(*interval)))
        }
        (Value::Interval(interval), Type::Time(digits)) => {
            Value::Time(round_to_precision(interval.time_of_day()?, *digits))
        }
        _ => return Err(cannot_cast_error(from, to)),
    })
}

fn round_to_precision(micros: i64, digits: Option<u8>) -> i64 {
    round_micros(micros, digits.unwrap_or(6))
}

/// The time of an infinity is NULL.
fn time_of_day(micros: i64, digits: Option<u8>) -> Value {
    timestamp_to_time(micros).map_or(Value::Null, |time| Value::Time(round_to_precision(time, digits)))
}
