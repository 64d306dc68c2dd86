//! Sequences: values are handed out by the node from blocks that it takes in transactions of their own.
//!
//! ```text
//!   catalog range    store::sequence_key  ─► last value taken by any node, and whether it has been given out
//!   node             blocks: next value, values left                       lost when the node stops: gaps, as in PostgreSQL
//! ```
//! A node runs one refill at a time for each sequence, as a task of its own. In a cluster, all refills commit in one range and may
//! take long. So there a sequence in heavy use gets blocks for about a second, each before the last one has run out.
//! `change.rs` holds `nextval` off while a transaction restarts or alters the sequence.
//!
//! Invariant: a value is given out once, unless the sequence cycles or was set back.
//! Invariant: a rolled back transaction does not give its values back.
//! Invariant: a block that was asked for before `setval` is not used after it.

mod change;

pub(crate) use change::{await_change, begin_change};

use crate::catalog::store;
use crate::eval::{SequenceDraw, SessionInfo};
use crate::retry::run_txn_with_retries;
use crate::state::sequences::{
    CachedSequenceValues, DEFAULT_BLOCK_VALUES, SequenceBlock, SequenceRefill, SequenceState,
};
use futures::FutureExt;
use quorate_planner::catalog::access::acl::{ObjectClass, Rights};
use quorate_planner::catalog::{Sequence, SequenceId};
use quorate_txn::{Client, LockMode, LockWait, Transaction};
use quorate_types::error::{Error, Result, SqlState};
use std::collections::BTreeMap;
use std::sync::Arc;
use tokio::sync::oneshot;

/// Each block costs a commit, so a statement doubles the block size after this many blocks, a limited number of times.
/// The values lost when the node stops stay few compared with those that the statement used.
const BLOCKS_BEFORE_DOUBLING: u32 = 16;
const MAX_BLOCK_DOUBLINGS: u32 = 7;
/// The most that a block grows in one step. A burst leaves up to twice that multiple of its values unused, so the growth is fast only
/// between regions, where each refill takes long.
const LAN_BLOCK_GROWTH_FACTOR: i64 = 2;
const WAN_BLOCK_GROWTH_FACTOR: i64 = 8;
/// A block beyond the usual size takes at most one in so many of the values that are left, since other nodes need some too.
const REMAINING_VALUES_DIVISOR: i128 = 64;

/// The counter of a sequence. A sequence that is being created uses its own id.
fn counter_of(facts: &SessionInfo, id: SequenceId) -> SequenceId {
    facts.catalog.sequence(id).map_or(id, |sequence| sequence.counter_id())
}

/// The next value, if the node has one cached. Only a statement that has been through [`refill`] may follow a changed sequence.
pub(crate) fn take(facts: &SessionInfo, id: SequenceId, has_refilled: bool) -> Option<i64> {
    let mut supplies = facts.sequences.supplies.lock();
    let mut supply = supplies.get_mut(&counter_of(facts, id))?;
    let mut newer = None;
    while supply.suspension > 0 {
        let counter = newer.insert(supply.successor.clone().filter(|_| has_refilled)?).counter_id();
        supply = supplies.get_mut(&counter)?;
    }
    let value = supply.take()?;
    if supply.low > 0
        && supply.remaining() < supply.low
        && let Some(sequence) = newer.as_ref().or_else(|| facts.catalog.sequence(id))
    {
        drop(begin_refill(&facts.state.client, facts, sequence, supply, DEFAULT_BLOCK_VALUES));
    }
    Some(value)
}

