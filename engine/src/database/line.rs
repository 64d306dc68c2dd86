//! A line: a session with the statements that it has prepared.
//!
//! ```text
//!  lock ─► busy = true ─► statement ─► busy = false ─► unlock        a future dropped in between leaves busy = true
//! ```
//! Invariant: while `busy` is set and the lock is free, a call was cancelled halfway, and the line runs nothing more.

mod copy;

use super::named::Numbered;
use super::nested::Watch;
use super::params::{self, Arguments};
use super::row::TextContext;
use crate::error::{Error, ErrorKind, Result, SqlState};
use crate::session::{
    CancelHandle, ColumnDesc, CommandTag, CopyFormat, CopyRows, ExecuteMode, Execution, Gateway, Notice, Prepared,
    ResultSink, Session, TransactionStatus, failed_transaction,
};
use crate::sql::types::{Type, TypeContext, Value};
use ahash::RandomState;
use async_trait::async_trait;
use lru::LruCache;
use std::num::NonZeroUsize;
use std::sync::Arc;
use tokio::sync::{Mutex, MutexGuard};

/// Maximum number of statements that a line keeps prepared.
const KEEP_STATEMENTS: NonZeroUsize = NonZeroUsize::MIN.saturating_add(255);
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
    statements: LruCache<Arc<str>, Known, RandomState>,
    /// Texts with named parameters.
    numbered: LruCache<String, Arc<Numbered>, RandomState>,
    /// The notices that batches have taken from the session.
    notices: Vec<Notice>,
    busy: bool,
    /// Whether the session has state that outlives its transaction, which the next user of a pooled line must not see.
    touched: bool,
    /// The reason why the transaction block cannot commit, or was rolled back; `None` while it can commit.
    failure: Option<Box<Failure>>,
}

/// A statement that the line has prepared.
struct Known {
    prepared: Arc<Prepared>,
    /// The types of the values that it was prepared for, if its text leaves them open.
    hints: Vec<Option<Type>>,
}

impl Known {
    fn suits(&self, values: &[Value]) -> bool {
        self.hints.iter().zip(values).all(|(hint, value)| value.is_null() || *hint == type_hint(value))
    }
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

/// Everything that a statement returned.
pub(super) struct Outcome {
    pub(super) columns: Option<Arc<[ColumnDesc]>>,
    pub(super) rows: Vec<Vec<Value>>,
    pub(super) tag: CommandTag,
    pub(super) context: TextContext,
}

impl Line {
    pub(super) fn new(session: Session, gateway: Arc<Gateway>) -> Line {
        let statements = LruCache::with_hasher(KEEP_STATEMENTS, RandomState::with_seeds(1, 2, 3, 4));
        let numbered = LruCache::with_hasher(KEEP_STATEMENTS, RandomState::with_seeds(1, 2, 3, 4));
        Line {
            watch: Watch::new(gateway, session.process_id(), session.cancel_handle()),
            cancel: session.cancel_handle(),
            inner: Mutex::new(Inner {
                session,
                statements,
                numbered,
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

    /// Drops the notices of the last call, and returns whether the line is clean enough to reuse. It is not while a
    /// call uses it.
    pub(super) fn recycle(&self) -> bool {
        let Ok(mut inner) = self.inner.try_lock() else { return false };
        inner.notices();
        inner.is_clean() && self.abandoned.lock().is_empty()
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

    /// The statement of a text, parsed now or earlier. `values` help where the text alone leaves types open.
    pub(super) async fn prepare(&mut self, sql: &str, values: &[Value]) -> Result<Arc<Prepared>> {
        if let Some(known) = self.statements.get(sql)
            && known.suits(values)
            && self.session.is_current(&known.prepared)
        {
            return Ok(known.prepared.clone());
        }
        self.busy = true;
        let known = self.prepare_now(sql, values).await;
        let known = self.settle(known)?;
        let prepared = known.prepared.clone();
        self.statements.put(prepared.sql.clone(), known);
        Ok(prepared)
    }

    #[crate::boxed]
    async fn prepare_now(&mut self, sql: &str, values: &[Value]) -> Result<Known> {
        if let Some(prepared) = self.session.prepare_untyped(sql).await? {
            return Ok(Known { prepared, hints: Vec::new() });
        }
        let hints: Vec<_> = values.iter().map(type_hint).collect();
        let prepared = self.session.prepare(sql, &hints).await?;
        Ok(Known { prepared, hints })
    }

    fn numbered(&mut self, sql: &str) -> Arc<Numbered> {
        self.numbered.get_or_insert_ref(sql, || Arc::new(Numbered::of(sql))).clone()
    }

    /// Starts a statement.
    pub(super) async fn start(&mut self, sql: &str, Arguments { names, values }: Arguments) -> Result<Execution> {
        let numbered;
        let (sql, mut values) = match names {
            Some(names) => {
                numbered = self.numbered(sql);
                (numbered.sql.as_str(), numbered.arrange(&names, values)?)
            }
            None => (sql, values),
        };
        let prepared = self.prepare(sql, &values).await?;
        params::fit(&mut values, &prepared.param_types, &prepared.parameters, || self.session.type_context())?;
        self.busy = true;
        let started = self.session.execute(&prepared, values, ExecuteMode::Autocommit).await;
        let mut execution = self.settle(started)?;
        if let Some(copy) = execution.take_copy_in() {
            self.session.copy_abort(copy).await;
            return Err(no_copy());
        }
        if execution.copy_out().is_some() {
            self.close(execution).await?;
            return Err(no_copy());
        }
        if execution.columns().is_none() {
            self.note(execution.tag());
        }
        Ok(execution)
    }

    /// The next rows; 0 takes as many as come at once.
    pub(super) async fn fetch(&mut self, execution: &mut Execution, max_rows: usize) -> Result<crate::session::Fetch> {
        self.busy = true;
        let fetched = self.session.fetch(execution, max_rows).await;
        self.settle(fetched)
    }

    /// Runs a statement to its end.
    pub(super) async fn run(&mut self, sql: &str, arguments: Arguments) -> Result<Outcome> {
        let mut execution = self.start(sql, arguments).await?;
        let mut rows = Vec::new();
        if execution.columns().is_some() {
            loop {
                let fetch = self.fetch(&mut execution, 0).await?;
                if rows.is_empty() {
                    rows = fetch.rows
                } else {
                    rows.extend(fetch.rows)
                }
                if fetch.done {
                    break;
                }
            }
        }
        let context = self.text_context(&execution);
        Ok(Outcome { context, columns: execution.columns().cloned(), rows, tag: execution.tag().clone() })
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
        let is_fixed = |ty: &Type| ty.is_integer() || ty.is_string() || matches!(ty, Type::Numeric(_) | Type::Bool);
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

fn type_hint(value: &Value) -> Option<Type> {
    (!value.is_null()).then(|| value.natural_type())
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
