//! `[CONSTRAINT name] NOT NULL column [NOT VALID]`, and the actions that name such a constraint. `catalog/table/not_null.rs` has the
//! stored forms.
//!
//! An unnamed constraint answers to a name made of the current names of its table and column. DROP CONSTRAINT IF EXISTS
//! ignores such implicit names, because migrations for PostgreSQL 15 often use them for a temporary CHECK.

use crate::binder::Binder;
use crate::binder::scope::ident;
use crate::binder::stored::NameResolution;
use crate::catalog::{Column, Index, Table, quote_ident};
use crate::parser::ClausePlaceholder;
use crate::plan::changes::ddl::{AlterAction, NewCheck};
use quorate_types::error::{Result, SqlState};
use sqlparser::ast;
use sqlparser::tokenizer::Span;

/// The name and the column of a table's constraint, if it is NOT NULL.
pub(in crate::binder) fn as_not_null_constraint(
    constraint: &ast::TableConstraint,
) -> Option<(Option<&ast::Ident>, &ast::Ident)> {
    let ast::TableConstraint::Check(check) = constraint else { return None };
    let ast::Expr::CompoundIdentifier(parts) = &*check.expr else { return None };
    let [mark, column] = parts.as_slice() else { return None };
    (ClausePlaceholder::from_name(&mark.value) == Some(ClausePlaceholder::NotNull))
        .then_some((check.name.as_ref(), column))
}

/// The column whose NOT NULL a DROP CONSTRAINT removes. IF EXISTS passes over a name that the constraint was not given, since
/// migrations for PostgreSQL 15 use such names for checks that they drop after SET NOT NULL.
pub(in crate::binder) fn column_of_dropped_not_null<'t>(
    table: &'t Table,
    name: &ast::Ident,
    if_exists: bool,
) -> Option<&'t Column> {
    let is_given = |column: &Column| !column.not_null_name.is_empty() || column.nullable;
    table.not_null_named(&ident(name)).filter(|column| !if_exists || is_given(column))
}

impl Binder<'_> {
    /// Applies those among the constraints of CREATE TABLE.
    pub(super) fn apply_not_null_constraints(
        &self,
        table: &mut Table,
        constraints: &[ast::TableConstraint],
    ) -> Result<()> {
        for (name, column) in constraints.iter().filter_map(as_not_null_constraint) {
            let id = table.columns[self.altered_column_position(table, column)?].id;
            table.set_nullable(id, false, name.map(ident).as_deref());
        }
        Ok(())
    }

    /// ADD NOT NULL; `None` if the column has the constraint already.
    pub(super) fn add_not_null(
        &mut self,
        table: &Table,
        (given, column): (Option<&ast::Ident>, &ast::Ident),
        not_valid: bool,
        taken: &mut Vec<String>,
    ) -> Result<Option<AlterAction>> {
        let column = &table.columns[self.altered_column_position(table, column)?];
        let is_own = |name: &&ast::Ident| table.not_null_named(&ident(name)).is_some_and(|known| known.id == column.id);
        if let Some(name) = given.filter(|name| !is_own(name)) {
            self.check_constraint_name_free(table, &ident(name), name.span)?;
        }
        if !not_valid {
            return Ok(Some(AlterAction::SetNullable { column: column.id, nullable: false, name: given.map(ident) }));
        }
        if table.refuses_nulls_in(&column.name) {
            return Ok(None);
        }
        let chosen = || self.choose_constraint_name(table, Some(&column.name), "not_null", taken);
        let name = given.map_or_else(chosen, ident);
        taken.push(name.clone());
        // For a row, IS NOT NULL would ask for its fields.
        let test = if column.ty.base().is_row() { "IS DISTINCT FROM NULL" } else { "IS NOT NULL" };
        let text = format!("{} {test}", quote_ident(&column.name));
        let expression =
            self.resolved_expr(&text, NameResolution::Path, &|binder, tree| binder.row_condition(table, tree))?;
        let condition = self.stored_condition(table, &expression)?;
        Ok(Some(AlterAction::AddCheck {
            check: NewCheck { name, expression, condition, is_not_null: true },
            not_valid,
        }))
    }

    /// DROP NOT NULL, unless a key or an identity needs the constraint.
    pub(super) fn drop_not_null(&self, table: &Table, column: &Column, span: Span) -> Result<AlterAction> {
        let is_in = |index: &Index| index.columns.iter().any(|key| key.column == column.id);
        let (state, wrong) = if column.identity.is_some() {
            (SqlState::SYNTAX_ERROR, format!("of relation \"{}\" is an identity column", table.name))
        } else if table.primary_key().is_some_and(is_in) {
            (SqlState::INVALID_TABLE_DEFINITION, "is in a primary key".to_owned())
        } else if table.identity.index(table).is_some_and(is_in) {
            (SqlState::INVALID_TABLE_DEFINITION, "is in index used as replica identity".to_owned())
        } else {
            return Ok(AlterAction::SetNullable { column: column.id, nullable: true, name: None });
        };
        self.fail(state, format!("column \"{}\" {wrong}", column.name), span)
    }
}
