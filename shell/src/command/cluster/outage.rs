//! `status` and `nodes` without a quorum, when no SQL session can begin.
//!
//! While a member is silent or has lost data, a node keeps what it knows in `DIR/quorate.outage`. A command that
//! was given the directory falls back on that file. One that was given a URL gets the facts as the DETAIL of its error.

use super::{ClusterOutputFormat, CommandContext, OnlineSubcommand, print_rows};
use crate::client::{Column, ColumnKind, RowCollector};
use crate::exit::{ExitStatus, Failure};
use quorate::node::{Node, Outage, OutageReport};
use serde_json::json;
use std::convert::Infallible;
use std::io::{self, Write};
use std::path::Path;
use std::time::Duration;
use tokio::time::sleep;

const OUTAGE_FILE_NAME: &str = "quorate.outage";
/// Interval at which the node rewrites the file, and a command checks for it.
const REFRESH_INTERVAL: Duration = Duration::from_secs(1);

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
        outage = node.outage_report();
    }
}

fn write(directory: &Path, report: Option<&OutageReport>) -> io::Result<()> {
    let path = directory.join(OUTAGE_FILE_NAME);
    match report {
        // Earlier releases read only the shorter form.
        Some(OutageReport { outage, lost_data }) if lost_data.is_empty() => {
            std::fs::write(path, json!([outage.members, outage.unavailable]).to_string())
        }
        Some(OutageReport { outage, lost_data }) => {
            std::fs::write(path, json!([outage.members, outage.unavailable, lost_data]).to_string())
        }
        None if path.exists() => std::fs::remove_file(path),
        None => Ok(()),
    }
}

/// A file that is half written counts as none.
fn read(directory: &Path) -> Option<OutageReport> {
    let content = std::fs::read(directory.join(OUTAGE_FILE_NAME)).ok()?;
    let (members, unavailable, lost_data) = match serde_json::from_slice(&content) {
        Ok((members, unavailable)) => (members, unavailable, Vec::new()),
        Err(_) => serde_json::from_slice(&content).ok()?,
    };
    Some(OutageReport { outage: Outage { members, unavailable }, lost_data })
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
            if let Some(report) = read(directory).filter(OutageReport::lacks_majority) {
                return report;
            }
        }
    };
    let report = tokio::select! {
        done = asked => match (done, read(directory)) {
            (Err(failure), Some(report)) if is_caused_by_outage(&failure, &report) => report,
            (done, _) => return done,
        },
        report = unavailable => report,
    };
    let nodes = report.outage.members.len();
    let live = report.live_nodes();
    let text = format!("Not available. {live} of {nodes} nodes are up. {report} {}", report.advice());
    match (what, what.query_args().format) {
        (OnlineSubcommand::Nodes(_), format) => {
            print_rows("nodes", node_rows(&report), format, context)?;
            context.print_progress(&text);
        }
        (_, ClusterOutputFormat::Table | ClusterOutputFormat::Csv) => writeln!(io::stdout(), "{text}")?,
        (_, ClusterOutputFormat::Json | ClusterOutputFormat::Jsonl) => {
            let status = json!({
                "schema": 1,
                "healthy": false,
                "nodes": nodes,
                "live_nodes": live,
                "ranges_without_majority": report.outage.unavailable.len(),
                "tolerated_failures": 0,
                "text": text,
            });
            writeln!(io::stdout(), "{status}")?;
        }
    }
    Err(Failure::already_reported(ExitStatus::TimedOut))
}

/// Whether the missing nodes explain the failure. A node without a majority cannot make its certificate for TLS either.
fn is_caused_by_outage(failure: &Failure, report: &OutageReport) -> bool {
    failure.exit == ExitStatus::TimedOut
        || (failure.exit == ExitStatus::NoConnection && report.live_nodes() * 2 < report.outage.members.len())
}

fn node_rows(report: &OutageReport) -> RowCollector {
    let columns = vec![
        Column { kind: ColumnKind::Number, ..Column::text("node_id") },
        Column::text("address"),
        Column::text("status"),
    ];
    let rows = report
        .members()
        .map(|(id, address, status)| [id.to_string(), address.to_owned(), status.to_owned()].map(Some).into());
    RowCollector { columns, rows: rows.collect() }
}
