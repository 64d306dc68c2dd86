//! One replica: its raft-rs node, and its pending requests.
//!
//! ```text
//!   created ──► uninitialized (votes, holds nothing) ──snapshot──► initialized ──► removed
//!   bootstrap, split ────────────────────────────────────────────────┘
//! ```
//! Leadership is tracked here: `lead` is set in the step that wins a term and cleared in the step that loses it.
//! Requests that wait in a lost term are answered at once: proposals as ambiguous, confirmations with no.
//!
//! Invariant: everything in `waiting` was appended in the term of `lead`, in index order.
//! Invariant: from the moment that a snapshot is stepped in until it is installed, the raft-rs node gets no other input.

use super::lease::LeaseGrants;
use super::replica_log::{ReplicaLog, is_conf_change};
use super::sleep::SleepState;
use crate::range::local::RaftPosition;
use crate::range::snapshot::RaftSnapshot;
use crate::range::{AdminAction, MAX_COMMAND_BYTES};
use crate::store::event::{ApplyEntry, ApplyTask, WaitingProposer, answer};
use crate::store::handle::Role;
use crate::store::messages::message::{decode_read_round, encode_read_round};
use crate::store::messages::outbox::LastBulkAppend;
use crate::store::settings::StoreSettings;
use crate::store::siblings::SiblingTag;
use crate::{
    Command, Error, LogStore, NodeId, ProposalOutcome, RangeDescriptor, RangeId, ReplicaId, Span, codec, invariant,
};
use raft::eraftpb::{Entry, HardState};
use raft::{RawNode, Ready, StateRole};
use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use tokio::sync::oneshot::Sender;

/// The initial state of a replica that is created or found on disk.
pub(in crate::store) struct InitialPeerState {
    pub(in crate::store) range: RangeId,
    pub(in crate::store) replica: ReplicaId,
    /// Identifies this instance of the replica on this store; never reused.
    pub(in crate::store) serial: u64,
    /// `None` for an uninitialized replica.
    pub(in crate::store) descriptor: Option<Arc<RangeDescriptor>>,
    pub(in crate::store) applied: RaftPosition,
    /// The position after which the log begins.
    pub(in crate::store) begin: RaftPosition,
}

/// A term in which this replica leads.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::store) struct Leadership {
    pub(in crate::store) term: u64,
    /// Index of the term's first entry.
    pub(in crate::store) start: u64,
}

/// Pending leadership confirmations.
#[derive(Default)]
struct LeadershipConfirmations {
    /// The callers that wait for the next round.
    queued: Vec<Sender<bool>>,
    /// Rounds in flight, oldest first.
    rounds: VecDeque<(u64, Vec<Sender<bool>>)>,
    next: u64,
}

/// A snapshot that is being sent to a replica: the log after `index` is kept for it.
pub(in crate::store) struct OutgoingSnapshot {
    pub(in crate::store) index: u64,
    /// Once this snapshot is accepted, the tick from which another may be requested. A follower is silent while it
    /// installs, and one that is still silent by then is sent none.
    pub(in crate::store) until: Option<u64>,
}

/// A snapshot that this replica is receiving.
pub(in crate::store) enum IncomingSnapshot {
    /// Stepped into raft-rs; its `Ready` comes next.
    Stepped(Box<RaftSnapshot>),
    /// The applier installs it; the `Ready` waits.
    Installing(Box<Ready>, Arc<RangeDescriptor>, RaftPosition),
}

pub(in crate::store) struct Peer {
    pub(in crate::store) range: RangeId,
    pub(in crate::store) replica: ReplicaId,
    pub(in crate::store) serial: u64,
    pub(in crate::store) node: RawNode<ReplicaLog>,
    pub(in crate::store) descriptor: Option<Arc<RangeDescriptor>>,
    /// Which node holds which replica: from the descriptor, and learned from senders that it does not name.
    pub(in crate::store) addresses: BTreeMap<ReplicaId, NodeId>,
    pub(in crate::store) lead: Option<Leadership>,
    pub(in crate::store) published: (u64, Role),
    /// The term in which this replica led when the last pass ended: its messages may leave before the next fsync.
    pub(in crate::store) led: Option<u64>,
    pub(in crate::store) snapshots: BTreeMap<ReplicaId, OutgoingSnapshot>,
    /// The followers to which large entries are on their way.
    pub(in crate::store) in_bulk: BTreeMap<ReplicaId, LastBulkAppend>,
    pub(in crate::store) incoming: Option<IncomingSnapshot>,
    /// Index of the newest membership change that this instance of the replica has applied.
    pub(super) conf_index: u64,
    /// The position of the snapshot that a crash interrupted, until the replica has data again; otherwise zero.
    pub(in crate::store) interrupted: RaftPosition,
    /// The commit index that this instance of the replica began with.
    pub(super) replay_to: u64,
    pub(in crate::store) grants: LeaseGrants,
    pub(in crate::store) rest: SleepState,
    waiting: VecDeque<(RaftPosition, WaitingProposer)>,
    confirms: LeadershipConfirmations,
    seed: u64,
    attempts: u64,
    pub(in crate::store) election_ticks: u64,
}

