//! The last checks before a plan runs: its S, closed tables, read-only transactions and the gates of LOCK TABLE.

use super::prepared::CachedPlan;
use crate::error::Error;
use crate::session::{Notice, Session};
use quorate_planner::plan::PlanBody;

impl Session {
    /// Waits until a plan may run.
    pub(super) async fn enter_plan(&mut self, planned: &CachedPlan) -> Result<(), Error> {
        if let Some(txn) = self.block.as_mut().and_then(|block| block.txn.as_mut())
            && txn.is_deferred()
            && !(planned.may_run_deferred() && txn.passes_at_once(&planned.gates))
        {
            txn.fix_start().await?;
        }
        if let Some(table) = planned.closed {
            self.refuse_stale_write(planned)?;
            return Err(Box::pin(self.wait_for_table(table)).await);
        }
        if matches!(planned.program.plan.body, PlanBody::Ddl(_)) && !self.is_read_only() {
            self.read_ahead().await;
        }
        if !self.enter_plan_now(planned)?
            && let Some(block) = &mut self.block
        {
            Box::pin(block.pass(&planned.gates)).await?;
            self.note_entry(planned);
        }
        Ok(())
    }

    /// Like `enter_plan`, for a plan that has its S and whose tables are open; `false` if it must wait at a gate.
    pub(super) fn enter_plan_now(&mut self, planned: &CachedPlan) -> Result<bool, Error> {
        self.refuse_stale_write(planned)?;
        if self.is_read_only() {
            planned.program.refuse_writes()?;
        }
        self.note_temporary(&planned.program.plan);
        self.note_tables(&planned.gates);
        let passes = self.block.as_ref().is_none_or(|block| block.passes_at_once(&planned.gates));
        if passes {
            self.note_entry(planned);
        }
        Ok(passes)
    }

    /// An earlier plan may have chosen a stale S.
    fn refuse_stale_write(&self, planned: &CachedPlan) -> Result<(), Error> {
        if self.settings.derived().max_staleness > 0
            && !planned.program.only_reads()
            && let Some(txn) = self.block.as_ref().and_then(|block| block.txn.as_ref())
        {
            txn.refuse_if_stale()?;
        }
        Ok(())
    }

    fn note_entry(&mut self, planned: &CachedPlan) {
        self.lists = self.lists_for(planned);
        for (sqlstate, message) in &planned.program.plan.notices {
            self.notices.push(Notice { sqlstate: *sqlstate, ..Notice::new(message.clone()) });
        }
    }
}
