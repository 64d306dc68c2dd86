//! Cuts the text of a date, time or interval into fields, by PostgreSQL's rules; what they mean is decided by `parse` and
//! `interval_text`.
//!
//! ```text
//!  "Mon Jan 8, 1999 04:05:06.5 PST"  ─►  Word(Mon) Word(Jan) Number(8) Number(1999) Time(04:05:06.5) Word(PST)
//!  "2024-02-29T12:30+02"             ─►  Date(2024-02-29) Word(T) Time(12:30) Signed(+, 02)
//!  "08:30 GMT+3"                     ─►  Time(08:30) Date(GMT+3)
//! ```

/// The lexical kind of a field.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum FieldKind {
    /// Digits, perhaps with a fraction.
    Number,
    Word,
    /// Parts with `-`, `/` or `.` between them: a date, or the name of a zone.
    Date,
    /// Digits and colons, perhaps with a fraction.
    Time,
    /// Digits after a sign: an offset from UTC, or a part of an interval.
    Signed,
    /// Letters after a sign.
    SignedWord,
}

/// One piece of a text.
#[derive(Clone, Copy, Debug)]
pub(super) struct DateField<'a> {
    pub(super) kind: FieldKind,
    /// The sign in front, for the signed kinds.
    pub(super) negative: bool,
    /// Without the sign.
    pub(super) text: &'a str,
}

/// More fields than any date has.
const MAX_FIELDS: usize = 25;

/// Words that are no zone when a digit or a plus follows at once.
const NON_ZONE_KEYWORDS: [&str; 60] = [
    "ad",
    "allballs",
    "am",
    "apr",
    "april",
    "at",
    "aug",
    "august",
    "bc",
    "d",
    "dec",
    "december",
    "dow",
    "doy",
    "dst",
    "epoch",
    "feb",
    "february",
    "fri",
    "friday",
    "h",
    "infinity",
    "isodow",
    "isoyear",
    "j",
    "jan",
    "january",
    "jd",
    "jul",
    "julian",
    "july",
    "jun",
    "june",
    "m",
    "mar",
    "march",
    "may",
    "mm",
    "mon",
    "monday",
    "nov",
    "november",
    "now",
    "oct",
    "october",
    "on",
    "pm",
    "s",
    "sat",
    "saturday",
    "sep",
    "sept",
    "september",
    "sun",
    "sunday",
    "t",
    "thu",
    "today",
    "tomorrow",
    "y",
];

pub(super) fn is_blank(byte: u8) -> bool {
    byte.is_ascii_whitespace() || byte == 0x0b
}

fn run(bytes: &[u8], accept: impl Fn(u8) -> bool) -> usize {
    bytes.iter().take_while(|byte| accept(**byte)).count()
}

/// The fields of `text`; `None` if it holds other characters or too many fields.
pub(super) fn scan(text: &str) -> Option<Vec<DateField<'_>>> {
    let bytes = text.as_bytes();
    let mut fields = Vec::with_capacity(4);
    let mut at = 0;
    while at < bytes.len() {
        let first = bytes[at];
        if is_blank(first) {
            at += 1;
            continue;
        }
        if fields.len() >= MAX_FIELDS {
            return None;
        }
        let mut negative = false;
        let (kind, length) = match first {
            b'0'..=b'9' => scan_number(&bytes[at..]),
            b'.' => (FieldKind::Number, 1 + run(&bytes[at + 1..], |byte| byte.is_ascii_digit())),
            _ if first.is_ascii_alphabetic() => scan_word(&text[at..]),
            b'+' | b'-' => {
                negative = first == b'-';
                at += 1;
                at += run(&bytes[at..], is_blank);
                scan_signed_field(&bytes[at..])?
            }
            // Other marks only separate.
            _ if first.is_ascii_punctuation() => {
                at += 1;
                continue;
            }
            _ => return None,
        };
        fields.push(DateField { kind, negative, text: &text[at..at + length] });
        at += length;
    }
    Some(fields)
}

fn scan_number(bytes: &[u8]) -> (FieldKind, usize) {
    let digit = |byte: u8| byte.is_ascii_digit();
    let digits = run(bytes, digit);
    match bytes.get(digits) {
        Some(b':') => (FieldKind::Time, run(bytes, |byte| digit(byte) || matches!(byte, b':' | b'.'))),
        Some(&mark @ (b'-' | b'/' | b'.')) => {
            let second = digits + 1;
            if !bytes.get(second).copied().is_some_and(digit) {
                // The month may be a word.
                return (
                    FieldKind::Date,
                    second + run(&bytes[second..], |byte| byte.is_ascii_alphanumeric() || byte == mark),
                );
            }
            let end = second + run(&bytes[second..], digit);
            if bytes.get(end) == Some(&mark) {
                return (FieldKind::Date, end + run(&bytes[end..], |byte| digit(byte) || byte == mark));
            }
            (if mark == b'.' { FieldKind::Number } else { FieldKind::Date }, end)
        }
        _ => (FieldKind::Number, digits),
    }
}

/// A word, or the name of a zone with marks and digits in it.
fn scan_word(text: &str) -> (FieldKind, usize) {
    let bytes = text.as_bytes();
    let letters = run(bytes, |byte| byte.is_ascii_alphabetic());
    let goes_on = match bytes.get(letters) {
        Some(b'-' | b'/' | b'.') => true,
        Some(byte) if *byte == b'+' || byte.is_ascii_digit() => {
            !NON_ZONE_KEYWORDS.iter().any(|keyword| keyword.eq_ignore_ascii_case(&text[..letters]))
        }
        _ => false,
    };
    if !goes_on {
        return (FieldKind::Word, letters);
    }
    let inside = |byte: u8| byte.is_ascii_alphanumeric() || matches!(byte, b'+' | b'-' | b'/' | b'_' | b'.' | b':');
    (FieldKind::Date, run(bytes, inside))
}

fn scan_signed_field(bytes: &[u8]) -> Option<(FieldKind, usize)> {
    match bytes.first()? {
        first if first.is_ascii_digit() => {
            let inside = |byte: u8| byte.is_ascii_digit() || matches!(byte, b':' | b'.' | b'-');
            Some((FieldKind::Signed, run(bytes, inside)))
        }
        first if first.is_ascii_alphabetic() => {
            Some((FieldKind::SignedWord, run(bytes, |byte| byte.is_ascii_alphabetic())))
        }
        _ => None,
    }
}
