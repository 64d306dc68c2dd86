//! Runs the queue of events: work that written rows leave for the end of their statement.
//!
//! ```text
//!   DELETE of two parents    row 1: cascade, check, AFTER ROW │ row 2: the same │ AFTER STATEMENT │ the children's events │ ...
//! ```
//! Events are taken from the front, and those of the rows that a cascade writes join at the back, as in PostgreSQL.
//! Only triggers can observe the order, so between two triggers the cascades run first, in batches, and then all checks
//! at once. The events of deferred constraints move to the transaction (`deferred.rs`).
//!
//! A check names a constraint and a key, not a row: whatever has happened to the rows since, it asks whether the constraint
//! holds for that key now. A later write queues checks of its own, so one that passes early need not be made again.

use super::constraints::{cascade, deferrable_key, exclusion, foreign_key};
use crate::Row;
use crate::eval::{Context, Env};
use crate::state::deferred::DeferredWork;
use crate::state::events::{
    CheckCause, EventAction, EventOrder, EventQueue, KEY_CHECK_BATCH_SIZE, KeyCheck, RowChangePart, RowEvent,
};
use quorate_net::runtime::box_in_place;
use quorate_planner::catalog::{Index, IndexId, Table};
use quorate_planner::plan::ForeignKeyLink;
use quorate_txn::Transaction;
use quorate_types::error::{Result, SqlState};
use std::collections::{BTreeMap, VecDeque};

/// Queues an event for the row at this position in its batch.
pub(super) fn queue_event(env: &mut Env, row: usize, turn: EventOrder, work: EventAction) -> Result<()> {
    let (values, overhead) = work.size();
    env.memory.charge(values, overhead)?;
    env.events.checks += usize::from(work.as_check().is_some());
    env.events.queue.push_back(RowEvent { order: (row, RowChangePart::Whole, turn), work });
    Ok(())
}

/// Whether the checks of this many new entries of a deferrable index can all wait. Otherwise the entries are checked now,
/// and only those that fail are queued.
pub(super) fn can_defer_all_checks(env: &Env, entries: usize) -> bool {
    env.events.can_queue_keys(entries) && env.facts.deferred.can_defer_keys(entries)
}

/// Queues the check of a new entry of a deferrable index, for the row at this position in its batch.
pub(super) fn queue_entry_check(
    env: &mut Env,
    row: usize,
    (table, index): (&Table, &Index),
    values: Row,
    cause: CheckCause,
) -> Result<()> {
    let check = KeyCheck { table: table.id, constraint: index.id.0, deferral: index.deferral, values, cause };
    queue_event(env, row, EventOrder::Key, EventAction::Check(check))
}

/// Ends a statement that has written rows: runs its events.
pub async fn finish_statement(context: &mut Context<'_>) -> Result<()> {
    if !context.env.events.queue.is_empty() {
        box_in_place(|| run_queue(context)).await?;
    }
    if context.env.events.later.is_empty() { Ok(()) } else { hand_over_deferred_events(context.env) }
}

async fn run_queue(context: &mut Context<'_>) -> Result<()> {
    let (mut due, mut looks_ahead) = (Vec::new(), true);
    while let Some(event) = context.env.events.queue.pop_front() {
        match event.work {
            EventAction::Check(check) => due.push(check),
            EventAction::Cascade(first) => box_in_place(|| cascade::run(context, first)).await?,
            EventAction::Trigger(queued) if context.env.events.statements.is_replaced(&queued) => {}
            EventAction::Trigger(queued) => {
                if !due.is_empty() {
                    box_in_place(|| check_before_trigger(context, std::mem::take(&mut due), &mut looks_ahead)).await?;
                }
                // The trigger's statements queue their deferred events after these. A failure undoes them all.
                context.env.prepare_for_call()?;
                hand_over_deferred_events(context.env)?;
                box_in_place(|| queued.fire(context)).await?;
            }
        }
    }
    verify(context.txn, context.env, &Vec::from_iter(&due)).await
}

