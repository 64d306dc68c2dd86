//! Merges several sorted sources, yielding each key once.

use crate::Error;
use bytes::Bytes;

/// Distinct keys in scan order, each with a value.
pub type MergeSource<'a, V> = Box<dyn Iterator<Item = Result<(Bytes, V), Error>> + Send + 'a>;

/// `items` from the front, or from the back.
pub fn in_direction<I: DoubleEndedIterator>(mut items: I, reverse: bool) -> impl Iterator<Item = I::Item> {
    std::iter::from_fn(move || if reverse { items.next_back() } else { items.next() })
}

/// The merge of sources. It ends after the first error.
pub struct MergeIter<'a, V> {
    /// The source that gave the last key. It is likely to give the next one, which then costs one comparison.
    current: Option<MergeSource<'a, V>>,
    /// Sources whose next entry has not been read.
    unread: Vec<MergeSource<'a, V>>,
    /// The other sources with their next entries; the one with the next key comes last.
    waiting: Vec<((Bytes, V), MergeSource<'a, V>)>,
    reverse: bool,
    combine: fn(&mut V, V),
}

impl<'a, V> MergeIter<'a, V> {
    /// `combine` merges the values that two sources have for one key; they come in any order.
    pub fn new(sources: Vec<MergeSource<'a, V>>, reverse: bool, combine: fn(&mut V, V)) -> Self {
        MergeIter { current: None, waiting: Vec::with_capacity(sources.len()), unread: sources, reverse, combine }
    }

    fn precedes(&self, key: &[u8], other: &[u8]) -> bool {
        if self.reverse { key > other } else { key < other }
    }

    fn enqueue(&mut self, entry: (Bytes, V), source: MergeSource<'a, V>) {
        let place = self.waiting.partition_point(|((other, _), _)| !self.precedes(other, &entry.0));
        self.waiting.insert(place, (entry, source));
    }

    #[inline]
    fn step(&mut self) -> Result<Option<(Bytes, V)>, Error> {
        while let Some(mut source) = self.unread.pop() {
            if let Some(entry) = source.next() {
                self.enqueue(entry?, source);
            }
        }
        if let Some(source) = &mut self.current
            && let Some(entry) = source.next().transpose()?
        {
            if self.waiting.last().is_none_or(|((due, _), _)| self.precedes(&entry.0, due)) {
                return Ok(Some(entry));
            }
            if let Some(source) = self.current.take() {
                self.enqueue(entry, source);
            }
        }
        self.current = None;
        let Some(((key, mut value), source)) = self.waiting.pop() else { return Ok(None) };
        self.current = Some(source);
        while let Some(((_, other), source)) = self.waiting.pop_if(|((other, _), _)| *other == key) {
            (self.combine)(&mut value, other);
            self.unread.push(source);
        }
        Ok(Some((key, value)))
    }
}

impl<V> Iterator for MergeIter<'_, V> {
    type Item = Result<(Bytes, V), Error>;

    #[inline]
    fn next(&mut self) -> Option<Self::Item> {
        let next = self.step();
        if next.is_err() {
            *self = MergeIter::new(Vec::new(), self.reverse, self.combine);
        }
        next.transpose()
    }
}
