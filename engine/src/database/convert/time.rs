//! Dates and times of the crate `time`.

use super::{DAY, Value, from_unix, from_value, interval_from_nanos, interval_micros, into_value, to_unix};
use crate::sql::types::datetime::EPOCH_JULIAN;
use time::{Date, Duration, OffsetDateTime, PrimitiveDateTime, Time};

fn instant(micros: i64) -> Option<OffsetDateTime> {
    OffsetDateTime::from_unix_timestamp_nanos(i128::from(to_unix(micros)?) * 1000).ok()
}

into_value! {
    Date => Date, |date| Value::Date(date.to_julian_day() - EPOCH_JULIAN);
    Time => TIME, |time| Value::Time((time - Time::MIDNIGHT).whole_microseconds() as i64);
    PrimitiveDateTime => TIMESTAMP, |time| Value::Timestamp(from_unix(time.assume_utc().unix_timestamp_nanos()));
    OffsetDateTime => TIMESTAMPTZ, |time| Value::Timestamptz(from_unix(time.unix_timestamp_nanos()));
    Duration => INTERVAL, |duration| interval_from_nanos(duration.whole_nanoseconds());
}

from_value! {
    Date: Value::Date(days) => Date::from_julian_day(days.checked_add(EPOCH_JULIAN)?).ok();
    Time: Value::Time(micros @ ..DAY) => Some(Time::MIDNIGHT + Duration::microseconds(micros));
    PrimitiveDateTime: Value::Timestamp(micros) => instant(micros).map(|utc| utc.date().with_time(utc.time()));
    OffsetDateTime: Value::Timestamptz(micros) => instant(micros);
    Duration: Value::Interval(interval) => interval_micros(interval).map(Duration::microseconds);
}
