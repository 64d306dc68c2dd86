//! Raft snapshots between stores: when one is requested, whether it is accepted, and what happens once it is installed.
//!
//! ```text
//!   leader                                follower
//!   raft-rs wants a snapshot for p4
//!   SnapshotWanted, log pinned ──node──►  first chunk: SnapshotOffered, go on only if it is of use
//!                                         chunks gathered and checked
//!                                         SnapshotArrived: checks, step into raft-rs
//!                                         Ready with snapshot is held; applier replaces the data, persists
//!                                         log reset with the vote, fsync; Ready goes on
//!   ◄───────── AppendReply{index} ──────  acknowledged like any append
//!   SnapshotSent; the pin ends when the log can help the follower again
//! ```
//! raft-rs on the leader never sees a snapshot leave: it probes the follower until the acknowledgement arrives.

use super::peer::{IncomingSnapshot, OutgoingSnapshot, Peer, last_log_index};
use crate::log::{GroupAppend, LogBatch};
use crate::mutation::planted;
use crate::range::local::RaftPosition;
use crate::range::snapshot::{RaftSnapshot, SnapshotHeader, is_floor};
use crate::store::Store;
use crate::store::event::{SnapshotRequest, StoreNotice, answer};
use crate::store::messages::validate::MAX_PLAUSIBLE_INDEX;
use crate::store::process::queue_messages;
use crate::{Error, NodeId, RangeDescriptor, RangeId, ReplicaId, invariant};
use raft::eraftpb::{Message, MessageType, Snapshot, SnapshotMetadata};
use std::collections::BTreeSet;
use tokio::sync::oneshot::Sender;

impl Store {
    /// Asks the node for snapshots that raft-rs wants to send, once each.
    pub(in crate::store) fn request_snapshots(&mut self, range: RangeId) {
        let now = self.ticks;
        let Some(peer) = self.peers.get_mut(&range) else { return };
        let wanted = peer.node.mut_store().take_snapshot_requests();
        let Some(lead) = peer.lead else { return };
        for to in wanted {
            let under_way = peer.snapshots.get(&to).is_some_and(|pin| pin.until.is_none_or(|until| now < until));
            let Some(node) = peer.addresses.get(&to).copied().filter(|_| !under_way) else {
                continue;
            };
            peer.snapshots.insert(to, OutgoingSnapshot { index: peer.node.raft.raft_log.applied, until: None });
            let request = SnapshotRequest { range, node, to, from: peer.replica, term: lead.term };
            self.notices.push(StoreNotice::SnapshotWanted(request));
        }
    }

    pub(in crate::store) fn on_snapshot_sent(&mut self, range: RangeId, to: ReplicaId, ok: bool) {
        let until = self.ticks + 2 * self.settings.election_ticks as u64;
        let Some(peer) = self.wake_and_mark_dirty(range) else { return };
        if !ok {
            peer.snapshots.remove(&to);
        } else if let Some(pin) = peer.snapshots.get_mut(&to) {
            pin.until = Some(until);
        }
    }

    /// Whether a snapshot would be taken; asked before the rest of it is received.
    pub(in crate::store) fn on_snapshot_offered(&mut self, header: &SnapshotHeader, reply: Sender<bool>) {
        let wanted = self.needs_snapshot(header);
        answer(reply, wanted);
    }

    pub(in crate::store) fn on_snapshot(&mut self, snapshot: Box<RaftSnapshot>, reply: Sender<bool>) {
        let taken = self.needs_snapshot(&snapshot.header)
            && self
                .wake_and_mark_dirty(snapshot.header.descriptor.id)
                .is_some_and(|peer| step_snapshot(peer, snapshot));
        answer(reply, taken);
    }

