//! Idle ranges sleep: their replicas get no ticks and send no heartbeats.
//!
//! ```text
//!   leader     awake ──idle──► drowsy: heartbeats say Sleep ──every follower has answered or is silent──► asleep
//!   follower   awake ──Sleep, with the whole log applied: the reply says Asleep─────────────────────────► asleep
//! ```
//! For raft-rs, Sleep is a heartbeat and Asleep is its reply. Node heartbeats ([`crate::store::messages::heartbeats`]) then stand in
//! for both. A sleeping leader still leads, and serves reads up to the bound of its lease, which no clock ends.
//!
//! | cause | who wakes | when |
//! |---|---|---|
//! | any event or message for the range | the replica, and through it the leader | at once |
//! | a replica is destroyed | the other members | at once |
//! | a node falls silent | its followers, which elect; leaders left without a majority, which step down | paced |
//! | a node has another incarnation | its followers, which elect; leaders with a replica there, which bring it up to date | paced |
//! | a request for a range whose leader is lost | the follower that is asked | at once |
//! | the longest sleep is over | the leader; a follower after twice that time, since it may have been removed | paced |
//!
//! Heartbeats may overtake entries, so a follower is told to sleep only once it has acknowledged the whole log.
//!
//! A lost or late message leaves one replica awake among sleepers. A leader then goes on with heartbeats and a follower asks
//! for votes, and either wakes the others. The directory, the oracle and the catalog never sleep.
//!
//! Invariant: a replica is in `ReplicaViews::awake_ranges` unless it is asleep.
//! Invariant: `recent_active` of a sleeping leader is set only for followers that fell asleep with it and are still heard.

use super::peer::{Peer, last_log_index};
use crate::mutation::planted;
use crate::store::Store;
use crate::store::handle::Role;
use crate::store::messages::heartbeats::HeartbeatPeers;
use crate::store::messages::message::{RaftBody, RaftMessage};
use crate::{FIRST_USER_RANGE, Feature, NodeId, RangeId, ReplicaDescriptor, ReplicaId, ReplicaRole, invariant};
use std::collections::BTreeSet;

/// Maximum replicas that one tick wakes without a request: thousands of elections at once would delay those that
/// clients wait for.
pub(in crate::store) const MAX_WAKES_PER_TICK: usize = 50;
/// How often, within the longest sleep, the store looks for replicas that have slept for so long.
const CHECKS_PER_MAX_SLEEP: u64 = 10;

/// Whether a replica sleeps.
pub(in crate::store) enum SleepState {
    /// Awake; a leader counts the ticks since it last had work.
    Awake { idle: u64 },
    /// A leader that is falling asleep, with the followers that already have.
    Drowsy(BTreeSet<ReplicaId>),
    /// Asleep since a tick; a follower also keeps the incarnation of its leader's node.
    Asleep { since: u64, under: Option<u64> },
}

impl SleepState {
    pub(in crate::store) const FULLY_AWAKE: SleepState = SleepState::Awake { idle: 0 };
}

/// Replicas that wait for their turn to wake.
#[derive(Default)]
pub(in crate::store) struct WakeQueue {
    /// Leaders, and followers that campaign.
    urgent: BTreeSet<RangeId>,
    /// Followers that leave the election to another, and replicas at the end of the longest sleep, each with the tick
    /// at which it wakes.
    delayed: BTreeSet<(u64, RangeId)>,
}

impl WakeQueue {
    /// The replica whose turn it is, and whether it is urgent.
    fn next(&mut self, now: u64) -> Option<(RangeId, bool)> {
        if let Some(range) = self.urgent.pop_first() {
            return Some((range, true));
        }
        self.delayed.first().filter(|(due, _)| *due <= now)?;
        self.delayed.pop_first().map(|(_, range)| (range, false))
    }
}

/// The meaning of a message for sleep.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(in crate::store) enum SleepSignal {
    /// The sender leads, and its log ends at this committed index.
    Sleep(u64),
    Asleep,
    /// The plain reply to a heartbeat.
    Awake,
    Work,
}

impl SleepSignal {
    /// Extracts the signal of a message, and turns a Sleep or Asleep into a plain heartbeat or reply.
    pub(in crate::store) fn take(body: &mut RaftBody) -> SleepSignal {
        match *body {
            RaftBody::Sleep { commit } => {
                *body = RaftBody::Heartbeat { commit, round: None, grant: 0 };
                SleepSignal::Sleep(commit)
            }
            RaftBody::Asleep { commit } => {
                *body = RaftBody::HeartbeatReply { commit, round: None, granted: 0 };
                SleepSignal::Asleep
            }
            RaftBody::HeartbeatReply { .. } => SleepSignal::Awake,
            _ => SleepSignal::Work,
        }
    }
}

