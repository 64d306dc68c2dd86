//! GROUP BY and aggregates. Groups come out in order of first appearance. An input that is sorted by some of the keys
//! is aggregated run by run (`presorted.rs`).
//!
//! ```text
//!   this file        the operator: reads its input, or partial groups from the leaseholders
//!   groups.rs        the table of groups, and its spilling
//!   accumulator.rs   the state of one aggregate call, with DISTINCT and ORDER BY
//! ```

pub(super) mod accumulator;
mod groups;

pub(super) use groups::grouping_bitmask;

use super::presorted::PresortedInput;
use super::scan::ScanOperator;
use super::scan::pushdown::ScanOutput;
use super::{BATCH_ROWS, Operator};
use crate::Row;
use crate::eval::Context;
use crate::memory::MemoryCharge;
use crate::program::{ProgramNode, ProgramOp};
use crate::spill::{RowSorter, SortedRows};
use groups::{AggregationSpec, GroupInput, GroupMap, GroupState};
use quorate_net::runtime::box_in_place;
use quorate_planner::plan::Expr;
use quorate_planner::plan::fragment::FragmentGrouping;
use quorate_types::Value;
use quorate_types::error::Result;
use quorate_types::interrupt;
use std::sync::Arc;

/// State of an aggregation.
pub struct AggregateOperator {
    tree: Arc<ProgramNode>,
    is_begun: bool,
    /// The input, while it has further runs.
    source: Option<GroupSource>,
    /// See `Operator::set_limit_hint`.
    expected: Option<usize>,
    /// The groups in memory that have yet to come out.
    groups: std::vec::IntoIter<GroupState>,
    memory: Option<MemoryCharge>,
    /// The inputs of the other groups, and then these groups.
    overflow: Option<Box<RowSorter>>,
    spilled: Option<SortedRows>,
}

impl AggregateOperator {
    /// An operator that has not started.
    pub fn new(tree: Arc<ProgramNode>) -> AggregateOperator {
        AggregateOperator {
            tree,
            is_begun: false,
            source: None,
            expected: None,
            groups: Vec::new().into_iter(),
            memory: None,
            overflow: None,
            spilled: None,
        }
    }

    /// See `Operator::set_limit_hint`.
    pub fn set_limit_hint(&mut self, rows: usize) {
        self.expected = Some(rows);
    }

    /// The next groups.
    pub async fn next(&mut self, context: &mut Context<'_>) -> Result<Option<Vec<Row>>> {
        let tree = self.tree.clone();
        let ProgramOp::Aggregate { groups: keys, aggregates, sets, presorted } = &tree.step else { return Ok(None) };
        let shape = AggregationSpec { calls: aggregates, sets, width: keys.len() };
        if !std::mem::replace(&mut self.is_begun, true) {
            self.source = Some(GroupSource::new(&tree.inputs[0], sets, presorted, self.expected));
        }
        loop {
            if let Some(groups) = self.next_of_run(shape, context).await? {
                return Ok(Some(groups));
            }
            let Some(mut source) = self.source.take() else { return Ok(None) };
            let found = build_groups(&mut source, keys, shape, context).await?;
            self.source = source.has_further_runs().then_some(source);
            self.spilled = None;
            self.overflow = found.overflow.map(|(sorter, _)| sorter);
            (self.groups, self.memory) = (found.list.into_iter(), Some(found.memory));
        }
    }

    /// The next groups of the run that was read last: first those in memory, then the spilled ones.
    async fn next_of_run(&mut self, shape: AggregationSpec<'_>, context: &mut Context<'_>) -> Result<Option<Vec<Row>>> {
        let mut out = Vec::with_capacity(self.groups.len().min(BATCH_ROWS));
        while out.len() < BATCH_ROWS
            && let Some(group) = self.groups.next()
        {
            out.push(group.finish(shape, context).await?);
        }
        if !out.is_empty() {
            return Ok(Some(out));
        }
        (self.groups, self.memory) = (Vec::new().into_iter(), None);
        if let Some(overflow) = self.overflow.take() {
            self.spilled = Some(box_in_place(|| groups::aggregate_spilled_input(shape, *overflow, context)).await?);
        }
        match &mut self.spilled {
            Some(spilled) => spilled.next_batch().await,
            None => Ok(None),
        }
    }
}

