//! The newest writes of a transaction, in the order of their arrival, in one buffer.
//!
//! ```text
//!   writes   0: b=1   1: a=2   2: b=3         each with its slot, and the write that it replaced
//!   slots    0: b → write 2    1: a → write 1   one for each key, found by hash
//!   order    1, 0                             the slots by key, brought up to date when a scan asks
//! ```
//! A write appends and a lookup hashes, so neither allocates nor compares keys in order. Most transactions never scan what they
//! have written, and sort once, at their commit.
//!
//! Invariant: slots are numbered by their first writes, so an undo removes the last ones, and the order holds the first ones.

use super::batch::WriteBatch;
use super::overlay::WriteRef;
use crate::api::BaseVersion;
use ahash::AHasher;
use hashbrown::HashTable;
use hashbrown::hash_table::Entry;
use parking_lot::Mutex;
use quorate_storage::Span;
use std::hash::Hasher;
use std::ops::Range;
use std::sync::Arc;

/// Bytes for the writes of a small transaction, so that its buffer need not grow.
const INITIAL_BUFFER_BYTES: usize = 512;

/// Writes that can be found by key and undone.
#[derive(Debug, Default)]
pub(in crate::transaction) struct WriteJournal {
    writes: WriteBatch,
    /// One for each write.
    links: Vec<JournalWriteLink>,
    slots: Vec<JournalKeySlot>,
    by_key: HashTable<u32>,
    /// The slots in key order. Locked while it is updated.
    order: Mutex<Option<Arc<Vec<u32>>>>,
}

#[derive(Clone, Copy, Debug)]
struct JournalWriteLink {
    slot: u32,
    /// The write of the same key before this one.
    replaced: Option<u32>,
}

#[derive(Clone, Copy, Debug)]
struct JournalKeySlot {
    hash: u64,
    newest: u32,
    /// The base of the key's first write.
    base: BaseVersion,
}

fn hash(key: &[u8]) -> u64 {
    let mut hasher = AHasher::default();
    hasher.write(key);
    hasher.finish()
}

impl WriteJournal {
    pub fn is_empty(&self) -> bool {
        self.links.is_empty()
    }

    /// The number of writes.
    pub fn len(&self) -> usize {
        self.links.len()
    }

    /// All writes, in the order of their arrival.
    pub fn writes(&self) -> &WriteBatch {
        &self.writes
    }

    /// The base of the write at an index.
    pub fn base(&self, place: usize) -> BaseVersion {
        self.slots[self.links[place].slot as usize].base
    }