impl Peer {
    pub(in crate::store) fn is_asleep(&self) -> bool {
        matches!(self.rest, SleepState::Asleep { .. })
    }

    /// Turns a drowsy leader's heartbeat into Sleep, and a sleeping follower's reply into Asleep.
    pub(super) fn add_sleep_signal(&self, body: &mut RaftBody) {
        match (&self.rest, &*body) {
            (SleepState::Drowsy(_), &RaftBody::Heartbeat { commit, round: None, .. })
                if commit == last_log_index(&self.node) || planted("sleep-before-entries") =>
            {
                *body = RaftBody::Sleep { commit };
            }
            (SleepState::Asleep { .. }, &RaftBody::HeartbeatReply { commit, round: None, .. }) => {
                *body = RaftBody::Asleep { commit };
            }
            _ => {}
        }
    }

    fn has_applied_all(&self) -> bool {
        self.applied() == last_log_index(&self.node) && self.descriptor.as_ref().is_some_and(|range| !range.is_joint())
    }

    /// Whether this replica leads and waits for nothing.
    fn is_idle(&self) -> bool {
        self.role() == Role::Leader
            && self.has_applied_all()
            && !self.is_confirming()
            && self.snapshots.is_empty()
            && self.node.raft.lead_transferee.is_none()
    }

    fn members(&self) -> impl Iterator<Item = &ReplicaDescriptor> {
        self.descriptor.iter().flat_map(|range| &range.replicas)
    }

    fn voters(&self) -> impl Iterator<Item = &ReplicaDescriptor> {
        self.members().filter(|member| member.role != ReplicaRole::Learner)
    }

    /// Whether this leader and its recently active followers are a majority.
    fn has_active_majority(&self) -> bool {
        let is_active = |id: ReplicaId| self.node.raft.prs().get(id.0).is_some_and(|progress| progress.recent_active);
        let active = self.voters().filter(|voter| voter.replica == self.replica || is_active(voter.replica));
        active.count() * 2 > self.voters().count()
    }

    fn set_active(&mut self, replica: ReplicaId, is_active: bool) {
        if let Some(progress) = self.node.raft.mut_prs().get_mut(replica.0) {
            progress.recent_active = is_active;
        }
    }

    /// Whether this follower sleeps under a leader whose node has fallen silent or has another incarnation.
    fn has_lost_leader(&self, neighbours: &HeartbeatPeers) -> bool {
        let SleepState::Asleep { under: Some(incarnation), .. } = self.rest else { return false };
        self.leader().and_then(|node| neighbours.incarnation(node)) != Some(incarnation)
    }

    /// Whether this follower is the one to campaign. All followers lose their leader together and would split the vote.
    fn is_designated_candidate(&self, neighbours: &HeartbeatPeers) -> bool {
        let leader = self.leader();
        let heirs = || self.voters().filter(|voter| Some(voter.node) != leader && !neighbours.is_silent(voter.node));
        let place = self.range.0.checked_rem(heirs().count() as u64);
        place.and_then(|place| heirs().nth(place as usize)).is_some_and(|heir| heir.replica == self.replica)
    }

    fn has_overslept(&self, now: u64, longest: u64) -> bool {
        let limit = if self.lead.is_some() { longest } else { longest.saturating_mul(2) };
        matches!(self.rest, SleepState::Asleep { since, .. } if now - since >= limit)
    }
}

impl Store {
    /// Counts a tick of an awake replica. Returns whether the replica needs no more ticks.
    pub(in crate::store) fn tick_towards_sleep(&mut self, range: RangeId) -> bool {
        let may_sleep = range >= FIRST_USER_RANGE && self.settings.version.has(Feature::Sleep);
        let Some(peer) = self.peers.get_mut(&range) else {
            self.views.awake.write().remove(&range);
            return true;
        };
        if !may_sleep || !peer.is_idle() {
            peer.rest = SleepState::FULLY_AWAKE;
            return false;
        }
        match &mut peer.rest {
            SleepState::Awake { idle } if *idle < self.settings.sleep_ticks => *idle += 1,
            SleepState::Awake { .. } => {
                peer.rest = SleepState::Drowsy(BTreeSet::new());
                let nodes: Vec<NodeId> = peer.members().map(|member| member.node).collect();
                nodes.into_iter().for_each(|node| self.add_heartbeat_peer(node));
            }
            SleepState::Drowsy(_) => return self.try_sleep_as_leader(range),
            SleepState::Asleep { .. } => return true,
        }
        false
    }

