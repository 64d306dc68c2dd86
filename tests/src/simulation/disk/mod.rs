//! The simulated disk of a node: its content after a crash, its latency, its capacity, and its failures.
//!
//! ```text
//!   log      seen     what the node reads: everything appended
//!            durable  what a crash leaves, with some first part of what is in flight
//!   engine   every batch since the last persist; a crash keeps some first part of them
//! ```
//! An append is durable when its fsync has ended, which takes the time that `DiskPace` draws. A write that asks for no
//! fsync waits for the next one.
//!
//! A torn write counts as not written, because log and engine verify each batch as a whole when they are opened (their
//! own tests cover that). So a crash here keeps or loses whole batches.
//!
//! Invariant: a disk that has failed once takes nothing more until the node starts again.

pub(super) mod filling;

use super::observer::ClusterObserver;
use async_trait::async_trait;
use bytes::Bytes;
use parking_lot::Mutex;
use quorate::node::MemoryStorage;
use quorate_storage::engine::{EngineView, MemoryEngine, Op, PairCursor, Pairs, TableDamage, discard_by_keys};
use quorate_storage::log::{Entry, LogBatch, MemoryLog};
use quorate_storage::store::driver::DiskDelays;
use quorate_storage::store::{BootHistory, LogPosition, PeerPositions, PositionCheck};
use quorate_storage::{DiskSpace, Engine, Error, Keyspace, LogStore, NodeId, RangeId, Span};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// How long an fsync takes when nothing is wrong.
const FSYNC_US: std::ops::Range<u64> = 300..2_500;
/// How long a node waits for entries that belong together.
const GATHER_US: std::ops::Range<u64> = 50..1_000;
/// How long applying a batch takes.
const APPLY_US: std::ops::Range<u64> = 50..400;
/// How long installing or deleting replicas takes: many batches are applied meanwhile.
const BACKGROUND_US: std::ops::Range<u64> = 500..50_000;

/// The faults of a disk.
#[derive(Clone, Copy, Debug, Default)]
pub struct DiskFaults {
    /// Nothing gets durable before this moment.
    pub stalls_until: Option<Instant>,
    /// Added to every fsync, and to all work of the engine.
    pub slow: Duration,
    /// Added to every fsync, and to nothing else.
    pub slow_fsync: Duration,
    /// No fsync returns before this moment. Entries are still applied.
    pub fsync_hangs_until: Option<Instant>,
    /// The next fsync fails.
    pub fsync_fails: bool,
    /// Writes find no room.
    pub full: bool,
    /// One of this many reads of the engine fails.
    pub read_fails: Option<u32>,
}

/// A disk. Clones are handles on the same one.
#[derive(Clone, Debug)]
pub struct Disk {
    node: u64,
    shared: Arc<Mutex<Shared>>,
    observer: Arc<ClusterObserver>,
}

#[derive(Debug)]
struct Shared {
    rng: StdRng,
    engine: Arc<MemoryEngine>,
    seen: Arc<MemoryLog>,
    durable: Arc<MemoryLog>,
    /// Appended, and not yet durable; with whether an fsync was asked for.
    in_flight: Vec<(LogBatch, bool)>,
    trouble: DiskFaults,
    failed: bool,
    was_put_back: bool,
    limit: Option<DiskLimit>,
    /// The entries that were appended, and the fsyncs that were asked for.
    counts: (u64, u64),
}

/// The capacity of a disk. Only the engine takes space, since the log is truncated after a few kilobytes.
#[derive(Clone, Copy, Debug)]
struct DiskLimit {
    capacity: u64,
    /// The size of the engine at which no byte is free.
    max_engine_bytes: u64,
    has_run_out: bool,
}

/// The content of a disk at one moment.
pub(super) struct DiskSnapshot {
    engine: MemoryEngine,
    log: MemoryLog,
}

impl DiskSnapshot {
    /// Whether the log was copied before this moment of its history.
    pub(super) fn lacks(&self, mark: LogPosition) -> bool {
        BootHistory::read(&self.log).is_ok_and(|chain| chain.find(mark) != PositionCheck::Found)
    }

    /// The disk of node `node` with these small files, for a node outside of the simulation.
    pub(super) fn beside(self, files: &MemoryStorage, node: u64) -> MemoryStorage {
        files.with_data(node, self.engine, self.log)
    }

    pub(super) fn without_state(self) -> DiskSnapshot {
        DiskSnapshot { engine: MemoryEngine::with_crash_tracking(), ..self }
    }
}

