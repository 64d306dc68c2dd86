//! Reads that used only some columns of what they read.
//!
//! A transaction that read a row's tax rate is not disturbed by another one that changed its balance. So a read may say
//! which columns it used, and is still valid where they are the same. What a value is made of only its owner knows: the map
//! asks [`Compare`].
//!
//! Invariant: a read with columns promises its keys as any other: no transaction writes there at or below the commit ID
//! afterwards, whatever the column.

use crate::TxnId;
use bincode::{Decode, Encode};
use quorate_storage::Span;
use std::fmt;
use std::sync::Arc;

/// The columns that a read used, by number, ascending; `None` for all, an empty list if only that the key is there.
pub type Columns = Option<Arc<[u32]>>;

/// Instead of a column, which are numbered from 1: whether a definition means the same to transactions that have used it.
pub const DEFINITION: u32 = 0;
/// Behind [`DEFINITION`]: whether it means the same to a transaction that has only locked rows. Known since `Feature::Reliance`.
pub const LOCKED: u32 = 1;
/// As [`LOCKED`], for a transaction that has written rows.
pub const WRITTEN: u32 = 2;

/// Compares values that the map does not understand.
pub trait Compare: Send + Sync {
    /// Whether these columns are the same in both values. False if either cannot be read.
    fn same(&self, one: &[u8], other: &[u8], columns: &[u32]) -> bool;
}

/// What a transaction read and wants to be still valid.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
pub struct ReadSpan {
    /// The keys: those that exist, and that there are no others.
    pub span: Span,
    /// What of their values was used.
    pub columns: Columns,
    /// Where it was read, if not at the S that it is sent with: by an earlier statement, at READ COMMITTED.
    pub since: Option<TxnId>,
}

impl ReadSpan {
    /// Whether only the meaning of definitions was read: that of the catalog, which lies in a range of its own.
    pub fn is_of_definition(&self) -> bool {
        matches!(self.columns.as_deref(), Some([DEFINITION, ..]))
    }

    /// Where the oldest of `reads` was read; `read_id` is the S that they are sent with.
    pub(crate) fn oldest(reads: &[ReadSpan], read_id: TxnId) -> TxnId {
        reads.iter().filter_map(|read| read.since).fold(read_id, TxnId::min)
    }
}

impl From<Span> for ReadSpan {
    fn from(span: Span) -> ReadSpan {
        ReadSpan { span, columns: None, since: None }
    }
}

/// For opaque values, which are compared as a whole.
pub(crate) struct Whole;

impl Compare for Whole {
    fn same(&self, one: &[u8], other: &[u8], _: &[u32]) -> bool {
        one == other
    }
}

impl fmt::Debug for dyn Compare {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Compare")
    }
}
