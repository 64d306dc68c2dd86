//! Backup and restore without `async`.

use super::Database;
use crate::backup::{BackupOptions, BackupReport, RestoreOptions, RestoreReport, Store};
use crate::error::Result;

impl Database {
    /// Backs all databases up while they are in use; see [`crate::Database::backup`].
    pub fn backup(&self, to: impl Into<Store>) -> Result<BackupReport> {
        self.backup_with(to, &BackupOptions::default())
    }

    /// Backs up one database, the past, or continuously; see [`crate::Database::backup_with`].
    pub fn backup_with(&self, to: impl Into<Store>, options: &BackupOptions) -> Result<BackupReport> {
        self.driver.wait(self.inner.backup_with(to.into(), options))
    }

    /// Restores the newest backup into this empty database; see [`crate::Database::restore`].
    pub fn restore(&self, from: impl Into<Store>) -> Result<RestoreReport> {
        self.restore_with(from, &RestoreOptions::default())
    }

    /// Restores one database or table, or an earlier moment; see [`crate::Database::restore_with`].
    pub fn restore_with(&self, from: impl Into<Store>, options: &RestoreOptions) -> Result<RestoreReport> {
        self.driver.wait(self.inner.restore_with(from.into(), options))
    }
}
