//! `quorate bench scale`: the capacity of clusters of several sizes, by the method of [`quorate_bench::scale`].
//!
//! `processes.rs` starts the clusters on this machine, `measure.rs` runs one workload on one cluster, and `report.rs`
//! prints the tables. With `--cpu-limit`, `cpu_limit.rs` slows the nodes down, and the report compares their rates.
//!
//! Invariant: on a user's cluster it writes only to a database that it has created, and changes no setting.

mod cpu_limit;
mod measure;
mod processes;
mod report;

use super::super::{CommandContext, runtime, units};
use super::interrupt::Interrupt;
use super::{progress, target};
use crate::exit::Failure;
use clap::{Args, ValueEnum};
use measure::{MeasuredWorkload, MeasurementContext};
use processes::NodeProcesses;
use quorate_bench::scale::{ScaleWorkload, WorkloadSetup};
use quorate_bench::target::{QueryProtocol, Target};
use quorate_bench::tpcc::SchemaLayout;
use std::io::Write;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;

const EXAMPLES: &str = "\
Examples:
  quorate bench scale                                  1, 3 and 9 nodes on this machine
  quorate bench scale --nodes 1,5 --only partitioned
  quorate bench scale --cpu-limit 0.14                 measured rates of nodes that are equally slow
  quorate bench scale --baseline ./quorate-0.4.0       against one node of another release
  quorate bench scale --url URL --url URL1,URL2,URL3   two clusters of your own machines";

/// The capacity of clusters of several sizes: one over the busiest node's CPU time for each transaction.
#[derive(Debug, Args)]
#[command(before_help = EXAMPLES)]
pub(super) struct ScaleArgs {
    /// Sizes of the clusters to start on this machine; the first is the baseline
    #[arg(
        long,
        value_name = "N,...",
        value_delimiter = ',',
        default_value = "1,3,9",
        value_parser = clap::value_parser!(u8).range(1..=30),
        help_heading = "Clusters"
    )]
    nodes: Vec<u8>,
    /// A running cluster instead: one URL for each node; repeat it for more clusters
    ///
    /// The benchmark works in a database of its own, which it drops. The role needs CREATEDB and pg_monitor. The load is as heavy as
    /// the cluster allows, and draws leaders and replicas after it.
    #[arg(
        long,
        value_name = "URL,...",
        conflicts_with_all = ["nodes", "program", "baseline", "dir", "cpu_limit"],
        help_heading = "Clusters"
    )]
    url: Vec<String>,
    /// Take one node of this program as the baseline
    #[arg(long, value_name = "FILE", help_heading = "Clusters", hide_short_help = true)]
    baseline: Option<PathBuf>,
    /// Start the nodes with this program [default: this one]
    #[arg(long, value_name = "FILE", help_heading = "Clusters", hide_short_help = true)]
    program: Option<PathBuf>,
    /// Keep their data below this directory while they run [default: the temporary one]
    #[arg(long, help_heading = "Clusters")]
    dir: Option<PathBuf>,
    /// Limit each node to so many cores, such as 0.14, and compare the measured rates; needs root
    ///
    /// The limit begins once the ranges are placed. A limited node runs in bursts, and so batches more than a machine
    /// of its own would. That flatters larger clusters, as does the lack of a real network.
    #[arg(long, value_name = "CORES", value_parser = cpu_limit::parse, help_heading = "Clusters")]
    cpu_limit: Option<f64>,
    /// Only these workloads
    #[arg(long, value_name = "NAME,...", value_enum, value_delimiter = ',', help_heading = "Workload")]
    only: Vec<WorkloadName>,
    /// How many times smaller the tables are than TPC-C's, and than 4 million rows
    #[arg(
        long,
        value_name = "FACTOR",
        default_value_t = 20,
        value_parser = clap::value_parser!(u32).range(1..=1_000),
        help_heading = "Workload"
    )]
    shrink: u32,
    /// Clients on each node [default: 16; 4 for new orders]
    ///
    /// Under --cpu-limit the defaults are 96 for reads, 64 for updates and 8 for new orders.
    #[arg(long, value_parser = clap::value_parser!(u16).range(1..=900), help_heading = "Workload")]
    clients: Option<u16>,
    /// Order lines that another warehouse supplies
    #[arg(
        long,
        value_name = "PERCENT",
        default_value_t = 1,
        value_parser = clap::value_parser!(u8).range(0..=100),
        help_heading = "Workload",
        hide_short_help = true
    )]
    remote_stock: u8,
    /// Measurements of each workload on each cluster; the medians are printed
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u8).range(1..), help_heading = "Measurement")]
    runs: u8,
    /// The time of one measurement
    #[arg(long, value_name = "TIME", default_value = "10s", value_parser = parse_positive_duration, help_heading = "Measurement")]
    duration: Duration,
    /// The time without a move after which the ranges count as placed
    #[arg(
        long,
        value_name = "TIME",
        default_value = "25s",
        value_parser = units::parse_duration,
        help_heading = "Measurement",
        hide_short_help = true
    )]
    calm: Duration,
    /// Measure although ranges still move after this time
    #[arg(
        long,
        value_name = "TIME",
        default_value = "3m",
        value_parser = units::parse_duration,
        help_heading = "Measurement",
        hide_short_help = true
    )]
    settle: Duration,
    /// The report as a JSON object
    #[arg(long, help_heading = "Measurement")]
    json: bool,
}

