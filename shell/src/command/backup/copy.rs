//! The shell's `.backup`, and its `.save`, which is a backup and a restore into a new data directory.

use super::super::local::with_cleanup_on_failure;
use super::super::target::OpenedTarget;
use super::super::{CommandContext, units::pluralize};
use super::statement::{StatementBuilder, first_row_field, first_row_number};
use crate::client::{Connector, RowCollector, TargetAddress};
use crate::exit::{ExitStatus, Failure};
use quorate::backup::{BackupOptions, RelayClient, RestoreOptions, Store};
use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use tokio::runtime::Runtime;

/// An open target whose data is copied.
pub(in crate::command) struct CopySource<'a> {
    pub context: &'a CommandContext,
    pub runtime: &'a Runtime,
    pub connector: &'a dyn Connector,
    /// Whether its node is another process, which reaches the directories of this one through a relay.
    pub is_remote: bool,
}

impl CopySource<'_> {
    /// Adds a backup to the store in `directory`, and returns a report.
    pub(in crate::command) fn back_up(&self, directory: &Path) -> Result<String, Failure> {
        let rows = with_cleanup_on_failure(&TargetAddress::Directory(directory.into()), || self.run_backup(directory))?;
        let kind = first_row_field(&rows, "kind");
        let directory = directory.display();
        Ok(format!("The {kind} backup is in {directory}. To restore it: quorate restore {directory} DIR"))
    }

    /// Makes `directory` a data directory with a copy of everything, and returns a report.
    pub(in crate::command) fn save(&self, directory: &Path) -> Result<String, Failure> {
        let is_empty = fs::read_dir(directory).is_ok_and(|mut entries| entries.next().is_none());
        if directory.symlink_metadata().is_ok() && !is_empty {
            return Err(Failure::new(ExitStatus::Directory, format!("{} exists already", directory.display()))
                .with_hint(".save overwrites nothing. Name a new or empty directory."));
        }
        let store = tempfile::Builder::new().prefix("quorate-").permissions(Permissions::from_mode(0o700)).tempdir()?;
        let sql =
            RestoreOptions::default().sql(&store.path().into()).map_err(|error| Failure::from_usage_error(&error))?;
        let restore = StatementBuilder { label: "save", sql, database: None, relay: None };
        let address = TargetAddress::Directory(directory.into());
        let rows = with_cleanup_on_failure(&address, || {
            let copy = OpenedTarget::open(self.runtime, &address)?;
            let restored = self
                .run_backup(store.path())
                .and_then(|_| Ok(self.runtime.block_on(restore.run(self.context, copy.connector.as_ref()))?));
            let closed = copy.close(self.runtime);
            restored.and_then(|rows| closed.map(|()| rows))
        })?;
        let count = |column, noun| pluralize(first_row_number(&rows, column), noun);
        let (tables, rows, directory) = (count("tables", "table"), count("rows", "row"), directory.display());
        Ok(format!("Saved {tables} with {rows} in {directory}.\nLater changes do not go there, unless you .open it."))
    }

    fn run_backup(&self, directory: &Path) -> Result<RowCollector, Failure> {
        let directory = std::path::absolute(directory)?;
        let relay = self.is_remote.then(|| RelayClient::new(directory.clone(), true));
        let store = relay.as_ref().map_or_else(|| directory.as_path().into(), |relay| Store::new(relay.url()));
        let backup =
            StatementBuilder { label: "backup", sql: BackupOptions::default().sql(&store), database: None, relay };
        Ok(self.runtime.block_on(backup.run(self.context, self.connector))?)
    }
}
