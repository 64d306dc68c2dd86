//! Restores the foreign keys and views that were dropped with a table. One that depends on several tables returns with
//! the last of them. For a view, the tables must have been dropped together or be restored in reverse order; a foreign
//! key returns in any order.
//!
//! Invariant: an object of another table or role comes back only for a role that could have made it.

use super::super::partition;
use super::super::user_type::refreshed_table;
use super::super::writer::CatalogWriter;
use super::{DroppedTable, NameAssigner, current_schema_for, dependencies, describe_in_old_catalog};
use crate::notice::Notice;
use quorate_planner::catalog::access::acl::{ObjectClass, Rights};
use quorate_planner::catalog::{
    CatalogObject, CatalogView, Dependency, DependencyKind, ForeignKey, IncomingForeignKey, NameKind, ObjectAddress,
    ObjectPart, SharedDescriptor, Table, TableId, quote_ident,
};
use quorate_planner::plan::ForeignKeyLink;
use quorate_planner::plan::changes::rules::can_reference_type;
use quorate_sort::IndirectSort;
use quorate_types::error::Result;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// Restores the foreign keys and dependents of the restored objects, and reports those that stay lost. Under another
/// name (`is_aside`), a table and its circle are not the objects that the dependents referred to, and no cascade may
/// delete their rows.
pub(super) async fn restore_dependents(
    writer: &mut CatalogWriter<'_, '_>,
    dropped: &mut DroppedTable,
    restored: &BTreeSet<u32>,
    is_aside: bool,
) -> Result<()> {
    let then = dropped.then.clone();
    for child in restored.iter().filter_map(|id| then.get::<Table>(*id)) {
        for key in child.foreign_keys.iter().filter(|key| !restored.contains(&key.parent.0)) {
            if is_aside || !restore_foreign_key(writer, child.id, key).await? {
                let reason = if is_aside {
                    "the table has another name"
                } else {
                    "the key that it referred to is not available"
                };
                let message = format!("foreign key \"{}\" is not restored: {reason}", key.name);
                writer.context.env.notice(Notice::new(message));
            }
        }
    }
    let (lost, mut reasons) = (cascade_dropped_dependents(&then, &writer.view, restored), BTreeMap::new());
    if !is_aside {
        restore_references(writer, dropped, restored).await?;
        reasons = restore_views(writer, dropped, &lost).await?;
    }
    for object in lost {
        // The parts of another dropped table return with that one.
        let is_part_of_gone = then.table_of_constraint(object.id).is_some_and(|it| writer.view.table(it.id).is_none());
        if is_lost(&writer.view, object) && !is_part_of_gone && !is_recreated_foreign_key(&then, &writer.view, object) {
            let message = format!(
                "{} was dropped with the table and is not restored",
                describe_in_old_catalog(writer, &then, object)
            );
            writer.context.env.notice(Notice { detail: reasons.remove(&object.id), ..Notice::new(message) });
        }
    }
    Ok(())
}

fn is_lost(now: &CatalogView, object: ObjectAddress) -> bool {
    let column = |id| now.get::<Table>(object.id).map(|table| table.column(id));
    match object.part {
        ObjectPart::Whole => now.containing_descriptor(object.id).is_none(),
        ObjectPart::Column(id) => column(id).is_some_and(|column| column.is_none()),
        ObjectPart::Default(id) => column(id).flatten().is_some_and(|column| column.default.is_none()),
    }
}

/// Whether an object is a foreign key that its table has got again under another id, as a partition does.
fn is_recreated_foreign_key(then: &CatalogView, now: &CatalogView, object: ObjectAddress) -> bool {
    then.table_of_constraint(object.id).is_some_and(|old| {
        let key = old.foreign_keys.iter().find(|key| key.id == object.id);
        key.zip(now.table(old.id)).is_some_and(|(key, table)| has_equivalent_foreign_key(table, key))
    })
}

