//! Changes within jsonb: `jsonb_set`, `jsonb_insert`, `-`, `#-`, and assignment to a subscript.

use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{Json, Text, Value};

/// What is done at the end of a path.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Edit {
    /// Put the value there, adding a last step that is missing.
    Set,
    /// Put the value there if something is there.
    Replace,
    /// Add an element before the one there; a member must be missing.
    InsertBefore,
    /// Add an element behind the one there.
    InsertAfter,
    /// Take away what is there.
    Delete,
}

/// `json` changed at `path`; steps into what is no container change nothing.
pub fn edit(json: &Json, path: &[Value], with: &Json, edit: Edit) -> Result<Json> {
    if !is_container(json) {
        let what = if edit == Edit::Delete { "cannot delete path in scalar" } else { "cannot set path in scalar" };
        return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, what));
    }
    if path.is_empty() {
        return Ok(json.clone());
    }
    step(json, path, 0, with, edit)
}

fn is_container(json: &Json) -> bool {
    matches!(json, Json::Array(_) | Json::Object(_))
}

fn step(json: &Json, path: &[Value], depth: usize, with: &Json, edit: Edit) -> Result<Json> {
    let Some(key) = path[depth].as_str() else {
        let message = format!("path element at position {} is null", depth + 1);
        return Err(Error::new(SqlState::NULL_VALUE_NOT_ALLOWED, message));
    };
    let is_last = depth + 1 == path.len();
    match json {
        Json::Object(pairs) => {
            member(pairs, key, is_last, with, edit, |inner| step(inner, path, depth + 1, with, edit))
        }
        Json::Array(elements) => {
            let place = key.trim().parse::<i32>().map_err(|_| {
                let message = format!("path element at position {} is not an integer: \"{key}\"", depth + 1);
                Error::new(SqlState::INVALID_TEXT_REPRESENTATION, message)
            })?;
            element(elements, place, is_last, with, edit, |inner| step(inner, path, depth + 1, with, edit))
        }
        scalar => Ok(scalar.clone()),
    }
}

fn member(
    pairs: &[(Text, Json)],
    key: &str,
    is_last: bool,
    with: &Json,
    edit: Edit,
    inside: impl FnOnce(&Json) -> Result<Json>,
) -> Result<Json> {
    let mut pairs = pairs.to_vec();
    let place = pairs.iter().position(|(name, _)| name.as_str() == key);
    match (place, is_last, edit) {
        (Some(place), false, _) => pairs[place].1 = inside(&pairs[place].1)?,
        (Some(_), true, Edit::InsertBefore | Edit::InsertAfter) => {
            return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, "cannot replace existing key")
                .with_hint("Try using the function jsonb_set to replace key value."));
        }
        (Some(place), true, Edit::Delete) => {
            pairs.remove(place);
        }
        (Some(place), true, _) => pairs[place].1 = with.clone(),
        (None, true, Edit::Set | Edit::InsertBefore | Edit::InsertAfter) => {
            pairs.push((Text::new(key), with.clone()));
            return Ok(Json::object(pairs));
        }
        (None, ..) => {}
    }
    Ok(Json::Object(pairs))
}

fn element(
    elements: &[Json],
    place: i32,
    is_last: bool,
    with: &Json,
    edit: Edit,
    inside: impl FnOnce(&Json) -> Result<Json>,
) -> Result<Json> {
    let mut elements = elements.to_vec();
    let length = elements.len() as i64;
    let place = if place < 0 { i64::from(place) + length } else { i64::from(place) };
    let known = usize::try_from(place).ok().filter(|place| *place < elements.len());
    match (known, is_last, edit) {
        (Some(place), false, _) => elements[place] = inside(&elements[place])?,
        (Some(place), true, Edit::Delete) => {
            elements.remove(place);
        }
        (Some(place), true, Edit::InsertBefore) => elements.insert(place, with.clone()),
        (Some(place), true, Edit::InsertAfter) => elements.insert(place + 1, with.clone()),
        (Some(place), true, _) => elements[place] = with.clone(),
        // Beyond an end means at that end.
        (None, true, Edit::Set | Edit::InsertBefore | Edit::InsertAfter) => {
            elements.insert(if place < 0 { 0 } else { elements.len() }, with.clone());
        }
        (None, ..) => {}
    }
    Ok(Json::Array(elements))
}

