//! JSON: an array of objects per result, or one object per line. Numbers, booleans and JSON values stay what they are;
//! everything else is a string, NULL is null.

use super::{Renderer, ShownRowCount};
use crate::client::{Column, ColumnKind, Row};
use serde::de::IgnoredAny;
use std::io::{self, Write};

/// Objects with one field per column.
#[derive(Debug)]
pub struct JsonRenderer {
    lines: bool,
    columns: Vec<Column>,
    rows: usize,
}

impl JsonRenderer {
    pub(super) fn array() -> JsonRenderer {
        JsonRenderer { lines: false, columns: Vec::new(), rows: 0 }
    }

    pub(super) fn lines() -> JsonRenderer {
        JsonRenderer { lines: true, ..JsonRenderer::array() }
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
            let text = cell.as_deref().map_or_else(|| "null".to_owned(), |text| value(text, column.kind));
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
