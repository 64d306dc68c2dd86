//! Looks up ascending keys. Each layer keeps its position, so a key costs as much as its distance from the last one.
//!
//! | layer | a near key | a far key |
//! |---|---|---|
//! | a memtable's skip list | is among the entries that were read ahead | asks the filter, then searches the list |
//! | a row of its blocks | is a few pairs further on | searches the heads of its block |
//! | a run of tables | is in the block at hand | asks the filter, then searches the index and a block |
//!
//! The layers are asked newest first, as by a single lookup, and the first with an entry decides. So a layer moves only
//! when it is asked, and loads no block for a key that its filter denies; a merging cursor would load one in each layer.
//! Tombstones are found like other values, since dead spans play no part here.

use super::Layers;
use super::blocks::BlockRunLookup;
use super::memtable::{LookupResult, Memtable, MemtableIter};
use super::table::{self, KeyEntry, TableLookup};
use super::version::{LiveTable, seek_table};
use super::views::OpenView;
use crate::engine::KeyCursor;
use crate::{Error, Keyspace, Span};
use bytes::Bytes;
use std::ops::Range;
use std::sync::Arc;

/// The entries of a skip list that are read ahead at first, and at most.
const MIN_READ_AHEAD_ENTRIES: usize = 8;
const MAX_READ_AHEAD_ENTRIES: usize = 256;
/// A search of a skip list costs as much as reading so many entries ahead.
const ENTRIES_PER_SEARCH: usize = 8;
/// The keys that are searched singly before the first read ahead, and after one that did not pay off.
const FIRST_SINGLE_SEARCHES: usize = 2;
const SINGLE_SEARCHES_AFTER_WASTE: usize = 32;

/// The [`KeyCursor`] of a view.
pub(super) struct LayersKeyCursor {
    layers: Arc<Layers>,
    view: OpenView,
    keyspace: Keyspace,
    /// Newest first, both.
    memtables: Vec<MemtableLookup>,
    runs: Vec<RunLookup>,
}

impl LayersKeyCursor {
    /// A cursor for keys of `span`.
    pub(super) fn new(layers: Arc<Layers>, view: OpenView, keyspace: Keyspace, span: &Span) -> LayersKeyCursor {
        let memtables = layers.memtables().map(|memtable| MemtableLookup::new(memtable, keyspace, span, view.batch));
        let run = |(level, places)| RunLookup { level, places, table: TableLookup::default() };
        let runs = layers.tables.run_places(keyspace, span).map(run).collect();
        LayersKeyCursor { memtables: memtables.collect(), runs, layers, view, keyspace }
    }
}

impl KeyCursor for LayersKeyCursor {
    fn get(&mut self, key: &[u8]) -> Result<Option<Bytes>, Error> {
        let hash = table::hash(key);
        for (lookup, memtable) in self.memtables.iter_mut().zip(self.layers.memtables()) {
            match lookup.get(memtable, self.keyspace, key, hash, self.view.batch) {
                LookupResult::Nothing => {}
                found => return found.into_value_in_view(),
            }
        }
        let levels = self.layers.tables.levels(self.keyspace);
        for run in &mut self.runs {
            match run.get(&levels[run.level], key, hash)? {
                KeyEntry::Value(value) => return Ok(Some(value)),
                KeyEntry::Deletion => break,
                KeyEntry::Missing => {}
            }
        }
        Ok(None)
    }
}

/// The position in a memtable.
struct MemtableLookup {
    block_runs: Vec<BlockRunLookup>,
    list: MemtableIter,
    /// Whether the skip list has a key of the span. If not, no key need miss the processor's cache in its filter.
    has_listed_keys: bool,
    /// The number of entries that were read ahead last, and the lookups that they have answered.
    read_ahead: usize,
    answered: usize,
    /// The keys to search singly before the next read ahead.
    single_searches: usize,
}

impl MemtableLookup {
    fn new(memtable: &Arc<Memtable>, keyspace: Keyspace, span: &Span, batch: u64) -> MemtableLookup {
        let (block_runs, list) = memtable.lookup_inputs(keyspace, span, batch);
        let has_listed_keys = memtable.lists_key_in(keyspace, span);
        MemtableLookup {
            block_runs,
            list,
            has_listed_keys,
            read_ahead: 0,
            answered: 0,
            single_searches: FIRST_SINGLE_SEARCHES,
        }
    }

    /// As [`Memtable::get`].
    #[inline]
    fn get(&mut self, memtable: &Memtable, keyspace: Keyspace, key: &[u8], hash: u64, batch: u64) -> LookupResult {
        let in_blocks = self.block_runs.iter_mut().filter_map(|run| run.get(key, batch));
        let in_block = in_blocks.max_by_key(|written| written.batch);
        if !self.has_listed_keys || !memtable.may_list(keyspace, hash) {
            return LookupResult::Nothing.or_in_block(in_block);
        }
        let since = in_block.as_ref().map_or(0, |written| written.batch);
        let listed = self.find_ahead(key, since).unwrap_or_else(|| memtable.get_listed(keyspace, key, batch, since));
        listed.or_in_block(in_block)
    }

    /// Looks for `key` among entries that are read ahead; `None` if a single search is cheaper.
    fn find_ahead(&mut self, key: &[u8], since: u64) -> Option<LookupResult> {
        if let Some(found) = self.list.find_ready(key, since) {
            self.answered += 1;
            return Some(found);
        }
        if self.answered * ENTRIES_PER_SEARCH < self.read_ahead {
            self.read_ahead = 0;
            self.single_searches = SINGLE_SEARCHES_AFTER_WASTE;
        }
        if self.single_searches > 0 {
            self.single_searches -= 1;
            return None;
        }
        self.read_ahead = (2 * self.read_ahead).clamp(MIN_READ_AHEAD_ENTRIES, MAX_READ_AHEAD_ENTRIES);
        self.answered = 0;
        self.list.read_from(key, self.read_ahead);
        self.list.find_ready(key, since)
    }
}

/// The position in a run of tables.
struct RunLookup {
    level: usize,
    /// The tables of that level that have not been passed.
    places: Range<usize>,
    /// The position in the first of them.
    table: TableLookup,
}

impl RunLookup {
    #[inline]
    fn get(&mut self, level: &[LiveTable], key: &[u8], hash: u64) -> Result<KeyEntry<Bytes>, Error> {
        let mut tables = &level[self.places.clone()];
        let Some(first) = tables.first() else { return Ok(KeyEntry::Missing) };
        if self.table.is_at_block_of(key) && first.record.gone.is_empty() {
            return self.table.find_in_block(key).map_err(|error| first.table.error(error));
        }
        if *first.record.greatest < *key {
            self.places.start += seek_table(tables, key);
            self.table = TableLookup::default();
            tables = &level[self.places.clone()];
        }
        match tables.first() {
            Some(placed) if placed.may_hold(key) => self.table.get(&placed.table, key, hash),
            _ => Ok(KeyEntry::Missing),
        }
    }
}
