//! The attempts at a statement: each gets an S and a plan, runs, and commits if it stands alone. A conflict leads to the next one
//! as long as the client has seen nothing of the transaction. The steps that need no wait are in `steps.rs`.

use super::execution::{AttemptResult, ExecuteMode, Execution};
use super::prepared::{CachedPlan, Prepared};
use super::rivals::StatementConflicts;
use super::steps::{AttemptStep, StatementAttempt};
use crate::error::{Error, SqlState};
use crate::session::Session;
use crate::session::transaction::begin::{BeginPurpose, StartMode};
use crate::session::transaction::newer_catalog::{NewerCatalog, is_unknown_name};
use crate::session::transaction::retry_hint::with_retry_hint;
use crate::sql::types::Value;
use quorate_net::Backoff;
use quorate_net::runtime::boxed;
use quorate_txn::trace::counting_oracle_requests;
use quorate_txn::{LockScope, WriteMark};
use quorate_types::error::wants_restart;
use std::sync::Arc;
use std::time::Duration;

/// Maximum attempts at a statement before its 40001 is returned.
const MAX_ATTEMPTS: u32 = 100;
/// Longest wait between attempts.
const BACKOFF: Backoff = Backoff::new(Duration::from_millis(1), Duration::from_millis(100));

/// An attempt that failed.
struct Failed {
    error: Error,
    again: bool,
}

/// The state that the attempts at a statement share.
#[derive(Default)]
struct History {
    rivals: Option<Box<StatementConflicts>>,
    /// An attempt has moved the transaction to a newer catalog. Once is enough to see all that preceded the statement.
    has_newer_catalog: bool,
}

impl Session {
    /// Makes attempts until one succeeds or the statement must fail. `begun` is the first one, if plain calls have begun it.
    pub(in crate::session) async fn run_attempts(
        &mut self,
        prepared: &Arc<Prepared>,
        params: &[Value],
        mode: ExecuteMode,
        begun: Option<(StatementAttempt, AttemptStep)>,
    ) -> Result<Execution, Error> {
        let (mut attempt, mut step) = match begun {
            Some(begun) => begun,
            None => (self.before_attempts(prepared, params, mode).await?, AttemptStep::Begin),
        };
        let (mut count, mut history, is_call) = (0, History::default(), prepared.statement.kind.is_call());
        loop {
            count += 1;
            let attempted = if prepared.analyzed().is_some() {
                boxed(|| counting_oracle_requests(self.attempt(prepared, params, &mut attempt, step, &mut history)))
                    .await
            } else {
                self.attempt(prepared, params, &mut attempt, step, &mut history).await
            };
            attempt.running = None;
            // The first retry follows at once, so the S of its restart is still fresh.
            let is_restarted = matches!(&attempted, Err(Failed { error, again: true }) if wants_restart(error));
            attempt.start = match attempt.start {
                StartMode::Call => StartMode::Call,
                _ if count == 1 && is_restarted && !is_call => StartMode::Keep,
                _ => StartMode::Ask,
            };
            if matches!(attempted, Err(Failed { again: true, .. })) {
                self.state.keeper.undo_statement();
            }
            self.state.keeper.settle().await;
            match attempted {
                // A procedure has already committed part of its work.
                _ if is_call && self.state.call_goes_on(attempted.is_ok()) => {
                    (count, attempt.notices, history) = (0, self.notices.len(), History::default())
                }
                Ok(execution) => return Ok(execution),
                Err(Failed { again: true, error }) if count < MAX_ATTEMPTS => {
                    self.before_retry(count, &error, &mut history).await?
                }
                Err(Failed { error, again }) => {
                    if again {
                        self.statement_failed(None, &error).await;
                    }
                    return Err(with_retry_hint(error, attempt.has_read_committed).with_attempts(count));
                }
            }
            // The client gets only the notices of the last attempt.
            self.notices.truncate(attempt.notices);
            (attempt.now, attempt.is_first) = (self.gateway.runtime.now(), self.is_before_first_statement());
            (attempt.is_retry, step) = (true, AttemptStep::Begin);
        }
    }

