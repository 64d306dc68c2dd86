//! `.import`: a CSV file into a table, with delimiter and header taken from its first line.
//!
//! Invariant: the table and its rows come in one transaction.

use super::header::{
    HeaderColumn, check_unnamed_fields, count_leading_unnamed, default_name, looks_like_header, named_columns,
    new_columns, trim_trailing_empty,
};
use super::literal;
use super::words::{path, table_name, unquoted};
use crate::client::{Row, SqlError};
use crate::render::sanitize_message;
use crate::repl::copy::{CopyData, CopyOrigin};
use crate::repl::csv::{
    CsvColumnKind, CsvLayout, CsvNormalizer, CsvRecord, CsvSourceProgram, CsvValueFormat, SKIP_TITLE_HINT,
};
use crate::repl::qualify_with_pg_catalog;
use crate::repl::shell::Shell;
use crate::repl::source::{LineSource, with_encoding_hint};
use quorate::sql::catalog::quote_ident;
use quorate::sql::types::Encoding;
use std::path::Path;

const DELIMITERS: [u8; 4] = *b",;\t|";
/// A first line with an open quote is read up to this size.
const MAX_FIRST_LINE_BYTES: usize = 1 << 20;
const OPTIONS_HINT: &str = "The options are --skip LINES, --delimiter CHARACTER, --quotes on|off, --null TEXT, --decimal-comma and --dates dmy|mdy|ymd.";
const SKIP_HEADER_HINT: &str =
    "If the first line is a header, load by position with --skip 1; if it is a row, say --skip 0.";
const UNNAMED_FIELD_HINT: &str =
    "pandas and R write the names of rows there. Name the field in the file, or load by position with --skip 1.";

#[derive(Default)]
struct Options {
    /// Lines to skip at the start of the file.
    skip: Option<usize>,
    delimiter: Option<u8>,
    /// Whether quotes enclose values.
    quotes: Option<bool>,
    /// The word for a missing value.
    null: Option<String>,
    decimal_comma: bool,
    /// The order of day, month and year, as `DateStyle` names it.
    dates: Option<&'static str>,
}

impl Options {
    fn new_record(&self, delimiter: u8) -> CsvRecord {
        CsvRecord::new(delimiter, self.quotes != Some(false))
    }
}

/// `.import [OPTIONS] FILE TABLE`
pub(super) fn run(shell: &mut Shell, args: &[&str]) -> Result<(), SqlError> {
    let (mut options, [file, table]) =
        parse(args).ok_or_else(|| super::unknown_command_error(".import").with_hint(OPTIONS_HINT))?;
    let (table, file) = (table_name(table)?, path(file));
    let style = shell.query_rows("SHOW DateStyle")?.rows.into_iter().flatten().flatten().next().unwrap_or_default();
    let Some(order) = options.dates else { return load(shell, &file, &table, &mut options, style.contains("MDY")) };
    shell.query_rows(&format!("SET DateStyle = {order}"))?;
    let loaded = load(shell, &file, &table, &mut options, false);
    // After a failure in a block this fails too, and the rollback restores the setting.
    let restored = shell.query_rows(&format!("SET DateStyle = {}", literal(&style)));
    loaded.and(restored.map(drop))
}

