//! The data directory of a node: its lock, its format and its layout.
//!
//! ```text
//!   LOCK       locked while a process has the directory open; holds its process id
//!   FORMAT     "quorate 2\n" and "crc32 xxxxxxxx\n" over the first line; written once, before anything else
//!   state/     the local engine; in format 1 `engine/`, written by fjall
//!   log/       the Raft log (raft-engine)
//!   identity/  certificates and keys, as small files
//!   node       small file: the node's id
//!   cluster    small file: where the other nodes are
//!   cluster-version   small file: which releases may open the directory
//!   version-hold      small file: the version that waits for an upgrade to be finalized
//!   former/    state and log of an earlier node id, until the cluster has removed that id
//!   kept/      copies of journals while the node starts
//!   scratch/   spilled writes of open transactions; cleared when the node starts
//!   ballast    disk space that is given up when the disk is full
//! ```
//! A directory of format 1 is converted once, by [`DataDir::convert`]:
//!
//! ```text
//!   1  FORMAT says 2 and "converting": releases that know format 1 alone refuse it from now on
//!    2  engine/ is copied into state/, run by run; a killed start resumes where the last run ended
//!    3  FORMAT says 2; engine/ is deleted
//! ```
//! The Raft log stays as it is. Up to step 3 the disk holds the state twice.
//!
//! Small files are replaced atomically: a temporary file, fsync, rename, fsync of the directory. So after a crash a
//! file is either the old one or the new one. Each ends with the crc32 of its content, so that damage is found when it
//! is read.
//!
//! Invariant: nothing is written into a directory that is locked, foreign, newer or damaged.

use crate::engine::{EngineSettings, LsmEngine, copy};
use crate::saved_files::SavedFiles;
use crate::scratch::ScratchDirectory;
use crate::{Ballast, DiskSpace, Engine, Error, NodeId};
use std::fs::{self, File, OpenOptions, TryLockError};
use std::io::{ErrorKind, Read, Write};
use std::path::{Component, Path, PathBuf};

/// The newest format that this release reads, and the one it writes. See `FORMAT.md`.
pub const FORMAT_VERSION: u32 = 2;
/// The third line of FORMAT while the state of format 1 is being copied.
const CONVERTING_MARKER: &str = "converting\n";

const LOCK_FILE: &str = "LOCK";
const FORMAT_FILE: &str = "FORMAT";
const STATE_DIR: &str = "state";
const FORMAT1_ENGINE_DIR: &str = "engine";
const LOG_DIR: &str = "log";
const SET_ASIDE_DIR: &str = "former";
const SCRATCH_DIR: &str = "scratch";
const IDENTITY_DIR: &str = "identity";
/// The extension of temporary files; leftovers of a crash are overwritten.
pub(crate) const TEMP_FILE_EXTENSION: &str = "new";
/// Maximum bytes of a format file or a small file.
const MAX_SMALL_FILE_BYTES: u64 = 16 << 20;
const CHECKSUM_BYTES: usize = 4;

/// A data directory that this process owns until the value is dropped.
#[derive(Debug)]
pub struct DataDir {
    path: PathBuf,
    /// Whether the state is still in `engine/`, in format 1.
    is_old: bool,
    ballast: Ballast,
    /// Locked while it is open.
    _lock: File,
}

impl DataDir {
    /// Opens the data directory at `path`, and makes it one if it is missing or empty.
    ///
    /// # Errors
    /// [`Error::Locked`], [`Error::Foreign`], [`Error::Newer`] and [`Error::Damaged`] leave the directory as it is.
    pub fn open(path: impl AsRef<Path>) -> Result<DataDir, Error> {
        let path = path.as_ref();
        create_dir(path)?;
        if !path.join(FORMAT_FILE).exists() {
            check_unused(path)?;
        }
        let lock = lock(path)?;
        if !path.join(FORMAT_FILE).exists() {
            restrict_permissions(path);
            replace_file(&path.join(FORMAT_FILE), format_text(FORMAT_VERSION).as_bytes())?;
        }
        let is_old = check_format(path, &read_small(&path.join(FORMAT_FILE))?)?;
        let directory = DataDir { path: path.to_path_buf(), is_old, ballast: Ballast::find(path), _lock: lock };
        directory.release_ballast_if_needed();
        if !is_old {
            directory.remove_converted()?;
        }
        Ok(directory)
    }

