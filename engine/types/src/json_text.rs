//! JSON text taken apart without changing it: `json` keeps blanks, the order of members and keys that occur twice.
//!
//! ```text
//!  {"q":1, "b":2.50, "q":3}  ─►  ("q", `1`) ("b", `2.50`) ("q", `3`)
//! ```
//! The text was checked when it became a value, so that a light scan finds where each part ends.

use super::Json;
use crate::budget::ValueBudget;
use crate::error::Result;
use std::collections::BTreeSet;

/// The outermost level of a JSON text; parts are slices of it.
#[derive(Debug)]
pub enum Parts<'a> {
    /// Keys and values, in the order of the text.
    Object(Vec<(String, &'a str)>),
    Array(Vec<&'a str>),
    /// A string, number, boolean or null.
    Scalar(&'a str),
}

/// The parts of a text.
pub fn parts(text: &str) -> Result<Parts<'_>> {
    let text = text.trim_matches(is_blank);
    crate::interrupt::spend(text.len() / 8)?;
    let (mut scan, mut budget) = (items(text).map(first_value), ValueBudget::default());
    match text.as_bytes().first() {
        Some(b'{') => {
            let mut members = Vec::new();
            while let Some(key) = scan.next() {
                let value = scan.next().unwrap_or("null");
                budget.grow(size_of::<(String, &str)>() + key.len())?;
                members.push((unquote_string(key)?, value));
            }
            Ok(Parts::Object(members))
        }
        Some(b'[') => {
            scan.map(|part| budget.grow(size_of::<&str>()).map(|()| part)).collect::<Result<_>>().map(Parts::Array)
        }
        _ => Ok(Parts::Scalar(text)),
    }
}

/// The value of the first member with this key, as written. `Some(None)` if there is none, or the text is not an
/// object. `None` if a key has an escape, so that [`parts`] is needed. Allocates nothing.
pub fn plain_member<'a>(text: &'a str, key: &str) -> Option<Option<&'a str>> {
    let text = text.trim_start_matches(is_blank);
    let mut scan = items(text).map(first_value);
    while text.starts_with('{')
        && let Some(name) = scan.next()
    {
        let value = scan.next()?;
        if plain_string(name)? == key {
            return Some(Some(value));
        }
    }
    Some(None)
}

/// The text of a quoted string that has no escapes.
pub fn plain_string(quoted: &str) -> Option<&str> {
    quoted.strip_prefix('"')?.strip_suffix('"').filter(|text| text.bytes().all(|byte| byte != b'\\'))
}

fn is_blank(c: char) -> bool {
    matches!(c, ' ' | '\t' | '\n' | '\r')
}

/// `json_typeof`
pub fn type_name(text: &str) -> &'static str {
    match text.trim_start_matches(is_blank).as_bytes().first() {
        Some(b'{') => "object",
        Some(b'[') => "array",
        Some(b'"') => "string",
        Some(b't' | b'f') => "boolean",
        Some(b'n') => "null",
        _ => "number",
    }
}

/// Whether no object in a text has a key twice. Fails if a string has an escape that no text can hold.
pub fn has_unique_keys(text: &str) -> Result<bool> {
    let (mut open, mut budget) = (Vec::<BTreeSet<String>>::new(), ValueBudget::default());
    let mut at = 0;
    while let Some(byte) = text.as_bytes().get(at) {
        let start = at;
        at += 1;
        match byte {
            b'{' => open.push(BTreeSet::new()),
            b'}' => drop(open.pop()),
            b'"' => {
                at = end_of_string(text.as_bytes(), at);
                let key = unquote_string(&text[start..at])?;
                if let Some(keys) = open.last_mut().filter(|_| text[at..].trim_start_matches(is_blank).starts_with(':'))
                {
                    budget.grow(size_of::<String>() + key.len())?;
                    if !keys.insert(key) {
                        return Ok(false);
                    }
                }
            }
            _ => {}
        }
        crate::interrupt::spend(at - start)?;
    }
    Ok(true)
}

