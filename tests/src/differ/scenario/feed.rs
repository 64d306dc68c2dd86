//! The check of the feed: a reader that applies `quorate.changes` in order, as the manual describes, ends with the
//! tables.

use super::checks::LEAVES;
use super::player::{StopReason, StoryPlayer};
use crate::differ::answer::{Answer, Row};
use serde_json::Value;
use std::collections::BTreeMap;

/// Values by the names of their columns.
type Fields = BTreeMap<String, Value>;

/// The copy that a reader keeps: for each table, its rows with their keys.
#[derive(Default)]
struct Replica(BTreeMap<String, Vec<(Fields, Fields)>>);

impl Replica {
    /// Applies one change; `None` if it does not fit the changes before it.
    fn apply(&mut self, change: &Row) -> Option<()> {
        let [Some(table), Some(op), key, old, new] = &change[..] else { return None };
        let (key, old, new) = (fields(key), fields(old), fields(new));
        match op.as_str() {
            "create" => self.0.insert(table.clone(), Vec::new()).is_none().then_some(())?,
            "drop" => drop(self.0.remove(table)?),
            "truncate" => self.0.get_mut(table)?.clear(),
            "alter" => self.alter(table, &old, &new)?,
            "insert" => self.0.get_mut(table)?.push((key, new)),
            "update" => self.0.get_mut(table)?.iter_mut().find(|row| row.0 == key)?.1 = new,
            "delete" => {
                let rows = self.0.get_mut(table)?;
                rows.swap_remove(rows.iter().position(|row| row.0 == key)?);
            }
            _ => return None,
        }
        Some(())
    }

    fn alter(&mut self, table: &str, old: &Fields, new: &Fields) -> Option<()> {
        let mut rows = self.0.remove(&format!("{}.{}", old.get("schema")?.as_str()?, old.get("name")?.as_str()?))?;
        let (before, after) = (old.get("columns")?.as_array()?, new.get("columns")?.as_array()?);
        let renamed = |(name, value): (String, Value)| {
            // The key of a table without a primary key is no column.
            let Some(column) = before.iter().find(|it| it["name"] == *name) else { return Some((name, value)) };
            Some((after.iter().find(|it| it["number"] == column["number"])?["name"].as_str()?.to_owned(), value))
        };
        let fill = new.get("fill").and_then(Value::as_object).cloned().unwrap_or_default();
        for (key, row) in &mut rows {
            *key = std::mem::take(key).into_iter().filter_map(renamed).collect();
            *row = std::mem::take(row).into_iter().filter_map(renamed).chain(fill.clone()).collect();
        }
        self.0.insert(table.to_owned(), rows).is_none().then_some(())
    }

    /// All rows as lines.
    fn lines(&self) -> Answer {
        let line = |table: &str, row: &Fields| {
            let shown = row.iter().map(|(name, value)| format!(" {name}={value}"));
            format!("{table}:{}", shown.collect::<String>())
        };
        let rows = self.0.iter().flat_map(|(table, rows)| rows.iter().map(|(_, row)| line(table, row)));
        Answer::lines(rows.chain(self.0.keys().cloned()))
    }
}

fn fields(document: &Option<String>) -> Fields {
    document.as_deref().and_then(|text| serde_json::from_str(text).ok()).unwrap_or_default()
}

impl StoryPlayer<'_> {
    pub async fn feed(&mut self) -> Result<(), StopReason> {
        let quorate = self.observer.quorate.clone();
        let query = format!(
            "SELECT schema_name || '.' || table_name, op, key, old, new FROM quorate.changes({})",
            self.first_id
        );
        let Some(Answer::Rows { rows: changes, .. }) = self.must("feed", &quorate, &query).await? else {
            return Ok(());
        };
        let mut replica = Replica::default();
        if let Some(misfit) = changes.iter().find(|change| replica.apply(change).is_none()) {
            let line = misfit.iter().flatten().cloned().collect::<Vec<_>>().join(" ");
            return self.same("order of the feed", Answer::lines([]), Answer::lines([line]));
        }
        let mut tables = Replica::default();
        for table in self.relations(LEAVES).await? {
            let rows = quorate.column(&format!("SELECT pg_catalog.to_jsonb(x) FROM {} AS x", table.name)).await?;
            tables.0.insert(table.name, rows.into_iter().map(|row| (Fields::new(), fields(&Some(row)))).collect());
        }
        self.same("replay of the feed", tables.lines(), replica.lines())
    }
}