/// The workloads by their names on the command line.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum WorkloadName {
    /// Reads of one table by key
    Reads,
    /// Updates of one table by key
    Updates,
    /// TPC-C's new orders, in plain tables
    Plain,
    /// New orders in tables that are partitioned by warehouse
    Partitioned,
}

impl WorkloadName {
    fn workload(self) -> ScaleWorkload {
        match self {
            WorkloadName::Reads => ScaleWorkload::Reads,
            WorkloadName::Updates => ScaleWorkload::Updates,
            WorkloadName::Plain => ScaleWorkload::Orders(SchemaLayout::Plain),
            WorkloadName::Partitioned => ScaleWorkload::Orders(SchemaLayout::Partitioned),
        }
    }

    /// The workload of the baseline that it is compared with: one node has no reason for partitions.
    fn baseline(self) -> WorkloadName {
        if self == WorkloadName::Partitioned { WorkloadName::Plain } else { self }
    }
}

fn parse_positive_duration(text: &str) -> Result<Duration, String> {
    Some(units::parse_duration(text)?)
        .filter(|time| !time.is_zero())
        .ok_or_else(|| "it must be more than zero".to_owned())
}

/// A cluster to measure.
struct ClusterSpec {
    /// The name under which the report lists the cluster.
    label: String,
    nodes: usize,
    source: ClusterSource,
}

enum ClusterSource {
    /// Processes of this program, which are started anew for each workload.
    Program(PathBuf),
    Servers(Arc<dyn Target>),
}

impl ScaleArgs {
    /// The clusters, the baseline first.
    fn clusters(&self) -> Result<Vec<ClusterSpec>, Failure> {
        let cluster =
            |nodes: usize, source| ClusterSpec { label: units::pluralize(nodes as u64, "node"), nodes, source };
        let running = |urls: &String| {
            let urls: Vec<String> = urls.split(',').map(str::to_owned).collect();
            Ok(cluster(
                urls.len(),
                ClusterSource::Servers(target::remote_target("--url", &urls, QueryProtocol::Prepared)?),
            ))
        };
        if !self.url.is_empty() {
            return self.url.iter().map(running).collect();
        }
        let program = self.program.clone().map_or_else(std::env::current_exe, Ok)?;
        let other = |other| ClusterSpec { label: "baseline".to_owned(), ..cluster(1, ClusterSource::Program(other)) };
        let own = self.nodes.iter().map(|nodes| cluster((*nodes).into(), ClusterSource::Program(program.clone())));
        Ok(self.baseline.clone().map(other).into_iter().chain(own).collect())
    }

