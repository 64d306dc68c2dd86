//! Functions and operators of json and jsonb.
//!
//! `json` is text: an extracted part is a slice of that text, with its blanks, its order and its duplicate keys.
//! `jsonb` is a tree. Writing values as JSON is in `json_write`, changing jsonb in `json_edit`, paths in `json_path`,
//! rows in `json_rows`, and the operators on a jsonb that is not parsed yet in `jsonb_text`.

use crate::Volatility::Immutable;
use crate::json_edit::{self, JsonEdit};
use crate::json_write::{self, checked_jsonb_value};
use crate::value::as_array;
use crate::{Builtin, builtin};
use crate::{Call, jsonb_text, text_value};
use quorate_types::budget::{TextBuilder, ValueBudget, json_charged_bytes};
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::json_text::{self, Parts, parts, shown};
use quorate_types::{Array, Json, Text, Value, interrupt, stack};
use std::collections::BTreeSet;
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
    builtin("json_extract_path(json, text?...) -> json", Immutable, |c| get(c.arg(0), &c.args[1..], false)),
    builtin("jsonb_extract_path(jsonb, text?...) -> jsonb", Immutable, |c| {
        jsonb_text::get(c.arg(0), &c.args[1..], false)
    }),
    builtin("json_extract_path_text(json, text?...) -> text", Immutable, |c| get(c.arg(0), &c.args[1..], true)),
    builtin("jsonb_extract_path_text(jsonb, text?...) -> text", Immutable, |c| {
        jsonb_text::get(c.arg(0), &c.args[1..], true)
    }),
    builtin("jsonb_pretty(jsonb) -> text", Immutable, |c| {
        let mut out = TextBuilder::default();
        json_edit::write_pretty(&*json_tree(c.arg(0))?, 0, &mut out)?;
        Ok(out.finish())
    }),
    builtin(
        "jsonb_set(jsonb_in jsonb, path text[], replacement jsonb, create_if_missing bool = true) -> jsonb",
        Immutable,
        |c| edit_at_path(c, if c.flag(3, true) { JsonEdit::Set } else { JsonEdit::Replace }),
    ),
    builtin(
        "jsonb_set_lax(jsonb_in jsonb, path text[], replacement jsonb, create_if_missing bool = true, \
         null_value_treatment text = use_json_null) -> jsonb",
        Immutable,
        set_lax,
    )
    .takes_nulls(),
    builtin(
        "jsonb_insert(jsonb_in jsonb, path text[], replacement jsonb, insert_after bool = false) -> jsonb",
        Immutable,
        |c| edit_at_path(c, if c.flag(3, false) { JsonEdit::InsertAfter } else { JsonEdit::InsertBefore }),
    ),
    builtin(
        "jsonb_delete(jsonb, text) -> jsonb; jsonb_delete(jsonb, int4) -> jsonb; \
         jsonb_delete(jsonb, text[]) -> jsonb",
        Immutable,
        |c| {
            json_tree(c.arg(0))
                .and_then(|json| json_edit::delete(&json, c.optional_arg(1).unwrap_or(&Value::Null)))
                .map(as_jsonb)
        },
    ),
    builtin("jsonb_delete_path(jsonb, text[]) -> jsonb", Immutable, |c| edit_at_path(c, JsonEdit::Delete)),
    builtin("jsonb_exists_any(jsonb, text[]) -> bool", Immutable, |c| exists_any_or_all(c, false)),
    builtin("jsonb_exists_all(jsonb, text[]) -> bool", Immutable, |c| exists_any_or_all(c, true)),
    builtin("jsonb_exists(jsonb, text) -> bool", Immutable, |c| exists(c.arg(0), c.arg(1))),
    builtin("jsonb_contains(jsonb, jsonb) -> bool", Immutable, |c| {
        Ok(contains(&*json_tree(c.arg(0))?, &*json_tree(c.arg(1))?)?.into())
    }),
    builtin("jsonb_contained(jsonb, jsonb) -> bool", Immutable, |c| {
        Ok(contains(&*json_tree(c.arg(1))?, &*json_tree(c.arg(0))?)?.into())
    }),
    builtin("jsonb_concat(jsonb, jsonb) -> jsonb", Immutable, |c| {
        concat(&*json_tree(c.arg(0))?, &*json_tree(c.arg(1))?)
    }),
];

