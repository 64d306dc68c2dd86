//! Orders the net changes of a commit that has no record of them, so that a consumer with the same unique indexes can apply them one
//! by one. Consumers resume inside old commits, so this order must stay as it is. `dml/record/order.rs` orders recorded operations.
//!
//! The history has the changes by key. So deletes come first, then updates, then inserts. An update that takes a
//! unique value from another update, as in a swap, is sent as a delete and an insert. That is known only at the end of the
//! commit, so such an update is sorted in all three forms, each with the keys that it takes.
//!
//! ```text
//!   key     0 delete, 1 update, 2 insert; the sort is stable
//!   value   table (4), count (2), count * (hash of a key (8), whether this update frees it too (1)), message
//! ```

use super::encoder::{EncodedChange, UniqueKeyChange};
use crate::eval::Env;
use crate::spill::{ExternalSorter, SortedCursor, SpillBudget};
use bytes::{Buf, BufMut, TryGetError};
use quorate_pgclient::replication::{Change, Message};
use quorate_types::error::{Error, Result};
use std::collections::BTreeMap;

/// Keys that are remembered. Beyond that, each update of a unique value counts as taking a freed one.
const MAX_TRACKED_FREED_KEYS: usize = 1 << 18;
const UPDATE_TAG: u8 = 1;

/// The messages of a commit that is being read.
pub(super) struct UnorderedMessages {
    sorter: ExternalSorter,
    freed: FreedKeyCounts,
    record: Vec<u8>,
}

/// Those messages in the order in which they are sent.
pub(super) struct OrderedMessages {
    sorted: SortedCursor,
    freed: FreedKeyCounts,
}

/// The hashes of the keys that updates give up, each with the number of such updates.
#[derive(Default)]
struct FreedKeyCounts(BTreeMap<u64, u8>);

impl FreedKeyCounts {
    fn add(&mut self, hash: u64) {
        if self.0.len() < MAX_TRACKED_FREED_KEYS {
            let count = self.0.entry(hash).or_default();
            *count = count.saturating_add(1);
        }
    }

    /// Whether more than `own` updates may have given a key up.
    fn is_freed_by_others(&self, hash: u64, own: u8) -> bool {
        self.0.len() >= MAX_TRACKED_FREED_KEYS || self.0.get(&hash).is_some_and(|count| *count > own)
    }
}

impl UnorderedMessages {
    pub fn new(env: &Env) -> UnorderedMessages {
        let sorter = ExternalSorter::new(SpillBudget::of(env, "the changes of a transaction"));
        UnorderedMessages { sorter, freed: FreedKeyCounts::default(), record: Vec::new() }
    }

    /// Adds the change of a row of this table.
    pub async fn add(&mut self, table: u32, encoded: EncodedChange) -> Result<()> {
        match encoded {
            EncodedChange::Plain(change) => self.push(table, change, &[])?,
            EncodedChange::Moving([update, delete, insert], mut moves) => {
                moves.iter().filter_map(|(freed, _)| *freed).for_each(|hash| self.freed.add(hash));
                moves.retain(|(_, taken)| taken.is_some());
                self.push(table, update, &moves)?;
                if !moves.is_empty() {
                    self.push(table, delete, &moves)?;
                    self.push(table, insert, &moves)?;
                }
            }
        }
        self.sorter.spill_if_needed().await
    }

    fn push(&mut self, table: u32, change: Change, moves: &[UniqueKeyChange]) -> Result<()> {
        let phase = match change {
            Change::Delete { .. } | Change::Truncate { .. } => UPDATE_TAG - 1,
            Change::Update { .. } => UPDATE_TAG,
            Change::Insert { .. } => UPDATE_TAG + 1,
        };
        self.record.clear();
        self.record.put_u32(table);
        self.record.put_u16(u16::try_from(moves.len()).map_err(|_| Error::internal("a table has too many indexes"))?);
        for (freed, taken) in moves {
            self.record.put_u64(taken.unwrap_or_default());
            self.record.put_u8(u8::from(freed == taken));
        }
        Message::Change(change).encode(&mut self.record);
        self.sorter.push(&[phase], &self.record)
    }

    pub async fn finish(self) -> Result<OrderedMessages> {
        Ok(OrderedMessages { sorted: self.sorter.finish().await?, freed: self.freed })
    }
}

impl OrderedMessages {
    pub fn is_done(&self) -> bool {
        self.sorted.current().is_none()
    }

    /// The table and the message at the cursor, unless it is a form of an update that is not needed.
    pub fn current(&self) -> Result<Option<(u32, &[u8])>> {
        let Some((phase, mut record)) = self.sorted.current() else { return Ok(None) };
        let mut head = || -> std::result::Result<Option<u32>, TryGetError> {
            let (table, count, mut is_split) = (record.try_get_u32()?, record.try_get_u16()?, false);
            for _ in 0..count {
                is_split |= self.freed.is_freed_by_others(record.try_get_u64()?, record.try_get_u8()?);
            }
            Ok((count == 0 || is_split != (phase == [UPDATE_TAG])).then_some(table))
        };
        let table = head().map_err(|_| Error::internal("a sorted change cannot be read"))?;
        Ok(table.map(|table| (table, record)))
    }

    pub async fn advance(&mut self) -> Result<()> {
        self.sorted.advance().await
    }
}
