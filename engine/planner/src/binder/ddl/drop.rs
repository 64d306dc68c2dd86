//! DROP and TRUNCATE.

use crate::binder::Binder;
use crate::binder::scope::{name_parts, name_span};
use crate::catalog::access::acl::{ObjectClass, Rights};
use crate::catalog::{IndexId, ObjectAddress, Relation, Table, system};
use crate::plan::{Ddl, RequiredPrivilege};
use quorate_types::error::{Error, Result, SqlState};
use sqlparser::ast;
use sqlparser::tokenizer::Span;
use std::sync::Arc;

/// DROP, as far as it is the same for all kinds of objects.
pub(in crate::binder) struct DropRequest<'d> {
    pub(in crate::binder) kind: ast::ObjectType,
    pub(in crate::binder) if_exists: bool,
    pub(in crate::binder) names: &'d [ast::ObjectName],
    pub(in crate::binder) cascade: bool,
}

/// The DROP of the objects with these ids.
pub(in crate::binder) fn drop_objects_ddl(ids: Vec<u32>, cascade: bool) -> Ddl {
    if ids.is_empty() {
        Ddl::Nothing
    } else {
        Ddl::Drop { objects: ids.into_iter().map(ObjectAddress::whole).collect(), cascade }
    }
}

impl Binder<'_> {
    pub(in crate::binder) fn drop(&mut self, drop: &DropRequest<'_>) -> Result<Ddl> {
        let DropRequest { kind, if_exists, names, cascade } = *drop;
        let noun;
        (self.tag, noun) = match kind {
            ast::ObjectType::Table => ("DROP TABLE", "table"),
            ast::ObjectType::Index => ("DROP INDEX", "index"),
            ast::ObjectType::Sequence => ("DROP SEQUENCE", "sequence"),
            ast::ObjectType::View => ("DROP VIEW", "view"),
            ast::ObjectType::MaterializedView => ("DROP MATERIALIZED VIEW", "materialized view"),
            ast::ObjectType::Schema => return self.drop_schemas(if_exists, names, cascade),
            _ => {
                return Err(Error::unsupported(
                    "dropping this kind of object is not supported",
                    "There are none of it.",
                ));
            }
        };
        let ids =
            self.resolve_names_to_drop(names, if_exists, noun, |binder, name| binder.relation_to_drop(noun, name))?;
        Ok(drop_objects_ddl(ids, cascade))
    }

    fn relation_to_drop(&self, kind: &str, name: &ast::ObjectName) -> Result<Option<u32>> {
        let Some(relation) = self.find_relation(name)? else { return Ok(None) };
        if let Relation::Virtual(table) = &relation {
            let message = format!("permission denied: \"{}\" is a system catalog", table.name);
            return self.fail(SqlState::INSUFFICIENT_PRIVILEGE, message, name_span(name));
        }
        if relation.kind() != kind {
            return self.fail_wrong_relation_kind(kind, &relation, name);
        }
        self.require_relation_ddl(&relation, true);
        if let Relation::Index(table, index) = &relation {
            self.refuse_constraint_index(table, *index)?;
        }
        Ok(Some(relation.oid()))
    }

    fn fail_wrong_relation_kind<T>(&self, kind: &str, found: &Relation, name: &ast::ObjectName) -> Result<T> {
        let article = if kind == "index" { "an" } else { "a" };
        let message = format!("\"{}\" is not {article} {kind}", found.name());
        let article = if found.kind() == "index" { "an" } else { "a" };
        let hint = format!("Use DROP {} to remove {article} {}.", found.kind().to_uppercase(), found.kind());
        Err(self.locate_error(Error::new(SqlState::WRONG_OBJECT_TYPE, message).with_hint(hint), name_span(name)))
    }

    /// Resolves each name. A missing object is an error, or a notice with IF EXISTS.
    pub(in crate::binder) fn resolve_names_to_drop<T>(
        &mut self,
        names: &[ast::ObjectName],
        if_exists: bool,
        kind: &str,
        mut find: impl FnMut(&mut Self, &ast::ObjectName) -> Result<Option<T>>,
    ) -> Result<Vec<T>> {
        let mut found = Vec::with_capacity(names.len());
        for name in names {
            if let Some(object) = find(self, name)? {
                found.push(object);
                continue;
            }
            let message = format!("{kind} \"{}\" does not exist", name_parts(name)?.join("."));
            if if_exists {
                self.skip_with_notice(SqlState::SUCCESSFUL_COMPLETION, message);
                continue;
            }
            let state = match kind {
                "table" | "sequence" | "view" | "materialized view" => SqlState::UNDEFINED_TABLE,
                "schema" => SqlState::INVALID_SCHEMA_NAME,
                "database" => SqlState::INVALID_CATALOG_NAME,
                _ => SqlState::UNDEFINED_OBJECT,
            };
            return self.fail(state, message, name_span(name));
        }
        Ok(found)
    }

    fn refuse_constraint_index(&self, table: &Table, id: IndexId) -> Result<()> {
        let Some(index) = table.index(id).filter(|index| index.constraint) else { return Ok(()) };
        let (name, owner) = (&index.name, &table.name);
        let message = format!("cannot drop index {name} because constraint {name} on table {owner} requires it");
        let hint = format!("You can drop constraint {name} on table {owner} instead.");
        Err(Error::new(SqlState::DEPENDENT_OBJECTS_STILL_EXIST, message).with_hint(hint))
    }

    fn drop_schemas(&mut self, if_exists: bool, names: &[ast::ObjectName], cascade: bool) -> Result<Ddl> {
        self.tag = "DROP SCHEMA";
        let database = self.context.path.database;
        let schemas = self.resolve_names_to_drop(names, if_exists, "schema", |binder, name| {
            let bare = binder.bare_name(name)?;
            if system::schema_id(&bare).is_some() {
                let message = format!("cannot drop schema {bare} because it is required by the database system");
                return binder.fail(SqlState::DEPENDENT_OBJECTS_STILL_EXIST, message, name_span(name));
            }
            let id = binder.context.catalog.schema_named(database, &bare);
            if let Some(id) = id {
                binder.require_privilege(RequiredPrivilege::Owner(ObjectClass::Schema, id.0));
            }
            Ok(id.map(|id| id.0))
        })?;
        Ok(drop_objects_ddl(schemas, cascade))
    }

    pub(super) fn drop_database(&mut self, name: &ast::ObjectName, if_exists: bool, force: bool) -> Result<Ddl> {
        self.tag = "DROP DATABASE";
        let mut found =
            self.resolve_names_to_drop(std::slice::from_ref(name), if_exists, "database", |binder, name| {
                let bare = binder.bare_name(name)?;
                Ok(binder.context.catalog.database_named(&bare).cloned())
            })?;
        let Some(database) = found.pop() else { return Ok(Ddl::Nothing) };
        self.require_privilege(RequiredPrivilege::Owner(ObjectClass::Database, database.id.0));
        if database.id == self.context.path.database {
            return Err(Error::new(SqlState::OBJECT_IN_USE, "cannot drop the currently open database"));
        }
        Ok(Ddl::DropDatabase { database, force })
    }

    pub(in crate::binder) fn truncate(&mut self, truncate: &ast::Truncate) -> Result<Ddl> {
        self.tag = "TRUNCATE TABLE";
        let ast::Truncate { table_names, partitions, table: _, if_exists, identity, cascade, on_cluster } = truncate;
        let mut tables: Vec<Arc<Table>> = Vec::with_capacity(table_names.len());
        for ast::TruncateTableTarget { name, only, has_asterisk: _ } in table_names {
            let table = self.table_named(name)?;
            let (class, id) = (ObjectClass::Table, table.id.0);
            self.require_privilege(RequiredPrivilege::Object { class, id, rights: Rights::TRUNCATE, any: false });
            if *only && table.partitioning.is_some() {
                return self.fail(
                    SqlState::WRONG_OBJECT_TYPE,
                    "cannot truncate only a partitioned table".into(),
                    name_span(name),
                );
            }
            for table in self.context.catalog.partition_tree(&table) {
                if tables.iter().all(|known| known.id != table.id) {
                    tables.push(table);
                }
            }
        }
        let span = table_names.first().map_or(Span::empty(), |target| name_span(&target.name));
        let foreign =
            [(partitions.is_some(), "PARTITION"), (*if_exists, "IF EXISTS"), (on_cluster.is_some(), "ON CLUSTER")];
        self.refuse_non_postgres_clauses("TRUNCATE", &foreign, span)?;
        let cascade = matches!(cascade, Some(ast::CascadeOption::Cascade));
        if !cascade {
            self.refuse_referenced(&tables)?;
        }
        let restart_identity = matches!(identity, Some(ast::TruncateIdentityOption::Restart));
        Ok(Ddl::Truncate { tables, restart_identity, cascade })
    }

    fn refuse_referenced(&self, tables: &[Arc<Table>]) -> Result<()> {
        for table in tables {
            let above = self.context.catalog.foreign_keys_to_ancestors(table);
            let outside = table
                .referenced_by
                .iter()
                .chain(&above)
                .find(|reference| tables.iter().all(|t| t.id != reference.child));
            let Some(child) = outside.and_then(|reference| self.context.catalog.table(reference.child)) else {
                continue;
            };
            let message = "cannot truncate a table referenced in a foreign key constraint";
            let detail = format!("Table \"{}\" references \"{}\".", child.name, table.name);
            let hint = format!("Truncate table \"{}\" at the same time, or use TRUNCATE ... CASCADE.", child.name);
            return Err(Error::new(SqlState::FEATURE_NOT_SUPPORTED, message).with_detail(detail).with_hint(hint));
        }
        Ok(())
    }
}
