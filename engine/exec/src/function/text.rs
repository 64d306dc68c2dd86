//! Calls of functions of texts; the work is done in [`string`].

use super::string::{self, Ends};
use super::{Call, md5, text_value};
use quorate_planner::plan::TextFn;
use quorate_types::error::Result;
use quorate_types::{Array, Type, Value};
use std::sync::Arc;

pub fn call(function: TextFn, call: &Call<'_>) -> Result<Value> {
    use TextFn as F;
    let text = call.text(0);
    match function {
        F::Length => Ok(Value::Int4(length(call))),
        F::OctetLength => Ok(Value::Int4(bytes(call))),
        F::BitLength => Ok(Value::Int4(bytes(call) * 8)),
        F::Lower => Ok(text_value(text.to_lowercase())),
        F::Upper => Ok(text_value(string::upper(text))),
        F::Initcap => Ok(text_value(string::initcap(text))),
        F::Trim => Ok(trim(call, Ends::Both)),
        F::Ltrim => Ok(trim(call, Ends::Left)),
        F::Rtrim => Ok(trim(call, Ends::Right)),
        F::Substring => substring(call),
        F::Position => Ok(Value::Int4(string::position(text, call.text(1)))),
        F::Replace => string::replace(text, call.text(1), call.text(2)).map(text_value),
        F::Translate => Ok(text_value(string::translate(text, call.text(1), call.text(2)))),
        F::Overlay => overlay(call),
        F::Concat => Ok(text_value(shown(call, 0).concat())),
        F::ConcatWs => Ok(match call.args.first() {
            Some(Value::Null) | None => Value::Null,
            Some(_) => text_value(shown(call, 1).join(text)),
        }),
        F::Left => Ok(text_value(string::left(text, call.int(1)))),
        F::Right => Ok(text_value(string::right(text, call.int(1)))),
        F::Lpad => pad(call, true),
        F::Rpad => pad(call, false),
        F::Repeat => string::repeat(text, call.int(1)).map(text_value),
        F::Reverse => Ok(text_value(text.chars().rev().collect::<String>())),
        F::SplitPart => string::split_part(text, call.text(1), call.int(2)).map(text_value),
        F::StartsWith => Ok(Value::Bool(text.starts_with(call.text(1)))),
        F::Ascii => Ok(Value::Int4(text.chars().next().map_or(0, |c| c as i32))),
        F::Chr => string::chr(call.int(0)).map(text_value),
        F::Md5 => Ok(text_value(md5::md5_hex(match call.args.first() {
            Some(Value::Bytea(bytes)) => bytes,
            _ => text.as_bytes(),
        }))),
        F::QuoteIdent => Ok(text_value(string::quote_ident(text))),
        F::QuoteLiteral => Ok(text_value(string::quote_literal(&call.shown(0)))),
        F::QuoteNullable => Ok(match call.args.first() {
            Some(Value::Null) | None => text_value("NULL"),
            Some(_) => text_value(string::quote_literal(&call.shown(0))),
        }),
        F::Format => format(call),
        F::ToHex => Ok(text_value(match call.args.first() {
            Some(Value::Int4(number)) => format!("{number:x}"),
            _ => format!("{:x}", call.int(0)),
        })),
        F::Encode => match call.args.first() {
            Some(Value::Bytea(bytes)) => string::encode(bytes, call.text(1)).map(text_value),
            _ => Ok(Value::Null),
        },
        F::Decode => string::decode(text, call.text(1)).map(|bytes| Value::bytea(&bytes)),
        F::StringToArray => Ok(string_to_array(call)),
    }
}

/// `text[]`
pub fn texts(parts: impl Iterator<Item = Option<String>>) -> Value {
    let values = parts.map(|part| part.map_or(Value::Null, text_value)).collect();
    Value::Array(Arc::new(Array::new(Type::Text, values)))
}

/// char(n) is measured without its padding.
fn length(call: &Call<'_>) -> i32 {
    match call.args.first() {
        Some(Value::Bytea(bytes)) => bytes.len() as i32,
        Some(Value::Bpchar(text)) => text.trim_end_matches(' ').chars().count() as i32,
        _ => call.text(0).chars().count() as i32,
    }
}

fn bytes(call: &Call<'_>) -> i32 {
    match call.args.first() {
        Some(Value::Bytea(bytes)) => bytes.len() as i32,
        _ => call.text(0).len() as i32,
    }
}

fn trim(call: &Call<'_>, ends: Ends) -> Value {
    let set = if call.args.len() > 1 { call.text(1) } else { " " };
    text_value(string::trim(call.text(0), set, ends))
}

fn substring(call: &Call<'_>) -> Result<Value> {
    let length = call.given(2).and_then(Value::as_i64);
    if let Some(Value::Bytea(bytes)) = call.args.first() {
        let end = length.map_or(i64::MAX, |length| call.int(1).saturating_add(length));
        let first = call.int(1).max(1) - 1;
        let take = (end - 1 - first).max(0);
        let part: Vec<u8> = bytes.iter().copied().skip(first as usize).take(take as usize).collect();
        return Ok(Value::bytea(&part));
    }
    string::substring(call.text(0), call.int(1), length).map(text_value)
}

fn overlay(call: &Call<'_>) -> Result<Value> {
    let with = call.text(1);
    let length = call.given(3).and_then(Value::as_i64).unwrap_or(with.chars().count() as i64);
    string::overlay(call.text(0), with, call.int(2), length).map(text_value)
}

fn pad(call: &Call<'_>, on_left: bool) -> Result<Value> {
    let fill = if call.args.len() > 2 { call.text(2) } else { " " };
    string::pad(call.text(0), call.int(1), fill, on_left).map(text_value)
}

fn shown(call: &Call<'_>, from: usize) -> Vec<String> {
    let args = call.args.iter().enumerate().skip(from).filter(|(_, value)| !value.is_null());
    args.map(|(index, _)| call.shown(index)).collect()
}

fn format(call: &Call<'_>) -> Result<Value> {
    if call.args.first().is_none_or(Value::is_null) {
        return Ok(Value::Null);
    }
    let args: Vec<Option<String>> =
        (1..call.args.len()).map(|index| (!call.args[index].is_null()).then(|| call.shown(index))).collect();
    string::format(call.text(0), &args).map(text_value)
}

/// Parts of a text between separators; a NULL separator cuts between all characters.
pub fn split(call: &Call<'_>) -> Option<Vec<Option<String>>> {
    let text = call.args.first()?.as_str()?;
    let null = call.given(2).and_then(Value::as_str);
    let parts: Vec<String> = match call.given(1).and_then(Value::as_str) {
        _ if text.is_empty() => Vec::new(),
        None => text.chars().map(String::from).collect(),
        Some("") => vec![text.to_owned()],
        Some(separator) => text.split(separator).map(str::to_owned).collect(),
    };
    Some(parts.into_iter().map(|part| (Some(part.as_str()) != null).then_some(part)).collect())
}

fn string_to_array(call: &Call<'_>) -> Value {
    split(call).map_or(Value::Null, |parts| texts(parts.into_iter()))
}
