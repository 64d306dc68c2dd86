//! Numbers by a format.
//!
//! The digits are first rounded to the digit positions of the format. Then the format is walked position by position,
//! which decides for each whether it shows a digit, a zero, a blank or nothing, and where the sign goes.

use super::picture::{LetterCase, ordinal_ending, starts_with_lowercase};
use quorate_types::Numeric;
use quorate_types::error::{Error, Result, SqlState};
use std::borrow::Cow;

/// A pattern of a number format.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum NumberPattern {
    Nine,
    Zero,
    /// `.`, and `D`, which is the same in our locale.
    Point,
    Comma,
    Group,
    Currency,
    Minus,
    Plus,
    SignHere,
    Roman(LetterCase),
    Ordinal(LetterCase),
    Text(char),
}

/// Where `S` stands.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum SignPosition {
    Before,
    Behind,
}

/// A number format.
#[derive(Clone, Debug, Default)]
pub struct NumberFormat {
    pub(super) parts: Vec<NumberPattern>,
    /// Digit positions before the point.
    pub(super) before: usize,
    /// Digit positions after the point.
    pub(super) behind: usize,
    /// Places by which `V` moves the point.
    pub(super) shift: usize,
    pub(super) fill: bool,
    pub(super) has_point: bool,
    /// The position of the first `0` before the point.
    first_zero: Option<usize>,
    /// Digit positions up to the last `0`.
    last_zero: usize,
    pub(super) sign: Option<SignPosition>,
    /// Digit positions before `S`.
    before_sign: usize,
    pub(super) minus: bool,
    pub(super) plus: bool,
    /// `PR`: negative numbers in `<>`.
    pub(super) angles: bool,
    blank: bool,
    pub(super) roman: bool,
    shifts: bool,
    pub(super) scientific: bool,
}

/// Spellings, in both cases; the longer before the shorter that they begin with.
const PATTERN_SPELLINGS: [&str; 20] =
    ["EEEE", "FM", "MI", "PL", "PR", "RN", "SG", "SP", "TH", ",", ".", "0", "9", "B", "C", "D", "G", "L", "S", "V"];

fn format_error(message: &'static str) -> Error {
    Error::new(SqlState::SYNTAX_ERROR, message)
}

impl NumberFormat {
    pub fn parse(text: &str) -> Result<NumberFormat> {
        let mut format = NumberFormat::default();
        let mut rest = text;
        let _budget = quorate_types::budget::ValueBudget::of(8 * text.len())?;
        while let Some(first) = rest.chars().next() {
            quorate_types::interrupt::spend(4)?;
            let is_next = |name: &&str| rest.starts_with(name) || starts_with_lowercase(rest, name);
            if let Some(name) = PATTERN_SPELLINGS.into_iter().find(is_next) {
                let case = if first.is_ascii_lowercase() { LetterCase::Lower } else { LetterCase::Upper };
                rest = &rest[name.len()..];
                format.take(name, case)?;
            } else if first == '"' {
                let mut chars = rest[1..].chars();
                while let Some(c) = chars.next() {
                    match c {
                        '"' => break,
                        '\\' => format.parts.extend(chars.next().or(Some('\\')).map(NumberPattern::Text)),
                        c => format.parts.push(NumberPattern::Text(c)),
                    }
                }
                rest = chars.as_str();
            } else {
                let from = usize::from(rest.starts_with("\\\""));
                if let Some(c) = rest[from..].chars().next() {
                    format.parts.push(NumberPattern::Text(c));
                    rest = &rest[from + c.len_utf8()..];
                }
            }
        }
        Ok(format)
    }

    fn take(&mut self, name: &str, case: LetterCase) -> Result<()> {
        if self.scientific && name != "EEEE" {
            return Err(format_error("\"EEEE\" must be the last pattern used"));
        }
        match name {
            "9" | "0" => return self.add_digit_pattern(name == "0"),
            "." | "D" => {
                if self.has_point {
                    return Err(format_error("multiple decimal points"));
                }
                if self.shifts {
                    return Err(format_error("cannot use \"V\" and decimal point together"));
                }
                self.has_point = true;
                self.parts.push(NumberPattern::Point);
            }
            "," => self.parts.push(NumberPattern::Comma),
            "G" => self.parts.push(NumberPattern::Group),
            "L" => self.parts.push(NumberPattern::Currency),
            "B" => self.blank = true,
            "FM" => self.fill = true,
            "RN" => {
                self.roman = true;
                self.parts.push(NumberPattern::Roman(case));
            }
            "TH" => self.parts.push(NumberPattern::Ordinal(case)),
            "V" => {
                if self.has_point {
                    return Err(format_error("cannot use \"V\" and decimal point together"));
                }
                self.shifts = true;
            }
            "EEEE" => return self.add_exponent_pattern(),
            _ => return self.add_sign_pattern(name),
        }
        Ok(())
    }

