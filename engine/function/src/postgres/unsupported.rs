//! The functions of PostgreSQL 15 that Quorate lacks, with their types, so that a query can name one without calling it.

use crate::Volatility::Volatile;
use crate::{Builtin, Signature, builtin};
use quorate_types::error::Error;

const SIGNATURES: &str = include_str!("signatures.txt");

/// Stands for the function whose name is the first argument. It is volatile, so that only a row that reaches it calls it.
pub static UNSUPPORTED_FUNCTION_STUB: Builtin =
    builtin("refused(text, any?...) -> any", Volatile, |c| Err(unsupported_function_error(c.text(0)))).takes_nulls();

/// The error of a function that PostgreSQL has and Quorate has not.
pub fn unsupported_function_error(name: &str) -> Error {
    let hint = "The page \"Functions\" of the manual lists the functions that exist.";
    Error::unsupported(format!("function {name} is not supported"), hint)
}

/// PostgreSQL's signatures of a name that Quorate lacks.
pub fn unsupported_signatures(name: &str) -> Vec<Signature> {
    if crate::signatures(name).is_some() {
        return Vec::new();
    }
    let is_named = |line: &&str| line.strip_prefix(name).is_some_and(|rest| rest.starts_with('('));
    SIGNATURES.lines().filter(is_named).map(|line| Signature::read(line, &UNSUPPORTED_FUNCTION_STUB)).collect()
}
