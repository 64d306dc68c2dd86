//! LISTEN, UNLISTEN and NOTIFY.

use super::StatementKind;
use crate::lex::token_cursor::TokenCursor;
use quorate_types::error::Result;
use sqlparser::tokenizer::Token;

/// Parses what follows LISTEN.
pub(crate) fn parse_listen(cursor: &mut TokenCursor<'_>) -> Result<StatementKind> {
    cursor.name().map(StatementKind::Listen)
}

/// Parses what follows UNLISTEN.
pub(crate) fn parse_unlisten(cursor: &mut TokenCursor<'_>) -> Result<StatementKind> {
    let all = cursor.eat_token(&Token::Mul);
    (!all).then(|| cursor.name()).transpose().map(StatementKind::Unlisten)
}

/// Parses what follows NOTIFY.
pub(crate) fn parse_notify(cursor: &mut TokenCursor<'_>) -> Result<StatementKind> {
    let channel = cursor.name()?;
    let payload = if cursor.eat_token(&Token::Comma) { cursor.parse_string_literal()? } else { String::new() };
    Ok(StatementKind::Notify { channel, payload })
}
