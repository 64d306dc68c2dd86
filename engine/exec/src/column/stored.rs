//! Stored pairs as columns. The fields of a batch are first only located; a column is decoded when a kernel asks for it,
//! and only in the rows that have passed the conditions so far.

use super::batch::{ColumnBatch, ColumnSource, all_rows};
use super::cached::CachedColumn;
use super::texts::TextColumn;
use super::vector::{ColumnVector, NO_ROW, NullMask, WordColumn, WordKind};
use crate::keys::{KeyPart, decode_parts};
use quorate_storage::engine::Segment;
use quorate_types::json_text::{plain_member, plain_string};
use quorate_types::row::{FieldLocation, TableKeyPrefix, locate_fields, locate_in_rows};
use quorate_types::{Type, Value};
use std::borrow::Cow;
use std::ops::Range;

/// Of longer rows only the bytes up to the last wanted field are copied.
const MAX_FULL_COPY_ROW_BYTES: usize = 320;

/// A column of stored rows.
pub struct StoredColumn {
    pub id: u32,
    pub slot: usize,
    pub ty: Type,
    /// The column's value in rows that were written before the column was added.
    pub default: Value,
}

/// The pairs of one batch.
pub enum KeyValueBatch {
    Rows(StoredRows),
    /// Index entries, which are decoded at once.
    Entries {
        in_key: usize,
        parts: Vec<KeyPart>,
        row: Vec<Value>,
        batch: ColumnBatch,
    },
}

/// Rows of a table.
pub struct StoredRows {
    columns: Vec<StoredColumn>,
    ids: Vec<u32>,
    /// The rows, and where each ends.
    bytes: Vec<u8>,
    ends: Vec<u32>,
    /// Row after row, one for each of `columns`.
    fields: Vec<FieldLocation>,
}

impl KeyValueBatch {
    /// For rows with these columns, whose ids ascend.
    pub fn of_rows(columns: Vec<StoredColumn>) -> KeyValueBatch {
        let ids = columns.iter().map(|column| column.id).collect();
        KeyValueBatch::Rows(StoredRows { columns, ids, bytes: Vec::new(), ends: Vec::new(), fields: Vec::new() })
    }

    /// For index entries, of whose parts the first `in_key` are in the key; their slots are below `width`.
    pub fn of_entries(in_key: usize, parts: Vec<KeyPart>, width: usize) -> KeyValueBatch {
        KeyValueBatch::Entries { in_key, parts, row: vec![Value::Null; width], batch: ColumnBatch::empty(width) }
    }

    /// `None` if the pair is damaged.
    #[inline]
    pub fn push(&mut self, key: &[u8], value: &[u8]) -> Option<()> {
        match self {
            KeyValueBatch::Rows(rows) => {
                let mut used = value.len();
                if used > MAX_FULL_COPY_ROW_BYTES || rows.ids.is_empty() {
                    let last = rows.ids.last_chunk::<1>().map_or(&[][..], |last| &last[..]);
                    used = locate_fields(value, 0, last, &mut [FieldLocation::ABSENT])?;
                }
                rows.bytes.extend_from_slice(&value[..used]);
                rows.ends.push(u32::try_from(rows.bytes.len()).ok()?);
            }
            KeyValueBatch::Entries { in_key, parts, row, batch } => {
                decode_parts(parts, *in_key, (TableKeyPrefix::parse(key)?.2, value), row).ok()?;
                batch.columns.iter_mut().zip(row).for_each(|(column, value)| column.push(std::mem::take(value)));
                batch.count += 1;
            }
        }
        Some(())
    }

    /// Ends the batch, so that its columns can be read. `None` if a row is damaged.
    pub fn finish_batch(&mut self) -> Option<()> {
        let KeyValueBatch::Rows(rows) = self else { return Some(()) };
        rows.fields.resize(rows.ends.len() * rows.ids.len(), FieldLocation::ABSENT);
        locate_in_rows(&rows.bytes, &rows.ends, &rows.ids, &mut rows.fields)
    }

    pub fn clear(&mut self) {
        match self {
            KeyValueBatch::Rows(rows) => {
                rows.ends.clear();
                rows.bytes.clear();
                rows.fields.clear();
            }
            KeyValueBatch::Entries { row, batch, .. } => *batch = ColumnBatch::empty(row.len()),
        }
    }
}

/// The rows of a segment, from which columns are decoded for the cache.
pub struct LoadedSegment {
    /// The rows that could be taken apart, in which the columns have no defaults.
    pairs: KeyValueBatch,
    /// For each row of the segment, its number there, or [`NO_ROW`].
    places: Vec<u32>,
}

