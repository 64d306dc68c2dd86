//! Values of composite types: `ROW_COST(...)` cast to one.

use crate::binder::Binder;
use crate::plan::Expr;
use quorate_types::error::Result;
use quorate_types::{CastKind, RowType, Type, can_cast};
use sqlparser::tokenizer::Span;
use std::sync::Arc;

impl Binder<'_> {
    /// The fields of `ROW_COST(...)` as a value of a composite type.
    pub(super) fn cast_row_to_composite(
        &mut self,
        mut fields: Vec<Expr>,
        to: &Arc<RowType>,
        kind: CastKind,
        span: Span,
    ) -> Result<Expr> {
        self.note_row_cast(&fields, &Type::Row(to.clone()));
        if self.is_binding_stored_sql() {
            // Attributes that were added since are NULL.
            fields.extend(to.fields.iter().skip(fields.len()).map(|(_, ty)| Expr::null(ty.base().clone())));
        }
        if fields.len() != to.fields.len() {
            return Err(self.locate_error(to.wrong_count(fields.len()), span));
        }
        let kind = kind.max(CastKind::Assignment);
        let mut cast = Vec::with_capacity(fields.len());
        for (at, (field, (_, ty))) in fields.into_iter().zip(&to.fields).enumerate() {
            let field = self.restore_unknown_type(field);
            if !can_cast(field.ty(), ty, kind) {
                return Err(self.locate_error(to.wrong_field(at, field.ty()), span));
            }
            cast.push(self.coerce_unchecked(field, ty.base(), kind, span)?);
        }
        Ok(Expr::Row { fields: cast, ty: Type::Row(to.clone()) })
    }

    /// Undoes the default type `text` that ROW gave an untyped literal or parameter.
    fn restore_unknown_type(&mut self, field: Expr) -> Expr {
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
