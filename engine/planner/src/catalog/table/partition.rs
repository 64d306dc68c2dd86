//! Partitioned tables. They store no rows: each row is in the partition that its key routes to, which is a table of its
//! own.
//!
//! ```text
//!   events   RANGE (day)  ─┬─ events_2025   FROM ('2025-01-01') TO ('2026-01-01')
//!                          └─ events_rest   DEFAULT, itself partitioned or not
//! ```
//! The parent lists the partitions with their bounds (see `links`), so a plan over it is outdated when one comes or goes. A
//! partition has the parent's columns, checks and foreign keys under the same names, and an index for each of the parent's.
//!
//! Invariant: the bounds of one table do not overlap, and are sorted, with the default last.
//! Invariant: the indexes of a partitioned table keep their ids, by which those of its partitions name them.

use crate::catalog::codec::tagged;
use crate::catalog::{ColumnId, Index, StoredSql, Table, TableId};
use crate::parser::PartitionStrategy;
use quorate_function::partition::{hash_of_key, legacy_hash_of_key};
use quorate_sort::IndirectSort;
use quorate_types::collation::{CollationRules, HAS_LOCALES, SORT_KEY_VERSION};
use quorate_types::error::Result;
use quorate_types::{Collation, Type, Value, row};
use std::collections::BTreeSet;
use std::sync::{Arc, OnceLock};

/// Maximum partitions of one table. Each plan over the table looks at all of them.
pub const MAX_PARTITIONS: usize = 4_096;

tagged! { enum PartitionStrategy { 0 Range, 1 List, 2 Hash } }

/// The key of a partitioned table, and its partitions.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Partitioning {
    pub strategy: PartitionStrategy,
    pub keys: Vec<PartitionKey>,
    /// Whether rows are routed exactly as their keys compare. Before cluster version 5, bounds lacked the shapes of
    /// arrays, and the hash of a `citext` depended on its case.
    pub is_exact: bool,
    /// Versions of a table share its partitions.
    pub(super) partitions: Vec<Arc<Partition>>,
    listed: SortedBounds,
}
tagged! { struct Partitioning { 1 strategy, 2 keys, 3 partitions, 4 is_exact } without listed }

/// The bounds in order, each with the index of its partition. They are sorted on first use.
#[derive(Clone, Debug, Default)]
struct SortedBounds {
    /// The values of all lists.
    values: OnceLock<Vec<(Vec<u8>, usize)>>,
    /// For lists or ranges of one integer, which is then routed without being encoded.
    integers: OnceLock<Option<Vec<PartitionInterval>>>,
}

/// The integers from `first` to `last`, which belong to the partition at `place`.
#[derive(Clone, Debug)]
struct PartitionInterval {
    first: i64,
    last: i64,
    place: usize,
}

impl PartialEq for SortedBounds {
    fn eq(&self, _: &SortedBounds) -> bool {
        true
    }
}

impl Eq for SortedBounds {}

/// One part of a partition key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PartitionKey {
    /// Zero for an expression.
    pub column: ColumnId,
    pub expression: Option<StoredSql>,
    pub ty: Type,
    /// The order of the strings in ranges; `None` is that of their bytes, which all keys had before cluster version 6.
    pub order: Option<KeyOrder>,
}
tagged! { struct PartitionKey { 1 column, 2 expression, 3 ty, 4 order } }

/// The collation of a key of ranges. Its bounds hold sort keys.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct KeyOrder {
    pub(super) oid: u32,
    rules: u64,
    /// The version of the sort keys.
    version: u32,
}
tagged! { struct KeyOrder { 1 oid, 2 rules, 3 version } }

impl KeyOrder {
    pub fn new(collation: Collation) -> KeyOrder {
        KeyOrder { oid: collation.oid(), rules: collation.rules().0, version: SORT_KEY_VERSION }
    }

    /// Whether this build would make other sort keys.
    pub fn is_stale(self) -> bool {
        self.version != SORT_KEY_VERSION || !HAS_LOCALES
    }
}

impl PartitionKey {
    /// The collation of its ranges, unless they go by bytes.
    pub fn collation(&self) -> Option<Collation> {
        self.order.map(|it| Collation::from_oid(it.oid).unwrap_or(Collation::defined(it.oid, CollationRules(it.rules))))
    }

    fn encode(&self, value: &Value, is_exact: bool, out: &mut Vec<u8>) {
        let sort_key = self.collation().map(|collation| collation.key(value));
        row::encode_key_with_shapes(out, sort_key.as_ref().unwrap_or(value), false, is_exact);
    }
}

