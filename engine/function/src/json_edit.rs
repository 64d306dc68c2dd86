//! Changes within jsonb: `jsonb_set`, `jsonb_insert`, `-`, `#-`, and assignment to a subscript.

use quorate_types::budget::{TextBuilder, ValueBudget, json_charged_bytes};
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{Json, Text, Value, interrupt};
use std::collections::BTreeSet;

/// The change to make at the end of a path.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum JsonEdit {
    /// Put the value there, adding a last step that is missing.
    Set,
    /// Put the value there if something is there.
    Replace,
    /// Add an element before the one there; a member must be missing.
    InsertBefore,
    /// Add an element after the one there.
    InsertAfter,
    /// Remove the value there.
    Delete,
}

/// `json` changed at `path`. A step into a scalar changes nothing.
pub fn edit(json: &Json, path: &[Value], with: &Json, edit: JsonEdit) -> Result<Json> {
    if !is_container(json) {
        let what = if edit == JsonEdit::Delete { "cannot delete path in scalar" } else { "cannot set path in scalar" };
        return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, what));
    }
    let mut json = json.clone();
    if !path.is_empty() {
        edit_at_depth(&mut json, path, 0, with, edit)?;
    }
    Ok(json)
}

fn is_container(json: &Json) -> bool {
    matches!(json, Json::Array(_) | Json::Object(_))
}

fn edit_at_depth(json: &mut Json, path: &[Value], depth: usize, with: &Json, edit: JsonEdit) -> Result<()> {
    let Some(key) = path[depth].as_str() else {
        let message = format!("path element at position {} is null", depth + 1);
        return Err(Error::new(SqlState::NULL_VALUE_NOT_ALLOWED, message));
    };
    let is_last = depth + 1 == path.len();
    let below = match json {
        Json::Object(pairs) if is_last => return edit_object_member(pairs, key, with, edit),
        Json::Object(pairs) => pairs.iter_mut().find(|(name, _)| name.as_str() == key).map(|(_, member)| member),
        Json::Array(elements) => {
            let place = key.trim().parse::<i32>().map(i64::from).map_err(|_| {
                let message = format!("path element at position {} is not an integer: \"{key}\"", depth + 1);
                Error::new(SqlState::INVALID_TEXT_REPRESENTATION, message)
            })?;
            let place = if place < 0 { place + elements.len() as i64 } else { place };
            if is_last {
                edit_array_element(elements, place, with, edit);
                return Ok(());
            }
            usize::try_from(place).ok().and_then(|place| elements.get_mut(place))
        }
        _ => None,
    };
    below.map_or(Ok(()), |below| edit_at_depth(below, path, depth + 1, with, edit))
}

fn edit_object_member(pairs: &mut Vec<(Text, Json)>, key: &str, with: &Json, edit: JsonEdit) -> Result<()> {
    match (pairs.binary_search_by(|(name, _)| (name.len(), name.as_str()).cmp(&(key.len(), key))), edit) {
        (Ok(_), JsonEdit::InsertBefore | JsonEdit::InsertAfter) => {
            return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, "cannot replace existing key")
                .with_hint("Try using the function jsonb_set to replace key value."));
        }
        (Ok(place), JsonEdit::Delete) => drop(pairs.remove(place)),
        (Ok(place), JsonEdit::Set | JsonEdit::Replace) => pairs[place].1 = with.clone(),
        (Err(_), JsonEdit::Delete | JsonEdit::Replace) => {}
        (Err(place), _) => pairs.insert(place, (Text::new(key), with.clone())),
    }
    Ok(())
}

fn edit_array_element(elements: &mut Vec<Json>, place: i64, with: &Json, edit: JsonEdit) {
    match (usize::try_from(place).ok().filter(|place| *place < elements.len()), edit) {
        (Some(place), JsonEdit::Delete) => drop(elements.remove(place)),
        (Some(place), JsonEdit::InsertBefore) => elements.insert(place, with.clone()),
        (Some(place), JsonEdit::InsertAfter) => elements.insert(place + 1, with.clone()),
        (Some(place), JsonEdit::Set | JsonEdit::Replace) => elements[place] = with.clone(),
        (None, JsonEdit::Delete | JsonEdit::Replace) => {}
        // An index beyond either end inserts at that end.
        (None, _) => elements.insert(if place < 0 { 0 } else { elements.len() }, with.clone()),
    }
}