impl Disk {
    /// An empty disk of a node, whose state is observed.
    #[must_use]
    pub fn new(node: u64, seed: u64, observer: Arc<ClusterObserver>) -> Disk {
        let shared = Shared {
            rng: StdRng::seed_from_u64(seed),
            engine: Arc::new(MemoryEngine::with_crash_tracking()),
            seen: Arc::new(MemoryLog::new()),
            durable: Arc::new(MemoryLog::new()),
            in_flight: Vec::new(),
            trouble: DiskFaults::default(),
            failed: false,
            was_put_back: false,
            limit: None,
            counts: (0, 0),
        };
        Disk { node, shared: Arc::new(Mutex::new(shared)), observer }
    }

    /// Changes its faults.
    pub fn set(&self, change: impl FnOnce(&mut DiskFaults)) {
        change(&mut self.shared.lock().trouble);
    }

    /// Gives the disk a capacity, of which other files take all but `free` bytes.
    pub fn limit(&self, capacity: u64, free: u64) {
        let mut shared = self.shared.lock();
        shared.limit = Some(DiskLimit { capacity, max_engine_bytes: shared.engine.size() + free, has_run_out: false });
    }

    /// Takes the capacity away. Returns whether a write has failed because of it.
    pub fn enlarge(&self) -> bool {
        self.shared.lock().limit.take().is_some_and(|limit| limit.has_run_out)
    }

    /// The space that the node measures; `None` without a capacity.
    pub(super) fn space(&self) -> Option<DiskSpace> {
        let shared = self.shared.lock();
        let DiskLimit { capacity, max_engine_bytes, .. } = shared.limit?;
        Some(DiskSpace { capacity, available: max_engine_bytes.saturating_sub(shared.engine.size()) })
    }

    /// Simulates a power failure: a suffix of the appends in flight is lost, and a suffix of the engine's unpersisted
    /// batches. The disk's faults end, except that it stays full or slow.
    pub fn crash(&self) {
        let mut shared = self.shared.lock();
        let in_flight = std::mem::take(&mut shared.in_flight);
        let kept = shared.rng.random_range(0..=in_flight.len());
        let durable = shared.durable.crash();
        for (batch, sync) in in_flight.into_iter().take(kept) {
            // The batch was accepted once by an identical log, so this cannot fail.
            let again = durable.append(batch, sync);
            debug_assert!(again.is_ok(), "{again:?}");
        }
        shared.seen = Arc::new(durable.crash());
        shared.durable = Arc::new(durable.crash());
        let unpersisted = shared.engine.unpersisted_batches();
        let kept = shared.rng.random_range(0..=unpersisted);
        shared.engine = Arc::new(shared.engine.crash(kept));
        shared.failed = false;
        shared.trouble.fsync_fails = false;
        shared.trouble.read_fails = None;
        // The observer reads everything that was written, including damaged blocks.
        let whole = shared.engine.crash(0);
        Keyspace::RANGE_KEYED.into_iter().for_each(|keyspace| whole.discard_injected_damage(keyspace, &Span::all()));
        self.observer.crashed(self.node, &whole);
    }

    /// The content that a crash would leave, if it spared the engine.
    pub(super) fn snapshot(&self) -> DiskSnapshot {
        let shared = self.shared.lock();
        DiskSnapshot { engine: shared.engine.crash(shared.engine.unpersisted_batches()), log: shared.durable.crash() }
    }

    /// Replaces the content of a disk whose node is down.
    pub(super) fn put_back(&self, snapshot: DiskSnapshot) {
        let mut shared = self.shared.lock();
        (shared.seen, shared.durable) = (Arc::new(snapshot.log.crash()), Arc::new(snapshot.log));
        (shared.engine, shared.was_put_back) = (Arc::new(snapshot.engine), true);
        self.observer.crashed(self.node, &shared.engine);
    }

    /// Whether the disk was put back to a snapshot, and so has lost durable data.
    pub(super) fn was_put_back(&self) -> bool {
        self.shared.lock().was_put_back
    }

    /// The mark of another node that a crash would leave.
    pub(super) fn durable_mark_of(&self, node: NodeId) -> Option<LogPosition> {
        PeerPositions::read(self.shared.lock().durable.as_ref()).ok()?.of(node)
    }

    /// Whether a crash would leave the log of any range.
    pub(super) fn has_groups(&self) -> bool {
        self.shared.lock().durable.groups().is_ok_and(|groups| !groups.is_empty())
    }

    /// The last entry of a range that a crash would leave; 0 if there is none.
    #[must_use]
    pub fn durable_last(&self, range: RangeId) -> u64 {
        let bounds = self.shared.lock().durable.bounds(range);
        bounds.ok().flatten().map_or(0, |(_, last)| last)
    }

