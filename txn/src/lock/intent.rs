//! Intents: keys of attempts that are being prepared in chunks, are prepared, or are being resolved.
//!
//! The engine holds them too (they are replicated); this index of all of them lets requests find what blocks them
//! without reading the engine. A new leader fills it before it serves.
//!
//! ```text
//!   by key     k -> holder     holders of few keys: one lookup, however many there are
//!   large      holder -> keys  holders of many: a lookup each, and nothing is done key by key when one of them changes
//! ```
//! Undecided intents block readers and writers. A decided intent blocks only writers, until its key is resolved;
//! readers apply the decision themselves ([`crate::mvcc::UnresolvedAttempts`]). A holder that is committed *early* blocks
//! neither, because the entry that resolves all its keys is queued ahead of any writer's. Such holders are many and
//! short-lived, so they are passed only to readers of their keys.

use super::LockOwner;
use super::{KeyRange, KeySet, OwnAttempts, Reservation};
use crate::api::{RecordKey, RegisterState};
use crate::commit::RegisterMutableState;
use crate::mvcc::UnresolvedAttempts;
use crate::record::RecordHeader;
use crate::{Attempt, TxnAge, TxnId};
use quorate_storage::Span;
use quorate_storage::mutation::planted;
use quorate_storage::store::SiblingTag;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// A holder of more keys than this counts as large.
const MAX_SMALL_HOLDER_KEYS: usize = 4096;

/// An attempt that holds intents.
#[derive(Clone, Debug)]
pub struct IntentHolder {
    /// The key of the attempt's record.
    pub record: RecordKey,
    /// The transaction's age.
    pub start: TxnAge,
    /// The applied state of its register, or the outcome that is about to be written there.
    pub state: RegisterState,
    /// Lower bound of its commit ID.
    pub min_commit_id: TxnId,
    /// The only ID at which it can commit, if that is known. From then on it waits for no attempt without one.
    pub commit_id: Option<TxnId>,
    /// Whether it is detached, and so may stay prepared indefinitely.
    pub detached: bool,
    /// The attempt is committed, though its register does not say so yet; see [`IntentTable::commit_early`].
    pub is_early: bool,
    /// The group of votes that its vote was written with.
    pub siblings: Option<SiblingTag>,
    /// Its keys in this range.
    pub keys: KeySet,
    /// The ID of the rows under its reserved keys, once there may be any.
    pub fill_id: Option<TxnId>,
    /// Set if its volatile locks are stored, and last until it is decided: a span that covers them.
    pub locked: Option<Span>,
}

impl IntentHolder {
    /// The holder of `keys` whose register is as in `header`.
    pub fn new(record: RecordKey, header: &RecordHeader, keys: KeySet) -> IntentHolder {
        let RegisterMutableState { state, min_commit_id, .. } = header.core;
        let (detached, is_early, siblings, fill_id) = Default::default();
        let (start, commit_id) = (header.start, header.core.only_commit_id(detached));
        IntentHolder {
            record,
            start,
            state,
            min_commit_id,
            commit_id,
            detached,
            is_early,
            siblings,
            keys,
            fill_id,
            locked: None,
        }
    }

    /// The attempt, with the age of its transaction.
    pub fn owner(&self) -> LockOwner {
        LockOwner { attempt: self.record.attempt, start: self.start }
    }

    /// The ID of rows that have to be undone.
    pub fn aborted_id(&self) -> Option<TxnId> {
        self.fill_id.filter(|_| self.state == RegisterState::Aborted)
    }

    /// Reads below it need not wait.
    pub fn visible_from(&self) -> TxnId {
        self.commit_id.unwrap_or(self.min_commit_id)
    }

    /// Whether a read at `at` must wait for it.
    fn blocks(&self, at: TxnId) -> bool {
        !self.state.is_decided() && self.visible_from() <= at && !planted("intents-unseen")
    }
}

/// Names a [`IntentHolder`] in one [`IntentTable`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct HolderId(u64);

/// All intents of a range.
#[derive(Debug, Default)]
pub struct IntentTable {
    /// The holder of each key, except for large holders.
    by_key: BTreeMap<Vec<u8>, HolderId>,
    large: Vec<HolderId>,
    by_record: BTreeMap<RecordKey, HolderId>,
    holders: BTreeMap<HolderId, IntentHolder>,
    next: u64,
    /// Keys of decided holders that a writer waits for.
    wanted: BTreeMap<HolderId, BTreeSet<Vec<u8>>>,
    /// The committed holders, for readers.
    unresolved: Option<Arc<UnresolvedAttempts>>,
}

