//! Scans: the rows of a table, read through one of its indexes.
//!
//! ```text
//!   point, primary      get_row                 one request; a plain call in a plan for one key (single.rs)
//!   points              get_rows                one request per range (points.rs)
//!   a subquery's point  get_rows                for many outer rows at once (correlated.rs)
//!   spans, primary      scan                    in pages; long ones at the leaseholders (pushdown.rs, projected.rs)
//!   many spans          scan_many               one request per range (spans.rs)
//!   groups              scan, and jump          only the first rows of each (skip.rs)
//!   secondary           scan, then get_rows     unless the entry holds all that is needed; by plain calls in fetch.rs
//!   search              scans, then get_rows    the rows that inverted indexes list (inverted.rs)
//!   nearest             cells, then their rows  the rows that a vector index names (nearest.rs, a separate operator)
//! ```
//! A page and a part are bounded in bytes. The rows of one come out before the next is read. Values that the plan hardly
//! uses are not parsed, or not fetched (program/uses.rs, prefilter.rs). A short result may stay undecoded for the client (undecoded.rs).
//!
//! Locks: a primary scan without residual filter locks in the read itself. Otherwise rows are read first and those that
//! pass the filter are locked and read again (entries.rs). With SKIP LOCKED, the transaction
//! depends on the rows that it locked, not on those that it looked at.
//!
//! A scan locks only if all its rows come out of the query, and no more than its limit. Otherwise `lock.rs` does.

pub(super) mod correlated;
mod entries;
mod fetch;
mod inverted;
pub(super) mod nearest;
pub(super) mod points;
mod prefilter;
mod projected;
pub(super) mod pushdown;
pub(super) mod single;
mod skip;
mod spans;
pub(super) mod undecoded;

use super::lock::lazy_lock_batch_size;
use super::{BATCH_ROWS, non_empty_batch};
use crate::Row;
use crate::catalog::add_partition_dependency;
use crate::eval::Context;
use crate::key_spans::{expand_array_spans, point_key, scan_spans};
use crate::keys::ScanLayout;
use crate::program::{CalledRoutines, ProgramNode, ProgramOp};
use bytes::Bytes;
use entries::{decode_and_filter_row, filters_row_by_row, keys_passing_filter, lock_rows, passes_filter, stored_pairs};
pub(super) use entries::{entry_rows, has_snapshot_advanced, hold_row_lock, locks_rows};
use inverted::InvertedSearch;
use pushdown::{EvaluationSite, ScanOutput};
use quorate_net::runtime::box_in_place;
use quorate_planner::plan::fragment::FragmentGrouping;
use quorate_planner::plan::{IndexSpan, LockSpec, Scan};
use quorate_storage::Span;
use quorate_txn::{CatalogUseKind, LockMode, LockWait};
use quorate_types::budget::ValueBudget;
use quorate_types::error::Result;
use spans::{evaluate_routine_bounds, read_spans};
use std::collections::VecDeque;
use std::sync::Arc;

/// Entries of the first page of a scan without limit; at least doubled from page to page.
const FIRST_PAGE_ENTRIES: u64 = 256;
/// Number of the transaction's writes at which a scan that locks only its first rows ends a page. Each costs a request.
const MAX_PAGE_BREAKS_AT_OWN_WRITES: u8 = 8;
/// Minimum entries of the first page if there is a limit and a row must be fetched for each.
const MIN_FIRST_FETCH_ENTRIES: u64 = 16;
/// Entries of later pages at most.
const MAX_PAGE_ENTRIES: u64 = 8_192;

/// The entries of a page that have yet to become rows.
pub(super) type PageEntries = std::vec::IntoIter<(Bytes, Bytes)>;
/// The keys of rows that have yet to be read.
type PendingRowKeys = std::vec::IntoIter<Vec<u8>>;

