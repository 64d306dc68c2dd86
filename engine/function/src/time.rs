//! Functions of dates and times.

use crate::Volatility::{Immutable, Stable};
use crate::to_char::{self, DateFormat, NumberToFormat};
use crate::{Builtin, builtin};
use crate::{Call, text_value};
use quorate_sort::IndirectSort;
use quorate_types::arith::{self, ArithOp};
use quorate_types::datetime::{
    self, Moment, extract, extract_f64, local_to_utc, split_timestamp, trunc_interval, trunc_timestamp,
    trunc_timestamptz, utc_to_local,
};
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{CastKind, Interval, Type, Value, Zone, cast};

pub(crate) const NOW: Builtin = builtin("now() -> timestamptz; transaction_timestamp() -> timestamptz", Stable, |c| {
    Ok(Value::Timestamptz(c.types.now))
});

pub(crate) static BUILTINS: &[Builtin] = &[
    builtin(
        "to_char(timestamp, text) -> text; to_char(timestamptz, text) -> text; to_char(interval, text) -> text; \
         to_char(int4, text) -> text; to_char(int8, text) -> text; to_char(numeric, text) -> text; \
         to_char(float4, text) -> text; to_char(float8, text) -> text",
        Stable,
        to_char,
    ),
    builtin("to_number(text, text) -> numeric", Stable, |c| {
        if c.text(1).is_empty() {
            Ok(Value::Null)
        } else {
            to_char::to_number(c.text(0), &*c.number_format(1)?, c.types)
        }
    }),
    builtin("to_date(text, text) -> date", Stable, |c| {
        to_char::parse_datetime(c.text(0), &*c.date_format(1)?).and_then(|moment| {
            cast(&Value::Timestamp(moment.local), &Type::TIMESTAMP, &Type::Date, CastKind::Explicit, c.types)
        })
    }),
    builtin("to_timestamp(text, text) -> timestamptz", Stable, to_timestamp),
    builtin("to_timestamp(float8) -> timestamptz", Immutable, to_timestamp),
    NOW,
    builtin(
        "date_part(text, timestamp) -> float8; date_part(text, date) -> float8; date_part(text, time) -> float8; \
         date_part(text, interval) -> float8",
        Immutable,
        |c| {
            datetime_argument(c, 1)
                .and_then(|moment| Ok(extract_f64(c.text(0), moment)?.map_or(Value::Null, Value::Float8)))
        },
    ),
    builtin("date_part(text, timestamptz) -> float8", Stable, |c| {
        datetime_argument(c, 1)
            .and_then(|moment| Ok(extract_f64(c.text(0), moment)?.map_or(Value::Null, Value::Float8)))
    }),
    builtin(
        "extract(text, timestamp) -> numeric; extract(text, date) -> numeric; extract(text, time) -> numeric; \
         extract(text, interval) -> numeric",
        Immutable,
        |c| {
            datetime_argument(c, 1)
                .and_then(|moment| Ok(extract(c.text(0), moment)?.map_or(Value::Null, Value::Numeric)))
        },
    ),
    builtin("extract(text, timestamptz) -> numeric", Stable, |c| {
        datetime_argument(c, 1).and_then(|moment| Ok(extract(c.text(0), moment)?.map_or(Value::Null, Value::Numeric)))
    }),
    builtin("date_trunc(text, timestamp) -> timestamp; date_trunc(text, interval) -> interval", Immutable, date_trunc),
    builtin(
        "date_trunc(text, timestamptz, text) -> timestamptz; date_trunc(text, timestamptz) -> timestamptz",
        Stable,
        date_trunc,
    ),
    builtin("age(timestamp, timestamp) -> interval; age(timestamptz, timestamptz) -> interval", Immutable, age),
    builtin("age(timestamp) -> interval; age(timestamptz) -> interval", Stable, age),
    builtin("make_date(year int4, month int4, day int4) -> date", Immutable, |c| {
        datetime::make_date(c.int(0) as i32, c.int(1) as i32, c.int(2) as i32).map(Value::Date)
    }),
    builtin("make_time(hour int4, min int4, sec float8) -> time", Immutable, |c| {
        make_time(c.int(0), c.int(1), c.float(2)).map(Value::Time)
    }),
    builtin(
        "make_timestamp(year int4, month int4, mday int4, hour int4, min int4, sec float8) -> timestamp",
        Immutable,
        make_timestamp,
    ),
    builtin(
        "make_interval(years int4 = 0, months int4 = 0, weeks int4 = 0, days int4 = 0, hours int4 = 0, \
         mins int4 = 0, secs float8 = 0) -> interval",
        Immutable,
        make_interval,
    ),
    builtin(
        "timezone(text, timestamp) -> timestamptz; timezone(text, timestamptz) -> timestamp; \
         timezone(interval, timestamp) -> timestamptz; timezone(interval, timestamptz) -> timestamp",
        Immutable,
        at_time_zone,
    ),
    builtin(
        "date_bin(interval, timestamp, timestamp) -> timestamp; \
         date_bin(interval, timestamptz, timestamptz) -> timestamptz",
        Immutable,
        date_bin,
    ),
    builtin(
        "make_timestamptz(year int4, month int4, mday int4, hour int4, min int4, sec float8, \
         timezone text?) -> timestamptz",
        Stable,
        make_timestamptz,
    ),
    builtin(
        "isfinite(date) -> bool; isfinite(timestamp) -> bool; isfinite(timestamptz) -> bool; \
         isfinite(interval) -> bool",
        Immutable,
        |c| Ok(Value::Bool(is_finite(c.arg(0)))),
    ),
    builtin(
        "overlaps(timestamptz, timestamptz, timestamptz, timestamptz) -> bool; \
         overlaps(timestamp, timestamp, timestamp, timestamp) -> bool; \
         overlaps(timestamp, interval, timestamp, interval) -> bool; \
         overlaps(timestamp, timestamp, timestamp, interval) -> bool; \
         overlaps(timestamp, interval, timestamp, timestamp) -> bool; overlaps(time, time, time, time) -> bool; \
         overlaps(time, interval, time, interval) -> bool; overlaps(time, time, time, interval) -> bool; \
         overlaps(time, interval, time, time) -> bool",
        Immutable,
        overlaps,
    )
    .takes_nulls(),
    builtin(
        "overlaps(timestamptz, interval, timestamptz, interval) -> bool; \
         overlaps(timestamptz, timestamptz, timestamptz, interval) -> bool; \
         overlaps(timestamptz, interval, timestamptz, timestamptz) -> bool",
        Stable,
        overlaps,
    )
    .takes_nulls(),
    builtin("justify_days(interval) -> interval", Immutable, |c| map_interval(c, Interval::justify_days)),
    builtin("justify_hours(interval) -> interval", Immutable, |c| map_interval(c, Interval::justify_hours)),
    builtin("justify_interval(interval) -> interval", Immutable, |c| map_interval(c, Interval::justify_interval)),
];

