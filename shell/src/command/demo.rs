//! `quorate demo`: a cluster in this process, a shell on it, and ways to break it.

use super::local::{DataLocation, InjectedFaults, LocalCluster, NodeState};
use super::playground::Playground;
use super::relay::NodeGeography;
use super::sql::{converse, run_scripts};
use super::web::USUAL_PORT;
use super::{CommandContext, runtime};
use crate::client::SqlError;
use crate::exit::{Exit, Failure};
use crate::render::Format;
use crate::repl::{DemoControl, DemoReply, Shell, ShellOptions};
use async_trait::async_trait;
use clap::Args;
use quorate::http::{ConsoleKey, HttpListener};
use quorate::node::Node;
use quorate_bench::target::{Connection, EmbeddedTarget, Row, Target as _, TargetError};
use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::Duration;
use tokio::task::JoinHandle;
use tokio::time::Instant;

const EXAMPLES: &str = "\
Examples:
  quorate demo                              then: \\demo kill 2, a query, \\demo start 2
  quorate demo                              then: \\demo pause pre-commit, \\demo kill coordinator
  quorate demo                              then: \\demo cut 1 2, \\demo slow 3, \\demo heal
  quorate demo --regions                    then: a query, \\demo kill 1, the query again
  quorate demo -n 5 --dir ./demo            five nodes whose data survive
  quorate demo --no-shell -e 'SHOW NODES'";

/// Time limit for watching a recovery.
const RECOVERY_TIMEOUT: Duration = Duration::from_secs(15);
/// Interval at which the recovery is polled.
const SETTLE_STEP: Duration = Duration::from_millis(20);
pub(super) const MAX_NODES: u64 = 9;
/// Time limit for the other nodes to get all replicas before a node is stopped.
const SETTLE_TIMEOUT: Duration = Duration::from_secs(5);
/// The time that `\demo slow` adds to each fsync.
const SLOW_FSYNC: Duration = Duration::from_millis(500);
const WATCH_HEALTH: &str = "Within some seconds: SELECT * FROM quorate.warnings;   SHOW RANGES;   \\demo heal";

/// Start a demo cluster in this process, with a shell.
#[derive(Debug, Args)]
#[command(before_help = EXAMPLES)]
pub struct DemoArgs {
    /// How many nodes
    #[arg(short = 'n', long, default_value_t = 3, value_parser = clap::value_parser!(u64).range(1..=MAX_NODES))]
    nodes: u64,
    /// Keep the data in DIR/n1, DIR/n2, ...; in memory if left out
    #[arg(long)]
    dir: Option<PathBuf>,
    /// Spread the nodes over three regions, with the delays between them
    #[arg(long, conflicts_with = "dir")]
    regions: bool,
    /// Run a statement or meta-command first (repeatable)
    #[arg(short = 'e', long = "execute", visible_short_alias = 'c', value_name = "SQL")]
    execute: Vec<String>,
    /// Exit after these, without a shell
    #[arg(long)]
    no_shell: bool,
    /// Format of results
    #[arg(long, value_enum)]
    format: Option<Format>,
}

/// Three regions, over which the nodes are dealt in turn.
struct Regions;

impl Regions {
    /// The name of each, and its round trip to the next in milliseconds.
    const ALL: [(&str, u64); 3] = [("us-east", 60), ("us-west", 140), ("eu-west", 80)];
}

impl NodeGeography for Regions {
    fn locality(&self, node: usize) -> String {
        format!("region={}", Regions::ALL[node % 3].0)
    }

    fn round_trip(&self, one: usize, other: usize) -> Duration {
        let first = [(one, other), (other, one)].into_iter().find(|(first, next)| (first + 1) % 3 == next % 3);
        Duration::from_millis(first.map_or(0, |(first, _)| Regions::ALL[first % 3].1))
    }
}