    fn add_digit_pattern(&mut self, is_zero: bool) -> Result<()> {
        if self.angles {
            return Err(format_error(if is_zero {
                "\"0\" must be ahead of \"PR\""
            } else {
                "\"9\" must be ahead of \"PR\""
            }));
        }
        if self.shifts && !is_zero {
            self.shift += 1;
        } else if self.has_point {
            self.behind += 1;
        } else {
            if is_zero {
                self.first_zero.get_or_insert(self.before);
            }
            self.before += 1;
        }
        if is_zero {
            self.last_zero = self.before + self.behind;
        }
        self.parts.push(if is_zero { NumberPattern::Zero } else { NumberPattern::Nine });
        Ok(())
    }

    fn add_sign_pattern(&mut self, name: &str) -> Result<()> {
        let others = self.plus || self.minus || self.angles;
        match name {
            "S" => {
                if self.sign.is_some() {
                    return Err(format_error("cannot use \"S\" twice"));
                }
                if others {
                    return Err(format_error("cannot use \"S\" and \"PL\"/\"MI\"/\"SG\"/\"PR\" together"));
                }
                self.before_sign = self.before;
                self.sign = Some(if self.has_point { SignPosition::Behind } else { SignPosition::Before });
            }
            "PR" if self.sign.is_some() || others => {
                return Err(format_error("cannot use \"PR\" and \"S\"/\"PL\"/\"MI\"/\"SG\" together"));
            }
            "PR" => self.angles = true,
            "MI" | "PL" | "SG" if self.sign.is_some() => {
                return Err(format_error(match name {
                    "MI" => "cannot use \"S\" and \"MI\" together",
                    "PL" => "cannot use \"S\" and \"PL\" together",
                    _ => "cannot use \"S\" and \"SG\" together",
                }));
            }
            "MI" => {
                self.minus = true;
                self.parts.push(NumberPattern::Minus);
            }
            "PL" => {
                self.plus = true;
                self.parts.push(NumberPattern::Plus);
            }
            "SG" => {
                (self.minus, self.plus) = (true, true);
                self.parts.push(NumberPattern::SignHere);
            }
            _ => {}
        }
        Ok(())
    }

    fn add_exponent_pattern(&mut self) -> Result<()> {
        if self.scientific {
            return Err(format_error("cannot use \"EEEE\" twice"));
        }
        let others = self.fill || self.sign.is_some() || self.angles || self.minus || self.plus;
        if others || self.blank || self.roman || self.shifts {
            return Err(format_error("\"EEEE\" is incompatible with other formats")
                .with_detail("\"EEEE\" may only be used together with digit and decimal point patterns."));
        }
        self.scientific = true;
        Ok(())
    }
}

/// A number to be shown, by the type that it has: they round and overflow in their own ways.
#[derive(Clone, Debug)]
pub enum NumberToFormat {
    /// integers and numeric
    Exact(Numeric),
    /// real and double precision, with the decimal digits that the type keeps for sure
    Float(f64, usize),
}

/// `to_char(number, format)`
pub fn number_to_char(number: &NumberToFormat, format: &NumberFormat) -> Result<String> {
    if format.roman {
        return format_roman(number, format);
    }
    if format.scientific {
        return format_scientific(number, format);
    }
    // Few calls change the number of digits, so the format is copied only for those.
    let mut format = Cow::Borrowed(format);
    if format.shift > 0 {
        format.to_mut().before += format.shift;
    }
    let text = match number {
        NumberToFormat::Exact(number) => {
            let moved = if format.shift == 0 {
                number.clone()
            } else {
                number.mul(&Numeric::from(10i64).power(&Numeric::from(format.shift as i64))?)?
            };
            moved.round(format.behind as i32)?.to_string()
        }
        NumberToFormat::Float(number, kept) => {
            let moved = number * 10f64.powi(format.shift as i32);
            let whole = if moved.is_finite() { format!("{:.0}", moved.abs()).len() } else { 8 };
            // No more digits than the type has.
            if format.behind > kept.saturating_sub(whole) {
                format.to_mut().behind = kept.saturating_sub(whole);
            }
            match moved {
                moved if moved.is_nan() => "NaN".to_string(),
                moved if moved.is_infinite() => if moved > 0.0 { "Infinity" } else { "-Infinity" }.to_string(),
                moved => format!("{moved:.*}", format.behind),
            }
        }
    };
    let (negative, digits) = text.strip_prefix('-').map_or((false, text.as_str()), |digits| (true, digits));
    let length = digits.find('.').unwrap_or(digits.len());
    let digits = if length > format.before {
        Cow::Owned(format!("{}.{}", "#".repeat(format.before), "#".repeat(format.behind)))
    } else {
        Cow::Borrowed(digits)
    };
    Ok(NumberWriter::new(&format, digits.as_bytes(), format.before.saturating_sub(length), negative).run())
}

