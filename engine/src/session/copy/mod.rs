//! COPY FROM STDIN: bytes to lines, lines to rows, rows in batches into the table. `out.rs` has COPY TO STDOUT, and
//! `apply.rs` the changes of a subscription. `memory.rs` charges the data that wait, and `values.rs` takes rows
//! that need no decoding.

pub(super) mod apply;
mod memory;
pub(super) mod out;
mod values;

use super::cancel::{run_with_cancel_and_timeout, with_cancel_reason};
use super::statement::execution::ExecuteMode;
use super::transaction::block::TransactionBlock;
use super::{CommandTag, CopyFormat, ResultSink, Session};
use crate::error::{Error, SqlState};
use crate::sql::types::Value;
use futures::future::BoxFuture;
use memory::CopyMemory;
use quorate_exec::copy::binary::RowDecoder;
use quorate_exec::copy::{CopyDecoder, CopyLine, Layout};
use quorate_exec::monitor::{ProgressCommand, ProgressTracker};
use quorate_exec::{Inserter, PlanRun, ProgramOp};
use quorate_net::runtime::Instant;
use quorate_planner::parser::Script;
use quorate_planner::plan::{CopyFrom, Expr, PlanBody};
use quorate_txn::{Transaction, WriteMark};
use quorate_types::Encoding;
use quorate_types::budget::ValueBudget;
use quorate_types::interrupt::{Interrupt, query_canceled_error, spend_and_yield};
use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;
use values::GivenRows;

/// The number of rows that are written at a time.
const BATCH_ROWS: usize = 1_000;
/// Bytes of data after which fewer rows are written.
const BATCH_BYTES: usize = 2 << 20;
/// Bytes of data that are decoded at a time. Short lines take a hundred times their length as rows.
const PIECE_BYTES: usize = 16 << 10;

/// The pending rows that one call writes.
#[derive(Clone, Copy, PartialEq, Eq)]
enum RowsToWrite {
    FullBatches,
    Pending,
    /// All of them, and no more follow.
    Last,
}

/// One row of the data.
enum CopyInputRow {
    Line(CopyLine),
    /// A row in binary format or given as values, with its number.
    Row(u64, Vec<Value>),
}

impl CopyInputRow {
    /// The memory that it takes, roughly.
    fn size(&self) -> usize {
        size_of::<CopyInputRow>()
            + match self {
                CopyInputRow::Line(line) => line.fields.heap_size(),
                CopyInputRow::Row(_, row) => row.iter().map(Value::size).sum(),
            }
    }
}

/// A COPY FROM STDIN in progress.
#[derive(quorate_derive::SendOnly)]
pub struct CopyIn {
    run: Box<PlanRun>,
    decoder: CopyDecoder,
    inserter: Inserter,
    tracker: ProgressTracker,
    binary: Option<RowDecoder>,
    pending: VecDeque<CopyInputRow>,
    /// The memory of the pending rows.
    pending_bytes: usize,
    given: GivenRows,
    memory: CopyMemory,
    mode: ExecuteMode,
    serial: u64,
    /// The rest of `statement_timeout` for the remaining work; the client's own time does not count.
    left: Option<Duration>,
    /// When `statement_timeout` ends it while the listener waits for data.
    deadline: Option<Instant>,
    /// The mark before its first write.
    mark: Option<WriteMark>,
    /// The statements that follow in the same text. Without the trait object, each crate that drops a session would compile the
    /// drop code of the whole syntax tree.
    pub(super) rest: Option<(Arc<str>, Box<dyn FnOnce() -> Script + Send + Sync>)>,
}

impl std::fmt::Debug for CopyIn {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("CopyIn")
            .field("format", &self.format())
            .field("rows", &self.inserter.count)
            .finish_non_exhaustive()
    }
}

fn copy_from_plan(run: &PlanRun) -> Option<&CopyFrom> {
    match &run.program().plan.body {
        PlanBody::CopyFrom(copy) => Some(copy),
        _ => None,
    }
}

