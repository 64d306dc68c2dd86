//! Applies raft-committed entries, in order, in atomic batches.
//!
//! ```text
//!   entry ─ term, generation, guards ok? ─► its ops join the batch ─┐
//!                                no ─► no ops, only the outcome     ├─► engine.write ─► views ─► wake proposers
//!   applied position of every range in the batch ───────────────────┘
//! ```
//! Entries of many ranges share one engine batch. A guard must see the writes of earlier entries, so the batch is
//! written before a guard checks a key that the batch has touched (or another key of the same hash). That affects only
//! where batches end, never what an entry does.
//!
//! An entry that absorbs another range parks its own range until the store has made room (`merges.rs`).
//!
//! Invariant: an entry's ops and the applied position that covers it are in one engine batch.
//! Invariant: applying never fails for a logical reason; an entry that does not decode means damage.

use super::background::BackgroundJob;
use super::batch::ApplyBatch;
use crate::log::{GroupAppend, LogBatch};
use crate::mutation::planted;
use crate::range::local::{self, RaftPosition};
use crate::range::merge::{self, SealedRange};
use crate::range::{self, AdminAction, MemberChange, create_right, raft_change};
use crate::store::ReplicaViews;
use crate::store::event::{ApplyEntry, ApplyResult, ApplyTask, ChangeOutcome, RangeChange, WaitingProposer, answer};
use crate::{
    Command, Engine, Error, LogStore, NodeId, Op, ProposalOutcome, RangeDescriptor, RangeId, ReplicaDescriptor,
    ReplicaId, codec, invariant,
};
use raft::eraftpb::ConfChangeV2;
use std::collections::BTreeMap;
use std::sync::Arc;
use tokio::sync::oneshot::Sender;

/// The number of writes, and the bytes of their values, after which a batch is closed.
const MAX_BATCH_OPS: usize = 4096;
const MAX_BATCH_BYTES: usize = 16 << 20;

/// The applier's state of an initialized range.
#[derive(Debug)]
pub(in crate::store) struct RangeState {
    pub(in crate::store) descriptor: Arc<RangeDescriptor>,
    pub(in crate::store) applied: RaftPosition,
    is_sealed: bool,
}

/// The entries of a parked range, starting with the one that waits for [`ApplyTask::Resume`].
#[derive(Debug)]
struct ParkedEntries {
    serial: u64,
    entries: Vec<ApplyEntry>,
}

/// Applies the entries that the store has raft-committed. See the module.
pub struct Applier {
    pub(in crate::store) node: NodeId,
    pub(in crate::store) engine: Arc<dyn Engine>,
    pub(in crate::store) log: Arc<dyn LogStore>,
    pub(in crate::store) views: Arc<ReplicaViews>,
    pub(in crate::store) ranges: BTreeMap<RangeId, RangeState>,
    pub(in crate::store) jobs: Vec<BackgroundJob>,
    /// Ranges whose next entry needs an unreadable block, each with the replicas that are lost because of it
    /// (`damage.rs`).
    pub(in crate::store) stalled: BTreeMap<RangeId, Vec<(RangeId, ReplicaId)>>,
    batch: ApplyBatch,
    parked: BTreeMap<RangeId, ParkedEntries>,
}

impl std::fmt::Debug for Applier {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Applier").field("node", &self.node).field("ranges", &self.ranges.len()).finish_non_exhaustive()
    }
}

impl Applier {
    pub(in crate::store) fn new(
        node: NodeId,
        engine: Arc<dyn Engine>,
        log: Arc<dyn LogStore>,
        views: Arc<ReplicaViews>,
    ) -> Applier {
        let (ranges, jobs, stalled, batch, parked) = Default::default();
        Applier { node, engine, log, views, ranges, jobs, stalled, batch, parked }
    }

