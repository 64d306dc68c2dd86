//! One statement.

mod closed;
mod command;
pub(super) mod deadline;
pub(super) mod declared;
mod effects;
pub(super) mod environment;
pub(crate) mod execution;
pub(super) mod named;
pub(super) mod plan_cache;
mod plans;
pub(crate) mod prepared;
mod simple;
mod special;
mod standalone;
pub(super) mod stream;
