//! Reads the rows of a table for the build of an index, with only the columns that entries are made of.
//!
//! ```text
//!   first page   stored rows; it may well be the whole table
//!   the rest     column batches from the leaseholders; stored rows again where they decline, as at the transaction's own writes
//! ```
//! Invariant: the rows come in key order, and are the same either way.

use crate::Row;
use crate::column::ColumnBatch;
use crate::eval::Env;
use crate::keys::ScanLayout;
use crate::layout::TableLayout;
use crate::pushdown::{ColumnDemand, ColumnProgram, ScanOutputUsage};
use crate::settings::DEFAULT_BATCH_ROWS;
use bytes::Bytes;
use quorate_planner::plan::{self, IndexSpan};
use quorate_storage::{Feature, Span};
use quorate_txn::transaction::{PushdownScan, PushdownScanStep};
use quorate_txn::{Client, Scan, Transaction};
use quorate_types::Value;
use quorate_types::error::Result;
use std::collections::VecDeque;

/// The rows of the first page.
const FIRST_PAGE_ROWS: u64 = 1_024;
/// The rows that are decoded at a time. Their buffers serve the next ones.
const ROWS_PER_STEP: usize = 64;

/// A scan for the build of the index of a [`TableLayout::of_index`].
pub struct IndexRowScan<'l> {
    layout: &'l TableLayout,
    /// The most rows that are still to be read; the scan has no program then.
    left: Option<u64>,
    /// The part of the span that is neither read nor given to the leaseholders.
    rest: Option<Span>,
    is_started: bool,
    /// `None` if the leaseholders cannot send the columns.
    program: Option<ColumnProgram>,
    pieces: Option<PushdownScan>,
    /// Rows that are read and not yet returned, in either form, and the number of those taken from the first batch.
    stored: std::vec::IntoIter<(Bytes, Bytes)>,
    batches: VecDeque<ColumnBatch>,
    taken: usize,
}

impl<'l> IndexRowScan<'l> {
    /// A scan of the rows in `span`. With a limit it only [looks](Scan::looks_only) at the first of them, so that a lock may
    /// still move the snapshot.
    pub fn new(
        client: &Client,
        env: &Env,
        layout: &'l TableLayout,
        span: Span,
        limit: Option<u64>,
    ) -> IndexRowScan<'l> {
        let takes_columns = limit.is_none() && client.version().has(Feature::ColumnScans);
        IndexRowScan {
            layout,
            left: limit,
            rest: Some(span),
            is_started: false,
            program: takes_columns.then(|| column_program(client, env, layout)).flatten(),
            pieces: None,
            stored: Default::default(),
            batches: VecDeque::new(),
            taken: 0,
        }
    }

    /// The part of the span that a scan with a limit has left unread, once it has ended.
    pub fn into_rest(self) -> Option<Span> {
        self.rest
    }

    /// Replaces `rows` by the next ones. Returns false at the end.
    pub async fn next(&mut self, txn: &mut Transaction, rows: &mut Vec<Row>) -> Result<bool> {
        while self.stored.len() == 0 && self.batches.is_empty() {
            if !self.read(txn).await? {
                return Ok(false);
            }
        }
        let Some(batch) = self.batches.front() else {
            let stored = self.stored.by_ref().take(ROWS_PER_STEP);
            *rows = stored.map(|(_, value)| self.layout.decode(&value)).collect::<Result<_>>()?;
            return Ok(true);
        };
        rows.resize_with(ROWS_PER_STEP.min(batch.count - self.taken), Row::new);
        for (row, at) in rows.iter_mut().zip(self.taken..) {
            row.resize_with(self.layout.table.columns.len(), || Value::Null);
            for (column, (_, place, _)) in batch.columns.iter().zip(&self.layout.all_columns) {
                row[*place] = column.value(at).into_owned();
            }
        }
        self.taken += rows.len();
        if self.taken == batch.count {
            self.batches.pop_front();
            self.taken = 0;
        }
        Ok(true)
    }

    /// Reads a page or a piece, which may be empty. Returns false at the end.
    async fn read(&mut self, txn: &mut Transaction) -> Result<bool> {
        if let (Some(pieces), Some(program)) = (&mut self.pieces, &self.program) {
            match txn.next_pushdown_step(pieces, &None).await? {
                PushdownScanStep::Piece { output, .. } => self.batches = program.decode_batches(&output)?.into(),
                PushdownScanStep::Declined(rest) => (self.rest, self.pieces, self.program) = (Some(rest), None, None),
                PushdownScanStep::Done => self.pieces = None,
            }
            return Ok(true);
        }
        let Some(span) = self.rest.take_if(|_| self.left != Some(0)) else { return Ok(false) };
        if let Some(program) = self.program.as_ref().filter(|_| self.is_started) {
            self.pieces = Some(txn.pushdown_scan(span, program.bytes.clone()).await?);
            return Ok(true);
        }
        let limit = if self.program.is_some() { Some(FIRST_PAGE_ROWS) } else { self.left };
        let scan = Scan { limit, looks_only: self.left.is_some(), ..Scan::all(span) };
        let page = txn.with_large_values_of(&self.layout.loaded).scan(scan).await?;
        self.is_started = true;
        self.left = self.left.map(|left| left.saturating_sub(page.pairs.len() as u64));
        self.rest = page.resume;
        self.stored = page.pairs.into_iter();
        Ok(true)
    }
}

/// The program that sends the columns of `layout`, in their order there.
fn column_program(client: &Client, env: &Env, layout: &TableLayout) -> Option<ColumnProgram> {
    let scan = plan::Scan {
        table: layout.table.clone(),
        index: layout.table.primary.id,
        spans: vec![IndexSpan::default()],
        columns: layout.all_columns.iter().map(|(_, place, _)| *place).collect(),
        filter: None,
        reverse: false,
        ordered: true,
        limit: None,
        fetch: false,
        lock: None,
        lock_above: None,
        is_point: false,
        alias: None,
        skip: None,
        search: None,
        nearest: None,
        cost: 0.0,
        table_rows: None,
    };
    let types = Vec::from_iter(layout.all_columns.iter().map(|(.., ty)| ty.clone()));
    let wanted = ScanOutputUsage {
        types: &types,
        needed: &vec![true; types.len()],
        demand: ColumnDemand::Rows,
        key_filters: Vec::new(),
        batch_rows: DEFAULT_BATCH_ROWS,
        version: client.version(),
    };
    ColumnProgram::new(&scan, &ScanLayout::new(&scan).ok()?, wanted, env)
}
