//! The entries of inverted indexes: one for each term of each key of a row.
//!
//! ```text
//!   prefix(table, index)   key position   term   primary key columns...      ─► nothing
//!   prefix(table, index)   key count   group   term   primary key columns... ─► all keys, if it excludes rows
//! ```
//! The entries of a term are in the order of the rows. Every entry names its row, so writers of different rows never
//! conflict. A row has one entry of the second form if the index has a grouping, and no key of that is NULL.

use crate::change::RowChange;
use crate::keys::{IndexLayout, inverted_key_prefix};
use crate::layout::{PairBuffer, TableLayout};
use quorate_function::inverted::extract_terms;
use quorate_function::inverted::intervals::CoveredInterval;
use quorate_planner::catalog::ExclusionOperator;
use quorate_storage::mutation::planted;
use quorate_txn::{Transaction, WriteBatch};
use quorate_types::error::Result;
use quorate_types::{Value, interrupt, row};

impl TableLayout {
    /// Visits key and value of each entry that a row has in an index of any kind; for a vector index, the note of a build.
    pub fn for_each_entry(
        &self,
        index: Option<usize>,
        row: &[Value],
        visit: &mut dyn FnMut(&[u8], &[u8]),
    ) -> Result<()> {
        let (layout, mut pair) = (self.index(index), Default::default());
        if layout.is_inverted() {
            return for_each_inverted_entry(layout, &self.primary, row, visit);
        }
        if layout.encode_build_note(&mut pair, &self.primary, row) || self.encode_pair_into(&mut pair, index, row) {
            visit(&pair.0, &pair.1);
        }
        Ok(())
    }
}

impl IndexLayout {
    /// The key of the row that an entry of this inverted index belongs to.
    pub fn row_key_of_entry(&self, primary: &[u8], key: &[u8]) -> Result<Vec<u8>> {
        let mut rest = key.get(self.prefix.len()..).unwrap_or_default();
        let is_grouped = rest.starts_with(&inverted_key_prefix(Vec::new(), self.columns.len()));
        (0..2 + usize::from(is_grouped)).try_for_each(|_| row::skip_key(&mut rest, false))?;
        Ok([primary, rest].concat())
    }

    /// Sets the pair to the entry of a row in its group. Returns whether the row has one.
    pub(in crate::dml) fn encode_grouped_entry(
        &self,
        (key, value): &mut PairBuffer,
        primary: &IndexLayout,
        row: &[Value],
    ) -> bool {
        let Some(grouping) = self.grouping.as_ref().filter(|_| self.has_entry_for(row)) else { return false };
        let of = |at: &usize| &row[self.columns[*at].place];
        if grouping.equal.iter().chain(&grouping.ordering).any(|at| of(at).is_null()) {
            return false;
        }
        let term = match grouping.ordering {
            Some(at) if self.exclusion.get(at) == Some(&ExclusionOperator::Unequal) => of(&at).clone(),
            Some(at) => CoveredInterval::of(self.classes[at], of(&at)).map_or(Value::Null, CoveredInterval::term),
            None => Value::Null,
        };
        *key = self.group_key(grouping.equal.iter().map(of));
        row::encode_key(key, &term, false);
        primary.append_columns(row, key);
        value.clear();
        if !self.exclusion.is_empty() {
            row::encode_row((0..).zip(self.columns.iter().map(|column| &row[column.place])), value);
        }
        true
    }
}

fn for_each_inverted_entry(
    index: &IndexLayout,
    primary: &IndexLayout,
    row: &[Value],
    visit: &mut dyn FnMut(&[u8], &[u8]),
) -> Result<()> {
    if !index.has_entry_for(row) {
        return Ok(());
    }
    let mut suffix = Vec::new();
    primary.append_columns(row, &mut suffix);
    for (place, (column, class)) in index.columns.iter().zip(&index.classes).enumerate() {
        let mut key = inverted_key_prefix(index.prefix.clone(), place);
        let length = key.len();
        for term in extract_terms(*class, &row[column.place])? {
            key.truncate(length);
            row::encode_key(&mut key, &term, false);
            key.extend_from_slice(&suffix);
            visit(&key, &[]);
        }
    }
    let mut pair = PairBuffer::default();
    if index.encode_grouped_entry(&mut pair, primary, row) {
        visit(&pair.0, &pair.1);
    }
    Ok(())
}

/// Deletes the entries that changed rows lose in an inverted index, and then writes those that they gain.
pub(crate) async fn write(
    txn: &mut Transaction,
    layout: &TableLayout,
    place: usize,
    changes: &[RowChange],
) -> Result<()> {
    if !layout.table.indexes[place].ready && planted("inverted-unready-unwritten") {
        return Ok(());
    }
    let (index, mut batch) = (&layout.secondary[place], WriteBatch::default());
    let places: Vec<usize> = index.key_positions().chain(layout.primary.key_positions()).collect();
    // The value of an entry shows the difference between equal keys, such as 1.0 and 1.00.
    let is_unchanged = |change: &RowChange| match (change.before(), change.after()) {
        (Some(old), Some(new)) if !index.exclusion.is_empty() => layout.has_same_keys(Some(place), old, new),
        _ => change.leaves_unchanged(&places),
    };
    for deletes in [true, false] {
        for change in changes.iter().filter(|change| !is_unchanged(change)) {
            let (old, new) = (change.before(), change.after());
            let (Some(own), other) = (if deletes { (old, new) } else { (new, old) }) else { continue };
            let (mut kept, before) = (std::collections::BTreeMap::new(), batch.count());
            if let Some(other) = other {
                for_each_inverted_entry(index, &layout.primary, other, &mut |key, value| {
                    kept.extend([(key.to_vec(), value.to_vec())])
                })?;
            }
            for_each_inverted_entry(index, &layout.primary, own, &mut |key, value| {
                if kept.get(key).is_none_or(|kept| !deletes && kept != value) {
                    batch.push(key, (!deletes).then_some(value));
                }
            })?;
            interrupt::spend_and_yield(8 + batch.count() - before).await?;
            crate::dml::store::flush(txn, &mut batch, crate::dml::store::WRITE_BATCH_FLUSH_BYTES).await?;
        }
        crate::dml::store::flush(txn, &mut batch, 0).await?;
    }
    Ok(())
}
