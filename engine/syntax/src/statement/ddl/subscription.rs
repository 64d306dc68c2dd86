//! CREATE, ALTER and DROP SUBSCRIPTION, with their options checked.
//!
//! Invariant: no error quotes the connection string, or a token that may be a part of it.

use crate::error::is_unexpected_token_error;
use crate::lex::token_cursor::TokenCursor;
use crate::statement::StatementKind;
use crate::statement::access::{RoleSpec, role_spec};
use crate::statement::maintenance::Secret;
use quorate_types::error::{Error, Result, SqlState};
use sqlparser::tokenizer::Token;

/// Maximum number of publications in one statement.
const MAX_PUBLICATIONS: usize = 1_000;
const MAX_SLOT_NAME_BYTES: usize = 63;
/// The options that both CREATE and ALTER ... SET take.
const ALTERABLE_OPTIONS: &str = "slot_name synchronous_commit binary streaming disable_on_error origin";

/// A statement on the subscription of this name.
#[derive(Clone, Debug)]
pub struct SubscriptionStatement {
    pub name: String,
    pub action: SubscriptionAction,
}

/// The kinds of these statements.
#[derive(Clone, Debug)]
pub enum SubscriptionAction {
    Create(CreateSubscription),
    Alter(AlterSubscription),
    Drop { if_exists: bool },
}

/// The clauses of CREATE SUBSCRIPTION, with the defaults filled in.
#[derive(Clone, Debug)]
pub struct CreateSubscription {
    pub connection: Secret,
    pub publications: Vec<String>,
    pub connect: bool,
    pub create_slot: bool,
    pub enabled: bool,
    pub copy_data: bool,
    pub settings: SubscriptionOptions,
}

/// The options that a subscription keeps; `None` if one is not given.
#[derive(Clone, Debug, Default)]
pub struct SubscriptionOptions {
    /// An inner `None` is NONE.
    pub slot_name: Option<Option<String>>,
    pub synchronous_commit: Option<String>,
    pub disable_on_error: Option<bool>,
}

/// The forms of ALTER SUBSCRIPTION.
#[derive(Clone, Debug)]
pub enum AlterSubscription {
    Enable(bool),
    Connection(Secret),
    Publications {
        verb: PublicationListAction,
        names: Vec<String>,
        refresh: bool,
        copy_data: bool,
    },
    Refresh {
        copy_data: bool,
    },
    Set(SubscriptionOptions),
    /// The position of the commit to leave out, as it was written; `None` is NONE.
    Skip(Option<String>),
    Rename(String),
    Owner(RoleSpec),
}

/// The word before PUBLICATION.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PublicationListAction {
    Set,
    Add,
    Drop,
}

impl SubscriptionStatement {
    /// The statement's command tag.
    pub fn tag(&self) -> &'static str {
        match self.action {
            SubscriptionAction::Create(_) => "CREATE SUBSCRIPTION",
            SubscriptionAction::Alter(_) => "ALTER SUBSCRIPTION",
            SubscriptionAction::Drop { .. } => "DROP SUBSCRIPTION",
        }
    }
}

pub(crate) fn parse_subscription_statement(cursor: &mut TokenCursor<'_>) -> Result<StatementKind> {
    match read(cursor).and_then(|read| cursor.expect_end().map(|()| read)) {
        Ok(read) => Ok(StatementKind::Subscription(Box::new(read))),
        Err(error) if is_unexpected_token_error(&error) => Err(redact_syntax_error(cursor, error)),
        Err(error) => Err(error),
    }
}

/// Takes the token out of a syntax error, unless it is a plain word. A word that touches a quote may be a password.
fn redact_syntax_error(cursor: &TokenCursor<'_>, error: Error) -> Error {
    let (Some(next), Some((start, end))) = (cursor.peek(), error.span()) else { return error };
    let is_word = matches!(&next.token, Token::Word(word) if word.quote_style.is_none());
    if is_word && !cursor.places.text(0, start).ends_with('\'') {
        return error;
    }
    Error::new(SqlState::SYNTAX_ERROR, "syntax error in a statement on a subscription").with_span(start, end)
}

fn read(cursor: &mut TokenCursor<'_>) -> Result<SubscriptionStatement> {
    if cursor.eat("drop subscription") {
        let (if_exists, name) = (cursor.eat("if exists"), cursor.name()?);
        let _ = cursor.eat("cascade") || cursor.eat("restrict");
        return Ok(SubscriptionStatement { name, action: SubscriptionAction::Drop { if_exists } });
    }
    if cursor.eat("create subscription") {
        return Ok(SubscriptionStatement { name: cursor.name()?, action: SubscriptionAction::Create(create(cursor)?) });
    }
    cursor.expect("alter subscription")?;
    Ok(SubscriptionStatement { name: cursor.name()?, action: SubscriptionAction::Alter(parse_alter(cursor)?) })
}

