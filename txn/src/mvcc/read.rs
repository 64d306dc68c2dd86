//! Reading versions from an engine.
//!
//! The many keys of one request share a cursor, which only moves forward. Keys that do not ascend are read ahead in their sorted
//! order, and then answered in the caller's. Locks are taken before that, so they keep the caller's order too. Such a key
//! enters the row cache at its second miss.

use super::piece;
use super::unresolved::UnresolvedAttempts;
use super::version::{self, Version};
use crate::TxnId;
use bytes::Bytes;
use either::Either;
use quorate_storage::engine::{EngineView, Pair, Pairs, SortedLookup, SpanCursor};
use quorate_storage::mutation::planted;
use quorate_storage::{Engine, Error, Keyspace, Span, keys};
use std::cell::Cell;
use std::cmp::Ordering;
use std::collections::VecDeque;
use std::iter::Peekable;
use std::ops::Range;

/// The cost of visiting a key besides its own bytes, counted in bytes.
const KEY_VISIT_COST_BYTES: usize = 256;

/// Whether a read stays valid although a key has changed from one value to another; `None` is an absent key.
type HarmlessChangeTest<'a> = &'a dyn Fn(Option<&[u8]>, Option<&[u8]>) -> bool;
/// The cost of a search in History, counted in bytes.
pub(super) const HISTORY_SEEK_COST_BYTES: usize = 1024;
/// The cost of a tombstone besides its key, counted in bytes.
const TOMBSTONE_COST_BYTES: usize = 64;
/// The pairs that a scan makes room for with its first one.
const INITIAL_SCAN_CAPACITY: usize = 16;
/// The bytes of values after which no more keys are read ahead. A reply may have no room for them, since it takes the caller's first keys.
const MAX_READ_AHEAD_BYTES: usize = 1 << 20;
/// Stands for an aborted insert in a walk, which must be able to stop there.
const ABSENT_VERSION: Version = Version { id: TxnId(0), value: None };

/// The versions in an engine, including those that committed intents stand for.
#[derive(Clone, Copy, Debug)]
pub struct MvccReader<'a> {
    engine: &'a dyn Engine,
    unresolved: Option<&'a UnresolvedAttempts>,
    /// Scans visit the tombstones above this ID, whatever their own.
    deletions_after: TxnId,
}

/// Reads the keys of one admitted request, in its order.
pub struct KeyReader<'a> {
    versions: MvccReader<'a>,
    at: TxnId,
    source: KeySource<'a>,
}

/// The way in which a [`KeyReader`] gets the values in Data.
enum KeySource<'a> {
    /// One by one, for few keys.
    Single,
    /// From a cursor, for many keys that ascend.
    Ascending(Box<SortedLookup<'a>>),
    /// From the values that were read ahead, for many keys in another order.
    ReadAhead(Box<ReadAhead>),
}

/// The keys of a request in its order, with their values in Data.
#[derive(Default)]
struct ReadAhead {
    /// The bytes of all keys. A caller that asks for another key than the next must not get that one's value.
    keys: Vec<u8>,
    /// The place of each key in `keys`, and its value.
    values: VecDeque<(Range<usize>, DataValue)>,
}

/// The value of a key in Data, as far as it is known.
enum DataValue {
    Unread,
    /// `None` if the key is absent.
    Read(Option<Bytes>),
}

/// The newest version of a key.
#[derive(Clone, Debug)]
struct NewestVersion {
    newest: Version,
    /// The version in Data, if an intent stands for the newest one.
    below: Option<Version>,
}

/// Where a scan stops before the end of its span.
#[derive(Clone, Copy, Debug)]
pub struct ScanLimits {
    /// After so many pairs.
    pub pairs: usize,
    /// After the key that reaches so many bytes of keys and values. Versions that are deleted, too new or aborted count too, so a scan
    /// may stop before it has found a pair.
    pub bytes: usize,
}

/// The result of a scan.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct ScanResult {
    /// Pairs in scan order.
    pub pairs: Vec<Pair>,
    /// The rest of the span if a limit stopped the scan.
    pub resume: Option<Span>,
    /// The greatest ID among the newest versions of the keys visited. Deletions up to the scan's ID may not count.
    pub greatest: TxnId,
    /// The greatest ID among the newest versions of the keys in `pairs`.
    pub shown: TxnId,
}

