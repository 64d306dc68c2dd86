//! `status` and `nodes` without a quorum, when no SQL session can begin.
//!
//! While a node misses other members, it keeps what it knows in `DIR/quorate.outage`. A command that was given the
//! directory falls back on that file. One that was given a URL gets the same facts as the DETAIL of its error.

use super::{ClusterOutputFormat, CommandContext, OnlineSubcommand, print_rows};
use crate::client::{Column, ColumnKind, RowCollector};
use crate::exit::{ExitStatus, Failure};
use quorate::node::{Node, Outage};
use serde_json::json;
use std::convert::Infallible;
use std::io::{self, Write};
use std::path::Path;
use std::time::Duration;
use tokio::time::sleep;

const OUTAGE_FILE_NAME: &str = "quorate.outage";
/// Interval at which the node rewrites the file, and a command checks for it.
const REFRESH_INTERVAL: Duration = Duration::from_secs(1);

/// Advice for an operator whose nodes are missing.
pub const MISSING_NODES_HINT: &str = "Start them again. If their addresses have changed, restart with --peer ID=HOST:PORT. \
    If a majority is lost for good, see: quorate cluster recover --help";

/// Keeps the file up to date while the node runs.
pub async fn maintain_outage_file(node: &Node, directory: &Path) -> Infallible {
    // A file of an earlier run goes first. The node gets a moment to connect before it reports members as missing.
    let (mut written, mut outage) = (None, None);
    loop {
        if written.as_ref() != Some(&outage) {
            match write(directory, outage.as_ref()) {
                Ok(()) => written = Some(outage),
                Err(error) => tracing::debug!(%error, "the outage file was not written"),
            }
        }
        sleep(REFRESH_INTERVAL).await;
        outage = node.outage();
    }
}

fn write(directory: &Path, outage: Option<&Outage>) -> io::Result<()> {
    let path = directory.join(OUTAGE_FILE_NAME);
    match outage {
        Some(outage) => std::fs::write(path, json!([outage.members, outage.unavailable]).to_string()),
        None if path.exists() => std::fs::remove_file(path),
        None => Ok(()),
    }
}

/// A file that is half written counts as none.
fn read(directory: &Path) -> Option<Outage> {
    let (members, unavailable) = serde_json::from_slice(&std::fs::read(directory.join(OUTAGE_FILE_NAME)).ok()?).ok()?;
    Some(Outage { members, unavailable })
}

/// Awaits `asked`. Prints the node's outage report instead if `asked` hangs while the node reports ranges without a
/// majority, or times out while the node misses other members. A node knows only the ranges of which it has replicas,
/// which may be none.
pub(super) async fn await_or_report_outage(
    asked: impl Future<Output = Result<(), Failure>>,
    directory: &Path,
    what: &OnlineSubcommand,
    context: &CommandContext,
) -> Result<(), Failure> {
    let unavailable = async {
        loop {
            sleep(REFRESH_INTERVAL).await;
            if let Some(outage) = read(directory).filter(|outage| !outage.unavailable.is_empty()) {
                return outage;
            }
        }
    };
    let outage = tokio::select! {
        done = asked => match (done, read(directory)) {
            (Err(failure), Some(outage)) if is_caused_by_outage(&failure, &outage) => outage,
            (done, _) => return done,
        },
        outage = unavailable => outage,
    };
    let (nodes, live) = (outage.members.len(), outage.members.iter().filter(|(.., connected)| *connected).count());
    let text = format!("Not available. {live} of {nodes} nodes are up. {outage} {MISSING_NODES_HINT}");
    match (what, what.query_args().format) {
        (OnlineSubcommand::Nodes(_), format) => {
            print_rows("nodes", node_rows(&outage), format, context)?;
            context.print_progress(&text);
        }
        (_, ClusterOutputFormat::Table | ClusterOutputFormat::Csv) => writeln!(io::stdout(), "{text}")?,
        (_, ClusterOutputFormat::Json | ClusterOutputFormat::Jsonl) => {
            let status = json!({
                "schema": 1,
                "healthy": false,
                "nodes": nodes,
                "live_nodes": live,
                "ranges_without_majority": outage.unavailable.len(),
                "tolerated_failures": 0,
                "text": text,
            });
            writeln!(io::stdout(), "{status}")?;
        }
    }
    Err(Failure::already_reported(ExitStatus::TimedOut))
}

/// Whether the missing nodes explain the failure. A node without a majority cannot make its certificate for TLS either.
fn is_caused_by_outage(failure: &Failure, outage: &Outage) -> bool {
    let live = outage.members.iter().filter(|(.., connected)| *connected).count();
    failure.exit == ExitStatus::TimedOut
        || (failure.exit == ExitStatus::NoConnection && live * 2 < outage.members.len())
}

fn node_rows(outage: &Outage) -> RowCollector {
    let columns = vec![
        Column { kind: ColumnKind::Number, ..Column::text("node_id") },
        Column::text("address"),
        Column::text("status"),
    ];
    let rows = outage.members.iter().map(|(id, address, connected)| {
        [id.to_string(), address.clone(), if *connected { "live" } else { "down" }.to_owned()].map(Some).into()
    });
    RowCollector { columns, rows: rows.collect() }
}
