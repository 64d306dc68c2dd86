//! The store's handling of an applied split: it starts the right side, without waiting for the engine to be durable.
//!
//! The right side votes and acknowledges entries in a log of its own. A crash may undo the split in the engine. The
//! split must then be applied again, or that log would have no matching state. Two rules ensure it:
//!
//! 1. the left side's commit index, at or above the split, is in the log ahead of the right side's first write;
//! 2. a replica is neither replaced by a snapshot nor deleted until it has applied what was committed when it started, unless it is
//!    stalled and never will (`damage.rs`).
//!
//! The leader of the left side campaigns for the right side at once. Its requests for votes may overtake the split on a
//! follower, which keeps them and answers as soon as it has applied the split.

use super::peer::Peer;
use crate::log::{GroupAppend, LogBatch};
use crate::mutation::planted;
use crate::store::Store;
use crate::{Error, RangeDescriptor, RangeId, invariant};
use std::sync::Arc;

/// A chain of splits is replayed one by one, so this many of them bring a checkpoint forward.
const SPLITS_PER_CHECKPOINT: u64 = 128;

impl Store {
    /// Whether the second rule in this file's head protects the replica.
    pub(in crate::store) fn may_replay_split(&self, peer: &Peer) -> bool {
        peer.is_replaying() && !self.views.damage.is_stalled(peer.range)
    }

    /// Logs that `range` is committed up to `index`. The next fsync of any group covers it.
    pub(in crate::store) fn log_split(&mut self, range: RangeId, index: u64) -> Result<(), Error> {
        self.checkpoints.logged += self.settings.checkpoint_bytes / SPLITS_PER_CHECKPOINT;
        let mut state = self.log.hard_state(range)?.unwrap_or_default();
        if state.commit >= index || planted("split-unpersisted") {
            return Ok(());
        }
        state.commit = index;
        let group = GroupAppend { hard_state: Some(state), ..GroupAppend::new(range) };
        self.log.append(LogBatch { groups: vec![group], ..LogBatch::default() }, false)
    }

    /// Gives a range its descriptor after a split or a step of a merge; returns whether this replica leads it.
    pub(in crate::store) fn on_span_changed(&mut self, range: RangeId, descriptor: Arc<RangeDescriptor>) -> bool {
        invariant!(self.views.is_disjoint(range), "{range} holds keys of another replica");
        self.claims.remove(&range);
        let Some(peer) = self.wake_and_mark_dirty(range) else { return false };
        peer.node.skip_bcast_commit(true);
        peer.set_descriptor(descriptor);
        peer.lead.is_some()
    }

    /// Starts the right side, if this store may hold it: its replica may replace an uninitialized one.
    pub(in crate::store) fn on_split_off(
        &mut self,
        right: Option<Arc<RangeDescriptor>>,
        leads: bool,
    ) -> Result<(), Error> {
        let Some(right) = right.filter(|right| !self.removing.contains_key(&right.id)) else { return Ok(()) };
        let range = right.id;
        let Some(replica) = right.replica_on(self.node).map(|member| member.replica) else { return Ok(()) };
        self.insert_new_replica(right, replica)?;
        if leads && let Some(peer) = self.wake_and_mark_dirty(range) {
            peer.campaign();
        }
        self.on_created(range, None)
    }
}