    /// The term of a range that a crash would leave; 0 if there is none.
    #[must_use]
    pub fn durable_term(&self, range: RangeId) -> u64 {
        let state = self.shared.lock().durable.hard_state(range);
        state.ok().flatten().map_or(0, |state| state.term)
    }

    /// The greatest bound of reads that a crash would leave acknowledged.
    #[must_use]
    pub fn durable_granted(&self) -> u64 {
        self.shared.lock().durable.granted().unwrap_or(0)
    }

    /// The state on this disk, for checkers.
    #[must_use]
    pub fn state(&self) -> Arc<MemoryEngine> {
        self.shared.lock().engine.clone()
    }

    /// The engine as the node opens it.
    #[must_use]
    pub fn engine(&self) -> Arc<dyn Engine> {
        // Small enough that columns are evicted.
        const CACHE_BYTES: u64 = 64 << 10;
        let engine = self.state();
        engine.enable_cache(CACHE_BYTES);
        Arc::new(SimulatedEngine { engine, disk: self.clone() })
    }

    /// The log as the node opens it.
    #[must_use]
    pub fn log(&self) -> Arc<dyn LogStore> {
        Arc::new(SimulatedLog { log: self.shared.lock().seen.clone(), disk: self.clone() })
    }

    /// The simulated latencies of log and engine.
    #[must_use]
    pub fn pace(&self) -> [Box<dyn DiskDelays>; 3] {
        std::array::from_fn(|_| Box::new(DiskPace { disk: self.clone() }) as Box<dyn DiskDelays>)
    }

    fn appended(&self, batch: LogBatch, sync: bool) -> Result<(), Error> {
        let mut shared = self.shared.lock();
        let failure = if shared.failed {
            Some(refused("a write after a failure"))
        } else if shared.trouble.full {
            Some(Error::DiskFull("the log".into()))
        } else if sync && std::mem::take(&mut shared.trouble.fsync_fails) {
            Some(refused("fsync"))
        } else {
            None
        };
        shared.counts.0 += batch.groups.iter().map(|group| group.entries.len() as u64).sum::<u64>();
        shared.counts.1 += u64::from(sync);
        shared.in_flight.push((batch, sync));
        shared.failed |= failure.is_some();
        failure.map_or(Ok(()), Err)
    }

    /// The numbers of entries and of fsyncs so far.
    pub(super) fn counts(&self) -> (u64, u64) {
        self.shared.lock().counts
    }

    /// Completes an fsync.
    pub(super) fn settle(&self) {
        let mut shared = self.shared.lock();
        let Some(last) = shared.in_flight.iter().rposition(|(_, sync)| *sync) else { return };
        for (batch, sync) in shared.in_flight.drain(..=last).collect::<Vec<_>>() {
            let again = shared.durable.append(batch, sync);
            debug_assert!(again.is_ok(), "{again:?}");
        }
    }

    fn read(&self) -> Result<(), Error> {
        let mut shared = self.shared.lock();
        let Some(one_of) = shared.trouble.read_fails else { return Ok(()) };
        if shared.rng.random_range(0..one_of) == 0 {
            return Err(refused("a read"));
        }
        Ok(())
    }

    fn write(&self) -> Result<(), Error> {
        let shared = &mut *self.shared.lock();
        if let Some(limit) = &mut shared.limit
            && shared.engine.size() >= limit.max_engine_bytes
        {
            limit.has_run_out = true;
            return Err(Error::DiskFull("the state".into()));
        }
        if shared.trouble.full { Err(Error::DiskFull("the state".into())) } else { Ok(()) }
    }

    fn draw(&self, range: std::ops::Range<u64>) -> Duration {
        let mut shared = self.shared.lock();
        let now = Instant::now();
        let stall = shared.trouble.stalls_until.map_or(Duration::ZERO, |until| until.saturating_duration_since(now));
        Duration::from_micros(shared.rng.random_range(range)) + shared.trouble.slow + stall
    }

    /// As [`Disk::draw`], for work that ends with an fsync.
    fn draw_synced(&self, range: std::ops::Range<u64>) -> Duration {
        let DiskFaults { slow_fsync, fsync_hangs_until, .. } = self.shared.lock().trouble;
        let hang = fsync_hangs_until.map_or(Duration::ZERO, |until| until.saturating_duration_since(Instant::now()));
        self.draw(range) + slow_fsync + hang
    }
}

fn refused(what: &str) -> Error {
    Error::io(format!("simulated disk: {what}"), std::io::Error::from_raw_os_error(5))
}

struct DiskPace {
    disk: Disk,
}

#[async_trait]
impl DiskDelays for DiskPace {
    async fn appended(&mut self) {
        tokio::time::sleep(self.disk.draw_synced(FSYNC_US)).await;
        self.disk.settle();
    }

