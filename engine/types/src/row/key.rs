//! Columns of keys: bytes that sort as the values do. Each begins with a byte that tells NULL from all else.
//!
//! ```text
//!  NULL          fe                              last ascending, first descending, as in PostgreSQL
//!  bool, ints,   1c-n, n bytes BE                negative with n bytes (n = 1..8)
//!  oid, date,    40 + v                          -32 <= v < 80, one byte
//!  time(stamp)   8f + n, n bytes BE              positive with n bytes
//!  text          a0, bytes with 00 as 00 ff, 00 01     char(n) without its trailing blanks
//!  bytea         a1, the same
//!  float8        a2, 8 bytes BE, sign flipped    NaN greatest, -0 as 0
//!  float4        a3, 4 bytes BE, the same
//!  numeric       b0..b6, see `key_number`
//!  interval      c0, 16 bytes BE: length with months of 30 days, sign flipped
//!  uuid          c1, 16 bytes
//!  array, row    c2, columns, 00                 the shorter first if one begins with the other
//!  shaped array  c2, columns, 01, then as integers: the number of dimensions, their lengths, their lower bounds
//!  jsonb         c3, see `write_json`
//! ```
//! A descending column is the same with all its bits inverted. Keys of cluster versions up to 4 hold no shapes, so arrays with
//! the same elements share one.

use super::cursor::{ByteCursor, corrupt_data_error};
use super::key_number;
use crate::error::Result;
use crate::named::base::range;
use crate::{Array, Dimension, Interval, Json, Text, Type, Value, stack};
use std::sync::Arc;

pub(super) const TAG_NULL: u8 = 0xfe;
const TAG_INT_ZERO: u8 = 0x40;
const ONE_BYTE_INT_MIN: i64 = -32;
const ONE_BYTE_INT_END: i64 = 80;
const TAG_NEGATIVE_INT_BASE: u8 = 0x20;
const TAG_POSITIVE_INT_BASE: u8 = 0x8f;
const TAG_TEXT: u8 = 0xa0;
const TAG_BYTEA: u8 = 0xa1;
const TAG_FLOAT8: u8 = 0xa2;
const TAG_FLOAT4: u8 = 0xa3;
const TAG_INTERVAL: u8 = 0xc0;
const TAG_UUID: u8 = 0xc1;
const TAG_LIST: u8 = 0xc2;
const TAG_JSONB: u8 = 0xc3;
const TERMINATOR_BYTE: u8 = 0x00;
const TAG_ARRAY_DIMENSIONS: u8 = 0x01;

const MAX_DEPTH: u8 = 8;

/// Appends a column of a key, without the shapes of arrays.
#[inline]
pub fn encode_key(out: &mut Vec<u8>, value: &Value, descending: bool) {
    encode_key_with_shapes(out, value, descending, false);
}

/// Appends a column of a key. With `shapes`, values that differ have different keys.
#[inline]
pub fn encode_key_with_shapes(out: &mut Vec<u8>, value: &Value, descending: bool, shapes: bool) {
    let start = out.len();
    match value {
        Value::Int4(value) => put_int(i64::from(*value), out),
        Value::Int8(value) => put_int(*value, out),
        Value::Text(text) => put_bytes(TAG_TEXT, text.as_bytes(), out),
        other => encode_other_types(out, other, shapes),
    }
    if descending {
        for byte in &mut out[start..] {
            *byte = !*byte;
        }
    }
}

fn encode_other_types(out: &mut Vec<u8>, value: &Value, shapes: bool) {
    match value {
        Value::Null => out.push(TAG_NULL),
        Value::Bool(value) => put_int(i64::from(*value), out),
        Value::Int2(value) => put_int(i64::from(*value), out),
        Value::Int4(value) | Value::Date(value) => put_int(i64::from(*value), out),
        Value::Int8(value) | Value::Time(value) => put_int(*value, out),
        Value::Timestamp(value) | Value::Timestamptz(value) => put_int(*value, out),
        Value::Oid(value) => put_int(i64::from(*value), out),
        Value::Float8(value) => {
            out.push(TAG_FLOAT8);
            out.extend_from_slice(&sortable_f64_bits(*value).to_be_bytes());
        }
        Value::Float4(value) => {
            out.push(TAG_FLOAT4);
            out.extend_from_slice(&sortable_f32_bits(*value).to_be_bytes());
        }
        Value::Numeric(number) => key_number::encode(number, out),
        Value::Text(text) | Value::Json(text) => put_bytes(TAG_TEXT, text.as_bytes(), out),
        Value::Bpchar(text) => put_bytes(TAG_TEXT, crate::compare::significant_bytes(text), out),
        Value::Bytea(bytes) => put_bytes(TAG_BYTEA, bytes, out),
        Value::Interval(interval) => {
            out.push(TAG_INTERVAL);
            out.extend_from_slice(&(interval.comparable() as u128 ^ 1 << 127).to_be_bytes());
        }
        Value::Uuid(uuid) => {
            out.push(TAG_UUID);
            out.extend_from_slice(uuid);
        }
        Value::Array(array) => put_list(array.values(), shapes.then(|| array.dimensions()), shapes, out),
        Value::Record(values) => put_list(values, None, shapes, out),
        Value::Jsonb(json) => {
            out.push(TAG_JSONB);
            write_json(json, out);
        }
    }
}

