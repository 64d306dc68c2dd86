//! `ltree`: a path of labels, and the words by which its two query types match a label.
//!
//! ```text
//!   Top.Science     Top 00 Science 00
//! ```
//! So the bytes sort as the paths do, and those of a path begin with those of each ancestor.

use super::BaseType;
use crate::error::{Error, Result, SqlState};
use crate::io::binary;
use crate::{Type, Value, interrupt};
use std::borrow::Cow;

/// The most labels of a path, and the most items of a query.
pub const MAX_LEVELS: usize = 65_535;
/// The most characters of a label.
const MAX_LABEL_CHARS: usize = 1_000;
/// The most characters of a label before cluster version 6.
const MAX_LEGACY_LABEL_CHARS: usize = 255;
/// The first byte of the binary forms, which the text form follows.
const BINARY_VERSION: u8 = 1;

/// A path in a tree.
pub static LTREE: BaseType = BaseType {
    oid: 13_904,
    array_oid: 13_905,
    name: "ltree",
    spelling: ("ltree", ""),
    category: 'U',
    is_preferred: false,
    length: -1,
    needs_session: false,
    stored: Type::Bytea,
    parse: |text, _| parse(text),
    write: |value, _, out| out.push_str(&to_text(value)),
    send: |value, out| send(&to_text(value), out),
    receive: |bytes| parse(text_from_binary(bytes)?),
    modifier: None,
    casts: &[],
};

/// The stored bytes of a path or query.
pub fn bytes(value: &Value) -> &[u8] {
    if let Value::Bytea(bytes) = value { bytes } else { &[] }
}

pub(super) fn stored_text(value: &Value) -> &str {
    std::str::from_utf8(bytes(value)).unwrap_or_default()
}

/// The labels of a path, from the root.
pub fn labels(value: &Value) -> impl Iterator<Item = &str> + Clone {
    stored_text(value).split_terminator('\0')
}

/// The path of some valid labels.
pub fn from_labels<'a>(labels: impl IntoIterator<Item = &'a str>) -> Result<Value> {
    let mut bytes = Vec::new();
    for (count, label) in labels.into_iter().enumerate() {
        check_levels("ltree", count + 1)?;
        bytes.extend_from_slice(label.as_bytes());
        bytes.push(0);
    }
    Ok(Value::Bytea(bytes.into()))
}

/// The text form of a path.
pub fn to_text(value: &Value) -> String {
    stored_text(value).trim_end_matches('\0').replace('\0', ".")
}

/// Reads the text form of a path.
pub fn parse(text: &str) -> Result<Value> {
    let (mut reader, mut labels) = (PathReader::new("ltree", text), Vec::new());
    while !text.is_empty() && (labels.is_empty() || reader.eat('.')) {
        check_levels("ltree", labels.len() + 1)?;
        labels.push(reader.read_label()?);
    }
    reader.expect_end().and_then(|()| from_labels(labels))
}

fn is_label_char(character: char) -> bool {
    character.is_alphanumeric() || matches!(character, '_' | '-')
}

/// Whether a path or query has a label that nodes of cluster version 5 cannot parse.
pub(crate) fn has_label_needing_v6(value: &Value) -> bool {
    let mut labels = stored_text(value).split(|character| !is_label_char(character));
    labels.any(|label| label.contains('-') || label.chars().count() > MAX_LEGACY_LABEL_CHARS)
}

pub(super) fn check_levels(ty: &str, count: usize) -> Result<()> {
    if count <= MAX_LEVELS {
        return interrupt::spend(1);
    }
    let message = format!("number of {ty} items exceeds the maximum allowed ({MAX_LEVELS})");
    Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, message))
}

pub(super) fn send(text: &str, out: &mut Vec<u8>) {
    out.push(BINARY_VERSION);
    out.extend_from_slice(text.as_bytes());
}

pub(super) fn text_from_binary(bytes: &[u8]) -> Result<&str> {
    binary::utf8(bytes.strip_prefix(&[BINARY_VERSION]).ok_or_else(binary::malformed_binary_error)?)
}

