//! The flags of `quorate bench tpcc`.

use super::super::units;
use super::faults::Fault;
use clap::parser::ValueSource;
use clap::{ArgMatches, Args, Command, FromArgMatches, Id, ValueEnum};
use quorate_bench::target::{Isolation, QueryProtocol};
use quorate_bench::tpcc::{Options, SchemaLayout, TerminalPacing};
use std::ops::RangeInclusive;
use std::path::PathBuf;
use std::time::Duration;

const EXAMPLES: &str = "\
Examples:
  quorate bench tpcc                                     all steps, 3 nodes in this process
  quorate bench tpcc init --url URL -w 10 && quorate bench tpcc run --url URL
  quorate bench tpcc --kill 2@5s..12s --html run.html    a crash in the middle of the run";

const DEFAULT_NODES: usize = 3;

/// One step of a benchmark.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(super) enum BenchStep {
    /// Make the tables anew and fill them
    Init,
    /// Run the transactions
    Run,
    /// Check the twelve consistency conditions
    Check,
    /// Test atomicity and isolation, as in clause 3
    Acid,
    /// Drop the benchmark's tables and procedures
    Cleanup,
}

/// TPC-C-style orders and payments (unaudited).
#[derive(Debug, Args)]
#[command(before_help = EXAMPLES)]
pub(super) struct TpccArgs {
    // This field comes first, because each of the others takes its flag out of the matches.
    #[command(flatten)]
    pub given: GivenFlags,
    /// One step; all if left out
    #[arg(value_enum)]
    pub step: Option<BenchStep>,
    /// Servers, separated by commas; its own nodes if left out [env: QUORATE_URL]
    ///
    /// The variable counts only without --nodes, --dir, --memory, --kill and --cut.
    #[arg(long, value_delimiter = ',', help_heading = "Database")]
    pub url: Vec<String>,
    /// Nodes in this process [default: 3]
    #[arg(long, value_parser = clap::value_parser!(u64).range(1..=9), help_heading = "Database")]
    pub nodes: Option<u64>,
    /// Keep their data here; in a temporary directory if left out
    #[arg(long, help_heading = "Database")]
    pub dir: Option<PathBuf>,
    /// Keep their data in memory: nothing is synced
    #[arg(long, conflicts_with = "dir", help_heading = "Database")]
    pub memory: bool,
    /// Drop tables of the benchmark's names even if it has not made them
    ///
    /// All that depends on them goes too. Without this flag, the benchmark replaces only the tables and procedures that it has made
    /// itself. If anything else is in the way, it names that and changes nothing. The step `run` drops nothing: with this flag, it
    /// writes to whatever tables it finds.
    #[arg(long, help_heading = "Database")]
    pub drop: bool,
    /// Run the same load on these servers too, in alternating turns
    #[arg(long, value_name = "URL", value_delimiter = ',', help_heading = "Database")]
    pub against: Vec<String>,
    /// Runs on each side of --against, each with its own --ramp and --duration
    #[arg(
        long,
        value_name = "N",
        default_value_t = 5,
        value_parser = clap::value_parser!(u64).range(1..=100),
        help_heading = "Database",
        hide_short_help = true
    )]
    pub turns: u64,
    /// Kill a node at a time of the measurement: 2@10s; 2@10s..15s restarts it
    ///
    /// With --kill or --cut, each node is a process of its own, and a kill is SIGKILL. Both flags can be repeated.
    #[arg(long, value_name = "NODE@TIME", value_parser = Fault::parse_kill, help_heading = "Database")]
    pub kill: Vec<Fault>,
    /// Cut the link between two nodes: 1-2@10s; 1-2@10s..15s heals it
    #[arg(long, value_name = "LINK@TIME", value_parser = Fault::parse_cut, help_heading = "Database")]
    pub cut: Vec<Fault>,
    /// Be one node of a run with faults, at this port of loopback. Only the command itself gives this flag.
    #[arg(long, hide = true, requires = "dir", help_heading = "Database")]
    pub serve_node: Option<u16>,
    /// Number of warehouses, which sets the size of the data
    ///
    /// Without this flag, the step `run` uses all that were loaded.
    #[arg(
        short,
        long,
        value_name = "N",
        default_value_t = 1,
        value_parser = clap::value_parser!(i64).range(1..=100_000),
        help_heading = "Workload"
    )]
    pub warehouses: i64,
    /// This driver's share of the warehouses, for init and run
    #[arg(
        long,
        value_name = "FIRST-LAST",
        value_parser = parse_range,
        help_heading = "Workload",
        hide_short_help = true
    )]
    pub range: Option<RangeInclusive<i64>>,
    /// Clients that work at the same time; 1,8,64 is a sweep
    ///
    /// With --spec, this is the number of connections that the terminals share: one for each, up to 32, if left out.
    #[arg(long, value_name = "N", default_value = "8", value_delimiter = ',', help_heading = "Workload")]
    pub clients: Vec<usize>,
    /// The specification's run: ten paced terminals for a warehouse
    ///
    /// It implies --fks. The defaults of --ramp and --duration are then 1m and 5m.
    #[arg(long, help_heading = "Workload")]
    pub spec: bool,
    /// Transactions a second of all clients; latency counts from the intended start
    #[arg(
        long,
        value_name = "N",
        value_parser = parse_rate,
        conflicts_with = "spec",
        help_heading = "Workload",
        hide_short_help = true
    )]
    pub rate: Option<f64>,
    /// Time of the measurement
    #[arg(
        long,
        value_name = "TIME",
        default_value = "20s",
        default_value_if("spec", "true", "5m"),
        value_parser = units::parse_duration,
        help_heading = "Workload"
    )]
    pub duration: Duration,
    /// Warm-up time before the measurement
    #[arg(
        long,
        value_name = "TIME",
        default_value = "2s",
        default_value_if("spec", "true", "1m"),
        value_parser = units::parse_duration,
        help_heading = "Workload",
        hide_short_help = true
    )]
    pub ramp: Duration,
    /// none, spec, or a factor of the specification's keying and think times
    #[arg(long, default_value = "none", value_parser = parse_pacing, help_heading = "Workload", hide_short_help = true)]
    pub pace: TerminalPacing,
    /// serializable, repeatable-read or read-committed
    #[arg(long, value_name = "LEVEL", default_value = "serializable", help_heading = "Workload")]
    pub isolation: Isolation,
    /// prepared, extended or simple (with --url)
    #[arg(long, default_value = "prepared", help_heading = "Workload", hide_short_help = true)]
    pub protocol: QueryProtocol,
    /// Seed of the random numbers
    ///
    /// Without this flag, the step `run` uses that of the load.
    #[arg(long, default_value_t = 1, help_heading = "Workload", hide_short_help = true)]
    pub seed: u64,
    /// Connections that load the data
    #[arg(long, default_value_t = 4, help_heading = "Workload", hide_short_help = true)]
    pub load_threads: usize,
    /// Partition every table but item by its warehouse
    #[arg(long, help_heading = "Workload", hide_short_help = true)]
    pub partitioned: bool,
    /// Add the foreign keys
    #[arg(long, help_heading = "Workload", hide_short_help = true)]
    pub fks: bool,
    /// Run each transaction as one call of a PL/pgSQL procedure
    #[arg(long, help_heading = "Workload")]
    pub procedures: bool,
    /// Retry limit of a transaction
    #[arg(long, default_value_t = 100, help_heading = "Workload", hide_short_help = true)]
    pub retry_budget: u32,
    /// The report as a JSON object
    #[arg(long, help_heading = "Report")]
    pub json: bool,
    /// The report also as a page with charts
    #[arg(long, value_name = "FILE", help_heading = "Report")]
    pub html: Option<PathBuf>,
}

