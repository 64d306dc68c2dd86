//! Where results go: standard output, a file, another program, or the pager.

use super::settings::aligned_format;
use super::shell::Shell;
use crate::client::SqlError;
use crate::render::Format;
use std::fs::File;
use std::io::{self, BufWriter, Stdout, Write};
use std::os::unix::fs::FileTypeExt as _;
use std::path::{Path, PathBuf};
use std::process::{Child, ChildStdin, Command, Stdio};
use tempfile::SpooledTempFile;

/// A buffered destination of results.
#[derive(Debug)]
pub enum Output {
    /// Standard output.
    Stdout(BufWriter<Stdout>),
    /// A file.
    File(BufWriter<File>),
    /// Output that is held back until it is known whether it needs the pager.
    Spool(BufWriter<SpooledTempFile>),
    /// The input of a running command.
    Pipe(BufWriter<ChildStdin>, Child),
    /// A file that is emptied at the first write, so that a mistyped query leaves an earlier export as it is.
    DeferredFile(PathBuf),
    /// A command line that starts at the first write, for the same reason.
    DeferredPipe(String),
}

impl Output {
    /// Standard output.
    pub fn stdout() -> Output {
        Output::Stdout(BufWriter::with_capacity(64 << 10, io::stdout()))
    }

    /// A file, emptied first.
    pub fn file(path: &Path) -> io::Result<Output> {
        Ok(Output::File(BufWriter::new(File::create(path)?)))
    }

    /// A file that keeps its content for now. Fails if it cannot be written, before a statement runs in vain.
    pub fn deferred_file(path: &Path) -> io::Result<Output> {
        // The reader of a named pipe would take the trial for the end of its input.
        if !path.metadata().is_ok_and(|file| file.file_type().is_fifo()) {
            File::options().append(true).create(true).open(path)?;
        }
        std::path::absolute(path).map(Output::DeferredFile)
    }

    /// Whether results go to standard output.
    pub fn is_stdout(&self) -> bool {
        matches!(self, Output::Stdout(_) | Output::Spool(_))
    }

    /// The format that the name of a deferred file stands for.
    fn format_by_extension(&self) -> Option<Format> {
        let Output::DeferredFile(path) = self else { return None };
        Some(match path.extension()?.to_ascii_lowercase().to_str()? {
            "csv" => Format::Csv,
            "tsv" => Format::Tsv,
            "json" => Format::Json,
            "jsonl" | "ndjson" => Format::Jsonl,
            "md" => Format::Markdown,
            "html" => Format::Html,
            _ => return None,
        })
    }

    /// Empties the file or starts the command, if that was deferred.
    pub fn begin(&mut self) -> io::Result<()> {
        match self {
            Output::DeferredFile(path) => *self = Output::file(path)?,
            Output::DeferredPipe(line) => {
                let mut child = Command::new("sh").args(["-c", line]).stdin(Stdio::piped()).spawn()?;
                let input = child.stdin.take().ok_or(io::ErrorKind::NotConnected)?;
                *self = Output::Pipe(BufWriter::new(input), child);
            }
            _ => {}
        }
        Ok(())
    }

    /// Writes the rest, and waits for the end of a command.
    pub fn close(mut self) -> Result<(), SqlError> {
        self.flush().map_err(|error| SqlError::output_error(&error))?;
        let Output::Pipe(input, mut child) = self else { return Ok(()) };
        drop(input);
        match child.wait().map_err(|error| SqlError::output_error(&error))? {
            status if status.success() => Ok(()),
            status => Err(SqlError::usage_error(format!("the command after | ended with {status}"))),
        }
    }
}

impl Write for Output {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        match self {
            Output::Stdout(out) => out.write(bytes),
            Output::Spool(out) => out.write(bytes),
            Output::File(out) => out.write(bytes),
            Output::Pipe(out, _) => out.write(bytes).or_else(|error| ignore_broken_pipe(error).map(|()| bytes.len())),
            Output::DeferredFile(_) | Output::DeferredPipe(_) => self.begin().and_then(|()| self.write(bytes)),
        }
    }

    fn flush(&mut self) -> io::Result<()> {
        match self {
            Output::Stdout(out) => out.flush(),
            Output::Spool(out) => out.flush(),
            Output::File(out) => out.flush(),
            Output::Pipe(out, _) => out.flush().or_else(ignore_broken_pipe),
            Output::DeferredFile(_) | Output::DeferredPipe(_) => Ok(()),
        }
    }
}

/// A command such as `head` may stop reading, which must not fail the statement.
fn ignore_broken_pipe(error: io::Error) -> io::Result<()> {
    if error.kind() == io::ErrorKind::BrokenPipe { Ok(()) } else { Err(error) }
}

impl Shell {
    /// Calls `work`, a command that only shows something, with the output of `.once` or else with the pager.
    pub(super) fn with_display(
        &mut self,
        work: &mut dyn FnMut(&mut Shell) -> Result<(), SqlError>,
    ) -> Result<(), SqlError> {
        self.with_next_output(&mut |shell| shell.with_pager(&mut *work))
    }

    /// Calls `work` with the output that `.once` or `\g` has chosen, if any. Times are left out of that output.
    /// Unless the user has chosen a format, the name of a file does.
    pub(super) fn with_next_output(
        &mut self,
        work: &mut dyn FnMut(&mut Shell) -> Result<(), SqlError>,
    ) -> Result<(), SqlError> {
        let Some(next) = self.next_output.take() else { return work(self) };
        self.flush();
        let format =
            if self.settings.format == aligned_format(self.terminal) { next.format_by_extension() } else { None };
        let usual = std::mem::replace(&mut self.output, next);
        let settings = self.settings.clone();
        self.settings.timing = false;
        if let Some(format) = format {
            self.settings.format = format;
            self.settings.render.json_arrays = true;
        }
        // An empty result replaces the file too.
        let done = work(self).and_then(|()| self.output.begin().map_err(|error| SqlError::output_error(&error)));
        self.settings = settings;
        done.and(std::mem::replace(&mut self.output, usual).close())
    }
}
