//! The Raft log of a store: entries and hard states of all its groups, in one sequence of files.
//!
//! One [`LogBatch`] carries the writes of many groups and costs one write and one fsync. When [`LogStore::append`]
//! has returned, the batch is durable; if the process dies before, all of it or none of it is found again.
//!
//! Invariant: nothing is acknowledged (vote, append, client) before `append` returned.

use crate::{Error, RangeId};
pub use raft::eraftpb::{Entry, HardState};

mod block_cache;
mod check;
mod checksums;
mod condensed;
mod disk;
mod file;
mod heavy;
mod memory;
mod tail;
#[cfg(test)]
mod tests;
mod torn;
mod zeroed;
pub use disk::{DiskLog, LogSettings};
pub use memory::MemoryLog;
pub(crate) use torn::intact_length;

/// The writes that the groups of one store append together.
#[derive(Clone, Debug, Default)]
pub struct LogBatch {
    /// One element per group that has something to write.
    pub groups: Vec<GroupAppend>,
    /// The new [`LogStore::granted`], if it changed.
    pub granted: Option<u64>,
    /// New values of the store's notes.
    pub notes: Vec<(StoreMetadataKind, Vec<u8>)>,
}

/// A value that belongs to the whole store, and that only the store decodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum StoreMetadataKind {
    /// The store's current boot, with its count of batches.
    Boot,
    /// The store's earlier boots.
    EarlierBoots,
    /// The log positions of other nodes.
    Peers,
}

/// One group's part of a [`LogBatch`].
#[derive(Clone, Debug)]
pub struct GroupAppend {
    /// The range whose log is written.
    pub range: RangeId,
    /// New entries, ascending and gapless; they replace any entry with an index >= the first one's.
    pub entries: Vec<Entry>,
    /// The new hard state, if it changed.
    pub hard_state: Option<HardState>,
    /// Entries with an index below this are dropped (they are covered by a checkpoint or a snapshot).
    pub truncate_to: Option<u64>,
    /// Forget everything of this group first (a snapshot replaced it, or the replica was removed).
    pub reset: bool,
}

impl GroupAppend {
    /// An empty append for `range`.
    pub fn new(range: RangeId) -> GroupAppend {
        GroupAppend { range, entries: Vec::new(), hard_state: None, truncate_to: None, reset: false }
    }
}

/// The log of one store.
pub trait LogStore: Send + Sync + std::fmt::Debug + 'static {
    /// Appends and fsyncs. A failure is permanent: the log is poisoned and the node must stop. `sync = false` leaves
    /// out the fsync; only truncations may use it.
    fn append(&self, batch: LogBatch, sync: bool) -> Result<(), Error>;

    /// Entries `[low, high)` of a group, at most about `max_bytes` but at least one.
    /// Fails with [`Error::LogGap`] if the range is not held.
    fn entries(&self, range: RangeId, low: u64, high: u64, max_bytes: u64) -> Result<Vec<Entry>, Error>;

    /// Index of the first and last entry held, or `None` if the group's log is empty.
    fn bounds(&self, range: RangeId) -> Result<Option<(u64, u64)>, Error>;

    /// The hard state last appended.
    fn hard_state(&self, range: RangeId) -> Result<Option<HardState>, Error>;

    /// The greatest bound of reads that any group of this store may have acknowledged; 0 if none was appended.
    fn granted(&self) -> Result<u64, Error>;

    /// The value last appended for a note.
    fn note(&self, note: StoreMetadataKind) -> Result<Option<Vec<u8>>, Error>;

    /// Bytes of the entries that are held in memory.
    fn memory(&self) -> u64 {
        0
    }

    /// Every group with anything in the log.
    fn groups(&self) -> Result<Vec<RangeId>, Error>;

    /// Reclaims files whose entries are all truncated. Called now and then, outside the append path. Returns groups
    /// whose oldest entries pin old files and should be checkpointed and truncated.
    fn purge(&self) -> Result<Vec<RangeId>, Error>;

    /// Whether the files take more space than [`LogStore::purge`] would leave them.
    fn needs_purge(&self) -> bool {
        false
    }

    /// Appends the store's last truncations, and frees as much space as is cheaply possible. No append or purge may run
    /// meanwhile, and later ones may fail.
    fn close(&self, truncations: LogBatch) -> Result<(), Error> {
        if truncations.groups.is_empty() { Ok(()) } else { self.append(truncations, true) }
    }
}
