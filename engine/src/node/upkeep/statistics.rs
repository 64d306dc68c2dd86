//! Keeps the node's statistics of tables fresh.

use crate::session::Gateway;
use quorate_exec::statistics::StatisticsRefresher;
use std::sync::Weak;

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
        if let Err(error) = refresher.run_round(&gateway.client, &gateway.catalog, gateway.cluster.as_ref()).await {
            tracing::debug!(%error, "statistics cannot be refreshed now");
        }
    }
}
