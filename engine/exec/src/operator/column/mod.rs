//! Operators that pass column batches to each other.
//!
//! ```text
//!   scan.rs          the first page in rows, the rest in columns from the leaseholders
//!   rowwise.rs       filter and projection
//!   append.rs        UNION ALL, and the partitions of a table with their gates
//!   join.rs          hash join; its keys filter the scan of the other side
//!   aggregate/       GROUP BY, grouping sets and DISTINCT
//!   sort.rs          ORDER BY and top N
//!   ranks.rs         windows that only number and rank their rows
//!   client.rs        the last batches, which a client may read without rows
//! ```
//! An operator is told which of its columns are needed, and leaves the others NULL. Joins, aggregations and sorts first
//! read an input to its end. If that does not fit into memory, they have returned no row yet: they free everything, and
//! the row operator of the same node, which spills, runs from the beginning.

mod aggregate;
mod append;
mod client;
mod join;
mod ranks;
mod rowwise;
mod scan;
mod sort;

use crate::Row;
use crate::column::{ColumnBatch, KeyFilter};
use crate::eval::Context;
use crate::memory::MemoryCharge;
use crate::operator::{Operator, spool};
use crate::program::{ProgramNode, ProgramOp};
use crate::pushdown::ColumnDemand;
use futures::future::BoxFuture;
use quorate_net::runtime::box_in_place;
use quorate_planner::plan::{CteId, Expr};
use quorate_storage::Feature;
use quorate_types::error::Result;
use quorate_types::{interrupt, stack};
use std::pin::Pin;
use std::sync::Arc;
use std::task::Poll;

/// Rows that one operator may keep, since it numbers them in 32 bits.
const MAX_BUFFERED_ROWS: usize = 1 << 30;

/// A non-empty batch of an operator's output.
pub(super) enum Chunk {
    Rows(Vec<Row>),
    Columns(ColumnBatch),
    /// Groups that leaseholders have made for [`ColumnDemand::Groups`]: the keys, then count and value of each aggregate.
    Groups(ColumnBatch),
}

impl Chunk {
    pub(super) fn count(&self) -> usize {
        match self {
            Chunk::Rows(rows) => rows.len(),
            Chunk::Columns(batch) | Chunk::Groups(batch) => batch.count,
        }
    }

    pub(super) fn into_rows(self) -> Vec<Row> {
        match self {
            Chunk::Rows(rows) => rows,
            Chunk::Columns(batch) | Chunk::Groups(batch) => batch.to_rows(),
        }
    }
}

/// An operator with its inputs.
#[derive(quorate_derive::SendSync)]
pub struct ColumnOperator {
    tree: Arc<ProgramNode>,
    needed: Vec<bool>,
    state: ColumnOperatorState,
    is_prepared: bool,
    /// Whether the operator has been pulled, for EXPLAIN ANALYZE.
    is_begun: bool,
}

enum ColumnOperatorState {
    Scan(Box<scan::ColumnScan>),
    Rowwise(Box<rowwise::ColumnarProjection>),
    Append(Box<append::ColumnarAppend>),
    Join(Box<join::ColumnarHashJoin>),
    Aggregate(Box<aggregate::ColumnarAggregate>),
    Sort(Box<sort::ColumnarSort>),
    Ranks(Box<ranks::ColumnarRanks>),
    /// A WITH query, and the number of its rows that have come out.
    Spool(CteId, usize),
    Rows(Operator),
    /// The operator has returned its last rows, and holds no memory.
    Done,
}

/// Operators own those below them.
impl Drop for ColumnOperator {
    fn drop(&mut self) {
        let state = std::mem::replace(&mut self.state, ColumnOperatorState::Done);
        stack::with_enough_stack(|| drop(state));
    }
}

impl ColumnOperator {
    /// The operator of a tree whose consumer takes rows.
    pub fn new(tree: &Arc<ProgramNode>) -> ColumnOperator {
        ColumnOperator::for_columns(tree, vec![true; tree.types.len()])
    }

