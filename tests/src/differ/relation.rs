//! The items of FROM: tables, subqueries, lists of values, functions, and all kinds of joins of them.

use super::query::{Column, QueryGenerator, Scope, named, pick_column};
use super::scene::Table;
use super::tree::{RenderVariant, StatementTree, SubtreeClass};
use super::types::{constant, known, of_class, pick};
use rand::RngExt;

impl QueryGenerator<'_> {
    /// A relation and its columns.
    pub(super) fn relation(&mut self, outer: &[Column]) -> (StatementTree, Vec<Column>) {
        let (mut tree, mut columns) = self.simple_relation(outer);
        while self.spend() && self.chance(40) {
            (tree, columns) = self.join(tree, columns, outer);
        }
        (tree, columns)
    }

    fn simple_relation(&mut self, outer: &[Column]) -> (StatementTree, Vec<Column>) {
        let alias = self.alias();
        let (body, columns) = match self.rng.random_range(0..20) {
            0 | 1 if self.spend() => {
                let types = [of_class('T', self.rng), "int4"];
                let query = self.query(&types, &[]);
                let body = vec![StatementTree::words("("), query, StatementTree::words(format!(") AS {alias}"))];
                (StatementTree::All(body), named(&alias, &types))
            }
            2 => self.values(&alias),
            3 => {
                let series = StatementTree::words(format!("generate_series(0, 3) AS {alias} (c0)"));
                (series, named(&alias, &["int4"]))
            }
            4 if let Some(array) = pick_column(self.rng, outer, |ty| ty == "int4[]") => {
                (StatementTree::words(format!("unnest({}) AS {alias} (c0)", array.name)), named(&alias, &["int4"]))
            }
            5..=7 if self.spend() => {
                let ty = pick(self.rng, &["int4", "int4", "text"]);
                let body =
                    vec![StatementTree::words("("), self.keyed(ty), StatementTree::words(format!(") AS {alias}"))];
                (StatementTree::All(body), named(&alias, &[ty, "int4"]))
            }
            _ => self.table(),
        };
        (StatementTree::Of(SubtreeClass::Relation, Box::new(body)), columns)
    }

    /// One of the scene's tables and its columns.
    pub(super) fn table(&mut self) -> (StatementTree, Vec<Column>) {
        let scene = self.scene;
        let table = &scene.tables[self.rng.random_range(0..scene.tables.len())];
        self.aliased(table)
    }

    /// This table under a new alias, and its columns.
    pub(super) fn aliased(&mut self, table: &Table) -> (StatementTree, Vec<Column>) {
        let alias = self.alias();
        let columns =
            table.columns.iter().map(|column| Column { name: format!("{alias}.{}", column.name), ty: column.ty });
        (StatementTree::words(format!("{} AS {alias}", table.name)), columns.collect())
    }

    fn values(&mut self, alias: &str) -> (StatementTree, Vec<Column>) {
        let types = ["int4", of_class('T', self.rng)];
        let mut rows = Vec::new();
        for _ in 0..self.rng.random_range(1..4) {
            let row =
                types.iter().map(|ty| StatementTree::Constant(ty, constant(known(ty), self.rng).map(str::to_owned)));
            let row = StatementTree::All(
                row.collect::<Vec<StatementTree>>()
                    .into_iter()
                    .flat_map(|it| [StatementTree::words(", "), it])
                    .skip(1)
                    .collect(),
            );
            rows.push(StatementTree::All(vec![StatementTree::words("("), row, StatementTree::words(")")]));
        }
        let body = vec![
            StatementTree::words("(VALUES "),
            StatementTree::List(rows, ", "),
            StatementTree::words(format!(") AS {alias} (c0, c1)")),
        ];
        (StatementTree::All(body), named(alias, &types))
    }

    pub(super) fn join(
        &mut self,
        left: StatementTree,
        columns: Vec<Column>,
        outer: &[Column],
    ) -> (StatementTree, Vec<Column>) {
        if self.chance(12) {
            return self.lateral(left, columns, outer);
        }
        let (mut right, mut others) = self.simple_relation(outer);
        if self.chance(20) {
            // A join on the right side stands in parentheses.
            let (joined, all) = self.join(right, others, outer);
            (right, others) =
                (StatementTree::All(vec![StatementTree::words("("), joined, StatementTree::words(")")]), all);
        }
        let kind = pick(self.rng, &["JOIN", "JOIN", "LEFT JOIN", "LEFT JOIN", "RIGHT JOIN", "FULL JOIN", "CROSS JOIN"]);
        let merged = common_column(&columns, &others);
        let (before, after) = match (kind, merged) {
            ("CROSS JOIN", _) => (" CROSS JOIN ".to_owned(), StatementTree::words("")),
            (_, Some(merged)) if self.chance(15) => {
                let after = StatementTree::words(format!(" USING ({})", merged.name));
                others.push(merged);
                (format!(" {kind} "), after)
            }
            (_, Some(_)) if self.chance(5) => (format!(" NATURAL {kind} "), StatementTree::words("")),
            _ => {
                let scope =
                    Scope { columns: [&columns[..], &others[..]].concat(), outer: outer.to_vec(), grouped: None };
                let on = self.on(kind, &columns, &others, &scope);
                (format!(" {kind} "), StatementTree::All(vec![StatementTree::words(" ON "), on]))
            }
        };
        let body = StatementTree::All(vec![left, StatementTree::words(before), right, after]);
        (StatementTree::Of(SubtreeClass::Relation, Box::new(body)), [columns, others].concat())
    }

    /// The condition of a join: mostly an equality of both sides, with or without more, and sometimes anything.
    fn on(&mut self, kind: &str, left: &[Column], right: &[Column], scope: &Scope) -> StatementTree {
        let is_full = kind == "FULL JOIN";
        let equality = if is_full || self.chance(75) { self.equality(left, right) } else { None };
        let Some(equality) = equality else { return self.join_condition(is_full, [left, right], scope) };
        let mut alternatives = vec![equality];
        if !is_full && self.chance(20) {
            alternatives.extend(self.equality(left, right));
        }
        let mut parts =
            vec![StatementTree::words("("), StatementTree::List(alternatives, " OR "), StatementTree::words(")")];
        if self.chance(35) {
            parts.push(StatementTree::clause(" AND ", self.join_condition(is_full, [left, right], scope)));
        }
        StatementTree::Of(SubtreeClass::Value("bool"), Box::new(StatementTree::All(parts)))
    }

    /// Any condition. In a FULL JOIN, one with a subquery reads one side only: Quorate refuses both, unless its plan
    /// happens to drop the join.
    fn join_condition(&mut self, is_full: bool, sides: [&[Column]; 2], scope: &Scope) -> StatementTree {
        let condition = self.value("bool", scope);
        if !is_full || !condition.text(RenderVariant::Written).sql.contains("SELECT") {
            return condition;
        }
        let columns = pick(self.rng, &sides).to_vec();
        self.value("bool", &Scope { columns, ..scope.clone() })
    }

    /// An equality between a column of each side.
    pub(super) fn equality(&mut self, left: &[Column], right: &[Column]) -> Option<StatementTree> {
        let is_shared = |ty: &str| known(ty).classes.contains('T') && right.iter().any(|column| column.ty == ty);
        let left = pick_column(self.rng, left, is_shared)?;
        let right = pick_column(self.rng, right, |ty| ty == left.ty)?;
        Some(StatementTree::words(format!("{} = {}", left.name, right.name)))
    }

    fn lateral(&mut self, left: StatementTree, columns: Vec<Column>, outer: &[Column]) -> (StatementTree, Vec<Column>) {
        let (alias, types) = (self.alias(), [of_class('T', self.rng)]);
        let query = self.query(&types, &[&columns[..], outer].concat());
        let (before, after) = match self.rng.random_range(0..3) {
            0 => (" CROSS JOIN LATERAL (", ""),
            1 => (" JOIN LATERAL (", " ON true"),
            _ => (" LEFT JOIN LATERAL (", " ON true"),
        };
        let body =
            vec![left, StatementTree::words(before), query, StatementTree::words(format!(") AS {alias}{after}"))];
        (
            StatementTree::Of(SubtreeClass::Relation, Box::new(StatementTree::All(body))),
            [columns, named(&alias, &types)].concat(),
        )
    }
}

/// A column that both sides have by the same name, as USING wants it.
fn common_column(left: &[Column], right: &[Column]) -> Option<Column> {
    let bare = |column: &Column| column.name.split_once('.').map(|(_, name)| name.to_owned());
    let count = |columns: &[Column], name: &str| columns.iter().filter(|it| bare(it).as_deref() == Some(name)).count();
    left.iter().find_map(|column| {
        let name = bare(column)?;
        let fits = known(column.ty).classes.contains('T') && count(left, &name) == 1 && count(right, &name) == 1;
        let same = right.iter().any(|other| bare(other).as_ref() == Some(&name) && other.ty == column.ty);
        (fits && same).then_some(Column { name, ty: column.ty })
    })
}
