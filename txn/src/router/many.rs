//! Requests to many ranges. They go in waves, so that the requests of other transactions wait behind one wave at most.
//!
//! The entries of a wave travel in one call per node, where they are proposed together and share their fsyncs. There is
//! no retry: a request that finds no leaseholder is left to the caller, which sends it alone with the usual retries.

use super::{Route, Router};
use crate::api::{Blob, RangeRequest, Reply, Request};
use crate::service::{MAX_PAYLOAD_BYTES, kind};
use crate::timing::BATCH_CALL_TIMEOUT;
use futures::future::{join, join_all};
use quorate_net::{Message, PeerId, codec};
use quorate_storage::{Feature, NodeId};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// Size after which a node's remaining requests go into another call.
const MAX_BATCHED_CALL_BYTES: usize = 2 << 20;

/// Minimum number of ranges in a wave, and maximum number of waves: each costs a round trip.
const MIN_RANGES_PER_WAVE: usize = 16;
const MAX_WAVES: usize = 64;

/// Divides `items` into waves.
pub(crate) fn split_into_waves<T>(items: Vec<T>) -> impl Iterator<Item = Vec<T>> {
    let (size, mut items) = (items.len().div_ceil(MAX_WAVES).max(MIN_RANGES_PER_WAVE), items.into_iter());
    std::iter::from_fn(move || (items.len() > 0).then(|| items.by_ref().take(size).collect()))
}

/// Encoded requests for one node, with their indexes in the whole list.
#[derive(Default)]
pub(super) struct BatchedCall {
    pub(super) places: Vec<usize>,
    pub(super) requests: Vec<Blob>,
    bytes: usize,
}

impl BatchedCall {
    pub(super) fn has_capacity(&self) -> bool {
        self.bytes < MAX_BATCHED_CALL_BYTES
    }

    pub(super) fn push(&mut self, place: usize, request: &RangeRequest) {
        let encoded = codec::encode(request);
        self.bytes += encoded.len();
        self.places.push(place);
        self.requests.push(encoded.into());
    }
}

impl Router {
    /// The leaseholder's reply to each request, where the first try gets one. Only for requests that may be repeated.
    pub(crate) async fn send_many(&self, requests: Vec<(Arc<Route>, Request)>) -> Vec<Option<Reply>> {
        let (count, mut replies) = (requests.len(), Vec::new());
        for wave in split_into_waves(requests) {
            let began = self.runtime().now();
            replies.extend(self.send_wave(wave).await);
            // An unresponsive node would delay every further wave just as long.
            if self.runtime().now() - began >= BATCH_CALL_TIMEOUT {
                break;
            }
        }
        replies.resize(count, None);
        replies
    }

    /// The other node that seems to lead a range.
    pub(crate) fn remote_leader(&self, route: &Route) -> Option<NodeId> {
        if self.is_local(route.descriptor.id) { None } else { self.choose_target_node(route, 0) }
    }

    /// Whether requests to these ranges take fewer calls by [`Router::send_many`].
    pub(crate) fn benefits_from_batching<'a>(&self, routes: impl Iterator<Item = &'a Route>) -> bool {
        let mut nodes = BTreeSet::new();
        routes.filter_map(|route| self.remote_leader(route)).any(|node| !nodes.insert(node))
            && self.version().has(Feature::LargeWrites)
    }

    async fn send_wave(&self, requests: Vec<(Arc<Route>, Request)>) -> Vec<Option<Reply>> {
        let mut replies = vec![None; requests.len()];
        let (mut here, mut away) = (Vec::new(), BTreeMap::<NodeId, Vec<BatchedCall>>::new());
        for (place, (route, request)) in requests.into_iter().enumerate() {
            let request = RangeRequest { range: route.descriptor.id, generation: route.descriptor.generation, request };
            if let Some(participant) = self.participants.get(request.range) {
                here.push(async move { (place, participant.handle(request).await) });
            } else if let Some(node) = self.choose_target_node(&route, 0) {
                let calls = away.entry(node).or_default();
                let mut call = calls.pop_if(|call| call.has_capacity()).unwrap_or_default();
                call.push(place, &request);
                calls.push(call);
            }
        }
        let mut calling = Vec::new();
        for (node, calls) in away {
            calling.extend(calls.into_iter().map(|call| self.call_many(node, call)));
        }
        let (away, here) = join(join_all(calling), self.with_batched_proposals(join_all(here))).await;
        for (place, reply) in away.into_iter().flatten().flatten().chain(here) {
            replies[place] = Some(reply).filter(Reply::is_leaseholder_answer);
        }
        replies
    }

    async fn call_many(&self, node: NodeId, call: BatchedCall) -> Option<Vec<(usize, Reply)>> {
        let message = Message { kind: kind::MSG_RANGE_REQUEST_BATCH, payload: codec::encode(&call.requests).into() };
        let answer = self.transport()?.call(PeerId(node.0), message, BATCH_CALL_TIMEOUT).await.ok()?;
        let replies: Vec<Reply> = codec::decode(&answer, MAX_PAYLOAD_BYTES).ok()?;
        Some(call.places.into_iter().zip(replies).collect())
    }
}
