//! CREATE, ALTER and DROP EXTENSION.

use super::definition::DdlStatement;
use crate::lex::token_cursor::TokenCursor;
use crate::statement::StatementKind;
use quorate_types::error::{Error, Result};
use sqlparser::ast::{Ident, ObjectName};
use sqlparser::tokenizer::Token;

/// A statement about extensions.
#[derive(Clone, Debug)]
pub enum ExtensionStatement {
    Create { name: Ident, if_not_exists: bool, schema: Option<String>, version: Option<String> },
    Update { name: Ident, version: Option<String> },
    Drop { names: Vec<ObjectName>, if_exists: bool, cascade: bool },
}

fn parse_version(cursor: &mut TokenCursor<'_>) -> Result<String> {
    cursor.parse_string_literal().or_else(|_| cursor.name())
}

pub(crate) fn parse_extension_statement(cursor: &mut TokenCursor<'_>) -> Result<StatementKind> {
    let statement = if cursor.eat("create extension") {
        create(cursor)?
    } else if cursor.eat("drop extension") {
        let if_exists = cursor.eat("if exists");
        let mut names = vec![cursor.object_name()?];
        while cursor.eat_token(&Token::Comma) {
            names.push(cursor.object_name()?);
        }
        let cascade = !cursor.eat("restrict") && cursor.eat("cascade");
        ExtensionStatement::Drop { names, if_exists, cascade }
    } else {
        cursor.expect("alter extension")?;
        let name = cursor.parse(|parser| parser.parse_identifier())?;
        if !cursor.eat("update") {
            return Err(Error::unsupported(
                "this form of ALTER EXTENSION is not supported",
                "Drop it, and create it again.",
            ));
        }
        ExtensionStatement::Update { name, version: cursor.eat("to").then(|| parse_version(cursor)).transpose()? }
    };
    Ok(StatementKind::Definition(Box::new(DdlStatement::Extension(statement))))
}

fn create(cursor: &mut TokenCursor<'_>) -> Result<ExtensionStatement> {
    let if_not_exists = cursor.eat("if not exists");
    let name = cursor.parse(|parser| parser.parse_identifier())?;
    cursor.eat("with");
    let (mut schema, mut wanted) = (None, None);
    loop {
        if cursor.eat("schema") {
            schema = Some(cursor.name()?);
        } else if cursor.eat("version") {
            wanted = Some(parse_version(cursor)?);
        } else if !cursor.eat("cascade") {
            // CASCADE has nothing to do: no extension needs another.
            return Ok(ExtensionStatement::Create { name, if_not_exists, schema, version: wanted });
        }
    }
}
