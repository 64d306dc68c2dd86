//! The attempts at a statement: each gets an S and a plan, runs, and commits if it stands alone. A conflict leads to the next one
//! as long as the client has seen nothing of the transaction.

use super::execution::{Attempted, ExecuteMode, Execution};
use super::prepared::Prepared;
use super::rivals::Rivals;
use crate::error::{Error, SqlState};
use crate::session::Session;
use crate::session::transaction::begin::{Purpose, Start};
use crate::session::transaction::newer_catalog::{NewerCatalog, is_unknown_name};
use crate::session::transaction::retry_hint::with_retry_hint;
use crate::sql::types::Value;
use quorate_net::Backoff;
use quorate_net::runtime::{Instant, boxed};
use quorate_planner::plan::PlanBody;
use quorate_txn::trace::counting_oracle_requests;
use quorate_txn::{First, Mark, Scope};
use quorate_types::error::wants_restart;
use std::sync::Arc;
use std::time::Duration;

/// Maximum attempts at a statement before its 40001 is returned.
const ATTEMPTS: u32 = 100;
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
    rivals: Option<Box<Rivals>>,
    /// An attempt has moved the transaction to a newer catalog. Once is enough to see all that preceded the statement.
    has_newer_catalog: bool,
}

impl Session {
    pub(in crate::session) async fn run_attempts(
        &mut self,
        prepared: &Arc<Prepared>,
        params: Vec<Value>,
        mode: ExecuteMode,
    ) -> Result<Execution, Error> {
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
        let alone = mode == ExecuteMode::Autocommit && self.block.is_none();
        let (mut attempt, mut notices, is_call) = (0, self.notices.len(), prepared.statement.kind.is_call());
        if is_call {
            self.state.reset_call(alone);
        }
        let (mut began, mut start) = (self.began(), self.first_start(prepared, alone));
        let (mut history, has_read_committed) = (History::default(), self.has_read_committed());
        loop {
            attempt += 1;
            let now = began.take().unwrap_or_else(|| self.gateway.runtime.now());
            // The client gets only the notices of the last attempt.
            self.notices.truncate(notices);
            let attempted = if prepared.analyzed().is_some() {
                boxed(|| counting_oracle_requests(self.attempt(prepared, &params, alone, start, now, &mut history)))
                    .await
            } else {
                self.attempt(prepared, &params, alone, start, now, &mut history).await
            };
            // The first retry follows at once, so the S of its restart is still fresh.
            let is_restarted = matches!(&attempted, Err(Failed { error, again: true }) if wants_restart(error));
            start = match start {
                Start::Call => start,
                _ if attempt == 1 && is_restarted && !is_call => Start::Keep,
                _ => Start::Ask,
            };
            if matches!(attempted, Err(Failed { again: true, .. })) {
                self.state.keeper.undo_statement();
            }
            self.state.keeper.settle().await;
            match attempted {
                // A procedure has already committed part of its work.
                _ if is_call && self.state.call_goes_on(attempted.is_ok()) => {
                    (attempt, notices, history) = (0, self.notices.len(), History::default())
                }
                Ok(execution) => return Ok(execution),
                Err(Failed { again: true, error }) if attempt < ATTEMPTS => {
                    self.before_retry(attempt, &error, &mut history).await?
                }
                Err(Failed { error, again }) => {
                    if again {
                        self.statement_failed(None, &error).await;
                    }
                    return Err(with_retry_hint(error, has_read_committed).with_attempts(attempt));
                }
            }
        }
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

    /// One attempt: runs the statement, and commits it if it stands alone and is over.
    async fn attempt(
        &mut self,
        prepared: &Arc<Prepared>,
        params: &[Value],
        alone: bool,
        start: Start,
        now: Instant,
        history: &mut History,
    ) -> Result<Execution, Failed> {
        if let Err(error) = self.read_as_of(prepared.statement.as_of) {
            return Err(Box::pin(self.failed_attempt(None, error, false)).await);
        }
        // Only a transaction's first statement can be retried here: earlier ones cannot be run again.
        let begins = self.block.as_ref().is_none_or(|block| block.statements == 0);
        let first = match (prepared.kind_to_run().is_dml(), alone) {
            (false, _) => First::Read,
            (true, false) => First::Write,
            (true, true) => First::OnlyWrite,
        };
        if let Err(error) = self.ensure_transaction_of(first, start, Purpose::Statement, now).await {
            // A wait for the catalog that was stopped leaves the transaction to its savepoints.
            let mark = self.mark().filter(|_| error.is(SqlState::QUERY_CANCELED));
            return Err(Box::pin(self.failed_attempt(mark, error, begins)).await);
        }
        if let Some(block) = &mut self.block {
            block.alone = alone;
            block.found = None;
        }
        self.begin_job(Arc::clone(&prepared.sql), now);
        let _running = self.job.run();
        let mark = self.mark();
        let result = match self.plan_for(prepared, params) {
            Ok(planned) => match self.permit(&planned) {
                Ok(()) => {
                    if planned.closed.is_none()
                        && let Some(txn) = self.block.as_mut().and_then(|block| block.txn.as_mut())
                    {
                        txn.uses(&planned.relied);
                    }
                    let attempted = self.guarded(&planned, params).await;
                    if let Some(rivals) = &mut history.rivals {
                        self.note_contested(rivals, &planned);
                    }
                    attempted.map(|attempted| (planned, attempted))
                }
                Err(error) => Err(error),
            },
            Err(error) if prepared.has_outdated_literals(&error) => return Err(Failed { error, again: false }),
            Err(error) => Err(error),
        };
        let (planned, attempted) = match result {
            Ok(done) => done,
            Err(error) if !alone && !history.has_newer_catalog && is_unknown_name(&error) => {
                return Err(self.failed_on_name(mark, error, begins, history).await);
            }
            Err(error) => return Err(Box::pin(self.failed_attempt(mark, error, begins)).await),
        };
        if let Some(block) = &mut self.block {
            block.statements += 1;
            block.has_queried |= !matches!(planned.program.plan.body, PlanBody::LockTables { .. });
        }
        let streaming = matches!(attempted, Attempted::Streaming(..) | Attempted::CopyIn(_));
        if alone && !streaming {
            let start = self.block.as_ref().and_then(|block| block.txn.as_ref()).map(|txn| txn.start_id());
            if let Err(error) = self.commit_unsettled().await {
                self.state.keeper.undo_statement();
                let again = error.is_retryable();
                if again {
                    self.open_block(false, Default::default());
                    if let Some(block) = &mut self.block {
                        block.start = start;
                    }
                }
                return Err(Failed { error, again });
            }
        }
        let mode = if alone { ExecuteMode::Autocommit } else { ExecuteMode::Pipelined };
        Ok(self.execution(&planned, attempted, mode))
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
    async fn failed_attempt(&mut self, mark: Option<Mark>, error: Error, first: bool) -> Failed {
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
        let is_stuck = error.is(SqlState::DEADLOCK_DETECTED) && self.state.keeper.has_claims(Scope::Session);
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
    async fn failed_on_name(&mut self, mark: Option<Mark>, error: Error, first: bool, history: &mut History) -> Failed {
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
