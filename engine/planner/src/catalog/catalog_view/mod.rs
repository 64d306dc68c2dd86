//! `CatalogView`: one version of the whole catalog in memory.
//!
//! Tables, views, indexes and sequences of a schema share one set of names, which `names.rs` looks up. `changes.rs`
//! compares two versions, and `memory.rs` counts their bytes.

mod changes;
mod long_names;
mod memory;
mod names;

pub use memory::CatalogEntryKind;
pub(super) use memory::EntrySize;

use super::access::role::{Ownership, Role};
use super::basis::{CatalogLookup, LookupTrace};
use super::depend::DependencyGraph;
use super::descriptor::{
    ColumnId, Database, DatabaseId, Index, IndexId, RoleId, Schema, SchemaId, SequenceId, Table, TableId,
};
use super::kind::{CatalogObject, DescriptorKind, NameKind, SharedDescriptor};
use super::native::NativeRegistry;
use super::object::{Dependency, ObjectAddress, ObjectPart};
use super::sequence::Sequence;
use super::table::links;
use super::{Descriptor, OwnershipRecord, VirtualTable, system};
use crate::parser;
use imbl::{OrdMap, OrdSet};
use quorate_sort::IndirectSort;
use quorate_types::stack::StackAllowance;
use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::sync::Arc;

/// Something that FROM or `regclass` can name.
#[derive(Clone, Debug)]
pub enum Relation {
    /// A table.
    Table(Arc<Table>),
    /// An index of a table.
    Index(Arc<Table>, IndexId),
    /// A sequence.
    Sequence(Arc<Sequence>),
    /// A system table.
    Virtual(Arc<VirtualTable>),
}

impl Relation {
    /// The relation's id in `pg_class`.
    pub fn oid(&self) -> u32 {
        match self {
            Relation::Table(table) => table.id.0,
            Relation::Index(table, index) => table.index(*index).map_or(index.0, Index::oid),
            Relation::Sequence(sequence) => sequence.id.0,
            Relation::Virtual(table) => table.oid,
        }
    }

    /// The relation's name, without its schema.
    pub fn name(&self) -> &str {
        match self {
            Relation::Table(table) => &table.name,
            Relation::Index(table, index) => table.index(*index).map_or("", |index| &index.name),
            Relation::Sequence(sequence) => &sequence.name,
            Relation::Virtual(table) => table.name,
        }
    }

    /// The relation's schema.
    pub fn schema(&self) -> SchemaId {
        match self {
            Relation::Table(table) | Relation::Index(table, _) => table.schema,
            Relation::Sequence(sequence) => sequence.schema,
            Relation::Virtual(table) => table.schema,
        }
    }

    /// The kind of relation in messages: `table`, `index` or `sequence`.
    pub fn kind(&self) -> &'static str {
        match self {
            Relation::Table(table) => table.kind(),
            Relation::Index(..) => "index",
            Relation::Sequence(_) => "sequence",
            Relation::Virtual(_) => "view",
        }
    }
}

/// One version of the catalog. Its maps are persistent: a changed copy costs what was changed.
#[derive(Clone, Debug, Default, quorate_derive::SendSync)]
pub struct CatalogView {
    version: u64,
    /// The descriptors, by the tag of their kind and their id.
    descriptors: OrdMap<(u8, u32), SharedDescriptor>,
    /// The ids that names stand for, by kind and parent.
    names: OrdMap<(NameKind, u32), OrdMap<String, u32>>,
    /// For each index and constraint, the descriptor that holds it.
    holders: OrdMap<u32, u32>,
    /// The table of each index id that `holders` lacks: that of an index over a hidden row id, or one that is not its
    /// index's OID.
    unlisted_index_ids: OrdMap<u32, u32>,
    /// The names of constraints that are no indexes, with their schema and id.
    constraint_names: OrdSet<(SchemaId, String, u32)>,
    /// The hashes of names of more than 63 bytes, each with the descriptor that has it.
    long_names: OrdSet<(u64, u32)>,
    /// The descriptors with SQL of an earlier release, which lacks some or all of its name references.
    unresolved: OrdSet<u32>,
    graph: DependencyGraph,
    /// The sequences that belong to columns, as pairs of table id and sequence id.
    owned_sequences: OrdSet<(u32, u32)>,
    /// Records the look-ups while a plan is made (see `basis`).
    trace: Option<Arc<LookupTrace>>,
    room: StackAllowance,
    /// The comments, by object id and column number.
    comments: OrdMap<(u32, u32), Arc<str>>,
    /// The owners and rights of the objects that have a record.
    ownerships: OrdMap<u32, Arc<Ownership>>,
    sizes: memory::CatalogSizes,
    natives: NativeRegistry,
}

