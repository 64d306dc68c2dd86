//! A random sample of the rows of a table, and their number.
//!
//! A table of a few ranges is read in full. In a larger one, the ranges at both ends are read in full, and so is one
//! between them, which gives the rows per byte. From each other range only a run of the first rows is read, weighted by
//! the range's size.
//!
//! The sample is the rows with the least priority: a hash of the key, divided by the number of rows that the row stands for.

use crate::Row;
use crate::cluster::ClusterInfo;
use ahash::RandomState;
use quorate_planner::catalog::Table;
use quorate_sort::IndirectSort;
use quorate_storage::Span;
use quorate_storage::large_value::references;
use quorate_txn::{Scan, Transaction};
use quorate_types::error::Result;
use quorate_types::row::{decode_needed_columns, is_unread};
use quorate_types::{Type, Value, interrupt};
use std::collections::BTreeMap;
use std::sync::Arc;

const SAMPLE_ROWS: usize = 20_000;
/// A larger value is only counted.
const MAX_SAMPLED_VALUE_BYTES: usize = 4 << 10;
/// After reading this many bytes, the sampler looks up the table's ranges instead of reading on.
const MAX_FULL_SCAN_BYTES: u64 = 64 << 20;
/// Rows in the runs of all ranges together, and in the shortest run.
const TOTAL_SAMPLE_RUN_ROWS: u64 = 10 * SAMPLE_ROWS as u64;
const MIN_SAMPLE_RUN_ROWS: u64 = 256;
const ROWS_PER_PAGE: u64 = 4_096;

pub(crate) struct SampledRow {
    /// The row's position among the rows read, which come in key order.
    pub position: u64,
    /// One value for each column of the table; NULL instead of a long value.
    pub values: Row,
    /// The positions and sizes of the long values.
    pub long: Vec<(usize, usize)>,
}

#[derive(Default)]
pub(crate) struct RowSample {
    /// The rows of the table.
    pub rows: f64,
    /// The number and the bytes of the rows that were read.
    pub read: (u64, u64),
    /// By priority and position.
    pub chosen: BTreeMap<(u64, u64), SampledRow>,
    /// A row with a higher priority would not stay in the sample.
    threshold: Option<u64>,
    bytes: usize,
    max_bytes: usize,
}

/// Reads one table that stores rows into the sample of another: itself, or a partitioned table above it.
struct TableSampler<'a> {
    txn: &'a mut Transaction,
    sample: &'a mut RowSample,
    /// The ids of the columns to decode, with their positions in a sampled row and their types.
    columns: Vec<(u32, usize, Type)>,
    /// A sampled row before it is decoded: the values of the columns that a stored row may lack.
    blank: Row,
}

/// Samples `table`, whose rows are those of `leaves`. The chosen rows take at most `max_bytes`.
pub(crate) async fn sample_table(
    txn: &mut Transaction,
    cluster: &dyn ClusterInfo,
    table: &Table,
    leaves: &[Arc<Table>],
    max_bytes: usize,
) -> Result<RowSample> {
    let mut sample = RowSample { max_bytes, ..RowSample::default() };
    for leaf in leaves {
        let places = if leaf.id == table.id {
            (0..leaf.columns.len()).map(Some).collect()
        } else {
            leaf.column_positions_in(table)
        };
        let own = leaf.columns.iter().zip(&places);
        let mut columns: Vec<_> = own.filter_map(|(it, place)| Some((it.id.0, (*place)?, it.ty.clone()))).collect();
        columns.indirect_sort_by_key(|(id, ..)| *id);
        let mut blank = vec![Value::Null; table.columns.len()];
        for (own, value) in leaf.missing_values(0..leaf.columns.len())? {
            if let Some(place) = places[own] {
                blank[place] = value;
            }
        }
        let mut reader = TableSampler { txn: &mut *txn, sample: &mut sample, columns, blank };
        reader.read_table(crate::catalog::rows_span(leaf), cluster).await?;
    }
    Ok(sample)
}

/// Whether the tables together have at least so many rows.
pub(super) async fn has_at_least_rows(txn: &mut Transaction, leaves: &[Arc<Table>], mut rows: u64) -> Result<bool> {
    for leaf in leaves {
        let mut rest = Some(crate::catalog::rows_span(leaf));
        while let Some(span) = rest.filter(|_| rows > 0) {
            let page = txn.without_large_values().scan(sampling_scan(span, rows)).await?;
            (rows, rest) = (rows.saturating_sub(page.pairs.len() as u64), page.resume);
        }
    }
    Ok(rows == 0)
}

