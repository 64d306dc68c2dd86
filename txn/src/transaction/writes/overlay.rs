//! A transaction's buffered writes, laid over what it reads.
//!
//! ```text
//!  stored    a=1        c=3   d=4              pairs that the ranges return
//!  overlay         b=2  c=9   d=deleted        newest write per key, with the base that it assumes
//!  seen      a=1   b=2  c=9                    in scan order, either direction
//!  journal   b=2  d=5  c=9  d=deleted          all writes in their order: a mark is a position in it
//! ```
//! A large transaction keeps its older writes in sorted blocks ([`super::spilled`]), and the journal begins where they
//! end.
//!
//! Invariant: undoing to a mark restores exactly the writes that were there when the mark was taken, and a read before a
//! mark sees exactly these.

use super::batch::WriteBatch;
use super::journal::{JournalIter, WriteJournal};
use super::spilled::{SpilledCursor, SpilledWrites};
use crate::api::{BaseVersion, Blob};
use crate::error::Result;
use bytes::Bytes;
use quorate_storage::Span;
use std::cmp::Ordering;

/// Maximum bytes of own writes in one page of a scan. They need their own limit, since few stored pairs may lie among
/// them.
const MAX_PAGE_OWN_WRITE_BYTES: usize = 1 << 20;
/// How many own writes beyond its limit a scan examines when it counts deletions.
const DELETION_LOOKAHEAD_WRITES: usize = 32;
/// A position after all writes.
pub const AFTER_ALL_WRITES: u64 = u64::MAX;

/// The write of one key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BufferedWrite {
    /// The new value, `None` to delete.
    pub value: Option<Bytes>,
    /// The condition that the key's newest version must still meet at commit.
    pub base: BaseVersion,
}

/// A borrowed write, with its key.
#[derive(Clone, Copy, Debug)]
pub struct WriteRef<'a> {
    pub key: &'a [u8],
    pub value: Option<&'a [u8]>,
    pub base: BaseVersion,
}

/// Buffered writes by key, with an undo journal.
#[derive(Debug, Default)]
pub struct WriteOverlay {
    journal: WriteJournal,
    pub(in crate::transaction) spilled: SpilledWrites,
}

impl WriteOverlay {
    /// Whether nothing is written.
    pub fn is_empty(&self) -> bool {
        self.journal.is_empty() && self.spilled.is_empty()
    }

