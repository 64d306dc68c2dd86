//! The applier's side of a replica's lifecycle: create, install a snapshot, destroy, checkpoint.
//!
//! Replacing or deleting data takes many engine batches. The first marks the span as unfinished and forgets the
//! descriptor; the last clears the mark. The engine keeps a prefix of the batches over a crash, so a store that finds
//! the mark deletes the rest of the span and has an uninitialized replica, or none. The applier writes the first batch and
//! leaves the rest to [`BackgroundWorker`].
//!
//! Invariant: a snapshot is durable in the engine before the log that it replaces is dropped.
//! Invariant: a replica that has lost its log to an interrupted snapshot votes as if it had installed that snapshot, and takes
//! no older one. Otherwise it could help former members, whose logs lack committed entries, to a majority.
//! Invariant: a tombstone is durable before the removed replica's vote is dropped.

use super::background::{BackgroundJob, BackgroundJobKind, BackgroundWorker};
use crate::mutation::planted;
use crate::range::local;
use crate::range::snapshot::RaftSnapshot;
use crate::store::Applier;
use crate::store::event::ApplyResult;
use crate::{Error, RangeId, ReplicaId, Span};
use std::collections::BTreeSet;

impl Applier {
    /// The runner of this applier's background jobs.
    pub fn background(&self) -> BackgroundWorker {
        BackgroundWorker { engine: self.engine.clone(), views: self.views.clone() }
    }

    /// The jobs that [`Applier::apply`] has left. The store must get the results of that call before theirs.
    pub fn take_jobs(&mut self) -> Vec<BackgroundJob> {
        std::mem::take(&mut self.jobs)
    }

    /// Remembers an uninitialized replica. Refuses at once if a tombstone forbids it or another replica is here.
    pub(super) fn create(&mut self, range: RangeId, replica: ReplicaId) -> Result<Option<ApplyResult>, Error> {
        self.flush()?;
        let known = local::load(self.engine.as_ref(), range)?;
        if known.lost == Some(replica) {
            self.views.damage.note_message_for_lost(range, replica);
        }
        if known.replica.is_some() || known.unfinished.is_some() || !known.can_create_replica(replica) {
            return Ok(Some(ApplyResult::Created { range, replica: None }));
        }
        self.engine.write(vec![local::put_replica(range, replica)])?;
        self.jobs.push(BackgroundJob(BackgroundJobKind::Create { range, replica }));
        Ok(None)
    }

    /// Begins to replace the replica's data by a snapshot.
    pub(super) fn install(
        &mut self,
        range: RangeId,
        serial: u64,
        snapshot: Box<RaftSnapshot>,
        stores_position: bool,
    ) -> Result<(), Error> {
        self.flush()?;
        self.end_stall(range)?;
        let new = &snapshot.header.descriptor.span;
        let old = local::load(self.engine.as_ref(), range)?.descriptor;
        let span = old.map_or_else(|| new.clone(), |old| enclosing_span(&old.span, new));
        let position = stores_position.then(|| snapshot.header.position());
        let ops = local::begin_snapshot(self.engine.as_ref(), range, &span, position)?;
        self.views.with_replica_change(|| self.engine.write(ops))?;
        self.forget(range);
        self.jobs.push(BackgroundJob(BackgroundJobKind::Install { serial, span, snapshot }));
        Ok(())
    }

    /// Begins to delete the replica and its data; replicas with an id below `smallest` never come back.
    pub(in crate::store) fn destroy(&mut self, range: RangeId, smallest: ReplicaId) -> Result<(), Error> {
        self.flush()?;
        self.end_stall(range)?;
        let known = local::load(self.engine.as_ref(), range)?;
        let smallest = known.tombstone.map_or(smallest, |before| before.max(smallest));
        let span = known.descriptor.map(|descriptor| descriptor.span);
        let mut ops =
            vec![local::put_tombstone(range, smallest), local::delete_replica(range), local::delete_snapshot(range)];
        ops.extend(local::delete_state(self.engine.as_ref(), range)?);
        ops.extend(span.as_ref().map(|span| local::put_unfinished_marker(range, span)));
        self.views.with_replica_change(|| self.engine.write(ops))?;
        self.forget(range);
        self.views.remove(range);
        self.jobs.push(BackgroundJob(BackgroundJobKind::Destroy { range, span }));
        Ok(())
    }

    /// Finds out how far the engine is durable, and reclaims log files.
    pub(in crate::store) fn checkpoint(&mut self) -> Result<ApplyResult, Error> {
        self.flush()?;
        let settled = self.engine.settled()?;
        let pinned = self.log.purge()?;
        let ranges: BTreeSet<RangeId> = self.ranges.keys().chain(&pinned).copied().collect();
        let mut durable = Vec::with_capacity(ranges.len());
        for range in ranges {
            let applied = if planted("checkpoint-unpersisted") {
                Some(local::load(self.engine.as_ref(), range)?.applied)
            } else {
                local::load_view(settled.as_ref(), range)?.map(|(_, applied)| applied)
            };
            durable.extend(applied.map(|applied| (range, applied.index)));
        }
        Ok(ApplyResult::Checkpointed { durable, pinned })
    }
}

/// The smallest span that holds both. The spans of one range overlap: its first key never changes.
fn enclosing_span(old: &Span, new: &Span) -> Span {
    Span::new(old.start.clone().min(new.start.clone()), old.end.clone().max(new.end.clone()))
}
