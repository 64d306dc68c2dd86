//! Reads that lock: `FOR UPDATE`, `FOR SHARE`, and rows about to be written.
//!
//! Keys are locked first, then their newest state is read, so that a request that waited sees what the previous holder
//! wrote. The result is the state at one ID: at S if no newer version was found, else at the newest ID found.
//!
//! Locks can be lost while a request waits for further ones: a silent gateway's locks are given to others, and the lock
//! that it waits for may be granted to it at that very moment. All locks of an attempt share one [grant](GrantId) as long
//! as none is lost, so the request compares the grant after each lock.
//!
//! A transaction that locks one key and reveals nothing before it has committed need not wait until the key's newest
//! version is applied. It reads the proposed version (see [`crate::participant::commits::commit_one`]) without recording the read, and its commit
//! requires exactly that version.

use super::handover::LockArguments;
use super::lock_request::LockRequest;
use crate::TxnId;
use crate::api::{Blob, LockClass, LockRetention, LockWait, Read, ReadResult, RegisterState, Reply, TxnMeta};
use crate::lock::{GrantId, LockSpec, is_table_key};
use crate::mvcc::{self, MvccReader, UnresolvedAttempts, Version};
use crate::participant::admit::{Blocker, PendingRead};
use crate::participant::reads::read::READ_NEWEST_ID;
use crate::participant::service::{EarlyReply, Participant};
use crate::participant::state::ParticipantState;
use crate::participant::wait::QueuedRequest;
use quorate_net::runtime::Instant;
use quorate_storage::Span;
use quorate_storage::mutation::planted;
use quorate_storage::store::ReplicaView;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

/// How often a read restarts after concurrent writes, before its gateway is asked to retry.
const MAX_READ_RESTARTS: usize = 16;

/// How long NOWAIT and SKIP LOCKED wait for a row that is being committed. The writer's client may already have been
/// told of the commit before this range hears of it.
const NOWAIT_GRACE: Duration = Duration::from_millis(50);

/// With more intents than this in a span, SKIP LOCKED considers only those of one page.
const SKIP_LOCKED_PAGING_THRESHOLD: usize = 64;

/// A read that locks, and what it has locked so far.
struct LockingRead<'a> {
    request: LockRequest,
    reads: &'a [Read],
    wait: LockWait,
    /// Rows of scans that are locked.
    locked: BTreeSet<Vec<u8>>,
    /// Keys that are left out because another transaction holds them.
    skipped: BTreeSet<Vec<u8>>,
    /// Whether it had to wait for a lock.
    waited: bool,
    /// The end of its [`NOWAIT_GRACE`] for the commits of the locks' holders, once it has met one.
    pauses_until: Option<Instant>,
}

/// The result of reading the newest state.
struct NewestReadResult {
    results: Vec<ReadResult>,
    /// The ID at which the result is valid and recorded.
    at: TxnId,
    /// The ID since which the keys in the results are unchanged.
    shown: TxnId,
}

