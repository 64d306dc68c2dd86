//! Notifications as keys and values.
//!
//! ```text
//!   03 'N' node (8, BE) slot (4, BE) number (8, BE)      database (4, BE) process id (4, BE) channel 00 payload
//! ```
//! A transaction has a slot of its node to itself, and numbers its notifications from 0. The next one writes the same keys again.
//! Listeners read versions, and old versions are collected like those of any key, so nothing needs to sweep.

use super::Notification;
use quorate_planner::catalog::DatabaseId;
use quorate_storage::Span;
use quorate_storage::keys::CATALOG_PREFIX;
use quorate_txn::{Client, TxnOptions};

/// Below the catalog's own keys: the reads of a large transaction are merged into spans that begin there.
const NOTIFICATION_PREFIX: [u8; 2] = [CATALOG_PREFIX, b'N'];
/// Keys of a slot that are kept. Any beyond are deleted before the slot is reused.
pub(super) const RETAINED_KEYS_PER_SLOT: u64 = 32;
/// Keys that one transaction deletes.
const DELETE_BATCH_KEYS: usize = 4_096;

/// The keys of all notifications.
pub(super) fn span() -> Span {
    Span::prefix(&NOTIFICATION_PREFIX)
}

pub(super) fn key(node: u64, slot: u32, number: u64) -> Vec<u8> {
    [&NOTIFICATION_PREFIX[..], &node.to_be_bytes(), &slot.to_be_bytes(), &number.to_be_bytes()].concat()
}

pub(super) fn encode(database: DatabaseId, process_id: i32, channel: &str, payload: &str) -> Vec<u8> {
    [&database.0.to_be_bytes()[..], &process_id.to_be_bytes(), channel.as_bytes(), &[0], payload.as_bytes()].concat()
}

pub(super) fn decode(value: &[u8]) -> Option<(DatabaseId, Notification)> {
    let (database, rest) = value.split_first_chunk()?;
    let (process_id, rest) = rest.split_first_chunk()?;
    let (channel, payload) = str::from_utf8(rest).ok()?.split_once('\0')?;
    let notification =
        Notification { channel: channel.into(), payload: payload.into(), process_id: i32::from_be_bytes(*process_id) };
    Some((DatabaseId(u32::from_be_bytes(*database)), notification))
}

/// Deletes the keys of a slot beyond those that stay.
pub(super) async fn trim(client: &Client, node: u64, slot: u32, used: u64) -> Result<(), quorate_txn::Error> {
    for first in (RETAINED_KEYS_PER_SLOT..used).step_by(DELETE_BATCH_KEYS) {
        let mut txn = client.begin(TxnOptions::default()).await?;
        (first..used).take(DELETE_BATCH_KEYS).for_each(|number| txn.delete_blind(key(node, slot, number)));
        txn.commit().await?;
    }
    Ok(())
}
