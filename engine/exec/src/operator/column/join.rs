//! Hash join of batches. The right rows of one key form a chain, in the order in which they came:
//!
//! ```text
//!   table    key ─► its number       first    number ─► right row       following    right row ─► the next of its key
//! ```
//! A left batch becomes a list of pairs of row numbers, from which the needed columns are gathered.
//!
//! The keys of the side that is read first filter the scan of the other. That is the right side, unless the left one is expected
//! to be far shorter: semi, anti and outer joins cannot choose which side is hashed.

use super::{ColumnOperator, batch_rows, key_slot, try_charge_rows};
use crate::column::compiled_expr::{CompiledExpr, compile_all, evaluate_all, mark_slots};
use crate::column::vector::NO_ROW;
use crate::column::{ColumnBatch, ColumnVector, GroupTable, KeyFilter, all_rows};
use crate::eval::Context;
use crate::memory::MemoryCharge;
use crate::program::{ProgramNode, ProgramOp};
use quorate_planner::plan::{Expr, JoinKind};
use quorate_types::error::Result;
use quorate_types::interrupt;
use std::collections::VecDeque;

/// Overhead of a right row in bytes: its links in the chains, and whether it has a match.
const BUILD_ROW_OVERHEAD: usize = 2 * size_of::<u32>() + 1;
/// The left side is read first if the right one is expected to have this many times its rows.
const LEFT_FIRST_SIZE_RATIO: f64 = 4.0;
/// Left rows that are read ahead at most.
const MAX_READ_AHEAD_ROWS: usize = 1 << 17;

/// State of a hash join.
pub(super) struct ColumnarHashJoin {
    pub(super) left: ColumnOperator,
    right: ColumnOperator,
    /// Left rows that were read before the right side.
    ahead: VecDeque<ColumnBatch>,
    left_keys: Vec<CompiledExpr>,
    filter: Option<CompiledExpr>,
    /// The slots of a pair that the filter reads.
    filter_reads: Vec<bool>,
    /// The right columns that are read after their row is hashed.
    right_kept: Vec<bool>,
    hashed: ColumnarBuildSide,
    probe: ProbeBatch,
    /// Once the left side has ended: the unmatched right rows that are still to be returned.
    lonely: Option<std::vec::IntoIter<u32>>,
    _memory: Option<MemoryCharge>,
}

/// The right side.
struct ColumnarBuildSide {
    rows: ColumnBatch,
    table: GroupTable,
    first: Vec<u32>,
    following: Vec<u32>,
    /// Empty unless right rows without partner come out.
    matched: Vec<bool>,
}

/// The current left batch.
#[derive(Default)]
struct ProbeBatch {
    rows: ColumnBatch,
    /// For each row, the right row to be tried next.
    candidates: Vec<u32>,
    /// The first row that is not done, and whether it has found a partner.
    at: usize,
    has_partner: bool,
}

/// The fields of the node.
struct HashJoinSpec<'t> {
    kind: JoinKind,
    left_keys: &'t [Expr],
    right_keys: &'t [Expr],
    filter: Option<&'t Expr>,
    left_width: usize,
}

impl HashJoinSpec<'_> {
    fn of(tree: &ProgramNode) -> HashJoinSpec<'_> {
        let left_width = tree.inputs[0].types.len();
        match &tree.step {
            ProgramOp::HashJoin { kind, left_keys, right_keys, filter, .. } => {
                HashJoinSpec { kind: *kind, left_keys, right_keys, filter: filter.as_ref(), left_width }
            }
            _ => HashJoinSpec { kind: JoinKind::Inner, left_keys: &[], right_keys: &[], filter: None, left_width },
        }
    }

    /// Whether left rows without partner come out.
    fn emits_unmatched_left(&self) -> bool {
        matches!(self.kind, JoinKind::Left | JoinKind::Full | JoinKind::Anti)
    }

    /// Whether right rows without partner come out.
    fn emits_unmatched_right(&self) -> bool {
        matches!(self.kind, JoinKind::Right | JoinKind::Full)
    }
}

impl ColumnarHashJoin {
    pub(super) fn new(tree: &ProgramNode, needed: &[bool]) -> ColumnarHashJoin {
        let plan = HashJoinSpec::of(tree);
        let mut filter_reads = vec![false; plan.left_width + tree.inputs[1].types.len()];
        plan.filter.iter().for_each(|filter| mark_slots(filter, &mut filter_reads));
        let mut left = filter_reads.clone();
        left.iter_mut().zip(needed).for_each(|(is_read, is_needed)| *is_read |= *is_needed);
        let mut right = left.split_off(plan.left_width);
        let right_kept = right.clone();
        plan.left_keys.iter().for_each(|key| mark_slots(key, &mut left));
        plan.right_keys.iter().for_each(|key| mark_slots(key, &mut right));
        let (rows, table) = (ColumnBatch::empty(right.len()), GroupTable::new(plan.right_keys.len()));
        ColumnarHashJoin {
            left: ColumnOperator::for_columns(&tree.inputs[0], left),
            right: ColumnOperator::for_columns(&tree.inputs[1], right),
            ahead: VecDeque::new(),
            left_keys: Vec::new(),
            filter: None,
            filter_reads,
            right_kept,
            hashed: ColumnarBuildSide { rows, table, first: Vec::new(), following: Vec::new(), matched: Vec::new() },
            probe: ProbeBatch::default(),
            lonely: None,
            _memory: None,
        }
    }

