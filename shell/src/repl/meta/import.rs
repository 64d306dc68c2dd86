//! `.import`: a CSV file into a table, with delimiter and header taken from its first line.
//!
//! ```text
//!   the table      the first line
//!   is new         names its columns, all of type text
//!   exists         is a header if each field names a column, in any order; a row if none does; else an error
//! ```
//! Invariant: the table and its rows come in one transaction.

use super::literal;
use super::words::{path, table_name, unquoted};
use crate::client::SqlError;
use crate::repl::copy::{CopyData, Origin};
use crate::repl::shell::Shell;
use crate::repl::source::{Source, with_encoding_hint};
use quorate::sql::catalog::quote_ident;
use quorate::sql::exec::copy::{Layout, split_csv};
use quorate::sql::types::Encoding;

const DELIMITERS: [u8; 4] = *b",;\t|";
/// A first line with an open quote is read up to this size.
const LONGEST_FIRST: usize = 1 << 20;
const SKIP_TITLE: &str = "If a title stands above the header, pass over it with --skip LINES.";

#[derive(Default)]
struct Options {
    /// Lines before the first; if it is given, a line that is only partly a header is a row.
    skip: Option<usize>,
    delimiter: Option<u8>,
}

/// `.import [--csv] [--skip N] [--delimiter C] FILE TABLE`
pub(super) fn run(shell: &mut Shell, args: &[&str]) -> Result<(), SqlError> {
    let usage = || super::unknown(".import").with_hint("The options are --skip LINES and --delimiter CHARACTER.");
    let (mut options, [file, table]) = parse(args).ok_or_else(usage)?;
    let (table, mut source) = (table_name(table)?, Source::open(&path(file))?);
    let (first, skipped) = first_line(&mut source, &mut options, shell.encoding)?;
    let columns = columns_of(shell, &table)?;
    let (delimiter, fields) = fields_of(&first, options.delimiter, columns.len())?;
    let header = if columns.is_empty() { Some(new_columns(&fields)?) } else { header(&fields, &columns, &options)? };

    let names: Vec<String> = header.as_ref().unwrap_or(&columns).iter().map(|name| quote_ident(name)).collect();
    let create = columns.is_empty().then(|| format!("CREATE TABLE {table} ({} text);\n", names.join(" text, ")));
    let sql = format!(
        "{}COPY {table} ({}) FROM STDIN (FORMAT csv, HEADER {}, DELIMITER {})",
        create.as_deref().unwrap_or_default(),
        names.join(", "),
        header.is_some(),
        literal(&char::from(delimiter).to_string()),
    );
    // With one column, an empty line is a NULL.
    let data = CopyData::new(Origin::File(source)).starting_with(first).trimming_end(names.len() > 1);
    let done = shell.statement(&sql, false, data);
    done.map_err(|error| explained(error, skipped))?;
    if let Some(create) = create.filter(|_| !shell.options.quiet) {
        shell.tell(&format!("NOTICE:  the table is new: {}", create.trim_end()));
    }
    Ok(())
}

