//! The hash join whose right side does not fit in memory: both sides are sorted by key on disk and merged, and the joined
//! rows are sorted back into the order of the left ones.

use super::{JoinMatcher, MatchState};
use crate::Row;
use crate::eval::Context;
use crate::spill::{RowBuffer, RowSorter, SortedRows};
use quorate_planner::plan::{Expr, JoinKind};
use quorate_types::Value;
use quorate_types::error::Result;

const MEMORY_CHARGE_LABEL: &str = "a hash join";
/// The output position of the first right row, after all left ones, so that unmatched right rows come out last.
const FIRST_RIGHT_ROW_POSITION: u64 = 1 << 62;

/// The rows of one side so far.
pub struct MergeJoinSide {
    sorter: RowSorter,
    next_place: u64,
}

impl MergeJoinSide {
    pub fn left(context: &Context<'_>) -> MergeJoinSide {
        MergeJoinSide { sorter: RowSorter::new(context.env, MEMORY_CHARGE_LABEL), next_place: 0 }
    }

    pub fn right(context: &Context<'_>) -> MergeJoinSide {
        MergeJoinSide { next_place: FIRST_RIGHT_ROW_POSITION, ..MergeJoinSide::left(context) }
    }

    /// Adds rows under their `keys`. A NULL equals nothing, so such a row gets a key that the other side cannot have.
    pub async fn push(&mut self, rows: Vec<Row>, keys: &[Expr], context: &mut Context<'_>) -> Result<()> {
        let apart = [Value::Null, Value::Bool(self.next_place >= FIRST_RIGHT_ROW_POSITION)];
        for row in rows {
            let values = context.evaluate(keys, &row).await?;
            let key = if values.iter().any(Value::is_null) { &apart[..] } else { &values[..] };
            self.sorter.push(&[key], self.next_place, &[&row[..]])?;
            self.sorter.spill_if_needed().await?;
            self.next_place += 1;
        }
        Ok(())
    }

    pub async fn finish(self) -> Result<SortedRows> {
        self.sorter.finish().await
    }
}

/// The joined rows of two sorted sides, whose left rows have `left_width` values.
pub async fn merge(
    pairing: &JoinMatcher<'_>,
    left_width: usize,
    (mut lefts, mut rights): (SortedRows, SortedRows),
    context: &mut Context<'_>,
) -> Result<SortedRows> {
    let keeps_left = matches!(pairing.kind, JoinKind::Left | JoinKind::Full | JoinKind::Anti);
    let keeps_right = pairing.emits_unmatched_right();
    let (mut joined, mut group) =
        (RowSorter::new(context.env, MEMORY_CHARGE_LABEL), RowBuffer::new(context.env, MEMORY_CHARGE_LABEL));
    let (mut key, mut made) = (Vec::new(), Vec::new());
    while let Some(least) = [lefts.key(), rights.key()].into_iter().flatten().min() {
        least.clone_into(&mut key);
        if lefts.key() != Some(&key[..]) {
            while keeps_right && let Some((place, row)) = rights.take(&key).await? {
                pairing.emit_unmatched_right(left_width, &row, &mut made);
                emit(&mut made, place, &mut joined).await?;
            }
            rights.skip(&key).await?;
            continue;
        }
        if rights.key() != Some(&key[..]) && !keeps_left {
            lefts.skip(&key).await?;
            continue;
        }
        group.take();
        let mut places = Vec::new();
        while let Some((place, row)) = rights.take(&key).await? {
            places.extend(keeps_right.then_some(place));
            group.push(row).await?;
        }
        let mut marks = vec![false; places.len()];
        while let Some((place, left)) = lefts.take(&key).await? {
            let (mut matched, mut at, mut enough) = (MatchState::default(), 0, false);
            while at < group.count() && !enough {
                let (rows, marks) = (group.read(at).await?, marks.get_mut(at..).unwrap_or_default());
                enough = pairing.try_pairs(&left, &rows, marks, &mut matched, &mut made, context).await?;
                at += rows.len();
                emit(&mut made, place, &mut joined).await?;
            }
            pairing.finish(left, &matched, &mut made);
            emit(&mut made, place, &mut joined).await?;
        }
        for (at, place) in places.into_iter().enumerate() {
            if !marks[at] {
                group.with_row_at(at, |row| {
                    pairing.emit_unmatched_right(left_width, row, &mut made);
                    Ok(())
                })?;
                emit(&mut made, place, &mut joined).await?;
            }
        }
    }
    joined.finish().await
}

async fn emit(made: &mut Vec<Row>, place: u64, joined: &mut RowSorter) -> Result<()> {
    for row in made.drain(..) {
        joined.push_at(place, &row).await?;
    }
    Ok(())
}
