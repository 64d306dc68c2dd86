//! Compacts tables: the newest version of each key remains, and a deletion is dropped once no lower level may hold its
//! key.
//!
//! An input is not rewritten if no other input has a key within its bounds; it only changes its level. So the flushes of a load
//! are written once, and so are cold tables between two hot spots.
//!
//! The result replaces its inputs in one edit. If a part of them was discarded meanwhile, the result would bring it
//! back, so it is thrown away and the next choice starts from the remaining tables.

use super::choose::{Compaction, due_compactions};
use super::cursor::MergeInputEntry;
use super::inventory::InventoryEdit;
use super::table::{TableCursor, TableSeriesWriter, table_error};
use super::version::{LiveTable, Version};
use super::{LsmEngine, NewTable};
use crate::Error;
use lsm_tree::InternalValue;
use lsm_tree::merge::Merger;
use std::sync::Arc;

type Entries = Box<dyn Iterator<Item = lsm_tree::Result<InternalValue>>>;

/// A table of less than [`super::SizeThresholds::small`] divided by this is always rewritten, so that tiny ones do not pile up.
const TINY_TABLE_DIVISOR: u64 = 4;
/// So is one of less than the bytes of the engine divided by this, unless it is half full: each edit lists all tables.
const ENGINE_SHARE_DIVISOR: u64 = 4_000;
/// A table with fewer values than this for each deletion is always rewritten: only that drops deletions.
const MIN_VALUES_PER_DELETION: u64 = 8;
/// The most compactions that are tried in search of one that fits on the disk.
const MAX_POSTPONED_COMPACTIONS: usize = 64;

/// The end of a compaction, or of one of its steps.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum StepOutcome {
    Done,
    /// The inputs have changed or are damaged, or the engine is closing.
    Abandoned,
    /// The disk has no room for the result.
    Postponed,
}

