//! Replicas whose data lies in a damaged table.
//!
//! ```text
//!   the engine marks a table as damaged:   a sweep finds the replicas that it overlaps; the node reports them to placement
//!   a read of the leader fails:            the leader hands the range over
//!   an entry's guards cannot be read:      the replica stalls: it applies nothing more, and hands over whenever it leads
//!   placement has removed the replica:     it is deleted like any other, and the table loses its span
//! ```
//! The log of a damaged replica is intact. So the replica votes and acknowledges until it is removed, and to Raft it
//! merely applies slowly. That keeps a range available whose third node is down. It also means that the data is deleted
//! only by a change of members, which needs the other replicas. The only voter of a range cannot hand over, so its
//! store stops. If it has stalled before a change of members, it cannot know that it is alone, and stays without a
//! leader.
//!
//! A crash may undo a split in the engine after its right side has acknowledged entries (`splits.rs`). If the left side
//! then stalls before the split, the right side has a log but never gets its state. That replica is *lost*: it is
//! silent, and counts as damaged. Its log is useless without a state, so it gets a tombstone when the left side is
//! deleted or installs a snapshot, regardless of the state of its own group. It still counts as damaged as long as that
//! group sends it messages.
//!
//! Invariant: a replica never restarts empty under its old id, which would let it vote without the entries that it has
//! acknowledged.
//! Invariant: the data of a damaged table is discarded only in spans that no replica holds.

use crate::engine::{TableDamage, subtract_span};
use crate::mutation::planted;
use crate::range::AdminAction;
use crate::range::local::{self, LocalState};
use crate::store::core::send_membership_query;
use crate::store::event::ApplyTask;
use crate::store::replica::peer::Peer;
use crate::store::{Applier, Store, StoreHandle};
use crate::{Command, Error, Feature, Keyspace, RangeId, ReplicaId, ReplicaRole, Span, codec};
use parking_lot::Mutex;
use quorate_sort::IndirectSort;
use raft::eraftpb::EntryType;
use std::collections::BTreeMap;

/// Ticks between two sweeps, while there is damage.
const SWEEP_INTERVAL_TICKS: u64 = 10;
/// The number of sweeps for which a lost replica counts as damaged after a message for it.
const LOST_REPLICA_REPORT_SWEEPS: u8 = 5;
/// Bytes of entries that are searched for splits at a time.
const SPLIT_SEARCH_BATCH_BYTES: u64 = 4 << 20;

/// The damage known to the applier, the store loop and readers. The lock is held for one change or copy.
#[derive(Debug, Default)]
pub(in crate::store) struct DamagedReplicas(Mutex<State>);

#[derive(Debug, Default)]
struct State {
    /// The damaged replicas as of the last sweep.
    listed: Vec<(RangeId, ReplicaId)>,
    stalled: BTreeMap<RangeId, Error>,
    /// Leaderships that must end, each with its error and the number of hand-overs tried.
    unreadable: BTreeMap<RangeId, (Error, usize)>,
    /// The lost replicas, each with the number of sweeps for which it still counts.
    lost: BTreeMap<RangeId, (ReplicaId, u8)>,
}

impl DamagedReplicas {
    pub(in crate::store) fn is_stalled(&self, range: RangeId) -> bool {
        self.0.lock().stalled.contains_key(&range)
    }

    /// Notes that a message came for a lost replica.
    pub(in crate::store) fn note_message_for_lost(&self, range: RangeId, replica: ReplicaId) {
        self.0.lock().lost.insert(range, (replica, LOST_REPLICA_REPORT_SWEEPS));
    }
}

impl StoreHandle {
    /// The replicas of this store that should be replaced, as of a second ago.
    pub fn damaged_replicas(&self) -> Vec<(RangeId, ReplicaId)> {
        self.views.damage.0.lock().listed.clone()
    }

    /// Tells the store that the leader of `range` could not read the engine. A damaged table ends that leadership; any other
    /// failure stops the store.
    pub fn read_failed(&self, range: RangeId, error: Error) {
        match error {
            Error::DamagedTable(_) => drop(self.views.damage.0.lock().unreadable.entry(range).or_insert((error, 0))),
            error => self.fail(error),
        }
    }
}

