//! A program at the leaseholder: collects pairs and runs into batches, filters them with kernels, and makes the output.
//!
//! A long run of a cached segment is a batch of its own, which borrows the segment's columns. So the cache decides where
//! the batches of an output end, but never which rows they have.

use super::batch::ScanBatch;
use super::columns::{self, PROGRAM_MAGIC, WireColumnProgram};
use super::cutoff::DistanceCutoff;
use super::output::OutputBuilder;
use super::wire::{MAX_PROGRAM_BYTES, PushdownProgram, SlotSource, decode_values, encode_values};
use crate::column::{ColumnBatch, ColumnSource, Kernel, KernelDecoder, KeyFilter, all_rows, type_of};
use crate::settings::{DEFAULT_BATCH_ROWS, MAX_BATCH_ROWS};
use quorate_net::codec;
use quorate_sort::IndirectSort;
use quorate_storage::engine::{Run, RunKinds, Segment};
use quorate_storage::large_value::LargeRow;
use quorate_txn::reduce::{Reducer, Reduction};
use quorate_types::row::to_inline_row;
use std::ops::Range;
use std::sync::Arc;

/// Bytes of pairs after which a batch ends.
const MAX_BATCH_BYTES: usize = 256 << 10;
/// A run of so many cached rows is not mixed with others.
const MIN_UNMIXED_RUN_ROWS: usize = 256;

/// Runs the programs of SQL scans.
#[derive(Clone, Copy, Debug)]
pub struct SqlPushdownEvaluator;

impl SqlPushdownEvaluator {
    /// Whether two outputs of `program` have the same rows, in whatever batches.
    pub fn has_same_rows(program: &[u8], one: &[u8], other: &[u8]) -> bool {
        // Equal values may still differ, in their scale or their padding.
        let encoded_rows = |output| {
            let batches = columns::decode_batches(output).ok()?;
            Some(Vec::from_iter(batches.iter().flat_map(ColumnBatch::to_rows).map(encode_values)))
        };
        let has_batches = program.starts_with(&PROGRAM_MAGIC.to_le_bytes());
        one == other || has_batches && encoded_rows(one).is_some_and(|rows| Some(rows) == encoded_rows(other))
    }
}

impl Reducer for SqlPushdownEvaluator {
    fn begin(&self, program: &[u8]) -> Option<Box<dyn Reduction>> {
        let reduction = if program.starts_with(&PROGRAM_MAGIC.to_le_bytes()) {
            PushdownExecution::of_columns(codec::decode(program, columns::MAX_PROGRAM_BYTES).ok()?)?
        } else {
            PushdownExecution::of_rows(codec::decode(program, MAX_PROGRAM_BYTES).ok()?)?
        };
        Some(Box::new(reduction))
    }
}

struct PushdownExecution {
    /// The ids of the columns that are read or sent.
    needed: Vec<u32>,
    /// The ids of the columns that decide whether a row passes.
    tested: Vec<u32>,
    batch: ScanBatch,
    /// Whether the output is made of the stored pairs.
    sends_pairs: bool,
    /// Bytes of the pairs in the batch.
    bytes: usize,
    batch_rows: usize,
    join_filters: Vec<JoinFilter>,
    cutoff: Option<DistanceCutoff>,
    condition: Kernel,
    output: OutputBuilder,
}

/// The keys of the other side of a join.
struct JoinFilter {
    slot: usize,
    /// The id of the column, if it is an integer of a stored row. Such a row is dropped before it enters a batch.
    integer_column: Option<u32>,
    keys: KeyFilter,
}

impl PushdownExecution {
    fn of_rows(PushdownProgram { source, constants, fragment }: PushdownProgram) -> Option<PushdownExecution> {
        let mut reader = KernelDecoder::new(decode_values(&constants)?);
        let conditions = reader.read_optional_kernel(fragment.filter.as_deref())?.into_iter().collect();
        let tested = column_ids(&source, |slot| reader.slots.contains(&slot));
        let sends_pairs = fragment.grouping.is_none();
        let output = OutputBuilder::of_rows(fragment.grouping, &mut reader)?;
        let needed = column_ids(&source, |slot| sends_pairs || reader.slots.contains(&slot));
        let batch = ScanBatch::new(source, &reader.slots, &[])?;
        let (join_filters, cutoff) = Default::default();
        Some(PushdownExecution {
            needed,
            tested,
            batch,
            sends_pairs,
            bytes: 0,
            batch_rows: DEFAULT_BATCH_ROWS,
            join_filters,
            cutoff,
            condition: Kernel::all_of(conditions),
            output,
        })
    }

