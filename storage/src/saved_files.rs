//! Backup copies of the files that opening may truncate, kept until the truncation is known to be right.
//!
//! ```text
//!   SavedFiles::copy ─► fjall cuts a journal, raft-engine its newest file, at a broken batch ─► engine and log agree?
//!                                                                   yes: discard the copies    no: put them back
//! ```
//! After a crash the truncation removes only the batch that was being written. But a damaged byte looks the same to
//! both libraries, and the batches after it were complete. Only comparing engine and log reveals that, and by then the
//! bytes are gone. A refused directory must be left as it was found.
//!
//! A log file that is intact up to its end, as after a clean close, is not cut. Its length is enough to take appends back.
//!
//! The copies are not fsynced: they outlive neither the process nor its start.

use crate::Error;
use quorate_sort::IndirectSort;
use std::fs;
use std::path::{Path, PathBuf};

/// Where the copies are, inside the data directory; leftovers of a start that died are removed by the next.
const BACKUP_COPIES_DIR: &str = "kept";

/// Copies of files; dropping this restores them.
#[derive(Debug)]
pub struct SavedFiles {
    copies: PathBuf,
    originals: Vec<PathBuf>,
    /// The newest log file and its length, if it needs no copy.
    intact: Option<(PathBuf, u64)>,
}

impl SavedFiles {
    /// Copies the journals below `engine` and the newest file of `log`, if there are any. A disk without room for
    /// copies does not keep a node from starting.
    pub(crate) fn copy(directory: &Path, engine: &Path, log: &Path) -> Result<SavedFiles, Error> {
        let copies = directory.join(BACKUP_COPIES_DIR);
        let io = |error| Error::io(format!("copying journals to {}", copies.display()), error);
        if copies.exists() {
            fs::remove_dir_all(&copies).map_err(io)?;
        }
        let mut originals = files(engine, "jnl");
        let newest = files(log, "raftlog").pop();
        let intact = newest.clone().zip(crate::log::intact_length(log));
        originals.extend(newest.filter(|_| intact.is_none()));
        let mut kept = SavedFiles { copies: copies.clone(), originals: Vec::new(), intact };
        if originals.is_empty() {
            return Ok(kept);
        }
        let copied = fs::create_dir(&copies).and_then(|()| {
            originals.iter().try_for_each(|file| fs::copy(file, backup_path(&copies, file)).map(|_| ()))
        });
        match copied.map_err(io) {
            Ok(()) => kept.originals = originals,
            Err(error @ Error::DiskFull(_)) => {
                tracing::warn!(%error, "starting without copies of the journals");
                // The part that was copied has taken the last free bytes.
                fs::remove_dir_all(&copies).ok();
            }
            Err(error) => return Err(error),
        }
        Ok(kept)
    }

    /// Drops the copies without restoring them, because any truncation was right.
    pub fn discard_copies(mut self) {
        self.originals.clear();
        self.intact = None;
    }
}

impl Drop for SavedFiles {
    fn drop(&mut self) {
        if let Some((file, length)) = &self.intact
            && let Err(error) = cut_to(file, *length)
        {
            tracing::error!(%error, file = %file.display(), "the file cannot be put back as it was");
        }
        for file in &self.originals {
            let copy = backup_path(&self.copies, file);
            // Sync the copy first: the file that it replaces was durable.
            let synced = fs::File::open(&copy).and_then(|copy| copy.sync_all());
            if let Err(error) = synced.and_then(|()| fs::rename(&copy, file)) {
                tracing::error!(%error, file = %file.display(), "the file cannot be put back as it was");
            }
        }
        match fs::remove_dir_all(&self.copies) {
            Err(error) if error.kind() != std::io::ErrorKind::NotFound => {
                tracing::warn!(%error, "cannot remove {}", self.copies.display());
            }
            _ => {}
        }
    }
}

/// Takes back whatever was appended to a file of this length.
fn cut_to(path: &Path, length: u64) -> std::io::Result<()> {
    if fs::metadata(path)?.len() <= length {
        return Ok(());
    }
    let file = fs::File::options().write(true).open(path)?;
    file.set_len(length)?;
    file.sync_all()
}

fn backup_path(copies: &Path, file: &Path) -> PathBuf {
    copies.join(file.file_name().unwrap_or_default())
}

/// The files of `directory` with this extension, by name.
fn files(directory: &Path, extension: &str) -> Vec<PathBuf> {
    let entries = fs::read_dir(directory).into_iter().flatten().flatten().map(|entry| entry.path());
    let mut files: Vec<PathBuf> = entries.filter(|path| path.extension().is_some_and(|end| end == extension)).collect();
    files.indirect_sort();
    files
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::LogStore;
    use crate::log::{DiskLog, LogBatch, LogSettings};

    #[test]
    fn a_log_is_copied_only_after_a_crash() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("log");
        let save = || SavedFiles::copy(dir.path(), &dir.path().join("state"), &path).unwrap();
        let has_copies = || dir.path().join(BACKUP_COPIES_DIR).exists();
        let grant = |bound| {
            let log = DiskLog::open(&path, &LogSettings::default()).unwrap();
            log.append(LogBatch { granted: Some(bound), ..LogBatch::default() }, true).unwrap();
        };
        grant(1);
        let file = files(&path, "raftlog").pop().unwrap();
        let closed = fs::read(&file).unwrap();

        let kept = save();
        assert!(!has_copies());
        grant(2);
        drop(kept);
        assert_eq!(fs::read(&file).unwrap(), closed);

        fs::write(&file, &closed[..closed.len() - 1]).unwrap();
        let _kept = save();
        assert!(has_copies());
    }

    #[test]
    fn a_cut_is_undone_unless_it_was_right() {
        let dir = tempfile::tempdir().unwrap();
        let (engine, log) = (dir.path().join("engine"), dir.path().join("log"));
        fs::create_dir(&engine).unwrap();
        fs::create_dir(&log).unwrap();
        let (journal, newest) = (engine.join("3.jnl"), log.join("0000000000000012.raftlog"));
        fs::write(&journal, b"journal").unwrap();
        fs::write(log.join("0000000000000011.raftlog"), b"older").unwrap();
        fs::write(&newest, b"newest").unwrap();
        let read = |path: &Path| fs::read(path).unwrap();
        let cut = || {
            fs::write(&journal, b"jour").unwrap();
            fs::write(&newest, b"").unwrap();
        };

        let kept = SavedFiles::copy(dir.path(), &engine, &log).unwrap();
        cut();
        drop(kept);
        assert_eq!((read(&journal), read(&newest)), (b"journal".to_vec(), b"newest".to_vec()));

        let kept = SavedFiles::copy(dir.path(), &engine, &log).unwrap();
        cut();
        kept.discard_copies();
        assert_eq!((read(&journal), read(&newest)), (b"jour".to_vec(), Vec::new()));
        assert!(!dir.path().join(BACKUP_COPIES_DIR).exists());
    }
}
