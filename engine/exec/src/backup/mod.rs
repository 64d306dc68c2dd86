//! The catalog side of BACKUP and RESTORE. Backup files and stores belong to the crate `quorate`, and `restore` copies the objects.
//!
//! ```text
//!   image.rs     the catalog rows that a backup saves, and the catalog rebuilt from them
//!   records.rs   the cluster's records of backup stores and durable jobs, and their system tables
//! ```

pub mod image;
pub mod records;
