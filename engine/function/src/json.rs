//! Functions and operators of json and jsonb.
//!
//! `json` is text: what is taken out of it is a part of that text, with its blanks, its order and its double keys. `jsonb` is a
//! tree. Writing values as JSON is in `json_write`, changing jsonb in `json_edit`, paths in `json_path`.

use crate::Volatility::Immutable;
use crate::json_edit::{self, Edit};
use crate::json_path::{self, Fault};
use crate::json_write::document;
use crate::value::as_array;
use crate::{Builtin, builtin};
use crate::{Call, text_value};
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::json::write_string;
use quorate_types::json_text::{self, Parts, parts, shown};
use quorate_types::{Array, Json, Text, Type, TypeContext, Value, jsonpath};
use std::sync::Arc;

pub(crate) static BUILTINS: &[Builtin] = &[
    builtin("json_typeof(json) -> text; jsonb_typeof(jsonb) -> text", Immutable, |c| {
        Ok(text_value(match c.arg(0) {
            Value::Jsonb(json) => json.type_name(),
            _ => json_text::type_name(c.text(0)),
        }))
    }),
    builtin("json_array_length(json) -> int4; jsonb_array_length(jsonb) -> int4", Immutable, |c| {
        array_length(c.arg(0))
    }),
    builtin("json_strip_nulls(json) -> json; jsonb_strip_nulls(jsonb) -> jsonb", Immutable, |c| strip_nulls(c.arg(0))),
    builtin(
        "json_extract_path(json, text?...) -> json; jsonb_extract_path(jsonb, text?...) -> jsonb",
        Immutable,
        |c| get(c.arg(0), &c.args[1..], false),
    ),
    builtin(
        "json_extract_path_text(json, text?...) -> text; jsonb_extract_path_text(jsonb, text?...) -> text",
        Immutable,
        |c| get(c.arg(0), &c.args[1..], true),
    ),
    builtin("jsonb_pretty(jsonb) -> text", Immutable, |c| {
        tree(c.arg(0)).map(|json| {
            let mut out = String::new();
            json_edit::write_pretty(&json, 0, &mut out);
            text_value(out)
        })
    }),
    builtin(
        "jsonb_set(jsonb_in jsonb, path text[], replacement jsonb, create_if_missing bool = true) -> jsonb",
        Immutable,
        |c| edited(c, if c.flag(3, true) { Edit::Set } else { Edit::Replace }),
    ),
    builtin("jsonb_set_lax(jsonb, text[], jsonb, bool?, text?) -> jsonb", Immutable, set_lax).takes_nulls(),
    builtin(
        "jsonb_insert(jsonb_in jsonb, path text[], replacement jsonb, insert_after bool = false) -> jsonb",
        Immutable,
        |c| edited(c, if c.flag(3, false) { Edit::InsertAfter } else { Edit::InsertBefore }),
    ),
    builtin(
        "jsonb_delete(jsonb, text) -> jsonb; jsonb_delete(jsonb, int4) -> jsonb; \
         jsonb_delete(jsonb, text[]) -> jsonb",
        Immutable,
        |c| tree(c.arg(0)).and_then(|json| json_edit::delete(&json, c.given(1).unwrap_or(&Value::Null))).map(as_jsonb),
    ),
    builtin("jsonb_delete_path(jsonb, text[]) -> jsonb", Immutable, |c| edited(c, Edit::Delete)),
    builtin("jsonb_exists_any(jsonb, text[]) -> bool", Immutable, |c| exists_all(c, false)),
    builtin("jsonb_exists_all(jsonb, text[]) -> bool", Immutable, |c| exists_all(c, true)),
    builtin(
        "jsonb_path_exists(target jsonb, path jsonpath, vars jsonb = {}, silent bool = false) -> bool",
        Immutable,
        |c| Ok(path_items(c, true)?.map(|items| !items.is_empty()).into()),
    ),
    builtin(
        "jsonb_path_match(target jsonb, path jsonpath, vars jsonb = {}, silent bool = false) -> bool",
        Immutable,
        path_match,
    ),
    builtin(
        "jsonb_path_query_array(target jsonb, path jsonpath, vars jsonb = {}, silent bool = false) -> jsonb",
        Immutable,
        |c| Ok(as_jsonb(Json::Array(path_items(c, false)?.unwrap_or_default()))),
    ),
    builtin(
        "jsonb_path_query_first(target jsonb, path jsonpath, vars jsonb = {}, silent bool = false) -> jsonb",
        Immutable,
        |c| Ok(path_items(c, true)?.and_then(|items| items.into_iter().next()).map_or(Value::Null, as_jsonb)),
    ),
];

