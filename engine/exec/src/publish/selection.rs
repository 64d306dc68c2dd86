//! The tables that the publications of a stream have in one version of the catalog.

use crate::history::table_and_ancestors;
use quorate_planner::catalog::publication::{Publication, PublicationRules};
use quorate_planner::catalog::{CatalogView, DatabaseId, Table, TableId};
use quorate_storage::Span;
use quorate_types::error::{Error, Result, SqlState};
use std::collections::BTreeMap;
use std::sync::Arc;

/// The publications that a consumer has named, each with its id at that time.
pub(super) struct RequestedPublications {
    database: DatabaseId,
    publications: Vec<(String, u32)>,
}

/// A catalog with its published tables.
pub(super) struct PublishedTables {
    pub catalog: Arc<CatalogView>,
    /// Only tables that store rows, by id.
    pub members: BTreeMap<u32, PublishedTableInfo>,
    /// Those of the chosen partitioned tables under whose names rows are sent, by id.
    pub roots: BTreeMap<u32, PublishedTableInfo>,
}

/// A table, and the way in which its rows are published.
#[derive(Clone)]
pub(super) struct PublishedTableInfo {
    pub catalog: Arc<CatalogView>,
    pub table: Arc<Table>,
    pub published: PublicationRules,
}

impl RequestedPublications {
    /// # Errors
    /// 42704 for a name that the newest catalog lacks.
    pub fn new(newest: &CatalogView, database: DatabaseId, names: &[String]) -> Result<RequestedPublications> {
        let find = |name: &String| match newest.publication(database, name) {
            Some(publication) => Ok((name.clone(), publication.id)),
            None => Err(Error::new(SqlState::UNDEFINED_OBJECT, format!("publication \"{name}\" does not exist"))),
        };
        Ok(RequestedPublications { database, publications: names.iter().map(find).collect::<Result<_>>()? })
    }

    /// The published tables of a catalog that store rows.
    pub fn published_tables(&self, catalog: Arc<CatalogView>) -> Result<PublishedTables> {
        let has_rows = |table: &&Arc<Table>| table.partitioning.is_none();
        let tables = Vec::from_iter(catalog.tables_of(self.database).filter(has_rows).map(|table| table.id.0));
        self.published_tables_among(catalog, tables.into_iter())
    }

    /// Like [`RequestedPublications::published_tables`], for some tables, which may be partitioned.
    pub fn published_tables_among(
        &self,
        catalog: Arc<CatalogView>,
        tables: impl Iterator<Item = u32>,
    ) -> Result<PublishedTables> {
        let publications = self.publications(&catalog);
        let (mut members, mut roots) = (BTreeMap::new(), BTreeMap::new());
        for table in tables.filter_map(|id| catalog.table(TableId(id))) {
            let has_rows = table.partitioning.is_none();
            if (has_rows || publications.iter().any(|it| it.published_as_itself(&catalog, table).is_some()))
                && let Some(published) = catalog.publication_rules(&publications, table)?
                && (has_rows || published.table.id == table.id)
            {
                let member = PublishedTableInfo { catalog: catalog.clone(), table: table.clone(), published };
                if has_rows { &mut members } else { &mut roots }.insert(table.id.0, member);
            }
        }
        Ok(PublishedTables { catalog, members, roots })
    }

    /// Like [`RequestedPublications::published_tables`], for one table.
    pub fn published_table(&self, catalog: &Arc<CatalogView>, table: u32) -> Result<Option<PublishedTableInfo>> {
        Ok(self.published_tables_among(catalog.clone(), std::iter::once(table))?.members.remove(&table))
    }

    /// Whether a table stores rows that are published, even if the publications disagree about its columns.
    pub fn includes(&self, catalog: &CatalogView, table: &Arc<Table>) -> bool {
        table.partitioning.is_none()
            && self.publications(catalog).iter().any(|it| it.published_as(catalog, table).is_some())
    }

    /// A name means the publication that has it in the catalog, or else the one that has it now, which publishes nothing from before
    /// it was made.
    fn publications(&self, catalog: &CatalogView) -> Vec<Arc<Publication>> {
        let find = |(name, id): &(String, u32)| {
            catalog.publication(self.database, name).or_else(|| catalog.get::<Publication>(*id)).cloned()
        };
        self.publications.iter().filter_map(find).collect()
    }
}

impl PublishedTables {
    /// The spans of the rows of its tables.
    pub fn spans(&self) -> impl Iterator<Item = Span> {
        self.members.values().map(PublishedTableInfo::span)
    }

    /// Whether a table is the one with the id `above`, or one of its partitions.
    pub fn is_same_or_partition_of(&self, table: &Table, above: u32) -> bool {
        table_and_ancestors(&self.catalog, table).any(|it| it.id.0 == above)
    }
}

impl PublishedTableInfo {
    /// The id of the table under whose name the rows are sent.
    pub fn published_as_id(&self) -> u32 {
        self.published.table.id.0
    }

    /// The ids of the table and of its primary index.
    pub fn table_and_index_id(&self) -> (u32, u32) {
        (self.table.id.0, self.table.primary.id.0)
    }

    /// The span of its rows.
    pub fn span(&self) -> Span {
        crate::catalog::rows_span(&self.table)
    }

    /// Whether another version of the table has the same rows, and sends them under the same name.
    pub fn publishes_same_rows(&self, other: &PublishedTableInfo) -> bool {
        (self.table_and_index_id(), self.published_as_id()) == (other.table_and_index_id(), other.published_as_id())
    }

    /// Whether the table has the types under which its rows are sent, as it has between any two statements.
    pub fn has_published_types(&self) -> bool {
        self.published.columns.iter().all(|sent| sent.column.ty == self.table.columns[sent.place].ty)
    }
}
