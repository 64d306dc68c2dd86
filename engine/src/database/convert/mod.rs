//! Types of other crates as parameters and columns, each behind the feature of the crate's name, and the wrapper
//! `Json`.
//!
//! SQL counts microseconds from the year 2000, the crates count nanoseconds from 1970; digits below a microsecond are
//! dropped.
//!
//! Invariant: a value that the Rust type cannot hold (infinity, a month as a duration, a 30th digit) is an error, never rounded.

// Each crate has a file. This one has the times of the standard library and the arithmetic that all share.

#[cfg(feature = "chrono")]
mod chrono;
#[cfg(feature = "jiff")]
mod jiff;
mod net;
#[cfg(feature = "rust_decimal")]
mod rust_decimal;
mod serde;
#[cfg(feature = "serde_json")]
mod serde_json;
#[cfg(feature = "time")]
mod time;
#[cfg(feature = "uuid")]
mod uuid;

// The crate's root does not export it: there it would clash with `sql::types::Json` in programs that import both with
// `*`.
#[cfg(feature = "serde_json")]
pub use self::serde_json::Json;

use super::from_value::from_value;
use super::into_value::into_value;
use crate::sql::types::datetime::{DAY, UNIX_EPOCH_DAYS, is_infinite};
use crate::sql::types::{Interval, Value};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

/// Microseconds from 1970 to 2000.
const PG_EPOCH_UNIX_MICROS: i64 = UNIX_EPOCH_DAYS as i64 * DAY;

/// Converts nanoseconds since 1970 to SQL's timestamp. A value out of range stays finite, so that the range check
/// refuses it.
fn from_unix(nanos: i128) -> i64 {
    i64::try_from(nanos.div_euclid(1000) - i128::from(PG_EPOCH_UNIX_MICROS)).unwrap_or(i64::MAX - 1)
}

/// Microseconds since 1970 for SQL's timestamp.
fn to_unix(micros: i64) -> Option<i64> {
    micros.checked_add(PG_EPOCH_UNIX_MICROS).filter(|_| !is_infinite(micros))
}

/// The interval of this many nanoseconds. One that is too long is passed as text, whose parser reports the overflow.
fn interval_from_nanos(nanos: i128) -> Value {
    let micros = nanos / 1000;
    match i64::try_from(micros) {
        Ok(micros) => Interval::new(0, 0, micros).into(),
        Err(_) => format!("{micros} microseconds").into(),
    }
}

/// Microseconds of an interval, with days of 24 hours. Months have no fixed length.
fn interval_micros(interval: Interval) -> Option<i64> {
    i64::from(interval.days).checked_mul(DAY)?.checked_add(interval.micros).filter(|_| interval.months == 0)
}

into_value! {
    Duration => INTERVAL, |duration| interval_from_nanos(duration.as_nanos().cast_signed());
    SystemTime => TIMESTAMPTZ, |time| Value::Timestamptz(from_unix(match time.duration_since(UNIX_EPOCH) {
        Ok(after) => after.as_nanos().cast_signed(),
        Err(before) => -before.duration().as_nanos().cast_signed(),
    }));
}

from_value! {
    Duration: Value::Interval(interval) => interval_micros(interval)?.try_into().ok().map(Duration::from_micros);
    SystemTime: Value::Timestamptz(micros) => match to_unix(micros)? {
        after @ 0.. => UNIX_EPOCH.checked_add(Duration::from_micros(after.unsigned_abs())),
        before => UNIX_EPOCH.checked_sub(Duration::from_micros(before.unsigned_abs())),
    };
}