/// A place in the text form of a path or query.
pub(super) struct PathReader<'a> {
    ty: &'static str,
    whole: &'a str,
    pub(super) rest: &'a str,
}

impl<'a> PathReader<'a> {
    pub(super) fn new(ty: &'static str, text: &'a str) -> PathReader<'a> {
        PathReader { ty, whole: text, rest: text }
    }

    pub(super) fn eat(&mut self, symbol: char) -> bool {
        self.rest.strip_prefix(symbol).map(|rest| self.rest = rest).is_some()
    }

    pub(super) fn expect_end(&self) -> Result<()> {
        if self.rest.is_empty() { Ok(()) } else { Err(self.error()) }
    }

    fn read_label(&mut self) -> Result<&'a str> {
        let mut length = 0;
        for (count, next) in self.rest.chars().take_while(|next| is_label_char(*next)).enumerate() {
            if count == MAX_LABEL_CHARS {
                let error = Error::new(SqlState::NAME_TOO_LONG, "label string is too long");
                return Err(error.with_detail(format!("A label has at most {MAX_LABEL_CHARS} characters.")));
            }
            length += next.len_utf8();
        }
        interrupt::spend(length)?;
        let label;
        (label, self.rest) = self.rest.split_at(length);
        if label.is_empty() { Err(self.error()) } else { Ok(label) }
    }

    pub(super) fn read_label_pattern(&mut self) -> Result<LabelPattern<'a>> {
        let mut word =
            LabelPattern { text: self.read_label()?, by_parts: false, ignores_case: false, is_prefix: false };
        loop {
            interrupt::spend(1)?;
            match () {
                () if self.eat('%') => word.by_parts = true,
                () if self.eat('@') => word.ignores_case = true,
                () if self.eat('*') => word.is_prefix = true,
                () => return Ok(word),
            }
        }
    }

    pub(super) fn error(&self) -> Error {
        if self.rest.is_empty() {
            let error = Error::new(SqlState::SYNTAX_ERROR, format!("{} syntax error", self.ty));
            return error.with_detail("Unexpected end of input.");
        }
        let place = self.whole[..self.whole.len() - self.rest.len()].chars().count() + 1;
        Error::new(SqlState::SYNTAX_ERROR, format!("{} syntax error at character {place}", self.ty))
    }
}

/// A condition on one label.
#[derive(Clone, Copy)]
pub(super) struct LabelPattern<'a> {
    text: &'a str,
    /// `%`: each of its parts between underscores must match some part of the label.
    by_parts: bool,
    /// `@`
    ignores_case: bool,
    /// `*`
    is_prefix: bool,
}

impl<'a> LabelPattern<'a> {
    /// The only label that matches, if there is just one.
    pub(super) fn exact_label(self) -> Option<&'a str> {
        Some(self.text).filter(|_| !(self.by_parts || self.ignores_case || self.is_prefix))
    }

    pub(super) fn matches(self, label: &str) -> Result<bool> {
        interrupt::spend(if self.exact_label().is_some() { 1 } else { self.text.len() * label.len() })?;
        let folded = |text| if self.ignores_case { Cow::Owned(str::to_lowercase(text)) } else { Cow::Borrowed(text) };
        let (wanted, label) = (folded(self.text), folded(label));
        let fits = |wanted: &str, found: &str| if self.is_prefix { found.starts_with(wanted) } else { found == wanted };
        if !self.by_parts {
            return Ok(fits(&wanted, &label));
        }
        Ok(wanted.split('_').all(|part| part.is_empty() || label.split('_').any(|found| fits(part, found))))
    }

    pub(super) fn write(self, out: &mut String) {
        out.push_str(self.text);
        let flags = [(self.by_parts, '%'), (self.ignores_case, '@'), (self.is_prefix, '*')];
        out.extend(flags.into_iter().filter_map(|(is_set, flag)| is_set.then_some(flag)));
    }
}
