//! The gateway's side of three-phase commit, and of parts that are too large for a vote.
//!
//! ```text
//!   split ranges ─► Reserve keys ─► votes ─► commit ID, reads refreshed ─► Fill rows ─► PreCommit
//! ```
//! `participant/commits/reserve.rs` describes the ranges' side.
//!
//! A change of the catalog makes every statement of the cluster wait from its commit ID to its decision, so no rows are written
//! in between. Rows of the tables that it creates are *private*: no other transaction can name them before the commit, so they
//! are written first, under an ID of their own. Its other rows go as intents, as do all in a cluster with older nodes.

use super::by_range::{RangePart, WRITE_OVERHEAD_BYTES};
use super::window::{CommitWindow, MAX_BLOCK_BYTES};
use crate::api::{PrepareRequest, RecordKey, RegisterState, Reply, Request, ReservedSpan, Write};
use crate::commit::has_many_participants;
use crate::coordinator::{AbortReason, AttemptFlags, CommitPlan, ReservedRowWriter, unexpected_reply_error};
use crate::error::{Error, Result, RetryReason};
use crate::lock::Reservation;
use crate::mvcc::piece;
use crate::router::{Route, SendOutcome};
use crate::trace::{RequestPhase, StepRecorder};
use crate::transaction::client::Client;
use crate::transaction::handle::Transaction;
use crate::transaction::writes::overlay::WriteRef;
use crate::{ReadSpan, TxnId, mvcc};
use async_trait::async_trait;
use futures::future::{TryFutureExt, join, try_join_all};
use futures::stream::{FuturesUnordered, StreamExt};
use quorate_storage::Span;
use quorate_storage::keys::{END_PREFIX, MAX_KEY_BYTES};
use quorate_storage::range::NewVersions;
use quorate_storage::sorted::{BlockBuilder, KeyBounds, SortedBlock};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::Ordering;

/// Size at which a chunk of intents is full.
const INTENT_CHUNK_BYTES: usize = MAX_BLOCK_BYTES;
/// Maximum rows in a block: entries of other ranges wait while it is applied.
const MAX_BLOCK_ROWS: usize = 8192;
/// Maximum parts that a range is split into, however small the range size: a commit has a limited number of
/// participants.
const MAX_PRESPLIT_RANGES: usize = 2048;
/// Row locks travel in the entry of a split. With more than these, splitting is left until after the commit.
const MAX_LOCKS_FOR_PRESPLIT: usize = 16 << 10;
const MAX_PRESPLIT_LOCK_KEY_BYTES: u64 = 700 << 10;

/// Maximum keys of other transactions that are left out of one reserved span. Each costs an entry.
const MAX_EXCLUDED_KEYS_PER_SPAN: usize = 256;

/// Gives the start and the end of the group that holds a key, if any does.
pub(in crate::transaction) type GroupBoundsFn = fn(&[u8]) -> Option<(Vec<u8>, Vec<u8>)>;

impl Client {
    /// Sets the size in bytes beyond which a large commit splits a range before it writes there.
    pub fn set_range_size(&self, range_size: u64) {
        self.shared.range_size.store(range_size, Ordering::Relaxed);
    }

    /// Names the groups of keys that a large commit leaves whole, unless it writes more than `size` bytes to one.
    pub fn set_unsplit_groups(&self, group_of: GroupBoundsFn, size: u64) {
        *self.shared.groups.lock() = Some((group_of, usize::try_from(size).unwrap_or(usize::MAX)));
    }

    fn range_size(&self) -> usize {
        usize::try_from(self.shared.range_size.load(Ordering::Relaxed)).unwrap_or(usize::MAX)
    }
}

impl Transaction {
    /// Declares that no other transaction reads or writes in `span` before this one has committed its change of the catalog.
    pub fn mark_private(&mut self, span: Span) {
        self.writes.mark_private(span);
    }

    /// Whether `key` is in a span of [`Transaction::mark_private`].
    pub fn is_private(&self, key: &[u8]) -> bool {
        self.writes.private_spans_from(key).first().is_some_and(|span| span.contains(key))
    }

