//! The value of a row: its columns by id, in ascending order, NULLs left out.
//!
//! ```text
//!  row       01 column*
//!  column    varint((id - previous id - 1) << 3 | class)   payload         the first id is counted from -1
//!
//!  class     payload                          types
//!  0 null    none                             an explicit NULL, for columns whose absence means another value
//!  1 int     varint(zigzag)                   bool, ints, oid, date, time
//!  2 four    4 bytes, little-endian           real
//!  3 eight   8 bytes, little-endian           double precision, timestamp, timestamptz
//!  4 sixteen 16 bytes                         uuid; interval (micros 8, days 4, months 4, little-endian)
//!  5 bytes   varint(length) bytes             text, varchar, bytea, json, jsonb (as text);
//!                                             char(n) as varint(blanks at the end) text; arrays and rows as below
//!  6 number  varint(scale) varint(zigzag)     numeric whose coefficient fits 128 bits
//!
//!  wide numeric (class 5)   00 NaN | 01 Infinity | 02 -Infinity | 03, varint(scale), sign 0 or 1, magnitude BE
//!  array        (class 5)   varint(OID) varint(dimensions) {varint(length) varint(zigzag(lower))}* element*
//!  row          (class 5)   {varint(OID) element}*
//!  element                  class, payload
//! ```
//! A class says how long its payload is, so columns that are not wanted are skipped without knowing their types, and an
//! integer column that was widened reads old rows unchanged.

use super::cursor::{
    ByteCursor, corrupt_data_error, put_varint, put_varint128, unzigzag, unzigzag128, zigzag, zigzag128,
};
use crate::error::Result;
use crate::numeric::{View, magnitude_bytes};
use crate::{Array, Interval, Json, Numeric, Text, Type, Value};
use num_bigint::{BigInt, Sign};
use std::sync::Arc;

pub(super) const ROW_FORMAT_VERSION: u8 = 1;

pub(super) const CLASS_NULL: u8 = 0;
pub(super) const CLASS_VARINT: u8 = 1;
pub(super) const CLASS_FIXED_4: u8 = 2;
pub(super) const CLASS_FIXED_8: u8 = 3;
pub(super) const CLASS_FIXED_16: u8 = 4;
pub(super) const CLASS_BYTES: u8 = 5;
pub(super) const CLASS_NUMERIC: u8 = 6;

/// Deepest nesting of rows in arrays in rows.
const MAX_DEPTH: u8 = 8;

/// Writes one row, column by column in ascending order of their ids.
pub struct RowWriter<'a> {
    pub(super) out: &'a mut Vec<u8>,
    next: u32,
}

impl<'a> RowWriter<'a> {
    /// Begins a row at the end of `out`.
    pub fn new(out: &'a mut Vec<u8>) -> RowWriter<'a> {
        out.push(ROW_FORMAT_VERSION);
        RowWriter { out, next: 0 }
    }

    /// Adds a column; NULL adds nothing. Ids must ascend.
    #[inline]
    pub fn push(&mut self, id: u32, value: &Value) {
        if !value.is_null() {
            self.write_field_header(id, encoding_class_of(value));
            write_payload(value, self.out);
        }
    }

    /// Adds an explicit NULL, for a column whose absence would mean its default.
    pub fn push_null(&mut self, id: u32) {
        self.write_field_header(id, CLASS_NULL);
    }

    /// Adds a column as `from` has it, if it does. Ids must ascend.
    ///
    /// # Errors
    /// XX001 if `from` is damaged.
    #[inline]
    pub fn copy(&mut self, id: u32, from: &mut EncodedRow<'_>) -> Result<()> {
        if let Some((class, payload)) = from.column(id)? {
            self.write_field_header(id, class);
            self.out.extend_from_slice(payload);
        }
        Ok(())
    }

    #[inline]
    pub(super) fn write_field_header(&mut self, id: u32, class: u8) {
        assert!(id >= self.next, "the columns of a row are written in ascending order of their ids");
        put_varint(u64::from(id - self.next) << 3 | u64::from(class), self.out);
        self.next = id + 1;
    }
}

/// Whether a stored row holds all its values itself, rather than references to large ones.
#[inline]
pub fn is_fully_inline(row: &[u8]) -> bool {
    matches!(row, [ROW_FORMAT_VERSION, ..])
}

/// Appends a row of columns, given in ascending order of their ids.
pub fn encode_row<'a>(columns: impl IntoIterator<Item = (u32, &'a Value)>, out: &mut Vec<u8>) {
    let mut writer = RowWriter::new(out);
    for (id, value) in columns {
        writer.push(id, value);
    }
}