    /// The writes in `span`, ascending by key or descending.
    pub fn iter(&self, span: &Span, reverse: bool) -> OverlayIter<'_> {
        self.iter_before(span, reverse, AFTER_ALL_WRITES)
    }

    /// Like [`WriteOverlay::iter`], for the writes before a position.
    pub fn iter_before(&self, span: &Span, reverse: bool, before: u64) -> OverlayIter<'_> {
        let older = (!self.spilled.is_empty()).then(|| Box::new(self.spilled.cursor(span, reverse, before)));
        let rest = self.journal.range(span, self.journal_writes_before(before));
        OverlayIter { rest, newer: None, older, order: Ordering::Equal, reverse }
    }

    /// The last write of `key`: a value, or that it is deleted.
    ///
    /// # Errors
    /// A large transaction's spilled writes cannot be read from disk.
    pub fn get(&self, key: &[u8]) -> Result<Option<Option<Bytes>>> {
        self.get_before(key, AFTER_ALL_WRITES)
    }

    /// Like [`WriteOverlay::get`], for the writes before a position.
    pub fn get_before(&self, key: &[u8], before: u64) -> Result<Option<Option<Bytes>>> {
        match self.journal.get(key, self.journal_writes_before(before)) {
            Some(write) => Ok(Some(write.value.map(Bytes::copy_from_slice))),
            None if self.spilled.is_empty() => Ok(None),
            None => Ok(self.spilled.get(key, before)?),
        }
    }

    /// The position of the first write of `key` from a position on.
    pub fn first_write(&self, key: &[u8], from: u64) -> Result<Option<u64>> {
        let end = self.spilled.end_position();
        let older = if from < end { self.spilled.first_write(key, from)? } else { None };
        Ok(older.or_else(|| Some(end + self.journal.first_after(key, self.journal_writes_before(from))?)))
    }

    /// Like [`WriteOverlay::first_write`], among the deletions, or among the other writes.
    pub fn first_write_of_kind(&self, key: &[u8], mut from: u64, is_deletion: bool) -> Result<Option<u64>> {
        let end = self.spilled.end_position();
        while from < end
            && let Some(position) = self.spilled.first_write(key, from)?
        {
            from = position + 1;
            if self.spilled.get(key, from)?.is_some_and(|value| value.is_none() == is_deletion) {
                return Ok(Some(position));
            }
        }
        Ok(self.journal.first_of_kind_after(key, self.journal_writes_before(from), is_deletion).map(|at| end + at))
    }

    /// The number of the journal's writes that may lie before a position.
    fn journal_writes_before(&self, position: u64) -> u64 {
        position.saturating_sub(self.spilled.end_position())
    }

    /// Whether `key` is written; also `false` if the disk cannot be read.
    pub fn has(&self, key: &[u8]) -> bool {
        self.journal.get(key, AFTER_ALL_WRITES).is_some()
            || !self.spilled.is_empty() && matches!(self.spilled.get(key, AFTER_ALL_WRITES), Ok(Some(_)))
    }

    /// Whether `key` is among the newest writes, which are not sorted yet.
    pub fn has_in_journal(&self, key: &[u8]) -> bool {
        self.journal.get(key, AFTER_ALL_WRITES).is_some()
    }

    /// Whether a key of `span` may be written. Reads nothing from disk.
    pub fn may_overlap(&self, span: &Span) -> bool {
        self.spilled.may_overlap(span) || self.journal.range(span, AFTER_ALL_WRITES).next().is_some()
    }

    /// Buffers a write; the base of an earlier write of the same key stays.
    pub fn write(&mut self, key: &[u8], value: Option<&[u8]>, base: BaseVersion) {
        self.journal.write(key, value, base);
    }

    /// Replaces the base of a written key. Returns false if the key is not written, or if blocks may hold its first write.
    pub fn set_base(&mut self, key: &[u8], base: BaseVersion) -> bool {
        self.spilled.is_empty() && self.journal.set_base(key, base)
    }

    /// The journal's length: a mark.
    pub fn mark(&self) -> u64 {
        self.spilled.end_position() + self.journal.len() as u64
    }

    /// How many writes are in the journal, and how many in blocks.
    pub fn write_counts(&self) -> [u64; 2] {
        [self.journal.len() as u64, self.spilled.live_write_count()]
    }

    /// Undoes the writes since `mark`.
    pub fn undo(&mut self, mark: u64) {
        let older = self.spilled.end_position();
        self.journal.truncate(mark.saturating_sub(older) as usize);
        if mark < older {
            self.spilled.undo(mark);
        }
    }

    /// Moves all writes of the journal into sorted blocks.
    pub fn sort_journal_into_blocks(&mut self) {
        self.sort_journal_keeping_buffers();
        self.journal = WriteJournal::default();
    }

    /// Like [`WriteOverlay::sort_journal_into_blocks`], for a journal that is likely to grow as large again.
    pub fn sort_journal_keeping_buffers(&mut self) {
        self.spilled.add(self.journal.writes(), |place| self.journal.base(place));
        self.journal.clear();
    }

    /// Buffers many writes.
    pub fn write_all(&mut self, batch: &WriteBatch, base: BaseVersion) {
        self.sort_journal_into_blocks();
        self.spilled.add_batch(batch, base);
    }

    /// Counts the deletions in memory that a scan of `span` for `wanted` pairs meets first; the scan requests that many
    /// extra stored pairs. Later writes are ignored, so that a short scan stays cheap however much is written.
    pub fn count_deletions_ahead(&self, span: &Span, reverse: bool, wanted: usize, before: u64) -> usize {
        let near = self
            .journal
            .range(span, self.journal_writes_before(before))
            .limit_keys(wanted.saturating_add(DELETION_LOOKAHEAD_WRITES), reverse);
        // No stored pair could take the place of the span's last key.
        let is_last = |key: &[u8]| if reverse { span.start == key } else { span.end.strip_suffix(&[0]) == Some(key) };
        near.filter(|write| write.value.is_none() && !is_last(write.key)).count()
    }

    /// The pairs that a scan of `span` sees when the ranges returned `stored` for it, in the order of the scan, and the part of the
    /// span that they cover. Own writes before a position are added until there are `limit` pairs or a page is full; stored pairs may
    /// exceed the limit.
    ///
    /// # Errors
    /// As [`WriteOverlay::get`].
    pub fn merge(
        &self,
        span: Span,
        reverse: bool,
        limit: usize,
        stored: Vec<(Blob, Blob)>,
        before: u64,
    ) -> Result<(Vec<(Bytes, Bytes)>, Span)> {
        let stored = stored.into_iter().map(|(key, value)| (Bytes::from(key), Bytes::from(value)));
        if self.is_empty() {
            return Ok((stored.collect(), span));
        }
        let mut seen = Vec::with_capacity(stored.size_hint().0);
        let (mut stored, mut bytes) = (stored.peekable(), 0);
        let mut written = self.iter_before(&span, reverse, before);
        while let Some(WriteRef { key, value, .. }) = written.advance()? {
            while let Some(pair) = stored.next_if(|(other, _)| (**other < *key) != reverse && **other != *key) {
                seen.push(pair);
            }
            if seen.len() >= limit {
                // Only a further write shows that the span goes on, so a scan that ends at its limit needs no second page.
                let at = Span::point(key);
                let covered = if reverse { Span::new(at.end, span.end) } else { Span::new(span.start, at.start) };
                return Ok((seen, covered));
            }
            stored.next_if(|(other, _)| **other == *key);
            bytes += key.len() + value.map_or(0, <[u8]>::len);
            if let Some(value) = value {
                seen.push((Bytes::copy_from_slice(key), Bytes::copy_from_slice(value)));
            }
            if bytes > MAX_PAGE_OWN_WRITE_BYTES {
                let rest = Span::point(key);
                let covered = if reverse { Span::new(rest.start, span.end) } else { Span::new(span.start, rest.end) };
                return Ok((seen, covered));
            }
        }
        seen.extend(stored);
        Ok((seen, span))
    }
}