impl Participant {
    /// Locks what the reads find, then reads the newest state. Also returns the grant of the attempt's locks, and the ID
    /// above which it has to commit.
    pub(in crate::participant) async fn read_locked(
        self: &Arc<Self>,
        view: &ReplicaView,
        locking: LockArguments,
    ) -> Result<(Reply, Option<GrantId>, TxnId), EarlyReply> {
        let LockArguments { meta, ref reads, lock: (mode, wait), speculative, terms, order, held } = locking;
        let request = LockRequest::new(meta, LockSpec { mode, terms }, order, held);
        let page = if wait == LockWait::SkipLocked { self.split_first_page(meta, reads)? } else { None };
        let reads = page.as_ref().map_or(reads.as_slice(), |(page, _)| std::slice::from_ref(page));
        let (locked, skipped) = (BTreeSet::new(), BTreeSet::new());
        let (waited, pauses_until) = (false, None);
        let mut locker = LockingRead { request, reads, wait, locked, skipped, waited, pauses_until };
        for read in reads {
            if let Read::Get { key } = read {
                self.lock_key(view, &mut locker, key).await?;
            }
        }
        if speculative
            && let [Read::Get { key }] = reads
            && let Some(reply) = self.read_speculatively(&locker, key)?
        {
            return Ok((reply, locker.request.grant, locker.request.after));
        }
        for _ in 0..MAX_READ_RESTARTS {
            let NewestReadResult { results, at, shown } = self.read_newest(view, &mut locker).await?;
            let found = locker.not_yet_locked(&results);
            if found.is_empty() {
                // A read that skips rows depends only on those that it returns.
                let since = if wait == LockWait::SkipLocked { shown } else { at };
                let newest = (since > meta.read_id).then_some(since);
                let drawn = if locker.waited { self.take_preallocated_id(at) } else { None };
                if terms.keep == LockRetention::Absent {
                    // A key for which the reply has no room is locked again by the request that asks for it next.
                    let taken = reads.iter().enumerate().filter_map(|(at, read)| match (read, results.get(at)) {
                        (Read::Get { key }, Some(ReadResult::Value(Some(_))) | None) => Some(key.as_slice()),
                        _ => None,
                    });
                    let mut state = self.state.lock();
                    if !locker.confirm_absent_key_locks(&mut state, &results) {
                        continue;
                    }
                    locker.request.release(&mut state, &Vec::from_iter(taken));
                } else if terms.keep == LockRetention::Present {
                    let free = reads.iter().zip(&results).filter_map(|pair| match pair {
                        (Read::Get { key }, ReadResult::Value(None)) if is_table_key(key) => Some(key.as_slice()),
                        _ => None,
                    });
                    locker.request.release(&mut self.state.lock(), &Vec::from_iter(free));
                }
                let mut results = locker.without_skipped(results);
                if let (Some((_, rest)), [ReadResult::Pairs { resume, .. }]) = (&page, results.as_mut_slice()) {
                    let Span { start, end } = resume.take().unwrap_or_else(|| rest.clone());
                    *resume = Some(Span { start: start.min(rest.start.clone()), end: end.max(rest.end.clone()) });
                }
                return Ok((
                    Reply::Rows { results, newest, drawn, speculated: None },
                    locker.request.grant,
                    locker.request.after,
                ));
            }
            for key in found {
                if self.lock_key(view, &mut locker, &key).await? {
                    locker.locked.insert(key);
                }
            }
        }
        Err(Box::new(Reply::NotReady))
    }

    /// Splits a scan over many intents into its first page and the rest, since all intents of a span are skipped one by
    /// one. Any split point is correct, so the engine is read without admission.
    fn split_first_page(&self, meta: TxnMeta, reads: &[Read]) -> Result<Option<(Read, Span)>, EarlyReply> {
        let &[Read::Scan { ref span, limit, reverse }] = reads else { return Ok(None) };
        if self
            .state
            .lock()
            .intents
            .blocks_span(span, READ_NEWEST_ID, [meta.attempt; 2])
            .nth(SKIP_LOCKED_PAGING_THRESHOLD)
            .is_none()
        {
            return Ok(None);
        }
        let versions = MvccReader::new(self.engine.as_ref(), None);
        let mut found =
            self.evaluate_reads(reads, READ_NEWEST_ID, versions).map_err(|error| self.on_engine_error(error))?;
        let Some(ReadResult::Pairs { resume: Some(rest), .. }) = found.results.pop() else { return Ok(None) };
        let (start, end) = if reverse { (&rest.end, &span.end) } else { (&span.start, &rest.start) };
        Ok(Some((Read::Scan { span: Span::new(start.clone(), end.clone()), limit, reverse }, rest)))
    }

