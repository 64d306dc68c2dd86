//! DROP ... IF EXISTS of the kinds of objects that cannot be created. Migrations clean up with it whether or not they made one.

use super::definition::DdlStatement;
use crate::lex::token_cursor::TokenCursor;
use crate::statement::StatementKind;
use quorate_types::error::Result;
use sqlparser::ast::{DataType, ObjectName};
use sqlparser::tokenizer::Token;

/// The command tags; the words after DROP name the kind.
const DROP_COMMAND_TAGS: [&str; 19] = [
    "DROP ACCESS METHOD",
    "DROP CAST",
    "DROP CONVERSION",
    "DROP EVENT TRIGGER",
    "DROP FOREIGN DATA WRAPPER",
    "DROP FOREIGN TABLE",
    "DROP LANGUAGE",
    "DROP OPERATOR CLASS",
    "DROP OPERATOR FAMILY",
    "DROP OPERATOR",
    "DROP RULE",
    "DROP SERVER",
    "DROP TABLESPACE",
    "DROP TEXT SEARCH CONFIGURATION",
    "DROP TEXT SEARCH DICTIONARY",
    "DROP TEXT SEARCH PARSER",
    "DROP TEXT SEARCH TEMPLATE",
    "DROP TRANSFORM",
    "DROP USER MAPPING",
];

/// DROP ... IF EXISTS of such a kind.
#[derive(Clone, Debug)]
pub struct DropUnsupportedKind {
    /// The command tag, such as `DROP RULE`.
    pub tag: &'static str,
    pub objects: Vec<UnsupportedDropTarget>,
}

/// One of the objects to drop.
#[derive(Clone, Debug, Default)]
pub struct UnsupportedDropTarget {
    /// As it was written.
    pub text: String,
    /// The object's name; `None` for a kind of object that no plain name identifies.
    pub name: Option<ObjectName>,
    /// The symbol of an operator.
    pub symbol: String,
    /// The types of a cast, or of the operands.
    pub types: Vec<DataType>,
}

/// The tag of the statement at the cursor, if it is one of these.
pub(crate) fn unsupported_drop_tag(cursor: &TokenCursor<'_>) -> Option<&'static str> {
    let begins = |words: &str| cursor.subcursor(cursor.rest()).eat(&format!("{words} if exists"));
    DROP_COMMAND_TAGS
        .into_iter()
        .find(|tag| begins(tag))
        .or_else(|| begins("drop procedural language").then_some("DROP LANGUAGE"))
}

pub(crate) fn parse_drop(cursor: &mut TokenCursor<'_>, tag: &'static str) -> Result<StatementKind> {
    while !cursor.eat("if exists") && cursor.take().is_some() {}
    let mut objects = Vec::new();
    loop {
        let (object, text) = cursor.parse_with_source_text(|cursor| parse_object(cursor, tag))?;
        objects.push(UnsupportedDropTarget { text: text.to_owned(), ..object });
        if !cursor.eat_token(&Token::Comma) {
            break;
        }
    }
    let _ = cursor.eat("cascade") || cursor.eat("restrict");
    Ok(StatementKind::Definition(Box::new(DdlStatement::DropAbsent(DropUnsupportedKind { tag, objects }))))
}

fn parse_object(cursor: &mut TokenCursor<'_>, tag: &str) -> Result<UnsupportedDropTarget> {
    let data_type = |cursor: &mut TokenCursor<'_>| cursor.parse(|parser| parser.parse_data_type());
    let mut object = UnsupportedDropTarget::default();
    match tag {
        "DROP CAST" | "DROP OPERATOR" => {
            while tag == "DROP OPERATOR" && object.symbol.is_empty() {
                let part = cursor.take().ok_or_else(|| cursor.unexpected_token_error())?;
                if !cursor.eat_token(&Token::Period) {
                    object.symbol = part.token.to_string();
                }
            }
            cursor.expect_token(&Token::LParen)?;
            if tag == "DROP CAST" || !cursor.eat("none") {
                object.types.push(data_type(cursor)?);
            }
            if tag == "DROP CAST" { cursor.expect("as") } else { cursor.expect_token(&Token::Comma) }?;
            object.types.push(data_type(cursor)?);
            cursor.expect_token(&Token::RParen)?;
        }
        "DROP TRANSFORM" => {
            cursor.expect("for")?;
            data_type(cursor)?;
        }
        "DROP USER MAPPING" => {
            cursor.expect("for")?;
            cursor.name()?;
        }
        _ => object.name = Some(cursor.object_name()?),
    }
    let before_place = match tag {
        "DROP RULE" => "on",
        "DROP OPERATOR CLASS" | "DROP OPERATOR FAMILY" => "using",
        "DROP TRANSFORM" => "language",
        "DROP USER MAPPING" => "server",
        _ => return Ok(object),
    };
    cursor.expect(before_place)?;
    cursor.object_name().map(|_| object)
}
