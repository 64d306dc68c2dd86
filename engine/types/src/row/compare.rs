//! Row comparison for the transaction layer: whether a change touched the columns that a transaction used.

use super::codec::same_columns;
use quorate_base::ValueComparator;

/// Compares rows column by column. Index entries are compared only for existence.
#[derive(Clone, Copy, Debug)]
pub struct RowCompare;

impl ValueComparator for RowCompare {
    fn same(&self, one: &[u8], other: &[u8], columns: &[u32]) -> bool {
        same_columns(one, other, columns).unwrap_or(false)
    }
}
