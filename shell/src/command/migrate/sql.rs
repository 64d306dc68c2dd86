//! Names and answers, as both sides write them.

use crate::client::Row;
use crate::render::quoted;
use std::fmt;

/// Makes both sides write values alike, hide no row, and let no time limit of the database end a step.
pub(super) const SESSION_SETUP_SQL: &str = "SET search_path = pg_catalog; SET standard_conforming_strings = on; \
    SET DateStyle = 'ISO, MDY'; SET IntervalStyle = postgres; SET TimeZone = 'UTC'; SET extra_float_digits = 3; \
    SET bytea_output = hex; SET lc_monetary = 'C'; SET row_security = off; SET default_transaction_read_only = off; \
    SET statement_timeout = 0; SET lock_timeout = 0; SET idle_in_transaction_session_timeout = 0; \
    SET idle_session_timeout = 0";

/// The relations of the database's users, as `c`, with their schemas as `n`. More conditions may follow.
pub(super) const USER_RELATIONS_SQL: &str = "pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace \
    WHERE c.oid >= 16384 AND c.relpersistence <> 't' \
    AND n.nspname NOT IN ('pg_catalog', 'pg_toast', 'information_schema', 'quorate_migrate')";

/// The condition for a relation whose changes PostgreSQL can publish.
pub(super) const PUBLISHABLE_CONDITION: &str = "c.relkind = 'r' AND c.relpersistence = 'p'";

pub(super) const UNLOGGED_CONDITION: &str = "c.relkind = 'r' AND c.relpersistence = 'u'";

pub(super) const SEQUENCE_CONDITION: &str = "c.relkind = 'S'";

/// The condition for a table whose partitions are ranges of text in the order of a language.
pub(super) const COLLATED_PARTITION_CONDITION: &str = "c.oid IN (SELECT partrelid FROM pg_partitioned_table, \
    unnest(partcollation::oid[]) AS key (id) WHERE partstrat = 'r' AND id NOT IN (0, 950, 951) AND (id <> 100 OR 'a' < 'B'::text))";

/// A relation.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct RelationName {
    pub(super) schema: String,
    pub(super) name: String,
}

impl RelationName {
    pub(super) fn new(schema: String, name: String) -> RelationName {
        RelationName { schema, name }
    }

    /// The query for the names of the relations that meet a condition, in the order of their creation.
    pub(super) fn names_query(condition: &str) -> String {
        format!("SELECT n.nspname, c.relname FROM {USER_RELATIONS_SQL} AND {condition} ORDER BY c.oid")
    }

    pub(super) fn from_rows<T: FromIterator<RelationName>>(rows: Vec<[String; 2]>) -> T {
        rows.into_iter().map(|[schema, name]| RelationName { schema, name }).collect()
    }

    /// A column of the relation, for a message.
    pub(super) fn column_label(&self, name: &str) -> String {
        format!("{self}.{}", quoted(name))
    }

    pub(super) fn to_quoted_sql(&self) -> String {
        format!("{}.{}", quote_identifier(&self.schema), quote_identifier(&self.name))
    }
}

impl fmt::Display for RelationName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}", quoted(&self.schema), quoted(&self.name))
    }
}

/// The query for the columns of all tables that can be published, in their order: schema, table and name.
pub(super) fn all_columns_query() -> String {
    filtered_columns_query("true")
}

/// Like [`all_columns_query`], for those of pgvector's types, and of the arrays, domains and composite types that hold them.
pub(super) fn vector_columns_query() -> String {
    filtered_columns_query(
        "a.atttypid IN (WITH RECURSIVE holder (id) AS (\
         SELECT t.oid FROM pg_type t, pg_proc p WHERE p.oid = t.typoutput AND p.proname IN ('vector_out', 'halfvec_out') \
         UNION SELECT whole FROM holder JOIN (SELECT oid, unnest(ARRAY[typelem, typbasetype]) FROM pg_type \
         UNION ALL SELECT t.oid, f.atttypid FROM pg_type t JOIN pg_attribute f ON f.attrelid = t.typrelid\
         ) parts (whole, part) ON part = id) TABLE holder)",
    )
}

fn filtered_columns_query(condition: &str) -> String {
    format!(
        "SELECT n.nspname, c.relname, a.attname FROM pg_attribute a, {USER_RELATIONS_SQL} AND {PUBLISHABLE_CONDITION} \
         AND a.attrelid = c.oid AND a.attnum > 0 AND NOT a.attisdropped AND {condition} ORDER BY c.oid, a.attnum"
    )
}

/// A name in quotes, always: the two sides reserve different words.
pub(super) fn quote_identifier(name: &str) -> String {
    format!("\"{}\"", name.replace('"', "\"\""))
}

/// Tables for a statement that would otherwise take their children too.
pub(super) fn only_tables_sql<'a>(tables: impl IntoIterator<Item = &'a RelationName>) -> String {
    tables.into_iter().map(|table| format!("ONLY {}", table.to_quoted_sql())).collect::<Vec<_>>().join(", ")
}

/// The first `N` values of each row; NULL is the empty text.
pub(super) fn rows_to_strings<const N: usize>(rows: Vec<Row>) -> Vec<[String; N]> {
    let row = |row: Row| {
        let mut values = row.into_iter();
        std::array::from_fn(|_| values.next().flatten().unwrap_or_default())
    };
    rows.into_iter().map(row).collect()
}

/// The last row; empty texts if there is none.
pub(super) fn last<const N: usize>(mut rows: Vec<[String; N]>) -> [String; N] {
    rows.pop().unwrap_or_else(|| std::array::from_fn(|_| String::new()))
}

/// A count; 0 for NULL.
pub(super) fn parse_count(text: &str) -> u64 {
    text.parse().unwrap_or(0)
}

/// The start of a list, for a message.
pub(super) fn abbreviated_list(items: impl IntoIterator<Item = impl fmt::Display>) -> String {
    const MAX_LISTED_ITEMS: usize = 10;
    let items: Vec<String> = items.into_iter().map(|item| item.to_string()).collect();
    match items.split_at_checked(MAX_LISTED_ITEMS) {
        Some((shown, more)) if !more.is_empty() => format!("{} and {} more", shown.join(", "), more.len()),
        _ => items.join(", "),
    }
}