    fn of_columns(wire: WireColumnProgram) -> Option<PushdownExecution> {
        let WireColumnProgram { source, defaults, constants, batch_rows, key_filters, conditions, output, .. } = wire;
        if !(1..=MAX_BATCH_ROWS).contains(&batch_rows) || !key_filters.iter().all(|(_, filter)| filter.is_valid()) {
            return None;
        }
        let mut reader = KernelDecoder::new(decode_values(&constants)?);
        let output = OutputBuilder::of_columns(output, batch_rows, &mut reader)?;
        // A condition must see every row, since it may fail, and it spares the distances of those that it drops.
        let cutoff = if conditions.is_empty() { cutoff_of(&output, &source) } else { None };
        let output_slots = std::mem::take(&mut reader.slots);
        let conditions = conditions.iter().map(|condition| reader.read(condition)).collect::<Option<_>>()?;
        let join_filters = join_filters(key_filters, &source);
        reader.slots.extend(join_filters.iter().map(|filter| filter.slot));
        let tested = column_ids(&source, |slot| reader.slots.contains(&slot));
        reader.slots.extend(output_slots);
        let needed = column_ids(&source, |slot| reader.slots.contains(&slot));
        let batch = ScanBatch::new(source, &reader.slots, &decode_values(&defaults)?)?;
        Some(PushdownExecution {
            needed,
            tested,
            batch,
            sends_pairs: false,
            bytes: 0,
            batch_rows,
            join_filters,
            cutoff,
            condition: Kernel::all_of(conditions),
            output,
        })
    }

    /// Seals the batch, and returns the rows of it that pass.
    fn filter_batch(&mut self) -> Option<Vec<u32>> {
        self.batch.finish()?;
        let mut rows = all_rows(self.batch.count());
        for filter in &self.join_filters {
            rows = filter.keys.select(&self.batch, filter.slot, rows)?;
        }
        self.condition.select(&self.batch, &rows)
    }

    fn end_batch(&mut self) -> Option<()> {
        let rows = self.filter_batch()?;
        self.output.add(&self.batch, &rows)?;
        if let Some(cutoff) = &mut self.cutoff {
            cutoff.distance = self.output.cutoff();
        }
        self.batch.clear();
        self.bytes = 0;
        Some(())
    }

    fn end_batch_if_full(&mut self) -> Option<()> {
        if self.batch.count() >= self.batch_rows || self.bytes >= MAX_BATCH_BYTES { self.end_batch() } else { Some(()) }
    }

    /// Whether a join is certain to drop a stored row.
    #[inline(always)]
    fn has_no_match(&self, row: &[u8]) -> bool {
        let excludes = |filter: &JoinFilter| filter.integer_column.is_some_and(|id| filter.keys.excludes(row, id));
        // The first test saves most scans a call for each row.
        !self.join_filters.is_empty() && self.join_filters.iter().any(excludes)
    }

    /// Takes a row that has its large values inline. `stored` is its form in the output, if pairs are sent.
    #[inline(always)]
    fn add_row(&mut self, key: &[u8], row: &[u8], stored: &[u8]) -> Option<()> {
        if self.has_no_match(row) || self.cutoff.as_ref().is_some_and(|cutoff| cutoff.excludes(row)) {
            return Some(());
        }
        self.batch.push_pair(key, row)?;
        self.output.keep_pair(key, stored);
        self.bytes += key.len() + row.len();
        self.end_batch_if_full()
    }

