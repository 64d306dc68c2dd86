//! The fields of one record of a file, which quotes may spread over several lines.

use crate::client::SqlError;

/// Maximum bytes of a record, which is the database's limit for a row of COPY.
const MAX_RECORD_BYTES: usize = 64 << 20;
const QUOTES_OFF_HINT: &str =
    "Within quotes, a quote is written twice. If quotes are plain characters in this file, say --quotes off.";

/// A field without its quotes.
#[derive(Clone, Copy, Debug)]
pub(in crate::repl) struct CsvField<'a> {
    pub(in crate::repl) text: &'a [u8],
    pub(in crate::repl) is_quoted: bool,
}

/// The record that is being read.
#[derive(Debug)]
pub(in crate::repl) struct CsvRecord {
    delimiter: u8,
    has_quotes: bool,
    /// The text of all fields.
    text: Vec<u8>,
    /// The start and end of each complete field in `text`, and whether it had quotes.
    spans: Vec<(usize, usize, bool)>,
    /// The start of the field that is being read.
    start: usize,
    /// The line of a quote that is not closed yet.
    open: Option<usize>,
    /// Whether `text` is the record as COPY reads it, with commas and quotes.
    is_valid_csv: bool,
}

impl CsvRecord {
    /// Without `has_quotes`, a quote is a character like any other.
    pub(in crate::repl) fn new(delimiter: u8, has_quotes: bool) -> CsvRecord {
        CsvRecord {
            delimiter,
            has_quotes,
            text: Vec::new(),
            spans: Vec::new(),
            start: 0,
            open: None,
            is_valid_csv: false,
        }
    }

    /// Whether the last line has ended within quotes.
    pub(in crate::repl) fn has_open_quote(&self) -> bool {
        self.open.is_some()
    }

    pub(in crate::repl) fn fields(&self) -> impl ExactSizeIterator<Item = CsvField<'_>> {
        self.spans.iter().map(|&(start, end, is_quoted)| CsvField { text: &self.text[start..end], is_quoted })
    }

    /// The record as CSV for COPY, if it needed no change but that of its delimiters.
    pub(super) fn as_csv(&self) -> Option<&[u8]> {
        self.is_valid_csv.then_some(&self.text)
    }

    /// Reads a line with its ending. It begins a new record unless quotes are open.
    pub(in crate::repl) fn read(&mut self, line: &[u8], number: usize) -> Result<(), SqlError> {
        let length = line.iter().rposition(|byte| !matches!(byte, b'\r' | b'\n')).map_or(0, |last| last + 1);
        let (mut rest, ending) = line.split_at(length);
        if !self.has_open_quote() {
            self.clear();
            if self.split_simple_line(rest) {
                self.is_valid_csv = self.delimiter == b',' || memchr::memchr(b',', rest).is_none();
                return Ok(());
            }
            self.clear();
        }
        while let Some(behind) = rest.get(self.read_field(rest, number)? + 1..) {
            rest = behind;
        }
        if self.has_open_quote() {
            self.text.extend_from_slice(ending);
        }
        if self.text.len() > MAX_RECORD_BYTES { self.expect_closed() } else { Ok(()) }
    }

    fn clear(&mut self) {
        self.text.clear();
        self.spans.clear();
        (self.start, self.is_valid_csv) = (0, false);
    }

    /// In most lines, quotes only enclose whole fields. Such a line is copied in one piece; false for any other.
    fn split_simple_line(&mut self, line: &[u8]) -> bool {
        self.text.extend_from_slice(line);
        let (delimiter, mut at) = (self.delimiter, 0);
        loop {
            let start = at;
            if self.has_quotes && line.get(at) == Some(&b'"') {
                let Some(length) = memchr::memchr(b'"', &line[at + 1..]) else { return false };
                at += length + 2;
                self.spans.push((start + 1, at - 1, true));
            } else {
                while line.get(at).is_some_and(|byte| *byte != delimiter && *byte != b'"') {
                    at += 1;
                }
                self.spans.push((start, at, false));
            }
            match line.get(at) {
                None => return true,
                Some(&byte) if byte == delimiter && byte != b'"' => self.text[at] = b',',
                Some(_) => return false,
            }
            at += 1;
        }
    }

    fn end_field(&mut self, is_quoted: bool) {
        self.spans.push((self.start, self.text.len(), is_quoted));
        self.start = self.text.len();
    }

    /// Fails if quotes are open.
    pub(in crate::repl) fn expect_closed(&self) -> Result<(), SqlError> {
        self.open.map_or(Ok(()), |line| Err(self.quoting_error(line, "has a quote that is never closed")))
    }

    /// Reads the field at the start of `text`, or its part in this line; returns its length.
    fn read_field(&mut self, text: &[u8], line: usize) -> Result<usize, SqlError> {
        let delimiter = self.delimiter;
        let end_from = |at: usize| memchr::memchr(delimiter, &text[at..]).map_or(text.len(), |length| at + length);
        let lead = text.iter().take_while(|byte| **byte == b' ' && delimiter != b' ').count();
        let (lead, inside) = match self.open {
            Some(_) => (0, 0),
            None if self.has_quotes && text.get(lead) == Some(&b'"') => (lead, lead + 1),
            None => return Ok(self.push_unquoted_field(&text[..end_from(0)])),
        };
        let Some(closing) = closing_quote(text, inside) else {
            self.open.get_or_insert(line);
            self.unquote(&text[..lead], &text[inside..]);
            return Ok(text.len());
        };
        let end = end_from(closing);
        let behind = &text[closing + 1..end];
        if !behind.trim_ascii().is_empty() {
            // `"Heroes" live` is text that begins with a quote. In CSV, `"a "b" c"` is more likely quoted wrongly.
            let is_plain =
                !self.has_open_quote() && end == end_from(0) && (delimiter == b'\t' || !behind.contains(&b'"'));
            let refusal = || self.quoting_error(self.open.unwrap_or(line), "goes on after its closing quote");
            return if is_plain { Ok(self.push_unquoted_field(&text[..end])) } else { Err(refusal()) };
        }
        self.unquote(&text[..lead], &text[inside..closing]);
        self.text.extend_from_slice(behind);
        self.end_field(true);
        self.open = None;
        Ok(end)
    }

    fn push_unquoted_field(&mut self, text: &[u8]) -> usize {
        self.text.extend_from_slice(text);
        self.end_field(false);
        text.len()
    }

    /// Appends the spaces before a quote, and the text after it, in which quotes come in pairs.
    fn unquote(&mut self, spaces: &[u8], mut quoted: &[u8]) {
        self.text.extend_from_slice(spaces);
        while let Some(at) = memchr::memchr(b'"', quoted) {
            self.text.extend_from_slice(&quoted[..=at]);
            quoted = quoted.get(at + 2..).unwrap_or_default();
        }
        self.text.extend_from_slice(quoted);
    }

    fn quoting_error(&self, line: usize, cause: &str) -> SqlError {
        super::malformed_csv_error(format!("line {line}: field {} {cause}", self.spans.len() + 1), QUOTES_OFF_HINT)
    }
}

/// The position of the closing quote, searching from `at`.
fn closing_quote(text: &[u8], mut at: usize) -> Option<usize> {
    loop {
        at += memchr::memchr(b'"', &text[at..])?;
        if text.get(at + 1) != Some(&b'"') {
            return Some(at);
        }
        at += 2;
    }
}