fn parse<'a>(args: &[&'a str]) -> Option<(Options, [&'a str; 2])> {
    let (mut options, mut names, mut args) = (Options::default(), Vec::new(), args.iter());
    while let Some(arg) = args.next() {
        match *arg {
            // sqlite3 needs it; here CSV is the only format.
            "--csv" => {}
            "--skip" => options.skip = Some(args.next()?.parse().ok()?),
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
fn first_line(source: &mut Source, options: &mut Options, encoding: Encoding) -> Result<(String, usize), SqlError> {
    let mut skipped = 0;
    let mut first = loop {
        let line = source.text_line(encoding)?.trim_start_matches('\u{feff}').to_owned();
        match line.trim_end_matches(['\r', '\n']).as_bytes() {
            _ if line.is_empty() => return Err(SqlError::usage("the file has no lines to import")),
            [b's', b'e', b'p', b'=', delimiter] => options.delimiter = options.delimiter.or(Some(*delimiter)),
            [_, ..] if skipped >= options.skip.unwrap_or(0) => break line,
            _ => {}
        }
        skipped += 1;
    };
    let mut quotes = first.matches('"').count();
    while quotes % 2 == 1 && first.len() < LONGEST_FIRST && !source.ahead().is_empty() {
        let more = source.text_line(encoding)?;
        quotes += more.matches('"').count();
        first.push_str(&more);
    }
    Ok((first, skipped))
}

/// The columns of a table; none if it does not exist.
fn columns_of(shell: &mut Shell, table: &str) -> Result<Vec<String>, SqlError> {
    let sql = format!(
        "SELECT attname FROM pg_catalog.pg_attribute WHERE attrelid = to_regclass({}) AND attnum > 0 AND NOT attisdropped \
         ORDER BY attnum",
        literal(table)
    );
    Ok(shell.rows(&sql)?.rows.into_iter().flatten().flatten().collect())
}

/// The delimiter and the fields of the first line. Of several delimiters that occur, the one that gives `columns` fields counts.
fn fields_of(line: &str, given: Option<u8>, columns: usize) -> Result<(u8, Vec<String>), SqlError> {
    let split = |delimiter: u8| {
        let fields = split_csv(line.trim_end_matches(['\r', '\n']).as_bytes(), &Layout { delimiter, ..Layout::csv() });
        let fields = fields.map_err(|error| SqlError::usage(format!("{} in the first line", error.message())))?;
        Ok((delimiter, fields.into_iter().map(|field| field.unwrap_or_default().trim().to_owned()).collect::<Vec<_>>()))
    };
    let mut found = DELIMITERS.into_iter().map(split).collect::<Result<Vec<_>, SqlError>>()?;
    found.retain(|(_, fields)| fields.len() > 1);
    if given.is_some() || found.is_empty() || columns == 1 {
        return split(given.unwrap_or(b','));
    }
    if found.len() > 1 {
        found.retain(|(_, fields)| fields.len() == columns);
    }
    let unclear =
        || SqlError::usage("the first line has several possible delimiters").with_hint("Choose one: --delimiter ';'");
    found.pop().filter(|_| found.is_empty()).ok_or_else(unclear)
}

/// Names for a new table, in lower case as SQL would fold them.
fn new_columns(fields: &[String]) -> Result<Vec<String>, SqlError> {
    match fields.iter().position(String::is_empty) {
        Some(at) => Err(SqlError::usage(format!("field {} of the header has no name", at + 1)).with_hint(SKIP_TITLE)),
        None => Ok(fields.iter().map(|name| name.to_ascii_lowercase()).collect()),
    }
}

/// The columns that the fields name, if they are a header.
fn header(fields: &[String], columns: &[String], options: &Options) -> Result<Option<Vec<String>>, SqlError> {
    let plain = |name: &str| name.to_lowercase().replace([' ', '_', '-'], "");
    let column = |field: &String| {
        let exact = columns.iter().find(|column| *column == field);
        exact.or_else(|| columns.iter().find(|column| plain(column) == plain(field))).cloned()
    };
    let named: Vec<Option<String>> = fields.iter().map(column).collect();
    match named.iter().position(Option::is_none) {
        Some(at) if options.skip.is_none() && named.iter().any(Option::is_some) => {
            let message = format!("the first line looks like a header, but the table has no column \"{}\"", fields[at]);
            Err(SqlError::usage(message)
                .with_hint("To load by position, use --skip 1; if the line is a row, --skip 0."))
        }
        _ => Ok(named.into_iter().collect()),
    }
}

/// The error of the COPY with the line of the file, and with hints that name this command's options.
fn explained(mut error: SqlError, skipped: usize) -> SqlError {
    let context = error.context.clone().unwrap_or_default();
    let Some((table, rest)) = context.split_once(", line ") else { return error };
    let (digits, rest) = rest.split_at(rest.find(|c: char| !c.is_ascii_digit()).unwrap_or(rest.len()));
    let Ok(line) = digits.parse::<usize>() else { return error };
    error.context = Some(format!("{table}, line {}{rest}", line + skipped));
    if line <= 3 && error.sqlstate.as_deref() == Some("22P04") {
        error.hint.get_or_insert_with(|| SKIP_TITLE.to_owned());
    }
    with_encoding_hint(error)
}
