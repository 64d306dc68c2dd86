//! Carries the requests of merging ranges to their left neighbours and to their members.

use super::{Router, SendOutcome};
use crate::api::{Reply, Request};
use crate::participant::MergeRpcClient;
use crate::service::{MAX_PAYLOAD_BYTES, kind};
use crate::timing::RANGE_CALL_TIMEOUT;
use async_trait::async_trait;
use quorate_net::{Message, PeerId, codec};
use quorate_storage::{NodeId, RangeId};

/// How often a request follows a changed range before the retry is left to its sender.
const MAX_RANGE_REDIRECTS: usize = 8;

#[async_trait]
impl MergeRpcClient for Router {
    async fn ask_below(&self, key: &[u8], request: &Request) -> Option<Reply> {
        for _ in 0..MAX_RANGE_REDIRECTS {
            let route = self.locate_below(key).await.ok()?;
            match self.send(&route, || request.clone()).await.answer {
                SendOutcome::Reply(reply) => return Some(reply),
                SendOutcome::Moved => {}
                SendOutcome::Unavailable => break,
            }
        }
        None
    }

    async fn has_flushed(&self, node: NodeId, range: RangeId, generation: u64) -> bool {
        if node == self.node() {
            return self.participants.flush(range, generation).await;
        }
        let Some(transport) = self.transport() else { return false };
        let message = Message { kind: kind::MSG_FLUSH_REPLICA, payload: codec::encode(&(range, generation)).into() };
        let answer = transport.call(PeerId(node.0), message, RANGE_CALL_TIMEOUT).await;
        answer.is_ok_and(|bytes| codec::decode(&bytes, MAX_PAYLOAD_BYTES).unwrap_or(false))
    }
}
