//! Thousands of new versions in one entry: the work of guards and ops, done in one pass over a sorted block.
//!
//! ```text
//!   row of the entry (ID 90)      Data before     Data after      History gets
//!   a -> limit 50 | "a2"          a -> 40 | "a1"  a -> 90 | "a2"  a·!40 -> "a1"
//!   b -> limit 50 | "b1"          -               b -> 90 | "b1"
//!   c -> limit 50 | deleted       -               -
//!   d -> limit 50 | "d2"          d -> 90 | "d2"  as before: the entry was sent twice
//!   e -> limit 50 | "e2"          e -> 60 | "e1"  the whole entry has no effect
//! ```
//! The layout of Data and History is that of [`crate::keys`].

use crate::engine::SortedLookup;
use crate::large_value::{DATA_HEADER_BYTES, LargeRow};
use crate::mutation::planted;
use crate::sorted::{BlockBuilder, KeyBounds, SortedBlock};
use crate::{Engine, Error, Keyspace, keys};
use bincode::{Decode, Encode};

/// The bytes that follow the ID in a tombstone.
const TOMBSTONE_BODY: &[u8] = &[0];
/// Maximum bytes that one entry moves to History, unless a single version is larger. It affects an entry's result, so
/// it is part of the format.
const MAX_HISTORY_MOVE_BYTES: usize = 16 << 20;
/// The bytes preallocated for each key with its version.
const TYPICAL_PAIR_BYTES: usize = 128;

/// New versions of many keys.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct NewVersions {
    /// The ID of all these versions.
    pub id: u64,
    /// For each key: the greatest ID that it may replace (8, BE), then what follows the ID in Data.
    pub rows: SortedBlock,
}

impl NewVersions {
    /// The blocks to write. Otherwise the index of the first row that may not replace the stored version, or the number
    /// of rows if they replace too much for one entry.
    pub(crate) fn build_blocks(
        &self,
        engine: &dyn Engine,
    ) -> Result<Result<Vec<(Keyspace, SortedBlock)>, usize>, Error> {
        let view = engine.view();
        let mut stored = SortedLookup::new(view.as_ref(), Keyspace::Data, self.rows.span());
        let builder = || BlockBuilder::with_capacity(self.rows.count(), self.rows.count() * TYPICAL_PAIR_BYTES);
        let (mut data, mut history, mut history_key) = (builder(), builder(), Vec::new());
        let mut values = BlockBuilder::default();
        for (place, (key, row)) in self.rows.pairs().enumerate() {
            if history.size() > MAX_HISTORY_MOVE_BYTES {
                return Ok(Err(self.rows.count()));
            }
            let (limit, new) = split_id(row)?;
            match stored.get(key)?.as_deref().map(split_id).transpose()? {
                None if new == TOMBSTONE_BODY => continue,
                None => {}
                Some((id, _)) if id == self.id => continue,
                Some((id, _)) if id > limit.min(self.id) && !planted("base-unchecked") => return Ok(Err(place)),
                Some((id, old)) => {
                    keys::set_history_key(&mut history_key, key, id);
                    history.push(&history_key, &[old]);
                }
            }
            match row.get(DATA_HEADER_BYTES..).and_then(LargeRow::parse) {
                None => data.push(key, &[&self.id.to_be_bytes(), new]),
                Some(envelope) => {
                    data.push(key, &[&self.id.to_be_bytes(), &new[..1], envelope.head]);
                    envelope.attached().for_each(|(reference, value)| values.push(&reference.key(key), &[value]));
                }
            }
        }
        let blocks = [
            (Keyspace::Data, data.finish()),
            (Keyspace::History, history.finish()),
            (Keyspace::Values, values.finish()),
        ];
        Ok(Ok(blocks.into_iter().filter_map(|(keyspace, block)| Some((keyspace, block?))).collect()))
    }
}

fn split_id(version: &[u8]) -> Result<(u64, &[u8]), Error> {
    let (id, rest) = version.split_first_chunk().ok_or_else(|| Error::Damaged("a version without an ID".into()))?;
    Ok((u64::from_be_bytes(*id), rest))
}