impl Peer {
    /// The placeholder term and role before anything is published.
    pub(super) const UNPUBLISHED_ROLE: (u64, Role) = (0, Role::Follower(None));

    /// `granted` is the bound that the replica may have granted before a restart.
    pub(in crate::store) fn new(
        start: InitialPeerState,
        log: &Arc<dyn LogStore>,
        settings: &StoreSettings,
        granted: u64,
    ) -> Result<Peer, Error> {
        let descriptor = start.descriptor;
        let conf_state = descriptor.as_ref().map(|descriptor| descriptor.conf_state()).unwrap_or_default();
        let hard_state = hard_state(log.as_ref(), start.range, start.applied, start.begin)?;
        let replay_to = hard_state.commit;
        let window = ReplicaLog::open(start.range, log.clone(), start.begin, hard_state, conf_state)?;
        let config = config(settings, start.replica, start.applied.index);
        let logger = slog::Logger::root(slog::Discard, slog::o!());
        let node = RawNode::new(&config, window, &logger)
            .map_err(|error| Error::Damaged(format!("the Raft state of {} is not usable: {error}", start.range)))?;
        let mut peer = Peer {
            range: start.range,
            replica: start.replica,
            serial: start.serial,
            node,
            descriptor: None,
            addresses: BTreeMap::new(),
            lead: None,
            published: Peer::UNPUBLISHED_ROLE,
            led: None,
            snapshots: BTreeMap::new(),
            in_bulk: BTreeMap::new(),
            incoming: None,
            conf_index: 0,
            interrupted: RaftPosition::default(),
            replay_to,
            grants: LeaseGrants::new(start.range, granted, settings),
            rest: SleepState::FULLY_AWAKE,
            waiting: VecDeque::new(),
            confirms: LeadershipConfirmations::default(),
            seed: settings.seed ^ start.range.0.rotate_left(32) ^ start.replica.0,
            attempts: 0,
            election_ticks: settings.election_ticks as u64,
        };
        if let Some(descriptor) = descriptor {
            peer.set_descriptor(descriptor);
        }
        peer.track_raft_state();
        Ok(peer)
    }

    pub(in crate::store) fn set_descriptor(&mut self, descriptor: Arc<RangeDescriptor>) {
        self.addresses = descriptor.replicas.iter().map(|member| (member.replica, member.node)).collect();
        self.descriptor = Some(descriptor);
    }

    /// Whether this replica holds keys of `span`, or is installing a snapshot that does.
    pub(super) fn overlaps_span(&self, span: &Span) -> bool {
        let coming = self.incoming.as_ref().map(|incoming| match incoming {
            IncomingSnapshot::Stepped(snapshot) => &snapshot.header.descriptor,
            IncomingSnapshot::Installing(_, descriptor, _) => descriptor,
        });
        self.descriptor.as_deref().into_iter().chain(coming).any(|descriptor| descriptor.span.overlaps(span))
    }

    /// Whether this replica is the range's only voter.
    pub(in crate::store) fn is_only_voter(&self) -> bool {
        self.node.raft.prs().is_singleton() && self.node.raft.promotable()
    }

    /// Whether a snapshot is replacing raft-rs' state. Entries accepted meanwhile would be lost with the old log.
    pub(in crate::store) fn is_installing(&self) -> bool {
        self.incoming.is_some()
    }

    /// Whether entries that were applied before a crash may still be missing from the engine.
    pub(super) fn is_replaying(&self) -> bool {
        self.applied() < self.replay_to
    }

    pub(in crate::store) fn applied(&self) -> u64 {
        self.node.raft.raft_log.applied
    }

    pub(in crate::store) fn term(&self) -> u64 {
        self.node.raft.term
    }

    /// The node of the leader, if one is known.
    pub(in crate::store) fn leader(&self) -> Option<NodeId> {
        self.addresses.get(&ReplicaId(self.node.raft.leader_id)).copied()
    }

    pub(in crate::store) fn role(&self) -> Role {
        match self.lead {
            Some(lead) if self.applied() >= lead.start => Role::Leader,
            Some(_) => Role::Candidate,
            None => Role::Follower(self.leader()),
        }
    }

