//! Roles and rights: `role.rs`, `password.rs`, `grant.rs`, `owner.rs`, and the policies of row security (`policy.rs`).

pub(super) mod grant;
pub(super) mod owner;
pub mod password;
pub(super) mod policy;
pub(super) mod role;
