//! Random queries over the tables of a scene. Most are valid, because the generator tracks the type of every
//! expression.
//!
//! A query is asked for with the types of its columns and named `c0`, `c1`, ... An expression sees the columns of its
//! FROM and those of the queries around it. `fuel` bounds a statement: when it is used up, expressions are columns or
//! constants and relations are tables.

use super::grammar::{AGGREGATES, Rule, VALUES};
use super::scene::Dataset;
use super::tree::{RenderVariant, StatementTree, SubtreeClass};
use super::types::{constant, known, of_class, pick};
use rand::RngExt;
use rand::rngs::StdRng;

/// The budget of expressions and relations in one statement.
const FUEL: u32 = 24;

/// A column that expressions can name.
#[derive(Clone, Debug)]
pub struct Column {
    /// With its relation, `a1.i`, unless USING has merged it.
    pub name: String,
    /// Its type.
    pub ty: &'static str,
}

/// The columns that an expression can refer to.
#[derive(Clone, Debug, Default)]
pub struct Scope {
    /// Columns of its own query.
    pub columns: Vec<Column>,
    /// Columns of the queries around it.
    pub outer: Vec<Column>,
    /// Columns inside of groups, for arguments of aggregates, if there are groups.
    pub grouped: Option<Vec<Column>>,
}

impl Scope {
    fn all(&self) -> Vec<Column> {
        self.columns.iter().chain(&self.outer).cloned().collect()
    }
}

/// Writes statements.
pub struct QueryGenerator<'a> {
    pub(super) rng: &'a mut StdRng,
    pub(super) scene: &'a Dataset,
    fuel: u32,
    aliases: u32,
}

