//! The groups of the rows of a batch, and the loops that reduce a batch with few groups to one word for each.

use super::vector::{WordColumn, WordKind};
use multiversion::multiversion;
use std::borrow::Cow;
use std::sync::OnceLock;

/// With this many groups at most, a batch is first reduced in arrays on the stack.
const MAX_FEW_GROUPS: usize = 64;
/// Neighbouring rows of one group add to different copies of its sum, so that none waits for the one before.
const SUM_COPIES: usize = 4;

/// One word for each of few groups.
pub(super) type GroupWords = [i64; MAX_FEW_GROUPS];

/// The group of each row.
pub struct RowGroups<'g> {
    numbers: Cow<'g, [u32]>,
    /// All numbers are below this.
    count: usize,
    /// The rows of each group, which all aggregates of the batch share.
    sizes: OnceLock<GroupWords>,
}

impl<'g> RowGroups<'g> {
    /// `numbers` are below `count`.
    pub fn new(numbers: impl Into<Cow<'g, [u32]>>, count: usize) -> RowGroups<'g> {
        RowGroups { numbers: numbers.into(), count, sizes: OnceLock::new() }
    }

    pub fn numbers(&self) -> &[u32] {
        &self.numbers
    }

    /// The groups of the selected `rows`.
    pub fn select(&self, rows: &[u32]) -> RowGroups<'static> {
        RowGroups::new(Vec::from_iter(rows.iter().map(|row| self.numbers[*row as usize])), self.count)
    }

    /// The rows of each group; `None` unless the groups are few.
    pub(super) fn sizes(&self) -> Option<&[i64]> {
        let count_rows = || match self.count {
            1 => [self.numbers.len() as i64; MAX_FEW_GROUPS],
            _ => sum_by_group(&self.numbers, &vec![1; self.numbers.len()]),
        };
        self.are_few().then(|| &self.sizes.get_or_init(count_rows)[..self.count])
    }

    /// The sum of each group; `None` unless the groups are few, no word is NULL and no sum can overflow.
    pub(super) fn sums(&self, column: &WordColumn) -> Option<GroupWords> {
        if !self.are_few() || !column.nulls.is_empty() {
            return None;
        }
        let total = sum_of_small_words(&column.words)?;
        Some(if self.count == 1 { [total; MAX_FEW_GROUPS] } else { sum_by_group(&self.numbers, &column.words) })
    }

    /// The least or the greatest word of each group; `None` unless the groups are few, and the words order as values.
    pub(super) fn extremes(&self, column: &WordColumn, is_least: bool) -> Option<GroupWords> {
        if !self.are_few() || !column.nulls.is_empty() || column.kind == WordKind::Float8 {
            return None;
        }
        // Inverting all bits reverses the order.
        let flip = if is_least { 0 } else { -1 };
        let mut least = [i64::MAX; MAX_FEW_GROUPS];
        if self.count == 1 {
            least[0] = least_flipped_word(&column.words, flip);
        } else {
            for (group, word) in self.numbers.iter().zip(&column.words) {
                let least = &mut least[*group as usize % MAX_FEW_GROUPS];
                *least = (*least).min(word ^ flip);
            }
        }
        Some(least.map(|word| word ^ flip))
    }

    fn are_few(&self) -> bool {
        self.count <= MAX_FEW_GROUPS.min(self.numbers.len())
    }
}

/// The sum of words that are so small that no sum of any of them overflows; `None` for others.
#[multiversion(targets("x86_64+avx2"))]
fn sum_of_small_words(words: &[i64]) -> Option<i64> {
    // A power of two, so that one OR shows whether all words are in `-bound..bound`.
    let bound = (1_i64 << 62) >> words.len().next_power_of_two().ilog2() >> 1;
    let mut sum = 0_i64;
    let mut bits = 0;
    for word in words {
        sum = sum.wrapping_add(*word);
        bits |= word.wrapping_add(bound);
    }
    (0..2 * bound).contains(&bits).then_some(sum)
}

#[multiversion(targets("x86_64+avx2"))]
fn least_flipped_word(words: &[i64], flip: i64) -> i64 {
    words.iter().fold(i64::MAX, |least, word| least.min(word ^ flip))
}

/// The caller has checked that the groups are few, and that no sum overflows.
fn sum_by_group(groups: &[u32], words: &[i64]) -> GroupWords {
    let mut copies = [[0; MAX_FEW_GROUPS]; SUM_COPIES];
    let mut add = |groups: &[u32], words: &[i64]| {
        for ((sums, group), word) in copies.iter_mut().zip(groups).zip(words) {
            sums[*group as usize % MAX_FEW_GROUPS] += word;
        }
    };
    let (groups, last_groups) = groups.as_chunks::<SUM_COPIES>();
    let (words, last_words) = words.as_chunks::<SUM_COPIES>();
    groups.iter().zip(words).for_each(|(groups, words)| add(groups, words));
    add(last_groups, last_words);
    std::array::from_fn(|group| copies.iter().map(|sums| sums[group]).sum())
}
