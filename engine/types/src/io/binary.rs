//! Values in the binary format of PostgreSQL's wire protocol (`*_send` and `*_recv`), integers big-endian.
//!
//! ```text
//!  bool 1   int2 2   int4 4   int8 8   float4 4   float8 8   oid 4   uuid 16
//!  date 4 (days)   time, timestamp, timestamptz 8 (microseconds)   interval 8 micros, 4 days, 4 months
//!  text, varchar, bpchar, name, bytea, json   the bytes       jsonb   01, then the text
//!  numeric    see `numeric::wire`
//!  array      i32 dimensions, i32 has nulls, u32 element OID, per dimension i32 length and i32 lower bound,
//!             per element i32 length (-1 NULL) and its bytes
//!  record     i32 fields, per field u32 OID, i32 length, bytes
//! ```

use super::parse;
use crate::array::{Dimension, MAX_DIMENSIONS, MAX_ELEMENTS};
use crate::budget::ValueBudget;
use crate::error::{Error, Result, SqlState};
use crate::{Array, Interval, Json, Numeric, Text, Type, Value, cast, datetime, jsonpath, record};
use std::sync::Arc;

/// Appends the binary form of a value of type `ty`; the caller writes lengths and NULL.
pub fn encode(value: &Value, ty: &Type, out: &mut Vec<u8>) {
    match value {
        Value::Null => {}
        _ if let Type::Named(named) = ty => named.encode(value, out),
        Value::Bool(value) => out.push(u8::from(*value)),
        Value::Int2(value) => out.extend_from_slice(&value.to_be_bytes()),
        Value::Int4(value) => out.extend_from_slice(&value.to_be_bytes()),
        Value::Int8(value) => out.extend_from_slice(&value.to_be_bytes()),
        Value::Float4(value) => out.extend_from_slice(&value.to_be_bytes()),
        Value::Float8(value) => out.extend_from_slice(&value.to_be_bytes()),
        Value::Numeric(number) => number.encode_wire(out),
        Value::Text(path) if *ty == Type::Jsonpath => {
            out.push(1);
            out.extend_from_slice(path.as_bytes());
        }
        // The one byte of an empty "char" is zero.
        Value::Text(text) if text.is_empty() && *ty == Type::InternalChar => out.push(0),
        Value::Text(text) | Value::Bpchar(text) | Value::Json(text) => out.extend_from_slice(text.as_bytes()),
        Value::Bytea(bytes) => out.extend_from_slice(bytes),
        Value::Date(days) => out.extend_from_slice(&days.to_be_bytes()),
        Value::Time(micros) | Value::Timestamp(micros) | Value::Timestamptz(micros) => {
            out.extend_from_slice(&micros.to_be_bytes());
        }
        Value::Interval(interval) => {
            let interval = interval.to_wire();
            out.extend_from_slice(&interval.micros.to_be_bytes());
            out.extend_from_slice(&interval.days.to_be_bytes());
            out.extend_from_slice(&interval.months.to_be_bytes());
        }
        Value::Uuid(uuid) => out.extend_from_slice(uuid),
        Value::Jsonb(json) => {
            out.push(1);
            out.extend_from_slice(json.to_text().as_bytes());
        }
        Value::Oid(oid) => out.extend_from_slice(&oid.to_be_bytes()),
        Value::Array(array) => encode_array(array, ty, out),
        Value::Record(values) => encode_record(values, ty, out),
    }
}

fn encode_array(array: &Array, ty: &Type, out: &mut Vec<u8>) {
    let element = &ty.element().cloned().unwrap_or_else(|| array.element_type().into());
    let nulls = array.values().iter().any(Value::is_null);
    out.extend_from_slice(&(array.dimensions().len() as i32).to_be_bytes());
    out.extend_from_slice(&i32::from(nulls).to_be_bytes());
    out.extend_from_slice(&element.oid().to_be_bytes());
    for dimension in array.dimensions() {
        out.extend_from_slice(&dimension.length.to_be_bytes());
        out.extend_from_slice(&dimension.lower.to_be_bytes());
    }
    for value in array.values() {
        encode_length_prefixed(value, element, out);
    }
}

