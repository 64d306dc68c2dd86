//! Recomputes the name references of stored SQL: for texts of cluster version 4, before a rename that they would miss,
//! and for the expressions of a table whose column types have changed.
//!
//! The old references decide what each name means, so no search path is involved. A text that cannot be bound stays as
//! it is.

use super::{ExprBindFn, NameResolution};
use crate::binder::{BindContext, Binder, routine, view};
use crate::catalog::routine::Routine;
use crate::catalog::{CatalogView, Column, DatabaseId, Descriptor, SearchPath, StoredSql, Table, UserType};
use quorate_types::meter;
use std::sync::Arc;

/// Gives new name references to the texts of a descriptor that `wants` selects. Their constants are not settled.
pub fn resolve_again(
    catalog: &CatalogView,
    database: DatabaseId,
    descriptor: &mut Descriptor,
    wants: fn(&StoredSql) -> bool,
) {
    let path = SearchPath::new(database, Vec::new());
    let resolver = StoredSqlResolver {
        context: BindContext { catalog, path: &path, sql: "", parameters: &[], literals: false, actor: None },
        wants,
    };
    match descriptor {
        Descriptor::Table(table) => resolver.resolve_table(table),
        Descriptor::Type(domain) => resolver.resolve_domain(domain),
        Descriptor::Routine(routine) => resolver.resolve_routine(routine),
        Descriptor::Database(_)
        | Descriptor::Schema(_)
        | Descriptor::Sequence(_)
        | Descriptor::Role(_)
        | Descriptor::Collation(_)
        | Descriptor::Extension(_)
        | Descriptor::Statistics(_)
        // A row filter has all its references from the start, and keeps the types of its columns.
        | Descriptor::Publication(_) => {}
    }
}

struct StoredSqlResolver<'a> {
    context: BindContext<'a>,
    wants: fn(&StoredSql) -> bool,
}

impl<'a> StoredSqlResolver<'a> {
    fn replace_resolved(
        &self,
        text: &mut StoredSql,
        resolve: &dyn Fn(&mut Binder<'a>, &StoredSql) -> Option<StoredSql>,
    ) {
        if text.is_bare() || !(self.wants)(text) {
            return;
        }
        let resolved = meter::run(|| {
            Ok(view::with_view_stack(self.context, self.context.catalog.stored_expr_stack(), |mut binder| {
                binder.views.only_defines = true;
                (resolve(&mut binder, text), binder.views.max_room)
            }))
        });
        if let Ok(Some(resolved)) = resolved {
            *text = resolved;
        }
    }

    fn resolve_expression(&self, table: Option<&Table>, text: &mut StoredSql, bind: ExprBindFn<'_, 'a>) {
        self.replace_resolved(text, &|binder, text| {
            let text = text.with_current_names(self.context.catalog, table);
            binder.resolved_expr(text.original_text(), NameResolution::of(&text), bind).ok()
        });
    }

    fn resolve_row_expression(&self, table: &Table, text: &mut StoredSql) {
        self.resolve_expression(Some(table), text, &|binder, tree| {
            binder.row_expr(table, tree, "expressions of the catalog")
        });
    }

    fn value(&self, table: Option<&Table>, column: &Column, text: &mut StoredSql) {
        self.resolve_expression(table, text, &|binder, tree| binder.bind_column_value_expr(table, column, tree));
    }

    fn resolve_query(&self, text: &mut StoredSql) {
        self.replace_resolved(text, &|binder, text| binder.resolve_stored_query_again(text).ok());
    }

    fn resolve_table(&self, changed: &mut Table) {
        let table = &changed.clone();
        for (column, own) in changed.columns.iter_mut().zip(&table.columns) {
            column.default.iter_mut().for_each(|text| self.value(Some(table).filter(|_| own.generated), own, text));
        }
        changed.checks.iter_mut().for_each(|check| self.resolve_row_expression(table, &mut check.expression));
        changed
            .indexes
            .iter_mut()
            .flat_map(|index| index.stored_sql_mut())
            .for_each(|text| self.resolve_row_expression(table, text));
        let keys = changed.partitioning.iter_mut().flat_map(|partitioning| &mut Arc::make_mut(partitioning).keys);
        keys.flat_map(|key| &mut key.expression).for_each(|text| self.resolve_row_expression(table, text));
        for text in changed.triggers.iter_mut().flat_map(|trigger| &mut trigger.condition) {
            self.resolve_expression(Some(table), text, &|binder, tree| binder.trigger_condition(table, tree));
        }
        for policy in &mut changed.security.policies {
            policy.using.iter_mut().chain(&mut policy.check).for_each(|text| self.resolve_query(text));
        }
        changed.view.iter_mut().for_each(|view| self.resolve_query(&mut Arc::make_mut(view).query));
    }

    fn resolve_domain(&self, domain: &mut UserType) {
        let (table, column) = (domain.domain_value_table(), Column::new(&domain.name, domain.ty.base().clone()));
        domain.default.iter_mut().for_each(|text| self.value(None, &column, text));
        domain.checks.iter_mut().for_each(|check| self.resolve_row_expression(&table, &mut check.condition));
    }

    fn resolve_routine(&self, changed: &mut Routine) {
        for parameter in &mut changed.parameters {
            let ty = self.context.catalog.declared_type(parameter.ty);
            if let Some(text) = &mut parameter.default {
                self.resolve_expression(None, text, &|binder, tree| binder.parameter_default(ty.as_ref(), tree));
            }
        }
        if changed.statements.is_empty() {
            changed.statements = routine::resolve_on_home_path(self.context.catalog, changed).unwrap_or_default();
        }
    }
}
