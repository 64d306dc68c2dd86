//! The storage layout of tables: keys of rows and index entries. `key_spans.rs` makes the spans that a scan reads.
//!
//! ```text
//!   primary     prefix(table, primary index) key columns...                       ─► the row's value
//!   secondary   prefix(table, index) key columns... [primary key columns...]      ─► primary key columns, INCLUDE columns
//!                                                   └ unless unique and without NULL
//! ```
//! The value of an index entry repeats the encoded primary key, so that the row's key is found without decoding. The entries of
//! inverted indexes are in `dml/encoding/inverted.rs`, the keys of vector indexes in `cells/`.
//!
//! The values of predicates and expressions are appended to the columns of a row, index by index
//! (`TableLayout::compute_index_values`).
//!
//! Invariant: an index entry of a row is a function of the row, so that deleting it needs no search. Only the worker of a vector
//! index keeps keys that are not.

mod scan_layout;

use crate::cells::VectorIndexLayout;
use quorate_function::inverted::{TermOpClass, value_to_term};
use quorate_planner::catalog::{ExclusionOperator, Index, IndexColumn, InvertedIndexGrouping, Table};
use quorate_types::error::Result;
use quorate_types::{Collation, Type, Value, row};

pub use scan_layout::{KeyPart, LazyJsonDecoding, PartialDecoding, ScanLayout, decode_parts};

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
    pub(crate) fn encode(&self, key: &mut Vec<u8>, value: &Value) {
        let inverted = if value.is_null() { self.nulls_first } else { self.descending };
        match self.language {
            Some(collation) => row::encode_key_with_shapes(key, &collation.key(value), inverted, self.has_shapes),
            None => row::encode_key_with_shapes(key, value, inverted, self.has_shapes),
        }
    }
}

/// The key columns of an index. The values of its expressions start at position `computed` of a row.
fn key_columns(table: &Table, index: &Index, computed: usize) -> Vec<KeyColumn> {
    let mut computed = computed..;
    let column = |key: &IndexColumn| {
        let place = table.column_position(key.column).or_else(|| computed.next())?;
        let ty = table.columns.get(place).map_or(Type::Unknown, |column| column.ty.clone());
        Some(KeyColumn {
            place,
            ty,
            descending: key.descending,
            nulls_first: key.nulls_first(),
            language: key.sort_key_collation(),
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
    pub classes: Vec<TermOpClass>,
    pub grouping: Option<Box<InvertedIndexGrouping>>,
    /// The stored form of a vector index.
    pub space: Option<Box<VectorIndexLayout>>,
    /// The operator of each key column, if the index is that of an exclusion constraint.
    pub exclusion: Vec<ExclusionOperator>,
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
        let computed = table.columns.len() + before.map(|other| other.stored_sql().count()).sum::<usize>();
        let predicate = index.predicate.as_ref().map(|_| computed);
        let included = table.included_positions(index);
        let suffix = table.primary.columns.iter().filter(|_| !included.is_empty()).map(|key| key.descending).collect();
        IndexLayout {
            prefix: table.key_prefix(index.id),
            columns: key_columns(table, index, computed + usize::from(predicate.is_some())),
            classes: index.columns.iter().filter_map(IndexColumn::term_class).collect(),
            grouping: index.grouping().map(Box::new),
            space: VectorIndexLayout::of(table, index).map(Box::new),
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
    pub fn key_positions(&self) -> impl Iterator<Item = usize> {
        self.columns.iter().map(|column| column.place).chain(self.predicate)
    }

    /// Like [`Self::key_positions`], plus the INCLUDE values.
    pub fn key_and_include_positions(&self) -> impl Iterator<Item = usize> {
        self.key_positions().chain(self.included.iter().copied())
    }

    /// Whether the index has an entry for a row.
    pub fn has_entry_for(&self, row: &[Value]) -> bool {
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
        if !self.unique || !self.has_entry_for(row) {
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
    pub fn encode_key_into(&self, key: &mut Vec<u8>, row: &[Value], suffix: &[u8]) {
        key.clear();
        key.extend_from_slice(&self.prefix);
        if self.append_columns(row, key) || !self.unique || self.deferrable {
            key.extend_from_slice(suffix);
        }
    }

    /// Sets the pair to a row's entry in this ordered secondary index. Returns whether the row has an entry.
    pub fn encode_entry_into(
        &self,
        (key, value): &mut (Vec<u8>, Vec<u8>),
        primary: &IndexLayout,
        row: &[Value],
    ) -> bool {
        if !self.has_entry_for(row) || !self.is_ordered() {
            return false;
        }
        value.clear();
        primary.append_columns(row, value);
        self.encode_key_into(key, row, value);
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
    pub fn key_prefix_from_positions(&self, places: &[usize], values: &[Value]) -> Vec<u8> {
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

/// The first bytes of all entries of a key of an inverted index.
pub fn inverted_key_prefix(mut index_prefix: Vec<u8>, place: usize) -> Vec<u8> {
    row::encode_key(&mut index_prefix, &Value::Int8(place as i64), false);
    index_prefix
}

/// The first bytes of the entries of a group of an inverted index with so many keys.
pub fn group_prefix<'v>(index_prefix: Vec<u8>, keys: usize, equal: impl Iterator<Item = &'v Value>) -> Vec<u8> {
    let mut key = inverted_key_prefix(index_prefix, keys);
    row::encode_key(&mut key, &Value::Record(equal.map(value_to_term).collect()), false);
    key
}
