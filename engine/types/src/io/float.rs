//! Text of real and double precision: the shortest digits that read back the same, laid out as PostgreSQL does; with
//! `extra_float_digits` of 0 or less, rounded to the digits that the type keeps for sure, less those.
//!
//! ```text
//!  1e-05   0.0001   123456   1e+15   -0   NaN   Infinity
//!  positional while -4 <= exponent < 15 (double) or 6 (real), else d.ddde+XX
//! ```
//! Of two shortest forms that are equally near, the even one is taken. A form that lies exactly between two numbers of the type
//! is not taken, since only the reader's rounding would say which of them it means.

use crate::error::{Error, Result, SqlState};
use std::fmt::{LowerExp, Write};
use std::str::FromStr;

/// `f32` or `f64`.
pub(crate) trait Float: ryu::Float + Into<f64> + LowerExp + FromStr + PartialEq {
    /// The number of decimal digits that the type keeps for sure, and ten to that power.
    const SURE_DIGITS: i32;
    const POSITIONAL_BELOW: f64;
    const MANTISSA_BITS: u32;
}

impl Float for f32 {
    const SURE_DIGITS: i32 = 6;
    const POSITIONAL_BELOW: f64 = 1e6;
    const MANTISSA_BITS: u32 = f32::MANTISSA_DIGITS;
}

impl Float for f64 {
    const SURE_DIGITS: i32 = 15;
    const POSITIONAL_BELOW: f64 = 1e15;
    const MANTISSA_BITS: u32 = f64::MANTISSA_DIGITS;
}

/// Appends a number; `extra` is `extra_float_digits`.
pub(crate) fn write<F: Float>(value: F, extra: i8, out: &mut String) {
    let wide: f64 = value.into();
    if wide.is_nan() {
        out.push_str("NaN");
    } else if wide.is_infinite() {
        out.push_str(if wide > 0.0 { "Infinity" } else { "-Infinity" });
    } else if extra > 0 || wide == 0.0 {
        write_shortest(value, out);
    } else {
        let digits = (F::SURE_DIGITS + i32::from(extra)).max(1);
        Decimal::of(&format!("{value:.*e}", digits as usize - 1)).write(digits, out);
    }
}

/// Appends a finite number in its shortest form.
pub(crate) fn write_shortest<F: Float>(value: F, out: &mut String) {
    let (mut buffer, wide): (_, f64) = (ryu::Buffer::new(), value.into());
    let text = buffer.format_finite(value);
    if wide == 0.0 || (1e-4..F::POSITIONAL_BELOW).contains(&wide.abs()) {
        return out.push_str(text.strip_suffix(".0").unwrap_or(text));
    }
    let mut decimal = Decimal::of(text);
    let mut places = decimal.digits.ilog10() as usize;
    while decimal.is_halfway_between_floats(F::MANTISSA_BITS) {
        places += 1;
        let longer = format!("{value:.places$e}");
        if read(&longer) == Some(value) {
            decimal = Decimal::of(&longer);
        }
    }
    decimal.write(F::SURE_DIGITS, out);
}

/// The number `digits` × 10^`power`. Its digits do not end in 0.
struct Decimal {
    is_negative: bool,
    digits: u64,
    power: i32,
}

impl Decimal {
    /// Reads a number other than zero, of at most 19 significant digits.
    fn of(text: &str) -> Decimal {
        let (mantissa, exponent) = text.split_once('e').unwrap_or((text, "0"));
        let places = mantissa.split_once('.').map_or(0, |(_, fraction)| fraction.len() as i32);
        let (mut digits, mut zeros) = (0, 0);
        for digit in mantissa.bytes().filter(u8::is_ascii_digit).map(|digit| u64::from(digit - b'0')) {
            zeros += 1;
            if digit != 0 {
                (digits, zeros) = (digits * 10u64.pow(zeros) + digit, 0);
            }
        }
        let power = exponent.parse::<i32>().unwrap_or(0) - places + zeros as i32;
        Decimal { is_negative: text.starts_with('-'), digits, power }
    }

    /// Whether the number is whole and needs exactly one bit more than a mantissa has. No shortest form with a fraction is halfway.
    fn is_halfway_between_floats(&self, mantissa_bits: u32) -> bool {
        let fives = u32::try_from(self.power).ok().and_then(|power| 5u64.checked_pow(power));
        let odd = fives.and_then(|fives| fives.checked_mul(self.digits >> self.digits.trailing_zeros()));
        odd.is_some_and(|odd| odd >> mantissa_bits == 1)
    }

