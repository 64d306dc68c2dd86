//! `GroupTable`: numbers the distinct keys of rows in the order in which they come. Groups, DISTINCT and hash joins use it.
//!
//! ```text
//!   layout.rs   keys as machine words, which are equal exactly if the keys are
//!   array.rs    the index for words in small ranges
//!   slots.rs    the hash table for other words, and for keys that have no words
//! ```
//! The keys themselves are kept in vectors, as they came. The index is built anew from those when a batch does not fit it:
//! a word is out of range, a string is longer, the first NULL appears, or a vector has another form.

mod array;
mod layout;
mod slots;

use super::vector::{ColumnVector, NO_ROW};
use array::KeyArray;
use layout::{KeyLayout, KeyWords};
use slots::{SLOT_BYTES_PER_KEY, Slots, WordTable, hash_values};

/// Distinct keys. NULL is a key like others.
pub struct GroupTable {
    keys: Vec<ColumnVector>,
    count: usize,
    key_bytes: usize,
    /// `None` once a key had no words.
    layout: Option<KeyLayout>,
    index: KeyIndex,
}

/// The way from a key to its number.
enum KeyIndex {
    Array(KeyArray),
    /// With the number of keys at which an array is tried again: random keys fill their range only with time.
    Words(WordTable, usize),
    Values(Slots),
}

impl GroupTable {
    /// A table for keys of `width` values.
    pub fn new(width: usize) -> GroupTable {
        GroupTable {
            keys: vec![ColumnVector::default(); width],
            count: 0,
            key_bytes: 0,
            layout: Some(KeyLayout::new(width)),
            index: KeyIndex::Array(KeyArray::default()),
        }
    }

    /// The number of keys.
    pub fn count(&self) -> usize {
        self.count
    }

    /// The keys, by their numbers.
    pub fn keys(&self) -> &[ColumnVector] {
        &self.keys
    }

    /// Bytes in memory, apart from an amount that the size of a batch bounds.
    pub fn size(&self) -> usize {
        self.key_bytes
            + match &self.index {
                KeyIndex::Array(array) => array.size(self.count),
                KeyIndex::Words(table, _) => table.size(),
                KeyIndex::Values(_) => self.count * SLOT_BYTES_PER_KEY,
            }
    }

    /// The number of the key in each of `count` rows; new keys are added.
    pub fn insert(&mut self, keys: &[&ColumnVector], count: usize) -> Vec<u32> {
        self.insert_noting_new(keys, count).0
    }

    /// Like [`GroupTable::insert`], and also returns the rows that brought a new key.
    pub fn insert_noting_new(&mut self, keys: &[&ColumnVector], count: usize) -> (Vec<u32>, Vec<u32>) {
        if keys.is_empty() || count == 0 {
            let new_rows = vec![0; usize::from(self.count == 0 && count > 0)];
            self.count += new_rows.len();
            return (vec![0; count], new_rows);
        }

        // Make the index fit the batch.
        let is_widened = self.widen_layout(keys, true);
        let words = self.words_of(keys, count);
        if is_widened {
            self.index = KeyIndex::Array(KeyArray::default());
        }
        if is_widened || matches!(self.index, KeyIndex::Words(_, retry_at) if self.count >= retry_at) {
            self.rebuild_index(&words);
        }

        // Number the rows. An array refuses words out of its ranges; the index that replaces it takes them.
        let mut new_rows = Vec::new();
        let numbers = loop {
            match &mut self.index {
                KeyIndex::Array(array) => match array.insert(&words, self.count, &mut new_rows) {
                    Some(numbers) => break numbers,
                    None => self.rebuild_index(&words),
                },
                KeyIndex::Words(table, _) => break table.insert(&words, &mut new_rows),
                KeyIndex::Values(slots) => break insert_values(slots, &self.keys, keys, count, &mut new_rows),
            }
        };
        if !new_rows.is_empty() {
            self.append_keys(keys, &new_rows);
        }
        (numbers, new_rows)
    }

