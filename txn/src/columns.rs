//! Reads that depend on only some columns of their rows.
//!
//! A transaction that read a row's tax rate does not conflict with one that changed the row's balance. So a read may
//! list the columns that it used, and stays valid while these are unchanged. The map does not know the layout of
//! values, so it asks [`ValueComparator`].
//!
//! Invariant: a read with columns records its keys like any other read: afterwards no transaction writes them at or
//! below the commit ID, whatever the column.

use crate::api::{LockExtent, LockMode};
use crate::{TxnId, ValueComparator};
use bincode::{Decode, Encode};
use quorate_storage::Span;
use quorate_storage::mutation::planted;
use std::sync::Arc;

/// The numbers of the columns that a read used, ascending. `None` for all; empty if it relied only on the key's
/// existence.
pub type UsedColumns = Option<Arc<[u32]>>;

/// A pseudo-column (real ones start at 1): the meaning of a catalog definition to the transactions that have used it.
pub const DEFINITION_PSEUDO_COLUMN: u32 = 0;
/// Follows [`DEFINITION_PSEUDO_COLUMN`] in a list: compare only the parts that matter to a transaction that has only locked rows.
/// Known since `Feature::Reliance`.
pub const LOCKED_USE_MARKER: u32 = 1;
/// As [`LOCKED_USE_MARKER`], for a transaction that has written rows.
pub const WRITTEN_USE_MARKER: u32 = 2;

/// Begins a list whose rest is a filter for [`ValueComparator::passes`]: only a new version that passes it makes the read invalid. Known
/// since `Feature::LockRules`, like the next two.
pub(crate) const FILTER_LIST_MARKER: u32 = u32::MAX;
/// The list of [`ImpliedLock::Parent`].
const PARENT_LOCK_MARKER: u32 = u32::MAX - 1;
/// Begins the list of [`ImpliedLock::Guard`]; the extent follows.
const GUARD_LOCK_MARKER: u32 = u32::MAX - 2;

/// A list may end with some of its columns again, with this bit set. The read depends on them, but needs none of their large values.
/// To [`ValueComparator`], these are columns that no row has.
pub const CARRIED_COLUMN_BIT: u32 = 1 << 31;

/// Whether a read of `columns` needs the large values of a column.
pub fn needs_column(columns: &UsedColumns, column: u32) -> bool {
    columns.as_deref().is_none_or(|used| used.contains(&column) && !used.contains(&(column | CARRIED_COLUMN_BIT)))
}

/// The lock that a constraint takes at READ COMMITTED. At other levels a read of the key's existence stands for it, and is invalid
/// while another transaction holds a firm lock that conflicts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ImpliedLock {
    /// On the row that a foreign key refers to.
    Parent,
    /// On a key that is never written, and stands for the index entries that begin with it.
    Guard(LockExtent),
}

impl ImpliedLock {
    pub(crate) fn mode_and_extent(self) -> (LockMode, LockExtent) {
        match self {
            ImpliedLock::Parent => (LockMode::KeyShare, LockExtent::WHOLE),
            ImpliedLock::Guard(extent) => (LockMode::NoKeyUpdate, extent),
        }
    }

    pub(crate) fn to_columns(self) -> UsedColumns {
        Some(match self {
            ImpliedLock::Parent => [PARENT_LOCK_MARKER].into(),
            ImpliedLock::Guard(extent) => [GUARD_LOCK_MARKER].into_iter().chain(extent.to_column_words()).collect(),
        })
    }

    pub(crate) fn of(columns: &[u32]) -> Option<ImpliedLock> {
        match columns {
            [PARENT_LOCK_MARKER] => Some(ImpliedLock::Parent),
            [GUARD_LOCK_MARKER, extent @ ..] => Some(ImpliedLock::Guard(LockExtent::from_column_words(extent))),
            _ => None,
        }
    }
}

/// Whether a read of `columns` stays valid although a key has got a new version. `None` is an absent key.
pub(crate) fn is_read_still_valid(
    compare: &dyn ValueComparator,
    columns: &[u32],
    before: Option<&[u8]>,
    after: Option<&[u8]>,
) -> bool {
    match (columns, before, after) {
        ([FILTER_LIST_MARKER, filter @ ..], _, after) => {
            after.is_none_or(|after| !compare.passes(after, filter)) || planted("filter-passes-nothing")
        }
        (_, Some(before), Some(after)) => {
            ImpliedLock::of(columns).is_some() || compare.same(before, after, columns) || planted("columns-unseen")
        }
        _ => false,
    }
}

/// A read that must still be valid when its transaction commits.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
pub struct ReadSpan {
    /// The keys read. The absence of other keys in the span counts as read too.
    pub span: Span,
    /// The columns of the values that were used.
    pub columns: UsedColumns,
    /// The ID of the read, if it differs from the S of the request: an earlier statement's S, at READ COMMITTED.
    pub since: Option<TxnId>,
}

impl ReadSpan {
    /// Whether the read depends only on the meaning of definitions in the catalog, which has its own range.
    pub fn is_definition_read(&self) -> bool {
        matches!(self.columns.as_deref(), Some([DEFINITION_PSEUDO_COLUMN, ..]))
    }

    /// Whether the read stands for a lock, which only the range's leader can check.
    pub(crate) fn implies_lock(&self) -> bool {
        self.columns.as_deref().and_then(ImpliedLock::of).is_some()
    }

    /// The ID of the oldest of `reads`; `read_id` is the S that they are sent with.
    pub(crate) fn oldest_read_id(reads: &[ReadSpan], read_id: TxnId) -> TxnId {
        reads.iter().filter_map(|read| read.since).fold(read_id, TxnId::min)
    }
}

impl From<Span> for ReadSpan {
    fn from(span: Span) -> ReadSpan {
        ReadSpan { span, columns: None, since: None }
    }
}

/// For opaque values, which are compared as a whole.
pub(crate) struct OpaqueComparator;

impl ValueComparator for OpaqueComparator {
    fn same(&self, one: &[u8], other: &[u8], _: &[u32]) -> bool {
        one == other
    }
}