    /// The input and slot that an output slot comes from, if dropping that input's rows only drops their pairs.
    pub(super) fn side_of(&mut self, tree: &ProgramNode, slot: usize) -> Option<(&mut ColumnOperator, usize)> {
        let plan = HashJoinSpec::of(tree);
        match slot.checked_sub(plan.left_width) {
            None => (!plan.emits_unmatched_right()).then_some((&mut self.left, slot)),
            Some(slot) => (!plan.emits_unmatched_left()).then_some((&mut self.right, slot)),
        }
    }

    /// Hashes the right side; `false` if it does not fit into memory.
    pub(super) async fn build(&mut self, tree: &ProgramNode, context: &mut Context<'_>) -> Result<bool> {
        let plan = HashJoinSpec::of(tree);
        let (formulas, mut memory) = (compile_all(plan.right_keys, context), context.new_memory_charge("a hash join"));
        self.left_keys = compile_all(plan.left_keys, context);
        let [left, right] = [0, 1].map(|side| tree.inputs[side].suitability);
        if !plan.emits_unmatched_right()
            && right.runs_in_columns()
            && right.rows() > LEFT_FIRST_SIZE_RATIO * left.rows()
        {
            self.read_ahead(&plan, &mut memory, context).await?;
        }
        let (hashed, mut bytes) = (&mut self.hashed, memory.bytes());
        while let Some(mut batch) = self.right.next_batch(context).await? {
            let rows = all_rows(batch.count);
            let keys = evaluate_all(&formulas, plan.right_keys, &batch, &rows, context).await?;
            hashed.following.extend(hashed.table.insert(&Vec::from_iter(keys.iter().map(AsRef::as_ref)), batch.count));
            drop(keys);
            for (column, _) in batch.columns.iter_mut().zip(&self.right_kept).filter(|(_, is_kept)| !**is_kept) {
                *column = ColumnVector::nulls(rows.len());
            }
            hashed.rows.extend_from(&batch, &rows);
            bytes += batch.size() + BUILD_ROW_OVERHEAD * batch.count;
            if !try_charge_rows(&mut memory, bytes + hashed.table.size(), hashed.rows.count) {
                return Ok(false);
            }
        }
        hashed.build_chains();
        hashed.matched.resize(if plan.emits_unmatched_right() { hashed.rows.count } else { 0 }, false);
        if !plan.emits_unmatched_left() {
            push_key_filters(&mut self.left, plan.left_keys, hashed.table.keys());
        }
        self.filter = plan.filter.map(|filter| CompiledExpr::new(filter, context));
        self._memory = Some(memory);
        Ok(true)
    }

    pub(super) async fn next(
        &mut self,
        tree: &ProgramNode,
        needed: &[bool],
        context: &mut Context<'_>,
    ) -> Result<Option<ColumnBatch>> {
        let (plan, most) = (HashJoinSpec::of(tree), batch_rows(context));
        loop {
            if let Some(lonely) = &mut self.lonely {
                let rights: Vec<u32> = lonely.take(most).collect();
                self.probe.rows = ColumnBatch::empty(plan.left_width);
                return Ok((!rights.is_empty()).then(|| self.gather(needed, &vec![NO_ROW; rights.len()], &rights)));
            }
            if self.probe.at == self.probe.rows.count {
                self.take_left(&plan, context).await?;
            } else if matches!(plan.kind, JoinKind::Semi | JoinKind::Anti) {
                let rows = self.semi_or_anti_join_rows(&plan, context).await?;
                if let Some(batch) = std::mem::take(&mut self.probe).rows.select(needed, &rows) {
                    return Ok(Some(batch));
                }
            } else if self.hashed.has_unique_keys() && plan.filter.is_none() {
                if let Some(batch) = self.join_with_unique_keys(&plan, needed) {
                    return Ok(Some(batch));
                }
            } else {
                let (lefts, rights) = self.next_matching_pairs(&plan, most, context).await?;
                if !lefts.is_empty() {
                    return Ok(Some(self.gather(needed, &lefts, &rights)));
                }
            }
        }
    }

