//! The parts of an [`Index`] beyond plain columns, and the questions that planner and executor ask of one.

use super::codec::tagged;
use super::{ColumnId, Index, IndexColumn, Stored, Table};
use quorate_types::{Collation, collation};

/// When a constraint is checked.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Deferral {
    /// NOT DEFERRABLE.
    #[default]
    Never,
    /// At the end of the statement, unless SET CONSTRAINTS defers it.
    Immediate,
    /// At the end of the transaction, unless SET CONSTRAINTS asks for it earlier.
    Deferred,
}

tagged! { enum Deferral { 0 Never, 1 Immediate, 2 Deferred } }

impl Deferral {
    /// Whether SET CONSTRAINTS can change the timing.
    pub fn is_deferrable(self) -> bool {
        self != Deferral::Never
    }

    /// The clause after the definition of a constraint, with a leading blank.
    pub fn clause(self) -> &'static str {
        match self {
            Deferral::Never => "",
            Deferral::Immediate => " DEFERRABLE",
            Deferral::Deferred => " DEFERRABLE INITIALLY DEFERRED",
        }
    }
}

/// The method after USING. There are two kinds of indexes, ordered and inverted ones; the rest is kept to be shown.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum IndexMethod {
    #[default]
    Btree,
    Hash,
    Brin,
    Gin,
    Gist,
}

tagged! { enum IndexMethod { 0 Btree, 1 Hash, 2 Brin, 3 Gin, 4 Gist } }

impl IndexMethod {
    /// Whether a row has an entry for each term of its keys, rather than one in all.
    pub fn is_inverted(self) -> bool {
        matches!(self, IndexMethod::Gin | IndexMethod::Gist)
    }

    /// Its name in `pg_am`.
    pub fn name(self) -> &'static str {
        match self {
            IndexMethod::Btree => "btree",
            IndexMethod::Hash => "hash",
            IndexMethod::Brin => "brin",
            IndexMethod::Gin => "gin",
            IndexMethod::Gist => "gist",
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
        }
    }
}

/// A key of an index that is computed from the row.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KeyExpression {
    /// The name of the index's column, such as `lower`.
    pub name: String,
    pub sql: Stored,
}

tagged! { struct KeyExpression { 1 name, 2 sql } }

impl IndexColumn {
    /// The column of a key that is an expression, as in `pg_index.indkey`.
    pub const EXPRESSION: ColumnId = ColumnId(0);

    /// The collation whose sort keys stand for the values in entries. The classes for LIKE order by bytes.
    pub fn language(&self) -> Option<Collation> {
        Collation::from_oid(self.collation).filter(|collation| collation.is_linguistic() && self.class == 0)
    }

    /// Whether NULLs come before all values.
    pub fn nulls_first(&self) -> bool {
        self.descending != self.nulls_flipped
    }
}

impl Index {
    /// The keys, each with its expression unless it is a column.
    pub fn keys(&self) -> impl Iterator<Item = (&IndexColumn, Option<&KeyExpression>)> {
        let mut expressions = self.expressions.iter();
        self.columns
            .iter()
            .map(move |key| (key, if key.column == IndexColumn::EXPRESSION { expressions.next() } else { None }))
    }

    /// The expressions and the predicate.
    pub fn texts(&self) -> impl Iterator<Item = &Stored> {
        self.expressions.iter().map(|key| &key.sql).chain(&self.predicate)
    }

    /// Mutable access to the expressions and the predicate.
    pub fn texts_mut(&mut self) -> impl Iterator<Item = &mut Stored> {
        self.expressions.iter_mut().map(|key| &mut key.sql).chain(&mut self.predicate)
    }

    /// Whether entries hold sort keys.
    pub fn is_collated(&self) -> bool {
        self.columns.iter().any(|key| key.collation != 0 && key.language().is_some())
    }

    /// Whether this build would make other entries than the index has. It is then neither read nor written.
    pub fn is_stale(&self) -> bool {
        match self.key_version {
            0 => false,
            version if self.method.is_inverted() => version != quorate_function::inverted::VERSION,
            version => version != collation::KEY_VERSION || !collation::HAS_LOCALES,
        }
    }

    /// Whether SQL is evaluated to find the entry of a row.
    pub fn is_computed(&self) -> bool {
        self.texts().next().is_some()
    }

    /// The columns that the entry of a row depends on, besides those of the primary index; ascending.
    pub fn used_columns(&self) -> Vec<ColumnId> {
        let keys = self.columns.iter().map(|key| key.column).filter(|column| *column != IndexColumn::EXPRESSION);
        let mut columns: Vec<ColumnId> =
            keys.chain(self.include.iter().copied()).chain(self.texts().flat_map(Stored::columns)).collect();
        columns.sort_unstable();
        columns.dedup();
        columns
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
        self.identifies_rows() && self.ready && self.has_keys(columns)
    }

    /// Whether its keys are exactly these columns, in any order.
    pub fn has_keys(&self, columns: &[ColumnId]) -> bool {
        self.columns.len() == columns.len()
            && self.begins_with(columns)
            && columns.iter().all(|column| self.columns.iter().any(|key| key.column == *column))
    }

    /// Whether it holds all rows, and its first keys are these columns in any order.
    pub fn begins_with(&self, columns: &[ColumnId]) -> bool {
        let first =
            self.columns.get(..columns.len()).filter(|_| self.predicate.is_none() && !self.method.is_inverted());
        first.is_some_and(|first| first.iter().all(|key| columns.contains(&key.column)))
    }
}

impl Table {
    /// The index of the PRIMARY KEY, if there is one.
    pub fn primary_key(&self) -> Option<&Index> {
        if self.has_primary_key() { Some(&self.primary) } else { self.indexes.iter().find(|index| index.primary_key) }
    }

    /// Whether this is the index of the PRIMARY KEY.
    pub fn is_primary_key(&self, index: &Index) -> bool {
        self.primary_key().is_some_and(|key| key.id == index.id)
    }

    /// The positions of the INCLUDE columns that the entries of an index hold: those whose values decode exactly.
    pub fn included_places(&self, index: &Index) -> Vec<usize> {
        let places = index.include.iter().filter_map(|column| self.place(*column));
        places.filter(|place| quorate_types::row::is_exact_in_key(&self.columns[*place].ty)).collect()
    }
}
