//! Reads at an ID, and refreshes of earlier reads.

use crate::api::{Blob, Read, ReadResult, Reply, TxnMeta};
use crate::columns::is_read_still_valid;
use crate::lock::{self, SpanChangeStatus};
use crate::mvcc::{self, ChangeSearchResult, KeyReader, MvccReader, ScanLimits, ScanResult};
use crate::participant::admit::{Blocker, PendingRead};
use crate::participant::service::{EarlyReply, Participant};
use crate::participant::state::ParticipantState;
use crate::participant::wait::QueuedRequest;
use crate::{Attempt, ReadSpan, TxnId};
use quorate_storage::mutation::planted;
use quorate_storage::store::ReplicaView;
use quorate_storage::{Error, Feature, Span};
use std::cell::LazyCell;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::Ordering;

/// Bytes after which the reads of a request stop. This keeps the reply small and frees the thread, which may be the
/// network's.
pub(super) const MAX_READ_REPLY_BYTES: usize = 1 << 20;
/// Bytes that a refresh checks before it reports its progress. A refresh that outlasted its caller's time-out would
/// restart for ever, and other requests from the caller's node wait meanwhile.
pub(super) const MAX_REFRESH_STEP_BYTES: usize = 4 << 20;
/// Reads the newest state, whatever its ID.
pub(in crate::participant) const READ_NEWEST_ID: TxnId = TxnId(u64::MAX);

/// From this many spans in a request on, one cursor for all is cheaper than a scan for each.
pub(super) const MIN_SPANS_FOR_SHARED_CURSOR: usize = 8;

/// The results of a request's reads.
#[derive(Debug, Default)]
pub(in crate::participant) struct EvaluatedReads {
    /// In the order of the reads, up to the first get for which the reply has no room.
    pub results: Vec<ReadResult>,
    /// The greatest ID of the newest versions visited.
    pub greatest: TxnId,
    /// The greatest ID of the newest versions of the keys in the results.
    pub shown: TxnId,
}

impl EvaluatedReads {
    fn record_seen_ids(&mut self, (newest, shown): (TxnId, TxnId)) {
        self.greatest = self.greatest.max(newest);
        self.shown = self.shown.max(shown);
    }

    fn result_of(&mut self, scanned: ScanResult) -> ReadResult {
        self.record_seen_ids((scanned.greatest, scanned.shown));
        let pairs = scanned.pairs.into_iter().map(|(key, value)| (Blob(key), Blob(value))).collect();
        ReadResult::Pairs { pairs, resume: scanned.resume }
    }
}

/// A [`crate::api::Request::Refresh`].
pub(in crate::participant) struct RefreshRequest<'a> {
    pub meta: TxnMeta,
    pub spans: &'a [ReadSpan],
    pub from: TxnId,
    pub to: TxnId,
    pub prepared: bool,
}

impl Participant {
    /// Reads at `meta.read_id`.
    pub(in crate::participant) async fn read(
        self: &Arc<Self>,
        view: &ReplicaView,
        meta: TxnMeta,
        reads: &[Read],
    ) -> Result<Vec<ReadResult>, EarlyReply> {
        let at = meta.read_id;
        let skipped = BTreeSet::new();
        let reading = PendingRead { attempt: meta.attempt, reads, at, settled: at, skipped: &skipped };
        self.await_read_permission(view, at).await?;
        let passes = planted("lease-kept-over-split") && at.0 <= self.lease.bound();
        let admission = self.admit(view, meta.attempt, |state| {
            let frozen = passes && std::mem::take(&mut state.frozen);
            let admitted = state.admit_read(&reading);
            state.frozen |= frozen;
            admitted
        });
        let unresolved = admission.await?;
        let evaluated = self.evaluate_reads(reads, at, MvccReader::new(self.engine.as_ref(), unresolved.as_deref()));
        let EvaluatedReads { results, .. } = evaluated.map_err(|error| self.on_engine_error(error))?;
        self.check_not_collected(at)?;
        self.current_view(view.descriptor.generation)?;
        Ok(results)
    }

