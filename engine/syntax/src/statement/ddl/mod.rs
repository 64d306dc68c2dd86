//! The DDL that sqlparser lacks in whole or in part: `definition.rs` dispatches it, and each kind of object has a file.

pub(crate) mod aggregate;
pub(crate) mod collation;
pub(crate) mod definition;
pub(crate) mod drop_unsupported;
pub(crate) mod extension;
pub(crate) mod partition;
pub(crate) mod policy;
pub(crate) mod publication;
pub(crate) mod reindex;
pub(crate) mod routine;
pub(crate) mod sequence;
pub(crate) mod statistics;
pub mod subscription;
pub(crate) mod trigger;
pub(crate) mod tuning;
pub(crate) mod user_type;
pub(crate) mod view;
