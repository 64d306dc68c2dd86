//! Holds and the horizon: rows of the catalog's range that decide how much history may be collected.
//!
//! ```text
//!   03 'a' 'h' name    ID (8, BE)    a hold: reads at this ID and the changes above it stay possible
//!   03 'a' 'z'         ID (8, BE)    the horizon: no range raises its history floor above it; absent, 0
//! ```
//! The transaction that raises the horizon reads all holds, and one that sets a hold reads the horizon. So one of the two sees the
//! other, or fails to commit. A hold that is older than the limit is ignored, and is lost once the horizon is above it.
//!
//! A prepared transaction counts as a hold without a row, at the ID at which it began: backups and feeds end just before it, and
//! must be able to read there.
//!
//! The functions work inside the caller's transaction, at any isolation level, so that a hold moves together with the progress
//! that it protects.

use crate::error::{Error, Result};
use crate::{Scan, Transaction, TxnId};
use quorate_storage::Span;
use quorate_storage::keys::CATALOG_PREFIX;
use quorate_storage::mutation::planted;

const HOLDS_PREFIX: [u8; 3] = [CATALOG_PREFIX, b'a', b'h'];
const HORIZON_KEY: [u8; 3] = [CATALOG_PREFIX, b'a', b'z'];
/// The prefix of the records of prepared transactions; the name follows it.
pub const PREPARED_TXN_PREFIX: [u8; 2] = [CATALOG_PREFIX, b'b'];

/// A named ID from which history is kept.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RetentionHold {
    pub name: String,
    pub id: TxnId,
    /// The horizon has passed it: its history may be collected.
    pub lost: bool,
}

/// The oldest ID that is guaranteed to be readable.
///
/// # Errors
/// As [`Transaction::get`], as for all functions of this module.
pub async fn horizon(txn: &mut Transaction) -> Result<TxnId> {
    txn.get(&HORIZON_KEY, None).await?.map_or(Ok(TxnId(0)), |stored| id_of(&stored))
}

/// Makes the commit of `txn` depend on the history from `id` on: it fails if the horizon moves meanwhile.
///
/// # Errors
/// [`Error::TooOld`] if the horizon is above `id`.
pub async fn require_history_from(txn: &mut Transaction, id: TxnId) -> Result<()> {
    txn.require_valid_at_commit(Span::point(&HORIZON_KEY), &None);
    let floor = horizon(txn).await?;
    if id < floor { Err(Error::TooOld { read_id: id, floor }) } else { Ok(()) }
}

/// Creates or moves a hold.
///
/// # Errors
/// [`Error::TooOld`] if the horizon is above `id`.
pub async fn set(txn: &mut Transaction, name: &str, id: TxnId) -> Result<()> {
    if !planted("hold-unfenced") {
        require_history_from(txn, id).await?;
    }
    txn.put(key(name), id.0.to_be_bytes().to_vec());
    Ok(())
}

/// The hold of this name.
pub async fn get(txn: &mut Transaction, name: &str) -> Result<Option<RetentionHold>> {
    txn.require_valid_at_commit(Span::point(&key(name)), &None);
    let Some(stored) = txn.get(&key(name), None).await? else { return Ok(None) };
    txn.require_valid_at_commit(Span::point(&HORIZON_KEY), &None);
    let id = id_of(&stored)?;
    Ok(Some(RetentionHold { name: name.to_owned(), id, lost: id < horizon(txn).await? }))
}

/// Removes a hold, if there is one.
pub fn release(txn: &mut Transaction, name: &str) {
    txn.delete(key(name));
}

/// All holds, by name.
pub async fn list(txn: &mut Transaction) -> Result<Vec<RetentionHold>> {
    let floor = horizon(txn).await?;
    let (mut holds, mut rest) = (Vec::new(), Some(Span::prefix(&HOLDS_PREFIX)));
    while let Some(span) = rest {
        let page = txn.scan(Scan::all(span)).await?;
        for (key, stored) in page.pairs {
            let (name, id) = (String::from_utf8_lossy(&key[HOLDS_PREFIX.len()..]).into_owned(), id_of(&stored)?);
            holds.push(RetentionHold { name, id, lost: id < floor });
        }
        rest = page.resume;
    }
    Ok(holds)
}

/// Marks all holds as lost, whatever their IDs: the history that they refer to is no longer the cluster's.
pub async fn mark_all_lost(txn: &mut Transaction) -> Result<()> {
    let holds = list(txn).await?;
    if !holds.is_empty() && horizon(txn).await? == TxnId(0) {
        txn.put(HORIZON_KEY.to_vec(), 1u64.to_be_bytes().to_vec());
    }
    holds.iter().for_each(|hold| txn.put(key(&hold.name), 0u64.to_be_bytes().to_vec()));
    Ok(())
}

/// Raises the horizon towards `wanted`, up to the oldest of `holds` that is not below `expired`; returns it. `txn` is serializable,
/// and has read the rows of `holds`.
pub(super) async fn raise_horizon(
    txn: &mut Transaction,
    holds: Vec<RetentionHold>,
    wanted: TxnId,
    expired: TxnId,
) -> Result<TxnId> {
    let before = horizon(txn).await?;
    let (kept, passed): (Vec<RetentionHold>, Vec<RetentionHold>) =
        holds.into_iter().partition(|hold| hold.id >= expired);
    let allowed = kept.iter().filter(|_| !planted("hold-ignored")).map(|hold| hold.id).fold(wanted, TxnId::min);
    for RetentionHold { name, id, .. } in passed.iter().filter(|hold| hold.id < allowed) {
        tracing::warn!(name, %id, "the history of a hold is given up: it is older than hold_limit, or a disk is almost full");
    }
    if allowed > before {
        txn.put(HORIZON_KEY.to_vec(), allowed.0.to_be_bytes().to_vec());
    }
    Ok(allowed.max(before))
}

fn key(name: &str) -> Vec<u8> {
    [&HOLDS_PREFIX, name.as_bytes()].concat()
}

fn id_of(stored: &[u8]) -> Result<TxnId> {
    let bytes = stored.try_into().map_err(|_| Error::Stopped("a hold or the horizon is damaged".into()))?;
    Ok(TxnId(u64::from_be_bytes(bytes)))
}