fn as_json(text: impl Into<Text>) -> Value {
    Value::Json(text.into())
}

fn as_jsonb(json: Json) -> Value {
    Value::Jsonb(Arc::new(json))
}

/// The first argument, changed at the path in the second with the value in the third.
fn edited(call: &Call<'_>, edit: Edit) -> Result<Value> {
    let path = as_array(call.arg(1)).map_or(&[][..], Array::values);
    json_edit::edit(tree(call.arg(0))?.as_ref(), path, tree(call.arg(2))?.as_ref(), edit).and_then(document)
}

/// The tree of a json or jsonb value.
pub fn tree(value: &Value) -> Result<Arc<Json>> {
    match value {
        Value::Jsonb(json) => Ok(json.clone()),
        Value::Json(text) => Json::parse(text).map(Arc::new),
        Value::Null => Ok(Arc::new(Json::Null)),
        _ => Err(Error::internal("a value is no JSON")),
    }
}

fn invalid(message: impl Into<std::borrow::Cow<'static, str>>) -> Error {
    Error::new(SqlState::INVALID_PARAMETER_VALUE, message)
}

fn array_length(value: &Value) -> Result<Value> {
    let length = match value {
        Value::Jsonb(json) => match json.as_ref() {
            Json::Array(elements) => Some(elements.len()),
            Json::Object(_) => None,
            _ => return Err(invalid("cannot get array length of a scalar")),
        },
        value => match parts(value.as_str().unwrap_or_default())? {
            Parts::Array(elements) => Some(elements.len()),
            Parts::Object(_) => None,
            Parts::Scalar(_) => return Err(invalid("cannot get array length of a scalar")),
        },
    };
    length.map(|length| Value::Int4(length as i32)).ok_or_else(|| invalid("cannot get array length of a non-array"))
}

fn strip_nulls(value: &Value) -> Result<Value> {
    match value {
        Value::Jsonb(json) => Ok(as_jsonb(json_edit::without_nulls(json))),
        value => {
            let mut out = String::new();
            strip_text(value.as_str().unwrap_or_default(), &mut out)?;
            Ok(as_json(out))
        }
    }
}

/// Keeps the order and the double keys, but no blanks.
fn strip_text(text: &str, out: &mut String) -> Result<()> {
    match parts(text)? {
        Parts::Scalar(text) => out.push_str(text),
        Parts::Array(elements) => {
            out.push('[');
            for (at, element) in elements.into_iter().enumerate() {
                out.push_str(if at > 0 { "," } else { "" });
                strip_text(element, out)?;
            }
            out.push(']');
        }
        Parts::Object(members) => {
            out.push('{');
            let kept = members.into_iter().filter(|(_, value)| json_text::type_name(value) != "null");
            for (at, (key, value)) in kept.enumerate() {
                out.push_str(if at > 0 { "," } else { "" });
                write_string(&key, out);
                out.push(':');
                strip_text(value, out)?;
            }
            out.push('}');
        }
    }
    Ok(())
}

