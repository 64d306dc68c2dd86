//! The tables that statements are about: random columns, keys, foreign keys, indexes and rows.
//!
//! ```text
//!   t0 (id PRIMARY KEY, i, s, ...)     t1 (id PRIMARY KEY, ref -> t0, ...)     t2 (no key)     t3 (empty)
//! ```
//! The DDL comes in two forms: with and without indexes and splits, which change only how rows are found.

use super::tree::quoted;
use super::types::{TYPES, constant, known, pick};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use std::collections::BTreeSet;

/// Maximum rows of a table.
const MAX_ROWS: usize = 9;

/// A column of a table.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Column {
    /// Its name.
    pub name: &'static str,
    /// Its type, one of [`TYPES`].
    pub ty: &'static str,
    /// Type and constraints as declared.
    pub declared: String,
}

/// A table with its rows.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Table {
    /// Its name.
    pub name: &'static str,
    /// Its columns.
    pub columns: Vec<Column>,
    /// Constraints as declared after the columns.
    pub constraints: Vec<String>,
    /// Columns of its indexes.
    pub indexes: Vec<String>,
    /// Values of the primary key at which it is split.
    pub splits: Vec<String>,
    /// Values as text; `None` is NULL.
    pub rows: Vec<Vec<Option<String>>>,
}

/// All tables.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Dataset {
    /// Parents before children.
    pub tables: Vec<Table>,
}

/// The physical layout of the tables, which must not change any answer.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct PhysicalLayout {
    /// Indexes that are no constraints.
    pub indexes: bool,
    /// Tables in several ranges.
    pub splits: bool,
}

impl Dataset {
    /// The scene of a seed.
    pub fn of_seed(seed: u64) -> Dataset {
        let rng = &mut StdRng::seed_from_u64(seed);
        let mut scene = Dataset::default();
        for name in ["t0", "t1", "t2", "t3"] {
            let table = table(name, &scene, rng);
            scene.tables.push(table);
        }
        scene
    }

    /// The scene with so many rows in each table, and no constraints but its keys. Integers and texts get enough values
    /// for an index to pay.
    pub fn enlarged(mut self, seed: u64, count: usize) -> Dataset {
        let rng = &mut StdRng::seed_from_u64(seed);
        for table in &mut self.tables {
            table.constraints.retain(|constraint| constraint.starts_with("PRIMARY KEY"));
            let mut value = |id: usize, column: &Column| {
                let number = rng.random_range(0..=count / 4);
                let usual = pick(rng, known(column.ty).values);
                Some(match column.ty {
                    _ if column.name == "id" => id.to_string(),
                    "int4" | "int8" | "numeric" => number.to_string(),
                    "text" if number > 10 => format!("word {number}"),
                    _ => usual.to_owned(),
                })
            };
            table.rows = (0..count).map(|id| table.columns.iter().map(|column| value(id, column)).collect()).collect();
        }
        self
    }

    /// DDL and rows.
    pub fn statements(&self, layout: PhysicalLayout) -> Vec<String> {
        let mut statements = Vec::new();
        for table in &self.tables {
            let columns = table.columns.iter().map(|column| format!("{} {}", column.name, column.declared));
            let parts: Vec<String> = columns.chain(table.constraints.iter().cloned()).collect();
            statements.push(format!("CREATE TABLE {} ({})", table.name, parts.join(", ")));
            if layout.indexes {
                let create = |columns| format!("CREATE INDEX ON {} ({columns})", table.name);
                statements.extend(table.indexes.iter().map(create));
            }
            if layout.splits && !table.splits.is_empty() {
                let values: Vec<String> = table.splits.iter().map(|value| format!("({value})")).collect();
                statements.push(format!("ALTER TABLE {} SPLIT AT VALUES {}", table.name, values.join(", ")));
            }
            if !table.rows.is_empty() {
                let rows: Vec<String> = table.rows.iter().map(|row| row_text(row)).collect();
                statements.push(format!("INSERT INTO {} VALUES {}", table.name, rows.join(", ")));
            }
        }
        statements
    }

    /// Scenes that are smaller by one step, large steps first.
    pub fn smaller(&self) -> Vec<Dataset> {
        let is_plain = self.tables.iter().all(|table| table.indexes.is_empty() && table.splits.is_empty());
        let plain = |table: &Table| Table { indexes: Vec::new(), splits: Vec::new(), ..table.clone() };
        let mut found = Vec::new();
        if !is_plain {
            found.push(Dataset { tables: self.tables.iter().map(plain).collect() });
        }
        let mut add = |at: usize, change: &dyn Fn(&mut Table)| {
            let mut scene = self.clone();
            change(&mut scene.tables[at]);
            found.push(scene);
        };
        for (at, table) in self.tables.iter().enumerate() {
            if table.rows.len() > 2 {
                let half = table.rows.len() / 2;
                add(at, &|table| drop(table.rows.drain(half..)));
                add(at, &|table| drop(table.rows.drain(..half)));
            }
            (0..table.rows.len()).for_each(|row| add(at, &|table| drop(table.rows.remove(row))));
            (0..table.constraints.len()).for_each(|it| add(at, &|table| drop(table.constraints.remove(it))));
            (0..table.indexes.len()).for_each(|it| add(at, &|table| drop(table.indexes.remove(it))));
            if !table.splits.is_empty() {
                add(at, &|table| table.splits.clear());
            }
            for column in (0..table.columns.len()).filter(|_| table.columns.len() > 1) {
                add(at, &|table| {
                    table.columns.remove(column);
                    table.rows.iter_mut().for_each(|row| drop(row.remove(column)));
                });
            }
        }
        let without = |at: usize| Dataset { tables: [&self.tables[..at], &self.tables[at + 1..]].concat() };
        let tables: Vec<Dataset> = (0..self.tables.len()).map(without).collect();
        tables.into_iter().chain(found).collect()
    }
}

