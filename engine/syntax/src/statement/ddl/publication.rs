//! CREATE, ALTER and DROP PUBLICATION.

use crate::ViewOptions;
use crate::lex::token_cursor::TokenCursor;
use crate::statement::StatementKind;
use crate::statement::ddl::definition::{DdlStatement, ObjectChange, parse_object_change};
use quorate_types::error::{Error, Result, SqlState};
use sqlparser::ast::{Expr, Ident, ObjectName};
use sqlparser::tokenizer::Token;

/// A statement about publications.
#[derive(Clone, Debug)]
pub enum PublicationStatement {
    Create { name: String, all_tables: bool, objects: Vec<PublishedObject>, options: ViewOptions },
    Alter { name: String, action: PublicationAction },
    Drop { names: Vec<String>, if_exists: bool },
}

/// The change that ALTER PUBLICATION makes.
#[derive(Clone, Debug)]
pub enum PublicationAction {
    Add(Vec<PublishedObject>),
    Set(Vec<PublishedObject>),
    Drop(Vec<PublishedObject>),
    Options(ViewOptions),
    Change(ObjectChange),
}

/// An item of the list after FOR, ADD, SET or DROP.
#[derive(Clone, Debug)]
pub enum PublishedObject {
    Table(PublishedTable),
    /// TABLES IN SCHEMA; `None` is CURRENT_SCHEMA.
    Schema(Option<String>),
}

/// A table with its column list and row filter.
#[derive(Clone, Debug)]
pub struct PublishedTable {
    pub name: ObjectName,
    /// Empty without a list.
    pub columns: Vec<Ident>,
    pub filter: Option<Box<Expr>>,
}

pub(crate) fn parse_publication_statement(cursor: &mut TokenCursor<'_>) -> Result<StatementKind> {
    let statement = if cursor.eat("create publication") {
        let (name, all_tables) = (cursor.name()?, cursor.eat("for all tables"));
        let objects = if !all_tables && cursor.eat("for") { parse_objects(cursor)? } else { Vec::new() };
        let options = if cursor.eat("with") { crate::statement::ddl::view::parse_options(cursor)? } else { Vec::new() };
        PublicationStatement::Create { name, all_tables, objects, options }
    } else if cursor.eat("drop publication") {
        let (if_exists, mut names) = (cursor.eat("if exists"), vec![cursor.name()?]);
        while cursor.eat_token(&Token::Comma) {
            names.push(cursor.name()?);
        }
        // Nothing depends on a publication.
        let _ = cursor.eat("cascade") || cursor.eat("restrict");
        PublicationStatement::Drop { names, if_exists }
    } else {
        cursor.expect("alter publication")?;
        PublicationStatement::Alter { name: cursor.name()?, action: parse_action(cursor)? }
    };
    Ok(StatementKind::Definition(Box::new(DdlStatement::Publication(statement))))
}

fn parse_action(cursor: &mut TokenCursor<'_>) -> Result<PublicationAction> {
    Ok(if cursor.eat("add") {
        PublicationAction::Add(parse_objects(cursor)?)
    } else if cursor.eat("drop") {
        PublicationAction::Drop(parse_objects(cursor)?)
    } else if !cursor.eat("set") {
        PublicationAction::Change(parse_object_change(cursor)?.ok_or_else(|| cursor.unexpected_token_error())?)
    } else if is_at_open_paren(cursor) {
        PublicationAction::Options(crate::statement::ddl::view::parse_options(cursor)?)
    } else {
        PublicationAction::Set(parse_objects(cursor)?)
    })
}

fn is_at_open_paren(cursor: &TokenCursor<'_>) -> bool {
    cursor.peek().is_some_and(|token| token.token == Token::LParen)
}

/// An item without TABLE or TABLES IN SCHEMA is of the same kind as the one before it.
fn parse_objects(cursor: &mut TokenCursor<'_>) -> Result<Vec<PublishedObject>> {
    let mut objects = Vec::new();
    while objects.is_empty() || cursor.eat_token(&Token::Comma) {
        let is_schema = match objects.last() {
            _ if cursor.eat("table") => false,
            _ if cursor.eat("tables in schema") => true,
            Some(previous) => matches!(previous, PublishedObject::Schema(_)),
            None => {
                return Err(Error::new(SqlState::SYNTAX_ERROR, "invalid publication object list")
                    .with_hint("Begin it with TABLE or TABLES IN SCHEMA."));
            }
        };
        objects.push(match is_schema {
            true if cursor.eat("current_schema") => PublishedObject::Schema(None),
            true => PublishedObject::Schema(Some(cursor.name()?)),
            false => PublishedObject::Table(parse_table(cursor)?),
        });
    }
    Ok(objects)
}

fn parse_table(cursor: &mut TokenCursor<'_>) -> Result<PublishedTable> {
    // ONLY leaves out the tables that inherit, and never a partition.
    let only = cursor.eat("only");
    let is_enclosed = only && cursor.eat_token(&Token::LParen);
    let name = cursor.object_name()?;
    if is_enclosed {
        cursor.expect_token(&Token::RParen)?;
    } else if !only {
        cursor.eat_token(&Token::Mul);
    }
    let columns = if is_at_open_paren(cursor) { cursor.parse_ident_list()? } else { Vec::new() };
    let mut filter = None;
    if cursor.eat("where") {
        cursor.expect_token(&Token::LParen)?;
        filter = Some(Box::new(cursor.parse(|parser| parser.parse_expr())?));
        cursor.expect_token(&Token::RParen)?;
    }
    Ok(PublishedTable { name, columns, filter })
}
