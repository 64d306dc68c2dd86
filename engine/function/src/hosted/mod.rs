//! Functions that need the session or the catalog. A row here has a tag, and the executor has the body for that tag.

pub(crate) mod catalog;
pub(crate) mod privilege;
pub(crate) mod session;

pub use catalog::{CatalogFn, PARTITION_OF_BUILTIN, TypeAttribute};
pub use privilege::{MAY_EXECUTE_BUILTIN, PrivilegeFn};
pub use session::SessionFn;

use crate::{Builtin, BuiltinBody, Volatility};

/// Each family has one exhaustive `match` in the executor, so a new tag does not compile until it has a body.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum ExecutorFnTag {
    Session(SessionFn),
    Catalog(CatalogFn),
    Privilege(PrivilegeFn),
    Native,
}

/// The call of a function that the embedding program has written in Rust. The first argument is its name.
pub static NATIVE_BUILTIN: Builtin =
    Builtin::new("native(text, any?...) -> any", Volatility::Volatile, BuiltinBody::Hosted(ExecutorFnTag::Native))
        .takes_nulls();

pub(crate) const fn session_builtin(signatures: &'static str, volatility: Volatility, tag: SessionFn) -> Builtin {
    Builtin::new(signatures, volatility, BuiltinBody::Hosted(ExecutorFnTag::Session(tag)))
}

const fn catalog_builtin(signatures: &'static str, volatility: Volatility, tag: CatalogFn) -> Builtin {
    Builtin::new(signatures, volatility, BuiltinBody::Hosted(ExecutorFnTag::Catalog(tag)))
}

const fn privilege_builtin(signatures: &'static str, volatility: Volatility, tag: PrivilegeFn) -> Builtin {
    Builtin::new(signatures, volatility, BuiltinBody::Hosted(ExecutorFnTag::Privilege(tag)))
}
