//! Measures the disk, keeps the ballast, and tells the gateway which disks are full, so that it refuses writes in time.
//!
//! The *reserve* is the least of a tenth of the disk, 10 GiB, and the size of the store. The *usable* space is the free
//! space with the ballast, less twice the unflushed writes: a flush needs them once, and its compaction again.
//!
//! | level | begins | ends | effect |
//! |---|---|---|---|
//! | `Low` | free space below twice the reserve | there | a warning |
//! | `Short` | free space below the reserve | there | holds are overridden |
//! | `Full` | usable space below half the reserve | at the reserve | new rows are refused |
//! | `Exhausted` | usable space below a quarter | at half | DELETE is refused too |
//!
//! A small store counts as 256 MiB for the first two levels, but only as 32 MiB for the others: on a large disk that
//! other programs have nearly filled, it goes on while there is room for it.
//!
//! The disk is measured every second, and after every MiB that the store writes, or less as the space runs out.
//! While an upgrade is held, a gateway knows only its
//! own disk. If that is full, it refuses the writes to its own ranges, since it cannot count on a majority with room.
//!
//! The ballast lets a node start on a disk that another program has filled. A node without a network has only the
//! smallest one, so that an embedded database stays small.

use super::space::FreeSpaceLevel;
use crate::error::Result;
use crate::node::NodeInner;
use crate::node::health::machines::DiskReport;
use crate::node::start::storage::NodeMetadataStore;
use quorate_exec::cluster::ClusterWarning;
use quorate_storage::{DiskSpace, NodeId, RangeDescriptor};
use quorate_txn::transaction::{DiskState, NodeDisk};
use std::collections::BTreeSet;
use std::sync::Weak;
use std::time::Duration;

const MIB: u64 = 1 << 20;
const MEASUREMENT_INTERVAL: Duration = Duration::from_secs(1);
/// The bounds of the bytes that the store writes between two measurements.
const MIN_UNMEASURED_BYTES: u64 = 4 << 10;
const MAX_UNMEASURED_BYTES: u64 = MIB;
/// A deletion logs some tens of bytes, and moves a row of up to 8 KiB into the history.
const MAX_GROWTH_PER_LOGGED_BYTE: u64 = 512;
/// The reserve is at most this fraction (1/n) of the disk, and at most this many bytes.
const RESERVE_DIVISOR: u64 = 10;
const MAX_RESERVE_BYTES: u64 = 10 << 30;
/// The size at which a smaller store counts for `Low` and `Short`, and that for `Full` and `Exhausted`.
const MIN_STORE_BYTES_FOR_WARNINGS: u64 = 256 * MIB;
const MIN_STORE_BYTES_FOR_REFUSALS: u64 = 32 * MIB;
const MIN_BALLAST_BYTES: u64 = MIB;
const MAX_BALLAST_BYTES: u64 = 256 * MIB;
/// The room that a start needs beside that for flushing the store.
const START_BYTES: u64 = 8 * MIB;
/// The ballast grows only if the usable space is this many times its new size, so that it does not come and go.
const BALLAST_GROWTH_FACTOR: u64 = 3;

/// The state of a disk and of the store on it, in bytes.
#[derive(Clone, Copy, Debug)]
struct DiskMeasurement {
    space: DiskSpace,
    stored: u64,
    unflushed: u64,
}

impl DiskMeasurement {
    fn reserve(self, min_store_bytes: u64) -> u64 {
        (self.space.capacity / RESERVE_DIVISOR).min(MAX_RESERVE_BYTES).min(self.stored.max(min_store_bytes))
    }

    fn usable(self) -> u64 {
        self.space.available.saturating_sub(2 * self.unflushed)
    }

    /// The level of a disk that was at the level `before`.
    fn level(self, before: FreeSpaceLevel) -> FreeSpaceLevel {
        let reserve = self.reserve(MIN_STORE_BYTES_FOR_REFUSALS);
        let exhausted_below = if before >= FreeSpaceLevel::Exhausted { reserve / 2 } else { reserve / 4 };
        let full_below = if before >= FreeSpaceLevel::Full { reserve } else { reserve / 2 };
        match self.space.available.checked_div(self.reserve(MIN_STORE_BYTES_FOR_WARNINGS)) {
            _ if self.usable() < exhausted_below => FreeSpaceLevel::Exhausted,
            _ if self.usable() < full_below => FreeSpaceLevel::Full,
            Some(0) => FreeSpaceLevel::Short,
            Some(1) => FreeSpaceLevel::Low,
            _ => FreeSpaceLevel::Enough,
        }
    }