    /// The parts of `reads` that another transaction can have changed.
    pub(super) fn outside_private(&self, reads: Vec<ReadSpan>) -> Vec<ReadSpan> {
        let mut outside = Vec::with_capacity(reads.len());
        for mut read in reads {
            let end = read.span.end.clone();
            let private_spans = self.writes.private_spans_from(&read.span.start);
            for private in private_spans.iter().take_while(|private| private.start < end) {
                let start = std::mem::replace(&mut read.span.start, private.end.clone());
                outside.push(ReadSpan { span: Span::new(start, private.start.clone()), ..read.clone() });
            }
            outside.push(read);
        }
        outside.retain(|read| read.span.start < read.span.end);
        outside
    }

    /// Whether the row of `key` is written in place, if its part is large.
    pub(super) fn is_written_in_place(&self, key: &[u8]) -> bool {
        self.may_reserve(key) && (!self.writes.changes_catalog() || self.is_private(key))
    }

    /// Whether the write of `key` needs no other checks than a reservation and its row get.
    pub(super) fn may_reserve(&self, key: &[u8]) -> bool {
        self.writes.supports_large_writes()
            && !(self.may_have_record_or_notes() && piece::looks_like_piece_key(key))
            && self.reads.speculative_version(key).is_none()
            && self.base_for_lock(key).is_none()
    }

    /// Splits the ranges that the writes would make too large: they cannot be split during the commit.
    pub(super) async fn presplit_ranges(&self) -> Result<()> {
        let (router, sizes, mut keys) = (self.client.router(), self.writes.overlay().spilled.piece_sizes(), Vec::new());
        let has_many_locks = self.writes.memory().locked_rows() > MAX_LOCKS_FOR_PRESPLIT
            || self.writes.memory().locked_bytes() > MAX_PRESPLIT_LOCK_KEY_BYTES;
        let groups = self.client.shared.groups.lock().unwrap_or((|_| None, usize::MAX));
        // The entries of the record lie beyond all ranges.
        let in_ranges = sizes.partition_point(|(key, _)| key.first() < Some(&END_PREFIX));
        let mut rest = if has_many_locks { &[] } else { &sizes[..in_ranges] };
        while let Some((first, _)) = rest.first() {
            let route = router.locate(first).await?;
            let (inside, behind) = rest.split_at(rest.partition_point(|(key, _)| route.descriptor.span.contains(key)));
            keys.extend(split_between_groups(inside, self.client.range_size(), groups));
            rest = behind;
        }
        // Split from the right, so that each split goes to the existing leader.
        let mut done = Vec::new();
        for key in keys.iter().rev() {
            match router.split(key, false).await?.0 {
                Reply::Ok => done.push(key),
                // Another transaction blocks the split. The range will be split by size later.
                _ => break,
            }
        }
        try_join_all(done.into_iter().map(|key| router.await_range_serving(key))).await.map(drop)
    }

    /// Sends the reservations and chunks that do not fit into the votes, and returns the attempt's plan. An attempt
    /// that the record `detached` decides needs no arbiter.
    pub(super) async fn send_large_parts(
        &mut self,
        parts: Vec<RangePart>,
        outside: Vec<ReadSpan>,
        detached: Option<&[u8]>,
        recorder: &StepRecorder,
    ) -> Result<Result<CommitPlan, AbortReason>> {
        let part_keys: Vec<_> = parts.iter().map(RangePart::part_key).collect();
        let shape = AttemptFlags {
            changes_catalog: self.writes.changes_catalog(),
            wide: has_many_participants(parts.len()) && detached.is_none() && self.writes.supports_large_writes(),
            timeout: self.vote_timeout(&parts).with_election(self.can_wait_for_election(&parts, false)),
            reserved: parts
                .iter()
                .filter(|part| part.keys_in_place > 0)
                .filter_map(|part| Some((part.part_key(), extent(&part.reserved)?)))
                .collect(),
        };
        let is_large = parts.iter().any(|part| part.is_large);
        let is_medium = !is_large && !shape.reserved.is_empty();
        if detached.is_some() || shape.needs_heartbeat_listing() || is_large || is_medium {
            self.begin_writing_intents();
        }
        self.progress()
            .begin(parts.iter().map(|part| if part.is_large { part.keys } else { part.keys_in_place }).sum());
        let prepares = match self.send_parts(parts, is_medium, recorder).await {
            Ok(prepares) => prepares,
            Err(refusal) => {
                self.client.coordinator().spawn_outcome_delivery(self.attempt, part_keys, None);
                return refusal.map(Err);
            }
        };
        let coordinator = self.client.coordinator();
        let arbiter = if detached.is_none() { coordinator.choose_arbiter(self.attempt, &prepares).await } else { None };
        let locks = self.locks.to_verify().chain(self.named.held_locks()).collect();
        let catalog_reads = if self.writes.changes_catalog() { Vec::new() } else { self.catalog_read_spans() };
        let catalog = (self.snapshot.catalog_id(), catalog_reads);
        let plan = CommitPlan::new(self.meta(), (prepares, arbiter), outside, catalog, shape)
            .with_held_locks(locks, self.commit_id_floor());
        let plan = self.locks.lend_to(plan, self.relies_on_locks());
        Ok(Ok(match detached {
            Some(name) => plan.detached(name),
            None => plan,
        }))
    }

