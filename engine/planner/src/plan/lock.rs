//! Row locks in a plan: their modes, and the operator that takes them above joins, filters and sorts.

use super::partition::RouteStep;
use super::{Expr, Node, Scan};
use quorate_base::{LockMode, LockWait};

/// FOR UPDATE or FOR SHARE, or the locks of UPDATE and DELETE.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LockSpec {
    /// The strength of the lock.
    pub mode: LockMode,
    /// The behaviour when the row is already locked.
    pub wait: LockWait,
    /// Whether the transaction fails if the lock was lost and the row has changed. A row that is locked to be written
    /// does not need this, since its write is validated anyway.
    pub must_hold: bool,
}

impl std::fmt::Display for LockSpec {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self.mode {
            LockMode::Update => "FOR UPDATE",
            LockMode::NoKeyUpdate => "FOR NO KEY UPDATE",
            LockMode::Share => "FOR SHARE",
            LockMode::KeyShare => "FOR KEY SHARE",
        })?;
        f.write_str(match self.wait {
            LockWait::Wait => "",
            LockWait::NoWait => " NOWAIT",
            LockWait::SkipLocked => " SKIP LOCKED",
        })
    }
}

/// The details of [`super::NodeKind::LockRows`]. Expressions and slots are over its input row.
#[derive(Debug)]
pub struct LockRows {
    pub marks: Vec<RowMark>,
    /// Rows for which it is not true pass without a lock.
    pub condition: Option<Expr>,
    /// The most rows that the nodes above read.
    pub limit: Option<Expr>,
    /// The query has ORDER BY, by which applications avoid deadlocks.
    pub is_ordered: bool,
    /// For a query whose caller may take its rows bit by bit, and which therefore cannot start again: how to bring a row up to date
    /// after the locked columns have been replaced by their newest values.
    pub recheck: Option<RecheckPlan>,
}

/// The parts of the query below `LockRows` that depend on the locked rows.
#[derive(Debug, Default)]
pub struct RecheckPlan {
    /// In the order of evaluation.
    pub steps: Vec<RecheckStep>,
    /// Queries of one value, which see the row as their outer row.
    pub subqueries: Vec<Node>,
}

/// A condition or a computed column of a [`RecheckPlan`].
#[derive(Debug)]
pub struct RecheckStep {
    /// The step is taken if one of these slots has changed.
    pub reads: Vec<usize>,
    pub value: RecheckValue,
    pub action: RecheckAction,
}

/// The source of a [`RecheckStep`]'s value.
#[derive(Debug)]
pub enum RecheckValue {
    Expr(Expr),
    /// A position in [`RecheckPlan::subqueries`].
    Subquery(usize),
}

/// The use of a [`RecheckStep`]'s value.
#[derive(Debug)]
pub enum RecheckAction {
    /// The row is dropped unless it is true.
    Test,
    /// These slots, of the partner in an outer join, become NULL unless it is true.
    Match(Vec<usize>),
    /// It goes into this slot.
    Compute(usize),
}

/// A table of FROM whose rows are locked.
#[derive(Debug)]
pub struct RowMark {
    pub alias: String,
    pub lock: LockSpec,
    /// A slot that is NULL exactly where an outer join has found no row of the table.
    pub witness: usize,
    /// The way to the one of `leaves` that stores a row.
    pub route: RouteStep,
    pub leaves: Vec<RowMarkPartition>,
}

/// A table or partition that stores rows of a [`RowMark`].
#[derive(Clone, Debug)]
pub struct RowMarkPartition {
    /// The locking read by primary key; it has no spans.
    pub scan: Scan,
    /// The slot of each column of `scan`. Those of the primary key come first.
    pub slots: Vec<usize>,
}
