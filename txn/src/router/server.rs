//! The receiving side: serves the calls of other nodes' routers, oracle clients and directory clients.

use super::directory::DirectoryService;
use crate::api::{Blob, RangeRequest, Reply};
use crate::broadcast::BroadcastReceiver;
use crate::deadlock::DeadlockDetector;
use crate::inspect::{CommitCounters, NodeTxnReport, OpenTransactions};
use crate::oracle::{MarkService, OracleService, PastService, TermWitness};
use crate::participant::Participants;
use crate::service::{MAX_PAYLOAD_BYTES, kind, serve_encoded};
use bytes::Bytes;
use futures::stream::FuturesUnordered;
use futures::{FutureExt as _, StreamExt as _};
use quorate_net::codec;
use quorate_storage::{NodeId, Role, StoreHandle};
use std::sync::Arc;

/// Answers calls of other nodes.
#[derive(Clone, Debug)]
pub struct RpcServer {
    pub(crate) node: NodeId,
    pub(crate) store: StoreHandle,
    pub(crate) participants: Arc<Participants>,
    pub(crate) oracle: Arc<OracleService>,
    pub(crate) directory: Arc<DirectoryService>,
    pub(crate) detector: Arc<DeadlockDetector>,
    pub(crate) commits: Arc<CommitCounters>,
    pub(crate) open: Arc<OpenTransactions>,
    pub(crate) bulletin: Arc<BroadcastReceiver>,
}

impl RpcServer {
    /// The encoded answer to a call; `None` if its kind is not one of [`kind`], or its payload cannot be read.
    #[crate::boxed]
    pub async fn serve(&self, kind: u16, payload: &[u8]) -> Option<Bytes> {
        match kind {
            kind::MSG_RANGE_REQUEST => {
                let request: RangeRequest = codec::decode(payload, MAX_PAYLOAD_BYTES).ok()?;
                Some(Bytes::from(codec::encode(&self.handle(request).await)))
            }
            kind::MSG_RANGE_REQUEST_BATCH => {
                let encoded: Vec<Blob> = codec::decode(payload, MAX_PAYLOAD_BYTES).ok()?;
                let decode = |bytes: &Blob| codec::decode(bytes, MAX_PAYLOAD_BYTES).ok();
                let handling = self.handle_many(encoded.iter().map(decode).collect::<Option<_>>()?);
                Some(Bytes::from(codec::encode(&self.participants.with_batched_proposals(handling).await)))
            }
            kind::MSG_PIGGYBACKED_READ => {
                let visited =
                    Box::pin(self.handle_piggybacked_read(codec::decode(payload, MAX_PAYLOAD_BYTES).ok()?)).await?;
                Some(Bytes::from(codec::encode(&visited)))
            }
            kind::MSG_ORACLE => serve_encoded(&*self.oracle, payload).await,
            kind::MSG_TIME_MARKS => serve_encoded(&MarkService(OracleService::clone(&self.oracle)), payload).await,
            kind::MSG_PAST_STATE => serve_encoded(&PastService(OracleService::clone(&self.oracle)), payload).await,
            kind::MSG_DIRECTORY => serve_encoded(&*self.directory, payload).await,
            kind::MSG_LOCK_WAIT_REPORT => serve_encoded(&*self.detector, payload).await,
            kind::MSG_GATEWAY_HEARTBEAT => {
                self.participants.record_heartbeat(codec::decode(payload, MAX_PAYLOAD_BYTES).ok()?);
                Some(Bytes::new())
            }
            kind::MSG_CONFIRM_TERM => {
                let witness: TermWitness = codec::decode(payload, MAX_PAYLOAD_BYTES).ok()?;
                Some(Bytes::from(codec::encode(&witness.confirms(self.node, &self.store))))
            }
            kind::MSG_BROADCAST => {
                Some(Bytes::from(codec::encode(&self.bulletin.read(&codec::decode(payload, MAX_PAYLOAD_BYTES).ok()?))))
            }
            kind::MSG_FLUSH_REPLICA => {
                let (range, generation) = codec::decode(payload, MAX_PAYLOAD_BYTES).ok()?;
                Some(Bytes::from(codec::encode(&self.participants.flush(range, generation).await)))
            }
            kind::MSG_LIST_JOBS => Some(Bytes::from(codec::encode(&self.open.jobs()))),
            kind::MSG_INSPECT => Some(Bytes::from(codec::encode(&self.inspect()))),
            _ => None,
        }
    }

    /// This node's report to operators.
    pub fn inspect(&self) -> NodeTxnReport {
        NodeTxnReport { commits: self.commits.list(), sessions: self.open.list(), ..self.participants.inspect() }
    }

    /// Handles the requests of one commit. A refusal ends its attempt, so it does not wait for ranges that wait for a rival.
    async fn handle_many(&self, requests: Vec<RangeRequest>) -> Vec<Reply> {
        let mut replies = vec![Reply::NotReady; requests.len()];
        let handle = |(place, request)| async move { (place, self.handle(request).await) };
        let mut handling: FuturesUnordered<_> = requests.into_iter().enumerate().map(handle).collect();
        while let Some((place, reply)) = handling.next().await {
            replies[place] = reply;
            if is_refusal(&replies[place]) {
                // The other votes begin all the same, since they keep readers from pushing the next attempt too.
                while let Some(Some((place, reply))) = handling.next().now_or_never() {
                    replies[place] = reply;
                }
                break;
            }
        }
        replies
    }

    pub(super) async fn handle(&self, request: RangeRequest) -> Reply {
        self.participants.count_remote_request();
        if let Some(participant) = self.participants.get(request.range) {
            if request.request.may_be_long_read() {
                return Box::pin(participant.handle_on_statement_thread(request)).await;
            }
            return participant.handle(request).await;
        }
        self.store.trigger_election(request.range);
        match self.store.view(request.range).map(|view| view.role) {
            Some(Role::Leader | Role::Candidate) => Reply::NotReady,
            Some(Role::Follower(leader)) => Reply::NotLeader { leader, maybe_applied: false },
            None => Reply::NotLeader { leader: None, maybe_applied: false },
        }
    }
}

/// Whether a reply to a vote, a refresh or a question for locks ends the attempt.
fn is_refusal(reply: &Reply) -> bool {
    matches!(
        reply,
        Reply::Aborted
            | Reply::LocksLost
            | Reply::NeedHigherId { .. }
            | Reply::ReadInvalid { .. }
            | Reply::WriteConflict { .. }
            | Reply::TooOld { .. }
    )
}
