//! Reads the records of a JSON file one by one: the elements of an array, or values that follow each other.
//!
//! serde_json would round long numbers and drop repeated keys, so this reader only finds and checks the text of each value.
//!
//! Invariant: memory grows with the largest record, not with the file.

use super::load::without_byte_order_mark;
use super::types::split_digits;
use crate::client::SqlError;
use crate::repl::source::LineSource;
use quorate::sql::types::Encoding;
use std::hash::{DefaultHasher, Hasher as _};
use std::ops::Range;

/// Maximum bytes of a record, which is the database's limit for a row of COPY.
const MAX_RECORD_BYTES: usize = 64 << 20;
/// Maximum nesting of arrays and objects, which bounds the recursion.
const MAX_DEPTH: usize = 500;

/// A key and its value, as JSON. A record that is no object has one member without a key.
pub(super) struct JsonMember<'a> {
    pub(super) key: &'a [u8],
    pub(super) value: &'a [u8],
    /// Whether the value has a repeated key or a NUL, which `jsonb` cannot keep.
    pub(super) is_beyond_jsonb: bool,
}

/// The place of the reader between two records.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Place {
    Outside,
    ArrayStart,
    AfterElement,
}

pub(super) struct JsonReader {
    source: LineSource,
    encoding: Encoding,
    buffer: Vec<u8>,
    /// The end of the last record in `buffer`.
    position: usize,
    /// The lines before `buffer`.
    lines: usize,
    has_ended: bool,
    place: Place,
    /// The arrays at the top level so far.
    arrays: usize,
    /// The records so far.
    pub(super) records: usize,
    parts: Parts,
}

/// The parts of a record, as ranges of the buffer.
#[derive(Default)]
struct Parts {
    start: usize,
    members: Vec<(Range<usize>, Range<usize>, bool)>,
    /// Hashes of the keys of the nested objects that are open. A collision only costs a column the type `jsonb`.
    keys: Vec<u64>,
}

impl JsonReader {
    pub(super) fn new(source: LineSource, encoding: Encoding) -> JsonReader {
        JsonReader {
            source,
            encoding,
            buffer: Vec::new(),
            position: 0,
            lines: 0,
            has_ended: false,
            place: Place::Outside,
            arrays: 0,
            records: 0,
            parts: Parts::default(),
        }
    }

    /// Whether the file has had neither a record nor an array.
    pub(super) fn is_blank(&self) -> bool {
        self.records == 0 && self.arrays == 0
    }

    /// The members of the last record.
    pub(super) fn members(&self) -> impl Iterator<Item = JsonMember<'_>> {
        self.parts.members.iter().map(|(key, value, is_beyond_jsonb)| JsonMember {
            key: &self.buffer[key.clone()],
            value: &self.buffer[value.clone()],
            is_beyond_jsonb: *is_beyond_jsonb,
        })
    }

    /// The value of one of these members.
    pub(super) fn value(&self, member: usize) -> &[u8] {
        &self.buffer[self.parts.members[member].1.clone()]
    }

    /// The text of the last record.
    pub(super) fn record(&self) -> &[u8] {
        &self.buffer[self.parts.start..self.position]
    }

    /// Reads the next record; false at the end.
    pub(super) fn read_record(&mut self) -> Result<bool, SqlError> {
        loop {
            let mut parser =
                Parser { text: &self.buffer, at: self.position, parts: &mut self.parts, is_beyond_jsonb: false };
            let (mut place, mut arrays) = (self.place, self.arrays);
            let found = parser.record(&mut place, &mut arrays);
            let at = parser.at;
            // Near the end of the buffer, a word or a number may be cut. The record is then parsed again.
            if at + "false".len() >= self.buffer.len() && !self.has_ended {
                self.refill()?;
                continue;
            }
            let has_record = found.map_err(|expected| self.syntax_error(at, expected))?;
            (self.position, self.place, self.arrays) = (at, place, arrays);
            self.records += usize::from(has_record);
            return Ok(has_record);
        }
    }

    /// Drops the records that were read, and at least doubles the rest, so that parsing again takes linear time.
    fn refill(&mut self) -> Result<(), SqlError> {
        self.lines = self.lines_before(self.position);
        self.buffer.drain(..std::mem::take(&mut self.position));
        if self.buffer.len() > MAX_RECORD_BYTES {
            let error = SqlError::usage_error(format!("record {} is longer than 64 MiB", self.records + 1));
            return Err(error.with_hint("If one object holds all rows, extract their array, as with jq .data"));
        }
        let wanted = (2 * self.buffer.len()).clamp(8, MAX_RECORD_BYTES + 1);
        while self.buffer.len() < wanted && !self.has_ended {
            let length = self.buffer.len();
            self.source.read_more(self.encoding, &mut self.buffer)?;
            self.has_ended = self.buffer.len() == length;
        }
        Ok(())
    }

    fn lines_before(&self, at: usize) -> usize {
        self.lines + memchr::memchr_iter(b'\n', &self.buffer[..at]).count()
    }

    fn syntax_error(&self, at: usize, expected: &str) -> SqlError {
        let rest = String::from_utf8_lossy(&self.buffer[at..self.buffer.len().min(at + 20)]);
        let found = rest.lines().next().map_or("the end of the file".to_owned(), |text| format!("\"{text}\""));
        let message =
            format!("line {}: invalid JSON: expected {expected}, but found {found}", self.lines_before(at) + 1);
        SqlError { sqlstate: Some("22P02".to_owned()), ..SqlError::usage_error(message) }
    }
}

