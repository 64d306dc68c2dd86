//! CREATE, ALTER and DROP of functions, procedures and aggregates; CALL and DO.

use super::aggregate::{self, CreateAggregate};
use super::definition::{DdlStatement, ObjectChange};
use super::trigger::{self, CreateTrigger};
use crate::error::is_significant;
use crate::lex::token_cursor::{TokenCursor, is_word};
use crate::statement::StatementKind;
use quorate_function::Volatility;
use quorate_types::error::{Error, Result, SqlState};
use sqlparser::ast::{self, DataType, Ident, ObjectName};
use sqlparser::tokenizer::{Token, TokenWithSpan};

/// A statement about routines or triggers, as written.
#[derive(Clone, Debug)]
pub enum RoutineStatement {
    Create(Box<CreateRoutine>),
    CreateAggregate(Box<CreateAggregate>),
    /// ALTER with RENAME TO, SET SCHEMA or OWNER TO.
    Move(RoutineName, ObjectChange),
    Alter(RoutineName, Vec<RoutineOption>),
    Drop {
        names: Vec<RoutineName>,
        if_exists: bool,
        cascade: bool,
    },
    Call(Box<ast::Function>),
    Do {
        language: String,
        body: String,
    },
    CreateTrigger(Box<CreateTrigger>),
    RenameTrigger {
        name: Ident,
        table: ObjectName,
        to: Ident,
    },
    DropTrigger {
        name: Ident,
        table: ObjectName,
        if_exists: bool,
    },
}

/// CREATE FUNCTION or CREATE PROCEDURE.
#[derive(Clone, Debug)]
pub struct CreateRoutine {
    pub or_replace: bool,
    pub is_procedure: bool,
    pub name: ObjectName,
    /// The columns of RETURNS TABLE come last.
    pub parameters: Vec<ParameterClause>,
    pub result: Option<TypeClause>,
    pub returns_set: bool,
    pub language: Option<String>,
    /// The text, and whether it is `RETURN ...` or `BEGIN ATOMIC ... END`.
    pub body: Option<(String, bool)>,
    pub traits: Vec<RoutineOption>,
}

/// A reference to an existing routine.
#[derive(Clone, Debug)]
pub struct RoutineName {
    /// `function`, `procedure`, `aggregate` or `routine`.
    pub kind: &'static str,
    pub name: ObjectName,
    pub parameters: Option<Vec<ParameterClause>>,
}

#[derive(Clone, Debug)]
pub struct ParameterClause {
    pub name: String,
    pub mode: ParameterMode,
    pub ty: TypeClause,
    pub default: Option<ast::Expr>,
}

/// The direction in which a parameter passes its value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ParameterMode {
    In,
    Out,
    InOut,
    Variadic,
    /// A column of RETURNS TABLE.
    Table,
}

impl ParameterMode {
    pub fn is_input(self) -> bool {
        matches!(self, ParameterMode::In | ParameterMode::InOut | ParameterMode::Variadic)
    }

    pub fn is_output(self) -> bool {
        matches!(self, ParameterMode::Out | ParameterMode::InOut | ParameterMode::Table)
    }
}

/// The type of a parameter, result or variable.
#[derive(Clone, Debug)]
pub enum TypeClause {
    Named(DataType),
    /// `table.column%TYPE`
    OfColumn(ObjectName),
    /// `table%ROWTYPE`
    OfRow(ObjectName),
}

/// A clause that CREATE and ALTER share.
#[derive(Clone, Debug)]
pub enum RoutineOption {
    Volatility(Volatility),
    Strict(bool),
    Definer(bool),
    Leakproof(bool),
    Parallel(char),
    Cost(String),
    Rows(String),
    /// A setting and its values; `None` is FROM CURRENT.
    Set(String, Option<Vec<String>>),
    /// `None` is ALL.
    Reset(Option<String>),
}

const ROUTINE_KIND_KEYWORDS: [&str; 3] = ["function", "procedure", "routine"];