    /// Deletes the ballast if the disk has less room than that, since a start writes.
    fn release_ballast_if_needed(&self) {
        let held = self.ballast.bytes();
        if held == 0 || !DiskSpace::of(&self.path).is_ok_and(|space| space.available < held) {
            return;
        }
        match self.ballast.resize(0) {
            Ok(()) => tracing::warn!(bytes = held, "the disk is full, so the ballast file is deleted"),
            Err(error) => tracing::warn!(%error, "the disk is full, and the ballast file cannot be deleted"),
        }
    }

    /// The disk space that the directory keeps for an emergency.
    pub fn ballast(&self) -> &Ballast {
        &self.ballast
    }

    /// The bytes of the files of the state and the log, and of the ballast.
    pub fn used_bytes(&self) -> u64 {
        bytes_of_files(&self.engine()) + bytes_of_files(&self.log()) + self.ballast.bytes()
    }

    /// The directory itself.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Whether [`DataDir::convert`] must run before the engine can be opened.
    pub fn needs_conversion(&self) -> bool {
        self.is_old
    }

    /// Where the local engine is; that of format 1 as long as the directory [is old](DataDir::needs_conversion).
    pub fn engine(&self) -> PathBuf {
        self.path.join(if self.is_old { FORMAT1_ENGINE_DIR } else { STATE_DIR })
    }

    /// Copies the state of `old`, the engine of format 1, into an engine of format 2. If it is interrupted, the next
    /// call resumes.
    ///
    /// # Errors
    /// Any error of the engines. The conversion can be repeated.
    pub fn convert(&mut self, old: &dyn Engine, settings: &EngineSettings) -> Result<(), Error> {
        let format = self.path.join(FORMAT_FILE);
        replace_file(&format, format!("{}{CONVERTING_MARKER}", format_text(FORMAT_VERSION)).as_bytes())?;
        copy(old, &LsmEngine::open(&self.path.join(STATE_DIR), settings)?)?;
        replace_file(&format, format_text(FORMAT_VERSION).as_bytes())?;
        self.is_old = false;
        self.remove_converted()
    }

    fn remove_converted(&self) -> Result<(), Error> {
        let old = self.path.join(FORMAT1_ENGINE_DIR);
        if !old.exists() {
            return Ok(());
        }
        fs::remove_dir_all(&old).map_err(|error| path_io_error("removing", &old, error))
    }

    /// Where the Raft log is.
    pub fn log(&self) -> PathBuf {
        self.path.join(LOG_DIR)
    }

    /// Moves state and log aside, under the former id `node`. If it is interrupted, the next call resumes.
    ///
    /// # Errors
    /// An I/O error.
    pub fn set_aside(&self, node: NodeId) -> Result<(), Error> {
        let former = self.path.join(SET_ASIDE_DIR);
        create_dir(&former)?;
        for name in [STATE_DIR, LOG_DIR] {
            let (from, to) = (self.path.join(name), former.join(format!("{node}-{name}")));
            if from.exists() {
                move_files(&from, &to)?;
            }
        }
        [&former, &self.path].into_iter().try_for_each(|path| sync_dir(path))
    }

    /// Deletes all that was [set aside](DataDir::set_aside).
    ///
    /// # Errors
    /// An I/O error.
    pub fn delete_set_aside(&self) -> Result<(), Error> {
        let former = self.path.join(SET_ASIDE_DIR);
        if former.exists() {
            fs::remove_dir_all(&former).map_err(|error| path_io_error("removing", &former, error))?;
        }
        sync_dir(&self.path)
    }

    /// Opens the space for temporary files, and removes those of an earlier process.
    ///
    /// # Errors
    /// An I/O error.
    pub fn scratch(&self) -> Result<ScratchDirectory, Error> {
        ScratchDirectory::open(self.path.join(SCRATCH_DIR))
    }

    /// Copies the files that opening the engine and the log may truncate.
    ///
    /// # Errors
    /// An I/O error.
    pub fn back_up_log_tails(&self) -> Result<SavedFiles, Error> {
        SavedFiles::copy(&self.path, &self.engine(), &self.log())
    }

