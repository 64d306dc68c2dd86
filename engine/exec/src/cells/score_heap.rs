//! The queue of a search's cells and candidates.
//!
//! A search adds thousands of scores and takes out a few dozen. So the heap holds only the least score of each group of
//! neighbours, and a group is searched again when that one is taken.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

const SCORES_PER_GROUP: usize = 32;
/// Replaces an entry that was taken. No entry has this value, since its low half is a number.
const TAKEN: u64 = u64::MAX;

/// The numbers from 0 on, by ascending score.
#[derive(Debug, Default)]
pub(super) struct MinScoreHeap {
    /// The score of each number, and the number. Both share a word, so that a comparison is one instruction.
    entries: Vec<u64>,
    /// The least entry of each group that has one left, with the group's first number and its end.
    groups: BinaryHeap<Reverse<(u64, u32, u32)>>,
    taken: usize,
}

impl MinScoreHeap {
    /// The numbers that are left.
    pub fn count(&self) -> usize {
        self.entries.len() - self.taken
    }

    /// Adds the next numbers, with these scores.
    pub fn extend(&mut self, scores: &[f32]) {
        let first = self.entries.len();
        let entry = |(number, score): (usize, &f32)| ordered_score_bits(*score) << 32 | (first + number) as u64;
        self.entries.extend(scores.iter().enumerate().map(entry));
        let end = self.entries.len();
        for start in (first..end).step_by(SCORES_PER_GROUP) {
            self.push_group(start as u32, end.min(start + SCORES_PER_GROUP) as u32);
        }
    }

    /// Takes the number with the least score, unless that is above `most`. A NaN is above all.
    pub fn pop(&mut self, most: f32) -> Option<usize> {
        let &Reverse((least, start, end)) = self.groups.peek()?;
        if !most.is_nan() && least >> 32 > ordered_score_bits(most) {
            return None;
        }
        let number = least as u32 as usize;
        self.entries[number] = TAKEN;
        self.taken += 1;
        self.groups.pop();
        self.push_group(start, end);
        Some(number)
    }

    fn push_group(&mut self, start: u32, end: u32) {
        let least = self.entries[start as usize..end as usize].iter().copied().fold(TAKEN, u64::min);
        if least != TAKEN {
            self.groups.push(Reverse((least, start, end)));
        }
    }
}

/// The bits of a score, which order as it does.
fn ordered_score_bits(score: f32) -> u64 {
    let bits = (score + 0.0).to_bits();
    u64::from(if bits >> 31 == 0 { bits | (1 << 31) } else { !bits })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_come_out_by_score_and_equal_scores_by_number() {
        let scores = Vec::from_iter((0..200).map(|number| (number * 37 % 90 - 30) as f32));
        let in_order = |numbers: Vec<usize>| numbers.is_sorted_by_key(|number| (scores[*number], *number));
        let mut heap = MinScoreHeap::default();
        scores[..150].chunks(45).for_each(|scores| heap.extend(scores));
        let first = Vec::from_iter(std::iter::from_fn(|| heap.pop(0.0)));
        assert_eq!(first.len(), scores[..150].iter().filter(|score| **score <= 0.0).count());

        heap.extend(&scores[150..]);
        assert_eq!(heap.count(), 200 - first.len());
        let rest = Vec::from_iter(std::iter::from_fn(|| heap.pop(f32::NAN)));
        assert_eq!((first.len() + rest.len(), heap.count()), (200, 0));
        assert!(in_order(first) && in_order(rest));
    }
}
