//! RESTORE TABLE from history, for a table that still exists. As with TRUNCATE, the table gets new index ids, which are
//! then filled with the old rows. Its rights, indexes and dependent objects stay as they are now.

use super::CatalogRestore;
use super::select::RestoredObjects;
use crate::catalog::store;
use crate::ddl::first_id_after_renewal;
use crate::ddl::revalidate::CatalogComparison;
use quorate_planner::catalog::{Descriptor, IndexId, Sequence, SharedDescriptor, Table, TableId};
use quorate_txn::Client;
use quorate_types::error::{Error, Result, SqlState};
use std::collections::{BTreeMap, BTreeSet};

pub async fn plan(client: &Client, choice: &RestoredObjects<'_>, root: TableId) -> Result<CatalogRestore> {
    let (image, target, mut restoration) = (choice.image, choice.target, CatalogRestore::default());
    let (name, comparison) = (target.table(root).map_or("", |table| table.name.as_str()), choice.comparison());
    let (mut tables, mut used) = (BTreeMap::<TableId, Table>::new(), choice.copied.clone());
    for id in &choice.copied {
        let Some(old) = image.catalog.get::<Table>(*id) else { continue };
        let new = target
            .table(old.id)
            .filter(|new| accepts_old_rows(comparison, new, old))
            .ok_or_else(|| table_changed_error(name))?;
        let mut table = Table { closed: false, ..new.as_ref().clone() };
        used.extend(Descriptor::Table(table.clone()).mentioned_ids());
        if table.partitioning.is_none() {
            let count = u32::try_from(table.indexes.len()).unwrap_or_default() + 1;
            let first = store::allocate_ids(client, count).await?;
            for (index, id) in [&mut table.primary].into_iter().chain(&mut table.indexes).zip(first..) {
                index.first_id = first_id_after_renewal(client, index);
                index.id = IndexId(id);
            }
            // The keys of the rows are copied as they are.
            (table.primary.has_shapes, table.primary.key_version) = (old.primary.has_shapes, old.primary.key_version);
            let mut recheck = comparison.constraints_to_recheck(new, old, |_| false);
            recheck.bounds = !comparison.keeps_bounds(new);
            restoration.tables.insert((old.storage_id(), old.primary.id.0), (table.clone(), recheck));
        }
        tables.insert(table.id, table);
    }
    for id in used {
        restoration
            .relied
            .extend(target.descriptor(id).filter(|known| matches!(known, SharedDescriptor::Type(_))).cloned());
        let Some(old) = image.catalog.get::<Sequence>(id) else { continue };
        // A column may have got a new sequence.
        if let Some(new) = old.owned_by.and_then(|column| target.sequence_of(column)).or(target.get(id)) {
            restoration.advance_existing_sequence(client, (image, target), old, new).await?;
        }
    }
    let above: Vec<&Table> =
        target.table(root).into_iter().flat_map(|it| target.ancestors(it)).map(|it| &**it).collect();
    restoration.relied.extend(above.iter().filter_map(|table| target.descriptor(table.id.0)).cloned());
    let parents = tables.values().chain(above.iter().copied());
    let children: BTreeSet<TableId> = parents.flat_map(|it| &it.referenced_by).map(|it| it.child).collect();
    for child in children.into_iter().filter_map(|id| target.table(id)) {
        tables.entry(child.id).or_insert_with(|| child.as_ref().clone());
    }
    for (id, mut table) in tables {
        let then = image.catalog.table(id).filter(|_| choice.copied.contains(&id.0));
        for key in table.foreign_keys.iter_mut().filter(|key| key.validated) {
            let has_parent = choice.copied.contains(&key.parent.0);
            let was_valid = then.is_some_and(|then| then.foreign_keys.iter().any(|it| it.id == key.id && it.validated));
            let is_above = above.iter().any(|table| table.id == key.parent);
            if (then.is_some() || has_parent || is_above) && !(has_parent && was_valid) {
                key.validated = false;
                restoration.warn_not_valid(&table.name, &key.name);
            }
        }
        restoration.relied.extend(target.descriptor(id.0).cloned());
        restoration.descriptors.push(Descriptor::Table(table));
    }
    Ok(restoration)
}

/// Whether rows written for `old` are valid rows of `new`.
fn accepts_old_rows(comparison: CatalogComparison<'_>, new: &Table, old: &Table) -> bool {
    let columns_agree = new.columns.iter().all(|column| {
        old.column(column.id).is_some_and(|old| {
            column.missing == old.missing && (!column.generated || old.generated && column.default == old.default)
        })
    });
    let partitions = |table: &Table| table.partitioning.as_ref().map(|it| it.partitions().to_vec());
    columns_agree
        && comparison.misread_type(new, old).is_none()
        && new.columns.len() == old.columns.len()
        && new.primary.columns == old.primary.columns
        && partitions(new) == partitions(old)
        && new.view == old.view
        && new.non_materialized_view().is_none()
}

fn table_changed_error(name: &str) -> Error {
    let message = format!("table \"{name}\" cannot take its former rows, because its definition has changed");
    Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message)
        .with_hint("Restore it under another name with AS, and copy the rows from there.")
}
