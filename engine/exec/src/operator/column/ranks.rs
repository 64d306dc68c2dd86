//! Windows whose calls are all `row_number`, `rank` or `dense_rank`. These depend only on earlier rows, so each batch of
//! the sorted input passes at once, and no partition is kept.

use super::ColumnOperator;
use crate::column::compiled_expr::{CompiledExpr, mark_slots};
use crate::column::vector::WordKind;
use crate::column::{ColumnBatch, ColumnVector, WordColumn, all_rows};
use crate::eval::Context;
use crate::program::{ProgramNode, ProgramOp};
use quorate_planner::plan::window::WindowFunction;
use quorate_planner::plan::{Expr, Window};
use quorate_types::error::Result;

/// State of a window of ranks.
pub(super) struct ColumnarRanks {
    input: ColumnOperator,
    /// The keys of the partition and of the order, made for the first batch.
    formulas: Option<Vec<CompiledExpr>>,
    /// The values of those keys in the last row, and its ranks.
    last_keys: Vec<ColumnVector>,
    last_ranks: Ranks,
}

#[derive(Clone, Copy, Default)]
struct Ranks {
    row_number: i64,
    rank: i64,
    dense_rank: i64,
}

fn window_keys(window: &Window) -> impl Iterator<Item = &Expr> {
    window.partition.iter().chain(window.order.iter().map(|key| &key.expr))
}

impl ColumnarRanks {
    pub(super) fn new(tree: &ProgramNode, window: &Window, needed: &[bool]) -> ColumnarRanks {
        let mut below = needed[..tree.inputs[0].types.len()].to_vec();
        window_keys(window).for_each(|key| mark_slots(key, &mut below));
        let input = ColumnOperator::for_columns(&tree.inputs[0], below);
        ColumnarRanks { input, formulas: None, last_keys: Vec::new(), last_ranks: Ranks::default() }
    }

    pub(super) async fn next(&mut self, tree: &ProgramNode, context: &mut Context<'_>) -> Result<Option<ColumnBatch>> {
        let ProgramOp::Window { window, .. } = &tree.step else { return Ok(None) };
        let Some(mut batch) = self.input.next_batch(context).await? else { return Ok(None) };
        let compile = || window_keys(window).map(|key| CompiledExpr::new(key, context)).collect();
        let formulas = &*self.formulas.get_or_insert_with(compile);
        let rows = all_rows(batch.count);

        // Find the rows that begin a partition, and those that begin a group of peers.
        let mut begins_partition = vec![false; batch.count];
        let mut begins_peers = vec![false; batch.count];
        let previous_keys = std::mem::take(&mut self.last_keys);
        for (place, key) in Vec::from_iter(window_keys(window)).into_iter().enumerate() {
            let values = formulas[place].values(key, &batch, &rows, context).await?;
            let begins = if place < window.partition.len() { &mut begins_partition } else { &mut begins_peers };
            begins[0] |= previous_keys.get(place).is_some_and(|previous| !previous.is_not_distinct(0, &values, 0));
            (1..batch.count).for_each(|row| begins[row] |= !values.is_not_distinct(row - 1, &values, row));
            self.last_keys.push(values.gather(&rows[batch.count - 1..]));
        }

        // Count on from the last row of the batch before.
        let step = |(begins_partition, begins_peers)| {
            let before = if begins_partition { Ranks::default() } else { self.last_ranks };
            let row_number = before.row_number + 1;
            self.last_ranks = match begins_peers || row_number == 1 {
                true => Ranks { row_number, rank: row_number, dense_rank: before.dense_rank + 1 },
                false => Ranks { row_number, ..before },
            };
            self.last_ranks
        };
        let ranks: Vec<Ranks> = begins_partition.into_iter().zip(begins_peers).map(step).collect();
        for call in &window.calls {
            let word = |ranks: &Ranks| match call.function {
                WindowFunction::Rank => ranks.rank,
                WindowFunction::DenseRank => ranks.dense_rank,
                _ => ranks.row_number,
            };
            batch.columns.push(ColumnVector::Words(WordColumn::new(WordKind::Int8, ranks.iter().map(word).collect())));
        }
        Ok(Some(batch))
    }
}
