//! SQL/JSON paths, the language of `jsonb_path_query` and of the operators `@?` and `@@`.
//!
//! ```text
//!  strict $.a[*] ? (@.b > 4 && exists (@.c)) . d.size()
//!  └mode┘ │└──────────────── accessors ─────────────┘
//!         └ base: $  @  $variable  a literal  (expression)
//! ```
//! `lexer` splits a text into tokens, and `parse` builds the tree from them. A path is evaluated by `quorate_function`.

mod lexer;
mod parse;
mod write;

pub use parse::parse;
#[doc(hidden)]
pub use parse::parse_whole;

use super::Json;

/// A path as it was written. `M` is the type of its methods.
#[derive(Clone, Debug)]
pub struct JsonPath<M = Method> {
    /// Members that are missing are errors; arrays are not unwrapped on their own.
    pub strict: bool,
    /// The expression that is evaluated over the document.
    pub root: Expr<M>,
}

/// An expression: a sequence of items, or a truth value.
#[derive(Clone, Debug)]
pub enum Expr<M = Method> {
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
    /// A base and its accessors.
    Path(Box<Expr<M>>, Vec<Accessor<M>>),
    /// `-x`, `+x`
    Sign(bool, Box<Expr<M>>),
    /// `a + b`
    Binary(Arithmetic, Box<Expr<M>>, Box<Expr<M>>),
    /// `a == b`
    Compare(Comparison, Box<Expr<M>>, Box<Expr<M>>),
    /// `a && b`
    And(Box<Expr<M>>, Box<Expr<M>>),
    /// `a || b`
    Or(Box<Expr<M>>, Box<Expr<M>>),
    /// `!(a)`
    Not(Box<Expr<M>>),
    /// `(a) is unknown`
    IsUnknown(Box<Expr<M>>),
    /// `exists (a)`
    Exists(Box<Expr<M>>),
    /// `a starts with b`
    StartsWith(Box<Expr<M>>, Box<Expr<M>>),
    /// `a like_regex "pattern" flag "flags"`
    LikeRegex(Box<Expr<M>>, String, String),
}

/// A step from items to others.
#[derive(Clone, Debug)]
pub enum Accessor<M = Method> {
    /// `.name`
    Member(String),
    /// `.*`
    AnyMember,
    /// `.**{first to last}`; `None` is `last`, the leaves.
    Descendants(Option<u32>, Option<u32>),
    /// `[*]`
    AnyElement,
    /// `[1, 3 to last]`
    Elements(Vec<(Expr<M>, Option<Expr<M>>)>),
    /// `? (condition)`
    Filter(Expr<M>),
    /// `.size()`
    Method(M),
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

/// A method with its argument. [`Method`] cannot grow, so the engine's trees hold this type.
#[doc(hidden)]
#[derive(Clone, Debug)]
pub enum Invocation {
    Plain(Method),
    /// `datetime("template")`
    Datetime(Option<String>),
}

impl From<Method> for Invocation {
    fn from(method: Method) -> Invocation {
        Invocation::Plain(method)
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

impl<M> Expr<M> {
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
