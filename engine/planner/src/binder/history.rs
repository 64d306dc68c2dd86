//! UNDO TRANSACTION and UNDROP TABLE. Their tables are known only when they run, so the executor checks the rights.

use super::dml::rules::WriteKinds;
use super::scope::{ident, name_span};
use super::{BindContext, Binder};
use crate::catalog::access::acl::Rights;
use crate::catalog::{CatalogView, DatabaseId, ForeignKeyRule, SearchPath, Table};
use crate::plan::{Ddl, Expr, ForeignKeyAction, ForeignKeyLink, WriteRules};
use quorate_types::Type;
use quorate_types::error::{Result, SqlState};
use sqlparser::ast;
use std::sync::Arc;

/// The constraints that hold while earlier rows are written back into a table.
#[derive(Clone, Debug)]
pub struct UndoRules {
    /// Foreign keys are checked but do not cascade, and no trigger fires.
    pub rules: WriteRules,
    /// Expressions over a row that fail unless the domains of its columns allow it.
    pub domains: Vec<Expr>,
}

/// The rules of UNDO TRANSACTION for one table.
pub fn bind_undo_rules(catalog: &CatalogView, table: &Arc<Table>) -> Result<UndoRules> {
    let database = catalog.schema(table.schema).map_or(DatabaseId::default(), |schema| schema.database);
    let path = SearchPath::new(database, Vec::new());
    let context = BindContext { catalog, path: &path, sql: "", parameters: &[], literals: false, actor: None };
    let mut binder = Binder::new(context);
    let mut rules = binder.row_level_rules(table, WriteKinds { inserts: true, updates: &[], deletes: true }, false)?;
    // The rows have had their generated values and keys before.
    (rules.triggers, rules.generates, rules.has_new_keys) = (None, false, false);
    let checked = |mut link: ForeignKeyLink| {
        (link.key.on_delete, link.key.on_update) = (ForeignKeyRule::NoAction, ForeignKeyRule::NoAction);
        let whole = link.key.id;
        ForeignKeyAction::without_row_changes(link, whole)
    };
    rules.referenced_by = binder.enforced_incoming_keys(table, None)?.into_iter().map(checked).collect();
    let mut domains = Vec::new();
    for (place, column) in table.visible_columns().filter(|(_, column)| column.ty.has_domain()) {
        domains.push(binder.add_domain_check(Expr::column(place, column.ty.base().clone()), &column.ty)?);
    }
    Ok(UndoRules { rules, domains })
}

impl Binder<'_> {
    pub(super) fn undo(&mut self, id: Option<&ast::Expr>, skip_changed: bool) -> Result<Ddl> {
        self.tag = "UNDO";
        let Some(written) = id else { return Ok(Ddl::Undo { id: None, skip_changed }) };
        let id = self.expr_without_columns(written, "UNDO TRANSACTION")?;
        Ok(Ddl::Undo { id: Some(self.coerce_for_assignment(id, &Type::Int8, written)?), skip_changed })
    }

    pub(super) fn undrop(&mut self, written: &ast::ObjectName, new_name: Option<&ast::Ident>) -> Result<Ddl> {
        self.tag = "UNDROP TABLE";
        let (schema, name) = self.split_qualified_name(written)?;
        let (catalog, path) = (self.context.catalog, self.context.path);
        let schemas = match schema {
            None => catalog.path_schemas(path, false),
            Some(schema) => {
                let Some(id) = catalog.schema_named(path.database, &schema) else {
                    let message = format!("schema \"{schema}\" does not exist");
                    return self.fail(SqlState::INVALID_SCHEMA_NAME, message, name_span(written));
                };
                self.require_schema_rights(id, Rights::USAGE);
                vec![id]
            }
        };
        Ok(Ddl::Undrop { schemas, new_name: new_name.map_or_else(|| name.clone(), ident), name })
    }
}
