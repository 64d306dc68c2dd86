//! COPY: `COPY t (cols) FROM STDIN [WITH] (FORMAT csv, ...) [WHERE ...]`, the options of before 9.0, and COPY ... TO STDOUT.

use super::{CopyFormat, CopySource, CopyStatement, StatementKind};
use crate::lex::token_cursor::TokenCursor;
use quorate_types::Encoding;
use quorate_types::error::{Error, Result, SqlState};
use sqlparser::tokenizer::Token;

/// Options as written; defaults depend on the format, which may come last. Each may be given once.
#[derive(Default)]
struct RawCopyOptions {
    layout: Option<CopyFormatOption>,
    delimiter: Option<String>,
    null: Option<String>,
    header: Option<CopyHeaderOption>,
    quote: Option<String>,
    escape: Option<String>,
    encoding: Option<Encoding>,
    freeze: Option<bool>,
    force_quote: Option<CopyColumnsOption>,
    force_not_null: Option<CopyColumnsOption>,
    force_null: Option<CopyColumnsOption>,
}

#[derive(Clone, Copy, PartialEq)]
enum CopyFormatOption {
    Text,
    Csv,
    Binary,
}

#[derive(Clone, Copy, PartialEq)]
enum CopyHeaderOption {
    No,
    Yes,
    Match,
}

enum CopyColumnsOption {
    All,
    These(Vec<String>),
}

/// Parses what follows COPY.
pub(crate) fn parse_copy(cursor: &mut TokenCursor<'_>) -> Result<StatementKind> {
    let is_binary = cursor.eat("binary");
    let source = parse_copy_source(cursor)?;
    let to = if cursor.eat("from") {
        false
    } else {
        cursor.expect("to")?;
        true
    };
    parse_stdin_or_stdout(cursor, to)?;
    let mut options = parse_options(cursor)?;
    if is_binary {
        set_option_once(&mut options.layout, CopyFormatOption::Binary)?;
    }
    let filter =
        if !to && cursor.eat("where") { Some(Box::new(cursor.parse(|parser| parser.parse_expr())?)) } else { None };
    if !to && matches!(source, CopySource::Query(_)) {
        return Err(cursor.unexpected_token_error());
    }
    Ok(StatementKind::Copy(Box::new(CopyStatement {
        source,
        to,
        filter,
        format: build_copy_format(options, to)?,
        is_replica: false,
    })))
}

fn parse_copy_source(cursor: &mut TokenCursor<'_>) -> Result<CopySource> {
    if cursor.eat_token(&Token::LParen) {
        let query = cursor.parse(|parser| parser.parse_query())?;
        cursor.expect_token(&Token::RParen)?;
        return Ok(CopySource::Query(query));
    }
    let name = cursor.object_name()?;
    let has_columns = cursor.peek().is_some_and(|token| token.token == Token::LParen);
    let columns = if has_columns { cursor.parse_ident_list()? } else { Vec::new() };
    Ok(CopySource::Table { name, columns })
}

fn parse_stdin_or_stdout(cursor: &mut TokenCursor<'_>, to: bool) -> Result<()> {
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
    Err(cursor.unexpected_token_error())
}

fn parse_options(cursor: &mut TokenCursor<'_>) -> Result<RawCopyOptions> {
    let mut options = RawCopyOptions::default();
    cursor.eat("with");
    if !cursor.eat_token(&Token::LParen) {
        while !cursor.at_end() && !cursor.is_word(0, "where") {
            legacy_option(cursor, &mut options)?;
        }
        return Ok(options);
    }
    loop {
        parse_option(cursor, &mut options)?;
        if !cursor.eat_token(&Token::Comma) {
            break;
        }
    }
    cursor.expect_token(&Token::RParen)?;
    Ok(options)
}

/// Fills in an option; it may be given once.
fn set_option_once<T>(slot: &mut Option<T>, value: T) -> Result<()> {
    match slot.replace(value) {
        None => Ok(()),
        Some(_) => Err(Error::new(SqlState::SYNTAX_ERROR, "conflicting or redundant options")),
    }
}

