//! The parts of an [`Index`] beyond plain columns, and the questions that planner and executor ask of one.

use crate::catalog::codec::tagged;
use crate::catalog::{ColumnId, Index, IndexColumn, StoredSql, Table};
use quorate_function::inverted::TermOpClass;
use quorate_types::{Collation, collation};
use quorate_vector::{DistanceMetric, Precision};

/// When a constraint is checked.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Deferrability {
    /// NOT DEFERRABLE.
    #[default]
    Never,
    /// At the end of the statement, unless SET CONSTRAINTS defers it.
    Immediate,
    /// At the end of the transaction, unless SET CONSTRAINTS asks for it earlier.
    Deferred,
}

tagged! { enum Deferrability { 0 Never, 1 Immediate, 2 Deferred } }

impl Deferrability {
    /// Whether SET CONSTRAINTS can change the timing.
    pub fn is_deferrable(self) -> bool {
        self != Deferrability::Never
    }

    /// The clause after the definition of a constraint, with a leading blank.
    pub fn clause(self) -> &'static str {
        match self {
            Deferrability::Never => "",
            Deferrability::Immediate => " DEFERRABLE",
            Deferrability::Deferred => " DEFERRABLE INITIALLY DEFERRED",
        }
    }
}

/// The method after USING. An index is ordered, inverted or a vector index; the rest is kept to be shown.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum IndexMethod {
    #[default]
    Btree,
    Hash,
    Brin,
    Gin,
    Gist,
    Spgist,
    /// The method of the extension `bloom`.
    Bloom,
    /// The two methods of the extension `vector`, which make the same index.
    Hnsw,
    Ivfflat,
}

tagged! { enum IndexMethod { 0 Btree, 1 Hash, 2 Brin, 3 Gin, 4 Gist, 5 Spgist, 6 Bloom, 7 Hnsw, 8 Ivfflat } }

impl IndexMethod {
    /// All methods, whether or not their extensions are installed.
    pub const ALL: [IndexMethod; 9] = {
        use IndexMethod::{Bloom, Brin, Btree, Gin, Gist, Hash, Hnsw, Ivfflat, Spgist};
        [Btree, Hash, Brin, Gin, Gist, Spgist, Bloom, Hnsw, Ivfflat]
    };

    /// Whether a row has one entry, in the order of its keys.
    pub fn is_ordered(self) -> bool {
        matches!(self, IndexMethod::Btree | IndexMethod::Hash | IndexMethod::Brin)
    }

    /// Whether rows are grouped by the nearness of their vectors.
    pub fn is_vector(self) -> bool {
        matches!(self, IndexMethod::Hnsw | IndexMethod::Ivfflat)
    }

    /// The extension that brings it.
    pub fn extension(self) -> Option<&'static str> {
        (self == IndexMethod::Bloom).then_some("bloom").or(self.is_vector().then_some("vector"))
    }

    /// Whether a row has an entry for each term of its keys, rather than one in all.
    pub fn is_inverted(self) -> bool {
        matches!(self, IndexMethod::Gin | IndexMethod::Gist | IndexMethod::Spgist | IndexMethod::Bloom)
    }

    /// Its name in `pg_am`.
    pub fn name(self) -> &'static str {
        match self {
            IndexMethod::Btree => "btree",
            IndexMethod::Hash => "hash",
            IndexMethod::Brin => "brin",
            IndexMethod::Gin => "gin",
            IndexMethod::Gist => "gist",
            IndexMethod::Spgist => "spgist",
            IndexMethod::Bloom => "bloom",
            IndexMethod::Hnsw => "hnsw",
            IndexMethod::Ivfflat => "ivfflat",
        }
    }

    /// Its OID in `pg_am`.
    pub fn oid(self) -> u32 {
        match self {
            IndexMethod::Btree => 403,
            IndexMethod::Hash => 405,
            IndexMethod::Brin => 3_580,
            IndexMethod::Gin => 2_742,
            IndexMethod::Gist => 783,
            IndexMethod::Spgist => 4_000,
            IndexMethod::Bloom => 13_999,
            IndexMethod::Hnsw => 13_998,
            IndexMethod::Ivfflat => 13_997,
        }
    }
}

