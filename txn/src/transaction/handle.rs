//! A transaction as its session holds it: identity, buffered writes, savepoints, statements, its end.

use super::client::Client;
use super::commits::progress::CommitProgress;
use super::locks::TxnLocks;
use super::named::NamedLockDependencies;
use super::observer::Observations;
use super::options::{CommitProtocol, FirstOperation, Isolation, TxnOptions, WriteMark};
use super::reads::TxnReads;
use super::snapshot::TxnSnapshot;
use super::writes::TxnWrites;
use crate::api::{BaseVersion, TxnMeta};
use crate::error::{Error, Result};
use crate::inspect::OpenTransactionEntry;
use crate::jobs::Job;
use crate::oracle::{CommitIds, ReadTimestampInfo};
use crate::{Attempt, CommitToken, TxnAge, TxnId};
use quorate_storage::invariant;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

/// The number of rows that a single statement locks before it continues without locks.
const MAX_STATEMENT_ROW_LOCKS: usize = 4096;

/// One attempt of a transaction. Dropping it without commit rolls it back.
#[derive(Debug, quorate_derive::SendSync)]
pub struct Transaction {
    pub(super) client: Client,
    pub(super) options: TxnOptions,
    pub(super) attempt: Attempt,
    /// The first attempt, which its commit token names.
    pub(super) first: Attempt,
    /// The entry of this transaction in the gateway's list of open ones.
    pub(super) listed: OpenTransactionEntry,
    pub(super) start: TxnAge,
    pub(super) snapshot: TxnSnapshot,
    pub(super) reads: TxnReads,
    pub(super) locks: TxnLocks,
    pub(super) writes: TxnWrites,
    pub(super) protocol: CommitProtocol,
    progress: OnceLock<Arc<CommitProgress>>,
    pub(super) named: NamedLockDependencies,
    pub(super) finished: bool,
    /// The record that an observer receives at the end.
    pub(super) observations: Option<Box<Observations>>,
}

impl Transaction {
    pub(super) fn new(
        client: Client,
        options: TxnOptions,
        attempt: Attempt,
        start: TxnAge,
        reading: ReadTimestampInfo,
        drawn: Option<CommitIds>,
        observations: Option<Box<Observations>>,
    ) -> Transaction {
        // The calls that may unwind come first. A part that is built before one of them has to be copied into its place.
        Transaction {
            listed: client.open().register(attempt, options.isolation),
            writes: TxnWrites::new(&client),
            reads: TxnReads::default(),
            locks: TxnLocks::new(),
            client,
            options,
            attempt,
            first: attempt,
            start,
            snapshot: TxnSnapshot::new(reading, drawn),
            protocol: CommitProtocol::Auto,
            progress: OnceLock::new(),
            named: NamedLockDependencies::default(),
            finished: false,
            observations,
        }
    }

    /// S: the ID at which the transaction reads.
    pub fn read_id(&self) -> TxnId {
        self.snapshot.read_id()
    }

    /// The transaction's age; pass it in [`TxnOptions::start`] when running the transaction again.
    pub fn start_id(&self) -> TxnAge {
        self.start
    }

    /// Whether this is a retry of a transaction that failed to commit.
    pub fn is_retry(&self) -> bool {
        self.start.first != self.first
    }

    /// The current attempt to commit.
    pub fn attempt(&self) -> Attempt {
        self.attempt
    }

    /// The token by which any node can find out the commit's outcome ([`Client::status`]); `None` if the transaction
    /// writes nothing. Ask for it when all writes are done: right before the commit, or after it.
    pub fn token(&self) -> Option<CommitToken> {
        Some(CommitToken { first: self.first, anchor: self.anchor()?.into_vec() })
    }

    /// Isolation level.
    pub fn isolation(&self) -> Isolation {
        self.options.isolation
    }

    /// The progress of its commit.
    pub fn progress(&self) -> Arc<CommitProgress> {
        Arc::clone(self.progress.get_or_init(Arc::default))
    }

    /// Whether rows should be locked before they are changed. A lock costs more than the write, so a large statement that is a
    /// transaction of its own relies on the validation at its commit. If that fails it is run again, and locks every row.
    pub fn should_lock_before_write(&self) -> bool {
        let is_validated =
            self.options.isolation == Isolation::Serializable && self.options.first == FirstOperation::OnlyWrite;
        let is_large = self.writes.memory().locked_rows() >= MAX_STATEMENT_ROW_LOCKS || self.locks.expects_many_changes;
        !is_large || !is_validated || self.is_retry()
    }

    /// Declares that the statement is about to change so many further rows. If it would [stop locking](Self::should_lock_before_write)
    /// among them, it stops now.
    pub fn expect_row_changes(&mut self, rows: usize) {
        self.locks.expects_many_changes |= self.writes.memory().locked_rows() + rows > MAX_STATEMENT_ROW_LOCKS;
    }

    /// Whether anything has been written.
    pub fn has_writes(&self) -> bool {
        !self.writes.overlay().is_empty()
    }

    /// Records the session and statement that `quorate.locks` shows for this transaction.
    pub fn set_job(&mut self, job: Arc<Job>) {
        self.client.open().set_job(self.listed, job);
    }

