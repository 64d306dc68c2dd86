//! Transactions that are older than the retention keep history that would otherwise be collected. This file warns of
//! them, and makes them give way while the disk of any live node is [`FreeSpaceLevel::Short`] or worse.
//!
//! Each node takes the history from its own transactions, and from those of gateways that it no longer hears.

use super::space::FreeSpaceLevel;
use crate::error::Result;
use crate::node::NodeInner;
use quorate_exec::cluster::{ClusterInfo as _, ClusterWarning};
use quorate_exec::monitor::{MonitorRequest, TransactionHold};
use quorate_planner::catalog::CatalogView;
use quorate_sort::IndirectSort;
use quorate_storage::codec;
use std::sync::Weak;
use std::time::Duration;

/// How often a node looks for old transactions while a disk is short.
const GIVE_WAY_INTERVAL: Duration = Duration::from_secs(1);
/// The number of transactions that get a warning each; `quorate.holds` has the others.
const MAX_TRANSACTION_WARNINGS: usize = 3;

/// Runs as long as the node.
pub(in crate::node) async fn run_old_transaction_expiry(node: Weak<NodeInner>) {
    let Some(mut changes) = node.upgrade().map(|inner| inner.machines.subscribe()) else { return };
    while let Some(inner) = node.upgrade() {
        let is_short = inner.machines.live().values().any(|machine| machine.disk.level >= FreeSpaceLevel::Short);
        let client = inner.running.client.clone();
        let monitor = inner.monitor.clone();
        drop(inner);
        if !is_short {
            if changes.changed().await.is_err() {
                return;
            }
            continue;
        }

        // Without the oracle nothing is collected either, so the next round is early enough.
        let floor = client.retention_floor().await.unwrap_or_default();
        for pid in client.give_up_history_below(floor).into_iter().filter_map(|reader| reader.session) {
            let message = format!(
                "the transaction of session {pid} is older than the retention, and loses its history because a disk is \
                 almost full"
            );
            tracing::warn!("{message}");
            monitor.history.record_event("disk", message);
        }
        client.router().runtime().sleep(GIVE_WAY_INTERVAL).await;
    }
}

impl NodeInner {
    /// The warnings of the oldest transactions that keep history beyond the retention, on any node.
    pub(in crate::node) async fn old_transaction_warnings(&self) -> Result<Vec<ClusterWarning>> {
        // The heartbeats tell whether there is any, so that usually no node is asked.
        let client = &self.running.client;
        let Some(oldest) = client.participants().oldest_transaction() else { return Ok(Vec::new()) };
        let floor = client.retention_floor().await?;
        if oldest >= floor {
            return Ok(Vec::new());
        }

        let replies = self.ask(&MonitorRequest::Transactions(floor)).await;
        let mut holds = Vec::new();
        for (node, answer) in &replies.answers {
            let listed: Vec<TransactionHold> = codec::decode(answer).unwrap_or_default();
            holds.extend(listed.into_iter().filter(|hold| !hold.is_lost).map(|hold| (*node, hold)));
        }
        holds.indirect_sort_by_key(|(_, hold)| hold.id);

        let catalog = self.gateway.get().and_then(Weak::upgrade).and_then(|gateway| gateway.catalog.latest());
        let catalog = catalog.unwrap_or_default();
        let owned = holds.iter().filter_map(|(node, hold)| owned_transaction_warning(*node, hold, &catalog));
        let mut messages: Vec<String> = owned.take(MAX_TRANSACTION_WARNINGS).collect();
        for (node, _) in client.participants().silent_readers().into_iter().filter(|(_, id)| *id < floor) {
            messages.push(format!(
                "a transaction on node {}, which does not answer, is older than the retention. It keeps all old \
                 versions until the node returns or counts as dead",
                node.0
            ));
        }
        Ok(messages.into_iter().map(|message| ClusterWarning { kind: "transaction", message }).collect())
    }
}

/// The warning of a session's transaction. The node's own work ends by itself, and needs none.
fn owned_transaction_warning(node: u64, hold: &TransactionHold, catalog: &CatalogView) -> Option<String> {
    let owner = hold.owner.as_ref()?;
    let pid = owner.pid;
    let role = owner.role_name(catalog).map(|name| format!("role \"{name}\", ")).unwrap_or_default();
    let database = owner.database_name(catalog).map(|name| format!("database \"{name}\", ")).unwrap_or_default();
    Some(format!(
        "the transaction of session {pid} ({role}{database}node {node}) is older than the retention, and keeps all old \
         versions. See quorate.holds; SELECT pg_terminate_backend({pid}) ends it"
    ))
}
