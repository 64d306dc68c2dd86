//! The tables as they were at each ID of an interval.
//!
//! The newest catalog is rolled back to the beginning of the interval by the old values of its changes, so the cost follows
//! the number of schema changes and not the size of the catalog.

use super::{descriptors_span, history_read_error};
use crate::catalog::CatalogCache;
use crate::catalog::store::{descriptor_key, record_key};
use crate::eval::{Context, SessionInfo};
use quorate_planner::catalog::access::acl::{ObjectClass, Rights};
use quorate_planner::catalog::{
    ActingRole, CatalogView, ColumnId, DatabaseId, Descriptor, OwnershipRecord, Schema, SchemaId, SharedDescriptor,
    Table, TableId,
};
use quorate_planner::plan::needs::fail_object_denied;
use quorate_storage::{Feature, Span};
use quorate_txn::history::{ChangeInterval, KeyChange, OrderedChanges};
use quorate_txn::{Client, Error as TxnError, TxnId, TxnOptions};
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::row::TableKeyPrefix;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

/// The new state of an object by its id; `None` if it is gone.
type CatalogEdit = (u32, Option<Descriptor>);

/// The catalog at one ID, and its later changes within an interval.
pub(crate) struct CatalogTimeline {
    /// The newest catalog, and the objects that were dropped since the interval began with their last rights.
    pub known: CatalogView,
    tables: BTreeMap<u32, Arc<Table>>,
    schemas: BTreeMap<u32, Arc<Schema>>,
    /// The commits that changed the catalog and are not applied yet.
    commits: VecDeque<(TxnId, Vec<CatalogEdit>)>,
    /// The objects whose definitions or rights have changed within the interval.
    changed: BTreeSet<u32>,
    /// The columns that were dropped since the interval began, each with its table, by their commits.
    dropped: BTreeMap<TxnId, Vec<(TableId, ColumnId)>>,
}

/// A table with the names of its schema and of the table that it is a partition of.
#[derive(Clone)]
pub(crate) struct QualifiedTable {
    pub table: Arc<Table>,
    pub schema: String,
    pub parent: Option<String>,
}

/// Primary indexes, by the storage ID and the index ID of their keys, each with its table.
pub(crate) struct PrimaryIndexes(BTreeMap<(u32, u32), u32>);

impl PrimaryIndexes {
    /// Their keys, in order.
    pub fn spans(&self) -> Vec<Span> {
        self.0.keys().map(|(storage, index)| TableKeyPrefix::span(*storage, *index)).collect()
    }

    /// The table and the index of a key.
    pub fn table_and_index_of(&self, key: &[u8]) -> Option<(u32, u32)> {
        let (storage, index, _) = TableKeyPrefix::parse(key)?;
        Some((*self.0.get(&(storage, index))?, index))
    }
}

impl CatalogTimeline {
    /// The catalog at `after`, with the changes up to `upto`.
    pub async fn read(context: &mut Context<'_>, after: TxnId, upto: TxnId) -> Result<CatalogTimeline> {
        let txn = context.client.begin(TxnOptions { read_only: true, ..TxnOptions::default() }).await?;
        if let Some(read_id) = Some(after.max(upto)).filter(|id| *id > txn.read_id()) {
            return Err(quorate_txn::Error::NotYet { read_id, newest: txn.read_id() }.into());
        }
        let planned = context.env.facts.catalog.clone();
        let is_newest = planned.version() == txn.catalog_id().0 && !context.txn.is_changing_catalog();
        let newest = if is_newest { planned } else { CatalogCache::new().catalog_for(&txn).await? };
        CatalogTimeline::rewind_from_newest(context.client, &newest, after, upto).await
    }

    /// The catalog at `after`, without later changes: for the rights on what has been dropped since.
    pub async fn starting_at(client: &Client, newest: &CatalogView, after: TxnId) -> Result<CatalogTimeline> {
        CatalogTimeline::rewind_from_newest(client, newest, after, after).await
    }

    async fn rewind_from_newest(
        client: &Client,
        newest: &CatalogView,
        after: TxnId,
        upto: TxnId,
    ) -> Result<CatalogTimeline> {
        let spans = vec![Span::new(descriptor_key(0), Span::point(&record_key(u32::MAX)).end)];
        let interval = ChangeInterval { spans, after, upto: TxnId(newest.version()), old_values: true };
        CatalogTimeline::of(newest, &all_changes(client, interval).await.map_err(history_read_error)?, upto)
    }

