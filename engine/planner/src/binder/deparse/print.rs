//! Writes a tree as PostgreSQL does, with all parentheses or only with those that are needed.

use super::layout::{ITEM_INDENT_OFFSET, LayoutPart, indent_width};
use super::tree::DeparseTree;

/// The indentation of the branches of CASE.
const INDENT: i32 = 4;

/// The tree as text.
pub fn write(tree: &DeparseTree, pretty: bool) -> String {
    let mut printer = Printer { out: String::new(), pretty, indent: 0 };
    printer.print_tree(tree);
    printer.out
}

struct Printer {
    out: String,
    pretty: bool,
    indent: i32,
}

impl Printer {
    fn print_tree(&mut self, tree: &DeparseTree) {
        match tree {
            DeparseTree::Word(word) => self.out.push_str(word),
            DeparseTree::Null => self.out.push_str("NULL"),
            DeparseTree::Clauses { parts, .. } => self.print_layout_parts(parts),
            DeparseTree::Constant { text, label, .. } => {
                self.out.push_str(text);
                if let Some(label) = label {
                    self.out.push_str("::");
                    self.out.push_str(label);
                }
            }
            DeparseTree::Call { name, args } => {
                self.out.push_str(name);
                self.print_list("(", args, ")");
            }
            DeparseTree::Array(elements) => self.print_list("ARRAY[", elements, "]"),
            DeparseTree::Spelled { name, parts } => {
                self.out.push_str(name);
                self.out.push('(');
                for (word, part) in parts {
                    self.out.push_str(word);
                    self.print_operand(part, tree);
                }
                self.out.push(')');
            }
            DeparseTree::Cast { input, ty, .. } => {
                self.out.push_str(if self.pretty { "" } else { "(" });
                self.print_operand(input, tree);
                self.out.push_str(if self.pretty { "::" } else { ")::" });
                self.out.push_str(ty);
            }
            DeparseTree::Subscript { array, indexes } => {
                match **array {
                    DeparseTree::Word(_) | DeparseTree::Field { .. } => self.print_tree(array),
                    _ => self.print_list("(", std::slice::from_ref(array), ")"),
                }
                for index in indexes {
                    self.print_list("[", std::slice::from_ref(index), "]");
                }
            }
            DeparseTree::Slice([lower, upper]) => {
                lower.iter().for_each(|bound| self.print_tree(bound));
                self.out.push(':');
                upper.iter().for_each(|bound| self.print_tree(bound));
            }
            DeparseTree::Field { row, name } => {
                match **row {
                    DeparseTree::Subscript { .. } | DeparseTree::Field { .. } => self.print_tree(row),
                    _ => self.print_list("(", std::slice::from_ref(row), ")"),
                }
                self.out.push('.');
                self.out.push_str(name);
            }
            DeparseTree::Case { operand, branches, otherwise } => {
                self.print_case(operand.as_deref(), branches, otherwise)
            }
            _ => {
                self.out.push_str(if self.pretty { "" } else { "(" });
                self.print_operation(tree);
                self.out.push_str(if self.pretty { "" } else { ")" });
            }
        }
    }

    fn print_operation(&mut self, tree: &DeparseTree) {
        match tree {
            DeparseTree::Operator { left, symbol, right } => {
                if let Some(left) = left {
                    self.print_operand(left, tree);
                    self.out.push(' ');
                }
                self.out.push_str(symbol);
                self.out.push(' ');
                self.print_operand(right, tree);
            }
            DeparseTree::Chain { word, parts } => {
                for (at, part) in parts.iter().enumerate() {
                    if at > 0 {
                        self.out.push(' ');
                        self.out.push_str(word);
                        self.out.push(' ');
                    }
                    self.print_operand(part, tree);
                }
            }
            DeparseTree::Not(input) => {
                self.out.push_str("NOT ");
                self.print_operand(input, tree);
            }
            DeparseTree::Test { input, test } => {
                self.print_operand(input, tree);
                self.out.push(' ');
                self.out.push_str(test);
            }
            DeparseTree::Quantified { left, symbol, word, array } => {
                self.print_operand(left, tree);
                self.out.push_str(&format!(" {symbol} {word} ("));
                self.print_operand(array, tree);
                self.out.push(')');
            }
            other => self.print_tree(other),
        }
    }

    fn print_list(&mut self, open: &str, parts: &[DeparseTree], close: &str) {
        self.out.push_str(open);
        for (at, part) in parts.iter().enumerate() {
            self.out.push_str(if at > 0 { ", " } else { "" });
            self.print_tree(part);
        }
        self.out.push_str(close);
    }

    /// A part in parentheses if the reader needs them.
    fn print_operand(&mut self, part: &DeparseTree, whole: &DeparseTree) {
        let bare = !self.pretty || needs_no_parentheses(part, whole);
        self.out.push_str(if bare { "" } else { "(" });
        self.print_tree(part);
        self.out.push_str(if bare { "" } else { ")" });
    }

