//! Everything that goes into a store and comes out of it, as data.

use super::messages::message::RaftMessage;
use super::messages::outbox::SendPriority;
use super::{ReplicaView, Role, SiblingTag};
use crate::range::local::RaftPosition;
use crate::range::snapshot::{RaftSnapshot, SnapshotHeader};
use crate::range::{ChangeRefusal, MemberChange};
use crate::{Command, Error, NodeId, ProposalOutcome, RangeDescriptor, RangeId, ReplicaId};
use bytes::Bytes;
use parking_lot::Mutex;
use raft::eraftpb::ConfChangeV2;
use std::sync::Arc;
use tokio::sync::oneshot::Sender;

/// An input of a store.
#[derive(Debug)]
pub enum StoreEvent {
    /// Append each of these commands if this store leads its range in the command's term: with one fsync.
    Propose(Vec<Proposal>),
    /// Append all of these commands, if this store is the only voter of their ranges, or none.
    ProposeAtomically(Vec<Proposal>),
    /// Confirm with a quorum that this store still leads the range in this term.
    Confirm {
        /// The range.
        range: RangeId,
        /// The term.
        term: u64,
        /// Receives whether the leadership is confirmed.
        reply: Sender<bool>,
    },
    /// Raft messages from another node.
    Messages {
        /// The authenticated sender.
        from: NodeId,
        /// The messages, in order.
        messages: Vec<RaftMessage>,
    },
    /// The range's leader has applied the entry at this position, and a reader waits for this replica to do the same.
    Committed { range: RangeId, position: RaftPosition },
    /// One unit of time passed.
    Tick,
    /// Change the replicas of the range.
    ChangeReplicas {
        /// The range.
        range: RangeId,
        /// The steps, and the membership that they were made for.
        change: MemberChange,
        /// Answered when the change was entered.
        reply: Sender<ChangeOutcome>,
    },
    /// Hand the leadership of the range to this node, if its replica is a voter that keeps up.
    TransferLeader {
        /// The range.
        range: RangeId,
        /// The node.
        to: NodeId,
    },
    /// Ask which nodes could take the leadership of the range over now.
    Successors {
        /// The range.
        range: RangeId,
        /// The nodes; none if this store does not lead.
        reply: Sender<Vec<NodeId>>,
    },
    /// Ask how many entries each other node lacks, over all ranges that this store leads.
    Lags {
        /// The entries by node.
        reply: Sender<std::collections::BTreeMap<NodeId, u64>>,
    },
    /// Ask which voters lack raft-committed entries, over all ranges that this store leads.
    LaggingVoters {
        /// One element for each such replica.
        reply: Sender<Vec<super::LaggingVoter>>,
    },
    /// Try to lead the range.
    Campaign {
        /// The range.
        range: RangeId,
    },
    /// Campaign although the leader of this term is heard, as if it had handed over.
    Depose {
        /// The range.
        range: RangeId,
        /// The term; nothing happens in a later one.
        term: u64,
    },
    /// A request waits for a leader of the range, whose last one is silent.
    Sought {
        /// The range.
        range: RangeId,
    },
    /// The first chunk of a snapshot was received.
    SnapshotOffered {
        /// The snapshot's header.
        header: Box<SnapshotHeader>,
        /// Receives whether the rest is wanted.
        reply: Sender<bool>,
    },
    /// A complete snapshot was received.
    SnapshotArrived {
        /// The snapshot.
        snapshot: Box<RaftSnapshot>,
        /// Receives whether the snapshot is accepted.
        reply: Sender<bool>,
    },
    /// A requested snapshot has been sent, or sending it failed.
    SnapshotSent {
        /// The range.
        range: RangeId,
        /// The receiving replica.
        to: ReplicaId,
        /// Whether the receiver accepted it.
        ok: bool,
    },
    /// The [`super::Applier`] has urgent results. They are passed outside of the channel.
    Applied,
    /// The network cannot reach this node now.
    Unreachable {
        /// The node.
        node: NodeId,
    },
    /// The directory's newest descriptor of a range that this store may have been removed from. It is for replicas that
    /// have missed so much that they know no current member. It only says which nodes to ask, since the change may not
    /// be final yet.
    Removed {
        /// The descriptor.
        descriptor: RangeDescriptor,
    },
    /// Another range is known to have absorbed this one: its replica is deleted permanently.
    Absorbed {
        /// The range.
        range: RangeId,
    },
    /// The applier, or a reader of the engine, failed: stop.
    Failed(Error),
    /// Stop the loop.
    Shutdown,
}

