//! JSON: a checked tree for jsonb, with PostgreSQL's canonical text and order.
//!
//! Object keys are unique and sorted by length, then bytes; numbers are exact; the text has a blank after `:` and `,`.
//! Order: Object > Array > Boolean > Number > String > null; of two arrays or objects the one with more members is
//! greater.

mod parser;

use super::{Numeric, Text};
use crate::budget::{self, ValueBudget};
use crate::error::{Error, Result, SqlState};
use crate::interrupt;
use parser::Parser;
use std::cmp::Ordering;
use std::fmt::{self, Write};
use std::hash::{Hash, Hasher};

/// Deepest nesting that is read.
const MAX_DEPTH: usize = 200;

/// A JSON value.
#[derive(Clone, Debug)]
pub enum Json {
    Null,
    /// A string.
    String(Text),
    /// A number.
    Number(Numeric),
    /// true or false
    Bool(bool),
    /// An array.
    Array(Vec<Json>),
    /// An object; keys unique, sorted by length and then by bytes.
    Object(Vec<(Text, Json)>),
}

/// The treatment of a member in [`Json::parse_selected`].
#[doc(hidden)]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Selection {
    Omit,
    /// The members inside it are selected in turn.
    Enter,
    Whole,
}

impl Json {
    /// Reads JSON text; SQLSTATE 22P02 otherwise.
    pub fn parse(text: &str) -> Result<Json> {
        Parser { text, at: 0, check_only: false, select: None, budget: ValueBudget::default() }.parse_document()
    }

    /// Reads text that is known to be valid, with only those members of its objects that are selected by their keys.
    #[doc(hidden)]
    pub fn parse_selected(text: &str, select: &dyn Fn(&str) -> Selection) -> Result<Json> {
        Parser { text, at: 0, check_only: false, select: Some(select), budget: ValueBudget::default() }.parse_document()
    }

    /// Checks JSON text by the looser rules of type json: escapes need not stand for characters that exist.
    pub fn check(text: &str) -> Result<()> {
        Parser { text, at: 0, check_only: true, select: None, budget: ValueBudget::default() }
            .parse_document()
            .map(|_| ())
    }

    /// An object of pairs in any order; of equal keys the last stays.
    pub fn object(mut pairs: Vec<(Text, Json)>) -> Json {
        if pairs.is_sorted_by(|(a, _), (b, _)| compare_object_keys(a, b).is_lt()) {
            return Json::Object(pairs);
        }
        pairs.reverse();
        #[expect(clippy::disallowed_methods, reason = "a hot sort")]
        pairs.sort_by(|(a, _), (b, _)| compare_object_keys(a, b));
        pairs.dedup_by(|(a, _), (b, _)| a == b);
        Json::Object(pairs)
    }

    /// The member of an object called `key`.
    pub fn get(&self, key: &str) -> Option<&Json> {
        let Json::Object(pairs) = self else {
            return None;
        };
        let at = pairs.binary_search_by(|(name, _)| compare_object_keys(name, key)).ok()?;
        Some(&pairs[at].1)
    }

    /// The element of an array; negative subscripts count from the end.
    pub fn at(&self, subscript: i64) -> Option<&Json> {
        let Json::Array(elements) = self else {
            return None;
        };
        let length = elements.len() as i64;
        let at = if subscript < 0 { subscript + length } else { subscript };
        elements.get(usize::try_from(at).ok()?)
    }

    /// `json_typeof`
    pub fn type_name(&self) -> &'static str {
        match self {
            Json::Null => "null",
            Json::String(_) => "string",
            Json::Number(_) => "number",
            Json::Bool(_) => "boolean",
            Json::Array(_) => "array",
            Json::Object(_) => "object",
        }
    }

    /// Appends the canonical text.
    pub fn write(&self, out: &mut String) {
        match self {
            Json::Null => out.push_str("null"),
            Json::String(text) => write_string(text, out),
            Json::Number(number) => {
                let written = write!(out, "{number}");
                assert!(written.is_ok(), "writing to a String never fails");
            }
            Json::Bool(value) => out.push_str(if *value { "true" } else { "false" }),
            Json::Array(elements) => {
                out.push('[');
                for (at, element) in elements.iter().enumerate().take_while(|_| !interrupt::should_stop(4)) {
                    out.push_str(if at > 0 { ", " } else { "" });
                    element.write(out);
                }
                out.push(']');
            }
            Json::Object(pairs) => {
                out.push('{');
                for (at, (key, value)) in pairs.iter().enumerate().take_while(|_| !interrupt::should_stop(4)) {
                    out.push_str(if at > 0 { ", " } else { "" });
                    write_string(key, out);
                    out.push_str(": ");
                    value.write(out);
                }
                out.push('}');
            }
        }
    }

    /// The canonical text.
    pub fn to_text(&self) -> String {
        let mut out = String::new();
        self.write(&mut out);
        out
    }

    /// Bytes on the heap, roughly.
    pub fn heap_size(&self) -> usize {
        let own = size_of::<Json>();
        match self {
            Json::String(text) => text.heap_size(),
            Json::Number(number) => number.heap_size(),
            Json::Array(elements) => elements.iter().map(|element| own + element.heap_size()).sum(),
            Json::Object(pairs) => pairs.iter().map(|(key, value)| 2 * own + key.heap_size() + value.heap_size()).sum(),
            _ => 0,
        }
    }

    /// The order of `<` between whole documents: that of values, but for PostgreSQL's empty array, which comes before all
    /// scalars there. Indexes and ORDER BY keep to the order of values.
    pub fn compare_documents(&self, other: &Json) -> Ordering {
        let is_empty = |json: &Json| matches!(json, Json::Array(elements) if elements.is_empty());
        let is_scalar = |json: &Json| !matches!(json, Json::Array(_) | Json::Object(_));
        match (self, other) {
            (left, right) if is_empty(left) && is_scalar(right) => Ordering::Less,
            (left, right) if is_scalar(left) && is_empty(right) => Ordering::Greater,
            (left, right) => left.cmp(right),
        }
    }

    fn kind_rank(&self) -> u8 {
        match self {
            Json::Null => 0,
            Json::String(_) => 1,
            Json::Number(_) => 2,
            Json::Bool(_) => 3,
            Json::Array(_) => 4,
            Json::Object(_) => 5,
        }
    }
}

