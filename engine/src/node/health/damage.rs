//! A node's part in finding and repairing damage: it paces the scrub, and reports what the engine has found.
//!
//! ```text
//!   node with damaged replicas ──DAMAGED, every second───► all nodes
//!   planner that has heard it  ──MonitorRequest::Scrubs──► all nodes, in every round: which replicas are damaged
//! ```
//! So a healthy cluster sends nothing, and the planner considers a replica intact only if its node has just said so.
//! `node/placement/replicas.rs` replaces the replicas; `store/integrity/damage.rs` of the storage crate says what they do until
//! then. A damaged table of the keyspace Local concerns all replicas, so the node rejoins
//! (`node/membership/rejoin.rs`).

use crate::node::NodeInner;
use crate::node::dispatch::MSG_DAMAGE_REPORT;
use crate::node::upkeep::release_node_and_sleep;
use futures::future::join_all;
use parking_lot::Mutex;
use quorate_exec::monitor::{MonitorReplies, MonitorRequest, ScrubStatus};
use quorate_net::runtime::Instant;
use quorate_storage::engine::TableDamage;
use quorate_storage::{Error, Feature, Keyspace, NodeId, RangeId, ReplicaId, codec};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;
use tokio::sync::Notify;

/// The time from the beginning of one scrub to that of the next.
const SCRUB_INTERVAL: Duration = Duration::from_secs(7 * 86_400);
/// How often a node checks whether a scrub is due. The first check comes after this time, so short-lived programs do
/// none.
const SCRUB_DUE_CHECK_INTERVAL: Duration = Duration::from_secs(600);
/// The pace of a scrub that was not requested.
const SCRUB_BYTES_PER_SECOND: u64 = 8_000_000;
/// How often a node checks for new damage, and reports the damage that it has.
const REPORT_INTERVAL: Duration = Duration::from_secs(1);
/// For how long after a report the planner asks all nodes.
const DAMAGE_REPORT_TTL: Duration = Duration::from_secs(5);

/// The state of a node's scrub, and of its reports.
#[derive(Default)]
pub(in crate::node) struct Scrubber {
    /// Whether an operator waits for the scrub.
    is_requested: AtomicBool,
    wake: Arc<Notify>,
    /// The number of damaged tables found since the node started.
    pub(in crate::node) found: AtomicU64,
    /// When each node last reported damaged replicas. Held for a copy.
    heard: Mutex<BTreeMap<NodeId, Instant>>,
}

/// Scrubs once a week and on request, until the node ends.
pub(in crate::node) async fn scrub(node: Weak<NodeInner>) {
    while let Some(inner) = node.upgrade() {
        let (runtime, wake) = (inner.runtime.clone(), inner.scrubber.wake.clone());
        drop(inner);
        runtime.timeout(SCRUB_DUE_CHECK_INTERVAL, wake.notified()).await;
        let Some(inner) = node.upgrade() else { return };
        let progress = inner.engine.scrub_progress();
        let age = Duration::from_micros(runtime.wall_clock_micros().abs_diff(progress.began));
        if progress.left_bytes == 0 && age >= SCRUB_INTERVAL {
            inner.begin_scrub().await;
        }
        drop(inner);
        while let Some(inner) = node.upgrade() {
            let Some(pause) = inner.scrub_step().await else { break };
            release_node_and_sleep(inner, pause).await;
        }
    }
}

/// Tells operators of damage when it is found and when it is gone, and other nodes as long as it lasts.
pub(in crate::node) async fn run_damage_reporter(node: Weak<NodeInner>) {
    let mut known = BTreeSet::new();
    while let Some(inner) = node.upgrade() {
        let damage = inner.engine.damage();
        inner.log_damage_events(&damage, &mut known);
        if let Some(table) = damage.iter().find(|table| table.keyspace == Keyspace::Local)
            && Box::pin(inner.is_dispensable()).await
        {
            let reason = format!("{}, which holds the state of its replicas, is damaged", file_name(table.table));
            inner.running.store.fail(Error::Forgotten(reason));
            return;
        }
        let store = &inner.running.store;
        if !store.damaged_replicas().is_empty() && store.version().has(Feature::Repair) {
            inner.record_damage_report(inner.id);
            let others = inner.connected_nodes().into_iter().filter(|other| *other != inner.id);
            join_all(others.map(|other| inner.call(other, MSG_DAMAGE_REPORT, Vec::new(), REPORT_INTERVAL))).await;
        }
        release_node_and_sleep(inner, REPORT_INTERVAL).await;
    }
}

fn file_name(table: u64) -> String {
    format!("state/{table}.table")
}

impl NodeInner {
    /// Begins a scrub at once, at the speed of the disk.
    pub(super) async fn request_scrub(&self) {
        self.begin_scrub().await;
        self.scrubber.is_requested.store(true, Ordering::Relaxed);
        self.scrubber.wake.notify_one();
    }

    async fn begin_scrub(&self) {
        let (engine, now) = (self.engine.clone(), self.runtime.wall_clock_micros());
        self.runtime.run_blocking(move || engine.begin_scrub(now)).await;
        if self.engine.scrub_progress().left_bytes > 0 {
            self.monitor.history.record_event("scrub", "a scrub has begun".to_owned());
        }
    }

