//! Statements as trees, which can be rendered in several forms and shrunk.
//!
//! ```text
//!   SELECT a1.i AS c0 FROM t0 AS a1 WHERE (a1.i > 1)            RenderVariant::Written, as text
//!   SELECT a1.i AS c0 FROM t0 AS a1 WHERE (a1.i > $1::int4)     the same with parameters
//!   SELECT a1.i AS c0 FROM t0 AS a1 WHERE NOT (a1.i > 1)        RenderVariant::Opposite; Unknown: (a1.i > 1) IS NULL; Whole: no WHERE
//! ```
//! [`StatementTree::smaller`] needs no knowledge of SQL beyond [`SubtreeClass`]: it replaces an expression by a part of it or a
//! constant, a query by a query in it, and a join by one of its sides. The databases decide whether the result is still
//! valid.

use super::types::known;
use std::fmt::Write;

/// A class of subtrees that can replace each other.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SubtreeClass {
    /// An expression of a type.
    Value(&'static str),
    /// A query with so many columns.
    Query(usize),
    /// Something in FROM.
    Relation,
}

/// A part of a statement.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum StatementTree {
    /// Words that stay as they are.
    Words(String),
    /// A constant, which can be written as a parameter; `None` is NULL.
    Constant(&'static str, Option<String>),
    /// Parts that follow each other.
    All(Vec<StatementTree>),
    /// Something that may be left out.
    May(Box<StatementTree>),
    /// Things with a separator; one must be left.
    List(Vec<StatementTree>, &'static str),
    /// A subtree that others of its sort can replace.
    Of(SubtreeClass, Box<StatementTree>),
    /// The condition of the outermost WHERE.
    Where(Box<StatementTree>),
    /// A part of a writing statement, and its replacement in the query that shows which rows the statement will touch.
    Either(Box<StatementTree>, String),
    /// A column of the result by whose name its rows are ordered.
    Key(String),
}

/// The variant of a statement to render.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum RenderVariant {
    /// The statement as it is.
    #[default]
    Written,
    /// Without its WHERE.
    Whole,
    /// The rows for which the WHERE is false.
    Opposite,
    /// The rows for which the WHERE is NULL.
    Unknown,
    /// A query for the rows that the statement would touch.
    Asked,
}

/// A statement, ready to be sent.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct StatementText {
    /// The text.
    pub sql: String,
    /// Types and values of `$1`, `$2`, ...
    pub parameters: Vec<(&'static str, String)>,
}

impl StatementTree {
    pub fn words(words: impl Into<String>) -> StatementTree {
        StatementTree::Words(words.into())
    }

    /// Something that may be left out, with the words before it.
    pub fn clause(words: &str, tree: StatementTree) -> StatementTree {
        StatementTree::May(Box::new(StatementTree::All(vec![StatementTree::words(words), tree])))
    }

    /// The statement as text.
    pub fn text(&self, part: RenderVariant) -> StatementText {
        let mut text = StatementText::default();
        self.write(part, false, &mut text);
        text
    }

    /// The statement with parameters instead of constants.
    pub fn with_parameters(&self, part: RenderVariant) -> StatementText {
        let mut text = StatementText::default();
        self.write(part, true, &mut text);
        text
    }

    /// The columns of the result that its rows are ordered by.
    pub fn keys(&self) -> Vec<&str> {
        let mut keys = Vec::new();
        self.walk(&mut |tree| {
            if let StatementTree::Key(name) = tree {
                keys.push(name.as_str());
            }
        });
        keys
    }

    /// Whether there is a WHERE that can be split.
    pub fn has_where(&self) -> bool {
        let mut found = false;
        self.walk(&mut |tree| found |= matches!(tree, StatementTree::Where(_)));
        found
    }

