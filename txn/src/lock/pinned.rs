//! The locks that outlast their gateway's release, because a detached attempt of their transaction has voted.
//!
//! A failed attempt to prepare leaves its locks to the next one, so the end of a vote alone frees nothing, and neither does the
//! release that follows a successful one. This list only records both events; its caller changes the lock table.
//!
//! Invariant: a vote pins the locks of one attempt, and a pin without votes is removed.
//! Invariant: pinned locks are given up for freeing only once they are released and all their votes are decided.

use crate::Attempt;
use crate::api::RecordKey;
use std::collections::BTreeMap;

#[derive(Debug, Default)]
struct LockPin {
    /// The undecided votes. That of a failed attempt may arrive after that of the next.
    votes: Vec<RecordKey>,
    is_released: bool,
}

/// By the attempt under which the locks were taken.
#[derive(Debug, Default)]
pub struct PinnedLocks(BTreeMap<Attempt, LockPin>);

impl PinnedLocks {
    /// Keeps the locks of `locker` until this vote is decided, instead of those that it has kept so far.
    pub fn pin(&mut self, locker: Attempt, vote: &RecordKey) {
        self.0.values_mut().for_each(|pin| pin.votes.retain(|other| other != vote));
        self.0.entry(locker).or_default().votes.push(vote.clone());
        self.0.retain(|_, pin| !pin.votes.is_empty());
    }

    pub fn contains(&self, locker: Attempt) -> bool {
        self.0.contains_key(&locker)
    }

    /// Notes that the gateway needs these locks no more. Returns the votes that keep them, if there are any.
    pub fn release(&mut self, locker: Attempt) -> Option<Vec<RecordKey>> {
        let pin = self.0.get_mut(&locker)?;
        pin.is_released = true;
        Some(pin.votes.clone())
    }

    /// The attempts that have only the locks which their votes have stored, and lose them with the decision. No leader hands
    /// those over or lets them be reclaimed, since they lack the locks on written keys.
    pub fn released_attempts(&self) -> impl Iterator<Item = Attempt> {
        self.0.iter().filter(|(_, pin)| pin.is_released).map(|(locker, _)| *locker)
    }

    /// Notes that a vote is decided. Returns the attempt whose locks are to be freed now; one that has not released them may go on
    /// with another vote.
    pub fn unpin(&mut self, vote: &RecordKey) -> Option<Attempt> {
        let (&locker, pin) = self.0.iter_mut().find(|(_, pin)| pin.votes.contains(vote))?;
        pin.votes.retain(|other| other != vote);
        if !pin.votes.is_empty() {
            return None;
        }
        self.0.remove(&locker)?.is_released.then_some(locker)
    }
}
