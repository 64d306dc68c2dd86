//! The volatile locks of a transaction as its gateway knows them: for each range, a span around their keys and their grant.

use super::release::unlock;
use crate::api::{HeldLocks, Request};
use crate::error::{Error, Result, RetryReason};
use crate::lock::GrantId;
use crate::router::Route;
use crate::transaction::handle::Transaction;
use crate::transaction::options::WriteMark;
use crate::transaction::reads::row_cache::TxnRowCache;
use crate::transaction::request::{ReadReply, RequestedLock};
use quorate_storage::{Feature, Span};
use std::sync::Arc;

/// A transaction's locks in one range.
#[derive(Clone, Debug)]
pub(in crate::transaction) struct RangeLocks {
    /// Covers the keys for which it has requested locks.
    pub span: Span,
    /// The grant of these locks, once the range has granted any.
    pub grant: Option<GrantId>,
}

impl RangeLocks {
    /// Widens its span to cover another.
    pub fn widen_span(&mut self, span: Span) {
        if span.start < self.span.start {
            self.span.start = span.start;
        }
        if span.end > self.span.end {
            self.span.end = span.end;
        }
    }
}

impl Transaction {
    /// Releases the locks taken since `mark`. Call it after [`Transaction::rollback_to`], if no running statement needs
    /// them.
    #[crate::boxed]
    pub async fn unlock_since(&mut self, mark: WriteMark) {
        let (after, up_to) = (mark.locks.max(self.kept_locks), self.lock_requests);
        let Some(attempt) = self.locker.filter(|_| after < up_to && self.tracks_lock_grants()) else { return };
        self.known = TxnRowCache::default();
        self.memory.unlock_after(after);
        self.taken.release_after(after);
        self.note_definition_locks_released(after);
        let mut deadline = None;
        for (range, locked) in &self.locked {
            let (router, span) = (Arc::clone(self.client.router()), locked.span.clone());
            let since = async move { unlock(&router, span, || Request::UnlockSince { attempt, after, up_to }).await };
            self.run_local_or_spawn(*range, Box::pin(since), &mut deadline).await;
        }
    }

    /// Whether the transaction tracks the grants of its locks, and checks them when it ends.
    pub(in crate::transaction) fn tracks_lock_grants(&self) -> bool {
        self.client.version().has(Feature::LockGrants)
    }

    /// The locks that ranges have granted.
    pub(in crate::transaction) fn held_locks(&self) -> impl Iterator<Item = (&Span, HeldLocks)> {
        let owner = self.locker;
        let holding = move |locked: &RangeLocks| Some(HeldLocks { owner: owner?, grant: locked.grant? });
        self.locked.values().filter_map(move |locked| Some((&locked.span, holding(locked)?)))
    }

    /// Records the grant that a range returned for the transaction's locks, and the locks. `gets` are the keys that were asked
    /// for one by one.
    ///
    /// # Errors
    /// [`RetryReason::LocksLost`] if the range returned a different grant before.
    pub(in crate::transaction) fn record_granted_locks<'k>(
        &mut self,
        rows: &ReadReply,
        lock: RequestedLock,
        gets: impl Iterator<Item = &'k [u8]>,
    ) -> Result<()> {
        if let Some(lock) = lock {
            self.record_taken_locks(rows, lock, gets);
        }
        self.former_holder = self.former_holder.max(rows.after);
        rows.grant.as_ref().map_or(Ok(()), |(route, grant)| self.note_grant(route, *grant))
    }

    /// The grant of the transaction's locks in a range, if it has got any.
    pub(in crate::transaction) fn grant_in(&self, route: &Route) -> Option<GrantId> {
        self.locked.get(&route.descriptor.id)?.grant
    }

    /// The part of [`Transaction::record_granted_locks`] that records the grant.
    pub(in crate::transaction) fn note_grant(&mut self, route: &Route, grant: GrantId) -> Result<()> {
        let Some(locked) = self.locked.get_mut(&route.descriptor.id) else { return Ok(()) };
        // An outdated route may have added keys that were split off before this grant. Their range does not know it.
        if locked.grant.is_none()
            && !route.descriptor.span.covers(&locked.span)
            && let Some(span) = locked.span.intersect(&route.descriptor.span)
        {
            locked.span = span;
        }
        if *locked.grant.get_or_insert(grant) == grant { Ok(()) } else { Err(Error::Retry(RetryReason::LocksLost)) }
    }
}
