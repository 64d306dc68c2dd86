//! COPY: `COPY t (cols) FROM STDIN [WITH] (FORMAT csv, ...) [WHERE ...]`, the options of before 9.0, and COPY ... TO STDOUT.

use super::{CopyFormat, CopySource, CopyStatement, StatementKind};
use crate::lex::token_cursor::TokenCursor;
use quorate_types::Encoding;
use quorate_types::error::{Error, Result, SqlState};
use sqlparser::tokenizer::Token;

/// Options as written; defaults depend on the format, which may come last. Each may be given once.
#[derive(Default)]
struct Options {
    layout: Option<Layout>,
    delimiter: Option<String>,
    null: Option<String>,
    header: Option<Header>,
    quote: Option<String>,
    escape: Option<String>,
    encoding: Option<Encoding>,
    freeze: Option<bool>,
    force_quote: Option<Columns>,
    force_not_null: Option<Columns>,
    force_null: Option<Columns>,
}

#[derive(Clone, Copy, PartialEq)]
enum Layout {
    Text,
    Csv,
    Binary,
}

#[derive(Clone, Copy, PartialEq)]
enum Header {
    No,
    Yes,
    Match,
}

enum Columns {
    All,
    These(Vec<String>),
}

/// Parses what follows COPY.
pub(crate) fn copy(cursor: &mut TokenCursor<'_>) -> Result<StatementKind> {
    let is_binary = cursor.eat("binary");
    let source = source(cursor)?;
    let to = if cursor.eat("from") {
        false
    } else {
        cursor.expect("to")?;
        true
    };
    endpoint(cursor, to)?;
    let mut options = options(cursor)?;
    if is_binary {
        once(&mut options.layout, Layout::Binary)?;
    }
    let filter =
        if !to && cursor.eat("where") { Some(Box::new(cursor.parse(|parser| parser.parse_expr())?)) } else { None };
    if !to && matches!(source, CopySource::Query(_)) {
        return Err(cursor.unexpected());
    }
    Ok(StatementKind::Copy(Box::new(CopyStatement {
        source,
        to,
        filter,
        format: format(options, to)?,
        is_replica: false,
    })))
}

fn source(cursor: &mut TokenCursor<'_>) -> Result<CopySource> {
    if cursor.eat_token(&Token::LParen) {
        let query = cursor.parse(|parser| parser.parse_query())?;
        cursor.expect_token(&Token::RParen)?;
        return Ok(CopySource::Query(query));
    }
    let name = cursor.object_name()?;
    let has_columns = cursor.peek().is_some_and(|token| token.token == Token::LParen);
    let columns = if has_columns { cursor.idents()? } else { Vec::new() };
    Ok(CopySource::Table { name, columns })
}

fn endpoint(cursor: &mut TokenCursor<'_>, to: bool) -> Result<()> {
    if cursor.eat(if to { "stdout" } else { "stdin" }) {
        return Ok(());
    }
    let is_file = cursor.is_word(0, "program")
        || matches!(cursor.peek().map(|token| &token.token), Some(Token::SingleQuotedString(_)));
    if is_file {
        return Err(Error::unsupported(
            "COPY with files of the server is not supported",
            "Use COPY ... FROM STDIN or TO STDOUT (\\copy in psql).",
        ));
    }
    Err(cursor.unexpected())
}

fn options(cursor: &mut TokenCursor<'_>) -> Result<Options> {
    let mut options = Options::default();
    cursor.eat("with");
    if !cursor.eat_token(&Token::LParen) {
        while !cursor.at_end() && !cursor.is_word(0, "where") {
            legacy_option(cursor, &mut options)?;
        }
        return Ok(options);
    }
    loop {
        option(cursor, &mut options)?;
        if !cursor.eat_token(&Token::Comma) {
            break;
        }
    }
    cursor.expect_token(&Token::RParen)?;
    Ok(options)
}

/// Fills in an option; it may be given once.
fn once<T>(slot: &mut Option<T>, value: T) -> Result<()> {
    match slot.replace(value) {
        None => Ok(()),
        Some(_) => Err(Error::new(SqlState::SYNTAX_ERROR, "conflicting or redundant options")),
    }
}

fn option(cursor: &mut TokenCursor<'_>, options: &mut Options) -> Result<()> {
    let name = cursor.name()?;
    match name.as_str() {
        "format" => {
            let format = cursor.name().or_else(|_| cursor.string())?;
            once(&mut options.layout, layout(&format)?)
        }
        "freeze" => once(&mut options.freeze, boolean(cursor)?),
        "delimiter" => once(&mut options.delimiter, cursor.string()?),
        "null" => once(&mut options.null, cursor.string()?),
        "header" => once(&mut options.header, header(cursor)?),
        "quote" => once(&mut options.quote, cursor.string()?),
        "escape" => once(&mut options.escape, cursor.string()?),
        "encoding" => once(&mut options.encoding, encoding(&cursor.string()?)?),
        "force_quote" => once(&mut options.force_quote, columns(cursor, &name, true)?),
        "force_not_null" => once(&mut options.force_not_null, columns(cursor, &name, false)?),
        "force_null" => once(&mut options.force_null, columns(cursor, &name, false)?),
        "default" | "on_error" | "reject_limit" | "log_verbosity" => Err(crate::error::newer_option("COPY", &name)),
        _ => Err(Error::new(SqlState::SYNTAX_ERROR, format!("option \"{name}\" not recognized"))),
    }
}

