//! A connection: a session with the statements that it has prepared.
//!
//! | file | job |
//! |---|---|
//! | `guard.rs` | a call's turn on the connection, and its clean-up if the call is dropped |
//! | `steps.rs` | prepares, starts and fetches statements in such a turn |
//! | `copy.rs` | COPY |
//! | `statement_cache.rs` | the prepared statements |
//!
//! Invariant: while the lock is free, the session is between statements, or has ended.
//! Invariant: the caller's conversions of parameters and rows run outside of the lock, so they may make calls of their own.

mod copy;
mod guard;
mod statement_cache;
mod steps;

pub(super) use guard::ConnectionGuard;

use super::fixtures::CopyLease;
use super::nested::NestedCallDetector;
use super::outcome::StatementOutcome;
use super::params::{Arguments, Params};
use super::pool::database_closed_error;
use super::row::TextContext;
use crate::error::{Error, ErrorKind, Result, SqlState};
use crate::session::{
    CancelHandle, ColumnDesc, CommandTag, CopyFormat, CopyRows, Execution, Gateway, LoginFacts, Notice, ResultSink,
    Session, StartupParams, TransactionStatus, failed_transaction_error,
};
use crate::sql::types::{Type, TypeContext};
use async_trait::async_trait;
use quorate_net::runtime::Runtime;
use statement_cache::StatementCache;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use tokio::sync::Mutex;
use tokio_util::sync::CancellationToken;

/// Notices of batches that a session keeps until they are asked for; older ones are dropped.
const MAX_BUFFERED_NOTICES: usize = 10_000;

/// A session that calls take turns on.
#[derive(quorate_derive::SendSync)]
pub(super) struct Connection {
    /// `None` once the session has ended. Held while a statement runs or a batch of rows is fetched.
    inner: Arc<Mutex<Option<Box<ConnectionState>>>>,
    /// The emptied buffers of an earlier call. Held for moments only.
    spare: parking_lot::Mutex<Option<Box<CallBuffers>>>,
    cancel: CancelHandle,
    runtime: Runtime,
    /// Cancelled when the connection's handle closes.
    pub(super) closed: CancellationToken,
    login: LoginFacts,
    /// The newest version of the catalog that is known to agree with `login`.
    login_version: AtomicU64,
    /// The version of the cluster's defaults for sessions, from before the login.
    defaults_version: u64,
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
    /// The notices that batches have taken from the session.
    notices: Vec<Notice>,
    /// Whether a statement has begun and not ended.
    busy: bool,
    /// Whether the session has state that outlives its transaction, which the next user of a pooled connection must not see.
    touched: bool,
    /// The reason why the transaction block cannot commit, or was rolled back; `None` while it can commit.
    failure: Option<Box<BlockFailure>>,
    closed: CancellationToken,
    /// Keeps the session's database, if that is a temporary copy.
    _copy: Option<Arc<CopyLease>>,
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
    /// Starts a session.
    pub(super) async fn open(
        gateway: Arc<Gateway>,
        params: StartupParams,
        closed: CancellationToken,
        copy: Option<Arc<CopyLease>>,
    ) -> Result<Connection> {
        let mut session = Session::new(gateway.clone(), params);
        let defaults_version = gateway.cluster.session_defaults_version();
        let (login, version) = session.log_in().await?;
        Ok(Connection {
            watch: NestedCallDetector::new(&gateway, session.process_id(), session.cancel_handle()),
            cancel: session.cancel_handle(),
            runtime: gateway.runtime.clone(),
            closed: closed.clone(),
            login,
            login_version: AtomicU64::new(version),
            defaults_version,
            spare: parking_lot::Mutex::default(),
            inner: Arc::new(Mutex::new(Some(Box::new(ConnectionState {
                session,
                statements: StatementCache::default(),
                notices: Vec::new(),
                busy: false,
                touched: false,
                failure: None,
                closed,
                _copy: copy,
            })))),
        })
    }

    /// Whether it is known that a new session would start as this one did.
    pub(super) fn is_up_to_date(&self, gateway: &Gateway) -> bool {
        let newest = gateway.catalog.latest_version().max(gateway.client.last_broadcast_catalog_id().0);
        self.login_version.load(Ordering::Relaxed) >= newest && !self.must_be_replaced(gateway)
    }

