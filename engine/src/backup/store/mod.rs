//! Stores.

mod directory;
pub(super) mod objects;
pub(super) mod relay;
#[cfg(feature = "s3")]
mod s3;
