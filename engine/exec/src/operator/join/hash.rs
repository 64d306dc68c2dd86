//! Hash join: the right input is hashed, and the left one probes. If the right input exceeds its share of the memory,
//! the join continues in `sorted.rs`. If it has no key, the left input is read only for a join that keeps its unmatched
//! rows.

use super::sorted::{self, MergeJoinSide};
use super::{JoinMatcher, MatchState};
use crate::Row;
use crate::eval::Context;
use crate::hashed::{BuildSide, new_join_table};
use crate::memory::{HASH_ROW_OVERHEAD, LIST_ROW_OVERHEAD};
use crate::operator::{BATCH_ROWS, Operator};
use crate::program::{ProgramNode, ProgramOp};
use crate::spill::SortedRows;
use quorate_net::runtime::box_in_place;
use quorate_planner::plan::{Expr, JoinKind};
use quorate_types::Value;
use quorate_types::error::Result;
use std::collections::VecDeque;
use std::sync::Arc;

/// State of a hash join.
pub struct HashJoin {
    tree: Arc<ProgramNode>,
    left: Operator,
    /// Left rows that were read before the right side was hashed.
    ahead: VecDeque<Vec<Row>>,
    /// Left rows that have no partners yet.
    rows: std::vec::IntoIter<Row>,
    hashed: Option<Arc<BuildSide>>,
    /// For a join that keeps unmatched right rows: whether each right row has a match.
    marks: Vec<bool>,
    /// The joined rows, if the right side did not fit.
    spilled: Option<SortedRows>,
    left_done: bool,
}

impl HashJoin {
    /// A join that has not started.
    pub fn new(tree: Arc<ProgramNode>) -> HashJoin {
        let left = Operator::new(&tree.inputs[0]);
        let rows = Vec::new().into_iter();
        HashJoin {
            tree,
            left,
            ahead: VecDeque::new(),
            rows,
            hashed: None,
            marks: Vec::new(),
            spilled: None,
            left_done: false,
        }
    }

    /// See `Operator::set_limit_hint`.
    pub fn set_limit_hint(&mut self, rows: usize) {
        self.left.set_limit_hint(rows);
    }

    /// Passes on which values of the left rows matter; see `Operator::set_wanted_values`.
    pub fn set_wanted_values(&mut self, slot: usize, values: &[Value]) {
        let ProgramOp::HashJoin { kind, .. } = &self.tree.step else { return };
        if slot < self.tree.inputs[0].types.len() && !matches!(kind, JoinKind::Right | JoinKind::Full) {
            self.left.set_wanted_values(slot, values);
        }
    }

    /// The next rows.
    pub async fn next(&mut self, context: &mut Context<'_>) -> Result<Option<Vec<Row>>> {
        let tree = self.tree.clone();
        let ProgramOp::HashJoin { kind, left_keys, right_keys, filter, reuse } = &tree.step else { return Ok(None) };
        let pairing = JoinMatcher { kind: *kind, filter: filter.as_ref(), right_width: tree.inputs[1].types.len() };
        if self.hashed.is_none() && !self.left_done {
            // For a system table, only the rows that one run needs are hashed, so it is not reused.
            let part = (*reuse && !reads_system_table(&tree.inputs[1])).then(|| Arc::as_ptr(&tree).addr());
            self.hashed = part.and_then(|part| context.env.kept.hashed.get(&part).cloned());
            if self.hashed.is_none() {
                box_in_place(|| self.build(&pairing, (left_keys, right_keys), part, context)).await?;
            }
        }
        if let Some(spilled) = &mut self.spilled {
            return spilled.next_batch().await;
        }
        let Some(hashed) = self.hashed.clone() else { return Ok(None) };
        let needs_left = !hashed.places.is_empty() || matches!(kind, JoinKind::Left | JoinKind::Full | JoinKind::Anti);
        let mut out = Vec::new();
        while out.len() < BATCH_ROWS {
            if let Some(row) = self.rows.next() {
                let key = context.evaluate(left_keys, &row).await?;
                let any = hashed.probe_row(&pairing, (&row, &key), &mut self.marks, &mut out, context).await?;
                pairing.finish(row, &any, &mut out);
            } else if !out.is_empty() {
                break;
            } else if needs_left && let Some(batch) = self.next_left(context).await? {
                self.rows = batch.into_iter();
            } else {
                for (row, _) in hashed.rows.iter().zip(&self.marks).filter(|(_, matched)| !**matched) {
                    pairing.emit_unmatched_right(tree.inputs[0].types.len(), row, &mut out);
                }
                (self.hashed, self.left_done) = (None, true);
                break;
            }
        }
        Ok(crate::operator::non_empty_batch(out))
    }

    async fn next_left(&mut self, context: &mut Context<'_>) -> Result<Option<Vec<Row>>> {
        match self.ahead.pop_front() {
            Some(batch) => Ok(Some(batch)),
            None => self.left.next(context).await,
        }
    }

