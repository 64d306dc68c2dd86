//! Reads that ignore a transaction's later writes, for a statement whose parts must all see the same rows.
//!
//! They are noted and locked like any others; only the overlay above the stored state is an earlier one.

use super::Transaction;
use super::overlay::Overlay;
use crate::error::Result;
use std::sync::Arc;

/// A longer journal is turned into blocks, which copies share.
const MOST_COPIED: u64 = 256;
const MOST_COPIED_BYTES: usize = 64 << 10;

/// The writes of a transaction at one moment. It holds until they are rolled back.
#[derive(Clone, Debug)]
pub struct Frozen(Arc<Overlay>);

impl Transaction {
    /// The writes so far.
    pub fn freeze(&mut self) -> Frozen {
        let [in_journal, _] = self.overlay.writes();
        if in_journal > MOST_COPIED || self.overlay.journal_bytes() > MOST_COPIED_BYTES {
            self.overlay.spill();
            self.memory.sorted(self.overlay.spilled.resident());
        }
        Frozen(Arc::new(self.overlay.clone()))
    }

    /// Lets reads see only these writes, or with `None` all again. A rollback also ends it. Nothing may be written meanwhile.
    pub fn read_frozen(&mut self, frozen: Option<&Frozen>) {
        self.frozen = frozen.cloned();
    }

    /// The writes that reads are limited to, if they are.
    pub fn frozen(&self) -> Option<Frozen> {
        self.frozen.clone()
    }

    /// Whether the writes since `frozen` have changed a key.
    ///
    /// # Errors
    /// Those of the disk, for a large transaction.
    pub fn has_changed(&self, key: &[u8], frozen: &Frozen) -> Result<bool> {
        Ok(self.overlay.get(key)? != frozen.0.get(key)?)
    }

    /// The writes that reads see.
    pub(super) fn visible(&self) -> &Overlay {
        self.frozen.as_ref().map_or(&self.overlay, |frozen| &frozen.0)
    }
}
