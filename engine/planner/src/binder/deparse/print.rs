//! Writes a tree as PostgreSQL does, with all parentheses or only with those that are needed.

use super::layout::{ITEM, Part, spaces};
use super::tree::Tree;

/// The indentation of the branches of CASE.
const INDENT: i32 = 4;

/// The tree as text.
pub fn write(tree: &Tree, pretty: bool) -> String {
    let mut printer = Printer { out: String::new(), pretty, indent: 0 };
    printer.tree(tree);
    printer.out
}

struct Printer {
    out: String,
    pretty: bool,
    indent: i32,
}

impl Printer {
    fn tree(&mut self, tree: &Tree) {
        match tree {
            Tree::Word(word) => self.out.push_str(word),
            Tree::Null => self.out.push_str("NULL"),
            Tree::Clauses { parts, .. } => self.parts(parts),
            Tree::Constant { text, label, .. } => {
                self.out.push_str(text);
                if let Some(label) = label {
                    self.out.push_str("::");
                    self.out.push_str(label);
                }
            }
            Tree::Call { name, args } => {
                self.out.push_str(name);
                self.list("(", args, ")");
            }
            Tree::Array(elements) => self.list("ARRAY[", elements, "]"),
            Tree::Spelled { name, parts } => {
                self.out.push_str(name);
                self.out.push('(');
                for (word, part) in parts {
                    self.out.push_str(word);
                    self.part(part, tree);
                }
                self.out.push(')');
            }
            Tree::Cast { input, ty, .. } => {
                self.out.push_str(if self.pretty { "" } else { "(" });
                self.part(input, tree);
                self.out.push_str(if self.pretty { "::" } else { ")::" });
                self.out.push_str(ty);
            }
            Tree::Subscript { array, indexes } => {
                match **array {
                    Tree::Word(_) | Tree::Field { .. } => self.tree(array),
                    _ => self.list("(", std::slice::from_ref(array), ")"),
                }
                for index in indexes {
                    self.list("[", std::slice::from_ref(index), "]");
                }
            }
            Tree::Slice([lower, upper]) => {
                lower.iter().for_each(|bound| self.tree(bound));
                self.out.push(':');
                upper.iter().for_each(|bound| self.tree(bound));
            }
            Tree::Field { row, name } => {
                match **row {
                    Tree::Subscript { .. } | Tree::Field { .. } => self.tree(row),
                    _ => self.list("(", std::slice::from_ref(row), ")"),
                }
                self.out.push('.');
                self.out.push_str(name);
            }
            Tree::Case { operand, branches, otherwise } => self.case(operand.as_deref(), branches, otherwise),
            _ => {
                self.out.push_str(if self.pretty { "" } else { "(" });
                self.operation(tree);
                self.out.push_str(if self.pretty { "" } else { ")" });
            }
        }
    }

    fn operation(&mut self, tree: &Tree) {
        match tree {
            Tree::Operator { left, symbol, right } => {
                if let Some(left) = left {
                    self.part(left, tree);
                    self.out.push(' ');
                }
                self.out.push_str(symbol);
                self.out.push(' ');
                self.part(right, tree);
            }
            Tree::Chain { word, parts } => {
                for (at, part) in parts.iter().enumerate() {
                    if at > 0 {
                        self.out.push(' ');
                        self.out.push_str(word);
                        self.out.push(' ');
                    }
                    self.part(part, tree);
                }
            }
            Tree::Not(input) => {
                self.out.push_str("NOT ");
                self.part(input, tree);
            }
            Tree::Test { input, test } => {
                self.part(input, tree);
                self.out.push(' ');
                self.out.push_str(test);
            }
            Tree::Quantified { left, symbol, word, array } => {
                self.part(left, tree);
                self.out.push_str(&format!(" {symbol} {word} ("));
                self.part(array, tree);
                self.out.push(')');
            }
            other => self.tree(other),
        }
    }

    fn list(&mut self, open: &str, parts: &[Tree], close: &str) {
        self.out.push_str(open);
        for (at, part) in parts.iter().enumerate() {
            self.out.push_str(if at > 0 { ", " } else { "" });
            self.tree(part);
        }
        self.out.push_str(close);
    }

    /// A part in parentheses if the reader needs them.
    fn part(&mut self, part: &Tree, whole: &Tree) {
        let bare = !self.pretty || stands_alone(part, whole);
        self.out.push_str(if bare { "" } else { "(" });
        self.tree(part);
        self.out.push_str(if bare { "" } else { ")" });
    }

    fn line(&mut self, word: &str) {
        self.new_line(0);
        self.out.push_str(word);
    }

