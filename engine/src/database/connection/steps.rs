//! Prepares, starts and fetches statements in a call's turn on a connection.
//!
//! The methods of [`ConnectionGuard`] may be dropped: each wait is a step that owns what it needs (`guard.rs`). Those
//! of [`ConnectionState`] are the work inside of the steps.

use super::guard::{ConnectionGuard, StepFuture};
use super::statement_cache::{CachedStatement, type_hint};
use super::{CallBuffers, ConnectionState, DiscardingSink, copy_not_allowed_error};
use crate::database::named::NumberedSql;
use crate::database::outcome::{FetchedRows, StatementOutcome};
use crate::database::params::{self, Arguments};
use crate::database::statement::StatementSource;
use crate::error::{Error, Result};
use crate::session::{ExecuteMode, Execution, Prepared};
use crate::sql::types::{Type, Value};
use std::ops::ControlFlow;
use std::sync::Arc;

/// A step that runs `$work` on the guard's state, by the name `$state`. It takes over all that `$work` names.
macro_rules! step {
    ($guard:ident, |$state:ident| $work:expr) => {{
        let mut $state = $guard.lend();
        let future: super::guard::StepFuture<_> = quorate_net::runtime::box_in_place(move || async move {
            let result = $work;
            ($state, result)
        });
        future
    }};
}

pub(super) use step;

