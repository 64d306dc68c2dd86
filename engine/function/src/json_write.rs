//! SQL values as JSON: as text, with exactly PostgreSQL's spacing, and as trees for jsonb.
//!
//! ```text
//!  to_json, row_to_json     {"a":1,"b":[1,2]}          json_build_object     {"a" : 1, "b" : [1,2]}
//!  json_agg, json_build_array   [1, 2]                 json_object_agg       { "a" : 1, "b" : 2 }
//! ```

use quorate_types::budget::{self, TextBuilder, ValueBudget, charged_bytes, json_charged_bytes};
use quorate_types::datetime::{write_date, write_timestamp, write_timestamptz};
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::json::{check_depth, write_string};
use quorate_types::named::base::hstore;
use quorate_types::{Dimension, Json, Numeric, Text, TextStyle, Type, TypeContext, Value, stack};
use std::sync::Arc;

/// Appends a quoted string.
pub fn write_quoted_string(text: &str, out: &mut TextBuilder) -> Result<()> {
    out.write(text.len(), |out| write_string(text, out))
}

/// Appends a value of type `ty` as JSON text; `pretty` puts the parts of the outermost level on lines of their own.
pub fn write(value: &Value, ty: &Type, types: &TypeContext, pretty: bool, out: &mut TextBuilder) -> Result<()> {
    let separator = if pretty { ",\n " } else { "," };
    match value {
        Value::Null => out.push("null"),
        _ if is_written_as_text(ty) => write_quoted_string(&budget::to_text_within_budget(value, ty, types)?, out),
        _ if ty.is_hstore() => {
            hstore::to_json(value).and_then(|json| out.write(charged_bytes(value)?, |out| json.write(out)))
        }
        Value::Bool(value) => out.push(if *value { "true" } else { "false" }),
        Value::Json(_) | Value::Jsonb(_) | Value::Int2(_) | Value::Int4(_) | Value::Int8(_) => {
            out.push_value(value, ty, types)
        }
        Value::Numeric(_) | Value::Float4(_) | Value::Float8(_) => {
            let text = value.to_text(types);
            let is_finite = text.bytes().any(|byte| byte.is_ascii_digit());
            if is_finite { out.push(&text) } else { write_quoted_string(&text, out) }
        }
        Value::Array(array) => {
            write_dimension(array.values(), array.dimensions(), &element_of(ty, array), types, separator, out)
        }
        Value::Record(fields) => {
            let ty = &*quorate_types::record_types::row_type(fields, ty, types);
            out.push("{")?;
            for (at, field) in fields.iter().enumerate() {
                out.push(if at > 0 { separator } else { "" })?;
                let (name, ty) = named_field(ty, at, field);
                write_quoted_string(&name, out)?;
                out.push(":")?;
                stack::with_enough_stack(|| write(field, &ty, types, false, out))?;
            }
            out.push("}")
        }
        other => write_quoted_string(&text_of(other, ty, types)?, out),
    }
}

/// Whether values of a type become their text form, whatever they are stored as. An `hstore` becomes an object.
fn is_written_as_text(ty: &Type) -> bool {
    ty.base().base_type().is_some() && !ty.is_hstore()
}

/// The rows of the first dimension, and the dimensions of each.
fn split_first_dimension<'a>(
    values: &'a [Value],
    dimensions: &'a [Dimension],
) -> (std::slice::Chunks<'a, Value>, &'a [Dimension]) {
    let (length, rest) = dimensions.split_first().map_or((1, dimensions), |(first, rest)| (first.length, rest));
    (values.chunks((values.len() / length.max(1) as usize).max(1)), rest)
}

fn write_dimension(
    values: &[Value],
    dimensions: &[Dimension],
    element: &Type,
    types: &TypeContext,
    separator: &str,
    out: &mut TextBuilder,
) -> Result<()> {
    out.push("[")?;
    let (rows, rest) = split_first_dimension(values, dimensions);
    for (at, row) in rows.enumerate() {
        out.push(if at > 0 { separator } else { "" })?;
        match rest {
            [] => write(&row[0], element, types, false, out)?,
            _ => write_dimension(row, rest, element, types, ",", out)?,
        }
    }
    out.push("]")
}

/// The type of the elements of an array of type `ty`.
pub fn element_of(ty: &Type, array: &quorate_types::Array) -> Type {
    ty.element().filter(|ty| ty.has_named()).map_or_else(|| array.element_type().into(), |ty| ty.base().clone())
}

/// The name and type of field `at` of a row; rows without names have `f1`, `f2` and so on.
pub fn named_field(ty: &Type, at: usize, field: &Value) -> (String, Type) {
    match ty.base() {
        Type::Row(row) if at < row.fields.len() => row.fields[at].clone(),
        _ => (format!("f{}", at + 1), Type::of(field)),
    }
}

