//! The tables of `bench scale`: capacities or measured rates, and the costs that explain them. Each figure is the
//! median of the runs.

use super::super::profile;
use super::measure::MeasuredWorkload;
use super::{ClusterSpec, WorkloadName};
use clap::ValueEnum;
use quorate_bench::scale::{TransactionCost, WORK_COUNTER_COLUMNS};
use quorate_sort::IndirectSort;
use serde_json::{Map, Value, json};

/// The width of the names of the workloads, and that of each figure.
const NAME_AND_FIGURE_WIDTHS: (usize, usize) = (24, 9);

const LEGEND: &str = "\
busiest    microseconds of CPU on the busiest node, less its idle cost; uneven: that over the mean of all nodes
requests   to ranges; remote: those that crossed the network; oracle: its answers; calls: all between nodes
written    ranges that a commit writes; entries and fsyncs: of the Raft logs of all replicas
at rest    from the first transaction to the last split or move; moved: ranges that changed during the runs";

const CAPACITY_NOTE: &str = "Against the first column with plain tables, if each node had a machine of its own.";
const GAIN_NOTE: &str = "\
The gain is the rate over that of the first column with plain tables. It flatters larger clusters: a limited node runs
in bursts, and so batches more than a machine of its own would, and no message crosses a network.
The share leaves out the idle cost. Far below 1, it means that the clients were too few or the load was uneven.";

/// One workload on one cluster.
pub(super) struct ReportEntry {
    /// The place of the cluster in the list, where the baseline is first.
    pub(super) place: usize,
    pub(super) named: WorkloadName,
    pub(super) measured: MeasuredWorkload,
}

impl ReportEntry {
    fn median(&self, figure: impl Fn(&TransactionCost) -> Option<f64>) -> Option<f64> {
        let mut all: Vec<f64> = self.measured.costs.iter().filter_map(figure).filter(|it| it.is_finite()).collect();
        all.indirect_sort_by(f64::total_cmp);
        Some(f64::midpoint(*all.get(all.len() / 2)?, all[(all.len() - 1) / 2]))
    }

    fn busiest_node_cpu_micros(&self) -> Option<f64> {
        self.median(|cost| Some(cost.busiest_node_cpu() * 1e6))
    }

    fn rate(&self) -> Option<f64> {
        self.median(|cost| Some(cost.rate))
    }

    /// The cores that the mean node has used for the transactions.
    fn cores_used(&self) -> Option<f64> {
        self.median(|cost| Some(cost.rate * cost.cpu_seconds.iter().sum::<f64>() / cost.cpu_seconds.len() as f64))
    }

    fn imbalance(&self) -> Option<f64> {
        self.median(|cost| Some(cost.imbalance()))
    }

    /// In the order of [`WORK_COUNTER_COLUMNS`].
    fn per_transaction_counts(&self) -> impl Iterator<Item = Option<f64>> {
        (0..WORK_COUNTER_COLUMNS.len()).map(|at| self.median(|cost| cost.counts.get(at).copied()))
    }
}

pub(super) struct ScaleReport<'a> {
    pub(super) clusters: &'a [ClusterSpec],
    pub(super) entries: &'a [ReportEntry],
    /// The cores to which each node was limited.
    pub(super) cpu_limit: Option<f64>,
}

