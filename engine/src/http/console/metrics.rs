//! The page of charts, from the samples that nodes keep of their metrics.

use super::PageKind;
use super::chart::{Line, Unit, chart};
use super::parts::{card, format_age, tabs};
use super::query::{ConsoleQuery, NamedRow, PageBuilder};
use maud::{Markup, html};
use std::collections::BTreeMap;

const SAMPLES_SQL: &str = "SELECT * FROM quorate.metrics WHERE time > now() - $1::text::interval";
/// The number of values in a line.
const POINTS_PER_LINE: i64 = 90;
/// How long a sample stays valid at least, in microseconds: a little more than the time until the next.
const SAMPLE_TTL_MICROS: i64 = 6_000_000;
/// How long one of the averages that are kept after an hour stays valid, in microseconds.
const AVERAGE_TTL_MICROS: i64 = 360_000_000;
const HOUR_MICROS: i64 = 3_600_000_000;

/// Title, column and unit.
const CHARTS: [(&str, &str, Unit); 12] = [
    ("Statements a second", "statements", Unit::Count),
    ("Latency, 99th percentile", "p99_ms", Unit::Milliseconds),
    ("Commits a second", "commits", Unit::Count),
    ("Retries a second", "retries", Unit::Count),
    ("Errors a second", "errors", Unit::Count),
    ("Sessions", "sessions", Unit::Count),
    ("CPU cores of the process", "cpu_cores", Unit::Count),
    ("Memory of the process", "memory_bytes", Unit::Bytes),
    ("Stored", "store_bytes", Unit::Bytes),
    ("fsync, 99th percentile", "fsync_p99_ms", Unit::Milliseconds),
    ("Ranges led", "leaders", Unit::Count),
    ("Entries that followers lack", "replica_lag", Unit::Count),
];

/// How the values of the nodes combine into that of the cluster.
#[derive(Clone, Copy)]
pub(super) enum Aggregation {
    Sum,
    Most,
}

/// The samples of a window of time.
pub(super) struct MetricSamples {
    pub(super) query: ConsoleQuery,
    from: i64,
    to: i64,
}

impl MetricSamples {
    /// Reads the samples of the last `seconds`. The window is narrower if they do not reach that far back.
    pub(super) async fn read(page: &mut PageBuilder<'_>, seconds: u32) -> MetricSamples {
        let query = page.query(SAMPLES_SQL, &[&format!("{seconds} seconds")]).await;
        let oldest = query.rows().filter_map(|row| row.time("time")).min().unwrap_or(page.now);
        MetricSamples { query, from: oldest.min(page.now - 60_000_000), to: page.now }
    }

    /// A line for each node.
    fn lines_per_node(&self, column: &str) -> Vec<Line> {
        let mut nodes = BTreeMap::<i64, Vec<(i64, f64)>>::new();
        for row in self.query.rows() {
            let sample = |row: NamedRow<'_>| row.time("time").zip(row.number(column));
            nodes.entry(row.int("node_id")).or_default().extend(sample(row));
        }
        nodes
            .into_iter()
            .map(|(node, samples)| Line { name: format!("node {node}"), values: self.resample(&samples) })
            .collect()
    }

    /// The mean of the samples before each point. They are in the order of their times.
    fn resample(&self, samples: &[(i64, f64)]) -> Vec<Option<f64>> {
        let step = (self.to - self.from) / POINTS_PER_LINE;
        let value = |point: i64| {
            let end = self.to - step * (POINTS_PER_LINE - point);
            let reach = step.max(if self.to - end > HOUR_MICROS { AVERAGE_TTL_MICROS } else { SAMPLE_TTL_MICROS });
            let [first, last] = [end - reach, end].map(|bound| samples.partition_point(|(time, _)| *time <= bound));
            let within = samples.get(first..last).filter(|within| !within.is_empty())?;
            Some(within.iter().map(|(_, value)| value).sum::<f64>() / within.len() as f64)
        };
        (0..=POINTS_PER_LINE).map(value).collect()
    }

    /// One line for the cluster.
    pub(super) fn cluster_line(&self, column: &str, combine: Aggregation) -> Line {
        let lines = self.lines_per_node(column);
        let both =
            |one: f64, other: f64| if matches!(combine, Aggregation::Sum) { one + other } else { one.max(other) };
        let value = |at: usize| lines.iter().filter_map(|line| line.values[at]).reduce(both);
        Line { name: column.to_owned(), values: (0..=POINTS_PER_LINE as usize).map(value).collect() }
    }
}

pub(super) async fn page(page: &mut PageBuilder<'_>) -> Markup {
    let seconds = page.fields.get("last").parse().unwrap_or(900_u32).min(86_400);
    let samples = MetricSamples::read(page, seconds).await;
    let begin = format!("{} ago", format_age((samples.to - samples.from) as f64 / 1e6));
    html! {
        (tabs(PageKind::Metrics, ("last", &seconds.to_string()), &[("900", "15 minutes"), ("3600", "1 hour"), ("86400", "24 hours")]))
        @if samples.query.first().is_none() {
            (card("Charts", &samples.query, "Nodes measure themselves every five seconds. The first figures are on their way.", Markup::default()))
        } @else {
            .charts { @for (title, column, unit) in CHARTS {
                section.card { h2 { (title) } (chart(&samples.lines_per_node(column), unit, [&begin, "now"])) }
            } }
            p.dim { "From " code { "quorate.metrics" } ", which each node keeps in memory for a day. For longer, let Prometheus scrape " code { "/metrics" } "." }
        }
    }
}
