//! `quorate demo`: a cluster in this process, a shell on it, and ways to break it.

mod control;
mod sample;

pub(super) use control::DemoCluster;

use super::local::{DataLocation, LocalCluster};
use super::playground::Playground;
use super::ports::try_bind;
use super::relay::NodeGeography;
use super::sql::{ShellTarget, run_interactive, run_scripts};
use super::target::OpenedTarget;
use super::web::{DEFAULT_HTTP_PORT, HttpAddress};
use super::{CommandContext, runtime};
use crate::exit::{ExitStatus, Failure};
use crate::render::Format;
use crate::repl::{Shell, ShellOptions};
use clap::Args;
use quorate::http::{ConsoleKey, HttpListener};
use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

const EXAMPLES: &str = "\
Examples:
  quorate demo                              three nodes with sample data; \\demo lists the faults
  quorate demo --regions                    then: a query, \\demo kill 1, the query again
  quorate demo --empty --sql-addr 127.0.0.1:5432
  quorate demo -n 5 --dir ./demo            five nodes that keep their data
  quorate demo --no-shell -e 'SHOW NODES'";

/// The port for SQL clients that the first node takes if it is free.
const DEFAULT_SQL_PORT: u16 = 7432;
pub(super) const MAX_NODES: u64 = 9;

/// Start a demo cluster in this process, with a shell.
#[derive(Debug, Args)]
#[command(before_help = EXAMPLES)]
pub struct DemoArgs {
    /// Number of nodes
    #[arg(
        short = 'n',
        long,
        default_value_t = 3,
        value_parser = clap::value_parser!(u64).range(1..=MAX_NODES),
        help_heading = "Cluster"
    )]
    nodes: u64,
    /// Keep the data in DIR/n1, DIR/n2, ...; in memory if left out
    #[arg(long, help_heading = "Cluster")]
    dir: Option<PathBuf>,
    /// Spread the nodes over three regions, with the delays between them
    #[arg(long, conflicts_with = "dir", help_heading = "Cluster")]
    regions: bool,
    /// Load the sample tables, also for a script or with --dir
    ///
    /// Without this flag, they are loaded only if the shell is on a terminal and there is no -e and no --dir.
    #[arg(long, help_heading = "Cluster")]
    sample: bool,
    /// Do not load the sample tables
    #[arg(long, conflicts_with = "sample", help_heading = "Cluster")]
    empty: bool,
    /// Where SQL clients reach node 1 [default: 127.0.0.1:7432, or a free port]
    #[arg(long, value_name = "ADDR", help_heading = "Addresses")]
    sql_addr: Option<SocketAddr>,
    /// Address of the console, or off [default: 127.0.0.1:7480, or a free port]
    #[arg(long, value_name = "ADDR", default_value = "auto", hide_default_value = true, help_heading = "Addresses")]
    http_addr: HttpAddress,
    /// Run a statement or meta-command first (repeatable)
    #[arg(short = 'e', long = "execute", visible_short_alias = 'c', value_name = "SQL", help_heading = "Shell")]
    execute: Vec<String>,
    /// Exit after the statements of -e, without a shell
    #[arg(long, help_heading = "Shell")]
    no_shell: bool,
    /// Format of results
    #[arg(long, value_enum, help_heading = "Shell")]
    format: Option<Format>,
}

impl DemoArgs {
    /// Whether to load the sample. A script or a directory gets it only on request, since it may have tables of the
    /// same names, or count tables and ranges.
    fn wants_sample(&self, interactive: bool) -> bool {
        self.sample || (interactive && !self.empty && self.execute.is_empty() && self.dir.is_none())
    }