/// Now, in the session's zone, as a value of another type.
pub(crate) fn local_now(call: &Call<'_>, ty: &Type) -> Result<Value> {
    let now = Value::Timestamptz(call.types.now);
    cast(&now, &Type::TIMESTAMPTZ, ty, CastKind::Explicit, call.types)
}

fn datetime_argument<'a>(call: &'a Call<'_>, index: usize) -> Result<Moment<'a>> {
    match &call.args[index] {
        Value::Date(days) => Ok(Moment::Date(*days)),
        Value::Time(micros) => Ok(Moment::Time(*micros)),
        Value::Timestamp(micros) => Ok(Moment::Timestamp(*micros)),
        Value::Timestamptz(micros) => Ok(Moment::Timestamptz(*micros, &call.types.zone)),
        Value::Interval(interval) => Ok(Moment::Interval(*interval)),
        _ => Err(Error::internal("extract from a value that is no time")),
    }
}

fn date_trunc(call: &Call<'_>) -> Result<Value> {
    let unit = call.text(0);
    match &call.args[1] {
        Value::Timestamp(micros) => trunc_timestamp(unit, *micros).map(Value::Timestamp),
        Value::Timestamptz(micros) => {
            let named = call.optional_arg(2).map(|_| call.zone(2)).transpose()?;
            trunc_timestamptz(unit, *micros, named.as_deref().unwrap_or(&call.types.zone)).map(Value::Timestamptz)
        }
        Value::Interval(interval) => trunc_interval(unit, *interval).map(Value::Interval),
        _ => Err(Error::internal("date_trunc of a value that is no time")),
    }
}