    /// Carries out `tasks` in order; entries are in the engine, published and answered when it returns. Slow work
    /// is left for [`Applier::take_jobs`].
    ///
    /// # Errors
    /// Any error of the engine, or [`Error::Damaged`]: the store must stop.
    pub fn apply(&mut self, tasks: Vec<ApplyTask>) -> Result<Vec<ApplyResult>, Error> {
        let mut results = Vec::with_capacity(tasks.len());
        for task in tasks {
            match task {
                ApplyTask::Entries { range, serial, entries, awaited } => {
                    if let Some(parked) = self.parked.get_mut(&range) {
                        parked.entries.extend(entries);
                        continue;
                    }
                    let (applied, changes) = self.apply_entries(range, serial, entries, false)?;
                    results.push(ApplyResult::Entries { range, serial, applied, changes, awaited });
                }
                ApplyTask::Resume { range } => {
                    let Some(ParkedEntries { serial, entries }) = self.parked.remove(&range) else { continue };
                    let (applied, changes) = self.apply_entries(range, serial, entries, true)?;
                    results.push(ApplyResult::Entries { range, serial, applied, changes, awaited: true });
                }
                ApplyTask::Create { range, replica } => results.extend(self.create(range, replica)?),
                ApplyTask::Install { range, serial, snapshot, stores_position } => {
                    self.install(range, serial, snapshot, stores_position)?
                }
                ApplyTask::Destroy { range, smallest } => self.destroy(range, smallest)?,
                ApplyTask::Checkpoint => results.push(self.checkpoint()?),
                ApplyTask::Sweep => self.sweep()?,
            }
        }
        self.flush()?;
        Ok(results)
    }

    /// Makes the engine durable.
    ///
    /// # Errors
    /// Any error of the engine.
    pub fn persist(&mut self) -> Result<(), Error> {
        self.flush()?;
        self.engine.persist()
    }

    /// Makes the engine durable, and truncates the logs that no other replica can ask for, so that the next start does not read them.
    pub(super) fn close(mut self) -> Result<(), Error> {
        self.persist()?;
        if self.views.failure().is_some() {
            return Ok(());
        }
        let mut batch = LogBatch::default();
        for (range, state) in self.ranges.iter().filter(|(_, state)| state.descriptor.replicas.len() == 1) {
            let applied = state.applied.index;
            if self.log.bounds(*range)?.is_some_and(|(first, last)| first < applied && applied <= last) {
                batch.groups.push(GroupAppend { truncate_to: Some(applied), ..GroupAppend::new(*range) });
            }
        }
        self.log.close(batch)
    }

    pub(in crate::store) fn state(&mut self, range: RangeId) -> Result<&mut RangeState, Error> {
        if !self.ranges.contains_key(&range) {
            let found = local::load(self.engine.as_ref(), range)?;
            let Some(descriptor) = found.descriptor else {
                return Err(Error::Damaged(format!("{range} has entries to apply but no descriptor")));
            };
            let is_sealed = merge::has_floor_flag(self.engine.as_ref(), range, merge::SEALED_FLAG_SUFFIX)?;
            let state = RangeState { descriptor: Arc::new(descriptor), applied: found.applied, is_sealed };
            self.ranges.insert(range, state);
        }
        self.ranges.get_mut(&range).ok_or_else(|| Error::Damaged(format!("{range} is not here")))
    }

    /// Forgets a replica whose state is about to be replaced or deleted.
    pub(super) fn forget(&mut self, range: RangeId) {
        self.ranges.remove(&range);
        let entries = self.parked.remove(&range).into_iter().flat_map(|parked| parked.entries);
        entries.filter_map(|entry| entry.waiting).for_each(WaitingProposer::reply_ambiguous);
    }

