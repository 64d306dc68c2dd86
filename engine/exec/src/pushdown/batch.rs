//! `ScanBatch`: the rows of one batch at the leaseholder, some of them stored pairs and some slices of cached segments.
//!
//! ```text
//!   rows        0 ........ 411   412   413 ........ 900
//!   stretches   segment 0..412   pair  segment 413..901        the pair is a newer version of row 412
//! ```
//! A column is put together from its stretches only when a kernel asks for it, and only for the rows that it asks for.

use super::wire::SlotSource;
use crate::column::{CachedColumn, ColumnSource, ColumnVector, KeyValueBatch, StoredColumn, all_rows, type_of};
use crate::keys::KeyPart;
use quorate_net::codec;
use quorate_planner::plan::fragment::is_cached_type;
use quorate_storage::engine::Segment;
use quorate_storage::{Span, invariant};
use quorate_types::row::TableKeyPrefix;
use quorate_types::{Type, Value};
use std::borrow::Cow;
use std::cell::OnceCell;
use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::Arc;

/// The most segments whose columns a batch holds on to, whatever the cache evicts meanwhile.
const MAX_BATCH_SEGMENTS: usize = 6;
/// Enough for the last part of any index.
const MAX_COLUMN_NAME_BYTES: usize = 1 << 10;

/// The rows of one batch, in key order.
pub(super) struct ScanBatch {
    /// The columns that the program reads.
    columns: Vec<ScannedColumn>,
    pairs: KeyValueBatch,
    segments: Vec<DecodedSegment>,
    /// Empty if all rows are pairs. Otherwise the last pairs are added when the batch is finished.
    stretches: Vec<Stretch>,
    /// The numbers of the cached rows, and of the pairs that are in a stretch.
    cached_rows: usize,
    placed_pairs: usize,
}

struct ScannedColumn {
    slot: usize,
    /// All that determines how it is decoded, as its name in the cache; `None` if it is not worth caching.
    name: Option<Vec<u8>>,
    /// About the bytes that a value takes in the cache, unless its row has fewer.
    typical_value_bytes: usize,
    default: Value,
    /// The column's values in all rows of the batch, kept so that several conditions unpack it once.
    unpacked: OnceCell<ColumnVector>,
}

/// The columns of a segment's rows that belong to the scanned index. One table file holds the rows of many indexes.
struct DecodedSegment {
    segment: Arc<Segment>,
    rows: Range<usize>,
    /// One for each of the batch's columns; none if the cache has refused one that it lacks.
    columns: Vec<Arc<CachedColumn>>,
}

/// Consecutive rows of the batch with one source.
struct Stretch {
    /// The position among the batch's segments; `None` for pairs.
    segment: Option<usize>,
    /// The rows in the columns of that source.
    rows: Range<usize>,
}

impl ScanBatch {
    /// An empty batch, narrowed to the `slots` that are read.
    pub(super) fn new(source: SlotSource, slots: &BTreeSet<usize>, defaults: &[Value]) -> Option<ScanBatch> {
        // A malformed program would leave wrong columns in the cache.
        if matches!(&source, SlotSource::Row(stored) if !stored.is_sorted_by(|one, next| one.0 < next.0)) {
            return None;
        }
        let mut columns = Vec::new();
        let mut add_column = |slot, ty: &Type, name: &[u8], default: &Value| {
            let is_cached = is_cached_type(ty) && name.len() <= MAX_COLUMN_NAME_BYTES;
            let name = is_cached.then(|| name.to_vec());
            columns.push(ScannedColumn {
                slot,
                name,
                typical_value_bytes: typical_value_bytes(ty),
                default: default.clone(),
                unpacked: OnceCell::new(),
            });
        };
        let pairs = match source {
            SlotSource::Row(stored) => {
                let read = stored.into_iter().filter(|(_, slot, _)| slots.contains(slot)).map(|(id, slot, code)| {
                    let ty = type_of(code)?;
                    let default = defaults.get(slot).cloned().unwrap_or_default();
                    add_column(slot, &ty, &codec::encode(&(b'r', id, code)), &default);
                    Some(StoredColumn { id, slot, ty, default })
                });
                KeyValueBatch::of_rows(read.collect::<Option<_>>()?)
            }
            SlotSource::Entry(in_key, stored) => {
                let mut parts = Vec::new();
                let mut name = codec::encode(&(b'e', in_key));
                for (code, descending, slot) in stored {
                    let ty = type_of(code)?;
                    let slot = slot.filter(|slot| slots.contains(slot));
                    // A part is found by decoding all those before it.
                    name.extend(codec::encode(&(code, descending)));
                    slot.inspect(|slot| add_column(*slot, &ty, &name, &Value::Null));
                    parts.push(KeyPart { ty, descending, slot });
                }
                parts.truncate(parts.iter().rposition(|part| part.slot.is_some()).map_or(0, |last| last + 1));
                KeyValueBatch::of_entries(in_key, parts, slots.last().map_or(0, |last| last + 1))
            }
        };
        if BTreeSet::from_iter(columns.iter().map(|column| column.slot)).len() < columns.len() {
            return None;
        }
        Some(ScanBatch { columns, pairs, segments: Vec::new(), stretches: Vec::new(), cached_rows: 0, placed_pairs: 0 })
    }

