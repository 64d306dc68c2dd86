//! One pass: `Ready` of every dirty group, one log batch, one fsync, then the messages that had to wait for it.

use super::Store;
use super::event::{ApplyTask, EffectSink};
use super::messages::message::to_wire;
use super::messages::outbox::Outbox;
use super::replica::peer::{IncomingSnapshot, Peer};
use crate::log::{GroupAppend, LogBatch};
use crate::mutation::planted;
use crate::{Error, Feature, RangeId, ReplicaId, invariant};
use raft::Ready;
use raft::eraftpb::{Entry, Message, MessageType};

/// Maximum number of delayed tasks, since an urgent one may have to wait behind them.
const MAX_DELAYED_TASKS: usize = 16;

/// Whether a pass may append to the log, and so wait for the disk.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum LogAccess {
    Allowed,
    Denied,
}

/// The work that one pass gathers before its fsync.
#[derive(Default)]
pub(super) struct ReadyPass {
    batch: LogBatch,
    /// The greatest bound that a group has granted.
    granted: u64,
    /// Whether a group asks for a vote or gives one.
    votes: bool,
    taken: Vec<PendingReady>,
    /// Work that has to wait for the fsync.
    tasks: Vec<ApplyTask>,
    /// Work that has to wait for the fsync, and may be delayed further.
    delayed: Vec<ApplyTask>,
}

/// One group's work for when the pass is durable.
struct PendingReady {
    range: RangeId,
    ready: Ready,
    entries: Vec<Entry>,
    messages: Vec<Message>,
}

impl Store {
    /// Persists and emits the effects of the events since the last call. Messages and notices go to `sink`; the
    /// returned tasks go to the [`super::Applier`], whose results come back as an event. Call it again until it returns
    /// nothing, and handle no event in between: raft-committed entries are returned early, ahead of an fsync that they
    /// do not need.
    ///
    /// # Errors
    /// Any error of the log; it stops the store.
    pub fn process(&mut self, sink: &mut dyn EffectSink) -> Result<Vec<ApplyTask>, Error> {
        if let Some(failure) = self.failure() {
            return Err(failure);
        }
        self.gathering.stop_waiting();
        if std::mem::take(&mut self.reset) {
            // Messages caused by a snapshot, including a vote that came with it, were queued only after that was durable.
            self.notify_appended(sink);
        }
        if let Err(error) = self.save_positions(sink) {
            self.poison(&error);
            return Err(error);
        }
        if self.views.positions.is_raft_suspended() {
            return Ok(Vec::new());
        }
        self.run_passes(sink, LogAccess::Allowed)
    }

    /// Runs passes until no group is dirty, or one stops before its append.
    pub(super) fn run_passes(&mut self, sink: &mut dyn EffectSink, access: LogAccess) -> Result<Vec<ApplyTask>, Error> {
        while self.gathered.is_some() || !self.dirty.is_empty() {
            if let Err(error) = self.run_pass(sink, access) {
                self.poison(&error);
                return Err(error);
            }
            if self.gathered.is_some() {
                return Ok(self.take_apply_tasks());
            }
        }
        self.tasks.append(&mut self.creations);
        self.maybe_checkpoint();
        self.flush(sink);
        Ok(self.take_apply_tasks())
    }

    /// The tasks for the applier. Those that may be delayed are held back, unless one of them has to run first.
    fn take_apply_tasks(&mut self) -> Vec<ApplyTask> {
        if self.delayed.len() >= MAX_DELAYED_TASKS || self.tasks.iter().any(|task| task.must_run_after(&self.delayed)) {
            self.release_delayed_tasks();
        }
        std::mem::take(&mut self.tasks)
    }

    /// Releases the delayed tasks, ahead of the newer ones.
    pub(super) fn release_delayed_tasks(&mut self) {
        let later = std::mem::replace(&mut self.tasks, std::mem::take(&mut self.delayed));
        self.tasks.extend(later);
    }

    /// Runs a pass, or only its first half if it may not append, or some tasks need not wait for that.
    fn run_pass(&mut self, sink: &mut dyn EffectSink, access: LogAccess) -> Result<(), Error> {
        let pass = match self.gathered.take() {
            Some(pass) => pass,
            None => {
                let mut pass = self.collect_all_ready()?;
                self.flush(sink);
                if access == LogAccess::Denied && planted("denied-append-dropped") {
                    pass.batch.groups.clear();
                }
                let appends = !pass.batch.groups.is_empty() || pass.granted > self.granted;
                if appends && (access == LogAccess::Denied || !self.tasks.is_empty()) {
                    self.gathered = Some(pass);
                    return Ok(());
                }
                pass
            }
        };
        self.append(pass, sink)
    }

