//! Tracks gateways: whether they are alive, which of their attempts hold locks or lay intents, how far back they read.

use crate::timing::GATEWAY_SILENCE;
use crate::{Attempt, TxnId};
use bincode::{Decode, Encode};
use parking_lot::Mutex;
use quorate_net::runtime::{Instant, Runtime};
use quorate_storage::NodeId;
use std::collections::BTreeMap;
use std::sync::OnceLock;

/// A gateway tells that it lives.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Alive {
    pub gateway: NodeId,
    /// Its process.
    pub incarnation: u64,
    /// Its attempts with smaller counters hold no volatile locks and lay no intents any more, but for these.
    pub locking: u64,
    /// Attempts below that may do so, ascending.
    pub active: Vec<u64>,
    /// The ID at which its oldest transaction began, if that has been open for a while.
    pub oldest: Option<TxnId>,
}

/// When gateways were last heard of: other nodes' ones at each request that locks, all when they announce themselves.
#[derive(Debug)]
pub struct Gateways {
    node: NodeId,
    /// The process of this node's gateway, once it is there. Locks may have come here that a former one had taken.
    own: OnceLock<u64>,
    runtime: Runtime,
    /// By gateway and incarnation. Held for one lookup.
    heard: Mutex<BTreeMap<(u64, u64), Heard>>,
}

#[derive(Clone, Debug)]
struct Heard {
    last: Instant,
    /// Attempts below it hold no locks, unless they are active.
    floor: u64,
    /// In ascending order.
    active: Vec<u64>,
    /// What its oldest transaction reads, when it was announced last.
    oldest: Option<TxnId>,
}

impl Heard {
    fn new(now: Instant) -> Heard {
        Heard { last: now, floor: 0, active: Vec::new(), oldest: None }
    }

    fn is_over(&self, attempt: Attempt) -> bool {
        attempt.counter < self.floor && self.active.binary_search(&attempt.counter).is_err()
    }
}

impl Gateways {
    pub(super) fn new(node: NodeId, runtime: Runtime) -> Gateways {
        Gateways { node, own: OnceLock::new(), runtime, heard: Mutex::default() }
    }

    /// This node's gateway has begun to run.
    pub(super) fn begins(&self, incarnation: u64) {
        if self.own.set(incarnation).is_err() {
            tracing::warn!("a node has one gateway");
        }
    }

    /// Whether the attempt runs in this process.
    fn is_own(&self, attempt: Attempt) -> bool {
        attempt.gateway == self.node.0 && self.own.get().is_none_or(|own| *own == attempt.incarnation)
    }

    pub(super) fn heard(&self, attempt: Attempt) {
        if self.is_own(attempt) {
            return;
        }
        let now = self.runtime.now();
        let mut heard = self.heard.lock();
        let heard = heard.entry((attempt.gateway, attempt.incarnation)).or_insert(Heard::new(now));
        heard.last = now;
    }

    pub(super) fn announced(&self, alive: Alive) {
        let now = self.runtime.now();
        let mut heard = self.heard.lock();
        let entry = (alive.gateway.0, alive.incarnation);
        let heard = heard.entry(entry).or_insert(Heard::new(now));
        // One that was told before may come after.
        if alive.locking >= heard.floor {
            (heard.floor, heard.active) = (alive.locking, alive.active);
        }
        heard.oldest = alive.oldest;
        heard.last = now;
    }

    /// What the oldest transaction of all gateways that live reads, as far as they have told.
    pub(super) fn oldest(&self) -> Option<TxnId> {
        let heard = self.heard.lock();
        heard.values().filter(|heard| self.is_recent(heard.last)).filter_map(|heard| heard.oldest).min()
    }

    fn is_recent(&self, last: Instant) -> bool {
        self.runtime.now().saturating_duration_since(last) < GATEWAY_SILENCE
    }

    /// Whether volatile locks of the attempt should stay.
    pub(super) fn is_alive(&self, attempt: Attempt) -> bool {
        let heard = self.heard.lock();
        let heard = heard.get(&(attempt.gateway, attempt.incarnation));
        let last = heard.map(|heard| heard.last);
        let lives = self.is_own(attempt) || last.is_some_and(|last| self.is_recent(last));
        lives && !heard.is_some_and(|heard| heard.is_over(attempt))
    }

    /// Whether the attempt's gateway, this node's too, was heard of lately and has not told that the attempt is over. This
    /// also holds for intents, which outlive the process of their gateway.
    pub(super) fn is_at_work(&self, attempt: Attempt) -> bool {
        let heard = self.heard.lock();
        let heard = heard.get(&(attempt.gateway, attempt.incarnation));
        heard.is_some_and(|heard| self.is_recent(heard.last) && !heard.is_over(attempt))
    }

    /// Whether the attempt's gateway has lately named it as one that goes on.
    pub(super) fn names(&self, attempt: Attempt) -> bool {
        let heard = self.heard.lock();
        let heard = heard.get(&(attempt.gateway, attempt.incarnation));
        heard.is_some_and(|heard| self.is_recent(heard.last) && heard.active.contains(&attempt.counter))
    }

    pub(super) fn forget_old(&self) {
        let now = self.runtime.now();
        let recent = |last| now.saturating_duration_since(last) < 2 * GATEWAY_SILENCE;
        self.heard.lock().retain(|_, heard| recent(heard.last));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_attempt_that_is_over_holds_nothing_while_older_ones_go_on() {
        let gateways = Gateways::new(NodeId(1), Runtime::seeded(1));
        let attempt = |counter| Attempt { gateway: 2, incarnation: 7, counter, birth: TxnId(1) };
        let told = |locking, active: &[u64]| {
            let active = active.to_vec();
            gateways.announced(Alive { gateway: NodeId(2), incarnation: 7, locking, active, oldest: None });
        };
        let alive = || (1..7).filter(|counter| gateways.is_alive(attempt(*counter))).collect::<Vec<_>>();
        told(4, &[1, 3]);
        assert_eq!(alive(), [1, 3, 4, 5, 6]);
        told(6, &[1]);
        assert_eq!(alive(), [1, 6]);
        told(4, &[1, 3]);
        assert_eq!(alive(), [1, 6], "it was told before");
        assert!(!gateways.is_alive(Attempt { incarnation: 8, ..attempt(9) }), "never heard of");
    }

    #[test]
    fn a_former_process_of_this_node_is_not_alive() {
        let gateways = Gateways::new(NodeId(1), Runtime::seeded(1));
        gateways.begins(7);
        let attempt = |incarnation| Attempt { gateway: 1, incarnation, counter: 1, birth: TxnId(1) };
        assert!(gateways.is_alive(attempt(7)) && !gateways.is_alive(attempt(6)));
    }
}
