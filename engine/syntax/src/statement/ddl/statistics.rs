//! CREATE, ALTER and DROP STATISTICS.

use super::definition::{DdlStatement, ObjectChange, parse_object_change};
use super::tuning::parse_integer;
use crate::lex::token_cursor::TokenCursor;
use crate::statement::StatementKind;
use quorate_types::error::{Error, Result};
use sqlparser::ast::{Expr, ObjectName};
use sqlparser::tokenizer::Token;

/// A statement about statistics objects.
#[derive(Clone, Debug)]
pub enum StatisticsStatement {
    Create(CreateStatistics),
    Alter {
        name: ObjectName,
        change: ObjectChange,
    },
    /// ALTER STATISTICS ... SET STATISTICS.
    SetTarget {
        name: ObjectName,
        if_exists: bool,
        target: i64,
    },
    Drop {
        names: Vec<ObjectName>,
        if_exists: bool,
    },
}

/// CREATE STATISTICS.
#[derive(Clone, Debug)]
pub struct CreateStatistics {
    pub name: ObjectName,
    pub if_not_exists: bool,
    /// The kinds in parentheses, such as `ndistinct`.
    pub kinds: Vec<String>,
    /// The columns and expressions after ON.
    pub keys: Vec<Expr>,
    pub table: ObjectName,
}

pub(crate) fn parse_statistics_statement(cursor: &mut TokenCursor<'_>) -> Result<StatementKind> {
    let statement = if cursor.eat("create statistics") {
        StatisticsStatement::Create(create(cursor)?)
    } else if cursor.eat("drop statistics") {
        let (if_exists, names) = (cursor.eat("if exists"), parse_list(cursor, |cursor| cursor.object_name())?);
        // Nothing depends on a statistics object.
        let _ = cursor.eat("cascade") || cursor.eat("restrict");
        StatisticsStatement::Drop { names, if_exists }
    } else {
        cursor.expect("alter statistics")?;
        parse_alter(cursor)?
    };
    Ok(StatementKind::Definition(Box::new(DdlStatement::Statistics(statement))))
}

fn create(cursor: &mut TokenCursor<'_>) -> Result<CreateStatistics> {
    if cursor.is_word(0, "on") || cursor.peek().is_some_and(|token| token.token == Token::LParen) {
        return Err(Error::unsupported("CREATE STATISTICS without a name is not supported", "Give it a name."));
    }
    let (if_not_exists, name) = (cursor.eat("if not exists"), cursor.object_name()?);
    let mut kinds = Vec::new();
    if cursor.eat_token(&Token::LParen) {
        kinds = parse_list(cursor, |cursor| cursor.name())?;
        cursor.expect_token(&Token::RParen)?;
    }
    cursor.expect("on")?;
    let keys = parse_list(cursor, |cursor| cursor.parse(|parser| parser.parse_expr()))?;
    cursor.expect("from")?;
    cursor.eat("only");
    let table = cursor.object_name()?;
    if cursor.eat_token(&Token::Comma) || cursor.is_word(0, "join") {
        let message = "only a single relation is allowed in CREATE STATISTICS";
        return Err(Error::unsupported(message, "Create an object for each table."));
    }
    Ok(CreateStatistics { name, if_not_exists, kinds, keys, table })
}

fn parse_alter(cursor: &mut TokenCursor<'_>) -> Result<StatisticsStatement> {
    let (if_exists, name) = (cursor.eat("if exists"), cursor.object_name()?);
    if !if_exists && let Some(change) = parse_object_change(cursor)? {
        return Ok(StatisticsStatement::Alter { name, change });
    }
    cursor.expect("set statistics")?;
    Ok(StatisticsStatement::SetTarget { name, if_exists, target: parse_integer(cursor)? })
}

/// One or more items with commas between them.
fn parse_list<T>(cursor: &mut TokenCursor<'_>, item: impl Fn(&mut TokenCursor<'_>) -> Result<T>) -> Result<Vec<T>> {
    let mut items = vec![item(cursor)?];
    while cursor.eat_token(&Token::Comma) {
        items.push(item(cursor)?);
    }
    Ok(items)
}
