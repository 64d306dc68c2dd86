//! `hstore`: a map from strings to strings or NULL.
//!
//! Pairs are sorted by the length of the key, then by the key. The stored bytes sort as PostgreSQL's values do:
//!
//! ```text
//!   a=>1, bb=>NULL     a 1 bb  00  count  end(a) end(1) end(bb) end(NULL)          the empty map has no bytes
//! ```
//! The count and each end have four bytes. An end is twice the offset behind its string, plus one for NULL.

use super::{BaseCast, BaseType};
use crate::budget::ValueBudget;
use crate::error::{Error, Result, SqlState};
use crate::io::binary;
use crate::{CastKind, Json, Text, Type, Value, interrupt, oid};
use quorate_sort::IndirectSort;
use std::borrow::Cow;
use std::cmp::Ordering;
use std::sync::Arc;

const HSTORE_OID: u32 = 13_902;

/// A map of strings.
pub static HSTORE: BaseType = BaseType {
    oid: HSTORE_OID,
    array_oid: 13_903,
    name: "hstore",
    spelling: ("hstore", ""),
    category: 'U',
    is_preferred: false,
    length: -1,
    needs_session: false,
    stored: Type::Bytea,
    parse: |text, _| parse(text),
    write: |value, _, out| write(value, out),
    send,
    receive: decode_binary,
    modifier: None,
    casts: &[
        BaseCast {
            from: oid::TEXT_ARRAY,
            to: HSTORE_OID,
            kind: CastKind::Explicit,
            convert: Some(|array, _, _| from_array(array)),
        },
        BaseCast {
            from: HSTORE_OID,
            to: oid::JSON,
            kind: CastKind::Explicit,
            convert: Some(|value, _, _| Ok(Value::Json(to_json(value)?.to_text().into()))),
        },
        BaseCast {
            from: HSTORE_OID,
            to: oid::JSONB,
            kind: CastKind::Explicit,
            convert: Some(|value, _, _| Ok(Value::Jsonb(Arc::new(to_json(value)?)))),
        },
    ],
};

/// A key and its value.
pub type HstorePair<'a> = (&'a str, Option<&'a str>);

/// A view of a stored map.
#[derive(Clone, Copy, Debug, Default)]
pub struct HstorePairs<'a> {
    strings: &'a [u8],
    ends: &'a [[u8; 4]],
}

impl<'a> HstorePairs<'a> {
    /// The pairs of a value; NULL has none.
    pub fn of(value: &'a Value) -> HstorePairs<'a> {
        let Value::Bytea(bytes) = value else { return HstorePairs::default() };
        let length = bytes.last_chunk().map_or(0, |last| u32::from_be_bytes(*last) as usize / 2);
        let (strings, rest) = bytes.split_at_checked(length).unwrap_or_default();
        HstorePairs { strings, ends: rest.get(5..).unwrap_or_default().as_chunks().0 }
    }

    pub fn len(self) -> usize {
        self.ends.len() / 2
    }

    pub fn is_empty(self) -> bool {
        self.len() == 0
    }

    /// The pairs in their stored order.
    pub fn iter(self) -> impl Iterator<Item = HstorePair<'a>> {
        (0..self.len()).map(move |at| (self.string_at(2 * at).unwrap_or_default(), self.string_at(2 * at + 1)))
    }

    /// The value of a key, if the map has the key.
    pub fn get(self, key: &str) -> Option<Option<&'a str>> {
        let (mut low, mut high) = (0, self.len());
        while low < high {
            let middle = low.midpoint(high);
            match compare_keys(self.bytes(2 * middle)?, key.as_bytes()) {
                Ordering::Less => low = middle + 1,
                Ordering::Greater => high = middle,
                Ordering::Equal => return Some(self.string_at(2 * middle + 1)),
            }
        }
        None
    }

    fn bytes(self, at: usize) -> Option<&'a [u8]> {
        let end_of = |at: usize| self.ends.get(at).map_or(0, |end| u32::from_be_bytes(*end) as usize);
        let (start, end) = (at.checked_sub(1).map_or(0, end_of), end_of(at));
        self.strings.get(start / 2..end / 2).filter(|_| end.is_multiple_of(2))
    }

    fn string_at(self, at: usize) -> Option<&'a str> {
        std::str::from_utf8(self.bytes(at)?).ok()
    }
}

