//! Sequences: values are handed out by the node from blocks that it takes in transactions of their own.
//!
//! ```text
//!   catalog range    store::sequence_key  ─► last value taken by any node, and whether it has been given out
//!   node             block: next value, values left                        lost when the node stops: gaps, as in PostgreSQL
//! ```
//! Invariant: a value is given out once, unless the sequence cycles or was set back.
//! Invariant: a rolled back transaction does not give its values back.

use crate::catalog::store;
use crate::eval::Facts;
use crate::retry::retry;
use parking_lot::Mutex;
use quorate_net::runtime::Runtime;
use quorate_planner::catalog::{Sequence, SequenceId, SequenceOptions};
use quorate_txn::{Client, Transaction};
use quorate_types::error::{Error, Result, SqlState};
use std::collections::BTreeMap;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicU64, Ordering};

/// Values that a node takes at a time, unless the sequence's CACHE is larger.
const BLOCK: i64 = 64;
/// Each block costs a commit, so a statement doubles the block size after this many blocks, a limited number of times.
/// The values lost when the node stops stay few compared with those that the statement used.
const DOUBLING_AFTER: u32 = 16;
const MOST_DOUBLINGS: u32 = 7;
/// Blocks of values on this node. The lock is held for one look-up, inside no other.
#[derive(Debug, Default)]
pub struct Sequences {
    blocks: Mutex<BTreeMap<SequenceId, Block>>,
    /// The next id of a row without a primary key. It starts at a random 63-bit number, so that nodes do not collide.
    rowids: OnceLock<AtomicU64>,
    /// Counts `setval`s, by the lowest bits of the id: a block that was taken before one must not be used after it.
    sets: [AtomicU64; 32],
}

#[derive(Clone, Copy, Debug)]
struct Block {
    next: i64,
    increment: i64,
    left: i64,
}

