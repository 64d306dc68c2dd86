//! Detects the type of a column from all of its values.
//!
//! | all values are | the type |
//! |---|---|
//! | integers of 64 bits, as they are printed: not `007`, `+1` or `-0` | `bigint` |
//! | those, or `1.50`, `.5`, `1e-05`, `1,5` | `numeric`, which keeps every digit |
//! | `true` or `false` | `boolean` |
//! | `2024-03-04`, or `4/3/2024` if some date or the user shows the order | `date` |
//! | dates with a time, to microseconds | `timestamp`; `timestamptz` if all are in UTC |
//! | JSON, with an object or an array among them | `jsonb`; `json` if that would drop a repeated key |
//!
//! Invariant: a column is `text` if another type would lose a part of a value, or would need a guess.

use crate::repl::csv::{CsvColumnKind, THOUSANDS_SEPARATOR_HINT, Warnings, may_be_thousands_separator};

/// A set of the constants below: the features of a value, or of all values of a column.
pub(super) type Shape = u16;

pub(super) const TEXT: Shape = 1;
pub(super) const INTEGER: Shape = 1 << 1;
/// A fraction with a point or with a comma.
pub(super) const POINT: Shape = 1 << 2;
const COMMA: Shape = 1 << 3;
/// The mark of a fraction cannot separate thousands.
pub(super) const CLEAR_MARK: Shape = 1 << 4;
pub(super) const BOOLEAN: Shape = 1 << 5;
/// A date without a time zone, or one in UTC.
const LOCAL: Shape = 1 << 6;
const UTC: Shape = 1 << 7;
const TIME: Shape = 1 << 8;
/// A date that ends with the year, by the orders in which it is valid. With `BOTH_FIRST`, they give the same date.
const DAY_FIRST: Shape = 1 << 9;
const MONTH_FIRST: Shape = 1 << 10;
const EITHER_FIRST: Shape = 1 << 11;
const BOTH_FIRST: Shape = 1 << 12;
/// An object or an array of JSON, and one that `jsonb` would not keep.
pub(super) const NESTED: Shape = 1 << 13;
pub(super) const BEYOND_JSONB: Shape = 1 << 14;

const NUMBER: Shape = INTEGER | POINT | COMMA | CLEAR_MARK;
const YEAR_LAST: Shape = DAY_FIRST | MONTH_FIRST | EITHER_FIRST | BOTH_FIRST;
const DATE: Shape = LOCAL | UTC | TIME | YEAR_LAST;

/// Longer values are text, which keeps numbers within the range of `numeric`.
const MAX_TYPED_BYTES: usize = 1000;
/// Maximum columns of a file that get a warning each.
const MAX_WARNINGS: usize = 5;
const MIXED_COLUMN_HINT: &str = "Text is compared by its characters, so that 99 is greater than 120.";
const DECIMAL_COMMA_HINT: &str = "If these are lists, load the file as text with .import.";
const DATE_ORDER_HINT: &str =
    "If the day comes first, SET DateStyle = DMY and read the file again. .import takes --dates dmy or mdy.";
const UNCLEAR_COMMA_HINT: &str = "If the comma is a decimal mark, say --decimal-comma.";

pub(super) const TEXT_TYPE: (&str, CsvColumnKind) = ("text", CsvColumnKind::Text);

/// The shape of a value without spaces around it.
pub(super) fn shape_of(text: &[u8]) -> Shape {
    match text {
        _ if text.len() > MAX_TYPED_BYTES => TEXT,
        [b'0'..=b'9' | b'-' | b'.', ..] => number_shape(text).or_else(|| date_shape(text)).unwrap_or(TEXT),
        [b't' | b'T' | b'f' | b'F', ..]
            if text.eq_ignore_ascii_case(b"true") || text.eq_ignore_ascii_case(b"false") =>
        {
            BOOLEAN
        }
        _ => TEXT,
    }
}

/// The digits at the start of a text, and the rest.
pub(super) fn split_digits(text: &[u8]) -> (&[u8], &[u8]) {
    text.split_at(text.iter().position(|byte| !byte.is_ascii_digit()).unwrap_or(text.len()))
}

fn number_shape(text: &[u8]) -> Option<Shape> {
    let (whole, rest) = split_digits(text.strip_prefix(b"-").unwrap_or(text));
    let (mark, (fraction, exponent)) = match rest {
        _ if matches!(whole, [b'0', _, ..]) => return None,
        [] if whole.is_empty() || text == b"-0" => return None,
        [] => return (whole.len() < 19 || str::from_utf8(text).ok()?.parse::<i64>().is_ok()).then_some(INTEGER),
        [b'.', b'0'..=b'9', ..] => (POINT, split_digits(&rest[1..])),
        [b',', b'0'..=b'9', ..] if !whole.is_empty() => (COMMA, split_digits(&rest[1..])),
        // Without a sign, `1e5` is as likely a code as a number.
        [b'e' | b'E', b'+' | b'-', ..] if whole.len() == 1 => (INTEGER, (&rest[..0], rest)),
        _ => return None,
    };
    match exponent {
        [] if may_be_thousands_separator(whole, fraction) => Some(mark),
        [] => Some(mark | CLEAR_MARK),
        [b'e' | b'E', b'+' | b'-', power @ ..] | [b'e' | b'E', power @ ..] => {
            matches!(split_digits(power), ([_] | [_, _] | [_, _, _], [])).then_some(mark | CLEAR_MARK)
        }
        _ => None,
    }
}