/// Ages count in the session's calendar.
fn age(call: &Call<'_>) -> Result<Value> {
    let zone = &call.types.zone;
    let local = |value: &Value| match value {
        Value::Timestamptz(micros) => utc_to_local(*micros, zone),
        Value::Timestamp(micros) => *micros,
        _ => 0,
    };
    let (from, to) = match call.args {
        [one] => {
            let (today, _) = split_timestamp(utc_to_local(call.types.now, zone));
            (datetime::date_to_timestamp(today)?, local(one))
        }
        [left, right] => (local(left), local(right)),
        _ => return Ok(Value::Null),
    };
    if datetime::is_infinite(from) || datetime::is_infinite(to) {
        return datetime::interval_from_difference(from, to).map(Value::Interval);
    }
    Ok(Value::Interval(datetime::age(from, to)))
}

fn make_time(hour: i64, minute: i64, second: f64) -> Result<i64> {
    let time = || (hour * 3_600 + minute * 60) * 1_000_000 + (second * 1e6).round() as i64;
    if !(0..=24).contains(&hour)
        || !(0..60).contains(&minute)
        || !(0.0..=60.0).contains(&second)
        || time() > datetime::DAY
    {
        return Err(Error::new(
            SqlState::DATETIME_FIELD_OVERFLOW,
            format!("time field value out of range: {hour}:{minute:02}:{second:02}"),
        ));
    }
    Ok(time())
}

fn make_timestamp(call: &Call<'_>) -> Result<Value> {
    let days = datetime::make_date(call.int(0) as i32, call.int(1) as i32, call.int(2) as i32)?;
    let time = make_time(call.int(3), call.int(4), call.float(5))?;
    let local = datetime::date_to_timestamp(days)?.checked_add(time).and_then(datetime::check_timestamp);
    local.map(Value::Timestamp).ok_or_else(datetime::timestamp_out_of_range)
}

fn make_interval(call: &Call<'_>) -> Result<Value> {
    let (months, days) = (call.int(0) * 12 + call.int(1), call.int(2) * 7 + call.int(3));
    let fraction = (call.float(6) * 1e6).round_ties_even();
    let micros = (i128::from(call.int(4) * 3_600 + call.int(5) * 60) * 1_000_000).saturating_add(fraction as i128);
    match (months.try_into(), days.try_into(), micros.try_into()) {
        (Ok(months), Ok(days), Ok(micros)) if !fraction.is_nan() => Ok(Interval::new(months, days, micros).into()),
        _ => Err(datetime::interval_out_of_range()),
    }
}

/// `value AT TIME ZONE zone`; the zone is the first argument.
fn at_time_zone(call: &Call<'_>) -> Result<Value> {
    let zone = match &call.args[0] {
        Value::Interval(interval) if interval.months != 0 || interval.days != 0 => {
            let shown = Value::Interval(*interval).to_text(call.types);
            let message = format!("interval time zone \"{shown}\" must not include months or days");
            return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, message));
        }
        Value::Interval(interval) => &Zone::unnamed((interval.micros / 1_000_000) as i32)?,
        _ => &*call.zone(0)?,
    };
    match &call.args[1] {
        Value::Timestamp(micros) => local_to_utc(*micros, zone).map(Value::Timestamptz),
        Value::Timestamptz(micros) => Ok(Value::Timestamp(utc_to_local(*micros, zone))),
        other => Ok(other.clone()),
    }
}

