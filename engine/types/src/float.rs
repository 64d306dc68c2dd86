//! Text of real and double precision: the shortest digits that read back the same, laid out as PostgreSQL does; with
//! `extra_float_digits` of 0 or less, rounded to the digits that the type keeps for sure, less those.
//!
//! ```text
//!  1e-05   0.0001   123456   1e+15   -0   NaN   Infinity
//!  positional while -4 <= exponent < 15 (double) or 6 (real), else d.ddde+XX
//! ```

use crate::error::{Error, Result, SqlState};

/// Appends a double; `extra` is `extra_float_digits`.
pub(super) fn write_f64(value: f64, extra: i8, out: &mut String) {
    let rounded = |digits: usize| format!("{value:.*e}", digits);
    write(value, || format!("{value:e}"), rounded, 15, extra, out);
}

/// Appends a single.
pub(super) fn write_f32(value: f32, extra: i8, out: &mut String) {
    let rounded = |digits: usize| format!("{value:.*e}", digits);
    write(f64::from(value), || format!("{value:e}"), rounded, 6, extra, out);
}

/// Appends a finite single in its shortest form, whatever `extra_float_digits` says. Nothing is allocated for the usual magnitudes.
pub(super) fn write_shortest_f32(value: f32, out: &mut String) {
    let mut buffer = ryu::Buffer::new();
    let digits = buffer.format_finite(value);
    if value == 0.0 || (1e-4..1e6).contains(&value.abs()) {
        return out.push_str(digits.strip_suffix(".0").unwrap_or(digits));
    }
    // PostgreSQL takes more digits rather than a number that lies exactly between this single and the next.
    let [low, high] = [value.next_down(), value.next_up()].map(|next| f64::from(value).midpoint(next.into()));
    let longer = (1..9).map(|digits: usize| format!("{value:.digits$e}"));
    let mut numbers = std::iter::once(digits.to_owned()).chain(longer).filter_map(|text| text.parse::<f64>().ok());
    let number = numbers.find(|number| low < *number && *number < high && *number as f32 == value);
    let number = number.unwrap_or(value.into());
    write(number, || format!("{number:e}"), |_| String::new(), 6, 1, out);
}

/// `limit` is the number of decimal digits that the type keeps for sure.
fn write(
    value: f64,
    shortest: impl Fn() -> String,
    rounded: impl Fn(usize) -> String,
    limit: i32,
    extra: i8,
    out: &mut String,
) {
    if value.is_nan() {
        return out.push_str("NaN");
    }
    if value.is_infinite() {
        return out.push_str(if value > 0.0 { "Infinity" } else { "-Infinity" });
    }
    // Rust prints the shortest digits that read back the same, as d.ddde-7.
    let digits = if extra > 0 { limit } else { (limit + i32::from(extra)).max(1) };
    let text = if extra > 0 { shortest() } else { rounded(digits as usize - 1) };
    let (mantissa, exponent) = text.split_once('e').unwrap_or((&text, "0"));
    let exponent: i32 = exponent.parse().unwrap_or(0);
    let (sign, mantissa) = mantissa.strip_prefix('-').map_or(("", mantissa), |rest| ("-", rest));
    let mantissa = if mantissa.contains('.') { mantissa.trim_end_matches('0').trim_end_matches('.') } else { mantissa };
    out.push_str(sign);
    if (-4..digits).contains(&exponent) {
        return write_positional(mantissa, exponent, out);
    }
    out.push_str(mantissa);
    let sign = if exponent < 0 { '-' } else { '+' };
    out.push_str(&format!("e{sign}{:02}", exponent.abs()));
}

fn write_positional(mantissa: &str, exponent: i32, out: &mut String) {
    let digits: String = mantissa.chars().filter(char::is_ascii_digit).collect();
    if exponent < 0 {
        out.push_str("0.");
        out.extend(std::iter::repeat_n('0', (-exponent - 1) as usize));
        return out.push_str(&digits);
    }
    let integer = exponent as usize + 1;
    if digits.len() <= integer {
        out.push_str(&digits);
        return out.extend(std::iter::repeat_n('0', integer - digits.len()));
    }
    out.push_str(&digits[..integer]);
    out.push('.');
    out.push_str(&digits[integer..]);
}

/// Reads a double; SQLSTATE 22P02 or 22003.
pub(super) fn parse_f64(text: &str) -> Result<f64> {
    let trimmed = text.trim();
    let value: f64 = read(trimmed).ok_or_else(|| syntax(text, "double precision"))?;
    if lost(trimmed, value.is_infinite(), value == 0.0) {
        return Err(out_of_range(trimmed, "double precision"));
    }
    Ok(value)
}

/// Reads a single; SQLSTATE 22P02 or 22003.
pub(super) fn parse_f32(text: &str) -> Result<f32> {
    let trimmed = text.trim();
    let value: f32 = read(trimmed).ok_or_else(|| syntax(text, "real"))?;
    if lost(trimmed, value.is_infinite(), value == 0.0) {
        return Err(out_of_range(trimmed, "real"));
    }
    Ok(value)
}

fn read<T: std::str::FromStr>(text: &str) -> Option<T> {
    text.parse().ok()
}

/// Whether digits were given but an infinity or zero came out of them.
fn lost(text: &str, infinite: bool, zero: bool) -> bool {
    let mantissa = text.split(['e', 'E']).next().unwrap_or("");
    (infinite && text.bytes().any(|byte| byte.is_ascii_digit()))
        || (zero && mantissa.bytes().any(|byte| matches!(byte, b'1'..=b'9')))
}

fn syntax(text: &str, type_name: &str) -> Error {
    Error::new(SqlState::INVALID_TEXT_REPRESENTATION, format!("invalid input syntax for type {type_name}: \"{text}\""))
}

fn out_of_range(text: &str, type_name: &str) -> Error {
    Error::new(SqlState::NUMERIC_VALUE_OUT_OF_RANGE, format!("\"{text}\" is out of range for type {type_name}"))
}