/// State of a scan.
pub struct ScanOperator {
    tree: Arc<ProgramNode>,
    pub(super) spans: VecDeque<Span>,
    started: bool,
    left: Option<u64>,
    page: u64,
    /// Spans that are read at a time.
    width: usize,
    entries: PageEntries,
    /// The rest of a list of primary keys.
    points: PendingRowKeys,
    /// Keys of rows that passed the filter and are to be locked.
    found: PendingRowKeys,
    /// It locks for a caller that may stop after any row.
    is_on_demand: bool,
    returned: u64,
    /// Spans that were cut at a write of the transaction.
    cuts: u8,
    pub(super) evaluation: EvaluationSite,
    skipping: skip::SkipScanPosition,
    /// The search of inverted indexes, if it narrows the scan.
    matches: Option<Box<InvertedSearch>>,
    /// The place for a result of one page, if the caller takes that undecoded.
    undecoded: Option<Vec<Bytes>>,
}

/// Converts a plan's lock to that of the transaction layer.
pub fn lock_request(lock: Option<LockSpec>) -> Option<(LockMode, LockWait)> {
    lock.map(|lock| (lock.mode, lock.wait))
}

impl ScanOperator {
    /// A scan that has not started.
    pub fn new(tree: Arc<ProgramNode>) -> ScanOperator {
        ScanOperator {
            tree,
            spans: VecDeque::new(),
            started: false,
            left: None,
            page: FIRST_PAGE_ENTRIES,
            width: BATCH_ROWS,
            entries: PageEntries::default(),
            points: PendingRowKeys::default(),
            found: PendingRowKeys::default(),
            is_on_demand: false,
            returned: 0,
            cuts: 0,
            evaluation: EvaluationSite::Gateway(0),
            skipping: Default::default(),
            matches: None,
            undecoded: None,
        }
    }

    /// See `Operator::set_limit_hint`.
    pub fn set_limit_hint(&mut self, rows: usize) {
        self.page = (rows as u64).clamp(MIN_FIRST_FETCH_ENTRIES, FIRST_PAGE_ENTRIES);
        self.width = rows.max(1);
    }

    /// See `Operator::is_exhausted`.
    pub fn is_exhausted(&self) -> bool {
        self.started
            && self.spans.is_empty()
            && self.found.len() + self.entries.len() + self.points.len() == 0
            && matches!(self.evaluation, EvaluationSite::Gateway(0))
    }

    /// The next rows.
    pub async fn next(&mut self, context: &mut Context<'_>) -> Result<Option<Vec<Row>>> {
        Ok(self.next_batch(None, context).await?.map(|(ScanOutput::Rows(rows) | ScanOutput::Groups(rows))| rows))
    }

    /// The next rows, or the groups that leaseholders have made of them by `grouping`.
    pub async fn next_batch(
        &mut self,
        grouping: Option<FragmentGrouping<'_>>,
        context: &mut Context<'_>,
    ) -> Result<Option<ScanOutput>> {
        let tree = self.tree.clone();
        let ProgramOp::Scan(scan, layout) = &tree.step else { return Ok(None) };
        if !self.started {
            self.started = true;
            if let Some(rows) = self.begin(scan, layout, context).await? {
                return Ok(non_empty_batch(rows).map(ScanOutput::Rows));
            }
        }
        while self.left != Some(0) {
            super::yield_in_simulation().await;
            let mut rows = if self.found.len() > 0 {
                let most = self.lock_batch_limit().map_or(usize::MAX, |most| most as usize);
                lock_rows(scan, layout, &mut self.found, most, context).await?
            } else if self.entries.len() > 0 {
                box_in_place(|| self.take_entries(scan, layout, context)).await?
            } else if self.points.len() > 0 {
                self.read_next_point_keys(scan, layout, context).await?
            } else if let (Some(skip), None) = (&scan.skip, &self.matches) {
                let Some(span) = self.spans.pop_front() else { return Ok(None) };
                self.entries =
                    box_in_place(|| self.skipping.read((scan, layout, skip), span, &mut self.spans, context)).await?;
                continue;
            } else if self.matches.is_none()
                && self.evaluation.should_push_down(scan, layout, grouping.is_some(), context)
                && let Some(batch) =
                    box_in_place(|| self.evaluation.next(&tree, grouping, &mut self.spans, context)).await?
            {
                let ScanOutput::Rows(rows) = batch else { return Ok(Some(batch)) };
                rows
            } else {
                let Some(span) = self.spans.pop_front() else { return Ok(None) };
                self.read_page(scan, layout, span, context).await?
            };
            if let Some(left) = &mut self.left {
                rows.truncate(*left as usize);
                *left -= rows.len() as u64;
            }
            self.returned += rows.len() as u64;
            if !rows.is_empty() {
                return Ok(Some(ScanOutput::Rows(rows)));
            }
        }
        Ok(None)
    }