    /// Fails if an address that a flag names cannot be used.
    fn check_addresses(&self) -> Result<(), Failure> {
        let http = match self.http_addr {
            HttpAddress::At(address) => Some(address),
            HttpAddress::Auto | HttpAddress::Off => None,
        };
        // The sockets stay open until both are checked, in case the flags name the same port.
        let mut sockets = Vec::new();
        for (what, flag, address) in [("SQL clients", "--sql-addr", self.sql_addr), ("HTTP", "--http-addr", http)] {
            let Some(address) = address else { continue };
            if address.ip() != Ipv4Addr::LOCALHOST {
                return Err(Failure::new(
                    ExitStatus::Usage,
                    format!("{flag} {address}: the demo listens on 127.0.0.1 only"),
                )
                .with_hint("`quorate start` runs a node that other machines can reach."));
            }
            sockets.push(try_bind(TcpListener::bind, what, flag, address)?);
        }
        drop(sockets);
        Ok(())
    }
}

/// Three regions, over which the nodes are dealt in turn.
struct DemoRegions;

impl DemoRegions {
    /// The name of each, and its round trip to the next in milliseconds.
    const NAMES_AND_RTT_MS: [(&str, u64); 3] = [("us-east", 60), ("us-west", 140), ("eu-west", 80)];
}

impl NodeGeography for DemoRegions {
    fn locality(&self, node: usize) -> String {
        format!("region={}", DemoRegions::NAMES_AND_RTT_MS[node % 3].0)
    }

    fn round_trip(&self, one: usize, other: usize) -> Duration {
        let first = [(one, other), (other, one)].into_iter().find(|(first, next)| (first + 1) % 3 == next % 3);
        Duration::from_millis(first.map_or(0, |(first, _)| DemoRegions::NAMES_AND_RTT_MS[first % 3].1))
    }
}

/// Runs the cluster and the shell.
pub fn run(context: &CommandContext, args: DemoArgs) -> Result<(), Failure> {
    args.check_addresses()?;
    let keeping = crate::allocator::enforce_memory_budget(quorate::node::MemoryBudget::LEAST);
    let runtime = Arc::new(runtime()?);
    runtime.spawn(keeping);
    let count = usize::try_from(args.nodes).unwrap_or(1);
    let keep = match &args.dir {
        Some(directory) => DataLocation::Directory(create_directory(directory)?),
        None => DataLocation::Memory,
    };
    let sql_port = Some(args.sql_addr.map_or(DEFAULT_SQL_PORT, |address| address.port()));
    let started = match args.regions {
        true => runtime.block_on(LocalCluster::start_geo_distributed(count, sql_port, Arc::new(DemoRegions))),
        false => runtime.block_on(LocalCluster::start(count, &keep, sql_port)),
    };
    let cluster = Arc::new(started.map_err(|error| Failure::from_start_error(&error))?);
    let interactive = context.terminal.stdin && !args.no_shell;
    let control = Arc::new(DemoCluster::new(cluster.clone()));
    let playground = Arc::new(Playground::new(cluster.clone(), control.clone()));
    let console = runtime.block_on(open_console(args.http_addr, &playground));
    let done = console.and_then(|console| {
        let key = console.as_ref().map(|console| control.console.get_or_init(|| console.key().clone()));
        if let (true, Some(node)) = (args.wants_sample(interactive), cluster.node(1)) {
            runtime.block_on(sample::load(&node.db()))?;
        }
        if interactive && !context.global.quiet {
            print_banner(&cluster, &args, key);
        }
        let options = ShellOptions {
            format: args.format,
            keep_going: false,
            quiet: context.global.quiet,
            setup: Vec::new(),
            interactive,
        };
        let shell = Shell::connect(runtime.handle().clone(), cluster.clone(), options, context.terminal)?;
        let mut shell = shell.with_demo(control.clone());
        let opened = OpenedTarget::of_local_cluster(cluster.clone());
        shell.set_target_control(Arc::new(ShellTarget::new(context, runtime.clone(), opened)));
        let done = run_shell(&mut shell, &args, interactive);
        shell.close();
        done
    });
    runtime.block_on(playground.close());
    let stopped = runtime.block_on(cluster.shutdown()).map_err(|error| Failure::from_start_error(&error));
    done.and(stopped)
}

