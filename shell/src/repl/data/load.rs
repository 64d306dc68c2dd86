//! Loads a data file into a table, for `.import` and for statements that name the file.
//!
//! Invariant: a new table and its rows come in one transaction.

use super::file::{DataFile, stem_and_extension};
use super::header::HeaderColumn;
use super::types::Conventions;
use super::{delimited, documents};
use crate::client::{Notice, PromptStatus, Row, RowCollector, SqlError};
use crate::render::notice_text;
use crate::repl::copy::{CopyData, CopyOrigin, RowSource};
use crate::repl::csv::{CsvColumnKind, CsvRecord, CsvValueFormat, Warnings};
use crate::repl::keyboard::InterruptListener;
use crate::repl::shell::Shell;
use crate::repl::source::with_encoding_hint;
use crate::repl::{literal, qualify_with_pg_catalog};
use quorate::sql::catalog::quote_ident;
use quorate::sql::types::Encoding;
use std::path::Path;

/// Rows of a pass between two looks for ^C.
const INTERRUPT_CHECK_ROWS: usize = 1024;
/// Bytes at the start of a file that show its format.
const FORMAT_SAMPLE_BYTES: usize = 1024;
/// The part of a file that gives the names of its columns for completion.
const MAX_SAMPLE_ROWS: usize = 100;
const MAX_SAMPLE_BYTES: u64 = 4 << 20;
const TEXT_COLUMNS_HINT: &str = "Its columns are text. With --types, .import detects numbers and dates.";
const GENERATED_HINT: &str = "The table computes these values itself.";

/// The options of `.import`.
#[derive(Default)]
pub(in crate::repl) struct LoadOptions {
    pub(in crate::repl) is_json: Option<bool>,
    /// Whether a new table gets the types of the file's values, and its header is detected too.
    pub(in crate::repl) detects_types: bool,
    /// Lines to skip at the start of the file.
    pub(in crate::repl) skip: Option<usize>,
    pub(in crate::repl) lacks_header: bool,
    pub(in crate::repl) delimiter: Option<u8>,
    /// Whether quotes enclose values.
    pub(in crate::repl) quotes: Option<bool>,
    /// The word for a missing value.
    pub(in crate::repl) null: Option<String>,
    pub(in crate::repl) decimal_comma: bool,
    /// The order of day, month and year, as `DateStyle` names it.
    pub(in crate::repl) dates: Option<&'static str>,
}

impl LoadOptions {
    pub(super) fn new_record(&self, delimiter: u8) -> CsvRecord {
        CsvRecord::new(delimiter, self.quotes != Some(false))
    }
}

/// A file on its way into a table.
pub(super) struct Load<'a> {
    pub(super) file: &'a DataFile,
    pub(super) options: LoadOptions,
    pub(super) encoding: Encoding,
    /// The columns of the table; none if it is new.
    pub(super) existing: Vec<HeaderColumn>,
    pub(super) warnings: Warnings,
    date_style: String,
    /// `None` for a sample, which ends before it could be interrupted.
    keyboard: Option<InterruptListener>,
}

/// The rows of a file, for the columns that its fields go to.
pub(super) trait FileRows: RowSource {
    /// The error of the COPY, with its place in the file.
    fn locate_error(&self, error: SqlError) -> SqlError;
    /// The warnings about the rows that were read.
    fn take_warnings(&mut self) -> Warnings;
}

/// The result of inspecting a file.
pub(super) struct LoadPlan {
    /// The column of each field; `None` leaves the field out.
    pub(super) targets: Vec<Option<HeaderColumn>>,
    /// The format of COPY that `rows` writes.
    pub(super) format: &'static str,
    pub(super) rows: Box<dyn FileRows>,
}

impl LoadPlan {
    /// The columns with their types, as CREATE TABLE lists them.
    fn definitions(&self) -> String {
        let columns = self.targets.iter().flatten().map(|it| format!("{} {}", quote_ident(&it.name), it.ty));
        columns.collect::<Vec<_>>().join(", ")
    }

    fn copy_statement(&self, table: &str) -> String {
        let names: Vec<String> = self.targets.iter().flatten().map(|column| quote_ident(&column.name)).collect();
        format!("COPY {table} ({}) FROM STDIN (FORMAT {})", names.join(", "), self.format)
    }
}

