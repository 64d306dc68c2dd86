//! `KeyFilter`: the integer keys of a join's hashed side as bits, with which a scan of the other side drops rows early.
//!
//! A key sets the bit at its distance from the smallest key. If the keys spread wider than the bitmap, distances wrap
//! around and some rows without a match pass. The join drops those.

use super::batch::ColumnSource;
use super::vector::ColumnVector;
use bincode::{Decode, Encode};
use quorate_types::row::{FieldLocation, locate_fields};

/// Maximum bits of a filter: 256 KiB. It is sent with each piece of a scan.
const MAX_FILTER_BITS: u64 = 1 << 21;
/// Maximum bits per key.
const MAX_BITS_PER_KEY: u64 = 256;

/// A superset of some integers.
#[derive(Clone, Debug, Encode, Decode)]
pub struct KeyFilter {
    least: i64,
    greatest: i64,
    /// The number of bytes is a power of two.
    bits: Vec<u8>,
}

impl KeyFilter {
    /// The filter for these keys; `None` if they are not integers, or too many for it to drop much.
    pub fn of(keys: &ColumnVector) -> Option<KeyFilter> {
        if let ColumnVector::Repeated(quorate_types::Value::Null, _) = keys {
            return Some(KeyFilter { least: 0, greatest: 0, bits: vec![0] });
        }
        let ColumnVector::Words(keys) = keys else { return None };
        let count = keys.words.len() as u64;
        if !keys.kind.is_integer() || count > MAX_FILTER_BITS / 2 {
            return None;
        }
        let words =
            || keys.words.iter().enumerate().filter(|(row, _)| !keys.nulls.contains(*row)).map(|(_, word)| *word);
        let (least, greatest) = (words().min()?, words().max()?);
        let bits = greatest.abs_diff(least).saturating_add(1).min(count * MAX_BITS_PER_KEY).clamp(8, MAX_FILTER_BITS);
        let mut filter = KeyFilter { least, greatest, bits: vec![0; bits.next_power_of_two() as usize / 8] };
        for word in words() {
            let (byte, bit) = filter.bit_position(word);
            filter.bits[byte] |= bit;
        }
        Some(filter)
    }

    /// Whether a filter received from another node is well formed.
    pub fn is_valid(&self) -> bool {
        self.bits.len().is_power_of_two()
    }

    /// The bytes that the filter adds to a program.
    pub fn size(&self) -> usize {
        self.bits.len()
    }

    #[inline]
    fn bit_position(&self, word: i64) -> (usize, u8) {
        let distance = word.wrapping_sub(self.least).cast_unsigned();
        ((distance / 8) as usize & (self.bits.len() - 1), 1 << (distance % 8))
    }

    #[inline]
    fn may_contain(&self, word: i64) -> bool {
        let (byte, bit) = self.bit_position(word);
        let is_between = word.wrapping_sub(self.least).cast_unsigned() <= self.greatest.abs_diff(self.least);
        is_between & (self.bits[byte] & bit != 0)
    }

    /// Whether the stored row's column `id` holds an integer that is not among the keys. Reads the row only up to that
    /// column.
    #[inline]
    pub fn excludes(&self, row: &[u8], id: u32) -> bool {
        let mut field = [FieldLocation::ABSENT];
        let word = locate_fields(row, 0, &[id], &mut field).and_then(|_| field[0].integer(row));
        word.is_some_and(|word| !self.may_contain(word))
    }

    /// Keeps the `rows` whose value in `slot` may be a key.
    pub fn select(&self, columns: &dyn ColumnSource, slot: usize, mut rows: Vec<u32>) -> Option<Vec<u32>> {
        let column = columns.column(slot, &rows)?;
        let ColumnVector::Words(values) = &*column else { return Some(rows) };
        if !values.kind.is_integer() {
            return Some(rows);
        }
        // Most rows fail, so the others are tested for NULL afterwards. Every place is written, so that nothing branches.
        let mut places = vec![0; rows.len()];
        let mut passed = 0;
        for (place, word) in (0_u32..).zip(&values.words) {
            places[passed] = place;
            passed += usize::from(self.may_contain(*word));
        }
        let mut kept = 0;
        for place in places[..passed].iter().filter(|place| !values.nulls.contains(**place as usize)) {
            rows[kept] = rows[*place as usize];
            kept += 1;
        }
        rows.truncate(kept);
        Some(rows)
    }
}