/// Appends an integer of any width.
#[inline]
pub(super) fn put_int(value: i64, out: &mut Vec<u8>) {
    if (ONE_BYTE_INT_MIN..ONE_BYTE_INT_END).contains(&value) {
        return out.push((i64::from(TAG_INT_ZERO) + value) as u8);
    }
    let bits = if value < 0 { !value } else { value };
    let length = (8 - bits.leading_zeros() as usize / 8).max(1);
    out.push(if value < 0 { TAG_NEGATIVE_INT_BASE - length as u8 } else { TAG_POSITIVE_INT_BASE + length as u8 });
    out.extend_from_slice(&value.to_be_bytes()[8 - length..]);
}

fn put_bytes(tag: u8, bytes: &[u8], out: &mut Vec<u8>) {
    out.reserve(bytes.len() + 3);
    out.push(tag);
    let mut rest = bytes;
    while let Some(zero) = rest.iter().position(|byte| *byte == 0) {
        out.extend_from_slice(&rest[..=zero]);
        out.push(0xff);
        rest = &rest[zero + 1..];
    }
    out.extend_from_slice(rest);
    out.extend_from_slice(&[0, 1]);
}

fn put_list(values: &[Value], shape: Option<&[Dimension]>, shapes: bool, out: &mut Vec<u8>) {
    out.push(TAG_LIST);
    stack::with_enough_stack(|| values.iter().for_each(|value| encode_key_with_shapes(out, value, false, shapes)));
    let Some(shape) = shape else { return out.push(TERMINATOR_BYTE) };
    out.push(TAG_ARRAY_DIMENSIONS);
    put_int(shape.len() as i64, out);
    shape.iter().for_each(|dimension| put_int(i64::from(dimension.length), out));
    shape.iter().for_each(|dimension| put_int(i64::from(dimension.lower), out));
}

/// Whether values of the type may hold arrays, whose keys depend on `shapes`.
pub fn may_contain_arrays(ty: &Type) -> bool {
    match ty.stored() {
        Type::Array(_) | Type::Record => true,
        Type::Row(row) => row.fields.iter().any(|(_, field)| may_contain_arrays(field)),
        _ => false,
    }
}

/// Kind by rank (null, string, number, false, true, array, object), then the value; arrays and objects begin with their
/// number of members.
fn write_json(json: &Json, out: &mut Vec<u8>) {
    match json {
        Json::Null => out.push(1),
        Json::String(text) => {
            out.push(2);
            put_bytes(TAG_TEXT, text.as_bytes(), out);
        }
        Json::Number(number) => {
            out.push(3);
            key_number::encode(number, out);
        }
        Json::Bool(value) => out.push(4 + u8::from(*value)),
        Json::Array(elements) => {
            out.push(6);
            put_int(elements.len() as i64, out);
            elements.iter().for_each(|element| write_json(element, out));
        }
        Json::Object(pairs) => {
            out.push(7);
            put_int(pairs.len() as i64, out);
            for (key, value) in pairs {
                put_bytes(TAG_TEXT, key.as_bytes(), out);
                write_json(value, out);
            }
        }
    }
}

fn sortable_f64_bits(value: f64) -> u64 {
    let value = if value == 0.0 { 0.0 } else { value };
    let bits = if value.is_nan() { f64::NAN.to_bits() & (u64::MAX >> 1) } else { value.to_bits() };
    if bits >> 63 == 1 { !bits } else { bits | 1 << 63 }
}

fn sortable_f32_bits(value: f32) -> u32 {
    let value = if value == 0.0 { 0.0 } else { value };
    let bits = if value.is_nan() { f32::NAN.to_bits() & (u32::MAX >> 1) } else { value.to_bits() };
    if bits >> 31 == 1 { !bits } else { bits | 1 << 31 }
}

