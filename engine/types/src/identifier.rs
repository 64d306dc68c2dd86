//! Identifiers: reserved words, quoting, and the nearest name for hints.

/// PostgreSQL's reserved words: not usable as names without quotes.
const RESERVED_KEYWORDS: &[&str] = &[
    "all",
    "analyse",
    "analyze",
    "and",
    "any",
    "array",
    "as",
    "asc",
    "asymmetric",
    "authorization",
    "binary",
    "both",
    "case",
    "cast",
    "check",
    "collate",
    "collation",
    "column",
    "concurrently",
    "constraint",
    "create",
    "cross",
    "current_catalog",
    "current_date",
    "current_role",
    "current_schema",
    "current_time",
    "current_timestamp",
    "current_user",
    "default",
    "deferrable",
    "desc",
    "distinct",
    "do",
    "else",
    "end",
    "except",
    "false",
    "fetch",
    "for",
    "foreign",
    "freeze",
    "from",
    "full",
    "grant",
    "group",
    "having",
    "ilike",
    "in",
    "initially",
    "inner",
    "intersect",
    "into",
    "is",
    "isnull",
    "join",
    "lateral",
    "leading",
    "left",
    "like",
    "limit",
    "localtime",
    "localtimestamp",
    "natural",
    "not",
    "notnull",
    "null",
    "offset",
    "on",
    "only",
    "or",
    "order",
    "outer",
    "overlaps",
    "placing",
    "primary",
    "references",
    "returning",
    "right",
    "select",
    "session_user",
    "similar",
    "some",
    "symmetric",
    "table",
    "tablesample",
    "then",
    "to",
    "trailing",
    "true",
    "union",
    "unique",
    "user",
    "using",
    "variadic",
    "verbose",
    "when",
    "where",
    "window",
    "with",
];

/// Keywords that may name a column, but no function or type. PostgreSQL quotes them too.
const COL_NAME_KEYWORDS: &str = "\
between bigint bit boolean char character coalesce dec decimal exists extract float greatest grouping inout int \
integer interval least national nchar none normalize nullif numeric out overlay position precision real row \
setof smallint substring time timestamp treat trim values varchar xmlattributes xmlconcat xmlelement xmlexists \
xmlforest xmlnamespaces xmlparse xmlpi xmlroot xmlserialize xmltable";

/// The longest name, in bytes.
pub const MAX_NAME_BYTES: usize = 63;

/// The longest start of a text that fits in a name, cut between characters.
pub fn truncate_name(text: &str) -> &str {
    &text[..text.floor_char_boundary(MAX_NAME_BYTES)]
}

/// Whether a lower-case word is reserved by PostgreSQL.
pub fn is_reserved_word(word: &str) -> bool {
    RESERVED_KEYWORDS.binary_search(&word).is_ok()
}

/// The name as it must be written in SQL: quoted unless it is a plain lower-case word and no keyword.
pub fn quote_ident(name: &str) -> String {
    let mut bytes = name.bytes();
    let plain = bytes.next().is_some_and(|first| first.is_ascii_lowercase() || first == b'_')
        && bytes.all(|byte| byte.is_ascii_lowercase() || byte.is_ascii_digit() || byte == b'_');
    // The search in the whole list is much faster than splitting it, and mostly fails.
    let names_only_columns =
        || COL_NAME_KEYWORDS.contains(name) && COL_NAME_KEYWORDS.split(' ').any(|word| word == name);
    if plain && !is_reserved_word(name) && !names_only_columns() {
        name.to_string()
    } else if name.contains('"') {
        ["\"", &name.replace('"', "\"\""), "\""].concat()
    } else {
        ["\"", name, "\""].concat()
    }
}

/// The candidate that is most like `name`, if one is near enough to be a typo.
pub fn closest_name<'a>(name: &str, candidates: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    let limit = (name.chars().count() / 3).min(3);
    candidates
        .into_iter()
        .filter(|candidate| *candidate != name && candidate.len().abs_diff(name.len()) <= limit)
        .map(|candidate| (strsim::osa_distance(name, candidate), candidate))
        .filter(|(distance, _)| *distance <= limit)
        .min()
        .map(|(_, candidate)| candidate)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reserved_words_are_found() {
        assert!(RESERVED_KEYWORDS.is_sorted());
        assert!(is_reserved_word("order") && !is_reserved_word("orders"));
    }

    #[test]
    fn names_are_quoted_only_where_needed() {
        assert_eq!(quote_ident("order_line"), "order_line");
        assert_eq!(quote_ident("order"), "\"order\"");
        assert_eq!(quote_ident("Strange\"one"), "\"Strange\"\"one\"");
    }

    #[test]
    fn near_names_are_found() {
        assert_eq!(closest_name("acounts", ["accounts", "branches"]), Some("accounts"));
        assert_eq!(closest_name("selct", ["delete", "select"]), Some("select"));
        assert_eq!(closest_name("xyz", ["accounts"]), None);
    }
}
