//! `\set` and `\unset`: variables, a few of which steer the shell.

use super::display::{self, parse_toggle};
use super::literal;
use crate::client::SqlError;
use crate::repl::lex::{TokenKind, tokenize};
use crate::repl::shell::Shell;

/// `\set [NAME [VALUE...]]`; `text` is the arguments as they were written.
pub(super) fn set(shell: &mut Shell, text: &str, args: &[&str]) -> Result<(), SqlError> {
    let [name, value @ ..] = args else {
        let lines: Vec<String> =
            shell.variables.0.iter().map(|(name, value)| format!("{name} = {}", literal(value))).collect();
        return lines.iter().try_for_each(|line| shell.print_output(line));
    };
    if tokenize(text).any(|piece| piece.is(text, &["`"])) {
        let error = SqlError::usage_error("commands in backquotes are not supported");
        return Err(error.with_hint("Pass the value from outside: --set NAME=\"$(command)\"."));
    }
    match *name {
        "safe" => display::set(shell, args)?,
        // Also names of `\pset`. With a value that the setting does not take, they are ordinary variables.
        "format" | "rows" | "expanded" => drop(display::set(shell, args)),
        "x" if matches!(value, ["on" | "off" | "auto"]) => display::set(shell, args)?,
        _ => {}
    }
    shell.set_variable(name, &value.concat())
}

/// `\unset NAME`
pub(super) fn unset(shell: &mut Shell, name: &str) {
    shell.variables.0.remove(name);
    match name {
        "ON_ERROR_STOP" => shell.options.keep_going = true,
        "QUIET" => shell.options.quiet = false,
        _ => {}
    }
}

impl Shell {
    /// Sets a variable.
    ///
    /// # Errors
    /// The name is not one word, or is that of a mode of psql which this shell does not have.
    pub fn set_variable(&mut self, name: &str, value: &str) -> Result<(), SqlError> {
        if !tokenize(name).map(|piece| piece.token).eq([TokenKind::Word]) {
            return Err(SqlError::usage_error(format!("\"{name}\" is not a name for a variable")));
        }
        let is_on = || parse_toggle(Some(value).filter(|value| !value.is_empty()), false);
        let unsupported =
            |hint: &str| Err(SqlError::usage_error(format!("{name} {value} is not supported")).with_hint(hint));
        match name {
            "ON_ERROR_STOP" => self.options.keep_going = !is_on()?,
            "QUIET" => self.options.quiet = is_on()?,
            "AUTOCOMMIT" if !is_on()? => return unsupported("Use BEGIN."),
            "ON_ERROR_ROLLBACK" if is_on() != Ok(false) => return unsupported("Use SAVEPOINT."),
            _ => {}
        }
        self.variables.0.insert(name.to_owned(), value.to_owned());
        Ok(())
    }
}
