//! Keeps the node's statistics of tables fresh.

use crate::session::Gateway;
use quorate_exec::statistics::StatisticsRefresher;
use std::sync::{Arc, Weak};
use std::time::Duration;

/// The pause between two checks, during a round, that the node still has a handle.
const HANDLE_POLL_INTERVAL: Duration = Duration::from_millis(200);

/// Runs as long as the node.
pub(in crate::node) async fn refresh(gateway: Weak<Gateway>) {
    let Some(mut refresher) =
        gateway.upgrade().map(|it| StatisticsRefresher::new(it.statistics.clone(), it.runtime.clone()))
    else {
        return;
    };
    loop {
        refresher.wait_for_work().await;
        let Some(gateway) = gateway.upgrade() else { return };
        let round = refresher.run_round(&gateway.client, &gateway.catalog, gateway.cluster.as_ref());
        let refreshed = tokio::select! {
            biased;
            refreshed = round => refreshed,
            // A round takes seconds, and must not keep the directory of a node whose handles are gone.
            () = wait_until_unshared(&gateway), if gateway.client.scratch().is_some() => return,
        };
        if let Err(error) = refreshed {
            tracing::debug!(%error, "statistics cannot be refreshed now");
        }
    }
}

async fn wait_until_unshared(gateway: &Arc<Gateway>) {
    while Arc::strong_count(gateway) > 1 {
        gateway.runtime.sleep(HANDLE_POLL_INTERVAL).await;
    }
}
