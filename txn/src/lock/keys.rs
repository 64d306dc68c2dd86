//! The keys that one attempt holds: sorted runs, one for each chunk of intents, and blocks of reserved keys.
//!
//! A large transaction has millions. They stay in the lists in which they arrived, and are removed from the front as
//! their intents are resolved. As long as the chunks ascend, no work is done per key.

use super::Reservation;
use quorate_storage::Span;
use quorate_storage::mutation::planted;
use quorate_storage::sorted::{DisjointBlocks, KeyBounds};
use smallvec::{SmallVec, smallvec};
use std::collections::VecDeque;

type SortedKeyRun = VecDeque<Vec<u8>>;

/// A set of keys.
#[derive(Clone, Debug, Default)]
pub struct KeySet {
    /// Ascending and disjoint; none is empty.
    runs: SmallVec<[SortedKeyRun; 1]>,
    blocks: DisjointBlocks<Reservation>,
}

impl From<Vec<Vec<u8>>> for KeySet {
    /// `keys` ascend.
    fn from(keys: Vec<Vec<u8>>) -> KeySet {
        if keys.is_empty() { KeySet::default() } else { KeySet { runs: smallvec![keys.into()], ..KeySet::default() } }
    }
}

impl KeySet {
    /// The keys of a reservation.
    pub fn reserved(block: Reservation) -> KeySet {
        let mut keys = KeySet::default();
        keys.blocks.insert(block);
        keys
    }

    /// Whether there are none.
    pub fn is_empty(&self) -> bool {
        self.runs.is_empty() && self.blocks.is_empty()
    }

    /// How many there are.
    pub fn len(&self) -> usize {
        self.runs.iter().map(SortedKeyRun::len).chain(self.blocks.iter().map(Reservation::count)).sum()
    }

    /// The least key.
    pub fn first(&self) -> Option<&[u8]> {
        self.individual_keys().take(1).chain(self.blocks.first().map(Reservation::first_key)).min()
    }

    /// The greatest key.
    pub fn last(&self) -> Option<&[u8]> {
        self.individual_keys().next_back().max(self.blocks.last().map(Reservation::last_key))
    }

    pub fn iter(&self) -> impl Iterator<Item = &[u8]> {
        self.individual_keys().chain(self.blocks.iter().flat_map(Reservation::keys))
    }

    /// The keys that have their own intent, ascending.
    pub fn individual_keys(&self) -> impl DoubleEndedIterator<Item = &[u8]> {
        self.runs.iter().flatten().map(Vec::as_slice)
    }

    /// The reserved keys.
    pub fn blocks(&self) -> &DisjointBlocks<Reservation> {
        &self.blocks
    }

    pub fn release(&mut self, block: &Reservation) {
        self.blocks.remove(block.first_key());
    }

    /// The keys that have their own intent, as a few slices.
    pub fn slices(&self) -> impl Iterator<Item = &[Vec<u8>]> {
        self.runs.iter().flat_map(|run| <[_; 2]>::from(run.as_slices()))
    }

    /// Whether the set contains `key`.
    pub fn contains(&self, key: &[u8]) -> bool {
        let has_key = |run: &SortedKeyRun| {
            run.front().is_some_and(|first| first.as_slice() <= key) && search_run(run, key).is_ok()
        };
        self.runs.get(self.seek_run(key)).is_some_and(has_key)
            || self.blocks.block_covering(key).is_some_and(|block| block.contains(key))
    }

    /// Whether `key` is in a reserved span.
    pub fn is_in_span(&self, key: &[u8]) -> bool {
        self.blocks.block_covering(key).is_some_and(Reservation::is_span)
    }

    /// Whether [`KeySet::iter`] leaves keys out.
    pub fn has_spans(&self) -> bool {
        self.blocks.iter().any(Reservation::is_span)
    }

    /// The keys in `span`; see [`Reservation::within`].
    pub fn within(&self, span: &Span) -> impl Iterator<Item = &[u8]> {
        let blocks = self.blocks.overlapping(span).iter();
        let reserved = blocks.flat_map(move |block| block.within(span));
        let (start, end) = (span.start.clone(), span.end.clone());
        let runs = self.runs[self.seek_run(&start)..].iter();
        let inside = runs.flat_map(move |run| run.range(search_run(run, &start).unwrap_or_else(|next| next)..));
        inside.take_while(move |key| **key < end).map(Vec::as_slice).chain(reserved)
    }