/// A value as the key of an object.
pub fn key(value: &Value, ty: &Type, types: &TypeContext) -> Result<String> {
    match value {
        _ if is_written_as_text(ty) => budget::to_text_within_budget(value, ty, types),
        _ if ty.is_hstore()
            || matches!(value, Value::Array(_) | Value::Record(_) | Value::Json(_) | Value::Jsonb(_)) =>
        {
            let message = "key value must be scalar, not array, composite, or json";
            Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, message))
        }
        Value::Bool(value) => Ok(value.to_string()),
        _ => text_of(value, ty, types),
    }
}

/// Values that become strings. Times have one form in JSON, whatever the session writes.
pub fn text_of(value: &Value, ty: &Type, types: &TypeContext) -> Result<String> {
    let mut out = String::new();
    let style = TextStyle::default();
    match value {
        Value::Date(days) => write_date(*days, style, &mut out),
        Value::Timestamp(micros) => {
            write_timestamp(*micros, style, &mut out);
            out = out.replacen(' ', "T", 1);
        }
        Value::Timestamptz(micros) => {
            write_timestamptz(*micros, &types.zone, style, &mut out);
            out = out.replacen(' ', "T", 1);
            // The offset always has its minutes.
            if out.len() > 3 && matches!(out.as_bytes()[out.len() - 3], b'+' | b'-') && out.contains('T') {
                out.push_str(":00");
            }
        }
        other => return budget::to_text_within_budget(other, ty, types),
    }
    Ok(out)
}

/// A jsonb value of a tree that may have become deeper than its parts.
pub fn checked_jsonb_value(json: Json) -> Result<Value> {
    check_depth(&json)?;
    Ok(Value::Jsonb(Arc::new(json)))
}

/// Makes the parts of one document, on one budget.
pub struct JsonBuilder<'a> {
    types: &'a TypeContext,
    budget: ValueBudget,
}

impl<'a> JsonBuilder<'a> {
    pub fn new(types: &'a TypeContext) -> JsonBuilder<'a> {
        JsonBuilder { types, budget: ValueBudget::default() }
    }

    pub fn key(&mut self, value: &Value, ty: &Type) -> Result<Text> {
        let key = key(value, ty, self.types)?;
        self.budget.grow(size_of::<Text>() + key.len())?;
        Ok(Text::from(key))
    }

    /// A value of type `ty` as a tree.
    pub fn value_to_tree(&mut self, value: &Value, ty: &Type) -> Result<Json> {
        let json = match value {
            Value::Null => Json::Null,
            _ if is_written_as_text(ty) => {
                Json::String(Text::from(budget::to_text_within_budget(value, ty, self.types)?))
            }
            _ if ty.is_hstore() => hstore::to_json(value)?,
            Value::Bool(value) => Json::Bool(*value),
            Value::Numeric(number) if number.is_finite() => Json::Number(number.clone()),
            Value::Float4(_) | Value::Float8(_) => {
                let text = value.to_text(self.types);
                let number = text.parse::<Numeric>().ok().filter(Numeric::is_finite);
                number.map_or_else(|| Json::String(Text::from(text)), Json::Number)
            }
            Value::Int2(_) | Value::Int4(_) | Value::Int8(_) => {
                Json::Number(Numeric::from(value.as_i64().unwrap_or_default()))
            }
            Value::Json(text) => Json::parse(text)?,
            Value::Jsonb(json) => {
                return self.budget.grow(size_of::<Json>() + charged_bytes(value)?).map(|()| (**json).clone());
            }
            Value::Array(array) => {
                return self.dimension_to_tree(array.values(), array.dimensions(), &element_of(ty, array));
            }
            Value::Record(fields) => return stack::with_enough_stack(|| self.record_to_tree(fields, ty)),
            other => Json::String(Text::from(text_of(other, ty, self.types)?)),
        };
        self.budget.grow(size_of::<Json>() + json_charged_bytes(&json)?)?;
        Ok(json)
    }

    fn record_to_tree(&mut self, fields: &[Value], ty: &Type) -> Result<Json> {
        let ty = &*quorate_types::record_types::row_type(fields, ty, self.types);
        let mut pairs = Vec::with_capacity(fields.len());
        for (at, field) in fields.iter().enumerate() {
            let (name, ty) = named_field(ty, at, field);
            self.budget.grow(2 * size_of::<Json>() + name.len())?;
            pairs.push((Text::from(name), self.value_to_tree(field, &ty)?));
        }
        Ok(Json::object(pairs))
    }

    fn dimension_to_tree(&mut self, values: &[Value], dimensions: &[Dimension], element: &Type) -> Result<Json> {
        self.budget.grow(size_of::<Json>())?;
        let (rows, rest) = split_first_dimension(values, dimensions);
        let row = |row: &[Value]| {
            if rest.is_empty() {
                self.value_to_tree(&row[0], element)
            } else {
                self.dimension_to_tree(row, rest, element)
            }
        };
        rows.map(row).collect::<Result<_>>().map(Json::Array)
    }
}