/// Whether the statement is CREATE, ALTER or DROP of a routine or trigger.
pub(crate) fn is_routine_statement(cursor: &TokenCursor<'_>) -> bool {
    let mut at = if cursor.is_word(1, "or") { 3 } else { 1 };
    at += usize::from(cursor.is_word(at, "constraint"));
    ROUTINE_KIND_KEYWORDS.iter().chain(&["aggregate", "trigger"]).any(|kind| cursor.is_word(at, kind))
}

/// The whole statement, also of CALL and DO.
pub(crate) fn parse_routine_statement(cursor: &mut TokenCursor<'_>) -> Result<StatementKind> {
    let verb = cursor.name()?;
    let or_replace = verb == "create" && cursor.eat("or replace");
    let statement = match verb.as_str() {
        "call" => parse_call(cursor)?,
        "do" => parse_do_block(cursor)?,
        _ if cursor.is_word(0, "trigger") || cursor.is_word(0, "constraint") => {
            trigger::parse_trigger_statement(cursor, &verb, or_replace)?
        }
        "create" if cursor.eat("aggregate") => {
            RoutineStatement::CreateAggregate(Box::new(aggregate::create(cursor, or_replace)?))
        }
        "create" => RoutineStatement::Create(Box::new(create(cursor, or_replace)?)),
        "alter" => parse_alter(cursor)?,
        _ => {
            let kind = parse_routine_kind(cursor)?;
            let if_exists = cursor.eat("if exists");
            let mut names = vec![name(cursor, kind)?];
            while cursor.eat_token(&Token::Comma) {
                names.push(name(cursor, kind)?);
            }
            RoutineStatement::Drop { names, if_exists, cascade: !cursor.eat("restrict") && cursor.eat("cascade") }
        }
    };
    Ok(StatementKind::Definition(Box::new(DdlStatement::Routine(statement))))
}

