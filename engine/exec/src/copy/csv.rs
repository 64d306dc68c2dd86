//! COPY's CSV layout.

use super::diagnose::BYTE_ORDER_MARK;
use super::fields::FieldsBuilder;
use super::{CopyFields, Layout, bad_format_error};
use memchr::memchr2;
use quorate_types::error::Error;

/// Cuts a line (whose quoted newlines are inside) into fields.
pub fn split(line: &[u8], layout: &Layout) -> Result<CopyFields, Error> {
    let mut fields = FieldsBuilder::new(line, layout.encoding);
    let mut was_quoted = false;
    let mut rest = line;
    loop {
        let (plain, tail) = rest.split_at(memchr2(layout.quote, layout.delimiter, rest).unwrap_or(rest.len()));
        fields.bytes.extend_from_slice(plain);
        if tail.first() == Some(&layout.quote) {
            was_quoted = true;
            rest = unquote(&tail[1..], layout, &mut fields.bytes)?;
            continue;
        }
        fields.end_field(!std::mem::take(&mut was_quoted) && fields.current_field() == layout.null.as_bytes())?;
        let [_delimiter, next @ ..] = tail else { return fields.finish() };
        rest = next;
    }
}

/// Appends the text up to the closing quote, and returns what follows that.
fn unquote<'a>(mut rest: &'a [u8], layout: &Layout, out: &mut Vec<u8>) -> Result<&'a [u8], Error> {
    while let Some(at) = memchr2(layout.quote, layout.escape, rest) {
        out.extend_from_slice(&rest[..at]);
        let byte = rest[at];
        rest = &rest[at + 1..];
        match rest {
            [next, tail @ ..] if byte == layout.escape && [layout.quote, layout.escape].contains(next) => {
                out.push(*next);
                rest = tail;
            }
            _ if byte == layout.quote => return Ok(rest),
            _ => out.push(byte),
        }
    }
    Err(bad_format_error("unterminated CSV quoted field"))
}

/// Writes a field, quoted where it must be or `force` says so.
pub fn write(field: &str, layout: &Layout, force: bool, out: &mut Vec<u8>) {
    let special = |byte: &u8| [layout.delimiter, layout.quote, b'\n', b'\r'].contains(byte);
    let quoted = force || field == layout.null || field.as_bytes().iter().any(special);
    if !quoted && !field.starts_with(BYTE_ORDER_MARK) {
        out.extend_from_slice(field.as_bytes());
        return;
    }
    out.push(layout.quote);
    for &byte in field.as_bytes() {
        if byte == layout.quote || byte == layout.escape {
            out.push(layout.escape);
        }
        out.push(byte);
    }
    out.push(layout.quote);
}