/// Whether a value, once it is written to a column of this type, is read again as the same.
#[inline]
pub fn round_trips_as(value: &Value, ty: &Type) -> bool {
    if let Type::Named(_) = ty {
        return round_trips_as(value, ty.stored());
    }
    match value {
        Value::Null => true,
        Value::Int2(_) | Value::Int4(_) | Value::Int8(_) | Value::Oid(_) => {
            (ty.is_integer() || ty.is_oid()) && value.as_i64().is_some_and(|number| read_int(number, ty).is_ok())
        }
        Value::Text(_) => matches!(
            ty,
            Type::Text | Type::Varchar(_) | Type::Name | Type::InternalChar | Type::Jsonpath | Type::Unknown
        ),
        Value::Bool(_) => matches!(ty, Type::Bool),
        Value::Float4(_) => matches!(ty, Type::Float4),
        Value::Float8(_) => matches!(ty, Type::Float8),
        Value::Numeric(_) => matches!(ty, Type::Numeric(_)),
        Value::Bpchar(_) => matches!(ty, Type::Char(_)),
        Value::Bytea(_) => matches!(ty, Type::Bytea),
        Value::Date(_) => matches!(ty, Type::Date),
        Value::Time(_) => matches!(ty, Type::Time(_)),
        Value::Timestamp(_) => matches!(ty, Type::Timestamp(_)),
        Value::Timestamptz(_) => matches!(ty, Type::Timestamptz(_)),
        Value::Interval(_) => matches!(ty, Type::Interval(_)),
        Value::Uuid(_) => matches!(ty, Type::Uuid),
        Value::Json(_) => matches!(ty, Type::Json),
        Value::Jsonb(_) => matches!(ty, Type::Jsonb),
        Value::Record(_) => matches!(ty, Type::Record | Type::Row(_)),
        Value::Array(array) => match ty {
            Type::Array(element) => array.values().iter().all(|value| round_trips_as(value, element)),
            other => matches!(other, Type::Int2vector | Type::Oidvector),
        },
    }
}

fn encoding_class_of(value: &Value) -> u8 {
    match value {
        Value::Null => CLASS_NULL,
        Value::Bool(_) | Value::Int2(_) | Value::Int4(_) | Value::Int8(_) => CLASS_VARINT,
        Value::Oid(_) | Value::Date(_) | Value::Time(_) => CLASS_VARINT,
        Value::Float4(_) => CLASS_FIXED_4,
        Value::Float8(_) | Value::Timestamp(_) | Value::Timestamptz(_) => CLASS_FIXED_8,
        Value::Uuid(_) | Value::Interval(_) => CLASS_FIXED_16,
        Value::Numeric(number) if matches!(number.view(), View::Small(..)) => CLASS_NUMERIC,
        _ => CLASS_BYTES,
    }
}

