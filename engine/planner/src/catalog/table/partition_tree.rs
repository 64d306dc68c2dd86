//! The relatives of a partition in the catalog, and the constraints that it inherits from them.

use super::partition::{PartitionBound, Partitioning};
use crate::catalog::depend::uses_of_sql;
use crate::catalog::{
    CatalogView, ColumnId, Dependency, DependencyKind, ForeignKey, IncomingForeignKey, ObjectAddress, Table,
};
use std::sync::Arc;

impl CatalogView {
    /// The table that this one is a partition of.
    pub fn parent_of(&self, table: &Table) -> Option<&Arc<Table>> {
        self.table(table.partition_of?)
    }

    /// The tables above a partition, its parent first.
    pub fn ancestors(&self, table: &Table) -> impl Iterator<Item = &Arc<Table>> + use<'_> {
        std::iter::successors(self.parent_of(table), |table| self.parent_of(table))
    }

    /// The partitions of a table, in the order of their bounds.
    pub fn partitions_of(&self, table: &Table) -> Vec<Arc<Table>> {
        let partitions = table.partitioning.iter().flat_map(|partitioning| partitioning.partitions());
        partitions.filter_map(|partition| self.table(partition.table).cloned()).collect()
    }

    /// A table and all below it, level by level.
    pub fn partition_tree(&self, table: &Arc<Table>) -> Vec<Arc<Table>> {
        let (mut all, mut next) = (vec![table.clone()], 0);
        while let Some(below) = all.get(next).map(|table| self.partitions_of(table)) {
            all.extend(below);
            next += 1;
        }
        all
    }

    /// The tables that store the rows of a table: itself, unless it is partitioned.
    pub fn leaves_of(&self, table: &Arc<Table>) -> Vec<Arc<Table>> {
        self.partition_tree(table).into_iter().filter(|table| table.partitioning.is_none()).collect()
    }

    /// The bound of a partition.
    pub fn bound_of(&self, table: &Table) -> Option<(&Partitioning, &PartitionBound)> {
        let partitioning = self.parent_of(table)?.partitioning.as_deref()?;
        let listed = || Some(&partitioning.partitions.iter().find(|it| it.table == table.id)?.bound);
        Some((partitioning, self.table(table.id)?.links.bound.as_deref().or_else(listed)?))
    }

    /// The foreign keys that point to the tables above a partition, and so to its rows.
    pub fn foreign_keys_to_ancestors(&self, table: &Table) -> Vec<IncomingForeignKey> {
        self.ancestors(table).flat_map(|above| above.referenced_by.iter().cloned()).collect()
    }

    /// The id of the parent's check or foreign key that a partition has under this name.
    pub fn inherited_constraint(&self, table: &Table, name: &str) -> Option<u32> {
        let parent = self.parent_of(table)?;
        match table.foreign_keys.iter().find(|key| key.name == name) {
            Some(key) => self.parent_foreign_key(table, key).map(|above| above.id),
            None => parent.checks.iter().find(|check| check.name == name).map(|check| check.id),
        }
    }

    /// The foreign key of the parent of a partition that one of its own repeats.
    fn parent_foreign_key(&self, table: &Table, key: &ForeignKey) -> Option<&ForeignKey> {
        let mut pairs = table.inherited_foreign_keys(self.parent_of(table)?).into_iter();
        pairs.find(|(_, own)| own.id == key.id).map(|(above, _)| above)
    }

    /// A foreign key of a table and those that it repeats, each with its table, upwards.
    fn foreign_key_lineage<'c>(
        &'c self,
        own: (&'c Table, &'c ForeignKey),
    ) -> impl Iterator<Item = (&'c Table, &'c ForeignKey)> {
        std::iter::successors(Some(own), |(table, key)| {
            Some((&**self.parent_of(table)?, self.parent_foreign_key(table, key)?))
        })
    }

    /// The topmost foreign key that one of a partition repeats, or else that key itself.
    pub fn root_foreign_key<'c>(&'c self, table: &'c Table, key: &'c ForeignKey) -> &'c ForeignKey {
        self.foreign_key_lineage((table, key)).last().map_or(key, |(_, whole)| whole)
    }

    /// Whether a foreign key of a partition repeats the one that has this name in a table above it.
    pub fn is_inherited_foreign_key(&self, part: (&Table, &ForeignKey), table: &Table, name: &str) -> bool {
        self.foreign_key_lineage(part).any(|(above, key)| above.id == table.id && key.name == name)
    }
}

