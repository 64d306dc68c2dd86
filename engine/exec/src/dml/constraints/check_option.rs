//! Conditions on written rows that may have subqueries: WITH CHECK OPTION of views, and policies of row security.

use super::violation;
use crate::change::RowChange;
use crate::eval::Context;
use crate::operator::subquery_value;
use crate::program::ProgramNode;
use quorate_planner::catalog::Table;
use quorate_planner::plan::changes::rules::ViewCondition;
use quorate_planner::plan::security::{PolicyCheck, PolicyEvent};
use quorate_planner::plan::{ApplyKind, WriteRules};
use quorate_types::Value;
use quorate_types::error::{Error, Result, SqlState};
use std::sync::Arc;

/// Evaluates the conditions of one writer.
#[derive(Default)]
pub(in crate::dml) struct CheckOptionEvaluator {
    /// The compiled trees of the conditions that have subqueries, by the address of their plan.
    trees: Vec<(usize, Arc<ProgramNode>)>,
}

impl CheckOptionEvaluator {
    /// Fails with 44000 at the first new row that a view would not show.
    pub async fn enforce_check_options(
        &mut self,
        context: &mut Context<'_>,
        rules: &WriteRules,
        changes: &[RowChange],
    ) -> Result<()> {
        for change in changes {
            let Some(row) = change.after() else { continue };
            for check in &rules.check_options {
                if !self.holds(context, &check.condition, row).await? {
                    return Err(violation::check_option_error(context.env, &rules.table, &check.view, row));
                }
            }
        }
        Ok(())
    }

    /// Fails with 42501 unless the policies for an event allow a row.
    pub async fn enforce_policies(
        &mut self,
        context: &mut Context<'_>,
        rules: &WriteRules,
        event: PolicyEvent,
        row: &[Value],
    ) -> Result<()> {
        for check in &rules.policies {
            if check.event == event && !self.holds(context, &check.condition, row).await? {
                return Err(policy_violation_error(&rules.table, check));
            }
        }
        Ok(())
    }

    async fn holds(&mut self, context: &mut Context<'_>, condition: &ViewCondition, row: &[Value]) -> Result<bool> {
        let node = match condition {
            ViewCondition::Plain(condition) => return context.holds(condition, row).await,
            ViewCondition::Planned(node) => node,
            ViewCondition::Bound(_) => return Err(Error::internal("the condition on a written row was not planned")),
        };
        let address = std::ptr::from_ref(node).addr();
        let place = self.trees.iter().position(|(known, _)| *known == address).unwrap_or(self.trees.len());
        if place == self.trees.len() {
            self.trees.push((address, context.program.plan.room.provide(|| ProgramNode::new(node))?));
        }
        context.env.outer.push(row.to_vec());
        let found = subquery_value(context, &ApplyKind::Exists, &self.trees[place].1, row).await;
        context.env.outer.pop();
        Ok(found?.is_true())
    }
}

fn policy_violation_error(table: &Table, check: &PolicyCheck) -> Error {
    let row = if matches!(check.event, PolicyEvent::MergeUpdate | PolicyEvent::MergeDelete) { "target" } else { "new" };
    let name = check.policy.as_ref().map(|name| format!(" \"{name}\"")).unwrap_or_default();
    let using = if check.event.is_about_new_row() { "" } else { " (USING expression)" };
    let message = format!("{row} row violates row-level security policy{name}{using} for table \"{}\"", table.name);
    Error::new(SqlState::INSUFFICIENT_PRIVILEGE, message)
}
