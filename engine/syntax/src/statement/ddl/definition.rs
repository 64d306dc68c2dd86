//! DDL that sqlparser lacks in whole or in part: ALTER TABLE, SEQUENCE, INDEX and DATABASE, CREATE DATABASE, COMMENT.
//! Roles and rights are in `access`.
//!
//! The actions of ALTER TABLE that sqlparser knows are passed to it one by one.

use super::sequence::{SequenceClauses, parse_number, sequence_clause};
use super::tuning::{parse_column_tuning_action, parse_index_tuning_action};
use crate::lex::token_cursor::TokenCursor;
use crate::statement::StatementKind;
use crate::statement::access::{self, AccessStatement, GrantClauses, GrantTarget};
use quorate_types::error::{Error, Result};
use sqlparser::ast::{self, ObjectName};
use sqlparser::tokenizer::Token;

/// A change of the catalog, as written.
#[derive(Clone, Debug)]
#[expect(clippy::large_enum_variant, reason = "a statement holds it in a box")]
pub enum DdlStatement {
    /// ALTER TABLE with a list of actions.
    AlterTable {
        /// `TABLE`, `VIEW` or `MATERIALIZED VIEW`.
        kind: &'static str,
        name: ObjectName,
        /// IF EXISTS.
        if_exists: bool,
        /// ONLY: its partitions stay as they are.
        only: bool,
        actions: Vec<TableAction>,
    },
    /// ALTER SEQUENCE with options.
    AlterSequence {
        name: ObjectName,
        /// IF EXISTS.
        if_exists: bool,
        clauses: SequenceClauses,
    },
    /// ALTER TABLE, INDEX or SEQUENCE: what all relations have in common.
    AlterRelation {
        /// `TABLE`, `VIEW`, `MATERIALIZED VIEW`, `INDEX` or `SEQUENCE`.
        kind: &'static str,
        name: ObjectName,
        /// IF EXISTS.
        if_exists: bool,
        change: ObjectChange,
    },
    /// ALTER DATABASE.
    AlterDatabase {
        name: ast::Ident,
        change: ObjectChange,
    },
    /// ALTER DATABASE with options of CREATE DATABASE.
    DatabaseOptions {
        name: ast::Ident,
        options: Vec<(String, Option<String>)>,
    },
    /// CREATE DATABASE.
    CreateDatabase {
        /// The name.
        name: ast::Ident,
        /// IF NOT EXISTS.
        if_not_exists: bool,
        /// Names in lower case, and values; `None` is DEFAULT.
        options: Vec<(String, Option<String>)>,
    },
    /// CREATE TABLE with LIKE among its columns.
    CreateTable {
        create: Box<ast::CreateTable>,
        likes: Vec<crate::LikeClause>,
    },
    /// CREATE SCHEMA with the texts of the statements inside it.
    CreateSchema {
        schema: Box<ast::Statement>,
        elements: Vec<String>,
    },
    CreateView(crate::CreateView),
    Refresh(crate::RefreshView),
    Policy(crate::PolicyStatement),
    Partition(crate::PartitionStatement),
    /// DROP DATABASE; with `force`, its sessions are ended.
    DropDatabase {
        name: ObjectName,
        if_exists: bool,
        force: bool,
    },
    /// Roles and their default rights.
    Access(AccessStatement),
    /// GRANT and REVOKE of rights on objects.
    Rights(GrantClauses, GrantTarget),
    /// Enums, domains and composite types.
    Type(crate::TypeStatement),
    Collation(crate::CollationStatement),
    Extension(crate::ExtensionStatement),
    Publication(crate::PublicationStatement),
    /// REINDEX of an index, or of all of a table.
    Reindex {
        name: ObjectName,
        of_table: bool,
        concurrently: bool,
    },
    /// REINDEX SCHEMA, DATABASE or SYSTEM.
    ReindexAll(crate::ReindexScope),
    Statistics(crate::StatisticsStatement),
    /// CLUSTER; without a table, of all that the role owns.
    Cluster {
        table: Option<ObjectName>,
        index: Option<String>,
    },
    Checkpoint,
    DropAbsent(crate::DropUnsupportedKind),
    /// Routines and triggers, CALL and DO.
    Routine(crate::RoutineStatement),
    /// COMMENT ON.
    Comment {
        object: CommentTarget,
        /// The comment; `None` removes it.
        text: Option<String>,
    },
    /// UNDO TRANSACTION; without an ID, UNDO LAST TRANSACTION.
    Undo {
        id: Option<Box<ast::Expr>>,
        skip_changed: bool,
    },
    /// UNDROP TABLE.
    Undrop {
        name: ObjectName,
        new_name: Option<ast::Ident>,
    },
}

