//! Triggers.
//!
//! ```text
//!   BEFORE STATEMENT ─► for each row: BEFORE ROW or INSTEAD OF ─► write ─► queue
//!                    ─► cascades and checks ─► AFTER ROW ─► AFTER STATEMENT          deferred ones: at the commit
//! ```
//! A BEFORE ROW trigger must see the rows before its own. Most only compute, so rows stay in their batch until a trigger is about
//! to look at a table: it pauses, the batch is written, and it goes on.

use super::super::memory::LISTED;
use super::super::routine::{Authority, Host, Invocation, as_owner};
use super::super::{Context, Env, Row};
use super::events::{Cause, Check, check_later};
use super::writer::{Change, TableWriter};
use quorate_planner::catalog::RoleId;
use quorate_planner::catalog::trigger::{Events, Timing, Trigger};
use quorate_planner::plan::Triggers;
use quorate_txn::{Client, LockMode, LockWait, Transaction};
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{Array, Type, Value, interrupt};
use std::collections::VecDeque;
use std::ops::Range;
use std::sync::Arc;

/// One trigger for one event.
#[derive(Clone, Debug)]
pub(super) struct Firing {
    triggers: Arc<Triggers>,
    place: usize,
    event: Events,
    /// The authority and the role of the statement that has caused the event.
    issuer: (Authority, RoleId),
}

/// The triggers that wait for the end of a statement.
#[derive(Default)]
pub(super) struct Pending {
    /// Each with the old and the new row.
    rows: VecDeque<(Firing, [Value; 2])>,
    changes: Vec<Changed>,
}

/// One kind of change that a statement makes to one table.
struct Changed {
    triggers: Arc<Triggers>,
    event: Events,
    /// The old and the new rows, if a trigger has transition tables.
    tables: Option<[Vec<Value>; 2]>,
}

impl Pending {
    pub(super) fn is_empty(&self) -> bool {
        self.changes.is_empty()
    }

    fn place_of(&self, triggers: &Triggers, event: Events) -> Option<usize> {
        self.changes.iter().position(|known| known.triggers.table.id == triggers.table.id && known.event == event)
    }
}

impl Firing {
    /// The enabled triggers of one kind, in order.
    fn all(env: &Env, triggers: &Arc<Triggers>, event: Events, timing: Timing, for_each_row: bool) -> Vec<Firing> {
        let is_replica = env.settings.derived().is_replica;
        let fires = |it: &Trigger| {
            it.events.has(event) && (it.timing, it.for_each_row) == (timing, for_each_row) && it.is_enabled(is_replica)
        };
        let places = (0..triggers.list.len()).filter(|place| fires(&triggers.list[*place].trigger));
        let (authority, actor) = env.issuer();
        places
            .map(|place| Firing { triggers: triggers.clone(), place, event, issuer: (authority, actor.role) })
            .collect()
    }

    fn trigger(&self) -> &Trigger {
        &self.triggers.list[self.place].trigger
    }

    /// Whether its WHEN holds for the old and the new row.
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

