//! Shapes for which a plan may read fewer rows than the text names. Random expressions would rarely make them.
//!
//! ```text
//!   search       conditions that an index can serve: keys, ranges, prefixes of LIKE, and ORs of them
//!   keyed        relations whose columns are those of tables, so that a key can be looked up in them
//!   first rows   an order that begins like an index, over a table, groups, a union or a window, and a LIMIT
//!   guarded      a division above a relation without zeros, which fails if it is moved down
//! ```

use super::query::{Column, QueryGenerator, Scope, named, pick_column};
use super::tree::{RenderVariant, StatementTree, SubtreeClass};
use super::types::{constant, known, pick};
use rand::RngExt;

/// The ways to order by a key. The plain ones are those of indexes.
pub(super) const DIRECTIONS: [&str; 6] = ["", "", " DESC", " DESC", " NULLS FIRST", " DESC NULLS LAST"];

const SET_OPERATIONS: [&str; 8] =
    ["UNION ALL", "UNION ALL", "UNION ALL", "UNION", "INTERSECT", "INTERSECT ALL", "EXCEPT", "EXCEPT ALL"];

/// Patterns of LIKE, each with the clause that follows it.
const PATTERNS: [(&str, &str); 11] = [
    ("a%", ""),
    ("ab%", ""),
    ("b%", ""),
    ("a_%", ""),
    ("%b", ""),
    ("a%", " ESCAPE '\\'"),
    ("a%", " ESCAPE ''"),
    ("!a%", " ESCAPE '!'"),
    ("!%%", " ESCAPE '!'"),
    ("a\\%", " ESCAPE '!'"),
    ("aab%", " ESCAPE 'a'"),
];

/// Relations without a zero in `c0`: the text before and after a query of two integers.
const WITHOUT_ZERO: [(&str, &str); 6] = [
    ("SELECT * FROM (", ") AS z WHERE c0 <> 0 OFFSET 0"),
    ("SELECT c0, 1 AS c1 FROM (", ") AS z EXCEPT SELECT 0, 1"),
    ("SELECT c0, 1 AS c1 FROM (", ") AS z INTERSECT SELECT generate_series(1, 3), 1"),
    ("SELECT c0, min(c1) AS c1 FROM (", ") AS z WHERE c0 <> 0 GROUP BY c0"),
    ("WITH m AS MATERIALIZED (SELECT * FROM (", ") AS z WHERE c0 <> 0) SELECT * FROM m"),
    ("SELECT DISTINCT * FROM (", ") AS z WHERE c0 <> 0 ORDER BY c0, c1 LIMIT 3"),
];

fn words(text: impl Into<String>) -> StatementTree {
    StatementTree::words(text)
}