    /// Where certificates and keys are.
    pub fn identity(&self) -> PathBuf {
        self.path.join(IDENTITY_DIR)
    }

    /// Reads the small file `name` (relative to the directory), or `None` if it was never written.
    pub fn load(&self, name: &str) -> Result<Option<Vec<u8>>, Error> {
        read_checked(&self.file(name)?)
    }

    /// Writes the small file `name` (relative to the directory) durably, replacing an older one as a whole. Only the
    /// owner of the process may read it.
    pub fn write_small_file(&self, name: &str, content: &[u8]) -> Result<(), Error> {
        let path = self.file(name)?;
        if let Some(parent) = path.parent() {
            create_dir(parent)?;
        }
        write_checked(&path, content)
    }

    fn file(&self, name: &str) -> Result<PathBuf, Error> {
        let name = Path::new(name);
        let inside = name.components().all(|part| matches!(part, Component::Normal(_)));
        if inside && name.file_name().is_some() {
            return Ok(self.path.join(name));
        }
        let source = std::io::Error::new(ErrorKind::InvalidInput, "not a path inside the data directory");
        Err(Error::io(name.display().to_string(), source))
    }
}

/// Moves the files of `from` into `to`. The directory itself stays: it may be a volume of its own, or a link to one.
fn move_files(from: &Path, to: &Path) -> Result<(), Error> {
    create_dir(to)?;
    for file in fs::read_dir(from).map_err(|error| path_io_error("reading", from, error))? {
        let file = file.map_err(|error| path_io_error("reading", from, error))?;
        let (old, new) = (file.path(), to.join(file.file_name()));
        let copy = || fs::copy(&old, &new).and_then(|_| File::open(&new)?.sync_all());
        let moved = match fs::rename(&old, &new) {
            Err(error) if error.kind() == ErrorKind::CrossesDevices && old.is_dir() => Ok(()),
            Err(error) if error.kind() == ErrorKind::CrossesDevices => copy().and_then(|()| fs::remove_file(&old)),
            renamed => renamed,
        };
        moved.map_err(|error| path_io_error("moving", &old, error))?;
    }
    sync_dir(to).and_then(|()| sync_dir(from))
}

/// The bytes of the files in `directory`, as far as they can be listed.
pub(crate) fn bytes_of_files(directory: &Path) -> u64 {
    let files = fs::read_dir(directory).into_iter().flatten();
    files.filter_map(|file| Some(file.ok()?.metadata().ok()?.len())).sum()
}

/// Makes renames and new files in `path` durable.
pub fn sync_dir(path: &Path) -> Result<(), Error> {
    File::open(path).and_then(|dir| dir.sync_all()).map_err(|error| path_io_error("syncing", path, error))
}

/// The content of a small file that [`write_checked`] wrote, or `None` if there is none.
pub fn read_checked(path: &Path) -> Result<Option<Vec<u8>>, Error> {
    if !path.exists() {
        return Ok(None);
    }
    let mut bytes = read_small(path)?;
    let damaged = || Error::Damaged(format!("{} does not match its checksum", path.display()));
    let (content, checksum) = bytes.split_last_chunk::<CHECKSUM_BYTES>().ok_or_else(damaged)?;
    if crc32fast::hash(content) != u32::from_le_bytes(*checksum) {
        return Err(damaged());
    }
    bytes.truncate(bytes.len() - CHECKSUM_BYTES);
    Ok(Some(bytes))
}

/// Writes a small file with its checksum durably, replacing an older one as a whole.
pub fn write_checked(path: &Path, content: &[u8]) -> Result<(), Error> {
    let mut bytes = Vec::with_capacity(content.len() + CHECKSUM_BYTES);
    bytes.extend_from_slice(content);
    bytes.extend_from_slice(&crc32fast::hash(content).to_le_bytes());
    replace_file(path, &bytes)
}

