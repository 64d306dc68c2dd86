//! A format of dates, cut into nodes.
//!
//! ```text
//!  FMDDth "of" Month  ─►  Field{dd, fill, th}  Space  Text(o) Text(f)  Space  Field{month}
//! ```

use quorate_types::budget::ValueBudget;
use quorate_types::error::Result;
use quorate_types::interrupt;

/// The meaning of a pattern. For names, the case is stored separately.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DatePattern {
    /// AD, BC; with points.
    Era(bool),
    /// AM, PM; with points.
    Half(bool),
    Century,
    Day,
    DayShort,
    DayOfYear,
    DayOfMonth,
    DayOfWeek,
    /// FF1 to FF6.
    Fraction(u8),
    /// FX: the text has exactly the form of the format.
    Exact,
    Hour24,
    Hour12,
    IsoDayOfYear,
    IsoDay,
    IsoWeek,
    /// IYYY to I, with its digits.
    IsoYear(u8),
    Julian,
    Minute,
    Month,
    MonthName,
    MonthShort,
    Milliseconds,
    Offset,
    Quarter,
    RomanMonth,
    SecondsOfDay,
    Second,
    ZoneHours,
    ZoneMinutes,
    Zone,
    Microseconds,
    Week,
    WeekOfMonth,
    /// Y,YYY
    YearWithComma,
    /// YYYY to Y, with its digits.
    Year(u8),
}

/// The case in which a name is written.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LetterCase {
    Upper,
    Title,
    Lower,
}

/// Spellings, the longer before the shorter that they begin with. All but those of names exist in lower case as well.
const PATTERNS: [(&str, DatePattern); 58] = [
    ("A.D.", DatePattern::Era(true)),
    ("A.M.", DatePattern::Half(true)),
    ("AD", DatePattern::Era(false)),
    ("AM", DatePattern::Half(false)),
    ("B.C.", DatePattern::Era(true)),
    ("BC", DatePattern::Era(false)),
    ("CC", DatePattern::Century),
    ("DAY", DatePattern::Day),
    ("DDD", DatePattern::DayOfYear),
    ("DD", DatePattern::DayOfMonth),
    ("DY", DatePattern::DayShort),
    ("Day", DatePattern::Day),
    ("Dy", DatePattern::DayShort),
    ("D", DatePattern::DayOfWeek),
    ("FF1", DatePattern::Fraction(1)),
    ("FF2", DatePattern::Fraction(2)),
    ("FF3", DatePattern::Fraction(3)),
    ("FF4", DatePattern::Fraction(4)),
    ("FF5", DatePattern::Fraction(5)),
    ("FF6", DatePattern::Fraction(6)),
    ("FX", DatePattern::Exact),
    ("HH24", DatePattern::Hour24),
    ("HH12", DatePattern::Hour12),
    ("HH", DatePattern::Hour12),
    ("IDDD", DatePattern::IsoDayOfYear),
    ("ID", DatePattern::IsoDay),
    ("IW", DatePattern::IsoWeek),
    ("IYYY", DatePattern::IsoYear(4)),
    ("IYY", DatePattern::IsoYear(3)),
    ("IY", DatePattern::IsoYear(2)),
    ("I", DatePattern::IsoYear(1)),
    ("J", DatePattern::Julian),
    ("MI", DatePattern::Minute),
    ("MM", DatePattern::Month),
    ("MONTH", DatePattern::MonthName),
    ("MON", DatePattern::MonthShort),
    ("MS", DatePattern::Milliseconds),
    ("Month", DatePattern::MonthName),
    ("Mon", DatePattern::MonthShort),
    ("OF", DatePattern::Offset),
    ("P.M.", DatePattern::Half(true)),
    ("PM", DatePattern::Half(false)),
    ("Q", DatePattern::Quarter),
    ("RM", DatePattern::RomanMonth),
    ("SSSSS", DatePattern::SecondsOfDay),
    ("SSSS", DatePattern::SecondsOfDay),
    ("SS", DatePattern::Second),
    ("TZH", DatePattern::ZoneHours),
    ("TZM", DatePattern::ZoneMinutes),
    ("TZ", DatePattern::Zone),
    ("US", DatePattern::Microseconds),
    ("WW", DatePattern::Week),
    ("W", DatePattern::WeekOfMonth),
    ("Y,YYY", DatePattern::YearWithComma),
    ("YYYY", DatePattern::Year(4)),
    ("YYY", DatePattern::Year(3)),
    ("YY", DatePattern::Year(2)),
    ("Y", DatePattern::Year(1)),
];

/// A pattern with its prefix and suffix.
#[derive(Clone, Copy, Debug)]
pub struct FormatField {
    pub pattern: DatePattern,
    pub case: LetterCase,
    /// As written, for messages.
    pub name: &'static str,
    /// FM: without padding.
    pub fill: bool,
    /// TM: the name in the session's language, without padding.
    pub local: bool,
    /// TH or th: an ordinal, in upper case or not.
    pub ordinal: Option<LetterCase>,
}

/// A piece of a format.
#[derive(Clone, Copy, Debug)]
pub enum FormatNode {
    Field(FormatField),
    /// A blank.
    Space(char),
    /// A mark that is neither letter nor digit.
    Separator(char),
    /// Other text.
    Text(char),
}