/// The result of a search for changes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ChangeSearchResult {
    /// Nothing has changed.
    Unchanged,
    /// The first key that has changed.
    Changed(Vec<u8>),
    /// Nothing has changed below this key, at which the search resumes.
    UpTo(Vec<u8>),
}

impl<'a> MvccReader<'a> {
    /// Reads from `engine`. `unresolved` must have been taken no earlier than the reader was admitted.
    pub fn new(engine: &'a dyn Engine, unresolved: Option<&'a UnresolvedAttempts>) -> MvccReader<'a> {
        MvccReader { engine, unresolved, deletions_after: TxnId(u64::MAX) }
    }

    /// Makes [`ScanResult::greatest`] count all deletions above `id`, for a scan at a later ID.
    #[must_use]
    pub fn with_deletions_after(self, id: TxnId) -> MvccReader<'a> {
        MvccReader { deletions_after: id, ..self }
    }

    /// The least ID of the tombstones that a scan at `at` must visit: a later or an aborted one may hide a row that it sees.
    pub(super) fn min_needed_tombstone_id(&self, at: TxnId) -> u64 {
        let later = at.min(self.deletions_after).0.saturating_add(1);
        self.unresolved.and_then(UnresolvedAttempts::first_aborted).map_or(later, |aborted| later.min(aborted.0))
    }

    /// The newest version of `key`, if it ever had one.
    pub fn newest(&self, key: &[u8]) -> Result<Option<Version>, Error> {
        Ok(self.newest_with_intent(key)?.map(|top| top.newest))
    }

    /// The value of `key` at `at`: of its newest version with an ID <= `at`.
    pub fn read_at(&self, key: &[u8], at: TxnId) -> Result<Option<Bytes>, Error> {
        let Some(top) = self.newest_with_intent(key)? else { return Ok(None) };
        Ok(self.as_of(key, top, at)?.and_then(|version| version.value))
    }

    /// A reader of `keys` at `at`. It must not be kept over a wait: its cursor would miss the write that was waited for.
    pub fn key_reader<'k>(self, keys: impl Iterator<Item = &'k [u8]> + Clone, at: TxnId) -> KeyReader<'a> {
        let is_many = keys.clone().nth(SortedLookup::POINT_LOOKUPS_BEFORE_SCAN).is_some();
        let source = if !is_many {
            KeySource::Single
        } else if keys.clone().is_sorted_by(|key, next| key < next)
            && let Some((first, last)) = keys.clone().next().zip(keys.clone().last())
        {
            let span = Span::new(first, Span::point(last).end);
            KeySource::Ascending(Box::new(SortedLookup::with_row_cache(self.engine, span, 0)))
        } else {
            KeySource::ReadAhead(Box::new(self.read_ahead(keys)))
        };
        KeyReader { versions: self, at, source }
    }

    /// Whether an intent may stand for the newest version of `key`. Intents must be read before Data, so no cursor can serve it.
    fn may_have_intent(&self, key: &[u8]) -> bool {
        self.unresolved.is_some_and(|unresolved| unresolved.span().contains(key))
    }

    /// The values in Data of `keys`, in their order, as far as they are cached or [`MAX_READ_AHEAD_BYTES`] allows.
    fn read_ahead<'k>(&self, keys: impl Iterator<Item = &'k [u8]>) -> ReadAhead {
        // A cached key costs less than its sorting would.
        let mut ahead = ReadAhead::default();
        ahead.values.reserve(keys.size_hint().1.unwrap_or_default());
        let mut missing = Vec::new();
        for (place, key) in keys.enumerate() {
            let cached = self.engine.cached(key);
            // A key that was missed before is read singly in its turn, and so enters the cache.
            if cached.is_none() && !self.may_have_intent(key) && !self.engine.note_cache_miss(key) {
                missing.push((0, key, place));
            }
            let start = ahead.keys.len();
            ahead.keys.extend_from_slice(key);
            ahead.values.push_back((start..ahead.keys.len(), cached.map_or(DataValue::Unread, DataValue::Read)));
        }

        // The cursor reads the others.
        sort_keys(&mut missing);
        let Some(((_, first, _), (_, last, _))) = missing.first().zip(missing.last()) else { return ahead };
        let view = self.engine.view();
        let mut lookup = SortedLookup::new(view.as_ref(), Keyspace::Data, Span::new(*first, Span::point(last).end));
        let mut bytes = 0;
        for (_, key, place) in missing {
            // A key that fails does so again in its turn, if the reply has room for it.
            let Ok(stored) = lookup.get(key) else { break };
            bytes += stored.as_ref().map_or(0, Bytes::len);
            ahead.values[place].1 = DataValue::Read(stored);
            if bytes >= MAX_READ_AHEAD_BYTES {
                break;
            }
        }
        ahead
    }

    /// The pairs of `span` as of `at`, ascending or descending.
    pub fn scan_at(&self, span: &Span, at: TxnId, reverse: bool, limits: ScanLimits) -> Result<ScanResult, Error> {
        let aborted = Cell::new(0);
        self.scan_newest_versions(
            self.newest_versions(span, reverse, at, &aborted),
            &aborted,
            (span, reverse),
            at,
            limits,
        )
    }

    /// A cursor for [`MvccReader::scan_next`] of spans within `bounds`.
    pub fn span_cursor(&self, bounds: &Span, at: TxnId) -> Box<dyn SpanCursor + 'a> {
        self.engine.span_cursor(bounds, self.min_needed_tombstone_id(at))
    }

    /// Like an ascending [`MvccReader::scan_at`], for a span after those that the cursor has already read.
    pub fn scan_next(
        &self,
        cursor: &mut dyn SpanCursor,
        span: &Span,
        at: TxnId,
        limits: ScanLimits,
    ) -> Result<ScanResult, Error> {
        // Intents must be read before Data, which the cursor may show as of an earlier moment.
        if self.unresolved.is_some_and(|known| known.span().intersect(span).is_some()) {
            return self.scan_at(span, at, false, limits);
        }
        cursor.seek(span)?;
        let aborted = Cell::new(0);
        let tops = cursor.map(|pair| {
            let (key, stored) = pair?;
            let newest = self.skip_aborted_version(&key, stored, &aborted)?.unwrap_or(ABSENT_VERSION);
            Ok((key, NewestVersion { newest, below: None }))
        });
        self.scan_newest_versions(tops, &aborted, (span, false), at, limits)
    }

    fn scan_newest_versions(
        &self,
        tops: impl Iterator<Item = Result<(Bytes, NewestVersion), Error>>,
        aborted: &Cell<usize>,
        (span, reverse): (&Span, bool),
        at: TxnId,
        limits: ScanLimits,
    ) -> Result<ScanResult, Error> {
        let (mut scanned, mut bytes) = (ScanResult::default(), 0);
        for top in tops {
            let (key, top) = top?;
            if bytes >= limits.bytes {
                scanned.resume = Some(span_resuming_at(span, &key, reverse));
                break;
            }
            let newest = top.newest.id;
            scanned.greatest = scanned.greatest.max(newest);
            bytes += aborted.take() + if newest > at { history_lookup_cost(&top.newest) } else { 0 };
            let visible = self.as_of(&key, top, at)?.and_then(|version| version.value);
            let Some(value) = visible else {
                bytes += key.len() + TOMBSTONE_COST_BYTES;
                continue;
            };
            bytes += key.len() + value.len();
            let full = scanned.pairs.len() + 1 >= limits.pairs || bytes >= limits.bytes;
            scanned.shown = scanned.shown.max(newest);
            if scanned.pairs.is_empty() {
                scanned.pairs.reserve(limits.pairs.min(INITIAL_SCAN_CAPACITY));
            }
            scanned.pairs.push((key, value));
            if full {
                scanned.resume = scanned.pairs.last().and_then(|(key, _)| span_resuming_after(span, key, reverse));
                break;
            }
        }
        Ok(scanned)
    }

    /// Searches `span` for a key with a version or tombstone in `(from, to]`. Ignores a key whose values at `from` and
    /// at `to` count as the `same`. Subtracts the bytes visited from `room`, and stops when that is used up.
    pub fn find_change_in_span(
        &self,
        span: &Span,
        interval: (TxnId, TxnId),
        same: HarmlessChangeTest<'_>,
        room: &mut usize,
    ) -> Result<ChangeSearchResult, Error> {
        if let Some(key) = span.single_key() {
            if *room == 0 {
                return Ok(ChangeSearchResult::UpTo(key.to_vec()));
            }
            *room = room.saturating_sub(KEY_VISIT_COST_BYTES);
            return match self.newest_with_intent(key)? {
                Some(top) if self.has_key_changed(key, &top, interval, same)? => {
                    Ok(ChangeSearchResult::Changed(key.to_vec()))
                }
                _ => Ok(ChangeSearchResult::Unchanged),
            };
        }
        let aborted = Cell::new(0);
        let unchanged_at = if planted("refresh-skips-deletions") { interval.1 } else { interval.0 };
        for top in self.newest_versions(span, false, unchanged_at, &aborted) {
            let (key, top) = top?;
            if *room == 0 {
                return Ok(ChangeSearchResult::UpTo(key.to_vec()));
            }
            let bytes = key.len() + top.newest.value.as_ref().map_or(0, Bytes::len);
            *room = room.saturating_sub(KEY_VISIT_COST_BYTES + bytes + aborted.take());
            if self.has_key_changed(&key, &top, interval, same)? {
                return Ok(ChangeSearchResult::Changed(key.to_vec()));
            }
        }
        Ok(ChangeSearchResult::Unchanged)
    }

    fn has_key_changed(
        &self,
        key: &[u8],
        top: &NewestVersion,
        (from, to): (TxnId, TxnId),
        same: HarmlessChangeTest<'_>,
    ) -> Result<bool, Error> {
        if top.newest.id <= from {
            return Ok(false);
        }
        let Some(after) = self.as_of(key, top.clone(), to)?.filter(|version| version.id > from) else {
            return Ok(false);
        };
        let before = self.as_of(key, top.clone(), from)?.and_then(|version| version.value);
        // A read of some columns may survive the change of a row, and then must survive the piece beside it.
        let is_piece = before.is_none() && after.value.is_none() && piece::looks_like_piece_key(key);
        Ok(!is_piece && !same(before.as_deref(), after.value.as_deref()))
    }

    /// The newest version of `key`: the intent is looked for first, see [`super::unresolved`].
    fn newest_with_intent(&self, key: &[u8]) -> Result<Option<NewestVersion>, Error> {
        let intent = match self.unresolved.filter(|unresolved| unresolved.span().contains(key)) {
            Some(unresolved) => match self.engine.get(Keyspace::Lock, key)? {
                Some(stored) => unresolved.version(&stored)?,
                None => None,
            },
            None => None,
        };
        self.pick_newest(key, intent, self.engine.get(Keyspace::Data, key)?)
    }

    #[inline]
    fn pick_newest(
        &self,
        key: &[u8],
        intent: Option<Version>,
        stored: Option<Bytes>,
    ) -> Result<Option<NewestVersion>, Error> {
        let stored = stored.map(|stored| self.skip_aborted_version(key, stored, &Cell::default())).transpose()?;
        Ok(NewestVersion::of(intent, stored.flatten()))
    }

    /// The version in a Data value, or the one before it if its attempt has aborted; the cost of that is added to `aborted`.
    #[inline]
    fn skip_aborted_version(&self, key: &[u8], stored: Bytes, aborted: &Cell<usize>) -> Result<Option<Version>, Error> {
        let version = version::into_newest(stored)?;
        if self.unresolved.is_some_and(|unresolved| unresolved.is_aborted(version.id)) {
            aborted.set(aborted.get() + history_lookup_cost(&version));
            return older_version_at(self.engine, key, TxnId(version.id.0 - 1));
        }
        Ok(Some(version))
    }

    /// The newest versions of a span, in the order asked for. Keys that were deleted by `at` may be left out.
    fn newest_versions(
        &self,
        span: &Span,
        reverse: bool,
        at: TxnId,
        aborted: &'a Cell<usize>,
    ) -> impl Iterator<Item = Result<(Bytes, NewestVersion), Error>> + use<'a> {
        let unresolved = self.unresolved.and_then(|known| Some((known, known.span().intersect(span)?)));
        // Opened first, so that the scan of intents shows no newer state than the scan of Data.
        let intents = unresolved.map(|(unresolved, span)| {
            let versions = self.pairs(Keyspace::Lock, &span, reverse).map(move |pair| {
                let (key, stored) = pair?;
                Ok(unresolved.version(&stored)?.map(|version| (key, version)))
            });
            versions.filter_map(Result::transpose)
        });
        let versions = *self;
        let stored = self.engine.scan_live(span, reverse, self.min_needed_tombstone_id(at)).map(move |pair| {
            let (key, stored) = pair?;
            let version = versions.skip_aborted_version(&key, stored, aborted)?.unwrap_or(ABSENT_VERSION);
            Ok((key, version))
        });
        match intents {
            None => {
                Either::Left(stored.map(|pair| pair.map(|(key, newest)| (key, NewestVersion { newest, below: None }))))
            }
            Some(intents) => Either::Right(IntentMergeIter {
                versions,
                intents: intents.peekable(),
                stored: stored.peekable(),
                reverse,
            }),
        }
    }

    fn pairs(&self, keyspace: Keyspace, span: &Span, reverse: bool) -> Pairs<'a> {
        if reverse { self.engine.scan_reverse(keyspace, span) } else { self.engine.scan(keyspace, span) }
    }

    /// The newest version of `key` with an ID <= `at`.
    fn as_of(&self, key: &[u8], top: NewestVersion, at: TxnId) -> Result<Option<Version>, Error> {
        let known = if top.newest.id <= at { Some(top.newest) } else { top.below.filter(|below| below.id <= at) };
        known.map_or_else(|| older_version_at(self.engine, key, at), |version| Ok(Some(version)))
    }
}