impl QueryGenerator<'_> {
    /// A whole statement that reads.
    pub(super) fn access(&mut self) -> StatementTree {
        let ty = pick(self.rng, &["int4", "int4", "text"]);
        match self.rng.random_range(0..12) {
            0 | 1 => self.first_rows(),
            2 | 3 => self.first_groups(),
            4 => {
                let direction = pick(self.rng, &DIRECTIONS);
                StatementTree::All(vec![self.keyed(ty), self.first(&[direction], 2)])
            }
            5 => {
                let (query, direction) = self.running_window();
                StatementTree::All(vec![query, self.first(&[direction], 4)])
            }
            6 | 7 => self.searched(ty),
            8..=10 => self.looked_up(ty),
            _ => self.guarded(),
        }
    }

    /// A condition on some of these columns that an index could serve.
    pub(super) fn search(&mut self, columns: &[Column]) -> Option<StatementTree> {
        let count = pick(self.rng, &[1, 1, 1, 1, 1, 2, 2, 3, 3, 40]);
        let is_on_one = self.chance(60);
        let mut column = self.searched_column(columns)?;
        let mut alternatives = Vec::new();
        for _ in 0..count {
            // A long OR has only equalities, or it would hold for every row.
            let mut terms = vec![self.term(&column, count > 3)];
            if self.chance(if count > 3 { 90 } else { 20 }) {
                let other = self.searched_column(columns)?;
                terms.push(self.term(&other, count > 3));
            }
            alternatives.push(StatementTree::List(terms, " AND "));
            if !is_on_one {
                column = self.searched_column(columns)?;
            }
        }
        Some(StatementTree::All(vec![words("("), StatementTree::List(alternatives, " OR "), words(")")]))
    }

    fn searched_column(&mut self, columns: &[Column]) -> Option<Column> {
        let text = if self.chance(30) { pick_column(self.rng, columns, |ty| ty == "text") } else { None };
        text.or_else(|| pick_column(self.rng, columns, |ty| known(ty).classes.contains('T')))
    }

    /// A comparison of a column with a constant.
    fn term(&mut self, column: &Column, is_equality: bool) -> StatementTree {
        if !is_equality && matches!(column.ty, "text" | "varchar") && self.chance(60) {
            let (pattern, escape) = pick(self.rng, &PATTERNS);
            let pattern = StatementTree::Constant("text", Some(pattern.to_owned()));
            return StatementTree::All(vec![words(format!("{} LIKE ", column.name)), pattern, words(escape)]);
        }
        let operator = if is_equality { "=" } else { pick(self.rng, &["=", "=", "=", "<", ">="]) };
        let value = StatementTree::Constant(column.ty, constant(known(column.ty), self.rng).map(str::to_owned));
        StatementTree::All(vec![words(format!("{} {operator} ", column.name)), value])
    }

    /// A WHERE clause, or nothing.
    fn filter(&mut self, columns: &[Column]) -> StatementTree {
        let scope = Scope { columns: columns.to_vec(), ..Scope::default() };
        match self.rng.random_range(0..10) {
            0..=2 if let Some(condition) = self.search(columns) => StatementTree::clause(" WHERE ", condition),
            3 => StatementTree::clause(" WHERE ", self.value("bool", &scope)),
            _ => words(""),
        }
    }

    /// A query for a column of this type and an integer, from a table or a join of two.
    pub(super) fn projection(&mut self, ty: &'static str) -> StatementTree {
        let (mut from, mut columns) = self.table();
        if self.chance(20) {
            let (right, others) = self.table();
            let on = self.equality(&columns, &others).unwrap_or_else(|| words("true"));
            let kind = pick(self.rng, &[" JOIN ", " LEFT JOIN "]);
            from = StatementTree::All(vec![from, words(kind), right, words(" ON "), on]);
            columns.extend(others);
        }
        let mut value = |ty: &str| {
            pick_column(self.rng, &columns, |of| of == ty).map_or_else(|| format!("'1'::{ty}"), |column| column.name)
        };
        let head = words(format!("SELECT {} AS c0, {} AS c1 FROM ", value(ty), value("int4")));
        let query = StatementTree::All(vec![head, from, self.filter(&columns)]);
        StatementTree::Of(SubtreeClass::Query(2), Box::new(query))
    }

    /// A query for a key of this type and an integer: a projection, or one below a set operation, groups or a fence.
    pub(super) fn keyed(&mut self, ty: &'static str) -> StatementTree {
        let first = self.projection(ty);
        let (before, after) = match self.rng.random_range(0..10) {
            0 => return first,
            1 => ("SELECT c0, count(*)::int4 AS c1 FROM (", ") AS k GROUP BY c0"),
            2 => ("SELECT DISTINCT * FROM (", ") AS k"),
            3 => ("SELECT * FROM (SELECT * FROM (", ") AS k ORDER BY c0, c1 LIMIT 3) AS k"),
            4 => ("SELECT c0, (rank() OVER (PARTITION BY c0 ORDER BY c1))::int4 AS c1 FROM (", ") AS k"),
            _ => {
                let operation = words(format!(" {} ", pick(self.rng, &SET_OPERATIONS)));
                let mut parts = vec![first, operation, self.projection(ty)];
                if self.chance(25) {
                    parts.push(StatementTree::clause(" UNION ALL ", self.projection(ty)));
                }
                return StatementTree::Of(SubtreeClass::Query(2), Box::new(StatementTree::All(parts)));
            }
        };
        StatementTree::Of(
            SubtreeClass::Query(2),
            Box::new(StatementTree::All(vec![words(before), first, words(after)])),
        )
    }

    /// A condition above a subquery in FROM, or above a WITH query that is read twice.
    fn searched(&mut self, ty: &'static str) -> StatementTree {
        let query = self.keyed(ty);
        let mut columns = named("r", &[ty, "int4"]);
        let (before, after) = match self.chance(60) {
            true => ("SELECT r.c0, r.c1 FROM (", ") AS r"),
            false => {
                columns.extend(named("q", &[ty, "int4"]));
                ("WITH n AS NOT MATERIALIZED (", ") SELECT r.c0, q.c1 FROM n AS r JOIN n AS q ON r.c1 = q.c1")
            }
        };
        let condition = self.search(&columns).unwrap_or_else(|| words("true"));
        StatementTree::All(vec![words(before), query, words(after), StatementTree::Where(Box::new(condition))])
    }

    /// A few rows of a table, each of which is joined with a keyed relation or asks whether that has a row.
    fn looked_up(&mut self, ty: &'static str) -> StatementTree {
        let (from, columns) = self.table();
        let inner = named("r", &[ty, "int4"]);
        let query = self.keyed(ty);
        let count = pick(self.rng, &[1, 1, 2]);
        let equalities = (0..count).filter_map(|_| self.equality(&columns, &inner)).collect();
        let mut on = vec![StatementTree::List(equalities, pick(self.rng, &[" AND ", " OR "]))];
        if self.chance(30) {
            let scope = Scope { columns: [columns.clone(), inner].concat(), ..Scope::default() };
            on.push(StatementTree::clause(" AND ", self.value("bool", &scope)));
        }
        let on = StatementTree::All(on);
        let few = self.search(&columns).unwrap_or_else(|| words("true"));
        let key = &columns[0].name;
        let parts = match pick(self.rng, &["JOIN", "LEFT JOIN", "EXISTS", "NOT EXISTS"]) {
            join @ ("JOIN" | "LEFT JOIN") => vec![
                words(format!("SELECT {key}, r.c0, r.c1 FROM ")),
                from,
                words(format!(" {join} (")),
                query,
                words(") AS r ON "),
                on,
                StatementTree::Where(Box::new(few)),
            ],
            test => vec![
                words(format!("SELECT {key} FROM ")),
                from,
                words(format!(" WHERE {test} (SELECT 1 FROM (")),
                query,
                words(") AS r WHERE "),
                on,
                words(")"),
                StatementTree::clause(" AND ", few),
            ],
        };
        StatementTree::All(parts)
    }

    /// A division by a column that has no zeros, in a join condition or above a fence.
    fn guarded(&mut self) -> StatementTree {
        let (before, after) = pick(self.rng, &WITHOUT_ZERO);
        // Frozen as text, since shrinking must not take the guard away.
        let input = self.keyed("int4").text(RenderVariant::Written).sql;
        let relation = format!("({before}{input}{after}) AS r");
        let (from, columns) = self.table();
        let from = from.text(RenderVariant::Written).sql;
        let key = &columns[0].name;
        // A condition may pass GROUP BY, and then the order among the conditions there is open.
        let forms = u32::from(after.contains("GROUP BY"))..4;
        words(match self.rng.random_range(forms) {
            0 => format!("SELECT r.c0 FROM {relation} WHERE 6 / r.c0 > 1"),
            1 => format!("SELECT {key}, r.c0 FROM {from} JOIN {relation} ON {key} = 6 / r.c0"),
            2 => format!("SELECT {key}, r.c0 FROM {from} LEFT JOIN {relation} ON {key} = r.c1 AND 6 / r.c0 >= {key}"),
            _ => format!("SELECT {key} FROM {from} WHERE EXISTS (SELECT 1 FROM {relation} WHERE 6 / r.c0 = {key})"),
        })
    }

    /// A table, its columns, and the first keys of one of its indexes with their directions, forwards or backwards.
    fn index_prefix(&mut self) -> (StatementTree, Vec<Column>, Vec<(Column, &'static str)>) {
        let scene = self.scene;
        let table = &scene.tables[self.rng.random_range(0..scene.tables.len())];
        let (from, columns) = self.aliased(table);
        let index = table.indexes.get(self.rng.random_range(0..=table.indexes.len())).map_or("id", String::as_str);
        let is_backwards = self.chance(40);
        let mut keys = Vec::new();
        for key in index.split(", ").take(self.rng.random_range(1..3)) {
            let name = key.trim_end_matches(" DESC");
            let along = if (name == key) == is_backwards { " DESC" } else { "" };
            let direction = if self.chance(85) { along } else { pick(self.rng, &DIRECTIONS) };
            let at = table.columns.iter().position(|column| column.name == name).unwrap_or(0);
            keys.push((columns[at].clone(), direction));
        }
        (from, columns, keys)
    }

    /// The first rows by the keys of an index and further ones.
    fn first_rows(&mut self) -> StatementTree {
        let (from, columns, keys) = self.index_prefix();
        let (mut list, directions): (Vec<Column>, Vec<&str>) = keys.into_iter().unzip();
        list.extend(pick_column(self.rng, &columns, |ty| known(ty).classes.contains('T')));
        list.push(columns[0].clone());
        let names: Vec<&str> = list.iter().map(|column| column.name.as_str()).collect();
        let head = words(format!("SELECT {}{} FROM ", pick(self.rng, &["", "", "", "DISTINCT "]), select_list(&names)));
        StatementTree::All(vec![head, from, self.filter(&columns), self.first(&directions, list.len())])
    }

    /// The first groups by the keys of an index.
    fn first_groups(&mut self) -> StatementTree {
        let (from, columns, keys) = self.index_prefix();
        let (mut list, directions): (Vec<Column>, Vec<&str>) = keys.into_iter().unzip();
        if self.chance(25) {
            list.extend(pick_column(self.rng, &columns, |ty| known(ty).classes.contains('T')));
        }
        let mut names: Vec<&str> = list.iter().map(|column| column.name.as_str()).collect();
        let grouping = words(format!(" GROUP BY {}", names.join(", ")));
        let call = pick(self.rng, &["count(", "sum(", "max(", "count(DISTINCT "]);
        let aggregate = format!("{call}{})", columns[0].name);
        names.push(&aggregate);
        let having = pick(self.rng, &["", "", " HAVING count(*) > 1", " HAVING count(*) = 1"]);
        StatementTree::All(vec![
            words(format!("SELECT {} FROM ", select_list(&names))),
            from,
            self.filter(&columns),
            grouping,
            StatementTree::May(Box::new(words(having))),
            self.first(&directions, list.len()),
        ])
    }

    /// ORDER BY the first `count` columns, of which the first have these directions, and a limit. The columns must tell
    /// all rows apart that are not equal.
    fn first(&mut self, directions: &[&str], count: usize) -> StatementTree {
        let has_ties = self.chance(15);
        let mut parts = Vec::new();
        for at in 0..if has_ties { directions.len() } else { count } {
            let direction = directions.get(at).copied().unwrap_or_else(|| pick(self.rng, &DIRECTIONS));
            let before = if at == 0 { " ORDER BY " } else { ", " };
            parts.extend([words(before), StatementTree::Key(format!("c{at}")), words(direction)]);
        }
        let rows = pick(self.rng, &[1, 2, 3, 5]);
        parts.push(words(match has_ties {
            true => format!(" FETCH FIRST {rows} ROWS WITH TIES"),
            false => format!(" LIMIT {rows}{}", pick(self.rng, &["", "", " OFFSET 1", " OFFSET 3"])),
        }));
        StatementTree::All(parts)
    }
}

/// These expressions as `c0`, `c1`, ...
fn select_list(values: &[&str]) -> String {
    let named: Vec<String> = values.iter().enumerate().map(|(at, value)| format!("{value} AS c{at}")).collect();
    named.join(", ")
}