    /// The size that a ballast of `held` bytes should have. It is given up while there is still as much other space.
    fn ballast_bytes(self, held: u64, has_network: bool) -> u64 {
        let half_reserve = self.reserve(MIN_STORE_BYTES_FOR_WARNINGS) / 2;
        // A start may have to flush all of a small store. Powers of two keep a growing one from resizing the file all
        // the time.
        let needed = if has_network { self.stored + START_BYTES } else { MIN_BALLAST_BYTES };
        let whole = needed.min(half_reserve).min(MAX_BALLAST_BYTES);
        let whole = whole.next_power_of_two().min(half_reserve) / MIB * MIB;
        let fits = |bytes: &u64| {
            let factor = if *bytes > held { BALLAST_GROWTH_FACTOR } else { 2 };
            self.usable() >= factor * bytes
        };
        let sizes = [whole.max(held), held, MIN_BALLAST_BYTES.min(whole)];
        sizes.into_iter().filter(fits).max().unwrap_or(0)
    }
}

impl NodeInner {
    /// Measures the disk, and passes the result on. Returns the bytes that the store may write until the next
    /// measurement.
    pub(in crate::node) fn measure_disk(&self) -> u64 {
        let disk = self.read_disk();
        let before = self.free_space_level();
        let level = disk.level(before);
        let reserve = disk.reserve(MIN_STORE_BYTES_FOR_REFUSALS);
        let DiskSpace { capacity, available } = disk.space;

        // The gateways come first, since each moment lets more writes in.
        self.machines.set_own_disk(DiskReport { level, capacity, available, reserve });
        self.tell_gateway_of_disks();
        if level != before {
            log_level_change(before, level, available);
        }

        // Storage gives back what it can, and spills stop well before they would make the disk full.
        let is_full = level >= FreeSpaceLevel::Full;
        self.running.store.set_short_of_space(is_full);
        self.engine.set_short_of_space(is_full);
        if let Some(scratch) = self.running.client.scratch() {
            scratch.set_reserve(reserve / 4 * 3 + 2 * disk.unflushed);
        }
        self.resize_ballast(disk);

        match capacity {
            0 => u64::MAX,
            _ => (disk.usable() / MAX_GROWTH_PER_LOGGED_BYTE).clamp(MIN_UNMEASURED_BYTES, MAX_UNMEASURED_BYTES),
        }
    }

    /// A disk whose size is unknown has the capacity 0, and so no reserve.
    fn read_disk(&self) -> DiskMeasurement {
        let place = self.running.place.lock().clone();
        if let Some(NodeMetadataStore::Directory(directory)) = place.as_deref() {
            directory.ballast().measure();
        }
        let space = self.disk_space().unwrap_or(DiskSpace { capacity: 0, available: 0 });
        DiskMeasurement { space, stored: self.engine.size(), unflushed: self.engine.unflushed_bytes() }
    }

    fn resize_ballast(&self, disk: DiskMeasurement) {
        let place = self.running.place.lock().clone();
        let Some(NodeMetadataStore::Directory(directory)) = place.as_deref() else { return };
        let held = directory.ballast().bytes();
        let wanted = disk.ballast_bytes(held, self.running.transport.is_some());
        if wanted != held
            && let Err(error) = directory.ballast().resize(wanted)
        {
            tracing::debug!(%error, wanted, "the ballast file cannot be resized");
        }
    }

    fn tell_gateway_of_disks(&self) {
        let disks = self.machines.live().into_iter().map(|(node, machine)| (node, to_node_disk(machine.disk)));
        self.running.client.set_live_disks(disks.collect());
    }

    /// The nodes whose full disks make a range with a replica on this node refuse new rows. Needs no other node.
    pub(in crate::node) fn nodes_refusing_writes(&self) -> BTreeSet<NodeId> {
        if !self.running.client.has_full_disk() {
            return BTreeSet::new();
        }
        self.nodes_refusing_writes_in(self.running.store.all_views().iter().map(|view| &*view.descriptor))
    }

    fn nodes_refusing_writes_in<'a>(&self, ranges: impl Iterator<Item = &'a RangeDescriptor>) -> BTreeSet<NodeId> {
        ranges.flat_map(|range| self.running.client.nodes_refusing_writes(range)).collect()
    }

    /// The warning that any range of the cluster refuses new rows.
    pub(in crate::node) async fn refused_writes_warning(&self) -> Result<Option<ClusterWarning>> {
        let mut nodes = self.nodes_refusing_writes();
        if nodes.is_empty() && self.running.client.has_full_disk() {
            nodes = self.nodes_refusing_writes_in(self.directory_ranges().await?.iter());
        }
        let ids = Vec::from_iter(nodes.iter().map(|node| node.0.to_string()));
        let disks = match ids.as_slice() {
            [] => return Ok(None),
            [id] => format!("the disk of node {id} is"),
            _ => format!("the disks of nodes {} are", ids.join(", ")),
        };
        let message = format!(
            "new rows are refused with 53100, because {disks} full. Enlarge the disks, or DROP or TRUNCATE tables. \
             Their space is freed after the retention, which SELECT quorate.set_cluster_setting('retention', '20s') \
             shortens. Writes then resume by themselves"
        );
        Ok(Some(ClusterWarning { kind: "writes", message }))
    }
}

