//! Running a planned statement: its rows and its tag. `attempt.rs` has the retries.
//!
//! ```text
//!   execute ─► attempt ─► first rows ──────────────► Execution ─► fetch ... ─► done ─► commit (implicit transactions)
//!                 ▲           │ 40001, and the client has seen nothing of the transaction
//!                 └───────────┘ READ COMMITTED: the statement alone, at a new S
//! ```
//! Statements that change rows run to their end, and commit if they stand alone, before a row of theirs is shown.

use super::prepared::{CachedPlan, Prepared};
use crate::error::{Error, SqlState};
use crate::session::admin::explain::PendingExplain;
use crate::session::cancel::run_with_cancel_and_timeout;
use crate::session::copy::out::CopyOut;
use crate::session::cursor::CursorRows;
use crate::session::transaction::retry_hint::with_retry_hint;
use crate::session::{ColumnDesc, CommandTag, CopyFormat, CopyIn, DeclaredTypes, Fetch, Row, Session};
use crate::sql::types::Value;
use futures::future::{BoxFuture, Either, Ready, ready};
use quorate_exec::{MemoryCharge, PlanRun, RunOutcome, UndecodedRows};
use quorate_net::runtime::box_in_place;
use quorate_planner::parser::StatementKind;
use quorate_planner::plan::{Plan, PlanBody};
use std::collections::VecDeque;
use std::sync::Arc;

/// Rows that are pulled before the first is shown, so that small results end (and commit) at once. Wide rows end
/// earlier, at [`quorate_txn::Client::read_batch_bytes`] beyond the first batch.
const INITIAL_PREFETCH_ROWS: usize = 256;

/// A statement that has run as far as it can without waiting: its result, or the future of the rest.
pub(crate) type StartedStatement<'s> = Either<Ready<Result<Execution, Error>>, BoxFuture<'s, Result<Execution, Error>>>;

/// When an implicit transaction ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ExecuteMode {
    /// With the statement.
    Autocommit,
    /// At [`Session::sync`].
    Pipelined,
    /// With the last statement of the same text.
    Text,
}

/// A running statement: a portal. Owned by the caller, driven by [`Session::fetch`].
#[derive(Debug, quorate_derive::SendOnly)]
pub struct Execution {
    columns: Option<Arc<[ColumnDesc]>>,
    pub(crate) declared: DeclaredTypes,
    tag: CommandTag,
    ready: VecDeque<Row>,
    /// The next rows, in place of `ready`.
    undecoded: Option<UndecodedRows>,
    /// Memory for `ready`, where that holds more than one batch.
    memory: Option<Box<MemoryCharge>>,
    /// More rows follow, from this stream of the session.
    pub(in crate::session) stream: Option<u64>,
    mode: ExecuteMode,
    copy_in: Option<Box<CopyIn>>,
    pub(in crate::session) copy_out: Option<Box<CopyOut>>,
    /// Set for a query that was opened as a cursor.
    pub(in crate::session) cursor: Option<Box<CursorRows>>,
}

impl Execution {
    /// A finished statement.
    pub(in crate::session) fn done(tag: CommandTag) -> Execution {
        Execution {
            columns: None,
            declared: None,
            tag,
            ready: VecDeque::new(),
            undecoded: None,
            memory: None,
            stream: None,
            mode: ExecuteMode::Autocommit,
            copy_in: None,
            copy_out: None,
            cursor: None,
        }
    }

    /// A finished statement with rows.
    pub(crate) fn with_rows(tag: CommandTag, columns: Option<Arc<[ColumnDesc]>>, rows: Vec<Row>) -> Execution {
        Execution { columns, ready: rows.into(), ..Execution::done(tag) }
    }

    /// Attaches the charge for the memory that its rows take.
    pub(in crate::session) fn with_memory_charge(self, memory: MemoryCharge) -> Execution {
        Execution { memory: Some(Box::new(memory)), ..self }
    }

    /// The query of a cursor, which runs in the open transaction.
    pub(in crate::session) fn of_cursor(stream: u64, rows: CursorRows) -> Execution {
        let execution = Execution::done(CommandTag::counted("SELECT", 0));
        Execution { stream: Some(stream), mode: ExecuteMode::Pipelined, cursor: Some(Box::new(rows)), ..execution }
    }

    /// Takes the next rows, if they are undecoded. If the execution [is over](Execution::is_over), they are the last.
    pub(crate) fn take_undecoded(&mut self) -> Option<UndecodedRows> {
        self.undecoded.take()
    }

