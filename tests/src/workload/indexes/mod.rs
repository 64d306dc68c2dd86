//! Workloads that test indexes and schema changes beside writers. The head of the parent module describes each.

pub(super) mod index;
pub(super) mod schema;
pub(super) mod search;
pub(super) mod vectors;
