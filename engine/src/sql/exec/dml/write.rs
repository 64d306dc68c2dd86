//! Rows of one table as keys and values, and the constraints that a row holds by itself.

use super::super::keys::{IndexLayout, UniqueKey};
use super::super::run::Context;
use super::{Row, violation};
use crate::error::Result;
use crate::interrupt;
use crate::sql::catalog::Table;
use crate::sql::plan::TableCheck;
use crate::sql::row;
use crate::sql::types::Value;
use quorate_storage::Span;
use quorate_txn::{Isolation, LockMode, LockWait, Scan, Transaction};
use std::collections::BTreeSet;
use std::sync::Arc;

/// How rows of a table are stored, worked out once per plan.
#[derive(Debug)]
pub struct TableLayout {
    /// The table.
    pub table: Arc<Table>,
    /// Its primary index.
    pub primary: IndexLayout,
    /// Its other indexes, in the order of the descriptor.
    pub secondary: Vec<IndexLayout>,
    /// Columns of a whole row, by id: column id, place, type.
    pub all_columns: Vec<(u32, usize, crate::sql::types::Type)>,
    /// Place of the hidden row id, if there is one.
    pub rowid: Option<usize>,
}

impl TableLayout {
    /// The layout of a table.
    pub fn new(table: Arc<Table>) -> TableLayout {
        let columns = table.columns.iter().enumerate();
        let mut all_columns: Vec<_> = columns.map(|(place, column)| (column.id.0, place, column.ty.clone())).collect();
        all_columns.sort_by_key(|(id, ..)| *id);
        TableLayout {
            primary: IndexLayout::new(&table, &table.primary),
            secondary: table.indexes.iter().map(|index| IndexLayout::new(&table, index)).collect(),
            all_columns,
            rowid: table.columns.iter().position(|column| column.hidden),
            table,
        }
    }

    /// The value under the row's key.
    pub fn row_value(&self, row: &[Value]) -> Result<Vec<u8>> {
        let mut value = Vec::with_capacity(16 + 8 * row.len());
        row::encode_row(self.all_columns.iter().map(|(id, place, _)| (*id, &row[*place])), &mut value);
        Ok(value)
    }

    /// A whole row from its value.
    pub fn decode(&self, value: &[u8]) -> Result<Row> {
        let mut out = vec![Value::Null; self.all_columns.len()];
        row::decode_row(value, &self.all_columns, &mut out)?;
        Ok(out)
    }

    /// Writes a new row and its index entries.
    pub async fn put(&self, txn: &mut Transaction, row: &[Value]) -> Result<()> {
        interrupt::turn(16).await?;
        for index in &self.secondary {
            let (key, suffix, _) = index.entry(&self.primary, row);
            txn.put(key, suffix);
        }
        txn.put(self.primary.row_key(row), self.row_value(row)?);
        Ok(txn.make_room().await?)
    }

    /// Removes a row and its index entries.
    pub async fn delete(&self, txn: &mut Transaction, row: &[Value]) -> Result<()> {
        interrupt::turn(16).await?;
        for index in &self.secondary {
            txn.delete(index.entry(&self.primary, row).0);
        }
        txn.delete(self.primary.row_key(row));
        Ok(txn.make_room().await?)
    }

    /// The keys of a row that must be unique: index (`None` is the primary one) and key.
    /// A hidden row id is new by construction (`Sequences::rowid`).
    pub fn unique_keys(&self, row: &[Value]) -> Vec<(Option<usize>, UniqueKey)> {
        let mut keys = Vec::new();
        if self.rowid.is_none() {
            keys.push((None, UniqueKey { key: self.primary.row_key(row), is_prefix: false }));
        }
        for (place, index) in self.secondary.iter().enumerate() {
            keys.extend(index.unique_key(row).map(|key| (Some(place), key)));
        }
        keys
    }

    /// The layout of an index by its place.
    pub fn index(&self, place: Option<usize>) -> &IndexLayout {
        place.map_or(&self.primary, |place| &self.secondary[place])
    }
}

/// NOT NULL and CHECK constraints of a new row.
pub async fn check_row(context: &mut Context<'_>, table: &Table, checks: &[TableCheck], row: &[Value]) -> Result<()> {
    for (column, value) in table.columns.iter().zip(row) {
        if !column.nullable && value.is_null() && !column.hidden {
            return Err(violation::not_null(context.env, table, &column.name, row));
        }
    }
    for check in checks {
        let value = context.env.eval(&check.condition, row)?;
        if value.as_bool() == Some(false) {
            return Err(violation::check(context.env, table, &check.name, row));
        }
    }
    Ok(())
}

