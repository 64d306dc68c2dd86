//! Sorted pairs in bulk: the form in which a large write travels from the gateway through the log into the memtable.
//!
//! | file | what it is |
//! |---|---|
//! | `block.rs` | thousands of ascending pairs in one allocation |
//! | `cursor.rs` | several runs of blocks as one |
//! | `disjoint.rs` | blocks that do not overlap, in order |
//! | `heads.rs` | an index of a block, for scattered lookups |
//! | `merge.rs` | several sorted sources as one |

mod block;
mod cursor;
mod disjoint;
mod heads;
mod merge;

pub use block::{BlockBuilder, SortedBlock};
pub use cursor::{BlockCursor, BlockIter};
pub use disjoint::{DisjointBlocks, KeyBounds};
pub use heads::AbbreviatedKeys;
pub use merge::{MergeIter, MergeSource, in_direction};
