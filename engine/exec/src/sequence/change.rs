//! `nextval` and `setval` beside a transaction that gives a sequence a new counter, as RESTART does.
//!
//! ```text
//!   change    lock the sequence's name ─► suspend the counter on all nodes ─► ... ─► commit or roll back ─► release the name
//!   nextval   suspended ─► wait for the name ─► the counter still exists: resume its blocks
//!                                               it is gone: draw from its successor, whatever the transaction's snapshot
//! ```
//! Values from the old counter would be given out again after the commit. A node that misses the broadcast goes on with its blocks.

use super::{sequence_changed_error, sequence_dropped_error};
use crate::broadcast::Broadcast;
use crate::catalog::store;
use crate::eval::SessionInfo;
use crate::state::sequences::SequenceCache;
use quorate_planner::catalog::{Descriptor, Sequence, SequenceId};
use quorate_storage::Feature;
use quorate_storage::mutation::planted;
use quorate_txn::{Client, LockSharing, LockWait, Transaction, TxnOptions};
use quorate_types::error::Result;
use std::sync::Arc;
use std::sync::atomic::Ordering;

impl SequenceCache {
    /// Gives out no values of a counter until the transaction that is replacing it has ended.
    pub fn suspend(&self, counter: SequenceId) {
        let number = self.announced.fetch_add(1, Ordering::Relaxed) + 1;
        self.supplies.lock().entry(counter).or_default().suspension = number;
    }

    pub(super) fn is_suspended(&self, counter: SequenceId) -> bool {
        self.supplies.lock().get(&counter).is_some_and(|supply| supply.suspension > 0)
    }
}

fn lock_name(SequenceId(id): SequenceId) -> Vec<u8> {
    [&b"n"[..], &id.to_be_bytes()].concat()
}

/// Makes other sessions wait for `txn` before they use a sequence.
pub(crate) async fn begin_change(txn: &Transaction, facts: &SessionInfo, sequence: &Sequence) -> Result<()> {
    let client = &facts.state.client;
    let is_shared = !facts.catalog.is_temporary(sequence.schema);
    if is_shared && client.version().has(Feature::LockRules) && !planted("restart-unannounced") {
        txn.lock_name(lock_name(sequence.id), LockSharing::Exclusive, LockWait::Wait).await?;
        Broadcast::SequenceChanging(sequence.counter_id()).send_to_all_nodes(client).await;
    }
    Ok(())
}

/// Waits for the announced changes of a sequence, and returns it as they have left it. Without any it makes no request.
pub(crate) async fn await_change(txn: &Transaction, facts: &SessionInfo, id: SequenceId) -> Result<Arc<Sequence>> {
    let (mut sequence, supplies) =
        (facts.catalog.sequence(id).ok_or_else(|| sequence_dropped_error(id))?.clone(), &facts.sequences.supplies);
    loop {
        let known = supplies.lock().get(&sequence.counter_id()).map(|it| (it.suspension, it.successor.clone()));
        match known {
            None | Some((0, _)) => return Ok(sequence),
            Some((_, Some(successor))) => sequence = successor,
            Some((suspension, None)) => {
                txn.await_name_unlocked(lock_name(id)).await?;
                let successor = replacement_definition(&facts.state.client, &sequence).await?;
                if let Some(supply) = supplies.lock().get_mut(&sequence.counter_id()) {
                    match successor {
                        Some(_) => supply.successor = successor,
                        None if supply.suspension == suspension => supply.suspension = 0,
                        None => {}
                    }
                }
            }
        }
    }
}

/// The committed definition of a sequence, if its counter has been replaced.
async fn replacement_definition(client: &Client, sequence: &Sequence) -> Result<Option<Arc<Sequence>>> {
    let mut txn = client.begin(TxnOptions { read_only: true, ..TxnOptions::default() }).await?;
    if txn.get(&store::sequence_key(sequence.counter_id()), None).await?.is_some() {
        return Ok(None);
    }
    let stored = txn.get(&store::descriptor_key(sequence.id.0), None).await?;
    match stored.map(|bytes| Descriptor::from_bytes(&bytes)).transpose()? {
        Some(Descriptor::Sequence(now)) if now.counter_id() != sequence.counter_id() => Ok(Some(Arc::new(now))),
        _ => Err(sequence_changed_error(sequence)),
    }
}
