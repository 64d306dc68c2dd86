//! The engine in memory: one persistent ordered map per keyspace, for `Database::in_memory()`, tests and simulation.
//!
//! ```text
//!   maps       what readers see: every batch
//!   persisted  the maps that are durable         (only when crashes are tracked)
//!   later      the maps after each batch since    (only when crashes are tracked)
//! ```
//! A clone of a map shares its nodes, so a view, a scan and a remembered state each cost a few reference counts.
//! A crash shows the persisted maps plus a prefix of the later batches, as a disk may: see [`MemoryEngine::crash`].
//!
//! Invariant: without crash tracking, memory is bounded by the live data and the open views.

use super::cursor::LendingCursor;
use super::dead_spans::{DeadSpanEditor, DeadSpanHost, DeadSpanSkipper, DeadSpans, RawEntries};
use super::injected_damage::InjectedDamage;
use super::segment::{ListingCursor, SegmentCache};
use super::{Engine, EngineView, Op, Pair, PairCursor, Pairs, TableDamage, discard_by_keys};
use crate::{Error, Keyspace, Span};
use bytes::Bytes;
use imbl::OrdMap;
use parking_lot::RwLock;
use std::collections::VecDeque;
use std::ops::Bound;
use std::sync::{Arc, OnceLock};

type Map = OrdMap<Bytes, Bytes>;

/// Bytes that a pair costs besides its key and value: a rough figure for [`Engine::size`].
const PAIR_OVERHEAD_BYTES: u64 = 96;
/// Further bytes of memory for a pair: the free slots of its node, and the reference counts of key and value.
const PAIR_SLACK_BYTES: u64 = 96;
/// The number of pairs that a scan fetches in its first step; later steps fetch more.
const FIRST_SCAN_BATCH_PAIRS: usize = 8;
/// Pairs that one step of a scan takes at most.
const MAX_SCAN_BATCH_PAIRS: usize = 256;
/// The entries of the shortest dead span. A seek is cheap here, and the small tables of simulations should have spans too.
const MIN_DEAD_SPAN_ENTRIES: u64 = 2;
const MAX_DEAD_SPAN_BYTES: u64 = 8 << 20;

/// The maps of all keyspaces at one moment.
#[derive(Clone, Debug, Default)]
struct KeyspaceMaps {
    maps: [Map; Keyspace::ALL.len()],
    bytes: u64,
}

impl KeyspaceMaps {
    fn map(&self, keyspace: Keyspace) -> &Map {
        &self.maps[keyspace as usize]
    }

    fn apply(&mut self, op: Op) {
        let (keyspace, key, new) = match op {
            Op::Put { keyspace, key, value } => (keyspace, key, Some(value)),
            Op::Delete { keyspace, key } => (keyspace, key, None),
        };
        let (key_len, new_len) = (key.len() as u64, new.as_ref().map(|value| value.len() as u64));
        let map = &mut self.maps[keyspace as usize];
        let old = match new {
            Some(value) => map.insert(into_exact_bytes(key), into_exact_bytes(value)),
            None => map.remove(key.as_slice()),
        };
        if let Some(old) = old {
            self.bytes -= key_len + old.len() as u64 + PAIR_OVERHEAD_BYTES;
        }
        if let Some(new_len) = new_len {
            self.bytes += key_len + new_len + PAIR_OVERHEAD_BYTES;
        }
    }
}

/// The bytes without spare capacity, which would last as long as the pair.
fn into_exact_bytes(bytes: Vec<u8>) -> Bytes {
    if bytes.capacity() == bytes.len() { bytes.into() } else { Bytes::copy_from_slice(&bytes) }
}

/// The states that a crash may leave, kept only on request.
#[derive(Debug, Default)]
struct CrashRecoveryStates {
    persisted: KeyspaceMaps,
    later: Vec<KeyspaceMaps>,
    /// The length of `later` when the durable state was last asked for.
    asked: usize,
}

#[derive(Debug, Default)]
struct State {
    now: KeyspaceMaps,
    track: Option<CrashRecoveryStates>,
    /// Of the batches since the durable state was last asked for, only the newest is remembered.
    is_coarse: bool,
    rot: InjectedDamage,
}

/// An [`Engine`] in memory.
#[derive(Debug)]
pub struct MemoryEngine {
    /// Guards the current maps. Held for one lookup, one clone of a root, or the application of one batch.
    state: RwLock<State>,
    dead_spans: DeadSpans,
    segments: OnceLock<Arc<SegmentCache>>,
}

impl Default for MemoryEngine {
    fn default() -> MemoryEngine {
        let dead_spans = DeadSpans::new(MIN_DEAD_SPAN_ENTRIES, MAX_DEAD_SPAN_BYTES, Vec::new());
        MemoryEngine { state: RwLock::default(), dead_spans, segments: OnceLock::new() }
    }
}

