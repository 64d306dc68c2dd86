//! UNDROP TABLE: puts the last descriptor of a dropped table back into the catalog. Its rows have never moved.
//!
//! The statement depends on the horizon, so either it commits or the table's space is freed, never both. `cycle.rs`
//! finds the objects that must return with the table, `dependencies.rs` checks that their dependencies are intact, `names.rs`
//! avoids names that were taken meanwhile, and `dependents.rs` restores the foreign keys and views that were dropped with
//! the table.

mod cycle;
mod dependencies;
mod dependents;
mod names;

use super::backfill::build::TablePager;
use super::resolve::resolve_bodies;
use super::revalidate::{CatalogComparison, CatalogOrigin, add_recovery_hint};
use super::user_type::refreshed_table;
use super::writer::CatalogWriter;
use crate::catalog::CatalogCache;
use crate::history::{descriptors_span, require_changes_feature};
use crate::layout::TableLayout;
use crate::notice::Notice;
use crate::sequence;
use cycle::UndroppedObject;
use names::NameAssigner;
use quorate_planner::catalog::access::acl::{ObjectClass, PUBLIC_ROLE, Rights};
use quorate_planner::catalog::definition::{reformat_known_constants, session_neutral_context};
use quorate_planner::catalog::{
    CatalogView, Descriptor, ObjectAddress, ObjectName, Ownership, RoleId, SchemaId, Sequence, SequenceId,
    SharedDescriptor, StoredSql, Table, TableId,
};
use quorate_planner::plan::needs::{fail_must_be_owner, fail_object_denied};
use quorate_sort::IndirectSort;
use quorate_txn::history::{ChangeInterval, ChangeScan, holds};
use quorate_txn::{Error as TxnError, Transaction, TxnId};
use quorate_types::error::{Error, Result, SqlState};
use std::collections::BTreeSet;
use std::sync::Arc;

/// A table just before it was dropped.
struct DroppedTable {
    table: Table,
    /// The commit that dropped it.
    by: TxnId,
    /// The tables, views and routines that this commit dropped, and that have been gone since.
    went: BTreeSet<u32>,
    /// A transaction that reads just before that commit.
    txn: Transaction,
    then: Arc<CatalogView>,
    /// The tables that were already dropped at that point and have been restored since, as they were before their drop.
    returned: Vec<Table>,
}

impl DroppedTable {
    fn comparison<'c>(&'c self, now: &'c CatalogView) -> CatalogComparison<'c> {
        CatalogComparison { then: &self.then, now, origin: CatalogOrigin::Past }
    }

    fn row_recovery_hint(&self) -> String {
        format!("Its rows can be read AS OF SYSTEM TIME {}.", self.txn.read_id())
    }
}

/// The table drops found in the history, each with its commit ID.
#[derive(Default)]
struct TableDropHistory {
    /// Drops of tables with the wanted name that are still gone.
    named: Vec<(TxnId, Table)>,
    /// Drops of tables that have been restored.
    undone: Vec<(TxnId, Table)>,
    /// The last drop of each table, view and routine that is still gone, with the object's id.
    last: Vec<(TxnId, u32)>,
}

