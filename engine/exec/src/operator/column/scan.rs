//! A scan in columns. The row operator works out the spans and reads the first page of each. The rest of a long span goes to the
//! leaseholders; where they decline, the row operator reads on, and finds the error if there is one.

use super::{Chunk, batch_rows};
use crate::Row;
use crate::column::compiled_expr::CompiledExpr;
use crate::column::{ColumnBatch, KeyFilter, all_rows};
use crate::eval::Context;
use crate::keys::ScanLayout;
use crate::operator::{EvaluationSite, ScanOperator, ScanPiece, next_piece};
use crate::program::{ProgramNode, ProgramOp};
use crate::pushdown::{ColumnDemand, ColumnProgram, ScanOutputUsage, conjuncts};
use crate::settings::DEFAULT_BATCH_ROWS;
use quorate_net::runtime::box_in_place;
use quorate_planner::plan::Scan;
use quorate_storage::Span;
use quorate_txn::transaction::PushdownScan;
use quorate_types::error::Result;
use std::collections::VecDeque;
use std::sync::Arc;

/// State of a scan.
pub(super) struct ColumnScan {
    rows: ScanOperator,
    is_started: bool,
    /// Whether all rows are wanted.
    is_wanted_whole: bool,
    /// Entries of a span that the row operator reads.
    first_entries: usize,
    key_filters: Vec<(usize, KeyFilter)>,
    /// Made when the first long span is met.
    program: Option<ColumnProgram>,
    /// The conditions that the program leaves to the gateway, by their positions in the filter.
    residual: Vec<(usize, CompiledExpr)>,
    pieces: Option<PushdownScan>,
    /// The batches of the last piece.
    ready: VecDeque<ColumnBatch>,
}

impl ColumnScan {
    pub(super) fn new(tree: &Arc<ProgramNode>) -> ColumnScan {
        ColumnScan {
            rows: ScanOperator::new(tree.clone()),
            is_started: false,
            is_wanted_whole: true,
            first_entries: 1,
            key_filters: Vec::new(),
            program: None,
            residual: Vec::new(),
            pieces: None,
            ready: VecDeque::new(),
        }
    }

    /// Only the first rows may be wanted, so the span goes to the leaseholders only once they prove hard to find.
    pub(super) fn set_limit_hint(&mut self, rows: usize) {
        self.rows.set_limit_hint(rows);
        (self.first_entries, self.is_wanted_whole) = (DEFAULT_BATCH_ROWS, false);
    }

    pub(super) fn push_key_filter(&mut self, slot: usize, filter: KeyFilter) {
        self.key_filters.push((slot, filter));
    }

    /// Sends a scan of a whole index to its leaseholders before its turn has come. Each further call starts more ranges, if it can.
    pub(super) async fn start_prefetch(
        &mut self,
        tree: &ProgramNode,
        needed: &[bool],
        demand: ColumnDemand<'_>,
        context: &mut Context<'_>,
    ) -> Result<()> {
        let ProgramOp::Scan(scan, _) = &tree.step else { return Ok(()) };
        // Between regions, the first page of rows may come from a replica nearby.
        let is_for_leaders = matches!(demand, ColumnDemand::Groups(_)) || !context.client.is_geo_distributed();
        if scan.is_full_scan() && is_for_leaders && !std::mem::replace(&mut self.is_started, true) {
            self.first_entries = 0;
            self.rows.set_evaluation_site(EvaluationSite::Offering { read: 0, after: 0 }, None);
            let rows = box_in_place(|| self.rows.next(context)).await?;
            assert!(rows.is_none(), "a whole index is offered before any row is read");
            if let Some(span) = self.rows.take_paused_span() {
                self.send(tree, needed, demand, span, context).await?;
            }
        }
        if let Some(pieces) = &mut self.pieces {
            context.reader().start_pushdown_scan(pieces);
        }
        Ok(())
    }

