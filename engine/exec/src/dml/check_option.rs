//! WITH CHECK OPTION: a row that is written through a view must be one that the view shows.

use super::super::program::Tree;
use super::super::run::{Context, subquery_value};
use super::violation;
use super::writer::Change;
use quorate_planner::catalog::Table;
use quorate_planner::plan::ApplyKind;
use quorate_planner::plan::rules::{ViewCheck, ViewCondition};
use quorate_types::error::{Error, Result};

/// Fails with 44000 at the first new row that does not meet the condition.
pub async fn must_hold(context: &mut Context<'_>, table: &Table, check: &ViewCheck, changes: &[Change]) -> Result<()> {
    let tree = match &check.condition {
        ViewCondition::Planned(node) => Some(context.program.plan.room.provide(|| Tree::new(node))?),
        ViewCondition::Plain(_) | ViewCondition::Bound(_) => None,
    };
    for row in changes.iter().filter_map(Change::after) {
        let holds = match (&check.condition, &tree) {
            (ViewCondition::Plain(condition), _) => context.holds(condition, row).await?,
            (_, Some(tree)) => {
                context.env.outer.push(row.clone());
                let found = subquery_value(context, &ApplyKind::Exists, tree, row).await;
                context.env.outer.pop();
                found?.is_true()
            }
            (_, None) => return Err(Error::internal("the condition of a view was not planned")),
        };
        if !holds {
            return Err(violation::check_option(context.env, table, &check.view, row));
        }
    }
    Ok(())
}
