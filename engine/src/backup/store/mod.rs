//! The kinds of stores that keep backups, behind one trait.
//!
//! | file | job |
//! |---|---|
//! | `objects.rs` | the trait with its four operations, and the URLs that name a store |
//! | `directory.rs` | a directory of the node |
//! | `relay.rs` | a directory of the client, reached through a second connection |
//! | `s3/` | an S3-compatible service, with the feature `s3` |

mod directory;
pub(super) mod objects;
pub(super) mod relay;
#[cfg(feature = "s3")]
mod s3;
