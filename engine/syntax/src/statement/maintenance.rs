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
use crate::front::parse_all;
use crate::lex::token_cursor::TokenCursor;
use bincode::{Decode, Encode};
use quorate_types::datetime::Interval;
use quorate_types::error::{Error, Result, SqlState};
use sqlparser::tokenizer::Token;
use std::time::Duration;

/// The shortest pause of a continuous backup.
const MIN_EVERY: Duration = Duration::from_millis(100);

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
pub struct StoreSpec {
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
pub enum StoreName {
    /// Made by CREATE BACKUP STORE.
    Named(String),
    Inline(StoreSpec),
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
    pub store: StoreName,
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
    pub store: Option<StoreName>,
    /// One of the series of backups in the store.
    pub source: Option<String>,
    pub as_of: Option<AsOf>,
}

/// One of the statements of this module.
#[derive(Clone, Debug)]
pub enum MaintenanceStatement {
    CreateStore {
        name: String,
        spec: StoreSpec,
        if_not_exists: bool,
    },
    DropStore {
        name: String,
        if_exists: bool,
    },
    Backup(BackupStatement),
    StopBackup {
        store: StoreName,
        database: Option<String>,
    },
    Restore(RestoreStatement),
    ShowBackups(StoreName),
    Verify(StoreName),
    Expire(StoreName, Duration),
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
pub(crate) fn begins(cursor: &TokenCursor<'_>) -> bool {
    const PAIRS: [[&str; 2]; 8] = [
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
        || PAIRS.iter().any(|[first, second]| cursor.is_word(0, first) && cursor.is_word(1, second)) && !is_dotted()
}

pub(crate) fn statement(cursor: &mut TokenCursor<'_>) -> Result<StatementKind> {
    if cursor.is_word(0, "show") && cursor.peek_nth(2).is_none() {
        cursor.expect("show backups")?;
        let query = parse_all("SELECT * FROM quorate.backups")?.pop();
        return query.map(|query| query.kind.clone()).ok_or_else(|| cursor.unexpected());
    }
    Ok(StatementKind::Maintenance(Box::new(maintenance(cursor)?)))
}

fn maintenance(cursor: &mut TokenCursor<'_>) -> Result<MaintenanceStatement> {
    Ok(if cursor.eat("create backup") {
        cursor.expect("store")?;
        let if_not_exists = cursor.eat("if not exists");
        let name = cursor.name()?;
        cursor.expect("url")?;
        MaintenanceStatement::CreateStore { name, spec: spec(cursor)?, if_not_exists }
    } else if cursor.eat("drop backup") {
        cursor.expect("store")?;
        let if_exists = cursor.eat("if exists");
        MaintenanceStatement::DropStore { name: cursor.name()?, if_exists }
    } else if cursor.eat("backup relay") {
        let token = cursor.string()?;
        let answer = if cursor.at_end() { None } else { Some((cursor.name()?, cursor.string()?)) };
        MaintenanceStatement::Relay { token, answer }
    } else if cursor.eat("backup") {
        backup(cursor)?
    } else if cursor.eat("restore") {
        MaintenanceStatement::Restore(restore(cursor)?)
    } else if cursor.eat("show backups") {
        MaintenanceStatement::ShowBackups(store_after(cursor, "in")?)
    } else if cursor.eat("verify backups") {
        MaintenanceStatement::Verify(store_after(cursor, "in")?)
    } else if cursor.eat("expire backups") {
        let store = store_after(cursor, "in")?;
        cursor.expect("keep")?;
        MaintenanceStatement::Expire(store, duration(cursor, "KEEP", Duration::ZERO)?)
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
            return Err(cursor.unexpected());
        };
        let id = digits.parse().map_err(|_| cursor.unexpected())?;
        cursor.take();
        MaintenanceStatement::CancelJob(id)
    })
}

fn backup(cursor: &mut TokenCursor<'_>) -> Result<MaintenanceStatement> {
    let database = if !cursor.eat("cluster") && cursor.eat("database") { Some(cursor.name()?) } else { None };
    if cursor.is_word(0, "table") {
        let hint = "Back up its database; RESTORE TABLE takes one table out of that.";
        return Err(Error::unsupported("BACKUP TABLE is not supported", hint));
    }
    let store = store_after(cursor, "into")?;
    if cursor.eat("stop") {
        return Ok(MaintenanceStatement::StopBackup { store, database });
    }
    let (full, as_of) = (cursor.eat("full"), moment(cursor)?);
    let (mut every, mut keep) = (None, None);
    if as_of.is_none() && cursor.eat("every") {
        every = Some(duration(cursor, "EVERY", MIN_EVERY)?);
        keep = cursor.eat("keep").then(|| duration(cursor, "KEEP", Duration::from_secs(1))).transpose()?;
    }
    Ok(MaintenanceStatement::Backup(BackupStatement { store, database, full, as_of, every, keep }))
}

fn restore(cursor: &mut TokenCursor<'_>) -> Result<RestoreStatement> {
    let mut selection = if cursor.eat("cluster") {
        RestoreSelection::Cluster
    } else if cursor.eat("database") {
        RestoreSelection::Database { name: cursor.name()?, rename: None }
    } else {
        cursor.expect("table")?;
        RestoreSelection::Table { table: table_name(cursor)?, rename: None }
    };
    let has_store = selection == RestoreSelection::Cluster || cursor.is_word(0, "from");
    let store = has_store.then(|| store_after(cursor, "from")).transpose()?;
    let source = (has_store && cursor.eat("source")).then(|| cursor.string()).transpose()?;
    let as_of = moment(cursor)?;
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

fn moment(cursor: &mut TokenCursor<'_>) -> Result<Option<AsOf>> {
    cursor.eat("as of system time").then(|| as_of::value(cursor)).transpose()
}

fn table_name(cursor: &mut TokenCursor<'_>) -> Result<TableName> {
    let mut table = TableName { database: None, schema: None, name: cursor.name()? };
    while table.database.is_none() && cursor.eat_token(&Token::Period) {
        table = TableName { database: table.schema, schema: Some(table.name), name: cursor.name()? };
    }
    Ok(table)
}

fn store_after(cursor: &mut TokenCursor<'_>, word: &str) -> Result<StoreName> {
    cursor.expect(word)?;
    match cursor.peek().map(|token| &token.token) {
        Some(Token::Word(_)) => cursor.name().map(StoreName::Named),
        _ => spec(cursor).map(StoreName::Inline),
    }
}

fn spec(cursor: &mut TokenCursor<'_>) -> Result<StoreSpec> {
    let mut spec = StoreSpec { url: cursor.string()?, ..StoreSpec::default() };
    loop {
        if spec.endpoint.is_none() && cursor.eat("endpoint") {
            spec.endpoint = Some(cursor.string()?);
        } else if spec.region.is_none() && cursor.eat("region") {
            spec.region = Some(cursor.string()?);
        } else if spec.certificate.is_none() && cursor.eat("certificate") {
            spec.certificate = Some(cursor.string()?);
        } else if spec.key.is_none() && cursor.eat("key") {
            spec.key = Some(secret(cursor)?);
        } else if spec.credentials.is_none() && cursor.eat("user") {
            let (user, password) = (cursor.string()?, secret(cursor)?);
            let token = cursor.eat("token").then(|| secret(cursor)).transpose()?;
            spec.credentials = Some(S3Credentials::Keys { user, password, token });
        } else if spec.credentials.is_none() && cursor.eat("instance credentials") {
            let has_address = cursor.peek().is_some_and(|token| !matches!(token.token, Token::Word(_)));
            spec.credentials = Some(S3Credentials::Instance(has_address.then(|| cursor.string()).transpose()?));
        } else if cursor.eat("shared") {
            spec.shared = true;
        } else {
            return Ok(spec);
        }
    }
}

fn secret(cursor: &mut TokenCursor<'_>) -> Result<Secret> {
    cursor.expect("password")?;
    cursor.string().map(Secret)
}

fn duration(cursor: &mut TokenCursor<'_>, clause: &str, least: Duration) -> Result<Duration> {
    let text = cursor.string()?;
    let Interval { months, days, micros } = Interval::parse(&text)?;
    let micros = (i128::from(months) * 30 + i128::from(days)) * 86_400_000_000 + i128::from(micros);
    u64::try_from(micros).ok().map(Duration::from_micros).filter(|time| *time >= least).ok_or_else(|| {
        Error::new(SqlState::INVALID_PARAMETER_VALUE, format!("invalid value for {clause}: \"{text}\""))
            .with_hint(format!("Give a time of at least {least:?}, such as '10s' or '14d'."))
    })
}
