//! Requests to many ranges in one call for each node, where they are proposed together and share their fsyncs.
//!
//! This is one try. A request that finds no leaseholder this way is left to the caller, which sends it alone with all retries.

use super::{Route, Router};
use crate::api::{Blob, RangeRequest, Reply, Request};
use crate::service::{MOST_BYTES, kind};
use crate::timing::BATCH_CALL;
use futures::future::{join, join_all};
use quorate_net::{Message, PeerId, codec};
use quorate_storage::NodeId;
use std::collections::BTreeMap;
use std::sync::Arc;

/// Size after which the requests for a node go on in another call.
const CALL_BYTES: usize = 2 << 20;

/// Encoded requests for one node, with their places among all.
#[derive(Default)]
struct Call {
    places: Vec<usize>,
    requests: Vec<Blob>,
    bytes: usize,
}

impl Router {
    /// The leaseholder's reply to each request, where the first try gets one. Only for requests that may be repeated.
    pub(crate) async fn send_many(&self, requests: Vec<(Arc<Route>, Request)>) -> Vec<Option<Reply>> {
        let mut replies = vec![None; requests.len()];
        let (mut here, mut away) = (Vec::new(), BTreeMap::<NodeId, Vec<Call>>::new());
        for (place, (route, request)) in requests.into_iter().enumerate() {
            let request = RangeRequest { range: route.descriptor.id, generation: route.descriptor.generation, request };
            if let Some(participant) = self.participants.get(request.range) {
                here.push(async move { (place, participant.handle(request).await) });
            } else if let Some(node) = self.target(&route, 0) {
                let (calls, encoded) = (away.entry(node).or_default(), codec::encode(&request));
                let mut call = calls.pop_if(|call| call.bytes < CALL_BYTES).unwrap_or_default();
                call.bytes += encoded.len();
                call.places.push(place);
                call.requests.push(encoded.into());
                calls.push(call);
            }
        }
        let mut calling = Vec::new();
        for (node, calls) in away {
            calling.extend(calls.into_iter().map(|call| self.call_many(node, call)));
        }
        let (away, here) = join(join_all(calling), self.together(join_all(here))).await;
        for (place, reply) in away.into_iter().flatten().flatten().chain(here) {
            let is_answer = !matches!(reply, Reply::NotLeader { .. } | Reply::NotReady | Reply::EpochMismatch { .. });
            replies[place] = is_answer.then_some(reply);
        }
        replies
    }

    async fn call_many(&self, node: NodeId, call: Call) -> Option<Vec<(usize, Reply)>> {
        let message = Message { kind: kind::RANGES, payload: codec::encode(&call.requests).into() };
        let answer = self.transport()?.call(PeerId(node.0), message, BATCH_CALL).await.ok()?;
        let replies: Vec<Reply> = codec::decode(&answer, MOST_BYTES).ok()?;
        Some(call.places.into_iter().zip(replies).collect())
    }
}
