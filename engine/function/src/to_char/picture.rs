//! A format of dates, cut into nodes.
//!
//! ```text
//!  FMDDth "of" Month  ─►  Field{dd, fill, th}  Space  Text(o) Text(f)  Space  Field{month}
//! ```

use quorate_types::budget::Budget;
use quorate_types::error::Result;
use quorate_types::interrupt;

/// The meaning of a pattern. For names, the case is stored separately.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Pattern {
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
pub enum Case {
    Upper,
    Title,
    Lower,
}

/// Spellings, the longer before the shorter that they begin with. All but those of names exist in lower case as well.
const PATTERNS: [(&str, Pattern); 58] = [
    ("A.D.", Pattern::Era(true)),
    ("A.M.", Pattern::Half(true)),
    ("AD", Pattern::Era(false)),
    ("AM", Pattern::Half(false)),
    ("B.C.", Pattern::Era(true)),
    ("BC", Pattern::Era(false)),
    ("CC", Pattern::Century),
    ("DAY", Pattern::Day),
    ("DDD", Pattern::DayOfYear),
    ("DD", Pattern::DayOfMonth),
    ("DY", Pattern::DayShort),
    ("Day", Pattern::Day),
    ("Dy", Pattern::DayShort),
    ("D", Pattern::DayOfWeek),
    ("FF1", Pattern::Fraction(1)),
    ("FF2", Pattern::Fraction(2)),
    ("FF3", Pattern::Fraction(3)),
    ("FF4", Pattern::Fraction(4)),
    ("FF5", Pattern::Fraction(5)),
    ("FF6", Pattern::Fraction(6)),
    ("FX", Pattern::Exact),
    ("HH24", Pattern::Hour24),
    ("HH12", Pattern::Hour12),
    ("HH", Pattern::Hour12),
    ("IDDD", Pattern::IsoDayOfYear),
    ("ID", Pattern::IsoDay),
    ("IW", Pattern::IsoWeek),
    ("IYYY", Pattern::IsoYear(4)),
    ("IYY", Pattern::IsoYear(3)),
    ("IY", Pattern::IsoYear(2)),
    ("I", Pattern::IsoYear(1)),
    ("J", Pattern::Julian),
    ("MI", Pattern::Minute),
    ("MM", Pattern::Month),
    ("MONTH", Pattern::MonthName),
    ("MON", Pattern::MonthShort),
    ("MS", Pattern::Milliseconds),
    ("Month", Pattern::MonthName),
    ("Mon", Pattern::MonthShort),
    ("OF", Pattern::Offset),
    ("P.M.", Pattern::Half(true)),
    ("PM", Pattern::Half(false)),
    ("Q", Pattern::Quarter),
    ("RM", Pattern::RomanMonth),
    ("SSSSS", Pattern::SecondsOfDay),
    ("SSSS", Pattern::SecondsOfDay),
    ("SS", Pattern::Second),
    ("TZH", Pattern::ZoneHours),
    ("TZM", Pattern::ZoneMinutes),
    ("TZ", Pattern::Zone),
    ("US", Pattern::Microseconds),
    ("WW", Pattern::Week),
    ("W", Pattern::WeekOfMonth),
    ("Y,YYY", Pattern::YearWithComma),
    ("YYYY", Pattern::Year(4)),
    ("YYY", Pattern::Year(3)),
    ("YY", Pattern::Year(2)),
    ("Y", Pattern::Year(1)),
];

/// A pattern with its prefix and suffix.
#[derive(Clone, Copy, Debug)]
pub struct Field {
    pub pattern: Pattern,
    pub case: Case,
    /// As written, for messages.
    pub name: &'static str,
    /// FM: without padding.
    pub fill: bool,
    /// TM: the name in the session's language, without padding.
    pub local: bool,
    /// TH or th: an ordinal, in upper case or not.
    pub ordinal: Option<Case>,
}

/// A piece of a format.
#[derive(Clone, Copy, Debug)]
pub enum Node {
    Field(Field),
    /// A blank.
    Space(char),
    /// A mark that is neither letter nor digit.
    Separator(char),
    /// Other text.
    Text(char),
}

/// Cuts a format into nodes.
pub fn nodes(format: &str) -> Result<Vec<Node>> {
    let _budget = Budget::of(format.len() * size_of::<Node>())?;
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
            for (suffix, meaning) in [("TH", Some(Case::Upper)), ("th", Some(Case::Lower)), ("SP", None)] {
                if let Some(after) = rest.strip_prefix(suffix) {
                    (ordinal, rest) = (meaning, after);
                    break;
                }
            }
            nodes.push(Node::Field(Field { pattern, case, name, fill, local, ordinal }));
        } else if let Some(quoted) = rest.strip_prefix('"') {
            rest = quoted_text(quoted, &mut nodes);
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
fn quoted_text<'a>(text: &'a str, nodes: &mut Vec<Node>) -> &'a str {
    let mut chars = text.chars();
    while let Some(c) = chars.next() {
        match c {
            '"' => break,
            '\\' => nodes.extend(chars.next().or(Some('\\')).map(Node::Text)),
            c => nodes.push(Node::Text(c)),
        }
    }
    chars.as_str()
}

fn literal(c: char) -> Node {
    match c {
        c if c.is_ascii_whitespace() => Node::Space(c),
        c if c.is_ascii_punctuation() => Node::Separator(c),
        c => Node::Text(c),
    }
}

fn pattern_at(text: &str) -> Option<(&'static str, Pattern, Case)> {
    let found = PATTERNS.iter().find(|(name, _)| text.starts_with(name));
    if let Some((name, pattern)) = found {
        let is_title = name.len() > 1 && name.as_bytes()[1].is_ascii_lowercase();
        return Some((name, *pattern, if is_title { Case::Title } else { Case::Upper }));
    }
    let lower = |name: &&str| text.get(..name.len()).is_some_and(|head| *head == name.to_ascii_lowercase());
    let (name, pattern) = PATTERNS.iter().find(|(name, _)| lower(name))?;
    Some((name, *pattern, Case::Lower))
}

impl Pattern {
    /// Whether its text is made of digits, so that a number before it must end by its length.
    pub fn is_digits(self) -> bool {
        !matches!(
            self,
            Pattern::Era(_)
                | Pattern::Half(_)
                | Pattern::Day
                | Pattern::DayShort
                | Pattern::Exact
                | Pattern::MonthName
                | Pattern::MonthShort
                | Pattern::Offset
                | Pattern::RomanMonth
                | Pattern::ZoneHours
                | Pattern::Zone
        )
    }
}

/// Appends the ending of an ordinal to a number: `2nd`, `11th`.
pub fn ordinal_ending(number: &str, case: Case) -> &'static str {
    let bytes = number.as_bytes();
    let last = bytes.last().copied().unwrap_or(b'0');
    let is_teen = bytes.len() > 1 && bytes[bytes.len() - 2] == b'1';
    match (if is_teen { b'0' } else { last }, case == Case::Upper) {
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
