//! The runs of a correlated subquery or a LATERAL side for many outer rows, without a request for each.
//!
//! ```text
//!   SELECT (SELECT sum(total) FROM orders WHERE customer = c.id) FROM customers c
//!
//!   round 1   each run stops at its span of the index       one request for each range asks for all spans
//!   round 2   each run starts again, and stops at its rows  one request for each range fetches them all
//!   round 3   each run ends
//! ```
//! This needs no knowledge of the plan. The number of rounds is the depth of dependent reads, and nothing is read that
//! a run would not have read alone, so guards, limits and the read set are unchanged. Repeating a run costs CPU, which
//! a local read does not earn back. So runs go one by one until one of them has sent a request to another node.
//! The read of one primary key needs no rounds (`scan/correlated.rs`).
//!
//! Invariant: a subquery that locks, is volatile or calls a routine runs once for each row.

use super::scan::correlated::KeySubquery;
use super::{BATCH_ROWS, Operator};
use crate::Row;
use crate::eval::Context;
use crate::memory::MemoryCharge;
use crate::program::{ProgramNode, ProgramOp};
use crate::state::batching::SubqueryBatching;
use quorate_net::runtime::box_in_place;
use quorate_planner::plan::{AggregateCall, ApplyKind, Expr, IndexSpan, Scan, SortKey, TableFunction};
use quorate_txn::transaction::MAX_READ_BATCH_BYTES;
use quorate_types::error::Result;
use quorate_types::stack;
use std::sync::Arc;

/// After this many rounds, the remaining runs do their own reads.
const MAX_ROUNDS: usize = 8;
/// Result rows, and reads of a round, after which the other outer rows are left to the next call.
const MAX_RESULT_ROWS_PER_CALL: usize = 8 * BATCH_ROWS;
const MAX_READS_PER_ROUND: usize = 16 * BATCH_ROWS;

/// A subquery and its way of running.
pub struct SubqueryRunner {
    tree: Arc<ProgramNode>,
    /// Rows of a run that are enough for its caller.
    enough: usize,
    is_repeatable: Option<bool>,
    /// A run has asked another node.
    is_remote: bool,
    /// Outer rows whose reads are expected to fit in memory together.
    width: usize,
}

impl SubqueryRunner {
    /// A subquery of which only the first `enough` rows of each run are wanted.
    pub fn new(tree: &Arc<ProgramNode>, enough: usize) -> SubqueryRunner {
        SubqueryRunner { tree: tree.clone(), enough, is_repeatable: None, is_remote: false, width: BATCH_ROWS }
    }

    /// How many of the next `rows` outer rows are worth offering to [`SubqueryRunner::run`].
    pub fn outer_batch_size(&self, rows: usize) -> usize {
        if self.is_repeatable == Some(false) { 1 } else { rows.min(self.width) }
    }

    /// The rows of the subquery for each of the first `outer` rows; for at least one, if there is any.
    pub async fn run(&mut self, outer: &[&Row], context: &mut Context<'_>) -> Result<Vec<Vec<Row>>> {
        let mut memory = context.new_memory_charge("a subquery");
        let is_inner = context.env.batching.as_ref().is_some_and(|batching| batching.may_wait());
        if outer.len() < 2 || !*self.is_repeatable.get_or_insert_with(|| is_repeatable(&self.tree)) {
            let Some(row) = outer.first() else { return Ok(Vec::new()) };
            return Ok(vec![self.run_once(row, &mut memory, context).await?]);
        }
        if !context.env.may_recurse()
            && let Some(lookup) = KeySubquery::of(&self.tree)
        {
            let results = box_in_place(|| lookup.run(outer, &mut memory, context)).await?;
            let is_cut = results.len() < outer.len();
            self.width = if is_cut { results.len() } else { (2 * self.width).min(BATCH_ROWS) };
            return Ok(results);
        }
        if is_inner {
            return box_in_place(|| self.run_nested(outer, &mut memory, context)).await;
        }
        let around = context.env.batching.take();
        let results = if self.is_remote {
            box_in_place(|| self.run_in_rounds(outer, &mut memory, context)).await
        } else {
            self.run_while_local(outer, &mut memory, context).await
        };
        context.env.batching = around;
        results
    }

