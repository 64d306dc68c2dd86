//! Finds the versions that no read can see any more.
//!
//! ```text
//!                 floor 50
//!   a   70 | 40 | 12        12 is garbage: a read at 50 or above sees 70 or 40
//!    b   45 | 30 | 20        30 and 20 are garbage
//!    c   41 (deleted) | 9    all is garbage; the tombstone is removed last, so no read finds it without its history
//! ```
//! Only History is searched, so the cost depends on the number of old versions, not on the size of the table.
//! A large value goes with a version that refers to it, unless the version that a read at the floor sees does so too.

use super::version;
use crate::TxnId;
use quorate_storage::large_value::{self, LargeValueRef};
use quorate_storage::mutation::planted;
use quorate_storage::{Engine, Error, Keyspace, Span};

/// Old versions looked at in one step.
const VERSIONS_PER_STEP: usize = 8 << 10;

/// Garbage found in one step.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Garbage {
    /// Engine keys in History.
    pub history: Vec<Vec<u8>>,
    /// Engine keys in Values.
    pub values: Vec<Vec<u8>>,
    /// User keys of deleted rows whose history is in this batch, or gone, with the IDs of their tombstones.
    pub tombstones: Vec<(Vec<u8>, TxnId)>,
}

/// A walk through the history of a span.
#[derive(Debug)]
pub struct GarbageSweep {
    /// The remaining span, in engine keys of History.
    rest: Span,
    floor: TxnId,
    /// The user key that the walk is at.
    at: Option<SweepKeyState>,
}

#[derive(Debug)]
struct SweepKeyState {
    /// The prefix of this key's engine keys.
    prefix: Vec<u8>,
    /// The ID of the next newer version than the one to be looked at; unknown as long as only Data has it.
    newer: Option<TxnId>,
    /// The tombstone in Data below the floor.
    tombstone: Option<TxnId>,
    /// The references of the last version that was looked at for large values. They are in use, or listed as garbage.
    settled: Option<Vec<LargeValueRef>>,
}

impl GarbageSweep {
    /// Starts a search in `span` for versions that no read at or above `floor` sees.
    pub fn new(span: &Span, floor: TxnId) -> GarbageSweep {
        GarbageSweep { rest: span.in_keyspace(Keyspace::History), floor, at: None }
    }

    /// The next garbage, at most about `most` versions; `None` at the end.
    ///
    /// # Errors
    /// The engine cannot be read, or holds a malformed version.
    pub fn next(&mut self, engine: &dyn Engine, most: usize) -> Result<Option<Garbage>, Error> {
        let mut garbage = Garbage::default();
        if self.rest.start >= self.rest.end {
            return Ok(None);
        }
        for (seen, pair) in engine.scan(Keyspace::History, &self.rest.clone()).enumerate() {
            let (engine_key, stored) = pair?;
            let id = version::history_id(&engine_key)?;
            let prefix = &engine_key[..engine_key.len() - version::ID_LEN];
            if self.at.as_ref().is_none_or(|at| at.prefix != prefix) {
                self.finish_key(&mut garbage)?;
                self.at = Some(SweepKeyState { prefix: prefix.to_vec(), newer: None, tombstone: None, settled: None });
            }
            if (seen >= VERSIONS_PER_STEP || garbage.history.len() + garbage.values.len() >= most)
                && self.has_made_progress(&garbage)
            {
                self.rest.start = engine_key.to_vec();
                self.keep_last_for_tombstone(&mut garbage);
                return Ok(Some(garbage));
            }
            if self.is_garbage(engine, id, version::holds_piece(&stored))? {
                garbage.history.push(engine_key.to_vec());
                self.free_values(engine, &version::decode_history(&stored)?.unwrap_or_default(), &mut garbage)?;
            }
        }
        self.finish_key(&mut garbage)?;
        self.rest.start.clone_from(&self.rest.end);
        Ok(Some(garbage))
    }

    /// Whether the current key's version at `id` is garbage. Advances the walk to the next older version.
    fn is_garbage(&mut self, engine: &dyn Engine, id: TxnId, is_piece: bool) -> Result<bool, Error> {
        let Some(at) = &mut self.at else { return Ok(false) };
        if at.newer.is_none() && id < self.floor {
            let newest = super::newest(engine, &user_key(&at.prefix)?)?;
            at.newer = newest.as_ref().map(|version| version.id);
            at.tombstone = newest.filter(|version| version.value.is_none()).map(|version| version.id);
            at.tombstone = at.tombstone.filter(|id| *id <= self.floor);
        }
        let newer = at.newer.replace(id);
        // An undo may have made this very version the newest again since the walk began. A piece has the ID of its tombstone.
        Ok(newer.is_some_and(|newer| (id < newer || is_piece) && newer <= self.floor))
    }

    /// Lists the large values of a garbage version to which no newer one refers.
    fn free_values(&mut self, engine: &dyn Engine, row: &[u8], garbage: &mut Garbage) -> Result<(), Error> {
        let references = Vec::from_iter(large_value::references(row));
        let Some(at) = self.at.as_mut().filter(|_| !references.is_empty()) else { return Ok(()) };
        let key = user_key(&at.prefix)?;
        let settled = match at.settled.take() {
            Some(settled) => settled,
            None => {
                let Some(visible) = super::read::older_version_at(engine, &key, self.floor)? else { return Ok(()) };
                large_value::references(&visible.value.unwrap_or_default()).collect()
            }
        };
        let freed = references.iter().filter(|it| !settled.contains(it) || planted("shared-value-collected"));
        garbage.values.extend(freed.map(|reference| reference.key(&key)));
        at.settled = Some(references);
        Ok(())
    }

    /// Whether the step makes progress if it ends here.
    fn has_made_progress(&self, garbage: &Garbage) -> bool {
        garbage.history.len() != 1 || self.at.as_ref().is_none_or(|at| at.tombstone.is_none())
    }

    /// When the walk stops inside the history of a deleted row, keeps one version to be removed with the tombstone.
    fn keep_last_for_tombstone(&mut self, garbage: &mut Garbage) {
        let Some(at) = self.at.as_mut().filter(|at| at.tombstone.is_some()) else { return };
        if let Some(last) = garbage.history.pop_if(|last| last.starts_with(&at.prefix)) {
            at.newer = Some(self.floor);
            self.rest.start = last;
        }
    }

    /// Finishes the current key, whose history has been walked.
    fn finish_key(&mut self, garbage: &mut Garbage) -> Result<(), Error> {
        if let Some(SweepKeyState { prefix, tombstone: Some(id), .. }) = self.at.take() {
            garbage.tombstones.push((user_key(&prefix)?, id));
        }
        Ok(())
    }
}

fn user_key(prefix: &[u8]) -> Result<Vec<u8>, Error> {
    let key = quorate_storage::keys::unescape_terminated(prefix).map(|(key, _)| key);
    key.ok_or_else(|| version::damaged_version_error("history key"))
}
