//! UNDROP TABLE: puts the last descriptor of a dropped table back into the catalog. Its rows have never moved.
//!
//! The statement depends on the horizon, so either it commits or the table's space is freed, never both. `needs.rs` tells whether a
//! definition can be as it was, and `users.rs` brings back the foreign keys and views that went with the table.

mod needs;
mod users;

use super::super::sequence;
use super::build::Rows;
use super::readmit::{Comparison, Origin, with_way_out};
use super::user_type::refreshed_table;
use super::writer::{Writer, name_taken};
use crate::Notice;
use crate::catalog::CatalogCache;
use crate::dml::TableLayout;
use crate::history::{descriptors, need_changes};
use quorate_planner::catalog::acl::{ObjectClass, PUBLIC, Rights};
use quorate_planner::catalog::definition::{for_all, retold_where_known};
use quorate_planner::catalog::{
    CatalogView, Descriptor, NameKind, Object, Ownership, RoleId, SchemaId, Sequence, SequenceId, Shared, Stored,
    Table, TableId, quote_ident,
};
use quorate_planner::plan::needs::{denied_object, denied_owner};
use quorate_txn::history::{ChangeScan, Interval, holds};
use quorate_txn::{Error as TxnError, Transaction, TxnId};
use quorate_types::error::{Error, Result, SqlState};
use std::collections::BTreeSet;
use std::sync::Arc;

/// Bytes of an identifier.
const MOST_NAME_BYTES: usize = 63;

/// A table just before it was dropped.
struct Dropped {
    table: Table,
    /// The schema that has its schema's name now.
    schema: SchemaId,
    /// The commit that dropped it.
    by: TxnId,
    /// Reads just before that commit.
    txn: Transaction,
    then: Arc<CatalogView>,
    /// The tables that were gone at that moment and are back, as they were before they went.
    returned: Vec<Table>,
}

impl Dropped {
    fn comparison<'c>(&'c self, now: &'c CatalogView) -> Comparison<'c> {
        Comparison { then: &self.then, now, origin: Origin::Past }
    }

    fn way_to_rows(&self) -> String {
        format!("Its rows can be read AS OF SYSTEM TIME {}.", self.txn.read_id())
    }
}

/// The drops of tables that the history has, each with its commit.
#[derive(Default)]
struct Drops {
    /// Of the tables with one name that are still gone.
    named: Vec<(TxnId, Table)>,
    /// Of the tables that are back.
    undone: Vec<(TxnId, Table)>,
}

/// Brings back the table of this name that was dropped last from one of `schemas`, with its partitions.
pub async fn undrop(writer: &mut Writer<'_, '_>, schemas: &[SchemaId], name: &str, new_name: &str) -> Result<()> {
    need_changes(writer.context.client, "UNDROP TABLE")?;
    let mut dropped = find(writer, schemas, name).await?;
    let tables = tables_to_restore(&writer.view, &dropped);
    for table in &tables {
        check(writer, &dropped, table).await?;
    }
    if writer.view.id_named(NameKind::Relation, dropped.schema.0, new_name).is_some() {
        let hint = format!("Give the table another name: UNDROP TABLE {} AS name.", quote_ident(name));
        return Err(name_taken(NameKind::Relation, new_name).with_hint(hint));
    }
    holds::require(writer.context.txn, dropped.txn.read_id()).await?;
    let (then, ids) = (dropped.then.clone(), tables.iter().map(|table| table.id).collect::<BTreeSet<TableId>>());
    let mut names = Names { old: name, new: new_name, taken: [new_name.to_owned()].into() };
    for mut table in tables {
        let is_named = table.id == dropped.table.id;
        table.name = if is_named { new_name.to_owned() } else { names.free(&writer.view, table.schema, &table.name) };
        restore(writer, &mut dropped, table, &mut names).await?;
    }
    for id in &ids {
        recheck(writer, &dropped, *id).await?;
    }
    users::restore(writer, &mut dropped, &ids, new_name != name).await?;
    if let Some(parent) = then.parent_of(&dropped.table) {
        let message = format!("table \"{new_name}\" is no longer a partition of \"{}\"", parent.name);
        let hint = Some("ALTER TABLE ... ATTACH PARTITION makes it one again.".to_owned());
        writer.context.env.notice(Notice { hint, ..Notice::new(message) });
    }
    Ok(())
}

