//! Operators: each owns its part of the program and its state, and is pulled for batches of rows.
//!
//! ```text
//!   leaves     scan/ (tables), leaf.rs (values, functions, WITH, system tables)
//!   row-wise   rowwise.rs (filter, project, limit), project_set.rs (set-returning functions)
//!   joins      join/ (nested loop, hash, lookup), and merge_append.rs (ordered inputs as one)
//!   whole      sort.rs, aggregate/, set.rs (distinct, append, set operations), window/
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
use crate::memory::hold::MemoryHold;
use crate::program::{ProgramNode, ProgramOp};
use column::ColumnOperator;
use pull::NextRows;
use quorate_net::runtime::boxed;
use quorate_types::Value;
use quorate_types::error::Result;
use quorate_types::stack;
use std::sync::Arc;

pub use collect::{run_init, run_init_up_to, subquery_value};
pub use scan::ScanOperator;
pub use scan::reduced::{EvaluationSite, next_piece};
pub use scan::single::{KeyRead, allows_row, read_key};
pub use scan::undecoded::{RowReader, UndecodedCell, UndecodedRows};
pub use sort::{SORT_ROW_OVERHEAD, compare_keys, sorted};
pub use spool::CteSpool;

/// Rows that are made at a time, where an operator has the choice.
const BATCH_ROWS: usize = 1_024;

/// An operator with its inputs.
#[derive(quorate_derive::SendSync)]
pub struct Operator {
    state: State,
    /// See [`ProgramNode::origin`].
    origin: usize,
    /// Whether the operator has been pulled, for EXPLAIN ANALYZE.
    is_begun: bool,
    /// In a recursion of routines: the memory charges for the rows that it returned last.
    given: Option<Box<[MemoryHold]>>,
}

enum State {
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
        let state = std::mem::replace(&mut self.state, State::Gone);
        stack::deeper(|| drop(state));
    }
}

impl Operator {
    /// The operator of a tree, at its beginning.
    pub fn new(tree: &Arc<ProgramNode>) -> Operator {
        if !tree.suitability.runs_in_columns() {
            return Operator::by_rows(tree);
        }
        Operator {
            state: State::Columns(Box::new(ColumnOperator::new(tree))),
            origin: tree.origin,
            is_begun: false,
            given: None,
        }
    }

    /// Like [`Self::new`], but the root is always a row operator.
    pub fn by_rows(tree: &Arc<ProgramNode>) -> Operator {
        stack::deeper(|| Operator { state: State::new(tree), origin: tree.origin, is_begun: false, given: None })
    }

