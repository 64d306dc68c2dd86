//! `\d NAME`: the columns, indexes and constraints of one table.

use super::super::shell::Shell;
use super::definitions::query_text_rows;
use super::describe::{SIZE_SQL, USER_SCHEMA_CONDITION};
use super::literal;
use crate::client::{Column, Row, SqlError, fetch};
use crate::repl::qualify_with_pg_catalog;
use quorate::sql::catalog::closest_name;

/// The facts that `\d` shows about a relation.
struct RelationInfo {
    oid: String,
    schema: String,
    name: String,
    kind: String,
}

/// Shows a table, view, index or sequence; `is_verbose` for `\d+`.
pub(super) fn describe(shell: &mut Shell, name: &str, is_verbose: bool) -> Result<(), SqlError> {
    let found = find(shell, name)?;
    let title = format!("{} \"{}.{}\"", kind(&found.kind), found.schema, found.name);
    shell.print_output(&title)?;
    show_columns(shell, &found, is_verbose)?;
    print_section(shell, "Indexes:", &indexes_query(&found.oid), |row| {
        let marks = match (row[1].as_deref(), row[2].as_deref()) {
            (Some("t"), _) => "PRIMARY KEY, ",
            (_, Some("t")) => "UNIQUE, ",
            _ => "",
        };
        let definition = row[3].clone().unwrap_or_default();
        let columns = definition.split_once(" USING ").map_or(definition.as_str(), |(_, columns)| columns);
        let columns = row[4].as_deref().unwrap_or(columns);
        format!("\"{}\" {marks}{columns}", row[0].clone().unwrap_or_default())
    })?;
    let constraint =
        |row: &Row| format!("\"{}\" {}", row[0].clone().unwrap_or_default(), row[1].clone().unwrap_or_default());
    print_section(shell, "Check constraints:", &constraints_query(&found.oid, "c"), constraint)?;
    print_section(shell, "Foreign-key constraints:", &constraints_query(&found.oid, "f"), constraint)?;
    print_section(shell, "Triggers:", &super::routines::triggers_query(&found.oid), |row| {
        row[0].clone().unwrap_or_default()
    })?;
    let oid = literal(&found.oid);
    let mut more = Vec::from(super::partitions::describe_sections(&oid));
    more.extend(super::publications::describe_sections(&oid));
    // For scripts, `+` adds nothing but columns.
    if is_verbose && shell.screen_width().is_some() {
        more.extend(verbose_sections(&oid));
    }
    more.iter().try_for_each(|(title, sql)| print_section(shell, title, sql, |row| row[0].clone().unwrap_or_default()))
}

/// The titles that `\d+` adds, with the queries of their lines.
fn verbose_sections(oid: &str) -> [(&'static str, String); 3] {
    let relation = format!("FROM pg_class c WHERE c.oid = {oid}::oid");
    let comment = "obj_description(c.oid, 'pg_class')";
    [
        (
            "View definition:",
            format!("SELECT string_to_table(pg_get_viewdef(c.oid, true), E'\\n') {relation} AND relkind IN ('v', 'm')"),
        ),
        ("Size:", format!("SELECT {SIZE_SQL} {relation} AND relkind NOT IN ('v', 'S', 'c')")),
        ("Description:", format!("SELECT {comment} {relation} AND {comment} IS NOT NULL")),
    ]
}

fn find(shell: &mut Shell, name: &str) -> Result<RelationInfo, SqlError> {
    let (schema, table) = match name.split_once('.') {
        Some((schema, table)) => (Some(fold_identifier(schema)), fold_identifier(table)),
        None => (None, fold_identifier(name)),
    };
    let place = match &schema {
        Some(schema) => format!("n.nspname = {}", literal(schema)),
        None => "pg_table_is_visible(c.oid)".to_owned(),
    };
    let sql = format!(
        "SELECT c.oid, n.nspname, c.relname, c.relkind FROM pg_class c \
         JOIN pg_namespace n ON n.oid = c.relnamespace WHERE c.relname = {} AND {place} ORDER BY 2",
        literal(&table)
    );
    let runtime = shell.runtime.clone();
    let rows = runtime.block_on(fetch(shell.session()?.as_mut(), &qualify_with_pg_catalog(&sql)))?;
    let text = |row: &Row, at: usize| row.get(at).cloned().flatten().unwrap_or_default();
    match rows.first() {
        Some(row) => {
            Ok(RelationInfo { oid: text(row, 0), schema: text(row, 1), name: text(row, 2), kind: text(row, 3) })
        }
        None => Err(missing_relation_error(shell, name, &table)),
    }
}

fn missing_relation_error(shell: &mut Shell, name: &str, table: &str) -> SqlError {
    let error = SqlError::usage_error(format!("relation \"{name}\" does not exist"));
    let sql = format!(
        "SELECT c.relname FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace \
         WHERE c.relkind IN ('r', 'p', 'v', 'm') AND {USER_SCHEMA_CONDITION} AND pg_table_is_visible(c.oid)"
    );
    let tables = query_text_rows::<1>(shell, &sql).unwrap_or_default();
    match closest_name(table, tables.iter().map(|[name]| name.as_str())) {
        Some(near) => error.with_hint(format!("Did you mean \"{near}\"?")),
        None => error,
    }
}

/// A name as the catalog has it: lower case unless quoted.
pub(super) fn fold_identifier(name: &str) -> String {
    match name.strip_prefix('"').and_then(|name| name.strip_suffix('"')) {
        Some(quoted) => quoted.to_owned(),
        None => name.to_lowercase(),
    }
}

fn kind(letter: &str) -> &'static str {
    match letter {
        "r" | "p" => "Table",
        "v" => "View",
        "i" | "I" => "Index",
        "S" => "Sequence",
        _ => "Relation",
    }
}

