//! A CSV file as rows: finds its header and the column of each field, and detects the types of a new table.

use super::header::{
    HeaderColumn, check_unnamed_fields, count_leading_unnamed, default_name, distinct_names, looks_like_header,
    named_columns, trim_trailing_empty,
};
use super::layout::{fields_of, find_table_start, first_line};
use super::load::{FileRows, Load, LoadPlan, split_copy_context, without_byte_order_mark};
use super::types::{ColumnProfile, INTEGER, TEXT, TEXT_TYPE, choose_types, shape_of};
use crate::client::SqlError;
use crate::repl::copy::RowSource;
use crate::repl::csv::{CsvLayout, CsvNormalizer, CsvSourceProgram, CsvValueFormat, SKIP_TITLE_HINT, Warnings};
use crate::repl::source::LineSource;
use quorate::sql::types::Encoding;

/// The database's limit for the columns of a table.
const MAX_COLUMNS: usize = 32_767;
const SKIP_HEADER_HINT: &str =
    "If the first line is a header, load by position with --skip 1; if it is a row, say --skip 0.";
const UNNAMED_FIELD_HINT: &str =
    "pandas and R write the names of rows there. Name the field in the file, or load by position with --skip 1.";
const CONFIRM_HEADER_HINT: &str = "If the first line is the header, say --skip 0; if it is a row, --no-header.";

/// The first line that is loaded, or is the header.
struct FirstLine {
    text: String,
    /// The number of lines before it.
    skipped: usize,
    delimiter: u8,
    fields: Vec<String>,
}

/// Inspects a CSV file.
pub(super) fn plan(load: &mut Load<'_>) -> Result<LoadPlan, SqlError> {
    let first = read_first_line(load)?;
    let (mut targets, has_header) =
        if load.existing.is_empty() { new_columns(load, &first)? } else { existing_columns(load, &first)? };
    load.leave_out_generated(&mut targets);

    let FirstLine { text, skipped, delimiter, fields } = first;
    let is_confirmed =
        has_header || load.options.skip.is_some() || load.options.lacks_header || load.existing.is_empty();
    let may_be_header = !is_confirmed && looks_like_header(&fields, targets.len());
    if may_be_header {
        let message =
            format!("the first line names no column of the table, and was loaded as a row: {}", fields.join(", "));
        load.warnings.0.push((message, SKIP_HEADER_HINT));
    }
    let writer = match text.as_bytes() {
        [b'"', b'"', next, ..] if has_header && *next == delimiter => CsvSourceProgram::R,
        [b'"', ..] if has_header => CsvSourceProgram::Quoting,
        _ => CsvSourceProgram::Unknown,
    };
    let fields = targets.iter().map(|column| column.as_ref().map(|column| column.kind)).collect();
    let normalizer = CsvNormalizer::new(
        CsvLayout { delimiter, quotes: load.options.quotes, skipped, has_header, fields },
        CsvValueFormat { writer, ..load.value_format() },
    );
    let lines = Lines::new(load, "loading", skipped)?;
    Ok(LoadPlan { targets, format: "csv", rows: Box::new(CsvRows { lines, normalizer, may_be_header }) })
}

/// Reads the first line. For a new table, a title above the header is skipped if types are detected, and else doubted.
fn read_first_line(load: &mut Load<'_>) -> Result<FirstLine, SqlError> {
    let mut source = load.file.read(None);
    let (text, skipped) = first_line(&mut source, &mut load.options, load.encoding)?;
    let may_be_title = load.existing.is_empty() && load.options.skip.is_none();
    let below =
        if may_be_title { find_table_start(&text, skipped, &mut source, &load.options, load.encoding)? } else { None };
    if let Some(start) = below.as_ref().filter(|start| start.is_below_title && load.options.detects_types) {
        let message = format!("line {} was taken for the header, and the text above it for a title", start.skipped + 1);
        load.warnings.0.push((message, "If the first line is the header, say --skip 0."));
        (load.options.skip, load.options.delimiter) = (Some(start.skipped), Some(start.delimiter));
        return read_first_line(load);
    }

    let loadable = load.existing.iter().filter(|column| !column.is_generated).count();
    let (delimiter, fields) = fields_of(&text, skipped + 1, &load.options, loadable)?;
    if fields.len() > MAX_COLUMNS {
        let message =
            format!("line {} has {} fields, but a table has at most {MAX_COLUMNS} columns", skipped + 1, fields.len());
        return Err(SqlError::usage_error(message));
    }
    if let Some(start) = below.filter(|start| fields.len() == 1 && start.delimiter != delimiter) {
        let (line, delimiter) = (start.skipped + 1, char::from(start.delimiter));
        let message =
            format!("the file was loaded as one column, although {delimiter:?} divides line {line} into fields");
        load.warnings.0.push((message, SKIP_TITLE_HINT));
    }
    Ok(FirstLine { text, skipped, delimiter, fields })
}