fn nesting_limit_error() -> Error {
    Error::new(SqlState::STATEMENT_TOO_COMPLEX, format!("JSON is nested more than {MAX_DEPTH} levels deep"))
}

/// Refuses a tree that is nested deeper than a text may be.
pub fn check_depth(json: &Json) -> Result<()> {
    fn check(json: &Json, depth: usize) -> Result<()> {
        match json {
            _ if depth > MAX_DEPTH => Err(nesting_limit_error()),
            Json::Array(elements) => elements.iter().try_for_each(|json| check(json, depth + 1)),
            Json::Object(pairs) => pairs.iter().try_for_each(|(_, json)| check(json, depth + 1)),
            _ => interrupt::spend(1),
        }
    }
    check(json, 0)
}

fn compare_object_keys(a: &str, b: &str) -> Ordering {
    a.len().cmp(&b.len()).then_with(|| a.cmp(b))
}

/// Appends a quoted JSON string.
pub fn write_string(text: &str, out: &mut String) {
    out.push('"');
    for piece in budget::interruptible_chunks(text).take_while(|piece| !interrupt::should_stop(piece.len())) {
        // Runs without an escape are copied whole. All escaped characters are ASCII, so the cuts are between characters.
        let (bytes, mut copied, mut at) = (piece.as_bytes(), 0, 0);
        while at < bytes.len() {
            if let byte @ (b'"' | b'\\' | ..b' ') = bytes[at] {
                out.push_str(&piece[copied..at]);
                write_escape(byte, out);
                copied = at + 1;
            }
            at += 1;
        }
        out.push_str(&piece[copied..]);
    }
    out.push('"');
}

fn write_escape(byte: u8, out: &mut String) {
    match byte {
        b'"' => out.push_str("\\\""),
        b'\\' => out.push_str("\\\\"),
        b'\n' => out.push_str("\\n"),
        b'\r' => out.push_str("\\r"),
        b'\t' => out.push_str("\\t"),
        0x08 => out.push_str("\\b"),
        0x0c => out.push_str("\\f"),
        control => out.push_str(&format!("\\u{control:04x}")),
    }
}

/// The canonical text.
impl fmt::Display for Json {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.to_text())
    }
}

impl Ord for Json {
    fn cmp(&self, other: &Json) -> Ordering {
        match (self, other) {
            (Json::String(a), Json::String(b)) => a.cmp(b),
            (Json::Number(a), Json::Number(b)) => a.cmp(b),
            (Json::Bool(a), Json::Bool(b)) => a.cmp(b),
            (Json::Array(a), Json::Array(b)) => a.len().cmp(&b.len()).then_with(|| a.cmp(b)),
            (Json::Object(a), Json::Object(b)) => a.len().cmp(&b.len()).then_with(|| a.cmp(b)),
            (a, b) => a.kind_rank().cmp(&b.kind_rank()),
        }
    }
}

impl PartialOrd for Json {
    fn partial_cmp(&self, other: &Json) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl PartialEq for Json {
    fn eq(&self, other: &Json) -> bool {
        self.cmp(other) == Ordering::Equal
    }
}

impl Eq for Json {}

impl Hash for Json {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.kind_rank().hash(state);
        match self {
            Json::Null => {}
            Json::String(text) => text.hash(state),
            Json::Number(number) => number.hash(state),
            Json::Bool(value) => value.hash(state),
            Json::Array(elements) => elements.hash(state),
            Json::Object(pairs) => pairs.hash(state),
        }
    }
}
