//! Planned statements without an operator tree: DDL, EXPLAIN, DECLARE, LOCK TABLE, SHOW RANGES and SHOW NODES.

use super::execution::AttemptResult;
use super::prepared::{CachedPlan, Prepared};
use crate::error::Error;
use crate::session::{CommandTag, Session};
use quorate_exec::{DdlContext, PlanRun, copy_database, run_ddl};
use quorate_planner::plan::{Ddl, PlanBody};
use quorate_types::Value;

impl Session {
    pub(super) async fn run_utility_plan(
        &mut self,
        prepared: &Prepared,
        planned: &CachedPlan,
        params: &[Value],
    ) -> Result<AttemptResult, Error> {
        let plan = planned.program.plan.clone();
        match &plan.body {
            PlanBody::Ddl(ddl) => {
                if matches!(**ddl, Ddl::Access(_) | Ddl::SetOwner { .. }) {
                    self.note_rights_change();
                }
                let mut run = PlanRun::new(planned.program.clone(), self.env(params.to_vec())?);
                let block = self.block.as_mut().ok_or_else(|| Error::internal("no transaction is open"))?;
                let in_block = !block.alone;
                let txn = block.txn.as_mut().ok_or_else(|| Error::internal("no transaction is open"))?;
                let context = run.context(txn, &self.gateway.client);
                let mut context = DdlContext { context, in_block };
                let changed = match &**ddl {
                    Ddl::CreateDatabase(new) if let Some(template) = &new.template => {
                        copy_database(&mut context, new, template).await
                    }
                    _ => run_ddl(&mut context, ddl).await,
                };
                // The notices before an error often explain it.
                self.notices.append(&mut run.env_mut().effects.get_mut().notices);
                let mut changed = changed?;
                if changed.changes_access {
                    self.audit_change(plan.tag, prepared.statement_text())?;
                }
                self.adopt_catalog_change(&mut changed);
                self.take_effects(&mut run);
                for boundary in changed.splits {
                    self.gateway.cluster.set_boundary(boundary).await?;
                }
                let tag = match changed.rows {
                    Some(rows) if matches!(**ddl, Ddl::Undo { .. }) => CommandTag::counted(plan.tag, rows),
                    Some(rows) => CommandTag::counted("SELECT", rows),
                    None => CommandTag::new(plan.tag),
                };
                Ok(AttemptResult::Finished(tag, Vec::new()))
            }
            PlanBody::Explain { options, plan } => self.explain(plan, *options, params).await,
            PlanBody::Declare(cursor) if cursor.name.is_empty() => {
                Ok(AttemptResult::Opened(Box::new(self.open_portal_query(cursor, params).await?)))
            }
            PlanBody::Declare(cursor) => {
                self.declare(cursor, self.job.statement(), params).await?;
                Ok(AttemptResult::Finished(CommandTag::new(planned.program.plan.tag), Vec::new()))
            }
            PlanBody::LockTables { mode, tables, no_wait } => {
                self.lock_tables(tables, *mode, *no_wait).await?;
                Ok(AttemptResult::Finished(CommandTag::new(plan.tag), Vec::new()))
            }
            PlanBody::ShowRanges { table } => {
                let rows = self.show_ranges(table.as_deref()).await?;
                Ok(AttemptResult::Finished(CommandTag::counted("SHOW", rows.len() as u64), rows))
            }
            _ => {
                let rows = self.show_nodes().await?;
                Ok(AttemptResult::Finished(CommandTag::counted("SHOW", rows.len() as u64), rows))
            }
        }
    }
}
