//! The report of several runs: a sweep over numbers of clients, or the turns of two databases.

use super::super::units;
use super::measure::MeasuredRun;
use super::profile;
use super::steps::Database;
use quorate::http::chart::Line;
use quorate_bench::tpcc::{RunReport, TransactionKind, TransactionTypeReport};
use quorate_sort::IndirectSort;
use serde::Serialize;
use serde_json::{Value, json};
use std::fmt;

/// The names of the databases in a comparison. The second is that of `--against`.
pub(super) const SIDES: [&str; 2] = ["first", "second"];

/// The fewest turns that can name a winner. One of two equal databases wins all of five turns in 1 of 16 comparisons.
const MIN_DECISIVE_TURNS: usize = 5;

/// The content of the report, which the text and the page share.
pub(super) struct Series {
    pub title: &'static str,
    pub headline: String,
    /// Labelled lines on what was run.
    pub facts: Vec<(&'static str, String)>,
    pub columns: Vec<Column>,
    /// The explanation of the columns.
    pub legend: &'static str,
    /// Labelled lines on what was found.
    pub findings: Vec<(&'static str, String)>,
    pub failures: Vec<String>,
    /// The lines of the charts, with a value for each run, and the labels of the first and the last run.
    pub rates: Vec<Line>,
    pub latencies: Vec<Line>,
    pub ends: [String; 2],
    pub json: Value,
}

pub(super) struct Column {
    pub heading: String,
    pub cells: Vec<String>,
}

/// The rate of the first database over that of the second, in the same turn.
#[derive(Serialize)]
struct Ratio {
    median: f64,
    min: f64,
    max: f64,
    /// `faster`, `slower`, or `tie` if neither database has won every turn. `None` after too few turns.
    result: Option<&'static str>,
    turns: Vec<f64>,
}

impl Series {
    pub fn sweep(database: &Database) -> Series {
        let runs = &database.runs;
        // In the specification's run the terminals are fixed, and the sweep changes their pool.
        let noun = if runs[0].report.spec.is_some() { "connection" } else { "client" };
        let name = |run: &MeasuredRun| units::pluralize(run.report.connections as u64, noun);
        let best = runs.iter().fold(&runs[0], |best, run| if nopm(run) > nopm(best) { run } else { best });
        let column = |heading: &str, decimals, value: fn(&MeasuredRun) -> f64| {
            Column::of_numbers(heading, decimals, runs.iter().map(value))
        };
        let failures = collect_failures(runs, |_, run| name(run));
        Series {
            title: "TPC-C-style sweep",
            headline: format!("At most {:.0} new orders a minute, with {}", nopm(best), name(best)),
            facts: vec![
                ("target", database.description.clone()),
                ("build", profile::describe("tpcc")),
                ("load", describe_runs(runs, "run", false)),
            ],
            columns: vec![
                column(&format!("{noun}s"), 0, |run| run.report.connections as f64),
                column("NOPM", 1, nopm),
                column("p50", 3, |run| new_order(run).p50),
                column("p90", 3, |run| new_order(run).p90),
                column("p99", 3, |run| new_order(run).p99),
                column("retried%", 2, |run| run.report.summary.abort_share * 100.0),
                column("errors", 0, |run| run.report.summary.types.iter().map(|of| of.errors as f64).sum()),
            ],
            legend: "latencies of new orders in ms",
            findings: describe_checks(&[database]),
            rates: vec![line("new-order", runs, nopm)],
            latencies: vec![
                line("p50", runs, |run| new_order(run).p50),
                line("p90", runs, |run| new_order(run).p90),
                line("p99", runs, |run| new_order(run).p99),
            ],
            ends: [name(&runs[0]), name(&runs[runs.len() - 1])],
            json: json!({"schema": 1, "pass": failures.is_empty(), "failures": failures, "runs": runs}),
            failures,
        }
    }

    pub fn comparison(first: &Database, second: &Database) -> Series {
        let sides = [(SIDES[0], first), (SIDES[1], second)];
        let ratio = Ratio::of(&first.runs, &second.runs);
        let ratio_text = ratio.as_ref().map_or_else(|| "none: a turn had no new order".to_owned(), Ratio::to_string);
        let failures_of = |(side, database): (&str, &Database)| {
            collect_failures(&database.runs, |at, _| format!("{side} database, turn {}", at + 1))
        };
        let failures = sides.map(failures_of).concat();
        let databases = [first, second].map(|Database { description, runs, .. }| {
            let cpu = cpu_of_runs(runs).map(|cpu| median(&cpu));
            let nopm = median(&Vec::from_iter(runs.iter().map(nopm)));
            json!({"target": description, "nopm": nopm, "cpu_ms_per_new_order": cpu, "runs": runs})
        });
        Series {
            title: "TPC-C-style comparison",
            headline: format!("Ratio {ratio_text}"),
            facts: vec![
                (SIDES[0], first.description.clone()),
                (SIDES[1], second.description.clone()),
                ("build", profile::describe("tpcc")),
                ("load", describe_runs(&first.runs, "turn", true)),
            ],
            columns: comparison_columns(sides, ratio.as_ref()),
            legend: "ratio: first over second; p90: of new orders in ms; \
                     CPU: ms of the servers for a new order, where known",
            findings: [vec![("ratio", ratio_text)], describe_checks(&[first, second])].concat(),
            rates: sides.map(|(side, of)| line(side, &of.runs, nopm)).into(),
            latencies: sides.map(|(side, of)| line(&format!("p90 {side}"), &of.runs, |run| new_order(run).p90)).into(),
            ends: [1, first.runs.len()].map(|turn| format!("turn {turn}")),
            json: json!({
                "schema": 1,
                "pass": failures.is_empty(),
                "failures": failures,
                "ratio": ratio,
                "databases": databases,
            }),
            failures,
        }
    }

    pub fn row_count(&self) -> usize {
        self.columns[0].cells.len()
    }
}

/// A row for each turn, and one of the medians.
fn comparison_columns(sides: [(&str, &Database); 2], ratio: Option<&Ratio>) -> Vec<Column> {
    let with_median = |heading: &str, decimals, values: &[f64]| {
        Column::of_numbers(heading, decimals, values.iter().copied().chain([median(values)]))
    };
    let pair = |name: &str, decimals, value: fn(&MeasuredRun) -> f64| {
        sides.map(|(side, of)| {
            with_median(&format!("{name} {side}"), decimals, &Vec::from_iter(of.runs.iter().map(value)))
        })
    };
    let turns = (1..=sides[0].1.runs.len()).map(|turn| turn.to_string()).chain(["median".to_owned()]);
    let mut columns = vec![Column { heading: "turn".to_owned(), cells: turns.collect() }];
    columns.extend(pair("NOPM", 1, nopm));
    columns.extend(ratio.map(|ratio| with_median("ratio", 2, &ratio.turns)));
    columns.extend(pair("p90", 3, |run| new_order(run).p90));
    for (side, database) in sides {
        columns.extend(cpu_of_runs(&database.runs).map(|cpu| with_median(&format!("CPU {side}"), 3, &cpu)));
    }
    columns
}

impl fmt::Display for Series {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{} (unaudited, not a TPC result)", self.title)?;
        for (label, text) in &self.facts {
            writeln!(f, "{label:<10}{text}")?;
        }
        writeln!(f)?;
        for row in 0..=self.row_count() {
            for Column { heading, cells } in &self.columns {
                let width = cells.iter().map(String::len).fold(heading.len(), usize::max);
                write!(f, "  {:>width$}", row.checked_sub(1).map_or(heading, |row| &cells[row]))?;
            }
            writeln!(f)?;
        }
        writeln!(f, "  {}\n", self.legend)?;
        let findings = self.findings.iter().map(|(label, text)| (*label, text));
        for (label, text) in findings.chain(self.failures.iter().map(|failure| ("failed", failure))) {
            writeln!(f, "  {label:<22}{text}")?;
        }
        write!(f, "  {:<22}{}", "verdict", if self.failures.is_empty() { "PASS" } else { "FAIL" })
    }
}

impl Column {
    fn of_numbers(heading: &str, decimals: usize, values: impl Iterator<Item = f64>) -> Column {
        Column { heading: heading.to_owned(), cells: values.map(|value| format!("{value:.decimals$}")).collect() }
    }
}

impl Ratio {
    /// `None` if a run has entered no order.
    fn of(first: &[MeasuredRun], second: &[MeasuredRun]) -> Option<Ratio> {
        let ratios = first.iter().zip(second).map(|(first, second)| nopm(first) / nopm(second));
        let turns: Vec<f64> = ratios.map(|ratio| ratio.is_normal().then_some(ratio)).collect::<Option<_>>()?;
        let (min, max) = (turns.iter().copied().reduce(f64::min)?, turns.iter().copied().reduce(f64::max)?);
        // The figures are judged as they are printed, so that a reader comes to the same result.
        let result = match ((min * 100.0).round() > 100.0, (max * 100.0).round() < 100.0) {
            (true, _) => "faster",
            (_, true) => "slower",
            _ => "tie",
        };
        Some(Ratio {
            median: median(&turns),
            min,
            max,
            result: (turns.len() >= MIN_DECISIVE_TURNS).then_some(result),
            turns,
        })
    }
}

impl fmt::Display for Ratio {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Ratio { median, min, max, .. } = self;
        write!(f, "{median:.2} ({min:.2} to {max:.2}), ")?;
        match self.result {
            None => write!(f, "undecided with fewer than {MIN_DECISIVE_TURNS} turns"),
            Some("tie") => write!(f, "a tie"),
            Some(result) => write!(f, "the first is {result}"),
        }
    }
}