    /// Refuses a statement that cannot run, or else returns its first attempt.
    #[crate::boxed]
    async fn before_attempts(
        &mut self,
        prepared: &Prepared,
        params: &[Value],
        mode: ExecuteMode,
    ) -> Result<StatementAttempt, Error> {
        self.refuse_in_failed(&prepared.statement.kind)?;
        if params.len() != prepared.param_types.len() {
            let message = format!(
                "bind message supplies {} parameters, but prepared statement requires {}",
                params.len(),
                prepared.param_types.len()
            );
            self.fail();
            return Err(Error::new(SqlState::PROTOCOL_VIOLATION, message));
        }
        self.end_left_statement().await?;
        let attempt = self.first_attempt(prepared, mode);
        if prepared.statement.kind.is_call() {
            self.state.reset_call(attempt.alone);
        }
        Ok(attempt)
    }

    /// Commits a standalone statement whose rows were abandoned before their end, so that later statements do not join
    /// it.
    pub(crate) async fn end_left_statement(&mut self) -> Result<(), Error> {
        if self.block.as_ref().is_some_and(|block| block.alone) {
            self.commit_block().await?;
        }
        Ok(())
    }

    /// Keeps rivals out of a retry, or else pauses before it. The first retry follows at once.
    #[crate::boxed]
    async fn before_retry(&mut self, attempt: u32, error: &Error, history: &mut History) -> Result<(), Error> {
        self.note_retry();
        let is_barred = match self.resist(&mut history.rivals, error).await {
            Ok(is_barred) => is_barred,
            Err(error) => {
                self.statement_failed(self.mark(), &error).await;
                return Err(error);
            }
        };
        let pause = BACKOFF.after(attempt).full_jitter(self.gateway.runtime.random_u64());
        if attempt > 1 && !is_barred {
            self.gateway.runtime.sleep(pause).await;
        }
        Ok(())
    }

    /// One attempt from `step` on: runs the statement, and commits it if it stands alone and is over.
    async fn attempt(
        &mut self,
        prepared: &Arc<Prepared>,
        params: &[Value],
        attempt: &mut StatementAttempt,
        mut step: AttemptStep,
        history: &mut History,
    ) -> Result<Execution, Failed> {
        loop {
            let has_declined = matches!(step, AttemptStep::Run(_));
            step = match step {
                AttemptStep::Begin => {
                    self.begin_waiting(prepared, attempt).await?;
                    self.plan_attempt(prepared, params, attempt)
                }
                AttemptStep::Enter(planned) | AttemptStep::Run(planned) => {
                    let attempted = self.guarded(&planned, params, has_declined).await;
                    if let Some(rivals) = &mut history.rivals {
                        self.note_contested(rivals, &planned);
                    }
                    attempted
                        .map_or_else(AttemptStep::Fail, |attempted| self.conclude(planned, attempted, attempt.alone))
                }
                AttemptStep::Commit(planned, attempted) => return self.commit_alone(&planned, attempted).await,
                AttemptStep::Fail(error) if !attempt.alone && !history.has_newer_catalog && is_unknown_name(&error) => {
                    return Err(self.failed_on_name(attempt.mark, error, attempt.is_first, history).await);
                }
                AttemptStep::Fail(error) => {
                    return Err(Box::pin(self.failed_attempt(attempt.mark, error, attempt.is_first)).await);
                }
                AttemptStep::Refuse(error) => return Err(Failed { error, again: false }),
                AttemptStep::Over(execution) => return Ok(execution),
            }
        }
    }

    /// Waits for the transaction and the S of an attempt.
    async fn begin_waiting(&mut self, prepared: &Prepared, attempt: &StatementAttempt) -> Result<(), Failed> {
        if let Err(error) = self.read_as_of(prepared.statement.as_of) {
            return Err(Box::pin(self.failed_attempt(None, error, false)).await);
        }
        let first = prepared.first_operation(attempt.alone);
        let Err(error) = self.ensure_transaction_of(first, attempt.start, BeginPurpose::Statement, attempt.now).await
        else {
            return Ok(());
        };
        // A wait for the catalog that was stopped leaves the transaction to its savepoints.
        let mark = self.mark().filter(|_| error.is(SqlState::QUERY_CANCELED));
        Err(Box::pin(self.failed_attempt(mark, error, attempt.is_first)).await)
    }

