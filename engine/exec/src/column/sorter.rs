//! `ColumnSorter`: rows in columns and their order. Only row numbers are sorted, each with two words that abbreviate its keys.
//! If the ranges of the keys are small, one word holds all of them and the row number.
//!
//! With a small limit it keeps only rows that may come out. Rows with equal keys stay in the order in which they came.

use super::batch::{ColumnBatch, all_rows};
use super::vector::{ColumnVector, WordKind};
use bincode::{Decode, Encode};
use quorate_planner::plan::SortKey;
use quorate_types::error::Result;
use quorate_types::interrupt;
use std::cmp::Ordering;

/// The greatest limit for which rows are dropped as they arrive.
pub const MAX_TOP_N_LIMIT: usize = 16_384;
/// Rows that are sorted without yielding to other tasks.
const SORT_ROWS_PER_YIELD: usize = 65_536;
/// Rows that are merged without yielding to other tasks.
const MERGE_ROWS_PER_YIELD: usize = 4_096;
/// The minimum number of rows kept before any are dropped.
const MIN_ROWS_BEFORE_TRIM: usize = 64;

/// The order of one key.
#[derive(Clone, Copy, Debug, Encode, Decode)]
pub struct SortDirection {
    pub descending: bool,
    pub nulls_first: bool,
}

impl SortDirection {
    pub fn of(key: &SortKey) -> SortDirection {
        SortDirection { descending: key.descending, nulls_first: key.nulls_first }
    }
}

/// The abbreviations of a row's keys, and its number.
type SortEntry = ([u64; 2], u32);

/// Rows to be sorted.
pub struct ColumnSorter {
    /// The column and the direction of each key.
    keys: Vec<(usize, SortDirection)>,
    limit: Option<usize>,
    rows: ColumnBatch,
    /// The row that a new one must precede to be kept.
    last_kept: Option<usize>,
    bytes: usize,
}

impl ColumnSorter {
    pub fn new(keys: Vec<(usize, SortDirection)>, limit: Option<usize>) -> ColumnSorter {
        ColumnSorter { keys, limit, rows: ColumnBatch::default(), last_kept: None, bytes: 0 }
    }

    pub fn rows(&self) -> &ColumnBatch {
        &self.rows
    }

    /// Bytes in memory, with those that sorting takes.
    pub fn size(&self) -> usize {
        self.bytes + 2 * self.rows.count * size_of::<SortEntry>()
    }

    pub fn add(&mut self, batch: &ColumnBatch) {
        self.append(batch, &self.candidate_rows(batch));
    }

    /// The rows of a batch that may come out. Only the columns of the keys are read.
    pub fn candidate_rows(&self, batch: &ColumnBatch) -> Vec<u32> {
        let mut rows = all_rows(batch.count);
        if let Some(last) = self.last_kept {
            rows.retain(|row| self.compare((batch, *row as usize), (&self.rows, last)).is_lt());
        }
        rows
    }

    /// A value that the first key of no further row may exceed, if that key is an ascending double and enough rows are kept.
    pub fn cutoff(&self) -> Option<f64> {
        let (column, _) = self.keys.first().filter(|(_, direction)| !direction.descending)?;
        self.rows.columns.get(*column)?.value(self.last_kept?).as_f64()
    }

    /// Keeps `rows` of a batch.
    pub fn append(&mut self, batch: &ColumnBatch, rows: &[u32]) {
        self.rows.extend_from(batch, rows);
        self.bytes += batch.size() * rows.len() / batch.count.max(1);
        if self
            .limit
            .is_some_and(|limit| limit <= MAX_TOP_N_LIMIT && self.rows.count > MIN_ROWS_BEFORE_TRIM.max(2 * limit))
        {
            self.trim();
        }
    }