    /// Sends what precedes the votes; returns the votes. Large parts go one after the other, which bounds the bytes in flight.
    async fn send_parts(
        &self,
        parts: Vec<RangePart>,
        at_once: bool,
        recorder: &StepRecorder,
    ) -> Result<Vec<(Arc<Route>, PrepareRequest)>, PartSendFailure> {
        if at_once {
            return try_join_all(parts.into_iter().map(|part| self.send_large_part(part, recorder))).await;
        }
        let mut prepares = Vec::with_capacity(parts.len());
        for part in parts {
            prepares.push(self.send_large_part(part, recorder).await?);
        }
        Ok(prepares)
    }

    /// Sends the reservations and chunks that precede a part's vote; returns the vote.
    async fn send_large_part(
        &self,
        mut part: RangePart,
        recorder: &StepRecorder,
    ) -> Result<(Arc<Route>, PrepareRequest), PartSendFailure> {
        let reserved = std::mem::take(&mut part.reserved);
        let has_chunks = part.is_large && part.keys_in_place < part.keys;
        let (route, mut prepare) = part.into_prepare_request(self.meta(), TxnId(0), false);
        let reads = std::mem::take(&mut prepare.reads);
        let mut writes = std::mem::take(&mut prepare.writes);
        let mut write_kind = None;
        for reservation in reserved {
            self.check_room_for_chunk(&prepare.part_key, &mut write_kind).await.map_err(Err)?;
            match reservation {
                Reservation::Keys(keys) => {
                    let reserve = || Request::Reserve(prepare.clone(), keys.clone());
                    expect_pending(
                        &route,
                        self.send_before_vote(&route, &prepare.part_key, RequestPhase::Reserve, reserve, recorder)
                            .await,
                    )?;
                }
                Reservation::Span(span) => self.reserve_span(&route, &prepare, span, recorder).await?,
            }
        }
        if has_chunks {
            writes = self.send_intent_chunks(&route, &prepare, recorder).await?;
        }
        Ok((route, PrepareRequest { writes, reads, ..prepare }))
    }

    /// Reserves a span, without the keys that other transactions hold and this one does not write.
    async fn reserve_span(
        &self,
        route: &Arc<Route>,
        prepare: &PrepareRequest,
        span: ReservedSpan,
        recorder: &StepRecorder,
    ) -> Result<(), PartSendFailure> {
        let (mut spans, mut holes) = (vec![span], 0);
        while let Some(span) = spans.pop() {
            let reserve = || Request::ReserveSpan(prepare.clone(), span.clone());
            match self.send_before_vote(route, &prepare.part_key, RequestPhase::Reserve, reserve, recorder).await {
                SendOutcome::Reply(Reply::LockNotAvailable { key }) => {
                    holes += 1;
                    let parts = self
                        .split_span_around(span, &key)
                        .map_err(Err)?
                        .filter(|_| holes <= MAX_EXCLUDED_KEYS_PER_SPAN);
                    spans.extend(
                        parts.ok_or(Ok(AbortReason::Conflict(RetryReason::WriteConflict { newest: TxnId(0) })))?,
                    );
                }
                answer => expect_pending(route, answer)?,
            }
        }
        Ok(())
    }

    /// The parts of `span` on both sides of `hole`; `None` if that key cannot be left out.
    fn split_span_around(&self, span: ReservedSpan, hole: &[u8]) -> Result<Option<Vec<ReservedSpan>>> {
        let (next, keys) = (Span::point(hole).end, span.keys.div_ceil(2));
        let is_inside = *span.first <= *hole && *hole < *span.last && next.len() <= MAX_KEY_BYTES;
        // The second part is stored under `next`, which therefore must get no intent.
        if !is_inside || self.writes.overlay().get(hole)?.is_some() || self.writes.overlay().get(&next)?.is_some() {
            return Ok(None);
        }
        let mut parts = vec![ReservedSpan { first: next, last: span.last, keys }];
        if let Some(write) = self.writes.overlay().iter(&Span::new(span.first.clone(), hole), true).advance()? {
            parts.push(ReservedSpan { first: span.first, last: write.key.to_vec(), keys });
        }
        Ok(Some(parts))
    }

