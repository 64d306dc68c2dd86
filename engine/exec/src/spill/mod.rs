//! Rows on disk, for operators whose state exceeds their share of the memory ([`MemoryCharge::must_spill`]).
//!
//! ```text
//!   sorter.rs   a stable external merge sort of pairs of bytes; merge.rs reads its runs
//!   rows.rs     the same for rows by the values of a key
//!   buffer.rs   a list of rows that continues on disk
//!   codec.rs    rows and sort keys as bytes
//! ```
//! One sort serves all operators. A hash join, an aggregation or a set operation that does not fit numbers its rows, sorts them
//! by key, works on one key at a time, and sorts the result back by number. Unlike hash partitions, that needs no recursion,
//! and no distribution of keys defeats it.
//!
//! Invariant: an operator gives the same rows in the same order whether it spills or not.
//! Invariant: counted bytes decide when to spill, never time.

mod buffer;
mod codec;
mod merge;
mod rows;
mod sorter;

pub use buffer::RowBuffer;
pub use codec::put_value;
pub use merge::SortedCursor;
pub use rows::{RowSorter, SortedRows};
pub use sorter::ExternalSorter;

use crate::eval::Env;
use crate::memory::{MemoryCharge, OperatorGauges, SessionMemory};
use quorate_net::runtime::Runtime;
use quorate_storage::spill::{MIN_FREE_DISK_BYTES, SpillError, SpillExtent, SpillFile};
use quorate_types::error::{Error, Result, SqlState};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

/// Bytes of a block, which is the unit of reading and writing; less where the share is small.
const BLOCK_BYTES: usize = 64 << 10;
const MIN_BLOCK_BYTES: usize = 256;

/// The memory and the disk that one holder of rows may use.
#[derive(Debug)]
pub struct SpillBudget {
    /// An empty charge that serves as the template for the holder's charges.
    account: MemoryCharge,
    runtime: Runtime,
    /// `temp_file_limit`, in bytes.
    session_limit: Option<usize>,
}

impl SpillBudget {
    /// For an operator of a statement; `purpose` completes "out of memory for ...".
    pub fn of(env: &Env, purpose: &'static str) -> SpillBudget {
        let session_limit = env.settings.derived().temp_file_limit;
        SpillBudget { account: env.new_memory_charge(purpose), runtime: env.facts.runtime.clone(), session_limit }
    }

    /// For work outside of a statement, with a share of the node's memory for queries.
    pub fn new(memory: &Arc<SessionMemory>, runtime: Runtime, purpose: &'static str) -> SpillBudget {
        SpillBudget { account: memory.reserve(purpose), runtime, session_limit: None }
    }

    fn block_bytes(&self) -> usize {
        (self.account.spill_threshold() / 16).clamp(MIN_BLOCK_BYTES, BLOCK_BYTES)
    }

    fn file(&self) -> Arc<AccountedSpillFile> {
        let session = self.account.session().clone();
        Arc::new(AccountedSpillFile {
            blocks: session.spill_area().file(),
            bytes: AtomicUsize::new(0),
            session,
            session_limit: self.session_limit,
            gauges: self.account.gauges().cloned(),
            runtime: self.runtime.clone(),
        })
    }
}

/// A file that counts for its session and its operator.
#[derive(Debug)]
struct AccountedSpillFile {
    blocks: SpillFile,
    bytes: AtomicUsize,
    session: Arc<SessionMemory>,
    session_limit: Option<usize>,
    gauges: Option<Arc<OperatorGauges>>,
    runtime: Runtime,
}

impl AccountedSpillFile {
    async fn append(self: &Arc<Self>, block: Vec<u8>) -> Result<SpillExtent> {
        let file = self.clone();
        run_blocking(&self.runtime, move || file.append_now(&block)).await
    }

    async fn read(self: &Arc<Self>, extent: SpillExtent) -> Result<Vec<u8>> {
        let file = self.clone();
        run_blocking(&self.runtime, move || file.read_now(extent)).await
    }

    /// Blocks the thread.
    fn append_now(&self, block: &[u8]) -> Result<SpillExtent> {
        self.bytes.fetch_add(block.len(), Relaxed);
        if let Some(gauges) = &self.gauges {
            gauges.disk.add(block.len());
        }
        let spilled = self.session.spilled.fetch_add(block.len(), Relaxed) + block.len();
        if let Some(limit) = self.session_limit.filter(|limit| spilled > *limit) {
            let message = format!("temporary file size exceeds temp_file_limit ({}kB)", limit >> 10);
            return Err(Error::new(SqlState::CONFIGURATION_LIMIT_EXCEEDED, message));
        }
        self.blocks.append(block).map_err(to_sql_error)
    }

    /// Blocks the thread.
    fn read_now(&self, extent: SpillExtent) -> Result<Vec<u8>> {
        self.blocks.read(extent).map_err(to_sql_error)
    }
}

impl Drop for AccountedSpillFile {
    fn drop(&mut self) {
        let bytes = *self.bytes.get_mut();
        self.session.spilled.fetch_sub(bytes, Relaxed);
        if let Some(gauges) = &self.gauges {
            gauges.disk.remove(bytes);
        }
    }
}

async fn run_blocking<T: Send + 'static>(
    runtime: &Runtime,
    work: impl FnOnce() -> Result<T> + Send + 'static,
) -> Result<T> {
    runtime.run_blocking(work).await.unwrap_or_else(|| Err(Error::internal("the thread that spills rows has failed")))
}

fn to_sql_error(error: SpillError) -> Error {
    match error {
        SpillError::Quota(quota) => {
            Error::new(SqlState::CONFIGURATION_LIMIT_EXCEEDED, "out of disk for rows that do not fit in memory")
                .with_detail(format!("The statements of this node may keep {} MiB on disk.", quota >> 20))
                .with_hint("Work on fewer rows or columns at a time, or start the node with a larger --query-disk.")
        }
        SpillError::Disk(error @ quorate_storage::Error::DiskFull(_)) => {
            Error::new(SqlState::DISK_FULL, error.to_string())
                .with_detail(format!(
                    "Statements leave at least {} MiB of the disk to the log.",
                    MIN_FREE_DISK_BYTES >> 20
                ))
                .with_hint("Work on fewer rows or columns at a time, or free some space.")
        }
        SpillError::Disk(error) => Error::new(SqlState::IO_ERROR, error.to_string()),
    }
}

fn corrupt_spill_error() -> Error {
    Error::internal("spilled rows cannot be read")
}
