//! How a store makes room for the keys that one of its replicas absorbs (see [`crate::range::merge`]).
//!
//! ```text
//!   applier   meets Absorb in r4, parks r4 ─┐                                  ┌─► applies it, and what has queued behind it
//!   store                                   └─► claims the keys ─► destroys ───┘
//!                                               (no snapshot of them)  their replicas   Resume
//! ```
//! The replicas in the way are the sealed range and any range that it had absorbed or was split from, however old:
//! their content is in the entry. Each is destroyed permanently, once it has replayed its own splits. Other ranges
//! continue meanwhile.
//!
//! A replica newer than the entry can block only a replica that was removed from its range, because the range does not
//! split before the entry is durable on all members. The removed replica stays parked until it is destroyed.
//!
//! Invariant: no two replicas of a store hold the same key.

use super::peer::Peer;
use crate::mutation::planted;
use crate::store::Store;
use crate::store::event::ApplyTask;
use crate::store::messages::validate::MAX_PLAUSIBLE_INDEX;
use crate::{RangeDescriptor, RangeId, ReplicaId};
use std::sync::Arc;

/// The tombstone of a range that was absorbed: no replica has so great an id.
pub(in crate::store) const ABSORBED_TOMBSTONE_ID: ReplicaId = ReplicaId(MAX_PLAUSIBLE_INDEX);

/// The keys that a parked replica is about to hold.
#[derive(Debug)]
pub(in crate::store) struct PendingMergeSpan {
    /// The range after the entry.
    pub(in crate::store) merged: Arc<RangeDescriptor>,
    /// The range that it absorbs.
    right: RangeId,
    /// Whether the applier was told to resume.
    is_granted: bool,
}

impl Store {
    /// Claims the keys for a replica that the applier has parked before the entry that makes it `merged`.
    pub(in crate::store) fn on_absorbing(&mut self, merged: Arc<RangeDescriptor>, right: RangeId) {
        let range = merged.id;
        self.claims.insert(range, PendingMergeSpan { merged, right, is_granted: false });
        self.clear_span_for_merge(range);
    }

    /// Advances every pending claim.
    pub(in crate::store) fn advance_merge_claims(&mut self) {
        let waiting = self.claims.iter().filter(|(_, claim)| !claim.is_granted);
        let waiting: Vec<RangeId> = waiting.map(|(range, _)| *range).collect();
        waiting.into_iter().for_each(|range| self.clear_span_for_merge(range));
    }

    fn clear_span_for_merge(&mut self, range: RangeId) {
        let Some(claim) = self.claims.get(&range) else { return };
        let (merged, right) = (claim.merged.clone(), claim.right);
        if self.peers.get(&range).is_none_or(Peer::is_installing) {
            return;
        }
        // A replica without data names no keys, so it is found by its id.
        self.destroy_absorbed(right);
        self.destroy_superseded(&merged);
        let is_newer = |peer: &Peer| {
            let held = peer.descriptor.as_ref().filter(|held| held.id != range && held.span.overlaps(&merged.span));
            held.is_some_and(|held| !merged.supersedes(held))
        };
        if self.peers.values().any(is_newer) {
            return self.abandon(range);
        }
        let mut others = self.peers.values().chain(self.removing.values()).filter(|peer| peer.range != range);
        // A replica without data may have gained some by a split since its removal began.
        let is_unknown = self.removing.values().any(|peer| peer.descriptor.is_none());
        if (is_unknown || others.any(|peer| peer.overlaps_span(&merged.span))) && !planted("absorbed-over-replica") {
            return;
        }
        self.claims.entry(range).and_modify(|claim| claim.is_granted = true);
        self.tasks.push(ApplyTask::Resume { range });
    }

    /// Lets a replica that can never apply its log be destroyed. It forgets its leader, so that the node asks the members
    /// whether it is still one of them.
    fn abandon(&mut self, range: RangeId) {
        let Some(peer) = self.wake_and_mark_dirty(range) else { return };
        peer.replay_to = 0;
        if peer.lead.is_none() {
            peer.node.raft.leader_id = raft::INVALID_ID;
        }
    }

    /// Destroys the replicas of which `newer` proves that their ranges were absorbed.
    pub(super) fn destroy_superseded(&mut self, newer: &RangeDescriptor) {
        let held = self.peers.values().filter_map(|peer| peer.descriptor.as_deref());
        let absorbed: Vec<RangeId> = held.filter(|held| newer.supersedes(held)).map(|held| held.id).collect();
        absorbed.into_iter().for_each(|range| self.destroy_absorbed(range));
    }

    /// Destroys the replica of a range that was absorbed, if there is one and it is not busy.
    pub(in crate::store) fn destroy_absorbed(&mut self, range: RangeId) {
        if self.peers.contains_key(&range) {
            self.destroy(range, ABSORBED_TOMBSTONE_ID);
        }
    }
}
