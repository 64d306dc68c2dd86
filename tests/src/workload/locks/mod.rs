//! Workloads that test locks. The head of the parent module describes each.

pub(super) mod advisory;
pub(super) mod mutex;
pub(super) mod numbering;
pub(super) mod prepared;
