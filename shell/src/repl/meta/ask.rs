//! Commands that ask the user: `\password`, `\prompt`.
//!
//! Invariant: a password leaves this file only as a salted SCRAM verifier.

use super::definitions::query_text_rows;
use super::literal;
use super::relation::fold_identifier;
use crate::client::{SqlError, prompt_for_password};
use crate::render::sanitize_message;
use crate::repl::keyboard::InterruptListener;
use crate::repl::shell::Shell;
use postgres_protocol::password::scram_sha_256;

/// `\password [ROLE]`
pub(super) fn password(shell: &mut Shell, role: Option<&str>) -> Result<(), SqlError> {
    let wanted = role.map_or("current_user".to_owned(), |role| literal(&fold_identifier(role)));
    let found = query_text_rows(shell, &format!("SELECT quote_ident(rolname) FROM pg_roles WHERE rolname = {wanted}"))?;
    let [[role]] = &found[..] else {
        let error = SqlError::usage_error(format!("there is no role {}", role.unwrap_or_default()));
        return Err(error.with_hint("\\du lists them."));
    };

    // The listener keeps ^C from ending the shell.
    let _interrupts = InterruptListener::new(&shell.runtime)?;
    shell.flush();
    let ask = |prompt: String| {
        shell.runtime.block_on(prompt_for_password(prompt)).map_err(|error| SqlError::usage_error(error.message))
    };
    let typed = ask(format!("New password for {}: ", sanitize_message(role)))?;
    if typed.is_empty() {
        let hint = format!("To remove the password: ALTER ROLE {role} PASSWORD NULL;");
        return Err(SqlError::usage_error("the password is empty").with_hint(hint));
    }
    if typed != ask("Enter it again: ".to_owned())? {
        return Err(SqlError::usage_error("the passwords differ"));
    }

    shell.show(&format!("ALTER ROLE {role} PASSWORD {}", literal(&scram_sha_256(&typed))), false)
}

/// `\prompt [TEXT] VARIABLE`
pub(super) fn prompt(shell: &mut Shell, text: &str, variable: &str) -> Result<(), SqlError> {
    shell.flush();
    let mut line = String::new();
    if shell.terminal.stdin {
        line = InterruptListener::new(&shell.runtime)?.line(text)?;
    } else if shell.script_is_piped {
        let error = SqlError::usage_error("standard input holds the statements, so it has no answer for \\prompt");
        return Err(error.with_hint("Pass the statements with -f, or the value with --set."));
    } else {
        let read = std::io::stdin().read_line(&mut line);
        read.map_err(|error| SqlError::io_action_error("read", "standard input", &error))?;
    }
    if line.is_empty() {
        return Err(SqlError::usage_error("the input ended before \\prompt had an answer"));
    }
    shell.set_variable(variable, line.trim_end_matches(['\r', '\n']))
}