impl KeyReader<'_> {
    /// The newest version of the next key up to the reader's ID. A tombstone may be left out, as in a scan.
    pub fn version(&mut self, key: &[u8]) -> Result<Option<Version>, Error> {
        let versions = self.versions;
        let stored = match &mut self.source {
            KeySource::Ascending(lookup) if !versions.may_have_intent(key) => DataValue::Read(lookup.get(key)?),
            KeySource::ReadAhead(ahead) => match ahead.values.pop_front() {
                Some((own, stored)) if ahead.keys[own.clone()] == *key && !versions.may_have_intent(key) => stored,
                _ => DataValue::Unread,
            },
            KeySource::Ascending(_) | KeySource::Single => DataValue::Unread,
        };
        let top = match stored {
            DataValue::Read(stored) => versions.pick_newest(key, None, stored)?,
            DataValue::Unread => versions.newest_with_intent(key)?,
        };
        top.map_or(Ok(None), |top| versions.as_of(key, top, self.at))
    }
}

impl NewestVersion {
    /// Picks the newest version, given the one that an intent stands for and the one in Data.
    fn of(intent: Option<Version>, stored: Option<Version>) -> Option<NewestVersion> {
        match (intent, stored) {
            (Some(Version { id, value: Some(value) }), stored) if piece::is_piece(&value) => {
                let id = stored.map_or(id, |stored| stored.id.max(id));
                // Whatever lies below is a tombstone too.
                Some(NewestVersion { newest: Version { id, value: None }, below: None })
            }
            (Some(newest), Some(below)) if newest.id > below.id => Some(NewestVersion { newest, below: Some(below) }),
            // Deleting a key that never existed creates no version.
            (Some(newest), None) if newest.value.is_some() => Some(NewestVersion { newest, below: None }),
            (_, stored) => stored.map(|newest| NewestVersion { newest, below: None }),
        }
    }
}