/// The column of each field in a table that exists, and whether the first line is a header.
fn existing_columns(load: &mut Load<'_>, first: &FirstLine) -> Result<(Vec<Option<HeaderColumn>>, bool), SqlError> {
    let header =
        if load.options.lacks_header { None } else { named_columns(&first.fields, &load.existing, load.options.skip)? };
    let Some(targets) = header else {
        let has_all = trim_trailing_empty(&first.fields).len() == load.existing.len();
        let columns = load.existing.iter().filter(|column| has_all || !column.is_generated);
        return Ok((columns.cloned().map(Some).collect(), false));
    };
    for (at, target) in targets[..count_leading_unnamed(&first.fields)].iter().enumerate() {
        let fate = match target {
            // An earlier import has created a column for the field.
            Some(column) if column.name == default_name(at) => continue,
            Some(column) => format!("loaded into column \"{}\"", column.name),
            None => "left out".to_owned(),
        };
        load.warnings
            .0
            .push((format!("field {} has no name in the header, and was {fate}", at + 1), UNNAMED_FIELD_HINT));
    }
    Ok((targets, true))
}

/// The columns of a new table, and whether the first line is a header.
fn new_columns(load: &mut Load<'_>, first: &FirstLine) -> Result<(Vec<Option<HeaderColumn>>, bool), SqlError> {
    // Empty fields at the end get columns as far as some row has a value there.
    let named = trim_trailing_empty(&first.fields).len();
    let needs_scan = load.options.detects_types || named < first.fields.len();
    let (mut profiles, filled) = if needs_scan { scan(load, first)? } else { (Vec::new(), 0) };
    let fields = &first.fields[..named.max(filled)];
    profiles.truncate(fields.len());

    let is_open = load.options.detects_types && load.options.skip.is_none();
    let has_header = !load.options.lacks_header && (!is_open || is_header(fields, &profiles, &mut load.warnings));
    let names = if has_header {
        let doubt = check_unnamed_fields(fields, load.options.skip == Some(0))?;
        load.warnings.0.extend(doubt.map(|doubt| (doubt, SKIP_TITLE_HINT)));
        distinct_names(fields)
    } else {
        for (field, profile) in fields.iter().zip(&mut profiles) {
            add_value(profile, field.as_bytes(), load.options.null.as_deref(), first.skipped + 1);
        }
        (0..fields.len()).map(default_name).collect()
    };
    let types = if load.options.detects_types {
        choose_types(&names, &profiles, load.conventions(first.delimiter), &mut load.warnings)
    } else {
        vec![TEXT_TYPE; names.len()]
    };
    Ok((names.into_iter().zip(types).map(|(name, ty)| Some(HeaderColumn::new(name, ty))).collect(), has_header))
}

/// Whether the first line is a header. It is if a word stands above numbers or dates; a line with such values itself
/// is a row, unless they count up as years do.
fn is_header(fields: &[String], profiles: &[ColumnProfile], warnings: &mut Warnings) -> bool {
    let values: Vec<&String> = fields.iter().filter(|field| shape_of(field.as_bytes()) != TEXT).collect();
    let fits: Vec<bool> = fields.iter().zip(profiles).filter_map(|(field, profile)| profile.fits(field)).collect();
    // A field without a letter, such as `+1`, is no evidence of a header.
    let has_name = fields
        .iter()
        .zip(profiles)
        .any(|(field, profile)| profile.fits(field) == Some(false) && field.contains(char::is_alphabetic));
    if values.is_empty() && (has_name || fits.is_empty()) {
        return true;
    }
    let year = |field: &String| {
        field.parse::<u16>().ok().filter(|year| shape_of(field.as_bytes()) == INTEGER && (1800..2200).contains(year))
    };
    let are_years =
        values.len() > 1 && values.windows(2).all(|pair| year(pair[0]).is_some() && year(pair[0]) < year(pair[1]));
    let is_header = has_name || are_years;
    let message = if is_header {
        "the first line was taken for the header, although it has numbers or dates"
    } else {
        "the first line was taken for a row, so the columns are named column1, column2, ..."
    };
    warnings.0.push((message.to_owned(), CONFIRM_HEADER_HINT));
    is_header
}