impl ConnectionGuard<'_> {
    /// The statement of a text, parsed now or earlier, without the help of values.
    pub(in crate::database) async fn prepare(&mut self, sql: &str) -> Result<Arc<Prepared>> {
        let known = match self.cached(StatementSource::text(sql), &[]) {
            Some(known) => known,
            None => self.prepare_uncached(sql, &[]).await?,
        };
        Ok(known.prepared.clone())
    }

    #[crate::boxed]
    async fn prepare_uncached(&mut self, sql: &str, values: &[Value]) -> Result<Arc<CachedStatement>> {
        let sql = sql.to_owned();
        let hints = values.iter().map(type_hint).collect();
        let step = step!(self, |state| state.analyse_and_keep(&sql, hints).await);
        self.await_step(step).await
    }

    /// Starts a statement.
    pub(in crate::database) async fn start(
        &mut self,
        source: StatementSource<'_>,
        arguments: &mut Arguments,
    ) -> Result<Execution> {
        let numbered = self.number_arguments(source.sql, arguments)?;
        let wanted = numbered.as_ref().map_or(source, |numbered| StatementSource::text(&numbered.sql));
        let known = match self.cached(wanted, &arguments.values) {
            Some(known) => known,
            None => self.prepare_uncached(wanted.sql, &arguments.values).await?,
        };
        let step = match self.start_now(known, &mut arguments.values) {
            ControlFlow::Break(started) => return started,
            ControlFlow::Continue(step) => step,
        };
        let execution;
        (execution, arguments.values) = self.await_step(step).await?;
        Ok(execution)
    }

    /// Runs a statement as far as it goes without waiting. The step for the rest takes the values, and returns them.
    fn start_now(
        &mut self,
        known: Arc<CachedStatement>,
        values: &mut Vec<Value>,
    ) -> ControlFlow<Result<Execution>, StepFuture<(Execution, Vec<Value>)>> {
        let state = &mut **self;
        let prepared = &known.prepared;
        let context = || state.session.type_context();
        if let Err(error) = params::coerce_params(values, &prepared.param_types, &prepared.parameters, context) {
            return ControlFlow::Break(Err(error));
        }
        state.busy = true;
        let paused = match state.session.start_without_future(prepared, values) {
            ControlFlow::Break(started) => return ControlFlow::Break(state.finish_call(started)),
            ControlFlow::Continue(paused) => paused,
        };
        let values = std::mem::take(values);
        ControlFlow::Continue(step!(self, |state| {
            let started = state.session.resume_statement(&known.prepared, &values, paused).await;
            match state.finish_start(started) {
                Ok(execution) if execution.is_copy() => Err(state.refuse_copy(execution).await),
                started => started.map(|execution| (execution, values)),
            }
        }))
    }

    /// The next rows, as many as come at once, and the execution if more follow.
    pub(in crate::database) async fn fetch(
        &mut self,
        mut execution: Execution,
    ) -> Result<(FetchedRows, Option<Execution>)> {
        if execution.is_over() {
            return Ok((self.take_rows(&mut execution)?.0, None));
        }
        self.fetch_waiting(execution).await
    }

    #[crate::boxed]
    async fn fetch_waiting(&mut self, mut execution: Execution) -> Result<(FetchedRows, Option<Execution>)> {
        let step = step!(self, |state| {
            let fetched = state.fetch_batch(&mut execution).await;
            fetched.map(|(rows, is_last)| (rows, if is_last { None } else { Some(execution) }))
        });
        self.await_step(step).await
    }

    /// Runs a statement to its end, and leaves its result in `buffers`.
    pub(in crate::database) async fn run(
        &mut self,
        source: StatementSource<'_>,
        buffers: &mut CallBuffers,
    ) -> Result<()> {
        self.session.recycle_rows(std::mem::take(&mut buffers.outcome.rows));
        let mut execution = self.start(source, &mut buffers.arguments).await?;
        if execution.is_over() {
            return self.take_outcome(&mut execution, &mut buffers.outcome);
        }
        let step = self.fetch_all_step(execution);
        buffers.outcome = self.await_step(step).await?;
        Ok(())
    }

    /// Not part of `run`, whose code is compiled into the calling crate.
    fn fetch_all_step(&mut self, execution: Execution) -> StepFuture<StatementOutcome> {
        step!(self, |state| state.fetch_all(execution).await)
    }

    /// Runs a statement without parameters and rows, such as COMMIT.
    pub(in crate::database) async fn command(&mut self, sql: &str) -> Result<()> {
        let prepared = self.prepare(sql).await?;
        let step = step!(self, |state| {
            state.busy = true;
            let executed = state.session.start_statement(&prepared, &[], ExecuteMode::Autocommit).await;
            state.finish_call(executed).map(drop)
        });
        self.await_step(step).await
    }

    /// Runs a text with any number of statements, and discards their results.
    pub(in crate::database) async fn run_batch(&mut self, sql: &str) -> Result<()> {
        let sql = sql.to_owned();
        let step = step!(self, |state| state.run_text(&sql).await);
        self.await_step(step).await
    }

    /// See [`Session::confirm`](crate::session::Session::confirm).
    pub(in crate::database) async fn confirm(&mut self) -> Result<()> {
        let step = step!(self, |state| {
            state.busy = true;
            let confirmed = state.session.confirm().await;
            state.finish_call(confirmed)
        });
        self.await_step(step).await
    }
}

impl ConnectionState {
    fn cached(&mut self, source: StatementSource<'_>, values: &[Value]) -> Option<Arc<CachedStatement>> {
        self.statements.get(source, values, &self.session)
    }

    async fn analyse_and_keep(&mut self, sql: &str, hints: Vec<Option<Type>>) -> Result<Arc<CachedStatement>> {
        self.busy = true;
        let known = self.analyse(sql, hints).await;
        let known = Arc::new(self.finish_call(known)?);
        self.statements.put(known.clone());
        Ok(known)
    }

    /// The types of the values help where the text alone leaves types open.
    async fn analyse(&mut self, sql: &str, hints: Vec<Option<Type>>) -> Result<CachedStatement> {
        if let Some(prepared) = self.session.prepare_untyped(sql).await? {
            return Ok(CachedStatement { prepared, hints: Vec::new(), path: self.session.path.clone() });
        }
        let prepared = self.session.prepare(sql, &hints).await?;
        Ok(CachedStatement { prepared, hints, path: self.session.path.clone() })
    }

