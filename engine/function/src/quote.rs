//! Texts as SQL writes them: quoting, `format`, qualified names, Unicode escapes and normal forms.

use crate::Volatility::{Immutable, Stable};
use crate::{Builtin, Call, builtin, text_value};
use quorate_types::budget::{self, ListBuilder, TextBuilder, ValueBudget};
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::identifier::quote_ident;
use quorate_types::{Type, Value, interrupt};
use std::borrow::Cow;
use unicode_normalization::UnicodeNormalization;

pub(crate) static BUILTINS: &[Builtin] = &[
    builtin("quote_ident(text) -> text", Immutable, |c| Ok(text_value(quote_ident(c.text(0))))),
    builtin("quote_literal(text) -> text", Immutable, quoted),
    builtin("quote_literal(any) -> text", Stable, quoted),
    builtin("quote_nullable(text) -> text", Immutable, quoted).takes_nulls(),
    builtin("quote_nullable(any) -> text", Stable, quoted).takes_nulls(),
    builtin("format(text, any?...) -> text", Stable, format).takes_nulls(),
    builtin("parse_ident(str text, strict bool = true) -> text[]", Immutable, parse_ident),
    builtin("unistr(text) -> text", Immutable, unistr),
    builtin("normalize(text, text?) -> text", Immutable, |c| normalized(c).map(TextBuilder::finish)),
    builtin("is_normalized(text, text?) -> bool", Immutable, |c| Ok((normalized(c)?.as_str() == c.text(0)).into())),
];

fn invalid_argument_error(message: impl Into<Cow<'static, str>>) -> Error {
    Error::new(SqlState::INVALID_PARAMETER_VALUE, message)
}

fn quoted(call: &Call<'_>) -> Result<Value> {
    let text =
        quorate_types::cast(call.arg(0), call.arg_type(0), &Type::Text, quorate_types::CastKind::Explicit, call.types)?;
    literal(text.as_str()).map(text_value)
}

fn literal(text: Option<&str>) -> Result<String> {
    let Some(text) = text else { return Ok("NULL".to_owned()) };
    let mut out = TextBuilder::default();
    out.push(if text.contains('\\') { "E'" } else { "'" })?;
    out.push_changed(text, |piece, out| {
        for part in piece.split_inclusive(['\'', '\\']) {
            out.push_str(part);
            out.extend(part.chars().next_back().filter(|last| matches!(last, '\'' | '\\')));
        }
    })?;
    out.push("'")?;
    Ok(out.into_string())
}

/// The state of expanding a template of `format`. A specifier is `%[position$][-][width | * | *position$]type`.
struct FormatExpander<'a, 'c> {
    call: &'a Call<'c>,
    rest: &'a str,
    /// The argument that a specifier without a position takes.
    next: usize,
}

fn format(call: &Call<'_>) -> Result<Value> {
    let Some(rest) = call.arg(0).as_str() else { return Ok(Value::Null) };
    let (mut template, mut out) = (FormatExpander { call, rest, next: 1 }, TextBuilder::default());
    while let Some((plain, rest)) = template.rest.split_once('%') {
        out.push(plain)?;
        template.rest = rest;
        if template.eat('%') { out.push("%")? } else { template.specifier(&mut out)? }
    }
    out.push(template.rest)?;
    Ok(out.finish())
}

impl FormatExpander<'_, '_> {
    fn eat(&mut self, mark: char) -> bool {
        self.rest.strip_prefix(mark).map(|rest| self.rest = rest).is_some()
    }

    fn number(&mut self) -> Result<Option<i32>> {
        let (digits, rest) = self.rest.split_at(self.rest.bytes().take_while(u8::is_ascii_digit).count());
        self.rest = rest;
        let number = (!digits.is_empty()).then(|| digits.parse());
        number.transpose().map_err(|_| Error::new(SqlState::NUMERIC_VALUE_OUT_OF_RANGE, "number is out of range"))
    }

    /// `n$`, if it comes next.
    fn position(&mut self) -> Result<Option<usize>> {
        let start = self.rest;
        match self.number()? {
            Some(0) if self.eat('$') => {
                Err(invalid_argument_error("format specifies argument 0, but arguments are numbered from 1"))
            }
            Some(place) if self.eat('$') => Ok(Some(place as usize)),
            _ => {
                self.rest = start;
                Ok(None)
            }
        }
    }

    /// The place of the argument that a specifier takes.
    fn take_argument(&mut self, position: Option<usize>) -> Result<usize> {
        let place = position.unwrap_or(self.next);
        self.next = place + 1;
        if place < self.call.args.len() {
            Ok(place)
        } else {
            Err(invalid_argument_error("too few arguments for format()"))
        }
    }

    /// The text form of an argument.
    fn argument(&mut self, position: Option<usize>) -> Result<Option<String>> {
        let place = self.take_argument(position)?;
        let value = self.call.arg(place);
        (!value.is_null())
            .then(|| budget::to_text_within_budget(value, self.call.arg_type(place), self.call.types))
            .transpose()
    }

