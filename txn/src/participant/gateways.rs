//! Tracks gateways: whether they are alive, which of their attempts hold locks or write intents, how far back they
//! read.

use crate::timing::GATEWAY_LIVENESS_TIMEOUT;
use crate::{Attempt, TxnId};
use bincode::{Decode, Encode};
use parking_lot::Mutex;
use quorate_net::runtime::{Instant, Runtime};
use quorate_storage::NodeId;
use std::collections::BTreeMap;
use std::sync::OnceLock;

/// A gateway's heartbeat.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct GatewayHeartbeat {
    pub gateway: NodeId,
    /// Identifies the gateway's process.
    pub incarnation: u64,
    /// Attempts with smaller counters hold no volatile locks and write no more intents, except those in `active`.
    pub locking: u64,
    /// The attempts below `locking` that still may, ascending.
    pub active: Vec<u64>,
    /// The ID at which its oldest transaction began, if that has been open for a while.
    pub oldest: Option<TxnId>,
}

/// The last contact with each gateway: a heartbeat, or for other nodes' gateways also any request that locks.
#[derive(Debug)]
pub struct GatewayTracker {
    node: NodeId,
    /// The incarnation of this node's gateway, once it runs. Locks of an earlier incarnation may have been handed over
    /// here.
    own: OnceLock<u64>,
    runtime: Runtime,
    /// By gateway and incarnation. Held for one lookup.
    heard: Mutex<BTreeMap<(u64, u64), GatewayContact>>,
}

#[derive(Clone, Debug)]
struct GatewayContact {
    last: Instant,
    /// Attempts below it hold no locks, unless they are active.
    floor: u64,
    /// In ascending order.
    active: Vec<u64>,
    /// The ID at which its oldest transaction reads, as of its last heartbeat.
    oldest: Option<TxnId>,
}

impl GatewayContact {
    fn new(now: Instant) -> GatewayContact {
        GatewayContact { last: now, floor: 0, active: Vec::new(), oldest: None }
    }

    fn is_attempt_finished(&self, attempt: Attempt) -> bool {
        attempt.counter < self.floor && self.active.binary_search(&attempt.counter).is_err()
    }
}

impl GatewayTracker {
    pub(super) fn new(node: NodeId, runtime: Runtime) -> GatewayTracker {
        GatewayTracker { node, own: OnceLock::new(), runtime, heard: Mutex::default() }
    }

    /// Records the incarnation of this node's gateway when it starts.
    pub(super) fn set_own_incarnation(&self, incarnation: u64) {
        if self.own.set(incarnation).is_err() {
            tracing::warn!("a node has one gateway");
        }
    }

    /// Whether the attempt runs in this process.
    fn is_own(&self, attempt: Attempt) -> bool {
        attempt.gateway == self.node.0 && self.own.get().is_none_or(|own| *own == attempt.incarnation)
    }

    pub(super) fn record_contact(&self, attempt: Attempt) {
        if self.is_own(attempt) {
            return;
        }
        let now = self.runtime.now();
        let mut heard = self.heard.lock();
        let heard = heard.entry((attempt.gateway, attempt.incarnation)).or_insert(GatewayContact::new(now));
        heard.last = now;
    }

    pub(super) fn record_heartbeat(&self, alive: GatewayHeartbeat) {
        let now = self.runtime.now();
        let mut heard = self.heard.lock();
        let entry = (alive.gateway.0, alive.incarnation);
        let heard = heard.entry(entry).or_insert(GatewayContact::new(now));
        // Heartbeats may arrive out of order.
        if alive.locking >= heard.floor {
            (heard.floor, heard.active) = (alive.locking, alive.active);
        }
        heard.oldest = alive.oldest;
        heard.last = now;
    }

    /// The ID at which the oldest transaction of all live gateways reads, according to their heartbeats.
    pub(super) fn oldest_read_id(&self) -> Option<TxnId> {
        let heard = self.heard.lock();
        heard.values().filter(|heard| self.is_recent(heard.last)).filter_map(|heard| heard.oldest).min()
    }

    fn is_recent(&self, last: Instant) -> bool {
        self.runtime.now().saturating_duration_since(last) < GATEWAY_LIVENESS_TIMEOUT
    }

    /// Whether volatile locks of the attempt should stay.
    pub(super) fn is_alive(&self, attempt: Attempt) -> bool {
        let heard = self.heard.lock();
        let heard = heard.get(&(attempt.gateway, attempt.incarnation));
        let last = heard.map(|heard| heard.last);
        let lives = self.is_own(attempt) || last.is_some_and(|last| self.is_recent(last));
        lives && !heard.is_some_and(|heard| heard.is_attempt_finished(attempt))
    }

    /// Whether the attempt's gateway has reported that it no longer relies on any lock.
    pub(super) fn has_ended(&self, attempt: Attempt) -> bool {
        self.heard
            .lock()
            .get(&(attempt.gateway, attempt.incarnation))
            .is_some_and(|heard| heard.is_attempt_finished(attempt))
    }

    /// Whether the attempt's gateway, which may be this node's, was heard from recently and has not reported the
    /// attempt as ended. This also applies to intents, which outlive their gateway's process.
    pub(super) fn is_attempt_running(&self, attempt: Attempt) -> bool {
        let heard = self.heard.lock();
        let heard = heard.get(&(attempt.gateway, attempt.incarnation));
        heard.is_some_and(|heard| self.is_recent(heard.last) && !heard.is_attempt_finished(attempt))
    }

    /// Whether a recent heartbeat of the attempt's gateway lists it as active.
    pub(super) fn is_listed_active(&self, attempt: Attempt) -> bool {
        let heard = self.heard.lock();
        let heard = heard.get(&(attempt.gateway, attempt.incarnation));
        heard.is_some_and(|heard| self.is_recent(heard.last) && heard.active.contains(&attempt.counter))
    }

    pub(super) fn forget_old(&self) {
        let now = self.runtime.now();
        let recent = |last| now.saturating_duration_since(last) < 2 * GATEWAY_LIVENESS_TIMEOUT;
        self.heard.lock().retain(|_, heard| recent(heard.last));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_attempt_that_is_over_holds_nothing_while_older_ones_go_on() {
        let gateways = GatewayTracker::new(NodeId(1), Runtime::seeded(1));
        let attempt = |counter| Attempt { gateway: 2, incarnation: 7, counter, birth: TxnId(1) };
        let told = |locking, active: &[u64]| {
            let active = active.to_vec();
            gateways.record_heartbeat(GatewayHeartbeat {
                gateway: NodeId(2),
                incarnation: 7,
                locking,
                active,
                oldest: None,
            });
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
        let gateways = GatewayTracker::new(NodeId(1), Runtime::seeded(1));
        gateways.set_own_incarnation(7);
        let attempt = |incarnation| Attempt { gateway: 1, incarnation, counter: 1, birth: TxnId(1) };
        assert!(gateways.is_alive(attempt(7)) && !gateways.is_alive(attempt(6)));
    }
}
