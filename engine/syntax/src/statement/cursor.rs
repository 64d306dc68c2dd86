//! DECLARE, FETCH, MOVE and CLOSE.

use super::{FetchDirection, StatementKind};
use crate::front::parse_inner_statement;
use crate::lex::token_cursor::TokenCursor;
use quorate_types::error::{Error, Result, SqlState};
use sqlparser::tokenizer::Token;

/// Parses what follows DECLARE.
pub(crate) fn parse_declare(cursor: &mut TokenCursor<'_>) -> Result<StatementKind> {
    let name = cursor.name()?;
    let mut scroll = None;
    loop {
        let scrolls = cursor.eat("scroll");
        if scrolls || cursor.eat("no scroll") {
            if scroll.replace(scrolls) == Some(!scrolls) {
                return Err(Error::new(
                    SqlState::INVALID_CURSOR_DEFINITION,
                    "cannot specify both SCROLL and NO SCROLL",
                ));
            }
        } else if cursor.is_word(0, "binary") {
            let hint = "Leave BINARY out, and ask for binary results when FETCH is bound.";
            return Err(Error::unsupported("BINARY cursors are not supported", hint));
        } else if !cursor.eat("insensitive") && !cursor.eat("asensitive") {
            break;
        }
    }
    cursor.expect("cursor")?;
    let hold = cursor.eat("with hold");
    cursor.eat("without hold");
    cursor.expect("for")?;
    Ok(StatementKind::Declare { name, hold, scroll, statement: parse_inner_statement(cursor)? })
}

/// After FETCH and MOVE: `[direction] [FROM | IN] name`.
pub(crate) fn parse_fetch(cursor: &mut TokenCursor<'_>, skip: bool) -> Result<StatementKind> {
    // A single word is the cursor's name, even if it is also a direction.
    let mut direction = FetchDirection::Rows(1);
    if cursor.peek_nth(1).is_some() {
        direction = self::parse_direction(cursor)?;
        if !cursor.eat("from") {
            cursor.eat("in");
        }
    }
    Ok(StatementKind::Fetch { name: cursor.name()?, direction, skip })
}

fn parse_direction(cursor: &mut TokenCursor<'_>) -> Result<FetchDirection> {
    use FetchDirection::{Absolute, Relative, Rows};
    let words = [("next", Rows(1)), ("prior", Rows(-1)), ("first", Absolute(1)), ("last", Absolute(-1))];
    if let Some((_, direction)) = words.into_iter().find(|(word, _)| cursor.eat(word)) {
        return Ok(direction);
    }
    let is_absolute = cursor.eat("absolute");
    if is_absolute || cursor.eat("relative") {
        let count = parse_count(cursor)?.ok_or_else(|| cursor.unexpected_token_error())?;
        return Ok(if is_absolute { Absolute(count) } else { Relative(count) });
    }
    let is_backward = !cursor.eat("forward") && cursor.eat("backward");
    let count = if cursor.eat("all") { i64::MAX } else { parse_count(cursor)?.unwrap_or(1) };
    Ok(Rows(if is_backward { -count } else { count }))
}

/// A whole number with or without a sign, if one comes next.
fn parse_count(cursor: &mut TokenCursor<'_>) -> Result<Option<i64>> {
    let is_negative = cursor.eat_token(&Token::Minus);
    let is_signed = is_negative || cursor.eat_token(&Token::Plus);
    let Some(Token::Number(digits, _)) = cursor.peek().map(|token| &token.token) else {
        return if is_signed { Err(cursor.unexpected_token_error()) } else { Ok(None) };
    };
    let count: u64 = digits.parse().map_err(|_| cursor.unexpected_token_error())?;
    cursor.take();
    let count = i64::try_from(count).unwrap_or(i64::MAX);
    Ok(Some(if is_negative { -count } else { count }))
}

/// Parses what follows CLOSE.
pub(crate) fn close(cursor: &mut TokenCursor<'_>) -> Result<StatementKind> {
    if cursor.eat("all") {
        return Ok(StatementKind::CloseCursor(None));
    }
    Ok(StatementKind::CloseCursor(Some(cursor.name()?)))
}
