//! Posts: messages that a gateway broadcasts to all nodes, itself included, before it answers its client.
//!
//! A post is sent once, to the nodes that are connected. The sender learns whether all have answered, but must stay
//! correct if some have not.

use crate::inspect::OpenTransactions;
use crate::service::{MAX_PAYLOAD_BYTES, kind};
use crate::timing::SERVICE_CALL_TIMEOUT;
use crate::transaction::{Client, ClosedGates, ObjectLockGate};
use crate::{Attempt, TxnId};
use bincode::{Decode, Encode};
use bytes::Bytes;
use futures::future::join_all;
use quorate_net::{Message, codec};
use quorate_storage::Feature;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};

/// A message to all nodes, answered by a list of attempts. Known since `Feature::NamedLocks`.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub(crate) enum BroadcastMessage {
    /// Marks a gate as closed, and asks for the transactions that have already passed it.
    Close(ObjectLockGate),
    /// The catalog has changed at this ID.
    Catalog(TxnId),
    /// Bytes for the node's [`BroadcastListener`].
    Broadcast(Vec<u8>),
    /// As `Close`, for transactions at READ COMMITTED alone. Known since `Feature::Reliance`.
    Change(ObjectLockGate),
}

/// Receives the broadcasts that [`Client::broadcast_to_listeners`] sends. It must not block.
pub trait BroadcastListener: Send + Sync {
    /// Handles a broadcast, which may be late or a duplicate.
    fn hear(&self, broadcast: &[u8]);
}

/// The receiver of posts on a node.
pub(crate) struct BroadcastReceiver {
    pub gates: ClosedGates,
    catalog: AtomicU64,
    listener: OnceLock<Arc<dyn BroadcastListener>>,
}

impl std::fmt::Debug for BroadcastReceiver {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Bulletin").field("gates", &self.gates).field("catalog", &self.catalog).finish_non_exhaustive()
    }
}

impl BroadcastReceiver {
    pub fn new(open: Arc<OpenTransactions>) -> BroadcastReceiver {
        BroadcastReceiver { gates: ClosedGates::new(open), catalog: AtomicU64::new(0), listener: OnceLock::new() }
    }

    pub fn read(&self, post: &BroadcastMessage) -> Vec<Attempt> {
        match post {
            BroadcastMessage::Close(gate) => return self.gates.close(*gate),
            BroadcastMessage::Change(gate) => return self.gates.close_for_change(*gate),
            BroadcastMessage::Catalog(id) => drop(self.catalog.fetch_max(id.0, Ordering::Relaxed)),
            BroadcastMessage::Broadcast(broadcast) => {
                self.listener.get().into_iter().for_each(|listener| listener.hear(broadcast))
            }
        }
        Vec::new()
    }
}

impl Client {
    /// Sends a post. Returns the attempts that the nodes named, and whether every node answered.
    pub(crate) async fn broadcast_message(&self, post: &BroadcastMessage) -> (Vec<Attempt>, bool) {
        let mut attempts = self.server().bulletin.read(post);
        let Some(transport) = self.router().transport() else { return (attempts, true) };
        let (payload, known) = (Bytes::from(codec::encode(post)), self.version().has(Feature::NamedLocks));
        let calls = transport.reachable().into_iter().map(|(peer, connected)| {
            let message = (connected && known).then(|| Message { kind: kind::MSG_BROADCAST, payload: payload.clone() });
            async move {
                let answer = transport.call(peer, message?, SERVICE_CALL_TIMEOUT).await.ok()?;
                codec::decode::<Vec<Attempt>>(&answer, MAX_PAYLOAD_BYTES).ok()
            }
        });
        let answers = join_all(calls).await;
        let all_answered = answers.iter().all(Option::is_some);
        attempts.extend(answers.into_iter().flatten().flatten());
        (attempts, all_answered)
    }

    /// Notifies the reachable nodes of a catalog change that open transactions must notice.
    #[crate::boxed]
    pub async fn broadcast_catalog_change(&self, changed_at: TxnId) {
        self.broadcast_message(&BroadcastMessage::Catalog(changed_at)).await;
    }

    /// The newest catalog change that this node received through [`Client::broadcast_catalog_change`].
    pub fn last_broadcast_catalog_id(&self) -> TxnId {
        TxnId(self.server().bulletin.catalog.load(Ordering::Relaxed))
    }

    /// Delivers a broadcast to the listeners of all reachable nodes, and waits until they have it.
    #[crate::boxed]
    pub async fn broadcast_to_listeners(&self, broadcast: Vec<u8>) {
        self.broadcast_message(&BroadcastMessage::Broadcast(broadcast)).await;
    }

    /// Whether a broadcast could reach another node.
    pub fn has_peers(&self) -> bool {
        self.router().transport().is_some_and(|transport| !transport.reachable().is_empty())
    }

    /// Sets the listener of this node. Later calls have no effect.
    pub fn listen(&self, listener: Arc<dyn BroadcastListener>) {
        self.server().bulletin.listener.get_or_init(|| listener);
    }
}
