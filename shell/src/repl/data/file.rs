//! A data file that can be read several times, with its progress on a terminal. A pipe is spooled to a file first.

use crate::client::SqlError;
use crate::render::sanitize_message;
use crate::repl::keyboard::InterruptListener;
use crate::repl::shell::Shell;
use crate::repl::source::LineSource;
use std::fs::{File, Metadata};
use std::io::{self, IsTerminal as _, Read, Write};
use std::os::fd::AsFd as _;
use std::os::unix::fs::{FileExt as _, FileTypeExt as _, MetadataExt as _};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::oneshot;
use tokio::time::Instant;

/// Time after which the progress appears, and interval at which it is redrawn.
const PROGRESS_INTERVAL: Duration = Duration::from_millis(400);
const SPOOL_BUFFER_BYTES: usize = 64 << 10;

/// An open file. It keeps the length that it had when it was opened, so that every pass sees the same rows.
#[derive(Clone)]
pub(super) struct DataFile {
    pub(super) name: String,
    file: Arc<File>,
    length: u64,
    /// The version of a regular file; `None` for a pipe, which cannot be read again.
    pub(super) version: Option<FileVersion>,
    shows_progress: bool,
}

/// Device, inode, size, and the time of the last change.
pub(super) type FileVersion = (u64, u64, u64, i64, i64);

fn version_of(metadata: &Metadata) -> FileVersion {
    (metadata.dev(), metadata.ino(), metadata.len(), metadata.ctime(), metadata.ctime_nsec())
}

pub(super) fn is_standard_input(path: &Path) -> bool {
    ["-", "/dev/stdin", "/dev/fd/0"].iter().any(|name| path.as_os_str() == *name)
}

/// The name of a file without its directory, and the extension that tells its format, without `.gz`.
pub(super) fn stem_and_extension(path: &str) -> (String, String) {
    let name = path.rsplit('/').next().unwrap_or_default().to_lowercase();
    let name = name.strip_suffix(".gz").unwrap_or(&name);
    let (stem, extension) = name.rsplit_once('.').filter(|(stem, _)| !stem.is_empty()).unwrap_or((name, ""));
    (stem.to_owned(), extension.to_owned())
}

impl DataFile {
    /// The first bytes of a regular file.
    pub(super) fn open_start(path: &Path, max_bytes: u64) -> Option<DataFile> {
        let length = path.metadata().ok().filter(Metadata::is_file)?.len().min(max_bytes);
        let file = Arc::new(File::open(path).ok()?);
        Some(DataFile { name: path.display().to_string(), file, length, version: None, shows_progress: false })
    }

    /// The file from its start. With an `activity`, such as "loading", a terminal shows the progress.
    pub(super) fn read(&self, activity: Option<&'static str>) -> LineSource {
        let progress = activity.filter(|_| self.shows_progress).map(|activity| Progress::new(activity, &self.name));
        LineSource::new(&self.name, FileReader { data: self.clone(), position: 0, progress })
    }
}

impl Shell {
    pub(in crate::repl) fn shows_file_progress(&self) -> bool {
        self.terminal.stderr && !self.options.quiet
    }

    /// Opens a file, or reads a pipe to its end.
    pub(super) fn open_data_file(&mut self, path: &Path) -> Result<DataFile, SqlError> {
        let is_stdin = is_standard_input(path);
        let name = if is_stdin { "standard input".to_owned() } else { path.display().to_string() };
        if is_stdin && self.script_is_piped {
            let error = SqlError::usage_error("standard input holds the statements, so it has no data");
            return Err(error.with_hint("Pass the statements with -e or -f."));
        }
        let failed = |error: io::Error| SqlError::io_action_error("open", &name, &error);
        let shows_progress = self.shows_file_progress();

        // The files of /proc claim to be empty.
        let is_regular = !is_stdin && path.metadata().map(|it| it.is_file() && it.len() > 0).map_err(failed)?;
        let file = if is_regular {
            File::open(path)
        } else {
            // A thread reads the pipe, because a read that waits does not notice ^C.
            let (done, spooled) = oneshot::channel();
            let (path, progress) = (path.to_owned(), shows_progress.then(|| Progress::new("reading", &name)));
            let mut keyboard = InterruptListener::new(&self.runtime)?;
            let work = move || {
                let file = spool(path, progress, &done);
                drop(done.send(file));
            };
            #[expect(clippy::disallowed_methods, reason = "at its end, the runtime would wait for a blocking task")]
            std::thread::Builder::new().spawn(work).map_err(failed)?;
            keyboard
                .wait(spooled)
                .inspect_err(|_| erase_line(shows_progress))?
                .unwrap_or_else(|error| Err(io::Error::other(error)))
        };
        let file = file.map_err(failed)?;
        let metadata = file.metadata().map_err(failed)?;
        let version = (!is_stdin && path.is_file()).then(|| version_of(&metadata));
        Ok(DataFile { name, file: Arc::new(file), length: metadata.len(), version, shows_progress })
    }
}

