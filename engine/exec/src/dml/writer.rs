//! `TableWriter`: the one order of steps for every row, whichever statement or foreign key writes it.
//!
//! ```text
//!   admit, row by row   route ─► BEFORE ROW or INSTEAD OF ─► route again ─► generated columns ─► policies ─► NOT NULL, CHECK
//!                       ON CONFLICT (`conflict.rs`) leaves the row out, or admits an update in its place
//!   flush, in batches   the record, if the table is published ─► keys and rows (`store.rs`) ─► check options ─► transition
//!                       tables ─► events, in the order of the rows
//! ```
//! A plain table has nothing to route, and a view nothing to store. Admitted rows are batched until code that may read
//! them is about to run. The row of a plan for one key first tries the same steps without waiting (`single.rs`).
//!
//! Invariant: the caller's changes stay in the columns of the table that it names; a partition gets copies, unless it is the
//! statement's only one and has the same columns.

use super::changed_rows::changed_by_trigger_error;
use super::constraints::cascade;
use super::constraints::check_option::CheckOptionEvaluator;
use super::encoding::large_values::rebuild_error_with_full_row;
use super::partition::{self, RoutedChange};
use super::single::SingleRowWriter;
use super::store::TableStore;
use super::{Row, record, trigger};
use crate::change::RowChange;
use crate::eval::{Context, Env};
use crate::key_changes::record_partition_move;
use crate::layout::TableLayout;
use crate::state::events::RowChangePart;
use quorate_net::runtime::box_in_place;
use quorate_planner::catalog::table::trigger::Events;
use quorate_planner::plan::security::PolicyEvent;
use quorate_planner::plan::{ForeignKeyAction, WriteRules};
use quorate_storage::Feature;
use quorate_txn::StatementSnapshot;
use quorate_types::error::{Error, Result, SqlState};
use std::sync::Arc;

/// Writes changes of one table or view.
pub struct TableWriter<'r> {
    pub(super) layout: Arc<TableLayout>,
    pub(super) rules: &'r WriteRules,
    /// The referential actions of the whole statement, including those of other tables.
    actions: &'r Arc<[ForeignKeyAction]>,
    /// The position in the last batch of the change that an error is attributed to.
    pub(super) place: usize,
    /// The positions of the skipped changes of the last batch, in order.
    pub(super) skipped: Vec<usize>,
    /// The first change that is admitted and not written.
    pub(super) first: usize,
    /// The copies of those changes for partitions.
    pub(super) routed: Vec<RoutedChange>,
    /// Whether the updates come from ON CONFLICT.
    pub(super) is_upsert: bool,
    pub(super) conditions: CheckOptionEvaluator,
}

