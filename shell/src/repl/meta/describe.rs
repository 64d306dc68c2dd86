//! Lists of the catalog: relations, types, extensions, schemas, roles, databases.

use super::super::shell::Shell;
use super::{literal, without_modifiers};
use crate::client::SqlError;
use crate::repl::qualify_with_pg_catalog;

/// Schemas that lists leave out.
pub(super) const USER_SCHEMA_CONDITION: &str =
    "n.nspname NOT IN ('pg_catalog', 'information_schema', 'quorate', 'pg_toast')";

const RELKIND_NAME_SQL: &str = "CASE c.relkind WHEN 'r' THEN 'table' WHEN 'p' THEN 'table' WHEN 'v' THEN 'view' \
                     WHEN 'm' THEN 'materialized view' WHEN 'S' THEN 'sequence' WHEN 'i' THEN 'index' ELSE 'other' END";

/// The size of the relation `c`, which the server takes from its storage without a scan. That of a partitioned table or
/// index is the sum over its partitions.
pub(super) const SIZE_SQL: &str = "coalesce(pg_size_pretty(CASE \
    WHEN c.relkind IN ('r', 'm', 'i') THEN pg_table_size(c.oid) \
    WHEN c.relkind IN ('p', 'I') THEN (SELECT sum(pg_table_size(relid))::int8 FROM pg_partition_tree(c.oid)) END), '')";

/// The request for a list, as in `\dtS+ shop.order*`.
pub(super) struct Listing<'a> {
    pattern: Option<&'a str>,
    /// Whether `+` asks for more columns.
    pub(super) is_verbose: bool,
    /// Whether `S` asks for the objects of the system too.
    has_system_objects: bool,
}

impl<'a> Listing<'a> {
    pub(super) fn new(command: &str, pattern: Option<&'a str>, is_interactive: bool) -> Listing<'a> {
        // Scripts keep the rows that these commands have listed since the first release.
        let ignores_system =
            !is_interactive && matches!(without_modifiers(command), "\\d" | "\\dt" | "\\di" | "\\ds" | "\\df" | "\\dp");
        Listing {
            pattern,
            is_verbose: command.contains('+'),
            has_system_objects: !ignores_system && command.contains('S'),
        }
    }

    /// The condition on an object's name, and on its schema `n`.
    pub(super) fn condition(&self, name_column: &str) -> String {
        let (schema, name) = like_patterns(self.pattern.unwrap_or("*"));
        let schemas = match schema {
            Some(schema) => format!("n.nspname LIKE {}", literal(&schema)),
            None if self.has_system_objects => "true".to_owned(),
            None => USER_SCHEMA_CONDITION.to_owned(),
        };
        format!("{schemas} AND {name_column} LIKE {}", literal(&name))
    }

    /// The columns that `+` adds for the relation `c`.
    fn relation_details(&self) -> String {
        let details = format!(", {SIZE_SQL} AS size, coalesce(obj_description(c.oid, 'pg_class'), '') AS description");
        if self.is_verbose { details } else { String::new() }
    }

    /// The column that `+` adds for the type `t`.
    fn type_details(&self) -> &'static str {
        if self.is_verbose { ", coalesce(obj_description(t.oid, 'pg_type'), '') AS description" } else { "" }
    }
}

/// A pattern of psql as patterns of LIKE, for the schema and the name. `*` stands for any characters and `?` for one,
/// except in double quotes, which also keep the case.
fn like_patterns(pattern: &str) -> (Option<String>, String) {
    let (mut schema, mut like, mut is_quoted) = (None, String::new(), false);
    let mut characters = pattern.chars().peekable();
    while let Some(c) = characters.next() {
        match c {
            '"' if is_quoted && characters.next_if_eq(&'"').is_some() => like.push(c),
            '"' => is_quoted = !is_quoted,
            '_' | '%' | '\\' => like.extend(['\\', c]),
            _ if is_quoted => like.push(c),
            '.' => schema = Some(std::mem::take(&mut like)),
            '*' => like.push('%'),
            '?' => like.push('_'),
            _ => like.extend(c.to_lowercase()),
        }
    }
    (schema, like)
}

/// Relations whose kind is in the SQL list `kinds`, but for the temporary tables of files, whose names begin with a quote.
pub(super) fn relations(shell: &mut Shell, kinds: &str, listing: &Listing<'_>) -> Result<(), SqlError> {
    let sql = format!(
        "SELECT n.nspname AS schema, c.relname AS name, {RELKIND_NAME_SQL} AS kind, r.rolname AS owner{} \
         FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace \
         LEFT JOIN pg_roles r ON r.oid = c.relowner \
         WHERE c.relkind IN ({kinds}) AND (c.relpersistence <> 't' OR c.relname NOT LIKE '''%') AND {} ORDER BY 1, 2",
        listing.relation_details(),
        listing.condition("c.relname"),
    );
    shell.show(&qualify_with_pg_catalog(&sql), false)
}

pub(super) fn indexes(shell: &mut Shell, listing: &Listing<'_>) -> Result<(), SqlError> {
    let sql = format!(
        "SELECT n.nspname AS schema, c.relname AS name, t.relname AS \"table\", i.indisunique AS \"unique\"{} \
         FROM pg_index i JOIN pg_class c ON c.oid = i.indexrelid \
         JOIN pg_class t ON t.oid = i.indrelid JOIN pg_namespace n ON n.oid = c.relnamespace \
         WHERE {} ORDER BY 1, 3, 2",
        listing.relation_details(),
        listing.condition("c.relname"),
    );
    shell.show(&qualify_with_pg_catalog(&sql), false)
}

