//! The cluster as SQL sessions of this node see it.

use super::census::KnownRange;
use crate::error::{Error, Result, SqlState};
use crate::node::dispatch::{MSG_CANCEL_STATEMENT, MSG_DRAIN};
use crate::node::membership::records::{MemberLifecycle, NodeRecord};
use crate::node::membership::{self, hold, version};
use crate::node::placement::NodeState;
use crate::node::placement::preference;
use crate::node::start::storage::storage_error;
use crate::node::{NodeInner, audit, isolation, oracle_lease, passwords, settings};
use crate::session::{ClusterInfo, NodeStatus, RangeStatus, gives_out};
use async_trait::async_trait;
use quorate_exec::catalog::detached::{PreparedTransaction, detached_span, prepared_transactions};
use quorate_exec::cluster::{ClusterWarning, SettingStatus, SplitRequest, TrustPolicy, not_cluster_node_error};
use quorate_exec::cluster_version_error;
use quorate_exec::monitor::{Monitor, MonitorReplies, MonitorRequest};
use quorate_net::identity::ServerCertificate;
use quorate_sort::IndirectSort;

use quorate_storage::keys::MAX_KEY_BYTES;
use quorate_storage::{Feature, NodeId, RangeId, ReplicaRole, Span, codec};
use quorate_txn::api::Reply;
use quorate_txn::inspect::NodeTxnReport;

use std::collections::BTreeSet;
use std::sync::atomic::Ordering;
use std::time::Duration;

/// How long a node may take to acknowledge a request to cancel or to drain.
const FORWARDED_REQUEST_TIMEOUT: Duration = Duration::from_secs(2);

/// How long a node that removes itself waits for its clients; less than the grace that the asking session gets.
const SELF_REMOVAL_DRAIN_TIMEOUT: Duration = Duration::from_secs(8);

/// How often and at what interval the census is repeated while it lacks a range; together longer than an election.
const MAX_CENSUS_RETRIES: usize = 20;
const CENSUS_RETRY_PAUSE: Duration = Duration::from_millis(200);

#[async_trait]
impl ClusterInfo for NodeInner {
    fn node_id(&self) -> u64 {
        self.id.0
    }

    fn presets(&self) -> Vec<(&'static str, String)> {
        let directory = self.running.client.scratch().and_then(|scratch| {
            let scratch = std::path::absolute(scratch.directory()).ok()?;
            Some(scratch.parent()?.display().to_string())
        });
        let mut presets = Vec::from_iter(self.cluster_name.clone().map(|name| ("cluster_name", name)));
        match directory {
            Some(directory) => {
                let cache = quorate_exec::settings::SettingUnit::Blocks.show((self.budget.cache / 8_192) as f64);
                presets.extend([("data_directory", directory), ("shared_buffers", cache)]);
            }
            None => presets.push(("fsync", "off".to_owned())),
        }
        presets
    }

    async fn nodes(&self) -> Result<Vec<NodeStatus>> {
        let mut records: Vec<_> = membership::members(self.refresh_membership().await?.admitted).collect();
        if records.is_empty() {
            // A lone node without a network has no record.
            records.push(NodeRecord { id: self.id, node_addresses: Vec::new(), sql_address: None, joined_at: 0 });
        }
        let mut releases = self.membership.releases().await?;
        releases.insert(self.id, version::own_release_record(self.running.store.version()));
        let census = self.take_range_census().await?;
        let states = self.member_states();
        Ok(records
            .into_iter()
            .map(|record| {
                let release = releases.remove(&record.id).unwrap_or_else(version::unannounced_release_record);
                NodeStatus {
                    id: record.id.0,
                    address: Vec::from_iter(record.socket_addresses().iter().map(ToString::to_string)).join(","),
                    sql_address: record.sql_address,
                    live: census.answering.contains(&record.id),
                    standing: match states.get(&record.id) {
                        _ if self.gate.has_reported_data_loss(record.id) => "forgotten",
                        _ if record.id == self.id && self.gate.forgotten.is_some() => "forgotten",
                        Some(NodeState::Dead) => "dead",
                        Some(NodeState::Leaving) => "leaving",
                        _ if census.draining.contains(&record.id) => "draining",
                        _ => "member",
                    },
                    replicas: census.ranges_on(record.id).count() as u64,
                    leases: census.ranges_on(record.id).filter(|range| range.leader == Some(record.id)).count() as u64,
                    bytes: census.ranges_on(record.id).filter_map(|range| range.bytes).sum(),
                    locality: self.members.locality(record.id).to_string(),
                    version: release.release,
                    max_cluster_version: release.known,
                }
            })
            .collect())
    }

