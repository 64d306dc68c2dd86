//! MERGE. Its source has each `id` once, so the result does not depend on the order of rows.

use super::query::{Column, QueryGenerator, Scope};
use super::scene::Table;
use super::tree::StatementTree;
use super::write::columns_of;
use rand::RngExt;

impl QueryGenerator<'_> {
    pub(super) fn merge(&mut self, table: &Table) -> StatementTree {
        let source = vec![Column { name: "new.c0".to_owned(), ty: "int4" }];
        let both = Scope { columns: [columns_of(table, "old"), source.clone()].concat(), ..Scope::default() };
        let source = Scope { columns: source, ..Scope::default() };
        let head = StatementTree::words(format!("MERGE INTO {} AS old USING (SELECT DISTINCT s.c0 FROM (", table.name));
        let query = self.query(&["int4"], &[]);
        let mut clauses = Vec::new();
        for _ in 0..self.rng.random_range(1..4) {
            let (when, scope) = if self.chance(60) { ("MATCHED", &both) } else { ("NOT MATCHED", &source) };
            let action = match when {
                _ if self.chance(10) => StatementTree::words("DO NOTHING"),
                "MATCHED" => self.matched(table, scope),
                _ => self.not_matched(table, scope),
            };
            let condition = self.value("bool", scope);
            clauses.push(StatementTree::All(vec![
                StatementTree::words(format!(" WHEN {when} AND ")),
                condition,
                StatementTree::words(" THEN "),
                action,
            ]));
        }
        StatementTree::All(vec![
            head,
            query,
            StatementTree::words(") AS s) AS new ON old.id = new.c0"),
            StatementTree::List(clauses, ""),
        ])
    }

    fn matched(&mut self, table: &Table, scope: &Scope) -> StatementTree {
        if self.chance(30) {
            return StatementTree::words("DELETE");
        }
        let column = &table.columns[self.rng.random_range(1..table.columns.len())];
        StatementTree::All(vec![
            StatementTree::words(format!("UPDATE SET {} = ", column.name)),
            self.value(column.ty, scope),
        ])
    }

    fn not_matched(&mut self, table: &Table, scope: &Scope) -> StatementTree {
        let mut parts = vec![StatementTree::words("INSERT VALUES (new.c0")];
        for column in &table.columns[1..] {
            parts.extend([StatementTree::words(", "), self.value(column.ty, scope)]);
        }
        parts.push(StatementTree::words(")"));
        StatementTree::All(parts)
    }
}
