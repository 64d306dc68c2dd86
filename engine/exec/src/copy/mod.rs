//! COPY's text formats: converts a stream of bytes to text fields, and back. The binary format is in [`binary`].
//!
//! ```text
//!   text   fields between delimiters (tab), rows between newlines; \N is NULL; \t \n \\ \x41 \101 are escapes;
//!          a line of only \. ends the data
//!   csv    RFC 4180: quoted fields may hold delimiters and newlines; "" is a quote; an unquoted NULL string is NULL
//! ```
//! Invariant: at most the unfinished line is buffered, and it is bounded by `MAX_LINE_BYTES`.

pub mod binary;
mod csv;
mod diagnose;
mod fields;
mod lines;
mod text;

use crate::notice::Notice;
pub use fields::CopyFields;
use lines::LineScanner;
pub use quorate_planner::parser::CopyFormat as Layout;
use quorate_types::Encoding;
use quorate_types::error::{Error, SqlState};

/// Longest line that COPY takes.
const MAX_LINE_BYTES: usize = 64 << 20;
/// The fields of a line beyond which it is not split. No table has as many columns, and an empty field takes 24 times
/// its byte.
const MAX_LINE_FIELDS: usize = 1 << 16;
/// A buffer keeps this much room after a long line.
const MAX_RETAINED_BUFFER_BYTES: usize = 256 << 10;
/// Characters of the data that a message shows.
const MAX_ERROR_EXCERPT_CHARS: usize = 100;

/// A line that was read.
#[derive(Clone, Debug, PartialEq)]
pub struct CopyLine {
    /// The line number in the data, from 1.
    pub number: u64,
    /// A field per column.
    pub fields: CopyFields,
}

/// Cuts incoming bytes into lines and lines into fields.
#[derive(Debug)]
pub struct CopyDecoder {
    layout: Layout,
    /// The table and its columns, for messages and HEADER MATCH.
    table: String,
    names: Vec<String>,
    /// Columns of FORCE_NOT_NULL and FORCE_NULL.
    never_null: Vec<bool>,
    always_null: Vec<bool>,
    buffer: Vec<u8>,
    scanned: usize,
    lines: LineScanner,
    header_due: bool,
    ended: bool,
    /// More than white space came after the end marker.
    ignored: bool,
    number: u64,
}

impl CopyDecoder {
    /// A decoder at the beginning of the data for these columns of a table.
    pub fn new(layout: Layout, table: &str, names: &[String]) -> CopyDecoder {
        let among = |list: &[String]| names.iter().map(|name| list.contains(name)).collect();
        CopyDecoder {
            table: table.to_owned(),
            names: names.to_vec(),
            never_null: among(&layout.force_not_null),
            always_null: among(&layout.force_null),
            header_due: layout.header,
            layout,
            buffer: Vec::new(),
            scanned: 0,
            lines: LineScanner::default(),
            ended: false,
            ignored: false,
            number: 0,
        }
    }