    /// Answers a read of a key that the request has locked, if the key's newest version is proposed but not yet
    /// applied.
    fn read_speculatively(&self, locker: &LockingRead<'_>, key: &[u8]) -> Result<Option<Reply>, EarlyReply> {
        let proposed = {
            let state = self.state.lock();
            state.latches.newest_proposed(key).filter(|_| !state.latches.is_latched(key)).cloned()
        };
        let Some(proposed) = proposed else { return Ok(None) };
        let Version { id, value } =
            mvcc::decode_newest(&proposed.stored).map_err(|error| self.on_engine_error(error))?;
        let at = id.max(locker.request.meta.read_id);
        let (newest, drawn) = ((at > locker.request.meta.read_id).then_some(at), self.take_preallocated_id(at));
        let results = vec![ReadResult::Value(value.map(Blob))];
        Ok(Some(Reply::Rows { results, newest, drawn, speculated: Some(id) }))
    }

    /// Locks one key; `false` if it was skipped.
    async fn lock_key(&self, view: &ReplicaView, locker: &mut LockingRead<'_>, key: &[u8]) -> Result<bool, EarlyReply> {
        let owner = locker.request.meta.owner();
        let is_instant = locker.request.lock.terms.keep == LockRetention::Nothing;
        if locker.wait != LockWait::Wait {
            self.await_committers(view, locker, key).await?;
        }
        let waiting = {
            let mut state = self.state.lock();
            if state.frozen {
                // The locks are being handed over to another leader.
                return Err(Box::new(Reply::NotReady));
            }
            if locker.wait != LockWait::Wait && state.locks.would_wait(key, owner, locker.request.lock) {
                return locker.skip_or_refuse(key);
            }
            if is_instant && !state.locks.would_wait(key, owner, locker.request.lock) {
                locker.request.record_reclaim_conflict(&mut state, key);
                return Ok(true);
            }
            let ticket = state.issue_ticket();
            let is_granted = state.locks.request(key, owner, locker.request.lock, locker.request.order, ticket);
            self.register_for_housekeeping(&mut state);
            if is_granted {
                return locker.request.on_key_locked(&mut state, key).map(|()| true);
            }
            QueuedRequest::new(self, (ticket, state.register_waiter(ticket)))
        };
        locker.waited = true;
        self.seams.waiting.notify_one();
        waiting.await_wakeup().await?;
        self.current_view(view.descriptor.generation)?;
        let mut state = self.state.lock();
        if is_instant {
            locker.request.release(&mut state, &[key]);
        }
        locker.request.on_key_locked(&mut state, key).map(|()| true)
    }

    /// Waits a moment while a lock on `key` stops the request, and its holder has voted in this range.
    async fn await_committers(
        &self,
        view: &ReplicaView,
        locker: &mut LockingRead<'_>,
        key: &[u8],
    ) -> Result<(), EarlyReply> {
        loop {
            let (waiting, left) = {
                let mut state = self.state.lock();
                let Some(written) = locker.committing_holder_intent_key(&state, key) else { return Ok(()) };
                let now = self.runtime.now();
                let left = locker.pauses_until.get_or_insert(now + NOWAIT_GRACE).saturating_duration_since(now);
                if left.is_zero() {
                    return Ok(());
                }
                (QueuedRequest::new(self, state.wait_on(written, None)), left)
            };
            self.runtime.timeout(left, waiting.await_wakeup()).await.transpose()?;
            self.current_view(view.descriptor.generation)?;
        }
    }

