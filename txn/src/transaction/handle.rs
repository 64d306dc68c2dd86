//! A transaction as its session holds it: identity, buffered writes, savepoints, statements, its end.

use super::catalog::Catalog;
use super::client::Client;
use super::gaps::Gaps;
use super::known::Known;
use super::memory::Used;
use super::named::Named;
use super::observer::Watch;
use super::options::{CommitProtocol, First, Isolation, Mark, TxnOptions};
use super::overlay::{NEWEST, Overlay};
use super::progress::Progress;
use super::reads::{MOST_BYTES, MOST_SPANS, ReadSet};
use super::speculation::Speculated;
use crate::api::{Base, Holding, Request, TxnMeta};
use crate::error::{Error, Result, RetryReason};
use crate::jobs::Job;
use crate::lock::Grant;
use crate::oracle::{CommitIds, Reading};
use crate::router::Router;
use crate::{Attempt, Columns, CommitToken, ReadSpan, StartId, TxnId};
use futures::future::BoxFuture;
use quorate_storage::mutation::planted;
use quorate_storage::{Feature, RangeId, Span};
use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use tokio::sync::oneshot;

/// How long the end of a transaction waits until ranges of other nodes have let go of its locks.
const UNLOCKING: Duration = Duration::from_millis(50);

/// Rows that a single statement locks before it goes on without locks.
const MANY_LOCKS: usize = 4096;

/// What a transaction has locked in a range.
#[derive(Clone, Debug)]
pub(super) struct Locked {
    /// Where it has asked for locks.
    pub span: Span,
    /// What the range calls them, once it has granted any.
    pub grant: Option<Grant>,
}

/// Reads at an earlier S that must stay valid.
#[derive(Debug)]
pub(super) struct Promised {
    since: TxnId,
    reads: ReadSet,
    /// The spans and the bytes of these reads and of all before them.
    total: (usize, usize),
}

/// One attempt of a transaction. Dropping it without commit rolls it back.
#[derive(Debug, quorate_derive::SendSync)]
pub struct Transaction {
    pub(super) client: Client,
    pub(super) options: TxnOptions,
    pub(super) attempt: Attempt,
    /// The first attempt, under which the gateway counts the transaction as open, and which its commit token names.
    pub(super) first: Attempt,
    pub(super) start: StartId,
    pub(super) read_id: TxnId,
    pub(super) catalog: Catalog,
    /// The newest change of the catalog as of an S that a statement inside another has moved to.
    pub(super) newer_catalog: TxnId,
    pub(super) changes_catalog: bool,
    /// A commit ID that was drawn when the transaction began, or while it waited for a lock; until it is used.
    pub(super) drawn: Option<CommitIds>,
    /// Whether S was moved without a look at the newest change of the catalog.
    pub(super) catalog_assumed: bool,
    pub(super) lock_timeout: Option<Duration>,
    pub(super) protocol: CommitProtocol,
    pub(super) overlay: Overlay,
    /// Reads see the writes before this position.
    pub(super) sees: u64,
    /// Memory that the overlay takes.
    pub(super) memory: Used,
    /// Rows that came from their ranges.
    pub(super) known: Known,
    pub(super) gaps: Gaps,
    pub(super) requests: super::scan_many::RequestCounter,
    /// A row that was read before it was applied.
    pub(super) speculated: Option<Speculated>,
    /// Everything read (SERIALIZABLE only).
    pub(super) reads: ReadSet,
    /// What must stay valid below SERIALIZABLE, as read at S.
    pub(super) promised: ReadSet,
    /// The same of earlier statements (READ COMMITTED only).
    pub(super) promised_before: Vec<Promised>,
    /// Whether anything was read at S, at any level.
    pub(super) has_read: bool,
    /// Ranges that may hold volatile locks of the transaction.
    pub(super) locked: BTreeMap<RangeId, Locked>,
    /// Ascending; see [`Transaction::mark_private`].
    pub(super) private: Vec<Span>,
    /// Whether the cluster had [`Feature::LargeWrites`] when it began: all steps of a commit must agree on that.
    pub(super) large_writes: bool,
    progress: OnceLock<Arc<Progress>>,
    /// Requests for locks up to now.
    pub(super) lock_requests: u32,
    /// Those that were made before S was chosen (READ COMMITTED only).
    pub(super) locks_at_read_id: u32,
    /// Whether rows were locked to keep others out, not only to be written.
    pub(super) keeps_out: bool,
    /// The attempt that asked for these locks, or lays intents in pieces; the node counts it among those that do. Locks
    /// stay with it when a commit is pushed and needs another attempt, so that no other writer comes in between.
    pub(super) locker: Option<Attempt>,
    pub(super) named: Named,
    pub(super) finished: bool,
    /// What an observer is told at the end.
    pub(super) watch: Option<Box<Watch>>,
}

