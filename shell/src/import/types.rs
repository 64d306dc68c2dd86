//! The type of a column. SQLite stores any value in any column, so the declaration only proposes a type: the column
//! gets it if all of its values fit, and otherwise the narrowest type that loses none of them.

use super::text_format::ValueTextFormat;
use super::value::Value;
use std::io::Write as _;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Type {
    Bigint,
    Double,
    Numeric,
    Text,
    Bytea,
    Boolean,
    Date,
    Time,
    Timestamp,
    Timestamptz,
    Json,
    Uuid,
}

/// The types that can be inferred from values alone, narrowest first. Every value fits the last.
const INFERABLE_TYPES: [Type; 5] = [Type::Bigint, Type::Double, Type::Numeric, Type::Text, Type::Bytea];

/// Parts of declared types, and the types that they propose; the first that is found counts. The first eight are
/// SQLite's own rules of affinity.
const TYPES_BY_DECLARATION: [(&str, &[Type]); 18] = [
    ("int", &[Type::Bigint]),
    ("char", &[Type::Text]),
    ("clob", &[Type::Text]),
    ("text", &[Type::Text]),
    ("blob", &[Type::Bytea]),
    ("real", &[Type::Double]),
    ("floa", &[Type::Double]),
    ("doub", &[Type::Double]),
    ("bool", &[Type::Boolean]),
    ("timestamptz", &[Type::Timestamptz]),
    ("with time zone", &[Type::Timestamptz]),
    ("timestamp", &[Type::Timestamp, Type::Timestamptz]),
    ("datetime", &[Type::Timestamp, Type::Timestamptz]),
    ("date", &[Type::Date, Type::Timestamp, Type::Timestamptz]),
    ("time", &[Type::Time]),
    ("json", &[Type::Json]),
    ("uuid", &[Type::Uuid]),
    ("dec", &[Type::Numeric]),
];

impl Type {
    /// The types that a declaration in lower case proposes, best first; none if the values decide.
    pub fn candidates_for_declared(declared: &str) -> &'static [Type] {
        match TYPES_BY_DECLARATION.iter().find(|(part, _)| declared.contains(part)) {
            Some((_, types)) => types,
            None if ["numeric", "number", "money"].contains(&declared) => &[Type::Numeric],
            None => &[],
        }
    }

    pub fn sql(self) -> &'static str {
        match self {
            Type::Bigint => "bigint",
            Type::Double => "double precision",
            Type::Numeric => "numeric",
            Type::Text => "text",
            Type::Bytea => "bytea",
            Type::Boolean => "boolean",
            Type::Date => "date",
            Type::Time => "time",
            Type::Timestamp => "timestamp",
            Type::Timestamptz => "timestamptz",
            Type::Json => "json",
            Type::Uuid => "uuid",
        }
    }

    /// Whether the type holds the value without a loss.
    pub fn fits(self, value: &Value) -> bool {
        match (self, value) {
            (_, Value::Null) | (Type::Bytea, _) => true,
            (Type::Bigint | Type::Numeric | Type::Text | Type::Json, Value::Integer(_)) => true,
            (Type::Double, Value::Integer(number)) => number.unsigned_abs() <= 1 << f64::MANTISSA_DIGITS,
            (Type::Boolean, Value::Integer(number)) => matches!(number, 0 | 1),
            (Type::Double | Type::Numeric | Type::Text, Value::Real(_)) => true,
            (Type::Json, Value::Real(number)) => number.is_finite(),
            (Type::Bigint | Type::Double | Type::Numeric, _) => false,
            _ => value.text().is_some_and(|text| self.fits_text(text)),
        }
    }

    fn fits_text(self, text: &str) -> bool {
        match self {
            Type::Text | Type::Bytea => true,
            Type::Boolean => ["t", "f", "true", "false"].iter().any(|word| word.eq_ignore_ascii_case(text)),
            Type::Date => strip_date(text) == Some(""),
            Type::Time => strip_time(text) == Some(""),
            Type::Timestamp => strip_timestamp(text) == Some(""),
            Type::Timestamptz => strip_timestamp(text).is_some_and(|zone| is_zone(zone.trim_start_matches(' '))),
            Type::Json => serde_json::from_str::<serde_json::Value>(text).is_ok(),
            Type::Uuid => strip_pattern(text, "xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx") == Some(""),
            Type::Bigint | Type::Double | Type::Numeric => false,
        }
    }

    /// The value as the input text of this type; none for NULL.
    pub fn input_text(self, value: Value) -> Option<Vec<u8>> {
        let bytes = Some(value).filter(|value| *value != Value::Null)?.into_bytes();
        if self != Type::Bytea {
            return Some(bytes);
        }
        let mut digits = b"\\x".to_vec();
        bytes.iter().try_for_each(|byte| write!(digits, "{byte:02x}")).ok()?;
        Some(digits)
    }
}