fn parse_option(cursor: &mut TokenCursor<'_>, options: &mut RawCopyOptions) -> Result<()> {
    let name = cursor.name()?;
    match name.as_str() {
        "format" => {
            let format = cursor.name().or_else(|_| cursor.parse_string_literal())?;
            set_option_once(&mut options.layout, parse_format_name(&format)?)
        }
        "freeze" => set_option_once(&mut options.freeze, parse_boolean(cursor)?),
        "delimiter" => set_option_once(&mut options.delimiter, cursor.parse_string_literal()?),
        "null" => set_option_once(&mut options.null, cursor.parse_string_literal()?),
        "header" => set_option_once(&mut options.header, parse_header(cursor)?),
        "quote" => set_option_once(&mut options.quote, cursor.parse_string_literal()?),
        "escape" => set_option_once(&mut options.escape, cursor.parse_string_literal()?),
        "encoding" => set_option_once(&mut options.encoding, parse_encoding_name(&cursor.parse_string_literal()?)?),
        "force_quote" => set_option_once(&mut options.force_quote, parse_columns(cursor, &name, true)?),
        "force_not_null" => set_option_once(&mut options.force_not_null, parse_columns(cursor, &name, false)?),
        "force_null" => set_option_once(&mut options.force_null, parse_columns(cursor, &name, false)?),
        "default" | "on_error" | "reject_limit" | "log_verbosity" => {
            Err(crate::error::newer_pg_option_error("COPY", &name))
        }
        _ => Err(Error::new(SqlState::SYNTAX_ERROR, format!("option \"{name}\" not recognized"))),
    }
}

/// `(a, b)`, or `*` where all columns may be meant.
fn parse_columns(cursor: &mut TokenCursor<'_>, name: &str, may_be_all: bool) -> Result<CopyColumnsOption> {
    if cursor.eat_token(&Token::Mul) {
        let refusal = || Error::unsupported(format!("{} * is not supported", name.to_uppercase()), "List the columns.");
        return may_be_all.then_some(CopyColumnsOption::All).ok_or_else(refusal);
    }
    if cursor.peek().is_none_or(|token| token.token != Token::LParen) {
        let message = format!("argument to option \"{name}\" must be a list of column names");
        return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, message));
    }
    Ok(CopyColumnsOption::These(cursor.parse_ident_list()?.iter().map(identifier).collect()))
}

fn identifier(name: &sqlparser::ast::Ident) -> String {
    if name.quote_style.is_some() { name.value.clone() } else { name.value.to_lowercase() }
}

fn legacy_option(cursor: &mut TokenCursor<'_>, options: &mut RawCopyOptions) -> Result<()> {
    let string = |cursor: &mut TokenCursor<'_>| {
        cursor.eat("as");
        cursor.parse_string_literal()
    };
    let list = |cursor: &mut TokenCursor<'_>| {
        let mut names = vec![cursor.name()?];
        while cursor.eat_token(&Token::Comma) {
            names.push(cursor.name()?);
        }
        Ok::<_, Error>(CopyColumnsOption::These(names))
    };
    if cursor.eat("csv") {
        set_option_once(&mut options.layout, CopyFormatOption::Csv)
    } else if cursor.eat("binary") {
        set_option_once(&mut options.layout, CopyFormatOption::Binary)
    } else if cursor.eat("header") {
        set_option_once(&mut options.header, CopyHeaderOption::Yes)
    } else if cursor.eat("delimiter") || cursor.eat("delimiters") {
        set_option_once(&mut options.delimiter, string(cursor)?)
    } else if cursor.eat("null") {
        set_option_once(&mut options.null, string(cursor)?)
    } else if cursor.eat("quote") {
        set_option_once(&mut options.quote, string(cursor)?)
    } else if cursor.eat("escape") {
        set_option_once(&mut options.escape, string(cursor)?)
    } else if cursor.eat("encoding") {
        set_option_once(&mut options.encoding, parse_encoding_name(&cursor.parse_string_literal()?)?)
    } else if cursor.eat("force quote") {
        let columns = if cursor.eat_token(&Token::Mul) { CopyColumnsOption::All } else { list(cursor)? };
        set_option_once(&mut options.force_quote, columns)
    } else if cursor.eat("force not null") {
        set_option_once(&mut options.force_not_null, list(cursor)?)
    } else if cursor.eat("force null") {
        set_option_once(&mut options.force_null, list(cursor)?)
    } else if cursor.eat("freeze") {
        set_option_once(&mut options.freeze, true)
    } else {
        Err(cursor.unexpected_token_error())
    }
}

/// `true`, `on`, `1`, or nothing at all.
fn parse_boolean(cursor: &mut TokenCursor<'_>) -> Result<bool> {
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
        _ => Err(cursor.unexpected_token_error()),
    }
}

fn parse_header(cursor: &mut TokenCursor<'_>) -> Result<CopyHeaderOption> {
    if cursor.eat("match") {
        return Ok(CopyHeaderOption::Match);
    }
    let message = "header requires a Boolean value or \"match\"";
    let on = parse_boolean(cursor).map_err(|_| Error::new(SqlState::SYNTAX_ERROR, message))?;
    Ok(if on { CopyHeaderOption::Yes } else { CopyHeaderOption::No })
}