    /// The most rows that may be locked at once, if not all are wanted.
    fn lock_batch_limit(&self) -> Option<u64> {
        self.left.or_else(|| self.is_on_demand.then(|| lazy_lock_batch_size(self.returned)))
    }

    /// Works out what to read; answers at once what needs no scan.
    async fn begin(&mut self, scan: &Scan, layout: &ScanLayout, context: &mut Context<'_>) -> Result<Option<Vec<Row>>> {
        if let Some(limit) = &scan.limit {
            self.left = context.env.eval_borrowed(limit, &[])?.as_i64().map(|limit| limit.max(0) as u64);
            if self.left == Some(0) {
                return Ok(None);
            }
            self.width = self.width.min(self.left.map_or(BATCH_ROWS, |left| left as usize));
        }
        if scan.lock.is_some()
            && scan.table.partition_of.is_some()
            && !context.program.plan.locked_partitions.contains(&scan.table.id)
            && !context.env.is_cursor_fetch()
        {
            box_in_place(|| {
                add_partition_dependency(context.txn, &context.env.facts.catalog, &scan.table, CatalogUseKind::Lock)
            })
            .await?;
        }
        self.is_on_demand = context.env.row_by_row && !scan.is_point && scan.lock.is_some_and(|lock| lock.must_hold);
        if let Some(left) = self.left
            && !layout.is_primary
            && layout.covering.is_none()
        {
            self.page = left.clamp(MIN_FIRST_FETCH_ENTRIES, FIRST_PAGE_ENTRIES);
        }
        let full =
            !scan.spans.is_empty() && scan.spans.iter().all(|span| span.equal.len() == layout.index.columns.len());
        let called = match context.env.nesting.calls {
            CalledRoutines::None => None,
            _ => box_in_place(|| evaluate_routine_bounds(&scan.spans, context)).await?,
        };
        let spans = expand_array_spans(called.as_ref().unwrap_or(&scan.spans), context.env)?;
        let locks_first = scan.lock.is_some() && self.lock_batch_limit().is_some() && !scan.is_point;
        if full && layout.is_primary && !locks_first && (scan.is_point || !filters_row_by_row(scan, context)) {
            if let [span] = &spans[..] {
                return get_point(scan, layout, span, context).await.map(Some);
            }
            self.points = point_keys(scan, layout, &spans, context)?;
            return Ok(None);
        }
        self.spans = scan_spans(&layout.index, &spans, scan.reverse, context.env)?.into();
        context.env.facts.state.activity.count_scans(scan, self.spans.len(), 0);
        if scan.search.is_some() {
            self.matches = box_in_place(|| InvertedSearch::begin(scan, layout, scan.skips_locked(), context)).await?;
            self.page = self.left.map_or(self.page, |left| left.clamp(MIN_FIRST_FETCH_ENTRIES, FIRST_PAGE_ENTRIES));
        }
        Ok(None)
    }