/// `doubts_dates`: they are read month first only because that is the default.
fn load(
    shell: &mut Shell,
    file: &Path,
    table: &str,
    options: &mut Options,
    doubts_dates: bool,
) -> Result<(), SqlError> {
    let mut source = LineSource::open(file)?;
    let (first, skipped) = first_line(&mut source, options, shell.encoding)?;
    let columns = columns_of(shell, table)?;
    let (delimiter, fields) = fields_of(&first, skipped + 1, options, columns.len())?;
    let mut doubt = None;
    let header = if columns.is_empty() {
        let used = used_fields(&fields, file, delimiter, options, shell.encoding)?;
        doubt = check_unnamed_fields(used, options.skip == Some(0))?;
        Some(new_columns(used).into_iter().map(Some).collect())
    } else {
        named_columns(&fields, &columns, options.skip)?
    };
    let has_header = header.is_some();
    let may_be_header = !has_header && options.skip.is_none() && looks_like_header(&fields, columns.len());
    let targets: Vec<Option<HeaderColumn>> = header.unwrap_or_else(|| columns.iter().cloned().map(Some).collect());

    let names: Vec<String> = targets.iter().flatten().map(|column| quote_ident(&column.name)).collect();
    let create = columns.is_empty().then(|| format!("CREATE TABLE {table} ({} text);\n", names.join(" text, ")));
    let sql =
        format!("{}COPY {table} ({}) FROM STDIN (FORMAT csv)", create.as_deref().unwrap_or_default(), names.join(", "));
    let kinds = targets.iter().map(|column| column.as_ref().map(|column| column.kind)).collect();
    let writer = match first.as_bytes() {
        [b'"', b'"', next, ..] if has_header && *next == delimiter => CsvSourceProgram::R,
        [b'"', ..] if has_header => CsvSourceProgram::Quoting,
        _ => CsvSourceProgram::Unknown,
    };
    let mut tidy = CsvNormalizer::new(
        CsvLayout { delimiter, quotes: options.quotes, skipped, has_header, fields: kinds },
        CsvValueFormat { writer, null: options.null.take(), decimal_comma: options.decimal_comma, doubts_dates },
    );
    let done = shell.run_statement(
        &sql,
        false,
        CopyData::new(CopyOrigin::File(source)).starting_with(first).with_normalizer(&mut tidy),
    );
    done.map_err(|error| with_import_hints(error, &tidy, may_be_header))?;

    match create {
        Some(create) if !shell.options.quiet => {
            shell.print_message(&format!("NOTICE:  the table is new: {}", sanitize_message(create.trim_end())));
        }
        None if has_header => warn_of_unnamed(shell, &targets[..count_leading_unnamed(&fields)]),
        _ => {}
    }
    if let Some(doubt) = doubt {
        shell.warn(doubt, SKIP_TITLE_HINT);
    }
    if may_be_header {
        let message =
            format!("the first line names no column of the table, and was loaded as a row: {}", fields.join(", "));
        shell.warn(message, SKIP_HEADER_HINT);
    }
    tidy.warnings.0.into_iter().for_each(|(message, hint)| shell.warn(message, hint));
    Ok(())
}

/// Warns about the columns that unnamed fields were loaded into, unless an earlier import has created a column for
/// them.
fn warn_of_unnamed(shell: &mut Shell, targets: &[Option<HeaderColumn>]) {
    for (at, target) in targets.iter().enumerate() {
        let fate = match target {
            Some(column) if column.name == default_name(at) => continue,
            Some(column) => format!("loaded into column \"{}\"", column.name),
            None => "left out".to_owned(),
        };
        shell.warn(format!("field {} has no name in the header, and was {fate}", at + 1), UNNAMED_FIELD_HINT);
    }
}

fn parse<'a>(args: &[&'a str]) -> Option<(Options, [&'a str; 2])> {
    let (mut options, mut names, mut args) = (Options::default(), Vec::new(), args.iter());
    while let Some(arg) = args.next() {
        match *arg {
            // sqlite3 needs it; here CSV is the only format.
            "--csv" => {}
            "--skip" => options.skip = Some(args.next()?.parse().ok()?),
            "--quotes" => {
                options.quotes = Some(match *args.next()? {
                    "on" => true,
                    "off" => false,
                    _ => return None,
                });
            }
            "--null" => options.null = Some(unquoted(args.next()?).to_owned()),
            "--decimal-comma" => options.decimal_comma = true,
            "--dates" => {
                let order = args.next()?;
                options.dates =
                    Some(["DMY", "MDY", "YMD"].into_iter().find(|known| known.eq_ignore_ascii_case(order))?);
            }
            "--delimiter" => match unquoted(args.next()?).as_bytes() {
                b"\\t" => options.delimiter = Some(b'\t'),
                [byte] => options.delimiter = Some(*byte),
                _ => return None,
            },
            name => names.push(name),
        }
    }
    Some((options, names.try_into().ok()?))
}

/// The first line with fields, and the number of lines before it: skipped ones, empty ones, and Excel's `sep=;`.
fn first_line(source: &mut LineSource, options: &mut Options, encoding: Encoding) -> Result<(String, usize), SqlError> {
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

/// A header without the unnamed fields at its end below which no row has a value. That takes a second reading of the
/// file, so a pipe gets no columns for any of them, and its load fails at the first such value.
fn used_fields<'f>(
    header: &'f [String],
    file: &Path,
    delimiter: u8,
    options: &mut Options,
    encoding: Encoding,
) -> Result<&'f [String], SqlError> {
    let mut width = trim_trailing_empty(header).len();
    // On some systems, all readers of a name in /dev/fd share one position.
    let can_be_read_twice = || file.canonicalize().is_ok_and(|real| real.is_file() && !real.starts_with("/dev/fd"));
    if width == header.len() || !can_be_read_twice() {
        return Ok(&header[..width]);
    }
    let mut source = LineSource::open(file)?;
    let (first, skipped) = first_line(&mut source, options, encoding)?;
    let (mut record, mut number) = (options.new_record(delimiter), skipped + first.lines().count());
    while width < header.len() {
        let line = source.line(encoding)?;
        if line.is_empty() {
            break;
        }
        number += 1;
        record.read(&line, number)?;
        let filled = record.fields().zip(1..=header.len()).filter(|(field, _)| !field.text.trim_ascii().is_empty());
        width = filled.map(|(_, end)| end).fold(width, usize::max);
    }
    Ok(&header[..width])
}