/// Types, without arrays and the row types of tables. The definition is the labels, the base type or the attributes.
pub(super) fn types(shell: &mut Shell, listing: &Listing<'_>) -> Result<(), SqlError> {
    let sql = format!(
        "SELECT n.nspname AS schema, t.typname AS name, \
           CASE t.typtype WHEN 'e' THEN 'enum' WHEN 'd' THEN 'domain' WHEN 'c' THEN 'composite' WHEN 'r' THEN 'range' \
             WHEN 'm' THEN 'multirange' WHEN 'p' THEN 'pseudo-type' ELSE 'base' END AS kind, \
           coalesce(CASE t.typtype WHEN 'd' THEN format_type(t.typbasetype, t.typtypmod) \
             WHEN 'e' THEN (SELECT string_agg(enumlabel::text, ', ' ORDER BY enumsortorder) FROM pg_enum WHERE enumtypid = t.oid) \
             WHEN 'c' THEN (SELECT string_agg(format('%I %s', attname, format_type(atttypid, atttypmod)), ', ' ORDER BY attnum) \
               FROM pg_attribute WHERE attrelid = t.typrelid AND attnum > 0 AND NOT attisdropped) END, '') AS definition{} \
         FROM pg_type t JOIN pg_namespace n ON n.oid = t.typnamespace LEFT JOIN pg_class c ON c.oid = t.typrelid \
         WHERE (t.typrelid = 0 OR c.relkind = 'c') AND t.oid NOT IN (SELECT typarray FROM pg_type) AND {} ORDER BY 1, 2",
        listing.type_details(),
        listing.condition("t.typname"),
    );
    shell.show(&qualify_with_pg_catalog(&sql), false)
}

pub(super) fn domains(shell: &mut Shell, listing: &Listing<'_>) -> Result<(), SqlError> {
    let sql = format!(
        "SELECT n.nspname AS schema, t.typname AS name, format_type(t.typbasetype, t.typtypmod) AS type, \
           concat_ws(' ', CASE WHEN t.typnotnull THEN 'NOT NULL' END, 'DEFAULT ' || t.typdefault, \
             (SELECT string_agg(pg_get_constraintdef(oid, true), ' ' ORDER BY conname) \
              FROM pg_constraint WHERE contypid = t.oid AND contype = 'c')) AS constraints{} \
         FROM pg_type t JOIN pg_namespace n ON n.oid = t.typnamespace WHERE t.typtype = 'd' AND {} ORDER BY 1, 2",
        listing.type_details(),
        listing.condition("t.typname"),
    );
    shell.show(&qualify_with_pg_catalog(&sql), false)
}

pub(super) fn extensions(shell: &mut Shell, listing: &Listing<'_>) -> Result<(), SqlError> {
    let sql = format!(
        "SELECT e.extname AS name, e.extversion AS version, n.nspname AS schema, \
           coalesce(d.description, '') AS description FROM pg_extension e JOIN pg_namespace n ON n.oid = e.extnamespace \
         LEFT JOIN pg_description d ON d.objoid = e.oid AND d.classoid = 'pg_extension'::regclass WHERE {} ORDER BY 1",
        Listing { has_system_objects: true, ..*listing }.condition("e.extname"),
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
pub(super) fn list_privileges(shell: &mut Shell, listing: &Listing<'_>) -> Result<(), SqlError> {
    let sql = format!(
        "SELECT n.nspname AS schema, c.relname AS name, {RELKIND_NAME_SQL} AS kind, \
         array_to_string(c.relacl, E'\\n') AS rights, \
         array_to_string(array(SELECT a.attname || ': ' || array_to_string(a.attacl, ', ') \
                               FROM pg_attribute a WHERE a.attrelid = c.oid AND a.attacl IS NOT NULL), E'\\n') \
         AS columns \
         FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace \
         WHERE c.relkind IN ('r', 'p', 'S') AND {} ORDER BY 1, 2",
        listing.condition("c.relname"),
    );
    shell.show(&qualify_with_pg_catalog(&sql), false)
}

pub(super) fn databases(shell: &mut Shell, listing: &Listing<'_>) -> Result<(), SqlError> {
    // The size of a database is an error for a role that may not connect to it.
    let details = ", CASE WHEN has_database_privilege(d.oid, 'CONNECT') THEN pg_size_pretty(pg_database_size(d.oid)) \
                   ELSE 'no access' END AS size, coalesce(shobj_description(d.oid, 'pg_database'), '') AS description";
    let sql = format!(
        "SELECT d.datname AS name, r.rolname AS owner{} FROM pg_database d \
         LEFT JOIN pg_roles r ON r.oid = d.datdba ORDER BY 1",
        if listing.is_verbose { details } else { "" },
    );
    shell.show(&qualify_with_pg_catalog(&sql), false)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn patterns_are_those_of_psql() {
        assert_eq!(like_patterns("Acc*_?"), (None, "acc%\\__".to_owned()));
        assert_eq!(like_patterns("S*.\"A.\"\"*\""), (Some("s%".to_owned()), "A.\"*".to_owned()));
        assert!(Listing::new("\\dv", Some("o'b"), false).condition("c").ends_with(" AND c LIKE 'o''b'"));
    }
}
