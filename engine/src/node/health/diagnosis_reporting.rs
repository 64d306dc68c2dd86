//! Tells operators and load balancers of the [`Diagnosis`].

use super::diagnosis::{Diagnosis, HANG_THRESHOLD, HealthProblem, SEVERE_REPLY_DELAY};
use crate::node::upkeep::release_node_and_sleep;
use crate::node::{Node, NodeInner};
use quorate_exec::cluster::ClusterWarning;
use quorate_storage::NodeId;
use std::sync::{Arc, Weak};
use std::time::Duration;

const ROUND_INTERVAL: Duration = Duration::from_millis(500);

/// Logs each change of the diagnosis until the node ends.
pub(in crate::node) async fn log_diagnosis_changes(node: Weak<NodeInner>) {
    let mut before = Arc::<Diagnosis>::default();
    while let Some(inner) = node.upgrade() {
        let now = inner.prober.diagnosis();
        for change in describe_changes(&before, &now) {
            tracing::info!("{change}");
            inner.monitor.history.record_event("health", change);
        }
        before = now;
        release_node_and_sleep(inner, ROUND_INTERVAL).await;
    }
}

fn describe_changes(before: &Diagnosis, now: &Diagnosis) -> Vec<String> {
    let is_new = |node, ailment: &HealthProblem| before.ailing.get(node).is_none_or(|was| was.name() != ailment.name());
    let ailments = now.ailing.iter().filter(|(node, ailment)| is_new(*node, ailment));
    let ailments = ailments.filter_map(|(node, ailment)| ailment.message(*node));
    let cuts = now.cuts.difference(&before.cuts).map(cut_link_message);
    let healed = before.cuts.difference(&now.cuts);
    let healed = healed.map(|(one, other)| {
        format!("the link between node {} and node {} is no longer reported as cut", one.0, other.0)
    });
    let ended =
        before.ailing.iter().filter(|(node, was)| !now.ailing.contains_key(node) && **was != HealthProblem::Cut);
    let ended = ended.map(|(node, _)| format!("node {} reports no symptoms any more, and is on probation", node.0));
    let fit = before.recovering.difference(&now.recovering).filter(|node| !now.ailing.contains_key(node));
    let fit = fit.map(|node| format!("the probation of node {} has ended", node.0));
    ailments.chain(cuts).chain(healed).chain(ended).chain(fit).collect()
}

fn cut_link_message((one, other): &(NodeId, NodeId)) -> String {
    format!("the link between node {} and node {} is cut; check the network and the firewalls", one.0, other.0)
}

impl NodeInner {
    /// The rows of `quorate.warnings` on sick nodes and cut links.
    pub(super) fn health_warnings(&self) -> Vec<ClusterWarning> {
        let diagnosis = self.prober.diagnosis();
        let nodes = diagnosis.ailing.iter().filter_map(|(node, ailment)| ailment.message(*node));
        let nodes = nodes.map(|message| ClusterWarning { kind: "node", message });
        nodes
            .chain(diagnosis.cuts.iter().map(|cut| ClusterWarning { kind: "link", message: cut_link_message(cut) }))
            .collect()
    }
}

impl Node {
    /// Why this node can hardly serve its sessions, if that is so. A slow disk is no reason: the node then leads nothing, and its
    /// sessions wait for the disks of others.
    #[cfg_attr(not(feature = "http"), expect(dead_code, reason = "only the readiness probe asks"))]
    pub(crate) fn impairment(&self) -> Option<String> {
        let inner = &self.inner;
        let hang = inner.running.store.check_hang(inner.runtime.now().into_std());
        let ailment = match inner.prober.diagnosis().ailing.get(&inner.id) {
            _ if hang >= HANG_THRESHOLD => HealthProblem::Hung(hang),
            Some(&ailment @ (HealthProblem::Paused(delay) | HealthProblem::Late(delay)))
                if delay >= SEVERE_REPLY_DELAY =>
            {
                ailment
            }
            _ => return None,
        };
        ailment.message(inner.id)
    }
}