impl TpccArgs {
    /// Whether this step is among those to do.
    pub fn includes(&self, step: BenchStep) -> bool {
        self.step.map_or(matches!(step, BenchStep::Init | BenchStep::Run | BenchStep::Check), |only| only == step)
    }

    pub fn node_count(&self) -> usize {
        self.nodes.map_or(DEFAULT_NODES, |nodes| nodes as usize)
    }

    pub fn faults(&self) -> Vec<Fault> {
        if self.includes(BenchStep::Run) { [self.kill.as_slice(), &self.cut].concat() } else { Vec::new() }
    }

    pub fn layout(&self) -> SchemaLayout {
        if self.partitioned { SchemaLayout::Partitioned } else { SchemaLayout::Plain }
    }

    /// The options of the load, and of the first run.
    pub fn options(&self) -> Options {
        Options {
            warehouses: self.warehouses,
            clients: self.clients[0],
            duration: self.duration,
            ramp: self.ramp,
            isolation: self.isolation,
            pace: self.pace,
            seed: self.seed,
            load_threads: self.load_threads,
            foreign_keys: self.fks || self.spec,
            retry_budget: self.retry_budget,
        }
    }
}

/// The flags on the command line, by the names of their fields. They tell a given value from an equal default.
#[derive(Debug)]
pub(super) struct GivenFlags(Vec<String>);

impl GivenFlags {
    pub fn has(&self, field: &str) -> bool {
        self.0.iter().any(|given| given == field)
    }
}

impl FromArgMatches for GivenFlags {
    fn from_arg_matches(matches: &ArgMatches) -> Result<GivenFlags, clap::Error> {
        let is_given = |id: &&str| matches.value_source(id) == Some(ValueSource::CommandLine);
        Ok(GivenFlags(matches.ids().map(Id::as_str).filter(is_given).map(str::to_owned).collect()))
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        GivenFlags::from_arg_matches(matches).map(|more| self.0.extend(more.0))
    }
}

impl Args for GivenFlags {
    fn augment_args(command: Command) -> Command {
        command
    }

    fn augment_args_for_update(command: Command) -> Command {
        command
    }
}

fn parse_rate(text: &str) -> Result<f64, &'static str> {
    text.parse().ok().filter(|rate: &f64| rate.is_finite() && *rate > 0.0).ok_or("a number above zero, such as 200")
}

fn parse_range(text: &str) -> Result<RangeInclusive<i64>, String> {
    let (first, last) = text.split_once('-').unwrap_or((text, text));
    match (first.parse(), last.parse()) {
        (Ok(first), Ok(last)) if 1 <= first && first <= last => Ok(first..=last),
        _ => Err("the first and the last warehouse, from 1, such as 11-20".to_owned()),
    }
}

fn parse_pacing(text: &str) -> Result<TerminalPacing, String> {
    match text {
        "none" => Ok(TerminalPacing::None),
        "spec" => Ok(TerminalPacing::Factor(1.0)),
        other => match other.parse::<f64>() {
            Ok(factor) if factor.is_finite() && factor >= 0.0 => Ok(TerminalPacing::Factor(factor)),
            _ => Err("none, spec, or a factor such as 0.1".to_owned()),
        },
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paces_are_factors_of_the_specification() {
        assert_eq!(parse_pacing("none"), Ok(TerminalPacing::None));
        assert_eq!(parse_pacing("spec"), Ok(TerminalPacing::Factor(1.0)));
        assert_eq!(parse_pacing("0.1"), Ok(TerminalPacing::Factor(0.1)));
        assert!(parse_pacing("-1").is_err() && parse_pacing("fast").is_err());
    }
}