    fn write(&self, part: RenderVariant, parameters: bool, out: &mut StatementText) {
        match self {
            StatementTree::Words(words) | StatementTree::Key(words) => out.sql.push_str(words),
            StatementTree::Constant(ty, value) => out.constant(ty, value.as_deref(), parameters),
            StatementTree::All(trees) => trees.iter().for_each(|tree| tree.write(part, parameters, out)),
            StatementTree::May(tree) | StatementTree::Of(_, tree) => tree.write(part, parameters, out),
            StatementTree::List(trees, separator) => {
                for (at, tree) in trees.iter().enumerate() {
                    out.sql.push_str(if at > 0 { separator } else { "" });
                    tree.write(part, parameters, out);
                }
            }
            StatementTree::Where(condition) => {
                let (before, after) = match part {
                    RenderVariant::Written | RenderVariant::Asked => (" WHERE ", ""),
                    RenderVariant::Whole => return,
                    RenderVariant::Opposite => (" WHERE NOT ", ""),
                    RenderVariant::Unknown => (" WHERE ", " IS NULL"),
                };
                out.sql.push_str(before);
                condition.write(part, parameters, out);
                out.sql.push_str(after);
            }
            StatementTree::Either(_, asked) if part == RenderVariant::Asked => out.sql.push_str(asked),
            StatementTree::Either(written, _) => written.write(part, parameters, out),
        }
    }

    fn children(&self) -> Vec<&StatementTree> {
        match self {
            StatementTree::All(trees) | StatementTree::List(trees, _) => trees.iter().collect(),
            StatementTree::May(tree)
            | StatementTree::Of(_, tree)
            | StatementTree::Where(tree)
            | StatementTree::Either(tree, _) => vec![tree],
            _ => Vec::new(),
        }
    }

    fn walk<'t>(&'t self, visit: &mut dyn FnMut(&'t StatementTree)) {
        visit(self);
        self.children().into_iter().for_each(|child| child.walk(visit));
    }

    /// All trees that are smaller by one step, large steps first.
    pub fn smaller(&self) -> Vec<StatementTree> {
        let mut found = self.replacements();
        match self {
            StatementTree::All(trees) => found.extend(in_one_place(trees).into_iter().map(StatementTree::All)),
            StatementTree::List(trees, separator) => {
                found.extend(in_one_place(trees).into_iter().map(|trees| StatementTree::List(trees, separator)));
            }
            StatementTree::May(tree) => {
                found.extend(tree.smaller().into_iter().map(|tree| StatementTree::May(Box::new(tree))))
            }
            StatementTree::Of(sort, tree) => {
                found.extend(tree.smaller().into_iter().map(|tree| StatementTree::Of(*sort, Box::new(tree))))
            }
            StatementTree::Where(tree) => {
                found.extend(tree.smaller().into_iter().map(|tree| StatementTree::Where(Box::new(tree))))
            }
            StatementTree::Either(tree, asked) => {
                found.extend(
                    tree.smaller().into_iter().map(|tree| StatementTree::Either(Box::new(tree), asked.clone())),
                );
            }
            StatementTree::Words(_) | StatementTree::Constant(..) | StatementTree::Key(_) => {}
        }
        found
    }

    /// The trees that can replace the whole tree.
    fn replacements(&self) -> Vec<StatementTree> {
        match self {
            StatementTree::May(tree) if **tree != StatementTree::All(Vec::new()) => {
                vec![StatementTree::All(Vec::new())]
            }
            StatementTree::List(trees, separator) if trees.len() > 1 => {
                let without = |at: usize| [&trees[..at], &trees[at + 1..]].concat();
                (0..trees.len()).map(|at| StatementTree::List(without(at), separator)).collect()
            }
            StatementTree::Constant(ty, Some(value)) if value != known(ty).values[0] => vec![simplest(ty)],
            StatementTree::Of(sort, body) => {
                let mut found = Vec::new();
                if let SubtreeClass::Value(ty) = sort
                    && !matches!(**body, StatementTree::Constant(..))
                {
                    let values = if *ty == "bool" {
                        vec![Some("t"), Some("f"), None]
                    } else {
                        vec![Some(known(ty).values[0]), None]
                    };
                    found.extend(
                        values
                            .into_iter()
                            .map(|value| self.becomes(StatementTree::Constant(ty, value.map(str::to_owned)))),
                    );
                }
                body.walk(&mut |tree| {
                    if let StatementTree::Of(other, inner) = tree
                        && other == sort
                        && !matches!(**inner, StatementTree::Constant(..))
                    {
                        found.push(tree.clone());
                    }
                });
                found
            }
            _ => Vec::new(),
        }
    }

