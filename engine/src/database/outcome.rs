//! The whole result of a call, and its rows as Rust values.
//!
//! The rows stay stored bytes, columns or SQL values until the statement has ended, for two reasons. An attempt that is repeated must show the caller nothing.
//! And a future that held the caller's type across a wait would be `Send` only if that type is.

use super::from_row::FromRow;
use super::row::{Fields, TextContext};
use crate::error::{Error, ErrorKind, Result};
use crate::session::{ColumnDesc, Row};
use crate::sql::types::Value;
use quorate_exec::UndecodedRows;
use std::sync::Arc;

/// Some rows of a result.
pub(super) enum FetchedRows {
    Values(Vec<Row>),
    Batch(UndecodedRows),
}

/// A batch before the last.
enum KeptRows {
    /// The values, row after row. The next batch is built in the memory of their rows.
    Values(Vec<Value>),
    Batch(UndecodedRows),
}

/// Everything that a statement returned.
#[derive(Default)]
pub(super) struct StatementOutcome {
    pub(super) columns: Option<Arc<[ColumnDesc]>>,
    pub(super) context: TextContext,
    /// The number of rows that it changed.
    pub(super) affected: u64,
    earlier: Vec<KeptRows>,
    pub(super) rows: Vec<Row>,
    /// All rows, in place of the others.
    pub(super) undecoded: Option<UndecodedRows>,
}

impl StatementOutcome {
    /// Adds a batch, before the next is fetched or with `is_last`.
    pub(super) fn push(&mut self, rows: FetchedRows, is_last: bool) {
        let mut rows = match rows {
            FetchedRows::Values(rows) => rows,
            FetchedRows::Batch(batch) => return self.earlier.push(KeptRows::Batch(batch)),
        };
        let width = self.column_count();
        if is_last || width == 0 {
            return self.rows.append(&mut rows);
        }
        quorate_storage::invariant!(rows.iter().all(|row| row.len() == width), "a row lacks a column, or has more");
        let mut values = Vec::with_capacity(rows.len() * width);
        for mut row in rows {
            values.append(&mut row);
        }
        self.earlier.push(KeptRows::Values(values));
    }

    /// Drops the result. A lone row leaves its room, which the next call hands to the session.
    pub(super) fn clear(&mut self) {
        (self.columns, self.context, self.undecoded) = (None, None, None);
        self.earlier.clear();
        match &mut self.rows[..] {
            [only] => only.clear(),
            _ => self.rows = Vec::new(),
        }
    }

    fn column_count(&self) -> usize {
        self.columns.as_ref().map_or(0, |columns| columns.len())
    }

    fn len(&self) -> usize {
        if let Some(rows) = &self.undecoded {
            return rows.count();
        }
        let count = |kept: &KeptRows| match kept {
            KeptRows::Values(values) => values.len() / self.column_count(),
            KeptRows::Batch(batch) => batch.count(),
        };
        self.rows.len() + self.earlier.iter().map(count).sum::<usize>()
    }

    /// Reads all rows as `T`.
    pub(super) fn all<T: FromRow>(&mut self) -> Result<Vec<T>> {
        let mut all = Vec::with_capacity(self.len());
        self.for_each_row(|row| all.push(row))?;
        Ok(all)
    }

    /// Reads the only row as `T`, if there is one.
    pub(super) fn optional<T: FromRow>(&mut self) -> Result<Option<T>> {
        let mut only = None;
        match self.len() {
            0 if self.columns.is_some() => {}
            0 | 1 => self.for_each_row(|row| only = Some(row))?,
            count => {
                let message = format!("the query returned {count} rows, but one is wanted");
                return Err(Error::of_kind(ErrorKind::TooManyRows, message));
            }
        }
        Ok(only)
    }

    /// Reads the only row as `T`.
    pub(super) fn one<T: FromRow>(&mut self) -> Result<T> {
        self.optional()?.ok_or_else(|| Error::of_kind(ErrorKind::NoRows, "the query returned no rows"))
    }

    fn for_each_row<T: FromRow, F: FnMut(T)>(&mut self, mut take: F) -> Result<()> {
        let columns = self.columns.as_ref().ok_or_else(no_result_set_error)?;
        let (map, context) = (T::resolve(columns)?, &self.context);
        let read_undecoded = |rows: &UndecodedRows, take: &mut F| {
            let mut reader = rows.reader();
            while reader.advance()? {
                take(T::from_fields(Fields::undecoded(columns, &reader, context), &map)?);
            }
            Ok(())
        };
        if let Some(rows) = &self.undecoded {
            return read_undecoded(rows, &mut take);
        }
        let read = |row: &mut Row| T::from_fields(Fields::new(columns, row, context), &map);
        let mut row = Row::new();
        for kept in self.earlier.drain(..) {
            match kept {
                KeptRows::Batch(batch) => read_undecoded(&batch, &mut take)?,
                KeptRows::Values(values) => {
                    let mut values = values.into_iter();
                    while values.len() > 0 {
                        row.clear();
                        row.extend(values.by_ref().take(columns.len()));
                        take(read(&mut row)?);
                    }
                }
            }
        }
        self.rows.iter_mut().try_for_each(|row| read(row).map(&mut take))
    }
}

fn no_result_set_error() -> Error {
    Error::of_kind(ErrorKind::NoRows, "the statement returns no rows; use execute")
}
