//! Rows whose large values lie apart, in the [`LargeRow`] of the storage layer.
//!
//! The inline part of the envelope is a row without those columns. A large value is the payload of a field of class 5, without its
//! length.
//!
//! Invariant: a value that is not attached is never taken for NULL. It is an error, or [`UNREAD_LARGE_VALUE`] where the caller asks for that.

use super::codec::{
    CLASS_BYTES, ROW_FORMAT_VERSION, RowWriter, decode_row, have_equal_columns, put_bytes, read_bytes, skip_payload,
};
use super::cursor::{ByteCursor, corrupt_data_error};
use crate::error::{Error, Result, SqlState};
use crate::{Type, Value};
use quorate_base::large_value::{LargeRow, LargeValue, LargeValueRef};
use std::borrow::Cow;
use std::collections::{BTreeMap, BinaryHeap};

/// Stands for a large value that a statement only carries from the old version of a row to the new one. No time of day is
/// negative, so no expression yields it.
pub const UNREAD_LARGE_VALUE: Value = Value::Time(i64::MIN);

/// Whether a value is [`UNREAD_LARGE_VALUE`].
#[inline]
pub fn is_unread(value: &Value) -> bool {
    matches!(value, Value::Time(i64::MIN))
}

/// Limits that decide which values leave a row.
#[derive(Clone, Copy, Debug)]
pub struct InlineLimits {
    /// The largest values leave until the row has at most so many bytes.
    pub max_row_bytes: usize,
    /// Shorter values stay.
    pub min_value_bytes: usize,
    /// At most so many leave.
    pub max_values: usize,
}

/// The class and payload of each column of a row. Payloads of class 5 lack their length.
type EncodedFields<'a> = BTreeMap<u32, (u8, &'a [u8])>;

fn split_into_fields(row: &[u8]) -> Result<EncodedFields<'_>> {
    let mut cursor = ByteCursor(row.strip_prefix(&[ROW_FORMAT_VERSION]).ok_or_else(corrupt_data_error)?);
    let mut fields = EncodedFields::new();
    let mut next = 0;
    while !cursor.0.is_empty() {
        let head = cursor.varint()?;
        let id = u32::try_from(next + (head >> 3)).map_err(|_| corrupt_data_error())?;
        let class = (head & 7) as u8;
        let start = cursor.0;
        let payload = if class == CLASS_BYTES {
            cursor.sized()?
        } else {
            skip_payload(class, &mut cursor)?;
            &start[..start.len() - cursor.0.len()]
        };
        fields.insert(id, (class, payload));
        next = u64::from(id) + 1;
    }
    Ok(fields)
}

fn encode_fields(fields: EncodedFields<'_>) -> Result<Vec<u8>> {
    if fields.contains_key(&u32::MAX) {
        return Err(corrupt_data_error());
    }
    let mut row = Vec::new();
    let mut writer = RowWriter::new(&mut row);
    for (id, (class, payload)) in fields {
        writer.write_field_header(id, class);
        match class {
            CLASS_BYTES => put_bytes(payload, writer.out),
            _ => writer.out.extend_from_slice(payload),
        }
    }
    Ok(row)
}

/// The envelope of a plain row; `None` if it needs none. The columns of `kept` get those references, whatever the row has there.
///
/// # Errors
/// XX001 if the bytes are no plain row.
pub fn move_values_out_of_line(
    row: &[u8],
    kept: &[LargeValue<'_>],
    limits: InlineLimits,
    new_token: &dyn Fn() -> u64,
) -> Result<Option<Vec<u8>>> {
    let mut fields = split_into_fields(row)?;
    let mut values = BTreeMap::from_iter(kept.iter().map(|value| (value.0.column, *value)));
    let replaced: usize = values.keys().filter_map(|id| fields.remove(id)).map(|(_, payload)| payload.len()).sum();
    let mut bytes = row.len() - replaced;
    let large =
        fields.iter().filter(|(_, (class, payload))| *class == CLASS_BYTES && payload.len() >= limits.min_value_bytes);
    let mut by_length = BinaryHeap::from_iter(large.map(|(id, (_, payload))| (payload.len(), *id, *payload)));
    while bytes > limits.max_row_bytes
        && values.len() < limits.max_values
        && let Some((length, column, payload)) = by_length.pop()
    {
        fields.remove(&column);
        bytes -= length;
        let length = u32::try_from(length).map_err(|_| corrupt_data_error())?;
        values.insert(column, (LargeValueRef { column, length, token: new_token() }, Some(payload)));
    }
    if values.is_empty() {
        return Ok(None);
    }
    Ok(Some(LargeRow::encode(&encode_fields(fields)?, &Vec::from_iter(values.into_values()))))
}

/// Any stored row as a plain one. It may lack the columns that are not wanted.
///
/// # Errors
/// XX001 if a wanted value is not attached.
pub fn to_inline_row<'a>(row: &'a [u8], is_wanted: &dyn Fn(u32) -> bool) -> Result<Cow<'a, [u8]>> {
    let Some(envelope) = LargeRow::parse(row) else { return Ok(Cow::Borrowed(row)) };
    let mut wanted = envelope.values().filter(|(reference, _)| is_wanted(reference.column)).peekable();
    if wanted.peek().is_none() {
        return Ok(Cow::Borrowed(envelope.inline));
    }
    let mut fields = split_into_fields(envelope.inline)?;
    for (reference, value) in wanted {
        fields.insert(reference.column, (CLASS_BYTES, value.ok_or_else(missing_large_value_error)?));
    }
    encode_fields(fields).map(Cow::Owned)
}

