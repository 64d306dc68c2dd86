//! Backups.

pub mod image;
pub mod records;
pub(crate) mod restore;