/// The table and the partitions below it that are gone too, each before its own, without their ties to other tables.
fn tables_to_restore(view: &CatalogView, dropped: &Dropped) -> Vec<Table> {
    let mut root = Table { schema: dropped.schema, partition_of: None, ..dropped.table.clone() };
    std::iter::once(&mut root.primary).chain(&mut root.indexes).for_each(|index| index.parent = None);
    let (mut tables, mut next) = (vec![root], 0);
    while let Some(table) = tables.get_mut(next) {
        next += 1;
        let Some(partitioning) = table.partitioning.take() else { continue };
        table.partitioning = Some(Arc::new(partitioning.retained(|partition| view.table(partition).is_none())));
        for partition in dropped.then.partitions_of(table) {
            let schema = view.schema(partition.schema).map_or(dropped.schema, |schema| schema.id);
            tables.push(Table { schema, ..Table::clone(&partition) });
        }
    }
    let ids: BTreeSet<TableId> = tables.iter().map(|table| table.id).collect();
    for table in &mut tables {
        table.foreign_keys.retain(|key| ids.contains(&key.parent));
        table.referenced_by.retain(|reference| ids.contains(&reference.child));
    }
    tables
}

/// Puts one table or view into the catalog, with the sequences of its columns, its rights and its comments.
async fn restore(
    writer: &mut Writer<'_, '_>,
    dropped: &mut Dropped,
    mut table: Table,
    names: &mut Names<'_>,
) -> Result<()> {
    let (then, schema) = (dropped.then.clone(), table.schema);
    for index in std::iter::once(&mut table.primary).chain(&mut table.indexes) {
        index.name = names.free(&writer.view, schema, &index.name);
    }
    let sequences: Vec<Arc<Sequence>> = then.sequences_owned_by(table.id.0).cloned().collect();
    for sequence in sequences {
        // A new counter: a concurrent UNDROP that fails must not set back the one in use.
        let (counter, state) = (SequenceId(writer.id().await?), sequence::state(&mut dropped.txn, &sequence).await?);
        writer.start_sequence(counter, state).await?;
        let (name, renewed) = (names.free(&writer.view, schema, &sequence.name), Some(counter));
        writer.put_sequence(Sequence { schema, name, renewed, ..Sequence::clone(&sequence) }).await?;
        restore_records(writer, &then, ObjectClass::Sequence, sequence.id.0, Vec::new()).await?;
    }
    retell_bare_texts(writer, &then, &mut table);
    forget_roles(writer, &mut table);
    let table = refreshed_table(&writer.view, &table)?.unwrap_or(table);
    let id = table.id.0;
    writer.put_table(table).await?;
    let members = writer.view.descriptor(id).map(|table| table.members()).unwrap_or_default();
    restore_records(writer, &then, ObjectClass::Table, id, members).await
}

/// Takes the roles that are gone out of the policies. A policy that is left without any would bind no role.
fn forget_roles(writer: &mut Writer<'_, '_>, table: &mut Table) {
    for policy in &mut table.security.policies {
        policy.roles.retain(|role| *role == PUBLIC || writer.view.role(*role).is_some());
        if policy.roles.is_empty() {
            let message = format!("policy \"{}\" is not restored: its roles have been dropped", policy.name);
            writer.context.env.notice(Notice::new(message));
        }
    }
    table.security.policies.retain(|policy| !policy.roles.is_empty());
}

