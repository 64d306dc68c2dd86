//! The open tables of one moment, in levels; never changed, only replaced.
//!
//! ```text
//!   level 0   flushes, newest first; they may overlap        one lookup asks each that may hold the key
//!   1 .. 6    sorted, no two tables share a key              one lookup asks one table of each
//! ```
//! A key has at most one version in a table. What an older view needs is in the tables that it holds.

use super::inventory::{TableInventory, TableRecord};
use super::table::{self, KeyEntry, Table, TableLookup};
use crate::{Error, Keyspace, Span};
use bytes::Bytes;
use quorate_sort::IndirectSort;
use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

/// Levels of a keyspace.
pub(super) const LEVELS: usize = 7;

/// An open table with its record in the inventory.
#[derive(Clone)]
pub(super) struct LiveTable {
    pub(super) table: Arc<Table>,
    pub(super) record: Arc<TableRecord>,
}

impl LiveTable {
    /// Whether `key` is in the part of the table's span that is still in use.
    #[inline]
    pub(super) fn may_hold(&self, key: &[u8]) -> bool {
        let record = &self.record;
        let reaches = record.smallest.as_slice() <= key && key <= record.greatest.as_slice();
        reaches && !record.gone.iter().any(|gone| gone.contains(key))
    }
}

/// The tables of a keyspace by level; see the head of this file for their order.
pub(super) type Levels = [Vec<LiveTable>; LEVELS];

/// Disjoint tables in key order, with the span to read in each.
pub(super) type TableRun = Vec<(Arc<Table>, Span)>;

/// All tables of the engine at one moment.
#[derive(Default)]
pub(super) struct Version {
    keyspaces: [Levels; Keyspace::ALL.len()],
    bytes: [u64; Keyspace::ALL.len()],
    /// See [`super::SizeThresholds`].
    small: u64,
}

impl Version {
    /// The tables of `inventory`, all of which are `open`.
    pub(super) fn new(inventory: &TableInventory, open: &BTreeMap<u64, Arc<Table>>, small: u64) -> Version {
        let mut version = Version { small, ..Version::default() };
        for (id, record) in &inventory.tables {
            let Some(table) = open.get(id) else { continue };
            let placed = LiveTable { table: table.clone(), record: record.clone() };
            let level = usize::from(record.level).min(LEVELS - 1);
            version.keyspaces[record.keyspace as usize][level].push(placed);
            version.bytes[record.keyspace as usize] += record.bytes;
        }
        for [newest_first, sorted @ ..] in &mut version.keyspaces {
            newest_first.indirect_sort_by_key(|placed| std::cmp::Reverse((placed.record.newest, placed.table.id)));
            sorted
                .iter_mut()
                .for_each(|level| level.indirect_sort_by(|a, b| a.record.smallest.cmp(&b.record.smallest)));
        }
        version
    }

    /// Only the tables of Data that may hold a version above `id` in `span`.
    pub(super) fn with_versions_above(&self, span: &Span, id: u64) -> Version {
        let mut version = Version { small: self.small, ..Version::default() };
        let is_newer = |placed: &&LiveTable| placed.table.newest_id() > id && placed.record.overlaps(span);
        let levels = self.levels(Keyspace::Data).each_ref();
        version.keyspaces[Keyspace::Data as usize] =
            levels.map(|level| level.iter().filter(is_newer).cloned().collect());
        version
    }

    pub(super) fn levels(&self, keyspace: Keyspace) -> &Levels {
        &self.keyspaces[keyspace as usize]
    }

    pub(super) fn all(&self) -> impl Iterator<Item = &LiveTable> {
        self.keyspaces.iter().flatten().flatten()
    }

    /// Bytes of all tables.
    pub(super) fn bytes(&self) -> u64 {
        self.bytes.iter().sum()
    }

    /// The most tables that any keyspace has in level 0. Lookups and scans slow down with it when compactions lag.
    pub(super) fn max_l0_tables(&self) -> usize {
        self.keyspaces.iter().map(|levels| levels[0].len()).max().unwrap_or(0)
    }

    /// The entry of a key in the newest table that has one. `hash` is the key's [`table::hash`].
    pub(super) fn get(&self, keyspace: Keyspace, key: &[u8], hash: u64) -> Result<KeyEntry<Bytes>, Error> {
        for placed in self.candidates(keyspace, key) {
            match TableLookup::default().get(&placed.table, key, hash)? {
                KeyEntry::Missing => {}
                found => return Ok(found),
            }
        }
        Ok(KeyEntry::Missing)
    }

