//! Rows of one table as keys and values.
//!
//! `carried.rs` finds the large values that a statement need not read, and `copied.rs` the columns that it need not decode.

mod carried;
mod copied;

pub use carried::CarriedColumns;
pub(crate) use carried::ColumnUsage;
pub use copied::CopiedColumns;
pub(crate) use copied::PartialRow;

use crate::Row;
use crate::change::RowChange;
use crate::keys::IndexLayout;
use quorate_planner::catalog::{Column, Index, Table};
use quorate_sort::IndirectSort;
use quorate_txn::{Client, UsedColumns, needs_column};
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{Value, row};
use std::sync::atomic::AtomicU64;
use std::sync::{Arc, OnceLock};

/// A key and its value; reused from row to row.
pub type PairBuffer = (Vec<u8>, Vec<u8>);

/// A pair with room for most rows.
pub fn new_pair_buffer() -> PairBuffer {
    (Vec::with_capacity(64), Vec::with_capacity(256))
}

/// The effect of a change on the entry that its old row has in an index.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum OldEntryAction {
    /// There is none.
    Absent,
    /// The row keeps its key there, or still has none.
    Stays,
    Goes,
}

/// The write that the new row of a change needs in an index.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum NewEntryAction {
    Needless,
    Plain,
    /// A row that may need an envelope (`dml/encoding/large_values.rs`).
    Wide,
}

/// How rows of a table are stored, worked out once per plan.
#[derive(Debug)]
pub struct TableLayout {
    /// The table.
    pub table: Arc<Table>,
    /// The primary index of the table.
    pub primary: IndexLayout,
    /// The secondary indexes, in the order of the descriptor.
    pub secondary: Vec<IndexLayout>,
    /// The columns of a whole row, ordered by id: column id, position, type.
    pub all_columns: Vec<(u32, usize, quorate_types::Type)>,
    /// The non-NULL values, by position, of columns that a stored row may lack; `None` if one is damaged.
    defaults: Option<Vec<(usize, Value)>>,
    /// The columns whose large values [`TableLayout::decode`] needs. The others become [`row::UNREAD_LARGE_VALUE`].
    pub loaded: UsedColumns,
    /// The columns that the statement, an UPDATE, copies as bytes.
    pub(crate) copied: Option<CopiedColumns>,
    /// Position of the hidden row id, if there is one.
    pub rowid: Option<usize>,
    /// Position of the stamp, if rows have one.
    pub stamp: Option<usize>,
    /// The number of values that its indexes compute from a row.
    pub(crate) computed: usize,
    pub(crate) leaves: LeafLayouts,
    pub(crate) is_published: PublishedFlagCache,
}

impl TableLayout {
    /// The layout of a table.
    pub fn new(table: Arc<Table>) -> TableLayout {
        let columns = table.columns.iter().enumerate();
        let mut all_columns: Vec<_> = columns.map(|(place, column)| (column.id.0, place, column.ty.clone())).collect();
        all_columns.indirect_sort_by_key(|(id, ..)| *id);
        TableLayout {
            primary: IndexLayout::new(&table, &table.primary),
            secondary: table.indexes.iter().map(|index| IndexLayout::new(&table, index)).collect(),
            all_columns,
            defaults: table.missing_values(0..table.columns.len()).ok(),
            computed: table.indexes.iter().map(|index| index.stored_sql().count()).sum(),
            rowid: table.rowid_position(),
            stamp: table.xmin_stamp_position(),
            loaded: None,
            copied: None,
            leaves: Default::default(),
            is_published: Default::default(),
            table,
        }
    }

    /// The layout for the build of one index: it knows no others, and decodes only the columns that entries are made of.
    pub fn of_index(table: &Table, index: &Index) -> TableLayout {
        let mut layout = TableLayout::new(Arc::new(Table { indexes: vec![index.clone()], ..table.clone() }));
        let used = [index.used_columns(), table.primary.used_columns()].concat();
        layout.all_columns.retain(|(id, ..)| used.iter().any(|column| column.0 == *id));
        layout.with_large_values_of(|_, column| used.contains(&column.id))
    }