/// The changes that apply to any named object.
#[derive(Clone, Debug)]
pub enum ObjectChange {
    /// RENAME TO.
    Rename(ast::Ident),
    /// SET SCHEMA.
    SetSchema(ast::Ident),
    /// OWNER TO.
    Owner(ast::Owner),
}

/// The object of a COMMENT.
#[derive(Clone, Debug)]
pub enum CommentTarget {
    /// A table, index or sequence, and the word for it.
    Relation(&'static str, ObjectName),
    /// A column: the last part of the name.
    Column(ObjectName),
    /// A constraint of a table.
    Constraint(ast::Ident, ObjectName),
    /// A policy of a table.
    Policy(String, ObjectName),
    /// A schema.
    Schema(ast::Ident),
    /// A database.
    Database(ast::Ident),
    Collation(ObjectName),
    Statistics(ObjectName),
    Extension(ast::Ident),
    Publication(String),
    /// A role.
    Role(ast::Ident),
    /// A type; true after the word DOMAIN.
    Type(ObjectName, bool),
    /// A constraint of a domain.
    DomainConstraint(ast::Ident, ObjectName),
    Routine(crate::RoutineName),
    /// A trigger of a table.
    Trigger(ast::Ident, ObjectName),
}

/// One action of ALTER TABLE.
#[derive(Clone, Debug)]
pub enum TableAction {
    /// An action that sqlparser parses.
    Sql(Box<ast::AlterTableOperation>),
    /// ALTER CONSTRAINT.
    AlterConstraint { name: ast::Ident, characteristics: Option<ast::ConstraintCharacteristics> },
    /// ALTER COLUMN ... ADD GENERATED ... AS IDENTITY.
    AddIdentity {
        /// The column.
        column: ast::Ident,
        /// ALWAYS rather than BY DEFAULT.
        always: bool,
        /// Its sequence.
        clauses: SequenceClauses,
    },
    /// ALTER COLUMN ... SET GENERATED, SET sequence option, RESTART.
    SetIdentity {
        /// The column.
        column: ast::Ident,
        /// ALWAYS rather than BY DEFAULT, if given.
        always: Option<bool>,
        /// Its sequence.
        clauses: SequenceClauses,
    },
    /// ALTER COLUMN ... DROP IDENTITY.
    DropIdentity {
        /// The column.
        column: ast::Ident,
        /// IF EXISTS.
        if_exists: bool,
    },
    /// ALTER COLUMN ... DROP EXPRESSION.
    DropExpression { column: ast::Ident, if_exists: bool },
    /// SET (...), or RESET (...).
    Options { options: crate::ViewOptions, resets: bool },
    /// An action that only tunes PostgreSQL's storage or statistics, and has no effect here. It holds the column, if it
    /// names one.
    StorageHint(Option<ast::Ident>),
    /// CLUSTER ON this index, or SET WITHOUT CLUSTER.
    ClusterOn(Option<String>),
    /// ALTER COLUMN ... SET STATISTICS of an index, with the number of the key.
    KeyStatistics(i64),
}

fn wrap_ddl_statement(definition: DdlStatement) -> Result<StatementKind> {
    Ok(StatementKind::Definition(Box::new(definition)))
}

fn parse_ident(cursor: &mut TokenCursor<'_>) -> Result<ast::Ident> {
    cursor.parse(|parser| parser.parse_identifier())
}

/// Parses the forms of ALTER that sqlparser lacks. For any other it consumes nothing and returns `None`.
pub(crate) fn parse_alter(cursor: &mut TokenCursor<'_>) -> Result<Option<StatementKind>> {
    let Some(kind) = [
        ("table", "TABLE"),
        ("sequence", "SEQUENCE"),
        ("index", "INDEX"),
        ("database", "DATABASE"),
        ("view", "VIEW"),
        ("materialized", "MATERIALIZED VIEW"),
    ]
    .into_iter()
    .find_map(|(word, kind)| cursor.is_word(1, word).then_some(kind)) else {
        return Ok(None);
    };
    cursor.take();
    cursor.take();
    if kind == "MATERIALIZED VIEW" {
        cursor.expect("view")?;
    }
    if kind == "DATABASE" {
        let name = parse_ident(cursor)?;
        if let Some(setting) = access::database_setting(cursor, &name)? {
            return Ok(Some(setting));
        }
        // Each index records the version of its own keys, so the database has none to change.
        if cursor.eat("refresh collation version") {
            return wrap_ddl_statement(DdlStatement::DatabaseOptions { name, options: Vec::new() }).map(Some);
        }
        if ["with", "is_template", "allow_connections", "connection"].iter().any(|word| cursor.is_word(0, word)) {
            return wrap_ddl_statement(DdlStatement::DatabaseOptions { name, options: database_options(cursor)? })
                .map(Some);
        }
        let Some(change) = parse_object_change(cursor)? else {
            let hint = "Use OWNER TO, RENAME TO, IS_TEMPLATE, SET and RESET.";
            return Err(Error::unsupported("this form of ALTER DATABASE is not supported", hint));
        };
        return wrap_ddl_statement(DdlStatement::AlterDatabase { name, change }).map(Some);
    }
    let if_exists = cursor.eat("if exists");
    let only = kind == "TABLE" && cursor.eat("only");
    let name = cursor.object_name()?;
    if kind == "TABLE" {
        cursor.eat_token(&Token::Mul);
    }
    if let Some(statement) = super::partition::parse_attach_or_detach(cursor, kind, &name, if_exists)? {
        return Ok(Some(statement));
    }
    if let Some(change) = parse_object_change(cursor)? {
        return wrap_ddl_statement(DdlStatement::AlterRelation { kind, name, if_exists, change }).map(Some);
    }
    match kind {
        "TABLE" | "VIEW" | "MATERIALIZED VIEW" => {
            let mut actions = vec![table_action(cursor)?];
            while cursor.eat_token(&Token::Comma) {
                actions.push(table_action(cursor)?);
            }
            wrap_ddl_statement(DdlStatement::AlterTable { kind, name, if_exists, only, actions }).map(Some)
        }
        "SEQUENCE" if cursor.eat("set logged") || cursor.eat("set unlogged") => {
            let actions = vec![TableAction::StorageHint(None)];
            wrap_ddl_statement(DdlStatement::AlterTable { kind, name, if_exists, only, actions }).map(Some)
        }
        "SEQUENCE" => {
            let mut clauses = SequenceClauses::default();
            while sequence_clause(cursor, &mut clauses)? {}
            if clauses.options.is_empty() && clauses.restart.is_none() {
                return Err(cursor.unexpected_token_error());
            }
            wrap_ddl_statement(DdlStatement::AlterSequence { name, if_exists, clauses }).map(Some)
        }
        _ if ["set", "reset", "alter"].iter().any(|word| cursor.is_word(0, word)) => {
            let mut actions = Vec::new();
            while actions.is_empty() || cursor.eat_token(&Token::Comma) {
                let refusal = || {
                    Error::unsupported(
                        "this form of ALTER INDEX is not supported",
                        "Use RENAME TO, SET (...) or RESET (...).",
                    )
                };
                actions.push(match parse_set_or_reset_options(cursor)? {
                    Some(action) => action,
                    None => parse_index_tuning_action(cursor)?.ok_or_else(refusal)?,
                });
            }
            wrap_ddl_statement(DdlStatement::AlterTable { kind, name, if_exists, only, actions }).map(Some)
        }
        _ => Err(cursor.unexpected_token_error()),
    }
}

/// RENAME TO, SET SCHEMA, OWNER TO, if one of them comes next and ends the statement.
pub(crate) fn parse_object_change(cursor: &mut TokenCursor<'_>) -> Result<Option<ObjectChange>> {
    if cursor.eat("rename to") {
        return parse_ident(cursor).map(ObjectChange::Rename).map(Some);
    }
    if cursor.eat("set schema") {
        return parse_ident(cursor).map(ObjectChange::SetSchema).map(Some);
    }
    if cursor.is_word(0, "owner") && cursor.peek_nth(3).is_none() {
        cursor.expect("owner to")?;
        return cursor.parse(|parser| parser.parse_owner()).map(ObjectChange::Owner).map(Some);
    }
    Ok(None)
}

/// SET (...) or RESET (...), if one comes next.
fn parse_set_or_reset_options(cursor: &mut TokenCursor<'_>) -> Result<Option<TableAction>> {
    let resets = cursor.is_word(0, "reset");
    if !(resets || cursor.is_word(0, "set")) || cursor.peek_nth(1).is_none_or(|token| token.token != Token::LParen) {
        return Ok(None);
    }
    cursor.take();
    Ok(Some(TableAction::Options { options: super::view::parse_options(cursor)?, resets }))
}

fn table_action(cursor: &mut TokenCursor<'_>) -> Result<TableAction> {
    let other = |cursor: &mut TokenCursor<'_>| {
        let operation = cursor.parse(|parser| parser.parse_alter_table_operation())?;
        Ok(TableAction::Sql(Box::new(operation)))
    };
    if let Some(action) = parse_set_or_reset_options(cursor)? {
        return Ok(action);
    }
    if cursor.eat("cluster on") {
        return cursor.name().map(|index| TableAction::ClusterOn(Some(index)));
    }
    if cursor.eat("set without cluster") {
        return Ok(TableAction::ClusterOn(None));
    }
    if cursor.eat("set without oids") {
        return Ok(TableAction::StorageHint(None));
    }
    if cursor.eat("alter constraint") {
        return crate::statement::constraint::alter_constraint(cursor);
    }
    if !cursor.is_word(0, "alter") {
        return other(cursor);
    }
    let verb = if cursor.is_word(1, "column") { 3 } else { 2 };
    let is = |cursor: &TokenCursor<'_>, word: &str, next: &[&str]| {
        cursor.is_word(verb, word) && next.iter().any(|next| cursor.is_word(verb + 1, next))
    };
    let opens = cursor.peek_nth(verb + 1).is_some_and(|token| token.token == Token::LParen);
    let of_sequence = ["generated", "increment", "minvalue", "maxvalue", "no", "start", "restart", "cache", "cycle"];
    let is_identity = is(cursor, "add", &["generated"])
        || is(cursor, "drop", &["identity", "expression"])
        || is(cursor, "set", &of_sequence)
        || cursor.is_word(verb, "restart");
    let is_hint = is(cursor, "set", &["statistics", "storage", "compression"])
        || opens && (cursor.is_word(verb, "set") || cursor.is_word(verb, "reset"));
    if cursor.is_word(verb, "type") || is(cursor, "set", &["data"]) {
        return parse_alter_column_type(cursor);
    }
    if !is_identity && !is_hint {
        return other(cursor);
    }
    cursor.take();
    cursor.eat("column");
    let column = parse_ident(cursor)?;
    if is_hint { parse_column_tuning_action(cursor, column) } else { identity_action(cursor, column) }
}

