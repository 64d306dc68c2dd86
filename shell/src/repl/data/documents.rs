//! A JSON file as rows: each record is a row, and each key at its top level is a column.
//!
//! A missing key and `null` are NULL. A key that is repeated in a record gets further columns, as in a header.

use super::header::{HeaderColumn, distinct_names, find_column};
use super::json::{JsonMember, JsonReader, text_of};
use super::load::{FileRows, Load, LoadPlan, split_copy_context};
use super::types::{
    BEYOND_JSONB, BOOLEAN, CLEAR_MARK, ColumnProfile, NESTED, POINT, Shape, TEXT, TEXT_TYPE, choose_types, date_shape,
    is_year_first, shape_of,
};
use crate::client::SqlError;
use crate::repl::copy::RowSource;
use crate::repl::csv::{CsvColumnKind, CsvField, ValueReader, Warnings};
use crate::repl::source::with_encoding_hint;
use quorate::sql::types::Encoding;
use std::collections::BTreeMap;

/// Maximum keys of a file. More are most likely data, and would give each row a NULL for every other row.
const MAX_KEYS: usize = 1600;
/// The column of records that are no objects.
const VALUE_KEY: &[u8] = b"value";
const WHOLE_RECORDS_HINT: &str = "To keep each record whole, .import the file into a table whose only column is jsonb.";

/// The keys of a file, numbered as they first occur.
#[derive(Default)]
struct Keys {
    names: Vec<Vec<u8>>,
    /// The numbers of each name: several if a record repeats it.
    numbers: BTreeMap<Vec<u8>, Vec<usize>>,
    /// The last record that had each key.
    last_records: Vec<usize>,
    /// The number after that of the last key. Most records have their keys in the same order.
    expected: usize,
    unescaped: Vec<u8>,
}

impl Keys {
    /// The number of the next key of a record.
    fn number_of(&mut self, key: &[u8], record: usize) -> Result<usize, SqlError> {
        let name = if key.is_empty() {
            VALUE_KEY
        } else {
            text_of(key, &mut self.unescaped).ok_or_else(|| escape_error(record))?
        };
        let expected = if self.expected < self.names.len() { self.expected } else { 0 };
        let is_free = |number: &usize| self.last_records[*number] != record;
        let has_repeats = self.numbers.len() < self.names.len();
        let known = match self.names.get(expected) {
            Some(known) if known == name && is_free(&expected) && !has_repeats => Some(expected),
            _ => self.numbers.get(name).and_then(|numbers| numbers.iter().copied().find(is_free)),
        };
        let number = known.unwrap_or(self.names.len());
        if number == MAX_KEYS {
            let message = format!("record {record}: the file has more than {MAX_KEYS} different keys");
            return Err(SqlError::usage_error(message).with_hint(WHOLE_RECORDS_HINT));
        }
        if known.is_none() {
            self.numbers.entry(name.to_vec()).or_default().push(number);
            self.names.push(name.to_vec());
            self.last_records.push(0);
        }
        (self.last_records[number], self.expected) = (record, number + 1);
        Ok(number)
    }
}

fn escape_error(record: usize) -> SqlError {
    SqlError::usage_error(format!("record {record}: invalid JSON: a string has a wrong escape or half of a character"))
}