impl Transaction {
    pub(super) fn new(
        client: Client,
        options: TxnOptions,
        attempt: Attempt,
        start: StartId,
        reading: Reading,
        watch: Option<Box<Watch>>,
    ) -> Transaction {
        Transaction {
            memory: Used::of(client.write_memory()),
            large_writes: client.version().has(Feature::LargeWrites),
            client,
            options,
            attempt,
            first: attempt,
            start,
            read_id: reading.read_id,
            catalog: Catalog::of(reading),
            newer_catalog: reading.catalog_id,
            changes_catalog: false,
            drawn: None,
            catalog_assumed: false,
            lock_timeout: None,
            protocol: CommitProtocol::Auto,
            overlay: Overlay::default(),
            sees: NEWEST,
            known: Known::default(),
            gaps: Gaps::default(),
            requests: Default::default(),
            speculated: None,
            reads: ReadSet::default(),
            promised: ReadSet::default(),
            promised_before: Vec::new(),
            has_read: false,
            locked: BTreeMap::new(),
            private: Vec::new(),
            progress: OnceLock::new(),
            lock_requests: 0,
            locks_at_read_id: 0,
            keeps_out: false,
            locker: None,
            named: Named::default(),
            finished: false,
            watch,
        }
    }

    /// S: what the transaction sees.
    pub fn read_id(&self) -> TxnId {
        self.read_id
    }

    /// Age; give it to [`TxnOptions::start`] when running the transaction again.
    pub fn start_id(&self) -> StartId {
        self.start
    }

    /// Whether it was run before, as a transaction that could not be committed.
    pub fn is_again(&self) -> bool {
        self.start.first != self.first
    }

    /// Names this attempt to commit.
    pub fn attempt(&self) -> Attempt {
        self.attempt
    }

    /// By what the outcome of its commit can be found out ([`Client::status`]), from anywhere; `None` if it writes nothing.
    /// Ask for it when all writes are done, right before the commit.
    pub fn token(&self) -> Option<CommitToken> {
        if self.options.read_only || self.overlay.is_empty() {
            return None;
        }
        // Writes on disk that cannot be read cannot be committed either.
        let anchor = self.overlay.iter(&Span::all(), false).advance().ok()??.key.to_vec();
        Some(CommitToken { first: self.first, anchor })
    }

    /// Isolation level.
    pub fn isolation(&self) -> Isolation {
        self.options.isolation
    }

    /// How far its commit has come.
    pub fn progress(&self) -> Arc<Progress> {
        Arc::clone(self.progress.get_or_init(Arc::default))
    }

    /// Whether rows should be locked before they are changed. A lock costs more than the write, so a large statement that is a
    /// transaction of its own relies on the validation at its commit. If that fails it is run again, and locks every row.
    pub fn locks_to_write(&self) -> bool {
        let is_validated = self.options.isolation == Isolation::Serializable && self.options.first == First::OnlyWrite;
        self.memory.locked_rows() < MANY_LOCKS || !is_validated || self.is_again()
    }

    /// Whether anything has been written.
    pub fn has_writes(&self) -> bool {
        !self.overlay.is_empty()
    }

    /// Records the session and statement that `quorate.locks` shows for this transaction.
    pub fn works_on(&mut self, job: Arc<Job>) {
        self.client.open().works_on(self.first, job);
    }

    /// Goes on as another attempt.
    pub(super) fn become_attempt(&mut self, attempt: Attempt) {
        if attempt != self.attempt {
            self.attempt = attempt;
            self.client.open().goes_on(self.first, attempt);
        }
    }

    /// How long a read may wait before [`Error::LockTimeout`]; by default for ever.
    pub fn set_lock_timeout(&mut self, limit: Option<Duration>) {
        self.lock_timeout = limit;
    }

    /// How the transaction is to be committed.
    pub fn set_commit_protocol(&mut self, protocol: CommitProtocol) {
        self.protocol = protocol;
    }

    /// Buffers a write; `commit` refuses it in a read-only transaction. If it needs more memory than there is for writes
    /// ([`Client::limit_writes`]), what follows is refused with [`Error::OutOfMemory`] until it is undone; a caller that
    /// writes much without reading calls [`Transaction::make_room`].
    pub fn put(&mut self, key: Vec<u8>, value: Vec<u8>) {
        self.write(&key, Some(&value));
    }

