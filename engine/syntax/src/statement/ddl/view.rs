//! CREATE VIEW, CREATE MATERIALIZED VIEW and REFRESH MATERIALIZED VIEW. ALTER of both is read with ALTER TABLE.

use super::definition::DdlStatement;
use crate::lex::outline::TokenOutline;
use crate::lex::token_cursor::TokenCursor;
use crate::statement::StatementKind;
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::identifier::quote_ident;
use sqlparser::ast::{self, ObjectName};
use sqlparser::tokenizer::Token;

/// Names of options in lower case, and their values.
pub type ViewOptions = Vec<(String, Option<String>)>;

/// CREATE VIEW and CREATE MATERIALIZED VIEW.
#[derive(Clone, Debug)]
pub struct CreateView {
    pub name: ObjectName,
    pub or_replace: bool,
    pub if_not_exists: bool,
    pub temporary: bool,
    pub materialized: bool,
    /// Names for the first columns.
    pub columns: Vec<ast::Ident>,
    /// The options of the view, including WITH CHECK OPTION.
    pub options: ViewOptions,
    /// The parsed query; `None` for a recursive view, whose complete query exists only as the text in `sql`.
    pub query: Option<Box<ast::Query>>,
    /// The text of the query.
    pub sql: String,
    /// False after WITH NO DATA.
    pub with_data: bool,
}

/// REFRESH MATERIALIZED VIEW.
#[derive(Clone, Debug)]
pub struct RefreshView {
    pub name: ObjectName,
    pub concurrently: bool,
    /// False after WITH NO DATA.
    pub with_data: bool,
}

/// Whether the CREATE at the cursor is that of a view.
pub(crate) fn is_create_view(cursor: &TokenCursor<'_>) -> bool {
    const KEYWORDS_BEFORE_VIEW: [&str; 9] =
        ["or", "replace", "global", "local", "temp", "temporary", "unlogged", "recursive", "materialized"];
    let kind = (1..7).find(|ahead| !KEYWORDS_BEFORE_VIEW.iter().any(|word| cursor.is_word(*ahead, word)));
    kind.is_some_and(|ahead| cursor.is_word(ahead, "view"))
}

pub(crate) fn create(cursor: &mut TokenCursor<'_>) -> Result<StatementKind> {
    cursor.expect("create")?;
    let or_replace = cursor.eat("or replace");
    let _ = cursor.eat("global") || cursor.eat("local");
    let temporary = cursor.eat("temp") || cursor.eat("temporary");
    if cursor.eat("unlogged") {
        return Err(match cursor.is_word(0, "materialized") {
            true => Error::unsupported("materialized views cannot be unlogged", "Leave UNLOGGED out."),
            false => Error::new(SqlState::SYNTAX_ERROR, "views cannot be unlogged because they do not have storage"),
        });
    }
    let materialized = !or_replace && !temporary && cursor.eat("materialized");
    let recursive = !materialized && cursor.eat("recursive");
    cursor.expect("view")?;
    let if_not_exists = materialized && cursor.eat("if not exists");
    let name = cursor.object_name()?;
    let has_columns = recursive || cursor.peek().is_some_and(|token| token.token == Token::LParen);
    let columns = if has_columns { cursor.parse_ident_list()? } else { Vec::new() };
    // The access method has no effect here.
    let _ = materialized && cursor.eat("using heap");
    let mut options = if cursor.eat("with") { self::parse_options(cursor)? } else { Vec::new() };
    let _ = materialized && cursor.eat("tablespace pg_default");
    cursor.expect("as")?;
    let (query, sql) = cursor.parse_with_source_text(|cursor| cursor.parse(|parser| parser.parse_query()))?;
    let with_data = !materialized || parse_with_data(cursor);
    if let Some(level) = (!materialized).then(|| parse_check_option(cursor)).flatten() {
        options.push(("check_option".to_owned(), Some(level.to_owned())));
    }
    let sql = normalize_view_query(sql);
    let (query, sql) = if recursive { (None, recursive_view_query(&name, &columns, &sql)) } else { (Some(query), sql) };
    let create = CreateView {
        name,
        or_replace,
        if_not_exists,
        temporary,
        materialized,
        columns,
        options,
        query,
        sql,
        with_data,
    };
    Ok(StatementKind::Definition(Box::new(DdlStatement::CreateView(create))))
}

