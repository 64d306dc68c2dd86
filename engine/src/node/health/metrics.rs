//! The metrics of a node: read from its layers when they are asked for, and written in the OpenMetrics text format.
//!
//! Invariant: no label names a range, a table or a statement, so the number of series does not grow with the data.
//! Invariant: reading metrics needs no quorum; without one, those of backups and holds keep their last values.

mod open_metrics;

use super::census::has_majority;
use super::diagnosis::HealthProblem;
use crate::node::placement::voter_count_for;
use crate::node::start::machine::{self, Process};
use crate::node::{Node, NodeInner};
use prometheus_client::metrics::MetricType;
use quorate_exec::backup::records;
use quorate_exec::monitor::{ActivityCounts, ActivityState, MetricSample};
use quorate_exec::subscription;
use quorate_net::runtime::Instant;
use quorate_sort::IndirectSort;
use quorate_storage::{DiskSpace, Histogram, NodeId, ReplicaRole, Role};
use quorate_txn::TxnId;
use quorate_txn::admission::{AdmissionControl, AdmissionTotals};
use quorate_txn::history::holds;
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

/// How long a scrape waits for a store that is stuck.
const STORE_TIMEOUT: Duration = Duration::from_secs(1);

/// How long a scrape waits for the catalog.
const CATALOG_TIMEOUT: Duration = Duration::from_millis(250);

/// The lines that the log has lost. All nodes of a process share its log, and so this counter.
static LOST_LOG_LINES: AtomicU64 = AtomicU64::new(0);

/// Counts a line that the process could not write to its log.
pub fn count_lost_log_line() {
    LOST_LOG_LINES.fetch_add(1, Ordering::Relaxed);
}

/// The figures that are stored in the catalog's range. Times are microseconds since 1970.
#[derive(Clone, Default)]
pub(in crate::node) struct StoredMetrics {
    /// The newest restorable time, by store.
    backups: BTreeMap<String, u64>,
    /// The time of the oldest state that is held, by the kind of hold.
    holds: BTreeMap<String, u64>,
    lost_holds: usize,
    subscriptions: Vec<subscription::SubscriptionStatus>,
}

/// The numbers of a node at one moment.
pub(super) struct MetricReadings {
    at: Instant,
    counts: ActivityCounts,
    sessions: BTreeMap<ActivityState, u64>,
    /// Commits by commit path.
    commits: BTreeMap<String, u64>,
    syncs: Histogram,
    /// The other members, each with its round trip while it is connected.
    peers: BTreeMap<u64, Option<Duration>>,
    lags: BTreeMap<NodeId, u64>,
    replicas: usize,
    leaders: usize,
    asleep: usize,
    unavailable: usize,
    under_replicated: usize,
    elections: u64,
    store_bytes: u64,
    space: Option<DiskSpace>,
    refuses_writes: bool,
    process: Option<Process>,
}

impl NodeInner {
    async fn stored_metrics(&self) -> StoredMetrics {
        if let Some(Ok(stored)) = self.runtime.timeout(CATALOG_TIMEOUT, self.read_stored_metrics()).await {
            *self.stored.lock() = stored;
        }
        self.stored.lock().clone()
    }

    async fn read_stored_metrics(&self) -> crate::Result<StoredMetrics> {
        let (client, mut stored) = (&self.running.client, StoredMetrics::default());
        // Side by side, since a distant node has time for few round trips.
        let (backups, transactions) = futures::join!(records::newest_backups(client), client.old_transaction_holds());
        for backup in backups? {
            let time = stored.backups.entry(backup.store).or_default();
            *time = backup.time.max(*time);
        }
        let mut txn = records::begin_read_only(client).await?;
        let mut all = holds::list(&mut txn).await?;
        stored.subscriptions =
            subscription::SubscriptionStatus::read_all(&mut txn, self.runtime.wall_clock_micros()).await?;
        txn.rollback().await;
        stored.lost_holds = all.iter().filter(|hold| hold.lost).count();
        all.extend(transactions?);
        all.indirect_sort_by_key(|hold| hold.id);
        for hold in all.iter().filter(|hold| !hold.lost) {
            let kind = hold.name.split(':').next().unwrap_or_default();
            if !stored.holds.contains_key(kind) {
                let marks = client.time_marks(TxnId(hold.id.0.saturating_sub(1)), hold.id, Duration::ZERO).await?;
                stored.holds.extend(marks.time_of(hold.id).map(|time| (kind.to_owned(), time)));
            }
        }
        Ok(stored)
    }