/// Stored rows of the catalog.
#[derive(Debug, Default)]
pub struct CatalogEntries {
    /// The descriptors by id.
    pub descriptors: BTreeMap<u32, Descriptor>,
    /// The records, with their record ids.
    pub records: Vec<(u32, OwnershipRecord)>,
    /// The comments: object, column or 0, and text.
    pub comments: Vec<(u32, u32, String)>,
    /// The stored bytes of the descriptors and records, by id.
    pub stored_bytes: Vec<(u32, CatalogEntryKind, usize)>,
}

impl CatalogView {
    /// The catalog made of these descriptors. `version` is the ID of the newest catalog change.
    pub fn new(version: u64, descriptors: impl IntoIterator<Item = Descriptor>) -> CatalogView {
        let descriptors = descriptors.into_iter().map(|descriptor| (descriptor.id(), descriptor)).collect();
        CatalogView::default().updated(
            version,
            &[0..=u32::MAX],
            CatalogEntries { descriptors, ..CatalogEntries::default() },
        )
    }

    /// The registry of native functions, which all versions that are made from this one share.
    pub fn native_registry(&self) -> &NativeRegistry {
        &self.natives
    }

    /// Another version, in which `entries` are all that is stored under the `changed` ids.
    pub fn updated(&self, version: u64, changed: &[RangeInclusive<u32>], entries: CatalogEntries) -> CatalogView {
        let CatalogEntries { mut descriptors, records, comments, stored_bytes } = entries;
        let (mut view, mut gone) = (CatalogView { version, ..self.clone() }, Vec::new());
        for role in system::roles().filter(|role| changed.iter().any(|ids| ids.contains(&role.id.0))) {
            descriptors.entry(role.id.0).or_insert(Descriptor::Role(role));
        }
        for (first, last) in changed.iter().map(|ids| (*ids.start(), *ids.end())) {
            let known =
                SharedDescriptor::TAGS.iter().flat_map(|tag| self.descriptors.range((*tag, first)..=(*tag, last)));
            for ((_, id), descriptor) in known {
                view.remove(*id);
                gone.extend(Table::within(descriptor).map(Arc::as_ref));
            }
            for (id, _) in self.ownerships.range(first..=last) {
                view.ownerships.remove(id);
            }
            for (key, _) in self.comments.range((first, 0)..=(last, u32::MAX)) {
                view.comments.remove(key);
            }
            view.sizes.remove_ids(&(first..=last));
        }
        let ids: Vec<u32> = descriptors.keys().copied().collect();
        descriptors.into_values().for_each(|descriptor| view.put(descriptor));
        let read = ids.iter().filter_map(|id| view.table(TableId(*id))).map(Arc::as_ref);
        let was_read = |table: TableId| changed.iter().any(|ids| ids.contains(&table.0));
        for (id, additions) in links::compute_link_additions(gone.into_iter(), read) {
            let before = self.table(id).map(Arc::as_ref);
            if let Some(table) = view.table(id).and_then(|table| additions.apply_to_table(table, before, was_read)) {
                view.descriptors.insert((Table::TAG, id.0), SharedDescriptor::Table(Arc::new(table)));
            }
        }
        ids.into_iter().for_each(|id| view.add_dependency_edges(id));
        records.into_iter().for_each(|(id, record)| view.set_record(id, record));
        comments.iter().for_each(|(id, column, text)| view.set_comment(*id, *column, Some(text)));
        stored_bytes.into_iter().for_each(|(id, kind, bytes)| view.count_entry(id, kind, bytes));
        changed.iter().for_each(|ids| view.share_equal_entries(self, ids));
        view
    }