    /// Writes intents in chunks; returns the last chunk, which is sent with the vote.
    async fn send_intent_chunks(
        &self,
        route: &Arc<Route>,
        prepare: &PrepareRequest,
        recorder: &StepRecorder,
    ) -> Result<Vec<Write>, PartSendFailure> {
        let mut written = self.writes.overlay().iter(&route.descriptor.span, false);
        let mut reads = self.reads.read_set().cursor();
        let mut intent =
            move |write: WriteRef<'_>| (!self.is_written_in_place(write.key)).then(|| self.to_write(write, &mut reads));
        let writes = std::iter::from_fn(move || Some(written.advance().transpose()?.map(&mut intent)))
            .filter_map(Result::transpose);
        let mut chunks = chunks(writes, prepare.part_key.len());
        let mut next = move || chunks.next().transpose().map_err(Err);
        let (mut writes, mut following) = (next()?.unwrap_or_default(), next()?);
        let mut write_kind = None;
        while let Some(after) = following {
            self.check_room_for_chunk(&prepare.part_key, &mut write_kind).await.map_err(Err)?;
            let chunk = PrepareRequest { writes: std::mem::replace(&mut writes, after), ..prepare.clone() };
            let spill = || Request::Spill(chunk.clone());
            // Build the next chunk while this one is in flight.
            let (sent, made) =
                join(self.send_before_vote(route, &prepare.part_key, RequestPhase::Spill, spill, recorder), async {
                    next()
                })
                .await;
            following = expect_pending(route, sent).and(made)?;
            self.progress().advance(chunk.writes.len());
        }
        Ok(writes)
    }

    /// Sends a request that precedes the vote.
    async fn send_before_vote(
        &self,
        route: &Arc<Route>,
        part_key: &[u8],
        phase: RequestPhase,
        make: impl Fn() -> Request,
        recorder: &StepRecorder,
    ) -> SendOutcome {
        let at = recorder.now();
        let delivery = self.client.router().send(route, make).await;
        recorder.record_answer(at, phase, (route.descriptor.id, part_key), &delivery);
        recorder.count_raft_round();
        delivery.answer
    }

    /// Sends one block of rows; in halves, if it replaces more than an entry may.
    async fn send_rows(&self, part_key: &[u8], id: TxnId, rows: SortedBlock, recorder: &StepRecorder) -> Result<()> {
        let record = RecordKey { part_key: part_key.to_vec(), attempt: self.attempt };
        let mut blocks = vec![rows];
        while let Some(rows) = blocks.pop() {
            let (at, count) = (recorder.now(), rows.count());
            let fill = || Request::Fill(record.clone(), NewVersions { id: id.0, rows: rows.clone() });
            let (range, delivery) = self.client.router().deliver_to_key(part_key, fill).await?;
            recorder.record_answer(at, RequestPhase::Fill, (range, part_key), &delivery);
            recorder.count_raft_round();
            match delivery.answer {
                SendOutcome::Reply(Reply::Ok) => self.progress().advance(count),
                SendOutcome::Reply(Reply::TooMuch) if count > 1 => {
                    blocks
                        .extend([count / 2..count, 0..count / 2].into_iter().filter_map(|half| rows.copy_range(half)));
                }
                SendOutcome::Reply(reply) => return Err(Error::Retry(conflict_reason(&reply)?)),
                SendOutcome::Moved | SendOutcome::Unavailable => return Err(Error::Unavailable(Some(range))),
            }
        }
        Ok(())
    }

    /// A source of the rows of `span` that are written in place: each call gives a block of about that many bytes.
    fn row_block_source(&self, span: &Span) -> impl FnMut(usize) -> Option<Result<SortedBlock>> {
        let (mut writes, mut block) = (self.writes.overlay().iter(span, false), BlockBuilder::default());
        let mut reads = self.reads.read_set().cursor();
        move |bytes| {
            while block.size() < bytes && block.count() < MAX_BLOCK_ROWS {
                match writes.advance() {
                    Ok(Some(write)) if self.is_written_in_place(write.key) => {
                        let base = self.base_of(write.key, write.base, &mut reads);
                        mvcc::push_row(&mut block, write.key, base.limit(), write.value);
                    }
                    Ok(Some(_)) => {}
                    Ok(None) => break,
                    Err(error) => return Some(Err(error)),
                }
            }
            block.finish().map(Ok)
        }
    }
}

