//! One memory budget for the timestamp caches and recent writes of all ranges that a node leads.
//!
//! Each range bounds its own, but a node may lead thousands. A sweep ages those that are idle, and the largest ones while
//! the sum exceeds the budget. Aging only raises low-water marks: it costs a writer another ID or a refresh a read of
//! the engine, never a wrong answer. A range that has to shrink also stops accepting claims to the locks of its predecessor.

use crate::DominantRequester;
use crate::participant::registry::Participants;
use crate::participant::service::Participant;
use crate::participant::state::ParticipantState;
use quorate_sort::IndirectSort;
use quorate_storage::invariant;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

/// The time between two sweeps.
pub(in crate::participant) const SWEEP_INTERVAL: Duration = Duration::from_secs(2);
/// The number of sweeps without a request after which a range is idle.
const SWEEPS_UNTIL_IDLE: u8 = 5;

/// The budget of a node, and its use at the last sweep, in bytes.
#[derive(Debug)]
pub(in crate::participant) struct RangeCacheBudget {
    limit: AtomicU64,
    used: AtomicU64,
}

impl Default for RangeCacheBudget {
    fn default() -> RangeCacheBudget {
        RangeCacheBudget { limit: AtomicU64::new(u64::MAX), used: AtomicU64::new(0) }
    }
}

/// A range's count of requests at the last sweep, and the number of sweeps that have found it unchanged.
#[derive(Debug, Default)]
pub(in crate::participant) struct SweepState {
    requests: u64,
    idle: u8,
}

impl ParticipantState {
    fn cached_bytes(&self) -> u64 {
        (self.cache.bytes() + self.former.bytes() + self.recent.bytes() + self.unclaimed.bytes()) as u64
    }

    fn rotate_cache_generations(&mut self) {
        self.cache.rotate_generations();
        self.former.rotate_generations();
        self.recent.rotate_generations();
    }
}

impl Participant {
    /// Ages an idle range; returns its bytes afterwards.
    fn sweep(&self) -> u64 {
        let (age, DominantRequester { requests, .. }) = self.leadership_usage();
        let mut state = self.state.lock();
        state.locks.check();
        invariant!(
            state.is_watched || state.locks.is_empty() && state.intents.is_empty(),
            "locks or intents are not watched"
        );
        self.expire_reclaim_evidence(&mut state, age);
        let idle = if state.swept.requests == requests { state.swept.idle.saturating_add(1) } else { 0 };
        state.swept = SweepState { requests, idle };
        if idle >= SWEEPS_UNTIL_IDLE {
            state.rotate_cache_generations();
        }
        state.cached_bytes()
    }

    /// Ages the range; returns its bytes afterwards.
    fn shrink(&self) -> u64 {
        let mut state = self.state.lock();
        state.rotate_cache_generations();
        state.unclaimed.close();
        state.cached_bytes()
    }
}

impl Participants {
    /// Sets the bytes that all led ranges together may keep of past reads and writes; by default there is no limit.
    pub fn limit_memory(&self, bytes: u64) {
        self.memory.limit.store(bytes, Ordering::Relaxed);
    }

    /// The bytes that they kept a moment ago.
    pub fn memory(&self) -> u64 {
        self.memory.used.load(Ordering::Relaxed)
    }

    pub(in crate::participant) fn sweep(&self, participants: &[Arc<Participant>]) {
        let mut sizes = Vec::from_iter(participants.iter().map(|participant| (participant.sweep(), participant)));
        let (mut used, limit) = (sizes.iter().map(|(bytes, _)| bytes).sum(), self.memory.limit.load(Ordering::Relaxed));
        // The first pass drops old generations; only the second drops all that a range has.
        for _ in 0..2 {
            if used > limit {
                sizes.indirect_sort_by_key(|(bytes, _)| std::cmp::Reverse(*bytes));
            }
            for (bytes, participant) in &mut sizes {
                if used <= limit {
                    break;
                }
                let left = participant.shrink();
                used = used + left - std::mem::replace(bytes, left);
            }
        }
        self.memory.used.store(used, Ordering::Relaxed);
    }
}
