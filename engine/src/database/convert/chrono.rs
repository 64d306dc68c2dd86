//! Dates and times of `chrono`.

use super::{DAY, PG_EPOCH_UNIX_MICROS, Value, from_value, interval_from_nanos, interval_micros, into_value, to_unix};
use crate::IntoValue;
use crate::sql::types::Type;
use chrono::{DateTime, Datelike as _, FixedOffset, NaiveDate, NaiveDateTime, NaiveTime, TimeDelta, TimeZone, Utc};

/// The number that chrono gives to 2000-01-01.
const PG_EPOCH_DAY_NUMBER: i32 = 730_120;

fn instant(micros: i64) -> Option<DateTime<Utc>> {
    DateTime::from_timestamp_micros(to_unix(micros)?)
}

impl<Zone: TimeZone> IntoValue for DateTime<Zone> {
    fn into_value(self) -> Value {
        Value::Timestamptz(self.timestamp_micros() - PG_EPOCH_UNIX_MICROS)
    }

    fn sql_type() -> Type {
        Type::TIMESTAMPTZ
    }
}

into_value! {
    NaiveDate => Date, |date| Value::Date(date.num_days_from_ce() - PG_EPOCH_DAY_NUMBER);
    // A leap second would lie beyond 24:00.
    NaiveTime => TIME, |time| Value::Time((time - NaiveTime::MIN).num_microseconds().unwrap_or(DAY).min(DAY));
    NaiveDateTime => TIMESTAMP, |time| Value::Timestamp(time.and_utc().timestamp_micros() - PG_EPOCH_UNIX_MICROS);
    TimeDelta => INTERVAL, |delta| {
        interval_from_nanos(i128::from(delta.num_seconds()) * 1_000_000_000 + i128::from(delta.subsec_nanos()))
    };
}

from_value! {
    NaiveDate: Value::Date(days) => NaiveDate::from_num_days_from_ce_opt(days.checked_add(PG_EPOCH_DAY_NUMBER)?);
    NaiveTime: Value::Time(micros @ ..DAY) => Some(NaiveTime::MIN + TimeDelta::microseconds(micros));
    NaiveDateTime: Value::Timestamp(micros) => Some(instant(micros)?.naive_utc());
    DateTime<Utc>: Value::Timestamptz(micros) => instant(micros);
    DateTime<FixedOffset>: Value::Timestamptz(micros) => Some(instant(micros)?.fixed_offset());
    TimeDelta: Value::Interval(interval) => interval_micros(interval).map(TimeDelta::microseconds);
}