/// Versions that intents stand for, and those in Data, key by key.
struct IntentMergeIter<'a, I: Iterator, S: Iterator> {
    versions: MvccReader<'a>,
    intents: Peekable<I>,
    stored: Peekable<S>,
    reverse: bool,
}

impl<I, S> Iterator for IntentMergeIter<'_, I, S>
where
    I: Iterator<Item = Result<(Bytes, Version), Error>>,
    S: Iterator<Item = Result<(Bytes, Version), Error>>,
{
    type Item = Result<(Bytes, NewestVersion), Error>;

    fn next(&mut self) -> Option<Self::Item> {
        loop {
            let order = match (self.intents.peek(), self.stored.peek()) {
                (Some(Ok((intent, _))), Some(Ok((stored, _)))) if self.reverse => stored.cmp(intent),
                (Some(Ok((intent, _))), Some(Ok((stored, _)))) => intent.cmp(stored),
                (Some(Err(_)), _) | (Some(_), None) => Ordering::Less,
                (None, _) | (Some(Ok(_)), Some(Err(_))) => Ordering::Greater,
            };
            let intent = if order.is_le() { self.intents.next() } else { None };
            let stored = if order.is_ge() { self.stored.next() } else { None };
            let (intent, stored) = match (intent.transpose(), stored.transpose()) {
                (Ok(intent), Ok(stored)) => (intent, stored),
                (Err(error), _) | (_, Err(error)) => return Some(Err(error)),
            };
            let key = intent.as_ref().or(stored.as_ref()).map(|(key, _)| key.clone())?;
            let version = |pair: Option<(Bytes, Version)>| pair.map(|(_, version)| version);
            if let Some(top) = NewestVersion::of(version(intent), version(stored)) {
                return Some(Ok((key, top)));
            }
            // The intent is a deletion, which is a version only if the scan has skipped a tombstone of its key.
            if let Some(top) = self.versions.newest_with_intent(&key).transpose() {
                return Some(top.map(|top| (key, top)));
            }
        }
    }
}

