//! The bounds of a node's history and of its statistics of statements.

use quorate::node::{Node, NodeOptions};
use quorate_exec::monitor::{
    FinishedStatement, METRIC_COLUMNS, MetricSample, Monitor, MonitorRequest, StatementStatsRow,
};
use quorate_net::{Runtime, codec};
use std::sync::OnceLock;

const MAX_STATEMENT_FINGERPRINTS: usize = 5_000;

/// The answer that another node would get. A request needs a client of transactions, which these answers do not use.
async fn ask(monitor: &Monitor, request: MonitorRequest) -> Vec<u8> {
    let node = Node::start(NodeOptions::memory()).await.unwrap();
    let answer = monitor.handle_request(&request, &node.gateway().client).unwrap();
    node.shutdown().await.unwrap();
    answer
}

#[tokio::test]
async fn old_samples_are_averaged_and_then_dropped() {
    let monitor = Monitor::new(Runtime::seeded(1));
    (0..24_000).for_each(|time| {
        monitor.history.add_sample(MetricSample { time, values: [(time % 2) as f64; METRIC_COLUMNS.len()] })
    });
    let samples: Vec<MetricSample> = codec::decode(&ask(&monitor, MonitorRequest::Samples).await, 16 << 20).unwrap();
    assert_eq!((samples.len(), samples[0].values[0]), (276 + 720, 0.5));
    assert!(samples.is_sorted_by_key(|sample| sample.time));
}

#[tokio::test]
async fn the_least_called_shapes_make_room() {
    let (monitor, known) = (Monitor::new(Runtime::seeded(1)), OnceLock::new());
    let call = |known: &OnceLock<_>, sql: &str| {
        monitor.shapes.stats_for(known, sql, 1, 1).record_execution(&FinishedStatement::default())
    };
    call(&known, "SELECT 1");
    call(&known, "SELECT 1");
    (0..2 * MAX_STATEMENT_FINGERPRINTS).for_each(|number| call(&OnceLock::new(), &format!("SELECT c{number}")));
    let listed: Vec<StatementStatsRow> = codec::decode(&ask(&monitor, MonitorRequest::Shapes).await, 16 << 20).unwrap();
    assert!(listed.len() <= MAX_STATEMENT_FINGERPRINTS);
    assert!(listed.iter().any(|shape| shape.text == "select $1" && shape.counts.calls.count() == 2));
}
