//! Rows of one table as keys and values, and the constraints that a row holds by itself.

use super::super::keys::{IndexLayout, UniqueKey};
use super::super::run::Context;
use super::{Row, violation};
use quorate_planner::catalog::Table;
use quorate_planner::plan::TableCheck;
use quorate_storage::Span;
use quorate_txn::{Isolation, LockMode, LockWait, Scan, Transaction, WriteBatch};
use quorate_types::Value;
use quorate_types::error::Result;
use quorate_types::interrupt;
use quorate_types::row;
use std::collections::BTreeSet;
use std::sync::Arc;

/// Size at which a batch of writes is handed to the transaction.
const BATCH_BYTES: usize = 1 << 20;
/// Keys for which it pays to look whether there is anything between them.
const MANY: usize = 64;

/// A key and its value; reused from row to row.
type Pair = (Vec<u8>, Vec<u8>);

fn spare_pair() -> Pair {
    (Vec::with_capacity(64), Vec::with_capacity(256))
}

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
    pub all_columns: Vec<(u32, usize, quorate_types::Type)>,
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

    /// Makes `pair` key and value of a row in an index (`None` is the primary one).
    pub fn set_pair(&self, pair: &mut Pair, index: Option<usize>, row: &[Value]) {
        self.set_keys(pair, index, row);
        if index.is_none() {
            row::encode_row(self.all_columns.iter().map(|(id, place, _)| (*id, &row[*place])), &mut pair.1);
        }
    }

    /// Key and value of a row in the primary index.
    pub fn row_pair(&self, row: &[Value]) -> Pair {
        let mut pair = Pair::default();
        self.set_pair(&mut pair, None, row);
        pair
    }

    /// As [`TableLayout::set_pair`], without the row's value.
    fn set_keys(&self, pair: &mut Pair, index: Option<usize>, row: &[Value]) {
        pair.1.clear();
        match index {
            Some(place) => self.secondary[place].set_entry(pair, &self.primary, row),
            None => self.primary.set_key(&mut pair.0, row, &[]),
        }
    }

    /// The places of all indexes, the primary one first.
    pub fn indexes(&self) -> impl Iterator<Item = Option<usize>> + use<> {
        [None].into_iter().chain((0..self.secondary.len()).map(Some))
    }

    /// A whole row from its value.
    pub fn decode(&self, value: &[u8]) -> Result<Row> {
        let mut out = vec![Value::Null; self.table.columns.len()];
        row::decode_row(value, &self.all_columns, &mut out)?;
        Ok(out)
    }

    /// Writes new rows and their index entries.
    pub async fn put(&self, txn: &mut Transaction, rows: &[Row]) -> Result<()> {
        let mut pair = spare_pair();
        self.write(txn, rows.len(), |batch, index, place| {
            self.set_pair(&mut pair, index, &rows[place]);
            batch.push(&pair.0, Some(&pair.1));
        })
        .await
    }

    /// Removes rows and their index entries.
    pub async fn delete(&self, txn: &mut Transaction, rows: &[Row]) -> Result<()> {
        let mut pair = spare_pair();
        self.write(txn, rows.len(), |batch, index, place| {
            self.set_keys(&mut pair, index, &rows[place]);
            batch.push(&pair.0, None);
        })
        .await
    }

    /// Buffers what `add` writes for each index and each of so many rows, in batches of one index.
    async fn write(
        &self,
        txn: &mut Transaction,
        rows: usize,
        mut add: impl FnMut(&mut WriteBatch, Option<usize>, usize),
    ) -> Result<()> {
        let mut batch = WriteBatch::default();
        for index in self.indexes() {
            for place in 0..rows {
                interrupt::turn(8).await?;
                add(&mut batch, index, place);
                if batch.size() >= BATCH_BYTES || place + 1 == rows {
                    txn.write_all(&mut batch).await?;
                }
            }
        }
        Ok(())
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

/// Reads keys that are to be absent; the value of each. That a free one stays so is checked by its write.
pub async fn read_keys(txn: &mut Transaction, keys: &[UniqueKey]) -> Result<Vec<Option<bytes::Bytes>>> {
    let lock = waits(txn).then_some((LockMode::Update, LockWait::Wait));
    let found = find_keys(txn, keys, lock).await?;
    for (unique, _) in keys.iter().zip(&found).filter(|(unique, found)| !unique.is_prefix && found.is_some()) {
        depend_on(txn, &unique.key);
    }
    Ok(found)
}

/// Whether one look shows that the keys of these rows in a unique index differ and are free, as when a table is empty or loaded in
/// order. If not, they have to be read one by one.
pub async fn are_new(txn: &mut Transaction, index: &IndexLayout, rows: &[Row]) -> Result<bool> {
    if rows.len() < MANY {
        return Ok(false);
    }
    let unique: Vec<UniqueKey> = rows.iter().filter_map(|row| index.unique_key(row)).collect();
    let mut keys: Vec<&[u8]> = unique.iter().map(|unique| unique.key.as_slice()).collect();
    keys.sort_unstable();
    let differ = unique.iter().all(|unique| !unique.is_prefix) && keys.is_sorted_by(|key, next| key < next);
    Ok(differ && txn.finds_gap(&keys).await?)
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
    let (mut before, mut after) = (spare_pair(), spare_pair());
    let remove_old = |batch: &mut WriteBatch, index, place: usize| {
        let (old, new) = &changes[place];
        layout.set_keys(&mut before, index, old);
        layout.set_keys(&mut after, index, new);
        if before.0 != after.0 {
            batch.push(&before.0, None);
            wanted.extend(layout.index(index).unique_key(new).map(|key| (place, index, key)));
        }
    };
    layout.write(context.txn, changes.len(), remove_old).await?;
    // The first row that breaks a constraint is the one to report.
    wanted.sort_by_key(|(place, ..)| *place);
    let keys: Vec<UniqueKey> = wanted.iter().map(|(_, _, key)| key.clone()).collect();
    let present = read_keys(context.txn, &keys).await?;
    let mut taken = BTreeSet::new();
    for ((place, index, key), present) in wanted.into_iter().zip(present) {
        if present.is_some() || !taken.insert(key) {
            return Err(violation::unique(context.env, layout, index, &changes[place].1));
        }
    }
    let add_new = |batch: &mut WriteBatch, index: Option<usize>, place: usize| {
        let (old, new) = &changes[place];
        layout.set_keys(&mut before, index, old);
        layout.set_pair(&mut after, index, new);
        if index.is_none() || before != after {
            batch.push(&after.0, Some(&after.1));
        }
    };
    layout.write(context.txn, changes.len(), add_new).await
}
