//! Reads stored rows by column. First the offsets of the wanted fields are found, row by row. Then the fields of one
//! column are decoded together, and only for the rows that still matter.

use super::codec::{
    CLASS_BYTES, CLASS_FIXED_4, CLASS_FIXED_8, CLASS_FIXED_16, CLASS_NULL, CLASS_NUMERIC, CLASS_VARINT,
    ROW_FORMAT_VERSION, read_payload,
};
use super::cursor::{ByteCursor, corrupt_data_error, unzigzag};
use crate::error::Result;
use crate::{Type, Value};

const CLASS_BITS: u32 = 3;
const VARINT_CONTINUATION_MASK: u64 = 0x8080_8080_8080_8080;

/// The class of a field, and the offset of its payload in a buffer of rows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FieldLocation(u32);

/// Finds the columns `ids`, which ascend, in a row that will begin at `base` in its buffer. Sets the `fields` of those that the row
/// has, and returns how many of its bytes hold them. `None` if the row is damaged or the buffer too large.
#[inline]
pub fn locate_fields(row: &[u8], base: usize, ids: &[u32], fields: &mut [FieldLocation]) -> Option<usize> {
    if row.first() != Some(&ROW_FORMAT_VERSION) || (base + row.len()) >> (u32::BITS - CLASS_BITS) > 0 {
        return None;
    }
    let (mut at, mut next, mut wanted) = (1, 0_u64, 0);
    while wanted < ids.len() && at < row.len() {
        let (head, payload) = read_short_varint(row, at)?;
        let (id, class) = (next.saturating_add(head >> CLASS_BITS), (head & 7) as u8);
        next = id.saturating_add(1);
        while ids.get(wanted).is_some_and(|want| u64::from(*want) < id) {
            wanted += 1;
        }
        if ids.get(wanted).is_some_and(|want| u64::from(*want) == id) {
            *fields.get_mut(wanted)? = FieldLocation(((base + payload) as u32) << CLASS_BITS | u32::from(class));
            wanted += 1;
        }
        at = if class == CLASS_VARINT {
            skip_varint(row, payload)?
        } else if class == CLASS_NUMERIC {
            skip_number(row, payload)?
        } else if class == CLASS_BYTES {
            skip_bytes(row, payload)?
        } else {
            payload + fixed_size(class)?
        };
    }
    (at <= row.len()).then_some(at)
}

/// The offset that marks a row whose columns differ from those of the others.
const IRREGULAR_ROW_OFFSET: u32 = u32::MAX;

/// Like [`locate_fields`], for all rows of a buffer, which end at `ends`. `fields` has the fields of one row after the
/// other, all absent at first.
///
/// Within a row, each offset depends on the length before it. So the rows are scanned together, field by field, as
/// long as they have the same columns, which lets the CPU work on many at once. The other rows are scanned one by one.
pub fn locate_in_rows(rows: &[u8], ends: &[u32], ids: &[u32], fields: &mut [FieldLocation]) -> Option<()> {
    if ids.is_empty() {
        return Some(());
    }
    if rows.len() >> (u32::BITS - CLASS_BITS) > 0 {
        return None;
    }
    let starts = || std::iter::once(0).chain(ends.iter().copied()).take(ends.len());
    let behind_version = |start: u32| {
        if rows.get(start as usize) == Some(&ROW_FORMAT_VERSION) { start + 1 } else { IRREGULAR_ROW_OFFSET }
    };
    let mut places: Vec<u32> = starts().map(behind_version).collect();
    let (mut next, mut wanted) = (0, 0);
    while wanted < ids.len()
        && let Some((first, _)) = places.iter().zip(ends).find(|(place, end)| place < end)
        && let Some(head) = rows.get(*first as usize).copied().filter(|head| *head < 0x80)
    {
        let (id, class) = (next + u32::from(head >> CLASS_BITS), head & 7);
        next = id + 1;
        wanted += ids[wanted..].iter().take_while(|want| **want < id).count();
        if ids.get(wanted) == Some(&id) {
            for (of_row, place) in fields.chunks_exact_mut(ids.len()).zip(&places) {
                of_row[wanted] = FieldLocation(place.wrapping_add(1) << CLASS_BITS | u32::from(class));
            }
            wanted += 1;
        }
        match class {
            CLASS_VARINT => skip_field_in_all_rows(rows, ends, head, &mut places, |at| skip_varint(rows, at)),
            CLASS_NUMERIC => skip_field_in_all_rows(rows, ends, head, &mut places, |at| skip_number(rows, at)),
            CLASS_BYTES => skip_field_in_all_rows(rows, ends, head, &mut places, |at| skip_bytes(rows, at)),
            _ => skip_field_in_all_rows(rows, ends, head, &mut places, |at| Some(at + fixed_size(class)?)),
        }
    }
    for (((start, end), place), of_row) in starts().zip(ends).zip(places).zip(fields.chunks_exact_mut(ids.len())) {
        if place > *end || (place < *end && wanted < ids.len()) {
            of_row.fill(FieldLocation::ABSENT);
            locate_fields(rows.get(start as usize..*end as usize)?, start as usize, ids, of_row)?;
        }
    }
    Some(())
}

