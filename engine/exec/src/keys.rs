//! The storage layout of tables: keys of rows and index entries, and the spans that a scan reads.
//!
//! ```text
//!   primary     prefix(table, primary index) key columns...                       ─► the row's value
//!   secondary   prefix(table, index) key columns... [primary key columns...]      ─► primary key columns, INCLUDE columns
//!                                                   └ unless unique and without NULL
//! ```
//! The value of an index entry repeats the encoded primary key, so that the row's key is found without decoding. The entries of
//! inverted indexes are in `dml/inverted.rs`, the keys of vector indexes in `cells/`.
//!
//! The values of predicates and expressions are appended to the columns of a row, index by index
//! (`TableLayout::compute`).
//!
//! Invariant: an index entry of a row is a function of the row, so that deleting it needs no search. Only the worker of a vector
//! index keeps keys that are not.

use crate::cells::Space;
use crate::eval::Env;
use quorate_function::inverted::{Class, term};
use quorate_planner::catalog::{Clash, Grouping, Index, IndexColumn, Table};
use quorate_planner::plan::{Bound, Expr, IndexSpan, Scan};
use quorate_sort::IndirectSort;
use quorate_storage::Span;
use quorate_storage::keys::prefix_end;
use quorate_txn::{Columns, needs_column};
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::row;
use quorate_types::{Collation, Json, Type, Value};
use std::borrow::Cow;

/// One column of a key.
#[derive(Clone, Debug)]
pub struct KeyColumn {
    /// Position in the row.
    pub place: usize,
    /// The column's type; unknown for an expression, which is never decoded.
    pub ty: Type,
    /// Largest first.
    pub descending: bool,
    pub nulls_first: bool,
    /// Strings are stored as their sort keys in this collation.
    pub language: Option<Collation>,
    /// See [`Index::has_shapes`].
    pub has_shapes: bool,
}

impl KeyColumn {
    /// Appends a value. A NULL sorts last, and first when it is inverted.
    #[inline]
    fn encode(&self, key: &mut Vec<u8>, value: &Value) {
        let inverted = if value.is_null() { self.nulls_first } else { self.descending };
        match self.language {
            Some(collation) => row::encode_key_with(key, &collation.key(value), inverted, self.has_shapes),
            None => row::encode_key_with(key, value, inverted, self.has_shapes),
        }
    }
}

/// The key columns of an index. The values of its expressions start at position `computed` of a row.
fn key_columns(table: &Table, index: &Index, computed: usize) -> Vec<KeyColumn> {
    let mut computed = computed..;
    let column = |key: &IndexColumn| {
        let place = table.place(key.column).or_else(|| computed.next())?;
        let ty = table.columns.get(place).map_or(Type::Unknown, |column| column.ty.clone());
        Some(KeyColumn {
            place,
            ty,
            descending: key.descending,
            nulls_first: key.nulls_first(),
            language: key.language(),
            has_shapes: index.has_shapes,
        })
    };
    index.columns.iter().filter_map(column).collect()
}

/// A key that no two rows may have.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct UniqueKey {
    /// The encoded key.
    pub key: Vec<u8>,
    /// Whether entries continue with the row's primary key, so that any entry with this prefix conflicts. True if the
    /// key is deferrable, or has a NULL that counts as equal.
    pub is_prefix: bool,
    /// Whether it is a key of the primary index, whose value is a whole row.
    pub is_of_row: bool,
}