    /// Applies entries of one range. `has_room` means that the store has made room for the keys that the first entry
    /// absorbs.
    fn apply_entries(
        &mut self,
        range: RangeId,
        serial: u64,
        entries: Vec<ApplyEntry>,
        mut has_room: bool,
    ) -> Result<(RaftPosition, Vec<RangeChange>), Error> {
        let mut changes = Vec::new();
        let mut applied = self.state(range)?.applied;
        let mut entries = entries.into_iter();
        while let Some(mut entry) = entries.next() {
            if self.stalled.contains_key(&range) {
                entry.waiting.into_iter().for_each(WaitingProposer::reply_ambiguous);
                continue;
            }
            if entry.position.index != applied.index + 1 {
                let at = entry.position.index;
                return Err(Error::Damaged(format!("{range}: entry {at} follows applied index {}", applied.index)));
            }
            let position = entry.position;
            if entry.change {
                changes.extend(self.change(range, entry)?);
            } else if !entry.data.is_empty() {
                let (command, reply) = decode(&mut entry)?;
                if !has_room && let Some(absorbing) = self.pending_absorb_request(range, position, &command)? {
                    entry.waiting = reply.map(|reply| WaitingProposer::Command(command, reply));
                    self.parked
                        .insert(range, ParkedEntries { serial, entries: [entry].into_iter().chain(entries).collect() });
                    changes.push(absorbing);
                    break;
                }
                let (outcome, change) = match self.evaluate(range, position, command) {
                    Err(error @ Error::DamagedTable(_)) => {
                        self.stall(range, error)?;
                        self.batch.replies.extend(reply.map(|reply| (reply, ProposalOutcome::Ambiguous)));
                        continue;
                    }
                    evaluated => evaluated?,
                };
                self.batch.replies.extend(reply.map(|reply| (reply, outcome)));
                changes.extend(change);
            } else if let Some(waiting) = entry.waiting {
                waiting.reply_ambiguous();
            }
            (applied, has_room) = (position, false);
            self.state(range)?.applied = applied;
            self.batch.ranges.insert(range, applied);
            if self.batch.ops.len() >= MAX_BATCH_OPS
                || self.batch.bytes >= MAX_BATCH_BYTES
                || !self.batch.blocks.is_empty()
            {
                self.flush()?;
            }
        }
        Ok((applied, changes))
    }

    /// The request for room, if the command is going to absorb a range.
    fn pending_absorb_request(
        &mut self,
        range: RangeId,
        position: RaftPosition,
        command: &Command,
    ) -> Result<Option<RangeChange>, Error> {
        let Some(AdminAction::Absorb(right)) = &command.admin else { return Ok(None) };
        if self.rejection_reason(range, position, command)?.is_some() {
            return Ok(None);
        }
        let merged = Arc::new(self.state(range)?.descriptor.absorb(right));
        Ok(Some(RangeChange::Absorbing { merged, right: right.id }))
    }

    /// The reason why a command has no effect, apart from its guards.
    fn rejection_reason(
        &mut self,
        range: RangeId,
        position: RaftPosition,
        command: &Command,
    ) -> Result<Option<ProposalOutcome>, Error> {
        if command.term != position.term {
            return Ok(Some(ProposalOutcome::Ambiguous));
        }
        let state = self.state(range)?;
        let is_outdated = command.generation != state.descriptor.generation && !planted("generation-unchecked");
        if is_outdated || state.is_sealed {
            return Ok(Some(ProposalOutcome::GenerationMismatch(Box::new(state.descriptor.as_ref().clone()))));
        }
        let is_allowed = match &command.admin {
            Some(AdminAction::Split { .. } | AdminAction::Seal) => {
                self.flush()?;
                !merge::has_floor_flag(self.engine.as_ref(), range, merge::UNFLUSHED_FLAG_SUFFIX)?
                    || planted("split-before-flush")
            }
            Some(AdminAction::Absorb(right)) => {
                let left = state.descriptor.clone();
                self.flush()?;
                // A guard could fail after the store has destroyed the replicas of the sealed range.
                command.guards.is_empty() && right.is_absorbable_by(self.engine.as_ref(), &left)?
            }
            _ => true,
        };
        Ok((!is_allowed).then_some(ProposalOutcome::GuardFailed { guard: command.guards.len() }))
    }

