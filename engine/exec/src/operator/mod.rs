//! Operators: each owns its part of the program and its state, and is pulled for batches of rows.
//!
//! ```text
//!   leaves     scan/ (tables), leaf.rs (values, functions, WITH, system tables)
//!   row-wise   rowwise.rs (filter, project, limit), project_set.rs (set-returning functions)
//!   joins      join/ (nested loop, hash, lookup), and merge_append.rs (ordered inputs as one)
//!   whole      sort.rs, aggregate/, set.rs (distinct, append, set operations), window/
//!   early      presorted.rs (the input of a sort or an aggregation that stops after the first groups)
//!   locks      lock.rs (row locks that the scans cannot take), recheck.rs (rows that change before them)
//!   subquery   apply.rs (in expressions), collect.rs (init plans), probe.rs (relations cached by key)
//!   batches    subquery.rs and batching.rs (shared reads of correlated subqueries and LATERAL)
//!   caches     memoize.rs (their rows by distinct outer values, or for all of them in one pass)
//!   WITH       spool.rs (rows that several scans read), recursive.rs
//! ```
//! The call between them is in pull.rs. Long scans and the operators above them run in column batches (column/).
//!
//! Invariant: a batch is never empty; the end is `None`, and stays so.

mod aggregate;
mod apply;
mod batching;
mod collect;
pub(super) mod column;
mod join;
mod leaf;
mod lock;
mod memoize;
mod merge_append;
mod presorted;
mod probe;
mod project_set;
mod pull;
mod recheck;
mod recursive;
mod rowwise;
mod scan;
mod set;
mod sort;
mod spool;
mod subquery;
mod window;

use crate::Row;
use crate::eval::Context;
use crate::memory::MemoryCharge;
use crate::memory::hold::ValueMemoryGuard;
use crate::program::{ProgramNode, ProgramOp};
use column::ColumnOperator;
use pull::NextRows;
use quorate_net::runtime::box_in_place;
use quorate_types::Value;
use quorate_types::error::Result;
use quorate_types::stack;
use std::sync::Arc;

pub use collect::{run_init_plans, run_init_plans_up_to, subquery_value};
pub use scan::ScanOperator;
pub use scan::pushdown::{EvaluationSite, ScanPiece, next_piece};
pub use scan::single::{KeyRead, allows_row, read_key};
pub use scan::undecoded::{RowReader, UndecodedCell, UndecodedRows};
pub use sort::{SORT_ROW_OVERHEAD, compare_keys, sort_by_keys};
pub use spool::CteSpool;

/// Rows that are made at a time, where an operator has the choice.
const BATCH_ROWS: usize = 1_024;

/// An operator with its inputs.
#[derive(quorate_derive::SendSync)]
pub struct Operator {
    state: RowOperatorState,
    /// See [`ProgramNode::origin`].
    origin: usize,
    /// Whether the operator has been pulled, for EXPLAIN ANALYZE.
    is_begun: bool,
    /// In a recursion of routines: the memory charges for the rows that it returned last.
    given: Option<Box<[ValueMemoryGuard]>>,
}

enum RowOperatorState {
    Columns(Box<ColumnOperator>),
    Scan(Box<scan::ScanOperator>),
    Nearest(Box<scan::nearest::NearestScan>),
    Leaf(Box<leaf::LeafOperator>),
    Rowwise(Box<rowwise::RowwiseOperator>),
    ProjectSet(Box<project_set::ProjectSet>),
    Gate(Box<rowwise::OneTimeFilter>),
    Lock(Box<lock::LockOperator>),
    Limit(Box<rowwise::LimitOperator>),
    NestedLoop(Box<join::NestedLoop>),
    HashJoin(Box<join::hash::HashJoin>),
    Lookup(Box<join::lookup::LookupJoinOperator>),
    Probe(Box<probe::ProbeOperator>),
    Aggregate(Box<aggregate::AggregateOperator>),
    Sort(Box<sort::SortOperator>),
    Set(Box<set::SetOperator>),
    MergeAppend(Box<merge_append::MergeAppend>),
    Apply(Box<apply::ApplyOperator>),
    Window(Box<window::WindowOperator>),
    Recursive(Box<recursive::RecursiveOperator>),
    /// The operator is being dropped.
    Gone,
}