    /// Sorts the rows at once, and drops those beyond the limit.
    pub fn trim(&mut self) {
        let mut entries = self.entries();
        #[expect(clippy::disallowed_methods, reason = "a hot sort")]
        entries.sort_unstable_by(|one, other| self.compare_entries(one, other));
        self.rows = self.rows.gather(&vec![true; self.rows.columns.len()], &self.rows_within_limit(entries));
        self.bytes = self.rows.size();
        self.last_kept = self.rows.count.checked_sub(1).filter(|_| self.limit == Some(self.rows.count));
    }

    /// The numbers of the rows within the limit, in order. Yields to other tasks regularly.
    pub async fn sorted(&self) -> Result<Vec<u32>> {
        let Some((entries, row_mask)) = self.packed_entries() else {
            let entries = sort_and_yield(self.entries(), |one, other| self.compare_entries(one, other)).await?;
            return Ok(self.rows_within_limit(entries));
        };
        let entries = sort_and_yield(entries, |one, other| one.cmp(other)).await?;
        Ok(entries.iter().take(self.limit.unwrap_or(usize::MAX)).map(|entry| (entry & row_mask) as u32).collect())
    }

    /// For each row a word that orders as the row does, and the mask of the row's number in it. `None` if the keys do not fit.
    fn packed_entries(&self) -> Option<(Vec<u64>, u64)> {
        let mut entries: Vec<u64> = (0..self.rows.count as u64).collect();
        let row_bits = u64::BITS - entries.last()?.leading_zeros();
        let mut used_bits = row_bits;
        // The last key gets the lowest bits.
        for (column, direction) in self.keys.iter().rev() {
            let ColumnVector::Words(key) = self.rows.columns.get(*column)? else { return None };
            let range = |(least, greatest): (i64, i64), word: &i64| (least.min(*word), greatest.max(*word));
            let (least, greatest) = key.words.iter().fold((i64::MAX, i64::MIN), range);
            // NULL gets the code before or after those of the values.
            let last_code = greatest.abs_diff(least).checked_add(u64::from(!key.nulls.is_empty()))?;
            let shift = used_bits;
            let bits = u64::BITS - last_code.leading_zeros();
            used_bits += bits;
            if used_bits >= u64::BITS || key.kind == WordKind::Float8 {
                return None;
            }
            let first_code = u64::from(!key.nulls.is_empty() && direction.nulls_first);
            let null_code = if direction.nulls_first { 0 } else { last_code };
            let first = if direction.descending { greatest } else { least };
            for (row, (entry, word)) in entries.iter_mut().zip(&key.words).enumerate() {
                *entry |= if key.nulls.contains(row) { null_code } else { first_code + word.abs_diff(first) } << shift;
            }
        }
        Some((entries, (1 << row_bits) - 1))
    }

    fn rows_within_limit(&self, entries: Vec<SortEntry>) -> Vec<u32> {
        entries.into_iter().take(self.limit.unwrap_or(usize::MAX)).map(|(_, row)| row).collect()
    }

    fn entries(&self) -> Vec<SortEntry> {
        let key = |place: usize| {
            let (column, direction) = self.keys.get(place)?;
            Some((self.rows.columns.get(*column)?, *direction))
        };
        // The second word is compared whenever the first ones are equal, so those must then stand for equal keys.
        let is_exact = |(column, _): (&ColumnVector, SortDirection)| {
            matches!(column, ColumnVector::Words(_)) && !column.may_have_nulls()
        };
        let keys = [key(0), key(1).filter(|_| key(0).is_some_and(is_exact))];
        let words = |row| keys.map(|key| key.map_or(0, |(column, direction)| abbreviate(column, row, direction)));
        (0..self.rows.count).map(|row| (words(row), row as u32)).collect()
    }

    #[inline]
    fn compare_entries(&self, one: &SortEntry, other: &SortEntry) -> Ordering {
        let by_keys = || self.compare((&self.rows, one.1 as usize), (&self.rows, other.1 as usize));
        (one.0[0], one.0[1]).cmp(&(other.0[0], other.0[1])).then_with(by_keys).then(one.1.cmp(&other.1))
    }