/// Whether a date, timestamp or interval is finite. Values of other types count as finite.
pub fn is_finite(value: &Value) -> bool {
    match value {
        Value::Date(days) => !datetime::is_infinite_date(*days),
        Value::Timestamp(micros) | Value::Timestamptz(micros) => !datetime::is_infinite(*micros),
        Value::Interval(interval) => !interval.is_infinite(),
        _ => true,
    }
}

fn map_interval(call: &Call<'_>, change: impl Fn(Interval) -> Result<Interval>) -> Result<Value> {
    match call.args.first() {
        Some(Value::Interval(interval)) => change(*interval).map(Value::Interval),
        _ => Ok(Value::Null),
    }
}

/// `to_timestamp(text, format)`, or of seconds since 1970.
fn to_timestamp(call: &Call<'_>) -> Result<Value> {
    if call.args.len() == 1 {
        match call.float(0) {
            seconds if seconds.is_nan() => {
                return Err(Error::new(SqlState::DATETIME_FIELD_OVERFLOW, "timestamp cannot be NaN"));
            }
            seconds if seconds.is_infinite() => {
                return Ok(Value::Timestamptz(if seconds > 0.0 { i64::MAX } else { i64::MIN }));
            }
            _ => {}
        }
        let micros = call.float(0) * 1e6 - 946_684_800_000_000.0;
        if !micros.is_finite() || micros.abs() > 9e18 {
            return Err(datetime::timestamp_out_of_range());
        }
        return datetime::check_timestamp(micros.round() as i64)
            .map(Value::Timestamptz)
            .ok_or_else(datetime::timestamp_out_of_range);
    }
    let moment = to_char::parse_datetime(call.text(0), &*call.date_format(1)?)?;
    match moment.offset {
        Some(seconds) => local_to_utc(moment.local, &Zone::unnamed(seconds)?).map(Value::Timestamptz),
        None => local_to_utc(moment.local, &call.types.zone).map(Value::Timestamptz),
    }
}

/// `to_char(value, format)`; NULL for infinities of time and for an empty format.
fn to_char(call: &Call<'_>) -> Result<Value> {
    let zone = &call.types.zone;
    let is_time = matches!(call.args[0], Value::Timestamp(_) | Value::Timestamptz(_) | Value::Interval(_));
    if call.text(1).is_empty() {
        return Ok(if is_time { Value::Null } else { text_value("") });
    }
    let number = match &call.args[0] {
        Value::Timestamp(micros) | Value::Timestamptz(micros) if datetime::is_infinite(*micros) => {
            return Ok(Value::Null);
        }
        Value::Timestamp(micros) => {
            return to_char::moment_to_char(*micros, None, &*call.date_format(1)?).map(text_value);
        }
        Value::Timestamptz(micros) => {
            let local = utc_to_local(*micros, zone);
            return to_char::moment_to_char(local, Some((zone, *micros)), &*call.date_format(1)?).map(text_value);
        }
        Value::Interval(interval) if interval.is_infinite() => return Ok(Value::Null),
        Value::Interval(interval) => {
            return to_char::interval_to_char(*interval, &*call.date_format(1)?).map(text_value);
        }
        Value::Float8(number) => NumberToFormat::Float(*number, 15),
        Value::Float4(number) => NumberToFormat::Float(f64::from(*number), 6),
        _ => NumberToFormat::Exact(call.number(0).unwrap_or_default()),
    };
    to_char::number_to_char(&number, &*call.number_format(1)?).map(text_value)
}

