//! Random statements that write: INSERT, UPDATE and DELETE with what can belong to each.
//!
//! Their effect never depends on the order of rows: SET reads the row itself, not those of FROM, and rows for
//! `ON CONFLICT DO NOTHING` come in a total order.

use super::query::{Column, QueryGenerator, Scope};
use super::scene::Table;
use super::tree::StatementTree;
use super::types::{known, pick};
use rand::RngExt;

/// A statement that writes, and the table that it writes to.
#[derive(Clone, Debug)]
pub struct WriteStatement {
    /// The statement.
    pub tree: StatementTree,
    /// The table.
    pub table: &'static str,
}

impl QueryGenerator<'_> {
    /// A whole statement that writes.
    pub fn write(&mut self) -> WriteStatement {
        let scene = self.scene;
        let table = &scene.tables[self.rng.random_range(0..scene.tables.len())];
        let tree = match self.rng.random_range(0..4) {
            3 => self.merge(table),
            0 => self.insert(table),
            1 => self.update(table),
            _ => self.delete(table),
        };
        WriteStatement { tree, table: table.name }
    }

    fn insert(&mut self, table: &Table) -> StatementTree {
        let types: Vec<&'static str> = table.columns.iter().map(|column| column.ty).collect();
        let names: Vec<&str> = table.columns.iter().map(|column| column.name).collect();
        let head = StatementTree::words(format!("INSERT INTO {} AS old ({}) ", table.name, names.join(", ")));
        let source = if self.chance(50) {
            let mut rows = Vec::new();
            for _ in 0..self.rng.random_range(1..4) {
                let mut row = vec![StatementTree::words(format!("({}", self.rng.random_range(0..12)))];
                for ty in &types[1..] {
                    row.push(StatementTree::words(", "));
                    row.push(self.value(ty, &Scope::default()));
                }
                row.push(StatementTree::words(")"));
                rows.push(StatementTree::All(row));
            }
            StatementTree::All(vec![StatementTree::words("VALUES "), StatementTree::List(rows, ", ")])
        } else {
            // The order decides which of two conflicting rows is kept, so a type without one is sorted by its text.
            let key = |(at, ty): (usize, &&str)| match known(ty).classes.contains('T') {
                true => (at + 1).to_string(),
                false => format!("new.c{at}::text COLLATE \"C\""),
            };
            let ordered: Vec<String> = types.iter().enumerate().map(key).collect();
            let query = self.query(&types, &[]);
            let tail = StatementTree::words(format!(") AS new ORDER BY {}", ordered.join(", ")));
            StatementTree::All(vec![StatementTree::words("SELECT * FROM ("), query, tail])
        };
        let has_key = table.constraints.iter().any(|it| it == "PRIMARY KEY (id)");
        let conflict = match self.rng.random_range(0..4) {
            0 => StatementTree::words(" ON CONFLICT DO NOTHING"),
            1 if has_key => StatementTree::words(" ON CONFLICT (id) DO NOTHING"),
            2 if has_key && table.columns.len() > 1 => self.do_update(table),
            _ => StatementTree::words(""),
        };
        StatementTree::All(vec![
            head,
            source,
            StatementTree::May(Box::new(conflict)),
            self.returning(&columns_of(table, "old")),
        ])
    }

    fn do_update(&mut self, table: &Table) -> StatementTree {
        let column = &table.columns[self.rng.random_range(1..table.columns.len())];
        let scope = Scope { columns: columns_of(table, "old"), outer: columns_of(table, "excluded"), grouped: None };
        let set = StatementTree::words(format!(" ON CONFLICT (id) DO UPDATE SET {} = ", column.name));
        let mut parts = vec![set, self.value(column.ty, &scope)];
        if self.chance(30) {
            parts.push(StatementTree::clause(" WHERE ", self.value("bool", &scope)));
        }
        StatementTree::All(parts)
    }

    fn update(&mut self, table: &Table) -> StatementTree {
        let scope = Scope { columns: columns_of(table, "old"), ..Scope::default() };
        let mut set = Vec::new();
        for _ in 0..self.rng.random_range(1..3) {
            // Never update the key, which identifies the touched rows.
            let column = &table.columns[self.rng.random_range(1..table.columns.len())];
            set.push(StatementTree::All(vec![
                StatementTree::words(format!("{} = ", column.name)),
                self.value(column.ty, &scope),
            ]));
        }
        set.dedup_by_key(|tree| tree.text(Default::default()).sql.split(' ').next().map(str::to_owned));
        let head = StatementTree::words(format!("UPDATE {} AS old SET ", table.name));
        let written = StatementTree::All(vec![head, StatementTree::List(set, ", ")]);
        self.with_condition(table, written, " FROM ", &scope)
    }

    fn delete(&mut self, table: &Table) -> StatementTree {
        let scope = Scope { columns: columns_of(table, "old"), ..Scope::default() };
        let written = StatementTree::words(format!("DELETE FROM {} AS old", table.name));
        self.with_condition(table, written, " USING ", &scope)
    }

    /// Adds a condition: either on the row alone, so that a SELECT can predict the touched rows, or with other
    /// relations.
    fn with_condition(&mut self, table: &Table, written: StatementTree, others: &str, scope: &Scope) -> StatementTree {
        if self.chance(25) {
            let (from, columns) = self.relation(&[]);
            let scope = Scope { columns: [&scope.columns[..], &columns[..]].concat(), ..Scope::default() };
            let condition = StatementTree::clause(" WHERE ", self.value("bool", &scope));
            return StatementTree::All(vec![
                written,
                StatementTree::words(others),
                from,
                condition,
                self.returning(&scope.columns[..1]),
            ]);
        }
        let asked = format!("SELECT old.id FROM {} AS old", table.name);
        let condition = StatementTree::Where(Box::new(self.value("bool", scope)));
        let returning = StatementTree::Either(Box::new(StatementTree::words(" RETURNING old.id")), String::new());
        StatementTree::All(vec![StatementTree::Either(Box::new(written), asked), condition, returning])
    }

    fn returning(&mut self, columns: &[Column]) -> StatementTree {
        if self.chance(60) {
            return StatementTree::words("");
        }
        let scope = Scope { columns: columns.to_vec(), ..Scope::default() };
        let ty = pick(self.rng, &[columns[0].ty, "text", "bool"]);
        StatementTree::clause(" RETURNING ", self.select_list(&[ty], &scope))
    }
}

pub(super) fn columns_of(table: &Table, alias: &str) -> Vec<Column> {
    table.columns.iter().map(|column| Column { name: format!("{alias}.{}", column.name), ty: column.ty }).collect()
}
