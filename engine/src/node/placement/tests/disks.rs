//! Placement on disks that fill up.

use super::{ClusterSurvey, Effort, MIB, NodeState, founded};
use crate::node::health::machines::DiskReport;
use crate::node::upkeep::space::FreeSpaceLevel;
use quorate_storage::NodeId;
use std::collections::BTreeSet;

const RESERVE: u64 = 100 * MIB;

impl ClusterSurvey {
    /// Like `settle`, on disks with so many MiB for replicas, which are measured before each round.
    fn settle_on(&mut self, capacities: &[u64]) -> Effort {
        let mut effort = Effort::default();
        let mut left = BTreeSet::new();
        for node in 1..=capacities.len() as u64 {
            self.nodes.entry(NodeId(node)).or_insert((NodeState::Live, Default::default()));
        }
        for _ in 0..1000 {
            let disks = capacities.iter().zip(self.loads(|range, _| range.bytes)).map(|(capacity, used)| {
                let available = (capacity * MIB).saturating_sub(used);
                let level = match available * 2 / RESERVE {
                    0 => FreeSpaceLevel::Full,
                    1 => FreeSpaceLevel::Short,
                    2 | 3 => FreeSpaceLevel::Low,
                    _ => FreeSpaceLevel::Enough,
                };
                DiskReport { level, capacity: capacity * MIB, available, reserve: RESERVE }
            });
            self.disks = (1..).map(NodeId).zip(disks).collect();
            let orders = Vec::from_iter(self.plan_orders().into_iter().flatten());
            if orders.is_empty() {
                return effort;
            }
            orders.into_iter().for_each(|order| self.obey(order, &mut effort, &mut left));
        }
        panic!("no rest: {:?}", self.plan_orders());
    }

    fn levels(&self) -> Vec<FreeSpaceLevel> {
        self.disks.values().map(|disk| disk.level).collect()
    }
}

/// 800 MiB in 40 ranges, with three replicas on so many nodes.
fn filled(nodes: u64) -> ClusterSurvey {
    let mut cluster = founded([20 * MIB; 40]);
    cluster.grow_to(nodes);
    cluster
}

#[test]
fn a_small_disk_takes_replicas_only_until_it_would_be_low() {
    let mut cluster = filled(3);
    assert_eq!(cluster.settle_on(&[2_000, 2_000, 2_000, 400]).returns, 0);
    assert!((140 * MIB..=200 * MIB).contains(&cluster.loads(|range, _| range.bytes)[3]), "{cluster:?}");
}

#[test]
fn a_short_disk_gives_up_replicas_for_good() {
    let mut cluster = filled(4);
    assert_eq!(cluster.settle_on(&[2_000, 2_000, 620, 2_000]).returns, 0);
    assert!(cluster.levels()[2] < FreeSpaceLevel::Short, "{:?}", cluster.disks);
    assert_eq!(cluster.shape(), [3, 0]);
}

#[test]
fn a_short_disk_keeps_its_replicas_if_no_other_is_in_its_zone() {
    let mut cluster = founded([20 * MIB; 10]);
    for (node, zone) in (1..).zip("aabc".chars()) {
        cluster.nodes.insert(NodeId(node), (NodeState::Live, format!("zone={zone}").parse().unwrap()));
    }
    cluster.settle();
    assert_eq!(cluster.settle_on(&[2_000, 2_000, 2_000, 280]).copies, 0);
    cluster.settle_on(&[180, 2_000, 2_000, 280]);
    assert!(cluster.levels()[0] < FreeSpaceLevel::Short, "{:?}", cluster.disks);
}

#[test]
fn nothing_circulates_among_low_disks_and_repairs_go_on() {
    let mut cluster = filled(8);
    let capacities = [380, 390, 480, 480, 480, 480, 480, 480];
    assert_eq!(cluster.settle_on(&capacities).copies, 0);
    assert!(cluster.levels().iter().all(|level| *level > FreeSpaceLevel::Enough), "{:?}", cluster.disks);

    cluster.nodes.get_mut(&NodeId(8)).unwrap().0 = NodeState::Dead;
    assert_eq!(cluster.settle_on(&capacities).returns, 0);
    assert_eq!(cluster.loads(|_, _| 1)[7], 0);
    assert!(cluster.levels().iter().all(|level| *level < FreeSpaceLevel::Full), "{:?}", cluster.disks);
}