    /// The layout for a reader that needs the large values of only some columns, chosen by position or descriptor.
    pub fn with_large_values_of(mut self, is_needed: impl Fn(usize, &Column) -> bool) -> TableLayout {
        let columns = || self.table.columns.iter().enumerate();
        if !columns().all(|(place, column)| is_needed(place, column)) {
            self.loaded = Some(columns().filter(|(place, it)| is_needed(*place, it)).map(|(_, it)| it.id.0).collect());
        }
        self
    }

    /// The layout for an UPDATE that copies these columns.
    pub(crate) fn with_copied_columns(self, copied: Option<CopiedColumns>) -> TableLayout {
        TableLayout { copied, ..self }
    }

    /// Sets `pair` to the key and value of a row in an index (`None` is the primary one). Returns whether the row has
    /// an entry there.
    pub fn encode_pair_into(&self, pair: &mut PairBuffer, index: Option<usize>, row: &[Value]) -> bool {
        let has_entry = self.encode_keys_into(pair, index, row);
        if index.is_none() {
            self.encode(row, &mut pair.1);
        }
        has_entry
    }

    /// Appends the stored form of a whole row.
    fn encode(&self, row: &[Value], out: &mut Vec<u8>) {
        let mut writer = row::RowWriter::new(out);
        for (id, place, _) in &self.all_columns {
            self.push_column(&mut writer, (*id, *place), &row[*place]);
        }
    }

    /// Puts the stored form of a change's new row, whole or partial, into the empty `out`. Returns the write that it needs.
    pub(crate) fn encode_new_row(&self, client: &Client, new: &[Value], out: &mut Vec<u8>) -> Result<NewEntryAction> {
        match PartialRow::of(self, new) {
            Some(partial) => partial.encode(out)?,
            None => self.encode(new, out),
        }
        let is_wide = client.exceeds_inline_row_size(out.len()) || new.iter().any(row::is_unread);
        Ok(if is_wide { NewEntryAction::Wide } else { NewEntryAction::Plain })
    }

    /// Adds the value of the column with this id and position to a stored row.
    #[inline]
    fn push_column(&self, writer: &mut row::RowWriter<'_>, (id, place): (u32, usize), value: &Value) {
        match value {
            Value::Null if !self.table.columns[place].missing.is_null() => writer.push_null(id),
            value => writer.push(id, value),
        }
    }

    /// The effect of a change on its old entry in an ordered index. The key of one that goes is left in `before`.
    pub(crate) fn old_entry_action(
        &self,
        index: Option<usize>,
        change: &RowChange,
        before: &mut PairBuffer,
        after: &mut PairBuffer,
    ) -> OldEntryAction {
        let Some(old) = change.before() else { return OldEntryAction::Absent };
        if change.after().is_some_and(|new| self.has_same_keys(index, old, new)) {
            return OldEntryAction::Stays;
        }
        if !self.encode_keys_into(before, index, old) {
            return OldEntryAction::Absent;
        }
        let has_entry = change.after().is_some_and(|new| self.encode_keys_into(after, index, new));
        if has_entry && before.0 == after.0 { OldEntryAction::Stays } else { OldEntryAction::Goes }
    }

    /// The write that a change needs in an ordered index, whose pair is left in `after`.
    pub(crate) fn new_entry_action(
        &self,
        client: &Client,
        index: Option<usize>,
        change: &RowChange,
        before: &mut PairBuffer,
        after: &mut PairBuffer,
    ) -> Result<NewEntryAction> {
        let Some(new) = change.after() else { return Ok(NewEntryAction::Needless) };
        if index.is_none() {
            self.encode_keys_into(after, None, new);
            return self.encode_new_row(client, new, &mut after.1);
        }
        let old = change.before();
        let is_needless = old.is_some_and(|old| self.has_same_keys(index, old, new))
            || !self.encode_keys_into(after, index, new)
            || old.is_some_and(|old| self.encode_keys_into(before, index, old)) && before == after;
        Ok(if is_needless { NewEntryAction::Needless } else { NewEntryAction::Plain })
    }