impl Store {
    /// A tick's work for damaged replicas.
    pub(in crate::store) fn tick_damaged_replicas(&mut self) {
        let views = self.views.clone();
        let mut state = views.damage.0.lock();
        let State { listed, stalled, unreadable, lost } = &mut *state;
        let is_due = self.ticks.is_multiple_of(SWEEP_INTERVAL_TICKS);
        let has_any = || !listed.is_empty() || !stalled.is_empty() || !lost.is_empty();
        if is_due && (has_any() || !self.engine.damage().is_empty()) {
            self.tasks.push(ApplyTask::Sweep);
        }
        for (range, error) in stalled.iter() {
            unreadable.entry(*range).or_insert_with(|| (error.clone(), 0));
            // A stalled replica does not apply its removal, and an unapplied change of members keeps it from
            // campaigning.
            if let Some(peer) = self.peers.get(range).filter(|peer| is_due && peer.lead.is_none()) {
                send_membership_query(&mut self.outbox, peer, self.node);
            }
        }
        let can_repair = self.settings.version.has(Feature::Repair);
        // A replay may stall before the other voters were added. Such a replica does not lead, since it has changes to apply.
        let is_alone = |peer: &Peer| peer.is_only_voter() && peer.lead.is_some();
        let is_fatal = |range: &RangeId| !can_repair || self.peers.get(range).is_some_and(is_alone);
        if let Some((_, (error, _))) = unreadable.iter().find(|(range, _)| is_fatal(range)) {
            return self.poison(error);
        }
        unreadable.retain(|range, (_, tried)| {
            let leads = self.peers.get(range).is_some_and(|peer| peer.lead.is_some());
            if leads && let Some(peer) = self.wake_and_mark_dirty(*range) {
                *tried += usize::from(peer.try_transfer_leadership(*tried));
            }
            leads
        });
    }
}

impl Peer {
    /// Begins a hand-over unless one is in progress, and returns whether it did. The voters take turns in ring order,
    /// so that damaged ones do not pass the range back and forth while a healthy one exists.
    fn try_transfer_leadership(&mut self, tried: usize) -> bool {
        let raft = &self.node.raft;
        let members = self.descriptor.iter().filter(|_| raft.lead_transferee.is_none()).flat_map(|it| &it.replicas);
        let voters = members.filter(|member| matches!(member.role, ReplicaRole::Voter | ReplicaRole::Incoming));
        let answers = |id: &u64| *id != self.replica.0 && raft.prs().get(*id).is_some_and(|it| it.recent_active);
        let mut others: Vec<u64> = voters.map(|voter| voter.replica.0).filter(answers).collect();
        others.indirect_sort_by_key(|id| id.wrapping_sub(self.replica.0));
        let Some(next) = tried.checked_rem(others.len()).map(|at| others[at]) else { return false };
        self.node.transfer_leader(next);
        self.track_raft_state();
        true
    }
}

impl Applier {
    /// Applies no more entries of `range`, until the replica gets a snapshot or is deleted.
    pub(in crate::store) fn stall(&mut self, range: RangeId, error: Error) -> Result<(), Error> {
        tracing::warn!(%range, %error, "a damaged replica applies no more entries");
        self.flush()?;
        let lost = match self.lost_split_descendants(range) {
            // With damage in the keyspace Local nothing is listed, and the replica still votes.
            Err(Error::DamagedTable(_)) => Vec::new(),
            lost => lost?,
        };
        self.stalled.insert(range, lost);
        self.views.damage.0.lock().stalled.insert(range, error);
        Ok(())
    }

    /// Ends a stall because the data of `range` is about to be replaced or deleted, and deletes the replicas that the
    /// stall has lost.
    pub(in crate::store) fn end_stall(&mut self, range: RangeId) -> Result<(), Error> {
        self.views.damage.0.lock().stalled.remove(&range);
        if self.stalled.remove(&range).is_none() {
            return Ok(());
        }
        // Delete in reverse order: after a crash, the logs that lead to the remaining ones must still exist.
        for (right, replica) in self.lost_split_descendants(range)?.into_iter().rev() {
            self.engine.write(vec![local::put_lost_replica_marker(right, replica)])?;
            self.destroy(right, ReplicaId(replica.0 + 1))?;
        }
        Ok(())
    }