/// Reads a column of a key from the front of `key`. Where [`round_trips_through_key`] does not hold, the value is equal to the
/// one that was written, not identical: a numeric lost its trailing zeros, for example.
pub fn decode_key(key: &mut &[u8], ty: &Type, descending: bool) -> Result<Value> {
    if descending {
        let mut length = 0;
        let inverted = invert_column(key, &mut length)?;
        let value = decode(&mut ByteCursor(&inverted), ty, 0)?;
        *key = &key[length..];
        return Ok(value);
    }
    let mut cursor = ByteCursor(key);
    let value = decode(&mut cursor, ty, 0)?;
    *key = cursor.0;
    Ok(value)
}

/// Skips a column of a key.
pub fn skip_key(key: &mut &[u8], descending: bool) -> Result<()> {
    if descending {
        let mut length = 0;
        invert_column(key, &mut length)?;
        *key = &key[length..];
        return Ok(());
    }
    let mut cursor = ByteCursor(key);
    skip_column(&mut cursor, 0)?;
    *key = cursor.0;
    Ok(())
}

/// The bytes of a descending column as ascending ones, and their number.
fn invert_column(key: &[u8], length: &mut usize) -> Result<Vec<u8>> {
    let inverted: Vec<u8> = key.iter().map(|byte| !byte).collect();
    let mut cursor = ByteCursor(&inverted);
    skip_column(&mut cursor, 0)?;
    *length = inverted.len() - cursor.0.len();
    Ok(inverted)
}

/// Whether every value of the type comes out of a key exactly as it went in.
pub fn round_trips_through_key(ty: &Type) -> bool {
    match ty.stored() {
        Type::Row(_) => false,
        Type::Numeric(Some((_, scale))) => *scale >= 0,
        Type::Numeric(None) | Type::Float4 | Type::Float8 | Type::Interval(_) | Type::Char(None) => false,
        Type::Array(_) | Type::Int2vector | Type::Oidvector | Type::Record | Type::Json | Type::Jsonb => false,
        _ => true,
    }
}

fn decode(cursor: &mut ByteCursor<'_>, ty: &Type, depth: u8) -> Result<Value> {
    if cursor.0.first() == Some(&TAG_NULL) {
        cursor.byte()?;
        return Ok(Value::Null);
    }
    let (declared, ty) = (ty, ty.stored());
    Ok(match ty {
        Type::Bool => Value::Bool(read_int(cursor)? != 0),
        Type::Int2 => Value::Int2(narrow_int(read_int(cursor)?)?),
        Type::Int4 => Value::Int4(narrow_int(read_int(cursor)?)?),
        Type::Int8 => Value::Int8(read_int(cursor)?),
        Type::Date => Value::Date(narrow_int(read_int(cursor)?)?),
        Type::Time(_) => Value::Time(read_int(cursor)?),
        Type::Timestamp(_) => Value::Timestamp(read_int(cursor)?),
        Type::Timestamptz(_) => Value::Timestamptz(read_int(cursor)?),
        Type::Float4 => Value::Float4(read_float4(cursor)?),
        Type::Float8 => Value::Float8(read_float8(cursor)?),
        Type::Numeric(typmod) => Value::Numeric(key_number::decode(cursor, *typmod)?),
        Type::Text | Type::Varchar(_) | Type::Name | Type::InternalChar | Type::Unknown => Value::Text(text(cursor)?),
        Type::Json => Value::Json(text(cursor)?),
        Type::Char(length) => Value::Bpchar(pad_bpchar(text(cursor)?, *length)),
        Type::Bytea => Value::bytea(&bytes(cursor, TAG_BYTEA)?),
        Type::Interval(_) => Value::Interval(read_interval(cursor)?),
        Type::Uuid => {
            expect_tag(cursor, TAG_UUID)?;
            Value::Uuid(cursor.array()?)
        }
        Type::Jsonb => {
            expect_tag(cursor, TAG_JSONB)?;
            Value::Jsonb(Arc::new(read_json(cursor, 0)?))
        }
        Type::Array(_) | Type::Int2vector | Type::Oidvector => read_list(cursor, ty, depth)?,
        Type::Row(row) if depth < MAX_DEPTH => {
            expect_tag(cursor, TAG_LIST)?;
            let values = row.fields.iter().map(|(_, ty)| decode(cursor, ty, depth + 1)).collect::<Result<_>>()?;
            expect_tag(cursor, TERMINATOR_BYTE)?;
            Value::Record(values)
        }
        Type::Record => {
            expect_tag(cursor, TAG_LIST)?;
            let mut fields = Vec::new();
            while cursor.0.first() != Some(&TERMINATOR_BYTE) {
                let field = range::next_field_type(declared, &fields).ok_or_else(corrupt_data_error)?;
                fields.push(decode(cursor, &field, depth)?);
            }
            expect_tag(cursor, TERMINATOR_BYTE)?;
            Value::Record(fields.into())
        }
        ty if ty.is_oid() => Value::Oid(narrow_int(read_int(cursor)?)?),
        _ => return Err(corrupt_data_error()),
    })
}

