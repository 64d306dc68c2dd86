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
use crate::memory::hold::Hold;
use crate::program::{Step, Tree};
use column::ColumnOperator;
use pull::Pull;
use quorate_net::runtime::boxed;
use quorate_types::Value;
use quorate_types::error::Result;
use quorate_types::stack;
use std::sync::Arc;

pub use batching::Batching;
pub use collect::{run_init, run_init_up_to, subquery_value};
pub use column::Suitability;
pub use join::hash::{Hashed, Table, table};
pub use scan::ScanOperator;
pub use scan::reduced::{Evaluation, next_piece};
pub use scan::single::{KeyRead, allows_row, read_key};
pub use scan::undecoded::{Cell, RowReader, UndecodedRows};
pub use scan::uses::adapt_scans;
pub use sort::{SORTED, compare_keys, sorted};
pub use spool::Spool;

/// Rows that are made at a time, where an operator has the choice.
const BATCH: usize = 1_024;

/// An operator with its inputs.
#[derive(quorate_derive::SendSync)]
pub struct Operator {
    state: State,
    /// See [`Tree::origin`].
    origin: usize,
    /// Whether the operator has been pulled, for EXPLAIN ANALYZE.
    is_begun: bool,
    /// In a recursion of routines: the memory charges for the rows that it returned last.
    given: Option<Box<[Hold]>>,
}

enum State {
    Columns(Box<ColumnOperator>),
    Scan(Box<scan::ScanOperator>),
    Nearest(Box<scan::nearest::NearestScan>),
    Leaf(Box<leaf::Leaf>),
    Rowwise(Box<rowwise::Rowwise>),
    ProjectSet(Box<project_set::ProjectSet>),
    Gate(Box<rowwise::Gate>),
    Lock(Box<lock::LockOperator>),
    Limit(Box<rowwise::Limit>),
    NestedLoop(Box<join::NestedLoop>),
    HashJoin(Box<join::hash::HashJoin>),
    Lookup(Box<join::lookup::Lookup>),
    Probe(Box<probe::Probe>),
    Aggregate(Box<aggregate::Aggregate>),
    Sort(Box<sort::Sort>),
    Set(Box<set::Set>),
    MergeAppend(Box<merge_append::MergeAppend>),
    Apply(Box<apply::Apply>),
    Window(Box<window::WindowOperator>),
    Recursive(Box<recursive::Recursive>),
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
    pub fn new(tree: &Arc<Tree>) -> Operator {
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
    pub fn by_rows(tree: &Arc<Tree>) -> Operator {
        stack::deeper(|| Operator { state: State::new(tree), origin: tree.origin, is_begun: false, given: None })
    }

    /// The next rows; `None` at the end.
    pub fn next<'s>(&'s mut self, context: &'s mut Context<'_>) -> Pull<'s> {
        if context.env.profile.is_none() {
            return if context.env.may_recurse() { self.pull_charged(context) } else { self.pull(context) };
        }
        Pull::new(Box::pin(async move {
            let entered = context.enter(self.origin, !std::mem::replace(&mut self.is_begun, true));
            let rows = self.pull(context).await;
            context.leave(entered, rows.iter().flatten().map(Vec::len).sum());
            rows
        }))
    }

    fn pull_charged<'s>(&'s mut self, context: &'s mut Context<'_>) -> Pull<'s> {
        Pull::new(Box::pin(async move {
            self.given = None;
            let rows = self.pull(context).await?;
            let holds = rows.iter().flatten().filter_map(|row| context.env.hold(row).transpose());
            self.given = Some(holds.collect::<Result<_>>()?);
            Ok(rows)
        }))
    }

    /// The next rows for a caller that does the measuring itself.
    pub fn pull<'s>(&'s mut self, context: &'s mut Context<'_>) -> Pull<'s> {
        if self.is_exhausted() {
            return Pull::ended();
        }
        Pull::new(match &mut self.state {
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
            _ if rows >= BATCH => {}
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
    fn new(tree: &Arc<Tree>) -> State {
        let own = tree.clone();
        match &tree.step {
            Step::Scan(scan, _) if scan.nearest.is_some() => {
                State::Nearest(Box::new(scan::nearest::NearestScan::new(own)))
            }
            Step::Scan(..) => State::Scan(Box::new(scan::ScanOperator::new(own))),
            Step::VirtualScan { .. }
            | Step::CteScan(_)
            | Step::FunctionScan { .. }
            | Step::Values(_)
            | Step::ValueList(_)
            | Step::OuterValues
            | Step::WorkTableScan(_) => State::Leaf(Box::new(leaf::Leaf::new(own))),
            Step::Filter(_) | Step::Project(_) => State::Rowwise(Box::new(rowwise::Rowwise::new(own))),
            Step::Gate(_) => State::Gate(Box::new(rowwise::Gate::new(own))),
            Step::ProjectSet(_) => State::ProjectSet(Box::new(project_set::ProjectSet::new(own))),
            Step::LockRows(..) => State::Lock(Box::new(lock::LockOperator::new(own))),
            Step::Limit(..) => State::Limit(Box::new(rowwise::Limit::new(own))),
            Step::NestedLoop { .. } => State::NestedLoop(Box::new(join::NestedLoop::new(own))),
            Step::HashJoin { .. } => State::HashJoin(Box::new(join::hash::HashJoin::new(own))),
            Step::LookupJoin { .. } => State::Lookup(Box::new(join::lookup::Lookup::new(own))),
            Step::Probe(..) => State::Probe(Box::new(probe::Probe::new(own))),
            Step::Aggregate { .. } => State::Aggregate(Box::new(aggregate::Aggregate::new(own))),
            Step::Sort(..) => State::Sort(Box::new(sort::Sort::new(own))),
            Step::Distinct(_) | Step::Append(_) | Step::SetOp(..) => State::Set(Box::new(set::Set::new(own))),
            Step::MergeAppend(_) => State::MergeAppend(Box::new(merge_append::MergeAppend::new(own))),
            Step::Recursive(_) => State::Recursive(Box::new(recursive::Recursive::new(own))),
            Step::Window(_) => State::Window(Box::new(window::WindowOperator::new(own))),
            // The cache belongs to the Apply or the join above it.
            Step::Memoize(_) => State::new(&tree.inputs[0]),
            Step::Apply(..) => State::Apply(Box::new(apply::Apply::new(own))),
        }
    }
}

/// The number of rows for which an operator reads at a time. It doubles from batch to batch, up to [`BATCH`].
struct BatchSize(usize);

impl Default for BatchSize {
    fn default() -> BatchSize {
        BatchSize(BATCH)
    }
}

impl BatchSize {
    fn beginning_at(rows: usize) -> BatchSize {
        BatchSize(rows.clamp(1, BATCH))
    }

    fn take(&mut self) -> usize {
        let size = self.0;
        self.0 = (2 * size).min(BATCH);
        size
    }
}

/// Yields now and then where time stands still while a statement computes, as in a simulation. Elsewhere `Pull` yields
/// by the clock.
pub async fn give_way() {
    tokio::task::coop::consume_budget().await;
}

/// Turns an empty batch into `None`.
fn some_rows(rows: Vec<Row>) -> Option<Vec<Row>> {
    (!rows.is_empty()).then_some(rows)
}
