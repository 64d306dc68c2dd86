//! The bulk of a large transaction's writes: sorted blocks, in memory or on disk, of which any part can be undone.
//!
//! ```text
//!   run 0     [a=1 @0   b=2 @1, 3 @2]   [d=6 @5]       each write with its position in the journal
//!   run 1     [b=4 @3   c=5 @4]                        a block joins the first run in which it overlaps nothing
//!   undone    [2, 4)                                   so b is 2 again
//!   seen       a=1      b=2     c=5      d=6
//! ```
//! Undoing notes positions only, which takes no disk and cannot fail. The value of a key is the list of its [`Version`]s.
//!
//! Batches of scattered keys become runs only later, several together (`unsorted.rs`).
//!
//! A flush moves the runs in memory to disk (`runs.rs`), while the transaction goes on writing. From the first flush on, one
//! filter of a fixed size has all keys, so that the check of a new unique key seldom reads the filters on disk.
//!
//! Invariant: merges and flushes work on a copy, so a statement that is cancelled meanwhile loses nothing.

use super::batch::{WriteBatch, common_prefix};
use super::overlay::{AFTER_ALL_WRITES, WriteRef};
use super::runs::{self, BLOCK_BYTES, MergeTarget, WriteRun, WriteRuns, should_split_at_gap};
use super::unsorted::UnsortedWrites;
use crate::api::BaseVersion;
use crate::transaction::writes::recording::buffered_keys;
use bytes::Bytes;
use quorate_net::runtime::Runtime;
use quorate_storage::scratch::{KeyFilter, KeyHash, ScratchDirectory, SegmentFile};
use quorate_storage::sorted::{BlockBuilder, BlockCursor, KeyBounds, SortedBlock};
use quorate_storage::{Error, Span};
use std::ops::Range;
use std::sync::Arc;
use tokio::sync::Semaphore;
use tokio::task::JoinHandle;

/// Maximum number of vacant spans; every lookup checks them.
const MAX_CACHED_EMPTY_SPANS: usize = 4;
/// The first bytes of a key, which name its index.
const INDEX_PREFIX_BYTES: usize = 9;
/// Maximum memory of the writes that wait to be sorted, since the sort holds its thread.
const MAX_UNSORTED_BATCH_BYTES: usize = 4 << 20;
/// Maximum number of spans in which writes wait to be sorted; every lookup checks them.
const MAX_UNSORTED_SPANS: usize = 8;
/// Stored instead of a value's length, for a deletion.
const TOMBSTONE_LENGTH_MARKER: u32 = u32::MAX;

/// The runs of a transaction.
#[derive(Debug, Default)]
pub(in crate::transaction) struct SpilledWrites {
    /// The runs since the last flush began.
    runs: WriteRuns,
    /// The writes that have yet to join `runs`.
    unsorted: Vec<UnsortedWrites>,
    disk: Option<Box<DiskSpillState>>,
    /// The undone positions, ascending and disjoint.
    undone: Vec<Range<u64>>,
    end: u64,
    /// Spans without writes that follow recent blocks, the newest first. The next keys of an ascending load lie there.
    vacant: Vec<Span>,
}

/// The state of a transaction that has outgrown memory.
#[derive(Debug)]
struct DiskSpillState {
    file: SegmentFile,
    /// The runs that are on disk, or on their way there.
    runs: WriteRuns,
    filter: KeyFilter,
    flush: Option<RunningFlush>,
}

/// A running flush, whose result replaces [`DiskSpillState::runs`]. Dropping it cancels the work.
#[derive(Debug)]
struct RunningFlush {
    task: JoinHandle<Option<Result<WriteRuns, Error>>>,
    _wanted: Arc<()>,
}

/// The memory of sorted writes, in bytes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(in crate::transaction) struct ResidentBytes {
    pub blocks: u64,
    pub filter: u64,
    /// The summaries of segments, which no flush frees.
    pub summaries: u64,
}