/// An error names what was expected at the parser's position.
type Parsed<T> = Result<T, &'static str>;

struct Parser<'a> {
    text: &'a [u8],
    at: usize,
    parts: &'a mut Parts,
    is_beyond_jsonb: bool,
}

impl Parser<'_> {
    /// Skips white space, and returns the byte after it.
    fn peek(&mut self) -> Option<u8> {
        while let Some(b' ' | b'\n' | b'\r' | b'\t') = self.text.get(self.at) {
            self.at += 1;
        }
        self.text.get(self.at).copied()
    }

    fn take(&mut self, byte: u8) -> bool {
        let is_there = self.peek() == Some(byte);
        self.at += usize::from(is_there);
        is_there
    }

    /// Passes the punctuation before the next record, and parses that; false at the end of the text.
    fn record(&mut self, place: &mut Place, arrays: &mut usize) -> Parsed<bool> {
        loop {
            if *place == Place::Outside {
                // Files that were joined have a mark each.
                self.peek();
                self.at = self.text.len() - without_byte_order_mark(&self.text[self.at..]).len();
                if !self.take(b'[') {
                    break;
                }
                (*place, *arrays) = (Place::ArrayStart, *arrays + 1);
            } else if self.take(b']') {
                *place = Place::Outside;
            } else if *place == Place::ArrayStart || self.take(b',') {
                *place = Place::AfterElement;
                break;
            } else {
                return Err("a comma or ]");
            }
        }
        self.parts.members.clear();
        self.parts.keys.clear();
        let first = self.peek();
        self.parts.start = self.at;
        match first {
            None if *place == Place::Outside => return Ok(false),
            Some(b'{') => self.object(0)?,
            // Lines of arrays are rows, whose values must not become a row each.
            _ if *arrays > usize::from(*place != Place::Outside) => return Err("an object"),
            _ => self.member(0..0)?,
        }
        Ok(true)
    }

    fn member(&mut self, key: Range<usize>) -> Parsed<()> {
        self.peek();
        let start = self.at;
        self.is_beyond_jsonb = false;
        self.value(1)?;
        self.parts.members.push((key, start..self.at, self.is_beyond_jsonb));
        Ok(())
    }

    /// Parses an object. At depth 0 it is the record.
    fn object(&mut self, depth: usize) -> Parsed<()> {
        self.at += 1;
        let outer_keys = self.parts.keys.len();
        let mut is_open = !self.take(b'}');
        while is_open {
            if self.peek() != Some(b'"') {
                return Err("a key in double quotes");
            }
            let key = self.string()?;
            if !self.take(b':') {
                return Err("a colon");
            }
            if depth == 0 {
                self.member(key)?;
            } else {
                let mut hasher = DefaultHasher::new();
                hasher.write(text_of(&self.text[key], &mut Vec::new()).unwrap_or_default());
                self.parts.keys.push(hasher.finish());
                self.value(depth + 1)?;
            }
            is_open = self.goes_on(b'}', "a comma or }")?;
        }
        let keys = &mut self.parts.keys[outer_keys..];
        keys.sort_unstable();
        self.is_beyond_jsonb |= keys.windows(2).any(|pair| pair[0] == pair[1]);
        self.parts.keys.truncate(outer_keys);
        Ok(())
    }

    /// Passes a comma or the closing bracket; true for the comma.
    fn goes_on(&mut self, closing: u8, expected: &'static str) -> Parsed<bool> {
        if self.take(b',') { Ok(true) } else { self.take(closing).then_some(false).ok_or(expected) }
    }

    fn value(&mut self, depth: usize) -> Parsed<()> {
        match self.peek() {
            _ if depth > MAX_DEPTH => return Err("at most 500 levels of nesting"),
            Some(b'"') => self.string().map(drop)?,
            Some(b'{') => self.object(depth)?,
            Some(b'[') => {
                self.at += 1;
                let mut is_open = !self.take(b']');
                while is_open {
                    self.value(depth + 1)?;
                    is_open = self.goes_on(b']', "a comma or ]")?;
                }
            }
            _ => {
                let rest = &self.text[self.at..];
                let word = [&b"null"[..], b"true", b"false"].into_iter().find(|word| rest.starts_with(word));
                self.at += word.map(<[u8]>::len).or_else(|| number_length(rest)).ok_or("a value")?;
                if self.text.get(self.at).is_some_and(|next| next.is_ascii_alphanumeric() || b"-.".contains(next)) {
                    return Err("the end of the value");
                }
            }
        }
        Ok(())
    }

    /// Passes a string, and returns its range with the quotes. Its escapes are checked when it is used.
    fn string(&mut self) -> Parsed<Range<usize>> {
        let start = self.at;
        self.at += 1;
        loop {
            let Some(length) = memchr::memchr3(b'"', b'\\', b'\n', &self.text[self.at..]) else {
                self.at = self.text.len();
                return Err("a closing quote");
            };
            self.at += length;
            match self.text[self.at] {
                b'"' => break,
                b'\n' => return Err("a closing quote"),
                _ => self.is_beyond_jsonb |= self.text[self.at..].starts_with(b"\\u0000"),
            }
            self.at = self.text.len().min(self.at + 2);
        }
        self.at += 1;
        Ok(start..self.at)
    }
}

