//! A transaction's row locks, as its gateway knows them.
//!
//! ```text
//!   taking them   constraints.rs (locks of constraints)   postponed.rs (left to the commit)
//!   keeping them  grants.rs   reclaim.rs (after the loss of a leader)   release.rs
//! ```
//! The requests for locks are numbered. A savepoint holds the number of the last, and a release names those after it.

pub(super) mod constraints;
pub(super) mod grants;
pub(super) mod postponed;
pub(super) mod reclaim;
pub(super) mod release;

use crate::api::LockOptions;
use crate::lock::TakenLocks;
use crate::{Attempt, TxnId};
use grants::RangeLocks;
use postponed::PostponedLocks;
use quorate_storage::{RangeId, invariant};
use std::collections::BTreeMap;
use std::time::Duration;

/// The row locks of a transaction.
#[derive(Debug)]
pub(super) struct TxnLocks {
    /// The attempt under which the locks were taken; the node's heartbeats list it. It keeps them through all attempts
    /// to commit, so that no other transaction gets in between.
    owner: Option<Attempt>,
    /// Whether the heartbeats list the running attempt as well, because it takes long to write its intents.
    is_writing_intents: bool,
    /// The ranges that may hold volatile locks of the transaction.
    by_range: BTreeMap<RangeId, RangeLocks>,
    taken: TakenLocks,
    /// Whether a vote was refused for lost locks, which the next attempt is to reclaim.
    is_reclaiming: bool,
    last_request: u32,
    /// The last request before S was chosen (READ COMMITTED only).
    last_request_before_read_id: u32,
    /// The requests up to this number include postponed locks, which may stem from before any savepoint.
    last_kept_request: u32,
    /// The options of the running request.
    options: LockOptions,
    timeout: Option<Duration>,
    /// Whether rows were locked to keep others out, not only to be written.
    excludes_others: bool,
    /// The greatest ID at which a former holder of the locks may have committed, as far as no version tells it.
    former_holder: TxnId,
    /// See `Transaction::expect_row_changes`.
    pub(super) expects_many_changes: bool,
    /// Set while locks may be postponed.
    postponed: Option<Box<PostponedLocks>>,
    /// Whether postponed locks were due, and could not be taken.
    has_failed_postponed: bool,
    /// Whether `Client::begin_routine_call` began the transaction for distant data.
    is_routine_call: bool,
    /// Whether a prefetch may still begin to postpone locks.
    may_postpone_prefetched: bool,
}

impl TxnLocks {
    #[inline]
    pub fn new() -> TxnLocks {
        TxnLocks {
            owner: None,
            is_writing_intents: false,
            by_range: BTreeMap::new(),
            taken: TakenLocks::default(),
            is_reclaiming: false,
            last_request: 0,
            last_request_before_read_id: 0,
            last_kept_request: 0,
            options: LockOptions::DEFAULT_OPTIONS,
            timeout: None,
            excludes_others: false,
            former_holder: TxnId(0),
            expects_many_changes: false,
            postponed: None,
            has_failed_postponed: false,
            is_routine_call: false,
            may_postpone_prefetched: false,
        }
    }

    /// The number of the last request.
    pub fn mark(&self) -> u32 {
        self.last_request
    }

    /// Notes that a statement at READ COMMITTED begins, or begins again, at a new S.
    pub fn begin_statement(&mut self) {
        invariant!(!self.has_postponed(), "S moves while a lock is postponed");
        self.last_request_before_read_id = self.last_request;
    }

    pub fn has_locked_since_read_id(&self) -> bool {
        self.last_request != self.last_request_before_read_id
    }

    /// Whether the end of the transaction has no lock to take, check or release.
    #[inline]
    pub fn is_empty(&self) -> bool {
        self.owner.is_none() && self.postponed.is_none() && !self.has_failed_postponed
    }

    pub fn owner(&self) -> Option<Attempt> {
        self.owner
    }

    pub fn former_holder(&self) -> TxnId {
        self.former_holder
    }

    /// Notes that others wait for the locks themselves, and so the transaction's end waits for their release.
    pub fn exclude_others(&mut self) {
        self.excludes_others = true;
    }

    pub fn excludes_others(&self) -> bool {
        self.excludes_others
    }

    /// Declares whether the running statement only locks rows, and changes none.
    #[inline]
    pub fn set_lock_only(&mut self, is_lock_only: bool) {
        self.options.is_lock_only = is_lock_only;
    }

    /// The longest time that a read may wait.
    pub fn timeout(&self) -> Option<Duration> {
        self.timeout
    }

    pub fn replace_timeout(&mut self, limit: Option<Duration>) -> Option<Duration> {
        std::mem::replace(&mut self.timeout, limit)
    }
}