fn compare_keys(one: &[u8], other: &[u8]) -> Ordering {
    (one.len(), one).cmp(&(other.len(), other))
}

/// The map of some pairs. Of equal keys the first counts.
pub fn from_pairs<'a>(pairs: impl IntoIterator<Item = HstorePair<'a>>) -> Result<Value> {
    let (mut sorted, mut budget) = (Vec::new(), ValueBudget::default());
    for (key, value) in pairs {
        budget.grow(size_of::<HstorePair<'_>>() + key.len() + value.map_or(0, str::len))?;
        sorted.push((key, value));
    }
    sorted.indirect_sort_by(|one, other| compare_keys(one.0.as_bytes(), other.0.as_bytes()));
    sorted.dedup_by_key(|pair| pair.0);
    let (mut bytes, mut ends) = (Vec::new(), Vec::with_capacity(8 * sorted.len()));
    for string in sorted.iter().flat_map(|(key, value)| [Some(*key), *value]) {
        interrupt::spend(1)?;
        bytes.extend_from_slice(string.unwrap_or_default().as_bytes());
        // The budget keeps the length below 2^30.
        ends.extend((2 * bytes.len() as u32 + u32::from(string.is_none())).to_be_bytes());
    }
    if !sorted.is_empty() {
        bytes.push(0);
        bytes.extend((sorted.len() as u32).to_be_bytes());
        bytes.append(&mut ends);
    }
    Ok(Value::Bytea(bytes.into()))
}

/// The map of texts that are keys and values.
pub fn from_values<'a>(pairs: impl Iterator<Item = (&'a Value, &'a Value)> + Clone) -> Result<Value> {
    if pairs.clone().any(|(key, _)| key.is_null()) {
        return Err(null_key_error());
    }
    from_pairs(pairs.map(|(key, value)| (key.as_str().unwrap_or_default(), value.as_str())))
}

/// The map of an array in which keys and values alternate, or of one with two columns.
pub fn from_array(array: &Value) -> Result<Value> {
    let Value::Array(array) = array else { return Ok(Value::Null) };
    let problem = match array.dimensions() {
        [_] if !array.values().len().is_multiple_of(2) => "array must have even number of elements",
        [_, columns] if columns.length != 2 => "array must have two columns",
        [_, _, _, ..] => "wrong number of array subscripts",
        _ => return from_values(array.values().as_chunks().0.iter().map(|[key, value]| (key, value))),
    };
    Err(Error::new(SqlState::ARRAY_SUBSCRIPT_ERROR, problem))
}

/// The map as an object whose members are strings or null.
pub fn to_json(value: &Value) -> Result<Json> {
    let (mut members, mut budget) = (Vec::new(), ValueBudget::default());
    for (key, value) in HstorePairs::of(value).iter() {
        budget.grow(2 * size_of::<Json>() + key.len() + value.map_or(0, str::len))?;
        members.push((Text::from(key), value.map_or(Json::Null, |value| Json::String(value.into()))));
    }
    Ok(Json::object(members))
}

fn null_key_error() -> Error {
    Error::new(SqlState::NULL_VALUE_NOT_ALLOWED, "null value not allowed for hstore key")
}

/// Reads the text form: `key => value`, separated by commas.
pub fn parse(text: &str) -> Result<Value> {
    let mut reader = HstoreTextParser { whole: crate::io::parse::reject_nul_chars(text)?, rest: text };
    let (mut pairs, mut budget) = (Vec::new(), ValueBudget::default());
    while !reader.is_at_end() {
        budget.grow(2 * size_of::<Cow<'_, str>>())?;
        let (key, _) = reader.parse_string('=')?;
        reader.expect("=>")?;
        let (value, is_quoted) = reader.parse_string(',')?;
        pairs.push((key, Some(value).filter(|value| is_quoted || !value.eq_ignore_ascii_case("null"))));
        if !reader.is_at_end() {
            reader.expect(",")?;
        }
    }
    from_pairs(pairs.iter().map(|(key, value)| (key.as_ref(), value.as_deref())))
}

struct HstoreTextParser<'a> {
    whole: &'a str,
    rest: &'a str,
}

impl<'a> HstoreTextParser<'a> {
    /// Skips blanks.
    fn is_at_end(&mut self) -> bool {
        self.rest = self.rest.trim_ascii_start();
        self.rest.is_empty()
    }

