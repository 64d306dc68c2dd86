//! Values as R, pandas and spreadsheets spell them, read with the types of their columns in mind.
//!
//! | in the file | in a column of | is |
//! |---|---|---|
//! | `""`, `NA` | numbers, dates, booleans, UUIDs | NULL: it can be nothing else |
//! | `NA` without quotes | text | NULL in a file of R's `write.csv`, which quotes text; else kept |
//! | `1,5` | fractions | 1.5, unless the file also has `1.5` |
//! | `1,500` | fractions | 1.5 if some other number shows that the comma is decimal; else an error |
//! | `04.03.2024` | dates | an error, unless the order was chosen |

use super::Warnings;
use super::record::CsvField;
use crate::client::SqlError;
use std::borrow::Cow;

const DATE_ORDER_HINT: &str = "Say in which order dates are written: --dates dmy, or --dates mdy.";
const NULL_MARKER_HINT: &str = "Say how a missing value is written: --null NA, or --null ''.";
const THOUSANDS_SEPARATOR_HINT: &str =
    "Save the numbers with one kind of decimal mark, and without separators of thousands.";

/// The types of columns, as far as they are read differently.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::repl) enum CsvColumnKind {
    /// Any word may be a value.
    Text,
    /// `numeric`, `real` and `double precision`.
    Fraction,
    /// Dates and timestamps.
    Date,
    /// Other types of which neither `NA` nor the empty text is a value.
    Scalar,
}

/// The program that has written the file, judged by its first field.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(in crate::repl) enum CsvSourceProgram {
    /// The header begins with `""`.
    R,
    /// The first field has quotes, so other text probably has them too.
    Quoting,
    #[default]
    Unknown,
}

/// How the file spells values, as far as that is known before it is read.
#[derive(Debug, Default)]
pub(in crate::repl) struct CsvValueFormat {
    pub(in crate::repl) writer: CsvSourceProgram,
    /// The user's word for a missing value.
    pub(in crate::repl) null: Option<String>,
    /// The user has said that a comma is the decimal mark.
    pub(in crate::repl) decimal_comma: bool,
    /// Dates are read month first only because that is the default.
    pub(in crate::repl) doubts_dates: bool,
}

/// A value with its line.
type ValueWithLine = Option<(usize, String)>;

/// The state between the values of one file.
#[derive(Debug, Default)]
pub(super) struct ValueReader {
    pub(super) spelling: CsvValueFormat,
    /// The first fractions with a point and with a comma.
    point: ValueWithLine,
    comma: ValueWithLine,
    /// Whether a comma was seen that cannot be a thousands separator.
    has_decimal_comma: bool,
}

impl ValueReader {
    pub(super) fn new(spelling: CsvValueFormat) -> ValueReader {
        ValueReader { spelling, ..ValueReader::default() }
    }