    /// Like `is_up_to_date`, but finds it out in the catalog.
    pub(super) async fn check_login(&self, gateway: &Gateway, params: &StartupParams) -> bool {
        let announced = gateway.client.last_broadcast_catalog_id().0;
        let view = match gateway.catalog.latest() {
            Some(view) if view.version() >= announced => Ok(view),
            _ => gateway.current_catalog().await,
        };
        let Ok(view) = view else { return false };
        self.login_version.store(view.version(), Ordering::Relaxed);
        !self.must_be_replaced(gateway) && LoginFacts::look_up(&view, params).as_ref() == Some(&self.login)
    }

    /// Whether the session was told to end, or has older defaults than the cluster.
    fn must_be_replaced(&self, gateway: &Gateway) -> bool {
        self.cancel.is_expelled() || self.defaults_version != gateway.cluster.session_defaults_version()
    }

    /// Whether the closing of the handle has reached the connection. It takes no lock unless the session must end.
    pub(super) fn is_closed(&self) -> bool {
        self.cancel.is_expelled() && self.closed.is_cancelled()
    }

    /// Cancels the running statement, and returns a future that ends the session after it.
    pub(super) fn end(&self) -> impl Future<Output = ()> + use<> {
        self.cancel.end_session();
        self.cancel.cancel_and_hold();
        let inner = self.inner.clone();
        async move {
            // The lock is kept, so that a second caller waits for the same end.
            let mut slot = inner.lock().await;
            if let Some(mut state) = slot.take() {
                state.session.end().await;
            }
        }
    }

    /// Buffers for a call with these parameters.
    pub(super) fn buffers(&self, params: impl Params) -> Box<CallBuffers> {
        let mut buffers = self.spare.lock().take().unwrap_or_default();
        buffers.arguments.fill(params);
        buffers
    }

    /// Empties the buffers of a call, and keeps them for the next.
    pub(super) fn recycle_buffers(&self, mut buffers: Box<CallBuffers>) {
        buffers.arguments.clear();
        buffers.outcome.clear();
        *self.spare.lock() = Some(buffers);
    }

    /// The failure after which the whole transaction should be run again, or its outcome be looked up.
    pub(super) async fn retryable_or_ambiguous_error(&self) -> Option<Error> {
        self.lock().await.ok()?.retryable_or_ambiguous_error()
    }

    /// A handle that cancels the running statement.
    pub(super) fn cancel_handle(&self) -> CancelHandle {
        self.cancel.clone()
    }
}

impl Drop for Connection {
    /// A transaction needs a runtime to release its locks, and the thread of a blocking caller has none.
    fn drop(&mut self) {
        if tokio::runtime::Handle::try_current().is_err() {
            let inner = std::mem::take(&mut self.inner);
            self.runtime.try_spawn(async move { drop(inner) });
        }
    }
}

impl ConnectionState {
    pub(super) fn inbox(&self) -> Arc<quorate_exec::notify::NotificationInbox> {
        self.session.inbox().clone()
    }

    /// Drops the notices of the last call, and returns whether the connection is clean enough to reuse.
    pub(super) fn recycle(&mut self) -> bool {
        self.notices = Vec::new();
        self.session.notices = Vec::new();
        if !self.touched && self.session.has_nothing_open() && !self.session.has_session_local_state() {
            return true;
        }
        if self.status() == TransactionStatus::Idle
            && let Some(state) = self.session.lasting_state()
        {
            tracing::warn!(
                "{state} is discarded, since calls on a database share no session; \
                 use Database::session, or Builder::setting for a setting of all sessions"
            );
        }
        false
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
        match outcome {
            Err(error) if self.closed.is_cancelled() => Err(interrupted_by_close_error(error)),
            outcome => outcome,
        }
    }

    /// See [`Session::reset_constraint_modes`].
    pub(super) fn reset_constraint_modes(&mut self) {
        self.session.reset_constraint_modes();
    }

    /// See [`Session::speculate`].
    pub(super) fn speculate(&mut self) {
        self.session.speculate();
    }

    pub(super) fn has_session_changes(&self) -> bool {
        self.touched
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

/// The error of a statement that failed while its database was closing. An unknown outcome stays one.
fn interrupted_by_close_error(error: Error) -> Error {
    if error.is_ambiguous() { error.with_kind(ErrorKind::Closed) } else { database_closed_error().with_source(error) }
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
