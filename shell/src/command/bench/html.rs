//! The report of a run as a self-contained HTML page, and the time series behind its charts.

use maud::{DOCTYPE, Markup, PreEscaped, html};
use quorate::http::chart::{Line, STYLE, Unit, chart, grouped};
use quorate_bench::target::Target;
use quorate_bench::tpcc::{ConsistencyCondition, LiveCounters, LiveTypeCounters, Report, TransactionKind};
use std::collections::BTreeMap;
use std::convert::Infallible;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;
use tokio::time::Instant;

/// Maximum number of points in a chart.
const MAX_CHART_POINTS: u32 = 600;

/// The time series of a run.
#[derive(Default)]
pub(super) struct TimeSeries {
    /// Seconds since the begin, and the counters of each kind of transaction then.
    ticks: Vec<(f64, [CounterSample; 5])>,
    /// Commits by path; empty if the servers do not count them.
    paths: BTreeMap<String, i64>,
}

#[derive(Clone, Copy)]
struct CounterSample {
    committed: u64,
    retries: u64,
    /// The sum of the latencies, in microseconds.
    latency: u64,
}

impl TimeSeries {
    /// Notes the counters of a run of about this `length`, until the future is dropped.
    pub(super) async fn record_samples(&mut self, live: &LiveCounters, length: Duration) -> Infallible {
        let read = |of: &LiveTypeCounters| CounterSample {
            committed: of.committed.load(Relaxed),
            retries: of.retries.load(Relaxed),
            latency: of.latency.load(Relaxed),
        };
        let began = Instant::now();
        loop {
            self.ticks.push((began.elapsed().as_secs_f64(), live.types().each_ref().map(read)));
            tokio::time::sleep((length / MAX_CHART_POINTS).max(Duration::from_millis(500))).await;
        }
    }

    /// Adds the servers' counts of commits, times `sign`: before the run with -1, after it with 1.
    pub(super) async fn count_commits(&mut self, target: &dyn Target, sign: i64) {
        let Ok(mut connection) = target.connect(0).await else { return };
        let counts = connection.query("SELECT path, sum(transactions)::int8 FROM quorate.commits GROUP BY path").await;
        for row in counts.unwrap_or_default() {
            *self.paths.entry(row[0].text().to_owned()).or_default() += sign * row[1].int();
        }
    }

    /// One line of a chart. `value` gets the seconds between two ticks and the counters of that interval.
    fn chart_line(&self, kind: TransactionKind, value: impl Fn(f64, CounterSample) -> Option<f64>) -> Line {
        let between = |pair: &[(f64, [CounterSample; 5])]| {
            let (before, after) = (pair[0].1[kind as usize], pair[1].1[kind as usize]);
            let (committed, retries) = (after.committed - before.committed, after.retries - before.retries);
            value(pair[1].0 - pair[0].0, CounterSample { committed, retries, latency: after.latency - before.latency })
        };
        Line { name: kind.name().to_owned(), values: self.ticks.windows(2).map(between).collect() }
    }

    fn render_charts(&self) -> Markup {
        let end = Unit::Milliseconds.show(self.ticks.last().map_or(0.0, |tick| tick.0.round() * 1e3));
        let ends = ["begin of the ramp", end.as_str()];
        let orders =
            [self.chart_line(TransactionKind::NewOrder, |seconds, it| Some(it.committed as f64 * 60.0 / seconds))];
        let mean = |_, it: CounterSample| (it.committed > 0).then(|| it.latency as f64 / 1e3 / it.committed as f64);
        let latencies = TransactionKind::ALL.map(|kind| self.chart_line(kind, mean));
        let retries =
            TransactionKind::ALL.map(|kind| self.chart_line(kind, |seconds, it| Some(it.retries as f64 / seconds)));
        html! {
            section.card { h2 { "New orders a minute" } (chart(&orders, Unit::Count, ends)) }
            .charts.pair {
                section.card { h2 { "Mean latency" } (chart(&latencies, Unit::Milliseconds, ends)) }
                section.card { h2 { "Retries a second" } (chart(&retries, Unit::Count, ends)) }
            }
        }
    }

    fn render_commit_paths(&self) -> Markup {
        let all = self.paths.values().sum::<i64>().max(1) as f64;
        html! {
            section.card {
                h2 { "Commit paths" }
                @if self.paths.is_empty() { p.empty { "These servers do not count commits by path." } }
                table { @for (path, count) in &self.paths {
                    @let share = format!("{:.1}", *count as f64 * 100.0 / all);
                    tr {
                        td.wide { (path) svg.bar viewBox="0 0 100 4" preserveAspectRatio="none" { rect width=(share) height="4" {} } }
                        td.n { (grouped(*count as f64)) } td.n { (share) " %" }
                    }
                } }
            }
        }
    }
}

/// The whole page.
pub(super) fn render_page(report: &Report, record: &TimeSeries, conditions: &[ConsistencyCondition]) -> String {
    let page = html! {
        (DOCTYPE)
        html lang="en" {
            head {
                meta charset="utf-8";
                meta name="viewport" content="width=device-width, initial-scale=1";
                title { "TPC-C-style result" }
                style { (PreEscaped(STYLE)) }
            }
            body { .page { main {
                header { h1 { "TPC-C-style result" } span.dim { "unaudited, not a TPC result" } }
                (render_verdict(report))
                (record.render_charts())
                (render_transactions(report))
                .charts.pair { (render_consistency(conditions)) (record.render_commit_paths()) }
            } } }
        }
    };
    page.into_string()
}

fn render_verdict(report: &Report) -> Markup {
    html! {
        section class={ "hero " (if report.pass { "ok" } else { "bad" }) } {
            i.pulse {}
            div {
                h2 { (grouped(report.nopm)) " new orders a minute: " (if report.pass { "pass" } else { "fail" }) }
                p {
                    (report.target) " · warehouses " (report.warehouses) " · clients " (report.clients) " · " (report.isolation)
                    " · pace " (report.pace) (format!(" · {:.1} s · {:.2} % of attempts retried", report.seconds, report.abort_share * 100.0))
                }
                p { "build: " (super::profile::describe("tpcc")) }
                @for failure in &report.failures { p { b { (failure) } } }
            }
        }
    }
}

fn render_transactions(report: &Report) -> Markup {
    html! {
        section.card {
            h2 { "Transactions" }
            .scroll { table {
                tr { th { "Kind" } @for heading in ["Count", "Mix", "p50", "p90", "p99", "p99.9", "Longest", "Retries per commit", "Errors"] { th.n { (heading) } } }
                @for of in &report.types {
                    tr {
                        td { (of.name) } td.n { (grouped(of.count as f64)) } td.n { (format!("{:.1} %", of.mix)) }
                        @for time in [of.p50, of.p90, of.p99, of.p999, of.max] { td.n { (Unit::Milliseconds.show(time)) } }
                        td.n { (format!("{:.3}", of.retries)) } td.n { (of.errors) }
                    }
                }
            } }
        }
    }
}

fn render_consistency(conditions: &[ConsistencyCondition]) -> Markup {
    html! {
        section.card {
            h2 { "Consistency conditions" }
            @if conditions.is_empty() { p.empty { "Not checked in this step: run " code { "quorate bench tpcc check" } "." } }
            .scroll { table { @for ConsistencyCondition { clause, rule, violations } in conditions {
                tr {
                    td.dim { (clause) } td.wraps { (rule) }
                    td.n { @if *violations == 0 { span.badge.ok { "holds" } } @else { span.badge.bad { (violations) " violations" } } }
                }
            } } }
        }
    }
}
