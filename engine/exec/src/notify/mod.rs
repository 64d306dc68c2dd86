//! LISTEN and NOTIFY over all nodes.
//!
//! ```text
//!   NOTIFY ─► a write of its transaction ─► commit ─► a broadcast to all nodes
//!                                                          │
//!   client ◄─ Inbox ◄─ Hub: reads the changes of those keys, in the order of their commits
//! ```
//! A notification is a version of a key, so it commits, rolls back and is retried with its transaction, and needs no lock. The
//! broadcast only saves time: a node with listeners also polls once a second.
//!
//! `channels` has the state of one session, `hub` that of a node, and `slot` the keys and values.
//!
//! Invariant: a session gets every notification that commits after its LISTEN has, once and in commit order, or is told that it
//! has lost some.

mod channels;
mod hub;
mod slot;

pub use channels::{ListenChange, NotificationInbox, SessionChannels};
pub use hub::NotificationHub;

use crate::upgrade::cluster_version_error;
use quorate_planner::catalog::DatabaseId;
use quorate_storage::Feature;
use quorate_txn::{Client, Transaction};
use quorate_types::error::{Error, Result, SqlState};
use std::sync::Arc;

/// Bytes of a channel's name and of a payload, as in PostgreSQL.
const MAX_CHANNEL_NAME_BYTES: usize = 63;
const MAX_PAYLOAD_BYTES: usize = 7_999;

/// A message of NOTIFY or `pg_notify`.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Notification {
    pub channel: Arc<str>,
    pub payload: Arc<str>,
    /// The `pg_backend_pid()` of the session that sent it.
    pub process_id: i32,
}

/// The session that sends a notification.
pub(crate) struct NotifyingSession<'a> {
    pub client: &'a Client,
    pub channels: &'a SessionChannels,
    pub database: DatabaseId,
    pub process_id: i32,
    pub read_only: bool,
}

/// Sends a notification when the transaction commits.
pub(crate) async fn send(
    txn: &mut Transaction,
    sender: NotifyingSession<'_>,
    channel: &str,
    payload: &str,
) -> Result<()> {
    let refusals = [
        (channel.is_empty(), "channel name cannot be empty"),
        (channel.len() > MAX_CHANNEL_NAME_BYTES, "channel name too long"),
        (payload.len() > MAX_PAYLOAD_BYTES, "payload string too long"),
    ];
    if let Some((_, message)) = refusals.into_iter().find(|(is_wrong, _)| *is_wrong) {
        return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, message));
    }
    if sender.read_only {
        return Err(Error::new(
            SqlState::READ_ONLY_SQL_TRANSACTION,
            "cannot execute NOTIFY in a read-only transaction",
        ));
    }
    require_cluster_version(sender.client)?;
    let value = slot::encode(sender.database, sender.process_id, channel, payload);
    // The keys are among those of the catalog, which no full disk refuses. But any role may notify without end.
    txn.count_as_deletions(slot::span());
    txn.put_blind(sender.channels.next_key(), value);
    Ok(txn.spill_if_needed().await?)
}

fn require_cluster_version(client: &Client) -> Result<()> {
    if client.version().has(Feature::Changes) {
        return Ok(());
    }
    let message = format!("notifications need cluster version {}", Feature::Changes.min_version());
    Err(cluster_version_error(message))
}
