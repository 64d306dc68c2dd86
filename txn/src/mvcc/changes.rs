//! The versions that were committed between two IDs.
//!
//! ```text
//!                after 20              upto 60
//!   a   12          |     40              |   70        a@40, which replaced a@12
//!   b               |  30      55 deleted |             b@55, which replaced b@30; b@30, which replaced nothing
//!   c   9           |                     |             nothing
//! ```
//! The search has two steps. The first lists the keys that may have changed: from the leader's recent writes, or from
//! the part of Data that the engine cannot rule out, plus the intents that stand for versions. The second reads each
//! key's versions from one view of Lock, Data and History. So the first step may list too many keys, but must miss
//! none. A [piece] comes in place of the tombstone that has its ID.

use super::{UnresolvedAttempts, Version, piece, version};
use crate::TxnId;
use crate::api::{Blob, ChangedVersion, ChangesResumePoint};
use bytes::Bytes;
use quorate_storage::engine::{EngineView, SortedLookup};
use quorate_storage::mutation::planted;
use quorate_storage::{Error, Keyspace, Span, keys};

/// Bytes of versions after which a page ends.
const PAGE_BYTES: usize = 1 << 20;
/// Bytes that the search for keys may scan per page, so that it does not occupy its thread for long.
const MAX_SCAN_BYTES_PER_PAGE: usize = 4 << 20;
/// The cost of a key or a version besides its own bytes.
const ENTRY_OVERHEAD_BYTES: usize = 64;

/// Builds one page of changes.
pub struct ChangePage<'a> {
    view: &'a dyn EngineView,
    unresolved: Option<&'a UnresolvedAttempts>,
    after: TxnId,
    upto: TxnId,
    old_values: bool,
    found: Vec<ChangedVersion>,
    page_room: usize,
    search_room: usize,
}

impl<'a> ChangePage<'a> {
    /// A page of `(after, upto]`. The view and `unresolved` were taken once a read at `upto` was admitted.
    pub fn new(
        view: &'a dyn EngineView,
        unresolved: Option<&'a UnresolvedAttempts>,
        (after, upto): (TxnId, TxnId),
        old_values: bool,
    ) -> ChangePage<'a> {
        let (page_room, search_room) = (PAGE_BYTES, MAX_SCAN_BYTES_PER_PAGE);
        ChangePage { view, unresolved, after, upto, old_values, found: Vec::new(), page_room, search_room }
    }

    /// The versions, ascending by key and descending by ID.
    pub fn finish(self) -> Vec<ChangedVersion> {
        self.found
    }

    /// Adds the changes of `span`, but none above `first_upto` for its first key. `named` ascends and holds every
    /// changed key, if these are known. Returns where to resume if the page is full.
    pub fn add(
        &mut self,
        span: &Span,
        first_upto: TxnId,
        named: Option<Vec<Vec<u8>>>,
    ) -> Result<Option<ChangesResumePoint>, Error> {
        let is_recent = named.is_some();
        let (named, end) = match named {
            Some(named) => (named, span.end.clone()),
            None => self.find_changed_keys(span)?,
        };
        if let (Some(first), Some(last)) = (named.first(), named.last()) {
            let reach = Span::new(first.as_slice(), Span::point(last).end);
            let mut history = HistoryReader::new(self.view, &reach);
            let mut data = SortedLookup::new(self.view, Keyspace::Data, reach);
            for key in named {
                let upto = if key == span.start { first_upto.min(self.upto) } else { self.upto };
                // A lookup finds a recent write in the memtable, where a scan would also open the tables.
                let stored = if is_recent { self.view.get(Keyspace::Data, &key)? } else { data.get(&key)? };
                let stored = stored.map(version::into_newest).transpose()?;
                if let Some(upto) = self.add_key(&key, stored, &mut history, upto)? {
                    return Ok(Some(ChangesResumePoint { key, upto }));
                }
            }
        }
        Ok((end < span.end).then_some(ChangesResumePoint { key: end, upto: self.upto }))
    }

    /// The keys of a first part of `span` that may have a version above `after`, and the end of that part.
    fn find_changed_keys(&mut self, span: &Span) -> Result<(Vec<Vec<u8>>, Vec<u8>), Error> {
        let (mut named, mut part) = (Vec::new(), span.clone());
        let intents = self.unresolved.and_then(|unresolved| unresolved.span().intersect(span));
        if let Some(intents) = intents.filter(|_| !planted("changes-miss-intents")) {
            let mut room = PAGE_BYTES;
            for pair in self.view.scan(Keyspace::Lock, &intents) {
                let (key, stored) = pair?;
                if room == 0 {
                    part.end = key.to_vec();
                    break;
                }
                room = room.saturating_sub(ENTRY_OVERHEAD_BYTES + key.len() + stored.len());
                named.push(key.to_vec());
            }
        }
        let mut room = PAGE_BYTES;
        for pair in self.view.scan_newer(&part, self.after.0) {
            let (key, stored) = pair?;
            if room == 0 || self.search_room == 0 {
                part.end = key.to_vec();
                break;
            }
            let bytes = ENTRY_OVERHEAD_BYTES + key.len() + stored.len();
            self.search_room = self.search_room.saturating_sub(bytes);
            if version::newest_id(&stored)? > self.after {
                room = room.saturating_sub(bytes);
                named.push(key.to_vec());
            }
        }
        named.retain(|key| *key < part.end);
        named.sort_unstable();
        named.dedup();
        Ok((named, part.end))
    }

    /// Adds the versions of `key` in `(after, upto]`. Returns the ID of the first for which there was no room.
    fn add_key(
        &mut self,
        key: &[u8],
        stored: Option<Version>,
        history: &mut HistoryReader<'a>,
        upto: TxnId,
    ) -> Result<Option<TxnId>, Error> {
        let after = self.after;
        let intent = self.intent_version(key, stored.as_ref())?;
        let stored = stored.filter(|stored| !self.unresolved.is_some_and(|known| known.is_aborted(stored.id)));
        let newest = [intent, stored].into_iter().flatten().filter(|version| version.id <= upto).map(Ok);
        let mut versions = newest.chain(history.of(key, upto));
        let mut next = versions.next().transpose()?;
        while let Some(Version { id, value }) = next.filter(|version| version.id > after) {
            if self.page_room == 0 {
                return Ok(Some(id));
            }
            next = versions.next().transpose()?;
            if next.as_ref().is_some_and(|piece| piece.id == id) {
                continue;
            }
            let old = next.as_ref().filter(|_| self.old_values).and_then(|version| version.value.as_deref());
            let old = old.filter(|old| !piece::is_piece(old));
            let bytes =
                ENTRY_OVERHEAD_BYTES + key.len() + value.as_ref().map_or(0, Bytes::len) + old.map_or(0, <[u8]>::len);
            self.page_room = self.page_room.saturating_sub(bytes);
            self.found.push(ChangedVersion {
                key: copy(key),
                id,
                value: value.as_deref().map(copy),
                old: old.map(copy),
            });
        }
        Ok(None)
    }

    /// The version that an intent on `key` stands for, if it is newer than the one in Data.
    fn intent_version(&self, key: &[u8], stored: Option<&Version>) -> Result<Option<Version>, Error> {
        let Some(unresolved) = self.unresolved.filter(|unresolved| unresolved.span().contains(key)) else {
            return Ok(None);
        };
        let Some(intent) = self.view.get(Keyspace::Lock, key)? else { return Ok(None) };
        // Deleting a key that never existed creates no version.
        let counts = |intent: &Version| stored.map_or(intent.value.is_some(), |stored| intent.id > stored.id);
        Ok(unresolved.version(&intent)?.filter(counts))
    }
}