/// Advances each offset past the field there, if that begins with `head`.
#[inline]
fn skip_field_in_all_rows(
    rows: &[u8],
    ends: &[u32],
    head: u8,
    places: &mut [u32],
    skip: impl Fn(usize) -> Option<usize>,
) {
    for (place, end) in places.iter_mut().zip(ends) {
        let is_regular = *place < *end && rows.get(*place as usize) == Some(&head);
        let behind = if is_regular { skip(*place as usize + 1) } else { None };
        *place = behind.and_then(|behind| u32::try_from(behind).ok()).unwrap_or(IRREGULAR_ROW_OFFSET);
    }
}

#[inline]
fn skip_number(bytes: &[u8], at: usize) -> Option<usize> {
    skip_varint(bytes, read_short_varint(bytes, at)?.1)
}

#[inline]
fn skip_bytes(bytes: &[u8], at: usize) -> Option<usize> {
    let (length, start) = read_short_varint(bytes, at)?;
    start.checked_add(usize::try_from(length).ok()?)
}

#[inline]
fn fixed_size(class: u8) -> Option<usize> {
    match class {
        CLASS_NULL => Some(0),
        CLASS_FIXED_4 => Some(4),
        CLASS_FIXED_8 => Some(8),
        CLASS_FIXED_16 => Some(16),
        _ => None,
    }
}

/// The typed readers answer `None` for a field of another class; [`FieldLocation::value`] reads all.
impl FieldLocation {
    /// The row does not have the column.
    pub const ABSENT: FieldLocation = FieldLocation(7);

    #[inline]
    fn class(self) -> u8 {
        (self.0 & 7) as u8
    }

    #[inline]
    fn payload_offset(self, class: u8) -> Option<usize> {
        (self.class() == class).then_some((self.0 >> CLASS_BITS) as usize)
    }

    /// Whether the row holds an explicit NULL.
    #[inline]
    pub fn is_null(self) -> bool {
        self.class() == CLASS_NULL
    }

    /// An integer, boolean, date or time.
    #[inline]
    pub fn integer(self, rows: &[u8]) -> Option<i64> {
        Some(unzigzag(read_varint_branchless(rows, self.payload_offset(CLASS_VARINT)?)?))
    }

    /// A timestamp, or the bits of a double.
    #[inline]
    pub fn word(self, rows: &[u8]) -> Option<i64> {
        Some(i64::from_le_bytes(*rows.get(self.payload_offset(CLASS_FIXED_8)?..)?.first_chunk()?))
    }

    /// Coefficient and scale of a numeric whose coefficient fits 64 bits.
    #[inline]
    pub fn decimal(self, rows: &[u8]) -> Option<(i64, u16)> {
        let (scale, at) = read_short_varint(rows, self.payload_offset(CLASS_NUMERIC)?)?;
        Some((unzigzag(read_varint_branchless(rows, at)?), u16::try_from(scale).ok()?))
    }

    /// The bytes of a text, not checked to be UTF-8.
    #[inline]
    pub fn bytes(self, rows: &[u8]) -> Option<&[u8]> {
        let (length, at) = read_short_varint(rows, self.payload_offset(CLASS_BYTES)?)?;
        rows.get(at..)?.get(..usize::try_from(length).ok()?)
    }

    /// The bytes of a `char(n)` before its trailing blanks, and the number of those.
    #[inline]
    pub fn padded(self, rows: &[u8]) -> Option<(&[u8], u64)> {
        let bytes = self.bytes(rows)?;
        let (blanks, at) = read_short_varint(bytes, 0)?;
        Some((bytes.get(at..)?, blanks))
    }

    /// The value of a field that is not absent.
    ///
    /// # Errors
    /// XX001 if the bytes are not a value of this type.
    pub fn value(self, rows: &[u8], ty: &Type) -> Result<Value> {
        let payload = rows.get((self.0 >> CLASS_BITS) as usize..).ok_or_else(corrupt_data_error)?;
        read_payload(self.class(), ty, &mut ByteCursor(payload), 0)
    }
}

/// A varint that usually has one byte, and the offset after it.
#[inline]
fn read_short_varint(bytes: &[u8], at: usize) -> Option<(u64, usize)> {
    let first = *bytes.get(at)?;
    if first < 0x80 { Some((u64::from(first), at + 1)) } else { read_multibyte_varint(bytes, at) }
}

