//! Definitions of statistics objects as SQL, in the form of `pg_get_statisticsobjdef`.

use super::definition::{column_name, relation_name};
use super::index_definition::{is_call, stored_sql_text};
use crate::eval::Env;
use quorate_function::hosted::CatalogFn;
use quorate_planner::catalog::statistics_object::STATISTICS_KINDS;
use quorate_planner::catalog::{StatisticsObject, quote_ident};
use quorate_types::{Array, Type, Value};
use std::sync::Arc;

/// `CREATE STATISTICS schema.name (mcv) ON a, (b + 1) FROM t`
fn create_statistics_text(env: &Env, object: &StatisticsObject) -> String {
    let schema = quote_ident(env.facts.catalog.schema_name(object.schema).unwrap_or_default());
    let kinds = STATISTICS_KINDS.into_iter().filter(|(letter, _)| object.kinds.contains(*letter)).map(|(_, kind)| kind);
    let kinds = match Vec::from_iter(kinds) {
        some if some.is_empty() || some.len() == STATISTICS_KINDS.len() => String::new(),
        some => format!(" ({})", some.join(", ")),
    };
    let (name, table) = (quote_ident(&object.name), relation_name(env, object.table.0));
    format!("CREATE STATISTICS {schema}.{name}{kinds} ON {} FROM {table}", keys(env, object))
}

/// The columns and expressions after ON.
fn keys(env: &Env, object: &StatisticsObject) -> String {
    let Some(table) = env.facts.catalog.table(object.table) else { return String::new() };
    let columns = object.columns.iter().map(|id| column_name(table, *id));
    let computed =
        expressions(env, object, true).into_iter().map(|it| if is_call(&it) { it } else { format!("({it})") });
    Vec::from_iter(columns.chain(computed)).join(", ")
}

/// The expressions alone; `pretty` leaves out needless parentheses.
pub fn expressions(env: &Env, object: &StatisticsObject, pretty: bool) -> Vec<String> {
    let Some(table) = env.facts.catalog.table(object.table) else { return Vec::new() };
    object.expressions.iter().map(|text| stored_sql_text(env, table, text, pretty)).collect()
}

/// The value of one of the functions that take the OID of an object; NULL if there is no such object.
pub(crate) fn call(function: CatalogFn, env: &Env, id: u32) -> Value {
    let (catalog, path) = (&env.facts.catalog, &env.facts.search_path);
    let found = catalog
        .get::<StatisticsObject>(id)
        .filter(|it| catalog.is_schema_in_database(it.schema, env.facts.database_id));
    let Some(object) = found else { return Value::Null };
    match function {
        CatalogFn::GetStatisticsobjdef => create_statistics_text(env, object).into(),
        CatalogFn::GetStatisticsobjdefColumns => keys(env, object).into(),
        CatalogFn::StatisticsIsVisible => {
            Value::Bool(catalog.statistics_object_on_path(path, &object.name).is_some_and(|seen| seen.id == id))
        }
        _ if object.expressions.is_empty() => Value::Null,
        _ => {
            let texts = expressions(env, object, false).into_iter().map(Value::from).collect();
            Value::Array(Arc::new(Array::new(Type::Text, texts)))
        }
    }
}
