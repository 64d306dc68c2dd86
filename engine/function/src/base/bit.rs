//! Functions of bit strings, which are texts of the characters 0 and 1.

use crate::Volatility::Immutable;
use crate::{Builtin, Call, builtin};
use quorate_types::Value;
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::named::base::bit::bit_char;

pub(super) const OPERATORS: &[(&str, &str)] = &[
    ("&", "bitand"),
    ("|", "bitor"),
    ("#", "bitxor"),
    ("~", "bitnot"),
    ("<<", "bitshiftleft"),
    (">>", "bitshiftright"),
    ("||", "bitcat"),
];

pub(crate) static BUILTINS: &[Builtin] = &[
    builtin("length(bit) -> int4; bit_length(bit) -> int4", Immutable, |c| Ok(Value::Int4(c.text(0).len() as i32))),
    builtin("octet_length(bit) -> int4", Immutable, |c| Ok(Value::Int4(c.text(0).len().div_ceil(8) as i32))),
    builtin("bit_count(bit) -> int8", Immutable, |c| Ok(Value::Int8(c.text(0).matches('1').count() as i64))),
    builtin("position(bit, bit) -> int4", Immutable, |c| {
        let found = c.text(0).find(c.text(1)).filter(|_| !c.text(0).is_empty());
        Ok(Value::Int4(found.map_or(0, |at| at as i32 + 1)))
    }),
    builtin("substring(bit, int4, int4?) -> bit", Immutable, |c| {
        bit_substring(c.text(0), c.int(1) - 1, c.optional_arg(2).map_or(i64::from(u32::MAX), |_| c.int(2)))
            .map(Value::from)
    }),
    builtin("overlay(bit, bit, int4, int4?) -> bit", Immutable, |c| {
        let (bits, start) = (c.text(0), c.int(2) - 1);
        let length = c.optional_arg(3).map_or(c.text(1).len() as i64, |_| c.int(3));
        Ok([bit_substring(bits, 0, start)?, c.text(1), bit_substring(bits, start + length, i64::from(u32::MAX))?]
            .concat()
            .into())
    }),
    builtin("get_bit(bit, int4) -> int4", Immutable, |c| {
        Ok(Value::Int4((c.bytes(0)[bit_position_argument(c)?] & 1).into()))
    }),
    builtin("set_bit(bit, int4, int4) -> bit", Immutable, set_bit),
    builtin("bitand(bit, bit) -> bit", Immutable, |c| bitwise(c, "AND", |a, b| a & b)),
    builtin("bitor(bit, bit) -> bit", Immutable, |c| bitwise(c, "OR", |a, b| a | b)),
    builtin("bitxor(bit, bit) -> bit", Immutable, |c| bitwise(c, "XOR", |a, b| a ^ b)),
    builtin("bitnot(bit) -> bit", Immutable, |c| Ok(bit_string_value(c.bytes(0).iter().map(|bit| bit & 1 == 0)))),
    builtin("bitshiftleft(bit, int4) -> bit", Immutable, |c| Ok(shifted(c.bytes(0), c.int(1)))),
    builtin("bitshiftright(bit, int4) -> bit", Immutable, |c| Ok(shifted(c.bytes(0), -c.int(1)))),
    builtin("bitcat(varbit, varbit) -> varbit", Immutable, |c| Ok([c.text(0), c.text(1)].concat().into())),
];

fn bit_string_value(bits: impl Iterator<Item = bool>) -> Value {
    bits.map(bit_char).collect::<String>().into()
}

/// The bits from position `start`, which counts from 0 and may be out of range.
fn bit_substring(bits: &str, start: i64, length: i64) -> Result<&str> {
    if length < 0 {
        return Err(Error::new(SqlState::SUBSTRING_ERROR, "negative substring length not allowed"));
    }
    let within = |at: i64| at.clamp(0, bits.len() as i64) as usize;
    Ok(bits.get(within(start)..within(start + length)).unwrap_or_default())
}

/// The second argument as a bit position in the first.
fn bit_position_argument(call: &Call<'_>) -> Result<usize> {
    let (at, length) = (call.int(1), call.text(0).len());
    usize::try_from(at).ok().filter(|at| *at < length).ok_or_else(|| {
        let message = format!("bit index {at} out of valid range (0..{})", length as i64 - 1);
        Error::new(SqlState::ARRAY_SUBSCRIPT_ERROR, message)
    })
}

fn set_bit(call: &Call<'_>) -> Result<Value> {
    let (place, new) = (bit_position_argument(call)?, call.int(2));
    if !(0..=1).contains(&new) {
        return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, "new bit must be 0 or 1"));
    }
    Ok(bit_string_value(
        call.bytes(0).iter().enumerate().map(|(at, bit)| if at == place { new == 1 } else { bit & 1 == 1 }),
    ))
}

fn bitwise(call: &Call<'_>, verb: &str, combine: fn(u8, u8) -> u8) -> Result<Value> {
    let (a, b) = (call.bytes(0), call.bytes(1));
    if a.len() != b.len() {
        let message = format!("cannot {verb} bit strings of different sizes");
        return Err(Error::new(SqlState::STRING_DATA_LENGTH_MISMATCH, message));
    }
    Ok(bit_string_value(a.iter().zip(b).map(|(a, b)| combine(*a, *b) & 1 == 1)))
}

fn shifted(bits: &[u8], to_left: i64) -> Value {
    bit_string_value(
        (0..bits.len() as i64).map(|at| usize::try_from(at + to_left).is_ok_and(|from| bits.get(from) == Some(&b'1'))),
    )
}
