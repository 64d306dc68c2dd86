//! The node's part of monitoring: it asks the other nodes, measures spans, and samples its metrics, heat and connections.

use super::metrics::MetricReadings;
use crate::node::NodeInner;
use crate::node::dispatch::MSG_MONITOR_REQUEST;
use crate::node::upkeep::release_node_and_sleep;
use futures::future::join_all;
use quorate_exec::monitor::{MonitorReplies, MonitorRequest};
use quorate_planner::catalog::TableId;
use quorate_sort::IndirectSort;
use quorate_storage::{Engine, Error, Feature, Keyspace, NodeId, Span, codec};
use std::collections::BTreeSet;
use std::sync::Weak;
use std::time::Duration;

/// How long a node may take to answer a question.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(1);
/// The time between two samples.
const SAMPLE_INTERVAL: Duration = Duration::from_secs(5);
/// A span with fewer bytes is read, since the engine's samples are too coarse for it.
const EXACT_SIZE_THRESHOLD_BYTES: u64 = 1 << 20;

/// Samples until the node ends.
pub(in crate::node) async fn run_metrics_sampler(node: Weak<NodeInner>) {
    let (mut before, mut connected) = (None::<MetricReadings>, BTreeSet::new());
    while let Some(inner) = node.upgrade() {
        release_node_and_sleep(inner, SAMPLE_INTERVAL).await;
        let Some(inner) = node.upgrade() else { return };
        let (history, readings) = (&inner.monitor.history, inner.metric_readings().await);
        history.add_heat(inner.running.participants.take_access_sample());
        if let Some(before) = &before {
            history.add_sample(readings.sample(before, history.now()));
        }
        before = Some(readings);
        inner.log_connection_events(&mut connected);
        if let Some(gateway) = inner.gateway.get().and_then(Weak::upgrade)
            && let Some(view) = gateway.catalog.latest()
        {
            gateway.plans.drop_outdated(&view);
            inner.monitor.retain_tables(|table| view.table(TableId(table)).is_some());
        }
    }
}

impl NodeInner {
    pub(super) async fn query_all_nodes(&self, question: &MonitorRequest) -> MonitorReplies {
        let (connected, payload) = (self.connected_nodes(), codec::encode(question));
        let feature = match question {
            MonitorRequest::Memory => Feature::MemoryUse,
            MonitorRequest::Work => Feature::LoadReports,
            MonitorRequest::Progress => Feature::Progress,
            MonitorRequest::Transactions(_) => Feature::Outages,
            MonitorRequest::Slots => Feature::Replication,
            _ => Feature::Monitoring,
        };
        let is_understood = self.running.store.version().has(feature);
        let known = self.members.addresses().into_keys().chain(self.member_states().into_keys());
        let others = known.filter(|node| !self.members.has_removed(*node));
        let members: BTreeSet<NodeId> = others.chain(connected.iter().copied()).collect();
        let answers = join_all(members.iter().map(|node| {
            let (can_ask, payload) = (is_understood && connected.contains(node), payload.clone());
            async move {
                match *node {
                    own if own == self.id => self.serve_monitor_request(question).await,
                    other if can_ask => {
                        self.call(other, MSG_MONITOR_REQUEST, payload, ANSWER_TIMEOUT).await.map(Vec::from)
                    }
                    _ => None,
                }
            }
        }));
        let mut all = MonitorReplies::default();
        for (node, answer) in members.iter().zip(answers.await) {
            match answer {
                Some(answer) => all.answers.push((node.0, answer)),
                None => all.silent.push(node.0),
            }
        }
        all
    }

    /// The encoded answer of this node.
    pub(in crate::node) async fn serve_monitor_request(&self, question: &MonitorRequest) -> Option<Vec<u8>> {
        let spans = match question {
            MonitorRequest::Size(spans) => spans,
            MonitorRequest::Scrubs => return Some(codec::encode(&self.scrub_status())),
            MonitorRequest::Memory => return Some(codec::encode(&self.memory_parts())),
            MonitorRequest::Work => return Some(codec::encode(&self.work_counters())),
            MonitorRequest::BeginScrub => {
                self.request_scrub().await;
                return Some(codec::encode(&true));
            }
            _ => return self.monitor.handle_request(question, &self.running.client),
        };
        let mut led: Vec<Span> = self.led_replica_views().iter().map(|view| view.descriptor.span.clone()).collect();
        led.indirect_sort();
        let parts = spans.iter().flat_map(|span| {
            let first = led.partition_point(|range| range.end <= span.start);
            led[first..].iter().map_while(move |range| range.intersect(span))
        });
        let (parts, engine): (Vec<Span>, _) = (parts.collect(), self.engine.clone());
        let measure = move || parts.iter().map(|span| span_bytes(engine.as_ref(), span)).sum::<Result<u64, Error>>();
        match self.runtime.run_blocking(measure).await? {
            Ok(bytes) => return Some(codec::encode(&bytes)),
            // The engine has recorded the damage.
            Err(Error::DamagedTable(_)) => {}
            Err(error) => self.running.store.fail(error),
        }
        None
    }

    /// Adds an event for each node that has connected or disconnected since `before`.
    fn log_connection_events(&self, before: &mut BTreeSet<NodeId>) {
        let now = self.connected_nodes();
        for node in now.symmetric_difference(before).filter(|node| **node != self.id) {
            let state = if now.contains(node) { "is connected" } else { "does not answer" };
            self.monitor.history.record_event("node", format!("node {} {state}", node.0));
        }
        *before = now;
    }
}

/// The bytes of the keys and values of a span, old versions included, before compression.
fn span_bytes(engine: &dyn Engine, span: &Span) -> Result<u64, Error> {
    let mut all = 0;
    for keyspace in Keyspace::ROW_KEYSPACES {
        let (span, mut read) = (span.in_keyspace(keyspace), 0);
        for pair in engine.scan(keyspace, &span) {
            let (key, value) = pair?;
            read += (key.len() + value.len()) as u64;
            if read > EXACT_SIZE_THRESHOLD_BYTES {
                read = read.max(engine.sample(keyspace, &span)?.iter().map(|sample| sample.bytes).sum());
                break;
            }
        }
        all += read;
    }
    Ok(all)
}
