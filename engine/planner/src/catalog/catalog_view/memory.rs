//! The memory of the catalog, as an estimate for each descriptor, record and comment.
//!
//! Versions share the entries that they have in common, and each entry is counted until the last version or plan lets
//! go of it.
//! So a node knows the size of one version, and also that of all versions which its sessions keep alive.
//!
//! Invariant: counting refuses nothing, so a node reads any stored catalog. Limits are checked where the catalog is
//! changed.

use super::CatalogView;
use super::changes::split_diff_item;
use crate::catalog::{Column, Index, RoleId, SchemaId, SharedDescriptor};
use imbl::OrdMap;
use std::ops::RangeInclusive;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

/// The bytes of a descriptor beside its content: its struct, and its entries in the maps of a version.
const DESCRIPTOR_OVERHEAD_BYTES: usize = 1 << 10;
/// The bytes of a record or a comment beside its content.
const ENTRY_OVERHEAD_BYTES: usize = 256;
/// The ratio of a decoded descriptor or record to its stored bytes.
const DECODED_BYTES_PER_STORED_BYTE: usize = 2;

/// One of the rows that the catalog may store under an id.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum CatalogEntryKind {
    Descriptor,
    /// The owner and the rights of an object, or the attributes of a role.
    Record,
    /// The comment on a column, or with 0 on the object.
    Comment(u32),
}

/// The memory of one entry, which is part of the sum of all versions until it is dropped.
#[derive(Debug)]
pub(in crate::catalog) struct EntrySize {
    bytes: usize,
    /// The schema of the entry's object when the entry was made.
    schema: Option<SchemaId>,
    of_all_versions: Arc<AtomicUsize>,
}

impl Drop for EntrySize {
    fn drop(&mut self) {
        self.of_all_versions.fetch_sub(self.bytes, Ordering::Relaxed);
    }
}

/// An entry that was written again differs from the old one, even if it has the same size.
impl PartialEq for EntrySize {
    fn eq(&self, other: &EntrySize) -> bool {
        std::ptr::eq(self, other)
    }
}

/// The sizes of the entries of one version, and their sums.
#[derive(Clone, Debug, Default)]
pub(super) struct CatalogSizes {
    entries: OrdMap<(u32, CatalogEntryKind), Arc<EntrySize>>,
    by_schema: OrdMap<SchemaId, usize>,
    total: usize,
    of_all_versions: Arc<AtomicUsize>,
}

impl CatalogSizes {
    /// Replaces or removes the size of an entry.
    pub(super) fn set(&mut self, key: (u32, CatalogEntryKind), size: Option<Arc<EntrySize>>) {
        if let Some(old) = self.entries.remove(&key) {
            self.change_sums(old.schema, |sum| sum - old.bytes);
        }
        if let Some(new) = size {
            self.change_sums(new.schema, |sum| sum + new.bytes);
            self.entries.insert(key, new);
        }
    }

    fn change_sums(&mut self, schema: Option<SchemaId>, change: impl Fn(usize) -> usize) {
        self.total = change(self.total);
        let Some(schema) = schema else { return };
        match change(self.by_schema.get(&schema).copied().unwrap_or(0)) {
            0 => self.by_schema.remove(&schema),
            sum => self.by_schema.insert(schema, sum),
        };
    }

    /// Removes the sizes of all entries with these ids.
    pub(super) fn remove_ids(&mut self, ids: &RangeInclusive<u32>) {
        for key in Vec::from_iter(self.entries.range(entry_keys(ids)).map(|(key, _)| *key)) {
            self.set(key, None);
        }
    }

    /// Takes over the sizes that differ between `before` and `after`.
    pub(super) fn apply_changes(&mut self, before: &CatalogSizes, after: &CatalogSizes) {
        for (key, _, new) in before.entries.diff(&after.entries).map(split_diff_item) {
            self.set(*key, new.cloned());
        }
    }
}