    async fn gathered(&mut self) {
        tokio::time::sleep(self.disk.draw(GATHER_US)).await;
    }

    fn acknowledges_apart(&mut self) -> bool {
        self.disk.shared.lock().rng.random()
    }

    async fn background(&mut self) {
        tokio::time::sleep(self.disk.draw_synced(BACKGROUND_US)).await;
    }

    async fn apply(&mut self) {
        tokio::time::sleep(self.disk.draw(APPLY_US)).await;
    }
}

#[derive(Debug)]
struct SimulatedEngine {
    engine: Arc<MemoryEngine>,
    disk: Disk,
}

/// The cursor of a disk that has failed.
struct FailingCursor(Error);

impl PairCursor for FailingCursor {
    fn next_pair(&mut self) -> Result<Option<(&[u8], &[u8])>, Error> {
        Err(self.0.clone())
    }
}

impl Engine for SimulatedEngine {
    fn get(&self, keyspace: Keyspace, key: &[u8]) -> Result<Option<Bytes>, Error> {
        self.disk.read()?;
        self.engine.get(keyspace, key)
    }

    fn scan<'a>(&'a self, keyspace: Keyspace, span: &Span) -> Pairs<'a> {
        match self.disk.read() {
            Ok(()) => self.engine.scan(keyspace, span),
            Err(error) => Box::new(std::iter::once(Err(error))),
        }
    }

    fn scan_reverse<'a>(&'a self, keyspace: Keyspace, span: &Span) -> Pairs<'a> {
        match self.disk.read() {
            Ok(()) => self.engine.scan_reverse(keyspace, span),
            Err(error) => Box::new(std::iter::once(Err(error))),
        }
    }

    fn scan_live<'a>(&'a self, span: &Span, reverse: bool, needed_from: u64) -> Pairs<'a> {
        match self.disk.read() {
            Ok(()) => self.engine.scan_live(span, reverse, needed_from),
            Err(error) => Box::new(std::iter::once(Err(error))),
        }
    }

    fn cursor<'a>(&'a self, span: &Span, needed_from: u64) -> Box<dyn PairCursor + 'a> {
        match self.disk.read() {
            Ok(()) => self.engine.cursor(span, needed_from),
            Err(error) => Box::new(FailingCursor(error)),
        }
    }

    fn view(&self) -> Box<dyn EngineView> {
        self.engine.view()
    }

    fn write(&self, ops: Vec<Op>) -> Result<(), Error> {
        self.disk.write()?;
        self.disk.observer.writes(self.disk.node, &ops);
        self.engine.write(ops)
    }

    fn persist(&self) -> Result<(), Error> {
        self.disk.write()?;
        self.engine.persist()
    }

    fn settled(&self) -> Result<Box<dyn EngineView>, Error> {
        self.disk.write()?;
        self.engine.settled()
    }

    fn discard(&self, keyspace: Keyspace, span: &Span) -> Result<(), Error> {
        self.engine.discard_injected_damage(keyspace, span);
        discard_by_keys(self, keyspace, span)
    }

    fn damage(&self) -> Vec<TableDamage> {
        self.engine.damage()
    }

    fn begin_scrub(&self, now: u64) {
        self.engine.begin_scrub(now);
    }

    fn size(&self) -> u64 {
        self.engine.size()
    }
}

#[derive(Debug)]
struct SimulatedLog {
    log: Arc<MemoryLog>,
    disk: Disk,
}

impl LogStore for SimulatedLog {
    fn append(&self, batch: LogBatch, sync: bool) -> Result<(), Error> {
        self.disk.appended(batch.clone(), sync)?;
        self.log.append(batch, sync)
    }

    fn entries(&self, range: RangeId, low: u64, high: u64, max_bytes: u64) -> Result<Vec<Entry>, Error> {
        self.log.entries(range, low, high, max_bytes)
    }

    fn bounds(&self, range: RangeId) -> Result<Option<(u64, u64)>, Error> {
        self.log.bounds(range)
    }

    fn hard_state(&self, range: RangeId) -> Result<Option<quorate_storage::log::HardState>, Error> {
        self.log.hard_state(range)
    }

    fn granted(&self) -> Result<u64, Error> {
        self.log.granted()
    }

    fn note(&self, note: quorate_storage::log::StoreMetadataKind) -> Result<Option<Vec<u8>>, Error> {
        self.log.note(note)
    }

    fn groups(&self) -> Result<Vec<RangeId>, Error> {
        self.log.groups()
    }

    fn purge(&self) -> Result<Vec<RangeId>, Error> {
        self.log.purge()
    }
}
