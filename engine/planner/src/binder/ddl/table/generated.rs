//! Generated columns: `GENERATED ALWAYS AS (expression) [STORED | VIRTUAL]`.
//!
//! A statement gives such a column NULL, and the row writer computes a stored one over the finished row
//! (`WriteRules::generated`). A virtual one is computed where it is read (`binder/virtual_columns.rs`).

use crate::binder::Binder;
use crate::catalog::stored::UsedObject;
use crate::catalog::user_type::defining_descriptor_id;
use crate::catalog::{Column, ColumnId, ForeignKeyRule, StoredSql, Table};
use crate::plan::Expr;
use crate::plan::changes::ddl::{AlterAction, NewForeignKey};
use quorate_types::error::{Error, Result, SqlState};
use sqlparser::ast::{self, Spanned};

/// The expression of a column that is declared as generated.
pub(in crate::binder) fn declared_generation_expr(definition: &ast::ColumnDef) -> Option<&ast::Expr> {
    definition.options.iter().find_map(|option| match &option.option {
        ast::ColumnOption::Generated {
            generated_as: _,
            sequence_options: _,
            generation_expr,
            generation_expr_mode: _,
            generated_keyword: _,
        } => generation_expr.as_ref(),
        _ => None,
    })
}

/// The error of a value that a statement gives to a generated column.
pub(in crate::binder) fn generated_column_write_error(column: &Column, message: String) -> Error {
    let detail = format!("Column \"{}\" is a generated column.", column.name);
    Error::new(SqlState::GENERATED_ALWAYS, message).with_detail(detail)
}

pub(in crate::binder) fn generated_column_insert_error(column: &Column) -> Error {
    generated_column_write_error(column, format!("cannot insert a non-DEFAULT value into column \"{}\"", column.name))
}

impl Binder<'_> {
    /// The expression of the generated column at position `place`, in stored form.
    pub(super) fn store_generation(&mut self, table: &Table, place: usize, tree: &ast::Expr) -> Result<StoredSql> {
        let column = &table.columns[place];
        let bound = self.row_expr(table, tree, "column generation expressions")?;
        let mut used = None;
        bound.walk(&mut |part| {
            if let Expr::Column { slot, .. } = part {
                used = used.or(table.columns.get(*slot).filter(|other| other.generated));
            }
        });
        if let Some(used) = used {
            let message = format!("cannot use generated column \"{}\" in column generation expression", used.name);
            let error = Error::new(SqlState::INVALID_OBJECT_DEFINITION, message);
            return Err(self.locate_error(
                error.with_detail("A generated column cannot reference another generated column."),
                tree.span(),
            ));
        }
        if !self.coerce_for_named_column(bound, &column.ty, Some(&column.name), tree.span())?.is_immutable() {
            return self.fail(
                SqlState::INVALID_OBJECT_DEFINITION,
                "generation expression is not immutable".into(),
                tree.span(),
            );
        }
        let stored =
            self.make_stored_sql(tree, &|binder, tree| binder.bind_column_value_expr(Some(table), column, tree))?;
        refuse_user_code_in_virtual(table, column, &stored).map_err(|error| self.locate_error(error, tree.span()))?;
        Ok(stored)
    }

    /// The value of a generated column over a row of its table.
    pub(in crate::binder) fn generated_value(&mut self, table: &Table, column: &Column) -> Result<Expr> {
        let stored = column.default.as_ref().ok_or_else(|| Error::internal("a generated column has no expression"))?;
        self.bind_stored_with(Some(table), stored, |binder, tree| {
            binder.bind_column_value_expr(Some(table), column, tree)
        })
    }

    /// The positions and stored values of all generated columns of a table. A virtual one is NULL, whatever a trigger has set.
    pub(in crate::binder) fn generated_values(&mut self, table: &Table) -> Result<Vec<(usize, Expr)>> {
        let generated = table.visible_columns().filter(|(_, column)| column.generated);
        let mut stored = |column: &Column| match column.is_virtual {
            true => Ok(Expr::null(column.ty.clone())),
            false => self.generated_value(table, column),
        };
        generated.map(|(place, column)| Ok((place, stored(column)?))).collect()
    }

    /// ALTER COLUMN ... DROP EXPRESSION: the values stay.
    pub(super) fn drop_expression(
        &mut self,
        table: &Table,
        name: &ast::Ident,
        if_exists: bool,
    ) -> Result<Option<AlterAction>> {
        let column = &table.columns[self.altered_column_position(table, name)?];
        let hint = "Add an ordinary column, and fill it with UPDATE.";
        self.refuse_if(column.is_virtual, "DROP EXPRESSION of a virtual generated column", hint, name.span)?;
        if column.generated {
            return Ok(Some(AlterAction::SetDefault { column: column.id, default: None }));
        }
        let message =
            format!("column \"{}\" of relation \"{}\" is not a stored generated column", column.name, table.name);
        if !if_exists {
            return self.fail(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message, name.span);
        }
        self.skip_with_notice(SqlState::SUCCESSFUL_COMPLETION, message);
        Ok(None)
    }
}

