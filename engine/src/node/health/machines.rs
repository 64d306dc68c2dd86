//! The free space and the wall clock of each node that answers, as the probes of `prober.rs` bring them.
//!
//! A peer counts from its first answer until a probe of it fails. Its clock is read only from answers, whose round trip
//! bounds the error, and is kept against this node's monotonic clock. So a jump of this node's own wall clock shows in
//! all offsets at once. Before `Feature::Outages` the table holds this node alone.

use crate::node::upkeep::space::FreeSpaceLevel;
use bincode::{Decode, Encode};
use parking_lot::Mutex;
use quorate_net::runtime::{Instant, Runtime};
use quorate_storage::NodeId;
use std::collections::BTreeMap;
use std::time::Duration;
use tokio::sync::watch;

/// A slower answer says too little about a clock to replace an earlier reading.
const MAX_CLOCK_ROUND_TRIP: Duration = Duration::from_secs(1);
/// Subscribers hear of a clock once its offset has moved by this many microseconds.
const MIN_ANNOUNCED_SHIFT_MICROS: u64 = 1_000_000;

/// The state of a node's disk. Sizes are in bytes, and zero if they are unknown.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub(in crate::node) struct DiskReport {
    pub(in crate::node) level: FreeSpaceLevel,
    pub(in crate::node) capacity: u64,
    pub(in crate::node) available: u64,
    /// The free space from which the level follows: the disk is low below twice of it, and full below half.
    pub(in crate::node) reserve: u64,
}

/// How well a disk can take more replicas, best first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::node) enum DiskRoom {
    /// The disk does not become low.
    Ample,
    /// The disk does not become full, which is enough for a repair.
    Tight,
    None,
}

impl DiskReport {
    /// The room for snapshots of so many bytes. Each needs them twice, since it is gathered before it is installed.
    pub(in crate::node) fn room_for(self, bytes: u64) -> DiskRoom {
        let leaves = |free: u64| self.available >= free.saturating_add(bytes.saturating_mul(2));
        match self.level {
            _ if self.capacity == 0 => DiskRoom::Ample,
            FreeSpaceLevel::Enough if leaves(self.reserve.saturating_mul(2)) => DiskRoom::Ample,
            level if level < FreeSpaceLevel::Full && leaves(self.reserve / 2) => DiskRoom::Tight,
            _ => DiskRoom::None,
        }
    }
}

/// The part of a probe, and of its answer, that describes the sender's machine.
#[derive(Clone, Copy, Debug, Encode, Decode)]
pub(super) struct MachineReport {
    disk: DiskReport,
    wall_clock_micros: u64,
}

/// This node's knowledge of a live node's machine.
#[derive(Clone, Copy, Debug)]
pub(in crate::node) struct MachineState {
    pub(in crate::node) disk: DiskReport,
    /// That node's wall clock minus this node's.
    pub(in crate::node) clock_offset_micros: i64,
}

/// The machines of this node and of its live peers.
pub(in crate::node) struct MachineStates {
    node: NodeId,
    runtime: Runtime,
    /// Receivers wake only when the level changes.
    own_disk: watch::Sender<DiskReport>,
    /// Held for moments only; no other lock is taken inside.
    peers: Mutex<BTreeMap<NodeId, PeerMachine>>,
    /// A channel for each subscriber. One channel wakes its receivers in random order, so a seed would not replay.
    subscribers: Mutex<Vec<watch::Sender<()>>>,
}

struct PeerMachine {
    disk: DiskReport,
    /// When the peer last sent its disk unasked. The answer to an earlier probe may be older than that.
    disk_told_at: Option<Instant>,
    clock: ClockReading,
    /// The offset that subscribers last heard of.
    announced_offset_micros: i64,
}

/// The time that a peer's wall clock showed at an instant of this node.
#[derive(Clone, Copy)]
struct ClockReading {
    at: Instant,
    wall_clock_micros: u64,
}

impl ClockReading {
    fn offset_micros(self, runtime: &Runtime) -> i64 {
        let passed = runtime.now().saturating_duration_since(self.at).as_micros();
        let theirs = i128::from(self.wall_clock_micros) + i128::try_from(passed).unwrap_or_default();
        let offset = theirs - i128::from(runtime.wall_clock_micros());
        i64::try_from(offset).unwrap_or(if offset < 0 { -i64::MAX } else { i64::MAX })
    }
}

impl MachineStates {
    pub(in crate::node) fn new(node: NodeId, runtime: Runtime) -> MachineStates {
        MachineStates {
            node,
            runtime,
            own_disk: watch::Sender::default(),
            peers: Mutex::default(),
            subscribers: Mutex::default(),
        }
    }

