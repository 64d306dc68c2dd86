//! BEGIN, COMMIT, ROLLBACK, savepoints, and the modes of a transaction.

use super::{IsolationLevel, StatementKind, TransactionModes, as_of};
use crate::lex::token_cursor::TokenCursor;
use quorate_types::error::Result;
use sqlparser::tokenizer::Token;

/// After the first `word` of the statement.
pub(crate) fn parse_transaction_control(cursor: &mut TokenCursor<'_>, word: &str) -> Result<StatementKind> {
    match word {
        "start" => {
            cursor.expect("transaction")?;
            return Ok(StatementKind::Begin { modes: transaction_modes(cursor)?, tag: "START TRANSACTION" });
        }
        "savepoint" => return Ok(StatementKind::Savepoint(cursor.name()?)),
        "release" => {
            cursor.eat("savepoint");
            return Ok(StatementKind::Release(cursor.name()?));
        }
        _ => {}
    }
    match word {
        "commit" if cursor.eat("prepared") => return Ok(StatementKind::CommitPrepared(cursor.parse_string_literal()?)),
        "rollback" if cursor.eat("prepared") => {
            return Ok(StatementKind::RollbackPrepared(cursor.parse_string_literal()?));
        }
        _ => {}
    }
    if !cursor.eat("transaction") {
        cursor.eat("work");
    }
    match word {
        "begin" => Ok(StatementKind::Begin { modes: transaction_modes(cursor)?, tag: "BEGIN" }),
        "commit" | "end" => Ok(StatementKind::Commit { chain: parse_and_chain(cursor)? }),
        _ if cursor.eat("to") => {
            cursor.eat("savepoint");
            Ok(StatementKind::RollbackTo(cursor.name()?))
        }
        _ => Ok(StatementKind::Rollback { chain: parse_and_chain(cursor)? }),
    }
}

fn parse_and_chain(cursor: &mut TokenCursor<'_>) -> Result<bool> {
    if !cursor.eat("and") {
        return Ok(false);
    }
    let chain = !cursor.eat("no");
    cursor.expect("chain")?;
    Ok(chain)
}

/// Modes with or without commas between them, up to the end.
pub(super) fn transaction_modes(cursor: &mut TokenCursor<'_>) -> Result<TransactionModes> {
    let mut modes = TransactionModes::default();
    while !cursor.at_end() {
        cursor.eat_token(&Token::Comma);
        if cursor.eat("isolation level") {
            modes.isolation = Some(isolation_level(cursor)?);
        } else if cursor.eat("read only") {
            modes.read_only = Some(true);
        } else if cursor.eat("read write") {
            modes.read_only = Some(false);
        } else if cursor.eat("deferrable") {
            modes.deferrable = Some(true);
        } else if cursor.eat("not deferrable") {
            modes.deferrable = Some(false);
        } else if cursor.eat("as of system time") {
            modes.as_of = Some(as_of::value(cursor)?);
        } else {
            return Err(cursor.unexpected_token_error());
        }
    }
    Ok(modes)
}

fn isolation_level(cursor: &mut TokenCursor<'_>) -> Result<IsolationLevel> {
    let levels = [
        IsolationLevel::Serializable,
        IsolationLevel::RepeatableRead,
        IsolationLevel::ReadCommitted,
        IsolationLevel::ReadUncommitted,
    ];
    levels.into_iter().find(|level| cursor.eat(level.name())).ok_or_else(|| cursor.unexpected_token_error())
}
