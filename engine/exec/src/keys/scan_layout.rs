//! How a scan decodes rows and index entries.

use super::{IndexLayout, KeyColumn, key_columns};
use quorate_planner::plan::Scan;
use quorate_sort::IndirectSort;
use quorate_txn::{UsedColumns, needs_column};
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{Json, Type, Value, row};

/// The layout that a scan needs to read and decode, computed once per plan.
#[derive(Clone, Debug)]
pub struct ScanLayout {
    /// The index that is read.
    pub index: IndexLayout,
    /// Whether it is the primary one.
    pub is_primary: bool,
    /// The primary index, to fetch rows.
    pub primary_prefix: Vec<u8>,
    /// Columns to decode from a row's value, ordered by id: column id, output position, type.
    pub row_columns: Vec<(u32, usize, Type)>,
    /// The non-NULL values, by output position, of those columns that a stored row may lack.
    pub defaults: Vec<(usize, Value)>,
    /// The ids of those columns: all that this scan uses of a row.
    pub used: UsedColumns,
    /// If the index holds all that is needed: how to decode its key.
    pub covering: Option<Vec<KeyPart>>,
    /// If a search needs only columns of the primary key above its filter: how to decode them from the key of a row.
    pub key_only: Option<Vec<KeyPart>>,
    pub unparsed: Option<Box<LazyJsonDecoding>>,
    pub partial: Option<Box<PartialDecoding>>,
    /// If the statement needs only some slots above the filter, and the leaseholders may leave out the others: which ones.
    pub projection: Option<Vec<bool>>,
    /// Length of an output row.
    pub width: usize,
}

/// The decoding of rows whose jsonb values the filter, or the whole plan, takes as text (`program/uses.rs`).
#[derive(Clone, Debug)]
pub struct LazyJsonDecoding {
    /// Reads those values as json.
    pub layout: ScanLayout,
    /// The slots of those that are needed as trees above the filter.
    pub parsed_later: Vec<usize>,
}

/// The decoding of the plain rows that an UPDATE changes, without the columns that it does not read (`layout/copied.rs`).
#[derive(Clone, Debug)]
pub struct PartialDecoding {
    /// The decoded ones among [`ScanLayout::row_columns`].
    pub columns: Vec<(u32, usize, Type)>,
    /// The slot that gets the stored row, if columns are copied from it.
    pub carrier: Option<usize>,
}

/// One column of an index entry's key, in the order in which they are encoded.
#[derive(Clone, Debug)]
pub struct KeyPart {
    /// The column's type.
    pub ty: Type,
    /// Largest first.
    pub descending: bool,
    /// Position in the output, if the column is wanted.
    pub slot: Option<usize>,
}

impl ScanLayout {
    /// The layout of a scan; XX000 if the plan names an index that the table does not have.
    pub fn new(scan: &Scan) -> Result<ScanLayout> {
        let table = &scan.table;
        if table.partitioning.is_some() {
            return Err(Error::internal("a plan reads a partitioned table instead of its partitions"));
        }
        let index = table.index(scan.index).ok_or_else(|| Error::internal("a plan names an index that is gone"))?;
        let is_primary = index.id == table.primary.id;
        let layout = IndexLayout::new(table, index);
        let columns = scan.columns.iter().enumerate().map(|(slot, place)| {
            let column = &table.columns[*place];
            (column.id.0, slot, column.ty.clone())
        });
        let mut row_columns: Vec<_> = columns.collect();
        row_columns.indirect_sort_by_key(|(id, ..)| *id);
        let may_cover = !is_primary && scan.lock.is_none() && index.is_decodable();
        let covering = if may_cover { index_only_key_parts(scan, &layout) } else { None };
        Ok(ScanLayout {
            is_primary,
            primary_prefix: table.key_prefix(table.primary.id),
            used: Some(row_columns.iter().map(|(id, ..)| *id).collect()),
            row_columns,
            defaults: table.missing_values(scan.columns.iter().copied())?,
            covering,
            key_only: None,
            unparsed: None,
            partial: None,
            projection: None,
            width: scan.columns.len(),
            index: layout,
        })
    }

    /// Decodes the wanted columns of a row.
    pub fn decode_row(&self, value: &[u8]) -> Result<Vec<Value>> {
        let mut out = Vec::with_capacity(self.width);
        self.decode_into(value, &mut out)?;
        Ok(out)
    }

