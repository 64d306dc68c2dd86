//! The temporary tables that stand for the files in statements.
//!
//! A table is named like the string, with its quotes, so plans show the file. It is used again while the file is
//! unchanged and the session still has it. The session is asked each time, since a rollback, DISCARD or a new
//! connection may have taken the table away, or brought an older one back.

use super::file::{DataFile, FileVersion, is_standard_input, stem_and_extension};
use super::header::MAX_NAME_BYTES;
use super::paths::{TablePath, find_table_paths, stores_query};
use super::undo::HiddenCommit;
use crate::client::SqlError;
use crate::repl::meta::path;
use crate::repl::shell::Shell;
use crate::repl::{literal, qualify_with_pg_catalog};
use quorate::sql::catalog::quote_ident;
use quorate::sql::types::Encoding;
use std::path::{Path, PathBuf};

/// The files that the statements of a shell have named.
#[derive(Default)]
pub(in crate::repl) struct FileTables {
    /// The temporary directory of `quorate sql FILE`.
    pub(in crate::repl) scratch: Option<PathBuf>,
    /// Whether the statements come from the database, by `\gexec`.
    pub(in crate::repl) is_generated: bool,
    pub(super) hidden_commit: Option<HiddenCommit>,
    loaded: Vec<LoadedFile>,
    /// The pipes that were read, which cannot be read again.
    spooled: Vec<(PathBuf, DataFile)>,
}

struct LoadedFile {
    /// The path as the statement has it.
    path: String,
    /// The owner of its table, which other roles cannot read.
    role: Option<String>,
    /// The table's OID, and all else that its rows depend on.
    state: Option<(String, Option<FileVersion>, Encoding, String)>,
}

/// The name under which a file's table is known in a query: `Sales 2024.csv.gz` is `sales_2024`.
pub(in crate::repl) fn table_name_of(file: &str) -> String {
    if is_standard_input(Path::new(file)) || file.starts_with("/dev/fd/") || file.starts_with("/proc/self/fd/") {
        return "stdin".to_owned();
    }
    let name = stem_and_extension(file).0.replace(|c: char| !c.is_alphanumeric(), "_");
    quote_ident(&name[..name.floor_char_boundary(MAX_NAME_BYTES)])
}

impl Shell {
    /// Calls `run` with the statement in which tables stand for the files that it names. The span of an error refers
    /// to `sql`.
    pub(in crate::repl) fn with_file_tables(
        &mut self,
        sql: &str,
        run: &mut dyn FnMut(&mut Shell, &str) -> Result<(), SqlError>,
    ) -> Result<(), SqlError> {
        if let Some(undo) = self.undo_by_id(sql) {
            return run(self, &undo).map_err(|error| SqlError { span: None, ..error });
        }
        // Under `\restrict` and `\gexec` the statements are another party's, and must not reach this machine's files.
        let is_users = self.restricted.is_none() && !self.files.is_generated;
        let paths = if is_users { find_table_paths(sql) } else { Vec::new() };
        if paths.is_empty() {
            return run(self, sql);
        }
        let (mut replaced, mut places, mut copied) = (String::new(), Vec::new(), 0);
        for TablePath { token, path, needs_alias } in paths {
            let table = self.table_for(&path, stores_query(sql));
            let Some(table) = table.map_err(|error| SqlError { span: Some((token.start, token.end)), ..error })? else {
                continue;
            };
            replaced.push_str(&sql[copied..token.start]);
            let start = replaced.len();
            let alias = if needs_alias { format!(" AS {}", table_name_of(&path)) } else { String::new() };
            replaced.push_str(&format!(" {table}{alias} "));
            places.push((start..replaced.len(), token));
            copied = token.end;
        }
        replaced.push_str(&sql[copied..]);

        // A position within a replacement becomes that of the whole string.
        let typed =
            |at: usize, is_end: bool| match places.iter().rfind(|(place, _)| place.start + usize::from(is_end) <= at) {
                Some((place, token)) if at >= place.end => token.end + at - place.end,
                Some((_, token)) if is_end => token.end,
                Some((_, token)) => token.start,
                None => at,
            };
        run(self, &replaced).map_err(|error| SqlError {
            span: error.span.map(|(start, end)| (typed(start, false), typed(end, true))),
            ..error
        })
    }

