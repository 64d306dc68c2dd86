//! `quorate sql FILE`: a database in a temporary directory, with the file as its table.
//!
//! Invariant: the directory is removed when the command ends, also by an error or by a signal that can be caught.

use super::file::{is_standard_input, stem_and_extension};
use super::tables::table_name_of;
use crate::exit::{ExitStatus, Failure};
use crate::repl::shell::Shell;
use crate::repl::source::LineSource;
use quorate::sql::types::Encoding;
use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use tempfile::TempDir;
use tokio::signal::unix::{SignalKind, signal};

const DATA_EXTENSIONS: [&str; 6] = ["csv", "tsv", "tab", "json", "jsonl", "ndjson"];
/// Beginnings of SQL scripts, in lower case.
const SCRIPT_STARTS: [&str; 15] = [
    "--", "/*", "\\", "select ", "create ", "insert ", "update ", "delete ", "drop ", "alter ", "with ", "set ",
    "copy ", "begin ", "pragma ",
];
/// The node may add a file while its directory is being removed.
const MAX_REMOVAL_ATTEMPTS: usize = 5;

/// A data file that was given in place of a database.
pub(crate) struct DataTarget {
    path: PathBuf,
    directory: TempDir,
}

impl DataTarget {
    /// Makes the directory if `path` is a data file or a pipe; `None` for directories, scripts and binary files.
    pub(crate) fn detect(path: &Path) -> Result<Option<DataTarget>, Failure> {
        let extension = stem_and_extension(&path.to_string_lossy()).1;
        let has_data_name = DATA_EXTENSIONS.contains(&extension.as_str());
        let is_data = match path.metadata() {
            Ok(found) if found.is_dir() => false,
            _ if is_standard_input(path) => true,
            Ok(found) if found.is_file() => has_data_name || (extension != "sql" && is_data_text(path)),
            Ok(_) => true,
            // A mistyped file must not become a new database.
            Err(error) if has_data_name => {
                return Err(Failure::new(ExitStatus::Failed, format!("cannot open {}: {error}", path.display())));
            }
            Err(_) => false,
        };
        if !is_data {
            return Ok(None);
        }
        let directory =
            tempfile::Builder::new().prefix("quorate-").permissions(Permissions::from_mode(0o700)).tempdir();
        let directory = directory.map_err(|error| {
            Failure::new(ExitStatus::Directory, format!("cannot make a temporary directory: {error}"))
                .with_hint("TMPDIR says where.")
        })?;
        Ok(Some(DataTarget { path: path.to_owned(), directory }))
    }

    /// The empty directory for the database.
    pub(crate) fn directory(&self) -> &Path {
        self.directory.path()
    }

    pub(crate) fn greeting(&self) -> String {
        format!("the file is table {}; changes are lost on exit", self.table())
    }

    fn table(&self) -> String {
        table_name_of(&self.path.to_string_lossy())
    }
}

/// Whether a file is text, and does not begin like a script.
fn is_data_text(path: &Path) -> bool {
    // The first read gives only the bytes that show the encoding.
    let mut start = Vec::new();
    let read = |mut source: LineSource| (0..2).try_for_each(|_| source.read_more(Encoding::Utf8, &mut start));
    if LineSource::open(path).and_then(read).is_err() {
        return false;
    }
    let text = String::from_utf8_lossy(&start).to_lowercase().replace(['\r', '\n', ';'], " ");
    let text = text.trim_start_matches(['\u{feff}', ' ', '\t']);
    !(text.is_empty() || text.contains('\0') || SCRIPT_STARTS.iter().any(|word| text.starts_with(word)))
}

impl Shell {
    /// Loads the file into its table. `reads_statements`: standard input is to give the statements.
    pub(crate) fn load_target(&mut self, target: &DataTarget, reads_statements: bool) -> Result<(), Failure> {
        if is_standard_input(&target.path) && reads_statements {
            let failure = Failure::new(ExitStatus::Usage, "standard input holds the data, so it has no statements");
            return Err(failure.with_hint("Pass them with -e or -f, as in: quorate sql - -e 'TABLE stdin'"));
        }
        self.files.scratch = Some(target.directory().to_owned());
        // Without a prompt, a hangup may be meant to be ignored, as under nohup.
        let hangup = self.options.interactive.then(SignalKind::hangup);
        for kind in hangup.into_iter().chain([SignalKind::terminate()]) {
            let _inside = self.runtime.enter();
            let (mut signals, scratch) = (signal(kind)?, target.directory().to_owned());
            self.runtime.spawn(async move {
                if signals.recv().await.is_some() {
                    exit_removing(Some(&scratch), 128 + kind.as_raw_value());
                }
            });
        }
        let loaded = self.open_once(&target.path).and_then(|file| self.create_file_table(&file, &target.table(), ""));

        loaded.map_err(|error| {
            self.show_error(&error, None);
            Failure::already_reported(error.exit())
        })
    }
}

/// Ends the process at a signal, which runs no destructor that would remove the temporary directory.
pub(in crate::repl) fn exit_removing(scratch: Option<&Path>, code: i32) -> ! {
    if let Some(scratch) = scratch
        && !(0..MAX_REMOVAL_ATTEMPTS).any(|_| std::fs::remove_dir_all(scratch).is_ok())
    {
        tracing::debug!("the temporary directory is left");
    }
    std::process::exit(code)
}
