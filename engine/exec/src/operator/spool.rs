//! The rows of a WITH query that several scans read. It runs once, and only as far as one of them has read.

use super::memoize::is_data_dependent_error;
use super::{BATCH_ROWS, Operator, non_empty_batch};
use crate::Row;
use crate::eval::Context;
use crate::spill::RowBuffer;
use quorate_planner::plan::CteId;
use quorate_types::error::{Error, Result, SqlState};

/// A running WITH query.
#[derive(Default)]
pub struct CteSpool {
    /// The rows of a data-modifying query, which its statement has charged.
    given: Vec<Row>,
    /// The rows that any other query has produced so far.
    read: Option<Box<RowBuffer>>,
    /// `None` before the first row and after the last.
    source: Option<Operator>,
    is_complete: bool,
    /// The error that follows the rows so far. A dependent join continues after it, so later readers must get it too.
    failed: Option<(SqlState, String)>,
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
    let missing = || Error::internal("a plan names a WITH query that it has not");
    let spool = context.ctes.all::<CteSpool>().get_mut(cte.0).ok_or_else(missing)?;
    if skip >= spool.read.as_ref().map_or(0, |rows| rows.count()) && !spool.is_complete {
        if let Some((state, message)) = &spool.failed {
            return Err(Error::new(*state, message.clone()));
        }
        let tree = context.program.ctes.get(cte.0).ok_or_else(missing)?;
        let mut source = spool.source.take().unwrap_or_else(|| Operator::new(tree));
        // The query outlives the run of a subquery that reads it, so it must not wait for that run's batch.
        let batching = context.env.batching.take();
        let batch = source.next(context).await;
        context.env.batching = batching;
        let spool = &mut context.ctes.all::<CteSpool>()[cte.0];
        let kept = match batch {
            Ok(Some(batch)) => {
                let new = || Box::new(RowBuffer::new(context.env, "the rows of a statement"));
                let rows = spool.read.get_or_insert_with(new);
                buffer_rows(rows, &batch).await.map(|()| Some(batch))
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
        return kept;
    }
    Ok(non_empty_batch(match &spool.read {
        Some(rows) => rows.read(skip).await?.into_owned(),
        None => spool.given.iter().skip(skip).take(BATCH_ROWS).cloned().collect(),
    }))
}

async fn buffer_rows(rows: &mut RowBuffer, batch: &[Row]) -> Result<()> {
    for row in batch {
        rows.push(row.clone()).await?;
    }
    Ok(())
}
