//! A short result that stays in its stored form until the caller reads it, so that each value goes straight into the caller's type or
//! the wire's buffer.
//!
//! It serves a query that is one scan without a filter or a lock, and whose first page is its last. The rows borrow the engine's
//! blocks, so a caller that keeps them decodes them first.

use super::ScanOperator;
use crate::Row;
use crate::keys::ScanLayout;
use crate::program::{ProgramNode, ProgramOp};
use bytes::Bytes;
use quorate_planner::plan::Scan;
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::row::{self, FieldLocation, locate_fields};
use quorate_types::{Text, Type, Value};
use smallvec::{SmallVec, smallvec};
use std::sync::Arc;

/// The number of columns up to which a reader allocates nothing.
const MAX_INLINE_COLUMNS: usize = 16;

/// Whether the values of a scan's rows come out as they are stored.
fn can_return_undecoded(scan: &Scan, layout: &ScanLayout) -> bool {
    let is_plain = scan.filter.is_none() && scan.lock.is_none() && scan.search.is_none() && !scan.skips_locked();
    is_plain && layout.covering.is_none() && layout.unparsed.is_none() && layout.partial.is_none()
}

impl ScanOperator {
    /// See `Operator::allow_undecoded_result`.
    pub fn allow_undecoded_result(&mut self) {
        if matches!(&self.tree.step, ProgramOp::Scan(scan, layout) if can_return_undecoded(scan, layout)) {
            self.undecoded = Some(Vec::new());
        }
    }

    /// See `Operator::take_undecoded`.
    pub fn take_undecoded(&mut self) -> Option<UndecodedRows> {
        let rows = self.undecoded.take().filter(|rows| !rows.is_empty())?;
        Some(UndecodedRows::new(self.tree.clone(), rows))
    }

    /// Keeps the first stored rows and ends the scan, if they are its whole result. Otherwise decodes them.
    pub(super) fn keep_or_decode(&mut self, layout: &ScanLayout, mut stored: Vec<Bytes>) -> Result<Vec<Row>> {
        let left = self.left.map_or(usize::MAX, |left| left as usize);
        let is_whole = stored.len() >= left || self.spans.is_empty() && self.entries.len() == 0;
        if !is_whole || !stored.iter().all(|it| row::is_fully_inline(it)) {
            return stored.iter().map(|it| layout.decode_row(it)).collect();
        }
        stored.truncate(left);
        (self.undecoded, self.left) = (Some(stored), Some(0));
        Ok(Vec::new())
    }
}

/// All rows of a result, none of which has large values.
#[derive(Debug)]
pub struct UndecodedRows {
    scan: Arc<ProgramNode>,
    rows: Vec<Bytes>,
}

/// One value of a row.
#[derive(Debug)]
pub enum UndecodedCell<'r> {
    /// A `text` or `varchar`, where it is stored.
    Text(&'r str),
    Value(Value),
}

impl From<UndecodedCell<'_>> for Value {
    fn from(cell: UndecodedCell<'_>) -> Value {
        match cell {
            UndecodedCell::Text(text) => Value::Text(Text::new(text)),
            UndecodedCell::Value(value) => value,
        }
    }
}

impl UndecodedRows {
    pub(super) fn new(scan: Arc<ProgramNode>, rows: Vec<Bytes>) -> UndecodedRows {
        UndecodedRows { scan, rows }
    }

    pub fn count(&self) -> usize {
        self.rows.len()
    }

    fn layout(&self) -> &ScanLayout {
        let ProgramOp::Scan(_, layout) = &self.scan.step else { unreachable!("only a scan leaves rows undecoded") };
        layout
    }

    /// The rows as SQL values; XX001 if one is damaged.
    pub fn decode(&self) -> Result<Vec<Row>> {
        self.rows.iter().map(|row| self.layout().decode_row(row)).collect()
    }

    /// A reader that stands before the first row.
    pub fn reader(&self) -> RowReader<'_> {
        let layout = self.layout();
        let mut ranks = smallvec![0; layout.width];
        for (rank, (_, slot, _)) in layout.row_columns.iter().enumerate() {
            ranks[*slot] = rank;
        }
        RowReader {
            layout,
            rest: self.rows.iter(),
            row: &[],
            fields: smallvec![FieldLocation::ABSENT; layout.width],
            ranks,
        }
    }
}

/// A cursor over [`UndecodedRows`].
#[derive(Debug)]
pub struct RowReader<'r> {
    layout: &'r ScanLayout,
    rest: std::slice::Iter<'r, Bytes>,
    row: &'r [u8],
    /// The places of the columns in `row`, in the order of their ids.
    fields: SmallVec<[FieldLocation; MAX_INLINE_COLUMNS]>,
    /// For each column of the result, its position in `fields`.
    ranks: SmallVec<[usize; MAX_INLINE_COLUMNS]>,
}

impl<'r> RowReader<'r> {
    /// Moves to the next row, and returns whether there is one; XX001 if it is damaged.
    pub fn advance(&mut self) -> Result<bool> {
        let Some(row) = self.rest.next() else { return Ok(false) };
        self.row = row;
        self.fields.fill(FieldLocation::ABSENT);
        locate_fields(row, 0, self.layout.used.as_deref().unwrap_or_default(), &mut self.fields)
            .ok_or_else(corrupt_row_error)?;
        Ok(true)
    }

    /// The value of the present row in a column of the result; XX001 if it is damaged.
    #[inline]
    pub fn cell(&self, slot: usize) -> Result<UndecodedCell<'r>> {
        let rank = self.ranks[slot];
        let (field, (.., ty)) = (self.fields[rank], &self.layout.row_columns[rank]);
        if field == FieldLocation::ABSENT {
            let default = self.layout.defaults.iter().find(|(own, _)| *own == slot);
            return Ok(UndecodedCell::Value(default.map_or(Value::Null, |(_, value)| value.clone())));
        }
        match field.bytes(self.row) {
            Some(bytes) if matches!(ty, Type::Text | Type::Varchar(_)) => {
                std::str::from_utf8(bytes).map(UndecodedCell::Text).map_err(|_| corrupt_row_error())
            }
            _ => field.value(self.row, ty).map(UndecodedCell::Value),
        }
    }
}

fn corrupt_row_error() -> Error {
    Error::new(SqlState::DATA_CORRUPTED, "a stored row is damaged")
}