    /// To be called after everything that may change raft-rs' state: tracks leadership, and replaces the election
    /// timeout that raft-rs has drawn from the process's generator.
    pub(in crate::store) fn track_raft_state(&mut self) {
        invariant!(!self.is_installing(), "{} has got input while it installs a snapshot", self.range);
        let raft = &self.node.raft;
        let leads = (raft.state == StateRole::Leader).then_some(raft.term);
        if self.lead.map(|lead| lead.term) != leads {
            self.resign();
            let start = last_log_index(&self.node);
            self.lead = leads.map(|term| Leadership { term, start });
            leads.into_iter().for_each(|term| self.grants.begin(term));
        }
        self.revoke_bound_on_conf_change();
        let timeout = self.election_timeout();
        self.node.raft.set_randomized_election_timeout(timeout);
    }

    /// The election timeout, derived only from state that every run with the same seed passes through. So it does not
    /// matter how often raft-rs drew one of its own.
    fn election_timeout(&self) -> usize {
        let mixed = mix(self.seed ^ mix(self.term() ^ self.attempts.rotate_left(32)));
        (self.election_ticks + mixed % self.election_ticks) as usize
    }

    /// Answers everything that waits for leadership.
    pub(in crate::store) fn resign(&mut self) {
        self.lead = None;
        self.grants.end();
        self.snapshots.clear();
        self.in_bulk.clear();
        for (_, waiting) in self.waiting.drain(..) {
            waiting.reply_ambiguous();
        }
        let confirms = std::mem::take(&mut self.confirms);
        let rounds = confirms.rounds.into_iter().flat_map(|(_, replies)| replies);
        for reply in rounds.chain(confirms.queued) {
            answer(reply, false);
        }
        self.confirms.next = confirms.next;
    }

    /// Handles one tick. Returns whether there may be something to process.
    pub(in crate::store) fn tick(&mut self) -> bool {
        if self.is_installing() {
            return false;
        }
        let leads = self.lead.is_some();
        // Entries that are not applied may add other voters. If their replay stalls, a leader's lease must still run out.
        let log = &self.node.raft.raft_log;
        let lags = log.applied < log.committed && log.persisted == last_log_index(&self.node);
        if !leads && self.is_only_voter() && !lags {
            self.campaign();
            return true;
        }
        let something = self.node.tick();
        if something && !leads {
            self.attempts += 1;
        }
        if something {
            self.track_raft_state();
        }
        if self.lead.is_some() {
            self.tick_lease();
        }
        something
    }

    /// Whether this is a replica without a vote that has missed its leader for two more election timeouts. One that
    /// votes would campaign, and learn from the answers if it was removed.
    pub(in crate::store) fn is_isolated_non_voter(&self) -> bool {
        let elapsed = self.node.raft.election_elapsed as u64;
        !self.node.raft.promotable() && elapsed > 0 && elapsed.is_multiple_of(2 * self.election_ticks)
    }

    /// Tries to win a term. The only voter wins in this step, which raft-rs allows only once its whole log is
    /// durable; it tries again at the next tick.
    pub(in crate::store) fn campaign(&mut self) {
        let durable = self.node.raft.raft_log.persisted == last_log_index(&self.node);
        if self.is_installing() || self.lead.is_some() || (self.is_only_voter() && !durable) {
            return;
        }
        self.attempts += 1;
        if let Err(error) = self.node.campaign() {
            tracing::debug!(range = %self.range, %error, "campaign refused");
        }
        self.track_raft_state();
    }

    /// Appends the command if this replica leads in its term. Returns whether it did.
    pub(in crate::store) fn propose(
        &mut self,
        command: Command,
        siblings: Option<SiblingTag>,
        reply: Sender<ProposalOutcome>,
    ) -> bool {
        if self.lead.is_none_or(|lead| lead.term != command.term) || self.node.raft.lead_transferee.is_some() {
            answer(reply, ProposalOutcome::NotLeader { leader: self.leader().filter(|_| self.lead.is_none()) });
            return false;
        }
        let data = codec::encode(&command);
        if data.len() > MAX_COMMAND_BYTES {
            answer(reply, ProposalOutcome::TooLarge);
            return false;
        }
        let splits =
            matches!(command.admin, Some(AdminAction::Split { .. } | AdminAction::Seal | AdminAction::Absorb(_)));
        if splits {
            self.node.skip_bcast_commit(false);
        }
        if let Err(error) = self.node.propose(SiblingTag::to_context(siblings), data) {
            tracing::debug!(range = %self.range, %error, "proposal refused");
            answer(reply, ProposalOutcome::NotLeader { leader: None });
            return false;
        }
        if splits {
            self.revoke_bound_for_reshape();
        }
        self.register_proposer(WaitingProposer::Command(command, reply));
        true
    }

    /// Remembers the proposer of the entry that was appended last.
    pub(super) fn register_proposer(&mut self, waiting: WaitingProposer) {
        let position = RaftPosition { index: last_log_index(&self.node), term: self.term() };
        invariant!(
            self.lead.is_some_and(|lead| lead.term == position.term)
                && self
                    .waiting
                    .back()
                    .is_none_or(|(last, _)| last.term == position.term && last.index < position.index),
            "a proposer of {} waits for {position:?}, out of order or without a leader",
            self.range
        );
        self.waiting.push_back((position, waiting));
    }

