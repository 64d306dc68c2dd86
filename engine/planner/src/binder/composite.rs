//! Values of composite types: `ROW(...)` cast to one, and assignment to a field.

use super::Binder;
use super::scope::ident;
use crate::catalog::Column;
use crate::plan::Expr;
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{CastKind, RowType, Type, can_cast};
use sqlparser::ast;
use sqlparser::tokenizer::Span;
use std::sync::Arc;

impl Binder<'_> {
    /// The fields of `ROW(...)` as a value of a composite type.
    pub(super) fn row_as(&mut self, fields: Vec<Expr>, to: &Arc<RowType>, kind: CastKind, span: Span) -> Result<Expr> {
        if fields.len() != to.fields.len() {
            return Err(self.at(to.wrong_count(fields.len()), span));
        }
        let kind = kind.max(CastKind::Assignment);
        let mut cast = Vec::with_capacity(fields.len());
        for (at, (field, (_, ty))) in fields.into_iter().zip(&to.fields).enumerate() {
            let field = self.undecided(field);
            if !can_cast(field.ty(), ty, kind) {
                return Err(self.at(to.wrong_field(at, field.ty()), span));
            }
            cast.push(self.coerce_unchecked(field, ty.base(), kind, span)?);
        }
        Ok(Expr::Row { fields: cast, ty: Type::Row(to.clone()) })
    }

    /// Takes back the type text that ROW gave a literal or parameter for want of a better one.
    fn undecided(&mut self, field: Expr) -> Expr {
        match field {
            Expr::Literal { value, ty: Type::Text } => Expr::literal(value, Type::Unknown),
            Expr::Parameter { index, ty: Type::Text }
                if self.deciding.get(index) == Some(&1)
                    && self.context.parameters.get(index).is_none_or(Option::is_none) =>
            {
                self.parameters[index] = None;
                Expr::Parameter { index, ty: Type::Unknown }
            }
            other => other,
        }
    }
}

/// Assignment to fields.
impl Binder<'_> {
    /// The value of a column after its field at the end of `path` has got `value`.
    pub(super) fn with_field(&mut self, old: Expr, column: &Column, path: &[ast::Ident], value: Expr) -> Result<Expr> {
        let new = self.replace_field(old, column.ty.base(), path, value, &column.name)?;
        self.checked(new, &column.ty)
    }

    fn replace_field(&mut self, old: Expr, ty: &Type, path: &[ast::Ident], value: Expr, of: &str) -> Result<Expr> {
        let Some((name, rest)) = path.split_first() else {
            return self.assign_named(value, ty, Some(of), Span::empty());
        };
        let wanted = ident(name);
        let refused = |state, reason: String| {
            self.at(
                Error::new(state, format!("cannot assign to field \"{wanted}\" of column \"{of}\" because {reason}")),
                name.span,
            )
        };
        let Type::Row(row) = ty.base() else {
            return Err(refused(
                SqlState::DATATYPE_MISMATCH,
                format!("its type {} is not a composite type", ty.sql_name()),
            ));
        };
        let Some(at) = row.fields.iter().position(|(field, _)| *field == wanted) else {
            return Err(refused(SqlState::UNDEFINED_COLUMN, format!("there is no such column in data type {ty}")));
        };
        let mut fields: Vec<Expr> =
            self.row_fields_of(unchecked(old), name.span)?.into_iter().map(|(_, field)| field).collect();
        fields[at] = self.replace_field(fields[at].clone(), row.fields[at].1.base(), rest, value, &wanted)?;
        Ok(Expr::Row { fields, ty: ty.base().clone() })
    }

    /// The value of a column whose fields INSERT names one by one; `value` gives that of the target at a place.
    pub(super) fn of_fields(
        &mut self,
        column: &Column,
        targets: &[ast::ObjectName],
        value: &mut dyn FnMut(&mut Self, usize) -> Result<Expr>,
    ) -> Result<Expr> {
        let mut row = Expr::null(column.ty.base().clone());
        for (place, path) in targets.iter().map(|name| field_path(column, name)).enumerate() {
            if !path.is_empty() {
                let value = value(self, place)?;
                row = self.with_field(row, column, &path, value)?;
            }
        }
        Ok(row)
    }
}

/// The names of the fields behind that of a composite column in a target; none if it names a whole column.
pub(super) fn field_path(column: &Column, target: &ast::ObjectName) -> Vec<ast::Ident> {
    let mut names = target.0.iter().filter_map(ast::ObjectNamePart::as_ident);
    let is_of_column = column.ty.base().is_composite() && names.next().is_some_and(|first| ident(first) == column.name);
    if is_of_column { names.cloned().collect() } else { Vec::new() }
}

/// A value without the check of its domains, for one that will be checked after a further change.
pub(super) fn unchecked(value: Expr) -> Expr {
    match value {
        Expr::Checked { input, .. } => *input,
        other => other,
    }
}
