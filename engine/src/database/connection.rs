//! A connection: a session with the statements that it has prepared.
//!
//! ```text
//!  lock ─► busy = true ─► statement ─► busy = false ─► unlock        a future dropped in between leaves busy = true
//! ```
//! Invariant: while `busy` is set and the lock is free, a call was cancelled halfway, and the connection runs nothing more.
//! Invariant: the caller's conversions of parameters and rows run outside of the lock, so they may make calls of their own.

mod copy;
mod statement_cache;

use super::named::NumberedSql;
use super::nested::NestedCallDetector;
use super::outcome::{FetchedRows, StatementOutcome};
use super::params::{self, Arguments, Params};
use super::row::TextContext;
use super::statement::StatementSource;
use crate::error::{Error, ErrorKind, Result, SqlState};
use crate::session::{
    CancelHandle, ColumnDesc, CommandTag, CopyFormat, CopyRows, ExecuteMode, Execution, Gateway, Notice, Prepared,
    ResultSink, Session, StartedStatement, TransactionStatus, failed_transaction_error,
};
use crate::sql::types::{Type, TypeContext, Value};
use async_trait::async_trait;
use futures::future::{Either, ready};
use statement_cache::{CachedStatement, StatementCache, type_hint};
use std::pin::Pin;
use std::sync::Arc;
use tokio::sync::{Mutex, MutexGuard};

/// Notices of batches that a session keeps until they are asked for; older ones are dropped.
const MAX_BUFFERED_NOTICES: usize = 10_000;

/// A session that calls take turns on.
pub(super) struct Connection {
    /// Held while a statement runs or a batch of rows is fetched.
    inner: Mutex<ConnectionState>,
    /// Executions whose rows were dropped; closed by the next call. Held for moments only.
    abandoned: parking_lot::Mutex<Vec<Execution>>,
    /// The emptied buffers of an earlier call. Held for moments only.
    spare: parking_lot::Mutex<Option<Box<CallBuffers>>>,
    cancel: CancelHandle,
    pub(super) watch: NestedCallDetector,
}

/// The parameters and the result of one call.
#[derive(Default)]
pub(super) struct CallBuffers {
    pub(super) arguments: Arguments,
    pub(super) outcome: StatementOutcome,
}

pub(super) struct ConnectionState {
    session: Session,
    statements: StatementCache,
    /// The statement that runs, or ran last.
    current: Option<Arc<CachedStatement>>,
    /// The notices that batches have taken from the session.
    notices: Vec<Notice>,
    busy: bool,
    /// Whether the session has state that outlives its transaction, which the next user of a pooled connection must not see.
    touched: bool,
    /// The reason why the transaction block cannot commit, or was rolled back; `None` while it can commit.
    failure: Option<Box<BlockFailure>>,
}

/// An error that a later COMMIT reports.
struct BlockFailure {
    sqlstate: Option<SqlState>,
    message: String,
    txn_token: Option<String>,
}

impl BlockFailure {
    fn of(error: &Error) -> Box<BlockFailure> {
        let txn_token = error.txn_token().map(str::to_owned);
        Box::new(BlockFailure { sqlstate: error.sqlstate(), message: error.message().to_owned(), txn_token })
    }

    /// A copy of the error, if it calls for action on the transaction: run it again, or find out how it ended.
    fn retryable_or_ambiguous(&self) -> Option<Error> {
        let state = self.sqlstate.filter(|state| state.is_retryable() || state.is_ambiguous())?;
        let error = Error::new(state, self.message.clone());
        Some(match &self.txn_token {
            Some(token) => error.with_txn_token(token.clone()),
            None => error,
        })
    }
}

impl Connection {
    pub(super) fn new(session: Session, gateway: Arc<Gateway>) -> Connection {
        Connection {
            watch: NestedCallDetector::new(gateway, session.process_id(), session.cancel_handle()),
            cancel: session.cancel_handle(),
            inner: Mutex::new(ConnectionState {
                session,
                statements: StatementCache::default(),
                current: None,
                notices: Vec::new(),
                busy: false,
                touched: false,
                failure: None,
            }),
            abandoned: parking_lot::Mutex::default(),
            spare: parking_lot::Mutex::default(),
        }
    }

    /// Buffers for a call with these parameters.
    pub(super) fn buffers(&self, params: impl Params) -> Box<CallBuffers> {
        let mut buffers = self.spare.lock().take().unwrap_or_default();
        buffers.arguments.names = params.param_names();
        params.append_values(&mut buffers.arguments.values);
        buffers
    }