/// Brings back the table of this name that was dropped last from one of `schemas`, with its partitions and its circle.
pub async fn undrop(
    writer: &mut CatalogWriter<'_, '_>,
    schemas: &[SchemaId],
    name: &str,
    new_name: &str,
) -> Result<()> {
    require_changes_feature(writer.context.client, "UNDROP TABLE")?;
    let mut dropped = find_dropped_table(writer, schemas, name).await?;
    let mut members = cycle::dependency_cycle_members(&dropped);
    let ids: BTreeSet<u32> = members.iter().flat_map(UndroppedObject::ids).collect();
    for member in &mut members {
        prepare_for_restore(writer, &dropped, member, &ids).await?;
    }
    let left_out = cycle::omitted_partitions(&dropped, &ids);
    let doubted = cycle::mark_foreign_keys_not_valid(&dropped, &mut members, &left_out);
    let mut names = NameAssigner::default();
    names.name_members(&writer.view, &mut members, new_name)?;
    holds::require_history_from(writer.context.txn, dropped.txn.read_id()).await?;
    if members.iter().any(|member| matches!(member.head, Descriptor::Routine(_))) {
        resolve_bodies(writer).await?;
    }
    let (then, mut notices) = (dropped.then.clone(), Vec::new());
    for UndroppedObject { head, partitions } in members {
        let (id, new) = (head.id(), head.name().display_name().to_owned());
        let old = then.descriptor(id).map(|old| old.name().display_name().to_owned()).unwrap_or_default();
        if id != dropped.table.id.0 {
            let renamed = if old == new { String::new() } else { format!(", as \"{new}\"") };
            let described = describe_member(writer, &dropped, id);
            notices.push(Notice::new(format!("{described} is restored too{renamed}")));
        }
        if let Some(parent) = then.table(TableId(id)).and_then(|table| then.parent_of(table)) {
            let message = format!("table \"{new}\" is no longer a partition of \"{}\"", parent.name);
            let hint = Some("ALTER TABLE ... ATTACH PARTITION makes it one again.".to_owned());
            notices.push(Notice { hint, ..Notice::new(message) });
        }
        names.table = (old, new);
        if let Descriptor::Table(table) = head {
            restore(writer, &mut dropped, table, &mut names).await?;
        } else {
            writer.put(head).await?;
            restore_ownership_and_comments(writer, &then, ObjectClass::Function, id, Vec::new()).await?;
        }
        for mut partition in partitions {
            partition.name = names.assign_unused_name(&writer.view, partition.schema, &partition.name);
            restore(writer, &mut dropped, partition, &mut names).await?;
        }
    }
    for old in ids.iter().filter_map(|id| then.table(TableId(*id))) {
        recheck_restored_rows(writer, &dropped, old).await?;
    }
    for partition in left_out {
        let parent = then.parent_of(&partition).map(|parent| parent.name.clone()).unwrap_or_default();
        let message = format!("partition \"{}\" of \"{parent}\" is not restored", partition.name);
        let detail = Some("It was detached before the drop, or has been undropped since.".to_owned());
        notices.push(Notice { detail, ..Notice::new(message) });
    }
    for (table, key) in doubted {
        notices.push(dependents::not_valid_notice(&writer.table(table)?.name, &key));
    }
    notices.into_iter().for_each(|notice| writer.context.env.notice(notice));
    dependents::restore_dependents(writer, &mut dropped, &ids, new_name != name).await
}

