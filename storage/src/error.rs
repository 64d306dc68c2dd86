//! Storage errors, by what the caller does next.

use crate::RangeId;
use std::path::PathBuf;
use std::sync::Arc;

/// Why storage failed. Everything but [`Error::Locked`], [`Error::Foreign`], [`Error::Newer`], [`Error::Outdated`] and
/// [`Error::DamagedTable`] stops the node: a failed write, a torn record or a checksum mismatch is never retried or skipped.
#[derive(Clone, Debug, thiserror::Error)]
pub enum Error {
    /// Another process has the directory open: stop it, or connect to it.
    #[error("data directory {} is in use{}", dir.display(), if *pid == 0 { String::new() } else { format!(" by process {pid}") })]
    Locked {
        /// The directory.
        dir: PathBuf,
        /// The id of that process; 0 if it could not be read.
        pid: u32,
    },
    /// The directory holds unrelated files: choose another one.
    #[error("{} is not empty and holds no Quorate data", dir.display())]
    Foreign {
        /// The directory.
        dir: PathBuf,
    },
    /// Written by a newer release: use that release.
    #[error("data directory {} has format {found}; this release reads up to {known}", dir.display())]
    Newer {
        /// The directory.
        dir: PathBuf,
        /// The version found.
        found: u32,
        /// The newest version that this release reads.
        known: u32,
    },
    /// The node's cluster has reached a version that this release does not know: use the release of the other nodes.
    #[error("the cluster of this node has come to version {found}; this release knows version {known} at most")]
    Outdated {
        /// The version that the cluster requires.
        found: u16,
        /// The newest version that this release knows.
        known: u16,
    },
    /// The cluster has begun a new epoch without this node: let its machine join with a new directory.
    #[error("the cluster was recovered without this node, whose data is of an earlier epoch")]
    Superseded,
    /// The node has lost data that it acknowledged: start it again, and it joins its cluster under a new id.
    #[error("this node has lost data that it had acknowledged: {0}")]
    Forgotten(String),
    /// The cluster has continued without data that this node holds: keep its directory.
    #[error("the data of this node and of its cluster have diverged: {0}")]
    Diverged(String),
    /// Bytes on disk are not what was written: restore this node from its peers.
    #[error("data on disk is damaged: {0}")]
    Damaged(String),
    /// A block of a range's data is corrupt: let another replica serve. The engine lists the table in
    /// [`Engine::damage`](crate::Engine::damage), and keeps working.
    #[error("data on disk is damaged: {0}")]
    DamagedTable(String),
    /// The disk has no room: free some, then restart; nothing acknowledged is lost.
    #[error("disk full on {0}")]
    DiskFull(String),
    /// The disk refused: the node stops.
    #[error("input/output error on {what}: {source}")]
    Io {
        /// The operation that failed, with the path.
        what: String,
        /// The cause.
        source: Arc<std::io::Error>,
    },
    /// Entries that were asked for are not in the log (truncated, or lost).
    #[error("log of {range} does not hold entries {low}..{high}")]
    LogGap {
        /// The range whose log was read.
        range: RangeId,
        /// First entry asked for.
        low: u64,
        /// First entry after those asked for.
        high: u64,
    },
    /// An earlier failure stopped this store; the first failure's text is kept.
    #[error("the store stopped: {0}")]
    Poisoned(String),
}

impl Error {
    /// Wraps an I/O error, distinguishing a full disk from other failures.
    pub fn io(what: impl Into<String>, source: std::io::Error) -> Error {
        if source.kind() == std::io::ErrorKind::StorageFull || source.raw_os_error() == Some(28) {
            Error::DiskFull(what.into())
        } else {
            Error::Io { what: what.into(), source: Arc::new(source) }
        }
    }

    /// The error of every write after this failure. A full disk and damage keep their kind, which tells the operator what
    /// to do: the writer that stops the node is often not the background thread that failed first.
    pub(crate) fn to_sticky_error(&self) -> Error {
        match self {
            Error::DiskFull(_) | Error::Damaged(_) | Error::Poisoned(_) => self.clone(),
            other => Error::Poisoned(other.to_string()),
        }
    }
}

/// Converts a failure of the disk to which a large transaction spills its writes.
impl From<Error> for quorate_base::Error {
    fn from(error: Error) -> quorate_base::Error {
        match error {
            Error::DiskFull(_) => quorate_base::Error::DiskFull(error.to_string()),
            _ => quorate_base::Error::Stopped(error.to_string()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::io::ErrorKind;

    #[test]
    fn a_full_disk_stays_the_reason() {
        assert!(matches!(Error::io("a table", ErrorKind::StorageFull.into()).to_sticky_error(), Error::DiskFull(_)));
        assert!(matches!(Error::io("a table", ErrorKind::BrokenPipe.into()).to_sticky_error(), Error::Poisoned(_)));
    }
}
