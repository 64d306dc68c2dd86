//! A program at the leaseholder: collects pairs into batches, filters them with kernels, and makes the output.
//!
//! A batch ends by the number and the size of its pairs alone, so the output does not depend on how the pairs arrive.

use super::columns::{self, PROGRAM_MAGIC, WireColumnProgram};
use super::cutoff::DistanceCutoff;
use super::output::OutputBuilder;
use super::wire::{MAX_PROGRAM_BYTES, PushdownProgram, SlotSource, decode_values};
use crate::column::{ColumnSource, Kernel, KernelDecoder, KeyFilter, KeyValueBatch, StoredColumn, all_rows, type_of};
use crate::keys::KeyPart;
use crate::settings::{DEFAULT_BATCH_ROWS, MAX_BATCH_ROWS};
use quorate_net::codec;
use quorate_sort::IndirectSort;
use quorate_storage::large_value::LargeRow;
use quorate_txn::reduce::{Reducer, Reduction};
use quorate_types::Value;
use quorate_types::row::to_inline_row;
use std::collections::BTreeSet;

/// Bytes of pairs after which a batch ends.
const MAX_BATCH_BYTES: usize = 256 << 10;

/// Runs the programs of SQL scans.
#[derive(Clone, Copy, Debug)]
pub struct SqlPushdownEvaluator;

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
    pairs: KeyValueBatch,
    /// Bytes of the pairs in the batch.
    bytes: usize,
    batch_rows: usize,
    /// Key filters by column id, which drop a row before it enters a batch; and the others, by slot.
    row_filters: Vec<(u32, KeyFilter)>,
    key_filters: Vec<(u16, KeyFilter)>,
    cutoff: Option<DistanceCutoff>,
    conditions: Vec<Kernel>,
    output: OutputBuilder,
}