/// Like [`decode_row`], but a large value of a column that is not needed may become [`UNREAD_LARGE_VALUE`].
///
/// # Errors
/// As [`decode_row`].
#[inline]
pub fn decode_needed_columns(
    row: &[u8],
    wanted: &[(u32, usize, Type)],
    is_needed: &dyn Fn(u32) -> bool,
    out: &mut [Value],
) -> Result<()> {
    if let [ROW_FORMAT_VERSION, ..] = row {
        decode_row(row, wanted, out)
    } else {
        decode_envelope(row, wanted, is_needed, out)
    }
}

pub(super) fn decode_envelope(
    row: &[u8],
    wanted: &[(u32, usize, Type)],
    is_needed: &dyn Fn(u32) -> bool,
    out: &mut [Value],
) -> Result<()> {
    let envelope = LargeRow::parse(row).ok_or_else(corrupt_data_error)?;
    decode_row(inline_part(row)?, wanted, out)?;
    for (reference, value) in envelope.values() {
        let Ok(at) = wanted.binary_search_by_key(&reference.column, |(id, ..)| *id) else { continue };
        let (id, slot, ty) = &wanted[at];
        *out.get_mut(*slot).ok_or_else(corrupt_data_error)? = if is_needed(*id) {
            read_bytes(value.ok_or_else(missing_large_value_error)?, ty.stored(), 0)?
        } else {
            UNREAD_LARGE_VALUE
        };
    }
    Ok(())
}

/// [`have_equal_columns`] of any rows. Large values are the same if their references are.
pub(super) fn have_equal_wide_columns(one: &[u8], other: &[u8], ids: &[u32]) -> Result<bool> {
    let named = |row| quorate_base::large_value::references(row).filter(|it| ids.contains(&it.column));
    Ok(have_equal_columns(inline_part(one)?, inline_part(other)?, ids)? && named(one).eq(named(other)))
}

/// The plain row in any stored one.
fn inline_part(row: &[u8]) -> Result<&[u8]> {
    let inline = LargeRow::parse(row).map_or(row, |envelope| envelope.inline);
    if let [ROW_FORMAT_VERSION, ..] = inline { Ok(inline) } else { Err(corrupt_data_error()) }
}

fn missing_large_value_error() -> Error {
    Error::new(SqlState::DATA_CORRUPTED, "a large value of a stored row is missing")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::row::encode_row;
    use quorate_base::large_value::{head, references};

    /// A plain row, and its envelope.
    fn rows(token: u64) -> (Vec<u8>, Vec<u8>) {
        let values = [Value::Int4(7), "a".repeat(30).into(), "b".repeat(20).into(), "c".repeat(40).into()];
        let mut row = Vec::new();
        encode_row((1..).zip(&values), &mut row);
        let limits = InlineLimits { max_row_bytes: 40, min_value_bytes: 5, max_values: 9 };
        let envelope = move_values_out_of_line(&row, &[], limits, &|| token).unwrap().unwrap();
        (row, envelope)
    }

    #[test]
    fn the_largest_values_leave_and_come_back() {
        let (row, envelope) = rows(1);
        assert_eq!(Vec::from_iter(references(&envelope).map(|it| it.column)), [2, 4]);
        assert_eq!(to_inline_row(&envelope, &|_| true).unwrap(), row);
    }

    #[test]
    fn a_missing_value_is_never_null() {
        let (_, envelope) = rows(1);
        let (wanted, mut out) = ([(2, 0, Type::Text)], [Value::Null]);
        assert!(decode_row(head(&envelope), &wanted, &mut out).unwrap_err().is(SqlState::DATA_CORRUPTED));
        assert!(to_inline_row(head(&envelope), &|_| true).unwrap_err().is(SqlState::DATA_CORRUPTED));
        decode_needed_columns(head(&envelope), &wanted, &|_| false, &mut out).unwrap();
        assert!(is_unread(&out[0]));
    }

    #[test]
    fn another_reference_is_another_value() {
        let ((_, one), (_, other)) = (rows(1), rows(2));
        assert!(have_equal_columns(head(&one), head(&other), &[1, 3]).unwrap());
        assert!(!have_equal_columns(head(&one), head(&other), &[2]).unwrap());
    }
}
