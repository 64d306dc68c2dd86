//! UNDO TRANSACTION and UNDROP TABLE.

use super::StatementKind;
use super::ddl::definition::DdlStatement;
use crate::lex::token_cursor::TokenCursor;
use quorate_types::error::Result;

/// `UNDO { TRANSACTION id | LAST TRANSACTION } [SKIP CHANGED]`, behind its first word.
pub(crate) fn parse_undo(cursor: &mut TokenCursor<'_>) -> Result<StatementKind> {
    let id = if cursor.eat("last transaction") {
        None
    } else {
        cursor.expect("transaction")?;
        Some(Box::new(cursor.parse(|parser| parser.parse_expr())?))
    };
    let skip_changed = cursor.eat("skip changed");
    Ok(StatementKind::Definition(Box::new(DdlStatement::Undo { id, skip_changed })))
}

/// `UNDROP TABLE name [AS name]`, behind its first word.
pub(crate) fn parse_undrop(cursor: &mut TokenCursor<'_>) -> Result<StatementKind> {
    cursor.expect("table")?;
    let name = cursor.object_name()?;
    let new_name = cursor.eat("as").then(|| cursor.parse(|parser| parser.parse_identifier())).transpose()?;
    Ok(StatementKind::Definition(Box::new(DdlStatement::Undrop { name, new_name })))
}
