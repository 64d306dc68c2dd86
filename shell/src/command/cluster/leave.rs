//! Taking nodes out of service: `drain` temporarily, `decommission` and `remove` permanently.

use super::health::field;
use super::{CommandContext, query};
use crate::client::{Connection, ErrorKind, RowCollector, SqlError, fetch};
use crate::exit::Failure;
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// Interval at which the node's state is polled.
const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// After this long without progress, the user is told what may be the reason.
const NO_PROGRESS_HINT_DELAY: Duration = Duration::from_secs(30);
/// Time limit for a drained node to stop. An embedded node stops only when its program stops it.
const STOP_TIMEOUT: Duration = Duration::from_secs(30);

/// A node's row of `quorate.nodes`.
struct NodeRow(RowCollector);

impl NodeRow {
    async fn read(connection: &mut dyn Connection, node: u64) -> Result<NodeRow, SqlError> {
        query(connection, &format!("SELECT * FROM quorate.nodes WHERE node_id = {node}")).await.map(NodeRow)
    }

    fn text(&self, column: &str) -> Option<&str> {
        field(&self.0, self.0.rows.first()?, column)
    }

    fn is_live(&self) -> bool {
        self.text("status") == Some("live")
    }

    fn number(&self, column: &str) -> u64 {
        self.text(column).and_then(|text| text.parse().ok()).unwrap_or(0)
    }
}

pub(super) async fn drain(connection: &mut dyn Connection, node: u64, context: &CommandContext) -> Result<(), Failure> {
    fetch(connection, &format!("SELECT quorate.drain_node({node})")).await?;
    context.print_progress(&format!("node {node} finishes its transactions, hands over what it leads, and stops"));
    match wait_until_stopped(connection, node).await {
        Ok(true) => {
            context.print_progress(&format!("node {node} has stopped; start it again before it counts as dead"))
        }
        Ok(false) => {
            context.print_progress(&format!("node {node} still runs, and takes no leaderships until it is restarted"))
        }
        // This session was on the drained node.
        Err(error) if error.kind == ErrorKind::Connection || error.sqlstate.as_deref() == Some("57P01") => {}
        Err(error) => return Err(error.into()),
    }
    Ok(())
}

/// Waits for a drained node; whether it has stopped in time.
async fn wait_until_stopped(connection: &mut dyn Connection, node: u64) -> Result<bool, SqlError> {
    let deadline = Instant::now() + STOP_TIMEOUT;
    while Instant::now() < deadline {
        if !NodeRow::read(connection, node).await?.is_live() {
            return Ok(true);
        }
        sleep(POLL_INTERVAL).await;
    }
    Ok(false)
}

pub(super) async fn decommission(
    connection: &mut dyn Connection,
    node: u64,
    wait: bool,
    context: &CommandContext,
) -> Result<(), Failure> {
    fetch(connection, &format!("SELECT quorate.decommission_node({node})")).await?;
    let (began, first) = (Instant::now(), NodeRow::read(connection, node).await?);
    let all = first.number("ranges");
    context.print_progress(&format!("node {node} has {all} replicas, {} MiB", first.number("size_mb")));
    if !wait {
        context.print_progress(&format!("when it has none: quorate cluster remove {node} TARGET"));
        return Ok(());
    }
    let (mut left, mut told) = (all, began);
    while left > 0 {
        sleep(POLL_INTERVAL).await;
        let row = NodeRow::read(connection, node).await?;
        if row.number("ranges") != left {
            (left, told) = (row.number("ranges"), Instant::now());
            context.print_progress(&format!(
                "node {node} has {left} replicas{}",
                estimate_remaining_time(&first, &row, began.elapsed())
            ));
        } else if told.elapsed() >= NO_PROGRESS_HINT_DELAY {
            told = Instant::now();
            context.print_progress(
                "no replica has moved for a while: a large one is being copied, or the other nodes are down",
            );
        }
    }
    if quorate::session::gives_out(node, connection.process_id()) {
        // A drain would end this session too soon. A node that removes itself drains first.
        context.print_progress(&format!("node {node} finishes its transactions and stops"));
        return remove(connection, node, context).await;
    }
    // Once it is removed, its clients cannot finish their transactions.
    if let Err(error) = fetch(connection, &format!("SELECT quorate.drain_node({node})")).await {
        // A node that is down cannot be drained, and has no clients.
        if NodeRow::read(connection, node).await?.is_live() {
            return Err(error.into());
        }
    } else {
        context.print_progress(&format!("node {node} finishes its transactions and stops"));
        let hint = format!("Finish through another node: quorate cluster remove {node} TARGET");
        if !wait_until_stopped(connection, node).await.map_err(|error| Failure::from(error).with_hint(hint))? {
            context
                .print_progress(&format!("node {node} still runs, probably inside a program; its sessions will fail"));
        }
    }
    remove(connection, node, context).await
}

/// Estimates the remaining time from the pace so far. Each replica counts as its size plus one MiB.
fn estimate_remaining_time(first: &NodeRow, now: &NodeRow, elapsed: Duration) -> String {
    let [all, left] = [first, now].map(|row| row.number("ranges") + row.number("size_mb"));
    if left == 0 || left >= all {
        return String::new();
    }
    let seconds = (elapsed.as_secs_f64() * left as f64 / (all - left) as f64).ceil();
    format!(", {} MiB; about {seconds} s left", now.number("size_mb"))
}

pub(super) async fn recommission(
    connection: &mut dyn Connection,
    node: u64,
    context: &CommandContext,
) -> Result<(), Failure> {
    fetch(connection, &format!("SELECT quorate.recommission_node({node})")).await?;
    context.print_progress(&format!("node {node} stays"));
    Ok(())
}

pub(super) async fn remove(
    connection: &mut dyn Connection,
    node: u64,
    context: &CommandContext,
) -> Result<(), Failure> {
    fetch(connection, &format!("SELECT quorate.remove_node({node})")).await?;
    context.print_progress(&format!(
        "node {node} is no member any more; once its process has ended, its directory can be deleted"
    ));
    Ok(())
}
