//! Merges the rows of several inputs by their keys.
//!
//! An input is pulled only when the rows of its last batch have come out and more are wanted, since a batch may cost a search.
//!
//! Invariant: the rows of each input keep their order, even if they are only roughly sorted. So the first rows of the result do
//! not depend on how many more are read.

use super::sort::{compare_keys, key_values};
use super::{BATCH_ROWS, Operator, non_empty_batch};
use crate::Row;
use crate::eval::Context;
use crate::memory::MemoryCharge;
use crate::program::{ProgramNode, ProgramOp};
use quorate_planner::plan::SortKey;
use quorate_types::error::Result;
use quorate_types::{Value, interrupt};
use std::collections::VecDeque;
use std::sync::Arc;

/// State of a merge.
pub struct MergeAppend {
    tree: Arc<ProgramNode>,
    inputs: Vec<MergeInput>,
    /// The inputs that must be pulled before another row can come out.
    drained: Vec<usize>,
    /// The next row of each other input that has not ended, the least one last.
    heads: Vec<InputHeadRow>,
}

struct MergeInput {
    operator: Operator,
    /// The rest of its batch, and the charge for all of that batch.
    rows: VecDeque<Row>,
    memory: Option<MemoryCharge>,
}

struct InputHeadRow {
    keys: Vec<Value>,
    input: usize,
    row: Row,
}

impl MergeAppend {
    /// An operator that has not started.
    pub fn new(tree: Arc<ProgramNode>) -> MergeAppend {
        let input = |tree| MergeInput { operator: Operator::new(tree), rows: VecDeque::new(), memory: None };
        let inputs = Vec::from_iter(tree.inputs.iter().map(input));
        MergeAppend { drained: (0..inputs.len()).collect(), heads: Vec::new(), inputs, tree }
    }

    /// See `Operator::set_limit_hint`.
    pub fn set_limit_hint(&mut self, rows: usize) {
        self.inputs.iter_mut().for_each(|input| input.operator.set_limit_hint(rows));
    }

    /// The next rows.
    pub async fn next(&mut self, context: &mut Context<'_>) -> Result<Option<Vec<Row>>> {
        let tree = self.tree.clone();
        let ProgramOp::MergeAppend(keys) = &tree.step else { return Ok(None) };
        for place in std::mem::take(&mut self.drained) {
            let input = &mut self.inputs[place];
            input.memory = None;
            if let Some(batch) = input.operator.next(context).await? {
                input.memory.insert(context.new_memory_charge("a merge")).charge_rows(&batch)?;
                input.rows = batch.into();
                self.advance(place, keys, context).await?;
            }
        }
        let mut merged = Vec::new();
        while self.drained.is_empty()
            && merged.len() < BATCH_ROWS
            && let Some(head) = self.heads.pop()
        {
            merged.push(head.row);
            self.advance(head.input, keys, context).await?;
        }
        Ok(non_empty_batch(merged))
    }

    /// Puts the next row of an input among the heads.
    async fn advance(&mut self, input: usize, keys: &[SortKey], context: &mut Context<'_>) -> Result<()> {
        let Some(row) = self.inputs[input].rows.pop_front() else {
            self.drained.push(input);
            return Ok(());
        };
        let head = InputHeadRow { keys: key_values(keys, &row, context).await?, input, row };
        let is_later =
            |other: &InputHeadRow| compare_keys(keys, &other.keys, &head.keys).then(other.input.cmp(&input)).is_gt();
        self.heads.insert(self.heads.partition_point(is_later), head);
        interrupt::spend_and_yield(1).await
    }
}