impl Table {
    /// The foreign keys of `parent` that this partition has, each with its own. A key that it had before it was attached keeps its
    /// name, so pairs are found by their definitions, those with equal names first.
    pub fn inherited_foreign_keys<'p, 'o>(&'o self, parent: &'p Table) -> Vec<(&'p ForeignKey, &'o ForeignKey)> {
        let own = |columns: &[ColumnId]| {
            Vec::from_iter(columns.iter().map(|column| self.corresponding_column(parent, *column)))
        };
        let is_alike = |above: &ForeignKey, key: &ForeignKey| {
            (key.parent, key.on_delete, key.on_update, key.match_full)
                == (above.parent, above.on_delete, above.on_update, above.match_full)
                && key.parent_columns == above.parent_columns
                && key.columns == own(&above.columns)
                && key.delete_sets == own(&above.delete_sets)
        };
        let mut pairs: Vec<(&ForeignKey, &ForeignKey)> = Vec::new();
        // ALTER CONSTRAINT changes the timing of one table after the other.
        for (by_name, by_timing) in [(true, false), (false, true)] {
            for above in &parent.foreign_keys {
                let fits = |key: &&ForeignKey| {
                    (!by_name || key.name == above.name)
                        && (!by_timing || key.deferral == above.deferral)
                        && pairs.iter().all(|(taken, own)| taken.id != above.id && own.id != key.id)
                        && is_alike(above, key)
                };
                let found = self.foreign_keys.iter().find(fits);
                pairs.extend(found.map(|key| (above, key)));
            }
        }
        pairs
    }
}

/// The edges of a partitioned table to its key, and those of a partition to the parts of its parent that it repeats.
pub(in crate::catalog) fn partition_dependencies(table: &Table, catalog: &CatalogView) -> Vec<Dependency> {
    let (whole, mut edges) = (ObjectAddress::whole(table.id.0), Vec::new());
    if let Some(partitioning) = &table.partitioning {
        let column = |id| whole.uses(ObjectAddress::column(table.id.0, id), DependencyKind::Normal);
        edges.extend(partitioning.columns().into_iter().map(column));
        let texts = partitioning.keys.iter().filter_map(|key| key.expression.as_ref());
        edges.extend(texts.flat_map(|text| uses_of_sql(whole, text)));
        edges.extend(partitioning.keys.iter().filter_map(|key| whole.uses_collation(key.order?.oid)));
    }
    let Some(parent) = catalog.parent_of(table) else { return edges };
    edges.push(whole.uses(ObjectAddress::whole(parent.id.0), DependencyKind::Auto));
    for (_, column) in table.visible_columns() {
        let above = ObjectAddress::column(parent.id.0, parent.corresponding_column(table, column.id));
        edges.push(ObjectAddress::column(table.id.0, column.id).uses(above, DependencyKind::Auto));
    }
    let indexes = table.all_indexes().filter_map(|index| Some((index.oid(), index.parent?.0)));
    let checks = table.checks.iter().map(|check| (check.id, &check.name));
    let named = checks.chain(table.foreign_keys.iter().map(|key| (key.id, &key.name)));
    let named = named.filter_map(|(id, name)| Some((id, catalog.inherited_constraint(table, name)?)));
    edges.extend(
        indexes
            .chain(named)
            .map(|(own, above)| ObjectAddress::whole(own).uses(ObjectAddress::whole(above), DependencyKind::Auto)),
    );
    edges
}
