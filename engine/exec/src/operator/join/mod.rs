//! Joins: their common parts, and the nested-loop join. A partner is a row of the other side that matches.
//!
//! ```text
//!   hash.rs       hash join                      sorted.rs     its fallback on disk: sort both sides and merge
//!   lookup.rs     index lookup join, in batches  adaptive.rs   its switch to hashing after many look-ups
//! ```

mod adaptive;
pub(super) mod hash;
pub(super) mod lookup;
mod sorted;

use super::memoize::MemoizedSide;
use super::{BatchSize, Operator};
use crate::Row;
use crate::eval::Context;
use crate::program::{ProgramNode, ProgramOp};
use crate::spill::RowBuffer;
use quorate_planner::plan::{Expr, JoinKind};
use quorate_txn::transaction::MAX_READ_BATCH_BYTES;
use quorate_types::Value;
use quorate_types::error::Result;
use quorate_types::interrupt;
use std::collections::VecDeque;
use std::sync::Arc;

/// Decides which rows come out of a join.
pub struct JoinMatcher<'a> {
    /// The kind of join.
    pub kind: JoinKind,
    /// Further condition over both rows.
    pub filter: Option<&'a Expr>,
    /// The number of values in a right row.
    pub right_width: usize,
}

/// Whether a left row has found a partner.
#[derive(Debug, Default)]
pub struct MatchState(bool);