    /// The newest write of `key` among the first `count`.
    pub fn get(&self, key: &[u8], count: u64) -> Option<WriteRef<'_>> {
        self.newest(self.slot(key)?, count)
    }

    /// The index of the first write of `key` that is not among the first `count`.
    pub fn first_after(&self, key: &[u8], count: u64) -> Option<u64> {
        let newest = self.slots[self.slot(key)? as usize].newest;
        let places = std::iter::successors(Some(newest), |place| self.links[*place as usize].replaced);
        places.map(u64::from).take_while(|place| *place >= count).last()
    }

    /// Like [`WriteJournal::first_after`], among the deletions, or among the other writes.
    pub fn first_of_kind_after(&self, key: &[u8], count: u64, is_deletion: bool) -> Option<u64> {
        let newest = self.slots[self.slot(key)? as usize].newest;
        let places = std::iter::successors(Some(newest), |place| self.links[*place as usize].replaced);
        let later = places.map(u64::from).take_while(|place| *place >= count);
        later.filter(|place| self.writes.get(*place as usize).1.is_none() == is_deletion).last()
    }

    fn slot(&self, key: &[u8]) -> Option<u32> {
        if self.is_empty() {
            return None;
        }
        self.by_key.find(hash(key), |slot| self.key(*slot) == key).copied()
    }

    /// Adds a write; the base of an earlier write of the same key stays.
    pub fn write(&mut self, key: &[u8], value: Option<&[u8]>, base: BaseVersion) {
        let WriteJournal { writes, links, slots, by_key, .. } = self;
        if links.is_empty() {
            writes.reserve(INITIAL_BUFFER_BYTES);
        }
        let (hash, place) = (hash(key), links.len() as u32);
        let is_key = |slot: &u32| writes.get(slots[*slot as usize].newest as usize).0 == key;
        links.push(match by_key.entry(hash, is_key, |slot| slots[*slot as usize].hash) {
            Entry::Occupied(known) => {
                let slot = *known.get();
                JournalWriteLink { slot, replaced: Some(std::mem::replace(&mut slots[slot as usize].newest, place)) }
            }
            Entry::Vacant(free) => {
                let slot = slots.len() as u32;
                free.insert(slot);
                slots.push(JournalKeySlot { hash, newest: place, base });
                JournalWriteLink { slot, replaced: None }
            }
        });
        writes.push(key, value);
    }

    /// Replaces the base of `key`; false if that is not written.
    pub fn set_base(&mut self, key: &[u8], base: BaseVersion) -> bool {
        let Some(slot) = self.slot(key) else { return false };
        self.slots[slot as usize].base = base;
        true
    }

    /// Undoes all but the first `kept` writes.
    pub fn truncate(&mut self, kept: usize) {
        for JournalWriteLink { slot, replaced } in self.links.drain(kept.min(self.links.len())..).rev() {
            if let Some(replaced) = replaced {
                self.slots[slot as usize].newest = replaced;
            } else if let Some(JournalKeySlot { hash, .. }) = self.slots.pop()
                && let Ok(entry) = self.by_key.find_entry(hash, |other| *other == slot)
            {
                entry.remove();
            }
        }
        self.writes.truncate(kept);
        let slots = self.slots.len();
        if let Some(order) = self.order.get_mut().as_mut().filter(|order| order.len() > slots) {
            Arc::make_mut(order).retain(|slot| (*slot as usize) < slots);
        }
    }

    /// Forgets all writes, and keeps the buffers for the next ones.
    pub fn clear(&mut self) {
        self.writes.truncate(0);
        self.links.clear();
        self.slots.clear();
        self.by_key.clear();
        *self.order.get_mut() = None;
    }

    /// The newest writes of the keys in `span` among the first `count`, ascending.
    pub fn range(&self, span: &Span, count: u64) -> JournalIter<'_> {
        let order = (count > 0 && !self.is_empty()).then(|| self.sorted_slots());
        let slots = order.as_deref().map_or(&[][..], Vec::as_slice);
        let [start, end] = [&span.start, &span.end].map(|key| self.place_in(slots, key));
        JournalIter { journal: self, order, places: start..end, count }
    }

    /// Sorts the slots that are new since the last call, and merges them in from the back.
    fn sorted_slots(&self) -> Arc<Vec<u32>> {
        let mut order = self.order.lock();
        let order = order.get_or_insert_default();
        let mut older = order.len();
        if older < self.slots.len() {
            let order = Arc::make_mut(order);
            let places = self.writes.sort_indexes_by_key(self.slots[older..].iter().map(|slot| slot.newest as usize));
            order.extend(places.map(|place| self.links[place].slot));
            let new = if older == 0 { Vec::new() } else { order[older..].to_vec() };
            for (smaller, slot) in new.into_iter().enumerate().rev() {
                let at = self.place_in(&order[..older], self.key(slot));
                order.copy_within(at..older, at + smaller + 1);
                (order[at + smaller], older) = (slot, at);
            }
        }
        Arc::clone(order)
    }

    /// The number of the sorted `slots` whose key is below `key`.
    fn place_in(&self, slots: &[u32], key: &[u8]) -> usize {
        slots.partition_point(|slot| self.key(*slot) < key)
    }

    fn key(&self, slot: u32) -> &[u8] {
        self.writes.get(self.slots[slot as usize].newest as usize).0
    }

    fn newest(&self, slot: u32, count: u64) -> Option<WriteRef<'_>> {
        let JournalKeySlot { mut newest, base, .. } = self.slots[slot as usize];
        while newest as u64 >= count {
            newest = self.links[newest as usize].replaced?;
        }
        let (key, value) = self.writes.get(newest as usize);
        Some(WriteRef { key, value, base })
    }
}

/// See [`WriteJournal::range`].
pub(in crate::transaction) struct JournalIter<'a> {
    journal: &'a WriteJournal,
    order: Option<Arc<Vec<u32>>>,
    places: Range<usize>,
    count: u64,
}

impl<'a> JournalIter<'a> {
    fn at(&self, place: usize) -> Option<WriteRef<'a>> {
        self.journal.newest(self.order.as_ref()?[place], self.count)
    }

    /// Limits the iteration to this many keys at one end, counting also keys whose writes it does not show.
    pub fn limit_keys(mut self, keys: usize, reverse: bool) -> JournalIter<'a> {
        let (Range { start, end }, keys) = (self.places.clone(), keys.min(self.places.len()));
        self.places = if reverse { end - keys..end } else { start..start + keys };
        self
    }
}

impl<'a> Iterator for JournalIter<'a> {
    type Item = WriteRef<'a>;

    fn next(&mut self) -> Option<WriteRef<'a>> {
        loop {
            let place = self.places.next()?;
            if let Some(write) = self.at(place) {
                return Some(write);
            }
        }
    }
}

impl DoubleEndedIterator for JournalIter<'_> {
    fn next_back(&mut self) -> Option<Self::Item> {
        loop {
            let place = self.places.next_back()?;
            if let Some(write) = self.at(place) {
                return Some(write);
            }
        }
    }
}