    /// Whether the keys of the pairs are decoded too.
    pub(super) fn needs_keys(&self) -> bool {
        matches!(self.pairs, KeyValueBatch::Entries { .. })
    }

    /// Whether all columns can come from the cache.
    pub(super) fn takes_segments(&self) -> bool {
        self.columns.iter().all(|column| column.name.is_some())
    }

    /// Whether it should end and forget its segments before it prepares another.
    pub(super) fn has_many_segments(&self) -> bool {
        self.segments.len() >= MAX_BATCH_SEGMENTS
    }

    /// `None` if the pair is damaged.
    #[inline]
    pub(super) fn push_pair(&mut self, key: &[u8], value: &[u8]) -> Option<()> {
        self.pairs.push(key, value)
    }

    /// Finds the columns of some rows of a segment, and decodes those that the cache lacks and would keep. Returns the
    /// segment's place in the batch; `None` if the rows cannot be read.
    pub(super) fn prepare_segment(&mut self, segment: &Arc<Segment>, rows: &Range<usize>) -> Option<usize> {
        self.place_of_segment(segment, rows).or_else(|| {
            self.segments.push(self.decode_segment(segment, rows.start)?);
            self.place_of_segment(segment, rows)
        })
    }

    /// Whether the cache has all columns of the segment at a place.
    pub(super) fn has_columns_of(&self, place: usize) -> bool {
        self.segments[place].columns.len() == self.columns.len()
    }

    /// Appends rows of the segment at a place.
    pub(super) fn push_segment_rows(&mut self, place: usize, rows: Range<usize>) {
        let first = self.segments[place].rows.start;
        let rows = rows.start - first..rows.end - first;
        self.place_pairs();
        self.cached_rows += rows.len();
        match self.stretches.last_mut() {
            // Older versions of the same keys have cut the run.
            Some(last) if last.segment == Some(place) && last.rows.end == rows.start => last.rows.end = rows.end,
            _ => self.stretches.push(Stretch { segment: Some(place), rows }),
        }
    }

    fn place_of_segment(&self, segment: &Arc<Segment>, rows: &Range<usize>) -> Option<usize> {
        let has_rows = |decoded: &DecodedSegment| decoded.rows.start <= rows.start && rows.end <= decoded.rows.end;
        self.segments.iter().position(|decoded| Arc::ptr_eq(&decoded.segment, segment) && has_rows(decoded))
    }

    /// Ends the batch, so that its columns can be read. `None` if a row is damaged.
    pub(super) fn finish(&mut self) -> Option<()> {
        if !self.stretches.is_empty() {
            self.place_pairs();
        }
        self.pairs.finish_batch()
    }

    /// Drops the columns of the segments. The batch must be empty.
    pub(super) fn forget_segments(&mut self) {
        invariant!(self.stretches.is_empty(), "a batch has rows of a segment that it forgets");
        self.segments.clear();
    }

    /// Drops the rows. The next batch probably goes on in the same segments.
    pub(super) fn clear(&mut self) {
        self.pairs.clear();
        self.stretches.clear();
        self.columns.iter_mut().for_each(|column| drop(column.unpacked.take()));
        self.cached_rows = 0;
        self.placed_pairs = 0;
    }

    /// Makes a stretch of the pairs since the last one.
    fn place_pairs(&mut self) {
        let rows = self.placed_pairs..self.pairs.count();
        self.placed_pairs = rows.end;
        if !rows.is_empty() {
            self.stretches.push(Stretch { segment: None, rows });
        }
    }

    /// The columns of the rows of a segment that are in the same index as `row`.
    fn decode_segment(&self, segment: &Arc<Segment>, row: usize) -> Option<DecodedSegment> {
        let (storage, index, _) = TableKeyPrefix::parse(&segment.key(row))?;
        let rows = segment.rows_within(&Span::prefix(&TableKeyPrefix::prefix(storage, index)));
        let mut decoded = DecodedSegment { segment: segment.clone(), rows: rows.clone(), columns: Vec::new() };

        // Look for all columns first, so that the cache learns of each miss.
        let mut found = Vec::with_capacity(self.columns.len());
        let mut are_admitted = true;
        for column in &self.columns {
            let name = [&(rows.start as u32).to_le_bytes(), column.name.as_deref()?].concat();
            let cached = segment.column::<CachedColumn>(&name);
            let bytes = rows.len() * column.typical_value_bytes.min(segment.pair_bytes());
            are_admitted &= cached.is_some() || segment.admits_column(&name, bytes);
            found.push((column.slot, name, cached));
        }
        if !are_admitted {
            return Some(decoded);
        }

        // Decode the missing ones from one reading of the rows.
        let mut loaded = None;
        for (slot, name, cached) in found {
            decoded.columns.push(cached.or_else(|| {
                let loaded = loaded.get_or_insert_with(|| self.pairs.load_segment(segment, rows.clone()));
                let column = Arc::new(loaded.as_ref()?.decode_for_cache(slot)?);
                segment.cache_column(&name, column.clone(), column.size());
                Some(column)
            })?);
        }
        Some(decoded)
    }

