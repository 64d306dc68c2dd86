//! EXPLAIN and its options.

use super::{ExplainFormat, ExplainOptions, StatementKind};
use crate::front::parse_inner_statement;
use crate::lex::token_cursor::TokenCursor;
use quorate_types::error::{Error, Result, SqlState};
use sqlparser::tokenizer::Token;

/// Parses the rest of an EXPLAIN.
pub(crate) fn parse_explain(cursor: &mut TokenCursor<'_>) -> Result<StatementKind> {
    let (mut options, mut wal) = (ExplainOptions::default(), false);
    // A parenthesis begins options, unless it begins a query.
    let has_options = cursor.peek().is_some_and(|token| token.token == Token::LParen)
        && !["select", "with", "values", "table"].iter().any(|word| cursor.is_word(1, word))
        && cursor.peek_nth(1).is_some_and(|token| token.token != Token::LParen);
    if has_options {
        cursor.take();
        loop {
            parse_option(cursor, &mut options, &mut wal)?;
            if !cursor.eat_token(&Token::Comma) {
                break;
            }
        }
        cursor.expect_token(&Token::RParen)?;
    } else {
        options.analyze = cursor.eat("analyze") || cursor.eat("analyse");
        options.verbose = cursor.eat("verbose");
    }
    if wal && !options.analyze {
        return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, "EXPLAIN option WAL requires ANALYZE"));
    }
    if options.format != ExplainFormat::Text && options.txn {
        return Err(Error::unsupported(
            "EXPLAIN option TXN is supported only with FORMAT TEXT",
            "Leave one of them out.",
        ));
    }
    let statement = parse_inner_statement(cursor)?;
    match &statement.kind {
        StatementKind::Sql(_) => Ok(StatementKind::Explain { options, statement }),
        StatementKind::Execute { name, args, into: None } => {
            Ok(StatementKind::ExplainExecute { options, name: name.clone(), args: args.clone() })
        }
        _ => Err(Error::unsupported(
            "EXPLAIN of this statement is not supported",
            "EXPLAIN takes SELECT, INSERT, UPDATE, DELETE, VALUES and EXECUTE.",
        )),
    }
}

/// The name and the value of an option in the parentheses of EXPLAIN or REINDEX.
pub(super) fn utility_option(cursor: &mut TokenCursor<'_>) -> Result<(String, String)> {
    let name = cursor.name()?;
    match cursor.peek().map(|token| &token.token) {
        Some(Token::Comma | Token::RParen) | None => Ok((name, "true".to_owned())),
        _ => Ok((name, super::ddl::view::option_value(cursor)?.to_lowercase())),
    }
}

pub(super) fn parse_boolean_option(name: &str, value: &str) -> Result<bool> {
    match value {
        "true" | "on" | "1" | "t" | "yes" => Ok(true),
        "false" | "off" | "0" => Ok(false),
        _ => Err(Error::new(SqlState::SYNTAX_ERROR, format!("{name} requires a Boolean value"))),
    }
}

fn parse_option(cursor: &mut TokenCursor<'_>, options: &mut ExplainOptions, wal: &mut bool) -> Result<()> {
    let (name, value) = utility_option(cursor)?;
    let on = || parse_boolean_option(&name, &value);
    match name.as_str() {
        "format" => options.format = parse_explain_format(&value)?,
        "analyze" | "analyse" => options.analyze = on()?,
        "verbose" => options.verbose = on()?,
        "costs" => options.no_costs = !on()?,
        "txn" => options.txn = on()?,
        "summary" => options.no_summary = !on()?,
        "timing" => options.no_timing = !on()?,
        "settings" => options.settings = on()?,
        // There are no pages to count, and nothing is logged before the commit. ANALYZE always shows the reads of each operator.
        "buffers" => on().map(|_| ())?,
        "wal" => *wal = on()?,
        "generic_plan" | "memory" | "serialize" => return Err(crate::error::newer_pg_option_error("EXPLAIN", &name)),
        _ => return Err(Error::new(SqlState::SYNTAX_ERROR, format!("unrecognized EXPLAIN option \"{name}\""))),
    }
    Ok(())
}

fn parse_explain_format(name: &str) -> Result<ExplainFormat> {
    Ok(match name {
        "text" => ExplainFormat::Text,
        "json" => ExplainFormat::Json,
        "xml" => ExplainFormat::Xml,
        "yaml" => ExplainFormat::Yaml,
        _ => {
            let message = format!("unrecognized value for EXPLAIN option \"format\": \"{name}\"");
            return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, message));
        }
    })
}
