//! Roles and rights: CREATE, ALTER and DROP ROLE, GRANT and REVOKE, default privileges, REASSIGN and DROP OWNED.
//!
//! `USER` and `GROUP` are roles by other names; `CREATE USER` makes one that can log in.

use super::ddl::definition::DdlStatement;
use super::{StatementKind, settings};
use crate::lex::token_cursor::TokenCursor;
use quorate_types::error::{Error, Result, SqlState};
use sqlparser::ast::{self, ObjectName};
use sqlparser::tokenizer::Token;

/// A role as a statement names it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RoleSpec {
    /// By its name.
    Named(String),
    /// CURRENT_USER, CURRENT_ROLE.
    CurrentUser,
    SessionUser,
    /// All roles.
    Public,
}

/// An option of CREATE ROLE or ALTER ROLE.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RoleOption {
    Superuser(bool),
    CreateDb(bool),
    CreateRole(bool),
    Inherit(bool),
    Login(bool),
    Replication(bool),
    BypassRls(bool),
    /// CONNECTION LIMIT.
    ConnectionLimit(i64),
    /// PASSWORD; `None` is NULL.
    Password(Option<String>),
    /// VALID UNTIL.
    ValidUntil(String),
    /// IN ROLE: the roles that it becomes a member of.
    InRoles(Vec<RoleSpec>),
    /// ROLE: the roles that become its members.
    Members(Vec<RoleSpec>),
    /// ADMIN: the roles that become its members WITH ADMIN OPTION.
    Admins(Vec<RoleSpec>),
}

/// A change of the settings that new sessions of a role or database start with.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SettingChange {
    /// SET name TO value; `None` is DEFAULT.
    Set(String, Option<Vec<String>>),
    /// SET name FROM CURRENT.
    FromCurrent(String),
    /// RESET; `None` is ALL.
    Reset(Option<String>),
}

/// Rights and roles as GRANT and REVOKE list them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GrantedItems {
    /// `select`, `all` or the name of a role.
    pub name: String,
    /// The columns, for a privilege on columns.
    pub columns: Vec<String>,
}

/// The options of a membership that PostgreSQL 16 has added, and `ADMIN FALSE`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct MembershipOptions {
    pub inherit: Option<bool>,
    pub set: Option<bool>,
    pub ends_admin: bool,
}

/// The clauses that GRANT and REVOKE share.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GrantClauses {
    /// GRANT rather than REVOKE.
    pub grant: bool,
    /// The privileges or roles that are granted.
    pub granted: Vec<GrantedItems>,
    /// The roles after TO or FROM.
    pub grantees: Vec<RoleSpec>,
    /// WITH GRANT or ADMIN OPTION; of REVOKE, that option alone.
    pub option: bool,
    /// The other options that a GRANT of roles names, or that a REVOKE turns off in place of the membership.
    pub membership: MembershipOptions,
    /// GRANTED BY.
    pub by: Option<RoleSpec>,
    pub cascade: bool,
}