fn encode_record(values: &[Value], row: &Type, out: &mut Vec<u8>) {
    out.extend_from_slice(&(values.len() as i32).to_be_bytes());
    for (at, value) in values.iter().enumerate() {
        let ty = record::field_type(row, at, value);
        out.extend_from_slice(&ty.oid().to_be_bytes());
        encode_length_prefixed(value, &ty, out);
    }
}

/// Appends an i32 length (-1 for NULL) and the binary form.
pub fn encode_length_prefixed(value: &Value, ty: &Type, out: &mut Vec<u8>) {
    if value.is_null() {
        return out.extend_from_slice(&(-1i32).to_be_bytes());
    }
    let at = out.len();
    out.extend_from_slice(&[0; 4]);
    encode(value, ty, out);
    let length = (out.len() - at - 4) as i32;
    out[at..at + 4].copy_from_slice(&length.to_be_bytes());
}

/// Reads a value of type `ty`; SQLSTATE 22P03 (or the type's own errors) for invalid bytes.
pub fn decode(bytes: &[u8], ty: &Type) -> Result<Value> {
    Ok(match ty {
        Type::Bool => Value::Bool(u8::from_be_bytes(exact_bytes(bytes)?) != 0),
        Type::Int2 => Value::Int2(i16::from_be_bytes(exact_bytes(bytes)?)),
        Type::Int4 => Value::Int4(i32::from_be_bytes(exact_bytes(bytes)?)),
        Type::Int8 => Value::Int8(i64::from_be_bytes(exact_bytes(bytes)?)),
        Type::Float4 => Value::Float4(f32::from_be_bytes(exact_bytes(bytes)?)),
        Type::Float8 => Value::Float8(f64::from_be_bytes(exact_bytes(bytes)?)),
        Type::Numeric(typmod) => Value::Numeric(parse::apply_numeric_typmod(Numeric::decode_wire(bytes)?, *typmod)?),
        Type::Text | Type::Unknown => Value::Text(Text::new(utf8(bytes)?)),
        Type::Varchar(length) => Value::Text(cast::to_varchar(utf8(bytes)?, *length, false)?),
        Type::Char(length) => Value::Bpchar(cast::to_bpchar(utf8(bytes)?, *length, false)?),
        Type::Name => Value::Text(cast::to_name(utf8(bytes)?)),
        Type::InternalChar if bytes == [0] => Value::Text(Text::new("")),
        Type::InternalChar => Value::Text(cast::to_internal_char(utf8(bytes)?)),
        Type::Bytea => Value::bytea(bytes),
        Type::Date => Value::Date(decode_date(bytes)?),
        Type::Time(digits) => Value::Time(decode_time(bytes, *digits)?),
        Type::Timestamp(digits) => Value::Timestamp(decode_timestamp(bytes, *digits)?),
        Type::Timestamptz(digits) => Value::Timestamptz(decode_timestamp(bytes, *digits)?),
        Type::Interval(digits) => {
            let interval = decode_interval(bytes)?;
            Value::Interval(digits.map_or(interval, |kept| kept.restrict(interval)))
        }
        Type::Uuid => Value::Uuid(exact_bytes(bytes)?),
        Type::Json => {
            let text = utf8(bytes)?;
            Json::check(text)?;
            Value::Json(Text::new(text))
        }
        Type::Jsonb => Value::Jsonb(Arc::new(decode_jsonb(bytes)?)),
        Type::Jsonpath => {
            Value::text(jsonpath::parse_whole(utf8(bytes.strip_prefix(&[1]).unwrap_or(bytes))?)?.to_string())
        }
        Type::Oid | Type::Xid | Type::Regclass | Type::Regtype | Type::Regproc | Type::Regnamespace | Type::Regrole => {
            Value::Oid(u32::from_be_bytes(exact_bytes(bytes)?))
        }
        Type::Array(_) | Type::Int2vector | Type::Oidvector => Value::Array(Arc::new(decode_array(bytes, ty)?)),
        Type::Void => Value::Null,
        Type::Named(named) => named.decode(bytes)?,
        Type::Row(row) if row.table.is_some() => decode_record(bytes, &row.fields)?,
        Type::Record | Type::Row(_) => {
            let message = "input of anonymous composite types is not implemented";
            return Err(Error::new(SqlState::FEATURE_NOT_SUPPORTED, message));
        }
    })
}