/// Strips a prefix that matches `pattern`, in which `9` is a digit and `x` a lower-case hexadecimal digit.
fn strip_pattern<'t>(text: &'t str, pattern: &str) -> Option<&'t str> {
    let (start, rest) = text.split_at_checked(pattern.len())?;
    let matches = |(byte, wanted): (u8, u8)| match wanted {
        b'9' => byte.is_ascii_digit(),
        b'x' => matches!(byte, b'0'..=b'9' | b'a'..=b'f'),
        _ => byte == wanted,
    };
    start.bytes().zip(pattern.bytes()).all(matches).then_some(rest)
}

fn strip_date(text: &str) -> Option<&str> {
    strip_pattern(text, "9999-99-99")
        .filter(|_| text[..10].parse().is_ok_and(|date: jiff::civil::Date| date.year() > 0))
}

pub fn strip_time(text: &str) -> Option<&str> {
    let rest = strip_pattern(text, "99:99").filter(|_| &text[..2] < "24" && &text[3..5] < "60")?;
    let Some(rest) = strip_pattern(rest, ":99").filter(|_| &rest[1..3] < "60") else { return Some(rest) };
    let Some(fraction) = rest.strip_prefix('.') else { return Some(rest) };
    let rest = fraction.trim_start_matches(|c: char| c.is_ascii_digit());
    let digits = &fraction[..fraction.len() - rest.len()];
    // Digits beyond the microsecond would be rounded away.
    ((1..=9).contains(&digits.len()) && digits.trim_end_matches('0').len() <= 6).then_some(rest)
}

pub fn strip_timestamp(text: &str) -> Option<&str> {
    let rest = strip_date(text)?;
    if rest.is_empty() { Some(rest) } else { strip_time(rest.strip_prefix([' ', 'T'])?) }
}

/// A time without a zone is in UTC, as SQLite's functions take it.
pub fn is_zone(text: &str) -> bool {
    let is_offset =
        |offset: &str| strip_pattern(offset, "99:99") == Some("") && &offset[..2] < "15" && &offset[3..] < "60";
    matches!(text, "" | "Z") || text.strip_prefix(['+', '-']).is_some_and(is_offset)
}

/// The values of a column that do not fit its declaration.
#[derive(Debug)]
pub struct MismatchedValues {
    pub count: u64,
    /// The first of them, in words; its row in the table, and its line in the dump.
    pub first: String,
    pub row: u64,
    pub line: u64,
}

/// The summary of a column's values.
#[derive(Debug, Default)]
pub struct ColumnValueSummary {
    proposed: &'static [Type],
    /// The proposed types and those of `INFERABLE_TYPES` that all values so far fit, best first.
    possible: Vec<Type>,
    pub has_values: bool,
    pub has_nulls: bool,
    pub has_integers: bool,
    pub has_reals: bool,
    pub has_blobs: bool,
    /// Reals beyond the range of integers.
    pub has_huge_reals: bool,
    pub has_infinity: bool,
    pub has_non_ascii: bool,
    /// Texts that are no dates, but that SQLite's date functions might read.
    pub has_non_dates: bool,
    /// Texts that are not as Python writes a time: with a space, and with six more digits unless these are all 0.
    pub has_other_times: bool,
    /// The format of the texts; none without a text.
    pub spelling: Option<ValueTextFormat>,
    pub greatest: Option<i64>,
    pub misfits: Option<MismatchedValues>,
}

impl ColumnValueSummary {
    pub fn new(declared: &str) -> ColumnValueSummary {
        let proposed = Type::candidates_for_declared(declared);
        let possible = proposed.iter().copied().chain(INFERABLE_TYPES).collect();
        ColumnValueSummary { proposed, possible, ..ColumnValueSummary::default() }
    }