    /// Reads the newest state once no write to it is in flight, and records the read at the ID where it is valid.
    async fn read_newest(
        self: &Arc<Self>,
        view: &ReplicaView,
        locker: &mut LockingRead<'_>,
    ) -> Result<NewestReadResult, EarlyReply> {
        let read_id = locker.request.meta.read_id;
        let mut at = read_id;
        for _ in 0..MAX_READ_RESTARTS {
            self.await_read_permission(view, at).await?;
            let unresolved = self.admit_newest(view, locker, at).await?;
            // A later deletion changes the result as a later row does, so it must raise the ID too.
            let recorded = if planted("lock-skips-deletions") { READ_NEWEST_ID } else { at };
            let versions = MvccReader::new(self.engine.as_ref(), unresolved.as_deref()).with_deletions_after(recorded);
            let read = self.evaluate_reads(locker.reads, READ_NEWEST_ID, versions);
            let mut read = read.map_err(|error| self.on_engine_error(error))?;
            self.check_not_collected(read_id)?;
            self.current_view(view.descriptor.generation)?;
            if read.greatest <= at {
                if read.shown > read_id && !locker.skipped.is_empty() {
                    // A skipped row may bear the ID of a large commit that is not decided.
                    let reads = locker.unskipped_reads(&read.results);
                    let kept = self.evaluate_reads(&reads, READ_NEWEST_ID, versions);
                    let kept = kept.map_err(|error| self.on_engine_error(error))?;
                    if kept.results.len() == reads.len() {
                        read.shown = read.shown.min(kept.greatest);
                    }
                }
                if at > read_id && locker.request.lock.terms.class == LockClass::Firm {
                    self.release_deleted(locker, &read.results, versions)?;
                }
                return Ok(NewestReadResult { results: read.results, at, shown: read.shown });
            }
            at = read.greatest;
        }
        Err(Box::new(Reply::NotReady))
    }

    /// Releases the rows that were deleted since S. The statement starts again without them, and their locks would stop the next
    /// inserters of these keys.
    fn release_deleted(
        &self,
        locker: &mut LockingRead<'_>,
        results: &[ReadResult],
        versions: MvccReader<'_>,
    ) -> Result<(), EarlyReply> {
        if locker.request.lock.terms.keep != LockRetention::All {
            return Ok(());
        }
        let versions = versions.with_deletions_after(locker.request.meta.read_id);
        let mut gone = locker.locked.clone();
        for (read, result) in locker.reads.iter().zip(results) {
            match (read, result) {
                // The guard of a constraint has no value either, but no tombstone.
                (Read::Get { key }, ReadResult::Value(None)) => {
                    let alone = self.evaluate_reads(std::slice::from_ref(read), READ_NEWEST_ID, versions);
                    if alone.map_err(|error| self.on_engine_error(error))?.greatest > locker.request.meta.read_id {
                        gone.insert(key.clone());
                    }
                }
                (_, ReadResult::Pairs { pairs, .. }) => {
                    for (key, _) in pairs {
                        gone.remove(&**key);
                    }
                }
                _ => {}
            }
        }
        gone.retain(|key| is_table_key(key));
        locker.locked.retain(|key| !gone.contains(key));
        locker.request.release(&mut self.state.lock(), &Vec::from_iter(gone.iter().map(Vec::as_slice)));
        Ok(())
    }

    async fn admit_newest(
        &self,
        view: &ReplicaView,
        locker: &mut LockingRead<'_>,
        at: TxnId,
    ) -> Result<Option<Arc<UnresolvedAttempts>>, EarlyReply> {
        let may_wait = locker.wait == LockWait::Wait;
        let mut waited = false;
        loop {
            let mut held = Vec::new();
            let reading = PendingRead {
                attempt: locker.request.meta.attempt,
                reads: locker.reads,
                at,
                settled: READ_NEWEST_ID,
                skipped: &locker.skipped,
            };
            let admission = self.admit(view, locker.request.meta.attempt, |state| match state.admit_read(&reading) {
                Err(Blocker::Intent(key)) if !may_wait && (waited || state.intents.is_held_by_detached(&key)) => {
                    held.push(key);
                    for read in locker.reads.iter().filter(|_| locker.wait == LockWait::SkipLocked) {
                        let span = match read {
                            Read::Get { key } => &Span::point(key),
                            Read::Scan { span, .. } => span,
                        };
                        let keys =
                            state.intents.blocks_span(span, READ_NEWEST_ID, [reading.attempt; 2]).map(|(key, _)| key);
                        held.extend(
                            keys.filter(|key| waited || state.intents.is_held_by_detached(key)).map(<[u8]>::to_vec),
                        );
                    }
                    Ok(None)
                }
                other => other,
            });
            let unresolved = if may_wait || waited {
                admission.await?
            } else {
                match self.runtime.timeout(NOWAIT_GRACE, admission).await {
                    Some(admitted) => admitted?,
                    None => {
                        waited = true;
                        continue;
                    }
                }
            };
            if held.is_empty() {
                return Ok(unresolved);
            }
            for key in held {
                locker.skip_or_refuse(&key)?;
            }
        }
    }
}

