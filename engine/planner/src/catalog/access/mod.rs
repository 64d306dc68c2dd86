//! Roles and what they may do: `role.rs`, access lists (`acl.rs`), the rights of one role (`rights.rs`) and row security (`policy.rs`).

pub mod acl;
pub(super) mod policy;
pub mod rights;
pub(super) mod role;