    /// The tables that may hold `key`, newest first.
    fn candidates<'a>(&'a self, keyspace: Keyspace, key: &'a [u8]) -> impl Iterator<Item = &'a LiveTable> {
        let [newest_first, sorted @ ..] = self.levels(keyspace);
        let sorted = sorted.iter().filter_map(|level| level.get(seek_table(level, key)));
        newest_first.iter().chain(sorted).filter(|placed| placed.may_hold(key))
    }

    /// Whether no table holds a value of `key`, as far as that is cheap to know.
    pub(super) fn is_known_absent(&self, keyspace: Keyspace, key: &[u8]) -> bool {
        if self.candidates(keyspace, key).next().is_none() {
            return true;
        }
        self.bytes[keyspace as usize] < self.small
            && matches!(self.get(keyspace, key, table::hash(key)), Ok(KeyEntry::Missing | KeyEntry::Deletion))
    }

    /// Whether no table below `level` covers `key`, so that a deletion in that level has nothing to hide.
    pub(super) fn is_bottommost_for_key(&self, keyspace: Keyspace, level: usize, key: &[u8]) -> bool {
        let mut below = self.levels(keyspace)[level + 1..].iter();
        !below.any(|level| level.get(seek_table(level, key)).is_some_and(|placed| placed.may_hold(key)))
    }

    /// The tables to read for `span`: each run is sorted, and a key is in each run once at most. An earlier run has its newer version.
    pub(super) fn runs(&self, keyspace: Keyspace, span: &Span) -> Vec<TableRun> {
        let levels = self.levels(keyspace);
        let run = |(level, places): (usize, Range<usize>)| {
            let mut run = Vec::with_capacity(places.len());
            for LiveTable { table, record } in &levels[level][places] {
                if record.gone.is_empty() {
                    run.push((table.clone(), span.clone()));
                } else {
                    run.extend(record.undiscarded_parts(span).into_iter().map(|part| (table.clone(), part)));
                }
            }
            run
        };
        self.run_places(keyspace, span).map(run).filter(|run| !run.is_empty()).collect()
    }

    /// The runs of tables that overlap `span`, newest first: the level of each, and the places of its tables there.
    pub(super) fn run_places(&self, keyspace: Keyspace, span: &Span) -> impl Iterator<Item = (usize, Range<usize>)> {
        let [newest_first, sorted @ ..] = self.levels(keyspace);
        let overlapping = newest_first.iter().enumerate().filter(|(_, placed)| placed.record.overlaps(span));
        let sorted = sorted.iter().enumerate().filter_map(|(above, level)| {
            let start = seek_table(level, &span.start);
            let count = level[start..].iter().take_while(|placed| placed.record.smallest < span.end).count();
            (count > 0).then_some((above + 1, start..start + count))
        });
        overlapping.map(|(place, _)| (0, place..place + 1)).chain(sorted)
    }

    /// Splits off the first part of `rest`, or the last, that overlaps at most two tables of each sorted level. `None` if `rest`
    /// is empty.
    pub(super) fn take_next_subspan(&self, keyspace: Keyspace, rest: &mut Span, reverse: bool) -> Option<Span> {
        if rest.start >= rest.end {
            return None;
        }
        let sorted = self.levels(keyspace)[1..].iter();
        if reverse {
            let before = sorted.filter_map(|level| level.get(seek_table(level, &rest.end).checked_sub(1)?));
            let start = before.map(|placed| &placed.record.smallest).fold(&rest.start, Ord::max).clone();
            Some(Span { end: std::mem::replace(&mut rest.end, start.clone()), start })
        } else {
            let after = sorted.filter_map(|level| level.get(seek_table(level, &rest.start) + 2));
            let end = after.map(|placed| &placed.record.smallest).fold(&rest.end, Ord::min).clone();
            Some(Span { start: std::mem::replace(&mut rest.start, end.clone()), end })
        }
    }

    /// The level for a new table whose keys are in no memtable: the last level if no other table overlaps it.
    pub(super) fn choose_level(&self, record: &TableRecord) -> u8 {
        let span = record.bounds();
        let mut others = self.levels(record.keyspace).iter().flatten();
        // A small table in the last level would never be compacted.
        if record.bytes < self.small || others.any(|other| other.record.overlaps(&span)) {
            0
        } else {
            (LEVELS - 1) as u8
        }
    }
}

/// The index of the first table of a sorted level that ends at or after `key`.
pub(super) fn seek_table(level: &[LiveTable], key: &[u8]) -> usize {
    level.partition_point(|placed| placed.record.greatest.as_slice() < key)
}