/// Runs the cluster and the shell.
pub fn run(context: &CommandContext, args: DemoArgs) -> Result<(), Failure> {
    let keeping = crate::allocator::keep_within(quorate::node::MemoryBudget::LEAST);
    let runtime = runtime()?;
    runtime.spawn(keeping);
    let count = usize::try_from(args.nodes).unwrap_or(1);
    let keep = match &args.dir {
        Some(directory) => DataLocation::Directory(made(directory)?),
        None => DataLocation::Memory,
    };
    let started = match args.regions {
        true => runtime.block_on(LocalCluster::start_spread(count, true, Arc::new(Regions))),
        false => runtime.block_on(LocalCluster::start(count, &keep, true)),
    };
    let cluster = Arc::new(started.map_err(|error| Failure::of_start(&error))?);
    let interactive = context.terminal.stdin && !args.no_shell;
    let control =
        Arc::new(DemoCluster { cluster: cluster.clone(), paused: Mutex::default(), console: OnceLock::new() });
    let playground = Arc::new(Playground::new(cluster.clone(), control.clone()));
    let bind = |port| runtime.block_on(HttpListener::bind_demo(port, playground.clone()));
    let console = bind(USUAL_PORT).or_else(|_| bind(0)).ok();
    let key = console.as_ref().map(|console| control.console.get_or_init(|| console.key().clone()));
    if interactive && !context.global.quiet {
        greet(&cluster, &args, key);
    }
    let options = ShellOptions {
        format: args.format,
        keep_going: false,
        quiet: context.global.quiet,
        setup: Vec::new(),
        interactive,
    };
    let shell = Shell::connect(runtime.handle().clone(), cluster.clone(), options, context.terminal);
    let done = shell.map_err(Failure::from).and_then(|shell| {
        let mut shell = shell.with_demo(control.clone());
        let done = talk(&mut shell, &args, interactive);
        shell.close();
        done
    });
    drop(console);
    runtime.block_on(playground.close());
    let stopped = runtime.block_on(cluster.shutdown()).map_err(|error| Failure::of_start(&error));
    done.and(stopped)
}

fn talk(shell: &mut Shell, args: &DemoArgs, interactive: bool) -> Result<(), Failure> {
    if !interactive {
        shell.watch_interrupts();
    }
    if !args.execute.is_empty() {
        run_scripts(shell, &args.execute, &[])?;
    }
    match (interactive, args.no_shell) {
        (true, _) => converse(shell, None),
        (false, false) => run_scripts(shell, &[], &[]),
        (false, true) => Ok(()),
    }
}

fn made(directory: &PathBuf) -> Result<PathBuf, Failure> {
    std::fs::create_dir_all(directory)
        .map_err(|error| Failure::new(Exit::Directory, format!("cannot make {}: {error}", directory.display())))?;
    Ok(directory.clone())
}

fn greet(cluster: &LocalCluster, args: &DemoArgs, console: Option<&ConsoleKey>) {
    let states = cluster.states();
    let data = match &args.dir {
        Some(directory) => format!("data is kept in {}", directory.display()),
        None => "data is in memory and is lost on exit".to_owned(),
    };
    let plural = if states.len() == 1 { "node" } else { "nodes" };
    eprintln!("quorate {} · {} {plural} in this process · {data}", env!("CARGO_PKG_VERSION"), states.len());
    if args.regions {
        let link =
            |at: usize| format!("{} ─ {} {} ms", Regions::ALL[at].0, Regions::ALL[(at + 1) % 3].0, Regions::ALL[at].1);
        eprintln!("  delay  {}   {}   {}", link(0), link(1), link(2));
    }
    if let Some(sql) = states.first().and_then(|state| state.sql) {
        eprintln!("  psql   psql \"postgres://root@{sql}/postgres\"");
    }
    if let Some(console) = console {
        eprintln!("  watch  {}", console.login_url());
    }
    eprintln!("  help   \\?  meta-commands   \\h SELECT  syntax   \\demo  break things");
}

/// Carries out the `\demo` commands.
pub(super) struct DemoCluster {
    cluster: Arc<LocalCluster>,
    /// The paused transfer, if any. The lock is held only briefly.
    paused: Mutex<Option<Paused>>,
    console: OnceLock<ConsoleKey>,
}

/// A transfer between two ranges that has all votes and no outcome.
struct Paused {
    /// The node that coordinates it.
    coordinator: usize,
    transaction: String,
    /// The balances before the transfer.
    before: Vec<i64>,
    committing: JoinHandle<Result<(), String>>,
}