pub(crate) fn as_json(text: impl Into<Text>) -> Value {
    Value::Json(text.into())
}

pub(crate) fn as_jsonb(json: Json) -> Value {
    Value::Jsonb(Arc::new(json))
}

/// The first argument, changed at the path in the second with the value in the third.
fn edit_at_path(call: &Call<'_>, edit: JsonEdit) -> Result<Value> {
    let path = as_array(call.arg(1)).map_or(&[][..], Array::values);
    let _copy = ValueBudget::of(json_charged_bytes(&*json_tree(call.arg(0))?)?)?;
    json_edit::edit(json_tree(call.arg(0))?.as_ref(), path, json_tree(call.arg(2))?.as_ref(), edit)
        .and_then(checked_jsonb_value)
}

/// The tree of a json or jsonb value.
pub fn json_tree(value: &Value) -> Result<Arc<Json>> {
    match value {
        Value::Jsonb(json) => Ok(json.clone()),
        Value::Json(text) => Json::parse(text).map(Arc::new),
        Value::Null => Ok(Arc::new(Json::Null)),
        _ => Err(Error::internal("a value is no JSON")),
    }
}

pub(crate) fn invalid_argument_error(message: impl Into<std::borrow::Cow<'static, str>>) -> Error {
    Error::new(SqlState::INVALID_PARAMETER_VALUE, message)
}

fn array_length(value: &Value) -> Result<Value> {
    let length = match value {
        Value::Jsonb(json) => match json.as_ref() {
            Json::Array(elements) => Some(elements.len()),
            Json::Object(_) => None,
            _ => return Err(invalid_argument_error("cannot get array length of a scalar")),
        },
        value => match parts(value.as_str().unwrap_or_default())? {
            Parts::Array(elements) => Some(elements.len()),
            Parts::Object(_) => None,
            Parts::Scalar(_) => return Err(invalid_argument_error("cannot get array length of a scalar")),
        },
    };
    length
        .map(|length| Value::Int4(length as i32))
        .ok_or_else(|| invalid_argument_error("cannot get array length of a non-array"))
}

fn strip_nulls(value: &Value) -> Result<Value> {
    match value {
        Value::Jsonb(json) => Ok(as_jsonb(json_edit::without_nulls(json))),
        value => {
            let mut out = TextBuilder::default();
            strip_nulls_in_text(value.as_str().unwrap_or_default(), &mut out)?;
            Ok(as_json(out.into_string()))
        }
    }
}

/// Keeps the order and duplicate keys, but no blanks.
fn strip_nulls_in_text(text: &str, out: &mut TextBuilder) -> Result<()> {
    match parts(text)? {
        Parts::Scalar(text) => out.push(text),
        Parts::Array(elements) => {
            out.push("[")?;
            for (at, element) in elements.into_iter().enumerate() {
                out.push(if at > 0 { "," } else { "" })?;
                stack::with_enough_stack(|| strip_nulls_in_text(element, out))?;
            }
            out.push("]")
        }
        Parts::Object(members) => {
            out.push("{")?;
            let kept = members.into_iter().filter(|(_, value)| json_text::type_name(value) != "null");
            for (at, (key, value)) in kept.enumerate() {
                out.push(if at > 0 { "," } else { "" })?;
                json_write::write_quoted_string(&key, out)?;
                out.push(":")?;
                stack::with_enough_stack(|| strip_nulls_in_text(value, out))?;
            }
            out.push("}")
        }
    }
}

