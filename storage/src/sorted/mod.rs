//! Sorted pairs in bulk: the form in which a large write travels from the gateway through the log into the memtable.
//!
//! | file | what it is |
//! |---|---|
//! | `block.rs` | thousands of ascending pairs in one allocation |
//! | `disjoint.rs` | blocks that do not overlap, in order |
//! | `merge.rs` | several sorted sources as one |

mod block;
mod disjoint;
mod merge;

pub use block::{Block, BlockBuilder};
pub use disjoint::{Disjoint, KeyBounds};
pub use merge::{Merge, Source, directed};