    fn evaluate(
        &mut self,
        range: RangeId,
        position: RaftPosition,
        command: Command,
    ) -> Result<(ProposalOutcome, Option<RangeChange>), Error> {
        if let Some(refusal) = self.rejection_reason(range, position, &command)? {
            return Ok((refusal, None));
        }
        let descriptor = self.state(range)?.descriptor.clone();
        if self.batch.may_write_guarded_key(&command.guards) || matches!(command.admin, Some(AdminAction::Versions(_)))
        {
            self.flush()?;
        }
        let guards = command.guards.len();
        let ops = match range::evaluate_guards(self.engine.as_ref(), command.guards, command.ops)? {
            Ok(ops) => ops,
            Err(guard) => return Ok((ProposalOutcome::GuardFailed { guard }, None)),
        };
        if let Some(AdminAction::Versions(versions)) = &command.admin {
            match versions.build_blocks(self.engine.as_ref())? {
                Ok(blocks) => {
                    // The blocks hold the replaced rows too, so a small entry may take much space.
                    self.views.space.count_written(blocks.iter().map(|(_, block)| block.bytes().len() as u64).sum());
                    self.batch.blocks = blocks;
                }
                Err(row) => return Ok((ProposalOutcome::GuardFailed { guard: guards + row }, None)),
            }
        }
        if let Some(AdminAction::Discard(span)) = &command.admin {
            // Not atomic, but the applied position follows it: after a crash the entry is applied again.
            self.flush()?;
            range::discard_versions(self.engine.as_ref(), span)?;
        }
        if let Some(AdminAction::Checksum(token)) = &command.admin {
            self.flush()?;
            self.views.captures.capture_if_expected(*token, position.index, &descriptor.span, self.engine.as_ref());
        }
        let change = match command.admin {
            Some(AdminAction::Split { key, right }) => {
                let Some((left, right)) = descriptor.split(&key, right) else {
                    return Ok((ProposalOutcome::GenerationMismatch(Box::new(descriptor.as_ref().clone())), None));
                };
                Some(self.split(ops, left, right)?)
            }
            Some(AdminAction::Seal) => Some(self.seal(ops, &descriptor)?),
            Some(AdminAction::Absorb(right)) => Some(self.absorb(ops, &descriptor, &right)?),
            _ => {
                self.batch.extend(ops);
                None
            }
        };
        Ok((ProposalOutcome::Applied { index: position.index }, change))
    }

    fn seal(&mut self, mut ops: Vec<Op>, before: &RangeDescriptor) -> Result<RangeChange, Error> {
        ops.push(local::put_floor(before.id, merge::SEALED_FLAG_SUFFIX, Vec::new()));
        self.batch.extend(ops);
        self.state(before.id)?.is_sealed = true;
        let sealed = RangeDescriptor { generation: before.generation + 1, ..before.clone() };
        self.set_descriptor(sealed).map(RangeChange::Reshaped)
    }

    fn absorb(
        &mut self,
        mut ops: Vec<Op>,
        before: &RangeDescriptor,
        right: &SealedRange,
    ) -> Result<RangeChange, Error> {
        ops.extend(merge::absorb_floor_ops(before.id, right));
        self.batch.extend(ops);
        self.set_descriptor(before.absorb(right)).map(RangeChange::Reshaped)
    }

    /// Gives a range a new descriptor as part of this batch.
    fn set_descriptor(&mut self, descriptor: RangeDescriptor) -> Result<Arc<RangeDescriptor>, Error> {
        let descriptor = Arc::new(descriptor);
        self.batch.extend(vec![local::put_descriptor(&descriptor)]);
        self.batch.descriptors.push(descriptor.clone());
        let before = std::mem::replace(&mut self.state(descriptor.id)?.descriptor, descriptor.clone());
        invariant!(is_valid_successor(&descriptor, &before), "{descriptor:?} cannot follow {before:?}");
        Ok(descriptor)
    }

    /// Writes the command's own ops and both sides of the split in one batch. The right side is skipped, and its data
    /// deleted, if this store has already removed a replica of it, knows a newer one, or has begun a snapshot of it. That
    /// replica cannot have data: a store accepts no snapshot of keys that another of its replicas holds.
    fn split(&mut self, ops: Vec<Op>, left: RangeDescriptor, right: RangeDescriptor) -> Result<RangeChange, Error> {
        let known = local::load(self.engine.as_ref(), right.id)?;
        let here = right.replica_on(self.node).map(|member| member.replica);
        if known.descriptor.is_some() {
            return Err(Error::Damaged(format!("{} has data here before it is split off {}", right.id, left.id)));
        }
        // After an interrupted snapshot, a replica that began anew would vote without the entries that it has acknowledged.
        let is_new = local::load_snapshot(self.engine.as_ref(), right.id)? == RaftPosition::default();
        let allowed =
            here.filter(|id| is_new && known.can_create_replica(*id) && known.replica.is_none_or(|found| found <= *id));
        let (left, right) = (self.set_descriptor(left)?, Arc::new(right));
        self.batch.extend(merge::split_neighbour_op(self.engine.as_ref(), left.id, right.id)?.into_iter().collect());
        let change = if let Some(replica) = allowed {
            self.batch.extend(create_right(self.engine.as_ref(), &ops, left.id, &right, replica)?);
            let state = RangeState { descriptor: right.clone(), applied: RaftPosition::FIRST, is_sealed: false };
            self.ranges.insert(right.id, state);
            self.batch.descriptors.push(right.clone());
            self.batch.ranges.insert(right.id, RaftPosition::FIRST);

            RangeChange::Split { left, right: Some(right) }
        } else {
            self.batch.discard(&right);
            RangeChange::Split { left, right: None }
        };
        self.batch.extend(ops);
        Ok(change)
    }