impl KeyValueBatch {
    /// Reads `rows` of a segment into a batch with the same columns; `None` if the engine cannot be read.
    pub fn load_segment(&self, segment: &Segment, rows: Range<usize>) -> Option<LoadedSegment> {
        let load = |is_careful: bool| {
            let mut pairs = self.without_rows_and_defaults();
            let mut places = Vec::with_capacity(rows.len());
            let visited = segment.visit_rows(rows.clone(), &mut |key, row| {
                let place = pairs.count() as u32;
                let is_taken = (!is_careful || pairs.can_locate(row)) && pairs.push(key, row).is_some();
                places.push(if is_taken { place } else { NO_ROW });
            });
            visited.ok().and_then(|()| pairs.finish_batch()).map(|()| LoadedSegment { pairs, places })
        };
        // One value that is no row spoils a whole batch, so the second try looks at each.
        load(false).or_else(|| load(true))
    }

    fn without_rows_and_defaults(&self) -> KeyValueBatch {
        match self {
            KeyValueBatch::Rows(rows) => {
                let column = |it: &StoredColumn| StoredColumn { ty: it.ty.clone(), default: Value::Null, ..*it };
                KeyValueBatch::of_rows(rows.columns.iter().map(column).collect())
            }
            KeyValueBatch::Entries { in_key, parts, row, .. } => {
                KeyValueBatch::of_entries(*in_key, parts.clone(), row.len())
            }
        }
    }

    fn can_locate(&self, row: &[u8]) -> bool {
        let KeyValueBatch::Rows(rows) = self else { return true };
        locate_fields(row, 0, &rows.ids, &mut vec![FieldLocation::ABSENT; rows.ids.len()]).is_some()
    }
}

impl LoadedSegment {
    /// The column of a slot; `None` if the batch has no such slot.
    pub fn decode_for_cache(&self, slot: usize) -> Option<CachedColumn> {
        let all = all_rows(self.pairs.count());
        let mut absent = NullMask::default();
        let mut undecodable = NullMask::default();
        // All rows at once, or else one by one.
        let values = match self.pairs.column(slot, &all) {
            Some(values) if all.len() == self.places.len() => values,
            _ => {
                let value = |(row, place): (usize, &u32)| {
                    let decoded = (*place != NO_ROW).then(|| self.pairs.column(slot, &[*place])).flatten();
                    decoded.map(|decoded| decoded.value(0).into_owned()).unwrap_or_else(|| {
                        undecodable.insert(row);
                        Value::Null
                    })
                };
                Cow::Owned(self.places.iter().enumerate().map(value).collect())
            }
        };
        if let KeyValueBatch::Rows(stored) = &self.pairs
            && values.may_have_nulls()
        {
            let (_, fields) = stored.fields(slot, &all)?;
            let is_absent = |row: &usize| fields.get(self.places[*row] as usize) == Some(&FieldLocation::ABSENT);
            (0..self.places.len()).filter(is_absent).for_each(|row| absent.insert(row));
        }
        Some(CachedColumn::new(&values, absent, undecodable))
    }
}

impl ColumnSource for KeyValueBatch {
    #[inline]
    fn count(&self) -> usize {
        match self {
            KeyValueBatch::Rows(rows) => rows.ends.len(),
            KeyValueBatch::Entries { batch, .. } => batch.count,
        }
    }

    fn column(&self, slot: usize, rows: &[u32]) -> Option<Cow<'_, ColumnVector>> {
        match self {
            KeyValueBatch::Rows(stored) => stored.decode(slot, rows).map(Cow::Owned),
            KeyValueBatch::Entries { batch, .. } => batch.column(slot, rows),
        }
    }

    fn json_member(&self, slot: usize, key: &str, rows: &[u32]) -> Option<ColumnVector> {
        let KeyValueBatch::Rows(stored) = self else { return None };
        let (column, fields) = stored.fields(slot, rows).filter(|(column, _)| column.ty == Type::Jsonb)?;
        // A document is stored in its printed form, and so is each of its members.
        let member = |field: &FieldLocation| {
            if column.is_null(*field) {
                return Some(None);
            }
            match plain_member(std::str::from_utf8(field.bytes(&stored.bytes)?).ok()?, key)? {
                None | Some("null") => Some(None),
                Some(string) if string.starts_with('"') => Some(Some((plain_string(string)?.as_bytes(), 0))),
                Some(other) => Some(Some((other.as_bytes(), 0))),
            }
        };
        TextColumn::from_stored(false, fields.iter().map(member)).map(ColumnVector::Texts)
    }

    fn byte_strings(&self, slot: usize, rows: &[u32]) -> Option<Vec<Option<&[u8]>>> {
        let KeyValueBatch::Rows(stored) = self else { return None };
        let (column, fields) = stored.fields(slot, rows).filter(|(column, _)| column.ty == Type::Bytea)?;
        let string =
            |field: FieldLocation| field.bytes(&stored.bytes).map(Some).or(column.is_null(field).then_some(None));
        fields.into_iter().map(string).collect()
    }
}