impl MemoryEngine {
    /// An empty engine that forgets what it held when it is dropped.
    pub fn new() -> MemoryEngine {
        MemoryEngine::default()
    }

    /// An empty engine that remembers what each batch since the last persist changed, so that it can [`crash`].
    /// Memory grows with unpersisted batches.
    ///
    /// [`crash`]: MemoryEngine::crash
    pub fn with_crash_tracking() -> MemoryEngine {
        MemoryEngine::from_maps(KeyspaceMaps::default(), InjectedDamage::default())
    }

    /// Makes the engine drop intermediate unpersisted states, so that its memory does not grow with the batches. For
    /// crashes that keep no batch after the last persist.
    #[must_use]
    pub fn with_coarse_crash_states(mut self) -> MemoryEngine {
        self.state.get_mut().is_coarse = true;
        self
    }

    /// Makes long scans use a cache of columns with so many bytes, as they do on disk. It does not make them faster, so it
    /// is for engines that stand in for a disk. Only the first call counts.
    pub fn enable_cache(&self, bytes: u64) {
        self.segments.get_or_init(|| Arc::new(SegmentCache::new(bytes)));
    }

    fn from_maps(maps: KeyspaceMaps, rot: InjectedDamage) -> MemoryEngine {
        let track = CrashRecoveryStates { persisted: maps.clone(), ..CrashRecoveryStates::default() };
        let state = RwLock::new(State { now: maps, track: Some(track), is_coarse: false, rot });
        MemoryEngine { state, ..MemoryEngine::default() }
    }

    /// The engine that a restart would find if the process died now: the state of the last persist and the first `keep`
    /// batches after it (all of them if there are fewer). The new engine tracks crashes too. Without crash tracking
    /// nothing survives.
    pub fn crash(&self, keep: usize) -> MemoryEngine {
        let state = self.state.read();
        let Some(track) = &state.track else {
            return MemoryEngine::new();
        };
        let kept = keep.min(track.later.len()).checked_sub(1).map(|last| &track.later[last]);
        MemoryEngine::from_maps(kept.unwrap_or(&track.persisted).clone(), state.rot.clone())
    }

    /// Simulates a damaged table in which the keys of `block` cannot be read, from now on and across crashes. The
    /// damage is found by a read of those keys, or by a scrub.
    pub fn inject_damage(&self, table: TableDamage, block: Span) {
        self.state.write().rot.add(table, block);
    }

    /// Whether a simulated damaged table is left, found or not.
    pub fn has_injected_damage(&self) -> bool {
        !self.state.read().rot.is_empty()
    }

    /// The first part of [`Engine::discard`]: removes the span from the simulated damaged tables.
    pub fn discard_injected_damage(&self, keyspace: Keyspace, span: &Span) {
        self.state.write().rot.discard(keyspace, span);
    }

    fn scan_directed(&self, keyspace: Keyspace, span: &Span, reverse: bool) -> Pairs<'static> {
        let state = self.state.read();
        scan_maps(&state.now, &state.rot, keyspace, span, reverse)
    }

    /// How many batches were written since the last persist; 0 without crash tracking.
    pub fn unpersisted_batches(&self) -> usize {
        self.state.read().track.as_ref().map_or(0, |track| track.later.len())
    }
}

impl DeadSpanHost for MemoryEngine {
    fn dead_spans(&self) -> &DeadSpans {
        &self.dead_spans
    }

    fn entries(&self, span: &Span, reverse: bool) -> RawEntries<'_> {
        Box::new(
            self.scan_directed(Keyspace::Data, span, reverse).map(|pair| pair.map(|(key, value)| (key, Some(value)))),
        )
    }
}

impl Engine for MemoryEngine {
    fn get(&self, keyspace: Keyspace, key: &[u8]) -> Result<Option<Bytes>, Error> {
        let state = self.state.read();
        state.rot.check(keyspace, key)?;
        Ok(state.now.map(keyspace).get(key).cloned())
    }

