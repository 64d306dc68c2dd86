//! Functions that need the session or the catalog. A row here has a tag, and the executor has the body for that tag.

pub(crate) mod catalog;
pub(crate) mod privilege;
pub(crate) mod session;

pub use catalog::{CatalogFn, PARTITION_OF, TypeFact};
pub use privilege::{MAY_EXECUTE, PrivilegeFn};
pub use session::SessionFn;

use crate::{Body, Builtin, Volatility};

/// Each family has one exhaustive `match` in the executor, so a new tag does not compile until it has a body.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum HostedTag {
    Session(SessionFn),
    Catalog(CatalogFn),
    Privilege(PrivilegeFn),
}

pub(crate) const fn session(signatures: &'static str, volatility: Volatility, tag: SessionFn) -> Builtin {
    Builtin::new(signatures, volatility, Body::Hosted(HostedTag::Session(tag)))
}

const fn catalog(signatures: &'static str, volatility: Volatility, tag: CatalogFn) -> Builtin {
    Builtin::new(signatures, volatility, Body::Hosted(HostedTag::Catalog(tag)))
}

const fn privilege(signatures: &'static str, volatility: Volatility, tag: PrivilegeFn) -> Builtin {
    Builtin::new(signatures, volatility, Body::Hosted(HostedTag::Privilege(tag)))
}