    /// Checks that a read at `at`, just done without a latch, missed nothing. Collection begins only after this floor
    /// has risen.
    pub(in crate::participant) fn check_not_collected(&self, at: TxnId) -> Result<(), EarlyReply> {
        let floor = TxnId(self.collected.load(Ordering::Acquire));
        if at < floor && !planted("history-unfenced") { Err(Box::new(Reply::TooOld { floor })) } else { Ok(()) }
    }

    /// Runs `admission` for an attempt under the mutex, and again after each wait that it demands.
    pub(in crate::participant) async fn admit<T>(
        &self,
        view: &ReplicaView,
        attempt: Attempt,
        mut admission: impl FnMut(&mut ParticipantState) -> Result<T, Blocker>,
    ) -> Result<T, EarlyReply> {
        loop {
            let waiting = {
                let mut state = self.state.lock();
                let admitted = admission(&mut state);
                if admitted.as_ref().is_err_and(Blocker::may_await_resolution) {
                    self.batcher.flush();
                }
                match admitted {
                    Ok(admitted) => return Ok(admitted),
                    Err(Blocker::Busy(key) | Blocker::Intent(key)) => {
                        QueuedRequest::new(self, state.wait_on(key, Some(attempt)))
                    }
                    Err(Blocker::Unresolved(mut keys)) => {
                        state.intents.mark_awaited(&keys);
                        self.wanted.notify_waiters();
                        // The keys are resolved in order, so wait for the last.
                        QueuedRequest::new(self, state.wait_on(keys.pop().unwrap_or_default(), Some(attempt)))
                    }
                    Err(Blocker::TooOld(floor)) => return Err(Box::new(Reply::TooOld { floor })),
                    Err(Blocker::Forgotten) => return Err(Box::new(Reply::Forgotten)),
                    Err(Blocker::NeedHigherId(above)) => return Err(Box::new(Reply::NeedHigherId { above })),
                    Err(Blocker::Held(key, newest)) => {
                        return Err(Box::new(Reply::WriteConflict { key, newest }));
                    }
                    Err(Blocker::Locked(key)) => {
                        return Err(Box::new(Reply::WriteConflict { key, newest: TxnId(0) }));
                    }
                }
            };
            waiting.await_wakeup().await?;
            self.current_view(view.descriptor.generation)?;
        }
    }

    /// Reads from the engine as of `at`, once the reads are admitted.
    pub(in crate::participant) fn evaluate_reads(
        &self,
        reads: &[Read],
        at: TxnId,
        versions: MvccReader<'_>,
    ) -> Result<EvaluatedReads, Error> {
        if reads.len() >= MIN_SPANS_FOR_SHARED_CURSOR
            && let Some(evaluated) = self.scan_in_key_order(versions, reads, at)?
        {
            return Ok(evaluated);
        }
        let mut evaluated = EvaluatedReads { results: Vec::with_capacity(reads.len()), ..EvaluatedReads::default() };
        let keys = reads.iter().filter_map(|read| if let Read::Get { key } = read { Some(&key[..]) } else { None });
        let (mut gets, mut room) = (versions.key_reader(keys, at), MAX_READ_REPLY_BYTES);
        for read in reads {
            let result = match read {
                Read::Get { .. } if room == 0 && self.store.version().has(Feature::BoundedGets) => break,
                Read::Get { key } => {
                    let (result, ids) = get(&mut gets, key, at)?;
                    evaluated.record_seen_ids(ids);
                    if let ReadResult::Value(Some(value)) = &result {
                        room = room.saturating_sub(value.len());
                    }
                    result
                }
                Read::Scan { span, .. } if room == 0 => unread_scan_result(span),
                Read::Scan { span, limit, reverse } => {
                    let limits = limits_of(*limit, room);
                    let result = evaluated.result_of(versions.scan_at(span, at, *reverse, limits)?);
                    if reads.len() > 1 {
                        room = remaining_reply_bytes(&result, limits);
                    }
                    result
                }
            };
            evaluated.results.push(result);
        }
        Ok(evaluated)
    }