    /// Puts named arguments in the order of their numbers, and returns the text with those.
    fn number_arguments(&mut self, sql: &str, arguments: &mut Arguments) -> Result<Option<Arc<NumberedSql>>> {
        let Some(names) = arguments.names.take() else { return Ok(None) };
        let numbered = self.statements.numbered_sql(sql);
        arguments.values = numbered.order_named_values(&names, std::mem::take(&mut arguments.values))?;
        Ok(Some(numbered))
    }

    /// Ends the start of a statement that has needed a future, as each does that can change the session.
    fn finish_start(&mut self, started: Result<Execution>) -> Result<Execution> {
        let execution = self.finish_call(started)?;
        if execution.columns().is_none() {
            self.note_command_tag(execution.tag());
        }
        Ok(execution)
    }

    /// Ends a COPY that has begun in a call without a place for its data.
    #[crate::boxed]
    async fn refuse_copy(&mut self, mut execution: Execution) -> Error {
        match execution.take_copy_in() {
            Some(copy) => {
                self.session.copy_abort(copy).await;
                copy_not_allowed_error()
            }
            None => self.close(execution).await.err().unwrap_or_else(copy_not_allowed_error),
        }
    }

    /// The next rows, as many as come at once, and whether they are the last.
    async fn fetch_batch(&mut self, execution: &mut Execution) -> Result<(FetchedRows, bool)> {
        self.busy = true;
        let fetched = self.session.compute_batch(execution).await.and_then(|()| self.take_rows(execution));
        self.finish_call(fetched)
    }

    /// Like `fetch_batch`, of the rows that are already computed.
    fn take_rows(&self, execution: &mut Execution) -> Result<(FetchedRows, bool)> {
        // The rows of a short result borrow the engine's blocks, and are decoded because the caller may keep them long.
        if !execution.is_over()
            && let Some(batch) = execution.take_undecoded()
        {
            return Ok((FetchedRows::Batch(batch), false));
        }
        self.session.fetch_ready(execution, 0).map(|fetch| (FetchedRows::Values(fetch.rows), fetch.done))
    }

    /// Takes the result of an execution that is over.
    fn take_outcome(&self, execution: &mut Execution, outcome: &mut StatementOutcome) -> Result<()> {
        self.describe_outcome(execution, outcome);
        outcome.undecoded = execution.take_undecoded();
        if execution.columns().is_some() && outcome.undecoded.is_none() {
            outcome.rows = self.session.fetch_ready(execution, 0)?.rows;
        }
        Ok(())
    }

    async fn fetch_all(&mut self, mut execution: Execution) -> Result<StatementOutcome> {
        let mut outcome = StatementOutcome::default();
        outcome.columns = execution.columns().cloned();
        loop {
            let (rows, is_last) = self.fetch_batch(&mut execution).await?;
            outcome.push(rows, is_last);
            if is_last {
                self.describe_outcome(&execution, &mut outcome);
                return Ok(outcome);
            }
        }
    }

    fn describe_outcome(&self, execution: &Execution, outcome: &mut StatementOutcome) {
        outcome.columns = execution.columns().cloned();
        outcome.context = self.text_context(execution);
        outcome.affected = execution.tag().affected();
    }

    async fn run_text(&mut self, sql: &str) -> Result<()> {
        let mut sink = DiscardingSink::default();
        self.busy = true;
        let outcome = self.session.simple(sql, &mut sink).await;
        let outcome = self.finish_call(outcome);
        self.absorb_tags_and_notices(sink);
        match outcome? {
            Some(copy) => {
                self.session.copy_abort(copy).await;
                Err(copy_not_allowed_error())
            }
            None => Ok(()),
        }
    }

    /// Closes an execution.
    pub(super) async fn close(&mut self, execution: Execution) -> Result<()> {
        self.busy = true;
        let closed = self.session.close(execution).await;
        self.finish_call(closed)
    }
}