/// Updates a member to the current schemas and types. Fails unless the role may restore it, and its dependencies exist
/// or are `returning`.
async fn prepare_for_restore(
    writer: &mut CatalogWriter<'_, '_>,
    dropped: &DroppedTable,
    member: &mut UndroppedObject,
    returning: &BTreeSet<u32>,
) -> Result<()> {
    let (actor, then, now) = (writer.acting_role(), &dropped.then, writer.view.clone());
    let (id, name, named) = (member.head.id(), member.head.name(), &dropped.table.name);
    let other = (id != dropped.table.id.0).then(|| describe_member(writer, dropped, id));
    let refused = |table: &str, reason: String| {
        let message = match &other {
            Some(other) => format!("cannot undrop table \"{named}\" without {other}"),
            None => format!("cannot undrop table \"{table}\""),
        };
        Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message)
            .with_detail(reason)
            .with_hint(dropped.row_recovery_hint())
    };
    let explained = |error: Error| match &other {
        Some(other) => error.with_detail(format!("Table \"{named}\" can only return with {other}.")),
        None => error,
    };
    let (class, acts_as_owner) = match &member.head {
        Descriptor::Routine(routine) => (ObjectClass::Function, routine.is_definer),
        head => (ObjectClass::Table, matches!(head, Descriptor::Table(table) if table.view.is_some())),
    };
    if !actor.owns(then, class, id) {
        return fail_must_be_owner(then, class, id).map_err(explained);
    }
    // A view or SECURITY DEFINER routine runs with the rights of its owner, so under a new owner it could show other rows.
    if acts_as_owner && then.owner(class, id).and_then(|owner| now.role(owner)).is_none() {
        return Err(refused(named, "Its owner is gone.".to_owned()));
    }
    let Some(schema) = current_schema_for(writer, then, SchemaId(name.parent)) else {
        let schema = then.schema_name(SchemaId(name.parent)).unwrap_or_default();
        return Err(refused(named, format!("It needs schema {schema}, which is gone.")));
    };
    member.head.set_name(ObjectName { parent: schema.0, ..name });
    for partition in member.partitions.iter_mut().filter(|partition| now.schema(partition.schema).is_none()) {
        partition.schema = schema;
    }
    let mut schemas = std::iter::once(schema).chain(member.partitions.iter().map(|partition| partition.schema));
    if let Some(closed) = schemas.find(|it| !actor.rights_on(&now, ObjectClass::Schema, it.0).has(Rights::CREATE)) {
        return fail_object_denied(&now, ObjectClass::Schema, closed.0).map_err(explained);
    }
    let comes_back =
        |used: &SharedDescriptor| cycle::containing_object_id(used).is_some_and(|id| returning.contains(&id));
    if class == ObjectClass::Function
        && let Some(reason) =
            dependencies::first_broken_dependency(writer, dropped, then.uses_of(id), true, &comes_back)
    {
        return Err(refused(named, reason));
    }
    for table in member.tables_mut() {
        if let Some(reason) = dependencies::unmet_dependency_reason(writer, dropped, table, &comes_back).await? {
            return Err(refused(&table.name, reason));
        }
        // The row types of other members follow at the end of the statement, which checks the stored values against them.
        if let Some(refreshed) = refreshed_table(&now, table)? {
            *table = refreshed;
        }
    }
    Ok(())
}

/// Puts one table or view into the catalog, with the sequences of its columns, its rights and its comments.
async fn restore(
    writer: &mut CatalogWriter<'_, '_>,
    dropped: &mut DroppedTable,
    mut table: Table,
    names: &mut NameAssigner,
) -> Result<()> {
    let (then, schema) = (dropped.then.clone(), table.schema);
    for index in std::iter::once(&mut table.primary).chain(&mut table.indexes) {
        index.name = names.assign_unused_name(&writer.view, schema, &index.name);
    }
    let sequences: Vec<Arc<Sequence>> = then.sequences_owned_by(table.id.0).cloned().collect();
    for sequence in sequences {
        // Uses a new counter, because a concurrent UNDROP that fails must not reset the one in use.
        let (counter, state) =
            (SequenceId(writer.id().await?), sequence::read_sequence_state(&mut dropped.txn, &sequence).await?);
        writer.start_sequence(counter, state).await?;
        let (name, renewed) = (names.assign_unused_name(&writer.view, schema, &sequence.name), Some(counter));
        writer.put_sequence(Sequence { schema, name, renewed, ..Sequence::clone(&sequence) }).await?;
        restore_ownership_and_comments(writer, &then, ObjectClass::Sequence, sequence.id.0, Vec::new()).await?;
    }
    rewrite_legacy_sequence_names(writer, &then, &mut table);
    remove_dropped_policy_roles(writer, &mut table);
    let has_own_name = then.table(table.id).is_some_and(|old| old.name == table.name);
    table.provenance.undropped = has_own_name.then_some(table.primary.id);
    table.provenance.leaves = then.table(table.id).map_or(0, |old| then.leaves_of(old).len() as u64);
    let id = table.id.0;
    writer.put_table(table).await?;
    let members = writer.view.descriptor(id).map(|table| table.index_and_constraint_ids()).unwrap_or_default();
    restore_ownership_and_comments(writer, &then, ObjectClass::Table, id, members).await
}

