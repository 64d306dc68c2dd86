//! Recomputes the name references of stored SQL: for texts of cluster version 4, before a rename that they would miss,
//! and for the expressions of a table whose column types have changed.
//!
//! The old references decide what each name means, so no search path is involved. A text that cannot be bound stays as
//! it is.

use super::{BindTree, NameResolution};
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
    let resolver = Resolver {
        context: BindContext { catalog, path: &path, sql: "", parameters: &[], literals: false, actor: None },
        wants,
    };
    match descriptor {
        Descriptor::Table(table) => resolver.table(table),
        Descriptor::Type(domain) => resolver.domain(domain),
        Descriptor::Routine(routine) => resolver.routine(routine),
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

struct Resolver<'a> {
    context: BindContext<'a>,
    wants: fn(&StoredSql) -> bool,
}

impl<'a> Resolver<'a> {
    fn replace(&self, text: &mut StoredSql, resolve: &dyn Fn(&mut Binder<'a>, &StoredSql) -> Option<StoredSql>) {
        if text.is_bare() || !(self.wants)(text) {
            return;
        }
        let resolved = meter::run(|| {
            Ok(view::with_room(self.context, self.context.catalog.room(), |mut binder| {
                binder.views.only_defines = true;
                (resolve(&mut binder, text), binder.views.max_room)
            }))
        });
        if let Ok(Some(resolved)) = resolved {
            *text = resolved;
        }
    }

    fn expression(&self, table: Option<&Table>, text: &mut StoredSql, bind: BindTree<'_, 'a>) {
        self.replace(text, &|binder, text| {
            let text = text.current(self.context.catalog, table);
            binder.resolved_expr(text.written(), NameResolution::of(&text), bind).ok()
        });
    }

    fn over_row(&self, table: &Table, text: &mut StoredSql) {
        self.expression(Some(table), text, &|binder, tree| binder.row_expr(table, tree, "expressions of the catalog"));
    }

    fn value(&self, table: Option<&Table>, column: &Column, text: &mut StoredSql) {
        self.expression(table, text, &|binder, tree| binder.column_value(table, column, tree));
    }

    fn query(&self, text: &mut StoredSql) {
        self.replace(text, &|binder, text| binder.keep_query_again(text).ok());
    }

    fn table(&self, changed: &mut Table) {
        let table = &changed.clone();
        for (column, own) in changed.columns.iter_mut().zip(&table.columns) {
            column.default.iter_mut().for_each(|text| self.value(Some(table).filter(|_| own.generated), own, text));
        }
        changed.checks.iter_mut().for_each(|check| self.over_row(table, &mut check.expression));
        changed.indexes.iter_mut().flat_map(|index| index.texts_mut()).for_each(|text| self.over_row(table, text));
        let keys = changed.partitioning.iter_mut().flat_map(|partitioning| &mut Arc::make_mut(partitioning).keys);
        keys.flat_map(|key| &mut key.expression).for_each(|text| self.over_row(table, text));
        for text in changed.triggers.iter_mut().flat_map(|trigger| &mut trigger.condition) {
            self.expression(Some(table), text, &|binder, tree| binder.trigger_condition(table, tree));
        }
        for policy in &mut changed.security.policies {
            policy.using.iter_mut().chain(&mut policy.check).for_each(|text| self.query(text));
        }
        changed.view.iter_mut().for_each(|view| self.query(&mut Arc::make_mut(view).query));
    }

    fn domain(&self, domain: &mut UserType) {
        let (table, column) = (domain.value_table(), Column::new(&domain.name, domain.ty.base().clone()));
        domain.default.iter_mut().for_each(|text| self.value(None, &column, text));
        domain.checks.iter_mut().for_each(|check| self.over_row(&table, &mut check.condition));
    }

    fn routine(&self, changed: &mut Routine) {
        for parameter in &mut changed.parameters {
            let ty = self.context.catalog.declared_type(parameter.ty);
            if let Some(text) = &mut parameter.default {
                self.expression(None, text, &|binder, tree| binder.parameter_default(ty.as_ref(), tree));
            }
        }
        if changed.statements.is_empty() {
            changed.statements = routine::statements_at_home(self.context.catalog, changed).unwrap_or_default();
        }
    }
}
