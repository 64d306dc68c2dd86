//! The read-and-run loop at a terminal.

use super::editor::editor;
use super::prompt::StatusPrompt;
use super::run::StopReason;
use super::schema::Schema;
use super::script::Script;
use super::shell::Shell;
use super::split::is_complete;
use crate::client::{PromptStatus, SqlError};
use crate::exit::{ExitStatus, Failure};
use reedline::{EditCommand, HistoryItem, Reedline, Signal};
use std::path::PathBuf;

/// Reads and runs until ^D or `\q`.
///
/// # Errors
/// The terminal cannot be read.
pub fn interact(shell: &mut Shell, history: Option<PathBuf>) -> Result<(), Failure> {
    let mut editor = editor(shell.schema.clone(), history, shell.terminal.color_stdout());
    loop {
        refresh_completions(shell);
        let prompt = StatusPrompt::new(&shell.database, shell.status());
        let signal = take_edited_statement(shell, &mut editor)
            .map_or_else(|| editor.read_line(&prompt), |text| Ok(Signal::Success(text)));
        match signal
            .map_err(|error| Failure::new(ExitStatus::Failed, format!("the terminal cannot be read: {error}")))?
        {
            Signal::Success(text) if handle_typed_text(shell, &text) == Some(StopReason::Quit) => {
                return Ok(());
            }
            Signal::CtrlD => return Ok(()),
            // ^C at the prompt clears the line.
            _ => {}
        }
    }
}

/// Runs what was typed, statement by statement, up to the first error.
fn handle_typed_text(shell: &mut Shell, text: &str) -> Option<StopReason> {
    let mut script = Script::typed(text);
    let stop = run_typed(shell, &mut script).unwrap_or_else(|error| {
        shell.show_error(&error, None);
        None
    });
    if let Some(statement) = script.into_interrupted_statement() {
        shell.edited = Some(statement + "\n");
    }
    stop
}

fn run_typed(shell: &mut Shell, script: &mut Script) -> Result<Option<StopReason>, SqlError> {
    while let Some(input) = script.next_input(shell.encoding, &shell.variables)? {
        if let Some(stop) = shell.run_item(input, script)? {
            return Ok(Some(stop));
        }
    }
    Ok(None)
}

/// Takes the pending text and returns it if it is a complete statement. Incomplete text goes into the line editor.
fn take_edited_statement(shell: &mut Shell, editor: &mut Reedline) -> Option<String> {
    let text = shell.edited.take()?;
    if !is_complete(&text) {
        editor.run_edit_commands(&[EditCommand::InsertString(text)]);
        return None;
    }
    shell.print_message(&text);
    if let Err(error) = editor.history_mut().save(HistoryItem::from_command_line(&text)) {
        tracing::warn!(%error, "the edited statement will not be remembered");
    }
    Some(text)
}

/// Reads the names for completion again, if they may have changed.
fn refresh_completions(shell: &mut Shell) {
    let idle = matches!(shell.status(), PromptStatus::Idle | PromptStatus::Unknown);
    if !shell.schema().stale || !idle {
        return;
    }
    let runtime = shell.runtime.clone();
    let Some(connection) = shell.connection.as_mut().filter(|connection| !connection.is_closed()) else { return };
    match runtime.block_on(Schema::read(connection.as_mut())) {
        Ok(fresh) => *shell.schema() = fresh,
        Err(error) => {
            tracing::debug!(error = error.message, "names for completion were not read");
            shell.schema().stale = false;
        }
    }
}
