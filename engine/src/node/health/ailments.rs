//! Tells operators and the node's own sessions of the [`Diagnosis`].

use super::diagnosis::{Ailment, Diagnosis};
use crate::node::upkeep::rest;
use crate::node::{Inner, Node};
use quorate_exec::cluster::Warning;
use quorate_storage::NodeId;
use std::sync::{Arc, Weak};
use std::time::Duration;

const ROUND: Duration = Duration::from_millis(500);

/// Logs each change of the diagnosis, and passes the sick nodes on to the router, until the node ends.
pub(in crate::node) async fn announce(node: Weak<Inner>) {
    let mut before = Arc::<Diagnosis>::default();
    while let Some(inner) = node.upgrade() {
        let now = inner.prober.diagnosis();
        inner.router.set_sick(now.sick());
        for change in changes(&before, &now) {
            tracing::info!("{change}");
            inner.monitor.history.event("health", change);
        }
        before = now;
        rest(inner, ROUND).await;
    }
}

fn changes(before: &Diagnosis, now: &Diagnosis) -> Vec<String> {
    let is_new = |node, ailment: &Ailment| before.ailing.get(node).is_none_or(|was| was.name() != ailment.name());
    let ailments = now.ailing.iter().filter(|(node, ailment)| is_new(*node, ailment));
    let ailments = ailments.filter_map(|(node, ailment)| ailment.message(*node));
    let cuts = now.cuts.difference(&before.cuts).map(cut_message);
    let ended = before.ailing.keys().filter(|node| !now.ailing.contains_key(node));
    let ended = ended.map(|node| format!("node {} has no symptoms any more, and is on probation", node.0));
    let fit = before.recovering.difference(&now.recovering).filter(|node| !now.ailing.contains_key(node));
    let fit = fit.map(|node| format!("node {} may lead again", node.0));
    ailments.chain(cuts).chain(ended).chain(fit).collect()
}

fn cut_message((one, other): &(NodeId, NodeId)) -> String {
    format!("the link between node {} and node {} is cut; check the network and the firewalls", one.0, other.0)
}

impl Inner {
    /// The rows of `quorate.warnings` on sick nodes and cut links.
    pub(super) fn warnings_of_health(&self) -> Vec<Warning> {
        let diagnosis = self.prober.diagnosis();
        let nodes = diagnosis.ailing.iter().filter_map(|(node, ailment)| ailment.message(*node));
        let nodes = nodes.map(|message| Warning { kind: "node", message });
        nodes.chain(diagnosis.cuts.iter().map(|cut| Warning { kind: "link", message: cut_message(cut) })).collect()
    }
}

impl Node {
    /// Why this node serves its sessions far worse than others would, if it does. A slow disk alone does not count: the node
    /// then leads nothing, and its sessions wait for the disks of others.
    pub(crate) fn impairment(&self) -> Option<String> {
        match self.inner.prober.diagnosis().ailing.get(&self.inner.id) {
            Some(ailment @ (Ailment::Hung(_) | Ailment::Paused(_) | Ailment::Late(_))) => {
                ailment.message(self.inner.id)
            }
            Some(Ailment::SlowDisk(_) | Ailment::Cut) | None => None,
        }
    }
}
