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
const DEMO_COMMANDS_HELP: &str = "  \\demo ls                 list the nodes and their addresses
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
const RECOVERY_POLL_INTERVAL: Duration = Duration::from_millis(20);
/// Time limit for the other nodes to get all replicas before a node is stopped.
const REPLICATION_TIMEOUT: Duration = Duration::from_secs(5);
/// The time that `\demo slow` adds to each fsync.
const INJECTED_FSYNC_DELAY: Duration = Duration::from_millis(500);
const WATCH_HEALTH_HINT: &str = "Within some seconds: SELECT * FROM quorate.warnings;   SHOW RANGES;   \\demo heal";

/// Carries out the `\demo` commands.
pub(in crate::command) struct DemoCluster {
    cluster: Arc<LocalCluster>,
    /// The paused transfer, if any. The lock is held only briefly.
    paused: Mutex<Option<PausedTransfer>>,
    pub(super) console: OnceLock<ConsoleKey>,
}

/// A transfer between two ranges that has all votes and no outcome.
struct PausedTransfer {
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
            [] | ["help"] => (0, format!("{}\n\n{DEMO_COMMANDS_HELP}", self.list_nodes())),
            ["ls"] => (0, self.list_nodes()),
            ["kill", "coordinator"] => self.kill_coordinator().await?,
            ["kill", node] => (self.parse_node_number(node)?, self.kill(self.parse_node_number(node)?).await?),
            ["stop", node] => (self.parse_node_number(node)?, self.stop(self.parse_node_number(node)?).await?),
            ["start", node] => (0, self.start(self.parse_node_number(node)?).await?),
            ["cut", one, other] => {
                (0, self.cut_link(self.parse_node_number(one)?, self.parse_node_number(other)?).await?)
            }
            ["slow", node] => (0, self.slow_down_disk(self.parse_node_number(node)?).await?),
            ["heal"] => (0, self.heal()),
            ["pause", "pre-commit"] => (0, self.start_paused_transfer().await?),
            ["console"] => {
                (0, self.console.get().ok_or_else(|| SqlError::usage_error("this demo has no console"))?.login_url())
            }
            ["resume"] => (0, self.resume().await?),
            _ => {
                let error = SqlError::usage_error(format!("there is no command \\demo {}", words.join(" ")));
                return Err(error.with_hint(format!("The commands are:\n{DEMO_COMMANDS_HELP}")));
            }
        };
        Ok(DemoReply { text, session_lost: self.cluster.is_current_gateway(number) })
    }
}

impl DemoCluster {
    pub(super) fn new(cluster: Arc<LocalCluster>) -> DemoCluster {
        DemoCluster { cluster, paused: Mutex::default(), console: OnceLock::new() }
    }

    fn parse_node_number(&self, word: &str) -> Result<usize, SqlError> {
        let count = self.cluster.node_states().len();
        let number = word.parse().ok().filter(|number| (1..=count).contains(number));
        number.ok_or_else(|| SqlError::usage_error(format!("\"{word}\" is no node: there are 1 to {count}")))
    }

