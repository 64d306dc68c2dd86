//! Scans: the rows of a table, read through one of its indexes.
//!
//! ```text
//!   point, primary      get                       one request; a plain call in a plan for one key (single.rs)
//!   points              get_part                  one request per range (points.rs)
//!   spans, primary      scan                      page by page; long ones at the leaseholders (pushdown.rs)
//!   many spans          scan_many                 one request per range (spans.rs)
//!   groups              scan, and jump            only the first rows of each (skip.rs)
//!   secondary           scan, then get_part       unless the entry holds all that is needed; plain calls if they can be (fetch.rs)
//!   search              scans, then get_part      the rows that inverted indexes list (inverted.rs)
//!   nearest             cells, then get_part      the rows that a vector index names (nearest.rs, an operator of its own)
//! ```
//! A page and a part are bounded in bytes. The rows of one come out before the next is read. Values that the plan hardly
//! uses are not parsed, or not fetched (program/uses.rs, prefilter.rs). A short result may stay undecoded for the client (undecoded.rs).
//!
//! Locks: a primary scan without residual filter locks in the read itself. Otherwise rows are read first and those that
//! pass the filter are locked and read again, since their newest versions may differ. With SKIP LOCKED, the transaction
//! depends on the rows that it locked, not on those that it looked at.
//!
//! A scan locks only if all its rows come out of the query, and no more than its limit. Otherwise `lock.rs` does.

mod fetch;
mod inverted;
pub(super) mod nearest;
pub(super) mod points;
mod prefilter;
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
use inverted::InvertedSearch;
use pushdown::{EvaluationSite, ScanOutput};
use quorate_net::runtime::box_in_place;
use quorate_planner::plan::fragment::FragmentGrouping;
use quorate_planner::plan::{Expr, IndexSpan, LockSpec, Scan};
use quorate_storage::Span;
use quorate_txn::{CatalogUseKind, LockMode, LockWait, UsedColumns};
use quorate_types::Value;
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
                && self.evaluation.should_push_down(scan, grouping.is_some(), context)
                && let Some(batch) =
                    box_in_place(|| self.evaluation.next(scan, layout, grouping, &mut self.spans, context)).await?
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

/// Whether the filter must see what the statement has done with the rows before.
fn filters_row_by_row(scan: &Scan, context: &Context<'_>) -> bool {
    context.env.calls_row_by_row() && scan.filter.as_ref().is_some_and(Expr::has_effects)
}

async fn passes_filter(scan: &Scan, row: &[Value], context: &mut Context<'_>) -> Result<bool> {
    match &scan.filter {
        Some(filter) => context.holds(filter, row).await,
        None => Ok(true),
    }
}

/// The row in `value`, which was read with the lock of the scan, if it passes the filter.
async fn decode_and_filter_row(
    scan: &Scan,
    layout: &ScanLayout,
    (key, value): (&[u8], &[u8]),
    context: &mut Context<'_>,
) -> Result<Option<Row>> {
    let row = layout.decode_lazily(value)?;
    if !passes_filter(scan, &row, context).await? {
        return Ok(None);
    }
    if hold_row_lock(scan, key, context)? { Ok(Some(layout.parse_lazy_documents(row)?)) } else { Ok(None) }
}

/// Like [`decode_and_filter_row`], of a row that passed the filter before it was locked. A volatile filter is not asked twice about
/// the same row.
async fn refilter_locked_row(
    scan: &Scan,
    layout: &ScanLayout,
    (key, value): (&[u8], &[u8]),
    context: &mut Context<'_>,
) -> Result<Option<Row>> {
    // Any other scan has recorded its first read, so S can have moved only if the row is unchanged.
    let may_differ = scan.skips_locked() && has_snapshot_advanced(context);
    if may_differ || !scan.filter.as_ref().is_some_and(Expr::is_volatile) {
        return decode_and_filter_row(scan, layout, (key, value), context).await;
    }
    hold_row_lock(scan, key, context)?.then(|| layout.decode_row(value)).transpose()
}

/// Holds a row for FOR UPDATE or another row lock. False if a later statement of the transaction has changed it, so
/// that it is left out.
pub(super) fn hold_row_lock(scan: &Scan, key: &[u8], context: &mut Context<'_>) -> Result<bool> {
    let Some(lock @ LockSpec { must_hold: true, .. }) = scan.lock else { return Ok(true) };
    if let Some(snapshot) = context.env.snapshot
        && let Some(position) = context.txn.written_since(key, snapshot)?
        && (context.program.target.is_none() || context.env.nesting.is_inner_write(position))
    {
        return Ok(false);
    }
    context.txn.require_locked_row_valid(key, &lock_protected_columns(scan, lock.mode));
    Ok(true)
}

/// The columns that other transactions may not change while the row is locked in this mode.
fn lock_protected_columns(scan: &Scan, mode: LockMode) -> UsedColumns {
    (mode == LockMode::KeyShare).then(|| scan.table.key_columns().into())
}

/// Whether the next rows are locked: a lock that only prepares a write is up to the transaction.
pub(super) fn locks_rows(scan: &Scan, context: &Context<'_>) -> bool {
    scan.lock.is_some_and(|lock| lock.must_hold || context.txn.should_lock_before_write())
}

