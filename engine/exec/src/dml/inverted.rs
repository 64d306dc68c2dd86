//! The entries of inverted indexes: one for each term of each key of a row.
//!
//! ```text
//!   prefix(table, index)   key position   term   primary key columns...      ─► nothing
//! ```
//! The entries of a term are in the order of the rows. Every entry names its row, so writers of different rows never
//! conflict.

use super::layout::TableLayout;
use crate::change::Change;
use crate::keys::{IndexLayout, key_prefix};
use quorate_function::inverted::terms;
use quorate_storage::mutation::planted;
use quorate_txn::{Transaction, WriteBatch};
use quorate_types::error::Result;
use quorate_types::{Value, interrupt, row};

impl TableLayout {
    /// Visits key and value of each entry that a row has in an index of any kind.
    pub fn each_entry(&self, index: Option<usize>, row: &[Value], visit: &mut dyn FnMut(&[u8], &[u8])) -> Result<()> {
        let (layout, mut pair) = (self.index(index), Default::default());
        if layout.is_inverted() {
            return each_key(layout, &self.primary, row, &mut |key| visit(key, &[]));
        }
        if self.set_pair(&mut pair, index, row) {
            visit(&pair.0, &pair.1);
        }
        Ok(())
    }
}

impl IndexLayout {
    /// The key of the row that an entry of this inverted index belongs to.
    pub fn row_key_in(&self, primary: &[u8], key: &[u8]) -> Result<Vec<u8>> {
        let mut rest = key.get(self.prefix.len()..).unwrap_or_default();
        row::skip_key(&mut rest, false)?;
        row::skip_key(&mut rest, false)?;
        Ok([primary, rest].concat())
    }
}

fn each_key(index: &IndexLayout, primary: &IndexLayout, row: &[Value], visit: &mut dyn FnMut(&[u8])) -> Result<()> {
    if !index.holds(row) {
        return Ok(());
    }
    let mut suffix = Vec::new();
    primary.append_columns(row, &mut suffix);
    for (place, (column, class)) in index.columns.iter().zip(&index.classes).enumerate() {
        let mut key = key_prefix(index.prefix.clone(), place);
        let length = key.len();
        for term in terms(*class, &row[column.place])? {
            key.truncate(length);
            row::encode_key(&mut key, &term, false);
            key.extend_from_slice(&suffix);
            visit(&key);
        }
    }
    Ok(())
}

/// Deletes the entries that changed rows lose in an inverted index, and then writes those that they gain.
pub(crate) async fn write(txn: &mut Transaction, layout: &TableLayout, place: usize, changes: &[Change]) -> Result<()> {
    if !layout.table.indexes[place].ready && planted("inverted-unready-unwritten") {
        return Ok(());
    }
    let (index, mut batch) = (&layout.secondary[place], WriteBatch::default());
    let places: Vec<usize> = index.places().chain(layout.primary.places()).collect();
    for value in [None, Some(&[][..])] {
        for change in changes.iter().filter(|change| !change.keeps(&places)) {
            let (old, new) = (change.before(), change.after());
            let (Some(own), other) = (if value.is_none() { (old, new) } else { (new, old) }) else { continue };
            let (mut kept, before) = (std::collections::BTreeSet::new(), batch.count());
            if let Some(other) = other {
                each_key(index, &layout.primary, other, &mut |key| kept.extend([key.to_vec()]))?;
            }
            each_key(index, &layout.primary, own, &mut |key| {
                if !kept.contains(key) {
                    batch.push(key, value);
                }
            })?;
            interrupt::turn(8 + batch.count() - before).await?;
            crate::dml::store::flush(txn, &mut batch, crate::dml::store::BATCH_BYTES).await?;
        }
        crate::dml::store::flush(txn, &mut batch, 0).await?;
    }
    Ok(())
}