    async fn run_once(&self, outer: &Row, memory: &mut MemoryCharge, context: &mut Context<'_>) -> Result<Vec<Row>> {
        let (mut operator, mut rows) = (Operator::new(&self.tree), Vec::new());
        if self.enough == 1 {
            operator.set_limit_hint(1);
        }
        context.env.outer.push(outer.clone());
        let read = async {
            while rows.len() < self.enough
                && let Some(mut batch) = operator.next(context).await?
            {
                batch.truncate(self.enough - rows.len());
                memory.charge_rows(&batch)?;
                rows.append(&mut batch);
            }
            Ok(())
        };
        let read: Result<()> = read.await;
        context.env.outer.pop();
        read?;
        Ok(rows)
    }

    async fn run_while_local(
        &mut self,
        outer: &[&Row],
        memory: &mut MemoryCharge,
        context: &mut Context<'_>,
    ) -> Result<Vec<Vec<Row>>> {
        let (mut results, mut held, before) = (Vec::new(), 0, context.txn.read_request_counts().remote);
        for row in outer {
            let rows = self.run_once(row, memory, context).await?;
            held += rows.len();
            results.push(rows);
            self.is_remote = context.txn.read_request_counts().remote > before;
            if self.is_remote || held >= BATCH_ROWS || memory.bytes() >= MAX_READ_BATCH_BYTES || memory.must_spill() {
                break;
            }
        }
        Ok(results)
    }

    async fn run_in_rounds(
        &mut self,
        outer: &[&Row],
        memory: &mut MemoryCharge,
        context: &mut Context<'_>,
    ) -> Result<Vec<Vec<Row>>> {
        let mut results: Vec<Option<Vec<Row>>> = vec![None; outer.len().min(self.width)];
        context.env.batching = Some(Box::new(SubqueryBatching::new(context.new_memory_charge("a subquery"))));
        for round in 0..=MAX_ROUNDS {
            let (mut held, mut at) = (0, 0);
            while at < results.len() {
                let Some(batching) = &mut context.env.batching else { break };
                let is_full = results[at].is_none() && memory.bytes() >= MAX_READ_BATCH_BYTES;
                if at > 0
                    && (is_full
                        || held > MAX_RESULT_ROWS_PER_CALL
                        || batching.pending_read_count() > MAX_READS_PER_ROUND)
                {
                    results.truncate(at);
                    self.width = at;
                    break;
                }
                if results[at].is_none() {
                    batching.begin_run(round < MAX_ROUNDS);
                    results[at] = self.try_once(outer[at], memory, context).await?;
                }
                held += results[at].as_ref().map_or(0, Vec::len);
                at += 1;
            }
            let Some(batching) = context.env.batching.as_mut().filter(|_| results.contains(&None)) else { break };
            if !batching.send(&mut context.txn.reader(context.env.snapshot)).await? {
                results.truncate(results.len().div_ceil(4));
                self.width = results.len();
            }
        }
        self.width = (self.width + self.width.div_ceil(4)).min(BATCH_ROWS);
        Ok(results.into_iter().map_while(|rows| rows).collect())
    }

    /// Inside of a run of another subquery: notes the reads of all rows, and then lets that run wait.
    async fn run_nested(
        &mut self,
        outer: &[&Row],
        memory: &mut MemoryCharge,
        context: &mut Context<'_>,
    ) -> Result<Vec<Vec<Row>>> {
        let (mut results, mut waits) = (Vec::new(), false);
        for row in outer {
            match self.try_once(row, memory, context).await? {
                Some(rows) => results.push(rows),
                None => waits = true,
            }
            if !context.env.batching.as_ref().is_some_and(|batching| batching.may_wait()) {
                break;
            }
        }
        match &mut context.env.batching {
            Some(batching) if waits => Err(batching.suspend_run_error()),
            _ => Ok(results),
        }
    }

