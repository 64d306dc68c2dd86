//! Triggers.
//!
//! ```text
//!   BEFORE STATEMENT ─► for each row: BEFORE ROW or INSTEAD OF ─► write ─► AFTER ROW is queued ─► AFTER STATEMENT is queued
//! ```
//! A BEFORE ROW trigger must see the rows before its own. Most triggers only compute, so rows stay in their batch until
//! a trigger is about to read a table. Then the trigger pauses, the batch is written, and the trigger resumes.
//!
//! A cascade is a statement too, but all cascades that make one kind of change to one table count as one: BEFORE
//! STATEMENT fires for the first, and AFTER STATEMENT after the last. Once a trigger has seen their transition tables,
//! the next cascade counts as a new statement.

use super::events::queue_event;
use super::partition::to_partition_row;
use super::store::TableStore;
use super::writer::TableWriter;
use crate::Row;
use crate::authority::RoleSource;
use crate::change::RowChange;
use crate::eval::{CallTransaction, Context, Env, TriggerCall, as_owner};
use crate::memory::LIST_ROW_OVERHEAD;
use crate::state::events::{EventAction, EventOrder};
use crate::state::triggers::{QueuedTrigger, StatementTriggers, TableTriggerState, TriggerFiring};
use quorate_planner::catalog::table::trigger::{Events, Timing, Trigger};
use quorate_planner::plan::TableTriggers;
use quorate_txn::{Client, LockMode, LockWait, Transaction};
use quorate_types::error::{Error, Result};
use quorate_types::{Array, Type, Value, interrupt};
use std::sync::Arc;

/// The name by which PostgreSQL sorts the checks and actions of foreign keys among the triggers of a row.
const FOREIGN_KEY_TRIGGER_NAME: &str = "RI_ConstraintTrigger";

impl TriggerFiring {
    /// The enabled triggers of one kind, in order.
    fn enabled_triggers(
        env: &Env,
        triggers: &Arc<TableTriggers>,
        event: Events,
        timing: Timing,
        for_each_row: bool,
    ) -> Vec<TriggerFiring> {
        let is_replica = env.settings.derived().is_replica;
        let fires = |it: &Trigger| {
            it.events.intersects(event)
                && (it.timing, it.for_each_row) == (timing, for_each_row)
                && it.firing.is_enabled(is_replica)
        };
        let places = (0..triggers.list.len()).filter(|place| fires(&triggers.list[*place].trigger));
        let (authority, actor) = env.statement_authority();
        places
            .map(|place| TriggerFiring { triggers: triggers.clone(), place, event, issuer: (authority, actor.role) })
            .collect()
    }

    /// Whether the trigger's WHEN condition holds for the old and the new row.
    async fn applies(&self, context: &mut Context<'_>, rows: &[Value; 2]) -> Result<bool> {
        let Some(condition) = &self.triggers.list[self.place].condition else { return Ok(true) };
        let (width, mut both) = (self.triggers.table.visible_columns().count(), Row::new());
        for (row, end) in rows.iter().zip([width, 2 * width]) {
            if let Value::Record(values) = row {
                both.extend_from_slice(values);
            }
            both.resize(end, Value::Null);
        }
        context.holds(condition, &both).await
    }

    /// The call of the trigger's function. `tables` are the old and new transition tables.
    fn invocation(
        &self,
        env: &mut Env,
        [old, new]: [Value; 2],
        tables: Option<&[Value; 2]>,
    ) -> Result<Box<dyn TriggerCall>> {
        let (trigger, table, text) = (self.trigger(), &self.triggers.table, |text: &str| Value::text(text));
        let arguments = (!trigger.arguments.is_empty()).then(|| {
            Value::Array(Arc::new(Array::with_lower(
                Type::Text,
                trigger.arguments.iter().map(|it| text(it)).collect(),
                0,
            )))
        });
        let variables = vec![
            new,
            old,
            text(&trigger.name),
            text(trigger.timing.sql_keywords()),
            text(if trigger.for_each_row { "ROW" } else { "STATEMENT" }),
            text(self.event.iter_with_names().next().map_or("", |(_, name)| name)),
            Value::Oid(table.id.0),
            text(&table.name),
            text(&table.name),
            text(env.facts.catalog.schema_name(table.schema).unwrap_or_default()),
            Value::Int4(trigger.arguments.len() as i32),
            arguments.unwrap_or_default(),
        ];
        let named = [&trigger.old_table, &trigger.new_table].into_iter().enumerate().filter(|(_, name)| name.is_some());
        let tables = named.map(|(at, _)| tables.map_or(Value::Null, |tables| tables[at].clone())).collect();
        env.facts.upcalls.begin_trigger(env, &self.triggers.list[self.place].call, variables, tables)
    }