fn sampling_scan(span: Span, rows: u64) -> Scan {
    Scan { limit: Some(rows), looks_only: true, ..Scan::all(span) }
}

impl TableSampler<'_> {
    async fn read_table(&mut self, span: Span, cluster: &dyn ClusterInfo) -> Result<()> {
        let (mut rest, until) = (Some(span), self.sample.read.1 + MAX_FULL_SCAN_BYTES);
        while let Some(span) = rest.take_if(|_| self.sample.read.1 < until) {
            let (rows, resume) = self.read(span, ROWS_PER_PAGE, 1.0).await?;
            (self.sample.rows, rest) = (self.sample.rows + rows as f64, resume);
        }
        let Some(rest) = rest else { return Ok(()) };
        let ranges = cluster.ranges(&rest).await?;
        let run = (TOTAL_SAMPLE_RUN_ROWS / ranges.len().max(1) as u64).max(MIN_SAMPLE_RUN_ROWS);
        // The rows and bytes of a range that holds nothing but this index.
        let mut measure: Option<(f64, f64)> = None;
        for range in ranges {
            let Some(span) = range.span.intersect(&rest) else { continue };
            let (is_inside, bytes) = (span == range.span, range.bytes.filter(|bytes| *bytes > 0).map(|it| it as f64));
            let expected = measure.filter(|_| is_inside).map(|(rows, size)| rows * bytes.map_or(1.0, |it| it / size));
            let (rows, resume) = match expected {
                Some(expected) => self.read(span, run, (expected / run as f64).max(1.0)).await?,
                None => self.read(span, u64::MAX, 1.0).await?,
            };
            let rows = rows as f64;
            self.sample.rows += expected.filter(|_| resume.is_some()).map_or(rows, |expected| expected.max(rows));
            if is_inside && rows > 0.0 && measure.is_none() {
                measure = bytes.map(|bytes| (rows, bytes));
            }
        }
        Ok(())
    }

    /// Reads at most `most` rows, each of which stands for `weight` rows. Returns their number and the rest of the
    /// span.
    async fn read(&mut self, span: Span, most: u64, weight: f64) -> Result<(u64, Option<Span>)> {
        let hasher = RandomState::with_seeds(1, 2, 3, 4);
        let (mut rows, mut rest) = (0, Some(span));
        while let Some(span) = rest.take_if(|_| rows < most) {
            let page = self
                .txn
                .with_large_values_up_to(MAX_SAMPLED_VALUE_BYTES)
                .scan(sampling_scan(span, ROWS_PER_PAGE.min(most - rows)))
                .await?;
            for (key, value) in &page.pairs {
                let priority = (hasher.hash_one(key) as f64 / weight) as u64;
                if self.sample.threshold.is_none_or(|threshold| priority < threshold) {
                    self.add_to_sample(priority, value)?;
                }
                self.sample.read = (self.sample.read.0 + 1, self.sample.read.1 + value.len() as u64);
            }
            rows += page.pairs.len() as u64;
            interrupt::spend_and_yield(4 * page.pairs.len()).await?;
            rest = page.resume;
        }
        Ok((rows, rest))
    }

    /// Adds a row to the sample. The references of its long values tell their sizes.
    fn add_to_sample(&mut self, priority: u64, row: &[u8]) -> Result<()> {
        let length = |id| references(row).find(|it| it.column == id).map_or(0, |it| it.length as usize);
        let mut values = self.blank.clone();
        decode_needed_columns(row, &self.columns, &|id| length(id) <= MAX_SAMPLED_VALUE_BYTES, &mut values)?;
        let mut long = Vec::new();
        for (id, place, _) in &self.columns {
            let size = if is_unread(&values[*place]) { length(*id) } else { values[*place].heap_size() };
            if size > MAX_SAMPLED_VALUE_BYTES {
                values[*place] = Value::Null;
                long.push((*place, size));
            }
        }
        self.sample.add(priority, values, long);
        Ok(())
    }
}

impl RowSample {
    fn add(&mut self, priority: u64, values: Row, long: Vec<(usize, usize)>) {
        let size = |values: &Row| values.iter().map(Value::size).sum::<usize>();
        self.bytes += size(&values);
        self.chosen.insert((priority, self.read.0), SampledRow { position: self.read.0, values, long });
        while (self.chosen.len() > SAMPLE_ROWS || self.bytes > self.max_bytes)
            && let Some(((priority, _), row)) = self.chosen.pop_last()
        {
            self.bytes -= size(&row.values);
            self.threshold = Some(priority);
        }
    }
}
