//! The requests of one step of a commit, in one call for each node that leads several of their ranges.
//!
//! ```text
//!   r4 ─┐
//!   r7 ─┴─► node 2     one call; answered when both ranges have answered, or as soon as one refuses
//!   r5 ───► node 3     alone, as is every request that a shared call has not answered
//! ```
//! Each range still votes for itself, and each call is awaited by itself. So a range that waits for a lock holds back no refusal.

use super::many::BatchedCall;
use super::{Route, Router, SendOutcome, SendResult};
use crate::api::{RangeRequest, Reply, Request};
use crate::service::{MAX_PAYLOAD_BYTES, kind};
use futures::future::{BoxFuture, FutureExt, Shared};
use quorate_net::codec;
use quorate_storage::{Feature, NodeId};
use std::collections::BTreeMap;
use std::sync::Arc;

/// The replies of a call, which is made when the first of them is awaited. There are none if it fails.
type SharedCallReplies<'r> = Shared<BoxFuture<'r, Arc<[Reply]>>>;

/// The calls that requests share. Only for requests that may be repeated.
pub(crate) struct PerNodeCalls<'r> {
    router: &'r Router,
    /// By a request's place in the caller's list: its call, and its place in that.
    calls: BTreeMap<usize, (SharedCallReplies<'r>, usize)>,
}

impl Router {
    /// Prepares the calls for requests to these ranges. Each comes with its place, for which `make` builds the request.
    pub(crate) fn batch_calls_by_node<'a>(
        &self,
        routes: impl Iterator<Item = (usize, &'a Route)>,
        make: impl Fn(usize) -> Request,
    ) -> PerNodeCalls<'_> {
        let mut shared = PerNodeCalls { router: self, calls: BTreeMap::new() };
        if self.transport().is_none() || routes.size_hint().1 < Some(2) || !self.version().has(Feature::LargeWrites) {
            return shared;
        }
        let mut by_node = BTreeMap::<NodeId, Vec<_>>::new();
        for (place, route) in routes {
            if let Some(node) = self.remote_leader(route) {
                by_node.entry(node).or_default().push((place, route));
            }
        }
        for (node, routes) in by_node.into_iter().filter(|(_, routes)| routes.len() > 1) {
            let request = |(place, Route { descriptor, .. }): (usize, &Route)| {
                (place, RangeRequest { range: descriptor.id, generation: descriptor.generation, request: make(place) })
            };
            let mut requests = routes.into_iter().map(request);
            while let Some(first) = requests.next() {
                shared.add_call(node, first, &mut requests);
            }
        }
        shared
    }
}

impl PerNodeCalls<'_> {
    /// Adds a call with the `first` request, and as many `others` as fit.
    fn add_call(
        &mut self,
        node: NodeId,
        (place, first): (usize, RangeRequest),
        others: &mut impl Iterator<Item = (usize, RangeRequest)>,
    ) {
        let mut call = BatchedCall::default();
        call.push(place, &first);
        while call.has_capacity()
            && let Some((place, request)) = others.next()
        {
            call.push(place, &request);
        }
        let BatchedCall { places, requests, .. } = call;
        let router = self.router;
        let call = async move {
            let answer =
                router.call_leader(node, kind::MSG_RANGE_REQUEST_BATCH, codec::encode(&requests), &first).await.ok();
            answer
                .and_then(|answer| codec::decode::<Vec<Reply>>(&answer, MAX_PAYLOAD_BYTES).ok())
                .unwrap_or_default()
                .into()
        };
        let call: SharedCallReplies<'_> = call.boxed().shared();
        self.calls.extend(places.into_iter().enumerate().map(|(within, place)| (place, (call.clone(), within))));
    }

    /// The leaseholder's reply to the request at `place`, if a shared call brings one.
    pub(crate) async fn reply(&self, place: usize, route: &Route) -> Option<Reply> {
        let (call, within) = self.calls.get(&place)?;
        let reply = call.clone().await.get(*within)?.clone();
        if let Reply::NotLeader { leader, .. } = reply {
            route.on_not_leader(leader, self.router.runtime().now());
        }
        Some(reply).filter(Reply::is_leaseholder_answer)
    }

    /// Like [`Router::send`], for the request at `place`.
    pub(crate) async fn send(&self, place: usize, route: &Arc<Route>, make: impl Fn() -> Request) -> SendResult {
        let within = self.calls.get(&place).map(|(_, within)| *within);
        let calls = u32::from(within == Some(0));
        if let Some(reply) = self.reply(place, route).await {
            return SendResult { answer: SendOutcome::Reply(reply), in_doubt: false, calls };
        }
        if within.is_some() {
            // Another range's refusal may have cut the call short. The caller sees it first, and then drops this request.
            tokio::task::yield_now().await;
        }
        let alone = self.router.send(route, make).await;
        SendResult { in_doubt: alone.in_doubt || within.is_some(), calls: alone.calls + calls, ..alone }
    }
}
