//! The memory of a COPY FROM STDIN: the rows that wait for their batch, and the unfinished line.
//!
//! A batch needs a charge to grow beyond `MAX_UNCHARGED_BATCH_BYTES`. If it gets none, it is written early, so many
//! loads share a small node without failing. A line cannot be cut, and its length is unknown until it ends. So a long
//! line waits once, with the weight of the largest row, and its charge then grows with its bytes.

use quorate_exec::{SessionMemory, TransitCharge, TransitSize};
use quorate_net::Runtime;
use quorate_types::budget::ValueBudget;
use quorate_types::error::Result;
use std::sync::Arc;

/// A batch up to this size is not charged.
const MAX_UNCHARGED_BATCH_BYTES: usize = 256 << 10;
/// An unfinished line up to this length is not charged.
const MAX_UNCHARGED_LINE_BYTES: usize = 128 << 10;
/// Data exist twice on their way into the table: as a line and as fields, and then as values and as an encoded row.
const CHARGE_FACTOR: usize = 2;
/// The weight of a long line. On a small node it is a third of the limit, so that two lines are read at a time.
const MAX_LINE_WEIGHT: usize = 16 << 20;

pub(super) struct CopyMemory {
    batch: TransitCharge,
    line: TransitCharge,
    line_weight: usize,
}

impl CopyMemory {
    pub(super) fn new(session: &Arc<SessionMemory>, node_limit: usize) -> CopyMemory {
        CopyMemory {
            batch: session.reserve_transit("the rows of a COPY"),
            line: session.reserve_transit("a line of COPY data"),
            line_weight: MAX_LINE_WEIGHT.min(node_limit / 3),
        }
    }

    /// Charges a batch that has grown to `bytes`. Returns whether it may take further rows.
    pub(super) fn try_grow_batch(&mut self, bytes: usize) -> bool {
        let charged = CHARGE_FACTOR * bytes;
        charged <= MAX_UNCHARGED_BATCH_BYTES || self.batch.try_grow_to(charged)
    }

    /// Charges the running statement for the part of `bytes` that the present charges do not cover.
    pub(super) fn charge_excess(&self, bytes: usize) -> Result<ValueBudget> {
        let covered = (MAX_UNCHARGED_BATCH_BYTES + self.batch.bytes() + self.line.bytes()) / CHARGE_FACTOR;
        ValueBudget::of(bytes.saturating_sub(covered))
    }

    pub(super) fn release_batch(&mut self) {
        self.batch.clear();
    }

    /// Whether an unfinished line of this length must call [`CopyMemory::wait_for_line`] first.
    pub(super) fn must_wait_for_line(&self, length: usize) -> bool {
        length > MAX_UNCHARGED_LINE_BYTES && self.line.bytes() == 0
    }

    /// Waits for the turn of a long line. The COPY holds locks, so this fails if the memory stays taken.
    pub(super) async fn wait_for_line(&mut self, length: usize, runtime: &Runtime) -> Result<()> {
        let size = TransitSize { bytes: CHARGE_FACTOR * length, weight: self.line_weight };
        self.line.wait_for(size, true, runtime).await
    }

    /// Charges the unfinished line, or releases the charge of the one that has ended.
    pub(super) fn resize_line(&mut self, length: usize) -> Result<()> {
        if length > MAX_UNCHARGED_LINE_BYTES {
            return self.line.grow_to(CHARGE_FACTOR * length);
        }
        self.line.clear();
        Ok(())
    }
}
