//! The public types of backups, and the statements that they stand for.

use super::format::archive::{Archive, ArchiveAccess};
use super::inspect;
use super::store::objects::invalid_store_error;
use crate::error::Result;
use quorate_exec::backup::records::NamedBackupStore;
use quorate_net::Runtime;
use quorate_planner::catalog::parse_qualified;
use quorate_planner::catalog::stored::quote_string_literal;
use quorate_planner::parser::maintenance::{BackupStoreSpec, S3Credentials, Secret};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, SystemTime};

/// A location for backups: a directory, or `s3://bucket/prefix` with the feature `s3`.
#[derive(Clone, Debug)]
pub struct Store(BackupStoreSpec);

impl Store {
    /// The store at a path or URL.
    pub fn new(url: impl Into<String>) -> Store {
        Store(BackupStoreSpec { url: url.into(), ..BackupStoreSpec::default() })
    }

    /// Encrypts a new store with this password, or opens an encrypted one. Without it, nothing can be restored.
    #[must_use]
    pub fn key(self, password: impl Into<String>) -> Store {
        Store(BackupStoreSpec { key: Some(Secret(password.into())), ..self.0 })
    }

    /// The address of an S3-compatible service, such as `https://minio.example.com:9000`.
    #[must_use]
    pub fn endpoint(self, url: impl Into<String>) -> Store {
        Store(BackupStoreSpec { endpoint: Some(url.into()), ..self.0 })
    }

    /// The region of the bucket; `us-east-1` by default.
    #[must_use]
    pub fn region(self, region: impl Into<String>) -> Store {
        Store(BackupStoreSpec { region: Some(region.into()), ..self.0 })
    }

    /// The authorities that may certify the service, as PEM, instead of the system's.
    #[must_use]
    pub fn certificate(self, pem: impl Into<String>) -> Store {
        Store(BackupStoreSpec { certificate: Some(pem.into()), ..self.0 })
    }

    /// The access key that signs requests, with the session token of a temporary one.
    #[must_use]
    pub fn credentials(self, key_id: impl Into<String>, secret: impl Into<String>, token: Option<String>) -> Store {
        let keys =
            S3Credentials::Keys { user: key_id.into(), password: Secret(secret.into()), token: token.map(Secret) };
        Store(BackupStoreSpec { credentials: Some(keys), ..self.0 })
    }

    /// Takes credentials from the machine's metadata service: at this address, or else at EC2's.
    #[must_use]
    pub fn instance_credentials(self, service: Option<String>) -> Store {
        Store(BackupStoreSpec { credentials: Some(S3Credentials::Instance(service)), ..self.0 })
    }

    /// Declares that all nodes see the same directory, so that any of them may continue a job.
    #[must_use]
    pub fn shared(self) -> Store {
        Store(BackupStoreSpec { shared: true, ..self.0 })
    }

    /// The intervals that can be restored, the oldest first. It needs no key.
    ///
    /// # Errors
    /// The location is not a store, or cannot be read.
    #[crate::boxed]
    pub async fn list(&self) -> Result<Vec<Window>> {
        inspect::list(&*self.open(ArchiveAccess::Names).await?).await
    }

    /// Reads all objects and checks their checksums and their chain. `progress` is called with the bytes done and the
    /// total.
    ///
    /// # Errors
    /// The location is not a store or cannot be read, or the key is wrong. Damage is not an error: see
    /// [`Verification::problems`].
    pub async fn verify(&self, progress: impl Fn(u64, u64) + Sync) -> Result<Verification> {
        inspect::verify(&self.open(ArchiveAccess::Read).await?, &progress).await
    }

    /// Deletes everything that is needed neither to restore the last `keep` nor for the newest backup. It needs no key.
    ///
    /// # Errors
    /// The location is not a store, or refuses a request.
    pub async fn expire(&self, keep: Duration) -> Result<Expiry> {
        inspect::expire(&*self.open(ArchiveAccess::Names).await?, keep).await
    }

    async fn open(&self, access: ArchiveAccess) -> Result<Arc<Archive>> {
        let store = NamedBackupStore { name: String::new(), spec: self.0.clone(), id: None, node: None };
        Archive::open(&store, access, &Runtime::real(), None).await
    }