/// The query without parentheses around it, and with `TABLE t` spelled out, so that each relation can get an alias.
fn normalize_view_query(sql: &str) -> String {
    let outline = TokenOutline::of(sql);
    let mut pieces = 0..outline.pieces.len();
    while pieces.len() > 2
        && outline.is_word_at(pieces.start, "(")
        && outline.closing_paren_index(pieces.start) == pieces.end - 1
    {
        pieces = pieces.start + 1..pieces.end - 1;
    }
    let whole = outline.bytes(pieces.clone());
    let mut text = sql[whole.clone()].to_owned();
    for at in pieces.rev().filter(|at| outline.is_word_at(*at, "table") && !outline.is_preceded_by(*at, ".")) {
        if !outline.is_preceded_by(at, "as") {
            let bytes = &outline.pieces[at].bytes;
            text.replace_range(bytes.start - whole.start..bytes.end - whole.start, "SELECT * FROM");
        }
    }
    text
}

/// The query of a recursive view.
fn recursive_view_query(name: &ObjectName, columns: &[ast::Ident], sql: &str) -> String {
    let name = name.0.last().map_or_else(|| quote_ident(""), ToString::to_string);
    let columns = columns.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ");
    format!("WITH RECURSIVE {name}({columns}) AS ({sql})\n SELECT {columns} FROM {name}")
}

fn parse_with_data(cursor: &mut TokenCursor<'_>) -> bool {
    cursor.eat("with data") || !cursor.eat("with no data")
}

fn parse_check_option(cursor: &mut TokenCursor<'_>) -> Option<&'static str> {
    if cursor.eat("with local check option") {
        return Some("local");
    }
    (cursor.eat("with check option") || cursor.eat("with cascaded check option")).then_some("cascaded")
}

/// `( name [= value], ... )`
pub(crate) fn parse_options(cursor: &mut TokenCursor<'_>) -> Result<ViewOptions> {
    cursor.expect_token(&Token::LParen)?;
    let mut options = Vec::new();
    loop {
        let mut name = cursor.name()?;
        if cursor.eat_token(&Token::Period) {
            name = format!("{name}.{}", cursor.name()?);
        }
        options.push((name, cursor.eat_token(&Token::Eq).then(|| option_value(cursor)).transpose()?));
        if !cursor.eat_token(&Token::Comma) {
            return cursor.expect_token(&Token::RParen).map(|()| options);
        }
    }
}

pub(in crate::statement) fn option_value(cursor: &mut TokenCursor<'_>) -> Result<String> {
    let sign = if !cursor.eat_token(&Token::Plus) && cursor.eat_token(&Token::Minus) { "-" } else { "" };
    match cursor.peek().map(|token| &token.token) {
        Some(Token::Number(digits, _)) => {
            cursor.take();
            Ok(format!("{sign}{digits}"))
        }
        Some(Token::Word(_)) => cursor.name(),
        _ => cursor.parse_string_literal(),
    }
}

/// Parses what follows REFRESH.
pub(crate) fn parse_refresh(cursor: &mut TokenCursor<'_>) -> Result<StatementKind> {
    cursor.expect("materialized view")?;
    let concurrently = cursor.eat("concurrently");
    let name = cursor.object_name()?;
    let refresh = RefreshView { name, concurrently, with_data: parse_with_data(cursor) };
    Ok(StatementKind::Definition(Box::new(DdlStatement::Refresh(refresh))))
}