impl IntentTable {
    /// Whether there are none.
    pub fn is_empty(&self) -> bool {
        self.holders.is_empty()
    }

    /// The holder of `key`.
    fn holder_of(&self, key: &[u8]) -> Option<(HolderId, &IntentHolder)> {
        let known = |id: &HolderId| Some((*id, self.holders.get(id)?));
        let few = self.by_key.get(key).and_then(known);
        few.or_else(|| self.large.iter().filter_map(known).find(|(_, holder)| holder.keys.contains(key)))
    }

    /// Whether `key` has an intent.
    pub fn is_held(&self, key: &[u8]) -> bool {
        self.holder_of(key).is_some()
    }

    /// Whether the holder of `key` is detached, and so may stay prepared indefinitely.
    pub fn is_held_by_detached(&self, key: &[u8]) -> bool {
        self.holder_of(key).is_some_and(|(_, holder)| holder.detached && holder.commit_id.is_none())
    }

    /// The holder of `key`, if it is none of `own`.
    pub fn foreign_holder(&self, key: &[u8], own: OwnAttempts) -> Option<&IntentHolder> {
        let (_, holder) = self.holder_of(key)?;
        (!own.contains(&holder.record.attempt)).then_some(holder)
    }

    /// Whether one of `own` holds `key`.
    pub fn is_held_by_own(&self, key: &[u8], own: OwnAttempts) -> bool {
        self.holder_of(key).is_some_and(|(_, holder)| own.contains(&holder.record.attempt))
    }

    /// Whether one of `own` holds any key in `span`.
    pub fn has_own_in_span(&self, span: &Span, own: OwnAttempts) -> bool {
        let mine = self.holders.values().filter(|holder| own.contains(&holder.record.attempt));
        mine.into_iter().any(|holder| holder.keys.within(span).next().is_some())
    }

    /// Whether a read of `key` at `at` by `attempt` must wait.
    pub fn blocks_key(&self, key: &[u8], at: TxnId, attempt: Attempt) -> bool {
        !self.is_empty() && self.foreign_holder(key, [attempt; 2]).is_some_and(|holder| holder.blocks(at))
    }

    /// The keys of `span` that block a read at `at`, with their holders. Ignores the `own` attempts.
    pub fn blocks_span(
        &self,
        span: &Span,
        at: TxnId,
        own: OwnAttempts,
    ) -> impl Iterator<Item = (&[u8], &IntentHolder)> {
        let blocks = move |holder: &IntentHolder| !own.contains(&holder.record.attempt) && holder.blocks(at);
        let few = self.by_key.range::<[u8], _>(super::bounds(span));
        let few = few.filter_map(|(key, id)| Some((key.as_slice(), self.holders.get(id)?)));
        let large = self.large.iter().filter_map(|id| self.holders.get(id)).filter(move |holder| blocks(holder));
        let large = large.flat_map(move |holder| holder.keys.within(span).map(move |key| (key, holder)));
        few.filter(move |(_, holder)| blocks(holder)).chain(large)
    }

    /// Adds a holder, or keys and a newer state to one that is known.
    pub fn add_holder(&mut self, mut holder: IntentHolder) {
        let next = HolderId(self.next);
        let id = *self.by_record.entry(holder.record.clone()).or_insert(next);
        if id == next {
            self.next += 1;
        }
        let known = self.holders.remove(&id).map(|known| known.keys).unwrap_or_default();
        let mut news = std::mem::replace(&mut holder.keys, known);
        if holder.keys.has_spans() {
            news.remove_covered(&holder.keys);
        }
        if !self.large.contains(&id)
            && (holder.keys.len() + news.len() > MAX_SMALL_HOLDER_KEYS || !news.blocks().is_empty())
        {
            remove_from_index(&mut self.by_key, id, holder.keys.iter());
            self.large.push(id);
        }
        // A key may still be listed for an early holder, whose entry was applied before this one.
        if self.large.contains(&id) {
            self.by_key.retain(|key, _| !news.contains(key));
        } else {
            self.by_key.extend(news.iter().map(|key| (key.to_vec(), id)));
        }
        holder.keys.add(news);
        let decided = holder.state.is_decided();
        self.holders.insert(id, holder);
        if decided {
            self.publish_unresolved();
        }
    }

