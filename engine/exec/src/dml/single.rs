//! `SingleRowWriter`: the steps of `writer.rs` and `store.rs` as plain calls, for the one row of a plan for one key (`point.rs`).
//!
//! ```text
//!   check   generated columns ─► NOT NULL, CHECK ─► values of index expressions ─► unique keys are free ─► parents exist
//!   write   the row ─► its index entries
//! ```
//! Both return `None` to decline: for a violation, a read that must wait, or a row with large values. The
//! [`TableWriter`](super::TableWriter) then takes the same change through its steps, and makes the error or waits.
//!
//! Invariant: a step that declines leaves no write and no event.

use super::constraints::foreign_key;
use super::constraints::unique::is_free_now;
use super::store::TableStore;
use super::{partition, record, refuse_newer_values};
use crate::change::RowChange;
use crate::eval::{Context, Env};
use crate::keys::IndexLayout;
use crate::layout::{NewEntryAction, OldEntryAction, PairBuffer, new_pair_buffer};
use crate::program::rules_of;
use quorate_planner::plan::WriteRules;
use quorate_txn::Transaction;
use quorate_types::Value;

/// The most bytes that a buffer keeps for the next statement.
const MAX_RETAINED_BUFFER_BYTES: usize = 16 << 10;

/// The buffers of a [`SingleRowWriter`].
#[derive(Debug, Default)]
pub struct WriterBuffers {
    /// The row in the primary index.
    row: PairBuffer,
    /// The old and the new entry of the row in a secondary index.
    entries: [PairBuffer; 2],
}

impl WriterBuffers {
    /// Frees the buffers that a wide row has grown.
    pub fn limit_size(&mut self) {
        let [before, after] = &mut self.entries;
        for pair in [&mut self.row, before, after] {
            if pair.0.capacity() + pair.1.capacity() > MAX_RETAINED_BUFFER_BYTES {
                *pair = PairBuffer::default();
            }
        }
    }
}

/// Writes one change of the table that a plan for one key names.
pub struct SingleRowWriter<'p> {
    /// The rules of that table. Those of `store` differ if it is partitioned.
    rules: &'p WriteRules,
    store: TableStore<'p>,
    /// The primary index of the parent, for each foreign key of `store`.
    parents: &'p [IndexLayout],
}

impl<'p> SingleRowWriter<'p> {
    /// The writer of the running statement, unless its write needs more than these steps.
    pub fn of(context: &Context<'p>) -> Option<SingleRowWriter<'p>> {
        let (program, env) = (context.program, &*context.env);
        let (rules, parents) = (rules_of(&program.plan.body)?, program.point.as_ref()?.parents.as_slice());
        let store = partition::partition_store(program.target.as_deref()?, rules, 0);
        let is_special = env.nesting.retries_steps || env.profile.is_some() || env.settings.derived().is_replica;
        (!is_special && !record::is_recorded(context, store.layout)).then_some(SingleRowWriter {
            rules,
            store,
            parents,
        })
    }

    /// Takes a change through both steps. If it declines, the change is as good as before.
    pub(super) fn apply(&self, context: &mut Context<'_>, change: &mut RowChange) -> Option<()> {
        let mut pairs = WriterBuffers { row: new_pair_buffer(), entries: Default::default() };
        let done = self.check(context, change, &mut pairs).and_then(|()| self.write(context, change, &mut pairs));
        change.truncate(self.store.layout.table.columns.len());
        done
    }

    /// Completes a change and checks it against all constraints. Leaves its pair of the primary index in `pairs`.
    pub fn check(&self, context: &mut Context<'_>, change: &mut RowChange, pairs: &mut WriterBuffers) -> Option<()> {
        // Spares a wide row a second encoding.
        if context.client.exceeds_inline_row_size(change.row().iter().map(Value::heap_size).sum()) {
            return None;
        }
        partition::route(context.env, self.rules, change).ok()?;
        self.check_row(context.env, context.txn, change)?;
        let (layout, WriterBuffers { row, entries: [before, after] }) = (self.store.layout, pairs);
        refuse_newer_values(context.client, &layout.table, std::iter::once(change.row().as_slice())).ok()?;
        layout.encode_keys_into(row, None, change.row());
        let Some(new) = change.after() else { return Some(()) };
        if change.before().is_none() && layout.needs_uniqueness_check(None) && !is_free_now(context.txn, &row.0) {
            return None;
        }
        for index in (0..layout.secondary.len()).map(Some).filter(|index| layout.needs_uniqueness_check(*index)) {
            if layout.old_entry_action(index, change, before, after) != OldEntryAction::Stays
                && let Some(unique) = layout.index(index).unique_key(new)
                && (unique.is_prefix || !is_free_now(context.txn, &unique.key))
            {
                return None;
            }
        }
        let mut links = self.store.rules.foreign_keys.iter().zip(self.parents);
        if !links.all(|(link, index)| foreign_key::has_parent_now(context.txn, link, index, change)) {
            return None;
        }
        // The encoding comes last, since the reads decline for every key at another node.
        (layout.encode_new_row(context.client, new, &mut row.1).ok()? == NewEntryAction::Plain).then_some(())
    }

    /// The steps that read no other row.
    fn check_row(&self, env: &mut Env, txn: &Transaction, change: &mut RowChange) -> Option<()> {
        let TableStore { layout, rules, .. } = self.store;
        if let RowChange::Insert(row) | RowChange::Update { new: row, .. } = change {
            self.store.fill_generated_values(env, txn, row).ok()?;
            self.store.check_columns(env, row).ok()?;
            for check in &rules.checks {
                if env.eval_borrowed(&check.condition, row).ok()?.as_bool() == Some(false) {
                    return None;
                }
            }
            if !rules.indexes.is_empty() {
                layout.compute_new_index_values(env, rules, row).ok()?;
            }
        }
        if let (RowChange::Update { old, .. } | RowChange::Delete(old), false) = (change, rules.indexes.is_empty()) {
            layout.compute_index_values(env, &rules.indexes, old).ok()?;
        }
        Some(())
    }

    /// Writes a change that has passed [`SingleRowWriter::check`] with these `pairs`.
    pub fn write(&self, context: &mut Context<'_>, change: &RowChange, pairs: &mut WriterBuffers) -> Option<()> {
        let (layout, WriterBuffers { row, entries: [before, after] }) = (self.store.layout, pairs);
        let (client, txn) = (context.client, &mut *context.txn);
        let mark = txn.mark();
        txn.write(&row.0, change.after().map(|_| row.1.as_slice()));
        for index in (0..layout.secondary.len()).map(Some) {
            if layout.old_entry_action(index, change, before, after) == OldEntryAction::Goes {
                txn.write(&before.0, None);
            }
            // Only the primary index can fail here, or be wide.
            if matches!(layout.new_entry_action(client, index, change, before, after), Ok(NewEntryAction::Plain)) {
                txn.write(&after.0, Some(&after.1));
            }
        }
        // The writes must spill, or exceed their limit.
        if txn.needs_spill() {
            txn.rollback_to(mark);
            return None;
        }
        self.store.count_written(context.env, std::slice::from_ref(change));
        Some(())
    }
}
