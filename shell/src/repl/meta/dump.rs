//! `.schema` and `.dump`: a database as a script that this shell and psql can load.
//!
//! Invariant: a dump is read in one transaction and loads as one; if it is cut short it lacks its COMMIT.
//! Invariant: the session's settings and its open transaction are the same afterwards.

use super::definitions::SchemaDefinitions;
use super::literal;
use crate::client::{PromptStatus, SqlError};
use crate::repl::copy::{CopyData, CopyOrigin};
use crate::repl::shell::Shell;

/// The settings under which a dump is written, and loaded again.
const DUMP_SETTINGS_SQL: &str = "SET LOCAL search_path = public;\nSET LOCAL IntervalStyle = postgres;";

/// `.schema [PATTERN...]`
pub(super) fn schema(shell: &mut Shell, patterns: &[&str]) -> Result<(), SqlError> {
    let definitions = in_snapshot(shell, |shell| SchemaDefinitions::read(shell, patterns))?;
    write(shell, &definitions.before_rows)?;
    write(shell, &definitions.after_rows)
}

/// `.dump [PATTERN...]`
pub(super) fn dump(shell: &mut Shell, patterns: &[&str]) -> Result<(), SqlError> {
    in_snapshot(shell, |shell| {
        let definitions = SchemaDefinitions::read(shell, patterns)?;
        shell.print_output(&format!("SET client_encoding = 'UTF8';\nBEGIN;\n{DUMP_SETTINGS_SQL}"))?;
        write(shell, &definitions.before_rows)?;
        for table in definitions.tables.iter().filter(|table| !definitions.partitioned.contains_key(*table)) {
            shell.print_output(&format!("COPY {table} FROM stdin;"))?;
            shell.execute(&format!("COPY {table} TO STDOUT"), false, &mut CopyData::new(CopyOrigin::StandardInput))?;
            shell.print_output("\\.")?;
        }
        write(shell, &definitions.after_rows)?;
        for sequence in &definitions.sequences {
            for row in shell.query_rows(&format!("SELECT last_value, is_called::text FROM {sequence}"))?.rows {
                let state = Vec::from_iter(row.into_iter().flatten()).join(", ");
                shell.print_output(&format!("SELECT pg_catalog.setval({}, {state});", literal(sequence)))?;
            }
        }
        shell.print_output("COMMIT;")
    })
}

fn write(shell: &mut Shell, statements: &[String]) -> Result<(), SqlError> {
    statements.iter().try_for_each(|statement| shell.print_output(&format!("{statement};")))
}

/// Runs `work` in a transaction or under a savepoint, with settings that print values losslessly.
fn in_snapshot<T>(shell: &mut Shell, work: impl FnOnce(&mut Shell) -> Result<T, SqlError>) -> Result<T, SqlError> {
    let (begin, end) = match shell.session()?.status() {
        PromptStatus::Open | PromptStatus::Failed => ("SAVEPOINT dump", "ROLLBACK TO dump; RELEASE dump"),
        PromptStatus::Idle | PromptStatus::Unknown => ("BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY", "ROLLBACK"),
    };
    shell.query_rows(begin)?;
    // With `row_security` off, a table whose policies would hide rows is an error.
    let more = "SET LOCAL DateStyle = ISO; SET LOCAL extra_float_digits = 3; SET LOCAL row_security = off";
    let set = shell.query_rows(&format!("{DUMP_SETTINGS_SQL} {more}"));
    let done = set.and_then(|_| work(shell));
    let ended = shell.query_rows(end);
    done.and_then(|value| ended.map(|_| value))
}
