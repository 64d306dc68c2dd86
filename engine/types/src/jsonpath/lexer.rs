//! Tokens of a path.

use crate::error::{Error, Result, SqlState};

#[derive(Clone, Debug, PartialEq)]
pub(super) enum Token {
    /// An operator or bracket.
    Mark(&'static str),
    /// An unquoted name or keyword.
    Word(String),
    String(String),
    Variable(String),
    Number(String),
}

const SYMBOLS: [&str; 29] = [
    "**", "&&", "||", "==", "!=", "<>", "<=", ">=", "$", "@", "?", ".", "*", "[", "]", "(", ")", "{", "}", ",", "+",
    "-", "/", "%", "<", ">", "!", "=", "&",
];

/// The tokens with the text of each, for messages.
pub(super) fn tokenize(text: &str) -> Result<Vec<(Token, String)>> {
    let mut tokens = Vec::new();
    let (mut rest, mut budget) = (text, crate::budget::ValueBudget::default());
    loop {
        budget.grow(2 * size_of::<(Token, String)>())?;
        rest = rest.trim_start_matches(|c: char| c.is_ascii_whitespace());
        if let Some(comment) = rest.strip_prefix("/*") {
            let missing = || syntax_error("unexpected end of comment of jsonpath input");
            rest = comment.split_once("*/").ok_or_else(missing)?.1;
            continue;
        }
        let Some(first) = rest.chars().next() else { return Ok(tokens) };
        let before = rest;
        let after_dollar = rest.strip_prefix('$').unwrap_or("");
        let token = if let Some(inside) = rest.strip_prefix('"') {
            let (text, after) = read_quoted(inside)?;
            rest = after;
            Token::String(text)
        } else if let Some(inside) = after_dollar.strip_prefix('"') {
            let (name, after) = read_quoted(inside)?;
            rest = after;
            Token::Variable(name)
        } else if after_dollar.starts_with(is_name_char) {
            let (name, after) = name(after_dollar)?;
            rest = after;
            Token::Variable(name)
        } else if first.is_ascii_digit() || first == '.' && rest[1..].starts_with(|c: char| c.is_ascii_digit()) {
            let length = number_length(rest);
            let digits = &rest[..length];
            rest = &rest[length..];
            crate::numeric::refuse_newer_literal(digits, rest)?;
            if rest.starts_with(is_name_char) {
                return Err(syntax_error(format!(
                    "trailing junk after numeric literal at or near \"{digits}{}\" of jsonpath input",
                    &rest[..rest.chars().next().map_or(0, char::len_utf8)]
                )));
            }
            Token::Number(digits.to_string())
        } else if let Some(mark) = SYMBOLS.iter().find(|mark| rest.starts_with(**mark)) {
            rest = &rest[mark.len()..];
            Token::Mark(mark)
        } else {
            let (name, after) = name(rest)?;
            if after.len() == rest.len() {
                return Err(syntax_error(format!("syntax error at or near \"{first}\" of jsonpath input")));
            }
            rest = after;
            Token::Word(name)
        };
        tokens.push((token, before[..before.len() - rest.len()].to_string()));
    }
}

pub(super) fn syntax_error(message: impl Into<std::borrow::Cow<'static, str>>) -> Error {
    Error::new(SqlState::SYNTAX_ERROR, message)
}

fn is_name_char(c: char) -> bool {
    !c.is_ascii_whitespace() && !"?%$.[]{}()|&!=<>@#,*:-+/\"".contains(c)
}

fn number_length(text: &str) -> usize {
    let digits = |from: usize| text[from..].bytes().take_while(u8::is_ascii_digit).count();
    let mut length = digits(0);
    // A point after digits belongs to the number, unless a member follows: `1.e3` is a thousand.
    if let Some(rest) = text[length..].strip_prefix('.')
        && (exponent_length(rest) > 0 || !rest.starts_with(|c: char| c.is_ascii_alphabetic() || c == '*'))
    {
        length += 1;
        length += digits(length);
    }
    length + exponent_length(&text[length..])
}

fn exponent_length(text: &str) -> usize {
    let Some(rest) = text.strip_prefix(['e', 'E']) else { return 0 };
    let sign = usize::from(rest.starts_with(['+', '-']));
    let digits = rest[sign..].bytes().take_while(u8::is_ascii_digit).count();
    if digits > 0 { 1 + sign + digits } else { 0 }
}

fn name(text: &str) -> Result<(String, &str)> {
    let mut out = String::new();
    let mut rest = text;
    while let Some(c) = rest.chars().next().filter(|c| is_name_char(*c)) {
        rest = &rest[c.len_utf8()..];
        if c == '\\' {
            rest = read_escape(rest, &mut out)?;
        } else {
            out.push(c);
        }
    }
    Ok((out, rest))
}

/// Text up to the closing quote, and what follows.
fn read_quoted(text: &str) -> Result<(String, &str)> {
    let mut out = String::new();
    let mut rest = text;
    loop {
        let c =
            rest.chars().next().ok_or_else(|| syntax_error("unterminated quoted string at end of jsonpath input"))?;
        rest = &rest[c.len_utf8()..];
        match c {
            '"' => return Ok((out, rest)),
            '\\' => rest = read_escape(rest, &mut out)?,
            c => out.push(c),
        }
    }
}

/// Reads the escape after a backslash: JSON's escapes, `\xHH`, `\u{...}`, `\v`, or the character itself.
fn read_escape<'a>(text: &'a str, out: &mut String) -> Result<&'a str> {
    let first = text.chars().next().ok_or_else(|| syntax_error("unexpected end after backslash of jsonpath input"))?;
    let rest = &text[first.len_utf8()..];
    let plain = match first {
        'b' => '\u{8}',
        'f' => '\u{c}',
        'n' => '\n',
        'r' => '\r',
        't' => '\t',
        'v' => '\u{b}',
        'x' | 'u' => {
            let (digits, rest) = match rest.strip_prefix('{').and_then(|rest| rest.split_once('}')) {
                Some((digits, rest)) if first == 'u' => (digits, rest),
                _ => {
                    let length = if first == 'x' { 2 } else { 4 };
                    (rest.get(..length).unwrap_or(""), rest.get(length..).unwrap_or(""))
                }
            };
            let code = u32::from_str_radix(digits, 16).ok().filter(|_| !digits.starts_with('+'));
            let c = code.and_then(char::from_u32).filter(|c| *c != '\0');
            out.push(c.ok_or_else(|| syntax_error("invalid Unicode escape sequence of jsonpath input"))?);
            return Ok(rest);
        }
        other => other,
    };
    out.push(plain);
    Ok(rest)
}
