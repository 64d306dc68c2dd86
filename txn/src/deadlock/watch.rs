//! A node reports the waits in its ranges, and refuses the victims that the detector names.

use super::detector::{DeadlockDetector, WaitReport};
use crate::participant::Participants;
use crate::service::ServiceCaller;
use crate::timing::WAITS_REPORT;
use crate::transaction::WaitingHolders;
use quorate_net::Runtime;
use std::sync::Arc;

/// Reports this node's lock waits to the detector, in an endless loop.
pub(crate) async fn watch(
    participants: Arc<Participants>,
    links: &WaitingHolders,
    detector: &ServiceCaller<DeadlockDetector>,
    runtime: &Runtime,
) {
    loop {
        tokio::select! {
            biased;
            () = participants.lock_wait_begins() => {}
            () = links.wait_begins() => {}
        }
        let mut told = false;
        loop {
            runtime.sleep(WAITS_REPORT).await;
            let waits = [participants.waits(), links.waits()].concat();
            let over = waits.is_empty();
            if over && !told {
                break;
            }
            told = true;
            match detector.ask(&WaitReport { node: detector.node(), waits }).await {
                Ok(refusals) => {
                    links.refuse(&refusals);
                    participants.refuse(refusals);
                }
                Err(error) => tracing::debug!(%error, "it is not known whether transactions wait for each other"),
            }
            if over {
                break;
            }
        }
    }
}
