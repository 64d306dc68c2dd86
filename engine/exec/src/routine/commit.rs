//! COMMIT and ROLLBACK in a procedure or DO that stands alone.
//!
//! The call saves its variables and its position, and ends. The session commits and runs the statement again, and the
//! call resumes from the saved state. So each of its transactions is an ordinary attempt, and is retried after a
//! conflict.

use super::instance::RoutineInstance;
use super::interpreter::{CallFrame, Interpreter};
use crate::state::session::SessionState;
use quorate_types::Value;
use quorate_types::error::{Error, Result, SqlState};
use std::sync::Arc;

/// A call between two of its transactions.
pub(super) struct SuspendedCall {
    pub instance: Arc<RoutineInstance>,
    pub variables: Vec<Value>,
    pub frame: CallFrame,
    /// The size of its notices so far.
    pub notice_bytes: usize,
}

/// The transactions of the CALL or DO that a session runs.
#[derive(Default)]
pub(super) struct CallProgress {
    /// The statement is its own transaction.
    is_alone: bool,
    /// The state at the last commit.
    pub committed: Option<Arc<SuspendedCall>>,
    /// The state that the current attempt has reached.
    pub reached: Option<Arc<SuspendedCall>>,
}

impl SessionState {
    /// Forgets the last CALL or DO. The next may commit if it `is_alone`.
    pub fn reset_call(&self, is_alone: bool) {
        *self.routines().call_progress() = CallProgress { is_alone, ..CallProgress::default() };
    }

    /// After an attempt at a CALL or DO: whether it stopped at a COMMIT or ROLLBACK, and must be resumed.
    pub fn must_resume_call(&self, has_succeeded: bool) -> bool {
        let mut progress = self.routines().call_progress();
        let reached = progress.reached.take();
        if has_succeeded {
            progress.committed = reached;
        }
        has_succeeded && progress.committed.is_some()
    }
}

impl Interpreter<'_, '_> {
    pub(super) fn may_end_transaction(&self) -> bool {
        let routine = &self.instance.call.routine;
        let is_free = routine.is_called_by_statement() && !routine.is_definer && routine.settings.is_empty();
        is_free && self.env.nesting.depth <= 1 && self.env.facts.state.routines().call_progress().is_alone
    }

    /// Runs a COMMIT or ROLLBACK step, which suspends the call.
    pub(super) async fn end_transaction(&mut self, commits: bool) -> Result<()> {
        if !self.may_end_transaction() {
            let hint =
                "Only a procedure or DO that the client calls outside of a transaction block can end transactions.";
            return Err(Error::new(SqlState::INVALID_TRANSACTION_TERMINATION, "invalid transaction termination")
                .with_hint(hint));
        }
        if self.frame.is_in_exception_block() {
            let message =
                format!("cannot {} while a subtransaction is active", if commits { "commit" } else { "roll back" });
            return Err(Error::new(SqlState::INVALID_TRANSACTION_TERMINATION, message));
        }
        self.materialize_open_loops().await?;
        if let Some(start) = self.frame.start.take().filter(|_| !commits) {
            self.roll_back(*start).await?;
        }
        self.frame.has_ended_transaction = true;
        Ok(())
    }
}
