//! CREATE AGGREGATE.

use super::routine::{ParameterClause, ParameterMode, TypeClause, parse_parameter, type_clause};
use crate::lex::token_cursor::TokenCursor;
use quorate_types::error::{Error, Result, SqlState};
use sqlparser::ast::ObjectName;
use sqlparser::tokenizer::Token;

/// The statement as written.
#[derive(Clone, Debug)]
pub struct CreateAggregate {
    pub or_replace: bool,
    pub name: ObjectName,
    pub parameters: Vec<ParameterClause>,
    pub options: AggregateOptions,
}

#[derive(Clone, Debug, Default)]
pub struct AggregateOptions {
    /// BASETYPE, by which the old form of the statement gives the only parameter.
    base: Option<TypeClause>,
    /// SFUNC: takes a row into the state.
    pub transition: Option<ObjectName>,
    /// STYPE: the type of the state.
    pub state: Option<TypeClause>,
    /// INITCOND: the state before the first row.
    pub initial: Option<String>,
    /// FINALFUNC: makes the result of the last state.
    pub finish: Option<ObjectName>,
    /// FINALFUNC_EXTRA: the final function also gets a NULL for each argument.
    pub has_extra: bool,
    /// FINALFUNC_MODIFY, as its letter in `pg_aggregate`.
    pub modifies: Option<char>,
    /// COMBINEFUNC: merges two states.
    pub combine: Option<ObjectName>,
    /// SSPACE: the expected bytes of a state.
    pub space: i32,
    /// PARALLEL, as its letter in `pg_proc`.
    pub parallel: Option<char>,
}

/// Options of moving, serialized and ordered-set aggregates.
const UNSUPPORTED_OPTIONS: &str = "deserialfunc hypothetical mfinalfunc mfinalfunc_extra mfinalfunc_modify minitcond minvfunc msfunc \
    msspace mstype serialfunc sortop";

/// Parses what follows CREATE AGGREGATE.
pub(super) fn create(cursor: &mut TokenCursor<'_>, or_replace: bool) -> Result<CreateAggregate> {
    let name = cursor.object_name()?;
    let is_old_form = cursor.peek_nth(2).is_some_and(|token| token.token == Token::Eq);
    let listed = (!is_old_form).then(|| parse_parameters(cursor)).transpose()?;
    let mut options = AggregateOptions::default();
    cursor.expect_token(&Token::LParen)?;
    parse_option(cursor, &mut options)?;
    while cursor.eat_token(&Token::Comma) {
        parse_option(cursor, &mut options)?;
    }
    cursor.expect_token(&Token::RParen)?;
    let parameters = match (listed, options.base.take()) {
        (Some(listed), None) => listed,
        (None, Some(TypeClause::Named(ty))) if ty.to_string().trim_matches(['"', '\'']).eq_ignore_ascii_case("any") => {
            Vec::new()
        }
        (None, Some(ty)) => vec![ParameterClause { name: String::new(), mode: ParameterMode::In, ty, default: None }],
        _ => {
            return Err(invalid_definition_error(
                "the input types of an aggregate must be given either in a list or as BASETYPE",
            ));
        }
    };
    Ok(CreateAggregate { or_replace, name, parameters, options })
}

/// `(parameter, ...)`, or `(*)` for none.
pub(super) fn parse_parameters(cursor: &mut TokenCursor<'_>) -> Result<Vec<ParameterClause>> {
    cursor.expect_token(&Token::LParen)?;
    let mut parameters = Vec::new();
    let mut has_more = !cursor.eat_token(&Token::Mul) && !cursor.is_word(0, "order");
    while has_more {
        parameters.push(parse_parameter(cursor)?);
        has_more = cursor.eat_token(&Token::Comma);
    }
    if cursor.eat("order by") {
        let hint = "Define a plain aggregate, and call it with ORDER BY.";
        return Err(Error::unsupported("defining ordered-set aggregates is not supported", hint));
    }
    if parameters.iter().any(|it| it.mode.is_output() || it.default.is_some()) {
        let message = "aggregates cannot have output arguments or defaults";
        return Err(Error::unsupported(message, "List only the types of the inputs."));
    }
    cursor.expect_token(&Token::RParen).map(|()| parameters)
}

fn parse_option(cursor: &mut TokenCursor<'_>, options: &mut AggregateOptions) -> Result<()> {
    let name = cursor.name()?.to_lowercase();
    if UNSUPPORTED_OPTIONS.split(' ').any(|lacking| lacking == name) {
        let message = format!("{} of an aggregate is not supported", name.to_uppercase());
        return Err(Error::unsupported(message, "Leave it out: SFUNC and FINALFUNC alone give the result."));
    }
    if name == "finalfunc_extra" {
        options.has_extra = !cursor.eat_token(&Token::Eq)
            || parse_choice(cursor, &name, &[("true", true), ("on", true), ("false", false), ("off", false)])?;
        return Ok(());
    }
    cursor.expect_token(&Token::Eq)?;
    match name.as_str() {
        "basetype" => options.base = Some(type_clause(cursor)?),
        "sfunc" | "sfunc1" => options.transition = Some(cursor.object_name()?),
        "stype" | "stype1" => options.state = Some(type_clause(cursor)?),
        "initcond" | "initcond1" => options.initial = Some(parse_constant(cursor)?),
        "finalfunc" => options.finish = Some(cursor.object_name()?),
        "combinefunc" => options.combine = Some(cursor.object_name()?),
        "sspace" => {
            options.space =
                parse_constant(cursor)?.parse().map_err(|_| syntax_error("sspace requires an integer value"))?
        }
        "finalfunc_modify" => {
            options.modifies =
                Some(parse_choice(cursor, &name, &[("read_only", 'r'), ("shareable", 's'), ("read_write", 'w')])?);
        }
        "parallel" => {
            options.parallel =
                Some(parse_choice(cursor, &name, &[("safe", 's'), ("restricted", 'r'), ("unsafe", 'u')])?);
        }
        _ => return Err(syntax_error(format!("aggregate attribute \"{name}\" not recognized"))),
    }
    Ok(())
}

/// A string, a number or a word, as text.
fn parse_constant(cursor: &mut TokenCursor<'_>) -> Result<String> {
    let sign = if cursor.eat_token(&Token::Minus) { "-" } else { "" };
    match cursor.peek().map(|token| &token.token) {
        Some(Token::Number(digits, _)) => {
            cursor.take();
            Ok(format!("{sign}{digits}"))
        }
        _ if sign.is_empty() => cursor.parse_string_literal().or_else(|_| cursor.name()),
        _ => Err(cursor.unexpected_token_error()),
    }
}

fn parse_choice<T: Copy>(cursor: &mut TokenCursor<'_>, option: &str, choices: &[(&str, T)]) -> Result<T> {
    let given = parse_constant(cursor)?;
    choices.iter().find(|(word, _)| word.eq_ignore_ascii_case(&given)).map(|(_, value)| *value).ok_or_else(|| {
        let words: Vec<&str> = choices.iter().map(|(word, _)| *word).collect();
        syntax_error(format!("parameter \"{option}\" must be one of {}", words.join(", ")))
    })
}

fn syntax_error(message: impl Into<String>) -> Error {
    Error::new(SqlState::SYNTAX_ERROR, message.into())
}

fn invalid_definition_error(message: &'static str) -> Error {
    Error::new(SqlState::INVALID_FUNCTION_DEFINITION, message)
}
