//! The reads that must stay valid until the commit: all at SERIALIZABLE, and below it those that a statement names.
//! At READ COMMITTED each keeps its own S, while S moves on from statement to statement.

use super::TxnReads;
use super::read_set::{MAX_READ_SET_BYTES, MAX_READ_SET_SPANS, ReadSet};
use crate::api::BaseVersion;
use crate::error::{Error, Result, RetryReason};
use crate::transaction::handle::Transaction;
use crate::transaction::options::{Isolation, TxnOptions};
use crate::transaction::writes::TxnWrites;
use crate::transaction::writes::batch::WriteBatch;
use crate::transaction::writes::overlay::WriteOverlay;
use crate::{ReadSpan, TxnId, UsedColumns};
use quorate_storage::Span;

/// Reads at an earlier S that must stay valid.
#[derive(Debug)]
pub(in crate::transaction) struct ReadsToValidate {
    pub(super) since: TxnId,
    pub(super) reads: ReadSet,
    /// The number of spans and bytes of these reads and of all earlier ones together.
    pub(super) total: (usize, usize),
}

impl TxnReads {
    /// The reads that must stay valid below SERIALIZABLE, each with the S that it was read at.
    pub fn spans_to_validate(&self) -> Vec<ReadSpan> {
        let mut spans = self.validated.spans(|_| false);
        for ReadsToValidate { since, reads, .. } in &self.validated_before {
            let before = reads.spans(|_| false).into_iter();
            spans.extend(before.map(|read| ReadSpan { since: Some(*since), ..read }));
        }
        spans
    }

    /// Whether the reads at S take those that must stay valid beyond their limits.
    pub fn has_too_many_validated(&self) -> bool {
        let (spans, bytes) = self.validated_total();
        !self.validated.is_empty() && (spans > MAX_READ_SET_SPANS || bytes > MAX_READ_SET_BYTES)
    }

    pub(super) fn validated_total(&self) -> (usize, usize) {
        let (spans, bytes) = self.validated_before.last().map_or((0, 0), |earlier| earlier.total);
        (spans + self.validated.len(), bytes + self.validated.bytes())
    }

    /// Sets the reads of the keys of a batch aside, once a transaction has `writes` enough to outgrow its read set.
    pub fn set_aside_batch(&mut self, batch: &WriteBatch, writes: u64) {
        if writes > MAX_READ_SET_SPANS as u64 {
            self.read_set.set_aside_written(batch, writes);
        }
    }

    /// Like [`TxnReads::set_aside_batch`], for the single writes, which are about to be sorted into blocks.
    pub fn set_aside_journal(&mut self, overlay: &WriteOverlay) {
        if overlay.mark() > MAX_READ_SET_SPANS as u64 {
            self.read_set.set_aside_all_written(|key| overlay.has_in_journal(key), overlay.mark());
        }
    }

    /// Readies the read set for a commit. A key that is read and written is left to the check of its write, since one
    /// lookup by hash saves sorting it and searching for it.
    pub fn settle(&mut self, writes: &mut TxnWrites, read_id: TxnId) {
        self.read_set.drop_points_checked_by_writes(|key| writes.set_base(key, BaseVersion::NotAfter(read_id)));
        self.read_set.sort_points();
    }
}

impl Transaction {
    /// Requires the reads of `span` at S to be still valid at the commit ID, even below SERIALIZABLE. Used for foreign
    /// keys, and for rows locked `FOR UPDATE` or `FOR SHARE`, whose locks may be lost. A key that the same statement
    /// writes does not need this.
    pub fn require_valid_at_commit(&mut self, span: Span, columns: &UsedColumns) {
        if self.options.isolation != Isolation::Serializable {
            self.reads.validated.add_span(span, columns);
            self.reads.validated.enforce_limits(|_| false, 0);
        }
    }

    /// Makes any version of a written key above the present S a conflict, also after S has moved. At SERIALIZABLE, a
    /// move passes versions that leave the columns of a read as they were; at the other levels the base of the write
    /// sees to this.
    pub fn require_no_newer_version(&mut self, key: &[u8]) {
        if self.tracks_reads() {
            self.shrink_read_set();
            self.reads.read_set.add_point(key, &None);
        }
    }