    fn list_nodes(&self) -> String {
        let lines = self.cluster.node_states().into_iter().map(|state| {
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
    async fn wait_for_replication(&self) -> Result<(), SqlError> {
        let all_run = self.cluster.node_states().iter().all(|state| state.running);
        if !all_run || self.cluster.wait_for_replication(REPLICATION_TIMEOUT).await {
            return Ok(());
        }
        let error = SqlError::usage_error("the other nodes do not have all replicas yet");
        Err(error.with_hint("Try again in a moment; SHOW RANGES tells where replicas are."))
    }

    pub(in crate::command) async fn kill(&self, number: usize) -> Result<String, SqlError> {
        self.wait_for_replication().await?;
        if !self.cluster.kill(number).await {
            return Err(node_not_running_error(number));
        }
        Ok(format!(
            "node {number} killed, as by a crash: nothing flushed, no peer told. {}",
            self.describe_fault_tolerance()
        ))
    }

    async fn cut_link(&self, one: usize, other: usize) -> Result<String, SqlError> {
        if one == other {
            return Err(
                SqlError::usage_error("a link has two different nodes").with_hint("For example: \\demo cut 1 2")
            );
        }
        self.wait_for_replication().await?;
        for (node, peer) in [(one, other), (other, one)] {
            self.cluster.change_faults(node, |faults| faults.cut.extend([peer]));
        }
        Ok(format!("the link between {} and {} is cut.\n{WATCH_HEALTH_HINT}", self.name(one), self.name(other)))
    }

    async fn slow_down_disk(&self, number: usize) -> Result<String, SqlError> {
        self.wait_for_replication().await?;
        self.cluster.change_faults(number, |faults| faults.fsync_delay = INJECTED_FSYNC_DELAY);
        let (name, delay) = (self.name(number), INJECTED_FSYNC_DELAY.as_millis());
        Ok(format!(
            "each fsync of {name} takes {delay} ms, which shows while rows are written steadily.\n{WATCH_HEALTH_HINT}"
        ))
    }

    fn heal(&self) -> String {
        for state in self.cluster.node_states() {
            self.cluster.change_faults(state.number, |faults| *faults = InjectedFaults::default());
        }
        "all links and disks work again. A node that was found unfit gains no leaders for at least 30 s.".to_owned()
    }

    /// A node by its number, and by its id where that differs: nodes join concurrently.
    fn name(&self, number: usize) -> String {
        match self.cluster.node_states()[number - 1].id {
            Some(id) if id != number as u64 => format!("node {number} (node_id {id})"),
            _ => format!("node {number}"),
        }
    }

    /// Starts a transfer between two ranges on a node other than the shell's, and pauses it before PreCommit.
    async fn start_paused_transfer(&self) -> Result<String, SqlError> {
        if self.lock_paused_transfer().is_some() {
            return Err(SqlError::usage_error("a transfer is paused already").with_hint("\\demo resume lets it go on."));
        }
        let other = |state: &NodeState| state.running && !self.cluster.is_current_gateway(state.number);
        let coordinator = self.cluster.node_states().into_iter().find(other);
        let coordinator = coordinator.map(|state| state.number).ok_or_else(|| {
            SqlError::usage_error("no other node runs")
                .with_hint("\\demo ls shows the nodes, \\demo start N starts one.")
        })?;
        let node = self.cluster.node(coordinator).ok_or_else(|| node_not_running_error(coordinator))?;
        let mut session = DemoSession::open(&node).await?;
        session.make_accounts().await?;
        let before = session.balances().await?;
        node.hold_next_commit();
        let committing = tokio::spawn(async move { session.transfer().await });
        let transaction = tokio::time::timeout(REPLICATION_TIMEOUT, node.held_commit()).await.ok().flatten();
        let Some(transaction) = transaction else {
            node.release_commits();
            let why = match committing.await {
                Ok(Err(why)) => why,
                _ => "it was over too soon".to_owned(),
            };
            return Err(SqlError::usage_error(format!("no transfer could be paused: {why}")));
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
        *self.lock_paused_transfer() = Some(PausedTransfer { coordinator, transaction, before, committing });
        Ok(text)
    }

    fn lock_paused_transfer(&self) -> MutexGuard<'_, Option<PausedTransfer>> {
        self.paused.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn take_paused(&self) -> Result<PausedTransfer, SqlError> {
        self.lock_paused_transfer().take().ok_or_else(|| {
            SqlError::usage_error("no transaction is paused")
                .with_hint("\\demo pause pre-commit begins one and pauses it.")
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
        self.wait_for_replication().await?;
        if !self.cluster.kill(paused.coordinator).await {
            return Err(node_not_running_error(paused.coordinator));
        }
        paused.committing.abort();
        let began = Instant::now();
        let mut lines =
            vec![format!("node {} killed; transaction {} is in doubt.", paused.coordinator, paused.transaction)];
        let witness = self.cluster.nodes().into_iter().next().ok_or_else(|| node_not_running_error(1))?;
        let mut session = DemoSession::open(&witness).await?;
        let mut seen = Vec::new();
        while began.elapsed() < RECOVERY_TIMEOUT {
            let now = session.in_doubt_states(&paused.transaction).await.unwrap_or_default();
            if now != seen {
                let at = began.elapsed().as_secs_f64();
                let what = if now.is_empty() { "nothing is locked any more".to_owned() } else { now.join("; ") };
                lines.push(format!("  {at:6.2} s   {what}"));
                seen = now;
            }
            if seen.is_empty() && began.elapsed() > RECOVERY_TIMEOUT / 10 {
                break;
            }
            tokio::time::sleep(RECOVERY_POLL_INTERVAL).await;
        }
        let after = session.balances().await?;
        let outcome = if after == paused.before { "rolled it back" } else { "committed it" };
        let [from, to] = after[..] else { return Err(SqlError::usage_error("the accounts are gone")) };
        lines.push(format!("The ranges {outcome} without its coordinator: the accounts hold {from} and {to}."));
        lines.push(self.describe_fault_tolerance());
        Ok((paused.coordinator, lines.join("\n")))
    }

    async fn stop(&self, number: usize) -> Result<String, SqlError> {
        self.wait_for_replication().await?;
        match self.cluster.stop(number).await {
            Ok(true) => Ok(format!("node {number} stopped in good order. {}", self.describe_fault_tolerance())),
            Ok(false) => Err(node_not_running_error(number)),
            Err(error) => Err(SqlError::from_session_error(&error)),
        }
    }

    async fn start(&self, number: usize) -> Result<String, SqlError> {
        let began = Instant::now();
        match self.cluster.restart(number).await {
            Ok(true) => Ok(format!(
                "node {number} is back ({:.1} s). {}",
                began.elapsed().as_secs_f64(),
                self.describe_fault_tolerance()
            )),
            Ok(false) => Err(SqlError::usage_error(format!("node {number} is running"))),
            Err(error) => Err(SqlError::from_session_error(&error)),
        }
    }

    /// Describes the state of the cluster and which failures it can still survive.
    pub(in crate::command) fn describe_fault_tolerance(&self) -> String {
        let states = self.cluster.node_states();
        describe_availability(states.iter().filter(|state| state.running).count(), states.len())
    }
}

/// A session for the demo's own statements.
struct DemoSession {
    connection: Box<dyn Connection>,
}

impl DemoSession {
    async fn open(node: &Node) -> Result<DemoSession, SqlError> {
        let connection = EmbeddedTarget::new(std::slice::from_ref(node), "a node").connect(0).await;
        Ok(DemoSession { connection: connection.map_err(to_sql_error)? })
    }

    async fn query(&mut self, sql: &str) -> Result<Vec<Row>, SqlError> {
        self.connection.query(sql).await.map_err(to_sql_error)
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
    async fn in_doubt_states(&mut self, transaction: &str) -> Result<Vec<String>, SqlError> {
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

fn to_sql_error(error: TargetError) -> SqlError {
    SqlError::usage_error(error.to_string())
}

fn node_not_running_error(number: usize) -> SqlError {
    SqlError::usage_error(format!("node {number} is not running"))
        .with_hint(format!("\\demo start {number} starts it."))
}

/// Describes the availability with `running` of `all` nodes, if each range has a replica on up to three of them.
fn describe_availability(running: usize, all: usize) -> String {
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
    use super::describe_availability;

    #[test]
    fn the_outlook_counts_majorities() {
        assert_eq!(describe_availability(3, 3), "3 of 3 nodes are up: 1 more may fail.");
        assert_eq!(describe_availability(2, 3), "2 of 3 nodes are up: still available, no further failure tolerated.");
        assert!(describe_availability(1, 3).contains("no majority"));
        assert!(describe_availability(1, 1).contains("no further failure"));
        assert!(describe_availability(3, 5).contains("no majority"));
    }
}
