//! The keyword that a misspelt word was meant to be.

use quorate_types::identifier::{closest_name, is_reserved_word};

/// Words that begin a statement.
const STATEMENT_KEYWORDS: &[&str] = &[
    "abort",
    "alter",
    "analyze",
    "begin",
    "close",
    "commit",
    "copy",
    "create",
    "deallocate",
    "declare",
    "delete",
    "discard",
    "drop",
    "end",
    "execute",
    "explain",
    "fetch",
    "grant",
    "insert",
    "listen",
    "lock",
    "prepare",
    "release",
    "reset",
    "revoke",
    "rollback",
    "savepoint",
    "select",
    "set",
    "show",
    "start",
    "table",
    "truncate",
    "unlisten",
    "update",
    "vacuum",
    "values",
    "with",
];

/// Words that begin a clause.
const CLAUSE_KEYWORDS: &[&str] = &[
    "between",
    "cascade",
    "conflict",
    "constraint",
    "database",
    "default",
    "distinct",
    "exists",
    "foreign",
    "from",
    "group",
    "having",
    "index",
    "inner",
    "intersect",
    "into",
    "join",
    "limit",
    "offset",
    "order",
    "primary",
    "references",
    "returning",
    "schema",
    "sequence",
    "table",
    "union",
    "unique",
    "update",
    "using",
    "values",
    "where",
];

/// The keyword, in capitals, that an unexpected word was probably meant to be.
pub(crate) fn suggest_keyword(word: &str, begins_statement: bool) -> Option<String> {
    let word = word.to_lowercase();
    if STATEMENT_KEYWORDS.contains(&word.as_str())
        || CLAUSE_KEYWORDS.contains(&word.as_str())
        || is_reserved_word(&word)
    {
        return None;
    }
    let known = if begins_statement { STATEMENT_KEYWORDS } else { CLAUSE_KEYWORDS };
    closest_name(&word, known.iter().copied()).map(str::to_uppercase)
}
