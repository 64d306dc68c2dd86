//! `GroupTable`: numbers the distinct keys of rows in the order in which they come. Groups, DISTINCT and hash joins use it.
//!
//! Keys are stored in vectors. The table itself uses open addressing; a slot holds 32 bits of the hash and the key's
//! number.

use super::vector::{ColumnVector, NO_ROW};
use quorate_types::Value;
use std::hash::{Hash, Hasher};

const EMPTY_SLOT: u64 = u64::MAX;
/// Bytes of slots for each key: the table is a quarter to half full.
const SLOT_BYTES_PER_KEY: usize = 4 * size_of::<u64>();

/// Distinct keys. NULL is a key like others.
pub struct GroupTable {
    keys: Vec<ColumnVector>,
    count: usize,
    slots: Vec<u64>,
    bytes: usize,
}

impl GroupTable {
    /// A table for keys of `width` values.
    pub fn new(width: usize) -> GroupTable {
        GroupTable { keys: vec![ColumnVector::default(); width], count: 0, slots: vec![EMPTY_SLOT; 16], bytes: 0 }
    }

    /// The number of keys.
    pub fn count(&self) -> usize {
        self.count
    }

    /// The keys, by their numbers.
    pub fn keys(&self) -> &[ColumnVector] {
        &self.keys
    }

    /// Bytes in memory.
    pub fn size(&self) -> usize {
        self.bytes
    }

    /// The number of the key in each of `count` rows; new keys are added.
    pub fn insert(&mut self, keys: &[&ColumnVector], count: usize) -> Vec<u32> {
        if keys.is_empty() {
            self.count = self.count.max(count.min(1));
            return vec![0; count];
        }
        let mut numbers = hashes(keys, count);
        for (row, number) in numbers.iter_mut().enumerate() {
            let hash = *number;
            *number = self.search(keys, row, hash).unwrap_or_else(|free| self.add(keys, row, hash, free));
        }
        numbers
    }

    /// The number of the key in each row; [`NO_ROW`] if it is not here, or holds a NULL.
    pub fn find(&self, keys: &[&ColumnVector], count: usize) -> Vec<u32> {
        if keys.is_empty() {
            return vec![if self.count > 0 { 0 } else { NO_ROW }; count];
        }
        let mut numbers = hashes(keys, count);
        for (row, number) in numbers.iter_mut().enumerate() {
            *number = self.search(keys, row, *number).unwrap_or(NO_ROW);
        }
        for key in keys.iter().filter(|key| key.may_have_nulls()) {
            (0..count).filter(|row| key.is_null(*row)).for_each(|row| numbers[row] = NO_ROW);
        }
        numbers
    }

    /// The number of a key, or the free slot for it.
    #[inline]
    fn search(&self, keys: &[&ColumnVector], row: usize, hash: u32) -> Result<u32, usize> {
        let mask = self.slots.len() - 1;
        let mut place = hash as usize & mask;
        loop {
            let slot = self.slots[place];
            if slot == EMPTY_SLOT {
                return Err(place);
            }
            let number = slot as u32;
            if (slot >> 32) as u32 == hash
                && self.keys.iter().zip(keys).all(|(own, key)| own.is_not_distinct(number as usize, key, row))
            {
                return Ok(number);
            }
            place = (place + 1) & mask;
        }
    }

    fn add(&mut self, keys: &[&ColumnVector], row: usize, hash: u32, free: usize) -> u32 {
        let number = self.count as u32;
        self.slots[free] = u64::from(hash) << 32 | u64::from(number);
        for (own, key) in self.keys.iter_mut().zip(keys) {
            match (own, key) {
                (ColumnVector::Words(own), ColumnVector::Words(key))
                    if own.kind == key.kind && key.nulls.is_empty() =>
                {
                    own.words.push(key.words[row]);
                }
                (own, _) => own.extend_from(key, &[row as u32]),
            }
            self.bytes += key.size_of_row(row);
        }
        self.count += 1;
        self.bytes += SLOT_BYTES_PER_KEY;
        if 2 * self.count > self.slots.len() {
            self.grow();
        }
        number
    }

    fn grow(&mut self) {
        let mut slots = vec![EMPTY_SLOT; 2 * self.slots.len()];
        let mask = slots.len() - 1;
        for slot in self.slots.iter().filter(|slot| **slot != EMPTY_SLOT) {
            let mut place = (*slot >> 32) as usize & mask;
            while slots[place] != EMPTY_SLOT {
                place = (place + 1) & mask;
            }
            slots[place] = *slot;
        }
        self.slots = slots;
    }
}

/// The hash of each row's key. Every form of a vector feeds the hasher as [`Value`] does.
fn hashes(keys: &[&ColumnVector], count: usize) -> Vec<u32> {
    let mut hashers = vec![FoldedMultiplyHasher(0x243f_6a88_85a3_08d3); count];
    for key in keys {
        let rows = hashers.iter_mut().enumerate();
        match key {
            ColumnVector::Words(words) if words.kind.is_integer() && words.nulls.is_empty() => {
                rows.zip(&words.words).for_each(|((_, hasher), word)| word.hash(hasher));
            }
            ColumnVector::Texts(texts) => rows.for_each(|(row, hasher)| match texts.nulls.contains(row) {
                true => Value::Null.hash(hasher),
                false => texts.bytes(row).hash(hasher),
            }),
            _ => rows.for_each(|(row, hasher)| key.value(row).hash(hasher)),
        }
    }
    hashers.iter().map(|hasher| (hasher.finish() >> 32) as u32).collect()
}

/// One folded multiplication for each eight bytes; the same in every run.
#[derive(Clone, Copy)]
struct FoldedMultiplyHasher(u64);

impl Hasher for FoldedMultiplyHasher {
    #[inline]
    fn write_u64(&mut self, word: u64) {
        let product = u128::from(self.0 ^ word) * 0x9e37_79b9_7f4a_7c15;
        self.0 = product as u64 ^ (product >> 64) as u64;
    }

    /// The length of a string, which its bytes follow.
    #[inline]
    fn write_usize(&mut self, length: usize) {
        self.0 = self.0.rotate_left(23).wrapping_add(length as u64);
    }

    #[inline]
    fn write(&mut self, bytes: &[u8]) {
        let (words, rest) = bytes.as_chunks::<8>();
        words.iter().for_each(|word| self.write_u64(u64::from_le_bytes(*word)));
        self.write_u64(rest.iter().fold(0, |word, byte| word << 8 | u64::from(*byte)));
    }

    /// Mixes once more, so that keys that follow a pattern do not get neighbouring slots.
    #[inline]
    fn finish(&self) -> u64 {
        self.0.wrapping_mul(0xd6e8_feb8_6659_fd93)
    }
}
