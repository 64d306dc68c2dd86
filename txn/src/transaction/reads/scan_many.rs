//! Batched reads: many spans in one request for each range, and keys that are read before a statement asks for them.
//!
//! ```text
//!   spans     a  b  c | d  e    f        `|` is the border between two ranges, which are asked at the same time
//!   replies   ██ ██ █ | ██ █░   ░░       the second reply is full within e
//!   pages     a  b  c   d  e+   +        `+`: the page has a `resume`, and its caller asks again if it wants more
//! ```
//! A span that crosses a border, or whose range has moved, is continued in another round. Only the part of a span that a reply
//! covers enters the read set.
//!
//! Invariant: the page of the first span has a pair unless that span is exhausted, so a caller that asks again makes
//! progress.

use super::batch::{BatchOutcome, ReadBatch};
use super::get_many::{MAX_READ_BATCH_BYTES, ValueFetchMode};
use super::large_values::has_large_values;
use super::read::{
    check_bounds, remaining_after_last, remaining_part, returns_all_rows, scanned_part, size_of_pairs,
    unexpected_result_error,
};
use super::read_set::MAX_READ_SET_SPANS;
use super::request::{AnsweredRead, ReadRequest, RequestedLock, ScanPart};
use super::row_cache::MAX_CACHED_ROW_BYTES;
use crate::UsedColumns;
use crate::api::{Blob, ReadResult};
use crate::error::Result;
use crate::transaction::handle::Transaction;
use crate::transaction::options::{Page, Scan};
use quorate_storage::mutation::planted;
use quorate_storage::{Feature, RangeId, Span};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};

/// Maximum spans in one request, which a leaseholder admits under one hold of its mutex.
const SPANS_PER_REQUEST: usize = 1_024;
/// Maximum ranges asked in one round; each may answer with a megabyte.
const RANGES_PER_ROUND: usize = 32;
/// Bytes after which the further pages of a batch stay unread.
const MAX_BATCH_BYTES: usize = 2 * MAX_READ_BATCH_BYTES;

/// Counts the read requests of a transaction.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ReadRequestCount {
    /// Requests to any range.
    pub all: u64,
    /// Requests to ranges that another node leads.
    pub remote: u64,
}

#[derive(Debug, Default)]
pub(in crate::transaction) struct RequestCounter {
    all: AtomicU64,
    remote: AtomicU64,
    /// Whether remote requests are counted separately, which costs a lookup each.
    is_watched: bool,
    /// Whether any read has waited for another node.
    has_remote: AtomicBool,
}

impl Transaction {
    /// The first page of each scan, with one request for each range. All scans use the lock of the first. Any page but
    /// the first may be empty although its span is not exhausted.
    ///
    /// # Errors
    /// As [`Transaction::get`].
    #[crate::boxed]
    pub async fn scan_many(&mut self, scans: &[Scan], columns: &UsedColumns) -> Result<Vec<Page>> {
        self.check_open()?;
        scans.iter().try_for_each(|scan| check_bounds(&scan.span))?;
        self.spill_if_needed().await?;
        self.shrink_read_set();
        let unread = |scan: &Scan| Page { pairs: Vec::new(), resume: non_empty_span(scan.span.clone()) };
        let mut pages: Vec<Page> = scans.iter().map(unread).collect();
        let Some(first) = scans.first() else { return Ok(pages) };
        if first.lock.is_some() {
            self.acquire_postponed_locks().await?;
        }
        // An older leaseholder would fill a whole reply for each span.
        if scans.len() > 1 && returns_all_rows(first.lock) && self.client.version().has(Feature::BatchedReads) {
            let is_wanted = |at: &usize| pages[*at].resume.is_some() && scans[*at].limit != Some(0);
            let mut open: Vec<usize> = (0..scans.len()).filter(is_wanted).collect();
            let mut room = MAX_BATCH_BYTES;
            while !open.is_empty() && room > 0 {
                open = self.scan_round(scans, &open, &mut pages, &mut room, columns).await?;
            }
        }
        if pages.iter().flat_map(|page| &page.pairs).any(|(_, row)| has_large_values(row)) {
            self.attach_to_pages(scans, &mut pages, columns).await?;
        }
        if pages[0].pairs.is_empty()
            && let Some(span) = pages[0].resume.take()
        {
            pages[0] = self.scan_columns(Scan { span, ..*first }, columns).await?;
        }
        Ok(pages)
    }