    /// Reads ascending scans of disjoint spans with one cursor. `None` if the reads are not of that kind, or if the reply has no
    /// room for all and the first ones of the request are not those with the first keys.
    fn scan_in_key_order(
        &self,
        versions: MvccReader<'_>,
        reads: &[Read],
        at: TxnId,
    ) -> Result<Option<EvaluatedReads>, Error> {
        let mut scans = Vec::with_capacity(reads.len());
        for (place, read) in reads.iter().enumerate() {
            let Read::Scan { span, limit, reverse: false } = read else { return Ok(None) };
            scans.push((span, *limit, place));
        }
        let is_sorted = scans.is_sorted_by_key(|(span, ..)| &span.start);
        if !is_sorted {
            #[expect(clippy::disallowed_methods, reason = "a hot sort")]
            scans.sort_unstable_by_key(|(span, ..)| &span.start);
        }
        let are_disjoint = scans.is_sorted_by(|(one, ..), (next, ..)| one.start <= one.end && one.end <= next.start);
        let (true, Some((first, ..)), Some((last, ..))) = (are_disjoint, scans.first(), scans.last()) else {
            return Ok(None);
        };
        let mut cursor = versions.span_cursor(&Span { start: first.start.clone(), end: last.end.clone() }, at);
        let results = reads.iter().map(|_| ReadResult::Value(None)).collect();
        let (mut evaluated, mut room) = (EvaluatedReads { results, ..EvaluatedReads::default() }, MAX_READ_REPLY_BYTES);
        for (span, limit, place) in scans {
            let limits = limits_of(limit, room);
            let result = match room {
                0 => unread_scan_result(span),
                _ => evaluated.result_of(versions.scan_next(&mut *cursor, span, at, limits)?),
            };
            room = remaining_reply_bytes(&result, limits);
            if room == 0 && !is_sorted {
                return Ok(None);
            }
            evaluated.results[place] = result;
        }
        Ok(Some(evaluated))
    }

    /// Checks that reads at `from` are still valid at `to`, and records them there.
    pub(in crate::participant) async fn refresh(
        self: &Arc<Self>,
        view: &ReplicaView,
        refresh: RefreshRequest<'_>,
    ) -> Result<Reply, EarlyReply> {
        let RefreshRequest { meta, spans, from, to, prepared } = refresh;
        self.await_read_permission(view, to).await?;
        let changes =
            self.admit(view, meta.attempt, |state| state.admit_refresh(&meta, spans, (from, to), prepared)).await;
        let changes = changes.map_err(|halt| match *halt {
            Reply::WriteConflict { key, .. } => Box::new(Reply::ReadInvalid { key }),
            _ => halt,
        })?;
        let rest = self.check_unchanged_bounded(spans, changes, (from, to), MAX_REFRESH_STEP_BYTES)?;
        self.check_not_collected(ReadSpan::oldest_read_id(spans, from))?;
        self.current_view(view.descriptor.generation)?;
        Ok(if rest.is_empty() { Reply::Ok } else { Reply::Unfinished { spans: rest } })
    }

    /// Checks that no span has a version in `(from, to]`, or since its own read ID if it has one. Reads the engine
    /// where the recent writes cannot answer.
    pub(in crate::participant) fn check_unchanged(
        &self,
        spans: &[ReadSpan],
        changes: Vec<SpanChangeStatus>,
        interval: (TxnId, TxnId),
    ) -> Result<(), EarlyReply> {
        self.check_unchanged_bounded(spans, changes, interval, usize::MAX).map(drop)
    }

