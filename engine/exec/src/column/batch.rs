//! `ColumnBatch`: some rows as one vector for each column. A selection is a list of ascending row numbers.

use super::vector::ColumnVector;
use crate::Row;
use std::borrow::Cow;
use std::cell::OnceCell;

/// A set of rows that can be read column by column.
pub trait ColumnSource {
    /// The number of rows.
    fn count(&self) -> usize;

    /// The values of the selected `rows` in a slot; `None` if they cannot be read.
    fn column(&self, slot: usize, rows: &[u32]) -> Option<Cow<'_, ColumnVector>>;

    /// All rows of a slot, if lending them costs no more than `column` does for a few.
    fn whole_column(&self, _slot: usize) -> Option<&ColumnVector> {
        None
    }

    /// Computes `->>` with a key on a `jsonb` column without parsing the documents. `None` if the source cannot do
    /// that.
    fn json_member(&self, _slot: usize, _key: &str, _rows: &[u32]) -> Option<ColumnVector> {
        None
    }

    /// The bytes of a column that is stored as `bytea`, lent; `None` if the source cannot do that, and within for NULL.
    fn byte_strings(&self, _slot: usize, _rows: &[u32]) -> Option<Vec<Option<&[u8]>>> {
        None
    }
}

/// The selection of all `count` rows.
pub fn all_rows(count: usize) -> Vec<u32> {
    (0..count as u32).collect()
}

/// Rows in columns. A column that no operator above needs is NULL.
#[derive(Clone, Debug, Default)]
pub struct ColumnBatch {
    pub count: usize,
    pub columns: Vec<ColumnVector>,
}

impl ColumnSource for ColumnBatch {
    fn count(&self) -> usize {
        self.count
    }

    fn column(&self, slot: usize, rows: &[u32]) -> Option<Cow<'_, ColumnVector>> {
        let column = self.columns.get(slot)?;
        Some(if rows.len() == self.count { Cow::Borrowed(column) } else { Cow::Owned(column.gather(rows)) })
    }

    fn whole_column(&self, slot: usize) -> Option<&ColumnVector> {
        self.columns.get(slot)
    }
}

impl ColumnBatch {
    /// An empty batch with `width` columns.
    pub fn empty(width: usize) -> ColumnBatch {
        ColumnBatch { count: 0, columns: vec![ColumnVector::default(); width] }
    }

    /// The selected `rows` of those columns of `source` that are `needed`.
    pub fn read(source: &dyn ColumnSource, needed: &[bool], rows: &[u32]) -> Option<ColumnBatch> {
        let column = |(slot, is_needed): (usize, &bool)| match is_needed {
            true => source.column(slot, rows).map(Cow::into_owned),
            false => Some(ColumnVector::nulls(rows.len())),
        };
        Some(ColumnBatch { count: rows.len(), columns: needed.iter().enumerate().map(column).collect::<Option<_>>()? })
    }

    pub fn from_rows(mut rows: Vec<Row>, needed: &[bool]) -> ColumnBatch {
        let count = rows.len();
        let column = |(slot, is_needed): (usize, &bool)| match is_needed {
            true => rows.iter_mut().map(|row| row.get_mut(slot).map(std::mem::take).unwrap_or_default()).collect(),
            false => ColumnVector::nulls(count),
        };
        ColumnBatch { count, columns: needed.iter().enumerate().map(column).collect() }
    }

    pub fn to_rows(&self) -> Vec<Row> {
        let row = |row: usize| self.columns.iter().map(|column| column.value(row).into_owned()).collect::<Row>();
        (0..self.count).map(row).collect()
    }

    /// Copies of `rows`, in any order, of the columns that are `needed`; those beyond that list are left out.
    pub fn gather(&self, needed: &[bool], rows: &[u32]) -> ColumnBatch {
        let column = |(column, is_needed): (&ColumnVector, &bool)| match is_needed {
            true => column.gather(rows),
            false => ColumnVector::nulls(rows.len()),
        };
        ColumnBatch { count: rows.len(), columns: self.columns.iter().zip(needed).map(column).collect() }
    }

    /// The selected `rows`; `None` if there are none.
    pub fn select(self, needed: &[bool], rows: &[u32]) -> Option<ColumnBatch> {
        match rows.len() {
            0 => None,
            all if all == self.count => Some(self),
            _ => Some(self.gather(needed, rows)),
        }
    }

    /// Appends `rows` of a batch with the same columns.
    pub fn extend_from(&mut self, other: &ColumnBatch, rows: &[u32]) {
        if self.count == 0 {
            *self = ColumnBatch::empty(other.columns.len());
        }
        self.columns.iter_mut().zip(&other.columns).for_each(|(own, other)| own.extend_from(other, rows));
        self.count += rows.len();
    }

    /// Bytes in memory.
    pub fn size(&self) -> usize {
        self.columns.iter().map(ColumnVector::size).sum()
    }
}

/// The selected rows of a source, numbered from 0. Each column is read once, when it is first asked for.
pub struct SelectedRows<'s> {
    source: &'s dyn ColumnSource,
    rows: &'s [u32],
    columns: Vec<OnceCell<Option<Cow<'s, ColumnVector>>>>,
}

impl<'s> SelectedRows<'s> {
    /// For the slots below `width`.
    pub fn new(source: &'s dyn ColumnSource, rows: &'s [u32], width: usize) -> SelectedRows<'s> {
        SelectedRows { source, rows, columns: vec![OnceCell::new(); width] }
    }

    /// Like [`ColumnBatch::read`], for the last use. A column that has not been asked for is read in these `rows` alone.
    pub fn into_batch(mut self, needed: &[bool], rows: &[u32]) -> Option<ColumnBatch> {
        let in_source = self.source_row_numbers(rows);
        let column = |(slot, is_needed): (usize, &bool)| match self.columns.get_mut(slot).and_then(OnceCell::take) {
            _ if !is_needed => Some(ColumnVector::nulls(rows.len())),
            Some(read) if rows.len() == self.rows.len() => read.map(Cow::into_owned),
            Some(read) => Some(read?.gather(rows)),
            None => self.source.column(slot, &in_source).map(Cow::into_owned),
        };
        Some(ColumnBatch { count: rows.len(), columns: needed.iter().enumerate().map(column).collect::<Option<_>>()? })
    }

    fn source_row_numbers(&self, rows: &[u32]) -> Vec<u32> {
        rows.iter().map(|row| self.rows[*row as usize]).collect()
    }
}

impl ColumnSource for SelectedRows<'_> {
    fn count(&self) -> usize {
        self.rows.len()
    }

    fn column(&self, slot: usize, rows: &[u32]) -> Option<Cow<'_, ColumnVector>> {
        let column = self.whole_column(slot)?;
        Some(if rows.len() == self.rows.len() { Cow::Borrowed(column) } else { Cow::Owned(column.gather(rows)) })
    }

    fn whole_column(&self, slot: usize) -> Option<&ColumnVector> {
        self.columns.get(slot)?.get_or_init(|| self.source.column(slot, self.rows)).as_deref()
    }

    fn json_member(&self, slot: usize, key: &str, rows: &[u32]) -> Option<ColumnVector> {
        self.source.json_member(slot, key, &self.source_row_numbers(rows))
    }

    fn byte_strings(&self, slot: usize, rows: &[u32]) -> Option<Vec<Option<&[u8]>>> {
        self.source.byte_strings(slot, &self.source_row_numbers(rows))
    }
}
