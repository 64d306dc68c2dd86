//! CREATE, ALTER and DROP COLLATION.

use super::definition::{DdlStatement, ObjectChange, parse_object_change};
use crate::lex::token_cursor::TokenCursor;
use crate::statement::StatementKind;
use quorate_types::error::Result;
use sqlparser::ast::ObjectName;
use sqlparser::tokenizer::Token;

/// A statement about collations.
#[derive(Clone, Debug)]
pub enum CollationStatement {
    /// CREATE COLLATION, either with options or FROM another.
    Create {
        name: ObjectName,
        if_not_exists: bool,
        options: crate::ViewOptions,
        from: Option<ObjectName>,
    },
    /// ALTER COLLATION; without a change, REFRESH VERSION.
    Alter {
        name: ObjectName,
        change: Option<ObjectChange>,
    },
    Drop {
        names: Vec<ObjectName>,
        if_exists: bool,
        cascade: bool,
    },
}

pub(crate) fn parse_collation_statement(cursor: &mut TokenCursor<'_>) -> Result<StatementKind> {
    let statement = if cursor.eat("create collation") {
        let (if_not_exists, name) = (cursor.eat("if not exists"), cursor.object_name()?);
        let from = cursor.eat("from").then(|| cursor.object_name()).transpose()?;
        let options = if from.is_none() { super::view::parse_options(cursor)? } else { Vec::new() };
        CollationStatement::Create { name, if_not_exists, options, from }
    } else if cursor.eat("drop collation") {
        let (if_exists, mut names) = (cursor.eat("if exists"), vec![cursor.object_name()?]);
        while cursor.eat_token(&Token::Comma) {
            names.push(cursor.object_name()?);
        }
        CollationStatement::Drop { names, if_exists, cascade: !cursor.eat("restrict") && cursor.eat("cascade") }
    } else {
        cursor.expect("alter collation")?;
        let (name, change) = (cursor.object_name()?, parse_object_change(cursor)?);
        if change.is_none() {
            cursor.expect("refresh version")?;
        }
        CollationStatement::Alter { name, change }
    };
    Ok(StatementKind::Definition(Box::new(DdlStatement::Collation(statement))))
}
