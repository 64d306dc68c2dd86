//! The steps of an attempt at a statement, as plain calls.
//!
//! ```text
//!   admit ─► begin ─► plan, permit ─► pass gates ─► run ─► commit (if alone) ─► over
//!     │        │                          │          │       │
//!     └────────┴──────────────────────────┴──────────┴───────┴─► a boxed future goes on from there (`attempt.rs`)
//! ```
//! Each call takes the statement as far as it can without waiting, and returns the [`AttemptStep`] that must wait. The future awaits that
//! one, and calls the next plain step again. So a statement by key on the node that leads its range makes no future at all, and no
//! step has a second implementation.
//!
//! Invariant: only the future handles a failure, and only it makes further attempts.

use super::execution::{AttemptResult, ExecuteMode, Execution, StartedStatement};
use super::prepared::{CachedPlan, Prepared};
use crate::error::Error;
use crate::session::Session;
use crate::session::transaction::admit::AdmissionPass;
use crate::session::transaction::begin::StartMode;
use crate::sql::types::Value;
use futures::future::{Either, ready};
use quorate_net::runtime::{Instant, box_in_place};
use quorate_planner::plan::PlanBody;
use quorate_txn::jobs::JobListingGuard;
use quorate_txn::{FirstOperation, WriteMark};
use std::ops::ControlFlow;
use std::sync::Arc;

/// The state of one attempt.
pub(in crate::session) struct StatementAttempt {
    /// The statement is a transaction of its own.
    pub(super) alone: bool,
    pub(super) start: StartMode,
    pub(super) now: Instant,
    /// Only a transaction's first statement can be retried with it: earlier ones cannot be run again.
    pub(super) is_first: bool,
    pub(super) is_retry: bool,
    /// The number of notices that precede the statement.
    pub(super) notices: usize,
    /// See [`Session::is_already_read_committed`].
    pub(super) has_read_committed: bool,
    /// The position of the transaction before the statement, once that has its S.
    pub(super) mark: Option<WriteMark>,
    /// Keeps the statement in SHOW JOBS.
    pub(super) running: Option<JobListingGuard>,
}

/// The next step of an attempt.
pub(in crate::session) enum AttemptStep {
    /// Get a transaction and its S.
    Begin,
    /// Wait until the plan may run, and run it.
    Enter(Arc<CachedPlan>),
    /// Run the operators of a plan for one key, which has passed its gates and has declined as a plain call.
    Run(Arc<CachedPlan>),
    Commit(Arc<CachedPlan>, AttemptResult),
    /// Undo the attempt, and decide whether to make another.
    Fail(Error),
    /// Return an error that leaves the transaction as it is.
    Refuse(Error),
    Over(Execution),
}

/// A statement whose next step must wait. It borrows nothing.
pub(crate) struct PausedStatement {
    pass: AdmissionPass,
    /// The first attempt, if plain calls have begun it.
    begun: Option<(StatementAttempt, AttemptStep)>,
}

impl Prepared {
    /// The first operation of a transaction that begins with it.
    pub(super) fn first_operation(&self, alone: bool) -> FirstOperation {
        match (self.effective_kind().is_dml(), alone) {
            (false, _) => FirstOperation::Read,
            (true, false) => FirstOperation::Write,
            (true, true) => FirstOperation::OnlyWrite,
        }
    }
}