    /// Reads the left side, and if that is short, has the right one filtered by its keys.
    async fn read_ahead(
        &mut self,
        plan: &HashJoinSpec<'_>,
        memory: &mut MemoryCharge,
        context: &mut Context<'_>,
    ) -> Result<()> {
        let (mut keys, mut count, mut bytes) = (vec![ColumnVector::default(); plan.left_keys.len()], 0, 0);
        while let Some(batch) = self.left.next_batch(context).await? {
            let rows = all_rows(batch.count);
            let values = evaluate_all(&self.left_keys, plan.left_keys, &batch, &rows, context).await?;
            keys.iter_mut().zip(values).for_each(|(all, values)| all.extend_from(&values, &rows));
            (count, bytes) = (count + batch.count, bytes + 2 * batch.size());
            self.ahead.push_back(batch);
            if !try_charge_rows(memory, bytes, count)
                || count > MAX_READ_AHEAD_ROWS
                || bytes > memory.spill_threshold() / 4
            {
                return Ok(());
            }
        }
        push_key_filters(&mut self.right, plan.right_keys, &keys);
        Ok(())
    }

    async fn take_left(&mut self, plan: &HashJoinSpec<'_>, context: &mut Context<'_>) -> Result<()> {
        let rows = match self.ahead.pop_front() {
            // No left row can have a partner.
            _ if self.hashed.rows.count == 0 && !plan.emits_unmatched_left() => None,
            None => self.left.next_batch(context).await?,
            ahead => ahead,
        };
        let Some(rows) = rows else {
            let lonely = (0..).zip(&self.hashed.matched).filter(|(_, is_matched)| !**is_matched).map(|(row, _)| row);
            self.lonely = Some(lonely.collect::<Vec<u32>>().into_iter());
            return Ok(());
        };
        let keys = evaluate_all(&self.left_keys, plan.left_keys, &rows, &all_rows(rows.count), context).await?;
        let mut candidates =
            self.hashed.table.find(&keys.iter().map(AsRef::as_ref).collect::<Vec<&ColumnVector>>(), rows.count);
        if !self.hashed.has_unique_keys() {
            for candidate in &mut candidates {
                *candidate = self.hashed.first.get(*candidate as usize).copied().unwrap_or(NO_ROW);
            }
        }
        drop(keys);
        self.probe = ProbeBatch { rows, candidates, at: 0, has_partner: false };
        Ok(())
    }

    /// Joins the whole left batch, whose rows have one partner at most. If all come out, their columns are not copied.
    fn join_with_unique_keys(&mut self, plan: &HashJoinSpec<'_>, needed: &[bool]) -> Option<ColumnBatch> {
        let ProbeBatch { rows: mut pairs, candidates: mut rights, .. } = std::mem::take(&mut self.probe);
        let (of_left, of_right) = needed.split_at(plan.left_width);
        if !plan.emits_unmatched_left() && rights.contains(&NO_ROW) {
            let lefts = rows_with_candidate(&rights, true);
            rights = lefts.iter().map(|left| rights[*left as usize]).collect();
            pairs = pairs.select(of_left, &lefts)?;
        }
        if plan.emits_unmatched_right() {
            rights
                .iter()
                .filter(|right| **right != NO_ROW)
                .for_each(|right| self.hashed.matched[*right as usize] = true);
        }
        pairs.columns.extend(self.hashed.rows.gather(of_right, &rights).columns);
        Some(pairs)
    }

    /// Tries about `most` pairs, and returns those that pass.
    async fn next_matching_pairs(
        &mut self,
        plan: &HashJoinSpec<'_>,
        most: usize,
        context: &mut Context<'_>,
    ) -> Result<(Vec<u32>, Vec<u32>)> {
        let (mut lefts, mut rights) = self.probe.candidates(&self.hashed.following, most, plan.emits_unmatched_left());
        interrupt::spend_and_yield(lefts.len()).await?;
        if plan.kind == JoinKind::Inner && plan.filter.is_none() {
            return Ok((lefts, rights));
        }
        let passes = self.filter_pairs(plan, &lefts, &rights, context).await?;
        let mut kept = 0;
        for (at, passes) in passes.into_iter().enumerate() {
            let right = rights[at];
            if let Some(is_matched) = self.hashed.matched.get_mut(right as usize) {
                *is_matched |= passes;
            }
            self.probe.has_partner |= passes;
            let comes_out = if right == NO_ROW { !std::mem::take(&mut self.probe.has_partner) } else { passes };
            (lefts[kept], rights[kept]) = (lefts[at], right);
            kept += usize::from(comes_out);
        }
        lefts.truncate(kept);
        rights.truncate(kept);
        Ok((lefts, rights))
    }

