//! Subqueries in expressions: the value of each is appended to the row.

use super::collect::{eval_any_all, rows_needed, value_of_rows};
use super::memoize::MemoizedSide;
use super::{BatchSize, Operator, subquery_value};
use crate::Row;
use crate::eval::execution_cache::InSet;
use crate::eval::{Context, truth_to_value};
use crate::memory::{HASH_ROW_OVERHEAD, LIST_ROW_OVERHEAD, MemoryCharge};
use crate::program::{ProgramNode, ProgramOp};
use quorate_planner::plan::{ApplyKind, CompareOp, Expr};
use quorate_txn::transaction::MAX_READ_BATCH_BYTES;
use quorate_types::Value;
use quorate_types::error::Result;
use std::sync::Arc;

/// State of an apply.
pub struct ApplyOperator {
    tree: Arc<ProgramNode>,
    input: Operator,
    /// Rows of the input that have no value yet.
    rest: std::vec::IntoIter<Row>,
    /// The rest of a batch whose values were too wide to be held at once, as [`ApplyOperator::next_batch`] returns it.
    begun: Option<(Vec<Row>, Vec<usize>)>,
    size: BatchSize,
    subquery: MemoizedSide,
    once: Option<CachedSubqueryResult>,
    memory: Option<MemoryCharge>,
}

/// The cached result of an uncorrelated subquery.
enum CachedSubqueryResult {
    Value(Value),
    Rows(Vec<Row>),
    /// For IN and NOT IN.
    Members(InSet),
}

impl ApplyOperator {
    /// An operator that has not started.
    pub fn new(tree: Arc<ProgramNode>) -> ApplyOperator {
        let input = Operator::new(&tree.inputs[0]);
        let enough = if let ProgramOp::Apply(kind, ..) = &tree.step { rows_needed(kind) } else { usize::MAX };
        let subquery = MemoizedSide::new(&tree.inputs[1], enough);
        ApplyOperator {
            tree,
            input,
            rest: Vec::new().into_iter(),
            size: BatchSize::default(),
            subquery,
            begun: None,
            once: None,
            memory: None,
        }
    }

    /// See `Operator::set_limit_hint`.
    pub fn set_limit_hint(&mut self, rows: usize) {
        self.size = BatchSize::beginning_at(rows);
        self.subquery.set_limit_hint(rows);
        self.input.set_limit_hint(rows);
    }

    /// The next rows.
    pub async fn next(&mut self, context: &mut Context<'_>) -> Result<Option<Vec<Row>>> {
        let tree = self.tree.clone();
        let ProgramOp::Apply(kind, correlated, guard) = &tree.step else { return Ok(None) };
        let Some((mut batch, reached)) = self.next_batch(guard.as_ref(), context).await? else { return Ok(None) };
        let (mut memory, mut values) = (context.new_memory_charge("a subquery"), vec![Value::Null; batch.len()]);
        let mut reached = &reached[..];
        while let Some(&first) = reached.first() {
            if memory.bytes() >= MAX_READ_BATCH_BYTES {
                self.begun = Some((batch.split_off(first), reached.iter().map(|place| place - first).collect()));
                break;
            }
            let mut made = Vec::new();
            if *correlated {
                let mut outer = Vec::new();
                reached
                    .iter()
                    .take(self.subquery.outer_batch_size(reached.len()))
                    .for_each(|place| outer.push(&batch[*place]));
                for (rows, row) in self.subquery.run(&outer, context).await?.into_iter().zip(&outer) {
                    made.push(value_of_rows(context, kind, &tree.inputs[1], rows, row).await?);
                }
            } else {
                made.push(self.shared_value(context, kind, &batch[first]).await?);
            }
            for value in made {
                memory.charge([&value], 0)?;
                values[reached[0]] = value;
                reached = &reached[1..];
            }
        }
        batch.iter_mut().zip(values).for_each(|(row, value)| row.push(value));
        Ok(Some(batch))
    }

    /// The next rows of the input, and the positions of those that pass the guard.
    async fn next_batch(
        &mut self,
        guard: Option<&Expr>,
        context: &mut Context<'_>,
    ) -> Result<Option<(Vec<Row>, Vec<usize>)>> {
        if self.begun.is_some() {
            return Ok(self.begun.take());
        }
        if self.rest.len() == 0 {
            let Some(batch) = self.subquery.next_outer(&mut self.input, context).await? else { return Ok(None) };
            self.rest = batch.into_iter();
        }
        let size = if context.env.calls_row_by_row() { 1 } else { self.size.take() };
        let batch: Vec<Row> = self.rest.by_ref().take(size).collect();
        let mut reached = Vec::with_capacity(batch.len());
        for (place, row) in batch.iter().enumerate() {
            let is_reached = match guard {
                Some(guard) => context.holds(guard, row).await?,
                None => true,
            };
            reached.extend(is_reached.then_some(place));
        }
        Ok(Some((batch, reached)))
    }

    async fn shared_value(&mut self, context: &mut Context<'_>, kind: &ApplyKind, row: &Row) -> Result<Value> {
        let subquery = &self.tree.inputs[1];
        let once = match &mut self.once {
            Some(once) => once,
            none => {
                let result = match kind {
                    ApplyKind::Quantified { op, all, .. } => {
                        let memory = self.memory.insert(context.new_memory_charge("a subquery"));
                        let rows = Operator::new(subquery).collect_into(memory, context).await?;
                        memory.grow(rows.len() * (HASH_ROW_OVERHEAD - LIST_ROW_OVERHEAD))?;
                        let is_membership = matches!((op, all), (CompareOp::Eq, false) | (CompareOp::Ne, true));
                        if is_membership {
                            CachedSubqueryResult::Members(InSet::new(rows))
                        } else {
                            CachedSubqueryResult::Rows(rows)
                        }
                    }
                    other => CachedSubqueryResult::Value(subquery_value(context, other, subquery, row).await?),
                };
                none.insert(result)
            }
        };
        match (once, kind) {
            (CachedSubqueryResult::Value(value), _) => Ok(value.clone()),
            (CachedSubqueryResult::Rows(rows), ApplyKind::Quantified { left, op, all }) => {
                Ok(eval_any_all(&context.evaluate(left, row).await?, *op, *all, rows))
            }
            (CachedSubqueryResult::Members(members), ApplyKind::Quantified { left, all, .. }) => {
                let values = context.evaluate(left, row).await?;
                Ok(truth_to_value(members.contains(&values).map(|found| found != *all)))
            }
            (CachedSubqueryResult::Rows(_) | CachedSubqueryResult::Members(_), _) => Ok(Value::Null),
        }
    }
}
