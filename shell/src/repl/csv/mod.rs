//! CSV as people and programs write it, made into the CSV that COPY reads: `record` finds the fields, `value` reads
//! each.
//!
//! | in the file | COPY would | here |
//! |---|---|---|
//! | a quote inside of a field: `12" pipe`, `"Heroes" live` | drop it, or join rows | the quote is data |
//! | quotes around a tab and a line break, in a file with tabs | join rows | an error, unless quotes were chosen |
//! | a delimiter at the end of every row | fail | left out |
//! | a blank line, with several columns | fail | left out |
//! | different line endings | fail | all are LF, except within quotes |
//! | `\.` alone | end the data | a value |
//!
//! Invariant: where a file can be read in two ways, the load fails or warns, and names the option that decides.

mod record;
mod value;

pub(super) use record::{CsvField, CsvRecord};
pub(super) use value::{
    CsvColumnKind, CsvSourceProgram, CsvValueFormat, THOUSANDS_SEPARATOR_HINT, ValueReader, may_be_thousands_separator,
};

use crate::client::SqlError;
use std::fmt::Display;
use std::ops::Range;

pub(super) const SKIP_TITLE_HINT: &str = "If a title stands above the header, pass over it with --skip LINES.";
const CHOOSE_QUOTES_HINT: &str =
    "If quotes are plain characters in this file, say --quotes off; if they enclose values, --quotes on.";
const TEXT_AFTER_QUOTE_HINT: &str =
    "Text follows the closing quote. If that is meant, say --quotes on; if no value is enclosed, --quotes off.";
const EMPTY_ROWS_HINT: &str = "Spreadsheets write a line of delimiters for an empty row.";

/// How a file is laid out.
#[derive(Debug)]
pub(super) struct CsvLayout {
    pub(super) delimiter: u8,
    /// Whether quotes enclose values, if the user has said so.
    pub(super) quotes: Option<bool>,
    /// The number of lines that were skipped before the first one that [`CsvNormalizer`] gets.
    pub(super) skipped: usize,
    pub(super) has_header: bool,
    /// The column of each field; `None` leaves the field out.
    pub(super) fields: Vec<Option<CsvColumnKind>>,
}