/// Removes dropped roles from the policies. A policy that is left without roles would apply to no role.
fn remove_dropped_policy_roles(writer: &mut CatalogWriter<'_, '_>, table: &mut Table) {
    for policy in &mut table.security.policies {
        policy.roles.retain(|role| *role == PUBLIC_ROLE || writer.view.role(*role).is_some());
        if policy.roles.is_empty() {
            let message = format!("policy \"{}\" is not restored: its roles have been dropped", policy.name);
            writer.context.env.notice(Notice::new(message));
        }
    }
    table.security.policies.retain(|policy| !policy.roles.is_empty());
}

/// Checks the rows of a restored table. They are read only if its domains have gained constraints meanwhile.
async fn recheck_restored_rows(writer: &mut CatalogWriter<'_, '_>, dropped: &DroppedTable, old: &Table) -> Result<()> {
    let table = writer.table(old.id)?;
    // A constraint that is being added to one of the domains has not been checked against these rows.
    for domain in table.columns.iter().flat_map(|column| column.ty.domains()).collect::<BTreeSet<u32>>() {
        writer.lock_dependency(domain).await?;
    }
    let recheck = dropped.comparison(&writer.view).constraints_to_recheck(&table, old, |_| false);
    if recheck.is_empty() {
        return Ok(());
    }
    let layout = TableLayout::new(table.clone());
    let mut rows = TablePager::new(writer, &layout);
    while let Some(page) = rows.next(writer).await? {
        recheck
            .run(writer, &table, &page)
            .await
            .map_err(|error| add_recovery_hint(error, old, dropped.row_recovery_hint()))?;
    }
    Ok(())
}

/// The current schema for a non-temporary schema of `then` in the session's database: itself, or one that has taken its
/// name.
fn current_schema_for(writer: &CatalogWriter<'_, '_>, then: &CatalogView, id: SchemaId) -> Option<SchemaId> {
    let own = then.schema(id).filter(|own| own.node.is_none() && own.database == writer.database())?;
    writer.view.schema(own.id).map(|same| same.id).or_else(|| writer.view.schema_named(own.database, &own.name))
}

async fn find_dropped_table(
    writer: &mut CatalogWriter<'_, '_>,
    schemas: &[SchemaId],
    name: &str,
) -> Result<DroppedTable> {
    let (client, upto) = (writer.context.client, writer.context.txn.read_id());
    let mut after = holds::horizon(writer.context.txn).await?;
    let TableDropHistory { named: mut candidates, mut undone, last } = loop {
        match find_drops_between(writer, name, after, upto).await {
            // An earlier release has collected old versions without recording a horizon.
            Err(TxnError::TooOld { floor, .. }) if floor > after => after = floor,
            found => break found?,
        }
    };
    candidates.indirect_sort_by_key(|(by, _)| *by);
    while let Some((by, table)) = candidates.pop() {
        let txn = client.begin_as_of(TxnId(by.0 - 1)).await?;
        let then = CatalogCache::new().catalog_for(&txn).await?;
        if current_schema_for(writer, &then, table.schema).is_some_and(|schema| schemas.contains(&schema)) {
            // A table's derived lists are filled only when it is read through a catalog.
            let table = then.table(table.id).map_or(table, |whole| Table::clone(whole));
            undone.retain(|(at, other)| *at < by && then.table(other.id).is_none());
            undone.dedup_by_key(|(_, other)| other.id);
            let returned = undone.into_iter().map(|(_, other)| other).collect();
            let went = last.iter().filter(|(at, _)| *at == by).map(|(_, id)| *id).collect();
            return Ok(DroppedTable { table, by, went, txn, then, returned });
        }
    }
    Err(Error::new(SqlState::UNDEFINED_TABLE, format!("there is no dropped table \"{name}\""))
        .with_hint("A dropped table is kept for as long as the cluster setting retention says."))
}

