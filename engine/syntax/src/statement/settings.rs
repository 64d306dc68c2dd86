//! SET, RESET and SHOW: names and values of settings, and the spellings that the standard gives some of them.

use super::StatementKind;
use super::listings::parse_show_listing;
use super::transaction::transaction_modes;
use crate::lex::token_cursor::TokenCursor;
use quorate_types::error::Result;
use sqlparser::tokenizer::Token;

/// Parses what follows SET.
pub(crate) fn set(cursor: &mut TokenCursor<'_>) -> Result<StatementKind> {
    if cursor.eat("session characteristics as transaction") {
        return Ok(StatementKind::SetTransaction { modes: transaction_modes(cursor)?, session: true });
    }
    if cursor.eat("transaction snapshot") {
        return Ok(StatementKind::SetSnapshot(cursor.parse_string_literal()?));
    }
    if cursor.eat("transaction") {
        return Ok(StatementKind::SetTransaction { modes: transaction_modes(cursor)?, session: false });
    }
    if cursor.eat("constraints") {
        return super::constraint::set_constraints(cursor);
    }
    let local = cursor.eat("local");
    if !local {
        // SESSION is the default, unless it is the name's first word (SESSION AUTHORIZATION).
        if cursor.is_word(0, "session") && !cursor.is_word(1, "authorization") {
            cursor.take();
        }
    }
    if cursor.eat("time zone") {
        return Ok(StatementKind::Set { name: "timezone".into(), value: time_zone(cursor)?, local });
    }
    if cursor.eat("names") {
        let value = if cursor.at_end() { None } else { parse_setting_values(cursor)? };
        return Ok(StatementKind::Set { name: "client_encoding".into(), value, local });
    }
    if cursor.eat("schema") {
        return Ok(StatementKind::Set { name: "search_path".into(), value: parse_setting_values(cursor)?, local });
    }
    // `SET role = name` is a setting like any.
    let is_plain = cursor.is_word(1, "to") || cursor.peek_nth(1).is_some_and(|token| token.token == Token::Eq);
    if cursor.eat("session authorization") {
        return Ok(StatementKind::Set {
            name: "session_authorization".into(),
            value: parse_setting_values(cursor)?,
            local,
        });
    }
    if !is_plain && cursor.eat("role") {
        return Ok(StatementKind::Set { name: "role".into(), value: parse_setting_values(cursor)?, local });
    }
    let name = setting_name(cursor)?;
    if !cursor.eat("to") {
        cursor.expect_token(&Token::Eq)?;
    }
    Ok(StatementKind::Set { name, value: parse_setting_values(cursor)?, local })
}

/// `name`, `name.name`; lower case.
pub(super) fn setting_name(cursor: &mut TokenCursor<'_>) -> Result<String> {
    let mut name = cursor.name()?;
    while cursor.eat_token(&Token::Period) {
        name.push('.');
        name.push_str(&cursor.name()?);
    }
    Ok(name.to_lowercase())
}

/// `DEFAULT` or values with commas between them.
fn parse_setting_values(cursor: &mut TokenCursor<'_>) -> Result<Option<Vec<String>>> {
    if cursor.eat("default") {
        return Ok(None);
    }
    let mut values = vec![value(cursor)?];
    while cursor.eat_token(&Token::Comma) {
        values.push(value(cursor)?);
    }
    Ok(Some(values))
}

fn value(cursor: &mut TokenCursor<'_>) -> Result<String> {
    let sign = if cursor.eat_token(&Token::Minus) { "-" } else { "" };
    cursor.eat_token(&Token::Plus);
    match cursor.peek().map(|token| &token.token) {
        Some(Token::Number(digits, _)) => {
            let value = format!("{sign}{digits}");
            cursor.take();
            Ok(value)
        }
        Some(Token::Word(_)) if sign.is_empty() => cursor.name(),
        _ if sign.is_empty() => cursor.parse_string_literal(),
        _ => Err(cursor.unexpected_token_error()),
    }
}

/// A zone's name, an offset in hours, LOCAL, DEFAULT, or INTERVAL '+00:00' HOUR TO MINUTE.
fn time_zone(cursor: &mut TokenCursor<'_>) -> Result<Option<Vec<String>>> {
    if cursor.eat("local") {
        return Ok(None);
    }
    if cursor.eat("interval") {
        let offset = cursor.parse_string_literal()?;
        cursor.eat("hour to minute");
        return Ok(Some(vec![format!("INTERVAL '{offset}'")]));
    }
    parse_setting_values(cursor)
}

/// Parses what follows RESET.
pub(crate) fn reset(cursor: &mut TokenCursor<'_>) -> Result<StatementKind> {
    Ok(StatementKind::Reset(parse_setting_name_or_all(cursor)?))
}

/// Parses what follows SHOW.
pub(crate) fn parse_show(cursor: &mut TokenCursor<'_>) -> Result<StatementKind> {
    if cursor.eat("ranges") {
        let table = if cursor.eat("from") {
            cursor.eat("table");
            Some(cursor.object_name()?)
        } else {
            None
        };
        return Ok(StatementKind::ShowRanges { table });
    }
    if cursor.is_word(0, "nodes") && cursor.peek_nth(1).is_none() {
        cursor.take();
        return Ok(StatementKind::ShowNodes);
    }
    if let Some(query) = parse_show_listing(cursor)? {
        return Ok(query);
    }
    if cursor.eat("commit trace") {
        cursor.eat("for last transaction");
        return Ok(StatementKind::ShowCommitTrace);
    }
    Ok(StatementKind::Show(parse_setting_name_or_all(cursor)?))
}

/// ALL, a setting, or one of the names of several words.
fn parse_setting_name_or_all(cursor: &mut TokenCursor<'_>) -> Result<Option<String>> {
    if cursor.eat("all") {
        return Ok(None);
    }
    let name = if cursor.eat("time zone") {
        "timezone".into()
    } else if cursor.eat("transaction isolation level") {
        "transaction_isolation".into()
    } else if cursor.eat("session authorization") {
        "session_authorization".into()
    } else {
        setting_name(cursor)?
    };
    Ok(Some(name))
}
