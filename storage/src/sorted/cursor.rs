//! Merges several runs of blocks, without a copy or a reference count for each pair.
//!
//! [`super::MergeIter`] hands out owned pairs, from sources of any kind. A commit walks millions of writes and only needs to borrow them.
//!
//! Invariant: at most one block of each run is held between two steps, so runs on disk may be larger than memory.

use super::SortedBlock;
use crate::{Error, Span};
use std::cmp::Ordering;
use std::ops::Range;

/// Disjoint blocks in scan order, read lazily.
pub type BlockIter<'a> = Box<dyn Iterator<Item = Result<SortedBlock, Error>> + Send + Sync + 'a>;

/// A cursor over the keys of a span. It starts before the first key.
pub struct BlockCursor<'a> {
    runs: Vec<BlockRunCursor<'a>>,
    /// The runs that have the current key.
    current: Vec<usize>,
    /// The other unfinished runs; the one with the next key comes last.
    waiting: Vec<usize>,
    span: Span,
    reverse: bool,
}

struct BlockRunCursor<'a> {
    blocks: BlockIter<'a>,
    block: Option<SortedBlock>,
    /// The current index in the block, and the remaining ones.
    place: usize,
    rest: Range<usize>,
    /// The first bytes of the current key, which decide most comparisons. Not kept for the last unfinished run.
    head: u128,
}

impl<'a> BlockCursor<'a> {
    pub fn new(runs: impl Iterator<Item = BlockIter<'a>>, span: Span, reverse: bool) -> Self {
        let runs: Vec<_> =
            runs.map(|blocks| BlockRunCursor { blocks, block: None, place: 0, rest: 0..0, head: 0 }).collect();
        BlockCursor { current: (0..runs.len()).collect(), waiting: Vec::new(), runs, span, reverse }
    }

    /// Advances to the next key; `false` if there is none.
    ///
    /// # Errors
    /// A block cannot be read. The cursor must not be used further.
    #[inline]
    pub fn advance(&mut self) -> Result<bool, Error> {
        while let Some(run) = self.current.pop() {
            if !self.runs[run].advance(&self.span, self.reverse)? {
                continue;
            }
            if !(self.current.is_empty() && self.waiting.is_empty()) {
                self.runs[run].head = abbreviate_key(self.runs[run].key());
            }
            // The run that had the last key is likely to have the next one.
            if self.current.is_empty() && self.waiting.last().is_none_or(|due| self.precedes(run, *due)) {
                self.current.push(run);
                return Ok(true);
            }
            self.waiting.insert(self.waiting.partition_point(|other| !self.precedes(*other, run)), run);
        }
        let Some(due) = self.waiting.pop() else { return Ok(false) };
        self.current.push(due);
        while let Some(tied) = self.waiting.pop_if(|other| self.runs[*other].compare(&self.runs[due]).is_eq()) {
            self.current.push(tied);
        }
        Ok(true)
    }

    #[inline]
    pub fn key(&self) -> &[u8] {
        self.current.first().map_or(&[], |run| self.runs[*run].key())
    }

    /// The values that the runs have for the current key, in any order.
    #[inline]
    pub fn values(&self) -> impl Iterator<Item = &[u8]> {
        self.current.iter().map(|run| self.runs[*run].value())
    }

    #[inline]
    fn precedes(&self, run: usize, other: usize) -> bool {
        let order = self.runs[run].compare(&self.runs[other]);
        if self.reverse { order.is_gt() } else { order.is_lt() }
    }
}

/// The first bytes of `key`, padded with zeros, as a number that sorts like them.
#[inline]
fn abbreviate_key(key: &[u8]) -> u128 {
    let padded = || {
        let mut bytes = [0; size_of::<u128>()];
        bytes[..key.len()].copy_from_slice(key);
        bytes
    };
    u128::from_be_bytes(key.first_chunk().copied().unwrap_or_else(padded))
}

impl BlockRunCursor<'_> {
    #[inline]
    fn compare(&self, other: &Self) -> Ordering {
        self.head.cmp(&other.head).then_with(|| self.key().cmp(other.key()))
    }

    #[inline]
    fn advance(&mut self, span: &Span, reverse: bool) -> Result<bool, Error> {
        loop {
            if let Some(place) = if reverse { self.rest.next_back() } else { self.rest.next() } {
                self.place = place;
                return Ok(true);
            }
            self.block = self.blocks.next().transpose()?;
            let Some(block) = &self.block else { return Ok(false) };
            self.rest = block.within(span);
        }
    }

    #[inline]
    fn key(&self) -> &[u8] {
        self.block.as_ref().map_or(&[], |block| block.key(self.place))
    }

    #[inline]
    fn value(&self) -> &[u8] {
        self.block.as_ref().map_or(&[], |block| block.value(self.place))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sorted::{BlockBuilder, in_direction};
    use proptest::collection::{btree_set, vec};
    use proptest::prelude::*;

    fn block(keys: &[u8], value: u8) -> SortedBlock {
        let mut builder = BlockBuilder::default();
        keys.iter().for_each(|key| builder.push(&[*key], &[&[value]]));
        builder.finish().unwrap()
    }

    proptest! {
        #[test]
        fn gives_each_key_once_with_the_values_of_all_runs(
            runs in vec(btree_set(0u8..16, 0..10).prop_map(Vec::from_iter), 0..5),
            (start, end) in (0u8..17, 0u8..17),
            reverse: bool,
        ) {
            let blocks = runs.iter().zip(0..).map(|(keys, run)| -> BlockIter<'_> {
                Box::new(in_direction(keys.chunks(3), reverse).map(move |keys| Ok(block(keys, run))))
            });
            let mut cursor = BlockCursor::new(blocks, Span::new([start], [end]), reverse);
            for key in in_direction(start..end, reverse).filter(|key| runs.concat().contains(key)) {
                prop_assert!(cursor.advance().unwrap());
                prop_assert_eq!(cursor.key(), [key]);
                let mut found: Vec<usize> = cursor.values().map(|value| value[0].into()).collect();
                found.sort_unstable();
                prop_assert_eq!(found, Vec::from_iter((0..runs.len()).filter(|run| runs[*run].contains(&key))));
            }
            prop_assert!(!cursor.advance().unwrap());
        }
    }
}
