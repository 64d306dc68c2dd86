//! The keys of a segment's rows, in one buffer and without the bytes that all of them begin with.

use std::ops::Range;

/// Ascending keys, and the places at which other entries lay between them.
#[derive(Default)]
pub(super) struct SegmentKeys {
    prefix: Vec<u8>,
    suffixes: Vec<u8>,
    /// Where each suffix ends.
    ends: Vec<u32>,
    /// The rows that follow another kind of entry, ascending.
    interruptions: Vec<u32>,
}

impl SegmentKeys {
    /// Appends a key, before the common prefix is taken off.
    pub(super) fn push(&mut self, key: &[u8]) {
        self.suffixes.extend_from_slice(key);
        self.ends.push(self.suffixes.len() as u32);
    }

    /// Notes that an entry which is no row lies before the next key.
    pub(super) fn interrupt(&mut self) {
        let next = self.count() as u32;
        if self.interruptions.last() != Some(&next) {
            self.interruptions.push(next);
        }
    }

    /// The same keys, of which there is at least one, in less memory.
    pub(super) fn without_common_prefix(self) -> SegmentKeys {
        let first = self.suffix(0);
        let last = self.suffix(self.count() - 1);
        let shared = first.iter().zip(last).take_while(|(one, other)| one == other).count();
        let mut short = SegmentKeys {
            prefix: first[..shared].to_vec(),
            suffixes: Vec::with_capacity(self.suffixes.len() - shared * self.count()),
            ends: Vec::with_capacity(self.count()),
            interruptions: self.interruptions.clone(),
        };
        (0..self.count()).for_each(|row| short.push(&self.suffix(row)[shared..]));
        short
    }

    pub(super) fn count(&self) -> usize {
        self.ends.len()
    }

    /// Bytes in memory.
    pub(super) fn size(&self) -> usize {
        self.prefix.len() + self.suffixes.len() + (self.ends.len() + self.interruptions.len()) * size_of::<u32>()
    }

    pub(super) fn key(&self, row: usize) -> Vec<u8> {
        [&self.prefix, self.suffix(row)].concat()
    }

    fn suffix(&self, row: usize) -> &[u8] {
        let start = row.checked_sub(1).map_or(0, |before| self.ends[before]);
        &self.suffixes[start as usize..self.ends[row] as usize]
    }

    /// Replaces the content of `key` by the key of a row.
    pub(super) fn copy_key(&self, row: usize, key: &mut Vec<u8>) {
        key.clone_from(&self.prefix);
        key.extend_from_slice(self.suffix(row));
    }

    /// The number of keys below `key`.
    pub(super) fn count_below(&self, key: &[u8]) -> usize {
        self.seek(0..self.count(), key, self.count())
    }

    /// The first of `rows` whose key is not below `key`, or else their end. The search begins with a step of `stride` rows,
    /// which it doubles, so a near key costs few comparisons.
    pub(super) fn seek(&self, rows: Range<usize>, key: &[u8], mut stride: usize) -> usize {
        let Some(suffix) = key.strip_prefix(&self.prefix[..]) else {
            return if *key < *self.prefix { rows.start } else { rows.end };
        };
        let Range { start: mut low, end: mut high } = rows;
        while low < high {
            let probe = (low + stride - 1).min(low.midpoint(high));
            if self.suffix(probe) < suffix {
                low = probe + 1;
                stride *= 2;
            } else {
                high = probe;
            }
        }
        low
    }

    /// The rows from that of `key` up to `bound` or the next interruption; `None` if there are none.
    pub(super) fn uninterrupted_rows(&self, key: &[u8], bound: &[u8]) -> Option<Range<usize>> {
        let start = self.count_below(key);
        let later = self.interruptions.partition_point(|row| *row as usize <= start);
        let interruption = self.interruptions.get(later).map_or(usize::MAX, |row| *row as usize);
        let end = self.count_below(bound).min(interruption);
        (start < end && key.strip_prefix(&self.prefix[..]) == Some(self.suffix(start))).then_some(start..end)
    }
}
