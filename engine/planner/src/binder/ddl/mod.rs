//! Binds DDL. This file dispatches the statements, and binds those about schemas and databases.
//!
//! ```text
//!   relations     table/, indexes/, sequence.rs
//!   other kinds   database.rs, user_type.rs, domain.rs, extension.rs, collation.rs, statistics.rs
//!   replication   publication.rs, publication_entry.rs
//!   any object    drop.rs (DROP and TRUNCATE), comment.rs
//!   no effect     tuning.rs (VACUUM, CLUSTER, CHECKPOINT), drop_uncreatable.rs (DROP IF EXISTS of kinds that cannot be created)
//! ```
//! **Accepted without effect**, because there is nothing here that they could change: storage hints (UNLOGGED, fillfactor and
//! the like, SET STORAGE, STATISTICS and COMPRESSION, TABLESPACE pg_default), CONCURRENTLY,
//! NO INHERIT, and the template of an empty database.
//!
//! Invariant: patterns over sqlparser's tree name every field, so that a new one does not compile until it is handled.

mod collation;
mod comment;
pub(super) mod database;
mod domain;
pub(super) mod drop;
mod drop_uncreatable;
pub(super) mod extension;
pub(super) mod indexes;
mod publication;
mod publication_entry;
mod sequence;
mod statistics;
pub(super) mod table;
mod tuning;
mod user_type;

use super::access::role_spec;
use super::scope::{ident, name_span};
use super::{Binder, BoundPlan};
use crate::catalog::access::acl::{ObjectClass, Rights};
use crate::catalog::{Relation, SchemaId, system};
use crate::parser::{DdlStatement, ObjectChange, RoleSpec};
use crate::plan::{Ddl, RequiredPrivilege};
use drop::DropRequest;
use quorate_types::error::{Error, Result, SqlState};
use sqlparser::ast::{self, Statement as S};
use sqlparser::tokenizer::Span;

