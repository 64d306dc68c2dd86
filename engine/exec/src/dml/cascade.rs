//! Referential actions: the fate of children whose parent is deleted or changes its key.
//!
//! Children that follow their parents may be parents too. They are written by a [`TableWriter`], which queues the next step, so
//! rows can refer to each other in chains of any length. The defaults, checks and BEFORE triggers of a child run as its owner.

use super::super::Env;
use super::super::memory::LISTED;
use super::super::routine::{Authority, as_owner};
use super::super::run::Context;
use super::events::{Cause, Check, check_later};
use super::foreign_key::{find_children, key_at};
use super::layout::TableLayout;
use super::writer::{Change, TableWriter};
use super::{Row, violation};
use quorate_planner::catalog::acl::ObjectClass;
use quorate_planner::catalog::{ForeignKeyRule, TableId};
use quorate_planner::plan::{ForeignKeyAction, ForeignKeyLink};
use quorate_txn::{LockMode, LockWait};
use quorate_types::error::{Error, Result};
use quorate_types::{CastKind, Value, cast};
use std::sync::Arc;

/// Children that are locked with one request for each range.
const LOCKED_AT_ONCE: usize = 4_096;

/// Keys that parents have lost in one batch, for one foreign key.
pub(super) struct Cascade {
    actions: Arc<[ForeignKeyAction]>,
    action: usize,
    keys: Vec<LostKey>,
}

struct LostKey {
    old: Row,
    /// `None`: the parent was deleted.
    new: Option<Row>,
}

impl LostKey {
    fn rule(&self, link: &ForeignKeyLink) -> ForeignKeyRule {
        if self.new.is_some() { link.key.on_update } else { link.key.on_delete }
    }
}

/// Queues the events for the keys that rows of a table have lost.
pub(super) fn parents_written(
    env: &mut Env,
    table: TableId,
    actions: &Arc<[ForeignKeyAction]>,
    changes: &[Change],
) -> Result<()> {
    for (place, action) in actions.iter().enumerate().filter(|(_, action)| action.link.parent.id == table) {
        let (link, mut keys) = (&action.link, Vec::new());
        for change in changes.iter().filter(|change| !change.keeps(&link.parent_columns)) {
            let Some(old) = change.before().and_then(|old| key_at(old, &link.parent_columns)) else { continue };
            let new = change.after().map(|new| link.parent_columns.iter().map(|place| new[*place].clone()).collect());
            let key = LostKey { old, new };
            if key.rule(link) == ForeignKeyRule::NoAction {
                check_key(env, link, key.old)?;
            } else {
                env.memory.charge(key.old.iter().chain(key.new.iter().flatten()), 2 * LISTED)?;
                keys.push(key);
            }
        }
        if !keys.is_empty() {
            env.events.cascades.push_back(Cascade { actions: actions.clone(), action: place, keys });
        }
    }
    Ok(())
}

fn check_key(env: &mut Env, link: &ForeignKeyLink, values: Row) -> Result<()> {
    check_later(env, Check::of_link(link, values, Cause::Parent))
}

