//! CREATE, ALTER and DROP STATISTICS.

use crate::binder::Binder;
use crate::binder::deparse::strip_parentheses;
use crate::binder::scope::{ident, name_parts, name_span};
use crate::catalog::access::acl::{ObjectClass, Rights};
use crate::catalog::statistics_object::STATISTICS_KINDS;
use crate::catalog::{Relation, SchemaId, StatisticsObject, Table};
use crate::parser::{CreateStatistics, ObjectChange, StatisticsStatement};
use crate::plan::{Ddl, RequiredPrivilege};
use quorate_types::Type;
use quorate_types::error::{Error, Result, SqlState};
use sqlparser::ast::{self, Spanned};
use std::sync::Arc;

/// PostgreSQL's limits on the columns and expressions of an object, and on its target.
const MAX_STATISTICS_KEYS: usize = 8;
const MAX_STATISTICS_TARGET: u16 = 10_000;

impl Binder<'_> {
    pub(super) fn statistics_statement(&mut self, statement: &StatisticsStatement) -> Result<Ddl> {
        match statement {
            StatisticsStatement::Create(create) => self.create_statistics(create),
            StatisticsStatement::Alter { name, change } => self.alter_statistics(name, change),
            StatisticsStatement::SetTarget { name, if_exists, target } => self.set_target(name, *if_exists, *target),
            StatisticsStatement::Drop { names, if_exists } => {
                self.tag = "DROP STATISTICS";
                let mut ids = Vec::new();
                for name in names {
                    ids.extend(self.find_statistics_or_skip(name, *if_exists)?.map(|known| known.id));
                }
                ids.iter().for_each(|id| self.require_privilege(RequiredPrivilege::DropType(*id)));
                Ok(super::drop::drop_objects_ddl(ids, false))
            }
        }
    }

    fn create_statistics(&mut self, create: &CreateStatistics) -> Result<Ddl> {
        self.tag = "CREATE STATISTICS";
        let relation = self.relation(&create.table)?;
        self.require_relation_ddl(&relation, false);
        let table = match relation {
            Relation::Table(table) if table.non_materialized_view().is_none() => table,
            other => {
                let message = format!("cannot define statistics for relation \"{}\"", other.name());
                return self.fail(SqlState::WRONG_OBJECT_TYPE, message, name_span(&create.table));
            }
        };
        let (schema, name) = self.new_statistics_name(&create.name, &table)?;
        match self.check_statistics_name_free(schema, &name) {
            Err(taken) if create.if_not_exists => {
                return Ok(self.skip_with_notice(SqlState::DUPLICATE_OBJECT, taken.message().to_owned()));
            }
            free => free?,
        }
        let mut new = StatisticsObject { schema, name, table: table.id, ..StatisticsObject::default() };
        self.add_statistics_keys(&table, &create.keys, &mut new)?;
        new.kinds = statistics_kind_letters(&new, &create.kinds)?;
        let message = format!("statistics object \"{}\" is only recorded: plans do not use it", new.name);
        self.notices.push((SqlState::SUCCESSFUL_COMPLETION, message));
        Ok(Ddl::Statistics(Box::new(new)))
    }

    /// The object of a temporary table lies beside that table, so that backups and dumps leave out both.
    fn new_statistics_name(&self, name: &ast::ObjectName, table: &Table) -> Result<(SchemaId, String)> {
        if self.context.catalog.is_temporary(table.schema) {
            return Ok((table.schema, self.split_qualified_name(name)?.1));
        }
        self.resolve_new_object_name(name)
    }

    fn add_statistics_keys(&mut self, table: &Table, keys: &[ast::Expr], new: &mut StatisticsObject) -> Result<()> {
        if keys.len() > MAX_STATISTICS_KEYS {
            let message = format!("cannot have more than {MAX_STATISTICS_KEYS} dimensions in statistics");
            return Err(Error::new(SqlState::TOO_MANY_COLUMNS, message));
        }
        let mut seen = Vec::new();
        for key in keys.iter().map(strip_parentheses) {
            let (text, bound) = self.store_expr(Some(table), key, "statistics expressions")?;
            let is_unordered = !bound.ty().is_orderable() || *bound.ty() == Type::Json;
            let what = format!("a value of type {} in multivariate statistics", bound.ty().sql_name());
            self.refuse_if(is_unordered && keys.len() > 1, &what, "Use values that have an order.", key.span())?;
            let is_column = matches!(key, ast::Expr::Identifier(_) | ast::Expr::CompoundIdentifier(_));
            if seen.contains(&bound) {
                let part = if is_column { "column name" } else { "expression" };
                return Err(Error::new(
                    SqlState::DUPLICATE_COLUMN,
                    format!("duplicate {part} in statistics definition"),
                ));
            }
            match text.columns().as_slice() {
                [column] if is_column => new.columns.push(*column),
                _ if is_column => {
                    self.refuse_if(true, "statistics on this column", "Name a column of the table.", key.span())?
                }
                _ => new.expressions.push(text),
            }
            seen.push(bound);
        }
        new.columns.sort_unstable();
        Ok(())
    }

    fn alter_statistics(&mut self, name: &ast::ObjectName, change: &ObjectChange) -> Result<Ddl> {
        self.tag = "ALTER STATISTICS";
        let known = self.owned_statistics(name)?;
        match change {
            ObjectChange::Owner(owner) => Ok(self.set_owner(ObjectClass::Statistics, known.id, owner)),
            ObjectChange::Rename(new) => {
                self.require_schema_rights(known.schema, Rights::CREATE);
                self.check_statistics_name_free(known.schema, &ident(new))?;
                Ok(Ddl::Rename { id: known.id, name: ident(new) })
            }
            ObjectChange::SetSchema(new) => {
                let schema = self.destination_schema(new)?;
                if schema == known.schema {
                    return Ok(Ddl::Nothing);
                }
                self.require_schema_rights(schema, Rights::CREATE);
                self.check_statistics_name_free(schema, &known.name)?;
                Ok(Ddl::SetSchema { id: known.id, schema })
            }
        }
    }

    fn set_target(&mut self, name: &ast::ObjectName, if_exists: bool, target: i64) -> Result<Ddl> {
        self.tag = "ALTER STATISTICS";
        if target < -1 {
            let message = format!("statistics target {target} is too low");
            return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, message));
        }
        if target > MAX_STATISTICS_TARGET.into() {
            let message = format!("lowering statistics target to {MAX_STATISTICS_TARGET}");
            self.notices.push((SqlState::INVALID_PARAMETER_VALUE, message));
        }
        let Some(known) = self.find_statistics_or_skip(name, if_exists)? else { return Ok(Ddl::Nothing) };
        self.require_privilege(RequiredPrivilege::Owner(ObjectClass::Statistics, known.id));
        let target = u16::try_from(target.min(MAX_STATISTICS_TARGET.into())).ok();
        Ok(Ddl::Statistics(Box::new(StatisticsObject { target, ..StatisticsObject::clone(&known) })))
    }

    /// The object of this name, which the current role must own.
    pub(super) fn owned_statistics(&self, name: &ast::ObjectName) -> Result<Arc<StatisticsObject>> {
        self.statistics_object(name)
            .inspect(|known| self.require_privilege(RequiredPrivilege::Owner(ObjectClass::Statistics, known.id)))
    }

    /// The object of this name; `None`, with a notice, if it may be missing.
    fn find_statistics_or_skip(
        &mut self,
        name: &ast::ObjectName,
        if_exists: bool,
    ) -> Result<Option<Arc<StatisticsObject>>> {
        match self.statistics_object(name) {
            Err(error)
                if if_exists && (error.is(SqlState::UNDEFINED_OBJECT) || error.is(SqlState::INVALID_SCHEMA_NAME)) =>
            {
                self.skip_with_notice(SqlState::SUCCESSFUL_COMPLETION, error.message().to_owned());
                Ok(None)
            }
            found => found.map(Some),
        }
    }

    fn statistics_object(&self, name: &ast::ObjectName) -> Result<Arc<StatisticsObject>> {
        let (catalog, path) = (self.context.catalog, self.context.path);
        let found = match self.split_qualified_name(name)? {
            (None, bare) => catalog.statistics_object_on_path(path, &bare),
            (Some(schema), bare) => {
                let missing =
                    || Error::new(SqlState::INVALID_SCHEMA_NAME, format!("schema \"{schema}\" does not exist"));
                let schema = catalog.schema_on_path(path, &schema).ok_or_else(missing)?;
                self.require_schema_rights(schema, Rights::USAGE);
                // The object of a temporary table lies beside that table, whichever schema its CREATE has named.
                let temporary = || catalog.statistics_object_in(path.temporary?, &bare);
                catalog.statistics_object_in(schema, &bare).or_else(temporary)
            }
        };
        let message = format!("statistics object \"{}\" does not exist", name_parts(name)?.join("."));
        found.cloned().ok_or_else(|| Error::new(SqlState::UNDEFINED_OBJECT, message))
    }

    fn check_statistics_name_free(&self, schema: SchemaId, name: &str) -> Result<()> {
        if self.context.catalog.statistics_object_in(schema, name).is_none() {
            return Ok(());
        }
        Err(Error::new(SqlState::DUPLICATE_OBJECT, format!("statistics object \"{name}\" already exists")))
    }

    /// Fails if the expressions of a table's objects make no sense with the types that its columns are given.
    pub(super) fn check_statistics(&mut self, table: &Table) -> Result<()> {
        let catalog = self.context.catalog;
        let mut texts = catalog.statistics_objects_of(table.id).flat_map(|known| &known.expressions);
        texts.try_for_each(|text| self.stored_expr(Some(table), text).map(drop))
    }
}

/// The letters of the kinds that are asked for; all if none is named, and none for a single expression.
fn statistics_kind_letters(object: &StatisticsObject, written: &[String]) -> Result<String> {
    let is_single = object.columns.len() + object.expressions.len() == 1;
    if is_single && object.columns.is_empty() && !written.is_empty() {
        let message = "when building statistics on a single expression, statistics kinds may not be specified";
        return Err(Error::unsupported(message, "Leave the kinds out."));
    }
    if let Some(unknown) = written.iter().find(|name| STATISTICS_KINDS.iter().all(|(_, known)| known != name)) {
        return Err(Error::new(SqlState::SYNTAX_ERROR, format!("unrecognized statistics kind \"{unknown}\"")));
    }
    if is_single && object.expressions.is_empty() {
        return Err(Error::new(SqlState::INVALID_OBJECT_DEFINITION, "extended statistics require at least 2 columns"));
    }
    let is_wanted = |kind: &str| if written.is_empty() { !is_single } else { written.iter().any(|name| name == kind) };
    Ok(STATISTICS_KINDS.into_iter().filter(|(_, kind)| is_wanted(kind)).map(|(letter, _)| letter).collect())
}