    /// Whether the session has nothing left to do for it.
    pub(crate) fn is_over(&self) -> bool {
        self.stream.is_none() && self.copy_in.is_none()
    }

    /// Whether its query was opened as a cursor, which computes only the rows that are asked for.
    pub(crate) fn is_cursor(&self) -> bool {
        self.cursor.is_some()
    }

    /// Whether it holds a charge for the rows that were last fetched.
    pub(crate) fn has_charged_rows(&self) -> bool {
        self.memory.is_some()
    }

    /// Whether it is a COPY whose data the caller must give or take.
    pub(crate) fn is_copy(&self) -> bool {
        self.copy_in.is_some() || self.copy_out.is_some()
    }

    /// Columns of the result; `None` if the statement returns no rows.
    pub fn columns(&self) -> Option<&Arc<[ColumnDesc]>> {
        self.columns.as_ref()
    }

    /// The tag so far; final once [`Fetch::done`] was seen (at once, for statements without rows).
    pub fn tag(&self) -> &CommandTag {
        &self.tag
    }

    /// Format and columns, if the statement is COPY TO STDOUT: [`Session::fetch_copy`] gives its data.
    pub fn copy_out(&self) -> Option<(CopyFormat, usize)> {
        self.copy_out.as_ref().map(|copy| copy.format())
    }

    /// Whether the statement is a COPY TO STDOUT in binary format, which [`CopyFormat`] cannot express.
    pub fn copies_binary(&self) -> bool {
        self.copy_out.as_ref().is_some_and(|copy| copy.is_binary())
    }

    /// The COPY that awaits data, if the statement is COPY FROM STDIN: pass it to [`Session::copy_data`].
    pub fn take_copy_in(&mut self) -> Option<CopyIn> {
        self.copy_in.take().map(|copy| *copy)
    }
}

/// The result of one attempt at a statement.
pub(in crate::session) enum AttemptResult {
    /// All rows (or none), and the tag.
    Finished(CommandTag, Vec<Row>),
    /// All rows in their stored form, and the tag.
    Undecoded(CommandTag, UndecodedRows),
    /// The first rows; more follow.
    Streaming(Box<PlanRun>, Vec<Row>),
    /// The query of a portal, opened as a cursor.
    Opened(Box<Execution>),
    /// COPY FROM STDIN wants data.
    CopyIn(Box<PlanRun>),
    /// An EXPLAIN, whose rows tell of its commit too.
    Explained(Box<PendingExplain>),
}