    /// Consumes a chunk of data, and appends the completed lines to `out`.
    pub fn feed(&mut self, data: &[u8], out: &mut Vec<CopyLine>) -> Result<(), Error> {
        self.take(data, false, out)?;
        if self.buffer.len() > MAX_LINE_BYTES {
            return Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, "line of COPY data is too long"));
        }
        Ok(())
    }

    /// The bytes of the unfinished line.
    pub fn buffered_bytes(&self) -> usize {
        self.buffer.len()
    }

    /// Ends the input. The last line may lack its newline.
    pub fn finish(&mut self, out: &mut Vec<CopyLine>) -> Result<(), Error> {
        self.take(&[], true, out)?;
        let line = std::mem::take(&mut self.buffer);
        if line.is_empty() || self.ended {
            return Ok(());
        }
        if self.lines.is_in_quotes() {
            let error = bad_format_error("unterminated CSV quoted field");
            return Err(self.add_error_context(error, self.number + 1 + self.lines.inner_lines, Some(&line)));
        }
        self.take_line(&line, out)
    }

    /// A warning if lines were left out because they follow the end marker.
    pub fn warning(&self) -> Option<Notice> {
        self.ignored.then(|| {
            let message = format!("the data after the end marker \\. on line {} were not copied", self.number);
            Notice::warning(SqlState::BAD_COPY_FILE_FORMAT, message)
        })
    }

    fn take(&mut self, data: &[u8], is_all: bool, out: &mut Vec<CopyLine>) -> Result<(), Error> {
        if self.ended {
            self.ignored |= !data.trim_ascii().is_empty();
            return Ok(());
        }
        self.buffer.extend_from_slice(data);
        let buffer = std::mem::take(&mut self.buffer);
        let mut start = 0;
        loop {
            let end = self.lines.find_line_end(&buffer, &mut self.scanned, &self.layout, is_all);
            let Some((end, next)) = end.map_err(|error| self.add_error_context(error, self.number + 1, None))? else {
                break;
            };
            self.take_line(&buffer[start..end], out)?;
            start = next;
            if self.ended {
                self.ignored = !buffer[start..].trim_ascii().is_empty();
                return Ok(());
            }
        }
        self.scanned -= start;
        self.buffer = buffer;
        discard_prefix(&mut self.buffer, start);
        Ok(())
    }

    fn take_line(&mut self, line: &[u8], out: &mut Vec<CopyLine>) -> Result<(), Error> {
        let line = match self.number {
            0 => diagnose::check_first_line(line, &self.layout)
                .map_err(|error| self.add_error_context(error, 1, None))?,
            _ => line,
        };
        self.number += 1 + std::mem::take(&mut self.lines.inner_lines);
        let number = self.number;
        if line == b"\\." {
            self.ended = true;
            return Ok(());
        }
        let is_header = std::mem::take(&mut self.header_due);
        if is_header && !self.layout.header_must_match {
            return Ok(());
        }
        let fields = if self.layout.csv { csv::split(line, &self.layout) } else { text::split(line, &self.layout) };
        let fields = fields.and_then(|fields| match is_header {
            true => self.check_header(fields).map(|()| None),
            false if self.names.is_empty() && line.is_empty() => Ok(Some(CopyFields::default())),
            false => self.finalize_fields(fields).map(Some),
        });
        match fields {
            Ok(Some(fields)) => out.push(CopyLine { number, fields }),
            Ok(None) => {}
            Err(error) => {
                // The bytes of another encoding cannot be shown.
                let is_readable = !error.is(SqlState::CHARACTER_NOT_IN_REPERTOIRE);
                let error = diagnose::add_likely_cause(error, line, &self.layout, self.names.len());
                return Err(self.add_error_context(error, number, is_readable.then_some(line)));
            }
        }
        Ok(())
    }

    /// Checks that there is one field per column, and applies the NULL options.
    fn finalize_fields(&self, mut fields: CopyFields) -> Result<CopyFields, Error> {
        if let Some(missing) = self.names.get(fields.count()) {
            let message = format!("missing data for column \"{missing}\"");
            return Err(Error::new(SqlState::BAD_COPY_FILE_FORMAT, message));
        }
        if fields.count() > self.names.len() {
            return Err(extra_data_error());
        }
        if !self.layout.force_not_null.is_empty() || !self.layout.force_null.is_empty() {
            for at in 0..fields.count() {
                fields.apply_null_options(at, &self.layout.null, self.never_null[at], self.always_null[at]);
            }
        }
        Ok(fields)
    }

    fn check_header(&self, fields: CopyFields) -> Result<(), Error> {
        let wrong = |message: String| Err(Error::new(SqlState::BAD_COPY_FILE_FORMAT, message));
        if fields.count() != self.names.len() {
            let (got, expected) = (fields.count(), self.names.len());
            return wrong(format!("wrong number of fields in header line: got {got}, expected {expected}"));
        }
        for (at, (field, name)) in fields.iter().zip(&self.names).enumerate() {
            let got = match field {
                Some(field) if field == name => continue,
                Some(field) => format!("\"{field}\""),
                None => format!("null value (\"{}\")", self.layout.null),
            };
            let at = at + 1;
            return wrong(format!("column name mismatch in header line field {at}: got {got}, expected \"{name}\""));
        }
        Ok(())
    }

    fn add_error_context(&self, error: Error, number: u64, line: Option<&[u8]>) -> Error {
        let place = format!("COPY {}, line {number}", self.table);
        error.with_context(match line {
            Some(line) => format!("{place}: \"{}\"", truncate_for_message(&String::from_utf8_lossy(line))),
            None => place,
        })
    }

    /// Adds the number of the next line to an error.
    pub fn add_next_line_context(&self, error: Error) -> Error {
        self.add_error_context(error, self.number + 1, None)
    }

    /// Adds the line number to an error, and the line's content if that explains it.
    pub fn add_line_context(&self, error: Error, number: u64, fields: Option<&CopyFields>) -> Error {
        let mut text = Vec::new();
        let is_shown = fields.is_some_and(|fields| encode_line(&self.layout, &fields.to_vec(), &[], &mut text).is_ok());
        let text = text.strip_suffix(b"\n").unwrap_or(&text);
        self.add_error_context(error, number, is_shown.then_some(text))
    }

    /// Adds the line and the field to the error of a value.
    pub fn add_field_context(&self, error: Error, number: u64, column: usize, value: Option<&str>) -> Error {
        let name = self.names.get(column).map_or("", String::as_str);
        let value = value.map_or("null input".to_owned(), |value| format!("\"{}\"", truncate_for_message(value)));
        error.with_context(format!("COPY {}, line {number}, column {name}: {value}", self.table))
    }
}