impl<'r> TableWriter<'r> {
    /// A writer for the table that a statement names.
    pub fn new(layout: Arc<TableLayout>, rules: &'r WriteRules) -> TableWriter<'r> {
        TableWriter {
            layout,
            rules,
            actions: &rules.referenced_by,
            place: 0,
            skipped: Vec::new(),
            first: 0,
            routed: Vec::new(),
            is_upsert: false,
            conditions: CheckOptionEvaluator::default(),
        }
    }

    /// The writer as a part of the statement that has these actions.
    pub(super) fn with_foreign_key_actions(self, actions: &'r Arc<[ForeignKeyAction]>) -> TableWriter<'r> {
        TableWriter { actions, ..self }
    }

    /// Checks and writes a batch in which no row occurs twice. Afterwards it holds the rows as they were written. The
    /// statement must end with [`finish_statement`](super::finish_statement).
    pub async fn apply(&mut self, context: &mut Context<'_>, changes: &mut [RowChange]) -> Result<()> {
        self.skipped.clear();
        self.first = 0;
        if let [change] = changes
            && should_try_single_row_path(context, change)
            && SingleRowWriter::of(context).is_some_and(|writer| writer.apply(context, change).is_some())
        {
            return Ok(());
        }
        let (since, mut end, mut refusal) = (context.txn.snapshot(), 0, None);
        while end < changes.len() && refusal.is_none() {
            match self.admit_change(context, changes, end, since).await {
                Ok(()) => end += 1,
                Err(error) => refusal = Some((self.place, postpone_row_error(error)?)),
            }
        }
        self.flush(context, changes, end).await?;
        let Some((place, refusal)) = refusal else { return Ok(()) };
        self.place = place;
        Err(refusal)
    }

    /// Removes the items of skipped changes from a list that has one item per change of the last batch.
    pub(super) fn drop_skipped<T>(&self, items: &mut Vec<T>) {
        if !self.skipped.is_empty() {
            let mut places = 0..;
            items.retain(|_| places.next().is_some_and(|place| self.skipped.binary_search(&place).is_err()));
        }
    }

    /// Takes the change at `at` through the steps before it is stored. Its old row was read at `since`.
    pub(super) async fn admit_change(
        &mut self,
        context: &mut Context<'_>,
        changes: &mut [RowChange],
        at: usize,
        since: StatementSnapshot,
    ) -> Result<()> {
        self.place = at;
        let (layout, rules) = (self.layout.clone(), self.rules);
        let from = partition::route(context.env, rules, &changes[at])?;
        let mut store = partition::partition_store(&layout, rules, from);
        if !rules.policies.is_empty() && changes[at].before().is_some() {
            let old = changes[at].before().map_or(&[][..], Vec::as_slice);
            let event = if changes[at].after().is_some() { PolicyEvent::MergeUpdate } else { PolicyEvent::MergeDelete };
            box_in_place(|| self.conditions.enforce_policies(context, rules, event, old)).await?;
        }
        if store.rules.triggers.is_some() {
            let event = trigger::event_of(&changes[at]);
            if !box_in_place(|| self.fire_before_row_triggers(context, store, event, changes, at)).await? {
                return box_in_place(|| self.skip(context, changes, at)).await;
            }
            if layout.table.non_materialized_view().is_some() {
                return Ok(());
            }
        }
        let mut to = from;
        if let (RowChange::Update { new, .. }, false) = (&changes[at], store.rules.above.is_empty() || store.is_sole())
        {
            to = partition::route_updated_row(context.env, (rules, store), new, self.is_upsert)?;
        }
        if to != from {
            let source = std::mem::replace(&mut store, partition::partition_store(&layout, rules, to));
            if !box_in_place(|| self.move_to_partition(context, (from, source, store), changes, at, since)).await? {
                return Ok(());
            }
        }
        let mut copy = match store.leaf {
            Some(leaf) if needs_partition_copies(rules) => {
                Some(partition::to_partition_change(leaf, &changes[at], to != from))
            }
            _ => None,
        };
        if let RowChange::Insert(row) | RowChange::Update { new: row, .. } = copy.as_mut().unwrap_or(&mut changes[at]) {
            store.fill_generated_values(context.env, context.txn, row)?;
            if let Some(copy) = &copy {
                partition::copy_back_generated_values(store, copy.row(), &mut changes[at]);
            }
            if !rules.policies.is_empty() {
                let event = if changes[at].before().is_some() { PolicyEvent::Update } else { PolicyEvent::Insert };
                box_in_place(|| self.conditions.enforce_policies(context, rules, event, changes[at].row())).await?;
            }
            let row = copy.as_ref().unwrap_or(&changes[at]).row();
            if let Err(error) = store.check_columns(context.env, row) {
                return box_in_place(|| {
                    rebuild_error_with_full_row(context, store, row, error, |env, row| store.check_columns(env, row))
                })
                .await;
            }
            for check in &store.rules.checks {
                if context.env.nesting.calls.may_write() && !self.is_upsert && check.condition.calls_routine() {
                    box_in_place(|| self.flush(context, changes, at)).await?;
                }
                let row = copy.as_ref().unwrap_or(&changes[at]).row();
                if context.value(&check.condition, row).await?.as_bool() == Some(false) {
                    let violated = |env: &Env, row: &Row| {
                        super::constraints::violation::check(env, &store.layout.table, &check.name, row)
                    };
                    let error = violated(context.env, row);
                    return box_in_place(|| {
                        rebuild_error_with_full_row(context, store, row, error, |env, row| Err(violated(env, row)))
                    })
                    .await;
                }
            }
        }
        let own = copy.as_mut().unwrap_or(&mut changes[at]);
        if context.txn.snapshot() != since {
            check_row_unchanged(context, store, own, since)?;
        }
        if let (RowChange::Insert(row) | RowChange::Update { new: row, .. }, false) =
            (own, store.rules.indexes.is_empty())
        {
            store.layout.compute_new_index_values(context.env, store.rules, row)?;
        }
        if let Some(change) = copy {
            let half = if to == from { RowChangePart::Whole } else { RowChangePart::Arrives };
            self.routed.push(RoutedChange { leaf: to, origin: at, half, change });
        }
        Ok(())
    }

    /// Deletes a moving row from its old partition, and prepares its insertion into the new one, with the triggers of
    /// both. Returns false if a trigger has cancelled the move.
    async fn move_to_partition(
        &mut self,
        context: &mut Context<'_>,
        (leaf, source, target): (usize, TableStore<'_>, TableStore<'_>),
        changes: &mut [RowChange],
        at: usize,
        since: StatementSnapshot,
    ) -> Result<bool> {
        partition::check_cross_partition_move(context.env, self.rules, source)?;
        if !self.fire_before_row_triggers(context, source, Events::DELETE, changes, at).await? {
            return self.skip(context, changes, at).await.map(|()| false);
        }
        let old = changes[at].before().map_or(&[][..], Vec::as_slice);
        let change = RowChange::Delete(partition::to_partition_row(source.leaf, old));
        check_row_unchanged(context, source, &change, since)?;
        self.routed.push(RoutedChange { leaf, origin: at, half: RowChangePart::Leaves, change });
        if self.fire_before_row_triggers(context, target, Events::INSERT, changes, at).await? {
            return Ok(true);
        }
        // The row is gone and does not count, as in PostgreSQL.
        if let RowChange::Update { old, .. } = &mut changes[at] {
            changes[at] = RowChange::Delete(std::mem::take(old));
        }
        self.flush(context, changes, at + 1).await?;
        self.skipped.push(at);
        Ok(false)
    }

    /// Skips the change at `at`, and keeps the pending changes contiguous.
    pub(super) async fn skip(&mut self, context: &mut Context<'_>, changes: &mut [RowChange], at: usize) -> Result<()> {
        self.flush(context, changes, at).await?;
        self.skipped.push(at);
        self.first = at + 1;
        Ok(())
    }

    /// Whether there are pending changes before the one at `at`.
    pub(super) fn has_pending_before(&self, at: usize) -> bool {
        self.first < at || !self.routed.is_empty()
    }

    /// Writes the admitted changes before `end`, and queues their events.
    pub(super) async fn flush(
        &mut self,
        context: &mut Context<'_>,
        changes: &mut [RowChange],
        end: usize,
    ) -> Result<()> {
        if !self.has_pending_before(end) {
            return Ok(());
        }
        let (rules, first, queued) = (self.rules, std::mem::replace(&mut self.first, end), context.env.events.len());
        let changes = &mut changes[first..end];
        if needs_partition_copies(rules) {
            box_in_place(|| self.store_routed(context, first)).await?;
        } else if self.layout.table.non_materialized_view().is_none() {
            let (store, mut blamed) = (partition::partition_store(&self.layout, rules, 0), 0);
            if record::is_recorded(context, store.layout) {
                let (time, numbers) =
                    (record::format::next_entry_time(context.txn), Vec::from_iter(0..changes.len() as u64));
                box_in_place(|| record::record_batch(context, store, time, changes, &numbers)).await?;
            }
            if let Err(error) = store.write(context, changes, &mut blamed).await {
                self.place = first + blamed;
                return Err(error);
            }
            if let (Some(leaf), false) = (store.leaf, self.actions.is_empty()) {
                let keys = (store.rules.table.id, Some(leaf.referring.as_slice()));
                cascade::queue_referential_actions(context.env, self.actions, keys, changes)?;
            }
        }
        if !rules.check_options.is_empty() {
            box_in_place(|| self.conditions.enforce_check_options(context, rules, changes)).await?;
        }
        if let Some(triggers) = &rules.triggers {
            box_in_place(|| trigger::queue_after_row_triggers(context, triggers, changes)).await?;
        }
        if !self.actions.is_empty() {
            cascade::queue_referential_actions(context.env, self.actions, (rules.table.id, None), changes)?;
        }
        if context.env.events.len() > queued {
            context.env.events.sort_batch_events(queued, &context.env.facts.deferred);
        }
        Ok(())
    }

    /// Writes the copies for partitions, one partition at a time. `first` is the position of the first of their
    /// changes.
    async fn store_routed(&mut self, context: &mut Context<'_>, first: usize) -> Result<()> {
        let time = record::format::next_entry_time(context.txn);
        for (leaf, mut changes, origins) in partition::group_by_partition(std::mem::take(&mut self.routed)) {
            let (store, queued, mut blamed) =
                (partition::partition_store(&self.layout, self.rules, leaf), context.env.events.len(), 0);
            if record::is_recorded(context, store.layout) {
                // A row that moves leaves before it arrives.
                let number = |(origin, half): &(usize, RowChangePart)| {
                    2 * *origin as u64 + u64::from(*half == RowChangePart::Arrives)
                };
                let numbers = Vec::from_iter(origins.iter().map(number));
                box_in_place(|| record::record_batch(context, store, time, &changes, &numbers)).await?;
            }
            for (change, (_, half)) in changes.iter().zip(&origins) {
                if *half == RowChangePart::Leaves && context.client.version().has(Feature::LockRules) {
                    record_partition_move(context.txn, &store.layout.primary.row_key(change.row())).await?;
                }
            }
            if let Err(error) = store.write(context, &mut changes, &mut blamed).await {
                self.place = origins[blamed].0;
                return Err(error);
            }
            if let Some(triggers) = &store.rules.triggers {
                trigger::queue_after_row_triggers(context, triggers, &changes).await?;
            }
            let keys = store.leaf.map(|leaf| leaf.referring.as_slice());
            cascade::queue_referential_actions(context.env, self.actions, (store.rules.table.id, keys), &changes)?;
            context.env.events.renumber(queued, |row| (origins[row].0 - first, origins[row].1));
        }
        Ok(())
    }
}

/// Whether the change is that of a plan for one key whose operators have run for the sake of its source. The fused operator gives up
/// a repeatable INSERT only because of its write.
fn should_try_single_row_path(context: &Context<'_>, change: &RowChange) -> bool {
    context.program.point.as_ref().is_some_and(|point| !point.is_repeatable || change.before().is_some())
}

/// Whether partitions get copies of the changes.
fn needs_partition_copies(rules: &WriteRules) -> bool {
    matches!(&rules.routing, Some(routing) if !routing.is_direct)
}

/// The refusal of a row is postponed until the rows before it are written, since their errors come first. Other errors are not.
pub(super) fn postpone_row_error(error: Error) -> Result<Error> {
    let is_refusal = |state: SqlState| state.as_str().starts_with("23") || state == SqlState::INSUFFICIENT_PRIVILEGE;
    if error.sqlstate().is_some_and(is_refusal) { Ok(error) } else { Err(error) }
}

/// Fails if code has changed the old row of a change since it was read: its index entries are found by its values.
fn check_row_unchanged(
    context: &Context<'_>,
    store: TableStore<'_>,
    change: &RowChange,
    since: StatementSnapshot,
) -> Result<()> {
    let Some(old) = change.before() else { return Ok(()) };
    if context.txn.written_since(&store.layout.primary.row_key(old), since)?.is_none() {
        return Ok(());
    }
    Err(changed_by_trigger_error(if change.after().is_some() { "updated" } else { "deleted" }))
}
