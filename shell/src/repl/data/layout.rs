//! The top of a CSV file: its first line, its delimiter, and titles above its header.

use super::header::{looks_like_name, trim_trailing_empty};
use super::load::LoadOptions;
use crate::client::SqlError;
use crate::repl::csv::CsvRecord;
use crate::repl::source::LineSource;
use quorate::sql::types::Encoding;

const DELIMITERS: [u8; 4] = *b",;\t|";
/// A first line with an open quote is read up to this size.
const MAX_FIRST_LINE_BYTES: usize = 1 << 20;
/// Maximum lines of a title.
const MAX_TITLE_LINES: usize = 10;

/// The first line with fields, and the number of lines before it: skipped ones, empty ones, and Excel's `sep=;`.
pub(super) fn first_line(
    source: &mut LineSource,
    options: &mut LoadOptions,
    encoding: Encoding,
) -> Result<(String, usize), SqlError> {
    let mut skipped = 0;
    let mut first = loop {
        let line = source.text_line(encoding)?.trim_start_matches('\u{feff}').to_owned();
        match line.trim_end_matches(['\r', '\n']).as_bytes() {
            _ if line.is_empty() => return Err(SqlError::usage_error("the file has no lines to import")),
            [b's', b'e', b'p', b'=', delimiter] => options.delimiter = options.delimiter.or(Some(*delimiter)),
            [_, ..] if skipped >= options.skip.unwrap_or(0) => break line,
            _ => {}
        }
        skipped += 1;
    };
    let delimiters = options.delimiter.map_or(DELIMITERS.to_vec(), |given| vec![given]);
    let mut readings: Vec<CsvRecord> = delimiters.into_iter().map(|delimiter| options.new_record(delimiter)).collect();
    let mut last = first.clone();
    loop {
        // The line goes on while a quote lacks its partner, and some delimiter puts that quote at the start of a field.
        readings.retain_mut(|record| record.read(last.as_bytes(), skipped + 1).is_ok() && record.has_open_quote());
        let is_paired = first.matches('"').count().is_multiple_of(2);
        if is_paired || readings.is_empty() || first.len() >= MAX_FIRST_LINE_BYTES || source.peek_bytes().is_empty() {
            return Ok((first, skipped));
        }
        last = source.text_line(encoding)?;
        first.push_str(&last);
    }
}

/// The delimiter and the fields of the first line. Of several delimiters that occur, the one that gives `columns`
/// fields counts.
pub(super) fn fields_of(
    line: &str,
    number: usize,
    options: &LoadOptions,
    columns: usize,
) -> Result<(u8, Vec<String>), SqlError> {
    let split = |delimiter: u8| -> Result<(u8, Vec<String>), SqlError> {
        let mut record = options.new_record(delimiter);
        record.read(line.as_bytes(), number)?;
        record.expect_closed()?;
        // Another delimiter has taken the quote for an opening one, and has read on.
        if record.fields().any(|field| !field.is_quoted && field.text.iter().any(|byte| b"\r\n".contains(byte))) {
            let error = SqlError::usage_error(format!("line {number} has a quote that is never closed"));
            return Err(error.with_hint("If quotes are plain characters in this file, say --quotes off."));
        }
        Ok((delimiter, trimmed_fields(&record)))
    };
    let usual = if options.decimal_comma { b';' } else { b',' };
    let mut found: Vec<_> = DELIMITERS.into_iter().flat_map(split).collect();
    found.retain(|(_, fields)| fields.len() > 1);
    // A delimiter within quotes leaves them in the fields that it cuts.
    let quotes = |fields: &[String]| fields.iter().map(|field| field.matches('"').count()).sum::<usize>();
    let fewest = found.iter().map(|(_, fields)| quotes(fields)).min();
    found.retain(|(_, fields)| Some(quotes(fields)) == fewest);
    if options.delimiter.is_some() || found.is_empty() || columns == 1 {
        return split(options.delimiter.unwrap_or(usual));
    }
    if found.len() > 1 && options.decimal_comma {
        found.retain(|(delimiter, _)| *delimiter != b',');
    }
    if found.len() > 1 {
        found.retain(|(_, fields)| fields.len() == columns || trim_trailing_empty(fields).len() == columns);
    }
    let unclear = || {
        SqlError::usage_error("the first line has several possible delimiters").with_hint("Choose one: --delimiter ';'")
    };
    found.pop().filter(|_| found.is_empty()).ok_or_else(unclear)
}

/// A line with several fields, below lines that have one.
pub(super) struct TableStart {
    /// The number of lines above it.
    pub(super) skipped: usize,
    pub(super) delimiter: u8,
    /// Whether it looks like a header, and the first line does not look like the name of a column.
    pub(super) is_below_title: bool,
}

/// Looks for a table below `first`, which is line `skipped + 1`; `source` has the lines after it.
pub(super) fn find_table_start(
    first: &str,
    skipped: usize,
    source: &mut LineSource,
    options: &LoadOptions,
    encoding: Encoding,
) -> Result<Option<TableStart>, SqlError> {
    let mut lines = vec![(skipped, first.as_bytes().to_vec())];
    for above in (skipped + first.lines().count()..).take(MAX_TITLE_LINES + 1) {
        lines.push((above, source.line(encoding)?));
    }
    lines.retain(|(_, line)| !line.trim_ascii().is_empty());
    lines.iter_mut().for_each(|(_, line)| line.truncate(MAX_FIRST_LINE_BYTES));
    let split = |at: usize, delimiter: u8| {
        let mut record = options.new_record(delimiter);
        record.read(&lines.get(at)?.1, 0).ok()?;
        Some(trimmed_fields(&record))
    };
    let delimiters = options.delimiter.map_or(DELIMITERS.to_vec(), |given| vec![given]);

    // A spreadsheet fills the line of a title with delimiters.
    let has_one_value = |fields: &[String]| fields.iter().skip(1).all(String::is_empty);
    let begins_table = |delimiter: &u8| match (split(0, *delimiter), split(1, *delimiter)) {
        (Some(header), Some(row)) => !has_one_value(&header) && header.len() == row.len(),
        _ => false,
    };
    if delimiters.iter().any(begins_table) {
        return Ok(None);
    }

    Ok(delimiters.into_iter().find_map(|delimiter| {
        let is_title =
            |at: &usize| lines[*at].1.starts_with(b"# ") || split(*at, delimiter).is_some_and(|it| has_one_value(&it));
        let at = (0..lines.len()).find(|at| !is_title(at)).filter(|at| *at > 0)?;
        let (skipped_lines, header) = (lines[at].0, split(at, delimiter)?);
        if split(at + 1, delimiter).map_or(at > 1, |row| row.len() != header.len()) {
            return None;
        }
        // One word right above the rows is more likely the name of their only column.
        let is_prose =
            skipped_lines > skipped + 1 || first.trim_end_matches(['\r', '\n']).contains([' ', char::from(delimiter)]);
        let names = header.iter().filter(|field| looks_like_name(field)).count();
        let is_header = names > 1 && header.iter().all(|field| field.is_empty() || looks_like_name(field));
        Some(TableStart { skipped: skipped_lines, delimiter, is_below_title: is_prose && is_header })
    }))
}

fn trimmed_fields(record: &CsvRecord) -> Vec<String> {
    record.fields().map(|field| String::from_utf8_lossy(field.text).trim().to_owned()).collect()
}