    fn becomes(&self, body: StatementTree) -> StatementTree {
        match self {
            StatementTree::Of(sort, _) => StatementTree::Of(*sort, Box::new(body)),
            _ => body,
        }
    }
}

fn simplest(ty: &'static str) -> StatementTree {
    StatementTree::Constant(ty, Some(known(ty).values[0].to_owned()))
}

/// The lists in which one tree is smaller by one step.
fn in_one_place(trees: &[StatementTree]) -> Vec<Vec<StatementTree>> {
    let mut found = Vec::new();
    for (at, tree) in trees.iter().enumerate() {
        for smaller in tree.smaller() {
            let mut changed = trees.to_vec();
            changed[at] = smaller;
            found.push(changed);
        }
    }
    found
}

impl StatementText {
    /// A text without parameters.
    pub fn of(sql: &str) -> StatementText {
        StatementText { sql: sql.to_owned(), parameters: Vec::new() }
    }

    /// Whether the answer has rows, or only says how many were written.
    pub fn returns_rows(&self) -> bool {
        let is_query = ["SELECT", "WITH", "(", "VALUES", "EXPLAIN"].iter().any(|word| self.sql.starts_with(word));
        is_query || self.sql.contains(" RETURNING ")
    }

    /// The same constant is the same parameter: GROUP BY compares expressions by how they are written.
    fn constant(&mut self, ty: &'static str, value: Option<&str>, parameters: bool) {
        // Writing to a `String` cannot fail.
        let _ = match value {
            None => write!(self.sql, "NULL::{ty}"),
            Some(value) if !parameters && ty == "int4" && !value.starts_with('-') => write!(self.sql, "{value}"),
            Some(value) if !parameters => write!(self.sql, "{}::{ty}", quoted(value)),
            Some(value) => {
                let known = self.parameters.iter().position(|(of, known)| *of == ty && known == value);
                let at = known.unwrap_or(self.parameters.len());
                if known.is_none() {
                    self.parameters.push((ty, value.to_owned()));
                }
                write!(self.sql, "${}::{ty}", at + 1)
            }
        };
    }
}

/// A text as a literal.
pub fn quoted(text: &str) -> String {
    format!("'{}'", text.replace('\'', "''"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn value(ty: &'static str, body: StatementTree) -> StatementTree {
        StatementTree::Of(SubtreeClass::Value(ty), Box::new(body))
    }

    fn statement() -> StatementTree {
        let one = StatementTree::Constant("int4", Some("1".into()));
        let column = value("int4", StatementTree::words("i"));
        let greater = value("bool", StatementTree::All(vec![column, StatementTree::words(" > "), value("int4", one)]));
        StatementTree::All(vec![StatementTree::words("SELECT i FROM t"), StatementTree::Where(Box::new(greater))])
    }

    #[test]
    fn a_statement_has_several_forms() {
        let tree = statement();
        assert_eq!(tree.text(RenderVariant::Written).sql, "SELECT i FROM t WHERE i > 1");
        assert_eq!(tree.text(RenderVariant::Whole).sql, "SELECT i FROM t");
        assert_eq!(tree.text(RenderVariant::Unknown).sql, "SELECT i FROM t WHERE i > 1 IS NULL");
        let text = tree.with_parameters(RenderVariant::Written);
        assert_eq!(text.sql, "SELECT i FROM t WHERE i > $1::int4");
        assert_eq!(text.parameters, [("int4", "1".to_owned())]);
    }

    #[test]
    fn every_step_leaves_less_and_there_is_an_end() {
        let mut tree = statement();
        let mut steps = 0;
        while let Some(smaller) = tree.smaller().into_iter().next() {
            tree = smaller;
            steps += 1;
        }
        assert!(steps < 10);
        assert_eq!(tree.text(RenderVariant::Written).sql, "SELECT i FROM t WHERE 't'::bool");
    }
}
