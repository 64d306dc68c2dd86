//! `Change`: the insert, update or delete of one row, as DML writes it and as counters count it.

use crate::Row;

/// A change of one row. Rows have one value for each column of the table; old ones are locked.
#[derive(Clone, Debug)]
pub enum Change {
    Insert(Row),
    Update { old: Row, new: Row },
    Delete(Row),
}

impl Change {
    /// The row as it was.
    pub fn before(&self) -> Option<&Row> {
        match self {
            Change::Insert(_) => None,
            Change::Update { old, .. } | Change::Delete(old) => Some(old),
        }
    }

    /// The row as it will be.
    pub fn after(&self) -> Option<&Row> {
        match self {
            Change::Insert(new) | Change::Update { new, .. } => Some(new),
            Change::Delete(_) => None,
        }
    }

    /// The row that RETURNING sees: the new one, or the one that is deleted.
    pub fn row(&self) -> &Row {
        let (Change::Insert(row) | Change::Update { new: row, .. } | Change::Delete(row)) = self;
        row
    }

    /// Like [`Change::row`], but takes ownership.
    pub fn into_row(self) -> Row {
        let (Change::Insert(row) | Change::Update { new: row, .. } | Change::Delete(row)) = self;
        row
    }

    /// Removes the trailing values that were computed for indexes.
    pub(super) fn truncate(&mut self, width: usize) {
        match self {
            Change::Insert(row) | Change::Delete(row) => row.truncate(width),
            Change::Update { old, new } => [old, new].into_iter().for_each(|row| row.truncate(width)),
        }
    }

    /// Whether the values at these positions stay unchanged.
    pub(super) fn keeps(&self, places: &[usize]) -> bool {
        matches!(self, Change::Update { old, new } if places.iter().all(|place| old[*place] == new[*place]))
    }
}