fn has_equivalent_foreign_key(table: &Table, key: &ForeignKey) -> bool {
    let ends = |key: &ForeignKey| (key.columns.clone(), key.parent, key.parent_columns.clone());
    table.foreign_keys.iter().any(|own| own.name == key.name && ends(own) == ends(key))
}

/// The objects that CASCADE dropped with these tables, views and routines or their sequences, at any depth, and that
/// are still gone.
fn cascade_dropped_dependents(
    then: &CatalogView,
    now: &CatalogView,
    restored: &BTreeSet<u32>,
) -> BTreeSet<ObjectAddress> {
    let sequences = restored.iter().flat_map(|id| then.sequences_owned_by(*id)).map(|sequence| sequence.id.0);
    let mut waiting: Vec<ObjectAddress> = restored.iter().copied().chain(sequences).map(ObjectAddress::whole).collect();
    let mut lost = BTreeSet::new();
    while let Some(used) = waiting.pop() {
        // Subscribers have kept the rows, so a table does not return to its publications.
        let stays_lost = |edge: &Dependency| {
            edge.tie == DependencyKind::Normal
                || then.publication_of_entry(edge.user.id).is_some()
                || matches!(then.descriptor(edge.user.id), Some(SharedDescriptor::Statistics(_)))
        };
        for user in then.users_of(used).filter(stays_lost).map(|edge| edge.user) {
            let is_own = then.containing_descriptor(user.id).is_some_and(|holder| restored.contains(&holder.id()));
            if !is_own && is_lost(now, user) && lost.insert(user) {
                waiting.push(user);
            }
        }
    }
    lost
}

/// Adds a foreign key as NOT VALID, since rows may have changed on either side. Returns whether it could.
async fn restore_foreign_key(writer: &mut CatalogWriter<'_, '_>, child: TableId, key: &ForeignKey) -> Result<bool> {
    let child = writer.table(child)?;
    let is_allowed =
        writer.acting_role().rights_on(&writer.view, ObjectClass::Table, key.parent.0).has(Rights::REFERENCES);
    let is_whole = |link: &ForeignKeyLink| {
        link.child_columns.len() == key.columns.len() && link.types().all(|(own, other)| can_reference_type(own, other))
    };
    let link = ForeignKeyLink::of_child(&writer.view, &child, key).ok();
    let Some(link) = link.filter(|link| is_allowed && is_whole(link)) else { return Ok(false) };
    let (mut table, mut parent) = (Table::clone(&child), Table::clone(&link.parent));
    table.foreign_keys.push(ForeignKey { validated: false, ..key.clone() });
    parent.referenced_by.push(IncomingForeignKey { child: child.id, foreign_key: key.id, suspended: false });
    writer.put_table(table).await?;
    writer.put_table(parent).await?;
    writer.context.env.notice(not_valid_notice(&child.name, &key.name));
    Ok(true)
}

/// The notice for a foreign key of `table` that returns as NOT VALID.
pub(super) fn not_valid_notice(table: &str, key: &str) -> Notice {
    let hint = format!("ALTER TABLE {} VALIDATE CONSTRAINT {} checks its rows.", quote_ident(table), quote_ident(key));
    Notice { hint: Some(hint), ..Notice::new(format!("foreign key \"{key}\" is restored as NOT VALID")) }
}

