//! Frees the space of dropped tables and indexes, four times per retention, and that of held history before the disk is
//! full.

use super::release_node_and_sleep;
use crate::node::NodeInner;
use crate::node::start::storage::NodeMetadataStore;
use quorate_net::runtime::Instant;
use quorate_storage::DiskSpace;
use quorate_txn::Client;
use quorate_txn::timing::{GATEWAY_LIVENESS_TIMEOUT, HOUSEKEEPING_TICK};
use std::sync::Weak;
use std::time::Duration;

/// How often the node checks whether a round is due: the retention may change at any time.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// The pause after a failure, for example without a majority.
const RETRY_PAUSE: Duration = Duration::from_secs(5);
/// Pause between two rounds while the disk is almost full.
const FULL_DISK_PAUSE: Duration = Duration::from_secs(30);
/// A round that waits for a prepared transaction is given up after this time.
const ROUND_TIMEOUT: Duration = Duration::from_secs(300);

/// The free space on a node's disk, from the most to the least. Probes carry it, so it gets no further variant.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, bincode::Encode, bincode::Decode)]
pub(in crate::node) enum FreeSpaceLevel {
    #[default]
    Enough,
    /// Less than twice the reserve: the operator is warned of holds.
    Low,
    /// Less than the reserve: holds are overridden.
    Short,
    /// The node has no room for new rows.
    Full,
    /// The node has no room even for deletions.
    Exhausted,
}

impl NodeInner {
    /// The file system of the data directory. The ballast counts as free.
    pub(in crate::node) fn disk_space(&self) -> Option<DiskSpace> {
        let place = self.running.place.lock().clone();
        match place.as_deref()? {
            NodeMetadataStore::Directory(directory) => {
                let space = DiskSpace::of(directory.path()).ok()?;
                Some(DiskSpace { available: space.available.saturating_add(directory.ballast().bytes()), ..space })
            }
            NodeMetadataStore::Memory(files) => files.disk_space(),
        }
    }

    /// The level at the last measurement (`full_disk.rs`).
    pub(in crate::node) fn free_space_level(&self) -> FreeSpaceLevel {
        self.machines.own_disk().level
    }
}

/// Runs as long as the node.
pub(in crate::node) async fn run_space_reclamation(node: Weak<NodeInner>) {
    let Some(inner) = node.upgrade() else { return };
    // Wait until other gateways have reported their old transactions.
    let first = if inner.running.transport.is_some() { GATEWAY_LIVENESS_TIMEOUT } else { HOUSEKEEPING_TICK };
    release_node_and_sleep(inner, first).await;
    let mut last: Option<(Instant, bool)> = None;
    while let Some(inner) = node.upgrade() {
        let (client, runtime) = (inner.running.client.clone(), inner.runtime.clone());
        let room = inner.free_space_level();
        let pause = |retention: Duration, failed: bool| match (failed, room != FreeSpaceLevel::Enough) {
            (true, _) => RETRY_PAUSE.min(retention / 4),
            (false, true) => FULL_DISK_PAUSE.min(retention / 4),
            (false, false) => retention / 4,
        };
        let is_due = client.participants().retention().is_some_and(|retention| {
            last.is_none_or(|(at, failed)| runtime.now().saturating_duration_since(at) >= pause(retention, failed))
        });
        // The retention may have been raised while this node was down.
        let is_due = is_due && (inner.running.transport.is_none() || inner.refresh_membership().await.is_ok());
        // A long round must not keep a node alive whose handles are gone.
        drop(inner);
        if is_due {
            if let Err(error) = override_holds_if_disk_low(&client, room).await {
                tracing::debug!(%error, "the holds cannot give way now");
            }
            let done = runtime.timeout(ROUND_TIMEOUT, run_reclamation_round(&client)).await;
            last = Some((runtime.now(), done != Some(true)));
        }
        runtime.sleep(POLL_INTERVAL).await;
    }
}

async fn override_holds_if_disk_low(client: &Client, room: FreeSpaceLevel) -> Result<(), quorate_txn::Error> {
    match room {
        FreeSpaceLevel::Enough => {}
        FreeSpaceLevel::Low => {
            for hold in client.limiting_holds().await? {
                tracing::warn!(
                    name = hold.name,
                    "the disk is filling up, and a hold will lose its history before it is full"
                );
            }
        }
        FreeSpaceLevel::Short | FreeSpaceLevel::Full | FreeSpaceLevel::Exhausted => {
            client.advance_horizon_past_holds().await?
        }
    }
    Ok(())
}

/// Runs one round. Returns whether it finished.
pub(in crate::node) async fn run_reclamation_round(client: &Client) -> bool {
    let freed = match client.retain_times_for_holds().await {
        Ok(held) => {
            if let Err(error) = quorate_exec::history::slots::drop_orphans(client, &held).await {
                tracing::debug!(%error, "temporary slots without a session cannot be dropped now");
            }
            Box::pin(quorate_exec::space::free_space(client)).await
        }
        Err(error) => Err(error.into()),
    };
    freed.inspect_err(|error| tracing::debug!(%error, "the space of dropped tables cannot be freed now")).is_ok()
}
