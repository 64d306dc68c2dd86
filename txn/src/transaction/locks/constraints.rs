//! The locks of constraints. They decide who waits and who fails; the validation of reads at the commit keeps the data right.
//!
//! ```text
//!   READ COMMITTED            takes firm locks, and waits for the writers of the rows that it depends on
//!   stricter, first attempt   takes none: its reads imply them, and its commit yields to the holder of a firm lock
//!   stricter, run again       takes them, so that it waits for such a holder
//!   any, with very many       takes no more, since a load would need memory for each row
//! ```
//!
//! A row counts as being written as soon as it is locked. The exception is a row that a SELECT at READ COMMITTED has
//! locked, as long as its range has not changed its leader since.

use super::TxnLocks;
use crate::api::{LockClass, LockExtent, LockMode, LockOptions, LockRetention, LockWait};
use crate::columns::FILTER_LIST_MARKER;
use crate::error::{Error, Result};
use crate::transaction::handle::Transaction;
use crate::transaction::options::Isolation;
use crate::transaction::reads::get_many::ValueFetchMode;
use crate::transaction::reads::large_values::has_large_values;
use crate::transaction::reads::read::{check_key, into_value};
use crate::transaction::reads::request::RequestedLock;
use crate::{ImpliedLock, UsedColumns};
use bytes::Bytes;
use quorate_storage::Feature;
use std::ops::{Deref, DerefMut};

/// The values of some keys once their locks were granted.
#[derive(Debug)]
pub struct NewestValues {
    pub values: Vec<Option<Bytes>>,
    /// Whether one of the keys may have been written since S.
    pub is_newer: bool,
}

/// A transaction that locks on other terms until this is dropped.
struct LockOptionsGuard<'t> {
    txn: &'t mut Transaction,
    before: LockOptions,
}

impl Deref for LockOptionsGuard<'_> {
    type Target = Transaction;

    fn deref(&self) -> &Transaction {
        self.txn
    }
}

impl DerefMut for LockOptionsGuard<'_> {
    fn deref_mut(&mut self) -> &mut Transaction {
        self.txn
    }
}

impl Drop for LockOptionsGuard<'_> {
    fn drop(&mut self) {
        self.txn.locks.options = self.before;
    }
}

impl TxnLocks {
    /// Whether the lock of the running request stays, and serves a later write of a key that `exists` or not.
    #[inline]
    pub fn serves_later_write(&self, exists: bool) -> bool {
        // A write must tell the range of itself, even under a lock that is strong enough.
        !self.options.is_lock_only && (!exists || self.options.keep == LockRetention::All)
    }
}

impl Transaction {
    /// Whether all nodes know the terms of locks, implied locks and filters.
    pub fn supports_lock_rules(&self) -> bool {
        self.client.version().has(Feature::LockRules)
    }

    /// Whether its locks are [firm](LockClass::Firm).
    pub fn has_firm_locks(&self) -> bool {
        matches!(self.options.isolation, Isolation::ReadCommitted) && self.supports_lock_rules()
    }

    /// The options of the running request for locks, at the transaction's level.
    pub(in crate::transaction) fn lock_options(&self) -> LockOptions {
        if self.has_firm_locks() {
            LockOptions { class: LockClass::Firm, ..self.locks.options }
        } else {
            self.locks.options
        }
    }

    /// Like [`Transaction::lock_options`], but the ordinary ones unless all nodes know others.
    pub(in crate::transaction) fn compatible_lock_options(&self) -> LockOptions {
        if self.supports_lock_rules() { self.lock_options() } else { LockOptions::DEFAULT_OPTIONS }
    }

