//! Plain reads: calls of this node's gateway that are answered at once, or not at all.
//!
//! ```text
//!   term, generation, bounds ─► read at S allowed? ─► mutex: blocked? lock free? enter timestamp cache ─► engine ─► history, term
//! ```
//! These are the steps of `read.rs` and `locked_read.rs`, by the same functions. Where those would wait, refuse or return a state
//! above S, a plain read declines with `None`, and the gateway sends a request. So a plain read counts as load only once it is
//! answered.
//!
//! Invariant: a plain read that declines has waited in no queue, and keeps no lock that it could release.

use super::read::{MAX_READ_REPLY_BYTES, MIN_SPANS_FOR_SHARED_CURSOR, READ_NEWEST_ID, limits_of};
use crate::TxnId;
use crate::api::{HeldLocks, LockRetention, RangeRequest, Read, ReadResult, Request, TxnMeta};
use crate::mvcc::{MvccReader, ScanResult, UnresolvedAttempts};
use crate::participant::admit::{PendingRead, ReadTarget};
use crate::participant::locks::lock_request::LockRequest;
use crate::participant::service::Participant;
use bytes::Bytes;
use quorate_storage::mutation::planted;
use quorate_storage::store::ReplicaView;
use quorate_storage::{Error, Span};
use std::collections::BTreeSet;
use std::sync::Arc;

/// A plain read skips no key.
static EMPTY_SKIP_SET: BTreeSet<Vec<u8>> = BTreeSet::new();

impl Participant {
    /// The value of `key` at S.
    pub(crate) fn get_now(&self, generation: u64, meta: &TxnMeta, key: &[u8]) -> Option<Option<Bytes>> {
        let view = self.view_holding(generation, key)?;
        let value = self.read_admitted(&view, meta, &[key], |versions| versions.read_at(key, meta.read_id))?;
        self.count_gets(meta, &[key]);
        Some(value)
    }

    /// The values at S of the first of `keys`, up to the one that uses up `room` bytes.
    pub(crate) fn get_part_now(
        &self,
        generation: u64,
        meta: &TxnMeta,
        keys: &[&[u8]],
        mut room: usize,
    ) -> Option<Vec<Option<Bytes>>> {
        let view = self.view_holding(generation, keys.first()?)?;
        if !keys.iter().all(|key| view.descriptor.span.contains(key)) {
            return None;
        }
        let values = self.read_admitted(&view, meta, keys, |versions| {
            let mut gets = versions.key_reader(keys.iter().copied(), meta.read_id);
            let mut values = Vec::with_capacity(keys.len());
            while let Some(key) = keys.get(values.len()).filter(|_| room > 0) {
                let value = gets.version(key)?.and_then(|version| version.value);
                room = room.saturating_sub(value.as_ref().map_or(0, Bytes::len));
                values.push(value);
            }
            Ok(values)
        })?;
        self.count_gets(meta, keys);
        Some(values)
    }

