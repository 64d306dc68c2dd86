//! The rows of a WITH query that several scans read. It runs once, and only as far as one of them has read.
//!
//! A query that runs in columns is kept as batches. If those outgrow their memory, they become rows, which can spill.

use super::column::{Chunk, ColumnOperator, batch_rows, try_charge_rows};
use super::memoize::is_data_dependent_error;
use super::{BATCH_ROWS, Operator, non_empty_batch};
use crate::Row;
use crate::column::{ColumnBatch, ColumnVector};
use crate::eval::{Context, Env};
use crate::memory::MemoryCharge;
use crate::spill::RowBuffer;
use quorate_planner::plan::CteId;
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::interrupt;

const MEMORY_CHARGE_LABEL: &str = "the rows of a statement";

/// A running WITH query.
#[derive(Default)]
pub struct CteSpool {
    /// The rows of a data-modifying query, which its statement has charged.
    given: Vec<Row>,
    /// The rows that any other query has produced so far.
    read: Option<SpooledRows>,
    /// `None` before the first row and after the last.
    source: Option<SpoolSource>,
    is_complete: bool,
    /// The error that follows the rows so far. A dependent join continues after it, so later readers must get it too.
    failed: Option<(SqlState, String)>,
}

enum SpoolSource {
    Rows(Operator),
    Columns(Box<ColumnOperator>),
}

enum SpooledRows {
    Rows(Box<RowBuffer>),
    Batches(Box<SpooledBatches>),
}

struct SpooledBatches {
    /// Each batch with the number of rows up to its end.
    batches: Vec<(ColumnBatch, usize)>,
    bytes: usize,
    memory: MemoryCharge,
}

impl CteSpool {
    /// A spool whose rows are complete.
    pub fn of(rows: Vec<Row>) -> CteSpool {
        CteSpool { given: rows, read: None, source: None, is_complete: true, failed: None }
    }

    /// Drops the rows of a query that has failed.
    pub fn discard_if_failed(&mut self) {
        if self.source.is_none() && !self.is_complete {
            (self.read, self.failed) = (None, None);
        }
    }
}

/// The next rows of a WITH query after the first `skip`.
pub async fn read(cte: CteId, skip: usize, context: &mut Context<'_>) -> Result<Option<Vec<Row>>> {
    Ok(read_chunk(cte, skip, None, context).await?.map(Chunk::into_rows))
}

/// Like [`read`]. A reader that says which columns are `needed` gets batches, if the rows are kept so.
pub(super) async fn read_chunk(
    cte: CteId,
    skip: usize,
    needed: Option<&[bool]>,
    context: &mut Context<'_>,
) -> Result<Option<Chunk>> {
    let spool = context.ctes.all::<CteSpool>().get_mut(cte.0).ok_or_else(missing_query_error)?;
    if skip >= spool.read.as_ref().map_or(0, SpooledRows::count) && !spool.is_complete {
        return produce_chunk(cte, context).await;
    }
    let rows = match &spool.read {
        Some(SpooledRows::Batches(batches)) => return Ok(batches.read(skip, needed)),
        Some(SpooledRows::Rows(rows)) => rows.read(skip).await?.into_owned(),
        None => spool.given.iter().skip(skip).take(BATCH_ROWS).cloned().collect(),
    };
    Ok(non_empty_batch(rows).map(Chunk::Rows))
}

/// Runs the query for its next rows, and keeps a copy of them.
async fn produce_chunk(cte: CteId, context: &mut Context<'_>) -> Result<Option<Chunk>> {
    let tree = context.program.ctes.get(cte.0).ok_or_else(missing_query_error)?;
    let runs_in_columns = tree.suitability.runs_in_columns() && batch_rows(context) > 0;
    let spool = &mut context.ctes.all::<CteSpool>()[cte.0];
    if let Some((state, message)) = &spool.failed {
        return Err(Error::new(*state, message.clone()));
    }
    let mut source = spool.source.take().unwrap_or_else(|| match runs_in_columns {
        true => SpoolSource::Columns(Box::new(ColumnOperator::new(tree))),
        false => SpoolSource::Rows(Operator::new(tree)),
    });

    // The query outlives the run of a subquery that reads it, so it must not wait for that run's batch.
    let batching = context.env.batching.take();
    let chunk = match &mut source {
        SpoolSource::Rows(operator) => operator.next(context).await.map(|rows| rows.map(Chunk::Rows)),
        SpoolSource::Columns(operator) => operator.next_batch(context).await.map(|batch| batch.map(Chunk::Columns)),
    };
    context.env.batching = batching;

    // Keep the rows, the end or the error for the other readers.
    let spool = &mut context.ctes.all::<CteSpool>()[cte.0];
    let kept = match chunk {
        Ok(Some(chunk)) => {
            let rows = spool.read.get_or_insert_with(|| SpooledRows::new(runs_in_columns, context.env));
            rows.push(&chunk, context.env).await.map(|()| Some(chunk))
        }
        other => other,
    };
    match &kept {
        Ok(Some(_)) => spool.source = Some(source),
        Ok(None) => spool.is_complete = true,
        Err(error) if is_data_dependent_error(error) => {
            spool.failed = error.sqlstate().map(|state| (state, error.message().to_owned()));
        }
        Err(_) => {}
    }
    kept
}

