//! JSON: an array of objects per result, or one object per line. Numbers, booleans and JSON values stay what they are;
//! everything else is a string, NULL is null. On request, arrays are arrays too.

use super::{Format, Renderer, ShownRowCount};
use crate::client::{Column, ColumnKind, Row};
use serde::de::IgnoredAny;
use std::io::{self, Write};

/// OIDs below this one are those of built-in objects.
const FIRST_USER_OID: u32 = 16384;

/// Objects with one field per column.
#[derive(Debug)]
pub struct JsonRenderer {
    lines: bool,
    has_arrays: bool,
    columns: Vec<Column>,
    rows: usize,
}

impl JsonRenderer {
    pub(super) fn new(format: Format, has_arrays: bool) -> JsonRenderer {
        JsonRenderer { lines: format == Format::Jsonl, has_arrays, columns: Vec::new(), rows: 0 }
    }

    fn field(&self, column: &Column, text: &str) -> String {
        let element = self.has_arrays.then(|| element_kind(&column.type_name)).flatten();
        element.and_then(|kind| array(text, kind)).unwrap_or_else(|| value(text, column.kind))
    }
}

/// The kind of the elements, if the type may be an array.
fn element_kind(type_name: &str) -> Option<ColumnKind> {
    // A server names a type of a user only by its OID. Of those types, arrays are written in braces.
    if type_name.strip_prefix("oid ").and_then(|oid| oid.parse::<u32>().ok()) >= Some(FIRST_USER_OID) {
        return Some(ColumnKind::Text);
    }
    Some(match type_name.strip_suffix("[]")?.split('(').next()? {
        "int2" | "int4" | "int8" | "float4" | "float8" | "numeric" | "oid" | "xid" => ColumnKind::Number,
        "bool" => ColumnKind::Bool,
        "json" | "jsonb" => ColumnKind::Json,
        _ => ColumnKind::Text,
    })
}

/// The text form of an array as JSON; `None` if it is none. Like `to_json`, it drops bounds such as `[0:1]=`.
fn array(text: &str, kind: ColumnKind) -> Option<String> {
    let mut rest = if text.starts_with('[') { text.split_once('=')?.1 } else { text };
    let (mut json, mut depth) = (String::new(), 0_usize);
    loop {
        let first = rest.chars().next().filter(|first| depth > 0 || *first == '{')?;
        let mut length = 1;
        match first {
            '{' => {
                depth += 1;
                json.push('[');
            }
            '}' => {
                depth -= 1;
                json.push(']');
            }
            ',' => json.push(','),
            '"' => {
                let element;
                (element, length) = quoted_element(rest)?;
                json.push_str(&value(&element, kind));
            }
            _ => {
                length = rest.find([',', '}'])?;
                json.push_str(&if &rest[..length] == "NULL" {
                    "null".to_owned()
                } else {
                    value(&rest[..length], kind)
                });
            }
        }
        rest = &rest[length..];
        if depth == 0 {
            return rest.is_empty().then_some(json);
        }
    }
}

/// The element in double quotes that `text` begins with, and its length in that text.
fn quoted_element(text: &str) -> Option<(String, usize)> {
    let (mut element, mut chars) = (String::new(), text.char_indices().skip(1));
    loop {
        match chars.next()? {
            (at, '"') => return Some((element, at + 1)),
            (_, '\\') => element.push(chars.next()?.1),
            (_, c) => element.push(c),
        }
    }
}

/// A value as JSON text.
fn value(text: &str, kind: ColumnKind) -> String {
    match kind {
        ColumnKind::Bool if text == "t" => "true".to_owned(),
        ColumnKind::Bool if text == "f" => "false".to_owned(),
        // NaN and Infinity are no numbers of JSON.
        ColumnKind::Number | ColumnKind::Json if serde_json::from_str::<IgnoredAny>(text).is_ok() => compact(text),
        _ => json_string(text),
    }
}

/// Removes the white space between JSON tokens. The text is not parsed, which would round numbers and drop repeated
/// keys.
fn compact(json: &str) -> String {
    let (mut in_string, mut escaped) = (false, false);
    let keeps = |c: &char| {
        in_string ^= *c == '"' && !escaped;
        escaped = *c == '\\' && !escaped;
        in_string || !c.is_ascii_whitespace()
    };
    json.chars().filter(keeps).collect()
}

fn json_string(text: &str) -> String {
    serde_json::Value::from(text).to_string()
}

impl Renderer for JsonRenderer {
    fn begin(&mut self, columns: Vec<Column>, out: &mut dyn Write) -> io::Result<()> {
        self.columns = columns;
        self.rows = 0;
        if self.lines { Ok(()) } else { out.write_all(b"[") }
    }

    fn row(&mut self, row: Row, out: &mut dyn Write) -> io::Result<()> {
        if !self.lines {
            out.write_all(if self.rows > 0 { b",\n " } else { b"" })?;
        }
        self.rows += 1;
        out.write_all(b"{")?;
        for (at, (column, cell)) in self.columns.iter().zip(&row).enumerate() {
            let text = cell.as_deref().map_or_else(|| "null".to_owned(), |text| self.field(column, text));
            let comma = if at > 0 { "," } else { "" };
            write!(out, "{comma}{}:{text}", json_string(&column.name))?;
        }
        out.write_all(if self.lines { b"}\n" } else { b"}" })
    }

    fn end(&mut self, out: &mut dyn Write) -> io::Result<ShownRowCount> {
        if !self.lines {
            out.write_all(b"]\n")?;
        }
        Ok(ShownRowCount::all(self.rows))
    }
}