/// Without a format file the directory must be new: empty but for a configuration file, or left by a crash between the first two files.
fn check_unused(path: &Path) -> Result<(), Error> {
    let leftovers = [
        LOCK_FILE.to_owned(),
        format!("{FORMAT_FILE}.{TEMP_FILE_EXTENSION}"),
        "lost+found".to_owned(),
        ".DS_Store".to_owned(),
        "quorate.toml".to_owned(),
    ];
    for file in fs::read_dir(path).map_err(|error| path_io_error("reading", path, error))? {
        let name = file.map_err(|error| path_io_error("reading", path, error))?.file_name();
        if [FORMAT1_ENGINE_DIR, STATE_DIR, LOG_DIR].iter().any(|ours| name == **ours) && path.join(LOCK_FILE).exists() {
            return Err(Error::Damaged(format!("{} lacks its {FORMAT_FILE} file", path.display())));
        }
        if !leftovers.iter().any(|ours| name == **ours) {
            return Err(Error::Foreign { dir: path.to_path_buf() });
        }
    }
    Ok(())
}

/// Locks `dir` against other processes until the returned file is closed.
pub(crate) fn lock(dir: &Path) -> Result<File, Error> {
    let path = dir.join(LOCK_FILE);
    let open = OpenOptions::new().read(true).write(true).create(true).truncate(false).open(&path);
    let mut file = open.map_err(|error| path_io_error("opening", &path, error))?;
    match file.try_lock() {
        Ok(()) => {}
        Err(TryLockError::WouldBlock) => {
            let mut owner = String::new();
            let read = (&mut file).take(20).read_to_string(&mut owner);
            let pid = read.ok().and_then(|_| owner.trim().parse().ok()).unwrap_or(0);
            return Err(Error::Locked { dir: dir.to_path_buf(), pid });
        }
        Err(TryLockError::Error(error)) => return Err(path_io_error("locking", &path, error)),
    }
    let write = |mut file: &File| {
        file.set_len(0)?;
        file.write_all(format!("{}\n", std::process::id()).as_bytes())
    };
    match write(&file) {
        // The id serves only the message of a second process, and a full disk must not keep this one from making room.
        Err(error) if error.kind() != ErrorKind::StorageFull => Err(path_io_error("writing", &path, error)),
        _ => Ok(file),
    }
}

fn format_text(version: u32) -> String {
    let line = format!("quorate {version}\n");
    format!("{line}crc32 {:08x}\n", crc32fast::hash(line.as_bytes()))
}

/// Checks the format file, and returns whether the state is still in format 1. Newer formats keep the first two lines
/// and may add their own.
fn check_format(dir: &Path, bytes: &[u8]) -> Result<bool, Error> {
    let damaged = || Error::Damaged(format!("{} is not a format file", dir.join(FORMAT_FILE).display()));
    let text = std::str::from_utf8(bytes).map_err(|_| damaged())?;
    let version = text.lines().next().and_then(|line| line.strip_prefix("quorate ")).ok_or_else(damaged)?;
    let found = version.parse::<u32>().map_err(|_| damaged())?;
    if !text.starts_with(&format_text(found)) || found == 0 {
        return Err(damaged());
    }
    if found > FORMAT_VERSION {
        return Err(Error::Newer { dir: dir.to_path_buf(), found, known: FORMAT_VERSION });
    }
    match &text[format_text(found).len()..] {
        "" => Ok(found < FORMAT_VERSION),
        CONVERTING_MARKER if found == FORMAT_VERSION => Ok(true),
        _ => Err(damaged()),
    }
}

/// Other users of this machine must not read the rows or the cluster's keys.
fn restrict_permissions(path: &Path) {
    #[cfg(unix)]
    if let Err(error) = fs::set_permissions(path, std::os::unix::fs::PermissionsExt::from_mode(0o700)) {
        tracing::warn!(%error, "others may be able to read {}", path.display());
    }
    #[cfg(not(unix))]
    let _ = path;
}

fn create_dir(path: &Path) -> Result<(), Error> {
    if path.is_dir() {
        return Ok(());
    }
    fs::create_dir_all(path).map_err(|error| path_io_error("creating", path, error))?;
    match parent_of(path) {
        Some(parent) if parent.is_dir() => sync_dir(parent),
        _ => Ok(()),
    }
}

