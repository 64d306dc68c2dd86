//! Values of named types as programs that embed the engine get and give them: as text, also inside arrays and rows.

use super::NamedKind;
use crate::error::{Error, Result, SqlState};
use crate::{Type, TypeContext, Value};
use std::sync::Arc;

impl Type {
    /// A value of this type as one of [`Type::outward`].
    pub fn export(&self, value: &Value, ctx: &TypeContext) -> Result<Value> {
        Ok(match (self.base(), value) {
            (ty, _) if value.is_null() || !ty.has_named() => value.clone(),
            (Type::Array(element), Value::Array(array)) => {
                Value::Array(Arc::new(array.map(element.outward(), |value| element.export(value, ctx))?))
            }
            (Type::Row(row), Value::Record(values)) => {
                let fields = row.fields.iter().zip(values.iter());
                Value::Record(fields.map(|((_, ty), value)| ty.export(value, ctx)).collect::<Result<_>>()?)
            }
            (ty, _) => {
                let mut text = String::new();
                value.write_text(ty, ctx, &mut text);
                text.into()
            }
        })
    }

    /// A value of [`Type::outward`], or a text, as one of this type. An array of numbers also serves as a vector.
    pub fn import(&self, value: &Value, ctx: &TypeContext) -> Result<Value> {
        if let Some(NamedKind::Domain(base) | NamedKind::Collated(base, _)) = self.form() {
            return base.import(value, ctx);
        }
        Ok(match (self, value) {
            (ty, _) if value.is_null() || !ty.has_named() => value.clone(),
            (ty, Value::Text(text)) => Value::parse(text, ty, ctx)?,
            (ty, Value::Array(array))
                if let Some(precision) = ty.vector_precision()
                    && Type::from(array.element_type()).is_number() =>
            {
                super::base::vector::from_array(precision, value, ty.typmod(), ctx)?
            }
            (Type::Array(element), Value::Array(array)) => {
                Value::Array(Arc::new(array.map(&**element, |value| element.import(value, ctx))?))
            }
            (Type::Row(row), Value::Record(values)) if values.len() == row.fields.len() => {
                let fields = row.fields.iter().zip(values.iter());
                Value::Record(fields.map(|((_, ty), value)| ty.import(value, ctx)).collect::<Result<_>>()?)
            }
            (ty, _) => {
                let message = format!("a value of type {} is no {}", value.natural_type().sql_name(), ty.sql_name());
                return Err(Error::new(SqlState::DATATYPE_MISMATCH, message));
            }
        })
    }
}
