//! Statements that keep the data safe: BACKUP, RESTORE, CHECK, and those about their stores and jobs.
//!
//! ```text
//!   CREATE BACKUP STORE [IF NOT EXISTS] name URL 'url' [option ...]        DROP BACKUP STORE [IF EXISTS] name
//!   BACKUP [DATABASE d] INTO store [FULL] [AS OF SYSTEM TIME x] [EVERY 'time' [KEEP 'time']]      ... INTO store STOP
//!   RESTORE CLUSTER | DATABASE d | TABLE t [FROM store [SOURCE 'name']] [AS OF SYSTEM TIME x] [AS name]
//!   SHOW BACKUPS [IN store]      VERIFY BACKUPS IN store      EXPIRE BACKUPS IN store KEEP 'time'
//!   CHECK TABLE t [, ...]        CHECK CLUSTER                CANCEL JOB number
//!
//!   store    name | 'url' [option ...]
//!   option   ENDPOINT 'url' | REGION 'name' | CERTIFICATE 'pem' | KEY PASSWORD 'text' | SHARED
//!            | USER 'id' PASSWORD 'secret' [TOKEN PASSWORD 'token'] | INSTANCE CREDENTIALS ['url']
//! ```
//! Every secret follows the word PASSWORD, because statement texts that other sessions can see are cut off there.
//!
//! The types that derive `Encode` are stored in the rows of stores and jobs: variants are appended, and fields never change.

use super::{AsOf, StatementKind, as_of};
use crate::front::parse_without_bulk_path;
use crate::lex::token_cursor::TokenCursor;
use bincode::{Decode, Encode};
use quorate_types::datetime::Interval;
use quorate_types::error::{Error, Result, SqlState};
use sqlparser::tokenizer::Token;
use std::time::Duration;

/// The shortest pause of a continuous backup.
const MIN_BACKUP_INTERVAL: Duration = Duration::from_millis(100);

/// A text that is never shown.
#[derive(Clone, PartialEq, Eq, Encode, Decode)]
pub struct Secret(pub String);

impl std::fmt::Debug for Secret {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("(secret)")
    }
}

/// The way to sign requests to S3.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub enum S3Credentials {
    Keys {
        user: String,
        password: Secret,
        token: Option<Secret>,
    },
    /// From the metadata service of the machine, at its usual address or at this one.
    Instance(Option<String>),
}

/// The location of a backup store, and the credentials to open it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct BackupStoreSpec {
    /// A directory, or `s3://bucket/prefix`.
    pub url: String,
    pub endpoint: Option<String>,
    pub region: Option<String>,
    /// The authorities that may certify the endpoint, as PEM; those of the system by default.
    pub certificate: Option<String>,
    pub credentials: Option<S3Credentials>,
    /// The password that encrypts the backups.
    pub key: Option<Secret>,
    /// All nodes see the same directory.
    pub shared: bool,
}

/// The store that a statement names.
#[derive(Clone, Debug)]
pub enum BackupStoreRef {
    /// Made by CREATE BACKUP STORE.
    Named(String),
    Inline(BackupStoreSpec),
}

/// The objects that RESTORE brings back.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub enum RestoreSelection {
    Cluster,
    Database { name: String, rename: Option<String> },
    Table { table: TableName, rename: Option<String> },
}

/// A table's name as it was written.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct TableName {
    pub database: Option<String>,
    pub schema: Option<String>,
    pub name: String,
}

/// The clauses of BACKUP.
#[derive(Clone, Debug)]
pub struct BackupStatement {
    pub store: BackupStoreRef,
    /// `None` for the whole cluster.
    pub database: Option<String>,
    pub full: bool,
    pub as_of: Option<AsOf>,
    pub every: Option<Duration>,
    pub keep: Option<Duration>,
}

