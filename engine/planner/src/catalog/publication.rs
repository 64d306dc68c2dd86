//! Publications: which changes of which tables logical replication sends.
//!
//! A publication holds its entries, so adding a table leaves that table's descriptor and its writers alone. The stream
//! asks [`CatalogView::publication_rules`] and the system tables ask [`CatalogView::published_tables`]; both rest on
//! [`Publication::published_as`].
//!
//! Invariant: a column that a column list leaves out is never among the published ones, not even as part of a key.

use super::access::acl::ObjectClass;
use super::codec::tagged;
use super::{
    CatalogObject, CatalogView, Column, ColumnId, DatabaseId, Dependency, DependencyKind, NameKind, ObjectAddress,
    ObjectName, Persistence, SchemaId, SharedDescriptor, StoredSql, Table, TableId,
};
use quorate_types::error::{Error, Result};
use std::sync::Arc;

/// A publication.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Publication {
    /// 0 until the executor gives it one, as are the ids of new entries.
    pub id: u32,
    pub database: DatabaseId,
    pub name: String,
    /// FOR ALL TABLES; it has no entries then.
    pub all_tables: bool,
    pub operations: Vec<PublishedOperation>,
    /// `publish_via_partition_root`: the rows of partitions are sent as those of the highest table that it includes.
    pub via_root: bool,
    pub tables: Vec<ListedTable>,
    pub schemas: Vec<ListedSchema>,
}

tagged! {
    struct Publication { 1 id, 2 database, 3 name, 4 all_tables, 5 operations, 6 via_root, 7 tables, 8 schemas }
}

/// A kind of change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PublishedOperation {
    Insert,
    Update,
    Delete,
    Truncate,
}

tagged! { enum PublishedOperation { 0 Insert, 1 Update, 2 Delete, 3 Truncate } }

impl PublishedOperation {
    pub const ALL: [PublishedOperation; 4] = [
        PublishedOperation::Insert,
        PublishedOperation::Update,
        PublishedOperation::Delete,
        PublishedOperation::Truncate,
    ];

    /// The operation's word in the option `publish`.
    pub fn name(self) -> &'static str {
        match self {
            PublishedOperation::Insert => "insert",
            PublishedOperation::Update => "update",
            PublishedOperation::Delete => "delete",
            PublishedOperation::Truncate => "truncate",
        }
    }
}

/// The entry of a table: a row of `pg_publication_rel`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ListedTable {
    pub id: u32,
    pub table: TableId,
    /// The column list, ascending; empty without one.
    pub columns: Vec<ColumnId>,
    /// The row filter, over the columns of `table`. It names nothing else that users made.
    pub filter: Option<StoredSql>,
}

tagged! { struct ListedTable { 1 id, 2 table, 3 columns, 4 filter } }

/// The entry of a schema: a row of `pg_publication_namespace`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ListedSchema {
    pub id: u32,
    pub schema: SchemaId,
}

tagged! { struct ListedSchema { 1 id, 2 schema } }

impl CatalogObject for Publication {
    fn id(&self) -> u32 {
        self.id
    }

    fn noun(&self) -> &'static str {
        "publication"
    }

    fn class(&self) -> Option<ObjectClass> {
        Some(ObjectClass::Publication)
    }

    fn name(&self) -> ObjectName {
        ObjectName::new(NameKind::Publication, self.database.0, &self.name)
    }

    fn set_name(&mut self, name: ObjectName) {
        (self.database, self.name) = (DatabaseId(name.parent), name.text);
    }

    fn entries(&self) -> Vec<u32> {
        self.tables.iter().map(|entry| entry.id).chain(self.schemas.iter().map(|entry| entry.id)).collect()
    }

    fn remove(&mut self, part: ObjectAddress) {
        self.tables.retain(|entry| entry.id != part.id);
        self.schemas.retain(|entry| entry.id != part.id);
    }

    fn texts(&self) -> Vec<&str> {
        self.tables.iter().flat_map(|entry| &entry.filter).map(StoredSql::original_text).collect()
    }

    fn uses(&self, _catalog: &CatalogView) -> Vec<Dependency> {
        let auto = |user, used| ObjectAddress::whole(user).uses(ObjectAddress::whole(used), DependencyKind::Auto);
        let mut edges = vec![auto(self.id, self.database.0)];
        edges.extend(self.schemas.iter().map(|entry| auto(entry.id, entry.schema.0)));
        for entry in &self.tables {
            let mut columns = entry.filter.as_ref().map(StoredSql::columns).unwrap_or_default();
            columns.retain(|column| !entry.columns.contains(column));
            columns.extend(&entry.columns);
            let uses = |column| {
                ObjectAddress::whole(entry.id)
                    .uses(ObjectAddress::column(entry.table.0, column), DependencyKind::Normal)
            };
            edges.push(auto(entry.id, entry.table.0));
            edges.extend(columns.into_iter().map(uses));
        }
        edges
    }
}