    /// Lists the damaged replicas, and discards the parts of damaged tables that lie between replicas.
    pub(in crate::store) fn sweep(&mut self) -> Result<(), Error> {
        self.flush()?;
        let damage = self.engine.damage();
        if damage.iter().any(|table| table.keyspace == Keyspace::Local) {
            // The list of replicas itself is unreadable. Only a new store helps.
            return Ok(());
        }
        let states = local::load_all(self.engine.as_ref())?;
        let mut listed = Vec::from_iter(self.stalled.values().flatten().copied());
        for (range, state) in &states {
            let (Some(replica), Some(descriptor)) = (state.replica, &state.descriptor) else { continue };
            if self.stalled.contains_key(range) || damage.iter().any(|table| table.overlaps_range(&descriptor.span)) {
                listed.push((*range, replica));
                if planted("damaged-votes") {
                    self.engine.write(vec![local::put_unfinished_marker(*range, &descriptor.span)])?;
                }
            }
        }
        for table in &damage {
            unowned_spans(table, &states).iter().try_for_each(|gap| self.engine.discard(table.keyspace, gap))?;
        }
        let mut state = self.views.damage.0.lock();
        state.lost.retain(|range, (replica, sweeps)| {
            listed.push((*range, *replica));
            *sweeps -= 1;
            *sweeps > 0
        });
        state.listed = listed;
        Ok(())
    }

    /// The lost replicas that the stalled replica of `range` would have split off, directly or indirectly.
    fn lost_split_descendants(&self, range: RangeId) -> Result<Vec<(RangeId, ReplicaId)>, Error> {
        let left = local::load(self.engine.as_ref(), range)?;
        let (Some(replica), Some(descriptor)) = (left.replica, left.descriptor) else { return Ok(Vec::new()) };
        let mut lost = self.lost_split_children(range, left.applied.index + 1, &descriptor.span)?;
        let mut searched = 0;
        while let Some(right) = lost.get(searched).copied() {
            let more = self.lost_split_children(right, 0, &descriptor.span)?;
            lost.extend(Vec::from_iter(more.into_iter().filter(|it| !lost.contains(it))));
            searched += 1;
        }
        // Both sides of a split have the same replica ids.
        Ok(lost.into_iter().map(|right| (right, replica)).collect())
    }

    /// The ranges that the committed entries of `range` from `next` on split off `span`, and that have a log but no
    /// state.
    fn lost_split_children(&self, range: RangeId, next: u64, span: &Span) -> Result<Vec<RangeId>, Error> {
        let Some((first, last)) = self.log.bounds(range)? else { return Ok(Vec::new()) };
        let last = last.min(self.log.hard_state(range)?.map_or(0, |state| state.commit));
        let (mut next, mut lost) = (next.max(first), Vec::new());
        while next <= last {
            let entries = self.log.entries(range, next, last + 1, SPLIT_SEARCH_BATCH_BYTES)?;
            next += entries.len() as u64;
            for entry in
                entries.iter().filter(|it| it.get_entry_type() == EntryType::EntryNormal && !it.data.is_empty())
            {
                let Some(AdminAction::Split { key, right }) = codec::decode::<Command>(&entry.data)?.admin else {
                    continue;
                };
                let state = local::load(self.engine.as_ref(), right)?;
                let has_state = state.descriptor.is_some() || state.unfinished.is_some();
                if span.contains(&key) && !has_state && !lost.contains(&right) && self.log.bounds(right)?.is_some() {
                    lost.push(right);
                }
            }
        }
        Ok(lost)
    }
}

/// The parts of a table that belong to no replica, and that no background job works on.
fn unowned_spans(table: &TableDamage, states: &BTreeMap<RangeId, LocalState>) -> Vec<Span> {
    let held = states.values().filter(|_| !planted("table-dropped"));
    let held = held.flat_map(|state| state.descriptor.iter().map(|it| &it.span).chain(&state.unfinished));
    held.fold(table.spans.clone(), |gaps, span| subtract_span(gaps, &span.in_keyspace(table.keyspace)))
}
