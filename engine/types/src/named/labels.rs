//! The labels of an enum. A value is the rank of its label: bytes that sort as the labels do.
//!
//! ```text
//!  'sad' = 00 01 80    'ok' = 00 02 80    ADD VALUE 'meh' BEFORE 'ok' = 00 01 c0
//! ```
//! Invariant: a rank never changes, so adding and renaming labels rewrites no row.
//! Invariant: no rank ends in 00, so there is another between any two.

use crate::Value;
use crate::oid::Oid;
use bincode::{Decode, Encode};
use std::sync::Arc;

/// One label of an enum.
#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Encode, Decode)]
pub struct EnumLabel {
    rank: Arc<[u8]>,
    /// The OID in `pg_enum`.
    pub oid: Oid,
    /// The label as it is read and written.
    pub text: String,
    /// The bits of `pg_enum.enumsortorder`.
    order: u32,
}

impl EnumLabel {
    /// The value that the label stands for.
    pub fn value(&self) -> Value {
        Value::Bytea(self.rank.clone())
    }

    /// `pg_enum.enumsortorder`
    pub fn sort_order(&self) -> f32 {
        f32::from_bits(self.order)
    }
}

/// The labels of an enum, in their order.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, PartialOrd, Ord, Encode, Decode)]
pub struct EnumLabels(Vec<EnumLabel>);

impl EnumLabels {
    /// Maximum labels of one enum.
    pub const MOST: usize = 10_000;

    /// All labels, in their order.
    pub fn all(&self) -> &[EnumLabel] {
        &self.0
    }

    /// The label with this text.
    pub fn find(&self, text: &str) -> Option<&EnumLabel> {
        self.0.iter().find(|label| label.text == text)
    }

    /// The index of a value in [`EnumLabels::all`].
    pub fn position(&self, value: &Value) -> Option<usize> {
        let Value::Bytea(rank) = value else { return None };
        self.0.binary_search_by(|label| label.rank.cmp(rank)).ok()
    }

    pub(super) fn text_of(&self, value: &Value) -> &str {
        self.position(value).map_or("", |at| &self.0[at].text)
    }

    /// Inserts a label at index `at`.
    pub fn insert(&mut self, at: usize, oid: Oid, text: String) {
        let (before, after) = (at.checked_sub(1).and_then(|at| self.0.get(at)), self.0.get(at));
        let lower = before.map_or(&[][..], |label| &label.rank);
        let rank = after.map_or_else(|| next_rank(lower), |after| rank_between(lower, &after.rank));
        let order = match (before.map(EnumLabel::sort_order), after.map(EnumLabel::sort_order)) {
            (Some(before), Some(after)) => before.midpoint(after),
            (None, Some(after)) => after - 1.0,
            (before, None) => before.unwrap_or(0.0) + 1.0,
        };
        let is_taken = [before, after].into_iter().flatten().any(|label| label.order == order.to_bits());
        self.0.insert(at.min(self.0.len()), EnumLabel { rank: rank.into(), oid, text, order: order.to_bits() });
        if is_taken {
            for (at, label) in self.0.iter_mut().enumerate() {
                label.order = ((at + 1) as f32).to_bits();
            }
        }
    }

    /// The OIDs of the labels, for giving new labels theirs.
    pub fn oids_mut(&mut self) -> impl Iterator<Item = &mut Oid> {
        self.0.iter_mut().map(|label| &mut label.oid)
    }

    /// Renames the label at index `at`.
    pub fn rename(&mut self, at: usize, text: String) {
        if let Some(label) = self.0.get_mut(at) {
            label.text = text;
        }
    }
}

/// The rank of a new last label. Counting keeps ranks short; [`EnumLabels::MOST`] keeps the count from overflowing.
fn next_rank(last: &[u8]) -> Vec<u8> {
    let count = last.first_chunk().map_or(0, |count| u16::from_be_bytes(*count));
    let [high, low] = count.saturating_add(1).to_be_bytes();
    vec![high, low, 0x80]
}

/// A short rank above `lower` and below `upper`.
fn rank_between(lower: &[u8], upper: &[u8]) -> Vec<u8> {
    let mut rank = Vec::new();
    let mut is_below_upper = false;
    loop {
        let low = u16::from(lower.get(rank.len()).copied().unwrap_or(0));
        let high = upper.get(rank.len()).filter(|_| !is_below_upper).map_or(0x100, |byte| u16::from(*byte));
        if high > low + 1 {
            rank.push(low.midpoint(high) as u8);
            return rank;
        }
        is_below_upper |= high > low;
        rank.push(low as u8);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn labels_sort_by_their_place_wherever_they_are_added(places in prop::collection::vec(0usize..6, 1..200)) {
            let mut labels = EnumLabels::default();
            for (number, place) in places.into_iter().enumerate() {
                let count = labels.all().len();
                labels.insert(if place == 5 { count } else { place.min(count) }, 0, number.to_string());
            }
            prop_assert!(labels.all().is_sorted_by(|a, b| a.value() < b.value() && a.sort_order() < b.sort_order()));
            prop_assert!(labels.all().iter().all(|label| labels.text_of(&label.value()) == label.text));
        }
    }
}