fn row_text(row: &[Option<String>]) -> String {
    let values: Vec<String> = row.iter().map(|value| value.as_deref().map_or("NULL".into(), quoted)).collect();
    format!("({})", values.join(", "))
}

fn table(name: &'static str, scene: &Dataset, rng: &mut StdRng) -> Table {
    let keyed = name != "t2";
    let id = if keyed { "int4 NOT NULL" } else { "int4" };
    let mut columns = vec![Column { name: "id", ty: "int4", declared: id.into() }];
    // Columns that all tables may share first, then anything.
    let common = ["i", "s", "n"].into_iter().filter(|_| rng.random_ratio(3, 5)).collect::<Vec<_>>();
    let any: Vec<(&str, &str, &str)> =
        TYPES.iter().flat_map(|ty| ty.columns.iter().map(|(name, declared)| (ty.name, *name, *declared))).collect();
    let count = rng.random_range(2..5);
    let mut names: BTreeSet<&str> = common.into_iter().collect();
    names.extend((0..count).map(|_| pick(rng, &any).1));
    for (ty, name, declared) in any.into_iter().filter(|(_, name, _)| names.contains(name)) {
        let constraint = if rng.random_ratio(1, 10) { " NOT NULL" } else { "" };
        columns.push(Column { name, ty, declared: format!("{declared}{constraint}") });
    }
    let mut constraints = Vec::new();
    let mut key = vec!["id"];
    if keyed && rng.random_ratio(1, 4) {
        let more = columns.iter().skip(1).find(|column| column.declared.ends_with("NOT NULL") && is_ordered(column));
        key.extend(more.map(|column| column.name));
    }
    if keyed {
        constraints.push(format!("PRIMARY KEY ({})", key.join(", ")));
    }
    let parent = scene.tables.iter().find(|table| table.constraints.iter().any(|it| it == "PRIMARY KEY (id)"));
    let parent = parent.filter(|_| rng.random_ratio(1, 2));
    if let Some(parent) = parent {
        let action = pick(rng, &["", " ON DELETE CASCADE", " ON DELETE SET NULL"]);
        columns.push(Column { name: "ref", ty: "int4", declared: "int4".into() });
        constraints.push(format!("FOREIGN KEY (ref) REFERENCES {} (id){action}", parent.name));
    }
    if rng.random_ratio(1, 6) {
        constraints.push("CHECK (id < 100)".into());
    }
    let count = if name == "t3" && rng.random_ratio(1, 2) { 0 } else { rng.random_range(1..=MAX_ROWS) };
    let rows = rows(&columns, &key, parent, keyed, count, rng);
    let splits = if keyed { vec!["1".into(), "3".into()] } else { Vec::new() };
    Table { name, indexes: indexes(&columns, rng), columns, constraints, splits, rows }
}

fn is_ordered(column: &Column) -> bool {
    known(column.ty).classes.contains('T')
}

fn indexes(columns: &[Column], rng: &mut StdRng) -> Vec<String> {
    // Leave jsonb out, since not every side can have an ordered index on it.
    let fitting: Vec<&str> = columns.iter().filter(|column| is_ordered(column)).map(|column| column.name).collect();
    let mut indexes = Vec::new();
    for _ in 0..rng.random_range(1..4) {
        let mut names: Vec<&str> = Vec::new();
        for _ in 0..rng.random_range(1..3) {
            let name = pick(rng, &fitting);
            if !names.contains(&name) {
                names.push(name);
            }
        }
        let keys: Vec<String> = names.iter().map(|name| format!("{name}{}", pick(rng, &["", "", " DESC"]))).collect();
        indexes.push(keys.join(", "));
    }
    indexes
}

fn rows(
    columns: &[Column],
    key: &[&str],
    parent: Option<&Table>,
    keyed: bool,
    count: usize,
    rng: &mut StdRng,
) -> Vec<Vec<Option<String>>> {
    let mut keys = BTreeSet::new();
    let mut rows = Vec::new();
    for _ in 0..count {
        let mut row = Vec::with_capacity(columns.len());
        for column in columns {
            let value = match column.name {
                "id" => Some(rng.random_range(0..MAX_ROWS).to_string()),
                "ref" => parent.filter(|table| !table.rows.is_empty()).and_then(|table| {
                    let rows: Vec<&Vec<Option<String>>> = table.rows.iter().collect();
                    pick(rng, &rows)[0].clone().filter(|_| rng.random_ratio(4, 5))
                }),
                _ => constant(known(column.ty), rng).map(str::to_owned),
            };
            let simplest = || known(column.ty).values[0].to_owned();
            row.push(value.or_else(|| column.declared.ends_with("NOT NULL").then(simplest)));
        }
        // One row per `id` satisfies every primary key, whatever other columns it has.
        if !keyed || keys.insert(row[0].clone()) || key.is_empty() {
            rows.push(row);
        }
    }
    rows
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_seed_decides_the_scene() {
        let scene = Dataset::of_seed(7);
        assert_eq!(scene, Dataset::of_seed(7));
        assert_ne!(scene, Dataset::of_seed(8));
        assert!(scene.smaller().iter().all(|smaller| *smaller != scene));
    }
}
