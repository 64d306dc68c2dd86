//! Hash tables from keys to their numbers, with open addressing. A batch is hashed in one loop, and probed in another.

use super::layout::KeyWords;
use crate::column::vector::{ColumnVector, NO_ROW};
use multiversion::multiversion;
use quorate_types::Value;
use std::hash::{Hash, Hasher};

const EMPTY_SLOT: u64 = u64::MAX;
/// A few keys get this many slots, so that they seldom collide.
const MIN_SLOTS: usize = 256;
/// Bytes of slots for each key: the table is a quarter to half full.
pub(super) const SLOT_BYTES_PER_KEY: usize = 4 * size_of::<u64>();

/// Hashes are the same in every run.
const HASH_SEED: u64 = 0x243f_6a88_85a3_08d3;
const HASH_MULTIPLIER: u64 = 0x9e37_79b9_7f4a_7c15;
/// A last multiplication keeps keys that follow a pattern from getting neighbouring slots.
const FINAL_MULTIPLIER: u64 = 0xd6e8_feb8_6659_fd93;

/// A slot holds 32 bits of a key's hash, and its number. The caller compares the keys.
pub(super) struct Slots {
    slots: Vec<u64>,
    count: usize,
}

impl Slots {
    /// The slots of distinct keys with these hashes.
    pub fn of(hashes: &[u32]) -> Slots {
        let mut slots = vec![EMPTY_SLOT; (2 * hashes.len()).next_power_of_two().max(MIN_SLOTS)];
        (0..).zip(hashes).for_each(|(number, hash)| place_slot(&mut slots, u64::from(*hash) << 32 | number));
        Slots { slots, count: hashes.len() }
    }

    /// The number of keys.
    pub fn count(&self) -> usize {
        self.count
    }

    /// The number of a key, or the free slot for it.
    #[inline]
    pub fn search(&self, hash: u32, is_equal: impl Fn(usize) -> bool) -> Result<u32, usize> {
        let mask = self.slots.len() - 1;
        let mut place = hash as usize & mask;
        loop {
            let slot = self.slots[place];
            if slot == EMPTY_SLOT {
                return Err(place);
            }
            if (slot >> 32) as u32 == hash && is_equal(slot as u32 as usize) {
                return Ok(slot as u32);
            }
            place = (place + 1) & mask;
        }
    }

    /// Gives a key the `free` slot and the next number.
    #[inline]
    pub fn add(&mut self, hash: u32, free: usize) -> u32 {
        let number = self.count as u32;
        self.slots[free] = u64::from(hash) << 32 | u64::from(number);
        self.count += 1;
        if 2 * self.count > self.slots.len() {
            self.grow();
        }
        number
    }

    #[cold]
    fn grow(&mut self) {
        let mut slots = vec![EMPTY_SLOT; 2 * self.slots.len()];
        self.slots.iter().filter(|slot| **slot != EMPTY_SLOT).for_each(|slot| place_slot(&mut slots, *slot));
        self.slots = slots;
    }
}

#[inline]
fn place_slot(slots: &mut [u64], slot: u64) {
    let mask = slots.len() - 1;
    let mut place = (slot >> 32) as usize & mask;
    while slots[place] != EMPTY_SLOT {
        place = (place + 1) & mask;
    }
    slots[place] = slot;
}

/// A hash table of keys that are words.
pub(super) struct WordTable {
    slots: Slots,
    /// Key after key, so that comparing one touches one place in memory.
    words: Vec<i64>,
}

