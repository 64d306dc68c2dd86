//! The results of a condition as one bit for each row.
//!
//! The loops have no branch that depends on a row, so that they are vectorized. They are compiled for AVX2 too, since SSE2
//! cannot compare 64-bit words.

use multiversion::multiversion;
use std::ops::{BitAndAssign, BitOrAssign, Not};

const ROWS_PER_WORD: usize = u64::BITS as usize;

/// For each byte, the positions of its set bits.
static SET_BITS: [[u8; 8]; 256] = {
    let mut table = [[0; 8]; 256];
    let mut bit = 0;
    while bit < 256 * 8 {
        let byte = bit / 8;
        let position = bit % 8;
        if byte >> position & 1 == 1 {
            table[byte][(byte & ((1_usize << position) - 1)).count_ones() as usize] = position as u8;
        }
        bit += 1;
    }
    table
};

/// A subset of `count` rows. The bits beyond them are zero.
#[derive(Clone)]
pub(super) struct RowMask {
    words: Vec<u64>,
    count: usize,
}

impl RowMask {
    /// All of `count` rows, or none.
    pub fn filled(count: usize, is_set: bool) -> RowMask {
        let none = RowMask { words: vec![0; count.div_ceil(ROWS_PER_WORD)], count };
        if is_set { !none } else { none }
    }

    /// The rows whose item passes `test`.
    pub fn of_items<T: Copy>(items: &[T], test: impl Fn(T) -> bool) -> RowMask {
        RowMask::of_pairs(items, items, move |item, _| test(item))
    }

    /// The rows whose items in two lists of the same length pass `test`.
    pub fn of_pairs<T: Copy>(left: &[T], right: &[T], test: impl Fn(T, T) -> bool) -> RowMask {
        let mut mask = RowMask::filled(left.len(), false);
        test_pairs(left, &right[..left.len()], test, &mut mask.words);
        mask
    }

    /// The rows whose number passes `test`, one by one.
    pub fn of_rows(count: usize, mut test: impl FnMut(usize) -> bool) -> RowMask {
        let mut mask = RowMask::filled(count, false);
        (0..count).for_each(|row| mask.insert_if(row, test(row)));
        mask
    }

    /// The rows whose flag is set; there may be fewer flags than rows.
    pub fn of_flags(count: usize, flags: &[bool]) -> RowMask {
        let mut words = RowMask::of_items(flags, |flag| flag).words;
        words.resize(count.div_ceil(ROWS_PER_WORD), 0);
        RowMask { words, count }
    }

    #[inline]
    pub fn contains(&self, row: usize) -> bool {
        self.words[row / ROWS_PER_WORD] >> (row % ROWS_PER_WORD) & 1 == 1
    }

    #[inline]
    pub fn insert_if(&mut self, row: usize, is_set: bool) {
        self.words[row / ROWS_PER_WORD] |= u64::from(is_set) << (row % ROWS_PER_WORD);
    }

    /// Keeps the rows that pass `test`, which no other row is put to.
    #[inline]
    pub fn retain(&mut self, mut test: impl FnMut(usize) -> bool) {
        for (at, word) in self.words.iter_mut().enumerate() {
            let mut rest = *word;
            while rest != 0 {
                let bit = rest.trailing_zeros() as usize;
                *word ^= u64::from(!test(at * ROWS_PER_WORD + bit)) << bit;
                rest &= rest - 1;
            }
        }
    }

    /// The number of rows in the subset.
    pub fn count_ones(&self) -> usize {
        count_ones(&self.words)
    }

    /// The rows of the subset, ascending.
    pub fn positions(&self) -> Vec<u32> {
        let count = self.count_ones();
        let mut positions = vec![0; count + 8];
        list_set_bits(&self.words, &mut positions);
        positions.truncate(count);
        positions
    }

    /// The elements of the selection `rows`, which has one for each row of the mask, that are in the subset.
    pub fn select(&self, rows: &[u32]) -> Vec<u32> {
        if self.count_ones() == rows.len() {
            return rows.to_vec();
        }
        let mut selected = self.positions();
        // A selection ascends, so it has no gap if it ends with its own position.
        if rows.last().is_some_and(|last| *last as usize != rows.len() - 1) {
            selected.iter_mut().for_each(|position| *position = rows[*position as usize]);
        }
        selected
    }

    /// A subset of `count` rows, from one of the rows at `positions` among them.
    pub fn spread(&self, positions: &[u32], count: usize) -> RowMask {
        let mut spread = RowMask::filled(count, false);
        self.select(positions).into_iter().for_each(|row| spread.insert_if(row as usize, true));
        spread
    }
}

impl Not for RowMask {
    type Output = RowMask;

    fn not(mut self) -> RowMask {
        self.words.iter_mut().for_each(|word| *word = !*word);
        let spare_bits = self.words.len() * ROWS_PER_WORD - self.count;
        if let Some(last) = self.words.last_mut() {
            *last &= u64::MAX >> spare_bits;
        }
        self
    }
}

impl BitAndAssign<&RowMask> for RowMask {
    fn bitand_assign(&mut self, other: &RowMask) {
        self.words.iter_mut().zip(&other.words).for_each(|(own, other)| *own &= other);
    }
}

impl BitOrAssign<&RowMask> for RowMask {
    fn bitor_assign(&mut self, other: &RowMask) {
        self.words.iter_mut().zip(&other.words).for_each(|(own, other)| *own |= other);
    }
}

#[multiversion(targets("x86_64+avx2"))]
fn test_pairs<T: Copy, F: Fn(T, T) -> bool>(left: &[T], right: &[T], test: F, words: &mut [u64]) {
    let (left, left_rest) = left.as_chunks::<ROWS_PER_WORD>();
    let (right, right_rest) = right.as_chunks::<ROWS_PER_WORD>();
    for (word, (left, right)) in words.iter_mut().zip(left.iter().zip(right)) {
        let mut bits = 0;
        for bit in 0..ROWS_PER_WORD {
            bits |= u64::from(test(left[bit], right[bit])) << bit;
        }
        *word = bits;
    }
    if let Some(last) = words.get_mut(left.len()) {
        for (bit, (left, right)) in left_rest.iter().zip(right_rest).enumerate() {
            *last |= u64::from(test(*left, *right)) << bit;
        }
    }
}

#[multiversion(targets("x86_64+popcnt"))]
fn count_ones(words: &[u64]) -> usize {
    let mut count = 0;
    for word in words {
        count += word.count_ones() as usize;
    }
    count
}

/// Writes eight positions for each byte, and advances only by those that count. So `positions` needs eight spare ones.
#[multiversion(targets("x86_64+avx2+popcnt"))]
fn list_set_bits(words: &[u64], positions: &mut [u32]) {
    let mut end = 0;
    for (at, word) in words.iter().enumerate().filter(|(_, word)| **word != 0) {
        for (index, byte) in word.to_le_bytes().into_iter().enumerate() {
            let first = (at * ROWS_PER_WORD + index * 8) as u32;
            let bits = SET_BITS[usize::from(byte)];
            for (position, bit) in positions[end..end + 8].iter_mut().zip(bits) {
                *position = first + u32::from(bit);
            }
            end += byte.count_ones() as usize;
        }
    }
}