    fn expect(&mut self, symbol: &str) -> Result<()> {
        self.rest = self.rest.trim_ascii_start();
        self.rest = self.rest.strip_prefix(symbol).ok_or_else(|| self.error())?;
        Ok(())
    }

    /// A string, and whether it is in quotes. Without them it ends at a blank or at `stop`.
    fn parse_string(&mut self, stop: char) -> Result<(Cow<'a, str>, bool)> {
        if self.is_at_end() || stop == '=' && self.rest.starts_with(stop) {
            return Err(self.error());
        }
        let is_quoted = self.rest.starts_with('"');
        let body = &self.rest[usize::from(is_quoted)..];
        let (mut end, mut is_escaped, mut unescaped) = (body.len(), false, None::<String>);
        for (at, next) in body.char_indices() {
            interrupt::spend(1)?;
            let ends = if is_quoted { next == '"' } else { at > 0 && (next == stop || next.is_ascii_whitespace()) };
            if ends && !is_escaped {
                end = at;
                break;
            }
            is_escaped = !is_escaped && next == '\\';
            match &mut unescaped {
                None if is_escaped => unescaped = Some(body[..at].to_owned()),
                Some(unescaped) if !is_escaped => unescaped.push(next),
                _ => {}
            }
        }
        self.rest = &body[end..];
        if is_escaped || is_quoted && self.rest.is_empty() {
            return Err(self.error());
        }
        self.rest = &self.rest[usize::from(is_quoted)..];
        Ok((unescaped.map_or(Cow::Borrowed(&body[..end]), Cow::Owned), is_quoted))
    }

    fn error(&self) -> Error {
        let message = match self.rest.chars().next() {
            Some(next) => {
                format!("syntax error in hstore, near \"{next}\" at position {}", self.whole.len() - self.rest.len())
            }
            None => "syntax error in hstore: unexpected end of string".to_owned(),
        };
        Error::new(SqlState::SYNTAX_ERROR, message)
    }
}

fn write(value: &Value, out: &mut String) {
    let quoted = |text: &str, out: &mut String| {
        out.push('"');
        for next in text.chars() {
            out.extend(matches!(next, '"' | '\\').then_some('\\'));
            out.push(next);
        }
        out.push('"');
    };
    for (at, (key, value)) in HstorePairs::of(value).iter().enumerate().take_while(|_| !interrupt::should_stop(4)) {
        out.push_str(if at == 0 { "" } else { ", " });
        quoted(key, out);
        out.push_str("=>");
        match value {
            Some(value) => quoted(value, out),
            None => out.push_str("NULL"),
        }
    }
}

fn send(value: &Value, out: &mut Vec<u8>) {
    let pairs = HstorePairs::of(value);
    out.extend((pairs.len() as i32).to_be_bytes());
    for string in pairs.iter().flat_map(|(key, value)| [Some(key), value]) {
        out.extend(string.map_or(-1, |string| string.len() as i32).to_be_bytes());
        out.extend_from_slice(string.unwrap_or_default().as_bytes());
    }
}

fn decode_binary(mut bytes: &[u8]) -> Result<Value> {
    fn take_length(bytes: &mut &[u8]) -> Result<Option<usize>> {
        let (first, rest) = bytes.split_first_chunk().ok_or_else(binary::malformed_binary_error)?;
        *bytes = rest;
        Ok(usize::try_from(i32::from_be_bytes(*first)).ok())
    }
    fn take_string<'a>(bytes: &mut &'a [u8]) -> Result<Option<&'a str>> {
        let Some(length) = take_length(bytes)? else { return Ok(None) };
        binary::utf8(bytes.split_off(..length).ok_or_else(binary::malformed_binary_error)?).map(Some)
    }
    let (mut pairs, mut budget) = (Vec::new(), ValueBudget::default());
    for _ in 0..take_length(&mut bytes)?.ok_or_else(binary::malformed_binary_error)? {
        budget.grow(size_of::<HstorePair<'_>>())?;
        pairs.push((take_string(&mut bytes)?.ok_or_else(null_key_error)?, take_string(&mut bytes)?));
    }
    if bytes.is_empty() { from_pairs(pairs) } else { Err(binary::malformed_binary_error()) }
}

impl Type {
    /// Whether this is `hstore`, or a domain over it.
    pub fn is_hstore(&self) -> bool {
        self.base().base_type() == Some(&HSTORE)
    }
}
