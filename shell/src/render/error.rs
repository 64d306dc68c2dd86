//! Formats errors for the prompt and for scripts.
//!
//! ```text
//!   Shell    ERROR 42P01: relation "acounts" does not exist
//!            LINE 1: select * from acounts;
//!                                  ^^^^^^^
//!            HINT:  Did you mean "accounts"?
//!   Psql     file.sql:7: ERROR:  42P01: relation "acounts" does not exist      (then as above)
//! ```

use super::{Palette, sanitize_message, width};
use crate::client::{Notice, SqlError};

/// The two layouts.
#[derive(Clone, Copy, Debug)]
pub enum ErrorLayout<'a> {
    /// For a person at the prompt.
    Shell,
    /// psql's, which editors can read; with the place, if there is one: file and line of the statement's start.
    Psql(Option<(&'a str, usize)>),
}

/// The text of an error, with a newline at the end. `sql` is the statement that the span refers to.
pub fn error_text(error: &SqlError, sql: &str, layout: ErrorLayout<'_>, palette: Palette, columns: usize) -> String {
    let sql = &with_newlines(error.statement.as_deref().unwrap_or(sql));
    let code = error.sqlstate.as_deref();
    let mut text = match (layout, code) {
        (ErrorLayout::Shell, Some(code)) => palette.error(&format!("{} {code}:", error.severity)),
        (ErrorLayout::Shell, None) => palette.error(&format!("{}:", error.severity)),
        (ErrorLayout::Psql(place), code) => {
            let place = place.map(|(file, line)| format!("{file}:{}: ", line + line_of(error, sql)));
            let code = code.map(|code| format!(" {code}:")).unwrap_or_default();
            format!("{}{}: {code}", place.unwrap_or_default(), error.severity)
        }
    };
    text.push(' ');
    text.push_str(&sanitize_message(&error.message));
    text.push('\n');
    if let Some(caret) = caret_snippet(error, sql, palette, columns) {
        text.push_str(&caret);
    }
    push_field(&mut text, "DETAIL", error.detail.as_deref(), palette);
    push_field(&mut text, "HINT", error.hint.as_deref(), palette);
    push_field(&mut text, "CONTEXT", error.context.as_deref(), palette);
    text
}

/// The text with a newline for each carriage return that ends a line alone. Byte offsets stay the same.
fn with_newlines(sql: &str) -> String {
    sql.split("\r\n").map(|part| part.replace('\r', "\n")).collect::<Vec<_>>().join("\r\n")
}

/// The text of a notice, with a newline at the end.
pub fn notice_text(notice: &Notice, palette: Palette) -> String {
    let mut text = format!("{}:  {}\n", palette.note(&notice.severity), sanitize_message(&notice.message));
    push_field(&mut text, "DETAIL", notice.detail.as_deref(), palette);
    push_field(&mut text, "HINT", notice.hint.as_deref(), palette);
    text
}

fn push_field(text: &mut String, name: &str, value: Option<&str>, palette: Palette) {
    if let Some(value) = value {
        text.push_str(&format!("{}  {}\n", palette.note(&format!("{name}:")), sanitize_message(value)));
    }
}

/// The number of lines before the line of the error.
fn line_of(error: &SqlError, sql: &str) -> usize {
    let start = error.span.map_or(0, |(start, _)| start);
    sql.get(..start).map_or(0, |before| before.matches('\n').count())
}

/// The line of the error, with carets under its span. Long lines are clipped around the span.
fn caret_snippet(error: &SqlError, sql: &str, palette: Palette, columns: usize) -> Option<String> {
    let (start, end) = error.span?;
    let before = sql.get(..start)?;
    let begin = before.rfind('\n').map_or(0, |at| at + 1);
    let line = sql.get(begin..)?.lines().next().unwrap_or_default();
    // Byte offsets stay the same.
    let blank = |c: char| if c.is_control() { " ".repeat(c.len_utf8()) } else { c.to_string() };
    let line = &line.chars().map(blank).collect::<String>();
    let from = start - begin;
    let to = end.max(start + 1).min(begin + line.len()).saturating_sub(begin).max(from);
    let head = format!("LINE {}: ", before.matches('\n').count() + 1);
    let room = columns.saturating_sub(head.len() + 1).max(20);
    let (shown, offset) = clip(line, from, room);
    let marks = width(line.get(from..to).unwrap_or_default()).max(1).min(room.saturating_sub(offset).max(1));
    let space = " ".repeat(head.len() + offset);
    Some(format!("{head}{shown}\n{space}{}\n", palette.error(&"^".repeat(marks))))
}

/// Clips the line to `room` columns around byte `at`. Also returns the column of `at` in the result.
fn clip(line: &str, at: usize, room: usize) -> (String, usize) {
    let before = line.get(..at).map_or(0, width);
    if width(line) <= room {
        return (line.to_owned(), before);
    }
    let skip = before.saturating_sub(room / 2);
    let mut shown = String::from(if skip > 0 { "..." } else { "" });
    let (mut column, mut offset) = (0, None);
    for (byte, c) in line.char_indices() {
        if byte == at {
            offset = Some(width(&shown));
        }
        if column >= skip && width(&shown) < room - 3 {
            shown.push(c);
        }
        column += width(c.encode_utf8(&mut [0; 4]));
    }
    if column > skip + width(&shown) {
        shown.push_str("...");
    }
    (shown, offset.unwrap_or(before - skip))
}
