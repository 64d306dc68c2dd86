//! The steps of an attempt at a statement, as plain calls.
//!
//! ```text
//!   admit ─► begin ─► plan, permit ─► pass gates ─► run ─► commit (if alone) ─► over
//!     │        │                          │          │       │
//!     └────────┴──────────────────────────┴──────────┴───────┴─► a boxed future goes on from there (`attempt.rs`)
//! ```
//! Each call takes the statement as far as it can without waiting, and returns the [`Step`] that must wait. The future awaits that
//! one, and calls the next plain step again. So a statement by key on the node that leads its range makes no future at all, and no
//! step has a second implementation.
//!
//! Invariant: only the future handles a failure, and only it makes further attempts.

use super::execution::{Attempted, ExecuteMode, Execution, Started};
use super::prepared::{Planned, Prepared};
use crate::error::Error;
use crate::session::Session;
use crate::session::transaction::begin::Start;
use crate::sql::types::Value;
use futures::future::{Either, ready};
use quorate_net::runtime::{Instant, boxed};
use quorate_planner::plan::PlanBody;
use quorate_txn::jobs::Running;
use quorate_txn::{First, Mark};
use std::sync::Arc;

/// The state of one attempt.
pub(in crate::session) struct Attempt {
    /// The statement is a transaction of its own.
    pub(super) alone: bool,
    pub(super) start: Start,
    pub(super) now: Instant,
    /// Only a transaction's first statement can be retried with it: earlier ones cannot be run again.
    pub(super) is_first: bool,
    pub(super) is_retry: bool,
    /// The number of notices that precede the statement.
    pub(super) notices: usize,
    /// See [`Session::has_read_committed`].
    pub(super) has_read_committed: bool,
    /// The position of the transaction before the statement, once that has its S.
    pub(super) mark: Option<Mark>,
    /// Keeps the statement in SHOW JOBS.
    pub(super) running: Option<Running>,
}

/// The next step of an attempt.
pub(in crate::session) enum Step {
    /// Get a transaction and its S.
    Begin,
    /// Wait until the plan may run, and run it.
    Enter(Arc<Planned>),
    /// Run the operators of a plan for one key, which has passed its gates and has declined as a plain call.
    Run(Arc<Planned>),
    Commit(Arc<Planned>, Attempted),
    /// Undo the attempt, and decide whether to make another.
    Fail(Error),
    /// Return an error that leaves the transaction as it is.
    Refuse(Error),
    Over(Execution),
}

impl Prepared {
    /// The first operation of a transaction that begins with it.
    pub(super) fn first_operation(&self, alone: bool) -> First {
        match (self.kind_to_run().is_dml(), alone) {
            (false, _) => First::Read,
            (true, false) => First::Write,
            (true, true) => First::OnlyWrite,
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
    ) -> Started<'s> {
        self.begin_measure(prepared);
        let pass = self.take_pass();
        let mut begun = None;
        if pass.is_admitted && self.is_ordinary(prepared, params) {
            let mut attempt = self.first_attempt(prepared, mode);
            match self.begin_attempt(prepared, params, &mut attempt) {
                Step::Over(execution) if self.state.keeper.is_settled() => {
                    drop(attempt);
                    self.return_pass(pass);
                    let result = Ok(execution);
                    self.measured(&result);
                    return Either::Left(ready(result));
                }
                step => begun = Some((attempt, step)),
            }
        }
        Either::Right(boxed(move || async move {
            let result = self.run_admitted(prepared, params, mode, pass, begun).await;
            self.measured(&result);
            result
        }))
    }

    /// Whether nothing has to be refused, ended or set up before the first attempt.
    fn is_ordinary(&self, prepared: &Prepared, params: &[Value]) -> bool {
        self.block.as_ref().is_none_or(|block| !block.failed && !block.alone)
            && params.len() == prepared.param_types.len()
            && prepared.statement.as_of.is_none()
            && prepared.analyzed().is_none()
            && !prepared.statement.kind.is_call()
    }

    pub(super) fn first_attempt(&self, prepared: &Prepared, mode: ExecuteMode) -> Attempt {
        let alone = mode == ExecuteMode::Autocommit && self.block.is_none();
        Attempt {
            alone,
            start: self.first_start(prepared, alone),
            now: self.began().unwrap_or_else(|| self.gateway.runtime.now()),
            is_first: self.is_before_first_statement(),
            is_retry: false,
            notices: self.notices.len(),
            has_read_committed: self.has_read_committed(),
            mark: None,
            running: None,
        }
    }

    pub(super) fn is_before_first_statement(&self) -> bool {
        self.block.as_ref().is_none_or(|block| block.statements == 0)
    }

    fn begin_attempt(&mut self, prepared: &Arc<Prepared>, params: &[Value], attempt: &mut Attempt) -> Step {
        if !self.ensure_transaction_now(prepared.first_operation(attempt.alone), attempt.start, attempt.now) {
            return Step::Begin;
        }
        self.plan_attempt(prepared, params, attempt)
    }

    /// Goes on once the statement has its S.
    pub(super) fn plan_attempt(&mut self, prepared: &Arc<Prepared>, params: &[Value], attempt: &mut Attempt) -> Step {
        if let Some(block) = &mut self.block {
            block.alone = attempt.alone;
            block.found = None;
        }
        self.begin_job(Arc::clone(&prepared.sql), attempt.now);
        (attempt.running, attempt.mark) = (Some(self.job.run()), self.mark());
        let planned = match self.permitted_plan(prepared, params) {
            Ok(planned) => planned,
            Err(error) if prepared.has_outdated_literals(&error) => return Step::Refuse(error),
            Err(error) => return Step::Fail(error),
        };
        if planned.closed.is_none()
            && let Some(txn) = self.block.as_mut().and_then(|block| block.txn.as_mut())
        {
            txn.uses(&planned.relied);
        }
        // A retry must tell its history which tables it has used.
        if attempt.is_retry || !self.may_run_now(&planned) {
            return Step::Enter(planned);
        }
        match self.enter_plan_now(&planned) {
            Ok(true) => {}
            Ok(false) => return Step::Enter(planned),
            Err(error) => return Step::Fail(error),
        }
        match self.run_now(&planned, params) {
            Ok(Some(attempted)) => self.conclude(planned, attempted, attempt.alone),
            Ok(None) => Step::Run(planned),
            Err(error) => Step::Fail(error),
        }
    }

    /// Goes on once the plan has run, to its end or to its first rows.
    pub(super) fn conclude(&mut self, planned: Arc<Planned>, attempted: Attempted, alone: bool) -> Step {
        if let Some(block) = &mut self.block {
            block.statements += 1;
            block.has_queried |= !matches!(planned.program.plan.body, PlanBody::LockTables { .. });
        }
        let is_streaming = matches!(attempted, Attempted::Streaming(..) | Attempted::CopyIn(_));
        if alone && !is_streaming && !self.commit_now() {
            return Step::Commit(planned, attempted);
        }
        let mode = if alone { ExecuteMode::Autocommit } else { ExecuteMode::Pipelined };
        Step::Over(self.execution(&planned, attempted, mode))
    }
}
