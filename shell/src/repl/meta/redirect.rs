//! Commands that send output to a file, or with `|` to a program: `\o`, `.once`, `\w`.

use super::words::{path, split_arguments};
use crate::client::SqlError;
use crate::repl::output::Output;
use crate::repl::shell::Shell;

/// The output that the arguments of the command `name` choose; `None` if there are none.
pub(super) fn parse_destination(shell: &Shell, name: &str, text: &str) -> Result<Option<Output>, SqlError> {
    // As in psql, the rest of the line is the command, exactly as it was written.
    if let Some(line) = text.trim().strip_prefix('|').filter(|line| !line.is_empty()) {
        return Ok(Some(Output::DeferredPipe(line.to_owned())));
    }
    match &split_arguments(text, &shell.variables)[..] {
        [] => Ok(None),
        // `\o` has always taken any first word as its file.
        [file, more @ ..] if name == "\\o" || more.is_empty() && !file.starts_with(['-', '|']) => {
            let output = Output::deferred_file(&path(file));
            output.map(Some).map_err(|error| SqlError::io_action_error("write to", file, &error))
        }
        _ => Err(super::unknown_command_error(name)),
    }
}

/// `\o [FILE]`
pub(super) fn output(shell: &mut Shell, text: &str) -> Result<(), SqlError> {
    shell.flush();
    let mut next = parse_destination(shell, "\\o", text)?.unwrap_or_else(Output::stdout);
    next.begin().map_err(|error| SqlError::io_action_error("write to", text.trim(), &error))?;
    std::mem::replace(&mut shell.output, next).close()
}

/// `.once FILE`
pub(super) fn once(shell: &mut Shell, name: &str, text: &str) -> Result<(), SqlError> {
    let next = parse_destination(shell, name, text)?.ok_or_else(|| super::unknown_command_error(name))?;
    shell.next_output = Some(next);
    Ok(())
}

/// `\w FILE`
pub(super) fn write_statement(shell: &mut Shell, text: &str, statement: &str) -> Result<(), SqlError> {
    once(shell, "\\w", text)?;
    shell.with_next_output(&mut |shell| shell.print_output(statement))
}
