//! Reads JSON text, with PostgreSQL's errors.

use super::{Json, MAX_DEPTH, Selection, nesting_limit_error};
use crate::budget::{self, ValueBudget};
use crate::error::{Error, Result, SqlState};
use crate::json_text::first_value;
use crate::{Numeric, Text, interrupt};
use std::borrow::Cow;

pub(super) struct Parser<'a> {
    pub text: &'a str,
    pub at: usize,
    /// The tree is not wanted: numbers are not converted, escapes not looked up.
    pub check_only: bool,
    pub select: Option<&'a dyn Fn(&str) -> Selection>,
    pub budget: ValueBudget,
}

impl<'a> Parser<'a> {
    /// The token at the current position: a word or number, the rest of the text from a quote, or one character.
    fn current_token_text(&self) -> &'a str {
        let text: &'a str = self.text;
        let rest = &text[self.at.min(text.len())..];
        let Some(first) = rest.chars().next() else {
            return "";
        };
        let word = |character: char| character.is_alphanumeric() || matches!(character, '_' | '-' | '+' | '.');
        let end = match first {
            '"' => rest.len(),
            first if word(first) => rest.find(|character| !word(character)).unwrap_or(rest.len()),
            first => first.len_utf8(),
        };
        &rest[..end]
    }

    pub(super) fn parse_document(&mut self) -> Result<Json> {
        let value = self.value(0)?;
        self.skip_whitespace();
        if self.at < self.text.len() {
            return Err(self.expected_token_error("end of input"));
        }
        Ok(value)
    }

    fn peek(&self) -> Option<u8> {
        self.text.as_bytes().get(self.at).copied()
    }

    fn skip_whitespace(&mut self) {
        while matches!(self.peek(), Some(b' ' | b'\t' | b'\n' | b'\r')) {
            self.at += 1;
        }
    }

    fn value(&mut self, depth: usize) -> Result<Json> {
        if depth > MAX_DEPTH {
            return Err(nesting_limit_error());
        }
        self.skip_whitespace();
        match self.peek() {
            Some(b'{') => self.parse_object(depth),
            Some(b'[') => self.parse_array(depth),
            Some(b'"') => Ok(Json::String(Text::new(&self.parse_string()?))),
            Some(b'-' | b'0'..=b'9') => self.parse_number(),
            Some(b't') => self.word("true", Json::Bool(true)),
            Some(b'f') => self.word("false", Json::Bool(false)),
            Some(b'n') => self.word("null", Json::Null),
            _ => Err(self.expected_token_error("JSON value")),
        }
    }

    /// Counts a member of an array or object plus `more` bytes, and returns whether the tree is wanted.
    fn charge_member_if_retained(&mut self, more: usize, member: &Json) -> Result<bool> {
        let own = match member {
            _ if self.check_only => return interrupt::spend(4).map(|()| false),
            Json::Array(_) | Json::Object(_) => 0,
            scalar => budget::json_charged_bytes(scalar)?,
        };
        self.budget.grow(size_of::<Json>() + more + own).map(|()| true)
    }

    fn word(&mut self, word: &str, value: Json) -> Result<Json> {
        let rest = &self.text[self.at..];
        let next = rest.as_bytes().get(word.len());
        if !rest.starts_with(word) || next.is_some_and(|byte| byte.is_ascii_alphanumeric() || *byte == b'_') {
            return Err(self.invalid_token_error());
        }
        self.at += word.len();
        Ok(value)
    }

    fn parse_array(&mut self, depth: usize) -> Result<Json> {
        self.at += 1;
        let mut elements = Vec::new();
        self.skip_whitespace();
        if self.peek() == Some(b']') {
            self.at += 1;
            return Ok(Json::Array(elements));
        }
        loop {
            let element = self.value(depth + 1)?;
            if self.charge_member_if_retained(0, &element)? {
                elements.push(element);
            }
            self.skip_whitespace();
            match self.peek() {
                Some(b',') => self.at += 1,
                Some(b']') => break,
                _ => return Err(self.expected_token_error("\",\" or \"]\"")),
            }
        }
        self.at += 1;
        Ok(Json::Array(elements))
    }

    fn parse_object(&mut self, depth: usize) -> Result<Json> {
        self.at += 1;
        let mut pairs = Vec::new();
        self.skip_whitespace();
        if self.peek() == Some(b'}') {
            self.at += 1;
            return Ok(Json::Object(pairs));
        }
        loop {
            self.skip_whitespace();
            if self.peek() != Some(b'"') {
                return Err(self.expected_token_error(if pairs.is_empty() { "string or \"}\"" } else { "string" }));
            }
            let key = self.parse_string()?;
            self.skip_whitespace();
            if self.peek() != Some(b':') {
                return Err(self.expected_token_error("\":\""));
            }
            self.at += 1;
            if let Some(value) = self.parse_member_value(&key, depth + 1)?
                && (self.charge_member_if_retained(size_of::<Text>() + key.len(), &value)? || pairs.is_empty())
            {
                pairs.push((Text::new(&key), value));
            }
            self.skip_whitespace();
            match self.peek() {
                Some(b',') => self.at += 1,
                Some(b'}') => break,
                _ => return Err(self.expected_token_error("\",\" or \"}\"")),
            }
        }
        self.at += 1;
        Ok(Json::object(pairs))
    }

    /// The value of a member, unless it is omitted.
    fn parse_member_value(&mut self, key: &str, depth: usize) -> Result<Option<Json>> {
        match self.select.map_or(Selection::Enter, |select| select(key)) {
            Selection::Enter => self.value(depth).map(Some),
            Selection::Whole => {
                let select = self.select.take();
                let value = self.value(depth)?;
                self.select = select;
                Ok(Some(value))
            }
            Selection::Omit => {
                self.skip_whitespace();
                let length = first_value(&self.text[self.at..]).len();
                self.at += length;
                interrupt::spend(1 + length / 64).map(|()| None)
            }
        }
    }

    fn parse_number(&mut self) -> Result<Json> {
        let start = self.at;
        let digits = |parser: &mut Self| {
            let from = parser.at;
            while matches!(parser.peek(), Some(b'0'..=b'9')) {
                parser.at += 1;
            }
            parser.at > from
        };
        if self.peek() == Some(b'-') {
            self.at += 1;
        }
        let zero = self.peek() == Some(b'0');
        let integer = self.at;
        let mut valid = digits(self) && !(zero && self.at > integer + 1);
        if self.peek() == Some(b'.') {
            self.at += 1;
            valid &= digits(self);
        }
        if matches!(self.peek(), Some(b'e' | b'E')) {
            self.at += 1;
            if matches!(self.peek(), Some(b'+' | b'-')) {
                self.at += 1;
            }
            valid &= digits(self);
        }
        if !valid || self.peek().is_some_and(|byte| byte.is_ascii_alphanumeric() || byte == b'_') {
            self.at = start;
            return Err(self.invalid_token_error());
        }
        if self.check_only {
            return Ok(Json::Null);
        }
        let written = &self.text[start..self.at];
        written.parse::<i64>().map(Numeric::from).or_else(|_| written.parse::<Numeric>()).map(Json::Number)
    }

    fn parse_string(&mut self) -> Result<Cow<'a, str>> {
        let open = self.at;
        self.at += 1;
        let mut out = String::new();
        loop {
            let rest = &self.text[self.at..];
            let Some(length) = rest.bytes().position(|byte| byte == b'"' || byte == b'\\' || byte < 0x20) else {
                self.at = open;
                return Err(self.invalid_token_error());
            };
            interrupt::spend(1 + length / 16)?;
            self.at += length + 1;
            if out.is_empty() && rest.as_bytes()[length] == b'"' {
                return Ok(Cow::Borrowed(&rest[..length]));
            }
            out.push_str(&rest[..length]);
            match rest.as_bytes()[length] {
                b'"' => return Ok(out.into()),
                b'\\' => out.push(self.parse_escape()?),
                byte => {
                    let detail = format!("Character with value 0x{byte:02x} must be escaped.");
                    return Err(syntax_error(detail));
                }
            }
        }
    }

    /// The character of an escape whose backslash was read.
    fn parse_escape(&mut self) -> Result<char> {
        let Some(byte) = self.peek() else {
            return Err(syntax_error(UNEXPECTED_END_MESSAGE));
        };
        let start = self.at - 1;
        self.at += 1;
        Ok(match byte {
            b'"' | b'\\' | b'/' => char::from(byte),
            b'b' => '\u{8}',
            b'f' => '\u{c}',
            b'n' => '\n',
            b'r' => '\r',
            b't' => '\t',
            b'u' => return self.parse_unicode_escape(),
            _ => {
                let end = self.text[start + 1..].chars().next().map_or(1, char::len_utf8);
                let found = &self.text[start..start + 1 + end];
                return Err(syntax_error(format!("Escape sequence \"{found}\" is invalid.")));
            }
        })
    }

    fn parse_unicode_escape(&mut self) -> Result<char> {
        let first = self.hex4()?;
        if self.check_only {
            return Ok(' ');
        }
        let code = match first {
            0xd800..=0xdbff => {
                let paired = self.text[self.at..].starts_with("\\u");
                self.at += if paired { 2 } else { 0 };
                let second = if paired { self.hex4()? } else { 0 };
                if !(0xdc00..=0xdfff).contains(&second) {
                    return Err(syntax_error("Unicode low surrogate must follow a high surrogate."));
                }
                0x10000 + ((first - 0xd800) << 10) + (second - 0xdc00)
            }
            0xdc00..=0xdfff => {
                return Err(syntax_error("Unicode low surrogate must follow a high surrogate."));
            }
            other => other,
        };
        match char::from_u32(code) {
            Some('\0') | None => {
                Err(Error::new(SqlState::UNTRANSLATABLE_CHARACTER, "unsupported Unicode escape sequence")
                    .with_detail("\\u0000 cannot be converted to text."))
            }
            Some(character) => Ok(character),
        }
    }

    fn hex4(&mut self) -> Result<u32> {
        let digits = self.text.get(self.at..self.at + 4);
        let code = digits.filter(|digits| digits.bytes().all(|byte| byte.is_ascii_hexdigit()));
        let code = code.and_then(|digits| u32::from_str_radix(digits, 16).ok());
        self.at += 4;
        code.ok_or_else(|| syntax_error("\"\\u\" must be followed by four hexadecimal digits."))
    }

    /// The error for an invalid token.
    fn invalid_token_error(&self) -> Error {
        match self.current_token_text() {
            "" => syntax_error(UNEXPECTED_END_MESSAGE),
            token => syntax_error(format!("Token \"{token}\" is invalid.")),
        }
    }

    /// The error for an unexpected or invalid token.
    fn expected_token_error(&mut self, wanted: &str) -> Error {
        let token = self.current_token_text();
        let known = match token.as_bytes().first() {
            None => return syntax_error(UNEXPECTED_END_MESSAGE),
            Some(b'{' | b'}' | b'[' | b']' | b',' | b':') => true,
            Some(b'"') => return self.expected_string_error(wanted),
            Some(b'-' | b'0'..=b'9') => self.parse_number().is_ok(),
            _ => matches!(token, "true" | "false" | "null"),
        };
        if known { token_mismatch_error(wanted, token) } else { syntax_error(format!("Token \"{token}\" is invalid.")) }
    }

    fn expected_string_error(&mut self, wanted: &str) -> Error {
        let start = self.at;
        match self.parse_string() {
            Ok(_) => token_mismatch_error(wanted, &self.text[start..self.at]),
            Err(error) => error,
        }
    }
}

fn token_mismatch_error(wanted: &str, found: &str) -> Error {
    syntax_error(format!("Expected {wanted}, but found \"{found}\"."))
}

const UNEXPECTED_END_MESSAGE: &str = "The input string ended unexpectedly.";

fn syntax_error(detail: impl Into<String>) -> Error {
    Error::new(SqlState::INVALID_TEXT_REPRESENTATION, "invalid input syntax for type json").with_detail(detail)
}