    /// Whether a snapshot is useful. A replica that already has its content lets raft-rs say so to the leader, which
    /// otherwise would never learn where to resume the log. The replica may have been empty when the leader asked, and
    /// have got its data by a split since.
    fn needs_snapshot(&mut self, header: &SnapshotHeader) -> bool {
        let checked = self
            .check_snapshot(header)
            .and_then(|offer| self.clear_span_for_snapshot(&header.descriptor).map(|()| offer));
        match checked {
            Ok(SnapshotUsefulness::New) => true,
            Ok(SnapshotUsefulness::Known) => {
                if let Some(peer) =
                    self.wake_and_mark_dirty(header.descriptor.id).filter(|_| !planted("known-snapshot-unanswered"))
                {
                    step_header(peer, header);
                }
                false
            }
            Err(reason) => {
                tracing::debug!(range = %header.descriptor.id, reason, "snapshot refused");
                false
            }
        }
    }

    fn check_snapshot(&self, header: &SnapshotHeader) -> Result<SnapshotUsefulness, &'static str> {
        let descriptor = &header.descriptor;
        let Some(peer) = self.peers.get(&descriptor.id) else {
            return Err("no replica of the range here");
        };
        if header.to != peer.replica || peer.incoming.is_some() {
            return Err("for another replica, or beside another snapshot");
        }
        if self.may_replay_split(peer) {
            return Err("a split may have to be applied again first");
        }
        if !matches!(self.log.hard_state(descriptor.id), Ok(Some(_))) {
            // A crash could leave data without a vote, as if the log had lost it.
            return Err("its term is not in the log yet");
        }
        check_members(descriptor, self.node, header)?;
        if header.index >= MAX_PLAUSIBLE_INDEX
            || header.term >= MAX_PLAUSIBLE_INDEX
            || !(1..=header.term).contains(&header.entry_term)
        {
            return Err("impossible position");
        }
        if !header.floors.iter().all(|(suffix, _)| is_floor(suffix)) {
            return Err("local state other than floors");
        }
        if header.index > peer.node.raft.raft_log.committed {
            if header.index < peer.interrupted.index {
                return Err("older than an interrupted snapshot");
            }
            return Ok(SnapshotUsefulness::New);
        }
        let ours = peer.node.store().term_at(header.index);
        if ours.is_none_or(|term| term == header.entry_term) {
            Ok(SnapshotUsefulness::Known)
        } else {
            Err("contradicts the log")
        }
    }

    /// Checks that no other replica has keys of a snapshot. Those of absorbed ranges are destroyed, so that the next snapshot fits.
    fn clear_span_for_snapshot(&mut self, descriptor: &RangeDescriptor) -> Result<(), &'static str> {
        self.destroy_superseded(descriptor);
        // The applier may yet have to split this range off a replica that it will delete then.
        let others = self.peers.values().chain(self.removing.values());
        let mut others = others.filter(|other| other.range != descriptor.id);
        if others.any(|other| other.overlaps_span(&descriptor.span)) {
            return Err("another replica here holds keys of it");
        }
        let mut claimed = self.claims.values().map(|claim| &claim.merged);
        if claimed.any(|merged| merged.id != descriptor.id && merged.span.overlaps(&descriptor.span)) {
            return Err("another replica here is about to absorb keys of it");
        }
        Ok(())
    }

    /// Finishes an installed snapshot: drops the log that it replaces, then resumes the held `Ready`.
    pub(in crate::store) fn on_installed(&mut self, range: RangeId, serial: u64) -> Result<(), Error> {
        let Some(peer) = self.peers.get_mut(&range).filter(|peer| peer.serial == serial) else {
            return Ok(());
        };
        let Some(IncomingSnapshot::Installing(mut ready, descriptor, position)) = peer.incoming.take() else {
            return Ok(());
        };
        invariant!(
            last_log_index(&peer.node) == position.index,
            "{range} has taken entries while it installed a snapshot"
        );
        // The view is published after the engine has persisted the snapshot.
        invariant!(
            self.views.get(range).is_some_and(|view| view.applied == position.index),
            "{range} drops its log before its snapshot is durable"
        );
        let hard_state = Some(peer.node.raft.hard_state());
        let group = GroupAppend { reset: true, hard_state, ..GroupAppend::new(range) };
        let mut batch = LogBatch { groups: vec![group], ..LogBatch::default() };
        self.views.positions.count_batch(&mut batch, false, self.ticks);
        self.log.append(batch, true)?;
        self.reset = true;
        self.claims.remove(&range);
        peer.node.mut_store().on_snapshot_installed(position);
        peer.set_descriptor(descriptor);
        peer.interrupted = RaftPosition::default();
        // The applier has published the replica as a new one.
        peer.published = Peer::UNPUBLISHED_ROLE;
        let messages = ready.take_persisted_messages();
        let mut light = peer.node.advance_append(*ready);
        peer.node.advance_apply_to(position.index);
        queue_messages(&mut self.outbox, peer, messages, self.granted);
        queue_messages(&mut self.outbox, peer, light.take_messages(), self.granted);
        peer.track_raft_state();
        self.dirty.insert(range);
        Ok(())
    }
}