    /// The first line of the output.
    fn describe_place(&self, clusters: &[ClusterSpec]) -> String {
        let describe = |cluster: &ClusterSpec| match &cluster.source {
            ClusterSource::Servers(servers) => Some(servers.describe()),
            ClusterSource::Program(_) => None,
        };
        let servers: Vec<String> = clusters.iter().filter_map(describe).collect();
        if !servers.is_empty() {
            return format!("running on {}, in databases of its own", servers.join(" and on "));
        }
        let parent = self.dir.clone().unwrap_or_else(std::env::temp_dir);
        format!("running on new processes of this machine, with the data below {}", parent.display())
    }

    /// The workloads that the cluster at this place runs.
    fn workloads(&self, place: usize) -> impl Iterator<Item = WorkloadName> {
        let all = || WorkloadName::value_variants().iter().copied();
        let is_chosen = move |named: &WorkloadName| self.only.is_empty() || self.only.contains(named);
        all().filter(move |named| {
            let is_compared_with = all().filter(is_chosen).any(|chosen| chosen.baseline() == *named);
            if place == 0 { is_compared_with || is_chosen(named) && self.baseline.is_none() } else { is_chosen(named) }
        })
    }

    fn setup(&self, named: WorkloadName, nodes: usize) -> WorkloadSetup {
        let mut setup = WorkloadSetup::new(named.workload(), nodes, self.shrink);
        setup.clients = self.clients.map_or(setup.clients, usize::from);
        setup.remote_stock = self.remote_stock;
        setup
    }

    /// The clients on each node under a CPU limit. They must keep it busy although every message may wait a period.
    fn clients_under_limit(&self, workload: ScaleWorkload) -> usize {
        let default = match workload {
            ScaleWorkload::Reads => 96,
            ScaleWorkload::Updates => 64,
            // More would mostly conflict, since a node's warehouse has ten districts.
            _ => 8,
        };
        self.clients.map_or(default, usize::from)
    }
}

pub(super) fn run(context: &CommandContext, args: &ScaleArgs) -> Result<(), Failure> {
    let clusters = args.clusters()?;
    if let Some(limit) = args.cpu_limit {
        clusters.iter().try_for_each(|cluster| cpu_limit::check_fits_machine(limit, cluster.nodes))?;
    }
    // Each client needs a socket, and the usual limit is 1,024.
    let _ = quorate::server::raise_file_limit();
    context.print_progress(&args.describe_place(&clusters));
    let mut results = Vec::new();
    let done = runtime()?.block_on(async {
        let (status, interrupt) = (watch::Sender::new(String::new()), Interrupt::listen()?);
        for (place, cluster) in clusters.iter().enumerate() {
            for named in args.workloads(place) {
                context.print_progress(&format!("{}, {}", cluster.label, named.workload().name()));
                let (setup, shown) =
                    (args.setup(named, cluster.nodes), progress::show_status_line(context, status.subscribe()));
                let measured =
                    measure(cluster, &MeasurementContext { args, setup, status: &status, interrupt: &interrupt }).await;
                shown.finish();
                results.push(report::ReportEntry { place, named, measured: measured? });
            }
        }
        Ok(())
    });
    // The figures before a failure may have taken many minutes.
    if !results.is_empty() {
        let report = report::ScaleReport { clusters: &clusters, entries: &results, cpu_limit: args.cpu_limit };
        writeln!(std::io::stdout(), "{}", if args.json { report.json().to_string() } else { report.text() })?;
    }
    done
}

async fn measure(cluster: &ClusterSpec, measurement: &MeasurementContext<'_>) -> Result<MeasuredWorkload, Failure> {
    let measured = match &cluster.source {
        ClusterSource::Servers(servers) => measurement.run(servers, None).await,
        ClusterSource::Program(program) => {
            let processes = measurement.interrupt.guard(NodeProcesses::start(program, measurement)).await?;
            measurement.run(&processes.target(), Some(&processes)).await
        }
    };
    measured.map_err(|failure| match &cluster.source {
        // The terminal's signal also reaches the nodes, whose clients then fail.
        ClusterSource::Program(_) if measurement.interrupt.has_come() => Interrupt::failure(),
        _ => failure,
    })
}