fn as_f64(number: &NumberToFormat) -> f64 {
    match number {
        NumberToFormat::Exact(number) => number.to_f64(),
        NumberToFormat::Float(number, _) => *number,
    }
}

/// `1.23e+04`
fn format_scientific(number: &NumberToFormat, format: &NumberFormat) -> Result<String> {
    let float = as_f64(number);
    if !float.is_finite() {
        return Ok(format!(" {}.{}", "#".repeat(format.before), "#".repeat(format.behind + 4)));
    }
    let text = match number {
        NumberToFormat::Exact(number) => format_numeric_scientific(number, format.behind)?,
        NumberToFormat::Float(number, _) => {
            let text = format!("{number:.*e}", format.behind);
            let (mantissa, exponent) = text.split_once('e').unwrap_or((&text, "0"));
            with_exponent(mantissa, exponent.parse().unwrap_or(0))
        }
    };
    Ok(if text.starts_with('-') { text } else { format!(" {text}") })
}

fn with_exponent(mantissa: &str, exponent: i32) -> String {
    format!("{mantissa}e{}{:02}", if exponent < 0 { '-' } else { '+' }, exponent.abs())
}

/// The digits of a numeric are exact, however many there are. A first digit that rounds up to 10 stays so: `10.0e+00`.
fn format_numeric_scientific(number: &Numeric, behind: usize) -> Result<String> {
    let text = number.abs().to_string();
    let (whole, fraction) = text.split_once('.').unwrap_or((&text, ""));
    let digits = format!("{whole}{fraction}");
    let first = digits.find(|digit| digit != '0');
    let exponent = first.map_or(0, |first| whole.len() as i32 - 1 - first as i32);
    let digits = digits.get(first.unwrap_or(0)..).unwrap_or("0");
    let mantissa: Numeric = format!("{}.{}0", &digits[..1], &digits[1..]).parse()?;
    let sign = if number.signum() < 0 { "-" } else { "" };
    Ok(with_exponent(&format!("{sign}{}", mantissa.round(behind as i32)?), exponent))
}

fn format_roman(number: &NumberToFormat, format: &NumberFormat) -> Result<String> {
    const ROMAN_NUMERALS: [(u32, &str); 13] = [
        (1000, "M"),
        (900, "CM"),
        (500, "D"),
        (400, "CD"),
        (100, "C"),
        (90, "XC"),
        (50, "L"),
        (40, "XL"),
        (10, "X"),
        (9, "IX"),
        (5, "V"),
        (4, "IV"),
        (1, "I"),
    ];
    let rounded = match number {
        NumberToFormat::Exact(number) => number.round(0)?.to_f64(),
        NumberToFormat::Float(number, _) => number.round_ties_even(),
    };
    let mut text = String::new();
    if (1.0..4000.0).contains(&rounded) {
        let mut rest = rounded as u32;
        for (value, numeral) in ROMAN_NUMERALS {
            while rest >= value {
                text.push_str(numeral);
                rest -= value;
            }
        }
    } else {
        text = "#".repeat(15);
    }
    let mut out = String::new();
    for part in &format.parts {
        match part {
            NumberPattern::Roman(case) => {
                let text = if *case == LetterCase::Lower { text.to_lowercase() } else { text.clone() };
                out.push_str(&if format.fill { text } else { format!("{text:>15}") });
            }
            NumberPattern::Text(c) => out.push(*c),
            _ => {}
        }
    }
    Ok(out)
}

/// The walk over the positions of a format.
struct NumberWriter<'a> {
    format: &'a NumberFormat,
    digits: &'a [u8],
    /// The next digit.
    next: usize,
    /// Positions before the first digit.
    blanks: usize,
    negative: bool,
    sign: Option<SignPosition>,
    sign_written: bool,
    angles: bool,
    /// The last character that counts with `FM`. Zeros after it are left out.
    last: Option<usize>,
    /// The current position in the format, and how many there are.
    place: usize,
    places: usize,
    /// A digit was written, so that separators show.
    inside: bool,
    out: String,
}

