//! Scans: the rows of a table, read through one of its indexes.
//!
//! ```text
//!   point, primary      get                       one request
//!   points              get_many                  one request per range (points.rs)
//!   spans, primary      scan                      page by page; long ones at the leaseholders (reduced.rs)
//!   many spans          scan_many                 one request per range (spans.rs)
//!   groups              scan, and jump            only the first rows of each (skip.rs)
//!   secondary           scan, then get_many       unless the entry holds all that is needed
//!   search              scans, then get_many      the rows that inverted indexes list (inverted.rs)
//!   nearest             cells, then get_many      the rows that a vector index names (nearest.rs, an operator of its own)
//! ```
//! Locks: a primary scan without residual filter locks in the read itself. Otherwise rows are read first and those that
//! pass the filter are locked and read again, since their newest versions may differ. With SKIP LOCKED, the transaction
//! depends on the rows that it locked, not on those that it looked at.
//!
//! A scan locks only if all its rows come out of the query, and no more than its limit. Otherwise `lock.rs` does.

mod inverted;
pub(super) mod nearest;
pub(super) mod points;
pub(super) mod reduced;
mod skip;
mod spans;

use super::lock::on_demand;
use super::{BATCH, some_rows};
use crate::Row;
use crate::catalog::enter_partition;
use crate::eval::{Calls, Context};
use crate::keys::{ScanLayout, elementwise, point_key, scan_spans};
use crate::program::{Step, Tree};
use bytes::Bytes;
use inverted::Matches;
use quorate_net::runtime::boxed;
use quorate_planner::plan::fragment::Grouping;
use quorate_planner::plan::{Expr, IndexSpan, Lock, Scan};
use quorate_storage::Span;
use quorate_txn::{Columns, LockMode, LockWait, Reliance};
use quorate_types::Value;
use quorate_types::budget::Budget;
use quorate_types::error::{Error, Result, SqlState};
use reduced::{Evaluation, ScanOutput};
use spans::{read_spans, with_calls_made};
use std::collections::VecDeque;
use std::sync::Arc;

/// Entries of the first page of a scan without limit; at least doubled from page to page.
const FIRST_PAGE: u64 = 256;
/// Minimum entries of the first page if there is a limit and a row must be fetched for each.
const FIRST_FETCHES: u64 = 16;
/// Entries of later pages at most.
const MAX_PAGE: u64 = 8_192;
/// Bytes of later pages, if their entries are as large as those before.
const MAX_PAGE_BYTES: u64 = 16 << 20;

/// State of a scan.
pub struct ScanOperator {
    tree: Arc<Tree>,
    pub(super) spans: VecDeque<Span>,
    started: bool,
    left: Option<u64>,
    page: u64,
    /// Spans that are read at a time.
    width: usize,
    /// Entries of a page that a filter with effects sees one by one.
    unfiltered: std::vec::IntoIter<(Bytes, Bytes)>,
    /// Keys of rows that passed the filter and are to be locked.
    found: std::vec::IntoIter<Vec<u8>>,
    /// It locks for a caller that may stop after any row.
    is_on_demand: bool,
    returned: u64,
    pub(super) evaluation: Evaluation,
    skipping: skip::Skipping,
    /// The search of inverted indexes, if it narrows the scan.
    matches: Option<Box<Matches>>,
}

/// Converts a plan's lock to that of the transaction layer.
pub fn lock_request(lock: Option<Lock>) -> Option<(LockMode, LockWait)> {
    lock.map(|lock| (lock.mode, lock.wait))
}

impl ScanOperator {
    /// A scan that has not started.
    pub fn new(tree: Arc<Tree>) -> ScanOperator {
        ScanOperator {
            tree,
            spans: VecDeque::new(),
            started: false,
            left: None,
            page: FIRST_PAGE,
            width: BATCH,
            unfiltered: Default::default(),
            found: Vec::new().into_iter(),
            is_on_demand: false,
            returned: 0,
            evaluation: Evaluation::Gateway(0),
            skipping: Default::default(),
            matches: None,
        }
    }