impl WordTable {
    /// The table of these distinct keys.
    pub fn of(keys: &[KeyWords<'_>]) -> WordTable {
        let hashes = hash_words(keys);
        let mut words = Vec::with_capacity(hashes.len() * keys.len());
        (0..hashes.len()).for_each(|row| words.extend(keys.iter().map(|words| words[row])));
        WordTable { slots: Slots::of(&hashes), words }
    }

    /// Bytes in memory.
    pub fn size(&self) -> usize {
        self.slots.count * SLOT_BYTES_PER_KEY + size_of_val(&self.words[..])
    }

    /// The number of each key; new keys are added.
    pub fn insert(&mut self, keys: &[KeyWords<'_>], new_rows: &mut Vec<u32>) -> Vec<u32> {
        let mut numbers = hash_words(keys);
        // The compiler unrolls the loops over an array.
        match keys {
            [only] => self.insert_hashed([&only[..]], &mut numbers, new_rows),
            [first, second] => self.insert_hashed([&first[..], &second[..]], &mut numbers, new_rows),
            _ => self.insert_hashed(Vec::from_iter(keys.iter().map(|words| &words[..])), &mut numbers, new_rows),
        }
        numbers
    }

    /// The number of each key, or [`NO_ROW`].
    pub fn find(&self, keys: &[KeyWords<'_>]) -> Vec<u32> {
        let mut numbers = hash_words(keys);
        match keys {
            [only] => self.find_hashed([&only[..]], &mut numbers),
            [first, second] => self.find_hashed([&first[..], &second[..]], &mut numbers),
            _ => self.find_hashed(Vec::from_iter(keys.iter().map(|words| &words[..])), &mut numbers),
        }
        numbers
    }

    /// Replaces the hash of each key by its number.
    fn insert_hashed<'k>(&mut self, keys: impl AsRef<[&'k [i64]]>, hashes: &mut [u32], new_rows: &mut Vec<u32>) {
        let keys = keys.as_ref();
        for (row, hash) in hashes.iter_mut().enumerate() {
            *hash = match self.slots.search(*hash, |number| self.is_key_of_row(number, keys, row)) {
                Ok(number) => number,
                Err(free) => {
                    new_rows.push(row as u32);
                    self.words.extend(keys.iter().map(|words| words[row]));
                    self.slots.add(*hash, free)
                }
            };
        }
    }

    fn find_hashed<'k>(&self, keys: impl AsRef<[&'k [i64]]>, hashes: &mut [u32]) {
        let keys = keys.as_ref();
        for (row, hash) in hashes.iter_mut().enumerate() {
            *hash = self.slots.search(*hash, |number| self.is_key_of_row(number, keys, row)).unwrap_or(NO_ROW);
        }
    }

    #[inline]
    fn is_key_of_row(&self, number: usize, keys: &[&[i64]], row: usize) -> bool {
        self.words[number * keys.len()..][..keys.len()].iter().zip(keys).all(|(own, words)| *own == words[row])
    }
}

/// The hash of each key.
#[multiversion(targets("x86_64+avx2"))]
fn hash_words(keys: &[KeyWords]) -> Vec<u32> {
    let mut hashes = vec![HASH_SEED; keys.first().map_or(0, |words| words.len())];
    for words in keys {
        for (hash, word) in hashes.iter_mut().zip(words.iter()) {
            // A product carries differences only upwards, and the shifts bring them down.
            let word = word.cast_unsigned();
            let product = (*hash ^ word ^ word >> 32).wrapping_mul(HASH_MULTIPLIER);
            *hash = product ^ product >> 29;
        }
    }
    let mut short = vec![0; hashes.len()];
    for (short, hash) in short.iter_mut().zip(&hashes) {
        *short = (hash.wrapping_mul(FINAL_MULTIPLIER) >> 32) as u32;
    }
    short
}

/// The hash of each row's key. Every form of a vector feeds the hasher as [`Value`] does.
pub(super) fn hash_values(keys: &[&ColumnVector], count: usize) -> Vec<u32> {
    let mut hashers = vec![FoldedMultiplyHasher(HASH_SEED); count];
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

/// One folded multiplication for each eight bytes.
#[derive(Clone, Copy)]
struct FoldedMultiplyHasher(u64);

impl Hasher for FoldedMultiplyHasher {
    #[inline]
    fn write_u64(&mut self, word: u64) {
        let product = u128::from(self.0 ^ word) * u128::from(HASH_MULTIPLIER);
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

    #[inline]
    fn finish(&self) -> u64 {
        self.0.wrapping_mul(FINAL_MULTIPLIER)
    }
}
