//! Pinned boundaries: a range whose first key is pinned is not merged into its left neighbour.
//!
//! The floor [`PINNED_BOUNDARIES_SUFFIX`] lists pinned keys. The right half of a split inherits floors, so each split writes the list for
//! both halves, and each half looks for its own first key. A range without the list comes from a release that did not
//! distinguish manual splits from splits by size, and counts as pinned.

use crate::api::Reply;
use crate::mvcc::EntryBatch;
use crate::participant::propose::{EntryApplyOutcome, PendingEntry};
use crate::participant::service::{EarlyReply, Participant};
use bytes::Bytes;
use quorate_storage::store::ReplicaView;
use quorate_storage::{GuardCondition, Keyspace, RangeId, codec, keys};
use std::sync::Arc;

const PINNED_BOUNDARIES_SUFFIX: &[u8] = b"floor/pins";

/// The list as it was read.
pub(in crate::participant) struct PinnedBoundaries(Option<(Bytes, Vec<Vec<u8>>)>);

impl PinnedBoundaries {
    pub fn contains_boundary(&self, start: &[u8]) -> bool {
        self.0.as_ref().is_none_or(|(_, keys)| keys.iter().any(|key| key == start))
    }

    /// Makes `batch` depend on the list being unchanged.
    pub fn guard_unchanged(&self, range: RangeId, batch: &mut EntryBatch) {
        let expect =
            self.0.as_ref().map_or(GuardCondition::Absent, |(stored, _)| GuardCondition::Equals(stored.to_vec()));
        batch.guard(Keyspace::Local, keys::local_key(range, PINNED_BOUNDARIES_SUFFIX), expect);
    }
}

impl Participant {
    pub(in crate::participant) fn pinned_boundaries(&self) -> Result<PinnedBoundaries, EarlyReply> {
        let stored = self.engine.get(Keyspace::Local, &keys::local_key(self.range, PINNED_BOUNDARIES_SUFFIX));
        let decode = |stored: Bytes| codec::decode(&stored).map(|keys| (stored, keys));
        stored
            .and_then(|stored| stored.map(decode).transpose())
            .map(PinnedBoundaries)
            .map_err(|error| self.on_engine_error(error))
    }

    /// Adds to the entry of a split the list for both halves; `pinned` is the first key of the right half, if that is pinned.
    pub(super) fn split_pinned_boundaries(
        &self,
        view: &ReplicaView,
        pinned: Option<&[u8]>,
        batch: &mut EntryBatch,
    ) -> Result<(), EarlyReply> {
        let (pins, start) = (self.pinned_boundaries()?, view.descriptor.span.start.as_slice());
        pins.guard_unchanged(self.range, batch);
        self.put_pinned_boundaries(pins.contains_boundary(start).then_some(start).into_iter().chain(pinned), batch);
        Ok(())
    }

    /// Pins or unpins the first key of the range.
    pub(in crate::participant) async fn set_pin(
        self: &Arc<Self>,
        view: &ReplicaView,
        is_pinned: bool,
    ) -> Result<Reply, EarlyReply> {
        // Write even if the list already agrees: a deposed leader may not know of a seal or a later list.
        let mut batch = EntryBatch::default();
        self.put_pinned_boundaries(is_pinned.then_some(view.descriptor.span.start.as_slice()), &mut batch);
        match self.propose(PendingEntry::new(view.descriptor.generation, batch), |_| {}).await? {
            EntryApplyOutcome::Yes(_) => Ok(Reply::Ok),
            EntryApplyOutcome::Guard(_) => Err(Box::new(Reply::NotReady)),
        }
    }

    fn put_pinned_boundaries<'a>(&self, pinned: impl IntoIterator<Item = &'a [u8]>, batch: &mut EntryBatch) {
        let pinned: Vec<Vec<u8>> = pinned.into_iter().map(<[u8]>::to_vec).collect();
        batch.put(Keyspace::Local, keys::local_key(self.range, PINNED_BOUNDARIES_SUFFIX), codec::encode(&pinned));
    }
}