/// The load of a run in a few words.
pub(super) fn describe_load(report: &RunReport, with_clients: bool) -> String {
    let summary = &report.summary;
    let mut parts = vec![units::pluralize(summary.warehouses.unsigned_abs(), "warehouse")];
    if report.homes != (1, summary.warehouses) {
        parts.push(format!("homes {}-{}", report.homes.0, report.homes.1));
    }
    if with_clients {
        parts.push(units::pluralize(summary.clients as u64, "client"));
        parts.extend((report.connections < summary.clients).then(|| format!("pool of {}", report.connections)));
    }
    parts.extend([summary.isolation.clone(), format!("pace {}", summary.pace)]);
    parts.extend(report.rate.map(|rate| format!("rate {}", rate.asked)));
    parts.join(" · ")
}

fn describe_runs(runs: &[MeasuredRun], noun: &str, with_clients: bool) -> String {
    let (first, count) = (&runs[0].report, units::pluralize(runs.len() as u64, noun));
    format!("{} · {count} of {:.1} s", describe_load(first, with_clients), first.summary.seconds)
}

/// The things that the verdict covers. The last run of the last database is judged last, so the others have had all of its checks.
fn describe_checks(databases: &[&Database]) -> Vec<(&'static str, String)> {
    let last = databases.last().and_then(|database| database.runs.last());
    Vec::from_iter(last.map(|run| ("checked", run.report.checked.join("; "))))
}

