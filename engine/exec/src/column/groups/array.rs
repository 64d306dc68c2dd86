//! `KeyArray`: the numbers of keys whose words lie in small ranges, with one cell for each possible key.

use super::layout::KeyWords;
use crate::column::vector::NO_ROW;
use multiversion::multiversion;

/// Cells for each key at most. With more, a hash table takes less of the processor's cache.
const MAX_CELLS_PER_KEY: usize = 16;
/// Cells are numbered in 32 bits.
const MAX_CELLS: usize = 1 << 30;
/// The cell of a key that is out of the ranges.
const NO_CELL: u32 = u32::MAX;

/// The least and the greatest word.
type WordRange = (i64, i64);

#[derive(Default)]
pub(super) struct KeyArray {
    ranges: Vec<WordRange>,
    /// The number of each key, or [`NO_ROW`].
    cells: Vec<u32>,
}

impl KeyArray {
    /// The array of the distinct `keys`, with room for the `coming` ones; `None` if it would be too sparse.
    pub fn of(keys: &[KeyWords<'_>], coming: &[KeyWords<'_>], outgrown: Option<&KeyArray>) -> Option<KeyArray> {
        let range = |(place, words): (usize, &KeyWords<'_>)| {
            let exact = union(range_of(words), range_of(coming.get(place).map_or(&[], |words| words)));
            outgrown.and_then(|array| array.ranges.get(place)).map_or(exact, |old| grown(*old, exact))
        };
        let ranges: Vec<WordRange> = keys.iter().enumerate().map(range).collect();
        let rows = keys.first()?.len() + coming.first().map_or(0, |words| words.len());
        let count = ranges.iter().try_fold(1_usize, |count, (least, greatest)| {
            count.checked_mul(usize::try_from(greatest.abs_diff(*least)).ok()?.checked_add(1)?)
        })?;
        if count > MAX_CELLS.min(MAX_CELLS_PER_KEY * rows) {
            return None;
        }
        let mut cells = vec![NO_ROW; count];
        (0..).zip(cells_of(keys, &ranges)).for_each(|(number, cell)| cells[cell as usize] = number);
        Some(KeyArray { ranges, cells })
    }

    /// Bytes in memory for `count` keys. The room for the rows of a batch counts as little as the batch does.
    pub fn size(&self, count: usize) -> usize {
        self.cells.len().min(MAX_CELLS_PER_KEY * count) * size_of::<u32>()
    }

    /// The number of each key, where new ones follow the `count` known. `None`, and no change, if one is out of range.
    pub fn insert(&mut self, keys: &[KeyWords<'_>], count: usize, new_rows: &mut Vec<u32>) -> Option<Vec<u32>> {
        let mut numbers = cells_of(keys, &self.ranges);
        if numbers.contains(&NO_CELL) {
            return None;
        }
        let cells = &mut self.cells[..];
        for (row, number) in numbers.iter_mut().enumerate() {
            let cell = &mut cells[*number as usize];
            if *cell == NO_ROW {
                *cell = (count + new_rows.len()) as u32;
                new_rows.push(row as u32);
            }
            *number = *cell;
        }
        Some(numbers)
    }

    /// The number of each key, or [`NO_ROW`].
    pub fn find(&self, keys: &[KeyWords<'_>]) -> Vec<u32> {
        let mut numbers = cells_of(keys, &self.ranges);
        numbers.iter_mut().for_each(|number| *number = self.cells.get(*number as usize).copied().unwrap_or(NO_ROW));
        numbers
    }
}

fn union(one: WordRange, other: WordRange) -> WordRange {
    (one.0.min(other.0), one.1.max(other.1))
}

/// A range that holds both, with half as much again on each side where the old one was too small. Ascending keys then
/// rebuild the array only a logarithmic number of times.
fn grown(old: WordRange, needed: WordRange) -> WordRange {
    let (least, greatest) = union(old, needed);
    let room = greatest.abs_diff(least) / 2;
    (
        if least < old.0 { least.saturating_sub_unsigned(room) } else { least },
        if greatest > old.1 { greatest.saturating_add_unsigned(room) } else { greatest },
    )
}

#[multiversion(targets("x86_64+avx2"))]
fn range_of(words: &[i64]) -> WordRange {
    words.iter().fold((i64::MAX, i64::MIN), |(least, greatest), word| (least.min(*word), greatest.max(*word)))
}

/// The cell of each key: its words are the digits of a number with mixed bases.
#[multiversion(targets("x86_64+avx2"))]
fn cells_of(keys: &[KeyWords], ranges: &[WordRange]) -> Vec<u32> {
    let mut cells = vec![0_u32; keys.first().map_or(0, |words| words.len())];
    for (words, (least, greatest)) in keys.iter().zip(ranges) {
        let least = *least;
        let base = greatest.abs_diff(least) + 1;
        for (cell, word) in cells.iter_mut().zip(words.iter()) {
            let digit = word.wrapping_sub(least).cast_unsigned();
            let is_inside = (digit < base) & (*cell != NO_CELL);
            *cell = if is_inside { cell.wrapping_mul(base as u32).wrapping_add(digit as u32) } else { NO_CELL };
        }
    }
    cells
}
