//! Reads that depend on only some columns of their rows.
//!
//! A transaction that read a row's tax rate does not conflict with one that changed the row's balance. So a read may
//! list the columns that it used, and stays valid while these are unchanged. The map does not know the layout of
//! values, so it asks [`Compare`].
//!
//! Invariant: a read with columns promises its keys like any other read: afterwards no transaction writes them at or
//! below the commit ID, whatever the column.

use crate::{Compare, TxnId};
use bincode::{Decode, Encode};
use quorate_storage::Span;
use std::sync::Arc;

/// The numbers of the columns that a read used, ascending. `None` for all; empty if it relied only on the key's
/// existence.
pub type Columns = Option<Arc<[u32]>>;

/// A pseudo-column (real ones start at 1): the meaning of a catalog definition to the transactions that have used it.
pub const DEFINITION: u32 = 0;
/// Follows [`DEFINITION`] in a list: compare only the parts that matter to a transaction that has only locked rows.
/// Known since `Feature::Reliance`.
pub const LOCKED: u32 = 1;
/// As [`LOCKED`], for a transaction that has written rows.
pub const WRITTEN: u32 = 2;

/// A read that must still be valid when its transaction commits.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
pub struct ReadSpan {
    /// The keys read. The absence of other keys in the span counts as read too.
    pub span: Span,
    /// The columns of the values that were used.
    pub columns: Columns,
    /// The ID of the read, if it differs from the S of the request: an earlier statement's S, at READ COMMITTED.
    pub since: Option<TxnId>,
}

impl ReadSpan {
    /// Whether the read depends only on the meaning of definitions in the catalog, which has its own range.
    pub fn is_of_definition(&self) -> bool {
        matches!(self.columns.as_deref(), Some([DEFINITION, ..]))
    }

    /// The ID of the oldest of `reads`; `read_id` is the S that they are sent with.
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
