//! CREATE, ALTER and DROP TRIGGER.

use super::routine::RoutineStatement;
use crate::lex::token_cursor::TokenCursor;
use quorate_types::error::{Error, Result, SqlState};
use sqlparser::ast::{self, Ident, ObjectName};
use sqlparser::tokenizer::Token;

/// The moment at which a trigger fires.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TriggerTiming {
    Before,
    After,
    Instead,
}

impl TriggerTiming {
    /// As SQL writes it.
    pub fn sql_keywords(self) -> &'static str {
        match self {
            TriggerTiming::Before => "BEFORE",
            TriggerTiming::After => "AFTER",
            TriggerTiming::Instead => "INSTEAD OF",
        }
    }
}

/// Kinds of changes, as the bits of `pg_trigger.tgtype`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct TriggerEvents(pub u8);

impl TriggerEvents {
    pub const INSERT: TriggerEvents = TriggerEvents(4);
    pub const DELETE: TriggerEvents = TriggerEvents(8);
    pub const UPDATE: TriggerEvents = TriggerEvents(16);
    pub const TRUNCATE: TriggerEvents = TriggerEvents(32);

    const EVENT_NAMES: [(TriggerEvents, &str); 4] =
        [(Self::INSERT, "INSERT"), (Self::DELETE, "DELETE"), (Self::UPDATE, "UPDATE"), (Self::TRUNCATE, "TRUNCATE")];

    /// Whether it has any of `others`.
    pub fn intersects(self, others: TriggerEvents) -> bool {
        self.0 & others.0 != 0
    }

    /// Each of its events, with the name.
    pub fn iter_with_names(self) -> impl Iterator<Item = (TriggerEvents, &'static str)> {
        Self::EVENT_NAMES.into_iter().filter(move |(event, _)| self.intersects(*event))
    }
}

/// CREATE TRIGGER.
#[derive(Clone, Debug)]
pub struct CreateTrigger {
    pub or_replace: bool,
    pub is_constraint: bool,
    pub name: Ident,
    pub timing: TriggerTiming,
    pub events: TriggerEvents,
    /// The columns of UPDATE OF.
    pub columns: Vec<Ident>,
    pub table: ObjectName,
    pub characteristics: ast::ConstraintCharacteristics,
    pub old_table: Option<String>,
    pub new_table: Option<String>,
    pub for_each_row: bool,
    pub condition: Option<ast::Expr>,
    pub function: ObjectName,
    pub arguments: Vec<String>,
}

/// The statement after its verb.
pub(crate) fn parse_trigger_statement(
    cursor: &mut TokenCursor<'_>,
    verb: &str,
    or_replace: bool,
) -> Result<RoutineStatement> {
    let is_constraint = verb == "create" && cursor.eat("constraint");
    cursor.expect("trigger")?;
    let if_exists = verb == "drop" && cursor.eat("if exists");
    let name = parse_ident(cursor)?;
    if verb == "create" {
        return Ok(RoutineStatement::CreateTrigger(Box::new(create(cursor, name, or_replace, is_constraint)?)));
    }
    cursor.expect("on")?;
    let table = cursor.object_name()?;
    if verb == "alter" {
        cursor.expect("rename to")?;
        return Ok(RoutineStatement::RenameTrigger { name, table, to: parse_ident(cursor)? });
    }
    // No object depends on a trigger.
    if !cursor.eat("cascade") {
        cursor.eat("restrict");
    }
    Ok(RoutineStatement::DropTrigger { name, table, if_exists })
}

fn parse_ident(cursor: &mut TokenCursor<'_>) -> Result<Ident> {
    cursor.parse(|parser| parser.parse_identifier())
}