    fn add_segment_rows(&mut self, segment: &Arc<Segment>, mut rows: Range<usize>) -> Option<()> {
        if self.batch.has_many_segments() {
            self.end_batch()?;
            self.batch.forget_segments();
        }
        let place = self.batch.prepare_segment(segment, &rows)?;
        // Rows whose columns the cache would not keep are decoded as pairs, and only as far as they pass the filter.
        if !self.batch.has_columns_of(place) {
            let mut added = Some(());
            segment.visit_rows(rows, &mut |key, row| added = added.and_then(|()| self.add_row(key, row, row))).ok()?;
            return added;
        }
        let is_unmixed = rows.len() >= MIN_UNMIXED_RUN_ROWS;
        if is_unmixed && self.batch.count() > 0 {
            self.end_batch()?;
        }
        // A batch of up to twice the usual rows costs less than cutting the segment's strings in two.
        while !rows.is_empty() {
            let part = rows.start..rows.end.min(rows.start + 2 * self.batch_rows);
            rows.start = part.end;
            self.bytes += part.len() * segment.pair_bytes();
            self.batch.push_segment_rows(place, part);
            if is_unmixed { self.end_batch() } else { self.end_batch_if_full() }?;
        }
        Some(())
    }
}

impl Reduction for PushdownExecution {
    fn needs(&self, column: u32) -> bool {
        self.needed.contains(&column)
    }

    fn rejects(&mut self, key: &[u8], row: LargeRow<'_>) -> Option<bool> {
        if self.has_no_match(row.inline) {
            return Some(true);
        }
        if self.tested.is_empty() || row.references().any(|reference| self.tested.contains(&reference.column)) {
            return Some(false);
        }
        // The inline part is tried as a batch of its own.
        if self.batch.count() > 0 {
            self.end_batch()?;
        }
        self.batch.push_pair(key, row.inline)?;
        let is_rejected = self.filter_batch()?.is_empty();
        self.batch.clear();
        Some(is_rejected)
    }

    fn add(&mut self, key: &[u8], stored: &[u8]) -> Option<()> {
        if LargeRow::parse(stored).is_none() {
            return self.add_row(key, stored, stored);
        }
        self.add_row(key, &to_inline_row(stored, &|id| self.needs(id)).ok()?, stored)
    }

    fn run_kinds(&self) -> RunKinds {
        RunKinds {
            rows: !self.sends_pairs && !self.batch.needs_keys(),
            segments: !self.sends_pairs && self.batch.takes_segments(),
        }
    }

    fn add_run(&mut self, run: &Run<'_>) -> Option<()> {
        match run {
            Run::Pair(key, value) => self.add(key, value),
            Run::Rows { block, rows, .. } => rows.iter().try_for_each(|row| {
                let row = block.get(row.clone())?;
                self.add_row(&[], row, row)
            }),
            Run::Segment(segment, rows) => self.add_segment_rows(segment, rows.clone()),
        }
    }

    fn is_full(&self) -> bool {
        self.output.is_full()
    }

    fn finish(mut self: Box<Self>) -> Option<Vec<u8>> {
        self.end_batch()?;
        self.output.finish()
    }
}

fn column_ids(source: &SlotSource, has_slot: impl Fn(usize) -> bool) -> Vec<u32> {
    let SlotSource::Row(columns) = source else { return Vec::new() };
    columns.iter().filter(|(_, slot, _)| has_slot(*slot)).map(|(id, ..)| *id).collect()
}

fn cutoff_of(output: &OutputBuilder, source: &SlotSource) -> Option<DistanceCutoff> {
    let (SlotSource::Row(columns), (slot, query)) = (source, output.distance_ordering()?) else { return None };
    columns.iter().find(|(_, own, _)| *own == slot).map(|(id, ..)| DistanceCutoff::new(*id, query.clone()))
}

/// Orders the filters by the ids of their columns, since the first columns of a row are found soonest.
fn join_filters(filters: Vec<(u16, KeyFilter)>, source: &SlotSource) -> Vec<JoinFilter> {
    let columns = if let SlotSource::Row(columns) = source { &columns[..] } else { &[] };
    let join_filter = |(slot, keys): (u16, KeyFilter)| {
        let column = columns.iter().find(|(_, own, _)| *own == usize::from(slot));
        let integer_column = column.filter(|(.., ty)| type_of(*ty).is_some_and(|ty| ty.is_integer()));
        JoinFilter { slot: slot.into(), integer_column: integer_column.map(|(id, ..)| *id), keys }
    };
    let mut filters: Vec<JoinFilter> = filters.into_iter().map(join_filter).collect();
    filters.indirect_sort_by_key(|filter| filter.integer_column);
    filters
}
