//! SQL values as JSON: as text, whose form PostgreSQL's functions fix to the blank, and as trees for jsonb.
//!
//! ```text
//!  to_json, row_to_json     {"a":1,"b":[1,2]}          json_build_object     {"a" : 1, "b" : [1,2]}
//!  json_agg, json_build_array   [1, 2]                 json_object_agg       { "a" : 1, "b" : 2 }
//! ```

use quorate_types::datetime::{write_date, write_timestamp, write_timestamptz};
use quorate_types::json::write_string;
use quorate_types::{Json, Numeric, Text, TextStyle, Type, TypeContext, Value};

/// Appends a value of type `ty` as JSON text; `pretty` puts the parts of the outermost level on lines of their own.
pub fn write(value: &Value, ty: &Type, types: &TypeContext, pretty: bool, out: &mut String) {
    let separator = if pretty { ",\n " } else { "," };
    match value {
        Value::Null => out.push_str("null"),
        Value::Bool(value) => out.push_str(if *value { "true" } else { "false" }),
        Value::Json(text) => out.push_str(text),
        Value::Jsonb(json) => json.write(out),
        Value::Int2(_) | Value::Int4(_) | Value::Int8(_) => out.push_str(&value.to_text(types)),
        Value::Numeric(_) | Value::Float4(_) | Value::Float8(_) => {
            let text = value.to_text(types);
            let is_finite = text.bytes().any(|byte| byte.is_ascii_digit());
            if is_finite { out.push_str(&text) } else { write_string(&text, out) }
        }
        Value::Array(array) => {
            let lengths: Vec<usize> = array.dimensions().iter().map(|dimension| dimension.length as usize).collect();
            write_dimension(array.values(), &lengths, &element_of(ty, array), types, separator, out);
        }
        Value::Record(fields) => {
            out.push('{');
            for (at, field) in fields.iter().enumerate() {
                out.push_str(if at > 0 { separator } else { "" });
                let (name, ty) = named_field(ty, at, field);
                write_string(&name, out);
                out.push(':');
                write(field, &ty, types, false, out);
            }
            out.push('}');
        }
        other => write_string(&text_of(other, ty, types), out),
    }
}

fn write_dimension(
    values: &[Value],
    lengths: &[usize],
    element: &Type,
    types: &TypeContext,
    separator: &str,
    out: &mut String,
) {
    out.push('[');
    let (first, rest) = lengths.split_first().map_or((0, lengths), |(first, rest)| (*first, rest));
    let stride = values.len().checked_div(first).unwrap_or(1).max(1);
    for (at, part) in values.chunks(stride).enumerate() {
        out.push_str(if at > 0 { separator } else { "" });
        if rest.is_empty() {
            part.iter().for_each(|value| write(value, element, types, false, out));
        } else {
            write_dimension(part, rest, element, types, ",", out);
        }
    }
    out.push(']');
}

/// The type of the elements of an array of type `ty`.
pub fn element_of(ty: &Type, array: &quorate_types::Array) -> Type {
    ty.element().filter(|ty| ty.has_named()).map_or_else(|| array.element_type().into(), |ty| ty.base().clone())
}

/// The name and type of field `at` of a row; rows without names have `f1`, `f2` and so on.
pub fn named_field(ty: &Type, at: usize, field: &Value) -> (String, Type) {
    match ty {
        Type::Row(row) if at < row.fields.len() => row.fields[at].clone(),
        _ => (format!("f{}", at + 1), Type::of(field)),
    }
}

/// Values that become strings. Times have one form in JSON, whatever the session writes.
fn text_of(value: &Value, ty: &Type, types: &TypeContext) -> String {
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
        other => other.write_text(ty, types, &mut out),
    }
    out
}

/// A value of type `ty` as a tree.
pub fn tree(value: &Value, ty: &Type, types: &TypeContext) -> Json {
    match value {
        Value::Null => Json::Null,
        Value::Bool(value) => Json::Bool(*value),
        Value::Numeric(number) if number.is_finite() => Json::Number(number.clone()),
        Value::Float4(_) | Value::Float8(_) => {
            let text = value.to_text(types);
            let number = text.parse::<Numeric>().ok().filter(Numeric::is_finite);
            number.map_or_else(|| Json::String(Text::from(text)), Json::Number)
        }
        Value::Jsonb(json) => json.as_ref().clone(),
        Value::Json(text) => Json::parse(text).unwrap_or_else(|_| Json::String(text.clone())),
        Value::Array(array) => {
            let lengths: Vec<usize> = array.dimensions().iter().map(|dimension| dimension.length as usize).collect();
            dimension_tree(array.values(), &lengths, &element_of(ty, array), types)
        }
        Value::Record(fields) => {
            let named = fields.iter().enumerate().map(|(at, field)| {
                let (name, ty) = named_field(ty, at, field);
                (Text::from(name), tree(field, &ty, types))
            });
            Json::object(named.collect())
        }
        Value::Int2(_) | Value::Int4(_) | Value::Int8(_) => {
            Json::Number(Numeric::from(value.as_i64().unwrap_or_default()))
        }
        other => Json::String(Text::from(text_of(other, ty, types))),
    }
}

fn dimension_tree(values: &[Value], lengths: &[usize], element: &Type, types: &TypeContext) -> Json {
    let (first, rest) = lengths.split_first().map_or((0, lengths), |(first, rest)| (*first, rest));
    if rest.is_empty() {
        return Json::Array(values.iter().map(|value| tree(value, element, types)).collect());
    }
    let stride = values.len().checked_div(first).unwrap_or(1).max(1);
    Json::Array(values.chunks(stride).map(|part| dimension_tree(part, rest, element, types)).collect())
}