    pub(super) async fn metric_readings(&self) -> MetricReadings {
        let store = &self.running.store;
        let lags = self.runtime.timeout(STORE_TIMEOUT, store.replication_lags()).await.unwrap_or_default();
        let (connected, views) = (self.connected_nodes(), store.all_views());
        let round_trip = |node: NodeId| {
            let transport = self.running.transport.as_ref().filter(|_| connected.contains(&node))?;
            Some(transport.round_trip(quorate_net::PeerId(node.0)).unwrap_or_default())
        };
        let peers: BTreeMap<_, _> =
            self.members.addresses().into_keys().map(|node| (node.0, round_trip(node))).collect();
        let wanted = voter_count_for(self.settings().replication_factor().min(peers.len() + 1));
        let intact = self.connected_intact_nodes();
        let led = || views.iter().filter(|view| view.role == Role::Leader);
        let is_short = |view: &&quorate_storage::store::ReplicaView| {
            let voters = view.descriptor.replicas.iter().filter(|replica| replica.role != ReplicaRole::Learner);
            voters.filter(|voter| intact.contains(&voter.node)).count() < wanted
        };
        let mut commits =
            BTreeMap::from(["read only", "one range", "one round", "three-phase"].map(|path| (path.to_owned(), 0)));
        for (path, _, count) in self.running.client.commit_counts() {
            *commits.entry(path).or_default() += count;
        }
        let (counts, sessions) = self.monitor.totals();
        MetricReadings {
            at: self.runtime.now(),
            counts,
            sessions,
            commits,
            syncs: store.sync_latencies(),
            peers,
            lags,
            replicas: views.len(),
            leaders: led().count(),
            asleep: views
                .len()
                .saturating_sub(store.awake_ranges().into_iter().filter_map(|range| store.view(range)).count()),
            unavailable: views.iter().filter(|view| !has_majority(&view.descriptor, &intact)).count(),
            under_replicated: led().filter(is_short).count(),
            elections: self.monitor.elections.load(Ordering::Relaxed),
            store_bytes: self.engine.size(),
            space: self.disk_space(),
            refuses_writes: !self.nodes_refusing_writes().is_empty(),
            process: machine::Process::current(),
        }
    }
}

impl MetricReadings {
    /// The row of `quorate.metrics` for the time since `before`.
    pub(in crate::node) fn sample(&self, before: &MetricReadings, time: i64) -> MetricSample {
        let seconds = (self.at - before.at).as_secs_f64();
        let rate = |of: fn(&MetricReadings) -> u64| of(self).saturating_sub(of(before)) as f64 / seconds;
        let milliseconds = |duration: Option<Duration>| duration.map_or(f64::NAN, |it| it.as_secs_f64() * 1e3);
        let statements = self.counts.statements.since(&before.counts.statements);
        let values = [
            statements.count() as f64 / seconds,
            rate(|it| it.counts.errors),
            rate(|it| it.counts.retries + it.counts.conflicts),
            rate(|it| it.commits.iter().filter(|(path, _)| *path != "read only").map(|(_, count)| count).sum()),
            milliseconds(statements.quantile(0.5)),
            milliseconds(statements.quantile(0.99)),
            self.sessions.values().sum::<u64>() as f64,
            self.process
                .zip(before.process)
                .map_or(f64::NAN, |(now, then)| (now.cpu_seconds - then.cpu_seconds) / seconds),
            self.process.map_or(f64::NAN, |process| process.resident_bytes as f64),
            self.store_bytes as f64,
            self.space.map_or(f64::NAN, |space| space.available as f64),
            milliseconds(self.syncs.since(&before.syncs).quantile(0.99)),
            self.leaders as f64,
            rate(|it| it.elections),
            self.lags.values().max().copied().unwrap_or(0) as f64,
            milliseconds(self.peers.values().copied().flatten().max()),
        ];
        MetricSample { time, values }
    }
}

