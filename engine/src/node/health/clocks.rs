//! Compares the wall clocks of the live nodes: for the oracle, a warning and a metric. No node stops for its clock.

use super::machines::MachineStates;
use crate::node::NodeInner;
use quorate_exec::cluster::ClusterWarning;
use quorate_exec::settings::SettingUnit;
use quorate_storage::NodeId;
use quorate_txn::oracle::{MAX_CLOCK_SKEW, MIN_CLOCKS_FOR_MEDIAN, median_clock_offset};
use std::time::Duration;

impl MachineStates {
    /// The wall clock of each live node but `own`, minus that of `own`, in microseconds.
    pub(in crate::node) fn peer_clock_offsets(&self, own: NodeId) -> Vec<i64> {
        self.live().iter().filter(|(node, _)| **node != own).map(|(_, peer)| peer.clock_offset_micros).collect()
    }
}

impl NodeInner {
    /// The seconds by which this node's clock is ahead of the median of all, or of its only peer's.
    pub(super) fn clock_offset_seconds(&self) -> f64 {
        let reference = match self.machines.peer_clock_offsets(self.id).as_slice() {
            [only] => *only,
            peers => median_clock_offset(peers),
        };
        reference.saturating_neg() as f64 / 1e6
    }

    /// The rows of `quorate.warnings` on clocks that disagree.
    pub(super) fn clock_warnings(&self) -> Vec<ClusterWarning> {
        let live = self.machines.live();
        let median = median_clock_offset(&self.machines.peer_clock_offsets(self.id));
        let warning = |node: NodeId, offset: i64| {
            let offset = describe_excessive_offset(offset.saturating_sub(median))?;
            let message = if live.len() >= MIN_CLOCKS_FOR_MEDIAN {
                format!(
                    "the clock of node {} is {offset} the median of all nodes, so now() is wrong there. \
                     Set it right, for example with NTP",
                    node.0
                )
            } else {
                format!(
                    "the clock of node {} is {offset} that of node {}, so now() and the times of commits and backups \
                     may be wrong. Set both right, for example with NTP",
                    node.0, self.id.0
                )
            };
            Some(ClusterWarning { kind: "clock", message })
        };
        live.iter().filter_map(|(node, machine)| warning(*node, machine.clock_offset_micros)).collect()
    }
}

/// An offset in words, such as "30min ahead of"; `None` if it is within [`MAX_CLOCK_SKEW`].
fn describe_excessive_offset(micros: i64) -> Option<String> {
    let size = Duration::from_micros(micros.unsigned_abs());
    let shown = SettingUnit::Milliseconds.show(size.as_secs_f64().round() * 1e3);
    (size > MAX_CLOCK_SKEW).then(|| format!("{shown} {}", if micros > 0 { "ahead of" } else { "behind" }))
}
