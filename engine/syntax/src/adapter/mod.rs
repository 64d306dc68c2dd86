//! Everything that works around sqlparser.

pub(crate) mod dialect;
pub(crate) mod elements;
pub(crate) mod extent;
pub(crate) mod rows;
pub(crate) mod spellings;
pub(crate) mod table;
pub(crate) mod targets;
