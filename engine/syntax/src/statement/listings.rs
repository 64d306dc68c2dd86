//! The forms of SHOW that are short for a query of system tables. Their columns have the names that CockroachDB gives them.

use super::StatementKind;
use crate::front::parse_without_bulk_path;
use crate::lex::token_cursor::TokenCursor;
use quorate_types::error::Result;
use quorate_types::identifier::quote_ident;

/// The word after SHOW, and its query. Every role may read these tables, and no name depends on the search path.
const SHOW_QUERIES: [(&str, &str); 3] = [
    ("jobs", "SELECT * FROM quorate.jobs"),
    (
        "databases",
        "SELECT datname AS database_name, pg_catalog.pg_get_userbyid(datdba) AS owner \
         FROM pg_catalog.pg_database ORDER BY 1",
    ),
    (
        "schemas",
        "SELECT nspname AS schema_name, pg_catalog.pg_get_userbyid(nspowner) AS owner \
         FROM pg_catalog.pg_namespace WHERE NOT pg_catalog.pg_is_other_temp_schema(oid) ORDER BY 1",
    ),
];

const SHOW_TABLES_QUERY: &str = "SELECT nspname AS schema_name, relname AS table_name, \
    CASE relkind WHEN 'v' THEN 'view' WHEN 'm' THEN 'materialized view' WHEN 'S' THEN 'sequence' ELSE 'table' END AS type, \
    pg_catalog.pg_get_userbyid(relowner) AS owner, \
    CASE WHEN reltuples >= 0 AND relkind <> 'S' THEN reltuples::bigint END AS estimated_row_count \
    FROM pg_catalog.pg_class JOIN pg_catalog.pg_namespace n ON n.oid = relnamespace \
    WHERE relkind IN ('r', 'p', 'v', 'm', 'S')";
const USER_SCHEMAS_FILTER: &str =
    "nspname NOT IN ('pg_catalog', 'information_schema', 'quorate') AND NOT pg_catalog.pg_is_other_temp_schema(n.oid)";

/// After SHOW: the query that the rest stands for, if it is a listing.
pub(super) fn parse_show_listing(cursor: &mut TokenCursor<'_>) -> Result<Option<StatementKind>> {
    let Some(query) = listing_query_text(cursor)? else { return Ok(None) };
    Ok(parse_without_bulk_path(&query)?.pop().map(|statement| statement.kind.clone()))
}

fn listing_query_text(cursor: &mut TokenCursor<'_>) -> Result<Option<String>> {
    if cursor.eat("tables from") {
        // The cast reports a schema that does not exist.
        let schema = quote_ident(&cursor.name()?).replace('\'', "''");
        return Ok(Some(format!("{SHOW_TABLES_QUERY} AND n.oid = '{schema}'::pg_catalog.regnamespace ORDER BY 2")));
    }
    // `SHOW tables.x` names a setting.
    if cursor.peek_nth(1).is_some() {
        return Ok(None);
    }
    if cursor.eat("tables") {
        return Ok(Some(format!("{SHOW_TABLES_QUERY} AND {USER_SCHEMAS_FILTER} ORDER BY 1, 2")));
    }
    Ok(SHOW_QUERIES.iter().find(|(word, _)| cursor.eat(word)).map(|(_, query)| (*query).to_owned()))
}