fn create(cursor: &mut TokenCursor<'_>) -> Result<CreateSubscription> {
    cursor.expect("connection")?;
    let connection = Secret(cursor.parse_string_literal()?);
    let publications = parse_publications(cursor)?;
    let options = RawSubscriptionOptions::parse_with_clause(
        cursor,
        &format!("{ALTERABLE_OPTIONS} connect create_slot enabled copy_data two_phase"),
    )?;
    let (connect, settings) = (options.flag("connect")?.unwrap_or(true), options.to_subscription_options()?);
    let implied = |name: &str| match options.flag(name)? {
        Some(true) if !connect => {
            Err(syntax_error(format!("connect = false and {name} = true are mutually exclusive options")))
        }
        given => Ok(given.unwrap_or(connect)),
    };
    let (enabled, create_slot, copy_data) = (implied("enabled")?, implied("create_slot")?, implied("copy_data")?);
    let needs_slot = [("enabled", enabled), ("create_slot", create_slot)].into_iter().find(|(_, is_on)| *is_on);
    if let (Some(None), Some((name, _))) = (&settings.slot_name, needs_slot) {
        return Err(syntax_error(match options.flag(name)? {
            Some(_) => format!("slot_name = NONE and {name} = true are mutually exclusive options"),
            None => format!("subscription with slot_name = NONE must also set {name} = false"),
        }));
    }
    Ok(CreateSubscription { connection, publications, connect, create_slot, enabled, copy_data, settings })
}

fn parse_alter(cursor: &mut TokenCursor<'_>) -> Result<AlterSubscription> {
    for (word, verb) in [
        ("set", PublicationListAction::Set),
        ("add", PublicationListAction::Add),
        ("drop", PublicationListAction::Drop),
    ] {
        if cursor.is_word(1, "publication") && cursor.eat(word) {
            let (names, options) =
                (parse_publications(cursor)?, RawSubscriptionOptions::parse_with_clause(cursor, "refresh copy_data")?);
            let (refresh, copy_data) = (options.flag("refresh")?, options.flag("copy_data")?);
            let (refresh, copy_data) = (refresh.unwrap_or(true), copy_data.unwrap_or(true));
            return Ok(AlterSubscription::Publications { verb, names, refresh, copy_data });
        }
    }
    Ok(if cursor.eat("enable") {
        AlterSubscription::Enable(true)
    } else if cursor.eat("disable") {
        AlterSubscription::Enable(false)
    } else if cursor.eat("connection") {
        AlterSubscription::Connection(Secret(cursor.parse_string_literal()?))
    } else if cursor.eat("refresh publication") {
        AlterSubscription::Refresh {
            copy_data: RawSubscriptionOptions::parse_with_clause(cursor, "copy_data")?
                .flag("copy_data")?
                .unwrap_or(true),
        }
    } else if cursor.eat("set") {
        AlterSubscription::Set(RawSubscriptionOptions::read(cursor, ALTERABLE_OPTIONS)?.to_subscription_options()?)
    } else if cursor.eat("skip") {
        AlterSubscription::Skip(RawSubscriptionOptions::read(cursor, "lsn")?.text("lsn")?.filter(|text| text != "none"))
    } else if cursor.eat("rename to") {
        AlterSubscription::Rename(cursor.name()?)
    } else {
        cursor.expect("owner to")?;
        AlterSubscription::Owner(role_spec(cursor)?)
    })
}

fn parse_publications(cursor: &mut TokenCursor<'_>) -> Result<Vec<String>> {
    cursor.expect("publication")?;
    let mut names = vec![cursor.name()?];
    while cursor.eat_token(&Token::Comma) {
        let name = cursor.name()?;
        if names.contains(&name) {
            let message = format!("publication name \"{name}\" used more than once");
            return Err(Error::new(SqlState::DUPLICATE_OBJECT, message));
        }
        if names.len() == MAX_PUBLICATIONS {
            let message = format!("a statement can name at most {MAX_PUBLICATIONS} publications");
            return Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, message));
        }
        names.push(name);
    }
    Ok(names)
}

/// `( name [= value], ... )`.
#[derive(Default)]
struct RawSubscriptionOptions(Vec<(String, Option<String>)>);

impl RawSubscriptionOptions {
    fn parse_with_clause(cursor: &mut TokenCursor<'_>, known: &str) -> Result<RawSubscriptionOptions> {
        if cursor.eat("with") {
            RawSubscriptionOptions::read(cursor, known)
        } else {
            Ok(RawSubscriptionOptions::default())
        }
    }

