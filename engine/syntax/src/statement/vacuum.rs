//! VACUUM and ANALYZE.

use super::StatementKind;
use crate::lex::token_cursor::TokenCursor;
use quorate_types::error::{Error, Result, SqlState};
use sqlparser::tokenizer::Token;

/// After VACUUM or ANALYZE: options, then tables with column lists.
pub(crate) fn parse_vacuum(cursor: &mut TokenCursor<'_>, analyze: bool) -> Result<StatementKind> {
    let mut collects = analyze;
    if cursor.eat_token(&Token::LParen) {
        loop {
            collects |= vacuum_option(cursor, analyze)?;
            if !cursor.eat_token(&Token::Comma) {
                break;
            }
        }
        cursor.expect_token(&Token::RParen)?;
    } else {
        while let Some(word) =
            ["full", "freeze", "verbose", "analyze", "analyse"].into_iter().find(|word| cursor.eat(word))
        {
            collects |= word.starts_with("analy");
        }
    }
    let mut tables = Vec::new();
    while !cursor.at_end() {
        tables.push(cursor.object_name()?);
        if cursor.peek().is_some_and(|token| token.token == Token::LParen) {
            cursor.parse_ident_list()?;
        }
        if !cursor.eat_token(&Token::Comma) {
            break;
        }
    }
    Ok(StatementKind::Vacuum { tables, analyze, collects })
}

/// Parses one option, and returns whether it asks for statistics. The others are validated and have no effect.
fn vacuum_option(cursor: &mut TokenCursor<'_>, analyze: bool) -> Result<bool> {
    const VACUUM_AND_ANALYZE_OPTIONS: [&str; 2] = ["verbose", "skip_locked"];
    const VACUUM_ONLY_OPTIONS: [&str; 8] = [
        "full",
        "freeze",
        "analyze",
        "disable_page_skipping",
        "index_cleanup",
        "process_toast",
        "truncate",
        "parallel",
    ];
    const NEWER_PG_OPTIONS: [&str; 4] =
        ["buffer_usage_limit", "process_main", "skip_database_stats", "only_database_stats"];
    let (name, statement) = (cursor.name()?, if analyze { "ANALYZE" } else { "VACUUM" });
    if NEWER_PG_OPTIONS.contains(&name.as_str()) {
        return Err(crate::error::newer_pg_option_error(statement, &name));
    }
    if !VACUUM_AND_ANALYZE_OPTIONS.contains(&name.as_str())
        && (analyze || !VACUUM_ONLY_OPTIONS.contains(&name.as_str()))
    {
        return Err(Error::new(SqlState::SYNTAX_ERROR, format!("unrecognized {statement} option \"{name}\"")));
    }
    let is_off = cursor.is_word(0, "false") || cursor.is_word(0, "off");
    if let Some(Token::Word(_) | Token::Number(..) | Token::SingleQuotedString(_)) = cursor.peek().map(|it| &it.token) {
        cursor.take();
    }
    Ok(name == "analyze" && !is_off)
}
