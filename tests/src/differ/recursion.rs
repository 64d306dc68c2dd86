//! Recursive WITH queries. The last column counts the rounds, and ends them.

use super::query::{Column, QueryGenerator, Scope, named};
use super::tree::StatementTree;
use super::types::pick;
use rand::RngExt;

/// Types without modifiers, so that both terms agree on them.
const COLUMNS: [&str; 2] = ["int4", "text"];

impl QueryGenerator<'_> {
    /// A query over a recursion whose rounds join a table.
    pub(super) fn recursion(&mut self, types: &[&'static str], outer: &[Column]) -> StatementTree {
        let (name, joined) = (self.alias(), self.alias());
        let start = self.query(&COLUMNS, outer);
        let table = self.scene.tables[self.rng.random_range(0..self.scene.tables.len())].name;
        let (union, join) = (pick(self.rng, &["UNION", "UNION ALL"]), pick(self.rng, &["JOIN", "LEFT JOIN"]));
        let mut scope =
            Scope { columns: named(&name, &["int4", "text", "int4"]), outer: outer.to_vec(), grouped: None };
        let list = self.select_list(types, &scope);
        scope.columns.push(Column { name: format!("{joined}.id"), ty: "int4" });
        StatementTree::All(vec![
            StatementTree::words(format!("WITH RECURSIVE {name} (c0, c1, c2) AS (SELECT s.c0, s.c1, 0 FROM (")),
            start,
            StatementTree::words(format!(") AS s {union} SELECT ")),
            self.value("int4", &scope),
            StatementTree::words(", "),
            self.value("text", &scope),
            StatementTree::words(format!(
                ", {name}.c2 + 1 FROM {name} {join} {table} AS {joined} ON {joined}.id = {name}.c0 WHERE {name}.c2 < 3"
            )),
            StatementTree::clause(" AND ", self.value("bool", &scope)),
            StatementTree::words(") SELECT "),
            list,
            StatementTree::words(format!(" FROM {name}")),
        ])
    }
}
