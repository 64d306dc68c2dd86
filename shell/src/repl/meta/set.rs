//! `\set`, `\unset` and `\getenv`: variables, a few of which steer the shell.

use super::display::{self, parse_toggle};
use super::literal;
use crate::client::SqlError;
use crate::repl::lex::{TokenKind, tokenize};
use crate::repl::shell::Shell;
use std::env::VarError;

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

/// `\getenv VARIABLE NAME`. As in psql, the variable stays as it is if the environment has no such name.
pub(super) fn from_environment(shell: &mut Shell, variable: &str, name: &str) -> Result<(), SqlError> {
    match std::env::var(name) {
        Ok(value) => shell.set_variable(variable, &value),
        Err(VarError::NotPresent) => Ok(()),
        Err(VarError::NotUnicode(_)) => Err(SqlError::usage_error(format!("the value of {name} is not UTF-8"))),
    }
}

impl Shell {
    /// Whether `ON_ERROR_ROLLBACK` applies to the next statement.
    pub(in crate::repl) fn wants_error_rollback(&self) -> bool {
        match self.variables.0.get("ON_ERROR_ROLLBACK") {
            None => false,
            Some(mode) if mode.eq_ignore_ascii_case("interactive") => self.options.interactive && self.depth == 0,
            Some(mode) => mode.is_empty() || parse_toggle(Some(mode), false) == Ok(true),
        }
    }

    /// Sets a variable.
    ///
    /// # Errors
    /// The name is not one word, or is that of a mode of psql which this shell does not have.
    pub fn set_variable(&mut self, name: &str, value: &str) -> Result<(), SqlError> {
        if !tokenize(name).map(|piece| piece.token).eq([TokenKind::Word]) {
            return Err(SqlError::usage_error(format!("\"{name}\" is not a name for a variable")));
        }
        let is_on = || parse_toggle(Some(value).filter(|value| !value.is_empty()), false);
        match name {
            "ON_ERROR_STOP" => self.options.keep_going = !is_on()?,
            "QUIET" => self.options.quiet = is_on()?,
            "AUTOCOMMIT" if !is_on()? => {
                return Err(SqlError::usage_error(format!("{name} {value} is not supported")).with_hint("Use BEGIN."));
            }
            "ON_ERROR_ROLLBACK" if is_on().is_err() && !value.eq_ignore_ascii_case("interactive") => {
                return Err(SqlError::usage_error(format!("{name} is on, off or interactive, not \"{value}\"")));
            }
            _ => {}
        }
        self.variables.0.insert(name.to_owned(), value.to_owned());
        Ok(())
    }
}
