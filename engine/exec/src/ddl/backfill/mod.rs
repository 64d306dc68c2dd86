//! Schema changes that read or rewrite all rows of a table.
//!
//! ```text
//!   the rows        build.rs   index_rows.rs (their key columns)   bulk.rs (their writer)
//!   beside writers  online.rs (index builds)   closing.rs (other changes)   writer_wait.rs (waits for open transactions)
//!                   separate_txn.rs (steps that others must see at once)
//! ```

pub(crate) mod build;
pub(crate) mod bulk;
pub(super) mod closing;
mod index_rows;
pub(super) mod online;
pub(super) mod separate_txn;
pub(super) mod writer_wait;
