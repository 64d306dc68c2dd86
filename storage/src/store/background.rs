//! The slow parts of creating, filling and deleting replicas, which run beside the applier.
//!
//! ```text
//!    applier      marks the span as unfinished ─► continues with the entries of other ranges
//!   background                                └► deletes, ingests ─► clears the mark ─► persists ─► result
//! ```
//! Jobs run in the order in which the applier made them. Jobs that wait together share one flush of the engine.
//!
//! Invariant: until a job's result arrives, the store gives the applier no work on the job's span.

use super::event::{ApplyResult, idle_view};
use super::{ReplicaView, Views};
use crate::range::image::Image;
use crate::range::{delete_data, local};
use crate::{Engine, Error, RangeId, ReplicaId, Span, invariant};
use std::sync::Arc;

/// An image below this size is written as ordinary batches, which needs no tables of its own.
const SMALL_IMAGE: usize = 1 << 20;

/// Work that the applier has begun and left to the background.
#[derive(Debug)]
pub struct Job(pub(super) Work);

#[derive(Debug)]
pub(super) enum Work {
    /// The replica's id is written, and must be durable before the replica votes.
    Create { range: RangeId, replica: ReplicaId },
    /// The image replaces the data of `span`.
    Install { serial: u64, span: Span, image: Box<Image> },
    /// The data of `span` is deleted; a replica without data has no span.
    Destroy { range: RangeId, span: Option<Span> },
}

/// Runs [`Job`]s.
#[derive(Debug)]
pub struct Background {
    pub(super) engine: Arc<dyn Engine>,
    pub(super) views: Arc<Views>,
}

impl Background {
    /// Runs `jobs` in order; their effects are durable when it returns.
    ///
    /// # Errors
    /// Any error of the engine: the store must stop.
    pub fn run(&self, jobs: Vec<Job>) -> Result<Vec<ApplyResult>, Error> {
        let (results, installed) = self.write(jobs)?;
        if !results.is_empty() {
            self.engine.persist()?;
        }
        for view in installed {
            let range = view.descriptor.id;
            self.views.insert(view);
            invariant!(self.views.is_disjoint(range), "the image of {range} holds keys of another replica");
        }
        Ok(results)
    }

    /// Writes the batches of `jobs`. Returns the results and the installed replicas, which count only after a flush.
    pub(super) fn write(&self, jobs: Vec<Job>) -> Result<(Vec<ApplyResult>, Vec<ReplicaView>), Error> {
        let (mut results, mut installed) = (Vec::new(), Vec::new());
        for Job(work) in jobs {
            results.push(match work {
                Work::Create { range, replica } => ApplyResult::Created { range, replica: Some(replica) },
                Work::Install { serial, span, image } => {
                    let range = image.header.descriptor.id;
                    installed.push(idle_view(Arc::new(image.header.descriptor.clone()), image.header.index));
                    self.install(&span, *image)?;
                    ApplyResult::Installed { range, serial }
                }
                Work::Destroy { range, span } => {
                    if let Some(span) = span {
                        self.discard(range, &span)?;
                    }
                    ApplyResult::Destroyed { range }
                }
            });
        }
        Ok((results, installed))
    }

    fn install(&self, span: &Span, mut image: Image) -> Result<(), Error> {
        delete_data(self.engine.as_ref(), span)?;
        if image.bytes < SMALL_IMAGE {
            image.batches().try_for_each(|batch| self.engine.write(batch?))?;
        } else {
            self.engine.ingest(&mut image.batches())?;
        }
        let header = image.header;
        let (range, position) = (header.descriptor.id, header.position());
        let mut ops = vec![
            local::put_replica(range, header.to),
            local::put_descriptor(&header.descriptor),
            local::put_applied(range, position),
            local::put_initial(range, position),
            local::delete_unfinished(range),
        ];
        ops.extend(header.floors.into_iter().map(|(suffix, value)| local::put_floor(range, &suffix, value)));
        self.engine.write(ops)
    }

    /// Deletes the data of a span that is marked as unfinished, then the mark.
    pub(super) fn discard(&self, range: RangeId, span: &Span) -> Result<(), Error> {
        delete_data(self.engine.as_ref(), span)?;
        self.engine.write(vec![local::delete_unfinished(range)])
    }
}
