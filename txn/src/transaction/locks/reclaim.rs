//! The gateway's side of locks that outlive their leader: it lists them, and claims them when a range no longer knows their grant.
//!
//! ```text
//!   the loss shows in                        the transaction
//!   a request for a lock                     reclaims, and sends the request again
//!   CommitOne, which is refused for good     reclaims, and commits as a new attempt
//!   a vote of FAST, likewise                 supersedes the other votes by three-phase commit, whose check of the locks reclaims
//!   the check after the commit ID is drawn   reclaims in that check
//! ```
//! The range decides (`participant/locks/reclaim.rs`). Locks on names are not listed, and stay lost.

use super::grants::RangeLocks;
use crate::TxnId;
use crate::api::{KeepLocks, LockMode, LockTerms, LockWait, ReadResult};
use crate::coordinator::{HeldSpan, LockClaimant};
use crate::error::{Error, Result, RetryReason};
use crate::lock::{LockOwner, LockSpec, is_of_table};
use crate::transaction::commits::by_range::RangePart;
use crate::transaction::handle::Transaction;
use crate::transaction::options::{FirstOperation, Isolation};
use crate::transaction::request::ReadReply;
use quorate_storage::Feature;

impl Transaction {
    /// Lists the locks that a request has kept. `gets` are the keys of its reads, unless those are scans.
    pub(super) fn note_taken<'k>(
        &mut self,
        rows: &ReadReply,
        (mode, wait): (LockMode, LockWait),
        mut gets: impl Iterator<Item = &'k [u8]>,
    ) {
        if rows.grant.is_none() || !self.lists_locks() || self.terms.keep == KeepLocks::Nothing {
            return;
        }
        let (lock, order) = (self.listed_lock(mode), self.lock_requests);
        for result in &rows.results {
            match result {
                ReadResult::Pairs { pairs, .. } => pairs.iter().for_each(|(key, _)| self.taken.note(key, lock, order)),
                ReadResult::Value(value) => match gets.next() {
                    Some(key) => self.note_taken_key(key, value.is_some(), (mode, wait)),
                    None => self.taken.give_up(),
                },
            }
        }
    }

    /// Notes that a range has granted locks. Returns whether they are to be listed, and otherwise gives the list up.
    pub(in crate::transaction) fn lists_locks(&mut self) -> bool {
        let Some(attempt) = self.locker else { return false };
        if !self.client.is_networked() || !self.client.version().has(Feature::ReclaimedLocks) {
            self.taken.give_up();
            return false;
        }
        self.taken.granted_to(LockOwner { attempt, start: self.start });
        true
    }

    /// Lists the lock of a key that was asked for, if the request has kept it.
    pub(in crate::transaction) fn note_taken_key(
        &mut self,
        key: &[u8],
        exists: bool,
        (mode, wait): (LockMode, LockWait),
    ) {
        if is_kept(key, exists, self.terms.keep, wait) {
            self.taken.note(key, self.listed_lock(mode), self.lock_requests);
        }
    }

    fn listed_lock(&self, mode: LockMode) -> LockSpec {
        LockSpec { mode, terms: LockTerms { keep: KeepLocks::All, ..self.lock_terms() } }
    }

    /// The transaction as the claimant in a check of its locks at this commit ID, or at 0 if it has none.
    pub(in crate::transaction) fn claimant(&self, commit_id: TxnId) -> LockClaimant<'_> {
        LockClaimant { taken: &self.taken, commit_id, detached: None }
    }

    /// Reclaims the locks in all ranges that have lost them, and goes on under their new grants. No answer that names an earlier
    /// grant may be used afterwards.
    ///
    /// # Errors
    /// [`RetryReason::LocksLost`] if a range refuses; [`Error::Unavailable`].
    #[crate::boxed]
    pub(in crate::transaction) async fn reclaim_locks(&mut self) -> Result<()> {
        let lost = Error::Retry(RetryReason::LocksLost);
        if !self.taken.can_claim() {
            return Err(lost);
        }
        let locks = Vec::from_iter(self.holdings().map(|(span, holding)| (span.clone(), holding)));
        let held = self.client.coordinator().ask_for_locks(&locks, Some(self.claimant(TxnId(0)))).await?;
        let mut regained = self.locked.clone();
        regained.retain(|_, locked| locked.grant.is_none());
        for HeldSpan { range, span, grant } in held {
            let locked = regained.entry(range).or_insert_with(|| RangeLocks { span: span.clone(), grant: None });
            locked.cover(span);
            if *locked.grant.get_or_insert(grant) != grant {
                return Err(lost);
            }
        }
        self.locked = regained;
        Ok(())
    }

    /// Whether the votes for `parts` may take as long as an election, after which the transaction can reclaim its locks.
    ///
    /// On path FAST that costs nothing, since an abort needs the missing range too. In three phases it keeps the other ranges' keys
    /// blocked, which is worth it only for a client that does not retry. The votes of a pushed attempt may be in a cycle of waits, which
    /// their time-out ends.
    pub(in crate::transaction) fn outlasts_election(&self, parts: &[RangePart], is_fast: bool) -> bool {
        let is_pushed = parts.iter().any(|part| part.supersedes.is_some());
        let is_wanted = is_fast || self.options.isolation == Isolation::ReadCommitted;
        let is_retried = self.options.first == FirstOperation::OnlyWrite;
        self.taken.can_claim() && (self.is_reclaiming || is_wanted && !is_pushed && !is_retried)
    }
}

/// Whether a transaction relies on the lock of a key that it has asked for, and found with a value or without.
fn is_kept(key: &[u8], exists: bool, keep: KeepLocks, wait: LockWait) -> bool {
    let is_wanted = match keep {
        KeepLocks::All => true,
        KeepLocks::Absent => !exists,
        KeepLocks::Present => exists || !is_of_table(key),
        KeepLocks::Nothing => false,
    };
    // A skipped row shows as absent, and is another transaction's.
    is_wanted && (exists || wait != LockWait::SkipLocked)
}