fn to_node_disk(DiskReport { level, capacity, available, reserve }: DiskReport) -> NodeDisk {
    let state = match level {
        FreeSpaceLevel::Enough | FreeSpaceLevel::Low | FreeSpaceLevel::Short => DiskState::HasRoom,
        FreeSpaceLevel::Full => DiskState::Full,
        FreeSpaceLevel::Exhausted => DiskState::Exhausted,
    };
    NodeDisk { state, headroom: if capacity == 0 { u64::MAX } else { available.saturating_sub(reserve / 4) } }
}

fn log_level_change(before: FreeSpaceLevel, level: FreeSpaceLevel, available: u64) {
    let free_mib = available / MIB;
    match level {
        FreeSpaceLevel::Exhausted => tracing::warn!(free_mib, "the disk is full, and has no room even for DELETE"),
        FreeSpaceLevel::Full => tracing::warn!(free_mib, "the disk is full, and has no room for new rows"),
        _ if before >= FreeSpaceLevel::Full => tracing::info!(free_mib, "the disk has room for new rows again"),
        _ => {}
    }
}

/// Runs as long as the node, which has measured its disk once and may write `step` bytes until the next time. Only this
/// task tells the gateway, which so never gets an older picture after a newer one.
pub(in crate::node) async fn run_disk_monitor(node: Weak<NodeInner>, mut step: u64) {
    let Some(inner) = node.upgrade() else { return };
    let runtime = inner.runtime.clone();
    let store = inner.running.store.clone();
    let mut machines = inner.machines.subscribe();
    // A change before the subscription has woken no receiver.
    inner.tell_gateway_of_disks();
    drop(inner);
    loop {
        tokio::select! {
            biased;
            Ok(()) = machines.changed() => {}
            _ = runtime.timeout(MEASUREMENT_INTERVAL, store.wait_for_writes(step)) => {}
        }
        let Some(inner) = node.upgrade() else { return };
        step = inner.measure_disk();
    }
}

#[cfg(test)]
mod tests {
    use super::FreeSpaceLevel::{Enough, Exhausted, Full, Low, Short};
    use super::*;

    const GIB: u64 = 1 << 30;

    fn disk(capacity: u64, available: u64, stored: u64) -> DiskMeasurement {
        DiskMeasurement { space: DiskSpace { capacity, available }, stored, unflushed: 0 }
    }

    #[test]
    fn the_reserve_is_a_tenth_of_a_small_disk() {
        let level = |capacity: u64, available: u64| disk(capacity * GIB, available * GIB, 1 << 40).level(Enough);
        assert_eq!([1, 2, 4, 5, 10].map(|free| level(50, free)), [Exhausted, Full, Short, Low, Enough]);
        assert_eq!([2, 4, 9, 19, 20].map(|free| level(4_000, free)), [Exhausted, Full, Short, Low, Enough]);
        assert_eq!(level(0, 0), Enough, "a file system that tells no size");
    }

    #[test]
    fn a_level_ends_later_than_it_begins() {
        let mut level = Enough;
        let levels = [51, 49, 99, 24, 49, 50, 99, 100].map(|free| {
            level = disk(1_000 * MIB, free * MIB, 900 * MIB).level(level);
            level
        });
        assert_eq!(levels, [Short, Full, Full, Exhausted, Exhausted, Full, Full, Low]);
    }

    #[test]
    fn unflushed_writes_count_twice() {
        let level = |unflushed| DiskMeasurement { unflushed, ..disk(1_000 * MIB, 70 * MIB, 900 * MIB) }.level(Enough);
        assert_eq!([10 * MIB, 11 * MIB].map(level), [Short, Full]);
    }

    #[test]
    fn a_small_store_on_a_disk_that_others_have_filled_goes_on_while_it_has_room() {
        let level = |free: u64| disk(500 * GIB, free * MIB, MIB).level(Enough);
        assert_eq!([1_024, 100, 16, 15].map(level), [Enough, Short, Short, Full]);
    }

    #[test]
    fn the_ballast_is_given_up_before_the_space_ends() {
        let mut held = 0;
        let sizes = [500, 100, 99, 149, 2, 1, 2, 3, 150].map(|free| {
            held = disk(1_000 * MIB, free * MIB, 900 * MIB).ballast_bytes(held, true);
            held / MIB
        });
        assert_eq!(sizes, [50, 50, 1, 1, 1, 0, 0, 1, 50]);
        assert_eq!(disk(500 * GIB, 100 * GIB, 300 * GIB).ballast_bytes(0, true), MAX_BALLAST_BYTES);
        assert_eq!(disk(500 * GIB, 100 * GIB, MIB).ballast_bytes(0, true), 16 * MIB);
        assert_eq!(disk(500 * GIB, 100 * GIB, 300 * GIB).ballast_bytes(0, false), MIN_BALLAST_BYTES);
    }
}
