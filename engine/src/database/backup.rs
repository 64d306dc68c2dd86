//! Backup and restore through a [`Database`]: each call is one BACKUP or RESTORE statement.

use super::handle::Database;
use crate::backup::{BackupOptions, BackupReport, RestoreOptions, RestoreReport, Store};
use crate::error::Result;
use std::time::SystemTime;

impl Database {
    /// Backs all databases up while they are in use: incrementally, if the last backup in the store is within the retention.
    /// See [`crate::backup`] for an example.
    ///
    /// # Errors
    /// The store is full (53100) or refuses (58030), or the key is wrong (22023). Earlier backups are unharmed.
    pub async fn backup(&self, to: impl Into<Store>) -> Result<BackupReport> {
        self.backup_with(to, &BackupOptions::default()).await
    }

    /// Like [`Database::backup`], with options: one database, a past state, or continuous.
    ///
    /// # Errors
    /// As [`Database::backup`].
    pub async fn backup_with(&self, to: impl Into<Store>, options: &BackupOptions) -> Result<BackupReport> {
        let sql = options.sql(&to.into());
        let row: (String, i64, SystemTime, i64, i64, Option<i64>) = self.query_one(sql.as_str(), ()).await?;
        let (kind, id, time, rows, bytes, job) = row;
        let [id, rows, bytes] = [id, rows, bytes].map(i64::cast_unsigned);
        Ok(BackupReport { is_full: kind == "full", id, time, rows, bytes, job: job.map(i64::cast_unsigned) })
    }

    /// Restores the newest backup in a store into this database, which must be empty. It appears as a whole or not at all.
    ///
    /// # Errors
    /// An object of the backup is missing or damaged (XX001), the key is wrong (22023), or this database is not empty (55000).
    pub async fn restore(&self, from: impl Into<Store>) -> Result<RestoreReport> {
        self.restore_with(from, &RestoreOptions::default()).await
    }

    /// Like [`Database::restore`], with options: one database or table, an earlier moment, or another name.
    ///
    /// # Errors
    /// As [`Database::restore`]; the name is taken (42P04, 42P07), or the store does not have that moment (42704).
    pub async fn restore_with(&self, from: impl Into<Store>, options: &RestoreOptions) -> Result<RestoreReport> {
        let sql = options.sql(&from.into())?;
        let (id, _, tables, rows): (i64, Option<SystemTime>, i64, i64) = self.query_one(sql.as_str(), ()).await?;
        let [id, tables, rows] = [id, tables, rows].map(i64::cast_unsigned);
        Ok(RestoreReport { id, tables, rows })
    }
}