/// Operators own those below them.
impl Drop for Operator {
    fn drop(&mut self) {
        let state = std::mem::replace(&mut self.state, RowOperatorState::Gone);
        stack::with_enough_stack(|| drop(state));
    }
}

impl Operator {
    /// The operator of a tree, at its beginning.
    pub fn new(tree: &Arc<ProgramNode>) -> Operator {
        if !tree.suitability.runs_in_columns() {
            return Operator::new_row_operator(tree);
        }
        Operator {
            state: RowOperatorState::Columns(Box::new(ColumnOperator::new(tree))),
            origin: tree.origin,
            is_begun: false,
            given: None,
        }
    }

    /// Like [`Self::new`], but the root is always a row operator.
    pub fn new_row_operator(tree: &Arc<ProgramNode>) -> Operator {
        stack::with_enough_stack(|| Operator {
            state: RowOperatorState::new(tree),
            origin: tree.origin,
            is_begun: false,
            given: None,
        })
    }

    /// The next rows; `None` at the end.
    pub fn next<'s>(&'s mut self, context: &'s mut Context<'_>) -> NextRows<'s> {
        if context.env.profile.is_none() {
            return if context.env.may_recurse() { self.pull_charged(context) } else { self.pull(context) };
        }
        NextRows::new(Box::pin(async move {
            let entered = context.begin_operator_call(self.origin, !std::mem::replace(&mut self.is_begun, true));
            let rows = self.pull(context).await;
            context.end_operator_call(entered, rows.iter().flatten().map(Vec::len).sum());
            rows
        }))
    }

    fn pull_charged<'s>(&'s mut self, context: &'s mut Context<'_>) -> NextRows<'s> {
        NextRows::new(Box::pin(async move {
            self.given = None;
            let rows = self.pull(context).await?;
            let holds = rows.iter().flatten().filter_map(|row| context.env.charge_held_values(row).transpose());
            self.given = Some(holds.collect::<Result<_>>()?);
            Ok(rows)
        }))
    }

    /// The next rows for a caller that does the measuring itself.
    pub fn pull<'s>(&'s mut self, context: &'s mut Context<'_>) -> NextRows<'s> {
        if self.is_exhausted() {
            return NextRows::ended();
        }
        NextRows::new(match &mut self.state {
            RowOperatorState::Columns(operator) => box_in_place(|| operator.next_rows(context)),
            RowOperatorState::Scan(operator) => box_in_place(|| operator.next(context)),
            RowOperatorState::Nearest(operator) => box_in_place(|| operator.next(context)),
            RowOperatorState::Leaf(operator) => box_in_place(|| async move {
                yield_in_simulation().await;
                operator.next(context).await
            }),
            RowOperatorState::Rowwise(operator) => box_in_place(|| operator.next(context)),
            RowOperatorState::ProjectSet(operator) => box_in_place(|| operator.next(context)),
            RowOperatorState::Gate(operator) => box_in_place(|| operator.next(context)),
            RowOperatorState::Lock(operator) => box_in_place(|| operator.next(context)),
            RowOperatorState::Limit(operator) => box_in_place(|| operator.next(context)),
            RowOperatorState::NestedLoop(operator) => box_in_place(|| operator.next(context)),
            RowOperatorState::HashJoin(operator) => box_in_place(|| operator.next(context)),
            RowOperatorState::Lookup(operator) => box_in_place(|| operator.next(context)),
            RowOperatorState::Probe(operator) => box_in_place(|| operator.next(context)),
            RowOperatorState::Aggregate(operator) => box_in_place(|| operator.next(context)),
            RowOperatorState::Sort(operator) => box_in_place(|| operator.next(context)),
            RowOperatorState::Set(operator) => box_in_place(|| operator.next(context)),
            RowOperatorState::MergeAppend(operator) => box_in_place(|| operator.next(context)),
            RowOperatorState::Apply(operator) => box_in_place(|| operator.next(context)),
            RowOperatorState::Recursive(operator) => box_in_place(|| operator.next(context)),
            RowOperatorState::Window(operator) => box_in_place(|| operator.next(context)),
            RowOperatorState::Gone => Box::pin(std::future::ready(Ok(None))),
        })
    }

    /// Whether the end is known without asking, which spares a point statement a second round through its operators.
    pub fn is_exhausted(&self) -> bool {
        match &self.state {
            RowOperatorState::Scan(scan) => scan.is_exhausted(),
            RowOperatorState::Leaf(leaf) => leaf.is_exhausted(),
            RowOperatorState::Rowwise(operator) => operator.is_exhausted(),
            _ => false,
        }
    }

    /// Tells an operator that has not started which values in a slot matter; it may omit rows with other values. Only
    /// scans of system tables use this.
    pub fn set_wanted_values(&mut self, slot: usize, values: &[Value]) {
        stack::with_enough_stack(|| match &mut self.state {
            RowOperatorState::Leaf(leaf) => leaf.set_wanted_values(slot, values),
            RowOperatorState::Rowwise(filter) => filter.set_wanted_values(slot, values),
            RowOperatorState::HashJoin(join) => join.set_wanted_values(slot, values),
            _ => {}
        });
    }

    /// Tells an operator that has not started that only its first `rows` rows may be wanted, so that it reads little
    /// ahead.
    pub fn set_limit_hint(&mut self, rows: usize) {
        stack::with_enough_stack(|| match &mut self.state {
            _ if rows >= BATCH_ROWS => {}
            RowOperatorState::Columns(operator) => operator.set_limit_hint(rows),
            RowOperatorState::Scan(scan) => scan.set_limit_hint(rows),
            RowOperatorState::Rowwise(operator) => operator.set_limit_hint(rows),
            RowOperatorState::Lock(operator) => operator.set_limit_hint(rows),
            RowOperatorState::Gate(gate) => gate.set_limit_hint(rows),
            RowOperatorState::NestedLoop(join) => join.set_limit_hint(rows),
            RowOperatorState::HashJoin(join) => join.set_limit_hint(rows),
            RowOperatorState::Lookup(join) => join.set_limit_hint(rows),
            RowOperatorState::Apply(apply) => apply.set_limit_hint(rows),
            RowOperatorState::Sort(sort) => sort.set_limit_hint(rows),
            RowOperatorState::Aggregate(aggregate) => aggregate.set_limit_hint(rows),
            RowOperatorState::Window(window) => window.set_limit_hint(rows),
            RowOperatorState::ProjectSet(operator) => operator.set_limit_hint(rows),
            RowOperatorState::Set(set) => set.set_limit_hint(rows),
            RowOperatorState::MergeAppend(merge) => merge.set_limit_hint(rows),
            _ => {}
        });
    }

    /// Tells an operator that has not started that the caller looks at [`Operator::take_undecoded`] after the last batch.
    pub fn allow_undecoded_result(&mut self) {
        if let RowOperatorState::Scan(scan) = &mut self.state {
            scan.allow_undecoded_result();
        }
    }

    /// The whole result of an operator that has ended without a batch, if it has left one undecoded.
    pub fn take_undecoded(&mut self) -> Option<UndecodedRows> {
        if let RowOperatorState::Scan(scan) = &mut self.state { scan.take_undecoded() } else { None }
    }

    /// The operator as one that runs in columns, if it does.
    pub fn as_columns(&mut self) -> Option<&mut ColumnOperator> {
        if let RowOperatorState::Columns(operator) = &mut self.state { Some(operator) } else { None }
    }

    /// All remaining rows, charged to `memory`.
    pub async fn collect_into(&mut self, memory: &mut MemoryCharge, context: &mut Context<'_>) -> Result<Vec<Row>> {
        let mut rows = Vec::new();
        while let Some(batch) = self.next(context).await? {
            memory.charge_rows(&batch)?;
            rows.extend(batch);
        }
        Ok(rows)
    }

    /// All rows that are left, charged until the statement ends.
    pub async fn collect(&mut self, context: &mut Context<'_>) -> Result<Vec<Row>> {
        let mut rows = Vec::new();
        while let Some(batch) = self.next(context).await? {
            context.env.memory.charge_rows(&batch)?;
            rows.extend(batch);
        }
        Ok(rows)
    }
}