/// `(a, b)`, or `*` where all columns may be meant.
fn columns(cursor: &mut TokenCursor<'_>, name: &str, may_be_all: bool) -> Result<Columns> {
    if cursor.eat_token(&Token::Mul) {
        let refusal = || Error::unsupported(format!("{} * is not supported", name.to_uppercase()), "List the columns.");
        return may_be_all.then_some(Columns::All).ok_or_else(refusal);
    }
    if cursor.peek().is_none_or(|token| token.token != Token::LParen) {
        let message = format!("argument to option \"{name}\" must be a list of column names");
        return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, message));
    }
    Ok(Columns::These(cursor.idents()?.iter().map(identifier).collect()))
}

fn identifier(name: &sqlparser::ast::Ident) -> String {
    if name.quote_style.is_some() { name.value.clone() } else { name.value.to_lowercase() }
}

fn legacy_option(cursor: &mut TokenCursor<'_>, options: &mut Options) -> Result<()> {
    let string = |cursor: &mut TokenCursor<'_>| {
        cursor.eat("as");
        cursor.string()
    };
    let list = |cursor: &mut TokenCursor<'_>| {
        let mut names = vec![cursor.name()?];
        while cursor.eat_token(&Token::Comma) {
            names.push(cursor.name()?);
        }
        Ok::<_, Error>(Columns::These(names))
    };
    if cursor.eat("csv") {
        once(&mut options.layout, Layout::Csv)
    } else if cursor.eat("binary") {
        once(&mut options.layout, Layout::Binary)
    } else if cursor.eat("header") {
        once(&mut options.header, Header::Yes)
    } else if cursor.eat("delimiter") || cursor.eat("delimiters") {
        once(&mut options.delimiter, string(cursor)?)
    } else if cursor.eat("null") {
        once(&mut options.null, string(cursor)?)
    } else if cursor.eat("quote") {
        once(&mut options.quote, string(cursor)?)
    } else if cursor.eat("escape") {
        once(&mut options.escape, string(cursor)?)
    } else if cursor.eat("encoding") {
        once(&mut options.encoding, encoding(&cursor.string()?)?)
    } else if cursor.eat("force quote") {
        let columns = if cursor.eat_token(&Token::Mul) { Columns::All } else { list(cursor)? };
        once(&mut options.force_quote, columns)
    } else if cursor.eat("force not null") {
        once(&mut options.force_not_null, list(cursor)?)
    } else if cursor.eat("force null") {
        once(&mut options.force_null, list(cursor)?)
    } else if cursor.eat("freeze") {
        once(&mut options.freeze, true)
    } else {
        Err(cursor.unexpected())
    }
}

/// `true`, `on`, `1`, or nothing at all.
fn boolean(cursor: &mut TokenCursor<'_>) -> Result<bool> {
    for (word, value) in [("true", true), ("on", true), ("false", false), ("off", false)] {
        if cursor.eat(word) {
            return Ok(value);
        }
    }
    match cursor.peek().map(|token| &token.token) {
        Some(Token::Comma | Token::RParen) => Ok(true),
        Some(Token::Number(digit, _)) if digit == "0" || digit == "1" => {
            let value = digit == "1";
            cursor.take();
            Ok(value)
        }
        _ => Err(cursor.unexpected()),
    }
}

fn header(cursor: &mut TokenCursor<'_>) -> Result<Header> {
    if cursor.eat("match") {
        return Ok(Header::Match);
    }
    let message = "header requires a Boolean value or \"match\"";
    let on = boolean(cursor).map_err(|_| Error::new(SqlState::SYNTAX_ERROR, message))?;
    Ok(if on { Header::Yes } else { Header::No })
}

fn layout(name: &str) -> Result<Layout> {
    match name {
        "text" => Ok(Layout::Text),
        "csv" => Ok(Layout::Csv),
        "binary" => Ok(Layout::Binary),
        _ => {
            let message = format!("COPY format \"{name}\" not recognized");
            Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, message))
        }
    }
}

fn encoding(name: &str) -> Result<Encoding> {
    if let Some(encoding) = Encoding::parse(name) {
        return Ok(encoding);
    }
    match name.to_lowercase().as_str() {
        known if known.starts_with("latin") || known.starts_with("win") || known.starts_with("iso") => {
            Err(Error::unsupported(
                format!("COPY with encoding \"{name}\" is not supported"),
                "Use UTF8, LATIN1 or WIN1252.",
            ))
        }
        _ => {
            let message = "argument to option \"encoding\" must be a valid encoding name";
            Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, message))
        }
    }
}