    /// Hashes the right side, and keeps it as `part` for later runs; or joins all rows on disk.
    async fn build(
        &mut self,
        pairing: &JoinMatcher<'_>,
        (left_keys, right_keys): (&[Expr], &[Expr]),
        part: Option<usize>,
        context: &mut Context<'_>,
    ) -> Result<()> {
        let mut right = Operator::new(&self.tree.inputs[1]);
        // The schemas that a query names narrow the other system tables more than those narrow the schemas.
        let narrows_left =
            matches!(pairing.kind, JoinKind::Inner | JoinKind::Semi) && reads_schemas_by_key(&self.tree.inputs[1]);
        if reads_system_table(&self.tree.inputs[1]) && !pairing.emits_unmatched_right() && !narrows_left {
            self.push_left_keys_to_right(&mut right, left_keys, right_keys, context).await?;
        }
        // A side that serves all runs of a subquery must not wait for the batch of one.
        let batching = context.env.batching.take_if(|_| part.is_some());
        let hashed = read_build_side(&mut right, right_keys, part.is_some(), context).await;
        context.env.batching = context.env.batching.take().or(batching);
        let (hashed, is_whole) = hashed?;
        if is_whole {
            if narrows_left {
                push_wanted_keys(&mut self.left, left_keys, &Vec::from_iter(&hashed.rows), right_keys, context).await?;
            }
            self.marks = vec![false; if pairing.emits_unmatched_right() { hashed.rows.len() } else { 0 }];
            let hashed = self.hashed.insert(Arc::new(hashed));
            context.env.kept.hashed.extend(part.map(|part| (part, hashed.clone())));
            return Ok(());
        }
        let (mut rights, mut next) = (MergeJoinSide::right(context), Some(hashed.into_rows()));
        while let Some(batch) = next {
            rights.push(batch, right_keys, context).await?;
            next = right.next(context).await?;
        }
        let (rights, mut lefts) = (rights.finish().await?, MergeJoinSide::left(context));
        while let Some(batch) = self.next_left(context).await? {
            lefts.push(batch, left_keys, context).await?;
        }
        let (sides, left_width) = ((lefts.finish().await?, rights), self.tree.inputs[0].types.len());
        self.spilled = Some(box_in_place(|| sorted::merge(pairing, left_width, sides, context)).await?);
        self.left_done = true;
        Ok(())
    }

    /// Reads the left side first, if it is short: a system table then makes only the rows that have partners there.
    async fn push_left_keys_to_right(
        &mut self,
        right: &mut Operator,
        left_keys: &[Expr],
        right_keys: &[Expr],
        context: &mut Context<'_>,
    ) -> Result<()> {
        let mut count = 0;
        while let Some(batch) = self.left.next(context).await? {
            count += batch.len();
            self.ahead.push_back(batch);
            if count > MAX_KEY_PUSHDOWN_ROWS {
                return Ok(());
            }
        }
        push_wanted_keys(right, right_keys, &Vec::from_iter(self.ahead.iter().flatten()), left_keys, context).await
    }
}

/// Tells one side of a join which keys the `rows` of the other side have.
async fn push_wanted_keys(
    side: &mut Operator,
    own_keys: &[Expr],
    rows: &[&Row],
    keys: &[Expr],
    context: &mut Context<'_>,
) -> Result<()> {
    for (own_key, key) in own_keys.iter().zip(keys) {
        let Expr::Column { slot, .. } = own_key else { continue };
        let mut values = Vec::with_capacity(rows.len());
        for row in rows {
            values.push(context.value(key, row).await?);
        }
        side.set_wanted_values(*slot, &values);
    }
    Ok(())
}

/// Whether the tree reads some schemas by their keys.
fn reads_schemas_by_key(tree: &ProgramNode) -> bool {
    match &tree.step {
        ProgramOp::VirtualScan { table, keys, .. } => table.name == "pg_namespace" && !keys.is_empty(),
        ProgramOp::Filter(_) | ProgramOp::Project(_) => reads_schemas_by_key(&tree.inputs[0]),
        _ => false,
    }
}

/// Up to this many left rows, it pays to generate only the matching rows of a system table.
const MAX_KEY_PUSHDOWN_ROWS: usize = 512;

fn reads_system_table(tree: &ProgramNode) -> bool {
    match &tree.step {
        ProgramOp::VirtualScan { .. } => true,
        ProgramOp::Filter(_) | ProgramOp::Project(_) | ProgramOp::HashJoin { .. } => {
            tree.inputs.first().is_some_and(|input| reads_system_table(input))
        }
        _ => false,
    }
}

impl BuildSide {
    fn into_rows(self) -> Vec<Row> {
        self.rows
    }

    /// Tries the left row with all right rows of its key; NULL keys match nothing.
    async fn probe_row(
        &self,
        pairing: &JoinMatcher<'_>,
        (left, key): (&Row, &Row),
        marks: &mut [bool],
        out: &mut Vec<Row>,
        context: &mut Context<'_>,
    ) -> Result<MatchState> {
        let mut any = MatchState::default();
        if key.iter().any(Value::is_null) {
            return Ok(any);
        }
        for &place in self.places.get(key).map_or(&[][..], Vec::as_slice) {
            let (right, mark) = (&self.rows[place..=place], marks.get_mut(place..).unwrap_or_default());
            if pairing.try_pairs(left, right, mark, &mut any, out, context).await? {
                break;
            }
        }
        Ok(any)
    }
}

/// Reads the rows of `right`, and returns whether that is all of them: reading stops when they would have to spill. A
/// side that `is_reused` would spill once for each run, so it may exceed its share.
async fn read_build_side(
    right: &mut Operator,
    keys: &[Expr],
    is_reused: bool,
    context: &mut Context<'_>,
) -> Result<(BuildSide, bool)> {
    let (mut memory, mut rows, mut places) =
        (context.new_memory_charge("a hash join"), Vec::new(), new_join_table::<Vec<usize>>());
    let mut fits = true;
    while fits && let Some(batch) = right.next(context).await? {
        for row in batch {
            if fits {
                let key = context.evaluate(keys, &row).await?;
                memory.charge(key.iter().chain(&row), HASH_ROW_OVERHEAD + LIST_ROW_OVERHEAD)?;
                if !key.iter().any(Value::is_null) {
                    places.entry(key).or_default().push(rows.len());
                }
                fits = !(if is_reused { memory.is_node_memory_low() } else { memory.must_spill() });
            }
            rows.push(row);
        }
    }
    Ok((BuildSide { rows, places, _memory: memory }, fits))
}
