//! Long ascending scans as of an ID, in steps that pass borrowed runs of rows to a visitor.
//!
//! The engine lends several rows at once only if their IDs are below the one that its cursor was opened with. That is at
//! most the least ID that is too new or aborted, so such a run is visible as a whole. Other entries are judged one by one.

use super::read::{HISTORY_SEEK_COST_BYTES, MvccReader, ScanLimits, older_version_at};
use super::unresolved::UnresolvedAttempts;
use super::version::split_newest;
use crate::TxnId;
use quorate_storage::engine::{PairCursor, Run, RunKinds};
use quorate_storage::{Engine, Error, Span};

/// The work of one step, counted in bytes: some ten microseconds.
const STEP_BUDGET_BYTES: usize = 32 << 10;
/// The cost of a key besides its bytes and those of its value, counted in bytes.
const KEY_VISIT_COST_BYTES: usize = 128;
/// A row of a cached segment costs so many times less.
const CACHED_ROW_COST_DIVISOR: usize = 8;
/// Replaces [`STEP_BUDGET_BYTES`] where each step has to open a scan.
const RESCAN_STEP_BUDGET_BYTES: usize = 256 << 10;

/// The pairs of a span as of an ID.
pub struct VersionIter<'a> {
    engine: &'a dyn Engine,
    unresolved: Option<&'a UnresolvedAttempts>,
    at: TxnId,
    /// The keys that no step has visited.
    rest: Span,
    /// `None` where intents stand for versions: the steps are then pages of [`MvccReader::scan_at`].
    cursor: Option<Box<dyn PairCursor + 'a>>,
}

impl<'a> VersionIter<'a> {
    /// `unresolved` is as for [`MvccReader::new`].
    pub fn new(
        engine: &'a dyn Engine,
        unresolved: Option<&'a UnresolvedAttempts>,
        span: Span,
        at: TxnId,
    ) -> VersionIter<'a> {
        let has_intents = unresolved.is_some_and(|known| known.span().intersect(&span).is_some());
        let needed_from = MvccReader::new(engine, unresolved).min_needed_tombstone_id(at);
        let cursor = (!has_intents).then(|| engine.cursor(&span, needed_from));
        VersionIter { engine, unresolved, at, rest: span, cursor }
    }

    /// The least key that is still to be visited; `None` at the end.
    pub fn resume_key(&self) -> Option<&[u8]> {
        (self.rest.start < self.rest.end).then_some(&self.rest.start[..])
    }

    /// Passes the next pairs to `visit`. A step may find none although the walk is not finished.
    pub fn step(&mut self, mut visit: impl FnMut(&[u8], &[u8])) -> Result<(), Error> {
        self.step_in_runs(RunKinds::default(), |run| {
            if let Run::Pair(key, value) = run {
                visit(key, value);
            }
            true
        })
    }

    /// Like [`VersionIter::step`], with runs of these `kinds` among the pairs. The step ends early when `visit` returns `false`.
    pub fn step_in_runs(&mut self, kinds: RunKinds, mut visit: impl FnMut(&Run<'_>) -> bool) -> Result<(), Error> {
        let Some(cursor) = &mut self.cursor else {
            let limits = ScanLimits { pairs: usize::MAX, bytes: RESCAN_STEP_BUDGET_BYTES };
            let page = MvccReader::new(self.engine, self.unresolved).scan_at(&self.rest, self.at, false, limits)?;
            let last = page.pairs.iter().map(|(key, value)| Run::Pair(key, value)).find(|pair| !visit(pair));
            let resume = last.map(|last| last.end_key()).or(page.resume.map(|rest| rest.start));
            self.rest.start = resume.unwrap_or_else(|| self.rest.end.clone());
            return Ok(());
        };
        let mut bytes = 0;
        while let Some(run) = cursor.next_run(kinds)? {
            bytes += cost_in_bytes(&run);
            let goes_on = match run {
                Run::Rows { .. } | Run::Segment(..) => visit(&run),
                Run::Pair(key, stored) => {
                    let (id, value) = split_newest(stored)?;
                    let is_aborted = self.unresolved.is_some_and(|known| known.is_aborted(id));
                    if id > self.at || is_aborted {
                        let at = if is_aborted { self.at.min(TxnId(id.0 - 1)) } else { self.at };
                        let older = older_version_at(self.engine, key, at)?.and_then(|version| version.value);
                        bytes += HISTORY_SEEK_COST_BYTES + older.as_ref().map_or(0, |value| value.len());
                        older.is_none_or(|value| visit(&Run::Pair(key, &value)))
                    } else {
                        value.is_none_or(|value| visit(&Run::Pair(key, value)))
                    }
                }
            };
            if !goes_on || bytes >= STEP_BUDGET_BYTES {
                self.rest.start = run.end_key();
                return Ok(());
            }
        }
        self.rest.start.clone_from(&self.rest.end);
        Ok(())
    }
}

/// The part of a step's budget that a run takes.
#[inline(always)]
fn cost_in_bytes(run: &Run<'_>) -> usize {
    match run {
        Run::Pair(key, stored) => KEY_VISIT_COST_BYTES + key.len() + stored.len(),
        Run::Rows { rows, .. } => rows.iter().map(|row| KEY_VISIT_COST_BYTES + row.len()).sum(),
        Run::Segment(segment, rows) => {
            KEY_VISIT_COST_BYTES + rows.len() * (KEY_VISIT_COST_BYTES + segment.pair_bytes()) / CACHED_ROW_COST_DIVISOR
        }
    }
}
