//! Commands on the statement before them, or else on the last one: `\g`, `\gdesc`, `\gexec`, `\gset`, `\watch`, `\p`.

use super::words::split_arguments;
use super::{display, literal, redirect};
use crate::client::{ColumnType, SqlError};
use crate::repl::copy::{CopyData, CopyOrigin};
use crate::repl::keyboard::InterruptListener;
use crate::repl::lex::tokenize;
use crate::repl::qualify_with_pg_catalog;
use crate::repl::script::Script;
use crate::repl::shell::Shell;
use std::time::Duration;
use tokio::time::{Instant, sleep};

fn last_statement(shell: &Shell) -> Result<String, SqlError> {
    if shell.last.is_empty() { Err(SqlError::usage_error("no statement was run yet")) } else { Ok(shell.last.clone()) }
}

/// The statement to run; `None` if the user has declined its confirmation.
fn statement_to_run(shell: &mut Shell) -> Result<Option<String>, SqlError> {
    let last = last_statement(shell)?;
    Ok(shell.is_confirmed(&last).then_some(last))
}

/// The unfinished statement, or else the last one.
pub(super) fn current_statement(shell: &Shell, script: &Script) -> Result<String, SqlError> {
    script.interrupted_statement().map_or_else(|| last_statement(shell), |text| Ok(text.to_owned()))
}

/// `\p`
pub(super) fn print(shell: &mut Shell, script: &Script) -> Result<(), SqlError> {
    let text = current_statement(shell, script);
    shell.print_output(text.as_deref().unwrap_or("Query buffer is empty."))
}

/// `\g [(OPTIONS)] [FILE]`, and `\gx`. The options are settings of `\pset` for this one run.
pub(super) fn run_again(shell: &mut Shell, name: &str, text: &str, script: &mut Script) -> Result<(), SqlError> {
    let (options, destination) = split_options(text.trim()).ok_or_else(|| super::unknown_command_error(name))?;
    let Some(sql) = statement_to_run(shell)? else { return Ok(()) };
    let usual = shell.settings.clone();
    let done = set_options(shell, options).and_then(|()| {
        if let Some(output) = redirect::parse_destination(shell, name, destination)? {
            shell.next_output = Some(output);
        }
        // Alone, the command repeats a statement whose data the script no longer holds.
        let data =
            if text.is_empty() { CopyData::new(CopyOrigin::StandardInput) } else { CopyData::from_script(script) };
        shell.with_pager(|shell| shell.run_statement(&sql, name == "\\gx", data))
    });
    shell.settings = usual;
    done
}

/// The text in the parentheses at the start, and the rest; `None` if they are not closed.
fn split_options(text: &str) -> Option<(&str, &str)> {
    let Some(inside) = text.strip_prefix('(') else { return Some(("", text)) };
    let close = tokenize(inside).find(|piece| piece.is(inside, &[")"]))?;
    Some((&inside[..close.start], &inside[close.end..]))
}

/// Applies `NAME=VALUE` pairs without acknowledging them.
fn set_options(shell: &mut Shell, options: &str) -> Result<(), SqlError> {
    let quiet = std::mem::replace(&mut shell.options.quiet, true);
    let done = split_arguments(options, &shell.variables)
        .iter()
        .try_for_each(|option| display::set(shell, &Vec::from_iter(option.splitn(2, '='))));
    shell.options.quiet = quiet;
    done
}

/// `\gdesc`: the server analyses the statement, and does not run it.
pub(super) fn gdesc(shell: &mut Shell) -> Result<(), SqlError> {
    let columns = shell.describe_result(&last_statement(shell)?)?;
    if columns.is_empty() {
        return shell.print_output("The command has no result, or the result has no columns.");
    }
    let row = |(at, column): (usize, &ColumnType)| {
        format!("({at}, {}, {}::oid, {})", literal(&column.name), column.oid, column.typmod)
    };
    let rows: Vec<String> = columns.iter().enumerate().map(row).collect();
    let sql = format!(
        "SELECT name AS \"Column\", format_type(type_oid, typmod) AS \"Type\" \
         FROM (VALUES {}) AS c (number, name, type_oid, typmod) ORDER BY number",
        rows.join(", ")
    );
    shell.show(&qualify_with_pg_catalog(&sql), false)
}

/// `\gexec`: each value is SQL, never a meta-command. They run row by row, up to the first error.
pub(super) fn gexec(shell: &mut Shell) -> Result<(), SqlError> {
    let Some(sql) = statement_to_run(shell)? else { return Ok(()) };
    let mut keyboard = InterruptListener::new(&shell.runtime)?;
    for generated in shell.query_rows(&sql)?.rows.into_iter().flatten().flatten() {
        keyboard.check()?;
        if !shell.is_confirmed(&generated) {
            break;
        }
        shell.files.is_generated = true;
        let done = shell.show(&generated, false);
        shell.files.is_generated = false;
        done?;
    }
    Ok(())
}

/// `\gset [PREFIX]`: a variable per column; NULL unsets it.
pub(super) fn gset(shell: &mut Shell, prefix: &str) -> Result<(), SqlError> {
    let Some(sql) = statement_to_run(shell)? else { return Ok(()) };
    let result = shell.query_rows(&sql)?;
    let [row] = &result.rows[..] else {
        return Err(SqlError::usage_error(format!(
            "\\gset needs one row, but the statement returned {}",
            result.rows.len()
        )));
    };
    for (column, value) in result.columns.iter().zip(row) {
        let name = format!("{prefix}{}", column.name);
        match value {
            Some(value) => shell.set_variable(&name, value)?,
            None => super::set::unset(shell, &name),
        }
    }
    Ok(())
}

/// `\watch [[i=]SECONDS] [c=COUNT]`
pub(super) fn watch(shell: &mut Shell, args: &[&str]) -> Result<(), SqlError> {
    let (interval, count) = parse_watch_args(args).ok_or_else(|| super::unknown_command_error("\\watch"))?;
    let Some(sql) = statement_to_run(shell)? else { return Ok(()) };
    let mut keyboard = InterruptListener::new(&shell.runtime)?;
    for run in 1..=count {
        let started = Instant::now();
        if shell.settings.format.is_human_readable() {
            shell.print_output(&format!("Run {run} (every {} s)", interval.as_secs_f64()))?;
        }
        shell.show(&sql, false)?;
        let pause = if run == count { Duration::ZERO } else { interval.saturating_sub(started.elapsed()) };
        match keyboard.wait(async { sleep(pause).await }) {
            Err(_) if shell.options.interactive => break,
            waited => waited?,
        }
    }
    Ok(())
}

fn parse_watch_args(args: &[&str]) -> Option<(Duration, u64)> {
    let (mut interval, mut count) = (Duration::from_secs(2), u64::MAX);
    for arg in args {
        match arg.split_once('=').unwrap_or(("i", arg)) {
            ("i" | "interval", seconds) => interval = Duration::try_from_secs_f64(seconds.parse().ok()?).ok()?,
            ("c" | "count", runs) => count = runs.parse().ok().filter(|runs| *runs > 0)?,
            _ => return None,
        }
    }
    Some((interval, count))
}