    /// Shows the columns of a file for `\d`, which has failed with `error`.
    pub(in crate::repl) fn describe_file(&mut self, name: &str, error: SqlError) -> Result<(), SqlError> {
        if error.sqlstate.is_some() || !path(name).is_file() {
            return Err(error);
        }
        let table = self.table_for(name, false)?.ok_or(error)?;
        let sql = format!(
            "SELECT attname AS \"column\", format_type(atttypid, atttypmod) AS type FROM pg_attribute \
             WHERE attrelid = to_regclass({}) AND attnum > 0 ORDER BY attnum",
            literal(&table)
        );
        self.show(&qualify_with_pg_catalog(&sql), false)
    }

    /// The table that holds a file's present rows; `None` if the string is left to the database, which takes it for
    /// the name of a table.
    fn table_for(&mut self, written: &str, is_stored: bool) -> Result<Option<String>, SqlError> {
        let place = path(written);
        let is_path = written.contains(['.', '/']) || is_standard_input(&place) || place.is_file();
        if !is_path || self.oid_of(&quote_ident(written))?.is_some() {
            return Ok(None);
        }
        if is_stored {
            let error = SqlError::usage_error("a view or another stored query cannot read a file");
            return Err(error.with_hint("Only the shell reads files. Keep the rows with CREATE TABLE ... AS SELECT."));
        }
        let file = self.open_once(&place).map_err(|error| with_path_hint(error, written))?;

        let role = self.query_value("SHOW role")?;
        let known = self.files.loaded.iter().position(|loaded| loaded.path == written && loaded.role == role);
        let at = known.unwrap_or(self.files.loaded.len());
        if known.is_none() {
            self.files.loaded.push(LoadedFile { path: written.to_owned(), role, state: None });
        }
        let is_first = self.files.loaded[..at].iter().all(|loaded| loaded.path != written);
        let name = Some(literal(written)).filter(|name| is_first && name.len() <= MAX_NAME_BYTES);
        let table = format!("pg_temp.{}", quote_ident(&name.unwrap_or_else(|| format!("'file' {}", at + 1))));
        let (oid, encoding, date_style) = (self.oid_of(&table)?, self.encoding, self.date_style()?);
        let state = |oid: Option<String>| Some((oid?, file.version, encoding, date_style.clone()));
        if oid.is_none() || state(oid.clone()) != self.files.loaded[at].state {
            let drop_old = if oid.is_some() { format!("DROP TABLE {table};") } else { String::new() };
            let loaded = self.with_hidden_commit(&mut |shell| shell.create_file_table(&file, &table, &drop_old));
            loaded.map_err(with_temporary_table_hint)?;
            self.files.loaded[at].state = state(self.oid_of(&table)?);
        }
        Ok(Some(table))
    }

    fn oid_of(&mut self, table: &str) -> Result<Option<String>, SqlError> {
        let sql = qualify_with_pg_catalog(&format!("SELECT to_regclass({})::oid", literal(table)));
        self.query_value(&sql)
    }

    /// The content of a pipe that a statement has read.
    pub(super) fn spooled_file(&self, path: &Path) -> Option<DataFile> {
        self.files.spooled.iter().find(|(known, _)| *known == pipe_key(path)).map(|(_, file)| file.clone())
    }

    /// Opens a file, and keeps the content of a pipe for later statements.
    pub(super) fn open_once(&mut self, path: &Path) -> Result<DataFile, SqlError> {
        if let Some(file) = self.spooled_file(path) {
            return Ok(file);
        }
        if is_standard_input(path) && self.options.interactive {
            return Err(SqlError::usage_error("standard input is the terminal"));
        }
        let file = self.open_data_file(path)?;
        if file.version.is_none() {
            self.files.spooled.push((pipe_key(path), file.clone()));
        }
        Ok(file)
    }
}

/// One name for a pipe, which holds after `\cd` too.
fn pipe_key(path: &Path) -> PathBuf {
    if is_standard_input(path) { "-".into() } else { std::path::absolute(path).unwrap_or_else(|_| path.to_owned()) }
}

fn with_path_hint(error: SqlError, written: &str) -> SqlError {
    if written.contains("://") {
        error.with_hint("The shell reads no URLs. Pipe the file in: curl URL | quorate sql - -e 'TABLE stdin'")
    } else if written.contains('*') {
        error.with_hint("A path names one file. Combine several with UNION ALL, or .import each into one table.")
    } else {
        error
    }
}

fn with_temporary_table_hint(error: SqlError) -> SqlError {
    error.clone().with_hint(match error.sqlstate.as_deref() {
        Some("25006") => "A file is read into a temporary table. Query it once before the transaction begins.",
        Some("42501") => "A file is read into a temporary table, which needs the privilege TEMPORARY on the database.",
        _ => return error,
    })
}
