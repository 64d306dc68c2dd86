//! The values of string constants that have a prefix or several pieces.

use super::lexer::Lexer;
use quorate_types::error::{Error, Result, SqlState};

/// The pieces of a constant, one after the other, with their quotes still doubled.
fn join_string_pieces(constant: &str) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(constant.len());
    Lexer::new(constant).scan_string(|piece| bytes.extend_from_slice(piece));
    bytes
}

/// The value of a constant without backslash escapes.
pub(crate) fn decode_standard_string(constant: &str) -> String {
    String::from_utf8_lossy(&join_string_pieces(constant)).replace("''", "'")
}

/// The value of `E'...'`.
pub(crate) fn decode_escape_string(constant: &str) -> Result<String> {
    let bytes = join_string_pieces(constant);
    let (mut rest, mut value) = (bytes.as_slice(), Vec::with_capacity(bytes.len()));
    loop {
        let (length, byte) = match rest {
            [] => break,
            [b'\\', b'u' | b'U', ..] => {
                let character = take_escaped_char(&mut rest, take_backslash_code_point)?;
                value.extend_from_slice(character.encode_utf8(&mut [0; 4]).as_bytes());
                continue;
            }
            [b'\\', b'0'..=b'7', ..] => decode_numeric_escape(rest, 1, 8),
            [b'\\', b'x', digit, ..] if digit.is_ascii_hexdigit() => decode_numeric_escape(rest, 2, 16),
            [b'\\', letter, ..] => {
                let controls = [(b'b', 8), (b'f', 12), (b'n', b'\n'), (b'r', b'\r'), (b't', b'\t')];
                (2, controls.iter().find(|(name, _)| name == letter).map_or(*letter, |(_, control)| *control))
            }
            [b'\'', b'\'', ..] => (2, b'\''),
            [byte, ..] => (1, *byte),
        };
        value.push(byte);
        rest = &rest[length..];
    }
    let invalid = |byte: u8| {
        let message = format!("invalid byte sequence for encoding \"UTF8\": {byte:#04x}");
        Error::new(SqlState::CHARACTER_NOT_IN_REPERTOIRE, message)
    };
    if value.contains(&0) {
        return Err(invalid(0));
    }
    String::from_utf8(value).map_err(|error| invalid(error.as_bytes()[error.utf8_error().valid_up_to()]))
}

/// The length and value of `\ooo` or `\xhh`, whose digits begin at `first`.
fn decode_numeric_escape(escape: &[u8], first: usize, radix: u32) -> (usize, u8) {
    let digits = escape.iter().take(4).skip(first).map_while(|byte| char::from(*byte).to_digit(radix));
    let (length, value) = digits.fold((first, 0), |(length, value), digit| (length + 1, value * radix + digit));
    (length, value as u8)
}

/// The value of `U&'...'` or `U&"..."`, given the text between its quotes.
pub(super) fn decode_unicode_string(text: &str, escape: char) -> Result<String> {
    let code = |rest: &mut &[u8]| match **rest {
        [first, b'+', ..] if char::from(first) == escape => take_hex_digits(rest, 2, 6),
        [first, ..] if char::from(first) == escape => take_hex_digits(rest, 1, 4),
        _ => None,
    };
    let (mut rest, mut value) = (text, String::with_capacity(text.len()));
    while let Some(at) = rest.find(escape) {
        value.push_str(&rest[..at]);
        if rest[at + 1..].starts_with(escape) {
            value.push(escape);
            rest = &rest[at + 2..];
        } else {
            let mut bytes = &rest.as_bytes()[at..];
            value.push(take_escaped_char(&mut bytes, code)?);
            rest = &rest[rest.len() - bytes.len()..];
        }
    }
    Ok(value + rest)
}

fn take_backslash_code_point(rest: &mut &[u8]) -> Option<u32> {
    match rest {
        [b'\\', b'u', ..] => take_hex_digits(rest, 2, 4),
        [b'\\', b'U', ..] => take_hex_digits(rest, 2, 8),
        _ => None,
    }
}

/// Takes a prefix and `count` digits.
fn take_hex_digits(rest: &mut &[u8], prefix: usize, count: usize) -> Option<u32> {
    let digits = rest.get(prefix..prefix + count)?;
    let value = digits.iter().try_fold(0, |value, byte| Some(value * 16 + char::from(*byte).to_digit(16)?))?;
    *rest = &rest[prefix + count..];
    Some(value)
}

/// Takes the escape of one character, or the two of a surrogate pair.
fn take_escaped_char(rest: &mut &[u8], code: impl Fn(&mut &[u8]) -> Option<u32>) -> Result<char> {
    let invalid = |what: &str| Error::new(SqlState::SYNTAX_ERROR, format!("invalid Unicode {what}"));
    let value = match code(rest).ok_or_else(|| invalid("escape"))? {
        high @ 0xD800..0xDC00 => match code(rest) {
            Some(low @ 0xDC00..0xE000) => 0x1_0000 + ((high - 0xD800) << 10) + (low - 0xDC00),
            _ => return Err(invalid("surrogate pair")),
        },
        value => value,
    };
    char::from_u32(value).filter(|character| *character != '\0').ok_or_else(|| invalid("escape value"))
}