    fn for_columns(tree: &Arc<ProgramNode>, needed: Vec<bool>) -> ColumnOperator {
        let state = stack::with_enough_stack(|| match &tree.step {
            _ if !tree.suitability.runs_in_columns() => ColumnOperatorState::Rows(Operator::new_row_operator(tree)),
            ProgramOp::Scan(..) => ColumnOperatorState::Scan(Box::new(scan::ColumnScan::new(tree))),
            ProgramOp::CteScan(cte) => ColumnOperatorState::Spool(*cte, 0),
            ProgramOp::Filter(_) | ProgramOp::Project(_) => {
                ColumnOperatorState::Rowwise(Box::new(rowwise::ColumnarProjection::new(tree, &needed)))
            }
            ProgramOp::Append(_) | ProgramOp::Gate(_) => ColumnOperatorState::Append(Box::default()),
            ProgramOp::HashJoin { .. } => {
                ColumnOperatorState::Join(Box::new(join::ColumnarHashJoin::new(tree, &needed)))
            }
            ProgramOp::Sort { .. } => ColumnOperatorState::Sort(Box::new(sort::ColumnarSort::new(tree, &needed))),
            ProgramOp::Window { window, .. } => {
                ColumnOperatorState::Ranks(Box::new(ranks::ColumnarRanks::new(tree, window, &needed)))
            }
            ProgramOp::Aggregate { .. } | ProgramOp::Distinct(_) => {
                ColumnOperatorState::Aggregate(Box::new(aggregate::ColumnarAggregate::new(tree)))
            }
            _ => ColumnOperatorState::Rows(Operator::new_row_operator(tree)),
        });
        let is_prepared = matches!(state, ColumnOperatorState::Rows(_));
        ColumnOperator { tree: tree.clone(), needed, state, is_prepared, is_begun: false }
    }

    /// See `Operator::set_limit_hint`.
    pub fn set_limit_hint(&mut self, rows: usize) {
        stack::with_enough_stack(|| match &mut self.state {
            ColumnOperatorState::Scan(scan) => scan.set_limit_hint(rows),
            ColumnOperatorState::Rowwise(rowwise) => rowwise.input.set_limit_hint(rows),
            ColumnOperatorState::Append(append) => append.expected = Some(rows),
            ColumnOperatorState::Join(join) => join.left.set_limit_hint(rows),
            ColumnOperatorState::Rows(operator) => operator.set_limit_hint(rows),
            // The row operators return each distinct row as soon as they see it, and read little ahead of a window.
            _ if matches!(self.tree.step, ProgramOp::Distinct(_) | ProgramOp::Window { .. }) => {
                let mut operator = Operator::new_row_operator(&self.tree);
                operator.set_limit_hint(rows);
                self.state = ColumnOperatorState::Rows(operator);
                self.is_prepared = true;
            }
            ColumnOperatorState::Aggregate(_) | ColumnOperatorState::Sort(_) | ColumnOperatorState::Ranks(_) => {}
            ColumnOperatorState::Spool(..) | ColumnOperatorState::Done => {}
        });
    }

    /// The next rows; `None` at the end.
    pub async fn next_rows(&mut self, context: &mut Context<'_>) -> Result<Option<Vec<Row>>> {
        Ok(self.advance(ColumnDemand::Rows, context).await?.map(Chunk::into_rows))
    }

    /// Like [`Self::next_rows`], but first drops the chunks that lie within `skip` rows, and counts that down.
    pub async fn next_rows_after(&mut self, skip: &mut u64, context: &mut Context<'_>) -> Result<Option<Vec<Row>>> {
        while let Some(chunk) = self.next(ColumnDemand::Rows, context).await? {
            let Some(rest) = skip.checked_sub(chunk.count() as u64) else { return Ok(Some(chunk.into_rows())) };
            *skip = rest;
        }
        Ok(None)
    }

    /// The next chunk for another column operator, which passes the same `demand` each time. The demand is meant for a
    /// scan.
    fn next<'s>(&'s mut self, demand: ColumnDemand<'s>, context: &'s mut Context<'_>) -> NextChunkFuture<'s> {
        NextChunkFuture(Some(box_in_place(|| async move {
            let entered = context.begin_operator_call(self.tree.origin, !std::mem::replace(&mut self.is_begun, true));
            let chunk = self.advance(demand, context).await;
            let count = chunk.iter().flatten().map(Chunk::count).sum::<usize>();
            context.end_operator_call(entered, count);
            interrupt::spend_and_yield(1 + count).await?;
            chunk
        })))
    }

