//! The queue of events: work that written rows leave for the end of their statement.
//!
//! ```text
//!   1  cascades   children follow their parents; they are written like all rows, and may queue more
//!   2  checks     keys at which a constraint may be broken are looked at, now that nothing changes any more
//!   3  triggers   AFTER triggers fire (`trigger.rs`)
//!   4  deferred   the checks of deferred constraints go on waiting, with the transaction (`deferred.rs`)
//! ```
//! A check names a constraint and a key, not a row: whatever has happened to the rows since, it asks whether the constraint
//! holds for that key now.

use super::super::Env;
use super::super::memory::LISTED;
use super::super::run::Context;
use super::cascade::{self, Cascade};
use super::deferred::Deferred;
use super::{Row, deferrable_key, foreign_key, trigger};
use quorate_net::runtime::boxed;
use quorate_planner::catalog::{Deferral, IndexId, TableId};
use quorate_planner::plan::ForeignKeyLink;
use quorate_txn::Transaction;
use quorate_types::error::Result;
use std::collections::{BTreeMap, VecDeque};

/// Keys of one constraint that are looked up at a time.
const CHECKED_AT_ONCE: usize = 2_048;

/// The events of one statement.
#[derive(Default)]
pub struct Events {
    pub(super) cascades: VecDeque<Cascade>,
    checks: Vec<Check>,
    pub(super) triggers: trigger::Pending,
}

impl Events {
    /// Whether so many keys may wait without being looked at first.
    pub(super) fn has_room(&self, keys: usize) -> bool {
        self.checks.len() + keys <= CHECKED_AT_ONCE
    }
}

/// A key at which a constraint may be broken.
#[derive(Clone, Debug)]
pub(super) struct Check {
    /// The table that has the constraint.
    pub table: TableId,
    /// The id of the constraint.
    pub constraint: u32,
    pub deferral: Deferral,
    /// The key, in the types of the table that was written.
    pub values: Row,
    pub cause: Cause,
}

/// The write that made a check necessary.
#[derive(Clone, Debug)]
pub(super) enum Cause {
    /// The row with this primary key refers to the key.
    Child(Vec<u8>),
    /// A parent has lost the key.
    Parent,
    /// A row has got the key in a deferrable unique index.
    Entry,
    /// A deferred trigger is to fire; the values are the old and the new row.
    Trigger(trigger::Firing),
}

impl Check {
    pub fn of_link(link: &ForeignKeyLink, values: Row, cause: Cause) -> Check {
        Check { table: link.child.id, constraint: link.key.id, deferral: link.key.deferral, values, cause }
    }

    /// Bytes that it takes besides its values.
    pub fn overhead(&self) -> usize {
        let row_key = if let Cause::Child(key) = &self.cause { key.len() } else { 0 };
        size_of::<Check>() + LISTED + row_key
    }
}

/// Queues a check.
pub(super) fn check_later(env: &mut Env, check: Check) -> Result<()> {
    env.memory.charge(&check.values, check.overhead())?;
    env.events.checks.push(check);
    Ok(())
}

/// Ends a statement that has written rows: runs its events.
pub async fn finish_statement(context: &mut Context<'_>) -> Result<()> {
    let program = context.program;
    if let Some(triggers) = super::triggers_of(&program.plan.body) {
        // A COPY of no rows has not begun.
        boxed(|| trigger::begin(context, triggers, triggers.events)).await?;
    }
    while let Some(cascade) = context.env.events.cascades.pop_front() {
        boxed(|| cascade::run(context, cascade)).await?;
    }
    let checks = std::mem::take(&mut context.env.events.checks);
    if checks.is_empty() && context.env.events.triggers.is_empty() {
        return Ok(());
    }
    let deferred = &context.env.facts.deferred;
    let (later, now): (Vec<Check>, Vec<Check>) =
        checks.into_iter().partition(|check| deferred.defers(check.constraint, check.deferral));
    let now = Vec::from_iter(&now);
    boxed(|| verify(context.txn, context.env, &now)).await?;
    if !context.env.events.triggers.is_empty() {
        boxed(|| trigger::finish(context)).await?;
    }
    Deferred::add(context.env, later)
}

/// Fails if a constraint is broken at one of the keys. Constraints take turns in the order of their first checks.
pub(super) async fn verify(txn: &mut Transaction, env: &mut Env, checks: &[&Check]) -> Result<()> {
    let (mut places, mut groups) = (BTreeMap::new(), Vec::<Vec<&Check>>::new());
    for check in checks {
        let place = *places.entry(check.constraint).or_insert(groups.len());
        groups.resize_with(groups.len().max(place + 1), Vec::new);
        groups[place].push(*check);
    }
    let catalog = env.facts.catalog.clone();
    for group in groups {
        let (id, table) = (group[0].constraint, group[0].table);
        // A constraint that has been dropped since needs no check.
        let Some(table) = catalog.table(table) else { continue };
        if let Some(key) = table.foreign_keys.iter().find(|key| key.id == id) {
            let link = ForeignKeyLink::of_child(&catalog, table, key)?;
            for checks in group.chunks(CHECKED_AT_ONCE) {
                foreign_key::verify(txn, env, &link, checks).await?;
            }
        } else if let Some(index) = table.index(IndexId(id)) {
            deferrable_key::verify(txn, env, (table.as_ref(), index), &group).await?;
        }
    }
    Ok(())
}
