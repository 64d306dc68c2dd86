//! DROP and TRUNCATE.

use super::Binder;
use super::scope::{name_parts, name_span};
use crate::catalog::acl::{ObjectClass, Rights};
use crate::catalog::{IndexId, Relation, Table, system};
use crate::plan::{Ddl, Need};
use quorate_types::error::{Error, Result, SqlState};
use sqlparser::ast;
use sqlparser::tokenizer::Span;
use std::sync::Arc;

/// DROP, as far as it is the same for all kinds of objects.
pub(super) struct Drop<'d> {
    pub(super) kind: ast::ObjectType,
    pub(super) if_exists: bool,
    pub(super) names: &'d [ast::ObjectName],
    pub(super) cascade: bool,
}

impl Binder<'_> {
    pub(super) fn drop(&mut self, drop: &Drop<'_>) -> Result<Ddl> {
        let Drop { kind, if_exists, names, cascade } = *drop;
        match kind {
            ast::ObjectType::Table => {
                self.tag = "DROP TABLE";
                let tables =
                    self.each(names, if_exists, "table", |binder, name| match binder.find_relation(name)? {
                        Some(relation @ Relation::Table(_)) => {
                            binder.need_relation(&relation, true);
                            let Relation::Table(table) = relation else { return Ok(None) };
                            Ok(Some(table))
                        }
                        Some(other) => binder.not_a("table", &other, name),
                        None => Ok(None),
                    })?;
                Ok(if tables.is_empty() { Ddl::Nothing } else { Ddl::DropTables { tables, cascade } })
            }
            ast::ObjectType::Index => {
                self.tag = "DROP INDEX";
                let indexes = self.each(names, if_exists, "index", |binder, name| binder.index_named(name))?;
                for (table, id) in &indexes {
                    self.refuse_constraint_index(table, *id)?;
                }
                Ok(if indexes.is_empty() { Ddl::Nothing } else { Ddl::DropIndexes { indexes, cascade } })
            }
            ast::ObjectType::Sequence => {
                self.tag = "DROP SEQUENCE";
                let sequences =
                    self.each(names, if_exists, "sequence", |binder, name| match binder.find_relation(name)? {
                        Some(relation @ Relation::Sequence(_)) => {
                            binder.need_relation(&relation, true);
                            let Relation::Sequence(sequence) = relation else { return Ok(None) };
                            Ok(Some(sequence))
                        }
                        Some(other) => binder.not_a("sequence", &other, name),
                        None => Ok(None),
                    })?;
                Ok(if sequences.is_empty() { Ddl::Nothing } else { Ddl::DropSequences { sequences, cascade } })
            }
            ast::ObjectType::Schema => self.drop_schemas(if_exists, names, cascade),
            ast::ObjectType::Database => self.drop_database(if_exists, names),
            ast::ObjectType::View | ast::ObjectType::MaterializedView => {
                self.tag = "DROP VIEW";
                self.each(names, if_exists, "view", |binder, name| match binder.find_relation(name)? {
                    Some(other) => binder.not_a("view", &other, name),
                    None => Ok(None::<()>),
                })?;
                Ok(Ddl::Nothing)
            }
            _ => Err(Error::unsupported("dropping this kind of object is not supported", "There are none of it.")),
        }
    }

    fn index_named(&self, name: &ast::ObjectName) -> Result<Option<(Arc<Table>, IndexId)>> {
        match self.find_relation(name)? {
            Some(Relation::Index(table, index)) => {
                self.need_relation(&Relation::Index(table.clone(), index), true);
                Ok(Some((table, index)))
            }
            Some(other) => self.not_a("index", &other, name),
            None => Ok(None),
        }
    }

    fn not_a<T>(&self, kind: &str, found: &Relation, name: &ast::ObjectName) -> Result<T> {
        let article = if kind == "index" { "an" } else { "a" };
        let message = format!("\"{}\" is not {article} {kind}", found.name());
        let article = if found.kind() == "index" { "an" } else { "a" };
        let hint = format!("Use DROP {} to remove {article} {}.", found.kind().to_uppercase(), found.kind());
        Err(self.at(Error::new(SqlState::WRONG_OBJECT_TYPE, message).with_hint(hint), name_span(name)))
    }

    /// Finds each name; what is missing is an error, or a notice with IF EXISTS.
    fn each<T>(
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
                self.skip(SqlState::SUCCESSFUL_COMPLETION, message);
                continue;
            }
            let state = match kind {
                "table" | "sequence" | "view" => SqlState::UNDEFINED_TABLE,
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
        let schemas = self.each(names, if_exists, "schema", |binder, name| {
            let bare = binder.bare_name(name)?;
            if system::schema_id(&bare).is_some() {
                let message = format!("cannot drop schema {bare} because it is required by the database system");
                return binder.fail(SqlState::DEPENDENT_OBJECTS_STILL_EXIST, message, name_span(name));
            }
            let id = binder.context.catalog.schema_named(database, &bare);
            if let Some(id) = id {
                binder.need(Need::Owner(ObjectClass::Schema, id.0));
            }
            Ok(id.and_then(|id| binder.context.catalog.schema(id).cloned()))
        })?;
        Ok(if schemas.is_empty() { Ddl::Nothing } else { Ddl::DropSchemas { schemas, cascade } })
    }

    fn drop_database(&mut self, if_exists: bool, names: &[ast::ObjectName]) -> Result<Ddl> {
        self.tag = "DROP DATABASE";
        let mut found = self.each(names, if_exists, "database", |binder, name| {
            let bare = binder.bare_name(name)?;
            Ok(binder.context.catalog.database_named(&bare).cloned())
        })?;
        let Some(database) = found.pop() else { return Ok(Ddl::Nothing) };
        self.need(Need::Owner(ObjectClass::Database, database.id.0));
        if database.id == self.context.path.database {
            return Err(Error::new(SqlState::OBJECT_IN_USE, "cannot drop the currently open database"));
        }
        Ok(Ddl::DropDatabase { database })
    }

    pub(super) fn truncate(&mut self, truncate: &ast::Truncate) -> Result<Ddl> {
        self.tag = "TRUNCATE TABLE";
        let ast::Truncate { table_names, partitions, table: _, if_exists, identity, cascade, on_cluster } = truncate;
        let mut tables: Vec<Arc<Table>> = Vec::with_capacity(table_names.len());
        // ONLY and `*`: there are no tables that inherit.
        for ast::TruncateTableTarget { name, only: _, has_asterisk: _ } in table_names {
            let table = self.table_named(name)?;
            let (class, id) = (ObjectClass::Table, table.id.0);
            self.need(Need::Object { class, id, rights: Rights::TRUNCATE, any: false });
            if tables.iter().all(|known| known.id != table.id) {
                tables.push(table);
            }
        }
        let span = table_names.first().map_or(Span::empty(), |target| name_span(&target.name));
        let foreign =
            [(partitions.is_some(), "PARTITION"), (*if_exists, "IF EXISTS"), (on_cluster.is_some(), "ON CLUSTER")];
        self.refuse_foreign("TRUNCATE", &foreign, span)?;
        let cascade = matches!(cascade, Some(ast::CascadeOption::Cascade));
        if !cascade {
            self.refuse_referenced(&tables)?;
        }
        let restart_identity = matches!(identity, Some(ast::TruncateIdentityOption::Restart));
        Ok(Ddl::Truncate { tables, restart_identity, cascade })
    }

    fn refuse_referenced(&self, tables: &[Arc<Table>]) -> Result<()> {
        for table in tables {
            let outside = table.referenced_by.iter().find(|reference| tables.iter().all(|t| t.id != reference.child));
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
