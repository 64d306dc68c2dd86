//! `encode` and `decode`: bytes as hex, base64 or escapes.

use quorate_types::budget::TextBuilder;
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::io::bytea;
use quorate_types::{Value, interrupt};

const BASE64: &[u8; 64] = b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
/// The bytes of one line of base64.
const BASE64_LINE_BYTES: usize = 57;

fn invalid_argument_error(message: String) -> Error {
    Error::new(SqlState::INVALID_PARAMETER_VALUE, message)
}

fn encode_with(bytes: &[u8], write: impl Fn(&[u8], &mut String)) -> Result<Value> {
    let mut out = TextBuilder::default();
    bytes.chunks(BASE64_LINE_BYTES).try_for_each(|line| out.write(2 * line.len(), |out| write(line, out)))?;
    Ok(out.finish())
}

pub(crate) fn hex(bytes: &[u8]) -> Result<Value> {
    encode_with(bytes, bytea::write_hex)
}

/// The name in lower case; empty if there is no such format.
fn format_name(format: &str) -> &'static str {
    ["hex", "base64", "escape"].into_iter().find(|name| name.eq_ignore_ascii_case(format)).unwrap_or_default()
}

pub(crate) fn encode(bytes: &[u8], format: &str) -> Result<Value> {
    match format_name(format) {
        "hex" => hex(bytes),
        "base64" => encode_with(bytes, |line, out| {
            push_base64(line, out);
            out.extend((line.len() == BASE64_LINE_BYTES).then_some('\n'));
        }),
        "escape" => encode_with(bytes, |line, out| bytea::write_escaped(line, |byte| (1..0x80).contains(&byte), out)),
        _ => Err(invalid_argument_error(format!("unrecognized encoding: \"{format}\""))),
    }
}

pub(crate) fn decode(text: &str, format: &str) -> Result<Value> {
    let bytes = match format_name(format) {
        "hex" => bytea::parse_hex(text)?,
        "base64" => interrupt::run_abortable(|| base64_decode(text))?
            .ok_or_else(|| invalid_argument_error("invalid base64 data".into()))?,
        "escape" => bytea::parse_escapes(text)?,
        _ => return Err(invalid_argument_error(format!("unrecognized encoding: \"{format}\""))),
    };
    Ok(Value::bytea(&bytes))
}

/// Base64 in one line.
pub fn base64_encode(bytes: &[u8]) -> String {
    let mut out = String::with_capacity(bytes.len().div_ceil(3) * 4);
    push_base64(bytes, &mut out);
    out
}

fn push_base64(bytes: &[u8], out: &mut String) {
    for chunk in bytes.chunks(3) {
        let bits = chunk.iter().fold(0u32, |bits, byte| (bits << 8) | u32::from(*byte)) << (8 * (3 - chunk.len()));
        for position in 0..4 {
            let digit = (bits >> (18 - 6 * position)) & 63;
            out.push(if position <= chunk.len() { BASE64[digit as usize] as char } else { '=' });
        }
    }
}

fn base64_digit(letter: u8) -> Option<u8> {
    match letter {
        b'A'..=b'Z' => Some(letter - b'A'),
        b'a'..=b'z' => Some(letter - b'a' + 26),
        b'0'..=b'9' => Some(letter - b'0' + 52),
        b'+' => Some(62),
        b'/' => Some(63),
        _ => None,
    }
}

/// The bytes of base64, with or without padding and lines; `None` if there is another character.
pub fn base64_decode(text: &str) -> Option<Vec<u8>> {
    let mut out = Vec::with_capacity(text.len() / 4 * 3);
    let (mut bits, mut count) = (0u32, 0);
    for letter in text.bytes().filter(|byte| !byte.is_ascii_whitespace() && *byte != b'=') {
        if interrupt::should_stop(1) {
            return None;
        }
        bits = (bits << 6) | u32::from(base64_digit(letter)?);
        count += 6;
        if count >= 8 {
            count -= 8;
            out.push((bits >> count) as u8);
        }
    }
    Some(out)
}