    /// A copy with one object added or changed; for overlays of uncommitted DDL.
    pub fn with(&self, descriptor: Descriptor) -> CatalogView {
        self.with_all(&mut std::iter::once(descriptor))
    }

    /// As [`CatalogView::with`] for each object in turn, but the shared nodes of the maps are copied only once.
    pub fn with_all(&self, descriptors: &mut dyn Iterator<Item = Descriptor>) -> CatalogView {
        let mut view = self.clone();
        descriptors.for_each(|descriptor| view.insert_object(descriptor));
        view
    }

    /// A copy without an object.
    pub fn without(&self, id: u32) -> CatalogView {
        let mut view = self.clone();
        view.remove_object(id);
        view
    }

    /// As [`CatalogView::with`], for a copy that is not shared yet.
    pub fn insert_object(&mut self, descriptor: Descriptor) {
        let id = descriptor.id();
        self.remove(id);
        self.put(descriptor);
        self.add_dependency_edges(id);
    }

    /// As [`CatalogView::without`], for a copy that is not shared yet.
    pub fn remove_object(&mut self, id: u32) {
        self.remove(id);
        self.ownerships.remove(&id);
        self.sizes.remove_ids(&(id..=id));
    }

    /// A copy that notes its look-ups.
    pub(super) fn traced(&self, trace: Arc<LookupTrace>) -> CatalogView {
        CatalogView { trace: Some(trace), ..self.clone() }
    }

    fn trace_lookup(&self, lookup: impl FnOnce() -> CatalogLookup) {
        if let Some(trace) = &self.trace {
            trace.note(lookup());
        }
    }

    /// Changes a comment: of an object (`column` 0) or of a column.
    pub fn set_comment(&mut self, id: u32, column: u32, comment: Option<&str>) {
        let kind = CatalogEntryKind::Comment(column);
        if let Some(comment) = comment {
            self.comments.insert((id, column), comment.into());
            self.count_entry(id, kind, comment.len());
        } else {
            self.comments.remove(&(id, column));
            self.sizes.set((id, kind), None);
        }
    }

    /// The comment on an object (`column` 0) or a column.
    pub fn comment(&self, id: u32, column: u32) -> Option<&str> {
        self.trace_lookup(|| CatalogLookup::Everything);
        self.comments.get(&(id, column)).map(|comment| &**comment)
    }

    /// The comments on an object and its columns, by column.
    pub fn comments_on(&self, id: u32) -> impl Iterator<Item = (u32, &str)> {
        self.trace_lookup(|| CatalogLookup::Everything);
        self.comments.range((id, 0)..=(id, u32::MAX)).map(|((_, column), comment)| (*column, &**comment))
    }

    /// All comments: object, column or 0, text.
    pub fn comments(&self) -> impl Iterator<Item = (u32, u32, &str)> {
        self.trace_lookup(|| CatalogLookup::Everything);
        self.comments.iter().map(|((id, column), comment)| (*id, *column, &**comment))
    }

    /// Adds the record that is stored beside the descriptor of an object.
    pub fn set_record(&mut self, id: u32, record: OwnershipRecord) {
        match record {
            OwnershipRecord::Object(ownership) => {
                self.ownerships.insert(id, Arc::new(ownership));
            }
            OwnershipRecord::Role(record) => {
                if let Some(SharedDescriptor::Role(role)) = self.descriptors.get_mut(&(Role::TAG, id)) {
                    Arc::make_mut(role).record = record;
                }
            }
        }
    }

    /// The record of an object by its [`super::access::rights::record_id`].
    pub fn ownership_at(&self, id: u32) -> Option<&Arc<Ownership>> {
        self.trace_lookup(|| CatalogLookup::Records(id, id));
        self.ownerships.get(&id)
    }

    /// The records of the objects whose record ids are in a range.
    pub(super) fn ownerships(&self, places: RangeInclusive<u32>) -> impl Iterator<Item = (u32, &Arc<Ownership>)> {
        self.trace_lookup(|| CatalogLookup::Records(*places.start(), *places.end()));
        self.ownerships.range(places).map(|(id, ownership)| (*id, ownership))
    }

    /// The ID of the newest catalog change in it.
    pub fn version(&self) -> u64 {
        self.version
    }

