//! Hints that the shell adds to the errors of statements.

use crate::client::SqlError;

/// Adds a hint if the statement has an invisible character. Text from web pages and word processors has such
/// characters, which SQL reads as part of a word.
pub(super) fn with_hints(error: SqlError, sql: &str) -> SqlError {
    let blamed =
        error.span.and_then(|(start, _)| sql.get(start..)?.split_ascii_whitespace().next()).unwrap_or_default();
    match blamed.chars().find(|c| matches!(c, '\u{a0}' | '\u{200b}' | '\u{202f}' | '\u{feff}')) {
        Some(c) => error.with_hint(format!("The text has the invisible character U+{:04X} here.", u32::from(c))),
        None => error,
    }
}