    /// Whether the log has appended since the last call.
    pub(super) fn take_appended(&mut self) -> bool {
        std::mem::take(&mut self.appended)
    }

    /// Whether sibling entries are in flight that could share the next append.
    pub(super) fn awaits_siblings(&self) -> bool {
        !self.is_stopped() && !self.reset && self.gathering.is_incomplete()
    }

    /// Sends the messages that leaders may send before the next fsync. It is the beginning of [`Store::process`],
    /// except that events may be handled after it.
    pub(super) fn send_before_fsync(&mut self, sink: &mut dyn EffectSink) {
        for range in &self.dirty {
            if let Some(peer) = self.peers.get_mut(range)
                && !peer.is_installing()
                && (peer.led == Some(peer.term()) || planted("ahead-of-fsync"))
            {
                peer.begin_confirm();
                let messages = std::mem::take(&mut peer.node.raft.msgs);
                queue_messages(&mut self.outbox, peer, messages, self.granted);
            }
        }
        self.flush(sink);
    }

    fn collect_all_ready(&mut self) -> Result<ReadyPass, Error> {
        let mut pass = ReadyPass::default();
        for range in std::mem::take(&mut self.dirty) {
            self.collect_ready(range, &mut pass)?;
        }
        Ok(pass)
    }

    fn append(&mut self, mut pass: ReadyPass, sink: &mut dyn EffectSink) -> Result<(), Error> {
        pass.batch.granted = self.raise_granted(pass.granted);
        let granted = pass.batch.granted.unwrap_or(self.granted);
        let appends = !pass.batch.groups.is_empty() || granted > self.granted;
        if appends {
            let entries: usize = pass.batch.groups.iter().map(|group| group.entries.len()).sum();
            self.views.entries.fetch_add(entries as u64, std::sync::atomic::Ordering::Relaxed);
            self.views.space.count_written(self.checkpoints.take_newly_logged());
            self.views.positions.count_batch(&mut pass.batch, pass.votes, self.ticks);
            match self.log.append(pass.batch, !planted("fsync-skipped")) {
                Err(_) if planted("fsync-failure-ignored") => {}
                appended => appended?,
            }
            self.appended = true;
            self.notify_appended(sink);
        }
        invariant!(granted >= pass.granted.max(self.granted), "a bound is granted beyond what the log holds");
        self.granted = granted;
        self.tasks.extend(pass.tasks);
        for task in pass.delayed {
            if task.must_run_after(&self.tasks) { &mut self.tasks } else { &mut self.delayed }.push(task);
        }
        let mut sequel = ReadyPass::default();
        pass.taken.into_iter().try_for_each(|taken| self.advance_ready(taken, &mut sequel))?;
        invariant!(appends || sequel.batch.groups.is_empty(), "a pass without an append has advanced a commit index");
        if sequel.batch.groups.is_empty() { Ok(()) } else { self.append(sequel, sink) }
    }

    fn collect_ready(&mut self, range: RangeId, pass: &mut ReadyPass) -> Result<(), Error> {
        let waits = |peer: &Peer| matches!(peer.incoming, Some(IncomingSnapshot::Installing(..)));
        let Some(peer) = self.peers.get_mut(&range).filter(|peer| !waits(peer)) else {
            return Ok(());
        };
        peer.begin_confirm();
        pass.granted = pass.granted.max(peer.grants.granted());
        if !peer.node.has_ready() {
            return self.after_group_step(range);
        }
        let mut ready = peer.node.ready();
        pass.votes |= ready.persisted_messages().iter().any(is_vote);
        let mut messages = ready.take_messages();
        if peer.led == Some(peer.term()) {
            queue_messages(&mut self.outbox, peer, std::mem::take(&mut messages), self.granted);
        }
        for state in ready.take_read_states() {
            peer.end_confirm(&state.request_ctx);
        }
        if !ready.snapshot().is_empty() {
            let task = hold_ready_for_snapshot(peer, ready, self.settings.version.has(Feature::SnapshotPosition))?;
            self.tasks.push(task);
            return Ok(());
        }
        let committed = ready.take_committed_entries();
        // The answers report the commit index, which may lie beyond the entries that one `Ready` holds.
        let commit = peer.node.raft.raft_log.committed;
        let saves_commit =
            committed.first().is_some_and(|first| peer.node.store().has_conf_change(first.index..=commit));
        let entries = ready.take_entries();
        // Proposers wait where the range is led. A change of members counts once the log knows that it is committed. If no
        // proposer waits and more entries come, they are applied a few at a time.
        let tasks = match peer.lead {
            _ if saves_commit => &mut pass.tasks,
            Some(_) if peer.led == Some(peer.term()) => &mut self.tasks,
            None if !entries.is_empty() => &mut pass.delayed,
            _ => &mut pass.tasks,
        };
        tasks.extend(peer.committed_to_apply_task(committed));
        if ready.must_sync() || saves_commit {
            entries.iter().for_each(|entry| self.checkpoints.count_entry(entry.data.len()));
            let hard_state = Some(peer.node.raft.hard_state());
            pass.batch.groups.push(GroupAppend { entries: entries.clone(), hard_state, ..GroupAppend::new(range) });
        }
        pass.taken.push(PendingReady { range, ready, entries, messages });
        Ok(())
    }