    fn put(&mut self, descriptor: Descriptor) {
        let id = descriptor.id();
        self.room =
            descriptor.texts().into_iter().map(parser::stack_allowance_for).fold(self.room, StackAllowance::max);
        for (name, oid) in descriptor.names() {
            self.names.entry((name.kind, name.parent)).or_default().insert(name.text, oid);
        }
        self.holders.extend(descriptor.index_and_constraint_ids().into_iter().map(|member| (member, id)));
        self.constraint_names.extend(constraint_names(&*descriptor));
        let shared = SharedDescriptor::new(descriptor);
        self.unlisted_index_ids.extend(unlisted_index_ids(&shared).map(|index| (index, id)));
        self.owned_sequences.extend(owned_sequence(&shared));
        self.long_names.extend(long_names::long_name_entries(&shared));
        self.unresolved.extend(has_unresolved_sql(&shared).then_some(id));
        self.descriptors.insert((shared.tag(), id), shared);
    }

    fn remove(&mut self, id: u32) {
        let Some(descriptor) = self.descriptor(id).cloned() else { return };
        self.descriptors.remove(&(descriptor.tag(), id));
        for (name, _) in descriptor.names() {
            let set = (name.kind, name.parent);
            let Some(names) = self.names.get_mut(&set) else { continue };
            names.remove(&name.text);
            if names.is_empty() {
                self.names.remove(&set);
            }
        }
        for member in descriptor.index_and_constraint_ids() {
            self.holders.remove(&member);
        }
        for index in unlisted_index_ids(&descriptor) {
            self.unlisted_index_ids.remove(&index);
        }
        for name in constraint_names(&*descriptor) {
            self.constraint_names.remove(&name);
        }
        for entry in long_names::long_name_entries(&descriptor) {
            self.long_names.remove(&entry);
        }
        if let Some(owned) = owned_sequence(&descriptor) {
            self.owned_sequences.remove(&owned);
        }
        self.unresolved.remove(&id);
        self.graph.set(id, Vec::new());
    }

    /// Enters the edges of a descriptor once all that it names is there, and those of its sequences, which depend on its columns.
    fn add_dependency_edges(&mut self, id: u32) {
        let sequences: Vec<u32> = self.sequences_owned_by(id).map(|sequence| sequence.id.0).collect();
        for id in std::iter::once(id).chain(sequences) {
            let edges = self.descriptor(id).map(|descriptor| descriptor.uses(self)).unwrap_or_default();
            self.graph.set(id, edges);
        }
    }

    /// The edges that the descriptor with this id states.
    pub fn uses_of(&self, id: u32) -> &[Dependency] {
        self.trace_lookup(|| CatalogLookup::Everything);
        self.graph.edges_of_descriptor(id)
    }

    /// The edges to an object; to a whole relation, also those to its columns.
    pub fn users_of(&self, object: ObjectAddress) -> impl Iterator<Item = Dependency> {
        self.trace_lookup(|| CatalogLookup::Everything);
        self.graph.edges_to(object.id).filter(move |edge| object.part == ObjectPart::Whole || edge.used == object)
    }

    /// The ids that the names of one kind in a database or schema stand for.
    pub fn ids_in(&self, kind: NameKind, parent: u32) -> impl Iterator<Item = u32> {
        self.trace_lookup(|| CatalogLookup::Everything);
        self.names.get(&(kind, parent)).into_iter().flat_map(|names| names.values().copied())
    }

    /// The schemas of a database, or the objects of a schema.
    pub fn child_objects(&self, parent: u32) -> impl Iterator<Item = &SharedDescriptor> {
        let kinds = std::iter::once(NameKind::Schema).chain(NameKind::SCHEMA_SCOPED_KINDS);
        kinds.flat_map(move |kind| self.ids_in(kind, parent)).filter_map(|id| self.descriptor(id))
    }

    /// The descriptors of a database whose SQL lacks name references.
    pub fn unresolved_descriptors(&self, database: DatabaseId) -> impl Iterator<Item = &SharedDescriptor> {
        self.trace_lookup(|| CatalogLookup::Everything);
        let all = self.unresolved.iter().filter_map(|id| self.descriptor(*id));
        all.filter(move |it| it.schema().is_some_and(|schema| self.is_schema_in_database(schema, database)))
    }

