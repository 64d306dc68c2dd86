//! A node reports the waits in its ranges, and refuses the victims that the detector names.

use super::detector::{DeadlockDetector, WaitReport};
use crate::participant::Participants;
use crate::service::ServiceCaller;
use crate::timing::LOCK_WAIT_REPORT_INTERVAL;
use crate::transaction::WaitingLockHolders;
use quorate_net::Runtime;
use std::sync::Arc;

/// Reports this node's lock waits to the detector, in an endless loop.
pub(crate) async fn report_lock_waits(
    participants: Arc<Participants>,
    links: &WaitingLockHolders,
    detector: &ServiceCaller<DeadlockDetector>,
    runtime: &Runtime,
) {
    loop {
        tokio::select! {
            biased;
            () = participants.await_new_lock_wait() => {}
            () = links.await_new_wait() => {}
        }
        let mut told = false;
        loop {
            runtime.sleep(LOCK_WAIT_REPORT_INTERVAL).await;
            let waits = [participants.wait_edges(), links.wait_edges()].concat();
            let over = waits.is_empty();
            if over && !told {
                break;
            }
            told = true;
            match detector.call_leader(&WaitReport { node: detector.node(), waits }).await {
                Ok(refusals) => {
                    links.refuse_deadlock_victims(&refusals);
                    participants.refuse_deadlock_victims(refusals);
                }
                Err(error) => tracing::debug!(%error, "it is not known whether transactions wait for each other"),
            }
            if over {
                break;
            }
        }
    }
}