/// The number of at most four digits at the start of a text, the count of its digits, and the rest.
fn split_number(text: &[u8]) -> Option<(i16, usize, &[u8])> {
    let (digits, rest) = split_digits(text);
    let value = || digits.iter().fold(0, |value, digit| value * 10 + i16::from(digit - b'0'));
    (1..=4).contains(&digits.len()).then(|| (value(), digits.len(), rest))
}

/// The shape of a date, with or without a time.
pub(super) fn date_shape(text: &[u8]) -> Option<Shape> {
    let (first, first_digits, [mark @ (b'-' | b'/' | b'.'), rest @ ..]) = split_number(text)? else { return None };
    let (second, ..=2, rest) = split_number(rest)? else { return None };
    let (third, third_digits, time) = split_number(rest.strip_prefix(&[*mark])?)?;
    let is_valid =
        |year, month: i16, day: i16| year > 0 && jiff::civil::Date::new(year, month as i8, day as i8).is_ok();
    let order = match (first_digits, third_digits) {
        // `2024.1.2` is more often a version.
        (4, ..=2) if *mark != b'.' => is_valid(first, second, third).then_some(0)?,
        (..=2, 4) => match (is_valid(third, second, first), is_valid(third, first, second)) {
            (true, true) if first == second => BOTH_FIRST,
            (true, true) => EITHER_FIRST,
            (true, false) => DAY_FIRST,
            (false, true) => MONTH_FIRST,
            (false, false) => return None,
        },
        _ => return None,
    };
    match time {
        [] => Some(order | LOCAL),
        [b' ' | b'T', time @ ..] => Some(order | TIME | zone_of(time)?),
        _ => None,
    }
}

/// The zone of a time of day. Other offsets than UTC's would be lost in a `timestamptz`.
fn zone_of(time: &[u8]) -> Option<Shape> {
    let (..24, ..=2, [b':', b'0'..=b'5', b'0'..=b'9', rest @ ..]) = split_number(time)? else { return None };
    let zone = match rest {
        [b':', b'0'..=b'5', b'0'..=b'9', b'.', fraction @ ..] => {
            let (digits, zone) = split_digits(fraction);
            (!digits.is_empty() && digits.iter().skip(6).all(|digit| *digit == b'0')).then_some(zone)?
        }
        [b':', b'0'..=b'5', b'0'..=b'9', zone @ ..] | zone => zone,
    };
    match zone {
        b"" => Some(LOCAL),
        b"Z" | b"+00" | b"+0000" | b"+00:00" | b" UTC" => Some(UTC),
        _ => None,
    }
}

/// Whether a shape is that of a date that begins with the year.
pub(super) fn is_year_first(shape: Shape) -> bool {
    shape & YEAR_LAST == 0
}

/// The values of a column, as far as they decide its type.
#[derive(Clone, Default)]
pub(super) struct ColumnProfile {
    pub(super) shape: Shape,
    /// The number of values that are not text, less the number of those that are.
    typed_lead: isize,
    /// The first value that is text, unless that is a code like `007`, and
    /// the first that can be read in two ways, each with its line.
    text: Option<(usize, String)>,
    unclear: Option<(usize, String)>,
}

impl ColumnProfile {
    #[inline]
    pub(super) fn add(&mut self, shape: Shape, value: &[u8], line: usize) {
        self.typed_lead += if shape == TEXT { -1 } else { 1 };
        if self.shape & shape != shape {
            self.add_shape(shape, value, line);
        }
    }

    fn add_shape(&mut self, shape: Shape, value: &[u8], line: usize) {
        self.shape |= shape;
        let example = || (line, String::from_utf8_lossy(value).chars().take(40).collect());
        if shape == TEXT {
            // Leading zeros show that the column is meant as text.
            let is_code = value.starts_with(b"0") && value.iter().all(u8::is_ascii_digit);
            self.text = (!is_code).then(example);
        } else if shape & (POINT | COMMA | EITHER_FIRST) != 0 {
            self.unclear.get_or_insert_with(example);
        }
    }

    /// Whether a field of the first line could be a value of the column; `None` if any text could.
    pub(super) fn fits(&self, field: &str) -> Option<bool> {
        let family = [NUMBER, DATE, BOOLEAN].into_iter().find(|family| self.shape != 0 && self.shape & !family == 0)?;
        // `007` is no number, but no name either.
        let is_code = family == NUMBER && field.bytes().all(|byte| byte.is_ascii_digit());
        (!field.is_empty() && field != "NA").then(|| is_code || shape_of(field.as_bytes()) & !family == 0)
    }
}

