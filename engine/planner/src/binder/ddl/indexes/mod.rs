//! Binds the statements about indexes.
//!
//! ```text
//!   CREATE INDEX   create.rs   keys.rs   class.rs (operator classes, collations, REINDEX)   vector.rs
//!   others         reindex_all.rs   split.rs (SPLIT AT)
//! ```

pub(in crate::binder) mod class;
pub(super) mod create;
pub(in crate::binder) mod keys;
pub(super) mod reindex_all;
pub(super) mod split;
pub(super) mod vector;
