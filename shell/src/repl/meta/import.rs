//! `.import`: a CSV file into a table, with delimiter and header taken from its first line.
//!
//! ```text
//!   the table      the first line
//!   is new         names its columns, all of type text
//!   exists         is a header if each field names a column, in any order; a row if none does, with a warning if it
//!                  looks like names; else an error
//! ```
//! Invariant: the table and its rows come in one transaction.

use super::literal;
use super::words::{path, table_name, unquoted};
use crate::client::{Row, SqlError};
use crate::render::harmless;
use crate::repl::copy::{CopyData, Origin};
use crate::repl::csv::{CHOOSE_ORDER, Tidy};
use crate::repl::qualified;
use crate::repl::shell::Shell;
use crate::repl::source::{Source, with_encoding_hint};
use quorate::sql::catalog::quote_ident;
use quorate::sql::exec::copy::{Layout, split_csv};
use quorate::sql::types::Encoding;

const DELIMITERS: [u8; 4] = *b",;\t|";
/// A first line with an open quote is read up to this size.
const LONGEST_FIRST: usize = 1 << 20;
const SKIP_TITLE: &str = "If a title stands above the header, pass over it with --skip LINES.";
const SKIP_HEADER: &str =
    "If the first line is a header, load by position with --skip 1; if it is a row, say --skip 0.";

#[derive(Default)]
struct Options {
    /// Lines before the first; if it is given, a line that is only partly a header is a row.
    skip: Option<usize>,
    delimiter: Option<u8>,
    /// The order of day, month and year, as `DateStyle` names it.
    dates: Option<&'static str>,
}

/// `.import [--csv] [--skip N] [--delimiter C] [--dates ORDER] FILE TABLE`
pub(super) fn run(shell: &mut Shell, args: &[&str]) -> Result<(), SqlError> {
    let hint = "The options are --skip LINES, --delimiter CHARACTER and --dates dmy, mdy or ymd.";
    let (mut options, [file, table]) = parse(args).ok_or_else(|| super::unknown(".import").with_hint(hint))?;
    let (table, source) = (table_name(table)?, Source::open(&path(file))?);
    let style = shell.rows("SHOW DateStyle")?.rows.into_iter().flatten().flatten().next().unwrap_or_default();
    let Some(order) = options.dates else { return load(shell, source, &table, &mut options, style.contains("MDY")) };
    shell.rows(&format!("SET DateStyle = {order}"))?;
    let loaded = load(shell, source, &table, &mut options, false);
    // After a failure in a block this fails too, and the rollback restores the setting.
    let restored = shell.rows(&format!("SET DateStyle = {}", literal(&style)));
    loaded.and(restored.map(drop))
}

/// `doubts_dates`: they are read month first only because that is the default.
fn load(
    shell: &mut Shell,
    mut source: Source,
    table: &str,
    options: &mut Options,
    doubts_dates: bool,
) -> Result<(), SqlError> {
    let (first, skipped) = first_line(&mut source, options, shell.encoding)?;
    let (columns, with_dates) = columns_of(shell, table)?;
    let (delimiter, fields) = fields_of(&first, options.delimiter, columns.len())?;
    let header = if columns.is_empty() { Some(new_columns(&fields)?) } else { header(&fields, &columns, options)? };
    let may_be_header = header.is_none() && options.skip.is_none() && fields.iter().all(|field| is_like_a_name(field));

    let loaded = header.as_ref().unwrap_or(&columns);
    let names: Vec<String> = loaded.iter().map(|name| quote_ident(name)).collect();
    let create = columns.is_empty().then(|| format!("CREATE TABLE {table} ({} text);\n", names.join(" text, ")));
    let sql = format!(
        "{}COPY {table} ({}) FROM STDIN (FORMAT csv, HEADER {}, DELIMITER {})",
        create.as_deref().unwrap_or_default(),
        names.join(", "),
        header.is_some(),
        literal(&char::from(delimiter).to_string()),
    );
    let dates = (0..loaded.len()).filter(|at| doubts_dates && with_dates.contains(&loaded[*at])).collect();
    let mut tidy = Tidy::new(delimiter).loading(names.len(), dates, skipped);
    let done =
        shell.statement(&sql, false, CopyData::new(Origin::File(source)).starting_with(first).through(&mut tidy));
    done.map_err(|error| explained(error, &tidy, may_be_header))?;
    if let Some(create) = create.filter(|_| !shell.options.quiet) {
        shell.tell(&format!("NOTICE:  the table is new: {}", harmless(create.trim_end())));
    }
    if may_be_header {
        let message =
            format!("the first line names no column of the table, and was loaded as a row: {}", fields.join(", "));
        shell.warn(message, SKIP_HEADER);
    }
    if let Some((line, date)) = tidy.unclear_date {
        shell.warn(format!("line {line}: \"{date}\" was read month first"), CHOOSE_ORDER);
    }
    Ok(())
}

