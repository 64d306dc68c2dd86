//! Finds the groups whose entries should be truncated before a purge has to move them, on a small disk.
//!
//! raft-engine moves up to [`MAX_MOVED_ENTRIES`] old entries of each group, whatever their size, and only asks for the
//! truncation of groups with more. So a load in large entries is kept twice, in a log whose files are meant to be
//! smaller than a few of them.

use super::GroupAppend;
use crate::RangeId;
use std::collections::BTreeMap;

/// The most entries of one group that raft-engine moves without first asking for their truncation.
pub(super) const MAX_MOVED_ENTRIES: u64 = 32;
/// A group is heavy while its recent entries are this fraction (1/n) of a log file.
const SEGMENT_DIVISOR: u64 = 16;

/// The bytes that each group has logged lately.
#[derive(Debug)]
pub(super) struct HeavyGroups {
    /// Halved at each purge, so that a group stays heavy for the few checkpoints that make its entries durable.
    recent_bytes: BTreeMap<RangeId, u64>,
    min_bytes: u64,
}

impl HeavyGroups {
    pub(super) fn new(segment_bytes: u64) -> HeavyGroups {
        HeavyGroups { recent_bytes: BTreeMap::new(), min_bytes: segment_bytes / SEGMENT_DIVISOR }
    }

    pub(super) fn count(&mut self, groups: &[GroupAppend]) {
        for group in groups.iter().filter(|group| !group.entries.is_empty()) {
            let bytes: u64 = group.entries.iter().map(|entry| entry.data.len() as u64).sum();
            *self.recent_bytes.entry(group.range).or_default() += bytes;
        }
    }

    /// Returns the heavy groups, and lets all counts decay.
    pub(super) fn on_purge(&mut self) -> Vec<RangeId> {
        let heavy = self.recent_bytes.iter().filter(|(_, bytes)| **bytes >= self.min_bytes);
        let heavy = heavy.map(|(range, _)| *range).collect();
        self.recent_bytes.retain(|_, bytes| {
            *bytes /= 2;
            *bytes > 0
        });
        heavy
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::log::Entry;

    #[test]
    fn a_group_is_heavy_for_some_purges_after_a_large_entry() {
        let append = |range: u64, bytes: usize| {
            let entry = Entry { data: vec![0; bytes].into(), ..Entry::default() };
            GroupAppend { entries: vec![entry], ..GroupAppend::new(RangeId(range)) }
        };
        let mut groups = HeavyGroups::new(1 << 20);
        groups.count(&[append(1, 100), append(2, 512 << 10)]);
        for _ in 0..4 {
            assert_eq!(groups.on_purge(), [RangeId(2)]);
        }
        assert_eq!(groups.on_purge(), []);
    }
}