/// A command to append to a range's log.
#[derive(Debug)]
pub struct Proposal {
    /// The range.
    pub range: RangeId,
    /// The command to apply.
    pub command: Command,
    /// The set of entries that are proposed to other ranges at the same time.
    pub siblings: Option<SiblingTag>,
    /// Answered after apply.
    pub reply: Sender<ProposalOutcome>,
}

/// The outcome of a membership change.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ChangeOutcome {
    /// Entered; the descriptor may be joint, which the group leaves by itself.
    Applied(Arc<RangeDescriptor>),
    /// Known not to happen.
    Refused(ChangeRefusal),
    /// Known not to happen: this store does not lead the range.
    NotLeader {
        /// The leader, if known.
        leader: Option<NodeId>,
    },
    /// The leader changed meanwhile: it may or may not happen.
    Ambiguous,
    /// The store stopped.
    Stopped,
}

/// Receives a store's effects, in the order in which they must happen.
pub trait EffectSink: Send {
    /// Send these messages to `to`, as one envelope.
    fn send(&mut self, to: NodeId, urgency: SendPriority, messages: Vec<RaftMessage>);
    /// Reports an event to the node.
    fn notice(&mut self, notice: StoreNotice);
    /// Marks an append to the log: the effects that follow depend on its durability.
    fn appended(&mut self) {}
}

/// An event that a store reports to its node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum StoreNotice {
    /// A replica's role has changed.
    Role(RoleChange),
    /// Send a snapshot to a replica that cannot catch up from the log, then answer with [`StoreEvent::SnapshotSent`].
    SnapshotWanted(SnapshotRequest),
    /// A replica of this range is gone from this store, its data too.
    Removed(RangeId),
    /// The log is durable up to this position: [`super::LogPositions::publish`] it before the next message leaves.
    LogDurable(super::LogPosition),
}

/// A replica's new role in a term.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RoleChange {
    /// The range.
    pub range: RangeId,
    /// The term.
    pub term: u64,
    /// The new role.
    pub role: Role,
    /// The range as of now.
    pub descriptor: Arc<RangeDescriptor>,
}

/// Arguments of [`crate::range::snapshot::SnapshotReader::open`], and where to send what it reads.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SnapshotRequest {
    /// The range.
    pub range: RangeId,
    /// The node that needs the snapshot.
    pub node: NodeId,
    /// The replica on that node.
    pub to: ReplicaId,
    /// The leader's replica, on this store.
    pub from: ReplicaId,
    /// The leader's term.
    pub term: u64,
}

/// Effects collected in memory, for tests and simulation.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct StoreEffects {
    /// Envelopes, in sending order.
    pub messages: Vec<(NodeId, Vec<RaftMessage>)>,
    /// Role changes, oldest first.
    pub roles: Vec<RoleChange>,
    /// Snapshots to send.
    pub snapshots_wanted: Vec<SnapshotRequest>,
    /// Ranges gone from this store.
    pub removed: Vec<RangeId>,
}

impl EffectSink for StoreEffects {
    fn send(&mut self, to: NodeId, _: SendPriority, messages: Vec<RaftMessage>) {
        self.messages.push((to, messages));
    }

    fn notice(&mut self, notice: StoreNotice) {
        match notice {
            StoreNotice::Role(change) => self.roles.push(change),
            StoreNotice::SnapshotWanted(request) => self.snapshots_wanted.push(request),
            StoreNotice::Removed(range) => self.removed.push(range),
            StoreNotice::LogDurable(_) => {}
        }
    }
}

