//! A line: a session with the statements that it has prepared.
//!
//! ```text
//!  lock ─► busy = true ─► statement ─► busy = false ─► unlock        a future dropped in between leaves busy = true
//! ```
//! Invariant: while `busy` is set and the lock is free, a call was cancelled halfway, and the line runs nothing more.

mod copy;
mod known;

use super::named::Numbered;
use super::nested::Watch;
use super::outcome::Outcome;
use super::params::{self, Arguments};
use super::row::TextContext;
use super::statement::Source;
use crate::error::{Error, ErrorKind, Result, SqlState};
use crate::session::{
    CancelHandle, ColumnDesc, CommandTag, CopyFormat, CopyRows, ExecuteMode, Execution, Gateway, Notice, Prepared,
    ResultSink, Session, Started, TransactionStatus, failed_transaction,
};
use crate::sql::types::{Type, TypeContext};
use async_trait::async_trait;
use futures::future::{Either, ready};
use known::{Known, Statements, type_hint};
use std::pin::Pin;
use std::sync::Arc;
use tokio::sync::{Mutex, MutexGuard};

/// Notices of batches that a session keeps until they are asked for; older ones are dropped.
const KEEP_NOTICES: usize = 10_000;

/// A session that calls take turns on.
pub(super) struct Line {
    /// Held while a statement runs or a batch of rows is fetched.
    inner: Mutex<Inner>,
    /// Executions whose rows were dropped; closed by the next call. Held for moments only.
    abandoned: parking_lot::Mutex<Vec<Execution>>,
    cancel: CancelHandle,
    pub(super) watch: Watch,
}

pub(super) struct Inner {
    session: Session,
    statements: Statements,
    /// The statement that runs, or ran last.
    current: Option<Arc<Known>>,
    /// The parameters of the next statement.
    pub(super) arguments: Arguments,
    /// The result of [`Inner::run`], until [`Inner::forget_outcome`].
    pub(super) outcome: Outcome,
    /// The notices that batches have taken from the session.
    notices: Vec<Notice>,
    busy: bool,
    /// Whether the session has state that outlives its transaction, which the next user of a pooled line must not see.
    touched: bool,
    /// The reason why the transaction block cannot commit, or was rolled back; `None` while it can commit.
    failure: Option<Box<Failure>>,
}

/// An error that a later COMMIT reports.
struct Failure {
    sqlstate: Option<SqlState>,
    message: String,
    txn_token: Option<String>,
}

impl Failure {
    fn of(error: &Error) -> Box<Failure> {
        let txn_token = error.txn_token().map(str::to_owned);
        Box::new(Failure { sqlstate: error.sqlstate(), message: error.message().to_owned(), txn_token })
    }

    /// A copy of the error, if it calls for action on the transaction: run it again, or find out how it ended.
    fn decisive(&self) -> Option<Error> {
        let state = self.sqlstate.filter(|state| state.is_retryable() || state.is_ambiguous())?;
        let error = Error::new(state, self.message.clone());
        Some(match &self.txn_token {
            Some(token) => error.with_txn_token(token.clone()),
            None => error,
        })
    }
}

impl Line {
    pub(super) fn new(session: Session, gateway: Arc<Gateway>) -> Line {
        Line {
            watch: Watch::new(gateway, session.process_id(), session.cancel_handle()),
            cancel: session.cancel_handle(),
            inner: Mutex::new(Inner {
                session,
                statements: Statements::default(),
                current: None,
                arguments: Arguments::default(),
                outcome: Outcome::default(),
                notices: Vec::new(),
                busy: false,
                touched: false,
                failure: None,
            }),
            abandoned: parking_lot::Mutex::default(),
        }
    }

    /// Waits for the line.
    pub(super) async fn lock(&self) -> Result<MutexGuard<'_, Inner>> {
        // A loop of calls that never wait must let the runtime's other tasks run.
        tokio::task::coop::consume_budget().await;
        match self.lock_now() {
            Some(inner) => Ok(inner),
            None => self.lock_waiting().await,
        }
    }

    fn lock_now(&self) -> Option<MutexGuard<'_, Inner>> {
        self.inner.try_lock().ok().filter(|inner| !inner.busy && self.abandoned.lock().is_empty())
    }

    #[crate::boxed]
    async fn lock_waiting<'a>(&'a self) -> Result<MutexGuard<'a, Inner>> {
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
    pub(super) async fn decisive_failure(&self) -> Option<Error> {
        self.inner.lock().await.decisive_failure()
    }

    /// Abandons an execution; the next call closes it.
    pub(super) fn abandon(&self, execution: Execution) {
        self.abandoned.lock().push(execution);
    }

    /// A handle that cancels the running statement.
    pub(super) fn cancel_handle(&self) -> CancelHandle {
        self.cancel.clone()
    }

    /// Drops the notices of the last call, and returns whether the line is clean enough to reuse.
    pub(super) fn recycle(&mut self) -> bool {
        let inner = self.inner.get_mut();
        (inner.notices, inner.session.notices) = (Vec::new(), Vec::new());
        inner.is_clean() && self.abandoned.get_mut().is_empty()
    }
}

