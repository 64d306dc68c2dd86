//! Spilled rows and their sort keys as bytes. Only the process that wrote them reads them, so the layout may change freely.
//!
//! ```text
//!   row     count, value*
//!   value   tag, payload        a value names its own variant, so no types are needed to read it
//! ```

use super::corrupt_spill_error;
use crate::Row;
use quorate_storage::codec;
use quorate_types::error::Result;
use quorate_types::row::{decode_row, encode_key_with_shapes, encode_row};
use quorate_types::{Array, Dimension, Text, Type, Value, stack};
use std::sync::Arc;

const NULL_TAG: u8 = 0;
const INT4_TAG: u8 = 1;
const INT8_TAG: u8 = 2;
const TEXT_TAG: u8 = 3;
const ARRAY_TAG: u8 = 4;
const RECORD_TAG: u8 = 5;

/// Lists the variants whose payload is a stored row of one column, each with its tag and the type that reads it.
macro_rules! stored {
    ($($tag:literal $variant:ident $ty:expr;)*) => {
        fn put_stored(value: &Value, out: &mut Vec<u8>) {
            let tag = match value {
                $(Value::$variant(_) => $tag,)*
                Value::Null | Value::Int4(_) | Value::Int8(_) | Value::Text(_) | Value::Array(_) | Value::Record(_) => {
                    return put_value(value, out);
                }
            };
            put_sized(tag, out, |out| encode_row([(0, value)], out));
        }

        fn stored_type(tag: u8) -> Option<Type> {
            match tag {
                $($tag => Some($ty),)*
                _ => None,
            }
        }
    };
}

stored! {
    6 Bool Type::Bool;
    7 Int2 Type::Int2;
    8 Float4 Type::Float4;
    9 Float8 Type::Float8;
    10 Numeric Type::NUMERIC;
    11 Bpchar Type::BPCHAR;
    12 Bytea Type::Bytea;
    13 Date Type::Date;
    14 Time Type::TIME;
    15 Timestamp Type::TIMESTAMP;
    16 Timestamptz Type::TIMESTAMPTZ;
    17 Interval Type::INTERVAL;
    18 Uuid Type::Uuid;
    19 Json Type::Json;
    20 Jsonb Type::Jsonb;
    21 Oid Type::Oid;
}

pub fn put_number(mut number: u64, out: &mut Vec<u8>) {
    while number >= 0x80 {
        out.push(number as u8 | 0x80);
        number >>= 7;
    }
    out.push(number as u8);
}

pub fn take_number(bytes: &mut &[u8]) -> Result<u64> {
    let mut number = 0;
    for shift in (0..64).step_by(7) {
        let byte = *bytes.split_off_first().ok_or_else(corrupt_spill_error)?;
        number |= u64::from(byte & 0x7f) << shift;
        if byte < 0x80 {
            return Ok(number);
        }
    }
    Err(corrupt_spill_error())
}

/// Appends one row, made of the values of all `parts`.
pub fn put_row(parts: &[&[Value]], out: &mut Vec<u8>) {
    put_number(parts.iter().map(|part| part.len() as u64).sum(), out);
    parts.iter().copied().flatten().for_each(|value| put_value(value, out));
}

pub fn take_row(bytes: &mut &[u8]) -> Result<Row> {
    let count = take_number(bytes)? as usize;
    let mut row = Vec::with_capacity(count.min(bytes.len()));
    for _ in 0..count {
        row.push(take_value(bytes)?);
    }
    Ok(row)
}

pub fn put_value(value: &Value, out: &mut Vec<u8>) {
    match value {
        Value::Null => out.push(NULL_TAG),
        Value::Int4(number) => {
            out.push(INT4_TAG);
            put_number(u64::from(*number as u32), out);
        }
        Value::Int8(number) => {
            out.push(INT8_TAG);
            put_number(*number as u64, out);
        }
        Value::Text(text) => put_sized(TEXT_TAG, out, |out| out.extend_from_slice(text.as_bytes())),
        Value::Array(array) => {
            let shape: Vec<(u32, i32)> = array.dimensions().iter().map(|one| (one.length, one.lower)).collect();
            put_sized(ARRAY_TAG, out, |out| out.extend(codec::encode(&(Type::from(array.element_type()), shape))));
            stack::with_enough_stack(|| put_row(&[array.values()], out));
        }
        Value::Record(fields) => {
            out.push(RECORD_TAG);
            stack::with_enough_stack(|| put_row(&[&fields[..]], out));
        }
        other => put_stored(other, out),
    }
}

/// Appends a tag, a length, and the bytes that `write` appends.
fn put_sized(tag: u8, out: &mut Vec<u8>, write: impl FnOnce(&mut Vec<u8>)) {
    out.extend([tag, 0]);
    let start = out.len();
    write(out);
    let length = out.len() - start;
    if length < 0x80 {
        out[start - 1] = length as u8;
    } else {
        let mut head = Vec::new();
        put_number(length as u64, &mut head);
        out.splice(start - 1..start, head);
    }
}

fn take_sized<'b>(bytes: &mut &'b [u8]) -> Result<&'b [u8]> {
    let length = take_number(bytes)? as usize;
    bytes.split_off(..length).ok_or_else(corrupt_spill_error)
}

fn take_value(bytes: &mut &[u8]) -> Result<Value> {
    Ok(match *bytes.split_off_first().ok_or_else(corrupt_spill_error)? {
        NULL_TAG => Value::Null,
        INT4_TAG => Value::Int4(take_number(bytes)? as i32),
        INT8_TAG => Value::Int8(take_number(bytes)? as i64),
        TEXT_TAG => Value::Text(Text::new(std::str::from_utf8(take_sized(bytes)?).map_err(|_| corrupt_spill_error())?)),
        ARRAY_TAG => {
            let (element, shape): (Type, Vec<(u32, i32)>) =
                codec::decode(take_sized(bytes)?).map_err(|_| corrupt_spill_error())?;
            let shape = shape.into_iter().map(|(length, lower)| Dimension { length, lower }).collect();
            Value::Array(Arc::new(Array::with_dimensions(
                element,
                shape,
                stack::with_enough_stack(|| take_row(bytes))?,
            )?))
        }
        RECORD_TAG => Value::Record(stack::with_enough_stack(|| take_row(bytes))?.into()),
        tag => {
            let ty = stored_type(tag).ok_or_else(corrupt_spill_error)?;
            let mut row = [Value::Null];
            decode_row(take_sized(bytes)?, &[(0, 0, ty)], &mut row)?;
            let [value] = row;
            value
        }
    })
}

/// Appends bytes that sort as [`Value::compare`] does. A NULL sorts last, and first when it is inverted.
pub fn put_key(value: &Value, inverted: bool, out: &mut Vec<u8>) {
    encode_key_with_shapes(out, value, inverted, true);
}
