//! The TARGET argument of a command: memory, a directory or a server.

use quorate_pgclient::is_conninfo;
use std::path::{Path, PathBuf};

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
}

/// Whether the text is a connection URL.
pub fn is_url(text: &str) -> bool {
    text.starts_with("postgres://") || text.starts_with("postgresql://")
}