    /// The call of its function. `tables` are all old and all new rows.
    fn invocation(&self, env: &mut Env, [old, new]: [Value; 2], tables: Option<&[Value; 2]>) -> Result<Invocation> {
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
            text(trigger.timing.words()),
            text(if trigger.for_each_row { "ROW" } else { "STATEMENT" }),
            text(self.event.each().next().map_or("", |(_, name)| name)),
            Value::Oid(table.id.0),
            text(&table.name),
            text(&table.name),
            text(env.facts.catalog.schema_name(table.schema).unwrap_or_default()),
            Value::Int4(trigger.arguments.len() as i32),
            arguments.unwrap_or_default(),
        ];
        let named = [&trigger.old_table, &trigger.new_table].into_iter().enumerate().filter(|(_, name)| name.is_some());
        let tables = named.map(|(at, _)| tables.map_or(Value::Null, |tables| tables[at].clone())).collect();
        Ok(Invocation::new(env, &self.triggers.list[self.place].call, variables)?.with_tables(tables))
    }

    /// Fires a deferred trigger. Its role is that of its statement if a SECURITY DEFINER routine has begun or ended since.
    pub(super) async fn fire_deferred(
        &self,
        host: (&mut Transaction, &Client),
        env: &mut Env,
        rows: [Value; 2],
    ) -> Result<()> {
        env.nesting.authority.refuse_restricted("fire deferred trigger")?;
        if [self.issuer.0, env.nesting.authority] == [Authority::Session; 2] {
            return self.fire(host, env, rows, None).await;
        }
        let env = &mut *as_owner(env, Some(self.issuer.1), Authority::Definer)?;
        self.fire(host, env, rows, None).await
    }

    /// Fires a trigger whose result does not count.
    pub(super) async fn fire(
        &self,
        (txn, client): (&mut Transaction, &Client),
        env: &mut Env,
        rows: [Value; 2],
        tables: Option<&[Value; 2]>,
    ) -> Result<()> {
        self.invocation(env, rows, tables)?.run(Host { txn: Some(txn), client }, env).await.map(drop)
    }
}

/// Fires the statement triggers of one timing.
pub async fn fire_statement(
    context: &mut Context<'_>,
    triggers: &Arc<Triggers>,
    (timing, event): (Timing, Events),
    tables: Option<&[Value; 2]>,
) -> Result<()> {
    for firing in Firing::all(context.env, triggers, event, timing, false) {
        if firing.applies(context, &Default::default()).await? {
            firing.fire((&mut *context.txn, context.client), context.env, Default::default(), tables).await?;
        }
    }
    Ok(())
}

/// Begins those of these kinds of changes that the statement has not made to the table yet.
pub(super) async fn begin(context: &mut Context<'_>, triggers: &Arc<Triggers>, events: Events) -> Result<()> {
    for event in [Events::INSERT, Events::UPDATE, Events::DELETE] {
        if !events.has(event) || context.env.events.triggers.place_of(triggers, event).is_some() {
            continue;
        }
        let has_tables =
            triggers.list.iter().any(|bound| bound.trigger.events.has(event) && !bound.call.tables.is_empty());
        let changed = Changed { triggers: triggers.clone(), event, tables: has_tables.then(Default::default) };
        context.env.events.triggers.changes.push(changed);
        fire_statement(context, triggers, (Timing::Before, event), None).await?;
    }
    Ok(())
}

fn event_of(change: &Change) -> Events {
    match change {
        Change::Insert(_) => Events::INSERT,
        Change::Update { .. } => Events::UPDATE,
        Change::Delete(_) => Events::DELETE,
    }
}

/// The old and the new row of a change as values, without the hidden column.
fn rows_of(triggers: &Triggers, change: &Change) -> [Value; 2] {
    let width = triggers.table.visible_columns().count();
    [change.before(), change.after()].map(|row| row.map_or(Value::Null, |row| Value::Record(row[..width].into())))
}

/// Queues the AFTER ROW triggers of rows that were written.
pub(super) async fn rows_written(
    context: &mut Context<'_>,
    triggers: &Arc<Triggers>,
    changes: &[Change],
) -> Result<()> {
    for changes in changes.chunk_by(|one, other| event_of(one) == event_of(other)) {
        let event = event_of(&changes[0]);
        begin(context, triggers, event).await?;
        let firings = Firing::all(context.env, triggers, event, Timing::After, true);
        let place = context.env.events.triggers.place_of(triggers, event).unwrap_or_default();
        if firings.is_empty() && context.env.events.triggers.changes[place].tables.is_none() {
            continue;
        }
        for change in changes {
            interrupt::turn(8).await?;
            let rows = rows_of(triggers, change);
            context.env.memory.charge(&rows, (1 + firings.len()) * 2 * LISTED)?;
            for (table, row) in context.env.events.triggers.changes[place].tables.iter_mut().flatten().zip(&rows) {
                table.extend((!row.is_null()).then(|| row.clone()));
            }
            for firing in &firings {
                if firing.applies(context, &rows).await? {
                    queue(context.env, firing.clone(), rows.clone())?;
                }
            }
        }
    }
    Ok(())
}