#[async_trait]
impl ReservedRowWriter for Transaction {
    async fn fill(&self, reserved: &[(Vec<u8>, Span)], id: TxnId, recorder: &StepRecorder) -> Result<()> {
        let router = self.client.router();
        let (mut sending, mut in_flight) = (FuturesUnordered::new(), 0);
        let mut window = CommitWindow::new(self.client.is_networked());
        let memory = self.client.write_memory();
        for (part_key, span) in reserved {
            let mut next_block = self.row_block_source(span);
            let mut write_kind = None;
            while let Some(rows) = next_block(window.next_block_bytes().min(memory.in_flight_share())).transpose()? {
                // The coordinator has a quorum accept the abort before the client hears of it.
                self.check_room_for_chunk(part_key, &mut write_kind).await?;
                let (bytes, sent) = (rows.bytes().len(), router.runtime().now());
                in_flight += bytes;
                let answer = self.send_rows(part_key, id, rows, recorder);
                sending.push(answer.map_ok(move |()| (bytes, in_flight, sent)));
                while (!window.has_capacity(sending.len(), in_flight)
                    || in_flight > memory.in_flight_share().min(self.client.max_unchecked_bytes()))
                    && let Some((bytes, together, sent)) = sending.next().await.transpose()?
                {
                    in_flight -= bytes;
                    window.on_block_acknowledged(together, router.runtime().now() - sent);
                }
            }
        }
        while sending.next().await.transpose()?.is_some() {}
        Ok(())
    }
}

/// The reason why a part could not be sent: either the attempt is aborted, or the commit fails.
type PartSendFailure = Result<AbortReason>;

/// Checks that a request has left the register PENDING.
fn expect_pending(route: &Route, answer: SendOutcome) -> Result<(), PartSendFailure> {
    match answer {
        SendOutcome::Reply(Reply::Register(register)) if register.state == RegisterState::Pending => Ok(()),
        SendOutcome::Reply(Reply::TooOld { floor }) => Err(Ok(AbortReason::TooOld { floor })),
        SendOutcome::Reply(reply) => Err(conflict_reason(&reply).map(AbortReason::Conflict)),
        SendOutcome::Moved => Err(Ok(AbortReason::Moved)),
        SendOutcome::Unavailable => Err(Err(Error::Unavailable(Some(route.descriptor.id)))),
    }
}

/// The reason why a range refused a chunk of an attempt. A chunk alone commits nothing.
fn conflict_reason(reply: &Reply) -> Result<RetryReason> {
    match reply {
        Reply::WriteConflict { newest, .. } => Ok(RetryReason::WriteConflict { newest: *newest }),
        Reply::Aborted | Reply::Register(_) | Reply::Forgotten => Ok(RetryReason::Aborted),
        other => Err(unexpected_reply_error(other)),
    }
}

fn extent(blocks: &[Reservation]) -> Option<Span> {
    Some(Span { start: blocks.first()?.span().start, end: blocks.last()?.span().end })
}

/// Where to split a range that gets blocks with these first keys and sizes, if they exceed `range_size`: into equal parts that leave
/// room to grow.
fn split_keys<'a>(blocks: &[(&'a [u8], usize)], range_size: usize) -> Vec<&'a [u8]> {
    let total: usize = blocks.iter().map(|(_, bytes)| bytes).sum();
    if total <= range_size {
        return Vec::new();
    }
    let pieces = total.div_ceil((range_size / 4 * 3).max(1)).min(MAX_PRESPLIT_RANGES);
    let (part, mut before, mut keys) = (total.div_ceil(pieces), 0, Vec::new());
    for (key, bytes) in blocks {
        if before >= part * (keys.len() + 1) {
            keys.push(piece::base_key(key));
        }
        before += bytes;
    }
    keys.dedup();
    keys
}

