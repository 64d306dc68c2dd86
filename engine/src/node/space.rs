//! Gives the space of dropped tables and indexes back, four times in each retention.

use super::Inner;
use super::upkeep::rest;
use quorate_net::runtime::Instant;
use quorate_txn::Client;
use quorate_txn::timing::{GATEWAY_SILENCE, HOUSEKEEPING_TICK};
use std::sync::Weak;
use std::time::Duration;

/// How often the node looks whether a round is due: the retention may change at any time.
const LOOK: Duration = Duration::from_secs(1);
/// Pause after a failure, for want of a majority, say.
const AGAIN: Duration = Duration::from_secs(5);
/// A round that waits for a prepared transaction is given up after this time.
const MOST_TIME: Duration = Duration::from_secs(300);

/// Runs as long as the node.
pub(super) async fn free_space(node: Weak<Inner>) {
    let Some(inner) = node.upgrade() else { return };
    // Other gateways must have told of their old transactions.
    let first = if inner.running.transport.is_some() { GATEWAY_SILENCE } else { HOUSEKEEPING_TICK };
    rest(inner, first).await;
    let mut last: Option<(Instant, bool)> = None;
    while let Some(inner) = node.upgrade() {
        let (client, runtime) = (inner.running.client.clone(), inner.runtime.clone());
        let pause = |retention: Duration, failed: bool| if failed { AGAIN.min(retention / 4) } else { retention / 4 };
        let is_due = client.participants().retention().is_some_and(|retention| {
            last.is_none_or(|(at, failed)| runtime.now().saturating_duration_since(at) >= pause(retention, failed))
        });
        // The retention may have been raised while this node was down.
        let is_due = is_due && (inner.running.transport.is_none() || inner.read_roster().await.is_ok());
        // A long round must not keep a node alive whose handles are gone.
        drop(inner);
        if is_due {
            let done = runtime.timeout(MOST_TIME, round(&client)).await;
            last = Some((runtime.now(), done != Some(true)));
        }
        runtime.sleep(LOOK).await;
    }
}

/// One round; whether it came to its end.
pub(super) async fn round(client: &Client) -> bool {
    let freed = match client.keep_held_times().await {
        Ok(()) => Box::pin(quorate_exec::history::free_space(client)).await,
        Err(error) => Err(error.into()),
    };
    freed.inspect_err(|error| tracing::debug!(%error, "the space of dropped tables cannot be freed now")).is_ok()
}