/// If a row is the fields of its line as they are, followed by values that do not depend on them: the expressions of those.
/// The fields are then moved into the row, where an evaluation would copy them.
fn exprs_after_fields(source: &ProgramOp, fields: usize) -> Option<&[Expr]> {
    let ProgramOp::Values(rows) = source else { return None };
    let [row] = &rows[..] else { return None };
    let (first, rest) = row.split_at_checked(fields)?;
    let is_field = |(place, expr): (usize, &Expr)| matches!(expr, Expr::Parameter { index, .. } if *index == place);
    let reads_field = |expr: &Expr| expr.any(&mut |part| matches!(part, Expr::Parameter { .. }));
    (first.iter().enumerate().all(is_field) && !rest.iter().any(reads_field)).then_some(rest)
}

impl CopyIn {
    /// The mark before its first write, if its transaction is the open one.
    fn initial_write_mark(&self, serial: u64) -> Option<WriteMark> {
        self.mark.filter(|_| self.serial == serial)
    }

    /// The COPY's transaction, if that is the open one.
    fn txn<'b>(&self, block: &'b mut Option<TransactionBlock>, serial: u64) -> Result<&'b mut Transaction, Error> {
        let txn = block.as_mut().filter(|_| self.serial == serial).and_then(|block| block.txn.as_mut());
        txn.ok_or_else(|| Error::internal("the transaction of a COPY has ended"))
    }

    /// The format of the expected data.
    pub fn format(&self) -> CopyFormat {
        match copy_from_plan(&self.run) {
            Some(copy) if copy.format.csv => CopyFormat::Csv,
            _ => CopyFormat::Text,
        }
    }

    /// The number of columns in each line.
    pub fn columns(&self) -> usize {
        copy_from_plan(&self.run).map_or(0, |copy| copy.fields.len())
    }

    /// Whether the data are in binary format, which [`CopyFormat`] cannot express.
    pub fn is_binary(&self) -> bool {
        self.binary.is_some()
    }

    /// Decodes data into pending rows; `None` means that the data are complete.
    fn decode(&mut self, data: Option<&[u8]>) -> Result<(), Error> {
        let known = self.pending.len();
        let mut lines = Vec::new();
        match (&mut self.binary, data) {
            (Some(binary), Some(data)) => {
                binary.feed(data, |number, row| self.pending.push_back(CopyInputRow::Row(number, row)))?
            }
            (Some(binary), None) => binary.finish()?,
            (None, Some(data)) => self.decoder.feed(data, &mut lines)?,
            (None, None) => self.decoder.finish(&mut lines)?,
        }
        self.pending.extend(lines.into_iter().map(CopyInputRow::Line));
        self.pending_bytes += self.pending.range(known..).map(CopyInputRow::size).sum::<usize>();
        Ok(())
    }

    /// The bytes of the line or row that has not arrived in full.
    fn unfinished_bytes(&self) -> usize {
        self.binary.as_ref().map_or(self.decoder.buffered_bytes(), RowDecoder::buffered_bytes)
    }

    fn pop_pending(&mut self) -> Option<CopyInputRow> {
        let row = self.pending.pop_front()?;
        self.pending_bytes -= row.size();
        Some(row)
    }

    /// The values of a line. They may be far larger than their text, so `budget` is charged for each.
    fn parse_line_values(
        &self,
        copy: &CopyFrom,
        line: &CopyLine,
        budget: &mut ValueBudget,
    ) -> Result<Vec<Value>, Error> {
        let types = &self.run.env().types;
        let mut values = Vec::with_capacity(copy.insert.table.columns.len());
        for (at, (field, ty)) in line.fields.iter().zip(&copy.fields).enumerate() {
            values.push(match field {
                Some(text) => Value::parse(text, ty, types)
                    .and_then(|value| budget.grow(value.size()).map(|()| value))
                    .map_err(|error| self.decoder.add_field_context(error, line.number, at, Some(text)))?,
                None => Value::Null,
            });
        }
        Ok(values)
    }
}