/// `jsonb_set_lax(target, path, value, create, treatment of NULL)`
fn set_lax(call: &Call<'_>) -> Result<Value> {
    if [0, 1, 3].iter().any(|index| call.optional_arg(*index).is_some_and(Value::is_null)) {
        return Ok(Value::Null);
    }
    let set = if call.optional_arg(3).is_none_or(Value::is_true) { JsonEdit::Set } else { JsonEdit::Replace };
    if call.optional_arg(2).is_some_and(|value| !value.is_null()) {
        return edit_at_path(call, set);
    }
    match call.optional_arg(4).map_or(Some("use_json_null"), Value::as_str) {
        Some("use_json_null") => edit_at_path(call, set),
        Some("delete_key") => edit_at_path(call, JsonEdit::Delete),
        Some("return_target") => Ok(call.args[0].clone()),
        Some("raise_exception") => Err(Error::new(SqlState::NULL_VALUE_NOT_ALLOWED, "JSON value must not be null")
            .with_detail("Exception was raised because null_value_treatment is \"raise_exception\".")
            .with_hint(
                "To avoid, either change the null_value_treatment argument or ensure that an SQL NULL is not passed.",
            )),
        _ => {
            let message = "null_value_treatment must be \"delete_key\", \"return_target\", \"use_json_null\", or \"raise_exception\"";
            Err(invalid_argument_error(message))
        }
    }
}

/// The new value of a column of which one subscript is set: (old value, path, new part).
pub(crate) fn assign(call: &Call<'_>) -> Result<Value> {
    let path = call.optional_arg(1).and_then(as_array).map(|path| path.values().to_vec()).unwrap_or_default();
    let old = if call.args[0].is_null() { None } else { Some(json_tree(&call.args[0])?) };
    let with = call.optional_arg(2).map_or_else(|| Ok(Arc::new(Json::Null)), json_tree)?;
    json_edit::assign(old.as_deref(), &path, &with).and_then(checked_jsonb_value)
}

/// `->`, `->>` (one step), `#>`, `#>>` (a path).
pub fn get(value: &Value, path: &[Value], as_text: bool) -> Result<Value> {
    match value {
        Value::Json(text) => get_path_in_text(text, path, as_text),
        value => get_path_in_tree(json_tree(value)?.as_ref(), path, as_text),
    }
}

/// `->` and `->>`: text is a key and a number is an index, and neither is converted to the other.
pub fn get_by_key_or_index(value: &Value, step: &Value, as_text: bool) -> Result<Value> {
    if let Value::Jsonb(json) = value {
        return get_by_steps(json, std::slice::from_ref(step), as_text);
    }
    let ty = json_text::type_name(value.as_str().unwrap_or_default());
    let fits = if matches!(step, Value::Text(_)) { ty == "object" } else { ty == "array" };
    if fits { get(value, std::slice::from_ref(step), as_text) } else { Ok(Value::Null) }
}

/// A chain of `->` on a jsonb, whose last link may be `->>`. Only its result is copied.
pub fn get_by_steps(root: &Json, steps: &[Value], as_text: bool) -> Result<Value> {
    let found = steps.iter().try_fold(root, |json, step| match (json, step) {
        (_, Value::Text(key)) => json.get(key),
        (Json::Array(_) | Json::Object(_), _) => json.at(step.as_i64()?),
        // A scalar of jsonb is stored as an array of one.
        _ => matches!(step.as_i64()?, 0 | -1).then_some(json),
    });
    found.map_or(Ok(Value::Null), |json| get_path_in_tree(json, &[], as_text))
}

/// A step into an object takes text, one into an array a number; each may be written as the other only in a path.
fn array_index_of_step(step: &Value, length: usize) -> Option<usize> {
    let place = index_of(step)?;
    usize::try_from(if place < 0 { place + length as i64 } else { place }).ok()
}

pub(crate) fn index_of(step: &Value) -> Option<i64> {
    match step {
        Value::Text(text) => text.trim().parse().ok(),
        step => step.as_i64(),
    }
}