/// See [`WriteOverlay::iter`]. As a cursor it lends the writes that the iterator has to copy.
pub struct OverlayIter<'a> {
    newer: Option<WriteRef<'a>>,
    rest: JournalIter<'a>,
    /// The writes in blocks, while any remain.
    older: Option<Box<SpilledCursor<'a>>>,
    /// The source of the current key: `older` if less, `newer` if greater, both if equal.
    order: Ordering,
    reverse: bool,
}

impl OverlayIter<'_> {
    /// Advances to the first or the next write.
    ///
    /// # Errors
    /// As [`WriteOverlay::get`].
    #[inline]
    pub fn advance(&mut self) -> Result<Option<WriteRef<'_>>> {
        if self.order.is_ge() {
            self.newer = if self.reverse { self.rest.next_back() } else { self.rest.next() };
        }
        if self.order.is_le()
            && let Some(mut older) = self.older.take()
        {
            self.older = older.advance()?.then_some(older);
        }
        self.order = match (&self.older, self.newer) {
            (Some(older), Some(newer)) if self.reverse => newer.key.cmp(older.key()),
            (Some(older), Some(newer)) => older.key().cmp(newer.key),
            (Some(_), None) => Ordering::Less,
            (None, _) => Ordering::Greater,
        };
        let older = self.older.as_ref().filter(|_| self.order.is_le()).and_then(|older| older.current());
        let Some(newer) = self.newer.filter(|_| self.order.is_ge()) else { return Ok(older) };
        Ok(Some(WriteRef { base: older.map_or(newer.base, |older| older.base), ..newer }))
    }
}