    /// Empties the buffers of a call, and keeps them for the next.
    pub(super) fn recycle_buffers(&self, mut buffers: Box<CallBuffers>) {
        buffers.arguments.clear();
        buffers.outcome.clear();
        *self.spare.lock() = Some(buffers);
    }

    /// Waits for the connection.
    pub(super) async fn lock(&self) -> Result<MutexGuard<'_, ConnectionState>> {
        // A loop of calls that never wait must let the runtime's other tasks run.
        tokio::task::coop::consume_budget().await;
        match self.lock_now() {
            Some(inner) => Ok(inner),
            None => self.lock_waiting().await,
        }
    }

    fn lock_now(&self) -> Option<MutexGuard<'_, ConnectionState>> {
        self.inner.try_lock().ok().filter(|inner| !inner.busy && self.abandoned.lock().is_empty())
    }

    #[crate::boxed]
    async fn lock_waiting<'a>(&'a self) -> Result<MutexGuard<'a, ConnectionState>> {
        let mut inner = self.inner.lock().await;
        if inner.busy {
            let message = "an earlier call on this session was cancelled while it ran";
            return Err(Error::of_kind(ErrorKind::Canceled, message));
        }
        let abandoned = std::mem::take(&mut *self.abandoned.lock());
        for execution in abandoned {
            inner.close(execution).await?;
        }
        Ok(inner)
    }

    /// The failure after which the whole transaction should be run again, or its outcome be looked up. Also works after
    /// a call that was cancelled halfway.
    pub(super) async fn retryable_or_ambiguous_error(&self) -> Option<Error> {
        self.inner.lock().await.retryable_or_ambiguous_error()
    }

    /// Abandons an execution; the next call closes it.
    pub(super) fn abandon(&self, execution: Execution) {
        self.abandoned.lock().push(execution);
    }

    /// A handle that cancels the running statement.
    pub(super) fn cancel_handle(&self) -> CancelHandle {
        self.cancel.clone()
    }

    /// Drops the notices of the last call, and returns whether the connection is clean enough to reuse.
    pub(super) fn recycle(&mut self) -> bool {
        let inner = self.inner.get_mut();
        (inner.notices, inner.session.notices) = (Vec::new(), Vec::new());
        inner.is_clean() && self.abandoned.get_mut().is_empty()
    }
}

impl ConnectionState {
    pub(super) fn inbox(&self) -> Arc<quorate_exec::notify::NotificationInbox> {
        self.session.inbox().clone()
    }

    fn is_clean(&self) -> bool {
        !self.busy && !self.touched && self.session.has_nothing_open() && !self.session.has_session_local_state()
    }

    pub(super) fn status(&self) -> TransactionStatus {
        self.session.transaction_status()
    }

    /// See [`Session::last_block_was_not_rolled_back`].
    pub(super) fn has_kept_block(&self) -> bool {
        self.session.last_block_was_not_rolled_back()
    }

    /// See [`Connection::retryable_or_ambiguous_error`].
    pub(super) fn retryable_or_ambiguous_error(&self) -> Option<Error> {
        self.failure.as_ref().and_then(|failure| failure.retryable_or_ambiguous())
    }

    /// The reason why the failed block cannot commit.
    pub(super) fn block_failure_error(&self) -> Error {
        let aborted = failed_transaction_error();
        match &self.failure {
            Some(failure) => failure
                .retryable_or_ambiguous()
                .unwrap_or_else(|| aborted.with_detail(format!("A statement failed before: {}.", failure.message))),
            None => aborted,
        }
    }

    /// Ends a call. Only the session knows whether its block can commit, since a rollback to a savepoint clears a
    /// failure.
    fn finish_call<T>(&mut self, outcome: Result<T>) -> Result<T> {
        self.busy = false;
        match &outcome {
            _ if self.status() == TransactionStatus::Open => self.failure = None,
            Err(error) if self.failure.is_none() => self.failure = Some(BlockFailure::of(error)),
            _ => {}
        }
        outcome
    }

    /// See [`Session::speculate`].
    pub(super) fn speculate(&mut self) {
        self.session.speculate();
    }

    /// See [`Session::confirm`].
    pub(super) async fn confirm(&mut self) -> Result<()> {
        self.busy = true;
        let confirmed = self.session.confirm().await;
        self.finish_call(confirmed)
    }

    pub(super) fn has_session_changes(&self) -> bool {
        self.touched
    }

