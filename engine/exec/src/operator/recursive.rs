//! WITH RECURSIVE: rounds of the recursive term, each over the rows of the one before.
//!
//! A round runs only when its rows are asked for, so LIMIT ends a recursion that has no end of its own.

use super::{BATCH_ROWS, Operator, non_empty_batch};
use crate::Row;
use crate::eval::Context;
use crate::hashed::{JoinTable, new_join_table};
use crate::memory::{HASH_ROW_OVERHEAD, LIST_ROW_OVERHEAD, MemoryCharge};
use crate::program::{ProgramNode, ProgramOp};
use quorate_types::Value;
use quorate_types::error::Result;
use std::sync::Arc;

/// State of a recursion.
pub struct RecursiveOperator {
    tree: Arc<ProgramNode>,
    /// The term that is running.
    term: Operator,
    /// The rows of the last round as one record of records, and their memory; `None` during the first term.
    last: Option<(Value, MemoryCharge)>,
    /// The rows of this round so far.
    round: Option<(Vec<Value>, MemoryCharge)>,
    /// Without ALL: the rows of all rounds.
    seen: Option<(JoinTable<()>, MemoryCharge)>,
}

impl RecursiveOperator {
    /// An operator that has not started.
    pub fn new(tree: Arc<ProgramNode>) -> RecursiveOperator {
        let term = Operator::new(&tree.inputs[0]);
        RecursiveOperator { tree, term, last: None, round: None, seen: None }
    }

    /// The next rows.
    pub async fn next(&mut self, context: &mut Context<'_>) -> Result<Option<Vec<Row>>> {
        loop {
            let depth = context.env.outer.len();
            context.env.outer.extend(self.last.iter().map(|(rows, _)| vec![rows.clone()]));
            let batch = self.term.next(context).await;
            context.env.outer.truncate(depth);
            if let Some(batch) = batch? {
                if let Some(rows) = non_empty_batch(self.retain_new_rows(batch, context)?) {
                    return Ok(Some(rows));
                }
                continue;
            }
            let Some((rows, memory)) = self.round.take() else { return Ok(None) };
            self.last = Some((Value::Record(rows.into()), memory));
            self.term = Operator::new(&self.tree.inputs[1]);
        }
    }

    /// The new rows of a batch, which are also kept for the next round.
    fn retain_new_rows(&mut self, batch: Vec<Row>, context: &Context<'_>) -> Result<Vec<Row>> {
        let reserve = || context.new_memory_charge("a recursive query");
        let mut kept = Vec::with_capacity(batch.len());
        for row in batch {
            if matches!(self.tree.step, ProgramOp::Recursive(false)) {
                let (seen, memory) = self.seen.get_or_insert_with(|| (new_join_table(), reserve()));
                if seen.insert(row.clone(), ()).is_some() {
                    continue;
                }
                memory.charge(&row, HASH_ROW_OVERHEAD)?;
            }
            let (round, memory) = self.round.get_or_insert_with(|| (Vec::new(), reserve()));
            memory.charge(&row, LIST_ROW_OVERHEAD)?;
            round.push(Value::Record(row.as_slice().into()));
            kept.push(row);
        }
        Ok(kept)
    }
}

/// The next rows of a round after the first `skip`.
pub fn round_rows(round: &Value, skip: usize) -> Vec<Row> {
    fields(round).iter().skip(skip).take(BATCH_ROWS).map(|row| fields(row).to_vec()).collect()
}

fn fields(record: &Value) -> &[Value] {
    match record {
        Value::Record(fields) => fields,
        _ => &[],
    }
}