/// A partition, from its parent's side.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Partition {
    pub table: TableId,
    pub bound: PartitionBound,
}
tagged! { struct Partition { 1 table, 2 bound } }

/// The keys that belong to a partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PartitionBound {
    /// The keys that no other partition has.
    Default,
    List(Vec<BoundDatum>),
    /// From the first key, up to but excluding the second.
    Range(Vec<BoundDatum>, Vec<BoundDatum>),
    Hash {
        modulus: u64,
        remainder: u64,
    },
}
tagged! { enum PartitionBound { 0 Default, 1 List(values), 2 Range(from, to), 3 Hash { modulus, remainder } } }

/// A value in a bound, or MINVALUE or MAXVALUE.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct BoundDatum {
    /// The value encoded as a key, by which it is compared.
    key: Vec<u8>,
    /// The value as a stored row of one column; empty for MINVALUE and MAXVALUE.
    row: Vec<u8>,
}
tagged! { struct BoundDatum { 1 key, 2 row } }

impl BoundDatum {
    /// A value, which may be NULL, for the part of a partitioning's key at `place`.
    pub fn new(value: &Value, partitioning: &Partitioning, place: usize) -> BoundDatum {
        let mut datum = BoundDatum { key: Vec::new(), row: Vec::new() };
        partitioning.keys[place].encode(value, partitioning.is_exact, &mut datum.key);
        row::encode_row([(1, value), (2, &Value::Bool(true))], &mut datum.row);
        datum
    }

    /// MAXVALUE, or MINVALUE. No value's key begins with either byte.
    pub fn min_or_max_value(greatest: bool) -> BoundDatum {
        BoundDatum { key: vec![if greatest { u8::MAX } else { 0 }], row: Vec::new() }
    }

    /// The bytes by which it is compared.
    pub(in crate::catalog) fn key(&self) -> &[u8] {
        &self.key
    }

    /// Whether it is MAXVALUE.
    pub fn is_maxvalue(&self) -> bool {
        self.key == [u8::MAX]
    }

    /// The value; `None` for MINVALUE and MAXVALUE.
    pub fn value(&self, ty: &Type) -> Result<Option<Value>> {
        if self.row.is_empty() {
            return Ok(None);
        }
        let mut values = [Value::Null];
        row::decode_row(&self.row, &[(1, 0, ty.clone())], &mut values)?;
        Ok(values.into_iter().next())
    }
}

fn bytes(datums: &[BoundDatum]) -> impl Iterator<Item = u8> {
    datums.iter().flat_map(|datum| datum.key.iter().copied())
}

impl PartitionBound {
    /// Whether it is a range that ends where it begins, or before.
    pub fn is_empty(&self) -> bool {
        matches!(self, PartitionBound::Range(from, to) if bytes(from).ge(bytes(to)))
    }

    /// Whether a key could belong to both, unless they are lists.
    fn overlaps(&self, other: &PartitionBound) -> bool {
        use PartitionBound as B;
        match (self, other) {
            (B::Default, B::Default) => true,
            (B::Range(from, to), B::Range(begin, end)) => bytes(from).lt(bytes(end)) && bytes(begin).lt(bytes(to)),
            (B::Hash { modulus, remainder }, B::Hash { modulus: second, remainder: rest }) => {
                let least = *modulus.min(second);
                remainder.checked_rem(least) == rest.checked_rem(least)
            }
            _ => false,
        }
    }

    /// The bytes by which the partitions of a table are sorted.
    fn sort_bytes(&self) -> (bool, Vec<u8>) {
        match self {
            PartitionBound::Default => (true, Vec::new()),
            PartitionBound::List(values) => (false, values.iter().map(|it| it.key.clone()).min().unwrap_or_default()),
            PartitionBound::Range(from, _) => (false, bytes(from).collect()),
            PartitionBound::Hash { modulus, remainder } => {
                (false, [modulus.to_be_bytes(), remainder.to_be_bytes()].concat())
            }
        }
    }
}

impl Partitioning {
    /// A key without partitions.
    pub fn new(strategy: PartitionStrategy, keys: Vec<PartitionKey>) -> Partitioning {
        Partitioning { strategy, keys, is_exact: false, partitions: Vec::new(), listed: SortedBounds::default() }
    }

    /// A partitioning with this strategy and key over `partitions`, which must be sorted.
    pub(super) fn with_partitions(&self, partitions: Vec<Arc<Partition>>) -> Partitioning {
        Partitioning { partitions, is_exact: self.is_exact, ..Partitioning::new(self.strategy, self.keys.clone()) }
    }