impl SpilledWrites {
    /// Whether it holds no writes.
    pub fn is_empty(&self) -> bool {
        self.end == 0 || self.unsorted.is_empty() && self.all_runs().next().is_none()
    }

    fn all_runs(&self) -> impl Iterator<Item = &WriteRun> {
        self.runs.0.iter().chain(self.disk.as_ref().map_or(&[][..], |disk| &disk.runs.0))
    }

    /// All runs, and those of the unsorted writes that a read needs. These are sorted now.
    fn runs_to_read(&self, is_needed: impl Fn(&UnsortedWrites) -> bool) -> impl Iterator<Item = &WriteRun> {
        let needed = self.unsorted.iter().filter(move |writes| is_needed(writes));
        self.all_runs().chain(needed.flat_map(|writes| &writes.runs().0))
    }

    /// Whether it may have a write in `span`. Reads nothing from disk.
    pub fn may_overlap(&self, span: &Span) -> bool {
        self.unsorted.iter().any(|writes| writes.span.overlaps(span))
            || self.all_runs().filter_map(|run| run.least_key_from(span)).any(|key| *key < *span.end)
    }

    /// The position after its last write.
    pub fn end_position(&self) -> u64 {
        self.end
    }

    /// The number of writes that are not undone.
    pub fn live_write_count(&self) -> u64 {
        self.end - self.undone.iter().map(|undone| undone.end - undone.start).sum::<u64>()
    }

    fn unsorted_bytes(&self) -> usize {
        self.unsorted.iter().map(UnsortedWrites::memory).sum()
    }

    /// The memory of the writes since the last flush began.
    fn unflushed_bytes(&self) -> u64 {
        self.runs.resident_bytes() + self.unsorted_bytes() as u64
    }

    pub fn resident(&self) -> ResidentBytes {
        let blocks = self.unflushed_bytes();
        let Some(disk) = &self.disk else { return ResidentBytes { blocks, ..ResidentBytes::default() } };
        let filter = disk.filter.bytes() as u64;
        ResidentBytes { blocks: blocks + disk.runs.resident_bytes(), filter, summaries: disk.runs.summary_bytes() }
    }

    /// First key and bytes of every piece, ascending.
    pub fn piece_sizes(&self) -> Vec<(&[u8], usize)> {
        let pieces = self.runs_to_read(|_| true).flat_map(|run| run.pieces.iter());
        let mut sizes: Vec<_> = pieces.map(|piece| (piece.first_key(), piece.bytes)).collect();
        sizes.sort_unstable();
        sizes
    }

    /// Adds writes at the positions from [`SpilledWrites::end_position`] on; `base` gives each write's base by its index in the batch.
    pub fn add(&mut self, batch: &WriteBatch, base: impl Fn(usize) -> BaseVersion) {
        self.add_in_order(batch, &batch.sorted_indexes(), base);
    }

    /// Like [`SpilledWrites::add`], for writes with one base. If their keys are scattered, they wait for further batches.
    pub fn add_batch(&mut self, batch: &WriteBatch, base: BaseVersion) {
        self.sort_unsorted(UnsortedWrites::is_read);
        if batch.keys().is_sorted() {
            return self.add_in_order(batch, &Vec::from_iter(0..batch.count()), |_| base);
        }
        let Some(span) =
            Some(batch).filter(|it| it.memory() <= MAX_UNSORTED_BATCH_BYTES / 2).and_then(WriteBatch::span)
        else {
            return self.add(batch, |_| base);
        };
        let is_full = self.unsorted_bytes() + batch.memory() > MAX_UNSORTED_BATCH_BYTES;
        let has_place =
            self.unsorted.len() < MAX_UNSORTED_SPANS || self.unsorted.iter().any(|it| it.span.overlaps(&span));
        if is_full || !has_place {
            self.sort_unsorted(|_| true);
        }
        let position = self.take_positions(batch, &span);
        match self.unsorted.iter_mut().find(|writes| writes.span.overlaps(&span)) {
            Some(writes) => writes.append(batch, span, position, base),
            None => self.unsorted.push(UnsortedWrites::new(batch, span, position, base)),
        }
    }