fn hand_over_deferred_events(env: &mut Env) -> Result<()> {
    let later = std::mem::take(&mut env.events.later);
    DeferredWork::add(env, later)
}

/// Runs the checks that are due. While `looks_ahead` holds, it tries all later checks with them, and stops doing so
/// after a failure.
async fn check_before_trigger(context: &mut Context<'_>, due: Vec<KeyCheck>, looks_ahead: &mut bool) -> Result<()> {
    if *looks_ahead {
        let mut queue = std::mem::take(&mut context.env.events.queue);
        let all = Vec::from_iter(due.iter().chain(queue.iter().filter_map(|event| event.work.as_check())));
        *looks_ahead = all_checks_pass(context.txn, context.env, &all).await?;
        queue.retain(|event| !*looks_ahead || event.work.as_check().is_none());
        context.env.events.queue = queue;
    }
    let due = Vec::from_iter(&due);
    if *looks_ahead || all_checks_pass(context.txn, context.env, &due).await? {
        return Ok(());
    }
    // A key is a violation only if it still is after all cascades. The triggers between them keep their order.
    let mut passed = VecDeque::new();
    while let Some(event) = context.env.events.queue.pop_front() {
        match event.work {
            EventAction::Cascade(first) => cascade::run(context, first).await?,
            _ => passed.push_back(event),
        }
    }
    context.env.events.queue = passed;
    verify(context.txn, context.env, &due).await
}

/// Like [`verify`], but returns false for a violation.
pub(super) async fn all_checks_pass(txn: &mut Transaction, env: &mut Env, checks: &[&KeyCheck]) -> Result<bool> {
    let violations = [SqlState::FOREIGN_KEY_VIOLATION, SqlState::UNIQUE_VIOLATION, SqlState::EXCLUSION_VIOLATION];
    match verify(txn, env, checks).await {
        Err(error) if violations.into_iter().any(|state| error.is(state)) => Ok(false),
        other => other.map(|()| true),
    }
}

/// Fails if a constraint is violated at one of the keys. Constraints are checked in the order of their first checks.
pub(super) async fn verify(txn: &mut Transaction, env: &mut Env, checks: &[&KeyCheck]) -> Result<()> {
    if env.nesting.retries_steps {
        return super::copy_steps::verify(txn, env, checks).await;
    }
    let (mut places, mut groups) = (BTreeMap::new(), Vec::<Vec<&KeyCheck>>::new());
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
            for checks in group.chunks(KEY_CHECK_BATCH_SIZE) {
                foreign_key::verify_foreign_key(txn, env, &link, checks).await?;
            }
        } else if let Some(index) = table.index(IndexId(id)).filter(|index| !index.unique) {
            box_in_place(|| exclusion::verify_exclusion(txn, env, (table.as_ref(), index), &group)).await?;
        } else if let Some(index) = table.index(IndexId(id)) {
            deferrable_key::verify_unique(txn, env, (table.as_ref(), index), &group).await?;
        }
    }
    Ok(())
}

impl EventQueue {
    /// Ends a batch, whose events begin at `first`: sorts them by row, and sets aside those that are deferred.
    pub(super) fn sort_batch_events(&mut self, first: usize, deferred: &DeferredWork) {
        let waits =
            |event: &RowEvent| event.work.constraint().is_some_and(|(id, deferral)| deferred.is_deferred(id, deferral));
        if self.queue.range(first..).is_sorted_by_key(|event| event.order) && !self.queue.range(first..).any(waits) {
            return;
        }
        let mut batch = Vec::from_iter(self.queue.drain(first..));
        #[expect(clippy::disallowed_methods, reason = "a hot sort")]
        batch.sort_by_key(|event| event.order);
        for event in batch {
            if waits(&event) { self.later.push(event.work) } else { self.queue.push_back(event) }
        }
    }
}