#[async_trait]
impl DemoControl for DemoCluster {
    async fn control(&self, words: &[&str]) -> Result<Option<DemoReply>, SqlError> {
        let (number, text) = match words {
            [] | ["ls"] => (0, self.list()),
            ["kill", "coordinator"] => self.kill_coordinator().await?,
            ["kill", node] => (self.number(node)?, self.kill(self.number(node)?).await?),
            ["stop", node] => (self.number(node)?, self.stop(self.number(node)?).await?),
            ["start", node] => (0, self.start(self.number(node)?).await?),
            ["cut", one, other] => (0, self.cut(self.number(one)?, self.number(other)?).await?),
            ["slow", node] => (0, self.slow(self.number(node)?).await?),
            ["heal"] => (0, self.heal()),
            ["pause", "pre-commit"] => (0, self.pause().await?),
            ["console"] => {
                (0, self.console.get().ok_or_else(|| SqlError::usage("the console found no port"))?.login_url())
            }
            ["resume"] => (0, self.resume().await?),
            _ => return Ok(None),
        };
        Ok(Some(DemoReply { text, session_lost: self.cluster.is_current(number) }))
    }
}

impl DemoCluster {
    fn number(&self, word: &str) -> Result<usize, SqlError> {
        let count = self.cluster.states().len();
        let number = word.parse().ok().filter(|number| (1..=count).contains(number));
        number.ok_or_else(|| SqlError::usage(format!("\"{word}\" is no node: there are 1 to {count}")))
    }

    fn list(&self) -> String {
        let lines = self.cluster.states().into_iter().map(|state| {
            let status = if state.running { "running" } else { "down" };
            let sql = state.sql.map(|sql| format!("   postgres://root@{sql}/postgres")).unwrap_or_default();
            let locality = state.locality.map(|locality| format!("{locality}   ")).unwrap_or_default();
            let slow = if state.faults.fsync_delay.is_zero() { "" } else { "   slow disk" };
            let cuts = String::from_iter(state.faults.cut.iter().map(|other| format!("   cut from {other}")));
            let id = state.id.filter(|id| *id != state.number as u64).map(|id| format!("   node_id {id}"));
            let id = id.unwrap_or_default();
            format!("  node {}   {status:<8} {locality}{}{sql}{id}{slow}{cuts}", state.number, state.address)
        });
        lines.collect::<Vec<_>>().join("\n")
    }

    /// Waits until the ranges are replicated, so that stopping a node loses nothing.
    async fn spare(&self) -> Result<(), SqlError> {
        let all_run = self.cluster.states().iter().all(|state| state.running);
        if !all_run || self.cluster.settle(SETTLE_TIMEOUT).await {
            return Ok(());
        }
        let error = SqlError::usage("the other nodes do not have all replicas yet");
        Err(error.with_hint("Try again in a moment; SHOW RANGES tells where replicas are."))
    }

    pub(super) async fn kill(&self, number: usize) -> Result<String, SqlError> {
        self.spare().await?;
        if !self.cluster.kill(number).await {
            return Err(not_running(number));
        }
        Ok(format!("node {number} killed, as by a crash: nothing flushed, no peer told. {}", self.outlook()))
    }

    async fn cut(&self, one: usize, other: usize) -> Result<String, SqlError> {
        if one == other {
            return Err(SqlError::usage("a link has two different nodes").with_hint("For example: \\demo cut 1 2"));
        }
        self.spare().await?;
        for (node, peer) in [(one, other), (other, one)] {
            self.cluster.change_faults(node, |faults| faults.cut.extend([peer]));
        }
        Ok(format!("the link between {} and {} is cut.\n{WATCH_HEALTH}", self.name(one), self.name(other)))
    }

    async fn slow(&self, number: usize) -> Result<String, SqlError> {
        self.spare().await?;
        self.cluster.change_faults(number, |faults| faults.fsync_delay = SLOW_FSYNC);
        let (name, delay) = (self.name(number), SLOW_FSYNC.as_millis());
        Ok(format!(
            "each fsync of {name} takes {delay} ms, which shows while rows are written steadily.\n{WATCH_HEALTH}"
        ))
    }

    fn heal(&self) -> String {
        for state in self.cluster.states() {
            self.cluster.change_faults(state.number, |faults| *faults = InjectedFaults::default());
        }
        "all links and disks work again. A node that was found unfit gains no leaders for at least 30 s.".to_owned()
    }

    /// A node by its number, and by its id where that differs: nodes join concurrently.
    fn name(&self, number: usize) -> String {
        match self.cluster.states()[number - 1].id {
            Some(id) if id != number as u64 => format!("node {number} (node_id {id})"),
            _ => format!("node {number}"),
        }
    }

