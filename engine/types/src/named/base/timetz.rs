//! `time with time zone`: a time of day with an offset from UTC.
//!
//! ```text
//!  stored   bytea: microseconds in UTC as an i64, seconds west of UTC as an i32; big-endian, signs flipped
//!  binary   microseconds of the local time as an i64, seconds west of UTC as an i32
//! ```

use super::{BaseCast, BaseType, TypmodSpec};
use crate::datetime::{self, DAY, SECOND};
use crate::error::{Error, Result, SqlState};
use crate::io::binary::malformed_binary_error;
use crate::{CastKind, TextStyle, Type, TypeContext, Value, Zone, oid};

const TIMETZ_OID: u32 = 1_266;
/// Offsets are less than 16 hours.
const OFFSET_LIMIT_SECONDS: u32 = 16 * 3_600;

/// A time of day with an offset.
pub static TIMETZ: BaseType = BaseType {
    oid: TIMETZ_OID,
    array_oid: 1_270,
    name: "timetz",
    spelling: ("time", " with time zone"),
    category: 'D',
    is_preferred: false,
    length: 12,
    needs_session: true,
    stored: Type::Bytea,
    parse,
    write: |value, _, out| TimeTz::of(value).write(out),
    send: |value, out| {
        let time = TimeTz::of(value);
        out.extend(time.micros.to_be_bytes());
        out.extend((-time.offset).to_be_bytes());
    },
    receive: |bytes| decode_binary(bytes).map(TimeTz::value).ok_or_else(malformed_binary_error),
    modifier: Some(TypmodSpec {
        read: |digits| Type::TIME.with_modifiers(&[digits]).map(|ty| ty.typmod()),
        fit: |value, digits, _| {
            let time = TimeTz::of(&value);
            Ok(TimeTz { micros: datetime::round_micros(time.micros, digits.min(6) as u8), ..time }.value())
        },
    }),
    casts: &[
        BaseCast { from: oid::TIME, to: TIMETZ_OID, kind: CastKind::Implicit, convert: Some(cast_to_timetz) },
        BaseCast { from: oid::TIMESTAMPTZ, to: TIMETZ_OID, kind: CastKind::Assignment, convert: Some(cast_to_timetz) },
        BaseCast {
            from: TIMETZ_OID,
            to: oid::TIME,
            kind: CastKind::Assignment,
            convert: Some(|value, _, _| Ok(Value::Time(TimeTz::of(value).micros))),
        },
    ],
};

/// A value of the type.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct TimeTz {
    /// The local time, since midnight.
    pub micros: i64,
    /// Seconds east of UTC.
    pub offset: i32,
}

impl TimeTz {
    /// Reads a stored value.
    pub fn of(value: &Value) -> TimeTz {
        let Value::Bytea(bytes) = value else { return TimeTz::default() };
        let (Some(utc), Some(west)) = (bytes.first_chunk(), bytes.last_chunk()) else { return TimeTz::default() };
        let offset = (i32::from_be_bytes(*west) ^ i32::MIN).wrapping_neg();
        TimeTz { micros: (i64::from_be_bytes(*utc) ^ i64::MIN).wrapping_add(i64::from(offset) * SECOND), offset }
    }

    /// The time of an instant in a zone.
    pub fn at(instant: i64, zone: &Zone) -> TimeTz {
        let local = datetime::utc_to_local(instant, zone);
        TimeTz { micros: local.rem_euclid(DAY), offset: ((local - instant) / SECOND) as i32 }
    }

    /// Microseconds since midnight in UTC, which may lie outside the day.
    pub fn utc(self) -> i64 {
        self.micros - i64::from(self.offset) * SECOND
    }

    /// The stored value.
    pub fn value(self) -> Value {
        Value::bytea(&[&(self.utc() ^ i64::MIN).to_be_bytes()[..], &(-self.offset ^ i32::MIN).to_be_bytes()].concat())
    }

    fn write(self, out: &mut String) {
        datetime::write_time(self.micros, out);
        let (sign, seconds) = (if self.offset < 0 { '-' } else { '+' }, self.offset.unsigned_abs());
        let (hours, minutes) = (seconds / 3_600, seconds / 60 % 60);
        out.push_str(&match (minutes, seconds % 60) {
            (0, 0) => format!("{sign}{hours:02}"),
            (_, 0) => format!("{sign}{hours:02}:{minutes:02}"),
            (_, seconds) => format!("{sign}{hours:02}:{minutes:02}:{seconds:02}"),
        });
    }
}

/// The offset is the one that the text has as a timestamp: of today, unless it names a day.
fn parse(text: &str, ctx: &TypeContext) -> Result<Value> {
    let micros = datetime::parse_time(text, ctx).map_err(|error| {
        let message = format!("invalid input syntax for type time with time zone: \"{text}\"");
        let state = SqlState::INVALID_DATETIME_FORMAT;
        if error.is(state) { Error::new(state, message) } else { error }
    })?;
    let offset_of = |text: &str| {
        datetime::parse_timestamp(text, ctx).ok()?.checked_sub(datetime::parse_timestamptz(text, ctx).ok()?)
    };
    let mut today = String::new();
    let (days, _) = datetime::split_timestamp(datetime::utc_to_local(ctx.now, &ctx.zone));
    datetime::write_date(days, TextStyle::default(), &mut today);
    let offset = offset_of(&format!("{today} {text}")).or_else(|| offset_of(text)).unwrap_or(0);
    Ok(TimeTz { micros, offset: (offset / SECOND) as i32 }.value())
}

fn decode_binary(bytes: &[u8]) -> Option<TimeTz> {
    let (micros, west) = bytes.split_first_chunk()?;
    let (micros, west) = (i64::from_be_bytes(*micros), i32::from_be_bytes(west.try_into().ok()?));
    ((0..=DAY).contains(&micros) && west.unsigned_abs() < OFFSET_LIMIT_SECONDS)
        .then(|| TimeTz { micros, offset: -west })
}

fn cast_to_timetz(value: &Value, _: i32, ctx: &TypeContext) -> Result<Value> {
    Ok(match *value {
        Value::Time(micros) => TimeTz { micros, ..TimeTz::at(ctx.now, &ctx.zone) }.value(),
        Value::Timestamptz(instant) if !datetime::is_infinite(instant) => TimeTz::at(instant, &ctx.zone).value(),
        _ => Value::Null,
    })
}