/// Whether two periods have a moment in common. Each holds its start and not its end, unless both are one moment; a NULL
/// may be either end, and matters only where the answer depends on it.
fn overlaps(call: &Call<'_>) -> Result<Value> {
    let mut periods = Vec::with_capacity(2);
    for ends in call.args.chunks_exact(2) {
        let end = match &ends[1] {
            length @ Value::Interval(_) if !ends[0].is_null() => {
                arith::eval(ArithOp::Add, &ends[0], length, call.types)?
            }
            Value::Interval(_) => Value::Null,
            end => end.clone(),
        };
        periods.push(match (ends[0].clone(), end) {
            (Value::Null, Value::Null) => return Ok(Value::Null),
            (Value::Null, known) | (known, Value::Null) => (known, None),
            (start, end) if start.compare(&end).is_gt() => (end, Some(start)),
            (start, end) => (start, Some(end)),
        });
    }
    periods.indirect_sort_by(|(left, _), (right, _)| left.compare(right));
    let [(first, end), (second, second_end)] = periods.as_slice() else { return Ok(Value::Null) };
    let known = match end {
        Some(_) if first.compare(second).is_eq() => second_end.is_some().then_some(true),
        Some(end) if second.compare(end).is_lt() => Some(true),
        // PostgreSQL wants to know the end of the later one, too.
        Some(_) => second_end.is_some().then_some(false),
        None => None,
    };
    Ok(known.map_or(Value::Null, Value::Bool))
}

/// `date_bin(stride, source, origin)`: the beginning of the bin that holds the source.
fn date_bin(call: &Call<'_>) -> Result<Value> {
    let (Value::Interval(stride), source, origin) = (&call.args[0], &call.args[1], &call.args[2]) else {
        return Ok(Value::Null);
    };
    let micros = |value: &Value| match value {
        Value::Timestamp(micros) | Value::Timestamptz(micros) => *micros,
        _ => 0,
    };
    let (at, start) = (micros(source), micros(origin));
    if datetime::is_infinite(at) {
        return Ok(source.clone());
    }
    if datetime::is_infinite(start) {
        return Err(Error::new(SqlState::DATETIME_FIELD_OVERFLOW, "origin out of range"));
    }
    if stride.is_infinite() {
        let message = "timestamps cannot be binned into infinite intervals";
        return Err(Error::new(SqlState::DATETIME_FIELD_OVERFLOW, message));
    }
    if stride.months != 0 {
        let message = "timestamps cannot be binned into intervals containing months or years";
        return Err(Error::new(SqlState::FEATURE_NOT_SUPPORTED, message));
    }
    let length = i64::from(stride.days).checked_mul(datetime::DAY).and_then(|days| days.checked_add(stride.micros));
    let length = length.ok_or_else(datetime::interval_out_of_range)?;
    if length <= 0 {
        return Err(Error::new(SqlState::DATETIME_FIELD_OVERFLOW, "stride must be greater than zero"));
    }
    let since = at.checked_sub(start).ok_or_else(datetime::timestamp_out_of_range)?;
    let bin = at
        .checked_sub(since.rem_euclid(length))
        .and_then(datetime::check_timestamp)
        .ok_or_else(datetime::timestamp_out_of_range)?;
    Ok(if matches!(source, Value::Timestamp(_)) { Value::Timestamp(bin) } else { Value::Timestamptz(bin) })
}

/// `make_timestamptz(year, month, day, hour, minute, second [, zone])`
fn make_timestamptz(call: &Call<'_>) -> Result<Value> {
    let Value::Timestamp(local) = make_timestamp(call)? else { return Ok(Value::Null) };
    let zone = match call.optional_arg(6).and_then(Value::as_str) {
        Some(zone) => Zone::of_timestamp(zone)?,
        None => call.types.zone.clone(),
    };
    local_to_utc(local, &zone).map(Value::Timestamptz)
}

/// An instant as `timeofday` writes it.
pub fn time_of_day(micros: i64, zone: &Zone) -> Result<Value> {
    let format = DateFormat::parse("Dy Mon DD HH24:MI:SS.US YYYY TZ")?;
    to_char::moment_to_char(utc_to_local(micros, zone), Some((zone, micros)), &format).map(text_value)
}
