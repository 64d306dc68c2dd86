//! The sizes of memtables, tables and log files, which shrink on a disk with little room.
//!
//! The log takes up to six memtables, and a compaction at least a table. On a small disk the usual sizes would leave
//! nothing for rows, and one flush would take more than the reserve. So a memtable is at most 1/128 of the *room*: the
//! free space and that of the node's own files, when it starts. From 8 GiB on, nothing shrinks.

use crate::node::MemoryBudget;
use quorate_storage::engine::EngineSettings;
use quorate_storage::log::LogSettings;
use quorate_storage::{DataDir, DiskSpace};

const ROOM_DIVISOR: u64 = 128;
const MIN_MEMTABLE_BYTES: u64 = 1 << 20;

/// The settings of the engine and the log in `directory`.
pub(super) fn storage_settings(directory: &DataDir, budget: MemoryBudget) -> (EngineSettings, LogSettings) {
    let usual_engine = EngineSettings::default();
    let usual_log = LogSettings::default();
    let largest_memtable = match DiskSpace::of(directory.path()) {
        Ok(DiskSpace { capacity: 1.., available }) if available / ROOM_DIVISOR < usual_engine.memtable_bytes => {
            let room = available + directory.used_bytes();
            (room / ROOM_DIVISOR).clamp(MIN_MEMTABLE_BYTES, usual_engine.memtable_bytes)
        }
        _ => usual_engine.memtable_bytes,
    };
    let scale = |bytes: u64| bytes * largest_memtable / usual_engine.memtable_bytes;
    let engine = EngineSettings {
        cache_bytes: budget.cache,
        memtable_bytes: budget.flush_bytes().min(largest_memtable),
        table_bytes: scale(usual_engine.table_bytes),
    };
    let log = LogSettings {
        segment_bytes: scale(usual_log.segment_bytes),
        purge_bytes: scale(usual_log.purge_bytes),
        tail_bytes: budget.log_bytes(),
        is_on_small_disk: largest_memtable < usual_engine.memtable_bytes,
    };
    (engine, log)
}
