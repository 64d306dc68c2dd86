//! ALTER COLUMN ... TYPE: all of a statement together, since their expressions see the row as it was.

use super::Binder;
use super::scope::ident;
use crate::catalog::{ColumnId, Table};
use crate::plan::ddl::{AlterAction, Conversion};
use crate::plan::rules::may_refer;
use crate::plan::{Expr, TableCheck};
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{CastKind, Type, can_cast};
use sqlparser::ast::{self, Spanned};

/// A new type of a column, and how its values are made.
pub(super) type NewType<'s> = (&'s ast::Ident, &'s ast::DataType, Option<&'s ast::Expr>);

impl Binder<'_> {
    /// ALTER COLUMN ... TYPE, all of a statement.
    pub(super) fn set_types(&mut self, table: &Table, changes: &[NewType<'_>]) -> Result<AlterAction> {
        let (mut after, mut types, mut values, mut places) = (table.clone(), Vec::new(), Vec::new(), Vec::new());
        for (name, data_type, using) in changes {
            let place = self.altered(table, name)?;
            if places.contains(&place) {
                let message = format!("cannot alter type of column \"{}\" twice", ident(name));
                return self.fail(SqlState::FEATURE_NOT_SUPPORTED, message, name.span);
            }
            let ty = self.data_type(data_type)?;
            if table.columns[place].identity.is_some() {
                self.refuse_identity_type(&ty)?;
            }
            let id = table.columns[place].id;
            values.extend(self.conversion(table, place, &ty, *using, name)?.map(|value| (id, value)));
            after.columns[place].ty = ty.clone();
            types.push((id, ty));
            places.push(place);
            if self.default_of(&after.columns[place]).is_err() {
                let (wrong, ty) = (&table.columns[place].name, after.columns[place].ty.sql_name());
                let message = format!("default for column \"{wrong}\" cannot be cast automatically to type {ty}");
                return self.fail(SqlState::DATATYPE_MISMATCH, message, name.span);
            }
        }
        let Some((name, ..)) = changes.first() else { return Err(Error::internal("no column gets another type")) };
        let convert = self.constraints_after(&after, &places, name)?;
        let convert = (!values.is_empty()).then_some(Conversion { values, ..convert });
        Ok(AlterAction::SetTypes { types, convert })
    }

    /// What must hold of the rows of a table with new types in `places`; fails if the constraints make no sense with them.
    fn constraints_after(&mut self, after: &Table, places: &[usize], name: &ast::Ident) -> Result<Conversion> {
        let checks = self.checks(after).map_err(|error| match self.places.span(name.span) {
            Some((start, end)) => error.with_span(start, end),
            None => error,
        })?;
        let foreign_keys = self.links_from(&std::sync::Arc::new(after.clone()), Some(places))?;
        let referenced_by = self.links_to(after, Some(places))?;
        let ends = foreign_keys.iter().map(|check| (&check.key, after, &*check.parent));
        for (key, child, parent) in ends.chain(referenced_by.iter().map(|action| (&action.key, &*action.child, after)))
        {
            let pairs = key.columns.iter().zip(&key.parent_columns);
            let types =
                |(own, other): (&ColumnId, &ColumnId)| Some((&child.column(*own)?.ty, &parent.column(*other)?.ty));
            if !pairs.filter_map(types).all(|(own, other)| may_refer(own, other)) {
                let message = format!("foreign key constraint \"{}\" cannot be implemented", key.name);
                let detail = "Its columns and those that it refers to would be of incompatible types.";
                let error = Error::new(SqlState::DATATYPE_MISMATCH, message).with_detail(detail);
                return Err(self.at(error, name.span));
            }
        }
        let validated = |check: &&TableCheck| after.checks.iter().any(|it| it.name == check.name && it.validated);
        let checks = checks.iter().filter(validated).cloned().collect();
        let foreign_keys = foreign_keys.into_iter().filter(|check| check.key.validated).collect();
        Ok(Conversion { values: Vec::new(), checks, foreign_keys, referenced_by })
    }

    /// How stored values become values of the new type; `None` if they stay as they are.
    fn conversion(
        &mut self,
        table: &Table,
        place: usize,
        ty: &Type,
        using: Option<&ast::Expr>,
        name: &ast::Ident,
    ) -> Result<Option<Expr>> {
        let column = &table.columns[place];
        if let Some(using) = using {
            let bound = self.row_expr(table, using, "transform expressions")?;
            return self.assign_named(bound, ty, Some(&column.name), using.span()).map(Some);
        }
        if *ty == column.ty || is_wider(&column.ty, ty) {
            return Ok(None);
        }
        if !column.ty.same_base(ty) && !can_cast(&column.ty, ty, CastKind::Assignment) {
            let message = format!("column \"{}\" cannot be cast automatically to type {}", column.name, ty.sql_name());
            let hint = format!("You might need to specify \"USING {}::{}\".", column.name, ty);
            let error = Error::new(SqlState::DATATYPE_MISMATCH, message).with_hint(hint);
            return Err(self.at(error, name.span));
        }
        let value = Expr::column(place, column.ty.clone());
        self.coerce(value, ty, CastKind::Assignment, name.span).map(Some)
    }
}

/// Whether every stored value of `from` is one of `to`, in the same bytes.
fn is_wider(from: &Type, to: &Type) -> bool {
    match (from, to) {
        (Type::Varchar(_), Type::Text | Type::Varchar(None)) | (Type::Text, Type::Varchar(None)) => true,
        (Type::Varchar(Some(from)), Type::Varchar(Some(to))) => from <= to,
        (Type::Numeric(_), Type::Numeric(None)) => true,
        _ => false,
    }
}