    fn sql(&self) -> String {
        let BackupStoreSpec { url, endpoint, region, certificate, credentials, key, shared } = &self.0;
        let mut sql = quote_string_literal(url);
        sql += &(optional_clause("ENDPOINT", endpoint)
            + &optional_clause("REGION", region)
            + &optional_clause("CERTIFICATE", certificate));
        sql += if *shared { " SHARED" } else { "" };
        let secret = |word, secret: &Option<Secret>| optional_clause(word, &secret.clone().map(|secret| secret.0));
        match credentials {
            Some(S3Credentials::Keys { user, password, token }) => {
                sql += &format!(
                    " USER {} PASSWORD {}{}",
                    quote_string_literal(user),
                    quote_string_literal(&password.0),
                    secret("TOKEN PASSWORD", token)
                );
            }
            Some(S3Credentials::Instance(service)) => {
                sql += &format!(
                    " INSTANCE CREDENTIALS {}",
                    service.as_deref().map(quote_string_literal).unwrap_or_default()
                );
            }
            None => {}
        }
        sql + &secret("KEY PASSWORD", key)
    }
}

impl From<&str> for Store {
    fn from(url: &str) -> Store {
        Store::new(url)
    }
}

impl From<&Path> for Store {
    fn from(path: &Path) -> Store {
        Store::new(path.to_string_lossy())
    }
}

impl From<&PathBuf> for Store {
    fn from(path: &PathBuf) -> Store {
        path.as_path().into()
    }
}

impl From<&Store> for Store {
    fn from(store: &Store) -> Store {
        store.clone()
    }
}

fn optional_clause(words: &str, text: &Option<String>) -> String {
    text.as_ref().map(|text| format!(" {words} {}", quote_string_literal(text))).unwrap_or_default()
}

fn quote_identifier(name: &str) -> String {
    format!("\"{}\"", name.replace('"', "\"\""))
}

/// The options of a backup. By default it covers the whole cluster, and is incremental if possible.
#[derive(Clone, Debug, Default)]
pub struct BackupOptions {
    database: Option<String>,
    full: bool,
    as_of: Option<String>,
    every: Option<Duration>,
    keep: Option<Duration>,
    stop: bool,
}

impl BackupOptions {
    /// Only this database, and the roles.
    #[must_use]
    pub fn database(self, name: impl Into<String>) -> BackupOptions {
        BackupOptions { database: Some(name.into()), ..self }
    }

    /// A full backup, even if an incremental one is possible.
    #[must_use]
    pub fn full(self) -> BackupOptions {
        BackupOptions { full: true, ..self }
    }

    /// Backs up a past state, given as for AS OF SYSTEM TIME: `-10s`, a time or an ID.
    #[must_use]
    pub fn as_of(self, moment: impl ToString) -> BackupOptions {
        BackupOptions { as_of: Some(moment.to_string()), ..self }
    }

    /// Continues in the background after the first backup, also across restarts. Keeps the last `keep`, or else
    /// everything.
    #[must_use]
    pub fn every(self, pause: Duration, keep: Option<Duration>) -> BackupOptions {
        BackupOptions { every: Some(pause), keep, ..self }
    }

    /// Ends the continuous backup into the store.
    #[doc(hidden)]
    #[must_use]
    pub fn stop(self) -> BackupOptions {
        BackupOptions { stop: true, ..self }
    }

    /// The BACKUP statement, secrets included.
    #[doc(hidden)]
    #[must_use]
    pub fn sql(&self, store: &Store) -> String {
        let database =
            self.database.as_ref().map(|name| format!(" DATABASE {}", quote_identifier(name))).unwrap_or_default();
        let time = |words, time: Option<Duration>| {
            optional_clause(words, &time.map(|time| format!("{} seconds", time.as_secs_f64())))
        };
        let mode = if self.stop {
            " STOP"
        } else if self.full {
            " FULL"
        } else {
            ""
        };
        let times =
            optional_clause("AS OF SYSTEM TIME", &self.as_of) + &time("EVERY", self.every) + &time("KEEP", self.keep);
        format!("BACKUP{database} INTO {}{mode}{times}", store.sql())
    }
}

/// The options of a restore. By default it brings the newest state of the whole cluster into an empty one.
#[derive(Clone, Debug, Default)]
pub struct RestoreOptions {
    database: Option<String>,
    table: Option<String>,
    rename: Option<String>,
    as_of: Option<String>,
    source: Option<String>,
}