/// Reads the rows of the next run into their groups.
async fn build_groups(
    source: &mut GroupSource,
    keys: &[Expr],
    shape: AggregationSpec<'_>,
    context: &mut Context<'_>,
) -> Result<GroupMap> {
    let mut found = GroupMap::new(shape, context.env);
    let all: Vec<usize> = (0..keys.len()).collect();
    let sets = if shape.sets.is_empty() { std::slice::from_ref(&all) } else { shape.sets };
    // A set without keys has one group, even if there are no rows.
    let mut only = Vec::with_capacity(sets.len());
    for (at, set) in sets.iter().enumerate() {
        only.push(if set.is_empty() {
            Some(found.create_group(shape, vec![Value::Null; keys.len()], at)?)
        } else {
            None
        });
    }
    while let Some(batch) = source.next((keys, shape.calls), context).await? {
        let is_partial = matches!(batch, ScanOutput::Groups(_));
        let (ScanOutput::Rows(rows) | ScanOutput::Groups(rows)) = batch;
        for row in &rows {
            interrupt::spend_and_yield(1).await?;
            let (key, input) = if is_partial {
                (row[..keys.len()].to_vec(), GroupInput::Partial(&row[keys.len()..]))
            } else {
                (context.env.eval_all(keys, row)?, GroupInput::Row(row))
            };
            for (at, set) in sets.iter().enumerate() {
                match only[at] {
                    Some(place) => found.feed(shape, place, input, context.env)?,
                    None if set.len() == key.len() => found.add(shape, &key, at, input, context.env)?,
                    None => found.add(shape, &keys_in_grouping_set(&key, set), at, input, context.env)?,
                }
            }
            if found.may_spill() {
                found.spill_if_needed().await?;
            }
        }
    }
    if found.may_spill() {
        box_in_place(|| found.fold_spilled_distinct(shape.calls, context)).await?;
    }
    Ok(found)
}

/// Where the rows come from.
enum GroupSource {
    /// A table, whose leaseholders may aggregate; with the origin of its node, and whether it has yet to begin.
    Scan(Box<ScanOperator>, usize, bool),
    Other(PresortedInput),
}

impl GroupSource {
    fn new(tree: &Arc<ProgramNode>, sets: &[Vec<usize>], presorted: &[Expr], expected: Option<usize>) -> GroupSource {
        match tree.step {
            ProgramOp::Scan(..) if sets.is_empty() && presorted.is_empty() => {
                GroupSource::Scan(Box::new(ScanOperator::new(tree.clone())), tree.origin, true)
            }
            _ => GroupSource::Other(PresortedInput::new(Operator::new(tree), presorted.to_vec(), expected)),
        }
    }

    fn has_further_runs(&self) -> bool {
        matches!(self, GroupSource::Other(input) if !input.has_ended())
    }

    async fn next(&mut self, grouping: FragmentGrouping<'_>, context: &mut Context<'_>) -> Result<Option<ScanOutput>> {
        match self {
            GroupSource::Scan(scan, origin, is_first) => {
                let entered = context.begin_operator_call(*origin, std::mem::take(is_first));
                let batch = box_in_place(|| scan.next_batch(Some(grouping), context)).await;
                let rows =
                    batch.iter().flatten().map(|(ScanOutput::Rows(rows) | ScanOutput::Groups(rows))| rows.len()).sum();
                context.end_operator_call(entered, rows);
                batch
            }
            GroupSource::Other(input) => Ok(input.next(context).await?.map(ScanOutput::Rows)),
        }
    }
}

/// The keys of a row in one grouping set: those that it does not group by are NULL.
fn keys_in_grouping_set(key: &[Value], set: &[usize]) -> Row {
    let value = |place: usize| if set.contains(&place) { key[place].clone() } else { Value::Null };
    (0..key.len()).map(value).collect()
}
