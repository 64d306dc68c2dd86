//! Row comparison for the transaction layer: whether a change touched the columns that a transaction used.

use super::codec::have_equal_columns;
use quorate_base::ValueComparator;

/// Compares rows column by column. Index entries are compared only for existence.
#[derive(Clone, Copy, Debug)]
pub struct ColumnComparator;

impl ValueComparator for ColumnComparator {
    fn same(&self, one: &[u8], other: &[u8], columns: &[u32]) -> bool {
        have_equal_columns(one, other, columns).unwrap_or(false)
    }
}
