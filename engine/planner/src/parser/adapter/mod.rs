//! Everything that works around sqlparser.

pub(super) mod dialect;
pub(super) mod elements;
pub(super) mod extent;
pub(super) mod rows;
pub(super) mod spellings;
pub(super) mod table;
pub(super) mod targets;
