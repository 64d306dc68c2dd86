//! Decides which statements wait for [admission](quorate_txn::admission).
//!
//! A transaction waits at its first statement that uses a table or calls a routine, and keeps its ticket to its end. These never wait:
//!
//! ```text
//!   statements without a plan      COMMIT, COMMIT PREPARED, SET, FETCH, CANCEL JOB: they do not come here
//!   queries of no user table       health checks, system views, pg_cancel_backend, pg_advisory_unlock
//!   sessions with advisory locks   others may be waiting for them
//! ```
//! Invariant: a session that waits for admission holds no lock.

use crate::error::{Error, SqlState};
use crate::session::cancel::run_with_cancel_and_timeout;
use crate::session::statement::steps::{AttemptStep, StatementAttempt};
use crate::session::{ExecuteMode, Execution, Prepared, Session};
use crate::sql::types::Value;
use quorate_planner::catalog::FIRST_USER_OID;
use quorate_planner::plan::PlanBody;
use quorate_txn::Transaction;
use quorate_txn::admission::AdmissionTicket;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

/// The ticket of a transaction, while its running statement has it.
pub(in crate::session) struct AdmissionPass {
    ticket: AdmissionTicket,
    /// Whether the transaction waits for admission no more.
    pub is_admitted: bool,
}

impl Session {
    /// Takes the ticket of the open transaction, or a new one.
    pub(in crate::session) fn take_admission_pass(&mut self) -> AdmissionPass {
        if let Some(ticket) = self.block.as_mut().and_then(|block| block.ticket.take()) {
            return AdmissionPass { ticket, is_admitted: true };
        }
        let admission = self.gateway.client.admission();
        let ticket = AdmissionTicket::new(admission);
        AdmissionPass { ticket, is_admitted: !admission.may_be_saturated() }
    }

    /// Leaves the ticket to the next statement, if the transaction is admitted and still open.
    pub(in crate::session) fn return_admission_pass(&mut self, pass: AdmissionPass) {
        if let Some(block) = self.block.as_mut().filter(|_| pass.is_admitted) {
            block.ticket = Some(pass.ticket);
        }
    }

    /// Runs the rest of a statement that has a plan, once its transaction is admitted.
    pub(in crate::session) async fn run_admitted(
        &mut self,
        prepared: &Arc<Prepared>,
        params: &[Value],
        mode: ExecuteMode,
        mut pass: AdmissionPass,
        begun: Option<(StatementAttempt, AttemptStep)>,
    ) -> Result<Execution, Error> {
        pass.is_admitted = pass.is_admitted || self.admit(&mut pass.ticket, prepared).await?;
        let result = {
            let attempts = pin!(self.run_attempts(prepared, params, mode, begun));
            pass.ticket.run(attempts).await
        };
        self.return_admission_pass(pass);
        result
    }

    /// Lets a statement pass on a crowded node. Returns whether the rest of its transaction may pass too.
    #[crate::boxed]
    async fn admit(&mut self, ticket: &mut AdmissionTicket, prepared: &Prepared) -> Result<bool, Error> {
        let is_failed = self.block.as_ref().is_some_and(|block| block.failed);
        if is_failed || uses_no_data(prepared) {
            ticket.exempt();
            return Ok(false);
        }
        let txn = self.block.as_ref().and_then(|block| block.txn.as_ref());
        if self.state.keeper.locked_name_count() > 0 || txn.is_some_and(Transaction::has_writes) {
            ticket.exempt();
            return Ok(true);
        }
        if let Err(error) = self.wait_for_slot(ticket).await {
            self.handle_statement_failure(self.write_mark(), &error).await;
            return Err(error);
        }
        // The analysis of the statement may have chosen an S, which has aged in the queue and would cause needless conflicts.
        if self.block.as_ref().is_some_and(|block| block.txn.is_some() && block.can_import_snapshot()) {
            self.abort_attempt().await;
        }
        Ok(true)
    }

    async fn wait_for_slot(&self, ticket: &mut AdmissionTicket) -> Result<(), Error> {
        let limit = Some(self.settings.derived().admission_timeout).filter(|limit| *limit > 0);
        let slot = ticket.wait_for_slot(self.process_id, limit.map(Duration::from_millis));
        let admitted = pin!(async { if slot.await { Ok(()) } else { Err(overloaded_error()) } });
        run_with_cancel_and_timeout(&self.cancel, &self.gateway.runtime, &mut self.time_left(), admitted).await
    }
}

/// Whether a statement only looks at the system, or computes by itself.
fn uses_no_data(prepared: &Prepared) -> bool {
    prepared.plans.lock().last().is_some_and(|planned| match planned.program.plan.body {
        PlanBody::Query(_) => {
            planned.gates.iter().all(|gate| gate.object < FIRST_USER_OID) && !planned.program.calls_routine()
        }
        PlanBody::ShowNodes | PlanBody::ShowRanges { .. } => true,
        _ => false,
    })
}

fn overloaded_error() -> Error {
    Error::new(SqlState::INSUFFICIENT_RESOURCES, "the node is overloaded")
        .with_detail(
            "The transaction has waited for admission longer than admission_timeout. The statement has not run.",
        )
        .with_hint("Try again after a pause, or on another node.")
}
