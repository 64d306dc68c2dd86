//! COPY's text layout.

use super::diagnose::BYTE_ORDER_MARK;
use super::fields::FieldsBuilder;
use super::{CopyFields, Layout};
use memchr::memchr2;
use quorate_types::error::Error;

/// Cuts a line into fields.
pub fn split(line: &[u8], layout: &Layout) -> Result<CopyFields, Error> {
    let mut fields = FieldsBuilder::new(line, layout.encoding);
    let mut rest = line;
    loop {
        let (length, has_escapes) = measure_field(rest, layout.delimiter);
        let (raw, tail) = rest.split_at(length);
        let is_null = raw == layout.null.as_bytes();
        if has_escapes && !is_null {
            unescape_all(raw, &mut fields.bytes);
        } else {
            fields.bytes.extend_from_slice(raw);
        }
        fields.end_field(is_null)?;
        let [_delimiter, next @ ..] = tail else { return fields.finish() };
        rest = next;
    }
}

/// The length of the first field, and whether it has a backslash.
fn measure_field(line: &[u8], delimiter: u8) -> (usize, bool) {
    let mut at = 0;
    while let Some(found) = line.get(at..).and_then(|rest| memchr2(b'\\', delimiter, rest)) {
        if line[at + found] != b'\\' {
            return (at + found, at > 0);
        }
        at += found + 2;
    }
    (line.len(), at > 0)
}

fn unescape_all(mut rest: &[u8], out: &mut Vec<u8>) {
    while let [first, tail @ ..] = rest {
        rest = tail;
        if *first != b'\\' {
            out.push(*first);
        } else {
            rest = unescape(rest, out);
        }
    }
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