    fn change(&mut self, range: RangeId, entry: ApplyEntry) -> Result<Option<RangeChange>, Error> {
        let before = self.state(range)?.descriptor.clone();
        let entered = if entry.data.is_empty() {
            before.leave_joint().map(|after| (ConfChangeV2::default(), after)).ok_or(crate::range::ChangeRefusal::Stale)
        } else {
            let change: MemberChange = codec::decode(&entry.data)?;
            before.enter_change(&change).map(|after| (raft_change(&before, &after), after))
        };
        let (outcome, change) = match entered {
            Err(refusal) => (ChangeOutcome::Refused(refusal), None),
            Ok((raft, after)) => {
                let descriptor = self.set_descriptor(after)?;
                let index = entry.position.index;
                let change = RangeChange::Members { index, raft, descriptor: descriptor.clone() };
                (ChangeOutcome::Applied(descriptor), Some(change))
            }
        };
        match entry.waiting {
            Some(WaitingProposer::Change(reply)) => self.batch.changes.push((reply, outcome)),
            Some(waiting) => waiting.reply_ambiguous(),
            None => {}
        }
        Ok(change)
    }

    /// Writes the batch, publishes what it changed, then answers the proposers.
    pub(in crate::store) fn flush(&mut self) -> Result<(), Error> {
        let mut batch = std::mem::take(&mut self.batch);
        invariant!(batch.covers_applied_positions(), "an entry is written without its applied position");
        let applied: Vec<(RangeId, u64)> = batch.ranges.iter().map(|(range, at)| (*range, at.index)).collect();
        let positions: Vec<Op> = batch.ranges.iter().map(|(range, at)| local::put_applied(*range, *at)).collect();
        if planted("applied-apart") {
            self.engine.write(positions)?;
        } else {
            batch.ops.extend(positions);
        }
        if batch.has_local_writes && !planted("local-change-unannounced") {
            self.views.with_replica_change(|| self.engine.write_blocks(batch.blocks, batch.ops))?;
        } else if !batch.ops.is_empty() || !batch.blocks.is_empty() {
            self.engine.write_blocks(batch.blocks, batch.ops)?;
        }
        if !applied.is_empty() {
            self.views.apply(batch.descriptors, &applied);
        }
        for (reply, outcome) in batch.replies {
            answer(reply, outcome);
        }
        for (reply, outcome) in batch.changes {
            answer(reply, outcome);
        }
        batch.discards.into_iter().try_for_each(|(range, span)| self.background().discard(range, &span))
    }
}

/// Whether a descriptor is newer than the one `before`, and has given no replica id out again.
fn is_valid_successor(after: &RangeDescriptor, before: &RangeDescriptor) -> bool {
    let is_known = |member: &ReplicaDescriptor| before.replica(member.replica).is_some_and(|it| it.node == member.node);
    let fresh = before.next_replica..after.next_replica;
    after.is_newer_than(before)
        && fresh.start <= fresh.end
        && after.replicas.iter().all(|member| is_known(member) || fresh.contains(&member.replica))
}

/// The command of an ordinary entry, and its proposer if that waits here.
fn decode(entry: &mut ApplyEntry) -> Result<(Command, Option<Sender<ProposalOutcome>>), Error> {
    match entry.waiting.take() {
        Some(WaitingProposer::Command(command, reply)) => return Ok((command, Some(reply))),
        Some(other) => other.reply_ambiguous(),
        None => {}
    }
    Ok((codec::decode(&entry.data)?, None))
}
