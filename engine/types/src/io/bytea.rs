//! Text of bytea: `\x0aff` and the older form with escapes.

use crate::error::{Error, Result, SqlState};
use crate::interrupt;

/// Reads either form.
pub(crate) fn parse(text: &str) -> Result<Vec<u8>> {
    match text.strip_prefix("\\x") {
        Some(digits) => parse_hex(digits),
        None => parse_escapes(text),
    }
}

/// Reads pairs of hexadecimal digits.
pub fn parse_hex(digits: &str) -> Result<Vec<u8>> {
    let mut bytes = Vec::with_capacity(digits.len() / 2);
    let mut high = None;
    for character in digits.chars().filter(|character| !character.is_ascii_whitespace()) {
        interrupt::spend(1)?;
        let Some(digit) = character.to_digit(16) else {
            let message = format!("invalid hexadecimal digit: \"{character}\"");
            return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, message));
        };
        match high.take() {
            Some(above) => bytes.push((above << 4 | digit) as u8),
            None => high = Some(digit),
        }
    }
    if high.is_some() {
        let message = "invalid hexadecimal data: odd number of digits";
        return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, message));
    }
    Ok(bytes)
}

/// Reads the form with escapes.
pub fn parse_escapes(text: &str) -> Result<Vec<u8>> {
    let source = text.as_bytes();
    let mut bytes = Vec::with_capacity(source.len());
    let mut at = 0;
    while let Some(byte) = source.get(at) {
        interrupt::spend(1)?;
        if *byte != b'\\' {
            bytes.push(*byte);
            at += 1;
            continue;
        }
        match source.get(at + 1..) {
            Some([b'\\', ..]) => {
                bytes.push(b'\\');
                at += 2;
            }
            Some([a @ b'0'..=b'3', b @ b'0'..=b'7', c @ b'0'..=b'7', ..]) => {
                bytes.push((a - b'0') << 6 | (b - b'0') << 3 | (c - b'0'));
                at += 4;
            }
            _ => {
                let message = "invalid input syntax for type bytea";
                return Err(Error::new(SqlState::INVALID_TEXT_REPRESENTATION, message));
            }
        }
    }
    Ok(bytes)
}

/// Appends the form that the session has chosen.
pub(crate) fn write(bytes: &[u8], ctx: &crate::TypeContext, out: &mut String) {
    let escapes = ctx.names.as_ref().is_some_and(|session| session.escapes_bytea());
    out.push_str(if escapes { "" } else { "\\x" });
    for piece in bytes.chunks(1024).take_while(|piece| !interrupt::should_stop(piece.len())) {
        if escapes { write_escaped(piece, |byte| (b' '..=b'~').contains(&byte), out) } else { write_hex(piece, out) }
    }
}

/// Appends two hexadecimal digits for each byte.
pub fn write_hex(bytes: &[u8], out: &mut String) {
    const HEX_DIGITS: &[u8; 16] = b"0123456789abcdef";
    out.reserve(2 * bytes.len());
    for byte in bytes {
        out.push(char::from(HEX_DIGITS[usize::from(byte >> 4)]));
        out.push(char::from(HEX_DIGITS[usize::from(byte & 15)]));
    }
}

/// Appends the bytes that are plain as characters, and the others in octal.
pub fn write_escaped(bytes: &[u8], is_plain: impl Fn(u8) -> bool, out: &mut String) {
    for byte in bytes.iter().copied() {
        match byte {
            b'\\' => out.push_str("\\\\"),
            _ if is_plain(byte) => out.push(char::from(byte)),
            _ => out.extend([b'\\', b'0' + (byte >> 6), b'0' + (byte >> 3 & 7), b'0' + (byte & 7)].map(char::from)),
        }
    }
}
