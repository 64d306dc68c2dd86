//! A transaction's reads.
//!
//! ```text
//!   callers      read.rs (one key or span)   get_many.rs (many keys)   scan_many.rs (many spans)
//!   their path   request.rs (a `ReadRequest` for each range, and the steps after the replies)   batch.rs (many ranges)
//!   other kinds  reduce.rs (filters at the leaseholder)   large_values.rs   speculation.rs (a row not yet applied)
//!                prefetch.rs (rows for later statements)
//!   no request   row_cache.rs (rows read before)   gaps.rs (absent keys)   follower_reads.rs, copies.rs (own replicas)
//!   validation   read_set.rs   validated.rs (reads that must stay valid)   recheck.rs (reads that are taken back)
//! ```

mod batch;
pub(super) mod copies;
pub(super) mod follower_reads;
pub(super) mod gaps;
pub(super) mod get_many;
pub(super) mod large_values;
pub(super) mod prefetch;
pub(super) mod read;
pub(super) mod read_set;
pub(super) mod recheck;
pub(super) mod reduce;
mod reduce_task;
pub(super) mod request;
pub(super) mod row_cache;
pub(super) mod scan_many;
pub(super) mod speculation;
pub(super) mod validated;

use super::options::WriteMark;
use crate::TxnId;
use crate::error::{Error, Result, RetryReason};
use gaps::MissStreaks;
use large_values::LargeValueReadState;
use parking_lot::Mutex;
use quorate_storage::RangeId;
use read_set::ReadSet;
use row_cache::TxnRowCache;
use scan_many::RequestCounter;
use speculation::SpeculativeRow;
use validated::ReadsToValidate;

/// One read by key in so many declines as a plain call, and then lets other tasks run. A loop of plain reads would
/// never do so otherwise.
pub(super) const READS_PER_YIELD: u32 = 1_024;
/// How often in a row a locking scan may find rows that are newer than its S.
const MAX_LOCKING_RESCANS: u8 = 16;

/// The reads that a transaction's commit depends on, and the knowledge that saves requests.
#[derive(Debug, Default)]
pub(super) struct TxnReads {
    /// Everything read (SERIALIZABLE only).
    read_set: ReadSet,
    /// The reads at S that must stay valid below SERIALIZABLE.
    validated: ReadSet,
    /// The reads of earlier statements that must stay valid (READ COMMITTED only).
    validated_before: Vec<ReadsToValidate>,
    row_cache: TxnRowCache,
    gaps: MissStreaks,
    /// The ranges whose local copies were read. Held for one lookup or addition.
    copies: Mutex<Vec<RangeId>>,
    large_values: LargeValueReadState,
    /// A row that was read before it was applied.
    speculated: Option<SpeculativeRow>,
    requests: RequestCounter,
    /// Whether a prefetch has failed, as the next one would for the same writer.
    has_failed_prefetch: bool,
    /// The most keys in the next round of gets, after a round of large values.
    max_round_keys: Option<usize>,
    /// How often the running scan has moved S and begun its page again.
    rescans: u8,
    /// The number of reads by key, which wraps around.
    gets: u32,
    /// Whether the next read by key that can wait must let other tasks run.
    must_yield: bool,
    /// See `Transaction::prepare_for_streaming`.
    is_streaming: bool,
}

impl TxnReads {
    /// The number of statements that have recorded reads that must stay valid.
    #[inline]
    pub fn mark(&self) -> usize {
        self.validated_before.len() + usize::from(!self.validated.is_empty())
    }

    /// Drops the reads that had to stay valid for the writes since `mark`. The read set loses nothing.
    pub fn rollback_to(&mut self, mark: WriteMark) {
        self.read_set.undo(mark.writes);
        // Otherwise the statement that took the mark is still running.
        if self.validated_before.len() >= mark.validated {
            self.validated_before.truncate(mark.validated);
            self.validated = ReadSet::default();
        }
    }

    /// Ends a statement that has read at `read_id`. The commit checks its reads against that S.
    pub fn end_statement(&mut self, read_id: TxnId) {
        if !self.validated.is_empty() {
            let total = self.validated_total();
            let reads = std::mem::take(&mut self.validated);
            self.validated_before.push(ReadsToValidate { since: read_id, reads, total });
        }
    }

    pub fn read_set(&self) -> &ReadSet {
        &self.read_set
    }

    pub fn has_cached_row(&self, key: &[u8], read_id: TxnId) -> bool {
        self.row_cache.get(key, read_id, None).is_some()
    }

    /// Counts a read by key, and returns whether it is the last before other tasks run.
    pub fn count_get(&mut self) -> bool {
        self.gets = self.gets.wrapping_add(1);
        let is_last = self.gets.is_multiple_of(READS_PER_YIELD);
        if is_last {
            self.request_yield();
        }
        is_last
    }

    /// Makes the next read by key take the waiting way, and let other tasks run.
    pub fn request_yield(&mut self) {
        self.must_yield = true;
    }

    /// Fails a locking scan that would chase a steady inserter for ever. A retry of its statement can keep that one
    /// out.
    fn count_rescan(&mut self) -> Result<()> {
        self.rescans = self.rescans.saturating_add(1);
        if self.rescans > MAX_LOCKING_RESCANS { Err(Error::Retry(RetryReason::ReadConflict)) } else { Ok(()) }
    }
}
