//! SQL/JSON paths, the language of `jsonb_path_query` and of the operators `@?` and `@@`.
//!
//! ```text
//!  strict $.a[*] ? (@.b > 4 && exists (@.c)) . d.size()
//!  └mode┘ │└──────────────── accessors ─────────────┘
//!         └ base: $  @  $variable  a literal  (expression)
//! ```
//! `lexer` cuts a text into tokens, `parse` makes the tree below of them. A path is evaluated by `quorate_function`.

mod lexer;
mod parse;
mod write;

pub use parse::parse;

use super::Json;

/// A path as it was written.
#[derive(Clone, Debug)]
pub struct JsonPath {
    /// Members that are missing are errors; arrays are not unwrapped on their own.
    pub strict: bool,
    /// What is evaluated over the document.
    pub root: Expr,
}

/// An expression: a sequence of items, or a truth value.
#[derive(Clone, Debug)]
pub enum Expr {
    /// `$`
    Root,
    /// `@`
    Current,
    /// `last`
    Last,
    /// `$name`
    Variable(String),
    /// null, true, a number, a string
    Literal(Json),
    /// A base and what is taken from it.
    Path(Box<Expr>, Vec<Accessor>),
    /// `-x`, `+x`
    Sign(bool, Box<Expr>),
    /// `a + b`
    Binary(Arithmetic, Box<Expr>, Box<Expr>),
    /// `a == b`
    Compare(Comparison, Box<Expr>, Box<Expr>),
    /// `a && b`
    And(Box<Expr>, Box<Expr>),
    /// `a || b`
    Or(Box<Expr>, Box<Expr>),
    /// `!(a)`
    Not(Box<Expr>),
    /// `(a) is unknown`
    IsUnknown(Box<Expr>),
    /// `exists (a)`
    Exists(Box<Expr>),
    /// `a starts with b`
    StartsWith(Box<Expr>, Box<Expr>),
    /// `a like_regex "pattern" flag "flags"`
    LikeRegex(Box<Expr>, String, String),
}

/// A step from items to others.
#[derive(Clone, Debug)]
pub enum Accessor {
    /// `.name`
    Member(String),
    /// `.*`
    AnyMember,
    /// `.**{first to last}`; `None` is `last`, the leaves.
    Descendants(Option<u32>, Option<u32>),
    /// `[*]`
    AnyElement,
    /// `[1, 3 to last]`
    Elements(Vec<(Expr, Option<Expr>)>),
    /// `? (condition)`
    Filter(Expr),
    /// `.size()`
    Method(Method),
}

/// Functions of items.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Method {
    /// `type`
    Type,
    /// `size`
    Size,
    /// `abs`
    Abs,
    /// `floor`
    Floor,
    /// `ceiling`
    Ceiling,
    /// `double`
    Double,
    /// `keyvalue`
    KeyValue,
}

impl Method {
    const ALL: [(&'static str, Method); 7] = [
        ("type", Method::Type),
        ("size", Method::Size),
        ("abs", Method::Abs),
        ("floor", Method::Floor),
        ("ceiling", Method::Ceiling),
        ("double", Method::Double),
        ("keyvalue", Method::KeyValue),
    ];

    /// As written in a path.
    pub fn name(self) -> &'static str {
        Method::ALL.iter().find(|(_, method)| *method == self).map_or("", |(name, _)| name)
    }
}

/// Arithmetic operators.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Arithmetic {
    /// `+`
    Add,
    /// `-`
    Sub,
    /// `*`
    Mul,
    /// `/`
    Div,
    /// `%`
    Rem,
}

impl Arithmetic {
    /// As written.
    pub fn symbol(self) -> &'static str {
        match self {
            Arithmetic::Add => "+",
            Arithmetic::Sub => "-",
            Arithmetic::Mul => "*",
            Arithmetic::Div => "/",
            Arithmetic::Rem => "%",
        }
    }
}

/// Comparison operators.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Comparison {
    /// `==`
    Eq,
    /// `!=`, `<>`
    Ne,
    /// `<`
    Lt,
    /// `<=`
    Le,
    /// `>`
    Gt,
    /// `>=`
    Ge,
}

impl Comparison {
    /// As the canonical text has it.
    pub fn symbol(self) -> &'static str {
        match self {
            Comparison::Eq => "==",
            Comparison::Ne => "!=",
            Comparison::Lt => "<",
            Comparison::Le => "<=",
            Comparison::Gt => ">",
            Comparison::Ge => ">=",
        }
    }
}

impl Expr {
    /// Whether this is a truth value, which stands where a condition does.
    pub fn is_predicate(&self) -> bool {
        matches!(
            self,
            Expr::Compare(..)
                | Expr::And(..)
                | Expr::Or(..)
                | Expr::Not(_)
                | Expr::IsUnknown(_)
                | Expr::Exists(_)
                | Expr::StartsWith(..)
                | Expr::LikeRegex(..)
        )
    }
}
