//! Word lists of PostgreSQL. Each file holds the answer to a query, filled into lines.
//!
//! ```text
//!   functions.txt         in version 15: SELECT DISTINCT proname FROM pg_proc WHERE pronamespace = 11 ORDER BY 1
//!   newer_functions.txt   the further names that this gives in version 18 and Quorate lacks, and merge_action
//!   keywords.txt          in version 15: SELECT word || ':' || catcode::text || CASE WHEN barelabel THEN '' ELSE '!' END
//!                         FROM pg_get_keywords()
//! ```
//! `signatures.sql` writes `signatures.txt`, for `unsupported.rs`.

pub(crate) mod unsupported;

use crate::Volatility::{Stable, Volatile};
use crate::{Builtin, builtin};
use quorate_types::budget::ListBuilder;
use quorate_types::{Type, Value};

pub(crate) static BUILTINS: &[Builtin] = &[
    builtin(
        "pg_get_keywords() -> setof (word text, catcode \"char\", barelabel bool, catdesc text, baredesc text)",
        Stable,
        |_| {
            let entries =
                include_str!("keywords.txt").split_ascii_whitespace().filter_map(|entry| entry.split_once(':'));
            Ok(ListBuilder::collect(entries.map(|(word, code)| Ok(keyword(word, code))))?.finish(Type::Record))
        },
    ),
    // The log goes to the standard error stream, and nothing is ever replayed from a primary.
    builtin("pg_current_logfile(text?) -> text", Volatile, |_| Ok(Value::Null)).takes_nulls(),
    builtin("pg_last_xact_replay_timestamp() -> timestamptz", Volatile, |_| Ok(Value::Null)),
    builtin("pg_jit_available() -> bool", Volatile, |_| Ok(false.into())),
    // Counters are current at each read, so there is no snapshot to clear and nothing to flush.
    builtin("pg_stat_clear_snapshot() -> void; pg_stat_force_next_flush() -> void", Volatile, |_| Ok("".into()))
        .takes_nulls(),
    // No multixact is ever made, so the next one is always the first.
    builtin("mxid_age(xid) -> int4", Stable, |c| {
        Ok(Value::Int4(if c.int(0) == 0 { i32::MAX } else { 1_i32.wrapping_sub(c.int(0) as i32) }))
    }),
];

fn keyword(word: &str, code: &str) -> Value {
    let (category, is_bare) = (code.trim_end_matches('!'), !code.ends_with('!'));
    let meaning = match category {
        "U" => "unreserved",
        "C" => "unreserved (cannot be function or type name)",
        "T" => "reserved (can be function or type name)",
        _ => "reserved",
    };
    let label = if is_bare { "can be bare label" } else { "requires AS" };
    Value::Record([word.into(), category.into(), is_bare.into(), meaning.into(), label.into()].into())
}

/// Whether PostgreSQL has a built-in function of this name.
pub fn is_in_postgres(name: &str) -> bool {
    let lists = [include_str!("functions.txt"), include_str!("newer_functions.txt")];
    is_sql_json(name) || lists.iter().flat_map(|list| list.split_ascii_whitespace()).any(|known| known == name)
}

/// Whether this is a function of SQL/JSON. They are syntax in PostgreSQL, with clauses among their arguments.
pub fn is_sql_json(name: &str) -> bool {
    const SQL_JSON_NAME_SUFFIXES: [&str; 10] =
        ["array", "arrayagg", "exists", "object", "objectagg", "query", "scalar", "serialize", "table", "value"];
    name.strip_prefix("json_").is_some_and(|ending| SQL_JSON_NAME_SUFFIXES.contains(&ending))
}