/// How the rows and entries of one index are encoded.
#[derive(Clone, Debug)]
pub struct IndexLayout {
    /// First bytes of all its keys.
    pub prefix: Vec<u8>,
    /// The key columns.
    pub columns: Vec<KeyColumn>,
    /// The operator class of each key column, if the index is inverted.
    pub classes: Vec<Class>,
    pub grouping: Option<Box<Grouping>>,
    /// The stored form of a vector index.
    pub space: Option<Box<Space>>,
    /// The operator of each key column, if the index is that of an exclusion constraint.
    pub exclusion: Vec<Clash>,
    /// Whether keys without NULL are unique.
    pub unique: bool,
    /// Whether keys with NULL are unique, too.
    pub nulls_equal: bool,
    /// Whether rows may share a unique key until it is checked.
    pub deferrable: bool,
    is_primary: bool,
    /// The position of the predicate's value, which says whether a row has an entry.
    predicate: Option<usize>,
    /// Positions of the INCLUDE values, which an entry stores after the primary key.
    included: Vec<usize>,
    /// The directions of the primary key's columns, if values follow them.
    suffix: Vec<bool>,
}

impl IndexLayout {
    /// The layout of an index of `table`.
    pub fn new(table: &Table, index: &Index) -> IndexLayout {
        let before = table.indexes.iter().take_while(|other| other.id != index.id);
        let computed = table.columns.len() + before.map(|other| other.texts().count()).sum::<usize>();
        let predicate = index.predicate.as_ref().map(|_| computed);
        let included = table.included_places(index);
        let suffix = table.primary.columns.iter().filter(|_| !included.is_empty()).map(|key| key.descending).collect();
        IndexLayout {
            prefix: table.key_prefix(index.id),
            columns: key_columns(table, index, computed + usize::from(predicate.is_some())),
            classes: index.columns.iter().filter_map(IndexColumn::terms).collect(),
            grouping: index.grouping().map(Box::new),
            space: Space::of(table, index).map(Box::new),
            exclusion: index.exclusion.clone(),
            unique: index.unique,
            nulls_equal: index.nulls_equal,
            deferrable: index.deferral.is_deferrable(),
            is_primary: index.id == table.primary.id,
            predicate,
            included,
            suffix,
        }
    }

    /// Whether a row has an entry for each term of its keys.
    pub fn is_inverted(&self) -> bool {
        !self.classes.is_empty()
    }

    /// Whether a row has one entry, in the order of the keys.
    pub fn is_ordered(&self) -> bool {
        !self.is_inverted() && self.space.is_none()
    }

    /// The positions of the values that determine a row's entries, besides its primary key.
    pub fn places(&self) -> impl Iterator<Item = usize> {
        self.columns.iter().map(|column| column.place).chain(self.predicate)
    }

    /// Like [`Self::places`], plus the INCLUDE values.
    pub fn all_places(&self) -> impl Iterator<Item = usize> {
        self.places().chain(self.included.iter().copied())
    }

    /// Whether the index has an entry for a row.
    pub fn holds(&self, row: &[Value]) -> bool {
        self.predicate.is_none_or(|place| row[place].is_true())
    }

    /// The values of a row's key.
    pub fn values(&self, row: &[Value]) -> Vec<Value> {
        self.columns.iter().map(|column| row[column.place].clone()).collect()
    }

    /// Appends the key columns of `row`. Returns whether one of them is NULL.
    pub fn append_columns(&self, row: &[Value], key: &mut Vec<u8>) -> bool {
        let mut has_null = false;
        for column in &self.columns {
            has_null |= row[column.place].is_null();
            column.encode(key, &row[column.place]);
        }
        has_null
    }

    /// The key of a row in this index, if it is the primary one.
    pub fn row_key(&self, row: &[Value]) -> Vec<u8> {
        let mut key = Vec::with_capacity(self.prefix.len() + 10 * self.columns.len());
        key.extend_from_slice(&self.prefix);
        self.append_columns(row, &mut key);
        key
    }

    /// The row's unique key in this index, if it has one.
    pub fn unique_key(&self, row: &[Value]) -> Option<UniqueKey> {
        if !self.unique || !self.holds(row) {
            return None;
        }
        let mut key = Vec::with_capacity(self.prefix.len() + 10 * self.columns.len());
        key.extend_from_slice(&self.prefix);
        let has_null = self.append_columns(row, &mut key);
        (!has_null || self.nulls_equal).then_some(UniqueKey {
            key,
            is_prefix: has_null || self.deferrable,
            is_of_row: self.is_primary,
        })
    }

