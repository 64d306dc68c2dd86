//! The chunks of several inputs in turn (UNION ALL, partitions), or of one input behind a gate. Each input gets the demand and the
//! key filters of the whole, so the leaseholders of every partition do their part.
//!
//! In a cluster, other nodes begin with the scans of the next inputs while the first is read. The order of the chunks stays the same.

use super::rowwise::is_data_error;
use super::{Chunk, ColumnOperator};
use crate::column::KeyFilter;
use crate::eval::Context;
use crate::program::{ProgramNode, ProgramOp};
use crate::pushdown::ColumnDemand;
use quorate_types::error::{Error, Result};
use std::collections::VecDeque;
use std::ops::Range;

/// The inputs that start early, for each other node and at most.
const PREFETCHED_INPUTS_PER_NODE: usize = 4;
const MAX_PREFETCHED_INPUTS: usize = 128;

/// State of an append or a gate. An input's operator is made when its turn comes, or when it starts early.
#[derive(Default)]
pub(super) struct ColumnarAppend {
    /// The first is being read.
    open: VecDeque<ColumnOperator>,
    /// The places of the inputs that are still to be opened, from the first call on.
    waiting: Option<Range<usize>>,
    /// Whether a chunk of the first input was asked for.
    is_reading: bool,
    /// The error of a gate that was opened early. It waits for its turn, which a LIMIT or a cursor may never reach.
    failed: Option<Error>,
    pub(super) key_filters: Vec<(usize, KeyFilter)>,
    /// See `Operator::set_limit_hint`.
    pub(super) expected: Option<usize>,
}

impl ColumnarAppend {
    pub(super) async fn next(
        &mut self,
        tree: &ProgramNode,
        needed: &[bool],
        demand: ColumnDemand<'_>,
        context: &mut Context<'_>,
    ) -> Result<Option<Chunk>> {
        if let Some(error) = self.failed.take() {
            return Err(error);
        }
        loop {
            if !std::mem::replace(&mut self.is_reading, true) {
                let early = self.prefetched_input_count(tree, context);
                self.start_prefetch(early, (tree, needed), demand, context).await?;
                self.open(1, (tree, needed), context).await?;
            }
            let Some(current) = self.open.front_mut() else { return Ok(None) };
            if let Some(chunk) = current.next(demand, context).await? {
                return Ok(Some(chunk));
            }
            self.open.pop_front();
            self.is_reading = false;
        }
    }

    /// The number of inputs that should be at work.
    fn prefetched_input_count(&self, tree: &ProgramNode, context: &Context<'_>) -> usize {
        // The runs of a subquery share their reads in another way.
        let is_read_once = context.env.outer.is_empty() && context.env.batching.is_none();
        if tree.inputs.len() > 1 && self.expected.is_none() && is_read_once {
            (PREFETCHED_INPUTS_PER_NODE * context.client.other_node_count()).min(MAX_PREFETCHED_INPUTS)
        } else {
            0
        }
    }

    /// Opens the next `count` inputs, and lets other nodes begin with them.
    pub(super) async fn start_prefetch(
        &mut self,
        count: usize,
        node: (&ProgramNode, &[bool]),
        demand: ColumnDemand<'_>,
        context: &mut Context<'_>,
    ) -> Result<()> {
        match self.open(count, node, context).await {
            Err(error) if is_data_error(&error) => self.failed = Some(error),
            opened => opened?,
        }
        for input in self.open.iter_mut().take(count) {
            input.start_prefetch(demand, context).await?;
        }
        Ok(())
    }

    /// Makes the operators of further inputs, until `count` are open.
    async fn open(
        &mut self,
        count: usize,
        (tree, needed): (&ProgramNode, &[bool]),
        context: &mut Context<'_>,
    ) -> Result<()> {
        let waiting = match (&mut self.waiting, &tree.step) {
            (Some(waiting), _) => waiting,
            (none, ProgramOp::Append(Some(selector))) => {
                none.insert(selector.inputs_for(&context.evaluate(&selector.key, &[]).await?))
            }
            (none, _) => none.insert(0..tree.inputs.len()),
        };
        while self.open.len() < count
            && let Some(input) = waiting.next().map(|place| &tree.inputs[place])
        {
            if let ProgramOp::Gate(condition) = &tree.step
                && !context.holds(condition, &[]).await?
            {
                continue;
            }
            let mut input = ColumnOperator::for_columns(input, needed.to_vec());
            self.key_filters.iter().for_each(|(slot, filter)| input.push_key_filter(*slot, filter.clone()));
            if let Some(rows) = self.expected {
                input.set_limit_hint(rows);
            }
            self.open.push_back(input);
        }
        Ok(())
    }
}
