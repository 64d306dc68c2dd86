//! The comparison of values by columns, which SQL implements for the transaction layer.

use std::fmt;

/// Compares values that the map does not understand.
pub trait ValueComparator: Send + Sync {
    /// Whether these columns are the same in both values. False if either cannot be read.
    fn same(&self, one: &[u8], other: &[u8], columns: &[u32]) -> bool;

    /// Whether a value passes a filter that the layer above has encoded. True if either cannot be read.
    fn passes(&self, _value: &[u8], _filter: &[u32]) -> bool {
        true
    }
}

impl fmt::Debug for dyn ValueComparator {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Compare")
    }
}