/// Whether a field could be the name of a column in some other table or language.
fn is_like_a_name(field: &str) -> bool {
    field.starts_with(|c: char| c.is_alphabetic() || c == '_') && !field.contains('@')
}

fn parse<'a>(args: &[&'a str]) -> Option<(Options, [&'a str; 2])> {
    let (mut options, mut names, mut args) = (Options::default(), Vec::new(), args.iter());
    while let Some(arg) = args.next() {
        match *arg {
            // sqlite3 needs it; here CSV is the only format.
            "--csv" => {}
            "--skip" => options.skip = Some(args.next()?.parse().ok()?),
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
    let mut readings: Vec<Tidy> =
        options.delimiter.map_or(DELIMITERS.to_vec(), |given| vec![given]).into_iter().map(Tidy::new).collect();
    let mut last = first.clone();
    loop {
        // The line goes on while a quote lacks its partner, and some delimiter puts that quote at the start of a field.
        readings.retain_mut(|tidy| tidy.line(last.as_bytes(), &mut Vec::new()).is_ok() && tidy.is_open());
        let is_paired = first.matches('"').count().is_multiple_of(2);
        if is_paired || readings.is_empty() || first.len() >= LONGEST_FIRST || source.ahead().is_empty() {
            return Ok((first, skipped));
        }
        last = source.text_line(encoding)?;
        first.push_str(&last);
    }
}

/// The columns of a table that take values, and those of them that hold dates; none if it does not exist.
fn columns_of(shell: &mut Shell, table: &str) -> Result<(Vec<String>, Vec<String>), SqlError> {
    let sql = format!(
        "SELECT attname, atttypid IN ('date'::regtype, 'timestamp'::regtype, 'timestamptz'::regtype) \
         FROM pg_catalog.pg_attribute WHERE attrelid = to_regclass({}) AND attnum > 0 AND NOT attisdropped \
         AND attgenerated = '' ORDER BY attnum",
        literal(table)
    );
    let rows = shell.rows(&qualified(&sql))?.rows;
    let name = |row: &Row| row.first().cloned().flatten();
    let has_dates = |row: &&Row| row.get(1).is_some_and(|has| has.as_deref() == Some("t"));
    Ok((rows.iter().filter_map(name).collect(), rows.iter().filter(has_dates).filter_map(name).collect()))
}

/// The delimiter and the fields of the first line. Of several delimiters that occur, the one that gives `columns` fields counts.
fn fields_of(line: &str, given: Option<u8>, columns: usize) -> Result<(u8, Vec<String>), SqlError> {
    let split = |delimiter: u8| -> Result<(u8, Vec<String>), SqlError> {
        let mut tidied = Vec::new();
        Tidy::new(delimiter).line(line.trim_end_matches(['\r', '\n']).as_bytes(), &mut tidied)?;
        let fields = split_csv(&tidied, &Layout { delimiter, ..Layout::csv() });
        let fields = fields.map_err(|error| SqlError::usage(format!("{} in the first line", error.message())))?;
        Ok((delimiter, fields.into_iter().map(|field| field.unwrap_or_default().trim().to_owned()).collect::<Vec<_>>()))
    };
    let mut found: Vec<_> = DELIMITERS.into_iter().flat_map(split).collect();
    found.retain(|(_, fields)| fields.len() > 1);
    // A delimiter within quotes leaves them in the fields that it cuts.
    let quotes = |fields: &[String]| fields.iter().map(|field| field.matches('"').count()).sum::<usize>();
    let fewest = found.iter().map(|(_, fields)| quotes(fields)).min();
    found.retain(|(_, fields)| Some(quotes(fields)) == fewest);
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
fn explained(mut error: SqlError, tidy: &Tidy, may_be_header: bool) -> SqlError {
    let context = error.context.clone().unwrap_or_default();
    let Some((table, rest)) = context.split_once(", line ") else { return error };
    let (digits, rest) = rest.split_at(rest.find(|c: char| !c.is_ascii_digit()).unwrap_or(rest.len()));
    let Ok(line) = digits.parse::<usize>() else { return error };
    error.context = Some(format!("{table}, line {}{rest}", tidy.line_in_file(line)));
    if line == 1 && may_be_header {
        error.hint.get_or_insert_with(|| SKIP_HEADER.to_owned());
    }
    if line <= 3 && error.sqlstate.as_deref() == Some("22P04") {
        error.hint.get_or_insert_with(|| SKIP_TITLE.to_owned());
    }
    with_encoding_hint(error)
}
