//! The gateway's side of a reduced scan ([`crate::reduce`]).
//!
//! ```text
//!   ranges     r1        r2        r3        r4        r5 ...
//!              running   running   running   running   waiting     each a task, which asks for piece after piece
//!              ▲ pieces are taken from the first; the others run ahead by `MAX_BUFFERED_OUTPUT_BYTES`, the second by more
//! ```
//! A range of which this node has a replica is cut into parts by the engine's samples, so that one range keeps several
//! processors busy. The parts begin small, since the statement may want only its first rows. Beside the first part, a scan runs
//! further ones only with permits, of which the node has one for each processor.
//!
//! If the whole scan is wanted, waiting ranges that other nodes lead start early, as far as those have slots free (`router/scan_slots.rs`).
//!
//! The leaseholders do not know the transaction's own writes, so a part is reduced only up to the first one. From there the
//! gateway reads a page plainly, and the rest of the part starts anew. Later parts run ahead meanwhile.
//!
//! ```text
//!   own writes                 w  w                          w
//!   a part       ├── reduced ──┼── page ──┼──── reduced ─────┼── page ──┼─ reduced ─┤
//! ```
//! A page takes in all the writes that it passes, and pages grow while little lies between them. So dense writes cost no more
//! than a plain scan.
//!
//! A piece enters the read set when it is taken, so pieces that ran ahead and are dropped leave nothing but a read timestamp.

use super::reduce_task::{MAX_BUFFERED_OUTPUT_BYTES, PushdownOutput, RangePushdownTask};
use crate::UsedColumns;
use crate::admission::{WaitReason, with_wait_reason};
use crate::api::{Blob, TxnMeta};
use crate::error::Result;
use crate::participant::LONG_WORK_THRESHOLD;
use crate::router::Router;
use crate::transaction::client::Client;
use crate::transaction::handle::Transaction;
use crate::transaction::options::{Page, Scan};
use bytes::Bytes;
use quorate_storage::mutation::planted;
use quorate_storage::{Feature, NodeId, Span};
use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::mpsc::{UnboundedReceiver, unbounded_channel};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// The number of ranges that work for a scan at a time, besides those that start early.
const MAX_CONCURRENT_SCAN_RANGES: usize = 4;
/// The number of waiting ranges among which some may start early.
const EARLY_START_WINDOW_RANGES: usize = 256;
/// Maximum number of parts that run, or whose outputs wait to be taken.
const MAX_CONCURRENT_PARTS: usize = 8;
/// The second range may run further ahead by the bytes taken from the first, up to this, so a long scan keeps two CPUs
/// busy.
const MAX_EXTRA_PREFETCH_BYTES: usize = 16 << 20;
/// Stored bytes of the first part of a scan; each further part has twice as many, up to the second number.
const FIRST_AND_MAX_PART_BYTES: (u64, u64) = (512 << 10, 4 << 20);
/// The parts of a scan that begin in place. All further ones are [long work](quorate_net::long_work) from their start.
const PARTS_BEFORE_LONG_WORK: usize = MAX_CONCURRENT_SCAN_RANGES;
/// Pairs of the first page at an own write; each further page has twice as many, up to the second number.
const FIRST_AND_MAX_PAGE_PAIRS: (u64, u64) = (256, 8_192);
/// After so many reduced pairs, the next page at an own write is small again.
const MIN_PAIRS_BETWEEN_SMALL_PAGES: u64 = 2_048;

/// A reduced scan in progress. Dropping it ends its tasks.
#[derive(Debug)]
pub struct PushdownScan {
    meta: TxnMeta,
    program: Blob,
    /// The part of the span that the pieces taken so far do not cover.
    rest: Span,
    running: VecDeque<RunningRange>,
    /// The parts of the most recently divided range that have not started yet.
    parts: VecDeque<Span>,
    waiting: VecDeque<WaitingRange>,
    /// The number of other nodes, if ranges may start early on them; else 0.
    other_nodes: usize,
    part_bytes: u64,
    /// The number of parts that have been started.
    started: usize,
    /// The number of ranges whose pieces have all been taken, and the total.
    ranges: (u64, u64),
    /// The limit of the last page at an own write, and the pairs that were reduced since.
    page_pairs: u64,
    pairs_since_page: u64,
}