    /// Adds writes to the runs. `order` has their indexes in key order.
    fn add_in_order(&mut self, batch: &WriteBatch, order: &[usize], base: impl Fn(usize) -> BaseVersion) {
        let (Some(first), Some(last)) = (order.first(), order.last()) else { return };
        let span = Span::new(batch.get(*first).0, Span::point(batch.get(*last).0).end);
        let oldest = self.take_positions(batch, &span);
        let ends = sort_into_runs(batch, order, oldest, |place| (oldest + place as u64, base(place)), &mut self.runs);
        let vacant =
            Vec::from_iter(ends.into_iter().map(|key| self.empty_span_after(key)).filter(|it| it.start < it.end));
        self.vacant.splice(..0, vacant);
        self.vacant.truncate(MAX_CACHED_EMPTY_SPANS);
    }

    /// Notes new writes, whose keys lie in `span`. Returns the position of the first.
    fn take_positions(&mut self, batch: &WriteBatch, span: &Span) -> u64 {
        if let Some(disk) = &mut self.disk {
            batch.keys().for_each(|key| disk.filter.insert(key));
        }
        self.vacant.iter_mut().filter(|it| it.overlaps(span)).for_each(|it| it.end.clone_from(&span.start));
        self.vacant.retain(|it| it.start < it.end);
        let first = self.end;
        self.end += batch.count() as u64;
        first
    }

    /// Moves the unsorted writes that are due into the runs.
    fn sort_unsorted(&mut self, is_due: impl Fn(&UnsortedWrites) -> bool) {
        for writes in self.unsorted.extract_if(.., |writes| is_due(writes)) {
            self.runs.add_runs(writes.runs());
        }
    }

    /// The span from after `key` to the next write; it is empty if that may follow at once.
    fn empty_span_after(&self, key: &[u8]) -> Span {
        let rest = Span { start: Span::point(key).end, ..buffered_keys() };
        let unsorted = self.unsorted.iter().filter(|it| it.span.overlaps(&rest)).map(|it| it.span.start.as_slice());
        let next = self.all_runs().filter_map(|run| run.least_key_from(&rest)).chain(unsorted).min();
        Span { end: next.map_or(rest.end, <[u8]>::to_vec), start: rest.start }
    }

    /// Whether [`SpilledWrites::merge`] is due.
    pub fn needs_merge(&self) -> bool {
        self.runs.tier_to_merge().is_some()
    }

    /// Merges runs in memory, if there are many.
    pub async fn merge(&mut self, runtime: &Runtime) -> crate::error::Result<()> {
        if self.needs_merge() {
            let (runs, wanted) = (self.runs.clone(), Arc::new(()));
            let target = MergeTarget { file: None, wanted: Arc::downgrade(&wanted) };
            self.runs = background_result(runtime.run_blocking(move || runs.compacted(&target)).await)?;
        }
        Ok(())
    }