/// Truncates long data for a message.
fn truncate_for_message(text: &str) -> String {
    match text.char_indices().nth(MAX_ERROR_EXCERPT_CHARS) {
        Some((end, _)) => format!("{}...", &text[..end]),
        None => text.to_owned(),
    }
}

/// Which columns of COPY TO are quoted whatever their values are.
pub fn forced_quotes(layout: &Layout, names: &[String]) -> Vec<bool> {
    names.iter().map(|name| layout.force_quote_all || layout.force_quote.contains(name)).collect()
}

/// Appends one line; `quoted` are the columns that are always quoted.
pub fn encode_line(
    layout: &Layout,
    fields: &[Option<String>],
    quoted: &[bool],
    out: &mut Vec<u8>,
) -> Result<(), Error> {
    let start = out.len();
    for (index, field) in fields.iter().enumerate() {
        if index > 0 {
            out.push(layout.delimiter);
        }
        match field {
            None => out.extend_from_slice(layout.null.as_bytes()),
            Some(field) if layout.csv => {
                let force = quoted.get(index).copied().unwrap_or(false);
                let looks_like_end = fields.len() == 1 && **field == *"\\.";
                csv::write(field, layout, force || looks_like_end, out);
            }
            Some(field) => text::write(field, layout, out),
        }
    }
    out.push(b'\n');
    if layout.encoding != Encoding::Utf8 {
        layout.encoding.encode(&String::from_utf8_lossy(&out.split_off(start)), out)?;
    }
    Ok(())
}

fn bad_format_error(message: &'static str) -> Error {
    Error::new(SqlState::BAD_COPY_FILE_FORMAT, message)
}

fn extra_data_error() -> Error {
    bad_format_error("extra data after last expected column")
}

/// Removes the bytes of finished lines from a buffer, and frees the room that a long one has taken.
fn discard_prefix(buffer: &mut Vec<u8>, length: usize) {
    if length > 0 {
        buffer.drain(..length);
        buffer.shrink_to(MAX_RETAINED_BUFFER_BYTES);
    }
}
