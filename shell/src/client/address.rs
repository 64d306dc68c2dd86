//! The TARGET argument of a command: memory, a directory or a server.

use super::{Connector, SqlError};
use quorate_pgclient::is_conninfo;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// Where the database is.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TargetAddress {
    /// In this process, gone when it ends.
    Memory,
    /// A data directory.
    Directory(PathBuf),
    /// A server, by a URL or by `keyword=value` pairs.
    Url(String),
}

impl TargetAddress {
    /// Parses a target; `None` means memory. An existing directory is a directory, even if its name looks like a URL.
    pub fn parse(target: Option<&str>) -> TargetAddress {
        match target {
            None => TargetAddress::Memory,
            Some(url) if is_conninfo(url) && !Path::new(url).is_dir() => TargetAddress::Url(url.to_owned()),
            Some(directory) => TargetAddress::Directory(directory.into()),
        }
    }

    /// Parses a target of the shell, for which `:memory:` means memory as it does for SQLite. Other commands do not
    /// accept that name, since they would fill a database that is lost when they end.
    pub(crate) fn parse_for_shell(target: &str) -> TargetAddress {
        TargetAddress::parse(Some(target).filter(|target| *target != ":memory:" || Path::new(target).is_dir()))
    }
}

/// Starts a session on a target that has just been opened.
type SessionStarter<'a> = &'a mut dyn FnMut(Arc<dyn Connector>) -> Result<(), SqlError>;

/// The work on a shell's target that its command does for it. Each method returns a report for the user.
pub(crate) trait TargetControl: Send + Sync {
    /// Opens another target, and closes the present one once `start_session` has succeeded.
    fn open(&self, address: &TargetAddress, start_session: SessionStarter<'_>) -> Result<String, SqlError>;
    /// Copies all databases into a new data directory.
    fn save(&self, directory: &Path) -> Result<String, SqlError>;
    /// Adds a backup to the store in a directory.
    fn back_up(&self, directory: &Path) -> Result<String, SqlError>;
    /// Whether the data is lost when the target is closed.
    fn is_temporary(&self) -> bool;
}

/// Whether the text is a connection URL.
pub fn is_url(text: &str) -> bool {
    text.starts_with("postgres://") || text.starts_with("postgresql://")
}