fn write_payload(value: &Value, out: &mut Vec<u8>) {
    match value {
        Value::Null => {}
        Value::Bool(value) => put_varint(zigzag(i64::from(*value)), out),
        Value::Int2(value) => put_varint(zigzag(i64::from(*value)), out),
        Value::Int4(value) => put_varint(zigzag(i64::from(*value)), out),
        Value::Int8(value) => put_varint(zigzag(*value), out),
        Value::Oid(value) => put_varint(zigzag(i64::from(*value)), out),
        Value::Date(value) => put_varint(zigzag(i64::from(*value)), out),
        Value::Time(value) => put_varint(zigzag(*value), out),
        Value::Float4(value) => out.extend_from_slice(&value.to_le_bytes()),
        Value::Float8(value) => out.extend_from_slice(&value.to_le_bytes()),
        Value::Timestamp(value) | Value::Timestamptz(value) => out.extend_from_slice(&value.to_le_bytes()),
        Value::Uuid(value) => out.extend_from_slice(value),
        Value::Interval(value) => {
            out.extend_from_slice(&value.micros.to_le_bytes());
            out.extend_from_slice(&value.days.to_le_bytes());
            out.extend_from_slice(&value.months.to_le_bytes());
        }
        Value::Text(text) | Value::Json(text) => put_bytes(text.as_bytes(), out),
        Value::Bytea(bytes) => put_bytes(bytes, out),
        Value::Jsonb(json) => put_bytes(json.to_text().as_bytes(), out),
        Value::Bpchar(text) => put_length_prefixed(out, |out| {
            let kept = text.trim_end_matches(' ');
            put_varint((text.len() - kept.len()) as u64, out);
            out.extend_from_slice(kept.as_bytes());
        }),
        Value::Numeric(number) => write_numeric(number, out),
        Value::Array(array) => put_length_prefixed(out, |out| write_array(array, out)),
        Value::Record(values) => put_length_prefixed(out, |out| {
            for value in values.iter() {
                put_varint(u64::from(value.natural_type().oid()), out);
                write_element(value, out);
            }
        }),
    }
}

pub(super) fn put_bytes(bytes: &[u8], out: &mut Vec<u8>) {
    put_varint(bytes.len() as u64, out);
    out.extend_from_slice(bytes);
}

fn put_length_prefixed(out: &mut Vec<u8>, write: impl FnOnce(&mut Vec<u8>)) {
    // Most lengths take one byte.
    out.push(0);
    let start = out.len();
    write(out);
    if let Ok(length @ ..0x80) = u8::try_from(out.len() - start) {
        out[start - 1] = length;
    } else {
        let body = out.split_off(start);
        out.pop();
        put_bytes(&body, out);
    }
}

fn write_numeric(number: &Numeric, out: &mut Vec<u8>) {
    match number.view() {
        View::Small(coefficient, scale) => {
            put_varint(u64::from(scale), out);
            match i64::try_from(coefficient) {
                Ok(short) if short.unsigned_abs() < 1 << 62 => put_varint(zigzag(short), out),
                _ => put_varint128(zigzag128(coefficient), out),
            }
        }
        View::Big(coefficient, scale) => put_length_prefixed(out, |out| {
            let (negative, magnitude) = magnitude_bytes(coefficient);
            out.push(3);
            put_varint(u64::from(scale), out);
            out.push(u8::from(negative));
            out.extend_from_slice(&magnitude);
        }),
        View::NaN => put_bytes(&[0], out),
        View::Infinity => put_bytes(&[1], out),
        View::NegInfinity => put_bytes(&[2], out),
    }
}

fn write_array(array: &Array, out: &mut Vec<u8>) {
    put_varint(u64::from(array.element_type().oid()), out);
    put_varint(array.dimensions().len() as u64, out);
    for dimension in array.dimensions() {
        put_varint(u64::from(dimension.length), out);
        put_varint(zigzag(i64::from(dimension.lower)), out);
    }
    for value in array.values() {
        write_element(value, out);
    }
}

fn write_element(value: &Value, out: &mut Vec<u8>) {
    out.push(encoding_class_of(value));
    write_payload(value, out);
}

/// Reads the wanted columns of a row: `wanted` names column ids in ascending order, the slot of `out` to fill, and the
/// type. Slots of columns that the row does not hold are left as they are: the caller puts NULL (or the value that the
/// column's absence means) there before.
///
/// SQLSTATE XX001 if the bytes are not a row of these types.
pub fn decode_row(bytes: &[u8], wanted: &[(u32, usize, Type)], out: &mut [Value]) -> Result<()> {
    let mut cursor = ByteCursor(bytes);
    if cursor.byte()? != ROW_FORMAT_VERSION {
        return super::wide::decode_envelope(bytes, wanted, &|_| true, out);
    }
    let mut wanted = wanted.iter();
    let Some(mut want) = wanted.next() else {
        return Ok(());
    };
    let mut next = 0u64;
    while !cursor.0.is_empty() {
        let head = cursor.varint()?;
        let (id, class) = (next.saturating_add(head >> 3), (head & 7) as u8);
        next = id.saturating_add(1);
        while u64::from(want.0) < id {
            match wanted.next() {
                Some(following) => want = following,
                None => return Ok(()),
            }
        }
        if u64::from(want.0) > id {
            skip_payload(class, &mut cursor)?;
            continue;
        }
        let value = read_payload(class, &want.2, &mut cursor, 0)?;
        *out.get_mut(want.1).ok_or_else(corrupt_data_error)? = value;
        match wanted.next() {
            Some(following) => want = following,
            None => return Ok(()),
        }
    }
    Ok(())
}