    /// Begins to move all runs to disk, after the end of the previous flush. The filter keeps at most `filter_bytes`.
    /// The flush waits for one of the node's `turns`.
    pub async fn begin_flush(
        &mut self,
        runtime: &Runtime,
        scratch: &Arc<ScratchDirectory>,
        turns: Arc<Semaphore>,
        filter_bytes: usize,
    ) -> crate::error::Result<()> {
        self.finish_flush().await?;
        self.sort_unsorted(|_| true);
        let disk = match &mut self.disk {
            Some(disk) => disk,
            none => {
                let (runs, scratch) = (self.runs.clone(), Arc::clone(scratch));
                let create = move || DiskSpillState::create(&scratch, &runs, filter_bytes);
                none.insert(background_result(spawn_in_turn(runtime, turns.clone(), create).await.ok().flatten())?)
            }
        };
        disk.filter.shrink_to(filter_bytes);
        disk.runs.0.append(&mut self.runs.0);
        let runs = disk.runs.clone();
        let wanted = Arc::new(());
        let target = MergeTarget { file: Some(disk.file.clone()), wanted: Arc::downgrade(&wanted) };
        let task = spawn_in_turn(runtime, turns, move || runs.compacted(&target));
        disk.flush = Some(RunningFlush { task, _wanted: wanted });
        // A new task stays on this thread until the current one yields.
        tokio::task::yield_now().await;
        Ok(())
    }

    /// Waits for the running flush, if there is one. After an error, the next flush takes its runs too.
    pub async fn finish_flush(&mut self) -> crate::error::Result<()> {
        let Some(disk) = &mut self.disk else { return Ok(()) };
        let Some(flush) = &mut disk.flush else { return Ok(()) };
        let flushed = (&mut flush.task).await;
        disk.flush = None;
        disk.runs = background_result(flushed.ok().flatten())?;
        Ok(())
    }

    /// Whether it has outgrown memory, and has more than `bytes` for a flush that can begin at once.
    pub fn can_flush_ahead(&self, bytes: u64) -> bool {
        let is_idle = |disk: &DiskSpillState| disk.flush.as_ref().is_none_or(|flush| flush.task.is_finished());
        self.disk.as_deref().is_some_and(is_idle) && self.unflushed_bytes() > bytes
    }

    /// Undoes the writes from position `mark` on.
    pub fn undo(&mut self, mark: u64) {
        let mut start = mark;
        while let Some(last) = self.undone.pop_if(|last| last.end >= mark) {
            start = start.min(last.start);
        }
        self.undone.push(start..self.end);
        self.sort_unsorted(UnsortedWrites::is_read);
        self.unsorted.retain(|writes| writes.oldest() < start);
        self.unsorted.iter_mut().for_each(|writes| writes.retain_before(start));
        self.runs.retain_before(start);
        if let Some(disk) = &mut self.disk {
            disk.flush = None;
            disk.runs.retain_before(start);
        }
    }

    /// The last write of `key` before a position: a value, or that it is deleted.
    pub fn get(&self, key: &[u8], before: u64) -> Result<Option<Option<Bytes>>, Error> {
        let lists = self.version_lists(key, before)?;
        let write = self.newest(key, lists.iter().map(Bytes::as_ref), before);
        Ok(write.map(|write| write.value.map(Bytes::copy_from_slice)))
    }

    /// The position of the first write of `key` from a position on.
    pub fn first_write(&self, key: &[u8], from: u64) -> Result<Option<u64>, Error> {
        let lists = self.version_lists(key, AFTER_ALL_WRITES)?;
        let versions =
            lists.iter().map(Bytes::as_ref).flat_map(|mut list| std::iter::from_fn(move || Version::decode(&mut list)));
        Ok(versions.map(|version| version.position).filter(|at| *at >= from && !self.is_undone(*at)).min())
    }

    /// The lists of the versions of `key`, in the blocks that may have any before a position.
    fn version_lists(&self, key: &[u8], before: u64) -> Result<Vec<Bytes>, Error> {
        let mut lists = Vec::new();
        if self.vacant.iter().any(|span| span.contains(key)) {
            return Ok(lists);
        }
        let hash = KeyHash::of(key);
        if self.disk.as_ref().is_some_and(|disk| !disk.filter.may_have(hash)) {
            return Ok(lists);
        }
        let runs = self.runs_to_read(|writes| writes.oldest() < before && writes.span.contains(key));
        for piece in runs.filter_map(|run| run.pieces.block_covering(key)).filter(|piece| piece.oldest < before) {
            lists.extend(piece.get(key, hash)?);
        }
        Ok(lists)
    }

