//! A node's blocks of sequence values, and the stored state of a sequence. `sequence` hands out the values and refills the blocks.

use crate::catalog::ids::ObjectIdPool;
use futures::future::Shared;
use parking_lot::Mutex;
use quorate_net::runtime::{Instant, Runtime};
use quorate_planner::catalog::{Sequence, SequenceId, SequenceOptions};
use quorate_types::error::{Error, Result, SqlState};
use std::collections::{BTreeMap, VecDeque};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use tokio::sync::oneshot;

/// Values that a node takes at a time, unless the sequence's CACHE is larger.
pub(crate) const DEFAULT_BLOCK_VALUES: i64 = 64;

/// The time that a block should last in a cluster, and its greatest size.
const TARGET_BLOCK_DURATION: Duration = Duration::from_secs(1);

const MAX_BLOCK_VALUES: i64 = 1 << 20;

/// Blocks of values on this node. The lock is held for one look-up, inside no other.
#[derive(Debug, Default)]
pub struct SequenceCache {
    pub(crate) supplies: Mutex<BTreeMap<SequenceId, CachedSequenceValues>>,
    /// The next id of a row without a primary key. It starts at a random 63-bit number, so that nodes do not collide.
    rowids: OnceLock<AtomicU64>,
    /// The time in the last UUID of version 7.
    uuid_time: Mutex<Option<i128>>,
    pub(crate) objects: ObjectIdPool,
    /// Counts the announced changes of sequences.
    pub(crate) announced: AtomicU64,
}

/// The end of a refill, for all who wait for it.
pub(crate) type SequenceRefill = Shared<oneshot::Receiver<Result<(), Arc<Error>>>>;

/// A node's values of one sequence.
#[derive(Debug, Default)]
pub(crate) struct CachedSequenceValues {
    /// The first one is in use. It stays when it has run out, so that values can be given back.
    pub(crate) blocks: VecDeque<SequenceBlock>,
    pub(crate) refill: Option<SequenceRefill>,
    /// When the last refill began, and the size that it asked for.
    pub(crate) last: Option<(Instant, i64)>,
    /// The next refill begins when fewer values are left.
    pub(crate) low: i64,
    /// The number of the announced change for which no value is given out; 0 if there is none.
    pub(crate) suspension: u64,
    /// The sequence after the committed change that has replaced this counter.
    pub(crate) successor: Option<Arc<Sequence>>,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct SequenceBlock {
    pub(crate) next: i64,
    pub(crate) increment: i64,
    pub(crate) left: i64,
    pub(crate) size: i64,
    /// The stored state that it was taken from.
    pub(crate) before: SequenceState,
}

impl SequenceBlock {
    /// The value `steps` after the next one.
    pub(crate) fn value_after(self, steps: i64) -> i64 {
        self.next.wrapping_add(self.increment.wrapping_mul(steps))
    }
}

impl CachedSequenceValues {
    pub(crate) fn remaining(&self) -> i64 {
        self.blocks.iter().fold(0, |sum, block| sum.saturating_add(block.left))
    }

    pub(crate) fn take(&mut self) -> Option<i64> {
        while self.blocks.len() > 1 && self.blocks.pop_front_if(|block| block.left == 0).is_some() {}
        let block = self.blocks.front_mut().filter(|block| block.left > 0)?;
        let value = block.next;
        (block.next, block.left) = (block.value_after(1), block.left - 1);
        Some(value)
    }

    /// The size of a block that would last for [`TARGET_BLOCK_DURATION`] if the last one was used up by `now`.
    pub(crate) fn paced_block_size(&self, now: Instant, growth: i64) -> i64 {
        let Some((began, size)) = self.last else { return DEFAULT_BLOCK_VALUES };
        let lasted = now.saturating_duration_since(began).as_secs_f64();
        ((size as f64 * TARGET_BLOCK_DURATION.as_secs_f64() / lasted) as i64)
            .clamp(DEFAULT_BLOCK_VALUES, (size * growth).min(MAX_BLOCK_VALUES))
    }
}

/// The stored state of a sequence: the last value handed to a node, and whether it counts as taken.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SequenceState {
    /// The last value.
    pub last: i64,
    /// Whether the next value follows `last` (rather than being `last`).
    pub called: bool,
}

impl SequenceState {
    /// A sequence that has not been used.
    pub fn start(options: &SequenceOptions) -> SequenceState {
        SequenceState { last: options.start, called: false }
    }

    /// The value that is to be given out next.
    pub fn next(self, sequence: &Sequence) -> Result<i64> {
        let options = &sequence.options;
        if !self.called {
            return Ok(self.last);
        }
        let next = self.last.checked_add(options.increment).filter(|next| (options.min..=options.max).contains(next));
        match next {
            Some(next) => Ok(next),
            None if options.cycle && options.increment > 0 => Ok(options.min),
            None if options.cycle => Ok(options.max),
            None => Err(exhausted_error(sequence)),
        }
    }

    /// Encodes the state for storage.
    pub fn to_bytes(self) -> Vec<u8> {
        let mut bytes = self.last.to_be_bytes().to_vec();
        bytes.push(u8::from(self.called));
        bytes
    }

    /// Decodes a stored state.
    pub fn from_bytes(bytes: &[u8]) -> Result<SequenceState> {
        let damaged = || Error::new(SqlState::DATA_CORRUPTED, "the state of a sequence is damaged");
        let (last, called) = bytes.split_first_chunk::<8>().ok_or_else(damaged)?;
        Ok(SequenceState { last: i64::from_be_bytes(*last), called: called == [1] })
    }
}

impl SequenceCache {
    /// An id for a row of a table without primary key.
    pub fn next_rowid(&self, runtime: &Runtime) -> i64 {
        let next = self.rowids.get_or_init(|| AtomicU64::new(runtime.random_u64()));
        (next.fetch_add(1, Ordering::Relaxed) & (u64::MAX >> 1)) as i64
    }

    /// The time for the next UUID of version 7: `now`, unless that would not be later than the last one.
    pub(crate) fn uuid_time(&self, now: i128) -> i128 {
        let mut last = self.uuid_time.lock();
        let next = last.map_or(now, |last| now.max(last + 1));
        *last.insert(next)
    }

    /// Discards the cached values of a sequence that was set, changed or dropped, and those of a refill that is under way.
    pub fn invalidate(&self, id: SequenceId) {
        self.discard(id);
    }

    /// Like [`SequenceCache::invalidate`], and returns the refill. A suspension stays, for the transactions that still know the counter.
    pub(crate) fn discard(&self, id: SequenceId) -> Option<SequenceRefill> {
        let mut supplies = self.supplies.lock();
        let CachedSequenceValues { refill, suspension, .. } = supplies.remove(&id)?;
        if suspension > 0 {
            supplies.insert(id, CachedSequenceValues { suspension, ..CachedSequenceValues::default() });
        }
        refill
    }
}

fn exhausted_error(sequence: &Sequence) -> Error {
    let (edge, value) = match sequence.options.increment {
        1.. => ("maximum", sequence.options.max),
        _ => ("minimum", sequence.options.min),
    };
    Error::new(
        SqlState::SEQUENCE_GENERATOR_LIMIT_EXCEEDED,
        format!("nextval: reached {edge} value of sequence \"{}\" ({value})", sequence.name),
    )
}