impl LsmEngine {
    /// Does the most urgent compaction that fits on the disk; `false` if there is none.
    pub(super) fn compact(&self) -> Result<bool, Error> {
        let _one = self.compacting.lock();
        self.check_not_failed()?;
        let is_short = self.space.is_short();
        if is_short {
            self.tables.remove_unused().map_err(|error| self.fail(error))?;
        }
        for postponed in 0..MAX_POSTPONED_COMPACTIONS {
            let Some(compaction) = self.begin_compaction(postponed, is_short) else { break };
            let done = self.compact_within_free_space(compaction);
            self.book.lock().compacting_keyspace = None;
            let has_run = done.map_err(|error| self.fail(error))?;
            self.tables.remove_unused().map_err(|error| self.fail(error))?;
            if has_run {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Chooses the compaction after the most urgent ones that were `postponed`, and marks its keyspace.
    fn begin_compaction(&self, postponed: usize, is_short: bool) -> Option<Compaction> {
        let mut book = self.book.lock();
        let version = self.layers().tables.clone();
        let damaged = self.tables.marks.numbers();
        let compaction = due_compactions(&version, self.sizes, &damaged, is_short).nth(postponed)?;
        book.compacting_keyspace = Some(compaction.keyspace);
        Some(compaction)
    }

    /// Compacts the keys of the inputs below `end`, or all of them. An input that reaches further stays with the rest
    /// of its keys.
    pub(super) fn run_compaction(&self, compaction: &Compaction, end: Option<&[u8]>) -> Result<StepOutcome, Error> {
        let version = self.layers().tables.clone();

        // Divide the inputs that reach beyond the end.
        let mut edit = InventoryEdit::default();
        let mut within = Compaction { inputs: Vec::new(), fences: compaction.fences.clone(), ..*compaction };
        for input in &compaction.inputs {
            let Some(end) = end.filter(|end| **end <= *input.record.greatest) else {
                within.inputs.push(input.clone());
                continue;
            };
            let (head, rest) = input.divide_at(end);
            within.inputs.push(head);
            edit.added.extend(rest.map(|rest| (input.table.id, rest)));
        }

        // Rewrite the inputs that cannot stay as they are.
        let (intact, inputs): (Vec<LiveTable>, Vec<LiveTable>) =
            within.inputs.iter().cloned().partition(|input| self.can_reuse_input(input, &within, &version));
        let mut fences = within.fences;
        fences.extend(intact.iter().map(|input| input.record.smallest.clone()));
        fences.sort_unstable();
        let rewritten = Compaction { inputs, fences, ..*compaction };
        if !self.has_room_to_rewrite(&rewritten.inputs) {
            return Ok(StepOutcome::Postponed);
        }
        let new = match self.rewrite(&rewritten, &version) {
            Ok(Some(new)) => new,
            Ok(None) => return Ok(StepOutcome::Abandoned),
            // Another writer has taken the room. The manifest knows nothing of the new tables, so they can simply go.
            Err(Error::DiskFull(_)) => return Ok(StepOutcome::Postponed),
            Err(error) => return Err(error),
        };

        // Replace the inputs by the result.
        let moved = intact.iter().filter(|input| usize::from(input.record.level) != compaction.to);
        edit.moved = moved.map(|input| (input.table.id, compaction.to as u8)).collect();
        edit.removed = rewritten.inputs.iter().map(|input| input.table.id).collect();
        let mut tables = Vec::with_capacity(new.len());
        for NewTable { table, mut record } in new {
            record.level = compaction.to as u8;
            edit.added.push((table.id, record));
            tables.push(table);
        }
        let is_installed = self.install(&compaction.inputs, edit, tables, |_| {})?;
        Ok(if is_installed { StepOutcome::Done } else { StepOutcome::Abandoned })
    }

    /// Whether an input can be part of the result as it is.
    fn can_reuse_input(&self, input: &LiveTable, compaction: &Compaction, version: &Version) -> bool {
        let min_bytes = (version.bytes() / ENGINE_SHARE_DIVISOR)
            .min(self.sizes.table / 2)
            .max(self.sizes.small / TINY_TABLE_DIVISOR);
        let LiveTable { table, record } = input;
        let has_garbage = !record.gone.is_empty() || table.deletions() > table.values() / MIN_VALUES_PER_DELETION;
        if compaction.to == 0 || has_garbage || record.bytes < min_bytes {
            return false;
        }
        let bounds = record.bounds();
        let mut others =
            compaction.inputs.iter().filter(|other| other.table.id != table.id && other.record.overlaps(&bounds));
        others.all(|other| {
            let mut within = TableCursor::new(vec![(other.table.clone(), bounds.clone())]);
            // After an error both are compacted, and the compaction handles it.
            matches!(within.advance(&mut MergeInputEntry::default()), Ok(false))
        })
    }

    /// The compacted tables; `None` if the engine is closed meanwhile, or an input turns out to be damaged.
    fn rewrite(&self, compaction: &Compaction, version: &Version) -> Result<Option<Vec<NewTable>>, Error> {
        let newest = compaction.inputs.iter().map(|input| input.record.newest).max().unwrap_or(0);
        let mut series = TableSeriesWriter::new(&self.tables, compaction.keyspace, newest);
        if compaction.to == 0 {
            // The result must be fewer tables than before.
            series = series.single_table();
        }
        let mut fences = compaction.fences.iter().peekable();
        let (mut last, mut step) = (None, 0);
        // Older tables that stay in level 0 may hold what a deletion hides.
        let leaves_older = compaction.to == 0 && compaction.inputs.len() < version.levels(compaction.keyspace)[0].len();
        for entry in Merger::new(sources(compaction)) {
            let entry = match entry {
                Ok(entry) => entry,
                Err(_) if compaction.has_any(&self.tables.marks.numbers()) => return Ok(None),
                Err(error) => return Err(table_error(error, &self.path, "compacting tables of")),
            };
            step += (entry.key.user_key.len() + entry.value.len()) as u64;
            if step >= self.sizes.step && !self.pace.on_compaction_progress(std::mem::take(&mut step)) {
                return Ok(None);
            }
            // The newest version comes first.
            if last.as_ref() == Some(&entry.key.user_key) {
                continue;
            }
            last = Some(entry.key.user_key.clone());
            if entry.is_tombstone()
                && !leaves_older
                && version.is_bottommost_for_key(compaction.keyspace, compaction.to, &entry.key.user_key)
            {
                continue;
            }
            while fences.next_if(|fence| fence.as_slice() <= &*entry.key.user_key).is_some() {
                series.finish_current_table()?;
            }
            series.add(entry)?;
        }
        series.finish().map(Some)
    }
}

/// The entries of all inputs. The tables of the target level are disjoint, so they form one source, and each entry is
/// compared with few others.
fn sources(compaction: &Compaction) -> Vec<Entries> {
    let follows = |input: &LiveTable| compaction.to > 0 && usize::from(input.record.level) == compaction.to;
    let (sorted, others): (Vec<LiveTable>, Vec<LiveTable>) = compaction.inputs.iter().cloned().partition(follows);
    let sorted: Entries = Box::new(sorted.into_iter().flat_map(|input| entries(&input)));
    others.iter().map(entries).chain([sorted]).collect()
}

/// The entries of a table, without the discarded ones.
fn entries(input: &LiveTable) -> Entries {
    let table = Arc::clone(&input.table);
    // The merger passes on lsm-tree's errors only, which name no table.
    let failed = move |error| lsm_tree::Error::from(std::io::Error::other(table.error(error)));
    let all = match input.table.read_all() {
        Ok(all) => all.map(move |entry| entry.map_err(&failed)),
        Err(error) => return Box::new(std::iter::once(Err(failed(error)))),
    };
    if input.record.gone.is_empty() {
        return Box::new(all);
    }
    let record = Arc::clone(&input.record);
    let is_left = move |key: &[u8]| !record.gone.iter().any(|gone| gone.contains(key));
    Box::new(all.filter(move |entry| entry.as_ref().map_or(true, |entry| is_left(&entry.key.user_key))))
}