    /// Whether a check or foreign key in the schema has this name.
    pub fn has_constraint(&self, schema: SchemaId, name: &str) -> bool {
        self.trace_lookup(|| CatalogLookup::Everything);
        self.constraint_names.range((schema, name.to_owned(), 0)..=(schema, name.to_owned(), u32::MAX)).next().is_some()
    }
}

fn has_unresolved_sql(descriptor: &SharedDescriptor) -> bool {
    descriptor.stored().into_iter().any(|text| text.is_bare() || !text.is_resolved())
        || matches!(descriptor, SharedDescriptor::Routine(routine) if routine.is_unresolved())
}

fn owned_sequence(descriptor: &SharedDescriptor) -> Option<(u32, u32)> {
    let sequence = Sequence::within(descriptor)?;
    Some((sequence.owned_by?.0.0, sequence.id.0))
}

fn unlisted_index_ids(descriptor: &SharedDescriptor) -> impl Iterator<Item = u32> {
    Table::within(descriptor).into_iter().flat_map(|table| {
        let hidden = (!table.has_primary_key()).then_some(table.primary.id);
        let unlisted = table.all_indexes().filter(move |index| index.first_id.is_some() || Some(index.id) == hidden);
        unlisted.map(|index| index.id.0)
    })
}

fn constraint_names(descriptor: &dyn CatalogObject) -> Vec<(SchemaId, String, u32)> {
    let schema = descriptor.schema().unwrap_or_default();
    descriptor.constraints().into_iter().map(|(id, name)| (schema, name.to_owned(), id)).collect()
}

/// Objects by id, and all of them in id order.
impl CatalogView {
    /// The stack that the expressions which tables keep may take.
    pub fn stored_expr_stack(&self) -> StackAllowance {
        self.room
    }

    /// The descriptor with this id, of whatever kind.
    pub fn descriptor(&self, id: u32) -> Option<&SharedDescriptor> {
        self.trace_lookup(|| CatalogLookup::Id(id));
        SharedDescriptor::TAGS.iter().find_map(|tag| self.descriptors.get(&(*tag, id)))
    }

    /// The descriptor with this id, or the one that holds the index or constraint with this id.
    pub fn containing_descriptor(&self, id: u32) -> Option<&SharedDescriptor> {
        self.trace_lookup(|| CatalogLookup::Id(id));
        self.descriptor(self.holders.get(&id).copied().unwrap_or(id))
    }

    /// The greatest id of a descriptor, index or constraint.
    pub fn greatest_id(&self) -> u32 {
        let last_before = |tag: u8| self.descriptors.range(..(tag, 0)).next_back().map(|(key, _)| *key);
        let last = self.descriptors.get_max().map(|(key, _)| *key);
        let of_kinds = std::iter::successors(last, |(tag, _)| last_before(*tag)).map(|(_, id)| id);
        let of_parts = [&self.holders, &self.unlisted_index_ids].into_iter().filter_map(|ids| Some(ids.get_max()?.0));
        of_kinds.chain(of_parts).max().unwrap_or_default()
    }

    /// The descriptor of one kind with this id.
    pub fn get<K: DescriptorKind>(&self, id: u32) -> Option<&Arc<K>> {
        self.trace_lookup(|| CatalogLookup::Id(id));
        self.descriptors.get(&(K::TAG, id)).and_then(K::within)
    }

    /// The descriptors of one kind in all databases.
    pub fn all<K: DescriptorKind>(&self) -> impl Iterator<Item = &Arc<K>> {
        self.trace_lookup(|| CatalogLookup::Everything);
        self.descriptors.range((K::TAG, 0)..=(K::TAG, u32::MAX)).filter_map(|(_, shared)| K::within(shared))
    }

    /// The descriptors of all kinds.
    pub fn descriptors(&self) -> impl Iterator<Item = &SharedDescriptor> {
        self.trace_lookup(|| CatalogLookup::Everything);
        self.descriptors.values()
    }

    /// The database with this id.
    pub fn database(&self, id: DatabaseId) -> Option<&Arc<Database>> {
        self.get(id.0)
    }

