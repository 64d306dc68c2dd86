//! The page of statements: those that take the most time, the slow ones, and the tables.

use super::PageKind;
use super::chart::Unit;
use super::parts::{bar, card, format_age, link, number_cell, table};
use super::query::{NamedRow, PageBuilder};
use maud::{Markup, html};

/// Leaves out the shell's own statements. Its queries name `pg_catalog` and read only system tables; the others have spellings
/// that users do not write. `pg_stat_statements` itself lists them all.
const TOP_STATEMENTS_SQL: &str = r"SELECT queryid, datname, query, calls, total_exec_time, mean_exec_time,
p99_exec_time, rows, retries, errors, lock_wait_time
FROM pg_stat_statements JOIN pg_database ON oid = dbid
WHERE queryid IS NOT NULL AND ($1::text = '' OR $1::text = ANY (relids::text[]))
AND NOT (query ~ 'pg_catalog\.' AND cardinality(relids) > 0 AND 16384 > ALL (relids::int8[]))
AND query !~ '^abort work$|^start transaction read only, not deferrable$'
AND query !~ '^(savepoint|release|rollback to) (savepoint )?quorate_'
AND query !~ '^(show datestyle|show role|set transaction read write)$'
AND query !~ '^select pg_catalog\.(to_regclass|count.* as counted$)|::pg_catalog\.text as last$'
ORDER BY total_exec_time DESC LIMIT 25";
const SLOW_STATEMENTS_SQL: &str = "SELECT * FROM quorate.slow_statements ORDER BY time DESC LIMIT 10";
const TABLES_SQL: &str = "SELECT *, pg_total_relation_size(relid) AS bytes
FROM (SELECT * FROM pg_stat_user_tables ORDER BY seq_tup_read + coalesce(idx_tup_fetch, 0) + n_tup_ins DESC LIMIT 10) busiest";

pub(super) async fn page(page: &mut PageBuilder<'_>) -> Markup {
    let relation = page.fields.get("table").to_owned();
    let top = page.query(TOP_STATEMENTS_SQL, &[&relation]).await;
    let most = top.first().and_then(|row| row.number("total_exec_time")).unwrap_or(0.0).max(1e-9);
    let statement = |row: NamedRow<'_>| {
        let time = |column: &str| number_cell(row.number(column), Unit::Milliseconds);
        let count = |column: &str| number_cell(row.number(column), Unit::Count);
        html! {
            td.wide { (plan_link(row, "datname")) (bar(row.number("total_exec_time").unwrap_or(0.0) / most)) }
            (time("total_exec_time")) (count("calls")) (time("mean_exec_time")) (time("p99_exec_time"))
            (time("lock_wait_time")) (count("retries")) (count("errors"))
        }
    };
    let headings = ["Statement", ">Total", ">Calls", ">Mean", ">p99", ">In locks", ">Retries", ">Errors"];
    let list = table(&headings, top.rows(), &statement);
    if !relation.is_empty() {
        let title = format!("Statements on {}", page.fields.get("name"));
        return html! { (card(&title, &top, "No statement that you may see has used this table.", list)) p { a href=(PageKind::Statements.path()) { "All statements" } } };
    }
    let slow = page.query(SLOW_STATEMENTS_SQL, &[]).await;
    let tables = page.query(TABLES_SQL, &[]).await;
    let late = |row: NamedRow<'_>| {
        html! {
            td.dim { (format_age(page.age(row, "time").unwrap_or(0.0))) " ago" }
            td.wide { (plan_link(row, "database")) }
            (number_cell(row.number("duration_ms"), Unit::Milliseconds)) (number_cell(row.number("lock_wait_ms"), Unit::Milliseconds))
            td { (row.text("user_name")) }
            td { @if row.value("sqlstate").is_null() { span.dim { "done" } } @else { "error " (row.text("sqlstate")) } }
        }
    };
    let used = |row: NamedRow<'_>| {
        html! {
            td.wide { a href=(link(PageKind::Statements, &[("table", &row.text("relid")), ("name", &row.text("relname"))])) { (row.text("relname")) } }
            (number_cell(row.number("bytes"), Unit::Bytes))
            @for column in ["seq_scan", "idx_scan", "n_tup_ins", "n_tup_upd", "n_tup_del"] { (number_cell(row.number(column), Unit::Count)) }
        }
    };
    let of_tables = ["Table", ">Size", ">Full scans", ">Index scans", ">Inserted", ">Updated", ">Deleted"];
    html! {
        (card("Most time", &top, "No statement has run since the nodes started.", list))
        (card("Slow", &slow, "No statement has taken longer than log_min_duration_statement, 300 ms by default.", table(&["When", "Statement", ">Took", ">In locks", "Role", "Outcome"], slow.rows(), &late)))
        (card(&format!("Busiest tables of {}", page.login.database), &tables, "This database has no tables yet.", table(&of_tables, tables.rows(), &used)))
    }
}

fn plan_link(row: NamedRow<'_>, database: &str) -> Markup {
    html! { a href=(link(PageKind::Plan, &[("id", &row.text("queryid")), ("db", &row.text(database))])) { code.text { (row.text("query")) } } }
}