/// Sorts keys, each with its place. The number before each becomes its first bytes after those that all share, which decides most
/// comparisons.
fn sort_keys(keys: &mut [(u64, &[u8], usize)]) {
    let Some(&(_, first, _)) = keys.first() else { return };
    let mut shared = first;
    for (_, key, _) in &*keys {
        if !key.starts_with(shared) {
            shared = &shared[..shared.iter().zip(*key).take_while(|(one, other)| one == other).count()];
        }
    }
    for (head, key, _) in &mut *keys {
        let rest = &key[shared.len()..];
        *head = rest.iter().take(8).enumerate().fold(0, |head, (at, byte)| head | u64::from(*byte) << (56 - 8 * at));
    }
    #[expect(clippy::disallowed_methods, reason = "a hot sort")]
    keys.sort_unstable_by(|one, other| one.0.cmp(&other.0).then_with(|| one.1.cmp(other.1)));
}

/// The cost of looking up the version before this one, counted in bytes.
fn history_lookup_cost(version: &Version) -> usize {
    HISTORY_SEEK_COST_BYTES + version.value.as_ref().map_or(0, Bytes::len)
}

/// The version of `key` in Data.
pub fn newest(engine: &dyn Engine, key: &[u8]) -> Result<Option<Version>, Error> {
    engine.get(Keyspace::Data, key)?.map(|stored| version::decode_newest(&stored)).transpose()
}

