//! What a TARGET of the command line means.

use super::conninfo::is_conninfo;
use std::path::{Path, PathBuf};

/// Where the database is.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Address {
    /// In this process, gone when it ends.
    Memory,
    /// A data directory.
    Directory(PathBuf),
    /// A server, by a URL or by `keyword=value` pairs.
    Url(String),
}

impl Address {
    /// Reads a target; none means memory. A directory that exists is one, whatever its name.
    pub fn parse(target: Option<&str>) -> Address {
        match target {
            None => Address::Memory,
            Some(url) if is_conninfo(url) && !Path::new(url).is_dir() => Address::Url(url.to_owned()),
            Some(directory) => Address::Directory(directory.into()),
        }
    }
}

/// Whether the text is a connection URL.
pub fn is_url(text: &str) -> bool {
    text.starts_with("postgres://") || text.starts_with("postgresql://")
}
