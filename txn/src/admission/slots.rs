//! The slots of a gateway, and the queue for them. Transactions are known by numbers, which rise in the order of their arrival.

use super::WaitReason;
use super::timeout::AdmissionTimeout;
use quorate_net::runtime::Instant;
use std::collections::BTreeMap;
use std::time::Duration;
use tokio::sync::oneshot;

/// The counters of admission control.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct AdmissionTotals {
    /// Transactions that have joined the queue.
    pub delayed: u64,
    /// Those of them that have left it at their time limit.
    pub refused: u64,
    /// The duration of the waits that have ended.
    pub waited: Duration,
}

#[derive(Debug)]
struct Waiter {
    session: i32,
    since: Instant,
    granted: oneshot::Sender<()>,
}

#[derive(Debug, Default)]
pub(super) struct AdmissionSlots {
    last_number: u64,
    /// The time at which each slot expires. There may be more than the limit.
    taken: BTreeMap<u64, Instant>,
    queue: BTreeMap<u64, Waiter>,
    /// Whether a task checks for expired slots.
    pub is_checked: bool,
    pub timeout: AdmissionTimeout,
    pub totals: AdmissionTotals,
}

impl AdmissionSlots {
    pub fn next_number(&mut self) -> u64 {
        self.last_number += 1;
        self.last_number
    }

    pub fn has_queue(&self) -> bool {
        !self.queue.is_empty()
    }

    pub fn queued_sessions(&self) -> Vec<i32> {
        self.queue.values().map(|waiter| waiter.session).collect()
    }

    /// Gives a new transaction a slot, or else queues it and returns the signal of its turn.
    pub fn acquire_or_enqueue(
        &mut self,
        number: u64,
        session: i32,
        limit: usize,
        now: Instant,
    ) -> Option<oneshot::Receiver<()>> {
        if self.queue.is_empty() && self.taken.len() >= limit {
            self.expire(limit, now);
        }
        if self.queue.is_empty() && self.taken.len() < limit {
            self.take(number, now + self.timeout.slot_hold_time(WaitReason::Work));
            return None;
        }
        let (granted, turn) = oneshot::channel();
        self.queue.insert(number, Waiter { session, since: now, granted });
        self.totals.delayed += 1;
        Some(turn)
    }

    /// Takes or renews a slot, whatever the limit.
    pub fn take(&mut self, number: u64, until: Instant) {
        self.taken.insert(number, until);
    }

    /// Frees the slot of a transaction, or its place in the queue.
    pub fn release_or_dequeue(&mut self, number: u64, limit: usize, now: Instant) {
        if let Some(waiter) = self.queue.remove(&number) {
            self.totals.waited += now - waiter.since;
        }
        self.taken.remove(&number);
        self.grant(limit, now);
    }

    pub fn expire(&mut self, limit: usize, now: Instant) {
        self.taken.retain(|_, until| now < *until);
        self.grant(limit, now);
    }

    fn grant(&mut self, limit: usize, now: Instant) {
        while self.taken.len() < limit
            && let Some((number, waiter)) = self.queue.pop_first()
        {
            self.totals.waited += now - waiter.since;
            if waiter.granted.send(()).is_ok() {
                self.take(number, now + self.timeout.slot_hold_time(WaitReason::Work));
            }
        }
    }
}
