//! Decides when a scan pushes its filter, and the aggregates above it, down to the leaseholders (`pushdown`).
//!
//! Scans that are expected to be long run in columns (`column`). Other scans push a span down only once it proves long,
//! so a short one costs nothing extra:
//!
//! ```text
//!   aggregate of a whole index   at once, unless it is in a subquery that runs for each row
//!   other aggregates             after the first page
//!   a filter alone               after `PUSHDOWN_THRESHOLD` entries, since the operators above may want only the first rows
//!   the columns for a DELETE     likewise; without a filter, only once it has stopped locking (projected.rs)
//! ```
//! At each own write of the transaction, a page of rows comes between the pieces of the leaseholders.

use super::entries::lock_all_rows;
use super::projected::ProjectedRows;
use super::{ScanOperator, entry_rows, locks_rows};
use crate::Row;
use crate::eval::Context;
use crate::keys::ScanLayout;
use crate::program::{ProgramNode, ProgramOp};
use crate::pushdown;
use crate::settings::DEFAULT_BATCH_ROWS;
use bytes::Bytes;
use quorate_net::runtime::box_in_place;
use quorate_planner::plan::Scan;
use quorate_planner::plan::fragment::FragmentGrouping;
use quorate_storage::Span;
use quorate_txn::transaction::{PushdownScan, PushdownScanStep};
use quorate_types::error::Result;
use quorate_types::interrupt;
use std::collections::VecDeque;

/// Entries of a span after which its filter goes to the leaseholders.
const PUSHDOWN_THRESHOLD: usize = 1_024;

/// The output of a scan to an aggregation.
pub enum ScanOutput {
    Rows(Vec<Row>),
    /// Groups of rows: the key, then count and value of each aggregate.
    Groups(Vec<Row>),
}

/// The next part of a span that was pushed down.
pub enum ScanPiece {
    /// The output of the leaseholders' program.
    Output(Bytes),
    /// The rows that pass the filter, of a page with own writes.
    Rows(Vec<Row>),
    /// The rest of the span, which is left to the gateway.
    Declined(Span),
    Done,
}

/// Where the first span of a scan is evaluated.
pub enum EvaluationSite {
    /// The gateway, which has read so many of its entries.
    Gateway(usize),
    /// The leaseholders.
    Leaseholders {
        /// The rest of the span.
        pieces: Box<PushdownScan>,
        /// Whether they aggregate, too.
        aggregates: bool,
        /// Set if they send columns in place of stored rows.
        projected: Option<Box<ProjectedRows>>,
    },
    /// The gateway, for all spans that are left.
    Declined,
    /// The gateway, for a column scan, which takes a span over when so many of its entries have been read.
    Offering { read: usize, after: usize },
    /// The spans that are left, of which the column scan is to take the first.
    Offered(VecDeque<Span>),
}

impl EvaluationSite {
    /// Counts a page that the gateway has read.
    pub fn count_gateway_page(&mut self, entries: usize, span_goes_on: bool) {
        if let EvaluationSite::Gateway(read) | EvaluationSite::Offering { read, .. } = self {
            *read = if span_goes_on { *read + entries } else { 0 };
        }
    }

    /// Whether the leaseholders are at work, or should be asked now.
    pub fn should_push_down(&self, scan: &Scan, layout: &ScanLayout, is_grouped: bool, context: &Context<'_>) -> bool {
        match self {
            EvaluationSite::Gateway(read) if is_grouped => {
                *read > 0 || (scan.is_full_scan() && context.env.outer.is_empty())
            }
            EvaluationSite::Gateway(0) => false,
            EvaluationSite::Gateway(read) if layout.projection.is_some() => {
                // Small batches are set to try columns on small tables.
                let batch_rows = context.env.settings.derived().column_batch_rows;
                let is_long = *read >= PUSHDOWN_THRESHOLD || (1..DEFAULT_BATCH_ROWS).contains(&batch_rows);
                // Without a filter, one request reads and locks a page.
                is_long && (scan.filter.is_some() || !locks_rows(scan, context))
            }
            EvaluationSite::Gateway(read) => *read >= PUSHDOWN_THRESHOLD,
            EvaluationSite::Leaseholders { .. } => true,
            EvaluationSite::Offering { read, after } => read >= after,
            EvaluationSite::Declined | EvaluationSite::Offered(_) => false,
        }
    }

