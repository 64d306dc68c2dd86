//! Data files as tables.

use super::shell::Shell;
use crate::client::SqlError;
use std::path::PathBuf;

/// The files that the statements of a shell have named.
#[derive(Default)]
pub(super) struct FileTables {
    /// The temporary directory of `quorate sql FILE`.
    pub(super) scratch: Option<PathBuf>,
}

impl Shell {
    /// Calls `run` with the statement in which tables stand for the files that it names.
    pub(super) fn with_file_tables(
        &mut self,
        sql: &str,
        run: &mut dyn FnMut(&mut Shell, &str) -> Result<(), SqlError>,
    ) -> Result<(), SqlError> {
        run(self, sql)
    }

    /// Shows the columns of a file for `\d`, which has failed with `error`.
    pub(super) fn describe_file(&mut self, _: &str, error: SqlError) -> Result<(), SqlError> {
        Err(error)
    }
}

/// Ends the process at a signal, which runs no destructor that would remove the temporary directory.
pub(super) fn exit_removing(scratch: Option<&std::path::Path>, code: i32) -> ! {
    drop(scratch.map(std::fs::remove_dir_all));
    std::process::exit(code)
}