    /// A copy with the partitions for which `stays` holds.
    pub fn filter_partitions(&self, stays: impl Fn(TableId) -> bool) -> Partitioning {
        self.with_partitions(self.partitions.iter().filter(|partition| stays(partition.table)).cloned().collect())
    }

    /// Adds a partition whose bound overlaps no other.
    pub fn add(&mut self, partition: Arc<Partition>) {
        let rank = partition.bound.sort_bytes();
        self.partitions.insert(self.partitions.partition_point(|other| other.bound.sort_bytes() < rank), partition);
        self.listed = SortedBounds::default();
    }

    /// The partitions, in the order of their bounds.
    pub fn partitions(&self) -> &[Arc<Partition>] {
        &self.partitions
    }

    /// The first partition to which a key of `bound` could belong.
    pub fn overlapping_partition(&self, bound: &PartitionBound) -> Option<&Arc<Partition>> {
        let PartitionBound::List(values) = bound else {
            // Ranges that end before this one begins come first.
            let is_before = |other: &Arc<Partition>| match (&other.bound, bound) {
                (PartitionBound::Range(_, end), PartitionBound::Range(from, _)) => bytes(end).le(bytes(from)),
                _ => false,
            };
            let rest = &self.partitions[self.partitions.partition_point(is_before)..];
            let is_range = matches!(bound, PartitionBound::Range(..));
            return rest.iter().take(if is_range { 1 } else { rest.len() }).find(|other| other.bound.overlaps(bound));
        };
        let keys: BTreeSet<&Vec<u8>> = values.iter().map(|value| &value.key).collect();
        self.partitions.iter().find(|other| {
            matches!(&other.bound, PartitionBound::List(values) if values.iter().any(|it| keys.contains(&it.key)))
        })
    }

    /// The partition for the keys that no other has.
    pub fn default_partition(&self) -> Option<TableId> {
        self.partitions.last().filter(|last| last.bound == PartitionBound::Default).map(|last| last.table)
    }

    /// The index of the partition that has the rows with this key.
    pub fn route(&self, key: &[Value]) -> Option<usize> {
        let bounded = &self.partitions[..self.partitions.len() - usize::from(self.default_partition().is_some())];
        let found = match self.strategy {
            _ if let [only] = key
                && let Some(number) = only.as_i64()
                && let Some(intervals) = self.listed.integers.get_or_init(|| self.sorted_intervals()) =>
            {
                let at = intervals.partition_point(|interval| interval.last < number);
                intervals.get(at).filter(|interval| interval.first <= number).map(|interval| interval.place)
            }
            PartitionStrategy::List => {
                let (listed, wanted) = (self.listed.values.get_or_init(|| self.sorted_lists()), self.encode_key(key));
                listed.binary_search_by(|(value, _)| value.cmp(&wanted)).ok().map(|at| listed[at].1)
            }
            PartitionStrategy::Range if key.iter().any(Value::is_null) => None,
            PartitionStrategy::Range => {
                let wanted = self.encode_key(key);
                let reaches = |bound: &[BoundDatum]| bytes(bound).le(wanted.iter().copied());
                let at = bounded.partition_point(|it| matches!(&it.bound, PartitionBound::Range(_, to) if reaches(to)));
                bounded
                    .get(at)
                    .filter(|it| matches!(&it.bound, PartitionBound::Range(from, _) if reaches(from)))
                    .map(|_| at)
            }
            PartitionStrategy::Hash if self.is_exact => hash_partition_position(bounded, hash_of_key(key)),
            PartitionStrategy::Hash => hash_partition_position(bounded, legacy_hash_of_key(key)),
        };
        found.or((bounded.len() < self.partitions.len()).then_some(bounded.len()))
    }

    fn encode_key(&self, key: &[Value]) -> Vec<u8> {
        let mut bytes = Vec::with_capacity(32);
        for (place, value) in key.iter().enumerate().take(self.keys.len()) {
            self.keys[place].encode(value, self.is_exact, &mut bytes);
        }
        bytes
    }

    /// Whether a row's partition follows from comparisons of its key. If not, a query has to look in all.
    pub fn can_prune_by_comparison(&self) -> bool {
        let is_blurred = |key: &PartitionKey| match self.strategy {
            PartitionStrategy::Hash => key.ty.is_citext(),
            PartitionStrategy::List | PartitionStrategy::Range => row::may_contain_arrays(&key.ty),
        };
        self.is_exact || !self.keys.iter().any(is_blurred)
    }