impl<'a> NumberWriter<'a> {
    fn new(format: &'a NumberFormat, digits: &'a [u8], blanks: usize, negative: bool) -> NumberWriter<'a> {
        let has_own_place = format.plus || format.minus;
        let angles = format.angles && (negative || !format.fill);
        let sign_written = if has_own_place { format.minus } else { !negative && format.fill && format.sign.is_none() };
        let sign = match format.sign {
            Some(SignPosition::Before) if format.before == format.before_sign && !has_own_place => {
                Some(SignPosition::Behind)
            }
            other => other,
        };
        let last = if format.fill && format.has_point { last_significant_digit(digits, format, blanks) } else { None };
        let places = (format.before + format.behind + usize::from(!sign_written && blanks == 0)).saturating_sub(1);
        NumberWriter {
            format,
            digits,
            next: 0,
            blanks,
            negative,
            sign,
            sign_written,
            angles,
            last,
            place: 0,
            places,
            inside: false,
            out: String::with_capacity(format.parts.len() + 1),
        }
    }

    fn run(mut self) -> String {
        for part in &self.format.parts {
            let fill = self.format.fill;
            match part {
                NumberPattern::Nine | NumberPattern::Zero | NumberPattern::Point => self.write_position(*part),
                NumberPattern::Comma | NumberPattern::Group if self.inside => self.out.push(','),
                NumberPattern::Comma | NumberPattern::Group if fill => {}
                NumberPattern::Comma | NumberPattern::Group | NumberPattern::Currency => self.out.push(' '),
                NumberPattern::Minus if self.negative => self.out.push('-'),
                NumberPattern::Plus if !self.negative => self.out.push('+'),
                NumberPattern::Minus | NumberPattern::Plus if fill => {}
                NumberPattern::Minus | NumberPattern::Plus => self.out.push(' '),
                NumberPattern::SignHere => self.out.push(if self.negative { '-' } else { '+' }),
                NumberPattern::Ordinal(case) => {
                    if self.digits.first() != Some(&b'#') && !self.negative && !self.format.has_point {
                        let digits = std::str::from_utf8(self.digits).unwrap_or("");
                        self.out.push_str(ordinal_ending(digits, *case));
                    }
                }
                NumberPattern::Text(c) => self.out.push(*c),
                NumberPattern::Roman(_) => {}
            }
        }
        self.out
    }

    /// Whether the zero before a point is left out, as in ` .1`.
    fn is_lone_zero(&self) -> bool {
        self.format.first_zero.is_none()
            && self.next == 0
            && self.digits.first() == Some(&b'0')
            && self.format.behind != 0
    }

    fn ends_with_point(&self) -> bool {
        self.last.is_some_and(|last| self.digits.get(last) == Some(&b'.'))
    }

    fn write_position(&mut self, part: NumberPattern) {
        self.inside = false;
        let zero_due = self.format.first_zero.is_some_and(|first| first <= self.place);
        if !self.sign_written
            && (self.place >= self.blanks || self.format.first_zero == Some(self.place))
            && (!self.is_lone_zero() || self.ends_with_point())
        {
            self.write_sign();
        }
        if self.place < self.blanks {
            if zero_due {
                self.out.push('0');
                self.inside = true;
            } else if !self.format.fill {
                self.out.push(' ');
            }
        } else {
            self.write_digit(part);
        }
        let mut end = self.places + usize::from(self.blanks > 0) + usize::from(self.format.has_point);
        if self.last == Some(self.next) {
            end = self.place;
        }
        if self.place + 1 == end {
            if self.sign_written && self.angles {
                self.out.push(if self.negative { '>' } else { ' ' });
            } else if self.sign == Some(SignPosition::Behind) {
                self.out.push(if self.negative { '-' } else { '+' });
            }
        }
        self.place += 1;
    }

    fn write_sign(&mut self) {
        match self.sign {
            Some(SignPosition::Before) => self.out.push(if self.negative { '-' } else { '+' }),
            Some(SignPosition::Behind) => return,
            None if self.angles => self.out.push(if self.negative { '<' } else { ' ' }),
            None if self.negative => self.out.push('-'),
            None if !self.format.fill => self.out.push(' '),
            None => {}
        }
        self.sign_written = true;
    }

    fn write_digit(&mut self, part: NumberPattern) {
        let digit = self.digits.get(self.next).copied();
        if digit == Some(b'.') {
            if self.format.fill || !self.ends_with_point() {
                self.out.push('.');
            }
        } else if self.last.is_some_and(|last| self.next > last) && part != NumberPattern::Zero {
            // A zero that `FM` leaves out.
        } else if self.is_lone_zero() {
            if !self.format.fill {
                self.out.push(' ');
            } else if self.ends_with_point() {
                self.out.push('0');
            }
        } else if let Some(digit) = digit {
            self.out.push(char::from(digit));
            self.inside = true;
        }
        if digit.is_some() {
            self.next += 1;
        }
    }
}

/// The last non-zero digit after the point, or the point. A `0` in the format keeps more.
fn last_significant_digit(digits: &[u8], format: &NumberFormat, blanks: usize) -> Option<usize> {
    let point = digits.iter().position(|digit| *digit == b'.')?;
    let last = digits.iter().rposition(|digit| *digit != b'0').map_or(point, |last| last.max(point));
    if format.last_zero > blanks {
        let kept = (digits.len() - 1).min(format.last_zero - blanks);
        return Some(last.max(kept));
    }
    Some(last)
}