fn narrow_int<T: TryFrom<i64>>(value: i64) -> Result<T> {
    T::try_from(value).map_err(|_| corrupt_data_error())
}

fn expect_tag(cursor: &mut ByteCursor<'_>, tag: u8) -> Result<()> {
    if cursor.byte()? == tag { Ok(()) } else { Err(corrupt_data_error()) }
}

/// Reads an integer.
pub(super) fn read_int(cursor: &mut ByteCursor<'_>) -> Result<i64> {
    let tag = cursor.byte()?;
    let (length, fill) = match tag {
        0x20..=0x8f => return Ok(i64::from(tag) - i64::from(TAG_INT_ZERO)),
        0x18..=0x1f => (TAG_NEGATIVE_INT_BASE - tag, 0xff),
        0x90..=0x97 => (tag - TAG_POSITIVE_INT_BASE, 0),
        _ => return Err(corrupt_data_error()),
    };
    let mut wide = [fill; 8];
    wide[8 - usize::from(length)..].copy_from_slice(cursor.take(usize::from(length))?);
    Ok(i64::from_be_bytes(wide))
}

fn read_float8(cursor: &mut ByteCursor<'_>) -> Result<f64> {
    expect_tag(cursor, TAG_FLOAT8)?;
    let bits = u64::from_be_bytes(cursor.array()?);
    Ok(f64::from_bits(if bits >> 63 == 1 { bits & (u64::MAX >> 1) } else { !bits }))
}

fn read_float4(cursor: &mut ByteCursor<'_>) -> Result<f32> {
    expect_tag(cursor, TAG_FLOAT4)?;
    let bits = u32::from_be_bytes(cursor.array()?);
    Ok(f32::from_bits(if bits >> 31 == 1 { bits & (u32::MAX >> 1) } else { !bits }))
}

fn read_interval(cursor: &mut ByteCursor<'_>) -> Result<Interval> {
    expect_tag(cursor, TAG_INTERVAL)?;
    let length = (u128::from_be_bytes(cursor.array()?) ^ 1 << 127) as i128;
    Interval::from_comparable(length).ok_or_else(corrupt_data_error)
}

/// The bytes up to the terminator, unescaped.
fn bytes(cursor: &mut ByteCursor<'_>, tag: u8) -> Result<Vec<u8>> {
    expect_tag(cursor, tag)?;
    let mut out = Vec::new();
    loop {
        let zero = cursor.0.iter().position(|byte| *byte == 0).ok_or_else(corrupt_data_error)?;
        out.extend_from_slice(cursor.take(zero)?);
        match cursor.array::<2>()? {
            [0, 1] => return Ok(out),
            [0, 0xff] => out.push(0),
            _ => return Err(corrupt_data_error()),
        }
    }
}

fn text(cursor: &mut ByteCursor<'_>) -> Result<Text> {
    let zero = cursor.0.iter().position(|byte| *byte == 0).ok_or_else(corrupt_data_error)?;
    // No text of SQL holds the byte 0, but the Rust API of releases up to 0.6 let parameters with it be stored.
    if cursor.0.get(zero + 1) == Some(&0xff) {
        return String::from_utf8(bytes(cursor, TAG_TEXT)?).map(Text::from).map_err(|_| corrupt_data_error());
    }
    let field = cursor.take(zero)?;
    if cursor.array::<2>()? != [0, 1] {
        return Err(corrupt_data_error());
    }
    let (tag, body) = field.split_first().ok_or_else(corrupt_data_error)?;
    let body = std::str::from_utf8(body).map_err(|_| corrupt_data_error())?;
    if *tag == TAG_TEXT { Ok(Text::new(body)) } else { Err(corrupt_data_error()) }
}