    /// Starts a transfer between two ranges on a node other than the shell's, and pauses it before PreCommit.
    async fn pause(&self) -> Result<String, SqlError> {
        if self.paused().is_some() {
            return Err(SqlError::usage("a transfer is paused already").with_hint("\\demo resume lets it go on."));
        }
        let other = |state: &NodeState| state.running && !self.cluster.is_current(state.number);
        let coordinator = self.cluster.states().into_iter().find(other);
        let coordinator = coordinator.map(|state| state.number).ok_or_else(|| {
            SqlError::usage("no other node runs").with_hint("\\demo ls shows the nodes, \\demo start N starts one.")
        })?;
        let node = self.cluster.node(coordinator).ok_or_else(|| not_running(coordinator))?;
        let mut session = Session::open(&node).await?;
        session.make_accounts().await?;
        let before = session.balances().await?;
        node.hold_next_commit();
        let committing = tokio::spawn(async move { session.transfer().await });
        let transaction = tokio::time::timeout(SETTLE_TIMEOUT, node.held_commit()).await.ok().flatten();
        let Some(transaction) = transaction else {
            node.release_commits();
            let why = match committing.await {
                Ok(Err(why)) => why,
                _ => "it was over too soon".to_owned(),
            };
            return Err(SqlError::usage(format!("no transfer could be paused: {why}")));
        };
        // Nodes join concurrently, so their ids may differ from their numbers here.
        let id = node.id();
        let place = format!("node {coordinator} (node_id {id})");
        let text = format!(
            "transaction {transaction} moves 10 from account 1 to account 2, which lie in two ranges. Both have voted yes;\n\
             {place}, its coordinator, stops before PreCommit. Look at it, then resume it or kill its \
             coordinator:\n\
             \x20 SELECT * FROM quorate.in_doubt;   SELECT * FROM quorate.locks;\n\
             \x20 \\demo resume                      \\demo kill coordinator"
        );
        *self.paused() = Some(Paused { coordinator, transaction, before, committing });
        Ok(text)
    }

    fn paused(&self) -> MutexGuard<'_, Option<Paused>> {
        self.paused.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn take_paused(&self) -> Result<Paused, SqlError> {
        self.paused().take().ok_or_else(|| {
            SqlError::usage("no transaction is paused").with_hint("\\demo pause pre-commit begins one and pauses it.")
        })
    }

    async fn resume(&self) -> Result<String, SqlError> {
        let paused = self.take_paused()?;
        if let Some(node) = self.cluster.node(paused.coordinator) {
            node.release_commits();
        }
        Ok(match paused.committing.await {
            Ok(Ok(())) => format!("transaction {} is committed", paused.transaction),
            Ok(Err(why)) => format!("transaction {} is not committed: {why}", paused.transaction),
            Err(_) => format!("transaction {} has gone with its node", paused.transaction),
        })
    }

    /// Kills the coordinator of the held transaction, and watches what the ranges do.
    async fn kill_coordinator(&self) -> Result<(usize, String), SqlError> {
        let paused = self.take_paused()?;
        self.spare().await?;
        if !self.cluster.kill(paused.coordinator).await {
            return Err(not_running(paused.coordinator));
        }
        paused.committing.abort();
        let began = Instant::now();
        let mut lines =
            vec![format!("node {} killed; transaction {} is in doubt.", paused.coordinator, paused.transaction)];
        let witness = self.cluster.nodes().into_iter().next().ok_or_else(|| not_running(1))?;
        let mut session = Session::open(&witness).await?;
        let mut seen = Vec::new();
        while began.elapsed() < RECOVERY_TIMEOUT {
            let now = session.in_doubt(&paused.transaction).await.unwrap_or_default();
            if now != seen {
                let at = began.elapsed().as_secs_f64();
                let what = if now.is_empty() { "nothing is locked any more".to_owned() } else { now.join("; ") };
                lines.push(format!("  {at:6.2} s   {what}"));
                seen = now;
            }
            if seen.is_empty() && began.elapsed() > RECOVERY_TIMEOUT / 10 {
                break;
            }
            tokio::time::sleep(SETTLE_STEP).await;
        }
        let after = session.balances().await?;
        let outcome = if after == paused.before { "rolled it back" } else { "committed it" };
        let [from, to] = after[..] else { return Err(SqlError::usage("the accounts are gone")) };
        lines.push(format!("The ranges {outcome} without its coordinator: the accounts hold {from} and {to}."));
        lines.push(self.outlook());
        Ok((paused.coordinator, lines.join("\n")))
    }

