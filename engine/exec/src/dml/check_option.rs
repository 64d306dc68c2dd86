//! Conditions on written rows that may have subqueries: WITH CHECK OPTION of views, and policies of row security.

use super::super::program::Tree;
use super::super::run::{Context, subquery_value};
use super::writer::Change;
use super::{Row, violation};
use quorate_planner::catalog::Table;
use quorate_planner::plan::rules::{ViewCheck, ViewCondition};
use quorate_planner::plan::security::{PolicyCheck, PolicyEvent};
use quorate_planner::plan::{ApplyKind, WriteRules};
use quorate_types::error::{Error, Result, SqlState};

/// Fails with 44000 at the first new row that a view would not show.
pub async fn must_hold(context: &mut Context<'_>, table: &Table, check: &ViewCheck, changes: &[Change]) -> Result<()> {
    let rows: Vec<&Row> = changes.iter().filter_map(Change::after).collect();
    match first_failing(context, &check.condition, rows).await? {
        Some(row) => Err(violation::check_option(context.env, table, &check.view, row)),
        None => Ok(()),
    }
}

/// Fails with 42501 if the policies do not allow one of the changes.
pub async fn must_pass(context: &mut Context<'_>, rules: &WriteRules, changes: &[Change]) -> Result<()> {
    for check in &rules.policies {
        let rows = changes.iter().filter_map(|change| match (check.event, change) {
            (PolicyEvent::Insert, Change::Insert(row))
            | (PolicyEvent::Update, Change::Update { new: row, .. })
            | (PolicyEvent::MergeUpdate, Change::Update { old: row, .. })
            | (PolicyEvent::MergeDelete, Change::Delete(row)) => Some(row),
            _ => None,
        });
        let rows: Vec<&Row> = rows.collect();
        if first_failing(context, &check.condition, rows).await?.is_some() {
            return Err(refused(&rules.table, check));
        }
    }
    Ok(())
}

/// The same for the existing row of ON CONFLICT DO UPDATE, before any expression of the statement sees it.
pub async fn must_pass_existing(context: &mut Context<'_>, rules: &WriteRules, row: &Row) -> Result<()> {
    for check in &rules.policies {
        if check.event == PolicyEvent::Conflict && first_failing(context, &check.condition, vec![row]).await?.is_some()
        {
            return Err(refused(&rules.table, check));
        }
    }
    Ok(())
}

fn refused(table: &Table, check: &PolicyCheck) -> Error {
    let row = if matches!(check.event, PolicyEvent::MergeUpdate | PolicyEvent::MergeDelete) { "target" } else { "new" };
    let name = check.policy.as_ref().map(|name| format!(" \"{name}\"")).unwrap_or_default();
    let using = if check.event.is_about_new_row() { "" } else { " (USING expression)" };
    let message = format!("{row} row violates row-level security policy{name}{using} for table \"{}\"", table.name);
    Error::new(SqlState::INSUFFICIENT_PRIVILEGE, message)
}

async fn first_failing<'r>(
    context: &mut Context<'_>,
    condition: &ViewCondition,
    rows: Vec<&'r Row>,
) -> Result<Option<&'r Row>> {
    let tree = match condition {
        ViewCondition::Planned(node) => Some(context.program.plan.room.provide(|| Tree::new(node))?),
        ViewCondition::Plain(_) | ViewCondition::Bound(_) => None,
    };
    for row in rows {
        let holds = match (condition, &tree) {
            (ViewCondition::Plain(condition), _) => context.holds(condition, row).await?,
            (_, Some(tree)) => {
                context.env.outer.push(row.clone());
                let found = subquery_value(context, &ApplyKind::Exists, tree, row).await;
                context.env.outer.pop();
                found?.is_true()
            }
            (_, None) => return Err(Error::internal("the condition on a written row was not planned")),
        };
        if !holds {
            return Ok(Some(row));
        }
    }
    Ok(None)
}