/// Does to the children what the rules of their foreign key say.
pub(super) async fn run(context: &mut Context<'_>, cascade: Cascade) -> Result<()> {
    let action = &cascade.actions[cascade.action];
    let (link, layout) = (&action.link, Arc::new(TableLayout::new(action.link.child.clone())));
    // All are found before any is changed: a row may take over the key that another one had.
    let restricts = |key: &LostKey| key.rule(link) == ForeignKeyRule::Restrict;
    let most = if cascade.keys.iter().all(restricts) { 1 } else { usize::MAX };
    let lost: Vec<Row> = cascade.keys.iter().map(|key| key.old.clone()).collect();
    let found = find_children(context.txn, context.env, &layout, link, &lost, most).await?;
    let mut families: Vec<(LostKey, Vec<Row>)> = cascade.keys.into_iter().zip(found).collect();
    families.retain(|(_, children)| !children.is_empty());
    if let Some((key, _)) = families.iter().find(|(key, _)| restricts(key)) {
        return Err(violation::still_referenced(context.env, link, &key.old));
    }
    for mode in [LockMode::Update, LockMode::NoKeyUpdate] {
        let children = families.iter().filter(|(key, _)| lock_mode(link, key) == mode).flat_map(|(_, rows)| rows);
        let rows: Vec<Vec<u8>> = children.map(|row| layout.primary.row_key(row)).collect();
        for rows in rows.chunks(LOCKED_AT_ONCE) {
            context.txn.get_many_columns(rows, Some((mode, LockWait::Wait)), &None).await?;
        }
    }
    let mut as_child_owner;
    let context = if !families.is_empty() && evaluates_expressions(action) {
        let owner = context.env.facts.catalog.owner(ObjectClass::Table, link.child.id.0);
        as_child_owner = as_owner(context, owner, Authority::Definer)?;
        &mut *as_child_owner
    } else {
        context
    };
    let mut changes = Vec::new();
    for (key, children) in families {
        let rule = key.rule(link);
        for child in children {
            changes.push(follow(context, action, &key, child).await?);
        }
        if rule == ForeignKeyRule::SetDefault {
            // The default may be the very key that is gone.
            check_key(context.env, link, key.old)?;
        }
    }
    if changes.is_empty() {
        return Ok(());
    }
    let rules = action.rules.as_ref().ok_or_else(|| Error::internal("rows follow a key that has no action"))?;
    TableWriter::following(layout, rules, &cascade.actions).apply(context, &mut changes).await
}

/// Whether any code of the child runs when its rows follow their parents.
fn evaluates_expressions(action: &ForeignKeyAction) -> bool {
    let Some(rules) = &action.rules else { return false };
    let checks = rules.checks.len() + rules.waiting_checks.len() + rules.above.len() + action.domains.len();
    rules.triggers.is_some() || checks + rules.generated.len() + rules.indexes.len() + action.defaults.len() > 0
}

/// The lock that a statement would take for the same change of a child.
fn lock_mode(link: &ForeignKeyLink, key: &LostKey) -> LockMode {
    let is_deleted = key.new.is_none() && link.key.on_delete == ForeignKeyRule::Cascade;
    if is_deleted || link.child.has_key_among(&link.child_columns) { LockMode::Update } else { LockMode::NoKeyUpdate }
}

/// The change of one child.
async fn follow(context: &mut Context<'_>, action: &ForeignKeyAction, key: &LostKey, old: Row) -> Result<Change> {
    let (link, rule) = (&action.link, key.rule(&action.link));
    if rule == ForeignKeyRule::Cascade && key.new.is_none() {
        return Ok(Change::Delete(old));
    }
    let mut new = old.clone();
    for (at, place) in link.child_columns.iter().enumerate() {
        let (column, parent) = (&link.child.columns[*place], &link.parent.columns[link.parent_columns[at]]);
        new[*place] = match (rule, &key.new, action.defaults.get(at)) {
            _ if !link.key.sets(column.id, key.new.is_none()) => continue,
            (ForeignKeyRule::Cascade, Some(values), _) if parent.ty == column.ty => values[at].clone(),
            (ForeignKeyRule::Cascade, Some(values), _) if !values[at].is_null() => {
                cast(&values[at], &parent.ty, &column.ty, CastKind::Assignment, &context.env.types)?
            }
            (ForeignKeyRule::SetDefault, _, Some(default)) => {
                context.evaluate(std::slice::from_ref(default), &[]).await?.pop().unwrap_or_default()
            }
            _ => Value::Null,
        };
    }
    for (_, check) in action.domains.iter().filter(|(place, _)| new[*place] != old[*place]) {
        context.env.eval(check, &new)?;
    }
    if rule == ForeignKeyRule::Cascade && link.converts {
        // Rounding may have left the child with the old key.
        check_key(context.env, link, key.old.clone())?;
    }
    Ok(Change::Update { old, new })
}