    /// Continues as another attempt.
    pub(super) fn become_attempt(&mut self, attempt: Attempt) {
        if attempt != self.attempt {
            invariant!(attempt.counter > self.attempt.counter, "an attempt is used again");
            self.end_writing_intents();
            self.attempt = attempt;
            self.client.open().set_attempt(self.listed, attempt, self.locks.owner());
        }
    }

    /// Sets how long a read may wait before [`Error::LockTimeout`]; by default there is no limit.
    pub fn set_lock_timeout(&mut self, limit: Option<Duration>) {
        self.locks.replace_timeout(limit);
    }

    /// Sets the commit protocol.
    pub fn set_commit_protocol(&mut self, protocol: CommitProtocol) {
        self.protocol = protocol;
    }

    /// Buffers a write; `commit` refuses it in a read-only transaction. If the write exceeds the memory limit
    /// ([`Client::set_write_memory_limit`]), later operations fail with [`Error::OutOfMemory`] until it is undone. A caller that
    /// writes much without reading must call [`Transaction::spill_if_needed`].
    pub fn put(&mut self, key: Vec<u8>, value: Vec<u8>) {
        self.write(&key, Some(&value));
    }

    /// A blind [`Transaction::put`]: it does not conflict with other writes of the key since S.
    pub fn put_blind(&mut self, key: Vec<u8>, value: Vec<u8>) {
        self.writes.write(BaseVersion::Any, &key, Some(&value));
    }

    /// Buffers a deletion.
    pub fn delete(&mut self, key: Vec<u8>) {
        self.write(&key, None);
    }

    /// A blind [`Transaction::delete`]: it does not conflict with other writes of the key since S.
    pub fn delete_blind(&mut self, key: Vec<u8>) {
        self.writes.write(BaseVersion::Any, &key, None);
    }

    /// As [`Transaction::put`] with a value, and [`Transaction::delete`] without one.
    pub fn write(&mut self, key: &[u8], value: Option<&[u8]>) {
        self.writes.write(self.write_base(), key, value);
    }

    /// The base of a new write. At SERIALIZABLE the read set determines it at commit.
    pub(super) fn write_base(&self) -> BaseVersion {
        match self.options.isolation {
            Isolation::Serializable => BaseVersion::Any,
            Isolation::Snapshot | Isolation::ReadCommitted => BaseVersion::NotAfter(self.snapshot.read_id()),
        }
    }

    /// Marks the transaction as changing the catalog: its commit ID becomes the oracle's catalog ID.
    pub fn mark_catalog_change(&mut self) {
        self.writes.mark_catalog_change();
    }

    /// Whether it changes the catalog.
    pub fn is_changing_catalog(&self) -> bool {
        self.writes.changes_catalog()
    }

    /// A position in the buffered writes: of a statement or savepoint.
    pub fn mark(&self) -> WriteMark {
        WriteMark {
            writes: self.writes.mark(),
            validated: self.reads.mark(),
            locks: self.locks.mark(),
            relied: self.snapshot.mark(),
        }
    }

    /// Undoes the writes since `mark`, and drops the reads that had to stay valid for them. Locks and the read set
    /// stay.
    pub fn rollback_to(&mut self, mark: WriteMark) {
        self.writes.rollback_to(mark);
        self.reads.rollback_to(mark);
        self.snapshot.rollback_to(mark, self.options.isolation);
    }

    /// READ COMMITTED: a new S for the next statement, or for the same one after [`Error::RestartStatement`]. At other
    /// levels nothing happens, unless the first statement was undone before it had an S.
    ///
    /// # Errors
    /// [`Error::Retry`] if a catalog definition that earlier writes rely on has changed;
    /// [`Error::Unavailable`] when the oracle cannot be reached.
    pub async fn restart_statement(&mut self) -> Result<()> {
        if self.restart_statement_now() { Ok(()) } else { self.restart_statement_slow_path().await }
    }

    #[crate::boxed]
    async fn restart_statement_slow_path(&mut self) -> Result<()> {
        self.check_open()?;
        if self.options.isolation == Isolation::ReadCommitted || self.is_deferred() {
            let reading = self.client.oracle().read_id().await?;
            self.next_statement_at(reading).await?;
        }
        Ok(())
    }

    /// Moves to a new S at READ COMMITTED.
    pub(super) async fn move_read_id(&mut self, to: TxnId) -> Result<()> {
        self.locks.begin_statement();
        self.carry_validated_reads_to(to).await
    }

    /// Drops writes and volatile locks.
    #[crate::boxed]
    pub async fn rollback(&mut self) {
        if !self.finished {
            self.finished = true;
            // The client may try the rows through another node as soon as it has its answer.
            if self.has_firm_locks() {
                self.locks.exclude_others();
            }
            self.release().await;
        }
    }

    pub(super) fn check_open(&self) -> Result<()> {
        if self.finished {
            return Err(Error::Finished);
        }
        // Ranges would refuse an old transaction in several ways, one of which leaves the outcome of a commit unknown.
        match self.client.open().lost_history_floor(self.listed, self.first.birth) {
            Some(floor) => Err(Error::TooOld { read_id: self.first.birth, floor }),
            None => Ok(()),
        }
    }

    pub(super) fn meta(&self) -> TxnMeta {
        TxnMeta { attempt: self.attempt, start: self.start, read_id: self.snapshot.read_id() }
    }
}
