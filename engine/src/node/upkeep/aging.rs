//! Work that is due because the data is old, however young the process is: collecting versions beyond the retention, and
//! renewing certificates at half their life.

use super::release_node_and_sleep;
use crate::error::Result;
use crate::node::NodeInner;
use crate::node::membership::identity_error;
use quorate_txn::timing::{GATEWAY_LIVENESS_TIMEOUT, HOUSEKEEPING_TICK};
use std::sync::Weak;
use std::time::Duration;

/// How long a node without a network collects when it is shut down: its process may have been too short to do any.
const SHUTDOWN_GC_DURATION: Duration = Duration::from_millis(100);
/// The time for that on a full disk, which brief processes have no other way to free.
const FULL_DISK_SHUTDOWN_GC_DURATION: Duration = Duration::from_secs(5);
/// How long a shutdown waits for the times of the last commits to be written.
const COMMIT_TIMES_FLUSH_TIMEOUT: Duration = Duration::from_secs(1);
/// The pause after a failure, for example without a majority.
const RETRY_PAUSE: Duration = Duration::from_secs(5);
/// How often the expiry dates of certificates are checked.
const EXPIRY_CHECK_INTERVAL: Duration = Duration::from_hours(1);
const DAY_US: u64 = 86_400_000_000;

/// Collects old versions until the participants have run for a retention and do so by themselves.
pub(in crate::node) async fn run_startup_gc(node: Weak<NodeInner>) {
    let Some(inner) = node.upgrade() else { return };
    // Wait until other gateways have reported their old transactions.
    let first = if inner.running.transport.is_some() { GATEWAY_LIVENESS_TIMEOUT } else { HOUSEKEEPING_TICK };
    release_node_and_sleep(inner, first).await;
    while let Some(inner) = node.upgrade() {
        let (client, runtime) = (inner.running.client.clone(), inner.runtime.clone());
        // The retention may have been raised while this node was down.
        let read = inner.running.transport.is_none() || inner.refresh_membership().await.is_ok();
        // A long collection must not keep a node alive whose handles are gone.
        drop(inner);
        let pause =
            if read { client.collect_by_oracle_times().await.unwrap_or(Some(RETRY_PAUSE)) } else { Some(RETRY_PAUSE) };
        let Some(pause) = pause else { return };
        runtime.sleep(pause).await;
    }
}

/// Renews the authority's certificate and this node's when they are due.
pub(in crate::node) async fn renew_certificates(node: Weak<NodeInner>) {
    while let Some(inner) = node.upgrade() {
        let renewed = inner.renew_certificates(inner.runtime.wall_clock_micros()).await;
        if let Err(error) = &renewed {
            tracing::debug!(%error, "the certificates cannot be looked at now");
        }
        release_node_and_sleep(inner, if renewed.is_ok() { EXPIRY_CHECK_INTERVAL } else { RETRY_PAUSE }).await;
    }
}

impl NodeInner {
    async fn renew_certificates(&self, wall: u64) -> Result<()> {
        let Some((authority, former_end)) = self.membership.renew_authority(wall).await? else { return Ok(()) };
        if let Some(former_end) = former_end {
            let days = former_end.saturating_sub(wall) / DAY_US;
            tracing::warn!(
                "the cluster's certificate was renewed; clients that check it need the new one within {days} days: \
                 quorate cluster ca TARGET > ca.crt"
            );
        }
        let place = self.running.place.lock();
        let Some(place) = place.as_deref() else { return Ok(()) };
        let Some(identity) = place.identity()? else { return Ok(()) };
        let refreshed = authority.refresh_node_identity(&identity, wall).map_err(identity_error)?;
        refreshed.map_or(Ok(()), |identity| place.set_identity(&identity))
    }

    /// Before an orderly shutdown: logs the times of the last commits for the next process, and collects old versions.
    pub(in crate::node) async fn prepare_for_shutdown(&self) {
        let (client, runtime) = (&self.running.client, &self.runtime);
        if self.running.store.failure().is_some() || self.running.place.lock().is_none() {
            return;
        }
        runtime.timeout(COMMIT_TIMES_FLUSH_TIMEOUT, client.oracle().service().write_closing_marks()).await;
        let is_on_disk = client.scratch().is_some();
        if is_on_disk && self.running.transport.is_none() {
            let duration = if client.has_full_disk() { FULL_DISK_SHUTDOWN_GC_DURATION } else { SHUTDOWN_GC_DURATION };
            runtime.timeout(duration, client.collect_by_oracle_times()).await;
            runtime.timeout(duration, super::space::run_reclamation_round(client)).await;
        }
    }
}
