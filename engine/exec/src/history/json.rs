//! Rows and definitions of tables as the documents of `quorate.changes`.

use super::timeline::QualifiedTable;
use crate::layout::TableLayout;
use quorate_function::json_write::JsonBuilder;
use quorate_planner::catalog::{Column, Table};
use quorate_types::error::Result;
use quorate_types::json::check_depth;
use quorate_types::{Json, Numeric, Text, TypeContext, Value, row};
use std::sync::Arc;

/// The values at these positions of a row, by column name, as `to_jsonb` writes them.
pub(super) fn row_to_json(
    table: &Table,
    places: impl Iterator<Item = usize>,
    row: &[Value],
    types: &TypeContext,
) -> Json {
    let field = |place: usize| {
        let (column, value) = (&table.columns[place], &row[place]);
        // One value that jsonb cannot hold, such as `\u0000` in a json column, must not stop a feed for ever.
        let tree =
            JsonBuilder::new(types).value_to_tree(value, &column.ty).ok().filter(|tree| check_depth(tree).is_ok());
        (Text::from(column.name.as_str()), tree.unwrap_or_else(|| Json::String(Text::from(value.to_text(types)))))
    };
    Json::object(places.map(field).collect())
}

/// The name, columns and key of a table. A column keeps its number when it is renamed.
pub(super) fn table_definition_json(QualifiedTable { table, schema, parent }: &QualifiedTable) -> Json {
    let column = |(_, column): (usize, &Column)| {
        let number = Json::Number(Numeric::from(i64::from(column.id.0)));
        let labels = column.ty.element().unwrap_or(&column.ty).labels();
        let labels = labels.map(|all| ("labels", Json::Array(all.all().iter().map(|it| string(&it.text)).collect())));
        let own = [("name", string(&column.name)), ("type", string(&column.ty.to_string())), ("number", number)];
        json_object(own.into_iter().chain(labels))
    };
    let key = table.key_positions(&table.primary).into_iter().map(|place| string(&table.columns[place].name));
    json_object([
        ("schema", string(schema)),
        ("name", string(&table.name)),
        ("columns", Json::Array(table.visible_columns().map(column).collect())),
        ("key", Json::Array(key.collect())),
        ("partition_of", parent.as_deref().map_or(Json::Null, string)),
    ])
}

/// Adds `fill` to the definition of an altered table: the values that its existing rows have in the columns that are new.
pub(super) fn add_fill_values(
    definition: Json,
    before: &Table,
    after: &TableLayout,
    types: &TypeContext,
) -> Result<Json> {
    let mut empty = Vec::new();
    row::encode_row([], &mut empty);
    let (table, values) = (&after.table, after.decode(&empty)?);
    let added = table.visible_columns().filter(|(_, column)| before.column(column.id).is_none());
    let places: Vec<usize> = added.map(|(place, _)| place).collect();
    Ok(match definition {
        Json::Object(mut pairs) if !places.is_empty() => {
            pairs.push((Text::from("fill"), row_to_json(table, places.into_iter(), &values, types)));
            Json::object(pairs)
        }
        other => other,
    })
}

pub(super) fn value(document: Option<Json>) -> Value {
    document.map_or(Value::Null, |document| Value::Jsonb(Arc::new(document)))
}

fn string(text: &str) -> Json {
    Json::String(Text::from(text))
}

fn json_object<'n>(pairs: impl IntoIterator<Item = (&'n str, Json)>) -> Json {
    Json::object(pairs.into_iter().map(|(name, value)| (Text::from(name), value)).collect())
}