fn pad_bpchar(text: Text, length: Option<u32>) -> Text {
    let missing = (length.unwrap_or(0) as usize).saturating_sub(text.chars().count());
    if missing == 0 {
        return text;
    }
    let mut padded = String::from(text);
    padded.extend(std::iter::repeat_n(' ', missing));
    padded.into()
}

fn read_list(cursor: &mut ByteCursor<'_>, ty: &Type, depth: u8) -> Result<Value> {
    expect_tag(cursor, TAG_LIST)?;
    let element = ty.element().ok_or_else(corrupt_data_error)?;
    let mut values = Vec::new();
    while !matches!(cursor.0.first(), Some(&(TERMINATOR_BYTE | TAG_ARRAY_DIMENSIONS))) {
        if depth >= MAX_DEPTH {
            return Err(corrupt_data_error());
        }
        values.push(decode(cursor, element, depth + 1)?);
    }
    let array = match read_array_dimensions(cursor)? {
        Some(shape) => Array::with_dimensions(element.clone(), shape, values).map_err(|_| corrupt_data_error())?,
        None => Array::new(element.clone(), values),
    };
    Ok(Value::Array(Arc::new(array)))
}

/// Reads the end of a list, and the shape if one follows.
fn read_array_dimensions(cursor: &mut ByteCursor<'_>) -> Result<Option<Vec<Dimension>>> {
    if cursor.byte()? == TERMINATOR_BYTE {
        return Ok(None);
    }
    let count: u8 = narrow_int(read_int(cursor)?)?;
    let lengths = (0..count).map(|_| narrow_int(read_int(cursor)?)).collect::<Result<Vec<u32>>>()?;
    lengths
        .into_iter()
        .map(|length| Ok(Dimension { length, lower: narrow_int(read_int(cursor)?)? }))
        .collect::<Result<_>>()
        .map(Some)
}

fn read_json(cursor: &mut ByteCursor<'_>, depth: u8) -> Result<Json> {
    if depth > 200 {
        return Err(corrupt_data_error());
    }
    Ok(match cursor.byte()? {
        1 => Json::Null,
        2 => Json::String(text(cursor)?),
        3 => Json::Number(key_number::decode(cursor, None)?),
        kind @ (4 | 5) => Json::Bool(kind == 5),
        6 => {
            let count = read_int(cursor)?;
            Json::Array((0..count).map(|_| read_json(cursor, depth + 1)).collect::<Result<_>>()?)
        }
        7 => {
            let count = read_int(cursor)?;
            Json::Object((0..count).map(|_| Ok((text(cursor)?, read_json(cursor, depth + 1)?))).collect::<Result<_>>()?)
        }
        _ => return Err(corrupt_data_error()),
    })
}

/// Skips an ascending column of any type.
fn skip_column(cursor: &mut ByteCursor<'_>, depth: u8) -> Result<()> {
    let tag = *cursor.0.first().ok_or_else(corrupt_data_error)?;
    match tag {
        0x18..=0x97 => {
            read_int(cursor)?;
        }
        TAG_TEXT | TAG_BYTEA => skip_bytes(cursor)?,
        TAG_FLOAT8 => skip_fixed(cursor, 9)?,
        TAG_FLOAT4 => skip_fixed(cursor, 5)?,
        0xb0..=0xb6 => key_number::skip(cursor)?,
        TAG_INTERVAL | TAG_UUID => skip_fixed(cursor, 17)?,
        TAG_NULL => skip_fixed(cursor, 1)?,
        TAG_LIST => {
            cursor.byte()?;
            while !matches!(cursor.0.first(), Some(&(TERMINATOR_BYTE | TAG_ARRAY_DIMENSIONS))) {
                if depth >= MAX_DEPTH {
                    return Err(corrupt_data_error());
                }
                skip_column(cursor, depth + 1)?;
            }
            read_array_dimensions(cursor)?;
        }
        TAG_JSONB => {
            cursor.byte()?;
            read_json(cursor, 0)?;
        }
        _ => return Err(corrupt_data_error()),
    }
    Ok(())
}

fn skip_fixed(cursor: &mut ByteCursor<'_>, length: usize) -> Result<()> {
    cursor.take(length).map(|_| ())
}

fn skip_bytes(cursor: &mut ByteCursor<'_>) -> Result<()> {
    loop {
        let zero = cursor.0.iter().position(|byte| *byte == 0).ok_or_else(corrupt_data_error)?;
        cursor.take(zero)?;
        match cursor.array::<2>()? {
            [0, 1] => return Ok(()),
            [0, 0xff] => {}
            _ => return Err(corrupt_data_error()),
        }
    }
}