/// `jsonb_set_lax(target, path, value, create, treatment of NULL)`
fn set_lax(call: &Call<'_>) -> Result<Value> {
    if [0, 1, 3].iter().any(|index| call.given(*index).is_some_and(Value::is_null)) {
        return Ok(Value::Null);
    }
    let set = if call.given(3).is_none_or(Value::is_true) { Edit::Set } else { Edit::Replace };
    if call.given(2).is_some_and(|value| !value.is_null()) {
        return edited(call, set);
    }
    match call.given(4).map_or(Some("use_json_null"), Value::as_str) {
        Some("use_json_null") => edited(call, set),
        Some("delete_key") => edited(call, Edit::Delete),
        Some("return_target") => Ok(call.args[0].clone()),
        Some("raise_exception") => Err(Error::new(SqlState::NULL_VALUE_NOT_ALLOWED, "JSON value must not be null")
            .with_detail("Exception was raised because null_value_treatment is \"raise_exception\".")
            .with_hint(
                "To avoid, either change the null_value_treatment argument or ensure that an SQL NULL is not passed.",
            )),
        _ => {
            let message = "null_value_treatment must be \"delete_key\", \"return_target\", \"use_json_null\", or \"raise_exception\"";
            Err(invalid(message))
        }
    }
}

/// The new value of a column of which one subscript is set: (old value, path, new part).
pub(crate) fn assign(call: &Call<'_>) -> Result<Value> {
    let path = call.given(1).and_then(as_array).map(|path| path.values().to_vec()).unwrap_or_default();
    let old = if call.args[0].is_null() { None } else { Some(tree(&call.args[0])?) };
    let with = call.given(2).map_or_else(|| Ok(Arc::new(Json::Null)), tree)?;
    json_edit::assign(old.as_deref(), &path, &with).and_then(document)
}

/// `->`, `->>` (one step), `#>`, `#>>` (a path).
pub fn get(value: &Value, path: &[Value], as_text: bool) -> Result<Value> {
    match value {
        Value::Json(text) => get_text(text, path, as_text),
        value => get_tree(tree(value)?.as_ref(), path, as_text),
    }
}

/// `->` and `->>`: text is a key, a number a place, and neither is taken for the other.
pub fn get_one(value: &Value, step: &Value, as_text: bool) -> Result<Value> {
    let ty = match value {
        Value::Jsonb(json) => json.type_name(),
        value => json_text::type_name(value.as_str().unwrap_or_default()),
    };
    if let (Value::Jsonb(_), Some(0 | -1), false) = (value, step.as_i64(), matches!(ty, "object" | "array")) {
        // A scalar of jsonb is stored as an array of one.
        return get(value, &[], as_text);
    }
    let fits = if matches!(step, Value::Text(_)) { ty == "object" } else { ty == "array" };
    if fits { get(value, std::slice::from_ref(step), as_text) } else { Ok(Value::Null) }
}

/// A step into an object takes text, one into an array a number; each may be written as the other only in a path.
fn place_in(step: &Value, length: usize) -> Option<usize> {
    let place = match step {
        Value::Text(text) => text.trim().parse().ok()?,
        step => step.as_i64()?,
    };
    usize::try_from(if place < 0 { place + length as i64 } else { place }).ok()
}

fn get_text(text: &str, path: &[Value], as_text: bool) -> Result<Value> {
    let mut part = text;
    for step in path {
        let below = match (parts(part)?, step) {
            // Of double keys, the last counts.
            (Parts::Object(members), Value::Text(key)) => {
                members.into_iter().rev().find(|(name, _)| name == key.as_str()).map(|(_, value)| value)
            }
            (Parts::Array(elements), step) => place_in(step, elements.len()).and_then(|at| elements.get(at).copied()),
            _ => None,
        };
        match below {
            Some(below) => part = below,
            None => return Ok(Value::Null),
        }
    }
    if !as_text {
        return Ok(as_json(part));
    }
    Ok(shown(part.trim())?.map_or(Value::Null, text_value))
}

fn get_tree(root: &Json, path: &[Value], as_text: bool) -> Result<Value> {
    let mut json = root;
    for step in path {
        let below = match (json, step) {
            (Json::Object(_), Value::Text(key)) => json.get(key),
            (Json::Array(elements), step) => place_in(step, elements.len()).and_then(|at| elements.get(at)),
            _ => None,
        };
        match below {
            Some(below) => json = below,
            None => return Ok(Value::Null),
        }
    }
    Ok(if as_text { text_of(json) } else { as_jsonb(json.clone()) })
}