fn get_path_in_text(text: &str, path: &[Value], as_text: bool) -> Result<Value> {
    let mut part = text;
    for step in path {
        let below = match (parts(part)?, step) {
            // Among duplicate keys, the last one wins.
            (Parts::Object(members), Value::Text(key)) => {
                members.into_iter().rev().find(|(name, _)| name == key.as_str()).map(|(_, value)| value)
            }
            (Parts::Array(elements), step) => {
                array_index_of_step(step, elements.len()).and_then(|at| elements.get(at).copied())
            }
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

fn get_path_in_tree(root: &Json, path: &[Value], as_text: bool) -> Result<Value> {
    let mut json = root;
    for step in path {
        let below = match (json, step) {
            (Json::Object(_), Value::Text(key)) => json.get(key),
            (Json::Array(elements), step) => array_index_of_step(step, elements.len()).and_then(|at| elements.get(at)),
            _ => None,
        };
        match below {
            Some(below) => json = below,
            None => return Ok(Value::Null),
        }
    }
    if as_text { text_of(json) } else { Ok(as_jsonb(json.clone())) }
}

pub(crate) fn text_of(json: &Json) -> Result<Value> {
    let mut out = TextBuilder::default();
    match json {
        Json::Null => Ok(Value::Null),
        Json::String(text) => Ok(Value::Text(text.clone())),
        json => out.write(json_charged_bytes(json)?, |out| json.write(out)).map(|()| out.finish()),
    }
}

/// `?`
pub fn exists(value: &Value, key: &Value) -> Result<Value> {
    let key = key.as_str().unwrap_or_default();
    if let Value::Json(text) = value {
        return jsonb_text::has_key(text, key).map(Value::Bool);
    }
    let json = json_tree(value)?;
    interrupt::spend(if let Json::Array(elements) = &*json { elements.len() } else { 1 })?;
    Ok(Value::Bool(has_key(&json, key)))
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
fn exists_any_or_all(call: &Call<'_>, all: bool) -> Result<Value> {
    let keys = call.optional_arg(1).and_then(as_array).map_or(&[][..], |keys| keys.values());
    let document = jsonb_text::cheapest_form_for_searches(call.arg(0), keys.len())?;
    for key in keys.iter().filter(|key| !key.is_null()) {
        if exists(&document, key)?.is_true() != all {
            return Ok(Value::Bool(!all));
        }
    }
    Ok(Value::Bool(all))
}

/// `@>`. An array contains a scalar of its own only at the top.
pub fn contains(whole: &Json, part: &Json) -> Result<bool> {
    match whole {
        Json::Array(whole) if is_scalar(part) => interrupt::spend(whole.len()).map(|()| whole.contains(part)),
        _ => interrupt::run_abortable(|| contains_nested(whole, part)),
    }
}

pub(crate) fn is_scalar(json: &Json) -> bool {
    !matches!(json, Json::Array(_) | Json::Object(_))
}

/// With up to so many parts, an array is searched without being sorted.
const MAX_LINEAR_SEARCH_LEN: usize = 16;

fn contains_nested(whole: &Json, part: &Json) -> bool {
    match (whole, part) {
        // On a cancel, true ends the search through an array, and the remaining parts then take one step each.
        _ if interrupt::should_stop(1) => true,
        (Json::Object(_), Json::Object(pairs)) => {
            pairs.iter().all(|(key, part)| whole.get(key).is_some_and(|whole| contains_nested(whole, part)))
        }
        (Json::Array(whole), Json::Array(parts)) => {
            let (is_long, mut scalars) = (parts.len() > MAX_LINEAR_SEARCH_LEN, BTreeSet::new());
            scalars.extend(
                whole.iter().take_while(|_| is_long && !interrupt::should_stop(4)).filter(|json| is_scalar(json)),
            );
            parts.iter().all(|part| match is_long && is_scalar(part) {
                true => !interrupt::should_stop(4) && scalars.contains(part),
                false => whole.iter().any(|whole| contains_nested(whole, part)),
            })
        }
        (whole, part) => whole == part,
    }
}

/// `jsonb || jsonb`
pub fn concat(left: &Json, right: &Json) -> Result<Value> {
    let _budget = ValueBudget::of(json_charged_bytes(left)? + json_charged_bytes(right)?)?;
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
    checked_jsonb_value(joined)
}