impl Inner {
    pub(super) fn inbox(&self) -> Arc<quorate_exec::notify::Inbox> {
        self.session.inbox().clone()
    }

    fn is_clean(&self) -> bool {
        !self.busy && !self.touched && self.session.is_at_rest() && !self.session.has_settings()
    }

    pub(super) fn status(&self) -> TransactionStatus {
        self.session.transaction_status()
    }

    /// See [`Session::has_kept_block`].
    pub(super) fn has_kept_block(&self) -> bool {
        self.session.has_kept_block()
    }

    /// See [`Line::decisive_failure`].
    pub(super) fn decisive_failure(&self) -> Option<Error> {
        self.failure.as_ref().and_then(|failure| failure.decisive())
    }

    /// The reason why the failed block cannot commit.
    pub(super) fn failure(&self) -> Error {
        let aborted = failed_transaction();
        match &self.failure {
            Some(failure) => failure
                .decisive()
                .unwrap_or_else(|| aborted.with_detail(format!("A statement failed before: {}.", failure.message))),
            None => aborted,
        }
    }

    /// Ends a call. Only the session knows whether its block can commit, since a rollback to a savepoint clears a
    /// failure.
    fn settle<T>(&mut self, outcome: Result<T>) -> Result<T> {
        self.busy = false;
        match &outcome {
            _ if self.status() == TransactionStatus::Open => self.failure = None,
            Err(error) if self.failure.is_none() => self.failure = Some(Failure::of(error)),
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
        self.settle(confirmed)
    }

    pub(super) fn is_touched(&self) -> bool {
        self.touched
    }

    /// The statement of a text, parsed now or earlier, without the help of values.
    pub(super) async fn prepare(&mut self, sql: &str) -> Result<Arc<Prepared>> {
        self.arguments.clear();
        let known = match self.statements.get(Source::text(sql), &[], &self.session) {
            Some(known) => known,
            None => self.prepare_anew(sql).await?,
        };
        Ok(known.prepared.clone())
    }

    #[crate::boxed]
    async fn prepare_anew(&mut self, sql: &str) -> Result<Arc<Known>> {
        self.busy = true;
        let known = self.analyse(sql).await;
        let known = Arc::new(self.settle(known)?);
        self.statements.put(known.clone());
        Ok(known)
    }

    /// The arguments help where the text alone leaves types open.
    async fn analyse(&mut self, sql: &str) -> Result<Known> {
        if let Some(prepared) = self.session.prepare_untyped(sql).await? {
            return Ok(Known { prepared, hints: Vec::new() });
        }
        let hints: Vec<_> = self.arguments.values.iter().map(type_hint).collect();
        let prepared = self.session.prepare(sql, &hints).await?;
        Ok(Known { prepared, hints })
    }

    /// Starts a statement with the line's arguments.
    pub(super) async fn start(&mut self, watch: &Watch, source: Source<'_>) -> Result<Execution> {
        let started = match self.start_now(source) {
            Either::Left(result) => result.into_inner(),
            Either::Right(mut rest) => watch.run(Pin::new(&mut rest)).await,
        };
        self.arguments.clear();
        let execution = self.settle(started)?;
        if execution.is_copy() {
            return Err(self.refuse_copy(execution).await);
        }
        if execution.columns().is_none() {
            self.note(execution.tag());
        }
        Ok(execution)
    }

    fn start_now<'s>(&'s mut self, source: Source<'s>) -> Started<'s> {
        let numbered = match self.number_arguments(source.sql) {
            Ok(numbered) => numbered,
            Err(error) => return Either::Left(ready(Err(error))),
        };
        let wanted = numbered.as_ref().map_or(source, |numbered| Source::text(&numbered.sql));
        match self.statements.get(wanted, &self.arguments.values, &self.session) {
            Some(known) => self.start_known(known),
            None => Either::Right(Box::pin(async move {
                let known = self.prepare_anew(numbered.as_ref().map_or(source.sql, |numbered| &numbered.sql)).await?;
                self.start_known(known).await
            })),
        }
    }

    /// Puts named arguments in the order of their numbers, and returns the text with those.
    fn number_arguments(&mut self, sql: &str) -> Result<Option<Arc<Numbered>>> {
        let Some(names) = self.arguments.names.take() else { return Ok(None) };
        let numbered = self.statements.numbered(sql);
        self.arguments.values = numbered.arrange(&names, std::mem::take(&mut self.arguments.values))?;
        Ok(Some(numbered))
    }

    fn start_known(&mut self, known: Arc<Known>) -> Started<'_> {
        let (prepared, values) = (&self.current.insert(known).prepared, &mut self.arguments.values);
        if let Err(error) =
            params::fit(values, &prepared.param_types, &prepared.parameters, || self.session.type_context())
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
                no_copy()
            }
            None => self.close(execution).await.err().unwrap_or_else(no_copy),
        }
    }

    /// The next rows; 0 takes as many as come at once.
    pub(super) async fn fetch(&mut self, execution: &mut Execution, max_rows: usize) -> Result<crate::session::Fetch> {
        self.busy = true;
        let fetched = self.session.fetch(execution, max_rows).await;
        self.settle(fetched)
    }

    /// Runs a statement with the line's arguments to its end, and leaves its result in `outcome`.
    pub(super) async fn run(&mut self, watch: &Watch, source: Source<'_>) -> Result<()> {
        // The caller's `FromRow` may have panicked over an earlier result.
        self.forget_outcome();
        let mut execution = self.start(watch, source).await?;
        if execution.is_over() {
            return self.take_outcome(&mut execution);
        }
        watch.run(Pin::new(&mut self.fetch_all(execution))).await
    }

    /// Runs a statement without parameters and rows, such as COMMIT.
    #[crate::boxed]
    pub(super) async fn command(&mut self, sql: &str) -> Result<()> {
        let prepared = self.prepare(sql).await?;
        self.busy = true;
        let executed = self.session.start_statement(&prepared, &[], ExecuteMode::Autocommit).await;
        self.settle(executed).map(drop)
    }

    /// Takes the result of an execution that is over.
    fn take_outcome(&mut self, execution: &mut Execution) -> Result<()> {
        self.describe_outcome(execution);
        if execution.columns().is_some() {
            self.outcome.rows = self.session.fetch_ready(execution, 0)?.rows;
        }
        Ok(())
    }

    #[crate::boxed]
    async fn fetch_all(&mut self, mut execution: Execution) -> Result<()> {
        self.outcome.columns = execution.columns().cloned();
        loop {
            let fetch = self.fetch(&mut execution, 0).await?;
            self.outcome.push(fetch.rows, fetch.done);
            if fetch.done {
                self.describe_outcome(&execution);
                return Ok(());
            }
        }
    }

    fn describe_outcome(&mut self, execution: &Execution) {
        self.outcome.columns = execution.columns().cloned();
        self.outcome.context = self.text_context(execution);
        self.outcome.affected = execution.tag().affected();
    }

    /// Drops the result of the last statement, and leaves the room of its rows to the next.
    pub(super) fn forget_outcome(&mut self) {
        self.session.recycle_rows(self.outcome.clear());
    }

    /// Runs a text with any number of statements, and discards their results.
    pub(super) async fn batch(&mut self, sql: &str) -> Result<()> {
        let mut sink = Discard::default();
        self.busy = true;
        let outcome = self.session.simple(sql, &mut sink).await;
        let outcome = self.settle(outcome);
        self.absorb(sink);
        match outcome? {
            Some(copy) => {
                self.session.copy_abort(copy).await;
                Err(no_copy())
            }
            None => Ok(()),
        }
    }

    /// Closes an execution.
    pub(super) async fn close(&mut self, execution: Execution) -> Result<()> {
        self.busy = true;
        let closed = self.session.close(execution).await;
        self.settle(closed)
    }

    /// Takes the pending notices.
    pub(super) fn notices(&mut self) -> Vec<Notice> {
        let mut notices = std::mem::take(&mut self.notices);
        notices.append(&mut self.session.notices());
        notices
    }

    /// Takes over the tags and notices that the statements of a text left in their sink.
    fn absorb(&mut self, mut sink: Discard) {
        for tag in &sink.tags {
            self.note(tag);
        }
        self.notices.append(&mut sink.notices);
        self.notices.drain(..self.notices.len().saturating_sub(KEEP_NOTICES));
    }

    pub(super) fn text_context(&self, execution: &Execution) -> TextContext {
        use Type::{Bool, Char, Int2, Int4, Int8, Name, Numeric, Text, Unknown, Varchar};
        let is_fixed = |ty: &Type| {
            matches!(ty, Int2 | Int4 | Int8 | Numeric(_) | Bool | Text | Varchar(_) | Char(_) | Name | Unknown)
        };
        let depends = execution.columns()?.iter().any(|column| !is_fixed(&column.ty));
        depends.then(|| Arc::new(self.session.type_context()))
    }

    fn note(&mut self, tag: &CommandTag) {
        self.touched |= matches!(
            tag.verb.as_ref(),
            "SET" | "RESET" | "PREPARE" | "DEALLOCATE" | "DEALLOCATE ALL" | "DISCARD ALL" | "LISTEN" | "DECLARE CURSOR"
        );
    }
}

fn no_copy() -> Error {
    let hint = "Use copy_in or copy_out.";
    Error::unsupported("this call has no place for the data of a COPY", hint)
}

/// Drops rows; keeps tags and notices.
#[derive(Default)]
struct Discard {
    tags: Vec<CommandTag>,
    notices: Vec<Notice>,
}

#[async_trait]
impl ResultSink for Discard {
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
        Err(no_copy())
    }

    async fn copy_data(&mut self, _rows: CopyRows) -> Result<()> {
        Err(no_copy())
    }

    async fn notice(&mut self, notice: &Notice) -> Result<()> {
        self.notices.push(notice.clone());
        Ok(())
    }
}