    fn new_line(&mut self, plus: i32) {
        self.out.truncate(self.out.trim_end_matches(' ').len());
        self.out.push('\n');
        self.out.push_str(&" ".repeat(spaces(self.indent, plus)));
    }

    fn parts(&mut self, parts: &[Part]) {
        for part in parts {
            match part {
                Part::Text(text) => self.out.push_str(text),
                Part::Styled { text, pretty } => self.out.push_str(if *pretty == self.pretty { text } else { "" }),
                Part::Expr(tree) => self.tree(tree),
                Part::Key(tree) if self.is_bare_key(tree) => self.tree(tree),
                Part::Key(tree) => self.list("(", std::slice::from_ref(tree), ")"),
                Part::Line(plus) => self.new_line(*plus),
                Part::Indent(step) => self.indent += step,
                Part::Nested(parts) => {
                    let indent = self.indent;
                    self.parts(parts);
                    self.indent = indent;
                }
                Part::Item { parts, first } => self.item(parts, *first),
            }
        }
    }

    /// An item begins a line, unless it is the first or begins one itself.
    fn item(&mut self, parts: &[Part], first: bool) {
        let before = std::mem::take(&mut self.out);
        self.parts(parts);
        let item = std::mem::replace(&mut self.out, before);
        if item.starts_with('\n') {
            self.out.truncate(self.out.trim_end_matches(' ').len());
        } else if !first {
            self.new_line(ITEM);
        }
        self.out.push_str(&item);
    }

    /// Whether a key of ORDER BY or GROUP BY stands without parentheses of its own.
    fn is_bare_key(&self, key: &Tree) -> bool {
        match key {
            Tree::Word(_) | Tree::Constant { .. } => true,
            _ if self.pretty => false,
            // COALESCE and similar forms are not functions.
            Tree::Call { name, .. } => name.starts_with(|c: char| c.is_ascii_uppercase()),
            Tree::Clauses { is_subquery, .. } => *is_subquery,
            Tree::Cast { relabels, .. } => *relabels,
            other => !matches!(other, Tree::Spelled { .. }),
        }
    }

    fn case(&mut self, operand: Option<&Tree>, branches: &[(Tree, Tree)], otherwise: &Tree) {
        self.line("CASE");
        self.indent += INDENT;
        if let Some(operand) = operand {
            self.out.push(' ');
            self.tree(operand);
        }
        for (condition, result) in branches {
            self.line("WHEN ");
            self.tree(condition);
            self.out.push_str(" THEN ");
            self.tree(result);
        }
        self.line("ELSE ");
        self.tree(otherwise);
        self.indent -= INDENT;
        self.line("END");
    }
}

/// Whether `part` needs no parentheses inside `whole`: the rules of PostgreSQL's `isSimpleNode`.
fn stands_alone(part: &Tree, whole: &Tree) -> bool {
    match part {
        Tree::Operator { left, symbol, .. } => match whole {
            Tree::Operator { left: first, symbol: outer, .. } => {
                left.is_some()
                    && binds_tighter(symbol, outer, first.as_deref().is_some_and(|it| std::ptr::eq(it, part)))
            }
            _ => is_separated(whole),
        },
        Tree::Test { .. } | Tree::Quantified { .. } | Tree::Clauses { is_subquery: true, .. } => is_separated(whole),
        Tree::Chain { word, .. } => match whole {
            Tree::Chain { word: outer, .. } => *word == "AND" || word == outer,
            Tree::Not(_) => false,
            _ => is_separated(whole),
        },
        Tree::Not(_) => is_separated(whole) && !matches!(whole, Tree::Not(_)),
        Tree::Cast { input, relabels: true, .. } => stands_alone(input, part),
        _ => true,
    }
}

/// Whether the parts of a tree are set apart by commas, brackets or keywords.
fn is_separated(whole: &Tree) -> bool {
    matches!(
        whole,
        Tree::Call { .. }
            | Tree::Array(_)
            | Tree::Subscript { .. }
            | Tree::Case { .. }
            | Tree::Chain { .. }
            | Tree::Not(_)
    )
}

/// `a * b + c`, and `a + b + c` from the left; of other operators PostgreSQL assumes nothing.
fn binds_tighter(inner: &str, outer: &str, is_first: bool) -> bool {
    let rank = |symbol: &str| match symbol {
        "+" | "-" => Some(1),
        "*" | "/" | "%" => Some(2),
        _ => None,
    };
    match (rank(inner), rank(outer)) {
        (Some(inner), Some(outer)) => inner > outer || inner == outer && is_first,
        _ => false,
    }
}