/// The table under which a publication sends rows.
#[derive(Clone, Copy, Debug)]
pub struct PublishedTableRef<'c> {
    pub table: &'c Arc<Table>,
    /// The table's entry, unless all its rows and columns are published for another reason.
    pub entry: Option<&'c ListedTable>,
}

impl PublishedTableRef<'_> {
    /// Whether a column of the table is sent. As in PostgreSQL, the subscriber computes generated ones itself.
    pub fn publishes_column(&self, column: &Column) -> bool {
        let is_listed = |entry: &ListedTable| entry.columns.is_empty() || entry.columns.contains(&column.id);
        !column.hidden && !column.generated && self.entry.is_none_or(is_listed)
    }
}

impl Publication {
    /// The entry of a table.
    pub fn entry_of(&self, table: TableId) -> Option<&ListedTable> {
        self.tables.iter().find(|entry| entry.table == table)
    }

    /// Whether it has an entry for a schema.
    pub fn has_schema(&self, schema: SchemaId) -> bool {
        self.schemas.iter().any(|entry| entry.schema == schema)
    }

    /// Whether it sends changes that must find a row.
    pub fn needs_replica_identity(&self) -> bool {
        self.operations
            .iter()
            .any(|operation| matches!(operation, PublishedOperation::Update | PublishedOperation::Delete))
    }

    /// The table under which it sends the rows of `table`; `None` if it does not send them.
    pub fn published_as<'c>(
        &'c self,
        catalog: &'c CatalogView,
        table: &'c Arc<Table>,
    ) -> Option<PublishedTableRef<'c>> {
        if !catalog.is_publishable(table) || !catalog.is_schema_in_database(table.schema, self.database) {
            return None;
        }
        let is_whole = |table: &Table| self.all_tables || self.has_schema(table.schema);
        let is_included =
            |it: &&Arc<Table>| catalog.is_publishable(it) && (is_whole(it) || self.entry_of(it.id).is_some());
        let highest = std::iter::once(table).chain(catalog.ancestors(table)).filter(is_included).last()?;
        let table = if self.via_root { highest } else { table };
        Some(PublishedTableRef { table, entry: self.entry_of(table.id).filter(|_| !is_whole(table)) })
    }

    /// Like [`Publication::published_as`], if rows are sent under the name of this very table.
    pub fn published_as_itself<'c>(
        &'c self,
        catalog: &'c CatalogView,
        table: &'c Arc<Table>,
    ) -> Option<PublishedTableRef<'c>> {
        let has_rows = self.via_root || table.partitioning.is_none();
        self.published_as(catalog, table).filter(|source| has_rows && source.table.id == table.id)
    }
}

/// How a set of publications sends the changes of a table that stores rows.
#[derive(Clone, Debug)]
pub struct PublicationRules {
    /// The table under which they are sent: itself, or one above it.
    pub table: Arc<Table>,
    /// The columns that are sent, in order.
    pub columns: Vec<PublishedColumn>,
    /// The letter of the replica identity, as in `pg_class.relreplident`.
    pub identity: char,
    /// The operations that are sent, each with its row filters.
    operations: Vec<(PublishedOperation, Vec<StoredSql>)>,
}

/// A column that is sent.
#[derive(Clone, Debug)]
pub struct PublishedColumn {
    /// The column of [`PublicationRules::table`].
    pub column: Column,
    /// The column's position in the table that stores the rows.
    pub place: usize,
    /// Whether it is part of the replica identity.
    pub is_key: bool,
}

impl PublicationRules {
    /// Whether changes of this kind are sent.
    pub fn publishes(&self, operation: PublishedOperation) -> bool {
        self.operations.iter().any(|(own, _)| *own == operation)
    }

    /// Conditions over a row of the table that stores the rows. A row is sent if there is none, or one is true.
    pub fn filters(&self, operation: PublishedOperation) -> &[StoredSql] {
        self.operations.iter().find(|(own, _)| *own == operation).map_or(&[], |(_, filters)| filters)
    }
}