    /// The schema with this id; system schemas are not among them.
    pub fn schema(&self, id: SchemaId) -> Option<&Arc<Schema>> {
        self.get(id.0)
    }

    /// The table with this id.
    pub fn table(&self, id: TableId) -> Option<&Arc<Table>> {
        self.get(id.0)
    }

    /// The sequence with this id.
    pub fn sequence(&self, id: SequenceId) -> Option<&Arc<Sequence>> {
        self.get(id.0)
    }

    /// The relation with this id in `pg_class`.
    pub fn relation(&self, oid: u32) -> Option<Relation> {
        match self.containing_descriptor(oid) {
            Some(SharedDescriptor::Table(table)) if table.id.0 == oid => Some(Relation::Table(table.clone())),
            Some(SharedDescriptor::Table(table)) => {
                table.index_by_oid(oid).map(|it| Relation::Index(table.clone(), it.id))
            }
            Some(SharedDescriptor::Sequence(sequence)) => Some(Relation::Sequence(sequence.clone())),
            _ => system::by_oid(oid).map(Relation::Virtual),
        }
    }

    /// The table of the constraint with this id in `pg_constraint`.
    pub fn table_of_constraint(&self, oid: u32) -> Option<&Arc<Table>> {
        self.trace_lookup(|| CatalogLookup::Id(oid));
        self.get(*self.holders.get(&oid)?)
    }

    /// The table of the index with this id, even of one over a hidden row id.
    pub(super) fn table_of_any_index(&self, index: u32) -> Option<&Arc<Table>> {
        let table = self.table_of_constraint(index).or_else(|| self.get(*self.unlisted_index_ids.get(&index)?))?;
        table.index(IndexId(index)).map(|_| table)
    }

    /// The sequences that belong to the columns of a table, in the order of the columns' ids.
    pub fn sequences_owned_by(&self, table: u32) -> impl Iterator<Item = &Arc<Sequence>> {
        self.trace_lookup(|| CatalogLookup::Everything);
        let owned = self.owned_sequences.range((table, 0)..=(table, u32::MAX));
        let mut sequences: Vec<&Arc<Sequence>> = owned.filter_map(|(_, id)| self.get(*id)).collect();
        sequences.indirect_sort_by_key(|sequence| sequence.owned_by);
        sequences.into_iter()
    }

    /// The sequence that belongs to a column.
    pub fn sequence_of(&self, owner: (TableId, ColumnId)) -> Option<&Arc<Sequence>> {
        self.sequences_owned_by(owner.0.0).find(|sequence| sequence.owned_by == Some(owner))
    }

    /// All databases.
    pub fn databases(&self) -> impl Iterator<Item = &Arc<Database>> {
        self.all()
    }

    /// All schemas of a database, without the system schemas.
    pub fn schemas(&self, database: DatabaseId) -> impl Iterator<Item = &Arc<Schema>> {
        self.all::<Schema>().filter(move |schema| schema.database == database)
    }

    /// All tables of all databases.
    pub fn tables(&self) -> impl Iterator<Item = &Arc<Table>> {
        self.all()
    }

    /// All tables of a database.
    pub fn tables_of(&self, database: DatabaseId) -> impl Iterator<Item = &Arc<Table>> {
        self.tables().filter(move |table| self.is_schema_in_database(table.schema, database))
    }

    /// All sequences of all databases.
    pub fn sequences(&self) -> impl Iterator<Item = &Arc<Sequence>> {
        self.all()
    }

    /// All sequences of a database.
    pub fn sequences_of(&self, database: DatabaseId) -> impl Iterator<Item = &Arc<Sequence>> {
        self.sequences().filter(move |sequence| self.is_schema_in_database(sequence.schema, database))
    }

    /// The role with this id.
    pub fn role(&self, id: RoleId) -> Option<&Arc<Role>> {
        self.get(id.0)
    }

    /// All roles.
    pub fn roles(&self) -> impl Iterator<Item = &Arc<Role>> {
        self.all()
    }

    /// Whether a schema belongs to a database.
    pub fn is_schema_in_database(&self, schema: SchemaId, database: DatabaseId) -> bool {
        self.schema(schema).is_some_and(|schema| schema.database == database)
    }
}
