//! The rows of a relation whose keys equal outer values, as a correlated subquery reads them for each outer row. From
//! the second run on, the relation is cached and looked up by key.

use super::{BATCH_ROWS, Operator, non_empty_batch};
use crate::Row;
use crate::eval::Context;
use crate::eval::execution_cache::{EvalStrategy, RowsByKey};
use crate::memory::{HASH_ROW_OVERHEAD, LIST_ROW_OVERHEAD};
use crate::program::{ProgramNode, ProgramOp};
use quorate_planner::plan::Expr;
use quorate_types::Value;
use quorate_types::error::Result;
use std::sync::Arc;

/// Larger relations are not cached.
const MAX_CACHED_ROWS: usize = 2_000_000;

/// State of a probe.
pub struct ProbeOperator {
    tree: Arc<ProgramNode>,
    source: ProbeSource,
}

enum ProbeSource {
    New,
    /// The relation itself, and the values wanted.
    Input(Operator, Vec<Value>),
    /// The cached relation, the values wanted, and the number of rows returned so far.
    Kept(Arc<RowsByKey>, Vec<Value>, usize),
    Done,
}

impl ProbeOperator {
    /// An operator that has not started.
    pub fn new(tree: Arc<ProgramNode>) -> ProbeOperator {
        ProbeOperator { tree, source: ProbeSource::New }
    }

    /// The next rows.
    pub async fn next(&mut self, context: &mut Context<'_>) -> Result<Option<Vec<Row>>> {
        let tree = self.tree.clone();
        let ProgramOp::Probe(keys, values) = &tree.step else { return Ok(None) };
        if let ProbeSource::New = self.source {
            let wanted = context.evaluate(values, &[]).await?;
            let is_null = wanted.iter().any(Value::is_null);
            self.source = if is_null { ProbeSource::Done } else { self.begin(keys, wanted, context).await? };
        }
        match &mut self.source {
            ProbeSource::Input(input, wanted) => next_matching_rows(input, keys, wanted, context).await,
            ProbeSource::Kept(kept, wanted, returned) => {
                let rows: Vec<Row> = kept.rows(wanted, *returned).take(BATCH_ROWS).cloned().collect();
                *returned += rows.len();
                Ok(non_empty_batch(rows))
            }
            ProbeSource::New | ProbeSource::Done => Ok(None),
        }
    }

    async fn begin(&self, keys: &[Expr], wanted: Vec<Value>, context: &mut Context<'_>) -> Result<ProbeSource> {
        let part = Arc::as_ptr(&self.tree).addr();
        let input = || Operator::new(&self.tree.inputs[0]);
        let kept = match context.env.kept.relation_strategy(part) {
            EvalStrategy::Pass => None,
            EvalStrategy::Ask(kept) => Some(kept),
            EvalStrategy::Make => {
                // A relation that serves all runs must not wait for the batch of one.
                let batching = context.env.batching.take();
                let made = index_rows_by_key(input(), keys, context).await;
                context.env.batching = batching;
                context.env.kept.cache_relation(part, made?)
            }
        };
        Ok(match kept {
            Some(kept) => ProbeSource::Kept(kept, wanted, 0),
            None => ProbeSource::Input(input(), wanted),
        })
    }
}

/// All rows by their keys; `None` if there are too many, or the memory does not suffice.
async fn index_rows_by_key(mut input: Operator, keys: &[Expr], context: &mut Context<'_>) -> Result<Option<RowsByKey>> {
    let mut keyed = Vec::new();
    let mut memory = context.new_memory_charge("a subquery");
    while let Some(batch) = input.next(context).await? {
        for row in batch {
            let key = context.evaluate(keys, &row).await?;
            if memory.charge(key.iter().chain(&row), HASH_ROW_OVERHEAD + LIST_ROW_OVERHEAD).is_err() {
                return Ok(None);
            }
            keyed.push((key, row));
        }
        if keyed.len() > MAX_CACHED_ROWS {
            return Ok(None);
        }
    }
    Ok(Some(RowsByKey::new(keyed, memory)))
}

/// The next rows that have these keys.
async fn next_matching_rows(
    input: &mut Operator,
    keys: &[Expr],
    wanted: &[Value],
    context: &mut Context<'_>,
) -> Result<Option<Vec<Row>>> {
    while let Some(batch) = input.next(context).await? {
        let mut rows = Vec::new();
        for row in batch {
            if context.evaluate(keys, &row).await?.as_slice() == wanted {
                rows.push(row);
            }
        }
        if !rows.is_empty() {
            return Ok(Some(rows));
        }
    }
    Ok(None)
}