/// Reads the rows below the first line. Returns the profile of each field, and how many fields some row fills.
fn scan(load: &mut Load<'_>, first: &FirstLine) -> Result<(Vec<ColumnProfile>, usize), SqlError> {
    let (mut profiles, mut filled) = (vec![ColumnProfile::default(); first.fields.len()], 0);
    let mut lines = Lines::new(load, "reading", first.skipped)?;
    let (mut record, mut number, mut is_first) = (load.options.new_record(first.delimiter), first.skipped, true);
    while load.goes_on(number)? && (load.options.detects_types || filled < profiles.len()) {
        let line = lines.next()?;
        if line.is_empty() {
            record.expect_closed()?;
            break;
        }
        number += 1;

        record.read(line, number)?;
        if record.has_open_quote() || std::mem::take(&mut is_first) {
            continue;
        }
        for (at, (field, profile)) in record.fields().zip(&mut profiles).enumerate() {
            let value = field.text.trim_ascii();
            if !value.is_empty() {
                filled = filled.max(at + 1);
                add_value(profile, value, load.options.null.as_deref(), number);
            }
        }
    }
    Ok((profiles, filled))
}

/// A missing value fits every type.
#[inline]
fn add_value(profile: &mut ColumnProfile, value: &[u8], null: Option<&str>, line: usize) {
    if !value.is_empty() && null.map_or(value != b"NA", |null| value != null.as_bytes()) {
        profile.add(shape_of(value), value, line);
    }
}

/// One pass over the lines of the file.
struct Lines {
    source: LineSource,
    encoding: Encoding,
    line: Vec<u8>,
    is_first: bool,
}

impl Lines {
    fn new(load: &Load<'_>, activity: &'static str, skipped: usize) -> Result<Lines, SqlError> {
        let (mut source, mut line) = (load.file.read(Some(activity)), Vec::new());
        (0..skipped).try_for_each(|_| source.read_line(load.encoding, &mut line))?;
        Ok(Lines { source, encoding: load.encoding, line, is_first: true })
    }

    /// The next line with its ending; empty at the end.
    fn next(&mut self) -> Result<&[u8], SqlError> {
        self.source.read_line(self.encoding, &mut self.line)?;
        Ok(if std::mem::take(&mut self.is_first) { without_byte_order_mark(&self.line) } else { &self.line })
    }
}

struct CsvRows {
    lines: Lines,
    normalizer: CsvNormalizer,
    may_be_header: bool,
}

impl RowSource for CsvRows {
    fn read_row(&mut self, out: &mut Vec<u8>) -> Result<bool, SqlError> {
        let line = self.lines.next()?;
        self.normalizer.normalize_line(line, out).map(|()| !line.is_empty())
    }
}

impl FileRows for CsvRows {
    fn locate_error(&self, mut error: SqlError) -> SqlError {
        let context = error.context.clone().unwrap_or_default();
        let Some((table, line, rest)) = split_copy_context(&context) else { return error };
        error.context = Some(format!("{table}, line {}{rest}", self.normalizer.line_in_file(line)));
        let blamed = rest.strip_prefix(", column ").and_then(|rest| rest.split_once(": "));
        let hint = match blamed.filter(|_| matches!(error.sqlstate.as_deref(), Some("22P02" | "22007"))) {
            _ if line == 1 && self.may_be_header => SKIP_HEADER_HINT,
            Some((column, value)) if value.trim_matches('"').eq_ignore_ascii_case(column) => SKIP_TITLE_HINT,
            Some((_, value)) if !value.contains(char::is_numeric) => {
                "If this word stands for a missing value, name it with --null."
            }
            _ => return error,
        };
        error.hint.get_or_insert_with(|| hint.to_owned());
        error
    }

    fn take_warnings(&mut self) -> Warnings {
        std::mem::take(&mut self.normalizer.warnings)
    }
}