impl Session {
    /// Runs a statement that has a plan.
    pub(super) fn execute_planned<'s>(
        &'s mut self,
        prepared: &'s Arc<Prepared>,
        params: &'s [Value],
        mode: ExecuteMode,
    ) -> StartedStatement<'s> {
        match self.run_plain_steps(prepared, params, mode) {
            ControlFlow::Break(result) => Either::Left(ready(result)),
            ControlFlow::Continue(paused) => {
                Either::Right(box_in_place(move || self.run_waiting_steps(prepared, params, mode, paused)))
            }
        }
    }

    /// Like [`Session::start_statement`] in autocommit mode, for a caller whose future must own the session. That
    /// future calls [`Session::resume_statement`], unless the statement is over.
    pub(crate) fn start_without_future(
        &mut self,
        prepared: &Arc<Prepared>,
        params: &[Value],
    ) -> ControlFlow<Result<Execution, Error>, Option<PausedStatement>> {
        self.begin_statement();
        let mode = ExecuteMode::Autocommit;
        let is_refused = self.standalone_mode(&prepared.statement.kind, mode).is_err();
        if is_refused || self.needs_param_import(prepared) || !prepared.needs_plan() {
            return ControlFlow::Continue(None);
        }
        self.run_plain_steps(prepared, params, mode).map_continue(Some)
    }

    /// Runs the rest of a statement that [`Session::start_without_future`] has begun.
    pub(crate) async fn resume_statement(
        &mut self,
        prepared: &Arc<Prepared>,
        params: &[Value],
        paused: Option<PausedStatement>,
    ) -> Result<Execution, Error> {
        match paused {
            Some(paused) => self.run_waiting_steps(prepared, params, ExecuteMode::Autocommit, paused).await,
            None => self.execute_within_deadline(prepared, params, ExecuteMode::Autocommit).await,
        }
    }

    /// Takes a statement that has a plan as far as it goes without waiting.
    fn run_plain_steps(
        &mut self,
        prepared: &Arc<Prepared>,
        params: &[Value],
        mode: ExecuteMode,
    ) -> ControlFlow<Result<Execution, Error>, PausedStatement> {
        self.begin_measurement(prepared);
        let pass = self.take_admission_pass();
        let mut begun = None;
        if pass.is_admitted && self.needs_no_setup(prepared, params) {
            let mut attempt = self.first_attempt(prepared, mode);
            match self.begin_attempt(prepared, params, &mut attempt) {
                AttemptStep::Over(execution) if self.state.keeper.has_no_unneeded_locks() => {
                    drop(attempt);
                    self.return_admission_pass(pass);
                    let result = Ok(execution);
                    self.record_statement_result(&result);
                    return ControlFlow::Break(result);
                }
                step => begun = Some((attempt, step)),
            }
        }
        ControlFlow::Continue(PausedStatement { pass, begun })
    }

    async fn run_waiting_steps(
        &mut self,
        prepared: &Arc<Prepared>,
        params: &[Value],
        mode: ExecuteMode,
        paused: PausedStatement,
    ) -> Result<Execution, Error> {
        let result = self.run_admitted(prepared, params, mode, paused.pass, paused.begun).await;
        if let Err(error) = &result {
            self.audit_statement_error(prepared, error);
        }
        self.record_statement_result(&result);
        result
    }

    /// Whether nothing has to be refused, ended or set up before the first attempt.
    fn needs_no_setup(&self, prepared: &Prepared, params: &[Value]) -> bool {
        self.block.as_ref().is_none_or(|block| !block.failed && !block.alone)
            && params.len() == prepared.param_types.len()
            && prepared.statement.as_of.is_none()
            && prepared.explain_analyze_target().is_none()
            && !prepared.statement.kind.is_call()
    }

    pub(super) fn first_attempt(&self, prepared: &Prepared, mode: ExecuteMode) -> StatementAttempt {
        let alone = mode == ExecuteMode::Autocommit && self.block.is_none();
        StatementAttempt {
            alone,
            start: self.first_attempt_start_mode(prepared, alone),
            now: self.statement_start_time().unwrap_or_else(|| self.gateway.runtime.now()),
            is_first: self.is_before_first_statement(),
            is_retry: false,
            notices: self.notices.len(),
            has_read_committed: self.is_already_read_committed(),
            mark: None,
            running: None,
        }
    }

    pub(super) fn is_before_first_statement(&self) -> bool {
        self.block.as_ref().is_none_or(|block| block.statements == 0)
    }

    fn begin_attempt(
        &mut self,
        prepared: &Arc<Prepared>,
        params: &[Value],
        attempt: &mut StatementAttempt,
    ) -> AttemptStep {
        if !self.ensure_transaction_now(prepared.first_operation(attempt.alone), attempt.start, attempt.now) {
            return AttemptStep::Begin;
        }
        self.plan_attempt(prepared, params, attempt)
    }

    /// Goes on once the statement has its S.
    pub(super) fn plan_attempt(
        &mut self,
        prepared: &Arc<Prepared>,
        params: &[Value],
        attempt: &mut StatementAttempt,
    ) -> AttemptStep {
        quorate_storage::invariant!(quorate_net::inline::may_compute(), "a statement runs on the Raft thread");
        if let Some(block) = &mut self.block {
            block.alone = attempt.alone;
            block.found = None;
        }
        self.begin_job(Arc::clone(&prepared.sql), attempt.now);
        (attempt.running, attempt.mark) = (Some(self.job.run()), self.write_mark());
        let planned = match self.authorized_plan_for(prepared, params) {
            Ok(planned) => planned,
            Err(error) if prepared.has_outdated_literals(&error) => return AttemptStep::Refuse(error),
            Err(error) => return AttemptStep::Fail(error),
        };
        if planned.closed.is_none()
            && let Some(txn) = self.block.as_mut().and_then(|block| block.txn.as_mut())
        {
            txn.add_catalog_dependencies(&planned.relied);
            if attempt.alone && planned.is_routine_call() {
                txn.allow_postponing_prefetched();
            }
        }
        // A retry must tell its history which tables it has used.
        if attempt.is_retry || !self.may_run_now(&planned) {
            return AttemptStep::Enter(planned);
        }
        match self.check_plan_may_run_now(&planned) {
            Ok(true) => {}
            Ok(false) => return AttemptStep::Enter(planned),
            Err(error) => return AttemptStep::Fail(error),
        }
        match self.run_now(&planned, params) {
            Ok(Some(attempted)) => self.finish_attempt(planned, attempted, attempt.alone),
            Ok(None) => AttemptStep::Run(planned),
            Err(error) => AttemptStep::Fail(error),
        }
    }

    /// Goes on once the plan has run, to its end or to its first rows.
    pub(super) fn finish_attempt(
        &mut self,
        planned: Arc<CachedPlan>,
        attempted: AttemptResult,
        alone: bool,
    ) -> AttemptStep {
        if let Some(block) = &mut self.block {
            block.statements += 1;
            block.has_queried |= !matches!(planned.program.plan.body, PlanBody::LockTables { .. });
        }
        let is_streaming = matches!(attempted, AttemptResult::Streaming(..) | AttemptResult::CopyIn(_));
        if alone && !is_streaming && !self.commit_now() {
            return AttemptStep::Commit(planned, attempted);
        }
        let mode = if alone { ExecuteMode::Autocommit } else { ExecuteMode::Pipelined };
        AttemptStep::Over(self.make_execution(&planned, attempted, mode))
    }
}
