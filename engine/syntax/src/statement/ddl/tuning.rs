//! Statements and actions that only tune PostgreSQL's storage or statistics: CLUSTER, and some forms of ALTER.

use super::definition::{DdlStatement, TableAction};
use super::sequence::parse_number;
use crate::lex::token_cursor::TokenCursor;
use crate::statement::StatementKind;
use crate::statement::explain::{parse_boolean_option, utility_option};
use quorate_types::error::{Error, Result, SqlState};
use sqlparser::ast;
use sqlparser::tokenizer::Token;

/// Parses what follows CLUSTER.
pub(crate) fn parse_cluster(cursor: &mut TokenCursor<'_>) -> Result<StatementKind> {
    if !cursor.eat("verbose") && cursor.eat_token(&Token::LParen) {
        cluster_options(cursor)?;
    }
    let (mut table, mut index) = (None, None);
    if cursor.is_word(1, "on") {
        index = Some(cursor.name()?);
        cursor.expect("on")?;
        table = Some(cursor.object_name()?);
    } else if !cursor.at_end() {
        table = Some(cursor.object_name()?);
        index = cursor.eat("using").then(|| cursor.name()).transpose()?;
    }
    Ok(StatementKind::Definition(Box::new(DdlStatement::Cluster { table, index })))
}

fn cluster_options(cursor: &mut TokenCursor<'_>) -> Result<()> {
    loop {
        let (name, value) = utility_option(cursor)?;
        if name != "verbose" {
            return Err(Error::new(SqlState::SYNTAX_ERROR, format!("unrecognized CLUSTER option \"{name}\"")));
        }
        parse_boolean_option(&name, &value)?;
        if !cursor.eat_token(&Token::Comma) {
            return cursor.expect_token(&Token::RParen);
        }
    }
}

/// SET TABLESPACE or SET STATISTICS of ALTER INDEX, if one comes next.
pub(super) fn parse_index_tuning_action(cursor: &mut TokenCursor<'_>) -> Result<Option<TableAction>> {
    if cursor.eat("set tablespace") {
        expect_default_tablespace(&cursor.name()?)?;
        return Ok(Some(TableAction::StorageHint(None)));
    }
    if !cursor.eat("alter") {
        return Ok(None);
    }
    cursor.eat("column");
    if cursor.peek().is_some_and(|token| matches!(token.token, Token::Word(_))) {
        return Ok(None);
    }
    let key = parse_integer(cursor)?;
    if !cursor.eat("set statistics") {
        return Ok(None);
    }
    parse_number(cursor).map(|_| Some(TableAction::KeyStatistics(key)))
}

/// Refuses any tablespace but the only one.
pub(super) fn expect_default_tablespace(name: &str) -> Result<()> {
    if name == "pg_default" {
        return Ok(());
    }
    let message = format!("tablespace \"{name}\" is not supported");
    Err(Error::unsupported(message, "There is one place for data: leave TABLESPACE out."))
}

/// An integer with an optional sign.
pub(in crate::statement) fn parse_integer(cursor: &mut TokenCursor<'_>) -> Result<i64> {
    let unexpected = cursor.unexpected_token_error();
    parse_number(cursor)?.to_string().parse().map_err(|_| unexpected)
}

/// The rest of an ALTER COLUMN that sets its statistics, storage, compression or options.
pub(super) fn parse_column_tuning_action(cursor: &mut TokenCursor<'_>, column: ast::Ident) -> Result<TableAction> {
    if cursor.eat("set statistics") {
        parse_number(cursor)?;
    } else if cursor.eat("set storage") {
        let name = cursor.name()?;
        if !["plain", "external", "extended", "main", "default"].contains(&name.as_str()) {
            let message = format!("invalid storage type \"{name}\"");
            return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, message));
        }
    } else if cursor.eat("set compression") {
        cursor.name()?;
    } else {
        cursor.take();
        skip_parentheses(cursor)?;
    }
    Ok(TableAction::StorageHint(Some(column)))
}

fn skip_parentheses(cursor: &mut TokenCursor<'_>) -> Result<()> {
    cursor.expect_token(&Token::LParen)?;
    let mut depth = 1;
    while depth > 0 {
        match cursor.take().map(|token| &token.token) {
            Some(Token::LParen) => depth += 1,
            Some(Token::RParen) => depth -= 1,
            Some(_) => {}
            None => return Err(cursor.unexpected_token_error()),
        }
    }
    Ok(())
}