impl CatalogView {
    /// The publication of this name.
    pub fn publication(&self, database: DatabaseId, name: &str) -> Option<&Arc<Publication>> {
        self.get(self.id_named(NameKind::Publication, database.0, name)?)
    }

    /// The publications of a database, by name.
    pub fn publications(&self, database: DatabaseId) -> impl Iterator<Item = &Arc<Publication>> {
        self.ids_in(NameKind::Publication, database.0).filter_map(|id| self.get(id))
    }

    /// The publication that has an entry with this id.
    pub fn publication_of_entry(&self, id: u32) -> Option<&Arc<Publication>> {
        match self.containing_descriptor(id)? {
            SharedDescriptor::Publication(publication) if publication.id != id => Some(publication),
            _ => None,
        }
    }

    /// Whether a table can be part of a publication.
    pub fn is_publishable(&self, table: &Table) -> bool {
        table.view.is_none() && table.persistence == Persistence::Plain && !self.is_temporary(table.schema)
    }

    /// Whether any publication sends the rows of a table.
    pub fn is_published(&self, table: &Arc<Table>) -> bool {
        let mut publications = self.schema(table.schema).into_iter().flat_map(|it| self.publications(it.database));
        publications.any(|publication| publication.published_as(self, table).is_some())
    }

    /// The tables under whose names a publication sends rows, by id.
    pub fn published_tables<'c>(&'c self, publication: &'c Publication) -> impl Iterator<Item = PublishedTableRef<'c>> {
        self.tables().filter_map(move |table| publication.published_as_itself(self, table))
    }

    /// How these publications send the changes of a table that stores rows; `None` if they do not.
    ///
    /// As in PostgreSQL, the highest table that any of them names wins, and the operations of all count. Only those that
    /// name that table have a say in its columns and filters.
    ///
    /// # Errors
    /// 0A000 if their column lists differ.
    pub fn publication_rules(
        &self,
        publications: &[Arc<Publication>],
        table: &Arc<Table>,
    ) -> Result<Option<PublicationRules>> {
        let all: Vec<(&Publication, PublishedTableRef<'_>)> =
            publications.iter().filter_map(|it| Some((it.as_ref(), it.published_as(self, table)?))).collect();
        let highest = all.iter().map(|(_, source)| *source).min_by_key(|it| self.ancestors(it.table).count());
        let Some(source) = highest else { return Ok(None) };
        let shown = source.table;
        let deciding = || all.iter().filter(|(_, other)| other.table.id == shown.id);
        if deciding()
            .any(|(_, other)| shown.columns.iter().any(|it| other.publishes_column(it) != source.publishes_column(it)))
        {
            let name = format!("{}.{}", self.schema_name(shown.schema).unwrap_or_default(), shown.name);
            let message = format!("cannot use different column lists for table \"{name}\" in different publications");
            return Err(Error::unsupported(message, "Give it the same columns in each."));
        }
        let filters = |operation: PublishedOperation| {
            let sending = deciding().filter(|(publication, _)| publication.operations.contains(&operation));
            let own = |filter: &StoredSql| filter.remap_columns(&|id| table.corresponding_column(shown, id));
            let filters: Option<Vec<StoredSql>> = sending.map(|(_, it)| it.entry?.filter.as_ref().map(own)).collect();
            (operation, filters.filter(|_| operation != PublishedOperation::Truncate).unwrap_or_default())
        };
        let is_sent = |operation: &PublishedOperation| all.iter().any(|(it, _)| it.operations.contains(operation));
        let operations = PublishedOperation::ALL.into_iter().filter(is_sent).map(filters).collect();

        // A publication of a lower table can add operations to a table whose own publications need no identity.
        let is_lacking = all.iter().any(|(it, _)| it.needs_replica_identity()) && !source.has_identity();
        let identity = if is_lacking { super::ReplicaIdentity::Full } else { self.replica_identity(shown) };
        let key = identity.index(shown);
        let published = |column: &Column| {
            let is_key = identity == super::ReplicaIdentity::Full
                || key.is_some_and(|index| index.columns.iter().any(|key| key.column == column.id));
            let place = table.column_position(table.corresponding_column(shown, column.id));
            let place = place.ok_or_else(|| Error::internal("a partition does not fit its parent"))?;
            Ok(PublishedColumn { column: column.clone(), place, is_key })
        };
        let columns =
            shown.columns.iter().filter(|it| source.publishes_column(it)).map(published).collect::<Result<_>>()?;
        Ok(Some(PublicationRules { table: shown.clone(), columns, identity: identity.letter(), operations }))
    }
}
