//! Rows that become no values until the caller reads them, so that each cell goes straight into the caller's type or the wire's buffer.
//!
//! A query that is one scan without a filter or a lock, and whose first page is its last, leaves its rows in their stored form. They
//! borrow the engine's blocks, so a caller that keeps them decodes them first. A long query leaves them in column batches.

use super::ScanOperator;
use crate::Row;
use crate::column::{ColumnBatch, ColumnVector};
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
/// A stored `char(n)` with more blanks is read as a value, which tests their number for damage.
const MAX_LENT_PADDING: u64 = 1_024;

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
        let is_whole = stored.len() >= left || self.spans.is_empty() && self.entries.len() + self.points.len() == 0;
        if !is_whole || !stored.iter().all(|it| row::is_fully_inline(it)) {
            return stored.iter().map(|it| layout.decode_row(it)).collect();
        }
        stored.truncate(left);
        (self.undecoded, self.left) = (Some(stored), Some(0));
        Ok(Vec::new())
    }
}

/// Rows of a result, none of which has large values.
#[derive(Debug)]
pub struct UndecodedRows {
    source: Arc<ProgramNode>,
    form: RowsForm,
}

#[derive(Debug)]
enum RowsForm {
    /// The rows of the scan that is the source.
    Stored(Vec<Bytes>),
    Batch(Box<ColumnBatch>),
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
        UndecodedRows { source: scan, form: RowsForm::Stored(rows) }
    }

    pub(crate) fn of_batch(source: Arc<ProgramNode>, batch: Box<ColumnBatch>) -> UndecodedRows {
        UndecodedRows { source, form: RowsForm::Batch(batch) }
    }

    pub fn count(&self) -> usize {
        match &self.form {
            RowsForm::Stored(rows) => rows.len(),
            RowsForm::Batch(batch) => batch.count,
        }
    }

    fn layout(&self) -> &ScanLayout {
        let ProgramOp::Scan(_, layout) = &self.source.step else { unreachable!("only a scan leaves stored rows") };
        layout
    }

    /// The rows as SQL values; XX001 if one is damaged.
    pub fn decode(&self) -> Result<Vec<Row>> {
        match &self.form {
            RowsForm::Stored(rows) => rows.iter().map(|row| self.layout().decode_row(row)).collect(),
            RowsForm::Batch(batch) => Ok(batch.to_rows()),
        }
    }

    /// A reader that stands before the first row.
    pub fn reader(&self) -> RowReader<'_> {
        self.reader_before(0)
    }

    /// A reader that stands before the row with this number.
    pub fn reader_before(&self, first: usize) -> RowReader<'_> {
        RowReader(match &self.form {
            RowsForm::Stored(rows) => {
                Cursor::Stored(StoredCursor::new(self.layout(), rows.get(first..).unwrap_or_default()))
            }
            RowsForm::Batch(batch) => Cursor::Batch { batch, types: &self.source.types, next: first },
        })
    }
}

/// A cursor over [`UndecodedRows`].
#[derive(Debug)]
pub struct RowReader<'r>(Cursor<'r>);

#[derive(Debug)]
#[allow(clippy::large_enum_variant, reason = "a short result must not allocate")]
enum Cursor<'r> {
    Stored(StoredCursor<'r>),
    Batch { batch: &'r ColumnBatch, types: &'r [Type], next: usize },
}

impl<'r> RowReader<'r> {
    /// Moves to the next row, and returns whether there is one; XX001 if it is damaged.
    #[inline]
    pub fn advance(&mut self) -> Result<bool> {
        match &mut self.0 {
            Cursor::Stored(cursor) => cursor.advance(),
            Cursor::Batch { batch, next, .. } => {
                *next += 1;
                Ok(*next <= batch.count)
            }
        }
    }