impl<'a> QueryGenerator<'a> {
    /// An author of one statement.
    pub fn new(rng: &'a mut StdRng, scene: &'a Dataset) -> QueryGenerator<'a> {
        QueryGenerator { rng, scene, fuel: FUEL, aliases: 0 }
    }

    pub(super) fn chance(&mut self, percent: u32) -> bool {
        self.rng.random_ratio(percent, 100)
    }

    pub(super) fn alias(&mut self) -> String {
        self.aliases += 1;
        format!("a{}", self.aliases)
    }

    /// A whole statement that reads.
    pub fn statement(&mut self) -> StatementTree {
        if self.chance(30) {
            return self.access();
        }
        let count = self.rng.random_range(1..4);
        // Ordering by all columns needs types that have an order.
        let ordered = self.chance(50);
        let types: Vec<&'static str> =
            (0..count).map(|_| of_class(if ordered { 'T' } else { 'A' }, self.rng)).collect();
        let order = self.rng.random_range(0..4);
        let (query, order) = match order {
            // With a LIMIT, the parts of a query do not add up to the whole, so its WHERE is not split.
            0 if ordered => (self.query(&types, &[]), self.limited(types.len())),
            _ if self.chance(15) => (self.correlation(&types), self.ordered(types.len())),
            _ if self.chance(45) => (self.query(&types, &[]), self.ordered(types.len())),
            _ => (self.plain(&types), self.ordered(types.len())),
        };
        let order = if ordered { order } else { StatementTree::words("") };
        StatementTree::All(vec![query, order])
    }

    /// `SELECT ... FROM ... WHERE ...`, whose WHERE can be split.
    fn plain(&mut self, types: &[&'static str]) -> StatementTree {
        let (from, columns) = self.relation(&[]);
        let scope = Scope { columns, ..Scope::default() };
        let list = self.select_list(types, &scope);
        let condition = Box::new(self.value("bool", &scope));
        let parts = vec![
            StatementTree::words("SELECT "),
            list,
            StatementTree::words(" FROM "),
            from,
            StatementTree::Where(condition),
        ];
        StatementTree::Of(SubtreeClass::Query(types.len()), Box::new(StatementTree::All(parts)))
    }

    /// Some columns of the result decide the order.
    fn ordered(&mut self, count: usize) -> StatementTree {
        let mut keys = Vec::new();
        for at in 0..count {
            let direction = pick(self.rng, &["", "", " DESC", " NULLS FIRST", " DESC NULLS LAST"]);
            keys.push(StatementTree::All(vec![StatementTree::Key(format!("c{at}")), StatementTree::words(direction)]));
        }
        let first = self.rng.random_range(0..count);
        keys.rotate_left(first);
        keys.truncate(self.rng.random_range(1..=count));
        StatementTree::clause(" ORDER BY ", StatementTree::List(keys, ", "))
    }

    /// All columns decide the order, so that LIMIT has no choice.
    fn limited(&mut self, count: usize) -> StatementTree {
        let mut parts = vec![StatementTree::words(" ORDER BY ")];
        for at in 0..count {
            parts.push(StatementTree::words(if at > 0 { ", " } else { "" }));
            parts.push(StatementTree::Key(format!("c{at}")));
            parts.push(StatementTree::words(pick(self.rng, &["", " DESC", " NULLS FIRST"])));
        }
        parts.push(StatementTree::clause(" LIMIT ", StatementTree::words(pick(self.rng, &["1", "2", "5", "0"]))));
        parts.push(StatementTree::clause(" OFFSET ", StatementTree::words(pick(self.rng, &["0", "1", "3"]))));
        StatementTree::May(Box::new(StatementTree::All(parts)))
    }

    /// Any query with columns of these types.
    pub fn query(&mut self, types: &[&'static str], outer: &[Column]) -> StatementTree {
        let can_compare = types.iter().all(|ty| known(ty).classes.contains('T'));
        let body = match self.rng.random_range(0..20) {
            0 | 1 if self.fuel > 10 => {
                let operations =
                    [" UNION ALL ", " UNION ", " INTERSECT ", " EXCEPT ", " EXCEPT ALL ", " INTERSECT ALL "];
                let operation = if can_compare { pick(self.rng, &operations) } else { " UNION ALL " };
                let (left, right) = (self.query(types, outer), self.query(types, outer));
                StatementTree::All(vec![
                    StatementTree::words("("),
                    left,
                    StatementTree::words(format!("){operation}(")),
                    right,
                    StatementTree::words(")"),
                ])
            }
            2 if self.fuel > 10 => self.with(types, outer),
            3 | 4 if can_compare => self.distinct_on(types, outer),
            5..=8 => self.groups(types, outer),
            9 | 10 if self.fuel > 10 => self.windows(types, outer),
            11 if self.fuel > 10 => self.recursion(types, outer),
            _ => self.select(types, outer, can_compare),
        };
        StatementTree::Of(SubtreeClass::Query(types.len()), Box::new(body))
    }

    fn select(&mut self, types: &[&'static str], outer: &[Column], can_compare: bool) -> StatementTree {
        let (from, columns) = self.relation(outer);
        let scope = Scope { columns, outer: outer.to_vec(), grouped: None };
        let distinct = if can_compare && self.chance(12) { "DISTINCT " } else { "" };
        let mut parts =
            vec![StatementTree::words("SELECT "), StatementTree::May(Box::new(StatementTree::words(distinct)))];
        parts.push(self.select_list(types, &scope));
        parts.push(StatementTree::words(" FROM "));
        parts.push(from);
        if self.chance(75) {
            parts.push(StatementTree::clause(" WHERE ", self.value("bool", &scope)));
        }
        StatementTree::All(parts)
    }

    /// GROUP BY some columns, or one group of all rows.
    fn groups(&mut self, types: &[&'static str], outer: &[Column]) -> StatementTree {
        let (from, columns) = self.relation(outer);
        let inside = Scope { columns: columns.clone(), outer: outer.to_vec(), grouped: None };
        let mut keys = Vec::new();
        for _ in 0..self.rng.random_range(0..3) {
            let key = pick_column(self.rng, &columns, |ty| known(ty).classes.contains('T'));
            match key {
                Some(key) if self.chance(80) => keys.push(key),
                _ => {
                    // A key expression is frozen as plain text, because it appears in several places that must stay
                    // equal.
                    let ty = of_class('T', self.rng);
                    let fuel = std::mem::replace(&mut self.fuel, 3);
                    let name = self.value(ty, &inside).text(RenderVariant::Written).sql;
                    self.fuel = fuel;
                    if columns.iter().any(|column| name.contains(&column.name)) && !name.contains("SELECT") {
                        keys.push(Column { name, ty });
                    }
                }
            }
        }
        let scope = Scope { columns: keys.clone(), outer: outer.to_vec(), grouped: Some(columns) };
        let mut parts = vec![
            StatementTree::words("SELECT "),
            self.select_list(types, &scope),
            StatementTree::words(" FROM "),
            from,
        ];
        if self.chance(40) {
            parts.push(StatementTree::clause(" WHERE ", self.value("bool", &inside)));
        }
        if !keys.is_empty() {
            let keys = keys.into_iter().map(|key| StatementTree::words(key.name)).collect();
            parts.push(StatementTree::clause(" GROUP BY ", StatementTree::List(keys, ", ")));
        }
        if self.chance(25) {
            parts.push(StatementTree::clause(" HAVING ", self.value("bool", &scope)));
        }
        StatementTree::All(parts)
    }

    fn with(&mut self, types: &[&'static str], outer: &[Column]) -> StatementTree {
        let inner: Vec<&'static str> = types.iter().copied().chain(["int4"]).collect();
        let (name, alias, other) = (self.alias(), self.alias(), self.alias());
        let query = self.query(&inner, &[]);
        let mut columns = named(&alias, &inner);
        let mut from = format!("{name} AS {alias}");
        if self.chance(40) {
            from.push_str(&format!(" JOIN {name} AS {other} ON {alias}.c0 = {other}.c0"));
            columns.extend(named(&other, &inner));
        }
        let scope = Scope { columns, outer: outer.to_vec(), grouped: None };
        let how = pick(self.rng, &["", "", "MATERIALIZED ", "NOT MATERIALIZED "]);
        let list = self.select_list(types, &scope);
        let condition = StatementTree::clause(" WHERE ", self.value("bool", &scope));
        let head = StatementTree::words(format!("WITH {name} AS {how}("));
        StatementTree::All(vec![
            head,
            query,
            StatementTree::words(") SELECT "),
            list,
            StatementTree::words(format!(" FROM {from}")),
            condition,
        ])
    }

    /// The first row of each group; all columns decide which is the first.
    fn distinct_on(&mut self, types: &[&'static str], outer: &[Column]) -> StatementTree {
        let alias = self.alias();
        let query = self.query(types, outer);
        let names: Vec<String> = (0..types.len()).map(|at| format!("{alias}.c{at}")).collect();
        let list: Vec<String> = names.iter().enumerate().map(|(at, name)| format!("{name} AS c{at}")).collect();
        let head = match self.chance(50) {
            true => format!("SELECT DISTINCT ON ({}) {} FROM (", names[0], list.join(", ")),
            false => format!("SELECT {} FROM (", list.join(", ")),
        };
        let limit = if self.chance(50) { " LIMIT 2" } else { "" };
        let tail = format!(") AS {alias} ORDER BY {}{limit}) AS {}", names.join(", "), self.alias());
        StatementTree::All(vec![
            StatementTree::words(format!("SELECT * FROM ({head}")),
            query,
            StatementTree::words(tail),
        ])
    }

    pub(super) fn select_list(&mut self, types: &[&'static str], scope: &Scope) -> StatementTree {
        let mut list = Vec::with_capacity(types.len());
        for (at, ty) in types.iter().enumerate() {
            list.push(StatementTree::All(vec![self.value(ty, scope), StatementTree::words(format!(" AS c{at}"))]));
        }
        StatementTree::List(list, ", ")
    }

    /// An expression of a type.
    pub fn value(&mut self, ty: &'static str, scope: &Scope) -> StatementTree {
        self.fuel = self.fuel.saturating_sub(1);
        let body = match self.rng.random_range(0..100) {
            0..=34 if ty != "bool" => self.atom(ty, scope),
            0..=9 => self.atom(ty, scope),
            35..=40 => StatementTree::Constant(ty, constant(known(ty), self.rng).map(str::to_owned)),
            10..=24 if let Some(condition) = self.search(&scope.columns) => condition,
            _ if self.fuel == 0 => self.atom(ty, scope),
            41..=75 if let Some(inside) = scope.grouped.clone() => {
                // An aggregate over columns of a query around it would belong to that one.
                let inside = Scope { columns: inside, ..Scope::default() };
                self.of_rules(AGGREGATES, ty, &inside).unwrap_or_else(|| self.atom(ty, scope))
            }
            _ => self.of_rules(VALUES, ty, scope).unwrap_or_else(|| self.atom(ty, scope)),
        };
        StatementTree::Of(SubtreeClass::Value(ty), Box::new(body))
    }

    /// A column, or a constant if there is none.
    fn atom(&mut self, ty: &'static str, scope: &Scope) -> StatementTree {
        let outer = self.chance(25);
        let first = if outer { &scope.outer } else { &scope.columns };
        match pick_column(self.rng, first, |of| of == ty).or_else(|| pick_column(self.rng, &scope.all(), |of| of == ty))
        {
            Some(column) => StatementTree::words(column.name),
            None => StatementTree::Constant(ty, constant(known(ty), self.rng).map(str::to_owned)),
        }
    }

    /// An expression by one of the rules for its type.
    fn of_rules(&mut self, rules: &'static [Rule], ty: &'static str, scope: &Scope) -> Option<StatementTree> {
        let is_class = |result: &str| matches!(result, "A" | "T" | "M") && known(ty).classes.contains(result);
        let fitting: Vec<&Rule> = rules.iter().filter(|(result, _)| *result == ty || is_class(result)).collect();
        if fitting.is_empty() {
            return None;
        }
        let (result, template) = pick(self.rng, &fitting);
        let of_class = result.chars().next().filter(|_| is_class(result)).map(|class| (class, ty));
        Some(self.fill(template, of_class, scope))
    }

    /// A template with its holes filled, in parentheses. `variable`: the type that a class stands for.
    fn fill(&mut self, template: &'static str, variable: Option<(char, &'static str)>, scope: &Scope) -> StatementTree {
        let mut parts = vec![StatementTree::words("(")];
        let mut variable = variable;
        let mut rest = template;
        while let Some((before, (hole, after))) =
            rest.split_once('{').and_then(|(before, hole)| Some((before, hole.split_once('}')?)))
        {
            parts.push(StatementTree::words(before));
            let (kind, name) = hole.split_once(' ').unwrap_or((if hole == "query" { hole } else { "" }, hole));
            let mut ty = name;
            if let Some(class) = name.chars().next().filter(char::is_ascii_uppercase) {
                let (_, chosen) = *variable.get_or_insert_with(|| (class, of_class(class, self.rng)));
                ty = chosen;
            }
            let part = match kind {
                "query" if name == "query" => {
                    let any = of_class('A', self.rng);
                    self.query(&[any], &scope.all())
                }
                "query" => self.query(&[ty], &scope.all()),
                "one" => self.one(ty, &scope.all()),
                "column" => StatementTree::words(self.atom(ty, scope).text(RenderVariant::Written).sql),
                _ if name == "=" => parts.iter().rev().nth(1).cloned().unwrap_or_else(|| StatementTree::words("")),
                _ => self.value(ty, scope),
            };
            parts.push(part);
            rest = after;
        }
        parts.push(StatementTree::words(rest));
        parts.push(StatementTree::words(")"));
        StatementTree::All(parts)
    }

    /// A query of at most one row.
    fn one(&mut self, ty: &'static str, outer: &[Column]) -> StatementTree {
        let alias = self.alias();
        let query = self.query(&[ty], outer);
        let tail = StatementTree::words(format!(") AS {alias} ORDER BY {alias}.c0 LIMIT 1"));
        StatementTree::All(vec![StatementTree::words(format!("SELECT {alias}.c0 FROM (")), query, tail])
    }

    pub(super) fn spend(&mut self) -> bool {
        self.fuel = self.fuel.saturating_sub(1);
        self.fuel > 0
    }
}

/// Columns `c0`, `c1`, ... of a relation.
pub(super) fn named(alias: &str, types: &[&'static str]) -> Vec<Column> {
    types.iter().enumerate().map(|(at, ty)| Column { name: format!("{alias}.c{at}"), ty }).collect()
}

pub(super) fn pick_column(rng: &mut StdRng, columns: &[Column], fits: impl Fn(&str) -> bool) -> Option<Column> {
    let fitting: Vec<&Column> = columns.iter().filter(|column| fits(column.ty)).collect();
    if fitting.is_empty() { None } else { Some(pick(rng, &fitting).clone()) }
}