impl RowOperatorState {
    fn new(tree: &Arc<ProgramNode>) -> RowOperatorState {
        let own = tree.clone();
        match &tree.step {
            ProgramOp::Scan(scan, _) if scan.nearest.is_some() => {
                RowOperatorState::Nearest(Box::new(scan::nearest::NearestScan::new(own)))
            }
            ProgramOp::Scan(..) => RowOperatorState::Scan(Box::new(scan::ScanOperator::new(own))),
            ProgramOp::VirtualScan { .. }
            | ProgramOp::CteScan(_)
            | ProgramOp::FunctionScan { .. }
            | ProgramOp::Values(_)
            | ProgramOp::ValueList(_)
            | ProgramOp::OuterValues
            | ProgramOp::WorkTableScan(_) => RowOperatorState::Leaf(Box::new(leaf::LeafOperator::new(own))),
            ProgramOp::Filter(_) | ProgramOp::Project(_) => {
                RowOperatorState::Rowwise(Box::new(rowwise::RowwiseOperator::new(own)))
            }
            ProgramOp::Gate(_) => RowOperatorState::Gate(Box::new(rowwise::OneTimeFilter::new(own))),
            ProgramOp::ProjectSet(_) => RowOperatorState::ProjectSet(Box::new(project_set::ProjectSet::new(own))),
            ProgramOp::LockRows(..) => RowOperatorState::Lock(Box::new(lock::LockOperator::new(own))),
            ProgramOp::Limit(..) => RowOperatorState::Limit(Box::new(rowwise::LimitOperator::new(own))),
            ProgramOp::NestedLoop { .. } => RowOperatorState::NestedLoop(Box::new(join::NestedLoop::new(own))),
            ProgramOp::HashJoin { .. } => RowOperatorState::HashJoin(Box::new(join::hash::HashJoin::new(own))),
            ProgramOp::LookupJoin { .. } => {
                RowOperatorState::Lookup(Box::new(join::lookup::LookupJoinOperator::new(own)))
            }
            ProgramOp::Probe(..) => RowOperatorState::Probe(Box::new(probe::ProbeOperator::new(own))),
            ProgramOp::Aggregate { .. } => {
                RowOperatorState::Aggregate(Box::new(aggregate::AggregateOperator::new(own)))
            }
            ProgramOp::Sort { .. } => RowOperatorState::Sort(Box::new(sort::SortOperator::new(own))),
            ProgramOp::Distinct(_) | ProgramOp::Append(_) | ProgramOp::SetOp(..) => {
                RowOperatorState::Set(Box::new(set::SetOperator::new(own)))
            }
            ProgramOp::MergeAppend(_) => RowOperatorState::MergeAppend(Box::new(merge_append::MergeAppend::new(own))),
            ProgramOp::Recursive(_) => RowOperatorState::Recursive(Box::new(recursive::RecursiveOperator::new(own))),
            ProgramOp::Window { .. } => RowOperatorState::Window(Box::new(window::WindowOperator::new(own))),
            // The cache belongs to the Apply or the join above it.
            ProgramOp::Memoize(_) => RowOperatorState::new(&tree.inputs[0]),
            ProgramOp::Apply(..) => RowOperatorState::Apply(Box::new(apply::ApplyOperator::new(own))),
        }
    }
}

/// The number of rows for which an operator reads at a time. It doubles from batch to batch, up to [`BATCH_ROWS`].
struct BatchSize(usize);

impl Default for BatchSize {
    fn default() -> BatchSize {
        BatchSize(BATCH_ROWS)
    }
}

impl BatchSize {
    fn beginning_at(rows: usize) -> BatchSize {
        BatchSize(rows.clamp(1, BATCH_ROWS))
    }

    fn take(&mut self) -> usize {
        let size = self.0;
        self.0 = (2 * size).min(BATCH_ROWS);
        size
    }
}

/// Yields now and then where time stands still while a statement computes, as in a simulation. Elsewhere `NextRows` yields
/// by the clock.
pub async fn yield_in_simulation() {
    tokio::task::coop::consume_budget().await;
}

/// Turns an empty batch into `None`.
fn non_empty_batch(rows: Vec<Row>) -> Option<Vec<Row>> {
    (!rows.is_empty()).then_some(rows)
}
