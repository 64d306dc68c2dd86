//! Replica identities: the columns by which a subscriber finds the row of an update or a delete.
//!
//! PostgreSQL refuses these writes if a publication cannot name their rows. Here the history has every old row, so the
//! table has the identity FULL instead, for as long as a publication needs that.
//!
//! Invariant: no write is refused because of an identity or a publication, and none does more work because of an identity.

use crate::catalog::codec::tagged;
use crate::catalog::publication::PublishedTableRef;
use crate::catalog::{CatalogView, Index, Table};
use std::sync::Arc;

/// REPLICA IDENTITY.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum ReplicaIdentity {
    /// The primary key.
    #[default]
    Default,
    /// All columns that are sent.
    Full,
    Nothing,
    /// The index that has [`Index::is_identity`]. The mark is on the index because its id and name change.
    Index,
}

tagged! { enum ReplicaIdentity { 0 Default, 1 Full, 2 Nothing, 3 Index } }

impl ReplicaIdentity {
    /// The identity's letter in `pg_class.relreplident`.
    pub fn letter(self) -> char {
        match self {
            ReplicaIdentity::Default => 'd',
            ReplicaIdentity::Full => 'f',
            ReplicaIdentity::Nothing => 'n',
            ReplicaIdentity::Index => 'i',
        }
    }

    /// The index of a table that it stands for.
    pub fn index(self, table: &Table) -> Option<&Index> {
        match self {
            ReplicaIdentity::Default => table.primary_key().filter(|index| index.is_always_unique()),
            ReplicaIdentity::Index => {
                table.all_indexes().find(|it| it.is_identity && it.ready && it.is_always_unique())
            }
            ReplicaIdentity::Full | ReplicaIdentity::Nothing => None,
        }
    }
}

impl Table {
    /// Sets the declared identity, with the name of its index.
    pub fn set_identity(&mut self, identity: ReplicaIdentity, index: Option<&str>) {
        self.identity = identity;
        for own in std::iter::once(&mut self.primary).chain(&mut self.indexes) {
            own.is_identity = Some(own.name.as_str()) == index;
        }
    }
}

impl PublishedTableRef<'_> {
    /// Whether the table's declared identity is an index, all of whose keys are sent.
    pub(in crate::catalog) fn has_identity(&self) -> bool {
        let is_sent = |id| self.table.column(id).is_some_and(|column| self.publishes_column(column));
        self.table.identity.index(self.table).is_some_and(|index| index.columns.iter().all(|key| is_sent(key.column)))
    }
}

impl CatalogView {
    /// The identity in effect: the declared one, unless some publication could not name the table's rows by that.
    pub fn replica_identity(&self, table: &Arc<Table>) -> ReplicaIdentity {
        let publications = self.schema(table.schema).into_iter().flat_map(|it| self.publications(it.database));
        let mut sources =
            publications.filter(|it| it.needs_replica_identity()).filter_map(|it| it.published_as_itself(self, table));
        if sources.all(|source| source.has_identity()) { table.identity } else { ReplicaIdentity::Full }
    }
}