/// A format of dates.
#[derive(Debug)]
pub struct DateFormat {
    pub(super) nodes: Vec<FormatNode>,
}

impl DateFormat {
    pub fn parse(text: &str) -> Result<DateFormat> {
        parse_format_nodes(text).map(|nodes| DateFormat { nodes })
    }
}

/// Cuts a format into nodes.
fn parse_format_nodes(format: &str) -> Result<Vec<FormatNode>> {
    let _budget = ValueBudget::of(format.len() * size_of::<FormatNode>())?;
    let mut nodes = Vec::new();
    let mut rest = format;
    while !rest.is_empty() {
        interrupt::spend(16)?;
        let (mut fill, mut local) = (false, false);
        if let Some(after) = rest.strip_prefix("FM").or_else(|| rest.strip_prefix("fm")) {
            (fill, rest) = (true, after);
        } else if let Some(after) = rest.strip_prefix("TM").or_else(|| rest.strip_prefix("tm")) {
            (local, rest) = (true, after);
        }
        if let Some((name, pattern, case)) = pattern_at(rest) {
            rest = &rest[name.len()..];
            let mut ordinal = None;
            for (suffix, meaning) in [("TH", Some(LetterCase::Upper)), ("th", Some(LetterCase::Lower)), ("SP", None)] {
                if let Some(after) = rest.strip_prefix(suffix) {
                    (ordinal, rest) = (meaning, after);
                    break;
                }
            }
            nodes.push(FormatNode::Field(FormatField { pattern, case, name, fill, local, ordinal }));
        } else if let Some(quoted) = rest.strip_prefix('"') {
            rest = take_quoted_text(quoted, &mut nodes);
        } else {
            // Outside quotes, a backslash takes away the meaning of a quote only.
            let from = if rest.starts_with("\\\"") { 1 } else { 0 };
            if let Some(c) = rest[from..].chars().next() {
                nodes.push(literal(c));
                rest = &rest[from + c.len_utf8()..];
            }
        }
    }
    Ok(nodes)
}

/// Text up to the closing quote, which may be missing; returns what follows.
fn take_quoted_text<'a>(text: &'a str, nodes: &mut Vec<FormatNode>) -> &'a str {
    let mut chars = text.chars();
    while let Some(c) = chars.next() {
        match c {
            '"' => break,
            '\\' => nodes.extend(chars.next().or(Some('\\')).map(FormatNode::Text)),
            c => nodes.push(FormatNode::Text(c)),
        }
    }
    chars.as_str()
}

fn literal(c: char) -> FormatNode {
    match c {
        c if c.is_ascii_whitespace() => FormatNode::Space(c),
        c if c.is_ascii_punctuation() => FormatNode::Separator(c),
        c => FormatNode::Text(c),
    }
}

fn pattern_at(text: &str) -> Option<(&'static str, DatePattern, LetterCase)> {
    let first = text.bytes().next().filter(u8::is_ascii_alphabetic)?;
    let mut candidates = PATTERNS.iter().filter(|(name, _)| name.as_bytes()[0] == first.to_ascii_uppercase());
    if first.is_ascii_lowercase() {
        let (name, pattern) = candidates.find(|(name, _)| starts_with_lowercase(text, name))?;
        return Some((name, *pattern, LetterCase::Lower));
    }
    let (name, pattern) = candidates.find(|(name, _)| text.starts_with(name))?;
    let is_title = name.as_bytes().get(1).is_some_and(u8::is_ascii_lowercase);
    Some((name, *pattern, if is_title { LetterCase::Title } else { LetterCase::Upper }))
}

/// Whether a text begins with a name in lower case.
pub(super) fn starts_with_lowercase(text: &str, name: &str) -> bool {
    text.bytes().take(name.len()).eq(name.bytes().map(|byte| byte.to_ascii_lowercase()))
}

impl DatePattern {
    /// Whether its text is made of digits, so that a number before it must end by its length.
    pub fn is_digits(self) -> bool {
        !matches!(
            self,
            DatePattern::Era(_)
                | DatePattern::Half(_)
                | DatePattern::Day
                | DatePattern::DayShort
                | DatePattern::Exact
                | DatePattern::MonthName
                | DatePattern::MonthShort
                | DatePattern::Offset
                | DatePattern::RomanMonth
                | DatePattern::ZoneHours
                | DatePattern::Zone
        )
    }
}

/// Appends the ending of an ordinal to a number: `2nd`, `11th`.
pub fn ordinal_ending(number: &str, case: LetterCase) -> &'static str {
    let bytes = number.as_bytes();
    let last = bytes.last().copied().unwrap_or(b'0');
    let is_teen = bytes.len() > 1 && bytes[bytes.len() - 2] == b'1';
    match (if is_teen { b'0' } else { last }, case == LetterCase::Upper) {
        (b'1', true) => "ST",
        (b'2', true) => "ND",
        (b'3', true) => "RD",
        (_, true) => "TH",
        (b'1', false) => "st",
        (b'2', false) => "nd",
        (b'3', false) => "rd",
        (_, false) => "th",
    }
}
