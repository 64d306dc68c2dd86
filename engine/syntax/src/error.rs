//! Syntax errors as PostgreSQL words them, with the place and a hint for misspelt keywords.

use crate::lex::position::SourceText;
use crate::words;
use quorate_types::error::{Error, SqlState};
use sqlparser::parser::ParserError;
use sqlparser::tokenizer::{Location, Token, TokenWithSpan};

const SYNTAX_ERROR_PREFIX: &str = "syntax error ";

/// `syntax error at or near "x"`, at this token.
pub(crate) fn syntax_error_at_token(places: &SourceText<'_>, token: &TokenWithSpan, begins_statement: bool) -> Error {
    let Some((start, end)) = places.span(token.span).filter(|_| token.token != Token::EOF) else {
        return syntax_error_at_end(places);
    };
    let text = places.text(start, end);
    let error = syntax_error(format!("syntax error at or near \"{text}\"")).with_span(start, end);
    match &token.token {
        Token::Word(word) if word.quote_style.is_none() => {
            match words::suggest_keyword(&word.value, begins_statement) {
                Some(meant) => error.with_hint(format!("Did you mean \"{meant}\"?")),
                None => error,
            }
        }
        _ => error,
    }
}

/// `syntax error at end of input`.
pub(crate) fn syntax_error_at_end(places: &SourceText<'_>) -> Error {
    syntax_error("syntax error at end of input".to_string()).at(places.end_offset())
}

fn syntax_error(message: String) -> Error {
    Error::new(SqlState::SYNTAX_ERROR, message)
}

/// Whether the parser met a token that it did not expect, as opposed to a statement that it understood and rejects.
pub(crate) fn is_unexpected_token_error(error: &Error) -> bool {
    error.sqlstate() == Some(SqlState::SYNTAX_ERROR) && error.message().starts_with(SYNTAX_ERROR_PREFIX)
}

/// Turns the syntax error of a statement that is valid in PostgreSQL into 0A000.
pub(crate) fn unsupported_syntax_error(error: &Error) -> Error {
    let place = error.message().trim_start_matches(SYNTAX_ERROR_PREFIX);
    let hint = "The statement is valid in PostgreSQL, but Quorate lacks this form of it.";
    let refusal = Error::unsupported(format!("the syntax {place} is not supported"), hint);
    match error.span() {
        Some((start, end)) => refusal.with_span(start, end),
        None => refusal,
    }
}

/// The refusal of an option that PostgreSQL 16 to 18 have added to a statement.
pub(crate) fn newer_pg_option_error(statement: &str, name: &str) -> Error {
    Error::unsupported(format!("the option {} of {statement} is not supported", name.to_uppercase()), "Leave it out.")
}

/// Converts an error of sqlparser, which stopped before the token at index `next`.
pub(crate) fn from_parser_error(
    places: &SourceText<'_>,
    error: ParserError,
    tokens: &[TokenWithSpan],
    next: usize,
) -> Error {
    let message = match error {
        ParserError::RecursionLimitExceeded => {
            return nesting_limit_error("nesting", crate::lex::depth::MAX_NESTING_DEPTH);
        }
        ParserError::TokenizerError(message) | ParserError::ParserError(message) => message,
    };
    let named = location_in(&message);
    let found = named.and_then(|location| tokens.iter().position(|token| token.span.start == location));
    let first = tokens.iter().position(is_significant);
    let at = found.unwrap_or_else(|| next.min(tokens.len()));
    match tokens[at..].iter().position(is_significant) {
        Some(skip) => syntax_error_at_token(places, &tokens[at + skip], Some(at + skip) == first),
        None => syntax_error_at_end(places),
    }
}

/// `54001`, for more than `limit` of `what` inside each other.
pub(crate) fn nesting_limit_error(what: &str, limit: usize) -> Error {
    Error::new(SqlState::STATEMENT_TOO_COMPLEX, "stack depth limit exceeded")
        .with_detail(format!("The limit is {limit} levels of {what}."))
        .with_hint("Split the statement, or use = ANY (array) instead of long chains of OR.")
}

/// Whether the token is more than white space or a comment.
pub(crate) fn is_significant(token: &TokenWithSpan) -> bool {
    !matches!(token.token, Token::Whitespace(_) | Token::EOF)
}

/// The location at the end of a message of sqlparser: ` at Line: 1, Column: 8`.
fn location_in(message: &str) -> Option<Location> {
    let (_, place) = message.rsplit_once(" at Line: ")?;
    let (line, column) = place.split_once(", Column: ")?;
    let digits: String = column.chars().take_while(char::is_ascii_digit).collect();
    Some(Location::new(line.parse().ok()?, digits.parse().ok()?))
}