    /// Sets `key` to the key of a row in this index. For a secondary index, `suffix` is its encoded primary key.
    pub fn set_key(&self, key: &mut Vec<u8>, row: &[Value], suffix: &[u8]) {
        key.clear();
        key.extend_from_slice(&self.prefix);
        if self.append_columns(row, key) || !self.unique || self.deferrable {
            key.extend_from_slice(suffix);
        }
    }

    /// Sets the pair to a row's entry in this ordered secondary index. Returns whether the row has an entry.
    pub fn set_entry(&self, (key, value): &mut (Vec<u8>, Vec<u8>), primary: &IndexLayout, row: &[Value]) -> bool {
        if !self.holds(row) || !self.is_ordered() {
            return false;
        }
        value.clear();
        primary.append_columns(row, value);
        self.set_key(key, row, value);
        self.included.iter().for_each(|place| row::encode_key(value, &row[*place], false));
        true
    }

    /// The key of the row to which the entry with this value belongs; `primary` is the prefix of the primary index.
    pub fn row_key_of(&self, primary: &[u8], entry: &[u8]) -> Result<Vec<u8>> {
        Ok([primary, self.primary_key_in(entry)?].concat())
    }

    /// The encoded primary key in the value of an entry.
    pub fn primary_key_in<'e>(&self, entry: &'e [u8]) -> Result<&'e [u8]> {
        let mut included: &[u8] = if self.included.is_empty() { &[] } else { entry };
        self.suffix.iter().try_for_each(|descending| row::skip_key(&mut included, *descending))?;
        Ok(&entry[..entry.len() - included.len()])
    }

    /// Encodes the longest prefix of key columns that are among the positions `places`, whose values are `values`.
    pub fn key_from(&self, places: &[usize], values: &[Value]) -> Vec<u8> {
        let mut key = self.prefix.clone();
        for column in &self.columns {
            let Some(at) = places.iter().position(|place| *place == column.place) else { break };
            column.encode(&mut key, &values[at]);
        }
        key
    }

    /// The first bytes of the entries of a group of this inverted index.
    pub fn group_key<'v>(&self, equal: impl Iterator<Item = &'v Value>) -> Vec<u8> {
        group_prefix(self.prefix.clone(), self.columns.len(), equal)
    }

    /// The encoding of the first columns.
    pub fn prefix_key(&self, values: &[Value]) -> Vec<u8> {
        let mut key = self.prefix.clone();
        for (column, value) in self.columns.iter().zip(values) {
            column.encode(&mut key, value);
        }
        key
    }
}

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
    pub used: Columns,
    /// If the index holds all that is needed: how to decode its key.
    pub covering: Option<Vec<KeyPart>>,
    /// If a search needs only columns of the primary key above its filter: how to decode them from the key of a row.
    pub key_only: Option<Vec<KeyPart>>,
    pub unparsed: Option<Box<Unparsed>>,
    pub partial: Option<Box<Partial>>,
    /// Length of an output row.
    pub width: usize,
}

/// The decoding of rows whose jsonb values the filter, or the whole plan, takes as text (`operator/scan/uses.rs`).
#[derive(Clone, Debug)]
pub struct Unparsed {
    /// Reads those values as json.
    pub layout: ScanLayout,
    /// The slots of those that are needed as trees above the filter.
    pub parsed_later: Vec<usize>,
}