/// The directory that holds `path`. [`Path::parent`] gives an empty path for a bare name, which cannot be opened.
fn parent_of(path: &Path) -> Option<&Path> {
    path.parent().map(|parent| if parent.as_os_str().is_empty() { Path::new(".") } else { parent })
}

fn read_small(path: &Path) -> Result<Vec<u8>, Error> {
    let mut bytes = Vec::new();
    let read = File::open(path).and_then(|file| file.take(MAX_SMALL_FILE_BYTES + 1).read_to_end(&mut bytes));
    read.map_err(|error| path_io_error("reading", path, error))?;
    if bytes.len() as u64 > MAX_SMALL_FILE_BYTES {
        return Err(Error::Damaged(format!("{} is too large", path.display())));
    }
    Ok(bytes)
}

/// Replaces `path` durably by a file with these bytes; a crash leaves the old one or the new one.
pub(crate) fn replace_file(path: &Path, bytes: &[u8]) -> Result<(), Error> {
    let mut temporary = path.as_os_str().to_owned();
    temporary.push(format!(".{TEMP_FILE_EXTENSION}"));
    let temporary = PathBuf::from(temporary);
    let write = || {
        let mut options = OpenOptions::new();
        options.write(true).create(true).truncate(true);
        #[cfg(unix)]
        std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
        let mut file = options.open(&temporary)?;
        file.write_all(bytes)?;
        file.sync_all()?;
        fs::rename(&temporary, path)
    };
    write().map_err(|error| path_io_error("writing", path, error))?;
    parent_of(path).map_or(Ok(()), sync_dir)
}

