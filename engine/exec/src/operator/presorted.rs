//! The input of a sort or an aggregation, cut into runs that the operator handles one at a time.
//!
//! ```text
//!   batches   1 1 2 2 3 | 3 3 3 | 3 4 4 5      the values of the presorted keys
//!   runs      1 1 2 2 | 3 3 3 3 3 4 4 | 5
//! ```
//! A run ends at the last change of the keys in a batch, so many small groups of ties share the work of one run. An
//! input without presorted keys is a single run.
//!
//! Invariant: rows with equal keys are in the same run.

use super::{BATCH_ROWS, Operator, non_empty_batch};
use crate::Row;
use crate::eval::{Context, is_not_distinct};
use quorate_net::runtime::box_in_place;
use quorate_planner::plan::Expr;
use quorate_types::Value;
use quorate_types::error::Result;

/// An operator whose rows are read run by run.
pub(super) struct PresortedInput {
    /// `None` once it has ended.
    input: Option<Operator>,
    keys: Vec<Expr>,
    /// The keys of the last row that was read.
    last: Option<Row>,
    /// The first rows of the next run.
    carried: Vec<Row>,
    is_run_over: bool,
}

impl PresortedInput {
    /// An input that is sorted by `keys`. The operator above is asked for about `wanted` rows, if that is known.
    pub(super) fn new(mut input: Operator, keys: Vec<Expr>, wanted: Option<usize>) -> PresortedInput {
        // The plan has presorted keys only if it expects to stop early. One more row shows the end of a run.
        if !keys.is_empty() {
            input.set_limit_hint(wanted.unwrap_or(usize::MAX).saturating_add(1).min(BATCH_ROWS - 1));
        }
        PresortedInput { input: Some(input), keys, last: None, carried: Vec::new(), is_run_over: false }
    }

    /// Whether no run is left.
    pub(super) fn has_ended(&self) -> bool {
        self.input.is_none()
    }

    /// The next rows of the current run. After `None`, the next call begins another run.
    pub(super) async fn next(&mut self, context: &mut Context<'_>) -> Result<Option<Vec<Row>>> {
        if std::mem::take(&mut self.is_run_over) {
            return Ok(None);
        }
        if !self.carried.is_empty() {
            return Ok(Some(std::mem::take(&mut self.carried)));
        }
        let Some(input) = &mut self.input else { return Ok(None) };
        match input.next(context).await? {
            Some(batch) if self.keys.is_empty() => Ok(Some(batch)),
            Some(batch) => box_in_place(|| self.cut_at_last_change(batch, context)).await,
            None => {
                self.input = None;
                Ok(None)
            }
        }
    }

    /// Returns the rows of `batch` that belong to the current run, and keeps the others for the next.
    async fn cut_at_last_change(&mut self, mut batch: Vec<Row>, context: &mut Context<'_>) -> Result<Option<Vec<Row>>> {
        let Some(last_row) = batch.last() else { return Ok(None) };
        let last = context.evaluate(&self.keys, last_row).await?;
        // A binary search finds the first row that ties with the last one.
        let mut low = 0;
        let mut high = batch.len() - 1;
        while low < high {
            let middle = low.midpoint(high);
            if are_tied(&context.evaluate(&self.keys, &batch[middle]).await?, &last) {
                high = middle;
            } else {
                low = middle + 1;
            }
        }
        if low > 0 || self.last.as_ref().is_some_and(|before| !are_tied(before, &last)) {
            self.carried = batch.split_off(low);
            self.is_run_over = low > 0;
        }
        self.last = Some(last);
        Ok(non_empty_batch(batch))
    }
}

fn are_tied(one: &[Value], other: &[Value]) -> bool {
    one.iter().zip(other).all(|(one, other)| is_not_distinct(one, other))
}
