//! The vector index: rows grouped into cells around centroids, all in ordinary keys.
//!
//! ```text
//!   writer ── a note for each row ──► queue ── worker ──► the row's home, and its entry in a cell
//!                                       │                                            │
//!   search ◄────────── all notes ───────┘◄──────── the cells of the nearest centroids┘
//! ```
//! A writer reads nothing of the index and writes no key twice, so it meets neither another writer nor the worker. The worker reads
//! no row, so it needs no rights and evaluates no SQL. The index only proposes rows: a search reads each, and the row decides.
//!
//! | file | job |
//! |---|---|
//! | `format.rs` | the keys and values |
//! | `centroids.rs` | the centroids as of a head, and their cache |
//! | `directory.rs` | a near centroid for each of many rows |
//! | `batch.rs` | the cells and homes that one transaction of the worker changes |
//! | `reshape.rs` | training; splitting, repairing and dissolving cells |
//! | `worker.rs` | takes notes from the queue |
//! | `scheduler.rs` | counts notes, and starts the worker |
//! | `walk.rs`, `score_heap.rs` | the candidates of a search, and their queue |
//! | `verify.rs` | homes against cells, for CHECK TABLE |
//!
//! Invariant: a row's sketch is that of its last note, or without notes that of its home.
//! Invariant: each home has one entry, in its cell, with the code of its sketch; there are no other entries.
//! Invariant: the stamps of a row's notes rise with their commits. The exception is the stamp 0 of a build, whose note is that of the
//! row as it is at its commit.
//! Invariant: each transaction of the worker writes the head, so of two that overlap only one commits.
//! Invariant: the worker scans the queue from its start every time, since a low stamp may commit late.

mod batch;
mod centroids;
mod directory;
mod format;
mod reshape;
mod scheduler;
mod score_heap;
#[cfg(test)]
mod tests;
mod verify;
mod walk;
mod worker;

pub use scheduler::{SessionVectorNotes, VectorIndexes};
pub(crate) use verify::{IndexInconsistency, VectorIndexRecord, verify};
pub(crate) use walk::VectorSearch;
pub(crate) use worker::drain_notes;

use quorate_planner::catalog::{Index, IndexId, Table, TableId, VectorKey};
use quorate_txn::TxnId;
use quorate_types::Value;
use quorate_types::error::{Error, SqlState};
use quorate_vector::{DistanceMetric, RotatedVector};

/// A vector index: the place of its keys, its vectors and its limits.
#[derive(Clone, Debug)]
pub struct VectorIndexLayout {
    id: (TableId, IndexId),
    name: String,
    prefix: Vec<u8>,
    key: VectorKey,
}

impl VectorIndexLayout {
    /// `None` for another kind of index.
    pub fn of(table: &Table, index: &Index) -> Option<VectorIndexLayout> {
        let key = index.vector_key()?;
        Some(VectorIndexLayout {
            id: (table.id, index.id),
            name: index.name.clone(),
            prefix: table.key_prefix(index.id),
            key,
        })
    }

    /// Whether a row with this vector has an entry: not for NULL, nor for zero under the cosine, which have no distance.
    pub fn is_indexable(&self, vector: &Value) -> bool {
        self.elements(vector)
            .is_some_and(|mut elements| self.key.metric != DistanceMetric::Cosine || elements.any(|it| it != 0.0))
    }

    /// The note that gives a row this vector, or removes it. `key` is the row's key without its prefix.
    pub fn encode_note(&self, stamp: TxnId, key: &[u8], vector: Option<&Value>) -> (Vec<u8>, Vec<u8>) {
        let mut value = Vec::new();
        if let Some(point) = vector.and_then(|vector| self.rotate_vector(vector)) {
            point.quantize().write(&mut value);
        }
        (self.note_key(stamp, key), value)
    }

    fn elements(&self, vector: &Value) -> Option<impl ExactSizeIterator<Item = f32>> {
        let Value::Bytea(stored) = vector else { return None };
        Some(self.key.precision.elements(stored)).filter(|elements| elements.len() == self.key.dimensions)
    }

    fn rotate_vector(&self, vector: &Value) -> Option<RotatedVector> {
        RotatedVector::new(self.key.metric, self.elements(vector)?)
    }

    /// The notes for which the worker is started. Fewer may stay for ever, and cost a search less than one cell does.
    fn worker_start_threshold(&self) -> usize {
        self.key.cell_size / 8
    }

    /// The steps of `interrupt` for so many distances between sketches.
    fn interrupt_steps(&self, distances: usize) -> usize {
        distances * (2 + self.key.dimensions / 128)
    }

    fn corruption_error(&self, part: &str) -> Error {
        Error::new(SqlState::DATA_CORRUPTED, format!("{part} of index \"{}\" is damaged", self.name))
            .with_hint("REINDEX builds the index again.")
    }
}