/// The decoding of the plain rows that an UPDATE changes, without the columns that it does not read (`dml/copied.rs`).
#[derive(Clone, Debug)]
pub struct Partial {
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
        let covering = if may_cover { covering(scan, &layout) } else { None };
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
            Some(partial) if row::is_plain(value) => {
                partial.carrier.iter().for_each(|slot| out[*slot] = Value::bytea(value));
                row::decode_row(value, &partial.columns, out)
            }
            _ => row::decode_needed(value, &self.row_columns, &|id| needs_column(&self.used, id), out),
        }
    }

    /// Like [`ScanLayout::decode_row`], for the filter. A row that passes goes through [`ScanLayout::complete`].
    pub fn decode_lazily(&self, value: &[u8]) -> Result<Vec<Value>> {
        self.lazy().decode_row(value)
    }

    /// The layout by which [`ScanLayout::decode_lazily`] decodes.
    pub fn lazy(&self) -> &ScanLayout {
        self.unparsed.as_ref().map_or(self, |unparsed| &unparsed.layout)
    }

    /// Parses the documents of a row that the operators above need whole.
    pub fn complete(&self, mut row: Vec<Value>) -> Result<Vec<Value>> {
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
        let columns = key.get(self.index.prefix.len()..).ok_or_else(damaged)?;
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

fn damaged() -> Error {
    Error::new(SqlState::DATA_CORRUPTED, "an index entry is damaged")
}

/// How to answer from the index alone, if its key holds every wanted column in a form that decodes to the same value.
fn covering(scan: &Scan, layout: &IndexLayout) -> Option<Vec<KeyPart>> {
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
        let slot =
            wanted.iter().position(|place| *place == Some(column.place)).filter(|_| row::is_exact_in_key(&column.ty));
        if let Some(slot) = slot {
            wanted[slot] = None;
        }
        parts.push(KeyPart { ty: column.ty.clone(), descending: column.descending, slot });
    }
    wanted.iter().all(Option::is_none).then_some(parts)
}

/// The spans with every array replaced by its elements. NULLs among them equal nothing.
pub fn elementwise<'s>(spans: &'s [IndexSpan], env: &Env) -> Result<Cow<'s, [IndexSpan]>> {
    if spans.iter().all(|span| span.any.is_none()) {
        return Ok(Cow::Borrowed(spans));
    }
    let mut out = Vec::new();
    for span in spans {
        let Some((place, expr)) = span.any.and_then(|place| Some((place, span.equal.get(place)?))) else {
            out.push(span.clone());
            continue;
        };
        let value = env.look(expr, &[])?;
        let Value::Array(array) = &*value else { continue };
        let (before, after) = (&span.equal[..place], &span.equal[place + 1..]);
        for element in array.values().iter().filter(|element| !element.is_null()) {
            let element = Expr::literal(element.clone(), array.element_type().into());
            let equal = before.iter().cloned().chain([element]).chain(after.iter().cloned()).collect();
            let (lower, upper) = (span.lower.clone(), span.upper.clone());
            out.push(IndexSpan { equal, any: None, nulls: span.nulls.clone(), lower, upper });
        }
    }
    Ok(Cow::Owned(out))
}

/// The spans of keys that a scan reads, sorted in scan order and without overlaps.
pub fn scan_spans(layout: &IndexLayout, spans: &[IndexSpan], reverse: bool, env: &Env) -> Result<Vec<Span>> {
    let mut out = Vec::with_capacity(spans.len());
    for span in spans {
        if let Some(span) = key_span(layout, span, env)?
            && span.start < span.end
        {
            out.push(span);
        }
    }
    if out.len() > 1 {
        out = merge(out);
    }
    if reverse {
        out.reverse();
    }
    Ok(out)
}

fn merge(mut spans: Vec<Span>) -> Vec<Span> {
    spans.sort_unstable();
    let mut merged: Vec<Span> = Vec::with_capacity(spans.len());
    for span in spans {
        match merged.last_mut() {
            Some(last) if span.start <= last.end && last.end < span.end => last.end = span.end,
            Some(last) if span.start < last.end => {}
            _ => merged.push(span),
        }
    }
    merged
}