    fn of(newest: &CatalogView, changes: &[KeyChange], upto: TxnId) -> Result<CatalogTimeline> {
        let mut timeline = CatalogTimeline {
            known: newest.clone(),
            tables: newest.tables().map(|table| (table.id.0, table.clone())).collect(),
            schemas: newest.all::<Schema>().map(|schema| (schema.id.0, schema.clone())).collect(),
            commits: VecDeque::new(),
            changed: changes.iter().filter(|change| change.id <= upto).map(object_of).collect(),
            dropped: BTreeMap::new(),
        };
        let (descriptors, decode) =
            (descriptors_span(), |bytes: Option<&[u8]>| bytes.map(Descriptor::from_bytes).transpose());
        for change in changes.iter().rev().filter(|change| descriptors.contains(&change.key)) {
            let (id, old) = (object_of(change), decode(change.old.as_deref())?);
            if let (Some(Descriptor::Table(old)), Some(new)) = (&old, timeline.tables.get(&id)) {
                for column in old.columns.iter().filter(|column| new.column(column.id).is_none()) {
                    timeline.dropped.entry(change.id).or_default().push((old.id, column.id));
                }
            }
            timeline.set(id, old);
        }
        for change in changes {
            let (id, is_descriptor) = (object_of(change), descriptors.contains(&change.key));
            if change.id <= upto && timeline.commits.back().is_none_or(|(commit, _)| *commit != change.id) {
                timeline.commits.push_back((change.id, Vec::new()));
            }
            if let Some((_, edits)) = timeline.commits.back_mut().filter(|_| is_descriptor && change.id <= upto) {
                edits.push((id, decode(change.value.as_deref())?));
            }
            if newest.descriptor(id).is_none() {
                retain_deleted_entry(&mut timeline.known, change)?;
            }
        }
        Ok(timeline)
    }

    fn set(&mut self, id: u32, descriptor: Option<Descriptor>) {
        match descriptor {
            Some(Descriptor::Table(table)) => drop(self.tables.insert(id, Arc::new(table))),
            Some(Descriptor::Schema(schema)) => drop(self.schemas.insert(id, Arc::new(schema))),
            Some(_) => {}
            None => drop((self.tables.remove(&id), self.schemas.remove(&id))),
        }
    }

    /// The dropped columns of these tables that the role could not read when they were dropped: a later grant does not include them.
    pub async fn unreadable_dropped_columns(
        &self,
        client: &Client,
        facts: &SessionInfo,
        tables: &BTreeSet<u32>,
    ) -> Result<BTreeSet<(TableId, ColumnId)>> {
        let mut withdrawn = BTreeSet::new();
        for (commit, columns) in &self.dropped {
            if facts.actor.superuser || !columns.iter().any(|(table, _)| tables.contains(&table.0)) {
                continue;
            }
            let then = CatalogCache::new().catalog_for(&client.begin_as_of(TxnId(commit.0 - 1)).await?).await?;
            let actor = ActingRole::new(&then, facts.database_id, facts.actor.role);
            let could_read =
                |table| then.table(table).is_some_and(|it| full_table_rights(&then, &actor, it).has(Rights::SELECT));
            withdrawn.extend(columns.iter().filter(|(table, _)| !could_read(*table)));
        }
        Ok(withdrawn)
    }

    /// Whether the interval has changed any object other than temporary tables and their schemas.
    pub fn changes_permanent_objects(&self) -> bool {
        let schema_of = |id: u32| self.known.table(TableId(id)).map_or(SchemaId(id), |table| table.schema);
        self.changed.iter().any(|id| !self.known.is_temporary(schema_of(*id)))
    }

    /// A table as it is at the ID reached.
    pub fn table(&self, id: u32) -> Option<QualifiedTable> {
        let table = self.tables.get(&id)?.clone();
        let schema = self.schemas.get(&table.schema.0).map(|schema| schema.name.clone()).unwrap_or_default();
        let parent = table.partition_of.and_then(|parent| self.tables.get(&parent.0)).map(|parent| parent.name.clone());
        Some(QualifiedTable { table, schema, parent })
    }

