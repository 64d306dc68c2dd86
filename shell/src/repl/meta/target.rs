//! Commands on the whole target: `.open`, `.save` and `.backup`.

use super::words::{path, unquoted};
use crate::client::{PromptStatus, SqlError, TargetAddress, TargetControl, fetch};
use crate::render::sanitize_message;
use crate::repl::shell::Shell;
use crate::repl::{detect_binary_file, qualify_with_pg_catalog};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::Ordering;

/// Finds a row if a user has created anything that outlasts the session. Such objects have OIDs from 16384 on.
const USER_OBJECTS_QUERY: &str = "SELECT 1 FROM (SELECT oid FROM pg_class WHERE relpersistence <> 't' \
    UNION ALL SELECT oid FROM pg_proc UNION ALL SELECT oid FROM pg_type WHERE typtype IN ('d', 'e') \
    UNION ALL SELECT oid FROM pg_database UNION ALL SELECT oid FROM pg_roles) o WHERE oid >= 16384 LIMIT 1";
/// The tables of files, whose names begin with a quote, are not the user's.
const TEMPORARY_TABLES_QUERY: &str = "SELECT quote_ident(relname) FROM pg_class \
    WHERE relpersistence = 't' AND relkind IN ('r', 'p') AND pg_table_is_visible(oid) AND relname NOT LIKE '''%' ORDER BY 1";
const PREPARED_TRANSACTIONS_QUERY: &str = "SELECT quote_literal(gid) FROM pg_prepared_xacts LIMIT 1";

/// The shell's hold on its target.
#[derive(Default)]
pub(in crate::repl) struct TargetState {
    control: Option<Arc<dyn TargetControl>>,
    /// Whether no statement has run since `.save` or `.backup`.
    pub(in crate::repl) is_saved: bool,
}

impl Shell {
    /// Attaches the owner of the target, which the commands of this file need.
    pub(crate) fn set_target_control(&mut self, control: Arc<dyn TargetControl>) {
        self.targets.control = Some(control);
    }
}

/// `.open [TARGET]`
pub(super) fn open(shell: &mut Shell, target: Option<&str>) -> Result<(), SqlError> {
    if let Some(option) = target.filter(|target| target.starts_with('-')) {
        return Err(SqlError::usage_error(format!(".open has no option {option}")));
    }
    if shell.demo.is_some() {
        return Err(SqlError::usage_error(".open does not work in `quorate demo`").with_hint("Use `quorate sql`."));
    }
    let control = control_outside_transaction(shell, ".open")?;
    let address = match TargetAddress::parse_for_shell(target.map_or(":memory:", unquoted)) {
        TargetAddress::Directory(_) => TargetAddress::Directory(path(target.unwrap_or_default())),
        other => other,
    };
    if let TargetAddress::Directory(file) = &address
        && file.is_file()
        && detect_binary_file(file).is_none()
    {
        let error = SqlError::usage_error(format!("{} is a file, and .open needs a directory", file.display()));
        return Err(error.with_hint("Query a data file as SELECT * FROM 'FILE', or run a script with \\i FILE."));
    }

    // A person is asked before data is lost. A script is warned afterwards.
    let loses_data = control.is_temporary() && !shell.targets.is_saved && !query(shell, USER_OBJECTS_QUERY)?.is_empty();
    let asks = loses_data && shell.asks_questions();
    if asks && !shell.ask_to_go_on("This database will be lost; .save DIR would keep it. Go on? [y/N] ") {
        return Ok(());
    }
    let greeting = control.open(&address, &mut |connector| {
        let previous = std::mem::replace(&mut shell.connector, connector);
        shell.reconnect(None).inspect_err(|_| shell.connector = previous)
    })?;
    if loses_data && !asks {
        shell.print_message("WARNING:  the previous database was not saved, and its data is gone");
    }
    report(shell, &greeting);
    Ok(())
}

/// `.save DIR`
pub(super) fn save(shell: &mut Shell, directory: &str) -> Result<(), SqlError> {
    copy(shell, ".save", directory, &|control, directory| control.save(directory))
}

/// `.backup DIR`
pub(super) fn backup(shell: &mut Shell, directory: &str) -> Result<(), SqlError> {
    copy(shell, ".backup", directory, &|control, directory| control.back_up(directory))
}

type CopyAction<'a> = &'a dyn Fn(&dyn TargetControl, &Path) -> Result<String, SqlError>;

/// Runs a command that copies the committed data into a directory, and names the tables that it leaves out.
fn copy(shell: &mut Shell, command: &str, directory: &str, action: CopyAction<'_>) -> Result<(), SqlError> {
    let directory = local_directory(command, directory)?;
    let control = control_outside_transaction(shell, command)?;
    // A copy ends before the oldest prepared transaction, so it would lack later commits.
    if let Some(name) = query(shell, PREPARED_TRANSACTIONS_QUERY)?.first() {
        let error = SqlError::usage_error(format!("{command} cannot run while the transaction {name} is prepared"));
        return Err(error.with_hint("End it with COMMIT PREPARED or ROLLBACK PREPARED first."));
    }
    let temporary = query(shell, TEMPORARY_TABLES_QUERY)?;
    shell.flush();

    // While this is set, ^C cancels the work instead of ending a script's process before the clean-up.
    shell.running.store(true, Ordering::Release);
    let done = action(control.as_ref(), &directory);
    shell.running.store(false, Ordering::Release);
    report(shell, &done?);
    shell.targets.is_saved = true;

    if !temporary.is_empty() {
        shell.print_message(&sanitize_message(&format!(
            "WARNING:  temporary tables were left out: {}\nHINT:  To keep one, copy it with CREATE TABLE ... AS first.",
            temporary.join(", ")
        )));
    }
    Ok(())
}

fn local_directory(command: &str, word: &str) -> Result<PathBuf, SqlError> {
    if word.contains("://") || word.starts_with('-') || matches!(unquoted(word), "" | ":memory:") {
        let error = SqlError::usage_error(format!("{command} needs a directory of this machine"));
        return Err(error.with_hint("`quorate backup` has options, and writes to S3."));
    }
    Ok(path(word))
}

/// These commands work in other sessions, which would miss the changes of an open transaction.
fn control_outside_transaction(shell: &Shell, command: &str) -> Result<Arc<dyn TargetControl>, SqlError> {
    if matches!(shell.status(), PromptStatus::Open | PromptStatus::Failed) {
        let error = SqlError::usage_error(format!("{command} cannot run inside a transaction block"));
        return Err(error.with_hint("COMMIT or ROLLBACK first."));
    }
    shell.targets.control.clone().ok_or_else(|| SqlError::usage_error(format!("{command} works in `quorate sql` only")))
}

/// The values that a query of the catalog returns.
fn query(shell: &mut Shell, sql: &str) -> Result<Vec<String>, SqlError> {
    let runtime = shell.runtime.clone();
    let rows = runtime.block_on(fetch(shell.session()?.as_mut(), &qualify_with_pg_catalog(sql)))?;
    Ok(rows.into_iter().flatten().flatten().collect())
}

/// Tells a person what was done. The log of a script stays empty.
fn report(shell: &mut Shell, text: &str) {
    if shell.terminal.stderr && !shell.options.quiet {
        shell.print_message(&sanitize_message(text));
    }
}