    async fn ranges(&self, span: &Span) -> Result<Vec<RangeStatus>> {
        let mut census = self.take_range_census().await?;
        for _ in 0..MAX_CENSUS_RETRIES {
            if !census.uncovered_spans().iter().any(|gap| gap.overlaps(span)) {
                break;
            }
            self.runtime.sleep(CENSUS_RETRY_PAUSE).await;
            census = self.take_range_census().await?;
        }
        let unknown =
            |span| RangeStatus { id: 0, span, leaseholder: None, voters: vec![], learners: vec![], bytes: None };
        let mut ranges = Vec::from_iter(census.uncovered_spans().into_iter().map(unknown));
        ranges.extend(census.ranges.into_iter().map(range_status));
        ranges.retain(|range| range.span.overlaps(span));
        ranges.indirect_sort_by(|a, b| a.span.cmp(&b.span));
        Ok(ranges)
    }

    async fn lagging_voters(&self, ranges: &[RangeStatus]) -> Vec<(u64, u64)> {
        let leaders: BTreeSet<NodeId> = ranges.iter().filter_map(|range| range.leaseholder).map(NodeId).collect();
        let mut lagging = BTreeSet::from_iter(self.collect_lagging_voters(Vec::from_iter(leaders)).await);
        // A damaged voter may be unable to lead, or to bring a healthy one up to date.
        let connected = self.connected_intact_nodes();
        let mut in_need =
            BTreeSet::from_iter(ranges.iter().filter(|it| it.leaseholder.is_none()).map(|it| RangeId(it.id)));
        in_need.extend(lagging.iter().filter(|(_, node)| connected.contains(node)).map(|(range, _)| *range));
        for (node, damaged) in self.survey_damage().await.unwrap_or_default() {
            lagging.extend(
                damaged.into_iter().filter(|(range, _)| in_need.contains(range)).map(|(range, _)| (range, node)),
            );
        }
        lagging.into_iter().map(|(range, node)| (range.0, node.0)).collect()
    }

    async fn copies(&self, ranges: &[RangeStatus]) -> Vec<(u64, u64)> {
        if ranges.iter().all(|range| range.learners.is_empty()) {
            return Vec::new();
        }
        let answers = futures::future::join_all(
            self.connected_intact_nodes().into_iter().map(|node| self.request_copy_learners(node)),
        )
        .await;
        answers.into_iter().flatten().flatten().map(|(range, node)| (range.0, node.0)).collect()
    }

    fn failure(&self) -> Option<Error> {
        self.running.store.failure().map(storage_error).or_else(|| self.running.tasks.check_runtime().err())
    }

    async fn set_boundary(&self, boundary: SplitRequest) -> Result<()> {
        match boundary {
            SplitRequest::Pin(key) => self.split(key, self.running.store.version().has(Feature::Merges)).await,
            SplitRequest::Unpin(span) => self.unpin_boundaries(span).await,
        }
    }

    async fn create_join_token(&self) -> Result<String> {
        let token = self.membership.create_token(self.announced_addresses()).await?;
        Ok(token.to_string())
    }

    async fn join_tokens(&self) -> Result<Vec<(String, String, u64)>> {
        let tokens = self.membership.tokens().await?;
        Ok(tokens.into_iter().map(|token| (token.id, token.state, token.expires_at)).collect())
    }

    async fn prepared(&self) -> Result<Vec<PreparedTransaction>> {
        prepared_transactions(&self.running.client.all_detached(&detached_span()).await?)
    }

    async fn inspect(&self) -> Result<Vec<(u64, NodeTxnReport)>> {
        let shown = self.running.client.inspect().await;
        Ok(shown.into_iter().map(|(node, shown)| (node.0, shown)).collect())
    }

    fn monitor(&self) -> Option<std::sync::Arc<Monitor>> {
        Some(self.monitor.clone())
    }

    async fn ask(&self, question: &MonitorRequest) -> MonitorReplies {
        self.query_all_nodes(question).await
    }

    async fn cancel(&self, process_id: i32, secret: i32) {
        let Some(transport) = &self.running.transport else { return };
        for (peer, _) in transport.reachable().into_iter().filter(|(peer, _)| gives_out(peer.0, process_id)) {
            self.call(
                NodeId(peer.0),
                MSG_CANCEL_STATEMENT,
                codec::encode(&(process_id, secret)),
                FORWARDED_REQUEST_TIMEOUT,
            )
            .await;
        }
    }

