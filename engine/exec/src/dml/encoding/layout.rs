//! Rows of one table as keys and values.

use super::copied::{CopiedColumns, PartialRow};
use crate::change::RowChange;
use crate::dml::Row;
use crate::eval::Env;
use crate::keys::IndexLayout;
use quorate_planner::catalog::{Column, Index, Table};
use quorate_planner::plan::{BoundIndex, Expr, WriteRules};
use quorate_sort::IndirectSort;
use quorate_txn::{Client, UsedColumns, needs_column};
use quorate_types::Value;
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::row;
use std::sync::Arc;

/// A key and its value; reused from row to row.
pub type PairBuffer = (Vec<u8>, Vec<u8>);

/// A pair with room for most rows.
pub fn spare_pair() -> PairBuffer {
    (Vec::with_capacity(64), Vec::with_capacity(256))
}

/// The effect of a change on the entry that its old row has in an index.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(in crate::dml) enum OldEntry {
    /// There is none.
    Absent,
    /// The row keeps its key there, or still has none.
    Stays,
    Goes,
}

/// The write that the new row of a change needs in an index.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(in crate::dml) enum NewEntry {
    Needless,
    Plain,
    /// A row that may need an envelope (`large_values.rs`).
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
    /// The columns whose large values [`TableLayout::decode`] needs. The others become [`row::UNREAD`].
    pub loaded: UsedColumns,
    /// The columns that the statement, an UPDATE, copies as bytes.
    pub(in crate::dml) copied: Option<CopiedColumns>,
    /// Position of the hidden row id, if there is one.
    pub rowid: Option<usize>,
    /// Position of the stamp, if rows have one.
    pub stamp: Option<usize>,
    /// The number of values that its indexes compute from a row.
    computed: usize,
    pub(crate) leaves: crate::dml::partition::LeafLayouts,
    pub(in crate::dml) is_published: crate::dml::record::IsPublished,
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
            computed: table.indexes.iter().map(|index| index.texts().count()).sum(),
            rowid: table.rowid_place(),
            stamp: table.stamp_place(),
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
        layout.loading(|_, column| used.contains(&column.id))
    }

    /// The layout for a reader that needs the large values of only some columns, chosen by position or descriptor.
    pub fn loading(mut self, is_needed: impl Fn(usize, &Column) -> bool) -> TableLayout {
        let columns = || self.table.columns.iter().enumerate();
        if !columns().all(|(place, column)| is_needed(place, column)) {
            self.loaded = Some(columns().filter(|(place, it)| is_needed(*place, it)).map(|(_, it)| it.id.0).collect());
        }
        self
    }

    /// The layout for an UPDATE that copies these columns.
    pub(crate) fn copying(self, copied: Option<CopiedColumns>) -> TableLayout {
        TableLayout { copied, ..self }
    }

    /// Appends to a row the values of the predicates and expressions of the indexes. All keys are made of such rows.
    pub fn compute(&self, env: &mut Env, indexes: &[BoundIndex], row: &mut Row) -> Result<()> {
        self.append_computed(env, indexes, row, false)
    }

    /// Like [`TableLayout::compute`], for a row that is being written. Keys that may be new need EXECUTE.
    pub(crate) fn compute_new(&self, env: &mut Env, rules: &WriteRules, row: &mut Row) -> Result<()> {
        self.append_computed(env, &rules.indexes, row, rules.has_new_keys)
    }

    fn append_computed(&self, env: &mut Env, indexes: &[BoundIndex], row: &mut Row, is_new: bool) -> Result<()> {
        if self.computed == 0 {
            return Ok(());
        }
        // An entry is located by recomputing it, possibly in a session with other output settings.
        let style = std::mem::take(&mut env.types.style);
        let done = env.execute_if(is_new, || indexes.iter().try_for_each(|index| append_values(env, index, row)));
        env.types.style = style;
        done?;
        let is_whole = row.len() == self.table.columns.len() + self.computed;
        if is_whole { Ok(()) } else { Err(Error::internal("the expressions of an index are not bound")) }
    }

    /// Sets `pair` to the key and value of a row in an index (`None` is the primary one). Returns whether the row has
    /// an entry there.
    pub fn set_pair(&self, pair: &mut PairBuffer, index: Option<usize>, row: &[Value]) -> bool {
        let has_entry = self.set_keys(pair, index, row);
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
    pub(in crate::dml) fn encode_new(&self, client: &Client, new: &[Value], out: &mut Vec<u8>) -> Result<NewEntry> {
        match PartialRow::of(self, new) {
            Some(partial) => partial.encode(out)?,
            None => self.encode(new, out),
        }
        let is_wide = client.is_too_wide(out.len()) || new.iter().any(row::is_unread);
        Ok(if is_wide { NewEntry::Wide } else { NewEntry::Plain })
    }

    /// Adds the value of the column with this id and position to a stored row.
    #[inline]
    pub(super) fn push_column(&self, writer: &mut row::RowWriter<'_>, (id, place): (u32, usize), value: &Value) {
        match value {
            Value::Null if !self.table.columns[place].missing.is_null() => writer.push_null(id),
            value => writer.push(id, value),
        }
    }

    /// The effect of a change on its old entry in an ordered index. The key of one that goes is left in `before`.
    pub(in crate::dml) fn old_entry(
        &self,
        index: Option<usize>,
        change: &RowChange,
        before: &mut PairBuffer,
        after: &mut PairBuffer,
    ) -> OldEntry {
        let Some(old) = change.before() else { return OldEntry::Absent };
        if change.after().is_some_and(|new| self.has_same_keys(index, old, new)) {
            return OldEntry::Stays;
        }
        if !self.set_keys(before, index, old) {
            return OldEntry::Absent;
        }
        let has_entry = change.after().is_some_and(|new| self.set_keys(after, index, new));
        if has_entry && before.0 == after.0 { OldEntry::Stays } else { OldEntry::Goes }
    }

    /// The write that a change needs in an ordered index, whose pair is left in `after`.
    pub(in crate::dml) fn new_entry(
        &self,
        client: &Client,
        index: Option<usize>,
        change: &RowChange,
        before: &mut PairBuffer,
        after: &mut PairBuffer,
    ) -> Result<NewEntry> {
        let Some(new) = change.after() else { return Ok(NewEntry::Needless) };
        if index.is_none() {
            self.set_keys(after, None, new);
            return self.encode_new(client, new, &mut after.1);
        }
        let old = change.before();
        let is_needless = old.is_some_and(|old| self.has_same_keys(index, old, new))
            || !self.set_keys(after, index, new)
            || old.is_some_and(|old| self.set_keys(before, index, old)) && before == after;
        Ok(if is_needless { NewEntry::Needless } else { NewEntry::Plain })
    }

    /// Key and value of a row in the primary index.
    pub fn row_pair(&self, row: &[Value]) -> PairBuffer {
        let mut pair = PairBuffer::default();
        self.set_pair(&mut pair, None, row);
        pair
    }

    /// Like [`TableLayout::set_pair`], without the row's value.
    pub fn set_keys(&self, pair: &mut PairBuffer, index: Option<usize>, row: &[Value]) -> bool {
        pair.1.clear();
        match index {
            Some(place) => self.secondary[place].set_entry(pair, &self.primary, row),
            None => {
                self.primary.set_key(&mut pair.0, row, &[]);
                true
            }
        }
    }

    /// Whether two rows surely have the same key in an index, and in a secondary one the same entry; cheaper than making both.
    pub fn has_same_keys(&self, index: Option<usize>, old: &[Value], new: &[Value]) -> bool {
        let is_same = |place: usize| is_identical(&old[place], &new[place]);
        self.primary.places().all(is_same) && index.is_none_or(|place| self.secondary[place].all_places().all(is_same))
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
        row::decode_needed(value, &self.all_columns, &|id| needs_column(&self.loaded, id), &mut out)?;
        Ok(out)
    }

    /// Whether a new key of this index has to be free when it is written. A hidden row id is new by construction (`SequenceCache::rowid`).
    pub fn checks_keys(&self, index: Option<usize>) -> bool {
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

/// If the predicate excludes a row, its keys are NULL and are not evaluated, since the predicate may guard against
/// errors.
fn append_values(env: &Env, index: &BoundIndex, row: &mut Row) -> Result<()> {
    let is_unread = &mut |part: &Expr| matches!(part, Expr::Column { slot, .. } if row::is_unread(&row[*slot]));
    if row.iter().any(row::is_unread) && index.predicate.iter().chain(&index.keys).any(|expr| expr.any(is_unread)) {
        // The statement leaves this index as it is, so the old row and the new one only have to agree.
        row.extend(index.predicate.iter().chain(&index.keys).map(|_| Value::Null));
        return Ok(());
    }
    let has_entry = index.predicate.as_ref().map(|predicate| env.holds(predicate, row)).transpose()?;
    row.extend(has_entry.map(Value::Bool));
    for key in &index.keys {
        let value = if has_entry == Some(false) { Value::Null } else { env.eval(key, row)? };
        row.push(value);
    }
    Ok(())
}