    /// Appends the number, with an exponent if that is below -4, or `limit` or more.
    fn write(&self, limit: i32, out: &mut String) {
        let (zeros, exponent) = (|count| std::iter::repeat_n('0', count), self.digits.ilog10() as i32 + self.power);
        let is_positional = (-4..limit).contains(&exponent);
        out.push_str(if self.is_negative { "-" } else { "" });
        let start = out.len();
        out.extend(zeros(if is_positional { (-exponent).max(0) as usize } else { 0 }));
        let _ = write!(out, "{}", self.digits);
        let point = start + 1 + if is_positional { exponent.max(0) as usize } else { 0 };
        match point.checked_sub(out.len()) {
            Some(missing) => out.extend(zeros(missing)),
            None => out.insert(point, '.'),
        }
        if !is_positional {
            let _ = write!(out, "e{exponent:+03}");
        }
    }
}

/// Reads a double; SQLSTATE 22P02 or 22003.
pub(super) fn parse_f64(text: &str) -> Result<f64> {
    let trimmed = text.trim();
    let value: f64 = read(trimmed).ok_or_else(|| invalid_input_error(text, "double precision"))?;
    if overflowed_or_underflowed(trimmed, value.is_infinite(), value == 0.0) {
        return Err(out_of_range_error(trimmed, "double precision"));
    }
    Ok(value)
}

/// Reads a single; SQLSTATE 22P02 or 22003.
pub(super) fn parse_f32(text: &str) -> Result<f32> {
    let trimmed = text.trim();
    let value: f32 = read(trimmed).ok_or_else(|| invalid_input_error(text, "real"))?;
    if overflowed_or_underflowed(trimmed, value.is_infinite(), value == 0.0) {
        return Err(out_of_range_error(trimmed, "real"));
    }
    Ok(value)
}

fn read<T: FromStr>(text: &str) -> Option<T> {
    text.parse().ok()
}

/// Whether digits were given but an infinity or zero came out of them.
fn overflowed_or_underflowed(text: &str, infinite: bool, zero: bool) -> bool {
    let mantissa = text.split(['e', 'E']).next().unwrap_or("");
    (infinite && text.bytes().any(|byte| byte.is_ascii_digit()))
        || (zero && mantissa.bytes().any(|byte| matches!(byte, b'1'..=b'9')))
}

fn invalid_input_error(text: &str, type_name: &str) -> Error {
    Error::new(SqlState::INVALID_TEXT_REPRESENTATION, format!("invalid input syntax for type {type_name}: \"{text}\""))
}

fn out_of_range_error(text: &str, type_name: &str) -> Error {
    Error::new(SqlState::NUMERIC_VALUE_OUT_OF_RANGE, format!("\"{text}\" is out of range for type {type_name}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shown(value: impl Float, extra: i8) -> String {
        let mut text = String::new();
        write(value, extra, &mut text);
        text
    }

    #[test]
    fn ties_go_to_the_even_digit_and_halfway_forms_are_left_out() {
        assert_eq!(shown(2f32 + 1.0 / 256.0, 1), "2.0039062");
        assert_eq!(shown(2f32.powi(21) + 0.25, 1), "2.0971522e+06");
        assert_eq!(shown(9e9f32, 1), "8.999999e+09");
        assert_eq!(shown(2f64.powi(50) + 0.25, 1), "1.1258999068426242e+15");
        assert_eq!(shown(1e23, 1), "9.999999999999999e+22");
        assert_eq!(shown(-5e22, 1), "-4.9999999999999996e+22");
    }

    #[test]
    fn the_exponent_decides_the_layout() {
        assert_eq!([1e-4f32, 1.5e-5, 1e6, -0.0].map(|it| shown(it, 1)), ["0.0001", "1.5e-05", "1e+06", "-0"]);
        assert_eq!([1200.0, -0.012_34, 1234.0, 9996.0].map(|it| shown(it, -11)), ["1200", "-0.01234", "1234", "9996"]);
        assert_eq!([12.34, 9996.0, 5e-324].map(|it| shown(it, -12)), ["12.3", "1e+04", "4.94e-324"]);
    }
}