/// The drops in `(after, upto]`; those of one table follow each other, the newest first.
async fn find_drops_between(
    writer: &mut CatalogWriter<'_, '_>,
    name: &str,
    after: TxnId,
    upto: TxnId,
) -> Result<TableDropHistory, TxnError> {
    let mut scan = ChangeScan::new(ChangeInterval { spans: vec![descriptors_span()], after, upto, old_values: true });
    let (mut found, mut last_key) = (TableDropHistory::default(), None);
    while let Some(page) = scan.next(writer.context.client).await? {
        for change in page {
            let is_newest = last_key.replace(change.key.clone()).is_none_or(|last| last != change.key);
            let old = change.old.filter(|_| change.value.is_none()).map(|old| Descriptor::from_bytes(&old));
            let Some(Ok(old @ (Descriptor::Table(_) | Descriptor::Routine(_)))) = old else { continue };
            if is_newest && writer.view.descriptor(old.id()).is_none() {
                found.last.push((change.id, old.id()));
            }
            let Descriptor::Table(table) = old else { continue };
            match writer.view.table(table.id) {
                None if is_newest && table.name == name && table.view.is_none() => found.named.push((change.id, table)),
                Some(_) => found.undone.push((change.id, table)),
                None => {}
            }
        }
    }
    Ok(found)
}

/// Texts of releases before 0.3.0 name sequences instead of pointing to them.
fn rewrite_legacy_sequence_names(writer: &CatalogWriter<'_, '_>, then: &Arc<CatalogView>, table: &mut Table) {
    let (from, to) =
        (session_neutral_context(then, writer.database()), session_neutral_context(&writer.view, writer.database()));
    let defaults = table.columns.iter_mut().filter_map(|column| column.default.as_mut());
    for text in defaults.chain(table.checks.iter_mut().map(|check| &mut check.expression)).filter(|it| it.is_bare()) {
        *text = StoredSql::bare(reformat_known_constants(text.original_text(), &from, &to));
    }
}

/// Gives an object its former owner, rights and comments, without the roles that are gone.
async fn restore_ownership_and_comments(
    writer: &mut CatalogWriter<'_, '_>,
    then: &CatalogView,
    class: ObjectClass,
    id: u32,
    members: Vec<u32>,
) -> Result<()> {
    let mut ownership = then.ownership(class, id).map_or_else(Ownership::default, |known| Ownership::clone(known));
    let is_gone = |role: &RoleId| *role != PUBLIC_ROLE && writer.view.role(*role).is_none();
    let gone: Vec<RoleId> = then.roles().map(|role| role.id).filter(is_gone).collect();
    let owner = if gone.contains(&ownership.owner) { writer.acting_role().role } else { ownership.owner };
    let former = std::mem::replace(&mut ownership.owner, owner);
    for acl in ownership.acl.iter_mut().chain(ownership.columns.iter_mut().map(|(_, acl)| acl)) {
        if former != owner {
            acl.change_owner(former, owner);
        }
        acl.remove_roles(&gone);
    }
    writer.put_ownership(class, id, ownership).await?;
    for object in members.into_iter().chain([id]) {
        for (column, comment) in then.comments_on(object) {
            writer.set_comment(object, column, Some(comment));
        }
    }
    Ok(())
}

/// The kind and name of a member of a circle, with its schema unless the named table had the same.
fn describe_member(writer: &mut CatalogWriter<'_, '_>, dropped: &DroppedTable, id: u32) -> String {
    let described = describe_in_old_catalog(writer, &dropped.then, ObjectAddress::whole(id));
    let schema = dropped.then.descriptor(id).and_then(|it| it.schema()).filter(|it| *it != dropped.table.schema);
    match schema.and_then(|schema| dropped.then.schema_name(schema)) {
        Some(schema) => format!("{described} of schema {schema}"),
        None => described,
    }
}

/// The kind and name of an object that exists in `then` only.
fn describe_in_old_catalog(
    writer: &mut CatalogWriter<'_, '_>,
    then: &Arc<CatalogView>,
    object: ObjectAddress,
) -> String {
    let now = std::mem::replace(&mut writer.view, then.clone());
    let description = writer.describe_object(object);
    writer.view = now;
    description
}