/// Reads the rows of a table that is back only if its domains have got constraints meanwhile.
async fn recheck(writer: &mut Writer<'_, '_>, dropped: &Dropped, id: TableId) -> Result<()> {
    let table = writer.table(id)?;
    // A constraint that is being added to one of them has not seen these rows.
    for domain in table.columns.iter().flat_map(|column| column.ty.domains()).collect::<BTreeSet<u32>>() {
        writer.rely_on(domain).await?;
    }
    let Some(old) = dropped.then.table(id) else { return Ok(()) };
    let recheck = dropped.comparison(&writer.view).recheck(&table, old, |_| false);
    if recheck.is_empty() {
        return Ok(());
    }
    let layout = TableLayout::new(table.clone());
    let mut rows = Rows::new(writer, &layout);
    while let Some(page) = rows.next(writer).await? {
        recheck.run(writer, &table, &page).await.map_err(|error| with_way_out(error, old, dropped.way_to_rows()))?;
    }
    Ok(())
}

/// The schema that stands for a lasting one of `then` in the session's database: itself, or one that has taken its name.
fn schema_now(writer: &Writer<'_, '_>, then: &CatalogView, id: SchemaId) -> Option<SchemaId> {
    let own = then.schema(id).filter(|own| own.node.is_none() && own.database == writer.database())?;
    writer.view.schema(own.id).map(|same| same.id).or_else(|| writer.view.schema_named(own.database, &own.name))
}

async fn find(writer: &mut Writer<'_, '_>, schemas: &[SchemaId], name: &str) -> Result<Dropped> {
    let (client, upto) = (writer.context.client, writer.context.txn.read_id());
    let mut after = holds::horizon(writer.context.txn).await?;
    let Drops { named: mut candidates, mut undone } = loop {
        match drops(writer, name, after, upto).await {
            // An earlier release has collected without a horizon.
            Err(TxnError::TooOld { floor, .. }) if floor > after => after = floor,
            found => break found?,
        }
    };
    candidates.sort_by_key(|(by, _)| *by);
    while let Some((by, table)) = candidates.pop() {
        let txn = client.begin_as_of(TxnId(by.0 - 1)).await?;
        let then = CatalogCache::new().at(&txn).await?;
        if let Some(schema) = schema_now(writer, &then, table.schema).filter(|schema| schemas.contains(schema)) {
            // Only a whole catalog has the lists of a table.
            let table = then.table(table.id).map_or(table, |whole| Table::clone(whole));
            undone.retain(|(at, other)| *at < by && then.table(other.id).is_none());
            undone.dedup_by_key(|(_, other)| other.id);
            let returned = undone.into_iter().map(|(_, other)| other).collect();
            return Ok(Dropped { table, schema, by, txn, then, returned });
        }
    }
    Err(Error::new(SqlState::UNDEFINED_TABLE, format!("there is no dropped table \"{name}\""))
        .with_hint("A dropped table is kept for as long as the cluster setting retention says."))
}

/// The drops in `(after, upto]`; those of one table follow each other, the newest first.
async fn drops(writer: &mut Writer<'_, '_>, name: &str, after: TxnId, upto: TxnId) -> Result<Drops, TxnError> {
    let mut scan = ChangeScan::new(Interval { spans: vec![descriptors()], after, upto, old_values: true });
    let (mut found, mut last_key) = (Drops::default(), None);
    while let Some(page) = scan.next(writer.context.client).await? {
        for change in page {
            let is_newest = last_key.replace(change.key.clone()).is_none_or(|last| last != change.key);
            let old = change.old.filter(|_| change.value.is_none()).map(|old| Descriptor::from_bytes(&old));
            let Some(Ok(Descriptor::Table(table))) = old else { continue };
            match writer.view.table(table.id) {
                None if is_newest && table.name == name && table.view.is_none() => found.named.push((change.id, table)),
                Some(_) => found.undone.push((change.id, table)),
                None => {}
            }
        }
    }
    Ok(found)
}