impl CatalogView {
    /// Counts an entry of this version, given the bytes that it takes in the store.
    pub fn count_entry(&mut self, id: u32, kind: CatalogEntryKind, stored_bytes: usize) {
        let object = self.containing_descriptor(id);
        let decoded_bytes = stored_bytes * DECODED_BYTES_PER_STORED_BYTE;
        let bytes = match kind {
            CatalogEntryKind::Descriptor => DESCRIPTOR_OVERHEAD_BYTES + decoded_bytes + object.map_or(0, struct_bytes),
            CatalogEntryKind::Record => ENTRY_OVERHEAD_BYTES + decoded_bytes,
            CatalogEntryKind::Comment(_) => ENTRY_OVERHEAD_BYTES + stored_bytes,
        };
        let schema = object.and_then(|object| object.schema());
        let of_all_versions = self.sizes.of_all_versions.clone();
        of_all_versions.fetch_add(bytes, Ordering::Relaxed);
        self.sizes.set((id, kind), Some(Arc::new(EntrySize { bytes, schema, of_all_versions })));
    }

    /// Replaces the entries with these ids by those of an `older` version where they are equal. A node reads the
    /// neighbours of a changed entry again, and each idle session would otherwise keep its own copy of them.
    pub(super) fn share_equal_entries(&mut self, older: &CatalogView, ids: &RangeInclusive<u32>) {
        for (key @ (id, kind), old_size) in older.sizes.entries.range(entry_keys(ids)) {
            if self.sizes.entries.get(key).is_none_or(|size| size.bytes != old_size.bytes) {
                continue;
            }
            let is_shared = match kind {
                CatalogEntryKind::Descriptor => older
                    .descriptor(*id)
                    .is_some_and(|old| share_if_equal(&mut self.descriptors, &older.descriptors, &(old.tag(), *id))),
                // The record of a role is part of its descriptor, which comes first.
                CatalogEntryKind::Record if older.role(RoleId(*id)).is_some() => {
                    self.descriptor(*id) == older.descriptor(*id)
                }
                CatalogEntryKind::Record => share_if_equal(&mut self.ownerships, &older.ownerships, id),
                CatalogEntryKind::Comment(column) => {
                    share_if_equal(&mut self.comments, &older.comments, &(*id, *column))
                }
            };
            if is_shared {
                self.sizes.set(*key, Some(old_size.clone()));
            }
        }
    }

    /// The memory of this version, in bytes.
    pub fn memory_bytes(&self) -> usize {
        self.sizes.total
    }

    /// The part of [`CatalogView::memory_bytes`] that belongs to the objects of a temporary schema.
    pub fn temporary_schema_bytes(&self, schema: SchemaId) -> usize {
        self.sizes.by_schema.get(&schema).copied().unwrap_or(0)
    }

    /// The memory that other versions on this node add to this one: outdated ones that are still in use, and
    /// uncommitted ones.
    pub fn other_versions_bytes(&self) -> usize {
        self.sizes.of_all_versions.load(Ordering::Relaxed).saturating_sub(self.sizes.total)
    }

    /// The memory of the entries that this version has added to `before`, or replaced in it.
    pub fn bytes_written_since(&self, before: &CatalogView) -> usize {
        let changes = before.sizes.entries.diff(&self.sizes.entries).map(split_diff_item);
        changes.filter_map(|(_, _, new)| new).map(|new| new.bytes).sum()
    }

    /// The size of a descriptor, for a holder that keeps the descriptor without its version.
    pub(in crate::catalog) fn descriptor_size(&self, id: u32) -> Option<Arc<EntrySize>> {
        self.sizes.entries.get(&(id, CatalogEntryKind::Descriptor)).cloned()
    }
}

/// The keys of all entries with these ids.
fn entry_keys(ids: &RangeInclusive<u32>) -> RangeInclusive<(u32, CatalogEntryKind)> {
    (*ids.start(), CatalogEntryKind::Descriptor)..=(*ids.end(), CatalogEntryKind::Comment(u32::MAX))
}

/// Replaces a value by the older one if they are equal, and returns whether they are.
fn share_if_equal<K: Ord + Clone, V: PartialEq + Clone>(map: &mut OrdMap<K, V>, older: &OrdMap<K, V>, key: &K) -> bool {
    let Some(old) = older.get(key).filter(|old| map.get(key) == Some(*old)) else { return false };
    map.insert(key.clone(), old.clone());
    true
}

/// The memory of the parts of a table that are far larger than their stored form.
fn struct_bytes(descriptor: &SharedDescriptor) -> usize {
    let SharedDescriptor::Table(table) = descriptor else { return 0 };
    table.columns.len() * size_of::<Column>() + (1 + table.indexes.len()) * size_of::<Index>()
}
