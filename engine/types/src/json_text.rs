//! JSON text taken apart without changing it: `json` keeps blanks, the order of members and keys that occur twice.
//!
//! ```text
//!  {"q":1, "b":2.50, "q":3}  ─►  ("q", `1`) ("b", `2.50`) ("q", `3`)
//! ```
//! The text was checked when it became a value, so that a light scan finds where each part ends.

use super::Json;
use crate::budget::Budget;
use crate::error::Result;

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
    let (mut scan, mut budget) = (Scan { text, at: 1 }, Budget::default());
    match text.as_bytes().first() {
        Some(b'{') => {
            let mut members = Vec::new();
            while let Some(key) = scan.next() {
                let value = scan.next().unwrap_or("null");
                budget.grow(size_of::<(String, &str)>() + key.len())?;
                members.push((string(key)?, value));
            }
            Ok(Parts::Object(members))
        }
        Some(b'[') => {
            let elements = std::iter::from_fn(|| scan.next());
            elements.map(|part| budget.grow(size_of::<&str>()).map(|()| part)).collect::<Result<_>>().map(Parts::Array)
        }
        _ => Ok(Parts::Scalar(text)),
    }
}

/// The value of the first member with this key, as written. `Some(None)` if there is none, or the text is not an
/// object. `None` if a key has an escape, so that [`parts`] is needed. Allocates nothing.
pub fn plain_member<'a>(text: &'a str, key: &str) -> Option<Option<&'a str>> {
    let mut scan = Scan { text: text.trim_start_matches(is_blank), at: 1 };
    while scan.text.starts_with('{')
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

/// The text of a quoted string.
fn string(quoted: &str) -> Result<String> {
    match Json::parse(quoted)? {
        Json::String(text) => Ok(text.as_str().to_owned()),
        other => Ok(other.to_text()),
    }
}

/// The result of `->>` for a value: a string without quotes, nothing for null, all else as written.
pub fn shown(value: &str) -> Result<Option<String>> {
    match type_name(value) {
        "null" => Ok(None),
        "string" => string(value).map(Some),
        _ => Ok(Some(value.to_owned())),
    }
}

struct Scan<'a> {
    text: &'a str,
    at: usize,
}

impl<'a> Scan<'a> {
    /// The next key or value inside of the outermost brackets.
    fn next(&mut self) -> Option<&'a str> {
        let text: &'a str = self.text;
        let bytes = text.as_bytes();
        while bytes.get(self.at).is_some_and(|byte| matches!(byte, b' ' | b'\t' | b'\n' | b'\r' | b',' | b':')) {
            self.at += 1;
        }
        let start = self.at;
        let (mut depth, mut in_string) = (0usize, false);
        while let Some(byte) = bytes.get(self.at) {
            match byte {
                b'\\' if in_string => self.at += 1,
                b'"' => {
                    in_string = !in_string;
                    if !in_string && depth == 0 {
                        self.at += 1;
                        break;
                    }
                }
                _ if in_string => {}
                b'{' | b'[' => depth += 1,
                b'}' | b']' if depth == 0 => break,
                b'}' | b']' => {
                    depth -= 1;
                    if depth == 0 {
                        self.at += 1;
                        break;
                    }
                }
                b',' | b':' | b' ' | b'\t' | b'\n' | b'\r' if depth == 0 => break,
                _ => {}
            }
            self.at += 1;
        }
        text.get(start..self.at).filter(|part| !part.is_empty())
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
