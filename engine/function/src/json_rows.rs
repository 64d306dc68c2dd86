//! Functions that take json and jsonb apart into rows and columns.

use crate::Volatility::{Immutable, Stable};
use crate::json::{as_json, as_jsonb, get, invalid_argument_error, json_tree, text_of};
use crate::{Builtin, Call, builtin, text_value};
use quorate_types::budget::{self, ListBuilder};
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::json_text::{self, Parts, parts, shown};
use quorate_types::{Array, Json, Type, TypeContext, Value, stack};
use std::sync::Arc;

pub(crate) static BUILTINS: &[Builtin] = &[
    builtin("json_array_elements(from_json json) -> setof (value json)", Immutable, |c| element_rows(c, false)),
    builtin("jsonb_array_elements(from_json jsonb) -> setof (value jsonb)", Immutable, |c| element_rows(c, false)),
    builtin("json_array_elements_text(from_json json) -> setof (value text)", Immutable, |c| element_rows(c, true)),
    builtin("jsonb_array_elements_text(from_json jsonb) -> setof (value text)", Immutable, |c| element_rows(c, true)),
    builtin("json_each(from_json json) -> setof (key text, value json)", Immutable, |c| each(c, false)),
    builtin("jsonb_each(from_json jsonb) -> setof (key text, value jsonb)", Immutable, |c| each(c, false)),
    builtin("json_each_text(from_json json) -> setof (key text, value text)", Immutable, |c| each(c, true)),
    builtin("jsonb_each_text(from_json jsonb) -> setof (key text, value text)", Immutable, |c| each(c, true)),
    builtin("json_object_keys(json) -> setof text; jsonb_object_keys(jsonb) -> setof text", Immutable, keys),
    builtin("json_to_record(json) -> record; jsonb_to_record(jsonb) -> record", Stable, |c| {
        populate_record(c.arg(0), c.ty, &Value::Null, c.types)
    }),
    builtin("json_to_recordset(json) -> setof record; jsonb_to_recordset(jsonb) -> setof record", Stable, |c| {
        populate_recordset(c, c.arg(0), &Value::Null)
    })
    .takes_nulls(),
    builtin(
        "json_populate_record(base elem, from_json json, use_json_as_text bool = false) -> elem; \
         jsonb_populate_record(elem, jsonb) -> elem",
        Stable,
        |c| if c.arg(1).is_null() { Ok(c.arg(0).clone()) } else { populate_record(c.arg(1), c.ty, c.arg(0), c.types) },
    )
    .takes_nulls(),
    builtin(
        "json_populate_recordset(base elem, from_json json, use_json_as_text bool = false) -> setof elem; \
         jsonb_populate_recordset(elem, jsonb) -> setof elem",
        Stable,
        |c| populate_recordset(c, c.arg(1), c.arg(0)),
    )
    .takes_nulls(),
];

fn kind(value: &Value) -> &'static str {
    match value {
        Value::Jsonb(json) => json.type_name(),
        _ => json_text::type_name(value.as_str().unwrap_or_default()),
    }
}

/// The error for a document of the wrong kind; `function` lacks its prefix.
fn wrong_json_kind_error(function: &str, value: &Value, what: &str) -> Error {
    invalid_argument_error(format!("cannot call {}_{function} on {what}", Type::of(value).sql_name()))
}

/// Visits the elements of an array or the members of an object, with an empty key for elements.
fn visit(value: &Value, as_text: bool, mut visit: impl FnMut(&str, Value) -> Result<()>) -> Result<()> {
    if let Value::Jsonb(json) = value {
        let part = |json: &Json| if as_text { text_of(json) } else { Ok(as_jsonb(json.clone())) };
        return match json.as_ref() {
            Json::Array(elements) => elements.iter().try_for_each(|json| visit("", part(json)?)),
            Json::Object(pairs) => pairs.iter().try_for_each(|(key, json)| visit(key, part(json)?)),
            _ => Ok(()),
        };
    }
    let part = |text: &str| if as_text { shown(text).map(Value::from) } else { Ok(as_json(text)) };
    match parts(value.as_str().unwrap_or_default())? {
        Parts::Array(elements) => elements.into_iter().try_for_each(|text| visit("", part(text)?)),
        Parts::Object(members) => members.into_iter().try_for_each(|(key, text)| visit(&key, part(text)?)),
        Parts::Scalar(_) => Ok(()),
    }
}

/// One value for each element or member.
fn map_children(value: &Value, as_text: bool, row: impl Fn(&str, Value) -> Result<Value>) -> Result<ListBuilder> {
    let mut rows = ListBuilder::default();
    visit(value, as_text, |key, part| rows.push(row(key, part)?))?;
    Ok(rows)
}

fn element_rows(call: &Call<'_>, as_text: bool) -> Result<Value> {
    let (value, name) = (call.arg(0), if as_text { "array_elements_text" } else { "array_elements" });
    match (kind(value), value) {
        ("array", _) => Ok(map_children(value, as_text, |_, part| Ok(part))?.finish(Type::Unknown)),
        ("object", Value::Jsonb(_)) => Err(invalid_argument_error("cannot extract elements from an object")),
        (_, Value::Jsonb(_)) => Err(invalid_argument_error("cannot extract elements from a scalar")),
        ("object", _) => Err(wrong_json_kind_error(name, value, "a non-array")),
        _ => Err(wrong_json_kind_error(name, value, "a scalar")),
    }
}