/// Parses ALTER COLUMN ... TYPE. A COLLATE clause is wrapped around the USING expression, or around the column if there
/// is none.
fn parse_alter_column_type(cursor: &mut TokenCursor<'_>) -> Result<TableAction> {
    cursor.take();
    cursor.eat("column");
    let column_name = parse_ident(cursor)?;
    let had_set = cursor.eat("set data");
    cursor.expect("type")?;
    let data_type = cursor.parse(|parser| parser.parse_data_type())?;
    let collation = cursor.eat("collate").then(|| cursor.object_name()).transpose()?;
    let mut using = cursor.eat("using").then(|| cursor.parse(|parser| parser.parse_expr())).transpose()?;
    if let Some(collation) = collation {
        let value = using.unwrap_or_else(|| ast::Expr::Identifier(column_name.clone()));
        using = Some(ast::Expr::Collate { expr: Box::new(value), collation });
    }
    let op = ast::AlterColumnOperation::SetDataType { data_type, using, had_set };
    Ok(TableAction::Sql(Box::new(ast::AlterTableOperation::AlterColumn { column_name, op })))
}

fn identity_action(cursor: &mut TokenCursor<'_>, column: ast::Ident) -> Result<TableAction> {
    if cursor.eat("drop expression") {
        return Ok(TableAction::DropExpression { column, if_exists: cursor.eat("if exists") });
    }
    if cursor.eat("drop identity") {
        return Ok(TableAction::DropIdentity { column, if_exists: cursor.eat("if exists") });
    }
    let mut clauses = SequenceClauses::default();
    if cursor.eat("add generated") {
        let always = parse_always_or_by_default(cursor)?;
        cursor.expect("as identity")?;
        if cursor.eat_token(&Token::LParen) {
            while sequence_clause(cursor, &mut clauses)? {}
            cursor.expect_token(&Token::RParen)?;
        }
        return Ok(TableAction::AddIdentity { column, always, clauses });
    }
    let mut generated = None;
    loop {
        if cursor.eat("set generated") {
            generated = Some(parse_always_or_by_default(cursor)?);
        } else if cursor.eat("set") {
            if !sequence_clause(cursor, &mut clauses)? {
                return Err(cursor.unexpected_token_error());
            }
        } else if !cursor.is_word(0, "restart") || !sequence_clause(cursor, &mut clauses)? {
            return Ok(TableAction::SetIdentity { column, always: generated, clauses });
        }
    }
}