    /// Lets a drowsy leader sleep, if a majority does and only silent nodes are missing.
    fn try_sleep_as_leader(&mut self, range: RangeId) -> bool {
        let Some(peer) = self.peers.get_mut(&range) else { return false };
        let SleepState::Drowsy(asleep) = &peer.rest else { return false };
        let is_silent = |member: &ReplicaDescriptor| self.neighbours.is_silent(member.node);
        let sleeps = |member: &ReplicaDescriptor| {
            member.replica == peer.replica || asleep.contains(&member.replica) && !is_silent(member)
        };
        let has_majority = peer.voters().filter(|voter| sleeps(voter)).count() * 2 > peer.voters().count();
        if !has_majority || !peer.members().all(|member| sleeps(member) || is_silent(member)) {
            return false;
        }
        let members: Vec<_> = peer.members().map(|member| (member.replica, sleeps(member))).collect();
        members.into_iter().for_each(|(replica, sleeps)| peer.set_active(replica, sleeps));
        invariant!(peer.has_active_majority(), "the leader of {range} falls asleep without a majority");
        self.fall_asleep(range, None);
        true
    }

    fn fall_asleep(&mut self, range: RangeId, under: Option<u64>) {
        let Some(peer) = self.peers.get_mut(&range) else { return };
        peer.rest = SleepState::Asleep { since: self.ticks, under };
        peer.node.mut_store().release_cache();
        peer.node.raft.maybe_free_inflight_buffers();
        self.views.awake.write().remove(&range);
    }

    /// Wakes a replica that sleeps. A follower tells its leader unless the leader's own message is the cause.
    pub(in crate::store) fn wake(&mut self, range: RangeId, cause: Option<ReplicaId>) {
        let Some(peer) = self.peers.get_mut(&range).filter(|peer| peer.is_asleep()) else { return };
        let is_lost = peer.has_lost_leader(&self.neighbours);
        // Unless work follows, the leader only checks its followers and sleeps again.
        peer.rest = SleepState::Awake { idle: self.settings.sleep_ticks };
        self.views.awake.write().insert(range);
        let Some(node) = peer.leader().filter(|_| peer.lead.is_none()) else {
            peer.node.raft.election_elapsed = 0;
            return;
        };
        // raft-rs ignores requests for votes until it has counted an election timeout without its leader.
        let silence =
            if is_lost { peer.election_ticks } else { self.ticks - self.neighbours.last_heartbeat_tick(node) };
        if !planted("silence-uncounted") {
            peer.node.raft.election_elapsed = silence.min(peer.election_ticks) as usize;
        }
        let to = ReplicaId(peer.node.raft.leader_id);
        if cause != Some(to) && !self.neighbours.is_silent(node) {
            let body = RaftBody::HeartbeatReply { commit: peer.node.raft.raft_log.committed, round: None, granted: 0 };
            let message = RaftMessage { range, to, from: peer.replica, term: peer.term(), body };
            self.outbox.push(node, message);
        }
    }

    /// Wakes the other members before this store's replica is deleted, since its node's heartbeats would keep standing in
    /// for it.
    pub(in crate::store) fn wake_members(&mut self, range: RangeId) {
        self.wake(range, None);
        let Some(peer) = self.peers.get(&range).filter(|peer| peer.lead.is_some()) else { return };
        for member in peer.members().filter(|member| member.replica != peer.replica) {
            let body = RaftBody::Heartbeat { commit: 0, round: None, grant: 0 };
            let message = RaftMessage { range, to: member.replica, from: peer.replica, term: peer.term(), body };
            self.outbox.push(member.node, message);
        }
    }

    /// The replica that a message is for, marked as dirty, and woken unless the message confirms its sleep.
    pub(in crate::store) fn wake_for_message(
        &mut self,
        message: &RaftMessage,
        signal: SleepSignal,
    ) -> Option<&mut Peer> {
        let peer = self.peers.get_mut(&message.range).filter(|peer| !peer.is_installing())?;
        let confirms = message.term == peer.term() && matches!(signal, SleepSignal::Sleep(_) | SleepSignal::Asleep);
        if peer.is_asleep() && !confirms {
            self.wake(message.range, Some(message.from));
        }
        self.dirty.insert(message.range);
        let peer = self.peers.get_mut(&message.range)?;
        if signal == SleepSignal::Work {
            peer.rest = SleepState::FULLY_AWAKE;
        }
        Some(peer)
    }