impl Block {
    /// Whether `other` begins right after this block.
    fn goes_on_in(self, other: Block) -> bool {
        let end = i128::from(self.next) + i128::from(self.left) * i128::from(self.increment);
        self.increment == other.increment && end == i128::from(other.next)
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
            None => Err(exhausted(sequence)),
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

impl Sequences {
    /// The next value, if the node has one cached.
    pub fn take(&self, id: SequenceId) -> Option<i64> {
        let mut blocks = self.blocks.lock();
        let block = blocks.get_mut(&id)?;
        let value = block.next;
        block.left -= 1;
        block.next = value.wrapping_add(block.increment);
        if block.left <= 0 {
            blocks.remove(&id);
        }
        Some(value)
    }

    /// An id for a row of a table without primary key.
    pub fn rowid(&self, runtime: &Runtime) -> i64 {
        let next = self.rowids.get_or_init(|| AtomicU64::new(runtime.random_u64()));
        (next.fetch_add(1, Ordering::Relaxed) & (u64::MAX >> 1)) as i64
    }

    fn sets(&self, id: SequenceId) -> &AtomicU64 {
        &self.sets[id.0 as usize % self.sets.len()]
    }

    /// A session of any node has called `setval`.
    pub fn was_set(&self, id: SequenceId) {
        self.sets(id).fetch_add(1, Ordering::Relaxed);
        self.forget(id);
    }

    /// Discards the cached values of a sequence that was changed or dropped.
    pub fn forget(&self, id: SequenceId) {
        self.blocks.lock().remove(&id);
    }
}

/// The counter of a sequence. A sequence that is being created uses its own id.
pub fn counter_of(facts: &Facts, id: SequenceId) -> SequenceId {
    facts.catalog.sequence(id).map_or(id, |sequence| sequence.counter())
}

/// Takes a block for this node, for a statement that has taken `earlier` ones.
pub async fn refill(client: &Client, facts: &Facts, id: SequenceId, earlier: u32) -> Result<()> {
    let sequence = facts.catalog.sequence(id).cloned().ok_or_else(|| gone(id))?;
    let id = sequence.counter();
    let size = BLOCK << (earlier / DOUBLING_AFTER).min(MOST_DOUBLINGS);
    let sets = facts.sequences.sets(id).load(Ordering::Relaxed);
    let block = retry(client, |txn| {
        let sequence = sequence.clone();
        Box::pin(async move { take_block(txn, &sequence, size).await })
    })
    .await?;
    let mut blocks = facts.sequences.blocks.lock();
    match blocks.get_mut(&id) {
        _ if facts.sequences.sets(id).load(Ordering::Relaxed) != sets => {}
        // Another session has run out at the same time.
        Some(rest) if rest.goes_on_in(block) => rest.left = rest.left.saturating_add(block.left),
        _ => drop(blocks.insert(id, block)),
    }
    Ok(())
}

/// The last values handed out, as far as this node knows. The unused rest of its own blocks does not count.
pub async fn last_states(
    client: &Client,
    facts: &Facts,
    ids: Vec<SequenceId>,
) -> Result<BTreeMap<SequenceId, SequenceState>> {
    let ids: Vec<(SequenceId, SequenceId)> = ids.into_iter().map(|id| (id, counter_of(facts, id))).collect();
    let stored = retry(client, |txn| {
        let ids = ids.clone();
        Box::pin(async move {
            let mut states = BTreeMap::new();
            for (id, counter) in ids {
                if let Some(bytes) = txn.get(&store::sequence_key(counter), None).await? {
                    states.insert(id, SequenceState::from_bytes(&bytes)?);
                }
            }
            Ok(states)
        })
    })
    .await?;
    let blocks = facts.sequences.blocks.lock();
    let given = |(id, state): (SequenceId, SequenceState)| match blocks.get(&counter_of(facts, id)) {
        Some(block) if block.next.wrapping_add(block.increment.wrapping_mul(block.left - 1)) == state.last => {
            (id, SequenceState { last: block.next.wrapping_sub(block.increment), ..state })
        }
        _ => (id, state),
    };
    Ok(stored.into_iter().map(given).collect())
}

/// `setval`
pub async fn set(client: &Client, facts: &Facts, id: SequenceId, value: i64, called: bool) -> Result<()> {
    let (id, state) = (counter_of(facts, id), SequenceState { last: value, called });
    retry(client, |txn| {
        Box::pin(async move {
            txn.get(&store::sequence_key(id), None).await?;
            txn.put(store::sequence_key(id), state.to_bytes());
            Ok(())
        })
    })
    .await?;
    facts.sequences.forget(id);
    Ok(())
}

/// The stored state. Without one the sequence has been dropped, or restarted under another id.
pub async fn state(txn: &mut Transaction, sequence: &Sequence) -> Result<SequenceState> {
    match txn.get(&store::sequence_key(sequence.counter()), None).await? {
        Some(bytes) => SequenceState::from_bytes(&bytes),
        None => {
            let message = format!("sequence \"{}\" was changed by another transaction", sequence.name);
            Err(Error::new(SqlState::SERIALIZATION_FAILURE, message))
        }
    }
}

async fn take_block(txn: &mut Transaction, sequence: &Sequence, size: i64) -> Result<Block> {
    let options = &sequence.options;
    let next = state(txn, sequence).await?.next(sequence)?;
    let end = if options.increment > 0 { options.max } else { options.min };
    let room = (i128::from(end) - i128::from(next)) / i128::from(options.increment);
    let left = i128::from(options.cache.max(size)).min(room + 1).max(1) as i64;
    let last = next + (left - 1) * options.increment;
    txn.put(store::sequence_key(sequence.counter()), SequenceState { last, called: true }.to_bytes());
    Ok(Block { next, increment: options.increment, left })
}

fn exhausted(sequence: &Sequence) -> Error {
    let (edge, value) = match sequence.options.increment {
        1.. => ("maximum", sequence.options.max),
        _ => ("minimum", sequence.options.min),
    };
    Error::new(
        SqlState::SEQUENCE_GENERATOR_LIMIT_EXCEEDED,
        format!("nextval: reached {edge} value of sequence \"{}\" ({value})", sequence.name),
    )
}

fn gone(id: SequenceId) -> Error {
    Error::new(SqlState::UNDEFINED_TABLE, format!("sequence with OID {id} does not exist"))
}
