//! COPY FROM STDIN: bytes to lines, lines to rows, rows in batches into the table.

use super::block::Block;
use super::cancel::unless_stopped;
use super::execution::ExecuteMode;
use super::{CommandTag, CopyFormat, ResultSink, Session};
use crate::error::{Error, SqlState};
use crate::sql::types::Value;
use futures::future::BoxFuture;
use quorate_exec::copy::{Decoder, Line};
use quorate_exec::{Inserter, Run, Step};
use quorate_planner::parser::Statement;
use quorate_planner::plan::{CopyFrom, PlanBody};
use quorate_txn::{Mark, Transaction};
use std::sync::Arc;
use std::time::Duration;

/// Rows that are written at a time.
const BATCH: usize = 1_000;

/// A COPY FROM STDIN under way.
pub struct CopyIn {
    run: Box<Run>,
    decoder: Decoder,
    inserter: Inserter,
    pending: Vec<Line>,
    mode: ExecuteMode,
    serial: u64,
    /// What `statement_timeout` leaves for the work to come; the client's own time does not count.
    left: Option<Duration>,
    /// Where its writes begin.
    mark: Option<Mark>,
    /// Statements of the same text that come after.
    pub(super) rest: Option<(Arc<str>, Vec<Statement>)>,
}

impl std::fmt::Debug for CopyIn {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("CopyIn")
            .field("format", &self.format())
            .field("rows", &self.inserter.count)
            .finish_non_exhaustive()
    }
}

fn plan(run: &Run) -> Option<&CopyFrom> {
    match &run.program().plan.body {
        PlanBody::CopyFrom(copy) => Some(copy),
        _ => None,
    }
}

impl CopyIn {
    pub(super) fn new(
        run: Box<Run>,
        mode: ExecuteMode,
        left: Option<Duration>,
        serial: u64,
        mark: Option<Mark>,
    ) -> Option<CopyIn> {
        let copy = plan(&run)?;
        let decoder = Decoder::new(copy.format.clone(), &copy.insert.table.name, &copy.names);
        let inserter = Inserter::new(run.program().target.clone()?);
        Some(CopyIn { run, decoder, inserter, pending: Vec::new(), mode, serial, left, mark, rest: None })
    }

    /// Where its writes begin, if its transaction is the open one.
    fn mark(&self, serial: u64) -> Option<Mark> {
        self.mark.filter(|_| self.serial == serial)
    }

    /// Its transaction, if that is the open one.
    fn txn<'b>(&self, block: &'b mut Option<Block>, serial: u64) -> Result<&'b mut Transaction, Error> {
        let txn = block.as_mut().filter(|_| self.serial == serial).and_then(|block| block.txn.as_mut());
        txn.ok_or_else(|| Error::internal("the transaction of a COPY has ended"))
    }

    /// Layout of the data wanted.
    pub fn format(&self) -> CopyFormat {
        match plan(&self.run) {
            Some(copy) if copy.format.csv => CopyFormat::Csv,
            _ => CopyFormat::Text,
        }
    }

    /// Columns in each line.
    pub fn columns(&self) -> usize {
        plan(&self.run).map_or(0, |copy| copy.fields.len())
    }

    /// Cuts data into the rows that are pending; `None`: they are complete.
    fn decode(&mut self, data: Option<&[u8]>) -> Result<(), Error> {
        match data {
            Some(data) => self.decoder.feed(data, &mut self.pending),
            None => self.decoder.finish(&mut self.pending),
        }
    }

    /// The values of a line.
    fn values(&self, copy: &CopyFrom, line: &Line) -> Result<Vec<Value>, Error> {
        let types = &self.run.env().types;
        let mut values = Vec::with_capacity(line.fields.len());
        for (at, (field, ty)) in line.fields.iter().zip(&copy.fields).enumerate() {
            values.push(match field {
                Some(text) => Value::parse(text, ty, types)
                    .map_err(|error| self.decoder.at_field(error, line.number, at, Some(text)))?,
                None => Value::Null,
            });
        }
        Ok(values)
    }
}

impl Session {
    /// Takes any piece of the data of a COPY; lines may be cut anywhere.
    #[crate::boxed]
    pub async fn copy_data(&mut self, copy: &mut CopyIn, data: &[u8]) -> Result<(), Error> {
        copy.decode(Some(data))?;
        if copy.pending.len() < BATCH { Ok(()) } else { self.copy_rows(copy, false).await }
    }

    /// Inserts what has come, all of it at the end, unless it is cancelled or takes too long.
    async fn copy_rows(&mut self, copy: &mut CopyIn, end: bool) -> Result<(), Error> {
        let (cancel, runtime, mut left) = (self.cancel.clone(), self.gateway.runtime.clone(), copy.left);
        let inserted = {
            let inserting = std::pin::pin!(self.copy_batches(copy, end));
            unless_stopped(&cancel, &runtime, &mut left, inserting).await
        };
        copy.left = left;
        inserted
    }

