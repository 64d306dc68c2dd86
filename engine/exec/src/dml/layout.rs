//! Rows of one table as keys and values.

use super::super::keys::{IndexLayout, UniqueKey};
use super::Row;
use quorate_planner::catalog::Table;
use quorate_types::Value;
use quorate_types::error::Result;
use quorate_types::row;
use std::sync::Arc;

/// A key and its value; reused from row to row.
pub type Pair = (Vec<u8>, Vec<u8>);

/// A pair with room for most rows.
pub fn spare_pair() -> Pair {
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

    /// Makes `pair` key and value of a row in an index (`None` is the primary one); whether it has an entry there.
    pub fn set_pair(&self, pair: &mut Pair, index: Option<usize>, row: &[Value]) -> bool {
        let has_entry = self.set_keys(pair, index, row);
        if index.is_none() {
            row::encode_row(self.all_columns.iter().map(|(id, place, _)| (*id, &row[*place])), &mut pair.1);
        }
        has_entry
    }

    /// Key and value of a row in the primary index.
    pub fn row_pair(&self, row: &[Value]) -> Pair {
        let mut pair = Pair::default();
        self.set_pair(&mut pair, None, row);
        pair
    }

    /// As [`TableLayout::set_pair`], without the row's value.
    pub fn set_keys(&self, pair: &mut Pair, index: Option<usize>, row: &[Value]) -> bool {
        pair.1.clear();
        match index {
            Some(place) => self.secondary[place].set_entry(pair, &self.primary, row),
            None => self.primary.set_key(&mut pair.0, row, &[]),
        }
        true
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

    /// Whether a new key of this index has to be looked up. A hidden row id is new by construction (`Sequences::rowid`).
    pub fn checks_keys(&self, index: Option<usize>) -> bool {
        index.map_or(self.rowid.is_none(), |place| self.secondary[place].unique)
    }

    /// The keys of a row that must be unique: index (`None` is the primary one) and key.
    pub fn unique_keys(&self, row: &[Value]) -> Vec<(Option<usize>, UniqueKey)> {
        let checked = self.indexes().filter(|index| self.checks_keys(*index));
        checked.filter_map(|index| Some((index, self.index(index).unique_key(row)?))).collect()
    }

    /// The layout of an index by its place.
    pub fn index(&self, place: Option<usize>) -> &IndexLayout {
        place.map_or(&self.primary, |place| &self.secondary[place])
    }
}