impl ScaleReport<'_> {
    fn entry(&self, place: usize, named: WorkloadName) -> Option<&ReportEntry> {
        self.entries.iter().find(|entry| (entry.place, entry.named) == (place, named))
    }

    fn capacity(&self, entry: &ReportEntry) -> Option<f64> {
        let baseline = self.entry(0, entry.named.baseline())?;
        Some(baseline.busiest_node_cpu_micros()? / entry.busiest_node_cpu_micros()?).filter(|ratio| ratio.is_finite())
    }

    /// The rate over the baseline's. Without a limit that tells nothing, since nodes may share processors.
    fn gain(&self, entry: &ReportEntry) -> Option<f64> {
        self.cpu_limit?;
        Some(entry.rate()? / self.entry(0, entry.named.baseline())?.rate()?)
    }

    fn share_of_limit(&self, entry: &ReportEntry) -> Option<f64> {
        Some(entry.cores_used()? / self.cpu_limit?)
    }

    fn workloads(&self) -> impl Iterator<Item = WorkloadName> {
        WorkloadName::value_variants()
            .iter()
            .copied()
            .filter(|named| self.entries.iter().any(|entry| entry.named == *named))
    }

    pub(super) fn text(&self) -> String {
        let mut lines = match self.cpu_limit {
            None => vec![self.format_table("capacity", 2, &|entry| self.capacity(entry)), format!("{CAPACITY_NOTE}\n")],
            Some(_) => vec![
                self.format_table("transactions a second", 0, &ReportEntry::rate),
                self.format_table("gain", 2, &|entry| self.gain(entry)),
                self.format_table("share of the limit used", 2, &|entry| self.share_of_limit(entry)),
                format!("{GAIN_NOTE}\n"),
            ],
        };
        let counts = WORK_COUNTER_COLUMNS.iter().map(|(_, heading)| *heading);
        let headings = ["busiest", "uneven"].into_iter().chain(counts).chain(["at rest", "moved"]);
        lines.push(format_line("for each transaction", headings.map(str::to_owned)));
        for named in self.workloads() {
            lines.push(named.workload().name().to_owned());
            lines.extend(
                self.entries.iter().filter(|entry| entry.named == named).map(|entry| self.format_cost_line(entry)),
            );
        }
        format!("{}\n\n{LEGEND}\nbuild      {}", lines.join("\n"), profile::describe("scale"))
    }

    /// One figure, with a line for each workload and a column for each cluster.
    fn format_table(&self, title: &str, digits: usize, figure: &dyn Fn(&ReportEntry) -> Option<f64>) -> String {
        let mut table = format_line(title, self.clusters.iter().map(|cluster| cluster.label.clone())) + "\n";
        for named in self.workloads() {
            let cell = |place| format_figure(self.entry(place, named).and_then(figure), digits);
            table += &format_line(named.workload().name(), (0..self.clusters.len()).map(cell));
            table.push('\n');
        }
        table
    }

    fn format_cost_line(&self, entry: &ReportEntry) -> String {
        let MeasuredWorkload { rest, late_moves, .. } = entry.measured;
        let cpu = [format_figure(entry.busiest_node_cpu_micros(), 0), format_figure(entry.imbalance(), 2)];
        let placement =
            [rest.map_or("never".to_owned(), |time| format!("{} s", time.as_secs())), late_moves.to_string()];
        let figures =
            cpu.into_iter().chain(entry.per_transaction_counts().map(|count| format_figure(count, 2))).chain(placement);
        format_line(&format!("  {}", self.clusters[entry.place].label), figures)
    }

    pub(super) fn json(&self) -> Value {
        let result = |entry: &ReportEntry| {
            let (cluster, measured) = (&self.clusters[entry.place], &entry.measured);
            let counts = WORK_COUNTER_COLUMNS
                .iter()
                .zip(entry.per_transaction_counts())
                .map(|((name, _), count)| ((*name).to_owned(), json!(count)));
            json!({
                "workload": entry.named.to_possible_value().map(|value| value.get_name().to_owned()),
                "cluster": cluster.label,
                "nodes": cluster.nodes,
                "capacity": self.capacity(entry),
                "busiest_cpu_microseconds": entry.busiest_node_cpu_micros(),
                "busiest_over_mean": entry.imbalance(),
                "transactions_per_second": entry.rate(),
                "gain": self.gain(entry),
                "share_of_cpu_limit": self.share_of_limit(entry),
                "counts": Map::from_iter(counts),
                "seconds_to_rest": measured.rest.map(|time| time.as_secs()),
                "moved_ranges": measured.late_moves,
                "ranges": measured.ranges,
            })
        };
        let results = Vec::from_iter(self.entries.iter().map(result));
        json!({ "schema": 1, "build": profile::NAME, "cpu_limit": self.cpu_limit, "results": results })
    }
}

fn format_line(name: &str, figures: impl Iterator<Item = String>) -> String {
    let (first, each) = NAME_AND_FIGURE_WIDTHS;
    figures.fold(format!("{name:<first$}"), |line, figure| format!("{line}{figure:>each$}"))
}

fn format_figure(value: Option<f64>, digits: usize) -> String {
    value.map_or_else(|| "-".to_owned(), |value| format!("{value:.digits$}"))
}
