//! The read-and-run loop at a terminal.

use super::editor::{edit_mode, editor};
use super::prompt::StatusPrompt;
use super::run::StopReason;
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
        editor = editor.with_edit_mode(edit_mode(shell.settings.vi_keys));
        let signal = match take_edited_statement(shell, &mut editor) {
            Some(text) => Ok(Signal::Success(text)),
            None => read_line(shell, &mut editor),
        };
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

/// Reads at the prompt, while completion has the session.
fn read_line(shell: &mut Shell, editor: &mut Reedline) -> std::io::Result<Signal> {
    let prompt = StatusPrompt::new(&shell.database, shell.status());
    let is_in_transaction = |shell: &Shell| {
        shell.connection.as_ref().is_some_and(|session| !session.is_closed() && session.status() == PromptStatus::Open)
    };
    let was_in_transaction = is_in_transaction(shell);
    shell.lend_session();
    let signal = editor.read_line(&prompt);
    shell.take_session_back();

    // The statement was meant for that transaction, so it must not run in a new session.
    if was_in_transaction && !is_in_transaction(shell) && matches!(signal, Ok(Signal::Success(_))) {
        let error = SqlError::connection_error("the transaction was lost while the line was typed");
        shell.show_error(&error.with_hint("The line was not run."), None);
        return Ok(Signal::Success(String::new()));
    }
    signal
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