    /// A table and the partitioned ones above it, at the ID reached.
    pub fn table_and_ancestors(&self, id: u32) -> impl Iterator<Item = &Arc<Table>> {
        std::iter::successors(self.tables.get(&id), |table| self.tables.get(&table.partition_of?.0))
    }

    /// Each version that a table has during the interval.
    fn versions(&self) -> impl Iterator<Item = &Table> {
        let later = self.commits.iter().flat_map(|(_, edits)| edits).filter_map(|(_, descriptor)| match descriptor {
            Some(Descriptor::Table(table)) => Some(table),
            _ => None,
        });
        self.tables.values().map(Arc::as_ref).chain(later)
    }

    /// These tables, and all that are below one of them at some time in the interval.
    pub fn with_partitions(&self, roots: &BTreeSet<u32>) -> BTreeSet<u32> {
        with_descendants(roots.iter().copied(), self.versions())
    }

    /// The indexes in which these tables have had their rows during the interval.
    pub fn primary_indexes(&self, wanted: &BTreeSet<u32>) -> PrimaryIndexes {
        let tables = self.versions().filter(|table| wanted.contains(&table.id.0) && table.partitioning.is_none());
        PrimaryIndexes(tables.map(|table| ((table.storage_id(), table.primary.id.0), table.id.0)).collect())
    }

    /// The ID of the next change of the catalog.
    pub fn next_commit(&self) -> Option<TxnId> {
        self.commits.front().map(|(id, _)| *id)
    }

    /// The tables that the next change concerns.
    pub fn tables_of_next_change(&self) -> BTreeSet<u32> {
        let (mut concerned, mut moved) = (BTreeSet::new(), Vec::new());
        for (id, descriptor) in self.commits.front().iter().flat_map(|(_, edits)| edits) {
            match (self.tables.get(id), descriptor) {
                (Some(old), Some(Descriptor::Table(new)))
                    if new.partitioning.is_some() && (&old.name, old.partition_of) != (&new.name, new.partition_of) =>
                {
                    moved.push(*id);
                }
                (Some(_), _) | (_, Some(Descriptor::Table(_))) => concerned.extend([*id]),
                _ if self.schemas.contains_key(id) => {
                    concerned
                        .extend(self.tables.values().filter(|table| table.schema.0 == *id).map(|table| table.id.0));
                }
                _ => {}
            }
        }
        if !moved.is_empty() {
            concerned.extend(with_descendants(moved, self.tables.values().map(Arc::as_ref)));
        }
        concerned
    }

    /// Applies the next change of the catalog.
    pub fn apply_next(&mut self) {
        for (id, descriptor) in self.commits.pop_front().map(|(_, edits)| edits).unwrap_or_default() {
            self.set(id, descriptor);
        }
    }
}

/// Some tables, with those among `tables` that are below them at any depth.
fn with_descendants<'t>(
    roots: impl IntoIterator<Item = u32>,
    tables: impl Iterator<Item = &'t Table>,
) -> BTreeSet<u32> {
    let edges: BTreeSet<(u32, u32)> = tables.filter_map(|table| Some((table.partition_of?.0, table.id.0))).collect();
    let (mut found, mut waiting) = (BTreeSet::new(), Vec::from_iter(roots));
    while let Some(id) = waiting.pop() {
        if found.insert(id) {
            waiting.extend(edges.range((id, 0)..=(id, u32::MAX)).map(|(_, partition)| *partition));
        }
    }
    found
}

/// Puts the descriptor or record that a change deletes into `known`. Dropped roles and SECURITY DEFINER routines are
/// left out, so that they confer no rights.
fn retain_deleted_entry(known: &mut CatalogView, change: &KeyChange) -> Result<()> {
    let (id, Some(last)) = (object_of(change), change.old.as_deref().filter(|_| change.value.is_none())) else {
        return Ok(());
    };
    if change.key == record_key(id) {
        known.set_record(id, OwnershipRecord::from_bytes(last)?);
    } else if change.key == descriptor_key(id) {
        match Descriptor::from_bytes(last)? {
            Descriptor::Role(_) => {}
            Descriptor::Routine(routine) if routine.is_definer => {}
            other => *known = known.with(other),
        }
    }
    Ok(())
}

