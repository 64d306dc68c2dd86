//! CREATE, ALTER and DROP POLICY.

use super::definition::DdlStatement;
use crate::lex::token_cursor::TokenCursor;
use crate::statement::StatementKind;
use crate::statement::access::{RoleSpec, role_specs};

use quorate_types::error::Result;
use sqlparser::ast::ObjectName;
use sqlparser::tokenizer::Token;

/// A statement about one policy of a table.
#[derive(Clone, Debug)]
pub struct PolicyStatement {
    pub name: String,
    pub table: ObjectName,
    pub action: PolicyAction,
}

/// The statements that a policy is for.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum PolicyCommand {
    #[default]
    All,
    Select,
    Insert,
    Update,
    Delete,
}

impl PolicyCommand {
    /// Its keyword, and its letter in `pg_policy`.
    pub fn keyword_and_letter(self) -> (&'static str, char) {
        match self {
            PolicyCommand::All => ("ALL", '*'),
            PolicyCommand::Select => ("SELECT", 'r'),
            PolicyCommand::Insert => ("INSERT", 'a'),
            PolicyCommand::Update => ("UPDATE", 'w'),
            PolicyCommand::Delete => ("DELETE", 'd'),
        }
    }
}

/// The change of a policy.
#[derive(Clone, Debug)]
pub enum PolicyAction {
    Create { restrictive: bool, command: PolicyCommand, clauses: PolicyClauses },
    Alter(PolicyClauses),
    Rename(String),
    Drop { if_exists: bool },
}

/// TO, and the texts of USING and WITH CHECK, as far as they are given.
#[derive(Clone, Debug)]
pub struct PolicyClauses {
    pub roles: Option<Vec<RoleSpec>>,
    pub using: Option<String>,
    pub check: Option<String>,
}

/// A statement whose second word is POLICY.
pub(crate) fn parse_policy_statement(cursor: &mut TokenCursor<'_>) -> Result<StatementKind> {
    let verb = cursor.name()?;
    cursor.expect("policy")?;
    let if_exists = verb == "drop" && cursor.eat("if exists");
    let name = cursor.name()?;
    cursor.expect("on")?;
    let table = cursor.object_name()?;
    let action = match verb.as_str() {
        "create" => {
            let restrictive = cursor.eat("as restrictive");
            if !restrictive {
                cursor.eat("as permissive");
            }
            PolicyAction::Create {
                restrictive,
                command: parse_policy_command(cursor)?,
                clauses: parse_policy_clauses(cursor)?,
            }
        }
        "alter" if cursor.eat("rename to") => PolicyAction::Rename(cursor.name()?),
        "alter" => PolicyAction::Alter(parse_policy_clauses(cursor)?),
        _ => {
            // Nothing depends on a policy.
            if !cursor.eat("cascade") {
                cursor.eat("restrict");
            }
            PolicyAction::Drop { if_exists }
        }
    };
    Ok(StatementKind::Definition(Box::new(DdlStatement::Policy(PolicyStatement { name, table, action }))))
}

fn parse_policy_command(cursor: &mut TokenCursor<'_>) -> Result<PolicyCommand> {
    use PolicyCommand as C;
    if !cursor.eat("for") {
        return Ok(C::All);
    }
    let mut all = [C::All, C::Select, C::Insert, C::Update, C::Delete].into_iter();
    all.find(|command| cursor.eat(command.keyword_and_letter().0)).ok_or_else(|| cursor.unexpected_token_error())
}

fn parse_policy_clauses(cursor: &mut TokenCursor<'_>) -> Result<PolicyClauses> {
    let roles = cursor.eat("to").then(|| role_specs(cursor)).transpose()?;
    Ok(PolicyClauses { roles, using: parse_condition(cursor, "using")?, check: parse_condition(cursor, "with check")? })
}

fn parse_condition(cursor: &mut TokenCursor<'_>, words: &str) -> Result<Option<String>> {
    if !cursor.eat(words) {
        return Ok(None);
    }
    let ((), text) = cursor.parse_with_source_text(|cursor| {
        cursor.expect_token(&Token::LParen)?;
        cursor.parse(|parser| parser.parse_expr())?;
        cursor.expect_token(&Token::RParen)
    })?;
    Ok(Some(text.to_owned()))
}
