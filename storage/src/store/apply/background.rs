//! The slow parts of creating, filling and deleting replicas, which run beside the applier.
//!
//! ```text
//!    applier      marks the span as unfinished ─► continues with the entries of other ranges
//!   background                                └► deletes, ingests ─► clears the mark ─► persists ─► result
//! ```
//! Jobs run in the order in which the applier made them. Jobs that wait together share one flush of the engine.
//!
//! Invariant: until a job's result arrives, the store gives the applier no work on the job's span.

use crate::range::snapshot::RaftSnapshot;
use crate::range::{delete_data, local};
use crate::store::event::{ApplyResult, leaderless_view};
use crate::store::{ReplicaView, ReplicaViews};
use crate::{Engine, Error, RangeId, ReplicaId, Span, invariant};
use std::sync::Arc;

/// A snapshot below this size is written as ordinary batches, which needs no tables of its own.
const SMALL_SNAPSHOT_BYTES: usize = 1 << 20;

/// Work that the applier has begun and left to the background.
#[derive(Debug)]
pub struct BackgroundJob(pub(in crate::store) BackgroundJobKind);

#[derive(Debug)]
pub(in crate::store) enum BackgroundJobKind {
    /// The replica's id is written, and must be durable before the replica votes.
    Create { range: RangeId, replica: ReplicaId },
    /// The snapshot replaces the data of `span`.
    Install { serial: u64, span: Span, snapshot: Box<RaftSnapshot> },
    /// The data of `span` is deleted; a replica without data has no span.
    Destroy { range: RangeId, span: Option<Span> },
}

/// Runs [`BackgroundJob`]s.
#[derive(Debug)]
pub struct BackgroundWorker {
    pub(in crate::store) engine: Arc<dyn Engine>,
    pub(in crate::store) views: Arc<ReplicaViews>,
}

impl BackgroundWorker {
    /// Runs `jobs` in order; their effects are durable when it returns.
    ///
    /// # Errors
    /// Any error of the engine: the store must stop.
    pub fn run(&self, jobs: Vec<BackgroundJob>) -> Result<Vec<ApplyResult>, Error> {
        let (results, installed) = self.write(jobs)?;
        if !results.is_empty() {
            self.engine.persist()?;
        }
        for view in installed {
            let range = view.descriptor.id;
            self.views.insert(view);
            invariant!(self.views.is_disjoint(range), "the snapshot of {range} holds keys of another replica");
        }
        Ok(results)
    }

    /// Writes the batches of `jobs`. Returns the results and the installed replicas, which count only after a flush.
    pub(in crate::store) fn write(
        &self,
        jobs: Vec<BackgroundJob>,
    ) -> Result<(Vec<ApplyResult>, Vec<ReplicaView>), Error> {
        let (mut results, mut installed) = (Vec::new(), Vec::new());
        for BackgroundJob(work) in jobs {
            results.push(match work {
                BackgroundJobKind::Create { range, replica } => ApplyResult::Created { range, replica: Some(replica) },
                BackgroundJobKind::Install { serial, span, snapshot } => {
                    let range = snapshot.header.descriptor.id;
                    installed
                        .push(leaderless_view(Arc::new(snapshot.header.descriptor.clone()), snapshot.header.index));
                    self.install(&span, *snapshot)?;
                    ApplyResult::Installed { range, serial }
                }
                BackgroundJobKind::Destroy { range, span } => {
                    if let Some(span) = span {
                        self.discard(range, &span)?;
                    }
                    ApplyResult::Destroyed { range }
                }
            });
        }
        Ok((results, installed))
    }

    fn install(&self, span: &Span, mut snapshot: RaftSnapshot) -> Result<(), Error> {
        delete_data(self.engine.as_ref(), span)?;
        if snapshot.bytes < SMALL_SNAPSHOT_BYTES {
            snapshot.batches().try_for_each(|batch| self.engine.write(batch?))?;
        } else {
            self.engine.ingest(&mut snapshot.batches())?;
        }
        let header = snapshot.header;
        let (range, position) = (header.descriptor.id, header.position());
        let mut ops = vec![
            local::put_replica(range, header.to),
            local::put_descriptor(&header.descriptor),
            local::put_applied(range, position),
            local::put_initial_position(range, position),
            local::delete_unfinished_marker(range),
        ];
        ops.extend(header.floors.into_iter().map(|(suffix, value)| local::put_floor(range, &suffix, value)));
        self.engine.write(ops)
    }

    /// Deletes the data of a span that is marked as unfinished, then the mark.
    pub(in crate::store) fn discard(&self, range: RangeId, span: &Span) -> Result<(), Error> {
        delete_data(self.engine.as_ref(), span)?;
        self.engine.write(vec![local::delete_unfinished_marker(range)])
    }
}