    fn scan<'a>(&'a self, keyspace: Keyspace, span: &Span) -> Pairs<'a> {
        self.scan_directed(keyspace, span, false)
    }

    fn scan_reverse<'a>(&'a self, keyspace: Keyspace, span: &Span) -> Pairs<'a> {
        self.scan_directed(keyspace, span, true)
    }

    fn scan_live<'a>(&'a self, span: &Span, reverse: bool, needed_from: u64) -> Pairs<'a> {
        let mut skipper = DeadSpanSkipper::new(self, reverse, needed_from);
        let state = self.state.read();
        if state.rot.first(Keyspace::Data, span, reverse).is_some() {
            return scan_maps(&state.now, &state.rot, Keyspace::Data, span, reverse);
        }
        let mut scan = Scan::new(state.now.map(Keyspace::Data).clone(), span, reverse);
        Box::new(std::iter::from_fn(move || {
            loop {
                let pair = scan.next()?;
                match pair.as_ref().ok().and_then(|(key, value)| skipper.visit(key, Some(value))) {
                    Some(bound) => scan.seek(bound.into()),
                    None => return Some(pair),
                }
            }
        }))
    }

    fn cursor<'a>(&'a self, span: &Span, needed_from: u64) -> Box<dyn PairCursor + 'a> {
        let pairs = self.scan_live(span, false, needed_from);
        match self.segments.get() {
            Some(cache) => Box::new(ListingCursor::new(pairs, cache, needed_from)),
            None => Box::new(LendingCursor::new(pairs)),
        }
    }

    fn view(&self) -> Box<dyn EngineView> {
        let state = self.state.read();
        Box::new(MemoryView { maps: state.now.clone(), rot: state.rot.clone() })
    }

    fn write(&self, ops: Vec<Op>) -> Result<(), Error> {
        let mut editor = DeadSpanEditor::new(self);
        editor.before_ops(&ops);
        let mut state = self.state.write();
        for op in ops {
            state.now.apply(op);
        }
        let State { now, track, is_coarse, .. } = &mut *state;
        if let Some(track) = track {
            if *is_coarse {
                track.later.truncate(track.asked);
            }
            track.later.push(now.clone());
        }
        drop(state);
        editor.finish();
        Ok(())
    }

    fn persist(&self) -> Result<(), Error> {
        let mut state = self.state.write();
        let State { now, track, .. } = &mut *state;
        if let Some(track) = track {
            *track = CrashRecoveryStates { persisted: now.clone(), ..CrashRecoveryStates::default() };
        }
        Ok(())
    }

    /// With crash tracking, the state as of the previous call, because a real disk lags behind too.
    fn settled(&self) -> Result<Box<dyn EngineView>, Error> {
        let mut state = self.state.write();
        let State { now, track, rot, .. } = &mut *state;
        let Some(track) = track else { return Ok(Box::new(MemoryView { maps: now.clone(), rot: rot.clone() })) };
        if let Some(persisted) = track.later.drain(..track.asked).next_back() {
            track.persisted = persisted;
        }
        track.asked = track.later.len();
        Ok(Box::new(MemoryView { maps: track.persisted.clone(), rot: rot.clone() }))
    }

    fn discard(&self, keyspace: Keyspace, span: &Span) -> Result<(), Error> {
        self.discard_injected_damage(keyspace, span);
        discard_by_keys(self, keyspace, span)
    }

    fn damage(&self) -> Vec<TableDamage> {
        self.state.read().rot.found_damage()
    }

    fn begin_scrub(&self, _now: u64) {
        self.state.read().rot.mark_all_found();
    }

    fn memory(&self) -> super::EngineMemory {
        let KeyspaceMaps { maps, bytes } = &self.state.read().now;
        let pairs: usize = maps.iter().map(Map::len).sum();
        let cache = self.dead_spans.bytes() + self.segments.get().map_or(0, |segments| segments.bytes());
        super::EngineMemory { cache, memtables: bytes + pairs as u64 * PAIR_SLACK_BYTES }
    }

    fn size(&self) -> u64 {
        self.state.read().now.bytes
    }
}

struct MemoryView {
    maps: KeyspaceMaps,
    rot: InjectedDamage,
}

impl EngineView for MemoryView {
    fn get(&self, keyspace: Keyspace, key: &[u8]) -> Result<Option<Bytes>, Error> {
        self.rot.check(keyspace, key)?;
        Ok(self.maps.map(keyspace).get(key).cloned())
    }

    fn scan<'a>(&'a self, keyspace: Keyspace, span: &Span) -> Pairs<'a> {
        scan_maps(&self.maps, &self.rot, keyspace, span, false)
    }
}

/// The pairs of `span`, up to the first block that cannot be read.
fn scan_maps(
    maps: &KeyspaceMaps,
    rot: &InjectedDamage,
    keyspace: Keyspace,
    span: &Span,
    reverse: bool,
) -> Pairs<'static> {
    let map = maps.map(keyspace).clone();
    let Some(bad) = rot.first(keyspace, span, reverse) else { return Box::new(Scan::new(map, span, reverse)) };
    let (start, end) = if reverse { (&bad.keys.end, &span.end) } else { (&span.start, &bad.keys.start) };
    let sound = Scan::new(map, &Span::new(start.clone(), end.clone()), reverse);
    Box::new(sound.chain(std::iter::once_with(move || Err(bad.read()))))
}

