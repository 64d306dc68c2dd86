//! The format.

pub(super) mod archive;
pub(super) mod chain;
pub(super) mod manifest;
pub(super) mod seal;