fn text_of(json: &Json) -> Value {
    match json {
        Json::Null => Value::Null,
        Json::String(text) => Value::Text(text.clone()),
        json => text_value(json.to_text()),
    }
}

/// `?`
pub fn exists(value: &Value, key: &Value) -> Result<Value> {
    Ok(Value::Bool(has_key(tree(value)?.as_ref(), key.as_str().unwrap_or_default())))
}

fn has_key(json: &Json, key: &str) -> bool {
    match json {
        Json::Array(elements) => {
            elements.iter().any(|element| matches!(element, Json::String(text) if text.as_str() == key))
        }
        Json::String(text) => text.as_str() == key,
        json => json.get(key).is_some(),
    }
}

/// `?|` and `?&`
fn exists_all(call: &Call<'_>, all: bool) -> Result<Value> {
    let json = tree(&call.args[0])?;
    let keys = call.given(1).and_then(as_array).map_or(&[][..], |keys| keys.values());
    let mut found = keys.iter().filter_map(Value::as_str).map(|key| has_key(&json, key));
    Ok(Value::Bool(if all { found.all(|found| found) } else { found.any(|found| found) }))
}

/// `@>`. An array contains a scalar of its own only at the top.
pub fn contains(whole: &Json, part: &Json) -> bool {
    match (whole, part) {
        (Json::Array(whole), part) if !matches!(part, Json::Array(_) | Json::Object(_)) => whole.contains(part),
        _ => contains_below(whole, part),
    }
}

fn contains_below(whole: &Json, part: &Json) -> bool {
    match (whole, part) {
        (Json::Object(_), Json::Object(pairs)) => {
            pairs.iter().all(|(key, part)| whole.get(key).is_some_and(|whole| contains_below(whole, part)))
        }
        (Json::Array(whole), Json::Array(parts)) => {
            parts.iter().all(|part| whole.iter().any(|whole| contains_below(whole, part)))
        }
        (whole, part) => whole == part,
    }
}

/// `jsonb || jsonb`
pub fn concat(left: &Json, right: &Json) -> Value {
    let joined = match (left, right) {
        (Json::Object(left), Json::Object(right)) => Json::object(left.iter().chain(right).cloned().collect()),
        (left, right) => {
            let elements = |json: &Json| match json {
                Json::Array(elements) => elements.clone(),
                other => vec![other.clone()],
            };
            let mut all = elements(left);
            all.extend(elements(right));
            Json::Array(all)
        }
    };
    as_jsonb(joined)
}

/// Rows of `json_array_elements` and `json_array_elements_text`.
pub fn elements(value: &Value, as_text: bool) -> Result<Vec<Value>> {
    if let Value::Jsonb(json) = value {
        return match json.as_ref() {
            Json::Array(elements) if as_text => Ok(elements.iter().map(text_of).collect()),
            Json::Array(elements) => Ok(elements.iter().map(|json| as_jsonb(json.clone())).collect()),
            Json::Object(_) => Err(invalid("cannot extract elements from an object")),
            _ => Err(invalid("cannot extract elements from a scalar")),
        };
    }
    let name = if as_text { "json_array_elements_text" } else { "json_array_elements" };
    match parts(value.as_str().unwrap_or_default())? {
        Parts::Array(elements) => elements.into_iter().map(|element| part_value(element, as_text)).collect(),
        Parts::Object(_) => Err(invalid(format!("cannot call {name} on a non-array"))),
        Parts::Scalar(_) => Err(invalid(format!("cannot call {name} on a scalar"))),
    }
}

fn part_value(part: &str, as_text: bool) -> Result<Value> {
    if as_text { Ok(shown(part)?.map_or(Value::Null, text_value)) } else { Ok(as_json(part)) }
}

