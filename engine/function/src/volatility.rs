//! How far the result of a function or a cast depends on more than its arguments.

use quorate_types::{Category, Type};

/// PostgreSQL's three classes, from the most predictable to the least.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Volatility {
    /// The same arguments always give the same result, which may therefore be stored.
    Immutable,
    /// The result depends on settings, the catalog or the time, and stays the same within a statement.
    Stable,
    /// Each call may give another result, or changes something.
    Volatile,
}

impl Volatility {
    /// The class of a cast that exists.
    pub fn of_cast(from: &Type, to: &Type) -> Volatility {
        let is_zoned = |ty: &Type| matches!(ty, Type::Timestamptz(_));
        let is_stable = match (from.element(), to.element()) {
            _ if from.same_base(to) => false,
            (Some(from), Some(to)) => return Volatility::of_cast(from, to),
            _ if from.is_string() => text_depends_on_session(to),
            _ if to.is_string() => text_depends_on_session(from) && !matches!(from, Type::Time(_)),
            _ => is_zoned(from) || is_zoned(to),
        };
        if is_stable { Volatility::Stable } else { Volatility::Immutable }
    }
}

/// Whether the text form of a type depends on settings or on the catalog.
fn text_depends_on_session(ty: &Type) -> bool {
    matches!(ty.category(), Category::Array | Category::DateTime | Category::Timespan | Category::Pseudo)
        || ty.labels().is_some()
        || ty.range_type().is_some()
        || ty.is_oid() && !matches!(ty, Type::Oid | Type::Xid)
}