    /// The partition that has the rows with this key.
    pub fn table_for(&self, key: &[Value]) -> Option<TableId> {
        self.route(key).map(|place| self.partitions[place].table)
    }

    fn sorted_lists(&self) -> Vec<(Vec<u8>, usize)> {
        let mut listed = Vec::new();
        for (place, partition) in self.partitions.iter().enumerate() {
            if let PartitionBound::List(values) = &partition.bound {
                listed.extend(values.iter().map(|value| (value.key.clone(), place)));
            }
        }
        listed.sort_unstable();
        listed
    }

    /// `None` unless all bounds are lists or ranges of one integer.
    fn sorted_intervals(&self) -> Option<Vec<PartitionInterval>> {
        let [PartitionKey { ty: ty @ (Type::Int2 | Type::Int4 | Type::Int8), .. }] = &self.keys[..] else {
            return None;
        };
        let number = |datum: &BoundDatum| datum.value(ty).ok().map(|value| value?.as_i64());
        let mut intervals = Vec::new();
        for (place, partition) in self.partitions.iter().enumerate() {
            match &partition.bound {
                PartitionBound::List(values) => {
                    for value in values {
                        intervals.extend(number(value)?.map(|only| PartitionInterval {
                            first: only,
                            last: only,
                            place,
                        }));
                    }
                }
                PartitionBound::Range(from, to) => {
                    let first = number(from.first()?)?.unwrap_or(i64::MIN);
                    let last = number(to.first()?)?.map_or(Some(i64::MAX), |end| end.checked_sub(1))?;
                    intervals.push(PartitionInterval { first, last, place });
                }
                PartitionBound::Default => {}
                PartitionBound::Hash { .. } => return None,
            }
        }
        intervals.indirect_sort_by_key(|interval| interval.first);
        Some(intervals)
    }

    /// The columns that its key reads.
    pub fn columns(&self) -> Vec<ColumnId> {
        self.keys
            .iter()
            .flat_map(|key| key.expression.as_ref().map_or_else(|| vec![key.column], StoredSql::columns))
            .collect()
    }
}

/// The index of the partition with this hash. Partitions are sorted by modulus and remainder, so each modulus takes one
/// search.
fn hash_partition_position(partitions: &[Arc<Partition>], hash: u64) -> Option<usize> {
    let numbers = |partition: &Arc<Partition>| match partition.bound {
        PartitionBound::Hash { modulus, remainder } => (modulus, remainder),
        _ => (u64::MAX, u64::MAX),
    };
    let mut first = 0;
    loop {
        let (modulus, _) = numbers(partitions.get(first)?);
        if let Ok(place) = partitions.binary_search_by_key(&(modulus, hash.checked_rem(modulus)?), numbers) {
            return Some(place);
        }
        first = partitions.partition_point(|partition| numbers(partition).0 <= modulus);
    }
}

impl Table {
    /// Makes a partition a table by itself.
    pub fn detach_from_parent(&mut self) {
        self.partition_of = None;
        self.switches.clear();
        std::iter::once(&mut self.primary).chain(&mut self.indexes).for_each(|index| index.parent = None);
    }

    /// The id that a column of another table of the same tree has here.
    pub fn corresponding_column(&self, other: &Table, id: ColumnId) -> ColumnId {
        let place = other.column(id).and_then(|column| self.position_of_name(&column.name));
        place.map_or(id, |place| self.columns[place].id)
    }

    /// For each column, its position in another table of the same tree. Only a row id may have none.
    pub fn column_positions_in(&self, other: &Table) -> Vec<Option<usize>> {
        let place = |column: &crate::catalog::Column| match (column.hidden, column.is_xmin_stamp()) {
            (true, true) => other.xmin_stamp_position(),
            (true, false) => other.rowid_position(),
            (false, _) => other.position_of_name(&column.name),
        };
        self.columns.iter().map(place).collect()
    }

    /// An index of another table of the same tree, over the columns of this one.
    pub fn corresponding_index(&self, other: &Table, index: &Index) -> Index {
        let mut index = Index { is_identity: false, is_clustered: false, ..index.clone() };
        index.columns.iter_mut().for_each(|key| key.column = self.corresponding_column(other, key.column));
        index.include.iter_mut().for_each(|column| *column = self.corresponding_column(other, *column));
        index.stored_sql_mut().for_each(|text| *text = text.remap_columns(&|id| self.corresponding_column(other, id)));
        index
    }
}
