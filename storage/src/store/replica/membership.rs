//! Changing the replicas of a range, from the store's side: proposing, applying, handing leadership over, leaving.
//!
//! The descriptor is authoritative. It changes in the engine when the entry is applied, and raft-rs' configuration
//! follows it. Changes happen one at a time: none while one is unapplied or the configuration is joint, none before
//! this term's first entry is applied (Ongaro's bug of single-server changes), nor before the log holds the floor that
//! the votes reported.
//!
//! ```text
//!   joint {1,2,3}+{1,4,5}   1 leads, commits leave-joint, tells 2 and 3, dies before it tells 4 and 5
//!   4 and 5 still need a majority of {1,2,3}: 2 and 3 must go on answering votes, though they know they are out
//! ```
//! So a replica that has applied its own removal stays, without a vote of its own, and asks the members now and then.
//! It is deleted when it gets an answer from a leader whose majority durably knows that the change is raft-committed
//! (the pass that hands a membership entry to the applier writes the commit index).
//!
//! Invariant: a removed replica deletes itself only when no majority can need its vote any more.

use super::peer::{Peer, last_log_index};
use crate::mutation::planted;
use crate::range::{ChangeRefusal, MemberChange, ReplicaChange, raft_change};
use crate::store::Store;
use crate::store::event::{ChangeOutcome, WaitingProposer, answer};
use crate::store::handle::Role;
use crate::{Error, NodeId, RangeDescriptor, RangeId, ReplicaId, ReplicaRole, codec};
use raft::ProgressState;
use raft::eraftpb::{ConfChangeV2, Message, MessageType};
use std::sync::Arc;
use tokio::sync::oneshot::Sender;

/// How many entries a replica may be behind and still count as keeping up.
const MAX_CAUGHT_UP_LAG_ENTRIES: u64 = 1000;

/// A voter that lacks entries which its leader knows to be raft-committed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LaggingVoter {
    /// The range.
    pub range: RangeId,
    /// The voter's node.
    pub node: NodeId,
    /// The newest entry that the voter has acknowledged.
    pub matched: u64,
    /// The leader's commit index.
    pub committed: u64,
}

impl Peer {
    /// Proposes a membership change.
    pub(in crate::store) fn change_replicas(&mut self, change: &MemberChange, reply: Sender<ChangeOutcome>) {
        if self.lead.is_none() {
            return answer(reply, ChangeOutcome::NotLeader { leader: self.leader() });
        }
        match self.propose_change(change) {
            Ok(()) => self.register_proposer(WaitingProposer::Change(reply)),
            Err(refusal) => answer(reply, ChangeOutcome::Refused(refusal)),
        }
    }

    fn propose_change(&mut self, change: &MemberChange) -> Result<(), ChangeRefusal> {
        let Some(before) = self.descriptor.clone() else {
            return Err(ChangeRefusal::Busy);
        };
        let raft = &self.node.raft;
        let ready = self.role() == Role::Leader && self.grants.is_floor_logged();
        if !ready || raft.has_pending_conf() || raft.lead_transferee.is_some() {
            return Err(ChangeRefusal::Busy);
        }
        let after = before.enter_change(change)?;
        for step in &change.changes {
            self.check_step(&before, *step)?;
        }
        if after.is_joint() && !planted("dead-majority") {
            self.check_majority(&after)?;
        }
        let raft = raft_change(&before, &after);
        self.node.propose_conf_change(codec::encode(change), raft).map_err(|_| ChangeRefusal::Busy)?;
        self.revoke_bound_on_conf_change();
        Ok(())
    }

    fn check_step(&self, before: &RangeDescriptor, step: ReplicaChange) -> Result<(), ChangeRefusal> {
        match step {
            ReplicaChange::Remove(node) if before.replica_on(node).is_some_and(|r| r.replica == self.replica) => {
                Err(ChangeRefusal::Leads(node))
            }
            ReplicaChange::Promote(node) => {
                let replica = before.replica_on(node).map(|member| member.replica);
                let ready = replica.is_some_and(|replica| self.is_caught_up(replica));
                if ready { Ok(()) } else { Err(ChangeRefusal::Behind(node)) }
            }
            _ => Ok(()),
        }
    }

    /// Refuses a change whose new majority would not be available at once: `conf_ver` does not show which replicas are
    /// alive.
    fn check_majority(&self, after: &RangeDescriptor) -> Result<(), ChangeRefusal> {
        let voters = after.conf_state().voters;
        let answers = |id: u64| self.node.raft.prs().get(id).is_some_and(|progress| progress.recent_active);
        let is_there = |id: &&u64| **id == self.replica.0 || answers(**id) && self.is_caught_up(ReplicaId(**id));
        if voters.iter().filter(is_there).count() * 2 > voters.len() {
            return Ok(());
        }
        let missing = voters.iter().find(|id| !is_there(id)).and_then(|id| after.replica(ReplicaId(*id)));
        Err(missing.map_or(ChangeRefusal::Busy, |replica| ChangeRefusal::Behind(replica.node)))
    }

    /// Whether a follower receives the log and is near its end.
    fn is_caught_up(&self, replica: ReplicaId) -> bool {
        let last = last_log_index(&self.node);
        self.node.raft.prs().get(replica.0).is_some_and(|progress| {
            progress.state == ProgressState::Replicate && progress.matched + MAX_CAUGHT_UP_LAG_ENTRIES >= last
        })
    }