fn show_columns(shell: &mut Shell, found: &RelationInfo, is_verbose: bool) -> Result<(), SqlError> {
    let sql = format!(
        "SELECT a.attname, format_type(a.atttypid, a.atttypmod), CASE WHEN a.attnotnull THEN 'not null' END, \
         format(CASE a.attgenerated WHEN 's' THEN 'generated always as (%s) stored' \
         WHEN 'v' THEN 'generated always as (%s)' ELSE '%s' END, pg_get_expr(d.adbin, d.adrelid)), \
         col_description(a.attrelid, a.attnum) FROM pg_attribute a \
         LEFT JOIN pg_attrdef d ON d.adrelid = a.attrelid AND d.adnum = a.attnum \
         WHERE a.attrelid = {}::oid AND a.attnum > 0 AND NOT a.attisdropped ORDER BY a.attnum",
        literal(&found.oid)
    );
    let titles = ["Column", "Type", "Nullable", "Default", "Description"];
    let count = if is_verbose { 5 } else { 4 };
    let rows = query_text_rows::<5>(shell, &sql)?;
    let rows = rows.into_iter().map(|row| row.into_iter().take(count).map(Some).collect()).collect();
    shell.print_table(titles.into_iter().take(count).map(Column::text).collect(), rows)
}

fn indexes_query(oid: &str) -> String {
    format!(
        "SELECT c.relname, i.indisprimary, i.indisunique, pg_get_indexdef(i.indexrelid), \
         (SELECT pg_get_constraintdef(x.oid) FROM pg_constraint x WHERE x.conrelid = i.indrelid AND x.conindid = c.oid AND x.contype = 'x') \
         FROM pg_index i JOIN pg_class c ON c.oid = i.indexrelid \
         WHERE i.indrelid = {}::oid ORDER BY i.indisprimary DESC, c.relname",
        literal(oid)
    )
}

fn constraints_query(oid: &str, kind: &str) -> String {
    format!(
        "SELECT r.conname, pg_get_constraintdef(r.oid) FROM pg_constraint r \
         WHERE r.conrelid = {}::oid AND r.contype = {} ORDER BY 1",
        literal(oid),
        literal(kind)
    )
}

/// Writes a line per row of a query under a title, if there are rows.
fn print_section(shell: &mut Shell, title: &str, sql: &str, line: impl Fn(&Row) -> String) -> Result<(), SqlError> {
    let runtime = shell.runtime.clone();
    let rows = runtime.block_on(fetch(shell.session()?.as_mut(), &qualify_with_pg_catalog(sql)))?;
    if rows.is_empty() {
        return Ok(());
    }
    shell.print_output(title)?;
    for row in &rows {
        let text = format!("    {}", line(row));
        shell.print_wrapped(&text)?;
    }
    Ok(())
}