    fn specifier(&mut self, out: &mut TextBuilder) -> Result<()> {
        // A plain `%s` is written in place.
        if self.eat('s') {
            let place = self.take_argument(None)?;
            return out.push_value(self.call.arg(place), self.call.arg_type(place), self.call.types);
        }
        let (position, mut is_left) = (self.position()?, false);
        while self.eat('-') {
            is_left = true;
        }
        let width = if self.eat('*') {
            let position = self.position()?;
            let width = self.argument(position)?.map(|text| Value::parse(&text, &Type::Int4, self.call.types));
            width.transpose()?.and_then(|width| width.as_i64())
        } else {
            self.number()?.map(i64::from)
        };
        let kind =
            self.rest.chars().next().ok_or_else(|| invalid_argument_error("unterminated format() type specifier"))?;
        if !matches!(kind, 's' | 'I' | 'L') || !self.eat(kind) {
            return Err(invalid_argument_error(format!("unrecognized format() type specifier \"{kind}\"")));
        }
        let text = match (kind, self.argument(position)?) {
            ('s', text) => text.unwrap_or_default(),
            ('L', text) => literal(text.as_deref())?,
            (_, Some(name)) => quote_ident(&name),
            (_, None) => {
                let message = "null values cannot be formatted as an SQL identifier";
                return Err(Error::new(SqlState::NULL_VALUE_NOT_ALLOWED, message));
            }
        };
        let width = width.unwrap_or(0);
        let (is_left, blanks) =
            (is_left || width < 0, (width.unsigned_abs() as usize).saturating_sub(text.chars().count()));
        out.repeat(" ", if is_left { 0 } else { blanks })?;
        out.push(&text)?;
        out.repeat(" ", if is_left { blanks } else { 0 })
    }
}

/// The parts of a qualified name. Unless it is strict, anything may follow the last.
fn parse_ident(call: &Call<'_>) -> Result<Value> {
    let wrong = || invalid_argument_error(format!("string is not a valid identifier: \"{}\"", call.text(0)));
    let (mut parts, mut rest) = (ListBuilder::default(), call.text(0));
    loop {
        let (name, after) = identifier(rest.trim_ascii_start()).ok_or_else(wrong)?;
        parts.push(text_value(name))?;
        match after.trim_ascii_start() {
            after if after.starts_with('.') => rest = &after[1..],
            after if after.is_empty() || !call.flag(1, true) => return Ok(parts.finish(Type::Text)),
            _ => return Err(wrong()),
        }
    }
}

/// The name that a text begins with, and the rest.
fn identifier(text: &str) -> Option<(String, &str)> {
    if let Some(inside) = text.strip_prefix('"') {
        let mut end = inside.find('"')?;
        while inside[end + 1..].starts_with('"') {
            end += 2 + inside[end + 2..].find('"')?;
        }
        return (end > 0).then(|| (inside[..end].replace("\"\"", "\""), &inside[end + 1..]));
    }
    let is_letter = |byte: u8| byte.is_ascii_alphabetic() || byte == b'_' || !byte.is_ascii();
    let length = text.bytes().take_while(|byte| is_letter(*byte) || byte.is_ascii_digit() || *byte == b'$').count();
    text.bytes().next().is_some_and(is_letter).then(|| (text[..length].to_ascii_lowercase(), &text[length..]))
}

/// Reads `\XXXX`, `\+XXXXXX`, `\uXXXX` and `\UXXXXXXXX`.
fn unistr(call: &Call<'_>) -> Result<Value> {
    let syntax = |message| Error::new(SqlState::SYNTAX_ERROR, message);
    let (mut out, mut rest) = (TextBuilder::default(), call.text(0));
    while let Some((plain, after)) = rest.split_once('\\') {
        out.push(plain)?;
        if let Some(after) = after.strip_prefix('\\') {
            out.push("\\")?;
            rest = after;
            continue;
        }
        let (mut code, mut after) = code_point(after).ok_or_else(|| syntax("invalid Unicode escape"))?;
        if (0xd800..0xe000).contains(&code) {
            let second = after.strip_prefix('\\').and_then(code_point);
            let second = second.filter(|(low, _)| code < 0xdc00 && (0xdc00..0xe000).contains(low));
            let (low, behind) = second.ok_or_else(|| syntax("invalid Unicode surrogate pair"))?;
            (code, after) = (0x10000 + ((code - 0xd800) << 10) + (low - 0xdc00), behind);
        }
        let character = char::from_u32(code).filter(|character| *character != '\0');
        let character =
            character.ok_or_else(|| invalid_argument_error(format!("invalid Unicode code point: {code:04X}")))?;
        out.push(character.encode_utf8(&mut [0; 4]))?;
        rest = after;
    }
    out.push(rest)?;
    Ok(out.finish())
}

fn code_point(text: &str) -> Option<(u32, &str)> {
    let marked = [("+", 6), ("u", 4), ("U", 8), ("", 4)].map(|(mark, length)| Some((text.strip_prefix(mark)?, length)));
    let (rest, length) = marked.into_iter().flatten().next()?;
    let (digits, rest) = rest.split_at_checked(length)?;
    digits.bytes().all(|byte| byte.is_ascii_hexdigit()).then_some((u32::from_str_radix(digits, 16).ok()?, rest))
}

fn normalized(call: &Call<'_>) -> Result<TextBuilder> {
    // The library keeps a run of combining marks in memory, at eight bytes each.
    let _marks = ValueBudget::of(if call.text(0).is_ascii() { 0 } else { 4 * call.text(0).len() })?;
    let source = call.text(0).chars().take_while(|_| !interrupt::should_stop(4));
    let form = call.optional_arg(1).map_or("NFC", |_| call.text(1));
    let mut characters: Box<dyn Iterator<Item = char>> = match form.to_ascii_uppercase().as_str() {
        "NFC" => Box::new(source.nfc()),
        "NFD" => Box::new(source.nfd()),
        "NFKC" => Box::new(source.nfkc()),
        "NFKD" => Box::new(source.nfkd()),
        _ => return Err(invalid_argument_error(format!("invalid normalization form: {form}"))),
    };
    let mut out = TextBuilder::default();
    interrupt::run_abortable(|| characters.try_for_each(|character| out.push(character.encode_utf8(&mut [0; 4]))))??;
    Ok(out)
}
