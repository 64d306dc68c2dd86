//! Checks the path of a data directory before anything is created there.

use crate::error::{Error, ErrorKind, Result};
use crate::node::options::Storage;
use std::path::Path;

/// The storage with an absolute path, so that the program may change its working directory later.
pub(super) fn resolve(storage: Storage) -> Result<Storage> {
    let Storage::Directory(path) = storage else { return Ok(storage) };
    if !path.is_dir() {
        refuse_other_meaning(&path)?;
    }
    std::path::absolute(&path).map(Storage::Directory).map_err(|error| {
        Error::of_kind(ErrorKind::Io, format!("cannot find {}: {error}", path.display())).with_source(error)
    })
}

/// Refuses the names that other databases take in place of a path. No message repeats a URL, which may hold a password.
fn refuse_other_meaning(path: &Path) -> Result<()> {
    let text = path.to_string_lossy().to_ascii_lowercase();
    // One letter before a colon is a drive.
    let is_scheme = |word: &str| word.len() > 1 && word.chars().all(|c| c.is_ascii_alphanumeric() || c == '+');
    let is_url = text.split_once("://").is_some_and(|(scheme, _)| is_scheme(scheme));
    let starts_with = |prefixes: &[&str]| prefixes.iter().any(|prefix| text.starts_with(prefix));
    let (message, hint) = if text.is_empty() {
        ("the path of the data directory is empty", "Name a directory, or use Database::in_memory.")
    } else if starts_with(&[":memory:", "sqlite::memory:", "sqlite://:memory:", "file::memory:"]) {
        ("\":memory:\" is not a directory", "Use Database::in_memory for a database in memory.")
    } else if starts_with(&["sqlite:", "file:"]) {
        ("a URL is not a directory", "Give the plain path of a directory, without the scheme.")
    } else if is_url || starts_with(&["postgres:", "postgresql:", "host=", "dbname="]) {
        let hint = "Give the path of a directory. To connect to a server, use a PostgreSQL client.";
        ("a connection string is not a directory", hint)
    } else {
        return Ok(());
    };
    Err(Error::of_kind(ErrorKind::Config, message).with_hint(hint))
}