/// Below SERIALIZABLE, reads that constraints depend on must be said to matter.
pub fn depend_on(txn: &mut Transaction, key: &[u8]) {
    if txn.isolation() != Isolation::Serializable {
        txn.must_stay_valid(Span::point(key), &Some([].into()));
    }
}

/// Whether a write waits for other writers of its key instead of conflicting at commit: at READ COMMITTED, whose clients do
/// not expect to run a transaction again, and when that has happened once.
pub fn waits(txn: &Transaction) -> bool {
    txn.isolation() == Isolation::ReadCommitted || txn.is_again()
}

/// Reads keys that are to be absent; the value of each.
pub async fn read_keys(txn: &mut Transaction, keys: &[UniqueKey]) -> Result<Vec<Option<bytes::Bytes>>> {
    for unique in keys.iter().filter(|unique| !unique.is_prefix) {
        depend_on(txn, &unique.key);
    }
    let lock = waits(txn).then_some((LockMode::Update, LockWait::Wait));
    find_keys(txn, keys, lock).await
}

/// Whether nothing is there under these keys, which ascend, nor between them.
pub async fn is_gap(txn: &mut Transaction, keys: &[&[u8]]) -> Result<bool> {
    let there = Some([].into());
    if !txn.finds_gap(keys, &there).await? {
        return Ok(false);
    }
    keys.iter().for_each(|key| depend_on(txn, key));
    Ok(true)
}

/// The value of each key that exists.
pub async fn find_keys(
    txn: &mut Transaction,
    keys: &[UniqueKey],
    lock: Option<(LockMode, LockWait)>,
) -> Result<Vec<Option<bytes::Bytes>>> {
    match keys {
        [] => Ok(Vec::new()),
        keys if keys.iter().any(|unique| unique.is_prefix) => {
            let mut found = Vec::with_capacity(keys.len());
            for unique in keys {
                found.push(if unique.is_prefix {
                    first_entry(txn, Span::prefix(&unique.key), lock).await?
                } else {
                    txn.get(&unique.key, lock).await?
                });
            }
            Ok(found)
        }
        [unique] => Ok(vec![txn.get(&unique.key, lock).await?]),
        keys => Ok(txn.get_many(keys.iter().map(|unique| unique.key.clone()).collect(), lock).await?),
    }
}

async fn first_entry(
    txn: &mut Transaction,
    span: Span,
    lock: Option<(LockMode, LockWait)>,
) -> Result<Option<bytes::Bytes>> {
    if txn.isolation() != Isolation::Serializable {
        txn.must_stay_valid(span.clone(), &None);
    }
    let page = txn.scan(Scan { limit: Some(1), lock, ..Scan::all(span) }).await?;
    Ok(page.pairs.into_iter().next().map(|(_, value)| value))
}

/// Replaces rows: `changes` are old and new rows. Keys that change must be free once all old ones are gone.
pub async fn replace(context: &mut Context<'_>, layout: &TableLayout, changes: &[(Row, Row)]) -> Result<()> {
    let mut wanted: Vec<(usize, Option<usize>, UniqueKey)> = Vec::new();
    for (place, (old, new)) in changes.iter().enumerate() {
        let (old_key, new_key) = (layout.primary.row_key(old), layout.primary.row_key(new));
        if old_key != new_key {
            context.txn.delete(old_key);
            wanted.push((place, None, UniqueKey { key: new_key, is_prefix: false }));
        }
        for (index_place, index) in layout.secondary.iter().enumerate() {
            let (old_key, ..) = index.entry(&layout.primary, old);
            let (new_key, ..) = index.entry(&layout.primary, new);
            if old_key != new_key {
                context.txn.delete(old_key);
                wanted.extend(index.unique_key(new).map(|key| (place, Some(index_place), key)));
            }
        }
    }
    let keys: Vec<UniqueKey> = wanted.iter().map(|(_, _, key)| key.clone()).collect();
    let present = read_keys(context.txn, &keys).await?;
    let mut taken = BTreeSet::new();
    for ((place, index, key), present) in wanted.into_iter().zip(present) {
        if present.is_some() || !taken.insert(key) {
            return Err(violation::unique(context.env, layout, index, &changes[place].1));
        }
    }
    for (old, new) in changes {
        put_changed(context.txn, layout, old, new).await?;
    }
    Ok(())
}

/// Writes the new row, and those of its index entries that changed.
async fn put_changed(txn: &mut Transaction, layout: &TableLayout, old: &[Value], new: &[Value]) -> Result<()> {
    for index in &layout.secondary {
        let (old_key, old_suffix, _) = index.entry(&layout.primary, old);
        let (key, suffix, _) = index.entry(&layout.primary, new);
        if old_key != key || old_suffix != suffix {
            txn.put(key, suffix);
        }
    }
    txn.put(layout.primary.row_key(new), layout.row_value(new)?);
    Ok(txn.make_room().await?)
}