    /// Fires a trigger whose result is ignored.
    async fn fire(
        &self,
        (txn, client): (&mut Transaction, &Client),
        env: &mut Env,
        rows: [Value; 2],
        tables: Option<&[Value; 2]>,
    ) -> Result<()> {
        self.invocation(env, rows, tables)?.run(CallTransaction { txn: Some(txn), client }, env).await.map(drop)
    }
}

impl QueuedTrigger {
    pub(super) async fn fire(self, context: &mut Context<'_>) -> Result<()> {
        let tables = context.env.events.statements.transition_tables_for(&self);
        self.firing.fire((&mut *context.txn, context.client), context.env, self.rows, tables.as_ref()).await
    }

    /// Fires the trigger after its statement has ended, unless it was dropped. It runs as the role of that statement if
    /// a SECURITY DEFINER routine has begun or ended since.
    pub(super) async fn fire_deferred(&self, host: (&mut Transaction, &Client), env: &mut Env) -> Result<()> {
        let (firing, rows) = (&self.firing, self.rows.clone());
        if env.facts.catalog.trigger(firing.trigger().id).is_none() {
            return Ok(());
        }
        env.nesting.authority.refuse_restricted("fire deferred trigger")?;
        if [firing.issuer.0, env.nesting.authority] == [RoleSource::Session; 2] {
            return firing.fire(host, env, rows, None).await;
        }
        let env = &mut *as_owner(env, Some(firing.issuer.1), RoleSource::Definer)?;
        firing.fire(host, env, rows, None).await
    }
}

/// Fires the statement triggers of one timing at once.
pub async fn fire_statement(
    context: &mut Context<'_>,
    triggers: &Arc<TableTriggers>,
    (timing, event): (Timing, Events),
) -> Result<()> {
    for firing in TriggerFiring::enabled_triggers(context.env, triggers, event, timing, false) {
        if firing.applies(context, &Default::default()).await? {
            firing.fire((&mut *context.txn, context.client), context.env, Default::default(), None).await?;
        }
    }
    Ok(())
}

/// Begins these kinds of changes to a table.
pub(super) async fn begin_events(
    context: &mut Context<'_>,
    triggers: &Arc<TableTriggers>,
    events: Events,
) -> Result<()> {
    for event in [Events::INSERT, Events::UPDATE, Events::DELETE] {
        if events.intersects(event) {
            begin_event(context, triggers, event).await?;
        }
    }
    Ok(())
}

/// Begins one kind of change unless it is in progress. Returns its index in [`StatementTriggers`].
async fn begin_event(context: &mut Context<'_>, triggers: &Arc<TableTriggers>, event: Events) -> Result<usize> {
    let StatementTriggers { all, open } = &mut context.env.events.statements;
    let place = *open.entry((triggers.table.id, event.0)).or_insert(all.len());
    if place == all.len() {
        let has_tables =
            triggers.list.iter().any(|it| it.trigger.events.intersects(event) && !it.call.tables.is_empty());
        all.push(TableTriggerState { rows: has_tables.then(Default::default), tables: None, ends: 0 });
        fire_statement(context, triggers, (Timing::Before, event)).await?;
    }
    Ok(place)
}

