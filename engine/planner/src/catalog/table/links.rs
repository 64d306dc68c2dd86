//! The lists of a table that are derived from other tables: its partitions, and the foreign keys that point to it.
//!
//! ```text
//!              in memory                             stored
//!   events     partitions [2025, 2026]               revision 2
//!   2025       partition of events, bound            the same
//!   users      referenced by [2025.key, 2026.key]    revision 2
//! ```
//! If a stored descriptor held these lists, each new partition would rewrite and decode all earlier ones. So only the
//! other end is stored, and the catalog assembles the lists when it reads its rows. The revision stands in for them: a
//! transaction that relies on the table still sees its descriptor change.
//!
//! Invariant: in a `CatalogView` the lists are complete. A descriptor that is decoded by itself may lack them.

use crate::catalog::codec::tagged;
use crate::catalog::{IncomingForeignKey, Partition, PartitionBound, Table, TableId};
use quorate_sort::IndirectSort;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// The stored state of a table's lists. By default they are stored whole, as in releases up to 0.3.0.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TableLinks {
    /// Counts the changes of the lists. From the first on, only suspended references are stored.
    pub revision: u64,
    /// The partitions of this table store their own bounds.
    pub has_bounds_below: bool,
    /// The bound of a partition of such a table.
    pub bound: Option<Arc<PartitionBound>>,
    /// Counts the revisions in which only the partitions changed. These do not affect writers of the other partitions.
    pub partition_changes: u64,
    /// Counts the changes of the keys that belong to this partition: it was attached or detached, or is a default that
    /// lost keys.
    pub bound_changes: u64,
}
tagged! { struct TableLinks { 1 revision, 2 has_bounds_below, 3 bound, 4 partition_changes, 5 bound_changes } }

impl Table {
    /// The table as it is stored.
    pub fn without_derived_lists(&self) -> Table {
        let mut table = self.clone();
        if table.links.revision > 0 {
            table.referenced_by.retain(|reference| reference.suspended);
            table.referenced_by.indirect_sort_by_key(|reference| reference.foreign_key);
        }
        if table.links.has_bounds_below {
            table.partitioning = table.partitioning.map(|all| Arc::new(all.with_partitions(Vec::new())));
        }
        table
    }

    /// Sets the revision of a table that replaces `before`.
    pub fn update_revision(&mut self, before: &Table) {
        fn partitions(table: &Table) -> Option<&[Arc<Partition>]> {
            table.partitioning.as_ref().map(|partitioning| partitioning.partitions())
        }
        let (references, partitions) =
            (self.referenced_by != before.referenced_by, partitions(self) != partitions(before));
        let (links, old) = (&mut self.links, &before.links);
        links.revision = old.revision + u64::from(references || partitions);
        links.partition_changes = old.partition_changes + u64::from(partitions && !references);
        let is_moved = self.partition_of != before.partition_of;
        links.bound_changes = links.bound_changes.max(old.bound_changes) + u64::from(is_moved);
    }

    /// A stored table as it would be if no partition had ever come or gone.
    pub fn without_partition_changes(mut self) -> Table {
        self.referenced_by.retain(|reference| reference.suspended);
        self.referenced_by.indirect_sort_by_key(|reference| reference.foreign_key);
        self.partitioning = self.partitioning.map(|all| Arc::new(all.with_partitions(Vec::new())));
        let revision = self.links.revision.saturating_sub(self.links.partition_changes);
        self.links = TableLinks { revision, has_bounds_below: false, partition_changes: 0, ..self.links };
        self
    }
}

/// The entries that some tables, just read, make in the lists of others.
#[derive(Default)]
pub(in crate::catalog) struct LinkAdditions {
    partitions: Vec<Arc<Partition>>,
    references: Vec<(TableId, u32)>,
}

/// The tables whose lists change when the tables `gone` are replaced by those `read`.
pub(in crate::catalog) fn compute_link_additions<'t>(
    gone: impl Iterator<Item = &'t Table>,
    read: impl Iterator<Item = &'t Table>,
) -> BTreeMap<TableId, LinkAdditions> {
    let mut all: BTreeMap<TableId, LinkAdditions> = BTreeMap::new();
    for table in gone {
        for parent in table.foreign_keys.iter().map(|key| key.parent).chain(table.partition_of) {
            all.entry(parent).or_default();
        }
    }
    for table in read {
        all.entry(table.id).or_default();
        if let (Some(parent), Some(bound)) = (table.partition_of, &table.links.bound) {
            let partition = Partition { table: table.id, bound: PartitionBound::clone(bound) };
            all.entry(parent).or_default().partitions.push(Arc::new(partition));
        }
        for key in &table.foreign_keys {
            all.entry(key.parent).or_default().references.push((table.id, key.id));
        }
    }
    all
}

impl LinkAdditions {
    /// The table with its lists: these entries, and those of its version `before` that come from tables which were not read again.
    /// `None` if it stores them itself.
    pub(in crate::catalog) fn apply_to_table(
        self,
        table: &Table,
        before: Option<&Table>,
        was_read: impl Fn(TableId) -> bool,
    ) -> Option<Table> {
        if table.links.revision == 0 && !table.links.has_bounds_below {
            return None;
        }
        let mut table = table.clone();
        if table.links.revision > 0 {
            let suspended = table.referenced_by.iter().filter(|reference| reference.suspended);
            let suspended: BTreeSet<u32> = suspended.map(|reference| reference.foreign_key).collect();
            let kept = before.into_iter().flat_map(|before| &before.referenced_by).filter(|it| !was_read(it.child));
            let keys = kept.map(|reference| (reference.child, reference.foreign_key)).chain(self.references);
            let reference = |(child, foreign_key)| IncomingForeignKey {
                child,
                foreign_key,
                suspended: suspended.contains(&foreign_key),
            };
            table.referenced_by = keys.map(reference).collect();
            table.referenced_by.indirect_sort_by_key(|reference| reference.foreign_key);
        }
        if let Some(partitioning) = table.partitioning.as_mut().filter(|_| table.links.has_bounds_below) {
            let known = before.and_then(|before| before.partitioning.as_ref()).map_or(&[][..], |it| it.partitions());
            let mut all =
                partitioning.with_partitions(known.iter().filter(|it| !was_read(it.table)).cloned().collect());
            self.partitions.into_iter().for_each(|partition| all.add(partition));
            *partitioning = Arc::new(all);
        }
        Some(table)
    }
}
