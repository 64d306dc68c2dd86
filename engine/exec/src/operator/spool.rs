//! The rows of a WITH query that several scans read. It runs once, and only as far as one of them has read.

use super::super::{Context, Row};
use super::{BATCH, Operator, some_rows};
use quorate_planner::plan::CteId;
use quorate_types::error::{Error, Result};

/// A WITH query under way.
#[derive(Default)]
pub struct Spool {
    rows: Vec<Row>,
    /// `None` before the first row and after the last.
    source: Option<Operator>,
    is_complete: bool,
}

impl Spool {
    /// Rows that are all there.
    pub fn of(rows: Vec<Row>) -> Spool {
        Spool { rows, source: None, is_complete: true }
    }

    /// Drops the rows of a query that has failed.
    pub fn forget_if_broken(&mut self) {
        if self.source.is_none() && !self.is_complete {
            self.rows.clear();
        }
    }
}

/// The next rows of a WITH query after the first `skip`.
pub async fn read(cte: CteId, skip: usize, context: &mut Context<'_>) -> Result<Option<Vec<Row>>> {
    let missing = || Error::internal("a plan names a WITH query that it has not");
    let spool = context.ctes.get_mut(cte.0).ok_or_else(missing)?;
    if skip >= spool.rows.len() && !spool.is_complete {
        let tree = context.program.ctes.get(cte.0).ok_or_else(missing)?;
        let mut source = spool.source.take().unwrap_or_else(|| Operator::new(tree));
        match source.next(context).await? {
            Some(batch) => {
                context.env.memory.charge_rows(&batch)?;
                context.ctes[cte.0].rows.extend(batch);
                context.ctes[cte.0].source = Some(source);
            }
            None => context.ctes[cte.0].is_complete = true,
        }
    }
    Ok(some_rows(context.ctes[cte.0].rows.iter().skip(skip).take(BATCH).cloned().collect()))
}