    /// Adds keys, some of which may be here already.
    pub fn add(&mut self, keys: KeySet) {
        for block in keys.blocks.iter() {
            if self.blocks.is_disjoint_from(block) {
                self.blocks.insert(block.clone());
            }
        }
        for mut run in keys.runs {
            let (Some(first), Some(last)) = (run.front(), run.back()) else { continue };
            let at = self.seek_run(first);
            let met = self.runs[at..].iter().take_while(|own| own.front().is_some_and(|own| own <= last)).count();
            if met > 0 {
                // The chunk is a duplicate, or its keys interleave with other runs.
                let mut all: Vec<Vec<u8>> = self.runs.drain(at..at + met).flatten().chain(run).collect();
                all.sort_unstable();
                all.dedup();
                run = all.into();
            }
            self.runs.insert(at, run);
        }
    }

    /// Removes the keys with their own intent that a span of `other` covers.
    pub fn remove_covered(&mut self, other: &KeySet) {
        for run in &mut self.runs {
            run.retain(|key| !other.is_in_span(key));
            run.shrink_to_fit();
        }
        self.runs.retain(|run| !run.is_empty());
    }

    /// A span that covers all intents, if there may be any. Those in reserved spans are not listed.
    pub fn span_of_intents(&self) -> Option<Span> {
        let (first, last) = match self.has_spans() && !planted("intents-in-span-unseen") {
            true => (self.first()?, self.last()?),
            false => (self.individual_keys().next()?, self.individual_keys().next_back()?),
        };
        Some(Span::new(first, Span::point(last).end))
    }

    /// Removes keys, ignoring those that are not in the set.
    pub fn remove(&mut self, keys: &[Vec<u8>]) {
        for key in keys {
            let at = self.seek_run(key);
            let Some(run) = self.runs.get_mut(at) else { continue };
            if run.front() == Some(key) {
                run.pop_front();
            } else if let Ok(place) = search_run(run, key) {
                run.remove(place);
            }
            if run.is_empty() {
                self.runs.remove(at);
            }
        }
    }

    /// The index of the first run that does not end before `key`.
    fn seek_run(&self, key: &[u8]) -> usize {
        self.runs.partition_point(|run| run.back().is_some_and(|last| last.as_slice() < key))
    }
}

/// The index of `key`, or the index at which it would be inserted.
fn search_run(run: &SortedKeyRun, key: &[u8]) -> Result<usize, usize> {
    run.binary_search_by(|own| own.as_slice().cmp(key))
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use std::collections::BTreeSet;

    fn keys(keys: &BTreeSet<u8>) -> Vec<Vec<u8>> {
        keys.iter().map(|key| vec![*key]).collect()
    }

    proptest! {
        #[test]
        fn equals_a_set(
            steps in prop::collection::vec((any::<bool>(), prop::collection::btree_set(0u8..60, 0..12)), 0..20),
            span in (0u8..60, 0u8..60),
        ) {
            let (mut held, mut model) = (KeySet::default(), BTreeSet::new());
            for (adds, some) in steps {
                if adds {
                    held.add(keys(&some).into());
                    model.extend(&some);
                } else {
                    held.remove(&keys(&some));
                    model.retain(|key| !some.contains(key));
                }
            }
            prop_assert_eq!((held.len(), held.is_empty()), (model.len(), model.is_empty()));
            prop_assert_eq!(held.iter().collect::<Vec<_>>(), keys(&model));
            prop_assert_eq!(held.slices().flatten().cloned().collect::<Vec<_>>(), keys(&model));
            let expected = keys(&model);
            prop_assert_eq!((held.first(), held.last()), (expected.first().map(Vec::as_slice), expected.last().map(Vec::as_slice)));
            prop_assert!((0..60).all(|key| held.contains(&[key]) == model.contains(&key)));
            let inside: BTreeSet<u8> = model.into_iter().filter(|key| span.0 <= *key && *key < span.1).collect();
            let span = Span::new([span.0], [span.1]);
            prop_assert_eq!(held.within(&span).collect::<Vec<_>>(), keys(&inside));
        }
    }
}
