//! The options of a sequence, in ALTER SEQUENCE and of identity columns.

use crate::lex::token_cursor::TokenCursor;
use quorate_types::error::{Error, Result, SqlState};
use sqlparser::ast::{self, ObjectName};
use sqlparser::tokenizer::Token;

/// Options of a sequence.
#[derive(Clone, Debug, Default)]
pub struct SequenceClauses {
    /// The options that CREATE SEQUENCE has too.
    pub options: Vec<ast::SequenceOptions>,
    /// RESTART, and the value after WITH.
    pub restart: Option<Option<ast::Expr>>,
    /// SEQUENCE NAME, of an identity column.
    pub name: Option<ObjectName>,
}

pub(crate) fn parse_number(cursor: &mut TokenCursor<'_>) -> Result<ast::Expr> {
    let sign = cursor.peek().map(|token| token.token.clone());
    let sign = sign.filter(|token| [Token::Minus, Token::Plus].contains(token));
    if sign.is_some() {
        cursor.take();
    }
    let value = cursor.parse(|parser| parser.parse_number_value())?;
    let number = ast::Expr::Value(value);
    Ok(match sign {
        Some(Token::Minus) => ast::Expr::UnaryOp { op: ast::UnaryOperator::Minus, expr: Box::new(number) },
        _ => number,
    })
}

/// Reads one option of a sequence, if one comes next.
pub(super) fn sequence_clause(cursor: &mut TokenCursor<'_>, clauses: &mut SequenceClauses) -> Result<bool> {
    use ast::SequenceOptions as O;
    let option = if cursor.eat("increment") {
        let by = cursor.eat("by");
        O::IncrementBy(parse_number(cursor)?, by)
    } else if cursor.eat("minvalue") {
        O::MinValue(Some(parse_number(cursor)?))
    } else if cursor.eat("maxvalue") {
        O::MaxValue(Some(parse_number(cursor)?))
    } else if cursor.eat("no minvalue") {
        O::MinValue(None)
    } else if cursor.eat("no maxvalue") {
        O::MaxValue(None)
    } else if cursor.eat("start") {
        let with = cursor.eat("with");
        O::StartWith(parse_number(cursor)?, with)
    } else if cursor.eat("cache") {
        O::Cache(parse_number(cursor)?)
    } else if cursor.eat("no cycle") {
        O::Cycle(true)
    } else if cursor.eat("cycle") {
        O::Cycle(false)
    } else if cursor.eat("as") {
        O::DataType(cursor.parse(|parser| parser.parse_data_type())?)
    } else if cursor.eat("owned by") {
        O::OwnedBy(if cursor.eat("none") { None } else { Some(cursor.object_name()?) })
    } else if cursor.eat("sequence name") {
        clauses.name = Some(cursor.object_name()?);
        return Ok(true);
    } else if cursor.eat("restart") {
        let with = cursor.eat("with");
        let is_number =
            matches!(cursor.peek().map(|token| &token.token), Some(Token::Number(..) | Token::Minus | Token::Plus));
        clauses.restart = Some(if with || is_number { Some(parse_number(cursor)?) } else { None });
        return Ok(true);
    } else {
        return Ok(false);
    };
    let same = |known: &O| std::mem::discriminant(known) == std::mem::discriminant(&option);
    if clauses.options.iter().any(same) {
        return Err(Error::new(SqlState::SYNTAX_ERROR, "conflicting or redundant options"));
    }
    clauses.options.push(option);
    Ok(true)
}