/// The objects after ON.
#[derive(Clone, Debug)]
pub enum GrantTarget {
    /// ON TABLE, or without a word.
    Tables(Vec<ObjectName>),
    /// ON SEQUENCE.
    Sequences(Vec<ObjectName>),
    /// ON ALL TABLES, SEQUENCES or FUNCTIONS IN SCHEMA.
    AllIn(&'static str, Vec<String>),
    /// ON DATABASE.
    Databases(Vec<String>),
    /// ON SCHEMA.
    Schemas(Vec<String>),
    /// ON FUNCTION, with the types of its arguments if they are given.
    Functions(Vec<crate::RoutineName>),
    /// ON TYPE, ON DOMAIN.
    Types(Vec<ast::DataType>),
}

/// A statement about roles or their default rights. Plans hold it, so it contains no tree of sqlparser.
#[derive(Clone, Debug)]
pub enum AccessStatement {
    /// CREATE ROLE, USER, GROUP.
    CreateRole {
        /// The name.
        name: String,
        /// IF NOT EXISTS.
        if_not_exists: bool,
        /// The role's attributes and memberships.
        options: Vec<RoleOption>,
    },
    /// ALTER ROLE, USER with options; ALTER GROUP ADD USER.
    AlterRole {
        role: RoleSpec,
        /// The attributes and memberships that change.
        options: Vec<RoleOption>,
    },
    /// ALTER ROLE, USER, GROUP ... RENAME TO.
    RenameRole {
        role: RoleSpec,
        /// The new name.
        name: String,
    },
    /// DROP ROLE, USER, GROUP.
    DropRoles {
        roles: Vec<RoleSpec>,
        /// IF EXISTS.
        if_exists: bool,
    },
    /// ALTER ROLE ... SET and ALTER DATABASE ... SET.
    Settings {
        /// The role; `None` for all roles.
        role: Option<RoleSpec>,
        /// The database; `None` for all databases.
        database: Option<String>,
        change: SettingChange,
    },
    /// GRANT and REVOKE of roles.
    Membership(GrantClauses),
    /// ALTER DEFAULT PRIVILEGES.
    Defaults {
        /// FOR ROLE; empty for the current role.
        roles: Vec<RoleSpec>,
        /// IN SCHEMA; empty for all schemas.
        schemas: Vec<String>,
        grant: GrantClauses,
        /// `tables`, `sequences`, `functions`, `types` or `schemas`.
        kind: &'static str,
    },
    /// REASSIGN OWNED.
    ReassignOwned {
        /// The present owners.
        from: Vec<RoleSpec>,
        /// The new owner.
        to: RoleSpec,
    },
    /// DROP OWNED.
    DropOwned {
        /// The present owners.
        roles: Vec<RoleSpec>,
        cascade: bool,
    },
}

fn wrap_access_statement(access: AccessStatement) -> Result<StatementKind> {
    Ok(StatementKind::Definition(Box::new(DdlStatement::Access(access))))
}

/// Whether the second word is ROLE, USER or GROUP. USER MAPPING does not count.
pub(crate) fn is_role_statement(cursor: &TokenCursor<'_>) -> bool {
    let is_role = ["role", "user", "group"].iter().any(|word| cursor.is_word(1, word));
    is_role && !cursor.is_word(2, "mapping")
}

fn reserved_role_name_error(name: &str) -> Error {
    Error::new(SqlState::RESERVED_NAME, format!("role name \"{name}\" is reserved"))
}

pub(super) fn role_spec(cursor: &mut TokenCursor<'_>) -> Result<RoleSpec> {
    if cursor.eat("current_user") || cursor.eat("current_role") {
        return Ok(RoleSpec::CurrentUser);
    }
    if cursor.eat("session_user") {
        return Ok(RoleSpec::SessionUser);
    }
    match cursor.name()?.as_str() {
        "public" => Ok(RoleSpec::Public),
        "none" => Err(reserved_role_name_error("none")),
        name => Ok(RoleSpec::Named(name.to_owned())),
    }
}

/// The name of a role to be made.
fn role_name(cursor: &mut TokenCursor<'_>) -> Result<String> {
    match role_spec(cursor)? {
        RoleSpec::Named(name) => Ok(name),
        RoleSpec::Public => Err(reserved_role_name_error("public")),
        other => {
            let word = if other == RoleSpec::CurrentUser { "CURRENT_USER" } else { "SESSION_USER" };
            let message = format!("{word} cannot be used as a role name here");
            Err(Error::new(SqlState::RESERVED_NAME, message))
        }
    }
}

/// Parses a comma-separated list.
fn parse_comma_list<T>(
    cursor: &mut TokenCursor<'_>,
    mut item: impl FnMut(&mut TokenCursor<'_>) -> Result<T>,
) -> Result<Vec<T>> {
    let mut items = vec![item(cursor)?];
    while cursor.eat_token(&Token::Comma) {
        items.push(item(cursor)?);
    }
    Ok(items)
}

pub(super) fn role_specs(cursor: &mut TokenCursor<'_>) -> Result<Vec<RoleSpec>> {
    parse_comma_list(cursor, role_spec)
}

fn parse_names(cursor: &mut TokenCursor<'_>) -> Result<Vec<String>> {
    parse_comma_list(cursor, |cursor| cursor.name())
}

/// The options of CREATE or ALTER ROLE, up to the end.
fn role_options(cursor: &mut TokenCursor<'_>) -> Result<Vec<RoleOption>> {
    cursor.eat("with");
    let mut options: Vec<RoleOption> = Vec::new();
    while !cursor.at_end() {
        let option = role_option(cursor)?;
        let same = |known: &RoleOption| std::mem::discriminant(known) == std::mem::discriminant(&option);
        if options.iter().any(same) {
            return Err(Error::new(SqlState::SYNTAX_ERROR, "conflicting or redundant options"));
        }
        options.push(option);
    }
    Ok(options)
}

fn role_option(cursor: &mut TokenCursor<'_>) -> Result<RoleOption> {
    use RoleOption as O;
    if cursor.eat("connection limit") {
        return parse_integer(cursor).map(O::ConnectionLimit);
    }
    if cursor.eat("valid until") {
        return cursor.parse_string_literal().map(O::ValidUntil);
    }
    if cursor.eat("in role") || cursor.eat("in group") {
        return role_specs(cursor).map(O::InRoles);
    }
    if cursor.eat("role") || cursor.eat("user") {
        return role_specs(cursor).map(O::Members);
    }
    if cursor.eat("admin") {
        return role_specs(cursor).map(O::Admins);
    }
    if cursor.eat("unencrypted password") {
        let hint = "Remove UNENCRYPTED to store the password in encrypted form instead.";
        return Err(Error::unsupported("UNENCRYPTED PASSWORD is no longer supported", hint));
    }
    if cursor.eat("encrypted password") || cursor.eat("password") {
        return Ok(O::Password(if cursor.eat("null") { None } else { Some(cursor.parse_string_literal()?) }));
    }
    let unexpected = cursor.unexpected_token_error();
    let Ok(word) = cursor.name() else { return Err(unexpected) };
    let (name, on) = match word.strip_prefix("no") {
        Some(name) => (name, false),
        None => (word.as_str(), true),
    };
    Ok(match name {
        "superuser" => O::Superuser(on),
        "createdb" => O::CreateDb(on),
        "createrole" => O::CreateRole(on),
        "inherit" => O::Inherit(on),
        "login" => O::Login(on),
        "replication" => O::Replication(on),
        "bypassrls" => O::BypassRls(on),
        _ => return Err(Error::new(SqlState::SYNTAX_ERROR, format!("unrecognized role option \"{word}\""))),
    })
}

fn parse_integer(cursor: &mut TokenCursor<'_>) -> Result<i64> {
    let sign = if cursor.eat_token(&Token::Minus) { -1 } else { 1 };
    let digits = match cursor.peek().map(|token| &token.token) {
        Some(Token::Number(digits, _)) => digits.parse::<i64>().ok(),
        _ => None,
    };
    let Some(number) = digits else { return Err(cursor.unexpected_token_error()) };
    cursor.take();
    Ok(sign * number)
}

/// CREATE ROLE, USER or GROUP.
pub(crate) fn create_role(cursor: &mut TokenCursor<'_>) -> Result<StatementKind> {
    cursor.take();
    let can_log_in = cursor.is_word(0, "user");
    cursor.take();
    let if_not_exists = cursor.eat("if not exists");
    let name = role_name(cursor)?;
    let mut options = role_options(cursor)?;
    if can_log_in && !options.iter().any(|option| matches!(option, RoleOption::Login(_))) {
        options.push(RoleOption::Login(true));
    }
    wrap_access_statement(AccessStatement::CreateRole { name, if_not_exists, options })
}

/// ALTER ROLE, USER or GROUP.
pub(crate) fn alter_role(cursor: &mut TokenCursor<'_>) -> Result<StatementKind> {
    cursor.take();
    let is_group = cursor.eat("group");
    if !is_group {
        cursor.take();
    }
    let all = cursor.eat("all");
    let role = if all { RoleSpec::Public } else { role_spec(cursor)? };
    if !all && cursor.eat("rename to") {
        return wrap_access_statement(AccessStatement::RenameRole { role, name: role_name(cursor)? });
    }
    if is_group {
        let is_added = cursor.eat("add user");
        if !is_added {
            cursor.expect("drop user")?;
        }
        let grantees = role_specs(cursor)?;
        let RoleSpec::Named(name) = role else { return Err(cursor.unexpected_token_error()) };
        let granted = vec![GrantedItems { name, columns: Vec::new() }];
        return wrap_access_statement(AccessStatement::Membership(GrantClauses {
            grant: is_added,
            granted,
            grantees,
            option: false,
            membership: MembershipOptions::default(),
            by: None,
            cascade: false,
        }));
    }
    let database = if cursor.eat("in database") { Some(cursor.name()?) } else { None };
    match setting_change(cursor)? {
        Some(change) => {
            let role = Some(role).filter(|_| !all);
            wrap_access_statement(AccessStatement::Settings { role, database, change })
        }
        None if all || database.is_some() => Err(cursor.unexpected_token_error()),
        None => wrap_access_statement(AccessStatement::AlterRole { role, options: role_options(cursor)? }),
    }
}

/// ALTER DATABASE name SET or RESET, if that comes next.
pub(super) fn database_setting(cursor: &mut TokenCursor<'_>, database: &ast::Ident) -> Result<Option<StatementKind>> {
    let Some(change) = setting_change(cursor)? else { return Ok(None) };
    let quoted = database.quote_style.is_some();
    let database = Some(if quoted { database.value.clone() } else { database.value.to_lowercase() });
    wrap_access_statement(AccessStatement::Settings { role: None, database, change }).map(Some)
}

/// Parses the SET or RESET clause of ALTER ROLE and ALTER DATABASE, if one comes next.
fn setting_change(cursor: &mut TokenCursor<'_>) -> Result<Option<SettingChange>> {
    if cursor.eat("reset") {
        return match settings::reset(cursor)? {
            StatementKind::Reset(name) => Ok(Some(SettingChange::Reset(name))),
            _ => Err(cursor.unexpected_token_error()),
        };
    }
    if !cursor.eat("set") {
        return Ok(None);
    }
    if cursor.is_word(1, "from") && cursor.is_word(2, "current") {
        let name = cursor.name()?;
        cursor.expect("from current")?;
        return Ok(Some(SettingChange::FromCurrent(name)));
    }
    match settings::set(cursor)? {
        StatementKind::Set { name, value, local: false } => Ok(Some(SettingChange::Set(name, value))),
        _ => Err(cursor.unexpected_token_error()),
    }
}

/// DROP ROLE, USER or GROUP.
pub(crate) fn drop_roles(cursor: &mut TokenCursor<'_>) -> Result<StatementKind> {
    cursor.take();
    cursor.take();
    let if_exists = cursor.eat("if exists");
    wrap_access_statement(AccessStatement::DropRoles { roles: role_specs(cursor)?, if_exists })
}

/// Parses what follows DROP OWNED.
pub(crate) fn drop_owned(cursor: &mut TokenCursor<'_>) -> Result<StatementKind> {
    cursor.expect("drop owned by")?;
    let roles = role_specs(cursor)?;
    wrap_access_statement(AccessStatement::DropOwned { roles, cascade: parse_cascade(cursor) })
}

/// REASSIGN OWNED.
pub(crate) fn parse_reassign_owned(cursor: &mut TokenCursor<'_>) -> Result<StatementKind> {
    cursor.expect("reassign owned by")?;
    let from = role_specs(cursor)?;
    cursor.expect("to")?;
    wrap_access_statement(AccessStatement::ReassignOwned { from, to: role_spec(cursor)? })
}

fn parse_cascade(cursor: &mut TokenCursor<'_>) -> bool {
    cursor.eat("cascade") || {
        cursor.eat("restrict");
        false
    }
}

/// GRANT and REVOKE.
pub(crate) fn parse_grant(cursor: &mut TokenCursor<'_>) -> Result<StatementKind> {
    let (mut grant, mut of_role) = parse_grant_header(cursor)?;
    let on = if cursor.eat("on") { Some(parse_grant_target(cursor)?) } else { None };
    of_role |= on.is_none();
    if of_role && on.is_some() {
        return Err(Error::new(SqlState::SYNTAX_ERROR, "only memberships have the options ADMIN, INHERIT and SET"));
    }
    finish(cursor, &mut grant, of_role)?;
    match on {
        Some(on) => Ok(StatementKind::Definition(Box::new(DdlStatement::Rights(grant, on)))),
        None => wrap_access_statement(AccessStatement::Membership(grant)),
    }
}

/// Parses the verb and the privileges or roles. Also returns whether a revoked option shows that they are roles.
fn parse_grant_header(cursor: &mut TokenCursor<'_>) -> Result<(GrantClauses, bool)> {
    let is_grant = cursor.eat("grant");
    let mut option = false;
    let mut of_role = false;
    let mut membership = MembershipOptions::default();
    if !is_grant {
        cursor.expect("revoke")?;
        of_role = cursor.eat("admin option for");
        option = of_role || cursor.eat("grant option for");
        membership.inherit = (!option && cursor.eat("inherit option for")).then_some(false);
        membership.set = (!option && cursor.eat("set option for")).then_some(false);
        of_role |= membership != MembershipOptions::default();
    }
    let granted = parse_comma_list(cursor, |cursor| {
        let name = if cursor.eat("all") {
            cursor.eat("privileges");
            "all".to_owned()
        } else if cursor.eat("alter system") {
            "alter system".to_owned()
        } else {
            cursor.name()?
        };
        let mut columns = Vec::new();
        if cursor.eat_token(&Token::LParen) {
            columns = parse_names(cursor)?;
            cursor.expect_token(&Token::RParen)?;
        }
        Ok(GrantedItems { name, columns })
    })?;
    let grant =
        GrantClauses { grant: is_grant, granted, grantees: Vec::new(), option, membership, by: None, cascade: false };
    Ok((grant, of_role))
}

/// Parses the grantees and the options after them.
fn finish(cursor: &mut TokenCursor<'_>, grant: &mut GrantClauses, of_role: bool) -> Result<()> {
    cursor.expect(if grant.grant { "to" } else { "from" })?;
    grant.grantees = parse_comma_list(cursor, |cursor| {
        cursor.eat("group");
        role_spec(cursor)
    })?;
    if grant.grant && !of_role {
        grant.option = cursor.eat("with grant option");
    } else if grant.grant && cursor.eat("with") {
        parse_comma_list(cursor, |cursor| membership_option(cursor, grant))?;
    }
    if cursor.eat("granted by") {
        grant.by = Some(role_spec(cursor)?);
    }
    if !grant.grant {
        grant.cascade = parse_cascade(cursor);
    }
    Ok(())
}

/// Parses `ADMIN OPTION`, `INHERIT FALSE` or their like.
fn membership_option(cursor: &mut TokenCursor<'_>, grant: &mut GrantClauses) -> Result<()> {
    let name = ["admin", "inherit", "set"].into_iter().find(|name| cursor.eat(name));
    let name = name.ok_or_else(|| cursor.unexpected_token_error())?;
    let is_on = cursor.eat("option") || cursor.eat("true");
    if !is_on {
        cursor.expect("false")?;
    }
    match name {
        "admin" => (grant.option, grant.membership.ends_admin) = (is_on, !is_on),
        "inherit" => grant.membership.inherit = Some(is_on),
        _ => grant.membership.set = Some(is_on),
    }
    Ok(())
}

fn parse_grant_target(cursor: &mut TokenCursor<'_>) -> Result<GrantTarget> {
    for kind in ["tables", "sequences", "functions", "procedures", "routines"] {
        if cursor.eat(&format!("all {kind} in schema")) {
            return Ok(GrantTarget::AllIn(kind, parse_names(cursor)?));
        }
    }
    if cursor.eat("sequence") {
        return parse_comma_list(cursor, |cursor| cursor.object_name()).map(GrantTarget::Sequences);
    }
    if cursor.eat("database") {
        return parse_names(cursor).map(GrantTarget::Databases);
    }
    if cursor.eat("schema") {
        return parse_names(cursor).map(GrantTarget::Schemas);
    }
    if let Some(kind) = super::ddl::routine::kind(cursor) {
        return parse_comma_list(cursor, |cursor| super::ddl::routine::name(cursor, kind)).map(GrantTarget::Functions);
    }
    if cursor.eat("type") || cursor.eat("domain") {
        return parse_comma_list(cursor, |cursor| cursor.parse(|parser| parser.parse_data_type()))
            .map(GrantTarget::Types);
    }
    for word in ["language", "tablespace", "parameter", "large object", "foreign data wrapper", "foreign server"] {
        // A table may be named like the first word of these clauses.
        let is_table = cursor.is_word(1, "to") || cursor.is_word(1, "from");
        if !is_table && cursor.eat(word) {
            let message = format!("rights on a {word} are not supported");
            return Err(Error::unsupported(
                message,
                "There are rights on databases, schemas, tables, columns, sequences, functions and types.",
            ));
        }
    }
    cursor.eat("table");
    parse_comma_list(cursor, |cursor| cursor.object_name()).map(GrantTarget::Tables)
}

/// ALTER DEFAULT PRIVILEGES.
pub(crate) fn parse_alter_default_privileges(cursor: &mut TokenCursor<'_>) -> Result<StatementKind> {
    cursor.expect("alter default privileges")?;
    let (mut roles, mut schemas) = (Vec::new(), Vec::new());
    loop {
        if cursor.eat("for role") || cursor.eat("for user") {
            roles = role_specs(cursor)?;
        } else if cursor.eat("in schema") {
            schemas = parse_names(cursor)?;
        } else {
            break;
        }
    }
    let (mut grant, of_role) = parse_grant_header(cursor)?;
    if of_role {
        return Err(cursor.unexpected_token_error());
    }
    cursor.expect("on")?;
    let kinds = ["tables", "sequences", "functions", "types", "schemas"];
    let kind = match kinds.into_iter().find(|kind| cursor.eat(kind)) {
        Some(kind) => kind,
        None => {
            cursor.expect("routines")?;
            "functions"
        }
    };
    finish(cursor, &mut grant, false)?;
    wrap_access_statement(AccessStatement::Defaults { roles, schemas, grant, kind })
}