    /// The rows of the left batch that a semi or anti join gives. Each round tries one more candidate of the rows that have no
    /// partner yet.
    async fn semi_or_anti_join_rows(&mut self, plan: &HashJoinSpec<'_>, context: &mut Context<'_>) -> Result<Vec<u32>> {
        if plan.filter.is_none() {
            return Ok(rows_with_candidate(&self.probe.candidates, plan.kind == JoinKind::Semi));
        }
        let (mut has_partner, mut lefts) = (vec![false; self.probe.rows.count], all_rows(self.probe.rows.count));
        loop {
            lefts.retain(|left| !has_partner[*left as usize] && self.probe.candidates[*left as usize] != NO_ROW);
            if lefts.is_empty() {
                let mut rows = all_rows(has_partner.len());
                rows.retain(|row| has_partner[*row as usize] == (plan.kind == JoinKind::Semi));
                return Ok(rows);
            }
            let rights: Vec<u32> = lefts.iter().map(|left| self.probe.candidates[*left as usize]).collect();
            let passes = self.filter_pairs(plan, &lefts, &rights, context).await?;
            for ((left, right), passes) in lefts.iter().zip(rights).zip(passes) {
                has_partner[*left as usize] = passes;
                self.probe.candidates[*left as usize] = self.hashed.following[right as usize];
            }
            interrupt::spend_and_yield(lefts.len()).await?;
        }
    }

    /// For each pair, whether it has a right row and satisfies the filter.
    async fn filter_pairs(
        &mut self,
        plan: &HashJoinSpec<'_>,
        lefts: &[u32],
        rights: &[u32],
        context: &mut Context<'_>,
    ) -> Result<Vec<bool>> {
        let (Some(formula), Some(filter)) = (&self.filter, plan.filter) else {
            return Ok(rights.iter().map(|right| *right != NO_ROW).collect());
        };
        let (pairs, mut rows) = (self.gather(&self.filter_reads, lefts, rights), all_rows(lefts.len()));
        rows.retain(|row| rights[*row as usize] != NO_ROW);
        let mut passes = vec![false; lefts.len()];
        formula.select(filter, &pairs, &rows, context).await?.into_iter().for_each(|row| passes[row as usize] = true);
        Ok(passes)
    }

    fn gather(&self, needed: &[bool], lefts: &[u32], rights: &[u32]) -> ColumnBatch {
        let (of_left, of_right) = needed.split_at(self.probe.rows.columns.len().min(needed.len()));
        let mut pairs = self.probe.rows.gather(of_left, lefts);
        pairs.columns.extend(self.hashed.rows.gather(of_right, rights).columns);
        pairs
    }
}

/// The rows that have a candidate, or those that have none.
fn rows_with_candidate(candidates: &[u32], has_one: bool) -> Vec<u32> {
    let mut rows = vec![0; candidates.len()];
    let mut kept = 0;
    // Every row is written, so that no branch depends on the data.
    for (row, candidate) in (0..).zip(candidates) {
        rows[kept] = row;
        kept += usize::from((*candidate != NO_ROW) == has_one);
    }
    rows.truncate(kept);
    rows
}

/// Lets `side` leave out rows whose `keys` are not among the `values` of the other side.
fn push_key_filters(side: &mut ColumnOperator, keys: &[Expr], values: &[ColumnVector]) {
    for (key, values) in keys.iter().zip(values) {
        if let Some(slot) = key_slot(key)
            && let Some(filter) = KeyFilter::of(values)
        {
            side.push_key_filter(slot, filter);
        }
    }
}

impl ColumnarBuildSide {
    /// Whether no two rows share a key. The number of a key is then that of its row.
    fn has_unique_keys(&self) -> bool {
        self.table.count() == self.rows.count
    }

    /// Makes the chains, while `following` holds the number of each row's key.
    fn build_chains(&mut self) {
        self.first = vec![NO_ROW; self.table.count()];
        for (row, following) in self.following.iter_mut().enumerate().rev() {
            *following = std::mem::replace(&mut self.first[*following as usize], row as u32);
        }
    }
}

impl ProbeBatch {
    /// The next pairs of equal keys. With `marks_ends`, those of each left row are followed by one without a right row.
    fn candidates(&mut self, following: &[u32], most: usize, marks_ends: bool) -> (Vec<u32>, Vec<u32>) {
        let (mut lefts, mut rights) = (Vec::with_capacity(most + 1), Vec::with_capacity(most + 1));
        while lefts.len() < most
            && let Some(candidate) = self.candidates.get_mut(self.at)
        {
            if *candidate != NO_ROW {
                lefts.push(self.at as u32);
                rights.push(*candidate);
                *candidate = following[*candidate as usize];
            }
            if *candidate == NO_ROW {
                if marks_ends {
                    lefts.push(self.at as u32);
                    rights.push(NO_ROW);
                }
                self.at += 1;
            }
        }
        (lefts, rights)
    }
}