/// Inspects a JSON file.
pub(super) fn plan(load: &mut Load<'_>) -> Result<LoadPlan, SqlError> {
    let mut reader = JsonReader::new(load.file.read(Some("reading")), load.encoding);
    let (mut keys, mut profiles) = (Keys::default(), Vec::<ColumnProfile>::new());
    let only_column = load.existing.first().filter(|_| load.existing.len() == 1).cloned();
    let mut takes_records = false;
    while load.goes_on(reader.records)? && reader.read_record()? {
        // A table with one column takes whole records, unless the first has that column as its only key.
        if reader.records == 1 && only_column.as_ref().is_some_and(|column| column.kind == CsvColumnKind::Text) {
            let is_column = |key: &[u8]| {
                key.is_empty() || find_column(&load.existing, String::from_utf8_lossy(key).trim_matches('"')).is_some()
            };
            takes_records = !reader.members().all(|member| is_column(member.key));
            if takes_records {
                break;
            }
        }
        for member in reader.members() {
            let number = keys.number_of(member.key, reader.records)?;
            if number == profiles.len() {
                profiles.push(ColumnProfile::default());
            }
            if member.value != b"null" {
                profiles[number].add(member_shape(&member), member.value, reader.records);
            }
        }
    }

    if reader.is_blank() {
        return Err(SqlError::usage_error("the file is empty"));
    }

    let mut targets = if takes_records { vec![only_column] } else { columns(load, &keys, &profiles)? };
    load.leave_out_generated(&mut targets);
    keys.last_records.fill(0);
    let rows = JsonRows {
        reader: JsonReader::new(load.file.read(Some("loading")), load.encoding),
        keys: (!takes_records).then_some(keys),
        columns: targets
            .iter()
            .map(|column| column.as_ref().map(|it| (it.kind, it.ty.starts_with("json") && !it.ty.ends_with(']'))))
            .collect(),
        values: ValueReader::new(load.value_format()),
        warnings: Warnings::default(),
        unescaped: Vec::new(),
        members: Vec::new(),
    };
    Ok(LoadPlan { targets, format: "text", rows: Box::new(rows) })
}

/// JSON tells strings from numbers, so a string is at most a date.
fn member_shape(member: &JsonMember<'_>) -> Shape {
    match member.value {
        [b'"', text @ .., _] => {
            let shape = date_shape(text).filter(|shape| is_year_first(*shape)).unwrap_or(TEXT);
            if member.is_beyond_jsonb { shape | BEYOND_JSONB } else { shape }
        }
        [b'{' | b'[', ..] if member.is_beyond_jsonb => NESTED | BEYOND_JSONB,
        [b'{' | b'[', ..] => NESTED,
        [b't' | b'f', ..] => BOOLEAN,
        number => match (shape_of(number), number.iter().position(|byte| matches!(byte, b'e' | b'E'))) {
            (TEXT, Some(at)) if at < 100 && number.len() - at <= 4 => POINT | CLEAR_MARK,
            (shape, _) => shape,
        },
    }
}

/// The column of each key.
fn columns(
    load: &mut Load<'_>,
    keys: &Keys,
    profiles: &[ColumnProfile],
) -> Result<Vec<Option<HeaderColumn>>, SqlError> {
    let written = keys.names.iter().map(|name| Encoding::Utf8.text(name.clone())).collect::<Result<Vec<_>, _>>();
    let written = written.map_err(|error| with_encoding_hint(SqlError::from_session_error(&error)))?;
    if written.is_empty() {
        // COPY needs a column, also for no rows.
        let value = HeaderColumn::new(String::from_utf8_lossy(VALUE_KEY).into_owned(), TEXT_TYPE);
        return Ok(vec![Some(load.existing.iter().find(|column| !column.is_generated).cloned().unwrap_or(value))]);
    }
    let names = distinct_names(&written);
    if load.existing.is_empty() {
        let types = if load.options.detects_types {
            choose_types(&names, profiles, load.conventions(0), &mut load.warnings)
        } else {
            vec![TEXT_TYPE; names.len()]
        };
        return Ok(names.into_iter().zip(types).map(|(name, ty)| Some(HeaderColumn::new(name, ty))).collect());
    }
    let mut targets: Vec<Option<HeaderColumn>> = Vec::new();
    for (key, name) in written.iter().zip(&names) {
        let is_free = |column: &&HeaderColumn| targets.iter().flatten().all(|taken| taken.name != column.name);
        let only = load.existing.first().filter(|_| load.existing.len() == 1 && key.as_bytes() == VALUE_KEY);
        let column =
            [key, name].into_iter().filter_map(|name| find_column(&load.existing, name)).chain(only).find(is_free);
        let missing = || {
            SqlError::usage_error(format!("the table has no column for the key \"{key}\""))
                .with_hint(WHOLE_RECORDS_HINT)
        };
        targets.push(Some(column.ok_or_else(missing)?.clone()));
    }
    Ok(targets)
}