#[derive(Debug)]
struct WaitingRange {
    span: Span,
    /// The other node that seemed to lead it when the scan began.
    leader: Option<NodeId>,
    /// Set once it has started early.
    early: Option<RunningRange>,
}

#[derive(Debug)]
struct RunningRange {
    /// The end of its pieces: where a page with own writes begins, or else `end`.
    reduced_end: Vec<u8>,
    end: Vec<u8>,
    pieces: UnboundedReceiver<Result<PushdownOutput>>,
    /// Bytes that its outputs may still take, and how many of them were added to [`MAX_BUFFERED_OUTPUT_BYTES`].
    ahead: Arc<Semaphore>,
    earned: usize,
    /// Whether it is a whole range, or the last part of one.
    is_last_part: bool,
}

/// The next step of a [`PushdownScan`].
#[derive(Debug)]
pub enum PushdownScanStep {
    /// The next piece in key order.
    Piece {
        /// The program's output.
        output: Bytes,
        /// The number of pairs in the piece.
        pairs: u64,
    },
    /// The reduced scan has stopped, and this part of its span is left to a plain scan. If it has stopped at an own write,
    /// [`Transaction::read_past_own_write`] lets it go on instead.
    Declined(Span),
    /// The pieces have covered the span.
    Done,
}

impl PushdownScan {
    /// The number of ranges whose pieces have all been taken, and the number that the span had at first.
    pub fn range_progress(&self) -> (u64, u64) {
        self.ranges
    }

    /// Says that the scan will probably be read to its end, so that all nodes should work on it at once.
    pub fn expect_full_scan(&mut self, client: &Client) {
        self.other_nodes = client.other_node_count();
    }

    fn start_ranges(&mut self, txn: &Transaction) {
        let router = txn.client.router();
        loop {
            let mut permit = None;
            if self.parts.is_empty() {
                let has_room = self.running.len() < MAX_CONCURRENT_SCAN_RANGES;
                let Some(range) = self.waiting.pop_front_if(|_| has_room) else { return };
                if let Some(early) = range.early {
                    self.running.push_back(early);
                    continue;
                }
                self.split_into_parts(range.span, router);
            } else if !self.running.is_empty() {
                permit = Arc::clone(&router.scan_permits).try_acquire_owned().ok();
                if permit.is_none() || self.running.len() >= MAX_CONCURRENT_PARTS {
                    return;
                }
            }
            let Some(span) = self.parts.pop_front() else { return };
            let running = self.start(span, (permit, None), txn);
            self.running.push_back(RunningRange { is_last_part: self.parts.is_empty(), ..running });
        }
    }

    /// Starts the waiting ranges whose leaders have a slot.
    fn prefetch_waiting_ranges(&mut self, txn: &Transaction) {
        for at in 0..self.waiting.len().min(EARLY_START_WINDOW_RANGES) {
            if let WaitingRange { span, leader: Some(leader), early: None } = &self.waiting[at]
                && let Some(slot) = txn.client.router().scan_slots.take(*leader, self.other_nodes)
            {
                self.waiting[at].early = Some(self.start(span.clone(), (None, Some(slot)), txn));
            }
        }
    }

    /// Starts the task of a range or a part, with the permit of a processor or the slot of a leader.
    fn start(
        &mut self,
        span: Span,
        (permit, slot): (Option<OwnedSemaphorePermit>, Option<OwnedSemaphorePermit>),
        txn: &Transaction,
    ) -> RunningRange {
        let router = txn.client.router();
        let mut reduced_end =
            if planted("own-writes-reduced") { span.end.clone() } else { txn.writes.unwritten_until(&span) };
        // The first page may well be the whole scan, and then a request for the rows before the write would be wasted.
        if reduced_end < span.end && self.page_pairs == 0 && span.start == self.rest.start {
            reduced_end.clone_from(&span.start);
        }
        let reduced = Span { start: span.start, end: reduced_end.clone() };

        let (pieces, receiver) = unbounded_channel();
        let (program, slot) = (self.program.clone(), slot.map(Arc::new));
        let task = RangePushdownTask { router: Arc::clone(router), meta: self.meta, program, pieces, slot };
        let ahead = Arc::new(Semaphore::new(MAX_BUFFERED_OUTPUT_BYTES));
        if reduced.start < reduced.end {
            let allowance = if self.started < PARTS_BEFORE_LONG_WORK { LONG_WORK_THRESHOLD } else { Duration::ZERO };
            self.started += 1;
            let work = task.run(reduced, Arc::clone(&ahead), permit);
            router.tasks().spawn(router.runtime().offload_after(allowance, work));
        }
        RunningRange { reduced_end, end: span.end, pieces: receiver, ahead, earned: 0, is_last_part: true }
    }