    /// The writes in `span` before a position.
    pub fn cursor(&self, span: &Span, reverse: bool, before: u64) -> SpilledCursor<'_> {
        let runs = self.runs_to_read(|writes| writes.oldest() < before && writes.span.overlaps(span));
        SpilledCursor { spilled: self, keys: runs::cursor(runs, span, reverse, before), before }
    }

    /// Combines the versions in `lists` that precede a position and are not undone: the newest one's value with the
    /// oldest one's base.
    #[inline]
    fn newest<'a>(&self, key: &'a [u8], lists: impl Iterator<Item = &'a [u8]>, before: u64) -> Option<WriteRef<'a>> {
        let (mut write, mut positions) =
            (WriteRef { key, value: None, base: BaseVersion::Any }, Range { start: u64::MAX, end: 0 });
        for mut list in lists {
            while let Some(Version { position, base, value }) = Version::decode(&mut list) {
                if position >= before || self.is_undone(position) {
                    continue;
                }
                if position < positions.start {
                    (positions.start, write.base) = (position, base);
                }
                if position >= positions.end {
                    (positions.end, write.value) = (position + 1, value);
                }
            }
        }
        (!positions.is_empty()).then_some(write)
    }

    #[inline]
    fn is_undone(&self, position: u64) -> bool {
        let later = self.undone.partition_point(|range| range.start <= position);
        later.checked_sub(1).is_some_and(|at| self.undone[at].contains(&position))
    }
}

/// Adds the writes of `batch` to `runs`. `order` has their indexes in key order, `version_of` gives the position and the base of
/// each, and `oldest` is the least position. Returns a few keys that a wide gap follows, first those that end an index.
pub(super) fn sort_into_runs<'b>(
    batch: &'b WriteBatch,
    order: &[usize],
    oldest: u64,
    version_of: impl Fn(usize) -> (u64, BaseVersion),
    runs: &mut WriteRuns,
) -> Vec<&'b [u8]> {
    let mut builder = BlockBuilder::with_capacity(0, batch.memory().min(2 * BLOCK_BYTES));
    let mut earlier = Vec::new();
    let mut ends = Vec::new();
    let mut index_ends = 0;
    // The number of leading bytes that all keys of the builder share.
    let mut block_prefix = usize::MAX;
    for (at, &place) in order.iter().enumerate() {
        let (key, value) = batch.get(place);
        let (position, base) = version_of(place);
        let header = Version { position, base, value }.header();
        let value = value.unwrap_or_default();
        let next = order.get(at + 1).map(|next| batch.get(*next).0);
        let gap_prefix = next.map_or(0, |next| common_prefix(key, next));
        // The versions of one key form one list.
        if gap_prefix == key.len() && next.is_some_and(|next| next.len() == key.len()) {
            earlier.extend_from_slice(&header);
            earlier.extend_from_slice(value);
            continue;
        }
        if earlier.is_empty() {
            builder.push(key, &[&header, value]);
        } else {
            builder.push(key, &[&earlier, &header, value]);
            earlier.clear();
        }
        // A block ends when it is full, at a wide gap, or with one of the first indexes.
        let is_at_gap = next.is_none() || should_split_at_gap(builder.count(), block_prefix, gap_prefix);
        let ends_index =
            gap_prefix < INDEX_PREFIX_BYTES && key.len() > INDEX_PREFIX_BYTES && index_ends < MAX_CACHED_EMPTY_SPANS;
        if ends_index {
            ends.insert(index_ends, key);
            index_ends += 1;
        } else if is_at_gap && ends.len() < MAX_CACHED_EMPTY_SPANS {
            ends.push(key);
        }
        block_prefix = block_prefix.min(gap_prefix);
        if (builder.size() >= BLOCK_BYTES || is_at_gap || ends_index)
            && let Some(block) = builder.finish()
        {
            block_prefix = usize::MAX;
            runs.add_block(block, oldest);
        }
    }
    ends
}

