//! The lines of a query as PostgreSQL's `ruleutils` lays them out.

use super::tree::DeparseTree;

/// The indentation step of a query.
const INDENT_STEP: i32 = 8;

/// A part of a query, or of an expression that has clauses.
#[derive(Clone, Debug)]
pub enum LayoutPart {
    Text(String),
    /// Text that only one of the two styles has: the pretty one, or the other.
    Styled {
        text: &'static str,
        pretty: bool,
    },
    Expr(DeparseTree),
    /// A key of ORDER BY or GROUP BY, in parentheses where it could be taken for something else.
    Key(DeparseTree),
    /// A new line, indented by this many spaces from the current indent.
    Line(i32),
    /// Changes the indent.
    Indent(i32),
    /// Parts after which the indent is as before.
    Nested(Vec<LayoutPart>),
    /// An item of a list, on a line of its own unless it is the `first`.
    Item {
        parts: Vec<LayoutPart>,
        first: bool,
    },
}

/// A builder of parts.
#[derive(Debug, Default)]
pub struct LayoutBuilder(pub Vec<LayoutPart>);

impl LayoutBuilder {
    pub fn text(&mut self, text: impl Into<String>) {
        self.0.push(LayoutPart::Text(text.into()));
    }

    pub fn push(&mut self, part: LayoutPart) {
        self.0.push(part);
    }

    /// Begins a clause on a new line, `plus` spaces in from its SELECT.
    pub fn begin_clause(&mut self, words: &str, plus: i32) {
        self.push(LayoutPart::Line(plus - INDENT_STEP));
        self.text(words);
    }

    pub fn indent(&mut self) {
        self.push(LayoutPart::Indent(INDENT_STEP));
    }

    pub fn outdent(&mut self) {
        self.push(LayoutPart::Indent(-INDENT_STEP));
    }

    /// Appends the separator before each element but the first.
    pub fn push_separator(&mut self, place: usize, separator: &str) {
        if place > 0 {
            self.text(separator);
        }
    }

    /// Appends an item of a select list or of FROM.
    pub fn push_item(&mut self, place: usize, item: LayoutBuilder) {
        self.push_separator(place, ", ");
        self.push(LayoutPart::Item { parts: item.0, first: place == 0 });
    }

    /// The parts as an expression; that of a subquery needs parentheses beside an operator.
    pub fn into_tree(self, is_subquery: bool) -> DeparseTree {
        DeparseTree::Clauses { parts: self.0, is_subquery }
    }
}

/// The offset of an item on its own line from the current indent.
pub const ITEM_INDENT_OFFSET: i32 = 4 - INDENT_STEP;

/// The indentation of a line. Deep nesting continues in smaller steps, and then wraps to the left margin.
pub fn indent_width(indent: i32, plus: i32) -> usize {
    const INDENT_WRAP_LIMIT: i32 = 40;
    let (indent, plus) = if plus < 0 { (indent - INDENT_STEP, plus + INDENT_STEP) } else { (indent, plus) };
    let indent = if indent < INDENT_WRAP_LIMIT {
        indent.max(0)
    } else {
        (INDENT_WRAP_LIMIT + (indent - INDENT_WRAP_LIMIT) / (INDENT_STEP / 2)) % INDENT_WRAP_LIMIT
    };
    usize::try_from(indent + plus).unwrap_or_default()
}
