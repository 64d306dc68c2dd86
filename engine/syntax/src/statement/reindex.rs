//! REINDEX.

use super::StatementKind;
use super::definition::Definition;
use super::explain::{boolean, utility_option};
use crate::lex::token_cursor::Cursor;
use quorate_types::error::{Error, Result};
use sqlparser::tokenizer::Token;

/// Parses what follows REINDEX.
pub(crate) fn reindex(cursor: &mut Cursor<'_>) -> Result<StatementKind> {
    let mut concurrently = false;
    if cursor.eat_token(&Token::LParen) {
        loop {
            let (name, value) = utility_option(cursor)?;
            match name.as_str() {
                "concurrently" => concurrently = boolean(&name, &value)?,
                "verbose" => boolean(&name, &value).map(|_| ())?,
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
        return Err(Error::unsupported("this form of REINDEX is not supported", "Use REINDEX INDEX or REINDEX TABLE."));
    }
    concurrently |= cursor.eat("concurrently");
    Ok(StatementKind::Definition(Box::new(Definition::Reindex { name: cursor.object_name()?, of_table, concurrently })))
}