/// A cursor over the keys that have a write that is not undone.
pub(in crate::transaction) struct SpilledCursor<'a> {
    spilled: &'a SpilledWrites,
    keys: BlockCursor<'a>,
    before: u64,
}

impl SpilledCursor<'_> {
    /// See [`BlockCursor::advance`].
    #[inline]
    pub fn advance(&mut self) -> Result<bool, Error> {
        while self.keys.advance()? {
            if self.spilled.undone.is_empty() && self.before >= self.spilled.end || self.current().is_some() {
                return Ok(true);
            }
        }
        Ok(false)
    }

    pub fn key(&self) -> &[u8] {
        self.keys.key()
    }

    #[inline]
    pub fn current(&self) -> Option<WriteRef<'_>> {
        self.spilled.newest(self.keys.key(), self.keys.values(), self.before)
    }
}

impl DiskSpillState {
    /// An empty file, and a filter with the keys of `runs`.
    fn create(scratch: &ScratchDirectory, runs: &WriteRuns, filter_bytes: usize) -> Result<Box<DiskSpillState>, Error> {
        let mut filter = KeyFilter::new(filter_bytes);
        runs.blocks().flat_map(SortedBlock::keys).for_each(|key| filter.insert(key));
        Ok(Box::new(DiskSpillState { file: scratch.segment_file()?, runs: WriteRuns::default(), filter, flush: None }))
    }
}

/// Runs work on another thread, once it has a turn. A task waits for that, because a caller that is not polled would
/// keep it.
fn spawn_in_turn<T: Send + 'static>(
    runtime: &Runtime,
    turns: Arc<Semaphore>,
    work: impl FnOnce() -> T + Send + 'static,
) -> JoinHandle<Option<T>> {
    let pool = runtime.clone();
    runtime.spawn(async move {
        let _turn = turns.acquire().await;
        pool.run_blocking(work).await
    })
}

/// The result of work on another thread.
fn background_result<T>(result: Option<Result<T, Error>>) -> crate::error::Result<T> {
    Ok(result.ok_or_else(|| crate::Error::Stopped("sorting a transaction's writes panicked".into()))??)
}

/// One write of a key: position (8), limit of the base (8), length of the value (4), value.
#[derive(Clone, Copy)]
struct Version<'a> {
    position: u64,
    base: BaseVersion,
    value: Option<&'a [u8]>,
}

impl<'a> Version<'a> {
    /// The bytes before the value.
    #[inline]
    fn header(self) -> [u8; 20] {
        let mut header = [0; 20];
        header[..8].copy_from_slice(&self.position.to_le_bytes());
        header[8..16].copy_from_slice(&self.base.limit().to_le_bytes());
        header[16..]
            .copy_from_slice(&self.value.map_or(TOMBSTONE_LENGTH_MARKER, |value| value.len() as u32).to_le_bytes());
        header
    }