#[inline(never)]
fn read_multibyte_varint(bytes: &[u8], at: usize) -> Option<(u64, usize)> {
    let mut cursor = ByteCursor(bytes.get(at..)?);
    let value = cursor.varint().ok()?;
    Some((value, bytes.len() - cursor.0.len()))
}

/// The eight bytes at `at` with the high bits of those that end a varint, if there is one.
#[inline]
fn load_varint_word(bytes: &[u8], at: usize) -> Option<(u64, u64)> {
    let word = u64::from_le_bytes(*bytes.get(at..)?.first_chunk()?);
    Some((word, !word & VARINT_CONTINUATION_MASK)).filter(|(_, ends)| *ends != 0)
}

/// Reads up to eight bytes without a branch on their number, which varies from row to row.
#[inline]
fn read_varint_branchless(bytes: &[u8], at: usize) -> Option<u64> {
    let Some((word, ends)) = load_varint_word(bytes, at) else { return Some(read_multibyte_varint(bytes, at)?.0) };
    let word = word & (ends ^ (ends - 1));
    let word = (word & 0x007f_007f_007f_007f) | (word & 0x7f00_7f00_7f00_7f00) >> 1;
    let word = (word & 0x0000_3fff_0000_3fff) | (word & 0x3fff_0000_3fff_0000) >> 2;
    Some((word & 0x0000_0000_0fff_ffff) | (word & 0x0fff_ffff_0000_0000) >> 4)
}

#[inline]
fn skip_varint(bytes: &[u8], at: usize) -> Option<usize> {
    let length = match load_varint_word(bytes, at) {
        Some((_, ends)) => ends.trailing_zeros() as usize / 8,
        None => bytes.get(at..)?.iter().position(|byte| *byte < 0x80)?,
    };
    Some(at + length + 1)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Numeric;
    use crate::row::encode_row;
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn rows_together_have_the_fields_of_each_alone(
            table in proptest::collection::vec(proptest::collection::vec(-1..9_i64, 5), 0..9),
            ids in proptest::sample::subsequence(vec![0_u32, 1, 2, 3, 4, 40, 41], 0..=7),
        ) {
            let (mut rows, mut ends, mut alone) = (Vec::new(), Vec::new(), Vec::new());
            for row in &table {
                let value = |(column, number): (usize, &i64)| match column % 3 {
                    _ if *number < 0 => Value::Null,
                    0 => Value::Int8(1 << (7 * number)),
                    1 => Value::text("x".repeat(30 * *number as usize)),
                    _ => Value::Numeric(Numeric::new(1 << (14 * number), 2)),
                };
                let (values, start) = (row.iter().enumerate().map(value).collect::<Vec<_>>(), rows.len());
                encode_row([0, 1, 3, 4, 40].into_iter().zip(&values), &mut rows);
                let mut fields = vec![FieldLocation::ABSENT; ids.len()];
                locate_fields(&rows[start..], start, &ids, &mut fields).unwrap();
                alone.extend(fields);
                ends.push(rows.len() as u32);
            }
            let mut together = vec![FieldLocation::ABSENT; alone.len()];
            locate_in_rows(&rows, &ends, &ids, &mut together).unwrap();
            prop_assert_eq!(together, alone);
        }

        #[test]
        fn fields_read_what_was_written_and_damage_never_panics(
            (number, shift) in (any::<i64>(), 0..64),
            text in ".{0,80}",
            (damaged, byte) in (any::<usize>(), any::<u8>()),
        ) {
            let number = number >> shift;
            let values = [
                (0, Value::Int8(number)),
                (2, Value::Float4(1.5)),
                (3, Value::Numeric(Numeric::new(number.into(), 2))),
                (40, Value::text(text.as_str())),
                (41, Value::Timestamp(number)),
            ];
            let mut rows = vec![9; 5];
            encode_row(values.iter().map(|(id, value)| (*id, value)), &mut rows);
            let (ids, mut fields) = ([0, 1, 3, 40, 41, 50], [FieldLocation::ABSENT; 6]);
            prop_assert_eq!(locate_fields(&rows[5..], 5, &ids, &mut fields), Some(rows.len() - 5));
            prop_assert_eq!(fields[0].integer(&rows), Some(number));
            prop_assert_eq!([fields[1], fields[5]], [FieldLocation::ABSENT; 2]);
            prop_assert_eq!(fields[2].decimal(&rows), Some((number, 2)));
            prop_assert_eq!(fields[3].bytes(&rows), Some(text.as_bytes()));
            prop_assert_eq!(fields[4].word(&rows), Some(number));
            prop_assert_eq!(fields[4].integer(&rows), None);
            let place = damaged % rows.len();
            rows[place] = byte;
            prop_assert!(locate_fields(&rows[5..], 5, &ids, &mut fields).is_none_or(|used| used <= rows.len() - 5));
        }
    }
}