    /// The next piece of the first of `spans`. On `None`, the gateway continues with the spans left in `spans`.
    pub async fn next(
        &mut self,
        tree: &ProgramNode,
        grouping: Option<FragmentGrouping<'_>>,
        spans: &mut VecDeque<Span>,
        context: &mut Context<'_>,
    ) -> Result<Option<ScanOutput>> {
        let ProgramOp::Scan(scan, layout) = &tree.step else { return Ok(None) };
        if let EvaluationSite::Offering { .. } = self {
            *self = EvaluationSite::Offered(std::mem::take(spans));
        }
        if let (EvaluationSite::Gateway(read), Some(span)) = (&*self, spans.front()) {
            let room = &context.program.plan.room;
            let projected = room.provide(|| ProjectedRows::new(tree, context).map(Box::new));
            let program = room.provide(|| {
                if let Some(projected) = &projected {
                    return Some((projected.program(), false));
                }
                let of = |grouping| {
                    Some((pushdown::build_pushdown_program(scan, layout, grouping, context.env)?, grouping.is_some()))
                };
                of(grouping).or_else(|| if grouping.is_some() && *read >= PUSHDOWN_THRESHOLD { of(None) } else { None })
            });
            if let Some((program, aggregates)) = program {
                let mut pieces = Box::new(context.reader().pushdown_scan(span.clone(), program).await?);
                if aggregates {
                    pieces.expect_full_scan(context.client);
                }
                spans.pop_front();
                *self = EvaluationSite::Leaseholders { pieces, aggregates, projected };
            } else if *read >= PUSHDOWN_THRESHOLD {
                *self = EvaluationSite::Declined;
            }
        }
        let EvaluationSite::Leaseholders { pieces, aggregates, projected } = self else { return Ok(None) };
        if let Some(projected) = projected
            && let Some(rows) = projected.next(scan, layout, context).await?
        {
            return Ok(Some(ScanOutput::Rows(rows)));
        }
        match next_piece(pieces, scan, layout, context).await? {
            ScanPiece::Rows(rows) => return Ok(Some(ScanOutput::Rows(rows))),
            ScanPiece::Output(output) => {
                if let Some(projected) = projected {
                    projected.refill(&output)?;
                    return Ok(Some(ScanOutput::Rows(Vec::new())));
                }
                return Ok(Some(match grouping.filter(|_| *aggregates) {
                    Some(grouping) => ScanOutput::Groups(pushdown::decode_groups(&output, grouping)?),
                    None => ScanOutput::Rows(decode_pushdown_rows(scan, layout, &output, context).await?),
                }));
            }
            ScanPiece::Declined(rest) => {
                spans.push_front(rest);
                *self = EvaluationSite::Declined;
            }
            ScanPiece::Done => *self = EvaluationSite::Gateway(0),
        }
        Ok(None)
    }
}

impl ScanOperator {
    /// Sets where the spans are evaluated from now on. `first` is read before those that are left.
    pub fn set_evaluation_site(&mut self, evaluation: EvaluationSite, first: Option<Span>) {
        if let EvaluationSite::Offered(spans) = std::mem::replace(&mut self.evaluation, evaluation) {
            self.spans = spans;
        }
        first.into_iter().for_each(|span| self.spans.push_front(span));
    }

    /// The long span at which the scan has paused as if it had ended.
    pub fn take_paused_span(&mut self) -> Option<Span> {
        let EvaluationSite::Offered(spans) = &mut self.evaluation else { return None };
        spans.pop_front()
    }
}

/// Takes the next piece of a scan, and counts its entries.
pub async fn next_piece(
    pieces: &mut PushdownScan,
    scan: &Scan,
    layout: &ScanLayout,
    context: &mut Context<'_>,
) -> Result<ScanPiece> {
    let used = if layout.is_primary { &layout.used } else { &None };
    let step = context.reader().next_pushdown_step(pieces, used).await?;
    let piece = match step {
        PushdownScanStep::Piece { output, pairs } => {
            count_entries(scan, pairs as usize, context);
            ScanPiece::Output(output)
        }
        PushdownScanStep::Declined(rest) => {
            let limit = context.env.settings.derived().scan_page_rows as u64;
            let page = context.reader().read_past_own_write(pieces, limit, used).await?;
            match page {
                Some(pairs) => ScanPiece::Rows(box_in_place(|| rows_of_page(scan, layout, pairs, context)).await?),
                None => ScanPiece::Declined(rest),
            }
        }
        PushdownScanStep::Done => ScanPiece::Done,
    };
    let goes_on = matches!(piece, ScanPiece::Output(_) | ScanPiece::Rows(_));
    context.env.facts.job.set_scan_progress(goes_on.then(|| pieces.range_progress()));
    Ok(piece)
}

fn count_entries(scan: &Scan, count: usize, context: &mut Context<'_>) {
    context.env.facts.job.read(count);
    context.env.facts.state.activity.count_scans(scan, 0, count);
    context.count_entries(count);
}

/// The rows of a page that pass the filter. A scan that locks has a filter here, so they are locked after it.
async fn rows_of_page(
    scan: &Scan,
    layout: &ScanLayout,
    pairs: Vec<(Bytes, Bytes)>,
    context: &mut Context<'_>,
) -> Result<Vec<Row>> {
    count_entries(scan, pairs.len(), context);
    interrupt::spend_and_yield(pairs.len()).await?;
    let mut entries = pairs.into_iter();
    let mut rows = Vec::new();
    while entries.len() > 0 {
        rows.extend(entry_rows(scan, layout, &mut entries, context).await?.into_iter().flatten());
    }
    Ok(rows)
}

/// The rows that have passed the filter at a leaseholder. The filter is reapplied only to rows that are reread under a
/// lock.
async fn decode_pushdown_rows(
    scan: &Scan,
    layout: &ScanLayout,
    output: &[u8],
    context: &mut Context<'_>,
) -> Result<Vec<Row>> {
    let pairs = pushdown::decode_pairs(output)?;
    if locks_rows(scan, context) {
        let keys = pairs.iter().map(|(key, _)| key.to_vec()).collect();
        return lock_all_rows(scan, layout, keys, context).await;
    }
    interrupt::spend_and_yield(pairs.len()).await?;
    let decode = |(key, value)| match &layout.covering {
        Some(parts) => layout.decode_entry(parts, key, value),
        None => layout.parse_lazy_documents(layout.decode_lazily(value)?),
    };
    pairs.into_iter().map(decode).collect()
}
