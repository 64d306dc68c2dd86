//! Where results go: standard output, the file of `\o`, or the pager.

use std::fs::File;
use std::io::{self, BufWriter, Stdout, Write};
use std::path::Path;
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

    /// Whether results go to standard output.
    pub fn is_stdout(&self) -> bool {
        matches!(self, Output::Stdout(_) | Output::Spool(_))
    }
}

impl Write for Output {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        match self {
            Output::Stdout(out) => out.write(bytes),
            Output::Spool(out) => out.write(bytes),
            Output::File(out) => out.write(bytes),
        }
    }

    fn flush(&mut self) -> io::Result<()> {
        match self {
            Output::Stdout(out) => out.flush(),
            Output::Spool(out) => out.flush(),
            Output::File(out) => out.flush(),
        }
    }
}
