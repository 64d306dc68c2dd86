//! The tables that the publications of a stream have in one version of the catalog.

use crate::history::lineage;
use quorate_planner::catalog::publication::{Publication, Published};
use quorate_planner::catalog::{CatalogView, DatabaseId, Table};
use quorate_storage::Span;
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::row::TableKey;
use std::collections::BTreeMap;
use std::sync::Arc;

/// The publications that a consumer has named, each with its id at that time.
pub(super) struct Wanted {
    database: DatabaseId,
    publications: Vec<(String, u32)>,
}

/// A catalog with its published tables.
pub(super) struct Selection {
    pub catalog: Arc<CatalogView>,
    /// Only tables that store rows, by id.
    pub members: BTreeMap<u32, Member>,
}

/// A table that stores rows, and the way in which they are published.
pub(super) struct Member {
    pub table: Arc<Table>,
    pub published: Published,
}

impl Wanted {
    /// # Errors
    /// 42704 for a name that the newest catalog lacks.
    pub fn new(newest: &CatalogView, database: DatabaseId, names: &[String]) -> Result<Wanted> {
        let find = |name: &String| match newest.publication(database, name) {
            Some(publication) => Ok((name.clone(), publication.id)),
            None => Err(Error::new(SqlState::UNDEFINED_OBJECT, format!("publication \"{name}\" does not exist"))),
        };
        Ok(Wanted { database, publications: names.iter().map(find).collect::<Result<_>>()? })
    }

    /// The published tables of a catalog. A name means the publication that has it there, or else the one that has it now,
    /// which publishes nothing from before it was made.
    pub fn select(&self, catalog: Arc<CatalogView>) -> Result<Selection> {
        let find = |(name, id): &(String, u32)| {
            catalog.publication(self.database, name).or_else(|| catalog.get::<Publication>(*id)).cloned()
        };
        let publications: Vec<Arc<Publication>> = self.publications.iter().filter_map(find).collect();
        let mut members = BTreeMap::new();
        for table in catalog.tables().filter(|it| it.partitioning.is_none() && catalog.is_in(it.schema, self.database))
        {
            if let Some(published) = catalog.published(&publications, table)? {
                members.insert(table.id.0, Member { table: table.clone(), published });
            }
        }
        Ok(Selection { catalog, members })
    }
}

impl Selection {
    /// The spans of the rows of its tables.
    pub fn spans(&self) -> impl Iterator<Item = Span> {
        self.members.values().map(|member| TableKey::span(member.table.id.0, member.table.primary.id.0))
    }

    /// Whether a table is the one with the id `above`, or one of its partitions.
    pub fn is_within(&self, table: &Table, above: u32) -> bool {
        lineage(&self.catalog, table).any(|it| it.id.0 == above)
    }
}

impl Member {
    /// The id of the table under whose name the rows are sent.
    pub fn target(&self) -> u32 {
        self.published.table.id.0
    }
}