/// A proposer that waits for its entry to be applied.
#[derive(Debug)]
pub enum WaitingProposer {
    /// A command, kept decoded so that its proposer's store does not decode it again.
    Command(Command, Sender<ProposalOutcome>),
    /// A membership change.
    Change(Sender<ChangeOutcome>),
}

impl WaitingProposer {
    /// Answers that the entry may or may not take effect.
    pub(super) fn reply_ambiguous(self) {
        match self {
            WaitingProposer::Command(_, reply) => answer(reply, ProposalOutcome::Ambiguous),
            WaitingProposer::Change(reply) => answer(reply, ChangeOutcome::Ambiguous),
        }
    }
}

/// Answers a caller, unless it has gone away.
pub(super) fn answer<T>(reply: Sender<T>, value: T) {
    drop(reply.send(value));
}

/// A raft-committed entry to be applied.
#[derive(Debug)]
pub struct ApplyEntry {
    /// The entry's position in the log.
    pub position: RaftPosition,
    /// Whether it changes the membership.
    pub change: bool,
    /// Its bytes; empty for a new leader's first entry and for leaving a joint configuration.
    pub data: Bytes,
    /// Its proposer, if that waits on this store.
    pub waiting: Option<WaitingProposer>,
}

/// A task of the [`super::Applier`]; tasks run in order. `serial` identifies one instance of a replica on this store.
#[derive(Debug)]
pub enum ApplyTask {
    /// Apply raft-committed entries.
    Entries {
        /// The range.
        range: RangeId,
        /// The instance of the replica.
        serial: u64,
        /// The entries, gapless.
        entries: Vec<ApplyEntry>,
        /// Whether the replica waits for them to be applied.
        awaited: bool,
    },
    /// Resume a range that was parked by `RangeChange::Absorbing`.
    Resume {
        /// The range.
        range: RangeId,
    },
    /// Remember an uninitialized replica, if nothing forbids it.
    Create {
        /// The range.
        range: RangeId,
        /// The replica.
        replica: ReplicaId,
    },
    /// Replace the replica's data by a snapshot.
    Install {
        /// The range.
        range: RangeId,
        /// The instance of the replica.
        serial: u64,
        /// The snapshot.
        snapshot: Box<RaftSnapshot>,
        /// Whether the cluster has [`Feature::SnapshotPosition`](crate::Feature::SnapshotPosition).
        stores_position: bool,
    },
    /// Delete the replica and leave a tombstone.
    Destroy {
        /// The range.
        range: RangeId,
        /// Smallest replica id that may come back.
        smallest: ReplicaId,
    },
    /// Find out how far the engine is durable, and reclaim log files.
    Checkpoint,
    /// Find out which replicas are damaged.
    Sweep,
}

impl ApplyTask {
    /// Whether this task must run after `earlier`: entries after other entries of their range, any other task after
    /// all.
    pub(super) fn must_run_after(&self, earlier: &[ApplyTask]) -> bool {
        let ApplyTask::Entries { range, .. } = self else { return true };
        earlier.iter().any(|task| matches!(task, ApplyTask::Entries { range: other, .. } if other == range))
    }
}

/// A result of the applier.
#[derive(Debug)]
pub enum ApplyResult {
    /// Entries up to here are in the engine.
    Entries {
        /// The range.
        range: RangeId,
        /// The instance of the replica.
        serial: u64,
        /// Newest entry applied.
        applied: RaftPosition,
        /// The changes that the entries made to the range itself, oldest first.
        changes: Vec<RangeChange>,
        /// Whether the replica waits for them.
        awaited: bool,
    },
    /// Answers [`ApplyTask::Create`].
    Created {
        /// The range.
        range: RangeId,
        /// The replica; `None` if a tombstone forbids it or another replica exists.
        replica: Option<ReplicaId>,
    },
    /// The snapshot is in the engine, durably.
    Installed {
        /// The range.
        range: RangeId,
        /// The instance of the replica.
        serial: u64,
    },
    /// The replica is gone, durably.
    Destroyed {
        /// The range.
        range: RangeId,
    },
    /// The engine is durable up to here.
    Checkpointed {
        /// Newest durable entry of each range.
        durable: Vec<(RangeId, u64)>,
        /// Ranges whose oldest log entries pin files.
        pinned: Vec<RangeId>,
    },
}