/// Takes back the values of a statement that turned out to have an outdated plan, so that its next try leaves no gap. A value
/// stays taken if a later one is.
pub(crate) fn return_drawn_values(facts: &SessionInfo, drawn: Vec<SequenceDraw>) {
    for SequenceDraw { sequence, value, before } in drawn.into_iter().rev() {
        let mut supplies = facts.sequences.supplies.lock();
        let block = supplies.get_mut(&counter_of(facts, sequence)).and_then(|supply| supply.blocks.front_mut());
        if let Some(block) = block.filter(|block| block.left < block.size && block.value_after(-1) == value) {
            (block.next, block.left) = (value, block.left + 1);
        }
        drop(supplies);
        let mut last = facts.session_sequences.values.lock();
        last.0.remove(&sequence);
        last.0.extend(before.0.map(|value| (sequence, value)));
        last.1 = before.1;
    }
}

/// Waits for a block for this node, for a statement that has waited for `earlier` ones. Other sessions may use it up first.
pub async fn refill(
    txn: &mut Transaction,
    client: &Client,
    facts: &SessionInfo,
    id: SequenceId,
    earlier: u32,
) -> Result<()> {
    let sequence = &await_change(txn, facts, id).await?;
    if sequence.counter_id() != counter_of(facts, id) {
        // The change may have emptied a table too, whose old rows would refuse the new values as duplicates.
        txn.adapt_to_schema_change().await?;
    }
    let refill = {
        let mut supplies = facts.sequences.supplies.lock();
        let supply = supplies.entry(sequence.counter_id()).or_default();
        if supply.remaining() > 0 {
            return Ok(());
        }
        begin_refill(
            client,
            facts,
            sequence,
            supply,
            DEFAULT_BLOCK_VALUES << (earlier / BLOCKS_BEFORE_DOUBLING).min(MAX_BLOCK_DOUBLINGS),
        )
    };
    match refill.await {
        // A change has overtaken the refill. The next call follows it.
        Ok(Err(_)) if facts.sequences.is_suspended(sequence.counter_id()) => Ok(()),
        Ok(ended) => ended.map_err(|error| {
            let state = error.sqlstate().unwrap_or(SqlState::INTERNAL_ERROR);
            Error::new(state, error.message().to_owned()).with_kind(error.kind()).with_source(error)
        }),
        Err(_) => Err(quorate_txn::Error::Unavailable(None).into()),
    }
}

/// The refill of a supply that is under way; begins one of at least `least` values if there is none.
fn begin_refill(
    client: &Client,
    facts: &SessionInfo,
    sequence: &Arc<Sequence>,
    supply: &mut CachedSequenceValues,
    least: i64,
) -> SequenceRefill {
    if let Some(refill) = &supply.refill {
        return refill.clone();
    }
    let now = facts.runtime.now();
    let growth = if client.is_geo_distributed() { WAN_BLOCK_GROWTH_FACTOR } else { LAN_BLOCK_GROWTH_FACTOR };
    let paced = if client.other_node_count() > 0 { supply.paced_block_size(now, growth) } else { DEFAULT_BLOCK_VALUES };
    let (ended, refill) = oneshot::channel();
    let refill = refill.shared();
    (supply.refill, supply.last, supply.low) = (Some(refill.clone()), Some((now, paced)), 0);
    let (own, sequences, sequence, taker) = (refill.clone(), facts.sequences.clone(), sequence.clone(), client.clone());
    client.spawn(async move {
        let taken = run_txn_with_retries(&taker, |txn| {
            let sequence = sequence.clone();
            Box::pin(async move { take_block(txn, &sequence, least, paced).await })
        });
        let taken = taken.await;
        if let Some(supply) = sequences.supplies.lock().get_mut(&sequence.counter_id())
            && supply.refill.take_if(|refill| refill.ptr_eq(&own)).is_some()
            && let Ok(block) = taken
        {
            supply.blocks.push_back(block);
            supply.low = if paced > DEFAULT_BLOCK_VALUES { block.size / 2 } else { 0 };
        }
        drop(ended.send(taken.map(drop).map_err(Arc::new)));
    });
    refill
}