/// `jsonb - 'key'`, `jsonb - 1`, `jsonb - '{a,b}'`
pub fn delete(json: &Json, what: &Value) -> Result<Json> {
    let refuse = |message| Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, message));
    match (json, what) {
        (Json::Object(_), Value::Int4(_)) => refuse("cannot delete from object using integer index"),
        (Json::Object(pairs), keys) => {
            let goes = |key: &str| is_among(keys, key);
            Ok(Json::Object(pairs.iter().filter(|(key, _)| !goes(key)).cloned().collect()))
        }
        (Json::Array(elements), Value::Int4(place)) => {
            let place = if *place < 0 { i64::from(*place) + elements.len() as i64 } else { i64::from(*place) };
            let kept = elements.iter().enumerate().filter(|(at, _)| *at as i64 != place);
            Ok(Json::Array(kept.map(|(_, element)| element.clone()).collect()))
        }
        (Json::Array(elements), keys) => {
            let goes = |element: &Json| matches!(element, Json::String(text) if is_among(keys, text));
            Ok(Json::Array(elements.iter().filter(|element| !goes(element)).cloned().collect()))
        }
        _ => refuse("cannot delete from scalar"),
    }
}

fn is_among(keys: &Value, key: &str) -> bool {
    match keys {
        Value::Array(keys) => keys.values().iter().any(|known| known.as_str() == Some(key)),
        single => single.as_str() == Some(key),
    }
}

/// `SET column[step]... = value`: what is missing on the way is made, with nulls in the gaps of arrays.
pub fn assign(json: Option<&Json>, path: &[Value], with: &Json) -> Result<Json> {
    let Some((first, rest)) = path.split_first() else { return Ok(with.clone()) };
    let Some(key) = first.as_str() else {
        let message = "jsonb subscript in assignment must not be null";
        return Err(Error::new(SqlState::NULL_VALUE_NOT_ALLOWED, message));
    };
    let place = key.parse::<i64>().ok();
    match (json, place) {
        (Some(Json::Object(pairs)), _) => {
            let mut pairs = pairs.clone();
            let known = pairs.iter().position(|(name, _)| name.as_str() == key);
            match known {
                Some(at) => pairs[at].1 = assign(Some(&pairs[at].1), rest, with)?,
                None => pairs.push((Text::new(key), assign(None, rest, with)?)),
            }
            Ok(Json::object(pairs))
        }
        (Some(Json::Array(elements)), Some(place)) => assign_element(elements.clone(), place, rest, with),
        (None, Some(place)) => assign_element(Vec::new(), place, rest, with),
        (None, None) => Ok(Json::object(vec![(Text::new(key), assign(None, rest, with)?)])),
        (Some(Json::Array(_)), None) => {
            let message = format!("path element at position 1 is not an integer: \"{key}\"");
            Err(Error::new(SqlState::INVALID_TEXT_REPRESENTATION, message))
        }
        (Some(_), _) => Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, "cannot replace existing key")
            .with_detail("The path assumes key is a composite object, but it is a scalar value.")),
    }
}

/// More elements than an assignment may add.
const MAX_GAP: i64 = 10_000_000;

fn assign_element(mut elements: Vec<Json>, place: i64, rest: &[Value], with: &Json) -> Result<Json> {
    let at = if place < 0 { place + elements.len() as i64 } else { place };
    if at < 0 {
        let message = format!("path element at position 1 is out of range: {place}");
        return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, message));
    }
    if at > elements.len() as i64 + MAX_GAP {
        return Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, "jsonb array would be too long"));
    }
    let at = at as usize;
    if at >= elements.len() {
        elements.resize(at, Json::Null);
        elements.push(assign(None, rest, with)?);
    } else {
        elements[at] = assign(Some(&elements[at]), rest, with)?;
    }
    Ok(Json::Array(elements))
}

/// `json_strip_nulls`: members that are null go, elements stay.
pub fn without_nulls(json: &Json) -> Json {
    match json {
        Json::Object(pairs) => {
            let kept = pairs.iter().filter(|(_, member)| !matches!(member, Json::Null));
            Json::Object(kept.map(|(key, member)| (key.clone(), without_nulls(member))).collect())
        }
        Json::Array(elements) => Json::Array(elements.iter().map(without_nulls).collect()),
        scalar => scalar.clone(),
    }
}

/// `jsonb_pretty`
pub fn write_pretty(json: &Json, depth: usize, out: &mut String) {
    let indent = |depth: usize, out: &mut String| {
        out.push('\n');
        out.extend(std::iter::repeat_n("    ", depth));
    };
    match json {
        Json::Object(pairs) => {
            out.push('{');
            for (at, (key, member)) in pairs.iter().enumerate() {
                out.push_str(if at > 0 { "," } else { "" });
                indent(depth + 1, out);
                quorate_types::json::write_string(key, out);
                out.push_str(": ");
                write_pretty(member, depth + 1, out);
            }
            indent(depth, out);
            out.push('}');
        }
        Json::Array(elements) => {
            out.push('[');
            for (at, element) in elements.iter().enumerate() {
                out.push_str(if at > 0 { "," } else { "" });
                indent(depth + 1, out);
                write_pretty(element, depth + 1, out);
            }
            indent(depth, out);
            out.push(']');
        }
        scalar => scalar.write(out),
    }
}