fn path_io_error(doing: &str, path: &Path, error: std::io::Error) -> Error {
    Error::io(format!("{doing} {}", path.display()), error)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::DiskEngine;
    use crate::{Keyspace, Op, Span};

    fn content(dir: &Path) -> Vec<(PathBuf, Vec<u8>)> {
        let paths = fs::read_dir(dir).unwrap().map(|file| file.unwrap().path());
        let mut files: Vec<_> = paths.map(|path| (path.clone(), fs::read(path).unwrap_or_default())).collect();
        files.sort_unstable();
        files
    }

    #[test]
    fn a_new_directory_is_made_locked_and_found_again() {
        let base = tempfile::tempdir().unwrap();
        let path = base.path().join("a/b");
        let dir = DataDir::open(&path).unwrap();
        assert_eq!(fs::read_to_string(path.join("FORMAT")).unwrap(), format_text(2));
        #[cfg(unix)]
        assert_eq!(
            std::os::unix::fs::PermissionsExt::mode(&fs::metadata(&path).unwrap().permissions()) & 0o777,
            0o700,
            "nobody else may read it"
        );
        let second = DataDir::open(&path);
        assert!(matches!(second, Err(Error::Locked { pid, .. }) if pid == std::process::id()), "{second:?}");
        assert_eq!((dir.engine(), dir.log()), (path.join("state"), path.join("log")));
        drop(dir);
        DataDir::open(&path).unwrap();
    }

    /// Every state in which a kill can leave the directory while it is converted.
    #[test]
    fn format_1_is_converted_wherever_it_was_interrupted() {
        let settings = EngineSettings { cache_bytes: 1 << 20, memtable_bytes: 1 << 20, ..EngineSettings::default() };
        let put = |i: u32| Op::Put { keyspace: Keyspace::Data, key: i.to_be_bytes().into(), value: vec![7; 9] };
        let all = Span::new([], [0xff]);
        let interrupted = format!("{}converting\n", format_text(2));
        for (format, copied, ends) in [
            (format_text(1), 0, false),
            (interrupted.clone(), 0, false),
            (interrupted, 300, false),
            (format_text(2), 500, true),
        ] {
            let dir = tempfile::tempdir().unwrap();
            let path = dir.path();
            fs::write(path.join("FORMAT"), format).unwrap();
            let old = DiskEngine::open(&path.join("engine"), &settings).unwrap();
            old.write((0..500).map(put).collect()).unwrap();
            if copied > 0 {
                let new = LsmEngine::open(&path.join("state"), &settings).unwrap();
                new.ingest(&mut std::iter::once(Ok((0..copied).map(put).collect()))).unwrap();
            }
            let pairs = |engine: &dyn Engine| engine.scan(Keyspace::Data, &all).collect::<Result<Vec<_>, _>>().unwrap();
            let expected = pairs(&old);
            let mut opened = DataDir::open(path).unwrap();
            assert_eq!(opened.needs_conversion(), !ends);
            if opened.needs_conversion() {
                opened.convert(&old, &settings).unwrap();
            }
            assert_eq!(fs::read_to_string(path.join("FORMAT")).unwrap(), format_text(2));
            assert!(!path.join("engine").exists());
            let new = LsmEngine::open(&opened.engine(), &settings).unwrap();
            assert_eq!(expected.len(), 500);
            assert_eq!(pairs(&new), expected);
        }
    }

    #[test]
    fn a_crash_while_it_is_made_does_no_harm() {
        let dir = tempfile::tempdir().unwrap();
        fs::write(dir.path().join("LOCK"), "1\n").unwrap();
        fs::write(dir.path().join("FORMAT.new"), "quo").unwrap();
        DataDir::open(dir.path()).unwrap();
    }

    #[test]
    fn a_folder_that_finder_has_shown_is_still_new() {
        let dir = tempfile::tempdir().unwrap();
        fs::write(dir.path().join(".DS_Store"), "view").unwrap();
        DataDir::open(dir.path()).unwrap();
    }

    #[test]
    fn a_bare_name_lies_in_the_working_directory() {
        assert_eq!(parent_of(Path::new("data")), Some(Path::new(".")));
        assert_eq!(parent_of(Path::new("a/data")), Some(Path::new("a")));
    }

    #[test]
    fn foreign_newer_and_damaged_directories_are_refused_untouched() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path();
        fs::write(path.join("letter.txt"), "dear").unwrap();
        let before = content(path);
        assert!(matches!(DataDir::open(path), Err(Error::Foreign { .. })));
        assert_eq!(content(path), before);
        fs::remove_file(path.join("letter.txt")).unwrap();

        fs::write(path.join("LOCK"), format!("{}\n", std::process::id())).unwrap();
        let newer = format!("{}more lines of the future\n", format_text(3));
        fs::write(path.join("FORMAT"), newer).unwrap();
        let before = content(path);
        assert!(matches!(DataDir::open(path), Err(Error::Newer { found: 3, known: 2, .. })));
        assert_eq!(content(path), before);

        let good = format_text(1).into_bytes();
        for at in 0..good.len() {
            let mut flipped = good.clone();
            flipped[at] ^= 0x08;
            fs::write(path.join("FORMAT"), flipped).unwrap();
            let before = content(path);
            assert!(matches!(DataDir::open(path), Err(Error::Damaged(_))), "byte {at}");
            assert_eq!(content(path), before);
        }
        fs::remove_file(path.join("FORMAT")).unwrap();
        fs::create_dir(path.join("engine")).unwrap();
        assert!(matches!(DataDir::open(path), Err(Error::Damaged(_))));
    }

    #[test]
    fn small_files_are_replaced_whole_and_checked() {
        let base = tempfile::tempdir().unwrap();
        let dir = DataDir::open(base.path().join("data")).unwrap();
        assert_eq!(dir.load("identity/node.key").unwrap(), None);
        dir.write_small_file("identity/node.key", b"first").unwrap();
        dir.write_small_file("identity/node.key", b"second").unwrap();
        assert_eq!(dir.load("identity/node.key").unwrap().as_deref(), Some(&b"second"[..]));
        let path = dir.identity().join("node.key");
        let good = fs::read(&path).unwrap();
        for at in 0..good.len() {
            let mut flipped = good.clone();
            flipped[at] ^= 1;
            fs::write(&path, flipped).unwrap();
            assert!(matches!(dir.load("identity/node.key"), Err(Error::Damaged(_))), "byte {at}");
        }
        fs::write(&path, b"abc").unwrap();
        assert!(matches!(dir.load("identity/node.key"), Err(Error::Damaged(_))));
        for outside in ["", "../x", "/etc/x", "identity/../../x", "."] {
            assert!(matches!(dir.write_small_file(outside, b"x"), Err(Error::Io { .. })), "{outside}");
        }
    }
}