/// The catalog `newest` with the objects of `then` that have been dropped, each with its last definition and rights. An object
/// whose last state cannot be read stays out, and so gives no rights.
pub async fn catalog_with_dropped_objects(
    client: &Client,
    newest: Arc<CatalogView>,
    then: &CatalogView,
) -> Result<Arc<CatalogView>> {
    let is_lasting = |it: &&SharedDescriptor| !then.is_temporary(it.schema().unwrap_or(SchemaId(it.id())));
    let ids: BTreeSet<u32> = then.dropped_in(&newest).filter(is_lasting).map(|it| it.id()).collect();
    if ids.is_empty() || !client.version().has(Feature::Changes) {
        return Ok(newest);
    }
    let keys = ids.iter().map(|id| descriptor_key(*id)).chain(ids.iter().map(|id| record_key(*id)));
    let spans: Vec<Span> = keys.map(|key| Span::point(&key)).collect();
    let (mut after, upto) = (TxnId(then.version()), TxnId(newest.version()));
    let changes = loop {
        match all_changes(client, ChangeInterval { spans: spans.clone(), after, upto, old_values: true }).await {
            // The version of a catalog may be much older than the state that is read with it.
            Err(TxnError::TooOld { floor, .. }) if floor > after => after = floor,
            changes => break changes?,
        }
        if after >= upto {
            return Ok(newest);
        }
    };
    let mut known = CatalogView::clone(&newest);
    changes.iter().try_for_each(|change| retain_deleted_entry(&mut known, change))?;
    Ok(Arc::new(known))
}

async fn all_changes(client: &Client, interval: ChangeInterval) -> std::result::Result<Vec<KeyChange>, TxnError> {
    let (mut read, mut changes) = (OrderedChanges::new(interval), Vec::new());
    while let Some(page) = read.next(client).await? {
        changes.extend(page);
    }
    Ok(changes)
}

/// The id in a key of a descriptor, a comment or a record.
pub(crate) fn object_of(change: &KeyChange) -> u32 {
    change.key.get(3..).and_then(<[u8]>::first_chunk).map_or(0, |id| u32::from_be_bytes(*id))
}

/// The tables of a database that have a history: neither views of any kind nor temporary tables.
pub(crate) fn tables_with_history(catalog: &CatalogView, database: DatabaseId) -> impl Iterator<Item = &Arc<Table>> {
    catalog.tables().filter(move |table| {
        table.view.is_none()
            && catalog.is_schema_in_database(table.schema, database)
            && !catalog.is_temporary(table.schema)
    })
}

/// A table, and the partitioned ones above it.
pub(crate) fn table_and_ancestors<'c>(catalog: &'c CatalogView, table: &'c Table) -> impl Iterator<Item = &'c Table> {
    std::iter::once(table).chain(catalog.ancestors(table).map(Arc::as_ref))
}

/// The rights of a role on all rows and columns of a table, directly or through a partitioned table above it. Rights that row
/// security narrows do not count.
fn full_table_rights(catalog: &CatalogView, actor: &ActingRole, table: &Table) -> Rights {
    table_and_ancestors(catalog, table)
        .map(|table| direct_table_rights(catalog, actor, table))
        .fold(Rights::NONE, Rights::union_with)
}

/// Like [`full_table_rights`], but ignores the partitioned tables above.
pub(crate) fn direct_table_rights(catalog: &CatalogView, actor: &ActingRole, table: &Table) -> Rights {
    let is_open = actor.rights_on(catalog, ObjectClass::Schema, table.schema.0).has(Rights::USAGE)
        && !catalog.hides_rows(actor, table);
    if is_open { actor.rights_on(catalog, ObjectClass::Table, table.id.0) } else { Rights::NONE }
}

/// Like [`full_table_rights`], for a table that a statement must read.
///
/// # Errors
/// 42501 unless they include SELECT.
pub(crate) fn require_select_rights(catalog: &CatalogView, actor: &ActingRole, table: &Table) -> Result<Rights> {
    let rights = full_table_rights(catalog, actor, table);
    if rights.has(Rights::SELECT) {
        Ok(rights)
    } else if catalog.hides_rows(actor, table) {
        let message = format!("the changes of table \"{}\" would be affected by row-level security", table.name);
        Err(Error::new(SqlState::INSUFFICIENT_PRIVILEGE, message))
    } else {
        fail_object_denied(catalog, ObjectClass::Table, table.id.0)
    }
}