    /// See `Operator::expect`.
    pub fn expect(&mut self, rows: usize) {
        self.page = (rows as u64).clamp(FIRST_FETCHES, FIRST_PAGE);
        self.width = rows.max(1);
    }

    /// See `Operator::is_exhausted`.
    pub fn is_exhausted(&self) -> bool {
        self.started
            && self.spans.is_empty()
            && self.found.len() + self.unfiltered.len() == 0
            && matches!(self.evaluation, Evaluation::Gateway(0))
    }

    /// The next rows.
    pub async fn next(&mut self, context: &mut Context<'_>) -> Result<Option<Vec<Row>>> {
        Ok(self.next_batch(None, context).await?.map(|(ScanOutput::Rows(rows) | ScanOutput::Groups(rows))| rows))
    }

    /// The next rows, or the groups that leaseholders have made of them by `grouping`.
    pub async fn next_batch(
        &mut self,
        grouping: Option<Grouping<'_>>,
        context: &mut Context<'_>,
    ) -> Result<Option<ScanOutput>> {
        let tree = self.tree.clone();
        let Step::Scan(scan, layout) = &tree.step else { return Ok(None) };
        if !self.started {
            self.started = true;
            if let Some(rows) = self.begin(scan, layout, context).await? {
                return Ok(some_rows(rows).map(ScanOutput::Rows));
            }
        }
        while self.left != Some(0) {
            super::give_way().await;
            let mut rows = if self.found.len() > 0 {
                let most = self.at_once().map_or(usize::MAX, |most| most as usize);
                let keys: Vec<_> = self.found.by_ref().take(most).collect();
                lock_rows(scan, layout, &keys, context).await?
            } else if let Some(pair) = self.unfiltered.next() {
                boxed(|| self.rows_of(scan, layout, vec![pair], context)).await?
            } else if let (Some(skip), None) = (&scan.skip, &self.matches) {
                let Some(span) = self.spans.pop_front() else { return Ok(None) };
                boxed(|| self.skipping.read((scan, layout, skip), span, &mut self.spans, context)).await?
            } else if self.matches.is_none()
                && self.evaluation.is_due(scan, grouping.is_some(), context)
                && let Some(batch) =
                    boxed(|| self.evaluation.next(scan, layout, grouping, &mut self.spans, context)).await?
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
    fn at_once(&self) -> Option<u64> {
        self.left.or_else(|| self.is_on_demand.then(|| on_demand(self.returned)))
    }

    /// Works out what to read; answers at once what needs no scan.
    async fn begin(&mut self, scan: &Scan, layout: &ScanLayout, context: &mut Context<'_>) -> Result<Option<Vec<Row>>> {
        if let Some(limit) = &scan.limit {
            self.left = context.env.look(limit, &[])?.as_i64().map(|limit| limit.max(0) as u64);
            if self.left == Some(0) {
                return Ok(None);
            }
            self.width = self.width.min(self.left.map_or(BATCH, |left| left as usize));
        }
        if scan.lock.is_some() && scan.table.partition_of.is_some() {
            boxed(|| enter_partition(context.txn, context.env, &scan.table, Reliance::Lock)).await?;
        }
        self.is_on_demand = context.env.row_by_row && !scan.is_point && scan.lock.is_some_and(|lock| lock.must_hold);
        if let Some(left) = self.left
            && !layout.is_primary
            && layout.covering.is_none()
        {
            self.page = left.clamp(FIRST_FETCHES, FIRST_PAGE);
        }
        let full =
            !scan.spans.is_empty() && scan.spans.iter().all(|span| span.equal.len() == layout.index.columns.len());
        let called = match context.env.nesting.calls {
            Calls::None => None,
            _ => boxed(|| with_calls_made(&scan.spans, context)).await?,
        };
        let spans = elementwise(called.as_ref().unwrap_or(&scan.spans), context.env)?;
        let locks_first = scan.lock.is_some() && self.at_once().is_some() && !scan.is_point;
        if full && layout.is_primary && !locks_first && (scan.is_point || !filters_row_by_row(scan, context)) {
            return self.get_points(scan, layout, &spans, context).await.map(Some);
        }
        self.spans = scan_spans(&layout.index, &spans, scan.reverse, context.env)?.into();
        context.env.facts.state.activity.scanned(scan, self.spans.len(), 0);
        if scan.search.is_some() {
            self.matches = boxed(|| Matches::begin(scan, scan.skips_locked(), context)).await?;
            self.page = self.left.map_or(self.page, |left| left.clamp(FIRST_FETCHES, FIRST_PAGE));
        }
        Ok(None)
    }

    async fn get_points(
        &mut self,
        scan: &Scan,
        layout: &ScanLayout,
        spans: &[IndexSpan],
        context: &mut Context<'_>,
    ) -> Result<Vec<Row>> {
        if let [span] = spans {
            let Some(key) = point_key(&layout.index, span, context.env)? else { return Ok(Vec::new()) };
            if !points::is_plain(scan, context) {
                return boxed(|| points::read_one(scan, layout, key, context)).await;
            }
            let value = context.get_row(&key, lock_request(scan.lock), &layout.used).await?;
            context.count_entries(usize::from(value.is_some()));
            context.env.facts.state.activity.scanned(scan, 1, usize::from(value.is_some()));
            let Some(value) = value else { return Ok(Vec::new()) };
            return Ok(take_row(scan, layout, (&key, &value), context).await?.into_iter().collect());
        }
        let mut keys = Vec::with_capacity(spans.len());
        for span in spans {
            keys.extend(point_key(&layout.index, span, context.env)?);
        }
        keys.sort_unstable();
        keys.dedup();
        if scan.reverse {
            keys.reverse();
        }
        let mut rows = Vec::with_capacity(keys.len());
        let found = points::read_many(scan, layout, &keys, &mut |_, row| rows.push(row), context).await?;
        context.env.facts.state.activity.scanned(scan, keys.len(), found);
        rows.truncate(self.left.map_or(usize::MAX, |left| left as usize));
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
        let limit = match self.at_once() {
            Some(most) if scan.filter.is_none() => most.min(MAX_PAGE),
            _ => self.page,
        };
        let most = context.env.settings.derived().scan_page_rows as u64;
        let (limit, locks) = (limit.min(most), locks_rows(scan, context));
        let lock = lock_request(scan.lock).filter(|_| in_scan && locks);
        let looks_only = lock.is_none() && scan.skips_locked();
        let request = quorate_txn::Scan { span, limit: Some(limit), reverse: scan.reverse, lock, looks_only };
        let used = if layout.is_primary { &layout.used } else { &None };
        // A scan that locks only its first rows must not look ahead.
        let locks_few = scan.lock.is_some() && (self.at_once().is_some() || scan.skips_locked());
        let page = if let Some(matches) = &mut self.matches {
            boxed(|| matches.page(request, used, context)).await?
        } else if self.spans.is_empty() || locks_few {
            context.scan_page(request, used).await?
        } else {
            let is_limited = self.left.is_some() || self.page < FIRST_PAGE;
            let entries = if is_limited { limit } else { MAX_PAGE.min(most) };
            let (request, size) =
                (quorate_txn::Scan { limit: Some(entries), ..request }, (&mut self.width, entries as usize));
            boxed(|| read_spans(request, &mut self.spans, size, used, context)).await?
        };
        context.count_entries(page.pairs.len());
        let bytes: usize = page.pairs.iter().map(|(_, value)| value.len()).sum();
        let fitting = (MAX_PAGE_BYTES * page.pairs.len() as u64).checked_div(bytes as u64).unwrap_or(MAX_PAGE);
        self.page = (self.page * if self.page < FIRST_PAGE { 4 } else { 2 }).min(fitting).clamp(1, MAX_PAGE);
        context.env.facts.job.read(page.pairs.len());
        context.env.facts.state.activity.scanned(scan, 0, page.pairs.len());
        self.evaluation.count(page.pairs.len(), page.resume.is_some());
        if let Some(resume) = page.resume {
            self.spans.push_front(resume);
        }
        if filters_row_by_row(scan, context) {
            self.unfiltered = page.pairs.into_iter();
            return Ok(Vec::new());
        }
        // The filter may call the routine that this scan is in, while the page is held both raw and decoded.
        let _page = if context.env.may_recurse() { Some(Budget::of(2 * bytes)?) } else { None };
        if !locks || scan.filter.is_none() {
            return read_entries(scan, layout, page.pairs, context).await;
        }
        self.rows_of(scan, layout, page.pairs, context).await
    }

    /// The rows of entries that pass the filter. Those that must be locked first go to `found` instead.
    async fn rows_of(
        &mut self,
        scan: &Scan,
        layout: &ScanLayout,
        pairs: Vec<(Bytes, Bytes)>,
        context: &mut Context<'_>,
    ) -> Result<Vec<Row>> {
        if !locks_rows(scan, context) {
            return read_entries(scan, layout, pairs, context).await;
        }
        let rows = stored_pairs(scan, layout, pairs, false, context).await?.into_iter().flatten().collect();
        self.found = passing_keys(scan, layout, rows, context).await?.into_iter();
        Ok(Vec::new())
    }
}

/// Whether the filter must see what the statement has done with the rows before.
fn filters_row_by_row(scan: &Scan, context: &Context<'_>) -> bool {
    context.env.calls_row_by_row() && scan.filter.as_ref().is_some_and(Expr::has_effects)
}

async fn passes(scan: &Scan, row: &[Value], context: &mut Context<'_>) -> Result<bool> {
    match &scan.filter {
        Some(filter) => context.holds(filter, row).await,
        None => Ok(true),
    }
}

/// The row in `value`, which was read with the lock of the scan, if it passes the filter.
async fn take_row(
    scan: &Scan,
    layout: &ScanLayout,
    (key, value): (&[u8], &[u8]),
    context: &mut Context<'_>,
) -> Result<Option<Row>> {
    let row = layout.decode_row(value)?;
    if !passes(scan, &row, context).await? {
        return Ok(None);
    }
    Ok(hold(scan, key, context)?.then_some(row))
}

/// Like [`take_row`], of a row that passed the filter before it was locked. A volatile filter is not asked twice about
/// the same row.
async fn retake_row(
    scan: &Scan,
    layout: &ScanLayout,
    (key, value): (&[u8], &[u8]),
    context: &mut Context<'_>,
) -> Result<Option<Row>> {
    // Any other scan has recorded its first read, so S can have moved only if the row is unchanged.
    let may_differ = scan.skips_locked() && has_moved(context);
    if may_differ || !scan.filter.as_ref().is_some_and(Expr::is_volatile) {
        return take_row(scan, layout, (key, value), context).await;
    }
    hold(scan, key, context)?.then(|| layout.decode_row(value)).transpose()
}

/// Holds a row for FOR UPDATE or another row lock. False if a later statement of the transaction has changed it, so
/// that it is left out.
pub(super) fn hold(scan: &Scan, key: &[u8], context: &mut Context<'_>) -> Result<bool> {
    let Some(lock @ Lock { must_hold: true, .. }) = scan.lock else { return Ok(true) };
    if let Some(snapshot) = context.env.snapshot
        && let Some(position) = context.txn.written_since(key, snapshot)?
        && (context.program.target.is_none() || context.env.nesting.is_inner_write(position))
    {
        return Ok(false);
    }
    context.txn.must_be_held(key, &kept_columns(scan, lock.mode));
    Ok(true)
}

/// The columns that other transactions may not change while the row is locked in this mode.
fn kept_columns(scan: &Scan, mode: LockMode) -> Columns {
    (mode == LockMode::KeyShare).then(|| scan.table.key_columns().into())
}

/// Whether the next rows are locked: a lock that only prepares a write is up to the transaction.
pub(super) fn locks_rows(scan: &Scan, context: &Context<'_>) -> bool {
    scan.lock.is_some_and(|lock| lock.must_hold || context.txn.locks_to_write())
}

/// Whether S has moved since the statement began, so that a row which it has only looked at may have changed.
pub(super) fn has_moved(context: &mut Context<'_>) -> bool {
    context.env.snapshot.map(|it| context.txn.resolved(it).read_id()) != Some(context.reader().read_id())
}

/// Rows of index entries: decoded or fetched, filtered, locked.
pub async fn read_entries(
    scan: &Scan,
    layout: &ScanLayout,
    pairs: Vec<(Bytes, Bytes)>,
    context: &mut Context<'_>,
) -> Result<Vec<Row>> {
    Ok(entry_rows(scan, layout, pairs, context).await?.into_iter().flatten().collect())
}

/// Like [`read_entries`], but returns one slot for each entry.
pub(super) async fn entry_rows(
    scan: &Scan,
    layout: &ScanLayout,
    pairs: Vec<(Bytes, Bytes)>,
    context: &mut Context<'_>,
) -> Result<Vec<Option<Row>>> {
    let mut rows = Vec::with_capacity(pairs.len());
    if let Some(parts) = &layout.covering {
        for (key, suffix) in pairs {
            let row = layout.decode_entry(parts, &key, &suffix)?;
            rows.push(passes(scan, &row, context).await?.then_some(row));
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
                && passes(scan, &layout.decode_row(&value)?, context).await?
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
            Some((key, value)) if is_read_again => retake_row(scan, layout, (&key, &value), context).await?,
            Some((key, value)) => take_row(scan, layout, (&key, &value), context).await?,
            None => None,
        });
    }
    Ok(rows)
}

/// The keys and values of the rows that index entries belong to; locked, if they are not in the entries and `locks` says so.
/// Returns one slot for each entry, with `None` for a skipped row.
async fn stored_pairs(
    scan: &Scan,
    layout: &ScanLayout,
    pairs: Vec<(Bytes, Bytes)>,
    locks: bool,
    context: &mut Context<'_>,
) -> Result<Vec<Option<(Bytes, Bytes)>>> {
    if layout.is_primary || pairs.is_empty() {
        return Ok(pairs.into_iter().map(Some).collect());
    }
    let keys = pairs.iter().map(|(_, entry)| layout.row_key(entry)).collect::<Result<Vec<_>>>()?;
    let values = match locks {
        true => context.get_rows(&keys, lock_request(scan.lock), &layout.used).await?,
        false => points::read_unlocked(scan, &keys, &layout.used, context).await?,
    };
    if values.contains(&None) && !scan.skips_locked() {
        return Err(Error::new(SqlState::DATA_CORRUPTED, "an index entry has no row"));
    }
    Ok(keys.into_iter().zip(values).map(|(key, value)| value.map(|value| (Bytes::from(key), value))).collect())
}

/// Keys of the rows that pass the filter.
async fn passing_keys(
    scan: &Scan,
    layout: &ScanLayout,
    pairs: Vec<(Bytes, Bytes)>,
    context: &mut Context<'_>,
) -> Result<Vec<Vec<u8>>> {
    let mut keys = Vec::new();
    for (key, value) in pairs {
        if passes(scan, &layout.decode_row(&value)?, context).await? {
            keys.push(key.to_vec());
        }
    }
    Ok(keys)
}

/// Locks rows; returns those that still pass the filter.
pub(super) async fn lock_rows(
    scan: &Scan,
    layout: &ScanLayout,
    keys: &[Vec<u8>],
    context: &mut Context<'_>,
) -> Result<Vec<Row>> {
    let values = context.reader().get_many_columns(keys, lock_request(scan.lock), &layout.used).await?;
    let mut rows = Vec::with_capacity(keys.len());
    for (key, value) in keys.iter().zip(values) {
        let Some(value) = value else { continue };
        rows.extend(retake_row(scan, layout, (key, &value), context).await?);
    }
    Ok(rows)
}