/// The clauses of RESTORE.
#[derive(Clone, Debug)]
pub struct RestoreStatement {
    pub selection: RestoreSelection,
    /// `None` reads the history of this cluster.
    pub store: Option<BackupStoreRef>,
    /// One of the series of backups in the store.
    pub source: Option<String>,
    pub as_of: Option<AsOf>,
}

/// One of the statements of this module.
#[derive(Clone, Debug)]
pub enum MaintenanceStatement {
    CreateStore {
        name: String,
        spec: BackupStoreSpec,
        if_not_exists: bool,
    },
    DropStore {
        name: String,
        if_exists: bool,
    },
    Backup(BackupStatement),
    StopBackup {
        store: BackupStoreRef,
        database: Option<String>,
    },
    Restore(RestoreStatement),
    ShowBackups(BackupStoreRef),
    Verify(BackupStoreRef),
    Expire(BackupStoreRef, Duration),
    /// CHECK TABLE of these tables; CHECK CLUSTER if the list is empty.
    Check(Vec<TableName>),
    CancelJob(u64),
    /// `BACKUP RELAY 'token' [outcome 'data']`: a client that keeps the store answers the last request and asks for the next.
    Relay {
        token: String,
        answer: Option<(String, String)>,
    },
}

impl MaintenanceStatement {
    /// Its command tag.
    pub fn tag(&self) -> &'static str {
        match self {
            MaintenanceStatement::CreateStore { .. } => "CREATE BACKUP STORE",
            MaintenanceStatement::DropStore { .. } => "DROP BACKUP STORE",
            MaintenanceStatement::Backup(_)
            | MaintenanceStatement::StopBackup { .. }
            | MaintenanceStatement::Relay { .. } => "BACKUP",
            MaintenanceStatement::Restore(_) => "RESTORE",
            MaintenanceStatement::ShowBackups(_) => "SHOW BACKUPS",
            MaintenanceStatement::Verify(_) => "VERIFY BACKUPS",
            MaintenanceStatement::Expire(..) => "EXPIRE BACKUPS",
            MaintenanceStatement::Check(_) => "CHECK",
            MaintenanceStatement::CancelJob(_) => "CANCEL JOB",
        }
    }
}

/// Whether one of these statements begins at the cursor.
pub(crate) fn is_maintenance_statement(cursor: &TokenCursor<'_>) -> bool {
    const LEADING_KEYWORD_PAIRS: [[&str; 2]; 8] = [
        ["create", "backup"],
        ["drop", "backup"],
        ["show", "backups"],
        ["verify", "backups"],
        ["expire", "backups"],
        ["check", "table"],
        ["check", "cluster"],
        ["cancel", "job"],
    ];
    // `SHOW backups.x` is a setting.
    let is_dotted = || cursor.peek_nth(2).is_some_and(|token| token.token == Token::Period);
    cursor.is_word(0, "backup")
        || cursor.is_word(0, "restore")
        || LEADING_KEYWORD_PAIRS.iter().any(|[first, second]| cursor.is_word(0, first) && cursor.is_word(1, second))
            && !is_dotted()
}

pub(crate) fn parse_maintenance_statement(cursor: &mut TokenCursor<'_>) -> Result<StatementKind> {
    if cursor.is_word(0, "show") && cursor.peek_nth(2).is_none() {
        cursor.expect("show backups")?;
        let query = parse_without_bulk_path("SELECT * FROM quorate.backups")?.pop();
        return query.map(|query| query.kind.clone()).ok_or_else(|| cursor.unexpected_token_error());
    }
    Ok(StatementKind::Maintenance(Box::new(parse_maintenance_kind(cursor)?)))
}

