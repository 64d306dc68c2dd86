//! CREATE, ALTER and REFRESH of views and materialized views.

use super::super::scope::{ident, name_span};
use super::super::{Binder, BoundPlan};
use super::with_parsed_query;
use crate::catalog::table::view_definition::parse_boolean_option;
use crate::catalog::{Column, Relation, Table, View};
use crate::parser::{CreateView, RefreshView, TableAction, ViewOptions};
use crate::plan::changes::ddl::{AlterAction, CreateTable};
use crate::plan::logical::Query;
use crate::plan::{Ddl, RequiredPrivilege};
use quorate_types::Type;
use quorate_types::error::{Error, Result, SqlState};
use sqlparser::ast::{self, AlterColumnOperation as A, AlterTableOperation as Op};
use sqlparser::tokenizer::Span;
use std::sync::Arc;

impl Binder<'_> {
    pub(in crate::binder) fn create_view(&mut self, create: &CreateView) -> Result<BoundPlan> {
        let fills = create.materialized && create.with_data;
        self.tag = if create.materialized { "CREATE MATERIALIZED VIEW" } else { "CREATE VIEW" };
        let span = name_span(&create.name);
        let (query, view) = self.new_view(create, fills)?;
        let columns = self.view_columns(create, &query, &view.names)?;
        let temporary = create.temporary || self.uses_temporary(&view.query);
        let (schema, name) = self.new_relation_name(&create.name, temporary)?;
        let is_refused = create.materialized && self.context.catalog.is_temporary(schema);
        self.refuse_if(is_refused, "a temporary table in a materialized view", "Use a temporary table instead.", span)?;
        if temporary && !create.temporary {
            self.notices.push((SqlState::SUCCESSFUL_COMPLETION, format!("view \"{name}\" will be a temporary view")));
        }
        let ddl = match self.context.catalog.relation_in(schema, &name) {
            None => {
                self.tag = if fills { "SELECT" } else { self.tag };
                let mut table =
                    CreateTable { view: Some(Arc::new(view)), ..CreateTable::from_columns(schema, name, columns) };
                if create.materialized {
                    table.options = self.table_options(Vec::new(), &create.options, false)?;
                }
                return Ok(BoundPlan::Ddl(Box::new(Ddl::CreateTable(Box::new(table))), fills.then_some(query)));
            }
            Some(relation) if create.or_replace => self.replace_view(&relation, columns, view, span)?,
            Some(_) if create.if_not_exists => {
                self.skip_with_notice(SqlState::DUPLICATE_TABLE, format!("relation \"{name}\" already exists"))
            }
            Some(_) => {
                return self.fail(SqlState::DUPLICATE_TABLE, format!("relation \"{name}\" already exists"), span);
            }
        };
        Ok(BoundPlan::Ddl(Box::new(ddl), None))
    }

    /// The query of a new view, bound, and the view's definition. Only rows that are read at once need rights.
    fn new_view(&mut self, create: &CreateView, fills: bool) -> Result<(Query, View)> {
        self.views.only_defines = !fills;
        let ctes = self.cte_queries.len();
        let bind = |binder: &mut Self, tree: &ast::Query| {
            binder.refuse_data_modifying_query(tree)?;
            let (query, names) = binder.subquery(tree)?;
            let obstacle = binder.not_updatable_reason(tree, &query.rel)?;
            Ok((query, names, obstacle))
        };
        let (query, names, obstacle) = match &create.query {
            Some(tree) => bind(self, tree)?,
            None => with_parsed_query(&create.sql, |tree, _| bind(self, tree))?,
        };
        if !self.parameters.is_empty() {
            return Err(Error::new(SqlState::UNDEFINED_PARAMETER, "there is no parameter $1"));
        }
        let (materialized, unpopulated) = (create.materialized, create.materialized && !fills);
        let mut view =
            View { query: self.store_query(&create.sql)?, names, materialized, unpopulated, options: Vec::new() };
        Self::set_options(&mut view, &create.options)?;
        refuse_check_option(&view, obstacle)?;
        if !fills {
            self.cte_queries.truncate(ctes);
            self.needs.borrow_mut().remove_row_privileges();
        }
        Ok((query, view))
    }

    fn refuse_data_modifying_query(&self, tree: &ast::Query) -> Result<()> {
        let ctes = tree.with.iter().flat_map(|with| &with.cte_tables);
        if ctes
            .map(|cte| &*cte.query)
            .chain([tree])
            .all(|query| crate::binder::dml::changes::data_modifying_statement(query).is_none())
        {
            return Ok(());
        }
        Err(Error::new(SqlState::FEATURE_NOT_SUPPORTED, "views must not contain data-modifying statements in WITH"))
    }

    fn view_columns(&self, create: &CreateView, query: &Query, names: &[String]) -> Result<Vec<Column>> {
        let span = name_span(&create.name);
        if create.columns.len() > names.len() {
            let message = match create.materialized {
                true => "too many column names were specified",
                false => "CREATE VIEW specifies more column names than columns",
            };
            return self.fail(SqlState::SYNTAX_ERROR, message.to_owned(), span);
        }
        let names = create.columns.iter().map(ident).chain(names[create.columns.len()..].iter().cloned());
        self.columns_of_query(names.collect(), query, span)
    }

    /// CREATE OR REPLACE: the new query may only add columns.
    fn replace_view(&mut self, relation: &Relation, columns: Vec<Column>, view: View, span: Span) -> Result<Ddl> {
        let table = match relation {
            Relation::Table(table) if table.non_materialized_view().is_some() => table,
            other => {
                return self.fail(SqlState::WRONG_OBJECT_TYPE, format!("\"{}\" is not a view", other.name()), span);
            }
        };
        self.require_relation_ddl(relation, false);
        let known = table.visible_columns().count();
        let invalid = |message: String| Error::new(SqlState::INVALID_TABLE_DEFINITION, message);
        if columns.len() < known {
            return Err(invalid("cannot drop columns from view".to_owned()));
        }
        for (place, ((_, old), new)) in table.visible_columns().zip(&columns).enumerate() {
            if old.name != new.name {
                let message = format!("cannot change name of view column \"{}\" to \"{}\"", old.name, new.name);
                let hint = "Use ALTER VIEW ... RENAME COLUMN ... to change name of view column instead.";
                return Err(invalid(message).with_hint(hint));
            }
            let key = |ty: &Type| (ty.oid(), ty.typmod());
            if key(&old.ty) != key(&new.ty)
                && self.current_column_type(table, place).is_none_or(|ty| key(&ty) != key(&new.ty))
            {
                let (name, old, new) = (&old.name, &old.ty, &new.ty);
                return Err(invalid(format!("cannot change data type of view column \"{name}\" from {old} to {new}")));
            }
            if old.ty.inexact_collation() != new.ty.inexact_collation() {
                return Err(invalid(format!("cannot change collation of view column \"{}\"", old.name)));
            }
        }
        let added =
            columns.into_iter().skip(known).map(|column| AlterAction::AddColumn { column, serial: None, fill: None });
        let actions = added.chain([AlterAction::SetView(Arc::new(view))]).collect();
        Ok(Ddl::AlterTable { table: table.clone(), actions })
    }

    /// The type that the query of a view gives a column. In 0.3.0, the cast of a domain to its base type kept the domain.
    fn current_column_type(&mut self, view: &Arc<Table>, place: usize) -> Option<Type> {
        let needs = self.needs.take();
        let query = self.expand_view(view);
        self.needs.replace(needs);
        Some(query.ok()?.columns.get(place)?.ty.clone())
    }

    /// Sets options of a view. Those of a materialized view belong to its table.
    fn set_options(view: &mut View, options: &ViewOptions) -> Result<()> {
        if view.materialized {
            return Ok(());
        }
        for (at, (name, value)) in options.iter().enumerate() {
            let value = value.as_deref().unwrap_or("true");
            let wrong = match name.as_str() {
                _ if options[..at].iter().any(|(other, _)| other == name) => {
                    Some(format!("parameter \"{name}\" specified more than once"))
                }
                View::CHECK_OPTION => (!["local", "cascaded"].iter().any(|level| value.eq_ignore_ascii_case(level)))
                    .then(|| format!("invalid value for enum option \"{name}\": {value}")),
                View::SECURITY_BARRIER | View::SECURITY_INVOKER => parse_boolean_option(value)
                    .is_none()
                    .then(|| format!("invalid value for boolean option \"{name}\": {value}")),
                _ => Some(format!("unrecognized parameter \"{name}\"")),
            };
            if let Some(message) = wrong {
                return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, message));
            }
            view.options.retain(|(known, _)| known != name);
            view.options.push((name.clone(), value.to_owned()));
        }
        Ok(())
    }

    /// SET (...) and RESET (...) of a table or view.
    pub(in crate::binder) fn alter_options(
        &mut self,
        table: &Table,
        options: &ViewOptions,
        resets: bool,
    ) -> Result<Option<AlterAction>> {
        let Some(mut view) = table.non_materialized_view().cloned() else {
            return self.alter_storage((table, None), options, resets).map(Some);
        };
        if resets {
            view.options.retain(|(known, _)| options.iter().all(|(name, _)| name != known));
        } else {
            Self::set_options(&mut view, options)?;
            self.views.only_defines = true;
            let needs = self.needs.take();
            let expanded = self.expand_view(&Arc::new(table.clone()));
            self.needs.replace(needs);
            self.cte_queries.clear();
            refuse_check_option(&view, expanded.map(|_| self.views.expanded.last().and_then(|own| own.obstacle))?)?;
        }
        Ok(Some(AlterAction::SetView(Arc::new(view))))
    }

    /// Fails unless the action is one that a view or materialized view takes.
    pub(in crate::binder) fn refuse_on_view(&self, table: &Table, action: &TableAction, span: Span) -> Result<()> {
        let Some(view) = &table.view else { return Ok(()) };
        let fits = match action {
            TableAction::Options { .. } => true,
            TableAction::StorageHint(_) | TableAction::ClusterOn(_) => view.materialized,
            TableAction::Sql(operation) => match &**operation {
                Op::RenameColumn { old_column_name: _, new_column_name: _ } | Op::OwnerTo { new_owner: _ } => true,
                Op::AlterColumn { column_name: _, op: A::SetDefault { value: _ } | A::DropDefault } => {
                    !view.materialized
                }
                Op::ReplicaIdentity { identity: _ } => view.materialized,
                _ => false,
            },
            _ => false,
        };
        if fits {
            return Ok(());
        }
        let message = format!("this ALTER action cannot be performed on relation \"{}\"", table.name);
        let detail = format!("This operation is not supported for {}s.", table.kind());
        Err(self.locate_error(Error::new(SqlState::WRONG_OBJECT_TYPE, message).with_detail(detail), span))
    }

    pub(in crate::binder) fn refresh(&mut self, refresh: &RefreshView) -> Result<BoundPlan> {
        self.tag = "REFRESH MATERIALIZED VIEW";
        let RefreshView { name, concurrently, with_data } = refresh;
        let table = self.table_or_view(name)?;
        self.require_privilege(RequiredPrivilege::Maintain(table.id.0));
        let Some(view) = table.view.as_deref().filter(|view| view.materialized) else {
            let message = format!("\"{}\" is not a materialized view", table.name);
            return self.fail(SqlState::FEATURE_NOT_SUPPORTED, message, name_span(name));
        };
        if *concurrently {
            self.refuse_concurrent(&table, view, *with_data)?;
        }
        let query = with_data.then(|| self.expand_view(&table)).transpose()?;
        Ok(BoundPlan::Ddl(Box::new(Ddl::Refresh { table, in_place: *concurrently, source: None }), query))
    }

    fn refuse_concurrent(&self, table: &Table, view: &View, with_data: bool) -> Result<()> {
        if view.unpopulated {
            let message = "CONCURRENTLY cannot be used when the materialized view is not populated";
            return Err(Error::new(SqlState::FEATURE_NOT_SUPPORTED, message));
        }
        if !with_data {
            let message = "CONCURRENTLY and WITH NO DATA options cannot be used together";
            return Err(Error::new(SqlState::SYNTAX_ERROR, message));
        }
        let columns = |index: &crate::catalog::Index| index.columns.iter().map(|key| key.column).collect::<Vec<_>>();
        let is_plain = |columns: &[_]| columns.iter().all(|column| table.column(*column).is_some());
        if table
            .indexes
            .iter()
            .map(columns)
            .any(|columns| is_plain(&columns) && table.unique_index_over(&columns).is_some())
        {
            return Ok(());
        }
        let schema = self.context.catalog.schema_name(table.schema).unwrap_or_default();
        let message = format!("cannot refresh materialized view \"{schema}.{}\" concurrently", table.name);
        let hint = "Create a unique index with no WHERE clause on one or more columns of the materialized view.";
        Err(Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message).with_hint(hint))
    }
}

fn refuse_check_option(view: &View, obstacle: Option<&str>) -> Result<()> {
    let Some(obstacle) = obstacle.filter(|_| view.check_option() != crate::catalog::CheckOption::None) else {
        return Ok(());
    };
    let message = "WITH CHECK OPTION is supported only on automatically updatable views";
    Err(Error::new(SqlState::FEATURE_NOT_SUPPORTED, message)
        .with_hint(format!("Views {obstacle} are not automatically updatable.")))
}
