//! The `\demo` commands, which stop nodes, cut links and pause commits.

use crate::client::SqlError;
use crate::command::local::{InjectedFaults, LocalCluster, NodeState};
use crate::repl::{DemoControl, DemoReply};
use async_trait::async_trait;
use quorate::http::ConsoleKey;
use quorate::node::Node;
use quorate_bench::target::{Connection, EmbeddedTarget, Row, Target as _, TargetError};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::Duration;
use tokio::task::JoinHandle;
use tokio::time::Instant;

/// The commands of `\demo`.
const COMMANDS: &str = "  \\demo ls                 list the nodes and their addresses
  \\demo kill N             end node N as a crash would
  \\demo stop N             shut node N down cleanly
  \\demo start N            start node N again
  \\demo cut N M            cut the link between nodes N and M
  \\demo slow N             slow down the disk of node N
  \\demo heal               repair all links and disks
  \\demo pause pre-commit   begin a transfer between two ranges, and pause it in the middle of its commit
  \\demo resume             let the paused transfer finish
  \\demo kill coordinator   kill the node that runs the paused transfer, and watch the recovery
  \\demo console            print an address that logs in to the web console";

/// Time limit for watching a recovery.
const RECOVERY_TIMEOUT: Duration = Duration::from_secs(15);
/// Interval at which the recovery is polled.
const SETTLE_STEP: Duration = Duration::from_millis(20);
/// Time limit for the other nodes to get all replicas before a node is stopped.
const SETTLE_TIMEOUT: Duration = Duration::from_secs(5);
/// The time that `\demo slow` adds to each fsync.
const SLOW_FSYNC: Duration = Duration::from_millis(500);
const WATCH_HEALTH: &str = "Within some seconds: SELECT * FROM quorate.warnings;   SHOW RANGES;   \\demo heal";

/// Carries out the `\demo` commands.
pub(in crate::command) struct DemoCluster {
    cluster: Arc<LocalCluster>,
    /// The paused transfer, if any. The lock is held only briefly.
    paused: Mutex<Option<Paused>>,
    pub(super) console: OnceLock<ConsoleKey>,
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
    async fn control(&self, words: &[&str]) -> Result<DemoReply, SqlError> {
        let (number, text) = match words {
            [] | ["help"] => (0, format!("{}\n\n{COMMANDS}", self.list())),
            ["ls"] => (0, self.list()),
            ["kill", "coordinator"] => self.kill_coordinator().await?,
            ["kill", node] => (self.number(node)?, self.kill(self.number(node)?).await?),
            ["stop", node] => (self.number(node)?, self.stop(self.number(node)?).await?),
            ["start", node] => (0, self.start(self.number(node)?).await?),
            ["cut", one, other] => (0, self.cut(self.number(one)?, self.number(other)?).await?),
            ["slow", node] => (0, self.slow(self.number(node)?).await?),
            ["heal"] => (0, self.heal()),
            ["pause", "pre-commit"] => (0, self.pause().await?),
            ["console"] => {
                (0, self.console.get().ok_or_else(|| SqlError::usage("this demo has no console"))?.login_url())
            }
            ["resume"] => (0, self.resume().await?),
            _ => {
                let error = SqlError::usage(format!("there is no command \\demo {}", words.join(" ")));
                return Err(error.with_hint(format!("The commands are:\n{COMMANDS}")));
            }
        };
        Ok(DemoReply { text, session_lost: self.cluster.is_current(number) })
    }
}

impl DemoCluster {
    pub(super) fn new(cluster: Arc<LocalCluster>) -> DemoCluster {
        DemoCluster { cluster, paused: Mutex::default(), console: OnceLock::new() }
    }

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

    pub(in crate::command) async fn kill(&self, number: usize) -> Result<String, SqlError> {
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
    pub(in crate::command) fn outlook(&self) -> String {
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