/// Builds the format from the options. Invalid combinations fail with PostgreSQL's messages.
fn format(options: Options, to: bool) -> Result<CopyFormat> {
    let is_csv = options.layout == Some(Layout::Csv);
    let mut format = if is_csv { CopyFormat::csv() } else { CopyFormat::text() };
    format.binary = options.layout == Some(Layout::Binary);
    if format.binary {
        refuse_marks(&options)?;
    }
    if let Some(text) = options.delimiter {
        format.delimiter = one_byte("delimiter", &text)?;
    }
    if let Some(null) = options.null {
        format.null = null;
    }
    if let Some(text) = &options.quote {
        only_in(is_csv, "quote available only in CSV mode")?;
        format.quote = one_byte("quote", text)?;
        format.escape = format.quote;
    }
    if let Some(text) = &options.escape {
        only_in(is_csv, "escape available only in CSV mode")?;
        format.escape = one_byte("escape", text)?;
    }
    check_marks(&format)?;
    format.has_encoding = options.encoding.is_some();
    format.encoding = options.encoding.unwrap_or_default();
    format.header = options.header.is_some_and(|header| header != Header::No);
    format.header_must_match = options.header == Some(Header::Match);
    if format.header_must_match && to {
        let message = "cannot use \"match\" with HEADER in COPY TO";
        return Err(Error::new(SqlState::FEATURE_NOT_SUPPORTED, message));
    }
    match options.force_quote {
        None => {}
        Some(columns) => {
            only_in(is_csv, "force quote available only in CSV mode")?;
            only_in(to, "force quote only available using COPY TO")?;
            match columns {
                Columns::All => format.force_quote_all = true,
                Columns::These(names) => format.force_quote = names,
            }
        }
    }
    if let Some(Columns::These(names)) = options.force_not_null {
        only_in(is_csv, "force not null available only in CSV mode")?;
        only_in(!to, "force not null only available using COPY FROM")?;
        format.force_not_null = names;
    }
    if let Some(Columns::These(names)) = options.force_null {
        only_in(is_csv, "force null available only in CSV mode")?;
        only_in(!to, "force null only available using COPY FROM")?;
        format.force_null = names;
    }
    Ok(format)
}

/// Binary data have no delimiter, NULL string or header line.
fn refuse_marks(options: &Options) -> Result<()> {
    let refuse = |state, option| Err(Error::new(state, format!("cannot specify {option} in BINARY mode")));
    match options {
        Options { delimiter: Some(_), .. } => refuse(SqlState::SYNTAX_ERROR, "DELIMITER"),
        Options { null: Some(_), .. } => refuse(SqlState::SYNTAX_ERROR, "NULL"),
        Options { header: Some(Header::Yes | Header::Match), .. } => refuse(SqlState::FEATURE_NOT_SUPPORTED, "HEADER"),
        _ => Ok(()),
    }
}

fn only_in(fits: bool, message: &str) -> Result<()> {
    if fits { Ok(()) } else { Err(Error::new(SqlState::FEATURE_NOT_SUPPORTED, format!("COPY {message}"))) }
}

/// Checks that delimiter, quote and NULL string cannot be confused with each other.
fn check_marks(format: &CopyFormat) -> Result<()> {
    let invalid = |message: String| Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, message));
    if matches!(format.delimiter, b'\r' | b'\n') {
        return invalid("COPY delimiter cannot be newline or carriage return".into());
    }
    if format.null.contains(['\r', '\n']) {
        return invalid("COPY null representation cannot use newline or carriage return".into());
    }
    // These characters can follow a backslash in the text format, so they cannot be delimiters.
    if !format.csv && b"\\.abcdefghijklmnopqrstuvwxyz0123456789".contains(&format.delimiter) {
        return invalid(format!("COPY delimiter cannot be \"{}\"", char::from(format.delimiter)));
    }
    if format.csv && format.delimiter == format.quote {
        return invalid("COPY delimiter and quote must be different".into());
    }
    only_in(
        !format.null.as_bytes().contains(&format.delimiter),
        "delimiter must not appear in the NULL specification",
    )?;
    if format.csv && format.null.as_bytes().contains(&format.quote) {
        let message = "CSV quote character must not appear in the NULL specification";
        return Err(Error::new(SqlState::FEATURE_NOT_SUPPORTED, message));
    }
    Ok(())
}

fn one_byte(what: &str, text: &str) -> Result<u8> {
    match text.as_bytes() {
        [byte] => Ok(*byte),
        _ => {
            Err(Error::new(SqlState::FEATURE_NOT_SUPPORTED, format!("COPY {what} must be a single one-byte character")))
        }
    }
}
