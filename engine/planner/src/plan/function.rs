//! The functions that plans call. They are declared in `quorate_function`.

pub use super::set_function::TableFunction;
pub use quorate_function::aggregate::AggregateFunction;
pub use quorate_function::hosted::{CatalogFn, PrivilegeFn, SessionFn};
pub use quorate_function::{Function, Volatility};

/// How a text is matched against the patterns of an array.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct PatternArrayMatch {
    /// Regular expressions rather than patterns of LIKE.
    pub regex: bool,
    /// Ignoring the case.
    pub fold: bool,
    /// The text must not match.
    pub negated: bool,
    /// ALL rather than ANY.
    pub all: bool,
}