    /// The rows of the next part of `points`.
    async fn read_next_point_keys(
        &mut self,
        scan: &Scan,
        layout: &ScanLayout,
        context: &mut Context<'_>,
    ) -> Result<Vec<Row>> {
        if self.undecoded.is_some() && self.returned == 0 {
            let values = context.get_rows(self.points.as_slice(), None, &layout.used).await?;
            let keys = self.points.by_ref().take(values.len()).count();
            let stored = Vec::from_iter(values.into_iter().flatten());
            context.count_entries(stored.len());
            context.env.facts.state.activity.count_scans(scan, keys, stored.len());
            return self.keep_or_decode(layout, stored);
        }
        let mut rows = Vec::with_capacity(self.points.len());
        let part =
            points::read_next_keys(scan, layout, self.points.as_slice(), &mut |_, row| rows.push(row), context).await?;
        self.points.by_ref().take(part.keys).for_each(drop);
        context.env.facts.state.activity.count_scans(scan, part.keys, part.stored);
        Ok(rows)
    }

    async fn read_page(
        &mut self,
        scan: &Scan,
        layout: &ScanLayout,
        span: Span,
        context: &mut Context<'_>,
    ) -> Result<Vec<Row>> {
        let in_scan = layout.is_primary && scan.filter.is_none();
        let limit = match self.lock_batch_limit() {
            Some(most) if scan.filter.is_none() => most.min(MAX_PAGE_ENTRIES),
            _ => self.page,
        };
        let most = context.env.settings.derived().scan_page_rows as u64;
        let (limit, locks) = (limit.min(most), locks_rows(scan, context));
        let lock = lock_request(scan.lock).filter(|_| in_scan && locks);
        let locks_first = lock.is_some() && self.lock_batch_limit().is_some();
        let span = if locks_first { self.truncate_span_at_own_write(span, scan.reverse, context)? } else { span };
        let looks_only = lock.is_none() && scan.skips_locked();
        let request = quorate_txn::Scan { span, limit: Some(limit), reverse: scan.reverse, lock, looks_only };
        let used = if layout.is_primary { &layout.used } else { &None };
        // A scan that locks only its first rows must not look ahead.
        let locks_few = scan.lock.is_some() && (self.lock_batch_limit().is_some() || scan.skips_locked());
        let is_single = self.spans.is_empty() || locks_few;
        let mut dropped = 0;
        let page = if let Some(matches) = &mut self.matches {
            box_in_place(|| matches.read_matching_page(request, used, context)).await?
        } else if is_single && layout.is_primary && prefilter::should_prefilter(scan, context) {
            let mut page = context.reader().without_large_values().scan_columns(request, used).await?;
            if page.pairs.iter().any(|(_, row)| prefilter::needs_large_values(layout, row)) {
                dropped = box_in_place(|| prefilter::load_page(scan, layout, &mut page, context)).await?;
            }
            page
        } else if is_single
            && !layout.is_primary
            && self.page <= FIRST_PAGE_ENTRIES
            && context.env.batching.is_none()
            && let Some(page) = context.reader().scan_now(&request, used)?
        {
            page
        } else if is_single {
            context.scan_page(request, used).await?
        } else {
            let is_limited = self.left.is_some() || self.page < FIRST_PAGE_ENTRIES;
            let entries = if is_limited { limit } else { MAX_PAGE_ENTRIES.min(most) };
            let (request, size) =
                (quorate_txn::Scan { limit: Some(entries), ..request }, (&mut self.width, entries as usize));
            box_in_place(|| read_spans(request, &mut self.spans, size, used, context)).await?
        };
        let count = page.pairs.len() + dropped;
        context.count_entries(count);
        self.page = (self.page * if self.page < FIRST_PAGE_ENTRIES { 4 } else { 2 }).min(MAX_PAGE_ENTRIES);
        context.env.facts.job.read(count);
        context.env.facts.state.activity.count_scans(scan, 0, count);
        self.evaluation.count_gateway_page(count, page.resume.is_some());
        if let Some(resume) = page.resume {
            self.spans.push_front(resume);
        }
        if let Some(parts) = &layout.key_only
            && self.matches.as_ref().is_some_and(|matches| matches.reads_no_rows)
        {
            return page.pairs.iter().map(|(key, _)| layout.decode_entry(parts, key, &[])).collect();
        }
        self.entries = page.pairs.into_iter();
        if self.undecoded.is_some()
            && self.returned == 0
            && let Some(stored) = fetch::stored_rows(scan, layout, &mut self.entries, context)?
        {
            return self.keep_or_decode(layout, stored);
        }
        self.take_entries(scan, layout, context).await
    }