/// `None` if a NULL makes the span empty.
fn key_span(layout: &IndexLayout, span: &IndexSpan, env: &Env) -> Result<Option<Span>> {
    let mut key = Vec::with_capacity(layout.prefix.len() + 10 * layout.columns.len());
    key.extend_from_slice(&layout.prefix);
    for (place, (expr, column)) in span.equal.iter().zip(&layout.columns).enumerate() {
        let value = env.look(expr, &[])?;
        if value.is_null() && !span.nulls.contains(&place) {
            return Ok(None);
        }
        column.encode(&mut key, &value);
    }
    let Some(column) = layout.columns.get(span.equal.len()) else {
        return Ok(Some(Span::prefix(&key)));
    };
    let lower = bound_key(&key, &span.lower, column, env)?;
    let upper = bound_key(&key, &span.upper, column, env)?;
    let (lower, upper) = match (lower, upper) {
        (BoundKey::Null, _) | (_, BoundKey::Null) => return Ok(None),
        (BoundKey::None, BoundKey::None) => return Ok(Some(Span::prefix(&key))),
        other => other,
    };
    Ok(Some(bounded(&key, lower, upper, column)))
}

enum BoundKey {
    None,
    Null,
    At { key: Vec<u8>, inclusive: bool },
}

fn bound_key(prefix: &[u8], bound: &Bound, column: &KeyColumn, env: &Env) -> Result<BoundKey> {
    let Some(expr) = bound.value() else { return Ok(BoundKey::None) };
    let value = env.look(expr, &[])?;
    if value.is_null() {
        return Ok(BoundKey::Null);
    }
    let mut key = prefix.to_vec();
    column.encode(&mut key, &value);
    Ok(BoundKey::At { key, inclusive: matches!(bound, Bound::Inclusive(_)) })
}

/// The span between two bounds of one column; NULLs are outside.
fn bounded(prefix: &[u8], lower: BoundKey, upper: BoundKey, column: &KeyColumn) -> Span {
    let mut null = prefix.to_vec();
    column.encode(&mut null, &Value::Null);
    let (first, last) = if column.descending { (upper, lower) } else { (lower, upper) };
    let start = match first {
        BoundKey::At { key, inclusive: true } => key,
        BoundKey::At { key, inclusive: false } => prefix_end(&key),
        _ if column.nulls_first => prefix_end(&null),
        _ => prefix.to_vec(),
    };
    let end = match last {
        BoundKey::At { key, inclusive: true } => prefix_end(&key),
        BoundKey::At { key, inclusive: false } => key,
        _ if column.nulls_first => prefix_end(prefix),
        _ => null,
    };
    Span { start, end }
}

/// The key given by values for every key column; `None` if one is NULL.
pub fn point_key(layout: &IndexLayout, span: &IndexSpan, env: &Env) -> Result<Option<Vec<u8>>> {
    let mut key = Vec::new();
    Ok(set_point_key(&mut key, layout, span, env)?.then_some(key))
}

/// Like [`point_key`], into a buffer. Returns whether there is a key.
pub fn set_point_key(key: &mut Vec<u8>, layout: &IndexLayout, span: &IndexSpan, env: &Env) -> Result<bool> {
    key.clear();
    key.reserve(layout.prefix.len() + 10 * layout.columns.len());
    key.extend_from_slice(&layout.prefix);
    for (expr, column) in span.equal.iter().zip(&layout.columns) {
        let value = env.look(expr, &[])?;
        if value.is_null() {
            return Ok(false);
        }
        column.encode(key, &value);
    }
    Ok(true)
}

/// The first bytes of all entries of a key of an inverted index.
pub fn key_prefix(mut index_prefix: Vec<u8>, place: usize) -> Vec<u8> {
    row::encode_key(&mut index_prefix, &Value::Int8(place as i64), false);
    index_prefix
}

/// The first bytes of the entries of a group of an inverted index with so many keys.
pub fn group_prefix<'v>(index_prefix: Vec<u8>, keys: usize, equal: impl Iterator<Item = &'v Value>) -> Vec<u8> {
    let mut key = key_prefix(index_prefix, keys);
    row::encode_key(&mut key, &Value::Record(equal.map(term).collect()), false);
    key
}
