//! The ways in which a call gives rows.

use super::Expr;
use quorate_function::syntax;

/// How the arguments of a function in FROM, or of a set-returning function, become rows.
///
/// With `fields`, each value is a row with that many fields, which become columns. Otherwise it is the only column.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum TableFunction {
    /// The arguments are those of `generate_series`.
    Series,
    /// The argument is the call of a function that returns its rows as an array.
    Elements { name: &'static str, fields: Option<usize> },
    /// The argument is the value of the only row.
    Scalar { fields: Option<usize> },
    /// The arguments are those of `quorate.changes`, whose rows have all its columns.
    Changes,
}

impl TableFunction {
    /// The name in SQL, for EXPLAIN.
    pub fn name(self) -> &'static str {
        match self {
            TableFunction::Series => "generate_series",
            TableFunction::Changes => "quorate.changes",
            TableFunction::Elements { name, .. } => name,
            TableFunction::Scalar { .. } => "function",
        }
    }
}

impl Expr {
    /// Whether this is the argument `VARIADIC array` of a call.
    pub fn is_variadic(&self) -> bool {
        matches!(self, Expr::Call { function, .. } if std::ptr::eq(*function, &syntax::VARIADIC))
    }
}