    /// This node and the peers that answer.
    pub(in crate::node) fn live(&self) -> BTreeMap<NodeId, MachineState> {
        let own = MachineState { disk: self.own_disk(), clock_offset_micros: 0 };
        let state = |peer: &PeerMachine| MachineState {
            disk: peer.disk,
            clock_offset_micros: peer.clock.offset_micros(&self.runtime),
        };
        self.peers.lock().iter().map(|(node, peer)| (*node, state(peer))).chain([(self.node, own)]).collect()
    }

    /// Wakes its receiver when a level or the set of live nodes changes, or when a clock's offset moves by a second.
    pub(in crate::node) fn subscribe(&self) -> watch::Receiver<()> {
        let (sender, receiver) = watch::channel(());
        self.subscribers.lock().push(sender);
        receiver
    }

    fn wake_subscribers(&self) {
        self.subscribers.lock().retain(|subscriber| subscriber.send(()).is_ok());
    }

    /// The last measurement of this node's disk.
    pub(in crate::node) fn own_disk(&self) -> DiskReport {
        *self.own_disk.borrow()
    }

    /// Records a measurement of this node's disk. The peers hear of a new level at once.
    pub(in crate::node) fn set_own_disk(&self, disk: DiskReport) {
        if self.own_disk.send_if_modified(|own| std::mem::replace(own, disk).level != disk.level) {
            self.wake_subscribers();
        }
    }

    /// Wakes its receiver when the level of this node's disk changes.
    pub(super) fn subscribe_to_own_level(&self) -> watch::Receiver<DiskReport> {
        self.own_disk.subscribe()
    }

    pub(super) fn own_report(&self) -> MachineReport {
        MachineReport { disk: self.own_disk(), wall_clock_micros: self.runtime.wall_clock_micros() }
    }

    pub(super) fn is_live(&self, peer: NodeId) -> bool {
        self.peers.lock().contains_key(&peer)
    }

    /// Records the report in a peer's probe, which may have been on its way for any time.
    pub(super) fn record_probe(&self, from: NodeId, report: MachineReport) {
        let former = self.peers.lock().get_mut(&from).map(|peer| {
            peer.disk_told_at = Some(self.runtime.now());
            std::mem::replace(&mut peer.disk, report.disk)
        });
        if former.is_some_and(|former| former.level != report.disk.level) {
            self.wake_subscribers();
        }
    }

    /// Records the answer to a probe that this node sent at `sent_at`.
    pub(super) fn record_answer(&self, from: NodeId, report: MachineReport, sent_at: Instant) {
        let round_trip = self.runtime.now().saturating_duration_since(sent_at);
        let clock = ClockReading { at: sent_at + round_trip / 2, wall_clock_micros: report.wall_clock_micros };
        let mut has_changed = false;
        let mut peers = self.peers.lock();
        let peer = peers.entry(from).or_insert_with(|| {
            has_changed = true;
            PeerMachine { disk: report.disk, disk_told_at: None, clock, announced_offset_micros: 0 }
        });

        if peer.disk_told_at.is_none_or(|told_at| told_at <= sent_at) {
            has_changed |= peer.disk.level != report.disk.level;
            peer.disk = report.disk;
        }

        if round_trip <= MAX_CLOCK_ROUND_TRIP {
            peer.clock = clock;
        }
        let offset = peer.clock.offset_micros(&self.runtime);
        if offset.abs_diff(peer.announced_offset_micros) >= MIN_ANNOUNCED_SHIFT_MICROS {
            peer.announced_offset_micros = offset;
            has_changed = true;
        }

        drop(peers);
        if has_changed {
            self.wake_subscribers();
        }
    }

    /// Forgets the peers that are no longer live.
    pub(super) fn retain_peers(&self, is_live: impl Fn(NodeId) -> bool) {
        let mut peers = self.peers.lock();
        let before = peers.len();
        peers.retain(|peer, _| is_live(*peer));
        let has_changed = peers.len() < before;
        drop(peers);
        if has_changed {
            self.wake_subscribers();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::Arc;

    #[tokio::test(start_paused = true)]
    async fn subscribers_wake_in_a_fixed_order() {
        let runtime = Runtime::seeded(1);
        let machines = MachineStates::new(NodeId(1), runtime.clone());
        let woken = Arc::new(Mutex::new(Vec::new()));
        for number in 0..16 {
            let mut changes = machines.subscribe();
            let woken = woken.clone();
            runtime.spawn(async move {
                changes.changed().await.unwrap();
                woken.lock().push(number);
            });
        }

        runtime.sleep(Duration::from_millis(1)).await;
        machines.set_own_disk(DiskReport { level: FreeSpaceLevel::Full, ..DiskReport::default() });
        runtime.sleep(Duration::from_millis(1)).await;
        assert_eq!(*woken.lock(), Vec::from_iter(0..16));
    }
}
