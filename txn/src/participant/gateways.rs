//! Tracks gateways: whether they are alive, which of their attempts hold locks or write intents, how far back they
//! read.
//!
//! A silent gateway loses its locks after [`GATEWAY_LIVENESS_TIMEOUT`], since other transactions wait for them. Old
//! versions delay no transaction, so its oldest one keeps them for longer: until the gateway announces the end, another
//! process of its node is heard, the node counts as dead, or a disk runs short.

use crate::timing::GATEWAY_LIVENESS_TIMEOUT;
use crate::{Attempt, TxnId};
use bincode::{Decode, Encode};
use parking_lot::Mutex;
use quorate_net::runtime::{Instant, Runtime};
use quorate_storage::mutation::planted;
use quorate_storage::{ClusterVersion, Feature, NodeId};
use std::collections::BTreeMap;
use std::sync::OnceLock;
use std::time::Duration;

/// The default of the setting `dead_node_timeout`.
pub const DEFAULT_DEAD_NODE_TIMEOUT: Duration = Duration::from_secs(300);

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
    version: ClusterVersion,
    /// How long the oldest transaction of a silent gateway keeps history. Held for a copy.
    dead_node_timeout: Mutex<Duration>,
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
    pub(super) fn new(node: NodeId, runtime: Runtime, version: ClusterVersion) -> GatewayTracker {
        let dead_node_timeout = Mutex::new(DEFAULT_DEAD_NODE_TIMEOUT);
        GatewayTracker { node, own: OnceLock::new(), runtime, version, dead_node_timeout, heard: Mutex::default() }
    }

    pub(super) fn set_dead_node_timeout(&self, timeout: Duration) {
        *self.dead_node_timeout.lock() = timeout;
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
            heard.oldest = alive.oldest;
        }
        heard.last = now;
    }

    /// The ID at which the oldest transaction that keeps history reads, according to the heartbeats.
    pub(super) fn oldest_read_id(&self) -> Option<TxnId> {
        self.heard.lock().values().filter_map(|heard| heard.oldest).min()
    }

    /// The gateways that are silent and still keep history, each with the ID at which its oldest transaction reads.
    pub(super) fn silent_readers(&self) -> Vec<(NodeId, TxnId)> {
        let heard = self.heard.lock();
        let silent = heard.iter().filter(|(_, heard)| !self.is_recent(heard.last));
        silent.filter_map(|((gateway, _), heard)| Some((NodeId(*gateway), heard.oldest?))).collect()
    }

    /// Stops keeping the history below `floor` for silent gateways, which cannot give it up themselves.
    pub(super) fn give_up_silent_reads_below(&self, floor: TxnId) {
        for heard in self.heard.lock().values_mut().filter(|heard| !self.is_recent(heard.last)) {
            heard.oldest = heard.oldest.map(|oldest| oldest.max(floor));
        }
    }

    /// Like [`GatewayTracker::oldest_read_id`], of the gateways that may still have locks.
    pub(super) fn oldest_live_read_id(&self) -> Option<TxnId> {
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

    /// Expires the oldest reads of silent gateways, and forgets the gateways of which nothing is left.
    pub(super) fn forget_old(&self) {
        let now = self.runtime.now();
        // The gateways of earlier releases announce the end of a transaction only by their silence.
        let outlasts_silence = self.version.has(Feature::Outages) && !planted("silent-reads-forgotten");
        let read_timeout = if outlasts_silence { *self.dead_node_timeout.lock() } else { Duration::ZERO };

        let mut all = self.heard.lock();
        let mut last_by_node = BTreeMap::new();
        for ((gateway, _), heard) in all.iter() {
            let last = last_by_node.entry(*gateway).or_insert(heard.last);
            *last = heard.last.max(*last);
        }

        all.retain(|(gateway, _), heard| {
            let silence = now.saturating_duration_since(heard.last);
            let has_restarted = last_by_node.get(gateway).is_some_and(|last| *last > heard.last);
            if silence >= GATEWAY_LIVENESS_TIMEOUT && (has_restarted || silence >= read_timeout) {
                heard.oldest = None;
            }
            heard.oldest.is_some() || silence < 2 * GATEWAY_LIVENESS_TIMEOUT
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_attempt_that_is_over_holds_nothing_while_older_ones_go_on() {
        let gateways = GatewayTracker::new(NodeId(1), Runtime::seeded(1), ClusterVersion::default());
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
        let gateways = GatewayTracker::new(NodeId(1), Runtime::seeded(1), ClusterVersion::default());
        gateways.set_own_incarnation(7);
        let attempt = |incarnation| Attempt { gateway: 1, incarnation, counter: 1, birth: TxnId(1) };
        assert!(gateways.is_alive(attempt(7)) && !gateways.is_alive(attempt(6)));
    }
}
