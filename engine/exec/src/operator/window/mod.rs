//! Window functions. The input is sorted; one partition at a time is kept, on disk if it is large, and each call makes a column
//! for it.
//!
//! A window that emits early also computes the beginning of a partition, each time that has doubled, and returns the
//! rows whose values cannot change any more. The repeated work is at most twice that of the whole partition.
//!
//! ```text
//!   partition.rs   rows by position, and groups of peers
//!   functions.rs   ranks, and values of other rows
//!   frame.rs       the rows that a call sees from each row
//!   sliding.rs     aggregates over frames
//! ```

mod frame;
mod functions;
mod partition;
mod sliding;

use super::{Operator, non_empty_batch};
use crate::Row;
use crate::eval::{Context, Env, is_not_distinct};
use crate::memory::MemoryCharge;
use crate::program::{ProgramNode, ProgramOp};
use crate::spill::RowBuffer;
use functions::WindowCallState;
use partition::{WindowPartition, replace_keys};
use quorate_net::runtime::box_in_place;
use quorate_planner::plan::Window;
use quorate_types::Value;
use quorate_types::error::Result;
use quorate_types::interrupt;
use std::sync::Arc;

const MEMORY_CHARGE_LABEL: &str = "a window";

/// State of a window.
pub struct WindowOperator {
    tree: Arc<ProgramNode>,
    input: Operator,
    /// Rows already read that belong to later partitions.
    ahead: std::vec::IntoIter<Row>,
    /// The partition whose end has not been seen, and its key.
    open: Option<(RowBuffer, Vec<Value>)>,
    early: EarlyRows,
    /// A finished partition that has spilled, and the number of its rows that have come out.
    spilled: Option<(RowBuffer, usize)>,
    /// Kept until the next call, when the operator above is done with the rows.
    memory: Option<MemoryCharge>,
}

/// The progress in a partition whose end has not been seen.
#[derive(Clone, Copy, Default)]
struct EarlyRows {
    /// The rows that it had when it was last computed.
    seen: usize,
    /// The rows that have come out.
    given: usize,
}

impl WindowOperator {
    /// An operator that has not started.
    pub fn new(tree: Arc<ProgramNode>) -> WindowOperator {
        let mut input = Operator::new(&tree.inputs[0]);
        if let ProgramOp::Window { emits_early: true, .. } = tree.step {
            input.set_limit_hint(super::BATCH_ROWS - 1);
        }
        let early = EarlyRows::default();
        WindowOperator { tree, input, ahead: Vec::new().into_iter(), open: None, early, spilled: None, memory: None }
    }

    /// See `Operator::set_limit_hint`. One more row shows the end of a frame or a partition.
    pub fn set_limit_hint(&mut self, rows: usize) {
        if let ProgramOp::Window { window, emits_early } = &self.tree.step
            && (*emits_early || !window.partition.is_empty())
        {
            self.input.set_limit_hint(rows + 1);
        }
    }

    /// The rows of the next partitions.
    pub async fn next(&mut self, context: &mut Context<'_>) -> Result<Option<Vec<Row>>> {
        let ProgramOp::Window { window, emits_early } = &self.tree.step else { return Ok(None) };
        if let Some(rows) = next_spilled_rows(&mut self.spilled).await? {
            return Ok(Some(rows));
        }
        let memory = self.memory.insert(context.new_memory_charge(MEMORY_CHARGE_LABEL));
        let width = window.partition.len();
        let (open, key) = self
            .open
            .get_or_insert_with(|| (RowBuffer::new(context.env, MEMORY_CHARGE_LABEL), vec![Value::Null; width]));
        let mut out = Vec::new();
        while out.len() < super::BATCH_ROWS && self.spilled.is_none() {
            interrupt::spend_and_yield(1).await?;
            let Some(row) = self.ahead.next() else {
                if *emits_early && open.count() > 2 * self.early.seen && !open.has_spilled() {
                    box_in_place(|| emit_final_rows(window, open, &mut self.early, &mut out, memory, context.env))
                        .await?;
                }
                if !out.is_empty() {
                    break;
                }
                let Some(batch) = self.input.next(context).await? else {
                    let given = std::mem::take(&mut self.early).given;
                    self.spilled = compute_partition(window, open, given, &mut out, memory, context.env).await?;
                    break;
                };
                self.ahead = batch.into_iter();
                continue;
            };
            if replace_keys(window.partition.iter(), &row, key, context.env)? {
                let given = std::mem::take(&mut self.early).given;
                self.spilled = compute_partition(window, open, given, &mut out, memory, context.env).await?;
            }
            open.push(row).await?;
        }
        if out.is_empty() { next_spilled_rows(&mut self.spilled).await } else { Ok(Some(out)) }
    }
}