/// The conventions of a file that decide between two readings of a value.
#[derive(Clone, Copy, Default)]
pub(super) struct Conventions {
    /// The delimiter; 0 for JSON.
    pub(super) delimiter: u8,
    /// The user has said that a comma is the decimal mark.
    pub(super) decimal_comma: bool,
    /// The user's order of day and month.
    pub(super) is_day_first: Option<bool>,
}

/// The type of each column, and how its values are read.
pub(super) fn choose_types(
    names: &[String],
    profiles: &[ColumnProfile],
    mut conventions: Conventions,
    warnings: &mut Warnings,
) -> Vec<(&'static str, CsvColumnKind)> {
    // A column that shows the file's conventions decides for those that do not.
    let any = |wanted: Shape, allowed: Shape| {
        profiles.iter().any(|it| it.shape & wanted == wanted && it.shape & !allowed == 0)
    };
    conventions.decimal_comma |= conventions.delimiter != b',' && any(COMMA | CLEAR_MARK, NUMBER & !POINT);
    let has_decimal_point = any(POINT | CLEAR_MARK, NUMBER & !COMMA);
    // Where `1.500` could be 1500, files have semicolons, or tabs and commas, or such numbers stand among integers.
    let may_group = match conventions.delimiter {
        0 | b',' => false,
        delimiter => delimiter == b';' || any(COMMA, !0) || any(INTEGER | POINT, NUMBER),
    };
    let doubts_points = conventions.decimal_comma || (may_group && !has_decimal_point);
    match (any(DAY_FIRST, DATE & !MONTH_FIRST), any(MONTH_FIRST, DATE & !DAY_FIRST)) {
        (day, month) if day != month => conventions.is_day_first = conventions.is_day_first.or(Some(day)),
        _ => {}
    }

    let mut types = Vec::new();
    for (name, profile) in names.iter().zip(profiles) {
        let (ty, doubt) = choose_type(profile, conventions, doubts_points);
        let example = if profile.shape & TEXT == 0 { &profile.unclear } else { &profile.text };
        if let (Some((cause, hint)), Some((line, value)), ..MAX_WARNINGS) = (doubt, example, warnings.0.len()) {
            let place = if conventions.delimiter == 0 { "record" } else { "line" };
            warnings.0.push((format!("column \"{name}\" is {}: \"{value}\" in {place} {line} {cause}", ty.0), hint));
        }
        types.push(ty);
    }
    types
}

/// The type of a column, and the cause and the hint of a warning if the user may expect another.
fn choose_type(
    profile: &ColumnProfile,
    conventions: Conventions,
    doubts_points: bool,
) -> ((&'static str, CsvColumnKind), Option<(&'static str, &'static str)>) {
    let has = |shape: Shape| profile.shape & shape != 0;
    let is_only = |shapes: Shape| has(shapes) && !has(!shapes);
    let typed = |ty| ((ty, CsvColumnKind::Scalar), None);
    let doubted = |cause, hint| (TEXT_TYPE, Some((cause, hint)));
    let comma = ("numeric", CsvColumnKind::DecimalComma);
    if has(NESTED) {
        ((if has(BEYOND_JSONB) { "json" } else { "jsonb" }, CsvColumnKind::Text), None)
    } else if is_only(BOOLEAN) {
        typed("boolean")
    } else if is_only(INTEGER) {
        typed("bigint")
    } else if is_only(NUMBER) {
        match (has(POINT), has(COMMA)) {
            (true, true) => doubted("has another decimal mark than later numbers", THOUSANDS_SEPARATOR_HINT),
            (true, _) if doubts_points && !has(CLEAR_MARK) => {
                doubted("may have a separator of thousands", THOUSANDS_SEPARATOR_HINT)
            }
            (_, false) => typed("numeric"),
            _ if conventions.decimal_comma => (comma, None),
            _ if has(CLEAR_MARK) => (comma, Some(("was read with a decimal comma", DECIMAL_COMMA_HINT))),
            _ => doubted("may have a separator of thousands", UNCLEAR_COMMA_HINT),
        }
    } else if is_only(DATE & !UTC) || is_only(DATE & !LOCAL) {
        let ty = if has(UTC) {
            "timestamptz"
        } else if has(TIME) {
            "timestamp"
        } else {
            "date"
        };
        let is_day_first = match (has(DAY_FIRST), has(MONTH_FIRST), conventions.is_day_first) {
            _ if !has(YEAR_LAST) => return typed(ty),
            (true, true, _) => return (TEXT_TYPE, None),
            (false, false, None) if has(EITHER_FIRST) => {
                return doubted("may begin with the day or the month", DATE_ORDER_HINT);
            }
            (false, false, chosen) => chosen.unwrap_or_default(),
            (is_day_first, ..) => is_day_first,
        };
        ((ty, CsvColumnKind::OrderedDate { is_day_first }), None)
    } else if has(TEXT) && profile.typed_lead > 0 && has(NUMBER) {
        doubted("is no plain number", MIXED_COLUMN_HINT)
    } else {
        (TEXT_TYPE, None)
    }
}