/// Fails unless the role may bring a table back, and the table can be as it was.
async fn check(writer: &mut Writer<'_, '_>, dropped: &Dropped, table: &Table) -> Result<()> {
    let (actor, then) = (writer.actor(), &dropped.then);
    if !actor.superuser && !actor.owns(then, ObjectClass::Table, dropped.table.id.0) {
        return denied_owner(then, ObjectClass::Table, dropped.table.id.0);
    }
    if !actor.rights_on(&writer.view, ObjectClass::Schema, table.schema.0).has(Rights::CREATE) {
        return denied_object(&writer.view, ObjectClass::Schema, table.schema.0);
    }
    let refused = |reason: String| {
        Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, format!("cannot undrop table \"{}\"", table.name))
            .with_detail(reason)
            .with_hint(dropped.way_to_rows())
    };
    let comes_back = |used: &Shared| {
        let table = match used {
            Shared::Table(table) => Some(table),
            Shared::Sequence(sequence) => sequence.owned_by.and_then(|(owner, _)| then.table(owner)),
            _ => None,
        };
        table.is_some_and(|table| then.ancestors(table).chain([table]).any(|above| above.id == dropped.table.id))
    };
    needs::unmet(writer, dropped, table, &comes_back).await?.map_or(Ok(()), |reason| Err(refused(reason)))
}

/// Chooses the names of the partitions, indexes and sequences, which a later table may have taken.
struct Names<'a> {
    /// The names of the table.
    old: &'a str,
    new: &'a str,
    taken: BTreeSet<String>,
}

impl Names<'_> {
    fn free(&mut self, view: &CatalogView, schema: SchemaId, name: &str) -> String {
        let is_free =
            |name: &str| !self.taken.contains(name) && view.id_named(NameKind::Relation, schema.0, name).is_none();
        let stem = match name.strip_prefix(self.old) {
            Some(rest) if !is_free(name) => format!("{}{rest}", self.new),
            _ => name.to_owned(),
        };
        let numbered = |number: u32| {
            let suffix = if number == 0 { String::new() } else { number.to_string() };
            format!("{}{suffix}", &stem[..stem.floor_char_boundary(MOST_NAME_BYTES - suffix.len())])
        };
        let free = (0..u32::MAX).map(numbered).find(|name| is_free(name)).unwrap_or_default();
        self.taken.insert(free.clone());
        free
    }
}

/// Texts of releases before 0.3.0 name sequences instead of pointing to them.
fn retell_bare_texts(writer: &Writer<'_, '_>, then: &Arc<CatalogView>, table: &mut Table) {
    let (from, to) = (for_all(then, writer.database()), for_all(&writer.view, writer.database()));
    let defaults = table.columns.iter_mut().filter_map(|column| column.default.as_mut());
    for text in defaults.chain(table.checks.iter_mut().map(|check| &mut check.expression)).filter(|it| it.is_bare()) {
        *text = Stored::bare(retold_where_known(text.written(), &from, &to));
    }
}

/// Gives an object its former owner, rights and comments, without the roles that are gone.
async fn restore_records(
    writer: &mut Writer<'_, '_>,
    then: &CatalogView,
    class: ObjectClass,
    id: u32,
    members: Vec<u32>,
) -> Result<()> {
    let mut ownership = then.ownership(class, id).map_or_else(Ownership::default, |known| Ownership::clone(known));
    let is_gone = |role: &RoleId| *role != PUBLIC && writer.view.role(*role).is_none();
    let gone: Vec<RoleId> = then.roles().map(|role| role.id).filter(is_gone).collect();
    let owner = if gone.contains(&ownership.owner) { writer.actor().role } else { ownership.owner };
    let former = std::mem::replace(&mut ownership.owner, owner);
    for acl in ownership.acl.iter_mut().chain(ownership.columns.iter_mut().map(|(_, acl)| acl)) {
        if former != owner {
            acl.change_owner(former, owner);
        }
        acl.forget(&gone);
    }
    writer.put_ownership(class, id, ownership).await?;
    for object in members.into_iter().chain([id]) {
        for (column, comment) in then.comments_on(object) {
            writer.set_comment(object, column, Some(comment));
        }
    }
    Ok(())
}

/// The kind and name of an object that exists in `then` only.
fn describe_then(writer: &mut Writer<'_, '_>, then: &Arc<CatalogView>, object: Object) -> String {
    let now = std::mem::replace(&mut writer.view, then.clone());
    let description = writer.describe_object(object);
    writer.view = now;
    description
}
