//! ORDER BY over batches. With a limit, the leaseholders of a scan send only the first rows of each piece.

use super::{ColumnOperator, batch_rows, try_charge_rows};
use crate::column::compiled_expr::{CompiledExpr, mark_slots};
use crate::column::{ColumnBatch, ColumnSorter, MAX_TOP_N_LIMIT, SortDirection, all_rows};
use crate::eval::Context;
use crate::memory::MemoryCharge;
use crate::program::{ProgramNode, ProgramOp};
use crate::pushdown::ColumnDemand;
use quorate_planner::plan::{Expr, SortKey};
use quorate_types::error::Result;

/// State of a sort.
pub(super) struct ColumnarSort {
    input: ColumnOperator,
    ranking: ColumnSorter,
    /// The rows that have not been given yet, in order.
    rest: std::vec::IntoIter<u32>,
    _memory: Option<MemoryCharge>,
}

/// The column and direction of each key. Computed keys follow the `width` columns of the rows.
fn key_columns(keys: &[SortKey], width: usize) -> Vec<(usize, SortDirection)> {
    let mut computed = width..;
    let column = |key: &SortKey| match key.expr {
        Expr::Column { slot, .. } => (slot, SortDirection::of(key)),
        _ => (computed.next().unwrap_or(width), SortDirection::of(key)),
    };
    keys.iter().map(column).collect()
}

impl ColumnarSort {
    pub(super) fn new(tree: &ProgramNode, needed: &[bool]) -> ColumnarSort {
        let mut below = needed.to_vec();
        if let ProgramOp::Sort { keys, .. } = &tree.step {
            keys.iter().for_each(|key| mark_slots(&key.expr, &mut below));
        }
        let input = ColumnOperator::for_columns(&tree.inputs[0], below);
        ColumnarSort {
            input,
            ranking: ColumnSorter::new(Vec::new(), None),
            rest: Vec::new().into_iter(),
            _memory: None,
        }
    }

    /// Sorts all rows; `false` if they do not fit into memory.
    pub(super) async fn build(&mut self, tree: &ProgramNode, context: &mut Context<'_>) -> Result<bool> {
        let ProgramOp::Sort { keys, presorted: 0, limit } = &tree.step else { return Ok(false) };
        let limit = match limit {
            Some(limit) => {
                context.env.eval_borrowed(limit, &[])?.as_i64().and_then(|limit| usize::try_from(limit).ok())
            }
            None => None,
        };
        let demand = limit
            .filter(|limit| *limit <= MAX_TOP_N_LIMIT)
            .map_or(ColumnDemand::Rows, |limit| ColumnDemand::First(keys, limit, None));
        let computed = keys.iter().map(|key| &key.expr).filter(|expr| !matches!(expr, Expr::Column { .. }));
        let computed: Vec<(&Expr, CompiledExpr)> =
            computed.map(|expr| (expr, CompiledExpr::new(expr, context))).collect();
        let mut memory = context.new_memory_charge("a sort");
        self.ranking = ColumnSorter::new(key_columns(keys, tree.types.len()), limit);
        while let Some(chunk) = self.input.next(demand, context).await? {
            let mut batch = self.input.batch_of(chunk);
            let rows = all_rows(batch.count);
            for (expr, formula) in &computed {
                let key = formula.values(expr, &batch, &rows, context).await?.into_owned();
                batch.columns.push(key);
            }
            self.ranking.add(&batch);
            if !try_charge_rows(&mut memory, self.ranking.size(), self.ranking.rows().count) {
                return Ok(false);
            }
        }
        (self.rest, self._memory) = (self.ranking.sorted().await?.into_iter(), Some(memory));
        Ok(true)
    }

    pub(super) fn next(&mut self, needed: &[bool], context: &Context<'_>) -> Option<ColumnBatch> {
        let rows: Vec<u32> = self.rest.by_ref().take(batch_rows(context)).collect();
        (!rows.is_empty()).then(|| self.ranking.rows().gather(needed, &rows))
    }
}
