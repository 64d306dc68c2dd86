//! Binds the command's own queries to `pg_catalog`.
//!
//! They run with the user's rights on the user's search path, where another role may have put a function with a better
//! fitting signature, or a view or a type of the same name. The path itself has to stay: it decides how names are
//! printed.

use super::lex::{TokenKind, tokenize};

/// Words of the grammar that look like the name of a function or a type.
const FUNCTION_LIKE_KEYWORDS: [&str; 7] = ["array", "bigint", "coalesce", "extract", "greatest", "least", "nullif"];

/// `sql` with `pg_catalog.` before each function, each type after `::`, and each name that begins with `pg_`. Names
/// that come from the user must stand in it as strings.
pub fn qualify_with_pg_catalog(sql: &str) -> String {
    let mut out = String::with_capacity(sql.len());
    for piece in tokenize(sql) {
        let (word, before, after) = (piece.text(sql), &sql[..piece.start], &sql[piece.end..]);
        let is_built_in = after.starts_with('(') || before.ends_with("::") || word.starts_with("pg_");
        let is_bare = !before.ends_with('.') && !after.starts_with('.');
        if piece.token == TokenKind::Word && is_built_in && is_bare && !piece.is(sql, &FUNCTION_LIKE_KEYWORDS) {
            out.push_str("pg_catalog.");
        }
        out.push_str(word);
    }
    out
}

#[cfg(test)]
mod tests {
    #[test]
    fn functions_types_and_catalogs_get_their_schema() {
        let sql =
            "SELECT lower(a)::text, coalesce(quorate.f(), 'g(pg_x)') FROM pg_class, pg_catalog.pg_am WHERE a IN (1)";
        let expected = "SELECT pg_catalog.lower(a)::pg_catalog.text, coalesce(quorate.f(), 'g(pg_x)') \
                        FROM pg_catalog.pg_class, pg_catalog.pg_am WHERE a IN (1)";
        assert_eq!(super::qualify_with_pg_catalog(sql), expected);
    }
}
