//! The rows that a slice of changes concerns, in memory: as they are stored, and as the changes so far have left them.

use super::{ApplyTarget, Row};
use crate::change::RowChange;
use crate::memory::{LIST_ROW_OVERHEAD, MemoryCharge};
use quorate_types::error::Result;
use quorate_types::{TypeContext, Value};
use std::collections::BTreeMap;

pub(super) struct ReplicatedRows<'t> {
    target: &'t ApplyTarget<'t>,
    slots: Vec<RowSlot>,
    /// The rows that exist, by their key and by its spelling. Of rows that are equal, such as those with 1.0 and with
    /// 1.00, a change takes one that is spelled as its own if there is one.
    present: BTreeMap<Row, EqualKeyGroup>,
    /// The number of changes whose own stored row has not been found.
    lacking: usize,
    memory: MemoryCharge,
}

struct RowSlot {
    stored: Option<Row>,
    now: Option<Row>,
    /// The position of its last change.
    changed_by: Option<usize>,
}

#[derive(Default)]
struct EqualKeyGroup {
    /// The number of changes that name the key, and so of the stored rows of one spelling that can be of use.
    wanted: usize,
    spellings: BTreeMap<String, SlotsOfKeyText>,
}

#[derive(Default)]
struct SlotsOfKeyText {
    wanted: usize,
    slots: Vec<usize>,
}

impl<'t> ReplicatedRows<'t> {
    pub(super) fn new(target: &'t ApplyTarget<'t>, memory: MemoryCharge) -> ReplicatedRows<'t> {
        ReplicatedRows { target, slots: Vec::new(), present: BTreeMap::new(), lacking: 0, memory }
    }

    /// Notes that a change names this key.
    pub(super) fn add_wanted_key(&mut self, key: &Row) {
        let spelling = self.exact_key_text(key);
        let group = self.present.entry(key.clone()).or_default();
        group.wanted += 1;
        group.spellings.entry(spelling).or_default().wanted += 1;
        self.lacking += 1;
    }

    /// The keys that changes name, before any is applied.
    pub(super) fn wanted_keys(&self) -> impl Iterator<Item = &Row> {
        self.present.keys()
    }

    /// Whether further stored rows are of no use, not even to show that a key has several.
    pub(super) fn is_complete(&self) -> bool {
        self.lacking == 0 && !self.target.is_key_ambiguous()
    }

    /// Keeps a stored row if a change may need it.
    pub(super) fn keep_if_wanted(&mut self, row: Row) -> Result<()> {
        let key = self.key_of(&row);
        if !self.present.contains_key(&key) {
            return Ok(());
        }
        let spelling = self.exact_key_text(&key);
        let group = self.present.entry(key).or_default();
        let spelled = group.spellings.entry(spelling).or_default();
        if spelled.slots.len() < group.wanted + usize::from(self.target.is_key_ambiguous()) {
            self.memory.charge(&row, LIST_ROW_OVERHEAD)?;
            self.lacking -= usize::from(spelled.slots.len() < spelled.wanted);
            spelled.slots.push(self.slots.len());
            self.slots.push(RowSlot { now: Some(row.clone()), stored: Some(row), changed_by: None });
        }
        Ok(())
    }

    /// The memory of the stored rows.
    pub(super) fn bytes(&self) -> usize {
        self.memory.bytes()
    }

    /// Whether a row has this key, which a change names.
    pub(super) fn has_row_with_key(&self, key: &Row) -> bool {
        self.present.get(key).is_some_and(|group| group.spellings.values().any(|spelled| !spelled.slots.is_empty()))
    }

    /// Takes a row with this key out of its slot, the one that was written last first.
    pub(super) fn take(&mut self, key: &Row) -> Option<(usize, Row)> {
        let spelling = self.exact_key_text(key);
        let spellings = &mut self.present.get_mut(key)?.spellings;
        let own = spellings.get_mut(&spelling).and_then(|spelled| spelled.slots.pop());
        let slot = own.or_else(|| spellings.values_mut().find_map(|spelled| spelled.slots.pop()))?;
        Some((slot, self.slots[slot].now.take()?))
    }

    /// Records the outcome of the change at `at` for the row of a slot, or for a new one.
    pub(super) fn put(&mut self, slot: Option<usize>, row: Option<Row>, at: usize) {
        let slot = slot.unwrap_or_else(|| {
            self.slots.push(RowSlot { stored: None, now: None, changed_by: None });
            self.slots.len() - 1
        });
        // A row under a key that no change names is not looked for again.
        if let Some(key) = row.as_ref().filter(|_| !self.present.is_empty()).map(|row| self.key_of(row))
            && self.present.contains_key(&key)
        {
            let spelling = self.exact_key_text(&key);
            self.present.entry(key).or_default().spellings.entry(spelling).or_default().slots.push(slot);
        }
        (self.slots[slot].now, self.slots[slot].changed_by) = (row, Some(at));
    }

    /// The net effect in the order of the last changes, and the positions of these.
    pub(super) fn into_changes(mut self) -> (Vec<RowChange>, Vec<usize>) {
        #[expect(clippy::disallowed_methods, reason = "a hot sort")]
        self.slots.sort_by_key(|slot| slot.changed_by);
        let change = |slot: RowSlot| match (slot.stored, slot.now, slot.changed_by?) {
            (Some(old), Some(new), at) => Some((RowChange::Update { old, new }, at)),
            (Some(old), None, at) => Some((RowChange::Delete(old), at)),
            (None, new, at) => Some((RowChange::Insert(new?), at)),
        };
        self.slots.into_iter().filter_map(change).unzip()
    }

    fn key_of(&self, row: &[Value]) -> Row {
        self.target.key_places.iter().map(|place| row[*place].clone()).collect()
    }

    fn exact_key_text(&self, key: &[Value]) -> String {
        let mut text = String::new();
        if self.target.has_twins {
            let (columns, types) = (&self.target.layout.table.columns, TypeContext::default());
            for (value, place) in key.iter().zip(&self.target.key_places) {
                value.write_text(&columns[*place].ty, &types, &mut text);
                text.push('\0');
            }
        }
        text
    }
}