/// For how many election timeouts the log is kept for a follower that accepted a snapshot and is silent: it may still be
/// installing.
const MAX_INSTALL_ELECTION_TIMEOUTS: u64 = 300;

impl Peer {
    /// Ends the pins of followers that are no further behind than the log is kept for (`budget` entries), or that were given up.
    pub(in crate::store) fn release_log_pins(&mut self, now: u64, budget: u64) {
        let last = last_log_index(&self.node);
        let (progress, timeout) = (self.node.raft.prs(), MAX_INSTALL_ELECTION_TIMEOUTS * self.election_ticks);
        self.snapshots.retain(|to, pin| {
            let Some(until) = pin.until else { return true };
            let enough = pin.index.max(last.saturating_sub(budget));
            let behind = progress.get(to.0).is_some_and(|progress| progress.matched < enough);
            now < until || (behind && now < until + timeout)
        });
    }
}

/// The value of a snapshot to its receiver.
enum SnapshotUsefulness {
    /// It holds more than the replica knows to be raft-committed.
    New,
    /// It holds nothing new.
    Known,
}

fn check_members(descriptor: &RangeDescriptor, node: NodeId, header: &SnapshotHeader) -> Result<(), &'static str> {
    let ids: BTreeSet<ReplicaId> = descriptor.replicas.iter().map(|member| member.replica).collect();
    let valid = ids.iter().all(|id| (1..MAX_PLAUSIBLE_INDEX).contains(&id.0) && *id < descriptor.next_replica);
    if ids.len() != descriptor.replicas.len() || !valid || descriptor.conf_state().voters.is_empty() {
        return Err("impossible membership");
    }
    if descriptor.span.start >= descriptor.span.end {
        return Err("empty span");
    }
    let ours = descriptor.replica(header.to).is_some_and(|member| member.node == node);
    if !ours || descriptor.replica(header.from).is_none() || header.from == header.to {
        return Err("sent between replicas that are no members");
    }
    Ok(())
}

/// Steps the snapshot into raft-rs. Returns whether raft-rs accepts it.
fn step_snapshot(peer: &mut Peer, snapshot: Box<RaftSnapshot>) -> bool {
    step_header(peer, &snapshot.header);
    let pending = peer.node.snap().map(|snapshot| snapshot.get_metadata().index);
    let taken = pending == Some(snapshot.header.index);
    if taken {
        peer.incoming = Some(IncomingSnapshot::Stepped(snapshot));
    }
    taken
}

fn step_header(peer: &mut Peer, header: &SnapshotHeader) {
    let mut metadata = SnapshotMetadata { index: header.index, term: header.entry_term, ..Default::default() };
    metadata.set_conf_state(header.descriptor.conf_state());
    let mut snapshot = Snapshot::default();
    snapshot.set_metadata(metadata);
    let mut message = Message { to: header.to.0, from: header.from.0, term: header.term, ..Default::default() };
    message.set_msg_type(MessageType::MsgSnapshot);
    message.set_snapshot(snapshot);
    if peer.descriptor.is_none() {
        // The answer goes to the leader's node, which this replica may not have met.
        peer.addresses.extend(header.descriptor.replicas.iter().map(|member| (member.replica, member.node)));
    }
    if let Err(error) = peer.node.step(message) {
        tracing::debug!(range = %peer.range, %error, "snapshot refused");
    }
    peer.track_raft_state();
}
