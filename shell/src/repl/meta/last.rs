//! Commands that run the statement before them, or else the last one: `\g`, `\gexec`, `\gset`, `\watch`.

use crate::client::SqlError;
use crate::repl::keyboard::InterruptListener;
use crate::repl::shell::Shell;
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// The statement to run; `None` if the user has declined its confirmation.
fn statement_to_run(shell: &mut Shell) -> Result<Option<String>, SqlError> {
    let last = shell.last.clone();
    if last.is_empty() {
        return Err(SqlError::usage_error("no statement was run yet"));
    }
    Ok(shell.is_confirmed(&last).then_some(last))
}

/// `\g`, `\gx`
pub(super) fn run_again(shell: &mut Shell, vertical: bool) -> Result<(), SqlError> {
    let Some(sql) = statement_to_run(shell)? else { return Ok(()) };
    shell.with_pager(|shell| shell.show(&sql, vertical))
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
        shell.show(&generated, false)?;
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