    /// The next rows; `None` at the end.
    pub fn next<'s>(&'s mut self, context: &'s mut Context<'_>) -> NextRows<'s> {
        if context.env.profile.is_none() {
            return if context.env.may_recurse() { self.pull_charged(context) } else { self.pull(context) };
        }
        NextRows::new(Box::pin(async move {
            let entered = context.enter(self.origin, !std::mem::replace(&mut self.is_begun, true));
            let rows = self.pull(context).await;
            context.leave(entered, rows.iter().flatten().map(Vec::len).sum());
            rows
        }))
    }

    fn pull_charged<'s>(&'s mut self, context: &'s mut Context<'_>) -> NextRows<'s> {
        NextRows::new(Box::pin(async move {
            self.given = None;
            let rows = self.pull(context).await?;
            let holds = rows.iter().flatten().filter_map(|row| context.env.hold(row).transpose());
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
            State::Columns(operator) => boxed(|| operator.next_rows(context)),
            State::Scan(operator) => boxed(|| operator.next(context)),
            State::Nearest(operator) => boxed(|| operator.next(context)),
            State::Leaf(operator) => boxed(|| async move {
                give_way().await;
                operator.next(context).await
            }),
            State::Rowwise(operator) => boxed(|| operator.next(context)),
            State::ProjectSet(operator) => boxed(|| operator.next(context)),
            State::Gate(operator) => boxed(|| operator.next(context)),
            State::Lock(operator) => boxed(|| operator.next(context)),
            State::Limit(operator) => boxed(|| operator.next(context)),
            State::NestedLoop(operator) => boxed(|| operator.next(context)),
            State::HashJoin(operator) => boxed(|| operator.next(context)),
            State::Lookup(operator) => boxed(|| operator.next(context)),
            State::Probe(operator) => boxed(|| operator.next(context)),
            State::Aggregate(operator) => boxed(|| operator.next(context)),
            State::Sort(operator) => boxed(|| operator.next(context)),
            State::Set(operator) => boxed(|| operator.next(context)),
            State::MergeAppend(operator) => boxed(|| operator.next(context)),
            State::Apply(operator) => boxed(|| operator.next(context)),
            State::Recursive(operator) => boxed(|| operator.next(context)),
            State::Window(operator) => boxed(|| operator.next(context)),
            State::Gone => Box::pin(std::future::ready(Ok(None))),
        })
    }

    /// Whether the end is known without asking, which spares a point statement a second round through its operators.
    pub fn is_exhausted(&self) -> bool {
        match &self.state {
            State::Scan(scan) => scan.is_exhausted(),
            State::Leaf(leaf) => leaf.is_exhausted(),
            State::Rowwise(operator) => operator.is_exhausted(),
            _ => false,
        }
    }

    /// Tells an operator that has not started which values in a slot matter; it may omit rows with other values. Only
    /// scans of system tables use this.
    pub fn ask_for(&mut self, slot: usize, values: &[Value]) {
        stack::deeper(|| match &mut self.state {
            State::Leaf(leaf) => leaf.ask_for(slot, values),
            State::Rowwise(filter) => filter.ask_for(slot, values),
            State::HashJoin(join) => join.ask_for(slot, values),
            _ => {}
        });
    }

    /// Tells an operator that has not started that only its first `rows` rows may be wanted, so that it reads little
    /// ahead.
    pub fn expect(&mut self, rows: usize) {
        stack::deeper(|| match &mut self.state {
            _ if rows >= BATCH_ROWS => {}
            State::Columns(operator) => operator.expect(rows),
            State::Scan(scan) => scan.expect(rows),
            State::Rowwise(operator) => operator.expect(rows),
            State::Lock(operator) => operator.expect(rows),
            State::Gate(gate) => gate.expect(rows),
            State::NestedLoop(join) => join.expect(rows),
            State::HashJoin(join) => join.expect(rows),
            State::Lookup(join) => join.expect(rows),
            State::Apply(apply) => apply.expect(rows),
            _ => {}
        });
    }

    /// Tells an operator that has not started that the caller looks at [`Operator::take_undecoded`] after the last batch.
    pub fn spare_decoding(&mut self) {
        if let State::Scan(scan) = &mut self.state {
            scan.spare_decoding();
        }
    }

    /// The whole result of an operator that has ended without a batch, if it has left one undecoded.
    pub fn take_undecoded(&mut self) -> Option<UndecodedRows> {
        if let State::Scan(scan) = &mut self.state { scan.take_undecoded() } else { None }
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

impl State {
    fn new(tree: &Arc<ProgramNode>) -> State {
        let own = tree.clone();
        match &tree.step {
            ProgramOp::Scan(scan, _) if scan.nearest.is_some() => {
                State::Nearest(Box::new(scan::nearest::NearestScan::new(own)))
            }
            ProgramOp::Scan(..) => State::Scan(Box::new(scan::ScanOperator::new(own))),
            ProgramOp::VirtualScan { .. }
            | ProgramOp::CteScan(_)
            | ProgramOp::FunctionScan { .. }
            | ProgramOp::Values(_)
            | ProgramOp::ValueList(_)
            | ProgramOp::OuterValues
            | ProgramOp::WorkTableScan(_) => State::Leaf(Box::new(leaf::LeafOperator::new(own))),
            ProgramOp::Filter(_) | ProgramOp::Project(_) => {
                State::Rowwise(Box::new(rowwise::RowwiseOperator::new(own)))
            }
            ProgramOp::Gate(_) => State::Gate(Box::new(rowwise::OneTimeFilter::new(own))),
            ProgramOp::ProjectSet(_) => State::ProjectSet(Box::new(project_set::ProjectSet::new(own))),
            ProgramOp::LockRows(..) => State::Lock(Box::new(lock::LockOperator::new(own))),
            ProgramOp::Limit(..) => State::Limit(Box::new(rowwise::LimitOperator::new(own))),
            ProgramOp::NestedLoop { .. } => State::NestedLoop(Box::new(join::NestedLoop::new(own))),
            ProgramOp::HashJoin { .. } => State::HashJoin(Box::new(join::hash::HashJoin::new(own))),
            ProgramOp::LookupJoin { .. } => State::Lookup(Box::new(join::lookup::LookupJoinOperator::new(own))),
            ProgramOp::Probe(..) => State::Probe(Box::new(probe::ProbeOperator::new(own))),
            ProgramOp::Aggregate { .. } => State::Aggregate(Box::new(aggregate::AggregateOperator::new(own))),
            ProgramOp::Sort(..) => State::Sort(Box::new(sort::SortOperator::new(own))),
            ProgramOp::Distinct(_) | ProgramOp::Append(_) | ProgramOp::SetOp(..) => {
                State::Set(Box::new(set::SetOperator::new(own)))
            }
            ProgramOp::MergeAppend(_) => State::MergeAppend(Box::new(merge_append::MergeAppend::new(own))),
            ProgramOp::Recursive(_) => State::Recursive(Box::new(recursive::RecursiveOperator::new(own))),
            ProgramOp::Window(_) => State::Window(Box::new(window::WindowOperator::new(own))),
            // The cache belongs to the Apply or the join above it.
            ProgramOp::Memoize(_) => State::new(&tree.inputs[0]),
            ProgramOp::Apply(..) => State::Apply(Box::new(apply::ApplyOperator::new(own))),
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
pub async fn give_way() {
    tokio::task::coop::consume_budget().await;
}

/// Turns an empty batch into `None`.
fn some_rows(rows: Vec<Row>) -> Option<Vec<Row>> {
    (!rows.is_empty()).then_some(rows)
}
