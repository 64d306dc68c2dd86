//! The constraints on written rows.
//!
//! ```text
//!   keys           unique.rs   deferrable_key.rs   exclusion.rs
//!   foreign keys   foreign_key.rs   cascade.rs   children.rs (the rows that refer to a key)
//!   others         check_option.rs (views and policies)
//!   for all        deferred.rs (checks at the commit)   presence.rs (waits for the writers of rows)   violation.rs (messages)
//! ```

pub(super) mod cascade;
pub(super) mod check_option;
pub(super) mod children;
pub(super) mod deferrable_key;
pub(super) mod deferred;
pub(super) mod exclusion;
pub(super) mod foreign_key;
pub(super) mod presence;
pub(super) mod unique;
mod unread_children;
pub(super) mod violation;