fn exact_bytes<const N: usize>(bytes: &[u8]) -> Result<[u8; N]> {
    bytes.try_into().map_err(|_| malformed_binary_error())
}

pub(crate) fn malformed_binary_error() -> Error {
    Error::new(SqlState::INVALID_BINARY_REPRESENTATION, "incorrect binary data format")
}

/// Bytes as text; 22021 if they are not UTF-8.
pub fn utf8(bytes: &[u8]) -> Result<&str> {
    let text = std::str::from_utf8(bytes).map_err(|error| {
        let bad = bytes.get(error.valid_up_to()).copied().unwrap_or(0);
        let message = format!("invalid byte sequence for encoding \"UTF8\": 0x{bad:02x}");
        Error::new(SqlState::CHARACTER_NOT_IN_REPERTOIRE, message)
    })?;
    parse::reject_nul_chars(text)
}

fn decode_date(bytes: &[u8]) -> Result<i32> {
    let days = i32::from_be_bytes(exact_bytes(bytes)?);
    let known = datetime::is_infinite_date(days).then_some(days).or_else(|| datetime::check_date(i64::from(days)));
    known.ok_or_else(datetime::date_out_of_range)
}

fn decode_time(bytes: &[u8], digits: Option<u8>) -> Result<i64> {
    let micros = i64::from_be_bytes(exact_bytes(bytes)?);
    if !(0..=datetime::DAY).contains(&micros) {
        return Err(Error::new(SqlState::DATETIME_FIELD_OVERFLOW, "time out of range"));
    }
    Ok(datetime::round_micros(micros, digits.unwrap_or(6)))
}

fn decode_timestamp(bytes: &[u8], digits: Option<u8>) -> Result<i64> {
    let micros = i64::from_be_bytes(exact_bytes(bytes)?);
    if datetime::is_infinite(micros) {
        return Ok(micros);
    }
    let micros = datetime::check_timestamp(micros).ok_or_else(datetime::timestamp_out_of_range)?;
    Ok(datetime::round_micros(micros, digits.unwrap_or(6)))
}

fn decode_interval(bytes: &[u8]) -> Result<Interval> {
    let bytes: [u8; 16] = exact_bytes(bytes)?;
    let mut reader = BinaryValueReader(&bytes);
    let micros = i64::from_be_bytes(reader.take()?);
    let days = i32::from_be_bytes(reader.take()?);
    Ok(Interval::from_wire(Interval::new(i32::from_be_bytes(reader.take()?), days, micros)))
}

fn decode_jsonb(bytes: &[u8]) -> Result<Json> {
    match bytes.split_first() {
        Some((1, text)) => Json::parse(utf8(text)?),
        Some((version, _)) => Err(Error::internal(format!("unsupported jsonb version number {version}"))),
        None => Err(malformed_binary_error()),
    }
}

struct BinaryValueReader<'a>(&'a [u8]);

impl<'a> BinaryValueReader<'a> {
    fn take<const N: usize>(&mut self) -> Result<[u8; N]> {
        let (head, rest) = self.0.split_first_chunk::<N>().ok_or_else(insufficient_data_error)?;
        self.0 = rest;
        Ok(*head)
    }

    fn int(&mut self) -> Result<i32> {
        Ok(i32::from_be_bytes(self.take()?))
    }

    fn bytes(&mut self, length: usize) -> Result<&'a [u8]> {
        let (head, rest) = self.0.split_at_checked(length).ok_or_else(insufficient_data_error)?;
        self.0 = rest;
        Ok(head)
    }
}

pub(crate) fn insufficient_data_error() -> Error {
    Error::new(SqlState::PROTOCOL_VIOLATION, "insufficient data left in message")
}