    /// As [`Transaction::put`], whatever others have written there since S.
    pub fn put_any(&mut self, key: Vec<u8>, value: Vec<u8>) {
        self.write_over(Base::Any, &key, Some(&value));
    }

    /// Buffers a deletion.
    pub fn delete(&mut self, key: Vec<u8>) {
        self.write(&key, None);
    }

    /// As [`Transaction::delete`], whatever others have written there since S.
    pub fn delete_any(&mut self, key: Vec<u8>) {
        self.write_over(Base::Any, &key, None);
    }

    /// As [`Transaction::put`] with a value, and [`Transaction::delete`] without one.
    pub fn write(&mut self, key: &[u8], value: Option<&[u8]>) {
        self.write_over(self.base(), key, value);
    }

    fn write_over(&mut self, base: Base, key: &[u8], value: Option<&[u8]>) {
        self.memory.write(key.len(), value.map_or(0, <[u8]>::len));
        self.overlay.write(key, value, base);
    }

    /// What a write assumes of the version that it replaces. At SERIALIZABLE the read set tells at commit.
    pub(super) fn base(&self) -> Base {
        match self.options.isolation {
            Isolation::Serializable => Base::Any,
            Isolation::Snapshot | Isolation::ReadCommitted => Base::NotAfter(self.read_id),
        }
    }

    /// What was read in `span` at S must still hold at the commit ID, below SERIALIZABLE too: foreign keys, rows locked
    /// `FOR UPDATE` or `FOR SHARE`, whose locks may be lost. A key that the same statement writes needs no such promise.
    pub fn must_stay_valid(&mut self, span: Span, columns: &Columns) {
        if self.options.isolation != Isolation::Serializable {
            self.promised.add_span(span, columns);
            self.promised.bound(|_| false, 0);
        }
    }

    /// Brings the read set within its limits. That is done before a read, not after it: by then the keys of the previous one are
    /// written, if they ever will be.
    pub(super) fn bound_reads(&mut self) {
        // Without an answer of the disk a read stays in the set, which is safe.
        self.reads.bound(|key| self.overlay.has(key), self.overlay.mark());
    }

    /// As [`Transaction::must_stay_valid`], of a row that is locked so that others stay away from it (`FOR UPDATE` and its kin).
    pub fn must_be_held(&mut self, key: &[u8], columns: &Columns) {
        self.keeps_out = true;
        self.must_stay_valid(Span::point(key), columns);
    }

    /// What must stay valid below SERIALIZABLE, each with the S that it was read at.
    pub(super) fn promised_spans(&self) -> Vec<ReadSpan> {
        let mut spans = self.promised.spans(|_| false);
        for Promised { since, reads, .. } in &self.promised_before {
            let before = reads.spans(|_| false).into_iter();
            spans.extend(before.map(|read| ReadSpan { since: Some(*since), ..read }));
        }
        spans
    }

    /// READ COMMITTED: goes on at a new S. The promises so far are checked against the S that they had. When there are too many,
    /// all are brought to the new one, and kept as one set, which is bounded.
    pub(super) async fn move_read_id(&mut self, to: TxnId) -> Result<()> {
        let before = std::mem::replace(&mut self.read_id, to);
        self.locks_at_read_id = self.lock_requests;
        if self.promised.is_empty() {
            return Ok(());
        }
        let reads = std::mem::take(&mut self.promised);
        let (spans, bytes) = self.promised_before.last().map_or((0, 0), |earlier| earlier.total);
        let total = (spans + reads.len(), bytes + reads.bytes());
        self.promised_before.push(Promised { since: before, reads, total });
        if total.0 > MOST_SPANS || total.1 > MOST_BYTES {
            let (spans, at) = (self.promised_spans(), self.read_id);
            if !self.client.coordinator().refresh(self.meta(), spans.clone(), at, at, false).await? {
                return Err(Error::Retry(RetryReason::ReadConflict));
            }
            let mut all = ReadSet::default();
            spans.into_iter().for_each(|read| all.add_span(read.span, &read.columns));
            all.bound(|_| false, 0);
            self.promised_before = vec![Promised { since: at, total: (all.len(), all.bytes()), reads: all }];
        }
        Ok(())
    }

    /// The transaction changes the catalog: its commit ID becomes the oracle's catalog ID.
    pub fn changes_catalog(&mut self) {
        self.changes_catalog = true;
    }

    /// Whether it changes the catalog.
    pub fn is_changing_catalog(&self) -> bool {
        self.changes_catalog
    }

    /// A position in the buffered writes: of a statement or savepoint.
    pub fn mark(&self) -> Mark {
        let promises = self.promised_before.len() + usize::from(!self.promised.is_empty());
        Mark { writes: self.overlay.mark(), promises, locks: self.lock_requests, relied: self.catalog.mark() }
    }