impl StoredRows {
    fn fields(&self, slot: usize, rows: &[u32]) -> Option<(&StoredColumn, Vec<FieldLocation>)> {
        let place = self.columns.iter().position(|column| column.slot == slot)?;
        let fields = rows.iter().map(|row| self.fields[*row as usize * self.ids.len() + place]);
        Some((&self.columns[place], fields.collect()))
    }

    fn decode(&self, slot: usize, rows: &[u32]) -> Option<ColumnVector> {
        let (column, fields) = self.fields(slot, rows)?;
        column.decode_typed_column(&fields, &self.bytes).or_else(|| {
            let value = |field: &FieldLocation| match *field {
                FieldLocation::ABSENT => Some(column.default.clone()),
                field => field.value(&self.bytes, &column.ty).ok(),
            };
            fields.iter().map(value).collect()
        })
    }
}

impl StoredColumn {
    /// The fields as words or texts, without making values of them; `None` if one has another form.
    fn decode_typed_column(&self, fields: &[FieldLocation], bytes: &[u8]) -> Option<ColumnVector> {
        let integers = |kind| self.decode_words(kind, fields, |field| field.integer(bytes));
        let words = |kind| self.decode_words(kind, fields, |field| field.word(bytes));
        match self.ty {
            Type::Bool => integers(WordKind::Bool),
            Type::Int2 => integers(WordKind::Int2),
            Type::Int4 => integers(WordKind::Int4),
            Type::Int8 => integers(WordKind::Int8),
            Type::Date => integers(WordKind::Date),
            Type::Time(_) => integers(WordKind::Time),
            Type::Timestamp(_) => words(WordKind::Timestamp),
            Type::Timestamptz(_) => words(WordKind::Timestamptz),
            Type::Float8 => words(WordKind::Float8),
            Type::Numeric(_) => {
                let (_, scale) = fields.iter().find_map(|field| field.decimal(bytes))?;
                let read =
                    |field: FieldLocation| field.decimal(bytes).filter(|(_, own)| *own == scale).map(|(word, _)| word);
                self.decode_words(WordKind::Decimal(scale), fields, read)
            }
            Type::Text | Type::Varchar(_) => self.decode_texts(false, fields, |field| Some((field.bytes(bytes)?, 0))),
            Type::Char(_) => self.decode_texts(true, fields, |field| field.padded(bytes)),
            _ => None,
        }
    }

    fn is_null(&self, field: FieldLocation) -> bool {
        field.is_null() || (field == FieldLocation::ABSENT && self.default.is_null())
    }

    fn decode_words(
        &self,
        kind: WordKind,
        fields: &[FieldLocation],
        read: impl Fn(FieldLocation) -> Option<i64>,
    ) -> Option<ColumnVector> {
        let default = WordKind::of(&self.default).filter(|(own, _)| *own == kind).map(|(_, word)| word);
        let mut words = WordColumn::new(kind, vec![0; fields.len()]);
        for (row, (field, word)) in fields.iter().zip(&mut words.words).enumerate() {
            match read(*field) {
                Some(read) => *word = read,
                None if self.is_null(*field) => words.nulls.insert(row),
                None => *word = default.filter(|_| *field == FieldLocation::ABSENT)?,
            }
        }
        kind.all_in_range(&words.words).then_some(ColumnVector::Words(words))
    }

    fn decode_texts<'b>(
        &self,
        is_padded: bool,
        fields: &[FieldLocation],
        read: impl Fn(FieldLocation) -> Option<(&'b [u8], u64)>,
    ) -> Option<ColumnVector> {
        let string = |field: &FieldLocation| read(*field).map(Some).or_else(|| self.is_null(*field).then_some(None));
        TextColumn::from_stored(is_padded, fields.iter().map(string)).map(ColumnVector::Texts)
    }
}
