//! Batches of scattered writes that wait to be sorted together.
//!
//! A statement hands over the entries of a secondary index batch by batch, and each batch reaches across the whole index. Sorted
//! alone, each would be a run that every merge and every cursor has to compare with the others. So batches that overlap are
//! gathered, and become one run when they fill their memory, or when a read first needs one of their keys.

use super::batch::WriteBatch;
use super::runs::WriteRuns;
use super::spilled::sort_into_runs;
use crate::api::BaseVersion;
use quorate_storage::Span;
use std::sync::OnceLock;

/// The writes of some batches whose keys overlap, in order of arrival.
#[derive(Debug)]
pub(super) struct UnsortedWrites {
    /// Covers all keys.
    pub span: Span,
    writes: WriteBatch,
    /// Never empty.
    batches: Vec<BatchStart>,
    /// Set by the first read. No batch is added after that.
    sorted: OnceLock<WriteRuns>,
}

/// The first write of a batch.
#[derive(Clone, Copy, Debug)]
struct BatchStart {
    /// The index in [`UnsortedWrites::writes`].
    place: usize,
    position: u64,
    /// The base of all writes of the batch.
    base: BaseVersion,
}

impl UnsortedWrites {
    /// The writes of a batch, whose keys lie in `span`, from a position on.
    pub fn new(batch: &WriteBatch, span: Span, position: u64, base: BaseVersion) -> UnsortedWrites {
        let batches = vec![BatchStart { place: 0, position, base }];
        UnsortedWrites { span, writes: batch.clone(), batches, sorted: OnceLock::new() }
    }

    /// Adds a later batch; see [`UnsortedWrites::new`].
    pub fn append(&mut self, batch: &WriteBatch, span: Span, position: u64, base: BaseVersion) {
        assert!(!self.is_read(), "writes that were read have become a run");
        self.batches.push(BatchStart { place: self.writes.count(), position, base });
        self.writes.append(batch);
        if span.start < self.span.start {
            self.span.start = span.start;
        }
        if span.end > self.span.end {
            self.span.end = span.end;
        }
    }

    /// The position of its first write.
    pub fn oldest(&self) -> u64 {
        self.batches[0].position
    }

    /// Whether a read has sorted the writes.
    pub fn is_read(&self) -> bool {
        self.sorted.get().is_some()
    }

    /// The approximate bytes of the writes, without the sorted copy that takes their place after a read.
    pub fn memory(&self) -> usize {
        self.writes.memory()
    }

    /// Drops the batches from a position on, which must be after [`UnsortedWrites::oldest`].
    pub fn retain_before(&mut self, position: u64) {
        while let Some(undone) = self.batches.pop_if(|last| last.position >= position) {
            self.writes.truncate(undone.place);
        }
    }

    /// The writes as a run. The first call sorts them.
    pub fn runs(&self) -> &WriteRuns {
        self.sorted.get_or_init(|| {
            let version_of = |place: usize| {
                let start = self.batches[self.batches.partition_point(|start| start.place <= place) - 1];
                (start.position + (place - start.place) as u64, start.base)
            };
            let mut runs = WriteRuns::default();
            sort_into_runs(&self.writes, &self.writes.sorted_indexes(), self.oldest(), version_of, &mut runs);
            runs
        })
    }
}
