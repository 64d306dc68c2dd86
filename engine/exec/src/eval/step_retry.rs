//! Repeating a step of a statement that cannot start again.
//!
//! At READ COMMITTED, a statement that meets a newer row starts again. COPY FROM cannot, since its earlier data are gone, nor can a
//! query whose first rows are sent. So only the step that has met the row is repeated:
//! the write of a batch, a check of constraints, or a statement of a routine.

use super::Env;
use super::nesting::SavedEnv;
use quorate_txn::{Transaction, WriteMark};
use quorate_types::error::{Error, Result, wants_restart};

/// Maximum tries of one step. Each keeps the locks of those before, so the second usually succeeds.
const MAX_STEP_ATTEMPTS: u32 = 100;

/// The tries of one step. The steps inside it are repeated only with it.
pub(crate) struct StepRetry {
    mark: WriteMark,
    saved: SavedEnv,
    notices: usize,
    tries: u32,
}

impl StepRetry {
    pub async fn begin(txn: &mut Transaction, env: &mut Env) -> Result<StepRetry> {
        let mark = txn.mark_within_statement().await?;
        env.nesting.retries_steps = false;
        Ok(StepRetry { mark, saved: SavedEnv::of(env), notices: env.effects.get_mut().notices.len(), tries: 0 })
    }

    /// Ends a try. Returns whether it is undone, and the next one can begin at a newer S.
    pub async fn finish_or_retry(
        &mut self,
        txn: &mut Transaction,
        env: &mut Env,
        error: Option<&Error>,
    ) -> Result<bool> {
        self.tries += 1;
        let effects = env.effects.get_mut();
        // Only a new statement can wait for a table that a schema change has closed.
        if !error.is_some_and(wants_restart) || self.tries == MAX_STEP_ATTEMPTS || effects.nested.closed.is_some() {
            env.nesting.retries_steps = true;
            return Ok(false);
        }
        effects.notices.truncate(self.notices);
        self.saved.clone().restore(env)?;
        env.facts.state.audit.discard_changes(Some(self.mark));
        txn.rollback_to(self.mark);
        txn.advance_in_nested_statement().await?;
        Ok(true)
    }
}