/// Ends these kinds of changes, the last first: their AFTER STATEMENT triggers go to the back of the queue.
pub(super) async fn end_events(context: &mut Context<'_>, triggers: &Arc<TableTriggers>, events: Events) -> Result<()> {
    for event in [Events::DELETE, Events::UPDATE, Events::INSERT] {
        if !events.intersects(event) {
            continue;
        }
        let place = begin_event(context, triggers, event).await?;
        context.env.events.statements.all[place].ends += 1;
        let statement = (place, context.env.events.statements.all[place].ends);
        for firing in TriggerFiring::enabled_triggers(context.env, triggers, event, Timing::After, false) {
            if firing.applies(context, &Default::default()).await? {
                let queued = QueuedTrigger { firing, rows: Default::default(), statement };
                queue_event(context.env, 0, EventOrder::Trigger, EventAction::Trigger(queued))?;
            }
        }
    }
    Ok(())
}

pub(super) fn event_of(change: &RowChange) -> Events {
    match change {
        RowChange::Insert(_) => Events::INSERT,
        RowChange::Update { .. } => Events::UPDATE,
        RowChange::Delete(_) => Events::DELETE,
    }
}

/// A row as a trigger of the table sees it, without the hidden columns.
fn trigger_row_value(triggers: &TableTriggers, row: Option<&Row>) -> Value {
    row.map_or(Value::Null, |row| Value::Record(row[..triggers.table.visible_columns().count()].into()))
}

/// Adds rows that were written to the transition tables, and queues their AFTER ROW triggers.
pub(super) async fn queue_after_row_triggers(
    context: &mut Context<'_>,
    triggers: &Arc<TableTriggers>,
    changes: &[RowChange],
) -> Result<()> {
    let mut end = 0;
    for changes in changes.chunk_by(|one, other| event_of(one) == event_of(other)) {
        let (event, first) = (event_of(&changes[0]), end);
        end += changes.len();
        let place = begin_event(context, triggers, event).await?;
        let firings = TriggerFiring::enabled_triggers(context.env, triggers, event, Timing::After, true);
        if firings.is_empty() && context.env.events.statements.all[place].rows.is_none() {
            continue;
        }
        for (at, change) in (first..).zip(changes) {
            interrupt::spend_and_yield(8).await?;
            let rows = [trigger_row_value(triggers, change.before()), trigger_row_value(triggers, change.after())];
            if let Some(tables) = &mut context.env.events.statements.all[place].rows {
                context.env.memory.charge(&rows, 2 * LIST_ROW_OVERHEAD)?;
                tables
                    .iter_mut()
                    .zip(&rows)
                    .for_each(|(table, row)| table.extend((!row.is_null()).then(|| row.clone())));
            }
            for firing in &firings {
                if firing.applies(context, &rows).await? {
                    queue_row(
                        context.env,
                        at,
                        QueuedTrigger { firing: firing.clone(), rows: rows.clone(), statement: (place, 0) },
                    )?;
                }
            }
        }
    }
    Ok(())
}

fn queue_row(env: &mut Env, row: usize, queued: QueuedTrigger) -> Result<()> {
    if queued.constraint().is_some_and(|(id, deferral)| env.facts.deferred.is_deferred(id, deferral)) {
        env.nesting.authority.refuse_restricted("fire deferred trigger")?;
    }
    let is_early = queued.firing.trigger().name.as_str() < FOREIGN_KEY_TRIGGER_NAME;
    queue_event(
        env,
        row,
        if is_early { EventOrder::EarlyTrigger } else { EventOrder::Trigger },
        EventAction::Trigger(queued),
    )
}