fn decode_array(bytes: &[u8], ty: &Type) -> Result<Array> {
    let Some(element) = ty.element() else {
        return Err(malformed_binary_error());
    };
    let mut reader = BinaryValueReader(bytes);
    let dimensions = reader.int()?;
    if !(0..=MAX_DIMENSIONS as i32).contains(&dimensions) {
        return Err(Error::new(
            SqlState::PROGRAM_LIMIT_EXCEEDED,
            format!("number of array dimensions ({dimensions}) exceeds the maximum allowed ({MAX_DIMENSIONS})"),
        ));
    }
    if !(0..=1).contains(&reader.int()?) {
        return Err(Error::new(SqlState::INVALID_BINARY_REPRESENTATION, "invalid array flags"));
    }
    let found = u32::from_be_bytes(reader.take()?);
    if is_builtin_oid_mismatch(found, element) {
        let message = format!("binary data has array element type {found} instead of expected {}", element.oid());
        return Err(Error::new(SqlState::DATATYPE_MISMATCH, message));
    }
    let dimensions = decode_dimensions(&mut reader, dimensions as usize)?;
    let size = dimensions.iter().fold(1usize, |size, dimension| size.saturating_mul(dimension.length as usize));
    let count = if dimensions.is_empty() { 0 } else { size };
    // Every element takes four bytes at least, so the message bounds what is allocated.
    if count > MAX_ELEMENTS || count.saturating_mul(4) > reader.0.len() {
        return Err(insufficient_data_error());
    }
    let mut budget = ValueBudget::of(count * size_of::<Value>())?;
    let mut values = Vec::with_capacity(count);
    for _ in 0..count {
        values.push(decode_length_prefixed(&mut reader, element, &mut budget)?);
    }
    if !reader.0.is_empty() {
        return Err(malformed_binary_error());
    }
    Array::with_dimensions(element.clone(), dimensions, values)
}

fn decode_record(bytes: &[u8], fields: &[(String, Type)]) -> Result<Value> {
    let mut reader = BinaryValueReader(bytes);
    let count = reader.int()?;
    if usize::try_from(count) != Ok(fields.len()) {
        let message = format!("wrong number of columns: {count}, expected {}", fields.len());
        return Err(Error::new(SqlState::DATATYPE_MISMATCH, message));
    }
    let mut budget = ValueBudget::default();
    let mut values = Vec::with_capacity(fields.len());
    for (_, ty) in fields {
        let found = u32::from_be_bytes(reader.take()?);
        if is_builtin_oid_mismatch(found, ty) {
            let message = format!("binary data has type {found} instead of expected {}", ty.oid());
            return Err(Error::new(SqlState::DATATYPE_MISMATCH, message));
        }
        values.push(decode_length_prefixed(&mut reader, ty, &mut budget)?);
    }
    if reader.0.is_empty() { Ok(Value::Record(values.into())) } else { Err(malformed_binary_error()) }
}

/// Only the OIDs of built-in types are the same in every database, so others say nothing about the bytes.
fn is_builtin_oid_mismatch(found: u32, expected: &Type) -> bool {
    const FIRST_NON_BUILTIN_OID: u32 = 10_000;
    found != expected.oid() && found.max(expected.oid()) < FIRST_NON_BUILTIN_OID
}

fn decode_dimensions(reader: &mut BinaryValueReader<'_>, count: usize) -> Result<Vec<Dimension>> {
    let mut dimensions = Vec::with_capacity(count);
    for _ in 0..count {
        let length = u32::try_from(reader.int()?).map_err(|_| malformed_binary_error())?;
        dimensions.push(Dimension { length, lower: reader.int()? });
    }
    Ok(dimensions)
}

/// Reads an element or a field. A few bytes can stand for a large one, such as a padded `char(n)`, so it is charged.
fn decode_length_prefixed(
    reader: &mut BinaryValueReader<'_>,
    element: &Type,
    budget: &mut ValueBudget,
) -> Result<Value> {
    match reader.int()? {
        -1 => Ok(Value::Null),
        length => {
            let length = usize::try_from(length).map_err(|_| insufficient_data_error())?;
            let value = decode(reader.bytes(length)?, element)?;
            match value.heap_size() {
                0 => Ok(value),
                bytes => budget.grow(bytes).map(|()| value),
            }
        }
    }
}
