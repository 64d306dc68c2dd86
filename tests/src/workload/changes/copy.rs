//! A copy of the tables that is kept by the feed of changes alone, and the same tables as a query of the past shows
//! them.

use quorate_bench::target::{Connection, TargetError};
use serde_json::{Map, Value};
use std::collections::BTreeMap;

/// Strings beyond this length are compared by their length.
const MAX_COMPARED_LENGTH: usize = 100;

/// The rows of each table as JSON, sorted.
pub type TableContents = BTreeMap<String, Vec<String>>;

/// One row of `quorate.changes`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ChangeEvent {
    pub id: i64,
    table: String,
    op: String,
    key: String,
    old: Value,
    new: Value,
}

/// The rows of each table by key.
#[derive(Default)]
pub struct RebuiltTables(BTreeMap<String, BTreeMap<String, Value>>);

fn document(text: &str) -> Value {
    let mut document = serde_json::from_str(text).unwrap_or(Value::Null);
    if let Value::Object(fields) = &mut document {
        fields.sort_keys();
        for value in fields.values_mut() {
            if let Some(length) = value.as_str().map(str::len).filter(|length| *length > MAX_COMPARED_LENGTH) {
                *value = format!("{length} bytes").into();
            }
        }
    }
    document
}

/// The events of `(after, upto]`.
pub async fn events(connection: &mut dyn Connection, after: i64, upto: i64) -> Result<Vec<ChangeEvent>, TargetError> {
    let sql = format!(
        "SELECT commit_id, table_name, op, coalesce(key::text, ''), coalesce(old::text, ''), coalesce(new::text, '') \
         FROM quorate.changes({after}, {upto})"
    );
    let mut events = Vec::new();
    for row in connection.query(&sql).await? {
        let [table, op, key] = [1, 2, 3].map(|place| row[place].text().to_owned());
        events.push(ChangeEvent {
            id: row[0].int(),
            table,
            op,
            key,
            old: document(row[4].text()),
            new: document(row[5].text()),
        });
    }
    Ok(events)
}

/// The tables of the schema `public` as of an ID.
pub async fn as_of(connection: &mut dyn Connection, id: i64) -> Result<TableContents, TargetError> {
    connection.batch(&format!("BEGIN AS OF SYSTEM TIME {id}")).await?;
    let mut tables = TableContents::new();
    for name in connection.query("SELECT tablename::text FROM pg_tables WHERE schemaname = 'public'").await? {
        tables.insert(name[0].text().to_owned(), rows(connection, name[0].text()).await?);
    }
    connection.batch("COMMIT").await?;
    Ok(tables)
}

/// The rows of one table as JSON, sorted.
pub async fn rows(connection: &mut dyn Connection, table: &str) -> Result<Vec<String>, TargetError> {
    let rows = connection.query(&format!("SELECT to_jsonb(t)::text FROM {table} t")).await?;
    let mut rows: Vec<String> = rows.iter().map(|row| document(row[0].text()).to_string()).collect();
    rows.sort_unstable();
    Ok(rows)
}

impl RebuiltTables {
    /// Applies an event; `false` if it contradicts the copy.
    pub fn apply(&mut self, ChangeEvent { table, op, key, old, new, .. }: &ChangeEvent) -> bool {
        match op.as_str() {
            "create" => self.0.insert(table.clone(), BTreeMap::new()).is_none(),
            "drop" => self.0.remove(table).is_some(),
            "truncate" => self.0.get_mut(table).map(BTreeMap::clear).is_some(),
            "alter" => {
                let Some(mut rows) = old["name"].as_str().and_then(|name| self.0.remove(name)) else { return false };
                rows.values_mut().for_each(|row| *row = altered(row, old, new));
                self.0.insert(table.clone(), rows).is_none()
            }
            _ => {
                let Some(rows) = self.0.get_mut(table) else { return false };
                let before = if new.is_null() { rows.remove(key) } else { rows.insert(key.clone(), new.clone()) };
                before.unwrap_or(Value::Null) == *old
            }
        }
    }

    pub fn tables(&self) -> TableContents {
        let sorted = |rows: &BTreeMap<String, Value>| {
            let mut rows: Vec<String> = rows.values().map(Value::to_string).collect();
            rows.sort_unstable();
            rows
        };
        self.0.iter().map(|(name, rows)| (name.clone(), sorted(rows))).collect()
    }
}

/// A row under the definition `new`.
fn altered(row: &Value, old: &Value, new: &Value) -> Value {
    let columns = |definition: &Value| definition["columns"].as_array().cloned().unwrap_or_default();
    let (before, mut fields) = (columns(old), Map::new());
    for column in columns(new) {
        let name = column["name"].as_str().unwrap_or_default();
        let former = before.iter().find(|it| it["number"] == column["number"]).and_then(|it| it["name"].as_str());
        fields.insert(name.to_owned(), former.map_or(&new["fill"][name], |former| &row[former]).clone());
    }
    fields.sort_keys();
    Value::Object(fields)
}