    pub fn add(&mut self, value: &Value, row: u64, line: u64) {
        if *value == Value::Null {
            self.has_nulls = true;
            return;
        }
        self.record_value(value);
        // Without a declaration, the first value says what kind the others should be.
        if self.proposed.is_empty() {
            self.proposed = match value {
                Value::Integer(_) | Value::Real(_) => &INFERABLE_TYPES[..3],
                Value::Text(_) => &[Type::Text],
                Value::Blob(_) | Value::Null => &[Type::Bytea],
            };
        }
        self.has_values = true;
        self.possible.retain(|ty| ty.fits(value));
        // A number or a text fits `text` or `bytea` only by changing its kind.
        let is_as_proposed = |ty: &Type| match (ty, value) {
            (Type::Text, Value::Integer(_) | Value::Real(_)) => false,
            (Type::Bytea, _) => matches!(value, Value::Blob(_)),
            _ => self.possible.contains(ty) || ty.fits(value),
        };
        if !self.proposed.iter().any(is_as_proposed) {
            self.misfits
                .get_or_insert_with(|| MismatchedValues { count: 0, first: value.describe(), row, line })
                .count += 1;
        }
    }

    /// Records the facts on which the translation of expressions depends.
    fn record_value(&mut self, value: &Value) {
        match value {
            Value::Integer(number) => (self.has_integers, self.greatest) = (true, self.greatest.max(Some(*number))),
            Value::Real(number) => {
                self.has_reals = true;
                self.has_huge_reals |= number.abs() >= i64::MAX as f64;
                self.has_infinity |= number.is_infinite();
            }
            Value::Text(bytes) => {
                let text = value.text().unwrap_or_default();
                let spelling = ValueTextFormat::detect(text);
                self.spelling = Some(self.spelling.map_or(spelling, |before| before.merge(spelling)));
                self.has_non_ascii |= !bytes.is_ascii();
                let is_shortest = text.len() == 19 || (text.len() == 26 && !text.ends_with("000000"));
                self.has_other_times |= !is_shortest || text.contains('T');
                let is_date = spelling.is_time() && strip_date(text).is_some();
                self.has_non_dates |= !is_date && !bytes.is_empty();
            }
            Value::Blob(_) => self.has_blobs = true,
            Value::Null => {}
        }
    }

    /// Whether the type is known to hold all values.
    pub fn allows(&self, ty: Type) -> bool {
        !self.has_values || self.possible.contains(&ty)
    }

    /// The best type that holds all values; none if there is neither a declaration nor a value.
    pub fn best_type(&self) -> Option<Type> {
        self.possible.first().copied().filter(|_| !self.proposed.is_empty())
    }
}

#[cfg(test)]
mod tests {
    use super::super::lex::{split_at_commas, tokenize};
    use super::*;

    #[test]
    fn a_column_has_the_declared_type_or_the_narrowest_that_loses_nothing() {
        for (declared, values, ty, misfits) in [
            ("unsigned big int", "1, NULL", Type::Bigint, 0),
            ("integer", "1, 2.5", Type::Double, 1),
            ("integer", "9007199254740993, 2.5", Type::Numeric, 1),
            ("integer", "1, 'n/a', ''", Type::Text, 2),
            ("text", "'a', x'00'", Type::Bytea, 1),
            ("blob", "x'00', 'a'", Type::Bytea, 1),
            ("", "1, 2.5", Type::Double, 0),
            ("", "'a', 1", Type::Text, 1),
            ("boolean", "0, 't'", Type::Boolean, 0),
            ("boolean", "0, 2", Type::Bigint, 1),
            ("datetime", "'2024-02-29', '2024-01-01T10:00:59.1230000'", Type::Timestamp, 0),
            ("datetime", "'2024-01-01 10:00', '2024-01-01 10:00:00 +02:00'", Type::Timestamptz, 0),
            (
                "datetime",
                "'2023-02-29', '2024-01-01 24:00', '2024-01-01 10:00:00.1234567', '2024-01-0é'",
                Type::Text,
                4,
            ),
            ("datetime", "1700000000", Type::Bigint, 1),
            ("json", "'{}', 1", Type::Json, 0),
        ] {
            let mut survey = ColumnValueSummary::new(declared);
            split_at_commas(&tokenize(values)).for_each(|value| survey.add(&Value::of(value).unwrap(), 1, 1));
            let found = (survey.best_type(), survey.misfits.map_or(0, |misfits| misfits.count));
            assert_eq!(found, (Some(ty), misfits), "{declared}: {values}");
        }
    }
}
