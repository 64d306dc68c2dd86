//! Binds CREATE TABLE and ALTER TABLE.
//!
//! ```text
//!   tables        create.rs   like.rs   temporary.rs   storage.rs (options)   replica_identity.rs
//!   changes       alter.rs   alter_type.rs   apply_to_draft.rs (the effect of an action)
//!   columns       generated.rs   identity.rs
//!   constraints   key.rs (PRIMARY KEY, UNIQUE)   key_change.rs   constraint.rs (CHECK, foreign keys)   not_null.rs   exclusion.rs
//! ```

pub(super) mod alter;
pub(super) mod alter_type;
pub(super) mod apply_to_draft;
pub(in crate::binder) mod constraint;
pub(super) mod create;
pub(super) mod exclusion;
pub(in crate::binder) mod generated;
pub(super) mod identity;
pub(in crate::binder) mod key;
pub(super) mod key_change;
pub(super) mod like;
pub(in crate::binder) mod not_null;
pub(super) mod replica_identity;
pub(super) mod storage;
pub(super) mod temporary;