impl Session {
    /// Starts a statement; one that returns no rows is over when this returns.
    pub fn execute<'s>(
        &'s mut self,
        prepared: &'s Arc<Prepared>,
        params: Vec<Value>,
        mode: ExecuteMode,
    ) -> BoxFuture<'s, Result<Execution, Error>> {
        self.begin_statement();
        Box::pin(async move {
            // A loop of statements that never wait must let the runtime's other tasks run.
            tokio::task::coop::consume_budget().await;
            // A value of a named type is checked when it is parsed, and its stored form may hold the byte 0.
            for (value, _) in params.iter().zip(&prepared.parameters).filter(|(_, ty)| !ty.has_named()) {
                quorate_types::io::reject_nul_in_value(value).inspect_err(|_| self.fail())?;
            }
            self.execute_within_deadline(prepared, &params, mode).await
        })
    }

    /// Like `execute`, but it runs at once, and makes a future only to wait. The caller must await the result,
    /// and must yield to its runtime now and then.
    pub(crate) fn start_statement<'s>(
        &'s mut self,
        prepared: &'s Arc<Prepared>,
        params: &'s [Value],
        mode: ExecuteMode,
    ) -> StartedStatement<'s> {
        self.begin_statement();
        self.execute_within_deadline(prepared, params, mode)
    }

    /// Like `start_statement`, for a statement whose deadline is already running.
    pub(super) fn execute_within_deadline<'s>(
        &'s mut self,
        prepared: &'s Arc<Prepared>,
        params: &'s [Value],
        mode: ExecuteMode,
    ) -> StartedStatement<'s> {
        let mode = match self.standalone_mode(&prepared.statement.kind, mode) {
            Ok(mode) => mode,
            Err(error) => {
                self.fail();
                return Either::Left(ready(Err(error)));
            }
        };
        if self.needs_param_import(prepared) {
            Either::Right(box_in_place(move || self.execute_with_imported_params(prepared, params, mode)))
        } else if prepared.needs_plan() {
            self.execute_planned(prepared, params, mode)
        } else {
            Either::Right(box_in_place(move || self.execute_session_command(prepared, mode)))
        }
    }

    async fn execute_session_command(
        &mut self,
        prepared: &Arc<Prepared>,
        mode: ExecuteMode,
    ) -> Result<Execution, Error> {
        self.begin_measurement(prepared);
        self.forget_audited_error();
        let has_read_committed = self.is_already_read_committed();
        let result = match self.refuse_in_failed_transaction(&prepared.statement.kind) {
            Ok(()) => self.run_session_command(&prepared.statement, &prepared.sql, mode).await,
            Err(error) => Err(error),
        };
        if let Err(error) = &result {
            self.fail();
            // EXECUTE fails with the error of the statement that it has run.
            if !self.has_audited_error(error) {
                self.audit_statement_error(prepared, error);
            }
        }
        self.record_statement_result(&result);
        result.map_err(|error| with_retry_hint(error, has_read_committed))
    }

    /// In the Failed state only the end of the block is accepted.
    pub(super) fn refuse_in_failed_transaction(&self, kind: &StatementKind) -> Result<(), Error> {
        use StatementKind as K;
        let failed = self.block.as_ref().is_some_and(|block| block.failed);
        let ends = matches!(kind, K::Commit { .. } | K::Rollback { .. } | K::RollbackTo(_) | K::PrepareTransaction(_));
        if !failed || ends {
            return Ok(());
        }
        Err(failed_transaction_error())
    }

    /// Runs a statement until it is over or has first rows, unless it is cancelled or takes too long. `has_declined` says that the plan
    /// has passed its gates, and has been tried as a plain call.
    pub(super) async fn run_rows_interruptibly(
        &mut self,
        prepared: &Prepared,
        planned: &CachedPlan,
        params: &[Value],
        has_declined: bool,
    ) -> Result<AttemptResult, Error> {
        let (cancel, runtime, mut left) = (self.cancel.clone(), self.gateway.runtime.clone(), self.time_left());
        let work = std::pin::pin!(self.run(prepared, planned, params, has_declined));
        run_with_cancel_and_timeout(&cancel, &runtime, &mut left, work).await
    }

    async fn run(
        &mut self,
        prepared: &Prepared,
        planned: &CachedPlan,
        params: &[Value],
        has_declined: bool,
    ) -> Result<AttemptResult, Error> {
        if !has_declined {
            self.wait_until_plan_may_run(planned).await?;
        }
        match &planned.program.plan.body {
            PlanBody::Ddl(_)
            | PlanBody::Explain { .. }
            | PlanBody::ShowRanges { .. }
            | PlanBody::ShowNodes
            | PlanBody::LockTables { .. }
            | PlanBody::Declare(_) => Box::pin(self.run_utility_plan(prepared, planned, params)).await,
            PlanBody::CopyFrom(_) => {
                let env = self.env_with_snapshot(params.to_vec())?;
                Ok(AttemptResult::CopyIn(Box::new(PlanRun::new(planned.program.clone(), env))))
            }
            _ => self.run_rows(planned, params, has_declined).await,
        }
    }

    async fn run_rows(
        &mut self,
        planned: &CachedPlan,
        params: &[Value],
        has_declined: bool,
    ) -> Result<AttemptResult, Error> {
        let mut run = PlanRun::new(planned.program.clone(), self.reused_env(params)?);
        if has_declined {
            run.skip_point_query_path();
        }
        if planned.declared.is_none() {
            run.allow_undecoded_result();
        }
        let mut rows = Vec::new();
        let mut bytes = 0;
        while rows.len() < INITIAL_PREFETCH_ROWS && (bytes == 0 || bytes < self.gateway.client.read_batch_bytes()) {
            match self.pull_rows(&mut run).await? {
                RunOutcome::Rows(more) if rows.is_empty() => rows = more,
                RunOutcome::Rows(more) => {
                    bytes += more.iter().flatten().map(Value::heap_size).sum::<usize>();
                    rows.extend(more);
                }
                RunOutcome::Done => return Ok(self.end_run(run, rows)),
            }
            if !matches!(run.program().plan.body, PlanBody::Query(_) | PlanBody::CopyTo(_)) {
                return Ok(self.end_run(run, rows));
            }
        }
        if self.prefetch_locked_rows(&mut run, &mut rows).await? {
            return Ok(self.end_run(run, rows));
        }
        if let Some(txn) = self.block.as_mut().and_then(|block| block.txn.as_mut()) {
            txn.prepare_for_streaming().await?;
        }
        Ok(AttemptResult::Streaming(Box::new(run), rows))
    }

    fn end_run(&mut self, mut run: PlanRun, rows: Vec<Row>) -> AttemptResult {
        let (undecoded, tag) = (run.take_undecoded(), tag_of(&run));
        self.environment.recycle(run.into_env());
        match undecoded {
            Some(rows) => AttemptResult::Undecoded(tag, rows),
            None => AttemptResult::Finished(tag, rows),
        }
    }

    /// Pulls the next rows of a run in the open transaction, and applies the side effects of evaluation.
    pub(in crate::session) async fn pull_rows(&mut self, run: &mut PlanRun) -> Result<RunOutcome, Error> {
        let block = self.block.as_mut().ok_or_else(|| Error::internal("no transaction is open"))?;
        let txn = block.txn.as_mut().ok_or_else(|| Error::internal("no transaction is open"))?;
        let outcome = run.next(txn, &self.gateway.client).await;
        self.take_effects(run);
        if let Some(table) = run.env_mut().effects.get_mut().nested.closed.take() {
            return Err(Box::pin(self.wait_for_table(table)).await);
        }
        outcome
    }

    pub(super) fn make_execution(
        &mut self,
        planned: &CachedPlan,
        attempted: AttemptResult,
        mode: ExecuteMode,
    ) -> Execution {
        let columns = planned.columns.clone();
        let mut execution = match attempted {
            AttemptResult::Finished(tag, rows) => Execution::with_rows(tag, columns, rows),
            AttemptResult::Undecoded(tag, rows) => Execution { columns, undecoded: Some(rows), ..Execution::done(tag) },
            AttemptResult::Explained(explained) => {
                let rows = self.explain_rows(*explained, mode == ExecuteMode::Autocommit);
                Execution::with_rows(CommandTag::new("EXPLAIN"), columns, rows)
            }
            AttemptResult::Streaming(run, rows) => {
                let tag = tag_of(&run);
                let stream = Some(self.register_stream(run, self.time_left()));
                Execution { stream, mode, ..Execution::with_rows(tag, columns, rows) }
            }
            AttemptResult::Opened(execution) => Execution { columns, ..*execution },
            AttemptResult::CopyIn(run) => {
                let tag = CommandTag::counted("COPY", 0);
                let copy_in = self.begin_copy(run, mode, self.time_left()).map(Box::new);
                Execution { copy_in, ..Execution::done(tag) }
            }
        };
        if let PlanBody::CopyTo(copy) = &planned.program.plan.body {
            execution.copy_out = Some(Box::new(self.begin_copy_out(&planned.program.plan, copy)));
            execution.columns = None;
        } else {
            execution.declared.clone_from(&planned.declared);
        }
        execution
    }

    /// The next rows, at most `max_rows` (0: as many as come in one batch).
    pub async fn fetch(&mut self, execution: &mut Execution, max_rows: usize) -> Result<Fetch, Error> {
        self.compute_rows(execution, max_rows, false).await?;
        self.fetch_ready(execution, max_rows)
    }

    /// Computes the next batch, unless one is ready. The caller takes it by [`Execution::take_undecoded`], or else by
    /// [`Session::fetch_ready`].
    pub(crate) async fn compute_batch(&mut self, execution: &mut Execution) -> Result<(), Error> {
        // Cursors and named types need the values.
        let allows_batch = execution.cursor.is_none() && execution.declared.is_none();
        self.compute_rows(execution, 0, allows_batch).await
    }

    async fn compute_rows(
        &mut self,
        execution: &mut Execution,
        max_rows: usize,
        allows_batch: bool,
    ) -> Result<(), Error> {
        let Some(stream) = execution.stream else { return Ok(()) };
        let wanted = max_rows.max(1);
        execution.memory = None;
        if execution.cursor.is_some() {
            self.hint_fetch_count(stream, wanted.saturating_sub(execution.ready.len()));
        }
        while execution.ready.len() < wanted && execution.stream.is_some() && execution.undecoded.is_none() {
            self.fetch_more(execution, allows_batch)
                .await
                .inspect_err(|error| self.end_stream_measurement(stream, Err(error)))?;
        }
        if execution.stream.is_none() || max_rows > 0 {
            self.end_stream_measurement(stream, Ok(execution.tag.rows.unwrap_or(0)));
        }
        Ok(())
    }

    /// Like `fetch`, of the rows that are already computed. For an execution that [is over](Execution::is_over) these are all.
    pub(crate) fn fetch_ready(&self, execution: &mut Execution, max_rows: usize) -> Result<Fetch, Error> {
        if let Some(rows) = execution.take_undecoded() {
            execution.ready = rows.decode()?.into();
        }
        let mut rows: Vec<Row> = if max_rows == 0 || max_rows >= execution.ready.len() {
            std::mem::take(&mut execution.ready).into()
        } else {
            execution.ready.drain(..max_rows).collect()
        };
        if let Some(cursor) = &mut execution.cursor {
            let is_past_end = execution.stream.is_none() && rows.len() < max_rows;
            rows = cursor.pass_rows(self.block.as_ref().and_then(|block| block.txn.as_ref()), rows, is_past_end)?;
        }
        self.export_named_type_values(&execution.declared, &mut rows)?;
        Ok(Fetch { rows, done: execution.ready.is_empty() && execution.stream.is_none() })
    }

    /// Takes back fetched rows, so that the next result of one row allocates nothing.
    pub(crate) fn recycle_rows(&mut self, mut rows: Vec<Row>) {
        if (1..=INITIAL_PREFETCH_ROWS).contains(&rows.capacity()) {
            rows.truncate(1);
            rows.iter_mut().for_each(Vec::clear);
            self.spare_rows = rows;
        }
    }

    #[crate::boxed]
    async fn fetch_more(&mut self, execution: &mut Execution, allows_batch: bool) -> Result<(), Error> {
        let Some(number) = execution.stream else { return Ok(()) };
        let Some(mut stream) = self.take_stream(number) else {
            execution.stream = None;
            return Err(Error::new(SqlState::INVALID_CURSOR_NAME, "portal does not exist: its transaction has ended"));
        };
        if allows_batch {
            stream.run.allow_batch();
        }
        let next = self.next_rows(&mut stream).await.and_then(|next| {
            if let (RunOutcome::Rows(rows), false) = (&next, execution.ready.is_empty()) {
                execution
                    .memory
                    .get_or_insert_with(|| Box::new(self.memory.reserve("the rows of a portal")))
                    .charge_rows(rows)?;
            }
            Ok(next)
        });
        match next {
            Ok(RunOutcome::Rows(rows)) => {
                execution.undecoded = stream.run.take_batch();
                execution.ready.extend(rows);
                execution.tag = tag_of(&stream.run);
                self.put_stream(number, stream);
                Ok(())
            }
            Ok(RunOutcome::Done) => {
                execution.tag = tag_of(&stream.run);
                execution.stream = None;
                if execution.mode == ExecuteMode::Autocommit {
                    return self.commit_block().await;
                }
                self.release_unneeded_locks().await;
                Ok(())
            }
            Err(error) => {
                execution.stream = None;
                let error = self.client_facing_error(error).await;
                self.handle_statement_failure(self.write_mark(), &error).await;
                Err(error)
            }
        }
    }

    /// Closes a portal before its end.
    pub async fn close(&mut self, execution: Execution) -> Result<(), Error> {
        match execution.stream {
            Some(number) => {
                self.end_stream_measurement(number, Ok(execution.tag.rows.unwrap_or(0)));
                self.close_stream(number, execution.mode).await
            }
            None => Ok(()),
        }
    }

    #[crate::boxed]
    async fn close_stream(&mut self, number: u64, mode: ExecuteMode) -> Result<(), Error> {
        let left = self.take_stream(number);
        if left.is_some() && mode == ExecuteMode::Autocommit { self.commit_block().await } else { Ok(()) }
    }
}

/// The error for every statement in a failed block, except its end.
pub(crate) fn failed_transaction_error() -> Error {
    let text = "current transaction is aborted, commands ignored until end of transaction block";
    Error::new(SqlState::IN_FAILED_SQL_TRANSACTION, text)
}

/// The tag of a run, counting its rows so far.
fn tag_of(run: &PlanRun) -> CommandTag {
    tag_with_row_count(&run.program().plan, run.row_count())
}

/// The tag of a plan that has returned or changed `count` rows.
pub(super) fn tag_with_row_count(plan: &Plan, count: u64) -> CommandTag {
    match &plan.body {
        PlanBody::Query(_) if matches!(plan.tag, "CALL" | "DO") => CommandTag::new(plan.tag),
        PlanBody::Query(_) => CommandTag::counted("SELECT", count),
        PlanBody::CopyTo(_) => CommandTag::counted("COPY", count),
        PlanBody::Insert(_) | PlanBody::Update(_) | PlanBody::Delete(_) | PlanBody::Merge(_) | PlanBody::With(_) => {
            CommandTag::counted(plan.tag, count)
        }
        _ => CommandTag::new(plan.tag),
    }
}