    pub(super) async fn next(
        &mut self,
        tree: &ProgramNode,
        needed: &[bool],
        demand: ColumnDemand<'_>,
        context: &mut Context<'_>,
    ) -> Result<Option<Chunk>> {
        let ProgramOp::Scan(scan, layout) = &tree.step else { return Ok(None) };
        if !std::mem::replace(&mut self.is_started, true) {
            let is_reduced_whole =
                matches!(demand, ColumnDemand::Groups(_)) && scan.is_full_scan() && context.env.outer.is_empty();
            // Small batches are set to try columns on small tables.
            if is_reduced_whole || batch_rows(context) < DEFAULT_BATCH_ROWS {
                self.first_entries = 0;
            }
            self.rows.set_evaluation_site(EvaluationSite::Offering { read: 0, after: self.first_entries }, None);
        }
        loop {
            if let Some(batch) = self.ready.pop_front() {
                if self.program.as_ref().is_some_and(|program| program.is_grouped) {
                    return Ok(Some(Chunk::Groups(batch)));
                }
                let rows = self.filter_batch(scan, &batch, context).await?;
                if let Some(batch) = batch.select(needed, &rows) {
                    return Ok(Some(Chunk::Columns(batch)));
                }
            } else if self.pieces.is_some() {
                let rows = self.take_piece(scan, layout, context).await?;
                if !rows.is_empty() {
                    return Ok(Some(Chunk::Rows(rows)));
                }
            } else if let Some(rows) = box_in_place(|| self.rows.next(context)).await? {
                return Ok(Some(Chunk::Rows(rows)));
            } else if let Some(span) = self.rows.take_paused_span() {
                self.send(tree, needed, demand, span, context).await?;
            } else {
                return Ok(None);
            }
        }
    }

    /// Asks the leaseholders for `span`, or gives it back.
    async fn send(
        &mut self,
        tree: &ProgramNode,
        needed: &[bool],
        demand: ColumnDemand<'_>,
        span: Span,
        context: &mut Context<'_>,
    ) -> Result<()> {
        let ProgramOp::Scan(scan, layout) = &tree.step else { return Ok(()) };
        if self.program.is_none() {
            let key_filters = std::mem::take(&mut self.key_filters);
            let (batch_rows, version) = (batch_rows(context), context.client.version());
            let wanted = ScanOutputUsage { types: &tree.types, needed, demand, key_filters, batch_rows, version };
            self.program = context.program.plan.room.provide(|| ColumnProgram::new(scan, layout, wanted, context.env));
            let places = self.program.iter().flat_map(|program| &program.residual);
            self.residual =
                places.map(|place| (*place, CompiledExpr::new(&conjuncts(scan)[*place], context))).collect();
        }
        match &self.program {
            Some(program) => {
                context.set_explain_detail(tree, "Leaseholders Ran", &program.summary);
                let pieces = self.pieces.insert(context.reader().pushdown_scan(span, program.bytes.clone()).await?);
                if self.is_wanted_whole {
                    pieces.expect_full_scan(context.client);
                }
            }
            None => self.rows.set_evaluation_site(EvaluationSite::Gateway(0), Some(span)),
        }
        Ok(())
    }

    /// Puts the batches of the next piece into `ready`, or returns the rows of a page with own writes.
    async fn take_piece(&mut self, scan: &Scan, layout: &ScanLayout, context: &mut Context<'_>) -> Result<Vec<Row>> {
        let (Some(pieces), Some(program)) = (&mut self.pieces, &self.program) else { return Ok(Vec::new()) };
        match next_piece(pieces, scan, layout, context).await? {
            ScanPiece::Output(output) => {
                self.ready = program.decode_batches(&output)?.into();
                return Ok(Vec::new());
            }
            ScanPiece::Rows(rows) => return Ok(rows),
            ScanPiece::Declined(rest) => self.rows.set_evaluation_site(EvaluationSite::Declined, Some(rest)),
            ScanPiece::Done => {
                self.rows.set_evaluation_site(EvaluationSite::Offering { read: 0, after: self.first_entries }, None)
            }
        }
        self.pieces = None;
        Ok(Vec::new())
    }

    async fn filter_batch(&mut self, scan: &Scan, batch: &ColumnBatch, context: &mut Context<'_>) -> Result<Vec<u32>> {
        let mut rows = all_rows(batch.count);
        for (place, formula) in &self.residual {
            rows = formula.select(&conjuncts(scan)[*place], batch, &rows, context).await?;
        }
        Ok(rows)
    }
}
