//! The stored form of backups. `FORMAT.md` in the folder above gives the bytes.
//!
//! | file | job |
//! |---|---|
//! | `archive.rs` | an open store: its header, its key, and its objects by name |
//! | `chain.rs` | the graph of a series' manifests, built from their names |
//! | `manifest.rs` | the contents of manifests and pieces |
//! | `seal.rs` | the envelope of each object: compression, encryption, checksum |

pub(super) mod archive;
pub(super) mod chain;
pub(super) mod manifest;
pub(super) mod seal;
