//! Long ascending scans as of an ID, in steps that pass borrowed pairs to a visitor.

use super::read::{HISTORY_SEEK_COST_BYTES, MvccReader, ScanLimits, older_version_at};
use super::unresolved::UnresolvedAttempts;
use super::version::split_newest;
use crate::TxnId;
use quorate_storage::engine::PairCursor;
use quorate_storage::{Engine, Error, Span};

/// The work of one step, counted in bytes: some ten microseconds.
const STEP_BUDGET_BYTES: usize = 32 << 10;
/// The cost of a key besides its bytes and those of its value, counted in bytes.
const KEY_VISIT_COST_BYTES: usize = 128;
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
        let Some(cursor) = &mut self.cursor else {
            let limits = ScanLimits { pairs: usize::MAX, bytes: RESCAN_STEP_BUDGET_BYTES };
            let page = MvccReader::new(self.engine, self.unresolved).scan_at(&self.rest, self.at, false, limits)?;
            page.pairs.iter().for_each(|(key, value)| visit(key, value));
            self.rest.start = page.resume.map_or_else(|| self.rest.end.clone(), |rest| rest.start);
            return Ok(());
        };
        let mut bytes = 0;
        while let Some((key, stored)) = cursor.next_pair()? {
            let (id, value) = split_newest(stored)?;
            let is_aborted = self.unresolved.is_some_and(|known| known.is_aborted(id));
            if id > self.at || is_aborted {
                bytes += HISTORY_SEEK_COST_BYTES;
                let at = if is_aborted { self.at.min(TxnId(id.0 - 1)) } else { self.at };
                if let Some(value) = older_version_at(self.engine, key, at)?.and_then(|version| version.value) {
                    bytes += value.len();
                    visit(key, &value);
                }
            } else if let Some(value) = value {
                visit(key, value);
            }
            bytes += KEY_VISIT_COST_BYTES + key.len() + stored.len();
            if bytes >= STEP_BUDGET_BYTES {
                self.rest.start = Span::point(key).end;
                return Ok(());
            }
        }
        self.rest.start.clone_from(&self.rest.end);
        Ok(())
    }
}