/// The failures of all runs, each after the name of its run.
fn collect_failures(runs: &[MeasuredRun], name: impl Fn(usize, &MeasuredRun) -> String) -> Vec<String> {
    let mut failures = Vec::new();
    for (at, run) in runs.iter().enumerate() {
        failures.extend(run.report.summary.failures.iter().map(|failure| format!("{}: {failure}", name(at, run))));
    }
    failures
}

fn line(name: &str, runs: &[MeasuredRun], value: fn(&MeasuredRun) -> f64) -> Line {
    Line { name: name.to_owned(), values: runs.iter().map(value).map(Some).collect() }
}

fn nopm(run: &MeasuredRun) -> f64 {
    run.report.summary.nopm
}

fn new_order(run: &MeasuredRun) -> &TransactionTypeReport {
    &run.report.summary.types[TransactionKind::NewOrder as usize]
}

/// The CPU time for a new order in each run, if it is known for all.
fn cpu_of_runs(runs: &[MeasuredRun]) -> Option<Vec<f64>> {
    runs.iter().map(|run| run.cpu_ms_per_new_order).collect()
}

/// `values` is not empty.
fn median(values: &[f64]) -> f64 {
    let mut sorted = values.to_vec();
    sorted.indirect_sort_by(f64::total_cmp);
    f64::midpoint(sorted[(sorted.len() - 1) / 2], sorted[sorted.len() / 2])
}