impl Session {
    pub(super) fn begin_copy(&self, run: Box<PlanRun>, mode: ExecuteMode, left: Option<Duration>) -> Option<CopyIn> {
        let copy = copy_from_plan(&run)?;
        let (layout, table) = (self.copy_layout(&copy.format), &copy.insert.table.name);
        Some(CopyIn {
            binary: layout.binary.then(|| RowDecoder::new(table, &copy.names, &copy.fields, layout.encoding)),
            decoder: CopyDecoder::new(layout, table, &copy.names),
            inserter: Inserter::new(run.program().target.clone()?),
            tracker: self.state.activity.track_progress(ProgressCommand::CopyFrom, copy.insert.table.id.0),
            run,
            pending: VecDeque::new(),
            pending_bytes: 0,
            given: GivenRows::default(),
            memory: CopyMemory::new(&self.memory, self.gateway.memory.limit_bytes()),
            mode,
            serial: self.serial,
            left,
            deadline: left.map(|left| self.gateway.runtime.now() + left),
            mark: self.write_mark(),
            rest: None,
        })
    }

    /// The layout of a COPY with the encoding that its data are in: the one that it names, or that of the listener's client.
    pub(super) fn copy_layout(&self, format: &Layout) -> Layout {
        let mut layout = format.clone();
        if format.binary || !format.has_encoding {
            let of_client = self.settings.get("client_encoding").filter(|_| self.stored_values);
            layout.encoding = of_client.map(Encoding::named).unwrap_or_default();
        }
        layout
    }

    /// Waits until a COPY is cancelled or has taken too long, for a caller that waits for its data meanwhile.
    pub(crate) fn wait_for_copy_stop(&self, copy: &CopyIn) -> impl Future<Output = Error> + use<> {
        let (cancel, runtime, deadline) = (self.cancel.clone(), self.gateway.runtime.clone(), copy.deadline);
        async move {
            let left = deadline.map(|deadline| deadline.saturating_duration_since(runtime.now()));
            tokio::select! {
                biased;
                why = cancel.wait_for_cancel() => why,
                () = runtime.sleep(left.unwrap_or_default()), if left.is_some() => query_canceled_error("statement timeout"),
            }
        }
    }

    /// Takes any piece of the data of a COPY; lines may be cut anywhere.
    #[crate::boxed]
    pub async fn copy_data(&mut self, copy: &mut CopyIn, data: &[u8]) -> Result<(), Error> {
        for piece in data.chunks(PIECE_BYTES) {
            self.copy_piece(copy, piece).await?;
        }
        Ok(())
    }

    async fn copy_piece(&mut self, copy: &mut CopyIn, piece: &[u8]) -> Result<(), Error> {
        // Binary values are decoded here, so they need the session's account. The deadline applies when rows are
        // written.
        let interrupt = Interrupt::new(self.gateway.runtime.clock(), self.cancel.signals(), None);
        interrupt.watch_sync(|| copy.decode(Some(piece))).map_err(|error| with_cancel_reason(error, &self.cancel))?;
        copy.tracker.update(|progress| progress.bytes += piece.len() as u64);
        self.write_due_rows(copy).await?;

        // Charge the line that remains.
        let length = copy.unfinished_bytes();
        if copy.memory.must_wait_for_line(length) {
            let runtime = &self.gateway.runtime;
            let waiting = std::pin::pin!(copy.memory.wait_for_line(length, runtime));
            run_with_cancel_and_timeout(&self.cancel, runtime, &mut copy.left, waiting).await?;
        }
        copy.memory.resize_line(length)
    }

    /// Writes the rows that are due, or that have no memory to wait in.
    async fn write_due_rows(&mut self, copy: &mut CopyIn) -> Result<(), Error> {
        if copy.pending_bytes >= BATCH_BYTES || !copy.memory.try_grow_batch(copy.pending_bytes) {
            self.copy_rows(copy, RowsToWrite::Pending).await?;
        } else if copy.pending.len() >= BATCH_ROWS {
            self.copy_rows(copy, RowsToWrite::FullBatches).await?;
        }
        Ok(())
    }