    /// Like [`ScanLayout::decode_row`], into a buffer.
    pub fn decode_into(&self, value: &[u8], out: &mut Vec<Value>) -> Result<()> {
        out.clear();
        out.resize_with(self.width, || Value::Null);
        self.defaults.iter().for_each(|(slot, value)| out[*slot] = value.clone());
        match &self.partial {
            Some(partial) if row::is_fully_inline(value) => {
                partial.carrier.iter().for_each(|slot| out[*slot] = Value::bytea(value));
                row::decode_row(value, &partial.columns, out)
            }
            _ => row::decode_needed_columns(value, &self.row_columns, &|id| needs_column(&self.used, id), out),
        }
    }

    /// Like [`ScanLayout::decode_row`], for the filter. A row that passes goes through [`ScanLayout::parse_lazy_documents`].
    pub fn decode_lazily(&self, value: &[u8]) -> Result<Vec<Value>> {
        self.lazy().decode_row(value)
    }

    /// The layout by which [`ScanLayout::decode_lazily`] decodes.
    pub fn lazy(&self) -> &ScanLayout {
        self.unparsed.as_ref().map_or(self, |unparsed| &unparsed.layout)
    }

    /// Parses the documents of a row that the operators above need whole.
    pub fn parse_lazy_documents(&self, mut row: Vec<Value>) -> Result<Vec<Value>> {
        let Some(unparsed) = &self.unparsed else { return Ok(row) };
        for slot in &unparsed.parsed_later {
            if let Value::Json(text) = &row[*slot] {
                row[*slot] = Value::Jsonb(Json::parse(text)?.into());
            }
        }
        Ok(row)
    }

    /// Decodes the wanted columns of an index entry that holds them all.
    pub fn decode_entry(&self, parts: &[KeyPart], key: &[u8], suffix: &[u8]) -> Result<Vec<Value>> {
        let mut out = vec![Value::Null; self.width];
        let columns = key.get(self.index.prefix.len()..).ok_or_else(corrupt_entry_error)?;
        decode_parts(parts, self.index.columns.len(), (columns, suffix), &mut out)?;
        Ok(out)
    }

    /// The key of the row to which an index entry belongs.
    pub fn row_key(&self, entry: &[u8]) -> Result<Vec<u8>> {
        self.index.row_key_of(&self.primary_prefix, entry)
    }
}

/// Decodes an index entry into the slots of `out`: the first `in_key` parts from the columns of its key, the others from its value.
pub fn decode_parts(
    parts: &[KeyPart],
    in_key: usize,
    (columns, suffix): (&[u8], &[u8]),
    out: &mut [Value],
) -> Result<()> {
    let mut rest = columns;
    for (position, part) in parts.iter().enumerate() {
        if position == in_key {
            rest = suffix;
        }
        let value = row::decode_key(&mut rest, &part.ty, part.descending)?;
        if let Some(slot) = part.slot {
            out[slot] = value;
        }
    }
    Ok(())
}

fn corrupt_entry_error() -> Error {
    Error::new(SqlState::DATA_CORRUPTED, "an index entry is damaged")
}

/// How to answer from the index alone, if its key holds every wanted column in a form that decodes to the same value.
fn index_only_key_parts(scan: &Scan, layout: &IndexLayout) -> Option<Vec<KeyPart>> {
    let table = &scan.table;
    let included = layout.included.iter().map(|place| KeyColumn {
        place: *place,
        ty: table.columns[*place].ty.clone(),
        descending: false,
        nulls_first: false,
        language: None,
        has_shapes: false,
    });
    let columns = layout.columns.iter().cloned().chain(key_columns(table, &table.primary, 0)).chain(included);
    let mut wanted: Vec<Option<usize>> = scan.columns.iter().copied().map(Some).collect();
    let mut parts = Vec::new();
    for column in columns {
        let slot = wanted
            .iter()
            .position(|place| *place == Some(column.place))
            .filter(|_| row::round_trips_through_key(&column.ty));
        if let Some(slot) = slot {
            wanted[slot] = None;
        }
        parts.push(KeyPart { ty: column.ty.clone(), descending: column.descending, slot });
    }
    wanted.iter().all(Option::is_none).then_some(parts)
}