fn parse_always_or_by_default(cursor: &mut TokenCursor<'_>) -> Result<bool> {
    if cursor.eat("always") {
        return Ok(true);
    }
    cursor.expect("by default").map(|()| false)
}

/// CREATE DATABASE.
pub(crate) fn create_database(cursor: &mut TokenCursor<'_>) -> Result<StatementKind> {
    cursor.expect("create database")?;
    let if_not_exists = cursor.eat("if not exists");
    let name = parse_ident(cursor)?;
    wrap_ddl_statement(DdlStatement::CreateDatabase { name, if_not_exists, options: database_options(cursor)? })
}

fn database_options(cursor: &mut TokenCursor<'_>) -> Result<Vec<(String, Option<String>)>> {
    cursor.eat("with");
    let mut options = Vec::new();
    while !cursor.at_end() {
        let option = if cursor.eat("connection limit") { "connection_limit".to_owned() } else { cursor.name()? };
        cursor.eat_token(&Token::Eq);
        let value = match cursor.peek().map(|token| &token.token) {
            Some(Token::Number(..) | Token::Minus) => Some(parse_number(cursor)?.to_string()),
            Some(Token::Word(_)) if cursor.eat("default") => None,
            Some(Token::Word(_)) => Some(cursor.name()?),
            _ => Some(cursor.parse_string_literal()?),
        };
        options.push((option, value));
    }
    Ok(options)
}