    fn compare(&self, (one, one_row): (&ColumnBatch, usize), (other, other_row): (&ColumnBatch, usize)) -> Ordering {
        for (column, direction) in &self.keys {
            let (one, other) = (&one.columns[*column], &other.columns[*column]);
            let ordering = match (one.is_null(one_row), other.is_null(other_row)) {
                (false, false) if direction.descending => other.compare(other_row, one, one_row),
                (false, false) => one.compare(one_row, other, other_row),
                (one, other) if direction.nulls_first => other.cmp(&one),
                (one, other) => one.cmp(&other),
            };
            if ordering.is_ne() {
                return ordering;
            }
        }
        Ordering::Equal
    }
}

/// Sorts runs and merges them, and yields to other tasks in between. No two entries are equal.
async fn sort_and_yield<E: Copy>(mut entries: Vec<E>, compare: impl Fn(&E, &E) -> Ordering) -> Result<Vec<E>> {
    for run in entries.chunks_mut(SORT_ROWS_PER_YIELD) {
        #[expect(clippy::disallowed_methods, reason = "a hot sort")]
        run.sort_unstable_by(&compare);
        interrupt::spend_and_yield(run.len()).await?;
    }
    let mut run = SORT_ROWS_PER_YIELD;
    while run < entries.len() {
        let mut merged = Vec::with_capacity(entries.len());
        for pair in entries.chunks(2 * run) {
            let (mut left, mut right) = pair.split_at(run.min(pair.len()));
            while !left.is_empty() && !right.is_empty() {
                (left, right) = merge_first_entries(left, right, &mut merged, &compare);
                interrupt::spend_and_yield(MERGE_ROWS_PER_YIELD).await?;
            }
            merged.extend_from_slice(left);
            merged.extend_from_slice(right);
        }
        entries = merged;
        run *= 2;
    }
    Ok(entries)
}

/// Merges the beginnings of two runs, and returns their rests.
fn merge_first_entries<'e, E: Copy>(
    left: &'e [E],
    right: &'e [E],
    merged: &mut Vec<E>,
    compare: impl Fn(&E, &E) -> Ordering,
) -> (&'e [E], &'e [E]) {
    let mut from_left = 0;
    let mut from_right = 0;
    while from_left + from_right < MERGE_ROWS_PER_YIELD
        && let (Some(one), Some(other)) = (left.get(from_left), right.get(from_right))
    {
        let is_left = compare(one, other).is_lt();
        merged.push(*std::hint::select_unpredictable(is_left, one, other));
        from_left += usize::from(is_left);
        from_right += usize::from(!is_left);
    }
    (&left[from_left..], &right[from_right..])
}

/// A word that is less for a row that comes earlier, or equal.
fn abbreviate(column: &ColumnVector, row: usize, direction: SortDirection) -> u64 {
    const SIGN_BIT: u64 = 1 << 63;
    let word = match column {
        _ if column.is_null(row) => return if direction.nulls_first { 0 } else { u64::MAX },
        ColumnVector::Words(words) if words.kind == WordKind::Float8 => {
            // Adding zero turns -0.0 into 0.0.
            let number = f64::from_bits(words.words[row].cast_unsigned()) + 0.0;
            match number.to_bits() {
                _ if number.is_nan() => u64::MAX,
                bits if bits & SIGN_BIT == 0 => bits | SIGN_BIT,
                bits => !bits,
            }
        }
        ColumnVector::Words(words) => words.words[row].cast_unsigned() ^ SIGN_BIT,
        ColumnVector::Texts(texts) => {
            let mut first = [0; 8];
            first.iter_mut().zip(texts.bytes(row)).for_each(|(into, byte)| *into = *byte);
            u64::from_be_bytes(first)
        }
        ColumnVector::Repeated(..) | ColumnVector::Values(_) => SIGN_BIT,
    };
    if direction.descending { !word } else { word }
}