fn parse_maintenance_kind(cursor: &mut TokenCursor<'_>) -> Result<MaintenanceStatement> {
    Ok(if cursor.eat("create backup") {
        cursor.expect("store")?;
        let if_not_exists = cursor.eat("if not exists");
        let name = cursor.name()?;
        cursor.expect("url")?;
        MaintenanceStatement::CreateStore { name, spec: parse_store_spec(cursor)?, if_not_exists }
    } else if cursor.eat("drop backup") {
        cursor.expect("store")?;
        let if_exists = cursor.eat("if exists");
        MaintenanceStatement::DropStore { name: cursor.name()?, if_exists }
    } else if cursor.eat("backup relay") {
        let token = cursor.parse_string_literal()?;
        let answer = if cursor.at_end() { None } else { Some((cursor.name()?, cursor.parse_string_literal()?)) };
        MaintenanceStatement::Relay { token, answer }
    } else if cursor.eat("backup") {
        parse_backup(cursor)?
    } else if cursor.eat("restore") {
        MaintenanceStatement::Restore(parse_restore(cursor)?)
    } else if cursor.eat("show backups") {
        MaintenanceStatement::ShowBackups(parse_store_after_keyword(cursor, "in")?)
    } else if cursor.eat("verify backups") {
        MaintenanceStatement::Verify(parse_store_after_keyword(cursor, "in")?)
    } else if cursor.eat("expire backups") {
        let store = parse_store_after_keyword(cursor, "in")?;
        cursor.expect("keep")?;
        MaintenanceStatement::Expire(store, parse_duration(cursor, "KEEP", Duration::ZERO)?)
    } else if cursor.eat("check cluster") {
        MaintenanceStatement::Check(Vec::new())
    } else if cursor.eat("check table") {
        let mut tables = vec![table_name(cursor)?];
        while cursor.eat_token(&Token::Comma) {
            tables.push(table_name(cursor)?);
        }
        MaintenanceStatement::Check(tables)
    } else {
        cursor.expect("cancel job")?;
        let Some(Token::Number(digits, _)) = cursor.peek().map(|token| &token.token) else {
            return Err(cursor.unexpected_token_error());
        };
        let id = digits.parse().map_err(|_| cursor.unexpected_token_error())?;
        cursor.take();
        MaintenanceStatement::CancelJob(id)
    })
}

fn parse_backup(cursor: &mut TokenCursor<'_>) -> Result<MaintenanceStatement> {
    let database = if !cursor.eat("cluster") && cursor.eat("database") { Some(cursor.name()?) } else { None };
    if cursor.is_word(0, "table") {
        let hint = "Back up its database; RESTORE TABLE takes one table out of that.";
        return Err(Error::unsupported("BACKUP TABLE is not supported", hint));
    }
    let store = parse_store_after_keyword(cursor, "into")?;
    if cursor.eat("stop") {
        return Ok(MaintenanceStatement::StopBackup { store, database });
    }
    let (full, as_of) = (cursor.eat("full"), parse_as_of(cursor)?);
    let (mut every, mut keep) = (None, None);
    if as_of.is_none() && cursor.eat("every") {
        every = Some(parse_duration(cursor, "EVERY", MIN_BACKUP_INTERVAL)?);
        keep = cursor.eat("keep").then(|| parse_duration(cursor, "KEEP", Duration::from_secs(1))).transpose()?;
    }
    Ok(MaintenanceStatement::Backup(BackupStatement { store, database, full, as_of, every, keep }))
}

fn parse_restore(cursor: &mut TokenCursor<'_>) -> Result<RestoreStatement> {
    let mut selection = if cursor.eat("cluster") {
        RestoreSelection::Cluster
    } else if cursor.eat("database") {
        RestoreSelection::Database { name: cursor.name()?, rename: None }
    } else {
        cursor.expect("table")?;
        RestoreSelection::Table { table: table_name(cursor)?, rename: None }
    };
    let has_store = selection == RestoreSelection::Cluster || cursor.is_word(0, "from");
    let store = has_store.then(|| parse_store_after_keyword(cursor, "from")).transpose()?;
    let source = (has_store && cursor.eat("source")).then(|| cursor.parse_string_literal()).transpose()?;
    let as_of = parse_as_of(cursor)?;
    if let RestoreSelection::Database { rename, .. } | RestoreSelection::Table { rename, .. } = &mut selection
        && cursor.eat("as")
    {
        *rename = Some(cursor.name()?);
    }
    cursor.expect_end()?;
    if !has_store && as_of.is_none() {
        return Err(Error::new(SqlState::SYNTAX_ERROR, "RESTORE needs FROM or AS OF SYSTEM TIME")
            .with_hint("FROM names a backup store. Without it, AS OF SYSTEM TIME reads the history of this cluster."));
    }
    Ok(RestoreStatement { selection, store, source, as_of })
}

