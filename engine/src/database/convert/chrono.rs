//! Dates and times of `chrono`.

use super::{DAY, EPOCH, Value, from_value, interval, into_value, length, to_unix};
use crate::IntoValue;
use crate::sql::types::Type;
use chrono::{DateTime, Datelike as _, FixedOffset, NaiveDate, NaiveDateTime, NaiveTime, TimeDelta, TimeZone, Utc};

/// The number that chrono gives to 2000-01-01.
const FIRST_DAY: i32 = 730_120;

fn instant(micros: i64) -> Option<DateTime<Utc>> {
    DateTime::from_timestamp_micros(to_unix(micros)?)
}

impl<Zone: TimeZone> IntoValue for DateTime<Zone> {
    fn into_value(self) -> Value {
        Value::Timestamptz(self.timestamp_micros() - EPOCH)
    }

    fn sql_type() -> Type {
        Type::TIMESTAMPTZ
    }
}

into_value! {
    NaiveDate => Date, |date| Value::Date(date.num_days_from_ce() - FIRST_DAY);
    // A leap second would lie beyond 24:00.
    NaiveTime => TIME, |time| Value::Time((time - NaiveTime::MIN).num_microseconds().unwrap_or(DAY).min(DAY));
    NaiveDateTime => TIMESTAMP, |time| Value::Timestamp(time.and_utc().timestamp_micros() - EPOCH);
    TimeDelta => INTERVAL, |delta| {
        interval(i128::from(delta.num_seconds()) * 1_000_000_000 + i128::from(delta.subsec_nanos()))
    };
}

from_value! {
    NaiveDate: Value::Date(days) => NaiveDate::from_num_days_from_ce_opt(days.checked_add(FIRST_DAY)?);
    NaiveTime: Value::Time(micros @ ..DAY) => Some(NaiveTime::MIN + TimeDelta::microseconds(micros));
    NaiveDateTime: Value::Timestamp(micros) => Some(instant(micros)?.naive_utc());
    DateTime<Utc>: Value::Timestamptz(micros) => instant(micros);
    DateTime<FixedOffset>: Value::Timestamptz(micros) => Some(instant(micros)?.fixed_offset());
    TimeDelta: Value::Interval(interval) => length(interval).map(TimeDelta::microseconds);
}
