//! A transaction's buffered writes.
//!
//! ```text
//!   one by one   overlay.rs (laid over its reads)   journal.rs (the newest, in order of arrival)
//!   in bulk      batch.rs   spilled.rs, runs.rs (sorted blocks, in memory or on disk)   unsorted.rs (to be sorted together)
//!   accounts     memory.rs
//!   the record   recording.rs (entries for the readers of changes)
//! ```

pub(super) mod batch;
pub(super) mod journal;
pub(super) mod memory;
pub(super) mod overlay;
pub(super) mod recording;
pub(super) mod runs;
pub(super) mod spilled;
mod unsorted;

use super::client::Client;
use super::options::WriteMark;
use crate::api::{BaseVersion, Blob};
use crate::error::Result;
use bytes::Bytes;
use memory::TxnMemoryUsage;
use overlay::{AFTER_ALL_WRITES, WriteOverlay};
use quorate_storage::{Feature, Span};

/// The writes of a transaction, and the part of them that its reads see.
#[derive(Debug)]
pub(super) struct TxnWrites {
    overlay: WriteOverlay,
    /// Reads see the writes before this position.
    visible_before: u64,
    memory: TxnMemoryUsage,
    changes_catalog: bool,
    /// Ascending; see `Transaction::mark_private`.
    private_spans: Vec<Span>,
    /// See `Transaction::count_as_deletions`.
    deletion_spans: Vec<Span>,
    /// The subjects of the transaction's record, ascending.
    record_subjects: Vec<u32>,
    /// Whether the cluster had [`Feature::LargeWrites`] at the beginning: all steps of a commit must agree on that.
    supports_large_writes: bool,
}

impl TxnWrites {
    #[inline]
    pub fn new(client: &Client) -> TxnWrites {
        TxnWrites {
            supports_large_writes: client.version().has(Feature::LargeWrites),
            overlay: WriteOverlay::default(),
            visible_before: AFTER_ALL_WRITES,
            memory: TxnMemoryUsage::of(client.write_memory()),
            changes_catalog: false,
            private_spans: Vec::new(),
            deletion_spans: Vec::new(),
            record_subjects: Vec::new(),
        }
    }

    /// Buffers a write, or a deletion if there is no value.
    pub fn write(&mut self, base: BaseVersion, key: &[u8], value: Option<&[u8]>) {
        self.memory.write(key.len(), value.map_or(0, <[u8]>::len));
        self.overlay.write(key, value, base);
    }

    /// Changes the base of the write of `key`; see [`WriteOverlay::set_base`].
    pub fn set_base(&mut self, key: &[u8], base: BaseVersion) -> bool {
        self.overlay.set_base(key, base)
    }

    /// All writes, visible or not.
    #[inline]
    pub fn overlay(&self) -> &WriteOverlay {
        &self.overlay
    }

    pub fn memory(&self) -> &TxnMemoryUsage {
        &self.memory
    }

    /// Charges the keys that a request has locked to the account of the writes.
    pub fn charge_locks<'k>(&mut self, request: u32, keys: impl Iterator<Item = &'k [u8]>) {
        self.memory.lock(request, keys);
    }

    /// Returns the charge for the locks of the requests after `request`.
    pub fn refund_locks_after(&mut self, request: u32) {
        self.memory.unlock_after(request);
    }

    /// The position of the next write.
    pub fn mark(&self) -> u64 {
        self.overlay.mark()
    }

    pub fn rollback_to(&mut self, mark: WriteMark) {
        let before = self.overlay.write_counts();
        self.overlay.undo(mark.writes);
        self.memory.undo(before, self.overlay.write_counts(), self.overlay.spilled.resident());
    }

    /// Lets reads see only the writes before `position`. Returns the former limit.
    #[inline]
    pub fn show_before(&mut self, position: u64) -> u64 {
        std::mem::replace(&mut self.visible_before, position)
    }

    /// The visible write of `key`, if there is one; an inner `None` is a deletion.
    #[inline]
    pub fn get_visible(&self, key: &[u8]) -> Result<Option<Option<Bytes>>> {
        self.overlay.get_before(key, self.visible_before)
    }

    /// The key of the first visible write in `span`, or else its end. It is the start if the disk cannot be read.
    pub fn unwritten_until(&self, span: &Span) -> Vec<u8> {
        match self.overlay.iter_before(span, false, self.visible_before).advance() {
            Ok(Some(write)) => write.key.to_vec(),
            Ok(None) => span.end.clone(),
            Err(_) => span.start.clone(),
        }
    }

    /// [`WriteOverlay::count_deletions_ahead`] among the visible writes.
    pub fn count_visible_deletions(&self, span: &Span, reverse: bool, wanted: usize) -> usize {
        self.overlay.count_deletions_ahead(span, reverse, wanted, self.visible_before)
    }

    /// [`WriteOverlay::merge`] with the visible writes.
    pub fn merge_visible(
        &self,
        span: Span,
        reverse: bool,
        limit: usize,
        stored: Vec<(Blob, Blob)>,
    ) -> Result<(Vec<(Bytes, Bytes)>, Span)> {
        self.overlay.merge(span, reverse, limit, stored, self.visible_before)
    }

    pub fn mark_catalog_change(&mut self) {
        self.changes_catalog = true;
    }

    pub fn changes_catalog(&self) -> bool {
        self.changes_catalog
    }

    pub fn supports_large_writes(&self) -> bool {
        self.supports_large_writes
    }

    pub fn mark_private(&mut self, span: Span) {
        if let Err(place) = self.private_spans.binary_search(&span) {
            self.private_spans.insert(place, span);
        }
    }

    /// The private spans that end after `key`.
    pub fn private_spans_from(&self, key: &[u8]) -> &[Span] {
        &self.private_spans[self.private_spans.partition_point(|span| span.end.as_slice() <= key)..]
    }

    pub fn count_as_deletions(&mut self, span: Span) {
        if !self.deletion_spans.contains(&span) {
            self.deletion_spans.push(span);
        }
    }

    pub fn counts_as_deletion(&self, key: &[u8]) -> bool {
        self.deletion_spans.iter().any(|span| span.contains(key))
    }
}