    fn has_authority(&self) -> bool {
        self.running.transport.is_some()
    }

    async fn authority(&self) -> Result<String> {
        let cluster = self.membership.cluster_record().await?;
        cluster.map(|cluster| cluster.ca_certificate_pem).ok_or_else(not_cluster_node_error)
    }

    async fn server_certificate(&self, names: &[String]) -> Result<ServerCertificate> {
        self.membership.issue_server_certificate(self.id, names).await
    }

    async fn requires_password(&self) -> Result<bool> {
        self.password_setting().await
    }

    async fn default_isolation(&self) -> Result<Option<&'static str>> {
        self.isolation_for_new_sessions().await
    }

    fn audit_settings(&self) -> Vec<(&'static str, &'static str)> {
        self.changed_audit_settings()
    }

    fn session_defaults_version(&self) -> u64 {
        self.session_defaults_version.load(Ordering::Acquire)
    }

    fn note_listener(&self, trust: TrustPolicy) {
        self.record_listener_trust(trust);
    }

    async fn warnings(&self) -> Result<Vec<ClusterWarning>> {
        Ok(self.find_warnings().await)
    }

    async fn shared_secret(&self) -> Result<[u8; 32]> {
        self.membership.secret().await
    }

    async fn decommission(&self, node: u64, leaves: bool) -> Result<()> {
        let standing = if leaves { MemberLifecycle::Leaves } else { MemberLifecycle::Stays };
        self.refresh_membership().await?;
        let dead = self
            .member_states()
            .into_iter()
            .filter(|(_, state)| *state == NodeState::Dead)
            .map(|(node, _)| node)
            .collect();
        self.membership
            .set_member_lifecycle(NodeId(node), standing, &dead, self.settings().replication_factor())
            .await?;
        self.monitor
            .history
            .record_event("node", format!("node {node} {}", if leaves { "is decommissioned" } else { "stays" }));
        Ok(())
    }

    async fn drain(&self, node: u64) -> Result<()> {
        self.require_feature(Feature::Planner, "draining a node")?;
        let (id, census) = (NodeId(node), self.take_range_census().await?);
        if !census.answering.contains(&id) {
            let message = format!("node {node} is down, or no member");
            return Err(Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message)
                .with_hint("SHOW NODES lists the members."));
        }
        if let Some(range) = census.range_losing_quorum_without(id) {
            let message = format!("node {node} cannot be drained: {range} has no majority without it");
            return Err(Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message)
                .with_hint("Start the nodes that are down, or let more join. SIGTERM stops it regardless."));
        }
        self.monitor.history.record_event("node", format!("node {node} is asked to drain"));
        if id == self.id {
            self.draining.cancel();
            return Ok(());
        }
        let answer = self.call(id, MSG_DRAIN, Vec::new(), FORWARDED_REQUEST_TIMEOUT).await;
        answer.filter(|answer| !answer.is_empty()).map(drop).ok_or_else(|| {
            let message = format!("node {node} did not answer the request to drain");
            Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message)
                .with_hint("It may drain nevertheless: see SHOW NODES.")
        })
    }

    async fn cluster_settings(&self) -> Result<Vec<SettingStatus>> {
        self.refresh_membership().await?;
        let password = self.password_status().await?;
        Ok(self
            .settings()
            .setting_statuses()
            .into_iter()
            .chain(self.extra_setting_statuses())
            .chain([self.isolation_setting_status(), self.preferred_locality_status(), password])
            .chain(self.audit_setting_statuses())
            .chain([self.oracle_lease_status()])
            .collect())
    }

    async fn set_cluster_setting(&self, name: &str, text: &str) -> Result<()> {
        if name == hold::VERSION_SETTING_NAME {
            return self.finalize_cluster_version(text).await;
        }
        if name == preference::SETTING_NAME {
            return self.set_preferred_locality(text).await;
        }
        let value = match name {
            passwords::SETTING_NAME => passwords::parse(text)?,
            isolation::SETTING_NAME => isolation::parse(text)?,
            oracle_lease::SETTING_NAME => oracle_lease::parse(text)?,
            _ if let Some(setting) = audit::find_setting(name) => setting.parse(text)?,
            _ => settings::parse(name, text)?,
        };
        let is_alone = self.running.transport.is_none();
        if !is_alone {
            self.require_feature(Feature::Planner, "changing a cluster setting")?;
        }
        if name == isolation::SETTING_NAME && !is_alone {
            self.require_feature(Feature::DefaultIsolation, name)?;
        }
        if audit::find_setting(name).is_some() && value.is_some() {
            self.check_can_audit(name)?;
        }
        if name == oracle_lease::SETTING_NAME && value.is_some() {
            self.check_can_lease_oracle()?;
        }
        if name == passwords::SETTING_NAME && value.is_some() {
            self.check_can_require_passwords().await?;
        }
        let change = |mut values: settings::ClusterSettingValues| {
            values.remove(name);
            values.extend(value.map(|value| (name.to_owned(), value)));
            values
        };
        let stored = self.membership.change_settings(change).await?;
        self.adopt_settings(&stored);
        self.adopt_session_defaults(&stored);
        // A node with a network keeps its copy up to date by itself.
        if let Some(place) = self.running.place.lock().as_ref().filter(|_| is_alone) {
            place.set_settings(&change(place.settings()?))?;
        }
        self.monitor.history.record_event("setting", format!("{name} is set to {text}"));
        Ok(())
    }

    async fn check_replicas(&self, span: &Span) -> Result<Vec<quorate_exec::cluster::CheckFinding>> {
        self.compare_replicas(span).await
    }

    fn outage(&self) -> Option<String> {
        self.find_outage().map(|outage| outage.to_string())
    }

    async fn remove_node(&self, node: u64) -> Result<()> {
        let refused = |state, message: String| Error::new(state, message);
        let (node, census) = (NodeId(node), self.take_range_census().await?);
        let count = census.ranges_on(node).count();
        if census.answering.contains(&node) && count > 0 {
            let message = format!("node {} runs, and has {count} replicas", node.0);
            let hint = format!("Let it leave first: quorate cluster decommission {} --wait.", node.0);
            return Err(refused(SqlState::OBJECT_IN_USE, message).with_hint(hint));
        }
        if let Some(range) = census.range_losing_quorum_without(node) {
            let message = format!("node {} cannot be removed: {range} has no majority without it", node.0);
            return Err(refused(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message)
                .with_hint("Start it, or the other nodes that are down."));
        }
        if node == self.id {
            self.end_other_transactions().await;
        }
        self.membership
            .set_member_lifecycle(
                node,
                MemberLifecycle::Removed,
                &BTreeSet::new(),
                self.settings().replication_factor(),
            )
            .await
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

fn range_status(KnownRange { descriptor: range, leader, bytes }: KnownRange) -> RangeStatus {
    let with = |learner: bool| {
        let mut nodes: Vec<u64> = range
            .replicas
            .iter()
            // An incoming voter does not yet make up for a voter that is lost.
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
        bytes,
    }
}

impl NodeInner {
    /// Makes `key` the first key of a range, if it is not. With `pins`, no merge may undo that.
    pub(in crate::node) async fn split(&self, key: Vec<u8>, pins: bool) -> Result<()> {
        let (size, limit) = (key.len(), MAX_KEY_BYTES);
        if size > limit {
            return Err(quorate_txn::Error::TooLarge { what: "a key", size, limit }.into());
        }
        let route = self.router.locate(&key).await?;
        let is_new = route.descriptor.span.start != key;
        if !is_new && !pins {
            return Ok(());
        }
        let (reply, right) = self.router.split(&key, pins).await?;
        match reply {
            Reply::Ok if !is_new => Ok(()),
            Reply::Ok => {
                self.monitor.history.record_event("split", format!("split {right} off {}", route.descriptor.id));
                Ok(())
            }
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

    /// Drains this node before it removes itself: other nodes will refuse the commits of its clients.
    async fn end_other_transactions(&self) {
        self.draining.cancel();
        let ended = async {
            while self.running.client.open_transactions() > 1 {
                self.runtime.sleep(SELF_REMOVAL_DRAIN_TIMEOUT / 100).await;
            }
        };
        self.runtime.timeout(SELF_REMOVAL_DRAIN_TIMEOUT, ended).await;
    }

    /// Refuses an operation that nodes of older releases would ignore.
    pub(in crate::node) fn require_feature(&self, feature: Feature, what: &str) -> Result<()> {
        if self.running.transport.is_none() {
            return Err(not_cluster_node_error());
        }
        if self.running.store.version().has(feature) {
            return Ok(());
        }
        let message = format!("{what} needs cluster version {}", feature.min_version());
        Err(cluster_version_error(message))
    }
}