    /// Inserts pending rows, unless the COPY is cancelled or takes too long.
    async fn copy_rows(&mut self, copy: &mut CopyIn, rows: RowsToWrite) -> Result<(), Error> {
        let (cancel, runtime, mut left) = (self.cancel.clone(), self.gateway.runtime.clone(), copy.left);
        let inserted = {
            let inserting = std::pin::pin!(self.copy_batches(copy, rows));
            run_with_cancel_and_timeout(&cancel, &runtime, &mut left, inserting).await
        };
        copy.left = left;
        if rows == RowsToWrite::Last || inserted.is_err() {
            if inserted.is_err() {
                copy.run.env_mut().effects.get_mut().nested = Default::default();
            }
            self.take_effects(&mut copy.run);
        }
        inserted
    }

    async fn copy_batches(&mut self, copy: &mut CopyIn, rows: RowsToWrite) -> Result<(), Error> {
        // Binary values may be far larger than the piece that has brought them.
        let _oversize = copy.memory.charge_excess(copy.pending_bytes)?;
        let least = if rows == RowsToWrite::FullBatches { BATCH_ROWS } else { 1 };
        while copy.pending.len() >= least {
            self.copy_batch(copy).await?;
        }
        copy.memory.release_batch();
        if rows == RowsToWrite::Last {
            let txn = copy.txn(&mut self.block, self.serial)?;
            let mut context = copy.run.context(txn, &self.gateway.client);
            quorate_exec::finish_copy(&mut context).await?;
        }
        Ok(())
    }

    async fn copy_batch(&mut self, copy: &mut CopyIn) -> Result<(), Error> {
        let program = copy.run.program().clone();
        let PlanBody::CopyFrom(plan) = &program.plan.body else { return Ok(()) };
        let txn = copy.txn(&mut self.block, self.serial)?;
        let source = program.source.clone().ok_or_else(|| Error::internal("COPY without a source"))?;
        quorate_exec::begin_copy(&mut copy.run.context(txn, &self.gateway.client)).await?;
        let count = copy.pending.len().min(if Inserter::needs_row_by_row(&program) { 1 } else { BATCH_ROWS });
        let mut rows = Vec::with_capacity(count);
        // The number and the fields of each line, and the line of each row: WHERE may leave some out.
        let mut lines = Vec::with_capacity(count);
        let mut origins = Vec::with_capacity(count);
        let mut value_bytes = 0;
        let after_fields = exprs_after_fields(&source.step, plan.fields.len());
        while let Some(input) = copy.pop_pending() {
            // Once the turn is over, each value would read the clock until the next yield.
            spend_and_yield(1).await?;
            let mut budget = ValueBudget::default();
            let (mut values, line) = match input {
                CopyInputRow::Line(line) => {
                    (copy.parse_line_values(plan, &line, &mut budget)?, (line.number, Some(line.fields)))
                }
                CopyInputRow::Row(number, row) => (row, (number, None)),
            };
            if let Some(exprs) = after_fields {
                if !exprs.is_empty() {
                    let rest = copy.run.context(txn, &self.gateway.client).evaluate(exprs, &[]).await;
                    values.extend(rest.map_err(|error| copy.blame_given_row(error, line.0))?);
                }
                rows.push(values);
            } else {
                copy.run.set_params(values);
                let mut context = copy.run.context(txn, &self.gateway.client);
                match &source.step {
                    // Without WHERE a line is one row of expressions, which needs no operator.
                    ProgramOp::Values(values) if values.len() == 1 => {
                        let row = context.evaluate(&values[0], &[]).await;
                        rows.push(row.map_err(|error| copy.blame_given_row(error, line.0))?);
                    }
                    _ => rows.extend(context.collect(&source).await?),
                }
            }
            origins.resize(rows.len(), lines.len());
            lines.push(line);
            // Values that are much larger than their lines end the batch early.
            value_bytes += budget.used();
            if lines.len() == count || value_bytes >= 2 * BATCH_BYTES || !copy.memory.try_grow_batch(value_bytes) {
                break;
            }
        }
        let excluded = lines.len().saturating_sub(rows.len()) as u64;
        // The last row may have taken the batch far beyond its charge.
        let _oversize = copy.memory.charge_excess(value_bytes)?;
        let mut context = copy.run.context(txn, &self.gateway.client);
        let inserted = copy.inserter.insert_boxed(&mut context, &plan.insert, rows).await;
        copy.tracker.update(|progress| {
            (progress.rows, progress.excluded) = (copy.inserter.count, progress.excluded + excluded)
        });
        inserted.map_err(|error| {
            let Some((number, fields)) = origins.get(copy.inserter.place).map(|at| &lines[*at]) else { return error };
            match error.sqlstate().unwrap_or(SqlState::INTERNAL_ERROR) {
                _ if copy.given.count > 0 => copy.blame_given_row(error, *number),
                SqlState::NOT_NULL_VIOLATION | SqlState::CHECK_VIOLATION => {
                    copy.decoder.add_line_context(error, *number, fields.as_ref())
                }
                SqlState::UNIQUE_VIOLATION | SqlState::EXCLUSION_VIOLATION => {
                    copy.decoder.add_line_context(error, *number, None)
                }
                _ => error,
            }
        })
    }