impl PushdownExecution {
    fn of_rows(PushdownProgram { source, constants, fragment }: PushdownProgram) -> Option<PushdownExecution> {
        let mut reader = KernelDecoder::new(decode_values(&constants)?);
        let conditions = reader.read_optional_kernel(fragment.filter.as_deref())?.into_iter().collect();
        let tested = column_ids(&source, |slot| reader.slots.contains(&slot));
        let sends_pairs = fragment.grouping.is_none();
        let output = OutputBuilder::of_rows(fragment.grouping, &mut reader)?;
        let needed = column_ids(&source, |slot| sends_pairs || reader.slots.contains(&slot));
        let pairs = empty_key_value_batch(source, &reader.slots, &[])?;
        let (row_filters, key_filters, cutoff) = Default::default();
        Some(PushdownExecution {
            needed,
            tested,
            pairs,
            bytes: 0,
            batch_rows: DEFAULT_BATCH_ROWS,
            row_filters,
            key_filters,
            cutoff,
            conditions,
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
        let (row_filters, key_filters) = partition_key_filters(key_filters, &source);
        reader.slots.extend(key_filters.iter().map(|(slot, _)| usize::from(*slot)));
        let tested = column_ids(&source, |slot| reader.slots.contains(&slot));
        reader.slots.extend(output_slots);
        let needed = column_ids(&source, |slot| reader.slots.contains(&slot));
        let pairs = empty_key_value_batch(source, &reader.slots, &decode_values(&defaults)?)?;
        Some(PushdownExecution {
            needed,
            tested,
            pairs,
            bytes: 0,
            batch_rows,
            row_filters,
            key_filters,
            cutoff,
            conditions,
            output,
        })
    }

    /// Seals the batch, and returns the rows of it that pass.
    fn filter_batch(&mut self) -> Option<Vec<u32>> {
        self.pairs.finish_batch()?;
        let mut rows = all_rows(self.pairs.count());
        for (slot, filter) in &self.key_filters {
            rows = filter.select(&self.pairs, usize::from(*slot), rows)?;
        }
        for condition in &self.conditions {
            rows = condition.select(&self.pairs, &rows)?;
        }
        Some(rows)
    }

    fn end_batch(&mut self) -> Option<()> {
        let rows = self.filter_batch()?;
        self.output.add(&self.pairs, &rows)?;
        if let Some(cutoff) = &mut self.cutoff {
            cutoff.distance = self.output.cutoff();
        }
        self.pairs.clear();
        self.bytes = 0;
        Some(())
    }
}

impl Reduction for PushdownExecution {
    fn needs(&self, column: u32) -> bool {
        self.needed.contains(&column)
    }

    fn rejects(&mut self, key: &[u8], row: LargeRow<'_>) -> Option<bool> {
        if self.row_filters.iter().any(|(id, filter)| filter.excludes(row.inline, *id)) {
            return Some(true);
        }
        if self.tested.is_empty() || row.references().any(|reference| self.tested.contains(&reference.column)) {
            return Some(false);
        }
        // The inline part is tried as a batch of its own.
        if self.pairs.count() > 0 {
            self.end_batch()?;
        }
        self.pairs.push(key, row.inline)?;
        let is_rejected = self.filter_batch()?.is_empty();
        self.pairs.clear();
        Some(is_rejected)
    }

    fn add(&mut self, key: &[u8], stored: &[u8]) -> Option<()> {
        let plain;
        let mut value = stored;
        if LargeRow::parse(stored).is_some() {
            plain = to_inline_row(stored, &|id| self.needs(id)).ok()?;
            value = &plain;
        }
        if self.row_filters.iter().any(|(id, filter)| filter.excludes(value, *id))
            || self.cutoff.as_ref().is_some_and(|cutoff| cutoff.excludes(value))
        {
            return Some(());
        }
        self.pairs.push(key, value)?;
        self.output.keep_pair(key, stored);
        self.bytes += key.len() + value.len();
        if self.pairs.count() >= self.batch_rows || self.bytes >= MAX_BATCH_BYTES { self.end_batch() } else { Some(()) }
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

/// The filters on integer columns of rows, by ascending id since the first columns are found soonest, and the others.
fn partition_key_filters(
    filters: Vec<(u16, KeyFilter)>,
    source: &SlotSource,
) -> (Vec<(u32, KeyFilter)>, Vec<(u16, KeyFilter)>) {
    let SlotSource::Row(columns) = source else { return (Vec::new(), filters) };
    let (mut of_rows, mut others) = (Vec::new(), Vec::new());
    for (slot, filter) in filters {
        let column = columns.iter().find(|(_, own, _)| *own == usize::from(slot));
        match column.filter(|(.., ty)| type_of(*ty).is_some_and(|ty| ty.is_integer())) {
            Some((id, ..)) => of_rows.push((*id, filter)),
            None => others.push((slot, filter)),
        }
    }
    of_rows.indirect_sort_by_key(|(id, _)| *id);
    (of_rows, others)
}

/// An empty batch of a [`SlotSource`], narrowed to the slots that are read.
fn empty_key_value_batch(source: SlotSource, slots: &BTreeSet<usize>, defaults: &[Value]) -> Option<KeyValueBatch> {
    Some(match source {
        SlotSource::Row(columns) => {
            let read = columns.into_iter().filter(|(_, slot, _)| slots.contains(slot)).map(|(id, slot, ty)| {
                Some(StoredColumn {
                    id,
                    slot,
                    ty: type_of(ty)?,
                    default: defaults.get(slot).cloned().unwrap_or_default(),
                })
            });
            KeyValueBatch::of_rows(read.collect::<Option<_>>()?)
        }
        SlotSource::Entry(in_key, parts) => {
            let parts = parts.into_iter().map(|(ty, descending, slot)| {
                Some(KeyPart { ty: type_of(ty)?, descending, slot: slot.filter(|slot| slots.contains(slot)) })
            });
            let mut parts: Vec<KeyPart> = parts.collect::<Option<_>>()?;
            parts.truncate(parts.iter().rposition(|part| part.slot.is_some()).map_or(0, |last| last + 1));
            KeyValueBatch::of_entries(in_key, parts, slots.last().map_or(0, |last| last + 1))
        }
    })
}
