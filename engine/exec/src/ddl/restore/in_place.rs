//! RESTORE TABLE from history, of a table that is still here: like TRUNCATE it goes on under new index ids, which are filled with
//! the rows of the past. Its rights, indexes and users stay as they are now.

use super::Restoration;
use super::select::{Choice, holds_values};
use crate::catalog::image::progress;
use crate::catalog::store;
use crate::cluster::backups::reading;
use crate::sequence;
use quorate_planner::catalog::{Descriptor, IndexId, PartitionBound, Shared, Table, TableId};
use quorate_txn::Client;
use quorate_types::error::{Error, Result, SqlState};
use std::collections::BTreeMap;

pub async fn plan(client: &Client, choice: &Choice<'_>, root: TableId) -> Result<Restoration> {
    let (image, target, mut restoration) = (choice.image, choice.target, Restoration::default());
    let name = target.table(root).map_or("", |table| table.name.as_str());
    let mut tables: BTreeMap<TableId, Table> = BTreeMap::new();
    for id in &choice.copied {
        match (image.catalog.descriptor(*id), target.descriptor(*id)) {
            (Some(Shared::Table(old)), Some(Shared::Table(new)))
                if takes_rows(new, old) && same_bound(choice, new, old) =>
            {
                let mut table = Table { closed: false, ..new.as_ref().clone() };
                if table.partitioning.is_some() {
                    tables.insert(table.id, table);
                    continue;
                }
                let count = u32::try_from(table.indexes.len()).unwrap_or_default() + 1;
                let first = store::allocate_ids(client, count).await?;
                for (index, id) in [&mut table.primary].into_iter().chain(&mut table.indexes).zip(first..) {
                    index.id = IndexId(id);
                }
                restoration.tables.insert((*id, old.primary.id.0), table.clone());
                tables.insert(table.id, table);
            }
            (Some(Shared::Table(_)), _) => return Err(changed(name)),
            (Some(Shared::Sequence(old)), Some(described @ Shared::Sequence(new))) => {
                let (then, now) = (image.state_of(old), sequence::state(&mut reading(client).await?, new).await?);
                if progress(new, then) > progress(new, now) {
                    restoration.advanced.push((new.as_ref().clone(), then));
                    restoration.relied.push(described.clone());
                }
            }
            _ => {}
        }
    }
    let above: Vec<&Table> =
        target.table(root).into_iter().flat_map(|it| target.ancestors(it)).map(|it| &**it).collect();
    let parents = tables.values().chain(above.iter().copied());
    let children: Vec<TableId> = parents.flat_map(|it| &it.referenced_by).map(|it| it.child).collect();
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

/// Whether the rows that `old` had are rows of `new`, and meet its constraints.
fn takes_rows(new: &Table, old: &Table) -> bool {
    let columns_agree = new.columns.iter().all(|new| {
        old.column(new.id).is_some_and(|old| {
            holds_values(&new.ty, &old.ty, true)
                && (new.nullable || !old.nullable)
                && new.missing == old.missing
                && (!new.generated || old.generated && new.default == old.default)
        })
    });
    let was_checked = |id| old.checks.iter().any(|check| check.id == id && check.validated);
    columns_agree
        && new.columns.len() == old.columns.len()
        && new.primary.columns == old.primary.columns
        && new.checks.iter().all(|check| !check.validated || was_checked(check.id))
        && new.partitioning == old.partitioning
        && new.view == old.view
        && new.plain_view().is_none()
}

/// Whether the keys that a partition had are still its own.
fn same_bound(choice: &Choice<'_>, new: &Table, old: &Table) -> bool {
    match (choice.target.bound_of(new), choice.image.catalog.bound_of(old)) {
        (None, _) => true,
        (Some((now, PartitionBound::Default)), Some((then, _))) => now == then,
        (Some((_, now)), then) => new.partition_of == old.partition_of && then.is_some_and(|(_, then)| now == then),
    }
}

fn changed(name: &str) -> Error {
    let message = format!("table \"{name}\" cannot take its former rows, because its definition has changed");
    Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message)
        .with_hint("Restore it under another name with AS, and copy the rows from there.")
}