fn queue(env: &mut Env, firing: Firing, rows: [Value; 2]) -> Result<()> {
    let (table, constraint, deferral) =
        (firing.triggers.table.id, firing.trigger().id, firing.trigger().deferral.unwrap_or_default());
    if env.facts.deferred.defers(constraint, deferral) {
        env.nesting.authority.refuse_restricted("fire deferred trigger")?;
        return check_later(
            env,
            Check { table, constraint, deferral, values: rows.into(), cause: Cause::Trigger(firing) },
        );
    }
    env.events.triggers.rows.push_back((firing, rows));
    Ok(())
}

/// Fires the AFTER triggers of a statement.
pub(super) async fn finish(context: &mut Context<'_>) -> Result<()> {
    let mut pending = std::mem::take(&mut context.env.events.triggers);
    let as_array = |rows: Vec<Value>| Value::Array(Arc::new(Array::new(Type::Record, rows)));
    let tables: Vec<Option<[Value; 2]>> =
        pending.changes.iter_mut().map(|it| it.tables.take().map(|rows| rows.map(as_array))).collect();
    while let Some((firing, rows)) = pending.rows.pop_front() {
        let own = pending.place_of(&firing.triggers, firing.event).and_then(|place| tables[place].as_ref());
        firing.fire((&mut *context.txn, context.client), context.env, rows, own).await?;
    }
    // Of the changes to one table, PostgreSQL ends first what it began last.
    for group in pending.changes.chunk_by(|one, other| one.triggers.table.id == other.triggers.table.id) {
        for Changed { triggers, event, .. } in group.iter().rev() {
            let own = pending.place_of(triggers, *event).and_then(|place| tables[place].as_ref());
            fire_statement(context, triggers, (Timing::After, *event), own).await?;
        }
    }
    Ok(())
}