    /// The number of the key in each row; [`NO_ROW`] if it is not here, or holds a NULL.
    pub fn find(&mut self, keys: &[&ColumnVector], count: usize) -> Vec<u32> {
        if keys.is_empty() || self.count == 0 || count == 0 {
            return vec![if self.count > 0 { 0 } else { NO_ROW }; count];
        }
        if self.widen_layout(keys, false) {
            self.index = KeyIndex::Array(KeyArray::default());
            self.rebuild_index(&[]);
        }
        let words = self.words_of(keys, count);
        let mut numbers = match &self.index {
            KeyIndex::Array(array) => array.find(&words),
            KeyIndex::Words(table, _) => table.find(&words),
            KeyIndex::Values(slots) => find_values(slots, &self.keys, keys, count),
        };
        for key in keys.iter().filter(|key| key.may_have_nulls()) {
            (0..count).filter(|row| key.is_null(*row)).for_each(|row| numbers[row] = NO_ROW);
        }
        numbers
    }

    /// Makes the layout hold these keys too, or gives it up. Returns whether it has changed.
    fn widen_layout(&mut self, keys: &[&ColumnVector], with_nulls: bool) -> bool {
        let wider = self.layout.as_ref().and_then(|layout| layout.widened(keys, with_nulls));
        std::mem::replace(&mut self.layout, wider) != self.layout
    }

    fn words_of<'k>(&self, keys: &[&'k ColumnVector], count: usize) -> Vec<KeyWords<'k>> {
        self.layout.as_ref().map_or_else(Vec::new, |layout| layout.words(keys, count))
    }

    /// Chooses the index for the keys so far and the `coming` words, and enters the former.
    fn rebuild_index(&mut self, coming: &[KeyWords<'_>]) {
        let keys: Vec<&ColumnVector> = self.keys.iter().collect();
        // Batches with one layout can still add up to a vector of values, as integers of two widths do.
        self.layout.take_if(|layout| layout.widened(&keys, false).is_none());
        let Some(layout) = &self.layout else {
            self.index = KeyIndex::Values(Slots::of(&hash_values(&keys, self.count)));
            return;
        };
        let words = layout.words(&keys, self.count);
        let outgrown = if let KeyIndex::Array(array) = &self.index { Some(array) } else { None };
        let next_retry = 2 * self.count + 1;
        match (KeyArray::of(&words, coming, outgrown), &mut self.index) {
            (Some(array), index) => *index = KeyIndex::Array(array),
            (None, KeyIndex::Words(_, retry_at)) => *retry_at = next_retry,
            (None, index) => *index = KeyIndex::Words(WordTable::of(&words), next_retry),
        }
    }

    fn append_keys(&mut self, keys: &[&ColumnVector], rows: &[u32]) {
        for (own, key) in self.keys.iter_mut().zip(keys) {
            own.extend_from(key, rows);
            self.key_bytes += match key {
                ColumnVector::Words(_) => rows.len() * size_of::<i64>(),
                _ => rows.iter().map(|row| key.size_of_row(*row as usize)).sum(),
            };
        }
        self.count += rows.len();
    }
}

fn insert_values(
    slots: &mut Slots,
    known: &[ColumnVector],
    keys: &[&ColumnVector],
    count: usize,
    new_rows: &mut Vec<u32>,
) -> Vec<u32> {
    let mut numbers = hash_values(keys, count);
    let known_count = slots.count();
    for (row, number) in numbers.iter_mut().enumerate() {
        // The keys that this batch has brought are still only in the batch.
        let is_equal = |number: usize| match number.checked_sub(known_count) {
            None => known.iter().zip(keys).all(|(own, key)| own.is_not_distinct(number, key, row)),
            Some(new) => keys.iter().all(|key| key.is_not_distinct(new_rows[new] as usize, key, row)),
        };
        let hash = *number;
        *number = slots.search(hash, is_equal).unwrap_or_else(|free| {
            new_rows.push(row as u32);
            slots.add(hash, free)
        });
    }
    numbers
}

fn find_values(slots: &Slots, known: &[ColumnVector], keys: &[&ColumnVector], count: usize) -> Vec<u32> {
    let mut numbers = hash_values(keys, count);
    for (row, number) in numbers.iter_mut().enumerate() {
        let is_equal = |number| known.iter().zip(keys).all(|(own, key)| own.is_not_distinct(number, key, row));
        *number = slots.search(*number, is_equal).unwrap_or(NO_ROW);
    }
    numbers
}
