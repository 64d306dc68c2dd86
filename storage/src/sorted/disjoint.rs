//! Blocks that do not overlap, in the order of their keys: one search finds the only one that may hold a key.

use crate::Span;

/// Something that holds keys from a first to a last one.
pub trait KeyBounds {
    fn first_key(&self) -> &[u8];
    fn last_key(&self) -> &[u8];

    /// The least span that holds all its keys.
    fn span(&self) -> Span {
        Span { start: self.first_key().to_vec(), end: Span::point(self.last_key()).end }
    }
}

impl<T: KeyBounds> KeyBounds for std::sync::Arc<T> {
    fn first_key(&self) -> &[u8] {
        T::first_key(self)
    }

    fn last_key(&self) -> &[u8] {
        T::last_key(self)
    }
}

/// Ascending blocks; reads as a slice of them.
#[derive(Clone, Debug)]
pub struct DisjointBlocks<T>(Vec<T>);

impl<T> Default for DisjointBlocks<T> {
    fn default() -> Self {
        DisjointBlocks(Vec::new())
    }
}

impl<T> std::ops::Deref for DisjointBlocks<T> {
    type Target = [T];

    fn deref(&self) -> &[T] {
        &self.0
    }
}

impl<T: KeyBounds> DisjointBlocks<T> {
    /// Whether `block` overlaps none of these.
    pub fn is_disjoint_from(&self, block: &T) -> bool {
        self.get(self.reaching(block.first_key())).is_none_or(|next| block.last_key() < next.first_key())
    }

    /// Adds a block that overlaps none of these.
    pub fn insert(&mut self, block: T) {
        assert!(self.is_disjoint_from(&block), "the caller has asked for room");
        self.0.insert(self.reaching(block.first_key()), block);
    }

    /// Removes the block whose span covers `key`.
    pub fn remove(&mut self, key: &[u8]) -> Option<T> {
        self.block_covering(key)?;
        Some(self.0.remove(self.reaching(key)))
    }

    /// The block whose span covers `key`.
    pub fn block_covering(&self, key: &[u8]) -> Option<&T> {
        self.get(self.reaching(key)).filter(|block| block.first_key() <= key)
    }

    /// The blocks that overlap `span`.
    pub fn overlapping(&self, span: &Span) -> &[T] {
        let rest = &self[self.reaching(&span.start)..];
        &rest[..rest.partition_point(|block| block.first_key() < span.end.as_slice())]
    }

    /// The index of the first block that does not end before `key`.
    fn reaching(&self, key: &[u8]) -> usize {
        // Loads ascend, so most keys come after the last block.
        if self.last().is_none_or(|last| last.last_key() < key) {
            return self.len();
        }
        self.partition_point(|block| block.last_key() < key)
    }
}