    async fn stop(&self, number: usize) -> Result<String, SqlError> {
        self.spare().await?;
        match self.cluster.stop(number).await {
            Ok(true) => Ok(format!("node {number} stopped in good order. {}", self.outlook())),
            Ok(false) => Err(not_running(number)),
            Err(error) => Err(SqlError::of_session(&error)),
        }
    }

    async fn start(&self, number: usize) -> Result<String, SqlError> {
        let began = Instant::now();
        match self.cluster.restart(number).await {
            Ok(true) => {
                Ok(format!("node {number} is back ({:.1} s). {}", began.elapsed().as_secs_f64(), self.outlook()))
            }
            Ok(false) => Err(SqlError::usage(format!("node {number} is running"))),
            Err(error) => Err(SqlError::of_session(&error)),
        }
    }

    /// Describes the state of the cluster and which failures it can still survive.
    pub(super) fn outlook(&self) -> String {
        let states = self.cluster.states();
        outlook(states.iter().filter(|state| state.running).count(), states.len())
    }
}

/// A session for the demo's own statements.
struct Session {
    connection: Box<dyn Connection>,
}

impl Session {
    async fn open(node: &Node) -> Result<Session, SqlError> {
        let connection = EmbeddedTarget::new(std::slice::from_ref(node), "a node").connect(0).await;
        Ok(Session { connection: connection.map_err(told)? })
    }

    async fn query(&mut self, sql: &str) -> Result<Vec<Row>, SqlError> {
        self.connection.query(sql).await.map_err(told)
    }

    /// Two accounts in two ranges, if they are not there.
    async fn make_accounts(&mut self) -> Result<(), SqlError> {
        for sql in [
            "CREATE TABLE IF NOT EXISTS demo_account (id INT PRIMARY KEY, balance INT NOT NULL)",
            "ALTER TABLE demo_account SPLIT AT VALUES (2)",
            "INSERT INTO demo_account VALUES (1, 100), (2, 0) ON CONFLICT DO NOTHING",
            "SET commit_protocol = 'three_phase'",
        ] {
            self.query(sql).await?;
        }
        Ok(())
    }

    async fn transfer(&mut self) -> Result<(), String> {
        let sql = "UPDATE demo_account SET balance = balance + CASE id WHEN 1 THEN -10 ELSE 10 END";
        self.connection.query(sql).await.map(drop).map_err(|error| error.to_string())
    }

    /// The state of the transaction in each range.
    async fn in_doubt(&mut self, transaction: &str) -> Result<Vec<String>, SqlError> {
        let rows = self
            .query(&format!(
                "SELECT 'r' || range_id || ' ' || key || ': ' || state || CASE WHEN recovering THEN \
                 ', being recovered' ELSE '' END FROM quorate.in_doubt WHERE transaction = '{transaction}' \
                 ORDER BY range_id"
            ))
            .await?;
        Ok(rows.iter().map(|row| row[0].text().to_owned()).collect())
    }

    async fn balances(&mut self) -> Result<Vec<i64>, SqlError> {
        let rows = self.query("SELECT balance FROM demo_account ORDER BY id").await?;
        Ok(rows.iter().map(|row| row[0].int()).collect())
    }
}

fn told(error: TargetError) -> SqlError {
    SqlError::usage(error.to_string())
}

fn not_running(number: usize) -> SqlError {
    SqlError::usage(format!("node {number} is not running")).with_hint(format!("\\demo start {number} starts it."))
}

/// Describes the availability with `running` of `all` nodes, if each range has a replica on up to three of them.
fn outlook(running: usize, all: usize) -> String {
    let replicas = all.min(3);
    let down = all - running;
    let spare = (replicas - 1) / 2;
    let left = format!("{running} of {all} nodes are up");
    if down > spare {
        let has = if all > replicas { "may have" } else { "has" };
        format!("{left}: some data {has} no majority. Statements on it wait, nothing is lost.")
    } else if down == spare {
        format!("{left}: still available, no further failure tolerated.")
    } else {
        format!("{left}: {} more may fail.", spare - down)
    }
}

#[cfg(test)]
mod tests {
    use super::outlook;

    #[test]
    fn the_outlook_counts_majorities() {
        assert_eq!(outlook(3, 3), "3 of 3 nodes are up: 1 more may fail.");
        assert_eq!(outlook(2, 3), "2 of 3 nodes are up: still available, no further failure tolerated.");
        assert!(outlook(1, 3).contains("no majority"));
        assert!(outlook(1, 1).contains("no further failure"));
        assert!(outlook(3, 5).contains("no majority"));
    }
}