impl TableWriter<'_> {
    /// Fires the BEFORE ROW or INSTEAD OF triggers of one table for the change at `at`, which they may alter. Returns
    /// false if the change is to be skipped. Pending changes are written first if a trigger may read them.
    pub(super) async fn fire_before_row_triggers(
        &mut self,
        context: &mut Context<'_>,
        store: TableStore<'_>,
        event: Events,
        changes: &mut [RowChange],
        at: usize,
    ) -> Result<bool> {
        let Some(triggers) = store.rules.triggers.as_ref().filter(|it| it.has_before_row_triggers()) else {
            return Ok(true);
        };
        let timing = if triggers.table.view.is_some() { Timing::Instead } else { Timing::Before };
        for firing in TriggerFiring::enabled_triggers(context.env, triggers, event, timing, true) {
            if triggers.list[firing.place].condition.as_ref().is_some_and(|it| it.calls_routine()) {
                self.flush(context, changes, at).await?;
            }
            let seen = |row: Option<&Row>| match (row, store.leaf) {
                (Some(row), Some(leaf)) => trigger_row_value(triggers, Some(&to_partition_row(Some(leaf), row))),
                _ => trigger_row_value(triggers, row),
            };
            let old = seen(changes[at].before().filter(|_| event != Events::INSERT));
            let rows = [old, seen(changes[at].after().filter(|_| event != Events::DELETE))];
            if !firing.applies(context, &rows).await? {
                continue;
            }
            let invocation = firing.invocation(context.env, rows, None)?;
            let Value::Record(values) = self.call_before_trigger(context, invocation, changes, at).await? else {
                return Ok(false);
            };
            if event == Events::INSERT
                && triggers.table.triggers.iter().all(|own| own.id != firing.trigger().id)
                && !store.accepts_row(context.env, &values)?
                && !matches!(seen(changes[at].after()), Value::Record(given) if given == values)
            {
                return Err(moved_partition_error(store, &firing));
            }
            if let (RowChange::Insert(new) | RowChange::Update { new, .. }, false) =
                (&mut changes[at], event == Events::DELETE)
            {
                for (own, value) in values.iter().enumerate() {
                    new[store.leaf.and_then(|leaf| leaf.places[own]).unwrap_or(own)].clone_from(value);
                }
            }
        }
        if let (RowChange::Update { old, new }, true) = (&changes[at], event == Events::UPDATE) {
            lock_changed_key(context, store, old, new).await?;
        }
        Ok(true)
    }

    async fn call_before_trigger(
        &mut self,
        context: &mut Context<'_>,
        mut invocation: Box<dyn TriggerCall>,
        changes: &mut [RowChange],
        at: usize,
    ) -> Result<Value> {
        if self.has_pending_before(at) {
            let host = CallTransaction { txn: Some(&mut *context.txn), client: context.client };
            if let Some(result) = invocation.compute(host, context.env).await? {
                return Ok(result);
            }
            self.flush(context, changes, at).await?;
        }
        invocation.run(CallTransaction { txn: Some(&mut *context.txn), client: context.client }, context.env).await
    }
}

/// The error for a BEFORE trigger that moves a row to another partition: it fires after the partition has been chosen.
fn moved_partition_error(store: TableStore<'_>, firing: &TriggerFiring) -> Error {
    let message = "moving row to another partition during a BEFORE FOR EACH ROW trigger is not supported";
    let (trigger, table) = (&firing.trigger().name, &store.layout.table.name);
    let detail = format!("Before executing trigger \"{trigger}\", the row was to be in partition \"{table}\".");
    Error::unsupported(message, "Compute the key in the statement, or in a default.").with_detail(detail)
}

/// A trigger that changes a key which may have children needs a stronger lock than its statement took.
async fn lock_changed_key(context: &mut Context<'_>, store: TableStore<'_>, old: &Row, new: &Row) -> Result<()> {
    let table = &store.layout.table;
    if table.referenced_by.is_empty() && store.rules.above.iter().all(|split| split.table.referenced_by.is_empty()) {
        return Ok(());
    }
    let (old, new) = (to_partition_row(store.leaf, old), to_partition_row(store.leaf, new));
    let keys = table.all_indexes().filter(|index| index.unique).flat_map(|index| table.key_positions(index));
    if Vec::from_iter(keys).iter().any(|place| old[*place] != new[*place]) {
        context.txn.get(&store.layout.primary.row_key(&old), Some((LockMode::Update, LockWait::Wait))).await?;
    }
    Ok(())
}
