//! INSERT, UPDATE, DELETE, MERGE and COPY.

mod arbiter;
pub(super) mod changes;
pub(super) mod conflict;
mod copy;
pub(super) mod current_of;
mod insert;
mod merge;
mod part;
pub(super) mod row_assignment;
pub(super) mod row_rules;
pub(super) mod rules;
mod update;