    /// Reads `spans` as one ascending scan without locks, by a plain call. Returns a page of at most `limit` pairs and the number of spans
    /// that it has begun; its `resume` is the rest of the last of them. The page may end early, even before its first pair.
    ///
    /// It declines with `None` unless the spans ascend and are disjoint, one range of this node has all, and the transaction has written
    /// in none.
    ///
    /// # Errors
    /// As [`Transaction::get`].
    pub fn scan_many_now(
        &mut self,
        spans: &[Span],
        limit: u64,
        columns: &UsedColumns,
    ) -> Result<Option<(Page, usize)>> {
        self.check_open()?;
        let spans = &spans[..spans.len().min(SPANS_PER_REQUEST)];
        let Some((route, leader)) = spans.first().and_then(|span| self.own_leaseholder(&span.start)) else {
            return Ok(None);
        };
        let is_ordinary = spans.iter().all(|span| span.start < span.end && check_bounds(span).is_ok())
            && spans.is_sorted_by(|span, next| span.end <= next.start);
        let meets_own_writes = self.has_writes() && spans.iter().any(|span| self.writes.overlay().may_overlap(span));
        if limit == 0 || !is_ordinary || meets_own_writes || self.needs_spill() {
            return Ok(None);
        }
        let Some(results) = leader.scan_many_now(route.descriptor.generation, &self.meta(), spans, limit) else {
            return Ok(None);
        };
        if results.iter().flat_map(|scanned| &scanned.pairs).any(|(_, row)| has_large_values(row)) {
            return Ok(None);
        }
        self.count_read(&route);
        self.shrink_read_set();

        // Only the parts that were scanned enter the read set.
        let begun = results.len();
        let pairs = Vec::with_capacity(results.iter().map(|scanned| scanned.pairs.len()).sum());
        let mut page = Page { pairs, resume: None };
        let unlocked = Scan::all(Span::new([], []));
        for (span, mut scanned) in spans.iter().zip(results) {
            let covered = scanned.resume.as_ref().map(|resume| scanned_part(span, resume, false));
            self.record_span_read(covered.as_ref().unwrap_or(span), &scanned.pairs, &unlocked, columns);
            page.pairs.append(&mut scanned.pairs);
            page.resume = scanned.resume;
        }
        Ok(Some((page, begun)))
    }

    /// Extends the pages at the indexes `open` from the next range of each; returns those that continue in another
    /// range.
    async fn scan_round(
        &mut self,
        scans: &[Scan],
        open: &[usize],
        pages: &mut [Page],
        room: &mut usize,
        columns: &UsedColumns,
    ) -> Result<Vec<usize>> {
        let lock = scans[0].lock;
        let batch = self.parts_by_range(scans, open, pages).await?;
        let Some(BatchOutcome { answered, unanswered: mut again }) = self.send_batch(batch, 0, MAX_BATCH_BYTES).await?
        else {
            return Ok(open.to_vec());
        };
        if !self.accept_replies(&answered).await? {
            return self.reads.count_rescan().map(|()| open.to_vec());
        }
        self.reads.rescans = 0;
        for AnsweredRead { request, reply } in answered {
            if request.scans.len() != reply.results.len() {
                return Err(unexpected_result_error(None));
            }
            for (part, result) in request.scans.into_iter().zip(reply.results) {
                let ReadResult::Pairs { pairs, resume } = result else {
                    return Err(unexpected_result_error(Some(&result)));
                };
                if *room == 0 && part.at > 0 {
                    break;
                }
                let scan = Scan { span: part.span, lock, ..scans[part.at] };
                let known = pages[part.at].pairs.len();
                if self.extend_page(&mut pages[part.at], &scan, (pairs, resume), part.at, columns)? {
                    again.push(part.at);
                }
                *room = room.saturating_sub(size_of_pairs(&pages[part.at].pairs[known..]));
            }
        }
        again.sort_unstable();
        Ok(again)
    }