/// Walks the map it owns in steps that grow, so that a scan of one row is as cheap as a lookup.
struct Scan {
    map: Map,
    low: Bound<Bytes>,
    high: Bound<Bytes>,
    reverse: bool,
    step: usize,
    ready: VecDeque<Pair>,
    done: bool,
}

impl Scan {
    fn new(map: Map, span: &Span, reverse: bool) -> Scan {
        Scan {
            map,
            low: Bound::Included(Bytes::copy_from_slice(&span.start)),
            high: Bound::Excluded(Bytes::copy_from_slice(&span.end)),
            reverse,
            step: FIRST_SCAN_BATCH_PAIRS,
            ready: VecDeque::new(),
            done: span.start >= span.end,
        }
    }

    /// Moves the start of an ascending scan forward, or the end of a descending one back.
    fn seek(&mut self, bound: Bytes) {
        let is_skipped = |(key, _): &Pair| (*key < bound) != self.reverse;
        self.ready.drain(..self.ready.partition_point(is_skipped));
        if !self.ready.is_empty() {
            return;
        }
        self.step = FIRST_SCAN_BATCH_PAIRS;
        if self.reverse {
            self.done |= matches!(&self.low, Bound::Included(start) if bound <= *start);
            self.high = Bound::Excluded(bound);
        } else {
            self.done |= matches!(&self.high, Bound::Excluded(end) if bound >= *end);
            self.low = Bound::Included(bound);
        }
    }

    fn refill(&mut self) {
        let range = self.map.range::<_, [u8]>((slice(&self.low), slice(&self.high)));
        let pair = |(key, value): (&Bytes, &Bytes)| (key.clone(), value.clone());
        if self.reverse {
            self.ready.extend(range.rev().take(self.step).map(pair));
        } else {
            self.ready.extend(range.take(self.step).map(pair));
        }
        self.done = self.ready.len() < self.step;
        self.step = (self.step * 4).min(MAX_SCAN_BATCH_PAIRS);
        if let Some((last, _)) = self.ready.back() {
            let bound = if self.reverse { &mut self.high } else { &mut self.low };
            *bound = Bound::Excluded(last.clone());
        }
    }
}

impl Iterator for Scan {
    type Item = Result<Pair, Error>;

    fn next(&mut self) -> Option<Self::Item> {
        if self.ready.is_empty() && !self.done {
            self.refill();
        }
        self.ready.pop_front().map(Ok)
    }
}

fn slice(bound: &Bound<Bytes>) -> Bound<&[u8]> {
    match bound {
        Bound::Included(key) => Bound::Included(key),
        Bound::Excluded(key) => Bound::Excluded(key),
        Bound::Unbounded => Bound::Unbounded,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn put(key: &str, value: &str) -> Vec<Op> {
        vec![Op::Put { keyspace: Keyspace::Data, key: key.into(), value: value.into() }]
    }

    fn content(engine: &MemoryEngine) -> Vec<String> {
        engine
            .scan(Keyspace::Data, &Span::new("", "z"))
            .map(|pair| pair.map(|(key, value)| format!("{}={}", key.escape_ascii(), value.escape_ascii())).unwrap())
            .collect()
    }

    #[test]
    fn crash_keeps_the_persisted_state_and_a_prefix_of_the_later_batches() {
        let engine = MemoryEngine::with_crash_tracking();
        engine.write(put("a", "1")).unwrap();
        engine.persist().unwrap();
        engine.write(put("a", "2")).unwrap();
        engine.write(put("b", "3")).unwrap();
        assert_eq!(engine.unpersisted_batches(), 2);
        assert_eq!(content(&engine.crash(0)), ["a=1"]);
        assert_eq!(content(&engine.crash(1)), ["a=2"]);
        assert_eq!(content(&engine.crash(9)), ["a=2", "b=3"]);
        assert_eq!(content(&engine.crash(1).crash(0)), ["a=2"]);
        assert_eq!(content(&engine), ["a=2", "b=3"]);
    }

    #[test]
    fn without_tracking_nothing_is_kept_for_a_crash() {
        let engine = MemoryEngine::new();
        engine.write(put("a", "1")).unwrap();
        engine.persist().unwrap();
        assert_eq!(engine.unpersisted_batches(), 0);
        assert!(content(&engine.crash(9)).is_empty());
    }

    #[test]
    fn size_counts_live_pairs() {
        let engine = MemoryEngine::new();
        engine.write(put("key", "12345")).unwrap();
        engine.write(put("key", "123")).unwrap();
        assert_eq!(engine.size(), 6 + PAIR_OVERHEAD_BYTES);
        engine.write(vec![Op::Delete { keyspace: Keyspace::Data, key: "key".into() }]).unwrap();
        assert_eq!(engine.size(), 0);
    }
}