/// Writes records in the text format of COPY, in which each is one line.
struct JsonRows {
    reader: JsonReader,
    /// `None` if whole records go to the only column.
    keys: Option<Keys>,
    /// The kind of each key's column and whether that takes JSON; `None` leaves the key out.
    columns: Vec<Option<(CsvColumnKind, bool)>>,
    values: ValueReader,
    warnings: Warnings,
    unescaped: Vec<u8>,
    /// The position in the record of each key's member.
    members: Vec<Option<usize>>,
}

impl RowSource for JsonRows {
    fn read_row(&mut self, out: &mut Vec<u8>) -> Result<bool, SqlError> {
        if !self.reader.read_record()? {
            return self.values.finish().map(|()| false).map_err(with_record_for_line);
        }
        let record = self.reader.records;
        let Some(keys) = &mut self.keys else {
            push_escaped(self.reader.record(), out);
            out.push(b'\n');
            return Ok(true);
        };
        self.members.clear();
        self.members.resize(self.columns.len(), None);
        for (at, member) in self.reader.members().enumerate() {
            let changed = || SqlError::usage_error("the file has changed while it was read");
            *self.members.get_mut(keys.number_of(member.key, record)?).ok_or_else(changed)? = Some(at);
        }

        let loaded = self.members.iter().zip(&self.columns).filter_map(|(member, column)| Some((member, (*column)?)));
        for (at, (member, (kind, takes_json))) in loaded.enumerate() {
            if at > 0 {
                out.push(b'\t');
            }
            let text = match member.map(|at| self.reader.value(at)) {
                None | Some(b"null") => None,
                Some(value) if takes_json || value[0] != b'"' => Some(value),
                // Strings in other columns than text follow the rules of CSV.
                Some(string) => {
                    let text = text_of(string, &mut self.unescaped).ok_or_else(|| escape_error(record))?;
                    let field = CsvField { text, is_quoted: true };
                    self.values.read(field, kind, record, &mut self.warnings).map_err(with_record_for_line)?
                }
            };
            match text {
                Some(text) => push_escaped(text, out),
                None => out.extend_from_slice(b"\\N"),
            }
        }
        out.push(b'\n');
        Ok(true)
    }
}

impl FileRows for JsonRows {
    fn locate_error(&self, error: SqlError) -> SqlError {
        let context = error.context.as_deref().and_then(split_copy_context);
        let context = context.map(|(table, record, rest)| format!("{table}, record {record}{rest}"));
        SqlError { context: context.or(error.context), ..error }
    }

    fn take_warnings(&mut self) -> Warnings {
        Warnings(
            self.warnings.0.drain(..).map(|(message, hint)| (message.replacen("line", "record", 1), hint)).collect(),
        )
    }
}

/// The rules of CSV name lines, but were given the numbers of records.
fn with_record_for_line(error: SqlError) -> SqlError {
    SqlError { message: error.message.replace("line ", "record "), ..error }
}

fn push_escaped(mut text: &[u8], out: &mut Vec<u8>) {
    while let Some(at) = text.iter().position(|byte| matches!(byte, b'\\' | b'\t' | b'\n' | b'\r')) {
        out.extend_from_slice(&text[..at]);
        out.extend_from_slice(match text[at] {
            b'\t' => b"\\t",
            b'\n' => b"\\n",
            b'\r' => b"\\r",
            _ => b"\\\\",
        });
        text = &text[at + 1..];
    }
    out.extend_from_slice(text);
}
