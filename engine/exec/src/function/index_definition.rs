//! Definitions of indexes and of their constraints as SQL, in the form of `pg_get_indexdef`.

use super::definition::{column_list, column_name, expression_text, relation_name};
use crate::eval::Env;
use quorate_planner::binder::{ExpressionToDeparse, bind_indexes};
use quorate_planner::catalog::{CatalogView, Index, IndexColumn, StoredSql, Table, quote_ident, system};
use quorate_types::{Type, Value};

/// `CREATE UNIQUE INDEX name ON schema.table USING btree (a, b DESC)`; `pretty` names the table as the session would.
pub fn index_definition(env: &Env, table: &Table, index: &Index, pretty: bool) -> String {
    let schema = quote_ident(env.facts.catalog.schema_name(table.schema).unwrap_or_default());
    let on = if pretty { relation_name(env, table.id.0) } else { format!("{schema}.{}", quote_ident(&table.name)) };
    let on = if table.partitioning.is_some() { format!("ONLY {on}") } else { on };
    let keys = key_texts(env, table, index, pretty).into_iter().zip(&index.columns);
    let keys: Vec<String> = keys.map(|(text, key)| text + &key_options_text(env, key)).collect();
    let mut text = format!(
        "CREATE {}INDEX {} ON {on} USING {} ({}){}{}",
        if index.unique { "UNIQUE " } else { "" },
        quote_ident(&index.name),
        index.method.name(),
        keys.join(", "),
        include_clause(table, index),
        nulls_clause(index),
    );
    text.push_str(&with_clause(index));
    if let Some(predicate) = &index.predicate {
        text.push_str(&format!(" WHERE {}", stored_sql_text(env, table, predicate, pretty)));
    }
    text
}

/// `UNIQUE (a, b) DEFERRABLE`
pub fn key_definition(table: &Table, index: &Index) -> String {
    let kind = if table.is_primary_key(index) { "PRIMARY KEY" } else { "UNIQUE" };
    let columns = column_list(table, index.columns.iter().map(|key| key.column));
    format!("{kind}{} ({columns}){}{}", nulls_clause(index), include_clause(table, index), index.deferral.clause())
}

/// `EXCLUDE USING gist (a WITH =, b WITH &&) WHERE (c) DEFERRABLE`
pub fn exclusion_definition(env: &Env, table: &Table, index: &Index, pretty: bool) -> String {
    let keys = key_texts(env, table, index, pretty).into_iter().zip(&index.columns).zip(&index.exclusion);
    let keys = keys.map(|((text, key), clash)| format!("{text}{} WITH {}", key_options_text(env, key), clash.symbol()));
    let predicate = index.predicate.as_ref().map(|it| format!(" WHERE ({})", stored_sql_text(env, table, it, pretty)));
    format!(
        "EXCLUDE USING {} ({}){}{}{}",
        index.method.name(),
        Vec::from_iter(keys).join(", "),
        include_clause(table, index) + &with_clause(index),
        predicate.unwrap_or_default(),
        index.deferral.clause(),
    )
}

/// Each key as CREATE INDEX has it, without its order.
pub fn key_texts(env: &Env, table: &Table, index: &Index, pretty: bool) -> Vec<String> {
    let texts = index.keys().map(|(key, expression)| match expression {
        None => column_name(table, key.column),
        Some(expression) => {
            let text = stored_sql_text(env, table, &expression.sql, pretty);
            if is_call(&text) { text } else { format!("({text})") }
        }
    });
    texts.collect()
}

/// The type of each key.
pub fn key_types(catalog: &CatalogView, table: &Table, index: &Index) -> Vec<Type> {
    let bound = if index.expressions.is_empty() {
        Vec::new()
    } else {
        bind_indexes(catalog, &Table { indexes: vec![index.clone()], ..table.clone() }).unwrap_or_default()
    };
    let mut computed = bound.iter().flat_map(|index| &index.keys).map(|key| key.ty());
    let types = index.columns.iter().map(|key| table.column(key.column).map(|it| &it.ty).or_else(|| computed.next()));
    types.map(|ty| ty.cloned().unwrap_or(Type::Unknown)).collect()
}

/// An expression or the predicate of an index.
pub fn stored_sql_text(env: &Env, table: &Table, stored: &StoredSql, pretty: bool) -> String {
    let text = &stored.sql(&env.facts.catalog, env.facts.database_id, Some(table));
    expression_text(env, ExpressionToDeparse { text, table: Some(table), target: None, pretty })
}

/// Whether a text is one call, which needs no parentheses to be a key.
pub(super) fn is_call(text: &str) -> bool {
    let Some((name, arguments)) = text.split_once('(') else { return false };
    let is_name = !name.is_empty() && name.chars().all(|char| char.is_alphanumeric() || "_.\"".contains(char));
    let (mut depth, mut quote) = (1, None);
    let end = arguments.char_indices().find(|(_, char)| {
        match (quote, *char) {
            (None, '\'' | '"') => quote = Some(*char),
            (None, '(') => depth += 1,
            (None, ')') => depth -= 1,
            (Some(open), close) if open == close => quote = None,
            _ => {}
        }
        depth == 0
    });
    is_name && name != "ROW" && end.is_some_and(|(at, _)| at + 1 == arguments.len())
}

/// The suffix of a key: its collation, operator class and order, unless they are the defaults.
fn key_options_text(env: &Env, key: &IndexColumn) -> String {
    let schema = |extension| env.facts.catalog.extension_qualifier(&env.facts.search_path, extension);
    let class = match key.operator_class() {
        Some(class) => (!class.is_default).then(|| class.extension.map(schema).unwrap_or_default() + &class.name),
        None => system::fixed_value("pg_opclass", key.class, "opcname").and_then(Value::as_str).map(str::to_owned),
    };
    let collation =
        key.collate.then(|| env.facts.catalog.collation_sql_name(Some(&env.facts.search_path), key.collation));
    let collation = collation.flatten().map(|name| format!(" COLLATE {name}")).unwrap_or_default();
    let order = match (key.descending, key.nulls_flipped) {
        (false, false) => "",
        (false, true) => " NULLS FIRST",
        (true, false) => " DESC",
        (true, true) => " DESC NULLS LAST",
    };
    collation + &class.map_or_else(|| order.to_owned(), |class| format!(" {class}{order}"))
}

fn include_clause(table: &Table, index: &Index) -> String {
    if index.include.is_empty() {
        return String::new();
    }
    format!(" INCLUDE ({})", column_list(table, index.include.iter().copied()))
}

fn with_clause(index: &Index) -> String {
    let option = |(name, value): &(String, String)| match quote_ident(value) == *value {
        true => format!("{name}={value}"),
        false => format!("{name}='{value}'"),
    };
    let options: Vec<String> = index.options.iter().map(option).collect();
    if options.is_empty() { String::new() } else { format!(" WITH ({})", options.join(", ")) }
}

fn nulls_clause(index: &Index) -> &'static str {
    if index.nulls_equal { " NULLS NOT DISTINCT" } else { "" }
}