    /// `known` has the names that are allowed, between spaces.
    fn read(cursor: &mut TokenCursor<'_>, known: &str) -> Result<RawSubscriptionOptions> {
        cursor.expect_token(&Token::LParen)?;
        let mut options = Vec::<(String, Option<String>)>::new();
        loop {
            let name = cursor.name()?;
            if !known.split(' ').any(|known| known == name) {
                return Err(syntax_error(format!("unrecognized subscription parameter: \"{name}\"")));
            }
            if options.iter().any(|(earlier, _)| *earlier == name) {
                return Err(syntax_error("conflicting or redundant options".to_owned()));
            }
            options.push((name, cursor.eat_token(&Token::Eq).then(|| value(cursor)).transpose()?));
            if !cursor.eat_token(&Token::Comma) {
                return cursor.expect_token(&Token::RParen).map(|()| RawSubscriptionOptions(options));
            }
        }
    }

    fn get(&self, name: &str) -> Option<Option<&str>> {
        self.0.iter().find(|(given, _)| given == name).map(|(_, value)| value.as_deref())
    }

    fn flag(&self, name: &str) -> Result<Option<bool>> {
        let flag = |value: Option<&str>| match value.map(str::to_ascii_lowercase).as_deref() {
            None | Some("true" | "on" | "1") => Ok(true),
            Some("false" | "off" | "0") => Ok(false),
            Some(_) => Err(syntax_error(format!("{name} requires a Boolean value"))),
        };
        self.get(name).map(flag).transpose()
    }

    fn text(&self, name: &str) -> Result<Option<String>> {
        let missing = || syntax_error(format!("{name} requires a parameter"));
        self.get(name).map(|value| value.map(str::to_owned).ok_or_else(missing)).transpose()
    }

    fn to_subscription_options(&self) -> Result<SubscriptionOptions> {
        self.refuse_unsupported()?;
        let slot = |name: String| if name == "none" { Ok(None) } else { validate_slot_name(name).map(Some) };
        Ok(SubscriptionOptions {
            slot_name: self.text("slot_name")?.map(slot).transpose()?,
            synchronous_commit: self.text("synchronous_commit")?.map(validate_synchronous_commit).transpose()?,
            disable_on_error: self.flag("disable_on_error")?,
        })
    }

    fn refuse_unsupported(&self) -> Result<()> {
        if self.get("streaming") == Some(Some("parallel")) || self.flag("streaming")? == Some(true) {
            let hint = "Leave the option out: a transaction of any size is applied once the source has committed it.";
            return Err(Error::unsupported("streaming of open transactions is not supported", hint));
        }
        if self.flag("binary")? == Some(true) {
            return Err(Error::unsupported(
                "binary = true is not supported",
                "Leave the option out: values are sent as text.",
            ));
        }
        if self.flag("two_phase")? == Some(true) {
            let hint = "Leave the option out: a prepared transaction is applied once the source has committed it.";
            return Err(Error::unsupported("two_phase = true is not supported", hint));
        }
        match self.text("origin")?.map(|origin| origin.to_ascii_lowercase()).as_deref() {
            None | Some("any") => Ok(()),
            Some("none") => {
                Err(Error::unsupported("origin = none is not supported", "Replicate a table in one direction."))
            }
            Some(other) => {
                Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, format!("unrecognized origin value: \"{other}\"")))
            }
        }
    }
}

fn value(cursor: &mut TokenCursor<'_>) -> Result<String> {
    match cursor.peek().map(|token| &token.token) {
        Some(Token::Word(_)) => cursor.name(),
        Some(Token::Number(digits, _)) => {
            cursor.take();
            Ok(digits.clone())
        }
        _ => cursor.parse_string_literal(),
    }
}

fn validate_slot_name(name: String) -> Result<String> {
    let refuse = |state, fault: &str| Error::new(state, format!("replication slot name \"{name}\" {fault}"));
    if name.is_empty() {
        Err(refuse(SqlState::INVALID_NAME, "is too short"))
    } else if name.len() > MAX_SLOT_NAME_BYTES {
        Err(refuse(SqlState::NAME_TOO_LONG, "is too long"))
    } else if !name.bytes().all(|byte| byte.is_ascii_lowercase() || byte.is_ascii_digit() || byte == b'_') {
        let hint = "Replication slot names may only contain lower case letters, numbers, and the underscore character.";
        Err(refuse(SqlState::INVALID_NAME, "contains invalid character").with_hint(hint))
    } else {
        Ok(name)
    }
}

fn validate_synchronous_commit(level: String) -> Result<String> {
    const SYNCHRONOUS_COMMIT_VALUES: [&str; 11] =
        ["local", "remote_write", "remote_apply", "on", "off", "true", "false", "yes", "no", "1", "0"];
    if SYNCHRONOUS_COMMIT_VALUES.iter().any(|known| known.eq_ignore_ascii_case(&level)) {
        return Ok(level);
    }
    let message = format!("invalid value for parameter \"synchronous_commit\": \"{level}\"");
    Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, message)
        .with_hint("Available values: local, remote_write, remote_apply, on, off."))
}

fn syntax_error(message: String) -> Error {
    Error::new(SqlState::SYNTAX_ERROR, message)
}