/// DROP DATABASE.
pub(crate) fn drop_database(cursor: &mut TokenCursor<'_>) -> Result<StatementKind> {
    cursor.expect("drop database")?;
    let if_exists = cursor.eat("if exists");
    let name = cursor.object_name()?;
    let force = cursor.eat("with") || cursor.peek().is_some_and(|token| token.token == Token::LParen);
    if force {
        cursor.expect_token(&Token::LParen)?;
        cursor.expect("force")?;
        cursor.expect_token(&Token::RParen)?;
    } else if !cursor.eat("cascade") {
        // PostgreSQL takes neither word; earlier releases did.
        cursor.eat("restrict");
    }
    wrap_ddl_statement(DdlStatement::DropDatabase { name, if_exists, force })
}

/// Parses what follows COMMENT.
pub(crate) fn parse_comment(cursor: &mut TokenCursor<'_>) -> Result<StatementKind> {
    cursor.expect("on")?;
    let kind = cursor.name()?;
    let object = match kind.as_str() {
        "table" => CommentTarget::Relation("table", cursor.object_name()?),
        "view" => CommentTarget::Relation("view", cursor.object_name()?),
        "materialized" if cursor.eat("view") => CommentTarget::Relation("materialized view", cursor.object_name()?),
        "index" => CommentTarget::Relation("index", cursor.object_name()?),
        "sequence" => CommentTarget::Relation("sequence", cursor.object_name()?),
        "column" => CommentTarget::Column(cursor.object_name()?),
        "constraint" => {
            let name = parse_ident(cursor)?;
            cursor.expect("on")?;
            let is_domain = cursor.is_word(0, "domain") && !cursor.is_word(1, "is") && cursor.eat("domain");
            let owner = cursor.object_name()?;
            if is_domain {
                CommentTarget::DomainConstraint(name, owner)
            } else {
                CommentTarget::Constraint(name, owner)
            }
        }
        "policy" => {
            let name = cursor.name()?;
            cursor.expect("on")?;
            CommentTarget::Policy(name, cursor.object_name()?)
        }
        "aggregate" => CommentTarget::Routine(super::routine::name(cursor, "aggregate")?),
        "function" => CommentTarget::Routine(super::routine::name(cursor, "function")?),
        "procedure" => CommentTarget::Routine(super::routine::name(cursor, "procedure")?),
        "routine" => CommentTarget::Routine(super::routine::name(cursor, "routine")?),
        "trigger" => {
            CommentTarget::Trigger(parse_ident(cursor)?, cursor.expect("on").and_then(|()| cursor.object_name())?)
        }
        "schema" => CommentTarget::Schema(parse_ident(cursor)?),
        "database" => CommentTarget::Database(parse_ident(cursor)?),
        "collation" => CommentTarget::Collation(cursor.object_name()?),
        "statistics" => CommentTarget::Statistics(cursor.object_name()?),
        "extension" => CommentTarget::Extension(parse_ident(cursor)?),
        "publication" => CommentTarget::Publication(cursor.name()?),
        "role" => CommentTarget::Role(parse_ident(cursor)?),
        "type" | "domain" => CommentTarget::Type(cursor.object_name()?, kind == "domain"),
        _ => {
            let hint =
                "Comments are kept for tables, columns, indexes, sequences, constraints, schemas, databases and roles.";
            let message = format!("COMMENT ON {} is not supported", kind.to_uppercase());
            return Err(Error::unsupported(message, hint));
        }
    };
    cursor.expect("is")?;
    let text = if cursor.eat("null") { None } else { Some(cursor.parse_string_literal()?) };
    // An empty string removes the comment.
    wrap_ddl_statement(DdlStatement::Comment { object, text: text.filter(|text| !text.is_empty()) })
}
