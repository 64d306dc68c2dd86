//! The search path, on which names without a schema are found.
//!
//! The session's temporary schema comes first and `pg_catalog` second, unless the path names them; then the schemas of the path.

use super::access::acl::{ObjectClass, Rights};
use super::{
    ActingRole, CatalogView, DatabaseId, Persistence, Relation, RoleId, SchemaId, SharedDescriptor, Table, system,
};
use std::sync::Arc;

/// The name by which each session calls its own temporary schema.
pub const TEMPORARY_SCHEMA: &str = "pg_temp";

impl SchemaId {
    /// In a plan, the temporary schema of a session that has none yet. No schema has this id.
    pub const TEMPORARY: SchemaId = SchemaId(1);
}

/// Where a session looks for names without schema.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SearchPath {
    /// The session's database.
    pub database: DatabaseId,
    /// Names of schemas as in the setting `search_path`, `$user` replaced by the user's name.
    pub schemas: Vec<String>,
    /// The temporary schema that the session made last; it does not exist if that was rolled back.
    pub temporary: Option<SchemaId>,
    /// Names without a schema are not looked for in the temporary one.
    pub skips_temporary: bool,
}

impl SearchPath {
    /// The path of a session without temporary objects.
    pub fn new(database: DatabaseId, schemas: Vec<String>) -> SearchPath {
        SearchPath { database, schemas, temporary: None, skips_temporary: false }
    }
}

impl CatalogView {
    /// Whether a schema is the temporary one of any session.
    pub fn is_temporary(&self, schema: SchemaId) -> bool {
        schema == SchemaId::TEMPORARY || self.schema(schema).is_some_and(|schema| schema.node.is_some())
    }

    /// The session's temporary schema, if it exists.
    pub fn temporary_schema(&self, path: &SearchPath) -> Option<SchemaId> {
        path.temporary.filter(|id| self.schema(*id).is_some())
    }

    /// The tables of a temporary schema that a commit drops or empties.
    pub fn tables_with_on_commit_action(&self, schema: SchemaId) -> impl Iterator<Item = &Arc<Table>> {
        let tables = self
            .child_objects(schema.0)
            .filter_map(|it| if let SharedDescriptor::Table(it) = it { Some(it) } else { None });
        tables.filter(|table| matches!(table.persistence, Persistence::DeleteRows | Persistence::Drop))
    }

    /// The schema that a session means by a name.
    pub fn schema_on_path(&self, path: &SearchPath, name: &str) -> Option<SchemaId> {
        if name == TEMPORARY_SCHEMA { self.temporary_schema(path) } else { self.schema_named(path.database, name) }
    }

    /// The relation that a name means on a search path.
    pub fn resolve(&self, path: &SearchPath, schema: Option<&str>, name: &str) -> Option<Relation> {
        match schema {
            Some(schema) => self.relation_in(self.schema_on_path(path, schema)?, name),
            None => self.path_schemas(path, true).into_iter().find_map(|schema| self.relation_in(schema, name)),
        }
    }

    /// The existing schemas of a search path in order; with `implicit`, also those that it need not name.
    pub fn path_schemas(&self, path: &SearchPath, implicit: bool) -> Vec<SchemaId> {
        let named = || path.schemas.iter().map(String::as_str);
        let unnamed = [TEMPORARY_SCHEMA, system::PG_CATALOG].into_iter();
        let unnamed = unnamed.filter(|name| !path.skips_temporary || *name != TEMPORARY_SCHEMA);
        let unnamed = unnamed.filter(|name| implicit && !named().any(|other| other == *name));
        unnamed.chain(named()).filter_map(|name| self.schema_on_path(path, name)).collect()
    }

    /// The names of the setting `search_path` for a role: `$user` is replaced, and schemas that it may not use are left out.
    pub fn usable_schemas(&self, actor: &ActingRole, database: DatabaseId, names: &[String]) -> Vec<String> {
        let is_usable = |name: &String| {
            let schema = self.schema_named(database, name).filter(|_| !actor.superuser);
            schema.is_none_or(|id| actor.rights_on(self, ObjectClass::Schema, id.0).has(Rights::USAGE))
        };
        names
            .iter()
            .map(|name| if name == "$user" { actor.name.to_string() } else { name.clone() })
            .filter(is_usable)
            .collect()
    }

    /// Whether code that runs as `role` may look names up in a schema that another role has put on the path. That is so for `public`,
    /// which is on the default path anyway, and where only roles that may become `role` can create objects.
    pub fn trusts_schema(&self, role: RoleId, database: DatabaseId, name: &str) -> bool {
        let Some(id) = self.schema_named(database, name).filter(|id| !self.is_temporary(*id)) else { return false };
        let acl = self.acl(ObjectClass::Schema, id.0);
        let creators = acl.0.iter().filter(|item| item.rights.has(Rights::CREATE)).map(|item| item.grantee);
        let mut creators = creators.chain(self.owner(ObjectClass::Schema, id.0));
        name == "public" || creators.all(|creator| self.is_member(creator, role, database))
    }

    /// The schema where CREATE puts objects: the first of the path that exists.
    pub fn current_schema(&self, path: &SearchPath) -> Option<SchemaId> {
        self.path_schemas(path, false).into_iter().next()
    }

    /// The name of that schema; `pg_temp` if that comes first and is yet to be made.
    pub fn current_schema_name(&self, path: &SearchPath) -> Option<&str> {
        path.schemas.iter().find_map(|name| match self.schema_on_path(path, name) {
            Some(id) => self.schema_name(id),
            None => (name == TEMPORARY_SCHEMA).then_some(TEMPORARY_SCHEMA),
        })
    }

    /// Whether the relation is found by its bare name.
    pub fn is_visible(&self, path: &SearchPath, relation: &Relation) -> bool {
        self.resolve(path, None, relation.name()).is_some_and(|found| found.oid() == relation.oid())
    }
}
