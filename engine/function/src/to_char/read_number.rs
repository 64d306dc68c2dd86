//! `to_number`: reads a text by a number format. Parts of the format that the text lacks are skipped, as in PostgreSQL.

use super::number::{NumberFormat, NumberPattern, SignPosition};
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{CastKind, Numeric, Type, TypeContext, Value, cast};

struct NumberReader<'a> {
    format: &'a NumberFormat,
    text: &'a str,
    sign: Option<char>,
    digits: String,
    /// Digits read before and after the point.
    before: usize,
    behind: usize,
    after_point: bool,
}

/// `to_number(text, format)`
pub fn to_number(text: &str, format: &NumberFormat, types: &TypeContext) -> Result<Value> {
    for (is_used, name) in [(format.scientific, "EEEE"), (format.roman, "RN")] {
        if is_used {
            return Err(Error::new(SqlState::FEATURE_NOT_SUPPORTED, format!("\"{name}\" not supported for input")));
        }
    }
    let mut reader =
        NumberReader { format, text, sign: None, digits: String::new(), before: 0, behind: 0, after_point: false };
    reader.run();
    let digits = reader.digits.trim_end_matches('.');
    let parsed: Result<Numeric> = reader.sign.map_or_else(|| digits.parse(), |sign| format!("{sign}{digits}").parse());
    let number = parsed.map_err(|_| {
        let message = format!("invalid input syntax for type numeric: \"{}{digits}\"", reader.sign.unwrap_or(' '));
        Error::new(SqlState::INVALID_TEXT_REPRESENTATION, message)
    })?;
    let precision = format.before + format.shift + reader.behind;
    let ty = Type::Numeric(Some((precision.clamp(1, 1000) as u16, reader.behind as i16)));
    let number = cast(&Value::Numeric(number), &Type::NUMERIC, &ty, CastKind::Explicit, types)?;
    match number {
        Value::Numeric(number) if format.shift > 0 => {
            let factor = Numeric::from(10i64).power(&Numeric::from(-(format.shift as i64)))?;
            Ok(Value::Numeric(number.mul(&factor)?))
        }
        number => Ok(number),
    }
}

impl NumberReader<'_> {
    fn first(&self) -> Option<char> {
        self.text.chars().next()
    }

    fn skip(&mut self) {
        let mut chars = self.text.chars();
        chars.next();
        self.text = chars.as_str();
    }

    /// Skips up to `count` characters that are not part of a number.
    fn skip_non_numeric(&mut self, count: usize) {
        for _ in 0..count {
            if self.first().is_none_or(|c| "0123456789.,+-".contains(c)) {
                return;
            }
            self.skip();
        }
    }

    fn take_sign(&mut self, allowed: &[char]) -> bool {
        match self.first().filter(|c| allowed.contains(c)) {
            Some(sign) => {
                self.sign = Some(sign);
                self.skip();
                true
            }
            None => false,
        }
    }

    fn run(&mut self) {
        let format = self.format;
        for part in &format.parts {
            if self.text.is_empty() {
                return;
            }
            match part {
                NumberPattern::Nine | NumberPattern::Zero | NumberPattern::Point => self.read_position(*part),
                NumberPattern::Comma | NumberPattern::Group => {
                    if !format.fill && self.first() == Some(',') {
                        self.skip();
                    }
                }
                NumberPattern::Currency => self.skip_non_numeric(1),
                NumberPattern::Ordinal(_) if format.has_point => {}
                NumberPattern::Ordinal(_) => self.skip_non_numeric(2),
                NumberPattern::Minus => {
                    if !self.take_sign(&['-']) {
                        self.skip_non_numeric(1);
                    }
                }
                NumberPattern::Plus => {
                    if !self.take_sign(&['+']) {
                        self.skip_non_numeric(1);
                    }
                }
                NumberPattern::SignHere => {
                    if !self.take_sign(&['-', '+']) {
                        self.skip_non_numeric(1);
                    }
                }
                NumberPattern::Text(_) => self.skip(),
                NumberPattern::Roman(_) => {}
            }
        }
    }

    /// Reads the position of a digit or the point. A sign may come before the first and after the last.
    fn read_position(&mut self, part: NumberPattern) {
        if self.first() == Some(' ') {
            self.skip();
        }
        let format = self.format;
        if self.sign.is_none() && part != NumberPattern::Point && self.before + self.behind == 0 {
            if format.sign == Some(SignPosition::Before) {
                self.take_sign(&['-', '+']);
            } else if format.angles && self.first() == Some('<') {
                self.sign = Some('-');
                self.skip();
            } else {
                self.take_sign(&['-', '+']);
            }
        }
        let Some(next) = self.first() else { return };
        let mut is_read = false;
        if next.is_ascii_digit() {
            if !self.after_point || self.behind < format.behind {
                self.digits.push(next);
                *(if self.after_point { &mut self.behind } else { &mut self.before }) += 1;
                is_read = true;
            }
        } else if format.has_point && !self.after_point && next == '.' {
            self.digits.push('.');
            (self.after_point, is_read) = (true, true);
        }
        let wants_sign = self.sign.is_none() && self.before + self.behind > 0;
        if wants_sign
            && !is_read
            && format.sign.is_none()
            && (format.plus || format.minus)
            && self.take_sign(&['-', '+'])
        {
            return;
        }
        // A character that is not a digit uses up the position of one.
        self.skip();
        if wants_sign && is_read && format.sign.is_some() {
            self.take_sign(&['-', '+']);
        }
    }
}