impl TableWriter<'_> {
    /// Whether code runs between reading a row and writing it.
    pub(super) fn is_reentrant(&self, context: &Context<'_>) -> bool {
        self.rules.has_triggers_before() || context.env.nesting.calls.may_write()
    }

    /// Takes out of a list, which has an item for each change of the last batch, those of the changes that triggers skipped.
    pub(super) fn drop_skipped<T>(&self, items: &mut Vec<T>) {
        if !self.skipped.is_empty() {
            let mut places = 0..;
            items.retain(|_| places.next().is_some_and(|place| self.skipped.binary_search(&place).is_err()));
        }
    }

    /// Shows the rows that went to partitions to the statement triggers of the table above them.
    pub(super) async fn fill_transition_tables(&self, context: &mut Context<'_>, changes: &[Change]) -> Result<()> {
        let Some(triggers) = &self.rules.triggers else { return Ok(()) };
        for at in (0..changes.len()).filter(|at| self.skipped.binary_search(at).is_err()) {
            rows_written(context, triggers, &changes[at..=at]).await?;
        }
        Ok(())
    }

    /// As `apply`, for a statement with triggers or with functions that write.
    pub(super) async fn apply_with_triggers(
        &mut self,
        context: &mut Context<'_>,
        changes: &mut [Change],
    ) -> Result<()> {
        self.skipped.clear();
        let mut first = 0;
        for at in 0..changes.len() {
            if !self.fire_before(context, changes, &mut first, at).await? {
                self.write_part(context, changes, first..at).await?;
                self.skipped.push(at);
                first = at + 1;
            }
        }
        let rest = first..changes.len();
        self.write_part(context, changes, rest).await
    }

    /// Fires the BEFORE ROW triggers of one change, which may alter it; false if it is to be skipped.
    pub(super) async fn before_row(&mut self, context: &mut Context<'_>, change: &mut Change) -> Result<bool> {
        if !self.is_reentrant(context) {
            return Ok(true);
        }
        let changes = std::slice::from_mut(change);
        let goes_on = Box::pin(self.fire_before(context, changes, &mut 0, 0)).await?;
        if goes_on {
            Box::pin(self.must_be_unchanged(context, changes)).await?;
        }
        Ok(goes_on)
    }

    /// The same for the change at `at`. Those from `first` on are not written yet, and are if a trigger may look at them.
    async fn fire_before(
        &mut self,
        context: &mut Context<'_>,
        changes: &mut [Change],
        first: &mut usize,
        at: usize,
    ) -> Result<bool> {
        let Some(triggers) = self.rules.triggers.clone() else { return Ok(true) };
        let (event, is_view) = (event_of(&changes[at]), triggers.table.view.is_some());
        begin(context, &triggers, event).await?;
        let firings =
            Firing::all(context.env, &triggers, event, if is_view { Timing::Instead } else { Timing::Before }, true);
        for firing in firings {
            self.place = at;
            if triggers.list[firing.place].condition.as_ref().is_some_and(|it| it.calls_routine()) {
                self.write_part(context, changes, std::mem::replace(first, at)..at).await?;
            }
            let rows = rows_of(&triggers, &changes[at]);
            if !firing.applies(context, &rows).await? {
                continue;
            }
            let (mut invocation, mut result) = (firing.invocation(context.env, rows, None)?, None);
            if *first < at {
                result = invocation
                    .compute(Host { txn: Some(&mut *context.txn), client: context.client }, context.env)
                    .await?;
            }
            if result.is_none() {
                self.write_part(context, changes, std::mem::replace(first, at)..at).await?;
                result = Some(
                    invocation.run(Host { txn: Some(&mut *context.txn), client: context.client }, context.env).await?,
                );
            }
            let Some(Value::Record(values)) = result else { return Ok(false) };
            if let Change::Insert(new) | Change::Update { new, .. } = &mut changes[at] {
                new.iter_mut().zip(values.iter()).for_each(|(own, value)| own.clone_from(value));
            }
        }
        Ok(true)
    }

    async fn write_part(
        &mut self,
        context: &mut Context<'_>,
        changes: &mut [Change],
        part: Range<usize>,
    ) -> Result<()> {
        if part.is_empty() || self.layout.table.plain_view().is_some() {
            return Ok(());
        }
        let (first, changes) = (part.start, &mut changes[part]);
        self.must_be_unchanged(context, changes).await?;
        let written = Box::pin(self.apply_plainly(context, changes)).await;
        self.place += first;
        written
    }

    /// The old rows were read before the code ran that may have changed them; their index entries are found by them. A trigger
    /// that changes a key also needs a stronger lock than its statement took.
    async fn must_be_unchanged(&mut self, context: &mut Context<'_>, changes: &[Change]) -> Result<()> {
        let (layout, table) = (&self.layout, &self.layout.table);
        let may_differ = context.env.effects.get_mut().nested.written.contains(&table.id);
        let keys: Vec<usize> = match self.rules.triggers.is_some() && !table.referenced_by.is_empty() {
            true => {
                table.all_indexes().filter(|index| index.unique).flat_map(|index| table.key_places(index)).collect()
            }
            false => Vec::new(),
        };
        for change in changes {
            let changes_key = matches!(change, Change::Update { .. }) && !change.keeps(&keys);
            let Some(old) = change.before().filter(|_| may_differ || changes_key) else { continue };
            let lock = changes_key.then_some((LockMode::Update, LockWait::Wait));
            let stored = context.txn.get(&layout.primary.row_key(old), lock).await?;
            if stored.map(|value| layout.decode(&value)).transpose()?.as_ref() != Some(old) {
                let verb = if change.after().is_some() { "updated" } else { "deleted" };
                let message =
                    format!("tuple to be {verb} was already modified by an operation triggered by the current command");
                let hint =
                    "Consider using an AFTER trigger instead of a BEFORE trigger to propagate changes to other rows.";
                return Err(Error::new(SqlState::TRIGGERED_DATA_CHANGE_VIOLATION, message).with_hint(hint));
            }
        }
        Ok(())
    }
}