    /// Key and value of a row in the primary index.
    pub fn row_pair(&self, row: &[Value]) -> PairBuffer {
        let mut pair = PairBuffer::default();
        self.encode_pair_into(&mut pair, None, row);
        pair
    }

    /// Like [`TableLayout::encode_pair_into`], without the row's value.
    pub fn encode_keys_into(&self, pair: &mut PairBuffer, index: Option<usize>, row: &[Value]) -> bool {
        pair.1.clear();
        match index {
            Some(place) => self.secondary[place].encode_entry_into(pair, &self.primary, row),
            None => {
                self.primary.encode_key_into(&mut pair.0, row, &[]);
                true
            }
        }
    }

    /// Whether two rows surely have the same key in an index, and in a secondary one the same entry; cheaper than making both.
    pub fn has_same_keys(&self, index: Option<usize>, old: &[Value], new: &[Value]) -> bool {
        let is_same = |place: usize| is_identical(&old[place], &new[place]);
        self.primary.key_positions().all(is_same)
            && index.is_none_or(|place| self.secondary[place].key_and_include_positions().all(is_same))
    }

    /// The positions of all indexes, starting with the primary one.
    pub fn indexes(&self) -> impl Iterator<Item = Option<usize>> + use<> {
        [None].into_iter().chain((0..self.secondary.len()).map(Some))
    }

    /// A whole row from its value.
    pub fn decode(&self, value: &[u8]) -> Result<Row> {
        let mut out = vec![Value::Null; self.table.columns.len()];
        let damaged = || Error::new(SqlState::DATA_CORRUPTED, "the default of a column is damaged");
        self.defaults.as_ref().ok_or_else(damaged)?.iter().for_each(|(place, value)| out[*place] = value.clone());
        row::decode_needed_columns(value, &self.all_columns, &|id| needs_column(&self.loaded, id), &mut out)?;
        Ok(out)
    }

    /// Whether a new key of this index has to be free when it is written. A hidden row id is new by construction (`SequenceCache::next_rowid`).
    pub fn needs_uniqueness_check(&self, index: Option<usize>) -> bool {
        index.map_or(self.rowid.is_none(), |place| self.secondary[place].unique && !self.secondary[place].deferrable)
    }

    /// The descriptor of the index at a position.
    pub fn descriptor(&self, place: Option<usize>) -> &Index {
        place.map_or(&self.table.primary, |place| &self.table.indexes[place])
    }

    /// The layout of the index at a position.
    pub fn index(&self, place: Option<usize>) -> &IndexLayout {
        place.map_or(&self.primary, |place| &self.secondary[place])
    }
}

/// Equality of the types whose equal values are encoded alike, unlike 1.0 and 1.00; false for all others.
fn is_identical(one: &Value, other: &Value) -> bool {
    match (one, other) {
        (Value::Null, Value::Null) => true,
        (Value::Bool(one), Value::Bool(other)) => one == other,
        (Value::Int2(one), Value::Int2(other)) => one == other,
        (Value::Int4(one), Value::Int4(other)) | (Value::Date(one), Value::Date(other)) => one == other,
        (Value::Int8(one), Value::Int8(other))
        | (Value::Timestamp(one), Value::Timestamp(other))
        | (Value::Timestamptz(one), Value::Timestamptz(other)) => one == other,
        (Value::Text(one), Value::Text(other)) | (Value::Bpchar(one), Value::Bpchar(other)) => one == other,
        (Value::Uuid(one), Value::Uuid(other)) => one == other,
        _ => false,
    }
}

/// The layouts of a table's partitions, by index. Each is built when its partition is first written.
#[derive(Debug, Default)]
pub struct LeafLayouts(pub(crate) OnceLock<Vec<OnceLock<Box<TableLayout>>>>);

/// Caches whether a table is published. Plans outlive changes of publications, so it holds the version of the catalog, plus
/// one, above the bit of the answer.
#[derive(Debug, Default)]
pub struct PublishedFlagCache(pub(crate) AtomicU64);
