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

const DATE_ORDER_HINT: &str = "Say in which order dates are written: --dates dmy, or --dates mdy.";
const NULL_MARKER_HINT: &str = "Say how a missing value is written: --null NA, or --null ''.";
pub(in crate::repl) const THOUSANDS_SEPARATOR_HINT: &str =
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
    /// Numbers whose commas are known to be decimal marks.
    DecimalComma,
    /// Dates that are known to begin with the day, or with the month, unless they begin with the year.
    OrderedDate { is_day_first: bool },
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
pub(in crate::repl) struct ValueReader {
    pub(super) spelling: CsvValueFormat,
    /// The first fractions with a point and with a comma.
    point: ValueWithLine,
    comma: ValueWithLine,
    /// Whether a comma was seen that cannot be a thousands separator.
    has_decimal_comma: bool,
    /// The last value that was spelled anew.
    respelled: Vec<u8>,
}

impl ValueReader {
    pub(in crate::repl) fn new(spelling: CsvValueFormat) -> ValueReader {
        ValueReader { spelling, ..ValueReader::default() }
    }

    /// Whether [`ValueReader::read`] would neither change a field nor learn from it. False if in doubt.
    #[inline]
    pub(super) fn is_verbatim(&self, CsvField { text, is_quoted }: CsvField<'_>, kind: CsvColumnKind) -> bool {
        match (kind, text) {
            (CsvColumnKind::Text, _) if is_quoted => true,
            (_, []) => !is_quoted,
            _ if self.spelling.null.is_some() => false,
            (CsvColumnKind::Text, _) => text != b"NA",
            (_, [..=b' ' | b'N', ..]) => false,
            (CsvColumnKind::Scalar, _) => true,
            (CsvColumnKind::Date, _) => begins_with_year(text),
            (CsvColumnKind::Fraction, _) => match text.iter().position(|byte| matches!(byte, b'.' | b',')) {
                Some(at) => {
                    text[at] == b'.'
                        && self.point.is_some()
                        && !text[at + 1..].iter().any(|byte| matches!(byte, b'.' | b','))
                }
                None => true,
            },
            _ => false,
        }
    }

    /// The text that COPY gets for a field; `None` for NULL.
    pub(in crate::repl) fn read<'a>(
        &'a mut self,
        field: CsvField<'a>,
        kind: CsvColumnKind,
        line: usize,
        warnings: &mut Warnings,
    ) -> Result<Option<&'a [u8]>, SqlError> {
        if self.is_null(field, kind, line, warnings) {
            return Ok(None);
        }
        let text = field.text;
        match kind {
            CsvColumnKind::Fraction => self.check_decimal_mark(text, line)?,
            CsvColumnKind::Date if self.spelling.doubts_dates && !begins_with_year(text) => {
                check_date(text, line, warnings)?
            }
            _ => {}
        }
        Ok(Some(match kind {
            CsvColumnKind::Fraction | CsvColumnKind::DecimalComma => self.with_decimal_point(text),
            CsvColumnKind::OrderedDate { is_day_first } => self.with_year_first(text.trim_ascii(), is_day_first),
            _ => text,
        }))
    }

    fn with_decimal_point<'a>(&'a mut self, number: &'a [u8]) -> &'a [u8] {
        let Some(at) = number.iter().position(|byte| *byte == b',') else { return number };
        number.clone_into(&mut self.respelled);
        self.respelled[at] = b'.';
        &self.respelled
    }

    /// A date in the order that the database reads alike under every `DateStyle`.
    fn with_year_first<'a>(&'a mut self, date: &'a [u8], is_day_first: bool) -> &'a [u8] {
        let mut parts = date.splitn(3, |byte| !byte.is_ascii_digit());
        let (Some(first @ ([_] | [_, _])), Some(second), Some((year, time))) =
            (parts.next(), parts.next(), parts.next().and_then(|rest| rest.split_at_checked(4)))
        else {
            return date;
        };
        let (month, day) = if is_day_first { (second, first) } else { (first, second) };
        self.respelled.clear();
        for part in [year, b"-", month, b"-", day, time] {
            self.respelled.extend_from_slice(part);
        }
        &self.respelled
    }

    /// Called after the last value. Fails if it is still ambiguous whether commas are decimal marks.
    pub(in crate::repl) fn finish(&self) -> Result<(), SqlError> {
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

    /// Refuses a number whose point or comma contradicts the file's other numbers.
    fn check_decimal_mark(&mut self, text: &[u8], line: usize) -> Result<(), SqlError> {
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
            _ => return Ok(()),
        };
        Err(SqlError::usage_error(message).with_hint(THOUSANDS_SEPARATOR_HINT))
    }
}

/// Whether a mark between these digits could separate thousands.
pub(in crate::repl) fn may_be_thousands_separator(before: &[u8], after: &[u8]) -> bool {
    let digits = before.iter().filter(|byte| byte.is_ascii_digit());
    matches!(digits.clone().next(), Some(b'1'..=b'9')) && digits.count() <= 3 && after.trim_ascii().len() == 3
}

fn begins_with_year(date: &[u8]) -> bool {
    date.first_chunk::<4>().is_some_and(|year| year.iter().all(u8::is_ascii_digit))
}

/// Refuses a date with points that would be read month first, and warns of others that could be read day first.
fn check_date(value: &[u8], line: usize, warnings: &mut Warnings) -> Result<(), SqlError> {
    let date = str::from_utf8(value).unwrap_or_default().split_whitespace().next().unwrap_or_default();
    let mut parts = date.split(['.', '/', '-']);
    let number = |text: &str| text.parse::<u8>().ok().filter(|_| text.len() <= 2);
    let [Some(first), Some(second), Some(_), None] = [(); 4].map(|()| parts.next()) else { return Ok(()) };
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