    /// Commits a statement that is a transaction of its own.
    async fn commit_alone(&mut self, planned: &CachedPlan, attempted: AttemptResult) -> Result<Execution, Failed> {
        let start = self.block.as_ref().and_then(|block| block.txn.as_ref()).map(|txn| txn.start_id());
        let Err(error) = self.commit_unsettled().await else {
            return Ok(self.execution(planned, attempted, ExecuteMode::Autocommit));
        };
        self.state.keeper.undo_statement();
        let again = error.is_retryable();
        if again {
            self.open_block(false, Default::default());
            if let Some(block) = &mut self.block {
                block.start = start;
            }
        }
        Err(Failed { error, again })
    }

    /// The error to show the client. It is replaced if it may stem from speculatively read rows that will never be
    /// committed, or from rows whose postponed locks are not free.
    pub(in crate::session) async fn as_told(&mut self, error: Error) -> Error {
        // A cancelled statement must return without further waits.
        let cancelled = error.is(SqlState::QUERY_CANCELED) || error.is(SqlState::ADMIN_SHUTDOWN);
        let mut other = if cancelled { None } else { self.confirm().await.err() };
        if let Some(txn) = self.block.as_mut().and_then(|block| block.txn.as_mut())
            && !(cancelled || other.is_some() || error.is_retryable())
        {
            other = txn.take_postponed().await.err().map(Error::from);
        }
        with_retry_hint(self.gateway.told(other.unwrap_or(error)), self.has_read_committed())
    }

    /// Decides whether an attempt that failed is made again, and brings the transaction into the state for it.
    async fn failed_attempt(&mut self, mark: Option<WriteMark>, error: Error, first: bool) -> Failed {
        let error = self.as_told(error).await;
        if wants_restart(&error)
            && let (Some(block), Some(mark)) = (&mut self.block, mark)
            && let Some(txn) = &mut block.txn
        {
            txn.rollback_to(mark);
            match txn.repeat_statement().await {
                Ok(()) => {
                    self.restore_found();
                    return Failed { error, again: true };
                }
                Err(again) => {
                    let error = Error::from(again);
                    self.statement_failed(None, &error).await;
                    return Failed { error, again: false };
                }
            }
        }
        // The session keeps its advisory locks, so the same deadlock would come again.
        let is_stuck = error.is(SqlState::DEADLOCK_DETECTED) && self.state.keeper.has_claims(LockScope::Session);
        if first
            && !is_stuck
            && error.is_retryable()
            && !error.is(SqlState::ADMIN_SHUTDOWN)
            && !error.is(SqlState::RANGE_UNAVAILABLE)
        {
            self.drop_attempt().await;
            self.restore_found();
            return Failed { error, again: true };
        }
        self.statement_failed(mark, &error).await;
        Failed { error, again: false }
    }

    /// Like `failed_attempt`, for a name that was looked up while the statement ran, and that a newer catalog may have.
    #[crate::boxed]
    async fn failed_on_name(
        &mut self,
        mark: Option<WriteMark>,
        error: Error,
        first: bool,
        history: &mut History,
    ) -> Failed {
        let error = match self.seek_newer_catalog().await {
            Ok(NewerCatalog::Taken) => {
                history.has_newer_catalog = true;
                quorate_txn::Error::RestartStatement.into()
            }
            Ok(_) => error,
            Err(other) => other,
        };
        self.failed_attempt(mark, error, first).await
    }

    /// Restores the settings that this attempt began with, for the next one.
    fn restore_found(&mut self) {
        if let Some(found) = self.block.as_mut().and_then(|block| block.found.take()) {
            self.settings = found;
            self.settings_changed();
        }
    }
}
