//! SET CONSTRAINTS and ALTER CONSTRAINT.

use super::StatementKind;
use super::ddl::definition::TableAction;
use crate::lex::token_cursor::TokenCursor;
use quorate_types::error::Result;
use sqlparser::tokenizer::Token;

/// Parses what follows SET CONSTRAINTS.
pub(super) fn set_constraints(cursor: &mut TokenCursor<'_>) -> Result<StatementKind> {
    let mut names = Vec::new();
    if !cursor.eat("all") {
        loop {
            let mut name = (None, cursor.name()?);
            if cursor.eat_token(&Token::Period) {
                name = (Some(name.1), cursor.name()?);
            }
            names.push(name);
            if !cursor.eat_token(&Token::Comma) {
                break;
            }
        }
    }
    let deferred = cursor.eat("deferred");
    if !deferred {
        cursor.expect("immediate")?;
    }
    Ok(StatementKind::SetConstraints { names, deferred })
}

/// Parses what follows ALTER CONSTRAINT.
pub(super) fn alter_constraint(cursor: &mut TokenCursor<'_>) -> Result<TableAction> {
    let name = cursor.parse(|parser| parser.parse_identifier())?;
    let characteristics = cursor.parse(|parser| parser.parse_constraint_characteristics())?;
    Ok(TableAction::AlterConstraint { name, characteristics })
}
