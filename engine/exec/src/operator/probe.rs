//! The rows of a relation whose keys equal outer values, as a correlated subquery reads them for each outer row. From
//! the second run on, the relation is cached and looked up by key.

use super::{BATCH_ROWS, Operator, some_rows};
use crate::Row;
use crate::eval::Context;
use crate::eval::kept::{ByKey, EvalStrategy};
use crate::memory::{HASH_ROW_OVERHEAD, LIST_ROW_OVERHEAD};
use crate::program::{ProgramNode, ProgramOp};
use quorate_planner::plan::Expr;
use quorate_types::Value;
use quorate_types::error::Result;
use std::sync::Arc;

/// Larger relations are not cached.
const MAX_ROWS: usize = 2_000_000;

/// State of a probe.
pub struct ProbeOperator {
    tree: Arc<ProgramNode>,
    source: Source,
}

enum Source {
    New,
    /// The relation itself, and the values wanted.
    Input(Operator, Vec<Value>),
    /// The cached relation, the values wanted, and the number of rows returned so far.
    Kept(Arc<ByKey>, Vec<Value>, usize),
    Done,
}

impl ProbeOperator {
    /// An operator that has not started.
    pub fn new(tree: Arc<ProgramNode>) -> ProbeOperator {
        ProbeOperator { tree, source: Source::New }
    }

    /// The next rows.
    pub async fn next(&mut self, context: &mut Context<'_>) -> Result<Option<Vec<Row>>> {
        let tree = self.tree.clone();
        let ProgramOp::Probe(keys, values) = &tree.step else { return Ok(None) };
        if let Source::New = self.source {
            let wanted = context.evaluate(values, &[]).await?;
            let is_null = wanted.iter().any(Value::is_null);
            self.source = if is_null { Source::Done } else { self.begin(keys, wanted, context).await? };
        }
        match &mut self.source {
            Source::Input(input, wanted) => matching(input, keys, wanted, context).await,
            Source::Kept(kept, wanted, returned) => {
                let rows: Vec<Row> = kept.rows(wanted, *returned).take(BATCH_ROWS).cloned().collect();
                *returned += rows.len();
                Ok(some_rows(rows))
            }
            Source::New | Source::Done => Ok(None),
        }
    }

    async fn begin(&self, keys: &[Expr], wanted: Vec<Value>, context: &mut Context<'_>) -> Result<Source> {
        let part = Arc::as_ptr(&self.tree).addr();
        let input = || Operator::new(&self.tree.inputs[0]);
        let kept = match context.env.kept.relation(part) {
            EvalStrategy::Pass => None,
            EvalStrategy::Ask(kept) => Some(kept),
            EvalStrategy::Make => {
                // A relation that serves all runs must not wait for the batch of one.
                let batching = context.env.batching.take();
                let made = by_key(input(), keys, context).await;
                context.env.batching = batching;
                context.env.kept.keep_relation(part, made?)
            }
        };
        Ok(match kept {
            Some(kept) => Source::Kept(kept, wanted, 0),
            None => Source::Input(input(), wanted),
        })
    }
}

/// All rows by their keys; `None` if there are too many, or the memory does not suffice.
async fn by_key(mut input: Operator, keys: &[Expr], context: &mut Context<'_>) -> Result<Option<ByKey>> {
    let mut keyed = Vec::new();
    let mut memory = context.reserve("a subquery");
    while let Some(batch) = input.next(context).await? {
        for row in batch {
            let key = context.evaluate(keys, &row).await?;
            if memory.charge(key.iter().chain(&row), HASH_ROW_OVERHEAD + LIST_ROW_OVERHEAD).is_err() {
                return Ok(None);
            }
            keyed.push((key, row));
        }
        if keyed.len() > MAX_ROWS {
            return Ok(None);
        }
    }
    Ok(Some(ByKey::new(keyed, memory)))
}

/// The next rows that have these keys.
async fn matching(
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