/// `jsonb - 'key'`, `jsonb - 1`, `jsonb - '{a,b}'`
pub fn delete(json: &Json, what: &Value) -> Result<Json> {
    let refuse = |message| Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, message));
    let keys = crate::value::as_array(what).map_or(std::slice::from_ref(what), |keys| keys.values());
    interrupt::spend(keys.len())?;
    let keys: BTreeSet<&str> = keys.iter().filter_map(Value::as_str).collect();
    match (json, what) {
        (Json::Object(_), Value::Int4(_)) => refuse("cannot delete from object using integer index"),
        (Json::Object(pairs), _) => {
            let goes = |key: &str| keys.contains(key);
            Ok(Json::Object(pairs.iter().filter(|(key, _)| !goes(key)).cloned().collect()))
        }
        (Json::Array(elements), Value::Int4(place)) => {
            let place = if *place < 0 { i64::from(*place) + elements.len() as i64 } else { i64::from(*place) };
            let kept = elements.iter().enumerate().filter(|(at, _)| *at as i64 != place);
            Ok(Json::Array(kept.map(|(_, element)| element.clone()).collect()))
        }
        (Json::Array(elements), _) => {
            let goes = |element: &Json| matches!(element, Json::String(text) if keys.contains(text.as_str()));
            Ok(Json::Array(elements.iter().filter(|element| !goes(element)).cloned().collect()))
        }
        _ => refuse("cannot delete from scalar"),
    }
}

/// `SET column[step]... = value`. Missing parts of the path are created, with nulls in the gaps of arrays.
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

/// Maximum elements that an assignment may add.
const MAX_PADDING_ELEMENTS: i64 = 10_000_000;

fn assign_element(mut elements: Vec<Json>, place: i64, rest: &[Value], with: &Json) -> Result<Json> {
    let at = if place < 0 { place + elements.len() as i64 } else { place };
    if at < 0 {
        let message = format!("path element at position 1 is out of range: {place}");
        return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, message));
    }
    if at > elements.len() as i64 + MAX_PADDING_ELEMENTS {
        return Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, "jsonb array would be too long"));
    }
    let at = at as usize;
    let _gap = ValueBudget::of(at.saturating_sub(elements.len()) * size_of::<Json>())?;
    if at >= elements.len() {
        elements.resize(at, Json::Null);
        elements.push(assign(None, rest, with)?);
    } else {
        elements[at] = assign(Some(&elements[at]), rest, with)?;
    }
    Ok(Json::Array(elements))
}

/// `json_strip_nulls`: removes members that are null, but keeps array elements.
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
pub fn write_pretty(json: &Json, depth: usize, out: &mut TextBuilder) -> Result<()> {
    let line =
        |before: &str, depth: usize, out: &mut TextBuilder| out.push(before).and_then(|()| out.repeat("    ", depth));
    match json {
        Json::Object(pairs) => {
            out.push("{")?;
            for (at, (key, member)) in pairs.iter().enumerate() {
                line(if at > 0 { ",\n" } else { "\n" }, depth + 1, out)?;
                crate::json_write::write_quoted_string(key, out)?;
                out.push(": ")?;
                write_pretty(member, depth + 1, out)?;
            }
            line("\n", depth, out).and_then(|()| out.push("}"))
        }
        Json::Array(elements) => {
            out.push("[")?;
            for (at, element) in elements.iter().enumerate() {
                line(if at > 0 { ",\n" } else { "\n" }, depth + 1, out)?;
                write_pretty(element, depth + 1, out)?;
            }
            line("\n", depth, out).and_then(|()| out.push("]"))
        }
        scalar => out.write(json_charged_bytes(scalar)?, |out| scalar.write(out)),
    }
}