impl Binder<'_> {
    pub(super) fn ddl(&mut self, statement: &ast::Statement) -> Result<BoundPlan> {
        let ddl = match statement {
            S::CreateTable(create) => return self.create_any_table(create, &[]),
            S::CreateIndex(create) => super::partition::extend_index_to_partitions(self.create_index(create)?)?,
            S::CreateSchema { schema_name, or_replace, if_not_exists, with, options, default_collate_spec, clone } => {
                let foreign = [
                    (*or_replace, "OR REPLACE"),
                    (with.is_some() || options.is_some(), "an option"),
                    (default_collate_spec.is_some(), "DEFAULT COLLATE"),
                    (clone.is_some(), "CLONE"),
                ];
                self.refuse_non_postgres_clauses("CREATE SCHEMA", &foreign, Span::empty())?;
                self.create_schema(schema_name, *if_not_exists)?
            }
            S::AlterSchema(alter) => self.alter_schema(alter)?,
            S::CreateSequence { temporary, if_not_exists, name, sequence_options } => {
                self.create_sequence(name, *temporary, *if_not_exists, sequence_options)?
            }
            S::Drop { object_type, if_exists, names, cascade, restrict: _, purge, temporary, table } => {
                let span = names.first().map_or(Span::empty(), name_span);
                self.refuse_if(*temporary, "DROP TEMPORARY", "Leave TEMPORARY out.", span)?;
                self.refuse_non_postgres_clauses("DROP", &[(*purge, "PURGE"), (table.is_some(), "ON")], span)?;
                self.drop(&DropRequest { kind: *object_type, if_exists: *if_exists, names, cascade: *cascade })?
            }
            S::Truncate(truncate) => self.truncate(truncate)?,
            _ => {
                return Err(Error::unsupported(
                    "this statement is not supported",
                    "docs/sql.md lists what is supported.",
                ));
            }
        };
        Ok(BoundPlan::Ddl(Box::new(ddl), None))
    }

    /// DDL that our own parser has read.
    pub(super) fn bind_ddl_statement(&mut self, definition: &DdlStatement) -> Result<BoundPlan> {
        let ddl = match definition {
            DdlStatement::CreateTable { create, likes } => return self.create_any_table(create, likes),
            DdlStatement::CreateSchema { schema, elements } => match self.ddl(schema)? {
                BoundPlan::Ddl(schema, None) if !matches!(*schema, Ddl::Nothing) => {
                    Ddl::SchemaWith { schema, elements: elements.clone() }
                }
                _ => {
                    let message = "CREATE SCHEMA IF NOT EXISTS cannot include schema elements";
                    return Err(Error::new(SqlState::FEATURE_NOT_SUPPORTED, message));
                }
            },
            DdlStatement::Routine(statement) => return self.routine_statement(statement),
            DdlStatement::CreateView(create) => return self.create_view(create),
            DdlStatement::Refresh(refresh) => return self.refresh(refresh),
            DdlStatement::Partition(statement) => self.partition_statement(statement)?,
            DdlStatement::AlterTable { kind, name, if_exists, only, actions } => {
                let ddl = self.alter_table(kind, name, *if_exists, actions)?;
                self.alter_partitions(ddl, actions, *only)?
            }
            DdlStatement::AlterSequence { name, if_exists, clauses } => {
                self.alter_sequence(name, *if_exists, clauses)?
            }
            DdlStatement::AlterRelation { kind, name, if_exists, change } => {
                self.alter_relation(kind, name, *if_exists, change)?
            }
            DdlStatement::AlterDatabase { name, change } => self.alter_database(name, change)?,
            DdlStatement::DatabaseOptions { name, options } => self.alter_database_options(name, options)?,
            DdlStatement::CreateDatabase { name, if_not_exists, options } => {
                self.create_database(name, *if_not_exists, options)?
            }
            DdlStatement::Type(statement) => self.type_statement(statement)?,
            DdlStatement::Policy(statement) => self.policy_statement(statement)?,
            DdlStatement::DropDatabase { name, if_exists, force } => self.drop_database(name, *if_exists, *force)?,
            DdlStatement::Undo { id, skip_changed } => self.undo(id.as_deref(), *skip_changed)?,
            DdlStatement::Undrop { name, new_name } => self.undrop(name, new_name.as_ref())?,
            DdlStatement::Collation(statement) => self.collation_statement(statement)?,
            DdlStatement::Extension(statement) => self.extension_statement(statement)?,
            DdlStatement::Publication(statement) => self.publication_statement(statement)?,
            DdlStatement::Reindex { name, of_table, concurrently } => {
                let ddl = self.reindex(name, *of_table)?;
                if *concurrently { self.make_reindex_concurrent(ddl, *of_table)? } else { ddl }
            }
            DdlStatement::ReindexAll(scope) => self.reindex_all(scope)?,
            DdlStatement::Statistics(statement) => self.statistics_statement(statement)?,
            DdlStatement::Cluster { table, index } => return self.cluster(table.as_ref(), index.as_deref()),
            DdlStatement::Checkpoint => return Ok(self.checkpoint()),
            DdlStatement::DropAbsent(statement) => self.drop_uncreatable_object(statement)?,
            DdlStatement::Access(statement) => self.bind_access_statement(statement),
            DdlStatement::Rights(grant, on) => self.grant_rights(grant, on)?,
            DdlStatement::Comment { object, text } => self.comment(object, text.as_deref())?,
        };
        Ok(BoundPlan::Ddl(Box::new(ddl), None))
    }

    /// Skips the statement with a notice to the client.
    pub(super) fn skip_with_notice(&mut self, state: SqlState, message: String) -> Ddl {
        self.notices.push((state, format!("{message}, skipping")));
        Ddl::Nothing
    }

    /// The schema and bare name of an object to be made.
    pub(super) fn resolve_new_object_name(&self, name: &ast::ObjectName) -> Result<(SchemaId, String)> {
        let (schema, bare) = self.split_qualified_name(name)?;
        let span = name_span(name);
        let id = match &schema {
            Some(schema) => self.context.catalog.schema_named(self.context.path.database, schema),
            None => self.context.catalog.current_schema(self.context.path),
        };
        let Some(id) = id else {
            let message = match schema {
                Some(schema) => format!("schema \"{schema}\" does not exist"),
                None => "no schema has been selected to create in".to_string(),
            };
            return self.fail(SqlState::INVALID_SCHEMA_NAME, message, span);
        };
        if let Some(system) = system::schema_name(id) {
            let message = format!("permission denied to create \"{system}.{bare}\"");
            let error = Error::new(SqlState::INSUFFICIENT_PRIVILEGE, message);
            return Err(
                self.locate_error(error.with_detail("System catalog modifications are currently disallowed."), span)
            );
        }
        self.require_schema_rights(id, Rights::CREATE);
        Ok((id, bare))
    }

    /// RENAME TO, SET SCHEMA and OWNER TO of tables, indexes and sequences.
    fn alter_relation(
        &mut self,
        kind: &str,
        name: &ast::ObjectName,
        if_exists: bool,
        change: &ObjectChange,
    ) -> Result<Ddl> {
        self.tag = table::alter::alter_command_tag(kind);
        let Some(relation) = self.relation_to_alter(name, if_exists)? else { return Ok(Ddl::Nothing) };
        // ALTER TABLE accepts every kind of relation.
        let fits = match &relation {
            Relation::Virtual(_) => false,
            relation => kind == "TABLE" || kind.eq_ignore_ascii_case(relation.kind()),
        };
        if !fits {
            let article = if kind == "INDEX" { "an" } else { "a" };
            let message = format!("\"{}\" is not {article} {}", relation.name(), kind.to_lowercase());
            return self.fail(SqlState::WRONG_OBJECT_TYPE, message, name_span(name));
        }
        match change {
            ObjectChange::Owner(owner) => {
                let is_sequence = matches!(relation, Relation::Sequence(_));
                let class = if is_sequence { ObjectClass::Sequence } else { ObjectClass::Table };
                Ok(self.set_owner(class, relation.oid(), owner))
            }
            ObjectChange::Rename(new) => {
                let bare = ident(new);
                self.require_schema_rights(relation.schema(), Rights::CREATE);
                self.check_relation_name_free(relation.schema(), &bare, new.span)?;
                let checks = match &relation {
                    // Conditions may name columns with the table's name in front: only the bare names stay.
                    Relation::Table(table) => self.checks_after_rename(table, table)?,
                    _ => Vec::new(),
                };
                Ok(Ddl::RenameRelation { relation, name: bare, checks })
            }
            ObjectChange::SetSchema(new) => {
                if let Relation::Index(..) = relation {
                    let hint = "An index is in the schema of its table.";
                    return Err(Error::unsupported("SET SCHEMA of an index is not supported", hint));
                }
                let wanted = ident(new);
                let schema = self.context.catalog.schema_on_path(self.context.path, &wanted);
                if schema.into_iter().chain([relation.schema()]).any(|it| self.context.catalog.is_temporary(it)) {
                    let message = "cannot move objects into or out of temporary schemas";
                    return Err(Error::unsupported(message, "Use CREATE TABLE ... AS."));
                }
                let Some(schema) = schema.filter(|schema| system::schema_name(*schema).is_none()) else {
                    let message = format!("schema \"{wanted}\" does not exist");
                    return self.fail(SqlState::INVALID_SCHEMA_NAME, message, new.span);
                };
                if schema == relation.schema() {
                    return Ok(Ddl::Nothing);
                }
                self.require_schema_rights(schema, Rights::CREATE);
                self.check_relation_name_free(schema, relation.name(), name_span(name))?;
                self.refuse_moving_owned_sequence(&relation)?;
                Ok(Ddl::SetSchema { id: relation.oid(), schema })
            }
        }
    }

    /// The schema that SET SCHEMA names for a type or a collation. System schemas take no objects of users.
    fn destination_schema(&self, name: &ast::Ident) -> Result<SchemaId> {
        let schema = self.context.catalog.schema_named(self.context.path.database, &ident(name));
        let Some(schema) = schema.filter(|schema| system::schema_name(*schema).is_none()) else {
            let message = format!("schema \"{}\" does not exist", ident(name));
            return self.fail(SqlState::INVALID_SCHEMA_NAME, message, name.span);
        };
        Ok(schema)
    }

    /// The sequence of a column stays in the schema of its table.
    fn refuse_moving_owned_sequence(&self, relation: &Relation) -> Result<()> {
        let Relation::Sequence(sequence) = relation else { return Ok(()) };
        let Some(owner) = sequence.owned_by.and_then(|(table, _)| self.context.catalog.table(table)) else {
            return Ok(());
        };
        let detail = format!("Sequence \"{}\" is linked to table \"{}\".", sequence.name, owner.name);
        let message = "cannot move an owned sequence into another schema";
        Err(Error::new(SqlState::FEATURE_NOT_SUPPORTED, message).with_detail(detail))
    }

    fn create_schema(&mut self, name: &ast::SchemaName, if_not_exists: bool) -> Result<Ddl> {
        self.tag = "CREATE SCHEMA";
        self.require_create_in_database();
        let database = self.context.path.database;
        let (bare, owner) = match name {
            ast::SchemaName::Simple(name) => (self.bare_name(name)?, None),
            ast::SchemaName::NamedAuthorization(name, owner) => (self.bare_name(name)?, Some(role_spec(owner))),
            ast::SchemaName::UnnamedAuthorization(owner) => match role_spec(owner) {
                RoleSpec::Named(name) => (name.clone(), Some(RoleSpec::Named(name))),
                // The schema is named after the session's role.
                owner => return Ok(Ddl::CreateSchema { database, name: None, owner: Some(owner) }),
            },
        };
        if self.context.catalog.schema_named(self.context.path.database, &bare).is_some() {
            let message = format!("schema \"{bare}\" already exists");
            if if_not_exists {
                return Ok(self.skip_with_notice(SqlState::DUPLICATE_SCHEMA, message));
            }
            return Err(Error::new(SqlState::DUPLICATE_SCHEMA, message));
        }
        refuse_reserved_schema_name(&bare)?;
        Ok(Ddl::CreateSchema { database, name: Some(bare), owner })
    }

    fn alter_schema(&mut self, alter: &ast::AlterSchema) -> Result<Ddl> {
        self.tag = "ALTER SCHEMA";
        let ast::AlterSchema { name, if_exists, operations } = alter;
        self.refuse_non_postgres_clauses("ALTER SCHEMA", &[(*if_exists, "IF EXISTS")], name_span(name))?;
        let wanted = self.bare_name(name)?;
        let database = self.context.path.database;
        let found = self.context.catalog.schema_named(database, &wanted);
        let Some(schema) = found.and_then(|id| self.context.catalog.schema(id).cloned()) else {
            let message = format!("schema \"{wanted}\" does not exist");
            return self.fail(SqlState::INVALID_SCHEMA_NAME, message, name_span(name));
        };
        self.require_privilege(RequiredPrivilege::Owner(ObjectClass::Schema, schema.id.0));
        self.require_create_in_database();
        match operations.as_slice() {
            [ast::AlterSchemaOperation::OwnerTo { owner }] => {
                Ok(self.set_owner(ObjectClass::Schema, schema.id.0, owner))
            }
            [ast::AlterSchemaOperation::Rename { name: new }] => {
                let bare = self.bare_name(new)?;
                if self.context.catalog.schema_named(database, &bare).is_some() {
                    let message = format!("schema \"{bare}\" already exists");
                    return self.fail(SqlState::DUPLICATE_SCHEMA, message, name_span(new));
                }
                refuse_reserved_schema_name(&bare)?;
                Ok(Ddl::Rename { id: schema.id.0, name: bare })
            }
            _ => Err(Error::unsupported("this form of ALTER SCHEMA is not supported", "Use RENAME TO.")),
        }
    }
}

fn refuse_reserved_schema_name(schema: &str) -> Result<()> {
    if !schema.starts_with("pg_") {
        return Ok(());
    }
    let error = Error::new(SqlState::RESERVED_NAME, format!("unacceptable schema name \"{schema}\""));
    Err(error.with_detail("The prefix \"pg_\" is reserved for system schemas."))
}
