//! The cluster as SQL sessions of this node see it.

use super::Inner;
use super::dispatch::CANCEL;
use super::records::{NodeRecord, Standing};
use super::storage::storage_error;
use super::version;
use crate::error::{Error, Result, SqlState};
use crate::session::{ClusterInfo, NodeStatus, RangeStatus, gives_out};
use crate::sql::catalog::detached::{PreparedTransaction, detached_span, prepared};
use crate::sql::exec::cluster::no_authority;
use async_trait::async_trait;
use quorate_net::identity::ServerCertificate;
use quorate_net::{Message, PeerId};
use quorate_storage::keys::MAX_KEY_BYTES;
use quorate_storage::{NodeId, RangeDescriptor, ReplicaRole, Role, Span, codec};
use quorate_txn::api::{Reply, Request};
use quorate_txn::inspect::Inspection;
use quorate_txn::router::{DirectoryReply, DirectoryRequest};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// How long a node may take to answer that it has a cancel request.
const PASSING_ON: Duration = Duration::from_secs(2);

#[async_trait]
impl ClusterInfo for Inner {
    fn node_id(&self) -> u64 {
        self.id.0
    }

    async fn nodes(&self) -> Result<Vec<NodeStatus>> {
        let mut records = self.membership.nodes().await?;
        if records.is_empty() {
            // A node alone, without a network, is not written down anywhere.
            records.push(NodeRecord { id: self.id, node_addresses: Vec::new(), sql_address: None, joined_at: 0 });
        }
        let mut releases = self.membership.releases().await?;
        releases.insert(self.id, version::release(self.running.store.version()));
        let ranges = self.known_ranges().await?;
        let live = self.live_nodes();
        let roll = self.members.call(&live, self.runtime.now());
        let count = |of: &dyn Fn(&RangeDescriptor, Option<NodeId>) -> bool| {
            ranges.iter().filter(|(range, leader)| of(range, *leader)).count() as u64
        };
        Ok(records
            .into_iter()
            .map(|record| {
                let release = releases.remove(&record.id).unwrap_or_else(version::unannounced);
                NodeStatus {
                    id: record.id.0,
                    address: record.node_addresses.join(","),
                    sql_address: record.sql_address,
                    live: live.contains(&record.id),
                    standing: match () {
                        () if roll.dead.contains(&record.id) => "dead",
                        () if roll.lost.contains(&record.id) => "leaving",
                        () => "member",
                    },
                    replicas: count(&|range, _| range.replica_on(record.id).is_some()),
                    leases: count(&|_, leader| leader == Some(record.id)),
                    version: release.release,
                    max_cluster_version: release.known,
                }
            })
            .collect())
    }

    async fn ranges(&self, span: &Span) -> Result<Vec<RangeStatus>> {
        let known = self.known_ranges().await?;
        Ok(known.into_iter().filter(|(range, _)| range.span.overlaps(span)).map(status).collect())
    }

    fn failure(&self) -> Option<Error> {
        self.running.store.failure().map(storage_error)
    }

    async fn split_at(&self, key: Vec<u8>) -> Result<()> {
        let (size, limit) = (key.len(), MAX_KEY_BYTES);
        if size > limit {
            return Err(quorate_txn::Error::TooLarge { what: "a key", size, limit }.into());
        }
        let route = self.router.locate(&key).await?;
        if route.descriptor.span.start == key {
            return Ok(());
        }
        let right = self.router.new_range_id().await?;
        match self.router.send_to_key(&key, || Request::Split { key: key.clone(), right }).await? {
            Reply::Ok => Ok(()),
            Reply::LockNotAvailable { .. } => Err(Error::new(
                SqlState::OBJECT_IN_USE,
                "a transaction that has not ended has written on both sides of the split",
            )
            .with_hint("Try again when it has: see quorate.in_doubt, and pg_prepared_xacts for one to finish.")),
            other => {
                let message = format!("the range was not split: {other:?}");
                Err(Error::new(SqlState::RANGE_UNAVAILABLE, message)
                    .with_hint("Look at SHOW RANGES and SHOW NODES, and try again."))
            }
        }
    }

    async fn create_join_token(&self) -> Result<String> {
        let token = self.membership.create_token(self.advertised.clone()).await?;
        Ok(token.to_string())
    }

    async fn join_tokens(&self) -> Result<Vec<(String, String, u64)>> {
        let tokens = self.membership.tokens().await?;
        Ok(tokens.into_iter().map(|token| (token.id, token.state, token.expires_at)).collect())
    }

    async fn prepared(&self) -> Result<Vec<PreparedTransaction>> {
        prepared(&self.running.client.all_detached(&detached_span()).await?)
    }

    async fn inspect(&self) -> Result<Vec<(u64, Inspection)>> {
        let shown = self.running.client.inspect().await;
        Ok(shown.into_iter().map(|(node, shown)| (node.0, shown)).collect())
    }

    async fn cancel(&self, process_id: i32, secret: i32) {
        let Some(transport) = &self.running.transport else { return };
        let peers = transport.reachable().into_iter().map(|(peer, _)| peer);
        for peer in peers.filter(|peer| gives_out(peer.0, process_id)) {
            let request = Message { kind: CANCEL, payload: codec::encode(&(process_id, secret)).into() };
            if let Err(error) = transport.call(peer, request, PASSING_ON).await {
                tracing::debug!(%peer, %error, "a cancel request was not passed on");
            }
        }
    }

