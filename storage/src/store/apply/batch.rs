//! Writes that go to the engine together, and the actions that follow them.

use crate::range::local::{self, RaftPosition};
use crate::sorted::SortedBlock;
use crate::store::event::ChangeOutcome;
use crate::{Guard, Keyspace, Op, ProposalOutcome, RangeDescriptor, RangeId, Span};
use ahash::RandomState;
use std::collections::{BTreeMap, HashSet};
use std::sync::Arc;
use tokio::sync::oneshot::Sender;

/// An engine batch under construction.
#[derive(Debug)]
pub(in crate::store) struct ApplyBatch {
    pub(in crate::store) ops: Vec<Op>,
    /// The blocks of one entry, which has the batch to itself.
    pub(super) blocks: Vec<(Keyspace, SortedBlock)>,
    /// Bytes of the values in `ops`.
    pub(in crate::store) bytes: usize,
    /// Whether an entry writes to [`Keyspace::Local`].
    pub(super) has_local_writes: bool,
    /// Hashes of the keys in `ops`.
    touched: HashSet<u64, RandomState>,
    hasher: RandomState,
    /// Newest applied position of each range in the batch.
    pub(in crate::store) ranges: BTreeMap<RangeId, RaftPosition>,
    pub(in crate::store) descriptors: Vec<Arc<RangeDescriptor>>,
    pub(in crate::store) replies: Vec<(Sender<ProposalOutcome>, ProposalOutcome)>,
    pub(in crate::store) changes: Vec<(Sender<ChangeOutcome>, ChangeOutcome)>,
    /// Spans to delete once the batch is written.
    pub(super) discards: Vec<(RangeId, Span)>,
}

impl Default for ApplyBatch {
    fn default() -> ApplyBatch {
        let hasher = RandomState::with_seeds(1, 2, 3, 4);
        ApplyBatch {
            ops: Vec::new(),
            blocks: Vec::new(),
            bytes: 0,
            has_local_writes: false,
            touched: HashSet::with_hasher(hasher.clone()),
            hasher,
            ranges: BTreeMap::new(),
            descriptors: Vec::new(),
            replies: Vec::new(),
            changes: Vec::new(),
            discards: Vec::new(),
        }
    }
}

impl ApplyBatch {
    /// Whether a guarded key may be among the writes of the batch.
    pub(super) fn may_write_guarded_key(&self, guards: &[Guard]) -> bool {
        !self.ops.is_empty()
            && guards.iter().any(|guard| self.touched.contains(&self.hasher.hash_one((guard.keyspace, &*guard.key))))
    }

    /// Whether the batch moves an applied position with its writes, and that of every range that it describes anew.
    pub(super) fn covers_applied_positions(&self) -> bool {
        (self.ops.is_empty() && self.blocks.is_empty() || !self.ranges.is_empty())
            && self.descriptors.iter().all(|descriptor| self.ranges.contains_key(&descriptor.id))
    }

    /// Adds the writes of one entry, or a part of them.
    pub(in crate::store) fn extend(&mut self, ops: Vec<Op>) {
        for op in &ops {
            let (Op::Put { keyspace, key, .. } | Op::Delete { keyspace, key }) = op;
            self.touched.insert(self.hasher.hash_one((*keyspace, &**key)));
            self.has_local_writes |= *keyspace == Keyspace::Local;
            self.bytes += if let Op::Put { value, .. } = op { value.len() } else { 0 };
        }
        if self.ops.is_empty() {
            self.ops = ops;
        } else {
            self.ops.extend(ops);
        }
    }

    /// Deletes the data of a range that this store must not hold, after the batch.
    pub(in crate::store) fn discard(&mut self, descriptor: &RangeDescriptor) {
        self.ops.push(local::put_unfinished_marker(descriptor.id, &descriptor.span));
        self.discards.push((descriptor.id, descriptor.span.clone()));
    }
}