    /// Hands leadership to the best of the remaining voters: raft-rs cannot lead a group that it is no member of.
    fn step_down(&mut self, remaining: &RangeDescriptor) {
        let matched = |id: u64| self.node.raft.prs().get(id).map_or(0, |progress| progress.matched);
        let voters = remaining.conf_state().voters;
        let next = voters.into_iter().max_by_key(|id| (matched(*id), std::cmp::Reverse(*id)));
        if let Some(next) = next {
            self.node.raft.send_timeout_now(next);
        }
        let term = self.term();
        self.node.raft.become_follower(term, raft::INVALID_ID);
        self.track_raft_state();
    }

    /// Whether this replica leads, and a majority of the voters knows its membership to be raft-committed.
    pub(in crate::store) fn is_membership_settled(&self) -> bool {
        let (Some(lead), Some(descriptor)) = (self.lead, &self.descriptor) else {
            return false;
        };
        let known = lead.start.max(self.conf_index);
        if descriptor.is_joint() || self.applied() < known {
            return false;
        }
        let progress = self.node.raft.prs();
        let knows = |id: &u64| {
            *id == self.replica.0 || progress.get(*id).is_some_and(|progress| progress.committed_index >= known)
        };
        let voters = descriptor.conf_state().voters;
        voters.iter().filter(|id| knows(id)).count() * 2 > voters.len()
    }

    /// The other members, each with the number of this leader's entries that it has not acknowledged.
    pub(in crate::store) fn replication_lags(&self) -> impl Iterator<Item = (NodeId, u64)> {
        let members = self.descriptor.iter().filter(|_| self.lead.is_some()).flat_map(|range| &range.replicas);
        members.filter(|member| member.replica != self.replica).filter_map(|member| {
            let progress = self.node.raft.prs().get(member.replica.0)?;
            Some((member.node, last_log_index(&self.node).saturating_sub(progress.matched)))
        })
    }

    pub(in crate::store) fn lagging_voters(&self) -> impl Iterator<Item = LaggingVoter> {
        let members = self.descriptor.iter().filter(|_| self.lead.is_some()).flat_map(|range| &range.replicas);
        members.filter(|member| member.role != ReplicaRole::Learner).filter_map(|member| {
            let (matched, committed) =
                (self.node.raft.prs().get(member.replica.0)?.matched, self.node.raft.raft_log.committed);
            (matched < committed).then_some(LaggingVoter { range: self.range, node: member.node, matched, committed })
        })
    }

    /// The nodes of the other voters that keep up with this leader.
    pub(in crate::store) fn transfer_candidates(&self) -> Vec<NodeId> {
        let members = self.descriptor.iter().filter(|_| self.lead.is_some()).flat_map(|range| &range.replicas);
        let voters = members.filter(|member| member.role == ReplicaRole::Voter && member.replica != self.replica);
        voters.filter(|voter| self.is_caught_up(voter.replica)).map(|voter| voter.node).collect()
    }

    /// Hands leadership to `node`, if its replica votes and keeps up; otherwise nothing happens.
    pub(in crate::store) fn transfer_leader(&mut self, node: NodeId) {
        let Some(descriptor) = self.descriptor.as_ref().filter(|_| self.lead.is_some()) else {
            return;
        };
        let votes = [ReplicaRole::Voter, ReplicaRole::Incoming];
        let target = descriptor.replica_on(node).filter(|member| votes.contains(&member.role));
        if let Some(replica) = target.map(|member| member.replica).filter(|replica| self.is_caught_up(*replica)) {
            self.node.transfer_leader(replica.0);
            self.track_raft_state();
        }
    }

    /// Campaigns with the votes of a transfer, which voters grant even while they hear their leader. Only a follower that
    /// votes does so.
    pub(in crate::store) fn depose_leader(&mut self) {
        let (to, from) = (self.replica.0, self.node.raft.leader_id);
        let mut order = Message { to, from, term: self.term(), ..Message::default() };
        order.set_msg_type(MessageType::MsgTimeoutNow);
        if let Err(error) = self.node.step(order) {
            tracing::debug!(range = %self.range, %error, "campaign refused");
        }
        self.track_raft_state();
    }
}

impl Store {
    /// Makes raft-rs follow a descriptor that was applied by the entry at `index`.
    pub(in crate::store) fn on_conf_change_applied(
        &mut self,
        range: RangeId,
        index: u64,
        change: &ConfChangeV2,
        descriptor: Arc<RangeDescriptor>,
    ) -> Result<(), Error> {
        let Some(peer) = self.wake_and_mark_dirty(range) else { return Ok(()) };
        if peer.lead.is_some() && descriptor.replica(peer.replica).is_none() {
            peer.step_down(&descriptor);
        }
        let state = peer.node.apply_conf_change(change);
        let follows = state.as_ref().is_ok_and(|state| same_members(state, &descriptor));
        if !follows {
            return Err(Error::Damaged(format!("{range}: membership {state:?} does not follow {descriptor:?}")));
        }
        peer.conf_index = index;
        peer.set_descriptor(descriptor);
        peer.track_raft_state();
        Ok(())
    }
}

fn same_members(state: &raft::eraftpb::ConfState, descriptor: &RangeDescriptor) -> bool {
    let expected = descriptor.conf_state();
    let same = |left: &[u64], right: &[u64]| {
        let (mut left, mut right) = (left.to_vec(), right.to_vec());
        left.sort_unstable();
        right.sort_unstable();
        left == right
    };
    same(&state.voters, &expected.voters)
        && same(&state.voters_outgoing, &expected.voters_outgoing)
        && same(&state.learners, &expected.learners)
}