    /// Runs one step. Returns the pause before the next, unless the scrub has ended or cannot continue now.
    async fn scrub_step(&self) -> Option<Duration> {
        let (engine, began) = (self.engine.clone(), self.runtime.now());
        let stepped = self.runtime.run_blocking(move || engine.scrub()).await?;
        let bytes = stepped.inspect_err(|error| tracing::warn!(%error, "the scrub cannot go on now")).ok()?;
        let progress = self.engine.scrub_progress();
        if progress.left_bytes > 0 {
            let is_requested = self.scrubber.is_requested.load(Ordering::Relaxed);
            let paced = Duration::from_micros(bytes * 1_000_000 / SCRUB_BYTES_PER_SECOND);
            // Even a requested scrub leaves the disk to others half of the time.
            return Some(if is_requested { self.runtime.now() - began } else { paced });
        }
        if self.scrubber.is_requested.swap(false, Ordering::Relaxed) || bytes > 0 {
            let (megabytes, damaged) = (progress.checked_bytes / 1_000_000, self.engine.damage().len());
            tracing::info!(megabytes, damaged, "the scrub has ended");
            self.monitor
                .history
                .record_event("scrub", format!("the scrub has read {megabytes} MB; damaged files: {damaged}"));
        }
        None
    }

    /// Adds an event for each damaged table that has appeared or disappeared since `known`.
    fn log_damage_events(&self, damage: &[TableDamage], known: &mut BTreeSet<u64>) {
        let history = &self.monitor.history;
        for table in damage.iter().filter(|table| !known.contains(&table.table)) {
            self.scrubber.found.fetch_add(1, Ordering::Relaxed);
            let views = self.running.store.all_views();
            let replicas = views.iter().filter(|view| table.overlaps_range(&view.descriptor.span)).count();
            history
                .record_event("damage", format!("{} is damaged; replicas in it: {replicas}", file_name(table.table)));
        }
        let now: BTreeSet<u64> = damage.iter().map(|table| table.table).collect();
        for file in known.difference(&now).map(|table| file_name(*table)) {
            tracing::info!(file, "a damaged table file is no longer in use");
            history.record_event("damage", format!("the damaged {file} is no longer in use"));
        }
        *known = now;
    }

    pub(super) fn scrub_status(&self) -> ScrubStatus {
        let (progress, replicas) = (self.engine.scrub_progress(), self.running.store.damaged_replicas());
        ScrubStatus {
            began: Some(progress.began).filter(|began| *began > 0),
            checked_bytes: progress.checked_bytes,
            left_bytes: progress.left_bytes,
            files: self.engine.damage().iter().map(|table| file_name(table.table)).collect(),
            replicas: replicas.into_iter().map(|(range, replica)| (range.0, replica.0)).collect(),
        }
    }

    /// Whether all other nodes are healthy and up to date, and form a majority of each range of this one.
    async fn is_dispensable(&self) -> bool {
        if self.running.transport.is_none() || !self.running.store.version().has(Feature::Repair) {
            return false;
        }
        let MonitorReplies { answers, silent } = self.query_all_nodes(&MonitorRequest::Scrubs).await;
        let is_sound = |answer: &[u8]| {
            codec::decode::<ScrubStatus>(answer)
                .is_ok_and(|status| status.files.is_empty() && status.replicas.is_empty())
        };
        silent.is_empty()
            && answers.iter().all(|(node, answer)| *node == self.id.0 || is_sound(answer))
            && self.take_range_census().await.is_ok_and(|census| census.range_losing_quorum_without(self.id).is_none())
            && self
                .collect_lagging_voters(Vec::from_iter(self.connected_nodes()))
                .await
                .iter()
                .all(|(_, node)| *node == self.id)
    }

    pub(in crate::node) fn record_damage_report(&self, node: NodeId) {
        self.scrubber.heard.lock().insert(node, self.runtime.now());
    }

    /// The nodes that have reported damaged replicas lately.
    pub(super) fn damaged_nodes(&self) -> BTreeSet<NodeId> {
        let (heard, now) = (self.scrubber.heard.lock(), self.runtime.now());
        heard.iter().filter(|(_, at)| now - **at < DAMAGE_REPORT_TTL).map(|(node, _)| *node).collect()
    }

    /// The damaged replicas of the nodes that answer now; `None` if no node has reported any lately.
    pub(in crate::node) async fn survey_damage(&self) -> Option<BTreeMap<NodeId, BTreeSet<(RangeId, ReplicaId)>>> {
        if self.damaged_nodes().is_empty() {
            return None;
        }
        let answers =
            self.query_all_nodes(&MonitorRequest::Scrubs).await.answers.into_iter().filter_map(|(node, answer)| {
                let replicas = codec::decode::<ScrubStatus>(&answer).ok()?.replicas.into_iter();
                Some((NodeId(node), replicas.map(|(range, replica)| (RangeId(range), ReplicaId(replica))).collect()))
            });
        Some(answers.collect())
    }
}
