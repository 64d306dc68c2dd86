//! Functions of dates and times.

use super::to_char::{self, Digits};
use super::{Call, text_value};
use quorate_planner::plan::TimeFn;
use quorate_types::arith::{self, ArithOp};
use quorate_types::datetime::{
    self, Moment, extract, extract_f64, local_to_utc, split_timestamp, trunc_interval, trunc_timestamp,
    trunc_timestamptz, utc_to_local,
};
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{CastKind, Interval, Type, Value, Zone, cast};

pub fn call(function: TimeFn, call: &Call<'_>) -> Result<Value> {
    use TimeFn as F;
    let env = call.env;
    let now = env.types.now;
    match function {
        F::Now => Ok(Value::Timestamptz(now)),
        F::StatementTimestamp => Ok(Value::Timestamptz(env.statement_time)),
        F::ClockTimestamp => Ok(Value::Timestamptz(env.clock())),
        F::TimeOfDay => Ok(text_value(Value::Timestamptz(env.clock()).to_text(&env.types))),
        F::CurrentDate => local_now(call, &Type::Date),
        F::CurrentTime => local_now(call, &Type::TIME),
        F::LocalTimestamp => Ok(Value::Timestamp(utc_to_local(now, &env.types.zone))),
        F::DatePart => {
            moment(call, 1).and_then(|moment| Ok(extract_f64(call.text(0), moment)?.map_or(Value::Null, Value::Float8)))
        }
        F::Extract => {
            moment(call, 1).and_then(|moment| Ok(extract(call.text(0), moment)?.map_or(Value::Null, Value::Numeric)))
        }
        F::DateTrunc => date_trunc(call),
        F::Age => age(call),
        F::MakeDate => datetime::make_date(call.int(0) as i32, call.int(1) as i32, call.int(2) as i32).map(Value::Date),
        F::MakeTime => make_time(call.int(0), call.int(1), call.float(2)).map(Value::Time),
        F::MakeTimestamp => make_timestamp(call),
        F::MakeInterval => Ok(make_interval(call)),
        F::AtTimeZone => at_time_zone(call),
        F::IsFinite => Ok(Value::Bool(is_finite(call.arg(0)))),
        F::JustifyDays => interval(call, Interval::justify_days),
        F::JustifyHours => interval(call, Interval::justify_hours),
        F::JustifyInterval => interval(call, Interval::justify_interval),
        F::ToChar => to_char(call),
        F::ToNumber => {
            to_char::to_number(call.text(0), call.text(1), &env.types).map(|number| number.unwrap_or(Value::Null))
        }
        F::ToDate => to_char::read_moment(call.text(0), call.text(1)).and_then(|moment| {
            cast(&Value::Timestamp(moment.local), &Type::TIMESTAMP, &Type::Date, CastKind::Explicit, &env.types)
        }),
        F::DateBin => date_bin(call),
        F::Overlaps => overlaps(call),
        F::MakeTimestamptz => make_timestamptz(call),
        F::ToTimestamp => to_timestamp(call),
    }
}

/// Now, in the session's zone, as a value of another type.
fn local_now(call: &Call<'_>, ty: &Type) -> Result<Value> {
    let now = Value::Timestamptz(call.env.types.now);
    cast(&now, &Type::TIMESTAMPTZ, ty, CastKind::Explicit, &call.env.types)
}

fn moment<'a>(call: &'a Call<'_>, index: usize) -> Result<Moment<'a>> {
    match &call.args[index] {
        Value::Date(days) => Ok(Moment::Date(*days)),
        Value::Time(micros) => Ok(Moment::Time(*micros)),
        Value::Timestamp(micros) => Ok(Moment::Timestamp(*micros)),
        Value::Timestamptz(micros) => Ok(Moment::Timestamptz(*micros, &call.env.types.zone)),
        Value::Interval(interval) => Ok(Moment::Interval(*interval)),
        _ => Err(Error::internal("extract from a value that is no time")),
    }
}

fn date_trunc(call: &Call<'_>) -> Result<Value> {
    let unit = call.text(0);
    match &call.args[1] {
        Value::Timestamp(micros) => trunc_timestamp(unit, *micros).map(Value::Timestamp),
        Value::Timestamptz(micros) => {
            let zone = match call.given(2) {
                Some(zone) => Zone::by_name(zone.as_str().unwrap_or_default())?,
                None => call.env.types.zone.clone(),
            };
            trunc_timestamptz(unit, *micros, &zone).map(Value::Timestamptz)
        }
        Value::Interval(interval) => trunc_interval(unit, *interval).map(Value::Interval),
        _ => Err(Error::internal("date_trunc of a value that is no time")),
    }
}

/// Ages count in the session's calendar.
fn age(call: &Call<'_>) -> Result<Value> {
    let zone = &call.env.types.zone;
    let local = |value: &Value| match value {
        Value::Timestamptz(micros) => utc_to_local(*micros, zone),
        Value::Timestamp(micros) => *micros,
        _ => 0,
    };
    let interval = match call.args {
        [one] => {
            let (today, _) = split_timestamp(utc_to_local(call.env.types.now, zone));
            datetime::age(datetime::date_to_timestamp(today)?, local(one))
        }
        [left, right] => datetime::age(local(left), local(right)),
        _ => return Ok(Value::Null),
    };
    Ok(Value::Interval(interval))
}