/// The next rows of a finished partition; after the last ones it is dropped.
async fn next_spilled_rows(spilled: &mut Option<(RowBuffer, usize)>) -> Result<Option<Vec<Row>>> {
    let Some((rows, given)) = spilled else { return Ok(None) };
    let batch = rows.read(*given).await?.into_owned();
    *given += batch.len();
    if batch.is_empty() {
        *spilled = None;
    }
    Ok(non_empty_batch(batch))
}

/// Appends to `out` the further rows of an unfinished partition whose values are final.
async fn emit_final_rows(
    window: &Window,
    rows: &RowBuffer,
    early: &mut EarlyRows,
    out: &mut Vec<Row>,
    memory: &mut MemoryCharge,
    env: &mut Env,
) -> Result<()> {
    early.seen = rows.count();
    let partition = WindowPartition::new(window, rows, env).await?;
    let mut functions = start_calls(window, &partition, env)?;
    // The rows that have come out are computed again, so that sums of floats round as in a single pass.
    for place in 0..partition.count() {
        interrupt::spend_and_yield(functions.len()).await?;
        let mut values = Vec::with_capacity(functions.len());
        for function in &mut functions {
            if !function.is_final(place, &partition, env)? {
                return Ok(());
            }
            values.push(function.value(place, &partition, env)?);
        }
        if place == early.given {
            let row: Row = rows.with_row_at(place, |row| Ok(row.iter().cloned().chain(values).collect()))?;
            memory.charge_rows(std::slice::from_ref(&row))?;
            out.push(row);
            early.given += 1;
        }
    }
    Ok(())
}

fn start_calls<'p>(window: &'p Window, partition: &WindowPartition<'_>, env: &Env) -> Result<Vec<WindowCallState<'p>>> {
    window.calls.iter().map(|call| WindowCallState::new(call, window, partition, env)).collect()
}

/// Empties a partition. Its rows after the `given` ones, with the values of all calls, are appended to `out`, or
/// returned if it has spilled.
async fn compute_partition(
    window: &Window,
    rows: &mut RowBuffer,
    given: usize,
    out: &mut Vec<Row>,
    memory: &mut MemoryCharge,
    env: &mut Env,
) -> Result<Option<(RowBuffer, usize)>> {
    if rows.count() == 0 {
        return Ok(None);
    }
    let partition = WindowPartition::new(window, rows, env).await?;
    let mut functions = start_calls(window, &partition, env)?;
    let mut spilled = rows.has_spilled().then(|| RowBuffer::new(env, MEMORY_CHARGE_LABEL));
    let mut values = Vec::new();
    for place in 0..partition.count() {
        interrupt::spend_and_yield(functions.len()).await?;
        let first = values.len();
        for function in &mut functions {
            values.push(function.value(place, &partition, env)?);
        }
        match &mut spilled {
            _ if place < given => values.clear(),
            Some(spilled) => {
                let row = rows.with_row_at(place, |row| Ok(row.iter().cloned().chain(values.drain(..)).collect()))?;
                spilled.push(row).await?;
            }
            None => memory.charge(&values[first..], 0)?,
        }
    }
    let (kept, mut values) = (rows.take(), values.into_iter());
    if spilled.is_none() {
        memory.charge_rows(&kept)?;
        for mut row in kept.into_iter().skip(given) {
            row.extend(values.by_ref().take(window.calls.len()));
            out.push(row);
        }
    }
    Ok(spilled.map(|rows| (rows, 0)))
}
