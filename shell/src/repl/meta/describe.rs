//! Lists of the catalog: tables, indexes, schemas, roles, databases.

use super::super::shell::Shell;
use super::literal;
use crate::client::SqlError;
use crate::repl::qualify_with_pg_catalog;

/// Schemas that lists leave out.
pub(super) const USER_SCHEMA_CONDITION: &str =
    "n.nspname NOT IN ('pg_catalog', 'information_schema', 'quorate', 'pg_toast')";

const RELKIND_NAME_SQL: &str = "CASE c.relkind WHEN 'r' THEN 'table' WHEN 'p' THEN 'table' WHEN 'v' THEN 'view' \
                     WHEN 'S' THEN 'sequence' WHEN 'i' THEN 'index' ELSE 'other' END";

/// Relations of these kinds whose names fit.
pub(super) fn relations(shell: &mut Shell, kinds: &[&str], pattern: Option<&str>) -> Result<(), SqlError> {
    let kinds: Vec<String> = kinds.iter().map(|kind| literal(kind)).collect();
    let sql = format!(
        "SELECT n.nspname AS schema, c.relname AS name, {RELKIND_NAME_SQL} AS kind, r.rolname AS owner \
         FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace \
         LEFT JOIN pg_roles r ON r.oid = c.relowner \
         WHERE c.relkind IN ({}) AND {USER_SCHEMA_CONDITION}{} ORDER BY 1, 2",
        kinds.join(", "),
        pattern_condition(pattern, "c.relname"),
    );
    shell.show(&qualify_with_pg_catalog(&sql), false)
}

/// Indexes whose names fit.
pub(super) fn indexes(shell: &mut Shell, pattern: Option<&str>) -> Result<(), SqlError> {
    let sql = format!(
        "SELECT n.nspname AS schema, c.relname AS name, t.relname AS \"table\", i.indisunique AS \"unique\" \
         FROM pg_index i JOIN pg_class c ON c.oid = i.indexrelid \
         JOIN pg_class t ON t.oid = i.indrelid JOIN pg_namespace n ON n.oid = c.relnamespace \
         WHERE {USER_SCHEMA_CONDITION}{} ORDER BY 1, 3, 2",
        pattern_condition(pattern, "c.relname"),
    );
    shell.show(&qualify_with_pg_catalog(&sql), false)
}

pub(super) fn schemas(shell: &mut Shell) -> Result<(), SqlError> {
    let sql = format!("SELECT n.nspname AS name FROM pg_namespace n WHERE {USER_SCHEMA_CONDITION} ORDER BY 1");
    shell.show(&qualify_with_pg_catalog(&sql), false)
}

/// Roles, and whose members they are.
pub(super) fn roles(shell: &mut Shell) -> Result<(), SqlError> {
    let sql = "SELECT r.rolname AS name, r.rolsuper AS superuser, r.rolcanlogin AS login, \
               array(SELECT b.rolname FROM pg_auth_members m JOIN pg_roles b ON b.oid = m.roleid \
                     WHERE m.member = r.oid ORDER BY 1) AS member_of \
               FROM pg_roles r WHERE r.rolname !~ '^pg_' ORDER BY 1";
    shell.show(&qualify_with_pg_catalog(sql), false)
}

/// Access lists of tables and sequences, and of columns that have their own.
pub(super) fn list_privileges(shell: &mut Shell, pattern: Option<&str>) -> Result<(), SqlError> {
    let sql = format!(
        "SELECT n.nspname AS schema, c.relname AS name, {RELKIND_NAME_SQL} AS kind, \
         array_to_string(c.relacl, E'\\n') AS rights, \
         array_to_string(array(SELECT a.attname || ': ' || array_to_string(a.attacl, ', ') \
                               FROM pg_attribute a WHERE a.attrelid = c.oid AND a.attacl IS NOT NULL), E'\\n') \
         AS columns \
         FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace \
         WHERE c.relkind IN ('r', 'p', 'S') AND {USER_SCHEMA_CONDITION}{} ORDER BY 1, 2",
        pattern_condition(pattern, "c.relname"),
    );
    shell.show(&qualify_with_pg_catalog(&sql), false)
}

pub(super) fn databases(shell: &mut Shell) -> Result<(), SqlError> {
    let sql = "SELECT d.datname AS name, r.rolname AS owner FROM pg_database d \
               LEFT JOIN pg_roles r ON r.oid = d.datdba ORDER BY 1";
    shell.show(&qualify_with_pg_catalog(sql), false)
}

/// A condition for psql's patterns: `*` any characters, `?` one.
pub(super) fn pattern_condition(pattern: Option<&str>, column: &str) -> String {
    let Some(pattern) = pattern else { return String::new() };
    let mut like = String::new();
    for c in pattern.to_lowercase().chars() {
        match c {
            '*' => like.push('%'),
            '?' => like.push('_'),
            '_' | '%' | '\\' => like.extend(['\\', c]),
            c => like.push(c),
        }
    }
    format!(" AND {column} LIKE {}", literal(&like))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn patterns_are_those_of_psql() {
        assert_eq!(pattern_condition(Some("Acc*_?"), "n"), " AND n LIKE 'acc%\\__'");
        assert_eq!(pattern_condition(Some("o'b"), "n"), " AND n LIKE 'o''b'");
        assert_eq!(pattern_condition(None, "n"), "");
    }
}