impl Load<'_> {
    fn new(file: &DataFile, options: LoadOptions) -> Load<'_> {
        Load {
            file,
            options,
            encoding: Encoding::Utf8,
            existing: Vec::new(),
            warnings: Warnings::default(),
            date_style: String::new(),
            keyboard: None,
        }
    }

    fn plan(&mut self) -> Result<LoadPlan, SqlError> {
        if self.is_json()? { documents::plan(self) } else { delimited::plan(self) }
    }

    /// The content decides before the name does. An option that only CSV has means CSV.
    fn is_json(&self) -> Result<bool, SqlError> {
        let LoadOptions { is_json, delimiter, quotes, skip, lacks_header, .. } = self.options;
        let has_csv_option = delimiter.is_some() || quotes.is_some() || skip.is_some() || lacks_header;
        match is_json {
            Some(true) if has_csv_option => {
                return Err(SqlError::usage_error(
                    "--skip, --no-header, --delimiter and --quotes do not apply to JSON",
                ));
            }
            Some(is_json) => return Ok(is_json),
            None if has_csv_option => return Ok(false),
            None => {}
        }
        let (mut source, mut start, mut length) = (self.file.read(None), Vec::new(), usize::MAX);
        while start.len() < FORMAT_SAMPLE_BYTES && start.len() != length {
            length = start.len();
            source.read_more(self.encoding, &mut start)?;
        }
        start.truncate(FORMAT_SAMPLE_BYTES);
        start.retain(|byte| !byte.is_ascii_whitespace());
        Ok(match without_byte_order_mark(&start) {
            [b'{', b'"' | b'}', ..] | [b'[', b'{', ..] | b"[]" => true,
            _ => matches!(stem_and_extension(&self.file.name).1.as_str(), "json" | "jsonl" | "ndjson"),
        })
    }

    /// Whether the inspection goes on after this row. Fails if ^C was pressed.
    pub(super) fn goes_on(&mut self, row: usize) -> Result<bool, SqlError> {
        match &mut self.keyboard {
            Some(keyboard) if row.is_multiple_of(INTERRUPT_CHECK_ROWS) => keyboard.check().map(|()| true),
            Some(_) => Ok(true),
            None => Ok(row < MAX_SAMPLE_ROWS),
        }
    }

    pub(super) fn conventions(&self, delimiter: u8) -> Conventions {
        let is_day_first = if self.date_style.contains("DMY") {
            Some(true)
        } else {
            (self.options.dates == Some("MDY")).then_some(false)
        };
        Conventions { delimiter, decimal_comma: self.options.decimal_comma, is_day_first }
    }

    pub(super) fn value_format(&self) -> CsvValueFormat {
        CsvValueFormat {
            null: self.options.null.clone(),
            decimal_comma: self.options.decimal_comma,
            doubts_dates: self.options.dates.is_none() && self.date_style.contains("MDY"),
            ..CsvValueFormat::default()
        }
    }

    /// Leaves out the fields of generated columns, which an export of the table has.
    pub(super) fn leave_out_generated(&mut self, targets: &mut [Option<HeaderColumn>]) {
        for column in targets.iter_mut().filter_map(|target| target.take_if(|column| column.is_generated)) {
            let message = format!("column \"{}\" is generated, so its field was left out", column.name);
            self.warnings.0.push((message, GENERATED_HINT));
        }
    }
}

/// The names that a file's columns would get, judged by its first rows; none for a pipe or after an error.
pub(in crate::repl) fn column_names(path: &Path) -> Vec<String> {
    let Some(file) = &DataFile::open_start(path, MAX_SAMPLE_BYTES) else { return Vec::new() };
    let options = LoadOptions { detects_types: true, ..LoadOptions::default() };
    let targets = Load::new(file, options).plan().map(|plan| plan.targets).unwrap_or_default();
    targets.into_iter().flatten().map(|column| column.name).collect()
}

pub(super) fn without_byte_order_mark(text: &[u8]) -> &[u8] {
    text.strip_prefix("\u{feff}".as_bytes()).unwrap_or(text)
}

/// The number in the context of an error of COPY, with the text before and after ", line N".
pub(super) fn split_copy_context(context: &str) -> Option<(&str, usize, &str)> {
    let (table, rest) = context.split_once(", line ")?;
    let (digits, rest) = rest.split_at(rest.find(|c: char| !c.is_ascii_digit()).unwrap_or(rest.len()));
    Some((table, digits.parse().ok()?, rest))
}

impl Shell {
    pub(in crate::repl) fn date_style(&mut self) -> Result<String, SqlError> {
        Ok(self.query_value("SHOW DateStyle")?.unwrap_or_default())
    }