/// Restores the foreign keys from other tables to the restored ones.
async fn restore_references(
    writer: &mut CatalogWriter<'_, '_>,
    dropped: &DroppedTable,
    parents: &BTreeSet<u32>,
) -> Result<()> {
    let references =
        parents.iter().filter_map(|id| dropped.then.get::<Table>(*id)).flat_map(|parent| &parent.referenced_by);
    let children: BTreeSet<TableId> = references.map(|it| it.child).filter(|id| !parents.contains(&id.0)).collect();
    let mut children: Vec<&Table> =
        children.into_iter().filter_map(|id| dropped.then.table(id)).map(|it| &**it).chain(&dropped.returned).collect();
    // A partitioned table passes its keys on to the partitions that it has now.
    children.indirect_sort_by_key(|old| writer.view.table(old.id).map(|table| writer.view.ancestors(table).count()));
    for old in children {
        for key in old.foreign_keys.iter().filter(|key| parents.contains(&key.parent.0)) {
            let Some(child) = writer.view.table(old.id).cloned() else { continue };
            let is_free = child.constraints().iter().all(|(id, name)| *id != key.id && *name != key.name);
            if is_free
                && writer.acting_role().owns(&writer.view, ObjectClass::Table, child.id.0)
                && restore_foreign_key(writer, child.id, key).await?
            {
                Box::pin(partition::propagate_to_partitions(writer, &child, false)).await?;
            }
        }
    }
    Ok(())
}

/// Brings views back, each after those that it reads. Returns the reason for each that stays lost.
async fn restore_views(
    writer: &mut CatalogWriter<'_, '_>,
    dropped: &mut DroppedTable,
    lost: &BTreeSet<ObjectAddress>,
) -> Result<BTreeMap<u32, String>> {
    let then = dropped.then.clone();
    let (mut waiting, mut reasons): (Vec<u32>, _) = (lost.iter().rev().map(|it| it.id).collect(), BTreeMap::new());
    while let Some(id) = waiting.pop() {
        let is_gone = |table: &&Arc<Table>| table.view.is_some() && writer.view.table(table.id).is_none();
        let Some(view) = then.get::<Table>(id).filter(is_gone) else { continue };
        match prepare_view_for_restore(writer, dropped, view).await? {
            Ok(placed) => {
                super::restore(writer, dropped, placed, &mut NameAssigner::default()).await?;
                let message = format!("{} is restored too", writer.describe(id));
                writer.context.env.notice(Notice::new(message));
                waiting.extend(
                    then.users_of(ObjectAddress::whole(id))
                        .map(|edge| edge.user.id)
                        .filter(|user| reasons.contains_key(user)),
                );
            }
            Err(reason) => drop(reasons.insert(id, reason)),
        }
    }
    Ok(reasons)
}

/// The view with today's schema and types, or the reason why it cannot come back.
async fn prepare_view_for_restore(
    writer: &mut CatalogWriter<'_, '_>,
    dropped: &DroppedTable,
    view: &Table,
) -> Result<Result<Table, String>> {
    let (actor, then, now) = (writer.acting_role(), &dropped.then, writer.view.clone());
    let Some(schema) = current_schema_for(writer, then, view.schema) else {
        return Ok(Err("Its schema is gone.".to_owned()));
    };
    let is_taken = |kind| now.id_named(kind, schema.0, &view.name).is_some();
    let stored = refreshed_table(&now, view)?;
    let reason = if then.owner(ObjectClass::Table, view.id.0).and_then(|owner| now.role(owner)).is_none() {
        "Its owner is gone."
    } else if !actor.superuser && !actor.owns(then, ObjectClass::Table, view.id.0)
        || !actor.rights_on(&now, ObjectClass::Schema, schema.0).has(Rights::CREATE)
    {
        "That needs its owner, and CREATE on its schema."
    } else if is_taken(NameKind::Relation) || is_taken(NameKind::Type) {
        "Its name is taken."
    } else if !dropped
        .comparison(&now)
        .constraints_to_recheck(stored.as_ref().unwrap_or(view), view, |_| false)
        .is_empty()
    {
        "A domain of its rows has got a constraint."
    } else {
        let is_own = |used: &SharedDescriptor| used.id() == view.id.0;
        return Ok(dependencies::unmet_dependency_reason(writer, dropped, view, &is_own)
            .await?
            .map_or_else(|| Ok(Table { schema, ..stored.unwrap_or_else(|| view.clone()) }), Err));
    };
    Ok(Err(reason.to_owned()))
}