    /// Cuts `span` after the transaction's first write in it, and leaves the rest for the next page. A range counts its limit in
    /// stored rows, so beyond that write it might lock some that the scan does not return.
    fn truncate_span_at_own_write(&mut self, span: Span, reverse: bool, context: &Context<'_>) -> Result<Span> {
        if self.cuts == MAX_PAGE_BREAKS_AT_OWN_WRITES {
            return Ok(span);
        }
        let Some(key) = context.txn.first_written_key(&span, reverse)? else { return Ok(span) };
        let border = if reverse { key } else { Span::point(&key).end };
        let (low, high) = (Span::new(span.start, border.clone()), Span::new(border, span.end));
        let (first, rest) = if reverse { (high, low) } else { (low, high) };
        if rest.start < rest.end {
            self.spans.push_front(rest);
            self.cuts += 1;
        }
        Ok(first)
    }

    /// The rows of the next part of `entries` that pass the filter. Those that must be locked first go to `found` instead.
    async fn take_entries(&mut self, scan: &Scan, layout: &ScanLayout, context: &mut Context<'_>) -> Result<Vec<Row>> {
        let mut single;
        let entries = if filters_row_by_row(scan, context) {
            single = Vec::from_iter(self.entries.next()).into_iter();
            &mut single
        } else {
            &mut self.entries
        };
        // The filter may call the routine that this scan is in, while the page is held both raw and decoded.
        let bytes = || entries.as_slice().iter().map(|(_, value)| value.len()).sum::<usize>();
        let _page = if context.env.may_recurse() { Some(ValueBudget::of(2 * bytes())?) } else { None };
        if layout.is_primary && scan.filter.is_none() && scan.lock.is_none() {
            // Nothing here can wait, so the rows need no future each.
            let mut rows = Vec::with_capacity(entries.len());
            for (_, value) in std::mem::take(entries) {
                rows.push(layout.parse_lazy_documents(layout.decode_lazily(&value)?)?);
            }
            return Ok(rows);
        }
        if !locks_rows(scan, context) || scan.filter.is_none() {
            #[expect(clippy::filter_map_identity, reason = "unlike `flatten`, it collects in place")]
            let rows = entry_rows(scan, layout, entries, context).await?.into_iter().filter_map(|row| row).collect();
            return Ok(rows);
        }
        let rows = stored_pairs(scan, layout, entries, false, context).await?.into_iter().flatten().collect();
        self.found = keys_passing_filter(scan, layout, rows, context).await?.into_iter();
        Ok(Vec::new())
    }
}

/// The row with one primary key.
async fn get_point(scan: &Scan, layout: &ScanLayout, span: &IndexSpan, context: &mut Context<'_>) -> Result<Vec<Row>> {
    let Some(key) = point_key(&layout.index, span, context.env)? else { return Ok(Vec::new()) };
    if !points::needs_only_one_read(scan, context) {
        return box_in_place(|| points::read_one(scan, layout, key, context)).await;
    }
    let value = context.get_row(&key, lock_request(scan.lock), &layout.used).await?;
    context.count_entries(usize::from(value.is_some()));
    context.env.facts.state.activity.count_scans(scan, 1, usize::from(value.is_some()));
    let Some(value) = value else { return Ok(Vec::new()) };
    Ok(decode_and_filter_row(scan, layout, (&key, &value), context).await?.into_iter().collect())
}

/// The distinct primary keys of `spans`, in the order of the scan.
fn point_keys(scan: &Scan, layout: &ScanLayout, spans: &[IndexSpan], context: &Context<'_>) -> Result<PendingRowKeys> {
    let mut keys = Vec::with_capacity(spans.len());
    for span in spans {
        keys.extend(point_key(&layout.index, span, context.env)?);
    }
    keys.sort_unstable();
    keys.dedup();
    if scan.reverse {
        keys.reverse();
    }
    Ok(keys.into_iter())
}
