//! Queries with window functions.
//!
//! Their values never depend on the order of peers: ROWS and the functions that count rows get an order by all columns,
//! and everything else reads whole groups of peers.

use super::access::DIRECTIONS;
use super::query::{Column, QueryGenerator, Scope, named};
use super::tree::StatementTree;
use super::types::pick;
use rand::RngExt;

/// Partition, key and value. Equal values of these types are written alike, so it does not matter which of them comes
/// first.
const COLUMNS: [&str; 3] = ["bool", "int4", "int4"];

/// Calls and their types, over a relation `w`.
const OF_PEERS: &[(&str, &str)] = &[
    ("rank()", "int8"),
    ("dense_rank()", "int8"),
    ("percent_rank()", "float8"),
    ("cume_dist()", "float8"),
    ("count(*)", "int8"),
    ("count(w.c2) FILTER (WHERE w.c0)", "int8"),
    ("sum(w.c2)", "int8"),
    ("avg(w.c2)", "numeric"),
    ("min(w.c2)", "int4"),
    ("max(w.c2)", "int4"),
    ("bool_or(w.c0)", "bool"),
    ("first_value(w.c1)", "int4"),
];

/// Calls that distinguish between peers, and their types.
const OF_ROWS: &[(&str, &str)] = &[
    ("row_number()", "int8"),
    ("ntile(3)", "int4"),
    ("lag(w.c2)", "int4"),
    ("lead(w.c2, 2, w.c1)", "int4"),
    ("last_value(w.c2)", "int4"),
    ("nth_value(w.c2, 2)", "int4"),
    ("array_agg(w.c2)", "int4[]"),
    ("sum(w.c2)", "int8"),
    ("max(w.c2)", "int4"),
];

/// In the order in which they may follow each other.
const BOUNDS: [&str; 7] = [
    "UNBOUNDED PRECEDING",
    "3 PRECEDING",
    "1 PRECEDING",
    "CURRENT ROW",
    "0 FOLLOWING",
    "2 FOLLOWING",
    "UNBOUNDED FOLLOWING",
];

impl QueryGenerator<'_> {
    /// A query over the columns of another one and the values of some windows.
    pub(super) fn windows(&mut self, types: &[&'static str], outer: &[Column]) -> StatementTree {
        let (alias, input) = (self.alias(), self.query(&COLUMNS, outer));
        let (mut columns, mut list) = (named(&alias, &COLUMNS), "w.*".to_owned());
        // One numbering at most: two could match equal rows in different ways.
        for (at, by_rows) in [self.chance(50), false].into_iter().enumerate() {
            let (call, ty) = pick(self.rng, if by_rows { OF_ROWS } else { OF_PEERS });
            let partition = pick(self.rng, &["", "PARTITION BY w.c0 ", "PARTITION BY w.c2 % 2 "]);
            let direction = pick(self.rng, &DIRECTIONS);
            list.push_str(&format!(", {call} OVER ({}) AS v{at}", self.window(partition, direction, by_rows)));
            columns.push(Column { name: format!("{alias}.v{at}"), ty });
        }
        let scope = Scope { columns, outer: outer.to_vec(), grouped: None };
        StatementTree::All(vec![
            StatementTree::words("SELECT "),
            self.select_list(types, &scope),
            StatementTree::words(format!(" FROM (SELECT {list} FROM (")),
            input,
            StatementTree::words(format!(") AS w) AS {alias}")),
            StatementTree::clause(" WHERE ", self.value("bool", &scope)),
        ])
    }

    /// A query of four columns with a window over a table, and the direction in which the window orders `c0`.
    pub(super) fn running_window(&mut self) -> (StatementTree, &'static str) {
        let input = self.projection("int4");
        let by_rows = self.chance(50);
        let (call, _) = pick(self.rng, if by_rows { OF_ROWS } else { OF_PEERS });
        let partition = pick(self.rng, &["", "", "", "PARTITION BY w.c1 ", "PARTITION BY w.c0 "]);
        let direction = pick(self.rng, &DIRECTIONS);
        let window = self.window(partition, direction, by_rows);
        let head = format!("SELECT w.c1 AS c0, w.c2 AS c1, w.c0 AS c2, {call} OVER ({window}) AS c3 FROM ");
        let parts = vec![
            StatementTree::words(head),
            StatementTree::words("(SELECT p.c1 > 3 AS c0, p.c0 AS c1, p.c1 AS c2 FROM ("),
            input,
            StatementTree::words(") AS p) AS w"),
        ];
        (StatementTree::All(parts), direction)
    }

    fn window(&mut self, partition: &str, direction: &str, by_rows: bool) -> String {
        let order = format!("{partition}ORDER BY w.c1{direction}{}", if by_rows { ", w.c2, w.c0" } else { "" });
        if self.chance(25) {
            return order;
        }
        let units = if by_rows { "ROWS" } else { pick(self.rng, &["RANGE", "GROUPS"]) };
        let start = self.rng.random_range(0..BOUNDS.len() - 1);
        let end = self.rng.random_range(start.max(1)..BOUNDS.len());
        format!("{order} {units} BETWEEN {} AND {}", BOUNDS[start], BOUNDS[end])
    }
}