fn create(cursor: &mut TokenCursor<'_>, name: Ident, or_replace: bool, is_constraint: bool) -> Result<CreateTrigger> {
    use TriggerTiming as T;
    let mut timings = [T::After, T::Before, T::Instead].into_iter().take(if is_constraint { 1 } else { 3 });
    let timing =
        timings.find(|timing| cursor.eat(timing.sql_keywords())).ok_or_else(|| cursor.unexpected_token_error())?;
    let (events, columns) = parse_events(cursor)?;
    cursor.expect("on")?;
    let table = cursor.object_name()?;
    if is_constraint && cursor.is_word(0, "from") {
        return Err(Error::unsupported("FROM of a constraint trigger is not supported", "Leave it out."));
    }
    let mut characteristics = ast::ConstraintCharacteristics { deferrable: None, initially: None, enforced: None };
    while is_constraint && parse_deferral_clause(cursor, &mut characteristics) {}
    let (old_table, new_table) =
        if !is_constraint && cursor.eat("referencing") { transition_tables(cursor)? } else { (None, None) };
    let for_each_row = cursor.eat("for each row") || cursor.eat("for row");
    if !for_each_row && (is_constraint || !cursor.eat("for each statement") && cursor.is_word(0, "for")) {
        cursor.expect(if is_constraint { "for each row" } else { "for statement" })?;
    }
    let condition = cursor.eat("when").then(|| parse_condition(cursor)).transpose()?;
    if !cursor.eat("execute procedure") {
        cursor.expect("execute function")?;
    }
    let (function, arguments) = (cursor.object_name()?, parse_arguments(cursor)?);
    Ok(CreateTrigger {
        or_replace,
        is_constraint,
        name,
        timing,
        events,
        columns,
        table,
        characteristics,
        old_table,
        new_table,
        for_each_row,
        condition,
        function,
        arguments,
    })
}

fn parse_events(cursor: &mut TokenCursor<'_>) -> Result<(TriggerEvents, Vec<Ident>)> {
    let (mut events, mut columns) = (TriggerEvents::default(), Vec::new());
    loop {
        let found = TriggerEvents::EVENT_NAMES.into_iter().find(|(_, word)| cursor.eat(word));
        let (event, _) = found.ok_or_else(|| cursor.unexpected_token_error())?;
        if events.intersects(event) {
            return Err(Error::new(SqlState::SYNTAX_ERROR, "duplicate trigger events specified"));
        }
        events.0 |= event.0;
        if event == TriggerEvents::UPDATE && cursor.eat("of") {
            columns = cursor.parse(|parser| parser.parse_comma_separated(|parser| parser.parse_identifier()))?;
        }
        if !cursor.eat("or") {
            return Ok((events, columns));
        }
    }
}

/// Reads one clause about deferral, if one comes next.
fn parse_deferral_clause(cursor: &mut TokenCursor<'_>, into: &mut ast::ConstraintCharacteristics) -> bool {
    match () {
        () if cursor.eat("deferrable") => into.deferrable = Some(true),
        () if cursor.eat("not deferrable") => into.deferrable = Some(false),
        () if cursor.eat("initially deferred") => into.initially = Some(ast::DeferrableInitial::Deferred),
        () if cursor.eat("initially immediate") => into.initially = Some(ast::DeferrableInitial::Immediate),
        () => return false,
    }
    true
}

/// After REFERENCING: the names of the old and of the new table.
fn transition_tables(cursor: &mut TokenCursor<'_>) -> Result<(Option<String>, Option<String>)> {
    let mut names = [None, None];
    while let Some(at) = ["old", "new"].iter().position(|word| cursor.eat(word)) {
        if cursor.is_word(0, "row") {
            let message = "ROW variable naming in the REFERENCING clause is not supported";
            return Err(Error::unsupported(message, "Use OLD TABLE or NEW TABLE for naming transition tables."));
        }
        cursor.expect("table")?;
        cursor.eat("as");
        if names[at].replace(cursor.name()?).is_some() {
            let message = format!("{} TABLE cannot be specified multiple times", ["OLD", "NEW"][at]);
            return Err(Error::new(SqlState::INVALID_OBJECT_DEFINITION, message));
        }
    }
    let [old, new] = names;
    if old.is_none() && new.is_none() { Err(cursor.unexpected_token_error()) } else { Ok((old, new)) }
}

fn parse_condition(cursor: &mut TokenCursor<'_>) -> Result<ast::Expr> {
    cursor.expect_token(&Token::LParen)?;
    let condition = cursor.parse(|parser| parser.parse_expr())?;
    cursor.expect_token(&Token::RParen).map(|()| condition)
}

/// Strings, numbers and names in parentheses, all as texts.
fn parse_arguments(cursor: &mut TokenCursor<'_>) -> Result<Vec<String>> {
    cursor.expect_token(&Token::LParen)?;
    let mut arguments = Vec::new();
    while !cursor.eat_token(&Token::RParen) {
        if !arguments.is_empty() {
            cursor.expect_token(&Token::Comma)?;
        }
        arguments.push(match cursor.peek().map(|token| &token.token) {
            Some(Token::Number(digits, _)) => cursor.take().map(|_| digits.clone()).unwrap_or_default(),
            Some(Token::Word(_)) => cursor.name()?,
            _ => cursor.parse_string_literal()?,
        });
    }
    Ok(arguments)
}