async fn open_console(address: HttpAddress, playground: &Arc<Playground>) -> Result<Option<HttpListener>, Failure> {
    let bind = |port| HttpListener::bind_demo(port, playground.clone());
    match address {
        HttpAddress::Off => Ok(None),
        HttpAddress::At(address) => bind(address.port())
            .await
            .map(Some)
            .map_err(|error| Failure::from_start_error(&error).with_hint("Choose another with --http-addr.")),
        HttpAddress::Auto => match bind(DEFAULT_HTTP_PORT).await {
            Ok(console) => Ok(Some(console)),
            Err(_) => Ok(bind(0).await.ok()),
        },
    }
}

fn run_shell(shell: &mut Shell, args: &DemoArgs, interactive: bool) -> Result<(), Failure> {
    if !interactive {
        shell.watch_interrupts();
    }
    if !args.execute.is_empty() {
        run_scripts(shell, &args.execute, &[])?;
    }
    match (interactive, args.no_shell) {
        (true, _) => run_interactive(shell, None),
        (false, false) => run_scripts(shell, &[], &[]),
        (false, true) => Ok(()),
    }
}

fn create_directory(directory: &PathBuf) -> Result<PathBuf, Failure> {
    std::fs::create_dir_all(directory).map_err(|error| {
        Failure::new(ExitStatus::Directory, format!("cannot make {}: {error}", directory.display()))
    })?;
    // The shell's `\cd` changes the meaning of a relative path while the nodes run.
    Ok(std::path::absolute(directory)?)
}

fn print_banner(cluster: &LocalCluster, args: &DemoArgs, console: Option<&ConsoleKey>) {
    let states = cluster.node_states();
    let data = match &args.dir {
        Some(directory) => format!("data is kept in {}", directory.display()),
        None => "data is in memory and is lost on exit".to_owned(),
    };
    let plural = if states.len() == 1 { "node" } else { "nodes" };
    eprintln!("quorate {} · {} {plural} in this process · {data}", env!("CARGO_PKG_VERSION"), states.len());
    if args.regions {
        let link = |at: usize| {
            format!(
                "{} ─ {} {} ms",
                DemoRegions::NAMES_AND_RTT_MS[at].0,
                DemoRegions::NAMES_AND_RTT_MS[(at + 1) % 3].0,
                DemoRegions::NAMES_AND_RTT_MS[at].1
            )
        };
        eprintln!("  delay  {}   {}   {}", link(0), link(1), link(2));
    }
    if let Some(sql) = states.first().and_then(|state| state.sql) {
        eprintln!("  psql   psql \"postgres://root@{sql}/postgres\"");
    }
    if let Some(console) = console {
        eprintln!("  watch  {}", console.login_url());
    }
    if args.wants_sample(true) {
        eprintln!("{}", sample::SAMPLE_BANNER_TEXT);
    }
    eprintln!("  help   \\?  meta-commands   \\h SELECT  syntax   \\demo  kill nodes, cut links");
}

#[cfg(test)]
mod tests {
    use super::DemoArgs;
    use clap::{Args as _, Command, FromArgMatches as _};

    #[test]
    fn only_a_plain_session_at_a_terminal_gets_the_sample_unasked() {
        let wants = |line: &str, interactive| {
            let matches = DemoArgs::augment_args(Command::new("demo")).try_get_matches_from(line.split(' ')).unwrap();
            DemoArgs::from_arg_matches(&matches).unwrap().wants_sample(interactive)
        };
        assert!(wants("demo", true) && wants("demo --regions", true));
        assert!(wants("demo --sample", false) && wants("demo --sample --dir d", true));
        assert!(!wants("demo", false));
        for line in ["demo --empty", "demo --dir d", "demo -e COMMIT"] {
            assert!(!wants(line, true), "{line}");
        }
    }
}
