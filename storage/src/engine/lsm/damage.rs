//! Tracks the damaged tables.
//!
//! ```text
//!   a read, a compaction, the scrub or opening fails ─► the table is marked ─► compactions leave it where it is
//!    its spans are discarded by edits, as their replicas are replaced ─► with the last one the table is deleted
//! ```
//! Every block has a checksum, so a marked table is still read: a read gets what was written, or an error.
//!
//! Invariant: a table is never dropped because it is damaged: the older values that it hides would come back.

use super::LsmEngine;
use super::files::{encode_side_file, read_side_file};
use super::inventory::TableInventory;
use crate::directory::replace_file;
use crate::engine::TableDamage;
use parking_lot::Mutex;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

const DAMAGED_TABLES_FILE: &str = "damaged";

/// The damaged tables. A mark that is lost costs time only: the damage is found again.
pub(super) struct DamagedTables {
    path: PathBuf,
    /// Each table's checksum by its number, since numbers are reused after a restart. Locked while the file is written.
    tables: Mutex<BTreeMap<u64, u128>>,
}

impl DamagedTables {
    pub(super) fn new(directory: &Path) -> DamagedTables {
        DamagedTables { path: directory.join(DAMAGED_TABLES_FILE), tables: Mutex::default() }
    }

    /// Loads the marks of an earlier process, and marks the tables that could not be opened. Writes nothing.
    pub(super) fn load(&self, inventory: &TableInventory, unopened: impl Iterator<Item = (u64, u128)>) {
        let stored: Vec<(u64, u128)> = read_side_file(&self.path).unwrap_or_default();
        let is_there =
            |(id, checksum): &(u64, u128)| inventory.tables.get(id).is_some_and(|it| it.checksum == *checksum);
        *self.tables.lock() = stored.into_iter().filter(is_there).chain(unopened).collect();
    }

    /// Marks a table. Returns whether the mark is new.
    pub(super) fn add(&self, id: u64, checksum: u128) -> bool {
        let mut tables = self.tables.lock();
        let is_new = tables.insert(id, checksum).is_none();
        if is_new {
            self.store(&tables);
        }
        is_new
    }

    /// Removes the mark of a table that is deleted or was found intact.
    pub(super) fn remove(&self, id: u64) {
        let mut tables = self.tables.lock();
        if tables.remove(&id).is_some() {
            self.store(&tables);
        }
    }

    pub(super) fn numbers(&self) -> BTreeSet<u64> {
        self.tables.lock().keys().copied().collect()
    }

    fn store(&self, tables: &BTreeMap<u64, u128>) {
        let tables: Vec<(u64, u128)> = tables.iter().map(|(id, checksum)| (*id, *checksum)).collect();
        if let Err(error) = replace_file(&self.path, &encode_side_file(&tables)) {
            tracing::warn!(%error, "the list of damaged tables was not written");
        }
    }
}

impl LsmEngine {
    pub(super) fn damaged_tables(&self) -> Vec<TableDamage> {
        let marked = self.tables.marks.numbers();
        if marked.is_empty() {
            return Vec::new();
        }
        let layers = self.layers();
        let damaged = layers.tables.all().filter(|placed| marked.contains(&placed.table.id));
        let damage = damaged.map(|placed| TableDamage {
            table: placed.table.id,
            keyspace: placed.record.keyspace,
            spans: placed.record.undiscarded_parts(&placed.record.bounds()),
        });
        damage.collect()
    }
}
