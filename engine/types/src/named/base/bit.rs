//! `bit(n)` and `bit varying(n)`, stored as a text of the characters 0 and 1.
//!
//! The binary form is the number of bits as an i32, then the bits from the left, eight in a byte.

use super::{BaseCast, BaseType, TypmodSpec};
use crate::error::{Error, Result, SqlState};
use crate::io::binary::malformed_binary_error;
use crate::{CastKind, Type, TypeContext, Value, oid};

const BIT_OID: u32 = 1_560;
const VARBIT_OID: u32 = 1_562;
/// The greatest modifier, as of `char(n)`.
const MAX_LENGTH: i64 = 10_485_760;

/// A string of exactly so many bits.
pub static BIT: BaseType = BaseType {
    oid: BIT_OID,
    array_oid: 1_561,
    name: "bit",
    spelling: ("bit", ""),
    category: 'V',
    is_preferred: false,
    length: -1,
    needs_session: false,
    stored: Type::Text,
    parse,
    write: |value, _, out| out.push_str(bit_text(value)),
    send,
    receive: decode_binary,
    modifier: Some(TypmodSpec { read: |length| length_to_typmod(length, "bit"), fit: coerce_to_exact_length }),
    casts: CASTS,
};

/// A string of at most so many bits.
pub static VARBIT: BaseType = BaseType {
    oid: VARBIT_OID,
    array_oid: 1_563,
    name: "varbit",
    spelling: ("bit varying", ""),
    category: 'V',
    is_preferred: true,
    length: -1,
    needs_session: false,
    stored: Type::Text,
    parse,
    write: |value, _, out| out.push_str(bit_text(value)),
    send,
    receive: decode_binary,
    modifier: Some(TypmodSpec { read: |length| length_to_typmod(length, "varbit"), fit: coerce_to_max_length }),
    casts: CASTS,
};

const CASTS: &[BaseCast] = &[
    BaseCast { from: BIT_OID, to: VARBIT_OID, kind: CastKind::Implicit, convert: None },
    BaseCast { from: VARBIT_OID, to: BIT_OID, kind: CastKind::Implicit, convert: None },
    BaseCast { from: oid::INT4, to: BIT_OID, kind: CastKind::Explicit, convert: Some(from_integer) },
    BaseCast { from: oid::INT8, to: BIT_OID, kind: CastKind::Explicit, convert: Some(from_integer) },
    BaseCast {
        from: BIT_OID,
        to: oid::INT4,
        kind: CastKind::Explicit,
        convert: Some(|value, _, _| to_integer(value, 32, "integer").map(|bits| Value::Int4(bits as i32))),
    },
    BaseCast {
        from: BIT_OID,
        to: oid::INT8,
        kind: CastKind::Explicit,
        convert: Some(|value, _, _| to_integer(value, 64, "bigint").map(|bits| Value::Int8(bits as i64))),
    },
];

fn bit_text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

/// Binary digits, perhaps after a `b`; or hexadecimal ones after an `x`.
fn parse(text: &str, _: &TypeContext) -> Result<Value> {
    let (digits, width, name) = match text.strip_prefix(['x', 'X']) {
        Some(digits) => (digits, 4, "hexadecimal"),
        None => (text.strip_prefix(['b', 'B']).unwrap_or(text), 1, "binary"),
    };
    let mut bits = String::with_capacity(digits.len() * width);
    for digit in digits.chars() {
        let number = digit.to_digit(1 << width).ok_or_else(|| {
            Error::new(SqlState::INVALID_TEXT_REPRESENTATION, format!("\"{digit}\" is not a valid {name} digit"))
        })?;
        bits.extend((0..width).rev().map(|place| bit_char(number >> place & 1 == 1)));
    }
    Ok(bits.into())
}

/// The character that stands for a bit.
pub fn bit_char(is_set: bool) -> char {
    if is_set { '1' } else { '0' }
}

fn send(value: &Value, out: &mut Vec<u8>) {
    out.extend((bit_text(value).len() as i32).to_be_bytes());
    let byte = |bits: &[u8]| bits.iter().zip((0..8).rev()).fold(0, |byte, (bit, place)| byte | (bit & 1) << place);
    out.extend(bit_text(value).as_bytes().chunks(8).map(byte));
}

fn decode_binary(bytes: &[u8]) -> Result<Value> {
    let (length, bytes) = bytes.split_first_chunk().ok_or_else(malformed_binary_error)?;
    let length = usize::try_from(i32::from_be_bytes(*length)).ok().filter(|length| length.div_ceil(8) == bytes.len());
    let bit = |at: usize| bit_char(bytes[at / 8] << (at % 8) & 0x80 != 0);
    Ok((0..length.ok_or_else(malformed_binary_error)?).map(bit).collect::<String>().into())
}

fn length_to_typmod(length: i64, name: &str) -> Result<i32> {
    let problem = match length {
        ..1 => "must be at least 1".to_owned(),
        1..=MAX_LENGTH => return Ok(length as i32),
        _ => format!("cannot exceed {MAX_LENGTH}"),
    };
    Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, format!("length for type {name} {problem}")))
}

fn coerce_to_exact_length(value: Value, length: i32, explicit: bool) -> Result<Value> {
    match bit_text(&value).len() {
        found if found == length as usize => Ok(value),
        _ if explicit => {
            Ok(bit_text(&value).chars().chain(std::iter::repeat('0')).take(length as usize).collect::<String>().into())
        }
        found => {
            let message = format!("bit string length {found} does not match type bit({length})");
            Err(Error::new(SqlState::STRING_DATA_LENGTH_MISMATCH, message))
        }
    }
}

fn coerce_to_max_length(value: Value, length: i32, explicit: bool) -> Result<Value> {
    if bit_text(&value).len() <= length as usize {
        return Ok(value);
    }
    if explicit {
        return coerce_to_exact_length(value, length, true);
    }
    let message = format!("bit string too long for type bit varying({length})");
    Err(Error::new(SqlState::STRING_DATA_RIGHT_TRUNCATION, message))
}

/// The lowest bits of the number; its sign fills a longer string.
fn from_integer(value: &Value, length: i32, _: &TypeContext) -> Result<Value> {
    let number = value.as_i64().unwrap_or_default();
    Ok((0..length.max(1)).rev().map(|place| bit_char(number >> place.min(63) & 1 == 1)).collect::<String>().into())
}

fn to_integer(value: &Value, most: usize, name: &str) -> Result<u64> {
    if bit_text(value).len() > most {
        return Err(Error::new(SqlState::NUMERIC_VALUE_OUT_OF_RANGE, format!("{name} out of range")));
    }
    Ok(bit_text(value).bytes().fold(0, |number, bit| number << 1 | u64::from(bit & 1)))
}