/// The newest version of `key` with an ID <= `at`, after a newer one was seen in Data. An undo may move it back from History
/// meanwhile, so both are read in one view.
pub(super) fn older_version_at(engine: &dyn Engine, key: &[u8], at: TxnId) -> Result<Option<Version>, Error> {
    let view = engine.view();
    match view.get(Keyspace::Data, key)?.map(|stored| version::decode_newest(&stored)).transpose()? {
        Some(newest) if newest.id > at => in_history(view.as_ref(), key, at),
        restored => Ok(restored),
    }
}

/// The newest version of `key` in History with an ID <= `at`.
pub(super) fn in_history(view: &dyn EngineView, key: &[u8], at: TxnId) -> Result<Option<Version>, Error> {
    let span = Span::new(version::history_key(key, at), keys::prefix_end(&keys::escape_terminated(key)));
    let Some(pair) = view.scan(Keyspace::History, &span).next() else {
        return Ok(None);
    };
    let (engine_key, stored) = pair?;
    Ok(Some(Version { id: version::history_id(&engine_key)?, value: version::decode_history(&stored)? }))
}

/// The rest of `span` for a scan that stops before `key`.
fn span_resuming_at(span: &Span, key: &[u8], reverse: bool) -> Span {
    if reverse { Span::new(span.start.as_slice(), Span::point(key).end) } else { Span::new(key, span.end.as_slice()) }
}

/// The rest of `span` for a scan that has visited `key`.
fn span_resuming_after(span: &Span, key: &[u8], reverse: bool) -> Option<Span> {
    let rest = if reverse {
        Span::new(span.start.as_slice(), key)
    } else {
        Span { start: Span::point(key).end, end: span.end.clone() }
    };
    (rest.start < rest.end).then_some(rest)
}