    /// Finishes a COPY whose data are complete. Continues with the statements after it, if it came from
    /// [`Session::simple`].
    #[crate::boxed]
    pub async fn copy_done(&mut self, mut copy: CopyIn, sink: &mut dyn ResultSink) -> Result<Option<CopyIn>, Error> {
        let rest = copy.rest.take().map(|(sql, statements)| (sql, statements()));
        let tag = match self.copy_finish(&mut copy).await {
            Ok(tag) => tag,
            Err(error) => {
                self.handle_statement_failure(copy.initial_write_mark(self.serial), &error).await;
                return Err(error);
            }
        };
        self.end_open_measurement(Ok(copy.inserter.count));
        let result = self.after_copy(&tag, rest, sink).await;
        self.end_query_string(result).await
    }

    async fn after_copy(
        &mut self,
        tag: &CommandTag,
        rest: Option<(Arc<str>, Script)>,
        sink: &mut dyn ResultSink,
    ) -> Result<Option<CopyIn>, Error> {
        self.send_notices(sink).await?;
        sink.complete(tag).await?;
        match rest {
            Some((sql, statements)) => {
                self.renew_deadline();
                Box::pin(self.run_statements(sql, statements, sink)).await
            }
            None => Ok(None),
        }
    }

    pub(super) async fn copy_finish(&mut self, copy: &mut CopyIn) -> Result<CommandTag, Error> {
        copy.decode(None)?;
        self.notices.extend(copy.decoder.warning());
        self.copy_rows(copy, RowsToWrite::Last).await?;
        if copy.mode == ExecuteMode::Autocommit {
            self.commit_block().await?;
        }
        Ok(CommandTag::counted("COPY", copy.inserter.count))
    }

    /// Fails a COPY that the client has aborted, with 57014 and this reason.
    #[crate::boxed]
    pub async fn copy_fail(&mut self, copy: CopyIn, reason: &str) -> Error {
        let error = Error::new(SqlState::QUERY_CANCELED, format!("COPY from stdin failed: {reason}"));
        let error = copy.decoder.add_next_line_context(error);
        self.handle_statement_failure(copy.initial_write_mark(self.serial), &error).await;
        error
    }

    /// A COPY whose data failed (an error of [`Session::copy_data`], a broken protocol) ends without effect.
    pub fn copy_abort(&mut self, copy: CopyIn) -> BoxFuture<'_, ()> {
        let mark = copy.initial_write_mark(self.serial);
        Box::pin(async move {
            let error = Error::new(SqlState::QUERY_CANCELED, "COPY from stdin failed");
            self.handle_statement_failure(mark, &error).await;
        })
    }
}