/// Members of an object in their order, for `json_each` and `json_object_keys`; `function` is named in errors.
pub fn members(value: &Value, as_text: bool, function: &str) -> Result<Vec<(String, Value)>> {
    if let Value::Jsonb(json) = value {
        return match json.as_ref() {
            Json::Object(pairs) => {
                let member = |json: &Json| if as_text { text_of(json) } else { as_jsonb(json.clone()) };
                Ok(pairs.iter().map(|(key, json)| (key.as_str().to_owned(), member(json))).collect())
            }
            Json::Array(_) if function.ends_with("keys") => Err(invalid(format!("cannot call {function} on an array"))),
            _ if function.ends_with("keys") => Err(invalid(format!("cannot call {function} on a scalar"))),
            _ => Err(invalid(format!("cannot call {function} on a non-object"))),
        };
    }
    match parts(value.as_str().unwrap_or_default())? {
        Parts::Object(members) => {
            members.into_iter().map(|(key, part)| Ok((key, part_value(part, as_text)?))).collect()
        }
        Parts::Array(_) if function.ends_with("keys") => Err(invalid(format!("cannot call {function} on an array"))),
        Parts::Scalar(_) if function.ends_with("keys") => Err(invalid(format!("cannot call {function} on a scalar"))),
        Parts::Array(_) => Err(invalid("cannot deconstruct an array as an object")),
        Parts::Scalar(_) => Err(invalid("cannot deconstruct a scalar")),
    }
}

/// A part of a JSON document as a value of a column, for `json_to_record`.
pub fn to_column(part: &Value, ty: &Type, types: &TypeContext) -> Result<Value> {
    match (ty, part) {
        (_, Value::Null) => Ok(Value::Null),
        (Type::Json, Value::Jsonb(json)) => Ok(as_json(json.to_text())),
        (Type::Json, part) => Ok(part.clone()),
        (Type::Jsonb, part) => tree(part).map(Value::Jsonb),
        (Type::Array(element), part) if tree(part)?.type_name() == "array" => {
            let values: Vec<Value> =
                elements(part, false)?.iter().map(|part| to_column(part, ty, types)).collect::<Result<_>>()?;
            // Arrays within are further dimensions.
            let nested = values.iter().any(|value| matches!(value, Value::Array(_)));
            let array = if nested {
                Array::from_rows(element.as_ref().clone(), &values)?
            } else {
                Array::new(element.as_ref().clone(), values)
            };
            Ok(Value::Array(Arc::new(array)))
        }
        (Type::Array(element), part) => to_column(part, element, types),
        (ty, part) => match get(part, &[], true)? {
            Value::Null => Ok(Value::Null),
            text => Value::parse(text.as_str().unwrap_or_default(), ty, types),
        },
    }
}

/// The items of a path: arguments are the document, the path, its variables, and whether errors of the data are NULL.
pub fn path_items(call: &Call<'_>, only_first: bool) -> Result<Option<Vec<Json>>> {
    let path = jsonpath::parse(call.text(1))?;
    let variables = call.given(2).map_or_else(|| Ok(Arc::new(Json::Object(Vec::new()))), tree)?;
    let silent = call.given(3).is_some_and(Value::is_true);
    match json_path::query(&path, tree(&call.args[0])?.as_ref(), &variables, call.regexes, only_first) {
        Ok(items) => Ok(Some(items)),
        Err(Fault::Data(_)) if silent => Ok(None),
        Err(Fault::Data(error) | Fault::Hard(error)) => Err(error),
    }
}

fn path_match(call: &Call<'_>) -> Result<Value> {
    match path_items(call, false)?.as_deref() {
        Some([Json::Bool(value)]) => Ok(Value::Bool(*value)),
        None | Some([Json::Null]) => Ok(Value::Null),
        _ if call.flag(3, false) => Ok(Value::Null),
        _ => Err(Error::new(SqlState::SINGLETON_SQL_JSON_ITEM_REQUIRED, "single boolean result is expected")),
    }
}