    async fn copy_batches(&mut self, copy: &mut CopyIn, end: bool) -> Result<(), Error> {
        while copy.pending.len() >= if end { 1 } else { BATCH } {
            self.copy_batch(copy).await?;
        }
        if end {
            let txn = copy.txn(&mut self.block, self.serial)?;
            let mut context = copy.run.context(txn, &self.gateway.client);
            quorate_exec::finish_statement(&mut context).await?;
        }
        Ok(())
    }

    async fn copy_batch(&mut self, copy: &mut CopyIn) -> Result<(), Error> {
        let program = copy.run.program().clone();
        let PlanBody::CopyFrom(plan) = &program.plan.body else { return Ok(()) };
        let txn = copy.txn(&mut self.block, self.serial)?;
        let source = program.source.clone().ok_or_else(|| Error::internal("COPY without a source"))?;
        let count = copy.pending.len().min(BATCH);
        let lines: Vec<Line> = copy.pending.drain(..count).collect();
        // The line of each row: WHERE may leave some out.
        let (mut rows, mut origins) = (Vec::with_capacity(count), Vec::with_capacity(count));
        for line in &lines {
            let values = copy.values(plan, line)?;
            copy.run.set_params(values);
            let mut context = copy.run.context(txn, &self.gateway.client);
            match &source.step {
                // Without WHERE a line is one row of expressions, which needs no operator.
                Step::Values(values) if values.len() == 1 => rows.push(context.evaluate(&values[0], &[]).await?),
                _ => rows.extend(context.collect(&source).await?),
            }
            origins.resize(rows.len(), line);
        }
        let mut context = copy.run.context(txn, &self.gateway.client);
        let inserted = copy.inserter.insert(&mut context, &plan.insert, rows).await;
        inserted.map_err(|error| {
            let Some(line) = origins.get(copy.inserter.place) else { return error };
            match error.sqlstate().unwrap_or(SqlState::INTERNAL_ERROR) {
                SqlState::NOT_NULL_VIOLATION | SqlState::CHECK_VIOLATION => {
                    copy.decoder.at_line(error, line.number, Some(&line.fields))
                }
                SqlState::UNIQUE_VIOLATION => copy.decoder.at_line(error, line.number, None),
                _ => error,
            }
        })
    }

    /// The data are complete. Goes on with the statements after the COPY, if it came from [`Session::simple`].
    #[crate::boxed]
    pub async fn copy_done(&mut self, mut copy: CopyIn, sink: &mut dyn ResultSink) -> Result<Option<CopyIn>, Error> {
        let rest = copy.rest.take();
        let tag = match self.copy_finish(&mut copy).await {
            Ok(tag) => tag,
            Err(error) => {
                self.statement_failed(copy.mark(self.serial), &error).await;
                return Err(error);
            }
        };
        let result = self.after_copy(&tag, rest, sink).await;
        self.leave_text(result).await
    }

    async fn after_copy(
        &mut self,
        tag: &CommandTag,
        rest: Option<(Arc<str>, Vec<Statement>)>,
        sink: &mut dyn ResultSink,
    ) -> Result<Option<CopyIn>, Error> {
        self.send_notices(sink).await?;
        sink.complete(tag).await?;
        match rest {
            Some((sql, statements)) => Box::pin(self.run_statements(sql, statements, sink)).await,
            None => Ok(None),
        }
    }

    async fn copy_finish(&mut self, copy: &mut CopyIn) -> Result<CommandTag, Error> {
        copy.decode(None)?;
        self.notices.extend(copy.decoder.warning());
        self.copy_rows(copy, true).await?;
        if copy.mode == ExecuteMode::Autocommit {
            self.commit_block().await?;
        }
        Ok(CommandTag::counted("COPY", copy.inserter.count))
    }

    /// The client gives up: the statement fails with 57014 and this reason.
    #[crate::boxed]
    pub async fn copy_fail(&mut self, copy: CopyIn, reason: &str) -> Error {
        let error = Error::new(SqlState::QUERY_CANCELED, format!("COPY from stdin failed: {reason}"));
        let error = copy.decoder.at_next_line(error);
        self.statement_failed(copy.mark(self.serial), &error).await;
        error
    }

    /// A COPY whose data failed (an error of [`Session::copy_data`], a broken protocol) ends without effect.
    pub fn copy_abort(&mut self, copy: CopyIn) -> BoxFuture<'_, ()> {
        let mark = copy.mark(self.serial);
        Box::pin(async move {
            let error = Error::new(SqlState::QUERY_CANCELED, "COPY from stdin failed");
            self.statement_failed(mark, &error).await;
        })
    }
}
