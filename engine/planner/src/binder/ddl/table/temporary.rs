//! The schema of a new relation, which may be the session's temporary one; ON COMMIT and UNLOGGED.

use crate::binder::scope::name_span;
use crate::binder::{Binder, BoundPlan};
use crate::catalog::access::acl::{ObjectClass, Rights};
use crate::catalog::{Persistence, Relation, SchemaId, StoredSql, TEMPORARY_SCHEMA};
use crate::parser::LikeClause;
use crate::plan::needs::fail_object_denied;
use crate::plan::{Ddl, RequiredPrivilege};
use quorate_types::error::{Error, Result, SqlState};
use sqlparser::ast;

impl Binder<'_> {
    /// The schema and bare name of a relation to be made. [`SchemaId::TEMPORARY`] asks for the session's first temporary object.
    pub(in crate::binder) fn new_relation_name(
        &self,
        name: &ast::ObjectName,
        temporary: bool,
    ) -> Result<(SchemaId, String)> {
        let (catalog, path) = (self.context.catalog, self.context.path);
        let (schema, bare) = self.split_qualified_name(name)?;
        let own = catalog.temporary_schema(path);
        let is_own =
            |name: &str| name == TEMPORARY_SCHEMA || own.is_some() && catalog.schema_on_path(path, name) == own;
        let is_temporary = match &schema {
            Some(schema) => is_own(schema),
            None => {
                let first =
                    path.schemas.iter().find(|name| is_own(name) || catalog.schema_on_path(path, name).is_some());
                temporary || first.is_some_and(|name| is_own(name))
            }
        };
        if !is_temporary {
            let found = self.resolve_new_object_name(name)?;
            let message = match (catalog.is_temporary(found.0), temporary) {
                (true, _) if self.context.actor.is_some_and(|actor| !actor.superuser) => {
                    return fail_object_denied(catalog, ObjectClass::Schema, found.0.0);
                }
                (true, _) => "cannot create relations in temporary schemas of other sessions",
                (false, true) => "cannot create temporary relation in non-temporary schema",
                (false, false) => return Ok(found),
            };
            return self.fail(SqlState::INVALID_TABLE_DEFINITION, message.to_owned(), name_span(name));
        }
        let (class, id) = (ObjectClass::Database, path.database.0);
        self.require_privilege(RequiredPrivilege::Object { class, id, rights: Rights::TEMPORARY, any: false });
        Ok((own.unwrap_or(SchemaId::TEMPORARY), bare))
    }

    /// CREATE TABLE in any of its forms, with ON COMMIT and UNLOGGED.
    pub(in crate::binder) fn create_any_table(
        &mut self,
        create: &ast::CreateTable,
        likes: &[LikeClause],
    ) -> Result<BoundPlan> {
        let options = self.options_of_create(&create.table_options, crate::binder::scope::name_span(&create.name))?;
        let mut bound = self.create_table(create, likes)?;
        let BoundPlan::Ddl(ddl, _) = &mut bound else { return Ok(bound) };
        let Ddl::CreateTable(made) = &mut **ddl else { return Ok(bound) };
        made.has_stamps = self.xmin_option(&options, false)?;
        made.options = self.table_options(Vec::new(), &super::storage::without_xmin(&options), false)?;
        let invalid = |message: &'static str| Err(Error::new(SqlState::INVALID_TABLE_DEFINITION, message));
        made.persistence = match (self.context.catalog.is_temporary(made.schema), create.on_commit, create.unlogged) {
            (true, _, true) => return invalid("only temporary relations may be created in temporary schemas"),
            (false, Some(_), _) => return invalid("ON COMMIT can only be used on temporary tables"),
            (_, Some(ast::OnCommit::DeleteRows), _) => Persistence::DeleteRows,
            (_, Some(ast::OnCommit::Drop), _) => Persistence::Drop,
            (_, _, true) => Persistence::Unlogged,
            (_, Some(ast::OnCommit::PreserveRows) | None, false) => Persistence::Plain,
        };
        Ok(bound)
    }

    /// Whether stored SQL names a temporary relation.
    pub(in crate::binder) fn uses_temporary(&self, stored: &StoredSql) -> bool {
        let catalog = self.context.catalog;
        let mut relations = stored.uses().into_iter().filter_map(|used| catalog.relation(used.id()));
        relations.any(|relation| catalog.is_temporary(relation.schema()))
    }

    /// A temporary relation belongs to its session alone.
    pub(in crate::binder) fn refuse_other_sessions_temp(&self, relation: &Relation) -> Result<()> {
        let (catalog, schema) = (self.context.catalog, relation.schema());
        if Some(schema) == self.context.path.temporary || !catalog.is_temporary(schema) {
            return Ok(());
        }
        Err(Error::new(SqlState::FEATURE_NOT_SUPPORTED, "cannot access temporary tables of other sessions"))
    }
}