    /// Lets other nodes begin with the first scan below this operator, which will be read to its end with this `demand`. Gives no chunk.
    fn start_prefetch<'s>(&'s mut self, demand: ColumnDemand<'s>, context: &'s mut Context<'_>) -> NextChunkFuture<'s> {
        NextChunkFuture(Some(box_in_place(|| async move {
            let (tree, needed) = (&*self.tree, &self.needed[..]);
            match &mut self.state {
                ColumnOperatorState::Scan(scan) => scan.start_prefetch(tree, needed, demand, context).await?,
                ColumnOperatorState::Rowwise(rowwise) => rowwise.start_prefetch(tree, demand, context).await?,
                ColumnOperatorState::Append(append) => {
                    append.start_prefetch(1, (tree, needed), demand, context).await?
                }
                _ => {}
            }
            Ok(None)
        })))
    }

    /// The next rows as columns.
    pub(super) async fn next_batch(&mut self, context: &mut Context<'_>) -> Result<Option<ColumnBatch>> {
        let chunk = self.next(ColumnDemand::Rows, context).await?;
        Ok(chunk.map(|chunk| self.batch_of(chunk)))
    }

    fn batch_of(&self, chunk: Chunk) -> ColumnBatch {
        match chunk {
            Chunk::Rows(rows) => ColumnBatch::from_rows(rows, &self.needed),
            Chunk::Columns(batch) | Chunk::Groups(batch) => batch,
        }
    }

    async fn advance(&mut self, demand: ColumnDemand<'_>, context: &mut Context<'_>) -> Result<Option<Chunk>> {
        if !std::mem::replace(&mut self.is_prepared, true) && !box_in_place(|| self.prepare(context)).await? {
            self.state = ColumnOperatorState::Rows(Operator::new_row_operator(&self.tree));
        }
        let (tree, needed) = (&*self.tree, &self.needed[..]);
        let chunk = match &mut self.state {
            ColumnOperatorState::Scan(scan) => box_in_place(|| scan.next(tree, needed, demand, context)).await?,
            ColumnOperatorState::Rowwise(rowwise) => {
                box_in_place(|| rowwise.next(tree, needed, demand, context)).await?
            }
            ColumnOperatorState::Append(append) => box_in_place(|| append.next(tree, needed, demand, context)).await?,
            ColumnOperatorState::Join(join) => {
                box_in_place(|| join.next(tree, needed, context)).await?.map(Chunk::Columns)
            }
            ColumnOperatorState::Aggregate(aggregate) => aggregate.next(tree, needed, context)?.map(Chunk::Columns),
            ColumnOperatorState::Sort(sort) => sort.next(needed, context).map(Chunk::Columns),
            ColumnOperatorState::Ranks(ranks) => box_in_place(|| ranks.next(tree, context)).await?.map(Chunk::Columns),
            ColumnOperatorState::Spool(cte, place) => {
                let chunk = box_in_place(|| spool::read_chunk(*cte, *place, Some(needed), context)).await?;
                *place += chunk.as_ref().map_or(0, Chunk::count);
                chunk
            }
            ColumnOperatorState::Rows(operator) => return Ok(operator.pull(context).await?.map(Chunk::Rows)),
            ColumnOperatorState::Done => None,
        };
        if chunk.is_none() {
            self.state = ColumnOperatorState::Done;
        }
        Ok(chunk)
    }