/// A copy, since the engine's own bytes would keep a whole block in memory for as long as a reader keeps the change.
fn copy(bytes: &[u8]) -> Blob {
    Blob(Bytes::copy_from_slice(bytes))
}

/// Reads the older versions of ascending keys. New rows have none, so one search answers for a whole run of them.
struct HistoryReader<'a> {
    view: &'a dyn EngineView,
    /// History has no entry between the last key that was asked for and this engine key.
    next: Vec<u8>,
    end: Vec<u8>,
}

impl<'a> HistoryReader<'a> {
    fn new(view: &'a dyn EngineView, reach: &Span) -> HistoryReader<'a> {
        HistoryReader { view, next: Vec::new(), end: reach.in_keyspace(Keyspace::History).end }
    }

    /// The versions of `key` up to `upto`, newest first. Nothing is read before the first is asked for.
    fn of(&mut self, key: &[u8], upto: TxnId) -> impl Iterator<Item = Result<Version, Error>> {
        let (prefix, mut entries) = (keys::escape_terminated(key), None);
        let mut is_done = self.next > prefix && !self.next.starts_with(&prefix);
        std::iter::from_fn(move || {
            if is_done {
                return None;
            }
            let rest = || Span::new(version::history_key(key, upto), self.end.as_slice());
            match entries.get_or_insert_with(|| self.view.scan(Keyspace::History, &rest())).next().transpose() {
                Ok(Some((engine_key, stored))) if engine_key.starts_with(&prefix) => {
                    Some(decode_history_version(&engine_key, &stored))
                }
                Ok(beyond) => {
                    self.next = beyond.map_or_else(|| self.end.clone(), |(engine_key, _)| engine_key.to_vec());
                    is_done = true;
                    None
                }
                Err(error) => Some(Err(error)),
            }
        })
    }
}

fn decode_history_version(engine_key: &[u8], stored: &Bytes) -> Result<Version, Error> {
    Ok(Version { id: version::history_id(engine_key)?, value: version::decode_change(stored)? })
}
