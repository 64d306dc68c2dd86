//! Runs a plan for one key as a plain call. Its row takes the place of an earlier result's, so the session allocates nothing.

use super::execution::{AttemptResult, tag_with_row_count};
use super::prepared::CachedPlan;
use crate::error::Error;
use crate::session::{Row, Session};
use crate::sql::types::Value;

impl Session {
    /// Whether a plan is one for one key, and waits neither for its S nor for its table to open.
    pub(super) fn may_run_now(&self, planned: &CachedPlan) -> bool {
        let txn = self.block.as_ref().and_then(|block| block.txn.as_ref());
        planned.program.is_point_query() && planned.closed.is_none() && txn.is_some_and(|txn| !txn.is_deferred())
    }

    /// Runs such a plan to its end; `None` if its operators must run it, to wait or to report an error.
    pub(super) fn run_now(&mut self, planned: &CachedPlan, params: &[Value]) -> Result<Option<AttemptResult>, Error> {
        if self.cancel.is_requested() || self.time_left().is_some_and(|left| left.is_zero()) {
            return Ok(None);
        }
        let (mut env, interrupt) = (self.reused_env(params)?, self.interrupt());
        let Some(txn) = self.block.as_mut().and_then(|block| block.txn.as_mut()) else { return Ok(None) };
        env.snapshot = Some(txn.snapshot());
        let attempted = interrupt.watch_sync(|| {
            let mut outcome = self.point.run(&planned.program, &mut env, txn, &self.gateway.client)?;
            let rows = outcome
                .row()
                .map_or_else(Vec::new, |row| swap_into_spare_rows(row, std::mem::take(&mut self.spare_rows)));
            Some(AttemptResult::Finished(tag_with_row_count(&planned.program.plan, outcome.count), rows))
        });
        env.clear();
        self.environment.recycle(env);
        Ok(attempted)
    }
}

/// Moves `row` into a spare list as its only one, and leaves that list's empty row in its place.
fn swap_into_spare_rows(row: &mut Row, mut spare: Vec<Row>) -> Vec<Row> {
    spare.resize_with(1, Row::new);
    std::mem::swap(row, &mut spare[0]);
    spare
}