/// Whether S has moved since the statement began, so that a row which it has only looked at may have changed.
pub(super) fn has_snapshot_advanced(context: &mut Context<'_>) -> bool {
    context.env.snapshot.map(|it| context.txn.resolve_snapshot(it).read_id()) != Some(context.reader().read_id())
}

/// Takes the next part of `pairs`, and returns the row of each entry in it: decoded or fetched, filtered, locked.
pub(super) async fn entry_rows(
    scan: &Scan,
    layout: &ScanLayout,
    pairs: &mut PageEntries,
    context: &mut Context<'_>,
) -> Result<Vec<Option<Row>>> {
    let mut rows = Vec::with_capacity(pairs.len());
    if let Some(parts) = &layout.covering {
        for (key, suffix) in pairs {
            let row = layout.decode_entry(parts, &key, &suffix)?;
            rows.push(passes_filter(scan, &row, context).await?.then_some(row));
        }
        return Ok(rows);
    }
    if let Some(values) = fetch::fetch_rows_now(scan, layout, pairs, context)? {
        for value in values {
            let row = layout.decode_lazily(&value.ok_or_else(fetch::dangling_entry_error)?)?;
            rows.push(if passes_filter(scan, &row, context).await? {
                Some(layout.parse_lazy_documents(row)?)
            } else {
                None
            });
        }
        return Ok(rows);
    }
    let locks = locks_rows(scan, context);
    let mut stored = stored_pairs(scan, layout, pairs, locks && scan.filter.is_none(), context).await?;
    let is_read_again = locks && scan.filter.is_some();
    if is_read_again {
        let (mut places, mut keys) = (Vec::new(), Vec::new());
        for (place, pair) in stored.iter_mut().enumerate() {
            if let Some((key, value)) = pair.take()
                && passes_filter(scan, &layout.decode_lazily(&value)?, context).await?
            {
                places.push(place);
                keys.push(key.to_vec());
            }
        }
        let values = context.reader().get_many_columns(&keys, lock_request(scan.lock), &layout.used).await?;
        for ((place, key), value) in places.into_iter().zip(keys).zip(values) {
            stored[place] = value.map(|value| (Bytes::from(key), value));
        }
    }
    for pair in stored {
        rows.push(match pair {
            Some((key, value)) if is_read_again => refilter_locked_row(scan, layout, (&key, &value), context).await?,
            Some((key, value)) => decode_and_filter_row(scan, layout, (&key, &value), context).await?,
            None => None,
        });
    }
    Ok(rows)
}

/// The keys and values of the rows that index entries belong to; locked, if they are not in the entries and `locks` says so.
/// Takes the next part of the entries, and returns one slot for each, with `None` for a skipped or dropped row.
async fn stored_pairs(
    scan: &Scan,
    layout: &ScanLayout,
    pairs: &mut PageEntries,
    locks: bool,
    context: &mut Context<'_>,
) -> Result<Vec<Option<(Bytes, Bytes)>>> {
    if layout.is_primary || pairs.len() == 0 {
        return Ok(std::mem::take(pairs).map(Some).collect());
    }
    let keys = pairs.as_slice().iter().map(|(_, entry)| layout.row_key(entry)).collect::<Result<Vec<_>>>()?;
    let is_sifted = !locks && prefilter::should_prefilter(scan, context);
    let mut values = match locks {
        true => context.get_rows(&keys, lock_request(scan.lock), &layout.used).await?,
        false if !is_sifted => points::read_unlocked(scan, &keys, &layout.used, context).await?,
        false if scan.skips_locked() => {
            context.reader().without_large_values().peek_many_partial(&keys, &layout.used).await?
        }
        false => context.reader().without_large_values().get_many_partial(&keys, None, &layout.used).await?,
    };
    if values.contains(&None) && !scan.skips_locked() {
        return Err(fetch::dangling_entry_error());
    }
    if is_sifted && values.iter().flatten().any(|row| prefilter::needs_large_values(layout, row)) {
        box_in_place(|| prefilter::load_part(scan, layout, &keys, &mut values, context)).await?;
    }
    pairs.take(values.len()).for_each(drop);
    Ok(keys.into_iter().zip(values).map(|(key, value)| value.map(|value| (Bytes::from(key), value))).collect())
}

/// Keys of the rows that pass the filter.
async fn keys_passing_filter(
    scan: &Scan,
    layout: &ScanLayout,
    pairs: Vec<(Bytes, Bytes)>,
    context: &mut Context<'_>,
) -> Result<Vec<Vec<u8>>> {
    let mut keys = Vec::new();
    for (key, value) in pairs {
        if passes_filter(scan, &layout.decode_lazily(&value)?, context).await? {
            keys.push(key.to_vec());
        }
    }
    Ok(keys)
}

/// Locks the rows of the next part of `keys`, and no more than `most`; returns those that still pass the filter.
async fn lock_rows(
    scan: &Scan,
    layout: &ScanLayout,
    keys: &mut PendingRowKeys,
    most: usize,
    context: &mut Context<'_>,
) -> Result<Vec<Row>> {
    let next = &keys.as_slice()[..most.min(keys.len())];
    let values = context.reader().get_many_partial(next, lock_request(scan.lock), &layout.used).await?;
    let mut rows = Vec::with_capacity(values.len());
    for (key, value) in keys.take(values.len()).zip(values) {
        let Some(value) = value else { continue };
        rows.extend(refilter_locked_row(scan, layout, (&key, &value), context).await?);
    }
    Ok(rows)
}
