//! Four bytes of each key of a block, side by side.
//!
//! A binary search over the block itself reads an offset and a key in each step, and both miss the CPU cache when lookups are
//! scattered. The heads mostly leave one key to compare. Those of a large block would miss the cache too, so the search begins
//! with the fences, which are few enough to stay there, and then reads one group of heads.

use super::{KeyBounds, SortedBlock};

/// The number of heads from one fence to the next. Such a group lies in two cache lines at most.
const GROUP_HEADS: usize = 16;

/// For each key of a block, the first bytes after the prefix that all of them share.
#[derive(Debug)]
pub struct AbbreviatedKeys {
    prefix_bytes: usize,
    heads: Box<[u32]>,
    /// The last head of each whole group.
    fences: Box<[u32]>,
}

impl AbbreviatedKeys {
    pub fn of(block: &SortedBlock) -> AbbreviatedKeys {
        let prefix_bytes =
            block.first_key().iter().zip(block.last_key()).take_while(|(one, other)| one == other).count();
        let heads: Box<[u32]> = block.keys().map(|key| abbreviate_key(key, prefix_bytes)).collect();
        let fences = heads.chunks_exact(GROUP_HEADS).map(|group| group[GROUP_HEADS - 1]).collect();
        AbbreviatedKeys { prefix_bytes, heads, fences }
    }

    /// As [`SortedBlock::find`], for the block that these heads were made of.
    pub fn find(&self, block: &SortedBlock, key: &[u8]) -> Option<usize> {
        let wanted = abbreviate_key(key, self.prefix_bytes);
        let group_start = self.fences.partition_point(|fence| *fence < wanted) * GROUP_HEADS;
        let group = group_start..self.heads.len().min(group_start + GROUP_HEADS);
        block.prefetch_offsets(group.clone());
        let first = group_start + self.heads[group].partition_point(|head| *head < wanted);
        // Mostly one head is equal. A search among all later ones would miss the CPU cache to learn that.
        let is_shared = self.heads.get(first + 1) == Some(&wanted);
        let later = &self.heads[first..];
        let equal = if is_shared {
            later.partition_point(|head| *head == wanted)
        } else {
            usize::from(later.first() == Some(&wanted))
        };
        block.find_among(first..first + equal, key)
    }
}

/// Padded with zeros, so that the heads of ascending keys never descend.
fn abbreviate_key(key: &[u8], prefix_bytes: usize) -> u32 {
    let mut bytes = [0; size_of::<u32>()];
    bytes.iter_mut().zip(key.iter().skip(prefix_bytes)).for_each(|(to, from)| *to = *from);
    u32::from_be_bytes(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sorted::BlockBuilder;
    use proptest::collection::{btree_set, vec};
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn finds_what_the_block_finds(
            prefix in vec(0u8..2, 0..3),
            rests in btree_set(vec(0u8..2, 0..8), 1..5 * GROUP_HEADS),
            others in vec(vec(0u8..2, 0..10), 20),
        ) {
            let mut builder = BlockBuilder::default();
            rests.iter().for_each(|rest| builder.push(&[&prefix[..], rest].concat(), &[]));
            let block = builder.finish().unwrap();
            let heads = AbbreviatedKeys::of(&block);
            for key in block.keys().chain(others.iter().map(Vec::as_slice)) {
                prop_assert_eq!(heads.find(&block, key), block.keys().position(|own| own == key));
            }
        }
    }
}