/// FUNCTION, PROCEDURE or ROUTINE, if that comes next.
pub(crate) fn kind(cursor: &mut TokenCursor<'_>) -> Option<&'static str> {
    ROUTINE_KIND_KEYWORDS.into_iter().find(|kind| cursor.eat(kind))
}

fn parse_routine_kind(cursor: &mut TokenCursor<'_>) -> Result<&'static str> {
    kind(cursor).map_or_else(|| cursor.expect("aggregate").map(|()| "aggregate"), Ok)
}

/// `name` or `name(parameter, ...)`.
pub(crate) fn name(cursor: &mut TokenCursor<'_>, kind: &'static str) -> Result<RoutineName> {
    let name = cursor.object_name()?;
    if kind == "aggregate" {
        return Ok(RoutineName { kind, name, parameters: Some(aggregate::parse_parameters(cursor)?) });
    }
    let has_list = cursor.peek().is_some_and(|token| token.token == Token::LParen);
    Ok(RoutineName { kind, name, parameters: has_list.then(|| parse_parameters(cursor)).transpose()? })
}

fn parse_call(cursor: &mut TokenCursor<'_>) -> Result<RoutineStatement> {
    let unexpected = cursor.unexpected_token_error();
    match cursor.parse(|parser| parser.parse_expr())? {
        ast::Expr::Function(function) => Ok(RoutineStatement::Call(Box::new(function))),
        _ => Err(unexpected),
    }
}

fn parse_do_block(cursor: &mut TokenCursor<'_>) -> Result<RoutineStatement> {
    let mut named = cursor.eat("language").then(|| parse_language(cursor)).transpose()?;
    let body = cursor.parse_string_literal()?;
    if named.is_none() && cursor.eat("language") {
        named = Some(parse_language(cursor)?);
    }
    Ok(RoutineStatement::Do { language: named.unwrap_or_else(|| "plpgsql".to_owned()), body })
}

fn parse_language(cursor: &mut TokenCursor<'_>) -> Result<String> {
    cursor.parse_string_literal().or_else(|_| cursor.name())
}

fn create(cursor: &mut TokenCursor<'_>, or_replace: bool) -> Result<CreateRoutine> {
    let is_procedure = cursor.eat("procedure");
    if !is_procedure {
        cursor.expect("function")?;
    }
    let mut create = CreateRoutine {
        or_replace,
        is_procedure,
        name: cursor.object_name()?,
        parameters: parse_parameters(cursor)?,
        result: None,
        returns_set: false,
        language: None,
        body: None,
        traits: Vec::new(),
    };
    if !is_procedure && !cursor.is_word(1, "null") && cursor.eat("returns") {
        parse_returns_clause(cursor, &mut create)?;
    }
    while !cursor.at_end() {
        let is_repeated = if cursor.eat("language") {
            create.language.replace(parse_language(cursor)?).is_some()
        } else if let Some(body) = parse_body(cursor)? {
            create.body.replace(body).is_some()
        } else {
            parse_and_add_option(cursor, &mut create.traits)?;
            false
        };
        if is_repeated {
            return Err(redundant_option_error());
        }
    }
    Ok(create)
}

fn redundant_option_error() -> Error {
    Error::new(SqlState::SYNTAX_ERROR, "conflicting or redundant options")
}

/// Parses what follows RETURNS.
fn parse_returns_clause(cursor: &mut TokenCursor<'_>, create: &mut CreateRoutine) -> Result<()> {
    if !cursor.eat("table") {
        create.returns_set = cursor.eat("setof");
        create.result = Some(type_clause(cursor)?);
        return Ok(());
    }
    if create.parameters.iter().any(|parameter| parameter.mode.is_output()) {
        return Err(Error::new(SqlState::SYNTAX_ERROR, "OUT and INOUT arguments aren't allowed in TABLE functions"));
    }
    create.returns_set = true;
    cursor.expect_token(&Token::LParen)?;
    loop {
        let (name, ty) = (cursor.name()?, type_clause(cursor)?);
        create.parameters.push(ParameterClause { name, mode: ParameterMode::Table, ty, default: None });
        if !cursor.eat_token(&Token::Comma) {
            return cursor.expect_token(&Token::RParen);
        }
    }
}

fn parse_body(cursor: &mut TokenCursor<'_>) -> Result<Option<(String, bool)>> {
    if cursor.eat("as") {
        let text = cursor.parse_string_literal()?;
        if cursor.peek().is_some_and(|token| token.token == Token::Comma) {
            return Err(Error::unsupported("functions in C are not supported", "Write it in SQL or PL/pgSQL."));
        }
        return Ok(Some((text, false)));
    }
    if !(cursor.is_word(0, "return") || cursor.is_word(0, "begin") && cursor.is_word(1, "atomic")) {
        return Ok(None);
    }
    let ((), text) = cursor.parse_with_source_text(|cursor| {
        while cursor.take().is_some() {}
        Ok(())
    })?;
    Ok(Some((text.to_owned(), true)))
}

fn parse_parameters(cursor: &mut TokenCursor<'_>) -> Result<Vec<ParameterClause>> {
    cursor.expect_token(&Token::LParen)?;
    let mut parameters = Vec::new();
    while !cursor.eat_token(&Token::RParen) {
        if !parameters.is_empty() {
            cursor.expect_token(&Token::Comma)?;
        }
        parameters.push(parse_parameter(cursor)?);
    }
    Ok(parameters)
}

pub(super) fn parse_parameter(cursor: &mut TokenCursor<'_>) -> Result<ParameterClause> {
    let before = parse_parameter_mode(cursor);
    let mut ahead = cursor.subcursor(cursor.rest());
    let ends = |token: &TokenWithSpan| {
        matches!(token.token, Token::Comma | Token::RParen | Token::Eq)
            || ["default", "order"].iter().any(|word| is_word(&token.token, word))
    };
    let is_nameless = type_clause(&mut ahead).is_ok() && ahead.peek().is_some_and(ends);
    // These two words are one type, which only the second attempt reads.
    if cursor.is_word(0, "nchar") && cursor.is_word(1, "varying") {
        return Err(cursor.unexpected_token_error());
    }
    let name = if is_nameless { String::new() } else { cursor.name()? };
    let mode = before.or_else(|| parse_parameter_mode(cursor)).unwrap_or(ParameterMode::In);
    let ty = type_clause(cursor)?;
    let has_default = cursor.eat("default") || cursor.eat_token(&Token::Eq);
    let default = has_default.then(|| cursor.parse(|parser| parser.parse_expr())).transpose()?;
    Ok(ParameterClause { name, mode, ty, default })
}

fn parse_parameter_mode(cursor: &mut TokenCursor<'_>) -> Option<ParameterMode> {
    use ParameterMode as M;
    let modes = [("in out", M::InOut), ("in", M::In), ("out", M::Out), ("inout", M::InOut), ("variadic", M::Variadic)];
    modes.into_iter().find(|(words, _)| cursor.eat(words)).map(|(_, mode)| mode)
}

/// A type, or the reference to that of a column or row.
pub(crate) fn type_clause(cursor: &mut TokenCursor<'_>) -> Result<TypeClause> {
    let is = |cursor: &TokenCursor<'_>, at, token: Token| cursor.peek_nth(at).is_some_and(|next| next.token == token);
    let mut at = 1;
    while is(cursor, at, Token::Period) {
        at += 2;
    }
    if !is(cursor, at, Token::Mod) {
        return cursor.parse(|parser| parser.parse_data_type()).map(TypeClause::Named);
    }
    let name = cursor.object_name()?;
    cursor.expect_token(&Token::Mod)?;
    let is_row = cursor.eat("rowtype");
    if !is_row {
        cursor.expect("type")?;
    }
    if is(cursor, 0, Token::LBracket) || cursor.is_word(0, "array") {
        return Err(Error::unsupported("an array of %TYPE or %ROWTYPE is not supported", "Name the type."));
    }
    Ok(if is_row { TypeClause::OfRow(name) } else { TypeClause::OfColumn(name) })
}

fn parse_alter(cursor: &mut TokenCursor<'_>) -> Result<RoutineStatement> {
    let kind = parse_routine_kind(cursor)?;
    let name = name(cursor, kind)?;
    if let Some(change) = super::user_type::parse_object_change(cursor)? {
        return Ok(RoutineStatement::Move(name, change));
    }
    if kind == "aggregate" {
        return Err(cursor.unexpected_token_error());
    }
    let mut traits = Vec::new();
    parse_and_add_option(cursor, &mut traits)?;
    while !cursor.at_end() && !cursor.eat("restrict") {
        parse_and_add_option(cursor, &mut traits)?;
    }
    Ok(RoutineStatement::Alter(name, traits))
}

fn parse_and_add_option(cursor: &mut TokenCursor<'_>, traits: &mut Vec<RoutineOption>) -> Result<()> {
    let new = parse_routine_option(cursor)?;
    let is_same = |known: &RoutineOption| std::mem::discriminant(known) == std::mem::discriminant(&new);
    if !matches!(new, RoutineOption::Set(..) | RoutineOption::Reset(_)) && traits.iter().any(is_same) {
        return Err(redundant_option_error());
    }
    traits.push(new);
    Ok(())
}

fn parse_routine_option(cursor: &mut TokenCursor<'_>) -> Result<RoutineOption> {
    cursor.eat("external");
    let plain = [
        ("immutable", RoutineOption::Volatility(Volatility::Immutable)),
        ("stable", RoutineOption::Volatility(Volatility::Stable)),
        ("volatile", RoutineOption::Volatility(Volatility::Volatile)),
        ("strict", RoutineOption::Strict(true)),
        ("returns null on null input", RoutineOption::Strict(true)),
        ("called on null input", RoutineOption::Strict(false)),
        ("security definer", RoutineOption::Definer(true)),
        ("security invoker", RoutineOption::Definer(false)),
        ("leakproof", RoutineOption::Leakproof(true)),
        ("not leakproof", RoutineOption::Leakproof(false)),
        ("parallel safe", RoutineOption::Parallel('s')),
        ("parallel restricted", RoutineOption::Parallel('r')),
        ("parallel unsafe", RoutineOption::Parallel('u')),
    ];
    if let Some((_, found)) = plain.into_iter().find(|(words, _)| cursor.eat(words)) {
        return Ok(found);
    }
    if cursor.eat("cost") {
        return parse_positive_number(cursor, "COST").map(RoutineOption::Cost);
    }
    if cursor.eat("rows") {
        return parse_positive_number(cursor, "ROWS").map(RoutineOption::Rows);
    }
    if ["window", "support", "transform"].iter().any(|word| cursor.is_word(0, word)) {
        let clause = cursor.name()?.to_uppercase();
        return Err(Error::unsupported(format!("{clause} of a function is not supported"), "Leave it out."));
    }
    parse_setting(cursor)
}

fn parse_positive_number(cursor: &mut TokenCursor<'_>, clause: &str) -> Result<String> {
    let is_negative = cursor.eat_token(&Token::Minus);
    let Some(Token::Number(digits, _)) = cursor.peek().map(|token| &token.token) else {
        return Err(cursor.unexpected_token_error());
    };
    cursor.take();
    match digits.parse::<f32>() {
        Ok(number) if number > 0.0 && !is_negative => Ok(number.to_string()),
        _ => Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, format!("{clause} must be positive"))),
    }
}

