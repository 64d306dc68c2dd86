//! Compacts on a disk with little room.
//!
//! A compaction frees its inputs only at its end, and they may be most of the engine. But only compactions free the
//! space of deleted rows. So one that would take much of the free space runs in steps, each with an edit of its own:
//!
//! ```text
//!   upper inputs    |--- discarded ---|::: this step :::|------------ later ------------|
//!   target level    |  new  |   new   |::::: table :::::|     table     |     table     |
//! ```
//! A step merges one table of the target level with the keys that the upper inputs have there, and marks that part of
//! them as discarded. So the steps together need room for the upper inputs and one table. A step that does not fit is
//! postponed until the next flush, or until the node has measured the disk again.
//!
//! Invariant: all upper inputs give up a span in the same edit, so no older version of a key stays above a newer one.

use super::choose::{Compaction, bytes, compaction_of};
use super::compact::StepOutcome;
use super::files::FileOperations;
use super::inventory::TableRecord;
use super::version::LiveTable;
use super::{Layers, LsmEngine};
use crate::engine::KeySample;
use crate::{Error, Span};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

/// A compaction runs in steps if its inputs are more than this fraction (1/n) of the free space.
const FREE_SPACE_DIVISOR: u64 = 4;
/// With room for fewer memtables than these, the writer waits for all compactions that are due.
const MIN_FREE_MEMTABLES: u64 = 6;

/// The engine's knowledge of its disk.
pub(super) struct SpaceState {
    files: Arc<dyn FileOperations>,
    is_short: AtomicBool,
    /// Whether a compaction was postponed since the disk was last measured.
    has_postponed: AtomicBool,
}

impl SpaceState {
    pub(super) fn new(files: Arc<dyn FileOperations>) -> SpaceState {
        SpaceState { files, is_short: AtomicBool::new(false), has_postponed: AtomicBool::new(false) }
    }

    /// See [`Engine::set_short_of_space`](crate::Engine::set_short_of_space).
    pub(super) fn is_short(&self) -> bool {
        self.is_short.load(Ordering::Relaxed)
    }
}

impl Layers {
    pub(super) fn unflushed_bytes(&self) -> u64 {
        self.active.written_bytes() + self.sealed.as_ref().map_or(0, |sealed| sealed.written_bytes())
    }
}

impl LiveTable {
    /// The table with only its keys below `key`, and the record of the rest unless that is empty. `key` is within its
    /// bounds.
    pub(super) fn divide_at(&self, key: &[u8]) -> (LiveTable, Option<TableRecord>) {
        let bounds = self.record.bounds();
        let mut head = TableRecord::clone(&self.record);
        head.gone.push(Span::new(key, bounds.end));
        let rest = self.record.after_discard(&Span::new([], key));
        let rest = rest.map(|rest| TableRecord { smallest: key.to_vec(), ..rest });
        (LiveTable { table: self.table.clone(), record: Arc::new(head) }, rest)
    }

    /// The estimated bytes of the file without its discarded parts.
    fn undiscarded_bytes(&self) -> u64 {
        let record = &self.record;
        if record.gone.is_empty() {
            return record.bytes;
        }
        let Ok(samples) = self.table.samples() else { return record.bytes };
        let is_left = |sample: &&KeySample| !record.gone.iter().any(|gone| gone.contains(&sample.key));
        let all: u64 = samples.iter().map(|sample| sample.bytes).sum();
        let left: u64 = samples.iter().filter(is_left).map(|sample| sample.bytes).sum();
        // A sample stands for the keys before it, so one more may belong to what is left.
        let left = left + samples.iter().map(|sample| sample.bytes).max().unwrap_or(0);
        record.bytes.saturating_mul(left.min(all)).checked_div(all).unwrap_or(record.bytes)
    }
}

impl LsmEngine {
    pub(super) fn available_bytes(&self) -> u64 {
        self.space.files.available_bytes(&self.path).unwrap_or(u64::MAX)
    }

    pub(super) fn is_nearly_out_of_space(&self) -> bool {
        self.available_bytes() / MIN_FREE_MEMTABLES < self.sizes.memtable
    }

    pub(super) fn on_space_measured(&self, is_short: bool) {
        let has_changed = self.space.is_short.swap(is_short, Ordering::Relaxed) != is_short;
        if self.space.has_postponed.swap(false, Ordering::Relaxed) || has_changed {
            self.pace.wake_workers();
        }
    }

    /// Whether the disk can take these tables once more, and still the next flushes and some entries of the log.
    pub(super) fn has_room_to_rewrite(&self, inputs: &[LiveTable]) -> bool {
        let room = self.available_bytes().saturating_sub(self.layers().unflushed_bytes() + self.sizes.small);
        bytes(inputs) <= room || inputs.iter().map(LiveTable::undiscarded_bytes).sum::<u64>() <= room
    }

    /// Runs a compaction, in steps if need be. Returns `false` if not even its first step fits.
    pub(super) fn compact_within_free_space(&self, compaction: Compaction) -> Result<bool, Error> {
        let is_target = |input: &&LiveTable| usize::from(input.record.level) == compaction.to;
        let mut ends = Vec::new();
        if compaction.to > 0 && bytes(&compaction.inputs) > self.available_bytes() / FREE_SPACE_DIVISOR {
            let later_targets = compaction.inputs.iter().filter(is_target).skip(1);
            ends.extend(later_targets.map(|target| target.record.smallest.clone()));
        }
        if ends.is_empty() {
            return Ok(self.note_outcome(self.run_compaction(&compaction, None)?) != StepOutcome::Postponed);
        }

        // Only the numbers of the inputs are kept, so that their files can go as soon as a step has replaced them.
        let Compaction { keyspace, to, inputs, .. } = compaction;
        let mut left: BTreeSet<u64> = inputs.into_iter().map(|input| input.table.id).collect();
        let ends = ends.iter().map(|end| Some(end.as_slice())).chain([None]);
        for (step, end) in ends.enumerate() {
            let version = self.layers().tables.clone();
            let levels = version.levels(keyspace);
            let is_due = |input: &&LiveTable| {
                left.contains(&input.table.id) && end.is_none_or(|end| *input.record.smallest < *end)
            };
            let part = compaction_of(levels, keyspace, levels.iter().flatten().filter(is_due).cloned().collect(), to);
            match self.note_outcome(self.run_compaction(&part, end)?) {
                StepOutcome::Done => {}
                StepOutcome::Abandoned => return Ok(true),
                StepOutcome::Postponed => return Ok(step > 0),
            }
            for input in part.inputs.iter().filter(|input| end.is_none_or(|end| *input.record.greatest < *end)) {
                left.remove(&input.table.id);
            }
            drop((part, version));
            self.tables.remove_unused()?;
        }
        Ok(true)
    }

    fn note_outcome(&self, outcome: StepOutcome) -> StepOutcome {
        if outcome == StepOutcome::Postponed {
            self.space.has_postponed.store(true, Ordering::Relaxed);
        }
        outcome
    }
}