    /// Completes a group's `Ready`. If the leader's own fsync commits a change of members, `sequel` has to save that.
    fn advance_ready(&mut self, taken: PendingReady, sequel: &mut ReadyPass) -> Result<(), Error> {
        let PendingReady { range, mut ready, entries, messages } = taken;
        let Some(peer) = self.peers.get_mut(&range) else {
            return Ok(());
        };
        let granted = self.granted;
        queue_messages(&mut self.outbox, peer, messages, granted);
        queue_messages(&mut self.outbox, peer, ready.take_persisted_messages(), granted);
        peer.node.mut_store().on_appended(entries);
        let mut light = peer.node.advance_append(ready);
        queue_messages(&mut self.outbox, peer, light.take_messages(), granted);
        let committed = light.take_committed_entries();
        let saves_commit = light.commit_index().zip(committed.first()).is_some_and(|(commit, first)| {
            peer.node.store().has_conf_change(first.index..=commit) && !planted("change-applied-unsaved")
        });
        if saves_commit {
            let hard_state = Some(peer.node.raft.hard_state());
            sequel.batch.groups.push(GroupAppend { hard_state, ..GroupAppend::new(range) });
        }
        if saves_commit { &mut sequel.tasks } else { &mut self.tasks }.extend(peer.committed_to_apply_task(committed));
        if peer.node.has_ready() {
            self.dirty.insert(range);
        }
        let term = peer.descriptor.as_ref().map(|_| peer.node.raft.term);
        self.after_group_step(range)?;
        invariant!(
            term.is_none_or(|term| self.views.get(range).is_none_or(|view| view.term == term)),
            "{range} speaks in a term that it has not published"
        );
        Ok(())
    }

    /// Runs after every step of a group: checks for read errors, requests snapshots for its followers, publishes its role.
    pub(super) fn after_group_step(&mut self, range: RangeId) -> Result<(), Error> {
        let Some(peer) = self.peers.get_mut(&range) else {
            return Ok(());
        };
        if let Some(error) = peer.node.mut_store().take_failure() {
            return Err(error);
        }
        peer.led = peer.lead.map(|lead| lead.term);
        peer.publish_quorum_bound(self.granted);
        self.request_snapshots(range);
        self.publish_role(range);
        Ok(())
    }
}

/// Queues a group's messages. Bounds that they acknowledge are durable up to `granted`.
pub(super) fn queue_messages(outbox: &mut Outbox, peer: &mut Peer, messages: Vec<Message>, granted: u64) {
    for message in messages {
        let Some(&node) = peer.addresses.get(&ReplicaId(message.to)) else {
            continue;
        };
        if let Some(mut wire) = to_wire(peer.range, message) {
            peer.attach_lease_info(wire.term, &mut wire.body, granted);
            outbox.push_from_peer(peer, node, wire);
        }
    }
}

fn is_vote(message: &Message) -> bool {
    matches!(message.get_msg_type(), MessageType::MsgRequestVote | MessageType::MsgRequestVoteResponse)
        && !message.reject
}

/// The data of the snapshot goes to the applier; the `Ready` waits until it is in the engine.
fn hold_ready_for_snapshot(peer: &mut Peer, ready: Ready, stores_position: bool) -> Result<ApplyTask, Error> {
    let Some(IncomingSnapshot::Stepped(snapshot)) = peer.incoming.take() else {
        return Err(Error::Poisoned(format!("{} restores a snapshot without its data", peer.range)));
    };
    let descriptor = std::sync::Arc::new(snapshot.header.descriptor.clone());
    peer.incoming = Some(IncomingSnapshot::Installing(Box::new(ready), descriptor, snapshot.header.position()));
    Ok(ApplyTask::Install { range: peer.range, serial: peer.serial, snapshot, stores_position })
}