    fn with_lock_options(&mut self, terms: LockOptions) -> LockOptionsGuard<'_> {
        let before = std::mem::replace(&mut self.locks.options, terms);
        LockOptionsGuard { txn: self, before }
    }

    /// The transaction, for reads of keys that it is about to insert: those that have a value do not stay locked.
    pub fn for_insert(&mut self) -> impl DerefMut<Target = Transaction> + Send {
        let keep = if self.has_firm_locks() { LockRetention::Absent } else { LockRetention::All };
        self.with_lock_options(LockOptions { keep, ..LockOptions::DEFAULT_OPTIONS })
    }

    /// Waits for locks on `keys`, and returns an empty value for each that exists then, under the transaction's own writes. S stays,
    /// and the commit does not validate these reads.
    ///
    /// # Errors
    /// As [`Transaction::get`].
    #[crate::boxed]
    pub async fn lock_newest(&mut self, keys: &[Vec<u8>], mode: LockMode, keep: LockRetention) -> Result<NewestValues> {
        self.lock_keys_not_written(
            keys,
            mode,
            LockOptions { keep, ..LockOptions::DEFAULT_OPTIONS },
            ValueFetchMode::PRESENCE_ONLY,
        )
        .await
    }

    /// Like [`Transaction::lock_newest`], but returns the values, and keeps no lock.
    ///
    /// # Errors
    /// As [`Transaction::get`].
    #[crate::boxed]
    pub async fn read_newest(&mut self, keys: &[Vec<u8>]) -> Result<NewestValues> {
        let terms = LockOptions { keep: LockRetention::Nothing, ..LockOptions::DEFAULT_OPTIONS };
        let mut newest = self.lock_keys_not_written(keys, LockMode::KeyShare, terms, ValueFetchMode::All).await?;
        if newest.values.iter().flatten().any(has_large_values) {
            self.attach_to_rows(keys, &mut newest.values, &None, ValueFetchMode::All).await?;
        }
        Ok(newest)
    }

    async fn lock_keys_not_written(
        &mut self,
        keys: &[Vec<u8>],
        mode: LockMode,
        terms: LockOptions,
        shown: ValueFetchMode,
    ) -> Result<NewestValues> {
        let own = keys.iter().map(|key| Ok(self.writes.get_visible(key)?.map(|value| shown.apply_to(value))));
        let own = own.collect::<Result<Vec<_>>>()?;
        let unwritten = (0..keys.len()).filter(|at| own[*at].is_none()).collect();
        let NewestValues { values, is_newer } =
            self.with_lock_options(terms).lock_stored(keys, unwritten, Some((mode, LockWait::Wait)), shown).await?;
        let values = own.into_iter().zip(values).map(|(own, stored)| own.unwrap_or(stored)).collect();
        Ok(NewestValues { values, is_newer })
    }

    /// Locks and reads the keys at the indexes `wanted`.
    #[crate::boxed]
    async fn lock_stored(
        &mut self,
        keys: &[Vec<u8>],
        mut wanted: Vec<usize>,
        lock: RequestedLock,
        shown: ValueFetchMode,
    ) -> Result<NewestValues> {
        self.check_open()?;
        keys.iter().try_for_each(|key| check_key(key))?;
        let mut newest = NewestValues { values: vec![None; keys.len()], is_newer: false };
        while !wanted.is_empty() {
            let round = self.get_from_ranges(keys, &wanted, lock).await?;
            wanted = round.unanswered;
            for answer in round.answered {
                self.record_granted_locks(&answer)?;
                // The transaction commits after the writers that it has waited for.
                if answer.reply.newest >= self.snapshot.early_commit_id() {
                    self.snapshot.take_early_commit_ids();
                }
                newest.is_newer |= answer.reply.newest.is_some();
                if self.locks.options.keep != LockRetention::Nothing {
                    self.count_locks(answer.request.keys(), lock);
                }
                for ((at, _), result) in answer.request.gets.into_iter().zip(answer.reply.results) {
                    newest.values[at] = shown.apply_to(into_value(result)?);
                }
            }
        }
        Ok(newest)
    }

    /// Whether `lock` may be stronger than the one under which the transaction has written a row.
    pub(in crate::transaction) fn needs_upgrade(&self, lock: RequestedLock) -> bool {
        matches!(lock, Some((LockMode::Update, _))) && self.has_writes() && self.has_firm_locks()
    }

    /// Takes `lock` on those of the rows that the transaction has written, which no read asks their range for. Returns the indexes
    /// of those that it has skipped. An inserted row keeps the weaker lock of its key, which stops no check of a foreign key.
    #[crate::boxed]
    pub(in crate::transaction) async fn upgrade_written(
        &mut self,
        keys: &[Vec<u8>],
        lock: RequestedLock,
    ) -> Result<Vec<usize>> {
        let is_written = |at: &usize| self.writes.overlay().has(&keys[*at]) && !self.is_private(&keys[*at]);
        let mut written = Vec::from_iter((0..keys.len()).filter(is_written));
        let terms = LockOptions { keep: LockRetention::Present, ..self.locks.options };
        let locked = self
            .with_lock_options(terms)
            .lock_stored(keys, written.clone(), lock, ValueFetchMode::PRESENCE_ONLY)
            .await?
            .values;
        // Both a skipped row and an inserted one show as absent.
        written.retain(|at| locked[*at].is_none() && matches!(lock, Some((_, LockWait::SkipLocked))));
        let stored = self.lock_stored(keys, written.clone(), None, ValueFetchMode::PRESENCE_ONLY).await?.values;
        written.retain(|at| stored[*at].is_some());
        Ok(written)
    }

    /// The columns of a read of a key's existence, which implies `lock` unless the transaction takes that itself.
    pub fn columns_implying_lock(&self, lock: ImpliedLock) -> UsedColumns {
        // A schema change keeps writers out by the gates of its tables.
        let implies = self.options.isolation != Isolation::ReadCommitted
            && !self.writes.changes_catalog()
            && self.supports_lock_rules();
        if implies { lock.to_columns() } else { Some([].into()) }
    }

    /// Takes the locks on parent rows that an earlier attempt has only implied.
    ///
    /// # Errors
    /// As [`Transaction::get`].
    #[crate::boxed]
    pub async fn lock_implied_parents(&mut self, rows: &[Vec<u8>]) -> Result<()> {
        if self.supports_lock_rules() && !self.writes.changes_catalog() && self.has_lock_memory_left() {
            let terms = LockOptions { class: LockClass::Implied, ..LockOptions::DEFAULT_OPTIONS };
            self.lock_keys_not_written(rows, LockMode::KeyShare, terms, ValueFetchMode::PRESENCE_ONLY).await?;
        }
        Ok(())
    }

    /// Takes or implies the locks of [`ImpliedLock::Guard`].
    ///
    /// # Errors
    /// As [`Transaction::get`].
    #[crate::boxed]
    pub async fn take_guard_locks(&mut self, guards: &[Vec<u8>], extent: LockExtent) -> Result<()> {
        if (self.options.isolation == Isolation::ReadCommitted || self.is_retry()) && self.has_lock_memory_left() {
            let terms = LockOptions { extent, ..LockOptions::DEFAULT_OPTIONS };
            self.lock_keys_not_written(guards, LockMode::NoKeyUpdate, terms, ValueFetchMode::PRESENCE_ONLY).await?;
        } else if self.supports_lock_rules() {
            let columns = self.columns_implying_lock(ImpliedLock::Guard(extent));
            guards.iter().for_each(|guard| self.depend_on(guard, &columns));
        }
        Ok(())
    }

    /// Checks that a statement at READ COMMITTED sees all that the former holders of the transaction's locks have committed.
    ///
    /// # Errors
    /// [`Error::RestartStatement`] if it does not.
    pub fn check_former_holders(&self) -> Result<()> {
        if self.has_firm_locks() && self.locks.former_holder > self.snapshot.read_id() {
            Err(Error::RestartStatement)
        } else {
            Ok(())
        }
    }

    /// The columns of a read that depends only on no further value passing `filter`; see [`crate::ValueComparator::passes`].
    pub fn columns_for_filter(&self, filter: &[u32]) -> UsedColumns {
        self.supports_lock_rules().then(|| [FILTER_LIST_MARKER].iter().chain(filter).copied().collect())
    }
}