    fn has_authority(&self) -> bool {
        self.running.transport.is_some()
    }

    async fn authority(&self) -> Result<String> {
        let cluster = self.membership.cluster().await?;
        cluster.map(|cluster| cluster.ca_certificate_pem).ok_or_else(no_authority)
    }

    async fn server_certificate(&self, names: &[String]) -> Result<ServerCertificate> {
        self.membership.certify(self.id, names).await
    }

    async fn shared_secret(&self) -> Result<[u8; 32]> {
        self.membership.secret().await
    }

    async fn decommission(&self, node: u64, leaves: bool) -> Result<()> {
        let standing = if leaves { Standing::Leaves } else { Standing::Stays };
        let dead = self.members.call(&self.live_nodes(), self.runtime.now()).dead;
        self.membership.set_standing(NodeId(node), standing, &dead).await
    }

    async fn remove_node(&self, node: u64) -> Result<()> {
        let refused = |state, message: String| Error::new(state, message);
        if node == self.id.0 {
            let message = format!("node {node} cannot remove itself");
            return Err(refused(SqlState::OBJECT_IN_USE, message).with_hint("Ask another node."));
        }
        let (node, live) = (NodeId(node), self.live_nodes());
        let ranges = self.known_ranges().await?;
        let held: Vec<_> =
            ranges.iter().map(|(range, _)| range).filter(|range| range.replica_on(node).is_some()).collect();
        if live.contains(&node) && !held.is_empty() {
            let message = format!("node {} runs, and has {} replicas", node.0, held.len());
            let hint = format!("Let it leave first: quorate cluster decommission {} --wait.", node.0);
            return Err(refused(SqlState::OBJECT_IN_USE, message).with_hint(hint));
        }
        let stands = |range: &RangeDescriptor| {
            let voters = || range.replicas.iter().filter(|replica| replica.role != ReplicaRole::Learner);
            voters().filter(|voter| voter.node != node && live.contains(&voter.node)).count() * 2 > voters().count()
        };
        if let Some(range) = held.iter().find(|range| !stands(range)) {
            let message = format!("node {} cannot be removed: {} has no majority without it", node.0, range.id);
            return Err(refused(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message)
                .with_hint("Start it, or the other nodes that are down."));
        }
        self.membership.set_standing(node, Standing::Removed, &BTreeSet::new()).await
    }

    async fn revoke_join_token(&self, id: &str) -> Result<bool> {
        let bytes: Option<Vec<u8>> = (0..id.len())
            .step_by(2)
            .map(|at| id.get(at..at + 2).and_then(|pair| u8::from_str_radix(pair, 16).ok()))
            .collect();
        match bytes {
            Some(bytes) => self.membership.revoke_token(&bytes).await,
            None => Ok(false),
        }
    }
}

fn status((range, leader): (RangeDescriptor, Option<NodeId>)) -> RangeStatus {
    let with = |learner: bool| {
        let mut nodes: Vec<u64> = range
            .replicas
            .iter()
            // Who is on its way in does not yet make up for a voter that is lost.
            .filter(|replica| matches!(replica.role, ReplicaRole::Learner | ReplicaRole::Incoming) == learner)
            .map(|replica| replica.node.0)
            .collect();
        nodes.sort_unstable();
        nodes
    };
    RangeStatus {
        id: range.id.0,
        leaseholder: leader.map(|node| node.0),
        voters: with(false),
        learners: with(true),
        span: range.span,
    }
}

impl Inner {
    /// Members that answer now, this node among them.
    pub(crate) fn live_nodes(&self) -> BTreeSet<NodeId> {
        let peers = self.running.transport.as_ref().map(|transport| transport.reachable()).unwrap_or_default();
        let live = peers.into_iter().filter(|(_, connected)| *connected).map(|(PeerId(id), _)| NodeId(id));
        live.chain([self.id]).collect()
    }

    /// Every range of the cluster by key, with its leader if one is known.
    pub(crate) async fn known_ranges(&self) -> Result<Vec<(RangeDescriptor, Option<NodeId>)>> {
        let mut known: BTreeMap<_, _> = BTreeMap::new();
        let mut from = Vec::new();
        loop {
            let reply = self.router.ask_directory(&DirectoryRequest::List(from.clone())).await?;
            let DirectoryReply::Found(found) = reply else { break };
            let Some(last) = found.last() else { break };
            from.clone_from(&last.span.end);
            known.extend(found.into_iter().map(|range| (range.span.start.clone(), (range, None))));
        }
        for view in self.running.store.all_views() {
            let leader = match view.role {
                Role::Leader => Some(self.id),
                Role::Candidate => None,
                Role::Follower(leader) => leader,
            };
            known.insert(view.descriptor.span.start.clone(), ((*view.descriptor).clone(), leader));
        }
        if known.values().any(|(_, leader)| leader.is_none()) {
            // Of ranges without a replica here, their leaders tell.
            for (node, shown) in self.running.client.inspect().await {
                for (_, leader) in known.values_mut().filter(|(range, _)| shown.leads.contains(&range.id)) {
                    leader.get_or_insert(node);
                }
            }
        }
        Ok(known.into_values().collect())
    }
}