    /// The holder with this record.
    pub fn get(&self, record: &RecordKey) -> Option<&IntentHolder> {
        self.holders.get(self.by_record.get(record)?)
    }

    /// Notes the new state of an undecided register. An outcome that is known stays, whatever a terminator's ballot does to the register.
    pub fn update(&mut self, record: &RecordKey, core: &RegisterMutableState) {
        let holder = self.by_record.get(record).and_then(|id| self.holders.get_mut(id));
        if let Some(holder) = holder.filter(|holder| !holder.is_early) {
            (holder.state, holder.commit_id) = (core.state, core.only_commit_id(holder.detached));
        }
    }

    /// Notes the new span of a holder's stored locks.
    pub fn set_stored_lock_span(&mut self, record: &RecordKey, span: Span) {
        if let Some(holder) = self.by_record.get(record).and_then(|id| self.holders.get_mut(id)) {
            holder.locked = Some(span);
        }
    }

    /// Notes the outcome that the register now holds.
    pub fn decide(&mut self, record: &RecordKey, state: RegisterState, commit_id: Option<TxnId>) {
        if let Some(holder) = self.by_record.get(record).and_then(|id| self.holders.get_mut(id)) {
            (holder.state, holder.commit_id, holder.is_early) = (state, commit_id, false);
            self.publish_unresolved();
        }
    }

    /// Notes that a holder of few keys is committed, and that the entry which resolves all of them is queued for the log.
    pub fn commit_early(&mut self, record: &RecordKey, commit_id: TxnId) -> Option<&IntentHolder> {
        let holder = self.holders.get_mut(self.by_record.get(record)?)?;
        (holder.state, holder.commit_id, holder.is_early) = (RegisterState::Committed, Some(commit_id), true);
        Some(holder)
    }

    /// Notes the ID of the rows that a holder writes in place; `false` if it is not prepared for that.
    pub fn begin_in_place_writes(&mut self, record: &RecordKey, id: TxnId) -> bool {
        let holder = self.by_record.get(record).and_then(|id| self.holders.get_mut(id));
        let prepared = holder.filter(|holder| holder.state == RegisterState::Prepared && holder.min_commit_id <= id);
        prepared.is_some_and(|holder| !holder.keys.blocks().is_empty() && *holder.fill_id.get_or_insert(id) == id)
    }

    /// The next blocks of a decided holder to release, at most `most`, starting with the first that a writer waits for.
    pub fn next_blocks_to_release(&self, record: &RecordKey, most: usize) -> Vec<Reservation> {
        let Some(blocks) = self.get(record).map(|holder| holder.keys.blocks()) else { return Vec::new() };
        let wanted = self.by_record.get(record).and_then(|id| self.wanted.get(id)?.first());
        let from = wanted.filter(|key| blocks.block_covering(key).is_some()).cloned().unwrap_or_default();
        blocks.overlapping(&Span { start: from, ..Span::all() }).iter().take(most).cloned().collect()
    }

    /// Releases some blocks of a decided holder, which keeps its other keys.
    pub fn release(&mut self, record: &RecordKey, blocks: &[Reservation]) {
        if let Some(holder) = self.by_record.get(record).and_then(|id| self.holders.get_mut(id)) {
            blocks.iter().for_each(|block| holder.keys.release(block));
        }
        self.free_resolved_keys(record, &[]);
    }

    /// Whether any attempt but `own` holds a key in `span`.
    pub fn has_foreign_in_span(&self, span: &Span, own: OwnAttempts) -> bool {
        self.holders().any(|holder| !own.contains(&holder.record.attempt) && holder.keys.within(span).next().is_some())
    }

    /// Forgets a resolved holder; its keys are free.
    pub fn remove(&mut self, record: &RecordKey) -> Option<IntentHolder> {
        let id = self.by_record.remove(record)?;
        let holder = self.holders.remove(&id)?;
        if self.large.contains(&id) {
            self.large.retain(|large| *large != id);
        } else {
            remove_from_index(&mut self.by_key, id, holder.keys.iter());
        }
        self.wanted.remove(&id);
        if holder.state.is_decided() && !holder.is_early {
            self.publish_unresolved();
        }
        Some(holder)
    }

