//! Dates and times of `jiff`.

use super::{DAY, Interval, Value, from_unix, from_value, interval_from_nanos, interval_micros, into_value, to_unix};
use crate::sql::types::datetime::{HOUR, MINUTE, SECOND};
use jiff::civil::{Date, DateTime, Time, date};
use jiff::{SignedDuration, Span, Timestamp, Zoned};

const PG_EPOCH_DATE: Date = date(2000, 1, 1);
const PG_EPOCH_DATETIME: DateTime = PG_EPOCH_DATE.at(0, 0, 0, 0);

/// jiff's 20,000 years fit in 64 bits of microseconds, and so does the sum of all units of a span.
fn micros(duration: SignedDuration) -> i64 {
    duration.as_nanos().div_euclid(1000) as i64
}

fn interval_from_span(span: Span) -> Interval {
    let seconds = i64::from(span.get_hours()) * HOUR + span.get_minutes() * MINUTE + span.get_seconds() * SECOND;
    let fraction = span.get_milliseconds() * 1000 + span.get_microseconds() + span.get_nanoseconds() / 1000;
    let months = i32::from(span.get_years()) * 12 + span.get_months();
    Interval::new(months, span.get_weeks() * 7 + span.get_days(), seconds + fraction)
}

/// All units of a span have one sign; those of an interval need not.
fn to_span(Interval { months, days, micros }: Interval) -> Option<Span> {
    let parts = [months.into(), days.into(), micros];
    if parts.iter().any(|part| *part < 0) && parts.iter().any(|part| *part > 0) {
        return None;
    }
    let span = Span::new().try_years(months / 12).ok()?.months(months % 12).try_days(days).ok()?;
    let span = span.try_hours(micros / HOUR).ok()?.minutes(micros % HOUR / MINUTE).seconds(micros % MINUTE / SECOND);
    Some(span.microseconds(micros % SECOND))
}

into_value! {
    Date => Date, |date| Value::Date((micros(date.duration_since(PG_EPOCH_DATE)) / DAY) as i32);
    Time => TIME, |time| Value::Time(micros(time.duration_since(Time::MIN)));
    DateTime => TIMESTAMP, |time| Value::Timestamp(micros(time.duration_since(PG_EPOCH_DATETIME)));
    Timestamp => TIMESTAMPTZ, |time| Value::Timestamptz(from_unix(time.as_nanosecond()));
    Zoned => TIMESTAMPTZ, |time| Value::Timestamptz(from_unix(time.timestamp().as_nanosecond()));
    SignedDuration => INTERVAL, |duration| interval_from_nanos(duration.as_nanos());
    Span => INTERVAL, |span| interval_from_span(span).into();
}

from_value! {
    Date: Value::Date(days) => PG_EPOCH_DATE.checked_add(Span::new().try_days(days).ok()?).ok();
    Time: Value::Time(micros) => Time::MIN.checked_add(SignedDuration::from_micros(micros)).ok();
    DateTime: Value::Timestamp(micros) => PG_EPOCH_DATETIME.checked_add(SignedDuration::from_micros(micros)).ok();
    Timestamp: Value::Timestamptz(micros) => Timestamp::from_microsecond(to_unix(micros)?).ok();
    SignedDuration: Value::Interval(interval) => interval_micros(interval).map(SignedDuration::from_micros);
    Span: Value::Interval(interval) => to_span(interval);
}
