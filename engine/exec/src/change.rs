//! `RowChange`: the insert, update or delete of one row, as DML writes it and as counters count it.

use crate::Row;

/// A change of one row. Rows have one value for each column of the table; old ones are locked.
#[derive(Clone, Debug)]
pub enum RowChange {
    Insert(Row),
    Update { old: Row, new: Row },
    Delete(Row),
}

impl RowChange {
    /// The row as it was.
    pub fn before(&self) -> Option<&Row> {
        match self {
            RowChange::Insert(_) => None,
            RowChange::Update { old, .. } | RowChange::Delete(old) => Some(old),
        }
    }

    /// The row as it will be.
    pub fn after(&self) -> Option<&Row> {
        match self {
            RowChange::Insert(new) | RowChange::Update { new, .. } => Some(new),
            RowChange::Delete(_) => None,
        }
    }

    /// The row that RETURNING sees: the new one, or the one that is deleted.
    pub fn row(&self) -> &Row {
        let (RowChange::Insert(row) | RowChange::Update { new: row, .. } | RowChange::Delete(row)) = self;
        row
    }

    /// Like [`RowChange::row`], but takes ownership.
    pub fn into_row(self) -> Row {
        let (RowChange::Insert(row) | RowChange::Update { new: row, .. } | RowChange::Delete(row)) = self;
        row
    }

    /// Removes the trailing values that were computed for indexes.
    pub(super) fn truncate(&mut self, width: usize) {
        match self {
            RowChange::Insert(row) | RowChange::Delete(row) => row.truncate(width),
            RowChange::Update { old, new } => [old, new].into_iter().for_each(|row| row.truncate(width)),
        }
    }

    /// Whether the values at these positions stay unchanged.
    pub(super) fn leaves_unchanged(&self, places: &[usize]) -> bool {
        matches!(self, RowChange::Update { old, new } if places.iter().all(|place| old[*place] == new[*place]))
    }
}