fn parse_format_name(name: &str) -> Result<CopyFormatOption> {
    match name {
        "text" => Ok(CopyFormatOption::Text),
        "csv" => Ok(CopyFormatOption::Csv),
        "binary" => Ok(CopyFormatOption::Binary),
        _ => {
            let message = format!("COPY format \"{name}\" not recognized");
            Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, message))
        }
    }
}

fn parse_encoding_name(name: &str) -> Result<Encoding> {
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
fn build_copy_format(options: RawCopyOptions, to: bool) -> Result<CopyFormat> {
    let is_csv = options.layout == Some(CopyFormatOption::Csv);
    let mut format = if is_csv { CopyFormat::csv() } else { CopyFormat::text() };
    format.binary = options.layout == Some(CopyFormatOption::Binary);
    if format.binary {
        refuse_text_options_in_binary(&options)?;
    }
    if let Some(text) = options.delimiter {
        format.delimiter = single_byte_option("delimiter", &text)?;
    }
    if let Some(null) = options.null {
        format.null = null;
    }
    if let Some(text) = &options.quote {
        check_option_allowed(is_csv, "quote available only in CSV mode")?;
        format.quote = single_byte_option("quote", text)?;
        format.escape = format.quote;
    }
    if let Some(text) = &options.escape {
        check_option_allowed(is_csv, "escape available only in CSV mode")?;
        format.escape = single_byte_option("escape", text)?;
    }
    check_delimiter_conflicts(&format)?;
    format.has_encoding = options.encoding.is_some();
    format.encoding = options.encoding.unwrap_or_default();
    format.header = options.header.is_some_and(|header| header != CopyHeaderOption::No);
    format.header_must_match = options.header == Some(CopyHeaderOption::Match);
    if format.header_must_match && to {
        let message = "cannot use \"match\" with HEADER in COPY TO";
        return Err(Error::new(SqlState::FEATURE_NOT_SUPPORTED, message));
    }
    match options.force_quote {
        None => {}
        Some(columns) => {
            check_option_allowed(is_csv, "force quote available only in CSV mode")?;
            check_option_allowed(to, "force quote only available using COPY TO")?;
            match columns {
                CopyColumnsOption::All => format.force_quote_all = true,
                CopyColumnsOption::These(names) => format.force_quote = names,
            }
        }
    }
    if let Some(CopyColumnsOption::These(names)) = options.force_not_null {
        check_option_allowed(is_csv, "force not null available only in CSV mode")?;
        check_option_allowed(!to, "force not null only available using COPY FROM")?;
        format.force_not_null = names;
    }
    if let Some(CopyColumnsOption::These(names)) = options.force_null {
        check_option_allowed(is_csv, "force null available only in CSV mode")?;
        check_option_allowed(!to, "force null only available using COPY FROM")?;
        format.force_null = names;
    }
    Ok(format)
}

/// Binary data have no delimiter, NULL string or header line.
fn refuse_text_options_in_binary(options: &RawCopyOptions) -> Result<()> {
    let refuse = |state, option| Err(Error::new(state, format!("cannot specify {option} in BINARY mode")));
    match options {
        RawCopyOptions { delimiter: Some(_), .. } => refuse(SqlState::SYNTAX_ERROR, "DELIMITER"),
        RawCopyOptions { null: Some(_), .. } => refuse(SqlState::SYNTAX_ERROR, "NULL"),
        RawCopyOptions { header: Some(CopyHeaderOption::Yes | CopyHeaderOption::Match), .. } => {
            refuse(SqlState::FEATURE_NOT_SUPPORTED, "HEADER")
        }
        _ => Ok(()),
    }
}

fn check_option_allowed(fits: bool, message: &str) -> Result<()> {
    if fits { Ok(()) } else { Err(Error::new(SqlState::FEATURE_NOT_SUPPORTED, format!("COPY {message}"))) }
}

/// Checks that delimiter, quote and NULL string cannot be confused with each other.
fn check_delimiter_conflicts(format: &CopyFormat) -> Result<()> {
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
    check_option_allowed(
        !format.null.as_bytes().contains(&format.delimiter),
        "delimiter must not appear in the NULL specification",
    )?;
    if format.csv && format.null.as_bytes().contains(&format.quote) {
        let message = "CSV quote character must not appear in the NULL specification";
        return Err(Error::new(SqlState::FEATURE_NOT_SUPPORTED, message));
    }
    Ok(())
}

fn single_byte_option(what: &str, text: &str) -> Result<u8> {
    match text.as_bytes() {
        [byte] => Ok(*byte),
        _ => {
            Err(Error::new(SqlState::FEATURE_NOT_SUPPORTED, format!("COPY {what} must be a single one-byte character")))
        }
    }
}