    /// Like `unchanged`, but stops after `room` bytes and returns the unchecked spans.
    fn check_unchanged_bounded(
        &self,
        spans: &[ReadSpan],
        changes: Vec<SpanChangeStatus>,
        (from, to): (TxnId, TxnId),
        mut room: usize,
    ) -> Result<Vec<ReadSpan>, EarlyReply> {
        // Fetched after the spans are admitted, and only if the engine must be read.
        let unresolved = LazyCell::new(|| {
            self.state.lock().intents.unresolved_for_read(spans.iter().map(|read| lock::bounds(&read.span)))
        });
        let versions = || MvccReader::new(self.engine.as_ref(), unresolved.as_deref());
        let looks = spans.iter().zip(changes).enumerate().filter(|_| !planted("refresh-unchecked"));
        for (at, (ReadSpan { span, columns, since }, change)) in looks {
            let interval = (since.unwrap_or(from), to);
            let looked = match (change, columns) {
                (SpanChangeStatus::No, _) => Ok(ChangeSearchResult::Unchanged),
                (SpanChangeStatus::Yes(key), None) => Ok(ChangeSearchResult::Changed(key)),
                (SpanChangeStatus::Unknown, None) => {
                    versions().find_change_in_span(span, interval, &|_, _| false, &mut room)
                }
                (_, Some(columns)) => {
                    let same = |before: Option<&[u8]>, after: Option<&[u8]>| {
                        is_read_still_valid(self.seams.comparator(), columns, before, after)
                    };
                    versions().find_change_in_span(span, interval, &same, &mut room)
                }
            };
            match looked.map_err(|error| self.on_engine_error(error))? {
                ChangeSearchResult::Changed(key) if !self.is_deletion_overlooked(&key) => {
                    return Err(Box::new(Reply::ReadInvalid { key }));
                }
                ChangeSearchResult::Changed(_) | ChangeSearchResult::Unchanged => {}
                ChangeSearchResult::UpTo(start) => {
                    let span = Span { start, end: span.end.clone() };
                    let begun = ReadSpan { span, columns: columns.clone(), since: *since };
                    return Ok([&[begun][..], &spans[at + 1..]].concat());
                }
            }
        }
        Ok(Vec::new())
    }

    /// Always false, unless the bug is planted that overlooks deletions.
    fn is_deletion_overlooked(&self, key: &[u8]) -> bool {
        let newest = || mvcc::newest(self.engine.as_ref(), key);
        planted("deletions-unseen") && matches!(newest(), Ok(Some(version)) if version.value.is_none())
    }
}

/// The limits of a scan that asks for `limit` pairs, or for all if that is 0.
pub(super) fn limits_of(limit: u64, room: usize) -> ScanLimits {
    ScanLimits { pairs: usize::try_from(limit).ok().filter(|limit| *limit > 0).unwrap_or(usize::MAX), bytes: room }
}

/// The answer to a scan for which the reply has no room.
pub(super) fn unread_scan_result(span: &Span) -> ReadResult {
    ReadResult::Pairs { pairs: Vec::new(), resume: Some(span.clone()) }
}

/// The bytes of the reply left for the request's later scans: none if this scan stopped short of its own limit.
pub(super) fn remaining_reply_bytes(result: &ReadResult, limits: ScanLimits) -> usize {
    let ReadResult::Pairs { pairs, resume } = result else { return limits.bytes };
    if resume.is_some() && pairs.len() < limits.pairs {
        return 0;
    }
    limits.bytes.saturating_sub(pairs.iter().map(|(key, value)| key.len() + value.len()).sum())
}

/// Reads one key. A read of the newest state also returns two IDs: that of the newest version, and the same unless it
/// is a tombstone.
fn get(gets: &mut KeyReader<'_>, key: &[u8], at: TxnId) -> Result<(ReadResult, (TxnId, TxnId)), Error> {
    let version = gets.version(key)?;
    let id = version.as_ref().filter(|_| at == READ_NEWEST_ID).map_or(TxnId(0), |version| version.id);
    let value = version.and_then(|version| version.value).map(Blob);
    let shown = if value.is_some() { id } else { TxnId(0) };
    Ok((ReadResult::Value(value), (id, shown)))
}