impl ApplyResult {
    /// Whether the store must process this result now. Other results only report a replica's progress.
    fn is_urgent(&self) -> bool {
        match self {
            ApplyResult::Entries { changes, awaited, .. } => *awaited || !changes.is_empty(),
            _ => true,
        }
    }
}

/// The applier's results, oldest first, until the store collects them: at its next event, or the next tick at the
/// latest. So the thread that writes the log is not woken for every batch.
#[derive(Debug, Default)]
pub struct ApplyResults {
    /// Held for a push or a take.
    results: Mutex<Vec<ApplyResult>>,
}

impl ApplyResults {
    /// Adds results. Returns whether the store has to be woken for them.
    pub(super) fn add(&self, results: Vec<ApplyResult>) -> bool {
        let urgent = results.iter().any(ApplyResult::is_urgent);
        self.results.lock().extend(results);
        urgent
    }

    pub(super) fn take(&self) -> Vec<ApplyResult> {
        std::mem::take(&mut self.results.lock())
    }
}

/// How applying entries changed the range.
#[derive(Clone, Debug)]
pub enum RangeChange {
    /// The membership changed.
    Members {
        /// The entry's index.
        index: u64,
        /// The change to apply to raft-rs.
        raft: ConfChangeV2,
        /// The new descriptor.
        descriptor: Arc<RangeDescriptor>,
    },
    /// The next entry absorbs a range. The applier has parked the replica until the store has made room.
    Absorbing {
        /// The range after that entry.
        merged: Arc<RangeDescriptor>,
        /// The range that it absorbs.
        right: RangeId,
    },
    /// The range was sealed, or has absorbed another.
    Reshaped(Arc<RangeDescriptor>),
    /// The range was split.
    Split {
        /// The left side, which keeps the range's id.
        left: Arc<RangeDescriptor>,
        /// The new range; `None` if this store may not hold it.
        right: Option<Arc<RangeDescriptor>>,
    },
}

/// The view of a replica that has no leader yet.
pub(super) fn leaderless_view(descriptor: Arc<RangeDescriptor>, applied: u64) -> ReplicaView {
    ReplicaView { descriptor, term: 0, role: Role::Follower(None), applied }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_store_is_woken_only_for_what_it_waits_for() {
        let entries = |index, awaited, changes| {
            let applied = RaftPosition { index, term: 1 };
            ApplyResult::Entries { range: RangeId(7), serial: 1, applied, changes, awaited }
        };
        let results = ApplyResults::default();
        assert!(!results.add(vec![entries(1, false, vec![])]), "only how far it has come");
        assert!(results.add(vec![entries(2, true, vec![])]), "a leader begins to serve");
        let left_out = RangeChange::Split { left: Arc::new(descriptor()), right: None };
        assert!(results.add(vec![entries(3, false, vec![left_out])]), "the range has changed");
        assert!(results.add(vec![ApplyResult::Destroyed { range: RangeId(7) }]));
        let order = results.take().into_iter().map(|result| match result {
            ApplyResult::Entries { applied, .. } => applied.index,
            _ => 4,
        });
        assert_eq!(order.collect::<Vec<_>>(), [1, 2, 3, 4], "nothing overtakes anything");
        assert!(results.take().is_empty());
    }

    fn descriptor() -> RangeDescriptor {
        RangeDescriptor {
            id: RangeId(7),
            span: crate::Span::new([1], [2]),
            generation: 1,
            conf_ver: 1,
            replicas: Vec::new(),
            next_replica: ReplicaId(1),
        }
    }
}
