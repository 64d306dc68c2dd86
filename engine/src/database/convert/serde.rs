//! [`Row`] as `serde::Serialize`: SQL's `to_json` of the row, except that no digit is lost.
//!
//! Most readers of JSON turn a fraction into a binary float. So a `numeric` is always a string, and a number inside a
//! JSON column is a string if no Rust number has its digits.

use crate::database::Row;
use crate::sql::types::json_text::{self, Parts};
use crate::sql::types::{Dimension, Numeric, TypeContext, Value};
use quorate_function::json_write::{named_field, text_of};
use quorate_types::{Type, stack};
use serde::ser::{Error as _, Serialize, Serializer};

/// A map from the names of the columns to their values, as SQL's `to_json` would write it. A `numeric` is a string, so
/// that it keeps its digits. It is an error if two columns have the same name.
impl Serialize for Row {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let columns = self.columns();
        for (at, column) in columns.iter().enumerate() {
            if columns[..at].iter().any(|earlier| earlier.name == column.name) {
                let message = format!("the row has two columns named \"{}\"; rename one with AS", column.name);
                return Err(S::Error::custom(message));
            }
        }
        let default = TypeContext::default();
        let context = self.text_context().unwrap_or(&default);
        let fields = columns.iter().zip(self.values());
        serializer.collect_map(
            fields.map(|(column, value)| (&*column.name, TypedValue { value, ty: Type::from(&column.ty), context })),
        )
    }
}

struct TypedValue<'a> {
    value: &'a Value,
    ty: Type,
    context: &'a TypeContext,
}

impl Serialize for TypedValue<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let context = self.context;
        match self.value {
            Value::Null => serializer.serialize_none(),
            Value::Bool(value) => serializer.serialize_bool(*value),
            Value::Int2(number) => serializer.serialize_i16(*number),
            Value::Int4(number) => serializer.serialize_i32(*number),
            Value::Int8(number) => serializer.serialize_i64(*number),
            Value::Float4(number) if number.is_finite() => serializer.serialize_f32(*number),
            Value::Float8(number) if number.is_finite() => serializer.serialize_f64(*number),
            Value::Text(text) => serializer.serialize_str(text),
            Value::Json(_) | Value::Jsonb(_) => JsonText(&self.value.to_text(context)).serialize(serializer),
            Value::Array(array) => {
                let element = &self.ty.element().cloned().unwrap_or_else(|| array.element_type().into());
                Elements { values: array.values(), dimensions: array.dimensions(), element, context }
                    .serialize(serializer)
            }
            Value::Record(fields) => stack::with_enough_stack(|| {
                serializer.collect_map(fields.iter().enumerate().map(|(at, value)| {
                    let (name, ty) = named_field(&self.ty, at, value);
                    (name, TypedValue { value, ty, context })
                }))
            }),
            other => serializer.serialize_str(&text_of(other, &self.ty, context).map_err(S::Error::custom)?),
        }
    }
}

/// An array, or a part of it that has only the last of its dimensions.
struct Elements<'a> {
    values: &'a [Value],
    dimensions: &'a [Dimension],
    element: &'a Type,
    context: &'a TypeContext,
}

impl Serialize for Elements<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let Elements { values, element, context, .. } = *self;
        match self.dimensions {
            [first, dimensions @ ..] if !dimensions.is_empty() && !values.is_empty() => {
                let parts = values.chunks(values.len() / first.length as usize);
                serializer.collect_seq(parts.map(|values| Elements { values, dimensions, element, context }))
            }
            _ => serializer.collect_seq(values.iter().map(|value| TypedValue { value, ty: element.clone(), context })),
        }
    }
}

/// A valid JSON text. Its keys keep their order.
struct JsonText<'a>(&'a str);

impl Serialize for JsonText<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        stack::with_enough_stack(|| match json_text::parts(self.0).map_err(S::Error::custom)? {
            Parts::Object(members) => serializer.collect_map(members.iter().map(|(key, text)| (key, JsonText(text)))),
            Parts::Array(items) => serializer.collect_seq(items.into_iter().map(JsonText)),
            Parts::Scalar(text) => json_scalar(text).map_err(S::Error::custom)?.serialize(serializer),
        })
    }
}

/// A scalar of a JSON text. A number stays one only if it would be written with the same value.
fn json_scalar(text: &str) -> serde_json::Result<serde_json::Value> {
    if json_text::type_name(text) != "number" {
        return serde_json::from_str(text);
    }
    let integer = text.parse::<i64>().map(Into::into).or_else(|_| text.parse::<u64>().map(Into::into));
    let exact = |text: &str| text.parse::<Numeric>().ok();
    Ok(integer.unwrap_or_else(|_| match text.parse::<f64>() {
        Ok(float) if float.is_finite() && exact(&float.to_string()) == exact(text) => float.into(),
        _ => text.into(),
    }))
}