/// The metrics of a node at one moment. `Display` writes them as Prometheus reads them, in the OpenMetrics text format.
///
/// ```
/// # #[tokio::main]
/// # async fn main() -> quorate::Result<()> {
/// let db = quorate::Database::in_memory().await?;
/// db.execute("CREATE TABLE t (a INT PRIMARY KEY)", ()).await?;
/// let metrics = db.metrics().await?;
/// assert_eq!(metrics.get("quorate_sql_errors_total"), Some(0.0));
/// assert!(metrics.to_string().contains("quorate_sql_statement_duration_seconds_bucket"));
/// db.close().await
/// # }
/// ```
#[derive(Clone, Debug, Default)]
pub struct Metrics {
    families: Vec<MetricFamily>,
}

#[derive(Clone, Debug)]
struct MetricFamily {
    /// The name, without the `_total` of a counter.
    name: &'static str,
    help: &'static str,
    kind: MetricType,
    /// The name of its one label, if it has one.
    label: Option<&'static str>,
    /// The readings, by the value of that label.
    series: Vec<(String, MetricValue)>,
}

#[derive(Clone, Debug)]
enum MetricValue {
    Number(f64),
    Durations(Box<Histogram>),
}

impl Metrics {
    /// The value of a counter or gauge, summed over its labels; of a histogram, the number of observations.
    #[must_use]
    pub fn get(&self, name: &str) -> Option<f64> {
        let family = self.families.iter().find(|family| family.name == name.trim_end_matches("_total"))?;
        let value = |(_, reading): &(String, MetricValue)| match reading {
            MetricValue::Number(number) => *number,
            MetricValue::Durations(durations) => durations.count() as f64,
        };
        family.series.iter().map(value).reduce(|sum, value| sum + value)
    }

    fn add_scalar(&mut self, kind: MetricType, name: &'static str, help: &'static str, value: impl Into<Option<f64>>) {
        let series = value.into().map(|value| (String::new(), MetricValue::Number(value))).into_iter().collect();
        self.families.push(MetricFamily { name, help, kind, label: None, series });
    }