    /// The rows of one run; `None` if it waits for reads.
    async fn try_once(
        &self,
        outer: &Row,
        memory: &mut MemoryCharge,
        context: &mut Context<'_>,
    ) -> Result<Option<Vec<Row>>> {
        let counts = context.env.profile.as_ref().map(|profile| profile.counts());
        let rows = self.run_once(outer, memory, context).await;
        if !context.env.batching.as_mut().is_some_and(|batching| batching.take_suspended_flag()) {
            return rows.map(Some);
        }
        if let (Some(profile), Some(counts)) = (&mut context.env.profile, counts) {
            profile.restore_counts(&counts);
        }
        Ok(None)
    }
}

/// Whether an abandoned run has no side effects.
pub(super) fn is_repeatable(tree: &ProgramNode) -> bool {
    let mut exprs: Vec<&Expr> = Vec::new();
    match &tree.step {
        // A search of a vector index does its own reads, and would do them again in each round.
        ProgramOp::Scan(scan, _) if scan.lock.is_none() && scan.nearest.is_none() => exprs.extend(scan_exprs(scan)),
        ProgramOp::LookupJoin { scan, filter, .. } if scan.lock.is_none() => {
            exprs.extend(scan_exprs(scan).chain(filter))
        }
        ProgramOp::Filter(expr) | ProgramOp::Gate(expr) | ProgramOp::WorkTableScan(expr) => exprs.push(expr),
        ProgramOp::Project(list) | ProgramOp::Distinct(Some(list)) => exprs.extend(list),
        ProgramOp::FunctionScan { function, args, .. } if *function != TableFunction::Changes => exprs.extend(args),
        ProgramOp::ProjectSet(functions) => exprs.extend(functions.iter().flat_map(|(_, args)| args)),
        ProgramOp::Values(rows) => exprs.extend(rows.iter().flatten()),
        ProgramOp::HashJoin { left_keys, right_keys, filter, .. } => {
            exprs.extend(left_keys.iter().chain(right_keys).chain(filter));
        }
        ProgramOp::NestedLoop { filter, .. } => exprs.extend(filter),
        ProgramOp::Probe(keys, values) => exprs.extend(keys.iter().chain(values)),
        ProgramOp::Aggregate { groups, aggregates, .. } => {
            exprs.extend(groups.iter().chain(aggregates.iter().flat_map(aggregate_exprs)));
        }
        ProgramOp::Sort { keys, limit, .. } => exprs.extend(sort_key_exprs(keys).chain(limit)),
        ProgramOp::MergeAppend(keys) => exprs.extend(sort_key_exprs(keys)),
        ProgramOp::Limit(limit, offset, ties) => exprs.extend(sort_key_exprs(ties).chain(limit).chain(offset)),
        ProgramOp::Apply(ApplyKind::Quantified { left, .. }, _, guard) => exprs.extend(left.iter().chain(guard)),
        ProgramOp::Apply(_, _, guard) => exprs.extend(guard),
        ProgramOp::CteScan(_)
        | ProgramOp::Distinct(None)
        | ProgramOp::Append(_)
        | ProgramOp::SetOp(..)
        | ProgramOp::Recursive(_) => {}
        ProgramOp::Memoize(_) | ProgramOp::OuterValues => {}
        _ => return false,
    }
    exprs.into_iter().all(Expr::is_repeatable)
        && tree.inputs.iter().all(|input| stack::with_enough_stack(|| is_repeatable(input)))
}

fn scan_exprs(scan: &Scan) -> impl Iterator<Item = &Expr> {
    scan.spans.iter().flat_map(span_exprs).chain(&scan.filter).chain(&scan.limit)
}

fn span_exprs(span: &IndexSpan) -> impl Iterator<Item = &Expr> {
    span.equal.iter().chain(span.lower.value()).chain(span.upper.value())
}

fn aggregate_exprs(call: &AggregateCall) -> impl Iterator<Item = &Expr> {
    call.args.iter().chain(sort_key_exprs(&call.order_by)).chain(&call.filter)
}

fn sort_key_exprs(keys: &[SortKey]) -> impl Iterator<Item = &Expr> {
    keys.iter().map(|key| &key.expr)
}
