//! The kinds of names, and the queries that list them.

use super::keywords::{GRAMMAR_FUNCTIONS, GRAMMAR_TYPES};
use super::{Candidate, words};
use crate::repl::schema::{Schema, escaped_literal};
use quorate::sql::catalog::quote_ident;

/// Leaves out the functions that only implement operators, aggregates and types. 2275 is `cstring`, 2281 `internal`.
const CALLABLE_FUNCTION_CONDITION: &str = "(o.oid >= 16384 OR o.oid NOT IN (SELECT oprcode::oid FROM pg_operator) \
    AND NOT (proargtypes::oid[] || prorettype) && ARRAY[2275, 2281]::oid[] \
    AND proname !~ '(send|larger|smaller|canonical|subdiff|typmodin|cmp)$|_(cmp|accum|combine)|^(int|float)[248][^rm]')";

/// Leaves out arrays, pseudo-types and the row types of tables.
const COLUMN_TYPE_CONDITION: &str = "typcategory NOT IN ('A', 'P', 'X', 'Z') \
    AND (typrelid = 0 OR typrelid IN (SELECT oid FROM pg_class WHERE relkind = 'c'))";

/// A kind of object in the catalog.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    /// Anything that a query can read.
    Table,
    View,
    Index,
    Sequence,
    Function,
    Type,
    Schema,
    Role,
    Database,
    Setting,
}

impl Kind {
    /// The kind that a keyword or a placeholder names.
    pub(super) fn named(word: &str) -> Option<Kind> {
        Some(match word.to_uppercase().as_str() {
            "TABLE" => Kind::Table,
            "VIEW" => Kind::View,
            "INDEX" => Kind::Index,
            "SEQUENCE" => Kind::Sequence,
            "FUNCTION" | "PROCEDURE" => Kind::Function,
            "TYPE" | "DOMAIN" => Kind::Type,
            "SCHEMA" => Kind::Schema,
            "ROLE" | "USER" => Kind::Role,
            "DATABASE" => Kind::Database,
            _ => return None,
        })
    }

    fn label(self) -> &'static str {
        match self {
            Kind::Table => "table",
            Kind::View => "view",
            Kind::Index => "index",
            Kind::Sequence => "sequence",
            Kind::Function => "function",
            Kind::Type => "type",
            Kind::Schema => "schema",
            Kind::Role => "role",
            Kind::Database => "database",
            Kind::Setting => "setting",
        }
    }

    /// The query for the names in a schema, or else for those on the search path.
    fn query(self, schema: Option<&str>) -> String {
        let (table, prefix, condition) = match self {
            Kind::Table => ("pg_class", "rel", "relkind IN ('r', 'p', 'v', 'm', 'f')"),
            Kind::View => ("pg_class", "rel", "relkind IN ('v', 'm')"),
            Kind::Index => ("pg_class", "rel", "relkind IN ('i', 'I')"),
            Kind::Sequence => ("pg_class", "rel", "relkind = 'S'"),
            Kind::Function => ("pg_proc", "pro", CALLABLE_FUNCTION_CONDITION),
            Kind::Type => ("pg_type", "typ", COLUMN_TYPE_CONDITION),
            Kind::Schema => return "SELECT nspname FROM pg_namespace WHERE nspname !~ '^pg_(temp|toast)'".to_owned(),
            Kind::Role => return "SELECT rolname FROM pg_roles".to_owned(),
            Kind::Database => return "SELECT datname FROM pg_database WHERE datallowconn".to_owned(),
            Kind::Setting => return "SELECT lower(name) FROM pg_settings".to_owned(),
        };
        let place = schema.map_or("ANY (current_schemas(true))".to_owned(), escaped_literal);
        format!(
            "SELECT {prefix}name FROM {table} o JOIN pg_namespace n ON n.oid = {prefix}namespace \
             WHERE nspname = {place} AND {condition}"
        )
    }
}

/// The objects of a kind in the schema `qualifier`, or else on the search path.
pub(super) fn objects(catalog: &Schema, kind: Kind, qualifier: Option<&str>, typed: &str) -> Vec<Candidate> {
    let mut names = catalog.names(&kind.query(qualifier));
    // The system's names would crowd out those of the user.
    let is_wanted = |name: &String| typed.starts_with("pg") || qualifier.is_some() || !name.starts_with("pg_");
    names.retain(is_wanted);
    names.sort_unstable();
    let candidate = |name: String| match kind {
        Kind::Setting => Candidate::word(&name, kind.label()),
        // Functions and types such as `left` and `numeric` are keywords, yet need no quotes.
        Kind::Function | Kind::Type if name.bytes().all(|byte| byte.is_ascii_lowercase()) => {
            Candidate::word(&name, kind.label())
        }
        _ => Candidate::name(name, kind.label()),
    };
    let mut found: Vec<Candidate> = names.into_iter().map(candidate).collect();
    match (kind, qualifier) {
        (Kind::Function, None) => found.extend(words(GRAMMAR_FUNCTIONS, kind.label())),
        (Kind::Type, None) => drop(found.splice(..0, words(GRAMMAR_TYPES, kind.label()))),
        _ => {}
    }
    found
}

/// The schemas, each with the dot that follows it.
pub(super) fn schema_prefixes(catalog: &Schema, typed: &str) -> Vec<Candidate> {
    let with_dot = |schema: Candidate| Candidate { text: format!("{}.", quote_ident(&schema.name)), ..schema };
    objects(catalog, Kind::Schema, None, typed).into_iter().map(with_dot).collect()
}

/// The columns of a table, whose name is given as a statement has it.
pub(super) fn table_columns(catalog: &Schema, table: &str) -> Vec<String> {
    catalog.names(&format!(
        "SELECT attname FROM pg_attribute WHERE attrelid = to_regclass({}) AND attnum > 0 AND NOT attisdropped \
         ORDER BY attnum",
        escaped_literal(table)
    ))
}

/// The names of the columns in all tables of users.
pub(super) fn all_columns(catalog: &Schema) -> Vec<String> {
    catalog.names(
        "SELECT DISTINCT attname FROM pg_attribute WHERE attrelid >= 16384 AND attnum > 0 AND NOT attisdropped ORDER BY 1",
    )
}

/// The values of a setting that has only a few.
pub(super) fn setting_values(catalog: &Schema, setting: &str) -> Vec<Candidate> {
    let values = catalog.names(&format!(
        "SELECT unnest(CASE vartype WHEN 'bool' THEN ARRAY['on', 'off'] ELSE enumvals END) FROM pg_settings \
         WHERE lower(name) = {}",
        escaped_literal(setting)
    ));
    let candidate = |value: String| match value.chars().all(|c| c.is_ascii_alphanumeric() || c == '_') {
        true => Candidate::word(&value, "value"),
        false => Candidate { text: crate::repl::literal(&value), name: value, label: "value" },
    };
    values.into_iter().map(candidate).collect()
}