    /// Acts on a signal of `term`, whose message raft-rs has stepped.
    pub(in crate::store) fn on_sleep_signal(
        &mut self,
        range: RangeId,
        from: ReplicaId,
        term: u64,
        signal: SleepSignal,
    ) {
        if signal == SleepSignal::Work {
            return;
        }
        let Some(peer) = self.peers.get_mut(&range).filter(|peer| peer.term() == term) else { return };
        match (signal, &mut peer.rest) {
            (SleepSignal::Asleep, SleepState::Drowsy(asleep)) => asleep.extend([from]),
            (SleepSignal::Awake, SleepState::Drowsy(asleep)) => asleep.retain(|follower| *follower != from),
            (SleepSignal::Sleep(commit), _) => {
                let agrees = peer.node.raft.leader_id == from.0 && peer.applied() == commit && peer.has_applied_all();
                match peer.leader().and_then(|node| self.neighbours.incarnation(node)).filter(|_| agrees) {
                    Some(incarnation) => self.fall_asleep(range, Some(incarnation)),
                    None => self.wake(range, Some(from)),
                }
            }
            _ => {}
        }
    }

    /// Finds the sleeping replicas that depend on a node that has fallen silent or has another incarnation.
    pub(in crate::store) fn on_neighbour_changed(&mut self, node: NodeId) {
        let is_silent = self.neighbours.is_silent(node);
        let mut delayed = Vec::new();
        for (range, peer) in self.peers.iter_mut().filter(|(_, peer)| peer.is_asleep()) {
            if peer.lead.is_none() {
                match peer.has_lost_leader(&self.neighbours) {
                    true if peer.is_designated_candidate(&self.neighbours) => self.alarms.urgent.extend([*range]),
                    true => delayed.push(*range),
                    false => {}
                }
                continue;
            }
            let Some(replica) = peer.members().find(|member| member.node == node).map(|member| member.replica) else {
                continue;
            };
            peer.set_active(replica, false);
            if !is_silent || !peer.has_active_majority() {
                self.alarms.urgent.insert(*range);
            }
        }
        // By then the followers that campaign have had their turns, and have woken these by asking for their votes.
        let due = self.ticks + (self.settings.heartbeat_ticks + delayed.len() / MAX_WAKES_PER_TICK) as u64;
        self.alarms.delayed.extend(delayed.into_iter().map(|range| (due, range)));
    }

    /// Starts the election of a range at once, because a request waits for its leader.
    pub(in crate::store) fn on_leader_needed(&mut self, range: RangeId) {
        if self.peers.get(&range).is_some_and(|peer| peer.has_lost_leader(&self.neighbours))
            && let Some(peer) = self.wake_and_mark_dirty(range).filter(|peer| peer.node.raft.promotable())
        {
            peer.campaign();
        }
    }

    pub(in crate::store) fn is_sweep_due(&self) -> bool {
        self.ticks.is_multiple_of(self.settings.longest_sleep_ticks.div_ceil(CHECKS_PER_MAX_SLEEP))
    }

    /// Wakes the replicas whose turn it is.
    pub(in crate::store) fn wake_due_replicas(&mut self) {
        let (now, longest) = (self.ticks, self.settings.longest_sleep_ticks);
        if self.is_sweep_due() {
            invariant!(
                self.peers.values().all(|peer| peer.is_asleep() || self.views.awake.read().contains(&peer.range)),
                "a replica is awake and gets no ticks"
            );
            let due = self.peers.iter().filter(|(_, peer)| peer.has_overslept(now, longest));
            self.alarms.delayed.extend(due.map(|(range, _)| (now, *range)));
        }
        let mut left = MAX_WAKES_PER_TICK;
        while left > 0
            && let Some((range, is_urgent)) = self.alarms.next(now)
        {
            let Some(peer) = self.peers.get(&range).filter(|peer| peer.is_asleep()) else { continue };
            let is_lost = peer.has_lost_leader(&self.neighbours);
            if is_lost && is_urgent {
                self.on_leader_needed(range);
            } else if is_lost || peer.lead.is_some() || peer.has_overslept(now, longest) {
                self.wake(range, None);
            } else {
                continue;
            }
            left -= 1;
        }
    }
}