    /// Frees some resolved keys of a decided holder, which keeps the others.
    pub fn free_resolved_keys(&mut self, record: &RecordKey, keys: &[Vec<u8>]) {
        let Some(id) = self.by_record.get(record) else { return };
        let Some(holder) = self.holders.get_mut(id) else { return };
        holder.keys.remove(keys);
        if !self.large.contains(id) {
            remove_from_index(&mut self.by_key, *id, keys.iter().map(Vec::as_slice));
        }
        if let Some(wanted) = self.wanted.get_mut(id) {
            wanted.retain(|key| holder.keys.contains(key));
        }
        self.publish_unresolved();
    }

    /// Marks keys of decided holders that a writer waits for, so that they are resolved first.
    pub fn mark_awaited(&mut self, keys: &[Vec<u8>]) {
        for key in keys {
            if let Some((id, _)) = self.holder_of(key) {
                self.wanted.entry(id).or_default().insert(key.clone());
            }
        }
    }

    /// Up to `most` keys of a holder to resolve next: only the awaited ones if there are any, so that they finish quickly,
    /// else the first ones. Also returns whether these are all its remaining keys.
    pub fn next(&self, record: &RecordKey, most: usize) -> (Vec<Vec<u8>>, bool) {
        let id = self.by_record.get(record);
        let Some((id, holder)) = id.and_then(|id| Some((id, self.holders.get(id)?))) else { return (Vec::new(), true) };
        let next: Vec<Vec<u8>> = match self.wanted.get(id).filter(|wanted| !wanted.is_empty()) {
            Some(wanted) => wanted.iter().take(most).cloned().collect(),
            None => holder.keys.individual_keys().take(most).map(<[u8]>::to_vec).collect(),
        };
        let all = next.len() == holder.keys.len() && holder.keys.blocks().is_empty();
        (next, all)
    }

    /// The committed, unresolved intents that a reader of these keys must treat as versions.
    pub fn unresolved_for_read<'a>(&self, read: impl Iterator<Item = KeyRange<'a>>) -> Option<Arc<UnresolvedAttempts>> {
        if self.by_key.is_empty() || planted("early-commit-unseen") {
            return self.unresolved.clone();
        }
        let early = read.flat_map(|keys| self.by_key.range::<[u8], _>(keys)).filter_map(|(key, id)| {
            let holder = self.holders.get(id).filter(|holder| holder.is_early)?;
            Some((holder.record.attempt, holder.commit_id?, Span::point(key)))
        });
        let mut early = early.peekable();
        if early.peek().is_none() { self.unresolved.clone() } else { self.decided_with_early(early) }
    }

    fn publish_unresolved(&mut self) {
        self.unresolved = self.decided_with_early(std::iter::empty());
    }

    /// The holders whose registers are decided, and these early ones.
    fn decided_with_early(
        &self,
        early: impl Iterator<Item = (Attempt, TxnId, Span)>,
    ) -> Option<Arc<UnresolvedAttempts>> {
        let committed = self.holders().filter(|holder| holder.state == RegisterState::Committed && !holder.is_early);
        let spans = committed
            .filter_map(|holder| Some((holder.record.attempt, holder.commit_id?, holder.keys.span_of_intents()?)));
        let aborted = self.holders().filter_map(IntentHolder::aborted_id).collect();
        UnresolvedAttempts::with_aborted(UnresolvedAttempts::new(spans.chain(early)), aborted).map(Arc::new)
    }

    /// All holders.
    pub fn holders(&self) -> impl Iterator<Item = &IntentHolder> {
        self.holders.values()
    }
}