fn make_time(hour: i64, minute: i64, second: f64) -> Result<i64> {
    if !(0..=24).contains(&hour) || !(0..60).contains(&minute) || !(0.0..=60.0).contains(&second) {
        return Err(Error::new(
            SqlState::DATETIME_FIELD_OVERFLOW,
            format!("time field value out of range: {hour}:{minute:02}:{second:02}"),
        ));
    }
    Ok((hour * 3_600 + minute * 60) * 1_000_000 + (second * 1e6).round() as i64)
}

fn make_timestamp(call: &Call<'_>) -> Result<Value> {
    let days = datetime::make_date(call.int(0) as i32, call.int(1) as i32, call.int(2) as i32)?;
    let time = make_time(call.int(3), call.int(4), call.float(5))?;
    Ok(Value::Timestamp(datetime::date_to_timestamp(days)? + time))
}

fn make_interval(call: &Call<'_>) -> Value {
    let part = |index: usize| call.int(index).clamp(i64::from(i32::MIN) / 12, i64::from(i32::MAX) / 12);
    let months = part(0) * 12 + part(1);
    let days = part(2) * 7 + part(3);
    let micros = (part(4) * 3_600 + part(5) * 60) * 1_000_000 + (call.float(6) * 1e6).round() as i64;
    Value::Interval(Interval::new(months as i32, days as i32, micros))
}

/// `value AT TIME ZONE zone`; the zone is the first argument.
fn at_time_zone(call: &Call<'_>) -> Result<Value> {
    let zone = match &call.args[0] {
        Value::Interval(interval) if interval.months != 0 || interval.days != 0 => {
            let shown = Value::Interval(*interval).to_text(&call.env.types);
            let message = format!("interval time zone \"{shown}\" must not include months or days");
            return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, message));
        }
        Value::Interval(interval) => Zone::fixed((interval.micros / 1_000_000) as i32)?,
        _ => Zone::by_name(call.text(0))?,
    };
    match &call.args[1] {
        Value::Timestamp(micros) => local_to_utc(*micros, &zone).map(Value::Timestamptz),
        Value::Timestamptz(micros) => Ok(Value::Timestamp(utc_to_local(*micros, &zone))),
        other => Ok(other.clone()),
    }
}

fn is_finite(value: &Value) -> bool {
    match value {
        Value::Date(days) => !datetime::is_infinite_date(*days),
        Value::Timestamp(micros) | Value::Timestamptz(micros) => !datetime::is_infinite(*micros),
        _ => true,
    }
}

fn interval(call: &Call<'_>, change: impl Fn(Interval) -> Result<Interval>) -> Result<Value> {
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
        return Ok(Value::Timestamptz(micros.round() as i64));
    }
    let moment = to_char::read_moment(call.text(0), call.text(1))?;
    match moment.offset {
        Some(seconds) => local_to_utc(moment.local, &Zone::fixed(seconds)?).map(Value::Timestamptz),
        None => local_to_utc(moment.local, &call.env.types.zone).map(Value::Timestamptz),
    }
}

/// `to_char(value, format)`; NULL for infinities of time and for an empty format.
fn to_char(call: &Call<'_>) -> Result<Value> {
    let (format, zone) = (call.text(1), &call.env.types.zone);
    let is_time = matches!(call.args[0], Value::Timestamp(_) | Value::Timestamptz(_) | Value::Interval(_));
    if format.is_empty() {
        return Ok(if is_time { Value::Null } else { text_value("") });
    }
    let number = match &call.args[0] {
        Value::Timestamp(micros) | Value::Timestamptz(micros) if datetime::is_infinite(*micros) => {
            return Ok(Value::Null);
        }
        Value::Timestamp(micros) => return to_char::moment_to_char(*micros, None, format).map(text_value),
        Value::Timestamptz(micros) => {
            let local = utc_to_local(*micros, zone);
            return to_char::moment_to_char(local, Some((zone, *micros)), format).map(text_value);
        }
        Value::Interval(interval) => return to_char::interval_to_char(*interval, format).map(text_value),
        Value::Float8(number) => Digits::Float(*number, 15),
        Value::Float4(number) => Digits::Float(f64::from(*number), 6),
        _ => Digits::Exact(call.number(0).unwrap_or_default()),
    };
    to_char::number_to_char(&number, format).map(text_value)
}

/// `date_bin(stride, source, origin)`: the beginning of the bin that holds the source.
/// Whether two periods have a moment in common. Each holds its start and not its end, unless both are one moment; a NULL
/// may be either end, and matters only where the answer depends on it.
fn overlaps(call: &Call<'_>) -> Result<Value> {
    let mut periods = Vec::with_capacity(2);
    for ends in call.args.chunks_exact(2) {
        let end = match &ends[1] {
            length @ Value::Interval(_) if !ends[0].is_null() => {
                arith::eval(ArithOp::Add, &ends[0], length, &call.env.types)?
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
    periods.sort_by(|(left, _), (right, _)| left.compare(right));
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
    let bin = start + since.div_euclid(length) * length;
    Ok(if matches!(source, Value::Timestamp(_)) { Value::Timestamp(bin) } else { Value::Timestamptz(bin) })
}

/// `make_timestamptz(year, month, day, hour, minute, second [, zone])`
fn make_timestamptz(call: &Call<'_>) -> Result<Value> {
    let Value::Timestamp(local) = make_timestamp(call)? else { return Ok(Value::Null) };
    let zone = match call.given(6).and_then(Value::as_str) {
        Some(zone) => Zone::by_name(zone)?,
        None => call.env.types.zone.clone(),
    };
    local_to_utc(local, &zone).map(Value::Timestamptz)
}