impl JoinMatcher<'_> {
    /// Tries a pair. Returns `true` if no further partner of this left row matters. [`MatchState`] records whether it
    /// matched.
    pub async fn try_pair(
        &self,
        left: &[Value],
        right: &[Value],
        matched: &mut MatchState,
        out: &mut Vec<Row>,
        context: &mut Context<'_>,
    ) -> Result<bool> {
        interrupt::spend_and_yield(1).await?;
        if self.filter.is_none() && matches!(self.kind, JoinKind::Semi | JoinKind::Anti) {
            matched.0 = true;
            return Ok(true);
        }
        let mut row = Vec::with_capacity(left.len() + right.len());
        row.extend_from_slice(left);
        row.extend_from_slice(right);
        if let Some(filter) = self.filter
            && !context.holds(filter, &row).await?
        {
            return Ok(false);
        }
        matched.0 = true;
        if matches!(self.kind, JoinKind::Semi | JoinKind::Anti) {
            return Ok(true);
        }
        out.push(row);
        Ok(false)
    }

    /// Tries a left row with each of `rights`, and sets the `marks` of those that match, if marks are kept. Returns
    /// `true` if no further partner matters.
    pub async fn try_pairs(
        &self,
        left: &[Value],
        rights: &[Row],
        marks: &mut [bool],
        any: &mut MatchState,
        out: &mut Vec<Row>,
        context: &mut Context<'_>,
    ) -> Result<bool> {
        for (place, right) in rights.iter().enumerate() {
            let mut matched = MatchState::default();
            let enough = self.try_pair(left, right, &mut matched, out, context).await?;
            any.0 |= matched.0;
            if let Some(mark) = marks.get_mut(place) {
                *mark |= matched.0;
            }
            if enough {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Whether right rows without a partner come out.
    pub fn emits_unmatched_right(&self) -> bool {
        matches!(self.kind, JoinKind::Right | JoinKind::Full)
    }

    /// Finishes a left row after all its partners have been tried.
    pub fn finish(&self, mut left: Row, matched: &MatchState, out: &mut Vec<Row>) {
        match (self.kind, matched.0) {
            (JoinKind::Semi, true) | (JoinKind::Anti, false) => out.push(left),
            (JoinKind::Left | JoinKind::Full, false) => {
                left.resize(left.len() + self.right_width, Value::Null);
                out.push(left);
            }
            _ => {}
        }
    }

    /// Emits an unmatched right row, if the kind of join keeps those.
    pub fn emit_unmatched_right(&self, left_width: usize, right: &[Value], out: &mut Vec<Row>) {
        if self.emits_unmatched_right() {
            let mut row = vec![Value::Null; left_width];
            row.extend_from_slice(right);
            out.push(row);
        }
    }
}

/// State of a nested loop.
pub struct NestedLoop {
    tree: Arc<ProgramNode>,
    left: Operator,
    /// Left rows that have no partners yet.
    rows: VecDeque<Row>,
    /// The right rows of a non-lateral join, and whether each has a match if the join keeps unmatched ones.
    right: Option<(RowBuffer, Vec<bool>)>,
    /// The number of right rows tried for the first left row. After the last left row, the number checked for being
    /// unmatched.
    met: (usize, MatchState),
    left_done: bool,
    lateral: MemoizedSide,
    size: BatchSize,
}

impl NestedLoop {
    /// A join that has not started.
    pub fn new(tree: Arc<ProgramNode>) -> NestedLoop {
        let (left, lateral) = (Operator::new(&tree.inputs[0]), MemoizedSide::new(&tree.inputs[1], usize::MAX));
        let (rows, met, size) = Default::default();
        NestedLoop { tree, left, rows, right: None, met, left_done: false, lateral, size }
    }

    /// See `Operator::set_limit_hint`.
    pub fn set_limit_hint(&mut self, rows: usize) {
        self.size = BatchSize::beginning_at(rows);
        self.lateral.set_limit_hint(rows);
        self.left.set_limit_hint(rows);
    }

    /// The next rows.
    pub async fn next(&mut self, context: &mut Context<'_>) -> Result<Option<Vec<Row>>> {
        let tree = self.tree.clone();
        let ProgramOp::NestedLoop { kind, filter, lateral } = &tree.step else { return Ok(None) };
        let right_width = tree.inputs[1].types.len();
        let pairing = JoinMatcher { kind: *kind, filter: filter.as_ref(), right_width };
        if !lateral && self.right.is_none() {
            let (mut input, mut rows) = (Operator::new(&tree.inputs[1]), RowBuffer::new(context.env, "a join"));
            while let Some(batch) = input.next(context).await? {
                for row in batch {
                    rows.push(row).await?;
                }
            }
            let marks = vec![false; if pairing.emits_unmatched_right() { rows.count() } else { 0 }];
            self.right = Some((rows, marks));
        }
        let mut out = Vec::new();
        let (mut bytes, mut is_full) = (0, false);
        while out.is_empty() || (out.len() < self.size.0 && !is_full && !self.rows.is_empty()) {
            super::yield_in_simulation().await;
            if self.left_done {
                if !self.emit_next_unmatched_rights(&pairing, &mut out).await? {
                    break;
                }
            } else if self.rows.is_empty() {
                let batch = self.lateral.next_outer(&mut self.left, context).await?;
                self.left_done = batch.is_none();
                self.rows = batch.unwrap_or_default().into();
            } else if *lateral {
                bytes += self.join_lateral(&pairing, &mut out, context).await?;
                is_full = bytes >= MAX_READ_BATCH_BYTES;
            } else {
                self.join_first_left_row(&pairing, &mut out, context).await?;
                // The right rows come in several parts, each perhaps a new copy from the disk.
                is_full = self.met.0 > 0;
            }
        }
        self.size.take();
        Ok(super::non_empty_batch(out))
    }

    /// Tries the first left row with the next right rows.
    async fn join_first_left_row(
        &mut self,
        pairing: &JoinMatcher<'_>,
        out: &mut Vec<Row>,
        context: &mut Context<'_>,
    ) -> Result<()> {
        let (Some((right, marks)), Some(left)) = (&mut self.right, self.rows.front()) else { return Ok(()) };
        let (at, matched) = &mut self.met;
        let (rows, marks) = (right.read(*at).await?, marks.get_mut(*at..).unwrap_or_default());
        let enough = pairing.try_pairs(left, &rows, marks, matched, out, context).await?;
        *at += rows.len();
        if enough || *at == right.count() {
            let (_, matched) = std::mem::take(&mut self.met);
            pairing.finish(self.rows.pop_front().unwrap_or_default(), &matched, out);
        }
        Ok(())
    }

    /// Looks among the next right rows for those without a partner; `false` if there are no more.
    async fn emit_next_unmatched_rights(&mut self, pairing: &JoinMatcher<'_>, out: &mut Vec<Row>) -> Result<bool> {
        let at = &mut self.met.0;
        let Some((right, marks)) = self.right.as_ref().filter(|(_, marks)| *at < marks.len()) else { return Ok(false) };
        let rows = right.read(*at).await?;
        for (row, _) in rows.iter().zip(&marks[*at..]).filter(|(_, matched)| !**matched) {
            pairing.emit_unmatched_right(self.tree.inputs[0].types.len(), row, out);
        }
        *at += rows.len();
        Ok(true)
    }

    /// Runs the right side again for each of the next left rows. Returns the bytes of the right rows.
    async fn join_lateral(
        &mut self,
        pairing: &JoinMatcher<'_>,
        out: &mut Vec<Row>,
        context: &mut Context<'_>,
    ) -> Result<usize> {
        let outer: Vec<&Row> = self.rows.iter().take(self.lateral.outer_batch_size(self.size.0)).collect();
        let results = self.lateral.run(&outer, context).await?;
        let bytes = results.iter().flatten().flatten().map(Value::heap_size).sum();
        for rights in results {
            let (left, mut matched) = (self.rows.pop_front().unwrap_or_default(), MatchState::default());
            pairing.try_pairs(&left, &rights, &mut [], &mut matched, out, context).await?;
            pairing.finish(left, &matched, out);
        }
        Ok(bytes)
    }
}