/// Takes keys out of the index, except those that a later holder has taken over.
fn remove_from_index<'a>(by_key: &mut BTreeMap<Vec<u8>, HolderId>, id: HolderId, keys: impl Iterator<Item = &'a [u8]>) {
    for key in keys {
        if let Some((key, later)) = by_key.remove_entry(key).filter(|(_, listed)| *listed != id) {
            by_key.insert(key, later);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn holder(counter: u64, state: RegisterState, keys: impl Iterator<Item = u32>) -> IntentHolder {
        let attempt = Attempt { gateway: 1, incarnation: 1, counter, birth: TxnId(1) };
        IntentHolder {
            locked: None,
            record: RecordKey { part_key: vec![0], attempt },
            start: TxnAge::default(),
            state,
            min_commit_id: TxnId(10),
            commit_id: None,
            detached: false,
            is_early: false,
            siblings: None,
            fill_id: None,
            keys: keys.map(|key| key.to_be_bytes().to_vec()).collect::<Vec<_>>().into(),
        }
    }

    #[test]
    fn a_large_holder_is_found_like_any_other_until_its_keys_are_free() {
        let many = MAX_SMALL_HOLDER_KEYS as u32 * 2;
        let (mut intents, own) = (IntentTable::default(), [Attempt::default(); 2]);
        intents.add_holder(holder(1, RegisterState::Pending, (0..many).step_by(2)));
        intents.add_holder(holder(2, RegisterState::Prepared, [1, 5].into_iter()));
        intents.add_holder(holder(1, RegisterState::Pending, (many..many * 2).step_by(2)));
        let record = holder(1, RegisterState::Pending, 0..0).record;
        let key = |key: u32| key.to_be_bytes().to_vec();
        let who = |intents: &IntentTable, at: u32| Some(intents.foreign_holder(&key(at), own)?.record.attempt.counter);
        assert_eq!(
            [0, 1, 2, 3, 5, many + 2].map(|at| who(&intents, at)),
            [1, 2, 1, 0, 2, 1].map(|who| Some(who).filter(|who| *who > 0))
        );
        let blocks =
            |intents: &IntentTable, at| intents.blocks_span(&Span::new(key(1), key(7)), TxnId(at), own).count();
        assert_eq!((blocks(&intents, 9), blocks(&intents, 10)), (0, 5));
        assert!(intents.unresolved_for_read(std::iter::empty()).is_none());

        intents.decide(&record, RegisterState::Committed, Some(TxnId(20)));
        assert_eq!(blocks(&intents, 30), 2, "readers apply the decision themselves");
        assert!(
            intents.unresolved_for_read(std::iter::empty()).is_some() && who(&intents, 2) == Some(1),
            "writers do not"
        );
        intents.mark_awaited(&[key(8), key(9)]);
        assert_eq!(intents.next(&record, 3), (vec![key(8)], false));
        intents.free_resolved_keys(&record, &[key(8)]);
        assert_eq!(intents.next(&record, 2), (vec![key(0), key(2)], false));
        intents.free_resolved_keys(&record, &[key(0)]);
        assert_eq!((who(&intents, 8), who(&intents, 0), who(&intents, 2)), (None, None, Some(1)));
        let (rest, all) = intents.next(&record, usize::MAX);
        assert_eq!((rest.len(), all), (2 * MAX_SMALL_HOLDER_KEYS - 2, true));
        assert!(intents.remove(&record).is_some() && intents.unresolved_for_read(std::iter::empty()).is_none());
        assert_eq!(who(&intents, 5), Some(2));
    }

    #[test]
    fn an_early_holder_is_told_to_its_readers_and_leaves_its_keys_to_the_next_holder() {
        let key = |key: u32| key.to_be_bytes();
        for next_keys in [2, 2 * MAX_SMALL_HOLDER_KEYS as u32] {
            let (mut intents, early) = (IntentTable::default(), holder(1, RegisterState::Prepared, [1, 9].into_iter()));
            let record = early.record.clone();
            intents.add_holder(early);
            intents.commit_early(&record, TxnId(20));
            intents.update(
                &record,
                &RegisterMutableState {
                    state: RegisterState::PreCommit,
                    commit_id: TxnId(20),
                    ..RegisterMutableState::default()
                },
            );
            let told = |at| intents.unresolved_for_read([crate::lock::point(&key(at))].into_iter()).is_some();
            assert!(told(1) && !told(5) && !intents.blocks_key(&key(1), TxnId(30), Attempt::default()));
            intents.add_holder(holder(2, RegisterState::Prepared, 0..next_keys));
            assert!(intents.blocks_key(&key(1), TxnId(30), Attempt::default()));
            intents.remove(&record);
            assert!(intents.blocks_key(&key(1), TxnId(30), Attempt::default()));
        }
    }
}
