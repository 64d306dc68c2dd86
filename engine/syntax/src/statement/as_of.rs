//! AS OF SYSTEM TIME: taken out of a query before the rest is read, since it may stand in the middle of it.
//!
//! ```text
//!   SELECT ... FROM t AS OF SYSTEM TIME '-10s' WHERE ...       an interval: so long ago
//!                                       '2026-11-29 10:00'     a time; without a zone, UTC
//!                                       12345                  a transaction ID
//! ```

use super::AsOf;
use crate::error;
use crate::lex::depth::NestingDepth;
use crate::lex::token_cursor::{TokenCursor, is_word};
use quorate_types::TypeContext;
use quorate_types::datetime::{Interval, parse_timestamptz};
use quorate_types::error::{Error, Result, SqlState};
use sqlparser::tokenizer::{Token, TokenWithSpan, Whitespace};

const AS_OF_KEYWORDS: [&str; 4] = ["as", "of", "system", "time"];
/// The microseconds of a day; a month of an interval counts as 30 days.
const MICROS_PER_DAY: i64 = 86_400_000_000;
const MICROS_PER_MONTH: i64 = 30 * MICROS_PER_DAY;

/// Takes the clause out of the tokens of a query: the clause, and the tokens without it.
pub(crate) fn take(
    places: crate::lex::position::SourceText<'_>,
    tokens: &[TokenWithSpan],
) -> Result<Option<(AsOf, Vec<TokenWithSpan>)>> {
    let words: Vec<usize> = (0..tokens.len()).filter(|at| error::is_significant(&tokens[*at])).collect();
    let begins = |word: &str| words.first().is_some_and(|first| is_word(&tokens[*first].token, word));
    if !["select", "with", "table", "values", "explain"].into_iter().any(begins) {
        return Ok(None);
    }
    let is_clause = |at: &usize| {
        AS_OF_KEYWORDS
            .iter()
            .enumerate()
            .all(|(ahead, word)| words.get(at + ahead).is_some_and(|token| is_word(&tokens[*token].token, word)))
    };
    let Some(at) = (0..words.len()).find(is_clause) else { return Ok(None) };
    let depth = words[..at].iter().fold(0, |depth, token| match tokens[*token].token {
        Token::LParen => depth + 1,
        Token::RParen => depth - 1,
        _ => depth,
    });
    let mut cursor = TokenCursor::new(places, &tokens[words[at]..], NestingDepth::default());
    if depth > 0 {
        return Err(Error::unsupported(
            "AS OF SYSTEM TIME inside a query is not supported",
            "Put it at the end of the outermost FROM: the whole statement reads the same state.",
        ));
    }
    let before = cursor.remaining_token_count();
    cursor.expect("as of system time")?;
    let as_of = value(&mut cursor)?;
    let taken = words[at]..words[at] + (before - cursor.remaining_token_count());
    let mut rest = tokens.to_vec();
    for token in &mut rest[taken] {
        token.token = Token::Whitespace(Whitespace::Space);
    }
    Ok(Some((as_of, rest)))
}

/// Parses the value after AS OF SYSTEM TIME.
pub(crate) fn value(cursor: &mut TokenCursor<'_>) -> Result<AsOf> {
    let Some(token) = cursor.peek() else { return Err(cursor.unexpected_token_error()) };
    let span = cursor.places.span(token.span);
    let text = match &token.token {
        Token::Number(digits, _) => {
            let digits = digits.clone();
            cursor.take();
            digits
        }
        _ => cursor.parse_string_literal().map_err(|error| {
            error.with_hint("AS OF SYSTEM TIME takes an interval ('-10s'), a time, or a transaction ID.")
        })?,
    };
    read(text.trim()).map_err(|error| match span {
        Some((start, end)) => error.or_span(start, end),
        None => error,
    })
}

fn read(text: &str) -> Result<AsOf> {
    if !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit()) {
        let id = text.parse().ok().filter(|id| *id > 0);
        return id.map(AsOf::Id).ok_or_else(|| invalid_as_of_error(text));
    }
    if text.starts_with('-') {
        let Interval { months, days, micros } = Interval::parse(text)?;
        let age = i64::from(months)
            .checked_mul(MICROS_PER_MONTH)
            .and_then(|months| months.checked_add(i64::from(days).checked_mul(MICROS_PER_DAY)?))
            .and_then(|days| days.checked_add(micros))
            .and_then(i64::checked_neg)
            .filter(|age| *age > 0);
        return age.map(AsOf::Ago).ok_or_else(|| invalid_as_of_error(text));
    }
    Ok(AsOf::Time(parse_timestamptz(text, &TypeContext::default())?))
}

fn invalid_as_of_error(text: &str) -> Error {
    Error::new(SqlState::INVALID_PARAMETER_VALUE, format!("invalid value for AS OF SYSTEM TIME: \"{text}\""))
        .with_hint("Give a negative interval ('-10s'), a time, or a transaction ID.")
}
