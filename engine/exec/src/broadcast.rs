//! `Broadcast`: a message from one session to the sessions of all nodes.

use quorate_planner::catalog::{DatabaseId, SequenceId, TableId};
use quorate_txn::Client;

/// Requires `Feature::NamedLocks`. Encoded as a letter and an id.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Broadcast {
    /// `setval` has changed a sequence: the values that nodes have cached are stale.
    SequenceSet(SequenceId),
    /// Terminate the sessions of a database that is being dropped.
    EndSessions(DatabaseId),
    /// Cancel the statement of the session with this process id.
    Cancel(i32),
    /// Terminate the session with this process id.
    Terminate(i32),
    /// Reset the counters of a database and its tables.
    ResetCounters(DatabaseId),
    /// Reset the counters of statements.
    ResetStatements,
    /// New statistics of a table are stored.
    Analyzed(TableId),
    /// Durable jobs exist, so the job runner of each node must watch them.
    Jobs,
    /// A statement changes subscriptions, or has done so: their jobs may have been replaced.
    Subscriptions,
    /// A transaction with notifications has committed at this ID.
    Notified(quorate_txn::TxnId),
    /// An open transaction is replacing this counter of a sequence. Requires `Feature::LockRules`.
    SequenceChanging(SequenceId),
}

impl Broadcast {
    /// Sends the message to all reachable nodes, and waits until they have it.
    pub async fn send_to_all_nodes(self, client: &Client) {
        let (letter, id) = match self {
            Broadcast::SequenceSet(id) => (b's', id.0),
            Broadcast::EndSessions(id) => (b'd', id.0),
            Broadcast::Cancel(pid) => (b'c', pid.cast_unsigned()),
            Broadcast::Terminate(pid) => (b't', pid.cast_unsigned()),
            Broadcast::ResetCounters(id) => (b'r', id.0),
            Broadcast::ResetStatements => (b'q', 0),
            Broadcast::Analyzed(id) => (b'A', id.0),
            Broadcast::Notified(id) => {
                return client.broadcast_to_listeners([&b"N"[..], &id.0.to_be_bytes()].concat()).await;
            }
            Broadcast::Jobs => (b'j', 0),
            Broadcast::SequenceChanging(id) => (b'S', id.0),
            Broadcast::Subscriptions => (b'u', 0),
        };
        client.broadcast_to_listeners([&[letter][..], &id.to_be_bytes()].concat()).await;
    }

    /// `None` for a broadcast of a later release.
    pub fn from_bytes(bytes: &[u8]) -> Option<Broadcast> {
        let (letter, id) = bytes.split_first()?;
        if *letter == b'N' {
            return Some(Broadcast::Notified(quorate_txn::TxnId(u64::from_be_bytes(id.try_into().ok()?))));
        }
        let id = u32::from_be_bytes(id.try_into().ok()?);
        match letter {
            b's' => Some(Broadcast::SequenceSet(SequenceId(id))),
            b'd' => Some(Broadcast::EndSessions(DatabaseId(id))),
            b'c' => Some(Broadcast::Cancel(id.cast_signed())),
            b't' => Some(Broadcast::Terminate(id.cast_signed())),
            b'r' => Some(Broadcast::ResetCounters(DatabaseId(id))),
            b'q' => Some(Broadcast::ResetStatements),
            b'S' => Some(Broadcast::SequenceChanging(SequenceId(id))),
            b'j' => Some(Broadcast::Jobs),
            b'u' => Some(Broadcast::Subscriptions),
            b'A' => Some(Broadcast::Analyzed(TableId(id))),
            _ => None,
        }
    }
}
