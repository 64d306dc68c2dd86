//! The last checks before a plan runs: its S, closed tables, read-only transactions and the gates of LOCK TABLE.

use super::prepared::CachedPlan;
use crate::error::Error;
use crate::session::{Notice, Session};
use quorate_planner::plan::PlanBody;

impl Session {
    /// Waits until a plan may run.
    pub(super) async fn wait_until_plan_may_run(&mut self, planned: &CachedPlan) -> Result<(), Error> {
        if let Some(txn) = self.block.as_mut().and_then(|block| block.txn.as_mut())
            && txn.is_deferred()
            && !(planned.may_run_deferred() && txn.try_pass_gates(&planned.gates))
        {
            txn.resolve_deferred_start().await?;
        }
        if let Some(table) = planned.closed {
            self.refuse_stale_write(planned)?;
            return Err(Box::pin(self.wait_for_table(table)).await);
        }
        if matches!(planned.program.plan.body, PlanBody::Ddl(_)) && !self.is_read_only() {
            self.materialize_streams().await;
        }
        if !self.check_plan_may_run_now(planned)?
            && let Some(block) = &mut self.block
        {
            Box::pin(block.wait_at_table_gates(&planned.gates)).await?;
            self.record_plan_start(planned);
        }
        Ok(())
    }

    /// Like `wait_until_plan_may_run`, for a plan that has its S and whose tables are open; `false` if it must wait at a gate.
    pub(super) fn check_plan_may_run_now(&mut self, planned: &CachedPlan) -> Result<bool, Error> {
        self.refuse_stale_write(planned)?;
        if self.is_read_only() {
            planned.program.check_allowed_read_only()?;
        }
        self.note_temporary_table_use(&planned.program.plan);
        self.record_tables_used(&planned.gates);
        let passes = self.block.as_ref().is_none_or(|block| block.can_pass_gates_locally(&planned.gates));
        if passes {
            self.record_plan_start(planned);
        }
        Ok(passes)
    }

    /// An earlier plan may have chosen a stale S.
    fn refuse_stale_write(&self, planned: &CachedPlan) -> Result<(), Error> {
        if self.settings.derived().max_staleness > 0
            && !planned.program.is_read_only()
            && let Some(txn) = self.block.as_ref().and_then(|block| block.txn.as_ref())
        {
            txn.refuse_if_stale()?;
        }
        Ok(())
    }

    fn record_plan_start(&mut self, planned: &CachedPlan) {
        self.lists = self.session_lists_for(planned);
        for (sqlstate, message) in &planned.program.plan.notices {
            self.notices.push(Notice { sqlstate: *sqlstate, ..Notice::new(message.clone()) });
        }
    }
}