/// The columns of a table that take values; none if it does not exist.
fn columns_of(shell: &mut Shell, table: &str) -> Result<Vec<HeaderColumn>, SqlError> {
    let sql = format!(
        "SELECT attname, format_type(coalesce(nullif(typbasetype, 0), atttypid), NULL), atthasdef OR attidentity <> '' \
         FROM pg_attribute JOIN pg_type t ON t.oid = atttypid \
         WHERE attrelid = to_regclass({}) AND attnum > 0 AND NOT attisdropped AND attgenerated = '' ORDER BY attnum",
        literal(table)
    );
    let column = |row: Row| {
        let [name, ty, has_default] = <[Option<String>; 3]>::try_from(row).ok()?;
        Some(HeaderColumn { name: name?, kind: kind_of(&ty?), has_default: has_default? == "t" })
    };
    Ok(shell.query_rows(&qualify_with_pg_catalog(&sql))?.rows.into_iter().filter_map(column).collect())
}

fn kind_of(ty: &str) -> CsvColumnKind {
    match ty {
        "numeric" | "real" | "double precision" => CsvColumnKind::Fraction,
        "date" | "timestamp without time zone" | "timestamp with time zone" => CsvColumnKind::Date,
        "smallint" | "integer" | "bigint" | "boolean" | "uuid" | "interval" => CsvColumnKind::Scalar,
        "time without time zone" | "time with time zone" => CsvColumnKind::Scalar,
        _ => CsvColumnKind::Text,
    }
}

/// The delimiter and the fields of the first line. Of several delimiters that occur, the one that gives `columns`
/// fields counts.
fn fields_of(line: &str, number: usize, options: &Options, columns: usize) -> Result<(u8, Vec<String>), SqlError> {
    let split = |delimiter: u8| -> Result<(u8, Vec<String>), SqlError> {
        let mut record = options.new_record(delimiter);
        record.read(line.as_bytes(), number)?;
        record.expect_closed()?;
        // Another delimiter has taken the quote for an opening one, and has read on.
        if record.fields().any(|field| !field.is_quoted && field.text.iter().any(|byte| b"\r\n".contains(byte))) {
            let error = SqlError::usage_error(format!("line {number} has a quote that is never closed"));
            return Err(error.with_hint("If quotes are plain characters in this file, say --quotes off."));
        }
        Ok((delimiter, record.fields().map(|field| String::from_utf8_lossy(field.text).trim().to_owned()).collect()))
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

/// The error of the COPY with the line of the file, and with hints that name this command's options.
fn with_import_hints(mut error: SqlError, tidy: &CsvNormalizer, may_be_header: bool) -> SqlError {
    let context = error.context.clone().unwrap_or_default();
    let Some((table, rest)) = context.split_once(", line ") else { return error };
    let (digits, rest) = rest.split_at(rest.find(|c: char| !c.is_ascii_digit()).unwrap_or(rest.len()));
    let Ok(line) = digits.parse::<usize>() else { return error };
    error.context = Some(format!("{table}, line {}{rest}", tidy.line_in_file(line)));
    if line == 1 && may_be_header {
        error.hint.get_or_insert_with(|| SKIP_HEADER_HINT.to_owned());
    }
    let blamed = rest.strip_prefix(", column ").and_then(|rest| rest.split_once(": "));
    if let Some((column, value)) = blamed.filter(|_| matches!(error.sqlstate.as_deref(), Some("22P02" | "22007"))) {
        if unquoted(value).eq_ignore_ascii_case(column) {
            error.hint.get_or_insert_with(|| SKIP_TITLE_HINT.to_owned());
        } else if !value.contains(char::is_numeric) {
            error
                .hint
                .get_or_insert_with(|| "If this word stands for a missing value, name it with --null.".to_owned());
        }
    }
    with_encoding_hint(error)
}