    fn add_labelled(
        &mut self,
        kind: MetricType,
        [name, label]: [&'static str; 2],
        help: &'static str,
        values: Vec<(String, f64)>,
    ) {
        let series = values.into_iter().map(|(label, value)| (label, MetricValue::Number(value))).collect();
        self.families.push(MetricFamily { name, help, kind, label: Some(label), series });
    }

    fn add_duration_histogram(&mut self, name: &'static str, help: &'static str, durations: &Histogram) {
        let series = vec![(String::new(), MetricValue::Durations(Box::new(durations.clone())))];
        self.families.push(MetricFamily { name, help, kind: MetricType::Histogram, label: None, series });
    }

    fn add_sql(&mut self, MetricReadings { counts, sessions, commits, .. }: &MetricReadings) {
        use MetricType::{Counter, Gauge};
        let word = |name: &str| name.replace(['(', ')'], "").replace([' ', '-'], "_");
        self.add_duration_histogram(
            "quorate_sql_statement_duration_seconds",
            "Statements of this node's sessions.",
            &counts.statements,
        );
        self.add_scalar(Counter, "quorate_sql_errors", "Statements that failed while they ran.", counts.errors as f64);
        let sessions = sessions.iter().map(|(state, count)| (word(state.name()), *count as f64)).collect();
        self.add_labelled(Gauge, ["quorate_sessions", "state"], "Sessions of this node.", sessions);
        let commits = commits.iter().map(|(path, count)| (word(path), *count as f64)).collect();
        self.add_labelled(Counter, ["quorate_txn_commits", "path"], "Commits of this node's sessions.", commits);
        let retries =
            vec![("server".to_owned(), counts.retries as f64), ("client".to_owned(), counts.conflicts as f64)];
        self.add_labelled(
            Counter,
            ["quorate_txn_retries", "by"],
            "Conflicts, by who had to run the work again.",
            retries,
        );
        self.add_scalar(
            Counter,
            "quorate_txn_ambiguous_commits",
            "Commits that ended with 40003.",
            counts.ambiguous as f64,
        );
        self.add_scalar(
            Counter,
            "quorate_txn_lock_wait_seconds",
            "Time spent in requests for locks.",
            counts.lock_wait.as_secs_f64(),
        );
    }

    fn add_ranges(&mut self, now: &MetricReadings) {
        use MetricType::{Counter, Gauge};
        let ranges = [
            ("leader", now.leaders),
            ("follower", now.replicas - now.leaders),
            ("asleep", now.asleep),
            ("unavailable", now.unavailable),
            ("underreplicated", now.under_replicated),
        ];
        let ranges = ranges.map(|(state, count)| (state.to_owned(), count as f64)).into();
        self.add_labelled(Gauge, ["quorate_ranges", "state"], "Replicas of this node.", ranges);
        self.add_scalar(
            Counter,
            "quorate_raft_leader_changes",
            "Leaderships that this node has gained.",
            now.elections as f64,
        );
        let lags = now.lags.iter().map(|(node, entries)| (node.0.to_string(), *entries as f64)).collect();
        self.add_labelled(
            Gauge,
            ["quorate_replica_lag_entries", "peer"],
            "Raft entries of this node's ranges that a peer lacks.",
            lags,
        );
        let connected =
            now.peers.iter().map(|(node, trip)| (node.to_string(), f64::from(u8::from(trip.is_some())))).collect();
        self.add_labelled(
            Gauge,
            ["quorate_net_connected", "peer"],
            "Whether this node reaches another member.",
            connected,
        );
        let trips =
            now.peers.iter().filter_map(|(node, trip)| Some((node.to_string(), (*trip)?.as_secs_f64()))).collect();
        self.add_labelled(Gauge, ["quorate_net_rtt_seconds", "peer"], "Round trip to another member.", trips);
    }

    fn add_admission(&mut self, admission: &AdmissionControl) {
        use MetricType::{Counter, Gauge};
        let (queue, AdmissionTotals { delayed, refused, waited }) =
            (admission.delayed_sessions().len(), admission.totals());
        self.add_scalar(Gauge, "quorate_admission_queue", "New transactions that wait for admission.", queue as f64);
        self.add_scalar(Counter, "quorate_admission_delays", "Transactions that had to wait for it.", delayed as f64);
        self.add_scalar(Counter, "quorate_admission_wait_seconds", "Time spent in those waits.", waited.as_secs_f64());
        self.add_scalar(Counter, "quorate_admission_refusals", "Waits that ended with 53000.", refused as f64);
    }

    fn add_health(&mut self, inner: &NodeInner) {
        use MetricType::Gauge;
        let diagnosis = inner.prober.diagnosis();
        let nodes = |is_meant: fn(&HealthProblem) -> bool| {
            let meant = diagnosis.ailing.iter().filter(|(_, ailment)| is_meant(ailment));
            meant.map(|(node, _)| (node.0.to_string(), 1.0)).collect()
        };
        let slow = nodes(|ailment| matches!(ailment, HealthProblem::Paused(_) | HealthProblem::Late(_)));
        self.add_labelled(
            Gauge,
            ["quorate_health_slow_node", "node"],
            "Nodes that answer much later than the others.",
            slow,
        );
        let disks = nodes(|ailment| matches!(ailment, HealthProblem::SlowDisk(_) | HealthProblem::Hung(_)));
        self.add_labelled(
            Gauge,
            ["quorate_health_slow_disk", "node"],
            "Nodes whose disk is much slower, or hangs.",
            disks,
        );
        let links = diagnosis.cuts.iter().map(|(one, other)| (format!("{}-{}", one.0, other.0), 1.0)).collect();
        self.add_labelled(
            Gauge,
            ["quorate_health_cut_link", "link"],
            "Links between two running nodes that are cut.",
            links,
        );
    }

    fn add_work_counters(&mut self, inner: &NodeInner) {
        use MetricType::Counter;
        let work = inner.work_counters();
        let both =
            |[sent, received]: [u64; 2]| vec![("sent".into(), sent as f64), ("received".into(), received as f64)];
        self.add_scalar(
            Counter,
            "quorate_range_requests",
            "Requests evaluated as a leader.",
            work.range_requests as f64,
        );
        let (remote, written) = (work.remote_requests as f64, work.written_ranges as f64);
        self.add_scalar(Counter, "quorate_range_remote_requests", "Requests that came from other nodes.", remote);
        self.add_scalar(
            Counter,
            "quorate_txn_written_ranges",
            "Ranges that this node's commits have written.",
            written,
        );
        self.add_scalar(
            Counter,
            "quorate_oracle_requests",
            "Requests answered as the oracle.",
            work.oracle_requests as f64,
        );
        self.add_scalar(Counter, "quorate_raft_entries", "Entries appended to the Raft log.", work.raft_entries as f64);
        self.add_labelled(Counter, ["quorate_net_calls", "direction"], "Calls between nodes.", both(work.calls));
        self.add_labelled(
            Counter,
            ["quorate_net_messages", "direction"],
            "One-way messages of Raft.",
            both(work.messages),
        );
        self.add_labelled(Counter, ["quorate_net_datagrams", "direction"], "UDP datagrams.", both(work.datagrams));
        self.add_labelled(
            Counter,
            ["quorate_pool_cpu_seconds", "pool"],
            "CPU time by pool of threads.",
            inner.cpu_seconds_by_pool(),
        );
        let long = inner.runtime.long_work_time().as_secs_f64();
        self.add_scalar(
            Counter,
            "quorate_long_work_seconds",
            "Time of long statements and jobs on their own threads.",
            long,
        );
    }

    fn add_stored_metrics(
        &mut self,
        StoredMetrics { backups, holds, lost_holds, subscriptions }: StoredMetrics,
        now: u64,
    ) {
        use MetricType::Gauge;
        let times = backups.into_iter().map(|(store, time)| (store, time as f64 / 1e6)).collect();
        self.add_labelled(
            Gauge,
            ["quorate_backup_restorable_timestamp_seconds", "store"],
            "The newest state in a store.",
            times,
        );
        let ages = holds.into_iter().map(|(kind, time)| (kind, now.saturating_sub(time) as f64 / 1e6)).collect();
        self.add_labelled(
            Gauge,
            ["quorate_hold_oldest_age_seconds", "kind"],
            "Age of the oldest state that is held.",
            ages,
        );
        self.add_scalar(
            Gauge,
            "quorate_holds_lost",
            "Backups, slots and cursors whose history is gone.",
            lost_holds as f64,
        );
        // Subscriptions of one name in several databases share a series, which shows the worst of them.
        let worst = |value: &dyn Fn(&subscription::SubscriptionStatus) -> Option<f64>| {
            let mut series = BTreeMap::<String, f64>::new();
            for (status, value) in subscriptions.iter().filter_map(|status| Some((status, value(status)?))) {
                // The encoder of labels escapes nothing.
                let label = status.subscription.name.replace(['"', '\\', '\n'], "_");
                let known = series.entry(label).or_default();
                *known = known.max(value);
            }
            series.into_iter().collect()
        };
        let failing = worst(&|status| Some(f64::from(u8::from(status.alert(now).is_some()))));
        self.add_labelled(
            Gauge,
            ["quorate_subscription_failing", "subscription"],
            "Whether a subscription needs a repair.",
            failing,
        );
        let lags = worst(&|status| Some(status.activity.as_ref()?.lag? as f64 / 1e6));
        self.add_labelled(
            Gauge,
            ["quorate_subscription_lag_seconds", "subscription"],
            "Age of the oldest commit that waits.",
            lags,
        );
    }

    fn add_memory(&mut self, inner: &NodeInner) {
        use MetricType::Gauge;
        let parts = inner.memory_parts();
        let used = parts.iter().map(|part| (part.name.clone(), part.bytes as f64)).collect();
        self.add_labelled(Gauge, ["quorate_memory_bytes", "part"], "Where the memory of the process is.", used);
        let shares = parts.into_iter().filter_map(|part| Some((part.name, part.share? as f64))).collect();
        self.add_labelled(Gauge, ["quorate_memory_share_bytes", "part"], "The limits of those parts.", shares);
        self.add_scalar(
            Gauge,
            "quorate_memory_budget_bytes",
            "The memory that the node may use.",
            inner.budget.total as f64,
        );
    }

    fn add_damage(&mut self, inner: &NodeInner) {
        use MetricType::{Counter, Gauge};
        let (status, found) = (inner.scrub_status(), inner.scrubber.found.load(Ordering::Relaxed));
        self.add_scalar(Gauge, "quorate_store_damaged_files", "Damaged table files in use.", status.files.len() as f64);
        self.add_scalar(Counter, "quorate_store_damage_found", "Table files that were found damaged.", found as f64);
        let began = status.began.map(|began| began as f64 / 1e6);
        self.add_scalar(Gauge, "quorate_scrub_start_timestamp_seconds", "When the newest scrub began.", began);
    }

    fn add_machine(&mut self, readings: &MetricReadings) {
        use MetricType::{Counter, Gauge};
        let MetricReadings { syncs, store_bytes, space, refuses_writes, process, .. } = readings;
        self.add_duration_histogram("quorate_store_fsync_duration_seconds", "Synced appends to the Raft log.", syncs);
        self.add_scalar(
            Gauge,
            "quorate_store_used_bytes",
            "State of all replicas, without the Raft log.",
            *store_bytes as f64,
        );
        self.add_scalar(
            Gauge,
            "quorate_store_capacity_bytes",
            "Size of the file system.",
            space.map(|it| it.capacity as f64),
        );
        self.add_scalar(
            Gauge,
            "quorate_store_available_bytes",
            "Free space in it.",
            space.map(|it| it.available as f64),
        );
        let refused = f64::from(*refuses_writes);
        self.add_scalar(Gauge, "quorate_writes_refused", "Whether full disks make a range here refuse rows.", refused);
        let lost_lines = LOST_LOG_LINES.load(Ordering::Relaxed) as f64;
        self.add_scalar(Counter, "quorate_log_lost_lines", "Lines that could not be written to the log.", lost_lines);
        self.add_scalar(Counter, "process_cpu_seconds", "CPU time of the process.", process.map(|it| it.cpu_seconds));
        self.add_scalar(
            Gauge,
            "process_resident_memory_bytes",
            "Its resident memory.",
            process.map(|it| it.resident_bytes as f64),
        );
    }
}

impl Node {
    /// The node's metrics. They are available without a quorum too.
    #[crate::boxed]
    pub async fn metrics(&self) -> Metrics {
        use MetricType::Gauge;
        let (inner, mut all) = (&self.inner, Metrics::default());
        let readings = inner.metric_readings().await;
        let version = vec![(env!("CARGO_PKG_VERSION").to_owned(), 1.0)];
        all.add_labelled(Gauge, ["quorate_build_info", "version"], "The release of this node.", version);
        all.add_scalar(Gauge, "quorate_node_id", "The id of this node.", inner.id.0 as f64);
        all.add_sql(&readings);
        let in_doubt = inner.running.participants.inspect().in_doubt;
        let in_doubt = in_doubt.iter().filter(|txn| txn.silence > STORE_TIMEOUT).count();
        all.add_scalar(
            Gauge,
            "quorate_txn_in_doubt",
            "Parts of commits that are undecided and silent for a second.",
            in_doubt as f64,
        );
        all.add_admission(inner.running.client.admission());
        all.add_ranges(&readings);
        all.add_health(inner);
        all.add_work_counters(inner);
        all.add_machine(&readings);
        all.add_memory(inner);
        all.add_damage(inner);
        let help = "How far this node's wall clock is ahead of the median of all live nodes, or of its only peer.";
        all.add_scalar(Gauge, "quorate_clock_offset_seconds", help, inner.clock_offset_seconds());
        all.add_scalar(
            Gauge,
            "quorate_spill_bytes",
            "Rows of statements that lie on disk.",
            self.gateway.memory.spill_area().used() as f64,
        );
        let place = inner.running.place.lock().clone();
        let expiry =
            place.and_then(|place| place.identity().ok().flatten()).map(|identity| identity.not_after() as f64 / 1e6);
        all.add_scalar(
            Gauge,
            "quorate_certificate_expiry_timestamp_seconds",
            "When this node's certificate ends.",
            expiry,
        );
        all.add_stored_metrics(inner.stored_metrics().await, inner.runtime.wall_clock_micros());
        all
    }
}