    fn begin_load<'a>(&mut self, file: &'a DataFile, options: LoadOptions) -> Result<Load<'a>, SqlError> {
        let (date_style, keyboard) = (self.date_style()?, Some(InterruptListener::new(&self.runtime)?));
        Ok(Load { encoding: self.encoding, date_style, keyboard, ..Load::new(file, options) })
    }

    /// `.import`: loads a file into a table, which is created if it does not exist.
    pub(in crate::repl) fn import_file(
        &mut self,
        path: &Path,
        table: &str,
        options: LoadOptions,
    ) -> Result<(), SqlError> {
        let file = self.spooled_file(path).map_or_else(|| self.open_data_file(path), Ok)?;
        let mut load = Load { existing: self.columns_of(table)?, ..self.begin_load(&file, options)? };
        let mut plan = load.plan()?;
        let create = load.existing.is_empty().then(|| format!("CREATE TABLE {table} ({});", plan.definitions()));
        let sql = create.iter().fold(plan.copy_statement(table), |copy, create| format!("{create}\n{copy}"));
        let done = self.run_statement(&sql, false, CopyData::new(CopyOrigin::Rows(plan.rows.as_mut())));
        done.map_err(|error| with_encoding_hint(plan.rows.locate_error(error)))?;

        if let Some(create) = create.filter(|_| !self.options.quiet) {
            let hint = (!load.options.detects_types).then(|| TEXT_COLUMNS_HINT.to_owned());
            let message = format!("the table is new: {create}");
            let notice = Notice { severity: "NOTICE".to_owned(), message, detail: None, hint };
            self.print_message(notice_text(&notice, self.message_palette()).trim_end());
        }
        for (message, hint) in load.warnings.0.into_iter().chain(plan.rows.take_warnings().0) {
            self.warn(message, hint);
        }
        Ok(())
    }

    /// Loads a file into a new table with detected types, and prints only warnings. `before` is run in its transaction.
    pub(super) fn create_file_table(&mut self, file: &DataFile, table: &str, before: &str) -> Result<(), SqlError> {
        // The hints name options, which only `.import` has.
        let explain = |hint: &str| {
            let names_option = hint.contains(" --") && !hint.contains("--encoding") && !hint.contains(".import");
            format!("{hint}{}", if names_option { " Options go with .import --types FILE TABLE." } else { "" })
        };
        let explained = |error: SqlError| SqlError { hint: error.hint.as_deref().map(explain), span: None, ..error };
        let mut load = self.begin_load(file, LoadOptions { detects_types: true, ..LoadOptions::default() })?;
        let mut plan = load.plan().map_err(explained)?;

        // Reading a file is no write of the user's, so it also works with --read-only.
        let mode = if self.status() == PromptStatus::Idle { "SET TRANSACTION READ WRITE;" } else { "" };
        let sql = format!("{mode}{before}CREATE TABLE {table} ({});{}", plan.definitions(), plan.copy_statement(table));
        let done =
            self.submit(&sql, &mut RowCollector::default(), &mut CopyData::new(CopyOrigin::Rows(plan.rows.as_mut())));
        done.map_err(|error| explained(with_encoding_hint(plan.rows.locate_error(error))))?;
        for (message, hint) in load.warnings.0.into_iter().chain(plan.rows.take_warnings().0) {
            self.warn(format!("{}: {message}", file.name), &explain(hint));
        }
        Ok(())
    }

    /// The columns of a table; none if it does not exist.
    fn columns_of(&mut self, table: &str) -> Result<Vec<HeaderColumn>, SqlError> {
        let sql = format!(
            "SELECT attname, format_type(coalesce(nullif(typbasetype, 0), atttypid), NULL), \
             atthasdef OR attidentity <> '', attgenerated <> '' \
             FROM pg_attribute JOIN pg_type t ON t.oid = atttypid \
             WHERE attrelid = to_regclass({}) AND attnum > 0 AND NOT attisdropped ORDER BY attnum",
            literal(table)
        );
        let column = |row: Row| {
            let [name, ty, has_default, is_generated] =
                <[Option<String>; 4]>::try_from(row).ok()?.map(Option::unwrap_or_default);
            Some(HeaderColumn {
                name,
                kind: kind_of(&ty),
                ty,
                has_default: has_default == "t",
                is_generated: is_generated == "t",
            })
        };
        Ok(self.query_rows(&qualify_with_pg_catalog(&sql))?.rows.into_iter().filter_map(column).collect())
    }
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