impl LockingRead<'_> {
    /// If the request would wait for `key`: a key with an intent of one of its holders, whose commit is about to be decided.
    fn committing_holder_intent_key(&self, state: &ParticipantState, key: &[u8]) -> Option<Vec<u8>> {
        if state.intents.is_empty() || !state.locks.would_wait(key, self.request.meta.owner(), self.request.lock) {
            return None;
        }
        let span = Span::point(key);
        let is_holder = |start| state.locks.within(&span).any(|(_, holder, _)| holder == start);
        let mut voters = state.intents.holders().filter(|it| it.state != RegisterState::Pending && !it.detached);
        voters.find(|it| !it.state.is_decided() && is_holder(it.start))?.keys.first().map(<[u8]>::to_vec)
    }

    /// Confirms an inserter's locks on the keys that are free. False if a deletion has passed one since it was read.
    fn confirm_absent_key_locks(&self, state: &mut ParticipantState, results: &[ReadResult]) -> bool {
        let mut is_current = true;
        for pair in self.reads.iter().zip(results) {
            if let (Read::Get { key }, ReadResult::Value(None)) = pair {
                is_current &= self.request.confirm_absent_key_lock(state, key);
            }
        }
        is_current
    }

    /// Handles a key that another transaction holds, for a request that does not wait.
    fn skip_or_refuse(&mut self, key: &[u8]) -> Result<bool, EarlyReply> {
        if self.wait == LockWait::NoWait {
            return Err(Box::new(Reply::LockNotAvailable { key: key.to_vec() }));
        }
        self.skipped.insert(key.to_vec());
        Ok(false)
    }

    fn not_yet_locked(&self, results: &[ReadResult]) -> Vec<Vec<u8>> {
        let mut found = Vec::new();
        for result in results {
            let ReadResult::Pairs { pairs, .. } = result else {
                continue;
            };
            let new = pairs.iter().filter(|(key, _)| !self.locked.contains(&**key) && !self.skipped.contains(&**key));
            found.extend(new.map(|(key, _)| key.to_vec()));
        }
        found
    }

    /// Reads of the rows in `results` that are not skipped.
    fn unskipped_reads(&self, results: &[ReadResult]) -> Vec<Read> {
        let mut keys: Vec<&[u8]> = Vec::new();
        for (read, result) in self.reads.iter().zip(results) {
            match (read, result) {
                (Read::Get { key }, ReadResult::Value(Some(_))) => keys.push(key),
                (_, ReadResult::Pairs { pairs, .. }) => keys.extend(pairs.iter().map(|(key, _)| &**key)),
                _ => {}
            }
        }
        keys.into_iter().filter(|key| !self.skipped.contains(*key)).map(|key| Read::Get { key: key.to_vec() }).collect()
    }

    fn without_skipped(&self, mut results: Vec<ReadResult>) -> Vec<ReadResult> {
        if self.skipped.is_empty() {
            return results;
        }
        for (read, result) in self.reads.iter().zip(&mut results) {
            match (read, result) {
                (Read::Get { key }, ReadResult::Value(value)) if self.skipped.contains(key) => *value = None,
                (_, ReadResult::Pairs { pairs, .. }) => pairs.retain(|(key, _)| !self.skipped.contains(&**key)),
                _ => {}
            }
        }
        results
    }
}