/// Adds to the SET of an UPDATE the generated columns that change with it, so that their keys and constraints are
/// maintained.
pub(in crate::binder) fn add_dependent_generated_columns(table: &Table, set: &mut Vec<(usize, Expr)>) {
    for (place, column) in table.visible_columns().filter(|(_, column)| column.generated) {
        let inputs = column.default.as_ref().map(StoredSql::columns).unwrap_or_default();
        let follows = set.iter().any(|(changed, _)| inputs.contains(&table.columns[*changed].id));
        if follows && set.iter().all(|(changed, _)| *changed != place) {
            set.push((place, Expr::null(column.ty.clone())));
        }
    }
}

/// A virtual column is computed for whichever role reads it, so it must run no code of the table's owner.
pub(super) fn refuse_user_code_in_virtual(table: &Table, column: &Column, expression: &StoredSql) -> Result<()> {
    if !column.is_virtual {
        return Ok(());
    }
    let (used, inputs) = (expression.uses(), expression.columns());
    let mut columns = inputs.iter().filter_map(|id| table.column(*id)).chain([column]);
    let what = if used.iter().any(|it| matches!(it, UsedObject::Routine(_))) {
        "function"
    } else if used.iter().any(|it| matches!(it, UsedObject::Type(_)))
        || columns.any(|it| it.ty.any_part(&|part| defining_descriptor_id(part.oid()).is_some()))
    {
        "type"
    } else {
        return Ok(());
    };
    let message = format!("virtual generated column \"{}\" cannot use a user-defined {what}", column.name);
    Err(Error::unsupported(message, "Make the column STORED."))
}

/// Refuses virtual columns in indexes or keys, which `what` names.
pub(in crate::binder::ddl) fn refuse_virtual_columns(table: &Table, what: &str, columns: &[ColumnId]) -> Result<()> {
    if !columns.iter().filter_map(|id| table.column(*id)).any(|column| column.is_virtual) {
        return Ok(());
    }
    Err(Error::unsupported(format!("{what} on virtual generated columns are not supported"), "Make the column STORED."))
}

/// A foreign key cannot set a generated column, nor have a virtual one.
pub(super) fn refuse_generated_in_foreign_key(table: &Table, key: &NewForeignKey) -> Result<()> {
    use ForeignKeyRule as R;
    refuse_virtual_columns(table, "foreign key constraints", &key.columns)?;
    let event = match (key.on_update, key.on_delete) {
        _ if !key.columns.iter().filter_map(|id| table.column(*id)).any(|column| column.generated) => return Ok(()),
        (R::SetNull | R::SetDefault | R::Cascade, _) => "UPDATE",
        (_, R::SetNull | R::SetDefault) => "DELETE",
        _ => return Ok(()),
    };
    let message = format!("invalid ON {event} action for foreign key constraint containing generated column");
    Err(Error::new(SqlState::SYNTAX_ERROR, message))
}

/// The type of a column that a generated column reads is fixed.
pub(super) fn refuse_retyping_source_column(table: &Table, column: &Column) -> Result<()> {
    let reads =
        |other: &&Column| other.generated && other.default.as_ref().is_some_and(|it| it.columns().contains(&column.id));
    let Some(user) = table.columns.iter().find(reads) else { return Ok(()) };
    let detail = format!("Column \"{}\" is used by generated column \"{}\".", column.name, user.name);
    Err(Error::new(SqlState::FEATURE_NOT_SUPPORTED, "cannot alter type of a column used by a generated column")
        .with_detail(detail))
}
