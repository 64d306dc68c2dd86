//! The writer's side of dead spans.
//!
//! ```text
//!   before a batch is visible   a put cuts the span around its key; some deletions become seeds
//!   after it                    the pieces are counted, and short ones dropped; a span grows around each seed
//! ```
//! A span grows until it meets a live key or another span. So the deletion of that key is recognized without a read, and is
//! always a seed. Of other deletions a sample is enough: a long run of them soon has one.

use super::map::DeadSpan;
use super::{DeadSpanHost, DeadSpans, RawEntries, deletion_id, is_successor};
use crate::engine::Op;
use crate::mutation::planted;
use crate::{Error, Keyspace, Span, invariant};
use bytes::Bytes;
use parking_lot::MutexGuard;
use smallvec::SmallVec;
use std::sync::atomic::Ordering;

/// The entries by which a span grows in each direction from one seed. It bounds the pause of the writer.
const MAX_SPAN_GROWTH_ENTRIES: u64 = 4096;
/// This cut of a batch reaches on to the next entry, so that a load into a gap does not cut once for each row. So does each one
/// with twice the number of the last: rows that replace tombstones gain nothing by the seek.
const WIDE_CUT_THRESHOLD: usize = 4;
/// After so many samples of a batch in a row that have found no run, only one in so many is tried, until one does. Each costs two
/// seeks, and the entries of a secondary index are often deleted far apart.
const FAILED_SAMPLES_BEFORE_BACKOFF: usize = 8;
/// The least ticks of the clock between two reviews.
const MIN_REVIEW_INTERVAL_TICKS: u64 = 4096;
/// The spans that one review counts again.
const SPANS_PER_REVIEW: usize = 64;

/// The state that editors hand on to each other.
#[derive(Debug, Default)]
pub(super) struct EditorState {
    deletions: u64,
    /// The clock at the last review, and the key at which the next one begins.
    reviewed_at: u64,
    review_from: Vec<u8>,
}

impl EditorState {
    /// Picks one in `odds` deletions. The count is hashed, since a statement deletes from its indexes in a fixed rhythm.
    fn should_sample(&mut self, odds: u64) -> bool {
        const GOLDEN_RATIO: u64 = 0x9e37_79b9_7f4a_7c15;
        self.deletions += 1;
        let mixed = self.deletions.wrapping_mul(GOLDEN_RATIO);
        ((mixed ^ (mixed >> 32)).wrapping_mul(GOLDEN_RATIO) >> 32).is_multiple_of(odds)
    }
}

/// The exclusive right to change dead spans. Values are put into Data only under it, so a span cannot grow over a key that is
/// about to appear.
pub(in crate::engine) struct DeadSpanEditor<'a> {
    host: &'a dyn DeadSpanHost,
    spans: &'a DeadSpans,
    upkeep: MutexGuard<'a, EditorState>,
    /// The spans that were cut, with the entries that they had.
    cut: Vec<(Span, u64)>,
    /// The number of puts that have met a span.
    cuts: usize,
    seeds: Vec<Vec<u8>>,
    /// The seeds that were picked by chance.
    samples: Vec<Vec<u8>>,
    /// Keys that no span covers or borders, around the last key that was looked up: the start and the end, both excluded.
    clear: (InlineDataKey, InlineDataKey),
}

type InlineDataKey = SmallVec<[u8; 32]>;

/// The dead entries at one end of a span.
#[derive(Default)]
struct DeadEntryRun {
    entries: u64,
    greatest_id: u64,
    first: Option<Bytes>,
    /// The key before which the run ends, unless it fills the span.
    stop: Option<Bytes>,
}

impl DeadEntryRun {
    fn read(
        entries: &mut RawEntries<'_>,
        max_entries: u64,
        is_beyond: impl Fn(&[u8]) -> bool,
    ) -> Result<DeadEntryRun, Error> {
        let mut run = DeadEntryRun::default();
        for entry in entries {
            let (key, value) = entry?;
            let Some(id) = deletion_id(value.as_deref()).filter(|_| run.entries < max_entries && !is_beyond(&key))
            else {
                run.stop = Some(key);
                break;
            };
            run.first.get_or_insert(key);
            run.entries += 1;
            run.greatest_id = run.greatest_id.max(id);
        }
        Ok(run)
    }
}

