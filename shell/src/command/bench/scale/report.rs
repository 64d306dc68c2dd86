//! The two tables of `bench scale`: capacities, and the costs that explain them. Each figure is the median of the runs.

use super::measure::MeasuredWorkload;
use super::{Cluster, Named};
use clap::ValueEnum;
use quorate_bench::scale::{COUNTS, TransactionCost};
use quorate_sort::IndirectSort;
use serde_json::{Map, Value, json};

/// The width of the names of the workloads, and that of each figure.
const WIDTHS: (usize, usize) = (24, 9);

const LEGEND: &str = "\
busiest    microseconds of CPU on the busiest node, less its idle cost; uneven: that over the mean of all nodes
requests   to ranges; remote: those that crossed the network; oracle: its answers; calls: all between nodes
written    ranges that a commit writes; entries and fsyncs: of the Raft logs of all replicas
at rest    from the first transaction to the last split or move; moved: ranges that changed during the runs";

/// One workload on one cluster.
pub(super) struct ReportEntry {
    /// The place of the cluster in the list, where the baseline is first.
    pub(super) place: usize,
    pub(super) named: Named,
    pub(super) measured: MeasuredWorkload,
}

impl ReportEntry {
    fn median(&self, figure: impl Fn(&TransactionCost) -> Option<f64>) -> Option<f64> {
        let mut all: Vec<f64> = self.measured.costs.iter().filter_map(figure).filter(|it| it.is_finite()).collect();
        all.indirect_sort_by(f64::total_cmp);
        Some(f64::midpoint(*all.get(all.len() / 2)?, all[(all.len() - 1) / 2]))
    }

    fn busiest_microseconds(&self) -> Option<f64> {
        self.median(|cost| Some(cost.busiest() * 1e6))
    }

    fn imbalance(&self) -> Option<f64> {
        self.median(|cost| Some(cost.imbalance()))
    }

    /// In the order of [`COUNTS`].
    fn counts(&self) -> impl Iterator<Item = Option<f64>> {
        (0..COUNTS.len()).map(|at| self.median(|cost| cost.counts.get(at).copied()))
    }
}

pub(super) struct ScaleReport<'a> {
    pub(super) clusters: &'a [Cluster],
    pub(super) entries: &'a [ReportEntry],
}

impl ScaleReport<'_> {
    fn entry(&self, place: usize, named: Named) -> Option<&ReportEntry> {
        self.entries.iter().find(|entry| (entry.place, entry.named) == (place, named))
    }

    fn capacity(&self, entry: &ReportEntry) -> Option<f64> {
        let baseline = self.entry(0, entry.named.baseline())?;
        Some(baseline.busiest_microseconds()? / entry.busiest_microseconds()?).filter(|ratio| ratio.is_finite())
    }

    fn workloads(&self) -> impl Iterator<Item = Named> {
        Named::value_variants().iter().copied().filter(|named| self.entries.iter().any(|entry| entry.named == *named))
    }

    pub(super) fn text(&self) -> String {
        let mut lines = vec![line("capacity", self.clusters.iter().map(|cluster| cluster.label.clone()))];
        for named in self.workloads() {
            let capacity = |place| figure(self.entry(place, named).and_then(|entry| self.capacity(entry)), 2);
            lines.push(line(named.workload().name(), (0..self.clusters.len()).map(capacity)));
        }
        lines.push("\nAgainst the first column with plain tables, if each node had a machine of its own.\n".to_owned());
        let counts = COUNTS.iter().map(|(_, heading)| *heading);
        let headings = ["busiest", "uneven"].into_iter().chain(counts).chain(["at rest", "moved"]);
        lines.push(line("for each transaction", headings.map(str::to_owned)));
        for named in self.workloads() {
            lines.push(named.workload().name().to_owned());
            lines.extend(self.entries.iter().filter(|entry| entry.named == named).map(|entry| self.costs(entry)));
        }
        format!("{}\n\n{LEGEND}", lines.join("\n"))
    }

    fn costs(&self, entry: &ReportEntry) -> String {
        let MeasuredWorkload { rest, late_moves, .. } = entry.measured;
        let cpu = [figure(entry.busiest_microseconds(), 0), figure(entry.imbalance(), 2)];
        let placement =
            [rest.map_or("never".to_owned(), |time| format!("{} s", time.as_secs())), late_moves.to_string()];
        let figures = cpu.into_iter().chain(entry.counts().map(|count| figure(count, 2))).chain(placement);
        line(&format!("  {}", self.clusters[entry.place].label), figures)
    }

    pub(super) fn json(&self) -> Value {
        let result = |entry: &ReportEntry| {
            let (cluster, measured) = (&self.clusters[entry.place], &entry.measured);
            let counts = COUNTS.iter().zip(entry.counts()).map(|((name, _), count)| ((*name).to_owned(), json!(count)));
            json!({
                "workload": entry.named.to_possible_value().map(|value| value.get_name().to_owned()),
                "cluster": cluster.label,
                "nodes": cluster.nodes,
                "capacity": self.capacity(entry),
                "busiest_cpu_microseconds": entry.busiest_microseconds(),
                "busiest_over_mean": entry.imbalance(),
                "transactions_per_second": entry.median(|cost| Some(cost.rate)),
                "counts": Map::from_iter(counts),
                "seconds_to_rest": measured.rest.map(|time| time.as_secs()),
                "moved_ranges": measured.late_moves,
                "ranges": measured.ranges,
            })
        };
        json!({ "schema": 1, "results": Vec::from_iter(self.entries.iter().map(result)) })
    }
}

fn line(name: &str, figures: impl Iterator<Item = String>) -> String {
    let (first, each) = WIDTHS;
    figures.fold(format!("{name:<first$}"), |line, figure| format!("{line}{figure:>each$}"))
}

fn figure(value: Option<f64>, digits: usize) -> String {
    value.map_or_else(|| "-".to_owned(), |value| format!("{value:.digits$}"))
}