/// Whether the current role may see the last value of a sequence.
pub(crate) fn may_see_value(facts: &SessionInfo, id: SequenceId) -> bool {
    let rights = facts.actor.rights_on(&facts.rights, ObjectClass::Sequence, id.0);
    facts.actor.superuser || rights.has(Rights::SELECT) || rights.has(Rights::USAGE)
}

/// The last values handed out, as far as this node knows. The unused rest of its own blocks does not count.
pub async fn last_states(
    client: &Client,
    facts: &SessionInfo,
    ids: Vec<SequenceId>,
) -> Result<BTreeMap<SequenceId, SequenceState>> {
    let ids: Vec<(SequenceId, SequenceId)> = ids.into_iter().map(|id| (id, counter_of(facts, id))).collect();
    let stored = run_txn_with_retries(client, |txn| {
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
    let supplies = facts.sequences.supplies.lock();
    let given = |(id, mut state): (SequenceId, SequenceState)| {
        for block in supplies.get(&counter_of(facts, id)).into_iter().flat_map(|supply| supply.blocks.iter().rev()) {
            if block.value_after(block.left - 1) == state.last {
                // A block that begins a cycle has no value before its first.
                state = if block.left == block.size {
                    block.before
                } else {
                    SequenceState { last: block.value_after(-1), ..state }
                };
            }
        }
        (id, state)
    };
    Ok(stored.into_iter().map(given).collect())
}

/// `setval`
pub async fn set(client: &Client, facts: &SessionInfo, id: SequenceId, value: i64, called: bool) -> Result<()> {
    let (id, state) = (counter_of(facts, id), SequenceState { last: value, called });
    let refill = facts.sequences.discard(id);
    if let Some(refill) = refill {
        // If it committed second, it would take the values that follow the new one.
        drop(refill.await);
    }
    run_txn_with_retries(client, |txn| {
        Box::pin(async move {
            txn.get(&store::sequence_key(id), None).await?;
            txn.put(store::sequence_key(id), state.to_bytes());
            Ok(())
        })
    })
    .await?;
    facts.sequences.invalidate(id);
    Ok(())
}

/// The stored state. Without one the sequence has been dropped, or restarted under another id.
pub async fn read_sequence_state(txn: &mut Transaction, sequence: &Sequence) -> Result<SequenceState> {
    match txn.get(&store::sequence_key(sequence.counter_id()), None).await? {
        Some(bytes) => SequenceState::from_bytes(&bytes),
        None => Err(sequence_changed_error(sequence)),
    }
}

/// The error for a sequence whose counter is gone.
pub(crate) fn sequence_changed_error(sequence: &Sequence) -> Error {
    let message = format!("sequence \"{}\" was changed by another transaction", sequence.name);
    Error::new(SqlState::SERIALIZATION_FAILURE, message)
}

async fn take_block(txn: &mut Transaction, sequence: &Sequence, least: i64, paced: i64) -> Result<SequenceBlock> {
    if txn.is_retry() {
        // Without a lock, a far node would lose every race with a near one.
        txn.get(&store::sequence_key(sequence.counter_id()), Some((LockMode::Update, LockWait::Wait))).await?;
    }
    let options = &sequence.options;
    let before = read_sequence_state(txn, sequence).await?;
    let next = before.next(sequence)?;
    let end = if options.increment > 0 { options.max } else { options.min };
    let room = (i128::from(end) - i128::from(next)) / i128::from(options.increment);
    let size = i128::from(options.cache.max(least)).max(i128::from(paced).min(room / REMAINING_VALUES_DIVISOR));
    let left = size.min(room + 1).max(1) as i64;
    let last = next + (left - 1) * options.increment;
    txn.put(store::sequence_key(sequence.counter_id()), SequenceState { last, called: true }.to_bytes());
    Ok(SequenceBlock { next, increment: options.increment, left, size: left, before })
}

fn sequence_dropped_error(id: SequenceId) -> Error {
    Error::new(SqlState::UNDEFINED_TABLE, format!("sequence with OID {id} does not exist"))
}