/// The operator of a key of an exclusion constraint.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum ExclusionOperator {
    #[default]
    Equal,
    Unequal,
    Overlapping,
    Adjacent,
}

tagged! { enum ExclusionOperator { 0 Equal, 1 Unequal, 2 Overlapping, 3 Adjacent } }

impl ExclusionOperator {
    /// As written in SQL.
    pub fn symbol(self) -> &'static str {
        match self {
            ExclusionOperator::Equal => "=",
            ExclusionOperator::Unequal => "<>",
            ExclusionOperator::Overlapping => "&&",
            ExclusionOperator::Adjacent => "-|-",
        }
    }

    /// The operator with this symbol.
    pub fn of_symbol(symbol: &str) -> Option<ExclusionOperator> {
        [
            ExclusionOperator::Equal,
            ExclusionOperator::Unequal,
            ExclusionOperator::Overlapping,
            ExclusionOperator::Adjacent,
        ]
        .into_iter()
        .find(|it| it.symbol() == symbol)
    }
}

/// The keys of the one more entry that a row has in some inverted indexes, by position. It lets a search for the
/// bookings of one room at one time read neither other rooms nor other times.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct InvertedIndexGrouping {
    /// Rows with equal values in these keys form a group.
    pub equal: Vec<usize>,
    /// The key whose terms order a group.
    pub ordering: Option<usize>,
}

/// The vectors that a vector index holds, and the distance that it serves.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct VectorKey {
    pub precision: Precision,
    /// The measure of the class's operator: `L2`, `NegativeInnerProduct` or `Cosine`.
    pub metric: DistanceMetric,
    pub dimensions: usize,
    /// The number of rows above which a cell is split.
    pub cell_size: usize,
}

impl VectorKey {
    /// The name of the option that sets [`VectorKey::cell_size`].
    pub const CELL_SIZE_OPTION: &str = "cell_size";
    /// The least and the greatest value of that option.
    pub const CELL_SIZE_BOUNDS: (i32, i32) = (8, 1_024);
    const DEFAULT_CELL_SIZE: i32 = 256;
}

/// The value of an integer option. PostgreSQL rounds a fraction.
pub(crate) fn integer_option(value: &str) -> Option<i32> {
    let number: f64 = Some(value).filter(|value| value.len() < 32)?.parse().ok()?;
    (number.abs() <= f64::from(i32::MAX)).then(|| number.round_ties_even() as i32)
}

/// A key of an index that is computed from the row.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KeyExpression {
    /// The name of the index's column, such as `lower`.
    pub name: String,
    pub sql: StoredSql,
}

tagged! { struct KeyExpression { 1 name, 2 sql } }

impl IndexColumn {
    /// The column of a key that is an expression, as in `pg_index.indkey`.
    pub const EXPRESSION_COLUMN_ID: ColumnId = ColumnId(0);

    /// The collation whose sort keys stand for the values in entries. The classes for LIKE order by bytes.
    pub fn sort_key_collation(&self) -> Option<Collation> {
        let defined = || Collation::defined(self.collation, collation::CollationRules(self.rules));
        let collation = if self.rules == 0 { Collation::from_oid(self.collation)? } else { defined() };
        Some(collation).filter(|collation| collation.is_linguistic() && self.class == 0)
    }

    /// The key in another collation; without one, it orders by bytes.
    pub fn in_collation(self, collation: Option<Collation>) -> IndexColumn {
        let rules = collation.filter(|collation| !collation.is_built_in()).map_or(0, |collation| collation.rules().0);
        IndexColumn { collation: collation.map_or(0, Collation::oid), rules, ..self }
    }

    /// Whether strings that differ may have the same key.
    pub fn is_nondeterministic(&self) -> bool {
        !collation::CollationRules(self.rules).is_deterministic()
    }

    /// Whether NULLs come before all values.
    pub fn nulls_first(&self) -> bool {
        self.descending != self.nulls_flipped
    }
}

impl Index {
    /// The identity of the index in the system tables, in `regclass` values, in comments and in dependencies. Unlike
    /// the id, it outlasts TRUNCATE, REINDEX and rewrites, from cluster version 7 on. A partitioned index has no
    /// entries, so its id is its OID.
    pub fn oid(&self) -> u32 {
        self.first_id.unwrap_or(self.id).0
    }