    /// The statement of a text, parsed now or earlier, without the help of values.
    pub(super) async fn prepare(&mut self, sql: &str) -> Result<Arc<Prepared>> {
        let known = match self.statements.get(StatementSource::text(sql), &[], &self.session) {
            Some(known) => known,
            None => self.prepare_uncached(sql, &[]).await?,
        };
        Ok(known.prepared.clone())
    }

    #[crate::boxed]
    async fn prepare_uncached(&mut self, sql: &str, values: &[Value]) -> Result<Arc<CachedStatement>> {
        self.busy = true;
        let known = self.analyse(sql, values).await;
        let known = Arc::new(self.finish_call(known)?);
        self.statements.put(known.clone());
        Ok(known)
    }

    /// The values help where the text alone leaves types open.
    async fn analyse(&mut self, sql: &str, values: &[Value]) -> Result<CachedStatement> {
        if let Some(prepared) = self.session.prepare_untyped(sql).await? {
            return Ok(CachedStatement { prepared, hints: Vec::new(), path: self.session.path.clone() });
        }
        let hints: Vec<_> = values.iter().map(type_hint).collect();
        let prepared = self.session.prepare(sql, &hints).await?;
        Ok(CachedStatement { prepared, hints, path: self.session.path.clone() })
    }

    /// Starts a statement.
    pub(super) async fn start(
        &mut self,
        watch: &NestedCallDetector,
        source: StatementSource<'_>,
        arguments: &mut Arguments,
    ) -> Result<Execution> {
        let started = match self.start_now(source, arguments) {
            Either::Left(result) => result.into_inner(),
            Either::Right(mut rest) => watch.run(Pin::new(&mut rest)).await,
        };
        let execution = self.finish_call(started)?;
        if execution.is_copy() {
            return Err(self.refuse_copy(execution).await);
        }
        if execution.columns().is_none() {
            self.note_command_tag(execution.tag());
        }
        Ok(execution)
    }