    pub(in crate::store) fn confirm(&mut self, term: u64, reply: Sender<bool>) {
        if self.lead.is_some_and(|lead| lead.term == term) {
            self.confirms.queued.push(reply);
        } else {
            answer(reply, false);
        }
    }

    pub(super) fn is_confirming(&self) -> bool {
        !self.confirms.queued.is_empty() || !self.confirms.rounds.is_empty()
    }

    /// Begins one read round for all queued confirmations, if raft-rs would not drop it.
    pub(in crate::store) fn begin_confirm(&mut self) {
        if self.confirms.queued.is_empty() || self.role() != Role::Leader {
            return;
        }
        let round = self.confirms.next;
        self.confirms.next += 1;
        let queued = std::mem::take(&mut self.confirms.queued);
        self.confirms.rounds.push_back((round, queued));
        self.request_bound();
        self.node.read_index(encode_read_round(Some(round)).to_vec());
    }

    /// Completes a round that a quorum has answered, and with it every earlier one.
    pub(in crate::store) fn end_confirm(&mut self, context: &[u8]) {
        let Some(round) = decode_read_round(context) else { return };
        while let Some((_, replies)) = self.confirms.rounds.pop_front_if(|(begun, _)| *begun <= round) {
            for reply in replies {
                answer(reply, true);
            }
        }
    }

    /// Raft-committed entries as work for the applier, each with its waiting proposer.
    pub(in crate::store) fn committed_to_apply_task(&mut self, entries: Vec<Entry>) -> Option<ApplyTask> {
        let last = entries.last()?.index;
        invariant!(!self.is_installing(), "{} applies entries while it installs a snapshot", self.range);
        let entries = entries.into_iter().map(|entry| self.attach_proposer(entry)).collect();
        self.node.mut_store().evict(last);
        let awaited = match self.lead {
            Some(_) => self.role() == Role::Candidate,
            None => self.is_only_voter(),
        };
        Some(ApplyTask::Entries { range: self.range, serial: self.serial, entries, awaited })
    }

    fn attach_proposer(&mut self, entry: Entry) -> ApplyEntry {
        let position = RaftPosition { index: entry.index, term: entry.term };
        let mut found = None;
        while let Some((at, waiting)) = self.waiting.pop_front_if(|(at, _)| at.index <= position.index) {
            if at == position {
                found = Some(waiting);
            } else {
                waiting.reply_ambiguous();
            }
        }
        apply_entry(entry, found)
    }
}

/// A log entry as the applier takes it.
pub(in crate::store) fn apply_entry(entry: Entry, waiting: Option<WaitingProposer>) -> ApplyEntry {
    let position = RaftPosition { index: entry.index, term: entry.term };
    let change = is_conf_change(&entry);
    let data = if change { entry.context } else { entry.data };
    ApplyEntry { position, change, data, waiting }
}

/// Index of the last entry of a node's log, durable or not.
pub(in crate::store) fn last_log_index(node: &RawNode<ReplicaLog>) -> u64 {
    node.raft.raft_log.last_index()
}

fn config(settings: &StoreSettings, replica: ReplicaId, applied: u64) -> raft::Config {
    raft::Config {
        id: replica.0,
        election_tick: settings.election_ticks,
        heartbeat_tick: settings.heartbeat_ticks,
        applied,
        max_size_per_msg: settings.max_message_bytes,
        max_inflight_msgs: settings.max_inflight,
        check_quorum: true,
        pre_vote: true,
        batch_append: true,
        skip_bcast_commit: true,
        max_uncommitted_size: settings.max_uncommitted_bytes,
        max_committed_size_per_ready: 16 << 20,
        ..raft::Config::default()
    }
}

/// The hard state to start with. The commit index is written lazily, so what is applied may be ahead of it; a replica
/// that was just created has none.
fn hard_state(
    log: &dyn LogStore,
    range: RangeId,
    applied: RaftPosition,
    begin: RaftPosition,
) -> Result<HardState, Error> {
    let mut state = log.hard_state(range)?.unwrap_or_default();
    if state.term < begin.term {
        state = HardState { term: begin.term, ..HardState::default() };
    }
    state.commit = if begin.index == 0 { 0 } else { state.commit.max(applied.index) };
    Ok(state)
}

/// The finalizer of splitmix64.
pub(in crate::store) fn mix(mut bits: u64) -> u64 {
    bits = bits.wrapping_add(0x9e37_79b9_7f4a_7c15);
    bits = (bits ^ (bits >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    bits = (bits ^ (bits >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    bits ^ (bits >> 31)
}
