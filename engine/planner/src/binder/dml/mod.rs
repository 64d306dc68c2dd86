//! Binds the statements that change rows: INSERT, UPDATE, DELETE, MERGE and COPY.
//!
//! ```text
//!   statements    insert.rs, update.rs (and DELETE), merge.rs, copy.rs, changes.rs (data-modifying WITH)
//!   rows          value_list.rs (the many rows of a bulk INSERT)
//!   clauses       conflict.rs (ON CONFLICT, SET, RETURNING), arbiter.rs (the conflict target), current_of.rs
//!   assignments   part.rs (elements and fields of a column), row_assignment.rs (several columns at once)
//!   constraints   rules.rs (those that a statement can break), row_rules.rs (those of stored rows)
//! ```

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
mod value_list;