    /// Notes that the span is read up to `key`, which lies in the first running part or at its end.
    fn advance_to(&mut self, key: Vec<u8>) {
        if let Some(ended) = self.running.pop_front_if(|first| first.end <= key) {
            self.ranges.0 += u64::from(ended.is_last_part);
        }
        self.rest.start = key;
    }

    /// The limit of the next page at an own write.
    fn next_page_pairs(&mut self) -> u64 {
        let (first, most) = FIRST_AND_MAX_PAGE_PAIRS;
        let are_writes_dense = std::mem::take(&mut self.pairs_since_page) < MIN_PAIRS_BETWEEN_SMALL_PAGES;
        self.page_pairs = if are_writes_dense { (2 * self.page_pairs).clamp(first, most) } else { first };
        self.page_pairs
    }

    fn split_into_parts(&mut self, mut range: Span, router: &Router) {
        let mut bytes = 0;
        for sample in router.participants.key_samples_without_io(&range) {
            if bytes >= self.part_bytes && range.start[..] < sample.key[..] {
                let start = std::mem::replace(&mut range.start, sample.key.to_vec());
                self.parts.push_back(Span { start, end: sample.key.to_vec() });
                (bytes, self.part_bytes) = (0, (2 * self.part_bytes).min(FIRST_AND_MAX_PART_BYTES.1));
            }
            bytes += sample.bytes;
        }
        self.parts.push_back(range);
    }

    fn extend_prefetch_budget(&mut self, bytes: usize) {
        if let Some(second) = self.running.get_mut(1) {
            let more = bytes.min(MAX_EXTRA_PREFETCH_BYTES - second.earned);
            second.earned += more;
            second.ahead.add_permits(more);
        }
    }
}

impl Client {
    /// The number of other nodes that this one knows.
    pub fn other_node_count(&self) -> usize {
        self.router().transport().map_or(0, |transport| transport.reachable().len())
    }
}

impl Transaction {
    /// Prepares a scan of `span` at S, in ascending order, that the leaseholders reduce by `program`.
    ///
    /// # Errors
    /// [`Error::Unavailable`](crate::Error::Unavailable) when the ranges of the span cannot be found.
    #[crate::boxed]
    pub async fn pushdown_scan(&mut self, span: Span, program: Bytes) -> Result<PushdownScan> {
        self.resolve_deferred_start().await?;
        let parts = self.client.router().split_by_range(vec![span.clone().into()]).await?;
        parts.iter().for_each(|(route, _)| self.record_range_use(route, false));
        let waiting = VecDeque::from_iter(parts.into_iter().map(|(route, part)| WaitingRange {
            span: part.span,
            leader: self.client.router().remote_leader(&route),
            early: None,
        }));
        Ok(PushdownScan {
            meta: self.meta(),
            program: Blob(program),
            rest: span,
            running: VecDeque::new(),
            parts: VecDeque::new(),
            part_bytes: FIRST_AND_MAX_PART_BYTES.0,
            started: 0,
            other_nodes: 0,
            ranges: (0, waiting.len() as u64),
            waiting,
            page_pairs: 0,
            pairs_since_page: 0,
        })
    }