fn each(call: &Call<'_>, as_text: bool) -> Result<Value> {
    let value = call.arg(0);
    let pair = |key: &str, part: Value| Ok(Value::Record([text_value(key), part].into()));
    match (kind(value), value) {
        ("object", _) => Ok(map_children(value, as_text, pair)?.finish(Type::Record)),
        (_, Value::Jsonb(_)) => {
            Err(wrong_json_kind_error(if as_text { "each_text" } else { "each" }, value, "a non-object"))
        }
        ("array", _) => Err(invalid_argument_error("cannot deconstruct an array as an object")),
        _ => Err(invalid_argument_error("cannot deconstruct a scalar")),
    }
}

fn keys(call: &Call<'_>) -> Result<Value> {
    match kind(call.arg(0)) {
        "object" => Ok(map_children(call.arg(0), false, |key, _| Ok(text_value(key)))?.finish(Type::Text)),
        "array" => Err(wrong_json_kind_error("object_keys", call.arg(0), "an array")),
        _ => Err(wrong_json_kind_error("object_keys", call.arg(0), "a scalar")),
    }
}

fn populate_recordset(call: &Call<'_>, array: &Value, base: &Value) -> Result<Value> {
    if array.is_null() {
        return Ok(Value::Null);
    }
    if kind(array) != "array" {
        return Err(wrong_json_kind_error("populate_recordset", array, "a non-array"));
    }
    let ty = call.ty.element().unwrap_or(call.ty);
    Ok(map_children(array, false, |_, object| populate_record(&object, ty, base, call.types))?.finish(Type::Record))
}

/// A row of type `ty` with the members of an object. Fields without a member are those of `base`.
fn populate_record(object: &Value, ty: &Type, base: &Value, types: &TypeContext) -> Result<Value> {
    let fields = match ty.base() {
        Type::Row(row) => &row.fields,
        Type::Record => {
            let hint = "Call the function in FROM with a list of columns, as in AS x(a int, b text).";
            return Err(Error::unsupported("could not determine the row type of the result", hint));
        }
        _ => return Err(Error::new(SqlState::DATATYPE_MISMATCH, "first argument must be a row type")),
    };
    match kind(object) {
        "object" => {}
        "array" => return Err(invalid_argument_error("cannot call populate_composite on an array")),
        _ => return Err(invalid_argument_error("cannot call populate_composite on a scalar")),
    }
    let mut members = vec![None; fields.len()];
    visit(object, false, |key, part| {
        let place = fields.iter().position(|(name, _)| name == key);
        place.into_iter().for_each(|place| members[place] = Some(part.clone()));
        quorate_types::interrupt::spend(fields.len())
    })?;
    let before =
        |at: usize| if let Value::Record(values) = base { values.get(at) } else { None }.unwrap_or(&Value::Null);
    let values = fields.iter().zip(members).enumerate().map(|(at, ((_, ty), member))| match member {
        Some(member) => stack::with_enough_stack(|| populate_field(&member, ty, before(at), types)),
        None => Ok(before(at).clone()),
    });
    Ok(Value::Record(ListBuilder::collect(values)?.into_values().into()))
}

/// A part of a document as a value of a type. A string is read as the type's text form.
fn populate_field(part: &Value, ty: &Type, base: &Value, types: &TypeContext) -> Result<Value> {
    match (kind(part), ty.base()) {
        ("null", _) => Ok(Value::Null),
        (_, Type::Json) => budget::to_text_within_budget(part, &Type::of(part), types).map(as_json),
        (_, Type::Jsonb) => json_tree(part).map(Value::Jsonb),
        ("array", Type::Array(element)) => populate_array(part, element, types),
        (kind, Type::Array(_)) if kind != "string" => Err(not_an_array_error("expected JSON array")),
        (kind, Type::Row(_)) if kind != "string" => populate_record(part, ty, base, types),
        _ => Value::parse(get(part, &[], true)?.as_str().unwrap_or_default(), ty, types),
    }
}

fn not_an_array_error(message: &'static str) -> Error {
    Error::new(SqlState::INVALID_TEXT_REPRESENTATION, message)
}

/// If the first element is an array, all are rows of a further dimension.
fn populate_array(part: &Value, element: &Type, types: &TypeContext) -> Result<Value> {
    let parts = map_children(part, false, |_, part| Ok(part))?;
    let is_nested = parts.values().first().is_some_and(|first| kind(first) == "array");
    let values = ListBuilder::collect(parts.values().iter().map(|part| match is_nested {
        true if kind(part) != "array" => Err(not_an_array_error("expected JSON array")),
        true => populate_array(part, element, types),
        false => populate_field(part, element, &Value::Null, types),
    }))?;
    if !is_nested {
        return Ok(values.finish(element.clone()));
    }
    let array = Array::from_rows(element.clone(), values.values()).map_err(|error| {
        if error.is(SqlState::ARRAY_SUBSCRIPT_ERROR) { not_an_array_error("malformed JSON array") } else { error }
    })?;
    Ok(Value::Array(Arc::new(array)))
}
