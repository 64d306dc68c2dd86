//! COPY's text layout.

use super::diagnose::BYTE_ORDER_MARK;
use super::{CopyFields, Layout, decode_field_text, push_field};
use quorate_types::error::Error;

/// Cuts a line into fields.
pub fn split(line: &[u8], layout: &Layout) -> Result<CopyFields, Error> {
    let mut fields = Vec::new();
    let mut start = 0;
    let mut at = 0;
    while at < line.len() {
        match line[at] {
            b'\\' => at += 2,
            byte if byte == layout.delimiter => {
                push_field(&mut fields, parse_field(&line[start..at], layout)?)?;
                at += 1;
                start = at;
            }
            _ => at += 1,
        }
    }
    fields.push(parse_field(&line[start..], layout)?);
    Ok(fields)
}

fn parse_field(raw: &[u8], layout: &Layout) -> Result<Option<String>, Error> {
    if raw == layout.null.as_bytes() {
        return Ok(None);
    }
    if !raw.contains(&b'\\') {
        return decode_field_text(raw.to_vec(), layout).map(Some);
    }
    let mut out = Vec::with_capacity(raw.len());
    let mut rest = raw;
    while let [first, tail @ ..] = rest {
        rest = tail;
        if *first != b'\\' {
            out.push(*first);
        } else {
            rest = unescape(rest, &mut out);
        }
    }
    decode_field_text(out, layout).map(Some)
}

/// Decodes the escape after a backslash, and returns the remaining input.
fn unescape<'a>(rest: &'a [u8], out: &mut Vec<u8>) -> &'a [u8] {
    let [letter, tail @ ..] = rest else {
        out.push(b'\\');
        return rest;
    };
    let (byte, used) = match letter {
        b'b' => (8, 1),
        b'f' => (12, 1),
        b'n' => (b'\n', 1),
        b'r' => (b'\r', 1),
        b't' => (b'\t', 1),
        b'v' => (11, 1),
        b'0'..=b'7' => parse_digits(rest, 8, 3),
        b'x' if tail.first().is_some_and(u8::is_ascii_hexdigit) => {
            let (byte, used) = parse_digits(tail, 16, 2);
            (byte, used + 1)
        }
        other => (*other, 1),
    };
    out.push(byte);
    &rest[used..]
}

fn parse_digits(digits: &[u8], radix: u32, most: usize) -> (u8, usize) {
    let mut value = 0u32;
    let mut used = 0;
    while used < most
        && let Some(digit) = digits.get(used).and_then(|byte| (*byte as char).to_digit(radix))
    {
        value = value * radix + digit;
        used += 1;
    }
    ((value & 0xff) as u8, used)
}

/// Writes a field.
pub fn write(field: &str, layout: &Layout, out: &mut Vec<u8>) {
    if field.starts_with(BYTE_ORDER_MARK) {
        out.push(b'\\');
    }
    for &byte in field.as_bytes() {
        match byte {
            b'\\' => out.extend_from_slice(b"\\\\"),
            8 => out.extend_from_slice(b"\\b"),
            12 => out.extend_from_slice(b"\\f"),
            b'\n' => out.extend_from_slice(b"\\n"),
            b'\r' => out.extend_from_slice(b"\\r"),
            b'\t' => out.extend_from_slice(b"\\t"),
            11 => out.extend_from_slice(b"\\v"),
            byte if byte == layout.delimiter => out.extend_from_slice(&[b'\\', byte]),
            byte => out.push(byte),
        }
    }
}