    fn print_keyword_line(&mut self, word: &str) {
        self.new_line(0);
        self.out.push_str(word);
    }

    fn new_line(&mut self, plus: i32) {
        self.out.truncate(self.out.trim_end_matches(' ').len());
        self.out.push('\n');
        self.out.push_str(&" ".repeat(indent_width(self.indent, plus)));
    }

    fn print_layout_parts(&mut self, parts: &[LayoutPart]) {
        for part in parts {
            match part {
                LayoutPart::Text(text) => self.out.push_str(text),
                LayoutPart::Styled { text, pretty } => {
                    self.out.push_str(if *pretty == self.pretty { text } else { "" })
                }
                LayoutPart::Expr(tree) => self.print_tree(tree),
                LayoutPart::Key(tree) if self.is_bare_key(tree) => self.print_tree(tree),
                LayoutPart::Key(tree) => self.print_list("(", std::slice::from_ref(tree), ")"),
                LayoutPart::Line(plus) => self.new_line(*plus),
                LayoutPart::Indent(step) => self.indent += step,
                LayoutPart::Nested(parts) => {
                    let indent = self.indent;
                    self.print_layout_parts(parts);
                    self.indent = indent;
                }
                LayoutPart::Item { parts, first } => self.print_item(parts, *first),
            }
        }
    }

    /// An item begins a line, unless it is the first or begins one itself.
    fn print_item(&mut self, parts: &[LayoutPart], first: bool) {
        let before = std::mem::take(&mut self.out);
        self.print_layout_parts(parts);
        let item = std::mem::replace(&mut self.out, before);
        if item.starts_with('\n') {
            self.out.truncate(self.out.trim_end_matches(' ').len());
        } else if !first {
            self.new_line(ITEM_INDENT_OFFSET);
        }
        self.out.push_str(&item);
    }

    /// Whether a key of ORDER BY or GROUP BY stands without parentheses of its own.
    fn is_bare_key(&self, key: &DeparseTree) -> bool {
        match key {
            DeparseTree::Word(_) | DeparseTree::Constant { .. } => true,
            _ if self.pretty => false,
            // COALESCE and similar forms are not functions.
            DeparseTree::Call { name, .. } => name.starts_with(|c: char| c.is_ascii_uppercase()),
            DeparseTree::Clauses { is_subquery, .. } => *is_subquery,
            DeparseTree::Cast { relabels, .. } => *relabels,
            other => !matches!(other, DeparseTree::Spelled { .. }),
        }
    }

    fn print_case(
        &mut self,
        operand: Option<&DeparseTree>,
        branches: &[(DeparseTree, DeparseTree)],
        otherwise: &DeparseTree,
    ) {
        self.print_keyword_line("CASE");
        self.indent += INDENT;
        if let Some(operand) = operand {
            self.out.push(' ');
            self.print_tree(operand);
        }
        for (condition, result) in branches {
            self.print_keyword_line("WHEN ");
            self.print_tree(condition);
            self.out.push_str(" THEN ");
            self.print_tree(result);
        }
        self.print_keyword_line("ELSE ");
        self.print_tree(otherwise);
        self.indent -= INDENT;
        self.print_keyword_line("END");
    }
}

/// Whether `part` needs no parentheses inside `whole`: the rules of PostgreSQL's `isSimpleNode`.
fn needs_no_parentheses(part: &DeparseTree, whole: &DeparseTree) -> bool {
    match part {
        DeparseTree::Operator { left, symbol, .. } => match whole {
            DeparseTree::Operator { left: first, symbol: outer, .. } => {
                left.is_some()
                    && binds_tighter(symbol, outer, first.as_deref().is_some_and(|it| std::ptr::eq(it, part)))
            }
            _ => has_delimited_parts(whole),
        },
        DeparseTree::Test { .. } | DeparseTree::Quantified { .. } | DeparseTree::Clauses { is_subquery: true, .. } => {
            has_delimited_parts(whole)
        }
        DeparseTree::Chain { word, .. } => match whole {
            DeparseTree::Chain { word: outer, .. } => *word == "AND" || word == outer,
            DeparseTree::Not(_) => false,
            _ => has_delimited_parts(whole),
        },
        DeparseTree::Not(_) => has_delimited_parts(whole) && !matches!(whole, DeparseTree::Not(_)),
        DeparseTree::Cast { input, relabels: true, .. } => needs_no_parentheses(input, part),
        _ => true,
    }
}

/// Whether the parts of a tree are set apart by commas, brackets or keywords.
fn has_delimited_parts(whole: &DeparseTree) -> bool {
    matches!(
        whole,
        DeparseTree::Call { .. }
            | DeparseTree::Array(_)
            | DeparseTree::Subscript { .. }
            | DeparseTree::Case { .. }
            | DeparseTree::Chain { .. }
            | DeparseTree::Not(_)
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