    /// Gives back what was locked since `mark`: after [`Transaction::rollback_to`], if no statement goes on that needs it.
    #[crate::boxed]
    pub async fn unlock_since(&mut self, mark: Mark) {
        let (after, up_to) = (mark.locks, self.lock_requests);
        let Some(attempt) = self.locker.filter(|_| after < up_to && self.keeps_track()) else { return };
        self.known = Known::default();
        self.memory.unlock_after(after);
        self.follows_changes_since(after);
        for (range, locked) in &self.locked {
            let (router, span) = (Arc::clone(self.client.router()), locked.span.clone());
            let since = async move { unlock(&router, span, || Request::UnlockSince { attempt, after, up_to }).await };
            self.now_or_later(*range, Box::pin(since)).await;
        }
    }

    /// Whether ranges are asked for the names of locks, and for these at the end.
    pub(super) fn keeps_track(&self) -> bool {
        self.client.version().has(Feature::LockGrants)
    }

    /// The locks that ranges have granted.
    pub(super) fn holdings(&self) -> impl Iterator<Item = (&Span, Holding)> {
        let owner = self.locker;
        let holding = move |locked: &Locked| Some(Holding { owner: owner?, grant: locked.grant? });
        self.locked.values().filter_map(move |locked| Some((&locked.span, holding(locked)?)))
    }

    /// Notes what a range calls the locks that it has granted.
    ///
    /// # Errors
    /// [`RetryReason::LocksLost`] if it had another name for them.
    pub(super) fn granted(&mut self, range: RangeId, grant: Option<Grant>) -> Result<()> {
        if let Some(locked) = self.locked.get_mut(&range)
            && let Some(grant) = grant
            && *locked.grant.get_or_insert(grant) != grant
        {
            return Err(Error::Retry(RetryReason::LocksLost));
        }
        Ok(())
    }

    /// Undoes the writes since `mark`, and nothing need stay valid for them; locks and read set stay.
    pub fn rollback_to(&mut self, mark: Mark) {
        let before = self.overlay.writes();
        self.overlay.undo(mark.writes);
        self.reads.undo(mark.writes);
        if self.options.isolation == Isolation::ReadCommitted {
            self.catalog.undo(mark.relied);
        }
        self.memory.undo(before, self.overlay.writes(), self.overlay.spilled.resident());
        // Otherwise the statement of the mark still runs.
        if self.promised_before.len() >= mark.promises {
            self.promised_before.truncate(mark.promises);
            self.promised = ReadSet::default();
        }
    }

    /// READ COMMITTED: a new S for the next statement, or for the same one after [`Error::RestartStatement`]. At other
    /// levels nothing happens.
    ///
    /// # Errors
    /// [`Error::Retry`] if what the writes so far rely on in the catalog has changed;
    /// [`Error::Unavailable`] when the oracle cannot be reached.
    #[crate::boxed]
    pub async fn restart_statement(&mut self) -> Result<()> {
        self.check_open()?;
        if self.options.isolation == Isolation::ReadCommitted {
            let reading = self.client.oracle().read_id().await?;
            if self.overlay.is_empty() && self.promised.is_empty() && self.promised_before.is_empty() {
                // Nothing of the statements before is checked any more.
                self.catalog.forget();
            }
            self.move_catalog(reading).await?;
            self.move_read_id(reading.read_id).await?;
        }
        Ok(())
    }

    /// Drops writes and volatile locks.
    #[crate::boxed]
    pub async fn rollback(&mut self) {
        if !self.finished {
            self.finished = true;
            self.release().await;
        }
    }

    pub(super) fn check_open(&self) -> Result<()> {
        if self.finished { Err(Error::Finished) } else { Ok(()) }
    }

    pub(super) fn meta(&self) -> TxnMeta {
        TxnMeta { attempt: self.attempt, start: self.start, read_id: self.read_id }
    }