/// The text of a quoted string.
fn unquote_string(quoted: &str) -> Result<String> {
    match Json::parse(quoted)? {
        Json::String(text) => Ok(text.as_str().to_owned()),
        other => Ok(other.to_text()),
    }
}

/// The result of `->>` for a value: a string without quotes, nothing for null, all else as written.
pub fn shown(value: &str) -> Result<Option<String>> {
    match type_name(value) {
        "null" => Ok(None),
        "string" => unquote_string(value).map(Some),
        _ => Ok(Some(value.to_owned())),
    }
}

/// For the array or object with which `text` begins: the rest of the text from each element, or from each key and each value.
/// An item is scanned only when the next one is asked for.
#[doc(hidden)]
pub fn items(text: &str) -> impl Iterator<Item = &str> {
    let (bytes, mut last) = (text.as_bytes(), None);
    std::iter::from_fn(move || {
        let mut at = last.map_or(1, |last| end_of_value(bytes, last));
        while matches!(bytes.get(at)?, b' ' | b'\t' | b'\n' | b'\r' | b',' | b':') {
            at += 1;
        }
        last = Some(at);
        text.get(at..).filter(|_| !matches!(bytes[at], b'}' | b']'))
    })
}

/// The value with which `text` begins.
#[doc(hidden)]
pub fn first_value(text: &str) -> &str {
    text.get(..end_of_value(text.as_bytes(), 0)).unwrap_or(text)
}

fn end_of_value(bytes: &[u8], mut at: usize) -> usize {
    let mut depth = 0usize;
    while let Some(byte) = bytes.get(at) {
        at += 1;
        match byte {
            b'"' => at = end_of_string(bytes, at),
            b'{' | b'[' => depth += 1,
            b'}' | b']' | b',' | b':' | b' ' | b'\t' | b'\n' | b'\r' if depth == 0 => return at - 1,
            b'}' | b']' => depth -= 1,
            _ => continue,
        }
        if depth == 0 {
            break;
        }
    }
    at
}

/// The position after the quote that closes the string around `at`. Searches eight bytes at a time.
fn end_of_string(bytes: &[u8], mut at: usize) -> usize {
    const ONE_IN_EACH_BYTE: u64 = u64::from_le_bytes([1; 8]);
    // The lowest bit of the result lies in the first byte of `word` that equals `byte`.
    let matches = |word: u64, byte: u8| {
        let difference = word ^ (ONE_IN_EACH_BYTE * u64::from(byte));
        difference.wrapping_sub(ONE_IN_EACH_BYTE) & !difference & (ONE_IN_EACH_BYTE << 7)
    };
    loop {
        while let Some(word) = bytes.get(at..).and_then(<[u8]>::first_chunk).map(|word| u64::from_le_bytes(*word)) {
            let found = matches(word, b'"') | matches(word, b'\\');
            if found != 0 {
                at += found.trailing_zeros() as usize / 8;
                break;
            }
            at += 8;
        }
        match bytes.get(at) {
            None => return bytes.len(),
            Some(b'"') => return at + 1,
            Some(b'\\') => at += 2,
            Some(_) => at += 1,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parts_are_as_written() {
        let Ok(Parts::Object(members)) = parts(" {\"q\":1, \"b\" : [2.50, \"]\"] , \"q\":{\"x\": \"\\\"}\"}} ") else {
            panic!("an object");
        };
        let expected = [("q", "1"), ("b", "[2.50, \"]\"]"), ("q", "{\"x\": \"\\\"}\"}")];
        assert_eq!(members, expected.map(|(key, value)| (key.to_owned(), value)));
        assert!(matches!(parts("[]"), Ok(Parts::Array(elements)) if elements.is_empty()));
        assert!(matches!(parts("[ 1,{}, \"a\" ]"), Ok(Parts::Array(elements)) if elements == ["1", "{}", "\"a\""]));
        assert_eq!(shown("\"a\\u00e9\\n\"").unwrap().as_deref(), Some("aé\n"));
    }
}