    /// The value of the present row in a column of the result; XX001 if it is damaged.
    #[inline]
    pub fn cell(&self, slot: usize) -> Result<UndecodedCell<'r>> {
        let (column, ty, row) = match self.0 {
            Cursor::Stored(ref cursor) => return cursor.cell(slot),
            Cursor::Batch { batch, types, next } => (&batch.columns[slot], &types[slot], next - 1),
        };
        Ok(match column {
            ColumnVector::Words(words) if !words.nulls.contains(row) => {
                UndecodedCell::Value(words.kind.value(words.words[row]))
            }
            ColumnVector::Texts(texts) if is_text(ty) && !texts.is_padded() && !texts.nulls.contains(row) => {
                UndecodedCell::Text(texts.trimmed(row))
            }
            _ => UndecodedCell::Value(column.value(row).into_owned()),
        })
    }

    /// The UTF-8 of a `text`, `varchar` or `char(n)`, and the number of blanks that follow it. `None` leaves the value to
    /// [`RowReader::cell`].
    #[inline]
    pub fn padded_string(&self, slot: usize) -> Option<(&'r [u8], usize)> {
        match self.0 {
            Cursor::Stored(ref cursor) => cursor.padded_string(slot),
            Cursor::Batch { batch, types, next } => {
                let (ColumnVector::Texts(texts), row) = (&batch.columns[slot], next - 1) else { return None };
                let is_string = is_text(&types[slot]) || matches!(types[slot], Type::Char(_));
                (is_string && !texts.nulls.contains(row)).then(|| (texts.bytes(row), texts.padding(row)))
            }
        }
    }
}

#[inline]
fn is_text(ty: &Type) -> bool {
    matches!(ty, Type::Text | Type::Varchar(_))
}

#[derive(Debug)]
struct StoredCursor<'r> {
    layout: &'r ScanLayout,
    rest: std::slice::Iter<'r, Bytes>,
    row: &'r [u8],
    /// The places of the columns in `row`, in the order of their ids.
    fields: SmallVec<[FieldLocation; MAX_INLINE_COLUMNS]>,
    /// For each column of the result, its position in `fields`.
    ranks: SmallVec<[usize; MAX_INLINE_COLUMNS]>,
}

impl<'r> StoredCursor<'r> {
    fn new(layout: &'r ScanLayout, rows: &'r [Bytes]) -> StoredCursor<'r> {
        let mut ranks = smallvec![0; layout.width];
        for (rank, (_, slot, _)) in layout.row_columns.iter().enumerate() {
            ranks[*slot] = rank;
        }
        StoredCursor {
            layout,
            rest: rows.iter(),
            row: &[],
            fields: smallvec![FieldLocation::ABSENT; layout.width],
            ranks,
        }
    }

    fn advance(&mut self) -> Result<bool> {
        let Some(row) = self.rest.next() else { return Ok(false) };
        self.row = row;
        self.fields.fill(FieldLocation::ABSENT);
        locate_fields(row, 0, self.layout.used.as_deref().unwrap_or_default(), &mut self.fields)
            .ok_or_else(corrupt_row_error)?;
        Ok(true)
    }

    #[inline]
    fn field(&self, slot: usize) -> (FieldLocation, &'r Type) {
        let rank = self.ranks[slot];
        (self.fields[rank], &self.layout.row_columns[rank].2)
    }

    #[inline]
    fn cell(&self, slot: usize) -> Result<UndecodedCell<'r>> {
        let (field, ty) = self.field(slot);
        if field == FieldLocation::ABSENT {
            let default = self.layout.defaults.iter().find(|(own, _)| *own == slot);
            return Ok(UndecodedCell::Value(default.map_or(Value::Null, |(_, value)| value.clone())));
        }
        match field.bytes(self.row) {
            Some(bytes) if is_text(ty) => {
                std::str::from_utf8(bytes).map(UndecodedCell::Text).map_err(|_| corrupt_row_error())
            }
            _ => field.value(self.row, ty).map(UndecodedCell::Value),
        }
    }

    #[inline]
    fn padded_string(&self, slot: usize) -> Option<(&'r [u8], usize)> {
        let (bytes, blanks) = match self.field(slot) {
            (field, Type::Char(_)) => field.padded(self.row).filter(|(_, blanks)| *blanks <= MAX_LENT_PADDING)?,
            (field, ty) if is_text(ty) => (field.bytes(self.row)?, 0),
            _ => return None,
        };
        // ASCII is far cheaper to recognize than UTF-8.
        is_ascii(bytes).then_some((bytes, blanks as usize))
    }
}

/// Like `<[u8]>::is_ascii`, which takes three instructions for each byte of a short string.
#[inline]
fn is_ascii(bytes: &[u8]) -> bool {
    let Some(last) = bytes.last_chunk::<8>() else { return bytes.is_ascii() };
    let bits =
        bytes.as_chunks().0.iter().fold(u64::from_le_bytes(*last), |bits, word| bits | u64::from_le_bytes(*word));
    bits & 0x8080_8080_8080_8080 == 0
}

fn corrupt_row_error() -> Error {
    Error::new(SqlState::DATA_CORRUPTED, "a stored row is damaged")
}