    /// The column at a position and the rows in it, if the batch is one slice of a segment.
    fn only_slice(&self, place: usize) -> Option<(&CachedColumn, &Range<usize>)> {
        let [Stretch { segment: Some(segment), rows }] = &self.stretches[..] else { return None };
        Some((&self.segments[*segment].columns[place], rows))
    }

    /// Reads the selected `rows` of the column at a position from each source at once, and interleaves them.
    fn gather(&self, place: usize, mut rows: &[u32]) -> Option<ColumnVector> {
        // Deal the rows to their sources, of which the pairs are the last.
        let mut selections = vec![Vec::new(); self.segments.len() + 1];
        let mut order = Vec::with_capacity(rows.len());
        let mut start = 0;
        for stretch in &self.stretches {
            let source = stretch.segment.unwrap_or(self.segments.len());
            let selection = &mut selections[source];
            let end = start + stretch.rows.len() as u32;
            while let [row, later @ ..] = rows
                && *row < end
            {
                order.push((source as u32, selection.len() as u32));
                selection.push(row - start + stretch.rows.start as u32);
                rows = later;
            }
            start = end;
        }

        // Read one source after the other.
        let mut column = ColumnVector::default();
        let mut offsets = Vec::with_capacity(selections.len());
        for (source, selection) in selections.iter().enumerate() {
            offsets.push(column.count() as u32);
            if selection.is_empty() {
                continue;
            }
            let values = match self.segments.get(source) {
                Some(segment) => segment.columns[place].gather(selection, &self.columns[place].default)?,
                None => self.pairs.column(self.columns[place].slot, selection)?.into_owned(),
            };
            if selection.len() == order.len() {
                return Some(values);
            }
            column.extend_from(&values, &all_rows(selection.len()));
        }

        // Put the values in the order of the batch.
        Some(column.gather(&Vec::from_iter(order.iter().map(|(source, number)| offsets[*source as usize] + number))))
    }

    fn place_of(&self, slot: usize) -> Option<usize> {
        self.columns.iter().position(|column| column.slot == slot)
    }
}

/// An estimate, from which the cache judges whether a column would fit.
fn typical_value_bytes(ty: &Type) -> usize {
    /// The bytes of a string's offset and padding.
    const STRING_OVERHEAD_BYTES: usize = 10;
    match ty {
        Type::Char(Some(length)) | Type::Varchar(Some(length)) => *length as usize + STRING_OVERHEAD_BYTES,
        Type::Text | Type::Char(None) | Type::Varchar(None) => usize::MAX,
        Type::Uuid | Type::Interval(_) | Type::Float4 => size_of::<Value>(),
        // Most words are packed.
        _ => size_of::<u32>(),
    }
}

impl ColumnSource for ScanBatch {
    #[inline]
    fn count(&self) -> usize {
        self.pairs.count() + self.cached_rows
    }

    fn column(&self, slot: usize, rows: &[u32]) -> Option<Cow<'_, ColumnVector>> {
        if self.stretches.is_empty() {
            return self.pairs.column(slot, rows);
        }
        let place = self.place_of(slot)?;
        let ScannedColumn { unpacked, default, .. } = &self.columns[place];
        match (self.only_slice(place), unpacked.get()) {
            (_, Some(unpacked)) if rows.len() == self.count() => Some(Cow::Borrowed(unpacked)),
            (_, Some(unpacked)) => Some(Cow::Owned(unpacked.gather(rows))),
            (Some((column, all)), _) if rows.len() == self.count() => column.slice(all.clone(), default),
            (Some((column, all)), _) if all.start == 0 => column.gather(rows, default).map(Cow::Owned),
            _ => self.gather(place, rows).map(Cow::Owned),
        }
    }

    fn whole_column(&self, slot: usize) -> Option<&ColumnVector> {
        let place = self.place_of(slot)?;
        let ScannedColumn { unpacked, default, .. } = &self.columns[place];
        let (column, all) = self.only_slice(place).filter(|(column, all)| column.is_cheap_to_slice(all, default))?;
        if let Some(unpacked) = unpacked.get() {
            return Some(unpacked);
        }
        match column.slice(all.clone(), default)? {
            Cow::Borrowed(whole) => Some(whole),
            Cow::Owned(whole) => Some(unpacked.get_or_init(|| whole)),
        }
    }

    /// A program that calls this takes no segments, nor does one that calls the next.
    fn json_member(&self, slot: usize, key: &str, rows: &[u32]) -> Option<ColumnVector> {
        self.pairs.json_member(slot, key, rows)
    }

    fn byte_strings(&self, slot: usize, rows: &[u32]) -> Option<Vec<Option<&[u8]>>> {
        self.pairs.byte_strings(slot, rows)
    }
}
