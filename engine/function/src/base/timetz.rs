//! Functions of `time with time zone`.

use crate::Volatility::{Immutable, Stable};
use crate::{Builtin, Call, builtin};
use quorate_types::datetime::{self, DAY, Moment, SECOND};
use quorate_types::error::Result;
use quorate_types::named::base::timetz::TimeTz;
use quorate_types::{Numeric, Value};

pub(super) const OPERATORS: &[(&str, &str)] = &[
    ("+", "timetz_pl_interval"),
    ("+", "interval_pl_timetz"),
    ("-", "timetz_mi_interval"),
    ("+", "datetimetz_pl"),
    ("+", "timetzdate_pl"),
];

pub(crate) static BUILTINS: &[Builtin] = &[
    builtin("timetz_pl_interval(timetz, interval) -> timetz", Immutable, |c| {
        Ok(add(timetz_argument(c, 0), interval_time_micros(c, 1)?))
    }),
    builtin("interval_pl_timetz(interval, timetz) -> timetz", Immutable, |c| {
        Ok(add(timetz_argument(c, 1), interval_time_micros(c, 0)?))
    }),
    builtin("timetz_mi_interval(timetz, interval) -> timetz", Immutable, |c| {
        Ok(add(timetz_argument(c, 0), -interval_time_micros(c, 1)?))
    }),
    builtin("datetimetz_pl(date, timetz) -> timestamptz", Immutable, |c| {
        combine_with_date(c.arg(0), timetz_argument(c, 1))
    }),
    builtin("timetzdate_pl(timetz, date) -> timestamptz", Immutable, |c| {
        combine_with_date(c.arg(1), timetz_argument(c, 0))
    }),
    builtin("timezone(text, timetz) -> timetz", Stable, |c| {
        Ok(with_offset(timetz_argument(c, 1), TimeTz::at(c.types.now, &*c.zone(0)?).offset))
    }),
    builtin("timezone(interval, timetz) -> timetz", Immutable, |c| {
        Ok(with_offset(timetz_argument(c, 1), (interval_time_micros(c, 0)? / SECOND) as i32))
    }),
    builtin("extract(text, timetz) -> numeric", Immutable, |c| extract(c).map(Value::from)),
    builtin("date_part(text, timetz) -> float8", Immutable, |c| Ok(extract(c)?.map(|number| number.to_f64()).into())),
];

fn timetz_argument(call: &Call<'_>, index: usize) -> TimeTz {
    TimeTz::of(call.arg(index))
}

/// The part of an interval that is less than a day.
fn interval_time_micros(call: &Call<'_>, index: usize) -> Result<i64> {
    let Value::Interval(interval) = call.arg(index) else { return Ok(0) };
    interval.time_of_day().map(|_| interval.micros % DAY)
}

fn add(time: TimeTz, micros: i64) -> Value {
    TimeTz { micros: (time.micros + micros).rem_euclid(DAY), ..time }.value()
}

fn with_offset(time: TimeTz, offset: i32) -> Value {
    add(TimeTz { micros: time.utc(), offset }, i64::from(offset) * SECOND)
}

fn combine_with_date(date: &Value, time: TimeTz) -> Result<Value> {
    let Value::Date(days) = date else { return Ok(Value::Null) };
    let midnight = datetime::date_to_timestamp(*days)?;
    if datetime::is_infinite(midnight) {
        return Ok(Value::Timestamptz(midnight));
    }
    datetime::check_timestamp(midnight + time.utc())
        .map(Value::Timestamptz)
        .ok_or_else(datetime::timestamp_out_of_range)
}

fn extract(call: &Call<'_>) -> Result<Option<Numeric>> {
    let (field, time) = (call.text(0).to_ascii_lowercase(), timetz_argument(call, 1));
    Ok(Some(match field.as_str() {
        "timezone" => Numeric::new(time.offset.into(), 0),
        "timezone_hour" => Numeric::new((time.offset / 3_600).into(), 0),
        "timezone_minute" => Numeric::new((time.offset / 60 % 60).into(), 0),
        "epoch" => Numeric::new(time.utc().into(), 6),
        _ => return datetime::extract(&field, Moment::Time(time.micros)),
    }))
}
