//! The tables and schemas that a publication lists, with column lists and row filters.

use crate::binder::Binder;
use crate::binder::scope::{ident, name_span};
use crate::catalog::definition::is_object_name_type;
use crate::catalog::publication::{ListedSchema, ListedTable};
use crate::catalog::{ColumnId, FIRST_USER_OID, Relation, SchemaId, StoredSql, Table, system};
use crate::parser::{PublishedObject, PublishedTable, TokenOutline};
use crate::plan::Expr;
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{Type, meter};
use sqlparser::ast::{self, Spanned};
use std::sync::Arc;

/// New entries, without ids. No table or schema is among them twice.
#[derive(Default)]
pub(super) struct PublicationEntries {
    pub tables: Vec<ListedTable>,
    pub schemas: Vec<ListedSchema>,
}

impl Binder<'_> {
    pub(super) fn publication_entries(&mut self, objects: &[PublishedObject]) -> Result<PublicationEntries> {
        let mut entries = PublicationEntries::default();
        for object in objects {
            meter::spend_or_unwind(1 + entries.tables.len() / 16);
            match object {
                PublishedObject::Table(written) => self.add_table_entry(&mut entries.tables, written)?,
                PublishedObject::Schema(name) => {
                    let schema = self.published_schema(name.as_deref())?;
                    if system::schema_name(schema).is_some() || self.context.catalog.is_temporary(schema) {
                        let message = format!("cannot add schema \"{}\" to publication", self.name_of_schema(schema));
                        return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, message)
                            .with_detail("This operation is not supported for system and temporary schemas."));
                    }
                    if entries.schemas.iter().all(|entry| entry.schema != schema) {
                        entries.schemas.push(ListedSchema { id: 0, schema });
                    }
                }
            }
        }
        Ok(entries)
    }

    /// The schema of this name, or without one the current schema.
    pub(super) fn published_schema(&self, name: Option<&str>) -> Result<SchemaId> {
        let (catalog, path) = (self.context.catalog, self.context.path);
        let (found, message) = match name {
            Some(name) => (catalog.schema_named(path.database, name), format!("schema \"{name}\" does not exist")),
            None => (catalog.current_schema(path), "no schema has been selected for CURRENT_SCHEMA".to_owned()),
        };
        found.ok_or_else(|| Error::new(SqlState::INVALID_SCHEMA_NAME, message))
    }

    fn add_table_entry(&mut self, entries: &mut Vec<ListedTable>, written: &PublishedTable) -> Result<()> {
        let table = self.publishable_table(&written.name)?;
        let filter = written.filter.as_deref().map(|tree| self.row_filter(&table, tree)).transpose()?;
        let entry =
            ListedTable { id: 0, table: table.id, columns: self.column_list(&table, &written.columns)?, filter };
        let Some(earlier) = entries.iter().find(|earlier| earlier.table == table.id) else {
            entries.push(entry);
            return Ok(());
        };
        let clauses = match [earlier, &entry] {
            both if both.iter().any(|it| it.filter.is_some()) => "WHERE clauses",
            both if both.iter().any(|it| !it.columns.is_empty()) => "column lists",
            _ => return Ok(()),
        };
        let message = format!("conflicting or redundant {clauses} for table \"{}\"", table.name);
        self.fail(SqlState::DUPLICATE_OBJECT, message, name_span(&written.name))
    }

    /// The table of this name, which the current role must own.
    fn publishable_table(&self, name: &ast::ObjectName) -> Result<Arc<Table>> {
        let (catalog, relation) = (self.context.catalog, self.relation(name)?);
        self.require_relation_ddl(&relation, false);
        let kind = match &relation {
            Relation::Table(table) if catalog.is_publishable(table) => return Ok(table.clone()),
            Relation::Index(..) => {
                let message = format!("\"{}\" is an index", relation.name());
                return self.fail(SqlState::WRONG_OBJECT_TYPE, message, name_span(name));
            }
            Relation::Virtual(_) => "system table",
            Relation::Table(table) if table.view.is_none() && catalog.is_temporary(table.schema) => "temporary table",
            Relation::Table(table) if table.view.is_none() => "unlogged table",
            other => other.kind(),
        };
        let message = format!("cannot add relation \"{}\" to publication", relation.name());
        let error = Error::new(SqlState::INVALID_PARAMETER_VALUE, message);
        Err(self
            .locate_error(error.with_detail(format!("This operation is not supported for {kind}s.")), name_span(name)))
    }

    fn column_list(&self, table: &Table, names: &[ast::Ident]) -> Result<Vec<ColumnId>> {
        let mut columns = Vec::new();
        for name in names {
            let column = &table.columns[self.altered_column_position(table, name)?];
            let (state, wrong) = if column.generated {
                (SqlState::INVALID_COLUMN_REFERENCE, "cannot use generated")
            } else if columns.contains(&column.id) {
                (SqlState::DUPLICATE_OBJECT, "duplicate")
            } else {
                columns.push(column.id);
                continue;
            };
            return self.fail(
                state,
                format!("{wrong} column \"{}\" in publication column list", ident(name)),
                name.span,
            );
        }
        columns.sort_unstable();
        Ok(columns)
    }

    /// The stream evaluates a filter long after the write, and for another role. So it may depend on the row alone, and
    /// run no code of a user.
    fn row_filter(&mut self, table: &Table, tree: &ast::Expr) -> Result<StoredSql> {
        let (stored, bound) = self.store_condition(table, tree, "publication WHERE expressions")?;
        let is_foreign = |ty: &Type| {
            ty.oid() >= FIRST_USER_OID || ty.extension().is_some() || is_object_name_type(ty.element().unwrap_or(ty))
        };
        let mut is_of_user = |part: &Expr| match part {
            Expr::Routine { .. } => true,
            // The functions of extensions are declared as `extension.name`.
            Expr::Call { function, .. } if function.name().contains('.') => true,
            _ => is_foreign(part.declared_ty()),
        };
        let has_user_column =
            stored.columns().into_iter().filter_map(|id| table.column(id)).any(|it| is_foreign(&it.ty));
        let reason = if has_user_column || !stored.uses().is_empty() || bound.any(&mut is_of_user) {
            "Functions, types and collations of users and extensions are not allowed, nor are names of objects."
        } else if names_table_oid(table, &stored) {
            "System columns are not allowed."
        } else if !bound.is_immutable() {
            "Only immutable functions are allowed."
        } else {
            return Ok(stored);
        };
        let error =
            Error::unsupported("invalid publication WHERE expression", "Filter on a column that holds the answer.");
        Err(self.locate_error(error.with_detail(reason), tree.span()))
    }
}

/// `tableoid` is bound as a constant, so only the text shows it.
fn names_table_oid(table: &Table, filter: &StoredSql) -> bool {
    let outline = TokenOutline::of(filter.original_text());
    let mut names = (0..outline.pieces.len()).filter_map(|at| outline.name(at));
    table.position_of_name("tableoid").is_none() && names.any(|name| name == "tableoid")
}
