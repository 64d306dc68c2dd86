//! The greatest version ID in each table of Data, so that a search for changes can skip old tables.
//!
//! The numbers are hints that lie beside the manifest, in a file that is never synced. A table without one is searched, so a
//! file that is missing, stale or torn costs time only, and an earlier release can ignore it.

use super::TableSet;
use super::files::{encode_side_file, read_side_file};
use std::path::Path;

const NEWEST_IDS_FILE: &str = "newest";
/// The hint of a table whose versions are not known.
pub(super) const UNKNOWN_NEWEST_ID: u64 = u64::MAX;

/// A table's number and checksum, and its greatest ID.
type NewestIdHint = (u64, u128, u64);

/// The ID at the front of a value of Data.
pub(super) fn id_of(value: &[u8]) -> u64 {
    value.first_chunk().map_or(0, |id| u64::from_be_bytes(*id))
}

impl TableSet {
    /// Gives the open tables the hints that an earlier process has left in `directory`.
    pub(super) fn load_hints(&self, directory: &Path) {
        let hints: Vec<NewestIdHint> = read_side_file(&directory.join(NEWEST_IDS_FILE)).unwrap_or_default();
        for (id, checksum, newest) in hints {
            let is_same = self.inventory.tables.get(&id).is_some_and(|record| record.checksum == checksum);
            if let Some(table) = self.open.get(&id).filter(|_| is_same) {
                table.set_newest_id(newest);
            }
        }
    }

    /// Stores the hints of the open tables for the next process.
    pub(super) fn store_hints(&self, directory: &Path) {
        let known = self.inventory.tables.iter().filter_map(|(id, record)| {
            let newest = self.open.get(id)?.newest_id();
            (newest != UNKNOWN_NEWEST_ID).then_some((*id, record.checksum, newest))
        });
        let bytes = encode_side_file(&known.collect::<Vec<NewestIdHint>>());
        if let Err(error) = std::fs::write(directory.join(NEWEST_IDS_FILE), bytes) {
            tracing::debug!(%error, "the newest IDs of the tables were not noted");
        }
    }
}