    /// Reads the input that is kept in memory. `false`: the row operator must run.
    async fn prepare(&mut self, context: &mut Context<'_>) -> Result<bool> {
        let (tree, address) = (&*self.tree, Arc::as_ptr(&self.tree).addr());
        // The runs of a subquery share their reads, which only row scans do.
        if batch_rows(context) == 0
            || context.env.batching.is_some()
            || !context.client.version().has(Feature::ColumnScans)
            || context.env.kept.too_large_for_columns.contains(&address)
        {
            return Ok(false);
        }
        let counts = context.env.profile.as_ref().map(|profile| profile.counts());
        let fits = match &mut self.state {
            ColumnOperatorState::Join(join) => join.build(tree, context).await?,
            ColumnOperatorState::Aggregate(aggregate) => aggregate.build(tree, context).await?,
            ColumnOperatorState::Sort(sort) => sort.build(tree, context).await?,
            _ => true,
        };
        if !fits {
            // An operator above may restart too, and each level would double the wasted work.
            context.env.kept.too_large_for_columns.insert(address);
            if let (Some(profile), Some(counts)) = (&mut context.env.profile, counts) {
                profile.restore_counts(&counts);
            }
        }
        context.set_explain_detail(
            tree,
            "Execution",
            if fits { "columns" } else { "rows, after columns ran out of memory" },
        );
        Ok(fits)
    }

    /// Allows the operator to omit rows whose value in `slot` does not pass `filter`. Scans that have started ignore
    /// it.
    fn push_key_filter(&mut self, slot: usize, filter: KeyFilter) {
        let tree = &*self.tree;
        let below = match (&mut self.state, &tree.step) {
            (ColumnOperatorState::Scan(scan), _) => return scan.push_key_filter(slot, filter),
            (ColumnOperatorState::Append(append), _) => return append.key_filters.push((slot, filter)),
            (ColumnOperatorState::Rowwise(rowwise), ProgramOp::Project(exprs)) => {
                (&mut rowwise.input, exprs.get(slot).and_then(key_slot))
            }
            (ColumnOperatorState::Rowwise(rowwise), _) => (&mut rowwise.input, Some(slot)),
            // The totals of grouping sets need the rows of all keys.
            (ColumnOperatorState::Aggregate(aggregate), ProgramOp::Aggregate { groups, sets, .. })
                if sets.is_empty() =>
            {
                (&mut aggregate.input, groups.get(slot).and_then(key_slot))
            }
            (ColumnOperatorState::Join(join), _) => match join.side_of(tree, slot) {
                Some((side, slot)) => (side, Some(slot)),
                None => return,
            },
            _ => return,
        };
        if let (input, Some(slot)) = below {
            stack::with_enough_stack(|| input.push_key_filter(slot, filter));
        }
    }
}

/// The slot whose value an expression has, at least as an integer.
fn key_slot(expr: &Expr) -> Option<usize> {
    match expr {
        Expr::Column { slot, .. } => Some(*slot),
        Expr::Cast { input, to, .. } if to.is_integer() && input.ty().is_integer() => key_slot(input),
        _ => None,
    }
}

/// The setting `column_batch_rows`.
pub(super) fn batch_rows(context: &Context<'_>) -> usize {
    context.env.settings.derived().column_batch_rows
}

/// Raises a charge to `bytes` of vectors, which grow by doubling, for `rows` rows. `false` if they may not be kept.
pub(super) fn try_charge_rows(memory: &mut MemoryCharge, bytes: usize, rows: usize) -> bool {
    rows <= MAX_BUFFERED_ROWS
        && memory.grow((bytes + bytes / 4).saturating_sub(memory.bytes())).is_ok()
        && !memory.must_spill()
}

/// The future of an input's next chunk, polled with enough stack for one more operator, like `NextRows` for rows.
struct NextChunkFuture<'s>(Option<BoxFuture<'s, Result<Option<Chunk>>>>);

impl Future for NextChunkFuture<'_> {
    type Output = Result<Option<Chunk>>;

    fn poll(mut self: Pin<&mut Self>, task: &mut std::task::Context<'_>) -> Poll<Self::Output> {
        match &mut self.0 {
            Some(call) => stack::with_enough_stack(|| call.as_mut().poll(task)),
            None => Poll::Ready(Ok(None)),
        }
    }
}

impl Drop for NextChunkFuture<'_> {
    fn drop(&mut self) {
        let call = self.0.take();
        stack::with_enough_stack(|| drop(call));
    }
}