    /// The keys, each with its expression unless it is a column.
    pub fn keys(&self) -> impl Iterator<Item = (&IndexColumn, Option<&KeyExpression>)> {
        let mut expressions = self.expressions.iter();
        self.columns.iter().map(move |key| {
            (key, if key.column == IndexColumn::EXPRESSION_COLUMN_ID { expressions.next() } else { None })
        })
    }

    /// The expressions and the predicate.
    pub fn stored_sql(&self) -> impl Iterator<Item = &StoredSql> {
        self.expressions.iter().map(|key| &key.sql).chain(&self.predicate)
    }

    /// Mutable access to the expressions and the predicate.
    pub fn stored_sql_mut(&mut self) -> impl Iterator<Item = &mut StoredSql> {
        self.expressions.iter_mut().map(|key| &mut key.sql).chain(&mut self.predicate)
    }

    /// The grouping of an inverted index that excludes rows, or that has both plain keys and intervals.
    pub fn grouping(&self) -> Option<InvertedIndexGrouping> {
        if !self.method.is_inverted() {
            return None;
        }
        let class = |at: usize| self.columns[at].term_class();
        let (all, clash) = (0..self.columns.len(), |at: usize| self.exclusion.get(at).copied());
        let is_equal =
            |at: &usize| clash(*at).map_or(class(*at) == Some(TermOpClass::Plain), |it| it == ExclusionOperator::Equal);
        let (equal, others): (Vec<usize>, Vec<usize>) = all.partition(is_equal);
        let is_interval = |at: &&usize| {
            matches!(class(**at), Some(TermOpClass::Range | TermOpClass::Network))
                && clash(**at) != Some(ExclusionOperator::Unequal)
        };
        let interval = others.iter().find(is_interval);
        let is_grouped = !self.exclusion.is_empty() || interval.is_some() && !equal.is_empty();
        is_grouped.then(|| InvertedIndexGrouping { equal, ordering: interval.or(others.first()).copied() })
    }

    /// The only key of a vector index; `None` for other indexes.
    pub fn vector_key(&self) -> Option<VectorKey> {
        let key = self.columns.first().filter(|_| self.method.is_vector())?;
        let (precision, metric) = key.operator_class()?.distance()?;
        let (least, most) = VectorKey::CELL_SIZE_BOUNDS;
        let cell_size =
            self.option(VectorKey::CELL_SIZE_OPTION).unwrap_or(VectorKey::DEFAULT_CELL_SIZE).clamp(least, most);
        Some(VectorKey { precision, metric, dimensions: self.dimensions as usize, cell_size: cell_size as usize })
    }

    /// The value of an integer option, if it is set.
    pub(crate) fn option(&self, name: &str) -> Option<i32> {
        self.options.iter().find(|(known, _)| known == name).and_then(|(_, value)| integer_option(value))
    }

    /// Whether nodes of cluster version 4 make the same entries and checks.
    pub fn is_of_version_4(&self) -> bool {
        self.exclusion.is_empty()
            && !self.method.is_vector()
            && (self.include.is_empty() || !self.method.is_inverted())
            && self.columns.iter().filter_map(IndexColumn::operator_class).all(|it| it.is_of_version_4())
    }

    /// Whether it can hold the rows as their primary key. Two rows may share a deferrable key for a while, and the keys of rows
    /// must not depend on the version of a collation. Otherwise the rows get a hidden id.
    pub fn can_be_primary_index(&self) -> bool {
        !self.deferral.is_deferrable() && !self.columns.iter().any(IndexColumn::is_nondeterministic)
    }

    /// Whether entries hold sort keys.
    pub fn is_collated(&self) -> bool {
        self.columns.iter().any(|key| key.collation != 0 && key.sort_key_collation().is_some())
    }

    /// Whether this build would make other entries than the index has. It is then neither read nor written.
    pub fn is_stale(&self) -> bool {
        match self.key_version {
            0 => false,
            version if self.method.is_inverted() => version != quorate_function::inverted::TERM_FORMAT_VERSION,
            version if self.method.is_vector() => version != quorate_vector::INDEX_VERSION,
            version => version != collation::SORT_KEY_VERSION || !collation::HAS_LOCALES,
        }
    }

