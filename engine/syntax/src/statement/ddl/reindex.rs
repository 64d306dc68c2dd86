//! REINDEX.

use super::definition::DdlStatement;
use super::tuning::expect_default_tablespace;
use crate::lex::token_cursor::TokenCursor;
use crate::statement::StatementKind;
use crate::statement::explain::{parse_boolean_option, utility_option};
use quorate_types::error::{Error, Result};
use sqlparser::tokenizer::Token;

/// The objects of a REINDEX that names no relation.
#[derive(Clone, Debug)]
pub enum ReindexScope {
    Schema(String),
    /// The current database, perhaps with its name.
    Database(Option<String>),
    /// The system tables of the current database, likewise.
    System(Option<String>),
}

impl ReindexScope {
    /// The words that begin the statement.
    pub fn leading_keywords(&self) -> &'static str {
        match self {
            ReindexScope::Schema(_) => "REINDEX SCHEMA",
            ReindexScope::Database(_) => "REINDEX DATABASE",
            ReindexScope::System(_) => "REINDEX SYSTEM",
        }
    }
}

/// Parses what follows REINDEX.
pub(crate) fn parse_reindex(cursor: &mut TokenCursor<'_>) -> Result<StatementKind> {
    let mut concurrently = false;
    if cursor.eat_token(&Token::LParen) {
        loop {
            let (name, value) = utility_option(cursor)?;
            match name.as_str() {
                "concurrently" => concurrently = parse_boolean_option(&name, &value)?,
                "verbose" => parse_boolean_option(&name, &value).map(|_| ())?,
                "tablespace" => expect_default_tablespace(&value)?,
                _ => {
                    let message = format!("the option {name} of REINDEX is not supported");
                    return Err(Error::unsupported(message, "Leave it out."));
                }
            }
            if !cursor.eat_token(&Token::Comma) {
                break cursor.expect_token(&Token::RParen)?;
            }
        }
    }
    let of_table = cursor.eat("table");
    if !of_table && !cursor.eat("index") {
        return Ok(StatementKind::Definition(Box::new(DdlStatement::ReindexAll(parse_scope(cursor, concurrently)?))));
    }
    concurrently |= cursor.eat("concurrently");
    Ok(StatementKind::Definition(Box::new(DdlStatement::Reindex {
        name: cursor.object_name()?,
        of_table,
        concurrently,
    })))
}

/// The indexes of a scope are built beside writers with or without CONCURRENTLY.
fn parse_scope(cursor: &mut TokenCursor<'_>, concurrently: bool) -> Result<ReindexScope> {
    if cursor.eat("schema") {
        cursor.eat("concurrently");
        return cursor.name().map(ReindexScope::Schema);
    }
    let is_system = cursor.eat("system");
    if !is_system {
        cursor.expect("database")?;
    }
    if (cursor.eat("concurrently") || concurrently) && is_system {
        return Err(Error::unsupported("cannot reindex system catalogs concurrently", "Leave CONCURRENTLY out."));
    }
    let name = (!cursor.at_end()).then(|| cursor.name()).transpose()?;
    Ok(if is_system { ReindexScope::System(name) } else { ReindexScope::Database(name) })
}