/// Like [`split_keys`], but a key in a group gives way to that group's start, unless the group alone exceeds `group_size`.
fn split_between_groups(
    blocks: &[(&[u8], usize)],
    range_size: usize,
    (group_of, group_size): (GroupBoundsFn, usize),
) -> Vec<Vec<u8>> {
    let start_of = |key: &[u8]| group_of(key).map(|(start, _)| start);
    let outer = split_keys(blocks, range_size).into_iter();
    let mut keys = BTreeSet::from_iter(outer.map(|key| start_of(key).unwrap_or_else(|| key.to_vec())));
    for group in blocks.chunk_by(|one, other| start_of(one.0).is_some_and(|it| Some(it) == start_of(other.0))) {
        keys.extend(split_keys(group, group_size).into_iter().map(<[u8]>::to_vec));
    }
    Vec::from_iter(keys)
}

/// Cuts writes into chunks of about [`INTENT_CHUNK_BYTES`], in order. `record` is the bytes that each intent needs to name its
/// record.
fn chunks(writes: impl Iterator<Item = Result<Write>>, record: usize) -> impl Iterator<Item = Result<Vec<Write>>> {
    let size =
        move |write: &Write| write.key.len() + write.value.as_ref().map_or(0, Vec::len) + WRITE_OVERHEAD_BYTES + record;
    let mut writes = writes.peekable();
    std::iter::from_fn(move || {
        let mut chunk = match writes.next()? {
            Ok(first) => vec![first],
            Err(error) => return Some(Err(error)),
        };
        let mut room = INTENT_CHUNK_BYTES.saturating_sub(size(&chunk[0]));
        while let Some(Ok(write)) = writes.next_if(|write| write.as_ref().is_ok_and(|write| size(write) <= room)) {
            room -= size(&write);
            chunk.push(write);
        }
        Some(Ok(chunk))
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::api::BaseVersion;

    #[test]
    fn a_range_that_gets_too_much_is_split_evenly() {
        let keys: Vec<[u8; 1]> = (0..120).map(|key| [key]).collect();
        let blocks: Vec<(&[u8], usize)> = keys.iter().map(|key| (key.as_slice(), 1 << 20)).collect();
        assert_eq!(split_keys(&blocks, 64 << 20), [[40], [80]]);
        assert!(split_keys(&blocks[..64], 64 << 20).is_empty());
        assert!(split_keys(&blocks, 512 << 20).is_empty());
        assert_eq!(split_keys(&blocks[..12], 4 << 20), [[3], [6], [9]]);
    }

    #[test]
    fn a_group_is_split_only_above_its_own_size() {
        let keys: Vec<[u8; 2]> = (0..120).map(|key| [key / 60, key % 60]).collect();
        let blocks: Vec<(&[u8], usize)> = keys.iter().map(|key| (key.as_slice(), 1)).collect();
        let second: GroupBoundsFn = |key| (key[0] == 1).then(|| (vec![1], vec![2]));
        assert_eq!(split_between_groups(&blocks, 64, (second, 512)), [vec![0, 40], vec![1]]);
        assert_eq!(split_between_groups(&blocks, 64, (second, 48)), [vec![0, 40], vec![1], vec![1, 30]]);
    }

    #[test]
    fn chunks_are_full_but_not_overfull_and_keep_the_order() {
        let write = |key: u8, size: usize| Write { key: vec![key], value: Some(vec![0; size]), base: BaseVersion::Any };
        let third = INTENT_CHUNK_BYTES / 3;
        let sizes = [third, third, third, 2 * INTENT_CHUNK_BYTES, 1, 1];
        let writes = sizes.iter().enumerate().map(|(key, size)| Ok(write(key as u8, *size)));
        let keys: Vec<Vec<u8>> =
            chunks(writes, 0).map(|chunk| chunk.unwrap().iter().map(|write| write.key[0]).collect()).collect();
        assert_eq!(keys, [vec![0, 1], vec![2], vec![3], vec![4, 5]]);
        assert_eq!(chunks(std::iter::empty(), 0).count(), 0);
        let named = (0..4).map(|key| Ok(write(key, 1)));
        assert_eq!(chunks(named, third).count(), 2);
        let broken = [Ok(write(1, 1)), Err(Error::Finished), Ok(write(2, 1))];
        let seen: Vec<_> = chunks(broken.into_iter(), 0).map(|chunk| chunk.map(|chunk| chunk.len())).collect();
        assert_eq!(seen, [Ok(1), Err(Error::Finished), Ok(1)]);
    }
}
