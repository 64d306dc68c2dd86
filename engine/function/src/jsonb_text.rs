//! Operators of jsonb on the stored text of a document. They parse only the part that they return or compare.
//!
//! ```text
//!   {"id": 7, "ship": {"zone": 3}, "lines": [...]} -> 'ship' ->> 'zone'      skips `7`, and never sees the lines
//! ```
//! A scan passes such a document as a [`Value::Json`], and only to the expressions that [`accepts_unparsed_jsonb`] and the executor name. The
//! text is canonical, so keys are unique and have one spelling. A position in it is the rest of the text from there.
//!
//! Invariant: each function has the result of its namesake in `json` on the tree of the text.

use crate::Function;
use crate::json::{self, as_jsonb, index_of};
use quorate_types::error::Result;
use quorate_types::json_text::{first_value, items, plain_string, shown};
use quorate_types::{Json, Value, interrupt, write_json_string};

/// With more parts than this, one parse is cheaper than a search of the text for each.
const MAX_TEXT_SEARCHES: usize = 8;

/// Whether the first argument of a function may be an unparsed document.
pub fn accepts_unparsed_jsonb(function: Function) -> bool {
    let name = function.name();
    name.starts_with("jsonb_path_")
        || name.starts_with("jsonb_exists")
        || matches!(
            name,
            "jsonb_subscript" | "jsonb_extract_path" | "jsonb_extract_path_text" | "json_typeof" | "json_array_length"
        )
}

/// Counts the steps of one search.
fn count_search_steps(text: &str) -> Result<()> {
    interrupt::spend(1 + text.len() / 64)
}

/// Whether the value at this position is the string `wanted`.
fn is_string(wanted: &str) -> impl Fn(&str) -> bool {
    let mut escaped = String::new();
    if wanted.bytes().any(|byte| matches!(byte, b'"' | b'\\' | ..b' ')) {
        write_json_string(wanted, &mut escaped);
    }
    move |at: &str| match at.as_bytes() {
        _ if !escaped.is_empty() => at.starts_with(&escaped),
        [b'"', rest @ ..] => rest.get(wanted.len()) == Some(&b'"') && rest.starts_with(wanted.as_bytes()),
        _ => false,
    }
}

fn member<'t>(at: &'t str, key: &str) -> Option<&'t str> {
    let (mut items, is_key) = (at.starts_with('{').then(|| items(at))?, is_string(key));
    loop {
        let (name, value) = (items.next()?, items.next()?);
        if is_key(name) {
            return Some(value);
        }
    }
}

/// An element of the array at this position; a negative index counts from the end.
fn element(at: &str, index: i64) -> Option<&str> {
    let index = if index < 0 { index + items(at).count() as i64 } else { index };
    items(at).nth(usize::try_from(index).ok()?)
}

fn value_at(at: Option<&str>, as_text: bool) -> Result<Value> {
    let Some(value) = at.map(first_value) else { return Ok(Value::Null) };
    if !as_text {
        return Json::parse(value).map(as_jsonb);
    }
    plain_string(value).map_or_else(|| shown(value).map(Value::from), |plain| Ok(plain.into()))
}

/// See [`json::get_by_steps`].
pub fn get_by_steps(text: &str, steps: &[Value], as_text: bool) -> Result<Value> {
    count_search_steps(text)?;
    let found = steps.iter().try_fold(text, |at, step| match (at.as_bytes().first()?, step) {
        (_, Value::Text(key)) => member(at, key),
        (b'[', _) => element(at, step.as_i64()?),
        (b'{', _) => None,
        _ => matches!(step.as_i64()?, 0 | -1).then_some(at),
    });
    value_at(found, as_text)
}

/// Like [`json::get`], for a jsonb in either form.
pub fn get(document: &Value, path: &[Value], as_text: bool) -> Result<Value> {
    let Value::Json(text) = document else { return json::get(document, path, as_text) };
    count_search_steps(text)?;
    let found = path.iter().try_fold(text.as_str(), |at, step| match step {
        _ if at.starts_with('[') => element(at, index_of(step)?),
        Value::Text(key) => member(at, key),
        _ => None,
    });
    value_at(found, as_text)
}

/// `?`
pub(crate) fn has_key(text: &str, key: &str) -> Result<bool> {
    count_search_steps(text)?;
    Ok(match text.as_bytes().first() {
        Some(b'{') => member(text, key).is_some(),
        Some(b'[') => items(text).any(is_string(key)),
        _ => is_string(key)(text),
    })
}

/// The document in the form that is cheapest for so many searches.
pub(crate) fn cheapest_form_for_searches(document: &Value, searches: usize) -> Result<Value> {
    if searches > MAX_TEXT_SEARCHES { json::json_tree(document).map(Value::Jsonb) } else { Ok(document.clone()) }
}

/// See [`json::contains`].
pub fn contains(text: &str, part: &Json) -> Result<bool> {
    let mut searches = MAX_TEXT_SEARCHES;
    if json::is_scalar(part) || !is_small(part, &mut searches) {
        return json::contains(&Json::parse(text)?, part);
    }
    count_search_steps(text)?;
    contains_nested(text, part)
}

/// Whether it has at most `room` members and elements on all levels.
fn is_small(json: &Json, room: &mut usize) -> bool {
    let mut fits = |inner: &Json| {
        room.checked_sub(1).is_some_and(|left| {
            *room = left;
            is_small(inner, room)
        })
    };
    match json {
        Json::Array(elements) => elements.iter().all(fits),
        Json::Object(pairs) => pairs.iter().all(|(_, value)| fits(value)),
        _ => true,
    }
}

fn contains_nested(at: &str, part: &Json) -> Result<bool> {
    interrupt::spend(1)?;
    match (at.as_bytes().first(), part) {
        (Some(b'{'), Json::Object(pairs)) => all(pairs.iter().map(|(key, part)| any_contains(member(at, key), part))),
        (Some(b'['), Json::Array(parts)) => all(parts.iter().map(|part| any_contains(items(at), part))),
        (_, Json::String(text)) => Ok(is_string(text)(at)),
        (Some(b'{' | b'[' | b'"'), _) => Ok(false),
        _ => Ok(Json::parse(first_value(at))? == *part),
    }
}

fn all(mut tests: impl Iterator<Item = Result<bool>>) -> Result<bool> {
    tests.find(|test| !matches!(test, Ok(true))).unwrap_or(Ok(true))
}

fn any_contains<'t>(candidates: impl IntoIterator<Item = &'t str>, part: &Json) -> Result<bool> {
    let mut tests = candidates.into_iter().map(|at| contains_nested(at, part));
    tests.find(|test| !matches!(test, Ok(false))).unwrap_or(Ok(false))
}