impl SpooledRows {
    fn new(keeps_batches: bool, env: &Env) -> SpooledRows {
        if !keeps_batches {
            return SpooledRows::Rows(Box::new(RowBuffer::new(env, MEMORY_CHARGE_LABEL)));
        }
        let memory = env.new_memory_charge(MEMORY_CHARGE_LABEL);
        SpooledRows::Batches(Box::new(SpooledBatches { batches: Vec::new(), bytes: 0, memory }))
    }

    fn count(&self) -> usize {
        match self {
            SpooledRows::Rows(rows) => rows.count(),
            SpooledRows::Batches(batches) => batches.count(),
        }
    }

    async fn push(&mut self, chunk: &Chunk, env: &mut Env) -> Result<()> {
        if let SpooledRows::Batches(batches) = self {
            if matches!(chunk, Chunk::Columns(batch) if batches.try_push(batch)) {
                return Ok(());
            }
            let mut rows = Box::new(RowBuffer::new(env, MEMORY_CHARGE_LABEL));
            batches.move_into(&mut rows).await?;
            *self = SpooledRows::Rows(rows);
        }
        let SpooledRows::Rows(rows) = self else { return Ok(()) };
        let copy = match chunk {
            Chunk::Rows(rows) => rows.clone(),
            Chunk::Columns(batch) | Chunk::Groups(batch) => batch.to_rows(),
        };
        buffer_rows(rows, copy).await
    }
}

impl SpooledBatches {
    fn count(&self) -> usize {
        self.batches.last().map_or(0, |(_, end)| *end)
    }

    /// Keeps a copy of a batch; `false` if there is no memory for it.
    fn try_push(&mut self, batch: &ColumnBatch) -> bool {
        let end = self.count() + batch.count;
        self.bytes += batch.size() + size_of_val(batch) + size_of_val(&batch.columns[..]);
        let fits = try_charge_rows(&mut self.memory, self.bytes, end);
        if fits {
            self.batches.push((batch.clone(), end));
        }
        fits
    }

    /// The rest of the batch in which the row after the first `skip` lies.
    fn read(&self, skip: usize, needed: Option<&[bool]>) -> Option<Chunk> {
        let (batch, end) = self.batches.get(self.batches.partition_point(|(_, end)| *end <= skip))?;
        let count = end - skip;
        let column = |(slot, column): (usize, &ColumnVector)| match needed.and_then(|needed| needed.get(slot)) {
            Some(false) => ColumnVector::nulls(count),
            _ if count == batch.count => column.clone(),
            _ => column.gather(&Vec::from_iter((batch.count - count) as u32..batch.count as u32)),
        };
        Some(match needed {
            None if count == batch.count => Chunk::Rows(batch.to_rows()),
            _ => Chunk::Columns(ColumnBatch { count, columns: batch.columns.iter().enumerate().map(column).collect() }),
        })
    }

    /// Turns the batches into rows, and releases the memory of each before its rows take theirs.
    async fn move_into(&mut self, rows: &mut RowBuffer) -> Result<()> {
        for (batch, _) in std::mem::take(&mut self.batches) {
            self.memory.shrink_to(self.memory.bytes().saturating_sub(batch.size()));
            buffer_rows(rows, batch.to_rows()).await?;
            interrupt::spend_and_yield(batch.count).await?;
        }
        Ok(())
    }
}

async fn buffer_rows(rows: &mut RowBuffer, batch: Vec<Row>) -> Result<()> {
    for row in batch {
        rows.push(row).await?;
    }
    Ok(())
}

fn missing_query_error() -> Error {
    Error::internal("a plan names a WITH query that it has not")
}
