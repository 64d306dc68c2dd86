//! Statements around one subquery that is certain to be correlated, below operators that a dependent join must pass.

use super::query::{Column, QueryGenerator, Scope, named, pick_column};
use super::tree::{StatementTree, SubtreeClass};
use super::types::{known, of_class, pick};
use rand::RngExt;

const COMPARISONS: [&str; 7] = ["=", "=", "<", ">=", "<>", "IS NOT DISTINCT FROM", "IS DISTINCT FROM"];
const LIMITS: [&str; 5] =
    ["LIMIT 1", "LIMIT 2", "LIMIT 2 OFFSET 1", "OFFSET 2", "OFFSET 1 FETCH FIRST 1 ROW WITH TIES"];

impl QueryGenerator<'_> {
    /// A query with columns of these types, whose rows or values depend on a correlated subquery.
    pub(super) fn correlation(&mut self, types: &[&'static str]) -> StatementTree {
        let (from, mut columns) = self.table();
        let (alias, ty) = (self.alias(), of_class('T', self.rng));
        let depth = self.rng.random_range(0..3);
        let subquery = self.dependent(ty, &columns, depth);
        let scope = Scope { columns: columns.clone(), ..Scope::default() };
        let around = |before: &str, after: String| {
            StatementTree::All(vec![StatementTree::words(before), subquery.clone(), StatementTree::words(after)])
        };
        let (joined, value) = match self.rng.random_range(0..7) {
            0 => {
                (around(" CROSS JOIN LATERAL (", format!(") AS {alias}")), StatementTree::words(format!("{alias}.c0")))
            }
            1 => (
                around(" LEFT JOIN LATERAL (", format!(") AS {alias} ON true")),
                StatementTree::words(format!("{alias}.c0")),
            ),
            2 => (StatementTree::words(""), around("(SELECT count(*) FROM (", format!(") AS {alias})::int4"))),
            3 => (
                StatementTree::words(""),
                around("(SELECT c0 FROM (", format!(") AS {alias} ORDER BY c0 DESC LIMIT 1)")),
            ),
            4 => (StatementTree::words(""), around("EXISTS (", ")".to_owned())),
            _ => {
                let test = pick(self.rng, &[" IN (", " NOT IN (", " < ALL (", " >= ANY ("]);
                (
                    StatementTree::words(""),
                    StatementTree::All(vec![self.value(ty, &scope), around(test, ")".to_owned())]),
                )
            }
        };
        let value = match self.chance(25) {
            true => {
                let guard = self.value("bool", &scope);
                StatementTree::All(vec![
                    StatementTree::words("CASE WHEN "),
                    guard,
                    StatementTree::words(" THEN "),
                    value,
                    StatementTree::words(" END"),
                ])
            }
            false => value,
        };
        columns.truncate(2);
        let kept: String = columns.iter().map(|column| format!(", {}", column.name)).collect();
        // The last column shows the subquery's value, whatever its type.
        let outside = self.alias();
        let bare = |column: &Column| column.name.rsplit('.').next().map(|name| format!("{outside}.{name}"));
        let columns = columns.iter().filter_map(|column| Some(Column { name: bare(column)?, ty: column.ty })).collect();
        let list = self.select_list(types, &Scope { columns, ..Scope::default() });
        let head = StatementTree::words(format!(", {outside}.v FROM (SELECT "));
        let tail = [
            StatementTree::words(format!(" AS v{kept} FROM ")),
            from,
            joined,
            StatementTree::words(format!(") AS {outside}")),
        ];
        StatementTree::All([StatementTree::words("SELECT "), list, head, value].into_iter().chain(tail).collect())
    }

    /// A query of one column that reads the `outer` row, below so many further operators.
    fn dependent(&mut self, ty: &'static str, outer: &[Column], depth: u32) -> StatementTree {
        let Some(depth) = depth.checked_sub(1) else { return self.compared(ty, outer) };
        let (below, alias) = (self.dependent(ty, outer, depth), self.alias());
        let over = |head: &str, tail: String| {
            vec![
                StatementTree::words(format!("SELECT {head} AS c0 FROM (")),
                below.clone(),
                StatementTree::words(format!(") AS {alias}{tail}")),
            ]
        };
        let parts = match self.rng.random_range(0..9) {
            0 => over("DISTINCT c0", String::new()),
            1 => over("c0", format!(" GROUP BY c0 HAVING count(*) {}", pick(self.rng, &["= 1", "> 1"]))),
            2 | 3 => over("c0", format!(" ORDER BY c0 {}", pick(self.rng, &LIMITS))),
            4 => over("lag(c0) OVER (ORDER BY c0)", String::new()),
            5 => {
                let operation = pick(self.rng, &["UNION", "UNION ALL", "EXCEPT", "EXCEPT ALL", "INTERSECT"]);
                let seen = if self.chance(70) { outer } else { &[] };
                let other = self.compared(ty, seen);
                vec![
                    StatementTree::words("("),
                    below,
                    StatementTree::words(format!(") {operation} (")),
                    other,
                    StatementTree::words(")"),
                ]
            }
            6 | 7 => {
                let (kind, second) = (pick(self.rng, &["", "LEFT", "RIGHT", "FULL"]), self.alias());
                let mut parts = over(&format!("{}.c0", pick(self.rng, &[&alias, &second])), format!(" {kind} JOIN ("));
                let seen = if self.chance(60) { outer } else { &[] };
                parts.extend([
                    self.compared(ty, seen),
                    StatementTree::words(format!(") AS {second} ON {alias}.c0 = {second}.c0")),
                ]);
                parts
            }
            // A second level, which sees both rows.
            _ => {
                let head = format!(" WHERE {} (SELECT count(*) FROM (", pick(self.rng, &["0 =", "1 <", "1 ="]));
                let mut parts = over(&format!("{alias}.c0"), head);
                let both = [named(&alias, &[ty]), outer.to_vec()].concat();
                parts.extend([self.compared(ty, &both), StatementTree::words(format!(") AS {})", self.alias()))]);
                parts
            }
        };
        StatementTree::Of(SubtreeClass::Query(1), Box::new(StatementTree::All(parts)))
    }

    /// The rows of a table or a join that one or two comparisons with the `outer` row choose.
    fn compared(&mut self, ty: &'static str, outer: &[Column]) -> StatementTree {
        let (mut from, mut columns) = self.table();
        if self.chance(25) {
            (from, columns) = self.join(from, columns, &[]);
        }
        let mut comparisons = Vec::new();
        for _ in 0..self.rng.random_range(1..3) {
            let fits = |ty: &str| known(ty).classes.contains('T') && columns.iter().any(|column| column.ty == ty);
            let Some(value) = pick_column(self.rng, outer, fits) else { break };
            let Some(own) = pick_column(self.rng, &columns, |ty| ty == value.ty) else { break };
            comparisons.push(StatementTree::words(format!(
                "{} {} {}",
                own.name,
                pick(self.rng, &COMPARISONS),
                value.name
            )));
        }
        let scope = Scope { columns, outer: outer.to_vec(), grouped: None };
        let mut parts = vec![
            StatementTree::words("SELECT "),
            self.select_list(&[ty], &scope),
            StatementTree::words(" FROM "),
            from,
        ];
        if !comparisons.is_empty() {
            parts.push(StatementTree::clause(
                " WHERE ",
                StatementTree::List(comparisons, pick(self.rng, &[" AND ", " OR "])),
            ));
        }
        StatementTree::Of(SubtreeClass::Query(1), Box::new(StatementTree::All(parts)))
    }
}
