//! Finds the objects of a catalog by their names.

use super::{CatalogView, Relation};
use crate::catalog::access::role::Role;
use crate::catalog::basis::CatalogLookup;
use crate::catalog::descriptor::{Database, DatabaseId, SchemaId};
use crate::catalog::kind::NameKind;
use crate::catalog::{SearchPath, system};
use quorate_types::identifier::{MAX_NAME_BYTES, truncate_name};
use std::sync::Arc;

impl CatalogView {
    /// The id of the object with this name in a schema or database (or 0). A long name that was not cut, as in a string
    /// or at a login, also finds the object with its first 63 bytes.
    pub fn id_named(&self, kind: NameKind, parent: u32, name: &str) -> Option<u32> {
        self.trace_lookup(|| CatalogLookup::Name(kind, parent, name.to_owned()));
        let found = self.names.get(&(kind, parent))?.get(name).copied();
        // The name of a routine ends with its argument types.
        let is_long = name.len() > MAX_NAME_BYTES && kind != NameKind::Routine;
        found.or_else(|| is_long.then(|| self.id_named(kind, parent, truncate_name(name)))?)
    }

    /// The ids of the routines with this name in a schema. A long name is cut as in [`CatalogView::id_named`].
    pub(in crate::catalog) fn overloads(&self, schema: u32, name: &str) -> Vec<u32> {
        self.trace_lookup(|| CatalogLookup::Overloads(schema, name.to_owned()));
        let names = self.names.get(&(NameKind::Routine, schema)).into_iter();
        let found: Vec<u32> = names
            .flat_map(|names| names.range(format!("{name}\0")..format!("{name}\u{1}")))
            .map(|(_, id)| *id)
            .collect();
        if found.is_empty() && name.len() > MAX_NAME_BYTES {
            self.overloads(schema, truncate_name(name))
        } else {
            found
        }
    }

    /// The database of this name.
    pub fn database_named(&self, name: &str) -> Option<&Arc<Database>> {
        self.get(self.id_named(NameKind::Database, 0, name)?)
    }

    /// The role of this name.
    pub fn role_named(&self, name: &str) -> Option<&Arc<Role>> {
        self.get(self.id_named(NameKind::Role, 0, name)?)
    }

    /// The id of a schema of a database, system schemas included.
    pub fn schema_named(&self, database: DatabaseId, name: &str) -> Option<SchemaId> {
        match system::schema_id(name) {
            Some(id) => Some(id),
            None => self.id_named(NameKind::Schema, database.0, name).map(SchemaId),
        }
    }

    /// The name of a schema, system schemas included.
    pub fn schema_name(&self, id: SchemaId) -> Option<&str> {
        match system::schema_name(id) {
            Some(name) => Some(name),
            None => self.schema(id).map(|schema| schema.name.as_str()),
        }
    }

    /// The relation of this name in this schema.
    pub fn relation_in(&self, schema: SchemaId, name: &str) -> Option<Relation> {
        if system::schema_name(schema).is_some() {
            return system::by_name(schema, name).map(Relation::Virtual);
        }
        self.relation(self.id_named(NameKind::Relation, schema.0, name)?)
    }

    /// The table, view or sequence whose name is most like `name`, for hints.
    pub fn closest_relation(&self, path: &SearchPath, name: &str) -> Option<String> {
        let schemas = self.path_schemas(path, true);
        let mut candidates: Vec<&str> = system::names_of(system::PG_CATALOG_ID).collect();
        for own in schemas.iter().filter_map(|schema| self.names.get(&(NameKind::Relation, schema.0))) {
            let named = own.iter().filter(|(_, id)| !self.holders.contains_key(*id));
            candidates.extend(named.map(|(name, _)| name.as_str()));
        }
        crate::catalog::closest_name(name, candidates).map(str::to_string)
    }
}