/// Whether two rows have the same values in these columns, whose ids ascend. A column that one of them lacks must be lacking
/// in the other.
///
/// # Errors
/// XX001 if either is no row.
pub fn have_equal_columns(one: &[u8], other: &[u8], ids: &[u32]) -> Result<bool> {
    if ids.is_empty() {
        return Ok(true);
    }
    if !matches!((one, other), ([ROW_FORMAT_VERSION, ..], [ROW_FORMAT_VERSION, ..])) {
        return super::wide::have_equal_wide_columns(one, other, ids);
    }
    let (mut one, mut other) = (EncodedRow::new(one)?, EncodedRow::new(other)?);
    for id in ids {
        if one.column(*id)? != other.column(*id)? {
            return Ok(false);
        }
    }
    Ok(true)
}

/// A row whose columns are looked at as bytes.
pub struct EncodedRow<'a> {
    cursor: ByteCursor<'a>,
    next: u64,
    /// The column that was passed last.
    last: Option<(u64, &'a [u8])>,
    class: u8,
}

impl<'a> EncodedRow<'a> {
    /// XX001 if the bytes are no [plain](is_fully_inline) row.
    pub fn new(bytes: &'a [u8]) -> Result<EncodedRow<'a>> {
        let mut cursor = ByteCursor(bytes);
        if cursor.byte()? != ROW_FORMAT_VERSION {
            return Err(corrupt_data_error());
        }
        Ok(EncodedRow { cursor, next: 0, last: None, class: CLASS_NULL })
    }

    /// Class and payload of a column; ids must ascend from call to call.
    #[inline]
    fn column(&mut self, id: u32) -> Result<Option<(u8, &'a [u8])>> {
        let id = u64::from(id);
        while self.last.is_none_or(|(last, _)| last < id) && !self.cursor.0.is_empty() {
            let head = self.cursor.varint()?;
            let found = self.next.saturating_add(head >> 3);
            self.next = found.saturating_add(1);
            let before = self.cursor.0;
            skip_payload((head & 7) as u8, &mut self.cursor)?;
            self.last = Some((found, &before[..before.len() - self.cursor.0.len()]));
            self.class = (head & 7) as u8;
        }
        Ok(self.last.filter(|(found, _)| *found == id).map(|(_, payload)| (self.class, payload)))
    }
}

#[inline]
pub(super) fn skip_payload(class: u8, cursor: &mut ByteCursor<'_>) -> Result<()> {
    match class {
        CLASS_NULL => {}
        CLASS_VARINT => skip_varint(cursor)?,
        CLASS_FIXED_4 => skip_exact_bytes(cursor, 4)?,
        CLASS_FIXED_8 => skip_exact_bytes(cursor, 8)?,
        CLASS_FIXED_16 => skip_exact_bytes(cursor, 16)?,
        CLASS_BYTES => {
            cursor.sized()?;
        }
        CLASS_NUMERIC => {
            skip_varint(cursor)?;
            skip_varint(cursor)?;
        }
        _ => return Err(corrupt_data_error()),
    }
    Ok(())
}

fn skip_exact_bytes(cursor: &mut ByteCursor<'_>, length: usize) -> Result<()> {
    cursor.take(length).map(|_| ())
}

#[inline]
fn skip_varint(cursor: &mut ByteCursor<'_>) -> Result<()> {
    while cursor.byte()? >= 0x80 {}
    Ok(())
}

#[inline]
pub(super) fn read_payload(class: u8, ty: &Type, cursor: &mut ByteCursor<'_>, depth: u8) -> Result<Value> {
    let ty = ty.stored();
    match class {
        CLASS_VARINT => read_int(unzigzag(cursor.varint()?), ty),
        CLASS_BYTES => read_bytes(cursor.sized()?, ty, depth),
        CLASS_NUMERIC => read_numeric(cursor, ty),
        CLASS_FIXED_8 => {
            let bytes = cursor.array::<8>()?;
            match ty {
                Type::Timestamp(_) => Ok(Value::Timestamp(i64::from_le_bytes(bytes))),
                Type::Timestamptz(_) => Ok(Value::Timestamptz(i64::from_le_bytes(bytes))),
                Type::Float8 => Ok(Value::Float8(f64::from_le_bytes(bytes))),
                _ => Err(corrupt_data_error()),
            }
        }
        CLASS_FIXED_4 => {
            let value = f32::from_le_bytes(cursor.array()?);
            match ty {
                Type::Float4 => Ok(Value::Float4(value)),
                Type::Float8 => Ok(Value::Float8(f64::from(value))),
                _ => Err(corrupt_data_error()),
            }
        }
        CLASS_FIXED_16 => read_fixed_16(cursor, ty),
        CLASS_NULL => Ok(Value::Null),
        _ => Err(corrupt_data_error()),
    }
}

#[inline]
fn read_int(number: i64, ty: &Type) -> Result<Value> {
    Ok(match ty {
        Type::Int4 => Value::Int4(i32::try_from(number).map_err(|_| corrupt_data_error())?),
        Type::Int8 => Value::Int8(number),
        Type::Int2 => Value::Int2(i16::try_from(number).map_err(|_| corrupt_data_error())?),
        Type::Bool => Value::Bool(number != 0),
        Type::Date => Value::Date(i32::try_from(number).map_err(|_| corrupt_data_error())?),
        Type::Time(_) => Value::Time(number),
        ty if ty.is_oid() => Value::Oid(u32::try_from(number).map_err(|_| corrupt_data_error())?),
        _ => return Err(corrupt_data_error()),
    })
}

fn read_fixed_16(cursor: &mut ByteCursor<'_>, ty: &Type) -> Result<Value> {
    match ty {
        Type::Uuid => Ok(Value::Uuid(cursor.array()?)),
        Type::Interval(_) => {
            let micros = i64::from_le_bytes(cursor.array()?);
            let days = i32::from_le_bytes(cursor.array()?);
            Ok(Value::Interval(Interval::new(i32::from_le_bytes(cursor.array()?), days, micros)))
        }
        _ => Err(corrupt_data_error()),
    }
}

fn read_numeric(cursor: &mut ByteCursor<'_>, ty: &Type) -> Result<Value> {
    let scale = u16::try_from(cursor.varint()?).map_err(|_| corrupt_data_error())?;
    let mut short = *cursor;
    let coefficient = match short.varint() {
        Ok(value) => {
            *cursor = short;
            i128::from(unzigzag(value))
        }
        Err(_) => unzigzag128(cursor.varint128()?),
    };
    if !matches!(ty, Type::Numeric(_)) {
        return Err(corrupt_data_error());
    }
    Ok(Value::Numeric(Numeric::new(coefficient, scale)))
}

#[inline]
fn utf8(bytes: &[u8]) -> Result<&str> {
    std::str::from_utf8(bytes).map_err(|_| corrupt_data_error())
}

pub(super) fn read_bytes(bytes: &[u8], ty: &Type, depth: u8) -> Result<Value> {
    Ok(match ty {
        Type::Text | Type::Varchar(_) | Type::Name | Type::InternalChar | Type::Jsonpath | Type::Unknown => {
            Value::Text(Text::new(utf8(bytes)?))
        }
        Type::Char(_) => Value::Bpchar(read_bpchar(bytes)?),
        Type::Bytea => Value::bytea(bytes),
        Type::Json => Value::Json(Text::new(utf8(bytes)?)),
        Type::Jsonb => Value::Jsonb(Arc::new(Json::parse(utf8(bytes)?).map_err(|_| corrupt_data_error())?)),
        Type::Numeric(_) => Value::Numeric(read_big_numeric(bytes)?),
        Type::Array(_) | Type::Int2vector | Type::Oidvector => Value::Array(Arc::new(read_array(bytes, ty, depth)?)),
        Type::Record | Type::Row(_) => Value::Record(read_record(bytes, ty, depth)?.into()),
        _ => return Err(corrupt_data_error()),
    })
}

fn read_bpchar(bytes: &[u8]) -> Result<Text> {
    let mut cursor = ByteCursor(bytes);
    let blanks = usize::try_from(cursor.varint()?).map_err(|_| corrupt_data_error())?;
    let kept = utf8(cursor.0)?;
    if blanks == 0 {
        return Ok(Text::new(kept));
    }
    // The longest char(n) bounds the blanks that damaged bytes can ask for.
    if blanks > 10_485_760 {
        return Err(corrupt_data_error());
    }
    let mut text = String::with_capacity(kept.len() + blanks);
    text.push_str(kept);
    text.extend(std::iter::repeat_n(' ', blanks));
    Ok(text.into())
}

fn read_big_numeric(bytes: &[u8]) -> Result<Numeric> {
    let mut cursor = ByteCursor(bytes);
    match cursor.byte()? {
        0 => Ok(Numeric::NAN),
        1 => Ok(Numeric::INFINITY),
        2 => Ok(Numeric::NEG_INFINITY),
        3 => {
            let scale = u32::try_from(cursor.varint()?).map_err(|_| corrupt_data_error())?;
            let sign = if cursor.byte()? == 0 { Sign::Plus } else { Sign::Minus };
            Numeric::from_big(BigInt::from_bytes_be(sign, cursor.0), scale).map_err(|_| corrupt_data_error())
        }
        _ => Err(corrupt_data_error()),
    }
}

fn read_array(bytes: &[u8], ty: &Type, depth: u8) -> Result<Array> {
    let mut cursor = ByteCursor(bytes);
    let stored = read_type(&mut cursor)?;
    let element = declared_or_stored_type(ty.element(), &stored);
    let count = cursor.varint()?;
    let mut dimensions = Vec::new();
    for _ in 0..count.min(7) {
        let length = u32::try_from(cursor.varint()?).map_err(|_| corrupt_data_error())?;
        let lower = i32::try_from(unzigzag(cursor.varint()?)).map_err(|_| corrupt_data_error())?;
        dimensions.push(crate::Dimension { length, lower });
    }
    let mut values = Vec::new();
    while !cursor.0.is_empty() {
        values.push(read_element(&mut cursor, element, depth)?);
    }
    Array::with_dimensions(stored, dimensions, values).map_err(|_| corrupt_data_error())
}

/// The declared type of a part that may hold composite values, which are padded by it; else the stored one.
fn declared_or_stored_type<'a>(declared: Option<&'a Type>, stored: &'a Type) -> &'a Type {
    declared.filter(|ty| ty.has_named()).unwrap_or(stored)
}

/// Attributes that were added to a composite type after the value was written are NULL.
fn read_record(bytes: &[u8], ty: &Type, depth: u8) -> Result<Vec<Value>> {
    let fields = match ty {
        Type::Row(row) if row.oids.is_some() => &row.fields[..],
        _ => &[],
    };
    let mut cursor = ByteCursor(bytes);
    let mut values = Vec::new();
    while !cursor.0.is_empty() {
        let stored = read_type(&mut cursor)?;
        let ty = declared_or_stored_type(fields.get(values.len()).map(|(_, ty)| ty), &stored);
        values.push(read_element(&mut cursor, ty, depth)?);
    }
    values.resize(values.len().max(fields.len()), Value::Null);
    Ok(values)
}

fn read_type(cursor: &mut ByteCursor<'_>) -> Result<Type> {
    let oid = u32::try_from(cursor.varint()?).map_err(|_| corrupt_data_error())?;
    Type::from_oid(oid, -1).ok_or_else(corrupt_data_error)
}

fn read_element(cursor: &mut ByteCursor<'_>, ty: &Type, depth: u8) -> Result<Value> {
    if depth >= MAX_DEPTH {
        return Err(corrupt_data_error());
    }
    let class = cursor.byte()?;
    read_payload(class, ty, cursor, depth + 1)
}