/// Messages with their hints. Only the first message of each hint is kept.
#[derive(Debug, Default)]
pub(super) struct Warnings(pub(super) Vec<(String, &'static str)>);

impl Warnings {
    fn add(&mut self, line: usize, message: impl Display, hint: &'static str) {
        if self.0.iter().all(|(_, known)| *known != hint) {
            self.0.push((format!("line {line}: {message}"), hint));
        }
    }
}

/// Normalizes the lines of one file for COPY.
#[derive(Debug)]
pub(super) struct CsvNormalizer {
    layout: CsvLayout,
    record: CsvRecord,
    values: ValueReader,
    pub(super) warnings: Warnings,
    /// Lines of the file so far, and the one on which `record` begins.
    lines: usize,
    start: usize,
    /// A bit for each line, set if COPY does not get it. Some files have a blank line after every row.
    left_out: Vec<u64>,
    /// The number of fields of the first row, with the empty ones after the last column.
    width: Option<usize>,
    /// The number of fields of the header, likewise; 0 without one.
    header_width: usize,
}

impl CsvNormalizer {
    pub(super) fn new(layout: CsvLayout, spelling: CsvValueFormat) -> CsvNormalizer {
        CsvNormalizer {
            record: CsvRecord::new(layout.delimiter, layout.quotes != Some(false)),
            values: ValueReader::new(spelling),
            warnings: Warnings::default(),
            lines: layout.skipped,
            start: 0,
            left_out: Vec::new(),
            width: None,
            header_width: 0,
            layout,
        }
    }

    /// Maps a line number that COPY reports to the line in the file.
    pub(super) fn line_in_file(&self, line: usize) -> usize {
        let left_out = (0..self.left_out.len() * 64).filter(|at| self.left_out[at / 64] >> (at % 64) & 1 == 1);
        left_out.fold(line + self.layout.skipped, |line, left_out| line + usize::from(left_out <= line))
    }

    fn leave_out(&mut self, lines: Range<usize>) {
        for line in lines {
            self.left_out.resize(self.left_out.len().max(line / 64 + 1), 0);
            self.left_out[line / 64] |= 1 << (line % 64);
        }
    }

    /// Takes the next line with its ending, and appends the row that it completes to `out`. An empty line ends the
    /// file.
    pub(super) fn normalize_line(&mut self, line: &[u8], out: &mut Vec<u8>) -> Result<(), SqlError> {
        if line.is_empty() {
            return self.record.expect_closed().and_then(|()| self.values.finish());
        }
        self.lines += 1;
        let (number, begins) = (self.lines, !self.record.has_open_quote());
        if begins {
            self.start = number;
        }
        // With one column, a blank line is a NULL.
        let is_blank = line.iter().all(|byte| byte.is_ascii_whitespace() && *byte != self.layout.delimiter);
        if begins && is_blank && self.layout.fields.len() > 1 {
            self.leave_out(number..number + 1);
            return Ok(());
        }
        self.record.read(line, number)?;
        if self.record.has_open_quote() {
            return Ok(());
        }
        self.check_quotes()?;
        if std::mem::take(&mut self.layout.has_header) {
            self.leave_out(self.start..self.lines + 1);
            self.header_width = self.record.fields().len();
            return Ok(());
        }
        if self.width.is_none() {
            // Within the quotes of its first row, COPY counts CR and not LF.
            let returns = self.record.fields().flat_map(|field| field.text).filter(|byte| **byte == b'\r').count();
            self.leave_out(self.start + returns..self.lines);
        }
        self.check_width()?;
        if self.layout.fields.len() > 1 && self.record.fields().all(|field| field.text.is_empty()) {
            self.warnings.add(self.start, "a row without any value was loaded", EMPTY_ROWS_HINT);
        }
        self.write(out)
    }

    /// Many programs write tabs and know no quoting; in their files a field may begin with a quote.
    fn check_quotes(&mut self) -> Result<(), SqlError> {
        if self.layout.quotes.is_some() || (self.record.as_csv().is_some() && self.layout.delimiter != b'\t') {
            return Ok(());
        }
        // COPY drops such quotes.
        let has_kept = |field: CsvField<'_>| !field.is_quoted && field.text.trim_ascii_start().starts_with(b"\"");
        if let Some(at) = self.record.fields().position(has_kept) {
            self.warnings.add(
                self.start,
                format_args!("the quotes in field {} were kept", at + 1),
                TEXT_AFTER_QUOTE_HINT,
            );
        }
        // Quotes in the header show that the program knows quoting.
        if self.layout.delimiter != b'\t' || self.values.spelling.writer != CsvSourceProgram::Unknown {
            return Ok(());
        }
        for (at, CsvField { text, .. }) in self.record.fields().enumerate().filter(|(_, field)| field.is_quoted) {
            let has = |bytes: &[u8]| text.iter().any(|byte| bytes.contains(byte));
            if has(b"\t") && has(b"\r\n") {
                let (first, last, field) = (self.start, self.lines, at + 1);
                let message =
                    format!("line {first}: the quote in field {field} would join the lines up to {last} into one row");
                return Err(malformed_csv_error(message, CHOOSE_QUOTES_HINT));
            }
            if !has(b"\t\r\n\"") {
                self.warnings.add(
                    self.start,
                    format_args!("the quotes around field {} were removed", at + 1),
                    CHOOSE_QUOTES_HINT,
                );
            }
        }
        Ok(())
    }

    /// Allows empty fields after the last column only if all rows have equally many: an extra one may come from a
    /// delimiter in a value.
    fn check_width(&mut self) -> Result<(), SqlError> {
        let (found, columns) = (self.record.fields().len(), self.layout.fields.len());
        let has_empty_rest = || self.record.fields().skip(columns).all(|field| field.text.trim_ascii().is_empty());
        let fits = found == columns || (found > columns && has_empty_rest());
        if fits && *self.width.get_or_insert(found) == found {
            return Ok(());
        }
        let (expected, hint) = match self.width {
            Some(width) if width != found => (width, "A value that holds the delimiter needs quotes."),
            Some(_) => (columns, "The rows before it have nothing after the last column."),
            None if found == columns + 1 && self.values.spelling.writer == CsvSourceProgram::Quoting => {
                (columns, "R's write.table gives row names no field in the header: write with col.names = NA.")
            }
            None if columns > 1 && found == self.header_width => {
                (columns, "The last fields have values, but no name in the header. Name them in the file.")
            }
            None => (columns, SKIP_TITLE_HINT),
        };
        let noun = if found == 1 { "field" } else { "fields" };
        Err(malformed_csv_error(format!("line {} has {found} {noun} instead of {expected}", self.start), hint))
    }

    /// The record as it is, if COPY reads each of its values rightly.
    fn verbatim_row(&self) -> Option<&[u8]> {
        let row = self.record.as_csv().filter(|row| *row != b"\\." && self.width == Some(self.layout.fields.len()))?;
        let mut fields = self.record.fields().zip(&self.layout.fields);
        fields.all(|(field, kind)| kind.is_some_and(|kind| self.values.is_verbatim(field, kind))).then_some(row)
    }

    fn write(&mut self, out: &mut Vec<u8>) -> Result<(), SqlError> {
        if let Some(row) = self.verbatim_row() {
            out.extend_from_slice(row);
            out.push(b'\n');
            return Ok(());
        }
        let loaded = self.record.fields().zip(&self.layout.fields).filter_map(|(field, kind)| Some((field, (*kind)?)));
        for (at, (field, kind)) in loaded.enumerate() {
            if at > 0 {
                out.push(b',');
            }
            if let Some(value) = self.values.read(field, kind, self.start, &mut self.warnings)? {
                push_value(value, out);
            }
        }
        out.push(b'\n');
        Ok(())
    }
}

/// An error with the code that COPY has for bad CSV.
fn malformed_csv_error(message: String, hint: &str) -> SqlError {
    SqlError { sqlstate: Some("22P04".to_owned()), ..SqlError::usage_error(message) }.with_hint(hint)
}

/// Appends a value, within quotes if COPY would misread it.
fn push_value(mut value: &[u8], out: &mut Vec<u8>) {
    if !matches!(value, b"" | b"\\.") && !value.iter().any(|byte| matches!(byte, b'"' | b',' | b'\r' | b'\n')) {
        return out.extend_from_slice(value);
    }
    out.push(b'"');
    while let Some(at) = memchr::memchr(b'"', value) {
        out.extend_from_slice(&value[..=at]);
        out.push(b'"');
        value = &value[at + 1..];
    }
    out.extend_from_slice(value);
    out.push(b'"');
}

#[cfg(test)]
mod tests {
    use super::*;

    fn tidy(skipped: usize, kinds: [CsvColumnKind; 2]) -> CsvNormalizer {
        let layout =
            CsvLayout { delimiter: b',', quotes: None, skipped, has_header: false, fields: kinds.map(Some).into() };
        CsvNormalizer::new(layout, CsvValueFormat { doubts_dates: true, ..CsvValueFormat::default() })
    }

    fn tidied(tidy: &mut CsvNormalizer, text: &str) -> Result<String, String> {
        let mut out = Vec::new();
        for line in text.split_inclusive('\n').chain([""]) {
            tidy.normalize_line(line.as_bytes(), &mut out).map_err(|error| error.message)?;
        }
        Ok(String::from_utf8(out).unwrap())
    }

    #[test]
    fn only_what_copy_would_misread_is_changed() {
        let of = |text| tidied(&mut tidy(0, [CsvColumnKind::Text, CsvColumnKind::Date]), text);
        for same in ["a,\"b\r\nc\"\n,\n", "\"a,\"\"\n\n\"\"\",\"b,c\"\n", "\"\",\n", "04.03.2024,03.03.2024\n"] {
            assert_eq!(of(same).as_deref(), Ok(same));
        }
        assert_eq!(of("1,12\" pipe\r\n \r\n\\.,8\"").unwrap(), "1,\"12\"\" pipe\"\n\"\\.\",\"8\"\"\"\n");
        assert_eq!(of("\"a\"b, \"c,\" ").unwrap(), "\"\"\"a\"\"b\",\" c, \"\n");
        assert_eq!(of("a,b\n\"x \"y\" z\",1").unwrap_err(), "line 2: field 1 goes on after its closing quote");
        assert_eq!(of("a,b\na,\"b\nc,d\n").unwrap_err(), "line 2: field 2 has a quote that is never closed");
        assert_eq!(of("\"a\n\",\"04.03.2024 10:00\"").unwrap_err(), "line 1: \"04.03.2024\" would be read month first");
    }

    #[test]
    fn lines_are_counted_as_in_the_file() {
        let mut tidy = tidy(1, [CsvColumnKind::Date, CsvColumnKind::Text]);
        tidied(&mut tidy, "a,b\n\n\n2024-03-04,\n\n4/3/2024,\n").unwrap();
        assert_eq!([1, 2, 3].map(|line| tidy.line_in_file(line)), [2, 5, 7]);
        assert_eq!(tidy.warnings.0[0].0, "line 7: \"4/3/2024\" was read month first");
    }
}