    /// A lock was granted on the state at `newest`, above S: moves S up, if the isolation level and the reads allow it.
    /// `alone`: all that was read with the lock holds at `newest`. Returns whether it holds at the new S too; if not, the
    /// caller reads again.
    ///
    /// The first to read anything goes on at `newest`: an ID that was handed out, so nothing acknowledged before the
    /// transaction began is above it. Others go on at a fresh S, so that the rows which they lock next are not newer
    /// again.
    pub(super) async fn overtaken(&mut self, newest: TxnId, alone: bool) -> Result<bool> {
        match self.options.isolation {
            Isolation::ReadCommitted => return Err(Error::RestartStatement),
            Isolation::Snapshot if self.has_read || !self.overlay.is_empty() => {
                return Err(Error::Retry(RetryReason::WriteConflict { newest }));
            }
            Isolation::Serializable if self.options.read_only && self.has_read => {
                return Err(Error::Retry(RetryReason::ReadConflict));
            }
            Isolation::Snapshot | Isolation::Serializable => {}
        }
        if alone && (!self.has_read || planted("lock-unrefreshed")) {
            self.read_id = newest;
            self.catalog_assumed = true;
            return Ok(true);
        }
        self.go_on_at_fresh_id().await?;
        Ok(false)
    }

    /// Moves S up to now, if all that was read holds there. READ COMMITTED does so by itself.
    ///
    /// # Errors
    /// [`Error::Retry`] if something does not, or at REPEATABLE READ if anything was read.
    #[crate::boxed]
    pub async fn advance(&mut self) -> Result<()> {
        match self.options.isolation {
            Isolation::ReadCommitted => Ok(()),
            Isolation::Snapshot if self.has_read || !self.overlay.is_empty() => {
                Err(Error::Retry(RetryReason::ReadConflict))
            }
            Isolation::Snapshot | Isolation::Serializable => self.go_on_at_fresh_id().await,
        }
    }

    async fn go_on_at_fresh_id(&mut self) -> Result<()> {
        let reading = self.client.oracle().read_id_to_write().await?;
        self.move_catalog(reading).await?;
        self.bound_reads();
        let mut spans = self.reads.spans(|_| false);
        spans.extend(self.reads.overwritten().cloned());
        let coordinator = self.client.coordinator();
        if !coordinator.refresh(self.meta(), spans, self.read_id, reading.read_id, false).await? {
            return Err(Error::Retry(RetryReason::ReadConflict));
        }
        self.read_id = reading.read_id;
        Ok(())
    }

    /// The commit of this attempt dropped its locks in these ranges.
    pub(super) fn unlocked_by_commit(&mut self, ranges: &[RangeId]) {
        if self.locker == Some(self.attempt) {
            self.locked.retain(|range, _| !ranges.contains(range));
        }
    }

    /// Returns the attempt that had the locks.
    fn no_longer_locking(&mut self) -> Attempt {
        let Some(locker) = self.locker.take() else { return self.attempt };
        self.client.end_locking(locker);
        locker
    }

    /// Drops volatile locks everywhere: here at once, elsewhere behind the caller's back.
    pub(super) async fn release(&mut self) {
        let attempt = self.no_longer_locking();
        for (range, locked) in std::mem::take(&mut self.locked) {
            let router = Arc::clone(self.client.router());
            let unlocking = async move { unlock(&router, locked.span, || Request::Unlock { attempt }).await };
            self.now_or_later(range, Box::pin(unlocking)).await;
        }
    }

    /// Does what concerns a range: at once if it is led here, else behind the caller's back. A transaction with explicit
    /// locks waits briefly for their release, so that the rows are free when its client gets the answer. The future is
    /// boxed because it is large, and would otherwise be part of every caller's future.
    async fn now_or_later(&self, range: RangeId, work: BoxFuture<'static, ()>) {
        let router = self.client.router();
        if router.is_local(range) {
            return work.await;
        }
        let (done, told) = oneshot::channel::<()>();
        router.tasks().spawn(async move {
            work.await;
            drop(done);
        });
        if self.keeps_out {
            router.runtime().timeout(UNLOCKING, told).await;
        }
    }
}

/// Tells the range that has `span`, and those that were split off it, to let go of locks.
pub(super) async fn unlock(router: &Router, mut span: Span, make: impl Fn() -> Request) {
    while span.start < span.end {
        let told = async {
            router.send_to_key(&span.start, &make).await?;
            router.locate(&span.start).await
        };
        match told.await {
            Ok(route) => span.start.clone_from(&route.descriptor.span.end),
            Err(error) => return tracing::debug!(%error, "volatile locks are left to their range"),
        }
    }
}

impl Drop for Transaction {
    fn drop(&mut self) {
        let attempt = self.no_longer_locking();
        self.client.open().ended(self.first);
        if self.finished || self.locked.is_empty() || tokio::runtime::Handle::try_current().is_err() {
            return;
        }
        let router = Arc::clone(self.client.router());
        let locked = std::mem::take(&mut self.locked);
        let tasks = router.tasks().clone();
        let unlocking = async move {
            for locked in locked.into_values() {
                unlock(&router, locked.span, || Request::Unlock { attempt }).await;
            }
        };
        tasks.spawn(unlocking);
    }
}