    /// The text that COPY gets for a field; `None` for NULL.
    pub(super) fn read<'a>(
        &mut self,
        field: CsvField<'a>,
        kind: CsvColumnKind,
        line: usize,
        warnings: &mut Warnings,
    ) -> Result<Option<Cow<'a, [u8]>>, SqlError> {
        if self.is_null(field, kind, line, warnings) {
            return Ok(None);
        }
        match kind {
            CsvColumnKind::Fraction => return self.normalize_decimal_comma(field.text, line).map(Some),
            CsvColumnKind::Date if self.spelling.doubts_dates => check_date(field.text, line, warnings)?,
            _ => {}
        }
        Ok(Some(field.text.into()))
    }

    /// Called after the last value. Fails if it is still ambiguous whether commas are decimal marks.
    pub(super) fn finish(&self) -> Result<(), SqlError> {
        let is_clear = self.has_decimal_comma || self.spelling.decimal_comma;
        let Some((line, number)) = self.comma.as_ref().filter(|_| !is_clear) else { return Ok(()) };
        let message = format!("line {line}: the comma in \"{number}\" may be a decimal mark or separate thousands");
        let hint =
            "If it is a decimal mark, say --decimal-comma. Else save the numbers without separators of thousands.";
        Err(SqlError::usage_error(message).with_hint(hint))
    }

    fn is_null(&self, field: CsvField<'_>, kind: CsvColumnKind, line: usize, warnings: &mut Warnings) -> bool {
        let is_text = kind == CsvColumnKind::Text;
        if is_text && field.is_quoted {
            return false;
        }
        let text = if is_text { field.text } else { field.text.trim_ascii() };
        match (&self.spelling.null, self.spelling.writer) {
            _ if text.is_empty() => true,
            (Some(null), _) => text == null.as_bytes(),
            _ if text != b"NA" => false,
            (None, CsvSourceProgram::Unknown) if is_text => false,
            (None, CsvSourceProgram::Quoting) if is_text => {
                warnings.add(line, "NA was kept as text, although it has no quotes", NULL_MARKER_HINT);
                false
            }
            (None, _) => {
                warnings.add(line, "NA was read as NULL", NULL_MARKER_HINT);
                true
            }
        }
    }

    /// Replaces the decimal comma of a number by a point.
    fn normalize_decimal_comma<'a>(&mut self, text: &'a [u8], line: usize) -> Result<Cow<'a, [u8]>, SqlError> {
        let example = || (line, String::from_utf8_lossy(text).into_owned());
        if text.contains(&b'.') {
            self.point.get_or_insert_with(example);
        }
        let comma = text.iter().position(|byte| *byte == b',');
        if let Some(at) = comma {
            self.comma.get_or_insert_with(example);
            self.has_decimal_comma |= !may_be_thousands_separator(&text[..at], &text[at + 1..]);
        }
        let has_groups = text.iter().filter(|byte| matches!(byte, b'.' | b',')).count() > 1;
        let message = match (&self.point, &self.comma) {
            _ if has_groups => format!("line {line}: \"{}\" has separators of thousands", example().1),
            (Some((line, point)), _) if self.spelling.decimal_comma => {
                format!("line {line}: \"{point}\" has a point, although the decimal mark is a comma")
            }
            (Some((one, point)), Some((other, comma))) => {
                format!("\"{point}\" in line {one} has a point, but \"{comma}\" in line {other} has a comma")
            }
            _ => return Ok(comma.map_or(text.into(), |at| [&text[..at], b".", &text[at + 1..]].concat().into())),
        };
        Err(SqlError::usage_error(message).with_hint(THOUSANDS_SEPARATOR_HINT))
    }
}

/// Whether a comma between these digits could separate thousands.
fn may_be_thousands_separator(before: &[u8], after: &[u8]) -> bool {
    let digits = before.iter().filter(|byte| byte.is_ascii_digit());
    matches!(digits.clone().next(), Some(b'1'..=b'9')) && digits.count() <= 3 && after.trim_ascii().len() == 3
}

/// Refuses a date with points that would be read month first, and warns of others that could be read day first.
fn check_date(value: &[u8], line: usize, warnings: &mut Warnings) -> Result<(), SqlError> {
    let value = String::from_utf8_lossy(value);
    let date = value.split_whitespace().next().unwrap_or_default();
    let parts: Vec<&str> = date.split(['.', '/', '-']).collect();
    let number = |text: &str| text.parse::<u8>().ok().filter(|_| text.len() <= 2);
    let [first, second, _] = parts[..] else { return Ok(()) };
    let (Some(first), Some(second @ ..=12)) = (number(first), number(second)) else { return Ok(()) };
    if first == second {
        return Ok(());
    }
    if date.contains('.') {
        let message = format!("line {line}: \"{date}\" would be read month first");
        return Err(SqlError::usage_error(message).with_hint(DATE_ORDER_HINT));
    }
    warnings.add(line, format_args!("\"{date}\" was read month first"), DATE_ORDER_HINT);
    Ok(())
}
