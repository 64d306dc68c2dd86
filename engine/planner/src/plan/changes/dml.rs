//! Changes of rows, as data.
//!
//! ```text
//!  Insert.source ─► rows of the table (one value per column, defaults filled in, assignment casts done)
//!                   ─► NOT NULL, checks ─► primary and unique keys (ON CONFLICT) ─► foreign keys ─► returning
//!  Update.source ─► old row of the table (slots 0..n, locked) ++ values of FROM (slots n..)
//!                   ─► set: new value per changed column, over the source row ─► as above
//!  Delete.source ─► old row of the table (slots 0..n, locked) ++ values of USING (slots n..)
//! ```
//! `n` is `table.columns.len()`, hidden columns included; the hidden row id of a table without primary key is filled
//! in by the executor where the source has NULL in it.

use super::rules::WriteRules;
use crate::catalog::{IndexId, Table};
use crate::plan::Plan;
use crate::plan::analysis::implication::{ConstantOrigin, implies, normalize_condition};
use crate::plan::expr::Expr;
use crate::plan::logical::ColId;
use crate::plan::node::{CteId, Node};
use quorate_base::LockMode;
use quorate_types::Value;
use quorate_types::error::{Error, SqlState};
use std::sync::Arc;

#[derive(Clone, Debug)]
pub struct Insert {
    /// The table that gets the rows.
    pub table: Arc<Table>,
    /// The rows: one value per column of the table.
    pub source: Node,
    /// ON CONFLICT.
    pub on_conflict: Option<OnConflict>,
    /// The constraints of the table, also for ON CONFLICT DO UPDATE.
    pub rules: Arc<WriteRules>,
    /// RETURNING, over the new row.
    pub returning: Option<Vec<Expr>>,
}

/// ON CONFLICT.
#[derive(Clone, Debug)]
pub struct OnConflict {
    /// The primary and unique indexes whose conflicts are meant; `None`: all (DO NOTHING only).
    pub arbiters: Option<Vec<IndexId>>,
    /// Set until the optimizer has chosen among the arbiters.
    pub open: Option<Box<ParameterizedConflictTarget>>,
    /// DO UPDATE; `None` is DO NOTHING.
    pub update: Option<ConflictUpdate>,
}

/// `ON CONFLICT (a) WHERE b = $1`: the values of the parameters decide which partial index is meant.
#[derive(Clone, Debug)]
pub struct ParameterizedConflictTarget {
    pub condition: Expr,
    /// The indexes that are meant whatever the values are.
    pub certain: Vec<IndexId>,
    /// The other indexes with the target's keys, and their predicates.
    pub candidates: Vec<(IndexId, Expr)>,
}

impl ParameterizedConflictTarget {
    /// The indexes whose predicates follow from the condition with these values.
    pub(crate) fn arbiters(&self, values: &[Value]) -> Vec<IndexId> {
        let fact = normalize_condition(&self.condition, ConstantOrigin::Given(values));
        let chosen = self.candidates.iter().filter(|(_, predicate)| implies(&fact, predicate));
        self.certain.iter().chain(chosen.map(|(id, _)| id)).copied().collect()
    }

    /// The error of a target that names no index.
    pub(crate) fn no_matching_index_error() -> Error {
        let message = "there is no unique or exclusion constraint matching the ON CONFLICT specification";
        Error::new(SqlState::INVALID_COLUMN_REFERENCE, message)
    }
}

/// DO UPDATE; expressions see the existing row (slots 0..n) and `excluded` (slots n..2n).
#[derive(Clone, Debug)]
pub struct ConflictUpdate {
    /// Positions in `table.columns` and their new values.
    pub set: Vec<(usize, Expr)>,
    /// WHERE: rows for which it is not true are left alone.
    pub filter: Option<Expr>,
    /// If SET or WHERE has subqueries, a query computes both, and `set` is over its one row. It is kept among the WITH queries,
    /// and sees the two rows outside, as these columns.
    pub query: Option<(CteId, Vec<ColId>)>,
    /// The lock on the existing row.
    pub lock: LockMode,
}

#[derive(Clone, Debug)]
pub struct Update {
    /// The table that is updated.
    pub table: Arc<Table>,
    /// Old rows, locked, followed by values of FROM. A row may come more than once; the first counts.
    pub source: Node,
    /// Positions of the table's columns that the source only passes on.
    pub passed: Vec<usize>,
    /// Positions in `table.columns` and their new values over the source row.
    pub set: Vec<(usize, Expr)>,
    /// The constraints that the changed columns are part of.
    pub rules: Arc<WriteRules>,
    /// RETURNING, over the new row followed by the values of FROM.
    pub returning: Option<Vec<Expr>>,
}

#[derive(Clone, Debug)]
pub struct Delete {
    /// The table that rows are deleted from.
    pub table: Arc<Table>,
    /// Old rows, locked, followed by values of USING. A row may come more than once; the first counts.
    pub source: Node,
    /// Positions of the table's columns that the source only passes on.
    pub passed: Vec<usize>,
    /// The foreign keys that point to the table.
    pub rules: Arc<WriteRules>,
    /// RETURNING, over the source row.
    pub returning: Option<Vec<Expr>>,
}

/// A CHECK constraint, bound.
#[derive(Clone, Debug)]
pub struct TableCheck {
    /// The name of the constraint.
    pub name: String,
    /// Over a row of the table; fails if false (not if NULL).
    pub condition: Expr,
}

/// MERGE. Its source has chosen the action and computed the new values for each row.
#[derive(Clone, Debug)]
pub struct Merge {
    pub table: Arc<Table>,
    /// The old row, locked if it changes, or NULLs; then the index of the action in `actions`, or NULL for none; then new values.
    pub source: Node,
    /// Positions of the table's columns that the source only passes on.
    pub passed: Vec<usize>,
    pub actions: Vec<MergeAction>,
    pub rules: Arc<WriteRules>,
}

/// The action of one WHEN clause.
#[derive(Clone, Debug)]
pub enum MergeAction {
    /// The new row begins at this slot of the source.
    Insert(usize),
    /// Positions in `table.columns`, and the slots of their new values.
    Update(Vec<(usize, usize)>),
    Delete,
    Nothing,
}

/// One part of a statement whose WITH queries change rows. Parts run in turn, and each reads the tables as they were before the
/// first.
#[derive(Clone, Debug)]
pub struct DmlPart {
    /// It uses the init plans and WITH queries of the whole statement.
    pub plan: Arc<Plan>,
    /// The WITH query that its rows are; `None` for the main part, whose rows are the result.
    pub cte: Option<CteId>,
    /// The number of init plans that must have run before it.
    pub init: usize,
}