    /// Takes the first version off `bytes`.
    #[inline]
    fn decode(bytes: &mut &'a [u8]) -> Option<Version<'a>> {
        let (position, rest) = bytes.split_first_chunk()?;
        let (limit, rest) = rest.split_first_chunk()?;
        let (length, rest) = rest.split_first_chunk()?;
        *bytes = rest;
        let value = match u32::from_le_bytes(*length) {
            TOMBSTONE_LENGTH_MARKER => None,
            length => Some(bytes.split_off(..length as usize)?),
        };
        Some(Version {
            position: u64::from_le_bytes(*position),
            base: BaseVersion::up_to(u64::from_le_bytes(*limit)),
            value,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn an_ascending_load_is_not_searched_for_its_next_keys() {
        let (row, entry) =
            (|n: u32| [&[1; 4][..], &n.to_be_bytes()].concat(), |n: u32| [2, 2, 2, 2, n as u8, (n >> 8) as u8]);
        let mut spilled = SpilledWrites::default();
        for start in (0..4_000).step_by(100) {
            let mut batch = WriteBatch::default();
            for n in start..start + 100 {
                batch.push(&row(n), Some(b"row"));
                batch.push(&entry(n), Some(b""));
            }
            spilled.add(&batch, |_| BaseVersion::Any);
            spilled.merge(&Runtime::seeded(1)).await.unwrap();
            assert!(spilled.vacant.iter().any(|span| span.contains(&row(start + 100))), "{start}");
            for n in [0, start, start + 99, start + 100] {
                let found = [&row(n)[..], &entry(n)].map(|key| spilled.get(key, AFTER_ALL_WRITES).unwrap().is_some());
                assert_eq!(found, [n < start + 100; 2], "{start} {n}");
            }
        }
    }

    #[test]
    fn the_batches_of_an_index_become_one_run_beside_ascending_rows() {
        let row = |n: u32| [[1; 4], n.to_be_bytes()].concat();
        let entry = |n: u32| [[2; 4], n.wrapping_mul(0x9e37_79b1).to_be_bytes()].concat();
        let mut spilled = SpilledWrites::default();
        for start in (0..4_000).step_by(100) {
            assert_eq!(spilled.get(&row(start), AFTER_ALL_WRITES).unwrap(), None);
            for key_of in [row, entry] {
                let mut batch = WriteBatch::default();
                (start..start + 100).for_each(|n| batch.push(&key_of(n), Some(b"value")));
                spilled.add_batch(&batch, BaseVersion::Any);
            }
        }
        spilled.undo(7_950);
        assert_eq!(spilled.first_write(&entry(3_949), 0).unwrap(), Some(7_949));
        assert_eq!(spilled.first_write(&entry(3_950), 0).unwrap(), None);
        spilled.sort_unsorted(UnsortedWrites::is_read);
        assert_eq!((spilled.unsorted.len(), spilled.all_runs().count()), (0, 1));
    }

    #[tokio::test(start_paused = true)]
    async fn scattered_writes_are_found_during_and_after_flushes_and_leave_little_in_memory() {
        let place = tempfile::tempdir().unwrap();
        let scratch = Arc::new(ScratchDirectory::open(place.path().join("scratch")).unwrap());
        let (mut spilled, runtime) = (SpilledWrites::default(), Runtime::seeded(1));
        let key = |n: u32| n.wrapping_mul(0x9e37_79b1).to_be_bytes();
        for start in (0..10_000).step_by(500) {
            let mut batch = WriteBatch::default();
            (start..start + 500).for_each(|n| batch.push(&key(n), Some(&[n as u8; 500])));
            spilled.add(&batch, |_| BaseVersion::Any);
            assert_eq!(spilled.can_flush_ahead(0), start > 0);
            spilled
                .begin_flush(&runtime, &scratch, Semaphore::new(1).into(), 20_000 - 2 * start as usize)
                .await
                .unwrap();
            for n in (0..10_000).step_by(97) {
                let found = spilled.get(&key(n), AFTER_ALL_WRITES).unwrap().flatten();
                assert_eq!(found.map(|value| value[0]), (n < start + 500).then_some(n as u8));
            }
        }
        spilled.finish_flush().await.unwrap();
        assert_eq!(spilled.all_runs().count(), 5);
        assert!(matches!(spilled.resident(), ResidentBytes { blocks: 0, filter: ..1_000, summaries: 1..2_500 }));
        let span = Span::new([0x31], [0xc7]);
        for reverse in [false, true] {
            let mut cursor = spilled.cursor(&span, reverse, AFTER_ALL_WRITES);
            let seen = std::iter::from_fn(|| cursor.advance().unwrap().then_some(())).count();
            assert_eq!(seen, (0..10_000).filter(|n| span.contains(&key(*n))).count());
        }
    }
}