impl Iterator for OverlayIter<'_> {
    type Item = Result<(Bytes, BufferedWrite)>;

    fn next(&mut self) -> Option<Self::Item> {
        let copy = |WriteRef { key, value, base }: WriteRef<'_>| {
            (Bytes::copy_from_slice(key), BufferedWrite { value: value.map(Bytes::copy_from_slice), base })
        };
        self.advance().map(|write| write.map(copy)).transpose()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::TxnId;
    use proptest::prelude::*;
    use quorate_storage::scratch::ScratchDirectory;
    use std::collections::BTreeMap;
    use std::sync::{Arc, LazyLock};

    /// An operation on the overlay.
    #[derive(Clone, Debug)]
    enum Step {
        Write(Vec<u8>, Option<u8>),
        Batch(Vec<(Vec<u8>, Option<u8>)>),
        Mark,
        /// Sorts the journal.
        Scan,
        /// Undoes to one of the remaining marks, which stays.
        Undo(usize),
        /// Makes a run, and writes it to disk if the flag is set.
        Spill(bool),
    }

    /// The latest write of each key, and the base of its first.
    type Model = BTreeMap<Vec<u8>, (Option<u8>, u64)>;

    fn small_key() -> impl Strategy<Value = Vec<u8>> {
        proptest::collection::vec(0u8..3, 1..3)
    }

    fn step() -> impl Strategy<Value = Step> {
        prop_oneof![
            3 => Just(Step::Scan),
            12 => (small_key(), proptest::option::of(0u8..9)).prop_map(|(key, value)| Step::Write(key, value)),
            2 => proptest::collection::vec((small_key(), proptest::option::of(0u8..9)), 0..6).prop_map(Step::Batch),
            2 => Just(Step::Mark),
            2 => any::<usize>().prop_map(Step::Undo),
            1 => any::<bool>().prop_map(Step::Spill),
        ]
    }

    /// Lives as long as the process, in the system's directory for temporary files.
    static SCRATCH: LazyLock<(tempfile::TempDir, Arc<ScratchDirectory>)> = LazyLock::new(|| {
        let place = tempfile::tempdir().unwrap();
        let scratch = ScratchDirectory::open(place.path().join("scratch")).unwrap();
        (place, Arc::new(scratch))
    });

    /// The position and the key of each write that is not undone.
    type Log = Vec<(u64, Vec<u8>)>;

    /// The overlay after these steps, and what it must show before each mark that is left and at the end.
    #[tokio::main(flavor = "current_thread", start_paused = true)]
    async fn run(steps: Vec<Step>) -> (WriteOverlay, Vec<(u64, Model)>, Log) {
        let runtime = quorate_net::runtime::Runtime::seeded(1);
        let mut log = Log::new();
        let (mut overlay, mut model, mut marks) = (WriteOverlay::default(), Model::new(), Vec::new());
        for (at, step) in steps.into_iter().enumerate() {
            match step {
                Step::Write(key, value) => {
                    log.push((overlay.mark(), key.clone()));
                    let base = model.get(&key).map_or(at as u64, |(_, base)| *base);
                    overlay.write(
                        &key,
                        value.as_ref().map(std::slice::from_ref),
                        BaseVersion::NotAfter(TxnId(at as u64)),
                    );
                    model.insert(key, (value, base));
                }
                Step::Scan => {
                    let keys = overlay.iter(&Span::all(), false).map(|write| write.unwrap().0.to_vec());
                    assert_eq!(Vec::from_iter(keys), Vec::from_iter(model.keys().cloned()));
                }
                Step::Mark => marks.push((overlay.mark(), model.clone())),
                Step::Undo(_) if marks.is_empty() => {}
                Step::Undo(which) => {
                    marks.truncate(which % marks.len() + 1);
                    let (mark, then) = marks[marks.len() - 1].clone();
                    overlay.undo(mark);
                    log.retain(|(position, _)| *position < mark);
                    model = then;
                }
                Step::Spill(to_disk) => {
                    overlay.sort_journal_keeping_buffers();
                    overlay.spilled.merge(&runtime).await.unwrap();
                    overlay.spilled.finish_flush().await.unwrap();
                    if to_disk {
                        overlay
                            .spilled
                            .begin_flush(&runtime, &SCRATCH.1, tokio::sync::Semaphore::new(1).into(), 64)
                            .await
                            .unwrap();
                    }
                }
                Step::Batch(writes) => {
                    let mut batch = WriteBatch::default();
                    for (key, value) in writes {
                        log.push((overlay.mark() + batch.count() as u64, key.clone()));
                        batch.push(&key, value.as_ref().map(std::slice::from_ref));
                        model.entry(key).or_insert((value, at as u64)).0 = value;
                    }
                    overlay.write_all(&batch, BaseVersion::NotAfter(TxnId(at as u64)));
                }
            }
        }
        marks.push((AFTER_ALL_WRITES, model));
        (overlay, marks, log)
    }

    proptest! {
        #[test]
        fn shows_and_undoes_like_a_map(
            steps in proptest::collection::vec(step(), 0..120),
            stored in proptest::collection::btree_map(small_key(), 0u8..9, 0..8),
            start in small_key(),
            end in small_key(),
            reverse: bool,
            limit in 1usize..4,
            which: usize,
        ) {
            let (overlay, mut marks, log) = run(steps);
            let (before, model) = marks.swap_remove(which % marks.len());
            let span = Span::new(start, end);
            prop_assert_eq!(overlay.is_empty(), log.is_empty());
            prop_assert_eq!(overlay.write_counts() == [0, 0], log.is_empty());
            for key in log.iter().map(|(_, key)| key).chain(stored.keys()) {
                let written = model.get(key).map(|(value, _)| value.map(|value| Bytes::from(vec![value])));
                let mut positions = log.iter().filter(|(_, other)| other == key).map(|(position, _)| *position);
                prop_assert_eq!(overlay.has(key), positions.clone().next().is_some());
                prop_assert_eq!(overlay.get_before(key, before).unwrap(), written);
                prop_assert_eq!(overlay.first_write(key, before).unwrap(), positions.find(|at| *at >= before));
            }
            let mut written: Vec<_> = model
                .iter()
                .filter(|(key, _)| span.contains(key))
                .map(|(key, (value, base))| {
                    let value = value.map(|value| Bytes::from(vec![value]));
                    (Bytes::from(key.clone()), BufferedWrite { value, base: BaseVersion::NotAfter(TxnId(*base)) })
                })
                .collect();
            let mut pairs: Vec<_> = stored
                .iter()
                .filter(|(key, _)| span.contains(key))
                .map(|(key, value)| (Blob::from(key.clone()), Blob::from(vec![*value])))
                .collect();
            let mut seen = stored;
            for (key, (value, _)) in &model {
                match value {
                    Some(value) => drop(seen.insert(key.clone(), *value)),
                    None => drop(seen.remove(key)),
                }
            }
            let mut seen: Vec<_> = seen
                .iter()
                .filter(|(key, _)| span.contains(key))
                .map(|(key, value)| (Bytes::from(key.clone()), Bytes::from(vec![*value])))
                .collect();
            if reverse {
                written.reverse();
                pairs.reverse();
                seen.reverse();
            }
            prop_assert_eq!(overlay.iter_before(&span, reverse, before).collect::<Result<Vec<_>>>().unwrap(), written);
            let (first, covered) = overlay.merge(span.clone(), reverse, limit, pairs.clone(), before).unwrap();
            prop_assert!(first.len() >= limit || covered == span);
            prop_assert!(first.len() <= limit + pairs.len());
            prop_assert_eq!(first, Vec::from_iter(seen.iter().filter(|(key, _)| covered.contains(key)).cloned()));
            prop_assert_eq!(overlay.merge(span.clone(), reverse, usize::MAX, pairs, before).unwrap(), (seen, span));
        }
    }

    #[test]
    fn own_writes_come_in_pages() {
        let mut overlay = WriteOverlay::default();
        let key = |number: u8| vec![number];
        for number in [1, 3, 5, 7] {
            overlay.write(&key(number), Some(&vec![number; MAX_PAGE_OWN_WRITE_BYTES / 2]), BaseVersion::Any);
        }
        let stored = |numbers: [u8; 4]| numbers.map(|number| (Blob::from(key(number)), Blob::from(vec![]))).to_vec();
        let keys = |(pairs, covered): (Vec<(Bytes, Bytes)>, Span)| -> (Vec<u8>, Span) {
            (pairs.iter().map(|(key, _)| key[0]).collect(), covered)
        };
        let page =
            overlay.merge(Span::new([1], [9]), false, usize::MAX, stored([2, 3, 4, 8]), AFTER_ALL_WRITES).unwrap();
        assert_eq!(keys(page), (vec![1, 2, 3], Span::new([1], [3, 0])));
        let page =
            overlay.merge(Span::new([1], [9]), true, usize::MAX, stored([8, 4, 3, 2]), AFTER_ALL_WRITES).unwrap();
        assert_eq!(keys(page), (vec![8, 7, 5], Span::new([5], [9])));
    }
}