impl<'a> DeadSpanEditor<'a> {
    pub(in crate::engine) fn new(host: &'a dyn DeadSpanHost) -> DeadSpanEditor<'a> {
        DeadSpanEditor::with_guard(host, host.dead_spans().upkeep.lock())
    }

    /// An editor, unless there is another.
    pub(super) fn try_new(host: &'a dyn DeadSpanHost) -> Option<DeadSpanEditor<'a>> {
        Some(DeadSpanEditor::with_guard(host, host.dead_spans().upkeep.try_lock()?))
    }

    fn with_guard(host: &'a dyn DeadSpanHost, upkeep: MutexGuard<'a, EditorState>) -> DeadSpanEditor<'a> {
        let (cut, cuts, seeds, samples, clear) = Default::default();
        DeadSpanEditor { host, spans: host.dead_spans(), upkeep, cut, cuts, seeds, samples, clear }
    }

    /// Announces the writes of a batch, before it is visible.
    pub(in crate::engine) fn before_ops(&mut self, ops: &[Op]) {
        for op in ops {
            match op {
                Op::Put { keyspace: Keyspace::Data, key, value } => self.before_write(key, Some(value)),
                Op::Delete { keyspace: Keyspace::Data, key } => self.before_write(key, None),
                _ => {}
            }
        }
    }

    /// Announces one write to Data, before it is visible.
    pub(in crate::engine) fn before_write(&mut self, key: &[u8], value: Option<&[u8]>) {
        let is_clear = self.is_clear(key);
        let is_covered = !is_clear && self.spans.map.read().covering(key).is_some();
        if is_covered {
            if value.is_none() || planted("dead-span-uncut") {
                return;
            }
            self.cuts += 1;
            let is_wide = self.cuts >= WIDE_CUT_THRESHOLD && self.cuts.is_power_of_two();
            let gap = is_wide.then(|| self.gap_from(key)).flatten();
            self.before_load(&gap.unwrap_or_else(|| Span::point(key)));
            invariant!(self.spans.map.read().covering(key).is_none(), "a dead span hides a new value");
        }
        self.seed_if_deletion(key, value, is_clear);
    }

    /// Like [`DeadSpanEditor::before_write`], for one of many ascending keys. These search the spans once for each gap between two.
    pub(in crate::engine) fn before_ascending_write(&mut self, key: &[u8], value: &[u8]) {
        if self.is_clear(key) {
            return self.seed_if_deletion(key, Some(value), true);
        }
        if self.spans.map.read().covering(key).is_none() {
            self.remember_gap_around(key);
        }
        self.before_write(key, Some(value));
    }

    /// Whether `key` is known to be neither in a span nor next to one. An editor only shrinks spans until it finishes.
    fn is_clear(&self, key: &[u8]) -> bool {
        let (start, end) = &self.clear;
        **start < *key && *key < **end && !is_successor(key, end)
    }

    fn seed_if_deletion(&mut self, key: &[u8], value: Option<&[u8]>, is_clear: bool) {
        if deletion_id(value).is_none() {
            return;
        }
        let is_sampled = self.upkeep.should_sample(self.spans.min_entries);
        if !is_clear && self.is_adjacent_to_span(key) {
            self.request_span_around(key.to_vec());
        } else if is_sampled {
            self.samples.push(key.to_vec());
        }
    }

    /// Whether an uncovered key is the next one before or after a span. Remembers the keys between those two.
    fn is_adjacent_to_span(&mut self, key: &[u8]) -> bool {
        self.remember_gap_around(key);
        let (start, end) = &self.clear;
        **start == *key || is_successor(key, end)
    }

    /// Notes the keys between the two spans around an uncovered key as clear.
    fn remember_gap_around(&mut self, key: &[u8]) {
        let map = self.spans.map.read();
        let (before, after) = map.neighbours(key);
        self.clear = (
            InlineDataKey::from_slice(before.unwrap_or_default()),
            InlineDataKey::from_slice(after.unwrap_or(&[u8::MAX])),
        );
    }

    /// The keys from a covered one up to the next entry, or to the end of its span. No scan gains by skipping them.
    fn gap_from(&self, key: &[u8]) -> Option<Span> {
        let end = self.spans.map.read().covering(key)?.1.end.clone();
        let rest = Some(Span { start: Span::point(key).end, end }).filter(|rest| rest.start < rest.end)?;
        let next = self.host.entries(&rest, false).next().transpose().ok()?;
        Some(Span::new(key, next.map_or(rest.end, |(next, _)| next.to_vec())))
    }

    /// Announces that any key of `keys` may get a value.
    pub(in crate::engine) fn before_load(&mut self, keys: &Span) {
        self.spans.map.write().remove_keys(keys, &mut self.cut);
    }

    /// Asks for a span around `key`.
    pub(in crate::engine) fn request_span_around(&mut self, key: Vec<u8>) {
        self.seeds.push(key);
    }

    /// Brings the spans up to date, once the announced writes are visible.
    pub(in crate::engine) fn finish(mut self) {
        if self.cut.is_empty() && self.seeds.is_empty() && self.samples.is_empty() {
            return;
        }
        // The writes have succeeded. A damaged table is reported by the engine itself.
        if let Err(error) = self.update() {
            tracing::debug!(%error, "some deleted keys got no dead span");
        }
        self.spans.map.write().shrink_to_budget(self.spans.max_bytes);
    }

    fn update(&mut self) -> Result<(), Error> {
        self.cut.iter().try_for_each(|(whole, entries)| self.recount_split_spans(whole, *entries))?;
        self.seeds.iter().try_for_each(|seed| self.grow_from_seed(seed).map(drop))?;
        let mut fruitless = 0;
        for sample in &self.samples {
            let is_tried =
                fruitless < FAILED_SAMPLES_BEFORE_BACKOFF || fruitless.is_multiple_of(FAILED_SAMPLES_BEFORE_BACKOFF);
            fruitless = if is_tried && self.grow_from_seed(sample)? { 0 } else { fruitless + 1 };
        }
        let pause = MIN_REVIEW_INTERVAL_TICKS.max(self.spans.map.read().count() as u64);
        if self.spans.clock() - self.upkeep.reviewed_at >= pause {
            self.merge_and_prune_spans()?;
        }
        Ok(())
    }

    /// Counts the short spans within `whole`, which had so many entries. The long ones share the rest.
    fn recount_split_spans(&self, whole: &Span, mut entries: u64) -> Result<(), Error> {
        let DeadSpans { map, min_entries, .. } = self.spans;
        let pieces: Vec<Span> = {
            let map = map.read();
            let within = map.starting_from(&whole.start).take_while(|(start, _)| **start < whole.end);
            within.map(|(start, span)| Span::new(start.clone(), span.end.clone())).collect()
        };
        let mut long = Vec::new();
        let mut open: Option<(Bytes, RawEntries<'_>)> = None;
        let mut follows_append = false;
        for Span { mut start, end } in pieces {
            // After a short piece, the scan stands at the start of the next.
            let mut scan = match open.take() {
                Some((last, scan)) if is_successor(&last, &start) => scan,
                _ => self.host.entries(&Span::new(start.clone(), whole.end.clone()), false),
            };
            let run = DeadEntryRun::read(&mut scan, *min_entries, |key| *key >= *end)?;
            open = run.stop.map(|last| (last, scan));
            if run.entries < *min_entries {
                entries = entries.saturating_sub(run.entries);
                map.write().set_entries(&start, run.entries, *min_entries);
            } else {
                // A table that grows at its end would otherwise cut the first span of the next table with each row.
                if let Some(first) = run.first.filter(|_| follows_append) {
                    map.write().trim(&start, &first);
                    start = first.to_vec();
                }
                long.push(start);
            }
            follows_append = run.entries == 0 && map.read().covering(&whole.start).is_none();
        }
        for start in &long {
            map.write().set_entries(start, (entries / long.len() as u64).max(*min_entries), *min_entries);
        }
        Ok(())
    }

    /// Covers the dead entries around `seed`, if there are enough or they continue a span. Returns whether it is covered now.
    fn grow_from_seed(&self, seed: &[u8]) -> Result<bool, Error> {
        let DeadSpans { map, clock, min_entries, .. } = self.spans;
        let Some(free) = self.uncovered_around(seed) else { return Ok(true) };
        let before = self.run(&Span::new(free.start.clone(), seed), true)?;
        let after = self.run(&Span::new(seed, free.end.clone()), false)?;
        let entries = before.entries + after.entries;
        if entries < *min_entries && before.stop.is_some() && after.stop.is_some() {
            return Ok(false);
        }
        let start = before.stop.map_or(free.start, |key| Span::point(&key).end);
        let end = after.stop.map_or(free.end, |key| key.to_vec());
        let (entries, greatest_id) = (entries.max(1), before.greatest_id.max(after.greatest_id));
        let mut map = map.write();
        let stamp = clock.fetch_add(entries, Ordering::AcqRel) + entries;
        map.insert(start.clone(), DeadSpan { end, greatest_id, entries, stamp });
        map.join_around(&start, stamp, *min_entries);
        Ok(true)
    }

    /// The keys between the two spans that `key` lies between.
    fn uncovered_around(&self, key: &[u8]) -> Option<Span> {
        let map = self.spans.map.read();
        if map.covering(key).is_some() {
            return None;
        }
        let ((before, after), all) = (map.neighbours(key), Span::all());
        all.contains(key).then(|| Span::new(before.unwrap_or(&all.start), after.unwrap_or(&all.end)))
    }

    fn run(&self, span: &Span, reverse: bool) -> Result<DeadEntryRun, Error> {
        if span.start >= span.end {
            return Ok(DeadEntryRun::default());
        }
        DeadEntryRun::read(&mut self.host.entries(span, reverse), MAX_SPAN_GROWTH_ENTRIES, |_| false)
    }

    /// Joins the chains that no longer grow, and drops some of the spans whose entries were collected and compacted away.
    fn merge_and_prune_spans(&mut self) -> Result<(), Error> {
        self.upkeep.reviewed_at = self.spans.clock();
        let mut map = self.spans.map.write();
        map.join_all(self.upkeep.reviewed_at, self.spans.min_entries);
        let mut rest = map.starting_from(&self.upkeep.review_from);
        let due = rest.by_ref().take(SPANS_PER_REVIEW);
        let due: Vec<_> = due.map(|(start, span)| (Span::new(start.clone(), span.end.clone()), span.entries)).collect();
        self.upkeep.review_from = rest.next().map(|(start, _)| start.clone()).unwrap_or_default();
        drop(map);
        due.iter().try_for_each(|(span, entries)| self.recount_split_spans(span, *entries))
    }
}

/// Picks seeds among the ascending pairs of a bulk load, enough to cover all its long runs of tombstones.
#[derive(Default)]
pub(in crate::engine) struct BulkLoadSeedPicker {
    streak: u64,
    seeds: Vec<Vec<u8>>,
}

impl BulkLoadSeedPicker {
    pub(in crate::engine) fn observe_pair(&mut self, spans: &DeadSpans, key: &[u8], value: &[u8]) {
        self.streak = if deletion_id(Some(value)).is_some() { self.streak + 1 } else { 0 };
        if self.streak % MAX_SPAN_GROWTH_ENTRIES == spans.min_entries {
            self.seeds.push(key.to_vec());
        }
    }

    /// Grows the spans once the load is visible, one at a time, so that the writer gets its turns.
    pub(in crate::engine) fn grow(self, host: &dyn DeadSpanHost) {
        for seed in self.seeds {
            let mut editor = DeadSpanEditor::new(host);
            editor.request_span_around(seed);
            editor.finish();
        }
    }
}