    /// The next part of each open scan, as far as a round has room.
    async fn parts_by_range(&self, scans: &[Scan], open: &[usize], pages: &[Page]) -> Result<ReadBatch<'static>> {
        let mut batch = ReadBatch::new();
        for &at in open {
            let (scan, Some(rest)) = (&scans[at], &pages[at].resume) else { continue };
            let route = self.locate_scan(rest, scan.reverse).await?;
            if batch.len() == RANGES_PER_ROUND && !batch.contains_key(&route.descriptor.id) {
                continue;
            }
            let left = scan.limit.map(|limit| usize::try_from(limit).unwrap_or(usize::MAX) - pages[at].pairs.len());
            let Some(part) = self.scan_part(&route, rest, scan.reverse, left.map(|left| (left, 0))) else { continue };
            let request = batch.entry(route.descriptor.id).or_insert_with(|| ReadRequest::new(route, scans[0].lock));
            if request.scans.len() < SPANS_PER_REQUEST {
                request.scans.push(ScanPart { at, ..part });
            }
        }
        Ok(batch)
    }

    /// Adds a range's answer for `part` to the page of the scan at index `at`. Returns whether to continue in the next
    /// range.
    fn extend_page(
        &mut self,
        page: &mut Page,
        part: &Scan,
        (stored, resume): (Vec<(Blob, Blob)>, Option<Span>),
        at: usize,
        columns: &UsedColumns,
    ) -> Result<bool> {
        let covered =
            resume.map_or_else(|| part.span.clone(), |resume| scanned_part(&part.span, &resume, part.reverse));
        if covered.start >= covered.end {
            return Ok(false);
        }
        let Some(rest) = page.resume.take() else { return Ok(false) };
        self.count_locks(stored.iter().map(|(key, _)| &**key), part.lock);
        if !(at > 0 && planted("batch-unnoted")) {
            self.record_span_read(&covered, &stored, part, columns);
        }
        let limit = part.limit.map_or(usize::MAX, |limit| usize::try_from(limit).unwrap_or(usize::MAX));
        let (merged, covered) = self.writes.merge_visible(covered, part.reverse, limit - page.pairs.len(), stored)?;
        page.pairs.extend(merged);
        if page.pairs.len() > limit {
            page.pairs.truncate(limit);
            page.resume = non_empty_span(remaining_after_last(&Scan { span: rest, ..*part }, &page.pairs));
            return Ok(false);
        }
        if !planted("batch-ends-at-border") || covered != part.span {
            page.resume = non_empty_span(remaining_part(rest, &covered, part.reverse));
        }
        // If a span's first range fills the page, the caller decides whether to continue; otherwise a page could be a
        // whole table.
        Ok(page.resume.is_some() && covered == part.span && page.pairs.len() < limit.min(SPANS_PER_REQUEST))
    }

    /// Clears the row cache, and makes room in it for this many extra rows of [`Transaction::read_ahead`].
    pub fn expect_reads(&mut self, rows: usize) {
        self.reads.row_cache.reset_with_capacity(rows);
    }

    /// Reads and locks in one batch the keys that will be asked for one by one; they enter the read set only then. A value
    /// that is too long for the cache comes back empty.
    ///
    /// # Errors
    /// As [`Transaction::get`].
    #[crate::boxed]
    pub async fn read_ahead(&mut self, keys: &[Vec<u8>], lock: RequestedLock) -> Result<Vec<Option<bytes::Bytes>>> {
        self.read_many(keys, lock, &None, false, ValueFetchMode::UpTo(MAX_CACHED_ROW_BYTES)).await
    }

    /// Whether a table scan instead of `keys` lookups adds no conflicts: the transaction does not validate its reads,
    /// or its read set would merge that many keys anyway.
    pub fn may_widen_reads(&self, keys: usize) -> bool {
        !self.tracks_reads() || keys > MAX_READ_SET_SPANS
    }

    /// The counts of read requests so far. Remote ones are counted from the first call on.
    pub fn read_request_counts(&mut self) -> ReadRequestCount {
        self.reads.requests.is_watched = true;
        ReadRequestCount {
            all: self.reads.requests.all.load(Relaxed),
            remote: self.reads.requests.remote.load(Relaxed),
        }
    }

    pub(in crate::transaction) fn count_request(&self, range: RangeId) {
        self.reads.requests.all.fetch_add(1, Relaxed);
        if self.reads.requests.is_watched && !self.client.router().is_local(range) {
            self.reads.requests.remote.fetch_add(1, Relaxed);
        }
    }

    /// Whether any read has waited for another node.
    #[inline]
    pub fn has_asked_other_node(&self) -> bool {
        self.reads.requests.has_remote.load(Relaxed)
    }

    /// Notes that a read waits for a range.
    pub(super) fn note_awaited_range(&self, range: RangeId) {
        if !self.has_asked_other_node() && !self.client.router().is_local(range) {
            self.reads.requests.has_remote.store(true, Relaxed);
        }
    }

    /// Counts a request that a task has sent for the span that begins at `key`.
    pub(super) async fn count_request_at(&self, key: &[u8]) -> Result<()> {
        if self.reads.requests.is_watched {
            self.count_request(self.client.router().locate(key).await?.descriptor.id);
        }
        Ok(())
    }
}

fn non_empty_span(span: Span) -> Option<Span> {
    (span.start < span.end).then_some(span)
}
