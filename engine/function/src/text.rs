//! Calls of functions of texts; the work is done in [`string`].

use crate::Volatility::{Immutable, Stable};
use crate::string::{self, Ends};
use crate::{Builtin, builtin};
use crate::{Call, md5, text_value};
use quorate_types::error::Result;
use quorate_types::{Array, Type, Value};
use std::sync::Arc;

pub(crate) static BUILTINS: &[Builtin] = &[
    builtin(
        "length(text) -> int4; length(bytea) -> int4; length(bpchar) -> int4; char_length(text) -> int4; \
         char_length(bpchar) -> int4; character_length(text) -> int4; character_length(bpchar) -> int4",
        Immutable,
        |c| Ok(Value::Int4(length(c))),
    ),
    builtin("octet_length(text) -> int4; octet_length(bytea) -> int4; octet_length(bpchar) -> int4", Immutable, |c| {
        Ok(Value::Int4(bytes(c)))
    }),
    builtin("bit_length(text) -> int4; bit_length(bytea) -> int4", Immutable, |c| Ok(Value::Int4(bytes(c) * 8))),
    builtin("lower(text) -> text", Immutable, |c| Ok(text_value(c.text(0).to_lowercase()))),
    builtin("upper(text) -> text", Immutable, |c| Ok(text_value(string::upper(c.text(0))))),
    builtin("initcap(text) -> text", Immutable, |c| Ok(text_value(string::initcap(c.text(0))))),
    builtin("btrim(text, text?) -> text", Immutable, |c| Ok(trim(c, Ends::Both))),
    builtin("ltrim(text, text?) -> text", Immutable, |c| Ok(trim(c, Ends::Left))),
    builtin("rtrim(text, text?) -> text", Immutable, |c| Ok(trim(c, Ends::Right))),
    builtin(
        "substring(text, int4, int4?) -> text; substring(bytea, int4, int4?) -> bytea; \
         substr(text, int4, int4?) -> text; substr(bytea, int4, int4?) -> bytea",
        Immutable,
        substring,
    ),
    builtin("strpos(text, text) -> int4; position(text, text) -> int4", Immutable, |c| {
        Ok(Value::Int4(string::position(c.text(0), c.text(1))))
    }),
    builtin("replace(text, text, text) -> text", Immutable, |c| {
        string::replace(c.text(0), c.text(1), c.text(2)).map(text_value)
    }),
    builtin("translate(text, text, text) -> text", Immutable, |c| {
        Ok(text_value(string::translate(c.text(0), c.text(1), c.text(2))))
    }),
    builtin("overlay(text, text, int4, int4?) -> text", Immutable, overlay),
    builtin("concat(any?...) -> text", Stable, |c| Ok(text_value(shown(c, 0).concat()))).takes_nulls(),
    builtin("concat_ws(text, any?...) -> text", Stable, |c| {
        Ok(match c.args.first() {
            Some(Value::Null) | None => Value::Null,
            Some(_) => text_value(shown(c, 1).join(c.text(0))),
        })
    })
    .takes_nulls(),
    builtin("left(text, int4) -> text", Immutable, |c| Ok(text_value(string::left(c.text(0), c.int(1))))),
    builtin("right(text, int4) -> text", Immutable, |c| Ok(text_value(string::right(c.text(0), c.int(1))))),
    builtin("lpad(text, int4, text?) -> text", Immutable, |c| pad(c, true)),
    builtin("rpad(text, int4, text?) -> text", Immutable, |c| pad(c, false)),
    builtin("repeat(text, int4) -> text", Immutable, |c| string::repeat(c.text(0), c.int(1)).map(text_value)),
    builtin("reverse(text) -> text", Immutable, |c| Ok(text_value(c.text(0).chars().rev().collect::<String>()))),
    builtin("split_part(text, text, int4) -> text", Immutable, |c| {
        string::split_part(c.text(0), c.text(1), c.int(2)).map(text_value)
    }),
    builtin("starts_with(text, text) -> bool", Immutable, |c| Ok(Value::Bool(c.text(0).starts_with(c.text(1))))),
    builtin("ascii(text) -> int4", Immutable, |c| {
        Ok(Value::Int4(c.text(0).chars().next().map_or(0, |first| first as i32)))
    }),
    builtin("chr(int4) -> text", Immutable, |c| string::chr(c.int(0)).map(text_value)),
    builtin("md5(text) -> text; md5(bytea) -> text", Immutable, |c| {
        Ok(text_value(md5::md5_hex(match c.args.first() {
            Some(Value::Bytea(bytes)) => bytes,
            _ => c.text(0).as_bytes(),
        })))
    }),
    builtin("quote_ident(text) -> text", Immutable, |c| {
        Ok(text_value(quorate_types::identifier::quote_ident(c.text(0))))
    }),
    builtin("quote_literal(text) -> text", Immutable, |c| Ok(text_value(string::quote_literal(&c.shown(0))))),
    builtin("quote_nullable(text) -> text", Immutable, |c| {
        Ok(match c.args.first() {
            Some(Value::Null) | None => text_value("NULL"),
            Some(_) => text_value(string::quote_literal(&c.shown(0))),
        })
    })
    .takes_nulls(),
    builtin("format(text, any?...) -> text", Stable, format).takes_nulls(),
    builtin("to_hex(int4) -> text; to_hex(int8) -> text", Immutable, |c| {
        Ok(text_value(match c.args.first() {
            Some(Value::Int4(number)) => format!("{number:x}"),
            _ => format!("{:x}", c.int(0)),
        }))
    }),
    builtin("encode(bytea, text) -> text", Immutable, |c| match c.args.first() {
        Some(Value::Bytea(bytes)) => string::encode(bytes, c.text(1)).map(text_value),
        _ => Ok(Value::Null),
    }),
    builtin("decode(text, text) -> bytea", Immutable, |c| {
        string::decode(c.text(0), c.text(1)).map(|bytes| Value::bytea(&bytes))
    }),
    builtin("string_to_array(text, text, text?) -> text[]", Immutable, |c| Ok(string_to_array(c))).takes_nulls(),
];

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