/// The length of the number at the start of a text.
fn number_length(text: &[u8]) -> Option<usize> {
    let mut rest = match split_digits(text.strip_prefix(b"-").unwrap_or(text)) {
        ([] | [b'0', _, ..], _) => return None,
        (_, rest) => rest,
    };
    if let [b'.', b'0'..=b'9', ..] = rest {
        rest = split_digits(&rest[1..]).1;
    }
    if let [b'e' | b'E', b'+' | b'-', power @ ..] | [b'e' | b'E', power @ ..] = rest
        && let ([_, ..], behind) = split_digits(power)
    {
        rest = behind;
    }
    Some(text.len() - rest.len())
}

/// The text of a value: a string without its quotes and escapes, and any other value as it is written.
pub(super) fn text_of<'a>(value: &'a [u8], buffer: &'a mut Vec<u8>) -> Option<&'a [u8]> {
    let [b'"', inside @ .., b'"'] = value else { return Some(value) };
    if memchr::memchr(b'\\', inside).is_none() {
        return Some(inside);
    }
    buffer.clear();
    let mut rest = inside;
    while let Some(at) = memchr::memchr(b'\\', rest) {
        buffer.extend_from_slice(&rest[..at]);
        rest = &rest[at..];
        let character = match *rest.get(1)? {
            b'u' => char::decode_utf16(std::iter::from_fn(|| take_unit(&mut rest))).next()?.ok()?,
            letter => {
                rest = &rest[2..];
                char::from(b"\"\\/\x08\x0c\n\r\t"[b"\"\\/bfnrt".iter().position(|known| *known == letter)?])
            }
        };
        buffer.extend_from_slice(character.encode_utf8(&mut [0; 4]).as_bytes());
    }
    buffer.extend_from_slice(rest);
    Some(buffer)
}

/// Takes `\uXXXX` from the start of a text.
fn take_unit(text: &mut &[u8]) -> Option<u16> {
    let (digits, rest) = text.strip_prefix(b"\\u")?.split_at_checked(4)?;
    *text = rest;
    digits.iter().try_fold(0, |unit, digit| Some(unit << 4 | char::from(*digit).to_digit(16)? as u16))
}