    /// Like [`Transaction::require_no_newer_version`], for all keys in `span` that the transaction writes, from the next write on.
    pub fn require_no_newer_versions(&mut self, span: Span) {
        if self.tracks_reads() {
            self.reads.read_set.add_overwritten([span], self.writes.mark() + 1);
        }
    }

    /// Shrinks the read set to its limits. This runs before a read rather than after: by then the keys of the previous
    /// read have been written, if they ever will be.
    pub(in crate::transaction) fn shrink_read_set(&mut self) {
        // If the disk cannot be read, the read stays in the set, which is safe.
        self.reads.read_set.enforce_limits(|key| self.writes.overlay().has(key), self.writes.mark());
    }

    /// Like [`Transaction::require_valid_at_commit`], for a row that is locked explicitly (`FOR UPDATE` and the like).
    pub fn require_locked_row_valid(&mut self, key: &[u8], columns: &UsedColumns) {
        self.locks.exclude_others();
        self.require_valid_at_commit(Span::point(key), columns);
    }

    /// Makes the commit validate `key` as if these columns had been read, at every isolation level.
    pub fn depend_on(&mut self, key: &[u8], columns: &UsedColumns) {
        if self.tracks_reads() {
            self.shrink_read_set();
            self.reads.read_set.add_point(key, columns);
        } else {
            self.require_valid_at_commit(Span::point(key), columns);
        }
    }

    /// Lets the transaction read at S without locks, and without checking those reads at its commit. It must not write
    /// meanwhile.
    pub fn without_read_validation(&mut self) -> NoValidationGuard<'_> {
        let reading = TxnOptions { isolation: Isolation::Snapshot, read_only: true, ..self.options };
        let (options, validated) =
            (std::mem::replace(&mut self.options, reading), std::mem::take(&mut self.reads.validated));
        NoValidationGuard { txn: self, options, validated }
    }

    /// Whether the whole read set is unchanged at `to`.
    pub(in crate::transaction) async fn are_reads_valid_at(&mut self, to: TxnId) -> Result<bool> {
        self.shrink_read_set();
        let mut spans = self.reads.read_set.spans(|_| false);
        spans.extend(self.reads.read_set.overwritten().cloned());
        self.refresh(spans, to).await
    }

    /// Moves to a new S at READ COMMITTED. Earlier reads that must stay valid are checked against their own S. When
    /// there are too many, all are refreshed to the new S and merged into one bounded set.
    pub(in crate::transaction) async fn carry_validated_reads_to(&mut self, to: TxnId) -> Result<()> {
        let is_too_many = self.reads.has_too_many_validated();
        self.reads.end_statement(self.snapshot.read_id());
        self.snapshot.move_to(to);
        if is_too_many {
            let (spans, at) = (self.reads.spans_to_validate(), self.snapshot.read_id());
            // The steps of a load share one S. Checking their reads could scan all its parents again and again.
            let earlier = spans.iter().filter(|read| read.since != Some(at)).cloned().collect();
            if !self.client.coordinator().refresh(self.meta(), earlier, at, at, false).await? {
                return Err(Error::Retry(RetryReason::ReadConflict));
            }
            let mut all = ReadSet::default();
            spans.into_iter().for_each(|read| all.add_span(read.span, &read.columns));
            all.enforce_limits(|_| false, 0);
            self.reads.validated_before =
                vec![ReadsToValidate { since: at, total: (all.len(), all.bytes()), reads: all }];
        }
        Ok(())
    }
}

/// See [`Transaction::without_read_validation`]. Dropping it restores the transaction's level.
pub struct NoValidationGuard<'t> {
    /// The transaction to read with.
    pub txn: &'t mut Transaction,
    options: TxnOptions,
    validated: ReadSet,
}

impl Drop for NoValidationGuard<'_> {
    fn drop(&mut self) {
        self.txn.options = self.options;
        self.txn.reads.validated = std::mem::take(&mut self.validated);
    }
}