    /// Whether SQL is evaluated to find the entry of a row.
    pub fn is_computed(&self) -> bool {
        self.stored_sql().next().is_some()
    }

    /// The columns that the entry of a row depends on, besides those of the primary index; ascending.
    pub fn used_columns(&self) -> Vec<ColumnId> {
        let keys =
            self.columns.iter().map(|key| key.column).filter(|column| *column != IndexColumn::EXPRESSION_COLUMN_ID);
        let mut columns: Vec<ColumnId> =
            keys.chain(self.include.iter().copied()).chain(self.stored_sql().flat_map(StoredSql::columns)).collect();
        columns.sort_unstable();
        columns.dedup();
        columns
    }

    /// Whether it refuses a row because of another one.
    pub fn is_unique_or_exclusion(&self) -> bool {
        self.unique || !self.exclusion.is_empty()
    }

    /// Whether its keys are distinct at all times. Those of a deferrable constraint are only once it is checked.
    pub fn is_always_unique(&self) -> bool {
        self.unique && !self.deferral.is_deferrable()
    }

    /// Whether its columns identify a row of the table, so that a foreign key may refer to them.
    pub fn identifies_rows(&self) -> bool {
        self.is_always_unique() && !self.is_computed()
    }

    /// Whether values can be decoded from its entries, so that rows need not be fetched.
    pub fn is_decodable(&self) -> bool {
        self.expressions.is_empty() && self.key_version == 0 && !self.columns.iter().any(|key| key.nulls_flipped)
    }

    /// Whether a foreign key to these columns, in any order, can rely on it.
    pub fn is_unique_over(&self, columns: &[ColumnId]) -> bool {
        self.identifies_rows()
            && self.ready
            && self.has_keys(columns)
            && !self.columns.iter().any(|key| key.has_own_equality)
    }

    /// Whether its keys are exactly these columns, in any order.
    pub fn has_keys(&self, columns: &[ColumnId]) -> bool {
        self.columns.len() == columns.len()
            && self.begins_with(columns)
            && columns.iter().all(|column| self.columns.iter().any(|key| key.column == *column))
    }

    /// Whether it holds all rows, and its first keys are these columns in any order.
    pub fn begins_with(&self, columns: &[ColumnId]) -> bool {
        let first = self.columns.get(..columns.len()).filter(|_| self.predicate.is_none() && self.method.is_ordered());
        first.is_some_and(|first| first.iter().all(|key| columns.contains(&key.column)))
    }
}

impl Table {
    /// Marks the index of this name for CLUSTER, and no other.
    pub fn set_clustered(&mut self, index: Option<&str>) {
        for own in std::iter::once(&mut self.primary).chain(&mut self.indexes) {
            own.is_clustered = Some(own.name.as_str()) == index;
        }
    }

    /// The index of the PRIMARY KEY, if there is one.
    pub fn primary_key(&self) -> Option<&Index> {
        if self.has_primary_key() { Some(&self.primary) } else { self.indexes.iter().find(|index| index.primary_key) }
    }

    /// Whether this is the index of the PRIMARY KEY.
    pub fn is_primary_key(&self, index: &Index) -> bool {
        self.primary_key().is_some_and(|key| key.id == index.id)
    }

    /// The names of an index's columns in `pg_attribute`: its keys, then those of INCLUDE.
    pub fn index_attribute_names<'t>(&'t self, index: &'t Index) -> Vec<&'t str> {
        let name = |id| self.column(id).map(|column| column.name.as_str());
        let keys = index.keys().filter_map(|(key, expression)| match expression {
            Some(expression) => Some(expression.name.as_str()),
            None => name(key.column),
        });
        keys.chain(index.include.iter().filter_map(|id| name(*id))).collect()
    }

    /// The positions of the INCLUDE columns that the entries of an index hold: those whose values decode exactly.
    pub fn included_positions(&self, index: &Index) -> Vec<usize> {
        let held = index.include.iter().filter(|_| index.method.is_ordered());
        let places = held.filter_map(|column| self.column_position(*column));
        places.filter(|place| quorate_types::row::round_trips_through_key(&self.columns[*place].ty)).collect()
    }
}