    /// Takes the next piece of `scan`, whose program uses `columns`. Declines in a cluster of an older version, at an
    /// own write that the reader sees, and if S has moved.
    ///
    /// # Errors
    /// As [`Transaction::scan`].
    #[crate::boxed]
    pub async fn next_pushdown_step(
        &mut self,
        scan: &mut PushdownScan,
        columns: &UsedColumns,
    ) -> Result<PushdownScanStep> {
        self.check_open()?;
        if scan.rest.start >= scan.rest.end {
            return Ok(PushdownScanStep::Done);
        }
        // A reader without a snapshot also sees the writes that came after a part had started.
        let is_unwritten = |span: &Span| self.writes.unwritten_until(span) == span.end || planted("own-writes-reduced");
        let piece = self.next_pushdown_output(scan).await.transpose()?;
        let Some(PushdownOutput { span, output, pairs, .. }) = piece.filter(|piece| is_unwritten(&piece.span)) else {
            return Ok(PushdownScanStep::Declined(scan.rest.clone()));
        };
        scan.extend_prefetch_budget(output.len());
        self.count_request_at(&span.start).await?;
        scan.advance_to(span.end.clone());
        scan.pairs_since_page += pairs;
        self.shrink_read_set();
        self.snapshot.note_read();
        if let Some(observations) = &mut self.observations {
            observations.record_reduced_scan(
                self.snapshot.read_id(),
                span.clone(),
                (scan.program.0.clone(), output.clone()),
                columns.clone(),
            );
        }
        if self.tracks_reads() && !planted("reduction-unnoted") {
            self.reads.read_set.add_span(span, columns);
        }
        Ok(PushdownScanStep::Piece { output, pairs })
    }

    /// If `scan` has declined at an own write, reads a page of at most `limit` pairs from there, without locks. The scan
    /// then goes on after that page. `None` if it has declined for another reason.
    ///
    /// # Errors
    /// As [`Transaction::scan`].
    #[crate::boxed]
    pub async fn read_past_own_write(
        &mut self,
        scan: &mut PushdownScan,
        limit: u64,
        columns: &UsedColumns,
    ) -> Result<Option<Vec<(Bytes, Bytes)>>> {
        let at_write = scan.running.front().filter(|part| part.reduced_end <= scan.rest.start);
        let Some(part) = at_write.filter(|_| self.can_push_down(scan)) else { return Ok(None) };
        let end = part.end.clone();
        let is_last_part = part.is_last_part;

        let request = Scan {
            limit: Some(scan.next_page_pairs().min(limit).max(1)),
            looks_only: planted("page-at-own-write-unnoted"),
            ..Scan::all(Span { start: scan.rest.start.clone(), end: end.clone() })
        };
        let Page { pairs, resume } = self.scan_columns(request, columns).await?;

        match resume {
            Some(rest) if rest.start < rest.end => {
                scan.advance_to(rest.start.clone());
                let restarted = scan.start(rest, (None, None), self);
                scan.running[0] = RunningRange { is_last_part, ..restarted };
            }
            _ => scan.advance_to(end),
        }
        Ok(Some(pairs))
    }

    /// Lets other nodes begin with a scan that [is wanted whole](PushdownScan::expect_full_scan), before its first piece is asked for.
    pub fn start_pushdown_scan(&self, scan: &mut PushdownScan) {
        if scan.other_nodes > 0 && self.can_push_down(scan) {
            scan.prefetch_waiting_ranges(self);
        }
    }

    fn can_push_down(&self, scan: &PushdownScan) -> bool {
        self.client.version().has(Feature::Reductions) && self.snapshot.read_id() == scan.meta.read_id
    }

    async fn next_pushdown_output(&self, scan: &mut PushdownScan) -> Option<Result<PushdownOutput>> {
        if !self.can_push_down(scan) {
            return None;
        }
        let router = self.client.router();
        scan.start_ranges(self);
        if scan.other_nodes > 0 {
            scan.prefetch_waiting_ranges(self);
        }
        let piece = std::pin::pin!(scan.running.front_mut()?.pieces.recv());
        let piece = with_wait_reason(piece, || WaitReason::Idle);
        match self.locks.timeout() {
            // The piece may be slow without waiting for a lock: the plain scan finds out.
            Some(limit) => router.runtime().timeout(limit, piece).await?,
            None => piece.await,
        }
    }
}
