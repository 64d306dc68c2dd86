//! Files saved by spreadsheets and editors: the quirks that COPY accepts, and the hints that it gives for the rest.

use super::{Layout, csv};
use quorate_types::Encoding;
use quorate_types::error::{Error, SqlState};

/// Dropped at the start of the data. COPY TO quotes or escapes a value that begins with it, so that the value is read back whole.
pub const BYTE_ORDER_MARK: &str = "\u{feff}";

/// The first line without its byte-order mark; an error if it shows that the data are not in the encoding of the statement.
pub fn check_first_line<'a>(line: &'a [u8], layout: &Layout) -> Result<&'a [u8], Error> {
    let wrong = |found: &str, hint: &'static str| {
        let message = format!("the data are in {found}, not in encoding \"{}\"", layout.encoding.name());
        Err(Error::new(SqlState::CHARACTER_NOT_IN_REPERTOIRE, message).with_hint(hint))
    };
    if let [0xff, 0xfe, ..] | [0xfe, 0xff, ..] | [1..=255, 0, 1..=255, 0, ..] | [0, 1..=255, 0, 1..=255, ..] = line {
        return wrong("UTF-16", "Save the file as UTF-8, or load it with \\copy in `quorate sql`, which converts it.");
    }
    match line.strip_prefix(BYTE_ORDER_MARK.as_bytes()) {
        Some(_) if layout.encoding != Encoding::Utf8 => wrong("Unicode", "Leave out the ENCODING option."),
        rest => Ok(rest.unwrap_or(line)),
    }
}

/// Adds the likely cause to the error of a line that should have had `columns` fields.
pub fn add_likely_cause(error: Error, line: &[u8], layout: &Layout, columns: usize) -> Error {
    if error.is(SqlState::CHARACTER_NOT_IN_REPERTOIRE) {
        return match std::str::from_utf8(line) {
            Err(_) if layout.encoding == Encoding::Utf8 => {
                error.with_hint("If the file is in Windows-1252, add the option ENCODING 'WIN1252'.")
            }
            _ => error,
        };
    }
    if line.trim_ascii().is_empty() {
        return error.with_hint("The line is empty, and COPY takes every line for a row.");
    }
    if line.trim_ascii() == b"\\." {
        return error.with_hint("The end marker \\. must have no spaces around it.");
    }
    let fits = |delimiter: u8| {
        let other = Layout { delimiter, encoding: layout.encoding, ..Layout::csv() };
        delimiter != layout.delimiter && csv::split(line, &other).is_ok_and(|fields| fields.count() == columns)
    };
    let options = [(b',', "','"), (b';', "';'"), (b'\t', "E'\\t'"), (b'|', "'|'")];
    match options.into_iter().find(|(delimiter, _)| columns > 1 && fits(*delimiter)) {
        Some((_, shown)) => {
            error.with_hint(format!("The line has {columns} fields with (FORMAT csv, DELIMITER {shown})."))
        }
        None => error,
    }
}