/// Copies a pipe to a file without a name, for as long as the result is awaited.
fn spool(path: PathBuf, mut progress: Option<Progress>, done: &oneshot::Sender<io::Result<File>>) -> io::Result<File> {
    let mut pipe =
        if is_standard_input(&path) { io::stdin().as_fd().try_clone_to_owned()?.into() } else { File::open(path)? };
    let is_typed = pipe.is_terminal();
    let is_device = pipe.metadata()?.file_type().is_char_device() && !is_typed;
    let (mut file, mut buffer, mut total) = (tempfile::tempfile()?, vec![0; SPOOL_BUFFER_BYTES], 0);
    while !done.is_closed() {
        let length = match pipe.read(&mut buffer) {
            Ok(0) => break,
            // Unlike /dev/null, /dev/zero would fill the disk.
            Ok(_) if is_device => return Err(io::Error::other("it is a device")),
            Err(error) if error.kind() == io::ErrorKind::Interrupted => continue,
            length => length?,
        };
        file.write_all(&buffer[..length])?;
        total += length as u64;
        if let Some(progress) = progress.as_mut().filter(|_| !is_typed && !done.is_closed()) {
            progress.show(total, None);
        }
    }
    // After ^C the line on the screen is the prompt, which must not be erased.
    if let Some(progress) = &mut progress {
        progress.is_visible &= !done.is_closed();
    }
    Ok(file)
}

/// Reads by position, because on some systems all readers of a name in /dev/fd share one.
struct FileReader {
    data: DataFile,
    position: u64,
    progress: Option<Progress>,
}

impl Read for FileReader {
    fn read(&mut self, out: &mut [u8]) -> io::Result<usize> {
        let wanted = (self.data.length - self.position).min(out.len() as u64) as usize;
        let length = self.data.file.read_at(&mut out[..wanted], self.position)?;
        self.position += length as u64;
        match &mut self.progress {
            _ if length == 0 && wanted > 0 => return Err(io::Error::other("it became shorter while it was read")),
            Some(progress) if length > 0 => progress.show(self.position, Some(self.data.length)),
            _ => self.progress = None,
        }
        Ok(length)
    }
}

/// A line on standard error, which is erased when it is dropped.
struct Progress {
    label: String,
    drawn_at: Instant,
    is_visible: bool,
}

impl Progress {
    fn new(activity: &str, path: &str) -> Progress {
        // A line that wraps could not be erased.
        let name: String = path.rsplit('/').next().unwrap_or_default().chars().take(20).collect();
        Progress {
            label: format!("{activity} {}", sanitize_message(&name)),
            drawn_at: Instant::now(),
            is_visible: false,
        }
    }

    fn show(&mut self, bytes: u64, total: Option<u64>) {
        if self.drawn_at.elapsed() < PROGRESS_INTERVAL {
            return;
        }
        (self.drawn_at, self.is_visible) = (Instant::now(), true);
        let amount = match total.and_then(|total| (bytes * 100).checked_div(total)) {
            Some(percent) => format!("[{:.<20}] {percent} %", "#".repeat(percent as usize / 5)),
            None => format!("{} MB", bytes / 1_000_000),
        };
        drop(write!(io::stderr(), "\r {}   {amount}   ^C cancels \x1b[K", self.label));
    }
}

impl Drop for Progress {
    fn drop(&mut self) {
        erase_line(self.is_visible);
    }
}

fn erase_line(is_visible: bool) {
    if is_visible {
        drop(write!(io::stderr(), "\r\x1b[K"));
    }
}