    fn start_now<'s>(&'s mut self, source: StatementSource<'s>, arguments: &'s mut Arguments) -> StartedStatement<'s> {
        let numbered = match self.number_arguments(source.sql, arguments) {
            Ok(numbered) => numbered,
            Err(error) => return Either::Left(ready(Err(error))),
        };
        let wanted = numbered.as_ref().map_or(source, |numbered| StatementSource::text(&numbered.sql));
        let values = &mut arguments.values;
        match self.statements.get(wanted, values, &self.session) {
            Some(known) => self.start_cached(known, values),
            None => Either::Right(Box::pin(async move {
                let sql = numbered.as_ref().map_or(source.sql, |numbered| &numbered.sql);
                let known = self.prepare_uncached(sql, values).await?;
                self.start_cached(known, values).await
            })),
        }
    }

    /// Puts named arguments in the order of their numbers, and returns the text with those.
    fn number_arguments(&mut self, sql: &str, arguments: &mut Arguments) -> Result<Option<Arc<NumberedSql>>> {
        let Some(names) = arguments.names.take() else { return Ok(None) };
        let numbered = self.statements.numbered_sql(sql);
        arguments.values = numbered.order_named_values(&names, std::mem::take(&mut arguments.values))?;
        Ok(Some(numbered))
    }

    fn start_cached<'s>(&'s mut self, known: Arc<CachedStatement>, values: &'s mut [Value]) -> StartedStatement<'s> {
        let prepared = &self.current.insert(known).prepared;
        if let Err(error) =
            params::coerce_params(values, &prepared.param_types, &prepared.parameters, || self.session.type_context())
        {
            return Either::Left(ready(Err(error)));
        }
        self.busy = true;
        self.session.start_statement(prepared, values, ExecuteMode::Autocommit)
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
    pub(super) async fn fetch(&mut self, execution: &mut Execution) -> Result<(FetchedRows, bool)> {
        self.busy = true;
        let fetched = self.session.compute_batch(execution).await.and_then(|()| {
            // The rows of a short result borrow the engine's blocks, and are decoded because the caller may keep them long.
            if !execution.is_over()
                && let Some(batch) = execution.take_undecoded()
            {
                return Ok((FetchedRows::Batch(batch), false));
            }
            self.session.fetch_ready(execution, 0).map(|fetch| (FetchedRows::Values(fetch.rows), fetch.done))
        });
        self.finish_call(fetched)
    }

    /// Runs a statement to its end, and leaves its result in `buffers`.
    pub(super) async fn run(
        &mut self,
        watch: &NestedCallDetector,
        source: StatementSource<'_>,
        buffers: &mut CallBuffers,
    ) -> Result<()> {
        self.session.recycle_rows(std::mem::take(&mut buffers.outcome.rows));
        let mut execution = self.start(watch, source, &mut buffers.arguments).await?;
        if execution.is_over() {
            return self.take_outcome(&mut execution, &mut buffers.outcome);
        }
        watch.run(Pin::new(&mut self.fetch_all(execution, &mut buffers.outcome))).await
    }

    /// Runs a statement without parameters and rows, such as COMMIT.
    #[crate::boxed]
    pub(super) async fn command(&mut self, sql: &str) -> Result<()> {
        let prepared = self.prepare(sql).await?;
        self.busy = true;
        let executed = self.session.start_statement(&prepared, &[], ExecuteMode::Autocommit).await;
        self.finish_call(executed).map(drop)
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

    #[crate::boxed]
    async fn fetch_all(&mut self, mut execution: Execution, outcome: &mut StatementOutcome) -> Result<()> {
        outcome.columns = execution.columns().cloned();
        loop {
            let (rows, is_last) = self.fetch(&mut execution).await?;
            outcome.push(rows, is_last);
            if is_last {
                self.describe_outcome(&execution, outcome);
                return Ok(());
            }
        }
    }

    fn describe_outcome(&self, execution: &Execution, outcome: &mut StatementOutcome) {
        outcome.columns = execution.columns().cloned();
        outcome.context = self.text_context(execution);
        outcome.affected = execution.tag().affected();
    }

    /// Runs a text with any number of statements, and discards their results.
    pub(super) async fn run_batch(&mut self, sql: &str) -> Result<()> {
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

    /// Takes the pending notices.
    pub(super) fn take_notices(&mut self) -> Vec<Notice> {
        let mut notices = std::mem::take(&mut self.notices);
        notices.append(&mut self.session.notices());
        notices
    }

    /// Takes over the tags and notices that the statements of a text left in their sink.
    fn absorb_tags_and_notices(&mut self, mut sink: DiscardingSink) {
        for tag in &sink.tags {
            self.note_command_tag(tag);
        }
        self.notices.append(&mut sink.notices);
        self.notices.drain(..self.notices.len().saturating_sub(MAX_BUFFERED_NOTICES));
    }

    pub(super) fn text_context(&self, execution: &Execution) -> TextContext {
        use Type::{Bool, Char, Int2, Int4, Int8, Name, Numeric, Text, Unknown, Varchar};
        let is_fixed = |ty: &Type| {
            matches!(ty, Int2 | Int4 | Int8 | Numeric(_) | Bool | Text | Varchar(_) | Char(_) | Name | Unknown)
        };
        let depends = execution.columns()?.iter().any(|column| !is_fixed(&column.ty));
        depends.then(|| Arc::new(self.session.type_context()))
    }

    fn note_command_tag(&mut self, tag: &CommandTag) {
        self.touched |= matches!(
            tag.verb.as_ref(),
            "SET" | "RESET" | "PREPARE" | "DEALLOCATE" | "DEALLOCATE ALL" | "DISCARD ALL" | "LISTEN" | "DECLARE CURSOR"
        );
    }
}

fn copy_not_allowed_error() -> Error {
    let hint = "Use copy_in or copy_out.";
    Error::unsupported("this call has no place for the data of a COPY", hint)
}

/// Drops rows; keeps tags and notices.
#[derive(Default)]
struct DiscardingSink {
    tags: Vec<CommandTag>,
    notices: Vec<Notice>,
}

#[async_trait]
impl ResultSink for DiscardingSink {
    async fn columns(&mut self, _columns: &Arc<[ColumnDesc]>, _context: &TypeContext) -> Result<()> {
        Ok(())
    }

    async fn rows(&mut self, _rows: Vec<crate::session::Row>) -> Result<()> {
        Ok(())
    }

    async fn complete(&mut self, tag: &CommandTag) -> Result<()> {
        self.tags.push(tag.clone());
        Ok(())
    }

    async fn empty(&mut self) -> Result<()> {
        Ok(())
    }

    async fn copy_out(&mut self, _format: CopyFormat, _columns: usize) -> Result<()> {
        Err(copy_not_allowed_error())
    }

    async fn copy_data(&mut self, _rows: CopyRows) -> Result<()> {
        Err(copy_not_allowed_error())
    }

    async fn notice(&mut self, notice: &Notice) -> Result<()> {
        self.notices.push(notice.clone());
        Ok(())
    }
}