    /// The first pairs of `span` at S, as a [`Read::Scan`] would give them.
    pub(crate) fn scan_now(
        &self,
        generation: u64,
        meta: &TxnMeta,
        span: &Span,
        limit: u64,
        reverse: bool,
    ) -> Option<ScanResult> {
        let view = self.ready_view(generation).ok().filter(|view| view.descriptor.span.covers(span))?;
        let scan = |versions: MvccReader<'_>| {
            versions.scan_at(span, meta.read_id, reverse, limits_of(limit, MAX_READ_REPLY_BYTES))
        };
        let scanned = self.read_admitted(&view, meta, &[span], scan)?;
        self.count_plain_read(meta, || vec![Read::Scan { span: span.clone(), limit, reverse }]);
        Some(scanned)
    }

    /// The pairs at S of the first of `spans`, which ascend and are disjoint, up to `limit` in all. Only the last result may have a `resume`.
    pub(crate) fn scan_many_now(
        &self,
        generation: u64,
        meta: &TxnMeta,
        spans: &[Span],
        limit: u64,
    ) -> Option<Vec<ScanResult>> {
        let bounds = Span::new(spans.first()?.start.as_slice(), spans.last()?.end.as_slice());
        let view = self.ready_view(generation).ok().filter(|view| view.descriptor.span.covers(&bounds))?;
        let at = meta.read_id;
        let results = self.read_admitted(&view, meta, &Vec::from_iter(spans), |versions| {
            let mut cursor = (spans.len() >= MIN_SPANS_FOR_SHARED_CURSOR).then(|| versions.span_cursor(&bounds, at));
            let mut left = limits_of(limit, MAX_READ_REPLY_BYTES);
            let mut results = Vec::with_capacity(spans.len());
            for span in spans {
                let scanned = match &mut cursor {
                    Some(cursor) => versions.scan_next(&mut **cursor, span, at, left)?,
                    None => versions.scan_at(span, at, false, left)?,
                };
                let bytes = scanned.pairs.iter().map(|(key, value)| key.len() + value.len()).sum();
                left.pairs -= scanned.pairs.len();
                left.bytes = left.bytes.saturating_sub(bytes);
                let is_last = scanned.resume.is_some() || left.pairs == 0 || left.bytes == 0;
                results.push(scanned);
                if is_last {
                    break;
                }
            }
            Ok(results)
        })?;
        let read = |span: &Span| Read::Scan { span: span.clone(), limit, reverse: false };
        self.count_plain_read(meta, || spans.iter().map(read).collect());
        Some(results)
    }

    /// The results of a [`Request::Read`] without locks.
    pub(crate) fn read_now(&self, request: &RangeRequest) -> Option<Vec<ReadResult>> {
        let Request::Read { meta, reads, lock: None, .. } = &request.request else { return None };
        let view = self.check(request).ok()?;
        let read =
            self.read_admitted(&view, meta, reads, |versions| self.evaluate_reads(reads, meta.read_id, versions))?;
        self.count_request(&request.request);
        Some(read.results)
    }

    /// Locks `key` and returns its value, if the lock is free and the key has no version above S.
    pub(crate) fn lock_now(&self, generation: u64, request: &mut LockRequest, key: &[u8]) -> Option<Option<Bytes>> {
        let view = self.view_holding(generation, key)?;
        let is_supported = matches!(request.lock.terms.keep, LockRetention::All | LockRetention::Absent);
        if !is_supported || !self.has_read_permission_now(&view, request.meta.read_id) {
            return None;
        }
        let unresolved = self.admit_with_lock(request, key)?;
        let found = self.read_under_lock(&view, request, key, unresolved.as_deref());
        match found {
            Some(_) => self.count_gets(&request.meta, &[key]),
            // The next request takes the lock under its own order, and may have to give it back.
            None => request.release(&mut self.state.lock(), &[key]),
        }
        found
    }

    fn view_holding(&self, generation: u64, key: &[u8]) -> Option<ReplicaView> {
        self.ready_view(generation).ok().filter(|view| view.descriptor.span.contains(key))
    }

    /// Records `reads` at S, and runs `read` on the engine.
    fn read_admitted<T>(
        &self,
        view: &ReplicaView,
        meta: &TxnMeta,
        reads: &[impl ReadTarget],
        read: impl FnOnce(MvccReader<'_>) -> Result<T, Error>,
    ) -> Option<T> {
        let at = meta.read_id;
        if !self.has_read_permission_now(view, at) {
            return None;
        }
        let reading = PendingRead { attempt: meta.attempt, reads, at, settled: at, skipped: &EMPTY_SKIP_SET };
        let unresolved = self.state.lock().admit_read(&reading).ok()?;
        self.validate_read_result(view, at, read(MvccReader::new(self.engine.as_ref(), unresolved.as_deref())))
    }

    /// The result of a read of the engine, unless its versions were collected or the leadership has ended meanwhile.
    fn validate_read_result<T>(&self, view: &ReplicaView, at: TxnId, read: Result<T, Error>) -> Option<T> {
        let read = read.map_err(|error| self.on_engine_error(error)).ok()?;
        self.check_not_collected(at).ok()?;
        self.current_view(view.descriptor.generation).ok()?;
        Some(read)
    }

    /// Takes the lock and records the read at S, both or neither: a read timestamp without the lock would push its holder's commit.
    /// Returns the intents that the read must treat as versions.
    fn admit_with_lock(&self, request: &mut LockRequest, key: &[u8]) -> Option<Option<Arc<UnresolvedAttempts>>> {
        let (owner, at) = (request.meta.owner(), request.meta.read_id);
        let reading = PendingRead {
            attempt: owner.attempt,
            reads: &[key],
            at,
            settled: READ_NEWEST_ID,
            skipped: &EMPTY_SKIP_SET,
        };
        let mut state = self.state.lock();
        if request.grant.is_some_and(|grant| !state.locks.still_holds(&HeldLocks { owner: owner.attempt, grant })) {
            return None;
        }
        state.check_read_admissible(&reading).ok()?;
        if !state.locks.try_request(key, owner, request.lock, request.order) {
            return None;
        }
        self.register_for_housekeeping(&mut state);
        request.on_key_locked(&mut state, key).ok()?;
        Some(state.record_read(&reading))
    }

    /// The newest value of a key that the request has locked; `None` if the transaction has to move its S for it.
    fn read_under_lock(
        &self,
        view: &ReplicaView,
        request: &LockRequest,
        key: &[u8],
        unresolved: Option<&UnresolvedAttempts>,
    ) -> Option<Option<Bytes>> {
        let at = request.meta.read_id;
        if request.after > at {
            return None;
        }
        let newest =
            self.validate_read_result(view, at, MvccReader::new(self.engine.as_ref(), unresolved).newest(key))?;
        if newest.as_ref().is_some_and(|version| version.id > at) && !planted("plain-lock-overtaken") {
            return None;
        }
        let value = newest.and_then(|version| version.value);
        if request.lock.terms.keep == LockRetention::Absent {
            let mut state = self.state.lock();
            if value.is_some() {
                request.release(&mut state, &[key]);
            } else if !request.confirm_absent_key_lock(&mut state, key) {
                return None;
            }
        }
        Some(value)
    }
}