fn parse_as_of(cursor: &mut TokenCursor<'_>) -> Result<Option<AsOf>> {
    cursor.eat("as of system time").then(|| as_of::value(cursor)).transpose()
}

fn table_name(cursor: &mut TokenCursor<'_>) -> Result<TableName> {
    let mut table = TableName { database: None, schema: None, name: cursor.name()? };
    while table.database.is_none() && cursor.eat_token(&Token::Period) {
        table = TableName { database: table.schema, schema: Some(table.name), name: cursor.name()? };
    }
    Ok(table)
}

fn parse_store_after_keyword(cursor: &mut TokenCursor<'_>, word: &str) -> Result<BackupStoreRef> {
    cursor.expect(word)?;
    match cursor.peek().map(|token| &token.token) {
        Some(Token::Word(_)) => cursor.name().map(BackupStoreRef::Named),
        _ => parse_store_spec(cursor).map(BackupStoreRef::Inline),
    }
}

fn parse_store_spec(cursor: &mut TokenCursor<'_>) -> Result<BackupStoreSpec> {
    let mut spec = BackupStoreSpec { url: cursor.parse_string_literal()?, ..BackupStoreSpec::default() };
    loop {
        if spec.endpoint.is_none() && cursor.eat("endpoint") {
            spec.endpoint = Some(cursor.parse_string_literal()?);
        } else if spec.region.is_none() && cursor.eat("region") {
            spec.region = Some(cursor.parse_string_literal()?);
        } else if spec.certificate.is_none() && cursor.eat("certificate") {
            spec.certificate = Some(cursor.parse_string_literal()?);
        } else if spec.key.is_none() && cursor.eat("key") {
            spec.key = Some(parse_secret(cursor)?);
        } else if spec.credentials.is_none() && cursor.eat("user") {
            let (user, password) = (cursor.parse_string_literal()?, parse_secret(cursor)?);
            let token = cursor.eat("token").then(|| parse_secret(cursor)).transpose()?;
            spec.credentials = Some(S3Credentials::Keys { user, password, token });
        } else if spec.credentials.is_none() && cursor.eat("instance credentials") {
            let has_address = cursor.peek().is_some_and(|token| !matches!(token.token, Token::Word(_)));
            spec.credentials =
                Some(S3Credentials::Instance(has_address.then(|| cursor.parse_string_literal()).transpose()?));
        } else if cursor.eat("shared") {
            spec.shared = true;
        } else {
            return Ok(spec);
        }
    }
}

fn parse_secret(cursor: &mut TokenCursor<'_>) -> Result<Secret> {
    cursor.expect("password")?;
    cursor.parse_string_literal().map(Secret)
}

fn parse_duration(cursor: &mut TokenCursor<'_>, clause: &str, least: Duration) -> Result<Duration> {
    let text = cursor.parse_string_literal()?;
    let Interval { months, days, micros } = Interval::parse(&text)?;
    let micros = (i128::from(months) * 30 + i128::from(days)) * 86_400_000_000 + i128::from(micros);
    u64::try_from(micros).ok().map(Duration::from_micros).filter(|time| *time >= least).ok_or_else(|| {
        Error::new(SqlState::INVALID_PARAMETER_VALUE, format!("invalid value for {clause}: \"{text}\""))
            .with_hint(format!("Give a time of at least {least:?}, such as '10s' or '14d'."))
    })
}