fn parse_setting(cursor: &mut TokenCursor<'_>) -> Result<RoutineOption> {
    let unexpected = cursor.unexpected_token_error();
    let mut ahead = cursor.subcursor(cursor.rest());
    if ahead.eat("set") && crate::statement::settings::setting_name(&mut ahead).is_ok() && ahead.eat("from current") {
        cursor.take();
        let name = crate::statement::settings::setting_name(cursor)?;
        return cursor.expect("from current").map(|()| RoutineOption::Set(name, None));
    }
    let kind = match () {
        () if cursor.eat("set") => crate::statement::settings::set(cursor)?,
        () if cursor.eat("reset") => crate::statement::settings::reset(cursor)?,
        () => return Err(unexpected),
    };
    match kind {
        StatementKind::Set { name, value: None, local: false } => Ok(RoutineOption::Reset(Some(name))),
        StatementKind::Set { name, value, local: false } => Ok(RoutineOption::Set(name, value)),
        StatementKind::Reset(name) => Ok(RoutineOption::Reset(name)),
        _ => Err(unexpected),
    }
}

/// Finds the ends of statements. Semicolons between BEGIN ATOMIC and its END do not split.
#[derive(Default)]
pub(crate) struct StatementSplitter {
    depth: usize,
    creates: Option<bool>,
    after_begin: bool,
}

impl StatementSplitter {
    /// Takes the next significant token, and returns whether it ends a statement.
    pub fn is_statement_end(&mut self, is_semicolon: bool, is_word: impl Fn(&str) -> bool) -> bool {
        if is_semicolon && self.depth == 0 {
            *self = StatementSplitter::default();
            return true;
        }
        if *self.creates.get_or_insert_with(|| is_word("create")) {
            self.depth += usize::from(self.after_begin && is_word("atomic") || self.depth > 0 && is_word("case"));
            self.depth = self.depth.saturating_sub(usize::from(is_word("end")));
            self.after_begin = is_word("begin");
        }
        false
    }
}

/// Splits the tokens of a text into statements.
pub(crate) fn split_statements(tokens: &[TokenWithSpan]) -> Vec<&[TokenWithSpan]> {
    let (mut parts, mut start, mut splitter) = (Vec::new(), 0, StatementSplitter::default());
    for (at, token) in tokens.iter().enumerate().filter(|(_, token)| is_significant(token)) {
        if splitter.is_statement_end(token.token == Token::SemiColon, |word| is_word(&token.token, word)) {
            parts.push(&tokens[start..at]);
            start = at + 1;
        }
    }
    parts.push(&tokens[start..]);
    parts
}
