//! The commit IDs of the former holders of row locks. The next holder commits above them.
//!
//! A holder that writes the row leaves a version, which tells its ID. One that only locks the row has its read validated at its
//! commit ID while it still holds the lock, and that ID is noted here.
//!
//! Invariant: forgetting only raises the answers, and the floor of a leader is above all that earlier ones have noted.

use super::{LockSpec, TimestampCache};
use crate::api::{LockClass, LockMode, LockOptions};
use crate::{Attempt, TxnId};
use quorate_storage::Span;

/// The greatest ID of each key, for each kind of lock that has been noted in a range.
#[derive(Debug, Default)]
pub struct FormerHolderCommitIds(Vec<(LockMode, LockClass, TimestampCache)>);

impl FormerHolderCommitIds {
    /// Notes that an attempt which holds `lock` on the keys of `span` may commit at `id`.
    pub fn record_holder(&mut self, span: &Span, lock: LockSpec, id: TxnId, attempt: Attempt) {
        let known = self.0.iter().position(|(mode, class, _)| (*mode, *class) == (lock.mode, lock.terms.class));
        let place = known.unwrap_or_else(|| {
            self.0.push((lock.mode, lock.terms.class, TimestampCache::default()));
            self.0.len() - 1
        });
        self.0[place].2.record_span(span, id, attempt);
    }

    /// The greatest ID of a holder of `key` that `lock` conflicts with, or `least` if that is greater.
    pub fn max_conflicting_id(&self, key: &[u8], lock: LockSpec, least: TxnId) -> TxnId {
        let conflicts = |mode, class| {
            lock.conflicts(LockSpec { mode, terms: LockOptions { class, ..LockOptions::DEFAULT_OPTIONS } })
        };
        let rivals = self.0.iter().filter(|(mode, class, _)| conflicts(*mode, *class));
        rivals.fold(least, |latest, (_, _, ids)| latest.max(ids.last_read(key, latest).id))
    }

    /// See [`TimestampCache::rotate_generations`].
    pub fn rotate_generations(&mut self) {
        self.0.iter_mut().for_each(|(_, _, ids)| ids.rotate_generations());
    }

    /// An estimate of its memory.
    pub fn bytes(&self) -> usize {
        self.0.iter().map(|(_, _, ids)| ids.bytes()).sum()
    }
}
