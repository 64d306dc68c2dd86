//! The memtables and tables of one moment, and the lookup of a single key in them.

use super::memtable::{LookupResult, Memtable};
use super::table::{self, KeyEntry};
use super::version::Version;
use super::views::OpenView;
use crate::{Error, Keyspace};
use bytes::Bytes;
use std::sync::Arc;

/// The memtables and tables that a reader consults, newest first.
#[derive(Clone, Default)]
pub(super) struct Layers {
    pub(super) active: Arc<Memtable>,
    /// The memtable that is being flushed.
    pub(super) sealed: Option<Arc<Memtable>>,
    pub(super) tables: Arc<Version>,
}

impl Layers {
    /// The memtables, newest first.
    pub(super) fn memtables(&self) -> impl Iterator<Item = &Arc<Memtable>> {
        std::iter::once(&self.active).chain(&self.sealed)
    }

    pub(super) fn get_in(&self, view: &OpenView, keyspace: Keyspace, key: &[u8]) -> Result<Option<Bytes>, Error> {
        self.get(keyspace, key, view.batch)?.into_value_in_view()
    }

    /// Looks up `key` as of `batch`.
    pub(super) fn get(&self, keyspace: Keyspace, key: &[u8], batch: u64) -> Result<LookupResult, Error> {
        let hash = table::hash(key);
        for memtable in self.memtables() {
            match memtable.get(keyspace, key, hash, batch) {
                LookupResult::Nothing => {}
                found => return Ok(found),
            }
        }
        Ok(match self.tables.get(keyspace, key, hash)? {
            KeyEntry::Value(value) => LookupResult::Value(Some(value)),
            KeyEntry::Deletion => LookupResult::Value(None),
            KeyEntry::Missing => LookupResult::Nothing,
        })
    }
}