impl RestoreOptions {
    /// Only this database.
    #[must_use]
    pub fn database(self, name: impl Into<String>) -> RestoreOptions {
        RestoreOptions { database: Some(name.into()), table: None, ..self }
    }

    /// Only this table, named as in SQL: `[[database.]schema.]table`. It is restored into the database of the handle.
    #[must_use]
    pub fn table(self, name: impl Into<String>) -> RestoreOptions {
        RestoreOptions { table: Some(name.into()), database: None, ..self }
    }

    /// Another name for the database or table.
    #[must_use]
    pub fn rename(self, name: impl Into<String>) -> RestoreOptions {
        RestoreOptions { rename: Some(name.into()), ..self }
    }

    /// Restores an earlier state, given as for AS OF SYSTEM TIME: `-10s`, a time or an ID.
    #[must_use]
    pub fn as_of(self, moment: impl ToString) -> RestoreOptions {
        RestoreOptions { as_of: Some(moment.to_string()), ..self }
    }

    /// The [`Window::source`] to read, if several clusters have written into the store at the same time.
    #[must_use]
    pub fn source(self, source: impl Into<String>) -> RestoreOptions {
        RestoreOptions { source: Some(source.into()), ..self }
    }

    /// The RESTORE statement, secrets included.
    #[doc(hidden)]
    pub fn sql(&self, store: &Store) -> Result<String> {
        let what = match (&self.database, &self.table) {
            (Some(name), _) => format!("DATABASE {}", quote_identifier(name)),
            (_, Some(name)) => {
                let parts = parse_qualified(name)
                    .ok_or_else(|| invalid_store_error(format!("\"{name}\" is no name of a table")))?;
                format!("TABLE {}", parts.iter().map(|part| quote_identifier(part)).collect::<Vec<_>>().join("."))
            }
            _ if self.rename.is_some() => {
                return Err(invalid_store_error("only a database or a table can get another name"));
            }
            _ => "CLUSTER".to_owned(),
        };
        let rename = self.rename.as_ref().map(|name| format!(" AS {}", quote_identifier(name))).unwrap_or_default();
        let state = optional_clause("SOURCE", &self.source) + &optional_clause("AS OF SYSTEM TIME", &self.as_of);
        Ok(format!("RESTORE {what} FROM {}{state}{rename}", store.sql()))
    }
}

/// The result of a completed backup.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct BackupReport {
    /// Whether it is a full backup; an incremental one needs those before it.
    pub is_full: bool,
    /// The transaction ID of the state that was backed up.
    pub id: u64,
    /// The time of that state.
    pub time: SystemTime,
    /// The rows, or versions of rows, that were written.
    pub rows: u64,
    /// The bytes written to the store.
    pub bytes: u64,
    /// The job that continues the backup, for `CANCEL JOB`.
    pub job: Option<u64>,
}

/// The result of a completed restore.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct RestoreReport {
    /// The transaction ID of the state that was restored.
    pub id: u64,
    /// The tables and materialized views that were filled.
    pub tables: u64,
    /// The rows that were restored.
    pub rows: u64,
}

/// A full backup with the layers that follow it. Every ID and time between its ends can be restored.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Window {
    /// The cluster that wrote it; for a backup of one database, followed by that database's OID and name.
    pub source: String,
    /// The ID of the full backup.
    pub first_id: u64,
    /// The time of the full backup.
    pub first_time: SystemTime,
    /// The ID of the last layer.
    pub last_id: u64,
    /// The time of the last layer.
    pub last_time: SystemTime,
    /// The number of incremental backups.
    pub layers: u64,
    /// The bytes of the full and incremental backups in the store.
    pub bytes: u64,
}

/// The result of [`Store::verify`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Verification {
    /// The full and incremental backups that were read.
    pub manifests: u64,
    /// The objects with rows that were read.
    pub pieces: u64,
    /// The versions of rows in those objects.
    pub rows: u64,
    /// The bytes that were read.
    pub bytes: u64,
    /// A sentence for each object that is missing or damaged.
    pub problems: Vec<String>,
}

/// The result of [`Store::expire`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Expiry {
    /// The full and incremental backups that were deleted.
    pub manifests: u64,
    /// The objects with rows that were deleted.
    pub pieces: u64,
    /// The bytes that were freed in the store.
    pub bytes: u64,
}
